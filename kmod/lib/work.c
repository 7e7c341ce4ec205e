// SPDX-License-Identifier: GPL-2.0
/*
 * The workqueues of a volume and of the module. docs/dev/decisions.md, "Workqueues", explains which
 * work may wait for which.
 */
#include <linux/file.h>
#include <linux/kthread.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <net/net_namespace.h>

#include "lib/compat.h"
#include "lib/work.h"

/**
 * dstb_workers_create() - create the workqueues for the nodes of a volume
 *
 * Context: process, may sleep.
 * Return: the workqueues with one reference, or NULL without memory.
 */
struct dstb_workers *dstb_workers_create(void)
{
	struct dstb_workers *w = kzalloc(sizeof(*w), GFP_KERNEL);
	const u32 flags = WQ_MEM_RECLAIM | WQ_UNBOUND;

	if (!w)
		return NULL;
	refcount_set(&w->refs, 1);
	w->io = alloc_workqueue("dstb-io", flags, WQ_MAX_ACTIVE);
	w->submit = alloc_workqueue("dstb-submit", flags, 0);
	w->connect = alloc_workqueue("dstb-connect", flags, WQ_MAX_ACTIVE);
	if (w->io && w->submit && w->connect)
		return w;
	dstb_workers_put(w);
	return NULL;
}

/**
 * dstb_workers_put() - drop a reference. The last one destroys the workqueues
 * @workers:	the workqueues, or NULL. The caller has waited for its own work
 *
 * Context: process, may sleep.
 */
void dstb_workers_put(struct dstb_workers *workers)
{
	if (!workers || !refcount_dec_and_test(&workers->refs))
		return;
	if (workers->connect)
		destroy_workqueue(workers->connect);
	if (workers->submit)
		destroy_workqueue(workers->submit);
	if (workers->io)
		destroy_workqueue(workers->io);
	kfree(workers);
}

/* ---- work on metadata ---- */

/* Memory reclaim may wait for this work. */
static void call_noio(void (*fn)(void *arg), void *arg)
{
	unsigned int noio = memalloc_noio_save();

	fn(arg);
	memalloc_noio_restore(noio);
}

static void now_fn(struct work_struct *now)
{
	struct dstb_meta_work *work = container_of(now, struct dstb_meta_work, now);

	cancel_delayed_work(&work->later);
	call_noio(work->fn, work->arg);
}

static void later_fn(struct work_struct *later)
{
	dstb_meta_now(container_of(to_delayed_work(later), struct dstb_meta_work, later));
}

/**
 * dstb_meta_work_init() - prepare an item
 * @work:	the item
 * @wq:		its workqueue
 * @fn:		does the work
 * @arg:	for @fn
 */
void dstb_meta_work_init(struct dstb_meta_work *work, struct workqueue_struct *wq,
			 void (*fn)(void *arg), void *arg)
{
	*work = (struct dstb_meta_work) { .wq = wq, .fn = fn, .arg = arg };
	INIT_WORK(&work->now, now_fn);
	INIT_DELAYED_WORK(&work->later, later_fn);
}

/**
 * dstb_meta_disable() - dequeue an item for good, and wait if it is running
 * @work:	the item
 *
 * Context: process, may sleep.
 */
void dstb_meta_disable(struct dstb_meta_work *work)
{
	disable_work_sync(&work->now);
	disable_delayed_work_sync(&work->later);
}

/* One call of dstb_meta_call(). */
struct meta_call {
	struct work_struct work;
	struct completion done;
	void (*fn)(void *arg);
	void *arg;
};

static void meta_call_fn(struct work_struct *work)
{
	struct meta_call *call = container_of(work, struct meta_call, work);

	call_noio(call->fn, call->arg);
	complete(&call->done);
}

/**
 * dstb_meta_call() - run a function after the items that are queued, and wait for it
 * @wq:		the meta_wq of a volume
 * @fn:		the function; it runs with memalloc_noio_save()
 * @arg:	for @fn
 *
 * Context: process, sleeps; not on @wq.
 */
void dstb_meta_call(struct workqueue_struct *wq, void (*fn)(void *arg), void *arg)
{
	struct meta_call call = { .fn = fn, .arg = arg };

	init_completion(&call.done);
	INIT_WORK_ONSTACK(&call.work, meta_call_fn);
	queue_work(wq, &call.work);
	wait_for_completion(&call.done);
	destroy_work_on_stack(&call.work);
}

/* ---- the workqueues of the module ---- */

struct workqueue_struct *dstb_wq;
struct workqueue_struct *dstb_watch_wq;
struct workqueue_struct *dstb_queue_wq;
struct workqueue_struct *dstb_copier_wq;
struct workqueue_struct *dstb_run_wq;

/* One call of dstb_run_killable(). */
struct run {
	struct work_struct work;
	struct completion done;
	refcount_t refs; /* one for the worker, one for the waiting caller */
	struct net *net;
	void (*fn)(void *arg);
	void *arg;
};

static void run_put(struct run *run)
{
	if (refcount_dec_and_test(&run->refs))
		kfree(run);
}

