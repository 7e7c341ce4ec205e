// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the oracle of a rack with parity. Each k cells are one row. The oracle tracks which shards
 * of each row are good, and compares the disks with that.
 *
 * A shard is good unless a fault has damaged it, or its disk has missed a write to its stripe. A
 * row with k good shards is served and repaired. Otherwise only its missing blocks may fail.
 */
#include <errno.h>
#include <string.h>

#include "rack.h"

#define WORDS (CELL_BYTES / sizeof(u64))
#define REPLAY 3 /* seconds for which a replay may repeat a write */
#define REPAIR 90 /* seconds from a failed read to the repair of its sector */

static struct row {
	struct cell *cells; /* one for each column */
	const struct place *place;
	/* Sets of disks: */
	unsigned int holders; /* at the last look */
	unsigned int late; /* had a fault or were not in sync during a write to its stripe */
	unsigned int missed; /* need a rebuild: they were late and outdated, or are new */
	unsigned int bad; /* can't read it, or are rotten */
	unsigned int met; /* and a request has failed there */
	unsigned int rotten; /* have a silent change that fails its sum */
	unsigned int changed; /* a set of shards: those with a silent change that no sum shows */
	unsigned int readable; /* likewise: the good ones on disks that worked at the last look */
	unsigned int nr_good; /* at the last look */
	double written_at; /* its stripe */
	double repair_by; /* or 0 */
	bool unwritten; /* its subextent may be */
	bool erased; /* it had too few shards at some time, so a rebuild may have skipped it */
	bool damaged; /* a shard went bad or changed, in this round */
	bool cleared; /* all that it has lost reads as zeroes */
	bool reported; /* a scrub has found the change, and nothing was written since */
	bool spread; /* DST may have used the change while no spare shard could correct it */
} rows[MOST_EXTENTS * ROWS];

#define for_each_row(s) \
	for (unsigned int _s = 0; _s < view.nr_extents * ROWS && ((s) = &rows[_s]); _s++)
#define for_each_column(cell, s) \
	for (unsigned int _c = 0; _c < parity.data && ((cell) = &(s)->cells[_c]); _c++)

/* The rows of an extent lie in two of its MiB. Some share a stripe, but no two touch. */
void shards_draw(u64 seed)
{
	u64 random = random_start(seed, 1101), mib = 0, stripe = 0, within;
	struct row *s;

	for (unsigned int n = 0; n < ARRAY_SIZE(rows); n++) {
		if (!(n % ROWS) || (n % ROWS == ROWS - 1 && draw(&random, 2)))
			mib = draw(&random, rack.extent_size / MIB);
		if (draw(&random, 8))
			stripe = draw(&random, MIB / CHUNK);
		within = mib * MIB + stripe * CHUNK +
			 (n % ROWS * 4 + draw(&random, 3)) * CELL_BYTES;
		s = &rows[n];
		s->cells = &fates[n / ROWS].cells[n % ROWS * parity.data];
		s->place = &view.places[n / ROWS];
		s->unwritten = true;
		for (unsigned int column = 0; column < parity.data; column++)
			s->cells[column] = (struct cell){
				.extent = n / ROWS, .within = within, .oldest = 1, .zeroes = true
			};
	}
}

static struct row *row_of(const struct cell *cell)
{
	return &rows[cell->extent * ROWS + cell_index(cell) / parity.data];
}

/* ---- the account ---- */

static unsigned int present_disks(void)
{
	return view.in_sync & ~faulty_disks();
}

/* Returns the set of good shards on these disks. */
static unsigned int good_shards(const struct row *s, unsigned int disks)
{
	return place_shards(s->place, disks & ~(faults.dead | s->missed | s->bad)) & ~s->changed;
}

/* Returns by how many the good shards on these disks are more than k. */
static int nr_spare(const struct row *s, unsigned int disks)
{
	return (int)count(good_shards(s, disks)) - (int)parity.data;
}

static bool has_own_shard(const struct cell *cell, unsigned int disks)
{
	return good_shards(row_of(cell), disks) & BIT(cell_column(cell));
}

/* Returns true if these disks can't tell which shard has changed. */
static bool is_undecided(const struct row *s, unsigned int disks)
{
	return s->changed && nr_spare(s, disks) < (int)count(s->changed);
}

