// SPDX-License-Identifier: GPL-2.0
/*
 * The resync of one region. The worker locks it, and gives its runs to copiers. Each reads its
 * run from the source, and writes it to the copies that need it. The last one unlocks the region.
 *
 * A node that reconnects meanwhile may have lost its cache. The region is then copied again.
 */
#include <linux/slab.h>

#include "node/heirs.h"
#include "resync/resync.h"

#define PATIENCE	(60 * HZ)	/* until a resync passes sectors that no copy can read */

/* ---- one run ---- */

/* A disk may fail for a moment. Sectors count as lost only if that has lasted. */
static bool is_stuck_for_long(const struct dstb_sync *sync)
{
	return sync->stuck_since && time_after(jiffies, sync->stuck_since + PATIENCE);
}

/* The copies get no data for lost sectors. No election may forget that. */
static bool pass_lost(struct dstb_copier *copier, const struct dstb_placement *place, u32 nr)
{
	struct dstb_sync *sync = copier->sync;
	const struct dstb_node *node;
	u32 i;

	for (i = 0; i < place->nr_legs; i++) {
		node = sync->set->nodes[place->legs[i].node];
		if (READ_ONCE(node->data_state) == DSTB_DATA_SYNCING && dstb_node_keeps_up(node) &&
		    test_bit(nr, node->sync.lacks) && READ_ONCE(node->ready))
			dstb_lost_pass(&sync->wi->lost, copier->address, place->nr_sectors,
				       dstb_node_id(node), false);
	}
	return sync->ops->commit_lost(sync->set);
}

static int read_source(struct dstb_copier *copier, const struct dstb_placement *place, u32 from,
		       u32 nr)
{
	int err = dstb_repair_read(copier, place, from, copier->address, nr, copier->from);
	struct dstb_sync *sync = copier->sync;

	/* The next pass copies the rest of the run. */
	if (err == -EIO && is_stuck_for_long(sync))
		dstb_repair_salvage(copier, place, from, copier->address, nr);
	if (dstb_lost_has(&sync->wi->lost, copier->address, place->nr_sectors) &&
	    !pass_lost(copier, place, nr))
		err = err ?: -EAGAIN;
	return err ?: dstb_sync_is_valid(copier) ? 0 : -EAGAIN;
}

static int write_copy(struct dstb_copier *copier, struct dstb_copy *copy,
		      const struct dstb_placement *place, u32 leg)
{
	struct dstb_node *node = copier->sync->set->nodes[place->legs[leg].node];
	bool lacks = dstb_sync_lacks(node, copy->nr);
	int err;

	if (!dstb_sync_gets(node, copy))
		return 0;
	if (!lacks) {
		err = dstb_repair_read(copier, place, leg, copier->address, copy->nr, copier->to);
		if (err || !memcmp(copier->from, copier->to, place->nr_sectors << SECTOR_SHIFT))
			return err;
	}
	if (!dstb_sync_write_run(copier, place, leg, copier->address, copier->from, false))
		return 0;
	set_bit(node->index, copy->missed);
	return copy->unclean ? -EAGAIN : 0;
}

static int sync_run(struct dstb_copier *copier, struct dstb_copy *copy)
{
	struct dstb_sync *sync = copier->sync;
	struct dstb_placement place;
	int from, err;
	u32 i;

	dstb_locate(&sync->set->map, copier->address, copier->nr_sectors, &place);
	from = dstb_sync_source(sync->set, &place, copy->nr, copy->unclean);
	if (from < 0)
		return -EAGAIN;
	err = read_source(copier, &place, from, copy->nr);
	for (i = 0; i < place.nr_legs && !err; i++)
		if (i != from)
			err = write_copy(copier, copy, &place, i);
	return err;
}

/* ---- one region ---- */

/* Records which nodes have got the region, unless a cache may have been lost meanwhile. */
static void end_region(struct dstb_sync *sync, const struct dstb_copy *copy)
{
	u32 nr = copy->nr, i;
	bool same;

	spin_lock_irq(&sync->set->lock);
	same = dstb_baseline_holds(sync, &copy->baseline);
	for (i = 0; same && i < sync->set->nr_data; i++) {
		struct dstb_node *node = sync->set->nodes[i];

		/* A node that is not ready may be joining, which rewrites sync.lacks. */
		if (node->data_state != DSTB_DATA_SYNCING || !node->ready ||
		    !dstb_node_keeps_up(node) || test_bit(i, copy->missed) ||
		    !test_bit(nr, node->sync.lacks))
			continue;
		clear_bit(nr, node->sync.lacks);
		node->sync.done++;
	}
	if (same && copy->unclean) {
		/* From now on reads must not change, and the outdated copies may differ. */
		for (i = 0; i < sync->set->nr_data; i++)
			dstb_core_skip(sync->set->core, i);
		clear_bit(nr, sync->wi->unclean);
	}
	spin_unlock_irq(&sync->set->lock);
}

