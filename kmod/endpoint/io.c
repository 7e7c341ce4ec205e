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
	struct completion done;
	blk_status_t status;
	struct bio bio;
	struct bio_vec vecs[];
};

/* Returns the jiffies after which a disk that nobody watches counts as hung. Any context. */
unsigned long dstb_endpoints_patience(const struct dstb_endpoints *group)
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

	dstb_endpoint_leg_ended(leg, status);
	io->status = status;
	complete(&io->done);
}

/**
 * dstb_endpoint_io() - do one I/O and wait for it
 * @ep:		the endpoint
 * @op:		REQ_OP_READ, or REQ_OP_WRITE, which is durable when it ends
 * @sector:	from the start of the disk
 * @nr_sectors:	length, at most 1 MiB
 * @buf:	data; kernel memory in whole pages, or from vmalloc()
 *
 * Context: process; sleeps.
 * Return: its status; BLK_STS_TRANSPORT if the endpoint is closed, or does not answer.
 */
blk_status_t dstb_endpoint_io(struct dstb_endpoint *ep, enum req_op op, u64 sector, u32 nr_sectors,
			      void *buf)
{
	u32 bytes = nr_sectors << SECTOR_SHIFT, nr = PFN_UP(offset_in_page(buf) + bytes);
	struct endpoint_io *io __free(kfree) =
		kzalloc(struct_size(io, vecs, nr), GFP_NOIO | __GFP_NOFAIL);

	init_completion(&io->done);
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
	while (!wait_for_completion_timeout(&io->done, dstb_endpoints_patience(ep->group)))
		dstb_endpoint_abort(ep, "its disk stopped responding", false);
	if (op == REQ_OP_READ && is_vmalloc_addr(buf))
		invalidate_kernel_vmap_range(buf, bytes);
	return io->status;
}
