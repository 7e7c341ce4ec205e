/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Pacing of large commands on one connection. pace.c has the rules.
 */
#ifndef _DSTB_PACE_H
#define _DSTB_PACE_H

#include <linux/list.h>
#include <linux/sizes.h>

#include "lib/leg.h"

#define DSTB_LARGE_BYTES	SZ_64K	/* a read or write of this size is paced */
#define DSTB_STREAM_BYTES	SZ_256K	/* below this size, it does not wait behind larger ones */

/* Each kind of command has its own rate, because a link may be asymmetric. */
enum dstb_io_class_kind {
	DSTB_CLASS_READ,
	DSTB_CLASS_WRITE,
	DSTB_CLASS_SHORT_READ,
	DSTB_CLASS_SHORT_WRITE,
	DSTB_CLASS_ERASE,
	DSTB_CLASS_ORDERED,	/* also the small ones, which must not pass the large ones */
	DSTB_CLASSES,
	DSTB_CLASS_NONE = DSTB_CLASSES,
};

/* The paced legs of one kind. */
struct dstb_io_class {
	struct list_head waiting;	/* legs that are not admitted yet, oldest first */
	u32 used;			/* bytes of window that the admitted legs take */
	u32 limit;			/* of @used */
	u64 ended;			/* bytes of the legs that have ended in this round */
	u64 began_ns;			/* start of this round */
};

/* The I/O classes of a connection. Its queue's wait_lock protects them. */
struct dstb_pace {
	struct dstb_io_class classes[DSTB_CLASSES];
	u32 turn;			/* the I/O class that is asked first */
	u32 nr; /* admitted legs of all I/O classes; also read without the lock */
	u32 max_nr;			/* leaves tags for small commands */
	u32 max_limit;			/* leaves window for small commands */
	u32 erase_bytes;		/* of window, for a discard or write of zeroes */
};

/* Returns the bytes that a leg reads or writes. */
static inline u32 dstb_leg_bytes(const struct dstb_leg *leg)
{
	enum req_op op = leg->req->op;

	return op == REQ_OP_READ || op == REQ_OP_WRITE || op == DSTB_OP_RECENT ?
	       leg->req->nr_sectors << SECTOR_SHIFT : 0;
}

static inline enum dstb_io_class_kind dstb_io_class_of(const struct dstb_request *req)
{
	bool stream = req->nr_sectors >= DSTB_STREAM_BYTES >> SECTOR_SHIFT;

	if (unlikely(req->order))
		return DSTB_CLASS_ORDERED;
	if (unlikely(req->op == REQ_OP_DISCARD || req->op == REQ_OP_WRITE_ZEROES))
		return DSTB_CLASS_ERASE;
	if (req->nr_sectors < DSTB_LARGE_BYTES >> SECTOR_SHIFT)
		return DSTB_CLASS_NONE;
	if (!op_is_write(req->op))
		return stream ? DSTB_CLASS_READ : DSTB_CLASS_SHORT_READ;
	return stream ? DSTB_CLASS_WRITE : DSTB_CLASS_SHORT_WRITE;
}

u32 dstb_pace_window(const struct dstb_pace *pace, const struct dstb_leg *leg);
void dstb_pace_admit(struct dstb_pace *pace, struct list_head *admitted);
bool dstb_pace_end(struct dstb_pace *pace, const struct dstb_leg *leg, u64 rtt_ns, u64 ping_ns);
void dstb_pace_take_all(struct dstb_pace *pace, struct list_head *legs);
void dstb_pace_init(struct dstb_pace *pace, u32 depth, u32 window, u32 max_request);

#endif /* _DSTB_PACE_H */
