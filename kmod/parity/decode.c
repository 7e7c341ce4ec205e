// SPDX-License-Identifier: GPL-2.0
/*
 * Decides what the shards that were read say about a row. Where they have no sums, only a spare
 * shard can show that another one is wrong. No shard is rebuilt from shards that are known to
 * differ: a read that fails is better than one that returns garbage.
 *
 * All functions need process context.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "parity/rows.h"
#include "regions/erasures.h"

/* Returns the shards of data that lie beyond the end of the volume. They have only zeroes. */
u32 dstb_row_beyond_end(const struct dstb_rows *s, const struct dstb_row *row)
{
	const struct dstb_geometry *geo = s->word.geo;
	u32 shards = 0, i;

	for (i = geo->data; i-- && dstb_sector_in(geo, row->address, i) >= geo->capacity;)
		shards |= BIT(i);
	return shards;
}

/* Returns the bit of the shard whose holder the operator calls wrong, or 0. */
static u32 find_blamed(const struct dstb_rows *s, const struct dstb_row *row)
{
	struct dstb_holders h;
	u32 i;

	if (uuid_is_null(&s->blamed))
		return 0;
	dstb_holders_find(&h, s->path->wi, row->address);
	for (i = 0; i < h.entry.nr; i++)
		if (uuid_equal(&h.nodes[i]->disk.uuid, &s->blamed))
			return BIT(h.entry.shards[i]);
	return 0;
}

/* Any k shards agree. So only an earlier finding of a scrub can show that one is wrong. */
static enum dstb_agreement check_history(const struct dstb_rows *s, const struct dstb_row *row)
{
	struct dstb_write_intent *wi = s->path->wi;

	if (!dstb_mismatch_has(wi, row->address, DST_DISK_ROW) ||
	    find_blamed(s, row) & ~row->valid)
		return DSTB_SHARDS_COMPARED;
	if (dstb_row_is_mismatched(wi, row->address))
		return DSTB_SHARDS_DIFFER;
	return dstb_mismatch_has_overflow(wi, row->address) ? DSTB_SHARDS_SUSPECT :
							      DSTB_SHARDS_COMPARED;
}

static enum dstb_agreement compare(const struct dstb_rows *s, struct dstb_row *row)
{
	struct dstb_codeword word = dstb_row_word(s, row);

	/* The journal has torn transactions, and their checksums find them. */
	if (row->address < dstb_journal_sectors(word.geo))
		return DSTB_SHARDS_COMPARED;
	if (hweight16(row->valid) == word.geo->data)
		return check_history(s, row);
	row->mismatched = dstb_code_correct(&word, row->valid, find_blamed(s, row),
					    row->wrong);
	return row->mismatched ? DSTB_SHARDS_DIFFER : DSTB_SHARDS_COMPARED;
}

/**
 * dstb_row_decode() - compare the shards of a row, and rebuild the missing ones
 * @s:		the rows
 * @row:	has all shards that can be read. Afterwards all are valid, unless they are too few,
 *		or differ
 */
void dstb_row_decode(struct dstb_rows *s, struct dstb_row *row)
{
	struct dstb_codeword word = dstb_row_word(s, row);
	u32 zeroes = dstb_row_beyond_end(s, row) & ~row->valid;

	dstb_row_clear(s, row, zeroes);
	row->valid |= zeroes;
	if (hweight16(row->valid) < word.geo->data)
		return;
	dstb_row_settle(s, row);
	dstb_code_complete(&word, row->valid);
	row->agreement = compare(s, row);
	if (row->agreement != DSTB_SHARDS_DIFFER)
		row->valid = dstb_all_shards(word.geo);
}

