// SPDX-License-Identifier: GPL-2.0
/*
 * Describes each problem of a volume or a node in a few words, and what happens next.
 */
#include <stdio.h>
#include <string.h>

#include "show/show.h"

uint64_t node_synced(const struct dst_node_info *node)
{
	return node->dirty < node->sync_total ? node->sync_total - node->dirty : 0;
}

/* " (reason)", or nothing. */
static const char *in_brackets(const char *reason, char buf[static 264])
{
	snprintf(buf, 264, *reason ? " (%.255s)" : "%.255s", reason);
	return buf;
}

static void reconnecting_text(const struct dst_volume_info *volume,
			      const struct dst_node_info *node, char *buf, size_t size)
{
	const char *what = volume->no_wait ? "fail" : "wait";
	char since[32], left[32], reason[264], next[128];

	if (node->witness)
		snprintf(next, sizeof(next), "Its vote is missing until it is back");
	else if (node->left_ms && volume->copies > 1)
		snprintf(next, sizeof(next),
			 "%s %s for %s, then the volume goes on without it",
			 volume->no_wait ? "Requests for it" : "Writes", what,
			 duration_text(node->left_ms, left));
	else
		snprintf(next, sizeof(next), "Requests for it %s until it is back", what);
	snprintf(buf, size, "node %u: reconnecting for %s%s. %s", node->index,
		 duration_text(node->since_ms, since), in_brackets(node->reason, reason), next);
}

/* Describes a node that gets no writes: until when, and what DST copies to it then. */
static void absent_text(const struct dst_node_info *node, const char *how, const char *until,
			char *buf, size_t size)
{
	char since[32], reason[264], bytes[32], copy[64] = "";

	if (node->dirty)
		snprintf(copy, sizeof(copy), ". Then %.20s are copied to it",
			 size_text(node->dirty, bytes));
	snprintf(buf, size, "node %u: %s for %s%s, until %s%s", node->index, how,
		 duration_text(node->since_ms, since), in_brackets(node->reason, reason), until,
		 copy);
}

/* Returns what an administrator can do about a node that DST does not use. */
static const char *node_advice(const struct dst_volume_info *volume,
			       const struct dst_node_info *node)
{
	if (node->state != DST_NODE_STATE_FAILED && node->state != DST_NODE_STATE_REJECTED)
		return "";
	if (!volume->metadata)
		return ". Create the volume again without it";
	if (node->state == DST_NODE_STATE_FAILED)
		return ". Replace it, or resume it if it works again";
	if (node->rejection == DST_REJECTION_SPLIT_BRAIN)
		return ". 'dstctl node resolve' overwrites it";
	if (node->rejection == DST_REJECTION_NOT_BLANK)
		return ". 'dstctl node replace --overwrite' erases the disk";
	return ". Correct that, or replace it";
}

/* Describes the problem of a node. Returns NULL if there is none. */
const char *node_problem(const struct dst_volume_info *volume, const struct dst_node_info *node,
			 char buf[static MESSAGE_SIZE])
{
	char text[64], size[32], same[64] = "";

	switch (node->state) {
	case DST_NODE_STATE_IN_SYNC:
		if (!*node->reason)
			return NULL;
		snprintf(buf, MESSAGE_SIZE, "node %u (%s): %s", node->index,
			 node->where, node->reason);
		break;
	case DST_NODE_STATE_RECONNECTING:
		reconnecting_text(volume, node, buf, MESSAGE_SIZE);
		break;
	case DST_NODE_STATE_OUTDATED:
		absent_text(node, "outdated", "it can be reached", buf, MESSAGE_SIZE);
		break;
	case DST_NODE_STATE_SUSPENDED:
		absent_text(node, "suspended", "it is resumed", buf, MESSAGE_SIZE);
		break;
	case DST_NODE_STATE_SYNCING:
		if (node->sync_same)
			snprintf(same, sizeof(same), ", %.20s were the same already",
				 size_text(node->sync_same, size));
		snprintf(buf, MESSAGE_SIZE, "node %u: syncing, %s%s", node->index,
			 progress_text(node_synced(node), node->sync_total, node->sync_rate,
				       text),
			 same);
		break;
	default:
		snprintf(buf, MESSAGE_SIZE, "node %u (%s): %s%s%s%s", node->index,
			 *node->where ? node->where : "not given",
			 dst_node_state__name(node->state), *node->reason ? ": " : "",
			 node->reason, node_advice(volume, node));
	}
	return buf;
}

