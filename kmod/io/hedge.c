// SPDX-License-Identifier: GPL-2.0
/*
 * Reads with several copies, and the extra reads that keep them fast: hedges and samples.
 *
 * A read can't be cancelled. So each read that may be left behind is an attempt: a request with one
 * leg and scratch pages. An attempt never waits for a lost node, and is never repeated.
 *
 * - A hedged read is a race of attempts. Another one starts whenever the last one is late or fails.
 *   The first good one is copied to the reader. If none is good, the read goes on as usual.
 * - A sample measures a copy that reads have not used lately. Nobody waits for it.
 *
 * All of this is optional, so it never waits for memory. Nothing slows down the attempts that have
 * lost, so the bytes of all attempts at a node are limited.
 */
#include <linux/hrtimer.h>
#include <linux/slab.h>

#include "io/io.h"
#include "lib/compat.h"
#include "node/account.h"

#define GFP_OPTIONAL	(GFP_NOWAIT | __GFP_NOMEMALLOC | __GFP_NOWARN)
#define SAMPLE_AFTER	HZ			/* a copy without a read for so long is sampled */
#define SAMPLE_SECTORS	(SZ_64K >> SECTOR_SHIFT)
#define MAX_FIRST	SZ_64M			/* bytes of attempts at a node: no new race */
#define MAX_EXTRA	SZ_4M			/* likewise: no new hedge or sample */
#define DELAY_FACTOR	3			/* the default delay is so many usual reads, */
#define DELAY_NS	(500 * NSEC_PER_USEC)	/* plus this */

/**
 * struct dstb_race - a hedged read
 * @read:	its request. That keeps the volume until the last attempt has ended
 * @refs:	one for each attempt, and one for @timer or the worker that follows it
 * @won:	an attempt has ended the bio of @read, or is about to
 * @delay_us:	what the policy has asked for, or DSTB_HEDGE_DEFAULT
 * @last:	the leg of @read that was tried last
 * @timer:	starts the next attempt
 */
struct dstb_race {
	struct dstb_io *read;
	refcount_t refs;
	atomic_t won;
	u32 delay_us;
	struct dstb_leg *last;
	struct hrtimer timer;
};

/* ---- attempts ---- */

static void scratch_free(struct bio *bio)
{
	bio_free_pages(bio);
	bio_uninit(bio);
	kfree(bio);
}

static struct bio *scratch_alloc(u32 bytes)
{
	u32 nr = PFN_UP(bytes), len;
	struct bio *bio = kmalloc(sizeof(*bio) + nr * sizeof(struct bio_vec), GFP_OPTIONAL);
	struct page *page;

	if (!bio)
		return NULL;
	bio_init(bio, NULL, (struct bio_vec *)(bio + 1), nr, REQ_OP_READ);
	for (; bytes; bytes -= len) {
		len = min_t(u32, bytes, PAGE_SIZE);
		page = alloc_page(GFP_OPTIONAL);
		if (!page) {
			scratch_free(bio);
			return NULL;
		}
		__bio_add_page(bio, page, len, 0);
	}
	return bio;
}

static bool has_room(const struct dstb_node *node, int bytes)
{
	return atomic_read(&node->ep->timing.reads.attempts) < bytes;
}

/* Returns an attempt for the first @nr_sectors of a leg, or NULL. */
static struct dstb_io *attempt_alloc(const struct dstb_leg *leg, u32 nr_sectors)
{
	const struct dstb_io *read = dstb_leg_io(leg);
	struct bio *bio = scratch_alloc(nr_sectors << SECTOR_SHIFT);
	struct dstb_io *io = bio ? mempool_alloc(read->path->pools.io, GFP_OPTIONAL) : NULL;

	if (!io) {
		if (bio)
			scratch_free(bio);
		return NULL;
	}
	*io = (struct dstb_io) {
		.req = read->req, .path = read->path, .address = read->address,
		.extent = DSTB_NO_EXTENT, .left = ATOMIC_INIT(1),
	};
	io->req.bio = bio;
	io->req.data = bio;
	io->req.nr_sectors = nr_sectors;
	io->req.scratch = true;
	io->req.opf &= ~REQ_NOWAIT;
	io->legs[0].req = &io->req;
	io->legs[0].node = leg->node;
	io->legs[0].sector = leg->sector;
	io->legs[0].sync_gen = leg->sync_gen;
	atomic_add(nr_sectors << SECTOR_SHIFT, &leg->node->ep->timing.reads.attempts);
	percpu_ref_get(&io->path->inflight);
	return io;
}

static void attempt_start(struct dstb_io *io)
{
	dstb_read_start(&io->legs[0], false);
}

