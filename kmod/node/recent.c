// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the recent writes of the export of a node, and tells it to forget them (C18). These legs do
 * not reach the disk, so their results and times say nothing about the node.
 */
#include <linux/highmem.h>
#include <linux/slab.h>

#include "node/account.h"

struct recent_io {
	struct dstb_request req;
	struct dstb_leg leg;
	struct dstb_io_batch batch;
	blk_status_t status;
};

static void end_leg(struct dstb_leg *leg, blk_status_t status)
{
	struct recent_io *io = container_of(leg, struct recent_io, leg);

	dstb_endpoint_leg_ended(leg, status);
	io->status = status;
	dstb_io_batch_put(&io->batch);
}

/* Returns BLK_STS_NOTSUPP if the node has no export that keeps recent writes. */
static blk_status_t run(struct dstb_node *node, enum req_op op, struct bio *bio,
			enum dstb_reach reach)
{
	struct recent_io io = {
		.req = {
			.end = end_leg, .bio = bio, .data = bio, .op = op, .nr_legs = 1,
			.nr_sectors = bio ? bio_sectors(bio) : 0,
			.internal = true, .unmapped = true, .reach = reach,
		},
		.leg = { .req = &io.req, .node = node },
		.batch.left = ATOMIC_INIT(2),
	};

	init_completion(&io.batch.done);
	dstb_node_leg_begins(&io.leg);
	if (dstb_leg_may_start(&io.leg))
		io.leg.ep->ops->start(&io.leg);
	else
		dstb_leg_end(&io.leg, BLK_STS_TRANSPORT);
	/* No watch runs before the volume has started. */
	if (READ_ONCE(node->set->started)) {
		dstb_io_batch_put(&io.batch);
		wait_for_completion_state(&io.batch.done, TASK_IDLE);
	} else {
		dstb_endpoint_io_wait(&io.batch, node->ep);
	}
	return io.status;
}

/**
 * dstb_node_read_recent() - get the recent writes of the export of a node
 * @node:	the node. It is open as the writer and up, but need not be ready
 *
 * Context: process, sleeps; bounded by the node's own time limits.
 * Return: a filter for dstb_recent_has() and kvfree(); or NULL, which means everything.
 */
void *dstb_node_read_recent(struct dstb_node *node)
{
	const u32 nr_vecs = PFN_UP(DST_WIRE_RECENT_BYTES) + 1;
	struct bio_vec *vecs __free(kfree) = kcalloc(nr_vecs, sizeof(*vecs), GFP_KERNEL);
	void *filter __free(kvfree) = kvmalloc(DST_WIRE_RECENT_BYTES, GFP_KERNEL | __GFP_NOWARN);
	struct bio bio;

	if (!vecs || !filter)
		return NULL;
	bio_init(&bio, NULL, vecs, nr_vecs, DSTB_OP_RECENT);
	dstb_bio_add_buffer(&bio, filter, DST_WIRE_RECENT_BYTES);
	if (run(node, DSTB_OP_RECENT, &bio, DSTB_REACH_UP))
		return NULL;
	if (is_vmalloc_addr(filter))
		invalidate_kernel_vmap_range(filter, DST_WIRE_RECENT_BYTES);
	return_ptr(filter);
}

/**
 * dstb_node_forget_recent() - make an export forget the writes from before the previous such order
 * @node:	the node
 *
 * A write-behind copy gets no order: that would overtake the sums in its backlog.
 *
 * Context: process, sleeps; bounded by the node's own time limits. Needs no memory.
 * Return: true if the export has done it, or keeps no recent writes. After false it may have, too.
 */
bool dstb_node_forget_recent(struct dstb_node *node)
{
	blk_status_t status;

	if (dstb_node_is_write_behind(node))
		return false;
	status = run(node, DSTB_OP_FORGET, NULL, DSTB_REACH_READY);
	return !status || status == BLK_STS_NOTSUPP;
}
