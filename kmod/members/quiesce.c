// SPDX-License-Identifier: GPL-2.0
/*
 * Tells the requests and the resync about a quiesce, and ends one whose time is over.
 * recovery/quiesce.c has the rules, and volume/quiesce.c the commands.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "members/members.h"

/**
 * dstb_quiesce_publish() - decide whether writes wait, and whether the resync's worker does
 * @members:	the membership of the volume
 *
 * The worker only waits because its commits would end the quiesce. If a last copy can't store the
 * next record, a resync from it is the way out.
 *
 * Context: that of dstb_commit(), or any process while a quiesce begins.
 */
void dstb_quiesce_publish(struct dstb_members *members)
{
	struct dstb_quiesce *q = &members->quiesce;
	struct dstb_node_set *set = members->set;
	bool was, is, holds;

	spin_lock_irq(&set->lock);
	was = set->quiesced;
	is = q->begins || dstb_core_is_quiesced(set->core);
	holds = dstb_core_holds_writes(set->core) || !READ_ONCE(members->path->quorum);
	WRITE_ONCE(set->quiesced, is);
	WRITE_ONCE(set->paused, is || holds);
	if (!holds && set->core->phase == DSTB_COMMITTED)
		WRITE_ONCE(q->released, q->generation);
	spin_unlock_irq(&set->lock);
	smp_mb(); /* publish, then wake */
	wake_up_var(q);
	if (was && !is)
		dstb_resync_kick(members->sync);
}

/**
 * dstb_quiesce_end() - ask for the record that ends a quiesce, if there is one
 * @members:	the membership of the volume
 *
 * Context: process.
 */
void dstb_quiesce_end(struct dstb_members *members)
{
	guard(spinlock_irq)(&members->set->lock);
	if (dstb_core_resume(members->set->core))
		dstb_nodes_kick_commit(members->set);
}

/**
 * dstb_quiesce_left() - end a quiesce whose time is over
 * @members:	the membership of the volume
 *
 * Context: process.
 * Return: the jiffies that the quiesce has left; 0 if there is none.
 */
unsigned long dstb_quiesce_left(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	long left;

	guard(spinlock_irq)(&set->lock);
	if (!dstb_core_is_quiesced(set->core) || members->quiesce.begins)
		return 0;
	left = members->quiesce.deadline - jiffies;
	if (left > 0)
		return left;
	pr_warn("volume %s: nobody has resumed it in time, so its quiesce ends\n",
		set->client.name);
	dstb_core_resume(set->core);
	dstb_nodes_kick_commit(set);
	return 0;
}
