// SPDX-License-Identifier: GPL-2.0
/*
 * Writes, discards, zeroes: all legs at once. Those of several copies wait for writes that overlap,
 * and for the bit of their region.
 *
 * Writes may be acknowledged before all legs are done. A flush must not overtake the legs that such
 * a write still has under way (R7): it waits until there are none. While one waits, no further
 * write is acknowledged early, so it does not wait for ever.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/slab.h>

#include "io/io.h"

#define ZERO_VECS	((DSTB_GRANULE << SECTOR_SHIFT) / PAGE_SIZE)

/*
 * A node may have lost with its cache what it had of the write, and be believed all the same. A
 * flush that was under way has said so; none will after the write is acknowledged.
 */
static bool lost_meanwhile(const struct dstb_io *io)
{
	return io->req.nr_legs > 1 && !(io->req.opf & REQ_FUA) &&
	       unlikely(atomic_read(&io->path->set->losses) != READ_ONCE(io->losses));
}

/* ---- acknowledged early ---- */

static bool early_enter(struct dstb_io_path *path)
{
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&path->lock, flags);
	ok = list_empty(&path->early.flushes) && !path->early.hold;
	path->early.nr += ok;
	path->early.nr_sending += ok;
	spin_unlock_irqrestore(&path->lock, flags);
	return ok;
}

/* All legs have ended. The record of who missed it, which it waits for, may wait for that. */
static void early_legs_ended(struct dstb_io_path *path)
{
	unsigned long flags;
	bool kick;

	spin_lock_irqsave(&path->lock, flags);
	kick = !--path->early.nr_sending && path->early.hold;
	spin_unlock_irqrestore(&path->lock, flags);
	if (kick)
		dstb_nodes_kick_commit(path->set);
}

static void early_exit(struct dstb_io_path *path)
{
	struct dstb_io *io, *next;
	unsigned long flags;
	LIST_HEAD(flushes);

	spin_lock_irqsave(&path->lock, flags);
	if (!--path->early.nr)
		list_splice_init(&path->early.flushes, &flushes);
	spin_unlock_irqrestore(&path->lock, flags);
	list_for_each_entry_safe(io, next, &flushes, range_lock.wait)
		dstb_io_later(io, dstb_flush_go);
}

static void copy_free(struct dstb_io *io)
{
	struct bio_vec *vec;
	int i;

	if (io->req.data == io->req.bio)
		return;
	bio_for_each_bvec_all(vec, io->req.data, i)
		__free_page(vec->bv_page);
	bio_put(io->req.data);
	io->req.data = io->req.bio;
}

/*
 * The pages are the submitter's again once the write is acknowledged, so the legs that are still
 * under way then need pages of their own. Without memory for them the write simply waits for every
 * leg.
 */
static void copy_make(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;
	u32 left = io->req.nr_sectors << 9;
	struct bio *copy;

	if (io->req.op != REQ_OP_WRITE || !bioset_initialized(&path->copy_bios))
		return;
	copy = bio_alloc_bioset(NULL, DIV_ROUND_UP(left, PAGE_SIZE), REQ_OP_WRITE, GFP_NOWAIT,
				&path->copy_bios);
	if (!copy)
		return;
	io->req.data = copy;
	while (left) {
		struct page *page = alloc_page(GFP_NOWAIT | __GFP_NOMEMALLOC | __GFP_NOWARN);

		if (!page) {
			copy_free(io);
			return;
		}
		__bio_add_page(copy, page, min_t(u32, left, PAGE_SIZE), 0);
		left -= min_t(u32, left, PAGE_SIZE);
	}
	bio_copy_data(copy, io->req.bio);
}

/*
 * Legs are under way, enough others are done: may the write be acknowledged? The first leg in sync
 * must be among those that are done: after a crash it is the one that is believed (R3). And the
 * first that has the region: it is believed now. Nobody may have missed it for good without a
 * record of that.
 */
static bool early_ok(const struct dstb_io *io)
{
	bool first = true;
	u32 i, done = 0;

	for (i = 0; i < io->req.nr_legs; i++) {
		const struct dstb_node *node = io->legs[i].node;
		/* Its bio may be another leg's to end. */
		bool has = !io->intent.region || dstb_node_has(node, io->intent.region->nr);
		u8 state = READ_ONCE(io->legs[i].state);

		/* After a crash nobody believes it, so it does not count. */
		if (io->path->set->opts.metadata && !READ_ONCE(node->recorded))
			continue;
		if (io->path->set->opts.metadata && !READ_ONCE(node->committed))
			return false;
		done += state == LEG_DONE && has;
		if (state == LEG_UNUSED || state == LEG_FAILED) {
			if (READ_ONCE(node->recorded))
				return false;
		} else if (first) {
			if (io->path->set->opts.metadata && state != LEG_DONE)
				return false;
			first = !has;
		}
	}
	return done >= io->need;
}

