// SPDX-License-Identifier: GPL-2.0
/*
 * Scrubs one run of a volume with parity, as vote.c does for copies. parity/decode.c compares the
 * shards. This file reports the result, repairs, and keeps the list of mismatched rows.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "regions/erasures.h"
#include "resync/resync.h"

/**
 * struct findings - the scrub of one run
 * @copier:	does it
 * @order:	of the operator; NULL for a check, which reports only news
 * @h:		its holders
 * @bad:	those with sectors that they can't read
 * @mismatched:	sectors in which the shards still disagree
 * @corrected:	those that were overwritten
 * @valid:	no node has come or gone while the rows were read
 * @missed:	a row was not compared on all holders
 * @unreadable:	a row has too few shards, and that is news
 * @repair_stopped: such a row has kept the repair of a holder from the later rows
 * @compared:	a bit for each row that had a spare shard
 * @holder_unread: a bit for each one whose wrong shard may be on a sector holder that was not read
 * @mismatched_rows: a bit for each one whose shards still disagree
 */
struct findings {
	struct dstb_copier *copier;
	const struct dstb_scrub_order *order;
	struct dstb_holders h;
	unsigned long bad;
	u32 mismatched;
	u32 corrected;
	bool valid;
	bool missed;
	bool unreadable;
	bool repair_stopped;
	DECLARE_BITMAP(compared, DSTB_MAX_ROWS);
	DECLARE_BITMAP(holder_unread, DSTB_MAX_ROWS);
	DECLARE_BITMAP(mismatched_rows, DSTB_MAX_ROWS);
};

/* Blames a holder for @nr sectors of a row, and repairs them. */
static int blame(struct findings *f, const struct dstb_row *row, u32 leg, u32 nr)
{
	struct dstb_sync *sync = f->copier->sync;
	const struct dstb_geometry *geo = &sync->set->map.geo;
	struct dstb_node *node = f->h.nodes[leg];
	u32 shard = f->h.entry.shards[leg];

	scoped_guard(spinlock_irq, &sync->lock) {
		if ((f->order && !dstb_scrub_is_wanted(sync)) || !dstb_sync_is_valid(f->copier))
			return -EAGAIN;
		if (f->order)
			WRITE_ONCE(node->sync.wrong, node->sync.wrong + nr);
		else
			sync->status.repaired++;
	}
	if (dstb_rebuild_write(f->copier, row, 1, leg))
		return -EAGAIN;
	f->corrected += nr;
	if (row->unsure & BIT(shard))
		atomic64_add(nr, &node->sums.repaired);
	pr_warn_ratelimited("volume %s: scrub: %u sectors of the %s sector %llu were wrong on node %u\n",
			    sync->set->client.name, nr,
			    shard < geo->data ? "block at" : "parity for",
			    dstb_sector_in(geo, row->address, shard < geo->data ? shard : 0),
			    node->number);
	return 0;
}

static bool has_sector_holder(const struct findings *f, const struct dstb_row *row,
			      unsigned long holders)
{
	u32 i;

	for_each_set_bit(i, &holders, f->h.entry.nr)
		if (dstb_row_is_kept(f->copier->sync->wi, f->h.nodes[i], row->address))
			return true;
	return false;
}

/* Nothing can verify the shards that may be newer. With their old sums they would turn wrong. */
static void forget_unsure(const struct findings *f, const struct dstb_row *row)
{
	unsigned long shards = row->unsure;
	u32 shard;

	for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
		dstb_sums_forget(f->copier->sync->wi->sums, row->address, shard);
}

/* Sums the shards of a row that agree: those that may be newer, and those without a sum (C20). */
static void sum_row(const struct findings *f, const struct dstb_row *row)
{
	const struct dstb_rows *s = f->copier->rows;
	u32 read = dstb_extent_shards(s->word.geo, &f->h.entry, row->done), shards = row->unsure;

	if (dstb_row_error(s, row) || row->agreement != DSTB_SHARDS_COMPARED) {
		forget_unsure(f, row);
		return;
	}
	if (read == dstb_all_shards(s->word.geo) && !dstb_run_is_disputed(f->copier, row->address))
		shards = read & ~row->verified;
	atomic64_add(hweight16(row->unsure) * DST_DISK_ROW, &s->path->wi->sums->resummed);
	dstb_row_sum(s, row, shards);
}

