// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the events of a rack. They come one after the other, and their faults stay until a later
 * event or the end of the round. Many aim at the extents that an earlier fault has weakened.
 */
#include <stdio.h>
#include <string.h>

#include "rack.h"

#define STEPS 7 /* at most, in a round */
#define HEALING 200 /* seconds beyond the parameter in which all extents must have healed */

/* ---- choices ---- */

static unsigned int absent_members(void)
{
	return view.members & (faults.dead | faults.off | faults.cut);
}

/* Returns the disks that share an extent with an absent disk, or a cell with a damaged copy. */
static unsigned int partners(void)
{
	unsigned int found = 0;
	struct cell *cell;

	for_each_cell(cell) {
		if (cell->spoiled || cell->garbled)
			found |= cell_good_disks(cell, view.members);
		else if (view.places[cell->extent].holders & absent_members())
			found |= view.places[cell->extent].holders;
	}
	return found;
}

/* Returns false if no member of @among is left. Two of three victims are partners. */
static bool draw_victim(u64 *random, unsigned int among, unsigned int *disk)
{
	among &= view.members & ~faults.dead;
	if (!among)
		return false;
	*disk = draw_disk(random, draw(random, 3) ? (among & partners()) ?: among : among);
	return true;
}

/* Returns a cell with data and no damage, and a healthy disk that has it. */
static struct cell *draw_copy(u64 *random, unsigned int *disk)
{
	unsigned int tries, disks;
	struct cell *cell;

	load_drain();
	for (tries = 0; tries < 100; tries++) {
		cell = &fates[draw(random, view.nr_extents)].cells[draw(random, CELLS)];
		if (!cell_has_data(cell) || cell->busy || cell->oldest != cell->newest ||
		    (tries < 20 && !(view.places[cell->extent].holders & absent_members())))
			continue;
		disks = cell_good_disks(cell, view.in_sync & ~faulty_disks());
		if (disks) {
			truth_scan(false);
			*disk = draw_disk(random, disks);
			return cell;
		}
	}
	return NULL;
}

/* Returns a new disk that the volume does not use, or BAYS. */
static unsigned int draw_spare(u64 *random, u64 sectors)
{
	unsigned int spares = (BIT(BAYS) - 1) & ~view.members & ~faults.cut, disk;

	if (count(view.members) >= BAYS - 1 || !spares)
		return BAYS;
	disk = draw_disk(random, spares);
	if (rack.bays[disk].sectors < sectors)
		rack.bays[disk].sectors = sectors;
	disk_renew(disk);
	return disk;
}

/* ---- faults ---- */

static void switch_off(u64 *random, unsigned int disk)
{
	bool was_on = !(faults.off & BIT(disk));

	faults.off |= BIT(disk);
	truth_disturb();
	rot_note_crash();
	if (was_on)
		disk_command(disk, "off 0");
	if (draw(random, 2))
		disk_unexport(disk);
}

static void disk_leaves(u64 *random, unsigned int id)
{
	unsigned int disk;

	if (!draw_victim(random, ~faults.off, &disk))
		return;
	say("%u: disk %u is off", id, disk);
	switch_off(random, disk);
}

static void machine_leaves(u64 *random, unsigned int id)
{
	unsigned int disk;

	if (!draw_victim(random, ~faults.cut, &disk) || !rack.bays[disk].machine)
		return;
	say("%u: machine %u is cut off", id, rack.bays[disk].machine);
	rack_cut(rack.bays[disk].machine, true);
}

static void kill_one(u64 *random, unsigned int id, unsigned int among)
{
	unsigned int disk;

	/* A new disk may have no superblock yet, so one of the others must be left. */
	if (!draw_victim(random, among, &disk) ||
	    !(view.members & ~faults.dead & ~faults.unfinished & ~view.leaving & ~BIT(disk)))
		return;
	say("%u: disk %u dies", id, disk);
	truth_scan(false);
	faults.dead |= BIT(disk);
	truth_scan(true);
	truth_note_death(disk);
	switch_off(random, disk);
}

static void disk_dies(u64 *random, unsigned int id)
{
	kill_one(random, id, ~0U);
}

