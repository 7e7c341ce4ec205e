// SPDX-License-Identifier: GPL-2.0
/*
 * Checks a bio, and makes a request from it. The request goes on in write.c, read.c or flush.c.
 *
 * One submit_bio() makes one request, for the first piece that the policy places. The rest of the
 * bio goes back to the block layer. So each call takes only one element of the mempool, which
 * guarantees progress. A bio holds one inflight reference until it ends or is held.
 *
 * Legs end in any context, mostly softirq. Steps that may sleep run in a worker: the next attempt
 * of a read, the data after a flush, and a write that has waited.
 */
#include <linux/blkdev.h>
#include <linux/slab.h>

#include "io/io.h"
#include "lib/compat.h"
#include "lib/trace.h"
#include "policy/recovery.h"

#define POOL_MIN	64	/* requests in reserve */
#define MAX_ERASING	1024	/* discards and writes of zeroes in flight */
#define CACHE_BYTES	struct_size_t(struct dstb_io, legs, 3)

struct kmem_cache *dstb_io_cache;

static struct dstb_io *io_alloc(struct dstb_io_path *path, struct bio *bio, mempool_t *pool)
{
	gfp_t gfp = bio->bi_opf & REQ_NOWAIT ? GFP_NOWAIT | __GFP_NOWARN : GFP_NOIO;
	struct dstb_io *io = mempool_alloc(pool, gfp);

	if (!io)
		return NULL;
	io->path = path;
	io->req.bio = bio;
	io->req.data = bio;
	io->req.op = bio_op(bio);
	io->req.opf = bio->bi_opf & ~REQ_OP_MASK;
	io->req.nr_sectors = bio_sectors(bio);
	io->start_time = 0;
	io->started_ns = dstb_meter_start();
	io->req.end = dstb_io_leg_end;
	io->req.internal = false;
	io->req.digest = false;
	io->req.joining = false;
	io->req.always = false;
	io->intent.region = NULL;
	io->intent.nr = 0;
	io->range_locked = false;
	io->erases = false;
	io->flush = false;
	io->req.nr_legs = 0;
	atomic_set(&io->good, 0);
	atomic_set(&io->refused, 0);
	io->status = BLK_STS_OK;
	return io;
}

static void flush_start(struct dstb_io_path *path, struct bio *bio)
{
	struct dstb_io *io = io_alloc(path, bio, path->pools.flush);

	if (!io) {
		bio_wouldblock_error(bio);
		percpu_ref_put(&path->inflight);
		return;
	}
	io->flush = true;
	io->req.op = REQ_OP_FLUSH;
	io->req.opf = 0;
	io->req.nr_sectors = 0;
	io->losses = READ_ONCE(path->set->losses_seen);
	dstb_flush_go(io);
}

static void io_set_legs(struct dstb_io *io, const struct dstb_placement *place)
{
	u32 i;

	io->req.nr_legs = place->nr_legs;
	io->req.region = dstb_write_intent_region(io->path->wi, io->req.bio->bi_iter.bi_sector);
	for (i = 0; i < place->nr_legs; i++) {
		struct dstb_leg *leg = &io->legs[i];

		leg->req = &io->req;
		leg->node = io->path->set->nodes[place->legs[i].node];
		leg->sector = place->legs[i].sector;
		leg->state = LEG_UNUSED;
	}
	/* Discarded sectors of a mirror must read the same on all copies. */
	if (io->req.op == REQ_OP_DISCARD && io->path->set->map.layout.copies > 1) {
		io->req.op = REQ_OP_WRITE_ZEROES;
		io->req.opf &= ~REQ_NOUNMAP;
	}
}

/*
 * A local disk splits a request that is too long. An export refuses it. The limit of an export that
 * was never connected is not known.
 */
static u32 max_span_sectors(const struct dstb_io_path *path, u64 sector)
{
	u32 block = path->set->map.layout.block_size >> SECTOR_SHIFT;
	u32 max = DSTB_ZONE - sector % DSTB_ZONE, limit, i;

	for (i = 0; i < path->set->nr_data; i++) {
		limit = READ_ONCE(path->set->nodes[i]->disk.lim.max_write_zeroes_sectors);
		if (!READ_ONCE(path->set->nodes[i]->local.bdev))
			max = min_not_zero(max, round_down(limit, block) ?: path->max_discard);
	}
	return max;
}

