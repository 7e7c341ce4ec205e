// SPDX-License-Identifier: GPL-2.0
/*
 * Checks a bio, and makes a request from it. The request goes on in write.c, read.c or flush.c.
 *
 * One submit_bio() makes one request, for the fragment in its first extent. The rest of the
 * bio goes back to the block layer. So each call takes only one element of the mempool, which
 * guarantees progress. A bio holds one inflight reference until it ends or is held.
 *
 * Legs end in any context, mostly softirq. Steps that may sleep run in a worker: the next attempt
 * of a read, the data after a flush, and a write that has waited.
 */
#include <linux/blkdev.h>
#include <linux/slab.h>

#include "io/io.h"
#include "lib/alignment.h"
#include "lib/compat.h"
#include "lib/trace.h"
#include "lib/wait.h"
#include "node/last_holders.h"

#define POOL_MIN	64	/* requests in reserve */
#define MAX_WORKERS	16	/* a burst of requests must not start a thread for each */
#define MAX_ERASING	1024	/* discards and writes of zeroes in flight */
#define MAX_WANTED	(SZ_64M >> SECTOR_SHIFT)	/* most of a bio to zero at a time */
#define CACHE_BYTES	struct_size_t(struct dstb_io, legs, 4)

static_assert(DSTB_GRANULE <= DSTB_MIN_ZEROES);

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
	io->req.copied = false;
	io->req.scratch = false;
	io->req.reach = DSTB_REACH_READY;
	io->req.unmapped = false;
	io->req.order = DSTB_TURN_ANY;
	io->intent.region = NULL;
	io->sums = NULL;
	io->has_edges = false;
	io->sums_busy = false;
	io->whole.bi_size = 0;
	io->extent = DSTB_NO_EXTENT;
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

/* Detects the writes of the zero page with which the block layer emulates WRITE_ZEROES. */
static bool repeats_a_page(const struct bio *bio)
{
	const struct bio_vec *vec;

	if (bio->bi_iter.bi_size <= PAGE_SIZE)
		return false;
	vec = __bvec_iter_bvec(bio->bi_io_vec, bio->bi_iter);
	return bio->bi_iter.bi_size > vec->bv_len && vec[0].bv_page == vec[1].bv_page;
}

static __always_inline bool is_erase(const struct bio *bio)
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

/**
 * struct fragment - the start of a bio, as far as one request serves it
 * @address:	of its first sector
 * @nr_sectors:	its length
 * @extent:	whose extent lock it holds shared, or DSTB_NO_EXTENT
 * @entry:	of that extent; NULL if no disk gets the request
 * @nr_legs:	the holders in @entry
 * @sums:	the pinned page with its sums, or NULL
 * @copy:	the private pages of a write, or NULL
 */
struct fragment {
	u64 address;
	u32 nr_sectors;
	u32 extent;
	const struct dst_disk_extent *entry;
	u32 nr_legs;
	struct dstb_sums_page *sums;
	struct bio *copy;
};

static struct dstb_node *holder(const struct dstb_io_path *path, const struct fragment *fragment,
				u32 i)
{
	return path->set->nodes[dstb_slot_node(le32_to_cpu(fragment->entry->slots[i]))];
}

/* Returns the sectors in which all holders in service take zeroes at no cost; 0 if one can't. */
static u32 zeroing_unit(const struct dstb_io_path *path, const struct fragment *fragment)
{
	const struct dstb_node *node;
	u32 unit = 1, i;

	for (i = 0; i < fragment->nr_legs; i++) {
		node = holder(path, fragment, i);
		if (!dstb_node_is_awaited(node))
			continue;
		if (dstb_node_zeroes_slowly(node) ||
		    (dstb_node_is_thin(node) && !dstb_thin_chunk(&node->ep->disk.lim)))
			return 0;
		if (dstb_node_is_thin(node))
			unit = max(unit, dstb_node_chunk(node));
	}
	return unit;
}

/*
 * After a discard, a disk may return anything. So the holders get zeroes instead. Where these would
 * take time or room, the discard is ignored.
 */
