// SPDX-License-Identifier: GPL-2.0
/*
 * The commands that begin and end an attachment, or change its role.
 */
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "attach/readiness.h"
#include "lib/event.h"
#include "lib/wait.h"

#define ROLE_WAIT	(10 * HZ)	/* for a change of the role */
#define READY_WAIT	(6 * HZ)	/* for a standby, before a demote is refused */
#define RELEASE_WAIT	(HZ * 6 / 10)	/* until a standby sees a release */
#define NEVER		(jiffies + MAX_JIFFY_OFFSET)
#define PENALTY		(60UL * HZ)	/* without a claim, after a service has failed */
#define PENALTY_AGE	(3600UL * HZ)

DEFINE_FREE(attachment, struct dstb_attachment *, dstb_attach_put(_T))

static int fail_on_signal(struct dstb_errmsg *errmsg)
{
	return dstb_advise(errmsg, -EINTR, DST_ADVICE_KILLED, "the command was interrupted");
}

static u32 steps_of(struct dstb_attachment *att)
{
	return smp_load_acquire(&att->steps); /* pairs with count_step() */
}

/* Waits for the step after the one in @seen. Returns false at @end, or after a signal. */
static bool await_step(struct dstb_attachment *att, u32 *seen, unsigned long end, int state)
{
	long left = dstb_wait_var(&att->steps, steps_of(att) != *seen, state, dstb_time_left(end));

	*seen = steps_of(att);
	return left > 0 && time_before(jiffies, end);
}

/* ---- beginning ---- */

static int run_or_discard(struct dstb_attachment *att, int err, struct dstb_errmsg *errmsg)
{
	err = err ?: dstb_attach_run(att, errmsg);
	if (err)
		dstb_attach_discard(att);
	return err;
}

/**
 * dstb_attach_volume() - make this machine the primary of a running volume that has failover
 * @vol:	the volume, which has no attachment
 * @cfg:	the options of this machine
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0, or a negative errno. The volume may be stopped then.
 */
int dstb_attach_volume(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		       struct dstb_errmsg *errmsg)
{
	struct dstb_attachment *att __free(attachment) =
		dstb_attach_new(vol->set.client.net, cfg, false);
	int err;

	if (!att)
		return -ENOMEM;
	att->client.uuid = vol->set.client.uuid;
	att->cfg->uuid = vol->set.client.uuid;
	mutex_lock(&att->step_lock);
	err = dstb_name_owner_add(&att->holder, vol, errmsg) ?:
	      dstb_primary_begin(att, vol, errmsg);
	mutex_unlock(&att->step_lock);
	return run_or_discard(att, err, errmsg);
}

static bool is_known(const struct dstb_volume_config *cfg, const struct dstb_node_config *node)
{
	const struct dstb_node_config *known;

	for (known = cfg->nodes; known < cfg->nodes + cfg->nr_nodes; known++)
		if (!strcmp(known->at.path, node->at.path) &&
		    (node->at.path[0] || (dstb_addr_equal(&known->at.addr, &node->at.addr) &&
					  !strcmp(known->at.export, node->at.export))))
			return true;
	return false;
}

/*
 * A forced assembly asks only the given nodes. But this machine must find the others when they
 * return: they could elect a second primary, or have one.
 */
static void add_absent(const struct dstb_attachment *att, struct dstb_volume_config *cfg)
{
	const struct dstb_node_config *node;

	for (node = att->cfg->nodes; node < att->cfg->nodes + att->cfg->nr_nodes; node++) {
		if (is_known(cfg, node) || cfg->nr_nodes == DSTB_MAX_NODES)
			continue;
		__set_bit(cfg->nr_nodes, cfg->absent);
		cfg->nodes[cfg->nr_nodes] = *node;
		cfg->nodes[cfg->nr_nodes++].learned = true;
	}
}

/* The operator assembles the volume of a standby, as with a takeover or a forced quorum. */
static int assemble_attached(struct dstb_attachment *att, struct dstb_volume_config *cfg,
			     struct dstb_volume **volp, struct dstb_errmsg *errmsg)
{
	enum dstb_open_mode mode = cfg->opts.open_mode;
	int err;

