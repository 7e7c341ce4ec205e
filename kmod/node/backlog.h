/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The backlog of a node that trails: the writes that it has yet to store, with copies of their
 * data. recovery/trailing.c has the rules.
 */
#ifndef _DSTB_BACKLOG_H
#define _DSTB_BACKLOG_H

#include <linux/wait.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>

#include "lib/leg.h"
#include "recovery/core.h"

enum dstb_backlog_mode {
	DSTB_BACKLOG_OFF,	/* legs go to the node */
	DSTB_BACKLOG_ON,	/* writes and flushes end as soon as they are in the backlog */
	DSTB_BACKLOG_DRAINING,	/* legs wait until it is off */
	DSTB_BACKLOG_CLOSED,	/* the link is down, so legs end with BLK_STS_TRANSPORT */
};

struct dstb_backlog_entry;

/**
 * struct dstb_backlog - the backlog of a node
 * @lock:	protects the rest, except @regions; irq-safe, nests inside the lock of the node set
 * @mode:	enum dstb_backlog_mode. Read anywhere
 * @unflushed:	it has got a write without FUA since its last flush
 * @whole:	a receipt has shown that the disk has a whole copy
 * @refused:	a bit for each enum req_op that erases, and that the disk has refused. Atomic
 * @entries:	oldest first. Those before @next were sent
 * @next:	the first entry that was not sent, or NULL
 * @nr_sent:	entries before @next
 * @added:	counts the entries that were added
 * @retired:	counts those that have left it
 * @bytes:	memory of the entries
 * @limit:	the most that @bytes may be. Set by the watch
 * @held:	legs that wait for their turn, for room, or until it is off
 * @dropped:	entries that @work frees
 * @regions:	for each region of the disk whose last write is not settled, the stamp at that time
 * @work:	sends and retires entries, and starts @held
 * @empty:	woken when @entries becomes empty
 */
struct dstb_backlog {
	spinlock_t lock; /* protects the lists and the counts */
	u8 mode;
	bool unflushed;
	bool whole;
	unsigned long refused;
	struct list_head entries;
	struct dstb_backlog_entry *next;
	u32 nr_sent;
	u64 added;
	u64 retired;
	u64 bytes;
	u64 limit;
	struct list_head held;
	struct list_head dropped;
	struct xarray regions;
	struct work_struct work;
	wait_queue_head_t empty;
};

/* backlog.c */
bool dstb_backlog_has_room(const struct dstb_node *node, u64 bytes);
void dstb_backlog_add(struct dstb_leg *leg);
void dstb_backlog_ask_receipt(struct dstb_node *node);
bool dstb_backlog_drain(struct dstb_node *node, unsigned long timeout);
void dstb_backlog_open(struct dstb_node *node, bool trails);
void dstb_backlog_close(struct dstb_node *node);
u32 dstb_backlog_lag_ms(struct dstb_node *node);
void dstb_backlog_init(struct dstb_node *node);
void dstb_backlog_exit(struct dstb_node *node);

/* unsettled.c */
bool dstb_unsettled_add(const struct dstb_leg *leg);
bool dstb_unsettled_has(struct dstb_node *node, u64 sector);
bool dstb_unsettled_prune(struct dstb_node *node, u64 settled);

#endif /* _DSTB_BACKLOG_H */
