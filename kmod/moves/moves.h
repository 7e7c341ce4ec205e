/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Changes the extent map of a running volume. A move gives an extent other holders. A pass asks the
 * policy about extents, and moves them. A first write and a discard switch an extent in its place.
 */
#ifndef _DSTB_MOVES_H
#define _DSTB_MOVES_H

#include "members/members.h"
#include "moves/plan.h"

#define DSTB_MAX_SWITCHES	256U	/* extents in one commit of a pass */
#define DSTB_MAX_ROUND		64U	/* zeroes, discards or flushes of a batch at a time */
#define DSTB_LATE		(HZ / 50)	/* a holder that needs longer for a step is late */

/**
 * struct dstb_switch - a change of one entry of the map
 * @extent:	its number; the extent is locked exclusively, and has no users
 * @to:		the new entry
 * @err:	0, or why it is not switched: -EAGAIN for now, or -EIO
 */
struct dstb_switch {
	u32 extent;
	struct dstb_extent to;
	int err;
};

/**
 * struct dstb_switching - switches that share a record
 * @members:	the membership of the volume
 * @baseline:	from before their slots were written
 * @all:	the switches. Those with an error are skipped. The others get their result
 * @nr:		length of @all
 * @mios:	memory for DSTB_MAX_ROUND flushes
 * @deadline:	NULL, or one for each wait for the holders. Its callback may set errors
 * @has_sums:	the holders have got the sums of the new subextents, so these need no bits (C6)
 * @ticket:	of the rounds that give the holders their bitmap sequence numbers
 * @gen:	of the record
 */
struct dstb_switching {
	struct dstb_members *members;
	const struct dstb_baseline *baseline;
	struct dstb_switch *all;
	u32 nr;
	struct dstb_meta_io *mios;
	struct dstb_deadline *deadline;
	bool has_sums;
	u64 ticket;
	struct dstb_gen gen;
};

/**
 * struct dstb_move - one move of a batch, for move.c
 * @moves:	the moves of the volume
 * @sync:	its worker
 * @locks:	its extent locks
 * @s:		the new entry, and the first error
 * @from:	the old entry
 * @copy:	fills the new holders; without any, it verifies those that stay
 * @copying:	tracks the writes to the extent; NULL if nothing is copied
 * @sums:	lets the new holders get the sums
 */
struct dstb_move {
	struct dstb_moves *moves;
	struct dstb_sync *sync;
	struct dstb_extent_locks *locks;
	struct dstb_switch *s;
	const struct dstb_extent *from;
	struct dstb_copy copy;
	struct dstb_copying *copying;
	struct dstb_sums_move sums;
};

/**
 * struct dstb_batch - moves that share a commit
 * @plan:	has reserved their slots
 * @hides:	its plan offers no slots on disks that can't store data
 * @baseline:	from before the first one
 * @nr:		length of the arrays
 * @nr_copying:	how many of them copy data
 * @switches:	the new entries
 * @from:	the old entries
 * @each:	the moves
 * @flushes:	of their holders
 */
struct dstb_batch {
	struct dstb_plan *plan;
	bool hides;
	struct dstb_baseline baseline;
	u32 nr;
	u32 nr_copying;
	struct dstb_switch switches[DSTB_MAX_SWITCHES];
	struct dstb_extent from[DSTB_MAX_SWITCHES];
	struct dstb_move each[DSTB_MAX_SWITCHES];
	struct dstb_meta_io flushes[DSTB_MAX_ROUND];
};

/* The extents that a pass asks about. A later kind includes those before it. */
enum dstb_pass_kind {
	DSTB_PASS_NONE,
	DSTB_PASS_HEAL,		/* those with a holder that is outdated, leaving or extra */
	DSTB_PASS_ALL,		/* all, because the policy or the operator wants that */
};

/**
 * struct dstb_move_status - what the operator sees of the current or last pass
 * @running:	it has extents left that move, or wait
 * @zeroing:	unwritten space is being zeroed in the background. That is no pass
 * @done:	sectors that it has written to new holders
 * @total:	sectors that it is expected to write in all
 * @no_room:	sectors of the extents that find no room
 * @reason:	why extents wait, or have stayed where they were; or empty
 */
struct dstb_move_status {
	bool running;
	bool zeroing;
	u64 done;
	u64 total;
	u64 no_room;
	char reason[DSTB_REASON_LEN];
};

