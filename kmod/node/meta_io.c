// SPDX-License-Identifier: GPL-2.0
/*
 * The module's own I/O on nodes. Each I/O is a request with one leg. Requests of the block device
 * wait for this I/O, so it has its own mempools.
 */
#include <linux/bio.h>
#include <linux/completion.h>
#include <linux/highmem.h>
#include <linux/slab.h>

#include "node/account.h"
#include "node/meta_io.h"

#define POOL_MIN	4 /* I/Os in reserve */

/* An element of the pool. */
struct meta_request {
	struct dstb_request req;
	struct dstb_leg leg;
	struct dstb_meta_io *mio;
	struct dstb_io_batch *batch;
	struct dstb_chunk chunk;
};

/* Data has its own reserves, so that metadata never waits for a node that hangs. */
static bool is_data(const struct dstb_meta_io *mio)
{
	return mio->bulk || mio->for_user || mio->ended;
}

static void end_request(struct dstb_leg *leg, blk_status_t status)
{
	struct meta_request *mr = container_of(leg, struct meta_request, leg);
	struct dstb_node_set *set = leg->node->set;
	struct dstb_io_batch *batch = mr->batch;
	struct dstb_meta_io *mio = mr->mio;

	dstb_throttle_chunk_ended(leg->node->ep, &mr->chunk, !status);
	if (mio->for_user && !status)
		atomic64_inc(&leg->counts->done[op_is_write(mio->op)]);
	dstb_node_leg_ended(leg, status);
	if (status || !mio->bulk)
		WRITE_ONCE(mio->status, status);
	if (status && mio->failed)
		mio->failed(mio);
	if (mio->op == REQ_OP_READ && is_vmalloc_addr(mio->buf))
		invalidate_kernel_vmap_range(mio->buf, mio->nr_sectors << SECTOR_SHIFT);
	if (mr->req.data)
		bio_put(mr->req.data);
	mempool_free(mr, is_data(mio) ? &set->bulk_pool : &set->meta_pool);
	/* This must be last: @batch and @mio may then be freed. */
	if (batch)
		dstb_io_batch_put(batch);
	else
		mio->ended(mio);
}

static struct bio *meta_bio(struct dstb_node_set *set, const struct dstb_meta_io *mio)
{
	u32 bytes = mio->nr_sectors << SECTOR_SHIFT;
	struct bio *bio;

	bio = bio_alloc_bioset(NULL, mio->buf ? PFN_UP(offset_in_page(mio->buf) + bytes) : 0,
			       mio->op, GFP_NOIO, is_data(mio) ? &set->bulk_bios : &set->meta_bios);
	bio->bi_iter.bi_sector = mio->sector;
	if (mio->buf)
		dstb_bio_add_buffer(bio, mio->buf, bytes);
	else
		bio->bi_iter.bi_size = bytes;
	return bio;
}

/* The pace of a resync and the verdict on a slow node follow the I/O of users. */
static void count_for_user(struct dstb_request *req, const struct dstb_node_set *set)
{
	req->bio = NULL;
	req->opf = (req->opf & ~REQ_META) | REQ_IDLE;
	req->nr_legs = set->map.geo.copies;
	req->internal = false;
	req->scratch = req->op == REQ_OP_READ;
}

static blk_opf_t flags_of(const struct dstb_meta_io *mio)
{
	blk_opf_t opf = REQ_SYNC | REQ_META | (mio->fua ? REQ_FUA : 0);

	/* With parity, zeroes take the room for later transactions, which stall without it. */
	if (mio->op == REQ_OP_WRITE_ZEROES && dstb_has_parity(&mio->node->set->map.geo))
		return opf | REQ_NOUNMAP;
	if (!dstb_node_is_thin(mio->node))
		return opf;
	return opf | (mio->bulk && mio->op == REQ_OP_WRITE ? DSTB_REQ_COMPARE : 0);
}

/* Starts @mio, which is @whole or a chunk of it. */
static void meta_start(struct dstb_node_set *set, const struct dstb_meta_io *mio,
		       struct dstb_meta_io *whole, struct dstb_chunk chunk,
		       struct dstb_io_batch *batch)
{
	struct meta_request *mr = mempool_alloc(is_data(mio) ? &set->bulk_pool : &set->meta_pool,
						GFP_NOIO);
	struct bio *bio = mio->op == REQ_OP_FLUSH ? NULL : meta_bio(set, mio);
	struct dstb_leg *leg = &mr->leg;

