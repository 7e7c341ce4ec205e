// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the moves of a volume, and why its data does not move. All functions take a volume from
 * volume_json(), with its "nodes".
 */
#include <stdio.h>
#include <sys/param.h>

#include "show/show.h"

/* Returns how many extents hold the volume's sectors, rounded up to a multiple of its columns. */
uint64_t count_extents(const json_t *volume)
{
	uint64_t columns = json_number(volume, "columns");
	uint64_t row = extent_data(volume) * columns;

	return row ? (json_number(volume, "size") + row - 1) / row * columns : 0;
}

/* Returns the first node that is leaving, or NULL. */
const json_t *leaving_node(const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (json_flag(node, "leaving"))
			break;
	return node;
}

/* Returns true if a pass is under way or paused, or a node has still to leave. */
bool is_moving(const json_t *volume)
{
	return json_flag(volume, "moving") || json_flag(volume, "removing") || leaving_node(volume);
}

/* Describes the progress of the pass, or else of a resync. Returns "" if there is neither. */
const char *copying_text(const json_t *volume, char buf[static MESSAGE_SIZE])
{
	const json_t *node = json_find(json_object_get(volume, "nodes"), "state", "syncing");
	uint64_t total = json_number(node, "sync_total");
	const char *why = json_text(volume, "move_reason");
	uint64_t to_move = json_number(volume, "move_total");
	char bar[96] = "";

	*buf = '\0';
	/* A new primary knows the total only when its pass has begun. */
	if (to_move)
		bar_text(json_number(volume, "move_done"), to_move, 0, bar);
	if (json_flag(volume, "moving"))
		snprintf(buf, MESSAGE_SIZE, "moving data%s%s%s%s", *bar ? "  " : "", bar,
			 *why ? ": " : "", why);
	else if (node)
		snprintf(buf, MESSAGE_SIZE, "syncing node %ju  %s",
			 (uintmax_t)json_number(node, "index"),
			 bar_text(sub_sat(total, json_number(node, "dirty")), total,
				  json_number(node, "sync_rate"), bar));
	return buf;
}

static bool is_lost(const json_t *node)
{
	return !json_is(node, "state", "in-sync") && !json_is(node, "state", "syncing") &&
	       !json_is(node, "state", "write-behind");
}

/* Returns true if a lost node still holds data. */
static bool needs_healing(const json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (is_lost(node) && json_number(node, "used"))
			return true;
	return false;
}

/*
 * Returns the usable slots of a node that is not lost. The first node of a zone stands for the
 * whole zone, and its other nodes count 0.
 */
static uint64_t working_slots(const json_t *volume, const json_t *node, uint64_t extents)
{
	uint64_t zone = json_number(node, "zone"), slots = 0;
	const json_t *other;
	size_t i;

	if (zone && !is_first_of(volume, node, "zone"))
		return 0;
	for_each_node(volume, i, other)
		if ((other == node || (zone && json_number(other, "zone") == zone)) &&
		    !is_lost(other) && !json_flag(other, "witness"))
			slots += MIN(extents, json_number(other, "size") /
					      json_number(volume, "extent_size"));
	return MIN(slots, extents * most_together(volume));
}

/* Returns true if the nodes that are not lost have slots for all copies, in different zones. */
static bool others_have_room(const json_t *volume)
{
	uint64_t extents = count_extents(volume) + json_number(volume, "journal_extents"), room = 0;
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	size_t i;

	for (i = 0; extents && (node = json_array_get(nodes, i)); i++)
		room += working_slots(volume, node, extents);
	return room >= extents * json_number(volume, "copies");
}

/* Returns whether the free slots suffice for the loss of a node, or NULL if that can't help. */
const char *room_text(const json_t *volume)
{
	uint64_t copies = json_number(volume, "copies");

	if (copies < 2 || data_nodes(volume) <= copies || is_moving(volume) ||
	    json_is(volume, "state", "standby"))
		return NULL;
	if (needs_healing(volume))
		return others_have_room(volume) ?
			"enough for the data of the missing nodes" :
			"too little for the data of the missing nodes. Add or replace a node";
	if (json_flag(volume, "room_for_machine"))
		return "enough for the data of any one machine";
	if (json_flag(volume, "room_to_heal") && count_machines(volume, false) > 1)
		return "enough for the data of any one node, but not of a machine";
	return json_flag(volume, "room_to_heal") ?
		"enough for the data of any one node" :
		"too little to heal after the next loss of a node. Add a node for that";
}

static void add_policy_problem(json_t *problems, const json_t *volume)
{
	const char *why = json_text(volume, "move_reason"), *policy = json_text(volume, "policy");
	json_t *problem = add_problem(problems, "policy-missing",
				      "policy %s %s%s%s%s. No data moves, and nothing heals",
				      policy, *why ? "refuses the volume" : "is missing",
				      *why ? " (" : "", why, *why ? ")" : "");

	if (!*why) {
		add_advice(problem,
			   "For one of your own, give its file, and list that in /etc/dst/policies");
		add_command(problem, "dstctl policy load %s", policy);
		return;
	}
	add_advice(problem, "Load a program that accepts it, or change its parameters");
	add_advice(problem,
		   "If it only wants other copies, 'dstctl volume rebalance' accepts that");
	add_command(problem, "dstctl policy load --replace ITS-PROGRAM");
	add_command(problem, "dstctl volume set %s --unset-param ITS-NAME",
		    json_text(volume, "name"));
}

