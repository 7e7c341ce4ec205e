// SPDX-License-Identifier: GPL-2.0
/*
 * Writes, discards and writes of zeroes start all their legs at once. With several copies, they
 * first wait for overlapping writes, and for the bit of their region.
 *
 * A write may be acknowledged early, before all legs are done. A flush must not overtake the
 * remaining legs (R7), so it waits for them. While a flush waits, no further write is acknowledged
 * early, so the flush can't starve.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/slab.h>

#include "io/io.h"

#define ZERO_VECS	((DSTB_GRANULE << SECTOR_SHIFT) / PAGE_SIZE)

/*
 * Returns true if a node that stays in sync may have lost this write with its cache. The write must
 * fail then: a concurrent flush may have reported the loss, and no later flush would.
 */
static bool lost_meanwhile(const struct dstb_io *io)
{
	return io->req.nr_legs > 1 && !(io->req.opf & REQ_FUA) &&
	       unlikely(atomic_read(&io->path->set->losses) != READ_ONCE(io->losses));
}

/* ---- early acknowledgment ---- */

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

/* Separate from early_exit(): the write may wait for a commit that waits for its legs. */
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
 * Copies the data, because the submitter may reuse its pages after an early acknowledgment.
 * Without memory for the copy, the write waits for all legs.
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
 * Returns true if the write may be acknowledged while legs are in flight. The first copy in sync
 * must have it, because that copy is read after a crash (R3). So must the first copy that has the
 * region, which is read now. No node that the record calls in sync may have missed it.
 */
static bool early_ok(const struct dstb_io *io)
{
	bool first = true;
	u32 i, done = 0;

	for (i = 0; i < io->req.nr_legs; i++) {
		const struct dstb_node *node = io->legs[i].node;
		/* Do not use the bio here: another leg may have ended it. */
		bool has = !io->intent.region || dstb_node_has_region(node, io->intent.region->nr);
		u8 state = READ_ONCE(io->legs[i].state);

		/* This copy would not be read after a crash, so it does not count. */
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

/*
 * Acknowledges a write with enough good legs, if that is safe. Its data is a copy. Any context.
 * Several legs may call this at once, but only one ends the bio.
 */
void dstb_write_early_ack(struct dstb_io *io)
{
	if (test_bit(IO_ACKED, &io->acked) || !early_ok(io) || !early_enter(io->path))
		return;
	/* The copies in sync may have changed before early_enter(). Now a commit has to wait. */
	if (lost_meanwhile(io) || !early_ok(io) || test_and_set_bit(IO_ACKED, &io->acked)) {
		early_legs_ended(io->path);
		early_exit(io->path);
	} else {
		dstb_io_bio_done(io, BLK_STS_OK);
	}
}

/* ---- zeroes that a copy refuses ---- */

/* Allocates path->zeroes, which dstb_io_exit() frees. May sleep. */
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

/* Reuses the bio of a finished leg, so this needs no memory. */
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
 * If only some copies have refused WRITE_ZEROES, sends them pages of zeroes and returns true. No
 * node fails for this: a disk may learn its limits late, and a new node may have lower ones.
 */
static bool zeroes_refused(struct dstb_io *io)
{
	u32 i;

	if (io->req.op != REQ_OP_WRITE_ZEROES || !atomic_read(&io->refused) ||
	    !atomic_read(&io->good))
		return false;
	/* Stop discards until the node is reopened: see can_discard(). */
	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_FAILED)
			WRITE_ONCE(io->legs[i].node->disk.lim.max_write_zeroes_sectors, 0);
	if (io->intent.nr)
		return false; /* a span is too long for pages of zeroes: see write_status() */
	io->zero_pages = true;
	dstb_io_later(io, write_zero_pages);
	return true;
}

/* ---- completion ---- */

/* A node that refused a write which other nodes did has old data now, so it fails. */
static void fail_refusers(struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_FAILED &&
		    READ_ONCE(io->legs[i].node->data_state) != DSTB_DATA_OUTDATED)
			dstb_leg_failed(&io->legs[i], io->status);
}

