// SPDX-License-Identifier: GPL-2.0
/*
 * How nodes leave because of other machines, or so that no write waits for them.
 */
#include "members/members.h"

static const char suspended[] = "its export is suspended";

/**
 * dstb_member_add_to_table() - send the legs and the news of a disk through its node from now on
 * @node:	the node, which has just entered the table of the recovery core
 *
 * Its session may have broken before. The caller must find that out afterwards.
 *
 * Context: any, with the lock of the node set.
 */
void dstb_member_add_to_table(struct dstb_node *node)
{
	lockdep_assert_held(&node->set->lock);
	node->ep->node = node;
	if (READ_ONCE(node->ep->recalled))
		dstb_events_post(&node->events, DSTB_ON_PAUSE, suspended);
}

/* Returns the node of an open disk, or NULL. A node is removed only while its disk is closed. */
static struct dstb_node *member_of(struct dstb_endpoint *ep)
{
	guard(spinlock_irqsave)(&container_of(ep->group, struct dstb_node_set, endpoints)->lock);
	return ep->node;
}

/**
 * dstb_member_lost() - handle the broken session of a node
 * @ep:		the disk
 * @bye:	enum dst_wire_status from the target's BYE; 0 without a BYE
 * @reason:	text for the operator
 *
 * Call this before the legs in flight are given back to the node. Even if another writer has taken
 * the export, only the link is lost: that writer may fail before it commits a record.
 *
 * Context: any.
 */
void dstb_member_lost(struct dstb_endpoint *ep, u32 bye, const char *reason)
{
	struct dstb_node *node = member_of(ep);

	if (!node)
		return;
	if (bye == DST_WIRE_ESUSPENDED)
		dstb_node_link_down(node, DSTB_ON_PAUSE, suspended);
	else
		dstb_node_link_down(node, DSTB_ON_LOST, reason);
}

/* The hung() of the endpoints of a volume. A silent local disk is like a broken connection. */
void dstb_member_hung(struct dstb_endpoint *ep, const char *reason)
{
	struct dstb_node *node = member_of(ep);

	if (node && dstb_node_is_up(node))
		dstb_node_link_down(node, DSTB_ON_LOST, reason);
}

/**
 * dstb_member_suspending() - handle the request of a target to stop using its export
 * @ep:		the disk
 *
 * Context: any.
 */
void dstb_member_suspending(struct dstb_endpoint *ep)
{
	struct dstb_node *node;

	WRITE_ONCE(ep->recalled, true);
	node = member_of(ep);
	if (node && dstb_hot_any(dstb_members_of(node->set)->wi))
		queue_work(dstb_run_wq, &dstb_members_of(node->set)->recall_work);
	else if (node)
		dstb_events_post(&node->events, DSTB_ON_PAUSE, suspended);
}

/*
 * Clears the hot bits before nodes are paused. Otherwise a later writer, which does not know what a
 * returning node has missed, would resync all those regions.
 */
void dstb_member_recall_work_fn(struct work_struct *work)
{
	struct dstb_members *members = container_of(work, struct dstb_members, recall_work);
	struct dstb_node *node;
	u32 i;

	dstb_hot_cool(members->wi);
	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(members->set, i)); i++)
		if (READ_ONCE(node->ep->recalled))
			dstb_events_post(&node->events, DSTB_ON_PAUSE, suspended);
}

/**
 * dstb_member_set_aside() - give a node up without a grace time. It connects again at once
 * @node:	the node
 * @reason:	text for the operator
 *
 * Context: process.
 */
void dstb_member_set_aside(struct dstb_node *node, const char *reason)
{
	bool up = dstb_node_is_up(node);

	if (up)
		dstb_node_link_down(node, DSTB_ON_ASIDE, reason);
	dstb_node_give_up(node, false);
	/* A local disk that is only slow may still end its requests. */
	if (up && dstb_endpoint_is_remote(node->ep) && dstb_endpoint_busy(node->ep))
		dstb_endpoint_abort(node->ep, reason, false);
}

/* Lets go of all nodes for good, because the disk with the label @theirs has another writer. */
void dstb_member_fence(struct dstb_members *members, const struct dstb_label *theirs,
		       const char *reason)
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
	members->fenced_by = dstb_label_fork(theirs);
	if (theirs->later.timeline > members->fenced_by.timeline)
		members->fenced_by = theirs->later;
	dstb_client_kill(&set->client);
	spin_unlock_irqrestore(&members->path->lock, flags);
	dstb_nodes_drop(set);
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		dstb_events_post(&node->events, DSTB_ON_FENCED, "the volume is fenced");
	rcu_read_unlock();
	set->ops->changed(set);
	dstb_nodes_kick_commit(set); /* fails the waiting requests */
}
