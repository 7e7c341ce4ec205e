// SPDX-License-Identifier: GPL-2.0
/*
 * An attachment that has the volume. It steps down before a standby can take over, so that the
 * users of the volume have time to end. The safety of the data does not depend on that.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "attach/readiness.h"
#include "lib/event.h"

#define POLL		(HZ / 4)
#define HEAD_START_MS	5000	/* it steps down so long before the failover time */
#define YIELD		(2 * HZ) /* for the standby that has asked for the volume */

/* Returns true if the status has a problem with a node that its state does not show. */
static bool has_trouble(const struct dstb_node *node)
{
	return READ_ONCE(node->sync.wrong) || READ_ONCE(node->disk.one_super) ||
	       READ_ONCE(node->health.assessment.slows_writes) ||
	       dstb_node_wants_replacement(node) || dstb_node_is_full(node);
}

/* Returns true if the volume is not healthy, for a reason that no state of a node shows. */
static bool has_data_trouble(struct dstb_volume *vol)
{
	return READ_ONCE(vol->damage.failures[READ].nr) ||
	       READ_ONCE(vol->damage.failures[WRITE].nr) ||
	       READ_ONCE(vol->damage.lost.nr) || READ_ONCE(vol->set.map.nr_lost) ||
	       dstb_nodes_lost_writes(&vol->set) || dstb_journal_trouble(vol->path.parity);
}

/* Returns DST_WIRE_NOTE_TROUBLE if it goes to all nodes. Otherwise only the troubled get it. */
static u16 note_trouble(struct dstb_volume *vol)
{
	bool all = has_data_trouble(vol);
	struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++) {
		WRITE_ONCE(node->ep->notes, has_trouble(node) ? DST_WIRE_NOTE_TROUBLE : 0);
		all |= dstb_node_serves_all(node) &&
		       (dstb_node_is_full(node) ||
			(dstb_node_is_needed(node) && READ_ONCE(node->disk.failing) & BIT(WRITE)));
	}
	return all ? DST_WIRE_NOTE_TROUBLE : 0;
}

/* Tells the standbys what they can't see. The map is searched only after a commit. */
static void tell_standbys(struct dstb_volume *vol, bool committed)
{
	u16 notes = vol->set.client.notes & DSTB_COPY_NOTES;

	if (committed)
		notes = dstb_primary_notes(&vol->set, DSTB_OTHERS_ANY);
	if (READ_ONCE(vol->members.request.successor))
		notes |= DST_WIRE_NOTE_CHOOSES;
	WRITE_ONCE(vol->set.client.notes, notes | note_trouble(vol));
}

/* Copies what a standby needs to know. The volume is held. */
static void copy_volume_state(struct dstb_attachment *att)
{
	struct dstb_volume_config *cfg = att->cfg;
	struct dstb_volume *vol = att->vol;
	struct dstb_node_config *to;
	struct dstb_node *node;
	bool committed;
	u32 i;

	guard(mutex)(&att->lock);
	cfg->opts = vol->set.opts;
	committed = dstb_super_get(&vol->members, att->super, &att->primary.generation);
	tell_standbys(vol, committed);
	if (!committed)
		return;
	cfg->nr_nodes = 0;
	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++) {
		to = &cfg->nodes[cfg->nr_nodes];
		spin_lock_irq(&node->lock);
		to->at = node->ep->at;
		to->settings = node->config;
		spin_unlock_irq(&node->lock);
		to->id = dstb_disk_id(node->disk.uuid.b);
		to->learned = true;
		cfg->nr_nodes += dstb_location_export(&to->at) && *dstb_location_export(&to->at);
	}
}

static void hand_over_fn(struct dstb_forward *forward)
{
	dstb_attach_ask(container_of(forward, struct dstb_attachment, primary.forward),
			DSTB_ASK_HAND_OVER);
}

static void start_forward(struct dstb_attachment *att)
{
	if (dstb_locations_forward_export(&att->vol->set, att->primary.forward.export))
		dstb_forward_start(&att->primary.forward);
}

static void open_device(struct dstb_attachment *att)
{
	dstb_shared_open(att, att->primary.forward.bdev, att->primary.forward.timeline);
}

