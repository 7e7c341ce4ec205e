// SPDX-License-Identifier: GPL-2.0
/*
 * Creates, opens and destroys nodes. struct dstb_node_ops hides what differs between their kinds.
 */
#include <linux/slab.h>

#include "node/node.h"

static int check_size(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	if (node->disk.size < DSTB_MIN_SECTORS)
		return dstb_error(extack, -ENOSPC,
				  "node %u is too small: %llu bytes, at least %llu are needed",
				  node->index, (u64)node->disk.size << 9,
				  (u64)DSTB_MIN_SECTORS << 9);
	if (node->disk.size > DSTB_MAX_SECTORS)
		return dstb_error(extack, -EFBIG, "node %u has %llu sectors, the maximum is %llu",
				  node->index, node->disk.size, DSTB_MAX_SECTORS);
	if (node->disk.read_only && !node->set->opts.read_only && !node->link.inspecting)
		return dstb_error(extack, -EROFS,
				  "node %u is read-only: create the volume --read-only",
				  node->index);
	node->data_sectors = dstb_node_capacity(node->disk.size);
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
	node->config = *cfg;
	if (!node->config.weight)
		node->config.weight = 100;
	node->state = DST_NODE_STATE_CONNECTING;
	node->since = jiffies;
	spin_lock_init(&node->lock);
	node->answered = jiffies;
	mutex_init(&node->link.lock);
	INIT_LIST_HEAD(&node->pending);
	INIT_WORK(&node->pend_work, dstb_node_pend_work);
	set->ops->init_node(node);
	node->ops = dstb_node_ops_of(cfg);
	return node;
}

/**
 * dstb_node_open() - open or connect a node for the first time
 * @node:	the node
 * @extack:	gets the error message
 *
 * Context: process; sleeps, seconds at most.
 * Return: 0, and its size and limits are known; or a negative errno, and it is not open.
 */
int dstb_node_open(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	int err = node->ops->open(node, extack);

	if (err)
		return err;
	err = check_size(node, extack);
	if (err)
		node->ops->close(node);
	return err;
}

/**
 * dstb_node_acquire() - reopen an inspected node in the role of its volume
 * @node:	the node, open as a reader
 * @extack:	gets the error message
 *
 * Another writer may have used the node meanwhile, so the caller must inspect it again.
 * Context: process; sleeps, seconds at most. Needs node->link.lock, unless the volume is being
 * created.
 * Return: 0, or a negative errno, and it is closed.
 */
int dstb_node_acquire(struct dstb_node *node, struct netlink_ext_ack *extack)
{
	node->link.inspecting = false;
	/* A request to leave applied only to the reader's session. */
	WRITE_ONCE(node->link.leaving, false);
	return node->ops->reopen(node, extack);
}

/**
 * dstb_node_destroy() - close and free a node
 * @node:	the node; it has no legs, works or other users left
 *
 * Context: process, may sleep.
 */
void dstb_node_destroy(struct dstb_node *node)
{
	node->ops->close(node);
	kvfree(node->sync.lacks);
	dstb_meter_free(&node->meter);
	kfree(node);
}
