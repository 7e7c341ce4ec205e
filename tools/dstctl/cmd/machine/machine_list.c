// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl machine list: the pools of all machines, their volumes, and their problems.
 */
#include <errno.h>
#include <string.h>

#include "cmd/pooled.h"

static const char *const health_names[] = { "healthy", "degraded", "down" };

static bool is_in_pools(const json_t *volume, const json_t *pool)
{
	return pool_node_of(volume) ||
	       json_find(json_object_get(pool, "copies"), "uuid", json_text(volume, "uuid"));
}

/* This is a step of "pool serve", so it leaves out the volumes that are not in pools. */
static int print_own_status(const struct context *ctx)
{
	json_t *volumes = kept(full_status(ctx, NULL)), *pool;
	size_t i;

	if (!volumes)
		return refused(ctx);
	pool = pool_status_with_copies(ctx, volumes, NULL);
	for (i = json_array_size(volumes); i--;)
		if (!is_in_pools(json_array_get(volumes, i), pool))
			json_array_remove(volumes, i);
	return print_json(json_pack("{s:o*, s:O}", "pool", pool, "volumes", volumes));
}

static void worsen(json_t *entry, enum health health)
{
	if (health > health_of(entry))
		json_object_set_new(entry, "health", json_string(health_names[health]));
}

static void take_problems(json_t *machine, const json_t *entry)
{
	json_t *problem;
	size_t i;

	worsen(machine, health_of(entry));
	json_array_foreach(json_object_get(entry, "problems"), i, problem) {
		json_object_set(problem, "of", json_object_get(entry, "name"));
		json_array_append(json_object_get(machine, "problems"), problem);
	}
}

static void add_absence(json_t *entry, const struct machine *m)
{
	json_t *problems = json_object_get(entry, "problems");

	worsen(entry, DEGRADED);
	if (m->away)
		add_problem(problems, "machine-unreachable",
			    "ssh can't reach it: %s. If it is lost for good, run '%s %s', and then '%s %s'",
			    m->away, "dstctl machine evacuate", m->name, "dstctl machine forget",
			    m->name);
	else if (!m->result)
		add_problem(problems, "machine-no-status", "see 'dstctl status' there");
	else
		add_problem(problems, "machine-no-pool",
			    "it has no pool. If it is no longer used, run %s",
			    textf("'dstctl machine forget %s'", m->name));
}

/* Reports a standby that lacks the services of another machine. Its own status can't see that. */
static void check_services(struct cluster *cluster, json_t *volume)
{
	const struct machine *m;
	const json_t *units;

	if (!json_number(volume, "failover_ms") || json_flag(volume, "client") ||
	    json_array_size(json_object_get(volume, "services")))
		return;
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		units = json_object_get(json_find(json_object_get(m->result, "volumes"), "uuid",
						  json_text(volume, "uuid")), "services");
		if (!json_array_size(units))
			continue;
		worsen(volume, DEGRADED);
		add_command(add_problem(json_object_get(volume, "problems"), "services-missing",
					"it lacks the services that %s has. Set them up, and run",
					m->name),
			    "dstctl volume services %s %s", json_text(volume, "name"),
			    join(units, " "));
		return;
	}
}

static json_t *machine_json(struct cluster *cluster, const struct machine *m, const json_t *notes)
{
	json_t *pool = kept(json_copy(json_object_get(m->result, "pool"))), *entry, *item;
	uint64_t pending = 0;
	size_t i;

	if (m == cluster->all && m->result && !pool)
		return NULL;
	json_array_foreach(notes, i, item)
		pending += note_is_for(item, m->pool);
	entry = json_pack("{s:s, s:s, s:b, s:s, s:o, s:o, s:O*, s:[]}", "name", m->name,
			  "address", host_of(m->listen), "reachable", !m->away, "health", "healthy",
			  "copies", number_json(json_array_size(json_object_get(pool, "copies"))),
			  "pending", number_json(pending), "pool", pool, "problems");
	json_object_del(pool, "copies");
	if (pool)
		take_problems(entry, pool);
	else
		add_absence(entry, m);
	json_array_foreach(json_object_get(m->result, "volumes"), i, item) {
		check_services(cluster, item);
		take_problems(entry, item);
	}
	if (pending && health_of(entry) == HEALTHY) {
		worsen(entry, DEGRADED);
		add_command(add_problem(json_object_get(entry, "problems"), "machine-behind",
					"it has not applied all changes yet. To try now"),
			    "dstctl machine sync");
	}
	return entry;
}

/* Finds or adds the entry of a volume. It is "down" until a primary reports its health. */
static json_t *volume_entry(json_t *volumes, const char *name, const char *uuid)
{
	size_t i = 0;

	while (i < json_array_size(volumes) &&
	       strcmp(json_text(json_array_get(volumes, i), "name"), name) <= 0)
		i++;
	if (!json_find(volumes, "uuid", uuid))
		json_array_insert_new(volumes, i,
				      json_pack("{s:s, s:s, s:s, s:[], s:[]}", "name", name, "uuid",
						uuid, "health", "down", "copies", "witnesses"));
	return json_find(volumes, "uuid", uuid);
}

