// SPDX-License-Identifier: GPL-2.0
/*
 * The end of a leg: what its status means for its node and its request.
 */
#include <linux/blkdev.h>
#include <linux/ktime.h>

#include "io/io.h"
#include "lib/trace.h"

/*
 * Its node went after it was found to have what was to be read, and may have come back without it
 * before that was read there (R2).
 */
static bool is_stale(const struct dstb_leg *leg)
{
	return leg->req->op == REQ_OP_READ && leg->req->nr_legs > 1 &&
	       READ_ONCE(leg->node->sync.gen) != leg->sync_gen;
}

/* It has just found out that its device does not do this: blk-lib.c and dm.c look at the same. */
static bool disk_disabled_op(const struct dstb_node *node, enum req_op op)
{
	struct block_device *bdev;
	bool ok;

	/* The leg does not count any more: its node may be closed, and the device go. */
	rcu_read_lock();
	bdev = READ_ONCE(node->local.bdev);
	ok = bdev && ((op == REQ_OP_WRITE_ZEROES && !bdev_write_zeroes_sectors(bdev)) ||
		      (op == REQ_OP_DISCARD && !bdev_max_discard_sectors(bdev)));
	rcu_read_unlock();
	return ok;
}

/* Says this status that the node does not do such things, rather than that it failed? */
static bool is_refusal(const struct dstb_leg *leg, blk_status_t status)
{
	enum req_op op = leg->req->op;

	if (op == REQ_OP_FLUSH)
		return false;
	/* It was not fit for the device: whoever made it is to blame. */
	if (status == BLK_STS_AGAIN || status == BLK_STS_INVAL)
		return true;
	return (op == REQ_OP_DISCARD || op == REQ_OP_WRITE_ZEROES) &&
	       (status == BLK_STS_NOTSUPP || status == BLK_STS_TARGET || disk_disabled_op(leg->node, op));
}

static void account_leg(struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	u64 old, took;

	if (leg->req->op != REQ_OP_READ) {
		atomic64_inc(&node->stats.writes);
		return;
	}
	atomic64_inc(&node->stats.reads);
	if (leg->started_ns) {
		old = READ_ONCE(node->stats.latency_ns);
		took = ktime_get_ns() - leg->started_ns;
		WRITE_ONCE(node->stats.latency_ns, old ? old - (old >> 3) + (took >> 3) : took);
	}
}

/*
 * A leg that came too late for a node that is being suspended, or waited for it, was never sent:
 * nothing is wrong with the node. Its marks come before its data state is changed
 * (dstb_node_pend()).
 */
static bool is_suspending(const struct dstb_node *node)
{
	return READ_ONCE(node->link.suspended) || READ_ONCE(node->link.leaving) ||
	       READ_ONCE(node->state) == DST_NODE_STATE_SUSPENDED;
}

static void handle_leg_error(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_io *io = dstb_leg_io(leg);

	if (status == BLK_STS_TRANSPORT) {
		if (!is_suspending(leg->node))
			atomic64_inc(&leg->node->stats.errors);
	} else if (is_refusal(leg, status)) {
		atomic_inc(&io->refused);
	} else {
		dstb_leg_failed(leg, status);
		/* The last copy goes on, without what it should have flushed, perhaps. */
		if (io->flush && READ_ONCE(leg->node->data_state) != DSTB_DATA_OUTDATED) {
			atomic_inc(&io->path->set->losses);
			dstb_write_intent_flush_failed(io->path->wi);
		}
	}
	WRITE_ONCE(io->status, status);
	/* A flush that its node may not have had: one that comes in again is asked for it anew. */
	WRITE_ONCE(leg->state,
		   io->flush && status == BLK_STS_TRANSPORT ? LEG_UNUSED : LEG_FAILED);
}

/*
 * What one leg had done when something was lost may be gone: lost_meanwhile(). Legs that only
 * waited then are done later.
 */
static u32 count_good_leg(struct dstb_io *io)
{
	/* Before it counts: whatever is lost from here on is seen. */
	u32 losses = atomic_read(&io->path->set->losses), good = atomic_inc_return(&io->good);

	if (good == 1 && !io->flush)
		WRITE_ONCE(io->losses, losses);
	return good;
}

/* All legs of a request have ended. */
static void request_done(struct dstb_io *io)
{
	if (io->flush)
		dstb_flush_done(io);
	else if (io->req.op == REQ_OP_READ)
		dstb_read_done(io);
	else
		dstb_write_done(io);
}

/**
 * dstb_io_leg_end() - a leg is over
 * @leg:	the leg
 * @status:	how it ended; BLK_STS_TRANSPORT: its node was not there, and may have done it or not
 *
 * A leg that failed takes its node out before the request can be acknowledged: what it missed is
 * never read from there.
 * Context: any.
 */
void dstb_io_leg_end(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_io *io = dstb_leg_io(leg);

	dstb_node_leg_ended(leg, status);
	trace_dstb_leg_end(io->path->set->client.name, leg->node->index, (__force u32)io->req.op,
			   leg->sector, io->req.nr_sectors, blk_status_to_errno(status));
	if (unlikely(!status && is_stale(leg))) {
		/* Once more: from whoever has it now. */
		WRITE_ONCE(io->status, BLK_STS_TRANSPORT);
		WRITE_ONCE(leg->state, LEG_UNUSED);
	} else if (likely(!status)) {
		account_leg(leg);
		WRITE_ONCE(leg->state, LEG_DONE);
		/* The count comes last: request_done() may follow at once. */
		if (count_good_leg(io) >= io->need && io->need && io->req.data != io->req.bio &&
		    !io->zero_pages)
			dstb_write_early_ack(io);
	} else {
		handle_leg_error(leg, status);
	}
	if (atomic_dec_and_test(&io->left))
		request_done(io);
}

/**
 * dstb_io_release_parked() - a new state of the superblocks is recorded, or there will be none
 * @path:	the I/O path of the volume
 *
 * Writes and flushes that waited for it are acknowledged, or wait on, or fail.
 * Context: process, may sleep.
 */
void dstb_io_release_parked(struct dstb_io_path *path)
{
	struct dstb_io *io, *next;
	LIST_HEAD(parked);

	spin_lock_irq(&path->lock);
	list_splice_init(&path->parked, &parked);
	spin_unlock_irq(&path->lock);
	list_for_each_entry_safe(io, next, &parked, range_lock.wait)
		request_done(io);
}