	if (att->vol)
		return dstb_error(errmsg, -EEXIST, "volume '%s' already runs on this machine",
				  cfg->name);
	if (test_bit(DSTB_ASK_END, &att->requests))
		return dstb_error(errmsg, -EEXIST, "volume name '%s' is taken", cfg->name);
	cfg->holder = &att->holder;
	cfg->uuid = att->client.uuid;
	cfg->opts = att->cfg->opts;
	cfg->opts.open_mode = mode;
	if (!cfg->key[0])
		strscpy(cfg->key, att->cfg->key);
	if (cfg->rescue.named_only)
		add_absent(att, cfg);
	err = dstb_volume_make(att->client.net, cfg, true, volp, errmsg);
	if (err)
		return err;
	err = dstb_primary_begin(att, *volp, errmsg);
	if (err && att->vol)
		dstb_primary_end(att, DSTB_STOP_FORCE, "its block device can't be added");
	if (err)
		dstb_volume_put(*volp);
	complete(&att->news);
	return err;
}

/**
 * dstb_attach_make() - dstb_volume_make(), and an attachment if the volume has failover
 * @net:	network namespace of its sockets
 * @cfg:	its configuration
 * @assemble:	the volume already exists on its nodes
 * @volp:	gets the volume with a reference
 * @errmsg:	gets the error message
 *
 * Context: process; may sleep for seconds.
 * Return: 0, or a negative errno. No volume is left then.
 */
int dstb_attach_make(struct net *net, struct dstb_volume_config *cfg, bool assemble,
		     struct dstb_volume **volp, struct dstb_errmsg *errmsg)
{
	struct dstb_attachment *att __free(attachment) = dstb_attach_get(net, cfg->name);
	int err;

	if (att && att->super && assemble) {
		if (mutex_lock_killable(&att->step_lock))
			return fail_on_signal(errmsg);
		err = assemble_attached(att, cfg, volp, errmsg);
		mutex_unlock(&att->step_lock);
		return err;
	}
	err = dstb_volume_make(net, cfg, assemble, volp, errmsg);
	if (err || !(*volp)->set.client.failover_ms)
		return err;
	err = dstb_attach_volume(*volp, cfg, errmsg);
	if (err) {
		dstb_volume_end(*volp, DSTB_STOP_FORCE);
		dstb_volume_put(*volp);
	}
	return err;
}

/* A standby that has lost track of its volume learns where to look. Needs the step_lock. */
static void add_nodes(struct dstb_attachment *att, const struct dstb_volume_config *cfg)
{
	const struct dstb_node_config *node;

	for (node = cfg->nodes; !att->vol && node < cfg->nodes + cfg->nr_nodes; node++) {
		if (!dstb_location_export(&node->at) || is_known(att->cfg, node) ||
		    att->cfg->nr_nodes == DSTB_MAX_NODES ||
		    (!node->at.path[0] && dstb_addr_is_own(att->client.net, &node->at.addr) &&
		     dstb_export_instance_of(att->client.net, node->at.export)))
			continue;
		dstb_view_close(att);
		guard(mutex)(&att->lock);
		att->cfg->nodes[att->cfg->nr_nodes++] = *node;
	}
}

static int check_client(const struct dstb_attachment *att, const struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg)
{
	if (cfg->client && !att->super->shared)
		return dstb_error(errmsg, -EINVAL,
				  "volume '%s' is not shared, so a client would have no device",
				  cfg->name);
	return 0;
}

static int attach_again(struct dstb_attachment *att, const struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg)
{
	if (!att->super ||
	    (!uuid_is_null(&cfg->uuid) && !uuid_equal(&cfg->uuid, &att->client.uuid)))
		return dstb_error(errmsg, -EEXIST, "volume name '%s' is taken", cfg->name);
	if (check_client(att, cfg, errmsg))
		return -EINVAL;
	if (mutex_lock_killable(&att->step_lock))
		return fail_on_signal(errmsg);
	mutex_lock(&att->lock);
	att->cfg->prefer = cfg->prefer;
	att->cfg->client = cfg->client;
	if (cfg->key[0])
		strscpy(att->cfg->key, cfg->key);
	mutex_unlock(&att->lock);
	add_nodes(att, cfg);
	mutex_unlock(&att->step_lock);
	return 0;
}

/**
 * dstb_attach_standby() - make this machine a standby, unless it is attached already
 * @net:	network namespace of its sockets
 * @cfg:	some nodes of the volume, and the options of this machine. Gets the policy
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps until a node has answered.
 * Return: 0 or a negative errno.
 */
