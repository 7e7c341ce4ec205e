// SPDX-License-Identifier: GPL-2.0
/*
 * Fills rows with the shards that they want. A shard comes from its holder. Otherwise all other
 * shards are read, and decode.c rebuilds it. Each row may have other bad shards.
 */
#include "parity/parity.h"
#include "regions/erasures.h"

static bool has_row(const struct dstb_rows *s, const struct dstb_row *row,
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
	 * A write ends the mismatch of a row before it changes the row. So while a row is
	 * mismatched, its sector holders have it, even in a missed stripe.
	 */
	return dstb_node_has_stripe(wi, h->nodes[i], row->address, h->entry.shards[i]) ||
	       dstb_row_is_kept(wi, h->nodes[i], row->address);
}

/* Returns the holders that can be asked for a row. @good gets those that are likely to work. */
static u32 find_sources(struct dstb_rows *s, struct dstb_row *row,
			const struct dstb_holders *h, u32 *good)
{
	u32 sources = 0, i;

	row->held = 0;
	for (i = 0, *good = 0; i < h->entry.nr; i++) {
		if (!has_row(s, row, h, i))
			continue;
		if (dstb_cond_is(h->conds[i], DSTB_COND_FAILS_FAST))
			s->err = -ENOLINK;
		if (!dstb_cond_is(h->conds[i], DSTB_COND_READY))
			row->away |= BIT(i);
		if (row->away & BIT(i))
			continue;
		row->held |= BIT(h->entry.shards[i]);
		if (row->bad & BIT(i) ||
		    dstb_erased_on(s->path->wi, h->nodes[i], row->address, h->entry.shards[i]))
			continue;
		sources |= BIT(i);
		if (s->prefer & BIT(i) || !(row->suspect & BIT(i)))
			*good |= BIT(i);
	}
	return sources;
}

/* The holders that a round reads, and the shards that a row will then have. */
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

static u32 choose(struct dstb_rows *s, struct dstb_row *row, const struct dstb_holders *h)
{
	const struct dstb_geometry *geo = s->word.geo;
	struct pick pick = { .shards = row->valid };
	u32 sources, good;

	if (!row->agreement && !(row->want & ~row->valid))
		return 0;
	sources = find_sources(s, row, h, &good);
	pick_from(&pick, h, good & s->prefer, row->want, geo->copies);
	pick_from(&pick, h, good, row->want, geo->copies);
	if (row->want & ~pick.shards)
		row->agreement = DSTB_SHARDS_COMPARED;
	if (!row->agreement)
		return pick.holders;
	pick_from(&pick, h, good, ~0U, geo->copies);
	pick_from(&pick, h, sources, ~0U, geo->data);
	return pick.holders;
}

/* The disks have only a part of a stalled transaction. So its rows come from its memory. */
static void take_stalled(struct dstb_rows *s)
{
	struct dstb_journal *journal = &s->path->parity->journal;
	const struct dstb_row *theirs;
	struct dstb_parity_worker *worker;
	unsigned long shards;
	u32 shard;

	guard(mutex)(&journal->lock);
	list_for_each_entry(worker, &journal->stalled, list) {
		dstb_for_each_row(s) {
			theirs = dstb_rows_find(&worker->data, row->address, 1);
			shards = theirs ? READ_ONCE(theirs->valid) : 0;
			for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
				memcpy(dstb_row_data(s, row, shard),
				       dstb_row_data(&worker->data, theirs, shard),
				       DSTB_ROW_BYTES);
			row->valid |= shards;
		}
	}
}

/* Returns the result of dstb_rows_read() for one row. */
int dstb_row_error(const struct dstb_rows *s, const struct dstb_row *row)
{
	return row->want & ~row->valid ? dstb_row_failure(s, row) : 0;
}

/* If the queue of repairs is full, a check follows. A disk that fails so many requests leaves. */
static void ask_repair(struct dstb_rows *s, struct dstb_node *node,
		       const struct dstb_row *first, u32 nr)
{
	bool rebuilt = !dstb_row_error(s, first);

	/* A repair that must fail would only make the worker try its run again at once. */
	if (s->bulk && (!rebuilt || dstb_node_has_mark(node, DSTB_MARK_FAILING)))
		return;
	if (s->path->repair(node, first->address, nr * DST_DISK_ROW))
		return;
	s->path->parity->ops->check(s->path->set, first->address);
	if (!s->bulk && rebuilt && dstb_node_is_spare(node, DSTB_OTHERS_READY))
		dstb_node_failed(node, DSTB_NO_EXTENT, "many reads failed");
}