static noinline void limit_discard(const struct dstb_io_path *path, struct fragment *fragment)
{
	u32 unit = zeroing_unit(path, fragment), offset = fragment->address & (unit - 1);

	if (!unit) {
		fragment->entry = NULL;
	} else if (offset || fragment->nr_sectors < unit) {
		fragment->nr_sectors = min(fragment->nr_sectors, unit - offset);
		fragment->entry = NULL;
	} else {
		fragment->nr_sectors = round_down(fragment->nr_sectors, unit);
	}
	/* Zeroes have no FUA, and no user flushes a shared volume. A power loss would undo them. */
	if (path->set->write_through &&
	    !dstb_lost_awaits_write(&path->wi->damage->lost, fragment->address,
				    fragment->nr_sectors))
		fragment->entry = NULL;
}

/* Shortens a fragment of a written extent to what one request can do. */
static void limit(const struct dstb_io_path *path, enum req_op op, struct fragment *fragment)
{
	u32 max = READ_ONCE(path->set->max_sectors);

	if (fragment->nr_legs > 1 || path->wi->sums->on)
		max = min_t(u32, max, DSTB_GRANULE - (fragment->address & (DSTB_GRANULE - 1)));
	fragment->nr_sectors = min(fragment->nr_sectors, max);
	if (unlikely(op == REQ_OP_DISCARD))
		limit_discard(path, fragment);
}

/* Returns true if a bio can't leave a subextent unwritten. */
static bool needs_slots(const struct dstb_io_path *path, const struct bio *bio)
{
	/* Without a lease, another machine may have written the subextent. */
	if (bio_op(bio) == REQ_OP_WRITE_ZEROES)
		return bio->bi_opf & REQ_NOUNMAP || !dstb_io_may_read(path);
	return bio_op(bio) == REQ_OP_WRITE;
}

/*
 * Asks for all unwritten subextents of a bio that must wait, so that they share a commit. Returns
 * -EAGAIN.
 */
static noinline int want_subextents(struct dstb_io_path *path, const struct bio *bio)
{
	const struct dstb_map *map = &path->set->map;
	u64 start = bio->bi_iter.bi_sector;
	struct dstb_span span;
	u32 extent, subextents;
	bool any = false;

	if (!needs_slots(path, bio))
		return -EAGAIN;
	dstb_span_init(&span, &map->geo, start, start + min_t(u32, bio_sectors(bio), MAX_WANTED));
	for (extent = span.first; extent < span.last; extent++) {
		subextents = dstb_span_subextents(&span, extent, false);
		/* Without the extent lock, the entry is only a hint. The fill reads it again. */
		subextents &= ~data_race(dstb_map_written(map, extent));
		/* This is only a hint, too. */
		if (!subextents || data_race(dstb_map_has_lost_subextents(map, extent)))
			continue;
		dstb_extent_lock_want(&path->wi->locks, extent, DSTB_LOCK_FILL, subextents);
		any |= dstb_extent_lock_reason(&path->wi->locks, extent) == DSTB_LOCK_FILL;
	}
	if (any)
		dstb_extent_locks_kick(&path->wi->locks);
	return -EAGAIN;
}

/* Releases the lock of an extent whose holders can't serve a request now. Returns -EBUSY. */
static noinline int wait_for_copies(struct dstb_io_path *path, u32 extent)
{
	dstb_extent_unlock_shared(&path->wi->locks, extent);
	return -EBUSY;
}

/* A write to an unwritten subextent waits until that is zeroed. Returns as look_up(). */
static noinline int find_unwritten(struct dstb_io_path *path, const struct bio *bio, u32 extent)
{
	bool lost = dstb_map_has_lost_subextents(&path->set->map, extent), failed;

	if (!lost && !needs_slots(path, bio))
		return 0;
	if (!lost && dstb_nodes_access(path->set, extent, true))
		return wait_for_copies(path, extent);
	failed = dstb_extent_lock_take_failure(&path->wi->locks, extent);
	dstb_extent_unlock_shared(&path->wi->locks, extent);
	return lost ? -ENODATA : failed ? -EIO : want_subextents(path, bio);
}

/* The rest of look_up() with parity. A discard of less than a subextent is ignored. */
static noinline int look_up_shards(struct dstb_io_path *path, struct bio *bio,
				   struct fragment *fragment)
{
	const struct dstb_map *map = &path->set->map;
	u64 end = fragment->address + dstb_map_alike(map, fragment->address);
	bool write = bio_op(bio) != REQ_OP_READ;

