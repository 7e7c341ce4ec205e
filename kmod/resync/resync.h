/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The worker of a volume does all that copies or compares data in the background.
 *
 * A job chooses what is copied next, and worker.c chooses the job. A copy is one such choice: a
 * region or an extent, and what is done with it. copy.c cuts it into runs, for the copiers.
 *
 * A run is a part of a region that is contiguous on each holder, of at most DSTB_META_IO_SECTORS.
 * The source is the holder whose data the others get. Sectors are addresses: map/map.h.
 */
#ifndef _DSTB_RESYNC_H
#define _DSTB_RESYNC_H

#include <linux/kfifo.h>
#include <linux/types.h>
#include <linux/xarray.h>

#include "node/meta_io.h"
#include "parity/parity.h"
#include "regions/regions.h"

/**
 * struct dstb_scrub_status - the progress of a scrub
 * @done:	sectors processed
 * @skipped:	sectors of @done that were not compared on all copies
 * @total:	sectors to process; 0 if no scrub has run
 * @errors:	sectors that differed
 * @corrected:	those of @errors that were overwritten with the right data
 * @unreadable:	sectors of the regions in which it has found data that no copy can read
 * @stuck:	like @unreadable, for the last pass of the resync
 * @repaired:	reads that were repaired from another copy
 * @last:	what all scrubs have found; only the end of a scrub takes a finding back
 */
struct dstb_scrub_status {
	u64 done;
	u64 skipped;
	u64 total;
	u64 errors;
	u64 corrected;
	u64 unreadable;
	u64 stuck;
	u64 repaired;
	struct dstb_scrub_result last;
};

/* A whole physical block, because a disk can't write a part of one that it can't read. */
#define DSTB_PART		(4096U >> SECTOR_SHIFT)
#define DSTB_MAX_REPAIRS	32
#define DSTB_MAX_COPIERS	128U	/* of a volume */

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
 * @commit_suspect: likewise, sets DSTB_SUSPECT_FLAGS to @flags. The caller holds the extent lock
 * @commit_bit:	likewise, lets a locked region change without its outdated holders
 */
struct dstb_sync_ops {
	void (*synced)(struct dstb_node *node);
	bool (*commit_lost)(struct dstb_node_set *set);
	bool (*commit_suspect)(struct dstb_node_set *set, u32 extent, u8 flags);
	bool (*commit_bit)(struct dstb_node_set *set, u32 nr);
};

/* The order in which the worker serves its jobs. */
enum dstb_urgency {
	DSTB_URGENCY_REPAIR,
	DSTB_URGENCY_VERIFY,	/* moves and commands wait for it */
	DSTB_URGENCY_RECHECK,
	DSTB_URGENCY_RESTORE,
	DSTB_URGENCY_COPIES,	/* data that lacks a copy; add the copies that it has left */
	DSTB_URGENCY_MOVE = DSTB_URGENCY_COPIES + DST_DISK_MAX_WIDTH + 1,
	DSTB_URGENCY_CHECK,
	DSTB_URGENCY_SCRUB,
	DSTB_URGENCY_NONE,	/* nothing to do */
};

enum dstb_step {
	DSTB_STEP_MORE,		/* the job goes on when it is the most urgent one */
	DSTB_STEP_DONE,		/* it has nothing to do until dstb_resync_kick() */
	DSTB_STEP_LATER,	/* it can't go on now, and wants another try */
};

struct dstb_sync;

/**
 * struct dstb_job - a kind of work. No job runs beside another one, or knows when those do
 * @urgency:	of its next step
 * @step:	takes one region, extent or batch. Copies of regions may be under way afterwards
 * @end_turn:	optional: the worker turns to another job, or returns
 */
struct dstb_job {
	enum dstb_urgency (*urgency)(struct dstb_sync *sync);
	enum dstb_step (*step)(struct dstb_sync *sync);
	void (*end_turn)(struct dstb_sync *sync);
};

