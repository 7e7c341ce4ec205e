/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The state of a write-behind node. members/write_behind.c decides which nodes are in that mode,
 * and backlog.c queues their writes.
 */
#ifndef _DSTB_WRITE_BEHIND_H
#define _DSTB_WRITE_BEHIND_H

#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>

#include "recovery/core.h"

struct dstb_leg;
struct dstb_node;

#define DSTB_ASYNCHRONOUS	"it is an asynchronous copy"

enum dstb_backlog_mode {
	DSTB_BACKLOG_OFF,	/* legs go to the node */
	DSTB_BACKLOG_ON,	/* writes and flushes end as soon as they are in the backlog */
	DSTB_BACKLOG_DRAINING,	/* legs wait until it is off */
	DSTB_BACKLOG_CLOSED,	/* the link is down, so legs end with BLK_STS_TRANSPORT */
};

struct dstb_backlog_entry;

/**
 * struct dstb_backlog_ops - the ways into a backlog. Like a disk, it can take its node's link down
 * @add:	starts a leg of a node whose backlog is not off. As dstb_endpoint_ops.start()
 * @close:	drops the backlog of a node whose link is down. Any context
 */
struct dstb_backlog_ops {
	void (*add)(struct dstb_leg *leg);
	void (*close)(struct dstb_node *node);
};

enum dstb_drain_rate {
	DSTB_DRAIN_USUAL,
	DSTB_DRAIN_SLOW,	/* far below its best, but a healthy disk may be so slow */
	DSTB_DRAIN_FAULTY,	/* slower than that */
};

/**
 * struct dstb_drain - how fast a backlog drains
 * @since:	jiffies at which the present measurement began
 * @entries:	entries that have ended and were removed since then
 * @written:	the bytes of the writes among them
 * @erased:	those of the zeroes and discards
 * @best_entries: the most that it has ever drained in a second
 * @best_bytes:	likewise
 * @rate:	the result of the last measurement
 * @waited:	jiffies at which a write has last stopped waiting for room
 * @sharers:	counts the backlogs of its machine that hold up writes; NULL if this one held up
 *		none at the last measurement
 */
struct dstb_drain {
	unsigned long since;
	u32 entries;
	u64 written;
	u64 erased;
	u64 best_entries;
	u64 best_bytes;
	enum dstb_drain_rate rate;
	unsigned long waited;
	atomic_t *sharers;
};

/**
 * struct dstb_backlog - the writes that a write-behind node has yet to store, with their data
 * @ops:	its functions
 * @lock:	protects the rest, except @regions; irq-safe, nests inside the lock of the node set
 * @mode:	enum dstb_backlog_mode. Requests go by dstb_node_is_write_behind() instead
 * @unflushed:	it has got a write without FUA since its last flush
 * @slows:	while the copy is whole, writes wait for room. Set by the watch
 * @starved:	a leg has got no memory since @work has last begun
 * @refused:	the disk has refused a discard
 * @entries:	oldest first. Those before @next were sent
 * @next:	the first entry that was not sent, or NULL
 * @nr_sent:	entries before @next
 * @added:	counts the entries that were added
 * @removed: counts the entries that were removed
 * @bytes:	memory of the entries
 * @meta_bytes:	the part of @bytes that has not waited for room
 * @limit:	the most that @bytes may be. Set by the watch
 * @advanced:	jiffies at which an ended entry was last removed, or the backlog last had nothing to
 *		do
 * @drain:	its rate
 * @held:	legs that wait for their turn, for room, or until it is off
 * @slowed:	writes that wait for room because of @slows, oldest first
 * @dropped:	entries that @work frees
 * @regions:	for each region of the disk whose last write is not settled, the bitmap sequence
 *		number at that time
 * @work:	sends entries, removes those that have ended, and starts @held and @slowed
 * @empty:	woken when @entries becomes empty
 */
struct dstb_backlog {
	const struct dstb_backlog_ops *ops;
	spinlock_t lock; /* protects the lists and the counts */
	u8 mode;
	bool unflushed;
	bool slows;
	bool starved;
	bool refused;
	struct list_head entries;
	struct dstb_backlog_entry *next;
	u32 nr_sent;
	u64 added;
	u64 removed;
	u64 bytes;
	u64 meta_bytes;
	u64 limit;
	unsigned long advanced;
	struct dstb_drain drain;
	struct list_head held;
	struct list_head slowed;
	struct list_head dropped;
	struct xarray regions;
	struct work_struct work;
	wait_queue_head_t empty;
};

/**
 * struct dstb_node_write_behind - whether a node is write-behind: members/write_behind.c
 * @verdict:	enum dstb_write_behind_verdict. The watch sets it; read anywhere
 * @since:	jiffies of its last change
 * @asked:	the last barrier ack in its backlog. Only the meta_wq uses this
 * @tries:	attempts to catch up that have failed in a row. Only the meta_wq uses this
 * @recorded:	jiffies at which a record was last made for its barrier acks. Only on the meta_wq
 * @was_whole:	it was a whole copy at the last look. Only on the meta_wq
 */
struct dstb_node_write_behind {
	u8 verdict;
	unsigned long since;
	struct dstb_barrier_ack asked;
	u32 tries;
	unsigned long recorded;
	bool was_whole;
};

#endif /* _DSTB_WRITE_BEHIND_H */