static void run_work_fn(struct work_struct *work)
{
	struct run *run = container_of(work, struct run, work);

	run->fn(run->arg);
	/* fput() in a worker is deferred. The caller may want to reopen a closed disk at once. */
	flush_delayed_fput();
	put_net(run->net);
	complete(&run->done);
	run_put(run);
}

/* Waits for work that goes on in any case. Returns 0, -EINTR if killed, or -EINPROGRESS. */
int dstb_await_background(struct completion *done, struct dstb_errmsg *errmsg)
{
	long left = wait_for_completion_killable_timeout(done, DSTB_COMMAND_WAIT);

	if (left)
		return left < 0 ? -EINTR : 0;
	return dstb_error(errmsg, -EINPROGRESS,
			  "the command has not ended within %u s, and goes on in the background. A disk may hang",
			  DSTB_COMMAND_WAIT / HZ);
}

/**
 * dstb_run_killable() - run a function in a worker, and wait for it for a limited time
 * @net:	a network namespace to keep alive meanwhile
 * @fn:		the function; it continues if the caller is killed, or the time is over
 * @arg:	for @fn
 * @errmsg:	gets the error message
 *
 * Generic netlink calls its handlers with a lock that each registration of a family needs. So a
 * handler that waits for a hung disk must be killable. Without memory, the caller runs @fn itself.
 *
 * Context: process, may sleep.
 * Return: as dstb_await_background(). After an error, @fn may still run.
 */
int dstb_run_killable(struct net *net, void (*fn)(void *arg), void *arg,
		      struct dstb_errmsg *errmsg)
{
	struct run *run = kzalloc(sizeof(*run), GFP_KERNEL);
	int err;

	if (!run) {
		fn(arg);
		return 0;
	}
	INIT_WORK(&run->work, run_work_fn);
	init_completion(&run->done);
	refcount_set(&run->refs, 2);
	run->net = get_net(net);
	run->fn = fn;
	run->arg = arg;
	queue_work(dstb_run_wq, &run->work);
	err = dstb_await_background(&run->done, errmsg);
	run_put(run);
	return err;
}

/* One call of dstb_run_all(). */
struct call {
	void (*fn)(void *arg, u32 i);
	void *arg;
	u32 i;
	struct completion done;
};

static int call_fn(void *arg)
{
	struct call *call = arg;

	call->fn(call->arg, call->i);
	kthread_complete_and_exit(&call->done, 0);
}

/**
 * dstb_run_all() - call a function for several objects at the same time, and wait for all calls
 * @nr:		the number of objects
 * @fn:		gets @arg, and the number of an object. It can't rely on the mounts of the caller
 * @arg:	for @fn
 *
 * Each call has a thread, so that their round trips and timeouts overlap. Without memory, the calls
 * are made one after the other.
 *
 * Context: process, sleeps. Memory reclaim must not depend on the caller.
 */
void dstb_run_all(u32 nr, void (*fn)(void *arg, u32 i), void *arg)
{
	struct call *calls __free(kfree) = kcalloc(nr, sizeof(*calls), GFP_KERNEL);
	u32 threads, i;

	for (i = 0; calls && i + 1 < nr; i++) {
		calls[i] = (struct call) { .fn = fn, .arg = arg, .i = i };
		init_completion(&calls[i].done);
		if (IS_ERR(kthread_run(call_fn, &calls[i], "dstb-node")))
			break;
	}
	for (threads = i; i < nr; i++)
		fn(arg, i);
	while (threads--)
		wait_for_completion(&calls[threads].done);
}

/**
 * dstb_workqueues_exit() - destroy the workqueues of the module
 */
void dstb_workqueues_exit(void)
{
	struct workqueue_struct *all[] = {
		dstb_copier_wq, dstb_run_wq, dstb_queue_wq, dstb_watch_wq, dstb_wq,
	};
	u32 i;

	for (i = 0; i < ARRAY_SIZE(all); i++)
		if (all[i])
			destroy_workqueue(all[i]);
}

/**
 * dstb_workqueues_init() - create the workqueues of the module
 *
 * Return: 0 or -ENOMEM. Call dstb_workqueues_exit() in both cases.
 */
int dstb_workqueues_init(void)
{
	dstb_wq = alloc_workqueue("dstb", WQ_UNBOUND | WQ_MEM_RECLAIM, 0);
	dstb_watch_wq = alloc_workqueue("dstb_watch", WQ_UNBOUND | WQ_MEM_RECLAIM, 0);
	dstb_queue_wq = alloc_workqueue("dstb_queue", WQ_PERCPU | WQ_MEM_RECLAIM, 0);
	/* At shutdown all volumes stop at once, and each may wait for a dead machine. */
	dstb_run_wq = alloc_workqueue("dstb_run", WQ_UNBOUND, WQ_MAX_ACTIVE);
	dstb_copier_wq = alloc_workqueue("dstb_copier", WQ_UNBOUND, WQ_MAX_ACTIVE);
	if (!dstb_wq || !dstb_watch_wq || !dstb_queue_wq || !dstb_run_wq || !dstb_copier_wq)
		return -ENOMEM;
	return 0;
}
