// SPDX-License-Identifier: GPL-2.0
/*
 * The worker for resync and scrub. It chooses the regions, and keeps many of them under way.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/ktime.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "lib/event.h"
#include "node/heirs.h"
#include "policy/policy.h"
#include "policy/recovery.h"
#include "resync/resync.h"

#define SLEEP_MS	50U	/* a pause checks sync->stop this often */
#define STOP_MS		20	/* dstb_resync_pause() polls the worker this often */
#define RETRY		HZ	/* delay after a region could not be copied */
#define DEFER		(10 * HZ)	/* until a policy that has said "later" is asked again */
#define MAX_FAILED	16		/* regions, after which probably none has a source */
#define RESYNC_TURN	(10 * HZ)	/* resync time between two batches of moves that heal */
#define SCRUB_TURN	(10 * HZ)	/* scrub time between retries of unreadable regions */

/* ---- which region ---- */

static bool is_under_way(const struct dstb_sync *sync, u32 nr)
{
	const struct dstb_copy *copy;

	list_for_each_entry(copy, &sync->copies, list)
		if (copy->nr == nr)
			return true;
	return false;
}

/* A verification counts as a repair: moves and commands wait for it. */
static bool has_repairs(struct dstb_sync *sync)
{
	return !kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock) ||
	       READ_ONCE(sync->wi->verify) || READ_ONCE(sync->wi->reverify) ||
	       READ_ONCE(sync->mover->recheck_due);
}

/* Returns true if min_copies makes writes wait for a resync. No policy may put it off then. */
static bool writes_wait(const struct dstb_sync *sync)
{
	return READ_ONCE(sync->set->shortage.below_min);
}

static bool nodes_must_wait(const struct dstb_sync *sync)
{
	unsigned long deferred = READ_ONCE(sync->deferred);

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
	       (READ_ONCE(node->trail.verdict) != DSTB_TRAIL_ASYNC || READ_ONCE(node->sync.blank));
}

/* A region that waits for a source or for the operator must not hold up others, or healing. */
static bool is_out_of_reach(const struct dstb_sync *sync, u32 nr)
{
	return nr < sync->wi->nr_regions &&
	       (dstb_nodes_access(sync->set, dstb_region_extent(sync->wi, nr), false) ||
		dstb_sync_would_erase(sync, nr));
}

/* Returns the first region from @from on that is due for a resync, or nr_regions. */
static u32 next_lacked(const struct dstb_sync *sync, u32 from)
{
	const struct dstb_write_intent *wi = sync->wi;
	u32 next, i;

	do {
		next = find_next_bit(wi->unclean, wi->nr_regions, from);
		for (i = 0; i < sync->set->nr_data; i++) {
			const struct dstb_node *node = sync->set->nodes[i];

			if (READ_ONCE(node->data_state) == DSTB_DATA_SYNCING &&
			    READ_ONCE(node->ready) && dstb_node_keeps_up(node) &&
			    !dstb_resync_must_wait(sync, node))
				next = find_next_bit(node->sync.lacks, next, from);
		}
		from = next + 1;
	} while (is_under_way(sync, next) || is_out_of_reach(sync, next));
	return next;
}

/* The copied data must be durable before a commit calls the node in sync. */
static bool flush_node(struct dstb_node *node)
{
	struct dstb_meta_io mio = { .node = node, .op = REQ_OP_FLUSH };

	if (!dstb_node_may_cache(node))
		return true;
	dstb_meta_io_run(node->set, &mio, 1);
	if (mio.status)
		dstb_node_error(node, mio.status, "a flush after resync");
	return !mio.status;
}

/* Tells the owner which syncing nodes have all regions. */
static void finish_nodes(struct dstb_sync *sync)
{
	struct dstb_node_set *set = sync->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		struct dstb_node *node = set->nodes[i];

		if (READ_ONCE(node->data_state) == DSTB_DATA_SYNCING && READ_ONCE(node->ready) &&
		    bitmap_empty(node->sync.lacks, sync->wi->nr_regions) && flush_node(node)) {
			sync->ops->synced(node);
			/* It may be able to repair what no other copy could. */
			if (READ_ONCE(set->map.nr_doubted) && dstb_node_in_sync(node))
				WRITE_ONCE(sync->wi->reverify, true);
		}
	}
}

