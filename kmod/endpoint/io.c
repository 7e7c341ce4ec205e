// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes a disk that is no member of a volume. No request waits for this I/O, so it needs
 * no reserve of memory. No watch looks after the disk, so it has a time limit of its own.
 */
#include <linux/highmem.h>
#include <linux/slab.h>

#include "endpoint/timing.h"

#define PATIENCE_MS	10000 /* unless --io-timeout is given */

struct endpoint_io {
	struct dstb_request req;
	struct dstb_leg leg;
	struct dstb_io_batch *batch;
	blk_status_t *status;
	void *buf;
	struct bio bio;
	struct bio_vec vecs[];
};

/* Returns the jiffies after which a disk that nobody watches counts as hung. Any context. */
unsigned long dstb_endpoints_timeout(const struct dstb_endpoints *group)
{
	u32 ms = READ_ONCE(group->settings->of[DST_SET_IO_TIMEOUT_MS]);

	return msecs_to_jiffies(ms ?: PATIENCE_MS);
}

/* Adds kernel memory, which may be from vmalloc(), to a bio with a vector for each page. */
void dstb_bio_add_buffer(struct bio *bio, void *buf, u32 bytes)
{
	bool mapped = is_vmalloc_addr(buf);
	u32 len;

	if (mapped)
		flush_kernel_vmap_range(buf, bytes);
	for (; bytes; buf += len, bytes -= len) {
		len = min_t(u32, bytes, PAGE_SIZE - offset_in_page(buf));
		__bio_add_page(bio, mapped ? vmalloc_to_page(buf) : virt_to_page(buf), len,
			       offset_in_page(buf));
	}
}

static void end_leg(struct dstb_leg *leg, blk_status_t status)
{
	struct endpoint_io *io = container_of(leg, struct endpoint_io, leg);
	struct dstb_io_batch *batch = io->batch;

	dstb_endpoint_leg_ended(leg, status);
	if (io->req.op == REQ_OP_READ && is_vmalloc_addr(io->buf))
		invalidate_kernel_vmap_range(io->buf, io->req.nr_sectors << SECTOR_SHIFT);
	*io->status = status;
	kfree(io);
	dstb_io_batch_put(batch);
}

/**
 * dstb_endpoint_io_start() - start one I/O
 * @batch:	counts it, for dstb_endpoint_io_wait()
 * @ep:		the endpoint
 * @op:		REQ_OP_READ, or REQ_OP_WRITE, which is durable when it ends
 * @sector:	from the start of the disk
 * @nr_sectors:	length, at most 1 MiB
 * @buf:	data; kernel memory in whole pages, or from vmalloc()
 * @status:	gets the result; BLK_STS_TRANSPORT if the endpoint is closed, or does not answer
 *
 * Context: process, may sleep.
 */
void dstb_endpoint_io_start(struct dstb_io_batch *batch, struct dstb_endpoint *ep, enum req_op op,
			    u64 sector, u32 nr_sectors, void *buf, blk_status_t *status)
{
	u32 bytes = nr_sectors << SECTOR_SHIFT, nr = PFN_UP(offset_in_page(buf) + bytes);
	struct endpoint_io *io = kzalloc(struct_size(io, vecs, nr), GFP_NOIO | __GFP_NOFAIL);

	atomic_inc(&batch->left);
	io->batch = batch;
	io->status = status;
	io->buf = buf;
	bio_init(&io->bio, NULL, io->vecs, nr, op);
	dstb_bio_add_buffer(&io->bio, buf, bytes);
	io->req = (struct dstb_request) {
		.end = end_leg, .bio = &io->bio, .data = &io->bio, .op = op,
		.opf = REQ_SYNC | REQ_META | (op == REQ_OP_WRITE ? REQ_FUA : 0),
		.nr_sectors = nr_sectors, .nr_legs = 1, .internal = true, .reach = DSTB_REACH_ANY,
	};
	io->leg.req = &io->req;
	io->leg.sector = sector;
	io->leg.started_ns = dstb_meter_start();
	dstb_endpoint_leg_begins(ep, &io->leg, false);
	ep->ops->start(&io->leg);
}

/* Sleeps until the I/Os of a batch have ended. All of them went to @ep. */
void dstb_endpoint_io_wait(struct dstb_io_batch *batch, struct dstb_endpoint *ep)
{
	dstb_io_batch_put(batch);
	while (!wait_for_completion_timeout(&batch->done, dstb_endpoints_timeout(ep->group)))
		dstb_endpoint_abort(ep, "its disk stopped responding", false);
}
