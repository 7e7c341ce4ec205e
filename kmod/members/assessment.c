// SPDX-License-Identifier: GPL-2.0
/*
 * Gives each node its verdict: measures it, asks the built-in rules (policy/assess.c) and then the
 * policy, and checks that the volume can do without it.
 *
 * A slow node is given up as if it were lost. It connects again at once, so it still votes. But its
 * resync waits, so its copy stays whole. Heartbeats show when it is fast again.
 */
#include "members/members.h"
#include "node/account.h"
#include "policy/recovery.h"

#define STALL_MS	2000	/* a node that is lost for so long has stalled writes */
#define QUIET_MS	1300	/* a target that works answers a PING each second */
#define FAULTY_NS	(100 * NSEC_PER_MSEC)	/* no healthy disk needs so long for a test write */

/* ---- the figures ---- */

/* Returns for how long the volume has been waiting for the node to return, or 0. */
static u32 lost_ms(const struct dstb_node *node)
{
	/* A witness that was given up is in sync again a moment before it is ready. */
	if (!dstb_life_is_awaited(node) || (node->config.witness && dstb_node_is_up(node)))
		return 0;
	return jiffies_to_msecs(jiffies - READ_ONCE(node->health.absent_since));
}

/* A request that was sent in the last jiffy may have taken no time. */
static u64 waiting_ns(const struct dstb_node *node)
{
	u64 ms = node->ep->progress.oldest.nr ? READ_ONCE(node->ep->progress.waited_ms) : 0;

	if (READ_ONCE(node->ep->parked))
		ms = max_t(u64, ms, lost_ms(node));
	return ms > jiffies_to_msecs(1) ? ms * NSEC_PER_MSEC : 0;
}

/* Returns true if @other was written later than the node, or at most a second earlier. */
static bool shares_load(const struct dstb_node *node, const struct dstb_node *other)
{
	return time_after_eq(READ_ONCE(other->ep->timing.written) + HZ,
			     READ_ONCE(node->ep->timing.written));
}

/* Returns the delay of the second fastest other copy, or of the only one. @busy: skip idle ones. */
static u64 second_fastest(const struct dstb_node *node, bool busy)
{
	u64 least = U64_MAX, second = U64_MAX, delay;
	const struct dstb_node *other;
	u32 i;

	for (i = 0; i < node->set->nr_data; i++) {
		other = node->set->nodes[i];
		if (other == node || !dstb_node_serves_all(other) ||
		    (busy && !shares_load(node, other)))
			continue;
		delay = max(dstb_endpoint_write_latency(other->ep), waiting_ns(other));
		second = min(second, max(least, delay));
		least = min(least, delay);
	}
	return second != U64_MAX ? second : least != U64_MAX ? least : 0;
}

/* An idle disk looks fast, whatever it would do under load. Its figure may also be old. */
static u64 others_delay(const struct dstb_node *node)
{
	return max(second_fastest(node, false), second_fastest(node, true));
}

static bool holds_up_requests(const struct dstb_node *node)
{
	return dstb_counts_have_foreground(node->ep->stats.counts) ||
	       dstb_io_has_waiters(dstb_members_of(node->set)->path);
}

/* The rate() of the endpoints of a volume. */
u32 dstb_assessment_rate_sample(const struct dstb_leg *leg)
{
	return dstb_node_rate_sample(leg) |
	       (holds_up_requests(leg->node) ? DSTB_SAMPLE_USER_WAITED : 0);
}

/* Returns true if writes wait for seconds, only because of this node. */
static bool stalls(const struct dstb_node *node, u32 silent_ms)
{
	u32 limit = max(dstb_nodes_patience_ms(node->set) / 2, DSTB_SILENT_MS);

	if (dstb_node_is_ready(node) ? silent_ms < limit : !lost_ms(node))
		return false;
	return (dstb_node_is_ready(node) || node->health.assessment.history.stalls ||
		lost_ms(node) >= STALL_MS) &&
	       dstb_core_is_spare(node->set->core, node->index, DSTB_OTHERS_READY);
}

/* Returns true if the node is out of service, and has not been assessed since it left. */
static bool has_just_left(const struct dstb_node *node)
{
	return !dstb_node_is_ready(node) && node->health.assessment.assessed &&
	       time_after_eq(node->health.absent_since, node->health.assessment.assessed);
}

static u32 silence_of(const struct dstb_node *node)
{
	return max(READ_ONCE(node->ep->progress.silent_ms), dstb_endpoint_quiet_ms(node->ep));
}

/*
 * A node in service is blamed only for what requests wait for. Otherwise a scrub of any volume
 * would make it slow, by filling its link. A node that gets no writes is assessed by its
 * heartbeats.
 */
