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

#define STEP 0.5 /* seconds between two looks at the volume */
#define BLOCK 4096
#define NOTICE 60 /* seconds in which a dead disk must be noticed */
#define STALLS 6 /* so often a link that flaps may stall writes */
#define SCRUBS 8 /* in a row, at most */
#define HOLD_DOWN 480 /* the longest time for which DST keeps an unsteady node out */

/* Waits for the commands that no fault can hold up. operator.c limits their time. */
static void wait_for_commands(void)
{
	double limit = now() + 30;

	while (operator_busy() > home_is_claimed() && (now() < limit || !events_staying())) {
		repair_nodes(false);
		if (now() > limit && oracle_may_refuse())
			return;
		pass_time(STEP);
	}
}

/* ---- service ---- */

static double time_for_bad_blocks(void)
{
	return oracle_has_spots() || damage_may_hinder() ? NOTICE : 0;
}

/* Writes a block and reads it, in a process of its own. */
static pid_t probe_start(void)
{
	const char *device = volume_device(&volume.status);
	pid_t pid = fork();
	void *buf;
	int fd;

	if (pid)
		return pid;
	buf = memset(device_buffer(BLOCK), 0, BLOCK);
	fd = open(device, O_RDWR | O_DIRECT);
	_exit(pwrite(fd, buf, BLOCK, volume_free_block()) != BLOCK ||
	      pread(fd, buf, BLOCK, volume_free_block()) != BLOCK);
}

/* The probe uses only one extent. A node that is missing may have the last copy of another one. */
static bool has_all_extents(void)
{
	unsigned int e;

	for (e = 0; e < map.nr && volume.moves; e++)
		if (!extent_copies(&map.extents[e], volume.status.in_sync))
			return false;
	return true;
}

/* Returns true if the volume serves, and all requests of the load have ended. */
static bool probe(pid_t *pid)
{
	static int machine;
	int status;

	/* On a shared volume, it waits for as long as its machine is cut off. */
	if (machine != volume.home)
		*pid = 0;
	machine = volume.home;
	if (!volume.status.there || home_is_claimed() || load_runs_on((unsigned int)volume.home))
		return false;
	if (!*pid)
		*pid = probe_start();
	if (waitpid(*pid, &status, WNOHANG) != *pid)
		return false;
	*pid = 0;
	return !status && has_all_extents();
}

/*
 * Returns true when the volume serves. Returns false if it has not done so for @seconds, and need
 * not. With @repair, the operator replaces the disks that are destroyed.
 */
static bool wait_for_service(double seconds, bool repair)
{
	double limit = now() + seconds, owed_since = now();
	bool again = false;
	const char *why;
	pid_t pid = 0;

	while (!probe(&pid)) {
		why = oracle_may_refuse();
		if (why)
			owed_since = now();
		if (why && now() > limit) {
			say("the volume does not serve, and need not: %s", why);
			return false;
		}
		if (now() > owed_since + volume_patience() + time_for_bad_blocks())
			finding("the volume does not serve, although disks %#x are healthy",
				oracle_healthy());
		if (now() > owed_since + volume_patience() / 2 && oracle_holding_reads() &&
		    !again) {
			say("a read may wait for a local disk that hangs; new requests must not");
			load_abandon((unsigned int)volume.home);
			again = true;
			pid = 0;
		}
		repair_nodes(repair);
		/* After a recovery, an extent may have fewer holders than min_copies. */
		if (repair && oracle_excuse())
			repair_pass();
		pass_time(STEP);
	}
	return true;
}

/* No load runs, so only a heartbeat can find a dead disk. */
static void wait_for_dead_disks(void)
{
	/* With a long timeout, DST waits so long for the heartbeat. */
	double limit = now() + NOTICE + (volume.io_timeout_ms > 7000 ? 10 : 0);
	unsigned int dead = 0, disk;

	for (disk = 0; disk < SHARED; disk++)
		if (disk_is_dead(disk) || !machines[machine_of(disk)].on)
			dead |= BIT(disk);
	while ((dead &= volume.status.in_sync | volume.status.write_behind) &&
	       !oracle_may_refuse()) {
		if (now() > limit)
			finding("disks %#x are dead, and still in use after a minute", dead);
		/* The copy that must take their place may be suspended. */
		repair_nodes(false);
		pass_time(STEP);
	}
}

