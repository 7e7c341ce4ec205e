/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The I/O path. A request serves one bio of a volume, or a fragment of it, with one leg for each
 * copy.
 */
#ifndef _DSTB_IO_H
#define _DSTB_IO_H

#include <linux/atomic.h>
#include <linux/bio.h>
#include <linux/list.h>
#include <linux/percpu-refcount.h>
#include <linux/semaphore.h>
#include <linux/workqueue.h>

#include "lib/range_lock.h"
#include "regions/regions.h"

/**
 * struct dstb_io_pools - the mempools of struct dstb_io
 * @io:		requests with as many legs as the map is wide
 * @flush:	requests with a leg for each node that holds data
 */
struct dstb_io_pools {
	mempool_t *io;
	mempool_t *flush;
};

#define DSTB_EXAMINE_BYTES	SZ_32K

/* What happens to a new bio. The path's inflight is live only while this is open. */
enum dstb_entry_state {
	DSTB_ENTRY_OPEN,
	DSTB_ENTRY_FROZEN,	/* it waits for dstb_io_thaw() */
	DSTB_ENTRY_ENDED,	/* it fails */
};

struct dstb_io;
struct dstb_io_path;

/**
 * struct dstb_io_coding - serves the written subextents of a volume with parity. Process context
 * @cut:	returns how many of the first @nr_sectors of a bio one request can have
 * @start:	takes that request, which holds its extent lock shared
 */
struct dstb_io_coding {
	u32 (*cut)(const struct dstb_io_path *path, const struct bio *bio, u64 address,
		   u32 nr_sectors);
	void (*start)(struct dstb_io *io);
};

/**
 * struct dstb_io_path - the requests of a volume
 * @set:	its nodes
 * @wi:		its write-intent bitmap
 * @repair:	reports a read that failed on one copy; returns true if a repair follows. Any
 *		context
 * @coding:	NULL for a volume with copies
 * @parity:	the state of @coding
 * @disk:	the block device
 * @inflight:	one reference for each running request and each submitter; killed by a stop or a
 *		freeze
 * @drained:	completes when @inflight reaches zero
 * @lease_end:	jiffies until which the volume may start reads
 * @pools:	the mempools of requests
 * @write_copies: the reserve of write_copy.c
 * @examine_bufs: DSTB_EXAMINE_BYTES each, for summed.c
 * @erasing:	limits the erases (discards and writes of zeroes) in flight
 * @erases:	erases that were held and may go on. Under @lock
 * @erase_work:	submits @erases
 * @range_lock:	orders overlapping writes with several copies
 * @wq:		continues requests that need a process
 * @flushed:	bios whose flush is done, and whose data is to be written. Under @lock
 * @flushed_work: starts @flushed
 * @meter:	counts the requests while somebody looks
 * @lock:	irq-safe. Also protects the state of the volume, which follows from the fields below
 * @entry:	what happens to a new bio. Under @lock
 * @added:	the block device exists, and lookups find the volume
 * @quorum:	the volume has a quorum. Under @lock
 * @held:	bios that wait for an extent lock, the lease, more copies, or a pause or freeze to
 *		end
 * @nr_held:	bios in @held, plus those that are being resubmitted
 * @releasing:	tasks that resubmit them now
 * @held_work:	resubmits @held
 * @parked:	writes and flushes that wait for a commit. Under @lock
 * @park_fails:	parked and held requests fail: no quorum, and --no-wait. Under @lock
 * @hedge_credit: how many more reads are hedged, because one was late
 * @nr_queued:	requests that wait for their region, or that the parity workers have. May be below 0
 *		for a moment
 */
struct dstb_io_path {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	bool (*repair)(struct dstb_node *node, u64 address, u32 nr_sectors);
	const struct dstb_io_coding *coding;
	struct dstb_parity *parity;
	struct gendisk *disk;
	struct percpu_ref inflight;
	struct completion drained;
	unsigned long lease_end;
	struct dstb_io_pools pools;
	mempool_t write_copies;
	mempool_t examine_bufs;
	struct semaphore erasing;
	struct bio_list erases;
	struct work_struct erase_work;
	struct dstb_range_lock range_lock;
	struct workqueue_struct *wq;
	struct bio_list flushed;
	struct work_struct flushed_work;
	struct dstb_meter meter;
	spinlock_t lock; /* protects the lists, and the fields that admit bios */
	enum dstb_entry_state entry;
	bool added;
	bool quorum;
	struct bio_list held;
	u32 nr_held;
	atomic_t releasing;
	struct work_struct held_work;
	struct list_head parked;
	bool park_fails;
	int hedge_credit;
	atomic_t nr_queued;
};

enum dstb_leg_state {
	LEG_UNUSED,	/* not sent, or to be sent again */
	LEG_STARTED,
	LEG_DONE,	/* succeeded */
	LEG_FAILED,	/* its node has failed or refused it; a read also if it was not reachable */
};

