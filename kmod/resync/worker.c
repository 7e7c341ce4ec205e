// SPDX-License-Identifier: GPL-2.0
/*
 * The worker for resync and scrub. It locks one region at a time, reads its runs from the source,
 * and writes them to the copies that need them.
 *
 * A node that reconnects meanwhile may have lost its cache. The region is then copied again.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/ktime.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "lib/event.h"
#include "policy/policy.h"
#include "policy/recovery.h"
#include "resync/resync.h"

#define BUF_BYTES	(DSTB_META_IO_SECTORS << SECTOR_SHIFT)
#define SLEEP_MS	50U	/* a pause checks sync->stop this often */
#define STOP_MS		20	/* dstb_resync_pause() polls the worker this often */
#define RETRY		HZ	/* delay after a region could not be copied */
#define PATIENCE	(60 * HZ)	/* until a resync passes sectors that no copy can read */
#define SCRUB_TURN	(10 * HZ)	/* scrub time between retries of unreadable regions */

enum sync_mode {
	SYNC_COPY,	/* write the copies that lack the region */
	SYNC_EQUALIZE,	/* also compare the other copies, and overwrite differences */
	SYNC_SCRUB,	/* scrub.c */
};

/* ---- one run ---- */

/* A disk may fail for a moment. Sectors count as lost only if that has lasted. */
static bool is_stuck_for_long(const struct dstb_sync *sync)
{
	return sync->stuck_since && time_after(jiffies, sync->stuck_since + PATIENCE);
}

static int sync_run(struct dstb_sync *sync, const struct dstb_placement *place, u64 sector, u32 nr,
		    bool all)
{
	int from = dstb_sync_source(sync->set, place, nr, all), err;
	u32 i;

	if (from < 0)
		return -EAGAIN;
	if (sync->digest && !dstb_lost_has(&sync->wi->lost, sector, place->nr_sectors)) {
		err = dstb_sync_digest_run(sync, place, from, nr, all);
		if (err != -EIO)
			return err;
	}
	err = dstb_repair_read(sync, place, from, sector, nr, sync->from);
	/* The next pass copies the rest of the run. */
	if (err == -EIO && is_stuck_for_long(sync))
		dstb_repair_salvage(sync, place, from, sector, nr);
	/* The copies get no data for lost sectors. No election may forget that. */
	if (dstb_lost_has(&sync->wi->lost, sector, place->nr_sectors) &&
	    !sync->ops->commit_lost(sync->set))
		err = err ?: -EAGAIN;
	if (err)
		return err;
	if (!dstb_sync_is_valid(sync))
		return -EAGAIN;
	for (i = 0; i < place->nr_legs; i++) {
		const struct dstb_leg_addr *leg = &place->legs[i];
		struct dstb_node *node = sync->set->nodes[leg->node];
		bool lacks = dstb_sync_lacks(node, nr);

		if (i == from || (!all && !lacks) ||
		    READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED)
			continue;
		if (!lacks) {
			err = dstb_repair_read(sync, place, i, sector, nr, sync->to);
			if (err)
				return err;
			if (!memcmp(sync->from, sync->to, place->nr_sectors << SECTOR_SHIFT))
				continue;
		}
		if (dstb_sync_write_run(sync, place, i, sector, sync->from, false)) {
			__set_bit(leg->node, sync->write_failed);
			if (all)
				return -EAGAIN;
		}
	}
	return 0;
}

static int sync_runs(struct dstb_sync *sync, u32 nr, enum sync_mode mode)
{
	u64 sector = (u64)nr << sync->wi->shift;
	u64 end = sector + (1ULL << sync->wi->shift);
	/* A target may have granted less than a MiB. */
	u32 longest = min_not_zero(sync->set->max_sectors, DSTB_META_IO_SECTORS);
	struct dstb_placement place;
	int err;

	if (!dstb_region_has_copies(sync->wi, nr))
		return 0;
	for (; sector < end; sector += place.nr_sectors) {
		if (READ_ONCE(sync->stop))
			return -ESHUTDOWN;
		dstb_locate(&sync->set->map, sector, min_t(u64, end - sector, longest), &place);
		err = mode == SYNC_SCRUB ? dstb_scrub_run(sync, &place, sector, nr) :
		      sync_run(sync, &place, sector, nr, mode == SYNC_EQUALIZE);
		if (err)
			return err;
	}
	return 0;
}

