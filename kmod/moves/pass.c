// SPDX-License-Identifier: GPL-2.0
/*
 * A pass asks the policy once about each of its extents, and moves those whose answer differs.
 * Extents with the fewest copies in sync come first. Those that found no room are asked again while
 * others still move. So a pass ends with any policy, unless it must wait for a node.
 *
 * It is a job of the resync's worker, and moves one batch in each step.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/slab.h>

#include "lib/event.h"
#include "moves/moves.h"
#include "node/last_holders.h"

#define BATCH_TIME	(1UL * HZ)	/* after which a batch gets no more moves, at least */
#define MAX_BATCH_TIME	(10UL * HZ)
#define SETTLE_MS	10000		/* for which a node that is away delays the questions */
#define MAX_PAUSE	(10UL * HZ)	/* between two sweeps that only wait */
#define AVOID_TIME	(180 * HZ)	/* healing avoids a node so long after a write error */

/**
 * struct dstb_pass - a pass under way
 * @level:	this sweep takes the extents with at most so many copies in sync
 * @cursor:	its next extent
 * @moved:	an extent has moved since the first level
 * @waits:	an extent has had to wait since then
 * @resume:	jiffies before which it does not go on
 * @pause:	the last such pause
 * @switching:	jiffies that the end of the last batch has taken
 * @wrong:	describes the last wrong answer of the policy, or one that a suspect extent forbids;
 *		or empty
 * @todo:	a bit for each extent that is left
 */
struct dstb_pass {
	u32 level;
	u32 cursor;
	bool moved;
	bool waits;
	unsigned long resume;
	unsigned long pause;
	unsigned long switching;
	char wrong[DSTB_REASON_LEN];
	unsigned long todo[];
};

static struct dstb_node *holder(const struct dstb_moves *moves, const struct dstb_extent *entry,
				u32 i)
{
	return moves->members->set->nodes[dstb_slot_node(entry->slots[i])];
}

/* ---- beginning and ending ---- */

static bool works(const struct dstb_node *node)
{
	return dstb_node_keeps_up(node) && !node->config.leaving;
}

static u32 count_working(const struct dstb_moves *moves, const struct dstb_extent *entry)
{
	u32 nr = 0, i;

	for (i = 0; i < entry->nr; i++)
		nr += works(holder(moves, entry, i));
	return nr;
}

/*
 * A holder that is kept because its extent is suspect counts as a copy only while it works. It can
 * go when a verification has cleared the extent.
 */
static bool needs_healing(const struct dstb_moves *moves, u32 extent)
{
	const struct dstb_map *map = &moves->members->set->map;
	const struct dstb_node *node;
	struct dstb_extent entry;
	u32 spare = 0, i;
	bool kept;

	dstb_map_get(map, extent, &entry);
	for (i = 0; i < entry.nr; i++) {
		node = holder(moves, &entry, i);
		kept = (!works(node) || entry.nr > map->geo.copies) && entry.written &&
		       dstb_suspect_needs_holder(moves->members->wi, extent, node->index);
		if ((!works(node) || dstb_node_wants_replacement(node)) && !kept)
			return true;
		spare += !kept;
	}
	return count_working(moves, &entry) < map->geo.copies || spare > map->geo.copies;
}

/* Forgets the pass under way. The worker is paused, or is the caller. */
void dstb_pass_drop(struct dstb_moves *moves)
{
	kvfree(moves->pass);
	moves->pass = NULL;
	spin_lock_irq(&moves->lock);
	moves->status.running = false;
	spin_unlock_irq(&moves->lock);
}