static void fault_ends(u64 *random, unsigned int id)
{
	unsigned int disks = view.members & faulty_disks() & ~faults.dead, disk;

	if (!disks)
		return;
	disk = draw_disk(random, disks);
	say("%u: the faults of disk %u end", id, disk);
	faults_end(BIT(disk));
	nodes_tend();
}

static void sector_goes_bad(u64 *random, unsigned int id)
{
	unsigned int disk, first = draw(random, CELL_SECTORS);
	struct cell *cell = draw_copy(random, &disk);

	if (!cell)
		return;
	say("%u: disk %u can't read %s", id, disk, cell_name(cell));
	disk_command(disk, "bad %llu %u", cell_sector(cell, disk) + first,
		     1 + draw(random, CELL_SECTORS - first));
	cell->spoiled = true;
	cell->cold = draw(random, 4);
	if (parity.data)
		shards_note_damage(cell, disk, false);
	truth_scan(true);
}

static void data_changes(u64 *random, unsigned int id)
{
	unsigned int disk;
	struct cell *cell = draw_copy(random, &disk);
	const char *what = "a changed byte";
	u64 other = random_start(*random, 0);

	if (!cell)
		return;
	if (checksums)
		what = rot_block(cell, disk, &other);
	else
		disk_command(disk, "garble %llu", cell_sector(cell, disk));
	if (!what)
		return;
	say("%u: %s has %s on disk %u", id, cell_name(cell), what, disk);
	cell->garbled = true;
	cell->was_garbled = true;
	cell->reported = false;
	cell->cold = !checksums || draw(&other, 2);
	if (parity.data)
		shards_note_damage(cell, disk, true);
	truth_scan(true);
}

static void table_changes(u64 *random, unsigned int id)
{
	unsigned int disk;
	struct cell *cell = draw_copy(random, &disk);
	const char *what = cell ? rot_table(cell, disk, random) : NULL;

	if (what)
		say("%u: %s has %s on disk %u", id, cell_name(cell), what, disk);
}

static void place_gets_slow(u64 *random, unsigned int id)
{
	unsigned int disk;
	struct cell *cell = draw_copy(random, &disk);

	if (!cell)
		return;
	say("%u: disk %u needs 20 s for a write of %s", id, disk, cell_name(cell));
	disk_command(disk, "slow %llu %u 20000", cell_sector(cell, disk), CELL_SECTORS);
	faults.slow |= BIT(disk);
	cell->has_timed_out |= !rack.bays[disk].machine;
	truth_disturb();
	load_request(cell, true);
}

static void pool_fills(u64 *random, unsigned int id)
{
	unsigned int disks, disk;

	if (!draw_victim(random, rack.thin, &disk))
		return;
	disks = BIT(disk);
	/* With parity, disks get equal shares, and so they often fill together. */
	if (parity.data && draw(random, 2))
		disks = rack.thin & view.members & ~faults.dead;
	for_each_disk(disk, disks) {
		say("%u: the pool of disk %u is nearly full", id, disk);
		disk_command(disk, "pool %llu", bay_allocated(disk) + draw(random, 4) * 1024);
	}
	faults.full |= disks;
	truth_disturb();
}

/* ---- commands ---- */

/* A cell that two copies in sync hold in different ways must be found. */
static void scrubbed(u64 *random, unsigned int id)
{
	unsigned int good_disks;
	struct cell *cell;

	(void)random;
	if (view.members != faults.sure || (view.info.copies < 2 && !checksums) || view.info.moving)
		return;
	say("%u: scrub", id);
	dstctl(0, "volume scrub v --wait");
	if (!view.info.scrub_total || view.info.scrub_skipped)
		return;
	if (parity.data) {
		shards_check_scrub();
		return;
	}
	if (checksums) {
		rot_check_scrub();
		return;
	}
	for_each_cell(cell) {
		if (!cell->garbled || cell->spoiled || cell->busy || !cell_has_data(cell))
			continue;
		good_disks = cell_good_disks(cell, view.members);
		cell->reported = good_disks &&
				 good_disks != view.places[cell->extent].holders;
		if (cell->reported && !view.info.scrub_errors)
			finding("a scrub misses that the copies of %s differ", cell_name(cell));
	}
}

