// SPDX-License-Identifier: GPL-2.0
/*
 * Decides which nodes trail, so that no request waits for them. The policy chooses, and the
 * recovery core has the last word.
 *
 * A node begins to trail by leaving as if it were lost. It returns at once, with a backlog and a
 * resync of what it has missed. That resync does not end while the node trails.
 */
#include <linux/delay.h>

#include "members/members.h"
#include "node/account.h"
#include "policy/recovery.h"

#define SLOW_NS		(10 * NSEC_PER_MSEC)	/* writes that take less never count as slow */
#define SLOWER		8			/* nor do those within this factor of the others */
#define STALL_NS	(500 * NSEC_PER_MSEC)	/* a single request counts after so long */
#define CAUGHT_UP_MS	200			/* a slow node returns with a lag below this */
#define LEAST_MS	10000U			/* it trails so long; each relapse doubles that */
#define DOUBLINGS	6U
#define FORGIVEN	(600 * HZ)		/* relapses are forgotten after so long */
#define CATCH_UP	(3 * HZ / 2)	/* requests wait so long for a backlog at first */
#define MAX_REPEATED	(16U << 11)	/* sectors in the resync of a copy that begins to trail */
#define FORGETTING	(30 * HZ)	/* it waits so long for fewer */
#define SETTLE		(5 * HZ)		/* between records that only store receipts */

static const char *const reasons[] = {
	[DSTB_TRAIL_SLOW] = "it is slow, so writes do not wait for it",
	[DSTB_TRAIL_ASYNC] = "it is an asynchronous copy",
};

/* ---- the decision ---- */

/*
 * Returns the whole jiffies for which a node has kept a request waiting. A long queue does not
 * count while the node answers, and its oldest request changes.
 */
static unsigned long measure_wait(struct dstb_node *node)
{
	const struct dstb_node_health *health = &node->health;
	unsigned long since = READ_ONCE(health->answered), waited;
	struct dstb_oldest oldest = {};

	scoped_guard(rcu)
		READ_ONCE(node->ops)->oldest(node, &oldest);
	if (!READ_ONCE(node->ready) && READ_ONCE(node->pending.nr))
		since = READ_ONCE(health->absent_since);
	else if (!oldest.nr)
		return 0;
	else if (time_after(oldest.sent, since) ||
		 (oldest.sent == health->oldest.sent && oldest.nr >= health->oldest.nr))
		since = oldest.sent;
	waited = jiffies - since;
	return waited ? waited - 1 : 0;
}

/* Returns the delay of the second fastest other copy, or of the only one. */
static u64 others_delay(const struct dstb_node *node)
{
	u64 least = U64_MAX, second = U64_MAX, delay;
	const struct dstb_node *other;
	u32 i;

	for (i = 0; i < node->set->nr_data; i++) {
		other = node->set->nodes[i];
		if (other == node || !READ_ONCE(other->ready) || !dstb_node_in_sync(other))
			continue;
		delay = max(dstb_node_write_latency(other), other->trail.waiting_ns);
		second = min(second, max(least, delay));
		least = min(least, delay);
	}
	return second != U64_MAX ? second : least != U64_MAX ? least : 0;
}

/* An operator or a policy may have said how long to wait for a node that does not answer. */
static bool has_own_grace(struct dstb_node_set *set)
{
	return dstb_grace_ms(set) !=
	       dstb_settings_grace_ms(DST_GRACE_DEFAULT, set->map.geo.copies) ||
	       dstb_policy_has(&set->binding, node_event);
}

static bool is_slow(struct dstb_node *node, const struct dstb_trail *question)
{
	const struct dstb_node_trail *trail = &node->trail;
	u64 limit = max_t(u64, SLOW_NS, SLOWER * question->others_ns), delay = question->write_ns;

	/* No write waits for a node without extents. */
	if (!READ_ONCE(node->set->map.used[node->index]))
		return false;
	if (question->waiting_ns >= STALL_NS && !has_own_grace(node->set))
		delay = max(delay, question->waiting_ns);
	if (trail->verdict != DSTB_TRAIL_SLOW)
		return delay > limit && (READ_ONCE(node->ready) || dstb_node_in_sync(node));
	return delay > limit / 2 || question->lag_ms > CAUGHT_UP_MS ||
	       question->trailing_ms < LEAST_MS << min(trail->times - 1, DOUBLINGS);
}

/*
 * A node must not trail only because the nodes that it replaces still count as copies. That also
 * holds after its resync, until they are removed. Needs the lock of the node set.
 */
