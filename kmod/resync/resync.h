/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The resync makes the copies of a volume equal, region by region. A scrub compares them.
 *
 * A run is a part of a region that is contiguous on each copy, of at most DSTB_META_IO_SECTORS. The
 * source is the copy whose data the other copies get. Sectors are addresses: map/map.h.
 */
#ifndef _DSTB_RESYNC_H
#define _DSTB_RESYNC_H

#include <linux/kfifo.h>
#include <linux/types.h>

#include "node/meta_io.h"
#include "regions/regions.h"

/**
 * struct dstb_scrub_status - the progress of a scrub
 * @done:	sectors processed
 * @skipped:	sectors of @done that were not compared on all copies
 * @total:	sectors to process; 0 if no scrub has run
 * @errors:	sectors that differed
 * @mended:	those of @errors that were overwritten with the right data
 * @unreadable:	sectors of the regions in which it has found data that no copy can read
 * @stuck:	the same for the last pass of the resync
 * @repaired:	reads that were repaired from another copy
 * @last:	what all scrubs have found; only the end of a scrub takes a finding back
 */
struct dstb_scrub_status {
	u64 done;
	u64 skipped;
	u64 total;
	u64 errors;
	u64 mended;
	u64 unreadable;
	u64 stuck;
	u64 repaired;
	struct dstb_scrub_result last;
};

#define DSTB_MAX_REPAIRS	32

/* A read that failed on one node. */
struct dstb_repair {
	struct dstb_node *node;
	u64 sector;	/* an address */
	u32 nr_sectors;
};

/**
 * struct dstb_sync_ops - callbacks of the worker
 * @synced:	a syncing node has all regions, and was flushed
 * @commit_lost: commits the list of lost sectors; returns false if that is not possible now
 * @commit_doubt: likewise, sets DSTB_DOUBT_FLAGS to @flags. The caller has passed the gate
 * @commit_bit:	likewise, lets a locked region change without its outdated holders
 */
struct dstb_sync_ops {
	void (*synced)(struct dstb_node *node);
	bool (*commit_lost)(struct dstb_node_set *set);
	bool (*commit_doubt)(struct dstb_node_set *set, u32 extent, u8 flags);
	bool (*commit_bit)(struct dstb_node_set *set, u32 nr);
};

/**
 * struct dstb_mover - moves extents in the worker, so that no resync runs during a move
 * @run:	moves until it is done, or must yield. Returns 0, or -EAGAIN to be called again
 * @due:	it has new work, to which a scrub yields
 * @unfinished:	@run has asked to be called again. Only the worker uses this
 * @recheck:	tests full nodes, and the ranges in which requests have failed
 * @recheck_due: other work yields to @recheck, as to a repair
 */
struct dstb_mover {
	int (*run)(struct dstb_mover *mover);
	bool due;
	bool unfinished;
	void (*recheck)(struct dstb_mover *mover);
	bool recheck_due;
};

/**
 * struct dstb_baseline - the state of the nodes before data was read or written for a copy
 * @gens:	sync.gen of each node
 * @doubts:	of the bitmap
 */
struct dstb_baseline {
	u32 gens[DSTB_MAX_NODES];
	u32 doubts;
};

/**
 * struct dstb_copier - copies one run at a time: copiers.c
 * @sync:	its worker
 * @list:	among the idle or the running copiers
 * @work:	calls @run
 * @run:	copies the run
 * @job:	for @run
 * @address:	of the run
 * @nr_sectors:	its length
 * @extent:	its I/O is urgent while this gate is closed; always with DSTB_NO_EXTENT
 * @locked:	and while writes wait for this region; or NULL
 * @bulk:	the owner of its I/O
 * @baseline:	for dstb_sync_is_valid()
 * @from:	a run of the source
 * @to:		a run of another copy; also scratch memory for writes without FUA
 * @part:	a page to verify a repair
 */
struct dstb_copier {
	struct dstb_sync *sync;
	struct list_head list;
	struct work_struct work;
	void (*run)(struct dstb_copier *copier);
	void *job;
	u64 address;
	u32 nr_sectors;
	u32 extent;
	const struct dstb_region *locked;
	struct dstb_bulk bulk;
	struct dstb_baseline baseline;
	void *from;
	void *to;
	void *part;
};