int dstb_attach_standby(struct net *net, struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg)
{
	struct dstb_attachment *att __free(attachment) = dstb_attach_get(net, cfg->name);
	int err;
	u32 i;

	if (att)
		return attach_again(att, cfg, errmsg);
	if (!cfg->nr_nodes)
		return dstb_error(errmsg, -ENXIO, "no node of volume '%s' is known here",
				  cfg->name);
	for (i = 0; i < cfg->nr_nodes; i++)
		if (!dstb_location_export(&cfg->nodes[i].at))
			return dstb_error(errmsg, -EINVAL,
					  "a standby uses only exports. Export %s, and attach again",
					  cfg->nodes[i].at.path);
	att = dstb_attach_new(net, cfg, false);
	if (!att)
		return -ENOMEM;
	strscpy(att->reason, "it has not heard from the nodes yet");
	err = dstb_view_first(att, errmsg) ?: check_client(att, cfg, errmsg) ?:
	      dstb_name_owner_add(&att->holder, NULL, errmsg);
	strscpy(cfg->policy, att->super->policy);
	if (!err)
		dstb_event_volume(&att->client, "", "standby", "");
	return run_or_discard(att, err, errmsg);
}

static bool scans_partitions(struct dstb_attachment *att)
{
	guard(mutex)(&att->lock);
	return att->proxy && !READ_ONCE(att->proxy->device.scanned) &&
	       dstb_proxy_is_open(att->proxy);
}

/**
 * dstb_attach_raw() - create a raw volume
 * @net:	network namespace of its sockets
 * @cfg:	its name and options, and one remote node
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps until the partition table has been read, unless the caller is killed.
 * Return: 0 or a negative errno.
 */
int dstb_attach_raw(struct net *net, const struct dstb_volume_config *cfg,
		    struct dstb_errmsg *errmsg)
{
	struct dstb_attachment *att __free(attachment) = dstb_attach_new(net, cfg, true);
	u32 seen = 0;
	int err;

	if (!att)
		return -ENOMEM;
	err = dstb_name_owner_add(&att->holder, NULL, errmsg) ?: dstb_raw_begin(att, errmsg);
	err = run_or_discard(att, err, errmsg);
	while (!err && scans_partitions(att) && await_step(att, &seen, NEVER, TASK_KILLABLE))
		;
	return err;
}

/* ---- ending ---- */

static int close_proxy(struct dstb_attachment *att, bool force, struct dstb_errmsg *errmsg)
{
	guard(mutex)(&att->lock);
	if (!att->proxy)
		return 0;
	if (dstb_device_close(&att->proxy->device, force) == -EBUSY)
		return dstb_error(errmsg, -EBUSY, "volume '%s' is in use (mounted, exported, open)",
				  att->client.name);
	/* A handshake need not end by itself. */
	dstb_client_kill(&att->proxy->client);
	return 0;
}

static bool has_proxy(struct dstb_attachment *att)
{
	guard(mutex)(&att->lock);
	return att->proxy;
}

/* A claim may be under way, so the volume is looked up when no other one can follow. */
static int stop_volume(struct dstb_attachment *att, bool force, struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_stop(att->client.net, att->client.name, force, NULL);

	if (err == -ENOENT && !mutex_lock_killable(&att->step_lock))
		mutex_unlock(&att->step_lock);
	if (err == -ENOENT || err == -EBUSY)
		err = dstb_volume_stop(att->client.net, att->client.name, force, errmsg);
	if (err == -ENOENT)
		errmsg->text[0] = 0;
	return err == -ENOENT || err == -EINPROGRESS ? 0 : err;
}

/**
 * dstb_attach_stop() - end an attachment, and stop its volume
 * @att:	the attachment
 * @force:	also if the block device is open; its requests fail
 * @errmsg:	gets the error message
 *
 * Context: process, sleeps. If the caller is killed, the stop goes on.
 * Return: 0, -EBUSY or -EINTR.
 */
int dstb_attach_stop(struct dstb_attachment *att, bool force, struct dstb_errmsg *errmsg)
{
	int err;

	set_bit(DSTB_ASK_STAY, &att->requests);
	err = has_proxy(att) ? close_proxy(att, force, errmsg) : stop_volume(att, force, errmsg);
	if (err == -EBUSY) {
		clear_bit(DSTB_ASK_STAY, &att->requests);
		return err;
	}
	dstb_attach_ask(att, DSTB_ASK_END);
	err = dstb_await_background(&att->ended, errmsg);
	return err == -EINTR ? fail_on_signal(errmsg) : err;
}

/* ---- roles ---- */

static bool is_primary(struct dstb_attachment *att)
{
	guard(mutex)(&att->lock);
	return att->vol;
}

/* Returns true if the machine has that role within ROLE_WAIT. Repeats @request meanwhile. */
static bool wait_for_role(struct dstb_attachment *att, bool primary, int request)
{
	unsigned long end = jiffies + ROLE_WAIT, next = jiffies;
	u32 seen = steps_of(att);

	while (is_primary(att) != primary) {
		if (time_after_eq(jiffies, end) || completion_done(&att->ended) ||
		    signal_pending(current))
			return false;
		if (request >= 0 && time_after_eq(jiffies, next)) {
			dstb_attach_ask(att, request);
			next = jiffies + 2 * HZ;
		}
		await_step(att, &seen, request >= 0 && time_before(next, end) ? next : end,
			   TASK_INTERRUPTIBLE);
	}
	return true;
}

