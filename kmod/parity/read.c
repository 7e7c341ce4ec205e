// SPDX-License-Identifier: GPL-2.0
/*
 * Fills stripes with the shards that they want. A shard comes from its holder. Otherwise all other
 * shards are read, and decode.c rebuilds it. Each stripe may have other bad shards.
 */
#include "parity/parity.h"
#include "regions/erasures.h"

static bool has_stripe(const struct dstb_stripes *s, const struct dstb_stripe *stripe,
		       const struct dstb_holders *h, u32 i)
{
	struct dstb_write_intent *wi = s->path->wi;

	if (dstb_cond_has_region(h->conds[i], h->nodes[i], h->region))
		return true;
	/* Until the replay has ended, the table may lack the last writes (M3). */
	if (!dstb_cond_is(h->conds[i], DSTB_COND_READY) ||
	    READ_ONCE(wi->set->torn) == DSTB_TORN_ANY)
		return false;
	/*
	 * A write ends a mismatch first. So its sector holders have the stripe, even in a missed
	 * row.
	 */
	return dstb_node_has_row(wi, h->nodes[i], stripe->address, h->entry.shards[i]) ||
	       dstb_stripe_is_kept(wi, h->nodes[i], stripe->address);
}

/* Returns the holders that can be asked for a stripe. @good gets those that are likely to work. */
static u32 find_sources(struct dstb_stripes *s, struct dstb_stripe *stripe,
			const struct dstb_holders *h, u32 *good)
{
	u32 sources = 0, i;

	stripe->held = 0;
	for (i = 0, *good = 0; i < h->entry.nr; i++) {
		if (!has_stripe(s, stripe, h, i))
			continue;
		if (dstb_cond_is(h->conds[i], DSTB_COND_FAILS_FAST))
			s->err = -ENOLINK;
		if (!dstb_cond_is(h->conds[i], DSTB_COND_READY))
			stripe->away |= BIT(i);
		if (stripe->away & BIT(i))
			continue;
		stripe->held |= BIT(h->entry.shards[i]);
		if (stripe->bad & BIT(i) ||
		    dstb_erased_on(s->path->wi, h->nodes[i], stripe->address, h->entry.shards[i]))
			continue;
		sources |= BIT(i);
		if (s->prefer & BIT(i) || !(stripe->suspect & BIT(i)))
			*good |= BIT(i);
	}
	return sources;
}

/* The holders that a round reads, and the shards that a stripe will then have. */
struct pick {
	u32 holders;
	u32 shards;
};

/* Adds those @sources that have one of @shards, until there are @enough. */
static void pick_from(struct pick *pick, const struct dstb_holders *h, unsigned long sources,
		      u32 shards, u32 enough)
{
	u32 i;

	for_each_set_bit(i, &sources, h->entry.nr) {
		if (!(shards & ~pick->shards & BIT(h->entry.shards[i])) ||
		    hweight32(pick->shards) >= enough)
			continue;
		pick->holders |= BIT(i);
		pick->shards |= BIT(h->entry.shards[i]);
	}
}

static u32 choose(struct dstb_stripes *s, struct dstb_stripe *stripe, const struct dstb_holders *h)
{
	const struct dstb_geometry *geo = s->word.geo;
	struct pick pick = { .shards = stripe->valid };
	u32 sources, good;

	if (!stripe->agreement && !(stripe->want & ~stripe->valid))
		return 0;
	sources = find_sources(s, stripe, h, &good);
	pick_from(&pick, h, good & s->prefer, stripe->want, geo->copies);
	pick_from(&pick, h, good, stripe->want, geo->copies);
	if (stripe->want & ~pick.shards)
		stripe->agreement = DSTB_SHARDS_COMPARED;
	if (!stripe->agreement)
		return pick.holders;
	pick_from(&pick, h, good, ~0U, geo->copies);
	pick_from(&pick, h, sources, ~0U, geo->data);
	return pick.holders;
}

/* The disks have only a part of a stalled transaction. So its stripes come from its memory. */
static void take_stalled(struct dstb_stripes *s)
{
	struct dstb_journal *journal = &s->path->parity->journal;
	const struct dstb_stripe *theirs;
	struct dstb_coder *coder;
	unsigned long shards;
	u32 shard;

	guard(mutex)(&journal->lock);
	list_for_each_entry(coder, &journal->stalled, list) {
		dstb_for_each_stripe(s) {
			theirs = dstb_stripes_find(&coder->data, stripe->address, 1);
			shards = theirs ? READ_ONCE(theirs->valid) : 0;
			for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
				memcpy(dstb_stripe_data(s, stripe, shard),
				       dstb_stripe_data(&coder->data, theirs, shard),
				       DSTB_STRIPE_BYTES);
			stripe->valid |= shards;
		}
	}
}

/* Returns the result of dstb_stripes_read() for one stripe. */
int dstb_stripe_error(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	return stripe->want & ~stripe->valid ? dstb_stripe_lack(s, stripe) : 0;
}

