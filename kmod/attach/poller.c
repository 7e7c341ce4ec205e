// SPDX-License-Identifier: GPL-2.0
/*
 * Each node has a work of its own, so a dead one delays nobody. What a poller finds only starts a
 * claim. The claim reads the superblocks again, and the targets check their silence again.
 */
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "attach/poller.h"

#define POLL		HZ
#define PROBE_AGAIN	(25 * HZ) /* so with each third read of a superblock */
#define FRESH		(3 * HZ) /* an older report says nothing */

static struct dstb_poller *poller_of(const struct dstb_endpoint *ep)
{
	return container_of(ep->group, struct dstb_poller, endpoints);
}

static void get_report(struct dstb_endpoint *ep, bool ask, struct dstb_report *report)
{
	*report = (struct dstb_report) {};
	guard(rcu)();
	ep->ops->report(ep, ask, report);
}

/**
 * dstb_poller_silence() - ask for how long a node has heard no writer
 * @poller:	the poller
 * @i:		the node
 *
 * Context: any.
 * Return: milliseconds, at most DST_WIRE_RELEASED; or DSTB_NO_ANSWER.
 */
s64 dstb_poller_silence(struct dstb_poller *poller, u32 i)
{
	struct dstb_report report;
	unsigned long age;

	get_report(poller->nodes[i].ep, false, &report);
	age = jiffies - report.time;
	if (!report.time || (long)age > FRESH)
		return DSTB_NO_ANSWER;
	/* A writer that was heard lately is likely to have been heard again. */
	if (report.silence_ms < DSTB_QUIET_MS || (long)age < 0)
		return report.silence_ms;
	return min_t(s64, (s64)report.silence_ms + jiffies_to_msecs(age), DST_WIRE_RELEASED);
}

/* Returns the DST_WIRE_NOTE_* that node @i has reported lately. Any context. */
u16 dstb_poller_node_notes(struct dstb_poller *poller, u32 i)
{
	struct dstb_report report;

	get_report(poller->nodes[i].ep, false, &report);
	return time_before_eq(jiffies, report.time + FRESH) ? report.notes : 0;
}

/* Returns the DST_WIRE_NOTE_* that any node has reported lately. Any context. */
u16 dstb_poller_notes(struct dstb_poller *poller)
{
	u16 notes = 0;
	u32 i;

	for (i = 0; i < poller->nr; i++)
		notes |= dstb_poller_node_notes(poller, i);
	return notes;
}

/* Makes all targets report soon, and reads each superblock that is older than @age. Any context. */
void dstb_poller_ask(struct dstb_poller *poller, unsigned long age)
{
	struct dstb_report report;
	struct dstb_watched *w;
	s64 silence;
	u32 i;

	for (i = 0; i < poller->nr; i++) {
		w = &poller->nodes[i];
		get_report(w->ep, true, &report);
		silence = dstb_poller_silence(poller, i);
		if (silence == DSTB_NO_ANSWER)
			continue;
		if (jiffies - READ_ONCE(w->read_time) > age)
			WRITE_ONCE(w->read_time, jiffies - DSTB_READ_AGAIN);
		else if ((silence >= DSTB_QUIET_MS) == READ_ONCE(w->was_silent))
			continue;
		mod_delayed_work(poller->endpoints.workers->connect, &w->work, 0);
	}
}

static int reopen(struct dstb_watched *w, enum dstb_open_mode mode, struct dstb_errmsg *errmsg)
{
	static const struct dstb_needs needs = { .size = DSTB_MIN_SECTORS };
	int err = dstb_endpoint_reopen(w->ep, mode, &needs, errmsg);
	struct dstb_report report;

	/* Without any connection, the machine is more likely to be down. */
	WRITE_ONCE(w->advice,
		   err && errmsg->advice != DST_ADVICE_FIREWALL ? errmsg->advice : DST_ADVICE_NONE);
	/* A new session has not yet said whether this machine could take over. */
	if (!err && mode == DSTB_OPEN_INSPECT)
		get_report(w->ep, true, &report);
	return err;
}

/* Takes @super, which may be NULL. */
static void publish(struct dstb_watched *w, struct dstb_super *super, const char *why)
{
	struct dstb_poller *poller = poller_of(w->ep);

	mutex_lock(&poller->lock);
	swap(w->super, super);
	strscpy(w->why, why);
	mutex_unlock(&poller->lock);
	kvfree(super);
	complete(poller->news);
}

