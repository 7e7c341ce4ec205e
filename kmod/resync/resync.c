// SPDX-License-Identifier: GPL-2.0
/*
 * The resync gives syncing nodes the regions that they lack, and makes unclean regions equal. It
 * takes them in order, but those with one copy left go ahead.
 *
 * A node that reconnects meanwhile may have lost its cache. The region is then copied again.
 */
#include <linux/ktime.h>
#include <linux/slab.h>

#include "lib/wait.h"
#include "node/account.h"
#include "node/last_holders.h"
#include "policy/policy.h"
#include "policy/recovery.h"
#include "regions/pieces.h"
#include "resync/resync.h"

#define DEFER		(10 * HZ)	/* until a policy that has said "later" is asked again */
#define CHECKPOINT	(5 * HZ)	/* until the table of missed stripes shows the progress */
#define MAX_FAILED	16		/* regions, after which probably none has a source */

/* Why a region is the next one. */
enum choice {
	IN_ORDER,
	BY_POLICY,
	WAS_READ,
	ONE_COPY,
};

/**
 * struct region - the resync of one region
 * @copy:	its runs
 * @choice:	why it was taken
 * @began_ns:	when it began
 * @unclean:	all copies are made equal. Otherwise only those that lack the region are written
 * @pieces:	of it that are copied
 * @baseline:	from before the lock
 * @missed:	the nodes that have missed a part of it
 */
struct region {
	struct dstb_copy copy;
	enum choice choice;
	u64 began_ns;
	bool unclean;
	u64 pieces;
	struct dstb_baseline baseline;
	DECLARE_BITMAP(missed, DSTB_MAX_NODES);
};

/* ---- one region ---- */

static struct region *to_region(struct dstb_copy *copy)
{
	return container_of(copy, struct region, copy);
}

/* Returns true if a node gets the region, or is compared with its source. */
static bool gets_region(const struct dstb_node *node, const struct region *region)
{
	return region->unclean ? dstb_node_gets_writes(node, region->copy.nr) :
				 dstb_copy_fills(&region->copy, node);
}

static int write_leg(struct dstb_copier *copier, struct region *region, u32 leg)
{
	struct dstb_node *node = dstb_run_node(copier, leg);
	void *data = dstb_run_data(copier, copier->place.legs[leg].shard);
	bool lacks = dstb_sync_lacks(node, copier->nr);
	int err;

	if (!gets_region(node, region) || (copier->rows && !(copier->filled & BIT(leg))))
		return 0;
	if (!lacks) {
		err = dstb_run_read_leg(copier, leg, copier->to);
		if (err || !memcmp(data, copier->to, copier->place.nr_sectors << SECTOR_SHIFT))
			return err;
	}
	if (!dstb_run_write(copier, copier->place.legs[leg], data, DSTB_WRITE_RESYNC))
		return 0;
	set_bit(node->index, region->missed);
	dstb_missed_set(copier->sync->wi, copier->nr); /* as after any write that has failed */
	return region->unclean ? -EAGAIN : 0;
}

/* Returns true if all holders of a run have the data of the @source now. */
static bool are_all_equal(struct dstb_copier *copier, const struct region *region, u32 source)
{
	const struct dstb_node *node;
	u32 i;

	for (i = 0; i < copier->place.nr_legs; i++) {
		node = dstb_run_node(copier, i);
		if (i != source &&
		    (!gets_region(node, region) || test_bit(node->index, region->missed)))
			return false;
	}
	return dstb_sync_is_valid(copier);
}

static int resync_run(struct dstb_copier *copier)
{
	struct region *region = to_region(copier->copy);
	int from, err = 0;
	u32 i;

	copier->baseline = region->baseline;
	from = dstb_run_read(copier, region->unclean);
	if (from < 0)
		return from;
	if (!dstb_sync_is_valid(copier))
		return -EAGAIN;
	for (i = 0; i < copier->place.nr_legs && !err; i++)
		if (i != from)
			err = write_leg(copier, region, i);
	if (err || copier->rows)
		return err;
	err = dstb_sums_hand_on(copier->sync->wi->sums, copier->address, copier->place.nr_sectors);
	if (!err && are_all_equal(copier, region, from))
		dstb_run_fill_sums(copier, NULL);
	return err;
}