/**
 * dstb_write_early_ack() - enough legs of a write are done: acknowledge it, if that may be
 * @io:		the write, its data is a copy
 *
 * Context: any. By exactly one leg.
 */
void dstb_write_early_ack(struct dstb_io *io)
{
	if (test_bit(IO_ACKED, &io->acked) || !early_ok(io) || !early_enter(io->path))
		return;
	/* Who is believed may have changed until it was counted; from here on that waits for it. */
	if (lost_meanwhile(io) || !early_ok(io) || test_and_set_bit(IO_ACKED, &io->acked)) {
		early_legs_ended(io->path);
		early_exit(io->path);
	} else {
		dstb_io_bio_done(io, BLK_STS_OK);
	}
}

/* ---- zeroes that a copy refuses ---- */

/**
 * dstb_write_zeroes_init() - make what is written where zeroes are refused
 * @path:	the I/O path of the volume, of several copies
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM; @zeroes of the volume is for kfree().
 */
int dstb_write_zeroes_init(struct dstb_io_path *path)
{
	u32 i;

	path->zeroes = kcalloc(ZERO_VECS, sizeof(*path->zeroes), GFP_KERNEL);
	if (!path->zeroes)
		return -ENOMEM;
	for (i = 0; i < ZERO_VECS; i++)
		bvec_set_page(&path->zeroes[i], ZERO_PAGE(0), PAGE_SIZE, 0);
	return 0;
}

/* The bio of a leg that is done is nobody's any more: so this takes no memory. */
static struct bio *zeroes_bio(struct dstb_io *io)
{
	struct bio *bio = NULL;
	u32 i;

	for (i = 0; i < io->req.nr_legs && !bio; i++)
		if (io->legs[i].state == LEG_DONE)
			bio = &io->legs[i].bio;
	bio_init(bio, NULL, io->path->zeroes, ZERO_VECS, REQ_OP_WRITE);
	bio->bi_vcnt = DIV_ROUND_UP(io->req.nr_sectors << SECTOR_SHIFT, PAGE_SIZE);
	bio->bi_iter.bi_size = io->req.nr_sectors << SECTOR_SHIFT;
	return bio;
}

static void write_zero_pages(struct dstb_io *io)
{
	u32 i;

	io->req.data = zeroes_bio(io);
	io->req.op = REQ_OP_WRITE;
	io->req.opf &= ~REQ_NOUNMAP;
	atomic_set(&io->refused, 0);
	atomic_set(&io->left, 1);
	for (i = 0; i < io->req.nr_legs; i++) {
		if (io->legs[i].state != LEG_FAILED ||
		    READ_ONCE(io->legs[i].node->data_state) == DSTB_DATA_OUTDATED)
			continue;
		atomic_inc(&io->left);
		dstb_leg_start(&io->legs[i], true);
	}
	if (atomic_dec_and_test(&io->left))
		dstb_write_done(io);
}

/*
 * Some copies have written zeroes, others don't do that: a device may find out late, and the limits
 * of one that came later may be lower. No node is the worse for it.
 */
static bool zeroes_refused(struct dstb_io *io)
{
	u32 i;

	if (io->req.op != REQ_OP_WRITE_ZEROES || !atomic_read(&io->refused) ||
	    !atomic_read(&io->good))
		return false;
	/* Until it is opened anew, nobody discards: can_discard() */
	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_FAILED)
			WRITE_ONCE(io->legs[i].node->disk.lim.max_write_zeroes_sectors, 0);
	if (io->intent.nr)
		return false; /* too long for pages of zeroes: write_status() */
	io->zero_pages = true;
	dstb_io_later(io, write_zero_pages);
	return true;
}

/* ---- the end ---- */

/* Legs that refused what others did are behind: their nodes are out. */
static void fail_refusers(struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_FAILED &&
		    READ_ONCE(io->legs[i].node->data_state) != DSTB_DATA_OUTDATED)
			dstb_leg_failed(&io->legs[i], io->status);
}

/* Legs that have it and are believed: not of nodes that lack its region, as in write_legs(). */
static u32 nr_readable(const struct dstb_io *io)
{
	u32 nr = 0, i;

	for (i = 0; i < io->req.nr_legs; i++)
		nr += io->legs[i].state == LEG_DONE && dstb_leg_readable(&io->legs[i]);
	return nr;
}

