// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the oracle of a rack. It knows what each cell must hold, and looks at the disks themselves.
 *
 * Its rule: some holder of a cell can read its data. A fault may break this rule, and so may a
 * loss that the operator accepts. DST may not, unless it has relied on a copy whose damage nothing
 * had found.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "rack.h"

#define RUN 0x7261636b /* of all writes */
#define CALM 25 /* seconds after which DST has noticed a fault that a request has met */

struct faults faults;
struct fate fates[MOST_EXTENTS];
bool has_word;

static double disturbed = -CALM;
static double in_sync_at[BAYS]; /* when each disk was last in sync, and could be reached */
static double left_at[BAYS]; /* in_sync_at before the last recovery */
static u64 orphaned; /* a bit for each extent whose holders were all dead then */
static u64 stale; /* a bit for each extent that a recovery gives an old copy */
static u64 going_back; /* a bit for each extent in which a recovery may drop a first write */
static unsigned int scanned_holders[MOST_EXTENTS]; /* the holders of each extent at its last scan */
static unsigned int settled_holders[MOST_EXTENTS]; /* holders that were seen in sync as such */

/*
 * The cells of an extent lie in two of its MiB, so that most of a large extent stays unwritten. No
 * two touch: a disk would merge their requests, and a bad sector would fail both.
 */
void truth_draw(u64 seed)
{
	unsigned int blocks = MIB / CELL_BYTES / (CELLS / 2), e, i;
	u64 random = random_start(seed, 1101), mibs = rack.extent_size / MIB, begins[2];

	for (e = 0; e < MOST_EXTENTS; e++) {
		begins[0] = draw(&random, 2) ? 0 : draw(&random, mibs) * MIB;
		begins[1] = draw(&random, 2) ? (mibs - 1) * MIB : draw(&random, mibs) * MIB;
		for (i = 0; i < CELLS; i++) {
			u64 block = i / 2 * blocks + draw(&random, blocks / 4) * 4 + i % 2 * 2;

			fates[e].cells[i] = (struct cell){
				.extent = e,
				.within = begins[i % 2] + block * CELL_BYTES,
				.oldest = 1,
				.zeroes = true,
			};
		}
	}
}

/* ---- service ---- */

unsigned int faulty_disks(void)
{
	return faults.dead | faults.off | faults.cut | faults.slow | faults.full;
}

void truth_disturb(void)
{
	disturbed = now();
	faults.sure &= ~faulty_disks();
}

double calm_seconds(void)
{
	return now() - disturbed;
}

bool is_owed(unsigned int extent, unsigned int copies)
{
	/* Parity has no last holders, so DST waits for each disk that any extent needs. */
	if (parity.data && !view_has_copies(faults.sure, copies))
		return false;
	return view.runs && view_lead(faults.sure) >= 0 && !(faults.survivor & ~faults.sure) &&
	       count(faults.sure & view.places[extent].holders) >= copies &&
	       !fates[extent].may_be_lost;
}

bool is_read_owed(const struct cell *cell)
{
	if (is_owed(cell->extent, 1))
		return true;
	if (!parity.data || !view.runs || view_lead(faults.sure) <= 0)
		return false;
	/* With all members there, a read has nothing to wait for. */
	return faults.sure == view.members || shards_owe_read(cell);
}

/* ---- cells ---- */

u64 cell_offset(const struct cell *cell)
{
	return view_offset(cell->extent, cell->within) + cell_column(cell) * CHUNK;
}

u64 cell_sector(const struct cell *cell, unsigned int disk)
{
	return view.places[cell->extent].sectors[disk] + (cell->within >> SECTOR_SHIFT);
}

struct site cell_site(const struct cell *cell, unsigned int disk)
{
	return site_of(disk, &view.info, view.sizes[disk],
		       (cell_sector(cell, disk) << SECTOR_SHIFT) - view.info.data_offset);
}

