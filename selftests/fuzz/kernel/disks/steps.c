// SPDX-License-Identifier: GPL-2.0
/*
 * Uses a volume whose disks are forged. Each command and each request may fail, or wait for a node.
 * But an assembly must end by itself, and all else with a forced stop.
 */
#include <dst/dst.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "disks.h"

#define NR_VOLUMES	7
#define EXPORTED	6	/* this volume has failover, and exports as its nodes */
#define STEP_BYTES	(4 + sizeof(struct args))

/* A step that runs in a thread. */
struct job {
	pthread_t thread;
	bool ended;
	enum verb verb;
	u8 disks;
	struct args args;
};

static struct job jobs[MAX_STEPS];
static int volume = -1, fds[NR_VOLUMES * NR_DISKS];
static u32 nr_jobs, faulty;

static void tell_disk(u32 disk, const char *verb, u64 a, u64 b)
{
	static int fd;

	fd = fd ?: open("/sys/module/simdisk/parameters/command", O_WRONLY | O_CLOEXEC);
	MUST(dprintf(fd, "%u %s %lu %lu", volume * NR_DISKS + disk, verb, a, b) > 0);
}

static int start(struct dst_handle *dst, const struct job *job)
{
	u8 flags = job->args.what;

	DST_OPTS(dst_recovery_cost, cost);
	DST_OPTS(dst_volume_assemble_opts, opts, .cost = &cost, .force_quorum = flags & 1,
		 .accept_data_loss = flags & 2, .dry_run = flags & 4,
		 .without_journal = (flags & 10) == 10, .unattended = flags >= 240);
	struct dst_volume_spec *spec;
	char where[32];
	int err;

	MUST(!dst_volume_spec__new(dst, "v", NULL, NULL, &spec));
	for (u32 i = 0; i < NR_DISKS; i++) {
		if (volume == EXPORTED)
			sprintf(where, i ? "dst://127.0.0.1/e%u" : "export:e%u", i);
		else
			sprintf(where, "/dev/sim%u", volume * NR_DISKS + i);
		MUST(!(job->disks >> i & 1) || !dst_volume_spec__add_node(spec, where, NULL));
	}
	err = job->verb == ATTACH ? dst_volume__attach(dst, spec, NULL) :
				    dst_volume__assemble(dst, spec, &opts);
	dst_volume_spec__free(spec);
	return err;
}

static int on_node(const struct dst_node_info *info, void *arg) { return 0; }
static int on_range(const struct dst_range_info *info, void *arg) { return 0; }
static int on_map(const struct dst_map_info *info, void *arg) { return 0; }

static int on_volume(const struct dst_volume_info *info, void *size)
{
	*(u64 *)size = info->size;
	return 0;
}

static int open_volume(void)
{
	glob_t devices;
	int fd;

	if (glob("/dev/dst[0-9]*", 0, NULL, &devices))
		return -1;
	fd = open(*devices.gl_pathv, O_RDWR | O_DIRECT | O_CLOEXEC);
	globfree(&devices);
	return fd;
}

static int use(struct dst_handle *dst, struct args a)
{
	static alignas(4096) char in[1 << 16], out[1 << 16] = "data";
	u64 size = 0, range[2] = { a.index % 4 << 20, 2 << 20 };
	int fd, err = dst_volume__for_each(dst, "v", on_volume, &size);

	if (err)
		return err;
	dst_node__for_each(dst, "v", on_node, NULL);
	dst_range__for_each(dst, "v", on_range, NULL);
	dst_lost_extent__for_each(dst, "v", on_map, NULL);
	dst_volume__map(dst, "v", 0, on_map, NULL);
	fd = open_volume();
	for (u32 i = 0; i < 2; i++) {
		(void)!pread(fd, in, sizeof(in), i ? size - sizeof(in) : *range);
		if (!(a.what >> i & 1))
			(void)!pwrite(fd, out, 512 << (a.value + 3) % 8, i ? size - 4096 : *range);
	}
	if (a.what & 4)
		ioctl(fd, a.what & 8 ? BLKZEROOUT : BLKDISCARD, range);
	fsync(fd);
	return close(fd);
}

static int command(struct dst_handle *dst, struct args a)
{
	DST_OPTS(dst_volume_scrub_opts, scrub, .repair = a.how & 1);
	DST_OPTS(dst_volume_resize_opts, resize, .size = (1 + a.value % 12) << 20, .shrink = true);
	DST_OPTS(dst_node_remove_opts, removal, .accept_data_loss = true);
	DST_OPTS(dst_node_replace_opts, replace, .overwrite = true, .accept_data_loss = true);
	char last[32];

	sprintf(last, "/dev/sim%u", (volume + 1) * NR_DISKS - 1);
	switch (a.what % 8) {
	case 0:
		return dst_volume__scrub(dst, "v", &scrub);
	case 1:
		return dst_volume__resize(dst, "v", &resize);
	case 2:
		return dst_volume__rebalance(dst, "v", NULL);
	case 3:
		return dst_volume__clear(dst, "v");
	case 4:
		return dst_node__remove(dst, "v", a.index % NR_DISKS, &removal);
	case 5:
		return dst_node__replace(dst, "v", a.index % NR_DISKS, last, &replace);
	case 6:
		return dst_node__add(dst, "v", last, NULL, NULL);
	default:
		return dst_node__resolve(dst, "v", a.index % NR_DISKS);
	}
}