	if (batch)
		atomic_inc(&batch->left);
	mr->mio = whole;
	mr->chunk = chunk;
	mr->batch = batch;
	mr->req = (struct dstb_request) {
		.end = end_request, .bio = bio, .data = bio, .op = mio->op,
		.opf = flags_of(mio),
		.nr_sectors = bio ? mio->nr_sectors : 0, .nr_legs = 1, .internal = true,
		.unmapped = mio->unmapped, .order = mio->order, .bulk = mio->bulk,
		.reach = mio->always ? DSTB_REACH_ANY :
			 mio->joining ? DSTB_REACH_UP : DSTB_REACH_READY,
	};
	if (mio->for_user)
		count_for_user(&mr->req, set);
	memset(leg, 0, sizeof(*leg));
	leg->req = &mr->req;
	leg->node = mio->node;
	leg->sector = mio->sector;
	leg->started_ns = dstb_meter_start();
	dstb_node_leg_begins(leg);
	if (dstb_leg_may_start(leg))
		dstb_node_start(leg);
	else
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
}

/* Starts an I/O for which no task waits. Process context; may sleep on the mempools. */
void dstb_meta_io_start(struct dstb_meta_io *mio)
{
	meta_start(mio->node->set, mio, mio, (struct dstb_chunk) {}, NULL);
}

/* Sends bulk I/O in chunks, at the pace of its node. It stops after an error. */
static void start_chunks(struct dstb_node_set *set, struct dstb_meta_io *whole,
			 struct dstb_io_batch *batch)
{
	struct dstb_throttle_waiter waiter = { .ep = whole->node->ep, .bulk = whole->bulk };
	u32 left = whole->nr_sectors;
	u32 least = whole->buf ? set->map.geo.block_size >> SECTOR_SHIFT : left;
	struct dstb_meta_io mio = *whole;
	struct dstb_chunk chunk;

	if (mio.op == REQ_OP_WRITE)
		least = dstb_node_chunk(mio.node);
	/* A backlog takes writes at once, and has its own limit. */
	if (mio.op == REQ_OP_READ)
		dstb_throttle_queue(&waiter, DSTB_BULK_READ, left);
	else if (!dstb_node_is_write_behind(mio.node))
		dstb_throttle_queue(&waiter, mio.buf ? DSTB_BULK_WRITE : DSTB_BULK_ZEROES, left);
	for (; left && !READ_ONCE(whole->status); left -= chunk.nr_sectors) {
		chunk = dstb_throttle_next_chunk(&waiter, least, left);
		mio.nr_sectors = chunk.nr_sectors;
		meta_start(set, &mio, whole, chunk, batch);
		mio.sector += chunk.nr_sectors;
		mio.buf += chunk.nr_sectors << SECTOR_SHIFT;
	}
	dstb_throttle_dequeue(&waiter);
}

/* No watch runs before the volume has started. A disk that hangs must not hang the command. */
static void time_out_silent(struct dstb_meta_io *mios, u32 nr)
{
	u32 i;

	for (i = 0; i < nr; i++)
		if (mios[i].node && READ_ONCE(mios[i].status) == BLK_STS_TIMEOUT)
			dstb_endpoint_abort(mios[i].node->ep, "its disk stopped responding", false);
}

static void report_late(const struct dstb_meta_io *mios, u32 nr, struct dstb_deadline *deadline)
{
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES) = {};
	u32 i;

	for (i = 0; i < nr; i++)
		if (mios[i].node && READ_ONCE(mios[i].status) == BLK_STS_TIMEOUT)
			__set_bit(mios[i].node->index, nodes);
	deadline->missed(deadline, nodes);
}

/**
 * dstb_meta_io_run_by() - start I/Os and wait for all of them
 * @set:	the nodes of the volume
 * @mios:	the I/Os; each gets its status. Entries without a node are skipped
 * @nr:		entries in @mios
 * @deadline:	may be NULL, and must be for bulk I/O
 *
 * Context: process, may sleep; bounded by the nodes' own time limits.
 */
void dstb_meta_io_run_by(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr,
			 struct dstb_deadline *deadline)
{
	struct dstb_io_batch batch = {
		.left = ATOMIC_INIT(1),
		.done = COMPLETION_INITIALIZER_ONSTACK(batch.done),
	};
	u32 i;

	for (i = 0; i < nr; i++) {
		if (!mios[i].node)
			continue;
		mios[i].status = BLK_STS_OK;
		if (mios[i].bulk) {
			start_chunks(set, &mios[i], &batch);
		} else {
			mios[i].status = BLK_STS_TIMEOUT; /* until it has ended */
			meta_start(set, &mios[i], &mios[i], (struct dstb_chunk) {}, &batch);
		}
	}
	dstb_io_batch_put(&batch);
	if (deadline) {
		if (wait_for_completion_timeout(&batch.done, dstb_deadline_left(deadline)))
			return;
		report_late(mios, nr, deadline);
	}
	/* A last copy is waited for as long as it hangs. That is no hung task. */
	if (READ_ONCE(set->started)) {
		wait_for_completion_state(&batch.done, TASK_IDLE);
		return;
	}
	while (!wait_for_completion_timeout(&batch.done, dstb_endpoints_timeout(&set->endpoints)))
		time_out_silent(mios, nr);
}

/* As dstb_meta_io_run_by(), without a deadline. */
void dstb_meta_io_run(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr)
{
	dstb_meta_io_run_by(set, mios, nr, NULL);
}

