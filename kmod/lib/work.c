// SPDX-License-Identifier: GPL-2.0
/*
 * A workqueue that makes progress without memory costs a thread, so volumes share workqueues.
 * docs/dev/decisions.md, "Shared workqueues", explains which volumes may share them.
 */
#include <linux/file.h>
#include <linux/kthread.h>
#include <linux/moduleparam.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <net/net_namespace.h>

#include "lib/compat.h"
#include "lib/work.h"

#define GROUP_SIZE	32	/* volumes */

static bool share_workers = true;
module_param(share_workers, bool, 0444);
MODULE_PARM_DESC(share_workers, "Volumes share their kernel threads (default: Y)");

static DEFINE_MUTEX(groups_lock); /* protects groups, and their users */
static LIST_HEAD(groups);

static void workers_free(struct dstb_workers *w)
{
	struct workqueue_struct *all[] = { w->io, w->submit, w->connect, w->meta };
	u32 i;

	for (i = 0; i < ARRAY_SIZE(all); i++)
		if (all[i])
			destroy_workqueue(all[i]);
	list_del(&w->list);
	kfree(w);
}

static struct dstb_workers *workers_alloc(u32 level)
{
	const u32 flags = WQ_MEM_RECLAIM | WQ_UNBOUND, active = GROUP_SIZE * DSTB_WORK_SHARE;
	struct dstb_workers *w = kzalloc(sizeof(*w), GFP_KERNEL);

	if (!w)
		return NULL;
	list_add(&w->list, &groups);
	w->level = level;
	w->users = 1;
	w->io = alloc_workqueue("dstb-io/%u", flags, active, level);
	w->submit = alloc_workqueue("dstb-submit/%u", flags, active, level);
	w->connect = alloc_workqueue("dstb-connect/%u", flags, active, level);
	w->meta = alloc_workqueue("dstb-meta/%u", flags, active, level);
	if (w->io && w->submit && w->connect && w->meta)
		return w;
	workers_free(w);
	return NULL;
}

/**
 * dstb_workers_get() - join a group of volumes, or start a new group
 * @level:	higher than the level of each volume below the new one
 *
 * Context: process, may sleep.
 * Return: the group's workqueues, or NULL without memory.
 */
struct dstb_workers *dstb_workers_get(u32 level)
{
	struct dstb_workers *w;

	guard(mutex)(&groups_lock);
	list_for_each_entry(w, &groups, list) {
		if (share_workers && w->level == level && w->users < GROUP_SIZE) {
			w->users++;
			return w;
		}
	}
	return workers_alloc(level);
}

/**
 * dstb_workers_put() - leave a group
 * @workers:	the group; the caller has waited for its own work
 *
 * Context: process, may sleep.
 */
void dstb_workers_put(struct dstb_workers *workers)
{
	guard(mutex)(&groups_lock);
	if (!--workers->users)
		workers_free(workers);
}

/* Runs only one item, so that volumes take turns when the rescuer is the only worker. */
static void runner_fn(struct work_struct *runner)
{
	struct dstb_meta_wq *wq = container_of(runner, struct dstb_meta_wq, runner);
	unsigned int noio = memalloc_noio_save();
	struct dstb_meta_work *work;

	spin_lock_irq(&wq->lock);
	work = list_first_entry_or_null(&wq->queued, struct dstb_meta_work, list);
	if (work) {
		list_del_init(&work->list);
		wq->running = work;
		spin_unlock_irq(&wq->lock);
		work->fn(work->arg);
		spin_lock_irq(&wq->lock);
		wq->running = NULL;
		wake_up_all(&wq->done);
	}
	if (!list_empty(&wq->queued))
		queue_work(wq->runs_on, runner);
	spin_unlock_irq(&wq->lock);
	memalloc_noio_restore(noio);
}

static void enqueue(struct dstb_meta_work *work)
{
	list_add_tail(&work->list, &work->wq->queued);
	if (!work->wq->running)
		queue_work(work->wq->runs_on, &work->wq->runner);
}

/**
 * dstb_meta_now() - queue an item, and stop its timer. An item that is queued keeps its place
 * @work:	the item
 *
 * Context: any.
 */
void dstb_meta_now(struct dstb_meta_work *work)
{
	unsigned long flags;

	spin_lock_irqsave(&work->wq->lock, flags);
	if (!work->disabled && list_empty(&work->list)) {
		timer_delete(&work->timer);
		enqueue(work);
	}
	spin_unlock_irqrestore(&work->wq->lock, flags);
}