static void add_volumes(json_t *volumes, const struct machine *m)
{
	json_t *item, *entry;
	size_t i;

	json_array_foreach(json_object_get(json_object_get(m->result, "pool"), "copies"), i, item) {
		if (!json_is(item, "owner", HOST_OWNER))
			continue;
		entry = volume_entry(volumes, json_text(item, "volume"), json_text(item, "uuid"));
		json_array_extend(json_object_get(entry, json_is(item, "role", "data") ?
						  "copies" : "witnesses"), WORDS(m->name));
	}
	json_array_foreach(json_object_get(m->result, "volumes"), i, item) {
		if (json_is(item, "state", "stopped") || !is_primary_status(item))
			continue;
		entry = volume_entry(volumes, json_text(item, "name"), json_text(item, "uuid"));
		json_object_set_new(entry, "primary", json_string(m->name));
		json_object_set(entry, "size", json_object_get(item, "size"));
		json_object_set(entry, "health", json_object_get(item, "health"));
	}
}

/* No primary was found. If no machine reports it missing, it runs on one that was not asked. */
static void assess_unseen(struct cluster *cluster, json_t *volume)
{
	const struct machine *m;
	const json_t *there;

	if (json_object_get(volume, "primary"))
		return;
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		there = json_find(json_object_get(m->result, "volumes"), "uuid",
				  json_text(volume, "uuid"));
		if (there && !json_flag(there, "has_primary"))
			return;
	}
	json_object_set_new(volume, "health", json_string("unknown"));
}

static void text_cell(struct table *table, const char *text)
{
	table_cell(table, "%s", *text ? text : "-");
}

static void size_cell(struct table *table, const json_t *json, const char *key)
{
	text_cell(table, json_object_get(json, key) ? sized(json_number(json, key)) : "");
}

static void print_machines(const json_t *machines)
{
	struct table *table = table_new("MACHINE", "ADDRESS", "HEALTH", "SIZE", "FILLED", "ROOM",
					"COPIES", "PENDING", NULL);
	const json_t *m, *pool;
	size_t i;

	json_array_foreach(machines, i, m) {
		pool = json_object_get(m, "pool");
		text_cell(table, json_text(m, "name"));
		text_cell(table, json_text(m, "address"));
		text_cell(table,
			  json_flag(m, "reachable") ? json_text(m, "health") : "unreachable");
		size_cell(table, pool, "size");
		size_cell(table, pool, "used");
		size_cell(table, pool, "free");
		text_cell(table, pool ? textf("%ju", (uintmax_t)json_number(m, "copies")) : "");
		table_cell(table, "%ju", (uintmax_t)json_number(m, "pending"));
	}
	table_print(table);
}

static void print_volumes(const json_t *volumes)
{
	struct table *table = table_new("VOLUME", "SIZE", "HEALTH", "PRIMARY", "COPIES",
					"WITNESSES", NULL);
	const json_t *volume;
	size_t i;

	json_array_foreach(volumes, i, volume) {
		text_cell(table, json_text(volume, "name"));
		size_cell(table, volume, "size");
		text_cell(table, json_text(volume, "health"));
		text_cell(table, json_text(volume, "primary"));
		text_cell(table, join(json_object_get(volume, "copies"), ","));
		text_cell(table, join(json_object_get(volume, "witnesses"), ","));
	}
	if (i)
		putchar('\n');
	table_print(table);
}

static void print_problems(const json_t *machine)
{
	const char *last = NULL, *of;
	const json_t *problem;
	size_t i;

	json_array_foreach(json_object_get(machine, "problems"), i, problem) {
		of = json_text(problem, "of");
		if (!last || strcmp(last, of))
			printf("\n%s%s%s:\n", of, *of ? " on " : "", json_text(machine, "name"));
		last = of;
		print_problem(stdout, problem, standard_terminal().columns);
	}
}

static int report(const struct context *ctx, json_t *machines, json_t *volumes)
{
	const json_t *machine;
	size_t i;

	if (ctx->json) {
		print_json(json_pack("{s:O, s:O}", "machines", machines, "volumes", volumes));
	} else {
		print_machines(machines);
		print_volumes(volumes);
		json_array_foreach(machines, i, machine)
			print_problems(machine);
	}
	if (json_find(machines, "health", "down") || json_find(volumes, "health", "down"))
		return EXIT_DOWN;
	return json_find(machines, "health", "degraded") ||
	       json_find(volumes, "health", "degraded") ||
	       json_find(volumes, "health", "unknown") ? EXIT_DEGRADED : 0;
}

int machine_list(struct context *ctx)
{
	json_t *machines = kept(json_array()), *volumes = kept(json_array()), *notes, *volume;
	static struct cluster cluster;
	struct machine *m;
	size_t i;

	if (option(ctx, "local"))
		return print_own_status(ctx);
	if (cluster_reach(&cluster, split(option(ctx, "on"), ",")) || cluster_reach_all(&cluster))
		return EXIT_REFUSED;
	share_hints(&cluster, NULL);
	notes = cluster_notes(&cluster);
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (!m->away)
			machine_ask(m, WORDS("machine", "list", "--local"));
	cluster_wait(&cluster);
	for (m = cluster.all; m < cluster_end(&cluster); m++) {
		m->result = json_is_object(m->result) ? m->result : NULL;
		add_volumes(volumes, m);
		json_array_append_new(machines, machine_json(&cluster, m, notes));
	}
	json_array_foreach(volumes, i, volume)
		assess_unseen(&cluster, volume);
	if (!json_array_size(machines))
		return refuse_with(ENOENT, "this machine knows no pool. Name a machine with --on");
	return report(ctx, machines, volumes);
}
