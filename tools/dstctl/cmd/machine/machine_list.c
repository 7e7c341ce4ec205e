// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl machine list: the pools of all machines, their volumes, and their problems.
 */
#include <errno.h>
#include <glob.h>
#include <string.h>

#include "cmd/pooled.h"

#define MANY_VOLUMES	10	/* more get a summary in place of the table */

static const char *const health_names[] = { "healthy", "degraded", "down" };

/* Returns an object with a key for each volume that has services here, even if it does not run. */
static json_t *volumes_with_services(void)
{
	json_t *names = json_object();
	glob_t found;
	size_t i;

	if (glob(SERVICES_FOLDER "/*", 0, NULL, &found))
		return names;
	for (i = 0; i < found.gl_pathc; i++)
		if (json_array_size(kept(services_of(basename(found.gl_pathv[i])))))
			json_object_set(names, basename(found.gl_pathv[i]), json_true());
	globfree(&found);
	return names;
}

/*
 * This is a step of "pool serve", so it leaves out the volumes that are not in pools. "pool" is the
 * first pool. If there are more, "pools" has all.
 */
static int print_own_status(const struct context *ctx)
{
	json_t *volumes = kept(full_status(ctx, NULL)), *pools, *result, *copies, *volume;
	size_t i;

	if (!volumes)
		return refused(ctx);
	pools = kept(pool_statuses_with_copies(ctx, volumes, NULL));
	result = json_pack("{s:O*, s:O*, s:O, s:o}", "pool", json_array_get(pools, 0), "pools",
			   json_array_size(pools) > 1 ? pools : NULL, "volumes", volumes,
			   "services", volumes_with_services());
	copies = from_all_pools(result, "copies");
	for (i = json_array_size(volumes); i--;) {
		volume = json_array_get(volumes, i);
		if (!pool_node_of(volume) && !json_find(copies, "uuid", json_text(volume, "uuid")))
			json_array_remove(volumes, i);
	}
	return print_json(result);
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

	/* The machine of a mere copy is not down because the primary is. */
	worsen(machine, json_flag(entry, "copy_unused") ? DEGRADED : health_of(entry));
	if (*json_text(entry, "healing"))
		add_problem(json_object_get(entry, "problems"),
			    json_flag(entry, "healing_waits") ? "healing-waits" : "healing",
			    "healing %s", json_text(entry, "healing"));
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

/* Gives the entry of a machine its pools, each with the number of its copies. */
static void add_pools(json_t *entry, const struct machine *m)
{
	json_t *pools = pools_in(m->result), *list = json_array(), *pool, *brief;
	size_t i;

	json_array_foreach(pools, i, pool) {
		take_problems(entry, pool);
		brief = json_copy(pool);
		json_object_del(brief, "last_names");
		json_object_del(brief, "copies");
		if (!i)
			json_object_set_new(entry, "pool", json_copy(brief));
		json_object_set_new(brief, "copies",
				    number_json(json_array_size(json_object_get(pool, "copies"))));
		json_array_append_new(list, brief);
	}
	json_object_set_new(entry, "pools", list);
	if (!i)
		add_absence(entry, m);
}

static json_t *machine_json(struct cluster *cluster, const struct machine *m, const json_t *notes)
{
	json_t *copies = from_all_pools(m->result, "copies"), *entry, *item;
	const json_t *own = setting(cluster, machine_setting_id(cluster, m));
	uint64_t pending = 0;
	size_t i;

	if (m == cluster->all && m->result && !json_object_get(m->result, "pool"))
		return NULL;
	json_array_foreach(notes, i, item)
		pending += note_is_for(item, m->pool);
	entry = json_pack("{s:s, s:s, s:b, s:s, s:o, s:o, s:[]}", "name", m->name,
			  "address", host_of(m->listen), "reachable", !m->away, "health", "healthy",
			  "copies", number_json(json_array_size(copies)),
			  "pending", number_json(pending), "problems");
	json_object_update_new(entry, json_pack("{s:s, s:b, s:b}", "zone", json_text(own, "zone"),
						"maintenance", json_flag(own, "maintenance"),
						"evacuated", json_flag(own, "evacuated")));
	add_pools(entry, m);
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
static json_t *volume_entry(json_t *by_uuid, const char *name, const char *uuid)
{
	if (!json_object_get(by_uuid, uuid))
		json_object_set_new(by_uuid, uuid,
				    json_pack("{s:s, s:s, s:s, s:[], s:[]}", "name", name,
					      "uuid", uuid, "health", "down", "copies",
					      "witnesses"));
	return json_object_get(by_uuid, uuid);
}

static void add_holder(json_t *entry, bool witness, const struct machine *m)
{
	json_array_extend(json_object_get(entry, witness ? "witnesses" : "copies"), WORDS(m->name));
}

/* A machine that is away, or has lost its pool, does not list its nodes itself. */
static void add_silent_holders(struct cluster *cluster, json_t *entry, const json_t *volume,
			       const struct machine *primary)
{
	const struct machine *m;
	const json_t *node;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (json_object_get(m->result, "pool") &&
		    !may_hide_copy(m->result, json_text(volume, "name")))
			continue;
		node = machine_node(m, volume, m == primary);
		if (node)
			add_holder(entry, json_flag(node, "witness"), m);
	}
}

static void add_volumes(struct cluster *cluster, json_t *by_uuid, const struct machine *m)
{
	json_t *copies = from_all_pools(m->result, "copies"), *item, *entry;
	size_t i;

	json_array_foreach(copies, i, item) {
		if (!json_is(item, "owner", HOST_OWNER))
			continue;
		entry = volume_entry(by_uuid, json_text(item, "volume"), json_text(item, "uuid"));
		add_holder(entry, !json_is(item, "role", "data"), m);
		if (long_name_of(item))
			json_object_set_new(entry, "long_name", json_string(long_name_of(item)));
	}
	json_array_foreach(json_object_get(m->result, "volumes"), i, item) {
		if (json_is(item, "state", "stopped") || !is_primary_status(item))
			continue;
		entry = volume_entry(by_uuid, json_text(item, "name"), json_text(item, "uuid"));
		json_object_set_new(entry, "primary", json_string(m->name));
		json_object_set(entry, "size", json_object_get(item, "size"));
		json_object_set(entry, "health", json_object_get(item, "health"));
		add_silent_holders(cluster, entry, item, m);
	}
}

static json_t *by_name(json_t *by_uuid)
{
	json_t *volumes = kept(json_array()), *entry;
	const char *uuid;
	size_t i;

	json_object_foreach(by_uuid, uuid, entry) {
		for (i = json_array_size(volumes); i; i--)
			if (strcmp(json_text(json_array_get(volumes, i - 1), "name"),
				   json_text(entry, "name")) <= 0)
				break;
		json_array_insert(volumes, i, entry);
	}
	return volumes;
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
		if (json_number(there, "size"))
			json_object_set(volume, "size", json_object_get(there, "size"));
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

static void add_cells(struct table *table, const json_t *m, const json_t *pool)
{
	text_cell(table, json_text(m, "name"));
	text_cell(table, json_text(m, "address"));
	text_cell(table, json_flag(m, "reachable") ? json_text(m, "health") : "unreachable");
	size_cell(table, pool, "size");
	size_cell(table, pool, "used");
	size_cell(table, pool, "free");
	text_cell(table, pool ? textf("%ju", (uintmax_t)json_number(pool, "copies")) : "");
	table_cell(table, "%ju", (uintmax_t)json_number(m, "pending"));
}

/* Each pool has a row. */
static void print_machines(const json_t *machines)
{
	bool has_zones = false, has_classes = false;
	const json_t *m, *pools, *pool;
	struct table *table;
	size_t i, k;

	json_array_foreach(machines, i, m) {
		has_zones |= !!*json_text(m, "zone");
		json_array_foreach(json_object_get(m, "pools"), k, pool)
			has_classes |= !!*json_text(pool, "class");
	}
	table = table_new("MACHINE", "ADDRESS", "HEALTH", "SIZE", "FILLED", "ROOM", "COPIES",
			  "PENDING", has_classes ? "CLASS" : has_zones ? "ZONE" : NULL,
			  has_classes && has_zones ? "ZONE" : NULL, NULL);
	json_array_foreach(machines, i, m) {
		pools = json_object_get(m, "pools");
		for (k = 0; !k || k < json_array_size(pools); k++) {
			add_cells(table, m, json_array_get(pools, k));
			if (has_classes)
				text_cell(table, json_text(json_array_get(pools, k), "class"));
			if (has_zones)
				text_cell(table, json_text(m, "zone"));
		}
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

static void print_volume_summary(const json_t *volumes)
{
	const json_t *kinds = WORDS("healthy", "degraded", "down", "unknown"), *volume;
	json_t *names;
	size_t count, i, k;

	putchar('\n');
	for (k = 0; word_at(kinds, k); k++) {
		names = kept(json_array());
		count = 0;
		json_array_foreach(volumes, i, volume)
			if (json_is(volume, "health", word_at(kinds, k)) &&
			    count++ < MANY_VOLUMES / 2)
				json_array_append(names, json_object_get(volume, "name"));
		if (count)
			printf("%zu of %zu volumes: %s (%s%s)\n", count, i, word_at(kinds, k),
			       join(names, ", "), count > json_array_size(names) ? ", ..." : "");
	}
}

static void print_settings(const json_t *machines, const json_t *settings)
{
	const json_t *m;
	size_t i;

	json_array_foreach(machines, i, m) {
		if (json_flag(m, "maintenance"))
			printf("%s is in maintenance, so its nodes are not rebuilt elsewhere\n",
			       json_text(m, "name"));
		if (json_flag(m, "evacuated"))
			printf("%s was evacuated, and gets no new nodes until '%s %s'\n",
			       json_text(m, "name"), "dstctl machine add", json_text(m, "name"));
	}
	if (!json_flag(settings, "heal"))
		puts("Healing is off");
	else if (json_number(settings, "heal_after") != HEAL_AFTER)
		printf("Healing begins after %ju s\n",
		       (uintmax_t)json_number(settings, "heal_after"));
}

/*
 * One fault shows in each volume that it affects, and on each of their machines. So with @counts,
 * which has a number for each code, only the first problem of a kind is printed. Returns how many
 * were left out.
 */
static size_t print_problems(const json_t *machine, json_t *counts)
{
	const char *last = NULL, *of, *code;
	const json_t *problem;
	size_t hidden = 0, i;

	json_array_foreach(json_object_get(machine, "problems"), i, problem) {
		of = json_text(problem, "of");
		code = json_text(problem, "code");
		json_object_set_new(counts, code, number_json(json_number(counts, code) + 1));
		if (*of && strncmp(code, "pool-", strlen("pool-")) &&
		    json_number(counts, code) > 1) {
			hidden++;
			continue;
		}
		if (!last || strcmp(last, of))
			printf("\n%s%s%s:\n", of, *of ? " on " : "", json_text(machine, "name"));
		last = of;
		print_problem(stdout, problem, standard_terminal().columns);
	}
	return hidden;
}

static void print_list_text(const json_t *machines, const json_t *volumes, const json_t *settings,
			    const json_t *room, bool full)
{
	json_t *counts = full || json_array_size(volumes) < 2 ? NULL : kept(json_object());
	const json_t *machine;
	size_t hidden = 0, i;

	print_machines(machines);
	if (room)
		printf("Volumes with %ju copies have room for %s of %s\n",
		       (uintmax_t)json_number(room, "copies"), sized(json_number(room, "free")),
		       sized(json_number(room, "size")));
	print_settings(machines, settings);
	if (!full && json_array_size(volumes) > MANY_VOLUMES)
		print_volume_summary(volumes);
	else
		print_volumes(volumes);
	json_array_foreach(machines, i, machine)
		hidden += print_problems(machine, counts);
	if (hidden)
		printf("\n%zu more problems of these kinds. --full lists all\n", hidden);
}

/* Returns the room for volumes like those of "volume create" with --copies and --class, or NULL. */
static json_t *room_json(const struct context *ctx, struct cluster *cluster)
{
	static struct cluster_view view;
	struct wish wish = { 0 };
	uint64_t copies;
	int i;

	view_machines(&view, cluster, all_settings(cluster));
	for (i = 0; i < view.nr; i++)
		view_pools(&view.machines[i], &cluster->all[i]);
	copies = count_hosts(&view) > 1 ? 2 : 1;
	if (!option_number(ctx, "copies", 1, MAX_COPIES, &copies) ||
	    !option_class(ctx, &wish.class))
		return NULL;
	return kept(json_pack("{s:o, s:o, s:o}", "copies", number_json(copies), "size",
			      number_json(usable_room(&view, &wish, (int)copies, true)), "free",
			      number_json(usable_room(&view, &wish, (int)copies, false))));
}

static int report(const struct context *ctx, json_t *machines, json_t *volumes, json_t *room,
		  const json_t *entry)
{
	uint64_t after = json_number(entry, "heal_after") ?: HEAL_AFTER;
	json_t *settings = kept(json_pack("{s:b, s:o}", "heal", !is_off(entry, "heal"),
					  "heal_after", number_json(after)));

	if (ctx->json)
		print_json(json_pack("{s:O, s:O, s:O, s:O}", "machines", machines, "volumes",
				     volumes, "settings", settings, "room", room));
	else
		print_list_text(machines, volumes, settings,
				option(ctx, "copies") || option(ctx, "class") ? room : NULL,
				option(ctx, "full"));
	if (json_find(machines, "health", "down") || json_find(volumes, "health", "down"))
		return EXIT_DOWN;
	return json_find(machines, "health", "degraded") ||
	       json_find(volumes, "health", "degraded") ||
	       json_find(volumes, "health", "unknown") ? EXIT_DEGRADED : 0;
}

int machine_list(struct context *ctx)
{
	json_t *machines = kept(json_array()), *by_uuid = kept(json_object());
	json_t *notes, *volumes, *volume, *room;
	static struct cluster cluster;
	struct machine *m;
	size_t i;

	if (option(ctx, "local"))
		return print_own_status(ctx);
	if (cluster_reach(&cluster, machines_in(ctx, "on")) || cluster_reach_all(&cluster))
		return EXIT_REFUSED;
	share_hints(&cluster, NULL);
	share_settings(&cluster);
	notes = cluster_notes(&cluster);
	ask_for_statuses(&cluster);
	room = room_json(ctx, &cluster);
	if (!room)
		return EXIT_USAGE;
	for (m = cluster.all; m < cluster_end(&cluster); m++) {
		add_volumes(&cluster, by_uuid, m);
		json_array_append_new(machines, machine_json(&cluster, m, notes));
	}
	volumes = by_name(by_uuid);
	json_array_foreach(volumes, i, volume)
		assess_unseen(&cluster, volume);
	if (!json_array_size(machines))
		return refuse_with(ENOENT,
				   "this machine knows no pool. Make one with 'dstctl pool create', or name a machine with --on");
	return report(ctx, machines, volumes, room, setting(&cluster, "cluster"));
}
