// SPDX-License-Identifier: GPL-2.0
/*
 * Adds the pools to the status, and compares their copies with the volumes that run. Also has
 * "dstctl pool list". The monitor calls this in a loop, so it must not use pool/words.c, which does
 * not free its memory.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cluster/journal.h"
#include "cmd/pooled.h"
#include "common/advice.h"
#include "show/rollback.h"

#define OVERDUE_SECONDS	120	/* for a note that this machine should have applied */

/* Returns a new problem if the next boot would not start the volume from this copy. */
static json_t *add_unfinished(json_t *problems, const json_t *copy)
{
	const char *name = json_text(copy, "name"), *volume = json_text(copy, "volume");
	json_t *problem;

	if (*json_text(copy, "rollback"))
		return add_rollback_clone(problems, copy);
	if (json_is(copy, "state", "new"))
		return add_problem(problems, "copy-new", "the copy %s %s %s from it. %s", name,
				   "is not ready, so no boot starts volume", volume,
				   "If the command that makes it was interrupted, repeat that command");
	if (!json_is(copy, "state", "deleting"))
		return NULL;
	problem = add_problem(problems, "copy-deleting",
			      "volume %s is half deleted, so no boot starts it. '%s %s' %s. %s",
			      volume, "dstctl volume delete", volume, "DESTROYS it",
			      "To keep it, run on each of its machines");
	add_command(problem, "dstctl copy set %s --tag state=ready", name);
	add_command(problem, "dstctl config restore");
	return problem;
}

static json_t *add_deleted_elsewhere(json_t *problems, const json_t *copy)
{
	json_t *problem;

	if (!json_is(copy, "deleted", "elsewhere"))
		return NULL;
	problem = add_problem(problems, "copy-deleted-elsewhere",
			      "the volume was deleted on other machines, but it may have later writes here. Save what you need. Then 'dstctl volume delete %s' DESTROYS it. To keep it",
			      json_text(copy, "volume"));
	add_command(problem, "dstctl copy set %s --tag deleted=no", json_text(copy, "name"));
	return problem;
}

static json_t *add_holes(json_t *problems, const json_t *copy)
{
	const char *name = json_text(copy, "name"), *volume = json_text(copy, "volume");
	json_t *problem;

	if (!may_have_holes(copy))
		return NULL;
	problem = add_problem(problems, "copy-repaired",
			      "its copy here may have lost data when LVM repaired the pool, and stays off. If it is the last copy, 'dstctl copy set %s --tag holes=no' accepts the loss, and 'dstctl config restore' starts it. If another machine has a copy in sync, DESTROY this one and make it anew",
			      name);
	add_command(problem, "dstctl copy remove %s --accept-data-loss", name);
	add_command(problem, "dstctl node replace %s NUMBER --on MACHINE", volume);
	return problem;
}

/* The machine that should run the volume may be lost, or may have lost its pool. */
static json_t *add_no_primary(json_t *problems, const json_t *copy, const struct dstb_super *super)
{
	/* assess_async_copy() says how to start such a copy. */
	if (disk_is_async(super))
		return add_problem(problems, "no-primary", "no primary uses its copy here. %s",
				   "'dstctl machine list' shows whether the volume runs");
	return add_problem(problems, "no-primary",
			   "no primary uses its %s here. The last one was %s. 'dstctl machine list' shows whether the volume runs. If not, and %s is lost, run 'dstctl volume assemble %s' on a machine with a copy",
			   json_is(copy, "role", "data") ? "copy" : "witness",
			   *super->primary_host ? super->primary_host : "unknown",
			   "that machine or its pool", json_text(copy, "volume"));
}

/* Returns true if healing has put a copy here that must not stand by yet. */
bool lacks_services(const json_t *copy)
{
	json_t *units = json_is(copy, NEEDS_SERVICES, "yes") ?
			services_of(json_text(copy, "volume")) : NULL;
	bool lacks = units && !json_array_size(units);

	json_decref(units);
	return lacks;
}

