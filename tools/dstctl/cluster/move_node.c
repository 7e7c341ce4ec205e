// SPDX-License-Identifier: GPL-2.0
/*
 * Gives a volume a node in the pool of a machine, or takes one away. A note (catch_up.c) removes
 * each copy that is not a node afterwards: the old one, or the new one after a refusal.
 */
#include <string.h>

#include "cluster/move.h"
#include "show/votes.h"

/* Returns the number of a node as text, or "none" for NULL. */
const char *number_of(const json_t *node)
{
	return node ? textf("%ju", (uintmax_t)json_number(node, "index")) : "none";
}

/* Returns true if a node works, and needs no resync. */
bool is_current(const json_t *node)
{
	return json_is(node, "state", "in-sync") || json_is(node, "state", "write-behind");
}

/* Returns the zone of the synchronous copies, as disk_is_async() sees it. */
static uint64_t home_zone(const struct pooled *vol)
{
	const json_t *node = node_on(vol, vol->primary);
	uint64_t lowest = UINT64_MAX;
	size_t i;

	if (node && !json_flag(node, "witness"))
		return json_number(node, "zone");
	for_each_node(vol->volume, i, node)
		if (!json_flag(node, "witness") && json_number(node, "zone") < lowest)
			lowest = json_number(node, "zone");
	return lowest;
}

/* Returns true if a node is a copy at another site than the primary, even while it is away. */
bool is_async(const struct pooled *vol, const json_t *node)
{
	return json_is(vol->volume, "policy", "sites") && !json_flag(node, "witness") &&
	       json_number(node, "zone") != home_zone(vol);
}

/* Returns the move of a node to a machine, in the same role. */
struct move replacement_of(struct pooled *vol, const json_t *node, struct machine *to)
{
	return (struct move){
		.vol = vol, .to = to, .old = node, .witness = json_flag(node, "witness"),
		.async = is_async(vol, node),
	};
}

static int on_primary(struct pooled *vol, json_t *command)
{
	return machine_run(&vol->cluster, vol->primary, command);
}

/* Compares node numbers, because @node may come from an earlier status. */
bool is_on(const struct pooled *vol, const json_t *node, const struct machine *machine)
{
	return node && !strcmp(number_of(node), number_of(node_on(vol, machine)));
}

/* ---- checks ---- */

/* After a shrink, the slots that a new disk inherits can lie anywhere in the old one. */
uint64_t replacement_size(const json_t *volume, const json_t *node)
{
	uint64_t extent = json_number(volume, "extent_size") ?: MIB;
	uint64_t slots = json_flag(node, "witness") ? 0 : json_number(node, "size") / extent;

	return disk_size_for(slots * extent, json_number(volume, "data_offset"), extent);
}

/* Returns the bytes of the new copy. */
static uint64_t move_size(const struct move *move)
{
	const json_t *volume = move->vol->volume;

	if (move->witness)
		return disk_size_of(move->vol, 0);
	if (move->old)
		return replacement_size(volume, move->old);
	/* A rebuild adds its node first, and then removes the lost one. */
	return disk_size_of(move->vol, slots_for(volume, json_number(volume, "size"), !move->like));
}

static int check_may_write_behind(const struct move *move)
{
	const struct pooled *vol = move->vol;
	const json_t *node;
	size_t far = 1, i;

	if (!move->async || move->old || move->returns)
		return 0;
	if (has_parity(vol->volume))
		return refuse("volume %s has parity, and a shard that lags is useless. %s",
			      vol->name, "Leave --async out");
	if (move->to == vol->primary)
		return refuse("%s is the primary, so its copy can't lag. Leave --async out",
			      move->to->name);
	for_each_node(vol->volume, i, node)
		far += !json_flag(node, "witness") && json_number(node, "zone") != home_zone(vol);
	if (far <= spare_votes(json_number(vol->volume, "nr_nodes") + !node_on(vol, move->to)))
		return 0;
	return refuse("writes would wait for the votes of the asynchronous copies. %s",
		      "First add a copy or a witness at the site of the primary");
}

/* Returns true if a machine has a node that stays, and that the primary can use now. */
static bool is_peer(const struct move *move, const struct machine *machine)
{
	const json_t *node = node_on(move->vol, machine);

	return (is_current(node) || json_is(node, "state", "syncing")) && !why_unusable(machine) &&
	       !is_on(move->vol, move->old, machine);
}

static bool keeps_snapshot(const struct move *move)
{
	return move->async && !move->witness && !move->returns;
}

