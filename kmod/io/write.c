// SPDX-License-Identifier: GPL-2.0
/*
 * Writes and writes of zeroes start all their legs at once. With several copies or checksums,
 * they first wait for overlapping writes, and for the bit of their region.
 *
 * A write ends when all copies in service have answered.
 */
#include <linux/blkdev.h>
#include <linux/slab.h>

#include "io/io.h"
#include "node/last_holders.h"

/*
 * Returns true if a node that stays in sync may have lost this write with its cache. The write must
 * fail then: the operator may confirm the loss before it ends, and no later flush would fail. Any
 * write to a lost or mismatched sector fails too: it would wait for a flush that may never succeed.
 */
static bool lost_meanwhile(const struct dstb_io *io)
{
	if (likely(atomic_read(&io->path->set->losses) == READ_ONCE(io->losses)))
		return false;
	return (io->req.nr_legs > 1 && !(io->req.opf & REQ_FUA)) ||
	       dstb_lost_has(&io->path->wi->damage->lost, io->address, io->req.nr_sectors) ||
	       dstb_mismatch_has(io->path->wi, io->address, io->req.nr_sectors);
}

/* Sends the legs that have not reached their nodes, if these get the writes. */
static void send_again(struct dstb_io *io)
{
	u32 i;

	atomic_set(&io->left, 1);
	for (i = 0; i < io->req.nr_legs; i++) {
		if (io->legs[i].state != LEG_UNUSED ||
		    !dstb_node_gets_writes(io->legs[i].node, io->req.region))
			continue;
		atomic_inc(&io->left);
		dstb_leg_start(&io->legs[i], true);
	}
	if (atomic_dec_and_test(&io->left))
		dstb_write_done(io);
}

/* ---- completion ---- */

/*
 * Other nodes have done the write, so a node that has refused it, or is full, has old data now. A
 * node that has failed it as the last copy may not be the last one any more.
 */
static void fail_others(struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_FAILED && dstb_node_is_awaited(io->legs[i].node) &&
		    dstb_leg_failed(&io->legs[i], io->legs[i].error))
			io->legs[i].state = LEG_UNUSED;
}

/*
 * Returns true if a copy in sync lacks the write, and nothing else keeps the write from succeeding.
 * The write then waits until that copy has it, or is given up.
 */
static bool must_send_again(const struct dstb_io *io)
{
	bool due = false;
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++) {
		if (io->legs[i].state == LEG_FAILED && dstb_node_in_sync(io->legs[i].node))
			return false;
		due |= dstb_leg_is_due(&io->legs[i]);
	}
	return due;
}

static blk_status_t write_status(struct dstb_io *io)
{
	u32 good = atomic_read(&io->good), refused = atomic_read(&io->refused);

	/* The submitter's buffer does not suit a disk. That must not cost the mirror a node. */
	if (refused && io->status == BLK_STS_INVAL)
		return BLK_STS_INVAL;
	if (good && unlikely(io->status))
		fail_others(io);
	if (good)
		return BLK_STS_OK;
	/* If a leg was refused and none has succeeded, no copy is behind. */
	return refused ? io->status : BLK_STS_IOERR;
}

/* Returns the error for a write that has failed with BLK_STS_IOERR. A disk may be the cause. */
static blk_status_t disk_write_error(struct dstb_io *io)
{
	const struct dstb_leg *leg;

	for (leg = io->legs; leg < io->legs + io->req.nr_legs; leg++)
		if (leg->state == LEG_FAILED &&
		    (dstb_node_in_sync(leg->node) ||
		     dstb_node_is_last_holder_of(leg->node, io->extent)))
			return dstb_io_write_failed(io->path, io->address, io->req.nr_sectors,
						    leg->error == BLK_STS_NOSPC ? BLK_STS_NOSPC :
										  BLK_STS_IOERR);
	return BLK_STS_IOERR;
}

static blk_status_t bitmap_write_error(struct dstb_io *io)
{
	return dstb_io_write_failed(io->path, io->address, io->req.nr_sectors,
				    dstb_nodes_write_error(io->path->set));
}

/* Lets the resync and overlapping writes go on. @ok: all copies in service have the write. */
static void write_release(struct dstb_io *io, bool ok)
{
	if (io->sums_busy)
		dstb_write_end_sums(io, ok);
	if (io->intent.region)
		dstb_write_intent_end(io->path->wi, &io->intent);
	dstb_io_unlock_range(io);
}