static json_t *add_no_services(json_t *problems, const json_t *copy)
{
	const char *volume = json_text(copy, "volume");
	json_t *problem;

	problem = add_problem(problems, "services-missing",
			      "this machine has a copy of volume %s, but lacks its services, so it does not stand by. The copy moves on when a machine with the services is well. To stand by here, prepare the units, and run",
			      volume);
	add_command(problem, "dstctl volume attach %s", volume);
	add_command(problem, "dstctl volume services %s UNIT...", volume);
	return problem;
}

/* Returns a new problem if the copy of a volume that does not run here has one. */
static json_t *add_idle(const struct context *ctx, json_t *problems, const json_t *copy,
			const struct disk_start *disk_start)
{
	const char *name = json_text(copy, "name");
	struct dstb_newer_text newer;
	json_t *problem;

	if (!json_flag(copy, "active"))
		problem = add_problem(problems, "copy-inactive",
				      "the copy %s is not active. To start it", name);
	else if (disk_start && disk_start->is_newer)
		return add_problem(problems, "copy-newer", "the copy %s %s%s", name,
				   dstb_disk_newer_text(&disk_start->super, &newer),
				   advice_for(DST_ADVICE_NEWER, ""));
	else if (!disk_start || !disk_start->is_node)
		return add_problem(problems, "copy-unreadable", "the copy %s %s. %s", name,
				   !disk_start ? "does not answer" :
				   disk_start->readable ? "has no valid superblock" :
				   "can't be read",
				   "See the kernel's log, and the status on the volume's other machines");
	else if (lacks_services(copy) && has_writer(ctx, copy))
		return add_no_services(problems, copy);
	else if (runs_here(&disk_start->super) && !lacks_services(copy))
		problem = add_problem(problems, "not-running",
				      "its copy %s is in the pool, but it does not run. To start it",
				      name);
	else if (!has_writer(ctx, copy))
		return add_no_primary(problems, copy, &disk_start->super);
	else
		return NULL;
	add_command(problem, "dstctl config restore");
	return problem;
}

/* Reports a standby's copy that was replaced. A standby needs no copy, so it looks healthy. */
static json_t *add_replaced(const struct context *ctx, json_t *problems, const json_t *copy,
			    const json_t *volume)
{
	const char *name = json_text(copy, "name");
	char where[DST_EXPORT_NAME_MAX + 8];
	json_t *problem;

	snprintf(where, sizeof(where), "export:%s", name);
	if (health_of(volume) != HEALTHY || !json_is(volume, "state", "standby") ||
	    json_find(json_object_get(volume, "nodes"), "where", where) || has_writer(ctx, copy))
		return NULL;
	problem = add_problem(problems, "copy-replaced", "its copy %s on this machine %s. %s", name,
			      "is no node any more, and has old data", "To DESTROY only that copy");
	add_command(problem, "dstctl volume stop %s", json_text(copy, "volume"));
	add_command(problem, "dstctl copy remove %s --accept-data-loss", name);
	return problem;
}

/* Returns true if the volume counts as down: it should run here, or no primary uses its copy. */
static bool counts_as_down(const struct context *ctx, const json_t *copy,
			   const struct disk_start *disk_start)
{
	if (disk_start && disk_start->is_node && runs_here(&disk_start->super) &&
	    !lacks_services(copy))
		return true;
	return !json_is(copy, "state", "new") && !has_writer(ctx, copy);
}

