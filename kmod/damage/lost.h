/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The sectors that no copy could read. A resync passes them, so that one bad sector
 * does not keep a new disk from counting. Reads of them fail until they are written.
 *
 * From DST_DISK_MISMATCHED on, the list has the mismatched sectors: mismatch.c.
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
 * @sector_holders: as in struct dst_disk_lost. A change is committed before it matters
 */
struct dstb_lost_entry {
	u64 first;
	u64 sectors;
	u64 written;
	u64 flushing;
	u64 durable;
	u32 sector_holders[DST_DISK_SECTOR_HOLDERS];
};

/**
 * struct dstb_lost - the lost sectors of a volume
 * @lock:	protects the rest; irq-safe, nests inside the lock of the I/O path
 * @nr:		length of @entries. Read anywhere
 * @entries:	DST_DISK_MAX_LOST at most, by ascending address. NULL until it is needed
 * @losses:	what dstb_lost_note_cache_losses() has seen last; meta_wq only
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
 * @length:	how many are lost without a gap from there
 */
struct dstb_lost_summary {
	u64 total;
	u64 first;
	u64 length;
};

/**
 * struct dstb_sector_holders - what the holders of an extent have of sectors that are being lost
 * @nr:		length of @all
 * @all:	as in struct dst_disk_lost
 */
struct dstb_sector_holders {
	u32 nr;
	u32 all[DST_DISK_MAX_WIDTH];
};

/* Returns an element of dst_disk_lost.sector_holders for the node with this id. */
static inline u32 dstb_sector_holder(u64 id, enum dst_disk_kept kept)
{
	return (lower_32_bits(id) & ~DST_DISK_KEPT_MASK) | kept;
}

int dstb_lost_prepare(struct dstb_lost *lost);
int dstb_lost_init(struct dstb_lost *lost, const struct dstb_super *super);
bool dstb_lost_search(struct dstb_lost *lost, u64 sector, u64 nr, bool written);
bool dstb_lost_add(struct dstb_lost *lost, u64 first, u64 sectors,
		   const struct dstb_sector_holders *sector_holders, u32 nr_nodes);
u32 dstb_lost_measure(struct dstb_lost *lost, u64 sector, u32 nr, bool *is_lost);
enum dst_disk_kept dstb_lost_kept(struct dstb_lost *lost, u64 sector, u64 nr, u64 id);
void dstb_lost_pass(struct dstb_lost *lost, u64 sector, u64 nr, u64 id, bool blank);
void dstb_lost_set_holders(struct dstb_lost *lost, u64 sector,
			   const struct dstb_sector_holders *holders);
void dstb_lost_drop(struct dstb_lost *lost, u64 sector, u64 nr);
bool dstb_lost_next(struct dstb_lost *lost, u64 *sector);
bool dstb_lost_begin_flush(struct dstb_lost *lost);
bool dstb_lost_note_cache_losses(struct dstb_lost *lost, u32 losses);
void dstb_lost_flushed(struct dstb_lost *lost);
void dstb_lost_store(struct dstb_lost *lost, struct dstb_super *super);
bool dstb_lost_committed(struct dstb_lost *lost, const struct dstb_super *super);
struct dstb_lost_summary dstb_lost_summarize(struct dstb_lost *lost);

/* Returns true if any of @nr sectors is lost. Any context. */
static inline bool dstb_lost_has(struct dstb_lost *lost, u64 sector, u64 nr)
{
	return unlikely(READ_ONCE(lost->nr)) && dstb_lost_search(lost, sector, nr, false);
}

/* Returns true if a write to @nr sectors would end only after a flush. Any context. */
static inline bool dstb_lost_awaits_write(struct dstb_lost *lost, u64 sector, u32 nr)
{
	return dstb_lost_has(lost, sector, nr) ||
	       dstb_lost_has(lost, DST_DISK_MISMATCHED + sector, nr);
}

/* Notes that all copies have a write. Returns true if it must wait for a commit. Any context. */
static inline bool dstb_lost_written(struct dstb_lost *lost, u64 sector, u32 nr)
{
	bool mismatched;

	if (likely(!READ_ONCE(lost->nr)))
		return false;
	mismatched = dstb_lost_search(lost, DST_DISK_MISMATCHED + sector, nr, true);
	return dstb_lost_search(lost, sector, nr, true) || mismatched;
}

#endif /* _DSTB_LOST_H */