/* Adds the extents of a wanted pass to the one under way, or begins one. */
static int extend(struct dstb_moves *moves, struct dstb_draft *draft, enum dstb_pass_kind kind)
{
	struct dstb_members *members = moves->members;
	u32 nr = members->set->map.geo.nr_extents, extent;
	struct dstb_pass *pass = moves->pass;
	struct dstb_forecast forecast;
	int err;

	pass = pass ?: kvzalloc(struct_size(pass, todo, BITS_TO_LONGS(nr)), GFP_KERNEL);
	if (!pass)
		return -ENOMEM;
	moves->pass = pass;
	*pass = (struct dstb_pass) { .resume = jiffies };
	for (extent = 0; extent < nr; extent++)
		if (kind == DSTB_PASS_ALL || needs_healing(moves, extent))
			__set_bit(extent, pass->todo);
	err = dstb_shape_forecast(draft, &members->set->map, &members->wi->locks, pass->todo,
				  &forecast, NULL);
	if (err)
		return err;
	spin_lock_irq(&moves->lock);
	if (!moves->status.running)
		moves->status.reason[0] = 0;
	if (!moves->status.running && forecast.moves)
		moves->status.done = 0;
	moves->status.running |= !!forecast.moves;
	moves->status.total = moves->status.done + forecast.to_copy;
	spin_unlock_irq(&moves->lock);
	return 0;
}

static void end_command_fn(void *arg)
{
	struct dstb_members *members = arg;

	WRITE_ONCE(members->super->mode, members->super->mode & ~DST_DISK_MOVING);
	dstb_commit(members);
}

/* Returns how many nodes could get extents, but are away. Process context. */
u32 dstb_pass_count_away(struct dstb_node_set *set)
{
	u32 away = 0, i;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		away += !dstb_node_is_ready(set->nodes[i]) && !set->nodes[i]->config.leaving;
	spin_unlock_irq(&set->lock);
	return away;
}

/* Returns true if some extent has fewer holders than the policy wants. Process context. */
bool dstb_pass_lacks_copies(struct dstb_node_set *set)
{
	guard(spinlock_irq)(&set->lock);
	return dstb_map_fewest(&set->map) < set->map.geo.copies;
}

static void note_left_out(struct dstb_moves *moves)
{
	WRITE_ONCE(moves->left_out,
		   max(READ_ONCE(moves->left_out), dstb_pass_count_away(moves->members->set)));
}

/*
 * The operator's pass is complete only if it has had all nodes, and no copy is missing. Until then
 * the superblocks keep it, so that it also goes on after a restart or a failover.
 */
static void rest_or_complete(struct dstb_moves *moves)
{
	struct dstb_members *members = moves->members;

	WRITE_ONCE(members->pass_rests, true);
	if (!READ_ONCE(moves->left_out) && READ_ONCE(moves->wanted) != DSTB_PASS_ALL &&
	    !dstb_pass_lacks_copies(members->set))
		dstb_meta_call(members->set->meta_wq, end_command_fn, members);
}

static void finish(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	u32 left = bitmap_weight(moves->pass->todo, set->map.geo.nr_extents);
	struct dstb_move_status status;

	dstb_moves_explain(moves, "%s", moves->pass->wrong);
	if (left)
		dstb_moves_explain(moves,
				   "%llu MiB find no room on the nodes that the policy wants",
				   dstb_mib(dstb_extent_sectors(&set->map.geo, left)));
	spin_lock_irq(&moves->lock);
	moves->status.no_room = dstb_extent_sectors(&set->map.geo, left);
	status = moves->status;
	spin_unlock_irq(&moves->lock);
	dstb_pass_drop(moves);
	if (left || status.running)
		note_left_out(moves);
	if (dstb_pass_is_owed(moves))
		rest_or_complete(moves);
	if (!status.running)
		return;
	pr_info("volume %s: a pass has moved %llu MiB%s%s\n", set->client.name,
		dstb_mib(status.done), *status.reason ? "; " : "", status.reason);
	dstb_event_volume(&set->client, "pass", *status.reason ? "incomplete" : "done",
			  status.reason);
}

/* ---- one extent ---- */

