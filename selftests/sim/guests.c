// SPDX-License-Identifier: GPL-2.0
/*
 * sim: a guest's disk on two machines with a copy and one without. A guest migrates, and is started
 * twice, while machines are cut off or lose power. Each process of a guest is a "run". One that was
 * displaced is not told, and goes on. The oracle demands:
 * - A run finds each write that an earlier run has flushed.
 * - From then on it reads only its own writes, and no earlier run gets a write acknowledged.
 * - The latest run fails only if its machine was cut off or lost power. Otherwise it goes on.
 * - It does fail if its machine has stepped down before a flush.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim.h"

#define HOSTS 3 /* machine 2 has no copy */
#define BLOCKS 24
#define STRIDE (160 << 10) /* bytes from one block to the next */
#define MAX_RUNS 128
#define TICK 0.1
#define PATIENCE 120

enum stage { WAITS, WORKS, PAUSES, PAUSED };

/**
 * struct run - a process of the guest. It shares this memory with the scenario
 * @pid:	0 when it has ended
 * @host:	its machine
 * @ticket:	of that machine
 * @stage:	an enum stage
 * @writes:	how many were acknowledged
 * @unflushed:	no flush has followed the last one
 * @failed:	a request has failed
 * @may_fail:	a fault or a later run explains that
 * @has_read:	@found is valid
 * @found:	the version of each block when it began to work
 * @flushed:	the versions that it has flushed
 */
struct run {
	pid_t pid;
	unsigned int host;
	u64 ticket;
	int stage;
	unsigned int writes;
	bool unflushed;
	bool failed;
	bool may_fail;
	bool has_read;
	u64 found[BLOCKS];
	u64 flushed[BLOCKS];
};

static struct {
	u64 version;
	unsigned int established; /* no run before this one may write */
	struct run runs[MAX_RUNS];
} *all;

static unsigned int nr_runs;
static struct run *current;
static u64 random_state;

static unsigned int pick(u64 limit)
{
	return draw(&random_state, limit);
}

/* ---- in the process of a run ---- */

static bool read_block(int fd, u64 *buf, unsigned int block)
{
	return pread(fd, buf, BLOCK_BYTES, (off_t)block * STRIDE) == BLOCK_BYTES;
}

static bool flush_all(int fd, struct run *run, const u64 *known)
{
	if (fdatasync(fd))
		return false;
	run->unflushed = false;
	for (unsigned int block = 0; block < BLOCKS; block++)
		if (known[block] != run->found[block])
			run->flushed[block] = known[block];
	return true;
}

static bool write_and_read(int fd, struct run *run, u64 *known, u64 *buf)
{
	unsigned int number = (unsigned int)(run - all->runs), block = pick(BLOCKS);
	bool is_late = all->established > number;

	*buf = ++all->version;
	if (pwrite(fd, buf, BLOCK_BYTES, (off_t)block * STRIDE) != BLOCK_BYTES)
		return false;
	if (is_late)
		finding("run %u writes after run %u has displaced it", number, all->established);
	all->established = all->established > number ? all->established : number;
	known[block] = *buf;
	run->writes++;
	run->unflushed = true;
	block = pick(BLOCKS);
	if (!read_block(fd, buf, block))
		return false;
	if (*buf != known[block] && !run->may_fail)
		finding("run %u reads version %llu of block %u, not %llu", number, *buf, block,
			known[block]);
	if (*buf < known[block])
		finding("run %u goes on, although its write to block %u is lost", number, block);
	return pick(8) || flush_all(fd, run, known);
}

static __noreturn void be_guest(struct run *run, const char *device)
{
	u64 *buf = device_buffer(BLOCK_BYTES), known[BLOCKS];
	int fd = device_open(device, O_RDWR);

	while (run->stage == WAITS)
		sleep_until(now() + TICK);
	for (unsigned int block = 0; block < BLOCKS; block++) {
		run->failed |= !read_block(fd, buf, block);
		known[block] = *buf;
		run->found[block] = *buf;
	}
	run->has_read = !run->failed;
	for (; run->has_read; sleep_until(now() + pick(400) / 1000.0)) {
		if (run->stage == PAUSES) {
			run->failed |= !flush_all(fd, run, known);
			run->stage = PAUSED;
		}
		if (run->stage == WORKS)
			run->failed |= !write_and_read(fd, run, known, buf);
	}
	for (;;)
		pause();
}

/* ---- the oracle ---- */

static void check_flushed(const struct run *earlier, const struct run *run)
{
	for (unsigned int block = 0; run->has_read && block < BLOCKS; block++)
		if (run->found[block] < earlier->flushed[block])
			finding("run %td lacks a write to block %u that run %td has flushed",
				run - all->runs, block, earlier - all->runs);
}

