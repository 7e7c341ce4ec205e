// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the problem of a node, in the form of problems.c.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/advice.h"
#include "show/show.h"

#define CONNECTING_MS	30000	/* after which a node that can't be reached needs advice */

static void describe_reconnecting(const struct dst_volume_info *volume,
				  const struct dst_node_info *node, FILE *out)
{
	char left[32];

	if (node->needs_resume)
		fprintf(out, ". Requests %s", wait_or_fail(volume));
	else if (!node->used && !volume->raw)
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
			progress_text(sub_sat(node->sync_total, node->dirty), node->sync_total,
				      node->sync_rate, text));
		break;
	case DST_NODE_STATE_WRITE_BEHIND:
		fputs("it is catching up. After that, writes wait for it again", out);
		break;
	case DST_NODE_STATE_RECONNECTING:
	case DST_NODE_STATE_OUTDATED:
	case DST_NODE_STATE_SUSPENDED:
		fprintf(out, "%s for %s", state, duration_text(node->since_ms, since));
		if (*node->reason && !node->abandoned)
			fprintf(out, " (%s%s)", node->reason,
				is_key_advice(node->advice) || node->advice == DST_ADVICE_FIREWALL ?
				"" : advice_for(node->advice, node->volume));
		if (node->state == DST_NODE_STATE_RECONNECTING)
			describe_reconnecting(volume, node, out);
		else if ((node->connections || node->resync_postponed) &&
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

static void advise_rejected(json_t *problem, const struct dst_volume_info *volume,
			    const struct dst_node_info *node)
{
	char uuid[37];

	uuid_text(volume->uuid, uuid);
	if (node->overwritten)
		add_advice(problem, "End the program that has written to it");
	if (node->rejection == DST_REJECTION_FENCED) {
		add_advice(problem, "Find out whether another machine uses the volume");
	} else if (node->needed) {
		add_advice(problem, "No other node has its data. Attach the right disk");
	} else if (node->overwritten && is_pool_address(node->where, uuid)) {
		advise_replace(problem, node,
			       "The rest of its pool may be damaged too, so move the copy to another pool, or to a new one");
	} else if (node->rejection == DST_REJECTION_SPLIT_BRAIN) {
		add_advice(problem,
			   "You can overwrite it. WRITES THAT ONLY THIS NODE HAS ARE LOST");
		add_command(problem, "dstctl node resolve %s %u --accept-data-loss", node->volume,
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

static void advise_acceptance(json_t *problem, const struct dst_volume_info *volume,
			      const struct dst_node_info *node)
{
	add_advice(problem,
		   "No other node has its data, and only the running volume knows where that is. DO NOT STOP THE VOLUME");
	add_advice(problem, "End the program that has written to the disk");
	add_advice(problem,
		   "Then go on with what the disk has, and check the file system. ANY FILE MAY BE DAMAGED");
	add_command(problem, "dstctl volume clear %s --accept-data-loss", node->volume);
	if (volume->copies < 2)
		return;
	add_advice(problem,
		   "An outdated copy may have better data. When it is in sync again, a scrub shows where the copies differ, and you can choose it for the repair");
	add_command(problem, "dstctl volume scrub %s", node->volume);
}

static void advise_outdated(json_t *problem, const struct dst_node_info *node)
{
	if (node->needed)
		return;
	if (!*node->where) {
		add_advice(problem, "If its disk works, give its path or address");
		add_command(problem, "dstctl node replace %s %u ITS-DISK", node->volume,
			    node->index);
		if (node->witness) {
			add_advice(problem, "If an interrupted command has added it, remove it");
			add_command(problem, "dstctl node remove %s %u", node->volume, node->index);
		}
		advise_replace(problem, node, "Otherwise replace it");
	} else if (node->digest_errors) {
		add_advice(problem, "Check the network cards, cables and switches on the way");
		advise_replace(problem, node, "If it is lost for good, replace it");
	} else if (node->flapping && node->connections) {
		add_advice(problem, "Check its link and its disk. After a repair, end the wait");
		advise_resume(problem, node);
	} else if (node->advice == DST_ADVICE_FIREWALL && !node->resync_postponed) {
		advise_replace(problem, node,
			       "If its machine runs, check the network and the firewalls. If it is lost for good, replace it");
	} else if (!node->resync_postponed) { /* else add_resync_problem() has the advice */
		advise_replace(problem, node, "If it is lost for good, replace it");
	}
}

/* After healing, a lost node has neither data nor a vote. Returns true if this is such a node. */
static bool advise_empty(json_t *problem, const struct dst_volume_info *volume,
			 const struct dst_node_info *node)
{
	if (node->used || node->witness || node->resync_postponed || node->abandoned ||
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

/* Returns true for a last holder. Only a rescue can give it up: see add_rescue_problem(). */
static bool advise_last_holder(json_t *problem, const struct dst_node_info *node)
{
	if (!node->last_holder)
		return false;
	add_advice(problem, "It has the last current copy of some data, so keep its disk");
	if (node->state == DST_NODE_STATE_FAILED || node->state == DST_NODE_STATE_SUSPENDED)
		advise_resume(problem, node);
	return true;
}

/* Returns true if a node was abandoned, and its disk has not returned. */
static bool advise_abandoned(json_t *problem, const struct dst_node_info *node)
{
	if (!node->abandoned || node->state == DST_NODE_STATE_REJECTED)
		return false;
	advise_replace(problem, node,
		       "It was abandoned, and does not return. If the others have room, you can remove it. Or replace it");
	return true;
}

/*
 * Returns true if the node may have the only copy of some data. Then the problem gets no command
 * that would replace or remove it.
 */
static bool advise_irreplaceable(json_t *problem, const struct dst_volume_info *volume,
				 const struct dst_node_info *node)
{
	if (!node->irreplaceable || node->needed || node->state == DST_NODE_STATE_SYNCING ||
	    node->state == DST_NODE_STATE_IN_SYNC)
		return false;
	add_advice(problem, "It may have data that no working node has, so keep its disk");
	if (volume->least_copies)
		add_advice(problem,
			   "Only if that is lost for good, replace or remove it with --accept-data-loss");
	if (node->state == DST_NODE_STATE_FAILED || node->state == DST_NODE_STATE_SUSPENDED)
		advise_resume(problem, node);
	return true;
}

/* Says when the node's data is rebuilt elsewhere. If it is not, add_move_problems() says why. */
static void announce_healing(json_t *problem, const struct dst_volume_info *volume,
			     const struct dst_node_info *node)
{
	char text[128], left[32];

	if (!node->heals || volume->state != DST_VOLUME_STATE_DEGRADED || volume->resync_paused ||
	    volume->policy_missing || node->last_holder)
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

/* Returns true if an enum dst_advice says that a key is missing or wrong on either machine. */
bool is_key_advice(uint32_t advice)
{
	return advice == DST_ADVICE_NO_KEY || advice == DST_ADVICE_OTHER_KEY ||
	       advice == DST_ADVICE_UNNAMED_KEY;
}

/* Returns true if the node at @where lacks only its key. */
bool advise_key(json_t *problem, const char *where, uint32_t advice)
{
	const char *key = strstr(where, "?key=");

	if (advice == DST_ADVICE_UNNAMED_KEY) {
		add_advice(problem, "Stop the volume here, and start it with --key NAME");
		return true;
	}
	if (!key || !is_key_advice(advice))
		return false;
	key += strlen("?key=");
	if (!strcmp(key, "kubernetes")) {
		add_advice(problem, "'kubectl describe dstmachines' has the next step");
		return true;
	}
	add_advice(problem, "On a machine that reaches the others with ssh, give all a new secret");
	add_command(problem, "dstctl key replace %s%s", key,
		    strncmp(key, "pool-", 5) ? " --on MACHINES" : "");
	return true;
}

static void advise_node(json_t *problem, const struct dst_volume_info *volume,
			const struct dst_node_info *node)
{
	if (node->needs_resume) {
		add_advice(problem, "Resume it ONLY IF NO OTHER MACHINE HAS WRITTEN TO THE EXPORT");
		advise_resume(problem, node);
	}
	if (advise_key(problem, node->where, node->advice) || volume->raw)
		return;
	if (node->slow_sectors && node->silent_ms >= SILENT_MS) {
		add_advice(problem, "Its disk may be trying a bad sector that no other copy has");
		add_advice(problem, "DST waits. 'smartctl -l scterc,50,50 DISK' shortens each try");
		add_advice(problem, "Or stop the volume, and copy the disk with ddrescue");
		return;
	}
	if (node->rejection == DST_REJECTION_NEWER) {
		add_advice(problem, "Upgrade DST on this machine. The disk is intact, so keep it");
		return;
	}
	if (node->overwritten && (node->needed || node->last_holder)) {
		advise_acceptance(problem, volume, node);
		return;
	}
	/* A change of the members needs a quorum: advise_no_quorum(). */
	if (volume->state == DST_VOLUME_STATE_NO_QUORUM &&
	    node->state != DST_NODE_STATE_SUSPENDED) {
		if (node->state == DST_NODE_STATE_FAILED) {
			add_advice(problem, "Resume it if its disk works again");
			advise_resume(problem, node);
		}
		return;
	}
	if (advise_last_holder(problem, node) || advise_empty(problem, volume, node) ||
	    advise_irreplaceable(problem, volume, node) || advise_abandoned(problem, node))
		return;
	switch (node->state) {
	case DST_NODE_STATE_FAILED:
		advise_failed(problem, volume, node);
		break;
	case DST_NODE_STATE_REJECTED:
		advise_rejected(problem, volume, node);
		break;
	case DST_NODE_STATE_OUTDATED:
		advise_outdated(problem, node);
		break;
	case DST_NODE_STATE_CONNECTING:
		/* It lasts after a failed replacement, or if a dead disk loses its export. */
		if (!*node->where || (*node->reason && node->since_ms >= CONNECTING_MS))
			advise_outdated(problem, node);
		break;
	case DST_NODE_STATE_SUSPENDED:
		if (*node->where != '/')
			add_advice(problem, "If its export is suspended, resume that. Otherwise");
		advise_resume(problem, node);
		break;
	}
}

/* Advises no replacement: the disk has no defect, and another one in its pool would be as full. */
static void add_full_node(json_t *problems, const struct dst_volume_info *volume,
			  const struct dst_node_info *node)
{
	bool serves = node->state == DST_NODE_STATE_IN_SYNC;
	json_t *problem;

	problem = add_problem(problems, "node-full",
			      "node %u (%s): no space is left on its disk. %s",
			      node->index, node->where,
			      !serves ? "The volume goes on without it" :
			      !node->needed ? "It stays in use while it can store the writes" :
			      volume->data_shards ? "All writes may fail" :
						    "Writes that need more space fail");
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

static void add_awaited_slow_node(json_t *problems, const struct dst_node_info *node)
{
	json_t *problem;

	if (node->asynchronous)
		problem = add_problem(problems, "node-slow",
				      "node %u (%s): far slower than usual. Writes wait for it, because its backlog is full",
				      node->index, node->where);
	else
		problem = add_problem(problems, "node-slow",
				      "node %u (%s): slow. A write takes it %.0f ms. Writes wait for it, because the volume needs its copy or its vote",
				      node->index, node->where,
				      (double)node->write_latency_ns / 1e6);
	json_object_set_new(problem, "node", json_integer(node->index));
	advise_replace(problem, node, "Check its disk and its link. Or replace it");
}

static void add_lossy_link(json_t *problems, const struct dst_node_info *node)
{
	json_t *problem = add_problem(problems, "packet-loss",
				      "node %u (%s): %u %% of the packets to it were lost lately",
				      node->index, node->where, node->packet_loss);

	json_object_set_new(problem, "node", json_integer(node->index));
	add_advice(problem, "Check the network cards, cables and switches on the way");
	add_advice(problem, "If all links of this machine lose packets, move the volume away");
}

static void add_node_to_replace(json_t *problems, const struct dst_node_info *node)
{
	json_t *problem = add_problem(problems, "node-wants-replacement",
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
				      "node %u (%s): in the last scrub, %s on it differed from the other nodes",
				      node->index, node->where, size_text(node->wrong, size));
		if (!volume->mismatched)
			add_advice(problem, "That was repaired, but its disk may be bad");
		json_object_set_new(problem, "node", json_integer(node->index));
	}
	if (node->wants_replacement && node->state == DST_NODE_STATE_IN_SYNC)
		add_node_to_replace(problems, node);
	if (node->packet_loss >= PACKET_LOSS)
		add_lossy_link(problems, node);
	if (node->slow && (node->state == DST_NODE_STATE_WRITE_BEHIND ||
			   (node->state == DST_NODE_STATE_IN_SYNC && !*node->reason)))
		add_awaited_slow_node(problems, node);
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
	    (node->state == DST_NODE_STATE_WRITE_BEHIND && node->asynchronous) ||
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
