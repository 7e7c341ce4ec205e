// SPDX-License-Identifier: GPL-2.0
/*
 * A read request that fails on one copy queues a repair, and continues with the next copy.
 */
#include "resync/resync.h"

struct repair_copy {
	struct dstb_copy copy;
	struct dstb_repair read;
	bool unclean;
};

static int repair_run(struct dstb_copier *copier)
{
	const struct repair_copy *r = container_of(copier->copy, struct repair_copy, copy);
	u32 leg;

	/* A write has failed while this waited for the lock. */
	if (!r->unclean && test_bit(r->copy.nr, r->copy.sync->wi->unclean))
		return 0;
	for (leg = 0; leg < copier->place.nr_legs; leg++)
		if (dstb_run_node(copier, leg) == r->read.node)
			return dstb_run_repair(copier, leg, r->unclean);
	return 0;
}

static const struct dstb_copy_kind repair_kind = {
	.pace = DSTB_COPY_AT_ONCE,
	.needs_two = true,
	.skips_lost = true,
	.run = repair_run,
};

static enum dstb_urgency repair_urgency(struct dstb_sync *sync)
{
	return kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock) ? DSTB_URGENCY_NONE :
									DSTB_URGENCY_REPAIR;
}

static enum dstb_step repair_step(struct dstb_sync *sync)
{
	struct repair_copy r = { .copy = { .sync = sync, .kind = &repair_kind } };
	struct dstb_repair *read = &r.read;
	u32 unit = DSTB_PART;

	if (!kfifo_out_spinlocked(&sync->repairs, read, 1, &sync->lock))
		return DSTB_STEP_DONE;
	r.copy.nr = dstb_write_intent_region(sync->wi, read->sector);
	/* The volume may have shrunk since the read. */
	if (r.copy.nr >= sync->wi->nr_regions ||
	    !dstb_sync_should_repair(sync, read->node, read->sector, read->nr_sectors))
		return DSTB_STEP_MORE;
	/* If the copies may differ, all of the run is replaced. So it must be no longer then. */
	r.unclean = test_bit(r.copy.nr, sync->wi->unclean);
	if (!r.unclean)
		unit = max(unit, dstb_node_chunk(read->node));
	/* An error of a run drops the repair. The next read that fails there queues a new one. */
	if (!dstb_copy_locked(&r.copy, round_down(read->sector, unit),
			      round_up(read->sector + read->nr_sectors, unit)))
		dstb_resync_queue_repair(sync, read->node, read->sector, read->nr_sectors);
	return DSTB_STEP_MORE;
}

const struct dstb_job dstb_repair_job = { .urgency = repair_urgency, .step = repair_step };

/**
 * dstb_resync_queue_repair() - queue the repair of sectors that a node could not read
 * @sync:	the worker, or NULL
 * @node:	the node
 * @sector:	the address of the first sector
 * @nr_sectors:	the length; all sectors lie in one region
 *
 * Context: any.
 * Return: false if there is no worker or its queue is full. The caller must handle the error then.
 */
bool dstb_resync_queue_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			      u32 nr_sectors)
{
	struct dstb_repair repair = { .node = node, .sector = sector, .nr_sectors = nr_sectors };

	if (!sync || !kfifo_in_spinlocked(&sync->repairs, &repair, 1, &sync->lock))
		return false;
	dstb_resync_kick(sync);
	return true;
}

/**
 * dstb_resync_drop_repairs() - drop the queued repairs of a removed node
 * @sync:	the paused worker, or NULL
 * @gone:	the node; no request is running
 *
 * Context: process.
 */
void dstb_resync_drop_repairs(struct dstb_sync *sync, const struct dstb_node *gone)
{
	struct dstb_repair repair;
	u32 left;

	if (!sync)
		return;
	spin_lock_irq(&sync->lock);
	for (left = kfifo_len(&sync->repairs); left; left--)
		if (kfifo_get(&sync->repairs, &repair) && repair.node != gone)
			kfifo_put(&sync->repairs, repair);
	spin_unlock_irq(&sync->lock);
}