const char *cell_name(const struct cell *cell)
{
	static char text[96];

	snprintf(text, sizeof(text), "sector %llu (extent %u, on disks %#x)",
		 cell_offset(cell) >> SECTOR_SHIFT, cell->extent,
		 view.places[cell->extent].holders);
	return text;
}

bool cell_has_data(const struct cell *cell)
{
	return !cell->zeroes;
}

void cell_fill(const struct cell *cell, void *buf)
{
	struct key key = { .run = RUN, .seq = cell->newest };
	u64 first = cell_offset(cell) >> SECTOR_SHIFT;
	unsigned int i;

	for (i = 0; i < CELL_SECTORS; i++)
		sector_fill(buf + i * SECTOR_SIZE, &key, first + i, first, CELL_SECTORS);
}

void cell_begin_write(struct cell *cell, void *buf)
{
	cell->newest++;
	cell_fill(cell, buf);
	fates[cell->extent].touched = true;
	fates[cell->extent].written_at = now();
}

void cell_renew(struct cell *cell, bool zeroes)
{
	*cell = (struct cell){
		.extent = cell->extent,
		.within = cell->within,
		.oldest = cell->newest + zeroes,
		.newest = cell->newest,
		.zeroes = zeroes,
		.discarded = zeroes ? cell->newest : cell->discarded,
		.doomed = cell->doomed,
		.was_garbled = cell->was_garbled,
		.was_damaged = cell->was_damaged,
		.has_timed_out = cell->has_timed_out,
		.renewed_at = now(),
		.newer = cell->newer ? ~0U : 0,
		.may_lack_sum = cell->may_lack_sum,
		.filled_at = cell->zeroes ? now() : cell->filled_at,
	};
}

/* Returns true if sector @i of the cell has got this from one of its writes. */
static bool is_own(const struct cell *cell, unsigned int i, const struct content *content)
{
	return content->kind == KIND_WRITTEN &&
	       content->sector == (cell_offset(cell) >> SECTOR_SHIFT) + i;
}

const char *cell_assess(const struct cell *cell, const void *buf, bool allow_garbled)
{
	static char text[256];
	struct content content;
	char found[160];
	unsigned int i;

	for (i = 0; i < CELL_SECTORS && !cell->foreign; i++) {
		sector_read(buf + i * SECTOR_SIZE, &content);
		if (content.kind == KIND_ZERO ? cell->zeroes :
		    is_own(cell, i, &content) && content.key.seq >= cell->oldest &&
		    content.key.seq <= cell->newest)
			continue;
		if (allow_garbled && checksums)
			continue;
		/* Without checksums, only the first sector is garbled. */
		if (!i && allow_garbled &&
		    (parity.data || (cell->garbled && content.kind >= KIND_TORN)))
			continue;
		content_text(&content, found, sizeof(found));
		if (cell->oldest > cell->newest)
			snprintf(text, sizeof(text), "%s in place of zeroes", found);
		else
			snprintf(text, sizeof(text), "%s in place of write %u", found,
				 cell->oldest);
		return text;
	}
	return NULL;
}

static bool keeps(const struct cell *cell, unsigned int disk)
{
	u64 buf[CELL_BYTES / sizeof(u64)];

	return !bay_peek(disk, cell_sector(cell, disk), buf) && !cell_assess(cell, buf, false);
}

unsigned int cell_good_disks(const struct cell *cell, unsigned int disks)
{
	unsigned int found = 0, disk;

	if (parity.data)
		return shards_good_disks(cell, disks);
	for_each_disk(disk, disks & view.places[cell->extent].holders & ~faults.dead)
		if (keeps(cell, disk))
			found |= BIT(disk);
	return found;
}

/* ---- the rule ---- */

static bool is_kept(const struct cell *cell)
{
	unsigned int disk;

	for_each_disk(disk, view.places[cell->extent].holders & ~faults.dead)
		if (keeps(cell, disk))
			return true;
	return false;
}

