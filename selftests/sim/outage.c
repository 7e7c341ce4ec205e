// SPDX-License-Identifier: GPL-2.0
/*
 * sim: short outages of two copies and a witness, with the default timeouts. The other scenarios
 * write densely and accept any wait. Here few blocks change, and the oracle knows the times:
 * - Writes wait less than 2 s for a silent copy, which is in sync within 5 s after its return.
 * - No copy is given up while the witness is silent too, or after 5 s of packet loss.
 * - A resync misses no block.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim.h"

#define MEBIBYTES 16
#define BLOCKS_EACH (SLOT / BLOCK_BYTES) /* of an extent */
#define MAX_CHANGES 16
#define FAR 1 /* the disk and the machine of the copy that has the faults */
#define TICK 0.05

enum verb { WRITE, ZERO, DISCARD };

struct change {
	enum verb verb;
	u64 range[2]; /* offset and length, in bytes */
	u8 fill;
};

static u64 random_state;
static u8 *expected;
static bool was_given_up; /* the far copy, since the outage began */
static bool was_dropped; /* it was out of service */

static unsigned int pick(u64 limit)
{
	return draw(&random_state, limit);
}

static struct status look(void)
{
	volume.status = volume_status((unsigned int)volume.home);
	was_given_up |= volume.status.outdated & BIT(FAR);
	was_dropped |= !(volume.status.in_sync & BIT(FAR));
	return volume.status;
}

static void watch_until(double when)
{
	while (now() < when) {
		sleep_until(now() + TICK < when ? now() + TICK : when);
		look();
	}
}

static void expect_in_sync(double seconds)
{
	double limit = now() + seconds;

	while ((look().in_sync & volume_copies()) != volume_copies()) {
		if (now() > limit)
			finding("the copies are not in sync after %.0f s", seconds);
		sleep_until(now() + TICK);
	}
}

/* ---- the load ---- */

static struct change draw_write(unsigned int extent)
{
	u64 block = (u64)extent * BLOCKS_EACH + pick(BLOCKS_EACH - 4);

	return (struct change){ WRITE, { block * BLOCK_BYTES, (1 + pick(4)) * BLOCK_BYTES },
				(u8)(1 + pick(255)) };
}

static struct change draw_change(unsigned int extent)
{
	struct change change = draw_write(extent);

	if (!pick(2))
		return change;
	change.verb = pick(3) ? DISCARD : ZERO;
	change.fill = 0;
	/* DST may ignore a smaller discard. */
	if (change.verb == DISCARD || pick(2)) {
		change.range[0] = (u64)extent * SLOT;
		change.range[1] = SLOT;
	}
	return change;
}

/* Returns how long it took. */
static double apply(int fd, const struct change *change)
{
	static void *buf;
	size_t bytes = change->range[1];
	double begin = now();
	bool failed;

	buf = buf ?: device_buffer(SLOT);
	if (change->verb == WRITE)
		failed = pwrite(fd, memset(buf, change->fill, bytes), bytes,
				(off_t)change->range[0]) != (ssize_t)bytes;
	else
		failed = ioctl(fd, change->verb == ZERO ? BLKZEROOUT : BLKDISCARD, change->range);
	if (failed)
		finding("a request at byte %llu fails: %s", change->range[0], strerror(errno));
	return now() - begin;
}

/* Applies the changes in a new process. One that takes @limit seconds is a finding. */
static pid_t load_begin(const struct change *changes, unsigned int nr, double limit)
{
	unsigned int i;
	pid_t pid;
	int fd;

	for (i = 0; i < nr; i++)
		memset(expected + changes[i].range[0], changes[i].fill, changes[i].range[1]);
	pid = fork();
	if (pid)
		return pid;
	fd = device_open(volume_device(&volume.status), O_RDWR);
	for (i = 0; i < nr; i++)
		if (apply(fd, &changes[i]) >= limit)
			finding("a request has waited for more than %.0f s", limit);
	_exit(0);
}

static void load_end(pid_t pid)
{
	int status;

	while (waitpid(pid, &status, WNOHANG) != pid)
		watch_until(now() + TICK);
	if (status)
		_exit(HISTORY_VIOLATED);
}

static pid_t write_somewhere(double limit)
{
	struct change change = draw_write(pick(MEBIBYTES));

	return load_begin(&change, 1, limit);
}

/* ---- the outages ---- */

static void lose_packets(unsigned int percent)
{
	unsigned int home = (unsigned int)volume.home;

	links[home][FAR].loss = percent;
	links[FAR][home].loss = percent;
	link_update(home, FAR);
	link_update(FAR, home);
}

/* The changes meet in two extents, so that a region gets several kinds. */
static void copy_falls_silent(void)
{
	unsigned int nr = 2 + pick(MAX_CHANGES - 1), first = pick(MEBIBYTES - 1), i;
	double end = now() + 2 + pick(1000) / 1000.0;
	struct change changes[MAX_CHANGES];
	pid_t load;

	say("the copy is silent for %.1f s, and misses %u changes", end - now(), nr);
	for (i = 0; i < nr; i++)
		changes[i] = draw_change(first + pick(2));
	machine_isolate(FAR, true);
	load = load_begin(changes, nr, 2);
	watch_until(end);
	machine_isolate(FAR, false);
	load_end(load);
	expect_in_sync(5);
}

