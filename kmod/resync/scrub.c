// SPDX-License-Identifier: GPL-2.0
/*
 * A scrub compares all regions in order, many at a time, and adds up what vote.c finds in them.
 *
 * The repair of a run stops at data that no holder can read. The scrub then bisects that region,
 * to repair the rest. Writes go on between the ranges. Each failed read may take seconds. So within
 * a large unreadable area, the scrub leaves out ever larger ranges.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/slab.h>

#include "lib/event.h"
#include "resync/resync.h"

/* A scrub takes hours. Its first finding is stored at once, so that a crash does not hide it. */
static bool note_findings(struct dstb_sync *sync)
{
	struct dstb_scrub_status *status = &sync->status;
	bool first = status->unreadable && !status->last.unreadable;

	lockdep_assert_held(&sync->lock);
	status->last.mismatched = max(status->last.mismatched, status->errors - status->corrected);
	status->last.unreadable = max(status->last.unreadable, status->unreadable);
	return first;
}

/* A failed or bisected range is repeated. That finds its differences again, not its repairs. */
static void count_errors(struct dstb_scrub_status *status, const struct dstb_scrub_copy *range)
{
	status->errors += range->corrected;
	status->corrected += range->corrected;
	if (!range->copy.err && !range->repair_stopped)
		status->errors += range->mismatched;
}

static void count_region(struct dstb_scrub_status *status, const struct dstb_scrub_copy *region)
{
	u32 shift = region->copy.sync->wi->shift;
	u64 first = min((u64)region->copy.nr << shift, status->total);
	u64 nr_sectors = min(BIT_ULL(shift), status->total - first);

	count_errors(status, region);
	if (region->copy.err)
		return;
	status->done += nr_sectors;
	if (region->missed || region->unreadable)
		status->skipped += nr_sectors;
	if (region->unreadable)
		status->unreadable += nr_sectors;
}

static void end_region(struct dstb_copy *copy)
{
	struct dstb_scrub_copy *region = container_of(copy, struct dstb_scrub_copy, copy);
	struct dstb_sync *sync = copy->sync;
	bool news;

	/* It fits: each region under way has a copier, and no new one begins after a failure. */
	if (copy->err) {
		WARN_ON_ONCE(!kfifo_put(&sync->scrub.again, copy->nr));
		sync->scrub.failed = true;
	} else if (region->repair_stopped) {
		WARN_ON_ONCE(!kfifo_put(&sync->scrub.to_bisect, copy->nr));
	}
	spin_lock_irq(&sync->lock);
	if (dstb_scrub_is_wanted(sync))
		count_region(&sync->status, region);
	news = note_findings(sync);
	spin_unlock_irq(&sync->lock);
	if (news)
		dstb_nodes_kick_commit(sync->set);
	kfree(region);
}

/* Before its resync, a region would be skipped, or would differ for no fault of a disk. */
static int begin_region(struct dstb_copy *copy)
{
	return dstb_resync_awaits(copy->sync, copy->nr) ? -EAGAIN : 0;
}

static int scrub_run(struct dstb_copier *copier)
{
	struct dstb_scrub_copy *region = container_of(copier->copy, struct dstb_scrub_copy, copy);
	struct dstb_sync *sync = copier->sync;
	int err;

	dstb_run_audit(copier);
	err = copier->rows ? dstb_scrub_rows(copier) : dstb_scrub_run(copier, &sync->scrub.order);
	guard(spinlock_irq)(&sync->lock);
	region->corrected += copier->mended;
	region->missed |= copier->still_wrong;
	return err;
}

static const struct dstb_copy_kind scrub_kind = {
	.pace = DSTB_COPY_LIMITED,
	.needs_two = true,
	.run = scrub_run,
	.begin = begin_region,
	.end = end_region,
};

/*
 * With skipped sectors, a scrub can't prove that known differences are gone. Copies of a mismatched
 * version may agree on wrong data, so only the operator can accept them.
 */
