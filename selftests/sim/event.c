// SPDX-License-Identifier: GPL-2.0
/* sim: the events that a scenario is made of. */
#include <stdio.h>
#include <string.h>

#include "sim.h"

#define MOVE "volume stop, volume assemble"
#define RESTART "export remove and add"

static bool is_on(unsigned int m)
{
	return machines[m].on;
}

/* After a restart, DST assumes that a cache is lost. A volume always announces a cache. */
static void expect_lost_cache(void)
{
	volume.errors |= volume.cache || stacked;
}

/* ---- links ---- */

/* Changes the link between two machines; in one of three cases only one direction of it. */
static void change_link(struct event *e, int cut, unsigned int loss, unsigned int delay_ms)
{
	unsigned int i = e->a % MACHINES, j = (i + 1 + e->b % (MACHINES - 1)) % MACHINES, way;

	for (way = 0; way < (e->c % 3 ? 2 : 1); way++) {
		struct link *link = way ? &links[j][i] : &links[i][j];

		link->cut += (unsigned int)cut;
		link->loss = loss;
		link->delay_ms = delay_ms;
		link_update(way ? j : i, way ? i : j);
	}
	if (e->on)
		return;
	say("%u: %s between machines %u and %u%s", e->id,
	    cut	 ? "no packets pass" :
	    loss ? "packets are lost" :
		   "packets are slow",
	    i, j, e->c % 3 ? "" : ", one way");
}

static bool link_cut(struct event *e)
{
	change_link(e, 1, 0, 0);
	return true;
}

static bool link_lossy(struct event *e)
{
	change_link(e, 0, 5 + e->c % 40, 0);
	return true;
}

static bool link_slow(struct event *e)
{
	change_link(e, 0, 0, 10 + e->c % 400);
	return true;
}

static void link_good(struct event *e)
{
	change_link(e, 0, 0, 0);
}

static void link_healed(struct event *e)
{
	change_link(e, -1, 0, 0);
}

static void change_machine(struct event *e, unsigned int cut)
{
	unsigned int i = e->a % MACHINES, j;

	for (j = 0; j < MACHINES; j++) {
		if (j == i)
			continue;
		links[i][j].cut += cut;
		links[j][i].cut += cut;
		link_update(i, j);
		link_update(j, i);
	}
}

static bool machine_cut(struct event *e)
{
	say("%u: machine %u is disconnected", e->id, e->a % MACHINES);
	change_machine(e, 1);
	return true;
}

static void machine_healed(struct event *e)
{
	change_machine(e, -1U);
}

/* ---- disks ---- */

static unsigned int some_disk(const struct event *e)
{
	return volume.disks[e->a % volume.nr_disks];
}

static bool disk_slow(struct event *e)
{
	unsigned int ms = 100 + e->b % 2000;

	say("%u: disk %u takes up to %u ms", e->id, some_disk(e), ms);
	disk_command(some_disk(e), "delay %u %u", ms * 100, ms * 1000);
	return true;
}

static const char *const which[] = { "", "reads", "writes", "requests" };

static bool disk_hangs(struct event *e)
{
	say("%u: disk %u: %s hang", e->id, some_disk(e), which[1 + e->b % 3]);
	disk_command(some_disk(e), "hang %u", 1 + e->b % 3);
	return true;
}

static bool disk_fails(struct event *e)
{
	say("%u: disk %u: %s fail", e->id, some_disk(e), which[1 + e->b % 3]);
	volume.errors = true;
	disk_command(some_disk(e), "fail %u", 1 + e->b % 3);
	return true;
}

static void disk_good(struct event *e)
{
	unsigned int disk;

	(void)e;
	/* All of them: the volume may use other disks by now. */
	for (disk = 0; disk < DISKS; disk++) {
		disk_command(disk, "delay 1000 20000");
		disk_command(disk, "hang 0");
		disk_command(disk, "fail 0");
	}
}