static void write_end(struct dstb_io *io, blk_status_t status)
{
	if (!status && !(io->req.opf & REQ_FUA))
		dstb_extent_note_cached(&io->path->wi->locks, io->extent,
					atomic_read(&io->path->set->epoch));
	write_release(io, !status);
	dstb_io_finish(io, status);
}

/*
 * Checks a write against the copies that its extent has now. Returns true if it must start again,
 * and wait for more of them. Sets @status if a current copy has failed it.
 */
static bool must_restart(struct dstb_io *io, blk_status_t *status)
{
	struct dstb_node_set *set = io->path->set;
	const struct dstb_leg *leg;
	u32 last_holders = 0, i;
	bool restart;

	if (*status && *status != BLK_STS_IOERR)
		return false;
	restart = dstb_nodes_some_wait(set) &&
		  dstb_nodes_ask_access(set, io->extent, true, &last_holders);
	for (i = 0, leg = io->legs; i < io->req.nr_legs; i++, leg++) {
		struct dstb_cond cond = dstb_node_cond_acquire(leg->node);
		bool in_sync = dstb_cond_is(cond, DSTB_COND_IN_SYNC);

		if (leg->state == LEG_FAILED && (last_holders & BIT(i) || in_sync)) {
			*status = BLK_STS_IOERR;
			return false;
		}
		/*
		 * A node that has returned as a last holder serves reads, even if it is none by
		 * now.
		 */
		restart |= leg->state != LEG_DONE &&
			   (last_holders & BIT(i) ||
			    (!in_sync && dstb_cond_has_region(cond, leg->node, io->req.region)));
	}
	return restart;
}

static noinline void end_slow_path(struct dstb_io *io)
{
	blk_status_t status = write_status(io);
	bool restart;

	if (unlikely(must_send_again(io))) {
		dstb_io_later(io, send_again);
		return;
	}
	restart = must_restart(io, &status);
	if (!status && lost_meanwhile(io))
		status = BLK_STS_IOERR;
	/* A failed write needs no commit. */
	if (!status && !restart && dstb_io_park(io, &status))
		return;
	if (!status && !restart && unlikely(!dstb_io_skip_nodes(io))) {
		dstb_io_later(io, send_again);
		return;
	}
	/* Ask again: a node may have become a last holder just before this write skipped it. */
	restart = restart || (!status && must_restart(io, &status));
	/* The copies in service may differ now. */
	if ((status || restart) && io->intent.region)
		dstb_write_intent_unclean(io->path->wi, &io->intent);
	if (restart) {
		write_release(io, false);
		dstb_io_again(io);
	} else {
		write_end(io, status == BLK_STS_IOERR ? disk_write_error(io) : status);
	}
}

/* Returns true if all copies are in sync and have the write, and no data was lost. */
static bool went_well(const struct dstb_io *io)
{
	const struct dstb_io_path *path = io->path;
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state != LEG_DONE || !dstb_node_in_sync(io->legs[i].node))
			return false;
	return !io->status && atomic_read(&path->set->losses) == READ_ONCE(io->losses) &&
	       !READ_ONCE(path->wi->damage->lost.nr) && !dstb_io_lacks_copies(path);
}

/* Goes on with a write that has followed its bit, when that is on the disks. */
static noinline void confirm_bit(struct dstb_io *io)
{
	enum dstb_write_intent_verdict verdict;

	/* Count it first: once it waits, it may end and the volume be freed. */
	atomic_inc(&io->path->nr_queued);
	verdict = dstb_follow_confirm(io->path->wi, &io->intent);
	if (verdict == DSTB_INTENT_WAITS)
		return; /* dstb_write_resume() goes on */
	atomic_dec(&io->path->nr_queued);
	if (verdict == DSTB_INTENT_FAILS) {
		dstb_write_intent_unclean(io->path->wi, &io->intent);
		write_end(io, bitmap_write_error(io));
		return;
	}
	io->req.order = DSTB_TURN_ANY;
	/* Its legs have not waited for lost nodes. */
	if (io->status)
		dstb_io_later(io, send_again);
	else
		dstb_write_done(io);
}

/* Ends, parks or repeats a write whose legs have all ended. Any context. */
void dstb_write_done(struct dstb_io *io)
{
	if (unlikely(io->req.order))
		confirm_bit(io);
	else if (likely(went_well(io)))
		write_end(io, BLK_STS_OK);
	else
		end_slow_path(io);
}

