// SPDX-License-Identifier: GPL-2.0
/*
 * sim: a volume with failover. The operator only attaches each machine, and never types a takeover.
 * The home is the machine that became the primary last. Without a primary, it is a machine that
 * ought to take over.
 */
#include <errno.h>
#include <string.h>

#include "sim.h"

#define SECURE 3 /* seconds after which a healthy majority must keep a primary in its role */
#define AFTERMATH 20 /* so long after that has ended, the primary may still step down */

static double insecure_at = -AFTERMATH;

static int attach(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	struct dst_volume_spec *spec = NULL;
	int err = volume_spec_new(dst, m, volume_members(), TO_ATTACH, &spec) ?:
		  dst_volume__attach(dst, spec, NULL);

	(void)unused;
	dst_volume_spec__free(spec);
	if (err)
		sleep_until(now() + 2);
	return err;
}

int standby_promote(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__promote(dst, VOLUME);
}

/* If no standby takes over, the operator takes the volume back, as dstctl advises. */
int standby_demote(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	double limit = now() + 10;
	int err;

	while ((err = dst_volume__demote(dst, VOLUME, NULL)) == -EBUSY && now() < limit)
		sleep_until(now() + 0.1);
	if (err)
		return err;
	for (limit = now() + 8; now() < limit; sleep_until(now() + 0.5))
		if (status_of(dst, VOLUME).info.has_primary)
			return 0;
	return standby_promote(dst, a, b);
}

void standby_disturb(void)
{
	/* The primary of a shared volume hands it over when its own copy is removed. */
	if (volume.shared)
		insecure_at = now();
}

bool standby_may_have_stepped_down(void)
{
	return volume.failover_ms && now() < insecure_at + AFTERMATH;
}

static unsigned int own_copies(unsigned int m)
{
	return volume_copies() & disks_of(m);
}

bool standby_may_be_primary(unsigned int m)
{
	return machines[m].on && !is_server(m) && (!volume.shared || own_copies(m)) &&
	       !(claims[m].steps_down && machine_has_hung_disk(m));
}

/* Returns true if more than half of the nodes, with a copy of each extent, work for the primary. */
static bool is_secure(void)
{
	unsigned int works = volume.status.steady & oracle_healthy();

	/* DST removes a leaving node by itself. */
	if (volume.shared && !(own_copies((unsigned int)volume.home) & ~volume.status.leaving))
		return false;
	if (parity.data && !oracle_is_majority(works))
		return false;
	return volume.status.there && map_has(works, 1) &&
	       2 * count(works) > count(volume_members()) && !operator_runs(ROLE) &&
	       !operator_runs(CHANGE) && !operator_runs(FORK) && !oracle_excuse() &&
	       standby_may_be_primary((unsigned int)volume.home) &&
	       machine_exports((unsigned int)volume.home);
}

/* What a standby knows of the nodes. */
struct view {
	unsigned int members; /* addresses of present members */
	unsigned int strangers; /* other addresses */
	bool lacks_address;
};

static int see_node(const struct dst_node_info *info, void *arg)
{
	struct view *view = arg;

	if (!*info->where)
		view->lacks_address = true;
	else if (volume_members() & BIT(disk_named(info)))
		view->members++;
	else
		view->strangers++;
	return 0;
}

/* Returns the case in docs/user/failover.md for which a standby must be attached again, or NULL. */
static const char *why_blind(unsigned int m, const struct status *status)
{
	bool miscabled = claims[m].miscabled && !volume.status.there;
	bool alone = volume.probed && !status->info.has_primary;
	struct view view = { 0 };

	if (!claims[m].stands_by || !home_is_possible(m) || !(miscabled || alone))
		return NULL;
	dst_node__for_each(machines[m].dst, VOLUME, see_node, &view);
	if (miscabled && view.lacks_address)
		return "has lost the address of a disk that was swapped";
	if (alone && view.members < view.strangers)
		return "has missed too many changes of the nodes";
	return NULL;
}

static void repair_view(unsigned int m, const struct status *status)
{
	const char *why = why_blind(m, status);

	if (!why)
		return;
	say("machine %u %s", m, why);
	claims[m].miscabled = false;
	load_dies(m);
	operator_does(m, KILL, volume_kill, 0, 0);
}

static void watch_machine(unsigned int m, bool secure)
{
	struct status status = machines[m].on ? volume_status(m) : (struct status){ 0 };
	bool has = status.there && !operator_runs_on(m, FORK);
	struct claim *claim = &claims[m];

	if (claim->has_volume && !has) {
		say("machine %u is no longer the primary", m);
		if ((int)m == volume.home && secure && now() > insecure_at + SECURE)
			finding("a primary that kept its majority was displaced");
		volume.crashed = true;
	}
	if (has && !claim->has_volume) {
		say("machine %u is the primary", m);
		if (secure && now() > insecure_at + SECURE)
			finding("machine %u has displaced a primary that kept its majority", m);
		if (!volume.shared)
			load_abandon(m);
		claim->since = now();
		volume.home = (int)m;
		volume.crashed = true;
		oracle_takeover();
	}
	claim->has_volume = has;
	claim->runs = false;
	claim->stands_by = status.info.attached && !status.there;
	claim->steps_down = claim->stands_by && status.info.state != DST_VOLUME_STATE_STANDBY;
	repair_view(m, &status);
	if (machines[m].on && !status.info.attached && !status.there && !volume.by_hand &&
	    machine_exports(m) && !operator_runs_on(m, ATTACH) && home_is_possible(m))
		operator_does(m, ATTACH, attach, m, 0);
}

/* Prefers a machine that has the volume. Otherwise looks for a standby that must take over. */
static void choose_home(void)
{
	int old = volume.home;
	unsigned int m;

	if (claims[old].has_volume)
		return;
	for (m = 0; m < MACHINES; m++) {
		volume.home = (int)m;
		if (claims[m].has_volume)
			return;
	}
	volume.status = (struct status){ 0 };
	for (m = 0; m < MACHINES; m++) {
		volume.home = (old + (int)m) % MACHINES;
		if (!oracle_may_refuse())
			return;
	}
	volume.home = old;
}

void standby_watch(void)
{
	static double last;
	/* Some events begin and end without a watch between. */
	bool secure = is_secure() && now() < last + 2.5;
	unsigned int m;

	last = now();
	if (!secure)
		insecure_at = now();
	for (m = 0; m < MACHINES; m++)
		watch_machine(m, secure);
	choose_home();
}