/**
 * dstb_meta_later() - queue an item after a delay, unless it is queued or its timer runs
 * @work:	the item
 * @delay:	in jiffies
 *
 * Context: any.
 */
void dstb_meta_later(struct dstb_meta_work *work, unsigned long delay)
{
	unsigned long flags;

	spin_lock_irqsave(&work->wq->lock, flags);
	if (!work->disabled && list_empty(&work->list) && !timer_pending(&work->timer))
		mod_timer(&work->timer, jiffies + delay);
	spin_unlock_irqrestore(&work->wq->lock, flags);
}

/**
 * dstb_meta_call() - run a function after the items that are queued, and wait for it
 * @wq:		the queue
 * @fn:		the function
 * @arg:	for @fn
 *
 * Context: process, sleeps; not on @wq.
 */
void dstb_meta_call(struct dstb_meta_wq *wq, void (*fn)(void *arg), void *arg)
{
	struct dstb_meta_work work = { .wq = wq, .fn = fn, .arg = arg };

	spin_lock_irq(&wq->lock);
	enqueue(&work);
	wait_event_lock_irq(wq->done, list_empty(&work.list) && wq->running != &work, wq->lock);
	spin_unlock_irq(&wq->lock);
}

/**
 * dstb_meta_disable() - dequeue an item for good, and wait if it is running
 * @work:	the item
 *
 * Context: process, may sleep.
 */
void dstb_meta_disable(struct dstb_meta_work *work)
{
	struct dstb_meta_wq *wq = work->wq;

	spin_lock_irq(&wq->lock);
	work->disabled = true;
	list_del_init(&work->list);
	wait_event_lock_irq(wq->done, wq->running != work, wq->lock);
	spin_unlock_irq(&wq->lock);
	timer_delete_sync(&work->timer);
}

static void timer_fn(struct timer_list *timer)
{
	dstb_meta_now(container_of(timer, struct dstb_meta_work, timer));
}

/**
 * dstb_meta_work_init() - prepare an item
 * @work:	the item
 * @wq:		its queue
 * @fn:		does the work
 * @arg:	for @fn
 */
void dstb_meta_work_init(struct dstb_meta_work *work, struct dstb_meta_wq *wq,
			 void (*fn)(void *arg), void *arg)
{
	*work = (struct dstb_meta_work) { .wq = wq, .fn = fn, .arg = arg };
	INIT_LIST_HEAD(&work->list);
	timer_setup(&work->timer, timer_fn, 0);
}

/**
 * dstb_meta_wq_init() - prepare a queue. To end it, disable its items and cancel its runner
 * @wq:		the queue, zeroed
 */
void dstb_meta_wq_init(struct dstb_meta_wq *wq)
{
	spin_lock_init(&wq->lock);
	INIT_LIST_HEAD(&wq->queued);
	init_waitqueue_head(&wq->done);
	INIT_WORK(&wq->runner, runner_fn);
}

/* ---- the workqueues of the module ---- */

struct workqueue_struct *dstb_wq;
struct workqueue_struct *dstb_watch_wq;
struct workqueue_struct *dstb_queue_wq;
struct workqueue_struct *dstb_lookup_wq;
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

/**
 * dstb_run_killable() - run a function in a worker, and wait for it unless the caller is killed
 * @net:	a network namespace to keep alive meanwhile
 * @fn:		the function; it continues if the caller is killed
 * @arg:	for @fn
 *
 * Generic netlink calls its handlers with a lock that each registration of a family needs. So a
 * handler that waits for a hung disk must be killable. Without memory, the caller runs @fn itself.
 *
 * Context: process, may sleep.
 * Return: 0, or -EINTR if the caller was killed and @fn may still run.
 */
int dstb_run_killable(struct net *net, void (*fn)(void *arg), void *arg)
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
	err = wait_for_completion_killable(&run->done);
	run_put(run);
	return err ? -EINTR : 0;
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
 * Each call has a thread, so that their round trips and timeouts pass at the same time. Without
 * memory, the calls are made one after the other.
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
		dstb_copier_wq,
		dstb_lookup_wq, dstb_run_wq, dstb_queue_wq, dstb_watch_wq,
		dstb_wq,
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
	dstb_lookup_wq = alloc_workqueue("dstb_lookup", WQ_UNBOUND, 8);
	dstb_copier_wq = alloc_workqueue("dstb_copier", WQ_UNBOUND, WQ_MAX_ACTIVE);
	return dstb_wq && dstb_watch_wq && dstb_queue_wq && dstb_run_wq &&
	       dstb_lookup_wq && dstb_copier_wq ? 0 : -ENOMEM;
}