static u32 max_request_sectors(const struct dstb_io_path *path, const struct bio *bio)
{
	u32 nr = bio_sectors(bio), max = path->set->max_sectors;
	u64 sector = bio->bi_iter.bi_sector;

	if (bio_op(bio) == REQ_OP_DISCARD && path->wi->bits)
		return min(nr, max_span_sectors(path, sector));
	if (bio_op(bio) == REQ_OP_DISCARD)
		max = path->max_discard;
	else if (bio_op(bio) == REQ_OP_WRITE_ZEROES)
		max = path->max_write_zeroes;
	if (max)
		nr = min(nr, max);
	if (path->set->map.layout.copies > 1)
		nr = min_t(u32, nr, DSTB_GRANULE - (sector & (DSTB_GRANULE - 1)));
	return nr;
}

static void bio_fail(struct dstb_io_path *path, struct bio *bio, blk_status_t status)
{
	bio->bi_status = status;
	bio_endio(bio);
	percpu_ref_put(&path->inflight);
}

static bool must_hold(const struct dstb_io_path *path, const struct bio *bio)
{
	if (bio_op(bio) == REQ_OP_READ)
		return dstb_io_reads_paused(path) || !dstb_io_may_read(path);
	return READ_ONCE(path->set->paused) || dstb_io_lacks_copies(path);
}

/* Returns true if @bio fails instead of waiting. Needs path->lock. */
static bool must_not_wait(const struct dstb_io_path *path, const struct bio *bio)
{
	/* Nothing could end the wait while the volume is being created. */
	if (path->set->client.dead || !path->added || path->park_fails)
		return true;
	return path->set->opts.no_wait && bio_op(bio) != REQ_OP_READ && !path->suspended &&
	       dstb_io_lacks_copies(path);
}

/*
 * Holds a bio until the policy, the lease or enough copies are back, or the pause ends. Fails it if
 * it may not wait. Drops its inflight reference.
 */
static void hold(struct dstb_io_path *path, struct bio *bio)
{
	unsigned long flags;
	bool again;

	if (bio->bi_opf & REQ_NOWAIT) {
		bio_fail(path, bio, BLK_STS_AGAIN);
		return;
	}
	spin_lock_irqsave(&path->lock, flags);
	if (must_not_wait(path, bio)) {
		spin_unlock_irqrestore(&path->lock, flags);
		bio_fail(path, bio, BLK_STS_IOERR);
		return;
	}
	bio_list_add(&path->held, bio);
	path->nr_held++;
	/* The reason to wait may have ended before the bio was in the list. */
	again = !dstb_mapping_lost(&path->set->map) && !must_hold(path, bio);
	spin_unlock_irqrestore(&path->lock, flags);
	if (again)
		queue_work(path->set->workers->submit, &path->held_work);
	percpu_ref_put(&path->inflight);
}

/* Detects the writes of the zero page with which the block layer emulates WRITE_ZEROES. */
static bool repeats_a_page(const struct bio *bio)
{
	const struct bio_vec *vec;

	if (bio->bi_iter.bi_size <= PAGE_SIZE)
		return false;
	vec = __bvec_iter_bvec(bio->bi_io_vec, bio->bi_iter);
	return bio->bi_iter.bi_size > vec->bv_len && vec[0].bv_page == vec[1].bv_page;
}

static bool is_erase(const struct bio *bio)
{
	switch (bio_op(bio)) {
	case REQ_OP_DISCARD:
	case REQ_OP_WRITE_ZEROES:
		return true;
	case REQ_OP_WRITE:
		return repeats_a_page(bio);
	default:
		return false;
	}
}

/*
 * Erases need no pages, so only the semaphore keeps an erase of the whole volume from starting all
 * its requests at once. The wait can't deadlock, as with the mempool: submit_bio_noacct() sends
 * this task's bios for lower devices first.
 */
static struct dstb_io *erase_alloc(struct dstb_io_path *path, struct bio *bio)
{
	struct dstb_io *io;

	if (!(bio->bi_opf & REQ_NOWAIT))
		down(&path->erasing);
	else if (down_trylock(&path->erasing))
		return NULL;
	io = io_alloc(path, bio, path->pools.io);
	if (io)
		io->erases = true;
	else
		up(&path->erasing);
	return io;
}

