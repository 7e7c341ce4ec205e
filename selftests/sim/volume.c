// SPDX-License-Identifier: GPL-2.0
/* sim: the volume, which machine has it, and the load on it. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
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
	bool died;
} load, joined;

static double orphaned; /* when a load last died; 0 after its writes */
static uint64_t used_size; /* the range of the history may stay when the volume grows */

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
		/* A move waits after each run, and a pass of "random" must end within a minute. */
		if (i == REGION && parity.data)
			delays[i].ms /= 2 * parity.data;
		say("%s is %u", delays[i].name, delays[i].ms);
	}
}

static void set_delays(void)
{
	char path[PATH_MAX];
	glob_t folders;
	size_t i, k;

	glob(FAULTS "/*", 0, NULL, &folders);
	for (i = 0; i < ARRAY_SIZE(delays); i++) {
		for (k = 0; delays[i].ms && k < folders.gl_pathc; k++) {
			snprintf(path, sizeof(path), "%s/%s", folders.gl_pathv[k], delays[i].name);
			put(path, "%u\n", delays[i].ms);
		}
	}
	globfree(&folders);
}

bool volume_has_delays(void)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(delays); i++)
		if (delays[i].ms > 200)
			return true;
	return false;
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

/* Half of the volumes with three votes have failover, and half of those are shared. */
static void draw_failover(u64 seed)
{
	u64 random = random_start(seed, 1002);

	if (!(volume_is_mirror() || volume.moves) || count(volume_members()) < 3 ||
	    random_next(&random) % 2)
		return;
	volume.failover_ms = random_next(&random) % 2 ? 10000 : 15000;
	volume.shared = random_next(&random) % 2;
	if (volume.shared)
		volume.home %= volume.nr_disks < 3 ? (int)volume.nr_disks : 3;
	say("failover after %u ms%s", volume.failover_ms, volume.shared ? ", shared" : "");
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
	random_next(&random); /* unused: each seed keeps its scenario */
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
	if (parity.data)
		parity_draw(seed);
	else
		change_draw(seed);
	say("%s of %u disks%s%s, min_copies %u, %u connections, grace %u ms, timeout %u ms on %d",
	    volume.policy, volume.nr_disks, volume.witness ? " and a witness" : "",
	    volume.cache ? " with caches" : "",
	    volume.min_copies, volume.connections, volume.grace_ms, volume.io_timeout_ms,
	    volume.home);
	draw_delays(random);
	random = random_start(seed, 1001);
	volume.discards = random_next(&random) % 4 < (volume.moves ? 3 : volume_is_mirror());
	if (volume.discards)
		say("the load includes discards");
	stacked = !(random_next(&random) % (parity.data ? 24 : 6));
	if (stacked)
		say("each export serves a linear volume on its disk");
	volume.data_digest = !(random_next(&random) % (parity.data ? 16 : 4));
	if (!volume.moves)
		volume.mebibytes = random_next(&random) % 6 ? 4 : 16;
	draw_failover(seed);
	say("%u MiB on a disk%s", volume.mebibytes, volume.data_digest ? ", data digests" : "");
}

bool volume_is_mirror(void)
{
	return !volume.moves && (!strcmp(volume.policy, "mirror") || volume.write_behind);
}

bool volume_has_cache(void)
{
	return !parity.data && (volume.cache || volume.paged);
}

unsigned int volume_copies(void)
{
	unsigned int disks = 0, i;

	for (i = 0; i < volume.nr_disks; i++)
		disks |= BIT(volume.disks[i]);
	return disks;
}

unsigned int volume_members(void)
{
	return volume_copies() | (volume.witness ? BIT(WITNESS) : 0);
}

double volume_patience(void)
{
	unsigned int ms = 2 * ((volume.io_timeout_ms ?: 7000) + volume.grace_ms), i;

	/* With min_copies, requests wait for a resync. */
	for (i = 0; i < ARRAY_SIZE(delays); i++)
		ms += delays[i].ms * (i == REGION ? 2 * (volume.moves ? map.nr : volume.mebibytes) :
						    10);
	/* A claim that fails is repeated after some seconds. */
	return 40 + (ms + 3 * volume.failover_ms) / 1000.0;
}

const char *where(unsigned int m, unsigned int disk)
{
	static char text[64];

	if (machine_of(disk) != m)
		return remote_name(machine_of(disk), disk);
	snprintf(text, sizeof(text), "export:d%u", disk);
	return text;
}

unsigned int zone_of(unsigned int disk)
{
	if (volume.zones)
		return 1 + machine_of(disk);
	return volume.far ? 1 + !!(volume.far & BIT(machine_of(disk))) : 0;
}

