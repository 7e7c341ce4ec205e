// SPDX-License-Identifier: GPL-2.0
/*
 * Decides which nodes are asynchronous copies, and so in write-behind mode. The policy chooses, and
 * the recovery core has the last word.
 *
 * A node that enters write-behind mode is first given up, as if it were lost. It returns at once,
 * with a backlog and a resync of what it has missed. That resync does not end while the node is in
 * this mode.
 */
#include <linux/wait_bit.h>

#include "members/members.h"
#include "policy/recovery.h"

#define DOUBLINGS	6U
#define CATCH_UP	(3 * HZ / 2)	/* requests wait so long for a backlog at first */
#define MAX_RESYNC	(16U << 11)	/* sectors to resync when a copy becomes write-behind */
#define SHRINK_WAIT	(30 * HZ)	/* longest wait until they are no more than that */
#define UNCLEAN_WAIT	(30 * HZ)	/* a catch-up waits so long for unclean regions */
#define SETTLE		(5 * HZ)		/* between records that only store barrier acks */

/* ---- the decision ---- */

/* Returns true if the node is the first holder with region @nr, or will be after a catch-up. */
static bool is_first_copy(const struct dstb_node *node, u32 nr)
{
	const struct dstb_node_set *set = node->set;
	u32 extent = dstb_region_extent(dstb_members_of(node->set)->wi, nr), i;
	struct dstb_extent entry;

	if (extent >= set->map.geo.nr_extents)
		return false;
	dstb_map_get(&set->map, extent, &entry);
	for (i = 0; i < entry.nr; i++) {
		const struct dstb_node *holder = set->nodes[dstb_slot_node(entry.slots[i])];

		if (dstb_node_has_region(holder, nr))
			return holder == node;
		if (holder == node)
			return dstb_node_is_syncing(node) && !test_bit(nr, node->sync.lacks);
	}
	return false;
}

/* Returns true if reads get data from the node that the other copies may lack (R3). */
static bool serves_unclean(const struct dstb_node *node)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	u32 nr;

	guard(rcu)(); /* resize.c replaces the bitmaps */
	for_each_set_bit(nr, wi->unclean, wi->nr_regions)
		if (is_first_copy(node, nr))
			return true;
	return false;
}

/*
 * Returns true if the node must not enter write-behind mode yet. A copy in sync is not whole for a
 * while after it has entered. So it waits during a resize, while another copy is in a resync or
 * about to begin one, and for a while if its own resync would be long. Any copy waits while reads
 * depend on it, and during a quiesce. Needs set->lock.
 */
static bool must_wait_to_enter(const struct dstb_node *node)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	const struct dstb_node *other;
	const unsigned long *missed;
	u32 i;

	if (node->write_behind.verdict || !dstb_node_is_ready(node))
		return false;
	if (serves_unclean(node) || node->set->quiesced)
		return true;
	if (!dstb_node_in_sync(node))
		return false;
	if (dstb_members_of(node->set)->write_behind_later)
		return true;
	for (i = 0; i < node->set->nr_data; i++) {
		other = node->set->nodes[i];
		if (dstb_node_is_up(other) && !other->write_behind.verdict &&
		    !dstb_node_is_slow(other) && node->set->map.used[i] &&
		    !dstb_node_in_sync(other))
			return true;
	}
	guard(rcu)(); /* resize.c replaces the bitmaps */
	missed = READ_ONCE(node->sync.missed);
	return missed && jiffies - node->write_behind.since < SHRINK_WAIT &&
	       (u64)bitmap_weight_and(missed, wi->bits, wi->nr_regions) << wi->shift > MAX_RESYNC;
}

static enum dstb_write_behind_verdict decide(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	struct dstb_write_behind question = {
		.node = node->index, .nr_nodes = set->nr_nodes,
		.backlog = READ_ONCE(node->backlog.bytes), .lag_ms = dstb_backlog_lag_ms(node),
		.limit = DSTB_BACKLOG_DEFAULT, .copies = 2,
	};
	enum dstb_write_behind_verdict verdict = dstb_ask_write_behind(&set->binding, &question);

	/* A node that is to catch up keeps its limits, or its backlog could overflow just then. */
	if (verdict || !dstb_node_is_write_behind(node)) {
		WRITE_ONCE(node->backlog.limit, question.limit);
		WRITE_ONCE(node->backlog.slows, verdict && !question.resync);
	}
	guard(spinlock_irq)(&set->lock);
	if (verdict && (must_wait_to_enter(node) || dstb_members_of(set)->write_behind_forbidden ||
			!dstb_core_may_write_behind(set->core, node->index, question.copies)))
		return DSTB_WRITE_BEHIND_NO;
	return verdict;
}

