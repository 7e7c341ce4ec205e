/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Requests: one bio (piece) of a volume, and its legs.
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
 * struct dstb_io_pools - what requests are made from
 * @io:		of struct dstb_io with room for the layout's copies
 * @flush:	of struct dstb_io with room for a leg on every node with data
 */
struct dstb_io_pools {
	mempool_t *io;
	mempool_t *flush;
};

/**
 * struct dstb_io_queue - limits how many shared workers the requests of one volume occupy
 * @lock:	irq-safe, inside all other locks
 * @active:	requests on the workqueue, at most DSTB_WORK_SHARE
 * @waiting:	the others, by their range_lock.wait
 */
struct dstb_io_queue {
	spinlock_t lock; /* protects active, waiting */
	u32 active;
	struct list_head waiting;
};

/**
 * struct dstb_early - writes that are acknowledged before all legs are done
 * @used:	the policy has asked for that; set once. The lock of the path protects the rest
 * @hold:	no more of them for now, because the copies in sync are about to change
 * @nr:		such writes under way
 * @nr_sending:	those of them with legs under way
 * @flushes:	flushes that wait for them
 */
struct dstb_early {
	bool used;
	bool hold;
	u32 nr;
	u32 nr_sending;
	struct list_head flushes;
};

/* What happens to a new bio. The path's inflight is live only while this is open. */
enum dstb_entry_state {
	DSTB_ENTRY_OPEN,
	DSTB_ENTRY_FROZEN,	/* it waits for dstb_io_thaw() */
	DSTB_ENTRY_ENDED,	/* it fails */
};

/**
 * struct dstb_io_path - the requests of a volume
 * @set:	its nodes
 * @wi:		its bitmap
 * @repair:	reports a read that failed on one copy; returns true if that will be repaired. Any
 *		context
 * @disk:	the block device
 * @inflight:	one reference for each bio (piece) under way and each submitter; killed by stop,
 *		and for a moment by dstb_io_freeze()
 * @drained:	@inflight is zero
 * @lease_end:	jiffies until which a volume with a bitmap may start reads
 * @max_discard: longest DISCARD that is no span, in sectors; 0: none
 * @max_write_zeroes: longest WRITE_ZEROES, in sectors; 0: none
 * @pools:	of its requests
 * @erasing:	how many more discards and zeroes may be under way
 * @erases:	those that were held, and go on. Under @lock
 * @erase_work:	sends them
 * @copy_bios:	for writes that are acknowledged before all legs are done
 * @zeroes:	the page of zeroes, a granule of it; NULL with one copy
 * @early:	early acknowledgements
 * @range_lock:	writes with several copies under way
 * @later:	requests that go on in a worker
 * @flushed:	bios whose flush is done, and whose data is to be written. Under @lock
 * @flushed_work: writes it
 * @losses_reported: how many of the set's losses a flush has failed for
 * @lock:	irq-safe. The state of the volume follows from the gate, and uses this lock too
 * @entry:	under @lock
 * @added:	the disk is there: others may look at the volume
 * @quorum:	requests may go on. Under @lock
 * @suspended:	by the operator. Under @lock
 * @held:	bios that wait for the policy, the lease, or the end of a pause
 * @nr_held:	how many
 * @held_work:	submits what was held
 * @parked:	writes and flushes that wait for the superblocks. Under @lock
 * @park_fails:	they fail instead, and so do new ones: no quorum, and --no-wait. Under @lock
 */
struct dstb_io_path {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	bool (*repair)(struct dstb_node *node, u64 sector, u32 nr_sectors);
	struct gendisk *disk;
	struct percpu_ref inflight;
	struct completion drained;
	unsigned long lease_end;
	u32 max_discard;
	u32 max_write_zeroes;
	struct dstb_io_pools pools;
	struct semaphore erasing;
	struct bio_list erases;
	struct work_struct erase_work;
	struct bio_set copy_bios;
	struct bio_vec *zeroes;
	struct dstb_early early;
	struct dstb_range_lock range_lock;
	struct dstb_io_queue later;
	struct bio_list flushed;
	struct work_struct flushed_work;
	u32 losses_reported;
	spinlock_t lock; /* protects the gate, and the lists */
	enum dstb_entry_state entry;
	bool added;
	bool quorum;
	bool suspended;
	struct bio_list held;
	u32 nr_held;
	struct work_struct held_work;
	struct list_head parked;
	bool park_fails;
};