static int assess(struct findings *f, const struct dstb_row *row)
{
	const struct dstb_rows *s = f->copier->rows;
	const struct dstb_extent *entry = &f->h.entry;
	u32 before = f->mismatched, leg;
	unsigned long read = row->done;
	int err = 0;

	if (!f->order && row->mismatched &&
	    dstb_mismatch_has(s->path->wi, row->address, DST_DISK_ROW)) {
		forget_unsure(f, row);
		return 0;
	}
	f->mismatched += row->mismatched;
	if (row->mismatched)
		pr_warn_ratelimited("volume %s: scrub: data and parity disagree in the row of sector %llu, and any shard may be wrong\n",
				    s->path->set->client.name,
				    dstb_sector_of(s->word.geo, row->address));
	for_each_set_bit(leg, &read, entry->nr)
		if (!err && row->wrong[entry->shards[leg]])
			err = blame(f, row, leg, row->wrong[entry->shards[leg]]);
	if (!err && f->valid)
		sum_row(f, row);
	if (dstb_extent_copies(s->word.geo, entry, read) > 1)
		__set_bit(row - s->all, f->compared);
	if (f->mismatched != before)
		__set_bit(row - s->all, f->mismatched_rows);
	return err;
}

/* Reads all shards, from these @holders as far as they have them. */
static int scrub_with(struct findings *f, u32 holders)
{
	struct dstb_copier *copier = f->copier;
	const struct dstb_geometry *geo = &copier->sync->set->map.geo;
	struct dstb_rows *s;
	int err;

	s = dstb_run_rows(copier, 0, copier->place.nr_sectors, dstb_all_shards(geo));
	s->prefer = holders;
	s->repairs = true;
	s->accepts = f->order && f->order->accept;
	dstb_for_each_row(s)
		row->agreement = DSTB_SHARDS_COMPARED;
	err = dstb_run_read_rows(copier) == -EAGAIN ? -EAGAIN : 0;
	f->valid = dstb_sync_is_valid(copier);
	dstb_for_each_row(s) {
		/* The end of a check says that no shard is newer than its sum. */
		if (row->unsure && !f->valid)
			err = -EAGAIN;
		if (err)
			break;
		if (dstb_row_error(s, row) && row->agreement != DSTB_SHARDS_DIFFER) {
			if (f->valid)
				dstb_row_list_damage(s, row);
			f->unreadable |= !dstb_erased_shards(copier->sync->wi, row->address);
			forget_unsure(f, row);
			continue;
		}
		f->bad |= dstb_row_error(s, row) ? 0 : row->bad;
		f->missed |= holders & ~(row->done | row->bad) ||
			     dstb_row_error(s, row);
		if (!dstb_row_has_differed(row) &&
		    has_sector_holder(f, row, holders & ~(row->done | row->bad)))
			__set_bit(row - s->all, f->holder_unread);
		err = assess(f, row);
	}
	return err;
}

/* Takes one holder of each shard out of @left. */
static u32 take_holders(const struct dstb_extent *entry, unsigned long *left)
{
	u32 holders = 0, shards = 0, i;

	for_each_set_bit(i, left, entry->nr) {
		holders |= shards & BIT(entry->shards[i]) ? 0 : BIT(i);
		shards |= BIT(entry->shards[i]);
	}
	*left &= ~holders;
	return holders;
}

