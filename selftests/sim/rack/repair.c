// SPDX-License-Identifier: GPL-2.0
/* sim: the operator of a rack ends its faults, and gets back all data that is left. */
#include <stdarg.h>
#include <stdio.h>

#include "rack.h"

#define RESYNC 900 /* seconds in which disks without faults must get in sync */
#define TEND_EVERY 30

static unsigned int exported;

void disk_export(unsigned int disk)
{
	unsigned int m = rack.bays[disk].machine;

	if (m && !dstctl(m, "export add d%u /dev/sim%u --listen %s --allow %s", disk, disk,
			 address(m), allowed_peers()))
		finding("disk %u can't be exported", disk);
	exported |= m ? BIT(disk) : 0;
}

void disk_unexport(unsigned int disk)
{
	if (exported & BIT(disk))
		dstctl(rack.bays[disk].machine, "export remove d%u --force", disk);
	exported &= ~BIT(disk);
}

void rack_cut(unsigned int m, bool cut)
{
	unsigned int disk;

	links[0][m].cut = cut;
	links[m][0].cut = cut;
	link_update(0, m);
	link_update(m, 0);
	for (disk = 0; disk < BAYS; disk++)
		if (rack.bays[disk].machine == m)
			faults.cut = (faults.cut & ~BIT(disk)) | (cut ? BIT(disk) : 0);
	truth_disturb();
}

void faults_end(unsigned int disks)
{
	unsigned int disk;

	for_each_disk(disk, disks & faults.cut)
		rack_cut(rack.bays[disk].machine, false);
	disks &= ~faults.dead;
	for_each_disk(disk, disks & faults.slow)
		disk_command(disk, "slow 0 0 0");
	for_each_disk(disk, disks & faults.full)
		disk_command(disk, "pool 0");
	for_each_disk(disk, disks & faults.off) {
		disk_unexport(disk);
		disk_command(disk, "on");
		disk_export(disk);
		/* udev does that. */
		if (!rack.bays[disk].machine)
			dstctl(0, "node rejoin /dev/sim%u", disk);
	}
	faults.was_full |= faults.full & disks;
	faults.was_full &= ~(faults.off | faults.slow);
	faults.slow &= ~disks;
	faults.full &= ~disks;
	faults.off &= ~disks;
	truth_disturb();
}

void nodes_tend(void)
{
	unsigned int disk;

	for_each_disk(disk, view.members & ~view.working & ~faulty_disks() & ~faults.was_full) {
		/* A change of the members has ended before the new disk got its superblock. */
		if (view.rejected & faults.unfinished & BIT(disk))
			dstctl_or_discard(false, "node replace v %u %s --overwrite",
					  view.nodes[disk], bay_names(BIT(disk), false));
		else if (view.nameless & BIT(disk))
			dstctl(0, "node replace v %u %s", view.nodes[disk],
			       bay_names(BIT(disk), false));
		else
			dstctl(0, "node resume v %u", view.nodes[disk]);
	}
}

bool dstctl_or_discard(bool agree, const char *format, ...)
{
	char line[256];
	va_list args;
	bool done;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	truth_disturb();
	done = dstctl(0, "%s", line);
	if (!done && agree && dstctl_said("--accept-data-loss")) {
		has_word = true;
		done = dstctl(0, "%s --accept-data-loss", line);
	}
	truth_disturb();
	return done;
}

void disk_renew(unsigned int disk)
{
	disk_unexport(disk);
	bay_fill(disk);
	faults.dead &= ~BIT(disk);
	faults.off &= ~BIT(disk);
	faults.slow &= ~BIT(disk);
	faults.full &= ~BIT(disk);
	faults.unfinished |= BIT(disk);
	disk_export(disk);
}

void rack_stop(bool force)
{
	truth_scan(false);
	if (force)
		rot_note_crash();
	faults.sure = 0;
	truth_disturb();
	if (!force)
		load_close();
	if (!dstctl(0, "volume stop v%s", force ? " --force" : ""))
		finding("the volume can't be stopped");
	if (force)
		load_close();
}

bool rack_start(const char *verb, const char *options)
{
	unsigned int disks = view.members & ~(faults.dead | faults.off | faults.cut);
	bool done = dstctl(0, "volume %s v %s%s", verb, bay_names(disks, false), options);

	truth_disturb();
	if (done)
		load_open();
	return done;
}

/* ---- after the faults ---- */

/* Returns true if all members that live are in sync within that time. */
static bool wait_for_nodes(double seconds)
{
	double limit = now() + seconds, tended = now() - TEND_EVERY + 3;

	for (; view.members & ~faults.dead & ~view.in_sync; load_run(1)) {
		if (now() > limit)
			return false;
		if (now() < tended + TEND_EVERY)
			continue;
		nodes_tend();
		tended = now();
	}
	return true;
}

/* The operator restores each cell from a backup that has had damage. */
static void rewrite_damage(void)
{
	struct cell *cell;

	load_drain();
	for_each_cell(cell)
		if (cell->spoiled || cell->garbled || cell->ruined)
			load_request(cell, true);
	load_drain();
}

