// SPDX-License-Identifier: GPL-2.0
/*
 * The watch runs once a second. It renews the lease for reads, looks for silent nodes, assesses all
 * nodes, asks which of them are to be write-behind, sends the regular heartbeats, and times a
 * quiesce.
 *
 * A target answers a PING only while the session is valid. So an answer proves that no other writer
 * had claimed that node when the PING was sent (Gray and Cheriton, "Leases", 1989).
 */
#include <linux/delay.h>
#include <linux/sched/signal.h>

#include "members/members.h"

#define LEASE_MS	5000	/* below DST_WIRE_LEASE_MS, because clocks differ */
#define COMMAND_MS	30000	/* for which a command waits for a last copy that is silent */
#define OBSTRUCTS	2	/* rounds of the watch in which no extent is unlocked */
#define PATIENT		(600 * HZ)	/* after the volume has needed a slow sector of a disk */
#define RETRY_FAILED	(10 * HZ)

/* Returns the jiffies since the target last confirmed the session; 0 for a local disk. */
static unsigned long unheard(const struct dstb_node *node, unsigned long now)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(node->ep->ops);
	unsigned long heard = ops->heard ? ops->heard(node->ep) : now;

	return time_before(heard, now) ? now - heard : 0;
}

/* Extends the lease as far as the answers of the nodes allow. Needs process context. */
void dstb_lease_renew(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	unsigned long lease = msecs_to_jiffies(LEASE_MS), now = jiffies, age;
	bool renewed[DSTB_MAX_MEMBERS] = {};
	u32 i;

	spin_lock_irq(&set->lock);
	for (age = 0; age < lease; age += HZ / 4) {
		for (i = 0; i < set->nr_nodes; i++)
			renewed[i] = dstb_node_is_up(set->nodes[i]) &&
				     unheard(set->nodes[i], now) <= age;
		if (dstb_core_has_lease(set->core, renewed))
			break;
	}
	WRITE_ONCE(members->path->lease_end, now - age + lease);
	spin_unlock_irq(&set->lock);
}

/* Sleeps until the lease of an earlier writer has ended. */
void dstb_lease_wait(void)
{
	msleep(DST_WIRE_LEASE_MS);
}

/* ---- failover ---- */

/* A node that was accepted comes up on the meta_wq, which may wait for a node that has died. */
static bool has_answered(const struct dstb_node *node)
{
	return dstb_node_is_up(node) || READ_ONCE(node->life->entering);
}

/**
 * dstb_watch_last_contact() - find out when a quorum has last answered
 * @members:	the membership of the volume
 * @time:	gets the jiffies
 *
 * Unlike for the lease, any answer counts: on a full link, a PING waits behind the data.
 *
 * Context: process.
 * Return: false if that was more than a lease ago, or if these nodes are no longer up.
 */
bool dstb_watch_last_contact(struct dstb_members *members, unsigned long *time)
{
	unsigned long limit = msecs_to_jiffies(LEASE_MS), age;
	struct dstb_node_set *set = members->set;
	bool answered[DSTB_MAX_MEMBERS] = {};
	u32 i;

	spin_lock_irq(&set->lock);
	for (age = 0; age < limit; age += HZ / 4) {
		for (i = 0; i < set->nr_nodes; i++)
			answered[i] = has_answered(set->nodes[i]) &&
				      dstb_endpoint_quiet_ms(set->nodes[i]->ep) <=
				      jiffies_to_msecs(age);
		if (dstb_core_has_lease(set->core, answered))
			break;
	}
	spin_unlock_irq(&set->lock);
	*time = jiffies - age;
	return age < limit;
}

static struct dstb_report report_of(const struct dstb_node *node)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(node->ep->ops);
	struct dstb_report report = {};

	if (ops->report && dstb_node_is_up(node))
		ops->report(node->ep, false, &report);
	return report;
}

/* Returns what the standbys say: the most that are ready, all notes, the oldest release. */
struct dstb_report dstb_watch_standbys(const struct dstb_node_set *set)
{
	struct dstb_report all = {}, report;
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++) {
		report = report_of(node);
		all.standbys = max(all.standbys, report.standbys);
		all.notes |= report.notes;
		all.oldest = dstb_older_release(all.oldest, report.oldest);
	}
	return all;
}

/* ---- silent nodes ---- */

/* Returns true if an extent that the node does not hold is locked exclusively. */
static bool others_wait(struct dstb_extent_locks *locks, const struct dstb_node *node)
{
	u32 extent;

	for (extent = 0; dstb_extent_locks_next(locks, &extent); extent++) {
		guard(spinlock_irq)(&node->set->lock);
		if (dstb_extent_lock_reason(locks, extent) &&
		    !dstb_map_holds(&node->set->map, extent, node->index))
			return true;
	}
	return false;
}

