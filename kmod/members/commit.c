// SPDX-License-Identifier: GPL-2.0
/*
 * Carries out the commits that the recovery core asks for, and lets nodes join between them. All of
 * it runs on the volume's meta_wq, or while the volume is made or stopped.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/netlink.h>

#include "io/io.h"
#include "lib/message.h"
#include "members/callbacks.h"
#include "members/member.h"
#include "members/member_int.h"
#include "members/super.h"
#include "node/meta_io.h"
#include "node/node.h"
#include "regions/write_intent.h"
#include "volume/volume.h"

#define RETRY	HZ	/* after a record that no quorum took */

static u32 count_votes(const struct dstb_volume *vol)
{
	u32 votes = 0, i;

	for (i = 0; i < vol->nr_nodes; i++)
		votes += READ_ONCE(vol->nodes[i]->up);
	return votes;
}

static bool policy_agrees(struct dstb_volume *vol)
{
	if (!dstb_recovery_quorum(vol, count_votes(vol)))
		return vol->degraded_ok;
	vol->degraded_ok &= vol->core->forced;
	return true;
}

/* A new first copy must wait until it has all writes that were acknowledged early. */
static void propose(struct dstb_volume *vol)
{
	spin_lock_irq(&vol->member_lock);
	spin_lock(&vol->lock);
	vol->early_hold = dstb_core_sync_changed(vol->core);
	/* A volume that ends gives up its nodes one by one. They have missed nothing. */
	if (!vol->gate_dead && !(vol->early_hold && vol->nr_early_legs))
		dstb_core_propose(vol->core);
	spin_unlock(&vol->lock);
	dstb_member_publish(vol);
	spin_unlock_irq(&vol->member_lock);
}

/* Puts the nodes that need a write into vol->raws. Returns how many. */
static u32 begin_writes(struct dstb_volume *vol, enum dstb_write *what)
{
	enum dstb_write write;
	u32 nr = 0, i;

	spin_lock_irq(&vol->member_lock);
	for (i = 0; i < vol->nr_nodes && !READ_ONCE(vol->gate_dead); i++) {
		write = dstb_core_begin_write(vol->core, i);
		if (!write)
			continue;
		*what = write;
		vol->raws[nr++].node = vol->nodes[i];
	}
	spin_unlock_irq(&vol->member_lock);
	return nr;
}

/* Returns true if a node has stored its superblock, or has left. */
static bool write_superblocks(struct dstb_volume *vol)
{
	bool is_new = vol->core->phase != DSTB_COMMITTED, progress = false;
	enum dstb_write what = DSTB_WRITE_NOTHING;
	u32 nr = begin_writes(vol, &what);
	struct dstb_raw *raw;

	if (nr && is_new)
		dstb_fault_wait(&vol->faults, &vol->faults.age_before_ms);
	if (what == DSTB_WRITE_RECORD)
		dstb_super_write(vol, vol->raws, nr);
	for (raw = vol->raws; raw < vol->raws + nr; raw++) {
		if (what == DSTB_WRITE_PROMISE)
			raw->status = dstb_super_promise(raw->node);
		spin_lock_irq(&vol->member_lock);
		dstb_core_end_write(vol->core, raw->node->index, what, !raw->status);
		spin_unlock_irq(&vol->member_lock);
		if (raw->status)
			dstb_member_error(raw->node, raw->status, "writing the superblock");
		if (!raw->status || !READ_ONCE(raw->node->up))
			progress = true;
		else if (vol->started)
			dstb_meta_later(&vol->member_work, RETRY);
	}
	if (nr && is_new)
		dstb_fault_wait(&vol->faults, &vol->faults.age_after_ms);
	return progress;
}

/* Counts the writes, and opens or closes the gate for requests. Returns true after a commit. */
static bool count(struct dstb_volume *vol)
{
	bool quorum = policy_agrees(vol);
	struct dstb_core *core = vol->core;
	u8 phase = core->phase;

	spin_lock_irq(&vol->member_lock);
	if (quorum)
		dstb_core_count(core);
	dstb_member_publish(vol);
	quorum = quorum && dstb_core_has_quorum(core);
	spin_unlock_irq(&vol->member_lock);
	if (core->phase == DSTB_COMMITTED)
		WRITE_ONCE(vol->generation, core->record.gen.index);
	dstb_lease_renew(vol);

	spin_lock_irq(&vol->lock);
	vol->quorum = quorum;
	vol->votes = count_votes(vol);
	vol->park_fails = !quorum && vol->no_wait;
	WRITE_ONCE(vol->gate_hold, !quorum || vol->suspended);
	spin_unlock_irq(&vol->lock);
	return core->phase != phase;
}

static void release_requests(struct dstb_volume *vol, bool committed)
{
	bool fail = READ_ONCE(vol->gate_dead) || vol->park_fails;
	u32 i;

	for (i = 0; i < vol->nr_nodes; i++)
		if (READ_ONCE(vol->nodes[i]->part) == DSTB_DATA_OUTDATED)
			dstb_node_end_pending(vol->nodes[i]);
	if (committed || fail)
		dstb_io_release_parked(vol);
	if (vol->quorum || fail)
		queue_work(vol->workers->submit, &vol->held_work);
}

/* Returns true if another round may get further. */
static bool commit_round(struct dstb_volume *vol)
{
	bool progress, committed;
	u32 i;

	if (policy_agrees(vol))
		propose(vol);
	progress = write_superblocks(vol);
	committed = count(vol);
	release_requests(vol, committed);
	/* The survivor of a pair can be given up only after a commit. */
	if (committed)
		dstb_member_overdue(vol);
	if (progress || committed)
		return true;
	for (i = 0; i < vol->nr_nodes; i++)
		if (dstb_join(vol->nodes[i]))
			return true;
	return false;
}

