// SPDX-License-Identifier: GPL-2.0
/*
 * Reports to the recovery core that nodes leave, and publishes its decisions to the requests. A
 * node leaves at once, from any context. The commit follows: members/commit.c.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>

#include "node/node.h"
#include "policy/recovery.h"

#define RETRY_MS	10000	/* default retry_ms for the policy's io_error() */

/* Starts the pending legs of a ready node. An outdated node needs dstb_node_end_pending(). */
static void set_data_state(struct dstb_node *node, enum dstb_data_state data_state, bool ready)
{
	unsigned long flags;

	spin_lock_irqsave(&node->lock, flags);
	/* Store after @lacks: pairs with dstb_node_has_region(). */
	smp_store_release(&node->data_state, data_state);
	WRITE_ONCE(node->ready, ready);
	if (ready) {
		node->fail_fast = false;
		if (!list_empty(&node->pending))
			queue_work(node->set->workers->io, &node->pend_work);
	}
	spin_unlock_irqrestore(&node->lock, flags);
}

/**
 * dstb_nodes_publish() - copy the state of the recovery core to where requests read it
 * @set:	the nodes of the volume
 *
 * Context: any, with the lock of the node set.
 */
void dstb_nodes_publish(struct dstb_node_set *set)
{
	const struct dstb_core *core = set->core;
	u32 i;

	lockdep_assert_held(&set->lock);
	for (i = 0; i < core->record.nr; i++) {
		const struct dstb_member *m = &core->members[i];
		struct dstb_node *node = set->nodes[i];
		bool ready = m->link == DSTB_LINK_READY;

		/* With one copy, no commit follows a failure. So no request may wait for one. */
		WRITE_ONCE(node->recorded,
			   m->marks & DSTB_MARK_RECORDED && (core->record.copies > 1 || m->data));
		WRITE_ONCE(node->committed, m->marks & DSTB_MARK_COMMITTED);
		WRITE_ONCE(node->up, m->link);
		if (node->data_state == m->data && node->ready == ready)
			continue;
		set_data_state(node, m->data, ready);
		if (!ready)
			dstb_node_invalidate_reads(node);
	}
}

/**
 * dstb_nodes_lack_copies() - check whether some sector has fewer copies than the layout demands
 * @set:	the nodes of the volume
 *
 * A copy counts only if each later election would use it (R1).
 * Context: any.
 * Return: true if more than copies - min_copies nodes are not in sync.
 */
bool dstb_nodes_lack_copies(const struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 missing = 0, i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)) && !node->config.witness; i++)
		missing += !dstb_node_in_sync(node) ||
			   (set->opts.metadata && !READ_ONCE(node->committed));
	return missing + set->map.layout.min_copies > set->map.layout.copies;
}

/**
 * dstb_node_is_listed() - check that the recovery core knows a node
 * @node:	the node
 *
 * Context: any, with the lock of the node set.
 * Return: false while the node or its volume is being made, and after the node was removed.
 */
bool dstb_node_is_listed(const struct dstb_node *node)
{
	const struct dstb_node_set *set = node->set;

	return node->index < set->core->record.nr && set->nodes[node->index] == node;
}

/**
 * dstb_node_may_give_up() - ask whether the volume could go on without a node
 * @node:	the node
 * @why:	what is wrong with it
 *
 * Context: any.
 * Return: true if it could.
 */
bool dstb_node_may_give_up(const struct dstb_node *node, enum dstb_give_up why)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&set->lock, flags);
	ok = !dstb_node_is_listed(node) || dstb_core_may_give_up(set->core, node->index, why);
	spin_unlock_irqrestore(&set->lock, flags);
	return ok;
}

/**
 * dstb_node_give_up() - go on without a node, if the volume can
 * @node:	the node
 * @why:	what is wrong with it
 *
 * The caller must end the requests that wait for it.
 * Context: any.
 * Return: true if it is outdated now.
 */
bool dstb_node_give_up(struct dstb_node *node, enum dstb_give_up why)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&set->lock, flags);
	ok = !dstb_node_is_listed(node) || dstb_core_give_up(set->core, node->index, why);
	dstb_nodes_publish(set);
	spin_unlock_irqrestore(&set->lock, flags);
	/* If it stays, another node may stop waiting for it: dstb_core_awaited(). */
	if (why == DSTB_GIVE_UP_ABSENT)
		dstb_nodes_kick_commit(set);
	return ok;
}