int volume_spec_new(struct dst_handle *dst, unsigned int m, unsigned int disks, enum start how,
		    struct dst_volume_spec **spec)
{
	bool create = how == TO_CREATE;

	/* An assembly needs the timeout before it has read a superblock. */
	DST_OPTS(dst_volume_opts, opts, .connections = volume.connections,
		 .io_timeout_ms = how == TO_ATTACH ? 0 : volume.io_timeout_ms, .has_grace = create,
		 .grace_ms = volume.grace_ms,
		 .data_digest = create && volume.data_digest, .shared = create && volume.shared,
		 .failover_ms = create ? volume.failover_ms : 0,
		 .key = keyed && !create ? KEY : NULL,
		 .checksums = create && !checksums ? DST_OFF : DST_KEEP,
		 .size = create ? (u64)volume.size << 20 : 0);
	DST_OPTS(dst_node_opts, witness, .witness = create);
	DST_OPTS(dst_node_opts, node);
	unsigned int i;
	int err;

	err = dst_volume_spec__new(dst, VOLUME, create ? volume.policy : NULL, &opts, spec);
	for (i = 0; i < volume.nr_disks && !err; i++) {
		node.zone = create ? zone_of(volume.disks[i]) : 0;
		if (disks & BIT(volume.disks[i]))
			err = dst_volume_spec__add_node(*spec, where(m, volume.disks[i]), &node);
	}
	if (!err && disks & BIT(WITNESS))
		err = dst_volume_spec__add_node(*spec, where(m, WITNESS), &witness);
	if (!err && create && volume.min_copies > 1)
		err = dst_volume_spec__add_param(*spec, "min_copies", volume.min_copies);
	if (!err && create && parity.data)
		err = dst_volume_spec__add_param(*spec, "data", parity.data) ?:
		      dst_volume_spec__add_param(*spec, "parity", parity.spare);
	if (!err && create && volume.copies)
		err = dst_volume_spec__add_param(*spec, "copies", volume.copies);
	if (!err && create && !strcmp(volume.policy, "spread"))
		err = dst_volume_spec__add_param(*spec, "heal", volume.heal);
	if (!err && create && !strcmp(volume.policy, "sites"))
		err = dst_volume_spec__add_param(*spec, "backlog", BACKLOG);
	if (!err && create && volume.write_behind && !strcmp(volume.policy, "random"))
		err = dst_volume_spec__add_param(*spec, "write_behind", 1);
	return err;
}

void disks_enlarge(void)
{
	unsigned int disk;

	for (disk = 0; disk < DISKS; disk++)
		disk_command(disk, "grow 2048");
}

void stacks_enlarge(void)
{
	unsigned int disk;

	for (disk = 0; stacked && disk < SHARED; disk++) {
		machine_enter(machine_of(disk));
		stack_tend(dst_handle__new(), disk, 0);
	}
	machine_enter((unsigned int)volume.home);
}

/* Only the policy knows how much room it needs. So the disks grow until they are just enough. */
static int create(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	struct dst_volume_spec *spec = NULL;
	int err = volume_spec_new(dst, m, volume_members(), TO_CREATE, &spec);
	unsigned int grown = 0;

	(void)unused;
	if (err)
		return err;
	while ((err = dst_volume__create(dst, spec)) == -ENOSPC && grown++ < 2 * volume.size) {
		disks_enlarge();
		stacks_enlarge();
	}
	return err;
}

void volume_create(void)
{
	unsigned int m = (unsigned int)volume.home;

	if (operator_did(m, "volume create", create, m, 0))
		finding("there is no volume");
	claims[m].has_volume = true;
	used_size = volume_status(m).info.size;
}

void create_with_dstctl(const char *options)
{
	unsigned int m = (unsigned int)volume.home;
	char nodes[3][64];

	for (unsigned int i = 0; i < 3; i++)
		snprintf(nodes[i], sizeof(nodes[i]), "%s", where(m, i < 2 ? i : WITNESS));
	machine_enter(m);
	if (shell("dstctl volume create " VOLUME
		  " --policy mirror --checksums %s %s '%s' '%s' --witness '%s'",
		  checksums ? "on" : "off", options, nodes[0], nodes[1], nodes[2]))
		finding("there is no volume");
}

u64 volume_row(const struct dst_volume_info *info)
{
	return (u64)(parity.data ?: info->columns) * SLOT;
}

u64 volume_used(void)
{
	return used_size;
}

void volume_use_all(void)
{
	if (volume.moves)
		used_size = volume.status.info.size;
}

