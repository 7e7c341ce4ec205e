// SPDX-License-Identifier: GPL-2.0
/*
 * The life of a node is the table at the end of this file. One worker for each node takes the
 * events in their order, looks them up there, and publishes the state that users see. The table
 * only knows why a node is out of service. What data it has is in its condition.
 *
 * The worker never waits for I/O, because it ends the waits of requests. It leaves opening and
 * closing to the works of link.c, which answer with events. Only one step comes before the worker:
 * whoever notices that a node is lost or has failed takes it out of service at once.
 */
#include <linux/random.h>
#include <linux/slab.h>

#include "lib/message.h"
#include "members/members.h"
#include "node/last_holders.h"

#define RETRY_FIRST_MS	50
#define RETRY_MAX_MS	5000U
#define RETRY_BUSY_MS	500
#define RETRY_PAUSED_MS	1000
#define RETRY_RARE_MS	10000	/* for problems that the operator has to repair */
#define STEADY		HZ	/* a session that lasts longer resets the backoff */

/* ---- what users see ---- */

/* Returns true if the node has joined or left, and the event with the reason is still to come. */
static bool lacks_reason(enum dstb_life_state state, struct dstb_cond cond)
{
	return dstb_cond_is(cond, DSTB_COND_READY) ? state < DSTB_LIFE_SERVING :
						     state == DSTB_LIFE_SERVING;
}

static void publish(struct dstb_life *life, struct dstb_cond cond)
{
	enum dst_node_state state = dstb_life_shown(life->node->life_state, cond);
	const char *cause = life->cause;
	char reason[DSTB_REASON_LEN];

	if (lacks_reason(life->node->life_state, cond))
		return;
	if (!*cause && state == DST_NODE_STATE_RECONNECTING)
		cause = "not connected yet";
	scnprintf(reason, sizeof(reason), "%.*s%s%s", *life->outlook ? 180 : DSTB_REASON_LEN, cause,
		  *cause && *life->outlook ? "; " : "", life->outlook);
	dstb_node_set_state(life->node, state, reason);
}

/* ---- the grace time ---- */

/* Makes sure that the wait of the requests has an end. */
static void wait_for_node(struct dstb_life *life)
{
	struct dstb_node *node = life->node;
	u32 ms = dstb_grace_ms(node->set);

	if (!dstb_cond_is_missed(dstb_node_cond(node)))
		return;
	if (dstb_node_flaps(node)) {
		ms = 0;
		life->grace_time = 0;
	}
	if (!life->grace_time) {
		life->grace_time = msecs_to_jiffies(ms);
		WRITE_ONCE(life->grace_end, jiffies + life->grace_time);
	}
	mod_timer(&life->grace, life->grace_end);
}

static bool is_overdue(const struct dstb_life *life)
{
	return dstb_cond_is_missed(dstb_node_cond(life->node)) && !timer_pending(&life->grace);
}

/* The node can't be given up, and has not returned in time. */
static void report_needed(struct dstb_life *life)
{
	struct dstb_node *node = life->node;
	bool fail = dstb_setting(node->set, DST_SET_NO_WAIT);

	if (!is_overdue(life))
		return;
	scnprintf(life->outlook, sizeof(life->outlook),
		  "no other node has its data; requests for it %s", fail ? "fail" : "wait");
	life->needed = true;
	if (!fail)
		return;
	/* It is about to become a last holder. Then only the requests for its last copies fail. */
	if (dstb_node_may_leave_with_last_copies(node)) {
		mod_timer(&life->grace, jiffies + HZ);
		return;
	}
	spin_lock_irq(&node->set->lock);
	dstb_node_set_cond(node, dstb_cond_with(dstb_node_cond(node), DSTB_COND_FAILS_FAST));
	dstb_wake_var(node->set);
	spin_unlock_irq(&node->set->lock);
	dstb_node_end_pending(node);
}

