/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Lets writes to the same sectors take turns, in the order of their arrival. Unlike a range lock,
 * this covers whole requests of any size.
 */
#ifndef _DSTB_ARRIVALS_H
#define _DSTB_ARRIVALS_H

#include <linux/llist.h>
#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/workqueue.h>

/**
 * struct dstb_arrival - a write, from its arrival to its end
 * @rb:		in the tree
 * @due:	in the list for the worker
 * @first:	its first sector
 * @last:	its last one
 * @subtree_last: for the tree
 * @ahead:	earlier writes to its sectors that have not ended
 * @start:	submits it after it had to wait. May sleep. NULL after its end
 */
struct dstb_arrival {
	struct rb_node rb;
	struct llist_node due;
	u64 first;
	u64 last;
	u64 subtree_last;
	u32 ahead;
	void (*start)(struct dstb_arrival *turn);
};

/**
 * struct dstb_arrivals - the writes to one device
 * @lock:	protects @tree and its entries; irq-safe
 * @tree:	all that have not ended
 * @due:	those whose wait has ended
 * @work:	starts them. The owner flushes it before it frees this
 * @wq:		runs @work; the device must not need it
 */
struct dstb_arrivals {
	spinlock_t lock; /* protects tree */
	struct rb_root_cached tree;
	struct llist_head due;
	struct work_struct work;
	struct workqueue_struct *wq;
};

void dstb_arrivals_init(struct dstb_arrivals *arrivals, struct workqueue_struct *wq);
bool dstb_arrival_add(struct dstb_arrivals *arrivals, struct dstb_arrival *turn, u64 sector, u32 nr,
		      void (*start)(struct dstb_arrival *turn));
void dstb_arrival_end(struct dstb_arrivals *arrivals, struct dstb_arrival *turn);

#endif /* _DSTB_ARRIVALS_H */