static void disk_works(struct event *e)
{
	unsigned int disk = some_disk(e);

	disk_good(e);
	if (stacked && is_on(machine_of(disk)))
		operator_does(machine_of(disk), "node resume", stack_tend, disk, 0);
}

/* ---- machines ---- */

/* The operator does not move the volume to a machine that still has its old, fenced one. */
static bool is_free(unsigned int m)
{
	return is_on(m) && !volume_status(m).there && !load_runs_on(m);
}

static u64 rolled_back_at; /* the volume's generation at the last rollback */

/*
 * Until the next commit, only the other copy of a pair proves a rollback. An assembly without that
 * copy could not notice it (docs/dev/recovery.md), so the volume must keep running.
 */
static bool home_must_stay(void)
{
	return rolled_back_at && volume.nr_disks == 2 &&
	       volume_status((unsigned int)volume.home).info.generation == rolled_back_at;
}

static void assemble_on(unsigned int m)
{
	static const char what[] = "volume assemble --takeover";

	/* An older attempt on another machine would take the volume away again. */
	operator_gives_up(what);
	volume.home = (int)m;
	volume.crashed = true;
	operator_does(m, what, volume_assemble, m, true);
}

/* If the machine had the volume, another machine takes over, or it assembles it again later. */
static bool power_cut(struct event *e)
{
	unsigned int m = e->a % MACHINES, next = (m + 1 + e->b % (MACHINES - 1)) % MACHINES;

	if (!is_on(m) || operator_runs(MOVE) || (volume.home == (int)m && home_must_stay()))
		return false;
	say("%u: machine %u loses power", e->id, m);
	expect_lost_cache();
	volume.crashed |= volume.home == (int)m;
	machine_off(m);
	if (volume.home == (int)m && e->c % 2 && is_free(next))
		assemble_on(next);
	return true;
}

static void power_back(struct event *e)
{
	unsigned int m = e->a % MACHINES;

	machine_on(m);
	if (volume.home == (int)m)
		assemble_on(m);
}

/* Like a restart of the service. If @ms is odd, the disks lose power and their caches. */
static int exports_restart(struct dst_handle *dst, unsigned int m, unsigned int ms)
{
	unsigned int disk;

	/* The export ends when the disk has answered. */
	for (disk = m; disk < DISKS && ms % 2; disk += MACHINES)
		disk_command(disk, "hang 0");
	exports_remove(dst, m);
	sleep_until(now() + ms / 1000.0);
	for (disk = m; disk < DISKS && ms % 2; disk += MACHINES) {
		disk_command(disk, "off 50");
		disk_command(disk, "on");
		/* A volume needs a disk that works, and no event can end while this one waits. */
		if (stacked)
			disk_command(disk, "fail 0");
	}
	return exports_add(dst, m);
}

static bool target_restarts(struct event *e)
{
	unsigned int m = e->a % MACHINES, ms = 2U << e->b % 13;

	/* A volume that is being stopped could tell nobody that a disk lost its cache. */
	if (!is_on(m) || volume.home == (int)m || operator_runs(RESTART) || operator_runs(MOVE))
		return false;
	ms += e->c % 4 ? 1 : 0;
	say("%u: the exports of machine %u restart, which takes %u ms%s", e->id, m, ms,
	    ms % 2 ? "; its disks lose power" : "");
	expect_lost_cache();
	operator_does(m, RESTART, exports_restart, m, ms);
	return true;
}

/* As an administrator does it who does not wait until the volume is in sync again. */
static bool targets_restart(struct event *e)
{
	unsigned int gap = 1U << e->b % 13, ms = (4U << e->c % 9) + 1, i, m;

	if (operator_runs(RESTART) || operator_runs(MOVE))
		return false;
	say("%u: all targets restart, %u ms apart, which takes %u ms each; their disks lose power",
	    e->id, gap, ms);
	expect_lost_cache();
	for (i = 0; i < MACHINES; i++) {
		m = (e->a + i) % MACHINES;
		if (!is_on(m) || volume.home == (int)m)
			continue;
		operator_did(m, RESTART, exports_restart, m, ms);
		sleep_until(now() + gap / 1000.0);
	}
	return true;
}