static void end_grace(struct dstb_life *life)
{
	struct dstb_node *node = life->node;

	if (!is_overdue(life))
		return;
	/* A node that is up is about to join, unless the volume has no quorum. */
	if (dstb_node_is_up(node)) {
		if (!READ_ONCE(dstb_members_of(node->set)->path->quorum))
			report_needed(life);
		mod_timer(&life->grace, jiffies + HZ);
		return;
	}
	dstb_node_give_up(node, false);
	if (dstb_node_is_needed(node)) {
		report_needed(life);
		return;
	}
	life->needed = false;
	if (dstb_node_flaps(node))
		strscpy(life->outlook, "writes no longer wait for it");
	else if (time_in_range(life->joined, life->grace_end - life->grace_time + 1, jiffies))
		strscpy(life->outlook, "an earlier loss has used up its grace time");
	else
		scnprintf(life->outlook, sizeof(life->outlook), "not back within %u s",
			  jiffies_to_msecs(life->grace_time) / 1000);
}

/* ---- reconnecting ---- */

static void retry_in(struct dstb_life *life, u32 ms)
{
	life->retry_due = jiffies + msecs_to_jiffies(ms);
	mod_timer(&life->retry, life->retry_due);
}

static void retry_with_backoff(struct dstb_life *life, u32 doublings)
{
	u32 ms = min_t(u32, RETRY_FIRST_MS << min(doublings, 8U), RETRY_MAX_MS);

	/* A primary has only seconds to get its quorum back. */
	if (READ_ONCE(life->node->set->client.failover_ms))
		ms = min_t(u32, ms, RETRY_PAUSED_MS);
	/* Jitter keeps the nodes from reconnecting all at once after a network outage. */
	retry_in(life, ms * 3 / 4 + get_random_u32_below(ms / 2 + 1));
}

static void close_node(struct dstb_life *life)
{
	dstb_link_queue(life, &life->close_work);
}

/* ---- the actions of the table ---- */

static void connect_node(struct dstb_life *life)
{
	dstb_link_queue(life, &life->connect_work);
}

static void stop_timers(struct dstb_life *life)
{
	timer_delete(&life->grace);
	timer_delete(&life->retry);
}

static void joined(struct dstb_life *life)
{
	stop_timers(life);
	life->joined = jiffies;
}

static void reconnect(struct dstb_life *life)
{
	life->tries = time_before(jiffies, life->retry_due + STEADY) ? life->tries + 1 : 0;
	wait_for_node(life);
	close_node(life);
	retry_with_backoff(life, life->tries + !!life->tries);
}

static void lost(struct dstb_life *life)
{
	WRITE_ONCE(life->node->health.outages, life->node->health.outages + 1);
	reconnect(life);
}

/* A node that keeps failing stays out of service. Its outages must still raise an alert. */
static void lost_again(struct dstb_life *life)
{
	if (READ_ONCE(life->node->health.assessment.verdict))
		lost(life);
	else
		reconnect(life);
}

static void retry_later(struct dstb_life *life)
{
	wait_for_node(life);
	retry_with_backoff(life, ++life->tries + 2);
}

static void retry_soon(struct dstb_life *life)
{
	wait_for_node(life);
	retry_in(life, RETRY_BUSY_MS);
}

static void retry_paused(struct dstb_life *life)
{
	retry_in(life, RETRY_PAUSED_MS);
}

/* If it is the last copy, requests wait for the right disk. */
static void reject(struct dstb_life *life)
{
	dstb_node_give_up(life->node, false);
	wait_for_node(life);
	retry_in(life, RETRY_RARE_MS);
}

/* Lets the requests and the bitmap go on without the node. */
static void stop_waiting(struct dstb_life *life)
{
	if (life->needed)
		life->outlook[0] = 0;
	dstb_node_end_pending(life->node);
	dstb_write_intent_kick(dstb_members_of(life->node->set)->wi);
}

/* The node may have been refused only because it still counted as in sync. */
static void given_up(struct dstb_life *life)
{
	stop_waiting(life);
	if (jiffies - life->joined > STEADY)
		retry_in(life, RETRY_FIRST_MS);
}

static void failed(struct dstb_life *life)
{
	u32 ms;

	stop_waiting(life);
	dstb_nodes_kick_commit(life->node->set);
	if (dstb_recovery_retries(life->node, &ms))
		retry_in(life, ms);
}

/* The node returns at once, to vote. If it is full, its resync waits for room: decide(). */
static void refused(struct dstb_life *life)
{
	stop_waiting(life);
	reconnect(life);
}

/* The other copies may be dead. So the failed one must return, and stay in use. */
static void bring_back(struct dstb_life *life)
{
	wait_for_node(life);
	retry_in(life, RETRY_PAUSED_MS);
}