/*
 * Returns true if a node has hung for DSTB_HUNG_MS while the resync's worker or a commit is busy.
 * That one worker does all moves, and begins none during a commit, so it must not wait for ever.
 */
static bool holds_up_worker(const struct dstb_members *members, const struct dstb_node *node)
{
	if (node->ep->progress.silent_ms < DSTB_HUNG_MS || !members->sync)
		return false;
	if (dstb_resync_is_running(members->sync))
		return true;
	guard(spinlock_irq)(&node->set->lock);
	return node->set->core->phase != DSTB_COMMITTED;
}

/*
 * Returns true if an extent is being zeroed ahead. That holds an inflight reference, like a
 * request.
 */
static bool zeroes_ahead(struct dstb_extent_locks *locks)
{
	u32 extent;

	for (extent = 0; dstb_extent_locks_next(locks, &extent); extent++)
		if (dstb_extent_lock_reason(locks, extent) == DSTB_LOCK_FILL &&
		    !dstb_extent_lock_wanted(locks, extent))
			return true;
	return false;
}

/*
 * Returns true if all requests wait for a command, which may wait for any node. Also true if a stop
 * waits, unless it must flush this @node.
 */
static bool holds_up_command(struct dstb_io_path *path, struct dstb_node *node)
{
	bool unflushed = dstb_endpoint_is_unflushed(node->ep);
	bool ahead = zeroes_ahead(&path->wi->locks);

	guard(spinlock_irq)(&path->lock);
	if (path->entry == DSTB_ENTRY_ENDED)
		return !unflushed;
	/* All writes wait for the records of a quiesce. */
	if (path->quorum && READ_ONCE(path->set->paused))
		return true;
	return path->entry == DSTB_ENTRY_FROZEN && (ahead || percpu_ref_is_zero(&path->inflight));
}

/* A commit or a command may wait for a silent node. It then holds up requests to all others. */
static void watch_extent_locks(struct dstb_members *members)
{
	struct dstb_extent_locks *locks = &members->wi->locks;
	u32 unlocks = READ_ONCE(locks->unlocks), i;
	struct dstb_node *node;

	guard(mutex)(&members->set->nodes_lock);
	for (i = 0; i < members->set->nr_data; i++) {
		node = members->set->nodes[i];
		if (holds_up_worker(members, node) ||
		    (node->life->unlocks == unlocks &&
		     node->ep->progress.silent_ms >= DSTB_SILENT_MS &&
		     (others_wait(locks, node) || holds_up_command(members->path, node))))
			node->life->obstructs++;
		else
			node->life->obstructs = 0;
		node->life->unlocks = unlocks;
	}
}

static bool is_about_to_join(const struct dstb_node *node)
{
	return dstb_node_has_mark(node, DSTB_MARK_CURRENT) && !dstb_node_is_ready(node) &&
	       has_answered(node);
}

/*
 * A command may wait for the metadata of any node, and can't leave that I/O behind. So its wait
 * ends only if the node loses its link. Needs RCU.
 */
static bool must_end_command(const struct dstb_node *node)
{
	const struct dstb_members *members = dstb_members_of(node->set);
	struct task_struct *command = rcu_dereference(members->command);
	u32 ms = node->ep->progress.silent_ms;

	if (!command || ms < DSTB_SILENT_MS)
		return false;
	return fatal_signal_pending(command) ||
	       (ms >= (node->ep->patient ? DSTB_HUNG_MS : COMMAND_MS) &&
		jiffies - READ_ONCE(members->command_since) >= msecs_to_jiffies(COMMAND_MS));
}

/*
 * Returns true if a silent disk may lose its link. Even a last copy does, if it holds up other
 * extents or a command, or if another copy with all data is about to join: that needs the meta_wq,
 * which may wait for the silent disk.
 */
static bool may_lose(const struct dstb_node *node, enum dstb_others others)
{
	const struct dstb_node *other;
	u32 i;

	for (i = 0; (other = dstb_nodes_at(node->set, i)) && !other->config.witness; i++)
		if (other != node && is_about_to_join(other))
			return true;
	guard(spinlock_irq)(&node->set->lock);
	return READ_ONCE(node->set->client.dead) || must_end_command(node) ||
	       dstb_core_may_lose(node->set->core, node->index, others) ||
	       (node->life->obstructs >= OBSTRUCTS &&
		dstb_core_has_quorum_without(node->set->core, node->index));
}