static void note_verdict(struct dstb_node *node, enum dstb_write_behind_verdict verdict)
{
	struct dstb_node_write_behind *write_behind = &node->write_behind;

	if (verdict == write_behind->verdict)
		return;
	WRITE_ONCE(write_behind->since, jiffies);
	smp_store_release(&write_behind->verdict, verdict); /* pairs with should_catch_up() */
	node->set->ops->changed(node->set);
}

/**
 * dstb_write_behind_watch() - ask which nodes are to be write-behind, and stop waiting for them
 * @members:	the membership of the volume
 *
 * Context: the watch; sleeps, but does not wait for I/O.
 */
void dstb_write_behind_watch(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	struct dstb_node *node;
	u32 i;

	guard(mutex)(&set->nodes_lock);
	for (i = 0; i < set->nr_data && set->nr_data > 1 && !READ_ONCE(set->client.dead); i++) {
		node = set->nodes[i];
		note_verdict(node, decide(node));
		dstb_backlog_watch(node);
		if (READ_ONCE(node->backlog.mode) == DSTB_BACKLOG_ON)
			dstb_meta_now(&members->write_behind_work);
		else if (node->write_behind.verdict && !dstb_node_is_write_behind(node) &&
			 dstb_node_is_awaited(node))
			dstb_member_set_aside(node, DSTB_ASYNCHRONOUS);
	}
}

/* A node that has just caught up is syncing for a moment. */
static bool is_any_catching_up(struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (dstb_node_is_syncing(node) &&
		    !dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT))
			return true;
	return false;
}

/*
 * While @later, no node in sync enters write-behind mode. Needs the volume's control_lock. May
 * sleep.
 */
void dstb_write_behind_postpone(struct dstb_members *members, bool later)
{
	guard(mutex)(&members->set->nodes_lock);
	members->write_behind_later = later;
}

/* Forbids write-behind mode for all nodes, until dstb_write_behind_allow(). May sleep. */
void dstb_write_behind_forbid(struct dstb_members *members)
{
	guard(mutex)(&members->set->nodes_lock);
	members->write_behind_forbidden++;
}

/* Ends one dstb_write_behind_forbid(). May sleep. */
void dstb_write_behind_allow(struct dstb_members *members)
{
	guard(mutex)(&members->set->nodes_lock);
	members->write_behind_forbidden--;
}

/*
 * After dstb_write_behind_forbid(), waits some seconds at most until the write-behind nodes are in
 * sync.
 */
void dstb_write_behind_wait(struct dstb_members *members)
{
	wait_var_event_timeout(members->set, !is_any_catching_up(members->set), 4 * CATCH_UP);
}

/* ---- write-behind nodes ---- */

/*
 * Returns true if the node would take the reads of an unclean region from another copy (R3), and
 * the volume can do without it. It may have a write that has failed there.
 */
static bool would_change_reads(struct dstb_node *node)
{
	guard(spinlock_irq)(&node->set->lock);
	return dstb_core_may_write_behind(node->set->core, node->index, 1) && serves_unclean(node);
}

/* The resync may be unable to make the copies equal, so the wait for it has a limit. */
static bool should_catch_up(struct dstb_node *node)
{
	return !smp_load_acquire(&node->write_behind.verdict) && /* pairs with note_verdict() */
	       (jiffies - READ_ONCE(node->write_behind.since) >= UNCLEAN_WAIT ||
		!would_change_reads(node));
}

/* The timeout doubles: each try adds a barrier ack, which a very slow disk may not end in time. */
static bool catch_up(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);

	if (!dstb_backlog_drain(node, CATCH_UP << min(node->write_behind.tries++, DOUBLINGS)))
		return false;
	/* The next record says that it is at most one bitmap epoch behind. */
	dstb_rounds_drain(node);
	spin_lock_irq(&node->set->lock);
	if (dstb_node_is_ready(node))
		dstb_events_post(&node->events, DSTB_ON_NOTE, "it has caught up");
	spin_unlock_irq(&node->set->lock);
	dstb_resync_kick(members->sync);
	dstb_nodes_kick_commit(node->set);
	return true;
}

/**
 * dstb_write_behind_end_all() - let all write-behind nodes catch up, for their votes in a commit
 * @members:	the membership of the volume
 *
 * Context: the volume's meta_wq; sleeps for 1.5 s for each node, and up to 96 s at later tries.
 * Return: true if any node has caught up.
 */