/* The jobs of moves/. */
struct dstb_mover {
	const struct dstb_job *recheck;
	const struct dstb_job *move;
};

/**
 * struct dstb_baseline - the state of the nodes before data was read or written for a copy
 * @gens:	dstb_node_gen() of each node
 * @all_unclean_gen: of the bitmap
 */
struct dstb_baseline {
	u32 gens[DSTB_MAX_NODES];
	u32 all_unclean_gen;
};

/**
 * struct dstb_copier - copies one run at a time: copiers.c
 * @sync:	its worker
 * @list:	among the idle or the running copiers
 * @work:	calls @run
 * @run:	copies the run
 * @copy:	to which the run belongs
 * @address:	of the run
 * @nr:		its region
 * @place:	its length, and its holders
 * @extent:	its I/O is urgent while this extent is locked exclusively; always with
 *		DSTB_NO_EXTENT
 * @locked:	and while writes wait for this region; or NULL
 * @has_extent:	it has locked its extent exclusively, so no write can reach its run
 * @mended:	sectors that failed their sums, and were repaired while it read its run
 * @still_wrong: a disk has not taken such a repair
 * @met_damage:	a block has failed its sum, and is not repaired yet
 * @bulk:	the owner of its I/O
 * @baseline:	for dstb_sync_is_valid()
 * @from:	a run of the source
 * @to:		a run of another copy; also scratch memory for writes without FUA
 * @part:	a page to verify a repair
 * @filled:	with parity: dstb_rebuild_holders() for its run
 * @rows:	with parity: all shards of the run; else NULL
 * @votes:	for each sector of a run that a scrub finds to differ
 */
struct dstb_copier {
	struct dstb_sync *sync;
	struct list_head list;
	struct work_struct work;
	void (*run)(struct dstb_copier *copier);
	struct dstb_copy *copy;
	u64 address;
	u32 nr;
	struct dstb_placement place;
	u32 extent;
	const struct dstb_region *locked;
	bool has_extent;
	u32 mended;
	bool still_wrong;
	bool met_damage;
	struct dstb_bulk bulk;
	struct dstb_baseline baseline;
	void *from;
	void *to;
	void *part;
	u32 filled;
	struct dstb_rows *rows;
	u8 votes[DSTB_META_IO_SECTORS];
};

enum dstb_copy_pace {
	DSTB_COPY_AT_ONCE,	/* the worker does one run after the other, at full speed */
	DSTB_COPY_PACED,	/* many runs at a time, which leave room for requests */
	DSTB_COPY_LIMITED,	/* the operator's limit applies, too */
};

/**
 * struct dstb_copy_kind - what a copy does
 * @pace:	of its runs
 * @needs_two:	without checksums, it leaves out extents with a single holder
 * @skips_lost:	no run has lost sectors
 * @cut:	may be NULL. Returns how much of the next run belongs together; may set @skip for it
 * @run:	does one run, in a copier. The first error ends the copy
 * @exclusive:	calls @read with a leg, or with shards, while no write can reach the run. Only for
 *		dstb_run_read(), in a copy that locks no region
 * @begin:	optional: the region is locked now. An error ends the copy
 * @complete:	optional: all runs have succeeded, and the region is still locked
 * @end:	for dstb_copy_start(): takes the result, in the worker, and frees the copy
 */
struct dstb_copy_kind {
	enum dstb_copy_pace pace;
	bool needs_two;
	bool skips_lost;
	u32 (*cut)(const struct dstb_copy *copy, u64 address, u32 nr_sectors, bool *skip);
	int (*run)(struct dstb_copier *copier);
	int (*exclusive)(struct dstb_copier *copier, u32 leg,
			 int (*read)(struct dstb_copier *copier, u32 leg));
	int (*begin)(struct dstb_copy *copy);
	void (*complete)(struct dstb_copy *copy);
	void (*end)(struct dstb_copy *copy);
};

