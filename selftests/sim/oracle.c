// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the oracle knows the faults, and derives from them what DST must do.
 *
 * Its main question is which copy of an extent has all data. A copy may be given up only for one
 * that can store a write. So the last copy in sync is always among the "candidates" of the extent:
 * its holders that were surely in sync, and all that could store something since. map.c knows the
 * holders, in each map that an assembly could find. With parity, a copy is any k shards.
 *
 * The oracle believes DST in two things. A copy is sure if DST has called it in sync for some
 * seconds without a fault. A copy that DST does not call in sync is not sure, but remains a
 * candidate.
 */
#include <string.h>

#include "sim.h"

#define SETTLE 4 /* seconds after which DST has noticed a silent node, and has ended a commit */
#define BITMAP_EPOCH 7 /* seconds after which a write has begun a new bitmap epoch */
#define BOTH_SUPERBLOCKS (ROT_SUPER_0 | ROT_SUPER_1)

/* Sets of disks. */
static struct {
	unsigned int sure; /* each of these is in sync */
	unsigned int candidates[MAX_EXTENTS]; /* one of these has the extent, and is in sync */
	unsigned int held[MAX_EXTENTS]; /* its possible holders at the last watch */
	unsigned int stored; /* could store something at the last watch, or in this move */
	unsigned int intact; /* may be outdated, but have missed no write */
	unsigned int survivor; /* may assemble a pair alone */
	unsigned int ruined; /* have other contents than DST left there, so they may have no vote */
	unsigned int rolled_back;
	unsigned int forked; /* were assembled alone */
	unsigned int failed; /* have failed requests since they were last sure */
	unsigned int spotted; /* have sectors that can't be read */
	unsigned int torn; /* have lost power, maybe within a superblock, and have not returned */
} set;

static struct {
	unsigned int parts; /* ROT_* */
	u64 generation; /* of the volume at that time */
} rot[MAX_DISKS];

static double calm_since;
static double saved_at; /* the state to which a disk is rolled back */
static double stored_at[MAX_DISKS]; /* when each disk could last store a write */
static bool maybe_ruined; /* the last copy in sync may have been ruined */
static bool contested; /* a node may have promised a term to another machine */
static bool changing; /* the disks may disagree about the members */
static bool bare_spot; /* a sector may have had no readable copy */
static bool bare_failure; /* a disk that has failed requests may have had the only copy */
static const char *excuse;

/* ---- what works now ---- */

static bool is_cut(unsigned int a, unsigned int b)
{
	return !machines[a].on || !machines[b].on || links[a][b].cut || links[b][a].cut;
}

/* Returns the disks on which machine @m may be able to store something. */
static unsigned int storing(unsigned int m)
{
	unsigned int found = 0, disk;

	for (disk = 0; disk < SHARED; disk++)
		if (!is_cut(m, machine_of(disk)) && !disk_is_dead(disk))
			found |= BIT(disk);
	return found & volume_members();
}

/* Returns the members that work for machine @m without any fault. */
static unsigned int healthy(unsigned int m)
{
	unsigned int found = 0, disk;

	for (disk = 0; disk < SHARED; disk++) {
		unsigned int at = machine_of(disk);

		/* It keeps all its nodes until that disk answers: docs/user/failover.md. */
		if (claims[at].steps_down && machine_has_hung_disk(at))
			continue;
		if (!is_cut(m, at) && link_is_good(m, at) && link_is_good(at, m) &&
		    disk_is_good(disk) && machine_exports(at))
			found |= BIT(disk);
	}
	return found & volume_members() & ~volume.unplaced;
}

static unsigned int without_superblock(void)
{
	unsigned int found = 0, disk;

	for (disk = 0; disk < DISKS; disk++)
		if ((rot[disk].parts & BOTH_SUPERBLOCKS) == BOTH_SUPERBLOCKS)
			found |= BIT(disk);
	return found;
}