static u32 count_predecessors(const struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	u32 nr = 0, i;

	for (i = 0; i < set->nr_data; i++)
		nr += i != node->index && set->nodes[i]->config.leaving &&
		      dstb_node_in_sync(set->nodes[i]) &&
		      (READ_ONCE(node->sync.newcomer) ||
		       dstb_nodes_have_data(set, i, DSTB_LINK_READY, set->map.geo.copies));
	return nr;
}

/*
 * A copy in sync is not whole for a while when it begins to trail. So that waits while another copy
 * is not whole either, and for a while if the resync would be long. Needs the lock of the node set.
 */
static bool is_bad_time(const struct dstb_node *node)
{
	const struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	const struct dstb_node *other;
	const unsigned long *missed;
	u32 i;

	if (node->trail.verdict || !node->ready || !dstb_node_in_sync(node))
		return false;
	for (i = 0; i < node->set->nr_data; i++) {
		other = node->set->nodes[i];
		if (other->up && !other->trail.verdict && node->set->map.used[i] &&
		    dstb_node_has_mark(other, DSTB_MARK_INCONSISTENT))
			return true;
	}
	guard(rcu)(); /* resize.c replaces the bitmaps */
	missed = READ_ONCE(node->sync.missed);
	return missed && jiffies - node->trail.since < FORGETTING &&
	       (u64)bitmap_weight_and(missed, wi->bits, wi->nr_regions) << wi->shift > MAX_REPEATED;
}

/*
 * No move trades a copy in sync for one that trails, and a distant node never gets fast. So a slow
 * node that has held up the operator's pass stays in sync while that runs, unless it hangs.
 */
static bool pass_needs(struct dstb_node *node)
{
	u32 mode = READ_ONCE(dstb_members_of(node->set)->super->mode);

	if (!(mode & DST_DISK_MOVING) || dstb_setting(node->set, DST_SET_PAUSED))
		WRITE_ONCE(node->trail.holds_pass, false);
	return READ_ONCE(node->trail.holds_pass) && node->trail.waiting_ns < STALL_NS;
}

/*
 * If the network card of the primary is bad, the copies of all other machines look slow. So one of
 * them stays in sync, or no standby could take over. Needs the lock of the node set.
 */
static bool failover_needs(const struct dstb_node *node)
{
	const struct dstb_node_set *set = node->set;
	bool lost[DSTB_MAX_NODES];
	u32 i;

	if (!READ_ONCE(set->client.failover_ms) || node->disk.here)
		return false;
	for (i = 0; i < set->nr_nodes; i++)
		lost[i] = set->nodes[i]->disk.here || i == node->index;
	return !dstb_core_keeps_data(set->core, lost, DSTB_OTHERS_READY, 1);
}

static enum dstb_trail_verdict decide(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	u64 since_ms = jiffies64_to_msecs(jiffies - node->trail.since);
	struct dstb_trail question = {
		.node = node->index, .nr_nodes = set->nr_nodes,
		.write_ns = dstb_node_write_latency(node), .waiting_ns = node->trail.waiting_ns,
		.others_ns = others_delay(node),
		.backlog = READ_ONCE(node->backlog.bytes), .lag_ms = dstb_backlog_lag_ms(node),
		.trailing_ms = node->trail.verdict ? clamp_t(u64, since_ms, 1, U32_MAX) : 0,
		.limit = DSTB_BACKLOG_DEFAULT, .copies = 2,
	};
	enum dstb_trail_verdict verdict;

	question.slow = is_slow(node, &question);
	verdict = dstb_ask_trail(&set->binding, &question);
	if (pass_needs(node) && verdict == DSTB_TRAIL_SLOW)
		verdict = DSTB_TRAIL_NO;
	/* A node that is to catch up keeps its terms, or its backlog could overflow just then. */
	if (verdict || !dstb_node_trails(node)) {
		WRITE_ONCE(node->backlog.limit, question.limit);
		WRITE_ONCE(node->backlog.slows, verdict == DSTB_TRAIL_ASYNC && !question.resync);
	}
	spin_lock_irq(&set->lock);
	if (verdict == DSTB_TRAIL_SLOW && failover_needs(node))
		verdict = DSTB_TRAIL_NO;
	if (verdict == DSTB_TRAIL_SLOW)
		question.copies += count_predecessors(node);
	if (verdict == DSTB_TRAIL_ASYNC && is_bad_time(node))
		verdict = DSTB_TRAIL_NO;
	if (verdict && (dstb_members_of(set)->trail_bans ||
			!dstb_core_may_trail(set->core, node->index, question.copies)))
		verdict = DSTB_TRAIL_NO;
	spin_unlock_irq(&set->lock);
	return verdict;
}