static void sleep_unless_stopped(const struct dstb_sync *sync, u32 ms)
{
	unsigned long end = jiffies + msecs_to_jiffies(ms);

	while (!READ_ONCE(sync->stop) && time_before(jiffies, end))
		msleep(min(jiffies_to_msecs(end - jiffies), SLEEP_MS));
}

/* Returns a number that changes with each request of the block device. */
static u64 count_requests(const struct dstb_node_set *set)
{
	u64 nr = 0;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		nr += dstb_counts_done(set->nodes[i]->stats.counts, READ) +
		      dstb_counts_done(set->nodes[i]->stats.counts, WRITE);
	return nr;
}

static struct dstb_resync_ctx new_question(struct dstb_sync *sync, u32 next)
{
	u64 now = count_requests(sync->set);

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

	if (time_before(jiffies, sync->seen_from))
		return total;
	for_each_set_bit_wrap(nr, wi->seen, total, sync->seen_after) {
		if (!test_bit(nr, wi->unclean))
			clear_bit(nr, wi->seen);
		else if (!is_under_way(sync, nr) && !is_out_of_reach(sync, nr))
			return nr;
	}
	return total;
}

/* If a region from next_seen() has failed, the other regions come first for a while. */
static void end_seen(struct dstb_sync *sync, u32 nr, bool failed, u64 began_ns)
{
	u64 took_ms = div_u64(ktime_get_ns() - began_ns, NSEC_PER_MSEC);

	if (!failed) {
		clear_bit(nr, sync->wi->seen);
		return;
	}
	sync->seen_from = jiffies + max_t(unsigned long, HZ, msecs_to_jiffies(8 * took_ms));
	sync->seen_after = nr + 1;
}

/* The search has passed all regions. Returns @err, or -EIO if some can't be read. */
static int end_pass(struct dstb_sync *sync, int err)
{
	u64 stuck = (u64)min(sync->unreadable, sync->wi->nr_regions) << sync->wi->shift;

	spin_lock_irq(&sync->lock);
	sync->status.stuck = stuck;
	spin_unlock_irq(&sync->lock);
	sync->unreadable = 0;
	sync->stuck_since = stuck ? sync->stuck_since ?: jiffies | 1 : 0;
	return err ?: stuck ? -EIO : 0;
}

/* What one call of resync() has found. */
struct tally {
	u32 failed;	/* regions */
	int err;
};

/* Takes the results of the regions that have ended. */
static void reap(struct dstb_sync *sync, struct tally *tally)
{
	struct dstb_copy *copy, *next;

	list_for_each_entry_safe(copy, next, &sync->copies, list) {
		if (!smp_load_acquire(&copy->ended)) /* pairs with put_copy() */
			continue;
		if (copy->seen)
			end_seen(sync, copy->nr, copy->err, copy->began_ns);
		if (copy->err == -EIO)
			sync->unreadable++;
		else if (copy->err)
			tally->err = -EAGAIN;
		tally->failed += !!copy->err;
		list_del(&copy->list);
		kfree(copy);
		/* Clear bits once a second, so that an interrupted resync repeats little. */
		dstb_write_intent_sweep(sync->wi);
	}
}

static void reap_all(struct dstb_sync *sync, struct tally *tally)
{
	dstb_copiers_drain(sync);
	reap(sync, tally);
}

/* Waits before the region is locked, so that no write waits for a node that trails. */
static bool wait_for_room(struct dstb_sync *sync, u32 nr)
{
	while (!dstb_copy_has_room(sync, nr)) {
		if (READ_ONCE(sync->stop) || has_repairs(sync))
			return false;
		dstb_copiers_drain(sync);
		schedule_timeout_idle(1);
	}
	return true;
}

