// SPDX-License-Identifier: GPL-2.0
/*
 * Runs LVM's programs. They get only the disks of the pool. Otherwise they would read each block
 * device, and wait for a volume that has no quorum.
 */
#include <stdlib.h>

#include "pool/pool.h"

#define REPORT_MS	30000
#define NO_VOLUMES \
	"devices/global_filter=[\"r|^/dev/dst[0-9]|\",\"r|dst[+]|\",\"r|/dst-opaque/|\"]"
/*
 * LVM's archive would keep a file in /etc for each change, for a month. And Debian's LVM checks a
 * pool without clearing its flag, so one error would leave the pool read-only for ever.
 * lvmpolld would complete a move without the checks of pvmove.c.
 * For the last setting, see counter.c.
 */
#define SETTINGS \
	"global/use_lvmpolld=0 " \
	"backup/archive=0 global/thin_check_options=[\"-q\",\"--clear-needs-check-flag\"] " \
	"global/thin_repair_executable=\"" PREFIX "/lib/dst/reset-counter\""

#ifndef PREFIX
#define PREFIX		"/usr"
#endif
#define SYNC_LIBRARY	PREFIX "/lib/dst/lvm-sync.so"

static int watch_lock = -1;

/**
 * lvm_only_watch() - from now on, do not wait for LVM's locks. The caller must change nothing
 *
 * A program that reads a hung disk can't be killed. So the callers share one lock, and at most one
 * program hangs. It has the lock as its standard input, and keeps it even if dstctl has given up.
 */
void lvm_only_watch(void)
{
	watch_lock = lock_file("watch", true);
}

static void start(const struct pool *pool, json_t *command, struct program *program)
{
	const char *disks = join(json_object_get(pool->config, "disks"), ",");
	json_t *all = WORDS("lvm");

	/* Then LVM makes the device files itself. */
	if (!udev_runs())
		setenv("DM_DISABLE_UDEV", "1", 1);
	setenv("LC_ALL", "C", 1);
	json_array_extend(all, command);
	json_array_extend(all, *disks ? WORDS("--devices", disks, "--config", SETTINGS) :
					WORDS("--devicesfile", "", "--config", NO_VOLUMES));
	if (watch_lock >= 0)
		json_array_extend(all, WORDS("--nolocking"));
	program_start_with(program, all, watch_lock, -1);
}

/* Starts a command of LVM that changes something. */
void lvm_start(const struct pool *pool, json_t *command, struct program *program)
{
	if (!path_exists(SYNC_LIBRARY))
		warn("warning: %s is missing, so a power cut can damage the pool", SYNC_LIBRARY);
	setenv("LD_PRELOAD", SYNC_LIBRARY, 1);
	start(pool, command, program);
	unsetenv("LD_PRELOAD");
}

/* Runs a command of LVM that changes something. The change is durable when it returns. */
int lvm(const struct pool *pool, json_t *command)
{
	struct program program;

	lvm_start(pool, command, &program);
	/* LVM may have suspended a device, so it is not killed. */
	while (!program_wait(&program, PROMPT_MS))
		if (why_pool_hangs(pool))
			return refuse_with(ETIMEDOUT, "%s does not end: a disk of the pool hangs",
					   word_at(command, 0));
	if (!program.status)
		return 0;
	return refuse("%s has failed: %s", word_at(command, 0), program_error(&program));
}

/* Returns a row of @fields for each "lv" or "pv"; or NULL, with @pool->error set. */
json_t *lvm_report(struct pool *pool, const char *kind, const char *fields)
{
	struct program program;
	json_t *rows;

	start(pool, WORDS(textf("%ss", kind), "--reportformat", "json", "--units", "b",
			  "--nosuffix", "--binary", "-o", fields), &program);
	program_end(&program, REPORT_MS);
	rows = json_object_get(kept(json_loads(program.output, 0, NULL)), "report");
	rows = program.status ? NULL : json_object_get(json_array_get(rows, 0), kind);
	pool->error = rows ? NULL : textf("LVM can't read the disks: %s", program_error(&program));
	return rows;
}

/* Returns GROUP/THIN-POOL. */
const char *pool_name(const struct pool *pool)
{
	return textf("%s/%s", json_text(pool->config, "group"), json_text(pool->config, "thin"));
}

/* Returns a field of a row as a number, rounded down. */
uint64_t lvm_number(const json_t *row, const char *field)
{
	return strtoull(json_text(row, field), NULL, 10);
}

/* Searches all disks for those of the pool's group. Returns true if there are any. */
bool lvm_find_disks(struct pool *pool)
{
	json_t *disks = kept(json_array()), *rows, *row;
	struct pool all = { 0 };
	size_t i;

	rows = lvm_report(&all, "pv", "pv_name,vg_name");
	json_array_foreach(rows, i, row)
		if (json_is(row, "vg_name", json_text(pool->config, "group")) &&
		    is_block(json_text(row, "pv_name")))
			json_array_append(disks, json_object_get(row, "pv_name"));
	return json_array_size(disks) && !json_object_set(pool->config, "disks", disks);
}