static void note_verdict(struct dstb_node *node, enum dstb_trail_verdict verdict)
{
	struct dstb_node_trail *trail = &node->trail;

	if (verdict == trail->verdict)
		return;
	if (!trail->verdict && jiffies - trail->since > FORGIVEN)
		trail->times = 0;
	trail->times += verdict == DSTB_TRAIL_SLOW;
	trail->since = jiffies;
	WRITE_ONCE(trail->verdict, verdict);
	node->set->ops->changed(node->set);
}

/* Forgets that a node was slow, because it has a new disk. Its link is down. Process context. */
void dstb_trail_forget(struct dstb_node *node)
{
	struct dstb_stopwatch *watch = node->timing.stopwatches;

	guard(mutex)(&node->set->nodes_lock);
	for (; watch < node->timing.stopwatches + ARRAY_SIZE(node->timing.stopwatches); watch++) {
		WRITE_ONCE(watch->mean_ns, 0);
		watch->last_ns = 0;
	}
	if (node->trail.verdict == DSTB_TRAIL_SLOW)
		note_verdict(node, DSTB_TRAIL_NO);
	node->trail.times = 0;
}

static void stop_waiting_for(struct dstb_node *node)
{
	const struct dstb_node_ops *ops = READ_ONCE(node->ops);
	const char *why = reasons[node->trail.verdict];
	bool up = READ_ONCE(node->up);

	if (up)
		dstb_node_link_down(node, DSTB_ON_TRAIL, why);
	dstb_node_give_up(node, false);
	if (up && ops->abort && dstb_node_busy(node))
		ops->abort(node, why);
}

/**
 * dstb_trail_watch() - ask which nodes are to trail, and stop waiting for them
 * @members:	the membership of the volume
 *
 * Context: the watch; sleeps, but does not wait for I/O.
 */
void dstb_trail_watch(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	struct dstb_node *node;
	u32 i;

	guard(mutex)(&set->nodes_lock);
	for (i = 0; i < set->nr_data && set->nr_data > 1; i++)
		set->nodes[i]->trail.waiting_ns = jiffies_to_nsecs(measure_wait(set->nodes[i]));
	for (i = 0; i < set->nr_data && set->nr_data > 1 && !READ_ONCE(set->client.dead); i++) {
		node = set->nodes[i];
		note_verdict(node, decide(node));
		dstb_backlog_watch(node);
		if (READ_ONCE(node->backlog.mode) == DSTB_BACKLOG_ON)
			dstb_meta_now(&members->trail_work);
		else if (node->trail.verdict && !dstb_node_trails(node) &&
			 dstb_node_is_awaited(node))
			stop_waiting_for(node);
	}
}

/* A node that has just caught up is syncing for a moment. */
static bool is_any_catching_up(struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (READ_ONCE(node->data_state) == DSTB_DATA_SYNCING &&
		    !dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT))
			return true;
	return false;
}

/* Lets no node begin or go on to trail, until dstb_trail_allow(). May sleep. */
void dstb_trail_ban(struct dstb_members *members)
{
	guard(mutex)(&members->set->nodes_lock);
	members->trail_bans++;
}

/* Ends one dstb_trail_ban(). May sleep. */
void dstb_trail_allow(struct dstb_members *members)
{
	guard(mutex)(&members->set->nodes_lock);
	members->trail_bans--;
}

/* After dstb_trail_ban(), waits some seconds at most until the nodes that trailed are in sync. */
void dstb_trail_wait(struct dstb_members *members)
{
	unsigned long end = jiffies + 4 * CATCH_UP;

	while (is_any_catching_up(members->set) && time_before(jiffies, end))
		msleep(100);
}

/* ---- nodes that trail ---- */

/* Each try adds a receipt, which a very slow disk may not even end in time. So they get longer. */
static bool catch_up(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);

	if (!dstb_backlog_drain(node, CATCH_UP << min(node->trail.tries++, DOUBLINGS)))
		return false;
	spin_lock_irq(&node->set->lock);
	if (node->ready)
		dstb_events_post(&node->events, DSTB_ON_SYNCING, "it has caught up");
	spin_unlock_irq(&node->set->lock);
	dstb_resync_kick(members->sync);
	dstb_nodes_kick_commit(node->set);
	return true;
}

/**
 * dstb_trail_end_all() - let all nodes that trail catch up, because a commit needs their votes
 * @members:	the membership of the volume
 *
 * Context: the volume's meta_wq; sleeps for 1.5 s for each node, and up to 96 s at later tries.
 * Return: true if any node has caught up.
 */