static struct dstb_assess measure(const struct dstb_node *node)
{
	bool tested = !dstb_node_is_awaited(node), waits = tested || holds_up_requests(node);
	u64 write_ns = dstb_endpoint_write_latency(node->ep);
	u64 user_wait_ns = dstb_endpoint_take_delay(node->ep, waits);
	const struct dstb_node_set *set = node->set;
	u32 silent_ms = silence_of(node);
	struct dstb_assess figures = {
		.node = node->index,
		.nr_nodes = set->nr_nodes,
		.verdict = node->health.assessment.verdict,
		.write_ns = write_ns,
		.delay_ns = tested ? write_ns : user_wait_ns,
		.waiting_ns = waits ? waiting_ns(node) : 0,
		.others_ns = others_delay(node),
		.wants_replacement = node->health.assessment.wants_replacement,
		.errors = atomic64_read(&node->ep->stats.errors) -
			  node->health.assessment.ignored_errors,
	};

	lockdep_assert_held(&set->lock);
	if (dstb_node_is_ready(node) ||
	    (dstb_node_is_up(node) && silent_ms < DSTB_SILENT_MS && !has_just_left(node)))
		figures.flags |= DSTB_ASSESS_CONNECTED;
	if (dstb_node_is_ready(node))
		figures.flags |= DSTB_ASSESS_SERVES;
	if (set->map.used[node->index])
		figures.flags |= DSTB_ASSESS_HOLDS;
	if (dstb_node_in_sync(node) || dstb_core_is_old_copy(set->core, node->index))
		figures.flags |= DSTB_ASSESS_WHOLE;
	if (!dstb_node_is_up(node) || dstb_endpoint_quiet_ms(node->ep) >= QUIET_MS)
		figures.flags |= DSTB_ASSESS_UNREACHABLE;
	if (stalls(node, waits ? silent_ms : 0))
		figures.flags |= DSTB_ASSESS_STALLS;
	return figures;
}

/* ---- what the volume needs ---- */

/*
 * Returns true if the operator's pass, or the removal of another node, needs this node. Neither may
 * wait until it is fast, because a distant node never is.
 */
static bool change_needs(const struct dstb_node *node)
{
	const struct dstb_node_set *set = node->set;
	u32 i;

	if (READ_ONCE(node->health.assessment.holds_pass))
		return true;
	if (node->config.leaving || dstb_members_of(set)->super->nodes[node->index].excused)
		return false;
	for (i = 0; i < set->nr_data; i++)
		if (set->nodes[i]->config.leaving && dstb_node_in_sync(set->nodes[i]))
			return true;
	return false;
}

static bool is_prompt_copy(const struct dstb_node *node)
{
	return !node->config.witness && dstb_node_serves_all(node) &&
	       !node->health.assessment.history.slow_ms;
}

/*
 * If the network card of the primary is bad, the copies of all other machines look slow. Then one
 * of them stays in sync, or no standby could take over.
 */
static bool failover_needs(const struct dstb_node *node, enum dstb_others others)
{
	const struct dstb_node_set *set = node->set;
	const struct dstb_node *other;
	bool lost[DSTB_MAX_NODES];
	u32 i;

	if (!READ_ONCE(set->client.failover_ms) || node->disk.here)
		return false;
	for (i = 0; i < set->nr_nodes; i++) {
		other = set->nodes[i];
		lost[i] = other->disk.here || other == node;
		if (!lost[i] && other->disk.machine != node->disk.machine && is_prompt_copy(other))
			return false;
	}
	return !dstb_core_keeps_data(set->core, lost, others, 1);
}

static u32 unheard_ms(const struct dstb_node *node)
{
	return dstb_node_is_up(node) ? dstb_endpoint_quiet_ms(node->ep) : lost_ms(node);
}

/*
 * Returns true if a node answers no PING, and a witness on a third machine has answered since
 * requests began to wait. Then the primary's own link works, and the commit has a quorum. Silence
 * proves nothing on a link that loses packets. An operator can turn this off with --grace.
 */
static bool is_gone(const struct dstb_node *node, const struct dstb_assess *figures)
{
	u64 since_ms = min_t(u64, div_u64(figures->waiting_ns, NSEC_PER_MSEC) * 9 / 10, QUIET_MS);
	const struct dstb_node *other;
	u32 i;

	if (unheard_ms(node) < QUIET_MS || !dstb_node_is_awaited(node) || node->disk.here ||
	    node->health.assessment.packet_loss ||
	    dstb_setting(node->set, DST_SET_GRACE_MS) != DST_GRACE_DEFAULT)
		return false;
	for (i = node->set->nr_data; i < node->set->nr_nodes; i++) {
		other = node->set->nodes[i];
		if (!other->disk.here && other->disk.machine != node->disk.machine &&
		    dstb_node_is_up(other) && dstb_endpoint_quiet_ms(other->ep) < since_ms)
			return true;
	}
	return false;
}