	fragment->nr_sectors = min(bio_end_sector(bio), dstb_sector_of(&map->geo, end)) -
			       bio->bi_iter.bi_sector;
	if (!dstb_map_has_data(map, fragment->address))
		return find_unwritten(path, bio, fragment->extent);
	if (bio_op(bio) == REQ_OP_DISCARD)
		return 0;
	if (dstb_nodes_access(path->set, fragment->extent, write))
		return wait_for_copies(path, fragment->extent);
	dstb_extent_count_access(&path->wi->locks, fragment->extent, write);
	fragment->entry = dstb_map_entry(map, fragment->extent);
	fragment->nr_sectors =
		path->coding->cut(path, bio, fragment->address, fragment->nr_sectors);
	return 0;
}

/*
 * Finds the first fragment of a bio. Returns 0; -EAGAIN if it must wait for the extent lock of
 * fragment->extent, or -EBUSY for its copies; -ENODATA if that extent is lost; or -EIO.
 */
static __always_inline int look_up(struct dstb_io_path *path, struct bio *bio,
				   struct fragment *fragment, bool coded)
{
	const struct dstb_map *map = &path->set->map;
	struct dstb_extent_locks *locks = &path->wi->locks;
	enum req_op op = bio_op(bio);
	u64 run;

	fragment->address = coded ? dstb_address_of(&map->geo, bio->bi_iter.bi_sector, &run) :
				    dstb_copy_address(&map->geo, bio->bi_iter.bi_sector, &run);
	fragment->entry = NULL;
	if (unlikely(op == REQ_OP_DISCARD)) {
		int done = dstb_trim(path, bio, &fragment->extent);

		fragment->nr_sectors = done;
		if (done > 0)
			fragment->extent = DSTB_NO_EXTENT;
		if (done)
			return min(done, 0);
	}
	fragment->extent = fragment->address >> map->geo.shift;
	fragment->nr_sectors = min_t(u64, bio_sectors(bio), run);
	if (unlikely(!dstb_extent_trylock_shared(locks, fragment->extent)))
		return want_subextents(path, bio);
	if (coded)
		return look_up_shards(path, bio, fragment);
	if (dstb_map_written(map, fragment->extent) != dstb_all_subextents(&map->geo)) {
		fragment->nr_sectors = min_t(u64, fragment->nr_sectors,
					     dstb_map_alike(map, fragment->address));
		if (!dstb_map_has_data(map, fragment->address))
			return find_unwritten(path, bio, fragment->extent);
	}
	if (unlikely(READ_ONCE(path->set->shortage.some_wait)) &&
	    dstb_nodes_access(path->set, fragment->extent, op != REQ_OP_READ))
		return wait_for_copies(path, fragment->extent);
	dstb_extent_count_access(locks, fragment->extent, op != REQ_OP_READ);
	fragment->entry = dstb_map_entry(map, fragment->extent);
	fragment->nr_legs = 1;
	while (fragment->nr_legs < map->geo.width &&
	       le32_to_cpu(fragment->entry->slots[fragment->nr_legs]) != DST_DISK_NO_SLOT)
		fragment->nr_legs++;
	limit(path, op, fragment);
	return 0;
}

static __always_inline void io_go(struct dstb_io *io, const struct fragment *fragment, bool coded)
{
	const struct dstb_geometry *geo = &io->path->set->map.geo;
	u64 offset = fragment->address & (dstb_extent_sectors(geo, 1) - 1);
	u32 i;

	io->address = fragment->address;
	io->extent = fragment->extent;
	if (!fragment->entry) {
		if (io->req.op == REQ_OP_READ)
			zero_fill_bio(io->req.bio);
		dstb_io_finish(io, BLK_STS_OK);
		return;
	}
	io->req.region = dstb_write_intent_region(io->path->wi, fragment->address);
	if (coded) {
		io->path->coding->start(io);
		return;
	}
	io->sums = fragment->sums;
	if (fragment->copy) {
		bio_copy_data(fragment->copy, io->req.bio);
		io->req.data = fragment->copy;
		io->req.copied = true;
	}
	io->req.nr_legs = fragment->nr_legs;
	for (i = 0; i < fragment->nr_legs; i++) {
		struct dstb_leg *leg = &io->legs[i];

		leg->req = &io->req;
		leg->node = holder(io->path, fragment, i);
		leg->sector =
			dstb_slot_sector(geo, le32_to_cpu(fragment->entry->slots[i])) + offset;
		leg->state = LEG_UNUSED;
	}
	if (io->req.op == REQ_OP_READ) {
		if (fragment->nr_legs > 1)
			dstb_hedge_read(io);
		else
			dstb_read_go(io);
		return;
	}
	if (unlikely(io->req.op == REQ_OP_DISCARD)) {
		io->req.op = REQ_OP_WRITE_ZEROES;
		io->req.opf &= ~REQ_NOUNMAP;
	}
	dstb_write_go(io);
}