bool dstb_trail_end_all(struct dstb_members *members)
{
	bool any = false;
	u32 i;

	for (i = 0; i < members->set->nr_data; i++)
		if (READ_ONCE(members->set->nodes[i]->backlog.mode) == DSTB_BACKLOG_ON)
			any |= catch_up(members->set->nodes[i]);
	return any;
}

/**
 * dstb_trail_stop() - let a node catch up if it trails, because the volume stops
 * @node:	the node, after dstb_trail_ban(); no request or resync runs
 *
 * Context: process; sleeps for up to ten seconds.
 * Return: true if it has trailed, so that a commit must follow.
 */
bool dstb_trail_stop(struct dstb_node *node)
{
	if (READ_ONCE(node->backlog.mode) != DSTB_BACKLOG_ON)
		return false;
	if (!dstb_backlog_drain(node, 10 * HZ))
		dstb_node_link_down(node, DSTB_ON_TRAIL, "it could not catch up in time");
	return true;
}

static void record_receipt(struct dstb_node *node)
{
	node->trail.recorded = jiffies;
	dstb_description_renew(dstb_members_of(node->set));
}

/* Bits can be cleared only after a new stamp, a receipt for it, and a record with that receipt. */
static void settle(struct dstb_node *node)
{
	struct dstb_members *members = dstb_members_of(node->set);
	struct dstb_core *core = node->set->core;
	u64 settled, confirmed;

	if (xa_empty(&node->backlog.regions))
		return;
	spin_lock_irq(&node->set->lock);
	settled = dstb_core_settled_stamp(core, node->index);
	confirmed = core->members[node->index].stamp;
	spin_unlock_irq(&node->set->lock);
	dstb_write_intent_sweep(members->wi);
	if (!dstb_unsettled_prune(node, settled))
		return;
	if (confirmed == settled && settled == core->stamp)
		WRITE_ONCE(members->wi->unstamped, true);
	if (confirmed == settled || time_before(jiffies, node->trail.recorded + SETTLE))
		return;
	record_receipt(node);
}

/* A receipt is a flush, so it is asked for only if it tells something new, or tests a slow disk. */
static void ask_receipt(struct dstb_node *node)
{
	bool probe = node->trail.verdict == DSTB_TRAIL_SLOW && !READ_ONCE(node->backlog.bytes);
	struct dstb_receipt receipt, *last = &node->trail.asked;
	bool news, whole;

	spin_lock_irq(&node->set->lock);
	receipt = dstb_core_receipt(node->set->core, node->index);
	news = dstb_gen_before(last->gen, receipt.gen) || last->stamp != receipt.stamp ||
	       last->whole != receipt.whole;
	if (probe)
		node->heartbeat.due = jiffies;
	whole = node->ready && READ_ONCE(node->backlog.whole) &&
		READ_ONCE(node->state) != DST_NODE_STATE_TRAILING;
	if (whole)
		dstb_events_post(&node->events, DSTB_ON_TRAILING,
				 reasons[node->trail.verdict] ?: "");
	spin_unlock_irq(&node->set->lock);
	/* A node that it replaces is removed after a commit. */
	if (whole)
		record_receipt(node);
	if ((news || probe) && dstb_backlog_ask_receipt(node))
		*last = receipt;
}

void dstb_trail_work_fn(void *arg)
{
	struct dstb_members *members = arg;
	struct dstb_node *node;
	u32 i;

	for (i = 0; i < members->set->nr_data; i++) {
		node = members->set->nodes[i];
		if (READ_ONCE(node->backlog.mode) != DSTB_BACKLOG_ON)
			continue;
		if (!READ_ONCE(node->trail.verdict)) {
			catch_up(node);
			continue;
		}
		node->trail.tries = 0;
		ask_receipt(node);
		settle(node);
		/* It may have skipped writes since its resync last looked. */
		if (dstb_node_has_mark(node, DSTB_MARK_INCONSISTENT))
			dstb_resync_kick(members->sync);
	}
}

/**
 * dstb_trail_link_up() - let a node trail if it is meant to
 * @node:	the node, whose link has just come up
 *
 * Context: the volume's meta_wq, with the lock of the node set.
 */
void dstb_trail_link_up(struct dstb_node *node)
{
	bool wanted = READ_ONCE(node->trail.verdict);

	node->trail.asked = (struct dstb_receipt) {};
	node->trail.recorded = jiffies - SETTLE;
	node->trail.tries = 0;
	dstb_backlog_open(node, wanted && dstb_core_trail(node->set->core, node->index));
}