static void put_copy(struct dstb_sync *sync, struct dstb_copy *copy, int err)
{
	cmpxchg(&copy->err, 0, err);
	if (!atomic_dec_and_test(&copy->users))
		return;
	if (!copy->err) {
		dstb_fault_wait(&sync->set->faults, &sync->set->faults.region_ms);
		end_region(sync, copy);
	}
	dstb_write_intent_unlock(sync->wi, &copy->lock);
	smp_store_release(&copy->ended, true); /* the worker may free it now: pairs with reap() */
}

static void run_fn(struct dstb_copier *copier)
{
	put_copy(copier->sync, copier->job, sync_run(copier, copier->job));
}

static bool may_equalize(struct dstb_node_set *set)
{
	bool may;

	spin_lock_irq(&set->lock);
	may = dstb_core_may_equalize(set->core);
	spin_unlock_irq(&set->lock);
	return may;
}

/* Tells later scrubs if a node gets a version that may be wrong. Returns false if that fails. */
static bool note_spreading(struct dstb_sync *sync, const struct dstb_copy *copy)
{
	u32 extent = dstb_region_extent(sync->wi, copy->nr), i;
	const struct dstb_node *node;
	struct dstb_extent entry;

	dstb_map_get(&sync->set->map, extent, &entry);
	for (i = 0; i < entry.nr; i++) {
		node = sync->set->nodes[dstb_slot_node(entry.slots[i])];
		if (dstb_sync_gets(node, copy) && dstb_dispute_spreads(sync->wi, node, copy->nr))
			return dstb_sync_note_doubt(sync, extent, DST_DISK_EXTENT_COPIED);
	}
	return true;
}

static int start_runs(struct dstb_sync *sync, struct dstb_copy *copy)
{
	u64 sector = (u64)copy->nr << sync->wi->shift, end = sector + BIT_ULL(sync->wi->shift);
	struct dstb_copier *copier;
	u32 len;

	/* Test with the region locked: its last write may have failed, and failed a node. */
	copy->unclean = test_bit(copy->nr, sync->wi->unclean);
	if (copy->unclean && !may_equalize(sync->set)) {
		dstb_nodes_kick_commit(sync->set);
		return -EAGAIN;
	}
	/* Other copies must not be made equal without an heir that is away. */
	if (dstb_nodes_access(sync->set, dstb_region_extent(sync->wi, copy->nr), false))
		return -EAGAIN;
	if (dstb_sync_would_erase(sync, copy->nr) || !note_spreading(sync, copy))
		return -EAGAIN;
	if (copy->unclean)
		dstb_missed_set(sync->wi, copy->nr);
	for (; (len = dstb_sync_next_run(sync, &sector, end)); sector += len) {
		copier = dstb_copier_get(sync);
		if (READ_ONCE(sync->stop) || READ_ONCE(copy->err))
			return -ESHUTDOWN;
		copier->baseline = copy->baseline;
		copier->locked = copy->lock.region;
		atomic_inc(&copy->users);
		dstb_copier_start(copier, run_fn, copy, sector, len);
	}
	return 0;
}

/* Returns true if region @nr fits into the backlogs of the nodes that trail. For the worker. */
bool dstb_copy_has_room(struct dstb_sync *sync, u32 nr)
{
	u64 sectors = BIT_ULL(sync->wi->shift) +
		      (u64)READ_ONCE(sync->nr_running) * dstb_sync_run_sectors(sync);
	const struct dstb_copy copy = { .nr = nr, .unclean = test_bit(nr, sync->wi->unclean) };
	u32 i;

	for (i = 0; i < sync->set->nr_data; i++)
		if (dstb_sync_gets(sync->set->nodes[i], &copy) &&
		    !dstb_backlog_has_room(sync->set->nodes[i], sectors << SECTOR_SHIFT))
			return false;
	return true;
}

/**
 * dstb_copy_start() - begin the resync of a region
 * @sync:	the worker
 * @nr:		a region that is not under way
 *
 * Context: the worker; sleeps until the last run has a copier.
 * Return: the copy, which the caller frees after it has ended; or NULL without memory.
 */
struct dstb_copy *dstb_copy_start(struct dstb_sync *sync, u32 nr)
{
	struct dstb_copy *copy = kzalloc(sizeof(*copy), GFP_KERNEL | __GFP_NOWARN);

	if (!copy)
		return NULL;
	copy->nr = nr;
	copy->began_ns = ktime_get_ns();
	atomic_set(&copy->users, 1);
	dstb_baseline_take(sync, &copy->baseline);
	if (dstb_write_intent_lock(sync->wi, &copy->lock, nr, &sync->stop)) {
		put_copy(sync, copy, start_runs(sync, copy));
	} else {
		copy->err = -ESHUTDOWN;
		copy->ended = true;
	}
	return copy;
}