static void fragment_fail(struct dstb_io_path *path, struct bio *bio,
			  const struct fragment *fragment)
{
	if (fragment->sums)
		dstb_page_put(fragment->sums);
	if (fragment->copy)
		dstb_write_copy_free(path, fragment->copy);
	if (fragment->extent != DSTB_NO_EXTENT)
		dstb_extent_unlock_shared(&path->wi->locks, fragment->extent);
	dstb_bio_fail(path, bio, bio->bi_opf & REQ_NOWAIT ? BLK_STS_AGAIN : BLK_STS_IOERR);
}

/*
 * Gets what a fragment for copies needs for its checksums. That may shorten it. It waits as for the
 * mempool. Returns false if it must not.
 */
static __always_inline bool prepare_sums(struct dstb_io_path *path, const struct bio *bio,
					 struct fragment *fragment)
{
	bool nowait = bio->bi_opf & REQ_NOWAIT;

	fragment->sums = dstb_page_try_get(path->wi->sums, fragment->address, 0);
	if (unlikely(!fragment->sums) && !nowait)
		fragment->sums = dstb_page_get(path->wi->sums, fragment->address, 0);
	if (!fragment->sums || bio_op(bio) != REQ_OP_WRITE)
		return fragment->sums;
	fragment->copy = dstb_write_copy_new(path, fragment->address, &fragment->nr_sectors,
					     nowait);
	return fragment->copy;
}

/* Starts the first fragment of a bio, and resubmits the rest. Consumes an inflight reference. */
static __always_inline void start_fragment(struct dstb_io_path *path, struct bio *bio, bool coded)
{
	struct fragment fragment DSTB_UNINITIALIZED;
	int err = look_up(path, bio, &fragment, coded);
	bool erase = is_erase(bio);
	struct bio *rest = NULL;
	struct dstb_io *io;

	if (unlikely(err)) {
		if (err == -EAGAIN || err == -EBUSY)
			dstb_io_hold(path, bio, fragment.extent, err == -EBUSY);
		else if (err == -ENODATA)
			dstb_bio_fail(path, bio, BLK_STS_IOERR);
		else
			dstb_bio_fail(path, bio, dstb_nodes_write_error(path->set));
		return;
	}
	fragment.sums = NULL;
	fragment.copy = NULL;
	if (!coded && fragment.entry && path->wi->sums->on &&
	    unlikely(!prepare_sums(path, bio, &fragment))) {
		fragment_fail(path, bio, &fragment);
		return;
	}
	if (fragment.nr_sectors < bio_sectors(bio)) {
		rest = bio;
		bio = dstb_bio_split(rest, fragment.nr_sectors, &path->disk->bio_split);
		if (!bio) {
			fragment_fail(path, rest, &fragment);
			return;
		}
		bio_chain(bio, rest);
	}
	io = unlikely(erase) ? erase_alloc(path, bio) : io_alloc(path, bio, path->pools.io);
	if (!io) {
		fragment_fail(path, bio, &fragment);
		return;
	}
	if (blk_queue_io_stat(path->disk->queue))
		io->start_time = bio_start_io_acct(bio);
	trace_dstb_io_start(path->set->client.name, (__force u32)io->req.op, bio->bi_iter.bi_sector,
			    io->req.nr_sectors, 0);
	io_go(io, &fragment, coded);
	if (rest)
		submit_bio_noacct(rest);
}

static noinline void start_coded(struct dstb_io_path *path, struct bio *bio)
{
	start_fragment(path, bio, true);
}

/* The compiler makes two versions. So a volume with copies asks about parity only here. */
static void io_start(struct dstb_io_path *path, struct bio *bio)
{
	if (unlikely(path->coding))
		start_coded(path, bio);
	else
		start_fragment(path, bio, false);
}

