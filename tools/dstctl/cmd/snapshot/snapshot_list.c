// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot list, for one volume or for all.
 */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/snapshot/snapshots.h"

static struct cluster cluster;

static int reach(const struct context *ctx)
{
	struct machine *m;

	cluster.absent = ABSENT_ANY;
	if (ctx->args[0])
		return reach_snapshots(&cluster, ctx->args[0], machines_in(ctx, "on"));
	if (cluster_reach(&cluster, machines_in(ctx, "on")) || cluster_reach_all(&cluster))
		return EXIT_REFUSED;
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		if (!m->away && *m->pool)
			machine_ask(m, WORDS("pool", "show"));
	mute_errors(true);
	cluster_wait(&cluster);
	mute_errors(false);
	for (m = cluster.all; m < cluster_end(&cluster); m++)
		m->view = m->result ?: kept(json_pack("{s:s}", "error", *m->pool ?
						      "its pool can't be read" : "it has no pool"));
	return 0;
}

/* Sets the result of each machine to its "copy space", or to NULL. */
static void ask_for_space(const struct context *ctx)
{
	struct machine *m;

	for (m = cluster.all; m < cluster_end(&cluster); m++) {
		m->result = NULL;
		if (json_array_size(json_object_get(m->view, "snapshots")) && !has_old_release(m))
			machine_ask(m,
				    WORDS("copy", "space", option(ctx, "wait") ? "--wait" : NULL));
	}
	cluster_wait(&cluster);
}

static json_t *describe(const json_t *snapshot)
{
	json_t *open_on = kept(json_array()), *damaged_on = kept(json_array()), *own;
	uint64_t data = 0, used = 0;
	bool origin = false, known = false;
	const struct machine *m;
	const json_t *lv;

	for (m = cluster.all; m < cluster_end(&cluster); m++) {
		lv = snapshot_on(m, snapshot);
		own = json_object_get(m->result, json_text(lv, "name"));
		if (json_flag(lv, "open"))
			json_array_extend(open_on, WORDS(m->name));
		if (is_damaged(lv))
			json_array_extend(damaged_on, WORDS(m->name));
		origin |= !!json_find(json_object_get(m->view, "copies"), "uuid",
				      json_text(snapshot, "uuid"));
		known |= !!own;
		data = MAX(data, lvm_number(lv, "mapped"));
		used = MAX(used, (uint64_t)json_integer_value(own));
	}
	return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o?, s:s, s:O, s:O, s:O, s:b, s:b}",
			 "snapshot", json_text(snapshot, "snapshot"),
			 "id", json_text(snapshot, "id"),
			 "volume", json_text(snapshot, "volume"),
			 "uuid", json_text(snapshot, "uuid"),
			 "time", number_json(lvm_number(snapshot, "time")),
			 "size", number_json(lvm_number(snapshot, "volume_size")),
			 "data", number_json(data), "used", known ? number_json(used) : NULL,
			 "state", json_text(snapshot, "state"),
			 "machines", holders_of(&cluster, snapshot), "open_on", open_on,
			 "damaged_on", damaged_on, "origin", origin,
			 "has_parts", has_parts(snapshot));
}

static const char *note_for(const struct context *ctx, const json_t *snapshot, const json_t *json)
{
	const char *open_on = join(json_object_get(json, "open_on"), ",");
	const char *damaged_on = join(json_object_get(json, "damaged_on"), ",");
	json_t *notes = kept(json_array());

	if (!json_is(json, "state", "ready"))
		json_array_extend(notes, WORDS("incomplete"));
	else if (ctx->args[0] && is_of_earlier_volume(&cluster, snapshot))
		json_array_extend(notes, WORDS("of an earlier volume: give its ID"));
	else if (!json_flag(json, "origin"))
		json_array_extend(notes, WORDS("its volume was deleted or moved"));
	if (json_flag(json, "has_parts"))
		json_array_extend(notes, WORDS("each machine has a part"));
	if (*open_on)
		json_array_extend(notes, WORDS(textf("open on %s", open_on)));
	if (*damaged_on)
		json_array_extend(notes, WORDS(textf("damaged on %s", damaged_on)));
	return join(notes, "; ");
}

static void add_row(const struct context *ctx, struct table *table, const json_t *snapshot)
{
	const json_t *json = kept(describe(snapshot));
	const char *name = *json_text(json, "snapshot") ? json_text(json, "snapshot") : "-";

	table_cell(table, "%s", ctx->args[0] ? name :
		   textf("%s@%s", json_text(json, "volume"), name));
	table_cell(table, "%s", json_text(json, "id"));
	table_cell(table, "%s", snapshot_time(snapshot));
	table_cell(table, "%s", sized(json_number(json, "size")));
	table_cell(table, "%zu", json_array_size(json_object_get(json, "machines")));
	table_cell(table, "%s", join(json_object_get(json, "machines"), ","));
	table_cell(table, "%s", sized(json_number(json, "data")));
	table_cell(table, "%s", json_is_integer(json_object_get(json, "used")) ?
				sized(json_number(json, "used")) : "-");
	table_cell(table, "%s", note_for(ctx, snapshot, json));
}

/* Returns the snapshots of users: by volume, and the oldest first. */
static json_t *listed_snapshots(void)
{
	json_t *all = all_snapshots(&cluster), *groups = kept(json_object()), *lv, *group;
	json_t *names = kept(json_array()), *listed = kept(json_array());
	const char *volume;
	size_t i, k;

	json_array_foreach(all, i, lv) {
		volume = json_text(lv, "volume");
		group = json_object_get(groups, volume);
		if (!group) {
			group = kept(json_array());
			json_object_set(groups, volume, group);
			for (k = 0; word_at(names, k) && strcmp(word_at(names, k), volume) < 0;)
				k++;
			json_array_insert(names, k, json_object_get(lv, "volume"));
		}
		if (!is_base(lv))
			json_array_append(group, lv);
	}
	for (i = 0; word_at(names, i); i++)
		json_array_extend(listed, json_object_get(groups, word_at(names, i)));
	return listed;
}

int snapshot_list(struct context *ctx)
{
	json_t *all, *snapshot, *array;
	const struct machine *m;
	struct table *table;
	bool known = !ctx->args[0];
	size_t i;

	if (reach(ctx) || (cluster.nr == 1 && check_usable(cluster.all)))
		return EXIT_REFUSED;
	for (m = cluster.all; m < cluster_end(&cluster); m++) {
		if ((m > cluster.all || (!ctx->args[0] && *m->pool)) && why_unusable(m))
			warn("warning: the list may lack snapshots: %s", why_unusable(m));
		known |= !!json_array_size(json_object_get(m->view, "copies"));
	}
	all = listed_snapshots();
	if (!known && !json_array_size(all))
		return refuse_with(ENOENT, "no pool here has a copy or snapshot of volume %s. %s",
				   ctx->args[0], "Check the name, or add --on MACHINE");
	ask_for_space(ctx);
	if (ctx->json) {
		array = json_array();
		json_array_foreach(all, i, snapshot)
			json_array_append_new(array, describe(snapshot));
		return print_json(array);
	}
	table = table_new("NAME", "ID", "TAKEN", "SIZE", "COPIES", "MACHINES", "DATA", "USED",
			  "NOTE", NULL);
	json_array_foreach(all, i, snapshot)
		add_row(ctx, table, snapshot);
	return print_list(ctx, 0, NULL, table);
}