/* Counts the good legs on nodes that have the region, as write_legs() does for @in_sync. */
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
	/* The submitter's buffer does not suit a disk. That must not cost the mirror a node. */
	if (refused && io->status == BLK_STS_INVAL)
		return BLK_STS_INVAL;
	if (good && refused)
		fail_refusers(io);
	if (good && (!io->need || nr_readable(io) >= io->need))
		return BLK_STS_OK;
	if (good || !refused)
		return BLK_STS_IOERR;
	/*
	 * No leg succeeded and at least one refused, so no copy is behind. BLK_STS_NOTSUPP makes
	 * the submitter write pages of zeroes. So it replaces the errors of other legs, and the
	 * status of a disk that has just found that it lacks WRITE_ZEROES.
	 */
	if (io->req.op == REQ_OP_WRITE_ZEROES && io->status != BLK_STS_AGAIN)
		return BLK_STS_NOTSUPP;
	return io->status;
}

/* An acknowledged write has failed on a copy that serves reads. The next flush reports it. */
static void report_lost_write(struct dstb_node_set *set)
{
	/* The nodes were dropped by force, and keep their data. All later flushes fail anyway. */
	if (READ_ONCE(set->client.dead))
		return;
	pr_warn_ratelimited("volume %s: a write failed after it was acknowledged\n",
			    set->client.name);
	atomic_inc(&set->losses);
}

/*
 * The first copy may still have the acknowledged write, if it is only disconnected. It must not be
 * given up until the resync has spread its data. Otherwise a copy that returns sooner is read.
 */
static void keep_first(const struct dstb_io *io)
{
	struct dstb_node_set *set = io->path->set;
	unsigned long flags;
	u32 i;

	/* The region is already marked unclean: pairs with finish_equalizing(). */
	spin_lock_irqsave(&set->lock, flags);
	for (i = 0; i < io->req.nr_legs; i++)
		if (io->legs[i].state == LEG_DONE)
			dstb_core_early_write_failed(set->core, i);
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

/* Ends or parks a write whose legs have all ended. Any context. */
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
	/* Only once: a parked write comes here again. */
	if (acked && !test_and_set_bit(IO_LEGS_ENDED, &io->acked))
		early_legs_ended(path);
	if (acked && atomic_read(&io->refused))
		fail_refusers(io);
	/* A failed write needs no commit. */
	if (!status && dstb_io_park(io, &status))
		return;
	/* The copies in service may differ now, unless write_start() has sent no leg. */
	if (unlikely(status) && (io->intent.region || io->intent.nr) && io->need <= io->req.nr_legs)
		dstb_write_intent_unclean(path->wi, &io->intent);
	/* Report the loss before write_end() starts the waiting flushes. */
	if (unlikely(status) && acked) {
		keep_first(io);
		report_lost_write(path->set);
	}
	write_end(io, status);
}

/* ---- submission ---- */

static u32 write_legs(struct dstb_io *io, u32 *in_sync)
{
	u32 i, live = 0;

	/* Set the bit of the region before reading the data states: pairs with begin_resync(). */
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

/* Returns true if the legs are in the order of the record, whose first copy wins after a crash. */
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
	/* The copies would differ if only some legs failed with BLK_STS_AGAIN. */
	io->req.opf &= ~REQ_NOWAIT;
}

/* No write can succeed while a lost copy in sync is neither waited for nor given up. */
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

/* Called twice for a span (a long discard): before and after its bits are written. */
static void span_go(struct dstb_io *io)
{
	if (io->req.opf & REQ_NOWAIT) {
		write_end(io, BLK_STS_AGAIN);
	} else if (!io->intent.nr) {
		dstb_span_begin(io->path->wi, &io->intent, io->req.bio->bi_iter.bi_sector,
				io->req.nr_sectors);
	} else if (io->intent.bad) {
		/* A sector of the bitmap is bad. The kick writes it again later. */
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

/* Starts a write, or continues one that has waited. Process context. */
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