/**
 * struct dstb_copy - the work on a region, or on an extent: copy.c
 * @sync:	its worker
 * @kind:	what it does
 * @nr:		the region, or the first one of the extent
 * @to:		the entry whose new holders get the data; NULL if the holders stay
 * @legs:	a bit for each holder that a verification reads
 * @bisected:	the sectors of its range, if a scrub has cut that out of a region; else 0
 * @list:	in the copies of the worker, until it has seen the result
 * @lock:	of the region
 * @users:	of @lock: running copiers, and the worker while it starts them
 * @err:	the first error: -EIO if no holder can read some data, or -EAGAIN
 * @ended:	the region is unlocked, and @err is final
 */
struct dstb_copy {
	struct dstb_sync *sync;
	const struct dstb_copy_kind *kind;
	u32 nr;
	const struct dstb_extent *to;
	unsigned long legs;
	u64 bisected;
	struct list_head list;
	struct dstb_region_lock lock;
	atomic_t users;
	int err;
	bool ended;
};

/* What a write of a run leaves as it is, and when it is durable. */
enum dstb_run_write {
	DSTB_WRITE_RESYNC,	/* spares lost and mismatched sectors; the region's bit covers it */
	DSTB_WRITE_REPAIR,	/* spares lost sectors; with FUA, because the bit may be clear */
	DSTB_WRITE_RESTORE,	/* spares nothing; with FUA */
	DSTB_WRITE_FILL,	/* to a slot that is still free. An error there fails no node */
};

/* Where the resync is: resync.c. It passes over the regions until none is left. */
struct dstb_resync {
	u32 cursor;			/* the search for the next region starts here */
	u32 unreadable;			/* regions before @cursor that have no readable copy */
	u32 failed;			/* regions that have failed since the last rest */
	bool node_complete;		/* a node has got its last region */
	u32 single_copy_cursor;		/* the search for a region with one copy starts here */
	u32 seen_after;			/* the search in wi->seen starts here */
	unsigned long checkpoint;	/* with parity: jiffies at which one is due; or 0 */
	unsigned long failing_since;	/* jiffies since which all regions have failed; or 0 */
	unsigned long ahead_from;	/* jiffies from which both searches come first again */
};

/* What the operator has asked of a scrub. */
struct dstb_scrub_order {
	u32 id;				/* changes with each start */
	bool repair;			/* overwrite differences */
	bool accept;			/* the data that may be wrong has been checked */
	uuid_t source;			/* the right disk, or null */
	uuid_t wrong;			/* with parity: the wrong disk, or null */
};

/* Where a scrub is: scrub.c. */
struct dstb_scrub {
	struct dstb_scrub_order order;
	u32 next;			/* the first region that it has not begun */
	u64 next_lost;			/* it has tried the lost sectors before this address */
	bool source_missed;		/* the source was not compared in some run that it holds */
	bool failed;			/* a region has failed since the last rest */
	DECLARE_KFIFO(again, u32, 2 * DSTB_MAX_COPIERS);	/* the failed regions */
	DECLARE_KFIFO(to_bisect, u32, 2 * DSTB_MAX_COPIERS);	/* those with a stopped repair */
	u64 offset;			/* of the next range in the first region of @to_bisect */
	u64 length;			/* of that range; 0 for half of the region */
	u64 left_out;			/* the sectors just before it that were left out */
};

/* The scrub of a region, or of a range in it. Its copiers change the findings under sync->lock. */
struct dstb_scrub_copy {
	struct dstb_copy copy;
	u64 mismatched;			/* sectors that still differ */
	u64 corrected;			/* sectors that were overwritten with the right data */
	bool missed;			/* a holder is missing, or can't be read */
	bool unreadable;		/* it has data that no holder can read */
	bool repair_stopped;		/* such data has kept a repair from the rest of a run */
};