/* Lists the rows that differ, and takes those that agree out of the list. */
static int note_mismatches(const struct findings *f)
{
	struct dstb_copier *copier = f->copier;
	struct dstb_sync *sync = copier->sync;
	u32 extent = dstb_region_extent(sync->wi, copier->nr), current_legs = 0, i;
	bool listed = true;

	for_each_andnot_bit(i, f->compared, f->mismatched_rows, DSTB_MAX_ROWS)
		if (!test_bit(i, f->holder_unread))
			dstb_mismatch_end(sync->wi, copier->address + i * DST_DISK_ROW,
					  DST_DISK_ROW);
	if (!f->mismatched)
		return 0;
	dstb_sync_note_differences(sync, f->mismatched);
	for (i = 0; i < f->h.entry.nr; i++)
		current_legs |= dstb_node_has_region(f->h.nodes[i], copier->nr) << i;
	for_each_set_bit(i, f->mismatched_rows, DSTB_MAX_ROWS)
		listed &= dstb_mismatch_add(sync->wi, &copier->place, current_legs,
					    copier->address + i * DST_DISK_ROW);
	return dstb_sync_note_suspect(sync, extent, listed ? 0 : DST_DISK_EXTENT_OVERFLOW) &&
	       sync->ops->commit_lost(sync->set) ? 0 : -EAGAIN;
}

static int repair_bad_sectors(struct findings *f)
{
	u32 leg;
	int err;

	for_each_set_bit(leg, &f->bad, f->h.entry.nr) {
		err = dstb_run_read_leg(f->copier, leg, f->copier->to);
		if (err == -EAGAIN)
			return err;
		f->repair_stopped |= err == -EIO;
	}
	return 0;
}

static void report(const struct findings *f)
{
	struct dstb_scrub_copy *region = container_of(f->copier->copy, typeof(*region), copy);

	guard(spinlock_irq)(&f->copier->sync->lock);
	region->mismatched += f->mismatched;
	region->corrected += f->corrected;
	region->missed |= f->missed;
	region->unreadable |= f->unreadable;
	region->repair_stopped |= f->repair_stopped;
}

/*
 * Returns true if a holder in sync lacks its link, or has lost it since the run began. Reads do
 * without it. But it soon returns or is given up, so a scrub waits for that, as writes do.
 */
static bool has_broken_link(const struct dstb_holders *h)
{
	struct dstb_cond now;
	u32 i;

	for (i = 0; i < h->entry.nr; i++) {
		now = dstb_node_cond(h->nodes[i]);
		if (dstb_cond_holds_writes(now) &&
		    (!dstb_cond_is(now, DSTB_COND_READY) ||
		     dstb_cond_gen(now) != dstb_cond_gen(h->conds[i])))
			return true;
	}
	return false;
}

static int scrub(struct dstb_copier *copier, const struct dstb_scrub_order *order)
{
	struct findings f = { .copier = copier, .order = order };
	struct dstb_sync *sync = copier->sync;
	unsigned long left;
	int err = 0;

	if (dstb_journal_refusal(sync->path->parity, WRITE))
		return -EAGAIN;
	dstb_sync_begin(copier);
	dstb_holders_find(&f.h, sync->wi, copier->address);
	if (has_broken_link(&f.h))
		return -EAGAIN;
	f.missed = dstb_extent_shards(&sync->set->map.geo, &f.h.entry, ~0U) !=
		   dstb_all_shards(&sync->set->map.geo);
	for (left = BIT(f.h.entry.nr) - 1; left && !err;)
		err = scrub_with(&f, take_holders(&f.h.entry, &left));
	if (err)
		bitmap_zero(f.compared, DSTB_MAX_ROWS);
	err = note_mismatches(&f) ?: err;
	err = err ?: repair_bad_sectors(&f);
	if (!err && f.unreadable)
		dstb_suspect_mark(sync->wi, dstb_region_extent(sync->wi, copier->nr));
	report(&f);
	return !err && f.missed && has_broken_link(&f.h) ? -EAGAIN : err;
}

/* Like dstb_scrub_run(), for a volume with parity. */
int dstb_scrub_rows(struct dstb_copier *copier)
{
	return scrub(copier, &copier->sync->scrub.order);
}

/* Like dstb_scrub_rows(), for check.c. It reports only new findings. */
int dstb_check_rows(struct dstb_copier *copier)
{
	return scrub(copier, NULL);
}