/**
 * dstb_node_link_down() - report that the session with a node has ended
 * @node:	the node
 *
 * Context: any.
 * Return: true if requests wait for it.
 */
bool dstb_node_link_down(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;
	bool awaited;

	spin_lock_irqsave(&set->lock, flags);
	if (dstb_node_is_listed(node))
		dstb_core_link_down(set->core, node->index);
	dstb_nodes_publish(set);
	awaited = node->data_state != DSTB_DATA_OUTDATED;
	spin_unlock_irqrestore(&set->lock, flags);
	return awaited;
}

/**
 * dstb_nodes_kick_commit() - schedule a commit
 * @set:	the nodes of the volume
 *
 * Context: any.
 */
void dstb_nodes_kick_commit(struct dstb_node_set *set)
{
	/* Creation and assembly make their own commits. */
	if (set->opts.metadata && READ_ONCE(set->started))
		set->ops->commit(set);
}

/**
 * dstb_node_report_loss() - make all flushes fail, because a cache with acknowledged writes is lost
 * @node:	the node, whose data stays in use
 *
 * Context: any.
 */
void dstb_node_report_loss(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;

	if (!dstb_nodes_lost_writes(set))
		pr_err("volume %s: node %u may have lost writes with its cache. All flushes fail until 'dstctl volume clear'\n",
		       set->client.name, node->index);
	atomic_inc(&set->losses);
}

/**
 * dstb_node_flush_failed() - report a loss, if a failed flush may have caused one
 * @node:	the node, after its error was handled
 *
 * Context: any.
 * Return: true if its cache held writes, and no resync from another copy will bring them back.
 */
bool dstb_node_flush_failed(struct dstb_node *node)
{
	bool lost = dstb_node_is_unflushed(node) &&
		    (READ_ONCE(node->data_state) != DSTB_DATA_OUTDATED ||
		     node->set->map.layout.copies == 1);

	if (lost)
		dstb_node_report_loss(node);
	return lost;
}

/**
 * dstb_node_failed() - take a node out of service after a disk error
 * @node:	the node
 * @reason:	the message for the user
 *
 * The last copy of a mirror stays in service, and only the request fails.
 * Context: any.
 */
void dstb_node_failed(struct dstb_node *node, const char *reason)
{
	struct dstb_node_set *set = node->set;

	if (!dstb_node_give_up(node,
			       set->opts.metadata ? DSTB_GIVE_UP_BROKEN : DSTB_GIVE_UP_ALWAYS))
		return;
	/* Set the flag before the kick: dstb_commit_work_fn() then asks the policy. */
	if (dstb_node_set_state(node, DST_NODE_STATE_FAILED, reason))
		WRITE_ONCE(node->refusal.dropped, true);
	dstb_nodes_kick_commit(set);
}

/**
 * dstb_node_error() - report that the module's own I/O on a node has failed
 * @node:	the node
 * @status:	the error. BLK_STS_TRANSPORT is ignored, because the session reports it
 * @what:	names the I/O in the message for the user
 *
 * Context: any.
 */
void dstb_node_error(struct dstb_node *node, blk_status_t status, const char *what)
{
	char reason[80];

	if (status == BLK_STS_TRANSPORT)
		return;
	atomic64_inc(&node->stats.errors);
	scnprintf(reason, sizeof(reason), "%s failed (error %d)", what,
		  -blk_status_to_errno(status));
	dstb_node_failed(node, reason);
}

/**
 * dstb_node_ask_io_error() - ask the policy about an error of a node's disk
 * @node:	the node
 * @question:	describes the error; this function fills in the node and the defaults
 *
 * Context: process.
 * Return: as dstb_ask_io_error().
 */
int dstb_node_ask_io_error(struct dstb_node *node, struct dstb_io_error *question)
{
	question->node = node->index;
	question->nr_nodes = node->set->nr_nodes;
	question->retry_ms = RETRY_MS;
	return dstb_ask_io_error(&node->set->map, question);
}
