// SPDX-License-Identifier: GPL-2.0
/*
 * Describes each problem of a volume or a node: what is wrong, what happens next, and the commands
 * that help. A problem is a JSON object with "code", "text", "commands", and perhaps "node". The
 * code stays the same in later versions.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show/show.h"

#define SECTOR_LIST "/sys/kernel/debug/dst/volumes"

/* Appends a problem to an array, and returns it. */
json_t *add_problem(json_t *problems, const char *code, const char *format, ...)
{
	char text[MESSAGE_SIZE];
	json_t *problem;
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	problem = json_pack("{s:s, s:o, s:[]}", "code", code, "text", text_json(text), "commands");
	return json_array_append_new(problems, problem) ? NULL : problem;
}

/* Adds a sentence to a problem. */
void add_advice(json_t *problem, const char *advice)
{
	json_object_set_new(problem, "text",
			    json_sprintf("%s. %s", json_text(problem, "text"), advice));
}

void add_command(json_t *problem, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	json_array_append_new(json_object_get(problem, "commands"), json_vsprintf(format, args));
	va_end(args);
}

static const char *wait_or_fail(const struct dst_volume_info *volume)
{
	return volume->no_wait ? "fail" : "wait";
}

/* ---- nodes ---- */

static void describe_reconnecting(const struct dst_volume_info *volume,
				  const struct dst_node_info *node, FILE *out)
{
	char left[32];

	if (!node->used && !volume->raw)
		fputs(". Its vote is missing until it is back", out);
	else if (node->left_ms && !node->needed && !volume->raw)
		fprintf(out, ". %s %s for %s, then the volume goes on without it",
			volume->no_wait ? "Requests for it" : "Writes", wait_or_fail(volume),
			duration_text(node->left_ms, left));
	else
		fprintf(out, ". Requests for it %s until it is back", wait_or_fail(volume));
}

/* Describes a node that gets no writes: until when, and what DST copies to it then. */
static void describe_absent(const struct dst_node_info *node, const char *until, FILE *out)
{
	char bytes[32];

	if (!*node->where || node->abandoned)
		return;
	fprintf(out, ", until %s", until);
	if (node->dirty)
		fprintf(out, ". Then %s are copied to it", size_text(node->dirty, bytes));
}

static void describe_node(const struct dst_volume_info *volume, const struct dst_node_info *node,
			  FILE *out)
{
	const char *state = dst_node_state__name(node->state);
	char text[64], since[32];

	fprintf(out, "node %u (%s): ", node->index, *node->where ? node->where : "not given");
	switch (node->state) {
	case DST_NODE_STATE_IN_SYNC:
		fputs(*node->reason ? node->reason : "its disk reports errors", out);
		if (node->needed)
			fputs(". No other node has its data, so DST goes on using it", out);
		break;
	case DST_NODE_STATE_SYNCING:
		fprintf(out, "syncing, %s",
			progress_text(done_of(node->sync_total, node->dirty), node->sync_total,
				      node->sync_rate, text));
		break;
	case DST_NODE_STATE_TRAILING:
		fputs("it catches up, and is then no asynchronous copy", out);
		break;
	case DST_NODE_STATE_RECONNECTING:
	case DST_NODE_STATE_OUTDATED:
	case DST_NODE_STATE_SUSPENDED:
		fprintf(out, "%s for %s", state, duration_text(node->since_ms, since));
		if (*node->reason && !node->abandoned)
			fprintf(out, " (%s)", node->reason);
		if (node->state == DST_NODE_STATE_RECONNECTING)
			describe_reconnecting(volume, node, out);
		else if ((node->connections || node->resync_put_off) &&
			 node->state == DST_NODE_STATE_OUTDATED)
			describe_absent(node, "its resync can begin", out);
		else
			describe_absent(node, node->state == DST_NODE_STATE_OUTDATED ?
					"it can be reached" : "it is resumed", out);
		break;
	default:
		fprintf(out, "%s%s%s", state, *node->reason ? ": " : "", node->reason);
	}
}

static void advise_replace(json_t *problem, const struct dst_node_info *node, const char *advice)
{
	add_advice(problem, advice);
	add_command(problem, "dstctl node replace %s %u NEW-DISK", node->volume, node->index);
}

static void advise_resume(json_t *problem, const struct dst_node_info *node)
{
	add_command(problem, "dstctl node resume %s %u", node->volume, node->index);
}