static blk_status_t write_status(struct dstb_io *io)
{
	u32 good = atomic_read(&io->good), refused = atomic_read(&io->refused);

	/* A discard may be left undone. The resync makes the copies equal again. */
	if (refused && io->intent.nr)
		return BLK_STS_NOTSUPP;
	if (good && refused)
		fail_refusers(io);
	if (good && (!io->need || nr_readable(io) >= io->need))
		return BLK_STS_OK;
	if (good || !refused)
		return BLK_STS_IOERR;
	/*
	 * Nobody did it, and somebody said so: no node is the worse for it. Who is told that zeroes
	 * are not written writes pages of them, whatever has become of other copies, or a disk says
	 * that has found out just now.
	 */
	if (io->req.op == REQ_OP_WRITE_ZEROES && io->status != BLK_STS_AGAIN &&
	    io->status != BLK_STS_INVAL)
		return BLK_STS_NOTSUPP;
	return io->status;
}

/* It was acknowledged, and now nobody who is believed has it: the next flush says so. */
static void report_lost_write(struct dstb_node_set *set)
{
	/* Its nodes went out by force, with what they have; no flush succeeds after that. */
	if (READ_ONCE(set->client.dead))
		return;
	pr_warn_ratelimited("volume %s: a write failed after it was acknowledged\n",
			    set->client.name);
	atomic_inc(&set->losses);
}

/*
 * The first copy may still have it, if it is only lost. Nobody does without it until resync has
 * given that to the others: else one that is back sooner would be believed.
 */
static void keep_first(const struct dstb_io *io)
{
	struct dstb_node_set *set = io->path->set;
	unsigned long flags;
	u32 i;

	/* Its region is unclean already: pairs with finish_nodes() */
	spin_lock_irqsave(&set->lock, flags);
	i = dstb_core_source(set->core);
	if (i < io->req.nr_legs && io->legs[i].state == LEG_DONE)
		WRITE_ONCE(set->core->one_source, true);
	spin_unlock_irqrestore(&set->lock, flags);
}

static void resume_waiter(struct dstb_range_lock_entry *waiter)
{
	struct dstb_io *io = container_of(waiter, struct dstb_io, range_lock);

	dstb_io_later(io, io->req.op == REQ_OP_READ ? dstb_read_go : dstb_write_go);
}

static void write_end(struct dstb_io *io, blk_status_t status)
{
	bool acked = test_bit(IO_ACKED, &io->acked);

	if (io->intent.region)
		dstb_write_intent_end(io->path->wi, &io->intent);
	if (unlikely(io->intent.nr)) {
		dstb_span_end(io->path->wi, &io->intent);
		dstb_write_intent_sweep(io->path->wi);
	}
	if (io->range_locked)
		dstb_range_lock_end(&io->path->range_lock, &io->range_lock, resume_waiter);
	if (acked)
		early_exit(io->path);
	else
		dstb_io_bio_done(io, status);
	copy_free(io);
	dstb_io_free(io);
}

/**
 * dstb_write_done() - all legs of a write have ended
 * @io:		the write
 *
 * Context: any.
 */
void dstb_write_done(struct dstb_io *io)
{
	bool acked = test_bit(IO_ACKED, &io->acked);
	struct dstb_io_path *path = io->path;
	blk_status_t status;

	if (unlikely(zeroes_refused(io)))
		return;
	if (unlikely(io->zero_pages))
		io->req.data = io->req.bio;
	status = acked ? BLK_STS_OK : write_status(io);
	if (!acked && !status && lost_meanwhile(io))
		status = BLK_STS_IOERR;
	/* Once: it may be parked after that. */
	if (acked && !test_and_set_bit(IO_LEGS_ENDED, &io->acked))
		early_legs_ended(path);
	if (acked && atomic_read(&io->refused))
		fail_refusers(io);
	/* One that fails needs no record. */
	if (!status && dstb_io_park(io))
		return;
	if (!status && unlikely(dstb_io_missed(io)))
		status = BLK_STS_IOERR;
	/* Copies that stay in service may be different now, if it was sent to any. */
	if (unlikely(status) && (io->intent.region || io->intent.nr) && io->need <= io->req.nr_legs)
		dstb_write_intent_unclean(path->wi, &io->intent);
	/* Before the flushes that wait for it go on. */
	if (unlikely(status) && acked) {
		keep_first(io);
		report_lost_write(path->set);
	}
	write_end(io, status);
}

/* ---- the start ---- */

static u32 write_legs(struct dstb_io *io, u32 *in_sync)
{
	u32 i, live = 0;

	/* The bit of the region, then the look at who is there: pairs with begin_sync(). */
	smp_mb();
	*in_sync = 0;
	for (i = 0; i < io->req.nr_legs; i++) {
		bool outdated = READ_ONCE(io->legs[i].node->data_state) == DSTB_DATA_OUTDATED;

		io->legs[i].state = outdated ? LEG_UNUSED : LEG_STARTED;
		live += !outdated;
		*in_sync += !outdated && dstb_leg_readable(&io->legs[i]);
	}
	return live;
}