/* ---- one region ---- */

/*
 * Records which nodes have got the region, unless a cache may have been lost meanwhile. @unclean
 * says that the region was unclean at the start, so all copies were made equal.
 */
static void end_region(struct dstb_sync *sync, u32 nr, bool unclean)
{
	bool same;
	u32 i;

	spin_lock_irq(&sync->set->lock);
	same = dstb_sync_is_valid(sync);
	for (i = 0; same && i < sync->set->nr_data; i++) {
		struct dstb_node *node = sync->set->nodes[i];

		/* A node that is not ready may be joining, which rewrites sync.lacks. */
		if (node->data_state != DSTB_DATA_SYNCING || !node->ready ||
		    test_bit(i, sync->write_failed) || !test_bit(nr, node->sync.lacks))
			continue;
		clear_bit(nr, node->sync.lacks);
		node->sync.done++;
		WRITE_ONCE(node->sync.same, node->sync.same + sync->same[i]);
	}
	if (same && unclean) {
		/* From now on reads must not change, and the outdated copies may differ. */
		for (i = 0; i < sync->set->nr_data; i++)
			dstb_core_skip(sync->set->core, i);
		clear_bit(nr, sync->wi->unclean);
	}
	spin_unlock_irq(&sync->set->lock);
}

static bool may_equalize(struct dstb_node_set *set)
{
	bool may;

	spin_lock_irq(&set->lock);
	may = dstb_core_may_equalize(set->core);
	spin_unlock_irq(&set->lock);
	return may;
}

static int sync_region(struct dstb_sync *sync, u32 nr)
{
	bool unclean;
	int err;

	dstb_sync_begin(sync);
	if (!dstb_write_intent_lock(sync->wi, nr, &sync->stop))
		return -ESHUTDOWN;
	/* Test with the region locked: its last write may have failed, and failed a node. */
	unclean = test_bit(nr, sync->wi->unclean);
	if (unclean && !may_equalize(sync->set)) {
		dstb_nodes_kick_commit(sync->set);
		err = -EAGAIN;
	} else {
		if (unclean)
			dstb_missed_set(sync->wi, nr);
		err = sync_runs(sync, nr, unclean ? SYNC_EQUALIZE : SYNC_COPY);
	}
	if (!err) {
		dstb_fault_wait(&sync->set->faults, &sync->set->faults.region_ms);
		end_region(sync, nr, unclean);
	}
	dstb_write_intent_unlock(sync->wi, nr);
	return err;
}

static int scrub_region(struct dstb_sync *sync, u32 nr)
{
	int err;

	dstb_sync_begin(sync);
	sync->scrub_missed = false;
	sync->scrub_unreadable = false;
	if (!dstb_write_intent_lock(sync->wi, nr, &sync->stop))
		return -ESHUTDOWN;
	err = sync_runs(sync, nr, SYNC_SCRUB);
	dstb_write_intent_unlock(sync->wi, nr);
	return err;
}

/* ---- which region ---- */

/* Returns the first region from @from on that needs a resync, or nr_regions. */
static u32 next_lacked(const struct dstb_sync *sync, u32 from)
{
	const struct dstb_write_intent *wi = sync->wi;
	u32 next = wi->nr_regions, i;

	next = find_next_bit(wi->unclean, next, from);
	for (i = 0; i < sync->set->nr_data; i++) {
		const struct dstb_node *node = sync->set->nodes[i];

		if (READ_ONCE(node->data_state) == DSTB_DATA_SYNCING && READ_ONCE(node->ready))
			next = min_t(u32, next, find_next_bit(node->sync.lacks, next, from));
	}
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
		    bitmap_empty(node->sync.lacks, sync->wi->nr_regions) && flush_node(node))
			sync->ops->synced(node);
	}
}

static void sleep_unless_stopped(const struct dstb_sync *sync, u32 ms)
{
	unsigned long end = jiffies + msecs_to_jiffies(ms);

	while (!READ_ONCE(sync->stop) && time_before(jiffies, end))
		msleep(min(jiffies_to_msecs(end - jiffies), SLEEP_MS));
}