static void node_replaced(u64 *random, unsigned int id)
{
	unsigned int out = view.members & ~view.in_sync, spare;
	unsigned int disk = draw_disk(random, out && draw(random, 4) ? out : view.members);

	say("%u: disk %u is replaced", id, disk);
	spare = draw_spare(random, rack.bays[disk].sectors);
	if (spare < BAYS && view.members & BIT(disk))
		dstctl_or_discard(!draw(random, 4), "node replace v %u %s --overwrite",
				  view.nodes[disk], bay_names(BIT(spare), false));
}

static void node_added(u64 *random, unsigned int id)
{
	unsigned int spare;

	if (count(view.members) >= MOST_NODES || (view.info.copies > 3 && !parity.data))
		return;
	say("%u: a disk is added", id);
	spare = draw_spare(random, 0);
	if (spare < BAYS)
		dstctl_or_discard(false, "node add v %s --overwrite", bay_names(BIT(spare), true));
}

static void node_removed(u64 *random, unsigned int id)
{
	unsigned int disk;

	if (!draw_victim(random, ~0U, &disk) ||
	    !(view.members & ~faults.dead & ~view.leaving & ~BIT(disk)))
		return;
	say("%u: disk %u is removed", id, disk);
	dstctl_or_discard(!draw(random, 4), "node remove v %u", view.nodes[disk]);
}

static void volume_grows(u64 *random, unsigned int id)
{
	unsigned int extents = view.nr_extents + view.info.columns * (1 + draw(random, 3));

	if (extents > MOST_EXTENTS)
		return;
	say("%u: the volume grows to %u extents", id, extents);
	/* C22: the table of a large volume follows the last slot. */
	if (checksums && rack.extent_size > MIB && !(extents % 2))
		for (unsigned int disk = 0; disk < BAYS; disk++)
			bay_enlarge(disk, 1);
	/* The device grows a moment after the map. */
	load_is_idle = true;
	dstctl_or_discard(false, "volume resize v --size %llu", extents * extent_bytes());
}

static void policy_replaced(u64 *random, unsigned int id)
{
	static const char *const policies[] = { "spread", "spread", "stripe", "linear", "tier" };
	unsigned int which = draw(random, ARRAY_SIZE(policies)), before = view.info.copies;
	unsigned int copies = which < 3 ? draw(random, 4) : 0;

	/* Only spread has parity. */
	if (parity.data)
		which = 0;
	say("%u: the policy becomes %s", id, policies[which]);
	dstctl_or_discard(draw(random, 2), "volume policy v %s%s", policies[which],
			  policy_params(policies[which], copies, 1));
	/* A parameter that the operator has typed is a word, too. */
	if (view.info.copies < before && !has_word && !copies)
		finding("a new policy lowers the copies from %u to %u, unasked",
			before, view.info.copies);
}

static void restarted(u64 *random, unsigned int id)
{
	bool force = draw(random, 2);
	unsigned int e;

	for (e = 0; e < view.nr_extents; e++)
		if (!is_owed(e, view.info.min_copies))
			return;
	/* An assembly needs most of the votes, and the disks of a machine share one. */
	if (view_lead(faults.sure) <= 0 || view.leaving ||
	    view.members & (faults.slow | faults.full))
		return;
	say("%u: the volume is stopped%s, and assembled", id, force ? " by force" : "");
	load_is_idle |= !force;
	if (!force)
		load_drain();
	rack_stop(force);
	if (!rack_start("assemble", ""))
		finding("the volume can't be assembled, although it has a copy of each extent");
}