/*
 * Returns true if a slow node must be in service. The resync of a slow node is costly. So a node
 * that is out of service is not needed just because another one is reconnecting.
 */
static bool is_needed(const struct dstb_node *node, const struct dstb_assess *figures)
{
	enum dstb_others others = DSTB_OTHERS_EXPECTED;
	const struct dstb_node_set *set = node->set;

	lockdep_assert_held(&set->lock);
	if (dstb_node_is_awaited(node)) {
		if (dstb_members_of(set)->write_behind_forbidden ||
		    !dstb_core_has_prompt_quorum(set->core, node->index))
			return true;
		others = DSTB_OTHERS_READY;
	}
	if (figures->copies && figures->copies <= DSTB_ASSESS_COPIES && is_gone(node, figures))
		return !dstb_core_has_other_copies(set->core, node->index, 1, others);
	return !figures->copies || failover_needs(node, others) ||
	       !dstb_core_has_other_copies(set->core, node->index, figures->copies, others) ||
	       (change_needs(node) && !dstb_assess_hangs(figures));
}

/* ---- the verdict ---- */

static void assess(struct dstb_node *node)
{
	struct dstb_node_assessment *assessment = &node->health.assessment;
	struct dstb_node_set *set = node->set;
	unsigned long now = jiffies ?: 1;
	enum dstb_assess_verdict verdict;
	struct dstb_assess figures;
	bool waited;

	spin_lock_irq(&set->lock);
	figures = measure(node);
	assessment->packet_loss = dstb_endpoint_packet_loss(node->ep, assessment->packet_loss);
	dstb_assess_note_machine(&assessment->history, READ_ONCE(node->ep->disk.target.machine_id));
	dstb_assess_propose(&assessment->history, &figures,
			    assessment->assessed ? jiffies_to_msecs(now - assessment->assessed) :
						   0);
	spin_unlock_irq(&set->lock);
	verdict = dstb_ask_assess(&set->binding, &figures);

	guard(spinlock_irq)(&set->lock);
	verdict = dstb_assess_settle(&assessment->history, &figures, verdict,
				     verdict == DSTB_ASSESS_SLOW && is_needed(node, &figures));
	waited = assessment->in_hold_down || !assessment->assessed || has_just_left(node);
	WRITE_ONCE(assessment->verdict, verdict);
	WRITE_ONCE(assessment->wants_replacement, figures.wants_replacement);
	WRITE_ONCE(assessment->slows_writes,
		   dstb_node_in_sync(node) && dstb_assess_stays_slow(&assessment->history));
	assessment->assessed = now;
	assessment->in_hold_down = verdict == DSTB_ASSESS_SLOW ||
		(verdict == DSTB_ASSESS_FLAPS && figures.steady_ms < figures.hold_down_ms);
	if (verdict == DSTB_ASSESS_SLOW)
		node->heartbeat.due = jiffies;
	if (dstb_node_waits_to_join(node) &&
	    ((waited && !assessment->in_hold_down) || verdict != figures.verdict))
		dstb_nodes_kick_commit(set);
}

static void reset_history(struct dstb_node *node)
{
	struct dstb_node_assessment *assessment = &node->health.assessment;

	lockdep_assert_held(&node->set->lock);
	if (dstb_node_waits_to_join(node) && (assessment->verdict || !assessment->assessed))
		dstb_nodes_kick_commit(node->set);
	WRITE_ONCE(assessment->verdict, DSTB_ASSESS_WAIT);
	WRITE_ONCE(assessment->wants_replacement, false);
	WRITE_ONCE(assessment->slows_writes, false);
	assessment->ignored_errors = atomic64_read(&node->ep->stats.errors);
	assessment->in_hold_down = false;
	assessment->assessed = jiffies ?: 1;
}

/* Returns true if the test writes of an asynchronous copy are fast, apart from its distance. */
static bool passes_tests(struct dstb_node *node)
{
	return dstb_node_is_up(node) && dstb_backlog_lag_ms(node) < STALL_MS &&
	       dstb_endpoint_write_latency(node->ep) <
	       FAULTY_NS + 2 * READ_ONCE(node->ep->timing.best_trip_ns);
}

/*
 * Writes wait for an asynchronous copy only while its backlog is full. If that drains far too
 * slowly, the copy is given up like any slow one. Its resync waits, so it stays whole.
 */