/* Pauses as the policy asks, or by default. */
static void throttle(struct dstb_sync *sync, u64 before, u64 began_ns, u32 pause_ms)
{
	if (pause_ms != DSTB_RESYNC_PAUSE)
		sleep_unless_stopped(sync, pause_ms);
	else
		dstb_sync_yield(sync, before, began_ns);
}

/* Returns the region to copy. The policy may override the defaults @next and *@pause_ms. */
static u32 ask_policy(struct dstb_sync *sync, u32 next, u32 *pause_ms)
{
	u64 now = dstb_sync_count_requests(sync->set);
	struct dstb_resync_ctx ctx = {
		.next = {
			.region_sectors = 1ULL << sync->wi->shift,
			.nr_regions = sync->wi->nr_regions,
			.nr_nodes = sync->set->nr_nodes,
			.busy = now - sync->asked,
			.region = next,
			.pause_ms = DSTB_RESYNC_PAUSE,
		},
		.sync = sync,
		.lacked = next_lacked,
	};

	sync->asked = now;
	if (!dstb_ask_resync_next(&sync->set->binding, &ctx.next))
		return next;
	if (next_lacked(sync, ctx.next.region) != ctx.next.region) {
		/* The default may have become obsolete, which is not the policy's fault. */
		if (ctx.next.region != next)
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
		if (test_bit(nr, wi->unclean))
			return nr;
		clear_bit(nr, wi->seen);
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

/* Returns 0 when done or stopped, -EIO if only unreadable regions are left, or -EAGAIN. */
static int resync(struct dstb_sync *sync)
{
	u32 next, nr, pause_ms, skipped = 0, total = sync->wi->nr_regions, seen;
	u64 before, began;
	int err = 0, failed;

	while (!READ_ONCE(sync->stop)) {
		seen = next_seen(sync);
		next = seen < total ? seen : next_lacked(sync, sync->cursor);
		if (next >= total && sync->cursor) {
			sync->cursor = 0;
			/* A complete node need not wait for regions that are compared again. */
			finish_nodes(sync);
			err = end_pass(sync, err);
			if (err)
				return err;
			continue;
		}
		if (next >= total) {
			end_pass(sync, 0);
			break;
		}
		pause_ms = DSTB_RESYNC_PAUSE;
		/* After a failure, don't ask the policy: it would choose the same region again. */
		nr = skipped ? next : ask_policy(sync, next, &pause_ms);
		if (nr == next && seen >= total)
			sync->cursor = nr + 1;
		before = dstb_sync_count_requests(sync->set);
		began = ktime_get_ns();
		failed = sync_region(sync, nr);
		if (nr == seen)
			end_seen(sync, seen, failed, began);
		if (failed == -EIO)
			sync->unreadable++;
		else if (failed)
			err = -EAGAIN;
		/* Probably no source is available for any region. */
		if (failed && ++skipped == 16) {
			finish_nodes(sync);
			return -EAGAIN;
		}
		/* Clear bits once a second, so that an interrupted resync repeats little. */
		dstb_write_intent_sweep(sync->wi);
		throttle(sync, before, began, pause_ms);
		/* Repairs come first. dstb_resync_queue_repair() has queued the work again. */
		if (!kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock))
			return -EAGAIN;
	}
	if (!err)
		finish_nodes(sync);
	return err;
}

/* A scrub takes hours. Its first finding is stored at once, so that a crash does not hide it. */
static bool note_findings(struct dstb_sync *sync)
{
	struct dstb_scrub_status *status = &sync->status;
	u64 differing = status->errors - status->mended;
	bool first = (differing && !status->last.differing) ||
		     (status->unreadable && !status->last.unreadable);

	lockdep_assert_held(&sync->lock);
	status->last.differing = max(status->last.differing, differing);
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
		if (sync->scrub_missed || sync->scrub_unreadable)
			status->skipped += end - status->done;
		if (sync->scrub_unreadable)
			status->unreadable += end - status->done;
		status->done = end;
		news = note_findings(sync);
	}
	spin_unlock_irq(&sync->lock);
	if (news)
		dstb_nodes_kick_commit(sync->set);
}