/* Returns true if each cell has one possible version. A write that has failed may still arrive. */
static bool is_settled(const struct row *s)
{
	const struct cell *cell;

	for_each_column(cell, s)
		if (cell->oldest != cell->newest + cell->zeroes)
			return false;
	return true;
}

static u64 address_of(const struct row *s)
{
	return (view.info.journal_extents + s->cells->extent) * rack.extent_size + s->cells->within;
}

static void note_writes(struct row *s)
{
	struct row *other;

	if (!s->unwritten && is_settled(s))
		return;
	s->reported = false;
	s->spread |= is_undecided(s, present_disks());
	for_each_row(other)
		if (address_of(other) / CHUNK == address_of(s) / CHUNK)
			other->written_at = now();
}

static void note_absence(struct row *s)
{
	if (now() < s->written_at + REPLAY)
		s->late |= s->place->holders & ~present_disks();
	/* With few columns, two absent disks share the marks of their stripes. */
	if (parity.data < 4 && parity.spare == 2 && s->late)
		s->late |= s->place->holders & ~view.in_sync;
	s->missed |= (s->late & ~view.in_sync) | (s->place->holders & faults.unfinished);
	s->late &= ~(faults.sure & view.in_sync);
	s->erased |= nr_spare(s, present_disks()) < 0 && (s->bad || s->missed);
	/* A new holder is no spare shard: it was rebuilt from those of the last look. */
	s->spread |= s->changed && s->place->holders & ~s->holders &&
		     count(s->readable) < parity.data + count(s->changed);
	s->spread |= is_undecided(s, present_disks()) &&
		     (s->missed || s->bad || s->holders != s->place->holders ||
		      count(s->changed) > 1);
}

/* ---- the disks ---- */

/* Computes all shards of a row that is settled. */
static void encode(const struct row *s, u64 (*shards)[WORDS])
{
	u64 *p = shards[parity.data], *q = shards[parity.data + 1];

	memset(shards, 0, (parity.data + 2) * CELL_BYTES);
	for (unsigned int column = parity.data; column--;) {
		if (cell_has_data(&s->cells[column]))
			cell_fill(&s->cells[column], shards[column]);
		parity_add(p, q, shards[column], WORDS);
	}
}

/* Reads the row on the disks. Returns the holders that can read it, and have something else. */
static unsigned int find_wrong(struct row *s)
{
	u64 shards[MOST_COLUMNS + 2][WORDS], buf[WORDS];
	unsigned int wrong = 0, met = 0, disk;
	int err;

	encode(s, shards);
	s->bad = 0;
	for_each_disk(disk, s->place->holders & ~faults.dead) {
		err = bay_peek(disk, cell_sector(s->cells, disk), buf);
		s->bad |= err ? BIT(disk) : 0;
		met |= err == EIO ? BIT(disk) : 0;
		if (!err && memcmp(buf, shards[s->place->shards[disk]], CELL_BYTES))
			wrong |= BIT(disk);
	}
	s->rotten &= is_settled(s) ? wrong | s->bad : s->place->holders;
	s->bad |= s->rotten;
	wrong &= ~s->rotten;
	if (met & ~s->met)
		s->repair_by = now() + REPAIR;
	s->met = met;
	return wrong;
}

/* Returns those of the @wrong disks for which the account has no reason. */
static unsigned int unexplained(const struct row *s, unsigned int wrong)
{
	unsigned int disk;

	for_each_disk(disk, wrong)
		if (s->changed & BIT(s->place->shards[disk]))
			wrong &= ~BIT(disk);
	wrong &= ~(s->late | (s->missed & (s->erased ? ~0U : ~(faults.sure & view.in_sync))));
	return s->spread ? 0 : wrong;
}

static void compare(struct row *s)
{
	unsigned int wrong = find_wrong(s), rebuilt = faults.sure & view.in_sync;
	struct place before = *s->place;

	s->unwritten = view_is_unwritten(cell_offset(s->cells));
	if (s->unwritten || !is_settled(s)) {
		s->missed &= s->erased ? ~0U : ~rebuilt;
		return;
	}
	if (unexplained(s, wrong)) {
		/* The extent may have moved since the last look. */
		view_update(true);
		if (!view.runs || memcmp(before.sectors, s->place->sectors, sizeof(before.sectors)))
			return;
		wrong = find_wrong(s);
	}
	if (unexplained(s, wrong))
		finding("disks %#x have wrong shards in the row of %s; shards %#x were good",
			unexplained(s, wrong), cell_name(s->cells), good_shards(s, ~0U));
	s->changed &= place_shards(s->place, wrong | s->bad | faults.dead);
	/* A shard that a rebuild has skipped may be right by chance: both are zeroes. */
	if (nr_spare(s, rebuilt) >= 0 || (!view.info.lost && !view.info.lost_extents))
		s->missed &= ~(rebuilt & ~wrong);
	s->erased &= s->missed || s->bad;
}

