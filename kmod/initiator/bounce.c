// SPDX-License-Identifier: GPL-2.0
/*
 * Bounce buffers for a connection with data digests.
 *
 * A checksum over the pages of a bio would not be reliable. A process with O_DIRECT can change its
 * buffer at any time, or read into a buffer that maps one page twice. Each attempt would then break
 * the session, so any process could take a node out of service. BLK_FEAT_STABLE_WRITES does not
 * prevent that. So all payload passes through private pages, and the checksum covers those.
 */
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/uio.h>

#include "initiator/initiator.h"

#define TX_PAGES	(DST_WIRE_MAX_REQUEST / PAGE_SIZE)

/* The bounce buffers of one connection. */
struct dstb_bounce {
	/* The connection's tx_lock protects this group. */
	struct page *tx[TX_PAGES];	/* the payloads of WRITEs, one after the other */
	u32 tx_used;			/* bytes */

	/* This group has the same protection as the connection's rx_iter. */
	struct page *rx;		/* one fragment of the payload of a reply */
	struct iov_iter rx_dest;	/* the part of the bio that is still to be filled */
	u32 rx_crc;			/* of the fragments so far */
};

/* ---- sending ---- */

/* Describes the send buffer from byte @at, up to @len bytes or the end of the page. */
static struct bio_vec tx_vec(const struct dstb_bounce *bounce, u32 at, u32 len)
{
	struct bio_vec vec;

	bvec_set_page(&vec, bounce->tx[at / PAGE_SIZE],
		      min_t(u32, len, PAGE_SIZE - offset_in_page(at)), offset_in_page(at));
	return vec;
}

/**
 * dstb_bounce_seal() - copy the data of a WRITE, and put the checksum of the copy into its header
 * @cmd:	the WRITE; the socket has no part of it yet
 * @from:	its data
 *
 * The socket copies the buffer, and takes messages in order. So the whole buffer is free when a
 * WRITE without a copy is the oldest message.
 *
 * Context: process, under the connection's tx_lock.
 * Return: false if the socket must take the earlier messages first.
 */
bool dstb_bounce_seal(struct dstb_command *cmd, struct iov_iter *from)
{
	struct dstb_bounce *bounce = cmd->queue->bounce;
	u32 left = cmd->msg.payload, crc = 0;

	lockdep_assert_held(&cmd->queue->conn.tx_lock);
	if (cmd->queue->conn.tx_head == &cmd->msg)
		bounce->tx_used = 0;
	if (left > DST_WIRE_MAX_REQUEST - bounce->tx_used)
		return false;
	cmd->bounce_at = bounce->tx_used;
	while (left) {
		struct bio_vec vec = tx_vec(bounce, bounce->tx_used, left);

		WARN_ON_ONCE(copy_from_iter(bvec_virt(&vec), vec.bv_len, from) != vec.bv_len);
		crc = dstb_wire_crc(crc, bvec_virt(&vec), vec.bv_len);
		bounce->tx_used += vec.bv_len;
		left -= vec.bv_len;
	}
	dstb_wire_set_payload_crc(cmd->msg.hdr, crc);
	return true;
}

/* Fills at most @max vectors with the copy of a WRITE, from byte @off. Returns their number. */
u32 dstb_bounce_vecs(const struct dstb_command *cmd, u32 off, struct bio_vec *vecs, u32 max)
{
	u32 nr;

	for (nr = 0; nr < max && off < cmd->msg.payload; nr++) {
		vecs[nr] = tx_vec(cmd->queue->bounce, cmd->bounce_at + off, cmd->msg.payload - off);
		off += vecs[nr].bv_len;
	}
	return nr;
}

/* ---- receiving: runs under the socket lock, possibly in softirq ---- */

static void rx_expect(struct dstb_queue *queue, u32 left)
{
	struct dstb_conn *conn = &queue->conn;

	bvec_set_page(&conn->rx_vec, queue->bounce->rx, min_t(u32, left, PAGE_SIZE), 0);
	iov_iter_bvec(&conn->rx_iter, ITER_DEST, &conn->rx_vec, 1, conn->rx_vec.bv_len);
}

/* Redirects a payload of @bytes, whose destination is in the connection's rx_iter. */
void dstb_bounce_rx_begin(struct dstb_queue *queue, u32 bytes)
{
	queue->bounce->rx_dest = queue->conn.rx_iter;
	queue->bounce->rx_crc = 0;
	rx_expect(queue, bytes);
}

/* Copies a full fragment to its destination, and sets up the next one. Returns the crc so far. */
u32 dstb_bounce_rx_fragment(struct dstb_queue *queue)
{
	struct dstb_bounce *bounce = queue->bounce;
	const void *data = page_address(bounce->rx);
	u32 len = queue->conn.rx_vec.bv_len;

	bounce->rx_crc = dstb_wire_crc(bounce->rx_crc, data, len);
	WARN_ON_ONCE(copy_to_iter(data, len, &bounce->rx_dest) != len);
	rx_expect(queue, queue->conn.rx_left);
	return bounce->rx_crc;
}

/* ---- setup and teardown ---- */

/* @bounce may be NULL. */
void dstb_bounce_free(struct dstb_bounce *bounce)
{
	u32 i;

	if (!bounce)
		return;
	for (i = 0; i < TX_PAGES && bounce->tx[i]; i++)
		put_page(bounce->tx[i]);
	if (bounce->rx)
		put_page(bounce->rx);
	kfree(bounce);
}

/* Returns NULL if out of memory. May sleep. */
struct dstb_bounce *dstb_bounce_alloc(void)
{
	/* The node can connect again later, so don't invoke the OOM killer. */
	const gfp_t gfp = GFP_KERNEL | __GFP_RETRY_MAYFAIL | __GFP_NOWARN;
	struct dstb_bounce *bounce = kzalloc(sizeof(*bounce), gfp);
	u32 i;

	if (!bounce)
		return NULL;
	bounce->rx = alloc_page(gfp);
	if (!bounce->rx)
		goto free;
	for (i = 0; i < TX_PAGES; i++) {
		bounce->tx[i] = alloc_page(gfp);
		if (!bounce->tx[i])
			goto free;
	}
	return bounce;
free:
	dstb_bounce_free(bounce);
	return NULL;
}