/* Another machine takes the volume over while the old one is disconnected, but still runs. */
static bool taken_over(struct event *e)
{
	unsigned int m = (unsigned int)volume.home,
		     next = (m + 1 + e->b % (MACHINES - 1)) % MACHINES;

	if (!is_on(m) || !is_free(next) || operator_runs(MOVE) || home_must_stay())
		return false;
	say("%u: machine %u is disconnected, machine %u takes the volume over", e->id, m, next);
	e->a = m;
	change_machine(e, 1);
	assemble_on(next);
	return true;
}

static void old_one_ends(struct event *e)
{
	change_machine(e, -1U);
	if (is_on(e->a) && volume.home != (int)e->a)
		operator_does(e->a, "volume stop --force", volume_kill, 0, 0);
}

/* ---- commands ---- */

static int node_suspend(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__suspend(dst, VOLUME, node);
}

static int suspend(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__suspend(dst, VOLUME);
}

static int scrub(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__scrub(dst, VOLUME, NULL);
}

bool home_is_on(void)
{
	return volume.home >= 0 && is_on((unsigned int)volume.home);
}

static bool on_home(const char *what, command_fn *fn, unsigned int a)
{
	if (home_is_on())
		operator_does((unsigned int)volume.home, what, fn, a, 0);
	return home_is_on();
}

static bool node_suspended(struct event *e)
{
	say("%u: node %u is suspended", e->id, e->a % volume.nr_disks);
	return on_home("node suspend", node_suspend, e->a % volume.nr_disks);
}

static void node_resumed(struct event *e)
{
	on_home("node resume", node_resume, e->a % volume.nr_disks);
}

static bool volume_suspended(struct event *e)
{
	say("%u: the volume is suspended", e->id);
	return on_home("volume suspend", suspend, 0);
}

static void volume_resumed(struct event *e)
{
	(void)e;
	on_home("volume resume", volume_resume, 0);
}

static bool scrubbed(struct event *e)
{
	say("%u: scrub", e->id);
	return on_home("volume scrub", scrub, 0);
}

static int export_suspend(struct dst_handle *dst, unsigned int disk, unsigned int ms)
{
	char name[16];
	int err;

	snprintf(name, sizeof(name), "d%u", disk);
	err = dst_export__suspend(dst, name);
	sleep_until(now() + ms / 1000.0);
	return dst_export__resume(dst, name) ?: err;
}

static bool export_suspended(struct event *e)
{
	unsigned int disk = some_disk(e), ms = e->b % 20000;

	if (!is_on(machine_of(disk)))
		return false;
	say("%u: export d%u is suspended for %u ms", e->id, disk, ms);
	operator_does(machine_of(disk), "export suspend and resume", export_suspend, disk, ms);
	return true;
}

/* A clean stop, then the volume is assembled on another machine. */
static int move(struct dst_handle *dst, unsigned int m, unsigned int next)
{
	int err = volume_stop(dst, 0, 0);

	(void)m;
	if (err)
		return err;
	machine_enter(next);
	return volume_assemble(dst_handle__new(), next, false);
}

static bool moved(struct event *e)
{
	unsigned int m = (unsigned int)volume.home,
		     next = (m + 1 + e->b % (MACHINES - 1)) % MACHINES;

	/* It may still be on its way. */
	if (!is_on(m) || !is_free(next) || operator_busy() || home_must_stay())
		return false;
	say("%u: the volume moves from machine %u to machine %u", e->id, m, next);
	load_leave();
	operator_does(m, MOVE, move, m, next);
	volume.home = (int)next;
	return true;
}

/* ---- events that destroy, add or remove a copy ---- */

/* Can the volume lose one copy and then survive a crash? */
static bool spare_copies(void)
{
	return volume.nr_disks + volume.witness > 2;
}

