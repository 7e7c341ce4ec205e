// SPDX-License-Identifier: GPL-2.0
/*
 * Fences a volume, and plans the next connection of a node. Both work in any context.
 */
#include "members/members.h"

/* Gives up all nodes for good, because another machine has taken the volume over. */
void dstb_member_fence(struct dstb_members *members, const char *reason)
{
	struct dstb_node_set *set = members->set;
	struct dstb_node *node;
	unsigned long flags;
	u32 i;

	spin_lock_irqsave(&members->path->lock, flags);
	if (members->fenced[0]) {
		spin_unlock_irqrestore(&members->path->lock, flags);
		return;
	}
	strscpy(members->fenced, reason, sizeof(members->fenced));
	WRITE_ONCE(set->client.dead, true);
	spin_unlock_irqrestore(&members->path->lock, flags);
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		dstb_node_give_up(node, DSTB_GIVE_UP_ALWAYS);
		dstb_node_set_state(node, DST_NODE_STATE_REJECTED, "the volume is fenced");
	}
	rcu_read_unlock();
	set->ops->changed(set);
	dstb_nodes_kick_commit(set); /* fails the waiting requests */
}

/*
 * Reconnects a node after @ms, even if it has failed. An attempt that is already planned keeps its
 * time. The attempt does nothing if the node is up by then, or the operator has suspended it.
 */
void dstb_member_retry(struct dstb_node *node, u32 ms)
{
	/* Only the task that makes a volume may use its nodes, until dstb_member_start(). */
	if (READ_ONCE(node->set->started) && !READ_ONCE(node->link.closing))
		queue_delayed_work(node->set->workers->connect, &node->link.reconnect,
				   msecs_to_jiffies(ms));
}
