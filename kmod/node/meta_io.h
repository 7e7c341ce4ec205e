/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The module's own I/O on nodes: superblocks, bitmap, resync. Legs like those of requests, but they
 * never wait for a node that is away.
 */
#ifndef _DSTB_META_IO_H
#define _DSTB_META_IO_H

#include <linux/blk_types.h>
#include <linux/types.h>

#include "node/node.h"

/**
 * struct dstb_meta_io - one I/O
 * @node:	where; NULL: not part of the batch
 * @op:		REQ_OP_READ, REQ_OP_WRITE or REQ_OP_FLUSH
 * @fua:	a write is durable when it ends
 * @always:	whatever the state of the node is. Only for the holder of the node's link
 * @joining:	also to a node that is up, but not ready
 * @digest:	a read that is not to bring the data but its digest, DST_WIRE_DIGEST_BYTES. It ends
 *		with BLK_STS_NOTSUPP where the node is local, or its target can't do that
 * @sector:	on the medium
 * @nr_sectors:	how many; at most DSTB_META_IO_SECTORS
 * @buf:	data; kernel memory in whole pages (a digest: within one page), or from vmalloc()
 * @status:	how it ended
 */
struct dstb_meta_io {
	struct dstb_node *node;
	enum req_op op;
	bool fua;
	bool always;
	bool joining;
	bool digest;
	u64 sector;
	u32 nr_sectors;
	void *buf;
	blk_status_t status;
};

/* The longest I/O: 1 MiB. */
#define DSTB_META_IO_SECTORS	2048U
/* Digests that resync asks for at a time, of as many parts of such an I/O. */
#define DSTB_META_IO_DIGESTS	16U

void dstb_meta_io_run(struct dstb_node_set *set, struct dstb_meta_io *mios, u32 nr);
int dstb_meta_io_one(struct dstb_node *node, enum req_op op, bool always, u64 sector,
		     u32 nr_sectors, void *buf);
int dstb_meta_io_init(struct dstb_node_set *set);
void dstb_meta_io_exit(struct dstb_node_set *set);

#endif /* _DSTB_META_IO_H */