/*
 * The metadata I/O of a silent local disk is timed out at once, which lets the meta_wq go on. Data
 * follows when a commit calls the disk outdated. Before that, an election could choose the disk
 * with pages that were changed (R10). The writes to the last copies of a last holder start again,
 * so they keep their pages, unless they may not wait.
 */
static bool may_time_out_data(const struct dstb_node *node)
{
	struct dstb_cond cond = dstb_node_cond(node);

	return !dstb_cond_is_awaited(cond) && !dstb_cond_is(cond, DSTB_MARK_RECORDED) &&
	       !(dstb_cond_is(cond, DSTB_MARK_LAST_HOLDER) &&
		 dstb_setting(node->set, DST_SET_NO_WAIT));
}

/* The abort of a session takes effect later. So only one of them is aborted in a round. */
static void lose_disk(struct dstb_node *node, const char *reason, u32 *aborted)
{
	bool later = dstb_endpoint_is_remote(node->ep), outdated = may_time_out_data(node);

	if (!may_lose(node, later ? DSTB_OTHERS_READY : DSTB_OTHERS_ANY) || (later && (*aborted)++))
		return;
	WRITE_ONCE(node->disk.unanswered.collects, true);
	dstb_endpoint_abort(node->ep, reason, outdated);
}

static void post_reason(struct dstb_node *node, const char *reason)
{
	bool news;

	spin_lock_irq(&node->lock);
	news = dstb_node_serves_all(node) && dstb_is_news(reason, node->reason);
	spin_unlock_irq(&node->lock);
	if (news)
		dstb_events_post(&node->events, DSTB_ON_NOTE, reason);
}

/* A node that has failed waits for the operator, unless the volume can't serve without it. */
static void retry_if_missed(struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	bool missed;

	if (dstb_life_state(node) != DSTB_LIFE_FAILED ||
	    jiffies - READ_ONCE(node->life->since) < RETRY_FAILED)
		return;
	spin_lock_irq(&set->lock);
	missed = !dstb_core_has_quorum(set->core) ||
		 (dstb_node_has_mark(node, DSTB_MARK_CURRENT) &&
		  !dstb_core_is_redundant(set->core, set->nr_nodes, DSTB_OTHERS_EXPECTED));
	spin_unlock_irq(&set->lock);
	if (missed)
		dstb_events_post(&node->events, DSTB_ON_RETRY, "");
}

static bool is_set_aside(const struct dstb_node *node)
{
	return READ_ONCE(node->write_behind.verdict) || dstb_node_is_slow(node);
}

/*
 * Returns true if a local disk that was set aside is being closed, and has requests left. One that
 * is only slow may end them: a timed-out write could spoil its copy until it is written again.
 */
static bool holds_up_closing(struct dstb_node *node)
{
	if (dstb_node_is_slow(node) && node->ep->progress.silent_ms < DSTB_HANGS_MS)
		return false;
	return is_set_aside(node) && !READ_ONCE(node->ep->local.bdev) &&
	       dstb_endpoint_busy(node->ep);
}

static void measure_link(struct dstb_node *node)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(node->ep->ops);
	u64 trip = ops->round_trip ? ops->round_trip(node->ep, false) : 0;
	struct dstb_endpoint_timing *timing = &node->ep->timing;

	if (trip)
		WRITE_ONCE(timing->best_trip_ns,
			   min_not_zero(trip, timing->best_trip_ns + timing->best_trip_ns / 256));
}

/* No other copy has a lost sector, so reads still try this disk for it. */
static bool may_have_last_copy(const struct dstb_node *node)
{
	return READ_ONCE(dstb_members_of(node->set)->wi->damage->lost.nr) ||
	       !dstb_node_is_spare(node, DSTB_OTHERS_READY);
}

/*
 * Gives the last copy a longer timeout after a read has cost it its link. Otherwise the same read
 * would do that each time that the disk returns.
 */
static void update_patience(struct dstb_node *node, u32 disk_ms)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	unsigned long needed_at;

	if ((node->ep->patient && disk_ms >= DSTB_SILENT_MS) ||
	    (READ_ONCE(list->nr) && !dstb_node_is_spare(node, DSTB_OTHERS_READY)))
		dstb_unanswered_need(list);
	needed_at = READ_ONCE(list->needed_at);
	WRITE_ONCE(node->ep->patient,
		   needed_at && jiffies - needed_at < PATIENT && may_have_last_copy(node));
}

