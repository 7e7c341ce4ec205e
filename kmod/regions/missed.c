// SPDX-License-Identifier: GPL-2.0
/*
 * What each node has missed. The bitmap on the disks is shared, so it keeps every region that any
 * node lacks. A node that was away for a moment must not get all of these. So while the volume
 * runs, each node also has a bitmap in memory.
 *
 * A write sets its region for all nodes. A node forgets the region when it has it, was flushed
 * after that, and has then stored a new bitmap sequence number. Neither a lost cache nor an
 * unnoticed rollback can take the region from it then.
 *
 * wi->pieces says where in a region the nodes may differ that have not forgotten it. Only a write
 * of a mirror names its pieces. Whatever else lets a node miss a region counts for all of them.
 */
#include <linux/slab.h>

#include "regions/pieces.h"
#include "regions/regions.h"

/**
 * dstb_missed_begin() - note that writes to a region begin. Each needs dstb_missed_write()
 * @wi:		the bitmap of the volume
 * @nr:		the region, whose bit in wi->bits is set.
 *
 * Context: any, while the table of nodes can't change.
 */
void dstb_missed_begin(struct dstb_write_intent *wi, u32 nr)
{
	unsigned long *missed;
	u32 i;

	smp_mb(); /* set the bit, then read the pointers: pairs with dstb_missed_track() */
	for (i = 0; i < wi->set->nr_data; i++) {
		missed = READ_ONCE(wi->set->nodes[i]->sync.missed);
		if (missed && !test_bit(nr, missed))
			set_bit(nr, missed);
	}
}

/* Notes the pieces of a write that counts in its region, before a node gets it. Any context. */
void dstb_missed_write(struct dstb_write_intent *wi, u64 address, u32 nr_sectors)
{
	atomic64_t *known = &wi->pieces[dstb_write_intent_region(wi, address)];
	u64 pieces = dstb_pieces_of(wi->shift, address, nr_sectors);

	if (pieces & ~atomic64_read(known))
		atomic64_or(pieces, known);
}

/*
 * Like dstb_missed_begin(), for any change to a region. No cleaning pass may end meanwhile: the
 * region is locked or has a write, or this is the meta_wq.
 */
void dstb_missed_set(struct dstb_write_intent *wi, u32 nr)
{
	atomic64_set(&wi->pieces[nr], DSTB_ALL_PIECES);
	dstb_missed_begin(wi, nr);
}

/* Returns the pieces of region @nr that a resync must copy. It is locked, or this is a guess. */
u64 dstb_missed_pieces(const struct dstb_write_intent *wi, u32 nr)
{
	if (test_bit(nr, wi->unclean))
		return DSTB_ALL_PIECES;
	return dstb_pieces_to_copy(wi->shift, atomic64_read(&READ_ONCE(wi->pieces)[nr]));
}

/**
 * dstb_missed_track() - begin to track what a joining node misses, unless that has begun
 * @wi:		the bitmap of the volume; it includes the node's own bitmap, if that counts
 * @node:	the node
 * @all:	it lacks all regions of the volume's bitmap. That is assumed at its first join
 *
 * Context: the volume's meta_wq.
 * Return: 0 or -ENOMEM.
 */
int dstb_missed_track(struct dstb_write_intent *wi, struct dstb_node *node, bool all)
{
	unsigned long *missed = node->sync.missed;
	u32 nr;

	if (!missed) {
		missed = kvcalloc(BITS_TO_LONGS(wi->nr_regions), sizeof(*missed), GFP_KERNEL);
		if (!missed)
			return -ENOMEM;
		xchg(&node->sync.missed, missed); /* a full barrier, for dstb_missed_set() */
		all = true;
	}
	/* Atomic, because writes set other bits of the same word. */
	for_each_set_bit(nr, all ? wi->bits : wi->unclean, wi->nr_regions) {
		atomic64_set(&wi->pieces[nr], DSTB_ALL_PIECES);
		set_bit(nr, missed);
	}
	return 0;
}

/* Returns the first region from @nr on that some node has not forgotten, or @end. */
u32 dstb_missed_next(const struct dstb_write_intent *wi, u32 nr, u32 end)
{
	u32 i;

	for (i = 0; i < wi->set->nr_data; i++)
		if (wi->set->nodes[i]->sync.missed)
			end = find_next_bit(wi->set->nodes[i]->sync.missed, end, nr);
	return end;
}

static bool could_forget(const struct dstb_node *node, u32 nr)
{
	return dstb_node_is_ready(node) && node->sync.missed && test_bit(nr, node->sync.missed) &&
	       dstb_node_has_region(node, nr);
}