/* Gives damaged shards an erasure if too few others are left (C21). No write can reach @row. */
void dstb_row_list_damage(const struct dstb_rows *s, const struct dstb_row *row)
{
	struct dstb_write_intent *wi = s->path->wi;
	const struct dstb_geometry *geo = s->word.geo;
	struct dstb_holders h;
	u32 shards;

	if (!row->damaged || row->away || hweight16(row->valid) >= geo->data)
		return;
	dstb_holders_find(&h, wi, row->address);
	shards = dstb_extent_shards(geo, &h.entry, row->damaged) & ~row->valid &
		 ~dstb_erased_shards(wi, row->address);
	if (!shards || !dstb_erasures_add(wi, row->address, shards))
		return;
	pr_err_ratelimited("volume %s: too few shards match their checksums in the row of sector %llu: reads of the others fail until they are written\n",
			   wi->set->client.name, dstb_sector_of(geo, row->address));
	dstb_nodes_kick_commit(wi->set);
}

/**
 * dstb_row_mark_lost() - put markers in place of the missing data, and compute new parity
 * @s:		the rows
 * @row:	has fewer than k valid shards. Afterwards all are valid
 *
 * A marker is ordinary data, except that a read does not return it. So the row gets its
 * redundancy back, a write ends the loss, and no list has to hold the lost blocks.
 */
void dstb_row_mark_lost(struct dstb_rows *s, struct dstb_row *row)
{
	struct dstb_codeword word = dstb_row_word(s, row);
	unsigned long missing = dstb_data_shards(word.geo) & ~row->valid;
	struct dst_disk_marker *marker;
	u32 shard, i;
	u64 first;

	dstb_row_clear(s, row, missing);
	for_each_set_bit(shard, &missing, word.geo->data) {
		first = dstb_sector_in(word.geo, row->address, shard);
		for (i = 0; i < DST_DISK_ROW && first + i < word.geo->capacity; i++) {
			marker = dstb_row_data(s, row, shard) + (i << SECTOR_SHIFT);
			strscpy(marker->magic, DST_DISK_MARKER);
			marker->sector = cpu_to_le64(first + i);
		}
	}
	dstb_code_complete(&word, dstb_data_shards(word.geo));
	row->valid = dstb_all_shards(word.geo);
}

/**
 * dstb_row_invent_data() - invent the missing data of a row, so that it fits the valid parity
 * @s:		the rows
 * @row:	has fewer than k valid shards. These do not change
 *
 * The code is linear. So if a valid shard of data changes, new parity from the invented data is
 * also right for the true data. That can still be rebuilt if another shard returns.
 *
 * Return: the shards of parity for which that holds.
 */
u32 dstb_row_invent_data(struct dstb_rows *s, struct dstb_row *row)
{
	struct dstb_codeword word = dstb_row_word(s, row);
	u32 given = row->valid;

	while (hweight32(given) < word.geo->data)
		given |= BIT(ffz(given));
	dstb_row_clear(s, row, given & ~row->valid);
	dstb_code_complete(&word, given);
	return row->valid & dstb_parity_shards(word.geo);
}

/* Gives @shards of a row the sums of what it has in memory. */
void dstb_row_sum(const struct dstb_rows *s, const struct dstb_row *row, unsigned long shards)
{
	u32 shard;

	for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
		dstb_sums_set(s->path->wi->sums, row->address, shard, DST_DISK_ROW,
			      dstb_row_data(s, row, shard));
}

/* If k shards are verified, rebuilds those that no sum vouches for. Notes those that change. */
void dstb_row_settle(struct dstb_rows *s, struct dstb_row *row)
{
	struct dstb_codeword word = dstb_row_word(s, row);
	unsigned long unsure = (row->unsure | row->unsummed) & ~row->verified & row->valid;
	u32 before[DST_DISK_MAX_SHARDS], shard;

	if (!unsure || hweight16(row->verified & row->valid) < word.geo->data)
		return;
	for_each_set_bit(shard, &unsure, DST_DISK_MAX_SHARDS)
		before[shard] = dstb_sum_of(dstb_row_data(s, row, shard));
	dstb_code_complete(&word, row->valid & ~unsure);
	for_each_set_bit(shard, &unsure, DST_DISK_MAX_SHARDS)
		if (before[shard] != dstb_sum_of(dstb_row_data(s, row, shard)))
			row->wrong[shard] = DST_DISK_ROW;
}