/* With parity, a run consists of stripes that the same holders have missed. */
static u32 cut_run(const struct dstb_copy *copy, u64 address, u32 nr_sectors, bool *skip)
{
	const struct region *region = container_of_const(copy, struct region, copy);
	struct dstb_extent entry;

	if (!copy->sync->path->parity) {
		nr_sectors = dstb_pieces_measure(copy->sync->wi->shift, region->pieces, address,
						 nr_sectors, skip);
		/* A single holder is read only for its sums. */
		if (!*skip && !region->unclean)
			*skip = !dstb_sync_next_run(copy->sync, &address, address + 1);
		return nr_sectors;
	}
	nr_sectors = min(nr_sectors, dstb_stripes_alike(copy->sync->wi, address));
	*skip = !dstb_rebuild_holders(copy, address, &entry);
	return nr_sectors;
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
static bool note_spreading(struct dstb_sync *sync, struct dstb_copy *copy)
{
	u32 extent = dstb_region_extent(sync->wi, copy->nr), i;
	const struct dstb_node *node;
	struct dstb_extent entry;
	u8 flags = 0;

	dstb_map_get(&sync->set->map, extent, &entry);
	for (i = 0; i < entry.nr; i++) {
		node = sync->set->nodes[dstb_slot_node(entry.slots[i])];
		if (!gets_region(node, to_region(copy)) ||
		    !dstb_mismatch_spreads(sync->wi, node, copy->nr))
			continue;
		flags |= READ_ONCE(node->sync.blank) ? dstb_mismatch_new_copy_flags(&entry) :
						       DST_DISK_EXTENT_MAYBE_WRONG;
	}
	return !flags || dstb_sync_note_suspect(sync, extent, flags);
}

/* The list of lost and mismatched sectors assumes that a resync gives a node all of a region. */
static bool has_damage(struct dstb_write_intent *wi, u32 nr)
{
	u64 address = (u64)nr << wi->shift;

	return dstb_lost_has(&wi->damage->lost, address, BIT_ULL(wi->shift)) ||
	       dstb_mismatch_has(wi, address, BIT_ULL(wi->shift));
}

static int begin_region(struct dstb_copy *copy)
{
	struct region *region = to_region(copy);
	struct dstb_sync *sync = copy->sync;

	/* Test with the region locked: its last write may have failed, and failed a node. */
	region->unclean = test_bit(copy->nr, sync->wi->unclean);
	if (region->unclean && !may_equalize(sync->set)) {
		dstb_nodes_kick_commit(sync->set);
		return -EAGAIN;
	}
	/* Other copies must not be made equal without a last holder that is away. */
	if (dstb_nodes_access(sync->set, dstb_region_extent(sync->wi, copy->nr), false))
		return -EAGAIN;
	if (dstb_sync_would_erase(sync, copy->nr) || !note_spreading(sync, copy))
		return -EAGAIN;
	if (region->unclean)
		dstb_missed_set(sync->wi, copy->nr);
	region->pieces = has_damage(sync->wi, copy->nr) ? DSTB_ALL_PIECES :
			 dstb_missed_pieces(sync->wi, copy->nr);
	return 0;
}

/* Records which nodes have got the region, unless a cache may have been lost meanwhile. */
static void complete_region(struct dstb_copy *copy)
{
	const struct region *region = to_region(copy);
	struct dstb_sync *sync = copy->sync;
	u32 nr = copy->nr, i;
	bool same;

	dstb_copy_was_readable(copy);
	dstb_fault_wait(&sync->set->faults, &sync->set->faults.region_ms);
	spin_lock_irq(&sync->set->lock);
	same = dstb_baseline_holds(sync, &region->baseline);
	for (i = 0; same && i < sync->set->nr_data; i++) {
		struct dstb_node *node = sync->set->nodes[i];

		/* A node that is not ready may be joining, which rewrites sync.lacks. */
		if (!dstb_node_takes_resync(node) ||
		    !dstb_node_keeps_up(node) || test_bit(i, region->missed) ||
		    !test_bit(nr, node->sync.lacks))
			continue;
		clear_bit(nr, node->sync.lacks);
		node->sync.copied += dstb_pieces_sectors(sync->wi->shift, region->pieces);
		if (++node->sync.done == node->sync.total)
			WRITE_ONCE(sync->resync.node_complete, true);
	}
	if (same && region->unclean) {
		/* From now on reads must not change, and the outdated copies may differ. */
		for (i = 0; i < sync->set->nr_data; i++)
			dstb_core_skip(sync->set->core, i);
		clear_bit_unlock(nr, sync->wi->stale);
		clear_bit(nr, sync->wi->unclean);
	}
	spin_unlock_irq(&sync->set->lock);
}

static void note_failure(struct dstb_resync *resync, const struct region *region)
{
	unsigned long took = nsecs_to_jiffies(ktime_get_ns() - region->began_ns);

	resync->failed++;
	resync->failing_since = resync->failing_since ?: jiffies;
	/* One that was taken for its single copy counts when its turn in the order comes. */
	if (region->copy.err == -EIO && region->choice != ONE_COPY)
		resync->unreadable++;
	if (region->choice == WAS_READ)
		resync->seen_after = region->copy.nr + 1;
	/* The other regions come first for a while. */
	if (region->choice == WAS_READ || region->choice == ONE_COPY)
		resync->ahead_from = jiffies + max_t(unsigned long, HZ, 8 * took);
}

static void end_region(struct dstb_copy *copy)
{
	struct region *region = to_region(copy);
	struct dstb_sync *sync = copy->sync;

	if (!copy->err)
		sync->resync.failing_since = 0;
	if (!copy->err && sync->path->parity && !sync->resync.checkpoint)
		sync->resync.checkpoint = (jiffies + CHECKPOINT) | 1;
	if (!copy->err && region->choice == WAS_READ)
		clear_bit(copy->nr, sync->wi->seen);
	if (copy->err == -EIO || (copy->err && !READ_ONCE(sync->stop)))
		note_failure(&sync->resync, region);
	kfree(region);
	/* Clear bits once a second, so that an interrupted resync repeats little. */
	dstb_write_intent_sweep(sync->wi);
}

static const struct dstb_copy_kind resync_kind = {
	.pace = DSTB_COPY_LIMITED,
	.needs_two = true,
	.cut = cut_run,
	.run = resync_run,
	.begin = begin_region,
	.complete = complete_region,
	.end = end_region,
};

/* ---- which region ---- */

static bool is_under_way(const struct dstb_sync *sync, u32 nr)
{
	const struct dstb_copy *copy;

	list_for_each_entry(copy, &sync->copies, list)
		if (copy->nr == nr)
			return true;
	return false;
}

/* Returns true if min_copies makes writes wait for a resync. No policy may postpone it then. */
static bool writes_wait(const struct dstb_sync *sync)
{
	return READ_ONCE(sync->set->shortage.below_min);
}

static bool nodes_must_wait(const struct dstb_sync *sync)
{
	unsigned long deferred = READ_ONCE(sync->deferred);

	/* The resync is the last step of a rescue. */
	if (READ_ONCE(sync->set->shortage.few_shards))
		return false;
	return dstb_setting(sync->set, DST_SET_PAUSED) ||
	       (deferred && time_before(jiffies, deferred) && !writes_wait(sync));
}

/**
 * dstb_resync_must_wait() - ask whether the operator or the policy holds up a resync that has begun
 * @sync:	the worker
 * @node:	a syncing node
 *
 * An asynchronous copy is useless until its resync ends. So that goes on, unless its disk is new.
 *
 * Context: any.
 * Return: true if the node gets no regions now.
 */
bool dstb_resync_must_wait(const struct dstb_sync *sync, const struct dstb_node *node)
{
	return nodes_must_wait(sync) &&
	       (READ_ONCE(node->write_behind.verdict) != DSTB_WRITE_BEHIND_ASYNC ||
		READ_ONCE(node->sync.blank));
}

/* A region that waits for a source or for the operator must not hold up others, or healing. */
static bool is_out_of_reach(const struct dstb_sync *sync, u32 nr)
{
	return nr < sync->wi->nr_regions &&
	       (dstb_nodes_access(sync->set, dstb_region_extent(sync->wi, nr), false) ||
		dstb_sync_would_erase(sync, nr));
}

/* Returns the first region from @from to @end - 1 that is unclean, or that a node is to get now. */
static u32 find_lacked(const struct dstb_sync *sync, u32 from, u32 end)
{
	u32 next = find_next_bit(sync->wi->unclean, end, from), i;

	for (i = 0; i < sync->set->nr_data; i++) {
		const struct dstb_node *node = sync->set->nodes[i];

		if (dstb_node_takes_resync(node) &&
		    dstb_node_keeps_up(node) && !dstb_resync_must_wait(sync, node))
			next = find_next_bit(node->sync.lacks, next, from);
	}
	return next;
}

static bool is_lacked(const struct dstb_sync *sync, u32 nr)
{
	return find_lacked(sync, nr, nr + 1) == nr && !is_out_of_reach(sync, nr);
}

/* Returns the first region from @from on that is due for a resync, or nr_regions. */
static u32 next_lacked(const struct dstb_sync *sync, u32 from)
{
	u32 next;

	do {
		next = find_lacked(sync, from, sync->wi->nr_regions);
		from = next + 1;
	} while (is_under_way(sync, next) || is_out_of_reach(sync, next));
	return next;
}

/* Tells the owner which syncing nodes have all regions, durably. */
static void finish_nodes(struct dstb_sync *sync)
{
	struct dstb_node_set *set = sync->set;
	u32 i;

	dstb_copies_finish(sync);
	WRITE_ONCE(sync->resync.node_complete, false);
	if (sync->resync.checkpoint) {
		sync->resync.checkpoint = 0;
		dstb_sums_store(sync->wi->sums);
		dstb_stripes_checkpoint(sync->wi);
	}
	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];

		if (!dstb_node_takes_resync(node) ||
		    !bitmap_empty(node->sync.lacks, sync->wi->nr_regions))
			continue;
		/* What this fails to store keeps its bits. */
		if (!dstb_node_is_whole(node))
			dstb_sums_store(sync->wi->sums);
		if (dstb_write_intent_flush_node(sync->wi, node)) {
			sync->ops->synced(node);
			dstb_check_mismatched(sync);
			/* It may be able to repair what no other copy could. */
			if (READ_ONCE(set->map.nr_suspect) && dstb_node_in_sync(node))
				WRITE_ONCE(sync->wi->damage->reverify, true);
		}
	}
}