/* Is the first leg what superblocks call the first copy? That is believed after a crash. */
static bool in_order(const struct dstb_io *io)
{
	u32 i;

	for (i = 1; i < io->req.nr_legs; i++)
		if (io->legs[i].node->index < io->legs[i - 1].node->index)
			return false;
	return true;
}

static void ask_acks(struct dstb_io *io, u32 in_sync)
{
	struct dstb_acks acks = {
		.sector = io->req.bio->bi_iter.bi_sector,
		.nr_sectors = io->req.nr_sectors,
		.flags = (io->req.opf & REQ_FUA ? DSTB_REQ_FUA : 0) |
			 (io->req.opf & REQ_META ? DSTB_REQ_META : 0),
		.nr_legs = io->req.nr_legs,
		.nr_in_sync = in_sync,
	};

	io->need = dstb_acks(&io->path->set->map, &acks);
	/* Part of the legs refusing for lack of a moment would leave them different. */
	io->req.opf &= ~REQ_NOWAIT;
}

/* Nobody waits for a copy in sync that is lost, or does without it: no write can succeed. */
static bool must_fail_fast(const struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++) {
		const struct dstb_node *node = io->legs[i].node;

		if (READ_ONCE(node->fail_fast) && !READ_ONCE(node->ready) &&
		    dstb_node_in_sync(node))
			return true;
	}
	return false;
}

static void write_start(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;
	u32 i, in_sync, live = write_legs(io, &in_sync);

	if (io->req.nr_legs > 1)
		ask_acks(io, in_sync);
	atomic_set(&io->left, 1);
	if (!in_sync || io->need > in_sync ||
	    (unlikely(path->set->opts.no_wait) && must_fail_fast(io))) {
		for (i = 0; i < io->req.nr_legs; i++)
			io->legs[i].state = LEG_UNUSED;
		io->need = io->req.nr_legs + 1;
		dstb_write_done(io);
		return;
	}
	if (io->need && io->need < live && in_order(io) && dstb_nodes_may_ack_early(path->set)) {
		WRITE_ONCE(path->early.used, true);
		copy_make(io);
	}
	for (i = 0; i < io->req.nr_legs; i++) {
		if (io->legs[i].state == LEG_UNUSED)
			continue;
		atomic_inc(&io->left);
		dstb_leg_start(&io->legs[i], true);
	}
	if (atomic_dec_and_test(&io->left))
		dstb_write_done(io);
}

/* Called twice for a span: before and after its bits are written. */
static void span_go(struct dstb_io *io)
{
	if (io->req.opf & REQ_NOWAIT) {
		write_end(io, BLK_STS_AGAIN);
	} else if (!io->intent.nr) {
		dstb_span_begin(io->path->wi, &io->intent, io->req.bio->bi_iter.bi_sector,
				io->req.nr_sectors);
	} else if (io->intent.bad) {
		/* A sector of the bitmap is bad. This has it written again later. */
		dstb_write_intent_kick(io->path->wi);
		write_end(io, BLK_STS_IOERR);
	} else {
		write_start(io);
	}
}

static bool is_span(const struct dstb_io *io)
{
	return io->req.bio->bi_iter.bi_sector % DSTB_GRANULE + io->req.nr_sectors > DSTB_GRANULE;
}

/**
 * dstb_write_go() - start a write, or go on with one that waited
 * @io:		the write
 *
 * Context: process.
 */
void dstb_write_go(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;

	if (io->req.nr_legs > 1 && !io->range_locked) {
		if (!dstb_range_lock_begin(&path->range_lock, &io->range_lock,
					   io->req.bio->bi_iter.bi_sector, io->req.nr_sectors))
			return; /* resume_waiter() goes on */
		io->range_locked = true;
	}
	if (path->wi->bits && io->req.nr_legs > 1) {
		if (unlikely(is_span(io))) {
			span_go(io);
			return;
		}
		switch (dstb_write_intent_begin(path->wi, &io->intent,
						io->req.bio->bi_iter.bi_sector,
						io->req.opf & REQ_NOWAIT)) {
		case DSTB_INTENT_GO:
			break;
		case DSTB_INTENT_WAITS:
			return; /* dstb_write_resume() goes on */
		case DSTB_INTENT_AGAIN:
			write_end(io, BLK_STS_AGAIN);
			return;
		case DSTB_INTENT_FAILS:
			write_end(io, BLK_STS_IOERR);
			return;
		}
	}
	write_start(io);
}

/**
 * dstb_write_resume() - go on with a write that has waited for the bitmap
 * @intent:	of the write
 *
 * Context: any.
 */
void dstb_write_resume(struct dstb_intent *intent)
{
	dstb_io_later(container_of(intent, struct dstb_io, intent), dstb_write_go);
}