/* Returns a disk that the volume does not use. */
static unsigned int spare_disk(const struct event *e)
{
	unsigned int disk = e->b % SHARED, i;

	for (i = 0; i < volume.nr_disks; i++) {
		if (disk != volume.disks[i] && disk != WITNESS)
			continue;
		disk = (disk + 1) % SHARED;
		i = -1U;
	}
	return disk;
}

static int node_replace(struct dst_handle *dst, unsigned int node, unsigned int disk)
{
	DST_OPTS(dst_node_replace_opts, opts, .overwrite = true);

	return dst_node__replace(dst, VOLUME, node, where((unsigned int)volume.home, disk), &opts);
}

static bool node_is_replaced(struct event *e)
{
	unsigned int node = e->a % volume.nr_disks, disk = spare_disk(e);

	if (!spare_copies())
		return false;
	say("%u: node %u is replaced by disk %u", e->id, node, disk);
	if (operator_did((unsigned int)volume.home, "node replace", node_replace, node, disk))
		finding("a node can't be replaced");
	volume.disks[node] = disk;
	return true;
}

static int node_add(struct dst_handle *dst, unsigned int disk, unsigned int unused)
{
	DST_OPTS(dst_node_add_opts, opts, .overwrite = true);

	(void)unused;
	return dst_node__add(dst, VOLUME, where((unsigned int)volume.home, disk), &opts, NULL);
}

static bool node_is_added(struct event *e)
{
	unsigned int disk = spare_disk(e);

	if (volume.nr_disks > 2)
		return false;
	say("%u: disk %u is added", e->id, disk);
	if (operator_did((unsigned int)volume.home, "node add", node_add, disk, 0))
		finding("a node can't be added");
	volume.disks[volume.nr_disks++] = disk;
	return true;
}

static int node_remove(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__remove(dst, VOLUME, node);
}

static bool node_is_removed(struct event *e)
{
	unsigned int node = e->a % volume.nr_disks, i;

	if (volume.nr_disks < 3)
		return false;
	say("%u: node %u is removed", e->id, node);
	if (operator_did((unsigned int)volume.home, "node remove", node_remove, node, 0))
		finding("a node can't be removed");
	volume.nr_disks--;
	for (i = node; i < volume.nr_disks; i++)
		volume.disks[i] = volume.disks[i + 1];
	return true;
}

static int resize(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	unsigned int disk;

	(void)a;
	(void)b;
	for (disk = 0; stacked && disk < SHARED; disk++) {
		machine_enter(machine_of(disk));
		stack_tend(dst_handle__new(), disk, 0);
	}
	machine_enter((unsigned int)volume.home);
	return dst_volume__resize(dst, VOLUME);
}

static bool disks_grow(struct event *e)
{
	unsigned int disk;

	say("%u: all disks grow, and the volume is resized", e->id);
	for (disk = 0; disk < DISKS; disk++)
		disk_command(disk, "grow 2048");
	return on_home("volume resize", resize, 0);
}

static int fork_copy(struct dst_handle *dst, unsigned int m, unsigned int disk)
{
	DST_OPTS(dst_volume_assemble_opts, opts, .degraded = true);
	struct dst_volume_spec *spec;

	/* The new exports forget that they have fenced the real volume. */
	return dst_volume_spec__new(dst, VOLUME, NULL, NULL, &spec) ?:
	       dst_volume_spec__add_node(spec, where(m, disk), NULL) ?:
	       dst_volume__assemble(dst, spec, &opts) ?: volume_stop(dst, 0, 0) ?:
	       exports_restart(dst, m, 0);
}

static int node_resolve(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__resolve(dst, VOLUME, node);
}

static void wait_for_state(unsigned int node, unsigned int state, const char *otherwise)
{
	double limit = now() + 100;

	while (volume_status((unsigned int)volume.home).states[node] != state) {
		if (now() > limit)
			finding("node %u %s", node, otherwise);
		sleep_until(now() + 0.2);
	}
}