/* An address is "export:NAME", or a URL that ends with "/NAME" or "/NAME?OPTIONS". */
static void advise_remove_export(json_t *problem, const char *where)
{
	const char *end = where + strcspn(where, "?"), *name = end;
	char advice[MESSAGE_SIZE];

	while (name > where && !strchr("/:", name[-1]))
		name--;
	snprintf(advice, sizeof(advice), "On its machine, run 'dstctl export remove %.*s --force'",
		 (int)(end - name), name);
	add_advice(problem, advice);
}

/* Returns true for the address of a copy in any pool. Its name ends with the start of @uuid. */
bool is_pool_address(const char *where, const char *uuid)
{
	size_t len = strcspn(where, "?");

	return *where != '/' && len > 9 && where[len - 9] == '-' &&
	       !strncmp(where + len - 8, uuid, 8);
}

static void advise_failed(json_t *problem, const struct dst_volume_info *volume,
			  const struct dst_node_info *node)
{
	char uuid[37];

	uuid_text(volume->uuid, uuid);
	if (node->needed) {
		add_advice(problem, "No other node has its data. Resume it when its disk works");
	} else if (*node->where == '/' || is_pool_address(node->where, uuid)) {
		advise_replace(problem, node, "Replace it, or resume it if its disk works again");
	} else {
		advise_remove_export(problem, node->where);
		add_advice(problem, "Add the export again with a blank disk, and DST resyncs it");
		advise_replace(problem, node,
			       "Or replace it with another export, or resume it if its disk works");
	}
	advise_resume(problem, node);
}

static void advise_rejected(json_t *problem, const struct dst_node_info *node, bool replaceable)
{
	if (node->rejection == DST_REJECTION_FENCED) {
		add_advice(problem, "Find out whether another machine uses the volume");
	} else if (!replaceable) {
		add_advice(problem, "No other node has its data. Attach the right disk");
	} else if (node->rejection == DST_REJECTION_SPLIT_BRAIN) {
		add_advice(problem,
			   "You can overwrite it. WRITES THAT ONLY THIS NODE HAS ARE LOST");
		add_command(problem, "dstctl node resolve %s %u --discard", node->volume,
			    node->index);
	} else if (node->rejection == DST_REJECTION_NOT_BLANK) {
		add_advice(problem,
			   "If it is the right disk, you can copy the volume to it. ALL DATA ON IT IS LOST");
		add_command(problem, "dstctl node replace %s %u %s%s%s --overwrite", node->volume,
			    node->index, shell_quote(node->where), node->where,
			    shell_quote(node->where));
	} else {
		advise_replace(problem, node, "Attach the right disk, or replace the node");
	}
}

static void advise_outdated(json_t *problem, const struct dst_node_info *node)
{
	if (node->needed)
		return;
	if (!*node->where) {
		add_advice(problem, "If its disk works, give its path or address");
		add_command(problem, "dstctl node replace %s %u ITS-DISK", node->volume,
			    node->index);
		advise_replace(problem, node, "Otherwise replace it");
	} else if (node->digest_errors) {
		add_advice(problem, "Check the network cards, cables and switches on the way");
		advise_replace(problem, node, "If it is lost for good, replace it");
	} else if (node->flapping && node->connections) {
		add_advice(problem, "Check its link and its disk. After a repair, end the wait");
		advise_resume(problem, node);
	} else if (!node->resync_put_off) { /* else add_resync_problem() has the advice */
		advise_replace(problem, node, "If it is lost for good, replace it");
	}
}

/* After healing, a lost node has neither data nor a vote. Returns true if this is such a node. */
static bool advise_empty(json_t *problem, const struct dst_volume_info *volume,
			 const struct dst_node_info *node)
{
	if (node->used || node->witness || node->resync_put_off ||
	    (node->state != DST_NODE_STATE_OUTDATED && node->state != DST_NODE_STATE_FAILED))
		return false;
	/* Failover may need its vote, and then it can't be removed. */
	if (volume->failover_ms) {
		advise_replace(problem, node,
			       "It holds no data. If it is lost for good, replace it");
	} else {
		add_advice(problem, "It holds no data. If it is lost for good, remove it");
		add_command(problem, "dstctl node remove %s %u", node->volume, node->index);
	}
	if (node->state == DST_NODE_STATE_FAILED) {
		add_advice(problem, "Otherwise resume it");
		advise_resume(problem, node);
	}
	return true;
}

