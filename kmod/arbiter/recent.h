/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The recent writes of an export: "Recent writes" in docs/dev/protocol.md. A Bloom filter with two
 * generations. It may have blocks that were not written, but never lacks one that was.
 *
 * Writers take no lock. One that races with dstb_recent_forget() uses the older generation, and so
 * counts as having come before it.
 */
#ifndef _DSTB_RECENT_H
#define _DSTB_RECENT_H

#ifdef __KERNEL__
#include <linux/atomic.h>
#include <linux/bitops.h>
#include <linux/string.h>
#include <asm/byteorder.h>
#else
#include "lib/user_kernel.h"
#endif

#include "uapi/dst_wire.h"

#define DSTB_RECENT_WORDS	(DST_WIRE_RECENT_BYTES / sizeof(u64))

struct dstb_generation {
	bool everything;
	atomic64_t words[DSTB_RECENT_WORDS];
};

/* All zeroes is an empty filter. */
struct dstb_recent {
	u32 newest;			/* index of the generation that gets the writes */
	struct dstb_generation generations[2];
};

void dstb_recent_note_all(struct dstb_recent *recent);
void dstb_recent_note(struct dstb_recent *recent, u64 sector, u32 nr_sectors);
void dstb_recent_forget(struct dstb_recent *recent);
void dstb_recent_read(const struct dstb_recent *recent, u32 offset, void *to, u32 bytes);
bool dstb_recent_has(const void *filter, u64 sector);

#endif /* _DSTB_RECENT_H */
