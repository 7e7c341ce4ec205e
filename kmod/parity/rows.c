// SPDX-License-Identifier: GPL-2.0
/*
 * Rows are read and written in rounds. In each, the caller chooses holders for each row. They
 * all get their legs at once, and no leg waits for a node that is away.
 */
#include "io/mend.h"
#include "parity/rows.h"
#include "regions/erasures.h"

static_assert(DST_DISK_ROW == DST_DISK_SUM_BLOCK);

/* Returns the pinned page of a row's shard; NULL without checksums, and in the journal. */
static struct dstb_sums_page *page_of(struct dstb_sums *sums, u64 address, u32 shard)
{
	return dstb_sums_cover(sums, address) ? dstb_page_get(sums, address, shard) : NULL;
}

/* Begins to read the sums that verify_rows() will need for @mio. */
static void prefetch_sums(const struct dstb_rows *s, const struct dstb_row *first, u32 shard,
			  const struct dstb_meta_io *mio)
{
	struct dstb_sums_page *page __free(dstb_page) =
		page_of(s->path->wi->sums, first->address, shard);

	if (page)
		dstb_page_prefetch(page, first->address, mio->nr_sectors, mio->node, mio->sector);
}

static void note_worth(struct dstb_rows *s, struct dstb_row *row, const struct dstb_row_leg *leg,
		       enum dstb_shard_worth worth)
{
	/* A write would have ended the erasure. */
	if (worth == DSTB_SHARD_NEWER &&
	    dstb_erased_shards(s->path->wi, row->address) & BIT(leg->shard))
		worth = DSTB_SHARD_WRONG;
	if (worth == DSTB_SHARD_WRONG && s->accepts)
		worth = DSTB_SHARD_NEWER;
	if (worth == DSTB_SHARD_RIGHT)
		row->verified |= BIT(leg->shard);
	if (worth == DSTB_SHARD_UNSUMMED)
		row->unsummed |= BIT(leg->shard);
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
static void verify_rows(struct dstb_rows *s, const struct dstb_meta_io *mio,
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

/* Returns the memory that @room rows need. */
size_t dstb_rows_bytes(const struct dstb_geometry *geo, u32 room)
{
	return geo->copies * room * DSTB_ROW_BYTES + DSTB_CODE_SCRATCH;
}

/* Gives zeroed rows their memory: dstb_rows_bytes() from vmalloc(). */
void dstb_rows_init(struct dstb_rows *s, struct dstb_io_path *path, void *buf, u32 room)
{
	s->path = path;
	s->word = (struct dstb_codeword) {
		.geo = &path->set->map.geo, .scratch = buf, .first = buf + DSTB_CODE_SCRATCH,
		.shard_stride = room * DSTB_ROW_BYTES, .bytes = DSTB_ROW_BYTES,
	};
}

/* Appends @nr rows that follow each other from @address on. They must fit. */
void dstb_rows_add(struct dstb_rows *s, u64 address, u32 nr, u32 want)
{
	for (; nr--; address += DST_DISK_ROW)
		s->all[s->nr++] = (struct dstb_row) { .address = address, .want = want };
}

/* Returns the row at @address if @nr follow each other from there; else NULL. */
struct dstb_row *dstb_rows_find(struct dstb_rows *s, u64 address, u32 nr)
{
	u32 found = 0;

	dstb_for_each_row(s) {
		found = row->address == address + found * DST_DISK_ROW ? found + 1 : 0;
		if (found == nr)
			return row + 1 - nr;
	}
	return NULL;
}

/* Fills some shards of a row with zeroes. */
void dstb_row_clear(struct dstb_rows *s, struct dstb_row *row, unsigned long shards)
{
	u32 shard;

	for_each_set_bit(shard, &shards, s->word.geo->copies)
		memset(dstb_row_data(s, row, shard), 0, DSTB_ROW_BYTES);
}

/* Looks at the holders of an address. Any context. */
void dstb_holders_find(struct dstb_holders *h, const struct dstb_write_intent *wi, u64 address)
{
	u32 i;

	h->region = dstb_write_intent_region(wi, address);
	dstb_map_get(&wi->set->map, dstb_region_extent(wi, h->region), &h->entry);
	for (i = 0; i < h->entry.nr; i++) {
		h->nodes[i] = wi->set->nodes[dstb_slot_node(h->entry.slots[i])];
		h->conds[i] = dstb_node_cond_acquire(h->nodes[i]);
	}
}

static bool is_retry(const struct dstb_rows *s, const struct dstb_row_leg *leg)
{
	return s->all[leg->first].suspect & BIT(leg->holder);
}

/* Returns 0; -EAGAIN if the node has left, or may have; or the error of its disk. */
static int assess_leg(struct dstb_rows *s, const struct dstb_meta_io *mio,
		      const struct dstb_row_leg *leg)
{
	if (mio->status == BLK_STS_TRANSPORT || mio->status == BLK_STS_RESOURCE)
		return -EAGAIN;
	if (mio->op == REQ_OP_WRITE && !mio->status)
		return 0;
	if (mio->op == REQ_OP_WRITE)
		dstb_node_data_error(mio->node, DSTB_NO_EXTENT, mio->status, "a write");
	else if (mio->status && !is_retry(s, leg))
		atomic64_inc(&mio->node->ep->stats.errors);
	/* It may have returned without the data, before it served the read (R2). */
	if (dstb_node_gen(mio->node) != leg->gen)
		return -EAGAIN;
	return mio->status == BLK_STS_NOSPC ? -ENOSPC : mio->status ? -EIO : 0;
}

static void end_leg(struct dstb_rows *s, const struct dstb_meta_io *mio,
		    const struct dstb_row_leg *leg)
{
	u32 nr = mio->nr_sectors / DST_DISK_ROW, holder = BIT(leg->holder);
	struct dstb_row *row = &s->all[leg->first], *end = row + nr;
	int err = assess_leg(s, mio, leg);

	for (; row < end; row++) {
		if (!err) {
			row->done |= holder;
			row->valid |= BIT(leg->shard);
		} else if (err == -EAGAIN) {
			row->away |= holder;
		} else if (mio->op == REQ_OP_WRITE) {
			s->err = err;
		} else if (!(row->suspect & holder)) {
			row->suspect |= holder;
		} else {
			row->bad |= holder;
		}
	}
	if (!err && mio->op == REQ_OP_READ)
		verify_rows(s, mio, leg);
}

static void run_legs(struct dstb_rows *s)
{
	struct blk_plug plug;
	u32 i;

	/* The wait for the legs sends what the plug has. */
	blk_start_plug(&plug);
	for (i = 0; i < s->nr_legs && s->mios->op == REQ_OP_READ; i++)
		prefetch_sums(s, &s->all[s->legs[i].first], s->legs[i].shard, &s->mios[i]);
	dstb_meta_io_run(s->path->set, s->mios, s->nr_legs);
	blk_finish_plug(&plug);
	for (i = 0; i < s->nr_legs; i++)
		end_leg(s, &s->mios[i], &s->legs[i]);
	s->nr_legs = 0;
}

/*
 * Adds the legs of one holder. After an error, it reads one row at a time. The block layer would
 * merge neighbours, and fail them together.
 */
static void add_legs(struct dstb_rows *s, enum req_op op, const struct dstb_holders *h,
		     u32 holder, u32 first, u32 end)
{
	u32 most = READ_ONCE(s->path->set->max_sectors) / DST_DISK_ROW, nr;
	const struct dstb_geometry *geo = s->word.geo;
	const struct dstb_row *row;

	for (; first < end; first += nr) {
		row = &s->all[first];
		nr = 1;
		if (!(row->send & BIT(holder)))
			continue;
		while (first + nr < end && nr < most &&
		       row[nr].send & ~(row->suspect | row[nr].suspect) & BIT(holder))
			nr++;
		if (s->nr_legs == DSTB_ROW_LEGS || row->suspect & BIT(holder) ||
		    (s->nr_legs && is_retry(s, s->legs)))
			run_legs(s);
		s->legs[s->nr_legs] = (struct dstb_row_leg) {
			dstb_cond_gen(h->conds[holder]), first, holder, h->entry.shards[holder],
		};
		s->mios[s->nr_legs++] = (struct dstb_meta_io) {
			.node = h->nodes[holder], .bulk = s->bulk, .for_user = !s->bulk,
			.op = op, .fua = op == REQ_OP_WRITE, .nr_sectors = nr * DST_DISK_ROW,
			.sector = dstb_slot_sector(geo, h->entry.slots[holder]) +
				  (row->address & (dstb_extent_sectors(geo, 1) - 1)),
			.buf = dstb_row_data(s, row, h->entry.shards[holder]),
		};
	}
}

/* Returns true if a row follows the one before it, in the same region. */
static bool follows(const struct dstb_row *row)
{
	return row->address == row[-1].address + DST_DISK_ROW &&
	       row->address % DSTB_GRANULE;
}

/**
 * dstb_rows_round() - send legs to some holders of each row, and wait for them
 * @s:		the rows. Their masks get the results
 * @op:		REQ_OP_READ, or REQ_OP_WRITE, which has FUA
 * @choose:	returns the holders for a row that wants any shard
 *
 * Return: false if none was chosen.
 */
bool dstb_rows_round(struct dstb_rows *s, enum req_op op,
		     u32 (*choose)(struct dstb_rows *s, struct dstb_row *row,
				   const struct dstb_holders *h))
{
	struct dstb_holders h;
	unsigned long holders;
	u32 first, end, i;

	for (first = 0; first < s->nr; first = end) {
		end = first + 1;
		if (!s->all[first].want)
			continue;
		while (end < s->nr && s->all[end].want && follows(&s->all[end]))
			end++;
		dstb_holders_find(&h, s->path->wi, s->all[first].address);
		for (i = first, holders = 0; i < end; i++) {
			s->all[i].send = choose(s, &s->all[i], &h);
			holders |= s->all[i].send;
		}
		for_each_set_bit(i, &holders, h.entry.nr)
			add_legs(s, op, &h, i, first, end);
	}
	if (!s->nr_legs)
		return false;
	run_legs(s);
	return true;
}