bool dstb_write_behind_end_all(struct dstb_members *members)
{
	bool any = false;
	u32 i;

	for (i = 0; i < members->set->nr_data; i++)
		if (READ_ONCE(members->set->nodes[i]->backlog.mode) == DSTB_BACKLOG_ON)
			any |= catch_up(members->set->nodes[i]);
	return any;
}

/**
 * dstb_write_behind_stop() - bring a write-behind node into sync, because the volume stops
 * @node:	the node, after dstb_write_behind_forbid(); no request or resync runs
 *
 * Context: process; sleeps for up to ten seconds.
 * Return: true if it was in write-behind mode, so that a commit must follow.
 */
bool dstb_write_behind_stop(struct dstb_node *node)
{
	if (READ_ONCE(node->backlog.mode) != DSTB_BACKLOG_ON)
		return false;
	if (!dstb_backlog_drain(node, 10 * HZ))
		dstb_node_link_down(node, DSTB_ON_ASIDE, "it could not catch up in time");
	else if (dstb_node_is_ready(node) && !would_change_reads(node))
		dstb_member_synced(node);
	return true;
}

/*
 * Bits can be cleared only after a new bitmap epoch, a barrier ack for it, and a record with that
 * barrier ack.
 */
static void settle(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);
	struct dstb_core *core = node->set->core;
	u64 settled, confirmed, bitmap_epoch;

	if (xa_empty(&node->backlog.regions) || READ_ONCE(node->set->quiesced))
		return;
	spin_lock_irq(&node->set->lock);
	bitmap_epoch = core->bitmap_epoch;
	settled = dstb_core_settled_bitmap_epoch(core, node->index);
	confirmed = dstb_bitmap_epoch_of(core->members[node->index].bitmap_seq);
	spin_unlock_irq(&node->set->lock);
	dstb_write_intent_sweep(members->wi);
	if (!dstb_unsettled_prune(node, settled))
		return;
	if (confirmed == settled && settled == bitmap_epoch)
		WRITE_ONCE(members->wi->needs_epoch, true);
	if (confirmed == settled || time_before(jiffies, node->write_behind.recorded + SETTLE))
		return;
	node->write_behind.recorded = jiffies;
	dstb_description_renew(members);
}

/* A barrier ack is a flush, so it is asked for only if it tells something new. */
static void ask_barrier_ack(struct dstb_node *node)
{
	struct dstb_barrier_ack barrier_ack, *last = &node->write_behind.asked;
	bool news;

	spin_lock_irq(&node->set->lock);
	barrier_ack = dstb_core_barrier_ack(node->set->core, node->index, node->disk.bitmap_seq);
	news = dstb_gen_before(last->gen, barrier_ack.gen) ||
	       last->bitmap_seq != barrier_ack.bitmap_seq || last->whole != barrier_ack.whole;
	spin_unlock_irq(&node->set->lock);
	if (news && dstb_backlog_ask_barrier_ack(node))
		*last = barrier_ack;
}

void dstb_write_behind_work_fn(void *arg)
{
	struct dstb_members *members = arg;
	struct dstb_node *node;
	u32 i;

	for (i = 0; i < members->set->nr_data; i++) {
		node = members->set->nodes[i];
		if (READ_ONCE(node->backlog.mode) != DSTB_BACKLOG_ON)
			continue;
		if (should_catch_up(node)) {
			catch_up(node);
			continue;
		}
		node->write_behind.tries = 0;
		ask_barrier_ack(node);
		settle(node);
		/* It may have skipped writes since its resync last looked. */
		if (dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT))
			dstb_resync_kick(members->sync);
		/* The summing pass waits until it is whole. */
		if (node->write_behind.was_whole != dstb_node_is_whole(node)) {
			node->write_behind.was_whole ^= true;
			dstb_resync_kick(members->sync);
		}
	}
}

/**
 * dstb_write_behind_link_up() - put a node into write-behind mode if it is meant to be
 * @node:	the node, whose link has just come up
 *
 * Context: the volume's meta_wq, with the lock of the node set.
 */
void dstb_write_behind_link_up(struct dstb_node *node)
{
	bool wanted = READ_ONCE(node->write_behind.verdict);

	node->write_behind.asked = (struct dstb_barrier_ack) {};
	node->write_behind.recorded = jiffies - SETTLE;
	node->write_behind.tries = 0;
	dstb_backlog_open(node, wanted && dstb_core_set_write_behind(node->set->core, node->index));
}
