/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Where work runs: the module's workqueues, those that volumes share, and each volume's meta_wq.
 */
#ifndef _DSTB_WORK_H
#define _DSTB_WORK_H

#include <linux/wait.h>
#include <linux/workqueue.h>

#include "lib/guard.h"

/* Work items that one volume may have on a shared workqueue without delaying other volumes. */
#define DSTB_WORK_SHARE	16

/**
 * struct dstb_workers - the workqueues of a group of volumes, none of which is stacked on another
 * @list:	in the list of all groups
 * @level:	0, or one more than the highest level below the volumes
 * @users:	number of volumes
 * @io:		continues requests that need a process
 * @submit:	starts requests. They may wait for the mempool, which work on @io refills. Also
 *		zeroes pieces for first writes, which waits for @meta
 * @connect:	connects nodes
 * @meta:	runs the meta_wq of each volume
 */
struct dstb_workers {
	struct list_head list;
	u32 level;
	u32 users;
	struct workqueue_struct *io;
	struct workqueue_struct *submit;
	struct workqueue_struct *connect;
	struct workqueue_struct *meta;
};

/**
 * struct dstb_meta_wq - runs the metadata work of one volume in order, one item at a time
 * @lock:	protects @queued, @running and the items; irq-safe, inside all other locks
 * @queued:	items that wait for their turn
 * @running:	the item that runs now, or NULL
 * @done:	woken after each item
 * @runs_on:	where @runner runs; set before the first item is queued
 * @runner:	runs the first item, with memalloc_noio_save()
 */
struct dstb_meta_wq {
	spinlock_t lock; /* protects queued, running */
	struct list_head queued;
	struct dstb_meta_work *running;
	wait_queue_head_t done;
	struct workqueue_struct *runs_on;
	struct work_struct runner;
};

/**
 * struct dstb_meta_work - an item for a meta_wq
 * @wq:		its queue
 * @fn:		does the work
 * @arg:	for @fn
 * @list:	in the queue, or empty
 * @timer:	for dstb_meta_later()
 * @disabled:	the item is never queued again
 */
struct dstb_meta_work {
	struct dstb_meta_wq *wq;
	void (*fn)(void *arg);
	void *arg;
	struct list_head list;
	struct timer_list timer;
	bool disabled;
};

struct net;

/*
 * Slow work, mostly of the target: accepting, handshakes and closing. It has WQ_MEM_RECLAIM,
 * because recovery must work without free memory.
 */
extern struct workqueue_struct *dstb_wq;

/*
 * Timeouts and the handling of failures. This work ends stuck I/O, so it must never wait for I/O.
 * It can't use dstb_wq, where a write may wait for the queue of a disk.
 */
extern struct workqueue_struct *dstb_watch_wq;

/* Sends and receives for the connections of all volumes. This work never waits for I/O. */
extern struct workqueue_struct *dstb_queue_wq;

/* Looks up the names of hosts. This work waits for a program, so nothing else may wait for it. */
extern struct workqueue_struct *dstb_lookup_wq;

/* Copies for resyncs and moves. It needs no rescuer: see resync/copiers.c. */
extern struct workqueue_struct *dstb_copier_wq;

/* Its work may wait for anything, so reclaim must not depend on it. */
extern struct workqueue_struct *dstb_run_wq;

struct dstb_workers *dstb_workers_get(u32 level);
void dstb_workers_put(struct dstb_workers *workers);
void dstb_meta_now(struct dstb_meta_work *work);
void dstb_meta_later(struct dstb_meta_work *work, unsigned long delay);
void dstb_meta_call(struct dstb_meta_wq *wq, void (*fn)(void *arg), void *arg);
void dstb_meta_disable(struct dstb_meta_work *work);
void dstb_meta_work_init(struct dstb_meta_work *work, struct dstb_meta_wq *wq,
			 void (*fn)(void *arg), void *arg);
void dstb_meta_wq_init(struct dstb_meta_wq *wq);
void dstb_run_all(u32 nr, void (*fn)(void *arg, u32 i), void *arg);
int dstb_run_killable(struct net *net, void (*fn)(void *arg), void *arg);
void dstb_workqueues_exit(void);
int dstb_workqueues_init(void);

#endif /* _DSTB_WORK_H */