static void watch_damage(struct cell *cell)
{
	const struct fate *fate = &fates[cell->extent];
	u64 buf[CELL_BYTES / sizeof(u64)];
	unsigned int disk;

	cell->latent = false;
	for_each_disk(disk, view.places[cell->extent].holders & ~faults.dead)
		cell->latent |= bay_peek(disk, cell_sector(cell, disk), buf) == ENODATA;
	cell->stranded |= !cell_good_disks(cell, faults.sure & view.in_sync);
	cell->forgotten |= cell->stranded && fate->written_at > fate->whole_at - DIRTY;
}

/*
 * Without a sum, DST can't tell which of two different copies is right. So a resync may spread a
 * silent change. But it must keep all versions once a scrub has found that they differ. With a sum,
 * a good copy may only leave the map, before anything has read the changed one.
 */
static const char *find_excuse(const struct cell *cell)
{
	if (has_word)
		return "the operator has agreed";
	if (fates[cell->extent].may_be_lost && view.places[cell->extent].lost)
		return "only an unfinished disk had it, and a recovery has reported the loss";
	if (cell->doomed == cell->oldest)
		return "its last holder in sync has died between its write and the answer";
	if (cell->has_timed_out &&
	    !(view.places[cell->extent].holders & view.in_sync & ~faults.dead))
		return "an outdated disk had it only because a timed-out write shared its buffer";
	if (cell->latent)
		return "nothing had found the bad sector of another copy";
	if (cell->garbled && !cell->reported && (!checksums || cell->in_window))
		return "another copy had changed silently";
	if (cell->rotten & view.places[cell->extent].holders &&
	    scanned_holders[cell->extent] & ~view.places[cell->extent].holders)
		return "a move has kept a copy that fails its sum, and has not read it";
	return NULL;
}

static void scan_cell(struct cell *cell, bool excused)
{
	const char *why;

	if (parity.data || !cell_has_data(cell) || cell->ruined)
		return;
	/* The extent may have moved since the last look. */
	if (!is_kept(cell))
		view_update(true);
	if (!is_kept(cell)) {
		why = excused ? NULL : find_excuse(cell);
		if (!excused && !why)
			finding("DST has given up the last good copy of %s; it was on disks %#x",
				cell_name(cell), scanned_holders[cell->extent]);
		if (why)
			say("    %s is lost: %s", cell_name(cell), why);
		cell->ruined = true;
	}
	if (cell->spoiled || cell->rotten)
		watch_damage(cell);
}

static void scan_extent(unsigned int e, bool excused)
{
	unsigned int i;

	for (i = 0; i < CELLS; i++)
		scan_cell(&fates[e].cells[i], excused);
	scanned_holders[e] = view.places[e].holders;
}

void truth_scan(bool excused)
{
	unsigned int e;

	view_update(true);
	for (e = 0; e < view.nr_extents; e++)
		scan_extent(e, excused);
	if (parity.data)
		shards_watch(true, excused);
}

/* A write that the dying @disk has stored may still be acknowledged, if it waits for others. */
void truth_note_death(unsigned int disk)
{
	struct cell *cell, acked;
	unsigned int holders;

	if (parity.data)
		return;
	for_each_cell(cell) {
		acked = *cell;
		cell_renew(&acked, false);
		holders = view.places[cell->extent].holders;
		if (cell->busy && (cell->zeroes || cell->oldest < cell->newest) &&
		    holders & BIT(disk) && !(holders & view.in_sync & ~faults.dead) &&
		    keeps(&acked, disk) && !is_kept(&acked))
			cell->doomed = cell->newest;
	}
}

/*
 * Until the survivor of a pair has stored that the other disk is back, that disk is no quorum. This
 * holds even if that disk has missed nothing, and is in sync while the survivor is away.
 */
