// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node replace --on: makes a new copy, gives it to the volume, and removes the old one when
 * the new one has all data. "node add --on" is the first half of that, and "node remove" the
 * second. The tag "replaces" and a note remember the request for a repetition.
 */
#include <string.h>
#include <unistd.h>

#include "cmd/snapshots.h"

#define POLL_SECONDS	2
#define PRINT_MS	10000

/* Returns the number of the node that is to leave, as the tags have it. */
static const char *old_node(const struct pooled *vol)
{
	return vol->ctx->args[1] ?: "none";
}

static int check_may_leave(struct pooled *vol, const struct machine *to, const json_t *node)
{
	if (!node)
		return refuse("volume %s has no node %s. See 'dstctl node show %s' on %s",
			      vol->name, old_node(vol), vol->name, vol->primary->name);
	/* Nothing would start the volume there at the next boot. */
	if (node == node_on(vol, vol->primary) && to != vol->primary)
		return refuse("node %s is on the primary, %s. Move the volume first: %s",
			      old_node(vol), vol->primary->name,
			      "'dstctl volume demote', or 'stop' there and 'assemble' elsewhere");
	return 0;
}

static int check_target(struct pooled *vol, const struct machine *to, const json_t *node)
{
	const json_t *copy = copy_on(vol, to), *there = node_on(vol, to);

	if (there && there != node)
		return refuse("%s has node %ju of volume %s already", to->name,
			      (uintmax_t)json_number(there, "index"), vol->name);
	if (there && (json_is(there, "state", "in-sync") || json_is(there, "state", "trailing")))
		return refuse("node %s is on %s already", old_node(vol), to->name);
	if (copy && (there || !json_is(copy, "state", "new")))
		return refuse("%s has an old copy. There, 'dstctl copy remove %s %s",
			      to->name, vol->copy, "--accept-data-loss' DESTROYS it");
	return 0;
}

static int mark_leaving(struct pooled *vol, const json_t *node)
{
	struct machine *m;

	for (m = vol->cluster.all; node && m < cluster_end(&vol->cluster); m++)
		if (node_on(vol, m) == node && note_departure(vol, m))
			return EXIT_REFUSED;
	return 0;
}

static int check_may_trail(struct pooled *vol)
{
	uint64_t home = json_number(node_on(vol, vol->primary), "zone"), far = 1;
	const json_t *node;
	size_t i;

	if (option(vol->ctx, "async") && has_parity(vol->volume))
		return refuse("volume %s has parity, and a shard that lags is useless. %s",
			      vol->name, "Leave --async out");
	for_each_node(vol->volume, i, node)
		far += !json_flag(node, "witness") && json_number(node, "zone") != home;
	if (!option(vol->ctx, "async") || 2 * far <= json_number(vol->volume, "nr_nodes") + 1)
		return 0;
	return refuse("writes would wait for the votes of the asynchronous copies. %s",
		      "First add a copy or a witness at the site of the primary");
}

/* A volume with one copy is "linear". That policy would use a second disk for more room. */
static const char *policy_for_more(const struct pooled *vol)
{
	const char *policy = json_text(vol->volume, "policy");

	if (option(vol->ctx, "async"))
		return "sites";
	return !option(vol->ctx, "witness") && !strcmp(policy, "linear") ? "mirror" : policy;
}

static int change_policy(struct pooled *vol, const char *policy)
{
	json_t *command = WORDS("volume", "policy", vol->name, policy), *value;
	const char *key;

	json_object_foreach(json_object_get(vol->volume, "params"), key, value)
		json_array_extend(command, WORDS(textf("--param=%s=%ju", key,
						       (uintmax_t)json_integer_value(value))));
	return machine_run(&vol->cluster, vol->primary, command);
}

/* With "sites", a copy is synchronous if it has the zone of the primary. */
static int add_node(struct pooled *vol, const struct machine *to)
{
	uintmax_t zone = json_number(node_on(vol, vol->primary), "zone");
	const char *policy = policy_for_more(vol), *place = place_on(vol, to);
	json_t *add;

	if (!json_is(vol->volume, "policy", policy) && change_policy(vol, policy))
		return EXIT_REFUSED;
	if (!strcmp(policy, "sites") && !option(vol->ctx, "witness"))
		place = textf("%s,zone=%ju", place, option(vol->ctx, "async") ? !zone : zone);
	add = WORDS("node", "add", vol->name, place, "--overwrite");
	return machine_run(&vol->cluster, vol->primary,
			   pass_options(vol->ctx, add, "on wait async"));
}

