// SPDX-License-Identifier: GPL-2.0
/* sim: the volume, which machine has it, and the load on it. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim.h"

struct volume volume;

static struct load {
	pid_t pid;
	int m;
	unsigned int life; /* of the machine */
} load, joined;

#define FAULTS "/sys/kernel/debug/dst/faults"

/* In this list: */
#define INTENT 0
#define REGION 4

/* Fault points: where the module waits for so many milliseconds, if it is not 0. */
static struct delay {
	const char *name;
	unsigned int ms;
} delays[] = {
	{ "intent_ms", 0 }, { "commit_before_ms", 0 }, { "commit_after_ms", 0 },
	{ "lost_ms", 0 },   { "region_ms", 0 },
};

/* Most scenarios have one or two, which let many things happen at that point. */
static void draw_delays(u64 random)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(delays); i++) {
		if (random_next(&random) % 4)
			continue;
		/* In five seconds a node can be lost and return: while a region is copied, say. */
		delays[i].ms = i == REGION ? 320U << random_next(&random) % 5 :
					     20U << random_next(&random) % 7;
		say("%s is %u", delays[i].name, delays[i].ms);
	}
}

static void set_delays(void)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(delays); i++)
		if (delays[i].ms)
			shell("for f in " FAULTS "/*/%s; do echo %u > $f; done", delays[i].name,
			      delays[i].ms);
}

void volume_slow_resync(unsigned int ms)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(delays); i++)
		delays[i].ms = i == REGION ? ms : 0;
	shell("for f in " FAULTS "/*/*_ms; do echo 0 > $f; done");
}

bool volume_copies_region(const struct status *status)
{
	char path[PATH_MAX], device[PATH_MAX];
	int waiting = 0;
	FILE *file;

	/* Each write would wait, too. */
	if (!delays[REGION].ms || delays[INTENT].ms)
		return false;
	/* Several machines may have the volume, so the folder has the kernel's name for it. */
	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", status->info.major,
		 status->info.minor);
	if (!realpath(path, device))
		return false;
	snprintf(path, sizeof(path), FAULTS "/%.16s/waiting", basename(device));
	file = fopen(path, "r");
	if (file && fscanf(file, "%d", &waiting) != 1)
		waiting = 0;
	if (file)
		fclose(file);
	return waiting > 0;
}

void volume_draw(u64 seed)
{
	u64 random = random_start(seed, 1000);
	unsigned int i;

	volume.policy = random_next(&random) % 8 ? "mirror" :
			random_next(&random) % 2 ? "linear" :
						   "stripe";
	volume.nr_disks = 2 + random_next(&random) % 2;
	for (i = 0; i < volume.nr_disks; i++)
		volume.disks[i] = i;
	volume.witness = volume.nr_disks == 2 && random_next(&random) % 4;
	volume.min_copies = random_next(&random) % 4 ? 1 : 2;
	volume.checksum = !(random_next(&random) % 4);
	volume.connections = 1 + random_next(&random) % 3;
	volume.cache = random_next(&random) % 2;
	volume.home = (int)(random_next(&random) % MACHINES);
	volume.writers = 1 + random_next(&random) % 5;
	volume.flush_every = 1U << random_next(&random) % 5;
	switch (random_next(&random) % 4) {
	case 0:
		/* Long timeouts, or the defaults. */
		volume.io_timeout_ms = seed % 4 < 2 ? 30000 : 0;
		volume.grace_ms = volume.io_timeout_ms ?: 5000;
		break;
	case 1:
		volume.grace_ms = 3000;
		volume.io_timeout_ms = 5000;
		break;
	default:
		volume.grace_ms = 1000;
		volume.io_timeout_ms = 3000;
	}
	if (strcmp(volume.policy, "mirror")) {
		volume.witness = false;
		volume.min_copies = 1;
		volume.nr_disks -= seed % 2;
	}
	say("%s of %u disks%s%s%s, min_copies %u, %u connections, grace %u ms, timeout %u ms on %d",
	    volume.policy, volume.nr_disks, volume.witness ? " and a witness" : "",
	    volume.cache ? " with caches" : "", volume.checksum ? ", by digests" : "",
	    volume.min_copies, volume.connections, volume.grace_ms, volume.io_timeout_ms,
	    volume.home);
	draw_delays(random);
	random = random_start(seed, 1001);
	volume.discards = !(random_next(&random) % 4) && !strcmp(volume.policy, "mirror");
	if (volume.discards)
		say("the load includes discards");
	stacked = !(random_next(&random) % 6);
	if (stacked)
		say("each export serves a linear volume on its disk");
}

