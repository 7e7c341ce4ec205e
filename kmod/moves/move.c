// SPDX-License-Identifier: GPL-2.0
/*
 * Moves a batch of extents to the slots that a plan has reserved:
 *
 * 1. Copy each extent while requests go on. A write that ends makes its parts stale again.
 * 2. Lock the extents exclusively, wait for their users, and copy the rest.
 * 3. Switch the entries. The commit unlocks the extents.
 *
 * A move that fails in any step is only cancelled. This runs in the resync's worker, so no resync,
 * scrub or repair changes a copy meanwhile.
 */
#include "lib/wait.h"
#include "moves/moves.h"

#define ROUNDS		3 /* in which stale parts are copied again before the extents are locked */
#define DRAIN		HZ		/* longest wait for the users of the extent locks */

static bool is_locked(const struct dstb_move *m)
{
	return dstb_extent_lock_reason(m->locks, m->s->extent) == DSTB_LOCK_MOVE;
}

static void unlock_extent(const struct dstb_move *m)
{
	if (!is_locked(m))
		return;
	dstb_extent_lock_set(m->locks, m->s->extent, DSTB_LOCK_NONE, false);
	dstb_io_kick_held(m->moves->members->path);
}

/* Returns 0 if the move has locked its extent, and no user is left by @end; else -EAGAIN. */
static int drain(const struct dstb_move *m, unsigned long end)
{
	long left = max_t(long, end - jiffies, 0);

	return is_locked(m) &&
	       wait_event_idle_timeout(*m->locks->wait,
				       dstb_extent_lock_is_idle(m->locks, m->s->extent),
				       left) ? 0 : -EAGAIN;
}

/* Writes to a single copy bypass the region lock. So a repair locks the extent exclusively. */
static int read_exclusive(struct dstb_copier *copier, u32 leg,
			  int (*read)(struct dstb_copier *copier, u32 leg))
{
	const struct dstb_move *m = container_of(copier->copy, struct dstb_move, copy);
	bool locked_here = dstb_extent_trylock(m->locks, m->s->extent, DSTB_LOCK_MOVE);
	int err = drain(m, jiffies + DRAIN);

	/* A discard may have come first. A first write would make the subextent stale again. */
	if (!err && dstb_map_has_data(&m->sync->set->map, copier->address)) {
		dstb_sync_begin(copier);
		copier->has_extent = true;
		err = read(copier, leg);
		copier->has_extent = false;
	}
	if (locked_here)
		unlock_extent(m);
	return err;
}

/* The slot is free, so an error costs the node no data. It only cancels the move: -EAGAIN. */
static int write_run(struct dstb_copier *copier, const struct dstb_move *m,
		     const struct dstb_leg_addr *to)
{
	struct dstb_node *node = m->sync->set->nodes[to->node];
	int err = dstb_run_write(copier, *to, dstb_run_data(copier, to->shard), DSTB_WRITE_FILL);

	if (!err || err == -ENOLINK)
		return err ? -EAGAIN : 0;
	atomic64_inc(&node->ep->stats.errors);
	WRITE_ONCE(node->sync.free_slot_failed_at, jiffies | 1);
	if (err == -ENOSPC)
		dstb_moves_explain(m->moves, "node %u: " DSTB_NO_SPACE, node->number);
	else
		dstb_moves_explain(m->moves,
				   "node %u can't store extent %u (%s). Its disk is bad, or has no space left",
				   node->number, m->s->extent, dstb_strerror(err));
	return -EAGAIN;
}

static int move_run(struct dstb_copier *copier)
{
	const struct dstb_move *m = container_of(copier->copy, struct dstb_move, copy);
	const struct dstb_geometry *geo = &m->sync->set->map.geo;
	u64 offset = copier->address - dstb_extent_sectors(geo, m->s->extent);
	struct dstb_leg_addr to;
	int err;
	u32 i;

	if (dstb_setting(m->sync->set, DST_SET_PAUSED))
		return -EAGAIN;
	err = min(dstb_run_read(copier, false), 0);
	if (!err && !copier->rows)
		dstb_sums_touch(m->sync->wi->sums, copier->address, 0, copier->place.nr_sectors);
	for (i = 0; i < m->s->to.nr && !err; i++) {
		to.node = dstb_slot_node(m->s->to.slots[i]);
		to.shard = m->s->to.shards[i];
		to.sector = dstb_slot_sector(geo, m->s->to.slots[i]) + offset;
		if (dstb_extent_find(m->from, to.node) == m->from->nr)
			err = write_run(copier, m, &to);
	}
	return err;
}

static const struct dstb_copy_kind move_kind = {
	.pace = DSTB_COPY_LIMITED,
	.run = move_run,
	.exclusive = read_exclusive,
};

/* Begins to copy the parts that are stale now. An unwritten subextent has nothing to copy. */
static void copy_stale(struct dstb_move *m)
{
	const struct dstb_map *map = &m->sync->set->map;
	u32 shift = dstb_part_shift(&map->geo), total = BIT(map->geo.shift - shift);
	u32 most = max_t(u64, (u64)DSTB_GRANULE >> shift, 1), first, end;
	u64 base = dstb_extent_sectors(&map->geo, m->s->extent);

	if (!m->copying || m->s->err)
		return;
	for (first = 0;
	     first < total && !READ_ONCE(m->copy.err) && !dstb_map_is_unwritten(map, m->s->extent);
	     first = max(end, first + 1)) {
		/* Clear the bit, then read: a write that ends later sets it again. */
		for (end = first; end < min(first + most, total); end++)
			if (!test_and_clear_bit(end, m->copying->stale))
				break;
		dstb_copy_range(&m->copy, base + ((u64)first << shift), base + ((u64)end << shift));
	}
}