off_t volume_free_block(void)
{
	return (off_t)(volume.moves ? cold_bytes() : used_size - 4096);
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

static void choose_requests(void)
{
	opt.writers = volume.writers;
	opt.readers = 1;
	opt.fua = 10;
	opt.flush_every = volume.flush_every;
	opt.pause = (parity.data ? 600 : 150) * volume.writers;
	/* With parity, some loads have writes that cover all columns. */
	opt.max = parity.data && !((opt.seed + volume.writers) % 6) ? 192 * parity.data : 64;
	if (volume.bursts) {
		/* This is half as much again as a backlog takes. */
		opt.min = 1024;
		opt.max = 1024;
		opt.writes = 3 * BACKLOG / 2 / (opt.max << SECTOR_SHIFT) / volume.writers;
		opt.pause = 10;
	}
	if (volume.hurries) {
		opt.readers = 2;
		opt.pause = parity.data ? 400 : 100;
	}
	if (volume.rushes) {
		opt.writers += 4;
		opt.writes = 12;
		opt.pause = 20;
	}
}

static void load_start(struct load *l, int m, const struct status *status, bool join)
{
	const char *device = volume_device(status), *log = HISTORY_LOG;
	static uint64_t runs;
	pthread_t thread;

	set_delays();
	l->m = m;
	l->life = machines[m].lives;
	l->died = false;
	runs++;
	l->pid = fork();
	if (l->pid) {
		volume.bursts = false;
		volume.rushes = false;
		return;
	}
	opt.device = device;
	opt.logs = &log;
	opt.nr_logs = 1;
	opt.seed = runs;
	choose_requests();
	opt.join = join;
	/* What it writes after an error must be there, too. One that nothing explains ends it. */
	opt.errors = volume.errors ? 3 : 0;
	opt.offset = cold_bytes() >> SECTOR_SHIFT;
	opt.size = ((u64)volume_free_block() >> SECTOR_SHIFT) - opt.offset;
	if (volume.moves) {
		opt.offset += 4096 >> SECTOR_SHIFT;
		opt.size = (used_size >> SECTOR_SHIFT) - opt.offset;
		if (volume.discards)
			opt.discard = volume_row(&status->info) >> SECTOR_SHIFT;
	} else if (volume.discards) {
		opt.size = (DISCARD_START >> SECTOR_SHIFT) - opt.offset;
		if (pthread_create(&thread, NULL, write_and_discard, NULL))
			fail("no more threads");
	}
	if (checksums && pthread_create(&thread, NULL, cold_read_at_random, NULL))
		fail("no more threads");
	_exit(command_write());
}

bool log_has(char entry)
{
	FILE *log = fopen(HISTORY_LOG, "r");
	char line[4096];
	bool has = false;

	while (log && !has && fgets(line, sizeof(line), log))
		has = *line == entry;
	if (log)
		fclose(log);
	return has;
}

bool history_is_flushed_only(void)
{
	return volume_has_cache() && !volume.shared && (volume.crashed || log_has('E'));
}

/* Tells the history of a lost cache, because the load may have had no flush since. */
static void log_loss(void)
{
	FILE *log;

	/* Nothing was written since the volume was erased, and a log must begin with a header. */
	if (access(HISTORY_LOG, F_OK))
		return;
	log = fopen(HISTORY_LOG, "a");
	if (!log)
		fail("%s: %s", HISTORY_LOG, strerror(errno));
	fprintf(log, "\nE 0 0 %d\n", EIO);
	fclose(log);
}

/* Returns true if the machine may have lost its device. That of a shared volume stays. */
static bool may_fail(int m, const struct status *status)
{
	if (volume.shared)
		return false;
	if (volume.failover_ms)
		return m != volume.home || standby_may_have_stepped_down();
	return m != volume.home || (is_fenced(status) && oracle_may_be_fenced());
}

/* Returns whether it has ended. An error that nothing explains is a finding. */
static bool ended(struct load *l)
{
	struct status status_now;
	bool refused;
	int status;

	if (!l->pid || waitpid(l->pid, &status, WNOHANG) != l->pid)
		return false;
	refused = cold_was_refused(l->pid);
	l->pid = 0;
	if (l->died)
		orphaned = now();
	/* It was asked to stop before it had begun. */
	if (l->died || (WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM))
		return true;
	status_now = volume_status((unsigned int)l->m);
	/* A stop makes the volume forget the loss. */
	if (operator_runs_on((unsigned int)l->m, STOP) &&
	    (status_now.there ? status_now.info.writes_lost : volume.errors))
		log_loss();
	/* Nobody confirms a loss on an old primary, and its load may have had no flush since. */
	else if (l->m != volume.home && status_now.there && status_now.info.writes_lost &&
		 volume.errors)
		log_loss();
	if ((status || refused) && !volume.errors && l->life == machines[l->m].lives &&
	    !may_fail(l->m, &status_now))
		finding("a request failed on machine %d", l->m);
	return true;
}

static void assess_loss(void)
{
	say("the volume reports lost writes");
	if (!volume.errors || parity.data)
		finding("a loss that nothing explains");
	log_loss();
}

/* No load runs. */
void volume_confirm_loss(void)
{
	if (!dst_volume__clear(machines[volume.home].dst, VOLUME))
		assess_loss();
}

void volume_begin_stop(void)
{
	unsigned int m = (unsigned int)volume.home;

	load_leave();
	/* A stop makes the volume forget the loss. If a load still writes, ended() logs it. */
	if (!load_runs_on(m) && volume_status(m).info.writes_lost)
		assess_loss();
	operator_does(m, STOP, volume_stop, 0, 0);
}

void load_abandon(unsigned int m)
{
	struct load *both[] = { &load, &joined };
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(both); i++) {
		if (!both[i]->pid || both[i]->m != (int)m)
			continue;
		kill(both[i]->pid, SIGKILL);
		both[i]->pid = 0;
	}
}

