// SPDX-License-Identifier: GPL-2.0
/*
 * Moves a batch of extents to the slots that a plan has reserved:
 *
 * 1. Copy each extent while requests go on. A write that ends makes its parts stale again.
 * 2. Close the gates, wait for their users, and copy the rest.
 * 3. Switch the entries. The commit opens the gates.
 *
 * A move that fails in any step is only cancelled. This runs in the resync's worker, so no resync,
 * scrub or repair changes a copy meanwhile.
 */
#include "moves/moves.h"

#define ROUNDS		3		/* in which stale parts are copied again with open gates */
#define DRAIN		HZ		/* longest wait for the users of the gates */
#define PATIENCE	(60 * HZ)	/* until a move passes sectors that no copy can read */

static bool is_closed(const struct dstb_move *m)
{
	return dstb_gate_closed(m->gates, m->s->extent) == DSTB_GATE_MOVE;
}

static void reopen(const struct dstb_move *m)
{
	if (!is_closed(m))
		return;
	dstb_gate_set(m->gates, m->s->extent, DSTB_GATE_OPEN, false);
	dstb_io_kick_held(m->moves->members->path);
}

/* Returns 0 if the move has closed its gate, and no user is left by @end; else -EAGAIN. */
static int drain(const struct dstb_move *m, unsigned long end)
{
	long left = max_t(long, end - jiffies, 0);

	return is_closed(m) && wait_event_idle_timeout(*m->gates->wait,
						       dstb_gate_is_idle(m->gates, m->s->extent),
						       left) ? 0 : -EAGAIN;
}

/* Takes bad sectors from other copies. That must not race with writes, so it closes the gate. */
static int read_damaged(struct dstb_copier *copier, const struct dstb_move *m,
			const struct dstb_placement *place, u32 leg, u64 address)
{
	u32 nr = dstb_write_intent_region(m->sync->wi, address);
	bool closes = dstb_gate_close(m->gates, m->s->extent, DSTB_GATE_MOVE);
	unsigned long *since = &m->moves->unreadable_since;
	int err = drain(m, jiffies + DRAIN);

	/* A discard may have come first. A first write would make the piece stale again. */
	if (!err && dstb_map_has_data(&m->sync->set->map, address)) {
		dstb_sync_begin(copier);
		err = dstb_repair_read(copier, place, leg, address, nr, copier->from);
	}
	if (err == -EIO && *since && time_after(jiffies, *since + PATIENCE) &&
	    dstb_repair_salvage(copier, place, leg, address, nr))
		err = dstb_repair_read(copier, place, leg, address, nr, copier->from);
	if (err == -EIO)
		*since = *since ?: jiffies | 1;
	if (closes)
		reopen(m);
	return err;
}

/* The slot is free, so an error costs the node no data. It only cancels the move: -EAGAIN. */
static int write_run(struct dstb_copier *copier, const struct dstb_move *m,
		     const struct dstb_leg_addr *to, u32 nr_sectors)
{
	struct dstb_node *node = m->sync->set->nodes[to->node];
	int err = dstb_sync_fill(copier, to, nr_sectors, copier->from);

	if (!err || err == -ENOLINK)
		return err ? -EAGAIN : 0;
	atomic64_inc(&node->stats.errors);
	WRITE_ONCE(node->sync.shunned, jiffies | 1);
	if (err == -ENOSPC)
		dstb_moves_explain(m->moves, "node %u: " DSTB_NO_SPACE, node->number);
	else
		dstb_moves_explain(m->moves,
				   "node %u can't store extent %u (error %d). Its disk is bad, or has no space left",
				   node->number, m->s->extent, -err);
	return -EAGAIN;
}

/* The new holders get no data for lost sectors. No election may forget that. */
static int pass_lost(const struct dstb_move *m, u64 address, u32 nr_sectors)
{
	struct dstb_sync *sync = m->sync;
	u32 node, i;

	for (i = 0; i < m->s->to.nr; i++) {
		node = dstb_slot_node(m->s->to.slots[i]);
		if (dstb_extent_find(m->from, node) == m->from->nr)
			dstb_lost_pass(&sync->wi->lost, address, nr_sectors,
				       dstb_node_id(sync->set->nodes[node]), true);
	}
	return sync->ops->commit_lost(sync->set) ? 0 : -EAGAIN;
}

