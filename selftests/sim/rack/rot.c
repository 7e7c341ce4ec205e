// SPDX-License-Identifier: GPL-2.0
/*
 * sim: silent damage in a rack with checksums. A block that fails its sum must behave like a bad
 * sector, and truth.c and shards.c judge it as one. This file finds the exceptions: the windows of
 * docs/dev/checksums.md.
 */
#include <string.h>

#include "rack.h"

static unsigned int damaged; /* the disks whose counters of repairs may grow, in this round */
static double unsettled_at; /* when a resync or a move could last have written any cell */

const char *rot_block(struct cell *cell, unsigned int disk, u64 *random)
{
	struct site site = cell_site(cell, disk);
	u64 older[CELL_BYTES / sizeof(u64)];
	struct cell before = *cell;
	const char *what;

	before.newest--;
	cell_fill(&before, older);
	what = site_damage_block(&site, random, older);
	if (!what)
		return NULL;
	/* DST may just have repaired it. */
	if (cell->rotten & BIT(disk))
		cell->renewed_at = now();
	damaged |= BIT(disk);
	cell->rotten |= BIT(disk);
	return what;
}

const char *rot_table(struct cell *cell, unsigned int disk, u64 *random)
{
	struct site site = cell_site(cell, disk);

	fates[cell->extent].bad_tables |= BIT(disk);
	return site_damage_table(&site, random);
}

/* ---- the windows ---- */

static bool is_rotten(const struct cell *cell)
{
	return parity.data ? shards_are_rotten(cell) : cell->rotten;
}

static unsigned int serving(const struct cell *cell)
{
	return view.places[cell->extent].holders & view.in_sync & ~faulty_disks();
}

static void open_window(struct cell *cell, const char *why)
{
	if (!cell->in_window)
		say("    the damage of %s may go unnoticed: %s", cell_name(cell), why);
	cell->in_window = true;
	if (parity.data)
		shards_open_window(cell);
}

static bool is_marked(const struct cell *cell)
{
	const struct fate *fate = &fates[cell->extent];

	/* Hot bits also mark regions that were not written. */
	return fate->written_at > fate->whole_at - DIRTY || view.info.dirty >= view.info.size;
}

static bool is_bare(const struct cell *cell)
{
	return parity.data ? shards_are_bare(cell) : !cell_good_disks(cell, serving(cell));
}

/* Returns those of @disks whose tables have the sum of the newest version of a copy. */
static unsigned int summed_disks(const struct cell *cell, unsigned int disks)
{
	u64 right[CELL_BYTES / sizeof(u64)];
	unsigned int found = 0, disk;
	struct site site;

	cell_fill(cell, right);
	for_each_disk(disk, disks) {
		site = cell_site(cell, disk);
		found |= site_has_sum(&site, right) ? BIT(disk) : 0;
	}
	return found;
}

/* Returns the disks that have no export, or whose exports may have a recent write of the cell. */
static unsigned int noting_disks(const struct cell *cell)
{
	unsigned int found = ~view.in_sync | faulty_disks(), disk;

	if (cell->busy || cell->spoiled || cell->oldest < cell->newest || parity.data ||
	    now() < cell->renewed_at + DIRTY || now() < unsettled_at + DIRTY)
		return ~0U;
	for_each_disk(disk, view.members)
		found |= rack.bays[disk].machine ? 0 : BIT(disk);
	return found;
}

void rot_note_crash(void)
{
	struct cell *cell;

	for_each_cell(cell) {
		struct fate *fate = &fates[cell->extent];

		if (is_marked(cell))
			cell->newer |= noting_disks(cell);
		if (is_rotten(cell) && now() < fate->written_at + DIRTY &&
		    (parity.data || !summed_disks(cell, serving(cell))))
			open_window(cell, "W1");
	}
	rot_watch();
}

void rot_note_rescue(void)
{
	struct cell *cell;

	for_each_cell(cell)
		if (is_rotten(cell) && is_marked(cell) && is_bare(cell))
			open_window(cell, "W2, in a rescue");
}

static void watch_cell(struct cell *cell)
{
	const struct fate *fate = &fates[cell->extent];
	bool is_open = !cell->busy && !cell->zeroes && cell->oldest < cell->newest;

	if (is_open)
		open_window(cell, "W1, a write has failed");
	else if (cell->may_lack_sum && (parity.data || !summed_disks(cell, serving(cell))))
		open_window(cell, "it has no sum");
	else if (fate->bad_tables && (parity.data || !(serving(cell) & ~fate->bad_tables)))
		open_window(cell, "W4");
	else if (cell->newer & (parity.data ? ~0U : cell->rotten) && is_bare(cell))
		open_window(cell, "W2");
}

