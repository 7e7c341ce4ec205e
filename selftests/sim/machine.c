// SPDX-License-Identifier: GPL-2.0
/*
 * sim: machines. Each is a network namespace with disks of its own. When it loses power, its
 * packets are dropped first, and its disks lose their caches. Only then are its objects in the
 * kernel removed.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim.h"

#define WITNESS_SECTORS (3U << 11)
#define RESERVED_SECTORS (2U << 11) /* what a volume keeps for itself */

struct machine machines[MACHINES];

static pid_t undertakers[MACHINES];
static unsigned int swapped[2];
static unsigned int here;

unsigned int machine_of(unsigned int disk)
{
	return disk % MACHINES;
}

unsigned int disks_of(unsigned int m)
{
	return (BIT(m) | BIT(m + MACHINES) | BIT(m + 2 * MACHINES)) & (BIT(DISKS) - 1);
}

unsigned int machine_here(void)
{
	return here;
}

void machine_enter(unsigned int m)
{
	char path[32];

	here = m;
	if (!machines[m].net) {
		snprintf(path, sizeof(path), "/run/netns/m%u", m);
		machines[m].net = open(path, O_RDONLY | O_CLOEXEC);
	}
	if (setns(machines[m].net, CLONE_NEWNET))
		fail("can't enter machine %u: %s", m, strerror(errno));
}

void disks_swap(unsigned int a, unsigned int b)
{
	swapped[0] = a;
	swapped[1] = b;
}

unsigned int disk_attached(unsigned int disk)
{
	return disk == swapped[0] ? swapped[1] : disk == swapped[1] ? swapped[0] : disk;
}

static int add_export(struct dst_handle *dst, unsigned int disk)
{
	DST_OPTS(dst_export_opts, opts, .shared = disk == SHARED);
	const char *device = stack_start(dst, disk_attached(disk));
	char name[16], listen[32];
	struct dst_export_spec *spec;
	int err;

	if (!device)
		return 0;
	snprintf(name, sizeof(name), "d%u", disk);
	snprintf(listen, sizeof(listen), "dst://%s", address(machine_of(disk)));
	err = dst_export_spec__new(dst, name, device, &opts, &spec);
	if (err)
		return err;
	err = dst_export_spec__add_listen(spec, listen);
	if (!err)
		err = dst_export_spec__allow(spec, allowed_peers());
	if (!err)
		err = dst_export__add(dst, spec);
	dst_export_spec__free(spec);
	return err;
}

static int seen(const struct dst_export_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 1;
}

/* One that is being removed has its name until that is done. */
int exports_add(struct dst_handle *dst, unsigned int m)
{
	double limit = now() + 100;
	unsigned int disk;
	char name[16];
	int err = 0;

	if (is_server(m)) {
		server_start(m);
		return 0;
	}
	for (disk = m; disk < DISKS; disk += MACHINES) {
		snprintf(name, sizeof(name), "d%u", disk);
		while ((err = add_export(dst, disk)) == -EEXIST &&
		       dst_export__for_each(dst, name, seen, NULL) != 1 && now() < limit)
			sleep_until(now() + 0.1);
		if (err && err != -EEXIST)
			return err;
	}
	return now() < limit ? 0 : err;
}

void exports_remove(struct dst_handle *dst, unsigned int m, int signal)
{
	unsigned int disk;
	char name[16];

	if (is_server(m)) {
		server_stop(m, signal);
		return;
	}
	for (disk = m; disk < DISKS; disk += MACHINES) {
		snprintf(name, sizeof(name), "d%u", disk);
		dst_export__remove(dst, name);
		stack_stop(dst, disk_attached(disk));
	}
}

static int nothing(const struct dst_volume_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 0;
}

