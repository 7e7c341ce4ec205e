// SPDX-License-Identifier: GPL-2.0
/*
 * Measures for how long the disk or the target of a node has made no progress.
 */
#include "node/progress.h"

#define PATIENCE_MS	7000	/* unless --io-timeout is given */

/**
 * dstb_node_measure_silence() - set health.silent_ms
 * @node:	the node
 *
 * A disk may answer other requests, and still never end its oldest one. The age of that request
 * alone would also blame a long queue.
 *
 * Context: the watch, under RCU.
 */
void dstb_node_measure_silence(struct dstb_node *node)
{
	struct dstb_node_health *health = &node->health;
	struct dstb_oldest oldest = {};
	unsigned long now = jiffies, since;

	if (!dstb_node_busy(node))
		WRITE_ONCE(health->answered, now);
	READ_ONCE(node->ops)->oldest(node, &oldest);
	if (!oldest.nr || oldest.sent != health->oldest.sent || oldest.nr < health->oldest.nr)
		health->oldest_since = now;
	health->oldest = oldest;
	since = READ_ONCE(health->answered);
	if (oldest.nr && time_after(oldest.sent, since))
		since = oldest.sent;
	WRITE_ONCE(health->silent_ms,
		   jiffies_to_msecs(max(jiffies - since, now - health->oldest_since)));
}

/**
 * dstb_node_quiet_ms() - ask when the target of a node has last sent anything
 * @node:	the node
 *
 * Context: any.
 * Return: the milliseconds since then; 0 for a local disk.
 */
u32 dstb_node_quiet_ms(const struct dstb_node *node)
{
	const struct dstb_node_ops *ops = READ_ONCE(node->ops);

	guard(rcu)();
	return ops->silence ? jiffies_to_msecs(ops->silence(node)) : 0;
}

/**
 * dstb_nodes_patience_ms() - ask for how long a node may be silent
 * @set:	the nodes of the volume
 *
 * Context: any.
 * Return: the milliseconds after which it counts as lost.
 */
u32 dstb_nodes_patience_ms(const struct dstb_node_set *set)
{
	return max_t(u32, dstb_setting(set, DST_SET_IO_TIMEOUT_MS) ?: PATIENCE_MS, DSTB_SILENT_MS);
}