/* Begins to copy region @next, or the one that the policy wants. Returns false without memory. */
static bool start_region(struct dstb_sync *sync, u32 next, bool seen, const struct tally *tally)
{
	u32 pause_ms = 0, nr = next;
	struct dstb_copy *copy;

	if (!nodes_must_wait(sync) && dstb_policy_has(&sync->set->binding, resync_next))
		nr = ask_policy(sync, next, &pause_ms);
	/* After a failure, the policy would choose the same region again. */
	if (tally->failed && nr < sync->wi->nr_regions)
		nr = next;
	if (nr >= sync->wi->nr_regions || !wait_for_room(sync, nr))
		return true;
	copy = dstb_copy_start(sync, nr);
	if (!copy)
		return false;
	copy->seen = seen && nr == next;
	list_add_tail(&copy->list, &sync->copies);
	if (nr == next && !seen)
		sync->cursor = nr + 1;
	if (pause_ms || dstb_fault_slows_regions(&sync->set->faults))
		dstb_copiers_drain(sync);
	sleep_unless_stopped(sync, pause_ms);
	return true;
}

/* Returns true if a pass may heal a lost node. A resync can take days, so that must not wait. */
static bool healing_waits(const struct dstb_sync *sync)
{
	const struct dstb_node_set *set = sync->set;
	u32 i;

	if (!READ_ONCE(sync->mover->due) && !sync->mover->unfinished)
		return false;
	for (i = 0; i < set->nr_data; i++)
		if (READ_ONCE(set->map.used[i]) && !dstb_node_keeps_up(set->nodes[i]) &&
		    dstb_node_heal_ms(set->nodes[i]) != DSTB_NEVER_HEALS)
			return true;
	return false;
}

/* Returns 0 when done or stopped, -EIO if only unreadable regions are left, or -EAGAIN. */
static int copy_regions(struct dstb_sync *sync, struct tally *tally)
{
	u32 total = sync->wi->nr_regions, next, seen;
	unsigned long end = jiffies + RESYNC_TURN;
	int err;

	while (!READ_ONCE(sync->stop)) {
		dstb_sync_obey_limit(sync);
		dstb_copier_get(sync); /* a locked region should not wait for its first copier */
		reap(sync, tally);
		if (tally->failed >= MAX_FAILED) {
			reap_all(sync, tally);
			finish_nodes(sync);
			return -EAGAIN;
		}
		if (time_after(jiffies, end) && healing_waits(sync)) {
			dstb_resync_kick(sync);
			return -EAGAIN;
		}
		seen = next_seen(sync);
		next = seen < total ? seen : next_lacked(sync, sync->cursor);
		if (next < total) {
			/* Repairs come first. Their caller has queued the work again. */
			if (!start_region(sync, next, seen < total, tally) || has_repairs(sync))
				return -EAGAIN;
		} else if (!list_empty(&sync->copies)) {
			reap_all(sync, tally);
		} else if (sync->cursor) {
			sync->cursor = 0;
			/* A complete node need not wait for regions that are compared again. */
			finish_nodes(sync);
			err = end_pass(sync, tally->err);
			if (err)
				return err;
		} else {
			end_pass(sync, 0);
			break;
		}
	}
	return 0;
}

static int resync(struct dstb_sync *sync)
{
	struct tally tally = {};
	int err;

	if (sync->deferred && time_after_eq(jiffies, sync->deferred))
		WRITE_ONCE(sync->deferred, 0);
	err = copy_regions(sync, &tally);
	reap_all(sync, &tally);
	err = err ?: tally.err;
	if (!err)
		finish_nodes(sync);
	return err;
}

/* ---- scrubs ---- */