/* A suspended node has no grace time. If it is the last copy, requests wait for it. */
static void suspend(struct dstb_life *life)
{
	stop_timers(life);
	life->grace_time = 0;
	dstb_node_give_up(life->node, true);
	close_node(life);
}

static void resume(struct dstb_life *life)
{
	life->tries = 0;
	dstb_assessment_reset(life->node);
	dstb_room_found(life->node, NULL);
	wait_for_node(life);
	connect_node(life);
	dstb_nodes_kick_commit(life->node->set);
}

static void end_life(struct dstb_life *life)
{
	stop_timers(life);
	stop_waiting(life);
	close_node(life);
}

/* ---- the table ---- */

#define IN(state)	BIT(DSTB_LIFE_ ## state)
#define SEEKING		(IN(CONNECTING) | IN(DISCARDING) | IN(AWAY) | IN(REJECTED))
#define RETURNING	(SEEKING | IN(PAUSED))
#define SERVING		BIT(DSTB_LIFE_SERVING)
#define BROKEN		(IN(FAILING) | IN(FAILED) | IN(REFUSING))
#define MANAGED		(RETURNING | SERVING | BROKEN)
#define ALIVE		(MANAGED | IN(PAUSING) | IN(SUSPENDED))
#define SAME		U8_MAX

/* The first row that fits applies. An event without a row has come too late, and is ignored. */
static const struct transition {
	u8 event;
	u16 from;
	u8 to;
	void (*action)(struct dstb_life *life);
} table[] = {
	{ DSTB_ON_JOINED,	MANAGED,		DSTB_LIFE_SERVING,	joined },
	{ DSTB_ON_WAITS,	RETURNING,		DSTB_LIFE_AWAY,		wait_for_node },
	{ DSTB_ON_NOTE,		SERVING,		SAME,			NULL },
	{ DSTB_ON_LOST,		SERVING,		DSTB_LIFE_AWAY,		lost },
	{ DSTB_ON_LOST,		RETURNING | BROKEN,	DSTB_LIFE_AWAY,		lost_again },
	{ DSTB_ON_ASIDE,	SERVING | RETURNING,	DSTB_LIFE_AWAY,		reconnect },
	{ DSTB_ON_GRACE_OVER,	SEEKING,		SAME,			end_grace },
	{ DSTB_ON_RETRY,	RETURNING,		SAME,			connect_node },
	{ DSTB_ON_RETRY,	IN(FAILED),		DSTB_LIFE_CONNECTING,	connect_node },
	{ DSTB_ON_UNREACHABLE,	SEEKING,		SAME,			retry_later },
	{ DSTB_ON_UNREACHABLE,	IN(PAUSED),		DSTB_LIFE_AWAY,		retry_later },
	{ DSTB_ON_UNREACHABLE,	SERVING,		DSTB_LIFE_AWAY,		lost },
	{ DSTB_ON_BUSY,		IN(DISCARDING),		SAME,			retry_soon },
	{ DSTB_ON_BUSY,		RETURNING,		DSTB_LIFE_AWAY,		retry_soon },
	{ DSTB_ON_REJECTED,	RETURNING,		DSTB_LIFE_REJECTED,	reject },
	{ DSTB_ON_FAILED,	RETURNING | SERVING,	DSTB_LIFE_FAILING,	stop_timers },
	{ DSTB_ON_FAILED,	IN(REFUSING),		DSTB_LIFE_FAILING,	NULL },
	{ DSTB_ON_REFUSED,	RETURNING | SERVING,	DSTB_LIFE_REFUSING,	stop_timers },
	{ DSTB_ON_GIVEN_UP,	IN(REFUSING),		DSTB_LIFE_AWAY,		refused },
	{ DSTB_ON_GIVEN_UP,	IN(FAILING),		DSTB_LIFE_FAILED,	failed },
	{ DSTB_ON_GIVEN_UP,	IN(AWAY),		SAME,			given_up },
	{ DSTB_ON_GIVEN_UP,	ALIVE,			SAME,			stop_waiting },
	{ DSTB_ON_NEEDED,	BROKEN,			DSTB_LIFE_AWAY,		bring_back },
	{ DSTB_ON_NEEDED,	SEEKING,		SAME,			report_needed },
	{ DSTB_ON_PAUSE,	MANAGED,		DSTB_LIFE_PAUSING,	suspend },
	{ DSTB_ON_CLOSED,	IN(PAUSING),		DSTB_LIFE_PAUSED,	retry_paused },
	{ DSTB_ON_SUSPEND,	ALIVE,			DSTB_LIFE_SUSPENDED,	suspend },
	{ DSTB_ON_RESUME,	RETURNING | BROKEN,	DSTB_LIFE_CONNECTING,	resume },
	{ DSTB_ON_RESUME,	IN(SUSPENDED),		DSTB_LIFE_CONNECTING,	resume },
	{ DSTB_ON_RESOLVE,	IN(REJECTED),		DSTB_LIFE_DISCARDING,	resume },
	{ DSTB_ON_RESTORE,	IN(SUSPENDED),		DSTB_LIFE_FAILED,	NULL },
	{ DSTB_ON_FENCED,	ALIVE,			DSTB_LIFE_FENCED,	end_life },
};