/*
 * The primary may still have writes of a standby whose device ends. The load must not log that they
 * have failed, because the history then knows that they can no longer land.
 */
void load_dies(unsigned int m)
{
	struct load *both[] = { &load, &joined };
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(both) && volume.shared; i++) {
		if (!both[i]->pid || both[i]->m != (int)m)
			continue;
		kill(both[i]->pid, SIGKILL);
		both[i]->died = true;
	}
}

/* Returns the number in that column of a file in the folder of a disk. */
static unsigned int read_number(const char *folder, const char *name, unsigned int column)
{
	unsigned int numbers[2] = { 0 };
	char path[PATH_MAX];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	file = fopen(path, "re");
	if (file && fscanf(file, "%u %u", &numbers[0], &numbers[1]) < 1)
		fail("%s has no number", path);
	if (file)
		fclose(file);
	return numbers[column];
}

/* A primary ends the writes of a standby that has died. It has them on its hidden disk. */
static bool has_orphans(void)
{
	unsigned int writes = 0;
	glob_t disks;
	size_t i;

	/* Some may still be on a slow link. */
	if (!orphaned || now() < orphaned + 1)
		return orphaned;
	glob("/sys/block/dst*", 0, NULL, &disks);
	for (i = 0; i < disks.gl_pathc; i++)
		if (read_number(disks.gl_pathv[i], "hidden", 0))
			writes += read_number(disks.gl_pathv[i], "inflight", 1);
	globfree(&disks);
	if (!writes)
		orphaned = 0;
	return writes;
}

/*
 * Two machines write to a shared volume. A run of the history may begin only when no write of an
 * earlier one can land, and it has room for one run that joins it.
 */
static void watch_both(void)
{
	static unsigned int turn;
	static bool alone;
	unsigned int m = ++turn % MACHINES;
	struct status status;

	if (volume.idle || joined.pid || (load.pid && (!alone || load.m == (int)m)) ||
	    !machines[m].on || operator_runs_on(m, FORK))
		return;
	status = volume_status(m);
	if (!status.info.major || !status.info.has_primary ||
	    (!load.pid && (!volume.status.there || oracle_may_refuse() || has_orphans())))
		return;
	if (volume.status.info.writes_lost && !load.pid)
		volume_confirm_loss();
	alone = !load.pid;
	load_start(alone ? &load : &joined, (int)m, &status, !alone);
}

void load_watch(void)
{
	const struct status *status = &volume.status;

	ended(&load);
	ended(&joined);
	if (volume.shared) {
		watch_both();
		return;
	}
	if (volume.idle || !status->there || is_fenced(status) ||
	    load_runs_on((unsigned int)volume.home))
		return;
	/* After a takeover from a machine that still runs, both have a load. The log knows two. */
	if (joined.pid) {
		load_abandon((unsigned int)joined.m);
		load_abandon((unsigned int)load.m);
	}
	if (status->info.writes_lost && !load.pid)
		volume_confirm_loss();
	load_start(load.pid ? &joined : &load, volume.home, status, load.pid);
}

int node_resume(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__resume(dst, VOLUME, number_of(dst, node));
}

int volume_scrub(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__scrub(dst, VOLUME, NULL);
}

bool load_runs_on(unsigned int m)
{
	return (load.pid && load.m == (int)m) || (joined.pid && joined.m == (int)m);
}

bool load_runs(void)
{
	return load.pid || joined.pid;
}

void load_leave(void)
{
	if (load.pid)
		kill(load.pid, SIGTERM);
	if (joined.pid)
		kill(joined.pid, SIGTERM);
}
