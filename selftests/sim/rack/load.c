// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the requests and commands of a rack. Requests are asynchronous, because those for an extent
 * without a copy wait. Each write is durable.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "rack.h"

#define REQUESTS (MOST_EXTENTS * MOST_CELLS)
#define PATIENCE 120 /* seconds for a request; a resync may try a bad sector for a minute */
#define COMMAND_PATIENCE 300
#define OUTPUT "/tmp/said"

bool load_is_idle;

static struct request {
	struct cell *cell; /* NULL if it has ended */
	void *buf;
	size_t done; /* bytes */
	size_t part; /* the bytes that it transfers now */
	bool write;
	bool may_fail;
	bool may_lack_space;
	bool may_be_garbled;
	double owed_since;
} requests[REQUESTS];

static aio_context_t context;
static int device = -1;
static char output[4096];

void load_open(void)
{
	struct status status = { .info = view.info };

	if (!context && syscall(SYS_io_setup, MOST_EXTENTS * CELLS, &context))
		fail("io_setup: %s", strerror(errno));
	device = device_open(volume_device(&status), O_RDWR | O_DSYNC);
}

static bool is_due(const struct request *request)
{
	return request->write ? is_owed(request->cell->extent, view.info.min_copies) :
				is_read_owed(request->cell);
}

/* An excuse counts if it holds at any time of the request. */
static void find_excuses(struct request *request)
{
	const struct cell *cell = request->cell;

	if (!is_due(request))
		request->owed_since = now();
	request->may_fail |= !is_due(request);
	/* With parity, a write to a part of a block must read the block. */
	if (parity.data)
		request->may_fail |= shards_may_fail(cell, request->write) ||
				     (request->part < CELL_BYTES && shards_may_fail(cell, false));
	else if (!request->write)
		request->may_fail |= may_be_unreadable(cell) &&
				     (cell->ruined || cell->stranded || cell->in_window);
	request->may_be_garbled |= parity.data ? shards_may_mislead(cell) :
						 !checksums || cell->in_window;
	request->may_lack_space |= request->write && faults.full | faults.was_full;
}

static void submit(struct request *request)
{
	struct iocb iocb = {
		.aio_data = (uintptr_t)request,
		.aio_lio_opcode = request->write ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
		.aio_fildes = (u32)device,
		.aio_buf = (uintptr_t)request->buf + request->done,
		.aio_nbytes = request->part,
		.aio_offset = (off_t)(cell_offset(request->cell) + request->done),
	}, *list = &iocb;

	if (syscall(SYS_io_submit, context, 1, &list) != 1)
		fail("io_submit: %s", strerror(errno));
}

void load_request(struct cell *cell, bool write)
{
	size_t index = cell->extent * CELLS + cell_index(cell);
	struct request *request = &requests[index];
	void *buf = request->buf ?: device_buffer(CELL_BYTES);
	static u64 random = 1;

	if (cell->busy)
		return;
	*request = (struct request){ .cell = cell, .buf = buf, .write = write, .part = CELL_BYTES };
	/* The operator restores whole blocks. */
	if (checksums && !(write && load_is_idle) && !draw(&random, 4))
		request->part = (1 + draw(&random, CELL_SECTORS - 1)) * SECTOR_SIZE;
	/* C8 */
	if (write && request->part < CELL_BYTES)
		cell->may_lack_sum |= cell->spoiled || cell->stranded || cell->ruined ||
				      cell->in_window || cell->oldest < cell->newest ||
				      fates[cell->extent].bad_tables;
	request->owed_since = now();
	cell->busy = true;
	find_excuses(request);
	if (write)
		cell_begin_write(cell, buf);
	submit(request);
}