static void enter(struct dstb_life *life, enum dstb_life_state state)
{
	unsigned long grace = msecs_to_jiffies(dstb_grace_ms(life->node->set));

	/*
	 * A node gets a new grace time only if it was in service for a whole one. Otherwise a node
	 * that breaks at each request would hold that request forever.
	 */
	if (life->node->life_state == DSTB_LIFE_SERVING &&
	    jiffies - life->joined >= min(life->grace_time, grace))
		life->grace_time = 0;
	WRITE_ONCE(life->node->life_state, state);
	WRITE_ONCE(life->since, jiffies);
	life->outlook[0] = 0;
}

/* Returns true if a node that was just added is still on its first way to a whole copy. */
static bool stays_new(enum dstb_life_state state, struct dstb_cond cond)
{
	return BIT(state) & (IN(CONNECTING) | SERVING) &&
	       !dstb_cond_is_any(cond, DSTB_COND_IN_SYNC | DSTB_COND_WHOLE);
}

/* @cond is from the time of the event, for what users see. The actions go by the present one. */
static void handle(struct dstb_life *life, enum dstb_life_event event, const char *reason,
		   struct dstb_cond cond)
{
	const struct transition *row = table;
	bool changes;

	while (row->event != event || !(row->from & BIT(life->node->life_state)))
		if (++row == table + ARRAY_SIZE(table))
			return;
	changes = row->to != SAME && row->to != life->node->life_state;
	if (changes)
		enter(life, row->to);
	/* Events of the timers and of the recovery core have no text, and keep the old one. */
	if (*reason || event == DSTB_ON_NOTE ||
	    (changes && BIT(life->node->life_state) & (SERVING | IN(CONNECTING)))) {
		strscpy(life->cause, reason);
		WRITE_ONCE(life->declined, event == DSTB_ON_REFUSED || event == DSTB_ON_WAITS ||
			   (event == DSTB_ON_UNREACHABLE && !READ_ONCE(life->open_err)));
	}
	if (*reason && !dstb_cond_is_missed(cond))
		life->outlook[0] = 0;
	if (!stays_new(life->node->life_state, cond))
		WRITE_ONCE(life->node->sync.newcomer, false);
	/* Publish first: the action may end requests, whose submitters then look at the state. */
	publish(life, cond);
	if (row->action) {
		row->action(life);
		publish(life, cond);
	}
}

static void life_work_fn(struct work_struct *work)
{
	struct dstb_node *node = container_of(work, struct dstb_node, events.work);
	char reason[DSTB_REASON_LEN];
	enum dstb_life_event event;
	struct dstb_cond cond;

	while ((event = dstb_events_take(&node->events, reason, &cond)) != DSTB_NR_EVENTS)
		handle(node->life, event, reason, cond);
}

static void grace_timer_fn(struct timer_list *timer)
{
	dstb_events_post(&container_of(timer, struct dstb_life, grace)->node->events,
			 DSTB_ON_GRACE_OVER, "");
}

static void retry_timer_fn(struct timer_list *timer)
{
	dstb_events_post(&container_of(timer, struct dstb_life, retry)->node->events, DSTB_ON_RETRY,
			 "");
}

