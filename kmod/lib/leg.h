/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a node is asked to do. Requests of the block device and metadata I/O both use this.
 */
#ifndef _DSTB_LEG_H
#define _DSTB_LEG_H

#include <linux/blkdev.h>

struct dstb_leg;
struct dstb_node;

/**
 * struct dstb_request - what all legs of a request have in common
 * @end:	called once for each leg, in any context. BLK_STS_TRANSPORT: its node was not there,
 *		and may have done it or not
 * @bio:	the piece, the volume's until it is ended
 * @data:	what the legs move: @bio, or a copy where the write is acknowledged before all legs
 *		are done
 * @op:		REQ_OP_* of the legs
 * @opf:	flags of the legs
 * @nr_sectors:	length
 * @region:	of the write-intent bitmap, in which it begins
 * @comings:	of the node set, before a read chose its node
 * @nr_legs:	copies of its data; 0 for a flush of all nodes
 * @internal:	it is the module's own I/O. Only then can the next three be set
 * @digest:	a read that asks for the digest of its data
 * @joining:	it may also go to a node that is up, but not ready
 * @always:	it may go to a node in any state
 */
struct dstb_request {
	void (*end)(struct dstb_leg *leg, blk_status_t status);
	struct bio *bio;
	struct bio *data;
	enum req_op op;
	blk_opf_t opf;
	u32 nr_sectors;
	u32 region;
	u32 comings;
	u16 nr_legs;
	bool internal;
	bool digest;
	bool joining;
	bool always;
};

/**
 * struct dstb_leg - one node's share of one request
 * @req:	the request
 * @node:	the node
 * @sector:	where in the node's data area
 * @started_ns:	when; 0 when nobody wants to know
 * @sync_gen:	its node's, when that had what is to be read
 * @state:	LEG_*
 * @patient:	it waits for its node when that is away
 * @bio:	local nodes: what the device gets
 * @wait:	remote nodes: in the queue for a free command
 */
struct dstb_leg {
	struct dstb_request *req;
	struct dstb_node *node;
	u64 sector;
	u64 started_ns;
	u32 sync_gen;
	u8 state;
	bool patient;
	union {
		struct bio bio;
		struct list_head wait;
	};
};

static inline void dstb_leg_end(struct dstb_leg *leg, blk_status_t status)
{
	leg->req->end(leg, status);
}

#endif /* _DSTB_LEG_H */