/* A request of the block device. It holds one reference of path->inflight. */
struct dstb_io {
	struct dstb_request req;	/* the part that nodes see */
	struct dstb_io_path *path;
	u64 address;			/* of its first sector */
	u32 extent; /* whose extent lock it holds shared; DSTB_NO_EXTENT if none */
	u32 suspect;			/* with parity: the holders that have failed this read */
	unsigned long start_time;	/* for I/O accounting; 0 if that is off */
	u64 started_ns;			/* for the meter; 0 if that is off */
	struct dstb_intent intent;	/* of a write with several legs, or with checksums */
	struct dstb_sums_page *sums;	/* pinned; NULL without checksums, and in a parity worker */
	struct dstb_sums_waiter sums_waiter; /* of a read */
	u32 edge_sums[2];		/* of the first and the last block of a write, */
	bool has_edges;			/* if it has only a part of these, and they were read */
	bool sums_busy;			/* the cache has the sums of the write */
	struct bvec_iter whole;		/* of a bio that is read in parts; else bi_size is 0 */
	struct dstb_range_lock_entry range_lock; /* its .wait links the request in any wait list */
	bool range_locked;		/* the write holds @range_lock */
	u32 losses;			/* set->losses: see flush_lost_cache(), count_good_leg() */
	bool erases;			/* holds a count of path->erasing */
	bool flush;			/* a flush, from pools.flush */
	atomic_t left;			/* legs in flight, plus one while they are being started */
	atomic_t good;			/* legs that succeeded */
	atomic_t refused;		/* legs that a healthy node rejected: is_refusal() */
	blk_status_t status;		/* the last error */
	struct dstb_race *race;		/* links a hedged read and its attempts */
	struct work_struct work;	/* calls @later in process context */
	void (*later)(struct dstb_io *io);
	struct dstb_leg legs[];		/* one for each copy; in a flush, for each data node */
};

static inline struct dstb_io *dstb_leg_io(const struct dstb_leg *leg)
{
	return container_of(leg->req, struct dstb_io, req);
}

/* Returns true for a read that could have used another copy. Policies need its latency. */
static inline bool dstb_leg_is_choice(const struct dstb_leg *leg)
{
	return leg->req->op == REQ_OP_READ && leg->req->nr_legs > 1;
}

/* Returns true if a read has a sector that no copy can return. */
static inline bool dstb_read_is_lost(const struct dstb_io *io)
{
	return dstb_lost_has(&io->path->wi->damage->lost, io->address, io->req.nr_sectors);
}

/**
 * struct dstb_choice - how a read has chosen its leg
 * @nr:		legs that it could choose from
 * @hedge_us:	if these were several: as in struct dstb_pick
 * @may_wait:	the leg is to wait for its node
 */
struct dstb_choice {
	u32 nr;
	u32 hedge_us;
	bool may_wait;
};

/*
 * Returns true if @bio is a fragment of a split one, and lets it wait from now on. Other fragments
 * may be under way. So BLK_STS_AGAIN would come late, and io_uring would pass it to the program.
 */
static inline bool dstb_io_fragment_may_wait(const struct dstb_io_path *path, struct bio *bio)
{
	if (!(bio->bi_opf & REQ_NOWAIT) ||
	    !(bio_flagged(bio, BIO_CHAIN) || bio->bi_pool == &path->disk->bio_split))
		return false;
	bio->bi_opf &= ~REQ_NOWAIT;
	return true;
}

/* Counts a request that has ended. Any context. */
static inline void dstb_io_meter(struct dstb_io *io)
{
	if (static_branch_unlikely(&dstb_metering))
		dstb_meter_count(&io->path->meter, &io->req, io->started_ns);
}

/* Without a lease, another machine may have taken the volume over, and written newer data. */
static inline bool dstb_io_may_read(const struct dstb_io_path *path)
{
	return time_before(jiffies, READ_ONCE(path->lease_end));
}

/* Returns true if all bios of this kind wait now, for the lease or for a pause to end. */
static inline bool dstb_io_must_hold(const struct dstb_io_path *path, enum req_op op)
{
	if (op == REQ_OP_READ)
		return !dstb_io_may_read(path);
	/* A discard may find nothing to do in a map that another machine has changed meanwhile. */
	if (unlikely(op == REQ_OP_DISCARD) && !dstb_io_may_read(path))
		return true;
	return READ_ONCE(path->set->paused);
}

/* Returns true if some extents have too few copies in sync for min_copies. */
static inline bool dstb_io_lacks_copies(const struct dstb_io_path *path)
{
	smp_rmb(); /* the states of the nodes, then this: pairs with dstb_nodes_publish() */
	return unlikely(READ_ONCE(path->set->shortage.below_min));
}

/*
 * Returns true if a request waits for work of the module, such as a bit, a commit or a scrub. That
 * may need any node. Any context.
 */
static inline bool dstb_io_has_waiters(const struct dstb_io_path *path)
{
	return atomic_read(&path->nr_queued) > 0 || READ_ONCE(path->nr_held) ||
	       !list_empty(&path->parked);
}