/* The oracle believes DST about the votes. Each dealing since the last calm time may count. */
static struct {
	bool half[SETS]; /* this set of disks has half of the votes in each of them */
	bool most[SETS]; /* more than half */
	bool maybe_half[SETS]; /* in some of them */
	bool maybe_most[SETS];
	bool half_now[SETS]; /* in the last one */
} quorums;

static void watch_votes(const struct status *status, bool anew)
{
	unsigned int disks, i;
	int lead;

	if (!status->there || status->nr_nodes != count(volume_members()))
		return;
	anew |= !quorums.maybe_half[BIT(SHARED) - 1];
	for (disks = 0; disks < BIT(SHARED); disks++) {
		for (i = 0, lead = 0; i < status->nr_nodes; i++)
			if (disks & BIT(i < volume.nr_disks ? volume.disks[i] : WITNESS))
				lead += (int)status->votes[i];
			else
				lead -= (int)status->votes[i];
		quorums.half[disks] = lead >= 0 && (anew || quorums.half[disks]);
		quorums.most[disks] = lead > 0 && (anew || quorums.most[disks]);
		quorums.maybe_half[disks] = lead >= 0 || (!anew && quorums.maybe_half[disks]);
		quorums.maybe_most[disks] = lead > 0 || (!anew && quorums.maybe_most[disks]);
		quorums.half_now[disks] = lead >= 0;
	}
}

static bool is_among(const bool *sets, unsigned int disks)
{
	return sets[disks % BIT(SHARED)];
}

/* Returns the candidates of the extents that may have no holder among @disks. */
static unsigned int candidates_beside(unsigned int disks)
{
	unsigned int found = 0, e;

	for (e = 0; e < map.nr; e++)
		if (!map_extent_has(e, disks, 1))
			found |= set.candidates[e];
	return found;
}

/* Returns true if one of @disks may hold an extent that no other disk has for sure. */
static bool may_be_alone(unsigned int disks)
{
	unsigned int e;

	for (e = 0; e < map.nr; e++)
		if (map_may_hold(e) & disks && !map_extent_has(e, set.sure & ~disks, 1))
			return true;
	return false;
}

/* ---- what the events report ---- */

static void accept_loss(const char *why)
{
	if (!excuse)
		say("the oracle excuses wrong data: %s", why);
	excuse = why;
	volume.errors = true;
}

void oracle_disturb(void)
{
	set.sure = 0;
	set.intact = 0;
	calm_since = now();
}

void oracle_ruin(unsigned int disk)
{
	set.sure &= ~BIT(disk);
	set.intact &= ~BIT(disk);
	maybe_ruined |= candidates_beside(set.sure) & BIT(disk);
	set.ruined |= BIT(disk);
	calm_since = now();
}

void oracle_save(void)
{
	saved_at = now();
}

void oracle_roll_back(unsigned int disk)
{
	oracle_ruin(disk);
	set.rolled_back |= BIT(disk);
	/* A write with one leg sets no bit, so no bitmap sequence number changes. */
	if (!map_has(~BIT(disk), 1))
		accept_loss("a rollback of the only holder of an extent");
	if (parity.data && saved_at && volume_copies() & BIT(disk) &&
	    stored_at[disk] >= saved_at && stored_at[disk] < saved_at + BITMAP_EPOCH)
		accept_loss("a rollback of shards by a few seconds, which is a silent change");
}

void oracle_fork(unsigned int disk)
{
	oracle_ruin(disk);
	set.forked |= BIT(disk);
	if (!set.sure || now() - volume.changed < SETTLE || volume.status.recorded & BIT(disk))
		accept_loss("a forced start with a copy that may have the latest record");
	if (volume.shared)
		accept_loss("a forced start beside the standbys of a shared volume");
}

void oracle_rot(unsigned int disk, unsigned int parts)
{
	if (parts & BOTH_SUPERBLOCKS && set.torn & BIT(disk))
		parts |= BOTH_SUPERBLOCKS;
	rot[disk].parts |= parts;
	rot[disk].generation = volume.status.there ? volume.status.info.generation : -1ULL;
}