/* Only a rescue gives an heir up: add_rescue_problem(). Returns true if it is one. */
static bool advise_heir(json_t *problem, const struct dst_node_info *node)
{
	if (!node->heir)
		return false;
	add_advice(problem, "It has the last current copy of some data, so keep its disk");
	if (node->state == DST_NODE_STATE_FAILED || node->state == DST_NODE_STATE_SUSPENDED)
		advise_resume(problem, node);
	return true;
}

/* Returns true if a node was given up for good, and its disk has not returned. */
static bool advise_abandoned(json_t *problem, const struct dst_node_info *node)
{
	if (!node->abandoned || node->state == DST_NODE_STATE_REJECTED)
		return false;
	advise_replace(problem, node,
		       "It was given up for good. If the others have room, you can remove it. Or replace it");
	return true;
}

/* No command may be advised that forgets such a node. Returns true if it is one. */
static bool advise_irreplaceable(json_t *problem, const struct dst_volume_info *volume,
				 const struct dst_node_info *node)
{
	if (!node->irreplaceable || node->needed || node->state == DST_NODE_STATE_SYNCING ||
	    node->state == DST_NODE_STATE_IN_SYNC)
		return false;
	add_advice(problem, "It may have data that no working node has, so keep its disk");
	if (volume->least_copies)
		add_advice(problem,
			   "Only if that is lost for good, replace or remove it with --discard");
	if (node->state == DST_NODE_STATE_FAILED || node->state == DST_NODE_STATE_SUSPENDED)
		advise_resume(problem, node);
	return true;
}

/* Other problems say why nothing heals: add_move_problems(). */
static void announce_healing(json_t *problem, const struct dst_volume_info *volume,
			     const struct dst_node_info *node)
{
	char text[128], left[32];

	if (!node->heals || volume->state != DST_VOLUME_STATE_DEGRADED || volume->resync_paused ||
	    volume->policy_missing || node->heir)
		return;
	if (node->heal_left_ms) {
		snprintf(text, sizeof(text), "In %s, %s%s",
			 duration_text(node->heal_left_ms + 999, left),
			 "DST begins to rebuild its data on other nodes",
			 volume->room_to_heal ? "" : ", as far as they have room");
		add_advice(problem, text);
	} else if (!volume->no_room) {
		add_advice(problem, volume->moving ? "DST is rebuilding its data on other nodes" :
			   "Within a minute, DST begins to rebuild its data on other nodes");
	}
}

static void advise_node(json_t *problem, const struct dst_volume_info *volume,
			const struct dst_node_info *node)
{
	bool replaceable = !node->needed;

	if (volume->raw)
		return;
	/* A change of the members needs a quorum: advise_no_quorum(). */
	if (volume->state == DST_VOLUME_STATE_NO_QUORUM &&
	    node->state != DST_NODE_STATE_SUSPENDED) {
		if (node->state == DST_NODE_STATE_FAILED) {
			add_advice(problem, "Resume it if its disk works again");
			advise_resume(problem, node);
		}
		return;
	}
	if (advise_heir(problem, node) || advise_empty(problem, volume, node) ||
	    advise_irreplaceable(problem, volume, node) || advise_abandoned(problem, node))
		return;
	switch (node->state) {
	case DST_NODE_STATE_FAILED:
		advise_failed(problem, volume, node);
		break;
	case DST_NODE_STATE_REJECTED:
		advise_rejected(problem, node, replaceable);
		break;
	case DST_NODE_STATE_OUTDATED:
		advise_outdated(problem, node);
		break;
	case DST_NODE_STATE_CONNECTING:
		/* A failed replacement leaves this state, also without an address. */
		if (!*node->where)
			advise_outdated(problem, node);
		break;
	case DST_NODE_STATE_SUSPENDED:
		if (*node->where != '/')
			add_advice(problem, "If its export is suspended, resume that. Otherwise");
		advise_resume(problem, node);
		break;
	}
}

/* A full disk has no defect, and another blank one of its pool would be as full. */
static void add_full_node(json_t *problems, const struct dst_volume_info *volume,
			  const struct dst_node_info *node)
{
	bool serves = node->state == DST_NODE_STATE_IN_SYNC;
	json_t *problem;

	problem = add_problem(problems, "node-full",
			      "node %u (%s): no space is left on its disk. %s",
			      node->index, node->where,
			      !serves ? "The volume goes on without it" :
			      node->needed ? "Writes that need more space fail" :
					     "It stays in use while it can store the writes");
	json_object_set_new(problem, "node", json_integer(node->index));
	announce_healing(problem, volume, node);
	add_advice(problem, "Free space in its pool or its file system, or enlarge that");
	add_advice(problem, "DST notices that within three minutes");
}