static void read_super(struct dstb_watched *w)
{
	struct dstb_super *super = kvmalloc(sizeof(*super), GFP_KERNEL);
	char text[sizeof(struct dstb_newer_text) + 4] = "it has no valid superblock";
	enum dstb_disk_state state = DSTB_DISK_VALID;
	struct dstb_errmsg network = {};
	struct dstb_newer_text newer;
	int err = super ? -EAGAIN : -ENOMEM;
	const char *why;

	if (super && w->super)
		err = dstb_super_refresh(w->ep, w->super, super);
	if (err == -EAGAIN)
		err = dstb_super_read(w->ep, super, &state, &why);
	w->read_time = jiffies;
	WRITE_ONCE(w->answered, jiffies);
	WRITE_ONCE(w->newer, !err && state == DSTB_DISK_NEWER);
	if (!err && state == DSTB_DISK_VALID) {
		publish(w, super, "");
		return;
	}
	if (w->newer)
		scnprintf(text, sizeof(text), "it %s", dstb_disk_newer_text(super, &newer));
	kvfree(super);
	/* A session that has worked so far has more likely lost its machine. */
	if (!w->super)
		dstb_endpoint_blame_network(w->ep, &network);
	publish(w, NULL, err ? dstb_errmsg_or(&network, "its disk can't be read") : text);
}

/*
 * Stores the latest fork on a node of an earlier timeline. That needs a session as a writer, for a
 * moment. The session ends like a claim that has failed, so that no standby takes it for a primary.
 */
static void store_fork(struct dstb_watched *w, s64 silence)
{
	struct dstb_poller *poller = poller_of(w->ep);
	struct dstb_errmsg errmsg = {};
	struct dstb_seen_fork fork;

	scoped_guard(mutex, &poller->lock)
		fork = poller->fork;
	if (!w->super || silence < poller->client.failover_ms ||
	    !dstb_label_lacks_fork(&w->super->label, fork) ||
	    (w->store_time && jiffies - w->store_time < DSTB_READ_AGAIN))
		return;
	w->store_time = jiffies ?: 1;
	WRITE_ONCE(poller->client.silence_ms, poller->client.failover_ms);
	WRITE_ONCE(poller->client.bye_flags, DST_WIRE_F_RELEASE);
	if (!reopen(w, DSTB_OPEN_IF_SILENT, &errmsg))
		dstb_super_store_fork(w->ep, fork);
	if (!reopen(w, DSTB_OPEN_INSPECT, &errmsg))
		read_super(w);
}

/*
 * A claim makes new connections. A firewall may drop those, and let the open ones go on. One
 * failure says little: the node may just have died, or be short of room for handshakes.
 */
static void probe(struct dstb_watched *w)
{
	struct dstb_poller *poller = poller_of(w->ep);
	struct dst_wire_welcome welcome;
	struct dstb_errmsg errmsg = {};

	if (!dstb_endpoint_is_remote(w->ep) ||
	    (!w->failed_probes && jiffies - w->probe_time < PROBE_AGAIN))
		return;
	w->probe_time = jiffies;
	w->failed_probes = dstb_endpoints_probe(&poller->endpoints, &w->ep->at, &welcome, &errmsg) ?
			   w->failed_probes + 1 : 0;
	if (w->failed_probes < 2 && !w->barred)
		return;
	guard(mutex)(&poller->lock);
	WRITE_ONCE(w->barred, w->failed_probes);
	WRITE_ONCE(w->advice, w->barred ? errmsg.advice ?: DST_ADVICE_FIREWALL : DST_ADVICE_NONE);
	scnprintf(w->barred_why, sizeof(w->barred_why), "new connections fail: %s",
		  dstb_errmsg_or(&errmsg, "can't connect"));
}

/* Returns true if the node has a session. */
static bool stay_connected(struct dstb_watched *w)
{
	struct dstb_errmsg errmsg = {};

	if (!READ_ONCE(w->lost) && dstb_endpoint_connections(w->ep))
		return true;
	WRITE_ONCE(w->lost, false);
	if (w->super)
		publish(w, NULL, "its connection broke");
	if (reopen(w, DSTB_OPEN_INSPECT, &errmsg)) {
		publish(w, NULL, dstb_errmsg_or(&errmsg, "can't connect"));
		return false;
	}
	w->read_time = jiffies - DSTB_READ_AGAIN;
	w->probe_time = jiffies;
	w->failed_probes = 0;
	WRITE_ONCE(w->barred, false);
	return true;
}

