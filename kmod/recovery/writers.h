/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which machine may write to a guest's disk: see docs/dev/recovery.md. This is pure code.
 *
 * A machine draws a random ticket, and a command puts it into the record. A ticket that has left
 * the record never returns. So a machine can't come back as the writer, whatever it has missed.
 */
#ifndef _DSTB_WRITERS_H
#define _DSTB_WRITERS_H

#include "recovery/record.h"

/* A struct dst_disk_writer in the CPU's byte order. All zero: nobody. */
struct dstb_writer {
	u64 ticket;
	char host[DST_DISK_HOST];
	u32 reserved;
};

/* A struct dst_disk_writers. */
struct dstb_writers {
	struct dstb_writer now;
	struct dstb_writer next;
};

enum dstb_naming {
	DSTB_NAME_WRITER,	/* it displaces both machines */
	DSTB_NAME_NEXT,		/* it displaces the next writer */
	DSTB_NAME_NOBODY,	/* it leaves. If it was the writer, the next writer follows */
};

/* What a machine does with a write. */
enum dstb_write_rule {
	DSTB_WRITE_FAILS,
	DSTB_WRITE_CLAIMS,	/* it becomes the primary first */
	DSTB_WRITE_SUCCEEDS_WRITER, /* it commits dstb_writers_succeed() first */
	DSTB_WRITE_AWAITS_COMMIT,
	DSTB_WRITE_GOES,
};

void dstb_writers_name(struct dstb_writers *writers, enum dstb_naming how,
		       const struct dstb_writer *who);
void dstb_writers_succeed(struct dstb_writers *writers);
enum dstb_write_rule dstb_write_rule_standby(const struct dstb_writers *seen, u64 ticket);
enum dstb_write_rule dstb_write_rule_primary(const struct dstb_writers *committed,
					     const struct dstb_writers *latest, u64 ticket);

#endif /* _DSTB_WRITERS_H */