static void attempt_free(struct dstb_io *io)
{
	atomic_sub(io->req.nr_sectors << SECTOR_SHIFT,
		   &io->legs[0].node->ep->timing.reads.attempts);
	scratch_free(io->req.bio);
	dstb_io_free(io);
}

/* ---- samples ---- */

/*
 * A worker starts it, because a slow disk may make its submitter wait. Nobody uses its data, so it
 * takes no extent lock, and its extent may move meanwhile.
 */
static void sample(const struct dstb_leg *leg)
{
	const struct dstb_io *read = dstb_leg_io(leg);
	struct dstb_io *io = attempt_alloc(leg, min(read->req.nr_sectors, SAMPLE_SECTORS));

	if (!io)
		return;
	io->req.opf |= REQ_BACKGROUND;
	WRITE_ONCE(leg->node->ep->timing.reads.jiffy, jiffies);
	dstb_io_later(io, attempt_start);
}

static bool may_sample(struct dstb_leg *leg)
{
	struct dstb_cond cond = dstb_node_cond_acquire(leg->node);

	return dstb_leg_may_read(leg, cond) && dstb_cond_is(cond, DSTB_COND_READY) &&
	       has_room(leg->node, MAX_EXTRA);
}

static noinline void sample_others(struct dstb_io *io, const struct dstb_leg *chosen)
{
	struct dstb_leg *leg;

	for (leg = io->legs; leg < io->legs + io->req.nr_legs; leg++)
		if (leg != chosen && dstb_endpoint_unread_for(leg->node->ep) > SAMPLE_AFTER &&
		    may_sample(leg))
			sample(leg);
}

/* ---- races ---- */

/* No attempt has succeeded. Each leg without a disk error is tried again, and may then wait. */
static void race_lose(struct dstb_io *read)
{
	u32 i;

	for (i = 0; i < read->req.nr_legs; i++)
		if (read->legs[i].state != LEG_FAILED)
			read->legs[i].state = LEG_UNUSED;
	dstb_read_done(read);
}

static void race_put(struct dstb_race *race)
{
	struct dstb_io *read = race->read;
	bool won;

	if (!refcount_dec_and_test(&race->refs))
		return;
	won = atomic_read(&race->won);
	kfree(race);
	if (won)
		dstb_io_free(read);
	else
		race_lose(read);
}

static u64 delay_ns(const struct dstb_race *race, const struct dstb_node *node)
{
	if (race->delay_us != DSTB_HEDGE_DEFAULT)
		return (u64)race->delay_us * NSEC_PER_USEC;
	return (DELAY_FACTOR * READ_ONCE(node->ep->stats.latency_ns) + DELAY_NS) *
	       dstb_read_weight(&race->read->req);
}

/* Starts an attempt for @leg. With @more, the timer follows it. The caller has a reference. */
static bool race_enter(struct dstb_race *race, struct dstb_leg *leg, bool more)
{
	struct dstb_io *io = attempt_alloc(leg, leg->req->nr_sectors);

	if (!io)
		return false;
	io->race = race;
	io->sums = race->read->sums;
	if (io->sums)
		atomic_inc(&io->sums->pins);
	race->last = leg;
	leg->state = LEG_STARTED;
	leg->may_wait = false;
	refcount_add(1 + more, &race->refs);
	/* Before the start, so that the end of the attempt finds the timer. */
	if (more)
		hrtimer_start(&race->timer, ns_to_ktime(delay_ns(race, leg->node)),
			      HRTIMER_MODE_REL);
	attempt_start(io);
	return true;
}

/* Tries one more copy. Runs in a worker, with the reference of the timer. */
static void race_go_on(struct dstb_io *read)
{
	struct dstb_race *race = read->race;
	struct dstb_node *node = race->last->node;
	bool late = READ_ONCE(race->last->state) == LEG_STARTED, more;
	struct dstb_leg *leg = atomic_read(&race->won) ? NULL : dstb_read_next(read, &more);

	/* The timer keeps its reference, and asks again. */
	if (leg && !has_room(leg->node, MAX_EXTRA)) {
		hrtimer_start(&race->timer, ms_to_ktime(1), HRTIMER_MODE_REL);
		return;
	}
	if (leg && race_enter(race, leg, more) && late)
		atomic64_inc(&node->ep->stats.hedged);
	race_put(race);
}

static enum hrtimer_restart race_timer_fn(struct hrtimer *timer)
{
	dstb_io_later(container_of(timer, struct dstb_race, timer)->read, race_go_on);
	return HRTIMER_NORESTART;
}

