// SPDX-License-Identifier: GPL-2.0
/*
 * What the end of a leg says about a member: whether its disk works, and has room.
 */
#include "node/account.h"

/*
 * Returns true if the resync of the node slows the writes. Its disk may still be fast for metadata.
 * Pacing by that low latency would allow only one short chunk at a time, and the resync would
 * hardly end.
 */
static bool slows_writes(const struct dstb_node *node)
{
	/* An old value only costs one sample. */
	return data_race(node->health.assessment.history.slowed_ms) && !dstb_node_in_sync(node);
}

/* Goes by the sector, because a backlog sends a copy of the heartbeat's leg. */
static bool is_heartbeat(const struct dstb_leg *leg)
{
	return leg->req->op == REQ_OP_WRITE &&
	       leg->sector - DST_DISK_UNUSED_SECTOR < DST_DISK_UNUSED_SECTORS;
}

/* Returns DSTB_SAMPLE_* for an internal leg. A slow node gets only heartbeats. */
u32 dstb_node_rate_sample(const struct dstb_leg *leg)
{
	const struct dstb_node *node = leg->node;

	return (is_heartbeat(leg) && dstb_node_is_slow(node) ? DSTB_SAMPLE_ALONE : 0) |
	       (slows_writes(node) ? DSTB_SAMPLE_TOO_FAST : 0);
}

/* The flush of a node out of service does not count: it may have dropped its cache before. */
static void note_flush(const struct dstb_leg *leg)
{
	if (dstb_node_is_ready(leg->node))
		WRITE_ONCE(leg->node->disk.epoch, leg->epoch);
}

/* Tracks disk.failing for the operator: a last copy stays in sync even if its disk fails. */
static void note_result(const struct dstb_leg *leg, blk_status_t status)
{
	enum req_op op = leg->req->op;

	if (status == BLK_STS_NOSPC)
		dstb_room_refused(leg);
	if (dstb_status_is_neutral(status) || op == REQ_OP_DISCARD)
		return;
	/* A full disk works. So does one that fails only where it has no data. */
	if (status != BLK_STS_NOSPC && !(status && leg->req->unmapped))
		assign_bit(op == REQ_OP_READ ? READ : WRITE, &leg->node->disk.failing, status);
}

/**
 * dstb_node_leg_ended() - account for a leg that has ended
 * @leg:	the leg; it counts as in flight until this returns
 * @status:	its result
 *
 * The end() of each request calls this first.
 * Context: any.
 */
void dstb_node_leg_ended(const struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_node *node = leg->node;

	if (leg->req->op == REQ_OP_FLUSH && !status)
		note_flush(leg);
	if (unlikely(status || READ_ONCE(node->disk.failing))) {
		note_result(leg, status);
		if (status)
			dstb_unanswered_note(&node->disk.unanswered, leg);
	}
	dstb_endpoint_leg_ended(leg, status);
}

/* Returns a number that changes with each request of the block device. Any context. */
u64 dstb_nodes_count_requests(const struct dstb_node_set *set)
{
	u64 nr = 0;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		nr += dstb_counts_done(set->nodes[i]->ep->stats.counts, READ) +
		      dstb_counts_done(set->nodes[i]->ep->stats.counts, WRITE);
	return nr;
}

/* Returns true if each node that holds an extent is in sync and ready. Any context. */
bool dstb_nodes_all_serve(const struct dstb_node_set *set)
{
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (READ_ONCE(set->map.used[i]) && !dstb_node_serves_all(set->nodes[i]))
			return false;
	return true;
}
