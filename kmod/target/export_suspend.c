// SPDX-License-Identifier: GPL-2.0
/*
 * Suspend and resume of an export. A suspend asks all initiators to leave, waits until the device
 * is idle, and flushes it.
 *
 * exp->arb.suspended is set before the initiators are told, so no new session begins. The static
 * functions run under dstb_target_lock, and with a reference on the export. They drop the lock to
 * wait, so the export may have been removed or resumed after each wait.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/file.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "lib/event.h"
#include "lib/work.h"
#include "target/target.h"

#define POLL_MS		200
#define IDLE_POLLS	(DSTB_IDLE_MS / POLL_MS)

/* Also a wait condition, which runs without the lock. */
static bool must_wait(const struct dstb_export *exp)
{
	return !list_empty(&exp->arb.grants) && READ_ONCE(exp->arb.suspended) &&
	       !READ_ONCE(exp->removed);
}

static bool all_idle(const struct dstb_export *exp)
{
	struct dstb_tsession *sess;
	struct dstb_tconn *tc;

	dstb_for_each_session(sess, exp) {
		/*
		 * The target can't see the bios of a local session, which leaves when it is idle.
		 */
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

	dstb_for_each_session(sess, exp) {
		if (sess->local)
			sess->local->leave(sess->local->arg, DST_WIRE_ESUSPENDED,
					   "the export is being suspended");
		list_for_each_entry(tc, &sess->tconns, list)
			dstb_tconn_suspending(tc);
	}
}

/* Gives the initiators a limited time to leave by themselves. Drops the lock while waiting. */
static void wait_for_leave(struct dstb_export *exp)
{
	unsigned long end = jiffies + msecs_to_jiffies(DSTB_LEAVE_MS);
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

/* Ends the remaining sessions, and waits for their commands. Drops the lock while waiting. */
static int end_sessions(struct dstb_export *exp)
{
	long left = DSTB_COMMAND_WAIT;

	if (must_wait(exp))
		dstb_arbiter_end_all(&exp->arb, DST_WIRE_ESUSPENDED, "the export is suspended");
	while (must_wait(exp) && left > 0) {
		mutex_unlock(&dstb_target_lock);
		left = wait_event_interruptible_timeout(exp->gone, !must_wait(exp), left);
		mutex_lock(&dstb_target_lock);
	}
	if (left > 0)
		return 0;
	return left ? -EINTR : -EINPROGRESS;
}

static bool has_cache(const struct dstb_export *exp)
{
	return !exp->arb.config.read_only && exp->bdev && bdev_write_cache(exp->bdev);
}

/* A flush, which may outlast the command if the disk hangs. */
struct flush {
	refcount_t refs; /* one for the worker, one for the command */
	struct file *file;
	int err;
};

static void flush_put(struct flush *flush)
{
	if (refcount_dec_and_test(&flush->refs))
		kfree(flush);
}

static void flush_fn(void *arg)
{
	struct flush *flush = arg;

	flush->err = blkdev_issue_flush(file_bdev(flush->file));
	fput(flush->file);
	flush_put(flush);
}

/*
 * Makes all acknowledged writes durable. The export can then keep its instance number, even if the
 * device loses power while it is suspended. Drops the lock during the flush. A resume waits for the
 * result, because new sessions need the right instance number.
 */
static int flush_device(struct dstb_export *exp)
{
	struct flush *flush;
	int err;

	if (!has_cache(exp))
		return 0;
	flush = kzalloc(sizeof(*flush), GFP_NOIO | __GFP_NOFAIL);
	refcount_set(&flush->refs, 2);
	exp->step = DSTB_SUSPEND_FLUSHING;
	flush->file = get_file(exp->bdev_file);
	mutex_unlock(&dstb_target_lock);
	err = dstb_run_killable(exp->net, flush_fn, flush, NULL) ? -ETIMEDOUT : flush->err;
	flush_put(flush);
	mutex_lock(&dstb_target_lock);
	exp->step = DSTB_SUSPEND_WAITING;
	wake_up_all(&exp->gone);
	if (err)
		pr_warn("export %s: can't be flushed (%s): data in its write cache may be lost\n",
			exp->arb.config.name, dstb_strerror(err));
	return err;
}

static int suspend(struct dstb_export *exp, struct dstb_errmsg *errmsg)
{
	const char *name = exp->arb.config.name;
	int err, flush_err = 0;

	exp->arb.suspended = true;
	exp->step = DSTB_SUSPEND_WAITING;
	exp->unflushed = false;
	dstb_event_export(exp->net, name, "added", "suspended", "");
	dstb_session_request_kick_all(&exp->arb);
	ask_to_leave(exp);
	wait_for_leave(exp);
	err = end_sessions(exp);
	if (exp->arb.suspended && !exp->removed) {
		flush_err = err ? 0 : flush_device(exp);
		exp->unflushed = flush_err || (err && has_cache(exp));
	}
	exp->step = DSTB_SUSPEND_NONE;
	if (exp->removed)
		return dstb_error(errmsg, -ENOENT, "export '%s' was removed meanwhile", name);
	if (!exp->arb.suspended)
		return dstb_error(errmsg, -ECANCELED, "export '%s' was resumed meanwhile", name);
	if (err)
		dstb_set_error_msg(errmsg,
				   "%s: export '%s' is suspended, but its device is still busy",
				   err == -EINTR ? "interrupted" : "timed out", name);
	if (flush_err)
		dstb_set_error_msg(errmsg,
				   "export '%s' is suspended, but can't be flushed: %s",
				   name, dstb_strerror(flush_err));
	return err ?: flush_err;
}

/**
 * dstb_export_suspend() - end all sessions of an export, and refuse new ones until it is resumed
 * @net:	network namespace
 * @name:	name of the export
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps until the device is idle. A signal or a time limit ends the wait.
 * Return: 0, -ENOENT, -EALREADY, -EBUSY if it is being resumed, -ECANCELED if it was resumed
 * meanwhile. After -EINTR, -EINPROGRESS or an error of the flush, it is suspended nevertheless.
 */
int dstb_export_suspend(struct net *net, const char *name, struct dstb_errmsg *errmsg)
{
	struct dstb_export *exp;
	int err;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_require(net, name, errmsg);
	if (!exp)
		return -ENOENT;
	if (exp->arb.suspended)
		return dstb_error(errmsg, -EALREADY, "export '%s' is suspended already", name);
	if (dstb_forward_find(exp, NULL))
		return dstb_advise(errmsg, -EBUSY, DST_ADVICE_IS_FORWARD_EXPORT,
				   "the standbys of a shared volume send their requests to export '%s'",
				   name);
	/* The export was resumed, but the previous suspend command has not noticed it yet. */
	if (exp->step != DSTB_SUSPEND_NONE)
		return dstb_error(errmsg, -EBUSY, "export '%s' is being resumed: try again", name);
	kref_get(&exp->kref);
	err = suspend(exp, errmsg);
	dstb_export_put(exp);
	return err;
}

/* Waits for a running flush_device(). Drops the lock while waiting. */
static int wait_flushed(struct dstb_export *exp, struct dstb_errmsg *errmsg)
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
	return dstb_error(errmsg, -EINTR, "interrupted: export '%s' is still being flushed",
			  exp->arb.config.name);
}

static int resume(struct dstb_export *exp, struct dstb_errmsg *errmsg)
{
	const char *name = exp->arb.config.name;

	if (exp->removed)
		return dstb_error(errmsg, -ENOENT, "export '%s' was removed meanwhile", name);
	if (!exp->arb.suspended)
		return dstb_error(errmsg, -EALREADY, "export '%s' is not suspended", name);
	exp->arb.suspended = false;
	if (exp->recent)
		dstb_recent_note_all(exp->recent);
	/* A new instance number tells the initiators that cached writes may be lost. */
	if (exp->unflushed)
		exp->instance = dstb_target_random_id();
	dstb_event_export(exp->net, name, "suspended", "added", "");
	wake_up_all(&exp->gone);
	return 0;
}

/**
 * dstb_export_resume() - accept sessions again
 * @net:	network namespace
 * @name:	name of the export
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps while the device is being flushed.
 * Return: 0, -ENOENT, -EALREADY, or -EINTR.
 */
int dstb_export_resume(struct net *net, const char *name, struct dstb_errmsg *errmsg)
{
	struct dstb_export *exp;
	int err;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_require(net, name, errmsg);
	if (!exp)
		return -ENOENT;
	kref_get(&exp->kref);
	err = wait_flushed(exp, errmsg) ?: resume(exp, errmsg);
	dstb_export_put(exp);
	return err;
}
