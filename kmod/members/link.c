// SPDX-License-Identifier: GPL-2.0
/*
 * The link to a node: its loss, the grace time, suspension and reconnects (docs/dev/recovery.md).
 *
 * The recovery core decides at once whether a node may be given up (node/give_up.c). commit.c
 * records that later. Until then, dstb_node.recorded holds back the writes that missed the node. A
 * node that has reconnected returns through admission.c and join.c.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/netlink.h>
#include <linux/random.h>

#include "members/members.h"
#include "policy/recovery.h"

#define RETRY_MIN_MS	200
#define RETRY_MAX_MS	5000U
#define RETRY_RARE_MS	10000	/* for problems that the operator has to repair */
#define RETRY_LEAVE_MS	1000
#define STEADY_MS	1000	/* a session that lasts longer resets the backoff */
#define FENCED		2	/* after so many refusals in a row, a fence counts as final */

/* ---- losing a node ---- */

/* Puts the cause of the loss before @what, so that the status still shows it. */
static void describe_loss(struct dstb_node *node, char reason[DSTB_REASON_LEN], const char *what)
{
	spin_lock_irq(&node->lock);
	scnprintf(reason, DSTB_REASON_LEN, "%.200s%s%s", node->loss, node->loss[0] ? "; " : "",
		  what);
	spin_unlock_irq(&node->lock);
}

/* Lets the requests and the bitmap go on without a node that was just given up. */
static void stop_waiting(struct dstb_node *node)
{
	dstb_node_end_pending(node);
	dstb_nodes_kick_commit(node->set);
	dstb_write_intent_kick(dstb_members_of(node->set)->wi);
}

static void give_up(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);
	char reason[DSTB_REASON_LEN], what[40];

	if (READ_ONCE(node->ready) || !members->set->started)
		return;
	/* A node that is up is about to join, unless the volume has no quorum. */
	if (READ_ONCE(node->up) && READ_ONCE(members->path->quorum)) {
		queue_delayed_work(dstb_watch_wq, &node->grace.work, HZ);
		return;
	}
	if (!READ_ONCE(node->up) && dstb_node_give_up(node, DSTB_GIVE_UP_ABSENT)) {
		scnprintf(what, sizeof(what), "not back within %u s",
			  jiffies_to_msecs(READ_ONCE(node->grace.time)) / 1000);
		describe_loss(node, reason, what);
		dstb_node_set_state(node, DST_NODE_STATE_OUTDATED, reason);
		stop_waiting(node);
		/*
		 * The node may be reachable, but have been refused while it still counted as in
		 * sync.
		 */
		dstb_member_reconnect(node);
		return;
	}
	describe_loss(node, reason, members->set->opts.no_wait ?
		      "no other node has its data; requests for it fail" :
		      "no other node has its data; requests for it wait");
	dstb_node_set_state(node, DST_NODE_STATE_RECONNECTING, reason);
	if (members->set->opts.no_wait) {
		spin_lock_irq(&node->lock);
		node->fail_fast = !node->ready;
		spin_unlock_irq(&node->lock);
		dstb_node_end_pending(node);
	}
}

/*
 * Asks the policy for the grace time if it @begins, or else for an extension. Returns true if the
 * wait goes on. If the node was lost again meanwhile, its work is already queued and stays so.
 */
static bool extend_grace(struct dstb_node *node, bool begins)
{
	u32 ms = begins ? READ_ONCE(node->set->opts.grace_ms) : 0;
	unsigned long time;

	if (!dstb_recovery_hold(node, begins ? DSTB_EVENT_LOST : DSTB_EVENT_OVERDUE, &ms) &&
	    !begins)
		return false;
	time = msecs_to_jiffies(ms);
	if (begins || time > READ_ONCE(node->grace.time))
		WRITE_ONCE(node->grace.time, time);
	WRITE_ONCE(node->grace.end, jiffies + time);
	/* A first answer of 0 also queues the work, which then asks with DSTB_EVENT_OVERDUE. */
	if (begins || time)
		queue_delayed_work(dstb_watch_wq, &node->grace.work, time);
	return begins || time;
}