/* Where the summing pass is: summing.c. */
struct dstb_summing {
	bool runs;			/* the rest is valid */
	u32 next;			/* the first region that it has not begun */
	u32 failed;			/* the first one that it must repeat, or U32_MAX */
	unsigned long due;		/* jiffies of the next checkpoint */
};

/* The worker of a volume. Only resync/ and moves/ use the members. */
struct dstb_sync {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	struct dstb_io_path *path;
	const struct dstb_sync_ops *ops;
	struct dstb_mover *mover;
	struct workqueue_struct *wq;
	struct delayed_work work;
	atomic_t kicked;		/* since @work has begun its round */
	bool stop;			/* asks @work to return */
	u32 pauses;			/* dstb_resync_pause() nests; under the control_lock */
	unsigned long deferred;		/* jiffies until which the policy lets nodes wait, or 0 */
	u64 owed;			/* bytes that the operator's limit has yet to allow */
	u64 paid_ns;			/* when it had allowed all before these */
	u32 nr_copiers;			/* 0 unless @work runs */
	u32 last_run;			/* sectors of the run that was started last */
	wait_queue_head_t copier_ended;
	struct list_head copies;	/* the regions under way; @work only */
	struct xarray unreadable;	/* for dstb_copy.nr: since when no holder can read it */
	struct mutex damage_lock;	/* one copier at a time keeps writes away, to repair */
	struct mutex suspect_lock;	/* one copier at a time changes DSTB_SUSPECT_FLAGS */
	struct dstb_resync resync;
	struct dstb_scrub scrub;
	struct dstb_summing summing;
	u32 audits;			/* counts the scrubs and the parts of summing passes */
	u64 next_lost;			/* this round has tried the lost sectors before it */
	u32 next_check;			/* check.c goes on at this region */
	bool check_failed;		/* it has postponed a region since it last began */
	u32 restored;			/* pages that are not reported yet */
	u32 next_suspect;		/* the next extent of the verification under way */
	bool verifies_all_suspect;	/* it includes the suspect extents of the map */
	const struct dstb_node *going;	/* a verification leaves this node out; or NULL */
	unsigned long verified;		/* jiffies when it has last included them */
	u32 verifications;		/* is odd while one is under way */
	atomic_t searches;		/* failed reads that may yet make an extent suspect */
	atomic64_t asked;		/* the count of requests at the last call of the policy */
	spinlock_t lock; /* protects the members below; irq-safe */
	struct list_head idle_copiers;
	struct list_head running_copiers;
	u32 nr_running;
	DECLARE_KFIFO(repairs, struct dstb_repair, DSTB_MAX_REPAIRS);
	bool running;			/* @work uses the volume */
	bool scrubbing;			/* a scrub is running */
	struct dstb_scrub_order order;	/* of the last scrub */
	struct dstb_scrub_status status;
};

/* Returns the sectors that a buffer of a copier has. */
static inline u32 dstb_copier_sectors(const struct dstb_geometry *geo)
{
	return dstb_has_parity(geo) ? dstb_rows_room(geo) * DST_DISK_ROW :
				      DSTB_META_IO_SECTORS;
}

/* Returns the sectors of the longest run. A target may have granted less than a MiB. */
static inline u32 dstb_sync_run_sectors(const struct dstb_sync *sync)
{
	return min_not_zero(sync->set->max_sectors, dstb_copier_sectors(&sync->set->map.geo));
}

/* Finds the next run before @end, in one region. Returns its sectors, or 0 if there is none. */
static inline u32 dstb_sync_next_run(const struct dstb_sync *sync, u64 *sector, u64 end)
{
	return dstb_next_to_compare(&sync->set->map, sector, end, dstb_sync_run_sectors(sync));
}

/* Returns the holder that has leg @leg of the copier's run. */
static inline struct dstb_node *dstb_run_node(const struct dstb_copier *copier, u32 leg)
{
	return copier->sync->set->nodes[copier->place.legs[leg].node];
}

