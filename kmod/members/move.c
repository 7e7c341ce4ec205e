// SPDX-License-Identifier: GPL-2.0
/*
 * Follows the disk of a node to another device name or address. The node moves only if its own
 * superblock is there, because the admission would overwrite a blank disk.
 */
#include <linux/netlink.h>
#include <linux/slab.h>

#include "members/members.h"
#include "net/lookup.h"

#define LOOKUP_PAUSE	(10 * HZ)

/* Changes the location of a closed node. Status queries read it under node->lock. */
void dstb_move_to(struct dstb_node *node, const struct dstb_node_config *to)
{
	spin_lock_irq(&node->lock);
	strscpy(node->config.path, to->path, sizeof(node->config.path));
	node->config.addr = to->addr;
	strscpy(node->config.export, to->export, sizeof(node->config.export));
	WRITE_ONCE(node->ops, dstb_node_ops_of(to));
	node->local.dev = to->dev;
	spin_unlock_irq(&node->lock);
}

static bool has_own_disk(struct dstb_node *node)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	struct netlink_ext_ack ignored = {};
	enum dstb_disk_state state;
	const char *why;

	return theirs && !dstb_node_reopen(node, DSTB_OPEN_INSPECT, &ignored) &&
	       !dstb_super_read(node, theirs, &state, &why) && state == DSTB_DISK_VALID &&
	       !memcmp(theirs->node, &node->disk.uuid, UUID_SIZE);
}

/**
 * dstb_move_if_own() - give a node another location, if its own disk is there
 * @node:	the node, whose link is down. It is closed afterwards
 * @to:		the location; not the export of another node
 *
 * Context: process, with life->lock; sleeps.
 * Return: true if the node has moved.
 */
bool dstb_move_if_own(struct dstb_node *node, const struct dstb_node_config *to)
{
	struct dstb_node_config *old __free(kfree) = kmemdup(&node->config, sizeof(*old), GFP_NOIO);
	bool own;

	node->ops->close(node);
	if (!old)
		return false;
	old->dev = node->local.dev;
	dstb_move_to(node, to);
	own = has_own_disk(node);
	node->ops->close(node);
	if (!own)
		dstb_move_to(node, old);
	return own;
}

/* A session with the export of another node would end the session of that node. */
static bool may_inspect(const struct dstb_node *node, const struct dstb_node_config *to)
{
	struct netlink_ext_ack ignored = {};
	struct dst_wire_welcome welcome;
	const struct dstb_node *other;
	u32 i;

	if (dstb_nodes_probe(node->set, to, &welcome, &ignored))
		return false;
	guard(rcu)();
	for (i = 0; (other = dstb_nodes_at(node->set, i)); i++)
		if (other != node && READ_ONCE(other->up) &&
		    READ_ONCE(other->disk.instance) == le64_to_cpu(welcome.instance))
			return false;
	return true;
}

static bool follow_lookup(struct dstb_node *node, const struct dstb_lookup *lookup)
{
	struct dstb_node_config *to __free(kfree) = kmemdup(&node->config, sizeof(*to), GFP_NOIO);

	return to && dstb_lookup_apply(lookup, &to->addr) && may_inspect(node, to) &&
	       dstb_move_if_own(node, to);
}

/**
 * dstb_move_with_host() - look up the host of a node again, and follow it to a new address
 * @node:	the node, which has just failed to connect or was rejected
 *
 * One call starts the lookup, and a later one uses its result.
 *
 * Context: the node's connect work, with life->lock. Never waits for the resolver.
 * Return: true if the node has moved.
 */
bool dstb_move_with_host(struct dstb_node *node)
{
	struct dstb_life *life = node->life;
	bool moved;

	if (node->config.path[0])
		return false;
	if (!life->lookup && jiffies - life->looked_up >= LOOKUP_PAUSE)
		life->lookup = dstb_lookup_start(&node->config.addr);
	if (!life->lookup || !dstb_lookup_is_done(life->lookup))
		return false;
	moved = follow_lookup(node, life->lookup);
	dstb_lookup_put(life->lookup);
	life->lookup = NULL;
	life->looked_up = jiffies;
	return moved;
}
