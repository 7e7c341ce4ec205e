/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Serialises overlapping writes that have several copies. If two were in flight together, the
 * copies could apply them in different orders. A write waits only if it really overlaps another.
 */
#ifndef _DSTB_RANGE_LOCK_H
#define _DSTB_RANGE_LOCK_H

#include <linux/list.h>
#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/wait.h>

/* 1 MiB in sectors: no write with several copies crosses a multiple of it */
#define DSTB_GRANULE		BIT(11)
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

/* The locked ranges of all granules with the same hash. */
struct dstb_range_lock_bucket {
	/* irq-safe; protects the tree, and @waiters and @wait of its entries and their waiters */
	spinlock_t lock;
	struct rb_root_cached tree;
};

/* The table of a volume. */
struct dstb_range_lock {
	struct dstb_range_lock_bucket buckets[DSTB_RANGE_LOCK_BUCKETS];
	wait_queue_head_t *contended;
};

void dstb_range_lock_init(struct dstb_range_lock *table, wait_queue_head_t *contended);
bool dstb_range_lock_begin(struct dstb_range_lock *table, struct dstb_range_lock_entry *entry,
			   u64 sector, u32 nr_sectors);
void dstb_range_lock_end(struct dstb_range_lock *table, struct dstb_range_lock_entry *entry,
			 void (*resume)(struct dstb_range_lock_entry *waiter));

#endif /* _DSTB_RANGE_LOCK_H */