/* Lets the worker repair the shards that could not be read, and look into wrong ones. */
static void ask_repairs(struct dstb_rows *s)
{
	const struct dstb_row *first, *next, *end = s->all + s->nr;
	struct dstb_holders h;
	unsigned long failed;
	u32 i;

	dstb_for_each_row(s)
		if ((row->damaged && !dstb_row_error(s, row)) ||
		    (dstb_row_has_differed(row) &&
		     !(row->mismatched &&
		       dstb_mismatch_has(s->path->wi, row->address, DST_DISK_ROW))))
			s->path->parity->ops->check(s->path->set, row->address);
	for (first = s->all; first < end; first = next) {
		failed = dstb_row_failed_holders(first);
		for (next = first + 1; failed && next < end; next++)
			if (dstb_row_failed_holders(next) != failed ||
			    !(next->address % DSTB_GRANULE) ||
			    next->address != next[-1].address + DST_DISK_ROW)
				break;
		if (failed)
			dstb_holders_find(&h, s->path->wi, first->address);
		for_each_set_bit(i, &failed, DST_DISK_MAX_WIDTH)
			ask_repair(s, h.nodes[i], first, next - first);
	}
}

/**
 * dstb_rows_read() - read or rebuild the shards that rows want
 * @s:		the rows. No write may reach them meanwhile, or the result is of no use
 *
 * A row that fails has all shards that can be read. The worker repairs what this finds, unless
 * the journal is being replayed.
 *
 * Return: 0; -EAGAIN if a row needs a holder that is away, or -ENOLINK if no request may wait
 * for that; else -EIO if a row has too few shards, or they differ.
 */
int dstb_rows_read(struct dstb_rows *s)
{
	struct dstb_parity *parity = s->path->parity;
	int result = 0;

	s->err = 0;
	if (dstb_journal_is_stalled(parity))
		take_stalled(s);
	while (dstb_rows_round(s, REQ_OP_READ, choose))
		;
	dstb_for_each_row(s) {
		if (row->want && row->agreement)
			dstb_row_decode(s, row);
		if (!result || result == -EIO)
			result = dstb_row_error(s, row) ?: result;
	}
	if (!s->repairs && !dstb_journal_refusal(parity, READ))
		ask_repairs(s);
	return result;
}

static u32 choose_one(struct dstb_rows *s, struct dstb_row *row,
		      const struct dstb_holders *h)
{
	u32 good;

	find_sources(s, row, h, &good);
	return good & -good;
}

/* Tries once to read any one shard of each row. It rebuilds nothing. */
void dstb_rows_peek(struct dstb_rows *s)
{
	dstb_rows_round(s, REQ_OP_READ, choose_one);
}

/* A cache may have the test block of a dead disk. So the read counts only after a write. */
static bool disk_works(struct dstb_node *node, void *block)
{
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_WRITE, .fua = true, .unmapped = true,
		.sector = DST_DISK_UNUSED_SECTOR, .nr_sectors = DST_DISK_ROW, .buf = block,
	};

	memset(block, 0, DSTB_ROW_BYTES);
	dstb_meta_io_run(node->set, &mio, 1);
	return !mio.status &&
	       !dstb_meta_io_one(node, REQ_OP_READ, DST_DISK_UNUSED_SECTOR, DST_DISK_ROW, block);
}

/**
 * dstb_row_disks_work() - tell bad sectors from a disk that has failed as a whole
 * @s:		the rows, after dstb_rows_read()
 * @row:	one of them
 * @tested:	the holders of its extent that need no test. Gets those that have passed one
 *
 * Return: true if each disk that can't read the row can write and read another block.
 */
bool dstb_row_disks_work(struct dstb_rows *s, const struct dstb_row *row, u32 *tested)
{
	unsigned long bad = row->bad & ~*tested;
	struct dstb_holders h;
	u32 i;

	if (!bad)
		return true;
	dstb_holders_find(&h, s->path->wi, row->address);
	for_each_set_bit(i, &bad, h.entry.nr) {
		if (!disk_works(h.nodes[i], s->word.scratch))
			return false;
		*tested |= BIT(i);
	}
	return true;
}

/* Like dstb_row_disks_work(), for all rows that have failed. */
bool dstb_rows_disks_work(struct dstb_rows *s)
{
	u32 extent = DSTB_NO_EXTENT, tested = 0;

	dstb_for_each_row(s) {
		if (extent != dstb_row_extent(s, row))
			tested = 0;
		extent = dstb_row_extent(s, row);
		if (dstb_row_error(s, row) && !dstb_row_disks_work(s, row, &tested))
			return false;
	}
	return true;
}
