/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Makes subextents written and unwritten, for the requests that wait at their extent locks.
 */
#ifndef _DSTB_SUBEXTENTS_H
#define _DSTB_SUBEXTENTS_H

#include "moves/moves.h"

#define DSTB_MAX_FILLS	64U	/* extents whose first writes or discards share a commit */
#define DSTB_MAX_ZEROED	1024U	/* that limit for the background zeroing of a large volume */
#define DSTB_BATCH_WORKERS	5U	/* batches at a time. The last one: discards, background */

/* Zeroes that are written like data. A request for another extent waits behind so many. */
#define DSTB_MAX_QUEUED	(SZ_8M >> SECTOR_SHIFT)

struct dstb_first_write_data;

/**
 * struct dstb_erase - discards or writes of zeroes on their way
 * @set:	the nodes
 * @op:		REQ_OP_DISCARD or REQ_OP_WRITE_ZEROES
 * @deadline:	for all of them, or NULL
 * @bulk:	paces them like a resync, if it has a function
 * @nr:		how many of @mios have not been sent
 * @sent:	jiffies at which the last ones were sent. Read anywhere
 * @may_discard: a bit for each node that has stored the map that allows the discards
 * @failed:	a bit for each node that has failed one
 * @errors:	for each of these, its first error in writing zeroes
 * @mios:	the requests, and later the flushes
 */
struct dstb_erase {
	struct dstb_node_set *set;
	enum req_op op;
	struct dstb_deadline *deadline;
	struct dstb_bulk bulk;
	u32 nr;
	unsigned long sent;
	DECLARE_BITMAP(may_discard, DSTB_MAX_NODES);
	DECLARE_BITMAP(failed, DSTB_MAX_NODES);
	blk_status_t errors[DSTB_MAX_NODES];
	struct dstb_meta_io mios[DSTB_MAX_ROUND];
};

/**
 * struct dstb_fill - a batch worker, which runs one batch of first writes or discards at a time
 * @members:	the membership of the volume
 * @work:	runs the batch. Until it has ended, others only read which extents that has
 * @why:	enum dstb_lock_reason of its extent locks; DSTB_LOCK_NONE if it has none. Set by the
 *		dispatcher
 * @ended:	@work is done with the batch
 * @zeroing:	jiffies since which the batch writes its zeroes, or 0. Read anywhere
 * @prompt:	the batch has first writes, and none of its holders is known to be late. Read
 *		anywhere
 * @late:	a bit for each holder that was late for it. Read anywhere
 * @released:	a bit for each extent of the batch that it has unlocked early. Read anywhere
 * @deadline:	of its present step
 * @payload:	the writes that it carries, or NULL
 * @ahead:	sectors that may be zeroed ahead of a writer, at the last speed of the disks
 * @slow_ahead:	the same for a batch that is @slow
 * @turn:	extents that it has taken since its last batch that was not full
 * @plenty:	dstb_first_write_data_is_plenty() at the end of its last batch of first writes
 * @baseline:	from before the batch
 * @background:	no request has asked for the batch. Then it is not @prompt, and releases nothing
 * @nr:		extents in the batch
 * @nr_wanted:	the first so many of them have requests that wait
 * @nr_scattered: their first writes that continue no written subextent
 * @sectors:	of its subextents
 * @wanted:	so many of these have requests that wait
 * @slow:	a holder of the batch emulates zeroes
 * @singly:	the last zeroes have failed. So a batch has one extent, and nothing is zeroed ahead
 * @committed:	its switch is committed
 * @switching:	describes the batch for switch.c
 * @room:	length of the next three arrays
 * @switches:	the new entries
 * @subextents:	for each of them, the subextents that change
 * @left:	for each of them, the subextents that have not been erased yet
 * @erase:	their I/O
 */