/**
 * dstb_commit() - do everything that the recovery core asks for
 * @vol:	the volume
 *
 * Context: the volume's meta_wq, or while the volume is made or stopped.
 * Return: true if the latest record is committed.
 */
bool dstb_commit(struct dstb_volume *vol)
{
	while (commit_round(vol))
		cond_resched();
	if (READ_ONCE(vol->gate_dead))
		return false;
	dstb_volume_node_changed(vol);
	/* The policy may change its mind. */
	if (!vol->quorum && vol->started)
		dstb_meta_later(&vol->member_work, RETRY);
	return vol->core->phase == DSTB_COMMITTED;
}

/**
 * dstb_commit_work_fn() - a volume's member_work
 * @arg:	the volume
 */
void dstb_commit_work_fn(void *arg)
{
	struct dstb_volume *vol = arg;
	u32 i;

	dstb_dirty_doubt_later(vol);
	dstb_commit(vol);
	dstb_dirty_kick(vol);
	for (i = 0; i < vol->nr_nodes; i++)
		if (xchg(&vol->nodes[i]->dropped, false))
			dstb_recovery_dropped(vol->nodes[i]);
}

/**
 * dstb_commit_check_votes() - check that enough nodes are there to change the table
 * @vol:	the volume
 * @leaving:	the node to remove or replace; NULL to add one
 * @extack:	gets the sentence
 *
 * Context: process.
 * Return: 0 or -EAGAIN.
 */
int dstb_commit_check_votes(struct dstb_volume *vol, const struct dstb_node *leaving,
			    struct netlink_ext_ack *extack)
{
	u32 missing, votes;

	spin_lock_irq(&vol->member_lock);
	missing = dstb_core_votes_missing(vol->core, leaving ? leaving->index : vol->nr_nodes);
	votes = count_votes(vol) - (leaving && leaving->up);
	spin_unlock_irq(&vol->member_lock);
	if (!missing)
		return 0;
	dstb_set_error_msg(extack, "no quorum: %u of the %snodes are connected, %u are needed",
			   votes, leaving ? "other " : "", votes + missing);
	return -EAGAIN;
}

/**
 * dstb_commit_before_change() - commit all news, so that the table may change
 * @vol:	the volume
 * @leaving:	the node to remove or replace, given up; NULL to add one
 * @extack:	gets the sentence
 *
 * Context: the volume's meta_wq.
 * Return: 0, -EAGAIN or -EBUSY.
 */
int dstb_commit_before_change(struct dstb_volume *vol, const struct dstb_node *leaving,
			      struct netlink_ext_ack *extack)
{
	bool may = dstb_commit(vol);

	spin_lock_irq(&vol->member_lock);
	may = may && dstb_core_may_change(vol->core, leaving ? leaving->index : vol->nr_nodes);
	spin_unlock_irq(&vol->member_lock);
	if (may)
		return 0;
	if (dstb_commit_check_votes(vol, leaving, extack))
		return -EAGAIN;
	if (vol->early_hold && vol->quorum)
		dstb_set_error_msg(extack,
				   "acknowledged writes have not reached all copies yet: try again");
	else
		dstb_set_error_msg(extack, "volume '%s' has no quorum", vol->name);
	return -EBUSY;
}

static int check_started(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	u32 stored = 0, i;

	for (i = 0; i < vol->nr_nodes; i++)
		stored += vol->nodes[i]->up && !(vol->core->members[i].marks & DSTB_MARK_MISSED);
	if (!vol->quorum || (!vol->assembled && stored < vol->nr_nodes)) {
		dstb_set_error_msg(extack, "the superblock could be written to only %u of %u nodes",
				   stored, vol->nr_nodes);
		return -EIO;
	}
	for (i = 0; i < vol->nr_data; i++) {
		const struct dstb_node *node = vol->nodes[i];

		if (!dstb_node_in_sync(node) || READ_ONCE(node->ready))
			continue;
		dstb_set_error_msg(extack, "node %u failed: %s", i, node->reason[0] ? node->reason :
				   "its metadata can't be written");
		return -EIO;
	}
	return 0;
}

/**
 * dstb_member_first_commit() - claim the volume, and bring its nodes into service
 * @vol:	the volume; its recovery core is started
 * @extack:	gets the sentence
 *
 * Context: process, while the volume is made. Sleeps for a lease if a copy is missing.
 * Return: 0, -EAGAIN if the policy sees no quorum, or -EIO.
 */
int dstb_member_first_commit(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	int tries;

	if (!policy_agrees(vol)) {
		dstb_recovery_no_quorum(vol, count_votes(vol), extack);
		return -EAGAIN;
	}
	vol->vain = false;
	/* The promise and the record may each meet a bad place twice: super.c. */
	for (tries = 0; tries < 6 && !dstb_commit(vol); tries++) {
		if (vol->core->phase != DSTB_CLAIMED || !vol->core->old_lease)
			continue;
		dstb_lease_wait();
		dstb_core_lease_expired(vol->core);
	}
	return check_started(vol, extack);
}

/**
 * dstb_commit_clean() - commit that the volume was stopped, and that its copies are equal
 * @vol:	the volume, stopped
 *
 * Context: process, may sleep.
 */
void dstb_commit_clean(struct dstb_volume *vol)
{
	bool clean;

	if (vol->dirty.bits && (dstb_dirty_clean_now(vol) || !dstb_dirty_flush(vol) ||
				!bitmap_empty(vol->dirty.unclean, vol->dirty.nr_regions)))
		return;
	spin_lock_irq(&vol->member_lock);
	clean = dstb_core_stop(vol->core);
	spin_unlock_irq(&vol->member_lock);
	if (!clean)
		return;
	propose(vol);
	write_superblocks(vol);
}