/* A discard of whole rows of extents must give zeroes, unless they have lost sectors. */
static void range_trimmed(u64 *random, unsigned int id)
{
	unsigned int columns = view.info.columns, e;
	unsigned int first = draw(random, view.nr_extents / columns) * columns;
	u64 row = columns * extent_bytes();
	u64 bytes = draw(random, 2) ? row : row >> draw(random, 5);
	u64 offset = first * extent_bytes() + draw(random, row / bytes) * bytes;
	bool zeroes = bytes == row;
	struct cell *cell;

	load_drain();
	for (e = first; e < first + columns; e++)
		if (!is_owed(e, view.info.min_copies) || faults.full | faults.was_full)
			return;
	say("%u: %llu sectors from %llu on are discarded", id, bytes >> SECTOR_SHIFT,
	    offset >> SECTOR_SHIFT);
	for_each_cell(cell) {
		cell->zeroes |= cell_offset(cell) - offset < bytes;
		if (parity.data && cell_offset(cell) - offset < bytes)
			shards_note_discard(cell);
	}
	for_each_cell(cell)
		zeroes &= cell_offset(cell) - offset >= bytes || !view.info.lost ||
			  !may_be_unreadable(cell);
	load_discard(offset, bytes);
	for_each_cell(cell)
		if (zeroes && cell_offset(cell) - offset < bytes)
			cell_renew(cell, true);
}

/* ---- what must follow ---- */

static bool has_room(unsigned int holders)
{
	unsigned int disk, holder, fit = faults.sure & view.roomy & ~view.leaving & ~holders;

	for_each_disk(disk, fit)
		for_each_disk(holder, holders)
			if (view.zones[disk] && view.zones[disk] == view.zones[holder])
				fit &= ~BIT(disk);
	return fit;
}

/* Returns an extent that must get another copy, or -1. */
static int find_unhealed(unsigned int gone)
{
	unsigned int left, e, i;
	bool damaged;

	for (e = 0; e < view.nr_extents; e++) {
		left = view.places[e].holders & ~gone;
		for (damaged = false, i = 0; i < CELLS; i++)
			damaged |= may_be_unreadable(&fates[e].cells[i]);
		if (!damaged && is_owed(e, 1) && count(left) < view.info.copies &&
		    left != view.places[e].holders && has_room(left))
			return (int)e;
	}
	return -1;
}

/* Returns true if a working disk waits for the resync of an extent that has no copy in sync. */
static bool resync_lacks_source(void)
{
	unsigned int e;

	for (e = 0; e < view.nr_extents; e++)
		if (!(view.places[e].holders & view.in_sync) &&
		    view.places[e].holders & ~faulty_disks())
			return true;
	return false;
}

/* The absent disks stay away until each extent that has a copy has healed. */
static void time_passes(u64 *random, unsigned int id)
{
	unsigned int gone = view.members & ~view.in_sync & faulty_disks() & ~faults.full;
	double limit = now() + rack.heal + HEALING;
	struct cell *cell;
	int e;

	if (!gone || !view.heals)
		return;
	say("%u: disks %#x stay away for long", id, gone);
	load_is_idle |= draw(random, 2);
	for_each_cell(cell)
		limit += may_be_unreadable(cell) ? 90 : 0;
	load_run(rack.heal + 70);
	/* The policy may choose a disk that is full, is slow, or can't finish its resync. */
	while (!(view.members & (faults.full | (faults.slow & ~gone))) && !resync_lacks_source() &&
	       (e = find_unhealed(gone & ~view.in_sync)) >= 0) {
		if (now() > limit)
			finding("extent %d has a copy on disks %#x, and does not heal", e,
				view.places[e].holders & faults.sure);
		load_run(5);
	}
	for_each_cell(cell)
		if (may_be_unreadable(cell) && cell->stranded && now() < limit)
			load_run(70);
}

/* Each extent that has enough healthy copies must take a request, whatever the others lack. */
static void probe(u64 *random)
{
	struct cell *cell;
	unsigned int e;

	for (e = 0; e < view.nr_extents; e++) {
		cell = &fates[e].cells[draw(random, CELLS)];
		if (is_owed(e, 1) && !cell->cold)
			load_request(cell, !load_is_idle && draw(random, 2));
	}
	load_drain();
}

/* ---- the scenario ---- */