/* Gives the problem of a copy to its volume. If the status has no such entry, the pool gets it. */
static void check_copy(const struct context *ctx, json_t *volumes, json_t *pool, const json_t *copy,
		       const struct disk_start *disk_start)
{
	json_t *entry = json_find(volumes, "uuid", json_text(copy, "uuid"));
	const char *name = json_text(copy, "volume");
	json_t *problems = json_array();
	const char *summary = "its copy here was replaced";

	if (add_holes(problems, copy)) {
		summary = "its copy here may have lost data";
	} else if (add_unfinished(problems, copy)) {
		summary = "it will not start at boot";
	} else if (add_deleted_elsewhere(problems, copy)) {
		summary = "it was deleted on other machines";
	} else if (!(entry ? add_replaced(ctx, problems, copy, entry) :
			     add_idle(ctx, problems, copy, disk_start))) {
		json_decref(problems);
		return;
	}
	/* Metrics and alerts know a volume by its name. */
	if (!entry && !json_find(volumes, "name", name) && counts_as_down(ctx, copy, disk_start)) {
		bool unused = json_find(problems, "code", "no-primary");

		summary = unused ? "no primary is connected to this machine" : "not running";
		json_array_append_new(volumes, stopped_status(name, copy, summary));
		entry = json_find(volumes, "name", name);
		json_object_set_new(entry, "copy_unused", json_boolean(unused));
		if (disk_start && disk_start->is_node)
			json_object_set_new(entry, "policy", json_string(disk_start->super.policy));
	}
	if (entry && health_of(entry) == HEALTHY)
		json_object_set_new(entry, "summary", json_string(summary));
	entry = entry ?: pool;
	if (health_of(entry) == HEALTHY)
		json_object_set_new(entry, "health", json_string("degraded"));
	json_object_set_new(entry, "unready_copies",
			    number_json(json_number(entry, "unready_copies") + 1));
	json_array_extend(json_object_get(entry, "problems"), problems);
	json_decref(problems);
}

/* After a forced start at the second site, "node replace" is not the way back. */
static void advise_failback(const json_t *volume)
{
	const json_t *node;
	bool lost = false;
	size_t i;

	if (!json_is(volume, "policy", "sites") || !is_primary_status(volume) ||
	    health_of(volume) != DEGRADED)
		return;
	json_array_foreach(json_object_get(volume, "nodes"), i, node) {
		if (json_number(node, "zone") || json_flag(node, "witness"))
			continue;
		if (!json_flag(node, "abandoned"))
			return;
		lost = true;
	}
	if (lost)
		add_problem(json_object_get(volume, "problems"), "first-site-lost",
			    "it runs at its second site. When the first site is back, 'dstctl volume failback %s' replaces all nodes there. With --accept-data-loss, that DESTROYS their old data",
			    json_text(volume, "name"));
}

/* Checks the host's copies: all, or those of the volume @name. Reads them at the same time. */
static void check_copies(const struct context *ctx, json_t *volumes, json_t *pool, const char *name)
{
	json_t *all = json_object_get(pool, "copies"), *copies = json_array(), *copy;
	struct probe *probes = calloc(json_array_size(all) + 1, sizeof(*probes));
	const struct disk_start *disk_start;
	const json_t *entry;
	size_t i;

	json_array_foreach(all, i, copy)
		if (json_is(copy, "owner", HOST_OWNER) && (!name || json_is(copy, "volume", name)))
			json_array_append(copies, copy);
	for (i = 0; probes && (copy = json_array_get(copies, i)); i++) {
		entry = json_find(volumes, "uuid", json_text(copy, "uuid"));
		if (json_flag(copy, "active") && (!entry || json_is(entry, "policy", "sites")))
			disk_start_read(&probes[i], json_text(copy, "device"));
		children_wait(0);
		children_thin_out();
	}
	for (i = 0; probes && (copy = json_array_get(copies, i)); i++) {
		disk_start = disk_start_wait(&probes[i]);
		check_copy(ctx, volumes, pool, copy, disk_start);
		advise_failback(json_find(volumes, "uuid", json_text(copy, "uuid")));
		if (disk_start && disk_start->is_node && disk_is_async(&disk_start->super))
			assess_async_copy(ctx, pool, copy, &disk_start->super);
		child_free(&probes[i].child);
	}
	free(probes);
	json_decref(copies);
}

/*
 * Reports an overdue note. Skips NOTE_DEPARTURE, which is pending as long as the data moves: a
 * former copy is reported as a problem of its own.
 */
static void check_notes(json_t *pool)
{
	json_t *file = load_json(CLUSTER_FILE), *note;
	const char *id;

	json_object_foreach(json_object_get(file, "notes"), id, note) {
		if (!note_is_for(note, machine_pool_id(pool)) ||
		    json_is(note, "kind", NOTE_DEPARTURE) ||
		    json_number(note, "serial") + OVERDUE_SECONDS > (uint64_t)time(NULL))
			continue;
		add_command(add_problem(json_object_get(pool, "problems"), "pool-behind",
					"it has yet to %s of volume %s. To try now, and see the cause",
					note_text(note), json_text(note, "volume")),
			    "dstctl machine sync");
		if (health_of(pool) == HEALTHY)
			json_object_set_new(pool, "health", json_string("degraded"));
		break;
	}
	json_decref(file);
}