/* R9 holds while a minority is faulty, too. */
static void wait_for_healthy_nodes(void)
{
	double begin = now();
	unsigned int late;

	while ((late = oracle_healthy() & ~volume.status.complete & ~volume.status.distant) &&
	       !oracle_may_refuse()) {
		if (now() > begin + 300 + HOLD_DOWN)
			finding("disks %#x are healthy, and do not get in sync", late);
		repair_nodes(false);
		pass_time(now() > begin + 60 ? 2 : STEP);
	}
}

/* A volume does not read a node that the operator has suspended there. */
static void resume_nodes(unsigned int m, const struct status *status)
{
	unsigned int i;

	for (i = 0; i < status->nr_nodes; i++)
		if (status->states[i] == DST_NODE_STATE_SUSPENDED)
			operator_did(m, "node resume", node_resume, i, 0);
}

/* An old primary must end by itself when it can read the later record. */
static void stop_old_primaries(void)
{
	double limit = now() + volume_patience();
	unsigned int m;

	for (m = 0; m < MACHINES; m++) {
		struct status status;

		while ((int)m != volume.home && claims[m].has_volume) {
			status = volume_status(m);
			if (is_fenced(&status) || oracle_may_refuse() ||
			    !(status.located & volume.status.in_sync))
				operator_did(m, KILL, volume_kill, 0, 0);
			else if (now() > limit)
				finding("the old primary on machine %u is not fenced", m);
			else
				resume_nodes(m, &status);
			repair_nodes(false);
			pass_time(STEP);
		}
	}
}

static bool is_ready(unsigned int m)
{
	struct status status = volume_status(m);

	/* The device of a standby grows within seconds. The next load may use all of it. */
	if (status.info.major && volume_device_size(&status) < volume.status.info.size)
		return false;
	return is_server(m) || status.there ||
	       (status.info.attached && status.info.has_primary && !load_runs_on(m));
}

/* Each other machine must stand by again, with the whole size, and its requests must have ended. */
static void wait_for_standbys(void)
{
	double limit = now() + volume_patience();
	unsigned int m;

	for (m = 0; m < MACHINES && volume.failover_ms; m++)
		for (; !is_ready(m); pass_time(STEP))
			if (now() > limit)
				finding("machine %u does not stand by again", m);
}

static bool is_in_sync(const struct status *status)
{
	return status->there && status->complete == volume_members() && !status->lagging &&
	       status->info.state == DST_VOLUME_STATE_ACTIVE && !status->info.dirty &&
	       status->info.scrub_done >= status->info.scrub_total && !operator_busy() &&
	       !status->info.moving && !status->leaving && !status->info.resync_paused;
}

/* With @may_end, it also returns when no machine runs the volume. */
static void tend_until_in_sync(bool may_end)
{
	double begin = now(), limit = begin + 300 + HOLD_DOWN;
	bool again = false;

	volume.idle++;
	for (pass_time(0); !is_in_sync(&volume.status); pass_time(now() > begin + 60 ? 2 : STEP)) {
		if (may_end && !volume.status.there)
			break;
		if (now() > limit) {
			if (again || !repair_random_policy())
				finding("the volume does not %s, although all faults have ended",
					volume.status.complete == volume_members() && volume.moves ?
						"end its pass" : "get in sync");
			again = true;
			limit += 300;
		}
		repair_nodes(true);
		repair_distant(true);
		repair_pass();
	}
	pass_cancelled &= !volume.status.there;
	volume.idle--;
}

void wait_until_in_sync(void)
{
	tend_until_in_sync(false);
}

/* ---- what is on it ---- */

