// SPDX-License-Identifier: GPL-2.0
/*
 * Each node has a work of its own, so a dead one delays nobody. What a lookout finds only starts a
 * claim. The claim reads the superblocks again, and the targets check their silence again.
 */
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "attach/lookout.h"

#define POLL		HZ
#define FRESH		(3 * HZ) /* an older report says nothing */

static struct dstb_lookout *lookout_of(const struct dstb_node *node)
{
	return container_of(node->set, struct dstb_lookout, set);
}

static void get_report(struct dstb_node *node, bool ask, struct dstb_report *report)
{
	*report = (struct dstb_report) {};
	guard(rcu)();
	node->ops->report(node, ask, report);
}

/**
 * dstb_lookout_silence() - ask for how long a node has heard no writer
 * @lookout:	the lookout
 * @i:		the node
 *
 * Context: any.
 * Return: milliseconds, at most DST_WIRE_RELEASED; or DSTB_NO_ANSWER.
 */
s64 dstb_lookout_silence(struct dstb_lookout *lookout, u32 i)
{
	struct dstb_report report;
	unsigned long age;

	get_report(lookout->nodes[i].node, false, &report);
	age = jiffies - report.time;
	if (!report.time || (long)age > FRESH)
		return DSTB_NO_ANSWER;
	/* A writer that was heard lately is likely to have been heard again. */
	if (report.silence_ms < DSTB_QUIET_MS || (long)age < 0)
		return report.silence_ms;
	return min_t(s64, (s64)report.silence_ms + jiffies_to_msecs(age), DST_WIRE_RELEASED);
}

/* Returns the DST_WIRE_NOTE_* that any node has reported lately. Any context. */
u16 dstb_lookout_notes(struct dstb_lookout *lookout)
{
	struct dstb_report report;
	u16 notes = 0;
	u32 i;

	for (i = 0; i < lookout->nr; i++) {
		get_report(lookout->nodes[i].node, false, &report);
		if (time_before_eq(jiffies, report.time + FRESH))
			notes |= report.notes;
	}
	return notes;
}

/* Makes all targets report soon, and reads each superblock that is older than @age. Any context. */
void dstb_lookout_ask(struct dstb_lookout *lookout, unsigned long age)
{
	struct dstb_report report;
	struct dstb_watched *w;
	s64 silence;
	u32 i;

	for (i = 0; i < lookout->nr; i++) {
		w = &lookout->nodes[i];
		get_report(w->node, true, &report);
		silence = dstb_lookout_silence(lookout, i);
		if (silence == DSTB_NO_ANSWER)
			continue;
		if (jiffies - READ_ONCE(w->read_time) > age)
			WRITE_ONCE(w->read_time, jiffies - DSTB_READ_AGAIN);
		else if ((silence >= DSTB_QUIET_MS) == READ_ONCE(w->was_silent))
			continue;
		mod_delayed_work(lookout->set.workers->connect, &w->work, 0);
	}
}

/* Takes @super, which may be NULL. */
static void publish(struct dstb_watched *w, struct dstb_super *super, const char *why)
{
	struct dstb_lookout *lookout = lookout_of(w->node);

	mutex_lock(&lookout->lock);
	swap(w->super, super);
	strscpy(w->why, why);
	mutex_unlock(&lookout->lock);
	kvfree(super);
	complete(lookout->news);
}

static void read_super(struct dstb_watched *w)
{
	struct dstb_super *super = kvmalloc(sizeof(*super), GFP_KERNEL);
	enum dstb_disk_state state;
	const char *why;
	int err = super ? dstb_super_read(w->node, super, &state, &why) : -ENOMEM;

	w->read_time = jiffies;
	WRITE_ONCE(w->answered, jiffies);
	if (!err && state == DSTB_DISK_VALID) {
		publish(w, super, "");
		return;
	}
	kvfree(super);
	publish(w, NULL, err ? "its disk can't be read" : "it has no valid superblock");
}

/*
 * That needs a session as a writer, for a moment. It ends like a claim that has failed, so that no
 * standby takes it for a primary.
 */
static void store_fork(struct dstb_watched *w, s64 silence)
{
	struct dstb_lookout *lookout = lookout_of(w->node);
	struct dstb_errmsg errmsg = {};
	struct dstb_seen_fork fork;

	scoped_guard(mutex, &lookout->lock)
		fork = lookout->fork;
	if (!w->super || silence < lookout->set.client.failover_ms ||
	    !dstb_label_lacks_fork(&w->super->label, fork) ||
	    (w->store_time && jiffies - w->store_time < DSTB_READ_AGAIN))
		return;
	w->store_time = jiffies ?: 1;
	WRITE_ONCE(lookout->set.client.bye_flags, DST_WIRE_F_RELEASE);
	if (!dstb_node_reopen(w->node, DSTB_OPEN_IF_SILENT, &errmsg))
		dstb_super_store_fork(w->node, fork);
	if (!dstb_node_reopen(w->node, DSTB_OPEN_INSPECT, &errmsg))
		read_super(w);
}

