// SPDX-License-Identifier: GPL-2.0
/*
 * A read tries one copy after the other, until one returns the data. If none does, each copy may
 * have another bad block. So the read then goes on in parts, until a block fails on all copies.
 */
#include <linux/blkdev.h>

#include "io/io.h"
#include "lib/compat.h"
#include "node/account.h"
#include "node/last_holders.h"

/*
 * Returns true if the read has stopped waiting for a lost node that still has the data. That does
 * not make another copy valid.
 */
static bool wait_expired(const struct dstb_leg *leg)
{
	return leg->state == LEG_FAILED && leg->may_wait &&
	       dstb_leg_io(leg)->status == BLK_STS_TRANSPORT && dstb_leg_readable(leg);
}

/*
 * Fills @index with the legs that may serve the read and whose nodes are ready, and returns their
 * number. If none is ready, it offers one lost node and sets @may_wait: the read waits for it.
 */
static __always_inline u32 candidates(struct dstb_io *io, u32 *index, bool *may_wait)
{
	const struct dstb_write_intent *wi = io->path->wi;
	u32 region = io->req.region;
	bool fixed = unlikely(test_bit(region, wi->unclean));
	u32 nr = 0, i, away = DST_DISK_MAX_WIDTH;

	/* The resync takes this region first, because the only copy of this data may be lost. */
	if (fixed && !test_bit(region, wi->seen))
		set_bit(region, wi->seen);
	for (i = 0; i < io->req.nr_legs; i++) {
		struct dstb_cond cond = dstb_node_cond_acquire(io->legs[i].node);

		if (fixed && wait_expired(&io->legs[i]))
			break;
		if (io->legs[i].state != LEG_UNUSED || !dstb_leg_may_read(&io->legs[i], cond))
			continue;
		if (dstb_cond_is(cond, DSTB_COND_READY))
			index[nr++] = i;
		else if (away == DST_DISK_MAX_WIDTH)
			away = i;
		/* Until the copies are equal, only the first one serves reads (R3). */
		if (fixed)
			break;
	}
	*may_wait = !nr;
	if (!nr && away < DST_DISK_MAX_WIDTH)
		index[nr++] = away;
	return nr;
}

/* Makes the next @nr_sectors of the bio the request, and lets all copies try them. */
static void begin_part(struct dstb_io *io, u32 nr_sectors)
{
	u32 i;

	io->req.nr_sectors = nr_sectors;
	io->req.bio->bi_iter.bi_size = nr_sectors << SECTOR_SHIFT;
	io->status = BLK_STS_OK;
	atomic_set(&io->good, 0);
	for (i = 0; i < io->req.nr_legs; i++)
		io->legs[i].state = LEG_UNUSED;
	dstb_io_later(io, dstb_read_go);
}

/* Begins the part after a good one, with twice its length. Returns false if none is left. */
static noinline bool next_part(struct dstb_io *io)
{
	struct bio *bio = io->req.bio;
	u32 done = io->req.nr_sectors, i;
	u32 left = io->whole.bi_sector + bvec_iter_sectors(io->whole) - bio_end_sector(bio);

	if (!left)
		return false;
	bio_advance_iter(bio, &bio->bi_iter, done << SECTOR_SHIFT);
	io->address += done;
	for (i = 0; i < io->req.nr_legs; i++)
		io->legs[i].sector += done;
	begin_part(io, min(2 * done, left));
	return true;
}

/* Gives the bio of a read in parts its length back. */
static void end_parts(struct dstb_io *io)
{
	if (likely(!io->whole.bi_size))
		return;
	io->address -= io->req.bio->bi_iter.bi_sector - io->whole.bi_sector;
	io->req.bio->bi_iter = io->whole;
	io->req.nr_sectors = bvec_iter_sectors(io->whole);
}

static void read_end(struct dstb_io *io, blk_status_t status)
{
	end_parts(io);
	dstb_io_finish(io, status);
}

static void verify(struct dstb_io *io);

static void sums_loaded(struct dstb_sums_waiter *waiter)
{
	verify(container_of(waiter, struct dstb_io, sums_waiter));
}

/* Ends a read that has all its data, if that matches the sums. */
static void verify(struct dstb_io *io)
{
	if (unlikely(dstb_read_awaits_sums(io, sums_loaded)))
		return;
	if (likely(dstb_read_passes(io)))
		dstb_io_finish(io, BLK_STS_OK);
	else
		dstb_read_examine(io);
}

static void read_succeeded(struct dstb_io *io)
{
	end_parts(io);
	if (io->sums)
		verify(io);
	else
		dstb_io_finish(io, BLK_STS_OK);
}

/* Sends the only leg that a read has under way. Process context. */
void dstb_read_start(struct dstb_leg *leg, bool may_wait)
{
	struct dstb_io *io = dstb_leg_io(leg);

	if (io->sums)
		dstb_page_prefetch(io->sums, io->address, io->req.nr_sectors, leg->node,
				   leg->sector);
	atomic_set(&io->left, 1);
	dstb_leg_start(leg, may_wait);
}

/* Returns true if the holders have changed since the read was admitted, so it must ask again. */
static bool must_restart(const struct dstb_io *io)
{
	struct dstb_node_set *set = io->path->set;
	bool in_sync = false;
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		in_sync |= dstb_node_in_sync(io->legs[i].node);
	return (!in_sync && dstb_nodes_some_wait(set)) || atomic_read(&set->joins) != io->req.joins;
}

