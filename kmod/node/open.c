// SPDX-License-Identifier: GPL-2.0
/*
 * Creates, opens and destroys nodes. struct dstb_node_ops hides what differs between their kinds.
 */
#include <linux/slab.h>

#include "node/node.h"

static int check_size(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	if (node->disk.size < DSTB_MIN_SECTORS)
		return dstb_error(errmsg, -ENOSPC,
				  "node %u is too small: %llu bytes, at least %llu are needed",
				  node->number, (u64)node->disk.size << 9,
				  (u64)DSTB_MIN_SECTORS << 9);
	if (node->disk.size > DSTB_MAX_SECTORS)
		return dstb_error(errmsg, -EFBIG, "node %u has %llu sectors, the maximum is %llu",
				  node->number, node->disk.size, DSTB_MAX_SECTORS);
	if (node->disk.read_only && !dstb_node_is_inspected(node))
		return dstb_error(errmsg, -EROFS, "node %u is read-only", node->number);
	return 0;
}

/**
 * dstb_node_ops_of() - find the kind of a node
 * @cfg:	its location
 *
 * Return: the operations for a local export, a local disk or a remote export.
 */
const struct dstb_node_ops *dstb_node_ops_of(const struct dstb_node_config *cfg)
{
	if (str_has_prefix(cfg->path, DSTB_PATH_EXPORT))
		return &dstb_node_export_ops;
	return cfg->path[0] ? &dstb_node_local_ops : &dstb_node_remote_ops;
}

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
 * dstb_node_alloc() - allocate a node, without opening it
 * @set:	the nodes of the volume
 * @index:	its position in set->nodes
 * @cfg:	its location and settings
 *
 * Context: process, may sleep.
 * Return: the node, with outdated data; NULL without memory.
 */
struct dstb_node *dstb_node_alloc(struct dstb_node_set *set, u32 index,
				  const struct dstb_node_config *cfg)
{
	struct dstb_node *node = kzalloc(sizeof(*node), GFP_KERNEL);

	if (!node)
		return NULL;
	node->set = set;
	node->index = index;
	node->number = index;
	node->config = *cfg;
	if (!node->config.weight)
		node->config.weight = 100;
	node->state = DST_NODE_STATE_CONNECTING;
	node->since = jiffies;
	spin_lock_init(&node->lock);
	spin_lock_init(&node->events.lock);
	spin_lock_init(&node->disk.room.lock);
	node->health.answered = jiffies;
	node->health.absent_since = jiffies;
	node->disk.map.side = 1;
	node->trail.since = jiffies;
	node->timing.streamed = jiffies - HZ;
	dstb_node_bdev_init(node);
	dstb_backlog_init(node);
	dstb_heartbeat_init(node);
	dstb_throttle_init(node);
	dstb_unanswered_init(&node->disk.unanswered);
	INIT_LIST_HEAD(&node->pending.legs);
	INIT_WORK(&node->pending.work, dstb_node_pend_work);
	node->ops = dstb_node_ops_of(cfg);
	node->stats.counts = kcalloc(nr_cpu_ids, sizeof(*node->stats.counts), GFP_KERNEL);
	if (node->stats.counts && !set->ops->init_node(node))
		return node;
	kfree(node->stats.counts);
	kfree(node);
	return NULL;
}

static void set_mode(struct dstb_node *node, enum dstb_open_mode mode)
{
	node->mode = node->ops->connections ? mode : DSTB_OPEN_IF_FREE;
}

/**
 * dstb_node_open() - open or connect a node for the first time
 * @node:	the node
 * @mode:	how to open it
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps, seconds at most.
 * Return: 0, and its size and limits are known; or a negative errno, and it is not open.
 */
int dstb_node_open(struct dstb_node *node, enum dstb_open_mode mode, struct dstb_errmsg *errmsg)
{
	int err;

	set_mode(node, mode);
	dstb_throttle_locate(node);
	err = node->ops->open(node, errmsg);
	if (err)
		return err;
	err = check_size(node, errmsg);
	if (err)
		node->ops->close(node);
	return err;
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
	set_mode(node, mode);
	dstb_throttle_locate(node);
	return node->ops->reopen(node, errmsg);
}

/**
 * dstb_node_close_for_good() - close a node, and end its backlog and its heartbeats
 * @node:	the node; its worker is stopped
 *
 * Context: process, may sleep.
 */
void dstb_node_close_for_good(struct dstb_node *node)
{
	dstb_backlog_exit(node);
	node->ops->close(node);
	disable_work_sync(&node->heartbeat.work);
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
	dstb_unanswered_forget(&node->disk.unanswered, 0, U64_MAX);
	kfree(node->life);
	kvfree(node->disk.rounds);
	kfree(node->disk.map.differs[0]);
	kfree(node->disk.map.differs[1]);
	kvfree(node->sync.inventory);
	kvfree(node->sync.lacks);
	kvfree(node->sync.left);
	kvfree(node->sync.missed);
	dstb_meter_free(&node->stats.meter);
	kfree(node->stats.counts);
	kfree(node);
}