/*
 * Lets the users of a shared device go on in a timeline that the operator has started on this
 * machine, if that timeline includes the last record that they have seen.
 */
static void adopt_own_fork(struct dstb_attachment *att, struct dstb_node_set *set)
{
	const struct dstb_record *known = &att->super->label.record;

	guard(spinlock_irq)(&set->lock);
	att->primary.forward.timeline = set->core->record.forks[0].timeline;
	if (att->timeline && att->timeline == known->forks[0].timeline + 1 &&
	    dstb_term_above(0, att->primary.forward.timeline) ==
	    dstb_term_above(0, set->core->record.gen.term) &&
	    dstb_record_relate(known, &set->core->record) == DSTB_ANCESTOR)
		att->timeline = att->primary.forward.timeline + 1;
}

static void configure_proxy(struct dstb_attachment *att)
{
	struct dstb_settings settings = dstb_settings_get(&att->vol->set);

	WRITE_ONCE(att->proxy->client.sole_opener, READ_ONCE(att->vol->set.client.sole_opener));
	dstb_proxy_configure(att->proxy, &settings);
}

static int share(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	struct dstb_forward *forward = &att->primary.forward;
	int err = att->primary.sharing ? dstb_shared_prepare(att) : 0;

	if (err || !att->proxy)
		return err;
	dstb_shared_hold(att);
	dstb_proxy_disconnect(att->proxy, 0);
	configure_proxy(att);
	forward->client = &att->vol->set.client;
	forward->bdev = att->primary.disk->part0;
	forward->arrivals = &att->proxy->arrivals;
	forward->hand_over = hand_over_fn;
	forward->reads_only = att->primary.sharing == DSTB_GUEST;
	start_forward(att);
	dstb_writer_lead(att);
	open_device(att);
	return dstb_shared_show(att, errmsg);
}

/**
 * dstb_primary_begin() - make a machine the primary
 * @att:	the attachment, which has no volume
 * @vol:	the volume that this machine has just made. The attachment takes its own reference
 * @errmsg:	gets the error message
 *
 * Context: process, with the step_lock. May sleep.
 * Return: 0, or a negative errno. Unless that is -ENODEV, dstb_primary_end() must follow.
 */
int dstb_primary_begin(struct dstb_attachment *att, struct dstb_volume *vol,
		       struct dstb_errmsg *errmsg)
{
	struct dstb_poller *poller = att->poller;
	int err;

	if (!percpu_ref_tryget_live(&vol->users))
		return dstb_error(errmsg, -ENODEV, "the volume was stopped meanwhile");
	kref_get(&vol->kref);
	att->primary = (struct dstb_primary) {
		.disk = vol->path.disk, .contact = jiffies, .last_complete_at = jiffies,
		.sharing = vol->sharing,
	};
	INIT_LIST_HEAD(&att->primary.forward.list);
	INIT_LIST_HEAD(&att->primary.forward.sessions);
	get_device(disk_to_dev(vol->path.disk));
	mutex_lock(&att->lock);
	att->vol = vol;
	att->poller = NULL;
	att->since = jiffies;
	att->standby = (struct dstb_standby) {
		.next_claim = jiffies, .failures = att->standby.failures,
		.failed = att->standby.failed, .routed = jiffies,
	};
	mutex_unlock(&att->lock);
	adopt_own_fork(att, &vol->set);
	copy_volume_state(att);
	att->primary.writers = att->super->writers;
	err = share(att, errmsg);
	percpu_ref_put(&vol->users);
	clear_bit(DSTB_ASK_HAND_OVER, &att->requests);
	clear_bit(DSTB_ASK_PROMOTE, &att->requests);
	dstb_poller_stop(poller);
	return err;
}

/**
 * dstb_primary_end() - stop the volume. The requests of a shared volume wait for the next primary
 * @att:	the attachment; its proxy is shut, or the stop is by force
 * @how:	the kind of stop
 * @why:	why the machine is a standby now, for its operator. NULL if the attachment ends
 *
 * Context: process, with the step_lock. Waits for the I/O on local disks.
 */