static void finish_scrub(struct dstb_sync *sync)
{
	struct dstb_scrub_status *status = &sync->status;
	const char *result = NULL;

	spin_lock_irq(&sync->lock);
	if (sync->scrub && sync->scrub_next >= sync->wi->nr_regions) {
		WRITE_ONCE(sync->scrub, false);
		/* With skipped sectors, it can't prove that known differences are gone. */
		if (!status->skipped)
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
	u64 before, began;
	u32 nr;

	while (READ_ONCE(sync->scrub) && !READ_ONCE(sync->stop)) {
		nr = sync->scrub_next;
		if (nr >= sync->wi->nr_regions) {
			finish_scrub(sync);
			break;
		}
		before = dstb_sync_count_requests(sync->set);
		began = ktime_get_ns();
		if (scrub_region(sync, nr))
			return -EAGAIN;
		advance_scrub(sync, nr);
		/* Not after the pause: whoever sees that all is done expects the result. */
		finish_scrub(sync);
		throttle(sync, before, began, DSTB_RESYNC_PAUSE);
		/* A scrub takes hours, so it yields to repairs, to moves and to the resync. */
		if (!kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock) ||
		    READ_ONCE(sync->mover->due) || (moves && time_after(jiffies, end)))
			return -EAGAIN;
		if ((!stuck || time_after(jiffies, end)) &&
		    next_lacked(sync, 0) < sync->wi->nr_regions)
			return -EAGAIN;
	}
	return 0;
}

/* ---- control ---- */

/* Returns true if a repair or a resync waits for the worker. Only the worker may call this. */
bool dstb_resync_is_due(struct dstb_sync *sync)
{
	return !kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock) ||
	       next_lacked(sync, 0) < sync->wi->nr_regions;
}

/* @err is the result of the resync. A pass that waits for a node does not hold the scrub up. */
static int move_and_scrub(struct dstb_sync *sync, int err)
{
	int again = sync->mover->run(sync->mover);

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
	sync->from = __vmalloc(3 * BUF_BYTES, GFP_KERNEL | __GFP_NOWARN);
	if (sync->from) {
		sync->to = sync->from + BUF_BYTES;
		sync->scratch = sync->to + BUF_BYTES;
		dstb_repair_all(sync);
		err = resync(sync);
		if (!err)
			dstb_heal_all(sync);
		if (!err || err == -EIO)
			err = move_and_scrub(sync, err);
		vfree(sync->from);
	}
	dstb_write_intent_sweep(sync->wi);
	if (err && !READ_ONCE(sync->stop))
		queue_delayed_work(sync->wq, &sync->work, RETRY);
	memalloc_noio_restore(noio);
}

static void forget_wrong_copies(const struct dstb_node_set *set)
{
	struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		WRITE_ONCE(node->sync.wrong, 0);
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
		sync->status.mended = 0;
		forget_wrong_copies(sync->set);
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
	if (!err)
		dstb_resync_kick(sync);
	return err;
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
	spin_unlock_irq(&sync->lock);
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
	sync->asked = dstb_sync_count_requests(sync->set);
	/* That also renumbers the legs. */
	dstb_lost_mark_stale(&sync->wi->lost, 0, U64_MAX, U32_MAX);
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
	spin_lock_init(&sync->lock);
	INIT_KFIFO(sync->repairs);
	INIT_DELAYED_WORK(&sync->work, sync_work_fn);
	sync->part = (void *)__get_free_page(GFP_KERNEL);
	if (sync->set->opts.checksum) {
		sync->digest = (void *)get_zeroed_page(GFP_KERNEL);
		if (!sync->digest)
			return -ENOMEM;
	}
	/* No rescuer: requests wait only for a resync that already has a worker. */
	sync->wq = alloc_workqueue("dstb-sync-%s", WQ_UNBOUND, 1, sync->set->client.name);
	return sync->part && sync->wq ? 0 : -ENOMEM;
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
	free_page((unsigned long)sync->part);
	free_page((unsigned long)sync->digest);
	kvfree(sync);
}