static int scrub_region(struct dstb_sync *sync, u32 nr)
{
	u64 sector = (u64)nr << sync->wi->shift, end = sector + BIT_ULL(sync->wi->shift);
	struct dstb_copier *copier = dstb_copier_get(sync);
	struct dstb_region_lock lock;
	struct dstb_placement place;
	int err = 0;
	u32 len;

	dstb_sync_begin(copier);
	sync->scrub_gap = DSTB_SCRUB_COMPLETE;
	if (!dstb_write_intent_lock(sync->wi, &lock, nr, &sync->stop))
		return -ESHUTDOWN;
	copier->extent = dstb_region_extent(sync->wi, nr);
	copier->locked = lock.region;
	while (!err && (len = dstb_sync_next_run(sync, &sector, end))) {
		dstb_locate(&sync->set->map, sector, len, &place);
		err = READ_ONCE(sync->stop) ? -ESHUTDOWN :
					      dstb_scrub_run(copier, &place, sector, nr);
		dstb_sync_charge(sync, place.nr_sectors);
		sector += place.nr_sectors;
	}
	dstb_write_intent_unlock(sync->wi, &lock);
	return err;
}

/* A scrub takes hours. Its first finding is stored at once, so that a crash does not hide it. */
static bool note_findings(struct dstb_sync *sync)
{
	struct dstb_scrub_status *status = &sync->status;
	bool first = status->unreadable && !status->last.unreadable;

	lockdep_assert_held(&sync->lock);
	status->last.differing = max(status->last.differing, status->errors - status->mended);
	status->last.unreadable = max(status->last.unreadable, status->unreadable);
	return first;
}

/* Counts region @nr as done, unless the scrub was cancelled or restarted meanwhile. */
static void advance_scrub(struct dstb_sync *sync, u32 nr)
{
	struct dstb_scrub_status *status = &sync->status;
	u64 end = min((u64)(nr + 1) << sync->wi->shift, status->total);
	bool news = false;

	spin_lock_irq(&sync->lock);
	if (sync->scrub && sync->scrub_next == nr) {
		sync->scrub_next = nr + 1;
		if (sync->scrub_gap)
			status->skipped += end - status->done;
		if (sync->scrub_gap == DSTB_SCRUB_UNREADABLE)
			status->unreadable += end - status->done;
		status->done = end;
		news = note_findings(sync);
	}
	spin_unlock_irq(&sync->lock);
	if (news)
		dstb_nodes_kick_commit(sync->set);
}

/*
 * With skipped sectors, a scrub can't prove that known differences are gone. Copies of a disputed
 * version may agree on wrong data, so only the operator ends the doubt about these.
 */
static bool settles_differences(struct dstb_sync *sync)
{
	bool complete, equal;
	uuid_t source;

	scoped_guard(spinlock_irq, &sync->lock) {
		if (!sync->scrub || sync->scrub_next < sync->wi->nr_regions)
			return false;
		source = sync->source_missed ? uuid_null : sync->source;
		complete = !sync->status.skipped;
		equal = complete && sync->status.errors == sync->status.mended;
	}
	if (equal)
		dstb_dispute_end(sync->wi, 0, DST_DISK_DISPUTED);
	if (!dstb_verify_accept(sync, equal ? NULL : &source, DST_DISK_EXTENT_UNLISTED) && equal)
		return false;
	return complete && dstb_verify_accept(sync, &source, DST_DISK_EXTENT_COPIED);
}

static void finish_scrub(struct dstb_sync *sync)
{
	struct dstb_scrub_status *status = &sync->status;
	bool settles = settles_differences(sync);
	const char *result = NULL;

	spin_lock_irq(&sync->lock);
	if (sync->scrub && sync->scrub_next >= sync->wi->nr_regions) {
		WRITE_ONCE(sync->scrub, false);
		if (settles)
			status->last.differing = status->errors - status->mended;
		status->last.unreadable = status->unreadable;
		status->last.time = ktime_get_real_seconds();
		status->last.repaired = status->mended;
		status->last.skipped = status->skipped;
		result = status->errors ? "differs" : status->skipped ? "incomplete" : "same";
	}
	spin_unlock_irq(&sync->lock);
	if (!result)
		return;
	WRITE_ONCE(sync->wi->reverify, true);
	pr_info("volume %s: the scrub has ended: %s\n", sync->set->client.name, result);
	dstb_event_volume(&sync->set->client, "scrub", result, "");
	dstb_nodes_kick_commit(sync->set);
}

