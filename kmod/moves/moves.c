// SPDX-License-Identifier: GPL-2.0
/*
 * Starts and stops the moves of a volume, and decides when a pass begins.
 */
#include <linux/random.h>
#include <linux/slab.h>

#include "moves/moves.h"

#define MINUTE	(60 * HZ)

/**
 * dstb_moves_want() - ask for a pass, or let the one under way go on
 * @moves:	the moves of the volume
 * @kind:	its extents; DSTB_PASS_NONE for no new ones
 *
 * Context: process.
 */
void dstb_moves_want(struct dstb_moves *moves, enum dstb_pass_kind kind)
{
	scoped_guard(spinlock_irq, &moves->lock)
		moves->wanted = max_t(u8, moves->wanted, kind);
	dstb_resync_kick(moves->members->sync);
}

/**
 * dstb_moves_discard() - discard all free slots, in the background
 * @moves:	the moves of the volume
 *
 * Context: process.
 */
void dstb_moves_discard(struct dstb_moves *moves)
{
	atomic_set(&moves->discard_all, 1);
	dstb_resync_kick(moves->members->sync);
}

/**
 * dstb_moves_restart() - forget the pass under way, because the layout has changed
 * @moves:	the moves of the volume, whose worker is paused
 * @to_copy:	the sectors that the new pass is expected to write, if the superblock asks for one
 *
 * Context: process.
 */
void dstb_moves_restart(struct dstb_moves *moves, u64 to_copy)
{
	bool moving = dstb_pass_is_owed(moves);

	dstb_pass_drop(moves);
	WRITE_ONCE(moves->members->pass_rests, false);
	WRITE_ONCE(moves->left_out, 0);
	spin_lock_irq(&moves->lock);
	moves->status = (struct dstb_move_status) { .total = moving ? to_copy : 0 };
	moves->wanted = moving ? DSTB_PASS_ALL : DSTB_PASS_NONE;
	spin_unlock_irq(&moves->lock);
}

static bool needs_healing(struct dstb_node_set *set)
{
	bool needs;
	u32 i;

	spin_lock_irq(&set->lock);
	needs = dstb_map_most(&set->map) > set->map.geo.copies;
	/* No operator wants fewer shards. A rescue drops those that do not fit the others. */
	if (dstb_has_parity(&set->map.geo) && dstb_map_fewest(&set->map) < set->map.geo.copies)
		needs = true;
	for (i = 0; i < set->nr_data; i++)
		if (set->map.used[i] &&
		    (!dstb_node_keeps_up(set->nodes[i]) || set->nodes[i]->config.leaving ||
		     dstb_node_wants_replacement(set->nodes[i])))
			needs = true;
	spin_unlock_irq(&set->lock);
	return needs;
}

static bool has_left_slots(struct dstb_node_set *set)
{
	bool has = false;
	u32 i;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		has |= dstb_node_is_ready(set->nodes[i]) && dstb_discard_is_left(set->nodes[i]);
	spin_unlock_irq(&set->lock);
	return has;
}

/*
 * A disk may need seconds to fail a read. So suspect extents are verified only once an hour, unless
 * the volume needs healing.
 */
static void reverify(struct dstb_members *members)
{
	if (!needs_healing(members->set) &&
	    time_before(jiffies, READ_ONCE(members->sync->verified) + 60 * MINUTE))
		return;
	WRITE_ONCE(members->wi->damage->reverify, true);
	dstb_resync_kick(members->sync);
}

/* Asks for what the state of the volume calls for. */
static void request_due_work(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	bool too_few = dstb_pass_lacks_copies(set);
	bool rests = dstb_pass_is_owed(moves) && !dstb_pass_is_ordered(moves->members);

	if (needs_healing(set) || (too_few && rests)) {
		dstb_moves_want(moves, DSTB_PASS_HEAL);
	} else if (too_few || has_left_slots(set)) {
		atomic_set(&moves->recount, too_few);
		dstb_resync_kick(moves->members->sync);
	}
}

/*
 * A node is healed only while it is away. One whose resync fails again and again might be back at
 * each full minute, so the next look comes at a random time.
 */
static unsigned long until_next_look(struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++) {
		node = set->nodes[i];
		if (dstb_node_is_syncing(node) && !dstb_node_is_whole(node) &&
		    node->health.behind_ms > dstb_node_heal_ms(node))
			return get_random_u32_inclusive(MINUTE / 4, MINUTE);
	}
	return MINUTE;
}

