// SPDX-License-Identifier: GPL-2.0
/*
 * A read tries one copy after the other, until one returns the data.
 */
#include <linux/blkdev.h>

#include "io/io.h"
#include "lib/compat.h"

/* The copies that must not serve a read, because an acknowledged write has not reached them. */
struct stragglers {
	struct dstb_io *io; /* the read */
	u32 behind; /* a bit for each such leg */
};

static bool find_stragglers(struct dstb_range_lock_entry *entry, void *arg)
{
	struct dstb_io *write = container_of(entry, struct dstb_io, range_lock);
	struct stragglers *s = arg;
	struct dstb_io *io = s->io;
	u32 i, j, usable = 0;

	if (!test_bit(IO_ACKED, &write->acked))
		return false;
	for (i = 0; i < io->req.nr_legs; i++) {
		for (j = 0; j < write->req.nr_legs; j++)
			if (write->legs[j].node == io->legs[i].node &&
			    READ_ONCE(write->legs[j].state) != LEG_DONE)
				s->behind |= BIT(i);
		if (io->legs[i].state == LEG_UNUSED && !(s->behind & BIT(i)) &&
		    dstb_leg_readable(&io->legs[i]))
			usable++;
	}
	if (usable)
		return false;
	/* All remaining copies are behind, so wait until the write ends. */
	list_add_tail(&io->range_lock.wait, &entry->waiters);
	return true;
}

/*
 * Returns true if the read has stopped waiting for a lost node that still has the data. That does
 * not make another copy valid.
 */
static bool wait_expired(const struct dstb_leg *leg)
{
	return leg->state == LEG_FAILED && leg->may_wait &&
	       dstb_leg_io(leg)->status == BLK_STS_TRANSPORT && dstb_leg_readable(leg);
}

static bool any_wait_expired(const struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (wait_expired(&io->legs[i]))
			return true;
	return false;
}

/*
 * Fills @index with the legs that may serve the read and whose nodes are ready, and returns their
 * number. If none is ready, it offers one lost node and sets @may_wait: the read waits for it.
 */
static u32 candidates(struct dstb_io *io, u32 behind, u32 *index, bool *may_wait)
{
	const struct dstb_write_intent *wi = io->path->wi;
	u32 region = io->req.region;
	bool fixed = wi->unclean && unlikely(test_bit(region, wi->unclean));
	u32 nr = 0, i, away = DSTB_MAX_LEGS;

	/* The resync takes this region first, because the only copy of this data may be lost. */
	if (fixed && !test_bit(region, wi->seen))
		set_bit(region, wi->seen);
	for (i = 0; i < io->req.nr_legs; i++) {
		if (fixed && wait_expired(&io->legs[i]))
			break;
		if (io->legs[i].state != LEG_UNUSED || behind & BIT(i) ||
		    !dstb_leg_may_read(&io->legs[i]))
			continue;
		if (READ_ONCE(io->legs[i].node->ready))
			index[nr++] = i;
		else if (away == DSTB_MAX_LEGS)
			away = i;
		/* Until the copies are equal, only the first one serves reads (R3). */
		if (fixed)
			break;
	}
	*may_wait = !nr;
	if (!nr && away < DSTB_MAX_LEGS)
		index[nr++] = away;
	return nr;
}

static blk_status_t read_error(const struct dstb_io *io)
{
	return io->status && io->status != BLK_STS_TRANSPORT ? io->status : BLK_STS_IOERR;
}

/* Starts a read, or its next attempt. Process context. */
void dstb_read_go(struct dstb_io *io)
{
	struct stragglers s = { .io = io };
	struct dstb_pick_leg legs[DSTB_MAX_LEGS] DSTB_UNINITIALIZED;
	u32 index[DSTB_MAX_LEGS] DSTB_UNINITIALIZED;
	u64 sector = io->req.bio->bi_iter.bi_sector;
	u32 nr, i, pick = 0;
	bool may_wait;

	if (unlikely(READ_ONCE(io->path->early.used)) &&
	    dstb_range_lock_for_each(&io->path->range_lock, sector, io->req.nr_sectors,
				     find_stragglers, &s))
		return;
	/* Read the count before the states of the nodes: pairs with dstb_nodes_retry_reads(). */
	io->req.joins = atomic_read_acquire(&io->path->set->joins);
	nr = candidates(io, s.behind, index, &may_wait);
	/* The last usable node has just left. The next attempt waits for the write. */
	if (!nr && s.behind && !any_wait_expired(io)) {
		dstb_io_later(io, dstb_read_go);
		return;
	}
	if (!nr) {
		dstb_io_finish(io, read_error(io));
		return;
	}
	if (nr > 1) {
		for (i = 0; i < nr; i++)
			legs[i] = dstb_node_pick_leg(io->legs[index[i]].node);
		pick = dstb_pick_read(&io->path->set->map, sector, io->req.nr_sectors, legs, nr);
	}
	atomic_set(&io->left, 1);
	dstb_leg_start(&io->legs[index[pick]], may_wait);
}

/* Returns true if a leg is left to try. A node that was only unreachable may be tried again. */
static bool read_again(struct dstb_io *io)
{
	bool came = atomic_read(&io->path->set->joins) != io->req.joins, again = false;
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++) {
		struct dstb_leg *leg = &io->legs[i];

		if (leg->state == LEG_FAILED && io->status == BLK_STS_TRANSPORT &&
		    (!leg->may_wait || came))
			leg->state = LEG_UNUSED;
		again = again || (leg->state == LEG_UNUSED && dstb_leg_readable(leg));
	}
	return again;
}

/* Ends or repeats a read whose leg has ended. Any context. */
void dstb_read_done(struct dstb_io *io)
{
	if (likely(atomic_read(&io->good)))
		dstb_io_finish(io, BLK_STS_OK);
	else if (atomic_read(&io->refused))
		dstb_io_finish(io, io->status);
	else if (read_again(io))
		dstb_io_later(io, dstb_read_go);
	else
		dstb_io_finish(io, read_error(io));
}

/**
 * dstb_read_detach() - free a read that waits for a hung disk, without ending its bio
 * @leg:	its leg on that disk
 *
 * Context: any.
 */
void dstb_read_detach(struct dstb_leg *leg)
{
	struct dstb_io *io = dstb_leg_io(leg);

	dstb_node_leg_ended(leg, BLK_STS_TRANSPORT);
	if (io->start_time)
		bio_end_io_acct(io->req.bio, io->start_time);
	dstb_io_free(io);
}

/**
 * dstb_read_resubmit() - start a detached read again, or fail it after a forced stop
 * @path:	the I/O path of the volume, which the reader keeps open
 * @bio:	the read
 *
 * Context: any.
 */
void dstb_read_resubmit(struct dstb_io_path *path, struct bio *bio)
{
	unsigned long flags;
	bool dead;

	spin_lock_irqsave(&path->lock, flags);
	dead = path->entry == DSTB_ENTRY_ENDED || path->set->client.dead;
	if (!dead) {
		bio_list_add(&path->held, bio);
		path->nr_held++;
		queue_work(path->set->workers->submit, &path->held_work);
	}
	spin_unlock_irqrestore(&path->lock, flags);
	if (dead)
		bio_io_error(bio);
}