/* @node is the one to replace, or NULL. */
static int begin(struct pooled *vol, struct machine *to, const json_t *node)
{
	bool witness = json_flag(node, "witness") || option(vol->ctx, "witness");
	uint64_t size, extent = json_number(vol->volume, "extent_size") ?: MIB;
	const char *number = old_node(vol);
	json_t *create, *replace;

	/* After a shrink, the slots that the new disk inherits can lie anywhere in the old one. */
	size = node ? json_number(node, "size") / extent * extent :
		      node_share(vol->volume, json_number(vol->volume, "size"));
	size = disk_size_of(vol, witness ? 0 : size);
	if (check_target(vol, to, node) || check_may_trail(vol) || check_fits(vol, to, size) ||
	    key_give(&vol->cluster, vol->key, vol->primary, to) || note_departure(vol, to))
		return EXIT_REFUSED;
	create = create_words(vol, size, witness, WORDS(vol->primary->name));
	json_array_extend(create, WORDS(textf("--tag=replaces=%s", number)));
	if (mark_leaving(vol, node) || machine_run(&vol->cluster, to, create))
		return EXIT_REFUSED;
	if (!node)
		return add_node(vol, to);
	/* The volume fills a blank disk at the old address by itself. */
	if (node_on(vol, to))
		return 0;
	replace = WORDS("node", "replace", vol->name, number, place_on(vol, to), "--overwrite");
	return machine_run(&vol->cluster, vol->primary, pass_options(vol->ctx, replace, "on wait"));
}

static bool is_complete(const struct pooled *vol, const struct machine *to)
{
	const json_t *node = node_on(vol, to);

	return (json_is(node, "state", "in-sync") || json_is(node, "state", "trailing")) &&
	       !is_moving(vol->volume);
}

/* This can take hours, so the name is not locked meanwhile. */
static int await_data(struct pooled *vol, const struct machine *to)
{
	int64_t print_at = now_ms() + PRINT_MS;
	char text[MESSAGE_SIZE];
	const char *why;

	if (cluster_lock(&vol->cluster, ""))
		return EXIT_REFUSED;
	while (!machine_run(&vol->cluster, vol->primary, WORDS("pool", "show", vol->name))) {
		vol->volume = json_object_get(vol->primary->result, "volume");
		if (is_complete(vol, to))
			return 0;
		why = node_on(vol, to) ? why_no_progress(vol->volume, node_on(vol, to)) :
					 "it no longer runs with the new node";
		if (why)
			return refuse("%s: volume %s has not finished copying: %s. %s",
				      vol->primary->name, vol->name, why,
				      "See 'dstctl status' there, and repeat the command");
		if (!vol->ctx->json && now_ms() >= print_at) {
			puts(*copying_text(vol->volume, text) ? text : "waiting for the new node");
			fflush(stdout);
			print_at = now_ms() + PRINT_MS;
		}
		sleep(POLL_SECONDS);
	}
	return EXIT_REFUSED;
}

/*
 * Waits until the new node has all data, locks the name, and looks again. An asynchronous copy is
 * outdated for a moment when it begins to trail. If that is just then, the wait goes on.
 */
static int lock_when_complete(struct pooled *vol, const struct machine *to)
{
	do {
		if (await_data(vol, to) || pooled_open(vol, vol->ctx, NULL) || check_runs(vol))
			return EXIT_REFUSED;
	} while (!is_complete(vol, to));
	return 0;
}

