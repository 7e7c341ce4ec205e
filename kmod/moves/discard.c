// SPDX-License-Identifier: GPL-2.0
/*
 * Discards the slots that moves have left, so that a thin disk gets their space back.
 *
 * dstb_core_may_discard() has the rule. The discards run in the resync's worker between two
 * batches, and have ended before a slot is reserved again.
 *
 * A node that returns may have missed any discard. So it gets them for all its free slots and
 * unwritten subextents. The extent lock keeps first writes away meanwhile. A full node gets them
 * while it is out of service, because it can't return before it has room.
 *
 * Only memory has the slots that are left. What a stop forgets costs space, but no data.
 */
#include <linux/slab.h>

#include "moves/moves.h"

#define MAX_RUN	64U	/* extents that one discard keeps locked */
#define TURN	HZ	/* after which other work comes first */

/* Notes that slots of a node may have data that no extent needs. Without memory they keep it. */
static void note_unused(struct dstb_node *node, u32 first, u32 nr)
{
	u32 slots = dstb_geometry_slots(&node->set->map.geo, node->data_sectors);
	struct dstb_node_sync *sync = &node->sync;
	unsigned long *left;

	if (dstb_node_is_up(node) && !dstb_node_max_erase(node, REQ_OP_DISCARD))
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
			note_unused(moves->members->set->nodes[node],
				    dstb_slot_index(gone->slots[i]), 1);
	}
}

/* Returns true if the node has returned since all its slots were noted. */
static bool has_returned(const struct dstb_node *node)
{
	return dstb_node_gen(node) != READ_ONCE(node->sync.swept);
}

/* Returns true if a node may need discards. Any context. */
bool dstb_discard_is_left(const struct dstb_node *node)
{
	return READ_ONCE(node->sync.nr_left) || READ_ONCE(node->sync.to_sweep) ||
	       has_returned(node);
}

static void note_all(struct dstb_node *node)
{
	WRITE_ONCE(node->sync.swept, dstb_node_gen(node));
	note_unused(node, 0, U32_MAX);
	if (dstb_node_max_erase(node, REQ_OP_DISCARD))
		WRITE_ONCE(node->sync.to_sweep, node->set->map.geo.nr_extents);
}

static bool is_due(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	bool due;

	spin_lock_irq(&set->lock);
	due = dstb_discard_is_left(node) && !set->client.dead && !set->paused &&
	      (dstb_node_is_ready(node) || dstb_room_is_awaited(node)) &&
	      dstb_core_may_discard(set->core, node->index);
	spin_unlock_irq(&set->lock);
	return due;
}

/* A full node gets one slot after the other: see has_room() in erase.c. */
static u32 longest_discard(const struct dstb_node *node)
{
	return min_t(u64, dstb_node_max_erase(node, REQ_OP_DISCARD),
		     dstb_node_is_full(node) ? BIT_ULL(node->set->map.geo.shift) : U32_MAX);
}

/* Returns false if it must be repeated. A disk that refuses a discard is not at fault. */
static bool discard_range(struct dstb_moves *moves, struct dstb_node *node, u64 sector, u64 end)
{
	u32 longest = longest_discard(node);
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_DISCARD, .unmapped = true,
		.joining = dstb_room_is_awaited(node),
	};

	for (; longest && sector < end && !mio.status; sector += longest) {
		if (READ_ONCE(moves->members->sync->stop) || !is_due(node))
			return false;
		mio.sector = sector;
		mio.nr_sectors = min_t(u64, end - sector, longest);
		dstb_meta_io_run(node->set, &mio, 1);
	}
	return mio.status != BLK_STS_TRANSPORT;
}

static bool discard_slots(struct dstb_moves *moves, struct dstb_node *node, u32 first, u32 nr)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u64 sector = dstb_slot_sector(geo, dstb_slot(node->index, first));

	return discard_range(moves, node, sector, sector + dstb_extent_sectors(geo, nr));
}