static bool lacks_copies(const json_t *volume)
{
	return json_number(volume, "least_copies") < full_copies(volume);
}

static void add_room_problem(json_t *problems, const json_t *volume)
{
	char size[32];

	size_text(json_number(volume, "no_room"), size);
	/* For example, new disks have replaced the nodes that could not be healed. */
	if (!needs_healing(volume) && !is_moving(volume) && !lacks_copies(volume)) {
		add_command(add_problem(problems, "no-room",
					"no copy is missing, but the last pass has found no room for %s. To try again",
					size),
			    "dstctl volume rebalance %s", json_text(volume, "name"));
		return;
	}
	add_command(add_problem(problems, "no-room",
				"%s can't %s, because the nodes that the policy wants are full or missing. Add a node",
				size, needs_healing(volume) ? "heal" : "move"),
		    "dstctl node add %s NEW-DISK", json_text(volume, "name"));
}

static void add_deferred_problem(json_t *problems, const json_t *volume)
{
	json_t *problem = add_problem(problems, "resync-deferred",
				      "the resync waits until policy %s allows it",
				      json_text(volume, "policy"));

	if (!json_object_get(json_object_get(volume, "params"), "resync_from"))
		return;
	add_advice(problem, "To resync now, open its window, and set it back afterwards");
	add_command(problem, "dstctl volume set %s --param resync_hours=24",
		    json_text(volume, "name"));
}

static void add_resync_problem(json_t *problems, const json_t *volume)
{
	bool syncing = json_find(json_object_get(volume, "nodes"), "state", "syncing");
	uint64_t limit = json_number(volume, "resync_limit");
	const char *name = json_text(volume, "name");
	char size[32];

	if (json_flag(volume, "resync_paused"))
		add_command(add_problem(problems, "resync-paused",
					"resyncs, moves and scrubs are paused, so nothing heals. To go on%s",
					json_is(volume, "state", "standby") ? ", on the primary" :
									      ""),
			    "dstctl volume set %s --resync resume", name);
	else if (json_flag(volume, "resync_deferred"))
		add_deferred_problem(problems, volume);
	if (limit && (syncing || json_flag(volume, "moving") || json_flag(volume, "zeroing")))
		add_command(add_problem(problems, "resync-limited",
					"copying is limited to %s/s. To lift that",
					size_text(limit, size)),
			    "dstctl volume set %s --resync-limit none", name);
}

/* Adds the problems of the moves to a volume, and "moves_stuck": they need a person. */
void add_move_problems(json_t *volume)
{
	const char *name = json_text(volume, "name"), *why = json_text(volume, "move_reason");
	json_t *problems = json_object_get(volume, "problems");
	bool stuck = false;

	add_resync_problem(problems, volume);
	if (json_flag(volume, "policy_missing")) {
		add_policy_problem(problems, volume);
	} else if (!json_flag(volume, "metadata") || json_is(volume, "state", "standby")) {
		return;
	} else if (json_flag(volume, "resync_paused")) {
		/* No move is tried during a pause, so none counts as stuck. */
	} else if (json_number(volume, "no_room") && !json_flag(volume, "moving")) {
		add_room_problem(problems, volume);
		stuck = is_moving(volume) || lacks_copies(volume);
	} else if (*why) {
		add_problem(problems, "moves-stuck", "some data %s: %s",
			    json_flag(volume, "moving") ? "waits to move" : "stays where it is",
			    why);
		stuck = is_moving(volume) || lacks_copies(volume);
	} else if (json_is(volume, "state", "degraded") && lacks_copies(volume) &&
		   !is_moving(volume) && !missing_copies(volume)) {
		add_command(add_problem(problems, "copies-missing",
					"some data has only %ju of %ju %s. To add the others",
					(uintmax_t)json_number(volume, "least_copies") +
					holders_needed(volume) - 1,
					(uintmax_t)json_number(volume, "copies"),
					holders_word(volume)),
			    "dstctl volume rebalance %s", name);
		stuck = true;
	}
	stuck = stuck || json_find(problems, "code", "node-kept");
	json_object_set_new(volume, "moves_stuck", json_boolean(stuck));
}

/* Returns why it is useless to wait for moves and resyncs, or NULL. @node may be NULL. */
const char *why_no_progress(const json_t *volume, const json_t *node)
{
	const json_t *nodes = json_object_get(volume, "nodes");

	if (json_is(volume, "state", "fenced") || json_is(volume, "state", "standby"))
		return "this machine is no longer its primary";
	if (json_is(node, "state", "failed") || json_is(node, "state", "rejected"))
		return "the new node does not work";
	if (json_flag(volume, "resync_paused"))
		return "its resyncs and moves are paused";
	if (json_flag(volume, "moving") && json_flag(volume, "policy_missing"))
		return "its policy is missing";
	if (json_find(json_object_get(volume, "problems"), "code", "node-kept"))
		return "a leaving node may have the only good version of some sectors";
	if (!json_flag(volume, "moving") && json_flag(volume, "moves_stuck") &&
	    !json_find(nodes, "state", "syncing") && *json_text(volume, "move_reason"))
		return json_text(volume, "move_reason");
	return NULL;
}
