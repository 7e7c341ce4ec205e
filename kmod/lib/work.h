/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Where work runs: the workqueues of each volume, and those of the module.
 */
#ifndef _DSTB_WORK_H
#define _DSTB_WORK_H

#include <linux/refcount.h>
#include <linux/workqueue.h>

#include "lib/message.h"

#define DSTB_COMMAND_WAIT	(120 * HZ)	/* for a step that goes on without its command */

#include "lib/guard.h"

/**
 * struct dstb_workers - the workqueues for the nodes of one volume
 * @refs:	one for the volume, and one for each open local disk, which may outlast it
 * @io:		sends legs to nodes. This work waits only for its own disk
 * @submit:	starts requests. They may wait for the mempool, which running requests refill. Also
 *		zeroes subextents for first writes, which waits for the meta_wq
 * @connect:	connects nodes
 */
struct dstb_workers {
	refcount_t refs;
	struct workqueue_struct *io;
	struct workqueue_struct *submit;
	struct workqueue_struct *connect;
};

/**
 * struct dstb_meta_work - work on metadata that is due at once, or after a delay
 * @wq:		its workqueue
 * @fn:		does the work, with memalloc_noio_save()
 * @arg:	for @fn
 * @now:	calls @fn
 * @later:	queues @now. One delayed work would not do: mod_delayed_work() moves a queued item
 *		to the end of the queue, so an item that is often due could starve
 */
struct dstb_meta_work {
	struct workqueue_struct *wq;
	void (*fn)(void *arg);
	void *arg;
	struct work_struct now;
	struct delayed_work later;
};

/* Queues an item. One that is queued keeps its place. Any context. */
static inline void dstb_meta_now(struct dstb_meta_work *work)
{
	queue_work(work->wq, &work->now);
}

/* Queues an item after @delay jiffies, unless it runs earlier or is delayed. Any context. */
static inline void dstb_meta_later(struct dstb_meta_work *work, unsigned long delay)
{
	queue_delayed_work(work->wq, &work->later, delay);
}

/* Queues an item with the next tick, even if it has a longer delay. Any context. */
static inline void dstb_meta_soon(struct dstb_meta_work *work)
{
	mod_delayed_work(work->wq, &work->later, 1);
}

struct net;

/*
 * Slow work, mostly of the target: accepting, handshakes and closing. It has WQ_MEM_RECLAIM,
 * because recovery must work without free memory.
 */
extern struct workqueue_struct *dstb_wq;

/*
 * Timeouts and the handling of failures. This work ends stuck I/O, so it must never wait for I/O.
 * It can't use dstb_wq, where closing a disk may wait for it.
 */
extern struct workqueue_struct *dstb_watch_wq;

/* Sends and receives for the connections of all volumes. This work never waits for I/O. */
extern struct workqueue_struct *dstb_queue_wq;

/* Copies for resyncs and moves. It needs no rescuer: see resync/copiers.c. */
extern struct workqueue_struct *dstb_copier_wq;

/* Its work may wait for anything, so reclaim must not depend on it. */
extern struct workqueue_struct *dstb_run_wq;

struct dstb_workers *dstb_workers_create(void);
void dstb_workers_put(struct dstb_workers *workers);
void dstb_meta_call(struct workqueue_struct *wq, void (*fn)(void *arg), void *arg);
void dstb_meta_disable(struct dstb_meta_work *work);
void dstb_meta_work_init(struct dstb_meta_work *work, struct workqueue_struct *wq,
			 void (*fn)(void *arg), void *arg);
void dstb_run_all(u32 nr, void (*fn)(void *arg, u32 i), void *arg);
int dstb_await_background(struct completion *done, struct dstb_errmsg *errmsg);
int dstb_run_killable(struct net *net, void (*fn)(void *arg), void *arg,
		      struct dstb_errmsg *errmsg);
void dstb_workqueues_exit(void);
int dstb_workqueues_init(void);

#endif /* _DSTB_WORK_H */
