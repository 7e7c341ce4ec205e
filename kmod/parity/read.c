// SPDX-License-Identifier: GPL-2.0
/*
 * Fills stripes with the shards that they want. A shard comes from its holder, or else is rebuilt
 * from any k others. Each stripe may have other bad shards.
 */
#include "parity/parity.h"
#include "regions/erasures.h"

/* Returns true if a read of a holder may well fail, or take long. */
static bool is_last_resort(const struct dstb_stripes *s, const struct dstb_stripe *stripe,
			   const struct dstb_holders *h, u32 i)
{
	struct dstb_unanswered *unanswered = &h->nodes[i]->disk.unanswered;
	u64 sector = dstb_slot_sector(s->word.geo, h->entry.slots[i]) +
		     (stripe->address & (dstb_extent_sectors(s->word.geo, 1) - 1));

	if (s->prefer & BIT(i))
		return false;
	return stripe->suspect & BIT(i) ||
	       (READ_ONCE(unanswered->searched) &&
		dstb_unanswered_check(unanswered, sector, DST_DISK_STRIPE, true));
}

/* Returns the holders that can be asked for a stripe. @good gets those that come first. */
static u32 find_sources(struct dstb_stripes *s, struct dstb_stripe *stripe,
			const struct dstb_holders *h, u32 *good)
{
	u32 sources = 0, i;

	stripe->held = 0;
	for (i = 0, *good = 0; i < h->entry.nr; i++) {
		if (!dstb_cond_has_region(h->conds[i], h->nodes[i], h->region))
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
		*good |= is_last_resort(s, stripe, h, i) ? 0 : BIT(i);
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

static u32 find_blamed(const struct dstb_holders *h)
{
	u32 blamed = 0, i;

	for (i = 0; i < h->entry.nr; i++)
		blamed |= READ_ONCE(h->nodes[i]->sync.wrong) ? BIT(i) : 0;
	return blamed;
}

static u32 choose(struct dstb_stripes *s, struct dstb_stripe *stripe, const struct dstb_holders *h)
{
	const struct dstb_geometry *geo = s->word.geo;
	struct pick pick = { .shards = stripe->valid };
	u32 sources, good;

	if (!(stripe->want & ~stripe->valid))
		return 0;
	sources = find_sources(s, stripe, h, &good);
	pick_from(&pick, h, good & s->prefer, stripe->want, geo->copies);
	pick_from(&pick, h, good, stripe->want, geo->copies);
	if (!(stripe->want & ~pick.shards))
		return pick.holders;
	/* Without Q, a rebuild is only an exclusive or. */
	good &= ~find_blamed(h);
	pick_from(&pick, h, good, GENMASK(geo->data, 0), geo->data);
	pick_from(&pick, h, good, ~0U, geo->data);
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
	if (!(stripe->want & ~stripe->valid))
		return 0;
	return stripe->away ? s->err ?: -EAGAIN : -EIO;
}

/**
 * dstb_stripes_read() - read or rebuild the shards that stripes want
 * @s:		the stripes. No write may reach them meanwhile, or the result is of no use
 *
 * A stripe that fails has all shards that can be read.
 *
 * Return: 0; -EAGAIN if a stripe needs a holder that is away, or -ENOLINK if no request may wait
 * for that; else -EIO if a stripe has too few shards.
 */
int dstb_stripes_read(struct dstb_stripes *s)
{
	const struct dstb_geometry *geo = s->word.geo;
	struct dstb_codeword word;
	int result = 0;

	s->err = 0;
	if (dstb_journal_is_stalled(s->path->parity))
		take_stalled(s);
	while (dstb_stripes_round(s, REQ_OP_READ, choose))
		;
	dstb_for_each_stripe(s) {
		if (stripe->want & ~stripe->valid && hweight16(stripe->valid) >= geo->data) {
			word = dstb_stripe_word(s, stripe);
			dstb_code_complete(&word, stripe->valid);
			stripe->valid = dstb_all_shards(geo);
		}
		if (!result || result == -EIO)
			result = dstb_stripe_error(s, stripe) ?: result;
	}
	return result;
}

static u32 failed_holders(const struct dstb_stripe *stripe)
{
	return (stripe->suspect | stripe->bad) & ~stripe->done;
}

/* Asks for repairs of what dstb_stripes_read() could not read. A disk that needs too many fails. */
void dstb_stripes_ask_repairs(struct dstb_stripes *s)
{
	const struct dstb_stripe *first, *next, *end = s->all + s->nr;
	struct dstb_holders h;
	unsigned long failed;
	u32 i;

	for (first = s->all; first < end; first = next) {
		failed = failed_holders(first);
		for (next = first + 1; failed && next < end; next++)
			if (failed_holders(next) != failed || !(next->address % DSTB_GRANULE) ||
			    next->address != next[-1].address + DST_DISK_STRIPE)
				break;
		if (failed)
			dstb_holders_find(&h, s->path->wi, first->address);
		for_each_set_bit(i, &failed, DST_DISK_MAX_WIDTH)
			if (!s->path->repair(h.nodes[i], first->address,
					     (next - first) * DST_DISK_STRIPE) &&
			    !s->bulk && !dstb_stripe_error(s, first) &&
			    dstb_node_is_spare(h.nodes[i], DSTB_OTHERS_READY))
				dstb_node_failed(h.nodes[i], DSTB_NO_EXTENT, "many reads failed");
	}
}
