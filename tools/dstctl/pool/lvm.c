// SPDX-License-Identifier: GPL-2.0
/*
 * Runs LVM's programs. They get only the disks of the pool. Otherwise they would read each block
 * device, and wait for a volume that has no quorum.
 */
#include <stdlib.h>
#include <string.h>

#include "pool/pool.h"

#define REPORT_MS	30000

/*
 * These replace the settings of the host, for DST's own commands.
 *
 * LVM's archive would keep a file in /etc for each change, for a month, and its history would fill
 * the metadata area. Debian's LVM checks a pool without clearing its flag, so one error would leave
 * the pool read-only for ever. lvmpolld would complete a move without the checks of pvmove.c. Above
 * the threshold, LVM would make no more LVs, although DST has room for them. For the repair
 * program, see counter.c.
 */
#define SETTINGS \
	"backup/archive=0 metadata/record_lvs_history=0 " \
	"global/thin_check_options=[\"-q\",\"--clear-needs-check-flag\"] " \
	"global/use_lvmpolld=0 global/wait_for_locks=1 devices/issue_discards=0 " \
	"activation/thin_pool_autoextend_threshold=100 " \
	"allocation/thin_pool_metadata_require_separate_pvs=0 " \
	"global/thin_repair_executable=\"" PREFIX "/lib/dst/reset-counter\" "
/* The output that dstctl reads. With a log in JSON, LVM would not print its errors to stderr. */
#define OUTPUT \
	"log { verbose=0 silent=0 command_names=0 prefix=\"  \" report_command_log=0 } " \
	"report { output_format=\"basic\" buffered=1 headings=1 columns_as_rows=0 " \
	"compact_output=0 compact_output_cols=\"\" list_item_separator=\",\" " \
	"mark_hidden_devices=1 time_format=\"%s\" lvs_sort=\"vg_name,lv_name\" " \
	"pvs_sort=\"pv_name\" pvsegs_sort=\"pv_name,pvseg_start\" } "

#ifndef PREFIX
#define PREFIX		"/usr"
#endif
#define SYNC_LIBRARY	PREFIX "/lib/dst/lvm-sync.so"

static int watch_lock = -1;

/**
 * lvm_only_watch() - from now on, do not wait for LVM's locks. The caller must change nothing
 * @pool:	the one that it reads
 *
 * A program that reads a hung disk can't be killed. So the callers share one lock, and at most one
 * program hangs. It has the lock as its standard input, and keeps it even if dstctl has given up.
 */
void lvm_only_watch(const struct pool *pool)
{
	watch_lock = lock_file(pool_lock_name(pool, "watch"), true);
}

static void start(const json_t *command, const char *settings, struct program *program)
{
	json_t *all = WORDS("lvm");

	/* Then LVM makes the device files itself. */
	if (!udev_runs())
		setenv("DM_DISABLE_UDEV", "1", 1);
	setenv("LC_ALL", "C", 1);
	json_array_extend(all, (json_t *)command);
	if (settings)
		json_array_extend(all, WORDS("--config", textf("%s%s", SETTINGS OUTPUT, settings)));
	if (watch_lock >= 0)
		json_array_extend(all, WORDS("--nolocking"));
	program_start_with(program, all, watch_lock, -1);
}

static json_t *on_disks(const struct pool *pool, json_t *command)
{
	json_t *all = kept(json_copy(command));

	json_array_extend(all, WORDS("--devices",
				     join(json_object_get(pool->config, "disks"), ",")));
	return all;
}

/* Runs a command of LVM that reads no disk of a pool. Returns its output, or NULL if it fails. */
const char *lvm_ask(const json_t *command)
{
	struct program program;

	start(command, NULL, &program);
	program_end(&program, REPORT_MS);
	return program.status ? NULL : program.output;
}

/* Starts a command of LVM that changes something. */
void lvm_start(const struct pool *pool, json_t *command, struct program *program)
{
	if (!path_exists(SYNC_LIBRARY))
		warn("warning: %s is missing, so a power cut can damage the pool", SYNC_LIBRARY);
	setenv("LD_PRELOAD", SYNC_LIBRARY, 1);
	/* A host may list the groups that it activates, and would not know this one. */
	start(on_disks(pool, command),
	      textf("activation/volume_list=[\"%s\"]", json_text(pool->config, "group")), program);
	unsetenv("LD_PRELOAD");
}

/* Like lvm(). Afterwards, @program has the errors. */
int lvm_run(const struct pool *pool, json_t *command, struct program *program)
{
	lvm_start(pool, command, program);
	/* LVM may have suspended a device, so it is not killed. */
	while (!program_wait(program, PROMPT_MS))
		if (why_pool_hangs(pool))
			return refuse_with(ETIMEDOUT, "%s does not end: a disk of the pool hangs",
					   word_at(command, 0));
	if (!program->status)
		return 0;
	return refuse("%s has failed: %s", word_at(command, 0), program_error(program));
}

/* Runs a command of LVM that changes something. The change is durable when it returns. */
int lvm(const struct pool *pool, json_t *command)
{
	struct program program;

	return lvm_run(pool, command, &program);
}

/**
 * lvm_rows() - get a report of LVM
 * @kind:	"lv" or "pv"
 * @options:	of lvs or pvs. They choose the fields and the disks
 * @settings:	more settings of lvm.conf, or ""
 * @error:	is set to NULL, or to why there is no report
 *
 * Return: an object for each row, or NULL.
 */
json_t *lvm_rows(const char *kind, json_t *options, const char *settings, const char **error)
{
	json_t *command = WORDS(textf("%ss", kind), "--reportformat", "json", "--units", "b",
				"--nosuffix", "--binary"), *rows;
	struct program program;

	json_array_extend(command, options);
	start(command, settings, &program);
	program_end(&program, REPORT_MS);
	rows = json_object_get(kept(json_loads(program.output, 0, NULL)), "report");
	rows = program.status ? NULL : json_object_get(json_array_get(rows, 0), kind);
	*error = rows ? NULL : textf("LVM can't read the disks: %s", program_error(&program));
	return rows;
}

/*
 * Returns a row of @fields for each "lv" or "pv"; or NULL, with @pool->error set. Includes hidden
 * LVs. A group with another system ID would look lost, so it is included, too.
 */
json_t *lvm_report(struct pool *pool, const char *kind, const char *fields)
{
	json_t *options = WORDS("--foreign", "-o", fields, strcmp(kind, "lv") ? NULL : "--all");

	return lvm_rows(kind, on_disks(pool, options), "", &pool->error);
}

/* Returns GROUP/THIN-POOL. */
const char *pool_name(const struct pool *pool)
{
	return textf("%s/%s", json_text(pool->config, "group"), json_text(pool->config, "thin"));
}

/* Returns the id of the pool in a row of LVM. It stays the same after a reinstall. */
const char *pool_id(const json_t *thin)
{
	return textf(POOL_ID_PREFIX "%.11s", json_text(thin, "lv_uuid"));
}

/* Returns true if a row of LVM is the thin pool that @pool->config names. */
bool is_thin_pool_of(const struct pool *pool, const json_t *row)
{
	const char *id = json_text(pool->config, "id");

	return json_is(row, "vg_name", json_text(pool->config, "group")) &&
	       json_is(row, "lv_name", json_text(pool->config, "thin")) &&
	       json_is(row, "segtype", "thin-pool") && (!*id || !strcmp(id, pool_id(row)));
}

/* Returns a field of a row as a number, rounded down. */
uint64_t lvm_number(const json_t *row, const char *field)
{
	return strtoull(json_text(row, field), NULL, 10);
}