/*
 * With @stuck, the resync has only unreadable regions left. With @moves, a pass is not done. Both
 * go on after SCRUB_TURN.
 */
static int scrub(struct dstb_sync *sync, bool stuck, bool moves)
{
	unsigned long end = jiffies + SCRUB_TURN;
	u32 nr;

	while (READ_ONCE(sync->scrub) && !READ_ONCE(sync->stop) &&
	       !dstb_setting(sync->set, DST_SET_PAUSED)) {
		nr = sync->scrub_next;
		if (nr >= sync->wi->nr_regions) {
			finish_scrub(sync);
			break;
		}
		/* Its source may have lost sectors, and it may have begun after the last try. */
		if (!nr && READ_ONCE(sync->repair))
			dstb_heal_all(sync);
		dstb_heal_region(sync, nr);
		if (scrub_region(sync, nr))
			return -EAGAIN;
		advance_scrub(sync, nr);
		finish_scrub(sync); /* not after the wait for the limit */
		dstb_sync_obey_limit(sync);
		/* A scrub takes hours, so it yields to repairs, to moves and to the resync. */
		if (has_repairs(sync) || READ_ONCE(sync->mover->due) ||
		    (moves && time_after(jiffies, end)))
			return -EAGAIN;
		if ((!stuck || time_after(jiffies, end)) &&
		    next_lacked(sync, 0) < sync->wi->nr_regions)
			return -EAGAIN;
	}
	return 0;
}

/* ---- control ---- */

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
 * dstb_resync_put_off() - ask whether a whole copy would have to wait for its resync
 * @sync:	the worker
 * @node:	an outdated node
 *
 * Context: the volume's meta_wq, or while the volume is made.
 * Return: who lets it wait. Nobody does if it has missed nothing.
 */
enum dstb_put_off dstb_resync_put_off(struct dstb_sync *sync, const struct dstb_node *node)
{
	bool paused = dstb_setting(sync->set, DST_SET_PAUSED);

	if (!paused && (writes_wait(sync) || !dstb_policy_has(&sync->set->binding, resync_next)))
		return DSTB_PUT_OFF_NO;
	/* Each commit asks again, so do not count the regions each time. */
	if (!READ_ONCE(node->sync.put_off) && !dstb_node_missing_sectors(sync->wi, node))
		return DSTB_PUT_OFF_NO;
	if (paused)
		return DSTB_PUT_OFF_OPERATOR;
	return policy_says_later(sync) ? DSTB_PUT_OFF_POLICY : DSTB_PUT_OFF_NO;
}

/* Returns true if the policy lets a resync wait, before it has begun or later. Any context. */
bool dstb_resync_is_deferred(const struct dstb_sync *sync)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(sync->set, i)); i++)
		if (READ_ONCE(node->sync.put_off) == DSTB_PUT_OFF_POLICY)
			return true;
	return READ_ONCE(sync->deferred);
}

/* Returns true if a repair or a resync waits for the worker. Only the worker may call this. */
bool dstb_resync_is_due(struct dstb_sync *sync)
{
	return has_repairs(sync) || next_lacked(sync, 0) < sync->wi->nr_regions;
}

static int run_mover(struct dstb_sync *sync)
{
	int again = sync->mover->run(sync->mover);

	sync->mover->unfinished = again;
	return again;
}

/* Gives healing a turn while the resync has work left. Repairs come first here, too. */
static void heal_in_between(struct dstb_sync *sync)
{
	dstb_repair_all(sync);
	dstb_verify_all(sync);
	run_mover(sync);
}

/* @err is the result of the resync. A pass that waits for a node does not hold the scrub up. */
static int move_and_scrub(struct dstb_sync *sync, int err)
{
	int again = run_mover(sync);

	return scrub(sync, err, again) ?: again ?: err;
}

