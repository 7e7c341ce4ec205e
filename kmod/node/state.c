// SPDX-License-Identifier: GPL-2.0
/*
 * The state of a node, and the legs that wait for it.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/wait_bit.h>

#include "lib/event.h"
#include "lib/trace.h"
#include "node/node.h"

#define PATIENCE_MS	7000	/* unless --io-timeout is given */

static const char * const state_names[] = {
	[DST_NODE_STATE_CONNECTING] = "connecting",
	[DST_NODE_STATE_IN_SYNC] = "in-sync",
	[DST_NODE_STATE_FAILED] = "failed",
	[DST_NODE_STATE_RECONNECTING] = "reconnecting",
	[DST_NODE_STATE_OUTDATED] = "outdated",
	[DST_NODE_STATE_SUSPENDED] = "suspended",
	[DST_NODE_STATE_SYNCING] = "syncing",
	[DST_NODE_STATE_REJECTED] = "rejected",
	[DST_NODE_STATE_WRITE_BEHIND] = "write-behind",
};

/**
 * dstb_node_state_name() - name a state of a node
 * @state:	enum dst_node_state
 *
 * Return: the name that users see, or "unknown".
 */
const char *dstb_node_state_name(u32 state)
{
	return state < ARRAY_SIZE(state_names) ? state_names[state] : "unknown";
}

/**
 * dstb_node_set_state() - publish the state that users see, and report a change
 * @node:	the node
 * @state:	enum dst_node_state
 * @reason:	the message for the user
 *
 * Context: the worker of the node.
 */
void dstb_node_set_state(struct dstb_node *node, u32 state, const char *reason)
{
	u32 old = node->state;

	spin_lock_irq(&node->lock);
	strscpy(node->reason, reason, sizeof(node->reason));
	WRITE_ONCE(node->state, state);
	if (state != old)
		WRITE_ONCE(node->since, jiffies);
	spin_unlock_irq(&node->lock);
	if (state == old)
		return;
	trace_dstb_node_state(node->set->client.name, node->number, old, state);
	if (state == DST_NODE_STATE_FAILED || state == DST_NODE_STATE_RECONNECTING ||
	    state == DST_NODE_STATE_OUTDATED || state == DST_NODE_STATE_REJECTED)
		pr_warn("volume %s: node %u %s: %s\n", node->set->client.name, node->number,
			state_names[state], reason);
	else if (READ_ONCE(node->set->started) && state != DST_NODE_STATE_CONNECTING)
		pr_info("volume %s: node %u %s%s%s\n", node->set->client.name, node->number,
			state_names[state], *reason ? ": " : "", reason);
	dstb_event_node(&node->set->client, node->number, state_names[old], state_names[state],
			reason);
	node->set->ops->changed(node->set);
}

/**
 * dstb_node_set_cond() - publish the condition of a node, and start its legs if it is ready
 * @node:	the node
 * @cond:	its condition. If that keeps no legs, dstb_node_end_pending() must follow
 *
 * Context: any, with the lock of the node set.
 */
void dstb_node_set_cond(struct dstb_node *node, struct dstb_cond cond)
{
	lockdep_assert_held(&node->set->lock);
	guard(spinlock_irqsave)(&node->lock);
	/* After sync.lacks, set->joins: pairs with dstb_node_cond_acquire(), has_lost_its_bit(). */
	atomic64_set_release(&node->condition, cond.word);
	WRITE_ONCE(node->ep->in_service, dstb_cond_is(cond, DSTB_COND_READY));
	if (!dstb_cond_is(cond, DSTB_COND_READY))
		wake_up(&node->set->endpoints.bulk_wait);
	else if (!list_empty(&node->pending.legs))
		queue_work(node->set->workers->io, &node->pending.work);
}

/* Returns true if a node has joined since the read chose to wait for this one. */
static bool must_pick_again(const struct dstb_leg *leg)
{
	const struct dstb_request *req = leg->req;

	return req->op == REQ_OP_READ && req->nr_legs > 1 &&
	       atomic_read(&leg->node->set->joins) != req->joins;
}

/**
 * dstb_node_pend() - make a leg wait until its node is ready
 * @leg:	a leg that could not start, or whose connection broke; the caller gives it up
 *
 * The leg ends with BLK_STS_TRANSPORT instead if the node is outdated or fails fast, if a read can
 * use another copy, or if the leg is the module's own I/O.
 * Context: any.
 */
