// SPDX-License-Identifier: GPL-2.0
/*
 * Membership: nodes that are lost, given up, suspended, connected again. docs/recovery.md says what
 * happens when; here is who does it.
 *
 * Whether a node may go out of service is decided in node/service.c, and recorded later (commit.c):
 * dstb_node.recorded is what writes ask before they are acknowledged. One that is connected again
 * comes back through admission.c and join.c.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/netlink.h>
#include <linux/random.h>

#include "members/members.h"
#include "policy/recovery.h"

#define RETRY_MIN_MS	200
#define RETRY_MAX_MS	5000U
#define RETRY_RARE_MS	10000	/* for what an operator has to repair */
#define RETRY_LEAVE_MS	1000
#define STEADY_MS	1000	/* a session that lasts for longer */
#define FENCED		2	/* refusals that say that we are, for good */

/* ---- lost ---- */

/* What became of a lost node, after why it was lost, which nobody is to have to look for. */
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
	if (!READ_ONCE(node->up) && dstb_node_put_out(node, DSTB_GIVE_UP_ABSENT)) {
		scnprintf(what, sizeof(what), "not back within %u s",
			  jiffies_to_msecs(READ_ONCE(node->grace.time)) / 1000);
		describe_loss(node, reason, what);
		dstb_node_set_state(node, DST_NODE_STATE_OUTDATED, reason);
		stop_waiting(node);
		/* It may be there just now, and have been looked at in vain. */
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
 * Asks the policy how long the node is waited for, or how much longer. Says whether it is. One that
 * was lost anew meanwhile has a time of its own: its work is queued already.
 */
static bool extend_grace(struct dstb_node *node, bool begins)
{
	u32 ms = begins ? node->set->opts.grace_ms : 0;
	unsigned long time;

	if (!dstb_recovery_hold(node, begins ? DSTB_EVENT_LOST : DSTB_EVENT_OVERDUE, &ms) &&
	    !begins)
		return false;
	time = msecs_to_jiffies(ms);
	if (begins || time > READ_ONCE(node->grace.time))
		WRITE_ONCE(node->grace.time, time);
	WRITE_ONCE(node->grace.end, jiffies + time);
	/* One whose time is over at once is overdue, and that is another question. */
	if (begins || time)
		queue_delayed_work(dstb_watch_wq, &node->grace.work, time);
	return begins || time;
}

/**
 * dstb_member_grace_work() - give a lost node up if its grace time is over
 * @work:	the node's grace_work
 */
void dstb_member_grace_work(struct work_struct *work)
{
	struct dstb_node *node = container_of(to_delayed_work(work), struct dstb_node, grace.work);
	bool begins = xchg(&node->grace.asks, false);
	unsigned long end = READ_ONCE(node->grace.end);
	u32 state = READ_ONCE(node->state);

	if (READ_ONCE(node->ready) || !READ_ONCE(node->set->started))
		return;
	/* It was done without meanwhile: it has failed, say. */
	if (READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED)
		return;
	/*
	 * It may have been suspended just now: then no time is counted. Or a while ago, when nobody
	 * else had what it has, and somebody has now. One that its target suspended is asked again
	 * soon.
	 */
	if (state == DST_NODE_STATE_SUSPENDED) {
		if (READ_ONCE(node->link.suspended) && dstb_node_put_out(node, DSTB_GIVE_UP_ABSENT))
			stop_waiting(node);
		return;
	}
	/* Somebody who came in may have hurried it: dstb_member_overdue(). */
	if (state == DST_NODE_STATE_RECONNECTING && !begins && time_before(jiffies, end)) {
		queue_delayed_work(dstb_watch_wq, &node->grace.work, end - jiffies);
		return;
	}
	if (state != DST_NODE_STATE_RECONNECTING || !extend_grace(node, begins))
		give_up(node);
}

/**
 * dstb_member_overdue() - somebody came in: lost nodes whose time is over may go now, and those
 * that are suspended
 * @set:	the nodes of the volume
 *
 * Context: any.
 */
void dstb_member_overdue(struct dstb_node_set *set)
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

/* By its target, or by the operator: no time is counted, and nobody waits who need not. */
static void mark_suspended(struct dstb_node *node, const char *reason)
{
	if (!dstb_node_put_out(node, DSTB_GIVE_UP_ABSENT))
		dstb_node_not_ready(node);
	cancel_delayed_work(&node->grace.work);
	WRITE_ONCE(node->grace.asks, false);
	dstb_node_set_state(node, DST_NODE_STATE_SUSPENDED, reason);
	/* Once more: whoever came in until now did not find it suspended. dstb_member_overdue() */
	if (dstb_node_put_out(node, DSTB_GIVE_UP_ABSENT))
		stop_waiting(node);
	dstb_write_intent_kick(dstb_members_of(node->set)->wi);
}

/*
 * A node's time begins. The policy is asked by the work, which is ended before the policy goes; who
 * calls this may come later. Says when the work is due.
 */
static unsigned long begin_grace(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	unsigned long grace = msecs_to_jiffies(set->opts.grace_ms);
	bool asks = READ_ONCE(set->started) && dstb_has(&set->map, node_event);

	WRITE_ONCE(node->grace.time, grace);
	WRITE_ONCE(node->grace.end, jiffies + grace);
	WRITE_ONCE(node->grace.asks, asks);
	return asks ? 0 : grace;
}

/*
 * A node that breaks again before it was there for as long as it may be missing, gets no more time
 * by having come back: else one that breaks at every request would hold that request for ever. Nor
 * does one that breaks before it is let in.
 */
static unsigned long continue_grace(struct dstb_node *node)
{
	unsigned long grace = msecs_to_jiffies(node->set->opts.grace_ms), now = jiffies;
	unsigned long end = READ_ONCE(node->grace.end);

	if (READ_ONCE(node->state) != DST_NODE_STATE_RECONNECTING &&
	    time_after_eq(now, node->grace.back + min(READ_ONCE(node->grace.time), grace)))
		return begin_grace(node);
	return !READ_ONCE(node->grace.asks) && time_after(end, now) ? end - now : 0;
}

/*
 * Its time first, then its state: dstb_member_overdue() lets the work run at once where it sees
 * that the node is lost.
 */
static void mark_lost(struct dstb_node *node, const char *reason, bool restart)
{
	unsigned long due = restart ? begin_grace(node) : continue_grace(node);

	dstb_node_set_state(node, DST_NODE_STATE_RECONNECTING, reason);
	mod_delayed_work(dstb_watch_wq, &node->grace.work, due);
}

/* Or is it one that is just being added, or has been removed? */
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
 * dstb_member_lost() - the session of a node is broken
 * @node:	the node
 * @bye:	enum dst_wire_status that the target said good-bye with; 0: it did not
 * @reason:	a sentence
 *
 * Comes before what was under way is given back to the node.
 * Context: process, may sleep.
 */
void dstb_member_lost(struct dstb_node *node, u32 bye, const char *reason)
{
	struct dstb_members *members = dstb_members_of(node->set);

	if (!members->super) {
		dstb_node_put_out(node, DSTB_GIVE_UP_ALWAYS);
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
	/* No time is counted, and it is not connected again before it is resumed. */
	if (READ_ONCE(node->link.suspended)) {
		dstb_node_not_ready(node);
		return;
	}
	if (!dstb_node_not_ready(node)) {
		if (READ_ONCE(node->state) == DST_NODE_STATE_CONNECTING ||
		    READ_ONCE(node->state) == DST_NODE_STATE_RECONNECTING)
			dstb_node_set_state(node, DST_NODE_STATE_OUTDATED, reason);
		return;
	}
	mark_lost(node, reason, false);
}

/*
 * Nobody else has what may be in the node's cache, and who suspends a disk may well take its power
 * away, or have its target boot. A target that can't be reached tells by its life whether it has it
 * still; a disk whose power comes back unseen does not.
 */
static void flush_last_copy(struct dstb_node *node)
{
	/* One that was not looked at yet may have lost it already. */
	bool same = node->disk.instance == node->ops->instance(node);
	int err;

	lockdep_assert_held(&node->link.lock);
	if (READ_ONCE(node->data_state) != DSTB_DATA_IN_SYNC || node->config.witness ||
	    !dstb_node_may_cache(node) || READ_ONCE(node->link.closing))
		return;
	err = dstb_meta_io_one(node, REQ_OP_FLUSH, true, 0, 0, NULL);
	/* It gets no writes any more: another life of it has lost nothing. */
	if (!err && same)
		WRITE_ONCE(node->disk.had_cache, false);
	/* Another one may be back meanwhile. */
	if (!err || err == -ENOLINK || READ_ONCE(node->data_state) != DSTB_DATA_IN_SYNC)
		return;
	pr_warn("volume %s: node %u can't be flushed (error %d): data in its write cache may be lost\n",
		node->set->client.name, node->index, -err);
	/* The next flush says so. */
	atomic_inc(&node->set->losses);
	dstb_write_intent_doubt(dstb_members_of(node->set)->wi);
}

static void leave_export(struct dstb_node *node)
{
	u32 status = READ_ONCE(node->local.leave_status);
	bool flush = false;

	if (READ_ONCE(node->set->client.dead)) {
		WRITE_ONCE(node->link.leaving, false);
	} else if (!node->set->opts.metadata || (status && status != DST_WIRE_ESUSPENDED)) {
		/* An export of this kernel: nobody closes the session but us. */
		WRITE_ONCE(node->link.leaving, false);
		dstb_member_lost(node, status, "its export ended the session");
	} else {
		mark_suspended(node, "its export is suspended");
		flush = true;
	}
	/* What is under way ends in peace; then the session. */
	while (dstb_node_busy(node) && !READ_ONCE(node->link.closing))
		msleep(20);
	if (flush)
		flush_last_copy(node);
	node->ops->close(node);
	dstb_member_reconnect(node);
}

/**
 * dstb_member_leaving() - a node's target asks to do without it
 * @node:	the node
 *
 * A volume that is being made does so when it is there.
 * Context: any.
 */
void dstb_member_leaving(struct dstb_node *node)
{
	/*
	 * Without metadata it could not come back: it stays until the session is closed. An export
	 * of this kernel does not do that.
	 */
	if (!node->set->opts.metadata && node->config.addr.len)
		return;
	WRITE_ONCE(node->link.leaving, true);
	smp_mb(); /* leaving, then the look: pairs with dstb_member_start() */
	if (READ_ONCE(node->set->started))
		mod_delayed_work(node->set->workers->connect, &node->link.reconnect, 0);
}

/* ---- back: connecting ---- */

static u32 retry_ms(const struct dstb_node *node, int err)
{
	u32 ms = RETRY_MIN_MS << min(node->link.tries, 6U);

	ms = min(ms, RETRY_MAX_MS);
	if (err == -EAGAIN)
		ms = RETRY_LEAVE_MS;
	if (err == -EMEDIUMTYPE)
		ms = RETRY_RARE_MS;
	/* Not all at the same time, when a switch comes back. */
	return ms * 3 / 4 + get_random_u32_below(ms / 2 + 1);
}

/* Requests may wait for it, and it is nobody's maintenance any more. */
static bool was_suspended(const struct dstb_node *node)
{
	return READ_ONCE(node->state) == DST_NODE_STATE_SUSPENDED && !node->link.suspended &&
	       READ_ONCE(node->data_state) != DSTB_DATA_OUTDATED;
}

/**
 * dstb_member_refuse() - a node is not let in; it is tried again, rarely
 * @node:	the node
 * @reason:	a sentence
 *
 * Where nobody else has its data, requests wait for the right medium.
 * Context: process, may sleep.
 */
void dstb_member_refuse(struct dstb_node *node, const char *reason)
{
	/* Else nobody would count its time. */
	if (was_suspended(node))
		mark_lost(node, reason, true);
	if (dstb_node_put_out(node, DSTB_GIVE_UP_ABSENT)) {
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
 * We have been fenced at this node. Is there data that all nodes which have it refuse us for that?
 * They will as long as this volume lives, if they have done so twice: who had one for a moment only
 * is gone by then.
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
	 * Another one wrote to it since we did. That alone is no reason to stop: it may be about to
	 * give up again, and has not written yet. So it is asked once more. Without this node we go
	 * on, if there is a quorum and others have its data.
	 */
	if (err == -ESTALE) {
		if (all_fenced(node)) {
			dstb_member_fence(dstb_members_of(node->set),
					  "another machine has taken the volume over");
			return;
		}
		dstb_member_refuse(node, why);
		return;
	}
	/* Another one writes to it. When he is away for a moment, it may not be ours any more. */
	if (err == -EBUSY)
		dstb_node_inspect_first(node);
	if (err == -EAGAIN) {
		mark_suspended(node, "its export is suspended");
	} else if (err == -EMEDIUMTYPE && READ_ONCE(node->data_state) == DSTB_DATA_OUTDATED) {
		dstb_node_inspect_first(node);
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

/* One that breaks as soon as it is connected is left alone for longer and longer. */
static void update_backoff(struct dstb_node *node)
{
	if (time_after(jiffies, READ_ONCE(node->link.not_before) + msecs_to_jiffies(STEADY_MS)))
		node->link.tries = 0;
	else
		node->link.tries++;
	WRITE_ONCE(node->link.not_before,
		   jiffies + msecs_to_jiffies(node->link.tries ? retry_ms(node, 0) : 0));
}

/**
 * dstb_member_connect() - connect a node, or leave it if its target has asked for that
 * @node:	the node
 *
 * Context: process, with the node's link; sleeps.
 * Return: true if its disk must be inspected now.
 */
bool dstb_member_connect(struct dstb_node *node)
{
	unsigned long not_before = READ_ONCE(node->link.not_before);
	struct netlink_ext_ack extack = {};
	int err;

	if (READ_ONCE(node->link.closing))
		return false;
	/* Somebody waits for that, whatever has become of the volume. */
	if (READ_ONCE(node->link.leaving) && dstb_node_connections(node)) {
		leave_export(node);
		return false;
	}
	/* Without metadata it does not come back: it may have been asked twice to leave. */
	if (READ_ONCE(node->set->client.dead) || !node->set->opts.metadata)
		return false;
	if (READ_ONCE(node->up) || node->link.suspended ||
	    (!node->config.path[0] && !node->config.addr.len))
		return false;
	/* It is tried again. From here on it may fail anew. */
	if (READ_ONCE(node->state) == DST_NODE_STATE_FAILED)
		dstb_node_set_state(node, DST_NODE_STATE_CONNECTING, "");
	/* A local disk is always opened again, which waits for its abandoned writes (R6). */
	if (node->config.path[0] || !dstb_node_connections(node)) {
		if (time_before(jiffies, not_before)) {
			queue_delayed_work(node->set->workers->connect, &node->link.reconnect,
					   not_before - jiffies);
			return false;
		}
		/* That was about the session that is gone. */
		WRITE_ONCE(node->link.leaving, false);
		err = node->ops->reopen(node, &extack);
		if (err) {
			handle_connect_error(node, err, extack._msg ?: "can't connect");
			return false;
		}
		WRITE_ONCE(node->refusal.fenced, 0);
		update_backoff(node);
	}
	/* Whoever ends what is under way, by force, may have been here before the new session. */
	return !READ_ONCE(node->set->client.dead) && !READ_ONCE(node->link.closing);
}

/**
 * dstb_member_reconnect() - connect a node again, soon
 * @node:	the node
 *
 * Context: any.
 */
void dstb_member_reconnect(struct dstb_node *node)
{
	/* Something has happened: what was planned for later need not be waited for. */
	if (node->set->opts.metadata && node->set->started && !READ_ONCE(node->link.closing))
		mod_delayed_work(node->set->workers->connect, &node->link.reconnect,
				 msecs_to_jiffies(RETRY_MIN_MS / 4));
}

/* ---- the operator ---- */

/**
 * dstb_member_suspend() - do without a node until dstb_member_resume()
 * @node:	the node
 *
 * Context: process; sleeps until what is under way on it has ended, and, where nobody else has its
 * data, it has been flushed.
 */
void dstb_member_suspend(struct dstb_node *node)
{
	WRITE_ONCE(node->link.suspended, true);
	cancel_delayed_work_sync(&node->link.reconnect);
	mark_suspended(node, "by an administrator");
	while (dstb_node_busy(node) && !READ_ONCE(node->link.closing))
		msleep(20);
	cancel_delayed_work_sync(&node->link.reconnect);
	/* Its target may have asked to leave just now: leave_export(). */
	mutex_lock(&node->link.lock);
	flush_last_copy(node);
	node->ops->close(node);
	mutex_unlock(&node->link.lock);
}

/**
 * dstb_member_resume() - connect a node and look at it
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