static void add_slow_node(json_t *problems, const struct dst_volume_info *volume,
			  const struct dst_node_info *node)
{
	char since[32], size[32];
	json_t *problem;

	problem = add_problem(problems, "node-slow",
			      "node %u (%s): outdated for %s, because it was slow. Its copy gets older, and lacks %s. A write takes it %.0f ms now",
			      node->index, node->where, duration_text(node->since_ms, since),
			      size_text(node->dirty, size), (double)node->write_latency_ns / 1e6);
	json_object_set_new(problem, "node", json_integer(node->index));
	add_advice(problem, "It returns by itself when it has been fast for a while");
	announce_healing(problem, volume, node);
	add_advice(problem, "Check its disk and its link");
	if (!volume->data_shards)
		add_advice(problem,
			   "If it is far away, use the policy sites, and give it another zone");
	if (!advise_irreplaceable(problem, volume, node))
		advise_replace(problem, node, "Or replace it");
}

static void add_retired_node(json_t *problems, const struct dst_node_info *node)
{
	json_t *problem = add_problem(problems, "node-retired",
				      "node %u (%s): the policy expects its disk to die. %s",
				      node->index, node->where,
				      node->used ? "It still holds data" : "It holds no data now");

	json_object_set_new(problem, "node", json_integer(node->index));
	advise_replace(problem, node, "Replace it, or resume it if its disk is good");
	advise_resume(problem, node);
}

/* Returns true if its lack of space explains the state of a node. */
static bool is_only_full(const struct dst_node_info *node)
{
	return node->full && node->silent_ms < SILENT_MS &&
	       (node->state == DST_NODE_STATE_IN_SYNC ? !node->failing : node->waits_for_room);
}

/* Appends the problem of a node to an array, if it has one. */
void add_node_problem(json_t *problems, const struct dst_volume_info *volume,
		      const struct dst_node_info *node)
{
	char code[32], size[32], *text = NULL;
	json_t *problem;
	size_t len;
	FILE *out;

	if (node->wrong) {
		problem = add_problem(problems, "node-wrong-data",
				      "node %u (%s): the last scrub has found %s of wrong data on it",
				      node->index, node->where, size_text(node->wrong, size));
		if (!volume->differing)
			add_advice(problem, "That was repaired, but its disk may be bad");
		json_object_set_new(problem, "node", json_integer(node->index));
	}
	if (node->retired && node->state == DST_NODE_STATE_IN_SYNC)
		add_retired_node(problems, node);
	if (is_only_full(node)) {
		add_full_node(problems, volume, node);
		return;
	}
	if (node->slow && node->state == DST_NODE_STATE_OUTDATED) {
		add_slow_node(problems, volume, node);
		return;
	}
	/* The nodes of a fenced volume are healthy. Another machine uses them. */
	if ((node->state == DST_NODE_STATE_IN_SYNC && !*node->reason &&
	     !(node->needed && node->failing)) ||
	    (node->state == DST_NODE_STATE_TRAILING && node->asynchronous) ||
	    volume->state == DST_VOLUME_STATE_FENCED)
		return;
	out = open_memstream(&text, &len);
	if (!out)
		return;
	describe_node(volume, node, out);
	fclose(out);
	snprintf(code, sizeof(code), "node-%s", dst_node_state__name(node->state));
	problem = add_problem(problems, code, "%s", text);
	free(text);
	json_object_set_new(problem, "node", json_integer(node->index));
	announce_healing(problem, volume, node);
	advise_node(problem, volume, node);
}

/* ---- volumes ---- */

static const char *unreadable(const struct dst_volume_info *volume)
{
	return volume->data_shards ? "can't be read or rebuilt" : "no copy can read";
}

static void add_too_few_copies(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;

	if (!volume->too_few_copies)
		return;
	problem = add_problem(problems, "too-few-copies", "writes %s until %u %s are in sync",
			      wait_or_fail(volume),
			      volume->min_copies + (volume->data_shards ?: 1) - 1,
			      volume->data_shards ? "shards" : "copies");
	add_advice(problem, "Or accept that new data has less redundancy");
	add_command(problem, "dstctl volume set %s --param min_copies=%u", volume->name,
		    volume->min_copies - 1);
}