void dstb_primary_end(struct dstb_attachment *att, enum dstb_stop how, const char *why)
{
	struct dstb_volume *vol = att->vol;

	dstb_forward_stop(&att->primary.forward);
	if (att->proxy)
		dstb_shared_hold(att);
	/* Requests that wait for a node or a quorum would keep any other stop waiting. */
	if (att->proxy && how != DSTB_STOP_FORCE &&
	    !(dstb_forward_wait(&att->primary.forward, HZ) && dstb_proxy_drain(att->proxy, HZ)))
		how = DSTB_STOP_FORCE;
	dstb_volume_end(vol, how);
	/* Another task may be stopping the volume. */
	wait_for_completion_state(&vol->stopped, TASK_IDLE);
	dstb_forward_wait(&att->primary.forward, MAX_SCHEDULE_TIMEOUT);
	if (att->proxy) {
		dstb_proxy_drain(att->proxy, MAX_SCHEDULE_TIMEOUT);
		dstb_writer_step_down(att);
	}
	mutex_lock(&att->lock);
	att->vol = NULL;
	att->since = jiffies;
	att->standby.has_primary = false;
	att->standby.advice = DST_ADVICE_NONE;
	strscpy(att->reason, "it has not heard from the nodes yet");
	mutex_unlock(&att->lock);
	put_device(disk_to_dev(att->primary.disk));
	dstb_volume_put(vol);
	dstb_volume_changed();
	clear_bit(DSTB_ASK_HAND_OVER, &att->requests);
	if (!why || test_bit(DSTB_ASK_STAY, &att->requests))
		return;
	pr_info("volume %s: this machine is a standby now: %s\n", att->client.name, why);
	dstb_event_volume(&att->client, "stopped", "standby", why);
}

/* Returns true if the requests have ended in time. Otherwise they go on. */
static bool pause_requests(struct dstb_attachment *att)
{
	unsigned long end = jiffies + DSTB_HAND_OVER_WAIT;

	dstb_quiesce_end(&att->vol->members);
	dstb_shared_hold(att);
	dstb_forward_stop(&att->primary.forward);
	if (dstb_proxy_drain(att->proxy, DSTB_HAND_OVER_WAIT) &&
	    dstb_forward_wait(&att->primary.forward, max_t(long, end - jiffies, 1)) &&
	    dstb_proxy_flush(att->proxy, DSTB_HAND_OVER_WAIT))
		return true;
	start_forward(att);
	dstb_writer_lead(att);
	open_device(att);
	return false;
}

static bool has_willing_standby(const struct dstb_attachment *att)
{
	return dstb_watch_standbys(&att->vol->set).notes & DST_WIRE_NOTE_WILLING;
}

/* Returns true if no standby can send its requests to this machine. */
static bool is_cut_off(struct dstb_attachment *att)
{
	struct dstb_forward *forward = &att->primary.forward;
	char home[DSTB_EXPORT_NAME_LEN] = "";

	/* The operator has replaced or removed that node. */
	dstb_locations_forward_export(&att->vol->set, home);
	if (strcmp(home, forward->export)) {
		dstb_forward_stop(forward);
		forward->export[0] = 0;
		start_forward(att);
		WRITE_ONCE(att->vol->members.request.find_forward_export, true);
		dstb_nodes_kick_commit(&att->vol->set);
	}
	return !*home && has_willing_standby(att) && jiffies - att->since > 10 * HZ;
}

static bool serves_any(const struct dstb_node_set *set)
{
	const struct dstb_member *m = set->core->members;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (m[i].link == DSTB_LINK_READY && set->map.used[i] &&
		    (m[i].data == DSTB_DATA_IN_SYNC || m[i].rank))
			return true;
	return false;
}

/* Returns true if a node with current data is away. Without one, no standby could serve more. */
static bool misses_current(const struct dstb_node_set *set)
{
	const struct dstb_member *m = set->core->members;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (m[i].link != DSTB_LINK_READY && !(m[i].marks & DSTB_MARK_ABANDONED) &&
		    (m[i].data == DSTB_DATA_IN_SYNC || m[i].rank))
			return true;
	return false;
}

/*
 * An assembly needs a copy of each extent. So a primary keeps the part that it has, unless a
 * standby has all data after it has read all nodes again.
 */