/* Returns -EAGAIN if the time @end has come. After other obstacles, the next minute tries again. */
static int discard_node(struct dstb_moves *moves, const struct dstb_plan *plan,
			struct dstb_node *node, unsigned long end)
{
	u32 most = max_t(u64, (u64)longest_discard(node) >> plan->map->geo.shift, 1);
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

/* ---- unwritten subextents ---- */

/**
 * struct run - unwritten sectors that follow each other on a disk
 * @sector:	the first one
 * @end:	the one after the last
 * @failed:	a discard was not sent, or was not answered
 * @nr:		length of @extents
 * @extents:	those that are locked for it
 */
struct run {
	u64 sector;
	u64 end;
	bool failed;
	u32 nr;
	u32 extents[MAX_RUN];
};

/* Returns false if it must be repeated. */
static bool send_run(struct dstb_moves *moves, struct dstb_node *node, struct run *run)
{
	run->failed = run->failed || !discard_range(moves, node, run->sector, run->end);
	run->sector = run->end;
	return !run->failed;
}

/* Locks an extent, and adds its unwritten subextents. Returns false if it must be repeated. */
static bool add_extent(struct dstb_moves *moves, struct dstb_node *node, struct run *run,
		       u32 extent)
{
	const struct dstb_map *map = &node->set->map;
	u64 length = BIT_ULL(dstb_subextent_shift(&map->geo)), sector;
	struct dstb_extent entry;
	u32 subextents;

	if (dstb_map_written(map, extent) == dstb_all_subextents(&map->geo) ||
	    !dstb_map_holds(map, extent, node->index))
		return true;
	if (!dstb_extent_trylock(&moves->members->wi->locks, extent, DSTB_LOCK_MOVE))
		return false;
	run->extents[run->nr++] = extent;
	/* Requests that already hold the extent lock shared use only written subextents. */
	dstb_map_get(map, extent, &entry);
	sector = dstb_slot_sector(&map->geo, entry.slots[dstb_extent_find(&entry, node->index)]);
	for (subextents = dstb_all_subextents(&map->geo) & ~entry.written;
	     subextents && !entry.flags; subextents >>= 1, sector += length) {
		if (!(subextents & 1))
			continue;
		if (sector != run->end && !send_run(moves, node, run))
			return false;
		if (run->sector == run->end)
			run->sector = sector;
		run->end = sector + length;
	}
	return true;
}

/* Discards the unwritten subextents of the next extents. Returns false if it must be repeated. */
static bool sweep_some(struct dstb_moves *moves, struct dstb_node *node)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u32 extent = geo->nr_extents - min(node->sync.to_sweep, geo->nr_extents);
	struct run run = {};
	bool ok = true;

	/* Requests wait at the extent locks, so a run ends with its first gap. */
	while (ok && extent < geo->nr_extents && run.nr < MAX_RUN &&
	       dstb_extent_sectors(geo, run.nr) <= run.end - run.sector &&
	       run.end - run.sector < SZ_1G >> SECTOR_SHIFT) {
		ok = add_extent(moves, node, &run, extent);
		extent += ok;
		cond_resched();
	}
	if (send_run(moves, node, &run))
		WRITE_ONCE(node->sync.to_sweep, geo->nr_extents - extent);
	else
		ok = false;
	while (run.nr)
		dstb_extent_lock_set(&moves->members->wi->locks, run.extents[--run.nr],
				     DSTB_LOCK_NONE, false);
	dstb_io_kick_held(moves->members->path);
	return ok;
}

/* Returns -EAGAIN if it must be called again. */
static int sweep(struct dstb_moves *moves, struct dstb_node *node, unsigned long end)
{
	while (node->sync.to_sweep && is_due(node))
		if (time_after(jiffies, end) || !sweep_some(moves, node))
			return -EAGAIN;
	return 0;
}

/* ---- all nodes ---- */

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
		if (set->nodes[i]->sync.nr_left && is_due(set->nodes[i]))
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
	unsigned long end = jiffies + TURN;
	struct dstb_node *node;
	int err = 0;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		node = set->nodes[i];
		if (all || (has_returned(node) && is_due(node)))
			note_all(node);
		err = sweep(moves, node, end) ?: err;
		due |= node->sync.nr_left && is_due(node);
	}
	if (due)
		draft = dstb_draft_of(&set->binding);
	if (draft)
		plan = dstb_plan_new(draft, &set->map, NULL);
	return (plan ? dstb_discard_left(moves, plan) : 0) ?: err;
}

/**
 * dstb_discard_for_room() - give a node that waits for room the discards that it has missed
 * @moves:	the moves of the volume
 * @node:	a full node
 *
 * Context: the resync's worker.
 * Return: false if some are still to be sent.
 */
bool dstb_discard_for_room(struct dstb_moves *moves, struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	bool again;

	if (!dstb_room_is_awaited(node))
		return true;
	spin_lock_irq(&set->lock);
	/* A long sweep must not begin again with each trim. */
	again = !node->sync.to_sweep && dstb_room_may_be_made(node) &&
		dstb_core_may_discard(set->core, node->index);
	if (again)
		node->disk.room.subextents = set->map.subextents[node->index];
	spin_unlock_irq(&set->lock);
	if (again)
		note_all(node);
	return !is_due(node) || !dstb_discard_run(moves) || !is_due(node);
}