static void sleep_unless_stopped(const struct dstb_sync *sync, u32 ms)
{
	dstb_wait_var(sync->set, READ_ONCE(sync->stop), TASK_IDLE, msecs_to_jiffies(ms));
}

static struct dstb_resync_ctx new_question(struct dstb_sync *sync, u32 next)
{
	u64 now = dstb_nodes_count_requests(sync->set);

	return (struct dstb_resync_ctx) {
		.next = {
			.region_sectors = 1ULL << sync->wi->shift,
			.nr_regions = sync->wi->nr_regions,
			.nr_nodes = sync->set->nr_nodes,
			.busy = now - atomic64_xchg(&sync->asked, now),
			.region = next,
			.time = ktime_get_real_seconds(),
		},
		.sync = sync,
	};
}

/*
 * Returns the region to copy, or nr_regions for none. The policy may override the defaults @next
 * and *@pause_ms.
 */
static u32 ask_policy(struct dstb_sync *sync, u32 next, u32 *pause_ms)
{
	struct dstb_resync_ctx ctx = new_question(sync, next);
	int answer;

	ctx.lacked = next_lacked;
	answer = dstb_ask_resync_next(&sync->set->binding, &ctx.next);
	if (answer == DSTB_RESYNC_LATER && writes_wait(sync))
		answer = -1;
	WRITE_ONCE(sync->deferred, answer == DSTB_RESYNC_LATER ? (jiffies + DEFER) | 1 : 0);
	if (answer == DSTB_RESYNC_LATER)
		return test_bit(next, sync->wi->unclean) ? next : sync->wi->nr_regions;
	if (answer)
		return next;
	if (next_lacked(sync, ctx.next.region) != ctx.next.region) {
		/* The default may have become obsolete, which is not the policy's fault. */
		if (ctx.next.region != next && !dstb_setting(sync->set, DST_SET_PAUSED))
			dstb_recovery_fault(&sync->set->binding, "resync_next", ctx.next.region,
					    "a region that needs no resync");
		return next;
	}
	*pause_ms = ctx.next.pause_ms;
	return ctx.next.region;
}

