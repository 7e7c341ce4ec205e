// SPDX-License-Identifier: GPL-2.0
/*
 * A guest's disk: each attached machine has the device, and only the writer writes. Its writes go
 * to no other machine's volume, so it first makes itself the primary. Terms then fence it as they
 * fence any primary. recovery/writers.c has the rules.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/sched/signal.h>

#include "attach/attach.h"
#include "lib/wait.h"

#define NAMING_WAIT	(10 * HZ)	/* for a commit, or for a standby to read it */
#define DRAIN_WAIT	(7 * HZ)	/* for the writes of a writer that is displaced */
#define COMMIT_WAIT	(HZ / 4)	/* in a step of the thread */

static void follow_rule(struct dstb_attachment *att, enum dstb_write_rule rule)
{
	dstb_proxy_set_writes(att->proxy, rule == DSTB_WRITE_GOES  ? DSTB_PROXY_OPEN :
					  rule == DSTB_WRITE_FAILS ? DSTB_PROXY_FAILS :
								     DSTB_PROXY_HOLDS);
}

/* ---- a standby ---- */

/* Lets writes fail, or claims the volume for them. For the thread. */
void dstb_writer_stand_by(struct dstb_attachment *att)
{
	enum dstb_write_rule rule = dstb_write_rule_standby(&att->super->writers, att->ticket);

	if (!att->super->guest)
		return;
	follow_rule(att, rule);
	if (rule == DSTB_WRITE_CLAIMS || time_after(jiffies, att->expected_until))
		att->expected_until = 0;
	if (att->expected_until)
		dstb_poller_ask(att->poller, HZ / 25);
	if (rule == DSTB_WRITE_CLAIMS && READ_ONCE(att->proxy->held_writes)) {
		att->standby.yields_to = 0;
		att->standby.for_write = true;
		set_bit(DSTB_ASK_PROMOTE, &att->requests);
	} else if (att->standby.for_write) {
		att->standby.for_write = false;
		clear_bit(DSTB_ASK_PROMOTE, &att->requests);
	}
}

/* ---- the primary ---- */

static struct dstb_writers committed_writers(struct dstb_volume *vol)
{
	guard(spinlock_irq)(&vol->set.lock);
	return vol->members.stored_writers;
}

static bool are_committed(struct dstb_volume *vol, const struct dstb_writers *writers)
{
	struct dstb_writers committed = committed_writers(vol);

	return !memcmp(&committed, writers, sizeof(committed));
}

/* Asks for a record with @writers, and waits for its commit. The volume is held. */
static bool commit_writers(struct dstb_attachment *att, const struct dstb_writers *writers,
			   unsigned long timeout)
{
	struct dstb_volume *vol = att->vol;

	att->primary.writers = *writers;
	scoped_guard(spinlock_irq, &vol->set.lock) {
		vol->members.request.writers = *writers;
		vol->members.request.names_writers = true;
	}
	dstb_nodes_kick_commit(&vol->set);
	return dstb_wait_var(&vol->members.stored, are_committed(vol, writers), TASK_KILLABLE,
			     timeout) > 0;
}

static enum dstb_write_rule primary_rule(struct dstb_attachment *att,
					 const struct dstb_writers *latest)
{
	struct dstb_writers committed = committed_writers(att->vol);

	return dstb_write_rule_primary(&committed, latest, att->ticket);
}

/* Lets writes go on if this machine may write. Needs the step_lock, and the volume is held. */
void dstb_writer_lead(struct dstb_attachment *att)
{
	struct dstb_writers writers = att->primary.writers;

	if (att->primary.sharing != DSTB_GUEST)
		return;
	if (READ_ONCE(att->proxy->held_writes) &&
	    primary_rule(att, &writers) == DSTB_WRITE_SUCCEEDS_WRITER) {
		dstb_writers_succeed(&writers);
		commit_writers(att, &writers, COMMIT_WAIT);
		pr_info("volume %s: this machine is the writer now\n", att->client.name);
	}
	follow_rule(att, primary_rule(att, &writers));
}

/* Returns true if the record names this machine as the writer, and it has the device open. */
bool dstb_writer_is_busy(const struct dstb_attachment *att)
{
	return att->ticket && att->super->writers.now.ticket == att->ticket &&
	       READ_ONCE(att->proxy->device.openers);
}

/*
 * Call this when the volume has stopped, and the proxy has drained. If writes were not flushed, the
 * next primary may lack them. So the users of the device must not go on.
 */
