// SPDX-License-Identifier: GPL-2.0
/* sim: what an operator does for nodes and volumes that do not come back by themselves. */
#include <errno.h>
#include <string.h>
#include <stdlib.h>

#include "sim.h"

enum risk { NO_RISK, DEGRADED, RESCUE, NR_RISKS };

int node_replace(struct dst_handle *dst, unsigned int node, unsigned int disk)
{
	DST_OPTS(dst_node_replace_opts, opts, .overwrite = true);

	return dst_node__replace(dst, VOLUME, number_of(dst, node),
				 where((unsigned int)volume.home, disk), &opts);
}

/* The disk may be a few MiB too small. Then the next attempt finds a larger one. */
static int replace_or_enlarge(struct dst_handle *dst, unsigned int node, unsigned int disk)
{
	DST_OPTS(dst_node_replace_opts, for_good, .overwrite = true, .accept_data_loss = true);
	int err = node_replace(dst, node, disk);

	/* The last copy has a bad sector. But the old contents of this disk are gone. */
	if (err == -EBUSY && strstr(dst_handle__error(dst), "the only good version"))
		err = dst_node__replace(dst, VOLUME, number_of(dst, node),
					where((unsigned int)volume.home, disk), &for_good);
	if (err == -EMEDIUMTYPE && volume.moves) {
		disks_enlarge();
		stacks_enlarge();
	}
	return err;
}

static int node_resolve(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__resolve(dst, VOLUME, number_of(dst, node));
}

/* Commands that destroy data are only for disks whose contents an event has destroyed. */
static void repair_node(unsigned int i, bool all)
{
	unsigned int disk = i < volume.nr_disks ? volume.disks[i] : WITNESS;
	unsigned int m = (unsigned int)volume.home, state = volume.status.states[i];
	bool ruined = oracle_ruined() & BIT(disk) || oracle_excuse();
	bool rejected = state == DST_NODE_STATE_REJECTED && ruined;

	if (all && rejected && volume.status.rejections[i] == DST_REJECTION_SPLIT_BRAIN) {
		operator_does(m, "node resolve", node_resolve, i, 0);
	} else if (all && (rejected || (ruined && volume.unplaced & BIT(disk)))) {
		if (operator_runs(CHANGE))
			return;
		say("node %u is replaced by disk %u", i, disk);
		oracle_ruin(disk);
		oracle_change();
		operator_does(m, CHANGE, replace_or_enlarge, i, disk);
	} else if (state == DST_NODE_STATE_SUSPENDED ||
		   (state == DST_NODE_STATE_FAILED && disk_is_good(disk))) {
		operator_does(m, "node resume", node_resume, i, 0);
	}
}

/* A pause may stay for the next round, unless a healthy node or the writes wait for its end. */
static bool awaits_resync(void)
{
	return oracle_healthy() & ~volume.status.complete ||
	       volume.status.info.least_copies < volume.status.info.min_copies;
}

void repair_nodes(bool all)
{
	static double last;
	unsigned int i;

	if (!volume.status.there || now() < last + 5 || operator_runs("node resume") ||
	    operator_runs("node resolve") || operator_runs(FORK))
		return;
	last = now();
	if (volume.status.info.resync_paused && (all || awaits_resync()) &&
	    !operator_runs(REBALANCE))
		operator_does((unsigned int)volume.home, REBALANCE, volume_pause, false, 0);
	for (i = 0; i < volume.status.nr_nodes; i++)
		repair_node(i, all);
}

/* Like an operator who buys larger disks, if the pass needs them. */
static int make_room(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	disks_enlarge();
	return volume_resize(dst, (unsigned int)(volume.status.info.size >> 20), 0);
}

static int begin_pass_again(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	int err = volume_rebalance(dst, 0, 0);

	if (err != -ENOSPC)
		return err;
	make_room(dst, a, b);
	return volume_rebalance(dst, 0, 0);
}

enum { SYNCHRONOUS, NEVER_SLOW, MAY_BE_SLOW, NO_WRITE_BEHIND };

static int set_param(struct dst_handle *dst, unsigned int which, unsigned int unused)
{
	static const char *const params[] = { "sync=1", "slow=0", "slow=2", "write_behind=0" };

	DST_OPTS(dst_volume_settings, settings, .params = &params[which], .nr_params = 1);

	(void)unused;
	return dst_volume__set(dst, VOLUME, &settings);
}

void repair_distant(bool wait)
{
	static double last;
	static bool waits;

	if (wait ? !volume.status.distant || operator_busy() || now() < last + 10 : !waits)
		return;
	last = now();
	waits = wait;
	oracle_change();
	operator_did((unsigned int)volume.home, CHANGE, set_param, wait ? NEVER_SLOW : MAY_BE_SLOW,
		     0);
}

/*
 * The policy "random" begins a pass each minute, and makes other nodes asynchronous all the time.
 * So there may be no moment in which all is in sync. Returns true if the operator now ends the
 * latter.
 */
bool repair_random_policy(void)
{
	if (!volume.write_behind || strcmp(volume.status.policy, "random"))
		return false;
	say("the policy no longer makes nodes asynchronous");
	oracle_change();
	operator_did((unsigned int)volume.home, CHANGE, set_param, NO_WRITE_BEHIND, 0);
	return true;
}

