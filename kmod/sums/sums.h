/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The checksums of a volume: a cache of pages, and the tables on its nodes. docs/dev/checksums.md
 * has the rules. This layer knows what the sums are. The higher ones decide what a mismatch means.
 *
 * Whoever calls a function with an address keeps the map and the table of nodes from being
 * replaced.
 */
#ifndef _DSTB_SUMS_H
#define _DSTB_SUMS_H

#include <linux/mempool.h>

#include "format/sums.h"
#include "node/meta_io.h"
#include "node/node.h"

#define DSTB_PAGE_SUMS		(DST_DISK_SUMS_PAGE * DST_DISK_SUMS)
#define DSTB_PAGE_BYTES		(DST_DISK_SUMS_PAGE << SECTOR_SHIFT)
#define DSTB_SECTOR_SPAN	(DST_DISK_SUMS * DST_DISK_SUM_BLOCK)	/* of data, in sectors */
#define DSTB_SUM_BUSY		BIT(31)		/* in the cache: its write has not ended (C7) */

/* Somebody who needs the load of a page. */
struct dstb_sums_waiter {
	struct list_head list;
	void (*resume)(struct dstb_sums_waiter *waiter);	/* any context */
};

/**
 * struct dstb_sums_page - a page in the cache. The masks have a bit for each sector of the page
 * @hash:	in its bucket, while it has an address
 * @address:	of its first block
 * @shard:	whose sums it has; 0 without parity
 * @pins:	its users. It rises from 0 only under the lock of the bucket
 * @all:	its sums. Read anywhere
 * @sums:	of its volume
 * @used:	it was looked up since the last search for a page to reuse
 * @reserved:	no other volume may take it
 * @list:	among the clean or the changed pages. Under the lock of the cache
 * @lock:	protects the rest, and changes of @all; irq-safe
 * @confirmed:	no table has a later sum (C3). Read anywhere
 * @loaded:	the sectors that were read from any holder. Read anywhere
 * @changed:	those that the write-back has not taken yet
 * @unstored:	those that some holder may lack. Read anywhere
 * @loads:	reads of one holder's table that are under way
 * @loader:	the node of the last one
 * @waiters:	for these
 * @audit:	the scrub that has last compared its tables
 * @stamps:	of its sectors
 * @own:	the sums that did not come from a table
 */
struct dstb_sums_page {
	struct hlist_node hash;
	u64 address;
	u32 shard;
	atomic_t pins;
	u32 *all;
	struct dstb_sums *sums;
	bool used;
	bool reserved;
	struct list_head list;
	spinlock_t lock; /* protects the state of the page */
	bool confirmed;
	u8 loaded;
	u8 changed;
	u8 unstored;
	u32 loads;
	const struct dstb_node *loader;
	struct list_head waiters;
	u32 audit;
	struct dstb_stamp stamps[DST_DISK_SUMS_PAGE];
	DECLARE_BITMAP(own, DSTB_PAGE_SUMS);
};

/**
 * struct dstb_sums_move - a move, whose new holders get the pages of its extent, too (C19)
 * @list:	in sums->moves
 * @extent:	its number
 * @to:		its holders after the move
 * @failed:	a new holder has missed a page. Under set->lock
 */
struct dstb_sums_move {
	struct list_head list;
	u32 extent;
	const struct dstb_extent *to;
	bool failed;
};

/**
 * struct dstb_sums_resize - a resize, which may move tables (C22)
 * @floor:	voids the old tables; zero if none moves
 * @covered:	each holder has got its pages again, up to this address
 * @summed:	the progress of the summing pass, while a disk that shrinks awaits its pages
 */
struct dstb_sums_resize {
	struct dstb_stamp floor;
	u64 covered;
	u64 summed;
};

/**
 * struct dstb_sums_ops - callbacks to the owner; process context
 * @stored:	a write-back has ended
 * @dropped:	the holders may never get the sums of these sectors (C12)
 * @flush:	flushes the nodes. Returns false if one fails, or is not in sync
 * @review:	lets no node count as stale any more, if no region is
 */
struct dstb_sums_ops {
	void (*stored)(struct dstb_node_set *set);
	void (*dropped)(struct dstb_node_set *set, u64 address, u32 nr_sectors);
	bool (*flush)(struct dstb_node_set *set);
	void (*review)(struct dstb_node_set *set);
};