static void sync_work_fn(struct work_struct *work)
{
	struct dstb_sync *sync = container_of(to_delayed_work(work), struct dstb_sync, work);
	unsigned int noio;
	int err = -ENOMEM;

	/* set->max_sectors is not known yet. dstb_member_start() kicks the worker later. */
	if (!READ_ONCE(sync->set->started))
		return;
	noio = memalloc_noio_save();
	/* Allocate before a region is locked, so that no request waits for this memory. */
	if (dstb_copiers_init(sync)) {
		dstb_repair_all(sync);
		dstb_verify_all(sync);
		WRITE_ONCE(sync->mover->recheck_due, false);
		sync->mover->recheck(sync->mover);
		err = resync(sync);
		if (!err)
			dstb_heal_all(sync);
		if (!err || err == -EIO)
			err = move_and_scrub(sync, err);
		else if (healing_waits(sync))
			heal_in_between(sync);
		dstb_copiers_exit(sync);
	}
	dstb_write_intent_sweep(sync->wi);
	if ((err || sync->deferred || has_repairs(sync)) && !READ_ONCE(sync->stop))
		queue_delayed_work(sync->wq, &sync->work, RETRY);
	memalloc_noio_restore(noio);
}

static void forget_findings(const struct dstb_node_set *set)
{
	struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		WRITE_ONCE(node->sync.wrong, 0);
		WRITE_ONCE(node->sync.heal_ns, 0);
		dstb_unanswered_forget(&node->disk.unanswered, 0, U64_MAX);
	}
}

/**
 * dstb_resync_scrub() - start or cancel a scrub
 * @sync:	the worker
 * @repair:	overwrite wrong sectors
 * @source:	the disk that is right; null to let the majority decide
 * @end:	cancel the running scrub
 *
 * Context: process.
 * Return: 0, -EALREADY if a scrub is running, or -ENOENT if there is none to cancel.
 */
int dstb_resync_scrub(struct dstb_sync *sync, bool repair, const uuid_t *source, bool end)
{
	int err = 0;

	spin_lock_irq(&sync->lock);
	if (end) {
		err = sync->scrub ? 0 : -ENOENT;
		sync->scrub = false;
		sync->status.skipped += sync->status.total - sync->status.done;
		sync->status.done = sync->status.total;
	} else if (sync->scrub) {
		err = -EALREADY;
	} else {
		sync->repair = repair;
		sync->source = *source;
		sync->source_missed = false;
		sync->status.mended = 0;
		forget_findings(sync->set);
		sync->scrub_next = 0;
		sync->status.done = 0;
		sync->status.skipped = 0;
		sync->status.errors = 0;
		sync->status.unreadable = 0;
		sync->status.total = dstb_address_end(&sync->set->map.geo);
		sync->scrub = true;
	}
	spin_unlock_irq(&sync->lock);
	if (!err && end)
		dstb_nodes_kick_commit(sync->set);
	if (err)
		return err;
	/* The operator may have just repaired these ranges. */
	WRITE_ONCE(sync->wi->failures[READ].due, jiffies);
	dstb_resync_kick(sync);
	return 0;
}

/**
 * dstb_resync_status() - get the progress of the scrub
 * @sync:	the worker, or NULL
 * @status:	receives the progress; all zero without a worker
 *
 * Context: process.
 */
void dstb_resync_status(struct dstb_sync *sync, struct dstb_scrub_status *status)
{
	memset(status, 0, sizeof(*status));
	if (!sync)
		return;
	spin_lock_irq(&sync->lock);
	*status = sync->status;
	/* Whoever sees that all is done expects the result. */
	if (sync->scrub)
		status->done = min(status->done, status->total - 1);
	spin_unlock_irq(&sync->lock);
}

/**
 * dstb_resync_recheck() - make the worker test full nodes and failed ranges before other work
 * @sync:	the worker
 *
 * Context: any.
 */
void dstb_resync_recheck(struct dstb_sync *sync)
{
	WRITE_ONCE(sync->mover->recheck_due, true);
	dstb_resync_kick(sync);
}

/**
 * dstb_resync_stop() - stop the worker permanently
 * @sync:	the worker, or NULL
 *
 * Context: process; sleeps until the worker's I/O has ended.
 */