/* If the queue of repairs is full, a check follows. A disk that fails so many requests leaves. */
static void ask_repair(struct dstb_stripes *s, struct dstb_node *node,
		       const struct dstb_stripe *first, u32 nr)
{
	bool rebuilt = !dstb_stripe_error(s, first);

	/* A repair that must fail would only make the worker try its run again at once. */
	if (s->bulk && (!rebuilt || dstb_node_has_mark(node, DSTB_MARK_FAILING)))
		return;
	if (s->path->repair(node, first->address, nr * DST_DISK_STRIPE))
		return;
	s->path->parity->ops->check(s->path->set, first->address);
	if (!s->bulk && rebuilt && dstb_node_is_spare(node, DSTB_OTHERS_READY))
		dstb_node_failed(node, DSTB_NO_EXTENT, "many reads failed");
}

/* Lets the worker repair the shards that could not be read, and look into those that differ. */
static void ask_repairs(struct dstb_stripes *s)
{
	const struct dstb_stripe *first, *next, *end = s->all + s->nr;
	struct dstb_holders h;
	unsigned long failed;
	u32 i;

	dstb_for_each_stripe(s)
		if (dstb_stripe_has_differed(stripe) &&
		    !(stripe->mismatched &&
		      dstb_mismatch_has(s->path->wi, stripe->address, DST_DISK_STRIPE)))
			s->path->parity->ops->check(s->path->set, stripe->address);
	for (first = s->all; first < end; first = next) {
		failed = dstb_stripe_failed_holders(first);
		for (next = first + 1; failed && next < end; next++)
			if (dstb_stripe_failed_holders(next) != failed ||
			    !(next->address % DSTB_GRANULE) ||
			    next->address != next[-1].address + DST_DISK_STRIPE)
				break;
		if (failed)
			dstb_holders_find(&h, s->path->wi, first->address);
		for_each_set_bit(i, &failed, DST_DISK_MAX_WIDTH)
			ask_repair(s, h.nodes[i], first, next - first);
	}
}

/**
 * dstb_stripes_read() - read or rebuild the shards that stripes want
 * @s:		the stripes. No write may reach them meanwhile, or the result is of no use
 *
 * A stripe that fails has all shards that can be read. The worker repairs what this finds, unless
 * the journal is being replayed.
 *
 * Return: 0; -EAGAIN if a stripe needs a holder that is away, or -ENOLINK if no request may wait
 * for that; else -EIO if a stripe has too few shards, or they differ.
 */
int dstb_stripes_read(struct dstb_stripes *s)
{
	struct dstb_parity *parity = s->path->parity;
	int result = 0;

	s->err = 0;
	if (dstb_journal_is_stalled(parity))
		take_stalled(s);
	while (dstb_stripes_round(s, REQ_OP_READ, choose))
		;
	dstb_for_each_stripe(s) {
		if (stripe->want && stripe->agreement)
			dstb_stripe_decode(s, stripe);
		if (!result || result == -EIO)
			result = dstb_stripe_error(s, stripe) ?: result;
	}
	if (!s->repairs && !dstb_journal_refusal(parity, READ))
		ask_repairs(s);
	return result;
}

static u32 choose_one(struct dstb_stripes *s, struct dstb_stripe *stripe,
		      const struct dstb_holders *h)
{
	u32 good;

	find_sources(s, stripe, h, &good);
	return good & -good;
}

/* Tries once to read any one shard of each stripe. It rebuilds nothing. */
void dstb_stripes_peek(struct dstb_stripes *s)
{
	dstb_stripes_round(s, REQ_OP_READ, choose_one);
}

/* A cache may have the test block of a dead disk. So the read counts only after a write. */
static bool disk_works(struct dstb_node *node, void *block)
{
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_WRITE, .fua = true, .unmapped = true,
		.sector = DST_DISK_UNUSED_SECTOR, .nr_sectors = DST_DISK_STRIPE, .buf = block,
	};

	memset(block, 0, DSTB_STRIPE_BYTES);
	dstb_meta_io_run(node->set, &mio, 1);
	return !mio.status &&
	       !dstb_meta_io_one(node, REQ_OP_READ, DST_DISK_UNUSED_SECTOR, DST_DISK_STRIPE, block);
}

/**
 * dstb_stripe_disks_work() - tell bad sectors from a disk that has failed as a whole
 * @s:		the stripes, after dstb_stripes_read()
 * @stripe:	one of them
 * @tested:	the holders of its extent that need no test. Gets those that have passed one
 *
 * Return: true if each disk that can't read the stripe can write and read another block.
 */
bool dstb_stripe_disks_work(struct dstb_stripes *s, const struct dstb_stripe *stripe, u32 *tested)
{
	unsigned long bad = stripe->bad & ~*tested;
	struct dstb_holders h;
	u32 i;

	if (!bad)
		return true;
	dstb_holders_find(&h, s->path->wi, stripe->address);
	for_each_set_bit(i, &bad, h.entry.nr) {
		if (!disk_works(h.nodes[i], s->word.scratch))
			return false;
		*tested |= BIT(i);
	}
	return true;
}

/* Likewise for all stripes that have failed. */
bool dstb_stripes_disks_work(struct dstb_stripes *s)
{
	u32 extent = DSTB_NO_EXTENT, tested = 0;

	dstb_for_each_stripe(s) {
		if (extent != dstb_stripe_extent(s, stripe))
			tested = 0;
		extent = dstb_stripe_extent(s, stripe);
		if (dstb_stripe_error(s, stripe) && !dstb_stripe_disks_work(s, stripe, &tested))
			return false;
	}
	return true;
}
