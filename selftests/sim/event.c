// SPDX-License-Identifier: GPL-2.0
/* sim: the events that a scenario is made of. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "dst_disk.h"
#include "sim.h"

static bool is_on(unsigned int m)
{
	return machines[m].on;
}

/*
 * After a restart of machine @m, DST assumes that a cache is lost. A volume and dst-serve always
 * announce a cache. With parity, no write stays in a cache.
 */
static void expect_lost_cache(unsigned int m)
{
	volume.errors |= stacked;
	damage_note_restart(m);
	if (!parity.data)
		volume.errors |= volume.cache || volume_copies() & served_disks() & disks_of(m);
}

/* Returns a machine other than @m. */
static unsigned int other_machine(unsigned int m, unsigned int random)
{
	return (m + 1 + random % (MACHINES - 1)) % MACHINES;
}

unsigned int other_host(unsigned int m, unsigned int random)
{
	while (is_server(other_machine(m, random)))
		random++;
	return other_machine(m, random);
}

/* ---- links ---- */

/* Changes the link between two machines; in one of three cases only one direction of it. */
static void change_link(struct event *e, int cut, unsigned int loss, unsigned int delay_ms)
{
	unsigned int i = e->a % MACHINES, j = other_machine(i, e->b), way;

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

/* All links of a machine flap. */
static void change_flapping(struct event *e, unsigned int change)
{
	unsigned int i = e->a % MACHINES, j;

	for (j = 0; j < 2 * MACHINES; j++) {
		struct link *link = j % 2 ? &links[i][j / 2] : &links[j / 2][i];

		if (j / 2 == i)
			continue;
		link->flaps += change;
		link->up_ms = 1000 + e->b % 9000;
		link->down_ms = 500 + e->c % 9000;
	}
}

static bool links_flap(struct event *e)
{
	say("%u: the links of machine %u flap: %u ms up, %u ms down", e->id, e->a % MACHINES,
	    1000 + e->b % 9000, 500 + e->c % 9000);
	change_flapping(e, 1);
	return true;
}

static void links_steady(struct event *e)
{
	change_flapping(e, -1U);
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

static unsigned int some_copy(const struct event *e)
{
	return volume.disks[e->a % volume.nr_disks];
}

static unsigned int some_member(const struct event *e)
{
	unsigned int i = e->a % (volume.nr_disks + volume.witness);

	return i < volume.nr_disks ? volume.disks[i] : WITNESS;
}

/*
 * Begins or ends a fault. From its begin on, e->a is the disk, because the members may change, and
 * e->b has a bit for each enum fault.
 */
static void change_disk(const struct event *e, int change)
{
	unsigned int fault;

	for (fault = 0; fault < NR_FAULTS; fault++)
		if (e->b & BIT(fault))
			disk_fault(e->a, fault, change);
}

static bool begin_fault(struct event *e, unsigned int faults)
{
	e->a = some_member(e);
	e->b = faults;
	change_disk(e, 1);
	return true;
}

static void disk_works(struct event *e)
{
	change_disk(e, -1);
	machines[machine_of(e->a)].wants_boot |= stacked;
}

static bool disk_slow(struct event *e)
{
	unsigned int ms = 100 + e->b % 2000;

	say("%u: disk %u takes up to %u ms", e->id, some_member(e), ms);
	disk_command(some_member(e), "delay %u %u", ms * 100, ms * 1000);
	return begin_fault(e, BIT(SLOW));
}

/* So slow that DST should stop waiting for it, but within all timeouts. */
static bool disk_limps(struct event *e)
{
	unsigned int ms = 200 + e->b % 1000;

	e->a %= volume.nr_disks;
	say("%u: disk %u limps: it takes up to %u ms", e->id, some_member(e), ms);
	disk_command(some_member(e), "delay %u %u", ms * 500, ms * 1000);
	return begin_fault(e, BIT(SLOW));
}

static const char *const which[] = { "", "reads", "writes", "requests" };

static bool requests_hang(struct event *e)
{
	say("%u: disk %u: %s hang", e->id, some_member(e), which[1 + e->b % 3]);
	return begin_fault(e, (1 + e->b % 3) << HANG_READS);
}

static bool requests_fail(struct event *e)
{
	say("%u: disk %u: %s fail", e->id, some_member(e), which[1 + e->b % 3]);
	return begin_fault(e, (1 + e->b % 3) << FAIL_READS);
}

/* The loss of an only copy ends the scenario. So that is rare. */
static bool may_destroy(const struct event *e)
{
	if (parity.data)
		return oracle_can_spare(BIT(some_member(e))) || !(e->c / 128 % 8);
	return !volume.moves || map_has(volume_members() & ~BIT(some_member(e)), 1) ||
	       !(e->c / 128 % 8);
}

static bool disk_dies(struct event *e)
{
	if (!may_destroy(e))
		return false;
	say("%u: disk %u dies: all requests %s", e->id, some_member(e), e->b % 2 ? "hang" : "fail");
	return begin_fault(e, 3U << (e->b % 2 ? HANG_READS : FAIL_READS));
}

bool cut_power(unsigned int m)
{
	unsigned int disk;

	if (!is_on(m))
		return false;
	expect_lost_cache(m);
	volume.crashed |= claims[m].has_volume || claims[m].runs;
	for (disk = m; disk < DISKS; disk += MACHINES)
		oracle_power_cut(disk);
	load_dies(m);
	machine_off(m);
	pass_time(0);
	return true;
}

static void dead_disk_replaced(struct event *e)
{
	bool was_on = cut_power(machine_of(e->a));

	oracle_ruin(e->a);
	disk_command(e->a, "blank");
	disk_works(e);
	if (was_on)
		machine_on(machine_of(e->a));
}

/* Some sectors can't be read, until they are written. */
static bool bad_spot(struct event *e)
{
	unsigned int sector = e->b % (volume.moves ? 2000 * volume.mebibytes : 8000);
	unsigned int sectors = 1 + e->c % 64;

	say("%u: disk %u has a bad spot: %u+%u", e->id, some_copy(e), sector, sectors);
	disk_command(some_copy(e), "bad %u %u", data_start() + sector, sectors);
	oracle_spot(some_copy(e));
	return true;
}

static bool metadata_rots(struct event *e)
{
	static const char *const names[] = { "superblock 0", "superblock 1", "the bitmap" };
	static const unsigned int sectors[] = { 0, DST_DISK_SUPER_SECTORS, DST_DISK_BITMAP_SECTOR };
	unsigned int disk = some_member(e), part = e->b % 3;

	say("%u: disk %u: %s is %s", e->id, disk, names[part], e->c % 2 ? "garbled" : "unreadable");
	disk_command(disk, "%s %u 1", e->c % 2 ? "garble" : "bad",
		     data_start() - DATA_START + sectors[part]);
	oracle_rot(disk, BIT(part));
	return true;
}

/* ---- machines ---- */

/* If the machine had the volume, another machine takes over, or it assembles it again later. */
static bool power_cut(struct event *e)
{
	unsigned int m = e->a % MACHINES, next = other_host(m, e->b);

	if (!is_on(m))
		return false;
	say("%u: machine %u loses power", e->id, m);
	cut_power(m);
	if (volume.home == (int)m && (e->c % 2 || e->stays) && home_is_possible(next) &&
	    !volume.failover_ms)
		home_move(next, false);
	return true;
}

static void power_back(struct event *e)
{
	machine_on(e->a % MACHINES);
}

/* The machine is off while its disk gets other contents. */
static bool comes_back(struct event *e, const char *what, const char *verb,
		       void (*report)(unsigned int disk))
{
	unsigned int disk = some_member(e);
	bool was_on;

	if (!may_destroy(e))
		return false;
	say("%u: disk %u is %s", e->id, disk, what);
	e->a = machine_of(disk);
	was_on = cut_power(e->a);
	disk_command(disk, "%s", verb);
	report(disk);
	return was_on;
}

static bool blanked(struct event *e)
{
	return comes_back(e, "replaced by a blank one", "blank", oracle_ruin);
}

static bool rolled_back(struct event *e)
{
	return comes_back(e, "set back to an older state", "restore", oracle_roll_back);
}

/*
 * Like a restart of the service. It begins after @after_ms. If @ms is odd, the disks lose power and
 * their caches. @ms also selects the signal for a dst-serve.
 */
static int exports_restart(struct dst_handle *dst, unsigned int after_ms, unsigned int ms)
{
	unsigned int m = machine_here(), disk;

	sleep_until(now() + after_ms / 1000.0);
	/* An export ends when its disk has answered. */
	for (disk = m; disk < DISKS && ms % 2; disk += MACHINES)
		if (disk_hangs(disk))
			disk_command(disk, "off 50");
	exports_remove(dst, m, ms % 3 == 2 ? SIGTERM : SIGKILL);
	sleep_until(now() + ms / 1000.0);
	for (disk = m; disk < DISKS && ms % 2; disk += MACHINES) {
		disk_command(disk, "off 50");
		disk_command(disk, "on");
	}
	return exports_add(dst, m);
}

static void restart(unsigned int m, unsigned int after_ms, unsigned int ms)
{
	unsigned int disk;

	expect_lost_cache(m);
	for (disk = m; disk < DISKS && ms % 2; disk += MACHINES) {
		oracle_power_cut(disk);
		volume.errors |= disk_hangs(disk);
	}
	operator_does(m, RESTART, exports_restart, after_ms, ms);
}

static bool target_restarts(struct event *e)
{
	unsigned int m = e->a % MACHINES, ms = (2U << e->b % 13) + (e->c % 4 ? 1 : 0);

	if (!machine_exports(m))
		return false;
	say("%u: the exports of machine %u restart, which takes %u ms%s", e->id, m, ms,
	    ms % 2 ? "; its disks lose power" : "");
	restart(m, 0, ms);
	return true;
}

/* As an administrator does it who does not wait until the volume is in sync again. */
static bool targets_restart(struct event *e)
{
	unsigned int gap = 1U << e->b % 13, ms = (4U << e->c % 9) + 1, after = 0, i, m;

	say("%u: all targets restart, %u ms apart, which takes %u ms each; their disks lose power",
	    e->id, gap, ms);
	for (i = 0; i < MACHINES; i++) {
		m = (e->a + i) % MACHINES;
		if (!machine_exports(m) || volume.home == (int)m)
			continue;
		restart(m, after, ms);
		after += ms + gap;
	}
	return true;
}

/* Another machine takes the volume over while the old one is disconnected, but still runs. */
static bool taken_over(struct event *e)
{
	unsigned int m = (unsigned int)volume.home, next = other_host(m, e->b);

	if (!is_on(m) || !home_is_possible(next))
		return false;
	say("%u: machine %u is disconnected, machine %u takes the volume over", e->id, m, next);
	e->a = m;
	change_machine(e, 1);
	if (!volume.failover_ms)
		home_move(next, false);
	return true;
}

/* Half of the old primaries are not stopped. */
static void old_one_returns(struct event *e)
{
	change_machine(e, -1U);
	if (e->c % 2 && volume.home != (int)e->a && home_is_possible(e->a) && !volume.failover_ms)
		operator_does(e->a, KILL, volume_kill, 0, 0);
}

/* One or two machines try a takeover while the primary is connected. Most of them are killed. */
static bool challenged(struct event *e)
{
	u64 random = random_start(e->c, 0);
	unsigned int i, m, ms;

	for (i = 0; i < 1 + e->a % 2; i++) {
		m = other_host((unsigned int)volume.home, e->b + i);
		if (volume.failover_ms && is_on(m)) {
			say("%u: machine %u is promoted", e->id, m);
			operator_does(m, ROLE, standby_promote, 0, 0);
		}
		ms = 4U << random_next(&random) % 7;
		ms = random_next(&random) % 3 ? ms + (unsigned int)(random_next(&random) % ms) : 0;
		if (!home_is_possible(m) || volume.failover_ms)
			continue;
		say(ms ? "%u: machine %u tries a takeover, and is killed after %u ms" :
			 "%u: machine %u tries a takeover", e->id, m, ms);
		home_challenge(m, ms);
	}
	return true;
}

static bool load_pauses(struct event *e)
{
	say("%u: the volume is idle", e->id);
	volume.idle++;
	load_leave();
	return true;
}

static bool load_bursts(struct event *e)
{
	say("%u: a burst of large writes", e->id);
	volume.bursts = true;
	load_leave();
	return true;
}

static void load_goes_on(struct event *e)
{
	(void)e;
	volume.idle--;
}

/* ---- commands ---- */

static int node_suspend(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__suspend(dst, VOLUME, number_of(dst, node));
}

bool on_home(const char *what, command_fn *fn, unsigned int a)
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

static bool scrubbed(struct event *e)
{
	say("%u: scrub", e->id);
	return on_home("volume scrub", volume_scrub, 0);
}

static int export_suspend(struct dst_handle *dst, unsigned int disk, unsigned int ms)
{
	char name[16];
	int err;

	if (is_server(machine_of(disk))) {
		server_request("suspend", disk);
		sleep_until(now() + ms / 1000.0);
		server_request("resume", disk);
		return 0;
	}
	snprintf(name, sizeof(name), "d%u", disk);
	err = dst_export__suspend(dst, name);
	sleep_until(now() + ms / 1000.0);
	return dst_export__resume(dst, name) ?: err;
}

static bool export_suspended(struct event *e)
{
	unsigned int disk = some_member(e), ms = e->b % 20000;

	if (!is_on(machine_of(disk)))
		return false;
	say("%u: export d%u is suspended for %u ms", e->id, disk, ms);
	operator_does(machine_of(disk), PAUSE, export_suspend, disk, ms);
	return true;
}

/* A clean stop, then the volume is assembled on another machine. */
static bool moved(struct event *e)
{
	unsigned int m = (unsigned int)volume.home, next = other_host(m, e->b);

	if (!volume.status.there || !home_is_possible(next))
		return false;
	if (volume.failover_ms) {
		say("%u: machine %u is demoted", e->id, m);
		if (!volume.shared)
			load_leave();
		return on_home(ROLE, standby_demote, 0);
	}
	say("%u: the volume moves from machine %u to machine %u", e->id, m, next);
	home_move(next, true);
	return true;
}

/* ---- split brains, cables, and other users ---- */

/* Writes to the copy, so that the check notices if DST merges it silently. */
static int fork_copy(struct dst_handle *dst, unsigned int m, unsigned int disk)
{
	DST_OPTS(dst_recovery_cost, cost);
	DST_OPTS(dst_volume_assemble_opts, opts, .force_quorum = true, .accept_data_loss = true,
		 .dry_run = true, .cost = &cost);
	int err = assemble_disks(dst, m, BIT(disk), &opts), fd;
	struct status status;

	if (err || cost.mixed || cost.lost)
		return err ?: -ENODATA;
	opts.dry_run = false;
	err = assemble_disks(dst, m, BIT(disk), &opts);
	if (err)
		return err;
	status = status_of(dst, VOLUME);
	fd = open(volume_device(&status), O_RDWR | O_DIRECT);
	if (status.info.min_copies == 1 &&
	    pwrite(fd, memset(device_buffer(4096), 0xf0, 4096), 4096, 1 << 20) < 0)
		say("    machine %u can't write to its copy", m);
	close(fd);
	return volume_stop(dst, 0, 0) ? volume_kill(dst, 0, 0) : 0;
}

/* The node stays suspended until the check, which resolves the split brain. */
static void split_brain(struct event *e)
{
	unsigned int disk = some_copy(e), m = machine_of(disk);

	if (is_server(m))
		m = other_host((unsigned int)volume.home, e->b);
	if (volume.home == (int)m || claims[m].has_volume || !home_is_possible(m) ||
	    (volume.shared && load_runs_on(m)) || (volume.moves && !(map_whole() & BIT(disk))))
		return;
	say("%u: disk %u is assembled alone", e->id, disk);
	oracle_fork(disk);
	operator_does(m, FORK, fork_copy, m, disk);
}

static int exports_end(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	(void)unused;
	exports_remove(dst, m, SIGTERM);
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

/* Returns true if the volume has a node at the address of the other one of these two disks. */
static bool has_mixed_up(const struct status *status, unsigned int a, unsigned int b)
{
	unsigned int disk, i;

	for (i = 0; status->nr_nodes == count(volume_members()) && i < status->nr_nodes; i++) {
		disk = i < volume.nr_disks ? volume.disks[i] : WITNESS;
		if ((BIT(disk) | BIT(status->disks[i])) == (BIT(a) | BIT(b)))
			return true;
	}
	return false;
}

/* A volume looks for each disk where it has found it. So it must be assembled again. */
static void stop_miscabled_primary(unsigned int m, unsigned int a, unsigned int b)
{
	struct status status = is_on(m) ? volume_status(m) : (struct status){ 0 };

	if (!has_mixed_up(&status, a, b))
		return;
	say("machine %u has taken over while the disks were swapped", m);
	load_dies(m);
	operator_did(m, KILL, volume_kill, 0, 0);
}

static bool can_recable(unsigned int disk)
{
	return machine_exports(machine_of(disk)) && !machine_has_hung_disk(machine_of(disk));
}

/* The volume must not use a disk in the place of another one (R4). */
static bool disks_swapped(struct event *e)
{
	unsigned int a = some_copy(e), b = volume.disks[e->b % volume.nr_disks], m;

	if (a == b && volume.witness)
		b = WITNESS;
	/* The cables can be pulled only when the exports have ended. */
	if (machine_of(a) == machine_of(b) || !can_recable(a) || !can_recable(b))
		return false;
	say("%u: disks %u and %u are swapped for %u s", e->id, a, b, 1 + e->c % 20);
	expect_lost_cache(machine_of(a));
	expect_lost_cache(machine_of(b));
	oracle_swap(BIT(a) | BIT(b));
	recable(a, b, true);
	sleep_until(now() + 1 + e->c % 20);
	recable(a, b, false);
	standby_disturb();
	for (m = 0; m < MACHINES; m++) {
		claims[m].miscabled |= claims[m].runs || volume.failover_ms;
		if (volume.failover_ms)
			stop_miscabled_primary(m, a, b);
	}
	oracle_disturb();
	return true;
}

static bool connection_breaks(struct event *e)
{
	unsigned int times = 1U << e->b % 4;

	if (!home_is_on())
		return false;
	say("%u: a connection of the volume breaks, %u times in a row", e->id, times);
	oracle_disturb();
	operator_does((unsigned int)volume.home, RESET, connections_break, e->c,
		      times);
	return true;
}

static bool export_shared(struct event *e)
{
	static const char what[] = "volume create --raw";
	unsigned int m = e->a % MACHINES;

	if (is_server(m))
		m = other_host(m, e->b);
	if (!is_on(m) || operator_runs(what))
		return false;
	say("%u: machine %u uses a shared and a read-only raw volume", e->id, m);
	operator_does(m, what, shared_use, m, e->id);
	return true;
}

const struct event_kind kinds[] = {
	{ "replace", 1, MIRROR, 1, node_is_replaced, NULL },
	{ "add", 1, MIRROR, 1, node_is_added, NULL },
	{ "remove", 1, MIRROR, 1, node_is_removed, NULL },
	{ "blank", 1, MIRROR, 20, blanked, power_back },
	{ "roll back", 1, MIRROR, 20, rolled_back, power_back },
	{ "death", 2, MIRROR | FOR_GOOD | CREEPS, 1, disk_dies, dead_disk_replaced },
	{ "bad spot", 1, MIRROR, 1, bad_spot, NULL },
	{ "rot", 2, 0, 1, metadata_rots, NULL },
	{ "cut", 6, STAYS, 25, link_cut, link_healed },
	{ "alone", 4, STAYS, 25, machine_cut, machine_healed },
	{ "flap", 2, STAYS | OFTEN | CREEPS, 45, links_flap, links_steady },
	{ "connection", 4, 0, 1, connection_breaks, NULL },
	{ "lossy", 2, STAYS, 20, link_lossy, link_good },
	{ "slow", 2, STAYS, 20, link_slow, link_good },
	{ "slow disk", 2, STAYS, 20, disk_slow, disk_works },
	{ "hung disk", 2, STAYS | CREEPS, 20, requests_hang, disk_works },
	{ "bad disk", 2, STAYS | CREEPS, 10, requests_fail, disk_works },
	{ "power", 6, STAYS, 25, power_cut, power_back },
	{ "take over", 5, STAYS, 45, taken_over, old_one_returns },
	{ "rivals", 3, 0, 1, challenged, NULL },
	{ "idle", 3, STAYS | OFTEN, 45, load_pauses, load_goes_on },
	{ "target", 3, 0, 1, target_restarts, NULL },
	{ "targets", 3, 0, 1, targets_restart, NULL },
	{ "suspend node", 2, MIRROR, 15, node_suspended, node_resumed },
	{ "quiesce", 1, 0, 10, quiesce_begins, quiesce_ends },
	{ "scrub", 1, MIRROR, 1, scrubbed, NULL },
	{ "suspend export", 2, 0, 1, export_suspended, NULL },
	{ "move", 2, 0, 1, moved, NULL },
	{ "resize", 1, 0, 1, disks_grow, NULL },
	{ "split brain", 1, MIRROR, 30, node_suspended, split_brain },
	{ "swap", 1, 0, 1, disks_swapped, NULL },
	{ "shared", 1, 0, 1, export_shared, NULL },
	{ "policy", 6, MOVES, 1, policy_changes, NULL },
	{ "rebalance", 3, MOVES, 1, pass_begins, NULL },
	{ "pause", 2, MOVES | STAYS, 20, pass_pauses, pass_goes_on },
	{ "cancel", 2, MOVES, 1, pass_is_cancelled, NULL },
	{ "more replace", 2, MOVES, 1, node_is_replaced, NULL },
	{ "more add", 3, MOVES, 1, node_is_added, NULL },
	{ "more remove", 3, MOVES, 1, node_is_removed, NULL },
	{ "more resize", 2, MOVES, 1, disks_grow, NULL },
	{ "limp", 8, WRITE_BEHIND | STAYS | OFTEN | CREEPS, 120, disk_limps, disk_works },
	{ "burst", 3, WRITE_BEHIND, 1, load_bursts, NULL },
	{ "crash", 3, PARITY | FOR_GOOD, 1, primary_crashes, crash_ends },
	{ "damage", 1, DAMAGE, 1, block_is_damaged, NULL },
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

	if (!volume_is_mirror() || !(volume.cache || is_server(m)) || volume.home == (int)m)
		return false;
	say("%u: node %u loses its cache while it is the source of a resync", round * 100, node);
	volume.errors = true;
	volume.flush_every = 0;
	volume_slow_resync(ms);
	pass_time(0);
	oracle_disturb();
	on_other_nodes(node, "node suspend", node_suspend);
	sleep_until(now() + 2);
	on_other_nodes(node, "node resume", node_resume);
	sleep_until(now() + (double)(random_next(&random) % (4 * ms)) / 1000);
	load_leave();
	operator_did(m, RESTART, exports_restart, 0, 1);
	return true;
}
