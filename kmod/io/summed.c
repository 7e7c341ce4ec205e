// SPDX-License-Identifier: GPL-2.0
/*
 * The steps that checksums add to a request. docs/dev/checksums.md has the rules.
 *
 * A read is verified when its leg has ended. A write gives its sums to the cache before its legs
 * start. What can't be done in place is examined in a worker, under the range lock: a block that
 * does not match, and a block of which the request has only a part.
 */
#include <linux/crc32c.h>
#include <linux/highmem.h>

#include "io/io.h"
#include "io/mend.h"

#define BLOCK		DST_DISK_SUM_BLOCK
#define STEP		(DSTB_EXAMINE_BYTES >> SECTOR_SHIFT)
#define AWAY_PAUSE	(HZ / 20)	/* until a request looks again for a holder that is away */

static u64 end_of(const struct dstb_io *io)
{
	return io->address + io->req.nr_sectors;
}

/* Returns the sum of the block at @iter, and advances that. Any context. */
static __always_inline u32 next_sum(const struct bio *bio, struct bvec_iter *iter)
{
	u32 crc = DSTB_SUM_SEED, ends = 0, left;
	struct bio_vec vec;
	void *data;

	for (left = DSTB_SUM_BYTES; left; left -= vec.bv_len) {
		vec = bio_iter_iovec(bio, *iter);
		vec.bv_len = min(vec.bv_len, left);
		data = bvec_kmap_local(&vec);
		crc = crc32c(crc, data, vec.bv_len);
		ends = dstb_sum_ends(ends, data, vec.bv_len);
		kunmap_local(data);
		bio_advance_iter_single(bio, iter, vec.bv_len);
	}
	return dstb_sum_from_crc(crc - ends);
}

/* Returns true if the block at @iter is right, or has no sum for sure. Advances @iter. */
static __always_inline bool next_passes(const struct dstb_io *io, u64 address,
					struct bvec_iter *iter)
{
	bool confirmed = dstb_page_is_confirmed(io->sums);
	u32 sum = dstb_page_sum(io->sums, address);

	if (likely(sum))
		return next_sum(io->req.data, iter) == sum;
	bio_advance_iter(io->req.data, iter, DSTB_SUM_BYTES);
	return confirmed;
}

/* Returns true if the data of a read needs no closer look. Any context. */
bool dstb_read_passes(const struct dstb_io *io)
{
	struct bvec_iter iter = io->req.data->bi_iter;
	u64 address;

	if (unlikely(dstb_splits_block(io->address, io->req.nr_sectors) ||
		     dstb_needs_confirmation(io->path->wi, io->sums, io->address)))
		return false;
	for (address = io->address; iter.bi_size; address += BLOCK)
		if (unlikely(!next_passes(io, address, &iter)))
			return false;
	return true;
}

/* Lets a read whose data has come wait for its sums, if they are on their way. Any context. */
bool dstb_read_awaits_sums(struct dstb_io *io, void (*resume)(struct dstb_sums_waiter *waiter))
{
	if (likely(dstb_page_is_loaded(io->sums, io->address, io->req.nr_sectors)) ||
	    dstb_page_knows(io->sums, io->address, io->req.nr_sectors))
		return false;
	io->sums_waiter.resume = resume;
	return dstb_page_await_load(io->sums, &io->sums_waiter);
}

/* ---- in the worker ---- */

static void examine_work_fn(struct work_struct *work)
{
	struct dstb_io *io = container_of(work, struct dstb_io, work);
	struct dstb_io_path *path = io->path;
	unsigned int noio = memalloc_noio_save();

	io->req.opf &= ~REQ_NOWAIT;
	/* The request may end while this worker still uses the volume. */
	percpu_ref_get(&path->inflight);
	io->later(io);
	percpu_ref_put(&path->inflight);
	memalloc_noio_restore(noio);
}

/* Calls @fn from a worker that may wait for disks and mempools. Any context. */
void dstb_examine_later(struct dstb_io *io, void (*fn)(struct dstb_io *io))
{
	io->later = fn;
	INIT_WORK(&io->work, examine_work_fn);
	queue_work(io->path->wi->sums->wq, &io->work);
}

