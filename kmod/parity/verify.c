// SPDX-License-Identifier: GPL-2.0
/*
 * The checksums of shards: C21 in docs/dev/checksums.md. All functions may sleep.
 */
#include "parity/rows.h"

static_assert(DST_DISK_ROW == DST_DISK_SUM_BLOCK);

/* Returns the pinned page of a row's shard; NULL without checksums, and in the journal. */
static struct dstb_sums_page *page_of(struct dstb_sums *sums, u64 address, u32 shard)
{
	return dstb_sums_cover(sums, address) ? dstb_page_get(sums, address, shard) : NULL;
}

/* Begins to read the sums that dstb_rows_verify() will need for @mio. */
void dstb_rows_prefetch(const struct dstb_rows *s, const struct dstb_row *first, u32 shard,
			const struct dstb_meta_io *mio)
{
	struct dstb_sums_page *page __free(dstb_page) =
		page_of(s->path->wi->sums, first->address, shard);

	if (page)
		dstb_page_prefetch(page, first->address, mio->nr_sectors, mio->node, mio->sector);
}

/**
 * dstb_shard_verify() - compare a block of a shard with its sum
 * @wi:		the bitmap of the volume
 * @page:	has the sum
 * @address:	of the row
 * @node:	from which the block was read
 * @sector:	its place there
 * @data:	the block
 *
 * Return: what the block is worth.
 */
enum dstb_shard_worth dstb_shard_verify(const struct dstb_write_intent *wi,
					struct dstb_sums_page *page, u64 address,
					const struct dstb_node *node, u64 sector, const void *data)
{
	bool newer = dstb_may_be_newer(wi, node, address, sector);
	u32 sum = dstb_page_sum(page, address), found = sum ? dstb_sum_of(data) : 0;

	if (sum && sum != found && dstb_page_confirm(page))
		return DSTB_SHARD_UNDECIDED;
	sum = sum == found ? sum : dstb_page_sum(page, address);
	if (!sum)
		return DSTB_SHARD_UNSUMMED;
	return sum == found ? DSTB_SHARD_RIGHT : newer ? DSTB_SHARD_NEWER : DSTB_SHARD_WRONG;
}

static void note_worth(struct dstb_rows *s, struct dstb_row *row, const struct dstb_row_leg *leg,
		       enum dstb_shard_worth worth)
{
	if (worth == DSTB_SHARD_WRONG && s->accepts)
		worth = DSTB_SHARD_NEWER;
	if (worth == DSTB_SHARD_RIGHT)
		row->verified |= BIT(leg->shard);
	if (worth == DSTB_SHARD_NEWER) {
		row->unsure |= BIT(leg->shard);
		row->agreement = DSTB_SHARDS_COMPARED;
	}
	if (worth != DSTB_SHARD_WRONG && worth != DSTB_SHARD_UNDECIDED)
		return;
	row->done &= ~BIT(leg->holder);
	row->valid &= ~BIT(leg->shard);
	if (worth == DSTB_SHARD_UNDECIDED) {
		row->away |= BIT(leg->holder);
		return;
	}
	row->bad |= BIT(leg->holder);
	row->damaged |= BIT(leg->holder);
}

/* Verifies the rows that @mio has read. A shard that is wrong counts as one that can't be read. */
void dstb_rows_verify(struct dstb_rows *s, const struct dstb_meta_io *mio,
		      const struct dstb_row_leg *leg)
{
	struct dstb_row *row = &s->all[leg->first];
	struct dstb_write_intent *wi = s->path->wi;
	struct dstb_sums_page *page __free(dstb_page) = page_of(wi->sums, row->address, leg->shard);
	u32 at;

	if (!page)
		return;
	dstb_page_load(page, row->address, mio->nr_sectors);
	for (at = 0; at < mio->nr_sectors; at += DST_DISK_ROW, row++)
		note_worth(s, row, leg,
			   dstb_shard_verify(wi, page, row->address, mio->node, mio->sector + at,
					     mio->buf + (at << SECTOR_SHIFT)));
}

/* Gives @shards of a row the sums of what it has in memory. */
void dstb_row_sum(const struct dstb_rows *s, const struct dstb_row *row, unsigned long shards)
{
	u32 shard;

	for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
		dstb_sums_set(s->path->wi->sums, row->address, shard, DST_DISK_ROW,
			      dstb_row_data(s, row, shard));
}

/* Rebuilds the shards that may be newer, if enough others are verified. Notes those that change. */
void dstb_row_settle(struct dstb_rows *s, struct dstb_row *row)
{
	struct dstb_codeword word = dstb_row_word(s, row);
	unsigned long unsure = row->unsure & row->valid;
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
