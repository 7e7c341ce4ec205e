// SPDX-License-Identifier: GPL-2.0
/*
 * Discards the slots that moves have left, so that a thin disk gets their space back.
 *
 * A discard is a write to a free slot, so it has the rule of a move: dstb_core_may_fill(). It runs
 * in the resync's worker between two batches, and has ended before a slot is reserved again.
 *
 * Only memory has the slots that are left. What a stop forgets costs space, but no data.
 */
#include <linux/slab.h>

#include "moves/moves.h"

#define TURN	HZ	/* after which other work comes first */

/* Notes that slots of a node may have data that no extent needs. Without memory they keep it. */
static void note(struct dstb_node *node, u32 first, u32 nr)
{
	u32 slots = dstb_geometry_slots(&node->set->map.geo, node->data_sectors);
	struct dstb_node_sync *sync = &node->sync;
	unsigned long *left;

	if (READ_ONCE(node->ready) && !dstb_node_max_erase(node, REQ_OP_DISCARD))
		return;
	if (sync->nr_left < slots) {
		left = kvcalloc(BITS_TO_LONGS(slots), sizeof(long), GFP_KERNEL | __GFP_NOWARN);
		if (!left)
			return;
		if (sync->left)
			bitmap_copy(left, sync->left, sync->nr_left);
		kvfree(sync->left);
		sync->left = left;
		WRITE_ONCE(sync->nr_left, slots);
	}
	bitmap_set(sync->left, first, min(nr, slots - first));
}

/**
 * dstb_discard_later() - note the slots that a move has left
 * @moves:	the moves of the volume
 * @gone:	the entry that the map does not have: the old one, or that of a cancelled move
 * @kept:	the entry that it has
 *
 * Context: the resync's worker.
 */
void dstb_discard_later(struct dstb_moves *moves, const struct dstb_extent *gone,
			const struct dstb_extent *kept)
{
	u32 node, i;

	for (i = 0; i < gone->nr && (gone->written || kept->written); i++) {
		node = dstb_slot_node(gone->slots[i]);
		if (dstb_extent_find(kept, node) == kept->nr)
			note(moves->members->set->nodes[node], dstb_slot_index(gone->slots[i]), 1);
	}
}

static bool is_due(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	bool due;

	spin_lock_irq(&set->lock);
	due = node->sync.nr_left && !set->client.dead && !set->paused &&
	      dstb_core_may_fill(set->core, node->index);
	spin_unlock_irq(&set->lock);
	return due;
}

/* Returns false if it must be repeated. A disk that refuses a discard is not at fault. */
static bool discard_slots(struct dstb_moves *moves, struct dstb_node *node, u32 first, u32 nr)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u64 sector = dstb_slot_sector(geo, dstb_slot(node->index, first));
	u64 end = sector + dstb_extent_sectors(geo, nr);
	u32 longest = dstb_node_max_erase(node, REQ_OP_DISCARD);
	struct dstb_meta_io mio = { .node = node, .op = REQ_OP_DISCARD, .unmapped = true };

	for (; longest && sector < end && !mio.status; sector += longest) {
		if (READ_ONCE(moves->members->sync->stop) || !is_due(node))
			return false;
		mio.sector = sector;
		mio.nr_sectors = min_t(u64, end - sector, longest);
		dstb_meta_io_run(node->set, &mio, 1);
	}
	return mio.status != BLK_STS_TRANSPORT;
}

/* Returns -EAGAIN if the time @end has come. After other obstacles, the next minute tries again. */
static int discard_node(struct dstb_moves *moves, const struct dstb_plan *plan,
			struct dstb_node *node, unsigned long end)
{
	u32 most = max_t(u64, (u64)dstb_node_max_erase(node, REQ_OP_DISCARD) >>
			      plan->map->geo.shift, 1);
	u32 slots = min(node->sync.nr_left, plan->draft->nodes[node->index].slots);
	unsigned long *left = node->sync.left;
	u32 first, nr;

	for_each_set_bit(first, left, slots) {
		/* A slot may have another extent by now. */
		for (nr = 0; nr < min(most, slots - first) && test_bit(first + nr, left); nr++)
			if (!dstb_plan_is_free(plan, dstb_slot(node->index, first + nr)))
				break;
		if (nr && time_after(jiffies, end))
			return -EAGAIN;
		if (nr && !discard_slots(moves, node, first, nr))
			return 0;
		bitmap_clear(left, first, nr ?: 1);
	}
	WRITE_ONCE(node->sync.nr_left, 0);
	node->sync.left = NULL;
	kvfree(left);
	return 0;
}

/**
 * dstb_discard_left() - discard the slots that were left, on the nodes that allow it now
 * @moves:	the moves of the volume
 * @plan:	a plan of its map that has no slot reserved
 *
 * Context: the resync's worker.
 * Return: 0, or -EAGAIN if there was too little time.
 */
int dstb_discard_left(struct dstb_moves *moves, const struct dstb_plan *plan)
{
	struct dstb_node_set *set = moves->members->set;
	unsigned long end = jiffies + TURN;
	int err = 0;
	u32 i;

	for (i = 0; i < set->nr_data && !err; i++)
		if (is_due(set->nodes[i]))
			err = discard_node(moves, plan, set->nodes[i], end);
	return err;
}

/* Like dstb_discard_left(), outside a pass. It also begins what dstb_moves_discard() asks for. */
int dstb_discard_run(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	struct dstb_draft *draft __free(kvfree) = NULL;
	struct dstb_plan *plan __free(dstb_plan) = NULL;
	bool all = atomic_xchg(&moves->discard_all, 0), due = false;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		if (all)
			note(set->nodes[i], 0, U32_MAX);
		due |= is_due(set->nodes[i]);
	}
	if (due)
		draft = dstb_draft_of(&set->binding);
	if (draft)
		plan = dstb_plan_new(draft, &set->map, NULL);
	return plan ? dstb_discard_left(moves, plan) : 0;
}