static void wait_for(double seconds)
{
	int status;

	sleep_until(now() + seconds);
	for (struct run *run = all->runs; run < all->runs + nr_runs; run++) {
		if (run->pid && waitpid(run->pid, &status, WNOHANG) == run->pid)
			_exit(HISTORY_VIOLATED);
		if (run->failed && !run->may_fail)
			finding("a request of run %td fails", run - all->runs);
	}
}

static void check_all_runs(void)
{
	for (unsigned int later = 0; later < nr_runs; later++)
		for (unsigned int earlier = 0; earlier < later; earlier++)
			check_flushed(&all->runs[earlier], &all->runs[later]);
	kernel_check();
}

/* Returns false if the run has failed. */
static bool await_write(struct run *run)
{
	unsigned int writes = run->writes;

	for (double limit = now() + PATIENCE; run->writes == writes && !run->failed; wait_for(TICK))
		if (now() > limit)
			finding("run %td does not write", run - all->runs);
	return !run->failed;
}

/* ---- the manager of the guest ---- */

static bool is_cut_off(unsigned int m)
{
	return !machines[m].on || (links[m][WITNESS].cut && links[m][!m].cut);
}

static void end_runs_on(unsigned int m)
{
	for (struct run *run = all->runs; run < all->runs + nr_runs; run++) {
		if (run->host != m || !run->pid)
			continue;
		run->may_fail = true;
		kill(run->pid, SIGKILL);
		for (double limit = now() + PATIENCE; !waitpid(run->pid, NULL, WNOHANG);
		     sleep_until(now() + TICK))
			if (now() > limit)
				finding("a request of run %td hangs", run - all->runs);
		run->pid = 0;
	}
}

static bool name(enum dst_naming naming, u64 ticket)
{
	for (unsigned int m = 0; m < HOSTS; m++)
		if (!is_cut_off(m) && volume_status(m).there &&
		    !dst_volume__name_writer(machines[m].dst, VOLUME, naming, ticket, NULL))
			return true;
	return false;
}

static bool sees(unsigned int m, u64 ticket)
{
	struct dst_volume_info info = volume_status(m).info;

	return info.has_primary && (info.writer_ticket == ticket || info.next_ticket == ticket);
}

/* As "dstctl volume acquire" does it. Each attempt has a new ticket. */
static u64 acquire(unsigned int m, enum dst_naming naming)
{
	for (double limit = now() + PATIENCE; now() < limit; wait_for(1)) {
		u64 ticket = random_next(&random_state) | 1;

		if (dst_volume__set_ticket(machines[m].dst, VOLUME, ticket) ||
		    !name(naming, ticket))
			continue;
		for (double end = now() + 10; now() < end; wait_for(TICK))
			if (sees(m, ticket))
				return ticket;
	}
	finding("machine %u gets no ticket into the record", m);
}

static struct run *open_run(unsigned int m, enum dst_naming naming)
{
	struct run *run = &all->runs[nr_runs];
	struct status status;
	pid_t pid;

	end_runs_on(m);
	run->host = m;
	run->ticket = acquire(m, naming);
	status = volume_status(m);
	say("run %u is the %s, on machine %u", nr_runs++,
	    naming == DST_NAMING_NEXT ? "next writer" : "writer", m);
	pid = fork();
	if (!pid)
		be_guest(run, volume_device(&status));
	run->pid = pid;
	random_next(&random_state);
	return run;
}

static unsigned int other_than(unsigned int a, unsigned int b)
{
	unsigned int m;

	do
		m = pick(HOSTS);
	while (m == a || m == b);
	return m;
}

static void start_on(unsigned int m)
{
	for (unsigned int i = 0; i < nr_runs; i++)
		all->runs[i].may_fail = true;
	current = open_run(m, DST_NAMING_WRITER);
	all->established = nr_runs - 1;
	wait_for(pick(2) * pick(3000) / 1000.0);
	current->stage = WORKS;
}

static void release(struct run *run)
{
	end_runs_on(run->host);
	if (!dst_volume__set_ticket(machines[run->host].dst, VOLUME, 0))
		name(DST_NAMING_NOBODY, run->ticket);
}

/* ---- faults ---- */

static void stand_by(unsigned int m)
{
	machine_enter(m);
	if (shell("dstctl volume attach " VOLUME " '%s' > /dev/null", where(m, m % 2)))
		finding("machine %u does not become a standby", m);
}

static void begin_fault(unsigned int m)
{
	for (unsigned int i = 0; i < nr_runs; i++)
		all->runs[i].may_fail |= all->runs[i].host == m;
	if (pick(3)) {
		say("machine %u is cut off", m);
		machine_isolate(m, true);
		return;
	}
	say("machine %u loses power", m);
	machine_off(m);
	end_runs_on(m);
}