/* Gives up a lost node if its grace time is over. */
void dstb_member_grace_work(struct work_struct *work)
{
	struct dstb_node *node = container_of(to_delayed_work(work), struct dstb_node, grace.work);
	bool begins = xchg(&node->grace.asks, false);
	unsigned long end = READ_ONCE(node->grace.end);
	u32 state = READ_ONCE(node->state);

	if (READ_ONCE(node->ready) || !READ_ONCE(node->set->started))
		return;
	/* The node was given up meanwhile, for example because it failed. */
	if (READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED)
		return;
	/*
	 * A suspended node has no grace time. If the operator suspended it as the last copy,
	 * another node may have its data by now. If its target suspended it, the next reconnect
	 * checks that.
	 */
	if (state == DST_NODE_STATE_SUSPENDED) {
		if (READ_ONCE(node->link.suspended) && dstb_node_give_up(node, DSTB_GIVE_UP_ABSENT))
			stop_waiting(node);
		return;
	}
	/* dstb_member_check_overdue() may have run this work early. */
	if (state == DST_NODE_STATE_RECONNECTING && !begins && time_before(jiffies, end)) {
		queue_delayed_work(dstb_watch_wq, &node->grace.work, end - jiffies);
		return;
	}
	if (state != DST_NODE_STATE_RECONNECTING || !extend_grace(node, begins))
		give_up(node);
}

/*
 * Tries again to give up the nodes that are suspended, or lost for longer than their grace time. A
 * join, a resync or a commit may have made that possible. Works in any context.
 */
void dstb_member_check_overdue(struct dstb_node_set *set)
{
	struct dstb_node *node;
	u32 i;

	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if ((READ_ONCE(node->state) == DST_NODE_STATE_RECONNECTING ||
		     READ_ONCE(node->state) == DST_NODE_STATE_SUSPENDED) &&
		    !delayed_work_pending(&node->grace.work))
			mod_delayed_work(dstb_watch_wq, &node->grace.work, 0);
	rcu_read_unlock();
}

/* The target or the operator suspends a node. Requests wait only if it can't be given up. */
static void mark_suspended(struct dstb_node *node, const char *reason)
{
	if (!dstb_node_give_up(node, DSTB_GIVE_UP_ABSENT))
		dstb_node_link_down(node);
	cancel_delayed_work(&node->grace.work);
	WRITE_ONCE(node->grace.asks, false);
	dstb_node_set_state(node, DST_NODE_STATE_SUSPENDED, reason);
	/* Try again: a dstb_member_check_overdue() since the first try missed the new state. */
	if (dstb_node_give_up(node, DSTB_GIVE_UP_ABSENT))
		stop_waiting(node);
	dstb_write_intent_kick(dstb_members_of(node->set)->wi);
}

/*
 * Starts the grace time, and returns the delay for the grace work. Only that work asks the policy,
 * because it is stopped before the mapping is freed. The caller may run later than that.
 */
static unsigned long begin_grace(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	unsigned long grace = msecs_to_jiffies(READ_ONCE(set->opts.grace_ms));
	bool asks = READ_ONCE(set->started) && dstb_policy_has(&set->map, node_event);

	WRITE_ONCE(node->grace.time, grace);
	WRITE_ONCE(node->grace.end, jiffies + grace);
	WRITE_ONCE(node->grace.asks, asks);
	return asks ? 0 : grace;
}

/*
 * A node gets a new grace time only if it was back in service for a whole grace time. Otherwise a
 * node that breaks at each request would hold that request forever. Returns as begin_grace().
 */
static unsigned long continue_grace(struct dstb_node *node)
{
	unsigned long grace = msecs_to_jiffies(READ_ONCE(node->set->opts.grace_ms)), now = jiffies;
	unsigned long end = READ_ONCE(node->grace.end);

	if (READ_ONCE(node->state) != DST_NODE_STATE_RECONNECTING &&
	    time_after_eq(now, node->grace.back + min(READ_ONCE(node->grace.time), grace)))
		return begin_grace(node);
	return !READ_ONCE(node->grace.asks) && time_after(end, now) ? end - now : 0;
}

/*
 * Sets the grace time before the state: dstb_member_check_overdue() runs the work at once for a
 * reconnecting node.
 */
static void mark_lost(struct dstb_node *node, const char *reason, bool restart)
{
	unsigned long due = restart ? begin_grace(node) : continue_grace(node);

	dstb_node_set_state(node, DST_NODE_STATE_RECONNECTING, reason);
	mod_delayed_work(dstb_watch_wq, &node->grace.work, due);
}

/* Returns false for a node that is being added, or was removed. */
static bool is_member(const struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	bool ok;

	spin_lock_irq(&set->lock);
	ok = !set->started || dstb_node_is_listed(node);
	spin_unlock_irq(&set->lock);
	return ok;
}

