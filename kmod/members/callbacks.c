// SPDX-License-Identifier: GPL-2.0
/*
 * Calls the policy's callbacks for failures. DST follows an answer only as far as it loses no
 * acknowledged data.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/build_bug.h>
#include <linux/jiffies.h>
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
static_assert(DSTB_NODE_WRITE_BEHIND == (u32)DST_NODE_STATE_WRITE_BEHIND);

/* Returns the DSTB_VIEW_* of a node. Any context. */
u32 dstb_recovery_flags(const struct dstb_node *node)
{
	return dstb_node_pick_leg(node).flags | (dstb_node_is_up(node) ? DSTB_VIEW_HERE : 0) |
	       (node->config.witness ? DSTB_VIEW_WITNESS : 0) |
	       (dstb_node_has_mark(node, DSTB_MARK_ABANDONED) ? DSTB_VIEW_ABANDONED : 0) |
	       (dstb_node_wants_replacement(node) ? DSTB_VIEW_WANTS_REPLACEMENT : 0) |
	       (READ_ONCE(node->config.leaving) ? DSTB_VIEW_LEAVING : 0);
}

/* One slow PING must not make a node far. So this compares the best round trips. */
static bool is_far(const struct dstb_node *node)
{
	u64 trip = READ_ONCE(node->ep->timing.best_trip_ns) ?: U64_MAX, its;
	const struct dstb_node *other;
	u32 i;

	if (node->ep->at.path[0])
		return false;
	guard(rcu)();
	for (i = 0; (other = dstb_nodes_at(node->set, i)) && !other->config.witness; i++) {
		its = READ_ONCE(other->ep->timing.best_trip_ns);
		if ((its || other->ep->at.path[0]) && trip > 4 * its + NSEC_PER_MSEC)
			return true;
	}
	return false;
}

/**
 * dstb_recovery_view() - describe a node for the policy's callbacks for failures
 * @node:	the node
 * @view:	gets the description
 *
 * Context: any. Scans up to 512 KiB of bitmap, to count the regions that the node lacks.
 */
void dstb_recovery_view(struct dstb_node *node, struct dstb_node_view *view)
{
	struct dstb_pick_leg leg = dstb_node_pick_leg(node);

	dstb_leg_view(&leg, view);
	view->size = node->data_sectors;
	view->weight = node->config.weight;
	view->zone = node->config.zone;
	view->machine = READ_ONCE(node->disk.machine);
	view->flags = dstb_recovery_flags(node) | (is_far(node) ? DSTB_VIEW_FAR : 0);
	view->lacks = dstb_node_missing_sectors(dstb_members_of(node->set)->wi, node);
}

/**
 * dstb_recovery_policy_changed() - follow a policy that was lost, loaded again, or replaced
 * @members:	the membership of the volume
 *
 * Context: process.
 */
void dstb_recovery_policy_changed(struct dstb_members *members)
{
	dstb_nodes_kick_commit(members->set);
	dstb_tick_start(members);
}

/*
 * Returns true if the policy wants to retry a failed node after @ms. A retry is safe: the node
 * returns as an outdated one. Runs in the node's worker.
 */
bool dstb_recovery_retries(struct dstb_node *node, u32 *ms)
{
	struct dstb_io_error question = { .error = DSTB_ERROR_DROPPED };

	guard(mutex)(&node->set->nodes_lock);
	if (dstb_node_ask_io_error(node, &question) != DSTB_IO_RETRY)
		return false;
	*ms = question.retry_ms;
	return true;
}

/*
 * Returns true if the policy discards the data of a diverged node, whose generation has the index
 * @theirs. The caller has checked that the quorum is not forced. Runs on the meta_wq.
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

	if (!dstb_ask_arbitrate(&members->set->binding, &question))
		return false;
	pr_warn("volume %s: split brain on node %u (generation %llu, the volume has %llu): policy '%s' discards the data of the node\n",
		members->set->client.name, node->number, theirs, question.ours,
		members->set->binding.draft->policy);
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
	/* The lock keeps the layout and the table of nodes stable. */
	mutex_lock(&members->set->nodes_lock);
	tick.nr_nodes = members->set->nr_nodes;
	goes_on = dstb_call_tick(&members->set->binding, &tick);
	mutex_unlock(&members->set->nodes_lock);
	if (!goes_on)
		return;
	if (tick.pass)
		WRITE_ONCE(members->pass_wanted, true);
	members->ticks++;
	queue_delayed_work(dstb_watch_wq, &members->tick_work, HZ);
}

/**
 * dstb_tick_init() - prepare the work that calls the policy's tick()
 * @members:	the membership of the volume, being made
 *
 * Context: any.
 */
void dstb_tick_init(struct dstb_members *members)
{
	INIT_DELAYED_WORK(&members->tick_work, tick_work_fn);
}

/**
 * dstb_tick_start() - call the policy's tick() every second, if it has one
 * @members:	the membership of the volume
 *
 * The ticks end when the policy is unloaded. This function does nothing before the volume has
 * started, or after dstb_tick_stop().
 *
 * Context: process.
 */
void dstb_tick_start(struct dstb_members *members)
{
	if (READ_ONCE(members->set->started) && dstb_policy_has(&members->set->binding, tick))
		queue_delayed_work(dstb_watch_wq, &members->tick_work, HZ);
}

/**
 * dstb_tick_stop() - end the ticks for good, before the binding and the nodes are freed
 * @members:	the membership of the volume, after dstb_tick_init()
 *
 * Context: process, may sleep.
 */
void dstb_tick_stop(struct dstb_members *members)
{
	disable_delayed_work_sync(&members->tick_work);
}