/* Starts the first piece of a bio, and resubmits the rest. Consumes an inflight reference. */
static void io_start(struct dstb_io_path *path, struct bio *bio)
{
	struct dstb_placement place DSTB_UNINITIALIZED;
	bool erase = is_erase(bio);
	struct bio *rest = NULL;
	struct dstb_io *io;
	int err;

	err = dstb_place(&path->set->map, bio->bi_iter.bi_sector, max_request_sectors(path, bio),
			 &place);
	if (unlikely(err == -EAGAIN)) {
		hold(path, bio);
		return;
	}
	if (unlikely(err)) {
		bio_fail(path, bio, BLK_STS_IOERR);
		return;
	}
	if (place.nr_sectors < bio_sectors(bio)) {
		struct bio *front;

		if (bio->bi_opf & REQ_NOWAIT) {
			bio_fail(path, bio, BLK_STS_AGAIN);
			return;
		}
		front = dstb_bio_split(bio, place.nr_sectors, &path->disk->bio_split);
		if (!front) {
			bio_fail(path, bio, BLK_STS_IOERR);
			return;
		}
		bio_chain(front, bio);
		rest = bio;
		bio = front;
	}
	if (unlikely(erase))
		io = erase_alloc(path, bio);
	else
		io = io_alloc(path, bio, path->pools.io);
	if (!io) {
		bio_fail(path, bio, BLK_STS_AGAIN);
		return;
	}
	if (blk_queue_io_stat(path->disk->queue))
		io->start_time = bio_start_io_acct(bio);
	trace_dstb_io_start(path->set->client.name, (__force u32)io->req.op, bio->bi_iter.bi_sector,
			    io->req.nr_sectors, 0);
	io_set_legs(io, &place);
	if (io->req.op == REQ_OP_READ)
		dstb_read_go(io);
	else
		dstb_write_go(io);
	if (rest)
		submit_bio_noacct(rest);
}

/*
 * A mirror sends a discard as WRITE_ZEROES (volume/limits.c). A node that joined later may have to
 * write these zeroes in full. The volume then refuses discards.
 */
static bool can_discard(const struct dstb_io_path *path)
{
	u32 i;

	for (i = 0; path->set->map.layout.copies > 1 && i < path->set->nr_data; i++) {
		const struct dstb_node *node = path->set->nodes[i];

		if (READ_ONCE(node->data_state) != DSTB_DATA_OUTDATED &&
		    (!node->disk.lim.max_discard_sectors ||
		     READ_ONCE(node->disk.lim.max_write_zeroes_sectors) < path->max_discard))
			return false;
	}
	return true;
}

static blk_status_t check_bio(const struct dstb_io_path *path, const struct bio *bio)
{
	u32 mask = (path->set->map.layout.block_size >> SECTOR_SHIFT) - 1;
	bool writes = op_is_write(bio_op(bio)) && bio_sectors(bio);

	if (unlikely(READ_ONCE(path->set->client.dead) ||
		     (writes && test_bit(0, &path->set->map.faulted))))
		return BLK_STS_IOERR;
	switch (bio_op(bio)) {
	case REQ_OP_READ:
	case REQ_OP_WRITE:
	case REQ_OP_WRITE_ZEROES:
		break;
	case REQ_OP_DISCARD:
		if (can_discard(path))
			break;
		fallthrough;
	default:
		return BLK_STS_NOTSUPP;
	}
	/* The block layer checks the alignment only for request-based drivers. */
	if (unlikely((bio->bi_iter.bi_sector | bio_sectors(bio)) & mask ||
		     (!bio_sectors(bio) && !(bio->bi_opf & REQ_PREFLUSH))))
		return BLK_STS_INVAL;
	return BLK_STS_OK;
}

/**
 * dstb_submit_bio() - start, hold or fail a bio of the block device
 * @path:	the I/O path of the volume
 * @bio:	the new bio
 *
 * Context: process.
 */
void dstb_submit_bio(struct dstb_io_path *path, struct bio *bio)
{
	blk_status_t status;

	while (unlikely(!percpu_ref_tryget_live(&path->inflight)))
		if (dstb_io_frozen(path, bio))
			return;
	status = check_bio(path, bio);
	if (unlikely(status))
		bio_fail(path, bio, status);
	else if (unlikely(must_hold(path, bio)))
		hold(path, bio);
	else if (bio->bi_opf & REQ_PREFLUSH)
		flush_start(path, bio);
	else
		io_start(path, bio);
}

static struct bio_list take_bios(struct dstb_io_path *path, struct bio_list *list)
{
	struct bio_list bios = BIO_EMPTY_LIST;

	spin_lock_irq(&path->lock);
	bio_list_merge_init(&bios, list);
	spin_unlock_irq(&path->lock);
	return bios;
}

/* Allocates requests, so it must not run on the workqueue that ends requests. */
static void flushed_work_fn(struct work_struct *work)
{
	struct dstb_io_path *path = container_of(work, struct dstb_io_path, flushed_work);
	struct bio_list bios = take_bios(path, &path->flushed);
	struct bio *bio;

	/* Each bio still has the inflight reference of its flush. */
	while ((bio = bio_list_pop(&bios)))
		io_start(path, bio);
}