static bool split_brain(struct event *e)
{
	unsigned int node = e->a % volume.nr_disks, disk = some_disk(e), m = machine_of(disk);
	unsigned int home = (unsigned int)volume.home;

	if (m == home)
		return false;
	say("%u: disk %u is assembled alone, and the split brain is resolved", e->id, disk);
	expect_lost_cache();
	operator_did(home, "node suspend", node_suspend, node, 0);
	sleep_until(now() + 5);
	if (operator_did(m, "volume assemble --degraded", fork_copy, m, disk))
		finding("a copy can't be assembled alone");
	operator_did(home, "node resume", node_resume, node, 0);
	wait_for_state(node, DST_NODE_STATE_REJECTED, "has diverged, but is not rejected");
	operator_did(home, "node resolve", node_resolve, node, 0);
	wait_for_state(node, DST_NODE_STATE_IN_SYNC, "does not return after a split brain");
	return true;
}

/* The machine is off while its disk gets other contents. */
static bool comes_back(struct event *e, const char *what, const char *verb)
{
	unsigned int disk = some_disk(e), m = machine_of(disk);

	if (!spare_copies() || volume.home == (int)m)
		return false;
	say("%u: disk %u is %s", e->id, disk, what);
	e->a = m;
	/* Another disk there may lose its cache. */
	expect_lost_cache();
	machine_off(m);
	disk_command(disk, "%s", verb);
	return true;
}

static bool blanked(struct event *e)
{
	return comes_back(e, "replaced by a blank one", "blank");
}

static bool rolled_back(struct event *e)
{
	u64 generation = volume_status((unsigned int)volume.home).info.generation;

	if (!comes_back(e, "set back to an older state", "restore"))
		return false;
	rolled_back_at = generation;
	return true;
}

static int exports_end(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	(void)unused;
	exports_remove(dst, m);
	return 0;
}

/* The machines of disks @a and @b restart their exports, with these disks swapped or not. */
static void recable(unsigned int a, unsigned int b, bool swap)
{
	operator_did(machine_of(a), "export remove", exports_end, machine_of(a), 0);
	operator_did(machine_of(b), "export remove", exports_end, machine_of(b), 0);
	disks_swap(a, swap ? b : a);
	operator_did(machine_of(a), "export add", machine_boot, machine_of(a), 0);
	operator_did(machine_of(b), "export add", machine_boot, machine_of(b), 0);
}

/* The volume must not use a disk in the place of another one (R4). */
static bool disks_swapped(struct event *e)
{
	unsigned int a = some_disk(e), b = volume.disks[e->b % volume.nr_disks];

	if (a == b && volume.witness)
		b = WITNESS;
	if (a == b)
		return false;
	say("%u: disks %u and %u are swapped for %u s", e->id, a, b, 1 + e->c % 20);
	expect_lost_cache();
	recable(a, b, true);
	sleep_until(now() + 1 + e->c % 20);
	recable(a, b, false);
	return true;
}

/* Some sectors can't be read. A scrub repairs them from another copy. */
static bool bad_spot(struct event *e)
{
	double limit = now() + 100;
	struct status status;
	unsigned int i;

	say("%u: disk %u has a bad spot", e->id, some_disk(e));
	disk_command(some_disk(e), "bad %u %u", data_start() + e->b % 8000, 1 + e->c % 64);
	on_home("volume scrub", scrub, 0);
	do {
		sleep_until(now() + 0.5);
		status = volume_status((unsigned int)volume.home);
		if (now() > limit)
			finding("a scrub does not end");
	} while (operator_busy() || status.info.scrub_done < status.info.scrub_total);
	if (status.info.scrub_errors)
		finding("a scrub says that copies differ");
	for (i = 0; i < status.nr_nodes; i++)
		if (status.states[i] != DST_NODE_STATE_IN_SYNC)
			finding("node %u is not in sync after a scrub", i);
	return true;
}

static bool connection_breaks(struct event *e)
{
	unsigned int times = 1U << e->b % 4;

	if (!home_is_on())
		return false;
	say("%u: a connection of the volume breaks, %u times in a row", e->id, times);
	operator_does((unsigned int)volume.home, "connection reset", connections_break, e->c,
		      times);
	return true;
}