static void watch_survivor(void)
{
	bool waits = faults.survivor && view.info.state == DST_VOLUME_STATE_NO_QUORUM;

	if (count(view.members) != 2 || faults.sure == view.members)
		faults.survivor = 0;
	else if (count(view.in_sync) == 1 && !waits)
		faults.survivor = view.in_sync;
}

void truth_watch(void)
{
	unsigned int working, disk, e;
	struct cell *cell;

	view_update(false);
	if (!view.runs)
		return;
	if (calm_seconds() >= CALM)
		faults.sure |= view.in_sync;
	faults.sure &= view.members & ~faulty_disks();
	faults.unfinished &= ~(view.in_sync & ~faulty_disks());
	faults.was_full &= ~faults.sure;
	watch_survivor();
	rot_watch();
	working = view.in_sync & ~(faults.dead | faults.off | faults.cut);
	for_each_disk(disk, working)
		in_sync_at[disk] = now();
	for (e = 0; e < view.nr_extents; e++) {
		settled_holders[e] = (settled_holders[e] | working) & view.places[e].holders;
		/* A last holder that is away is not outdated, so no bitmap epoch begins. */
		if (!(view.places[e].holders & ~faults.sure) && view_has_copies(faults.sure, 1))
			fates[e].whole_at = now();
		if (scanned_holders[e] == view.places[e].holders)
			continue;
		if (scanned_holders[e])
			say("    extent %u goes from disks %#x to %#x", e, scanned_holders[e],
			    view.places[e].holders);
		scan_extent(e, false);
	}
	for_each_cell(cell)
		if (cell->spoiled || cell->rotten)
			scan_cell(cell, false);
	if (parity.data)
		shards_watch(false, false);
}

/* ---- a recovery ---- */

/*
 * The disk was away at the first write of the cell. Its resync may have brought that write, and not
 * the rest of the subextent. A recovery may then go back to the zeroes that the disk had when it
 * left.
 */
static void accept_unfinished_subextent(struct cell *cell, unsigned int disk)
{
	if (cell->zeroes || cell->filled_at <= in_sync_at[disk] || faults.unfinished & BIT(disk))
		return;
	cell->zeroes = true;
	going_back |= 1ULL << cell->extent;
}

/*
 * The cell may go back to the writes that this old copy has. Returns true if it has any. In place
 * of anything else it must read as zeroes, and only with @may_lack.
 */
static bool accept_copy(struct cell *cell, unsigned int disk, bool may_lack)
{
	u64 buf[CELL_BYTES / sizeof(u64)];
	struct content content;
	bool has_data = false;
	unsigned int i;

	if (bay_peek(disk, cell_sector(cell, disk), buf)) {
		cell->spoiled = true;
		cell->stranded = true;
		return false;
	}
	if (checksums && cell->was_garbled) {
		cell->garbled = true;
		cell->in_window = true;
		cell->stranded = true;
	}
	for (i = 0; i < CELL_SECTORS; i++) {
		sector_read((char *)buf + i * SECTOR_SIZE, &content);
		if (is_own(cell, i, &content)) {
			has_data = true;
			cell->zeroes |= content.key.seq <= cell->discarded;
			if (content.key.seq < cell->oldest)
				cell->oldest = (unsigned int)content.key.seq;
		} else if (!i && cell->was_garbled && content.kind >= KIND_TORN) {
			cell->garbled = true;
		} else {
			cell->zeroes |= may_lack;
		}
	}
	return has_data;
}

/*
 * A copy may have missed the first write of a cell. A new disk that lacks older data is no copy. It
 * counts only if it is the last holder, and may have got another subextent of the extent.
 */
static bool may_lack(const struct cell *cell, unsigned int disk, unsigned int left)
{
	if (!(faults.unfinished & BIT(disk)))
		return true;
	if (left & ~faults.unfinished)
		return false;
	return rack.extent_size > MIB || cell->filled_at >= rack.bays[disk].filled_at;
}