/**
 * struct dstb_moves - the moves of a volume
 * @members:	its membership
 * @mover:	lets the resync's worker run the pass
 * @pass:	the pass under way, or NULL. Only the worker uses it, or who has paused the worker
 * @batch:	with its plan and draft, while the pass has its turn in the worker; else NULL
 * @left_out:	how many nodes were away during the operator's pass, or the last one that moved
 * @needs_width: an extent can heal only if the map gets room for one more holder
 * @discard_all: all free slots are to be discarded
 * @recount:	the worker is to compute status.no_room
 * @workers:	the first writes and discards
 * @minute_work: asks for passes, and lets the heat of the extents decay
 * @until_decay: jiffies from the next run of @minute_work until the heat is halved again
 * @lock:	protects the rest
 * @wanted:	enum dstb_pass_kind of the next pass
 * @status:	for the operator
 */
struct dstb_moves {
	struct dstb_members *members;
	struct dstb_mover mover;
	struct dstb_pass *pass;
	struct dstb_batch *batch;
	u32 left_out;
	bool needs_width;
	atomic_t discard_all;
	atomic_t recount;
	struct dstb_batch_workers *workers;
	struct delayed_work minute_work;
	long until_decay;
	spinlock_t lock; /* protects wanted, status */
	u8 wanted;
	struct dstb_move_status status;
};

static inline struct dstb_moves *dstb_moves_of(const struct dstb_sync *sync)
{
	return container_of(sync->mover, struct dstb_moves, mover);
}

/* Returns true until the operator's pass is complete or cancelled, also while it rests. */
static inline bool dstb_pass_is_owed(const struct dstb_moves *moves)
{
	return READ_ONCE(moves->members->super->mode) & DST_DISK_MOVING;
}

/* discard.c */
void dstb_discard_later(struct dstb_moves *moves, const struct dstb_extent *gone,
			const struct dstb_extent *kept);
int dstb_discard_left(struct dstb_moves *moves, const struct dstb_plan *plan);
int dstb_discard_run(struct dstb_moves *moves);
bool dstb_discard_for_room(struct dstb_moves *moves, struct dstb_node *node);
bool dstb_discard_is_left(const struct dstb_node *node);

/*
 * Returns true if a holder of @extent gets the writes to it. A last holder has all of it or
 * nothing.
 */
static inline bool dstb_extent_is_written_to(u32 extent, const struct dstb_node *node)
{
	return dstb_node_gets_writes(node,
				     dstb_extent_region(dstb_members_of(node->set)->wi, extent));
}

/* erase.c */
bool dstb_erase_beyond_end(struct dstb_moves *moves);

/* healing.c */
void dstb_healing_count_room(struct dstb_moves *moves);
void dstb_healing_set_clocks(struct dstb_members *members);

/* batch_workers.c */
struct dstb_batch_workers *dstb_batch_workers_new(struct dstb_members *members);
void dstb_batch_workers_stop(struct dstb_batch_workers *workers);

/* move.c */
void dstb_move_begin(struct dstb_moves *moves, struct dstb_batch *batch);
void dstb_move_all(struct dstb_moves *moves, struct dstb_batch *batch);

/* moves.c */
void dstb_moves_want(struct dstb_moves *moves, enum dstb_pass_kind kind);
void dstb_moves_discard(struct dstb_moves *moves);
void dstb_moves_restart(struct dstb_moves *moves, u64 to_copy);
int dstb_moves_init(struct dstb_moves *moves, struct dstb_members *members);
void dstb_moves_start(struct dstb_moves *moves);
void dstb_moves_stop(struct dstb_moves *moves);
void dstb_moves_exit(struct dstb_moves *moves);

/* pass.c */
bool dstb_pass_lacks_copies(struct dstb_node_set *set);
u32 dstb_pass_count_away(struct dstb_node_set *set);
enum dstb_urgency dstb_pass_urgency(struct dstb_sync *sync);
enum dstb_step dstb_pass_step(struct dstb_moves *moves);
void dstb_pass_end_turn(struct dstb_sync *sync);
void dstb_pass_drop(struct dstb_moves *moves);

/* recheck.c */
extern const struct dstb_job dstb_recheck_job;

/* status.c */
__printf(2, 3)
void dstb_moves_explain(struct dstb_moves *moves, const char *format, ...);
void dstb_moves_status(struct dstb_moves *moves, struct dstb_move_status *status);
void dstb_moves_describe(struct dstb_node_set *set, struct dstb_draft *draft);

/* switch.c */
void dstb_switch_prepare(struct dstb_switching *sw);
bool dstb_switch_all(struct dstb_switching *sw);
void dstb_switch_wait_for_holders(struct dstb_switching *sw);

#endif /* _DSTB_MOVES_H */
