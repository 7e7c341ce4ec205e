// SPDX-License-Identifier: GPL-2.0
/*
 * The works that open and close a node for its worker (life.c). They may wait for the node.
 */
#include <linux/sched/mm.h>
#include <linux/sched/signal.h>

#include "lib/wait.h"
#include "members/members.h"

#define SETTLE	(20 * HZ)

/* Returns true if the node may have lost its cache, and no join has reported that yet. */
static bool has_unreported_loss(struct dstb_node *node)
{
	/* The core learns of a restart only when the node is admitted. */
	if (node->ep->disk.instance != node->ep->ops->instance(node->ep))
		return true;
	guard(spinlock_irq)(&node->set->lock);
	return node->set->core->members[node->index].data_risk == DSTB_DATA_RISK_CACHE_LOST;
}

/*
 * Flushes a suspended node that is still in sync. Its cache may hold the only copy of some data,
 * and maintenance often cuts the power or reboots the target. A reboot shows in the instance
 * number, but a power cycle of only the disk goes unnoticed.
 */
static void flush_last_copy(struct dstb_node *node)
{
	int err;

	if (dstb_node_wait_given_up(node, HZ) || !dstb_endpoint_is_unflushed(node->ep) ||
	    dstb_endpoint_is_inspected(node->ep))
		return;
	/*
	 * After a flush here, the node would count as flushed. That would hide the loss: a flush of
	 * the volume would succeed without it.
	 */
	if (has_unreported_loss(node))
		return;
	err = dstb_meta_io_disk(node->ep, REQ_OP_FLUSH, 0, 0, NULL);
	/* Another copy may have returned meanwhile, so that this node was given up. */
	if (err && err != -ENOLINK && dstb_node_is_source(node) &&
	    dstb_node_flush_failed(node))
		dstb_write_intent_all_unclean(dstb_members_of(node->set)->wi);
}

/* The nodes of a fenced volume may be a quorum, and must not start it again after a reboot. */
static void store_fork(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);

	if (members->fenced_by.timeline && !dstb_endpoint_is_inspected(node->ep) &&
	    dstb_endpoint_wait_idle(node->ep, HZ))
		dstb_super_store_fork(node->ep, members->fenced_by);
}

static void close_node(struct dstb_node *node)
{
	enum dstb_life_state state = dstb_life_state(node);

	/* The node has returned since this work was queued. */
	if (dstb_node_is_up(node))
		return;
	if (state == DSTB_LIFE_PAUSING || state == DSTB_LIFE_SUSPENDED) {
		while (!dstb_endpoint_wait_idle(node->ep, HZ))
			;
		flush_last_copy(node);
	}
	if (state == DSTB_LIFE_FENCED)
		store_fork(node);
	dstb_endpoint_close(node->ep);
	if (state == DSTB_LIFE_PAUSING)
		dstb_events_post(&node->events, DSTB_ON_CLOSED, "");
}

static void connect_node(struct dstb_node *node)
{
	if (dstb_life_is_returning(node) && !dstb_node_is_up(node) &&
	    dstb_endpoint_has_location(node->ep))
		dstb_admit(node);
}

static void run_locked(struct dstb_life *life, void (*fn)(struct dstb_node *node))
{
	/* Memory reclaim may write to this volume, and wait for this node. */
	unsigned int noio = memalloc_noio_save();

	/* The other work may wait for a disk that hangs. No signal reaches a worker. */
	while (mutex_lock_killable(&life->lock))
		;
	fn(life->node);
	mutex_unlock(&life->lock);
	memalloc_noio_restore(noio);
	atomic_dec(&life->works);
	dstb_wake_var(&life->works);
}

/* Queues the work that connects a node, or the one that closes it. For the node's worker. */
void dstb_link_queue(struct dstb_life *life, struct work_struct *work)
{
	atomic_inc(&life->works);
	if (!queue_work(life->node->set->workers->connect, work))
		atomic_dec(&life->works);
}

void dstb_link_connect_fn(struct work_struct *work)
{
	run_locked(container_of(work, struct dstb_life, connect_work), connect_node);
}

void dstb_link_close_fn(struct work_struct *work)
{
	run_locked(container_of(work, struct dstb_life, close_work), close_node);
}

/**
 * dstb_link_wait_for_disk() - wait while a work of a node waits for requests at its disk
 * @node:	the node
 *
 * A local disk may hang without a time limit. If a task waits that long for one of these works, or
 * for life->lock, in a single sleep, the kernel reports it as hung. So call this first.
 *
 * Context: process, sleeps. Not in these works.
 */
void dstb_link_wait_for_disk(struct dstb_node *node)
{
	struct dstb_life *life = node->life;

	while (!dstb_node_is_up(node) && atomic_read(&life->works) &&
	       !dstb_endpoint_wait_idle(node->ep, HZ))
		;
}

/**
 * dstb_link_settle() - wait until no work opens or closes a node that is down
 * @node:	the node
 * @errmsg:	gets the error message
 *
 * A command calls this before it takes life->lock, which a work keeps for as long as a disk hangs.
 *
 * Context: process, sleeps. Not in these works.
 * Return: 0, or -ETIMEDOUT if the disk hangs.
 */
int dstb_link_settle(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	atomic_t *works = &node->life->works;
	unsigned long end = jiffies + SETTLE;

	while (!dstb_node_is_up(node) && !wait_var_event_timeout(works, !atomic_read(works), HZ)) {
		/* Attempts to reach a dead machine may never pause, but each frees the lock. */
		if (dstb_life_is_returning(node) && !dstb_endpoint_busy(node->ep))
			break;
		if ((time_after(jiffies, end) || fatal_signal_pending(current)) &&
		    READ_ONCE(node->ep->progress.silent_ms) >= DSTB_SILENT_MS)
			return dstb_advise(errmsg, -ETIMEDOUT, DST_ADVICE_STATUS,
					   "the disk of node %u hangs, and stays open until it has ended its requests",
					   node->number);
	}
	return 0;
}
