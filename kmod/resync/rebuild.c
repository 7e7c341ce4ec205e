// SPDX-License-Identifier: GPL-2.0
/*
 * The source of a copier in a volume with parity. It reads the shards that the run needs, or
 * rebuilds them. Those that can't be rebuilt for a minute get an erasure, so that the run can end.
 * Those that a rescue has given up get markers.
 *
 * All functions run in the copier, and sleep.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt
#include "regions/erasures.h"
#include "resync/resync.h"

/* Lets the rows of a copier stand for @nr_sectors of its run, from @at on. */
struct dstb_rows *dstb_run_rows(struct dstb_copier *copier, u32 at, u32 nr_sectors, u32 want)
{
	u64 address = copier->address + at, first = round_down(address, DST_DISK_ROW);
	struct dstb_rows *s = copier->rows;
	struct dstb_sync *sync = copier->sync;

	s->nr = 0;
	s->prefer = 0;
	s->repairs = false;
	s->accepts = false;
	scoped_guard(spinlock_irq, &sync->lock)
		s->blamed = dstb_scrub_is_wanted(sync) ? sync->scrub.order.wrong : uuid_null;
	dstb_rows_add(s, first, DIV_ROUND_UP_ULL(address + nr_sectors - first, DST_DISK_ROW),
		      want);
	return s;
}

/* No replay needs most of the journal. So any data will do there. */
static int fill_journal(struct dstb_rows *s)
{
	dstb_for_each_row(s) {
		if (!dstb_row_error(s, row))
			continue;
		if (dstb_journal_is_live(s->path->parity, row->address))
			return -EAGAIN;
		dstb_row_clear(s, row, ~row->valid);
		row->valid = dstb_all_shards(s->word.geo);
	}
	return 0;
}

/* Like dstb_rows_read() for the rows of a copier. Returns 0, -EAGAIN or -EIO. */
int dstb_run_read_rows(struct dstb_copier *copier)
{
	struct dstb_rows *s = copier->rows;
	int err = dstb_rows_read(s);

	if (err && copier->address < dstb_journal_sectors(s->word.geo))
		return fill_journal(s);
	return err == -ENOLINK ? -EAGAIN : err;
}

/*
 * A shard that is rebuilt from a wrong one agrees with it, so no scrub could find the error. So the
 * extent gets DST_DISK_EXTENT_MAYBE_WRONG if any row comes from shards that may be wrong.
 */
static int report_suspects(struct dstb_copier *copier, int err)
{
	struct dstb_rows *s = copier->rows;
	struct dstb_sync *sync = copier->sync;
	u32 sectors = 0;

	dstb_for_each_row(s) {
		if (err == -EAGAIN || row->agreement != DSTB_SHARDS_SUSPECT)
			continue;
		sectors += DST_DISK_ROW;
		pr_warn_ratelimited("volume %s: the row of sector %llu is rebuilt from shards that may be wrong\n",
				    sync->set->client.name,
				    dstb_sector_of(s->word.geo, row->address));
	}
	if (!sectors)
		return err;
	dstb_sync_note_differences(sync, sectors);
	return dstb_sync_note_suspect(sync, dstb_region_extent(sync->wi, copier->nr),
				      DST_DISK_EXTENT_MAYBE_WRONG) ? err : -EAGAIN;
}

static int rebuild(struct dstb_copier *copier)
{
	return report_suspects(copier, dstb_run_read_rows(copier));
}

/**
 * dstb_rebuild_leg() - get a part of the shard of one holder from the other ones
 * @copier:	no write can reach its run
 * @leg:	that holder
 * @at:		sectors into the run
 * @nr_sectors:	the length
 * @buf:	gets the data
 *
 * Return: 0; -EIO if too few shards can be read; or -EAGAIN.
 */
int dstb_rebuild_leg(struct dstb_copier *copier, u32 leg, u32 at, u32 nr_sectors, void *buf)
{
	u32 shard = copier->place.legs[leg].shard, low = (copier->address + at) % DST_DISK_ROW;
	struct dstb_rows *s = dstb_run_rows(copier, at, nr_sectors, BIT(shard));
	int err;

	dstb_for_each_row(s)
		row->bad = BIT(leg);
	s->repairs = true;
	err = rebuild(copier);
	if (!err)
		memcpy(buf, dstb_row_data(s, s->all, shard) + (low << SECTOR_SHIFT),
		       nr_sectors << SECTOR_SHIFT);
	return err;
}

/**
 * dstb_rebuild_holders() - find out who gets a stripe from a resync or a move
 * @copy:	the resync or the move
 * @address:	in the stripe
 * @entry:	gets the holders, as they are after the copy
 *
 * Return: a bit for each of them that gets it. A resync leaves the stripes that were not missed.
 */
