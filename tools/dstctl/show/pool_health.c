// SPDX-License-Identifier: GPL-2.0
/*
 * Assesses a pool: does it work, and is it about to run out of space? Also adapts advice to pools.
 */
#include <string.h>

#include "show/show.h"

#define DATA_WARNING		80	/* percent */
#define METADATA_WARNING	70	/* from 75 on, LVM may refuse a new LV */
#define LIMIT_WARNING		75

#define ADD_DISK	"dstctl pool add NEW-DISK"
#define MAKE_ROOM	"Run fstrim on its volumes, or delete snapshots that 'dstctl pool show' lists. Or add a blank disk"

/* Returns true if the pool fails requests. */
static bool add_fault(const json_t *pool, json_t *problems)
{
	if (*json_text(pool, "error"))
		add_problem(problems, "pool-unreadable", "%s. %s", json_text(pool, "error"),
			    "Volumes of this pool that do not run are not shown");
	else if (json_is(pool, "fault", "out_of_data"))
		add_command(add_problem(problems, "pool-full", "%s. %s",
					"it is full, so writes that need more space fail",
					MAKE_ROOM), ADD_DISK);
	else if (json_flag(pool, "needs_check") || json_is(pool, "fault", "failed"))
		add_problem(problems, "pool-needs-check", "%s. %s. %s",
			    "it could not write its metadata, for lack of room or after a disk error",
			    "Writes fail until LVM has checked it",
			    "Move its volumes to other machines if you can, and reboot. If that does not help, see lvmthin(7)");
	else if (json_is(pool, "fault", "metadata_read_only"))
		add_command(add_problem(problems, "pool-metadata-full", "%s. %s",
					"its metadata is full, so writes that need more space fail",
					"Add a blank disk, and then resume the failed nodes"),
			    ADD_DISK);
	else if (*json_text(pool, "refusal"))
		add_command(add_problem(problems, "pool-inactive",
					"LVM refuses to start it (%.400s). If LVM asks for a repair, the pool's metadata is damaged. 'lvconvert --repair %s' may save a part of its data. If that fails, see \"Replace a lost pool\" in howto-machines.md. To try the start again",
					json_text(pool, "refusal"), json_text(pool, "name")),
			    "dstctl config restore");
	else if (!json_flag(pool, "active"))
		add_command(add_problem(problems, "pool-inactive", "it is not active. %s",
					config_is_foreign() ?
					"The system UUID has changed. For details" :
					"To start it"),
			    "dstctl config restore");
	return json_array_size(problems);
}

static void add_limit(const json_t *pool, json_t *problems, const char *key, const char *what,
		      const char *advice)
{
	if (json_number(pool, key) >= LIMIT_WARNING)
		add_problem(problems, "pool-limit", "it has used %ju %% of %s. %s. %s",
			    (uintmax_t)json_number(pool, key), what,
			    "At that limit it takes no more snapshots", advice);
}

/* Returns true if the pool may be full soon. */
static bool add_warnings(const json_t *pool, json_t *problems)
{
	if (json_flag(pool, "can_fill") && json_number(pool, "data_percent") >= DATA_WARNING)
		add_command(add_problem(problems, "pool-filling", "%s. %s",
					"little space is left, and writes fail when it is full",
					MAKE_ROOM), ADD_DISK);
	if (json_number(pool, "metadata_percent") >= METADATA_WARNING)
		add_command(add_problem(problems, "pool-metadata-filling", "%s. %s. %s",
					"little space is left for its metadata",
					"When that is full, writes may fail until a reboot",
					MAKE_ROOM), ADD_DISK);
	add_limit(pool, problems, "lvm_area_percent", "LVM's metadata area",
		  "Delete snapshots that 'dstctl pool show' lists");
	add_limit(pool, problems, "thin_ids_percent", "LVM's thin ids",
		  "Move its volumes to other machines, and make the pool anew");
	add_limit(pool, problems, "snapshot_counter_percent", "the kernel's snapshot counter",
		  "A reboot resets the counter, unless LVM itself activates the pool's volumes");
	return json_array_size(problems);
}