/**
 * struct dstb_copy - the resync of one region, whose runs go to copiers: region.c
 * @list:	in the copies of the worker, until it has seen the result
 * @nr:		the region
 * @seen:	it comes first, because it was read
 * @began_ns:	when it began
 * @unclean:	all copies are made equal. Otherwise only those that lack the region are written
 * @lock:	of the region
 * @baseline:	from before the lock
 * @users:	running copiers, and the worker while it starts them
 * @err:	the first error of a run
 * @ended:	the region is unlocked, and @err is final
 * @missed:	the nodes that have missed a part of it
 */
struct dstb_copy {
	struct list_head list;
	u32 nr;
	bool seen;
	u64 began_ns;
	bool unclean;
	struct dstb_region_lock lock;
	struct dstb_baseline baseline;
	atomic_t users;
	int err;
	bool ended;
	DECLARE_BITMAP(missed, DSTB_MAX_NODES);
};

/* Why a scrub has not compared all of a region. The worst reason counts. */
enum dstb_scrub_gap {
	DSTB_SCRUB_COMPLETE,
	DSTB_SCRUB_MISSED,	/* a copy is missing, or can't be read */
	DSTB_SCRUB_UNREADABLE,	/* it has data that no copy can read */
};

/* The worker of a volume. Only resync/ and moves/ use the members. */
struct dstb_sync {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	const struct dstb_sync_ops *ops;
	struct dstb_mover *mover;	/* moves extents when nothing else is to do */
	struct workqueue_struct *wq;
	struct delayed_work work;
	bool stop;			/* asks @work to return */
	u32 pauses;			/* dstb_resync_pause() nests; under the control_lock */
	unsigned long deferred;		/* jiffies until which the policy lets nodes wait, or 0 */
	u64 owed;			/* bytes that the operator's limit has yet to allow */
	u64 paid_ns;			/* when it had allowed all before these */
	u32 nr_copiers;			/* 0 unless @work runs */
	wait_queue_head_t copier_ended;
	struct list_head copies;	/* the regions under way; @work only */
	u32 cursor;			/* the search for the next region starts here */
	u32 unreadable;			/* regions before @cursor that have no readable copy */
	unsigned long stuck_since;	/* jiffies of the first pass that left such regions, or 0 */
	unsigned long seen_from;	/* jiffies from which wi->seen has priority again */
	u32 seen_after;			/* the search in wi->seen starts here */
	const struct dstb_node *going;	/* a verification leaves this node out; or NULL */
	unsigned long verified;		/* jiffies when the doubts of the map were last verified */
	u32 verifications;		/* is odd while one is under way */
	atomic_t searches;		/* failed reads that may yet raise a doubt */
	atomic64_t asked;		/* count_requests() when the policy was last asked */
	u8 votes[DSTB_META_IO_SECTORS];	/* for each sector of a run that a scrub finds to differ */
	spinlock_t lock; /* protects the members below; irq-safe */
	struct list_head idle_copiers;
	struct list_head running_copiers;
	u32 nr_running;
	DECLARE_KFIFO(repairs, struct dstb_repair, DSTB_MAX_REPAIRS);
	bool scrub;			/* a scrub is running */
	bool repair;			/* the scrub overwrites differences */
	uuid_t source;			/* the disk that is right; null: the majority */
	bool source_missed;		/* it was not compared in some run that it holds */
	u32 scrub_next;			/* its next region */
	enum dstb_scrub_gap scrub_gap;	/* of that region; @work only */
	struct dstb_scrub_status status;
};

/* Returns the sectors of the longest run. A target may have granted less than a MiB. */
static inline u32 dstb_sync_run_sectors(const struct dstb_sync *sync)
{
	return min_not_zero(sync->set->max_sectors, DSTB_META_IO_SECTORS);
}

/* Finds the next run before @end, in one region. Returns its sectors, or 0 if there is none. */
static inline u32 dstb_sync_next_run(const struct dstb_sync *sync, u64 *sector, u64 end)
{
	return dstb_next_to_compare(&sync->set->map, sector, end, dstb_sync_run_sectors(sync));
}

/* copy.c */
bool dstb_sync_lacks(const struct dstb_node *node, u32 nr);
bool dstb_sync_gets(const struct dstb_node *node, const struct dstb_copy *copy);
int dstb_sync_read(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 at,
		   u32 nr_sectors, void *buf);