static void end_request(struct request *request, long long result)
{
	const char *what = request->write ? "write" : "read", *wrong;
	struct cell *cell = request->cell;

	find_excuses(request);
	if (result == (long long)request->part && request->done + request->part < CELL_BYTES) {
		request->done += request->part;
		request->part = CELL_BYTES - request->done;
		submit(request);
		return;
	}
	request->cell = NULL;
	cell->busy = false;
	if (result != (long long)request->part) {
		if (!request->may_fail && !(result == -ENOSPC && request->may_lack_space))
			finding("a %s of %s fails, although disks %#x are healthy: %s", what,
				cell_name(cell), faults.sure, strerror((int)-result));
	} else if (request->write) {
		cell_renew(cell, false);
		if (parity.data)
			shards_note_write(cell);
	} else {
		wrong = cell_assess(cell, request->buf, request->may_be_garbled);
		if (wrong)
			finding("%s reads as %s", cell_name(cell), wrong);
	}
}

/* Returns the number of requests that still run, and that the volume must serve. */
static unsigned int watch(double seconds)
{
	static struct io_event events[REQUESTS];
	struct timespec at_once = { 0 };
	struct request *request;
	unsigned int due = 0;
	long nr, i;

	sleep_until(now() + seconds);
	nr = context ? syscall(SYS_io_getevents, context, 0, REQUESTS, events, &at_once) : 0;
	truth_watch();
	for (i = 0; i < nr; i++)
		end_request((void *)(uintptr_t)events[i].data, events[i].res);
	for (request = requests; request < requests + REQUESTS; request++) {
		if (!request->cell)
			continue;
		find_excuses(request);
		due += is_due(request);
		if (now() > request->owed_since + PATIENCE)
			finding("a %s of %s waits, although disks %#x are healthy",
				request->write ? "write" : "read", cell_name(request->cell),
				faults.sure);
	}
	return due;
}

void load_drain(void)
{
	double pause = 0.05;

	while (watch(pause))
		pause = pause < 2 ? 2 * pause : pause;
}

void load_close(void)
{
	double limit = now() + PATIENCE;
	struct request *request;

	for (request = requests; request < requests + REQUESTS; request++)
		for (; request->cell; watch(0.1))
			if (now() > limit)
				finding("a request outlasts its volume");
	close(device);
	device = -1;
}

/* A third of the requests are for two extents, which get hot. Few are for extents that may wait. */
static void request_at_random(void)
{
	static u64 random = 1;
	unsigned int e = draw(&random, draw(&random, 3) ? view.nr_extents : 2);
	struct cell *cell = &fates[e].cells[draw(&random, CELLS)];
	bool write = draw(&random, 2);

	if (load_is_idle || device < 0 || !view.runs || cell->cold)
		return;
	if (is_owed(e, view.info.min_copies) || !draw(&random, 4))
		load_request(cell, write);
}

/* Most happens soon after an event. */
static void tick(void)
{
	request_at_random();
	watch(calm_seconds() < 2 ? 0.1 : calm_seconds() < 15 ? 1 : 5);
}

void load_run(double seconds)
{
	double end = now() + seconds;

	while (now() < end)
		tick();
}

/* ---- processes ---- */

/* Returns true if the process has succeeded. A finding of it ends the simulation. */
static bool wait_for(pid_t pid, const char *what, bool may_find)
{
	double begin = now();
	int status;

	while (waitpid(pid, &status, WNOHANG) != pid) {
		if (now() > begin + COMMAND_PATIENCE)
			finding("%s does not end", what);
		request_at_random();
		watch(0.05 + (now() - begin) / 4);
	}
	if (may_find && WIFEXITED(status) && WEXITSTATUS(status) == HISTORY_VIOLATED)
		_exit(HISTORY_VIOLATED);
	truth_watch();
	return !status;
}

void load_discard(u64 offset, u64 bytes)
{
	bool was_idle = load_is_idle;
	u64 range[] = { offset, bytes };
	pid_t pid = fork();

	if (!pid)
		_exit(!!ioctl(device, BLKDISCARD, range));
	load_is_idle = true;
	if (!wait_for(pid, "a discard", false))
		finding("a discard fails");
	load_is_idle = was_idle;
}