static void watch_node(struct dstb_node *node, u32 *aborted)
{
	bool remote = dstb_endpoint_is_remote(node->ep);
	u32 timeout_ms = dstb_setting(node->set, DST_SET_IO_TIMEOUT_MS);
	u32 limit = dstb_nodes_patience_ms(node->set);
	u32 disk_ms = node->ep->progress.silent_ms, peer_ms = dstb_endpoint_quiet_ms(node->ep);
	char reason[48] = "";
	bool flaps, hangs;

	if (max(disk_ms, peer_ms) >= DSTB_SILENT_MS)
		scnprintf(reason, sizeof(reason), "no answer for %u s",
			  max(disk_ms, peer_ms) / 1000);
	else if (dstb_node_is_full(node))
		strscpy(reason, DSTB_NO_SPACE);
	else if (READ_ONCE(node->disk.one_super))
		strscpy(reason, "one of its two superblocks can't be written");
	post_reason(node, reason);
	measure_link(node);
	update_patience(node, disk_ms);
	dstb_heartbeat_tick(node, disk_ms >= limit);
	if (dstb_super_check_is_due(node))
		queue_work(node->set->workers->io, &node->check.work);
	retry_if_missed(node);
	/* The policy may have changed its mind, and a last holder may be ready for its resync. */
	if (READ_ONCE(node->sync.postponed) == DSTB_POSTPONED_POLICY ||
	    dstb_node_has_mark(node, DSTB_MARK_PARTIAL))
		dstb_nodes_kick_commit(node->set);
	flaps = READ_ONCE(node->health.assessment.history.stalls) && dstb_node_is_ready(node) &&
		dstb_node_flaps(node);
	hangs = (disk_ms >= limit && !(timeout_ms && remote)) || flaps;
	hangs &= disk_ms >= DSTB_HUNG_MS || !node->ep->patient;
	hangs |= must_end_command(node);
	if (!remote) {
		if (hangs || holds_up_closing(node))
			lose_disk(node, reason, aborted);
		return;
	}
	/* A node that was given up may still have requests. */
	if (!dstb_node_is_up(node) && !dstb_endpoint_busy(node->ep))
		return;
	/* With --io-timeout, the session has its own limit for each request. */
	if (timeout_ms && disk_ms + 2 * MSEC_PER_SEC > timeout_ms &&
	    disk_ms > peer_ms + MSEC_PER_SEC)
		WRITE_ONCE(node->disk.unanswered.collects, true);
	/* It has answered after all. Its next quick error must not count as silence. */
	else if (disk_ms < MSEC_PER_SEC && dstb_node_is_ready(node) &&
		 !dstb_endpoint_is_breaking(node->ep))
		WRITE_ONCE(node->disk.unanswered.collects, false);
	if (!timeout_ms && peer_ms >= limit)
		dstb_endpoint_abort(node->ep, "the peer stopped responding", false);
	else if (hangs)
		lose_disk(node, dstb_node_flaps(node) ? "its link or disk stalls again" :
							"its disk stopped responding", aborted);
}

void dstb_watch_work_fn(struct work_struct *work)
{
	struct dstb_members *members =
		container_of(to_delayed_work(work), struct dstb_members, watch_work);
	struct dstb_node *node;
	bool recheck = dstb_failures_are_due(&members->wi->damage->failures[READ]) ||
		       dstb_failures_are_due(&members->wi->damage->failures[WRITE]);
	unsigned long delay;
	u32 aborted = 0, i;

	dstb_lease_renew(members);
	if (READ_ONCE(members->path->nr_held))
		dstb_io_kick_held(members->path);
	scoped_guard(rcu)
		for (i = 0; (node = dstb_nodes_at(members->set, i)); i++)
			dstb_endpoint_measure_silence(node->ep);
	dstb_write_behind_watch(members);
	delay = dstb_assessment_watch(members);
	watch_extent_locks(members);
	mutex_lock(&members->set->nodes_lock);
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(members->set, i)); i++) {
		watch_node(node, &aborted);
		recheck |= dstb_room_is_due(node);
		/* Writes wait until its requests can be timed out. */
		if (is_set_aside(node) && jiffies - READ_ONCE(node->health.absent_since) < HZ)
			delay = min(delay, HZ / 10UL);
	}
	rcu_read_unlock();
	mutex_unlock(&members->set->nodes_lock);
	if (recheck && !READ_ONCE(members->set->paused))
		dstb_resync_kick(members->sync);
	delay = min_not_zero(delay, dstb_quiesce_left(members));
	queue_delayed_work(dstb_watch_wq, &members->watch_work, delay);
}