/**
 * struct dstb_sums - the checksums of a volume
 * @set:	its nodes
 * @ops:	callbacks to the owner
 * @requests:	the inflight count of the volume. A reference keeps the map and the nodes
 * @on:		the volume has checksums. It changes only in a freeze
 * @state:	for the next record. Under set->lock; the salt and the era change only in a freeze
 * @buckets:	the hash table of its pages
 * @hash_bits:	log2 of its length
 * @reserve:	its clean reserved pages. Under the lock of the cache, like the next two
 * @changed:	the pages for the next round of the write-back
 * @nr_changed:	how many pages are not clean
 * @starved:	tasks that wait for a page
 * @moves:	the moves under way. Under set->lock
 * @buffers:	memory to read one page
 * @wq:		runs @work, and requests that have met a mismatch. These wait only for disks
 * @work:	the write-back
 * @store_lock:	one batch is stored at a time; protects the next five
 * @round:	the pages that the write-back has taken, but not yet stored
 * @round_failed: a page could not be stored since @work has taken them
 * @batch:	memory for one batch
 * @count:	of the last stamp
 * @turns:	how often the exports are still to be told to forget (C18)
 * @resummed:	sectors that have got a new sum because they may have been newer (C17)
 */
struct dstb_sums {
	struct dstb_node_set *set;
	const struct dstb_sums_ops *ops;
	struct percpu_ref *requests;
	bool on;
	struct dstb_sums_state state;
	struct dstb_sums_bucket *buckets;
	u32 hash_bits;
	struct list_head reserve;
	struct list_head changed;
	u32 nr_changed;
	atomic_t starved;
	struct list_head moves;
	mempool_t buffers;
	struct workqueue_struct *wq;
	struct dstb_meta_work work;
	struct mutex store_lock; /* protects the write-back */
	struct list_head round;
	bool round_failed;
	struct dstb_sums_batch *batch;
	u64 count;
	u32 turns;
	atomic64_t resummed;
};

/**
 * struct dstb_sums_status - what the operator is told; all in sectors
 * @on:		the volume has checksums
 * @written:	its data
 * @summed:	the part of that which the summing pass has covered
 * @resummed:	as in struct dstb_sums
 */
struct dstb_sums_status {
	bool on;
	u64 written;
	u64 summed;
	u64 resummed;
};

#define DSTB_WRITE_BACK		(4 * HZ)	/* just before a region counts as idle */

/* Returns true if an address has a sum. The journal has checksums of its own. */
static inline bool dstb_sums_cover(const struct dstb_sums *sums, u64 address)
{
	const struct dstb_geometry *geo = &sums->set->map.geo;

	return sums->on && address >> geo->shift >= dstb_journal_extents(geo);
}

static inline u32 dstb_page_sectors(const struct dstb_sums *sums)
{
	return 1U << dstb_sums_page_shift(&sums->set->map.geo);
}

static inline u32 dstb_page_index(const struct dstb_sums_page *page, u64 address)
{
	return (u32)(address - page->address) / DST_DISK_SUM_BLOCK;
}

/* Returns the sectors of a page that have the sums of a range. */
static inline u8 dstb_page_mask(const struct dstb_sums_page *page, u64 address, u32 nr_sectors)
{
	u32 first = address - page->address;

	return (2U << (first + nr_sectors - 1) / DSTB_SECTOR_SPAN) -
	       (1U << first / DSTB_SECTOR_SPAN);
}

/* Returns the sum of the block with this address, or DSTB_SUM_UNKNOWN. Any context. */
static inline u32 dstb_page_sum(const struct dstb_sums_page *page, u64 address)
{
	return READ_ONCE(page->all[dstb_page_index(page, address)]) & DSTB_SUM_MASK;
}

static inline bool dstb_page_is_busy(const struct dstb_sums_page *page, u64 address)
{
	return READ_ONCE(page->all[dstb_page_index(page, address)]) & DSTB_SUM_BUSY;
}

static inline bool dstb_page_is_confirmed(const struct dstb_sums_page *page)
{
	return smp_load_acquire(&page->confirmed); /* before the sums: pairs with set_confirmed() */
}

