// SPDX-License-Identifier: GPL-2.0
/*
 * The end of a leg: what its status means for its node and its request.
 */
#include <linux/blkdev.h>

#include "io/io.h"
#include "lib/trace.h"
#include "node/account.h"

#define HEDGED_READS	4096	/* reads that are hedged after a late one */

/*
 * Returns true if the node was lost after the read chose it. It may have returned without the data
 * before it served the read (R2).
 */
static bool is_stale(const struct dstb_leg *leg)
{
	return dstb_leg_is_choice(leg) && dstb_node_gen(leg->node) != leg->sync_gen;
}

/* Returns true if the request did not suit a healthy disk, which is the submitter's problem. */
static bool is_refusal(const struct dstb_leg *leg, blk_status_t status)
{
	return leg->req->op != REQ_OP_FLUSH && (status == BLK_STS_AGAIN || status == BLK_STS_INVAL);
}

static void account_leg(struct dstb_leg *leg)
{
	if (leg->req->op != REQ_OP_READ) {
		atomic64_inc(&leg->counts->done[WRITE]);
		return;
	}
	atomic64_inc(&leg->counts->done[READ]);
	if (leg->req->nr_legs > 1 && unlikely(dstb_endpoint_read_ended(leg)))
		WRITE_ONCE(dstb_leg_io(leg)->path->hedge_credit, HEDGED_READS);
}

static void handle_leg_error(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_io *io = dstb_leg_io(leg);
	bool away = status == BLK_STS_TRANSPORT;

	if (away) {
		/* A leg for a suspended node was never sent, so it is no error of the node. */
		if (!dstb_life_is_suspended(dstb_life_state(leg->node)))
			atomic64_inc(&leg->node->ep->stats.errors);
	} else if (is_refusal(leg, status)) {
		atomic_inc(&io->refused);
	} else if (status == BLK_STS_NOSPC && op_is_write(io->req.op)) {
		/* The node leaves only if another copy takes the write: fail_others(). */
		atomic64_inc(&leg->node->ep->stats.errors);
	} else {
		atomic64_inc(&leg->node->ep->stats.errors);
		/* The cause may lie beside the write, as in the chunk of a thin disk. */
		if (!io->flush && op_is_write(io->req.op) && io->intent.region)
			dstb_missed_set(io->path->wi, io->req.region);
		away = dstb_leg_failed(leg, status);
		if (io->flush && dstb_node_flush_failed(leg->node))
			dstb_write_intent_flush_failed(io->path->wi);
	}
	leg->error = status;
	WRITE_ONCE(io->status, status);
	/* The node is out of service. If it returns in sync, it gets a write or a flush again. */
	WRITE_ONCE(leg->state, away && io->req.op != REQ_OP_READ ? LEG_UNUSED : LEG_FAILED);
}

/*
 * The first good leg of a write samples set->losses for lost_meanwhile(). An earlier loss is
 * harmless, because the legs were only waiting then.
 */
static void count_good_leg(struct dstb_io *io)
{
	/* Sample before the leg counts, so that each later loss is noticed. */
	u32 losses = atomic_read(&io->path->set->losses);

	if (atomic_inc_return(&io->good) == 1 && !io->flush)
		WRITE_ONCE(io->losses, losses);
}

/* All legs of a request have ended. */
static void request_done(struct dstb_io *io)
{
	if (io->flush)
		dstb_flush_done(io);
	else if (io->req.op != REQ_OP_READ)
		dstb_write_done(io);
	else if (unlikely(io->req.scratch))
		dstb_attempt_done(io);
	else
		dstb_read_done(io);
}

/*
 * The end() of all requests of the block device. Any context. A failed leg takes its node out of
 * service before the request can be acknowledged, so no read gets the old data from there.
 */
void dstb_io_leg_end(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_io *io = dstb_leg_io(leg);

	dstb_node_leg_ended(leg, status);
	trace_dstb_leg_end(io->path->set->client.name, leg->node->number, (__force u32)io->req.op,
			   leg->sector, io->req.nr_sectors, blk_status_to_errno(status));
	if (unlikely(!status && is_stale(leg))) {
		/* Repeat the read on a node that has the data now. */
		WRITE_ONCE(io->status, BLK_STS_TRANSPORT);
		WRITE_ONCE(leg->state, LEG_UNUSED);
	} else if (likely(!status)) {
		account_leg(leg);
		WRITE_ONCE(leg->state, LEG_DONE);
		count_good_leg(io);
	} else {
		handle_leg_error(leg, status);
	}
	if (atomic_dec_and_test(&io->left))
		request_done(io);
}

/**
 * dstb_io_release_parked() - check the parked requests again
 * @path:	the I/O path of the volume
 *
 * Call this after a commit, or when none will come. Each request succeeds, fails or is parked
 * again.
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