/* Another block of a disk that has changed one may be wrong, too. So the extent is verified. */
static int mend_for(struct dstb_io *io, struct dstb_mend *mend)
{
	int err = dstb_mend(mend);

	if (mend->repaired || err == -EIO)
		dstb_suspect_report(io->path->wi, io->extent);
	return err;
}

/* The request must not wait with its locks: the resync may need them, so that the node returns. */
static void give_up(struct dstb_io *io, int err)
{
	dstb_io_unlock_range(io);
	if (err == -EAGAIN && !dstb_setting(io->path->set, DST_SET_NO_WAIT)) {
		schedule_timeout_idle(AWAY_PAUSE);
		dstb_io_again(io);
	} else {
		dstb_io_finish(io, err == -EIO ? BLK_STS_MEDIUM : BLK_STS_IOERR);
	}
}

/* Returns the iterator of a request's data from @address to @end, as far as it has that range. */
static struct bvec_iter part_of(const struct dstb_io *io, u64 address, u64 end)
{
	struct bvec_iter iter = io->req.data->bi_iter;

	address = max(address, io->address);
	bio_advance_iter(io->req.data, &iter, (address - io->address) << SECTOR_SHIFT);
	iter.bi_size = (min(end, end_of(io)) - address) << SECTOR_SHIFT;
	return iter;
}

/* Copies the part of a block that a request has, in the direction of its operation. */
static void copy_part(const struct dstb_io *io, u64 address, void *block)
{
	u64 first = max(address, io->address), end = min(address + BLOCK, end_of(io));
	struct bvec_iter iter;
	struct bio_vec vec;

	block += (first - address) << SECTOR_SHIFT;
	if (io->req.op == REQ_OP_WRITE_ZEROES) {
		memset(block, 0, (end - first) << SECTOR_SHIFT);
		return;
	}
	__bio_for_each_segment(vec, io->req.data, iter, part_of(io, first, end)) {
		if (io->req.op == REQ_OP_READ)
			memcpy_to_bvec(&vec, block);
		else
			memcpy_from_bvec(block, &vec);
		block += vec.bv_len;
	}
}

static const struct dstb_node *served_by(const struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_DONE)
			return io->legs[i].node;
	return NULL;
}

static bool has_whole(const struct dstb_io *io, u64 address)
{
	return address >= io->address && address + BLOCK <= end_of(io);
}

/* Gives a read the right version of the next blocks. */
static int examine_step(struct dstb_io *io, u64 address, void *buf)
{
	struct dstb_mend mend = {
		.wi = io->path->wi, .page = io->sums, .address = address, .buf = buf,
		.first = served_by(io),
	};
	u32 whole = 0, i;
	struct bvec_iter iter;
	int err;

	for (i = 0; i < STEP / BLOCK && address < end_of(io); i++, address += BLOCK) {
		iter = part_of(io, address, address + BLOCK);
		whole |= has_whole(io, address) << i;
		if (!has_whole(io, address) || !next_passes(io, address, &iter))
			mend.wanted |= BIT(i);
	}
	err = mend.wanted ? mend_for(io, &mend) : 0;
	for (i = 0; i < STEP / BLOCK && !err; i++)
		if (mend.verified & BIT(i))
			copy_part(io, mend.address + i * BLOCK, buf + i * DSTB_SUM_BYTES);
	/* A bad sector beside those of the read does not fail it. */
	return err ?: mend.unreadable & whole ? -EIO : 0;
}

static void examine_read(struct dstb_io *io)
{
	u64 address = round_down(io->address, BLOCK);
	void *buf;
	int err = 0;

	if (!dstb_io_lock_range(io, dstb_read_examine))
		return;
	if (dstb_needs_confirmation(io->path->wi, io->sums, address))
		err = dstb_page_confirm(io->sums);
	buf = mempool_alloc(&io->path->examine_bufs, GFP_NOIO);
	for (; address < end_of(io) && !err; address += STEP)
		err = examine_step(io, address, buf);
	mempool_free(buf, &io->path->examine_bufs);
	/* Another request may have found a block lost, since this one has read it. */
	if (!err && dstb_read_is_lost(io))
		err = -EIO;
	/* It may have waited for the lock, and has read the disks again. */
	if (!err && !dstb_io_may_read(io->path))
		err = -EAGAIN;
	if (err) {
		give_up(io, err);
		return;
	}
	dstb_io_unlock_range(io);
	dstb_io_finish(io, BLK_STS_OK);
}