static void end_fault(unsigned int m)
{
	say("machine %u is back", m);
	if (machines[m].on) {
		machine_isolate(m, false);
		return;
	}
	machine_on(m);
	machine_enter(m);
	if (exports_add(machines[m].dst, m))
		finding("machine %u can't export its disks", m);
	if (m < HOSTS)
		stand_by(m);
}

/* ---- events ---- */

static void pause_run(struct run *run)
{
	run->stage = PAUSES;
	for (double limit = now() + PATIENCE; run->stage != PAUSED; wait_for(TICK))
		if (now() > limit)
			finding("run %td can't flush", run - all->runs);
}

/* The third machine or the witness may fail meanwhile. The old run may try to go on. */
static void guest_migrates(void)
{
	struct run *old = current, *new;
	unsigned int third;

	new = open_run(other_than(old->host, old->host), DST_NAMING_NEXT);
	third = pick(2) ? MACHINES : pick(2) ? WITNESS : other_than(old->host, new->host);
	wait_for(pick(2000) / 1000.0);
	pause_run(old);
	if (third < MACHINES)
		begin_fault(third);
	old->may_fail = true;
	new->stage = WORKS;
	current = new;
	if (pick(2))
		release(old);
	await_write(new);
	old->stage = WORKS;
	wait_for(2);
	if (third < MACHINES)
		end_fault(third);
}

static void migration_is_cancelled(void)
{
	struct run *new = open_run(other_than(current->host, current->host),
					    DST_NAMING_NEXT);

	wait_for(pick(2000) / 1000.0);
	say("the migration is cancelled");
	release(new);
}

/* The guest has migrated, but its new machine fails before or during its first write. */
static void target_fails(void)
{
	struct run *old = current, *new;

	new = open_run(other_than(old->host, old->host), DST_NAMING_NEXT);
	pause_run(old);
	old->may_fail = true;
	new->stage = WORKS;
	wait_for(pick(1000) / 1000.0);
	begin_fault(new->host);
	start_on(other_than(new->host, new->host));
	wait_for(pick(5000) / 1000.0);
	end_fault(new->host);
}

static void guest_starts_twice(void)
{
	say("the guest is started again");
	start_on(other_than(current->host, current->host));
}

static void machine_fails(void)
{
	unsigned int m = pick(2) ? current->host : pick(MACHINES);
	struct run *run = current;
	bool must_fail;

	begin_fault(m);
	wait_for(pick(20000) / 1000.0);
	must_fail = m == run->host && run->pid && run->unflushed && !volume_status(m).there;
	if (m == current->host && pick(2))
		start_on(other_than(m, m));
	wait_for(pick(3000) / 1000.0);
	end_fault(m);
	if (must_fail && await_write(run))
		finding("run %td goes on, although its machine has stepped down before a flush",
			run - all->runs);
}

static void operator_promotes(void)
{
	unsigned int m = other_than(current->host, current->host);

	say("machine %u is promoted", m);
	dst_volume__promote(machines[m].dst, VOLUME);
}

static bool is_whole(void)
{
	unsigned int served = 0, in_sync = 0;

	for (unsigned int m = 0; m < HOSTS; m++) {
		struct status status = volume_status(m);

		served += status.info.has_primary && status.info.major &&
			  (!status.there || status.info.standbys == HOSTS - 1);
		in_sync |= status.in_sync;
	}
	return served == HOSTS && in_sync == volume_members();
}

static void settle(void)
{
	for (double limit = now() + 10 * PATIENCE; !is_whole(); wait_for(1))
		if (now() > limit)
			finding("the volume does not get whole");
	if (!current || !current->pid || !await_write(current) ||
	    (current->may_fail && !await_write(current)))
		start_on(pick(HOSTS));
	current->may_fail = false;
	await_write(current);
	check_all_runs();
}

static void create_volume(u64 seed)
{
	volume = (struct volume){ .nr_disks = 2, .disks = { 0, 1 }, .witness = true,
				  .mebibytes = 4, .cache = pick(4) };
	machine_init(seed);
	create_with_dstctl("--guest --failover 10");
	machine_enter(2);
	if (shell("dstctl export add " VOLUME " none --listen dst://%s --allow %s", address(2),
		  allowed_peers()))
		finding("machine 2 has no export");
	stand_by(1);
	stand_by(2);
}

void guests_run(u64 seed, unsigned int rounds)
{
	static void (*const events[])(void) = {
		guest_migrates, guest_migrates, migration_is_cancelled, target_fails,
		guest_starts_twice, machine_fails, machine_fails, operator_promotes,
	};

	all = mmap(NULL, sizeof(*all), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (all == MAP_FAILED || 3 * rounds >= MAX_RUNS)
		fail("no memory for so many runs");
	random_state = random_start(seed, 1011);
	create_volume(seed);
	settle();
	while (rounds--) {
		events[pick(ARRAY_SIZE(events))]();
		settle();
	}
}