/* Returns true if the node has a session. */
static bool stay_connected(struct dstb_watched *w)
{
	struct dstb_errmsg errmsg = {};
	struct dstb_report report;

	if (!READ_ONCE(w->lost) && dstb_node_connections(w->node))
		return true;
	WRITE_ONCE(w->lost, false);
	if (w->super)
		publish(w, NULL, "its connection broke");
	if (dstb_node_reopen(w->node, DSTB_OPEN_INSPECT, &errmsg)) {
		publish(w, NULL, dstb_errmsg_or(&errmsg, "can't connect"));
		return false;
	}
	get_report(w->node, true, &report);
	w->read_time = jiffies - DSTB_READ_AGAIN;
	return true;
}

static void watch_fn(struct work_struct *work)
{
	struct dstb_watched *w = container_of(to_delayed_work(work), struct dstb_watched, work);
	struct dstb_lookout *lookout = lookout_of(w->node);
	unsigned int noio = memalloc_noio_save();

	if (stay_connected(w)) {
		s64 silence = dstb_lookout_silence(lookout, w - lookout->nodes);
		bool silent = silence >= DSTB_QUIET_MS;

		/* A writer that has gone has left its last record. A new one has made its first. */
		if (silent != w->was_silent || jiffies - w->read_time >= DSTB_READ_AGAIN)
			read_super(w);
		WRITE_ONCE(w->was_silent, silent);
		store_fork(w, silence);
	}
	memalloc_noio_restore(noio);
	queue_delayed_work(lookout->set.workers->connect, &w->work, POLL);
}

static void node_suspending(struct dstb_node *node)
{
	struct dstb_watched *w = &lookout_of(node)->nodes[node->index];

	WRITE_ONCE(w->lost, true);
	/* A session that ends at once must not be opened again at once. */
	if (jiffies - READ_ONCE(w->read_time) > POLL)
		mod_delayed_work(node->set->workers->connect, &w->work, 0);
}

static void node_lost(struct dstb_node *node, u32 bye, const char *reason)
{
	node_suspending(node);
}

static const struct dstb_node_set_ops lookout_ops = {
	.session.suspending = node_suspending,
	.session.lost = node_lost,
	.session.requeue = dstb_node_pend,
	.tracker.requeue = dstb_node_pend,
	.init_node = dstb_bare_init_node,
};

/**
 * dstb_lookout_stop() - close the sessions, and free a lookout
 * @lookout:	the lookout, or NULL
 *
 * Context: process, may sleep.
 */
void dstb_lookout_stop(struct dstb_lookout *lookout)
{
	struct dstb_watched *w;

	if (!lookout)
		return;
	WRITE_ONCE(lookout->set.client.dead, true);
	for (w = lookout->nodes; w < lookout->nodes + lookout->nr && w->node; w++)
		if (w->node->ops->abort && dstb_node_busy(w->node))
			w->node->ops->abort(w->node, "stopped");
	for (w = lookout->nodes; w < lookout->nodes + lookout->nr && w->node; w++) {
		disable_delayed_work_sync(&w->work);
		dstb_node_destroy(w->node);
		kvfree(w->super);
	}
	dstb_bare_exit(&lookout->set);
	kvfree(lookout);
}

/**
 * dstb_lookout_start() - begin to watch nodes
 * @like:	has the name, the uuid, the namespace and a failover time
 * @cfg:	the nodes, all of which are exports
 * @news:	is completed after each change
 *
 * Context: process, may sleep.
 * Return: the lookout, or NULL without memory.
 */
struct dstb_lookout *dstb_lookout_start(const struct dstb_client *like,
					const struct dstb_volume_config *cfg,
					struct completion *news)
{
	struct dstb_lookout *lookout =
		kvzalloc(struct_size(lookout, nodes, cfg->nr_nodes), GFP_KERNEL);
	const struct dstb_options opts = { .use = DSTB_USE_STANDBY, .connections = 1 };
	int err;
	u32 i;

	if (!lookout)
		return NULL;
	lookout->nr = cfg->nr_nodes;
	lookout->news = news;
	mutex_init(&lookout->lock);
	dstb_device_init(&lookout->device);
	lookout->set.device = &lookout->device;
	err = dstb_bare_init(&lookout->set, like, &opts, &lookout_ops);
	for (i = 0; !err && i < lookout->nr; i++) {
		INIT_DELAYED_WORK(&lookout->nodes[i].work, watch_fn);
		lookout->nodes[i].node = dstb_node_alloc(&lookout->set, i, &cfg->nodes[i]);
		err = lookout->nodes[i].node ? 0 : -ENOMEM;
	}
	if (err) {
		dstb_lookout_stop(lookout);
		return NULL;
	}
	for (i = 0; i < lookout->nr; i++)
		queue_delayed_work(lookout->set.workers->connect, &lookout->nodes[i].work, 0);
	return lookout;
}
