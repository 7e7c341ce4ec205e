// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the "home" is the machine that is to run the volume. The operator assembles the volume there
 * until that succeeds. A machine that wins a takeover becomes the home.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "sim.h"

#define ATTEMPTS 10 /* of one command */
#define STOP_SECONDS 30 /* the operator waits so long for a clean stop, and then takes over */

struct claim claims[MACHINES];

static double stop_began;

static int assemble_once(struct dst_handle *dst, unsigned int m, unsigned int disks,
			 const struct dst_volume_assemble_opts *opts)
{
	struct dst_volume_spec *spec = NULL;
	int err = volume_spec_new(dst, m, disks, TO_ASSEMBLE, &spec) ?:
		  dst_volume__assemble(dst, spec, opts);

	dst_volume_spec__free(spec);
	return err;
}

/* Returns the disk that the last error calls one too many, as a set. */
static unsigned int surplus_disk(struct dst_handle *dst, unsigned int disks)
{
	const char *text = strstr(dst_handle__error(dst), "Node ");
	unsigned int position, i;

	if (!text || sscanf(text, "Node %u", &position) != 1)
		return 0;
	for (i = 0; i < volume.nr_disks; i++)
		if (disks & BIT(volume.disks[i]) && !position--)
			return BIT(volume.disks[i]);
	return disks & BIT(WITNESS);
}

/* A primary may have removed a node just before its end. The operator then follows the message. */
int assemble_disks(struct dst_handle *dst, unsigned int m, unsigned int disks,
		   const struct dst_volume_assemble_opts *opts)
{
	unsigned int surplus;
	int err;

	while ((err = assemble_once(dst, m, disks, opts)) == -E2BIG &&
	       (surplus = surplus_disk(dst, disks))) {
		say("    machine %u: %s", m, dst_handle__error(dst));
		disks &= ~surplus;
	}
	return err;
}

#define SILENT_ATTEMPTS 7
#define SILENT_SECONDS 20 /* for all of them: a hung disk delays each one */

/* Retries like dst.service: nodes may not be reachable yet. */
static int assemble(struct dst_handle *dst, unsigned int m, unsigned int takeover)
{
	DST_OPTS(dst_volume_assemble_opts, opts);
	int err = volume_kill(dst, 0, 0);
	/* With every other seed, the first attempts are those of the CSI driver. */
	unsigned int silent = opt.seed % 2 ? SILENT_ATTEMPTS : 0, n;
	double silent_until = now() + SILENT_SECONDS;
	char said[512] = "";

	for (n = 0; n < silent + ATTEMPTS; n++) {
		opts.if_silent_ms = n < silent && now() < silent_until ? 10000 : 0;
		opts.takeover = takeover && !opts.if_silent_ms;
		err = assemble_disks(dst, m, volume_members(), &opts);
		if (!err)
			break;
		if (strcmp(said, dst_handle__error(dst))) {
			snprintf(said, sizeof(said), "%s", dst_handle__error(dst));
			say("    machine %u, attempt %u: %s", m, n + 1, said);
		}
		sleep_until(now() + 2);
	}
	return err;
}

/* One attempt. If @ms is not 0, the command is killed after that time. */
static int take_over(struct dst_handle *dst, unsigned int m, unsigned int ms)
{
	DST_OPTS(dst_volume_assemble_opts, opts, .takeover = true);
	int err = volume_kill(dst, 0, 0);

	if (ms)
		die_after(ms);
	return err ?: assemble_disks(dst, m, volume_members(), &opts);
}

static void claim(unsigned int m, command_fn *fn, unsigned int arg)
{
	load_abandon(m);
	claims[m] = (struct claim){
		.runs = true,
		.since = now(),
		.wrote_until = claims[m].wrote_until,
	};
	operator_does(m, ASSEMBLE, fn, m, arg);
}

bool home_is_on(void)
{
	return machines[volume.home].on;
}

unsigned int home_is_claimed(void)
{
	unsigned int nr = 0, m;

	for (m = 0; m < MACHINES; m++)
		nr += claims[m].runs;
	return nr;
}

bool home_is_possible(unsigned int m)
{
	return machines[m].on && !is_server(m) && !claims[m].runs && !operator_runs_on(m, FORK) &&
	       !operator_runs_on(m, STOP) && !operator_runs_on(m, KILL);
}

void home_move(unsigned int m, bool clean)
{
	if (clean) {
		stop_began = now();
		volume_begin_stop();
	}
	operator_gives_up(ASSEMBLE);
	volume.home = (int)m;
	volume.crashed |= !clean;
	volume.wanted = true;
}

void home_challenge(unsigned int m, unsigned int kill_ms)
{
	volume.crashed = true;
	claim(m, take_over, kill_ms);
}