/* Ends a read that has its data, but does not pass (C14). Any context. */
void dstb_read_examine(struct dstb_io *io)
{
	dstb_examine_later(io, examine_read);
}

/* Computes the sum of a block of which a write has a part (C8). Returns 0 or -EAGAIN, or -EIO. */
static int sum_edge(struct dstb_io *io, u64 address, void *buf, u32 *sum)
{
	struct dstb_mend mend = {
		.wi = io->path->wi, .page = io->sums, .address = address, .buf = buf, .wanted = 1,
	};
	int err = has_whole(io, address) ? 0 : mend_for(io, &mend);

	*sum = DSTB_SUM_UNKNOWN;
	if (mend.verified) {
		copy_part(io, address, buf);
		*sum = dstb_sum_of(buf);
	}
	/* Only the list of lost sectors can keep the rest from counting as right. */
	return err == -EIO && dstb_block_is_exempt(mend.wi, address) ? 0 : err;
}

/* Sums the blocks of which a locked write has a part. Returns false if the request is gone. */
bool dstb_write_sum_edges(struct dstb_io *io)
{
	u64 first = round_down(io->address, BLOCK), last = round_down(end_of(io) - 1, BLOCK);
	void *buf = mempool_alloc(&io->path->examine_bufs, GFP_NOIO);
	int err = sum_edge(io, first, buf, &io->edge_sums[0]);

	io->edge_sums[1] = io->edge_sums[0];
	if (!err && last != first)
		err = sum_edge(io, last, buf, &io->edge_sums[1]);
	mempool_free(buf, &io->path->examine_bufs);
	io->has_edges = true;
	if (err)
		give_up(io, err);
	return !err;
}

/* ---- writes ---- */

/* Sums the whole blocks in a piece of a write, which has @data; or NULL for zeroes. */
static __always_inline void sum_piece(struct dstb_io *io, u64 address, u32 nr_sectors,
				      const void *data)
{
	u32 skip = min_t(u32, -address % BLOCK, nr_sectors);

	dstb_page_set_from(io->sums, address + skip, (nr_sectors - skip) / BLOCK,
			   data ? data + (skip << SECTOR_SHIFT) : NULL, DSTB_SUM_BUSY);
}

/* Gives the cache the sums of a write whose legs are about to start (C7). Process context. */
void dstb_write_begin_sums(struct dstb_io *io)
{
	const struct bio *copy = io->req.data;
	u64 address = io->address;
	u32 len, i;

	io->sums_busy = true;
	for (i = 0; io->req.copied && i < copy->bi_vcnt; i++, address += len) {
		len = copy->bi_io_vec[i].bv_len >> SECTOR_SHIFT;
		sum_piece(io, address, len, bvec_virt(&copy->bi_io_vec[i]));
	}
	if (!io->req.copied)
		sum_piece(io, address, io->req.nr_sectors, NULL);
	for (i = 0; unlikely(io->has_edges) && i < ARRAY_SIZE(io->edge_sums); i++) {
		address = round_down(i ? end_of(io) - 1 : io->address, BLOCK);
		if (!has_whole(io, address))
			dstb_page_set(io->sums, address, 1, io->edge_sums[i] | DSTB_SUM_BUSY);
	}
}

/* Ends what dstb_write_begin_sums() has begun, before the write leaves its region. Any context. */
void dstb_write_end_sums(struct dstb_io *io, bool ok)
{
	u64 first = round_down(io->address, BLOCK);

	dstb_page_end_write(io->sums, first, DIV_ROUND_UP((u32)(end_of(io) - first), BLOCK), ok);
}