static void *run_job(void *arg)
{
	const struct job *job = arg;

	DST_OPTS(dst_volume_stop_opts, stop, .force = job->args.what & 1);
	struct dst_handle *dst = dst_handle__new();
	int err;

	if (job->verb == ASSEMBLE || job->verb == ATTACH)
		err = start(dst, job);
	else if (job->verb == USE)
		err = use(dst, job->args);
	else if (job->verb == SUSPEND)
		err = dst_node__suspend(dst, "v", job->args.index % NR_DISKS);
	else if (job->verb == RESUME)
		err = dst_node__resume(dst, "v", job->args.index % NR_DISKS);
	else if (job->verb == COMMAND)
		err = command(dst, job->args);
	else
		err = dst_volume__stop(dst, "v", &stop);
	if (getenv("FUZZ_LOG"))
		fprintf(stderr, "verb %u: %s\n", job->verb, err ? dst_handle__error(dst) : "done");
	dst_handle__free(dst);
	return NULL;
}

static bool has_ended(struct job *job, u64 patience_us)
{
	struct timespec end;
	u64 ns;

	clock_gettime(CLOCK_REALTIME, &end);
	ns = end.tv_nsec + 1000 * patience_us;
	end = (struct timespec) { end.tv_sec + ns / 1000000000, ns % 1000000000 };
	job->ended = job->ended || !pthread_timedjoin_np(job->thread, NULL, &end);
	return job->ended;
}

/* Some steps do not wait for their job. So a disk can change between two reads. */
static void start_job(struct job *job)
{
	MUST(!pthread_create(&job->thread, NULL, run_job, job));
	has_ended(job, job->args.how >= 224 ? job->args.value * 20 :
		       job->verb == ASSEMBLE ? 200000000 : 1000000);
}

static void change_disk(u32 disk, enum verb verb, struct args a)
{
	u32 parts[] = { DST_DISK_UNUSED_SECTOR, DST_DISK_BITMAP_SECTOR, DST_DISK_MAP_SECTOR,
			DST_DISK_META_SECTORS };
	u64 bad = 0;

	if (verb == FAULT && a.what % 4 < 2) {
		tell_disk(disk, a.what % 4 ? "fail" : "hang", 1 + a.how % 3, parts[a.index % 4]);
		faulty |= 1 << disk;
	} else if (verb == FAULT) {
		bad = parts[a.index % 4] + a.value % 8 * DST_DISK_META_SECTORS;
	} else if (!(faulty >> disk & 1)) {
		bad = forge(fds[volume * NR_DISKS + disk], verb, a);
	}
	if (bad)
		tell_disk(disk, "bad", bad, DST_DISK_ROW);
}

static void restore_disks(void)
{
	char path[32];

	for (u32 i = 0, nr = volume * NR_DISKS; i < NR_DISKS; i++, nr++) {
		sprintf(path, "/dev/sim%u", nr);
		fds[nr] = fds[nr] ?: open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
		MUST(fds[nr] > 0);
		tell_disk(i, "restore", 0, 0);
	}
}

static void take_step(const struct step *step)
{
	struct job job = { .verb = step->verb % NR_VERBS, .disks = step->options };

	memcpy(&job.args, step->data, step->len < sizeof(job.args) ? step->len : sizeof(job.args));
	if (volume < 0) {
		volume = step->verb % NR_VOLUMES;
		restore_disks();
	} else if (job.verb == WAIT) {
		usleep(job.args.value == 255 ? 70000000 : job.args.value * 50000);
	} else if (job.verb > FAULT) {
		jobs[nr_jobs] = job;
		start_job(&jobs[nr_jobs++]);
	} else {
		for (u32 i = 0; i < NR_DISKS; i++)
			if (job.disks >> i & 1)
				change_disk(i, job.verb, job.args);
	}
}

static void end(void)
{
	struct job stop = { .verb = STOP, .args.what = 1 }, *job;

	for (u32 i = 0; faulty && i < NR_DISKS; i++) {
		tell_disk(i, "hang", 0, 0);
		tell_disk(i, "fail", 0, 0);
	}
	if (faulty)
		sleep(1);
	for (job = jobs; job < jobs + nr_jobs; job++)
		MUST(job->verb > ATTACH || has_ended(job, 200000000));
	run_job(&stop);
	for (job = jobs; job < jobs + nr_jobs; job++)
		MUST(has_ended(job, 200000000));
	MUST(open_volume() < 0);
	nr_jobs = 0;
	faulty = 0;
	volume = -1;
}

/* Most new steps forge all disks alike, before the volume starts. Those get furthest. */
static size_t mutate_once(u8 *data, size_t size, size_t room)
{
	u8 verb = random() % 4 ? random() % FAULT : random() % NR_VERBS;
	u8 step[STEP_BYTES] = { verb, random() % 3 ? 0xf : random(), sizeof(struct args), 0,
				random(), random(), random(), random() };
	size_t nr = size / STEP_BYTES, at = nr > 1 ? (1 + random() % (nr - 1)) * STEP_BYTES : 0;

	if (at && (nr > 20 || size + STEP_BYTES > room || random() % 6 == 0)) {
		memmove(data + at, data + at + STEP_BYTES, size - at - STEP_BYTES);
		return size - STEP_BYTES;
	}
	if (at && random() % 5 == 0) {
		data[at + (random() % 5 ? 4 + random() % 4 : 1)] = random();
		return size;
	}
	if (at && verb < FAULT && random() % 3)
		at = STEP_BYTES;
	memmove(data + at + STEP_BYTES, data + at, size - at);
	memcpy(data + at, step, STEP_BYTES);
	return size + STEP_BYTES;
}

/* An assembly costs as much as dozens of forgeries. */
static size_t mutate(u8 *data, size_t size, size_t room)
{
	for (u32 n = 1 + random() % 5; n; n--)
		size = mutate_once(data, size, room);
	return size;
}

const struct subject disks = { "disks", 25, NULL, take_step, end, mutate };
