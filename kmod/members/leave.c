// SPDX-License-Identifier: GPL-2.0
/*
 * Takes nodes out of service, and plans their next connection.
 */
#include "members/members.h"

/**
 * dstb_member_fence() - another initiator has what is ours
 * @members:	the membership of the volume: nothing is written any more, and nothing comes back by
 *		itself
 * @reason:	a sentence
 *
 * Context: any.
 */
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
		dstb_node_put_out(node, DSTB_GIVE_UP_ALWAYS);
		dstb_node_set_state(node, DST_NODE_STATE_REJECTED, "the volume is fenced");
	}
	rcu_read_unlock();
	set->ops->changed(set);
	dstb_nodes_kick_commit(set); /* ends what waits */
}

/**
 * dstb_member_retry() - connect a node again after a while, even if it has failed
 * @node:	the node, not in service
 * @ms:		when, at the latest: whoever has something sooner in mind goes first
 *
 * Nothing happens then if the operator has suspended it, or it is in service. If it can't be
 * connected, it is tried again like any other. A volume that is being made, or taken apart, does
 * not.
 * Context: any.
 */
void dstb_member_retry(struct dstb_node *node, u32 ms)
{
	/* While the volume is made nobody else looks at its nodes. Then dstb_member_start does. */
	if (READ_ONCE(node->set->started) && !READ_ONCE(node->link.closing))
		queue_delayed_work(node->set->workers->connect, &node->link.reconnect,
				   msecs_to_jiffies(ms));
}
