// SPDX-License-Identifier: GPL-2.0
/*
 * Reports to the recovery core that nodes leave, and publishes its decisions to the requests. A
 * node goes out of service at once, from any context. Then the other copies show that they work
 * (heartbeat.c), and a commit records the change (members/commit.c).
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/wait_bit.h>

#include "node/node.h"
#include "policy/recovery.h"

#define RETRY_MS	10000	/* default retry_ms for the policy's io_error() */
#define MAX_REFUSALS	3
#define REFUSALS_AGE	(3600 * HZ)	/* they are forgotten so long after the last one */

/**
 * dstb_nodes_kick_commit() - schedule a commit
 * @set:	the nodes of the volume
 *
 * Context: any.
 */
void dstb_nodes_kick_commit(struct dstb_node_set *set)
{
	/* Creation and assembly make their own commits. */
	if (READ_ONCE(set->started))
		set->ops->commit(set);
}

/* Runs the clock of dstb_node_absent_ms(), for a node that begins to get all writes, or stops. */
static void note_absence(struct dstb_node *node, bool present)
{
	struct dstb_node_health *health = &node->health;

	if (present) {
		health->behind_ms = dstb_node_absent_ms(node);
		return;
	}
	WRITE_ONCE(health->absent_since, jiffies);
	if (dstb_node_is_whole(node))
		health->behind_ms = 0;
}

static void publish_member(struct dstb_node *node, const struct dstb_member *m, bool needed)
{
	struct dstb_cond old = dstb_node_cond(node), cond = dstb_cond_next(old, m, needed);
	bool outdated = dstb_cond_is_awaited(old) && !dstb_cond_is_awaited(cond);
	bool given_up = !dstb_cond_is_given_up(old) && dstb_cond_is_given_up(cond);
	bool outcome = given_up || (needed && !dstb_cond_is(old, DSTB_COND_NEEDED));

	if (!dstb_cond_waits_to_join(cond))
		WRITE_ONCE(node->sync.postponed, DSTB_POSTPONED_NO);
	if (cond.word == old.word)
		return;
	if (dstb_cond_is_present(old) != dstb_cond_is_present(cond))
		note_absence(node, dstb_cond_is_present(cond));
	dstb_node_set_cond(node, cond);
	if (!m->link && dstb_cond_is(old, DSTB_MARK_WRITE_BEHIND))
		node->backlog.ops->close(node);
	if (outcome)
		dstb_events_post(&node->events, given_up ? DSTB_ON_GIVEN_UP : DSTB_ON_NEEDED, "");
	if (outdated || outcome)
		dstb_nodes_kick_commit(node->set);
}

/* A copy counts towards min_copies only if each later election would use it (R1). */
static void publish_copies(struct dstb_node_set *set)
{
	const struct dstb_core *core = set->core;
	const struct dstb_geometry *geo = &set->map.geo;
	u32 least = geo->min_copies, missing = 0, marks = 0, i;
	bool counts[DSTB_MAX_MEMBERS];

	for (i = 0; i < core->record.nr; i++) {
		counts[i] = core->members[i].data == DSTB_DATA_IN_SYNC &&
			    core->members[i].marks & DSTB_MARK_COMMITTED;
		missing += !counts[i] && set->map.used[i];
		marks |= core->members[i].marks;
	}
	WRITE_ONCE(set->shortage.some_wait,
		   marks & DSTB_MARK_LAST_HOLDER ||
		   missing + max(least, 1U) > dstb_copies_of(geo, dstb_map_fewest(&set->map)));
	WRITE_ONCE(set->shortage.few_shards, dstb_has_parity(geo) && set->shortage.some_wait &&
		   !dstb_nodes_have_data(set, DSTB_ANY_NODE, DSTB_LINK_DOWN, 1));
	WRITE_ONCE(set->shortage.below_min,
		   least > 1 && !dstb_map_has_copies(&set->map, counts, i, DSTB_ANY_NODE, least));
}

/**
 * dstb_nodes_publish() - copy the state of the recovery core to where requests read it
 * @set:	the nodes of the volume
 *
 * This also tells the workers of the nodes, and sends the heartbeats that the core needs.
 * Context: any, with the lock of the node set.
 */
