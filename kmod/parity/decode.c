// SPDX-License-Identifier: GPL-2.0
/*
 * Decides what the shards that were read say about a stripe. Data has no checksums, so only a spare
 * shard can show that another one is wrong. No shard is rebuilt from shards that are known to
 * differ: a read that fails is better than one that returns garbage.
 *
 * All functions need process context.
 */
#include "parity/stripes.h"
#include "regions/erasures.h"

/* Returns the shards of data that lie beyond the end of the volume. They have only zeroes. */
u32 dstb_stripe_beyond_end(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	const struct dstb_geometry *geo = s->word.geo;
	u32 shards = 0, i;

	for (i = geo->data; i-- && dstb_sector_in(geo, stripe->address, i) >= geo->capacity;)
		shards |= BIT(i);
	return shards;
}

/* Returns the bit of the shard whose holder the operator calls wrong, or 0. */
static u32 find_blamed(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	struct dstb_holders h;
	u32 i;

	if (uuid_is_null(&s->blamed))
		return 0;
	dstb_holders_find(&h, s->path->wi, stripe->address);
	for (i = 0; i < h.entry.nr; i++)
		if (uuid_equal(&h.nodes[i]->disk.uuid, &s->blamed))
			return BIT(h.entry.shards[i]);
	return 0;
}

/* Any k shards agree. So only what a scrub has found before can speak against them. */
static enum dstb_agreement recall(const struct dstb_stripes *s, const struct dstb_stripe *stripe)
{
	struct dstb_write_intent *wi = s->path->wi;

	if (!dstb_mismatch_has(wi, stripe->address, DST_DISK_STRIPE) ||
	    find_blamed(s, stripe) & ~stripe->valid)
		return DSTB_SHARDS_COMPARED;
	if (dstb_stripe_is_mismatched(wi, stripe->address))
		return DSTB_SHARDS_DIFFER;
	return dstb_mismatch_has_overflow(wi, stripe->address) ? DSTB_SHARDS_SUSPECT :
								 DSTB_SHARDS_COMPARED;
}

static enum dstb_agreement compare(const struct dstb_stripes *s, struct dstb_stripe *stripe)
{
	struct dstb_codeword word = dstb_stripe_word(s, stripe);

	/* The journal has torn transactions, and their checksums find them. */
	if (stripe->address < dstb_journal_sectors(word.geo))
		return DSTB_SHARDS_COMPARED;
	if (hweight16(stripe->valid) == word.geo->data)
		return recall(s, stripe);
	stripe->mismatched = dstb_code_correct(&word, stripe->valid, find_blamed(s, stripe),
					       stripe->wrong);
	return stripe->mismatched ? DSTB_SHARDS_DIFFER : DSTB_SHARDS_COMPARED;
}

/**
 * dstb_stripe_decode() - compare the shards of a stripe, and rebuild the missing ones
 * @s:		the stripes
 * @stripe:	has all shards that can be read. Afterwards all are valid, unless they are too few,
 *		or differ
 */
void dstb_stripe_decode(struct dstb_stripes *s, struct dstb_stripe *stripe)
{
	struct dstb_codeword word = dstb_stripe_word(s, stripe);
	u32 zeroes = dstb_stripe_beyond_end(s, stripe) & ~stripe->valid;

	dstb_stripe_clear(s, stripe, zeroes);
	stripe->valid |= zeroes;
	if (hweight16(stripe->valid) < word.geo->data)
		return;
	dstb_code_complete(&word, stripe->valid);
	stripe->agreement = compare(s, stripe);
	if (stripe->agreement != DSTB_SHARDS_DIFFER)
		stripe->valid = dstb_all_shards(word.geo);
}

/**
 * dstb_stripe_mark_lost() - put markers in place of the missing data, and compute new parity
 * @s:		the stripes
 * @stripe:	has fewer than k valid shards. Afterwards all are valid
 *
 * A marker is ordinary data, except that a read does not return it. So the stripe gets its
 * redundancy back, a write ends the loss, and no list has to hold the lost blocks.
 */
void dstb_stripe_mark_lost(struct dstb_stripes *s, struct dstb_stripe *stripe)
{
	struct dstb_codeword word = dstb_stripe_word(s, stripe);
	unsigned long missing = dstb_data_shards(word.geo) & ~stripe->valid;
	struct dst_disk_marker *marker;
	u32 shard, i;
	u64 first;

	dstb_stripe_clear(s, stripe, missing);
	for_each_set_bit(shard, &missing, word.geo->data) {
		first = dstb_sector_in(word.geo, stripe->address, shard);
		for (i = 0; i < DST_DISK_STRIPE && first + i < word.geo->capacity; i++) {
			marker = dstb_stripe_data(s, stripe, shard) + (i << SECTOR_SHIFT);
			strscpy(marker->magic, DST_DISK_MARKER);
			marker->sector = cpu_to_le64(first + i);
		}
	}
	dstb_code_complete(&word, dstb_data_shards(word.geo));
	stripe->valid = dstb_all_shards(word.geo);
}

/**
 * dstb_stripe_stand_in() - invent the missing data of a stripe, so that it fits the valid parity
 * @s:		the stripes
 * @stripe:	has fewer than k valid shards. These do not change
 *
 * The code is linear. So if a valid shard of data changes, new parity from the invented data is
 * also right for the true data. That can still be rebuilt if another shard returns.
 *
 * Return: the shards of parity for which that holds.
 */
u32 dstb_stripe_stand_in(struct dstb_stripes *s, struct dstb_stripe *stripe)
{
	struct dstb_codeword word = dstb_stripe_word(s, stripe);
	u32 given = stripe->valid;

	while (hweight32(given) < word.geo->data)
		given |= BIT(ffz(given));
	dstb_stripe_clear(s, stripe, given & ~stripe->valid);
	dstb_code_complete(&word, given);
	return stripe->valid & dstb_parity_shards(word.geo);
}