u32 dstb_rebuild_holders(const struct dstb_copy *copy, u64 address, struct dstb_extent *entry)
{
	struct dstb_node_set *set = copy->sync->set;
	struct dstb_node *node;
	u32 holders = 0, i;

	if (copy->to)
		*entry = *copy->to;
	else
		dstb_map_get(&set->map, address >> set->map.geo.shift, entry);
	for (i = 0; i < entry->nr; i++) {
		node = set->nodes[dstb_slot_node(entry->slots[i])];
		if (dstb_copy_fills(copy, node) &&
		    (copy->to ||
		     !dstb_node_has_stripe(copy->sync->wi, node, address, entry->shards[i])))
			holders |= BIT(i);
	}
	return holders;
}

/* ---- rows that a rescue has left with too few shards ---- */

/* Returns true if too few holders have a row, and all its data that they have was read. */
static bool is_given_up(const struct dstb_rows *s, const struct dstb_row *row)
{
	return dstb_row_error(s, row) &&
	       hweight16(row->held | row->valid) < s->word.geo->data &&
	       !(row->held & ~row->valid & dstb_data_shards(s->word.geo));
}

/* A holder that is only away may have more shards, or parity that must change. */
static bool has_all_holders(const struct dstb_copier *copier)
{
	u32 i;

	for (i = 0; i < copier->place.nr_legs; i++)
		if (!dstb_node_is_ready(dstb_run_node(copier, i)) &&
		    !dstb_node_has_mark(dstb_run_node(copier, i), DSTB_MARK_ABANDONED))
			return false;
	return dstb_sync_is_valid(copier);
}

/* The old parity does not fit the markers. It must be gone before a row has k shards again. */
static int replace_parity(struct dstb_copier *copier, const struct dstb_row *first, u32 nr)
{
	u32 extent = dstb_row_extent(copier->rows, first), i;
	const struct dstb_map *map = &copier->sync->set->map;

	if (!(dstb_map_flags(map, extent) & DST_DISK_EXTENT_MARKERS) &&
	    !dstb_sync_note_suspect(copier->sync, extent,
				    DST_DISK_EXTENT_LOST | DST_DISK_EXTENT_MARKERS))
		return -EAGAIN;
	for (i = 0; i < copier->place.nr_legs; i++)
		if (copier->place.legs[i].shard >= map->geo.data &&
		    !dstb_node_has_mark(dstb_run_node(copier, i), DSTB_MARK_ABANDONED) &&
		    dstb_rebuild_write(copier, first, nr, i))
			return -EAGAIN;
	return 0;
}

/* Puts markers into the given-up rows. No write reaches their extent. Returns as rebuild(). */
static int mark_lost(struct dstb_copier *copier)
{
	struct dstb_rows *s = copier->rows;
	int result = 0;
	u32 first, end;

	if (!has_all_holders(copier))
		return -EAGAIN;
	for (first = 0; first < s->nr; first = end + 1) {
		for (end = first; end < s->nr && is_given_up(s, &s->all[end]); end++)
			dstb_row_mark_lost(s, &s->all[end]);
		if (end > first && replace_parity(copier, &s->all[first], end - first))
			return -EAGAIN;
		if (end < s->nr && dstb_row_error(s, &s->all[end]))
			result = -EIO;
	}
	return result;
}

static bool has_few_shards(const struct dstb_copier *copier)
{
	u32 shards = 0, i;

	for (i = 0; i < copier->place.nr_legs; i++)
		if (dstb_node_in_sync(dstb_run_node(copier, i)))
			shards |= BIT(copier->place.legs[i].shard);
	return hweight32(shards) < copier->rows->word.geo->data;
}

/* ---- runs ---- */

static bool all_are_listed(struct dstb_rows *s)
{
	dstb_for_each_row(s)
		if (dstb_row_error(s, row) &&
		    !dstb_erased_shards(s->path->wi, row->address))
			return false;
	return true;
}

/* Lists what the run lacks, and the other data that can't be read there. */
static int erase(struct dstb_copier *copier)
{
	struct dstb_rows *s = copier->rows;
	const struct dstb_geometry *geo = s->word.geo;
	struct dstb_sync *sync = copier->sync;
	u32 shards;
	bool news;

	dstb_for_each_row(s) {
		if (!dstb_row_error(s, row))
			continue;
		shards = (row->want | dstb_data_shards(geo)) & ~row->valid;
		if (!dstb_sums_are_stored(sync->wi->sums, row->address, DST_DISK_ROW) &&
		    !dstb_sums_store(sync->wi->sums))
			return -EAGAIN;
		news = !dstb_erased_shards(sync->wi, row->address);
		if (!dstb_erasures_add(sync->wi, row->address, shards))
			return -EIO;
		if (news)
			pr_err_ratelimited("volume %s: 4 KiB at sector %llu are lost, and perhaps more in that row: reads fail until they are written\n",
					   sync->set->client.name,
					   dstb_sector_in(geo, row->address, __ffs(shards)));
		dstb_row_clear(s, row, shards);
	}
	return sync->ops->commit_lost(sync->set) ? 0 : -EAGAIN;
}