/* Erases may wait long for the semaphore. Their own work keeps them from delaying other bios. */
static void erase_work_fn(struct work_struct *work)
{
	struct dstb_io_path *path = container_of(work, struct dstb_io_path, erase_work);
	struct bio_list erases = take_bios(path, &path->erases);
	struct bio *bio;

	while ((bio = bio_list_pop(&erases)))
		dstb_submit_bio(path, bio);
}

/**
 * dstb_io_release_held() - resubmit the held bios; they fail if the volume is dead
 * @path:	the I/O path of the volume
 *
 * Context: process, may sleep. The caller has an inflight reference, or submissions have ended.
 */
void dstb_io_release_held(struct dstb_io_path *path)
{
	struct bio_list held = take_bios(path, &path->held), erases = BIO_EMPTY_LIST;
	struct bio *bio;
	u32 nr = 0;

	while ((bio = bio_list_pop(&held))) {
		if (is_erase(bio))
			bio_list_add(&erases, bio);
		else
			dstb_submit_bio(path, bio);
		nr++;
	}
	spin_lock_irq(&path->lock);
	path->nr_held -= nr;
	if (!bio_list_empty(&erases)) {
		bio_list_merge(&path->erases, &erases);
		queue_work(path->set->workers->submit, &path->erase_work);
	}
	spin_unlock_irq(&path->lock);
}

/* With a constructor, init_on_alloc clears a request once, not for each I/O. */
static void clear_io(void *io)
{
	memset(io, 0, CACHE_BYTES);
}

/* mempool_alloc_slab() refuses a cache with a constructor. */
static void *cache_alloc(gfp_t gfp, void *cache)
{
	return kmem_cache_alloc(cache, gfp);
}

static void cache_free(void *io, void *cache)
{
	kmem_cache_free(cache, io);
}

/**
 * dstb_io_cache_create() - create dstb_io_cache, for requests with up to three legs
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM.
 */
int dstb_io_cache_create(void)
{
	dstb_io_cache = kmem_cache_create("dstb_io", CACHE_BYTES, 0, SLAB_HWCACHE_ALIGN, clear_io);
	return dstb_io_cache ? 0 : -ENOMEM;
}

/**
 * dstb_io_pools_create() - create the mempools of requests
 * @pools:	gets the mempools
 * @copies:	legs of a request
 * @nodes:	legs of a flush
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_io_pools_free() in both cases.
 */
int dstb_io_pools_create(struct dstb_io_pools *pools, u32 copies, u32 nodes)
{
	struct dstb_io *io;

	if (struct_size(io, legs, copies) <= CACHE_BYTES)
		pools->io = mempool_create(POOL_MIN, cache_alloc, cache_free, dstb_io_cache);
	else
		pools->io = mempool_create_kmalloc_pool(POOL_MIN, struct_size(io, legs, copies));
	pools->flush = mempool_create_kmalloc_pool(2, struct_size(io, legs, nodes));
	return pools->io && pools->flush ? 0 : -ENOMEM;
}

/**
 * dstb_io_pools_free() - the reverse of dstb_io_pools_create()
 * @pools:	the mempools; no element is in use
 *
 * Context: process, may sleep.
 */
void dstb_io_pools_free(struct dstb_io_pools *pools)
{
	mempool_destroy(pools->flush);
	mempool_destroy(pools->io);
}

/**
 * dstb_io_init() - set up the lists and mempools of an I/O path
 * @path:	the I/O path of the volume; nodes and layout are known
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_io_exit() in both cases.
 */
int dstb_io_init(struct dstb_io_path *path)
{
	int err;

	dstb_range_lock_init(&path->range_lock);
	sema_init(&path->erasing, MAX_ERASING);
	bio_list_init(&path->held);
	bio_list_init(&path->flushed);
	bio_list_init(&path->erases);
	INIT_WORK(&path->erase_work, erase_work_fn);
	INIT_WORK(&path->flushed_work, flushed_work_fn);
	spin_lock_init(&path->later.lock);
	INIT_LIST_HEAD(&path->later.waiting);
	INIT_LIST_HEAD(&path->parked);
	err = dstb_io_pools_create(&path->pools, path->set->map.layout.copies, path->set->nr_data);
	if (!err && path->set->map.layout.copies > 1)
		err = dstb_write_zeroes_init(path);
	return err;
}

/**
 * dstb_io_exit() - the reverse of dstb_io_init()
 * @path:	the I/O path of the volume; no request is in flight
 *
 * Context: process, may sleep.
 */
void dstb_io_exit(struct dstb_io_path *path)
{
	kfree(path->zeroes);
	dstb_io_pools_free(&path->pools);
	dstb_meter_free(&path->meter);
}