/*
 * Returns false if memory is short, if the node has too many attempts, or if none could be
 * verified. Nothing was sent then.
 */
static noinline bool race_start(struct dstb_io *read, struct dstb_leg *leg, u32 delay_us)
{
	struct dstb_race *race;

	if (read->sums && dstb_splits_block(read->address, read->req.nr_sectors))
		return false;
	race = has_room(leg->node, MAX_FIRST) ? kzalloc(sizeof(*race), GFP_OPTIONAL) : NULL;
	if (!race)
		return false;
	race->read = read;
	race->delay_us = delay_us;
	refcount_set(&race->refs, 1);
	dstb_hrtimer_setup(&race->timer, race_timer_fn);
	read->race = race;
	if (!race_enter(race, leg, true)) {
		kfree(race);
		return false;
	}
	race_put(race);
	return true;
}

static void race_win(struct dstb_io *read, struct bio *data)
{
	bool lost = dstb_read_is_lost(read);

	if (!lost)
		bio_copy_data(read->req.bio, data);
	dstb_io_end_bio(read, lost ? BLK_STS_MEDIUM : BLK_STS_OK);
	/* A move must not wait for the attempts that have lost. */
	dstb_extent_unlock_shared(&read->path->wi->locks, read->extent);
	read->extent = DSTB_NO_EXTENT;
}

/* A leg without an error of its disk becomes LEG_DONE, so that the race does not try it again. */
static void race_note_failure(struct dstb_io *read, const struct dstb_io *io)
{
	struct dstb_leg *leg = read->legs;

	while (leg->node != io->legs[0].node)
		leg++;
	if (io->status == BLK_STS_TRANSPORT || atomic_read(&io->refused)) {
		WRITE_ONCE(leg->state, LEG_DONE);
	} else {
		WRITE_ONCE(read->status, io->status);
		WRITE_ONCE(leg->state, LEG_FAILED);
	}
}

static void sums_loaded(struct dstb_sums_waiter *waiter)
{
	dstb_attempt_done(container_of(waiter, struct dstb_io, sums_waiter));
}

/* Only the read itself can look closer at data that does not pass. Another copy may come first. */
static bool passes(struct dstb_io *io)
{
	if (!io->sums || dstb_read_passes(io))
		return true;
	io->status = BLK_STS_TRANSPORT;
	if (dstb_page_knows(io->sums, io->address, io->req.nr_sectors) &&
	    !dstb_needs_confirmation(io->path->wi, io->sums, io->address) &&
	    !dstb_page_is_busy(io->sums, io->address))
		dstb_suspect_report(io->path->wi, io->address >> io->path->set->map.geo.shift);
	return false;
}

/* Handles an attempt whose leg has ended, and frees it. Any context. */
void dstb_attempt_done(struct dstb_io *io)
{
	struct dstb_race *race = io->race;
	bool good = atomic_read(&io->good);

	if (!race) {
		if (good)
			dstb_endpoint_sampled(&io->legs[0]);
		attempt_free(io);
		return;
	}
	if (good && io->sums && dstb_read_awaits_sums(io, sums_loaded))
		return;
	if (!good || !passes(io))
		race_note_failure(race->read, io);
	else if (!atomic_xchg(&race->won, 1))
		race_win(race->read, io->req.bio);
	attempt_free(io);
	if (hrtimer_try_to_cancel(&race->timer) == 1) {
		if (atomic_read(&race->won))
			refcount_dec(&race->refs);
		else
			dstb_io_later(race->read, race_go_on);
	}
	race_put(race);
}

/*
 * Returns true if a read was late a short while ago, and charges this read to hedge_credit. Without
 * a lock, a charge may get lost.
 */
static bool take_credit(struct dstb_io *io)
{
	int credit = READ_ONCE(io->path->hedge_credit);

	if (likely(credit <= 0))
		return false;
	WRITE_ONCE(io->path->hedge_credit, credit - dstb_read_weight(&io->req));
	return true;
}

/* Starts a read that has several legs. Process context. */
void dstb_hedge_read(struct dstb_io *io)
{
	struct dstb_choice choice;
	struct dstb_leg *leg = dstb_read_choose(io, &choice);

	if (unlikely(!leg))
		return;
	if (likely(choice.nr > 1)) {
		if (unlikely(dstb_endpoint_unread_for(leg->node->ep)))
			sample_others(io, leg);
		if ((choice.hedge_us == DSTB_HEDGE_DEFAULT ? take_credit(io) :
							     choice.hedge_us != DSTB_HEDGE_NEVER) &&
		    race_start(io, leg, choice.hedge_us))
			return;
	}
	dstb_read_start(leg, choice.may_wait);
}