static const struct step {
	void (*run)(u64 *random, unsigned int id);
	unsigned int weight;
} steps[] = {
	{ disk_leaves, 5 },
	{ machine_leaves, 2 },
	{ disk_dies, 5 },
	{ fault_ends, 4 },
	{ sector_goes_bad, 5 },
	{ data_changes, 2 },
	{ place_gets_slow, 1 },
	{ pool_fills, 2 },
	{ scrubbed, 2 },
	{ node_replaced, 4 },
	{ node_added, 2 },
	{ node_removed, 2 },
	{ volume_grows, 2 },
	{ policy_replaced, 1 },
	{ restarted, 2 },
	{ range_trimmed, 2 },
};

/* A scenario has only some kinds of events, as in schedule.c. */
static const struct step *draw_step(u64 seed, u64 *random)
{
	u64 kinds_random = random_start(seed, 2100);
	unsigned int among = (unsigned int)(random_next(&kinds_random) | 1), i;

	do
		i = draw(random, ARRAY_SIZE(steps));
	while (!(among & BIT(i)) || draw(random, 5) >= steps[i].weight);
	return &steps[i];
}

static void run_step(u64 seed, unsigned int id)
{
	u64 random = random_start(seed, 10000 + id);

	load_is_idle = !draw(&random, 3);
	draw_step(seed, &random)->run(&random, id);
	/* The next event meets the work that this one has caused. */
	if (!draw(&random, 4)) {
		load_run(draw(&random, 1000) / 1000.0);
		return;
	}
	load_run(30);
	rot_check_sums();
	probe(&random);
	if (!draw(&random, 3))
		time_passes(&random, id);
	truth_scan(false);
	has_word &= view.info.moving;
}

/* Half of the racks with checksums get more damage, between their other events. */
static void more_damage(u64 seed, unsigned int id)
{
	u64 random = random_start(seed, 10000 + id);

	if (!checksums || seed / 8 % 2 || draw(&random, 2))
		return;
	(draw(&random, 3) ? data_changes : table_changes)(&random, id);
	if (draw(&random, 2))
		sums_evict();
}

static void slow_resync(unsigned int ms)
{
	shell("for f in /sys/kernel/debug/dst/faults/*/region_ms; do echo %u > $f; done", ms);
}

/* Returns the disks in sync that share an extent with one that is not. */
static unsigned int sources(void)
{
	unsigned int found = 0, e;

	for (e = 0; e < view.nr_extents; e++)
		if (view.places[e].holders & ~view.in_sync & ~faults.dead)
			found |= view.places[e].holders & view.in_sync;
	return found;
}

/* Leaves a recovery only bad choices: old copies, new disks, and those in a resync. */
static void source_dies(u64 seed, unsigned int id)
{
	u64 random = random_start(seed, 10000 + id);
	unsigned int copies = parity.data ? parity.spare + 1 : view.info.copies, n;

	if (copies < 2 || draw(&random, parity.data ? 4 : 2))
		return;
	load_is_idle = false;
	for (n = draw(&random, copies); n; n--) {
		disk_leaves(&random, id);
		load_run(45);
	}
	if (!draw(&random, 3))
		sector_goes_bad(&random, id);
	slow_resync(300);
	if (draw(&random, 2))
		fault_ends(&random, id);
	if (draw(&random, 2))
		node_replaced(&random, id);
	load_run(draw(&random, 2000) / 1000.0);
	for (n = 1 + draw(&random, copies - 1); n; n--)
		kill_one(&random, id, sources());
	slow_resync(0);
}

/* Some rounds begin with copies that are known to differ. The later events aim at them. */
static void difference_is_found(u64 seed, unsigned int id)
{
	u64 random = random_start(seed, 10000 + id);

	if (view.info.copies < 2 || draw(&random, 4))
		return;
	load_run(30);
	data_changes(&random, id);
	scrubbed(&random, id);
}

/* Writes one cell of most extents. */
static void write_some_stripes(u64 *random)
{
	struct cell *cell;

	load_is_idle = true;
	for (unsigned int e = 0; e < view.nr_extents; e++) {
		cell = &fates[e].cells[draw(random, CELLS)];
		if (!cell->cold)
			load_request(cell, true);
	}
	load_run(30);
}