static bool has_enough_data(struct dstb_attachment *att)
{
	struct dstb_node_set *set = &att->vol->set;
	bool alone = !has_willing_standby(att);

	guard(spinlock_irq)(&set->lock);
	if (!serves_any(set))
		return false;
	if (alone || !misses_current(set) || !dstb_core_count_unavailable(set->core))
		att->primary.last_complete_at = jiffies;
	return jiffies - att->primary.last_complete_at < 2 * DSTB_READ_AGAIN;
}

/* If the volume stopped, nothing would say where the data of an overwritten last copy is. */
static bool awaits_acceptance(const struct dstb_node_set *set)
{
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		if (dstb_node_awaits_acceptance(node))
			return true;
	return false;
}

/* Returns why the primary must step down, or NULL. The volume is held. */
static const char *check(struct dstb_attachment *att)
{
	struct dstb_volume *vol = att->vol;
	u32 ms = READ_ONCE(vol->set.client.failover_ms);
	bool has_data = has_enough_data(att);
	unsigned long contact;

	if (READ_ONCE(vol->state) == DST_VOLUME_STATE_FENCED)
		return "another machine has taken the volume over";
	if (!ms || awaits_acceptance(&vol->set))
		att->primary.contact = jiffies;
	else if (has_data && dstb_watch_last_contact(&vol->members, &contact) &&
		 time_after(contact, att->primary.contact))
		att->primary.contact = contact;
	if (!ms || jiffies - att->primary.contact < msecs_to_jiffies(ms - HEAD_START_MS))
		return NULL;
	return has_data ? "it has lost its quorum" : "it has reached no copy in sync";
}

/* The hand-over of a guest's disk leaves no dirty regions, which a resync would have to compare. */
static void release_volume(struct dstb_attachment *att)
{
	enum dstb_stop how = att->primary.sharing == DSTB_GUEST ? DSTB_STOP_CLEAN : DSTB_STOP_QUICK;

	dstb_primary_end(att, how, "it has handed the volume over");
	if (time_before(att->standby.next_claim, jiffies + YIELD))
		att->standby.next_claim = jiffies + YIELD;
}

/* Returns true if the volume has become a guest's disk, and has the device of another kind. */
static bool needs_restart(const struct dstb_attachment *att)
{
	return att->super->guest && att->primary.sharing != DSTB_GUEST;
}

/* A proxy has drained. The device of a volume without one may be open, and then stays for now. */
static void restart(struct dstb_attachment *att)
{
	if (!att->proxy && !dstb_volume_end(att->vol, DSTB_STOP_CLEAN))
		return;
	dstb_primary_end(att, DSTB_STOP_CLEAN, NULL);
	set_bit(DSTB_ASK_PROMOTE, &att->requests);
}

/* Returns the jiffies until the next step. */
unsigned long dstb_primary_step(struct dstb_attachment *att)
{
	struct dstb_volume *vol = att->vol;
	bool hand_over = false;
	const char *why;

	/* A command stops the volume. It may wait for requests that only a forced stop can end. */
	if (!percpu_ref_tryget_live(&vol->users)) {
		long left = dstb_time_left(att->primary.contact +
					   msecs_to_jiffies(vol->set.client.failover_ms));

		if (left && READ_ONCE(vol->state) != DST_VOLUME_STATE_STOPPED)
			return left;
		dstb_primary_end(att, DSTB_STOP_FORCE, "it was demoted");
		return 0;
	}
	copy_volume_state(att);
	why = check(att);
	if (att->proxy && !why) {
		if (att->proxy->mode == DSTB_PROXY_FAILS)
			open_device(att);
		configure_proxy(att);
		dstb_shared_show(att, NULL);
		dstb_writer_lead(att);
		hand_over = (test_bit(DSTB_ASK_HAND_OVER, &att->requests) || is_cut_off(att) ||
			     needs_restart(att)) && pause_requests(att);
	}
	percpu_ref_put(&vol->users);
	if (why) {
		pr_warn("volume %s: the primary steps down: %s\n", att->client.name, why);
		dstb_primary_end(att, DSTB_STOP_FORCE, why);
		att->standby.stepped_down = true;
	} else if (needs_restart(att) && (hand_over || !att->proxy)) {
		restart(att);
	} else if (hand_over) {
		release_volume(att);
	} else {
		clear_bit(DSTB_ASK_HAND_OVER, &att->requests);
	}
	return att->vol ? POLL : 0;
}