static void expect_patience(unsigned int m, double seconds, const bool *is_impatient)
{
	pid_t load;

	machine_isolate(m, true);
	load = write_somewhere(60);
	watch_until(now() + seconds);
	if (*is_impatient)
		finding("the copy was given up within %.1f s", seconds);
	machine_isolate(m, false);
	load_end(load);
}

/* Any link counts as lost after 3 s without an answer, and its last PING may be 1 s old. */
static void primary_is_cut_off(void)
{
	double seconds = 1.4 + pick(500) / 1000.0;

	say("the primary is cut off for %.1f s", seconds);
	expect_patience((unsigned int)volume.home, seconds, &was_dropped);
}

static int see_loss(const struct dst_node_info *info, void *arg)
{
	(void)arg;
	return info->index == FAR && info->packet_loss;
}

static bool reports_loss(void)
{
	return dst_node__for_each(machines[volume.home].dst, VOLUME, see_loss, NULL) == 1;
}

static void link_loses_packets(void)
{
	unsigned int percent = 2 + pick(4);

	say("the link to the copy loses %u %% of the packets", percent);
	lose_packets(percent);
	/* Until DST has counted some losses, three of them in a row look like a dead machine. */
	for (double end = now() + 5; now() < end && !reports_loss();)
		load_end(write_somewhere(60));
	expect_in_sync(10);
	was_given_up = false;
	for (double end = now() + 30; now() < end;)
		load_end(write_somewhere(60));
	if (was_given_up)
		finding("the copy was given up");
	if (reports_loss()) {
		say("now the copy is silent");
		expect_patience(FAR, 2.5, &was_given_up);
	}
	lose_packets(0);
	/* DST forgets the losses only while packets pass. */
	for (double limit = now() + 600; reports_loss(); load_end(write_somewhere(60)))
		if (now() > limit)
			finding("DST still reports lost packets");
}

static int see_far_leg(const struct dst_map_info *info, void *arg)
{
	for (unsigned int i = 0; i < info->nr_legs; i++)
		if (info->legs[i]->node == FAR)
			*(u64 *)arg = info->legs[i]->sector;
	return 0;
}

/* As a thin disk may do when it fails to copy a chunk. */
static void write_spoils_its_chunk(void)
{
	struct change change = draw_write(pick(MEBIBYTES));
	u64 beside = (change.range[0] ^ 8 * BLOCK_BYTES) >> SECTOR_SHIFT, sector = 0;

	say("the copy fails a write, which spoils a block beside it");
	load_end(load_begin(&change, 1, 2));
	if (dst_volume__map(machines[volume.home].dst, VOLUME, beside, see_far_leg, &sector))
		finding("sector %llu has no place", beside);
	disk_command(FAR, "fail 2 %u", data_start());
	disk_command(FAR, "garble %llu", data_start() + sector);
	load_end(load_begin(&change, 1, 60));
	disk_command(FAR, "fail 0");
	operator_did((unsigned int)volume.home, "node resume", node_resume, FAR, 0);
}

/* ---- the check ---- */

static bool is_scrubbing(void)
{
	look();
	return volume.status.info.scrub_done < volume.status.info.scrub_total;
}

static void check_data(void)
{
	size_t bytes = (size_t)MEBIBYTES * SLOT;
	static u8 *found;
	int fd;

	expect_in_sync(120);
	if (operator_did((unsigned int)volume.home, "volume scrub", volume_scrub, 0, 0))
		finding("no scrub begins");
	for (double limit = now() + 120; is_scrubbing(); sleep_until(now() + TICK))
		if (now() > limit)
			finding("the scrub does not end");
	if (volume.status.info.scrub_errors || volume.status.repaired[FAR])
		finding("the resync has missed a block");
	found = found ?: device_buffer(bytes);
	fd = device_open(volume_device(&volume.status), O_RDONLY);
	if (pread(fd, found, bytes, 0) != (ssize_t)bytes || memcmp(found, expected, bytes))
		finding("the volume has other data than was written");
	close(fd);
	kernel_check();
}

static void create_volume(u64 seed)
{
	unsigned int home = pick(2) * 2; /* machine 2 has no copy */

	volume = (struct volume){ .nr_disks = 2, .disks = { 0, FAR }, .witness = true,
				  .mebibytes = MEBIBYTES, .cache = pick(2), .home = (int)home };
	machine_init(seed);
	create_with_dstctl("");
	expected = memset(get_memory(NULL, MEBIBYTES * SLOT), 0, MEBIBYTES * SLOT);
	expect_in_sync(120);
}

void outages_run(u64 seed, unsigned int rounds)
{
	static void (*const outages[])(void) = {
		copy_falls_silent,  copy_falls_silent,	copy_falls_silent,
		primary_is_cut_off, link_loses_packets, write_spoils_its_chunk,
	};

	random_state = random_start(seed, 1010);
	create_volume(seed);
	for (unsigned int round = 0; round < rounds; round++) {
		for (unsigned int i = pick(8); i; i--)
			load_end(write_somewhere(2));
		/* DST is slow to take back a copy that has often failed. */
		sleep_until(now() + 90 + pick(1000) / 1000.0);
		was_given_up = false;
		was_dropped = false;
		outages[pick(ARRAY_SIZE(outages))]();
		check_data();
	}
}