/* Resubmits the held bios in a worker, because their reason to wait may have ended. Any context. */
static inline void dstb_io_kick_held(struct dstb_io_path *path)
{
	queue_work(path->set->workers->submit, &path->held_work);
}

/* Returns the error for a write that no copy in sync can take, and shows it to the operator. */
static inline blk_status_t dstb_io_write_failed(struct dstb_io_path *path, u64 address,
						u32 nr_sectors, blk_status_t status)
{
	/* The node shows that it is full. */
	if (status != BLK_STS_NOSPC)
		dstb_failures_add(&path->wi->damage->failures[WRITE], address, nr_sectors);
	return status;
}

/* flush.c */
void dstb_flush_done(struct dstb_io *io);
void dstb_flush_go(struct dstb_io *io);

/* freeze.c */
bool dstb_io_frozen(struct dstb_io_path *path, struct bio *bio);
int dstb_io_freeze(struct dstb_io_path *path, u32 ms);
void dstb_io_thaw(struct dstb_io_path *path);

/* hedge.c */
void dstb_attempt_done(struct dstb_io *io);
void dstb_hedge_read(struct dstb_io *io);

/* hold.c */
void dstb_bio_fail(struct dstb_io_path *path, struct bio *bio, blk_status_t status);
void dstb_io_hold(struct dstb_io_path *path, struct bio *bio, u32 extent, bool copies);
void dstb_io_hold_flush(struct dstb_io *io);
void dstb_io_hold_request(struct dstb_io *io);

/* leg.c */
void dstb_io_leg_end(struct dstb_leg *leg, blk_status_t status);
void dstb_io_release_parked(struct dstb_io_path *path);

/* read.c */
struct dstb_leg *dstb_read_choose(struct dstb_io *io, struct dstb_choice *choice);
struct dstb_leg *dstb_read_next(struct dstb_io *io, bool *more);
void dstb_read_go(struct dstb_io *io);
void dstb_read_done(struct dstb_io *io);
void dstb_read_start(struct dstb_leg *leg, bool may_wait);
void dstb_read_detach(struct dstb_leg *leg);

/* request.c */
void dstb_io_free(struct dstb_io *io);
void dstb_io_resubmit(struct dstb_io_path *path, struct bio *bio);
void dstb_io_again(struct dstb_io *io);
void dstb_io_end_bio(struct dstb_io *io, blk_status_t status);
void dstb_io_finish(struct dstb_io *io, blk_status_t status);
bool dstb_io_lock_range(struct dstb_io *io, void (*resume)(struct dstb_io *io));
void dstb_io_unlock_range(struct dstb_io *io);
void dstb_io_later(struct dstb_io *io, void (*fn)(struct dstb_io *io));
void dstb_leg_start(struct dstb_leg *leg, bool may_wait);
bool dstb_leg_readable(const struct dstb_leg *leg);
bool dstb_leg_failed(struct dstb_leg *leg, blk_status_t status);
bool dstb_leg_is_due(const struct dstb_leg *leg);
bool dstb_io_skip_nodes(struct dstb_io *io);
bool dstb_io_park(struct dstb_io *io, blk_status_t *status);

/* submit.c */
extern struct kmem_cache *dstb_io_cache;
int dstb_io_cache_create(void);
void dstb_submit_bio(struct dstb_io_path *path, struct bio *bio);
void dstb_io_release_held(struct dstb_io_path *path);
void dstb_io_return_held(struct dstb_io_path *path, struct bio_list *bios, bool written);
int dstb_io_pools_create(struct dstb_io_pools *pools, u32 width, u32 nodes);
void dstb_io_pools_free(struct dstb_io_pools *pools);
int dstb_io_init(struct dstb_io_path *path);
void dstb_io_exit(struct dstb_io_path *path);

/* summed.c */
bool dstb_read_passes(const struct dstb_io *io);
bool dstb_read_awaits_sums(struct dstb_io *io, void (*resume)(struct dstb_sums_waiter *waiter));
void dstb_read_examine(struct dstb_io *io);
void dstb_examine_later(struct dstb_io *io, void (*fn)(struct dstb_io *io));
bool dstb_write_sum_edges(struct dstb_io *io);
void dstb_write_begin_sums(struct dstb_io *io);
void dstb_write_end_sums(struct dstb_io *io, bool ok);

/* trim.c */
u32 dstb_trim_without_lost(struct dstb_io_path *path, u32 extent, u32 subextents);
int dstb_trim(struct dstb_io_path *path, struct bio *bio, u32 *extent);

/* write.c */
void dstb_write_done(struct dstb_io *io);
void dstb_write_go(struct dstb_io *io);
void dstb_write_resume(struct dstb_intent *intent);

/* write_copy.c */
struct bio *dstb_write_copy_new(struct dstb_io_path *path, u64 address, u32 *nr_sectors,
				bool nowait);
void dstb_write_copy_free(struct dstb_io_path *path, struct bio *bio);
void dstb_write_copies_exit(void);
int dstb_write_copies_init(struct dstb_io_path *path);

#endif /* _DSTB_IO_H */