/*
 * Returns an unclean region that was read, or nr_regions. These regions come first, because only
 * one copy may have the data that the reader saw (R3).
 */
static u32 next_seen(const struct dstb_sync *sync)
{
	const struct dstb_write_intent *wi = sync->wi;
	u32 total = wi->nr_regions, nr;

	for_each_set_bit_wrap(nr, wi->seen, total, sync->resync.seen_after) {
		if (!test_bit(nr, wi->unclean))
			clear_bit(nr, wi->seen);
		else if (!is_under_way(sync, nr) && !is_out_of_reach(sync, nr))
			return nr;
	}
	return total;
}

/* Returns true if so many nodes are not in sync that an extent may have only one that is. */
static bool may_have_last_copies(struct dstb_node_set *set)
{
	u32 behind = 0, i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		behind += set->map.used[i] && !dstb_node_in_sync(set->nodes[i]);
	return behind + 1 >= dstb_copies_of(&set->map.geo, dstb_map_fewest(&set->map));
}

/* Returns a region that is due and has one copy left, or nr_regions. One search for each round. */
static u32 next_last_copy(struct dstb_sync *sync)
{
	u32 total = sync->wi->nr_regions, *nr = &sync->resync.single_copy_cursor;

	if (*nr >= total || !may_have_last_copies(sync->set))
		return total;
	for (; *nr < total; ++*nr) {
		if (dstb_resync_count_copies(sync, *nr) == 1 && is_lacked(sync, *nr) &&
		    !is_under_way(sync, *nr))
			break;
		cond_resched();
	}
	return *nr;
}