static bool settles_differences(struct dstb_sync *sync)
{
	bool complete, equal, accept;
	uuid_t source;

	scoped_guard(spinlock_irq, &sync->lock) {
		if (!dstb_scrub_is_wanted(sync))
			return false;
		source = sync->scrub.source_missed ? uuid_null :
			 sync->path->parity ? sync->order.wrong : sync->order.source;
		accept = sync->order.accept;
		complete = !sync->status.skipped;
		equal = complete && sync->status.errors == sync->status.corrected;
	}
	if (equal)
		dstb_mismatch_end(sync->wi, 0, DST_DISK_MISMATCHED);
	if (!dstb_verify_accept(sync, equal ? NULL : &source, DST_DISK_EXTENT_OVERFLOW) && equal)
		return false;
	/* Naming the wrong shard does not repair what was computed from it. */
	if (sync->path->parity)
		source = uuid_null;
	return complete &&
	       dstb_verify_accept(sync, accept ? NULL : &source, DST_DISK_EXTENT_MAYBE_WRONG);
}

static void finish_scrub(struct dstb_sync *sync)
{
	struct dstb_scrub_status *status = &sync->status;
	bool has_lost = dstb_lost_has(&sync->wi->damage->lost, 0, DST_DISK_MISMATCHED);
	bool settles = settles_differences(sync);
	const char *result = NULL;

	spin_lock_irq(&sync->lock);
	if (dstb_scrub_is_wanted(sync)) {
		WRITE_ONCE(sync->scrubbing, false);
		status->done = status->total;
		if (settles)
			status->last.mismatched = status->errors - status->corrected;
		status->last.unreadable = status->unreadable;
		status->last.time = ktime_get_real_seconds();
		status->last.repaired = status->corrected;
		status->last.skipped = status->skipped;
		result = status->errors ? "differs" :
			 status->skipped || status->unreadable || has_lost ? "incomplete" : "same";
	}
	spin_unlock_irq(&sync->lock);
	if (!result)
		return;
	WRITE_ONCE(sync->wi->damage->reverify, true);
	pr_info("volume %s: the scrub has ended: %s\n", sync->set->client.name, result);
	dstb_event_volume(&sync->set->client, "scrub", result, "");
	dstb_nodes_kick_commit(sync->set);
	dstb_resync_kick(sync); /* regions and moves may have waited for the end of a mismatch */
}

/* Begins again if the operator has started another scrub. */
static void take_order(struct dstb_sync *sync)
{
	if (sync->scrub.order.id == READ_ONCE(sync->order.id))
		return;
	dstb_copies_finish(sync);
	memset(&sync->scrub, 0, sizeof(sync->scrub));
	WRITE_ONCE(sync->audits, sync->audits + 1);
	INIT_KFIFO(sync->scrub.again);
	INIT_KFIFO(sync->scrub.to_bisect);
	guard(spinlock_irq)(&sync->lock);
	sync->scrub.order = sync->order;
}

/* Starts a region that has failed, or else the next one. Returns false without memory. */
static bool start_region(struct dstb_sync *sync)
{
	struct dstb_scrub_copy *region = kzalloc(sizeof(*region), GFP_KERNEL | __GFP_NOWARN);

	if (!region)
		return false;
	region->copy.sync = sync;
	region->copy.kind = &scrub_kind;
	if (!kfifo_get(&sync->scrub.again, &region->copy.nr))
		region->copy.nr = sync->scrub.next++;
	/* The volume may have shrunk. */
	if (region->copy.nr < sync->wi->nr_regions)
		dstb_copy_start(&region->copy);
	else
		kfree(region);
	return true;
}

/* Scrubs the next range of region @nr, which is the first one to bisect. */
static enum dstb_step bisect_step(struct dstb_sync *sync, u32 nr)
{
	struct dstb_scrub_copy range = { .copy = { .sync = sync, .kind = &scrub_kind, .nr = nr } };
	struct dstb_scrub *scrub = &sync->scrub;
	u64 size = BIT_ULL(sync->wi->shift), length = scrub->length ?: size / 2;
	u64 address = nr * size + scrub->offset;
	bool is_left_out;

