// SPDX-License-Identifier: GPL-2.0
/*
 * sim: takes snapshots of the disks at random times after a quiesce, also long after its end. Each
 * one that "dstctl node probe" accepts must hold what the history had written at that quiesce.
 *
 * "dstctl node clone" makes a volume of it, on a machine of its own, while the scenario goes on. A
 * disk with only some extents needs the last snapshots of the others for that.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dst_disk.h"
#include "sim.h"

#define LOG HISTORY_LOG ".instant"
#define NAME "clone"
#define UUID "c10ec10e-0000-4000-8000-000000000001"

/* The last quiesce. The process of its command sets this. */
static struct {
	struct dst_quiesce_point instant; /* generation 0: there is nothing to check */
	bool flushed; /* writes that were not flushed may have been lost before */
	unsigned int taken; /* disks that have a snapshot since then */
	double next; /* time of the next snapshots */
	double pause; /* at most, until those after them */
} *last;

static u64 random_state;
static struct side_check check;

void snapshots_init(u64 seed)
{
	unsigned int disk;

	last = mmap(NULL, sizeof(*last), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (last == MAP_FAILED)
		fail("no memory for the snapshots");
	random_state = random_start(seed, 4000);
	for (disk = 0; disk < SHARED; disk++) {
		disk_command(SNAPSHOT(disk), "add 1 0");
		disk_command(SNAPSHOT(disk), "off 0");
		disk_command(RESTORED(disk), "add 1 0");
		disk_command(RESTORED(disk), "delay 10 100");
	}
}

/* ---- the event ---- */

static int quiesce(struct dst_handle *dst, unsigned int ms, unsigned int unused)
{
	DST_OPTS(dst_quiesce_point, instant);
	int err = dst_volume__quiesce(dst, VOLUME, ms, &instant);
	bool flushed = history_is_flushed_only();
	struct status status;

	(void)unused;
	if (err || !log_has(flushed ? 'G' : 'A') || !log_has('A') ||
	    shell("cp " HISTORY_LOG " " LOG ".%llu", (u64)instant.generation))
		return err;
	/* If it still lasts, that copy of the log has no later write. */
	status = status_of(dst, VOLUME);
	if (status.info.quiesce_ms && status.info.generation == instant.generation)
		*last = (typeof(*last)){ instant, flushed, 0, now(), 1 };
	return 0;
}

static int resume(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	(void)a;
	(void)b;
	return dst_volume__resume(dst, VOLUME, 0, NULL);
}

bool quiesce_begins(struct event *e)
{
	unsigned int ms = 1000 + e->a % 9000;

	say("%u: the volume is quiesced for up to %u ms", e->id, ms);
	return on_home("volume quiesce", quiesce, ms);
}

/* The operator forgets each third one. */
void quiesce_ends(struct event *e)
{
	if (e->b % 3)
		on_home("volume resume", resume, 0);
}

/* ---- the check, in a process of its own ---- */

static char devices[MAX_DISKS][32];

/* Gives a snapshot a device that can be written. Returns true if it belongs to the quiesce. */
static bool restore(struct dst_handle *dst, unsigned int disk, u64 generation)
{
	disk_command(RESTORED(disk), "off 0");
	disk_command(RESTORED(disk), "clone %u 0", SNAPSHOT(disk));
	disk_command(RESTORED(disk), "on");
	snprintf(devices[disk], sizeof(devices[disk]), "%s", stack_start(dst, RESTORED(disk)));
	return !shell("eval $(dstctl node probe %s); [ \"$DST_STATE$DST_GENERATION\" = %s%llu ]",
		      devices[disk], "quiesced", generation);
}

/* The check uses static variables, so each one needs a new process. */
static bool holds_history(void)
{
	pid_t pid = fork();
	int status;

	if (pid)
		return waitpid(pid, &status, 0) == pid && !status;
	status = command_check();
	fflush(stdout);
	_exit(status);
}

static void check_clone(struct dst_handle *dst, unsigned int disks)
{
	struct dst_volume_spec *spec = NULL;
	int err = dst_volume_spec__new(dst, NAME, NULL, NULL, &spec);
	struct status status;
	unsigned int disk;

	for (disk = 0; disk < SHARED && !err; disk++)
		if (disks & BIT(disk))
			err = dst_volume_spec__add_node(spec, devices[disk], NULL);
	if (err || dst_volume__assemble(dst, spec, NULL))
		finding("the snapshots of disks %#x do not start: %s", disks,
			dst_handle__error(dst));
	dst_volume_spec__free(spec);
	status = status_of(dst, NAME);
	opt.device = volume_device(&status);
	if (!holds_history())
		finding("the snapshots of disks %#x lack the data of their quiesce", disks);
	say("    the snapshots of disks %#x have the data of their quiesce", disks);
	stop_by_force(dst, NAME);
}

/* Checks the clone of all copies of the quiesce, if each has a snapshot that belongs to it. */
static void check_together(struct dst_handle *dst, const struct dst_quiesce_point *instant,
			   unsigned int taken)
{
	unsigned int disks = 0, copies = 0, disk, n;
	char numbers[64] = "";

	for (n = 0; n < 8 * sizeof(instant->copies); n++)
		if (instant->copies[n / 8] & BIT(n % 8))
			sprintf(strchr(numbers, 0), copies++ ? ",%u" : "%u", n);
	for (disk = 0; disk < SHARED && count(taken) >= copies; disk++)
		if (taken & BIT(disk) && restore(dst, disk, instant->generation))
			disks |= BIT(disk);
	if (count(disks) < copies)
		return;
	for (disk = 0; disk < SHARED; disk++)
		if (disks & BIT(disk) &&
		    shell("dstctl node clone %s --name " NAME " --uuid " UUID " --nodes %s %s",
			  devices[disk], numbers, "> /dev/null"))
			finding("the snapshot of disk %u can't be cloned", disk);
	check_clone(dst, disks);
}

static void check_snapshots(typeof(*last) known, unsigned int fresh)
{
	struct dst_handle *dst = side_machine();
	char path[64];
	const char *log = path;
	bool together = parity.data;
	unsigned int disk;

	snprintf(path, sizeof(path), LOG ".%llu", (u64)known.instant.generation);
	opt = (struct options){ .logs = &log, .nr_logs = 1, .show = 20, .flushed = known.flushed };
	for (disk = 0; disk < SHARED && !together; disk++) {
		if (!(fresh & BIT(disk)))
			continue;
		if (!restore(dst, disk, known.instant.generation))
			say("    the snapshot of disk %u is not accepted", disk);
		else if (shell("dstctl node clone %s --name " NAME " >/dev/null 2>&1",
			       devices[disk]))
			together = true;
		else
			check_clone(dst, BIT(disk));
		stack_stop(dst, RESTORED(disk));
	}
	if (together)
		check_together(dst, &known.instant, known.taken);
	for (disk = 0; disk < SHARED; disk++)
		stack_stop(dst, RESTORED(disk));
}

/* ---- the watch ---- */

/* A snapshot without this generation in either superblock is not worth its time. */
static bool has_generation(unsigned int disk, u64 generation)
{
	union {
		struct dst_disk_super super;
		char sectors[4096];
	} buf;
	off_t sector = data_start() - DATA_START;
	bool has = false;
	char path[64];
	int fd, copy;

	snprintf(path, sizeof(path), "/sys/kernel/debug/simdisk/%u/contents", disk);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		fail("%s: %s", path, strerror(errno));
	for (copy = 0; copy < DST_DISK_COPIES; copy++, sector += DST_DISK_SUPER_SECTORS)
		has |= pread(fd, &buf, sizeof(buf), sector << SECTOR_SHIFT) == sizeof(buf) &&
		       le64toh(buf.super.gen.index) == generation;
	close(fd);
	return has;
}

void snapshots_watch(void)
{
	unsigned int fresh = 0, disk;
	typeof(*last) known;

	if (oracle_excuse() || oracle_may_lose_sectors())
		last->instant.generation = 0;
	if (side_check_runs(&check, "a snapshot") || !last->instant.generation ||
	    now() < last->next)
		return;
	last->next = now() + last->pause * (double)(random_next(&random_state) % 100) / 100;
	last->pause *= 3;
	for (disk = 0; disk < SHARED; disk++) {
		/* With parity, a clone needs many disks. */
		if (random_next(&random_state) % (parity.data ? 8 : 2) == 1 || disk == WITNESS ||
		    !has_generation(disk, last->instant.generation))
			continue;
		/* A snapshot need not have what is in the cache. */
		disk_command(SNAPSHOT(disk), "clone %u 50", disk);
		fresh |= BIT(disk);
	}
	last->taken |= fresh;
	known = *last;
	if (!fresh || !side_check_fork(&check))
		return;
	check_snapshots(known, fresh);
	_exit(0);
}