static void assess_asynchronous(struct dstb_node *node)
{
	struct dstb_node_assessment *assessment = &node->health.assessment;
	enum dstb_drain_rate rate = dstb_backlog_measure(node);
	bool passes = passes_tests(node), away;

	guard(spinlock_irq)(&node->set->lock);
	away = assessment->verdict == DSTB_ASSESS_SLOW;
	if (!dstb_assess_asynchronous(&assessment->history, away, rate == DSTB_DRAIN_FAULTY, passes,
				      jiffies_to_msecs(jiffies -
						       (assessment->assessed ?: jiffies)))) {
		reset_history(node);
		WRITE_ONCE(assessment->slows_writes, rate == DSTB_DRAIN_SLOW);
		return;
	}
	WRITE_ONCE(assessment->verdict, DSTB_ASSESS_SLOW);
	assessment->in_hold_down = true;
	assessment->assessed = jiffies ?: 1;
	node->heartbeat.due = jiffies;
}

/* A disk that hangs may be assessed as slow before its timeout. Show the operator that it hangs. */
static void give_up_slow(struct dstb_node *node)
{
	char reason[64] = "it is slow, so writes do not wait for it";
	u32 silent_ms = silence_of(node);

	if (silent_ms >= DSTB_SILENT_MS)
		scnprintf(reason, sizeof(reason), "no answer for %u s", silent_ms / 1000);
	dstb_member_set_aside(node, reason);
}

/* While requests wait for a node, the watch looks closely as soon as its PING is overdue. */
static unsigned long next_look(const struct dstb_node *node)
{
	u32 ms = unheard_ms(node);

	if (!waiting_ns(node) || !dstb_node_is_awaited(node) || ms >= 2 * QUIET_MS)
		return HZ;
	return ms < QUIET_MS ? msecs_to_jiffies(QUIET_MS - ms) + 1 : HZ / 10;
}

/**
 * dstb_assessment_watch() - assess the nodes with data, and give the slow ones up
 * @members:	the membership of the volume
 *
 * Context: the watch; sleeps, but does not wait for I/O.
 * Return: the jiffies until it should be called again.
 */
unsigned long dstb_assessment_watch(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	unsigned long delay = HZ;
	struct dstb_node *node;
	u32 i;

	guard(mutex)(&set->nodes_lock);
	for (i = 0; i < set->nr_data && !READ_ONCE(set->client.dead); i++) {
		node = set->nodes[i];
		if (!dstb_pass_is_ordered(members) || dstb_setting(set, DST_SET_PAUSED))
			WRITE_ONCE(node->health.assessment.holds_pass, false);
		if (node->write_behind.verdict || READ_ONCE(node->backlog.mode) == DSTB_BACKLOG_ON)
			assess_asynchronous(node);
		else
			assess(node);
		if (dstb_node_is_slow(node) && dstb_node_is_awaited(node))
			give_up_slow(node);
		delay = min(delay, next_look(node));
	}
	return delay;
}

/**
 * dstb_assessment_delays_resync() - ask whether a node must first show that it is steady
 * @node:	a node whose link is up
 *
 * During an assembly there is no verdict yet. The times of the assembly's own writes decide then.
 *
 * Context: with the lock of the node set.
 * Return: true if its resync must wait. Not if writes wait for more copies anyway.
 */
bool dstb_assessment_delays_resync(const struct dstb_node *node)
{
	struct dstb_assess figures;

	if (node->config.witness || dstb_io_lacks_copies(dstb_members_of(node->set)->path))
		return false;
	if (node->health.assessment.assessed ||
	    !dstb_core_is_old_copy(node->set->core, node->index))
		return node->health.assessment.in_hold_down ||
		       (dstb_node_flaps(node) && has_just_left(node));
	figures = measure(node);
	return dstb_assess_is_slow(&figures);
}

/*
 * Clears wants_replacement, because a new policy would not withdraw what the old one has set. Needs
 * set->nodes_lock.
 */
void dstb_assessment_new_policy(struct dstb_node_set *set)
{
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++)
		WRITE_ONCE(set->nodes[i]->health.assessment.wants_replacement, false);
}

/**
 * dstb_assessment_reset() - forget the history of a node that is resumed, or gets a new disk
 * @node:	the node
 *
 * Context: process; takes set->nodes_lock.
 */
void dstb_assessment_reset(struct dstb_node *node)
{
	guard(mutex)(&node->set->nodes_lock);
	dstb_endpoint_set_write_latency(node->ep, 0);
	guard(spinlock_irq)(&node->set->lock);
	node->health.assessment.history = (struct dstb_fault_history) {};
	reset_history(node);
}