/* Returns the node for which a move must wait, or DSTB_NO_NODE. */
static u32 find_obstacle(struct dstb_node_set *set, const struct dstb_extent *from,
			 const struct dstb_extent *to)
{
	u32 node, i;

	lockdep_assert_held(&set->lock);
	for (i = 0; i < to->nr; i++) {
		node = dstb_slot_node(to->slots[i]);
		if (dstb_extent_find(from, node) == from->nr &&
		    (!dstb_core_may_fill(set->core, node) || dstb_node_is_full(set->nodes[node])))
			return node;
	}
	if (dstb_core_may_switch_extent(set->core, from, to))
		return DSTB_NO_NODE;
	for (i = 0; i + 1 < to->nr; i++)
		if (!dstb_core_counts(set->core, dstb_slot_node(to->slots[i]), DSTB_OTHERS_READY))
			break;
	return dstb_slot_node(to->slots[i]);
}

/* Lets the holders stay that may not be forgotten. Returns false if no move is left then. */
static bool keep_holders(struct dstb_moves *moves, u32 extent, const struct dstb_extent *from,
			 struct dstb_extent *to)
{
	struct dstb_node_set *set = moves->members->set;

	if (dstb_suspect_keep_holders(moves->members->wi, extent, from, to))
		return to->nr != from->nr || dstb_count_new(from, to);
	/* Only a lack of copies is worth the memory of a wider map. */
	if (count_working(moves, from) < set->map.geo.copies) {
		WRITE_ONCE(moves->needs_width, true);
		set->ops->changed(set);
	}
	scnprintf(moves->pass->wrong, sizeof(moves->pass->wrong),
		  "extent %u keeps its holders, because one may have the only good version of a sector",
		  extent);
	return false;
}

/* Leaves an extent for later, because its move must wait for a @node. */
static void postpone(struct dstb_moves *moves, u32 extent, struct dstb_node *node)
{
	if (dstb_node_is_full(node)) {
		moves->pass->waits = true;
		dstb_moves_explain(moves, "node %u: " DSTB_NO_SPACE, node->number);
		return;
	}
	/* Only the operator's pass waits. Another one follows in a minute. */
	if (!dstb_pass_is_ordered(moves->members)) {
		__clear_bit(extent, moves->pass->todo);
		return;
	}
	moves->pass->waits = true;
	if (dstb_node_is_slow(node))
		WRITE_ONCE(node->health.assessment.holds_pass, true);
	dstb_moves_explain(moves, "extents wait until node %u is in sync%s",
			   node->number,
			   dstb_node_is_async_copy(node) ?
			   ". It is asynchronous; with sites, set sync=1 for now" : "");
}

/*
 * Asks the policy about an extent. Returns 1 if its move is the next element of the batch; -EAGAIN
 * to ask again after the commit that is under way; or 0.
 */
static int plan_move(struct dstb_moves *moves, struct dstb_batch *batch, u32 extent)
{
	struct dstb_switch *s = &batch->switches[batch->nr];
	struct dstb_extent *from = &batch->from[batch->nr];
	struct dstb_node_set *set = moves->members->set;
	struct dstb_place_ctx ctx;
	bool committing;
	u32 obstacle;
	int result;

	/* Another pass follows in a minute, or when the nodes are back. */
	if (from->written && dstb_nodes_access(set, extent, false)) {
		if (dstb_pass_is_ordered(moves->members))
			scnprintf(moves->pass->wrong, sizeof(moves->pass->wrong),
				  "extent %u stays, because no node with its data is there",
				  extent);
		__clear_bit(extent, moves->pass->todo);
		return 0;
	}
	result = dstb_plan_ask(batch->plan, extent, from, &ctx);
	if (result == -EINVAL) {
		atomic64_inc(&set->binding.faults);
		pr_warn_ratelimited("volume %s: %s\n", set->client.name, batch->plan->why);
		strscpy(moves->pass->wrong, batch->plan->why);
		dstb_moves_explain(moves, "%s", batch->plan->why);
	}
	if (!result || result == -EINVAL)
		__clear_bit(extent, moves->pass->todo);
	if (result <= 0 || dstb_plan_reserve(batch->plan, from, ctx.wanted, ctx.nr_wanted, &s->to))
		return 0;
	if (!keep_holders(moves, extent, from, &s->to)) {
		dstb_plan_release(batch->plan, &s->to, from);
		__clear_bit(extent, moves->pass->todo);
		return 0;
	}
	s->extent = extent;
	s->err = 0;
	spin_lock_irq(&set->lock);
	committing = set->core->phase == DSTB_COMMITTING;
	obstacle = find_obstacle(set, from, &s->to);
	spin_unlock_irq(&set->lock);
	if (obstacle == DSTB_NO_NODE) {
		dstb_plan_expect(batch->plan, from, &s->to, 1);
		return 1;
	}
	dstb_plan_release(batch->plan, &s->to, from);
	if (committing)
		return -EAGAIN;
	postpone(moves, extent, set->nodes[obstacle]);
	return 0;
}