void oracle_power_cut(unsigned int disk)
{
	unsigned int off = disks_of(machine_of(disk)), e;

	/* A primary that dies has no time to give the others up for its own disks. */
	for (e = 0; e < map.nr && parity.data; e++)
		if (map_extent_has(e, set.sure & set.candidates[e] & ~off, 1))
			set.candidates[e] &= ~off;
	set.intact &= ~BIT(disk);
	set.torn |= BIT(disk);
	/* The power may have gone while the other superblock was written. */
	if (rot[disk].parts & BOTH_SUPERBLOCKS)
		oracle_rot(disk, BOTH_SUPERBLOCKS);
}

void oracle_spot(unsigned int disk)
{
	bare_spot |= set.spotted & ~BIT(disk);
	set.spotted |= BIT(disk);
}

void oracle_takeover(void)
{
	contested = true;
	oracle_disturb();
}

/* A writer may reach each of them where it could not before, and give the other one up. */
void oracle_swap(unsigned int disks)
{
	for (unsigned int e = 0; e < map.nr; e++)
		set.candidates[e] |= disks & map_may_hold(e);
	oracle_disturb();
}

void oracle_change(void)
{
	changing = true;
	oracle_disturb();
}

void oracle_forced(unsigned int disks)
{
	unsigned int e;

	if (maybe_ruined || changing || candidates_beside(0) & ~disks || set.ruined & disks)
		accept_loss("an assembly without the last copy in sync");
	set.ruined |= volume_members() & ~disks;
	for (e = 0; e < map.nr; e++)
		set.candidates[e] |= disks;
	oracle_change();
}

/* ---- the watch ---- */

static void settle(const struct status *status)
{
	unsigned int steady = status->steady | status->write_behind, disk, e;

	/* A write-behind copy is never sure. But DST has accepted its disk, and has resynced it. */
	steady &= healthy((unsigned int)volume.home);
	set.torn &= ~steady;
	for (disk = 0; disk < DISKS; disk++) {
		if (rot[disk].generation == -1ULL)
			rot[disk].generation = status->info.generation;
		/* Each record is written to both superblocks. A disk that returns gets a bitmap. */
		if (steady & BIT(disk) && status->info.generation > rot[disk].generation + 1)
			rot[disk].parts &= ~BOTH_SUPERBLOCKS;
		if (steady & BIT(disk) && !set.rolled_back)
			rot[disk].parts &= ~ROT_BITMAP;
	}
	set.sure = status->recorded & ~without_superblock();
	map_settle();
	watch_votes(status, true);
	/* An extent without a holder in sync must have a last holder among its old candidates. */
	for (e = 0; e < map.nr; e++)
		set.candidates[e] = (status->recorded & map.extents[e].holders) ?:
					    set.candidates[e];
	set.intact = status->info.dirty ? 0 : set.sure;
	set.survivor = count(volume_members()) == 2 && count(status->recorded) == 1 ? set.sure : 0;
	set.ruined &= ~steady;
	set.rolled_back &= ~steady & volume_members();
	set.forked &= ~steady & volume_members();
	set.failed &= ~steady;
	maybe_ruined &= !map_has(set.sure, 1);
	contested &= steady != volume_members();
	changing &= !is_among(quorums.most, steady) || operator_runs(CHANGE);
}

void oracle_repaired(void)
{
	settle(&volume.status);
	set.spotted &= ~volume_members();
	bare_spot = false;
	bare_failure = false;
	excuse = NULL;
}

/* Returns true if DST's list of copies in sync is its final word on the faults so far. */
static bool is_calm(const struct status *status, unsigned int works)
{
	unsigned int state = status->info.state;

	/* Nobody waits for a write-behind copy. So DST may notice its loss only when it returns. */
	if (status->write_behind & set.ruined & ~works)
		return false;
	return status->there && !home_is_claimed() && status->recorded &&
	       (state == DST_VOLUME_STATE_ACTIVE || state == DST_VOLUME_STATE_DEGRADED) &&
	       !(status->recorded & ~(status->steady & works)) &&
	       is_among(quorums.half_now, status->steady & works);
}

