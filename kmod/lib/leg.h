/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Requests, and their legs: one for each node. I/O of the block device and metadata I/O use both.
 */
#ifndef _DSTB_LEG_H
#define _DSTB_LEG_H

#include <linux/blkdev.h>

struct dstb_endpoint;
struct dstb_leg_counts;
struct dstb_leg;
struct dstb_node;

/* Legs for the recent writes of an export. No disk gets them. */
#define DSTB_OP_RECENT	REQ_OP_DRV_IN	/* reads the filter */
#define DSTB_OP_FORGET	REQ_OP_DRV_OUT

/* The nodes to which a request may go. */
enum dstb_reach {
	DSTB_REACH_READY,
	DSTB_REACH_UP,		/* also one that is up, but not ready */
	DSTB_REACH_ANY,		/* one in any state */
};

/* When a request has its turn, at a node that keeps the order. */
enum dstb_turn {
	DSTB_TURN_ANY,
	DSTB_TURN_ORDERED,	/* the node takes these as they were started */
	DSTB_TURN_BARRIER,	/* in order, and no other ordered one runs beside it */
};

/**
 * struct dstb_request - the state that all legs of a request share
 * @end:	called once for each leg, in any context. BLK_STS_TRANSPORT means that the node was
 *		unreachable, and may or may not have done the I/O
 * @bio:	the submitted bio, or a split of it. The volume owns it until it ends it.
 *		NULL for a shard: see dstb_meta_io.for_user
 * @data:	the data of the legs: @bio, or other pages for an attempt of io/hedge.c
 * @op:		REQ_OP_* of the legs
 * @opf:	flags of the legs
 * @nr_sectors:	length
 * @region:	of the write-intent bitmap, in which it begins
 * @joins:	the node set's count of nodes that became readable, before a read chose its node,
 *		or a write asked for its bit
 * @nr_legs:	copies of its data; 0 for a flush of all nodes
 * @copied:	@data is the private copy of a write with checksums: io/write_copy.c
 * @scratch:	a read into pages that no reader has. It must not wait for a disk that hangs
 * @internal:	it is the module's own I/O. Only then can the following members be set
 * @bulk:	data of a resync, a move or a scrub. No commit waits for it
 * @reach:	enum dstb_reach
 * @unmapped:	no record has data in its sectors, so a cache that loses it loses nothing
 * @order:	enum dstb_turn. Also for a write of the block device that follows its bit:
 *		regions/follow.c
 */
struct dstb_request {
	void (*end)(struct dstb_leg *leg, blk_status_t status);
	struct bio *bio;
	struct bio *data;
	enum req_op op;
	blk_opf_t opf;
	u32 nr_sectors;
	u32 region;
	u32 joins;
	u16 nr_legs;
	bool copied;
	bool scratch;
	bool internal;
	bool bulk;
	u8 reach;
	bool unmapped;
	u8 order;
};

/* Returns true for the module's own I/O, and for a read that other copies may answer instead. */
static inline bool dstb_request_is_background(const struct dstb_request *req)
{
	return req->internal || req->scratch;
}

/**
 * struct dstb_leg - one node's share of one request
 * @req:	the request
 * @node:	the node; NULL if the disk is no member of a volume
 * @ep:		the disk, once the leg has begun
 * @counts:	where it counts as in flight
 * @sector:	first sector on the disk of the node
 * @started_ns:	start time; 0 if the latency is not measured
 * @sync_gen:	for a read: dstb_node_gen() when the node was found to have the data
 * @cached:	for a flush: disk.cache_gen of the node when it began
 * @epoch:	for a flush: its number among those of the volume
 * @state:	LEG_*
 * @error:	its last error, in a request of the block device
 * @unflushed:	for a flush: the node was not flushed when it began
 * @sampled:	for a read: it counts for the latency of its node
 * @through:	a write gets FUA although its request has none: endpoint/distance.c
 * @may_wait:	the leg waits if its node is not ready, instead of failing
 * @bio:	local nodes: the bio for the disk
 * @wait:	in a list of legs that wait for their node, or for a free command
 * @after:	for a read that waits in a backlog: how many entries must end first
 */
struct dstb_leg {
	struct dstb_request *req;
	struct dstb_node *node;
	struct dstb_endpoint *ep;
	struct dstb_leg_counts *counts;
	u64 sector;
	u64 started_ns;
	union {
		u32 sync_gen;
		u32 cached;
	};
	u32 epoch;
	u8 state;
	blk_status_t error;
	bool unflushed;
	bool sampled;
	bool through;
	bool may_wait;
	union {
		struct bio bio;
		struct {
			struct list_head wait;
			u64 after;
		};
	};
};

/**
 * struct dstb_oldest - the oldest requests of a node. If this changes, the node makes progress
 * @sent:	jiffies at which they were sent
 * @nr:		how many were sent then; 0 if the node has none
 * @transferred: jiffies at which the link has last carried a part of a long transfer, or 0
 */
struct dstb_oldest {
	unsigned long sent;
	u32 nr;
	unsigned long transferred;
};

/* Counts a request that was sent at @sent jiffies. */
static inline void dstb_oldest_add(struct dstb_oldest *oldest, unsigned long sent)
{
	if (!oldest->nr || time_before(sent, oldest->sent))
		*oldest = (struct dstb_oldest) { .sent = sent };
	oldest->nr += sent == oldest->sent;
}

static inline bool dstb_leg_is_for_export(const struct dstb_leg *leg)
{
	return leg->req->op == DSTB_OP_RECENT || leg->req->op == DSTB_OP_FORGET;
}

static inline bool dstb_leg_has_fua(const struct dstb_leg *leg)
{
	return leg->req->op == REQ_OP_WRITE && (leg->req->opf & REQ_FUA || leg->through);
}

static inline void dstb_leg_end(struct dstb_leg *leg, blk_status_t status)
{
	leg->req->end(leg, status);
}

/* The requeue() of an owner whose legs never wait. */
static inline void dstb_leg_unreachable(struct dstb_leg *leg)
{
	dstb_leg_end(leg, BLK_STS_TRANSPORT);
}

#endif /* _DSTB_LEG_H */