void dstb_nodes_publish(struct dstb_node_set *set)
{
	const struct dstb_core *core = set->core;
	bool urgent = READ_ONCE(set->started) && dstb_core_needs_evidence(core);
	u32 i;

	lockdep_assert_held(&set->lock);
	/* First, because a request that sees a node as outdated may be acknowledged at once. */
	publish_copies(set);
	smp_wmb(); /* pairs with dstb_nodes_some_wait() and dstb_io_lacks_copies() */
	for (i = 0; i < core->record.nr; i++) {
		publish_member(set->nodes[i], &core->members[i], dstb_core_is_needed(core, i));
		if (urgent && dstb_core_counts(core, i, DSTB_OTHERS_READY))
			queue_work(set->workers->io, &set->nodes[i]->heartbeat.work);
	}
	smp_mb(); /* publish, then wake */
	wake_up_var(set);
}

/**
 * dstb_nodes_have_data() - check that the nodes in sync have enough copies
 * @set:	the nodes of the volume
 * @of:		DSTB_ANY_NODE to ask about all extents; or the index of a node, which does not
 *		count, to ask about its extents
 * @link:	the link that a node needs at least
 * @copies:	how many holders each extent needs
 *
 * Context: any, with the lock of the node set.
 * Return: true if each has enough.
 */
bool dstb_nodes_have_data(const struct dstb_node_set *set, u32 of, enum dstb_link link, u32 copies)
{
	const struct dstb_member *m = set->core->members;
	bool counts[DSTB_MAX_MEMBERS];
	u32 i;

	lockdep_assert_held(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		counts[i] = i != of && m[i].data == DSTB_DATA_IN_SYNC && m[i].link >= link;
	return dstb_map_has_copies(&set->map, counts, set->nr_data, of, copies);
}

/**
 * dstb_node_is_only_holder() - check whether a node has the only copy of some extent
 * @node:	the node
 *
 * Context: any.
 * Return: true if it has, whatever the state of the other nodes is. An abandoned node has no copy.
 */
bool dstb_node_is_only_holder(const struct dstb_node *node)
{
	bool others[DSTB_MAX_MEMBERS];
	unsigned long flags;
	bool only;

	spin_lock_irqsave(&node->set->lock, flags);
	memset(others, true, sizeof(others));
	others[node->index] = false;
	only = !dstb_node_has_mark(node, DSTB_MARK_ABANDONED) &&
	       !dstb_map_covers(&node->set->map, others, node->set->nr_data, node->index);
	spin_unlock_irqrestore(&node->set->lock, flags);
	return only && !dstb_node_has_mark(node, DSTB_MARK_ABANDONED);
}

/**
 * dstb_node_is_spare() - ask whether the volume could go on without a node
 * @node:	the node
 * @others:	which other nodes count
 *
 * Context: any.
 * Return: true if it could.
 */
bool dstb_node_is_spare(const struct dstb_node *node, enum dstb_others others)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;
	bool ok;

	spin_lock_irqsave(&set->lock, flags);
	ok = dstb_core_is_spare(set->core, node->index, others);
	spin_unlock_irqrestore(&set->lock, flags);
	return ok;
}

/**
 * dstb_node_link_down() - take a node out of service; requests wait for it
 * @node:	the node
 * @event:	for its worker
 * @reason:	the text of @event
 *
 * Context: any.
 */
void dstb_node_link_down(struct dstb_node *node, enum dstb_life_event event, const char *reason)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;

	spin_lock_irqsave(&set->lock, flags);
	dstb_core_link_down(set->core, node->index);
	dstb_nodes_publish(set);
	dstb_events_post(&node->events, event, reason);
	spin_unlock_irqrestore(&set->lock, flags);
}

/**
 * dstb_node_give_up() - go on without a node, as soon as other copies have shown that they work
 * @node:	the node
 * @even_if_up:	take it out of service first. Otherwise a node that has returned is left alone
 *
 * Context: process.
 */
void dstb_node_give_up(struct dstb_node *node, bool even_if_up)
{
	struct dstb_node_set *set = node->set;

	spin_lock_irq(&set->lock);
	if (even_if_up || !dstb_node_is_up(node)) {
		dstb_core_link_down(set->core, node->index);
		dstb_core_give_up(set->core, node->index);
		dstb_nodes_publish(set);
	}
	spin_unlock_irq(&set->lock);
	/* Even if it stays, another node may stop waiting for it: dstb_core_awaited(). */
	dstb_nodes_kick_commit(set);
}