/* Returns the region that comes next unless the policy objects, or nr_regions. */
static u32 choose_region(struct dstb_sync *sync, enum choice *choice)
{
	u32 total = sync->wi->nr_regions, next = next_lacked(sync, sync->resync.cursor), ahead;

	if (time_after_eq(jiffies, sync->resync.ahead_from)) {
		*choice = WAS_READ;
		ahead = next_seen(sync);
		if (ahead >= total && next < total && dstb_resync_count_copies(sync, next) > 1) {
			*choice = ONE_COPY;
			ahead = next_last_copy(sync);
		}
		if (ahead < total)
			return ahead;
	}
	*choice = IN_ORDER;
	return next;
}

/* ---- the job ---- */

/* Begins to copy region @next, or the one that the policy wants. */
static enum dstb_step start_region(struct dstb_sync *sync, u32 next, enum choice choice)
{
	struct dstb_copy copy = { .sync = sync, .kind = &resync_kind, .nr = next };
	struct region *region;
	u32 pause_ms = 0;

	if (!nodes_must_wait(sync) && dstb_policy_has(&sync->set->binding, resync_next))
		copy.nr = ask_policy(sync, next, &pause_ms);
	if (copy.nr >= sync->wi->nr_regions)
		return DSTB_STEP_MORE;
	/* After a failure, the policy would choose the same region again. */
	if (sync->resync.failed)
		copy.nr = next;
	if (!dstb_copy_wait_for_room(&copy, BIT_ULL(sync->wi->shift)))
		return DSTB_STEP_MORE;
	region = kzalloc(sizeof(*region), GFP_KERNEL | __GFP_NOWARN);
	if (!region)
		return DSTB_STEP_LATER;
	region->copy = copy;
	region->choice = copy.nr == next ? choice : BY_POLICY;
	region->began_ns = ktime_get_ns();
	if (region->choice == IN_ORDER)
		sync->resync.cursor = next + 1;
	else if (region->choice == ONE_COPY)
		sync->resync.single_copy_cursor = next + 1;
	dstb_baseline_take(sync, &region->baseline);
	dstb_copy_start(&region->copy);
	if (pause_ms || dstb_fault_slows_regions(&sync->set->faults))
		dstb_copiers_drain(sync);
	sleep_unless_stopped(sync, pause_ms);
	return DSTB_STEP_MORE;
}

/* The search has passed all regions, and none is under way. */
static enum dstb_step end_search(struct dstb_sync *sync)
{
	struct dstb_resync *resync = &sync->resync;
	u64 stuck = (u64)min(resync->unreadable, sync->wi->nr_regions) << sync->wi->shift;
	bool failed = resync->failed || stuck, any = resync->cursor;

	finish_nodes(sync);
	scoped_guard(spinlock_irq, &sync->lock)
		sync->status.stuck = stuck;
	resync->cursor = 0;
	resync->unreadable = 0;
	resync->failed = 0;
	if (failed)
		return DSTB_STEP_LATER;
	resync->failing_since = 0;
	if (!any)
		return sync->deferred ? DSTB_STEP_LATER : DSTB_STEP_DONE;
	dstb_resync_kick(sync); /* the new copies may let other jobs go on */
	return DSTB_STEP_MORE;
}