static int read_shards(struct dstb_copier *copier, u32 want)
{
	dstb_run_rows(copier, 0, copier->place.nr_sectors, want);
	return rebuild(copier);
}

static int read_or_mark(struct dstb_copier *copier, u32 want)
{
	int err = read_shards(copier, want);

	return err == -EIO && has_few_shards(copier) ? mark_lost(copier) : err;
}

static int read_or_erase(struct dstb_copier *copier, u32 want)
{
	struct dstb_write_intent *wi = copier->sync->wi;
	u32 extent = dstb_region_extent(wi, copier->nr);
	int err = read_or_mark(copier, want);
	bool known;

	if (err != -EIO)
		return err;
	known = all_are_listed(copier->rows);
	if (!known)
		dstb_suspect_mark(wi, extent);
	if (!(known || dstb_copy_has_failed_for_long(copier->copy)) ||
	    !dstb_rows_disks_work(copier->rows))
		return err;
	/* The disks may only just have come back. */
	err = read_or_mark(copier, want);
	if (err != -EIO || !dstb_rows_disks_work(copier->rows))
		return err;
	err = dstb_sync_is_valid(copier) ? erase(copier) : -EAGAIN;
	if (!known)
		dstb_suspect_verify_again(wi, extent);
	return err;
}

/**
 * dstb_rebuild_run() - get the shards of the nodes that lack a run
 * @copier:	as for dstb_run_read()
 *
 * A move takes no lock. A write to any shard makes it copy these rows again.
 *
 * Return: 0; -EIO if some rows have too few shards; or -EAGAIN.
 */
int dstb_rebuild_run(struct dstb_copier *copier)
{
	struct dstb_extent entry;
	u32 want;
	int err;

	copier->filled = dstb_rebuild_holders(copier->copy, copier->address, &entry);
	want = dstb_extent_shards(copier->rows->word.geo, &entry, copier->filled);
	err = copier->locked ? read_or_erase(copier, want) : read_shards(copier, want);
	if (err == -EIO && !copier->locked) {
		guard(mutex)(&copier->sync->damage_lock);
		return copier->copy->kind->exclusive(copier, want, read_or_erase);
	}
	return err;
}

/* Writes a shard of @nr rows durably to holder @leg. Returns 0 or -EAGAIN. */
int dstb_rebuild_write(struct dstb_copier *copier, const struct dstb_row *row, u32 nr,
		       u32 leg)
{
	const struct dstb_leg_addr *to = &copier->place.legs[leg];
	struct dstb_node *node = dstb_run_node(copier, leg);
	int err;

	dstb_sums_set(copier->sync->wi->sums, row->address, to->shard, nr * DST_DISK_ROW,
		      dstb_row_data(copier->rows, row, to->shard));
	err = dstb_meta_io_one(node, REQ_OP_WRITE, to->sector + row->address - copier->address,
			       nr * DST_DISK_ROW,
			       dstb_row_data(copier->rows, row, to->shard));
	if (err)
		dstb_node_data_error(node, DSTB_NO_EXTENT, errno_to_blk_status(err), "a repair");
	return err ? -EAGAIN : 0;
}

/**
 * dstb_rebuild_erased() - end the erasures of a row, as far as its shards can be read now
 * @copier:	its run is that row, and is locked
 *
 * Return: true if any has ended. The row of the copier says which holders have failed.
 */
bool dstb_rebuild_erased(struct dstb_copier *copier)
{
	struct dstb_write_intent *wi = copier->sync->wi;
	u32 shards = dstb_erased_shards(wi, copier->address), shard, i;
	const struct dstb_row *row = copier->rows->all;
	struct dstb_node *node;

	if (read_shards(copier, shards) == -EAGAIN)
		return false;
	/*
	 * Without parity, the data that is missing must show as lost. An erased shard must match
	 * its stored sum (C21), so this waits for the write-back.
	 */
	shard = dstb_data_shards(&wi->set->map.geo) & ~row->valid & ~shards;
	if (shard && shards & ~row->valid &&
	    dstb_sums_are_stored(wi->sums, copier->address, DST_DISK_ROW) &&
	    dstb_erasures_add(wi, copier->address, shard))
		dstb_nodes_kick_commit(wi->set);
	shards &= row->valid;
	for (i = 0; i < copier->place.nr_legs; i++) {
		node = dstb_run_node(copier, i);
		shard = copier->place.legs[i].shard;
		if (!(shards & BIT(shard)) || row->done & BIT(i))
			continue;
		/* A holder that is away would miss the write, and no bit would say so. */
		if (dstb_node_is_ready(node) ? dstb_rebuild_write(copier, row, 1, i) :
					       dstb_erased_on(wi, node, copier->address, shard))
			shards &= ~BIT(shard);
	}
	dstb_erasures_end(wi, copier->address, shards);
	return shards;
}