/**
 * dstb_node_wait_given_up() - wait for the outcome of dstb_node_give_up()
 * @node:	the node
 * @timeout:	in jiffies
 *
 * Context: process, sleeps.
 * Return: true if the node is outdated, and no last holder.
 */
bool dstb_node_wait_given_up(struct dstb_node *node, unsigned long timeout)
{
	wait_var_event_timeout(node->set, !dstb_node_is_awaited(node) || dstb_node_is_needed(node),
			       timeout);
	guard(spinlock_irq)(&node->set->lock);
	return dstb_cond_is_given_up(dstb_node_cond(node));
}

/**
 * dstb_nodes_drop() - give all nodes up at once, because their volume is dead
 * @set:	the nodes of the volume
 *
 * Context: any.
 */
void dstb_nodes_drop(struct dstb_node_set *set)
{
	u32 i;

	guard(spinlock_irqsave)(&set->lock);
	for (i = 0; i < set->nr_nodes; i++)
		dstb_core_drop(set->core, i);
	dstb_nodes_publish(set);
}

/**
 * dstb_node_skip() - report that a request is about to be acknowledged without a node
 * @node:	the node
 *
 * Context: any.
 * Return: false if the node is in sync again, so the request must reach it first.
 */
bool dstb_node_skip(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;
	bool ok;

	if (!dstb_node_has_mark(node, DSTB_MARK_CURRENT))
		return true;
	spin_lock_irqsave(&set->lock, flags);
	ok = dstb_core_skip(set->core, node->index);
	dstb_nodes_publish(set);
	spin_unlock_irqrestore(&set->lock, flags);
	return ok;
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

	if (!set->write_through && !dstb_nodes_lost_writes(set))
		pr_err("volume %s: node %u may have lost writes with its cache. All flushes fail until the volume is cleared\n",
		       set->client.name, node->number);
	atomic_inc(&set->losses);
	/* Count, then call the node flushed: pairs with the end of the legs in dstb_flush_go(). */
	smp_mb__after_atomic();
}

/**
 * dstb_node_flush_failed() - report a loss, if a failed flush may have caused one
 * @node:	the node, after its error was handled
 *
 * Context: any.
 * Return: true if its cache may have held writes, and no resync from another copy brings them back.
 */
bool dstb_node_flush_failed(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	unsigned long flags;
	bool lost;

	/* The cache may still have held the data of a move, which must then begin again. */
	if (!dstb_endpoint_is_unflushed(node->ep))
		return dstb_node_is_ready(node);
	spin_lock_irqsave(&set->lock, flags);
	lost = dstb_node_is_ready(node) || dstb_map_most(&set->map) == 1;
	/* If the node returns as the last copy, its join reports the loss. */
	if (!lost)
		dstb_core_note_data_risk(set->core, node->index, DSTB_DATA_RISK_CACHE_LOST);
	dstb_nodes_publish(set);
	spin_unlock_irqrestore(&set->lock, flags);
	if (lost)
		dstb_node_report_loss(node);
	return lost;
}

/* Returns false if the node has a last copy, and stays in service. */
static bool fail_member(struct dstb_node *node, u32 extent)
{
	struct dstb_node_set *set = node->set;
	bool spare = dstb_core_is_spare(set->core, node->index, DSTB_OTHERS_EXPECTED);
	struct dstb_extent entry;

	if (extent != DSTB_NO_EXTENT)
		dstb_map_get(&set->map, extent, &entry);
	if (!dstb_core_fail(set->core, node->index, extent != DSTB_NO_EXTENT ? &entry : NULL))
		return false;
	/*
	 * It has last copies, so it rejoins at once. As a flapping node it stalls no other extent.
	 */
	if (!spare) {
		dstb_assess_mark_flapping(&node->health.assessment.history);
		WRITE_ONCE(node->health.assessment.verdict, DSTB_ASSESS_FLAPS);
		node->health.assessment.in_hold_down = true;
	}
	return true;
}

