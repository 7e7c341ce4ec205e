// SPDX-License-Identifier: GPL-2.0
/*
 * Who is out of service, and may be. A node goes at once, from any context: its part changes, and
 * from then on requests pass it by; there is one decision at a time, under the member_lock. What
 * was missed is acknowledged only when the superblocks say so: record.c.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>

#include "dirty.h"
#include "member.h"
#include "member_int.h"
#include "node.h"
#include "volume.h"

/**
 * dstb_member_may_lose() - would every sector keep a copy on a node in sync without this one?
 * @node:	the node
 * @now:	nodes that are lost for now don't count
 *
 * Context: any, with the volume's member_lock.
 */
bool dstb_member_may_lose(const struct dstb_node *node, bool now)
{
	const struct dstb_volume *vol = node->vol;
	u32 lost = 1, i;

	lockdep_assert_held(&vol->member_lock);
	for (i = 0; i < vol->nr_data; i++)
		if (vol->nodes[i] != node &&
		    (!dstb_node_in_sync(vol->nodes[i]) || vol->nodes[i]->cache_lost ||
		     (now && !READ_ONCE(vol->nodes[i]->ready))))
			lost++;
	return lost < vol->map.layout.copies;
}

/**
 * dstb_member_is_alone() - may a node alone have what was acknowledged before a crash?
 * @node:	the node
 *
 * That is the first copy in sync, while the volume has first_alone.
 * Context: any, with the volume's member_lock.
 */
bool dstb_member_is_alone(const struct dstb_node *node)
{
	const struct dstb_volume *vol = node->vol;
	u32 i = 0;

	lockdep_assert_held(&vol->member_lock);
	if (likely(!READ_ONCE(vol->first_alone)))
		return false;
	while (i < vol->nr_data && !dstb_node_in_sync(vol->nodes[i]))
		i++;
	return i < vol->nr_data && vol->nodes[i] == node;
}

/* Spared: those that are lost for now don't count. */
static bool may_put_out(const struct dstb_node *node, enum dstb_put_out how)
{
	if (how == DSTB_PUT_OUT_ALWAYS || node->config.witness || node->part != DSTB_PART_IN)
		return true;
	return (how != DSTB_PUT_OUT_SPARED || !dstb_member_is_alone(node)) &&
	       dstb_member_may_lose(node, how == DSTB_PUT_OUT_SPARED);
}

/**
 * dstb_member_is_spared() - could a node be put out now? DSTB_PUT_OUT_SPARED
 * @node:	the node
 *
 * Context: any.
 */
bool dstb_member_is_spared(const struct dstb_node *node)
{
	struct dstb_volume *vol = node->vol;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&vol->member_lock, flags);
	ok = may_put_out(node, DSTB_PUT_OUT_SPARED);
	spin_unlock_irqrestore(&vol->member_lock, flags);
	return ok;
}

/*
 * Not ready any more, with this part from now on. What was found on it while it was may be gone
 * when it is back; one that was not let in since changes nothing. With the member_lock.
 */
static void take_out(struct dstb_node *node, enum dstb_part part)
{
	bool ready = node->ready;

	node->gen++;
	dstb_node_set_part(node, part, false);
	if (ready)
		dstb_node_doubt(node);
}

/**
 * dstb_member_put_out() - put a node out of service, if the volume can do without it
 * @node:	the node
 * @how:	enum dstb_put_out
 *
 * What waits for it is the caller's to end.
 * Context: any.
 * Return: whether it is out.
 */
bool dstb_member_put_out(struct dstb_node *node, enum dstb_put_out how)
{
	struct dstb_volume *vol = node->vol;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&vol->member_lock, flags);
	ok = may_put_out(node, how);
	if (ok)
		take_out(node, DSTB_PART_OUT);
	spin_unlock_irqrestore(&vol->member_lock, flags);
	return ok;
}

/**
 * dstb_member_not_ready() - a node is not there: what part it has stays
 * @node:	the node
 *
 * Context: any.
 * Return: whether it has any.
 */
bool dstb_member_not_ready(struct dstb_node *node)
{
	struct dstb_volume *vol = node->vol;
	unsigned long flags;
	bool has_part;

	spin_lock_irqsave(&vol->member_lock, flags);
	has_part = node->part != DSTB_PART_OUT;
	take_out(node, node->part);
	spin_unlock_irqrestore(&vol->member_lock, flags);
	return has_part;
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
	if (!vol->super)
		return true;
	/* Else who is first is another one for each sector, and one of them is believed of all. */
	if (vol->map.layout.copies < vol->nr_data)
		return false;
	if (likely(READ_ONCE(vol->early_ok)))
		return true;
	if (!READ_ONCE(vol->early_wanted)) {
		WRITE_ONCE(vol->early_wanted, true);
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
	bool last_copy = vol->super && vol->map.layout.copies > 1;

	if (!dstb_member_put_out(node, last_copy ? DSTB_PUT_OUT_IN_SYNC : DSTB_PUT_OUT_ALWAYS))
		return;
	/* Then the work that asks: dstb_record_work_fn(). */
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
		dstb_member_put_out(node, DSTB_PUT_OUT_ALWAYS);
		dstb_node_set_state(node, DST_NODE_STATE_REJECTED, "the volume is fenced");
	}
	rcu_read_unlock();
	dstb_volume_node_changed(vol);
	dstb_member_kick(vol); /* ends what waits */
}

/**
 * dstb_member_do_without() - put a node out of service, and have nobody wait for it
 * @node:	the node, in a state that says why
 * @how:	enum dstb_put_out
 *
 * Context: any.
 */
void dstb_member_do_without(struct dstb_node *node, enum dstb_put_out how)
{
	if (!dstb_member_put_out(node, how))
		return;
	dstb_node_end_pending(node);
	dstb_member_kick(node->vol);
	dstb_dirty_kick(node->vol);
}