/**
 * dstb_life_init() - begin the life of a new node. Its events wait for dstb_life_start()
 * @node:	the node
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM.
 */
int dstb_life_init(struct dstb_node *node)
{
	struct dstb_life *life = kzalloc(sizeof(*life), GFP_KERNEL);

	if (!life)
		return -ENOMEM;
	node->life = life;
	life->node = node;
	life->since = jiffies;
	life->grace_end = jiffies;
	life->retry_due = jiffies - STEADY;
	mutex_init(&life->lock);
	dstb_store_init(node);
	timer_setup(&life->grace, grace_timer_fn, 0);
	timer_setup(&life->retry, retry_timer_fn, 0);
	INIT_WORK(&life->connect_work, dstb_link_connect_fn);
	INIT_WORK(&life->close_work, dstb_link_close_fn);
	INIT_WORK(&node->events.work, life_work_fn);
	disable_work(&node->events.work);
	return 0;
}

/**
 * dstb_life_start() - handle the events that a node has had so far, and all later ones
 * @node:	the node, a member of a volume that has started
 *
 * Context: process, may sleep.
 */
void dstb_life_start(struct dstb_node *node)
{
	enable_and_queue_work(dstb_watch_wq, &node->events.work);
	flush_work(&node->events.work);
}

/**
 * dstb_life_stop() - stop the worker of a node and its works for good
 * @node:	the node
 *
 * Context: process, may sleep. The caller must not hold life->lock.
 */
void dstb_life_stop(struct dstb_node *node)
{
	struct dstb_life *life = node->life;

	disable_work_sync(&node->events.work);
	timer_shutdown_sync(&life->grace);
	timer_shutdown_sync(&life->retry);
	dstb_link_wait_for_disk(node);
	disable_work_sync(&life->connect_work);
	disable_work_sync(&life->close_work);
	atomic_set(&life->works, 0);
}

/**
 * dstb_life_command() - post an event for the operator, and wait until it is handled
 * @node:	the node
 * @event:	the event
 * @reason:	its text
 *
 * Context: process, may sleep. The caller must not hold set->nodes_lock.
 */
void dstb_life_command(struct dstb_node *node, enum dstb_life_event event, const char *reason)
{
	dstb_events_post(&node->events, event, reason);
	flush_work(&node->events.work);
}

static int suspend_and_close(struct dstb_node *node, const char *why, struct dstb_errmsg *errmsg)
{
	dstb_life_command(node, DSTB_ON_SUSPEND, why);
	return dstb_link_settle(node, errmsg);
}

/**
 * dstb_life_suspend() - stop using a node until it is resumed
 * @node:	the node
 * @errmsg:	gets the error message
 *
 * Context: process. Sleeps until the node is closed; a last copy is flushed before that.
 * Return: 0, or -ETIMEDOUT if its disk hangs. It is suspended then, but still open.
 */
int dstb_life_suspend(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	return suspend_and_close(node, "by an administrator", errmsg);
}

/* Runs on the meta_wq. If no quorum is ready to store this change, the votes stay for now. */
static void hand_over_votes(void *arg)
{
	struct dstb_node *node = arg;

	scoped_guard(spinlock_irq, &node->set->lock)
		dstb_core_make_nonvoter(node->set->core, node->index);
	dstb_commit(dstb_members_of(node->set));
}

/**
 * dstb_life_remove() - suspend a node that is to be removed or replaced, and give it up
 * @node:	the node
 * @errmsg:	gets the error message
 *
 * First the node hands its votes over to the other nodes. It gets them back if it is resumed.
 *
 * Context: process. Sleeps until the other copies have shown that they work.
 * Return: 0, or -EBUSY if they can't. The node may then be suspended.
 */
int dstb_life_remove(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	/* The votes must not go to nodes that have just died. */
	if (dstb_node_is_up(node))
		dstb_heartbeat_all(node->set);
	if (dstb_node_is_spare(node, DSTB_OTHERS_READY)) {
		dstb_meta_call(node->set->meta_wq, hand_over_votes, node);
		if (suspend_and_close(node, "it is to be removed or replaced", errmsg))
			return -EBUSY;
		if (dstb_node_wait_given_up(node, msecs_to_jiffies(2 * DST_WIRE_DEAD_MS)))
			return 0;
	}
	return dstb_member_refuse_last(node, errmsg);
}