static int copy_run(struct dstb_copier *copier, const struct dstb_move *m, u64 address,
		    u32 nr_sectors)
{
	struct dstb_sync *sync = m->sync;
	const struct dstb_map *map = &sync->set->map;
	u64 offset = address - dstb_extent_sectors(&map->geo, m->s->extent);
	struct dstb_placement place;
	struct dstb_leg_addr to;
	int leg, err;
	u32 i;

	dstb_locate(map, address, nr_sectors, &place);
	leg = dstb_sync_source(sync->set, &place, dstb_write_intent_region(sync->wi, address),
			       false);
	if (leg < 0)
		return -EAGAIN;
	err = dstb_lost_has(&sync->wi->lost, address, nr_sectors) ? -EIO :
		dstb_sync_read(copier, &place.legs[leg], 0, nr_sectors, copier->from);
	if (err == -EIO) {
		guard(mutex)(&m->moves->damage_lock);
		err = read_damaged(copier, m, &place, leg, address);
	}
	if (!err && dstb_lost_has(&sync->wi->lost, address, nr_sectors))
		err = pass_lost(m, address, nr_sectors);
	for (i = 0; i < m->s->to.nr && !err; i++) {
		to.node = dstb_slot_node(m->s->to.slots[i]);
		to.sector = dstb_slot_sector(&map->geo, m->s->to.slots[i]) + offset;
		if (dstb_extent_find(m->from, to.node) == m->from->nr)
			err = write_run(copier, m, &to, nr_sectors);
	}
	return err;
}

static void run_fn(struct dstb_copier *copier)
{
	const struct dstb_move *m = copier->job;

	cmpxchg(&m->s->err, 0, copy_run(copier, m, copier->address, copier->nr_sectors));
}

/* A move must not overflow the backlog of an asynchronous copy. */
static bool has_room(const struct dstb_move *m)
{
	u64 bytes = (READ_ONCE(m->sync->nr_running) + 1ULL) * DSTB_GRANULE << SECTOR_SHIFT;
	const struct dstb_extent *to = &m->s->to;
	u32 node, i;

	for (i = 0; i < to->nr; i++) {
		node = dstb_slot_node(to->slots[i]);
		if (dstb_extent_find(m->from, node) == m->from->nr &&
		    !dstb_backlog_has_room(m->sync->set->nodes[node], bytes))
			return false;
	}
	return true;
}

/* Waits for the operator's limit, and for room. Requests must not wait at the gate meanwhile. */
static void wait_for_turn(const struct dstb_move *m)
{
	dstb_sync_obey_limit(m->sync);
	while (!has_room(m) && !READ_ONCE(m->sync->stop))
		schedule_timeout_idle(1);
}

/* Gives parts @first to @end - 1 to copiers. They take their time, unless the gate is closed. */
static void copy_parts(struct dstb_move *m, u32 first, u32 end)
{
	struct dstb_sync *sync = m->sync;
	struct dstb_node_set *set = sync->set;
	u64 base = dstb_extent_sectors(&set->map.geo, m->s->extent);
	u32 shift = dstb_part_shift(&set->map.geo), len;
	u64 address = base + ((u64)first << shift), stop = base + ((u64)end << shift);

	for (; address < stop && !READ_ONCE(m->s->err); address += len) {
		len = min_t(u64, stop - address, DSTB_GRANULE - address % DSTB_GRANULE);
		len = min(len, set->max_sectors);
		if (!dstb_map_has_data(&set->map, address))
			continue;
		if (!is_closed(m))
			wait_for_turn(m);
		if (READ_ONCE(sync->stop) || dstb_setting(sync->set, DST_SET_PAUSED)) {
			cmpxchg(&m->s->err, 0, -EAGAIN);
			break;
		}
		dstb_copier_start(dstb_copier_get(sync), run_fn, m, address, len);
		if (dstb_fault_slows_regions(&set->faults) && !is_closed(m)) {
			dstb_copiers_drain(sync);
			dstb_fault_wait(&set->faults, &set->faults.region_ms);
		}
	}
}