/**
 * dstb_member_lost() - handle the broken session of a node
 * @node:	the node
 * @bye:	enum dst_wire_status from the target's BYE; 0 without a BYE
 * @reason:	text for the operator
 *
 * Call this before the legs in flight are given back to the node.
 *
 * Context: process. It must not sleep, because the watch calls it under RCU.
 */
void dstb_member_lost(struct dstb_node *node, u32 bye, const char *reason)
{
	struct dstb_members *members = dstb_members_of(node->set);

	if (!members->super) {
		dstb_node_give_up(node, DSTB_GIVE_UP_ALWAYS);
		dstb_node_set_state(node, DST_NODE_STATE_FAILED, reason);
		dstb_node_end_pending(node);
		return;
	}
	if (bye == DST_WIRE_EFENCED && is_member(node)) {
		dstb_member_fence(members, "another machine has taken the volume over");
		return;
	}
	if (bye == DST_WIRE_ESUSPENDED || READ_ONCE(node->link.leaving)) {
		mark_suspended(node, "its export is suspended");
		return;
	}
	/* A suspended node has no grace time, and does not reconnect until it is resumed. */
	if (READ_ONCE(node->link.suspended)) {
		dstb_node_link_down(node);
		return;
	}
	if (!dstb_node_link_down(node)) {
		if (READ_ONCE(node->state) == DST_NODE_STATE_CONNECTING ||
		    READ_ONCE(node->state) == DST_NODE_STATE_RECONNECTING)
			dstb_node_set_state(node, DST_NODE_STATE_OUTDATED, reason);
		return;
	}
	mark_lost(node, reason, false);
}

/*
 * Flushes a suspended node that is still in sync. Its cache may hold the only copy of some data,
 * and maintenance often cuts the power or reboots the target. A reboot shows in the instance
 * number, but a power cycle of only the disk goes unnoticed.
 */
static void flush_last_copy(struct dstb_node *node)
{
	/* A node that has restarted, and was not admitted since, may have lost its cache. */
	bool same = node->disk.instance == node->ops->instance(node);
	u32 flushed = READ_ONCE(node->disk.flushed);
	int err;

	lockdep_assert_held(&node->link.lock);
	if (READ_ONCE(node->data_state) != DSTB_DATA_IN_SYNC || node->config.witness ||
	    !dstb_node_is_unflushed(node) || READ_ONCE(node->link.closing))
		return;
	err = dstb_meta_io_one(node, REQ_OP_FLUSH, true, 0, 0, NULL);
	/* The flush has not reached a cache that was lost before. */
	if (!same)
		WRITE_ONCE(node->disk.flushed, flushed);
	/* Another copy may have returned meanwhile, so that this node was given up. */
	if (!err || err == -ENOLINK || READ_ONCE(node->data_state) != DSTB_DATA_IN_SYNC)
		return;
	dstb_node_report_loss(node);
	dstb_write_intent_all_unclean(dstb_members_of(node->set)->wi);
}

static void leave_export(struct dstb_node *node)
{
	u32 status = READ_ONCE(node->local.leave_status);
	bool flush = false;

	if (READ_ONCE(node->set->client.dead)) {
		WRITE_ONCE(node->link.leaving, false);
	} else if (!node->set->opts.metadata || (status && status != DST_WIRE_ESUSPENDED)) {
		/* A local export can't close the session itself, so the volume does it. */
		WRITE_ONCE(node->link.leaving, false);
		dstb_member_lost(node, status, "its export ended the session");
	} else {
		mark_suspended(node, "its export is suspended");
		flush = true;
	}
	/* Let the legs in flight finish before the session closes. */
	while (dstb_node_busy(node) && !READ_ONCE(node->link.closing))
		msleep(20);
	if (flush)
		flush_last_copy(node);
	node->ops->close(node);
	dstb_member_reconnect(node);
}

/**
 * dstb_member_leaving() - handle the request of a target to stop using its export
 * @node:	the node
 *
 * If the volume has not started yet, dstb_member_start() handles the request.
 *
 * Context: any.
 */
void dstb_member_leaving(struct dstb_node *node)
{
	/*
	 * Without metadata a node can't return, so a remote node stays until its target closes the
	 * session. A local export never closes it.
	 */
	if (!node->set->opts.metadata && node->config.addr.len)
		return;
	WRITE_ONCE(node->link.leaving, true);
	smp_mb(); /* set leaving, then read started: pairs with dstb_member_start() */
	if (READ_ONCE(node->set->started))
		mod_delayed_work(node->set->workers->connect, &node->link.reconnect, 0);
}