/**
 * dstb_meta_io_run_ordered() - as dstb_meta_io_run(), but tell when ordered requests may follow
 * @set:	the nodes of a volume that has started
 * @mios:	the I/Os; each gets its status. All go to one node, which keeps the order
 * @nr:		entries in @mios
 * @sent:	is called when they have been started
 * @arg:	for @sent
 *
 * Context: process, may sleep; bounded by the nodes' own time limits.
 */
void dstb_meta_io_run_ordered(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr,
			      void (*sent)(void *arg), void *arg)
{
	struct dstb_io_batch batch = { .left = ATOMIC_INIT(1) };
	u32 i;

	init_completion(&batch.done);
	for (i = 0; i < nr; i++) {
		mios[i].order = i == nr - 1 ? DSTB_TURN_BARRIER : DSTB_TURN_ORDERED;
		meta_start(set, &mios[i], &mios[i], (struct dstb_chunk) {}, &batch);
	}
	dstb_io_batch_put(&batch);
	sent(arg);
	wait_for_completion_state(&batch.done, TASK_IDLE);
}

/**
 * dstb_meta_io_at() - as dstb_meta_io_run(), for one disk that need not be a member
 * @ep:		the disk. If it is no member, it takes only reads and durable writes
 * @mios:	the I/Os; each gets the node of the disk, and its status
 * @nr:		entries in @mios
 *
 * Context: process, may sleep.
 */
void dstb_meta_io_at(struct dstb_endpoint *ep, struct dstb_meta_io *mios, u32 nr)
{
	struct dstb_io_batch batch = { .left = ATOMIC_INIT(1) };
	struct dstb_meta_io *mio;

	for (mio = mios; mio < mios + nr; mio++)
		mio->node = ep->node;
	if (ep->node) {
		dstb_meta_io_run(ep->node->set, mios, nr);
		return;
	}
	init_completion(&batch.done);
	for (mio = mios; mio < mios + nr; mio++)
		dstb_endpoint_io_start(&batch, ep, mio->op, mio->sector, mio->nr_sectors, mio->buf,
				       &mio->status);
	dstb_endpoint_io_wait(&batch, ep);
}

/* As dstb_meta_io_one(), for a disk in any state. A member needs its life->lock. */
int dstb_meta_io_disk(struct dstb_endpoint *ep, enum req_op op, u64 sector, u32 nr_sectors,
		      void *buf)
{
	struct dstb_meta_io mio = {
		.op = op, .fua = op == REQ_OP_WRITE, .always = true,
		.sector = sector, .nr_sectors = nr_sectors, .buf = buf,
	};

	dstb_meta_io_at(ep, &mio, 1);
	return blk_status_to_errno(mio.status);
}

/**
 * dstb_meta_io_one() - do one I/O and wait for it
 * @node:	the node
 * @op:		REQ_OP_READ, REQ_OP_WRITE (durable when it ends) or REQ_OP_FLUSH
 * @sector:	from the start of the disk
 * @nr_sectors:	length, at most DSTB_META_IO_SECTORS
 * @buf:	data; kernel memory in whole pages, or from vmalloc()
 *
 * Context: process, may sleep; bounded by the node's own time limits.
 * Return: 0 or a negative errno.
 */
int dstb_meta_io_one(struct dstb_node *node, enum req_op op, u64 sector,
		     u32 nr_sectors, void *buf)
{
	struct dstb_meta_io mio = {
		.node = node, .op = op, .fua = op == REQ_OP_WRITE,
		.sector = sector, .nr_sectors = nr_sectors, .buf = buf,
	};

	dstb_meta_io_run(node->set, &mio, 1);
	return blk_status_to_errno(mio.status);
}

/**
 * dstb_meta_io_init() - create the mempools for the module's own I/O
 * @set:	the nodes of the volume
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_meta_io_exit() in both cases.
 */
int dstb_meta_io_init(struct dstb_node_set *set)
{
	return mempool_init_kmalloc_pool(&set->meta_pool, POOL_MIN, sizeof(struct meta_request)) ?:
	       mempool_init_kmalloc_pool(&set->bulk_pool, 1, sizeof(struct meta_request)) ?:
	       bioset_init(&set->meta_bios, POOL_MIN, 0, BIOSET_NEED_BVECS) ?:
	       bioset_init(&set->bulk_bios, 1, 0, BIOSET_NEED_BVECS);
}

/**
 * dstb_meta_io_exit() - the reverse of dstb_meta_io_init()
 * @set:	the nodes of the volume; no I/O is in flight
 *
 * Context: process, may sleep.
 */
void dstb_meta_io_exit(struct dstb_node_set *set)
{
	bioset_exit(&set->bulk_bios);
	bioset_exit(&set->meta_bios);
	mempool_exit(&set->bulk_pool);
	mempool_exit(&set->meta_pool);
}