static const char no_such_standby[] = "no standby that is ready has that name";

/* Names the successor in the record; NULL for any. Returns why it could not take over, or NULL. */
static const char *name_successor(struct dstb_attachment *att, const char *to, bool force)
{
	u16 wanted = force ? DST_WIRE_NOTE_NAMED : DST_WIRE_NOTE_CHOSEN;
	u32 id = to ? dstb_successor_id(to) : 0;
	struct dstb_volume *vol;
	const char *why;

	guard(mutex)(&att->lock);
	vol = att->vol;
	if (!vol || !percpu_ref_tryget_live(&vol->users))
		return NULL;
	if (xchg(&vol->members.request.successor, id) != id)
		dstb_nodes_kick_commit(&vol->set);
	why = force ? NULL : dstb_readiness_heard(&vol->set);
	if (!why && to && !(dstb_watch_standbys(&vol->set).notes & wanted))
		why = no_such_standby;
	percpu_ref_put(&vol->users);
	return why;
}

/* A machine that has just become a standby needs a moment to say that it is ready. */
static int find_successor(struct dstb_attachment *att, const char *to, bool force,
			  struct dstb_errmsg *errmsg)
{
	unsigned long end = jiffies + READY_WAIT;
	u32 seen = steps_of(att);
	const char *why;

	while ((why = name_successor(att, to, force)) &&
	       await_step(att, &seen, end, TASK_INTERRUPTIBLE))
		;
	if (why && signal_pending(current))
		return fail_on_signal(errmsg);
	if (why == no_such_standby)
		return dstb_advise(errmsg, -ENOLINK, DST_ADVICE_NO_SUCH_STANDBY, "%s", why);
	if (why)
		return dstb_advise(errmsg, -ENOLINK,
				   force ? DST_ADVICE_NO_SUCCESSOR : DST_ADVICE_FORCE_DEMOTE,
				   "no standby would take over if this machine failed: %s", why);
	return 0;
}

/* Needs the step_lock. */
static int begin_demote(struct dstb_attachment *att, bool force, bool failed,
			struct dstb_errmsg *errmsg)
{
	struct dstb_standby *standby = &att->standby;
	struct dstb_volume *vol = att->vol;

	if (!vol || percpu_ref_is_dying(&vol->users))
		return dstb_error(errmsg, -EALREADY, "this machine is not the primary of '%s'",
				  att->client.name);
	if (!force && dstb_writer_is_busy(att))
		return dstb_error(errmsg, -EBUSY,
				  "a guest on this machine has volume '%s' open, and its next write would take it back",
				  att->client.name);
	if (!failed) {
		standby->yields_to = READ_ONCE(vol->set.client.term);
		standby->takes_back = !force;
		return 0;
	}
	if (jiffies - standby->failed > PENALTY_AGE)
		standby->failures = 0;
	standby->failed = jiffies;
	standby->next_claim = jiffies + (PENALTY << min(standby->failures++, 5U));
	return 0;
}

static int demote(struct dstb_attachment *att, bool force, bool failed,
		  struct dstb_errmsg *errmsg)
{
	bool shared = has_proxy(att), in_use;
	int err;

	if (mutex_lock_killable(&att->step_lock))
		return fail_on_signal(errmsg);
	err = begin_demote(att, force, failed, errmsg);
	in_use = !err && READ_ONCE(att->vol->device.openers);
	mutex_unlock(&att->step_lock);
	if (err)
		return err;
	/* Only a stop without force releases the volume. */
	if (!shared)
		err = dstb_volume_stop(att->client.net, att->client.name, force && in_use, errmsg);
	complete(&att->news);
	if (!err && !wait_for_role(att, false, shared ? DSTB_ASK_HAND_OVER : -1))
		err = signal_pending(current) ? fail_on_signal(errmsg) :
		      dstb_error(errmsg, -ETIMEDOUT, "requests of volume '%s' do not end in time",
				 att->client.name);
	if (err && err != -EINTR && !mutex_lock_killable(&att->step_lock)) {
		if (att->vol)
			att->standby = (struct dstb_standby) {
				.next_claim = jiffies, .routed = jiffies,
			};
		mutex_unlock(&att->step_lock);
	}
	return err;
}

