// SPDX-License-Identifier: GPL-2.0
/*
 * Lets the writes to a region follow its bit, so that a distant node gets both in one round trip.
 *
 * No disk may get the data before it has stored the bit. Whether other disks have the bit does not
 * matter, because the bitmap of each node is merged before its data counts again. A remote node
 * gets the bit as a barrier, and the data as an ordered command. The other nodes have stored the
 * bit before any data is sent.
 *
 * That order holds only for one session. So such a leg is never sent again by itself. When its
 * write has ended all legs, it waits for the outcome of the bit, and goes on like any other write.
 */
#include <linux/delay.h>

#include "node/account.h"
#include "regions/regions.h"

/* Returns the time that a write to the most distant node takes; 0 if writes are not to follow. */
static u64 find_gain(const struct dstb_write_intent *wi)
{
	const struct dstb_node_ops *ops;
	const struct dstb_node *node;
	u64 gain = 0;
	u32 i;

	for (i = 0; i < wi->set->nr_data; i++) {
		node = wi->set->nodes[i];
		if (!dstb_node_is_awaited(node))
			continue;
		/* An ordered command that fails costs the session. */
		if (!READ_ONCE(node->ready) || READ_ONCE(node->disk.failing) ||
		    dstb_node_is_full(node))
			return 0;
		if (dstb_node_trails(node) || !dstb_node_distance(node))
			continue;
		/* The bits would wait behind a stream, and the meta_wq with them. */
		ops = READ_ONCE(node->ops);
		if (ops->is_backed_up && ops->is_backed_up(node))
			return 0;
		gain = max(gain, dstb_node_write_latency(node));
	}
	return gain && !dstb_bitmap_any_bad(wi) ? gain : 0;
}

/*
 * Returns true if writes are to follow the next round of bits. A write to another region that just
 * misses that round would wait for a whole one, so this gives a burst a moment. On the meta_wq.
 */
bool dstb_follow_prepare(struct dstb_write_intent *wi)
{
	u64 gain = list_empty_careful(&wi->pending) ? 0 : find_gain(wi);
	unsigned long us = min_t(u64, div_u64(gain, 64 * NSEC_PER_USEC), USEC_PER_MSEC);

	if (us)
		usleep_range(us, us + 1);
	return gain;
}

/* Resumes the writes to the @pending regions, whose bits have been sent. On the meta_wq. */
static void let_follow(struct dstb_write_intent *wi, struct list_head *pending)
{
	struct dstb_write_intent_bucket *bucket;
	struct dstb_region *region;
	LIST_HEAD(waiters);

	list_for_each_entry(region, pending, queue) {
		bucket = dstb_region_bucket(wi, region->nr);
		spin_lock_irq(&bucket->lock);
		region->state = REGION_SENT;
		list_splice_tail_init(&region->waiters, &waiters);
		spin_unlock_irq(&bucket->lock);
	}
	dstb_write_intent_resume_all(wi, &waiters);
}

/* As dstb_bitmap_commit(), for the @pending regions. Their writes follow the bits meanwhile. */
bool dstb_follow_commit(struct dstb_write_intent *wi, struct list_head *pending)
{
	bool written = dstb_bitmap_commit(wi, let_follow, pending);
	struct dstb_write_intent_bucket *bucket;
	struct dstb_region *region;

	/* From now on a node can return with a new session. */
	list_for_each_entry(region, pending, queue) {
		bucket = dstb_region_bucket(wi, region->nr);
		spin_lock_irq(&bucket->lock);
		region->state = REGION_PENDING;
		spin_unlock_irq(&bucket->lock);
	}
	return written;
}

/**
 * dstb_follow_confirm() - ask for the outcome of the bit that a write has followed
 * @wi:		the bitmap of the volume
 * @intent:	the write, after DSTB_INTENT_FOLLOWS; all its legs have ended
 *
 * The write stays counted in its region, and needs dstb_write_intent_end() in each case.
 *
 * Context: any.
 * Return: DSTB_INTENT_GO, DSTB_INTENT_FAILS, or DSTB_INTENT_WAITS; then it must ask again.
 */
enum dstb_write_intent_verdict dstb_follow_confirm(struct dstb_write_intent *wi,
						   struct dstb_intent *intent)
{
	struct dstb_region *region = intent->region;
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
	enum dstb_write_intent_verdict verdict = DSTB_INTENT_WAITS;
	unsigned long flags;

	spin_lock_irqsave(&bucket->lock, flags);
	if (region->state == REGION_SET)
		verdict = DSTB_INTENT_GO;
	else if (dstb_bitmap_is_bad(wi, region->nr))
		verdict = DSTB_INTENT_FAILS;
	else
		list_add_tail(&intent->list, &region->waiters);
	spin_unlock_irqrestore(&bucket->lock, flags);
	return verdict;
}