/* Returns what dstb_run_read() has got for the holders of a shard. */
static inline void *dstb_run_data(const struct dstb_copier *copier, u32 shard)
{
	const struct dstb_rows *s = copier->rows;

	return s ? dstb_row_data(s, s->all, shard) : copier->from;
}

/* Returns false if the worker's scrub was cancelled, or has ended. Needs sync->lock. */
static inline bool dstb_scrub_is_wanted(const struct dstb_sync *sync)
{
	return sync->scrubbing && sync->scrub.order.id == sync->order.id;
}

/* run.c */
bool dstb_sync_lacks(const struct dstb_node *node, u32 nr);
bool dstb_copy_fills(const struct dstb_copy *copy, const struct dstb_node *node);
int dstb_sync_read_raw(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 at,
		       u32 nr_sectors, void *buf);
int dstb_run_write(struct dstb_copier *copier, struct dstb_leg_addr to, void *buf,
		   enum dstb_run_write how);
void dstb_baseline_take(const struct dstb_sync *sync, struct dstb_baseline *baseline);
bool dstb_baseline_holds(const struct dstb_sync *sync, const struct dstb_baseline *baseline);
void dstb_sync_begin(struct dstb_copier *copier);
bool dstb_sync_is_valid(const struct dstb_copier *copier);
bool dstb_sync_would_erase(const struct dstb_sync *sync, u32 nr);
bool dstb_sync_note_suspect(struct dstb_sync *sync, u32 extent, u8 flags);
bool dstb_run_splits_chunk(const struct dstb_copier *copier, u32 leg);
void dstb_sync_note_differences(struct dstb_sync *sync, u64 nr_sectors);
bool dstb_sync_knows_differences(struct dstb_sync *sync);
bool dstb_run_test_write(struct dstb_copier *copier, u32 leg);
bool dstb_copy_has_failed_for_long(const struct dstb_copy *copy);
void dstb_copy_was_readable(const struct dstb_copy *copy);
void dstb_resync_kick(struct dstb_sync *sync);
u32 dstb_resync_count_copies(const struct dstb_sync *sync, u32 nr);

/* check.c */
extern const struct dstb_job dstb_check_job;
void dstb_check_mismatched(struct dstb_sync *sync);
void dstb_check_later(struct dstb_sync *sync, u64 address);

/* copiers.c */
bool dstb_copiers_init(struct dstb_sync *sync);
void dstb_copiers_exit(struct dstb_sync *sync);
struct dstb_copier *dstb_copier_get(struct dstb_sync *sync);
void dstb_copier_start(struct dstb_copier *copier, void (*run)(struct dstb_copier *copier));
void dstb_copiers_drain(struct dstb_sync *sync);
void dstb_sync_charge(struct dstb_sync *sync, u32 nr_sectors);
void dstb_sync_obey_limit(struct dstb_sync *sync);

/* copy.c */
bool dstb_copy_wait_for_room(const struct dstb_copy *copy, u64 nr_sectors);
void dstb_copy_range(struct dstb_copy *copy, u64 address, u64 end);
bool dstb_copy_locked(struct dstb_copy *copy, u64 address, u64 end);
void dstb_copy_start(struct dstb_copy *copy);
int dstb_run_locked(struct dstb_copier *copier, u32 leg,
		    int (*read)(struct dstb_copier *copier, u32 leg));
void dstb_copies_reap(struct dstb_sync *sync);
void dstb_copies_finish(struct dstb_sync *sync);

/* read.c */
int dstb_run_read_only(struct dstb_copier *copier, u32 leg, void *buf);
int dstb_run_read_leg(struct dstb_copier *copier, u32 leg, void *buf);
int dstb_run_read(struct dstb_copier *copier, bool first);
bool dstb_sync_should_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			     u32 nr_sectors);
int dstb_run_repair(struct dstb_copier *copier, u32 leg, bool unclean);