/* pooled_open() has removed the old copy if that was possible. This says what is left. */
static int report_departures(struct pooled *vol)
{
	const json_t *notes = cluster_notes(&vol->cluster), *note;
	const struct machine *m;
	size_t i;

	if (json_number(vol->volume, "unreadable") || json_number(vol->volume, "lost_extents"))
		return refuse("some data of volume %s can't be read, so the old copy stays. %s",
			      vol->name, "See 'dstctl status'");
	json_array_foreach(notes, i, note) {
		if (!json_is(note, "kind", NOTE_DEPARTURE) || !json_is(note, "uuid", vol->uuid))
			continue;
		if (note_is_for(note, vol->primary->pool))
			return refuse("%s is the primary now, so its old copy stays. %s",
				      vol->primary->name,
				      "Run 'dstctl volume demote' there, and repeat the command");
		warn_of_pending(&vol->cluster, note);
	}
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (!copy_on(vol, m))
			warn_of_snapshots(m, vol->name);
	return 0;
}

static int finish(struct pooled *vol, struct machine *to)
{
	uint64_t number = json_number(node_on(vol, to), "index");

	if (stand_by(vol, to) || take_first_snapshot(vol, to) ||
	    (vol->ctx->args[1] && report_departures(vol)))
		return EXIT_REFUSED;
	if (vol->ctx->json)
		return print_json(json_pack("{s:s, s:o}", "volume", vol->name, "added",
					    number_json(number)));
	printf("%s: done. Node %ju is on %s\n", vol->name, (uintmax_t)number, to->name);
	return 0;
}

static bool take_number(const struct context *ctx, uint64_t *number)
{
	if (parse_number(ctx->args[1], number))
		return true;
	usage_error(ctx, "'%s' is not the number of a node. See 'dstctl node show %s'",
		    ctx->args[1], ctx->args[0]);
	return false;
}

/* Returns true if the same command has given the volume its node on @to. */
static bool was_begun(const struct pooled *vol, const struct machine *to)
{
	const json_t *node = node_on(vol, to);

	return node && json_is(copy_on(vol, to), "replaces", old_node(vol)) &&
	       (vol->ctx->args[1] || json_flag(node, "witness") == !!option(vol->ctx, "witness"));
}

/* Without a second argument, the new node replaces none. */
int pooled_replace(struct context *ctx)
{
	uint64_t number = UINT64_MAX;
	static struct pooled vol;
	const json_t *node;
	struct machine *to;

	if (ctx->nargs > 2 || option(ctx, "overwrite") || option(ctx, "dry-run"))
		return usage_error(ctx, "--on takes no NODE, --overwrite or --dry-run");
	if (ctx->args[1] && !take_number(ctx, &number))
		return EXIT_USAGE;
	vol.cluster.searches = true;
	if (reach_departures(&vol, ctx->args[0]) ||
	    pooled_open(&vol, ctx, WORDS(option(ctx, "on"))) || check_runs(&vol))
		return EXIT_REFUSED;
	to = cluster_find(&vol.cluster, option(ctx, "on"));
	node = json_node(vol.volume, number);
	if (!was_begun(&vol, to) &&
	    ((ctx->args[1] && check_may_leave(&vol, to, node)) || begin(&vol, to, node)))
		return EXIT_REFUSED;
	return machine_run(&vol.cluster, to, WORDS("copy", "set", vol.copy, "--tag=state=ready")) ||
	       lock_when_complete(&vol, to) || finish(&vol, to);
}

int pooled_remove(struct context *ctx)
{
	json_t *command = WORDS("node", "remove", ctx->args[0], ctx->args[1], "--local", "--wait");
	static struct pooled vol;
	const json_t *node;
	uint64_t number;
	bool repeated;

	if (!take_number(ctx, &number))
		return EXIT_USAGE;
	if (reach_departures(&vol, ctx->args[0]))
		return EXIT_REFUSED;
	repeated = vol.cluster.nr > 1;
	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol))
		return EXIT_REFUSED;
	node = json_node(vol.volume, number);
	if ((node || !repeated) &&
	    (check_may_leave(&vol, NULL, node) || mark_leaving(&vol, node) ||
	     machine_run(&vol.cluster, vol.primary, pass_options(ctx, command, "wait")) ||
	     pooled_open(&vol, ctx, NULL) || check_runs(&vol)))
		return EXIT_REFUSED;
	if (report_departures(&vol))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o}", "volume", vol.name, "removed",
					    number_json(number)));
	printf("%s: node %ju is removed\n", vol.name, (uintmax_t)number);
	return 0;
}