/* The limits under "Rollback" in docs/dev/recovery.md, and those of a forced start. */
static void watch_limits(unsigned int m)
{
	unsigned int misleading = (set.rolled_back | set.forked) & volume_members(), disk;
	bool assembles = claims[m].runs || claims[m].stands_by;

	if (!misleading)
		return;
	if (volume.status.in_sync && !(volume.status.in_sync & ~set.forked))
		accept_loss("a forced start has fenced the primary, and is its successor");
	if (assembles && (maybe_ruined || volume_members() & ~misleading & ~healthy(m) ||
			  set.ruined & volume_members() & ~misleading || count(misleading) > 1))
		accept_loss("an assembly finds a rolled back or forked disk, and misses others");
	if (!assembles && (int)m != volume.home && set.rolled_back & storing(m))
		accept_loss("a rollback, while a machine does not know of a takeover");
	for (disk = 0; disk < DISKS; disk++)
		if (rot[disk].parts & ROT_BITMAP && set.rolled_back)
			accept_loss("a rollback together with a damaged bitmap");
}

/* Machine @m has a volume, or assembles one. Returns the disks that it may favour. */
static unsigned int watch_writer(unsigned int m)
{
	struct claim *claim = &claims[m];
	unsigned int stores = storing(m);

	watch_limits(m);
	if (claim->runs) {
		claim->had_votes |= is_among(quorums.maybe_most, stores) ||
				    (count(volume_members()) == 2 && stores) || changing;
		claim->had_trouble |= healthy(m) != volume_members() || home_is_claimed() > 1 ||
				      set.ruined & volume_members() || changing ||
				      operator_runs(RESET);
	}
	contested |= claim->runs;
	if ((int)m != volume.home && !is_among(quorums.maybe_half, stores) && !changing)
		return 0;
	set.sure &= healthy(m);
	return stores;
}

static void watch_errors(void)
{
	unsigned int disk;

	for (disk = 0; disk < SHARED; disk++)
		if (disk_has(disk, FAIL_READS) || disk_has(disk, FAIL_WRITES))
			set.failed |= BIT(disk);
	bare_spot |= may_be_alone(set.spotted & volume_copies());
	/* An error of one disk must not reach the user while other ones have its data. */
	if (may_be_alone(set.failed & volume_copies())) {
		volume.errors = true;
		bare_failure = true;
	}
	volume.errors |= bare_spot || excuse;
}

/* A copy misses nothing while nobody writes, or while no other copy can store a write. */
static void watch_intact(unsigned int stores)
{
	static unsigned int changes;
	unsigned int i, disk;

	/* A copy is whole only together with its map. */
	if (changes != map.changes)
		set.intact = 0;
	changes = map.changes;
	for (i = 0; i < volume.nr_disks; i++) {
		disk = volume.disks[i];
		if ((stores & ~BIT(disk) && (volume.probed || load_runs())) ||
		    volume.status.states[i] == DST_NODE_STATE_SYNCING ||
		    volume.status.write_behind & BIT(disk))
			set.intact &= ~BIT(disk);
	}
	set.intact &= ~(set.failed | set.spotted | without_superblock());
	/* Only the running volume knows it. And the survivor of a pair can't be outvoted. */
	if (!volume.status.there || contested || count(volume_members()) == 2)
		set.intact = 0;
}

static void check_candidates(const struct status *status)
{
	/* A copy that has missed nothing is in sync again before a quorum can record that. */
	unsigned int kept = ((status->recorded | status->in_sync | status->needed) &
			     ~status->outdated) | status->last_holders, e;

	if (!status->there || home_is_claimed() || maybe_ruined || changing || excuse ||
	    volume.unplaced || map.stale)
		return;
	/* A primary that steps down calls its nodes outdated, but can record that nowhere. */
	if (volume.failover_ms && !storing((unsigned int)volume.home))
		return;
	for (e = 0; e < map.nr; e++)
		if (!extent_copies(&map.extents[e], set.candidates[e] & kept))
			finding("DST gave up disks %#x, the last writable copies of extent %u",
				set.candidates[e], e);
}