/* The step that only ends the resync of a node is short, and adds a copy to all its extents. */
static enum dstb_urgency resync_urgency(struct dstb_sync *sync)
{
	enum choice choice;
	u32 next = choose_region(sync, &choice);

	if (next >= sync->wi->nr_regions || READ_ONCE(sync->resync.node_complete))
		return DSTB_URGENCY_COPIES;
	return DSTB_URGENCY_COPIES + dstb_resync_count_copies(sync, next);
}

static enum dstb_step resync_step(struct dstb_sync *sync)
{
	struct dstb_resync *resync = &sync->resync;
	enum choice choice;
	u32 next;

	if (sync->deferred && time_after_eq(jiffies, sync->deferred))
		WRITE_ONCE(sync->deferred, 0);
	if (resync->failed >= MAX_FAILED) {
		finish_nodes(sync);
		resync->failed = 1; /* or the search would end as a success, and begin at once */
		return DSTB_STEP_LATER;
	}
	next = choose_region(sync, &choice);
	if (next >= sync->wi->nr_regions) {
		if (list_empty(&sync->copies))
			return end_search(sync);
		dstb_copies_finish(sync);
	} else if (READ_ONCE(resync->node_complete) ||
		   (resync->checkpoint && time_after(jiffies, resync->checkpoint))) {
		finish_nodes(sync);
	} else {
		return start_region(sync, next, choice);
	}
	return DSTB_STEP_MORE;
}

const struct dstb_job dstb_resync_job = { .urgency = resync_urgency, .step = resync_step };

/* ---- questions about the resync ---- */

static u32 next_marked(const struct dstb_sync *sync, u32 from)
{
	return find_next_bit(sync->wi->bits, sync->wi->nr_regions, from);
}

static bool policy_says_later(struct dstb_sync *sync)
{
	struct dstb_resync_ctx ctx = new_question(sync, next_marked(sync, 0));

	ctx.lacked = next_marked;
	return dstb_ask_resync_next(&sync->set->binding, &ctx.next) == DSTB_RESYNC_LATER;
}

/**
 * dstb_resync_postponed() - ask whether a whole copy would have to wait for its resync
 * @sync:	the worker
 * @node:	an outdated node
 *
 * Context: the volume's meta_wq, or while the volume is made.
 * Return: who lets it wait. Nobody does if it has missed nothing.
 */
enum dstb_postponed dstb_resync_postponed(struct dstb_sync *sync, const struct dstb_node *node)
{
	bool paused = dstb_setting(sync->set, DST_SET_PAUSED);

	if (!paused && (writes_wait(sync) || !dstb_policy_has(&sync->set->binding, resync_next)))
		return DSTB_POSTPONED_NO;
	/* Each commit asks again, so do not count the regions each time. */
	if (!READ_ONCE(node->sync.postponed) && !dstb_node_missing_sectors(sync->wi, node))
		return DSTB_POSTPONED_NO;
	if (paused)
		return DSTB_POSTPONED_OPERATOR;
	return policy_says_later(sync) ? DSTB_POSTPONED_POLICY : DSTB_POSTPONED_NO;
}

/* Returns true if the policy lets a resync wait, before it has begun or later. Any context. */
bool dstb_resync_is_deferred(const struct dstb_sync *sync)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(sync->set, i)); i++)
		if (READ_ONCE(node->sync.postponed) == DSTB_POSTPONED_POLICY)
			return true;
	return READ_ONCE(sync->deferred);
}

/* Returns true if a repair, a verification or a resync has data to read. For the worker. */
bool dstb_resync_is_due(struct dstb_sync *sync)
{
	return dstb_repair_job.urgency(sync) != DSTB_URGENCY_NONE ||
	       dstb_verify_job.urgency(sync) != DSTB_URGENCY_NONE ||
	       next_lacked(sync, 0) < sync->wi->nr_regions;
}

/* Returns true if the resync will probably copy region @nr soon. For the worker. */
bool dstb_resync_awaits(const struct dstb_sync *sync, u32 nr)
{
	return !sync->status.stuck && is_lacked(sync, nr);
}

/* A command may have changed the policy, or the nodes whose requests count. The worker pauses. */
void dstb_resync_forget_policy(struct dstb_sync *sync)
{
	atomic64_set(&sync->asked, dstb_nodes_count_requests(sync->set));
	WRITE_ONCE(sync->deferred, 0);
}