/* The account may call a right shard missed, so this asks the disks, if no write is open. */
static bool is_destroyed(struct row *s)
{
	unsigned int wrong = find_wrong(s);

	if (!is_settled(s))
		wrong = 0;
	return count(place_shards(s->place, ~(wrong | s->bad | faults.dead))) < parity.data;
}

static void watch_holders(struct row *s, bool excused)
{
	unsigned int holders = s->place->holders, disk;

	for_each_disk(disk, s->erased ? holders & ~s->holders : 0)
		s->missed |= s->readable & BIT(s->place->shards[disk]) ? 0 : BIT(disk);
	excused |= has_word || s->bad != s->met || s->changed || s->spread || s->unwritten;
	if (s->holders & ~holders & ~s->missed && s->nr_good >= parity.data &&
	    nr_spare(s, ~0U) < 0 && !excused && is_destroyed(s))
		finding("DST has given up a shard that the row of %s needs; it was on disks %#x",
			cell_name(s->cells), s->holders);
	s->holders = holders;
	s->missed &= holders;
	s->late &= holders;
}

/* Returns the disks that have a bad sector in this row, if the other disks can't rebuild it. */
static unsigned int bad_beyond_repair(const struct row *s)
{
	return nr_spare(s, faults.sure) < 0 || is_undecided(s, faults.sure) ? s->bad : 0;
}

static void watch_repair(struct row *s)
{
	if (!s->met || s->met & ~faults.sure || nr_spare(s, faults.sure) < 0 || s->changed ||
	    s->spread || s->unwritten || !is_owed(s->cells->extent, view.info.min_copies))
		s->repair_by = 0;
	if (s->repair_by && now() > s->repair_by)
		finding("a read has met the bad sector of disks %#x beside %s, and it stays bad",
			s->met, cell_name(s->cells));
}

static void note_loss(struct row *s)
{
	unsigned int nr_good = count(good_shards(s, ~0U));
	struct cell *cell;

	if (nr_good < parity.data && nr_good != s->nr_good)
		say("    the row of %s has only shards %#x", cell_name(s->cells),
		    good_shards(s, ~0U));
	s->nr_good = nr_good;
	s->readable = good_shards(s, ~faulty_disks());
	s->erased |= nr_good < parity.data;
	for_each_column(cell, s)
		cell->ruined |= nr_good < parity.data && !has_own_shard(cell, ~0U);
}

void shards_watch(bool all, bool excused)
{
	struct row *s;
	bool moved;

	for_each_row(s)
		note_writes(s);
	for_each_row(s) {
		moved = s->holders != s->place->holders;
		note_absence(s);
		watch_holders(s, excused);
		if (view.runs && (all || moved || s->bad || s->changed || s->missed & faults.sure))
			compare(s);
		watch_repair(s);
		note_loss(s);
	}
}

/* ---- requests ---- */

bool shards_owe_read(const struct cell *cell)
{
	const struct row *s = row_of(cell);

	return is_settled(s) && !s->changed && !s->spread && has_own_shard(cell, faults.sure);
}

bool shards_may_fail(const struct cell *cell, bool write)
{
	const struct row *s = row_of(cell);
	bool lacks_disk = s->place->holders & ~faults.sure;

	if (s->cleared)
		return false;
	if (s->spread || is_undecided(s, faults.sure))
		return lacks_disk || s->spread;
	/* A write must not destroy the last chance for the shard of a disk that is away. */
	if (write)
		return lacks_disk && nr_spare(s, faults.sure) < 0;
	return cell->ruined || (nr_spare(s, faults.sure) < 0 && !has_own_shard(cell, faults.sure));
}

bool shards_may_mislead(const struct cell *cell)
{
	const struct row *s = row_of(cell);

	if (s->changed & BIT(cell_column(cell)))
		return true;
	if (s->reported)
		return false;
	return s->spread || (s->changed && nr_spare(s, present_disks()) < 0 &&
			     !has_own_shard(cell, present_disks()));
}

