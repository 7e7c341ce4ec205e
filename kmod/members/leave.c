// SPDX-License-Identifier: GPL-2.0
/*
 * Reports to the recovery core that nodes leave, and publishes its decisions to the requests. A
 * node leaves at once, from any context. The commit follows: commit.c.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>

#include "members/member.h"
#include "members/member_int.h"
#include "node/node.h"
#include "regions/write_intent.h"
#include "volume/volume.h"

/**
 * dstb_member_publish() - copy the state of the recovery core to where requests read it
 * @vol:	the volume
 *
 * Context: any, with the member_lock.
 */
void dstb_member_publish(struct dstb_volume *vol)
{
	const struct dstb_core *core = vol->core;
	u32 i;

	lockdep_assert_held(&vol->member_lock);
	for (i = 0; i < core->record.nr; i++) {
		const struct dstb_member *m = &core->members[i];
		struct dstb_node *node = vol->nodes[i];
		bool ready = m->link == DSTB_LINK_READY;

		/* With one copy, no commit follows a failure. So no request may wait for one. */
		WRITE_ONCE(node->recorded,
			   m->marks & DSTB_MARK_RECORDED && (core->record.copies > 1 || m->data));
		WRITE_ONCE(node->sure, m->marks & DSTB_MARK_COMMITTED);
		WRITE_ONCE(node->up, m->link);
		if (node->part == m->data && node->ready == ready)
			continue;
		dstb_node_set_part(node, m->data, ready);
		if (!ready)
			dstb_node_doubt(node);
	}
}

/**
 * dstb_member_is_listed() - check that the recovery core knows a node
 * @node:	the node
 *
 * Context: any, with the member_lock.
 * Return: false while the node or its volume is being made, and after the node was removed.
 */
bool dstb_member_is_listed(const struct dstb_node *node)
{
	const struct dstb_volume *vol = node->vol;

	return node->index < vol->core->record.nr && vol->nodes[node->index] == node;
}

/**
 * dstb_member_may_give_up() - ask whether the volume could go on without a node
 * @node:	the node
 * @why:	what is wrong with it
 *
 * Context: any.
 * Return: true if it could.
 */
bool dstb_member_may_give_up(const struct dstb_node *node, enum dstb_give_up why)
{
	struct dstb_volume *vol = node->vol;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&vol->member_lock, flags);
	ok = !dstb_member_is_listed(node) || dstb_core_may_give_up(vol->core, node->index, why);
	spin_unlock_irqrestore(&vol->member_lock, flags);
	return ok;
}

/**
 * dstb_member_put_out() - go on without a node, if the volume can
 * @node:	the node
 * @why:	what is wrong with it
 *
 * The caller must end the requests that wait for it.
 * Context: any.
 * Return: true if it is outdated now.
 */
bool dstb_member_put_out(struct dstb_node *node, enum dstb_give_up why)
{
	struct dstb_volume *vol = node->vol;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&vol->member_lock, flags);
	ok = !dstb_member_is_listed(node) || dstb_core_give_up(vol->core, node->index, why);
	dstb_member_publish(vol);
	spin_unlock_irqrestore(&vol->member_lock, flags);
	/* If it stays, another node may stop waiting for it: dstb_core_awaited(). */
	if (why == DSTB_GIVE_UP_ABSENT)
		dstb_member_kick(vol);
	return ok;
}

/**
 * dstb_member_not_ready() - report that the session with a node has ended
 * @node:	the node
 *
 * Context: any.
 * Return: true if requests wait for it.
 */
bool dstb_member_not_ready(struct dstb_node *node)
{
	struct dstb_volume *vol = node->vol;
	unsigned long flags;
	bool awaited;

	spin_lock_irqsave(&vol->member_lock, flags);
	if (dstb_member_is_listed(node))
		dstb_core_link_down(vol->core, node->index);
	dstb_member_publish(vol);
	awaited = node->part != DSTB_DATA_OUTDATED;
	spin_unlock_irqrestore(&vol->member_lock, flags);
	return awaited;
}

/**
 * dstb_member_kick() - something is to be recorded
 * @vol:	the volume
 *
 * Context: any.
 */