static void watch_fn(struct work_struct *work)
{
	struct dstb_watched *w = container_of(to_delayed_work(work), struct dstb_watched, work);
	struct dstb_poller *poller = poller_of(w->ep);
	unsigned int noio = memalloc_noio_save();

	if (stay_connected(w)) {
		s64 silence = dstb_poller_silence(poller, w - poller->nodes);
		bool silent = silence >= DSTB_QUIET_MS;
		/* A writer that has gone has left its last record. A new one has made its first. */
		bool read = silent != w->was_silent || jiffies - w->read_time >= DSTB_READ_AGAIN;

		if (read)
			read_super(w);
		WRITE_ONCE(w->was_silent, silent);
		store_fork(w, silence);
		/* Right after a read, which it must not delay. No claim may wait for it either. */
		if (read && (!silent || w->failed_probes))
			probe(w);
	}
	memalloc_noio_restore(noio);
	queue_delayed_work(poller->endpoints.workers->connect, &w->work, POLL);
}

static void node_suspending(struct dstb_endpoint *ep)
{
	struct dstb_watched *w = &poller_of(ep)->nodes[ep->number];

	WRITE_ONCE(w->lost, true);
	/* A session that ends at once must not be opened again at once. */
	if (jiffies - READ_ONCE(w->read_time) > POLL)
		mod_delayed_work(ep->group->workers->connect, &w->work, 0);
}

static void node_lost(struct dstb_endpoint *ep, u32 bye, const char *reason)
{
	node_suspending(ep);
}

static void fill_stacking(const struct dstb_client *client, struct dst_wire_hello *hello)
{
	dstb_stacking_fill_disk(client, NULL, hello);
}

static const struct dstb_owner_ops poller_ops = {
	.session.suspending = node_suspending,
	.session.lost = node_lost,
	.session.requeue = dstb_leg_unreachable,
	.tracker.requeue = dstb_leg_unreachable,
};

/* A local disk that hangs keeps sessions open for long. No primary may count on them meanwhile. */
static void withdraw(struct dstb_poller *poller)
{
	struct dstb_report report;
	u32 i;

	WRITE_ONCE(poller->client.ping_flags, 0);
	WRITE_ONCE(poller->client.notes, 0);
	for (i = 0; i < poller->nr && poller->nodes[i].ep; i++)
		get_report(poller->nodes[i].ep, true, &report);
}

/**
 * dstb_poller_stop() - close the sessions, and free a poller
 * @poller:	the poller, or NULL
 *
 * Context: process, may sleep.
 */
void dstb_poller_stop(struct dstb_poller *poller)
{
	struct dstb_watched *w;

	if (!poller)
		return;
	withdraw(poller);
	dstb_client_kill(&poller->client);
	for (w = poller->nodes; w < poller->nodes + poller->nr && w->ep; w++)
		if (dstb_endpoint_is_remote(w->ep) && dstb_endpoint_busy(w->ep))
			dstb_endpoint_abort(w->ep, "stopped", false);
	for (w = poller->nodes; w < poller->nodes + poller->nr && w->ep; w++) {
		disable_delayed_work_sync(&w->work);
		dstb_endpoint_free(w->ep);
		kvfree(w->super);
	}
	dstb_endpoints_exit(&poller->endpoints);
	kvfree(poller);
}

/**
 * dstb_poller_start() - begin to watch nodes
 * @like:	has the name, the uuid, the namespace and a failover time
 * @cfg:	the nodes, all of which are exports
 * @news:	is completed after each change
 *
 * Context: process, may sleep.
 * Return: the poller, or NULL without memory.
 */
struct dstb_poller *dstb_poller_start(const struct dstb_client *like,
				      const struct dstb_volume_config *cfg,
				      struct completion *news)
{
	struct dstb_poller *poller =
		kvzalloc(struct_size(poller, nodes, cfg->nr_nodes), GFP_KERNEL);
	static const struct dstb_options opts = { .use = DSTB_USE_STANDBY, .connections = 1 };
	int err;
	u32 i;

	if (!poller)
		return NULL;
	poller->nr = cfg->nr_nodes;
	poller->news = news;
	mutex_init(&poller->lock);
	dstb_device_init(&poller->device);
	dstb_client_init_like(&poller->client, like);
	poller->client.fill_stacking = fill_stacking;
	poller->endpoints = (struct dstb_endpoints) {
		.ops = &poller_ops, .client = &poller->client, .opts = &opts,
		.device = &poller->device,
	};
	err = dstb_endpoints_init(&poller->endpoints);
	for (i = 0; !err && i < poller->nr; i++) {
		INIT_DELAYED_WORK(&poller->nodes[i].work, watch_fn);
		poller->nodes[i].ep = dstb_endpoint_alloc(&poller->endpoints, &cfg->nodes[i].at, i);
		err = poller->nodes[i].ep ? 0 : -ENOMEM;
	}
	if (err) {
		dstb_poller_stop(poller);
		return NULL;
	}
	for (i = 0; i < poller->nr; i++)
		queue_delayed_work(poller->endpoints.workers->connect, &poller->nodes[i].work, 0);
	return poller;
}
