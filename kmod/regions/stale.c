// SPDX-License-Identifier: GPL-2.0
/*
 * Knows where the data of a node may be newer than its sums: C16 to C18 in docs/dev/checksums.md.
 *
 * A stale region is also unclean, or with parity unchecked. So the resync's worker verifies it.
 * wi->stale and the doubts of the nodes change under set->lock.
 */
#include <linux/slab.h>

#include "regions/regions.h"

/**
 * dstb_may_be_newer() - ask whether a block that fails its sum may be right all the same
 * @wi:		the bitmap of the volume
 * @node:	a holder that has missed no write to it
 * @address:	of the block
 * @sector:	its place on the disk of @node
 *
 * Ask before the sum is looked up: a region gets its new sums before it stops being stale.
 *
 * Context: any.
 * Return: true if it may have a write whose sum was lost.
 */
bool dstb_may_be_newer(const struct dstb_write_intent *wi, const struct dstb_node *node,
		       u64 address, u64 sector)
{
	guard(rcu)();
	if (!test_bit_acquire(dstb_write_intent_region(wi, address), wi->stale) ||
	    !READ_ONCE(node->sums.is_stale))
		return false;
	return READ_ONCE(node->sums.ignores_recent) ||
	       dstb_recent_has(rcu_dereference(node->sums.recent), sector);
}

/* With NULL for all nodes. What the exports have noted says nothing about this cause. */
static void doubt(struct dstb_node_set *set, const struct dstb_node *node)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		if (node && set->nodes[i] != node)
			continue;
		WRITE_ONCE(set->nodes[i]->sums.ignores_recent, true);
		WRITE_ONCE(set->nodes[i]->sums.is_stale, true);
	}
	smp_wmb(); /* before the regions: pairs with dstb_may_be_newer() */
}

static void mark(struct dstb_write_intent *wi, u32 nr)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;

	if (dstb_region_extent(wi, nr) < dstb_journal_extents(geo))
		return;
	set_bit(nr, wi->stale);
	set_bit(nr, dstb_has_parity(geo) ? wi->unchecked : wi->unclean);
}

/**
 * dstb_stale_add() - make marked regions stale
 * @wi:		the bitmap of the volume
 * @node:	whose data may be newer there; NULL for all nodes
 * @first:	the first region
 * @bits:	NULL, or a bit for each region from there that is concerned
 * @nr:		how many regions to look at; U32_MAX for all
 *
 * Context: any. The caller kicks the resync's worker.
 */
void dstb_stale_add(struct dstb_write_intent *wi, const struct dstb_node *node, u32 first,
		    const unsigned long *bits, u32 nr)
{
	u32 end, i = first;

	guard(spinlock_irqsave)(&wi->set->lock);
	end = min_t(u64, (u64)first + nr, wi->nr_regions);
	if (!wi->sums->on || find_next_bit(wi->bits, end, first) >= end)
		return;
	doubt(wi->set, node);
	/* The next primary must know that, too. With parity, no other holder's sums reach it. */
	wi->sums->state.rescued |= node && !dstb_has_parity(&wi->set->map.geo);
	/* A resync that is under way must not count for its region. */
	WRITE_ONCE(wi->all_unclean_gen, wi->all_unclean_gen + 1);
	for_each_set_bit_from(i, wi->bits, end)
		if (!bits || test_bit(i - first, bits))
			mark(wi, i);
}

/* Notes that a move gives a node shards that may be newer than their sums. Needs set->lock. */
void dstb_stale_hand_on(struct dstb_write_intent *wi, u32 extent, const struct dstb_node *node)
{
	u32 end = dstb_extent_region(wi, extent + 1);

	if (find_next_bit(wi->stale, end, dstb_extent_region(wi, extent)) < end)
		doubt(wi->set, node);
}

/* Makes all marked regions stale, while a volume is assembled. The recent writes count. */
void dstb_stale_after_crash(struct dstb_write_intent *wi)
{
	u32 i;

	for (i = 0; i < wi->set->nr_data; i++)
		wi->set->nodes[i]->sums.is_stale = true;
	for_each_set_bit(i, wi->bits, wi->nr_regions)
		mark(wi, i);
}

/* Lets no node count as stale any more, if no region is. Process context. */
void dstb_stale_review(struct dstb_write_intent *wi)
{
	struct dstb_node_set *set = wi->set;
	struct dstb_node_sums *sums;
	void *recent;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		sums = &set->nodes[i]->sums;
		scoped_guard(spinlock_irq, &set->lock) {
			if (sums->is_stale && !bitmap_empty(wi->stale, wi->nr_regions))
				return;
			WRITE_ONCE(sums->is_stale, false);
			recent = rcu_replace_pointer(sums->recent, NULL, true);
		}
		if (recent)
			kvfree_rcu_mightsleep(recent);
	}
}