void dstb_member_kick(struct dstb_volume *vol)
{
	/* One that is being made records for itself. */
	if (vol->super && READ_ONCE(vol->started))
		dstb_meta_now(&vol->member_work);
}

/**
 * dstb_member_early() - may writes be acknowledged before all legs are done?
 * @vol:	the volume
 *
 * After a crash the first leg in sync is needed then; that must be recorded before.
 * Context: any.
 */
bool dstb_member_early(struct dstb_volume *vol)
{
	unsigned long flags;

	if (!vol->super)
		return true;
	/* Else who is first is another one for each sector, and one of them is believed of all. */
	if (vol->map.layout.copies < vol->nr_data)
		return false;
	if (likely(READ_ONCE(vol->core->granted) & DST_DISK_EARLY))
		return true;
	if (!(READ_ONCE(vol->core->wanted) & DST_DISK_EARLY)) {
		spin_lock_irqsave(&vol->member_lock, flags);
		vol->core->wanted |= DST_DISK_EARLY;
		spin_unlock_irqrestore(&vol->member_lock, flags);
		dstb_member_kick(vol);
	}
	return false;
}

/**
 * dstb_member_failed() - a node's medium reported an error
 * @node:	the node
 * @reason:	a sentence
 *
 * It is out of service, unless it has the last copy of several: then only what failed is lost.
 * Context: any.
 */
void dstb_member_failed(struct dstb_node *node, const char *reason)
{
	struct dstb_volume *vol = node->vol;

	/* An assembly fails rather than lose writes that were acknowledged early. */
	if (!READ_ONCE(vol->started) && vol->core->one_source &&
	    dstb_core_source(vol->core) == node->index)
		return;
	if (!dstb_member_put_out(node, vol->super ? DSTB_GIVE_UP_BROKEN : DSTB_GIVE_UP_ALWAYS))
		return;
	/* Then the work that asks: dstb_commit_work_fn(). */
	if (dstb_node_set_state(node, DST_NODE_STATE_FAILED, reason))
		WRITE_ONCE(node->dropped, true);
	dstb_member_kick(vol);
}

/**
 * dstb_member_error() - the module's own I/O on a node failed
 * @node:	the node
 * @status:	how; BLK_STS_TRANSPORT is dealt with where the connection is
 * @what:	it was
 *
 * Context: any.
 */
void dstb_member_error(struct dstb_node *node, blk_status_t status, const char *what)
{
	char reason[80];

	if (status == BLK_STS_TRANSPORT)
		return;
	atomic64_inc(&node->errors);
	scnprintf(reason, sizeof(reason), "%s failed (error %d)", what,
		  -blk_status_to_errno(status));
	dstb_member_failed(node, reason);
}

/**
 * dstb_member_fence() - another initiator has what is ours
 * @vol:	the volume: nothing is written any more, and nothing comes back by itself
 * @reason:	a sentence
 *
 * Context: any.
 */
void dstb_member_fence(struct dstb_volume *vol, const char *reason)
{
	struct dstb_node *node;
	unsigned long flags;
	u32 i;

	spin_lock_irqsave(&vol->lock, flags);
	if (vol->fenced[0]) {
		spin_unlock_irqrestore(&vol->lock, flags);
		return;
	}
	strscpy(vol->fenced, reason, sizeof(vol->fenced));
	WRITE_ONCE(vol->gate_dead, true);
	spin_unlock_irqrestore(&vol->lock, flags);
	rcu_read_lock();
	for (i = 0; (node = dstb_volume_node(vol, i)); i++) {
		dstb_member_put_out(node, DSTB_GIVE_UP_ALWAYS);
		dstb_node_set_state(node, DST_NODE_STATE_REJECTED, "the volume is fenced");
	}
	rcu_read_unlock();
	dstb_volume_node_changed(vol);
	dstb_member_kick(vol); /* ends what waits */
}

/**
 * dstb_member_do_without() - put a node out of service, and have nobody wait for it
 * @node:	the node, in a state that says why
 * @how:	enum dstb_give_up
 *
 * Context: any.
 */
void dstb_member_do_without(struct dstb_node *node, enum dstb_give_up how)
{
	if (!dstb_member_put_out(node, how))
		return;
	dstb_node_end_pending(node);
	dstb_member_kick(node->vol);
	dstb_dirty_kick(node->vol);
}