/*
 * A writer may change the map between the last watch and its end, or without being the home. It
 * also removes a node that is leaving by itself.
 */
static void watch_unseen(const struct status *status, unsigned int stores)
{
	static unsigned int members, copies;
	static bool stirs, leaves;
	bool seen = status->there && !home_is_claimed();

	changing |= (members && members != volume_members()) || (leaves && !seen);
	members = volume_members();
	if (volume.moves && !seen && (stirs || changing))
		map_guess(set.stored | stores, changing ? 0 : copies);
	stirs |= operator_runs(REBALANCE) || stores != volume_copies();
	if (!seen)
		return;
	copies = status->info.copies;
	leaves = status->leaving;
	stirs = status->info.moving || status->leaving || status->in_sync != members ||
		!strcmp(status->policy, "random") || operator_runs(REBALANCE);
}

/*
 * A copy that has missed nothing becomes a last holder together with the last one in sync.
 * Whichever of them returns first serves, even if its disk can only be read.
 */
static unsigned int joint_last_holders(unsigned int e)
{
	unsigned int last_holders = volume.status.last_holders & map.extents[e].holders, disk;

	if (!(last_holders & set.candidates[e]))
		return 0;
	for (disk = 0; disk < SHARED; disk++)
		if (disk_has(disk, FAIL_READS) || disk_has(disk, HANG_READS) ||
		    is_cut((unsigned int)volume.home, machine_of(disk)))
			last_holders &= ~BIT(disk);
	return last_holders;
}

static void watch_candidates(unsigned int stores)
{
	static unsigned int changes;
	unsigned int holders, e;

	for (e = 0; e < map.nr; e++) {
		holders = map_may_hold(e);
		if (map_extent_has(e, set.sure, 1))
			set.candidates[e] = set.sure & holders;
		/* A new extent, or one that has moved to a disk that has failed since. */
		set.candidates[e] |= (stores | set.stored) & holders & ~set.held[e];
		set.candidates[e] |= (stores & holders) | joint_last_holders(e);
		set.candidates[e] = set.candidates[e] ?: holders;
		set.held[e] = holders;
	}
	/* A move has tested its new holders some time before its commit shows the new map. */
	if (!volume.status.info.moving || changes != map.changes)
		set.stored = 0;
	set.stored |= stores;
	changes = map.changes;
}

void oracle_watch(void)
{
	const struct status *status = &volume.status;
	unsigned int works = healthy((unsigned int)volume.home), stores = 0, m;
	bool leased;

	watch_votes(status, false);
	if (!is_calm(status, works))
		calm_since = now();
	else if (now() - calm_since > SETTLE && now() - volume.changed > SETTLE)
		settle(status);
	set.sure &= works & ~without_superblock() & (status->there ? status->in_sync : ~0U);
	for (m = 0; m < MACHINES; m++)
		if (claims[m].runs || (claims[m].has_volume && !claims[m].fenced))
			stores |= watch_writer(m) & volume_copies();
	/* A standby claims the volume unseen. */
	leased = status->there && is_among(quorums.half, status->steady & works);
	for (m = 0; m < MACHINES && !leased; m++) {
		if (!claims[m].stands_by ||
		    (!is_among(quorums.maybe_most, storing(m)) && !changing))
			continue;
		watch_limits(m);
		stores |= storing(m) & volume_copies();
		contested = true;
		set.sure = 0;
	}
	for (unsigned int disk = 0; disk < SHARED; disk++)
		if (stores & BIT(disk))
			stored_at[disk] = now();
	watch_unseen(status, stores);
	watch_candidates(stores);
	/* An assembly may find that a copy is behind another one. */
	if (home_is_claimed())
		set.sure = 0;
	if (stores & ~set.survivor)
		set.survivor = 0;
	maybe_ruined |= candidates_beside(set.sure) & without_superblock();
	watch_errors();
	watch_intact(stores);
	if (operator_runs(FORK))
		calm_since = now();
	check_candidates(status);
}

/* ---- the answers ---- */

