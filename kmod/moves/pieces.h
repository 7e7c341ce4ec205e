/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Makes pieces written and unwritten, for the requests that wait at their gates.
 */
#ifndef _DSTB_PIECES_H
#define _DSTB_PIECES_H

#include "moves/moves.h"

#define DSTB_MAX_FILLS	64U	/* extents whose first writes or discards share a commit */

struct dstb_cargo;

/**
 * struct dstb_erase - discards or writes of zeroes on their way
 * @set:	the nodes
 * @op:		REQ_OP_DISCARD or REQ_OP_WRITE_ZEROES
 * @nr:		how many of @mios have not been sent
 * @failed:	a bit for each node that has failed one
 * @errors:	for each of these, its first error in writing zeroes
 * @mios:	the requests
 */
struct dstb_erase {
	struct dstb_node_set *set;
	enum req_op op;
	u32 nr;
	DECLARE_BITMAP(failed, DSTB_MAX_NODES);
	blk_status_t errors[DSTB_MAX_NODES];
	struct dstb_meta_io mios[64];
};

/**
 * struct dstb_fill - the first writes and discards of a volume. Only work on @wq uses the rest
 * @members:	its membership
 * @wq:		runs the work of the gates. Commits and bits don't wait for it
 * @ahead:	sectors that may be zeroed ahead of a writer, at the last speed of the disks
 * @baseline:	from before the batch
 * @nr:		extents in the batch
 * @nr_wanted:	the first so many of them have requests that wait
 * @sectors:	of its pieces
 * @slow:	a holder of the batch emulates zeroes
 * @singly:	the last zeroes have failed. So a batch has one extent, and nothing is zeroed ahead
 * @committed:	its switch is committed
 * @switches:	the new entries
 * @pieces:	for each of them, the pieces that change
 * @erase:	their I/O
 */
struct dstb_fill {
	struct dstb_members *members;
	struct dstb_meta_wq wq;
	u32 ahead;
	struct dstb_baseline baseline;
	u32 nr;
	u32 nr_wanted;
	u64 sectors;
	bool slow;
	bool singly;
	bool committed;
	struct dstb_switch switches[DSTB_MAX_FILLS];
	u32 pieces[DSTB_MAX_FILLS];
	struct dstb_erase erase;
};

/* cargo.c */
struct dstb_cargo *dstb_cargo_load(const struct dstb_fill *fill);
void *dstb_cargo_data(const struct dstb_cargo *cargo, u32 extent, u32 piece);
void dstb_cargo_end(struct dstb_cargo *cargo, bool stored);

/* erase.c */
void dstb_erase_batch(struct dstb_fill *fill, enum req_op op, const struct dstb_cargo *cargo);

#endif /* _DSTB_PIECES_H */