/* Begins to copy the parts that are stale now. An unwritten piece has nothing to copy. */
static void copy_stale(struct dstb_move *m)
{
	const struct dstb_map *map = &m->sync->set->map;
	u32 total = BIT(map->geo.shift - dstb_part_shift(&map->geo)), most, first, end;

	if (!m->copying)
		return;
	most = max_t(u64, (u64)DSTB_GRANULE >> dstb_part_shift(&map->geo), 1);
	for (first = 0;
	     first < total && !READ_ONCE(m->s->err) && !dstb_map_is_unwritten(map, m->s->extent);
	     first = max(end, first + 1)) {
		/* Clear the bit, then read: a write that ends later sets it again. */
		for (end = first; end < min(first + most, total); end++)
			if (!test_and_clear_bit(end, m->copying->stale))
				break;
		copy_parts(m, first, end);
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
	struct dstb_gates *gates = &moves->members->wi->gates;
	u32 i = batch->nr++;
	struct dstb_move *m = &batch->each[i];

	*m = (struct dstb_move) {
		.moves = moves, .sync = moves->members->sync, .gates = gates,
		.s = &batch->switches[i], .from = &batch->from[i],
	};
	if (!m->from->written)
		return;
	/* A new holder gets all data. Without one, those that stay must show that they have it. */
	if (!dstb_count_new(m->from, &m->s->to)) {
		m->s->err = dstb_verify_holders(m->sync, m->s->extent, &m->s->to);
		if (m->s->err == -EIO)
			dstb_doubt_raise(m->sync->wi, m->s->extent);
		return;
	}
	m->copying = &gates->copying[batch->nr_copying++];
	dstb_gate_begin_copy(gates, m->copying, m->s->extent);
	copy_stale(m);
}

/* With its gate closed, it is certain whether the extent is written. */
static void finish_copy(const struct dstb_move *m, unsigned long end)
{
	const struct dstb_geometry *geo = &m->sync->set->map.geo;
	struct dstb_switch *s = m->s;

	s->err = s->err ?: drain(m, end);
	if (s->err)
		return;
	s->to.written = dstb_map_written(&m->sync->set->map, s->extent);
	s->to.flags = dstb_map_flags(&m->sync->set->map, s->extent);
	if (dstb_count_new(m->from, &s->to) &&
	    dstb_dispute_has(m->sync->wi, dstb_extent_sectors(geo, s->extent),
			     dstb_extent_sectors(geo, 1)))
		s->to.flags |= DST_DISK_EXTENT_COPIED;
	if (s->to.written && !m->copying && dstb_count_new(m->from, &s->to))
		s->err = -EAGAIN;
}

struct call {
	struct dstb_members *members;
	struct dstb_batch *batch;
};

static void switch_fn(void *arg)
{
	struct call *call = arg;

	dstb_switch_all(call->members, &call->batch->baseline, call->batch->switches,
			call->batch->nr);
}

/* Calls @step for each move of a batch. Then it waits, so that two copies of a part never race. */
static void each_move(struct dstb_moves *moves, struct dstb_batch *batch,
		      void (*step)(struct dstb_move *m))
{
	u32 i;

	for (i = 0; i < batch->nr; i++)
		step(&batch->each[i]);
	dstb_copiers_drain(moves->members->sync);
}

static void close_gate(struct dstb_move *m)
{
	if (!m->s->err && !dstb_gate_close(m->gates, m->s->extent, DSTB_GATE_MOVE))
		m->s->err = -EAGAIN;
}

static void reopen_if_failed(struct dstb_move *m)
{
	if (m->s->err)
		reopen(m);
}

static void end_move(struct dstb_move *m)
{
	if (m->copying)
		dstb_gate_end_copy(m->gates, m->copying);
	reopen(m);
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
	struct call call = { moves->members, batch };
	unsigned long end;
	u32 i;

	dstb_copiers_drain(moves->members->sync);
	while (dstb_backlogs_delay_switches(moves->members->set) &&
	       !READ_ONCE(moves->members->sync->stop))
		schedule_timeout_idle(1);
	for (i = 0; i < ROUNDS; i++)
		each_move(moves, batch, copy_stale);
	each_move(moves, batch, close_gate);
	for (i = 0, end = jiffies + DRAIN; i < batch->nr; i++)
		finish_copy(&batch->each[i], end);
	each_move(moves, batch, reopen_if_failed);
	each_move(moves, batch, copy_stale);
	each_move(moves, batch, reopen_if_failed);
	dstb_meta_call(moves->members->set->meta_wq, switch_fn, &call);
	each_move(moves, batch, end_move);
}