/* No copy has returned the data. While copies may differ, a read must not mix them (R3). */
static noinline void read_failed(struct dstb_io *io)
{
	struct dstb_write_intent *wi = io->path->wi;
	u32 block = wi->set->map.geo.block_size >> SECTOR_SHIFT, sources = 0, i;

	if (!io->status || io->status == BLK_STS_TRANSPORT) {
		end_parts(io);
		if (must_restart(io))
			dstb_io_again(io);
		else
			dstb_io_finish(io, BLK_STS_IOERR);
		return;
	}
	for (i = 0; i < io->req.nr_legs; i++)
		sources += dstb_leg_readable(&io->legs[i]);
	if (sources > 1 && io->req.nr_sectors > block && !test_bit(io->req.region, wi->unclean)) {
		if (!io->whole.bi_size)
			io->whole = io->req.bio->bi_iter;
		begin_part(io, block);
		return;
	}
	dstb_failures_add(&wi->damage->failures[READ], io->address, io->req.nr_sectors);
	/*
	 * With several copies, the repair marks the extent as suspect. With one copy it is marked
	 * here, and the watch wakes the worker when the failed read is due for a recheck.
	 */
	if (io->req.nr_legs == 1)
		dstb_suspect_mark(wi, io->address >> wi->set->map.geo.shift);
	read_end(io, io->status);
}

static __always_inline void describe(const struct dstb_io *io, const u32 *index, u32 nr,
				     struct dstb_pick_leg *legs)
{
	while (nr--)
		legs[nr] = dstb_node_pick_leg(io->legs[index[nr]].node);
}

static __always_inline struct dstb_leg *choose(struct dstb_io *io, struct dstb_choice *choice)
{
	struct dstb_pick_leg legs[DST_DISK_MAX_WIDTH] DSTB_UNINITIALIZED;
	u32 index[DST_DISK_MAX_WIDTH] DSTB_UNINITIALIZED;
	u32 pick = 0;

	if (dstb_read_is_lost(io)) {
		read_end(io, BLK_STS_MEDIUM);
		return NULL;
	}
	/* Read the count before the states of the nodes: pairs with dstb_nodes_retry_reads(). */
	io->req.joins = atomic_read_acquire(&io->path->set->joins);
	choice->nr = candidates(io, index, &choice->may_wait);
	if (!choice->nr) {
		read_failed(io);
		return NULL;
	}
	if (choice->nr > 1) {
		describe(io, index, choice->nr, legs);
		pick = dstb_pick_read(&io->path->set->binding, io->req.bio->bi_iter.bi_sector,
				      io->req.nr_sectors, legs, choice->nr, &choice->hedge_us);
	}
	return &io->legs[index[pick]];
}

/* Returns the leg that is to serve a read. Or ends the read, and returns NULL. Process context. */
struct dstb_leg *dstb_read_choose(struct dstb_io *io, struct dstb_choice *choice)
{
	return choose(io, choice);
}

/* Returns the fastest leg that a hedged read has not tried, or NULL. @more: others remain. */
struct dstb_leg *dstb_read_next(struct dstb_io *io, bool *more)
{
	struct dstb_pick_leg legs[DST_DISK_MAX_WIDTH];
	u32 index[DST_DISK_MAX_WIDTH], nr;
	bool may_wait;

	nr = candidates(io, index, &may_wait);
	/* The copies may have begun to differ since the read has started (R3). */
	if (may_wait || test_bit(io->req.region, io->path->wi->unclean))
		return NULL;
	*more = nr > 1;
	describe(io, index, nr, legs);
	return &io->legs[index[dstb_default_pick_read(legs, nr)]];
}

static noinline void choose_and_start(struct dstb_io *io)
{
	struct dstb_choice choice;
	struct dstb_leg *leg = choose(io, &choice);

	if (unlikely(!leg))
		return;
	dstb_read_start(leg, choice.may_wait);
}

/* Starts a read that has one leg, or repeats a read. Process context. */
void dstb_read_go(struct dstb_io *io)
{
	struct dstb_leg *leg = &io->legs[0];

	/* A healthy single copy leaves no choice. */
	if (unlikely(io->req.nr_legs > 1 || io->status ||
		     READ_ONCE(io->path->wi->damage->lost.nr) ||
		     !dstb_node_serves_all(leg->node))) {
		choose_and_start(io);
		return;
	}
	dstb_read_start(leg, false);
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
	/* The resync may have passed a lost sector while this read was on its way. */
	if (dstb_read_is_lost(io)) {
		read_end(io, BLK_STS_MEDIUM);
	} else if (likely(atomic_read(&io->good))) {
		if (likely(!io->whole.bi_size) || !next_part(io))
			read_succeeded(io);
	} else if (atomic_read(&io->refused)) {
		read_end(io, io->status);
	} else if (read_again(io)) {
		dstb_io_later(io, dstb_read_go);
	} else {
		read_failed(io);
	}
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
	end_parts(io);
	if (io->start_time)
		bio_end_io_acct(io->req.bio, io->start_time);
	dstb_io_free(io);
}
