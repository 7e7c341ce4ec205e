// SPDX-License-Identifier: GPL-2.0
/*
 * Exports that are suspended for a while: asked of everybody to leave, done when the device is
 * idle, undone by resume.
 *
 * The flag is what counts: set under dstb_target_lock before anybody is told, so nobody comes in
 * meanwhile. The waiting is done without the lock, holding a reference on the export; what may have
 * happened to it is looked at after each wait: removed, resumed.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/file.h>
#include <linux/sched/signal.h>

#include "lib/event.h"
#include "target/target.h"

#define LEAVE_MS	30000	/* for initiators that are asked to leave */
#define POLL_MS		200
#define IDLE_POLLS	5	/* so often in turn nothing of them was with the device */

/* Is there still something to wait for? */
static bool must_wait(const struct dstb_export *exp)
{
	return !list_empty(&exp->sessions) && READ_ONCE(exp->suspended) &&
	       !READ_ONCE(exp->removed);
}

static bool all_idle(const struct dstb_export *exp)
{
	struct dstb_tsession *sess;
	struct dstb_tconn *tc;

	list_for_each_entry(sess, &exp->sessions, list) {
		/* Only it knows what it has with the device: it leaves when it has nothing. */
		if (sess->local)
			return false;
		list_for_each_entry(tc, &sess->tconns, list)
			if (dstb_tconn_busy(tc))
				return false;
	}
	return true;
}

static void ask_to_leave(struct dstb_export *exp)
{
	struct dstb_tsession *sess;
	struct dstb_tconn *tc;

	list_for_each_entry(sess, &exp->sessions, list) {
		if (sess->local)
			sess->local->leave(sess->local->arg, DST_WIRE_ESUSPENDED,
					   "the export is being suspended");
		list_for_each_entry(tc, &sess->tconns, list)
			dstb_tconn_leaving(tc);
	}
}

/* Lets the initiators leave in their own time, which is limited. Drops the lock while waiting. */
static void wait_for_leave(struct dstb_export *exp)
{
	unsigned long end = jiffies + msecs_to_jiffies(LEAVE_MS);
	u32 idle_polls = 0;

	while (must_wait(exp) && idle_polls < IDLE_POLLS && time_before(jiffies, end) &&
	       !signal_pending(current)) {
		mutex_unlock(&dstb_target_lock);
		wait_event_interruptible_timeout(exp->gone, !must_wait(exp),
						 msecs_to_jiffies(POLL_MS));
		mutex_lock(&dstb_target_lock);
		idle_polls = all_idle(exp) ? idle_polls + 1 : 0;
	}
}

/* Ends who has not left, and waits for the device. Drops the lock while waiting. */
static int end_sessions(struct dstb_export *exp)
{
	struct dstb_tsession *sess;
	int err = 0;

	if (must_wait(exp))
		list_for_each_entry(sess, &exp->sessions, list)
			dstb_tsession_end(sess, DST_WIRE_ESUSPENDED, "the export is suspended");
	while (must_wait(exp) && !err) {
		mutex_unlock(&dstb_target_lock);
		err = wait_event_interruptible(exp->gone, !must_wait(exp));
		mutex_lock(&dstb_target_lock);
	}
	return err;
}

static bool has_cache(const struct dstb_export *exp)
{
	return !exp->config.read_only && bdev_write_cache(exp->bdev);
}

/*
 * Nothing that was replied to is left in a volatile cache: whatever is done to the device while the
 * export is suspended, this is the same life of it. Drops the lock while it flushes: nobody may
 * come in meanwhile, for it is not known yet which life that would be.
 */
static int flush_device(struct dstb_export *exp)
{
	struct file *file;
	int err;

	if (!has_cache(exp))
		return 0;
	exp->step = DSTB_SUSPEND_FLUSHING;
	file = get_file(exp->bdev_file);
	mutex_unlock(&dstb_target_lock);
	err = blkdev_issue_flush(file_bdev(file));
	mutex_lock(&dstb_target_lock);
	fput(file);
	exp->step = DSTB_SUSPEND_WAITING;
	wake_up_all(&exp->gone);
	if (err)
		pr_warn("export %s: can't be flushed (error %d): data in its write cache may be lost\n",
			exp->config.name, -err);
	return err;
}

