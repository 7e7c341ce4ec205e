// SPDX-License-Identifier: GPL-2.0
/*
 * Recovery as a policy wants it: makes the questions out of what is known of the volume and its
 * nodes, and goes by the answers as far as no acknowledged data is given up.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/build_bug.h>
#include <linux/jiffies.h>
#include <linux/math.h>
#include <linux/mutex.h>

#include "members/members.h"
#include "policy/recovery.h"

static_assert(DSTB_NODE_CONNECTING == (u32)DST_NODE_STATE_CONNECTING);
static_assert(DSTB_NODE_IN_SYNC == (u32)DST_NODE_STATE_IN_SYNC);
static_assert(DSTB_NODE_FAILED == (u32)DST_NODE_STATE_FAILED);
static_assert(DSTB_NODE_RECONNECTING == (u32)DST_NODE_STATE_RECONNECTING);
static_assert(DSTB_NODE_OUTDATED == (u32)DST_NODE_STATE_OUTDATED);
static_assert(DSTB_NODE_SUSPENDED == (u32)DST_NODE_STATE_SUSPENDED);
static_assert(DSTB_NODE_SYNCING == (u32)DST_NODE_STATE_SYNCING);
static_assert(DSTB_NODE_REJECTED == (u32)DST_NODE_STATE_REJECTED);

/**
 * dstb_recovery_view() - a node as the callbacks of recovery see it
 * @node:	the node
 * @view:	where to
 *
 * Counts the regions that it lacks: up to half a MiB of bits.
 * Context: any.
 */
void dstb_recovery_view(struct dstb_node *node, struct dstb_node_view *view)
{
	struct dstb_pick_leg leg = dstb_node_pick_leg(node);

	dstb_leg_view(&leg, view);
	view->size = node->data_sectors;
	view->weight = node->config.weight;
	view->zone = node->config.zone;
	view->flags |= (READ_ONCE(node->up) ? DSTB_VIEW_HERE : 0) |
		       (node->config.witness ? DSTB_VIEW_WITNESS : 0);
	view->lacks = dstb_node_lacked(dstb_members_of(node->set)->wi, node);
}

/**
 * dstb_recovery_policy_back() - a policy of the volume's name has come back
 * @members:	the membership of the volume
 *
 * What was decided meanwhile, was by the defaults: it is asked now.
 * Context: process.
 */
void dstb_recovery_policy_back(struct dstb_members *members)
{
	if (dstb_has(&members->set->map, quorum))
		dstb_nodes_kick_commit(members->set);
	dstb_recovery_start(members);
}

/**
 * dstb_recovery_quorum() - ask the policy whether some votes are enough
 * @members:	the membership of the volume
 * @votes:	nodes that are up
 *
 * The recovery core must agree, too. So a policy can only be stricter than the default.
 * Context: the volume's meta_wq, or while the volume is made.
 * Return: false if the policy objects.
 */
bool dstb_recovery_quorum(struct dstb_members *members, u32 votes)
{
	struct dstb_node_set *set = members->set;
	bool assemble = members->assembled && !READ_ONCE(set->started);
	struct dstb_quorum question = {
		.votes = votes,
		.nr_nodes = set->nr_nodes,
		.enough = assemble ? set->nr_nodes / 2 + 1 : DIV_ROUND_UP(set->nr_nodes, 2),
		.flags = assemble ? DSTB_QUORUM_ASSEMBLE : 0,
	};

	return votes && dstb_ask_quorum(&set->map, &question);
}

/* A node that is just being added, or has been removed, has no place that could be asked about. */
static bool is_listed(const struct dstb_node *node)
{
	const struct dstb_node_set *set = node->set;

	lockdep_assert_held(&set->nodes_lock);
	return node->index < set->nr_nodes && set->nodes[node->index] == node;
}

/**
 * dstb_recovery_hold() - how long is a lost node waited for?
 * @node:	the node
 * @event:	its time begins, or is over
 * @ms:		by the default; gets how long
 *
 * Context: process, the node's grace_work; may sleep, but for no I/O.
 * Return: whether the policy has said so; else @ms is what it was.
 */