static bool is_due(const struct dstb_moves *moves, const struct dstb_extent *entry)
{
	u32 in_sync = 0, i;

	for (i = 0; i < entry->nr; i++)
		in_sync += dstb_node_in_sync(holder(moves, entry, i));
	return in_sync <= moves->pass->level ||
	       moves->pass->level >= moves->members->set->map.geo.copies;
}

/* Finds the next move of this sweep. Returns 1, 0 at the end of the sweep, -EAGAIN or -ENOPKG. */
static int next_move(struct dstb_moves *moves, struct dstb_batch *batch)
{
	const struct dstb_map *map = &moves->members->set->map;
	struct dstb_pass *pass = moves->pass;
	int found = dstb_plan_begin(batch->plan, NULL);

	if (found)
		return found;
	while (!found && !READ_ONCE(moves->members->sync->stop)) {
		pass->cursor = find_next_bit(pass->todo, map->geo.nr_extents, pass->cursor);
		if (pass->cursor == map->geo.nr_extents)
			break;
		dstb_map_get(map, pass->cursor, &batch->from[batch->nr]);
		if (is_due(moves, &batch->from[batch->nr]))
			found = plan_move(moves, batch, pass->cursor);
		pass->cursor += found != -EAGAIN;
	}
	dstb_plan_end(batch->plan);
	return found;
}

/* ---- batches and sweeps ---- */

/* Until the commit, the plan can't use the freed slots: see dstb_core_may_fill(). */
static void end_batch(struct dstb_moves *moves, struct dstb_batch *batch)
{
	const struct dstb_geometry *geo = &moves->members->set->map.geo;
	struct dstb_pass *pass = moves->pass;
	const struct dstb_switch *s;
	u64 copied = 0;
	u32 i;

	for (i = 0, s = batch->switches; i < batch->nr; i++, s++) {
		dstb_plan_expect(batch->plan, &batch->from[i], &s->to, -1);
		if (s->err) {
			dstb_plan_release(batch->plan, &s->to, &batch->from[i]);
			dstb_discard_later(moves, &s->to, &batch->from[i]);
			pass->waits = true;
			if (s->err == -EIO)
				dstb_moves_explain(moves,
						   "extent %u can't be read from any copy, or a holder can't store it",
						   s->extent);
			continue;
		}
		dstb_plan_release(batch->plan, &batch->from[i], &s->to);
		dstb_discard_later(moves, &batch->from[i], &s->to);
		__clear_bit(s->extent, pass->todo);
		pass->moved = true;
		copied += dstb_subextents_sectors(geo, s->to.written) *
			  dstb_count_new(&batch->from[i], &s->to);
	}
	spin_lock_irq(&moves->lock);
	moves->status.done += copied;
	moves->status.total = max(moves->status.total, moves->status.done);
	spin_unlock_irq(&moves->lock);
}