static void add_state_problem(json_t *problems, const struct dst_volume_info *volume)
{
	const char *code = dst_volume_state__name(volume->state);

	switch (volume->state) {
	case DST_VOLUME_STATE_ACTIVE:
	case DST_VOLUME_STATE_DEGRADED:
		/* The problems of the nodes explain the rest. */
		add_too_few_copies(problems, volume);
		if (volume->quiesce_ms)
			add_problem(problems, "quiesced",
				    "quiesced for a snapshot: writes wait for up to %u s more",
				    (volume->quiesce_ms + 999) / 1000);
		break;
	case DST_VOLUME_STATE_NO_QUORUM:
		if (volume->has_votes) {
			add_problem(problems, "no-commit",
				    "a disk can't store the metadata. Requests %s",
				    wait_or_fail(volume));
			break;
		}
		add_problem(problems, code, "%u of %u %s. Requests %s until more nodes are back",
			    volume->votes, volume->nr_votes,
			    2 * volume->votes < volume->nr_votes ? "votes" :
			    "nodes are there, but the nodes of a machine share one vote",
			    wait_or_fail(volume));
		break;
	case DST_VOLUME_STATE_FENCED:
		add_command(add_problem(problems, code,
					"%s. Requests fail. Unmount it, and stop it",
					*volume->reason ? volume->reason : "taken over elsewhere"),
			    "dstctl volume stop %s", volume->name);
		break;
	default:
		add_problem(problems, code, "%s", *volume->reason ? volume->reason : code);
	}
}

static void advise_dry_run(json_t *problem, const json_t *volume)
{
	add_advice(problem, "If they are lost for good, see what it costs to give them up");
	add_command(problem, "dstctl volume assemble %s --rescue --dry-run",
		    json_text(volume, "name"));
}

/* Adds the way out to the problem "no-quorum" of a volume, if its "nodes" have some data. */
void advise_no_quorum(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems");
	json_t *problem = json_find(problems, "code", "no-quorum");
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	const char *name = json_text(volume, "name"), *where;
	char places[MESSAGE_SIZE] = "";
	size_t len = 0, i;
	uint64_t held = 0;
	bool whole;

	/* If the survivor of a pair can't store a record, only the operator can go on. */
	for (i = 0; !problem && (node = json_array_get(nodes, i)); i++)
		if (json_flag(node, "failing"))
			problem = json_find(problems, "code", "no-commit");
	for (i = 0; problem && len < sizeof(places) && (node = json_array_get(nodes, i)); i++) {
		where = json_text(node, "where");
		if (!node_works(node) || json_flag(node, "witness"))
			continue;
		held += json_number(node, "used");
		len += (size_t)snprintf(places + len, sizeof(places) - len, " %s%s%s",
					shell_quote(where), where, shell_quote(where));
	}
	whole = held >= json_number(volume, "size") && !json_number(volume, "unavailable") &&
		(!has_parity(volume) || working_copies(volume) > 0);
	if (held && !whole)
		advise_dry_run(problem, volume);
	if (!whole || !len || len >= sizeof(places))
		return;
	add_advice(problem, "If the other nodes are lost for good, start the volume without them");
	add_advice(problem, "NO OTHER MACHINE MAY USE IT. Its users get errors, so mount it again");
	add_command(problem, "dstctl volume stop %s --force", name);
	add_command(problem, "dstctl volume assemble %s%s --degraded", name, places);
}

/* Adds the last resort to a mirror whose only copy in sync has a disk that fails or hangs. */
void advise_rescue(json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	uint64_t broken = 0;
	bool other = false;
	json_t *problem;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)) && !json_flag(node, "witness"); i++) {
		if (node_works(node))
			return;
		if (json_is(node, "state", "in-sync"))
			broken++;
		else if (*json_text(node, "where") && !json_is(node, "state", "failed") &&
			 json_number(node, "used") >= json_number(volume, "size"))
			other = true;
	}
	if (broken != 1 || !other || has_parity(volume))
		return;
	/* A node that is replaced now could not be rescued any more. */
	for (i = 0; (problem = json_array_get(json_object_get(volume, "problems"), i)); i++)
		if (json_is(problem, "code", "node-outdated"))
			json_array_clear(json_object_get(problem, "commands"));
	problem = add_problem(json_object_get(volume, "problems"), "no-copy-left",
			      "the only copy in sync does not work. Repair its disk if you can");
	add_advice(problem, "The last resort is another copy. ITS DATA IS OLD");
	add_advice(problem, "Bring all other nodes back, so that DST can take the best one");
	add_advice(problem, "Then see what that costs");
	add_command(problem, "dstctl volume assemble %s --rescue --dry-run",
		    json_text(volume, "name"));
}