/* Returns true if the sums of a range have come from some table. Any context. */
static inline bool dstb_page_is_loaded(const struct dstb_sums_page *page, u64 address,
				       u32 nr_sectors)
{
	/* Before the sums: pairs with merge(). */
	return !(dstb_page_mask(page, address, nr_sectors) & ~smp_load_acquire(&page->loaded));
}

/* The reverse of dstb_page_get(). Any context. */
static inline void dstb_page_put(struct dstb_sums_page *page)
{
	atomic_dec_return_release(&page->pins); /* pairs with try_unhash() */
}

DEFINE_FREE(dstb_page, struct dstb_sums_page *, _T ? dstb_page_put(_T) : (void)0)

/* Returns true if a range begins or ends within a block. */
static inline bool dstb_splits_block(u64 address, u32 nr_sectors)
{
	return (address | nr_sectors) % DST_DISK_SUM_BLOCK;
}

/* cache.c */
struct dstb_sums_page *dstb_page_try_get(struct dstb_sums *sums, u64 address, u32 shard);
void dstb_page_note_change(struct dstb_sums_page *page, u8 sectors);
void dstb_page_stored(struct dstb_sums_page *page, u8 missed);
void dstb_cache_take_changed(struct dstb_sums *sums, struct list_head *pages);
void dstb_cache_take_extent(struct dstb_sums *sums, u32 extent, struct list_head *pages);
void dstb_cache_overdraw(void);
bool dstb_sums_are_stored(struct dstb_sums *sums, u64 address, u64 nr_sectors);
void dstb_cache_empty(struct dstb_sums *sums);
int dstb_cache_add_volume(struct dstb_sums *sums);
void dstb_cache_remove_volume(struct dstb_sums *sums);
int dstb_cache_init(void);
void dstb_cache_exit(void);

/* change.c */
struct dstb_sums_page *dstb_page_get(struct dstb_sums *sums, u64 address, u32 shard);
void dstb_page_set(struct dstb_sums_page *page, u64 address, u32 nr_blocks, u32 sum);
void dstb_page_set_from(struct dstb_sums_page *page, u64 address, u32 nr_blocks, const void *data,
			u32 flags);
void dstb_page_end_write(struct dstb_sums_page *page, u64 address, u32 nr_blocks, bool ok);
void dstb_sums_set(struct dstb_sums *sums, u64 address, u32 shard, u64 nr_sectors,
		   const void *data);
void dstb_sums_forget(struct dstb_sums *sums, u64 address, u32 shard);
void dstb_sums_touch(struct dstb_sums *sums, u64 address, u32 shard, u32 nr_sectors);
int dstb_sums_hand_on(struct dstb_sums *sums, u64 address, u32 nr_sectors);

/* store.c */
bool dstb_sums_store(struct dstb_sums *sums);
bool dstb_sums_store_extents(struct dstb_sums *sums, u32 first, u32 nr);
void dstb_sums_store_moves(struct dstb_sums *sums);
void dstb_sums_work_fn(void *arg);
struct dstb_sums_batch *dstb_sums_batch_alloc(void);

/* resize.c */
void dstb_sums_prepare_resize(struct dstb_sums *sums, struct dstb_sums_resize *z, const u64 *sizes);
void dstb_sums_switch_size(struct dstb_sums *sums, struct dstb_sums_resize *z, const u64 *sizes);
void dstb_sums_finish_resize(struct dstb_sums *sums, const struct dstb_sums_resize *z, bool stored);

/* sums.c */
void dstb_sums_begin_move(struct dstb_sums *sums, struct dstb_sums_move *move);
void dstb_sums_end_move(struct dstb_sums *sums, struct dstb_sums_move *move);
void dstb_sums_note_summed(struct dstb_sums *sums, u64 address);
void dstb_sums_get_status(struct dstb_sums *sums, struct dstb_sums_status *status);
void dstb_sums_turn(struct dstb_sums *sums, bool off);
int dstb_sums_init(struct dstb_sums *sums, const struct dstb_super *super);
void dstb_sums_stop(struct dstb_sums *sums);
void dstb_sums_exit(struct dstb_sums *sums);

#endif /* _DSTB_SUMS_H */