/* The copies are equal again. The status asks for a repair that names a holder of each extent. */
static void end_differences(void)
{
	unsigned int disk;

	for_each_disk(disk, view.in_sync)
		if (view.info.mismatched && view.members & BIT(disk))
			dstctl(0, "volume scrub v --repair --source %u --accept-data-loss --wait",
			       view.nodes[disk]);
}

/* The status may say that a resync waits for a repair. Returns true if that brings all in sync. */
static bool end_unlisted(void)
{
	if (!view.info.mismatch_overflow)
		return false;
	rewrite_damage();
	end_differences();
	return wait_for_nodes(RESYNC);
}

static void demand_nodes(void)
{
	if (!wait_for_nodes(RESYNC) && !end_unlisted())
		finding("disks %#x have no fault, and do not get in sync",
			view.members & ~faults.dead & ~view.in_sync);
	while (view.members & ~faults.dead & ~faults.sure && wait_for_nodes(RESYNC))
		load_run(1);
}

static bool has_all_extents(void)
{
	unsigned int alive = view.in_sync & ~faults.dead;

	if (!view_has_copies(alive, 1))
		return false;
	/* The dead disk of a pair may call itself the survivor. The refusals advise a recovery. */
	return view_lead(alive) > 0 ||
	       (count(alive) == 1 && count(view.members) == 2 && faults.sure &&
		view.info.state != DST_VOLUME_STATE_NO_QUORUM);
}

static void read_all(void)
{
	struct cell *cell;

	load_drain();
	for_each_cell(cell)
		load_request(cell, false);
	load_drain();
}

/* Returns true if some extent has a holder that lives, and must not be lost. */
static bool has_remains(void)
{
	unsigned int e;

	for (e = 0; e < view.nr_extents; e++)
		if (view.places[e].holders & ~faults.dead && !fates[e].may_be_lost)
			return true;
	return false;
}

/* Returns false if nothing is left of the volume. */
static bool give_dead_up(void)
{
	unsigned int mib;

	truth_scan(false);
	mib = truth_rescue();
	rot_note_rescue();
	rack_stop(true);
	if (!rack_start("recover", " --force-quorum --accept-data-loss")) {
		if (has_remains())
			finding("a recovery fails, although disks %#x are left",
				view.members & ~faults.dead);
		return false;
	}
	truth_note_mixed(dstctl_said("Mixed: up to "));
	if (dstctl_said("No quorum:"))
		truth_accept_older_map();
	/* Disks without a quorum can't know that the others went on. The warning says so. */
	if (dstctl_said("No quorum:") && dstctl_said("as far as these nodes know"))
		mib = 0;
	if (dstctl_said_mib("Old: up to ") + dstctl_said_mib("Lost: up to ") < mib)
		finding("%u extents go back to zeroes somewhere, and the dry run says less", mib);
	truth_scan(false);
	has_word = false;
	demand_nodes();
	read_all();
	/* It refuses if nothing is lost. The new disks come later. */
	dstctl(0, "volume clear v --force --accept-data-loss");
	truth_clear();
	return true;
}

/* A sector that a holder has must be served when all disks are back. A scrub asks for that. */
static void demand_stranded(void)
{
	struct cell *cell;
	bool any = false;

	for_each_cell(cell)
		any |= cell->stranded && !cell->ruined && !cell->forgotten;
	if (!any || view.members & faults.dead)
		return;
	dstctl(0, "volume scrub v --wait");
	load_run(TEND_EVERY);
	for_each_cell(cell)
		cell->stranded &= cell->forgotten;
	read_all();
}

/* A recovery may have removed a dead node. Otherwise the new disk replaces it. */
static void replace_dead(unsigned int disk, unsigned int dead)
{
	unsigned int spare = disk, tries;

	if (view.members & BIT(disk))
		spare = (unsigned int)__builtin_ctz(~(view.members | dead));
	if (spare >= BAYS)
		spare = (unsigned int)__builtin_ctz(~view.members);
	disk_unexport(spare);
	rack.bays[spare].machine = rack.bays[disk].machine;
	rack.bays[spare].weight = rack.bays[disk].weight;
	rack.bays[spare].sectors = rack.bays[disk].sectors;
	disk_renew(spare);
	for (tries = 0; tries < 10; tries++) {
		if (view.members & BIT(disk) ?
		    dstctl_or_discard(true, "node replace v %u %s --overwrite",
				      view.nodes[disk], bay_names(BIT(spare), false)) :
		    dstctl_or_discard(true, "node add v %s --overwrite",
				      bay_names(BIT(spare), true)))
			return;
		load_run(TEND_EVERY);
	}
	finding("disk %u is dead, and no new disk is accepted for it", disk);
}

/* With only half of the votes, a larger table would have no quorum. So a member comes first. */
static unsigned int next_to_replace(unsigned int left)
{
	if (view_lead(~faults.dead) <= 0 && left & view.members)
		left &= view.members;
	return (unsigned int)__builtin_ctz(left);
}

static void replace_all_dead(unsigned int dead)
{
	unsigned int left, disk;

	dead |= view.members & faults.dead;
	for (left = dead; left; left &= ~BIT(disk)) {
		disk = next_to_replace(left);
		if (faults.dead & BIT(disk))
			replace_dead(disk, dead);
		demand_nodes();
	}
}