/* The commands of history use static variables, and may call exit(). */
int run_beside(int (*command)(void))
{
	double limit = now() + 300;
	pid_t pid = fork();
	int status;

	if (!pid) {
		dup2(STDOUT_FILENO, STDERR_FILENO);
		status = command();
		fflush(stdout);
		_exit(status);
	}
	while (waitpid(pid, &status, WNOHANG) != pid) {
		if (now() > limit)
			finding("a request of the check hangs");
		pass_time(0.1);
	}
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

/* Each flush after a lost cache must report that, and none after the operator has confirmed it. */
static void check_sync(const char *device)
{
	bool lost = volume_status((unsigned int)volume.home).info.writes_lost;
	int fd = open(device, O_RDWR | O_CLOEXEC);
	/* This may be the first request to a node since its restart. DST then finds the loss. */
	bool fails = fdatasync(fd);

	if (fails && !volume_status((unsigned int)volume.home).info.writes_lost)
		finding("a flush fails, although no writes are lost");
	if (fails ? !fdatasync(fd) : lost)
		finding("a flush succeeds, although writes are lost");
	volume_confirm_loss();
	if (fails && fdatasync(fd))
		finding("a flush fails: %s", strerror(errno));
	close(fd);
}

static int read_all(void)
{
	size_t bytes = volume.status.info.size - cold_bytes();
	int fd = device_open(opt.device, O_RDONLY);

	return pread(fd, device_buffer(bytes), bytes, (off_t)cold_bytes()) != (ssize_t)bytes;
}

static int erase_all(void)
{
	size_t bytes = volume.status.info.size - cold_bytes();
	void *zeroes = memset(device_buffer(bytes), 0, bytes);
	int fd = device_open(opt.device, O_RDWR);

	return pwrite(fd, zeroes, bytes, (off_t)cold_bytes()) != (ssize_t)bytes || fdatasync(fd);
}

/* With parity, what an earlier check has seen is checked again: it may have been rebuilt. */
static bool has_writes(void)
{
	return log_has('A') || (parity.data && log_has('S'));
}

static int check_readable(void)
{
	static const char *log = HISTORY_LOG;

	opt = (struct options){ .device = volume_device(&volume.status), .logs = &log, .nr_logs = 1,
				.show = 20, .holes = true };
	return has_writes() && command_check();
}

void check_remains(void)
{
	pass_time(0);
	if (run_beside(check_readable))
		finding("beside its lost sectors, the volume does not hold what was written");
}

/* Returns true if data is lost for a reason. The history then begins again. */
static bool accept_loss(void)
{
	const char *why = oracle_excuse();

	if (!why && oracle_may_lose_sectors() && run_beside(read_all))
		why = "a sector had no readable copy";
	if (!why)
		return false;
	if (parity.data && !oracle_excuse())
		check_remains();
	say("the data is not checked: %s", why);
	if (run_beside(erase_all))
		finding("the volume can't be overwritten");
	unlink(HISTORY_LOG);
	behind_restart();
	return true;
}

/* Ends the loads. Returns as accept_loss(). */
bool check_has_lost_data(void)
{
	static char device[32];
	unsigned int m;

	for (m = 0; m < MACHINES; m++)
		load_abandon(m);
	snprintf(device, sizeof(device), "%s", volume_device(&volume.status));
	opt.device = device;
	check_sync(device);
	return accept_loss();
}

static void check_history(void)
{
	static const char *log = HISTORY_LOG;

	if (check_has_lost_data())
		return;
	opt.flushed = history_is_flushed_only();
	if (!has_writes() || (opt.flushed && !log_has('G'))) {
		say("nothing was written");
		return;
	}
	opt.logs = &log;
	opt.nr_logs = 1;
	opt.settle = HISTORY_LOG ".settled";
	if (run_beside(command_check))
		finding("the volume does not hold what was written");
	rename(HISTORY_LOG ".settled", HISTORY_LOG);
	behind_restart();
	volume.errors = false;
	volume.crashed = false;
}

/* Returns true if the links of one member flap, and no other fault makes writes slow. */
static bool only_flaps_stall(void)
{
	unsigned int flapping = 0, disk;

	for (disk = 0; disk < SHARED; disk++) {
		const struct link *to = &links[volume.home][machine_of(disk)];
		const struct link *from = &links[machine_of(disk)][volume.home];

		if (!(volume_members() & BIT(disk)))
			continue;
		if (to->loss || from->loss || to->delay_ms || from->delay_ms ||
		    disk_has(disk, SLOW))
			return false;
		flapping += !!to->flaps;
	}
	return flapping == 1 && !volume_has_delays();
}

/* Writes for some minutes. Returns 1 if a link that flaps has stalled that too often. */
static int count_stalls(void)
{
	double timeout = (volume.io_timeout_ms ?: 7000) / 1000.0;
	/* DST counts a silence from half of the timeout on, and looks once a second. */
	double stall = timeout < 4 ? timeout : timeout / 2 + 2;
	int fd = device_open(volume_device(&volume.status), O_RDWR), stalls = 0;
	void *buf = memset(device_buffer(BLOCK), 0, BLOCK);
	double end = now() + 150, begin;

	while ((begin = now()) < end) {
		if (pwrite(fd, buf, BLOCK, volume_free_block()) != BLOCK)
			return 0;
		stalls += now() - begin > stall;
		sleep_until(now() + 1);
	}
	say("%d writes have stalled", stalls);
	return stalls > STALLS;
}

/* Returns the sectors of an extent that differ between two of its holders. */
static unsigned int compare_slots(unsigned int e, const unsigned int disks[2], char *const buf[2])
{
	unsigned int differ = 0, i;
	struct content content;
	char text[160];
	size_t at;

	for (at = 0; at < volume.status.info.extent_size; at += SECTOR_SIZE) {
		if (!memcmp(buf[0] + at, buf[1] + at, SECTOR_SIZE) || differ++ >= 4)
			continue;
		for (i = 0; i < 2; i++) {
			sector_read(buf[i] + at, &content);
			printf("extent %u, sector %zu, disk %u: %s\n", e, at >> SECTOR_SHIFT,
			       disks[i], content_text(&content, text, sizeof(text)));
		}
	}
	return differ;
}

/* The slots of an unwritten extent may hold anything. */
static int compare_copies(void)
{
	size_t bytes = volume.status.info.extent_size;
	char *const buf[2] = { device_buffer(bytes), device_buffer(bytes) };
	unsigned int differ = 0, compared = 0, disks[2], others, e;

	for (e = 0; e < map.nr; e++) {
		const struct extent *extent = &map.extents[e];

		if (extent->unwritten || count(extent->holders) < 2)
			continue;
		disks[0] = (unsigned int)__builtin_ctz(extent->holders);
		extent_read(extent, disks[0], buf[0]);
		for (others = extent->holders; others &= others - 1; compared++) {
			disks[1] = (unsigned int)__builtin_ctz(others);
			extent_read(extent, disks[1], buf[1]);
			differ += compare_slots(e, disks, buf);
		}
	}
	printf("%u copies of extents compared, %u sectors differ\n", compared, differ);
	return !!differ;
}

/* No two extents may share a slot, and each has as many copies as the policy wants. */
static void check_map(void)
{
	unsigned int copies = parity.data ? parity.spare + 1 : volume.status.info.copies;
	unsigned int e, other, disk;

	for (e = 0; e < map.nr; e++) {
		const struct extent *a = &map.extents[e];

		if (extent_copies(a, ~0U) < copies)
			finding("extent %u has too few holders, and the volume is active", e);
		for (other = 0; other < e; other++)
			for (disk = 0; disk < DISKS; disk++)
				if (a->holders & map.extents[other].holders & BIT(disk) &&
				    a->sectors[disk] == map.extents[other].sectors[disk])
					finding("extents %u and %u share a slot", other, e);
	}
}

/* A policy may start a pass at any time. Then slots get other data while they are compared. */
static void check_copies(void)
{
	unsigned int changes;
	int differ;

	do {
		wait_until_in_sync();
		check_map();
		changes = map.changes;
		differ = run_beside(parity.data ? parity_compare : compare_copies);
	} while (differ && changes != map.changes);
	if (differ)
		finding("the %s of an extent disagree, or can't be read",
			parity.data ? "shards" : "copies");
}

/* A scrub has repaired the tables in the cache. They reach the disks some seconds later. */
static void check_tables(void)
{
	unsigned int changes = map.changes, tries = 0;

	/* C20: a row with a repaired shard gets its missing sums with the next scrub. */
	if (parity.data && volume.status.info.last_scrub_repaired && run_beside(tables_compare))
		scrub_all();
	while (run_beside(tables_compare)) {
		if (changes == map.changes && tries++)
			finding("after a scrub, a table lacks the sums of some blocks");
		pass_time(10);
		wait_until_in_sync();
		changes = map.changes;
	}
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
	/* Reports that are excused must not use up those of other tasks. */
	if (put("/proc/sys/kernel/hung_task_warnings", "-1\n"))
		fail("the kernel does not report hung tasks");
}

/* Like any program that syncs a file, dst-serve waits uninterruptibly for a disk that hangs. */
static bool reports_hung_server(const char *line)
{
	unsigned int disk;
	u64 microseconds;

	if (!strstr(line, "INFO: task dst-serve:") ||
	    sscanf(line, "%*u,%*u,%llu", &microseconds) != 1)
		return false;
	for (disk = 0; disk < DISKS; disk++) {
		if (!(served_disks() & BIT(disk)) ||
		    !disk_hung_long(disk, time_of((double)microseconds / 1e6)))
			continue;
		say("the kernel has reported that dst-serve waits for disk %u, which hangs", disk);
		return true;
	}
	return false;
}

void kernel_check(void)
{
	static bool excused; /* the next call trace */
	char line[4096];
	ssize_t len;

	while ((len = read(kernel_log, line, sizeof(line) - 1)) > 0 ||
	       (len < 0 && errno == EPIPE)) {
		if (len < 0)
			continue;
		line[len] = 0;
		if (regexec(&complaints, line, 0, NULL, 0))
			continue;
		if (excused && strstr(line, "Call Trace:"))
			excused = false;
		else if (reports_hung_server(line))
			excused = true;
		else
			finding("the kernel complains: %s", line);
	}
}

/* A faulty minority must block nothing. Returns false if the volume need not serve. */
static bool check_with_faults(void)
{
	wait_for_commands();
	wait_for_dead_disks();
	volume.probed = true;
	if (!wait_for_service(10, false) || oracle_may_refuse())
		return false;
	say("the volume serves with the healthy disks %#x", oracle_healthy());
	if (!parity.data && only_flaps_stall() && run_beside(count_stalls))
		finding("a link that flaps stalls writes again and again");
	wait_for_healthy_nodes();
	if (oracle_may_refuse())
		return false;
	/* A sector may be readable only on a faulty disk. */
	/* The writes of a shared volume wait for as long as their machine is cut off. */
	if (!oracle_may_lose_sectors() && !(volume.shared && load_runs())) {
		check_history();
		cold_check();
	}
	return true;
}

/* A scrub skips a copy that enters write-behind mode meanwhile. The operator then scrubs again. */
void scrub_all(void)
{
	unsigned int left = volume.write_behind ? SCRUBS : 1;

	do {
		operator_did((unsigned int)volume.home, "volume scrub", volume_scrub, 0, 0);
		wait_until_in_sync();
	} while (volume.status.info.scrub_skipped && --left);
}

static void bring_into_service(void)
{
	double seconds = volume_patience() + time_for_bad_blocks();

	if (!wait_for_service(parity.checks_rescue ? 5 : seconds, true)) {
		repair_volume();
		if (!wait_for_service(300, true))
			finding("the volume does not serve after the operator has forced it");
	}
	stop_old_primaries();
}

static void check_without_faults(unsigned int round)
{
	unsigned int disk;

	volume.probed = true;
	events_end_all();
	wait_for_commands();
	bring_into_service();
	/* A volume that started from rolled back disks is fenced when a later record returns. */
	tend_until_in_sync(oracle_excuse());
	if (!volume.status.there) {
		bring_into_service();
		wait_until_in_sync();
	}
	repair_sharing();
	wait_for_standbys();
	check_history();
	cold_mend();
	if (oracle_has_spots() || damage_is_left()) {
		scrub_all();
		/* The errors of a scrub include what it has repaired. */
		if (damage_is_left() ? volume.status.info.mismatched :
				       volume.status.info.scrub_errors)
			finding("a scrub says that copies differ");
	}
	check_copies();
	if (damage_is_left())
		check_tables();
	damage_repaired();
	/* A scrub does not reach free slots, unwritten extents and single copies. */
	for (disk = 0; volume.moves && disk < SHARED; disk++)
		if (volume_members() & BIT(disk))
			disk_command(disk, "mend %u", data_start());
	repair_distant(false);
	volume_use_all();
	oracle_repaired();
	/* Not after each round: a rollback is to lose a round of writes, too. */
	for (disk = 0; round % 2 && disk < DISKS; disk++)
		disk_command(disk, "save");
	if (round % 2)
		oracle_save();
}

void check_all(unsigned int round, bool repair)
{
	u64 hash = log_hash();

	say("round %u: the events have ended; %u stay", round, events_staying());
	volume.idle++;
	load_leave();
	if (!events_staying() || !check_with_faults() || repair)
		check_without_faults(round);
	volume.idle--;
	volume.probed = false;
	kernel_check();
	say("round %u: good; hash of all I/O: %016llx", round, hash);
}