static void minute_work_fn(struct work_struct *work)
{
	struct dstb_moves *moves =
		container_of(to_delayed_work(work), struct dstb_moves, minute_work);
	struct dstb_members *members = moves->members;
	u32 away = dstb_pass_count_away(members->set);
	unsigned long delay;

	if (moves->until_decay <= 0) {
		moves->until_decay += MINUTE;
		guard(mutex)(&members->set->nodes_lock);
		dstb_extent_locks_decay_heat(&members->wi->locks);
	}
	reverify(members);
	if (away < READ_ONCE(moves->left_out)) {
		/* The policy had to do without a node that is back now. */
		WRITE_ONCE(moves->left_out, away);
		dstb_moves_want(moves, DSTB_PASS_ALL);
	} else if (READ_ONCE(members->pass_wanted)) {
		WRITE_ONCE(members->pass_wanted, false);
		dstb_moves_want(moves, DSTB_PASS_ALL);
	} else {
		request_due_work(moves);
	}
	delay = until_next_look(members->set);
	moves->until_decay -= delay;
	queue_delayed_work(dstb_watch_wq, &moves->minute_work, delay);
}

static enum dstb_step move_step(struct dstb_sync *sync)
{
	struct dstb_moves *moves = dstb_moves_of(sync);
	enum dstb_step step = dstb_pass_step(moves);

	if (step == DSTB_STEP_MORE)
		return step;
	if (!moves->pass && atomic_xchg(&moves->recount, 0))
		dstb_healing_count_room(moves);
	return dstb_discard_run(moves) ? DSTB_STEP_LATER : step;
}

static const struct dstb_job move_job = {
	.urgency = dstb_pass_urgency, .step = move_step, .end_turn = dstb_pass_end_turn,
};

/* A node that was healed before the volume started gets its share back when it returns, too. */
static u32 count_left_out(const struct dstb_members *members)
{
	u32 outdated = 0, healed = 0, i;

	for (i = 0; i < members->set->nr_data; i++) {
		if (!members->super->nodes[i].outdated || members->super->nodes[i].leaving)
			continue;
		outdated++;
		healed += !members->set->map.used[i];
	}
	return healed ? outdated : 0;
}

/**
 * dstb_moves_init() - prepare the moves of a volume
 * @moves:	zeroed
 * @members:	the membership of the volume, after dstb_member_init_regions()
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_moves_stop() in both cases.
 */
int dstb_moves_init(struct dstb_moves *moves, struct dstb_members *members)
{
	moves->members = members;
	moves->left_out = count_left_out(members);
	dstb_healing_set_clocks(members);
	moves->mover.move = &move_job;
	moves->mover.recheck = &dstb_recheck_job;
	members->sync->mover = &moves->mover;
	spin_lock_init(&moves->lock);
	INIT_DELAYED_WORK(&moves->minute_work, minute_work_fn);
	moves->workers = dstb_batch_workers_new(members);
	return moves->workers ? 0 : -ENOMEM;
}

/**
 * dstb_moves_start() - go on with the pass, or the healing, that a crash or a stop has interrupted
 * @moves:	the moves of a volume that has just started
 *
 * Context: process.
 */
void dstb_moves_start(struct dstb_moves *moves)
{
	request_due_work(moves);
	if (READ_ONCE(moves->members->wi->damage->reverify))
		dstb_resync_kick(moves->members->sync);
	if (dstb_pass_is_owed(moves)) {
		/* Its last batch has left slots, or has begun to fill some. */
		dstb_moves_discard(moves);
		dstb_moves_want(moves, DSTB_PASS_ALL);
	}
	queue_delayed_work(dstb_watch_wq, &moves->minute_work, MINUTE);
}

/**
 * dstb_moves_stop() - end all moves for good
 * @moves:	the moves of the volume; may be zeroed. No request runs, and the resync has stopped
 *
 * Context: process, may sleep.
 */
void dstb_moves_stop(struct dstb_moves *moves)
{
	if (!moves->members)
		return;
	disable_delayed_work_sync(&moves->minute_work);
	dstb_batch_workers_stop(moves->workers);
	dstb_pass_drop(moves);
}

/**
 * dstb_moves_exit() - free the memory of the moves
 * @moves:	the moves of the volume, after dstb_moves_stop(). All nodes are closed
 *
 * Context: process, may sleep.
 */
void dstb_moves_exit(struct dstb_moves *moves)
{
	kvfree(moves->workers);
}