struct dstb_fill {
	struct dstb_members *members;
	struct work_struct work;
	u8 why;
	bool ended;
	unsigned long zeroing;
	bool prompt;
	DECLARE_BITMAP(late, DSTB_MAX_NODES);
	DECLARE_BITMAP(released, DSTB_MAX_FILLS);
	struct dstb_deadline deadline;
	struct dstb_first_write_data *payload;
	u32 ahead;
	u32 slow_ahead;
	u32 turn;
	u8 plenty;
	struct dstb_baseline baseline;
	u8 background;
	u32 nr;
	u32 nr_wanted;
	u32 nr_scattered;
	u64 sectors;
	u64 wanted;
	bool slow;
	bool singly;
	bool committed;
	struct dstb_switching switching;
	u32 room;
	struct dstb_switch *switches;
	u32 *subextents;
	u32 *left;
	struct dstb_erase erase;
};

/**
 * struct dstb_background - the state of background.c. Only for the dispatcher
 * @active:	the zeroing has begun. Read anywhere
 * @nr_scattered: first writes in a row that have continued no written subextent
 * @scattered_at: jiffies of the last one
 * @next:	the extent at which the next batch begins
 * @scans:	scans over all extents, including this one
 * @requests:	dstb_nodes_count_requests() at the last look
 * @requested_at: jiffies at which that had changed
 * @batch_at:	jiffies at which the last batch began
 * @sectors:	its size
 */
struct dstb_background {
	bool active;
	u32 nr_scattered;
	unsigned long scattered_at;
	u32 next;
	u32 scans;
	u64 requests;
	unsigned long requested_at;
	unsigned long batch_at;
	u64 sectors;
};

/**
 * struct dstb_batch_workers - the first writes and discards of a volume. The arrays of the batch
 *		workers follow it
 * @all:	the batch workers
 * @late:	a bit for each node that was late for its last batch. Only for the dispatcher
 * @confirmed:	the nodes that were late since @forgotten
 * @forgotten:	jiffies at which the nodes outside @confirmed were last removed from @late
 * @background: the zeroing of all unwritten subextents
 */
struct dstb_batch_workers {
	struct dstb_fill all[DSTB_BATCH_WORKERS];
	DECLARE_BITMAP(late, DSTB_MAX_NODES);
	DECLARE_BITMAP(confirmed, DSTB_MAX_NODES);
	unsigned long forgotten;
	struct dstb_background background;
};

static inline struct dstb_batch_workers *dstb_batch_workers_of(const struct dstb_fill *fill)
{
	return fill->members->wi->locks.work.arg;
}

/* background.c */
void dstb_background_note(struct dstb_batch_workers *workers, u32 nr_scattered);
bool dstb_background_collect(struct dstb_fill *fill);

/* first_write_data.c */
struct dstb_first_write_data *dstb_first_write_data_load(const struct dstb_fill *fill);
void *dstb_first_write_data_find(const struct dstb_first_write_data *payload, u32 extent,
				 u32 subextent, u32 shard);
bool dstb_first_write_data_is_plenty(const struct dstb_fill *fill);
void dstb_first_write_data_end(struct dstb_first_write_data *payload, bool stored);

/* erase.c */
void dstb_erase_batch(struct dstb_fill *fill, enum req_op op);
void dstb_erase_allow_discards(struct dstb_erase *e);

/* fill.c */
bool dstb_zeroes_take_no_room(struct dstb_node_set *set);
bool dstb_fill_suits(const struct dstb_fill *fill, u32 extent);
bool dstb_fill_add_ahead(struct dstb_fill *fill, u32 extent, u32 subextents);
void dstb_fill_begin(struct dstb_fill *fill, bool background);
bool dstb_fill_collect(struct dstb_fill *fill, enum dstb_lock_reason why,
		       bool (*must_wait)(struct dstb_fill *fill, u32 extent));
void dstb_fill_run(struct dstb_fill *fill);
void dstb_fill_resume_postponed(struct dstb_fill *fill);
size_t dstb_fill_bytes(u32 room);
void dstb_fill_init(struct dstb_fill *fill, struct dstb_members *members, u32 room, void *arrays);

#endif /* _DSTB_SUBEXTENTS_H */