void load_restore_stripe(const struct cell *member)
{
	u64 bytes = parity.data * CHUNK, offset = cell_offset(member) / bytes * bytes;
	char *buf = memset(device_buffer(bytes), 0, bytes);
	struct cell *cell;
	pid_t pid;

	say("    the stripe of %s is restored", cell_name(member));
	for_each_cell(cell)
		if (cell_offset(cell) - offset < bytes)
			cell_begin_write(cell, buf + cell_offset(cell) - offset);
	pid = fork();
	if (!pid)
		_exit(pwrite(device, buf, bytes, (off_t)offset) != (ssize_t)bytes);
	if (!wait_for(pid, "a write of a stripe", false))
		finding("a write of the whole stripe of %s fails", cell_name(member));
	for_each_cell(cell) {
		if (cell_offset(cell) - offset >= bytes)
			continue;
		cell_renew(cell, false);
		shards_note_write(cell);
	}
	free(buf);
}

/* Returns false if a cell of this MiB may fail. */
static bool mask_cells(u64 offset, char *buf)
{
	struct cell *cell;

	for_each_cell(cell) {
		if (cell_offset(cell) / MIB != offset / MIB)
			continue;
		if (may_be_unreadable(cell))
			return false;
		if (buf)
			memset(buf + cell_offset(cell) % MIB, 0, CELL_BYTES);
	}
	return true;
}

static void check_gap(u64 offset, char *buf)
{
	struct content content;
	char text[160];
	size_t at;

	if (!mask_cells(offset, NULL))
		return;
	if (pread(device, buf, MIB, (off_t)offset) != MIB)
		finding("MiB %llu can't be read: %s", offset / MIB, strerror(errno));
	mask_cells(offset, buf);
	for (at = 0; at < MIB; at += SECTOR_SIZE) {
		sector_read(buf + at, &content);
		/* With the policy stripe, one MiB has chunks of several extents. */
		if (content.kind != KIND_ZERO && !fates[view_extent_at(offset + at)].may_be_mixed)
			finding("sector %llu was never written, and reads as %s",
				(offset + at) >> SECTOR_SHIFT,
				content_text(&content, text, sizeof(text)));
	}
}

void load_check_gaps(void)
{
	pid_t pid = fork();
	struct cell *cell;
	char *buf, *done;
	u64 mib;

	if (pid) {
		wait_for(pid, "a read", true);
		return;
	}
	buf = device_buffer(MIB);
	done = calloc(view.info.size / MIB, 1);
	for_each_cell(cell) {
		mib = cell_offset(cell) / MIB;
		if (!done[mib] && !fates[cell->extent].may_be_mixed)
			check_gap(mib * MIB, buf);
		done[mib] = true;
	}
	_exit(0);
}

static __noreturn void run_dstctl(unsigned int m, char *line)
{
	char *words[64] = { "dstctl" };
	unsigned int nr = 1;

	for (line = strtok(line, " "); line; line = strtok(NULL, " "))
		words[nr++] = line;
	machine_enter(m);
	dup2(open(OUTPUT, O_WRONLY | O_CREAT | O_TRUNC, 0600), STDOUT_FILENO);
	dup2(STDOUT_FILENO, STDERR_FILENO);
	execvp(words[0], words);
	_exit(127);
}

bool dstctl(unsigned int m, const char *format, ...)
{
	char line[2048], *at;
	va_list args;
	FILE *file;
	pid_t pid;
	bool done;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	say("    %u# %s %s", m, __func__, line);
	pid = fork();
	if (!pid)
		run_dstctl(m, line);
	done = wait_for(pid, line, false);
	file = fopen(OUTPUT, "re");
	if (!file)
		fail("%s: %s", OUTPUT, strerror(errno));
	output[fread(output, 1, sizeof(output) - 1, file)] = 0;
	fclose(file);
	for (at = output; *at && !m; at += strcspn(at, "\n"), at += strspn(at, "\n"))
		say("        %.*s", (int)strcspn(at, "\n"), at);
	return done;
}

bool dstctl_said(const char *text)
{
	return strstr(output, text);
}

double dstctl_said_mib(const char *text)
{
	const char *at = strstr(output, text);
	double size;
	char unit;

	if (!at || sscanf(at + strlen(text), "%lf%c", &size, &unit) != 2)
		return 0;
	return unit == 'G' ? size * 1024 : unit == 'M' ? size : 0;
}