/* rebuild.c */
struct dstb_rows *dstb_run_rows(struct dstb_copier *copier, u32 at, u32 nr_sectors, u32 want);
int dstb_run_read_rows(struct dstb_copier *copier);
int dstb_rebuild_leg(struct dstb_copier *copier, u32 leg, u32 at, u32 nr_sectors, void *buf);
u32 dstb_rebuild_holders(const struct dstb_copy *copy, u64 address, struct dstb_extent *entry);
int dstb_rebuild_run(struct dstb_copier *copier);
int dstb_rebuild_write(struct dstb_copier *copier, const struct dstb_row *row, u32 nr,
		       u32 leg);
bool dstb_rebuild_erased(struct dstb_copier *copier);

/* repair.c */
extern const struct dstb_job dstb_repair_job;
bool dstb_resync_queue_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			      u32 nr_sectors);
void dstb_resync_drop_repairs(struct dstb_sync *sync, const struct dstb_node *gone);

/* resync.c */
extern const struct dstb_job dstb_resync_job;
bool dstb_resync_must_wait(const struct dstb_sync *sync, const struct dstb_node *node);
enum dstb_postponed dstb_resync_postponed(struct dstb_sync *sync, const struct dstb_node *node);
bool dstb_resync_is_deferred(const struct dstb_sync *sync);
bool dstb_resync_is_due(struct dstb_sync *sync);
bool dstb_resync_awaits(const struct dstb_sync *sync, u32 nr);
void dstb_resync_forget_policy(struct dstb_sync *sync);

/* restore_lost.c */
extern const struct dstb_job dstb_restore_lost_job;
void dstb_restore_lost_report(struct dstb_sync *sync);
bool dstb_restore_lost_next(struct dstb_sync *sync, u64 *next, u64 end, bool all);

/* summing.c */
extern const struct dstb_job dstb_summing_job;

/* sums.c */
int dstb_sync_read(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 at,
		   u32 nr_sectors, void *buf);
int dstb_run_sum(struct dstb_copier *copier, u64 address, u32 *sum);
int dstb_run_check_assembled(struct dstb_copier *copier, u32 at, const void *data);
bool dstb_run_is_disputed(const struct dstb_copier *copier, u64 address);
void dstb_run_fill_sums(struct dstb_copier *copier, const u8 *votes);
void dstb_run_audit(struct dstb_copier *copier);

/* syndrome.c */
int dstb_scrub_rows(struct dstb_copier *copier);
int dstb_check_rows(struct dstb_copier *copier);

/* vote.c */
int dstb_scrub_run(struct dstb_copier *copier, const struct dstb_scrub_order *order);

/* scrub.c */
extern const struct dstb_job dstb_scrub_job;
int dstb_resync_scrub(struct dstb_sync *sync, const struct dstb_scrub_order *order);
void dstb_resync_status(struct dstb_sync *sync, struct dstb_scrub_status *status);

/* verify.c */
extern const struct dstb_job dstb_verify_job;
void dstb_verify_start(struct dstb_sync *sync, struct dstb_copy *copy, u32 extent,
		       const struct dstb_extent *holders);
bool dstb_verify_accept(struct dstb_sync *sync, const uuid_t *source, u8 flag);
bool dstb_verify_now(struct dstb_sync *sync, const struct dstb_node *going);

/* worker.c */
bool dstb_resync_is_running(struct dstb_sync *sync);
void dstb_resync_stop(struct dstb_sync *sync);
int dstb_resync_pause(struct dstb_sync *sync, u32 ms);
void dstb_resync_resume(struct dstb_sync *sync);
int dstb_resync_init(struct dstb_sync **syncp, struct dstb_io_path *path,
		     const struct dstb_sync_ops *ops, const struct dstb_scrub_result *last_scrub);
void dstb_resync_exit(struct dstb_sync *sync);

#endif /* _DSTB_RESYNC_H */