/* Returns true if a node that holds data does not work, and was not given up for good. */
static bool misses_holder(const json_t *nodes, bool needed)
{
	const json_t *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (json_number(node, "used") && !node_works(node) &&
		    !json_flag(node, "abandoned") && !json_is(node, "state", "syncing") &&
		    (!needed || json_flag(node, "needed")))
			return true;
	return false;
}

/* A holder of shards stays in sync if it is needed. Requests always wait for a suspended one. */
static bool fails_fast(const json_t *volume)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node)
		if (has_parity(volume) && json_flag(node, "needed") &&
		    json_is(node, "state", "suspended"))
			return false;
	return json_flag(volume, "no_wait");
}

static void add_rescue_problem(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems");
	const json_t *nodes = json_object_get(volume, "nodes");
	uint64_t unavailable = json_number(volume, "unavailable");
	const char *fate = fails_fast(volume) ? "fail" : "wait";
	char size[32];

	size_text(unavailable, size);
	if (unavailable && misses_holder(nodes, false))
		advise_dry_run(add_problem(problems, "no-copy-in-sync",
					   "%s have %s in sync, so requests for them %s. Bring their nodes back",
					   size, has_parity(volume) ? "too few shards" : "no copy",
					   fate), volume);
	else if (unavailable)
		add_problem(problems, "no-holder",
			    "%s are unwritten, and have no node in service. Writes to them %s until they have one",
			    size, fate);
	else if (misses_holder(nodes, true) && !json_find(problems, "code", "no-copy-left"))
		advise_dry_run(add_problem(problems, "no-copy-in-sync",
					   "some data is only on disks that do not work. %s",
					   "Repair them"), volume);
}

static void add_journal_problem(json_t *volume)
{
	json_t *problems = json_object_get(volume, "problems"), *problem;
	const char *why = json_text(volume, "journal_trouble");

	if (!*why)
		return;
	problem = add_problem(problems, "journal-stalled", "%s", why);
	add_advice(problem, "DST keeps trying. Repair the nodes that fail or are missing");
	if (!json_find(problems, "code", "node-full") &&
	    !json_find(problems, "code", "no-copy-in-sync"))
		advise_dry_run(problem, volume);
}

/* A write would end the chance to get the data back. */
static void advise_against_writing(json_t *volume, const char *code, const json_t *node)
{
	json_t *problem = json_find(json_object_get(volume, "problems"), "code", code);

	/* A keeper of old shards takes no repair before its resync ends. That may wait for writes. */
	if (!problem || (has_parity(volume) && json_is(node, "state", "syncing")))
		return;
	json_array_clear(json_object_get(problem, "commands"));
	json_object_set_new(problem, "text",
			    json_sprintf("%s. But node %ju may still have them",
					 json_text(problem, "text"),
					 (uintmax_t)json_number(node, "index")));
	if (has_parity(volume) && json_is(node, "state", "in-sync"))
		add_advice(problem,
			   "A scrub tries the disks again; a slow one needs a longer --io-timeout. Else a repair with that node as --source rebuilds them from its old shards. If it has missed a write to them, THEY GET OLD OR WRONG DATA");
	else if (json_is(node, "state", "in-sync"))
		add_advice(problem,
			   "A scrub tries its disk again; a slow one needs a longer --io-timeout. If it has missed writes, its version MAY BE OLD. To take that, run a repair with it as --source");
	else
		add_advice(problem, "Bring it back first");
}

static void add_kept_problem(json_t *volume, const json_t *node)
{
	json_t *problem = add_problem(json_object_get(volume, "problems"), "node-kept",
				      "node %ju can't leave, because it may have the only good version of some sectors",
				      (uintmax_t)json_number(node, "index"));

	add_advice(problem, json_number(volume, "differing") ?
			    "It leaves after a repair of the differences" :
			    "It leaves when they are repaired or written");
	add_advice(problem, "'dstctl node remove' with --discard gives that version up");
	json_object_set(problem, "node", json_object_get(node, "index"));
}