void shards_note_write(const struct cell *cell)
{
	struct row *s = row_of(cell);
	unsigned int disk;

	for_each_disk(disk, s->place->holders) {
		if (s->place->shards[disk] == cell_column(cell))
			s->missed &= ~(BIT(disk) & faults.sure & view.in_sync);
		/* The parity may be unable to follow. */
		else if (s->place->shards[disk] >= parity.data && s->erased)
			s->missed |= BIT(disk);
	}
}

void shards_note_discard(const struct cell *cell)
{
	row_of(cell)->unwritten = true;
}

/* ---- events ---- */

unsigned int shards_good_disks(const struct cell *cell, unsigned int disks)
{
	const struct row *s = row_of(cell);
	unsigned int found = 0, disk;

	for_each_disk(disk, is_settled(s) ? disks : 0)
		if (good_shards(s, BIT(disk)))
			found |= BIT(disk);
	return found;
}

void shards_note_damage(const struct cell *damaged, unsigned int disk, bool silent)
{
	struct row *s = row_of(damaged);
	struct cell *cell;

	say("    that is shard %u of its row", s->place->shards[disk]);
	if (silent && !checksums)
		s->changed |= BIT(s->place->shards[disk]);
	else
		s->bad |= BIT(disk);
	s->rotten |= silent && checksums ? BIT(disk) : 0;
	s->reported &= !silent;
	s->damaged = true;
	for_each_column(cell, s)
		cell->cold = damaged->cold;
}

bool shards_are_rotten(const struct cell *cell)
{
	return row_of(cell)->rotten;
}

bool shards_are_bare(const struct cell *cell)
{
	return nr_spare(row_of(cell), faults.sure & view.in_sync) < 0;
}

void shards_open_window(const struct cell *cell)
{
	row_of(cell)->spread = true;
}

void shards_check_scrub(void)
{
	struct row *s;

	load_run(10);
	truth_scan(false);
	for_each_row(s) {
		if (s->spread || s->unwritten || !is_settled(s) || nr_spare(s, faults.sure) < 0)
			continue;
		s->reported = is_undecided(s, faults.sure);
		if (s->reported && !view.info.scrub_errors)
			finding("a scrub misses that the shards of %s differ", cell_name(s->cells));
		if (!s->reported && (s->changed || s->bad || s->missed))
			finding("a scrub leaves the row of %s with only shards %#x",
				cell_name(s->cells), good_shards(s, ~0U));
	}
}

bool shards_are_bad_beyond_repair(void)
{
	struct row *s;

	for_each_row(s)
		if (bad_beyond_repair(s))
			return true;
	return false;
}

bool shards_await_repair(void)
{
	struct row *s;

	for_each_row(s)
		if (s->repair_by)
			return true;
	return false;
}

void shards_rescue(unsigned int extent, bool torn)
{
	struct row *s = &rows[extent * ROWS];
	unsigned int disk;

	for (; s < &rows[(extent + 1) * ROWS]; s++) {
		/* Only a holder in sync can vouch for the shards of the others. */
		if (!(s->place->holders & view.in_sync & ~faults.dead))
			s->missed = s->place->holders;
		for_each_disk(disk, torn || nr_spare(s, ~0U) < 0 ? s->place->holders : 0)
			s->missed |= s->place->shards[disk] >= parity.data ? BIT(disk) : 0;
		note_loss(s);
	}
}

void shards_note_clear(void)
{
	struct row *s;

	/* Blocks in the list of lost sectors need "clear --sectors", and the status says so. */
	for_each_row(s)
		s->cleared = !s->damaged && !(s->erased && view.info.lost);
}

bool shards_need_backup(const struct cell *cell)
{
	const struct row *s = row_of(cell);

	return s->spread || is_undecided(s, ~0U);
}

void shards_check_all(void)
{
	struct row *s;

	for_each_row(s) {
		s->spread = false;
		s->damaged = false;
		s->cleared = false;
	}
	truth_scan(false);
	for_each_row(s)
		if (!s->unwritten && (s->changed || s->bad || s->missed))
			finding("after all repairs, the row of %s has only shards %#x",
				cell_name(s->cells), good_shards(s, ~0U));
}
