// SPDX-License-Identifier: GPL-2.0
/*
 * The state of a node, and the legs that wait for it.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "lib/event.h"
#include "lib/trace.h"
#include "node/node.h"

static const char * const state_names[] = {
	[DST_NODE_STATE_CONNECTING] = "connecting",
	[DST_NODE_STATE_IN_SYNC] = "in-sync",
	[DST_NODE_STATE_FAILED] = "failed",
	[DST_NODE_STATE_RECONNECTING] = "reconnecting",
	[DST_NODE_STATE_OUTDATED] = "outdated",
	[DST_NODE_STATE_SUSPENDED] = "suspended",
	[DST_NODE_STATE_SYNCING] = "syncing",
	[DST_NODE_STATE_REJECTED] = "rejected",
};

#define TO(name)	BIT(DST_NODE_STATE_ ## name)
/* What a node that is out of service may become, besides being connected again. */
#define FROM_OUT	(TO(CONNECTING) | TO(IN_SYNC) | TO(SYNCING) | TO(SUSPENDED) | \
			 TO(REJECTED) | TO(FAILED))
/* What a node in service may become. */
#define FROM_IN		(TO(RECONNECTING) | TO(OUTDATED) | TO(SUSPENDED) | TO(REJECTED) | \
			 TO(FAILED))

/* From (row) to (bit). */
static const u8 transitions[] = {
	[DST_NODE_STATE_CONNECTING] = TO(IN_SYNC) | TO(SYNCING) | (FROM_IN & ~TO(RECONNECTING)),
	[DST_NODE_STATE_IN_SYNC] = FROM_IN | TO(SYNCING),
	[DST_NODE_STATE_SYNCING] = FROM_IN | TO(IN_SYNC),
	[DST_NODE_STATE_RECONNECTING] = (FROM_OUT & ~TO(CONNECTING)) | TO(OUTDATED),
	[DST_NODE_STATE_OUTDATED] = FROM_OUT,
	[DST_NODE_STATE_SUSPENDED] = FROM_OUT | TO(RECONNECTING) | TO(OUTDATED),
	[DST_NODE_STATE_REJECTED] = FROM_OUT,
	[DST_NODE_STATE_FAILED] = FROM_OUT,
};

/**
 * dstb_node_state_name() - a state for people
 * @state:	enum dst_node_state
 */
const char *dstb_node_state_name(u32 state)
{
	return state < ARRAY_SIZE(state_names) ? state_names[state] : "unknown";
}

/**
 * dstb_node_set_state() - the only way a node changes its state
 * @node:	the node
 * @state:	enum dst_node_state
 * @reason:	a sentence for people
 *
 * Context: any.
 * Return: true if it changed; false if the table forbids it, or it is in that state: then only the
 * reason is taken, where the state is the same.
 */
bool dstb_node_set_state(struct dstb_node *node, u32 state, const char *reason)
{
	unsigned long flags;
	u32 old;
	bool ok;

	spin_lock_irqsave(&node->lock, flags);
	old = node->state;
	ok = transitions[old] & BIT(state);
	if (ok || (old == state && state != DST_NODE_STATE_FAILED))
		strscpy(node->reason, reason, sizeof(node->reason));
	if (ok && state == DST_NODE_STATE_RECONNECTING)
		strscpy(node->loss, reason, sizeof(node->loss));
	if (ok) {
		WRITE_ONCE(node->state, state);
		node->since = jiffies;
	}
	spin_unlock_irqrestore(&node->lock, flags);
	if (!ok)
		return false;
	trace_dstb_node_state(node->set->client.name, node->index, old, state);
	if (state == DST_NODE_STATE_FAILED || state == DST_NODE_STATE_RECONNECTING ||
	    state == DST_NODE_STATE_OUTDATED || state == DST_NODE_STATE_REJECTED)
		pr_warn("volume %s: node %u %s: %s\n", node->set->client.name, node->index,
			state_names[state], reason);
	dstb_event_node(&node->set->client, node->index, state_names[old], state_names[state],
			reason);
	node->set->ops->changed(node->set);
	return true;
}

/* Somebody has come in since it was found that only this node could do the read. */
static bool must_pick_again(const struct dstb_leg *leg)
{
	const struct dstb_request *req = leg->req;

	return req->op == REQ_OP_READ && req->nr_legs > 1 &&
	       atomic_read(&leg->node->set->comings) != req->comings;
}

/**
 * dstb_node_pend() - a leg can't be started, or its connection broke below it
 * @leg:	the leg; nobody else has it any more
 *
 * It waits for the node to come back, and ends with BLK_STS_TRANSPORT where that is of no use: when
 * the node is out, when a read can go elsewhere, when it is the module's own.
 * Context: any.
 */
void dstb_node_pend(struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	unsigned long flags;
	bool wait = leg->patient;

	/* The partitions of a disk that is being made: nobody brings its nodes back yet. */
	if (leg->req->op == REQ_OP_READ && node->set->opts.metadata &&
	    !READ_ONCE(node->set->started))
		wait = false;
	if (wait) {
		spin_lock_irqsave(&node->lock, flags);
		wait = node->data_state != DSTB_DATA_OUTDATED && !node->fail_fast;
		if (must_pick_again(leg)) {
			/* It is to choose anew: perhaps this one again. */
			leg->patient = false;
			wait = false;
		}
		if (wait) {
			list_add_tail(&leg->wait, &node->pending);
			WRITE_ONCE(node->nr_pending, node->nr_pending + 1);
			/* It may have come back before we got here. */
			if (node->ready)
				queue_work(node->set->workers->io, &node->pend_work);
		}
		spin_unlock_irqrestore(&node->lock, flags);
	}
	if (!wait)
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
}