/**
 * dstb_attach_demote() - release the volume, and make this machine a standby
 * @att:	the attachment, not raw
 * @force:	also without a standby, and if the block device is open
 * @failed:	a service has failed. The machine then abstains for a time, instead of until another
 *		one has been the primary
 * @to:		the host name or address of the standby that is to take over; NULL for any
 * @errmsg:	gets the error message
 *
 * Context: process, sleeps.
 * Return: 0 or a negative errno.
 */
int dstb_attach_demote(struct dstb_attachment *att, bool force, bool failed, const char *to,
		       struct dstb_errmsg *errmsg)
{
	int err = (force || failed) && !to ? 0 : find_successor(att, to, force, errmsg);

	err = err ?: demote(att, force, failed, errmsg);
	if (err)
		name_successor(att, NULL, true);
	return err;
}

static int report_not_promoted(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	const char *host = att->super->primary_host;

	guard(mutex)(&att->lock);
	if (att->vol)
		return 0;
	if (signal_pending(current))
		return fail_on_signal(errmsg);
	if (att->standby.has_primary && !att->super->shared)
		return dstb_advise(errmsg, -EBUSY, DST_ADVICE_DEMOTE_THERE, "%s is the primary",
				   *host ? host : "another machine");
	if (*att->reason)
		return dstb_advise(errmsg, -EAGAIN, att->standby.advice,
				   "this machine can't take over: %s", att->reason);
	return dstb_advise(errmsg, -ETIMEDOUT, DST_ADVICE_STATUS,
			   "the primary has not released the volume, and has not been silent for the failover time");
}

/**
 * dstb_attach_promote() - make this machine the primary, without force
 * @att:	the attachment, not raw
 * @errmsg:	gets the error message
 *
 * The primary of a shared volume is asked to hand it over. Another volume must have no primary.
 *
 * Context: process; sleeps for seconds at most.
 * Return: 0 if the machine is the primary, or a negative errno.
 */
int dstb_attach_promote(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	u32 seen = steps_of(att);
	unsigned long end;
	bool refused;

	if (mutex_lock_killable(&att->step_lock))
		return fail_on_signal(errmsg);
	att->standby.yields_to = 0;
	att->standby.next_claim = jiffies;
	if (att->poller)
		dstb_poller_ask(att->poller, HZ);
	refused = att->standby.has_primary && !att->super->shared;
	mutex_unlock(&att->step_lock);
	/* The primary may have released the volume a moment ago. */
	for (end = jiffies + RELEASE_WAIT; refused && await_step(att, &seen, end, TASK_KILLABLE);)
		refused = READ_ONCE(att->standby.has_primary);
	if (!refused)
		wait_for_role(att, true, DSTB_ASK_PROMOTE);
	clear_bit(DSTB_ASK_PROMOTE, &att->requests);
	return report_not_promoted(att, errmsg);
}

/* ---- raw volumes ---- */

/* Like dstb_volume_clear(), for a raw volume. */
int dstb_attach_clear(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	guard(mutex)(&att->lock);
	if (!att->proxy || !READ_ONCE(att->proxy->lost_writes))
		return dstb_error(errmsg, -EALREADY, "volume '%s' has lost no writes",
				  att->client.name);
	WRITE_ONCE(att->proxy->lost_writes, false);
	return 0;
}

/* Has the thread connect. Returns 0 if the volume has its export then, or a negative errno. */
static int connect_raw(struct dstb_attachment *att, enum dstb_request_bit request,
		       struct dstb_errmsg *errmsg)
{
	u32 seen = steps_of(att);

	dstb_attach_ask(att, request);
	while (test_bit(request, &att->requests) && !completion_done(&att->ended))
		if (!await_step(att, &seen, NEVER, TASK_INTERRUPTIBLE))
			return fail_on_signal(errmsg);
	guard(mutex)(&att->lock);
	if (att->proxy && dstb_proxy_is_open(att->proxy))
		return 0;
	if (att->proxy && READ_ONCE(att->proxy->fenced))
		return dstb_error(errmsg, -ESTALE, "volume '%s' is fenced", att->client.name);
	return dstb_error(errmsg, -ENOLINK, "volume '%s' can't reach its export. %s",
			  att->client.name,
			  request == DSTB_ASK_RESUME ? "Try again when that is back" :
						       "It gets the new size when it can");
}

/* Gives a raw volume the size that its export has now. Sleeps for a handshake. */
int dstb_attach_resize(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	return connect_raw(att, DSTB_ASK_RECONNECT, errmsg);
}

/* Lets a raw volume go on although its export has restarted. Sleeps for a handshake. */
int dstb_attach_resume(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	return connect_raw(att, DSTB_ASK_RESUME, errmsg);
}