static blk_status_t check_bio(const struct dstb_io_path *path, const struct bio *bio)
{
	/* The volume may have shrunk since the block layer has checked the bio. */
	if (unlikely(READ_ONCE(path->set->client.dead) ||
		     (bio_sectors(bio) && bio_end_sector(bio) > path->set->map.geo.capacity)))
		return BLK_STS_IOERR;
	switch (bio_op(bio)) {
	case REQ_OP_READ:
	case REQ_OP_WRITE:
	case REQ_OP_WRITE_ZEROES:
	case REQ_OP_DISCARD:
		break;
	default:
		return BLK_STS_NOTSUPP;
	}
	if (unlikely(!dstb_bio_is_aligned(bio) ||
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
		dstb_bio_fail(path, bio, status);
	else if (unlikely(dstb_io_must_hold(path, bio_op(bio))))
		dstb_io_hold(path, bio, DSTB_NO_EXTENT, false);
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

	atomic_inc(&path->releasing);
	while ((bio = bio_list_pop(&held))) {
		if (is_erase(bio))
			bio_list_add(&erases, bio);
		else
			dstb_submit_bio(path, bio);
		nr++;
	}
	atomic_dec(&path->releasing);
	dstb_wake_var(&path->releasing);
	spin_lock_irq(&path->lock);
	WRITE_ONCE(path->nr_held, path->nr_held - nr);
	if (!bio_list_empty(&erases)) {
		bio_list_merge(&path->erases, &erases);
		queue_work(path->set->workers->submit, &path->erase_work);
	}
	spin_unlock_irq(&path->lock);
}

/**
 * dstb_io_return_held() - give back bios that were taken from path->held
 * @path:	the I/O path of the volume; the caller has an inflight reference
 * @bios:	the bios, all writes
 * @written:	all copies in sync have their data durably, and the record says which copies lack it
 *
 * Context: process.
 */
void dstb_io_return_held(struct dstb_io_path *path, struct bio_list *bios, bool written)
{
	struct bio_list again = BIO_EMPTY_LIST;
	struct bio *bio;
	u32 ended = 0;

	while ((bio = bio_list_pop(bios))) {
		if (!written || dstb_io_must_hold(path, bio_op(bio))) {
			bio_list_add(&again, bio);
			continue;
		}
		if (blk_queue_io_stat(path->disk->queue))
			bio_end_io_acct(bio, bio_start_io_acct(bio));
		bio_endio(bio);
		ended++;
	}
	spin_lock_irq(&path->lock);
	WRITE_ONCE(path->nr_held, path->nr_held - ended);
	bio_list_merge_head(&path->held, &again);
	spin_unlock_irq(&path->lock);
	dstb_io_kick_held(path);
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
 * dstb_io_cache_create() - create dstb_io_cache, for requests with up to four legs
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
 * @width:	the most legs of a request
 * @nodes:	legs of a flush
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_io_pools_free() in both cases.
 */
int dstb_io_pools_create(struct dstb_io_pools *pools, u32 width, u32 nodes)
{
	struct dstb_io *io;

	if (struct_size(io, legs, width) <= CACHE_BYTES)
		pools->io = mempool_create(POOL_MIN, cache_alloc, cache_free, dstb_io_cache);
	else
		pools->io = mempool_create_kmalloc_pool(POOL_MIN, struct_size(io, legs, width));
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
 * dstb_io_init() - set up the lists, mempools and workqueue of an I/O path
 * @path:	the I/O path of the volume; nodes and layout are known
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_io_exit() in both cases.
 */
int dstb_io_init(struct dstb_io_path *path)
{
	dstb_range_lock_init(&path->range_lock, &path->set->endpoints.bulk_wait);
	sema_init(&path->erasing, MAX_ERASING);
	bio_list_init(&path->held);
	bio_list_init(&path->flushed);
	bio_list_init(&path->erases);
	INIT_WORK(&path->erase_work, erase_work_fn);
	INIT_WORK(&path->flushed_work, flushed_work_fn);
	path->wq = alloc_workqueue("dstb-request", WQ_MEM_RECLAIM | WQ_UNBOUND, MAX_WORKERS);
	if (!path->wq)
		return -ENOMEM;
	return dstb_write_copies_init(path) ?:
	       mempool_init_kmalloc_pool(&path->examine_bufs, 1, DSTB_EXAMINE_BYTES) ?:
	       dstb_io_pools_create(&path->pools, path->set->map.geo.width, path->set->nr_data);
}

/**
 * dstb_io_exit() - the reverse of dstb_io_init()
 * @path:	the I/O path of the volume; no request is in flight
 *
 * Context: process, may sleep.
 */
void dstb_io_exit(struct dstb_io_path *path)
{
	if (path->wq)
		destroy_workqueue(path->wq);
	dstb_io_pools_free(&path->pools);
	mempool_exit(&path->examine_bufs);
	mempool_exit(&path->write_copies);
	dstb_meter_free(&path->meter);
}