void dstb_writer_step_down(struct dstb_attachment *att)
{
	if (att->primary.sharing != DSTB_GUEST)
		return;
	follow_rule(att, dstb_write_rule_standby(&att->primary.writers, att->ticket));
	if (!dstb_proxy_forget_unflushed(att->proxy))
		return;
	if (READ_ONCE(att->proxy->device.openers))
		pr_warn("volume %s: writes that were not flushed may be lost, so its device fails\n",
			att->client.name);
	scoped_guard(mutex, &att->lock)
		att->ticket = 0;
	dstb_proxy_set_writes(att->proxy, DSTB_PROXY_FAILS);
	dstb_proxy_shut(att->proxy, DSTB_PROXY_FAILS);
}

/* ---- commands ---- */

static int check_guest(const struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	if (!att->super->guest)
		return dstb_error(errmsg, -EINVAL, "volume '%s' is no guest's disk",
				  att->client.name);
	if (!att->proxy || !att->proxy->guest || !att->proxy->disk ||
	    (att->vol && att->primary.sharing != DSTB_GUEST))
		return dstb_error(errmsg, -EAGAIN, "volume '%s' has no device on this machine yet",
				  att->client.name);
	return 0;
}

static int set_ticket(struct dstb_attachment *att, u64 ticket, struct dstb_errmsg *errmsg)
{
	int err = check_guest(att, errmsg);

	if (err)
		return err;
	if (ticket && att->cfg->client)
		return dstb_error(errmsg, -EPERM,
				  "this machine is a client of '%s', which can't be the writer",
				  att->client.name);
	/* A guest that was displaced must not write with the ticket of a later one. */
	if (READ_ONCE(att->proxy->device.openers))
		return dstb_error(errmsg, -EBUSY, "volume '%s' is open on this machine",
				  att->client.name);
	err = dstb_proxy_announce_cache(att->proxy);
	if (err)
		return err;
	scoped_guard(mutex, &att->lock)
		att->ticket = ticket;
	att->expected_until = ticket ? (jiffies + NAMING_WAIT) ?: 1 : 0;
	dstb_proxy_set_writes(att->proxy, DSTB_PROXY_FAILS);
	complete(&att->news);
	return 0;
}

/**
 * dstb_writer_set_ticket() - give this machine another ticket
 * @att:	the attachment, not raw
 * @ticket:	random, so that no record has had it; 0 for none
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno; -EBUSY if the device is open.
 */
int dstb_writer_set_ticket(struct dstb_attachment *att, u64 ticket, struct dstb_errmsg *errmsg)
{
	int err;

	if (mutex_lock_killable(&att->step_lock))
		return -EINTR;
	err = set_ticket(att, ticket, errmsg);
	mutex_unlock(&att->step_lock);
	return err;
}

/* The volume is held. */
static int name_writer(struct dstb_attachment *att, enum dstb_naming how,
		       const struct dstb_writer *who, struct dstb_errmsg *errmsg)
{
	struct dstb_writers writers = att->primary.writers;
	int err = 0;

	dstb_writers_name(&writers, how, who);
	/* The new writer reads before it writes. No write of this machine may land after that. */
	if (primary_rule(att, &writers) != DSTB_WRITE_GOES &&
	    !dstb_proxy_end_writes(att->proxy, DRAIN_WAIT))
		err = dstb_error(errmsg, -ETIMEDOUT, "requests of volume '%s' do not end in time",
				 att->client.name);
	else
		commit_writers(att, &writers, 0);
	dstb_writer_lead(att);
	return err;
}

/**
 * dstb_writer_name() - change the machines that the record names as writers
 * @att:	the attachment, not raw
 * @how:	the change
 * @who:	the machine; its ticket is not 0
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps for seconds at most.
 * Return: 0 after the commit, or a negative errno: -EREMOTE if this machine is not the primary.
 * After -EINPROGRESS, a later commit may still make the change.
 */
int dstb_writer_name(struct dstb_attachment *att, enum dstb_naming how,
		     const struct dstb_writer *who, struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = NULL;
	struct dstb_writers writers;
	int err;

	if (mutex_lock_killable(&att->step_lock))
		return -EINTR;
	err = check_guest(att, errmsg);
	if (!err && !(att->vol && percpu_ref_tryget_live(&att->vol->users)))
		err = dstb_error(errmsg, -EREMOTE, "this machine is not the primary of '%s'",
				 att->client.name);
	if (!err) {
		vol = att->vol;
		kref_get(&vol->kref);
		err = name_writer(att, how, who, errmsg);
		writers = att->primary.writers;
		percpu_ref_put(&vol->users);
	}
	mutex_unlock(&att->step_lock);
	/* The thread may step down meanwhile. */
	if (!err && dstb_wait_var(&vol->members.stored, are_committed(vol, &writers),
				  TASK_KILLABLE, NAMING_WAIT) <= 0)
		err = dstb_error(errmsg, -EINPROGRESS,
				 "too few nodes of volume '%s' have stored its new writer",
				 att->client.name);
	if (vol)
		dstb_volume_put(vol);
	complete(&att->news);
	return err;
}
