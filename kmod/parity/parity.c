// SPDX-License-Identifier: GPL-2.0
/*
 * Makes and frees what a volume with parity needs. All functions may sleep. Those that get the
 * parity of a volume accept NULL.
 */
#include <linux/vmalloc.h>

#include "parity/parity.h"

static void init_journal(struct dstb_parity *parity, struct dstb_tail *tail)
{
	struct dstb_journal *journal = &parity->journal;

	mutex_init(&journal->lock);
	INIT_LIST_HEAD(&journal->open);
	INIT_LIST_HEAD(&journal->stalled);
	xa_init(&journal->latest);
	INIT_DELAYED_WORK(&journal->work, dstb_replay_work_fn);
	journal->tail = *tail;
	parity->path->set->torn = DSTB_TORN_ANY;
	if (!tail->id)
		dstb_replay_end(parity);
	dstb_journal_note_tail(parity, tail);
}

/**
 * dstb_parity_init() - let an I/O path serve a volume with parity
 * @path:	the I/O path, before the first commit. Nothing happens if its volume has copies
 * @ops:	callbacks to the owner
 * @tail:	in the description of the volume. An empty journal gets its id at once
 *
 * Return: 0 or -ENOMEM. Call dstb_parity_exit() in both cases.
 */
int dstb_parity_init(struct dstb_io_path *path, const struct dstb_parity_ops *ops,
		     struct dstb_tail *tail)
{
	struct dstb_parity *parity;
	u32 i;

	if (!dstb_has_parity(&path->set->map.geo))
		return 0;
	parity = kzalloc(sizeof(*parity), GFP_KERNEL);
	if (!parity)
		return -ENOMEM;
	parity->path = path;
	parity->ops = ops;
	spin_lock_init(&parity->lock);
	INIT_LIST_HEAD(&parity->waiting);
	for (i = READ; i <= WRITE; i++) {
		INIT_LIST_HEAD(&parity->queues[i].requests);
		INIT_LIST_HEAD(&parity->queues[i].idle);
	}
	init_journal(parity, tail);
	path->parity = parity;
	path->coding = &dstb_parity_coding;
	for (i = 0; i < DSTB_PARITY_READERS + DSTB_PARITY_WRITERS; i++)
		if (!dstb_parity_add_worker(parity, i < DSTB_PARITY_READERS ? READ : WRITE))
			return -ENOMEM;
	parity->wq = alloc_workqueue("dstb-parity", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	return parity->wq ? 0 : -ENOMEM;
}

/* Begins the replay. It needs a volume that runs, because nodes may fail meanwhile. */
void dstb_parity_start(struct dstb_parity *parity)
{
	if (parity)
		queue_delayed_work(parity->wq, &parity->journal.work, 0);
}

/* Ends all work, after the last request. The journal keeps what is unfinished. */
void dstb_parity_stop(struct dstb_parity *parity)
{
	if (!parity || !parity->wq)
		return;
	disable_delayed_work_sync(&parity->journal.work);
	drain_workqueue(parity->wq);
}

/* The reverse of dstb_parity_init(), after dstb_parity_stop() and the last commit. */
void dstb_parity_exit(struct dstb_parity *parity)
{
	u32 i;

	if (!parity)
		return;
	scoped_guard(spinlock_irq, &parity->path->lock)
		parity->path->parity = NULL;
	if (parity->wq)
		destroy_workqueue(parity->wq);
	for (i = 0; i < parity->nr_workers; i++)
		vfree(parity->workers[i]);
	xa_destroy(&parity->journal.latest);
	kfree(parity);
}