/**
 * dstb_node_busy() - how many legs the medium has now, apart from those that wait for it
 * @node:	the node
 *
 * Context: any.
 */
u32 dstb_node_busy(struct dstb_node *node)
{
	unsigned long flags;
	u32 nr;

	smp_mb(); /* it can't be started on, then who is counted: pairs with dstb_leg_start() */
	spin_lock_irqsave(&node->lock, flags);
	/* Together: a leg leaves both counts, one after the other. */
	nr = atomic_read(&node->stats.in_flight) - node->nr_pending;
	spin_unlock_irqrestore(&node->lock, flags);
	return nr;
}

static void take_pending(struct dstb_node *node, struct list_head *legs)
{
	unsigned long flags;

	spin_lock_irqsave(&node->lock, flags);
	list_splice_init(&node->pending, legs);
	WRITE_ONCE(node->nr_pending, 0);
	spin_unlock_irqrestore(&node->lock, flags);
}

/**
 * dstb_node_end_pending() - nothing waits for the node any more
 * @node:	the node, outdated or set to fail fast
 *
 * Context: process, may sleep.
 */
void dstb_node_end_pending(struct dstb_node *node)
{
	struct dstb_leg *leg, *next;
	LIST_HEAD(legs);

	take_pending(node, &legs);
	list_for_each_entry_safe(leg, next, &legs, wait)
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
}

static void take_reads(struct dstb_node *node, struct list_head *legs)
{
	struct dstb_leg *leg, *next;
	unsigned long flags;

	spin_lock_irqsave(&node->lock, flags);
	list_for_each_entry_safe(leg, next, &node->pending, wait) {
		if (leg->req->op != REQ_OP_READ || leg->req->nr_legs == 1)
			continue;
		list_move_tail(&leg->wait, legs);
		WRITE_ONCE(node->nr_pending, node->nr_pending - 1);
	}
	spin_unlock_irqrestore(&node->lock, flags);
}

/**
 * dstb_nodes_retry_reads() - a node has come in, or has everything now
 * @set:	the nodes of the volume
 *
 * Reads that wait for others that are lost choose anew: it may have what they want.
 * Context: process.
 */
void dstb_nodes_retry_reads(struct dstb_node_set *set)
{
	struct dstb_leg *leg, *next;
	struct dstb_node *node;
	LIST_HEAD(legs);
	u32 i;

	/* After it is ready, before the look: who queues a read later has seen both, or neither. */
	atomic_inc_return(&set->comings);
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		take_reads(node, &legs);
	rcu_read_unlock();
	list_for_each_entry_safe(leg, next, &legs, wait) {
		leg->patient = false;
		dstb_leg_end(leg, BLK_STS_TRANSPORT);
	}
}

/**
 * dstb_node_pend_work() - start the legs that wait for a node, if it is ready
 * @work:	the node's pend_work
 */
void dstb_node_pend_work(struct work_struct *work)
{
	struct dstb_node *node = container_of(work, struct dstb_node, pend_work);
	struct dstb_leg *leg, *next;
	LIST_HEAD(legs);

	if (READ_ONCE(node->ready) && !dstb_fault_hold(&node->set->faults, node->index))
		take_pending(node, &legs);
	list_for_each_entry_safe(leg, next, &legs, wait) {
		/* It may have come back without what is to be read. */
		if (leg->req->op == REQ_OP_READ && !dstb_leg_may_read(leg))
			dstb_leg_end(leg, BLK_STS_TRANSPORT);
		else if (READ_ONCE(node->ready))
			node->ops->start(leg);
		else /* lost once more */
			dstb_node_pend(leg);
	}
}

/**
 * dstb_node_connections() - how many connections a node has now
 * @node:	the node
 *
 * Context: any.
 */
u32 dstb_node_connections(const struct dstb_node *node)
{
	/* dstb_member_replace() may give it others meanwhile. */
	const struct dstb_node_ops *ops = READ_ONCE(node->ops);

	return ops->connections ? ops->connections(node) : 0;
}

/**
 * dstb_node_export() - which export is this, by its name?
 * @cfg:	where the node is
 *
 * Return: the name, or NULL for a device.
 */
const char *dstb_node_export(const struct dstb_node_config *cfg)
{
	if (str_has_prefix(cfg->path, DSTB_PATH_EXPORT))
		return cfg->path + strlen(DSTB_PATH_EXPORT);
	return cfg->path[0] ? NULL : cfg->export;
}

/**
 * dstb_node_is_breaking() - check whether the session of a node is about to end
 * @node:	the node
 *
 * Context: any.
 * Return: true if it is. dstb_member_lost() may have been called for it already.
 */
bool dstb_node_is_breaking(const struct dstb_node *node)
{
	return READ_ONCE(node->ops)->connections && !dstb_node_connections(node);
}