/* Makes the checks that need no copy on the new machine, and gives that machine the key. */
int move_check(const struct move *move)
{
	json_t *peers = kept(json_array());
	struct pooled *vol = move->vol;
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (m != move->to && (m == vol->primary || is_peer(move, m)) &&
		    (check_not_loopback(move->to) || (is_peer(move, m) && check_not_loopback(m))))
			return EXIT_REFUSED;
	if (check_may_write_behind(move) ||
	    check_new_copy(vol, move->to, move_size(move), move->witness, keeps_snapshot(move)) ||
	    key_give(&vol->cluster, vol->key, vol->primary, move->to))
		return EXIT_REFUSED;
	if (move->witness || move->async)
		return 0;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (is_peer(move, m))
			json_array_extend(peers, WORDS(m->name));
	ask_probe(vol, move->to, peers);
	return cluster_wait(&vol->cluster);
}

/* Makes the other checks. Each machine that may become the primary must reach the copy. */
int move_check_copy(const struct move *move)
{
	struct pooled *vol = move->vol;
	struct machine *m;

	if (!move->witness && check_sectors(vol, move->to))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (m == vol->primary || (is_peer(move, m) && !is_async(vol, node_on(vol, m)) &&
					  !json_flag(node_on(vol, m), "witness")))
			ask_probe(vol, m, WORDS(move->to->name));
	return cluster_wait(&vol->cluster);
}

int move_check_target(const struct move *move)
{
	const struct pooled *vol = move->vol;
	const json_t *copy = copy_on(vol, move->to), *there = node_on(vol, move->to);

	if (there && !is_on(vol, move->old, move->to))
		return refuse("%s has node %s of volume %s already", move->to->name,
			      number_of(there), vol->name);
	if (is_current(there))
		return refuse("node %s is on %s already", number_of(there), move->to->name);
	if (copy && (!json_is(copy, "state", "new") || (there && !json_flag(copy, "blank"))))
		return refuse("%s has an old copy. There, 'dstctl copy remove %s %s",
			      move->to->name, vol->copy, "--accept-data-loss' DESTROYS it");
	return 0;
}

/* ---- the node that leaves ---- */

/*
 * Without failover, only the primary starts the volume at boot, normally from its own copy. If that
 * copy changes, or the primary has none, this updates the primary's saved configuration.
 */
int keep_startable(struct pooled *vol, bool own_changes, const char *next)
{
	if (json_number(vol->volume, "failover_ms") || (!own_changes && node_on(vol, vol->primary)))
		return 0;
	return save_on(vol, vol->primary, next);
}

/*
 * Demotes the primary of a shared volume before its node leaves, because the standbys reach the
 * primary through the export of that node.
 */
static int free_export(struct pooled *vol, const json_t *node)
{
	/* The writer of a guest's disk has an export without a disk. */
	if (!json_flag(vol->volume, "shared") || !is_on(vol, node, vol->primary) ||
	    json_number(vol->volume, "ticket"))
		return 0;
	return demote_primary(vol);
}

/* @next is a node that the volume has, or is about to get. */
static int prepare_departure(struct pooled *vol, const json_t *node, const char *next)
{
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (is_on(vol, node, m) && note_departure(vol, m))
			return EXIT_REFUSED;
	return keep_startable(vol, is_on(vol, node, vol->primary), next);
}

/* After a refusal, applies the notes, which remove unused copies. A leaving node still leaves. */
static int undo(struct pooled *vol, const json_t *node)
{
	if (!reopen(vol) && !is_moving(vol->volume))
		keep_startable(vol, is_on(vol, node, vol->primary), NULL);
	return EXIT_REFUSED;
}

static json_t *with_accepted_loss(const struct pooled *vol, json_t *command)
{
	if (option(vol->ctx, "accept-data-loss"))
		json_array_extend(command, WORDS("--accept-data-loss"));
	return command;
}

/* Like remove_node(), but the node may still be leaving afterwards. */
int begin_removal(struct pooled *vol, const json_t *node, bool force)
{
	json_t *command = WORDS("node", "remove", vol->name, number_of(node), "--local",
				force ? "--force" : NULL);

	if (free_export(vol, node))
		return EXIT_REFUSED;
	if (prepare_departure(vol, node, is_on(vol, node, vol->primary) ?
					 place_on(vol, vol->primary) : NULL) ||
	    on_primary(vol, with_accepted_loss(vol, command)))
		return undo(vol, node);
	return 0;
}

/* Waits until a node has left, and its copy is removed. */
int await_removal(struct pooled *vol, const json_t *node)
{
	do {
		if (reopen(vol))
			return EXIT_REFUSED;
	} while (is_moving(vol->volume) && !await_news(vol, LOOK_MS, true, NULL));
	/* The removal may have ended just after reopen() has tried to delete the old copy. */
	if (is_moving(vol->volume) ||
	    (json_array_size(pending_pools(&vol->cluster, NOTE_DEPARTURE, vol->uuid)) &&
	     reopen(vol)))
		return EXIT_REFUSED;
	if (json_node(vol->volume, json_number(node, "index")))
		return refuse("the removal of node %s was cancelled", number_of(node));
	return keep_startable(vol, false, NULL);
}

/* Removes a node and its copy, and waits. @force: even if failover then lacks its third vote. */
int remove_node(struct pooled *vol, const json_t *node, bool force)
{
	return begin_removal(vol, node, force) || await_removal(vol, node);
}