void dstb_resync_stop(struct dstb_sync *sync)
{
	if (!sync)
		return;
	WRITE_ONCE(sync->stop, true);
	wake_up_all(&sync->wi->wait);
	disable_delayed_work_sync(&sync->work);
}

static void restart_worker(struct dstb_sync *sync)
{
	WRITE_ONCE(sync->stop, false);
	enable_delayed_work(&sync->work);
	dstb_resync_kick(sync);
}

/**
 * dstb_resync_pause() - stop the worker until dstb_resync_resume()
 * @sync:	the worker
 * @ms:		how long to wait for the worker's I/O, in milliseconds
 *
 * Context: process, may sleep. The caller holds the volume's control_lock.
 * Return: 0, -ETIMEDOUT or -EINTR. After an error, the worker continues.
 */
int dstb_resync_pause(struct dstb_sync *sync, u32 ms)
{
	unsigned long end = jiffies + msecs_to_jiffies(ms);
	int err = 0;

	if (sync->pauses++)
		return 0;
	WRITE_ONCE(sync->stop, true);
	wake_up_all(&sync->wi->wait);
	/* Disabled work can't start again, so it is enough to see it idle once. */
	disable_delayed_work(&sync->work);
	while (!err && work_busy(&sync->work.work) & WORK_BUSY_RUNNING) {
		if (time_after(jiffies, end))
			err = -ETIMEDOUT;
		else if (msleep_interruptible(STOP_MS))
			err = -EINTR;
	}
	if (err) {
		sync->pauses--;
		restart_worker(sync);
	}
	return err;
}

/**
 * dstb_resync_resume() - resume the worker after dstb_resync_pause()
 * @sync:	the worker
 *
 * Context: process.
 */
void dstb_resync_resume(struct dstb_sync *sync)
{
	if (--sync->pauses)
		return;
	/* Nodes may have been added or removed, which changes the sum. */
	atomic64_set(&sync->asked, count_requests(sync->set));
	WRITE_ONCE(sync->deferred, 0); /* the policy may have changed */
	restart_worker(sync);
}

/**
 * dstb_resync_init() - create the worker of a volume
 * @syncp:	gets the worker
 * @wi:		the bitmap of the volume
 * @ops:	callbacks to the owner
 * @last_scrub:	what the superblock says about earlier scrubs
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_resync_exit() in both cases.
 */
int dstb_resync_init(struct dstb_sync **syncp, struct dstb_write_intent *wi,
		     const struct dstb_sync_ops *ops, const struct dstb_scrub_result *last_scrub)
{
	struct dstb_sync *sync = kvzalloc(sizeof(*sync), GFP_KERNEL);

	if (!sync)
		return -ENOMEM;
	*syncp = sync;
	sync->set = wi->set;
	sync->wi = wi;
	sync->ops = ops;
	sync->status.last = *last_scrub;
	sync->seen_from = jiffies;
	sync->verified = jiffies;
	wi->reverify = wi->set->map.nr_doubted;
	spin_lock_init(&sync->lock);
	INIT_KFIFO(sync->repairs);
	INIT_DELAYED_WORK(&sync->work, sync_work_fn);
	init_waitqueue_head(&sync->copier_ended);
	INIT_LIST_HEAD(&sync->copies);
	INIT_LIST_HEAD(&sync->idle_copiers);
	INIT_LIST_HEAD(&sync->running_copiers);
	/* No rescuer: requests wait only for a resync that already has a worker. */
	sync->wq = alloc_workqueue("dstb-sync-%s", WQ_UNBOUND, 1, sync->set->client.name);
	return sync->wq ? 0 : -ENOMEM;
}

/**
 * dstb_resync_exit() - free the worker
 * @sync:	the stopped worker, or NULL
 *
 * Context: process, may sleep.
 */
void dstb_resync_exit(struct dstb_sync *sync)
{
	if (!sync)
		return;
	if (sync->wq)
		destroy_workqueue(sync->wq);
	kvfree(sync);
}