static void add_missing_keys(const json_t *pool, json_t *problems)
{
	const json_t *key;
	size_t i;

	json_array_foreach(json_object_get(pool, "missing_keys"), i, key)
		add_command(add_problem(problems, "key-missing", "the file of the key %s is %s. %s",
					json_string_value(key),
					"missing, damaged or open to other users, so its volumes can't connect after a boot",
					"On a machine that reaches the others with ssh, run"),
			    "dstctl key replace %s", json_string_value(key));
}

static void add_lost_address(const json_t *pool, json_t *problems)
{
	if (json_flag(pool, "lacks_address"))
		add_command(add_problem(problems, "pool-address-missing", "%s %s. %s",
					"this machine does not have the address",
					json_text(pool, "listen"),
					"If it has a new one, this keeps all data"),
			    "dstctl pool create %s --listen NEW-ADDRESS", json_text(pool, "name"));
}

static void add_leaving_disk(json_t *pool, json_t *problems)
{
	const char *disk = json_text(pool, "leaving_disk");

	json_object_set_new(pool, "disk_leaving", json_boolean(*disk));
	if (*disk)
		add_command(add_problem(problems, "pool-disk-leaving",
					"its disk %s is being taken out, and is still needed. %s",
					disk, "If that command was interrupted, repeat it, or run"),
			    "dstctl pool remove %s", disk);
}

static json_t *summarize(const json_t *pool)
{
	char size[32];

	if (*json_text(pool, "error") || json_is(pool, "fault", "failed"))
		return json_string("can't be read");
	if (!json_flag(pool, "active"))
		return json_string("not active");
	return json_sprintf("%ju %% of %s filled, %ju %% of the metadata",
			    (uintmax_t)json_number(pool, "data_percent"),
			    size_text(json_number(pool, "size"), size),
			    (uintmax_t)json_number(pool, "metadata_percent"));
}

/**
 * assess_pool() - give a pool the keys that each entry of the status has, and "filling"
 * @pool:	from pool_watch()
 */
void assess_pool(json_t *pool)
{
	json_t *problems = json_array();
	bool down = add_fault(pool, problems), filling = !down && add_warnings(pool, problems);

	add_missing_keys(pool, problems);
	add_lost_address(pool, problems);
	add_leaving_disk(pool, problems);
	json_object_update_new(pool, json_pack("{s:s, s:s, s:o, s:b, s:[], s:o}", "state", "pool",
					       "health", down ? "down" :
					       json_array_size(problems) ? "degraded" : "healthy",
					       "summary", summarize(pool), "filling", filling,
					       "nodes", "problems", problems));
}

static void advise_machine(json_t *command)
{
	const char *text = json_string_value(command), *disk = strstr(text, " NEW-DISK");
	char line[MESSAGE_SIZE];

	disk = disk ?: strstr(text, " dst://HOST/EXPORT");
	if (!disk)
		return;
	snprintf(line, sizeof(line), "%.*s --on MACHINE", (int)(disk - text), text);
	json_string_set(command, line);
}

/* This comes before the advice to replace the node. */
static void advise_catch_up(json_t *problems)
{
	json_t *problem = add_problem(problems, "machine-behind",
				      "a copy is rejected. If it has only missed a resize, run");

	add_command(problem, "dstctl machine sync");
	if (!json_array_insert(problems, 0, problem))
		json_array_remove(problems, json_array_size(problems) - 1);
}

/* A volume in pools gets a new node with --on MACHINE. Puts that into its advised commands. */
void advise_for_pools(json_t *volume)
{
	const json_t *node, *problem;
	bool pooled = false;
	json_t *command;
	size_t i, k;

	for_each_node(volume, i, node)
		pooled |= is_pool_address(json_text(node, "where"), json_text(volume, "uuid"));
	if (!pooled)
		return;
	if (json_find(json_object_get(volume, "nodes"), "rejection", "wrong-disk"))
		advise_catch_up(json_object_get(volume, "problems"));
	json_array_foreach(json_object_get(volume, "problems"), i, problem)
		json_array_foreach(json_object_get(problem, "commands"), k, command)
			advise_machine(command);
}