/* pooled_open() has removed the old copy if that was possible. This says what is left. */
int report_departures(struct pooled *vol)
{
	const json_t *notes = cluster_notes(&vol->cluster), *note;
	size_t i;

	if (json_number(vol->volume, "unreadable") || json_number(vol->volume, "lost_extents"))
		return refuse("some data of volume %s can't be read, so the old copy stays. %s",
			      vol->name, "See 'dstctl status'");
	json_array_foreach(notes, i, note)
		if (json_is(note, "kind", NOTE_DEPARTURE) && json_is(note, "uuid", vol->uuid))
			warn_of_pending(&vol->cluster, note);
	return 0;
}

/* ---- the new node ---- */

/* A volume with one copy is "linear". That policy would use a second disk for more room. */
static const char *policy_for_more(const struct move *move)
{
	const char *policy = json_text(move->vol->volume, "policy");

	if (move->async)
		return "sites";
	return !move->witness && !strcmp(policy, "linear") ? "mirror" : policy;
}

static int change_policy(struct pooled *vol, const char *policy)
{
	json_t *command = WORDS("volume", "policy", vol->name, policy), *value;
	const char *key;

	if (json_is(vol->volume, "policy", policy))
		return 0;
	json_object_foreach(json_object_get(vol->volume, "params"), key, value)
		json_array_extend(command, WORDS(textf("--param=%s=%ju", key,
						       (uintmax_t)json_integer_value(value))));
	return on_primary(vol, command);
}

static int add_node(const struct move *move)
{
	struct pooled *vol = move->vol;
	const char *policy = policy_for_more(move), *place = place_on(vol, move->to);
	const char *before = json_text(vol->volume, "policy");
	uintmax_t zone = home_zone(vol);

	if (change_policy(vol, policy))
		return EXIT_REFUSED;
	if (!strcmp(policy, "sites") && !move->witness)
		place = textf("%s,zone=%ju", place, move->async ? !zone : zone);
	else if (move->like && !move->witness)
		place = textf("%s,zone=%ju,weight=%ju", place,
			      (uintmax_t)(move->same_zone ? json_number(move->like, "zone") : 0),
			      (uintmax_t)json_number(move->like, "weight"));
	if (!on_primary(vol, WORDS("node", "add", vol->name, place, "--overwrite",
				   move->witness ? "--witness" : NULL)))
		return 0;
	if (strcmp(policy, before) && !reopen(vol) && !node_on(vol, move->to))
		change_policy(vol, before);
	return EXIT_REFUSED;
}

static int replace_node(const struct move *move)
{
	struct pooled *vol = move->vol;
	const json_t *there = node_on(vol, move->to);
	const char *place = place_on(vol, move->to);

	/* The volume may have found the blank disk at the old address by itself. */
	if (is_current(there) || json_is(there, "state", "syncing"))
		return 0;
	return prepare_departure(vol, move->old, place) ||
	       on_primary(vol, with_accepted_loss(vol, WORDS("node", "replace", vol->name,
							     number_of(move->old), place,
							     "--overwrite")));
}

static int make_copy(const struct move *move)
{
	struct pooled *vol = move->vol;
	json_t *create = create_words(vol, move_size(move), move->witness,
				      WORDS(vol->primary->name));

	json_array_extend(create, WORDS(textf("--tag=replaces=%s", number_of(move->old)),
					move->tag ? "--tag" : NULL, move->tag));
	if (keeps_snapshot(move))
		json_array_extend(create, WORDS("--tag=async=yes"));
	return note_departure(vol, move->to) || machine_run(&vol->cluster, move->to, create) ||
	       cluster_look(&vol->cluster, vol->name) || pooled_read(vol, vol->ctx) ||
	       check_runs(vol);
}

/* Removes a blank copy at the address of the old node. A note would take it for that node. */
static void remove_unused(const struct move *move)
{
	struct pooled *vol = move->vol;
	const json_t *copy = copy_on(vol, move->to);

	if (json_flag(copy, "blank") && json_is(copy, "state", "new") &&
	    json_is(node_on(vol, move->to), "uuid", json_text(move->old, "uuid")))
		machine_run(&vol->cluster, move->to,
			    WORDS("copy", "remove", vol->copy, "--accept-data-loss"));
}

/* Makes the new copy, and gives it to the volume. After a refusal, that copy is removed. */
int move_begin(const struct move *move)
{
	struct pooled *vol = move->vol;

	if (move_check_target(move) || move_check(move) ||
	    (move->to != vol->primary && free_export(vol, move->old)))
		return EXIT_REFUSED;
	if (!make_copy(move) && !move_check_copy(move) &&
	    !(move->old ? replace_node(move) : add_node(move)))
		return 0;
	undo(vol, move->old);
	if (move->old)
		remove_unused(move);
	return EXIT_REFUSED;
}
