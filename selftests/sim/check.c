// SPDX-License-Identifier: GPL-2.0
/* sim: the checks at the end of a round. */
#include <errno.h>
#include <fcntl.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim.h"

static void wait_for_commands(void)
{
	while (operator_busy())
		sleep_until(now() + 0.1);
}

static int force(struct dst_handle *dst, unsigned int m, unsigned int unused)
{
	int err = volume_kill(dst, 0, 0);

	(void)unused;
	return err ? err : volume_assemble(dst, m, true);
}

/* Assembles the volume if it is not there, or fenced. */
static void have_volume(void)
{
	struct status status;
	unsigned int m;

	wait_for_commands();
	/* A takeover leaves the old one behind. */
	for (m = 0; m < MACHINES; m++)
		if ((int)m != volume.home && volume_status(m).there)
			operator_did(m, "volume stop --force", volume_kill, 0, 0);
	status = volume_status((unsigned int)volume.home);
	if (status.there && status.info.state != DST_VOLUME_STATE_FENCED)
		return;
	volume.crashed = true;
	operator_does((unsigned int)volume.home, "volume assemble", force,
		      (unsigned int)volume.home, 0);
	wait_for_commands();
	if (!volume_status((unsigned int)volume.home).there)
		finding("the volume can't be assembled, though all nodes are there");
}

static bool in_sync(const struct status *status)
{
	unsigned int i;

	for (i = 0; i < status->nr_nodes; i++)
		if (status->states[i] != DST_NODE_STATE_IN_SYNC)
			return false;
	return status->there && status->info.state == DST_VOLUME_STATE_ACTIVE &&
	       !status->info.dirty && status->info.scrub_done >= status->info.scrub_total;
}

void wait_until_in_sync(void)
{
	unsigned int m = (unsigned int)volume.home, n;
	struct status status;

	for (n = 0; n < 600; n++) {
		status = volume_status(m);
		if (in_sync(&status))
			return;
		nodes_resume();
		sleep_until(now() + 0.5);
	}
	finding("the volume is not in sync 300 s after the last event");
}

/* ---- what is on it ---- */

/* Runs a command of history in its own process: it uses static variables and may call exit(). */
static int history(int (*command)(void))
{
	int status;
	pid_t pid = fork();

	if (!pid) {
		dup2(STDOUT_FILENO, STDERR_FILENO);
		status = command();
		fflush(stdout);
		_exit(status);
	}
	waitpid(pid, &status, 0);
	return status;
}

/* FNV-1a of the log so far: two runs of a seed must print the same. */
static u64 log_hash(void)
{
	static u64 hash = 0xcbf29ce484222325ULL;
	FILE *log = fopen(HISTORY_LOG, "r");
	int c;

	while (log && (c = getc(log)) != EOF)
		hash = (hash ^ (u64)c) * 0x100000001b3ULL;
	if (log)
		fclose(log);
	return hash;
}

static bool log_has(char entry)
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

/* Each flush after a lost cache must report that, and none after the operator has confirmed it. */
static void check_sync(const char *device)
{
	bool lost = volume_status((unsigned int)volume.home).info.writes_lost;
	int fd = open(device, O_RDWR | O_CLOEXEC);

	if (lost && (!fdatasync(fd) || !fdatasync(fd)))
		finding("a flush succeeds, although writes are lost");
	volume_confirm_loss();
	if (fdatasync(fd))
		finding("a flush fails: %s", strerror(errno));
	close(fd);
}

static void check_history(const char *device)
{
	static const char *log = HISTORY_LOG;

	check_sync(device);
	/* Writes that were not flushed may be lost only after a crash or a reported error. */
	opt.flushed = volume.cache && (volume.crashed || log_has('E'));
	if (!log_has('A') || (opt.flushed && !log_has('G'))) {
		say("nothing was written");
		return;
	}
	opt.device = device;
	opt.logs = &log;
	opt.nr_logs = 1;
	opt.settle = HISTORY_LOG ".settled";
	if (history(command_check))
		finding("the volume does not hold what was written");
	rename(HISTORY_LOG ".settled", HISTORY_LOG);
	volume.errors = false;
	volume.crashed = false;
}

static void check_copies(uint64_t bytes)
{
	char first[32], other[32];
	unsigned int i;

	snprintf(first, sizeof(first), "/dev/sim%u", volume.disks[0]);
	opt.device = first;
	opt.other = other;
	opt.offset = data_start();
	for (i = 1; i < volume.nr_disks; i++) {
		snprintf(other, sizeof(other), "/dev/sim%u", volume.disks[i]);
		opt.size = bytes >> SECTOR_SHIFT;
		if (history(command_compare))
			finding("the copies on disks %u and %u differ", volume.disks[0],
				volume.disks[i]);
	}
	opt.offset = 0;
	opt.size = 0;
}

static regex_t complaints;
static int kernel_log;

void kernel_listen(const char *regex)
{
	if (regcomp(&complaints, regex, REG_EXTENDED | REG_NOSUB))
		fail("no regular expression: %s", regex);
	kernel_log = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	/* Skip the messages of the boot. */
	if (kernel_log < 0 || lseek(kernel_log, 0, SEEK_END) < 0)
		fail("/dev/kmsg: %s", strerror(errno));
}

/* Reads new lines of the kernel's log. */
static void check_kernel(void)
{
	char line[4096];
	ssize_t len;

	while ((len = read(kernel_log, line, sizeof(line) - 1)) > 0 ||
	       (len < 0 && errno == EPIPE)) {
		if (len < 0)
			continue;
		line[len] = 0;
		if (!regexec(&complaints, line, 0, NULL, 0))
			finding("the kernel complains: %s", line);
	}
}

void check_all(unsigned int round)
{
	struct status status;
	unsigned int disk;
	u64 hash;

	say("round %u: all events have ended", round);
	have_volume();
	load_stop();
	wait_until_in_sync();
	status = volume_status((unsigned int)volume.home);
	hash = log_hash();
	check_history(volume_device(&status));
	if (!strcmp(volume.policy, "mirror"))
		check_copies(status.info.size);
	check_kernel();
	/* Not after each round: a rollback is to lose a round of writes, too. */
	for (disk = 0; round % 2 && disk < DISKS; disk++)
		disk_command(disk, "save");
	say("round %u: good; hash of all I/O: %016llx", round, hash);
}