/* A pass that was not cancelled, and has room, must end without help. */
void repair_pass(void)
{
	const struct status *status = &volume.status;
	bool ended = !status->info.moving && status->complete == volume_members();
	bool unfinished = status->leaving || status->info.state == DST_VOLUME_STATE_DEGRADED;
	static double last;
	bool again;

	if (!status->there || now() < last + 10 || operator_busy())
		return;
	/* No move takes a copy to an asynchronous node. The volume says what to do. */
	if (status->info.moving && status->pass_needs_sync) {
		last = now();
		oracle_change();
		operator_does((unsigned int)volume.home, CHANGE, set_param, SYNCHRONOUS, 0);
		return;
	}
	/* A node that may have the last version of lost sectors stays until they are written. */
	if (ended && status->leaving && status->info.lost) {
		last = now();
		if (oracle_may_lose_sectors())
			check_has_lost_data();
		cold_restore();
		return;
	}
	/* After a loss, the volume may have gone back to a record from the time of a cancel. */
	again = pass_cancelled || (pass_ever_cancelled && oracle_excuse());
	/* A recovery drops the copy of an asynchronous node that was set back. */
	if (!volume.moves && !(volume.write_behind && oracle_excuse()))
		return;
	again |= !volume.moves;
	if (!ended || !unfinished || !(again || status->info.no_room))
		return;
	last = now();
	oracle_change();
	operator_does((unsigned int)volume.home, CHANGE, again ? begin_pass_again : make_room, 0,
		      0);
}

/* A primary needs an export of its own module. Without one, the requests of standbys wait. */
void repair_sharing(void)
{
	unsigned int disk = 0, tries;

	if (!volume.shared || volume_copies() & ~served_disks())
		return;
	while (served_disks() & BIT(disk))
		disk++;
	say("no primary can take the requests of standbys; node 0 is replaced by disk %u", disk);
	oracle_ruin(disk);
	oracle_change();
	/* The new disk may be a few MiB too small. */
	for (tries = 0; operator_did((unsigned int)volume.home, CHANGE, node_replace, 0, disk);
	     tries++) {
		if (tries == 4)
			finding("a healthy volume can't be changed");
		disks_enlarge();
		if (stacked)
			operator_did(machine_of(disk), "volume resize", stack_tend, disk, 0);
	}
	standby_disturb();
	wait_until_in_sync();
}

/* ---- the way out ---- */

static int assemble_with(struct dst_handle *dst, unsigned int disks, unsigned int risk)
{
	DST_OPTS(dst_volume_assemble_opts, opts, .takeover = true, .force_quorum = risk,
		 .accept_data_loss = risk == RESCUE);

	return assemble_disks(dst, (unsigned int)volume.home, disks, &opts);
}

static int clear_extents(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__clear(dst, VOLUME);
}

static bool try_disks(unsigned int disks, enum risk risk)
{
	static const char *const what[] = { "volume assemble --takeover",
					    "volume recover, without a loss",
					    "volume recover" };

	say("the operator tries disks %#x", disks);
	if (operator_did((unsigned int)volume.home, what[risk], assemble_with, disks, risk))
		return false;
	oracle_forced(disks);
	claims[volume.home] = (struct claim){ .has_volume = true, .since = now() };
	volume.wanted = false;
	if (parity.checks_rescue)
		check_remains();
	if (!volume_status((unsigned int)volume.home).info.lost_extents)
		return true;
	if (!oracle_excuse())
		finding("extents are lost, although disks %#x have all data", disks);
	if (operator_did((unsigned int)volume.home, "volume clear", clear_extents, 0, 0))
		finding("the lost extents can't be cleared");
	return true;
}

static void stop_everywhere(void)
{
	unsigned int m;
	double limit;

	volume.by_hand = true;
	volume.crashed = true;
	operator_gives_up(ATTACH);
	operator_gives_up(ASSEMBLE);
	for (limit = now() + 200; home_is_claimed(); pass_time(0.5))
		if (now() > limit)
			finding("an assembly that was killed does not end");
	for (m = 0; m < MACHINES; m++) {
		load_abandon(m);
		if (volume_status(m).info.sz)
			operator_did(m, KILL, volume_kill, 0, 0);
		claims[m].has_volume = false;
	}
	pass_time(0.5);
}

void repair_volume(void)
{
	unsigned int all = volume_members(), disks, risk;
	bool found = false;

	stop_everywhere();
	/* A plain assembly has failed already, or has given a volume that does not serve. */
	for (risk = DEGRADED; risk < NR_RISKS && !found; risk++)
		for (disks = all; disks && !found; disks = (disks - 1) & all)
			if (disks & volume_copies() &&
			    (disks == all || count(disks) == 1 || risk == RESCUE))
				found = try_disks(disks, risk);
	volume.by_hand = false;
	if (found)
		return;
	if (oracle_has_data())
		finding("no command brings the volume back, although a disk has data");
	say("good: the events have destroyed all copies of all data");
	exit(0);
}