static json_t *status_of(const struct context *ctx, json_t *volumes, const char *name,
			 const char *path)
{
	json_t *pool = pool_watch(path), *names = json_object_get(pool, "last_names");
	bool concerned;

	assess_pool(pool);
	check_notes(pool);
	add_damaged_snapshots(pool);
	add_upkeep_of_deleted(pool);
	json_object_set_new(pool, "unready_copies", number_json(0));
	json_object_set_new(pool, "async_copies", json_array());
	check_copies(ctx, volumes, pool, name);
	concerned = name && (*json_text(pool, "error") ? !names || json_object_get(names, name) :
			     !!json_find(json_object_get(pool, "copies"), "volume", name));
	json_object_del(pool, "snapshots");
	if (!name || (concerned && health_of(pool) != HEALTHY))
		return pool;
	json_decref(pool);
	return NULL;
}

/**
 * pool_statuses_with_copies() - assess the pools of this machine, and their copies
 * @ctx:	the command line
 * @volumes:	from full_status(). Gets the problems of the copies, and the volumes that should run
 * @name:	of the wanted volume, or NULL for all
 *
 * Return: a new array with the status of each pool. With @name, only of those that have a problem
 * which may concern this volume.
 */
json_t *pool_statuses_with_copies(const struct context *ctx, json_t *volumes, const char *name)
{
	const json_t *volume = name ? json_array_get(volumes, 0) : NULL;
	json_t *pools = json_array(), *paths;
	size_t i;

	if (volume && !json_is(volume, "state", "stopped") && !is_pooled(ctx, name))
		return pools;
	paths = pool_paths();
	for (i = 0; word_at(paths, i); i++)
		json_array_append_new(pools, status_of(ctx, volumes, name, word_at(paths, i)));
	json_decref(paths);
	return pools;
}

/* Like pool_statuses_with_copies(), without the lists of the contents. */
json_t *pool_statuses(const struct context *ctx, json_t *volumes, const char *name)
{
	json_t *pools = pool_statuses_with_copies(ctx, volumes, name), *pool;
	size_t i;

	json_array_foreach(pools, i, pool) {
		json_object_del(pool, "copies");
		json_object_del(pool, "last_names");
	}
	return pools;
}

static void add_row(struct table *table, const json_t *pool)
{
	static const char *const keys[] = {
		"size", "demand", "free", "data_percent", "metadata_percent", NULL,
	};
	char size[32];
	size_t i;

	table_cell(table, "%s", json_text(pool, "name"));
	table_cell(table, "%s", json_text(pool, "health"));
	for (i = 0; keys[i]; i++) {
		if (!json_object_get(pool, keys[i]))
			table_cell(table, "-");
		else if (strstr(keys[i], "_percent"))
			table_cell(table, "%ju%%", (uintmax_t)json_number(pool, keys[i]));
		else
			table_cell(table, "%s", size_text(json_number(pool, keys[i]), size));
	}
}

int pool_list(struct context *ctx)
{
	json_t *volumes = full_status(ctx, NULL), *pools, *pool;
	bool has_classes = false;
	struct table *table;
	size_t i;

	if (!volumes)
		return refused(ctx);
	pools = pool_statuses(ctx, volumes, NULL);
	json_decref(volumes);
	if (ctx->json)
		return print_json(pools);
	if (!json_array_size(pools))
		warn("this machine has no pool. 'dstctl pool create' makes one");
	json_array_foreach(pools, i, pool)
		has_classes |= !!*json_text(pool, "class");
	table = table_new("NAME", "HEALTH", "SIZE", "PROMISED", "ROOM", "DATA", "METADATA",
			  has_classes ? "CLASS" : NULL, NULL);
	json_array_foreach(pools, i, pool) {
		add_row(table, pool);
		if (has_classes)
			table_cell(table, "%s",
				   *json_text(pool, "class") ? json_text(pool, "class") : "-");
	}
	json_decref(pools);
	return print_list(ctx, 0, NULL, table);
}
