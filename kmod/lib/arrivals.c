// SPDX-License-Identifier: GPL-2.0
/*
 * Each write counts the earlier ones that overlap it, and starts when they have all ended.
 */
#include <linux/interval_tree_generic.h>
#include <linux/sched/mm.h>

#include "lib/arrivals.h"

#define FIRST_OF(turn)	((turn)->first)
#define LAST_OF(turn)	((turn)->last)

INTERVAL_TREE_DEFINE(struct dstb_arrival, rb, u64, subtree_last, FIRST_OF, LAST_OF, static, tree)

static void work_fn(struct work_struct *work)
{
	struct dstb_arrivals *arrivals = container_of(work, struct dstb_arrivals, work);
	unsigned int noio = memalloc_noio_save();
	struct dstb_arrival *turn, *next;

	llist_for_each_entry_safe(turn, next, llist_del_all(&arrivals->due), due)
		turn->start(turn);
	memalloc_noio_restore(noio);
}

/* Prepares zeroed @arrivals. */
void dstb_arrivals_init(struct dstb_arrivals *arrivals, struct workqueue_struct *wq)
{
	spin_lock_init(&arrivals->lock);
	INIT_WORK(&arrivals->work, work_fn);
	arrivals->wq = wq;
}

/**
 * dstb_arrival_add() - give a write its place behind the earlier ones
 * @arrivals:	of the device
 * @turn:	of the write; dstb_arrival_end() must follow
 * @sector:	its first sector
 * @nr:		its sectors, not 0
 * @start:	is called when it may start, unless that is now
 *
 * Context: any.
 * Return: true if the caller may start it now.
 */
bool dstb_arrival_add(struct dstb_arrivals *arrivals, struct dstb_arrival *turn, u64 sector, u32 nr,
		      void (*start)(struct dstb_arrival *turn))
{
	struct dstb_arrival *other;
	unsigned long flags;
	bool first;

	spin_lock_irqsave(&arrivals->lock, flags);
	*turn = (struct dstb_arrival) { .first = sector, .last = sector + nr - 1, .start = start };
	for (other = tree_iter_first(&arrivals->tree, turn->first, turn->last); other;
	     other = tree_iter_next(other, turn->first, turn->last))
		turn->ahead++;
	tree_insert(turn, &arrivals->tree);
	first = !turn->ahead;
	spin_unlock_irqrestore(&arrivals->lock, flags);
	return first;
}

/**
 * dstb_arrival_end() - report that a write can't change the device any more
 * @arrivals:	of the device
 * @turn:	of the write, which was allowed to start
 *
 * Context: any.
 */
void dstb_arrival_end(struct dstb_arrivals *arrivals, struct dstb_arrival *turn)
{
	struct dstb_arrival *other;
	unsigned long flags;

	spin_lock_irqsave(&arrivals->lock, flags);
	tree_remove(turn, &arrivals->tree);
	turn->start = NULL;
	for (other = tree_iter_first(&arrivals->tree, turn->first, turn->last); other;
	     other = tree_iter_next(other, turn->first, turn->last))
		if (!--other->ahead && llist_add(&other->due, &arrivals->due))
			queue_work(arrivals->wq, &arrivals->work);
	spin_unlock_irqrestore(&arrivals->lock, flags);
}