enum dstb_leg_state {
	LEG_UNUSED,	/* its node is out */
	LEG_STARTED,
	LEG_DONE,	/* ended well */
	LEG_FAILED,	/* and its node with it, unless it only refused, or was not there */
};

/* Bits of dstb_io.acked */
enum {
	IO_ACKED,	/* the bio was ended early */
	IO_LEGS_ENDED,	/* the write no longer counts in dstb_early.nr_sending */
};

/**
 * struct dstb_io - a request of the block device
 * @req:	what the nodes see of it
 * @path:	it holds one reference of this path's inflight
 * @start_time:	of the statistics; 0 without
 * @intent:	of a write to a volume with a bitmap
 * @range_lock:	of writes with several copies; its wait is of any queue that the request waits in
 * @range_locked: @range_lock is in the table
 * @acked:	@bio was ended although legs are under way
 * @losses:	of the set: those that were told when the flush began; all of them when the first
 *		leg of the write was done
 * @zero_pages:	legs that refused to write zeroes are given pages of them
 * @erases:	it counts in its volume's erasing
 * @flush:	it is a flush, from the flush pool: a leg for each node that needs one
 * @need:	legs that must be durable; 0: every one that is in sync
 * @left:	legs under way, and one for who starts them
 * @good:	legs that ended well
 * @refused:	legs that said they don't do such things
 * @status:	the last error
 * @work:	what can't be done where a leg ends
 * @later:	the function that @work calls
 * @legs:	as many as the layout has copies, or nodes in a flush
 */
struct dstb_io {
	struct dstb_request req;
	struct dstb_io_path *path;
	unsigned long start_time;
	struct dstb_intent intent;
	struct dstb_range_lock_entry range_lock;
	bool range_locked;
	unsigned long acked;
	u32 losses;
	bool zero_pages;
	bool erases;
	bool flush;
	u16 need;
	atomic_t left;
	atomic_t good;
	atomic_t refused;
	blk_status_t status;
	struct work_struct work;
	void (*later)(struct dstb_io *io);
	struct dstb_leg legs[];
};

static inline struct dstb_io *dstb_leg_io(const struct dstb_leg *leg)
{
	return container_of(leg->req, struct dstb_io, req);
}

/* Without a lease, another machine may have taken the volume over, and written newer data. */
static inline bool dstb_io_may_read(const struct dstb_io_path *path)
{
	return !path->wi->bits || time_before(jiffies, READ_ONCE(path->lease_end));
}

/* flush.c */
void dstb_flush_done(struct dstb_io *io);
void dstb_flush_go(struct dstb_io *io);

/* freeze.c */
bool dstb_io_frozen(struct dstb_io_path *path, struct bio *bio);
int dstb_io_freeze(struct dstb_io_path *path, u32 ms);
void dstb_io_thaw(struct dstb_io_path *path);

/* leg.c */
void dstb_io_leg_end(struct dstb_leg *leg, blk_status_t status);
void dstb_io_release_parked(struct dstb_io_path *path);

/* read.c */
void dstb_read_go(struct dstb_io *io);
void dstb_read_done(struct dstb_io *io);

/* request.c */
void dstb_io_free(struct dstb_io *io);
void dstb_io_bio_done(struct dstb_io *io, blk_status_t status);
void dstb_io_end(struct dstb_io *io, blk_status_t status);
void dstb_io_later(struct dstb_io *io, void (*fn)(struct dstb_io *io));
void dstb_leg_start(struct dstb_leg *leg, bool patient);
bool dstb_leg_readable(const struct dstb_leg *leg);
void dstb_leg_failed(struct dstb_leg *leg, blk_status_t status);
bool dstb_io_missed(const struct dstb_io *io);
bool dstb_io_park(struct dstb_io *io);

/* submit.c */
void dstb_submit_bio(struct dstb_io_path *path, struct bio *bio);
void dstb_io_release_held(struct dstb_io_path *path);
int dstb_io_pools_make(struct dstb_io_pools *pools, u32 copies, u32 nodes);
void dstb_io_pools_free(struct dstb_io_pools *pools);
int dstb_io_init(struct dstb_io_path *path);
void dstb_io_exit(struct dstb_io_path *path);

/* write.c */
void dstb_write_early_ack(struct dstb_io *io);
int dstb_write_zeroes_init(struct dstb_io_path *path);
void dstb_write_done(struct dstb_io *io);
void dstb_write_go(struct dstb_io *io);
void dstb_write_resume(struct dstb_intent *intent);

#endif /* _DSTB_IO_H */