unsigned int oracle_healthy(void)
{
	return oracle_healthy_for((unsigned int)volume.home);
}

unsigned int oracle_healthy_for(unsigned int m)
{
	return healthy(m) & ~oracle_ruined();
}

unsigned int oracle_spotted(void)
{
	return set.spotted;
}

unsigned int oracle_ruined(void)
{
	return set.ruined | without_superblock();
}

unsigned int oracle_holding_reads(void)
{
	unsigned int found = 0, disk;

	for (disk = (unsigned int)volume.home; disk < SHARED; disk += MACHINES)
		if (disk_has(disk, HANG_READS))
			found |= BIT(disk);
	return found;
}

/* A standby claims a shared volume only if it can read the superblock of its own copy. */
static bool lacks_own_copy(void)
{
	unsigned int left = volume_copies() & ~served_disks() & ~oracle_ruined(), disk;

	for (disk = 0; disk < SHARED; disk++)
		if (disk_has(disk, FAIL_READS) || disk_has(disk, HANG_READS))
			left &= ~BIT(disk);
	return !(left & disks_of((unsigned int)volume.home));
}

const char *oracle_may_refuse(void)
{
	unsigned int works = healthy((unsigned int)volume.home), votes = oracle_healthy();
	bool runs = volume.status.there && !home_is_claimed();

	/* A disk without a superblock can't return. But it works while it stays. */
	if (!volume_is_mirror() && !volume.moves && runs && !excuse &&
	    (works & volume.status.in_sync) == volume_members() && works & ~without_superblock())
		return NULL;
	if (volume.failover_ms && !runs && !standby_may_be_primary((unsigned int)volume.home))
		return "this machine can't be the primary";
	if (volume.shared && !runs && lacks_own_copy())
		return "this machine can't read its own copy of a shared volume";
	if (maybe_ruined)
		return "the last copy in sync may be destroyed";
	if (changing || excuse)
		return "the disks may disagree about the members";
	if (!runs && set.forked & volume_members())
		return "there is a split brain";
	if (!is_among(quorums.most, votes) &&
	    !(runs && !contested && is_among(quorums.half, votes)) &&
	    !(votes & set.survivor))
		return "too few nodes are healthy";
	if (candidates_beside(set.sure | (set.intact & works)) & ~works)
		return "the last copy in sync may be faulty";
	if (oracle_holding_reads() & volume.status.in_sync & volume_copies())
		return "a read may wait for a local disk that hangs (docs/user/limits.md)";
	if (volume.min_copies > 1 && !map_has(votes, volume.min_copies))
		return "fewer than min_copies are healthy";
	return NULL;
}

bool oracle_is_perfect(void)
{
	unsigned int remote = volume.status.write_behind & volume.status.complete;

	return (set.sure | remote) == volume_copies() && !set.spotted && !contested &&
	       (oracle_healthy() & (volume.status.steady | remote)) == volume_members();
}

bool oracle_has_data(void)
{
	unsigned int left = volume_copies() & ~oracle_ruined(), e;

	if (volume_is_mirror())
		return left;
	for (e = map.journal; e < map.nr; e++)
		if (map_extent_has(e, left, 1))
			return true;
	return false;
}

bool oracle_can_spare(unsigned int disks)
{
	return map_has(set.sure & ~disks, 1);
}

bool oracle_is_majority(unsigned int disks)
{
	return is_among(quorums.most, disks);
}

const char *oracle_excuse(void)
{
	return excuse;
}

bool oracle_may_lose_sectors(void)
{
	return bare_spot;
}

bool oracle_had_bare_failure(void)
{
	return bare_failure;
}

bool oracle_has_spots(void)
{
	return set.spotted & volume_copies();
}

bool oracle_may_be_fenced(void)
{
	unsigned int m;

	for (m = 0; m < MACHINES; m++) {
		const struct claim *claim = &claims[m];

		/* A takeover that could not write a record must leave the primary running. */
		if ((int)m != volume.home &&
		    (claim->runs || claim->wrote_until > claims[volume.home].since))
			return true;
	}
	return excuse;
}