/* Returns true if the latest record is committed before the time @end. */
static bool await_commit(struct dstb_node_set *set, unsigned long end)
{
	long left = end - jiffies;

	if (left <= 0)
		return false;
	/* The caller asks again under the lock. */
	return wait_var_event_timeout(set, data_race(set->core->phase) == DSTB_COMMITTED, left);
}

/* Moves the next extents of this sweep. Returns as next_move(). */
static int run_batch(struct dstb_moves *moves, struct dstb_batch *batch)
{
	/* The end of a batch takes some round trips, in which the link is idle. */
	unsigned long end =
		jiffies + clamp(16 * moves->pass->switching, BATCH_TIME, MAX_BATCH_TIME);
	int found;

	batch->nr = 0;
	batch->nr_copying = 0;
	dstb_moves_describe(moves->members->set, batch->plan->draft);
	dstb_baseline_take(moves->members->sync, &batch->baseline);
	do {
		/* Under load, a journal commits all the time. */
		do
			found = next_move(moves, batch);
		while (found == -EAGAIN && await_commit(moves->members->set, end));
		if (found > 0)
			dstb_move_begin(moves, batch);
	} while (found > 0 && batch->nr < DSTB_MAX_SWITCHES &&
		 batch->nr_copying < DSTB_MAX_COPYING && time_before(jiffies, end));
	if (batch->nr) {
		end = jiffies;
		dstb_move_all(moves, batch);
		end_batch(moves, batch);
		dstb_discard_left(moves, batch->plan);
		moves->pass->switching = jiffies - end;
	}
	return found;
}

static enum dstb_step end_sweep(struct dstb_moves *moves)
{
	const struct dstb_geometry *geo = &moves->members->set->map.geo;
	struct dstb_pass *pass = moves->pass;
	bool moved = pass->moved, waits = pass->waits;
	bool left = !bitmap_empty(pass->todo, geo->nr_extents);

	pass->cursor = 0;
	if (left && pass->level++ < geo->copies)
		return DSTB_STEP_MORE;
	if (!left || (!moved && !waits)) {
		finish(moves);
		return DSTB_STEP_DONE;
	}
	pass->level = 0;
	pass->moved = false;
	pass->waits = false;
	pass->pause = moved ? 0 : clamp(2 * pass->pause, HZ / 2UL, MAX_PAUSE);
	pass->resume = jiffies + pass->pause;
	if (moved)
		dstb_moves_explain(moves, "%s", pass->wrong);
	return moved ? DSTB_STEP_MORE : DSTB_STEP_LATER;
}

/*
 * A node that was just added or lost will probably be there in a moment. A policy would plan
 * without it, and it is asked only once.
 */
static bool awaits_node(struct dstb_node_set *set)
{
	bool awaits = false;
	u32 i;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		if (!dstb_node_is_ready(set->nodes[i]) &&
		    dstb_node_absent_ms(set->nodes[i]) < SETTLE_MS)
			awaits = true;
	spin_unlock_irq(&set->lock);
	return awaits;
}

/* Healing must not wait for a disk that can't store data, if the policy finds another one. */
static bool hide_useless_slots(const struct dstb_node_set *set, struct dstb_draft *draft)
{
	unsigned long free_slot_failed_at;
	bool any = false;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		free_slot_failed_at = READ_ONCE(set->nodes[i]->sync.free_slot_failed_at);
		if (!dstb_node_is_full(set->nodes[i]) &&
		    !(free_slot_failed_at &&
		      time_before(jiffies, free_slot_failed_at + AVOID_TIME)))
			continue;
		draft->nodes[i].free_slots = 0;
		any = true;
	}
	return any;
}

static bool has_lost_holder(const struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (READ_ONCE(set->map.used[i]) && !dstb_node_keeps_up(set->nodes[i]))
			return true;
	return false;
}

/*
 * The operator's pass waits for a disk that can't store data, except in its sweeps for extents that
 * lack copies.
 */