static bool export_shared(struct event *e)
{
	static const char what[] = "volume create --shared, and --read-only";
	unsigned int m = e->a % MACHINES;

	if (!is_on(m) || operator_runs(what))
		return false;
	say("%u: machine %u uses a shared and a read-only volume", e->id, m);
	operator_does(m, what, shared_use, m, e->id);
	return true;
}

const struct event_kind kinds[] = {
	{ "replace", 2, FIRST | MIRROR, 1, node_is_replaced, NULL },
	{ "add", 2, FIRST | MIRROR, 1, node_is_added, NULL },
	{ "remove", 2, FIRST | MIRROR, 1, node_is_removed, NULL },
	{ "blank", 3, FIRST | MIRROR, 20, blanked, power_back },
	{ "bad spot", 2, FIRST | MIRROR, 1, bad_spot, NULL },
	{ "roll back", 3, FIRST | MIRROR, 20, rolled_back, power_back },
	{ "cut", 6, 0, 25, link_cut, link_healed },
	{ "alone", 4, 0, 25, machine_cut, machine_healed },
	{ "connection", 4, 0, 1, connection_breaks, NULL },
	{ "lossy", 2, 0, 20, link_lossy, link_good },
	{ "slow", 2, 0, 20, link_slow, link_good },
	{ "slow disk", 2, 0, 20, disk_slow, disk_good },
	{ "hung disk", 2, 0, 20, disk_hangs, disk_good },
	{ "bad disk", 1, 0, 10, disk_fails, disk_works },
	{ "power", 6, 0, 25, power_cut, power_back },
	{ "take over", 5, 0, 45, taken_over, old_one_ends },
	{ "target", 3, 0, 1, target_restarts, NULL },
	{ "targets", 3, 0, 1, targets_restart, NULL },
	{ "suspend node", 2, MIRROR, 15, node_suspended, node_resumed },
	{ "suspend", 1, 0, 10, volume_suspended, volume_resumed },
	{ "scrub", 1, MIRROR, 1, scrubbed, NULL },
	{ "suspend export", 2, 0, 1, export_suspended, NULL },
	{ "move", 2, 0, 1, moved, NULL },
	{ "resize", 1, 0, 1, disks_grow, NULL },
	{ "split brain", 2, FIRST | MIRROR, 1, split_brain, NULL },
	{ "swap", 2, FIRST, 1, disks_swapped, NULL },
	{ "shared", 1, 0, 1, export_shared, NULL },
};

const unsigned int nr_kinds = ARRAY_SIZE(kinds);

static void on_other_nodes(unsigned int node, const char *what, command_fn *fn)
{
	unsigned int i;

	for (i = 0; i < volume.nr_disks; i++)
		if (i != node)
			operator_did((unsigned int)volume.home, what, fn, i, 0);
}

/*
 * Random events rarely meet in this way, and later writes hide the damage when they do. So the load
 * does not flush, and it ends with the failure.
 */
bool events_lose_source(u64 seed, unsigned int round)
{
	u64 random = random_start(seed, 2000 + round);
	unsigned int node = (unsigned int)(random_next(&random) % volume.nr_disks);
	unsigned int m = machine_of(volume.disks[node]), ms = 320U << random_next(&random) % 4;

	if (strcmp(volume.policy, "mirror") || !volume.cache || volume.home == (int)m)
		return false;
	say("%u: node %u loses its cache while it is the source of a resync", round * 100, node);
	volume.errors = true;
	volume.flush_every = 0;
	volume_slow_resync(ms);
	load_watch();
	on_other_nodes(node, "node suspend", node_suspend);
	sleep_until(now() + 2);
	on_other_nodes(node, "node resume", node_resume);
	sleep_until(now() + (double)(random_next(&random) % (4 * ms)) / 1000);
	load_leave();
	operator_did(m, RESTART, exports_restart, m, 1);
	return true;
}