void machine_init(u64 seed)
{
	unsigned int sectors = (volume.mebibytes << 11) + RESERVED_SECTORS, m, disk;
	u64 random = random_start(seed, 1006);

	for (disk = 0; disk < DISKS; disk++)
		disk_command(disk, "add %u %d",
			     (disk == WITNESS ? WITNESS_SECTORS : sectors) +
				     (volume.extra[disk] << 11) + stacked * RESERVED_SECTORS,
			     volume.cache);
	for (disk = 0; disk < SHARED && seed >= FIRST_RACK_SEED; disk++) {
		const struct model *model = model_draw(&random);

		say("disk %u is %s", disk, model->name);
		model_apply(model, disk);
	}
	for (m = 0; m < MACHINES; m++) {
		machine_enter(m);
		machines[m].dst = dst_handle__new();
		/* Its socket is made now, here. */
		if (!machines[m].dst ||
		    dst_volume__for_each(machines[m].dst, NULL, nothing, NULL) ||
		    key_load(machines[m].dst) || exports_add(machines[m].dst, m))
			fail("machine %u: %s", m, dst_handle__error(machines[m].dst));
	}
}

static void update_links(unsigned int m)
{
	unsigned int other;

	for (other = 0; other < MACHINES; other++) {
		if (other == m)
			continue;
		link_update(m, other);
		link_update(other, m);
	}
}

void machine_isolate(unsigned int m, bool cut)
{
	for (unsigned int other = 0; other < MACHINES; other++) {
		links[m][other].cut = cut && other != m;
		links[other][m].cut = cut && other != m;
	}
	update_links(m);
}

/* What a machine without power has no more. */
static void take_apart(unsigned int m)
{
	struct dst_handle *dst;
	unsigned int disk;

	machine_enter(m);
	dst = dst_handle__new();
	/* These volumes go first, because their users wait for the requests that they hold. */
	for (disk = m; disk < DISKS; disk += MACHINES)
		stack_stop(dst, disk);
	volume_kill(dst, 0, 0);
	shared_stop(dst);
	exports_remove(dst, m, SIGKILL);
	_exit(0);
}

void machine_off(unsigned int m)
{
	unsigned int disk;

	machines[m].on = false;
	machines[m].lives++;
	update_links(m);
	operator_dies(m);
	for (disk = m; disk < DISKS; disk += MACHINES)
		disk_command(disk, "off 50");
	undertakers[m] = fork();
	if (!undertakers[m])
		take_apart(m);
}

int machine_boot(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	(void)unused;
	return exports_add(dst, m);
}

static void wait_for_undertaker(unsigned int m)
{
	double limit = now() + 100;

	while (!operator_is_dead(m) ||
	       waitpid(undertakers[m], NULL, WNOHANG) != undertakers[m]) {
		if (now() > limit)
			finding("machine %u had no power, and its volume or exports do not end",
				m);
		sleep_until(now() + 0.1);
	}
}

void machine_on(unsigned int m)
{
	unsigned int disk;

	wait_for_undertaker(m);
	/* Once more: a command that was killed may have made a volume after the first time. */
	undertakers[m] = fork();
	if (!undertakers[m])
		take_apart(m);
	wait_for_undertaker(m);
	for (disk = m; disk < DISKS; disk += MACHINES)
		disk_command(disk, "on");
	machines[m].wants_boot = true;
	machines[m].on = true;
	update_links(m);
}

static bool has_command(unsigned int m)
{
	return operator_runs_on(m, BOOT) || operator_runs_on(m, RESTART);
}

bool machine_exports(unsigned int m)
{
	return machines[m].on && !machines[m].wants_boot && !has_command(m) &&
	       !operator_runs_on(m, PAUSE);
}

bool machine_has_hung_disk(unsigned int m)
{
	unsigned int disk;

	for (disk = m; disk < DISKS; disk += MACHINES)
		if (disk_hangs(disk))
			return true;
	return false;
}

bool machines_are_good(void)
{
	unsigned int i;

	for (i = 0; i < MACHINES * MACHINES; i++)
		if (!link_is_good(i / MACHINES, i % MACHINES) || !machine_exports(i % MACHINES) ||
		    !disk_is_good(i % DISKS))
			return false;
	return true;
}

void machines_watch(void)
{
	unsigned int m;

	servers_watch();
	for (m = 0; m < MACHINES; m++) {
		if (!machines[m].on || !machines[m].wants_boot || has_command(m))
			continue;
		machines[m].wants_boot = false;
		operator_does(m, BOOT, machine_boot, m, 0);
	}
}