bool dstb_recovery_hold(struct dstb_node *node, enum dstb_node_event_kind event, u32 *ms)
{
	struct dstb_node_set *set = node->set;
	struct dstb_node_event question = {
		.event = event,
		.hold_ms = *ms,
		.lost_ms = jiffies64_to_msecs(jiffies - READ_ONCE(node->since)),
	};
	bool answered = false;

	/* The layout and the nodes' indexes stay what they are. */
	mutex_lock(&set->nodes_lock);
	if (is_listed(node)) {
		question.node = node->index;
		question.nr_nodes = set->nr_nodes;
		answered = dstb_ask_node_event(&set->map, &question);
	}
	mutex_unlock(&set->nodes_lock);
	if (answered)
		*ms = question.hold_ms;
	return answered;
}

/**
 * dstb_recovery_dropped() - a node is out of service by an error: is it to be tried again?
 * @node:	the node
 *
 * What it missed is recorded, or will be before that is acknowledged; it comes back as one that was
 * away does. The operator's word stands above the policy's.
 * Context: the volume's meta_wq.
 */
void dstb_recovery_dropped(struct dstb_node *node)
{
	struct dstb_io_error question = { .error = DSTB_ERROR_DROPPED };

	if (READ_ONCE(node->state) != DST_NODE_STATE_FAILED || READ_ONCE(node->link.suspended))
		return;
	if (dstb_node_ask_io_error(node, &question) == DSTB_IO_RETRY)
		dstb_member_retry(node, question.retry_ms);
}

/**
 * dstb_recovery_arbitrate() - a node has diverged: is what it has to be thrown away?
 * @node:	the node
 * @theirs:	sequence number of its medium's generation
 *
 * The caller has seen that the volume runs with a quorum of its own.
 * Context: the volume's meta_wq.
 * Return: whether it is, by the policy's word; else nobody wins.
 */
bool dstb_recovery_arbitrate(struct dstb_node *node, u64 theirs)
{
	struct dstb_members *members = dstb_members_of(node->set);
	struct dstb_arbitrate question = {
		.ours = members->generation,
		.theirs = theirs,
		.node = node->index,
		.nr_nodes = members->set->nr_nodes,
		.votes = members->votes,
	};

	if (!dstb_ask_arbitrate(&members->set->map, &question))
		return false;
	pr_warn("volume %s: split brain on node %u (generation %llu, the volume has %llu): policy '%s' discards the data of the node\n",
		members->set->client.name, question.node, theirs, question.ours,
		members->set->map.policy_name);
	return true;
}

/* ---- tick ---- */

static void tick_work_fn(struct work_struct *work)
{
	struct dstb_members *members =
		container_of(to_delayed_work(work), struct dstb_members, tick_work);
	struct dstb_tick tick = { .nr = members->ticks };
	bool goes_on;

	export_uuid(tick.uuid, &members->set->client.uuid);
	/* The layout and the nodes stay what they are. */
	mutex_lock(&members->set->nodes_lock);
	tick.nr_nodes = members->set->nr_nodes;
	goes_on = dstb_call_tick(&members->set->map, &tick);
	mutex_unlock(&members->set->nodes_lock);
	if (!goes_on)
		return;
	members->ticks++;
	queue_delayed_work(dstb_watch_wq, &members->tick_work, HZ);
}

/**
 * dstb_recovery_init() - prepare a volume
 * @members:	the membership of the volume, being made
 *
 * Context: any.
 */
void dstb_recovery_init(struct dstb_members *members)
{
	INIT_DELAYED_WORK(&members->tick_work, tick_work_fn);
}

/**
 * dstb_recovery_start() - the policy's ticks begin, if it has any
 * @members:	the membership of the volume
 *
 * When it is made, and when a policy of its policy's name has come back; a tick that finds none is
 * the last one. Before the volume is made, and when it is being taken apart, nothing happens.
 * Context: process.
 */
void dstb_recovery_start(struct dstb_members *members)
{
	if (READ_ONCE(members->set->started) && dstb_has(&members->set->map, tick))
		queue_delayed_work(dstb_watch_wq, &members->tick_work, HZ);
}

/**
 * dstb_recovery_stop() - there are no ticks any more
 * @members:	the membership of the volume, being taken apart; dstb_recovery_init() was called
 *
 * Before its mapping and its nodes go. Context: process, may sleep.
 */
void dstb_recovery_stop(struct dstb_members *members)
{
	disable_delayed_work_sync(&members->tick_work);
}
