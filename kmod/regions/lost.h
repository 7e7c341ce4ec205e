/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The sectors that no copy could read. A resync passes them, so that one bad sector
 * does not keep a new disk from counting. Reads of them fail until they are written.
 */
#ifndef _DSTB_LOST_H
#define _DSTB_LOST_H

#include <linux/spinlock.h>

#include "format/superblock.h"

/**
 * struct dstb_lost_entry - lost sectors that are near each other. Bit n stands for @first + n
 * @first:	an address; a multiple of DST_DISK_LOST_SECTORS
 * @sectors:	are lost, by the last committed record or since
 * @written:	those of them that all copies have got new data for
 * @flushing:	those that were written before the flush that is under way
 * @durable:	those that were written and flushed. The next record leaves them out
 * @stale:	a bit for each leg that may lack their data, because a resync has passed them there.
 *		Any other leg that has the region has their data. Not stored, so all bits are set
 *		after an assembly
 */
struct dstb_lost_entry {
	u64 first;
	u64 sectors;
	u64 written;
	u64 flushing;
	u64 durable;
	u32 stale;
};

/**
 * struct dstb_lost - the lost sectors of a volume
 * @lock:	protects the rest; irq-safe, nests inside the lock of the I/O path
 * @nr:		length of @entries. Read anywhere
 * @entries:	DST_DISK_MAX_LOST at most, in no order
 * @losses:	what dstb_lost_doubt_writes() has seen last; meta_wq only
 */
struct dstb_lost {
	spinlock_t lock; /* protects nr, entries */
	u32 nr;
	struct dstb_lost_entry *entries;
	u32 losses;
};

/**
 * struct dstb_lost_summary - what the operator is told; all in sectors
 * @total:	how many are lost
 * @first:	the address of the lowest of them
 * @length:	how many are lost in a row from there
 */
struct dstb_lost_summary {
	u64 total;
	u64 first;
	u64 length;
};

int dstb_lost_init(struct dstb_lost *lost, const struct dstb_super *super);
bool dstb_lost_search(struct dstb_lost *lost, u64 sector, u64 nr, bool written);
bool dstb_lost_add(struct dstb_lost *lost, u64 sector, const unsigned long *bad, u32 nr);
u32 dstb_lost_extent(struct dstb_lost *lost, u64 sector, u32 nr, bool *is_lost);
void dstb_lost_mark_stale(struct dstb_lost *lost, u64 sector, u64 nr, u32 legs);
bool dstb_lost_next(struct dstb_lost *lost, u64 *sector, u32 *stale);
bool dstb_lost_begin_flush(struct dstb_lost *lost);
bool dstb_lost_doubt_writes(struct dstb_lost *lost, u32 losses);
void dstb_lost_flushed(struct dstb_lost *lost);
bool dstb_lost_store(struct dstb_lost *lost, struct dstb_super *super);
bool dstb_lost_committed(struct dstb_lost *lost, const struct dstb_super *super);
struct dstb_lost_summary dstb_lost_summarize(struct dstb_lost *lost);

/* Returns true if any of @nr sectors is lost. Any context. */
static inline bool dstb_lost_has(struct dstb_lost *lost, u64 sector, u64 nr)
{
	return unlikely(READ_ONCE(lost->nr)) && dstb_lost_search(lost, sector, nr, false);
}

/* Notes that all copies have a write. Returns true if it must wait for a commit. Any context. */
static inline bool dstb_lost_written(struct dstb_lost *lost, u64 sector, u32 nr)
{
	return unlikely(READ_ONCE(lost->nr)) && dstb_lost_search(lost, sector, nr, true);
}

#endif /* _DSTB_LOST_H */
