// SPDX-License-Identifier: GPL-2.0
/*
 * Each granule hashes to a bucket. Each bucket has an interval tree of the locked ranges.
 */
#include <linux/interval_tree_generic.h>
#include <linux/hash.h>
#include <linux/sched.h>

#include "lib/range_lock.h"

#define FIRST(entry)	((entry)->start)
#define LAST(entry)	((entry)->last)

INTERVAL_TREE_DEFINE(struct dstb_range_lock_entry, rb, u64, subtree_last, FIRST, LAST,
		     static __maybe_unused, tree)

static struct dstb_range_lock_bucket *bucket_of(struct dstb_range_lock *table, u64 sector)
{
	return &table->buckets[hash_64(sector / DSTB_GRANULE, ilog2(DSTB_RANGE_LOCK_BUCKETS))];
}

/**
 * dstb_range_lock_init() - make an empty table
 * @table:	the table
 * @contended:	is woken when a request is queued behind another one
 */
void dstb_range_lock_init(struct dstb_range_lock *table, wait_queue_head_t *contended)
{
	unsigned int i;

	table->contended = contended;
	for (i = 0; i < DSTB_RANGE_LOCK_BUCKETS; i++) {
		spin_lock_init(&table->buckets[i].lock);
		table->buckets[i].tree = RB_ROOT_CACHED;
	}
}

/**
 * dstb_range_lock_begin() - lock a range, or queue the request behind one that overlaps
 * @table:	the table
 * @entry:	the request's entry
 * @sector:	first sector
 * @nr_sectors:	length; the range lies in one granule
 *
 * Context: any.
 * Return: true if the range is locked. Otherwise dstb_range_lock_end() of the other request resumes
 * this one, which must then call this function again.
 */
bool dstb_range_lock_begin(struct dstb_range_lock *table, struct dstb_range_lock_entry *entry,
			   u64 sector, u32 nr_sectors)
{
	struct dstb_range_lock_bucket *bucket = bucket_of(table, sector);
	struct dstb_range_lock_entry *other;
	unsigned long flags;

	entry->start = sector;
	entry->last = sector + nr_sectors - 1;
	INIT_LIST_HEAD(&entry->waiters);
	spin_lock_irqsave(&bucket->lock, flags);
	other = tree_iter_first(&bucket->tree, entry->start, entry->last);
	if (other)
		list_add_tail(&entry->wait, &other->waiters);
	else
		tree_insert(entry, &bucket->tree);
	if (other && wq_has_sleeper(table->contended))
		wake_up(table->contended);
	spin_unlock_irqrestore(&bucket->lock, flags);
	return !other;
}

/**
 * dstb_range_lock_end() - unlock a range, after all legs of its request have ended
 * @table:	the table
 * @entry:	the request's entry
 * @resume:	called for each waiter, oldest first, without the lock. It runs in the caller's
 *		context, so it may have to defer the request to a worker
 *
 * Context: any.
 */
void dstb_range_lock_end(struct dstb_range_lock *table, struct dstb_range_lock_entry *entry,
			 void (*resume)(struct dstb_range_lock_entry *waiter))
{
	struct dstb_range_lock_bucket *bucket = bucket_of(table, entry->start);
	struct dstb_range_lock_entry *waiter, *next;
	unsigned long flags;
	LIST_HEAD(waiters);

	spin_lock_irqsave(&bucket->lock, flags);
	tree_remove(entry, &bucket->tree);
	list_splice_init(&entry->waiters, &waiters);
	spin_unlock_irqrestore(&bucket->lock, flags);
	list_for_each_entry_safe(waiter, next, &waiters, wait)
		resume(waiter);
}