int dstb_sync_write(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
		    void *buf, bool fua);
int dstb_sync_fill(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
		   void *buf);
int dstb_sync_write_run(struct dstb_copier *copier, const struct dstb_placement *place, u32 leg,
			u64 sector, void *buf, bool repair);
void dstb_sync_blank_lost(struct dstb_sync *sync, u64 sector, u32 nr_sectors, void *buf);
void dstb_baseline_take(const struct dstb_sync *sync, struct dstb_baseline *baseline);
bool dstb_baseline_holds(const struct dstb_sync *sync, const struct dstb_baseline *baseline);
void dstb_sync_begin(struct dstb_copier *copier);
bool dstb_sync_is_valid(const struct dstb_copier *copier);
bool dstb_sync_would_erase(const struct dstb_sync *sync, u32 nr);
bool dstb_sync_note_doubt(struct dstb_sync *sync, u32 extent, u8 flags);
int dstb_sync_source(const struct dstb_node_set *set, const struct dstb_placement *place, u32 nr,
		     bool first);
void dstb_resync_kick(struct dstb_sync *sync);

/* heal.c */
void dstb_heal_all(struct dstb_sync *sync);
void dstb_heal_region(struct dstb_sync *sync, u32 nr);

/* copiers.c */
bool dstb_copiers_init(struct dstb_sync *sync);
void dstb_copiers_exit(struct dstb_sync *sync);
struct dstb_copier *dstb_copier_get(struct dstb_sync *sync);
void dstb_copier_start(struct dstb_copier *copier, void (*run)(struct dstb_copier *copier),
		       void *job, u64 address, u32 nr_sectors);
void dstb_copiers_drain(struct dstb_sync *sync);
void dstb_sync_charge(struct dstb_sync *sync, u32 nr_sectors);
void dstb_sync_obey_limit(struct dstb_sync *sync);

/* region.c */
bool dstb_copy_has_room(struct dstb_sync *sync, u32 nr);
struct dstb_copy *dstb_copy_start(struct dstb_sync *sync, u32 nr);

/* repair.c */
int dstb_repair_read(struct dstb_copier *copier, const struct dstb_placement *place, u32 leg,
		     u64 sector, u32 nr, void *buf);
bool dstb_repair_salvage(struct dstb_copier *copier, const struct dstb_placement *place, u32 leg,
			 u64 sector, u32 nr);
void dstb_repair_all(struct dstb_sync *sync);
bool dstb_resync_queue_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			      u32 nr_sectors);
void dstb_resync_drop_repairs(struct dstb_sync *sync, const struct dstb_node *gone);

/* scrub.c */
int dstb_scrub_run(struct dstb_copier *copier, const struct dstb_placement *place, u64 sector,
		   u32 nr);

/* verify.c */
int dstb_verify_holders(struct dstb_sync *sync, u32 extent, const struct dstb_extent *holders);
void dstb_verify_all(struct dstb_sync *sync);
bool dstb_verify_accept(struct dstb_sync *sync, const uuid_t *source, u8 flag);
bool dstb_verify_now(struct dstb_sync *sync, const struct dstb_node *going);

/* worker.c */
bool dstb_resync_must_wait(const struct dstb_sync *sync, const struct dstb_node *node);
enum dstb_put_off dstb_resync_put_off(struct dstb_sync *sync, const struct dstb_node *node);
bool dstb_resync_is_deferred(const struct dstb_sync *sync);
bool dstb_resync_is_due(struct dstb_sync *sync);
int dstb_resync_scrub(struct dstb_sync *sync, bool repair, const uuid_t *source, bool end);
void dstb_resync_status(struct dstb_sync *sync, struct dstb_scrub_status *status);
void dstb_resync_recheck(struct dstb_sync *sync);
void dstb_resync_stop(struct dstb_sync *sync);
int dstb_resync_pause(struct dstb_sync *sync, u32 ms);
void dstb_resync_resume(struct dstb_sync *sync);
int dstb_resync_init(struct dstb_sync **syncp, struct dstb_write_intent *wi,
		     const struct dstb_sync_ops *ops, const struct dstb_scrub_result *last_scrub);
void dstb_resync_exit(struct dstb_sync *sync);

#endif /* _DSTB_RESYNC_H */