/* ---- reconnecting ---- */

static u32 retry_ms(const struct dstb_node *node, int err)
{
	u32 ms = RETRY_MIN_MS << min(node->link.tries, 6U);

	ms = min(ms, RETRY_MAX_MS);
	if (err == -EAGAIN)
		ms = RETRY_LEAVE_MS;
	if (err == -EMEDIUMTYPE)
		ms = RETRY_RARE_MS;
	/* Jitter keeps the nodes from reconnecting all at once after a network outage. */
	return ms * 3 / 4 + get_random_u32_below(ms / 2 + 1);
}

/* Returns true if requests may wait for a node that is suspended, but not by the operator. */
static bool was_suspended(const struct dstb_node *node)
{
	return READ_ONCE(node->state) == DST_NODE_STATE_SUSPENDED && !node->link.suspended &&
	       READ_ONCE(node->data_state) != DSTB_DATA_OUTDATED;
}

/*
 * Rejects a node, and retries it rarely. If it is the last copy, requests wait for the right disk.
 * Needs process context.
 */
void dstb_member_reject(struct dstb_node *node, const char *reason)
{
	/* The suspension is over, so the grace time must begin. */
	if (was_suspended(node))
		mark_lost(node, reason, true);
	if (dstb_node_give_up(node, DSTB_GIVE_UP_ABSENT)) {
		dstb_node_set_state(node, DST_NODE_STATE_REJECTED, reason);
		dstb_node_end_pending(node);
	} else {
		dstb_node_set_state(node, DST_NODE_STATE_RECONNECTING, reason);
	}
	dstb_node_inspect_first(node);
	dstb_nodes_kick_commit(node->set);
	queue_delayed_work(node->set->workers->connect, &node->link.reconnect,
			   msecs_to_jiffies(RETRY_RARE_MS));
}

/*
 * Counts that the target of @node has refused this volume as fenced. Returns true if some data may
 * have only such copies left. The second refusal in a row is final: a writer that claimed the node
 * only briefly has gone by then.
 */
static bool all_fenced(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	u32 gone = 0, i;

	WRITE_ONCE(node->refusal.fenced, min(node->refusal.fenced + 1, FENCED));
	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		gone += !dstb_node_in_sync(set->nodes[i]) ||
			READ_ONCE(set->nodes[i]->refusal.fenced) == FENCED;
	spin_unlock_irq(&set->lock);
	return !node->config.witness && node->refusal.fenced == FENCED &&
	       gone >= set->map.layout.copies;
}

static void handle_connect_error(struct dstb_node *node, int err, const char *why)
{
	/*
	 * Another writer has claimed the node. That alone does not fence the volume, because that
	 * writer may give up before it writes. So the node is tried again. The volume goes on
	 * without it, if it has a quorum and another copy.
	 */
	if (err == -ESTALE) {
		if (all_fenced(node)) {
			dstb_member_fence(dstb_members_of(node->set),
					  "another machine has taken the volume over");
			return;
		}
		dstb_member_reject(node, why);
		return;
	}
	/* Another writer has the node. Don't fence that writer when it is briefly disconnected. */
	if (err == -EBUSY)
		dstb_node_inspect_first(node);
	if (err == -EAGAIN) {
		mark_suspended(node, "its export is suspended");
	} else if (err == -EMEDIUMTYPE && READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED) {
		dstb_node_inspect_first(node);
		WRITE_ONCE(node->refusal.cause, DST_REJECTION_WRONG_DISK);
		dstb_node_set_state(node, DST_NODE_STATE_REJECTED, why);
	} else if (READ_ONCE(node->state) == DST_NODE_STATE_OUTDATED ||
		   READ_ONCE(node->state) == DST_NODE_STATE_CONNECTING ||
		   (err == -EACCES && READ_ONCE(node->state) == DST_NODE_STATE_RECONNECTING)) {
		dstb_node_set_state(node, READ_ONCE(node->state), why);
	} else if (was_suspended(node)) {
		mark_lost(node, why, true);
	}
	node->link.tries++;
	queue_delayed_work(node->set->workers->connect, &node->link.reconnect,
			   msecs_to_jiffies(retry_ms(node, err)));
}