/* Adds what the operator must know so that the only copy of some data survives. */
void advise_last_copies(json_t *volume)
{
	const json_t *nodes = json_object_get(volume, "nodes"), *node, *keeper = NULL, *away = NULL;
	bool served = json_number(volume, "least_copies");
	size_t i;

	if (!json_is(volume, "state", "active") && !json_is(volume, "state", "degraded"))
		return;
	if (json_flag(volume, "metadata"))
		add_rescue_problem(volume);
	add_journal_problem(volume);
	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		if (json_flag(node, "keeps_lost"))
			keeper = node;
		if (json_flag(node, "irreplaceable") && !json_is(node, "state", "in-sync") &&
		    !json_is(node, "state", "syncing"))
			away = node;
		if (served && json_flag(node, "leaving") && json_flag(node, "irreplaceable") &&
		    !json_flag(node, "needed") && !json_flag(volume, "moving") &&
		    !json_find(nodes, "state", "syncing"))
			add_kept_problem(volume, node);
	}
	if (keeper)
		advise_against_writing(volume, "sectors-lost", keeper);
	if (away)
		advise_against_writing(volume, "data-unreadable", away);
}

static void add_lost_extents(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (!volume->lost_extents)
		return;
	problem = add_problem(problems, "extents-lost",
			      "%s are lost with the nodes that were given up. Requests for them fail",
			      size_text(volume->lost_extents, size));
	if (volume->lost_unplaced) {
		add_advice(problem, "Before you can confirm the loss, they need other nodes");
		add_advice(problem, "Replace those that were given up, unless healing finds room");
	}
	add_advice(problem, "Save the list of their sectors, and find the files that use them");
	add_command(problem, "dstctl map %s", volume->name);
	if (volume->lost_unplaced)
		return;
	add_advice(problem, "Then confirm the loss. AFTER THAT THEY READ AS ZEROES");
	add_command(problem, "dstctl volume clear %s", volume->name);
}

static void add_lost_sectors(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (!volume->lost)
		return;
	problem = add_problem(problems, "sectors-lost",
			      "%s are lost, because %s. The first %ju bytes of them begin at sector %ju",
			      size_text(volume->lost, size),
			      volume->data_shards ? "too few shards could be read" :
						    "no copy could read them",
			      (uintmax_t)volume->lost_length,
			      (uintmax_t)volume->lost_offset / 512);
	if (volume->lost > volume->lost_length)
		add_advice(problem, SECTOR_LIST " lists all of them");
	if (volume->lost_full)
		add_advice(problem,
			   "That list is full, so resyncs and moves wait at further bad sectors until you write these");
	add_advice(problem, "Reads of them fail. Restore the files that use them, or write zeroes");
	add_command(problem, "blkdiscard --zeroout --force --offset %ju --length %ju /dev/dst/%s",
		    (uintmax_t)volume->lost_offset, (uintmax_t)volume->lost_length, volume->name);
}

/* A standby and a raw volume only pass requests on, so they know neither the cause nor its end. */
void add_passed_failures(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;

	if (!volume->failed_reads && !volume->failed_writes)
		return;
	problem = add_problem(problems, "requests-failed",
			      "%s have failed here in the last ten minutes. To see why, run this %s",
			      !volume->failed_writes ? "reads" :
			      volume->failed_reads ? "reads and writes" : "writes",
			      volume->raw ? "where its export is" : "on the primary");
	if (volume->raw)
		add_command(problem, "dstctl status");
	else
		add_command(problem, "dstctl status %s", volume->name);
}

static void add_failed_requests(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (volume->raw) {
		add_passed_failures(problems, volume);
		return;
	}
	if (volume->failed_reads) {
		problem = add_problem(problems, "reads-fail",
				      "reads have failed in %s that %s, the first at sector %ju",
				      size_text(volume->failed_reads, size), unreadable(volume),
				      (uintmax_t)volume->failed_read_offset / 512);
		add_advice(problem, "Check the disks. Restore the files that use these sectors");
		add_advice(problem, "DST tries them again by itself. To look for more");
		add_command(problem, "dstctl volume scrub %s", volume->name);
	}
	if (!volume->failed_writes)
		return;
	problem = add_problem(problems, "writes-fail",
			      "writes have failed in %s, the first at sector %ju",
			      size_text(volume->failed_writes, size),
			      (uintmax_t)volume->failed_write_offset / 512);
	add_advice(problem, "DST tries them again by itself. Check the disk that reports errors");
	add_command(problem, "dstctl node show %s", volume->name);
}