/* A disk that left while it got the extent may have the data, but no map that says so. */
static void rescue_extent(unsigned int e, unsigned int left)
{
	struct fate *fate = &fates[e];
	bool has_data = false;
	unsigned int disk;
	struct cell *cell;

	for (cell = fate->cells; cell < fate->cells + CELLS; cell++) {
		for_each_disk(disk, left) {
			has_data |= accept_copy(cell, disk, may_lack(cell, disk, left)) &&
				    settled_holders[e] & ~faults.unfinished & BIT(disk);
			accept_unfinished_subextent(cell, disk);
		}
		cell->ruined &= !is_kept(cell);
	}
	stale |= (u64)!!(left & ~faults.unfinished) << e;
	fate->may_be_lost = !has_data && (fate->touched || view.places[e].begins_written);
	say("    extent %u has no copy in sync, and old ones on disks %#x%s", e, left,
	    fate->may_be_lost ? "; it may be lost" : "");
}

unsigned int truth_rescue(void)
{
	unsigned int left, e;

	going_back = 0;
	stale = 0;
	orphaned = 0;
	memcpy(left_at, in_sync_at, sizeof(left_at));
	for (e = 0; e < view.nr_extents; e++) {
		left = view.places[e].holders & ~faults.dead;
		orphaned |= (u64)!left << e;
		if (!(left & view.in_sync))
			rescue_extent(e, left);
	}
	return (unsigned int)__builtin_popcountll(going_back);
}

/*
 * Disks without a quorum may have only an older map. An extent that has moved since then goes back
 * to what its former holder had when it left. That map may also call it unwritten.
 */
void truth_accept_older_map(void)
{
	double map_at = 0;
	struct cell *cell;
	unsigned int disk;

	view_update(true);
	for_each_disk(disk, view.members & ~faults.dead)
		map_at = left_at[disk] > map_at ? left_at[disk] : map_at;
	for_each_cell(cell) {
		if (!(orphaned >> cell->extent & 1) || view.places[cell->extent].lost)
			continue;
		cell->zeroes |= cell->filled_at > map_at;
		for_each_disk(disk, view.places[cell->extent].holders & ~faults.dead)
			accept_copy(cell, disk, cell->filled_at > left_at[disk]);
	}
}

/* The zeroes may be an unallocated chunk. A write beside them then uncovers an earlier user. */
static bool may_lose_zeroes(const struct cell *cell, unsigned int disk)
{
	return cell->zeroes && rack.bays[disk].model->chunk && rack.bays[disk].model->stale;
}

/* Rule 3: a disk whose resync had begun may show its former contents, if the operator was told. */
void truth_note_mixed(bool announced)
{
	struct cell *cell;
	unsigned int disk;

	for_each_cell(cell) {
		if (!announced || !(stale >> cell->extent & 1))
			continue;
		fates[cell->extent].may_be_mixed = true;
		for_each_disk(disk, view.places[cell->extent].holders & ~faults.dead)
			cell->foreign |= !(faults.unfinished & BIT(disk)) &&
					 (!keeps(cell, disk) || may_lose_zeroes(cell, disk));
	}
}

void truth_rescue_shards(void)
{
	bool no_journal = false;
	unsigned int e;

	for (e = 0; e < view.info.journal_extents; e++)
		no_journal |= !(view.journal[e].holders & view.in_sync & ~faults.dead);
	for (e = 0; e < view.nr_extents; e++)
		shards_rescue(e, no_journal && fates[e].written_at > fates[e].whole_at - DIRTY);
}

void truth_clear(void)
{
	struct cell *cell;
	unsigned int e;

	for_each_cell(cell)
		cell->zeroes |= fates[cell->extent].may_be_lost || (parity.data && cell->ruined);
	for (e = 0; e < view.nr_extents; e++)
		fates[e].may_be_lost = false;
}