/* Called after a connect. The delay grows while each session breaks soon after its start. */
static void update_backoff(struct dstb_node *node)
{
	if (time_after(jiffies, READ_ONCE(node->link.not_before) + msecs_to_jiffies(STEADY_MS)))
		node->link.tries = 0;
	else
		node->link.tries++;
	WRITE_ONCE(node->link.not_before,
		   jiffies + msecs_to_jiffies(node->link.tries ? retry_ms(node, 0) : 0));
}

/*
 * Connects a node, or leaves it if its target has asked for that. Returns true if its disk must be
 * inspected now. Needs node->link.lock, and sleeps.
 */
bool dstb_member_connect(struct dstb_node *node)
{
	unsigned long not_before = READ_ONCE(node->link.not_before);
	struct netlink_ext_ack extack = {};
	int err;

	if (READ_ONCE(node->link.closing))
		return false;
	/* The target waits for the node to leave, even if the volume is dead. */
	if (READ_ONCE(node->link.leaving) && dstb_node_connections(node)) {
		leave_export(node);
		return false;
	}
	/* Without metadata a node never returns. A second request to leave can lead here. */
	if (READ_ONCE(node->set->client.dead) || !node->set->opts.metadata)
		return false;
	if (READ_ONCE(node->up) || node->link.suspended ||
	    (!node->config.path[0] && !node->config.addr.len))
		return false;
	/* Leave the failed state, so that the next failure counts as a new one. */
	if (READ_ONCE(node->state) == DST_NODE_STATE_FAILED)
		dstb_node_set_state(node, DST_NODE_STATE_CONNECTING, "");
	/* A local disk is always opened again, which waits for its abandoned writes (R6). */
	if (node->config.path[0] || !dstb_node_connections(node)) {
		if (time_before(jiffies, not_before)) {
			queue_delayed_work(node->set->workers->connect, &node->link.reconnect,
					   not_before - jiffies);
			return false;
		}
		/* A request to leave applied only to the old session. */
		WRITE_ONCE(node->link.leaving, false);
		err = node->ops->reopen(node, &extack);
		if (err) {
			handle_connect_error(node, err, extack._msg ?: "can't connect");
			return false;
		}
		WRITE_ONCE(node->refusal.fenced, 0);
		update_backoff(node);
	}
	/* A forced stop may have aborted the sessions before this one existed. */
	return !READ_ONCE(node->set->client.dead) && !READ_ONCE(node->link.closing);
}

/**
 * dstb_member_reconnect() - reconnect a node soon
 * @node:	the node
 *
 * Context: any.
 */
void dstb_member_reconnect(struct dstb_node *node)
{
	/* The situation has changed, so this replaces an attempt that was planned for later. */
	if (node->set->opts.metadata && node->set->started && !READ_ONCE(node->link.closing))
		mod_delayed_work(node->set->workers->connect, &node->link.reconnect,
				 msecs_to_jiffies(RETRY_MIN_MS / 4));
}

/* ---- commands of the operator ---- */

/**
 * dstb_member_suspend() - stop using a node until dstb_member_resume()
 * @node:	the node
 *
 * Context: process. Sleeps until the node's legs have ended, and a last copy is flushed.
 */
void dstb_member_suspend(struct dstb_node *node)
{
	WRITE_ONCE(node->link.suspended, true);
	/* A reconnect may wait for this give-up. It may also change the state once more. */
	mark_suspended(node, "by an administrator");
	cancel_delayed_work_sync(&node->link.reconnect);
	if (READ_ONCE(node->state) != DST_NODE_STATE_SUSPENDED)
		mark_suspended(node, "by an administrator");
	while (dstb_node_busy(node) && !READ_ONCE(node->link.closing))
		msleep(20);
	cancel_delayed_work_sync(&node->link.reconnect);
	/* The lock excludes leave_export(), in case the target has just asked to leave. */
	mutex_lock(&node->link.lock);
	flush_last_copy(node);
	node->ops->close(node);
	mutex_unlock(&node->link.lock);
}

/**
 * dstb_member_resume() - reconnect a node now, and inspect its disk
 * @node:	the node, not in service
 *
 * Context: process, may sleep.
 */
void dstb_member_resume(struct dstb_node *node)
{
	WRITE_ONCE(node->link.suspended, false);
	WRITE_ONCE(node->link.not_before, jiffies);
	node->link.tries = 0;
	if (READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED)
		dstb_node_set_state(node, DST_NODE_STATE_CONNECTING, "");
	mod_delayed_work(node->set->workers->connect, &node->link.reconnect, 0);
}