static bool is_healing(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;

	return !dstb_pass_is_ordered(moves->members) ||
	       (has_lost_holder(set) && moves->pass->level < set->map.geo.copies);
}

/* ---- the job ---- */

/* Begins the wanted pass. A plan scans the map, so it serves all batches of a turn. */
static bool begin_turn(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	struct dstb_batch *batch __free(kvfree) = kvmalloc(sizeof(*batch), GFP_KERNEL);
	struct dstb_draft *draft __free(kvfree) = dstb_draft_of(&set->binding);
	u8 kind = DSTB_PASS_NONE;

	if (!batch || !draft)
		return false;
	scoped_guard(spinlock_irq, &moves->lock)
		swap(kind, moves->wanted);
	if (kind == DSTB_PASS_ALL)
		WRITE_ONCE(moves->members->pass_rests, false);
	dstb_moves_describe(set, draft);
	if (kind && extend(moves, draft, kind)) {
		scoped_guard(spinlock_irq, &moves->lock)
			moves->wanted = max(moves->wanted, kind);
		return false;
	}
	batch->plan = dstb_plan_new(draft, &set->map, &moves->members->wi->locks);
	if (!batch->plan)
		return false;
	batch->hides = is_healing(moves) && hide_useless_slots(set, draft);
	batch->plan->draft = no_free_ptr(draft);
	moves->batch = no_free_ptr(batch);
	return true;
}

/* For struct dstb_job. */
void dstb_pass_end_turn(struct dstb_sync *sync)
{
	struct dstb_moves *moves = dstb_moves_of(sync);

	if (!moves->batch)
		return;
	kvfree(moves->batch->plan->draft);
	dstb_plan_free(moves->batch->plan);
	kvfree(moves->batch);
	moves->batch = NULL;
}

/* For struct dstb_job. A holder that is only syncing is the business of the resync. */
enum dstb_urgency dstb_pass_urgency(struct dstb_sync *sync)
{
	struct dstb_moves *moves = dstb_moves_of(sync);
	struct dstb_node_set *set = sync->set;
	u32 level = READ_ONCE(moves->wanted) ? 0 : moves->pass ? moves->pass->level : U32_MAX;

	if (level >= set->map.geo.copies)
		return DSTB_URGENCY_MOVE;
	guard(spinlock_irq)(&set->lock);
	return has_lost_holder(set) || dstb_map_fewest(&set->map) < set->map.geo.copies ?
	       DSTB_URGENCY_COPIES + dstb_copies_of(&set->map.geo, level) : DSTB_URGENCY_MOVE;
}

/**
 * dstb_pass_step() - begin the wanted pass, and move one batch
 * @moves:	the moves of the volume
 *
 * A volume without its policy, and one whose moves are paused, is kicked when that ends.
 *
 * Context: the resync's worker.
 * Return: as for struct dstb_job.
 */
enum dstb_step dstb_pass_step(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	struct dstb_sync *sync = moves->members->sync;
	bool wanted = READ_ONCE(moves->wanted);
	int found;

	if (dstb_binding_lost(&set->binding) || dstb_setting(set, DST_SET_PAUSED) ||
	    READ_ONCE(set->client.dead) || (!wanted && !moves->pass))
		return DSTB_STEP_DONE;
	if (awaits_node(set) || (!wanted && time_before(jiffies, moves->pass->resume)))
		return DSTB_STEP_LATER;
	if (moves->batch && (wanted || (moves->batch->hides && !is_healing(moves))))
		dstb_pass_end_turn(sync);
	if ((!moves->batch && !begin_turn(moves)) || READ_ONCE(set->paused))
		return DSTB_STEP_LATER;
	found = run_batch(moves, moves->batch);
	if (dstb_pass_is_ordered(moves->members))
		note_left_out(moves);
	if (found < 0)
		return DSTB_STEP_LATER;
	return found || READ_ONCE(sync->stop) ? DSTB_STEP_MORE : end_sweep(moves);
}