/* Returns true if a flush and a new sequence number would let some node forget region @nr. */
bool dstb_missed_may_forget(const struct dstb_write_intent *wi, u32 nr)
{
	bool any = false;
	u32 i;

	if (test_bit(nr, wi->unclean) || READ_ONCE(wi->set->paused))
		return false;
	for (i = 0; i < wi->set->nr_data; i++) {
		const struct dstb_node *node = wi->set->nodes[i];

		if (dstb_node_is_awaited(node) && !dstb_node_is_ready(node))
			return false;
		any |= could_forget(node, nr);
	}
	return any;
}

/* Returns true if a flush would make region @nr durable on a node, or it is so. On the meta_wq. */
bool dstb_node_has_got(const struct dstb_write_intent *wi, struct dstb_node *node, u32 nr)
{
	struct dstb_cond cond = dstb_node_cond_acquire(node);
	struct dstb_placement place;
	u32 i;

	if (!dstb_cond_is(cond, DSTB_MARK_WRITE_BEHIND))
		return dstb_cond_has_region(cond, node, nr);
	/* The resync notes its writes as unsettled before it clears the bit. */
	if (!dstb_cond_is(cond, DSTB_COND_SYNCING) || test_bit_acquire(nr, node->sync.lacks))
		return false;
	dstb_locate(&wi->set->map, (u64)nr << wi->shift, 1, &place);
	for (i = 0; i < place.nr_legs; i++)
		if (place.legs[i].node == node->index)
			return !dstb_unsettled_has(node, place.legs[i].sector);
	return true;
}

/*
 * A write-behind node forgets nothing, but it has a region for good when the bit is cleared. Any
 * other holder may bring that bit back.
 */
static bool needs_pieces(const struct dstb_write_intent *wi, const struct dstb_node *node, u32 nr)
{
	/* A resize may have found no memory to track it. */
	if (!node->sync.missed)
		return dstb_node_is_ready(node);
	return test_bit(nr, node->sync.missed) &&
	       (test_bit(nr, wi->bits) ||
		(!dstb_node_is_write_behind(node) && dstb_region_is_on(wi, nr, node)));
}

/**
 * dstb_missed_forget() - clear a region for the nodes that have it for good
 * @wi:		the bitmap of the volume
 * @nr:		the region
 * @nodes:	a bit for each node that was flushed after its last write, and then got a new bitmap
 *		sequence number
 *
 * Context: the volume's meta_wq, with the lock of the region's bucket. The region is idle.
 */
void dstb_missed_forget(struct dstb_write_intent *wi, u32 nr, const unsigned long *nodes)
{
	bool needed = false;
	u32 i;

	if (test_bit(nr, wi->unclean))
		return;
	for (i = 0; i < wi->set->nr_data; i++) {
		if (could_forget(wi->set->nodes[i], nr) && test_bit(i, nodes))
			clear_bit(nr, wi->set->nodes[i]->sync.missed);
		needed |= needs_pieces(wi, wi->set->nodes[i], nr);
	}
	if (!needed)
		atomic64_set(&wi->pieces[nr], 0);
}

/**
 * dstb_node_missing_sectors() - compute how much data a node needs from a resync
 * @wi:		the bitmap of the volume
 * @node:	the node
 *
 * Context: any.
 * Return: the size of the regions that the node lacks, in sectors; for an outdated node, at most.
 */
u64 dstb_node_missing_sectors(const struct dstb_write_intent *wi, const struct dstb_node *node)
{
	const unsigned long *lacks;

	if (!wi->bits || node->config.witness || dstb_node_in_sync(node))
		return 0;
	guard(rcu)(); /* resize.c replaces the bitmaps */
	if (dstb_node_keeps_up(node))
		return (u64)bitmap_weight(node->sync.lacks, wi->nr_regions) << wi->shift;
	lacks = READ_ONCE(node->sync.missed) ?: wi->bits;
	return min((u64)bitmap_weight_and(lacks, wi->bits, wi->nr_regions) << wi->shift,
		   dstb_extent_sectors(&wi->set->map.geo,
				       READ_ONCE(wi->set->map.used[node->index])));
}

/* Returns how much a resync copies of the marked ones among some @regions, at most. */
u64 dstb_missed_sectors(const struct dstb_write_intent *wi, const unsigned long *regions)
{
	u64 sectors = 0;
	u32 nr;

	for_each_and_bit(nr, regions, wi->bits, wi->nr_regions)
		sectors += dstb_pieces_sectors(wi->shift, dstb_missed_pieces(wi, nr));
	return sectors;
}

/* Like dstb_node_missing_sectors(), but counts only the pieces of each region. Process context. */
u64 dstb_node_missing_pieces(const struct dstb_write_intent *wi, const struct dstb_node *node)
{
	u64 most = dstb_node_missing_sectors(wi, node);
	const unsigned long *lacks;

	guard(rcu)();
	lacks = dstb_node_keeps_up(node) ? node->sync.lacks : READ_ONCE(node->sync.missed);
	if (!most || !lacks || READ_ONCE(node->sync.blank))
		return most;
	return min(dstb_missed_sectors(wi, lacks), most);
}