/* With parity: a machine misses a few stripes, while others have old faults. False if skipped. */
static bool machine_reboots(u64 seed, unsigned int id)
{
	u64 random = random_start(seed, 10000 + id);
	unsigned int n;

	if (!draw(&random, 4))
		return false;
	load_is_idle = true;
	load_run(30);
	for (n = 1 + draw(&random, 3); n; n--)
		(draw(&random, 2) ? data_changes : sector_goes_bad)(&random, id);
	for (n = 0; n < 5 && !faults.cut; n++)
		machine_leaves(&random, id);
	if (!faults.cut)
		disk_leaves(&random, id);
	write_some_stripes(&random);
	if (draw(&random, 2)) {
		restarted(&random, id);
		write_some_stripes(&random);
	}
	if (!draw(&random, 4))
		kill_one(&random, id, ~faulty_disks());
	fault_ends(&random, id);
	load_run(45);
	truth_scan(false);
	return true;
}

/* Returns true if one machine has more disks than one copy of the volume needs. */
static bool has_oversized_machine(void)
{
	unsigned int nr_disks[MACHINES] = { 0 }, disk;

	for (disk = 0; disk < rack.nr_nodes; disk++)
		if (++nr_disks[rack.bays[disk].machine] * rack.copies > rack.nr_nodes)
			return true;
	return false;
}

/* Copies go to different machines. So a machine with few disks may need larger ones. */
static void make_volume(void)
{
	unsigned int grown = 0, disk;
	char limit[48] = "";

	/* An extent is 2^-20 of the limit. With parity, DST doubles a limit above 16 TiB. */
	if (rack.extent_size > MIB)
		snprintf(limit, sizeof(limit), " --max-size %lluT",
			 rack.extent_size / MIB >> (parity.data && rack.extent_size > 16 * MIB));
	while (!dstctl(0, "volume create v %s --overwrite --policy %s%s --size %llu%s%s",
		       bay_names(BIT(rack.nr_nodes) - 1, true), rack.policy,
		       policy_params(rack.policy, rack.copies, rack.min_copies),
		       rack.nr_extents * extent_bytes(), limit,
		       checksums ? "" : " --checksums off")) {
		if (!dstctl_said("has room for") || !has_oversized_machine() ||
		    grown++ == rack.nr_extents)
			finding("there is no volume");
		for (disk = 0; disk < BAYS; disk++)
			bay_enlarge(disk, 1);
	}
}

static void begin(u64 seed)
{
	u64 random = random_start(seed, 1102);
	unsigned int disk, share = 1 + draw(&random, 3);
	struct cell *cell;

	machine_enter(0);
	machines[0].dst = dst_handle__new();
	if (key_load(machines[0].dst))
		fail("%s", dst_handle__error(machines[0].dst));
	for (disk = 0; disk < rack.nr_nodes; disk++)
		disk_renew(disk);
	make_volume();
	load_open();
	for_each_cell(cell)
		if (cell->extent % 5 != 4 && draw(&random, 4) < share)
			load_request(cell, true);
	load_drain();
}

/* A process can't end while it has requests. */
static void abandon(void)
{
	stop_by_force(machines[0].dst, VOLUME);
}

void rack_run(u64 seed, unsigned int rounds, const char *without)
{
	unsigned int round, nr, id;
	bool is_left = true;
	u64 random;

	before_finding_ends = abandon;
	rack_draw(seed);
	(parity.data ? shards_draw : truth_draw)(seed);
	begin(seed);
	for (round = 1; is_left && round <= (rounds + 2) / 3; round++) {
		random = random_start(seed, 2100 + round);
		nr = 3 + draw(&random, STEPS - 2);
		if (parity.data && !listed(without, round * 100 - 2) &&
		    machine_reboots(seed, round * 100 - 2))
			nr -= 3;
		if (!listed(without, round * 100 - 1))
			difference_is_found(seed, round * 100 - 1);
		for (id = round * 100; id < round * 100 + nr; id++) {
			if (!listed(without, id + 50))
				more_damage(seed, id + 50);
			if (!listed(without, id))
				run_step(seed, id);
		}
		if (!listed(without, id))
			source_dies(seed, id);
		is_left = rack_mend(random);
		kernel_check();
		say("round %u: good", round);
	}
}