/**
 * dstb_move_begin() - add a move to a batch, and begin to copy its extent
 * @moves:	the moves of the volume
 * @batch:	the batch. Element batch->nr of its switches and old entries is filled in
 *
 * Context: the resync's worker. Copiers use the batch until dstb_move_all() returns.
 */
void dstb_move_begin(struct dstb_moves *moves, struct dstb_batch *batch)
{
	struct dstb_extent_locks *locks = &moves->members->wi->locks;
	u32 i = batch->nr++;
	struct dstb_move *m = &batch->each[i];

	*m = (struct dstb_move) {
		.moves = moves, .sync = moves->members->sync, .locks = locks,
		.s = &batch->switches[i], .from = &batch->from[i],
		.sums = { .extent = batch->switches[i].extent, .to = &batch->switches[i].to },
	};
	dstb_sums_begin_move(m->sync->wi->sums, &m->sums);
	if (!m->from->written)
		return;
	/* A new holder gets all data. Without one, those that stay must show that they have it. */
	if (!dstb_count_new(m->from, &m->s->to)) {
		dstb_verify_start(m->sync, &m->copy, m->s->extent, &m->s->to);
		return;
	}
	m->copy = (struct dstb_copy) {
		.sync = m->sync, .kind = &move_kind, .to = &m->s->to,
		.nr = dstb_extent_region(m->sync->wi, m->s->extent),
	};
	m->copying = &locks->copying[batch->nr_copying++];
	dstb_extent_begin_copy(locks, m->copying, m->s->extent);
	copy_stale(m);
}

/* Only while the extent is locked exclusively is it certain whether it is written. */
static void finish_copy(const struct dstb_move *m, unsigned long end)
{
	const struct dstb_geometry *geo = &m->sync->set->map.geo;
	struct dstb_switch *s = m->s;

	s->err = s->err ?: drain(m, end);
	if (s->err)
		return;
	s->to.written = dstb_map_written(&m->sync->set->map, s->extent);
	s->to.flags = dstb_map_flags(&m->sync->set->map, s->extent);
	if (dstb_count_new(m->from, &s->to) && !dstb_has_parity(geo) &&
	    dstb_mismatch_has(m->sync->wi, dstb_extent_sectors(geo, s->extent),
			      dstb_extent_sectors(geo, 1)))
		s->to.flags |= dstb_mismatch_new_copy_flags(&s->to);
	if (s->to.written && !m->copying && dstb_count_new(m->from, &s->to))
		s->err = -EAGAIN;
}

static void switch_fn(void *arg)
{
	dstb_switch_all(arg);
}

/* Calls @step for each move of a batch. Then it waits, so that two copies of a part never race. */
static void each_move(struct dstb_moves *moves, struct dstb_batch *batch,
		      void (*step)(struct dstb_move *m))
{
	u32 i;

	for (i = 0; i < batch->nr; i++)
		step(&batch->each[i]);
	dstb_copiers_drain(moves->members->sync);
	for (i = 0; i < batch->nr; i++)
		batch->switches[i].err = batch->switches[i].err ?: batch->each[i].copy.err;
}

static void lock_extent(struct dstb_move *m)
{
	scoped_guard(spinlock_irq, &m->sync->set->lock)
		m->s->err = m->s->err ?: m->sums.failed ? -EAGAIN : 0;
	if (!m->s->err && !dstb_extent_trylock(m->locks, m->s->extent, DSTB_LOCK_MOVE))
		m->s->err = -EAGAIN;
}

static void unlock_if_failed(struct dstb_move *m)
{
	if (m->s->err)
		unlock_extent(m);
}

static void end_move(struct dstb_move *m)
{
	dstb_sums_end_move(m->sync->wi->sums, &m->sums);
	if (m->copying)
		dstb_extent_end_copy(m->locks, m->copying);
	else if (m->copy.err == -EIO)
		dstb_suspect_mark(m->sync->wi, m->s->extent);
	if (m->copying && !m->s->err)
		dstb_copy_was_readable(&m->copy);
	unlock_extent(m);
}

/**
 * dstb_move_all() - finish the moves of a batch
 * @moves:	the moves of the volume
 * @batch:	the batch. Each switch gets its result
 *
 * Context: the resync's worker.
 */
void dstb_move_all(struct dstb_moves *moves, struct dstb_batch *batch)
{
	struct dstb_switching sw = {
		.members = moves->members, .baseline = &batch->baseline,
		.all = batch->switches, .nr = batch->nr, .mios = batch->flushes,
	};
	unsigned long end;
	u32 i;

	dstb_copiers_drain(moves->members->sync);
	dstb_wait_var(moves->members->set, !dstb_backlogs_delay_switches(moves->members->set) ||
		      READ_ONCE(moves->members->sync->stop), TASK_IDLE, MAX_SCHEDULE_TIMEOUT);
	for (i = 0; i < ROUNDS; i++)
		each_move(moves, batch, copy_stale);
	/* Sums that change later belong to writes, whose bits go to the new holders. */
	dstb_sums_store_moves(moves->members->wi->sums);
	each_move(moves, batch, lock_extent);
	for (i = 0, end = jiffies + DRAIN; i < batch->nr; i++)
		finish_copy(&batch->each[i], end);
	each_move(moves, batch, unlock_if_failed);
	each_move(moves, batch, copy_stale);
	each_move(moves, batch, unlock_if_failed);
	dstb_switch_prepare(&sw);
	dstb_meta_call(moves->members->set->meta_wq, switch_fn, &sw);
	each_move(moves, batch, end_move);
}