	dstb_copies_finish(sync);
	range.copy.bisected = length;
	/* The volume may have shrunk. */
	if (nr < sync->wi->nr_regions)
		dstb_copy_locked(&range.copy, address, address + length);
	dstb_copiers_drain(sync);
	is_left_out = range.repair_stopped && length <= max_t(u64, DSTB_PART, scrub->left_out / 4);
	range.repair_stopped &= !is_left_out;
	scoped_guard(spinlock_irq, &sync->lock) {
		if (dstb_scrub_is_wanted(sync))
			count_errors(&sync->status, &range);
		note_findings(sync);
	}
	if (range.copy.err)
		return DSTB_STEP_LATER;
	if (range.repair_stopped) {
		scrub->length = length / 2;
		return DSTB_STEP_MORE;
	}
	/* Next comes the second half of the smallest range whose first half is done. */
	scrub->offset = (scrub->offset + length) & (size - 1);
	scrub->length = scrub->offset & -scrub->offset;
	scrub->left_out = is_left_out && scrub->offset ? scrub->left_out + length : 0;
	if (!scrub->offset)
		kfifo_skip(&scrub->to_bisect);
	return DSTB_STEP_MORE;
}

static enum dstb_urgency scrub_urgency(struct dstb_sync *sync)
{
	return READ_ONCE(sync->scrubbing) && !dstb_setting(sync->set, DST_SET_PAUSED) ?
	       DSTB_URGENCY_SCRUB : DSTB_URGENCY_NONE;
}

static enum dstb_step scrub_step(struct dstb_sync *sync)
{
	struct dstb_scrub *scrub = &sync->scrub;
	u32 nr;

	take_order(sync);
	if (scrub->failed) {
		dstb_copies_finish(sync);
		scrub->failed = false;
		return DSTB_STEP_LATER;
	}
	if (kfifo_peek(&scrub->to_bisect, &nr))
		return bisect_step(sync, nr);
	if (kfifo_is_empty(&scrub->again) &&
	    dstb_restore_lost_next(sync, &scrub->next_lost, (scrub->next + 1ULL) << sync->wi->shift,
				   true))
		return DSTB_STEP_MORE;
	if (!start_region(sync))
		return DSTB_STEP_LATER;
	/* The result does not wait for the operator's limit. */
	if (scrub->next >= sync->wi->nr_regions) {
		dstb_copies_finish(sync);
		if (kfifo_is_empty(&scrub->again) && kfifo_is_empty(&scrub->to_bisect))
			finish_scrub(sync);
	}
	return DSTB_STEP_MORE;
}

const struct dstb_job dstb_scrub_job = {
	.urgency = scrub_urgency, .step = scrub_step, .end_turn = dstb_restore_lost_report,
};

/* ---- the operator ---- */

static void forget_findings(const struct dstb_node_set *set)
{
	struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		WRITE_ONCE(node->sync.wrong, 0);
		WRITE_ONCE(node->sync.restore_ns, 0);
	}
}

/**
 * dstb_resync_scrub() - start or cancel a scrub
 * @sync:	the worker
 * @order:	what to do, without an id; NULL to cancel the running scrub
 *
 * Context: process.
 * Return: 0, -EALREADY if a scrub is running, or -ENOENT if there is none to cancel.
 */
int dstb_resync_scrub(struct dstb_sync *sync, const struct dstb_scrub_order *order)
{
	int err = 0;

	spin_lock_irq(&sync->lock);
	if (!order) {
		err = sync->scrubbing ? 0 : -ENOENT;
		WRITE_ONCE(sync->scrubbing, false);
		sync->status.skipped += sync->status.total - sync->status.done;
		sync->status.done = sync->status.total;
	} else if (sync->scrubbing) {
		err = -EALREADY;
	} else {
		sync->order.repair = order->repair;
		sync->order.accept = order->accept;
		sync->order.source = order->source;
		sync->order.wrong = order->wrong;
		WRITE_ONCE(sync->order.id, sync->order.id + 1);
		sync->status.corrected = 0;
		forget_findings(sync->set);
		sync->status.done = 0;
		sync->status.skipped = 0;
		sync->status.errors = 0;
		sync->status.unreadable = 0;
		sync->status.total = dstb_address_end(&sync->set->map.geo);
		WRITE_ONCE(sync->scrubbing, true);
	}
	spin_unlock_irq(&sync->lock);
	if (!err && !order)
		dstb_nodes_kick_commit(sync->set);
	if (err)
		return err;
	/* The operator may have just repaired these ranges. */
	WRITE_ONCE(sync->wi->damage->failures[READ].due, jiffies);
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
	/* Show all as done only when the result is there, too. */
	if (sync->scrubbing)
		status->done = min(status->done, status->total - 1);
	spin_unlock_irq(&sync->lock);
}
