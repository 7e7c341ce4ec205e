// SPDX-License-Identifier: GPL-2.0
/*
 * Creates and destroys nodes, and says what they need of their endpoints.
 */
#include <linux/slab.h>

#include "node/node.h"

#define ASYNC_DEPTH	512	/* a backlog has one connection, and often a long link */

/* Returns the node with this number, or NULL. The table can't change, or the caller holds RCU. */
struct dstb_node *dstb_nodes_find(const struct dstb_node_set *set, u32 number)
{
	struct dstb_node *node;
	u32 i;

	for (i = 0; (node = dstb_nodes_at(set, i)) && node->number != number; i++)
		;
	return node;
}

/**
 * dstb_node_alloc() - describe a future member
 * @set:	the nodes of the volume
 * @index:	its position in set->nodes
 * @ep:		its disk, which it frees in the end. NULL makes this fail
 * @settings:	its settings
 *
 * Until dstb_member_add_to_table(), the node gets no leg and no event.
 * Context: process, may sleep.
 * Return: the node, with outdated data; NULL without memory.
 */
struct dstb_node *dstb_node_alloc(struct dstb_node_set *set, u32 index, struct dstb_endpoint *ep,
				  const struct dstb_node_settings *settings)
{
	struct dstb_node *node = ep ? kzalloc(sizeof(*node), GFP_KERNEL) : NULL;

	if (!node)
		return NULL;
	node->set = set;
	node->index = index;
	node->ep = ep;
	node->number = ep->number;
	node->config = *settings;
	if (!node->config.weight)
		node->config.weight = 100;
	node->state = DST_NODE_STATE_CONNECTING;
	node->since = jiffies;
	spin_lock_init(&node->lock);
	spin_lock_init(&node->events.lock);
	node->events.condition = &node->condition;
	spin_lock_init(&node->disk.room.lock);
	node->health.absent_since = jiffies;
	node->disk.map.side = 1;
	node->write_behind.since = jiffies;
	dstb_backlog_init(node);
	dstb_heartbeat_init(node);
	spin_lock_init(&node->disk.unanswered.lock);
	INIT_LIST_HEAD(&node->pending.legs);
	INIT_WORK(&node->pending.work, dstb_node_pend_work);
	if (dstb_super_check_init(node) && !set->ops->init_node(node))
		return node;
	dstb_super_check_exit(node);
	kfree(node);
	return NULL;
}

/**
 * dstb_node_update_depth() - raise the stacking depth of a volume for a new node
 * @node:	the node, open
 *
 * Context: process. The node must not be reopened meanwhile.
 */
void dstb_node_update_depth(const struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	u32 depth = dstb_endpoint_depth(node->ep) + 1;

	spin_lock_irq(&set->lock);
	if (set->client.depth < depth && !node->config.witness)
		WRITE_ONCE(set->client.depth, depth);
	spin_unlock_irq(&set->lock);
}

/**
 * dstb_node_reopen() - close a node if it is open, and open it again
 * @node:	the node, whose link is down
 * @mode:	how to open it
 * @errmsg:	gets the error message
 *
 * Another writer may have used the node meanwhile, so the caller must inspect it again.
 * Context: process; sleeps, seconds at most. Needs life->lock, unless the volume is being made.
 * Return: 0, or a negative errno, and it is closed.
 */
int dstb_node_reopen(struct dstb_node *node, enum dstb_open_mode mode,
		     struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = node->set;
	bool serves = !node->config.witness && READ_ONCE(set->started);
	const struct dstb_needs needs = {
		.size = dstb_node_min_size(node),
		.block_size = serves ? set->map.geo.block_size : 0,
		.max_sectors = serves ? READ_ONCE(set->max_sectors) : 0,
		.depth = READ_ONCE(node->write_behind.verdict) == DSTB_WRITE_BEHIND_ASYNC ?
				 ASYNC_DEPTH :
				 0,
	};
	int err = dstb_endpoint_reopen(node->ep, mode, &needs, errmsg);

	if (!err && serves)
		dstb_node_update_depth(node);
	return err;
}

/**
 * dstb_node_close_for_good() - close a node, and end its backlog, heartbeats and checks
 * @node:	the node; its worker is stopped
 *
 * Context: process, may sleep.
 */
void dstb_node_close_for_good(struct dstb_node *node)
{
	dstb_backlog_exit(node);
	dstb_endpoint_close(node->ep);
	disable_work_sync(&node->heartbeat.work);
	disable_work_sync(&node->check.work);
	/* The last entry may still be ending. */
	dstb_backlog_exit(node);
}

/**
 * dstb_node_destroy() - close and free a node
 * @node:	the node; it has no legs, works or other users left
 *
 * Context: process, may sleep.
 */
void dstb_node_destroy(struct dstb_node *node)
{
	dstb_node_close_for_good(node);
	kfree(node->life);
	dstb_super_check_exit(node);
	kvfree(node->disk.rounds);
	kfree(node->disk.map.differs[0]);
	kfree(node->disk.map.differs[1]);
	kvfree(node->sync.lacks);
	kvfree(node->sync.left);
	kvfree(node->sync.missed);
	kvfree(rcu_access_pointer(node->sums.recent));
	dstb_endpoint_free(node->ep);
	kfree(node);
}