static bool has_all_copies(void)
{
	unsigned int e;

	for (e = 0; e < view.nr_extents; e++)
		if (count(view.places[e].holders & view.in_sync) < view.info.copies)
			return false;
	return view.in_sync == view.members && !view.leaving && !view.info.moving;
}

/* Like an operator who buys larger disks if the pass does not end. */
static void demand_copies(void)
{
	unsigned int tries, disk;
	double limit;

	for (tries = 0; !has_all_copies(); tries++) {
		if (tries == 5)
			finding("the volume does not get all its copies, although it has no fault");
		if (tries > 1) {
			for (disk = 0; disk < BAYS; disk++)
				bay_enlarge(disk, view.nr_extents / 2);
			dstctl_or_discard(false, "volume resize v --size %llu",
					  (u64)view.info.size);
		}
		for (limit = now() + 90; now() < limit && !has_all_copies();)
			load_run(1);
		demand_nodes();
	}
}

/* A volume reads only one copy. So look at all. */
static void check_holders(void)
{
	unsigned int lacking = 0, tries;
	struct cell *cell;

	for_each_cell(cell) {
		for (tries = 0; tries < 2; tries++, view_update(true)) {
			lacking = view.places[cell->extent].holders & view.in_sync &
				  ~cell_good_disks(cell, view.in_sync);
			if (!lacking || (cell->zeroes && view_is_unwritten(cell_offset(cell))))
				break;
		}
		if (tries == 2)
			finding("disks %#x are in sync, and have wrong data for %s", lacking,
				cell_name(cell));
	}
}

/* With checksums, the operator needs no backup for a cell that a holder has. */
static void scrub_rot(void)
{
	if (!checksums || view.members != faults.sure || view.info.moving)
		return;
	dstctl(0, "volume scrub v --wait");
	if (view.info.scrub_total && !view.info.scrub_skipped)
		rot_check_scrub();
}

/* ---- with parity ---- */

/* Returns false if too few disks are left for a volume. */
static bool recover_parity(void)
{
	unsigned int left = view.members & ~faults.dead & ~faults.unfinished;

	rack_stop(true);
	truth_rescue_shards();
	rot_note_rescue();
	if (rack_start("recover", " --force-quorum --accept-data-loss"))
		return true;
	if (count(left) >= parity.data)
		finding("a recovery fails, although disks %#x are left", left);
	return false;
}

/* The operator writes only what DST can't repair, and repeats the writes that have failed. */
static void restore_rows(void)
{
	struct cell *cell;

	for_each_cell(cell)
		if (!cell_column(cell) && shards_need_backup(cell))
			load_restore_stripe(cell);
	for_each_cell(cell)
		if (cell->ruined || cell->oldest != cell->newest + cell->zeroes)
			load_request(cell, true);
	load_drain();
}

static bool repair_parity(u64 *random, unsigned int dead)
{
	bool recovers = dead && (!has_all_extents() || !draw(random, 4));
	struct cell *cell;

	if (recovers && !recover_parity())
		return false;
	demand_nodes();
	read_all();
	replace_all_dead(dead);
	/*
	 * A node that may have the only good version of a shard leaves only after a repair. A move
	 * that meets the bad sector of a lost row may wait for that repair, too.
	 */
	if ((view.leaving && (view.info.mismatched || view.info.lost)) ||
	    ((view.leaving || (view.info.moving && view.info.lost)) &&
	     shards_are_bad_beyond_repair())) {
		restore_rows();
		dstctl(0, "volume scrub v --wait");
	}
	demand_copies();
	read_all();
	while (shards_await_repair())
		load_run(5);
	if (recovers) {
		if (draw(random, 2))
			restore_rows();
		dstctl(0, "volume clear v --force --accept-data-loss");
		truth_clear();
		shards_note_clear();
		read_all();
	}
	restore_rows();
	has_word = false;
	dstctl(0, "volume scrub v --wait");
	shards_check_scrub();
	shards_check_all();
	rot_forget();
	for_each_cell(cell)
		cell_renew(cell, cell->zeroes);
	read_all();
	load_check_gaps();
	return true;
}

bool rack_mend(u64 random)
{
	unsigned int dead = view.members & faults.dead;

	say("the operator ends all faults; disks %#x are dead", dead);
	load_is_idle = true;
	faults_end(BIT(BAYS) - 1);
	if (dead) {
		load_run(TEND_EVERY);
		wait_for_nodes(4 * TEND_EVERY);
	}
	if (parity.data)
		return repair_parity(&random, dead);
	if (dead && !has_all_extents()) {
		if (!give_dead_up())
			return false;
	} else if (dead && !draw(&random, 4)) {
		give_dead_up();
	}
	demand_nodes();
	demand_stranded();
	read_all();
	replace_all_dead(dead);
	scrub_rot();
	rewrite_damage();
	end_differences();
	demand_copies();
	rewrite_damage();
	has_word = false;
	check_holders();
	scrub_rot();
	rot_forget();
	load_check_gaps();
	return true;
}
