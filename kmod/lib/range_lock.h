/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Writes of several copies that overlap are serialised: two of them in flight together would have
 * no order on one leg and another on the next. A table of the writes under way, by zone; nobody
 * waits unless two really overlap.
 */
#ifndef _DSTB_RANGE_LOCK_H
#define _DSTB_RANGE_LOCK_H

#include <linux/list.h>
#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/types.h>

/* 1 MiB in sectors: of the requests with several copies, only a span crosses a multiple of it */
#define DSTB_GRANULE		BIT(11)
/* 1 GiB in sectors: no request with several copies crosses a multiple of it */
#define DSTB_ZONE		BIT(21)
#define DSTB_RANGE_LOCK_BUCKETS	64

/**
 * struct dstb_range_lock_entry - one request in the table
 * @rb:		in its bucket's interval tree
 * @start:	first sector
 * @last:	last sector
 * @subtree_last: of the interval tree
 * @waiters:	requests that overlap and came later, oldest first
 * @wait:	in the @waiters of the request that this one waits for
 */
struct dstb_range_lock_entry {
	struct rb_node rb;
	u64 start;
	u64 last;
	u64 subtree_last;
	struct list_head waiters;
	struct list_head wait;
};

/**
 * struct dstb_range_lock_bucket - the requests of some zones
 * @lock:	irq-safe
 * @tree:	interval tree of the requests under way
 */
struct dstb_range_lock_bucket {
	/* protects the tree, and @waiters and @wait of all that is in it or waits for it */
	spinlock_t lock;
	struct rb_root_cached tree;
};

/**
 * struct dstb_range_lock - the table of a volume
 * @buckets:	by the hash of the zone
 */
struct dstb_range_lock {
	struct dstb_range_lock_bucket buckets[DSTB_RANGE_LOCK_BUCKETS];
};

void dstb_range_lock_init(struct dstb_range_lock *table);
bool dstb_range_lock_begin(struct dstb_range_lock *table, struct dstb_range_lock_entry *entry,
			   u64 sector, u32 nr_sectors);
void dstb_range_lock_end(struct dstb_range_lock *table, struct dstb_range_lock_entry *entry,
			 void (*resume)(struct dstb_range_lock_entry *waiter));
/* Calls @fn for each entry that overlaps, under the bucket's lock, until it returns true. */
bool dstb_range_lock_for_each(struct dstb_range_lock *table, u64 sector, u32 nr_sectors,
			      bool (*fn)(struct dstb_range_lock_entry *entry, void *arg),
			      void *arg);

#endif /* _DSTB_RANGE_LOCK_H */