/* ---- what DST does ---- */

/* A changed byte or a misdirected write is no version of the cell. */
static void check_spread(const struct cell *cell)
{
	u64 buf[CELL_BYTES / sizeof(u64)], rot[CELL_BYTES / sizeof(u64)];
	unsigned int holders = view.places[cell->extent].holders & ~faults.dead, from, disk;
	struct cell any = *cell;

	any.oldest = 0;
	any.zeroes = true;
	for_each_disk(from, holders & cell->rotten) {
		if (bay_peek(from, cell_sector(cell, from), rot) || !cell_assess(&any, rot, false))
			continue;
		for_each_disk(disk, holders & ~cell->rotten)
			if (!bay_peek(disk, cell_sector(cell, disk), buf) &&
			    !memcmp(buf, rot, CELL_BYTES))
				finding("DST has copied the damage of %s from disk %u to disk %u",
					cell_name(cell), from, disk);
	}
}

static int see_range(const struct dst_range_info *info, void *arg)
{
	struct cell *cell;

	(void)arg;
	for_each_cell(cell)
		if (info->kind == DST_RANGE_KIND_LOST && !cell->was_damaged &&
		    !fates[cell->extent].may_be_mixed &&
		    (cell_offset(cell) >> SECTOR_SHIFT) - info->sector < info->nr_sectors)
			finding("%s is listed as lost, and has never had damage", cell_name(cell));
	return 0;
}

void rot_watch(void)
{
	struct cell *cell;

	if (!checksums || !view.runs)
		return;
	if (view.in_sync != view.members || view.info.moving || view.info.unverified)
		unsettled_at = now();
	for_each_cell(cell) {
		cell->was_damaged |= cell->spoiled || cell->garbled || cell->ruined;
		if (!is_marked(cell))
			cell->newer = 0;
		/*
		 * A new holder lacks a lost block, and another holder may restore it. A mixed copy
		 * on a thin disk changes when a write uncovers an earlier user.
		 */
		if (cell->stranded || cell->ruined || cell->in_window ||
		    fates[cell->extent].may_be_mixed)
			damaged |= view.places[cell->extent].holders;
		if (!is_rotten(cell))
			continue;
		watch_cell(cell);
		if (!parity.data && !cell->in_window)
			check_spread(cell);
	}
	repairs_watch(view.repaired, view.in_sync, damaged);
	if (view.info.lost && !parity.data)
		dst_range__for_each(machines[0].dst, VOLUME, see_range, NULL);
}

void rot_check_sums(void)
{
	struct cell *cell;

	view_update(true);
	if (!checksums || parity.data || !view.runs || view.members != faults.sure ||
	    view.info.moving || view.info.checksums_done < view.info.checksums_total)
		return;
	for_each_cell(cell)
		if (cell_has_data(cell) && cell->oldest == cell->newest && !cell->was_damaged &&
		    !cell->may_lack_sum && !cell->foreign && !fates[cell->extent].bad_tables &&
		    now() > cell->renewed_at + DIRTY && !summed_disks(cell, serving(cell)))
			finding("no holder has the sum of %s", cell_name(cell));
}

static void check_cell(struct cell *cell)
{
	unsigned int holders = view.places[cell->extent].holders;
	unsigned int good_disks = cell_good_disks(cell, holders);

	if (cell->rotten && good_disks && good_disks != holders)
		finding("a scrub leaves the damage of %s, and disks %#x are right", cell_name(cell),
			good_disks);
	if (good_disks != holders)
		return;
	if (summed_disks(cell, holders) != holders)
		finding("after a scrub, only disks %#x have the sum of %s",
			summed_disks(cell, holders), cell_name(cell));
	cell->may_lack_sum = false;
}

void rot_check_scrub(void)
{
	bool was_idle = load_is_idle;
	struct cell *cell;

	load_is_idle = true;
	load_drain();
	load_run(10);
	load_is_idle = was_idle;
	truth_scan(false);
	if (view.members != faults.sure || view.info.moving)
		return;
	for_each_cell(cell)
		if (cell_has_data(cell) && cell->oldest == cell->newest && !cell->spoiled &&
		    !cell->in_window && !cell->foreign)
			check_cell(cell);
}

void rot_forget(void)
{
	struct cell *cell;

	rot_watch();
	damaged = 0;
	for_each_cell(cell) {
		fates[cell->extent].bad_tables = 0;
		cell->may_lack_sum = false;
	}
}