static void end_claim(unsigned int m)
{
	struct claim *claim = &claims[m];
	struct status status = volume_status(m);

	claim->runs = false;
	claim->has_volume = status.there && machines[m].on;
	if (status.there || (claim->had_votes && (claim->had_trouble || !machines[m].on)))
		claim->wrote_until = now();
	if (!claim->has_volume || ((int)m != volume.home && is_fenced(&status)))
		return;
	if ((int)m != volume.home) {
		say("machine %u has taken the volume over", m);
		home_move(m, false);
	}
	/* A volume looks for each disk where it has found it. So it must be assembled again. */
	volume.wanted = claim->miscabled;
}

/* Members change. A node that was not given at an assembly keeps its disk, or gets a free one. */
static void read_members(const struct status *status)
{
	unsigned int used = status->located | BIT(WITNESS), nr = 0, disk, i;

	volume.unplaced = 0;
	for (i = 0; i < status->nr_nodes; i++) {
		bool witness = volume.witness && i + 1 == status->nr_nodes;

		disk = witness ? WITNESS : status->disks[i];
		if (disk == NO_DISK) {
			for (disk = volume.disks[i]; used & BIT(disk);)
				disk = (disk + 1) % SHARED;
			used |= BIT(disk);
		}
		if (status->disks[i] == NO_DISK)
			volume.unplaced |= BIT(disk);
		if (!witness)
			volume.disks[nr++] = disk;
	}
	volume.nr_disks = nr;
	volume.min_copies = status->info.min_copies;
	volume.paged |= volume_copies() & served_disks();
}

/* A copy at the other site may count as slow for good. */
static void read_write_behind(struct status *status, const struct status *old)
{
	unsigned int disk;

	for (disk = 0; disk < SHARED; disk++) {
		if (status->write_behind & ~old->write_behind & BIT(disk))
			say("    disk %u is in write-behind mode", disk);
		if (status->slow & ~old->slow & BIT(disk))
			say("    disk %u counts as slow", disk);
		if (links[volume.home][machine_of(disk)].distance_ms)
			status->distant |= status->slow & BIT(disk);
	}
}

/* A journal needs commits all the time. Only the first two after a change can belong to that. */
static bool has_news(const struct status *status, const struct status *old)
{
	static unsigned int commits, changes;
	bool differs = status->recorded != old->recorded || status->steady != old->steady;

	if (differs || changes != map.changes ||
	    memcmp(status->votes, old->votes, sizeof(old->votes)))
		commits = 0;
	changes = map.changes;
	return differs ||
	       (status->info.generation != old->info.generation && (!parity.data || commits++ < 2));
}

static void read_status(void)
{
	unsigned int m = (unsigned int)volume.home;
	struct status status = { 0 }, *old = &volume.status;

	if (claims[m].has_volume && !volume.wanted)
		status = volume_status(m);
	if (has_news(&status, old))
		volume.changed = now();
	read_write_behind(&status, old);
	*old = status;
	if (status.there)
		read_members(&status);
	else
		volume.unplaced = 0;
}

static void assemble_home(void)
{
	unsigned int m = (unsigned int)volume.home, other;

	if (!home_is_possible(m) || (operator_runs(STOP) && now() < stop_began + STOP_SECONDS))
		return;
	for (other = 0; other < MACHINES; other++)
		volume.crashed |= claims[other].has_volume || claims[other].runs;
	/* A target may still have the session of a volume that has stopped. */
	volume.crashed |= claims[m].since > stop_began;
	claim(m, assemble, volume.crashed);
}

static void watch_old_primary(unsigned int m)
{
	struct status status = volume_status(m);

	claims[m].has_volume = machines[m].on && status.there;
	claims[m].fenced = is_fenced(&status);
}

void home_watch(void)
{
	unsigned int m;

	if (volume.failover_ms) {
		standby_watch();
		read_status();
		return;
	}
	for (m = 0; m < MACHINES; m++) {
		if (claims[m].runs && !operator_runs_on(m, ASSEMBLE))
			end_claim(m);
		if (claims[m].has_volume && ((int)m != volume.home || !machines[m].on))
			watch_old_primary(m);
	}
	/* A stop flushes only the disks that work. */
	if (operator_runs(STOP) && !machines_are_good())
		volume.crashed = true;
	volume.wanted |= !claims[volume.home].has_volume;
	read_status();
	if (is_fenced(&volume.status) && !home_is_claimed()) {
		if (!oracle_may_be_fenced())
			finding("the volume on machine %d is fenced, and nothing explains that",
				volume.home);
		say("the volume on machine %d is fenced", volume.home);
		volume.wanted = true;
		read_status();
	}
	if (volume.wanted && !volume.by_hand)
		assemble_home();
}
