// SPDX-License-Identifier: GPL-2.0
/*
 * What the end of a leg says about its node: that it answers, whether its disk works, and what its
 * cache holds.
 */
#include <linux/wait_bit.h>

#include "node/node.h"

/* If flushes end out of order, the node looks less flushed than it is. That is safe. */
static void note_write(const struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	/* The cache of a local disk can be switched on at any time. */
	struct block_device *bdev = READ_ONCE(node->local.bdev);

	if (leg->req->op == REQ_OP_FLUSH)
		WRITE_ONCE(node->disk.flushed, leg->cached);
	else if (!(leg->req->op == REQ_OP_WRITE && leg->req->opf & REQ_FUA) &&
		 !leg->req->unmapped &&
		 (node->disk.volatile_cache || (bdev && bdev_write_cache(bdev))))
		atomic_inc(&node->disk.cached);
}

/* The last copy stays in sync although its disk fails, so its state does not tell the operator. */
static void note_result(const struct dstb_leg *leg, blk_status_t status)
{
	enum req_op op = leg->req->op;

	/* A healthy disk may refuse a request, and may lack other operations. */
	if (status == BLK_STS_TRANSPORT || status == BLK_STS_AGAIN || status == BLK_STS_INVAL ||
	    status == BLK_STS_NOTSUPP ||
	    (op != REQ_OP_READ && op != REQ_OP_WRITE && op != REQ_OP_FLUSH))
		return;
	/* Another flush may have succeeded meanwhile, only because this one dropped the cache. */
	if (status && op == REQ_OP_FLUSH && leg->unflushed)
		atomic_inc(&leg->node->disk.cached);
	assign_bit(op == REQ_OP_READ ? READ : WRITE, &leg->node->disk.failing, status);
}

/**
 * dstb_node_leg_ended() - account for a leg that has ended
 * @leg:	the leg; it counts as in flight until this returns
 * @status:	its result
 *
 * The end() of each request calls this first.
 * Context: any.
 */
void dstb_node_leg_ended(const struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_node *node = leg->node;

	if (static_branch_unlikely(&dstb_metering) && !status)
		dstb_meter_count(&node->meter, leg->req, leg->started_ns);
	if (leg->req->op != REQ_OP_READ && !status)
		note_write(leg);
	if (unlikely(status || READ_ONCE(node->disk.failing)))
		note_result(leg, status);
	if (likely(status != BLK_STS_TRANSPORT))
		WRITE_ONCE(node->health.answered, jiffies);
	atomic_dec(&node->stats.in_flight);
	smp_mb__after_atomic(); /* count, then check the node: pairs with dstb_node_busy() */
	if (unlikely(!READ_ONCE(node->ready)))
		wake_up_var(node);
}