const char *where(unsigned int m, unsigned int disk)
{
	static char text[64];

	if (machine_of(disk) == m)
		snprintf(text, sizeof(text), "export:d%u", disk);
	else
		snprintf(text, sizeof(text), "dst://%s/d%u", address(machine_of(disk)), disk);
	return text;
}

static int spec_new(struct dst_handle *dst, unsigned int m, bool create,
		    struct dst_volume_spec **spec)
{
	DST_OPTS(dst_volume_opts, opts, .connections = volume.connections,
		 .io_timeout_ms = volume.io_timeout_ms, .has_grace = true,
		 .grace_ms = volume.grace_ms, .checksum = volume.checksum);
	DST_OPTS(dst_node_opts, witness, .witness = create);
	unsigned int i;
	int err;

	err = dst_volume_spec__new(dst, VOLUME, create ? volume.policy : NULL, &opts, spec);
	for (i = 0; i < volume.nr_disks && !err; i++)
		err = dst_volume_spec__add_node(*spec, where(m, volume.disks[i]), NULL);
	if (!err && volume.witness)
		err = dst_volume_spec__add_node(*spec, where(m, WITNESS), &witness);
	if (!err && create && volume.min_copies > 1)
		err = dst_volume_spec__add_param(*spec, "min_copies", volume.min_copies);
	return err;
}

static int create(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	struct dst_volume_spec *spec = NULL;
	int err = spec_new(dst, m, true, &spec);

	(void)unused;
	if (!err)
		err = dst_volume__create(dst, spec);
	return err;
}

void volume_create(void)
{
	unsigned int m = (unsigned int)volume.home;

	operator_does(m, "volume create", create, m, 0);
	while (operator_busy())
		sleep_until(now() + 0.05);
	if (!volume_status(m).there)
		finding("there is no volume");
}

/* Retries like dst.service: nodes may not be reachable yet. */
int volume_assemble(struct dst_handle *dst, unsigned int m, unsigned int takeover)
{
	DST_OPTS(dst_volume_assemble_opts, opts, .takeover = takeover);
	char said[512] = "";
	unsigned int n;
	int err = 0;

	for (n = 0; n < 80; n++) {
		struct dst_volume_spec *spec = NULL;

		err = spec_new(dst, m, false, &spec);
		if (!err)
			err = dst_volume__assemble(dst, spec, &opts);
		if (!err)
			return 0;
		if (strcmp(said, dst_handle__error(dst))) {
			snprintf(said, sizeof(said), "%s", dst_handle__error(dst));
			say("    machine %u, volume assemble: %s", m, said);
		}
		dst_volume_spec__free(spec);
		sleep_until(now() + 2);
	}
	return err;
}

int volume_stop(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	int err, n;

	(void)a;
	(void)b;
	/* The load may need some time to close it. */
	for (n = 0; n < 200; n++) {
		err = dst_volume__stop(dst, VOLUME, NULL);
		if (err != -EBUSY)
			break;
		sleep_until(now() + 0.5);
	}
	return err;
}

int volume_kill(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return stop_by_force(dst, VOLUME);
}

struct status volume_status(unsigned int m)
{
	return status_of(machines[m].dst, VOLUME);
}

/* ---- load ---- */

/* In bytes: a range in two regions, after the one of the history. */
#define DISCARD_LENGTH 8192
#define DISCARD_START ((3 << 20) - DISCARD_LENGTH / 2)

/* Writes and discards that range in turn. The check is that the copies are equal in the end. */
static void *write_and_discard(void *unused)
{
	u64 range[] = { DISCARD_START, DISCARD_LENGTH }, random = random_start(opt.seed, 100);
	void *data = memset(device_buffer(DISCARD_LENGTH), 0xd5, DISCARD_LENGTH);
	int fd = device_open(opt.device, O_RDWR);
	unsigned int n;

	/* It ends early, so later requests do not hide a difference. */
	for (n = 1 + random_next(&random) % 6; n; n--) {
		if (pwrite(fd, data, DISCARD_LENGTH, DISCARD_START) < 0)
			break;
		sleep_until(now() + (double)(random_next(&random) % 12000) / 1000);
		if (ioctl(fd, BLKDISCARD, range))
			break;
	}
	return unused;
}