/* Returns as fail_member(). */
static bool take_out_of_service(struct dstb_node *node, u32 extent, enum dstb_life_event event,
				const char *reason)
{
	struct dstb_node_set *set = node->set;
	struct dstb_cond old = dstb_node_cond(node);

	lockdep_assert_held(&set->lock);
	if (!fail_member(node, extent))
		return false;
	dstb_events_post(&node->events, event, reason);
	dstb_nodes_publish(set);
	/* Its worker waits for the outcome, even if that has not changed. */
	if (dstb_cond_is_given_up(old))
		dstb_events_post(&node->events, DSTB_ON_GIVEN_UP, "");
	else if (dstb_cond_is(old, DSTB_COND_NEEDED) && dstb_node_is_needed(node))
		dstb_events_post(&node->events, DSTB_ON_NEEDED, "");
	dstb_nodes_kick_commit(set);
	return true;
}

/**
 * dstb_node_failed() - take a node out of service after a disk error
 * @node:	the node
 * @extent:	in whose slot the error has occurred, or DSTB_NO_EXTENT
 * @reason:	the message for the user
 *
 * Context: any.
 * Return: false if the node has the last copy. It stays in service, and only the request fails.
 */
bool dstb_node_failed(struct dstb_node *node, u32 extent, const char *reason)
{
	guard(spinlock_irqsave)(&node->set->lock);
	if (take_out_of_service(node, extent, DSTB_ON_FAILED, reason))
		return true;
	/* Test it now: parity rebuilds keep asking for repairs on it until a heartbeat fails. */
	if (dstb_has_parity(&node->set->map.geo))
		node->heartbeat.due = jiffies;
	return false;
}

/* Like dstb_node_failed(), but the node returns by itself, unless this happens too often. */
bool dstb_node_refused(struct dstb_node *node, u32 extent, const char *reason)
{
	struct dstb_node_disk *disk = &node->disk;

	guard(spinlock_irqsave)(&node->set->lock);
	if (jiffies - disk->refused_at > REFUSALS_AGE)
		disk->refusals = 0;
	disk->refused_at = jiffies;
	/* Several writes may fail at once. */
	disk->refusals += dstb_node_is_ready(node);
	return take_out_of_service(node, extent,
				   disk->refusals > MAX_REFUSALS ? DSTB_ON_FAILED : DSTB_ON_REFUSED,
				   reason);
}

/**
 * dstb_node_filled() - take a node out of service until its disk has room
 * @node:	the node
 * @extent:	as for dstb_node_failed()
 * @data:	it has refused only a write to a slot. Then it also stays if min_copies needs it,
 *		because all writes would wait without it, also those that make room
 *
 * Context: any.
 * Return: as dstb_node_failed().
 */
bool dstb_node_filled(struct dstb_node *node, u32 extent, bool data)
{
	struct dstb_node_set *set = node->set;
	u32 least = set->map.geo.min_copies;

	guard(spinlock_irqsave)(&set->lock);
	if (data && least > 1 && dstb_node_in_sync(node) &&
	    !dstb_nodes_have_data(set, node->index, DSTB_LINK_DOWN, least))
		return false;
	if (!take_out_of_service(node, extent, DSTB_ON_REFUSED, DSTB_NO_SPACE))
		return false;
	node->disk.room.subextents = set->map.subextents[node->index];
	WRITE_ONCE(node->disk.room.has_left, true);
	return true;
}

static void report_error(struct dstb_node *node, u32 extent, blk_status_t status, const char *what,
			 bool data)
{
	char reason[80];

	if (status == BLK_STS_TRANSPORT)
		return;
	atomic64_inc(&node->ep->stats.errors);
	if (status == BLK_STS_NOSPC) {
		dstb_node_filled(node, extent, data);
		return;
	}
	scnprintf(reason, sizeof(reason), "%s failed (%s)", what,
		  dstb_strerror(blk_status_to_errno(status)));
	dstb_node_failed(node, extent, reason);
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
	report_error(node, DSTB_NO_EXTENT, status, what, false);
}

/**
 * dstb_node_data_error() - like dstb_node_error(), for a write to a slot that an extent has
 * @node:	the node
 * @extent:	that extent; DSTB_NO_EXTENT will do if another holder has the data
 * @status:	the error
 * @what:	names the I/O in the message for the user
 *
 * Context: any.
 */
void dstb_node_data_error(struct dstb_node *node, u32 extent, blk_status_t status,
			  const char *what)
{
	report_error(node, extent, status, what, true);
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
	return dstb_ask_io_error(&node->set->binding, question);
}