void dstb_node_pend(struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	struct dstb_endpoint *ep = leg->ep;
	unsigned long flags;
	bool wait = leg->may_wait;

	/* The partition scan of a new volume must not wait: no node is reconnected yet. */
	if (leg->req->op == REQ_OP_READ && !READ_ONCE(node->set->started))
		wait = false;
	/* A read of the only copy waits here, so dstb_node_leg_ended() does not note it. */
	if (wait && leg->req->nr_legs == 1)
		dstb_unanswered_note(&node->disk.unanswered, leg);
	if (wait) {
		spin_lock_irqsave(&node->lock, flags);
		wait = dstb_cond_keeps_legs(dstb_node_cond(node));
		if (must_pick_again(leg)) {
			/* The read chooses again, and may choose this node. */
			leg->may_wait = false;
			wait = false;
		}
		if (wait) {
			list_add_tail(&leg->wait, &node->pending.legs);
			dstb_endpoint_park(node->ep, 1);
			/* The node may have returned before the leg was in the list. */
			if (dstb_node_is_ready(node))
				queue_work(node->set->workers->io, &node->pending.work);
		}
		spin_unlock_irqrestore(&node->lock, flags);
	}
	if (wait) {
		smp_mb(); /* count, then wake: pairs with dstb_endpoint_wait_idle() */
		wake_up_var(ep);
	} else {
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
	}
}

static void take_pending(struct dstb_node *node, struct list_head *legs)
{
	lockdep_assert_held(&node->lock);
	list_splice_init(&node->pending.legs, legs);
	dstb_endpoint_park(node->ep, -node->ep->parked);
}

/**
 * dstb_node_end_pending() - end the legs that wait for a node with BLK_STS_TRANSPORT
 * @node:	the node. Nothing happens unless it is outdated or set to fail fast
 *
 * Context: process, may sleep.
 */
void dstb_node_end_pending(struct dstb_node *node)
{
	struct dstb_leg *leg, *next;
	LIST_HEAD(legs);

	spin_lock_irq(&node->lock);
	if (!dstb_cond_keeps_legs(dstb_node_cond(node)))
		take_pending(node, &legs);
	spin_unlock_irq(&node->lock);
	list_for_each_entry_safe(leg, next, &legs, wait)
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
}

static void take_reads(struct dstb_node *node, struct list_head *legs)
{
	struct dstb_leg *leg, *next;
	unsigned long flags;

	spin_lock_irqsave(&node->lock, flags);
	list_for_each_entry_safe(leg, next, &node->pending.legs, wait) {
		if (leg->req->op != REQ_OP_READ || leg->req->nr_legs == 1)
			continue;
		list_move_tail(&leg->wait, legs);
		dstb_endpoint_park(node->ep, -1);
	}
	spin_unlock_irqrestore(&node->lock, flags);
}

/**
 * dstb_nodes_retry_reads() - make the reads that wait for lost nodes choose a copy again
 * @set:	the nodes of the volume
 *
 * Call this when a node has joined or finished its resync, because it may have their data.
 * Context: process.
 */
void dstb_nodes_retry_reads(struct dstb_node_set *set)
{
	struct dstb_leg *leg, *next;
	struct dstb_node *node;
	LIST_HEAD(legs);
	u32 i;

	/*
	 * A full barrier after the node became ready, and before the scan. A read that is queued
	 * later has either seen the ready node, or finds that the count has changed.
	 */
	atomic_inc_return(&set->joins);
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		take_reads(node, &legs);
	rcu_read_unlock();
	list_for_each_entry_safe(leg, next, &legs, wait) {
		leg->may_wait = false;
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
	}
}

/* Starts the legs that wait for a node, if it is ready. */
void dstb_node_pend_work(struct work_struct *work)
{
	struct dstb_node *node = container_of(work, struct dstb_node, pending.work);
	struct dstb_leg *leg, *next;
	LIST_HEAD(legs);

	if (dstb_node_is_ready(node) && !dstb_fault_hold(&node->set->faults, node->index)) {
		spin_lock_irq(&node->lock);
		take_pending(node, &legs);
		spin_unlock_irq(&node->lock);
	}
	list_for_each_entry_safe(leg, next, &legs, wait) {
		struct dstb_cond cond = dstb_node_cond_acquire(node);

		/* The node may have returned without the data of this read. */
		if (leg->req->op == REQ_OP_READ && !dstb_leg_may_read(leg, cond))
			dstb_leg_end(leg, BLK_STS_TRANSPORT);
		else if (dstb_cond_is(cond, DSTB_COND_READY))
			dstb_node_start(leg);
		else /* the node is lost again */
			dstb_node_pend(leg);
	}
}

/* A write may follow its bit only in the session that has got the bit. */
static bool has_lost_its_bit(const struct dstb_leg *leg)
{
	if (likely(!leg->req->order) || leg->req->internal)
		return false;
	smp_rmb(); /* the condition, then the count: pairs with dstb_node_set_cond() */
	return atomic_read(&leg->node->set->joins) != leg->req->joins;
}

/* The lets_start() of the endpoints of a volume. */
bool dstb_node_lets_start(const struct dstb_leg *leg)
{
	return dstb_leg_may_start(leg) && !has_lost_its_bit(leg);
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
