/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The module's own I/O on nodes: superblocks, bitmap and resync. It never waits for a lost node.
 */
#ifndef _DSTB_META_IO_H
#define _DSTB_META_IO_H

#include <linux/blk_types.h>
#include <linux/types.h>

#include "node/node.h"

/**
 * struct dstb_meta_io - one I/O
 * @node:	the node; NULL: skip this entry
 * @bulk:	the owner of bulk I/O, which is paced; else NULL
 * @op:		REQ_OP_READ, REQ_OP_WRITE, REQ_OP_FLUSH, REQ_OP_DISCARD or REQ_OP_WRITE_ZEROES
 * @fua:	a write is durable when it ends
 * @always:	send it in any state of the node. Only for the holder of life->lock
 * @joining:	send it also to a node that is up, but not ready
 * @unmapped:	its slot is free or unwritten. Whoever switches to it must flush it first
 * @for_user:	it moves a shard for requests, and counts as their I/O. After BLK_STS_TRANSPORT, a
 *		local disk may still read the buffer of a write
 * @order:	enum dstb_turn. Only for a node that keeps the order
 * @status:	gets the result
 * @nr_sectors:	length, at most DSTB_META_IO_SECTORS; without data, dstb_node_max_erase()
 * @sector:	from the start of the disk
 * @buf:	data, or NULL; kernel memory in whole pages, or from vmalloc()
 * @failed:	NULL, or is called as soon as it has failed, in any context
 * @arg:	for @failed
 * @ended:	for dstb_meta_io_start(): is called at its end, in any context
 */
struct dstb_meta_io {
	struct dstb_node *node;
	const struct dstb_bulk *bulk;
	enum req_op op;
	bool fua;
	bool always;
	bool joining;
	bool unmapped;
	bool for_user;
	u8 order;
	blk_status_t status;
	u32 nr_sectors;
	u64 sector;
	void *buf;
	void (*failed)(const struct dstb_meta_io *mio);
	void *arg;
	void (*ended)(struct dstb_meta_io *mio);
};

/**
 * struct dstb_deadline - tells a caller which nodes keep it waiting. The wait goes on
 * @at:		jiffies
 * @missed:	gets a bit for each node that has not answered by then. It runs in the caller's task
 */
struct dstb_deadline {
	unsigned long at;
	void (*missed)(struct dstb_deadline *deadline, const unsigned long *nodes);
};

static inline long dstb_deadline_left(const struct dstb_deadline *deadline)
{
	return max_t(long, deadline->at - jiffies, 0);
}

/* The longest I/O: 1 MiB. */
#define DSTB_META_IO_SECTORS	2048U

void dstb_meta_io_start(struct dstb_meta_io *mio);
void dstb_meta_io_run(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr);
void dstb_meta_io_run_by(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr,
			 struct dstb_deadline *deadline);
void dstb_meta_io_run_ordered(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr,
			      void (*sent)(void *arg), void *arg);
void dstb_meta_io_at(struct dstb_endpoint *ep, struct dstb_meta_io *mios, u32 nr);
int dstb_meta_io_disk(struct dstb_endpoint *ep, enum req_op op, u64 sector, u32 nr_sectors,
		      void *buf);
int dstb_meta_io_one(struct dstb_node *node, enum req_op op, u64 sector,
		     u32 nr_sectors, void *buf);
int dstb_meta_io_init(struct dstb_node_set *set);
void dstb_meta_io_exit(struct dstb_node_set *set);

#endif /* _DSTB_META_IO_H */