/* ---- submission ---- */

/* Chooses the legs to send. Returns true if one of their nodes has the region. */
static bool write_legs(struct dstb_io *io)
{
	bool readable = false;
	u32 i;

	/* Set the bit of the region before reading the data states: pairs with begin_resync(). */
	smp_mb();
	for (i = 0; i < io->req.nr_legs; i++) {
		bool gets = dstb_node_gets_writes(io->legs[i].node, io->req.region);

		io->legs[i].state = gets ? LEG_STARTED : LEG_UNUSED;
		readable = readable || (gets && dstb_leg_readable(&io->legs[i]));
	}
	return readable;
}

/* No write can succeed while a lost copy in sync is neither waited for nor given up. */
static bool must_fail_fast(const struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (dstb_node_fails_fast(io->legs[i].node))
			return true;
	return false;
}

static void write_start(struct dstb_io *io)
{
	u32 i;

	/* The last holders have left since the write was admitted, or the volume is dead. */
	if (unlikely(!write_legs(io))) {
		write_release(io, false);
		dstb_io_again(io);
		return;
	}
	if (unlikely(dstb_setting(io->path->set, DST_SET_NO_WAIT)) && must_fail_fast(io)) {
		write_end(io, BLK_STS_IOERR);
		return;
	}
	/* The copies would differ if only some legs failed with BLK_STS_AGAIN. */
	if (io->req.nr_legs > 1 || io->sums)
		io->req.opf &= ~REQ_NOWAIT;
	if (io->sums)
		dstb_write_begin_sums(io);
	atomic_set(&io->left, 1);
	for (i = 0; i < io->req.nr_legs; i++) {
		if (io->legs[i].state == LEG_UNUSED)
			continue;
		atomic_inc(&io->left);
		dstb_leg_start(&io->legs[i], !io->req.order);
	}
	if (atomic_dec_and_test(&io->left))
		dstb_write_done(io);
}

static void write_single(struct dstb_io *io)
{
	struct dstb_leg *leg = &io->legs[0];

	if (unlikely(!dstb_node_serves_all(leg->node))) {
		write_start(io);
		return;
	}
	atomic_set(&io->left, 1);
	dstb_leg_start(leg, true);
}

static void examine(struct dstb_io *io)
{
	if (dstb_write_sum_edges(io))
		dstb_write_go(io);
}

/* Starts a write, or continues one that has waited. Process context. */
void dstb_write_go(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;

	/* A single copy can't differ from another one. */
	if (io->req.nr_legs == 1 && !io->sums) {
		write_single(io);
		return;
	}
	if (!dstb_io_lock_range(io, dstb_write_go))
		return;
	if (io->sums && unlikely(dstb_splits_block(io->address, io->req.nr_sectors)) &&
	    !io->has_edges) {
		dstb_examine_later(io, examine);
		return;
	}
	/* Zeroes may be slow, and would hold up the ordered commands behind them. */
	io->intent.may_follow = io->req.op == REQ_OP_WRITE;
	io->req.joins = atomic_read(&path->set->joins);
	switch (dstb_write_intent_begin(path->wi, &io->intent, io->address,
					io->req.opf & REQ_NOWAIT)) {
	case DSTB_INTENT_FOLLOWS:
		io->req.order = DSTB_TURN_ORDERED;
		fallthrough;
	case DSTB_INTENT_GO:
		dstb_missed_write(path->wi, io->address, io->req.nr_sectors);
		write_start(io);
		break;
	case DSTB_INTENT_WAITS:
		atomic_inc(&path->nr_queued);
		break; /* dstb_write_resume() goes on */
	case DSTB_INTENT_AGAIN:
		write_end(io, BLK_STS_AGAIN);
		break;
	case DSTB_INTENT_FAILS:
		write_end(io, bitmap_write_error(io));
		break;
	}
}

/**
 * dstb_write_resume() - go on with a write that has waited for the bitmap
 * @intent:	of the write
 *
 * Context: any.
 */
void dstb_write_resume(struct dstb_intent *intent)
{
	struct dstb_io *io = container_of(intent, struct dstb_io, intent);

	atomic_dec(&io->path->nr_queued);
	dstb_io_later(io, io->req.order ? dstb_write_done : dstb_write_go);
}