static bool has_quorum(uint32_t votes, uint32_t nr_votes)
{
	return 2 * (uint64_t)votes >= nr_votes;
}

/* Describes the state of a volume. Returns NULL if there is nothing to say. */
const char *state_problem(const struct dst_volume_info *volume, char buf[static MESSAGE_SIZE])
{
	const char *what = volume->no_wait ? "fail" : "wait";

	switch (volume->state) {
	case DST_VOLUME_STATE_ACTIVE:
	case DST_VOLUME_STATE_DEGRADED:
		/* The messages about the nodes explain this. */
		return NULL;
	case DST_VOLUME_STATE_NO_QUORUM:
		if (!has_quorum(volume->votes, volume->nr_votes))
			snprintf(buf, MESSAGE_SIZE,
				 "%u of %u votes. Requests %s until more nodes are back",
				 volume->votes, volume->nr_votes, what);
		else
			snprintf(buf, MESSAGE_SIZE, "%s. Requests %s until it is back",
				 *volume->reason ? volume->reason :
						   "no copy with all data can be reached",
				 what);
		return buf;
	case DST_VOLUME_STATE_FENCED:
		snprintf(buf, MESSAGE_SIZE,
			 "%s. Requests fail. Stop it here: dstctl volume stop %s",
			 *volume->reason ? volume->reason :
					   "taken over elsewhere",
			 volume->name);
		return buf;
	case DST_VOLUME_STATE_SUSPENDED:
		snprintf(buf, MESSAGE_SIZE, "requests wait for 'dstctl volume resume %s'",
			 volume->name);
		return buf;
	default:
		if (!*volume->reason)
			return NULL;
		snprintf(buf, MESSAGE_SIZE, "%s", volume->reason);
		return buf;
	}
}

/* Warns if the volume would lose its quorum with one more node. Otherwise returns NULL. */
const char *vote_problem(const struct dst_volume_info *volume, char buf[static MESSAGE_SIZE])
{
	if (!volume->metadata || !volume->votes || volume->votes >= volume->nr_votes ||
	    !has_quorum(volume->votes, volume->nr_votes) ||
	    has_quorum(volume->votes - 1, volume->nr_votes))
		return NULL;
	snprintf(buf, MESSAGE_SIZE, "%u of %u votes. If one more node is lost, requests %s",
		 volume->votes, volume->nr_votes, volume->no_wait ? "fail" : "wait");
	return buf;
}

/* Describes the current or last scrub. Returns NULL if there is nothing to say. */
const char *scrub_text(const struct dst_volume_info *volume, char buf[static MESSAGE_SIZE])
{
	char size[32];

	if (!volume->scrub_total ||
	    (volume->scrub_done >= volume->scrub_total && !volume->scrub_errors &&
	     !volume->scrub_skipped))
		return NULL;
	if (volume->scrub_done >= volume->scrub_total && !volume->scrub_errors)
		snprintf(buf, MESSAGE_SIZE, "the last scrub did not compare %s on every copy",
			 size_text(volume->scrub_skipped, size));
	else if (volume->scrub_done >= volume->scrub_total)
		snprintf(buf, MESSAGE_SIZE, "%s differed in the last scrub",
			 size_text(volume->scrub_errors, size));
	else if (volume->scrub_errors)
		snprintf(buf, MESSAGE_SIZE, "scrubbing %u %%, %s differed so far",
			 percent(volume->scrub_done, volume->scrub_total),
			 size_text(volume->scrub_errors, size));
	else
		snprintf(buf, MESSAGE_SIZE, "scrubbing %u %%, nothing differed so far",
			 percent(volume->scrub_done, volume->scrub_total));
	return buf;
}