static void advise_parity_repair(json_t *problem, const struct dst_volume_info *volume)
{
	if (volume->copied_in_doubt) {
		add_advice(problem, "Shards were computed from them, so THE DATA MAY BE WRONG");
		add_advice(problem, "NO REPAIR CAN MEND THAT");
		add_advice(problem, "Restore all data of the stripes that the kernel's log names");
		add_advice(problem, "Only then end this warning, with any node of these stripes");
		add_command(problem, "dstctl volume scrub %s --repair --wrong NUMBER",
			    volume->name);
		return;
	}
	if (volume->copies - volume->data_shards > 1) {
		add_advice(problem, "If more than one shard is wrong, restore the sectors");
		add_advice(problem, "If a shard is missing or lost, also name the bad disk with --wrong");
		add_advice(problem, "Otherwise two parities find and repair it");
		add_command(problem, "dstctl volume scrub %s --repair", volume->name);
		return;
	}
	add_advice(problem, "One parity can't tell which shard is wrong");
	add_advice(problem, "Restore the sectors that " SECTOR_LIST " lists");
	add_advice(problem, "Or name the bad disk, if you know it. ANY OTHER ONE GETS WRONG DATA");
	add_command(problem, "dstctl volume scrub %s --repair --wrong NUMBER", volume->name);
}

static void add_differences(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	if (!volume->differing)
		return;
	problem = add_problem(problems, "copies-differ", "a scrub has found that %s differ",
			      size_text(volume->differing, size));
	if (volume->last_scrub_skipped)
		add_advice(problem, "Only a scrub with all nodes in sync can end this warning");
	if (volume->data_shards) {
		advise_parity_repair(problem, volume);
		return;
	}
	if (volume->copied_in_doubt) {
		add_advice(problem,
			   "They were copied since, so THE DATA MAY BE WRONG also where copies agree");
		add_advice(problem, "Check or restore the sectors that the kernel's log names");
	} else {
		if (volume->copies > 2) {
			add_advice(problem, "Repair them from the majority");
			add_command(problem, "dstctl volume scrub %s --repair", volume->name);
		}
		add_advice(problem,
			   "Without a majority, read the sectors that " SECTOR_LIST " lists");
	}
	add_advice(problem, "Then name the right node. ITS DATA OVERWRITES THE OTHER COPIES");
	add_command(problem, "dstctl volume scrub %s --repair --source NUMBER", volume->name);
	if (!volume->unlisted)
		return;
	problem = add_problem(problems, "too-many-differences",
			      "%s differ in too many places or copies to list. A resync of them waits until a repair names a node in sync. THAT ERASES THE VERSION OF THE SYNCING NODE",
			      size_text(volume->unlisted, size));
	add_advice(problem, "If that is the right one, first name the syncing node");
	add_advice(problem, "Then restore the sectors that wait, from a backup or from its disk");
	add_command(problem, "grep waits: " SECTOR_LIST);
}

/* Appends the problems of a volume to an array, except those of its nodes. */
void add_volume_problems(json_t *problems, const struct dst_volume_info *volume)
{
	json_t *problem;
	char size[32];

	add_state_problem(problems, volume);
	if (volume->writes_lost) {
		problem = add_problem(problems, "writes-lost",
				      "writes that were not flushed may be gone with a cache");
		add_advice(problem, "All flushes fail. Stop its users, and confirm the loss");
		add_advice(problem, "Then check the file system or the database on it");
		add_command(problem, "dstctl volume clear %s", volume->name);
	}
	if (volume->held)
		add_problem(problems, "requests-wait", "%u %s", volume->held,
			    volume->held > 1 ? "requests wait" : "request waits");
	if (volume->policy_faults)
		add_problem(problems, "policy-faults", "policy %s gave %ju wrong answers",
			    volume->policy, (uintmax_t)volume->policy_faults);
	if (volume->repaired)
		add_problem(problems, "reads-repaired",
			    "%ju %s repaired from %s", (uintmax_t)volume->repaired,
			    volume->repaired > 1 ? "reads failed and were" : "read failed and was",
			    volume->data_shards ? "the other shards" : "another copy");
	add_lost_extents(problems, volume);
	add_lost_sectors(problems, volume);
	add_failed_requests(problems, volume);
	if (volume->unreadable > volume->lost + volume->failed_reads) {
		problem = add_problem(problems, "data-unreadable",
				      "%s have sectors that %s. The kernel's log names them",
				      size_text(volume->unreadable, size), unreadable(volume));
		add_advice(problem, "Write them again, for example from a backup. Then check");
		add_command(problem, "dstctl volume scrub %s", volume->name);
	}
	if (volume->doubtful && !volume->unreadable && !volume->differing)
		add_command(add_problem(problems, "copies-in-doubt",
					"%s had a difference or a read error, and keep all their copies until DST has read these again. It tries that by itself. To try now",
					size_text(volume->doubtful, size)),
			    "dstctl volume scrub %s", volume->name);
	add_differences(problems, volume);
}