static int suspend(struct dstb_export *exp, struct netlink_ext_ack *extack)
{
	const char *name = exp->config.name;
	int err, flush_err = 0;

	exp->suspended = true;
	exp->step = DSTB_SUSPEND_WAITING;
	exp->unflushed = false;
	dstb_event_export(exp->net, name, "added", "suspended", "");
	dstb_claim_kick_all(exp);
	ask_to_leave(exp);
	wait_for_leave(exp);
	err = end_sessions(exp);
	if (exp->suspended && !exp->removed) {
		flush_err = err ? 0 : flush_device(exp);
		exp->unflushed = flush_err || (err && has_cache(exp));
	}
	exp->step = DSTB_SUSPEND_NONE;
	if (exp->removed) {
		dstb_set_error_msg(extack, "export '%s' was removed meanwhile", name);
		return -ENOENT;
	}
	if (!exp->suspended) {
		dstb_set_error_msg(extack, "export '%s' was resumed meanwhile", name);
		return -ECANCELED;
	}
	if (err)
		dstb_set_error_msg(extack,
				   "interrupted: export '%s' is suspended, but its device is still busy",
				   name);
	if (flush_err)
		dstb_set_error_msg(extack,
				   "export '%s' is suspended, but can't be flushed (error %d)",
				   name, -flush_err);
	return err ? -EINTR : flush_err;
}

/**
 * dstb_export_suspend() - have everybody leave an export, and let nobody in until it is resumed
 * @net:	network namespace
 * @name:	its name
 * @extack:	gets the sentence
 *
 * Context: process; sleeps until the device is idle. A signal ends the waiting, not the suspension.
 * Return: 0, -ENOENT, -EALREADY, -EBUSY if it is just being resumed, -ECANCELED if it was resumed
 * meanwhile; or -EINTR, or how its device could not be flushed, and it is suspended all the same.
 */
int dstb_export_suspend(struct net *net, const char *name, struct netlink_ext_ack *extack)
{
	struct dstb_export *exp;
	int err;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_require(net, name, extack);
	if (!exp)
		return -ENOENT;
	if (exp->suspended) {
		dstb_set_error_msg(extack, "export '%s' is suspended already", name);
		return -EALREADY;
	}
	/* The export was resumed, but the previous suspend command has not noticed it yet. */
	if (exp->step != DSTB_SUSPEND_NONE) {
		dstb_set_error_msg(extack, "export '%s' is being resumed: try again", name);
		return -EBUSY;
	}
	kref_get(&exp->kref);
	err = suspend(exp, extack);
	dstb_export_put(exp);
	return err;
}

/* Until the device has been flushed. Drops the lock while waiting. */
static int wait_flushed(struct dstb_export *exp, struct netlink_ext_ack *extack)
{
	int err = 0;

	while (exp->step == DSTB_SUSPEND_FLUSHING && !err) {
		mutex_unlock(&dstb_target_lock);
		err = wait_event_interruptible(exp->gone,
					       READ_ONCE(exp->step) != DSTB_SUSPEND_FLUSHING);
		mutex_lock(&dstb_target_lock);
	}
	if (!err)
		return 0;
	dstb_set_error_msg(extack, "interrupted: export '%s' is still being flushed",
			   exp->config.name);
	return -EINTR;
}

static int resume(struct dstb_export *exp, struct netlink_ext_ack *extack)
{
	const char *name = exp->config.name;

	if (exp->removed) {
		dstb_set_error_msg(extack, "export '%s' was removed meanwhile", name);
		return -ENOENT;
	}
	if (!exp->suspended) {
		dstb_set_error_msg(extack, "export '%s' is not suspended", name);
		return -EALREADY;
	}
	exp->suspended = false;
	/* What was in a volatile cache may be lost: it is another life of it. */
	if (exp->unflushed)
		exp->instance = dstb_target_random_id();
	dstb_event_export(exp->net, name, "suspended", "added", "");
	wake_up_all(&exp->gone);
	return 0;
}

/**
 * dstb_export_resume() - let initiators in again
 * @net:	network namespace
 * @name:	its name
 * @extack:	gets the sentence
 *
 * Context: process; sleeps as long as the device is being flushed.
 * Return: 0, -ENOENT, -EALREADY, or -EINTR.
 */
int dstb_export_resume(struct net *net, const char *name, struct netlink_ext_ack *extack)
{
	struct dstb_export *exp;
	int err;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_require(net, name, extack);
	if (!exp)
		return -ENOENT;
	kref_get(&exp->kref);
	err = wait_flushed(exp, extack) ?: resume(exp, extack);
	dstb_export_put(exp);
	return err;
}