static void load_start(struct load *l, int m, const struct status *status, bool join)
{
	const char *device = volume_device(status), *log = HISTORY_LOG;
	static uint64_t runs, first_size;
	pthread_t thread;

	set_delays();
	l->m = m;
	l->life = machines[m].lives;
	/* The range of the history stays when the volume grows. */
	if (!runs++)
		first_size = status->info.size;
	l->pid = fork();
	if (l->pid)
		return;
	opt.device = device;
	opt.logs = &log;
	opt.nr_logs = 1;
	opt.seed = runs;
	opt.writers = volume.writers;
	opt.readers = 1;
	opt.fua = 10;
	opt.flush_every = volume.flush_every;
	opt.pause = 150 * volume.writers;
	opt.max = 64;
	opt.join = join;
	/* What it writes after an error must be there, too. One that nothing explains ends it. */
	opt.errors = volume.errors ? 3 : 0;
	opt.size = first_size >> SECTOR_SHIFT;
	if (volume.discards) {
		opt.size = DISCARD_START >> SECTOR_SHIFT;
		if (pthread_create(&thread, NULL, write_and_discard, NULL))
			fail("no more threads");
	}
	_exit(command_write());
}

/* Returns whether it has ended. An error that nothing explains is a finding. */
static bool ended(struct load *l)
{
	int status;

	if (!l->pid || waitpid(l->pid, &status, WNOHANG) != l->pid)
		return false;
	l->pid = 0;
	if (status && !volume.errors && l->life == machines[l->m].lives && l->m == volume.home)
		finding("a request failed on machine %d", l->m);
	return true;
}

/* No load runs. The history learns of the loss here, because it may have had no flush since. */
void volume_confirm_loss(void)
{
	FILE *log;

	if (dst_volume__clear(machines[volume.home].dst, VOLUME))
		return;
	say("the volume reports lost writes");
	if (!volume.errors)
		finding("a loss that nothing explains");
	log = fopen(HISTORY_LOG, "a");
	if (!log)
		fail("%s: %s", HISTORY_LOG, strerror(errno));
	fprintf(log, "\nE 0 0 %d\n", EIO);
	fclose(log);
}

void load_watch(void)
{
	struct status status;

	ended(&load);
	ended(&joined);
	/* After a takeover from a machine that still runs, both machines have a load. */
	if (joined.pid || (load.pid && load.m == volume.home) || !machines[volume.home].on)
		return;
	status = volume_status((unsigned int)volume.home);
	if (status.there && status.info.writes_lost && !load.pid)
		volume_confirm_loss();
	if (status.there && status.info.state != DST_VOLUME_STATE_FENCED)
		load_start(load.pid ? &joined : &load, volume.home, &status, load.pid);
}

int node_resume(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__resume(dst, VOLUME, node);
}

int volume_resume(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__resume(dst, VOLUME);
}

void nodes_resume(void)
{
	static double last;
	struct status status;
	unsigned int m = (unsigned int)volume.home, i;

	if (operator_busy() || now() < last + 5)
		return;
	last = now();
	status = volume_status(m);
	if (status.there && status.info.state == DST_VOLUME_STATE_SUSPENDED)
		operator_does(m, "volume resume", volume_resume, 0, 0);
	for (i = 0; i < status.nr_nodes; i++) {
		if (status.states[i] == DST_NODE_STATE_FAILED ||
		    status.states[i] == DST_NODE_STATE_SUSPENDED)
			operator_does(m, "node resume", node_resume, i, 0);
	}
}

static void stop_one(struct load *l)
{
	double limit = now() + 100;

	if (l->pid)
		kill(l->pid, SIGTERM);
	while (l->pid && !ended(l)) {
		if (now() > limit)
			finding("a request hangs on machine %d", l->m);
		nodes_resume();
		sleep_until(now() + 0.1);
	}
}

bool load_runs_on(unsigned int m)
{
	return (load.pid && load.m == (int)m) || (joined.pid && joined.m == (int)m);
}

void load_leave(void)
{
	if (load.pid)
		kill(load.pid, SIGTERM);
	if (joined.pid)
		kill(joined.pid, SIGTERM);
}

void load_stop(void)
{
	stop_one(&load);
	stop_one(&joined);
}
