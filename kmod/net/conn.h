/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A connection carries messages over a socket, at both ends. Its owner interprets the messages.
 */
#ifndef _DSTB_CONN_H
#define _DSTB_CONN_H

#include <linux/bvec.h>
#include <linux/llist.h>
#include <linux/mutex.h>
#include <linux/timer.h>
#include <linux/types.h>
#include <linux/uio.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "format/wire.h"

struct dstb_conn;
struct sock;
struct socket;

#define DSTB_CONN_REASON	80
/* Vectors of one sendmsg(). This is more than the pages of the largest request. */
#define DSTB_TX_VECS		320

/* A message to send. */
struct dstb_msg {
	struct llist_node node;		/* in conn->txq */
	struct dstb_msg *next;		/* in the list at conn->tx_head */
	struct dst_wire_hdr *hdr;	/* no slab memory, because it may be lent to the socket */
	u32 payload;			/* bytes after the header */
	u32 sent;			/* bytes of header and payload that the socket has */
	bool unsealed;			/* set by the owner: the header lacks its payload_crc */
	bool copy;			/* set by the owner: the payload must not be lent */
};

enum dstb_rx_verdict {
	DSTB_RX_OK,	/* continue to receive */
	DSTB_RX_PAUSE,	/* retry the same header after dstb_conn_resume() */
	DSTB_RX_FAIL,	/* stop; dstb_conn_fail() was called */
};

/**
 * struct dstb_conn_ops - callbacks from a connection to its owner
 * @header:	a header has arrived. If a payload follows, it sets up rx_iter for the first
 *		fragment. May run in softirq, and under the socket lock
 * @fragment:	rx_iter is full, and it sets up the next fragment of the payload. Context as
 *		@header. Optional if rx_iter always takes the whole payload
 * @message:	the whole message has arrived. Context as @header
 * @received:	a batch of messages has ended. Context as @header. Optional
 * @seal:	puts the checksum into the header of an unsealed @msg, before any of it is sent.
 *		Returns false if the earlier messages must be sent first. Process context
 * @vecs:	describes the payload of @msg from byte @off in at most @max vectors, and returns
 *		their number. Process context
 * @sent:	the socket has all of @msg, or never will. Process context, or any once the
 *		connection is closed
 * @broken:	the connection broke, and the owner must close it from a process. Called once, in
 *		any context
 * @never_lend:	the socket must copy all payload, because the owner reuses the pages after @sent
 */
struct dstb_conn_ops {
	enum dstb_rx_verdict (*header)(struct dstb_conn *conn, const struct dstb_wire_msg *msg);
	void (*fragment)(struct dstb_conn *conn);
	void (*message)(struct dstb_conn *conn, const struct dstb_wire_msg *msg);
	void (*received)(struct dstb_conn *conn);
	bool (*seal)(struct dstb_conn *conn, struct dstb_msg *msg);
	u32 (*vecs)(struct dstb_conn *conn, struct dstb_msg *msg, u32 off, struct bio_vec *vecs,
		    u32 max);
	void (*sent)(struct dstb_conn *conn, struct dstb_msg *msg);
	void (*broken)(struct dstb_conn *conn);
	bool never_lend;
};

/* How a connection receives. */
enum dstb_rx_mode {
	DSTB_RX_RECVMSG,	/* only in its rx_work */
	DSTB_RX_READ_SOCK,	/* also in the socket's data_ready callback */
	DSTB_RX_TLS,		/* with read_sock, but only in its rx_work: decrypting may sleep */
};

enum dstb_tx_state {
	DSTB_TX_OPEN,
	DSTB_TX_ENDED,		/* nothing more is sent, after BYE or an error */
	DSTB_TX_CLOSED,		/* the socket is gone */
};

/* A connection. */
struct dstb_conn {
	const struct dstb_conn_ops *ops;
	struct socket *sock;		/* dstb_conn_close() releases it under tx_lock */
	struct workqueue_struct *wq;	/* runs tx_work and rx_work */
	int cpu;			/* on which they run */
	enum dstb_rx_mode rx_mode;
	bool may_lend;			/* pages may be lent to the socket */
	unsigned long broken;		/* set by dstb_conn_fail() or dstb_conn_close() */
	bool violated;			/* a protocol error of the peer broke it */
	struct dstb_msg *last;		/* the message of dstb_conn_bye(), or NULL */
	char reason[DSTB_CONN_REASON];	/* why it broke; stable once ops->broken is called */
	unsigned long rx_stamp;		/* jiffies of the last reception */

	struct llist_head txq ____cacheline_aligned_in_smp; /* messages to send, newest first */
	struct mutex tx_lock;		/* held by the sender; protects tx_head to tx_error */
	struct dstb_msg *tx_head;	/* messages being sent, oldest first */
	struct dstb_msg **tx_tail;
	struct bio_vec *tx_vecs;	/* DSTB_TX_VECS vectors for one sendmsg() */
	enum dstb_tx_state tx_state;
	int tx_error;			/* positive errno of sendmsg(); rx_work reads it unlocked */
	struct work_struct tx_work;
	struct timer_list tx_retry;	/* queues it, after a lack of memory */

	struct work_struct rx_work ____cacheline_aligned_in_smp;
	/* The socket lock protects this group. With DSTB_RX_RECVMSG, only rx_work changes it. */
	struct dst_wire_hdr rx_hdr;
	u32 rx_have;			/* bytes of rx_hdr that have arrived */
	struct dstb_wire_msg rx_msg;	/* rx_hdr, decoded */
	u32 rx_left;			/* bytes of payload that are still to come */
	struct iov_iter rx_iter;	/* the destination of these bytes */
	struct bio_vec rx_vec;		/* the owner may use it for rx_iter */
	struct kvec rx_hello;		/* likewise, for a kernel buffer */
	bool rx_held;			/* set by ops->message: until dstb_conn_start() */
	bool rx_paused;			/* ops->header has not accepted rx_msg yet */

	u64 tls_bytes;			/* with records: the more of bytes sent and received */
	struct wait_queue_entry tx_wait; /* for MPTCP, which calls no write_space in Linux 6.12 */
	void (*saved_data_ready)(struct sock *sk);
	void (*saved_write_space)(struct sock *sk);
	void (*saved_state_change)(struct sock *sk);
};

int dstb_conn_init(struct dstb_conn *conn, const struct dstb_conn_ops *ops,
		   struct workqueue_struct *wq, int cpu);
void dstb_conn_start(struct dstb_conn *conn, struct socket *sock);
bool dstb_conn_stop(struct dstb_conn *conn);
void dstb_conn_rebind(struct dstb_conn *conn, struct workqueue_struct *wq, int cpu);
void dstb_conn_close(struct dstb_conn *conn);
void dstb_conn_drain(struct dstb_conn *conn);
void dstb_conn_exit(struct dstb_conn *conn);
__printf(2, 3) void dstb_conn_fail(struct dstb_conn *conn, const char *fmt, ...);
enum dstb_rx_verdict dstb_conn_violation(struct dstb_conn *conn, const char *why);

void dstb_conn_queue(struct dstb_conn *conn, struct dstb_msg *msg,
		     const struct dstb_wire_msg *wire);
void dstb_conn_send(struct dstb_conn *conn);
void dstb_conn_bye(struct dstb_conn *conn, struct dstb_msg *msg, const struct dstb_wire_msg *wire);
void dstb_conn_send_later(struct dstb_conn *conn);
void dstb_conn_resume(struct dstb_conn *conn);

#endif /* _DSTB_CONN_H */
