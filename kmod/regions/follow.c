// SPDX-License-Identifier: GPL-2.0
/*
 * Lets the writes to a region follow its bit, so that a distant node gets both in one round trip.
 *
 * No disk may get the data before it has stored the bit. Whether other disks have the bit does not
 * matter, because the bitmap of each node is merged before its data counts again. A remote node
 * gets the bit as a barrier, and the data as an ordered command. The other nodes have stored the
 * bit before any data is sent.
 *
 * That order holds only for one session. So a leg that follows its bit is never sent again by
 * itself. When its write has ended all legs, it waits for the outcome of the bit, and goes on like
 * any other write.
 */
#include "node/account.h"
#include "regions/rounds.h"

/* Returns the time that a write to the most distant holder takes; 0 if none is to follow. */
u64 dstb_follow_gain(const struct dstb_write_intent *wi, const unsigned long *holders)
{
	const struct dstb_endpoint_ops *ops;
	const struct dstb_node *node;
	u64 gain = 0;
	u32 i;

	for_each_set_bit(i, holders, wi->set->nr_data) {
		node = wi->set->nodes[i];
		if (!dstb_node_is_awaited(node))
			continue;
		/* An ordered command that fails costs the session. */
		if (!dstb_node_is_ready(node) || READ_ONCE(node->disk.failing) ||
		    dstb_node_is_full(node))
			return 0;
		if (dstb_node_is_write_behind(node) || !dstb_endpoint_distance(node->ep))
			continue;
		/* The connection is backed up, so the bit would wait behind bulk data. */
		ops = READ_ONCE(node->ep->ops);
		if (ops->is_backed_up && ops->is_backed_up(node->ep))
			return 0;
		gain = max(gain, dstb_endpoint_write_latency(node->ep));
	}
	return gain && !dstb_bitmap_any_bad(wi) ? gain : 0;
}

/*
 * Returns a holder on which an ordered write could still pass the bit of @region, or NULL. Needs
 * set->lock.
 */
struct dstb_node *dstb_follow_obstacle(const struct dstb_node_set *set,
				       const unsigned long *holders,
				       const struct dstb_region *region)
{
	u32 i;

	for_each_set_bit(i, holders, set->nr_data)
		if (dstb_rounds_pending(set->nodes[i], region->ticket) &&
		    set->nodes[i]->disk.rounds->sent < region->ticket)
			return set->nodes[i];
	return NULL;
}

/* Resumes the writes to a region whose bit has been sent. */
void dstb_follow_begin(struct dstb_write_intent *wi, struct dstb_region *region)
{
	struct dstb_write_intent_bucket *bucket = dstb_region_bucket(wi, region->nr);
	LIST_HEAD(waiters);

	spin_lock_irq(&bucket->lock);
	region->state = REGION_SENT;
	list_splice_init(&region->waiters, &waiters);
	spin_unlock_irq(&bucket->lock);
	dstb_write_intent_resume_all(wi, &waiters);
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
