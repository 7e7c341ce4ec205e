// SPDX-License-Identifier: GPL-2.0
/*
 * Connections: framing, batching and zero copy, modelled on drivers/nvme/host/tcp.c.
 *
 * Sending. A task adds its message to a lock-free queue, and tries to take tx_lock. The holder of
 * the lock sends all queued messages, many with one sendmsg(). It lends their pages to the socket
 * (MSG_SPLICE_PAGES) if possible. It never waits for a full socket: the write_space callback queues
 * tx_work, which continues.
 *
 * Receiving. The data_ready callback receives plain TCP data, up to a budget. rx_work receives the
 * rest, and all data of other transports. The socket lock keeps the two apart.
 *
 * Closing. A failed sendmsg() only stops the sending. rx_work receives the peer's last messages,
 * and then breaks the connection. dstb_conn_fail() only marks the connection and tells its owner.
 * dstb_conn_close() detaches the callbacks, disables rx_work, and discards the socket's send queue.
 * Only then do messages and their pages go back to their owners (R10 in docs/dev/recovery.md).
 * Packets that are already in a qdisc or in the NIC's ring can't be recalled.
 */
#include <linux/net.h>
#include <linux/sched/mm.h>
#include <linux/skbuff.h>
#include <linux/slab.h>
#include <net/sock.h>
#include <net/tcp.h>

#include "lib/compat.h"
#include "lib/message.h"
#include "net/conn.h"
#include "net/records.h"
#include "net/transport.h"

#define TX_BYTES	(1024 * 1024 + 4096)	/* of one sendmsg */
#define TX_RETRY	(HZ / 50)
#define RX_BUDGET	(256 * 1024)		/* of one data_ready callback or work */

/**
 * dstb_conn_fail() - mark a connection as broken
 * @conn:	the connection
 * @fmt:	the reason, for the operator
 *
 * Only the first call stores its reason and calls ops->broken.
 *
 * Context: any.
 */
void dstb_conn_fail(struct dstb_conn *conn, const char *fmt, ...)
{
	va_list args;

	if (test_and_set_bit(0, &conn->broken))
		return;
	va_start(args, fmt);
	vscnprintf(conn->reason, sizeof(conn->reason), fmt, args);
	va_end(args);
	conn->ops->broken(conn);
}

/**
 * dstb_conn_violation() - break a connection because of a protocol error of the peer
 * @conn:	the connection
 * @why:	describes the error
 *
 * Context: any.
 * Return: DSTB_RX_FAIL, for ops->header to return.
 */
enum dstb_rx_verdict dstb_conn_violation(struct dstb_conn *conn, const char *why)
{
	WRITE_ONCE(conn->violated, true);
	dstb_conn_fail(conn, "protocol error: %s", why);
	return DSTB_RX_FAIL;
}

static void receive_later(struct dstb_conn *conn)
{
	queue_work_on(conn->cpu, conn->wq, &conn->rx_work);
}

/* ---- sending ---- */

static void tx_collect(struct dstb_conn *conn)
{
	struct llist_node *list = llist_reverse_order(llist_del_all(&conn->txq));
	struct dstb_msg *msg, *next;

	llist_for_each_entry_safe(msg, next, list, node) {
		msg->next = NULL;
		*conn->tx_tail = msg;
		conn->tx_tail = &msg->next;
	}
}

static bool tx_seal(struct dstb_conn *conn, struct dstb_msg *msg)
{
	msg->unsealed = !conn->ops->seal(conn, msg);
	return !msg->unsealed;
}

/*
 * Fills tx_vecs for one sendmsg(), and returns the number of vectors. Sets @lend if the pages may
 * be lent to the socket, and @more if further messages did not fit.
 */
static u32 tx_describe(struct dstb_conn *conn, size_t *bytes, bool *lend, bool *more)
{
	struct bio_vec *vecs = conn->tx_vecs;
	struct dstb_msg *msg;
	bool copy = false;
	u32 nr = 0, i;

	*bytes = 0;
	*lend = false;
	*more = false;
	for (msg = conn->tx_head; msg; msg = msg->next) {
		u32 off = msg->sent, head = sizeof(*msg->hdr), first = nr;

		if (nr + 2 > DSTB_TX_VECS || *bytes >= TX_BYTES ||
		    (unlikely(msg->unsealed) && !tx_seal(conn, msg))) {
			*more = true;
			break;
		}
		if (off < head) {
			bvec_set_virt(&vecs[nr], (void *)msg->hdr + off, head - off);
			nr++;
			off = head;
		}
		if (msg->payload) {
			nr += conn->ops->vecs(conn, msg, off - head, vecs + nr, DSTB_TX_VECS - nr);
			copy |= msg->copy;
			*lend = !copy;
		}
		for (i = first; i < nr; i++)
			*bytes += vecs[i].bv_len;
		if (msg == READ_ONCE(conn->last))
			break;
	}
	for (i = 0; *lend && i < nr; i++)
		/* sendpages_ok() counts the length from the start of the first page. */
		*lend = sendpages_ok(vecs[i].bv_page,
				     vecs[i].bv_len + offset_in_page(vecs[i].bv_offset),
				     vecs[i].bv_offset);
	return nr;
}

/*
 * TLS takes references on the pages of a bio_vec even if they are not lent. Linux 7.3.4 leaks these
 * on memory from kmalloc(), and then reports a bad page. From a kvec, TLS only copies.
 */
static void tx_use_kvecs(struct dstb_conn *conn, struct iov_iter *iter, u32 nr)
{
	struct kvec *vecs = (void *)conn->tx_vecs;
	u32 i;

	BUILD_BUG_ON(sizeof(*vecs) > sizeof(*conn->tx_vecs));
	for (i = 0; i < nr; i++) {
		struct bio_vec vec = conn->tx_vecs[i];

		vecs[i] = (struct kvec) { bvec_virt(&vec), vec.bv_len };
	}
	iov_iter_kvec(iter, ITER_SOURCE, vecs, nr, iov_iter_count(iter));
}

/* Accounts for @bytes that the socket took. Complete messages go to ops->sent. */
static void tx_advance(struct dstb_conn *conn, size_t bytes)
{
	while (bytes) {
		struct dstb_msg *msg = conn->tx_head;
		u32 left = sizeof(*msg->hdr) + msg->payload - msg->sent;

		if (bytes < left) {
			msg->sent += bytes;
			return;
		}
		bytes -= left;
		conn->tx_head = msg->next;
		if (!conn->tx_head)
			conn->tx_tail = &conn->tx_head;
		if (msg == READ_ONCE(conn->last))
			conn->tx_state = DSTB_TX_ENDED;
		conn->ops->sent(conn, msg);
	}
}

static void tx_drop(struct dstb_conn *conn)
{
	lockdep_assert_held(&conn->tx_lock);
	tx_collect(conn);
	while (conn->tx_head) {
		struct dstb_msg *msg = conn->tx_head;

		conn->tx_head = msg->next;
		conn->ops->sent(conn, msg);
	}
	conn->tx_tail = &conn->tx_head;
}

/* Sends until the queue is empty or the socket is full. */
static void tx_locked(struct dstb_conn *conn)
{
	bool lend, more;
	size_t bytes;
	int ret;
	u32 nr;

	lockdep_assert_held(&conn->tx_lock);
	if (conn->tx_state == DSTB_TX_CLOSED) {
		tx_drop(conn);
		return;
	}
	for (;;) {
		struct msghdr msg = { .msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL };

		tx_collect(conn);
		if (READ_ONCE(conn->broken) || conn->tx_state != DSTB_TX_OPEN)
			return;
		nr = tx_describe(conn, &bytes, &lend, &more);
		if (!nr)
			return;
		if (lend && conn->may_lend)
			msg.msg_flags |= MSG_SPLICE_PAGES;
		if (more)
			msg.msg_flags |= MSG_MORE;
		iov_iter_bvec(&msg.msg_iter, ITER_SOURCE, conn->tx_vecs, nr, bytes);
		if (conn->rx_mode == DSTB_RX_TLS && !lend && !IS_ENABLED(CONFIG_HIGHMEM))
			tx_use_kvecs(conn, &msg.msg_iter, nr);
		ret = sock_sendmsg(conn->sock, &msg);
		/* If a record finds no memory, no callback follows. */
		if (conn->rx_mode == DSTB_RX_TLS &&
		    (ret == -ENOMEM || (ret == -EAGAIN && sk_stream_memory_free(conn->sock->sk)))) {
			mod_timer(&conn->tx_retry, jiffies + TX_RETRY);
			return;
		}
		if (ret == -EAGAIN || !ret)
			return;
		/* TLS does not wait for its lock if the submitter has a signal. */
		if (unlikely(ret == -EINTR)) {
			dstb_conn_send_later(conn);
			return;
		}
		if (ret < 0) {
			conn->tx_state = DSTB_TX_ENDED;
			/* The peer may have sent BYE, so receive first. Pairs with rx_work_fn(). */
			smp_store_release(&conn->tx_error, -ret);
			receive_later(conn);
			return;
		}
		tx_advance(conn, ret);
	}
}

/**
 * dstb_conn_send() - send the queued messages, or leave them to the current sender
 * @conn:	the connection
 *
 * Context: process; may sleep for the socket lock, never for the peer.
 */
void dstb_conn_send(struct dstb_conn *conn)
{
	unsigned int noio;

	while (!llist_empty(&conn->txq)) {
		if (!mutex_trylock(&conn->tx_lock))
			return;
		noio = memalloc_noio_save();
		tx_locked(conn);
		memalloc_noio_restore(noio);
		mutex_unlock(&conn->tx_lock);
		/* Unlock before reading txq again: a task whose trylock failed relies on it. */
		smp_mb();
		if (READ_ONCE(conn->broken))
			return;
	}
}

/* Like dstb_conn_send(), but waits for the current sender. */
static void tx_flush(struct dstb_conn *conn)
{
	unsigned int noio = memalloc_noio_save();

	mutex_lock(&conn->tx_lock);
	tx_locked(conn);
	mutex_unlock(&conn->tx_lock);
	memalloc_noio_restore(noio);
	smp_mb(); /* as in dstb_conn_send() */
	dstb_conn_send(conn);
}

static void tx_work_fn(struct work_struct *work)
{
	tx_flush(container_of(work, struct dstb_conn, tx_work));
}

static void tx_retry_fn(struct timer_list *timer)
{
	dstb_conn_send_later(container_of(timer, struct dstb_conn, tx_retry));
}

/**
 * dstb_conn_queue() - queue a message; dstb_conn_send() or dstb_conn_send_later() must follow
 * @conn:	the connection
 * @msg:	the message; ops->sent is called for it once
 * @wire:	its header, which also gives the length of the payload
 *
 * Context: any.
 */
void dstb_conn_queue(struct dstb_conn *conn, struct dstb_msg *msg, const struct dstb_wire_msg *wire)
{
	dstb_wire_encode(msg->hdr, wire);
	msg->payload = dstb_wire_payload(wire);
	msg->sent = 0;
	llist_add(&msg->node, &conn->txq);
}

/**
 * dstb_conn_send_later() - let a worker send the queued messages
 * @conn:	the connection
 *
 * Context: any.
 */
void dstb_conn_send_later(struct dstb_conn *conn)
{
	queue_work_on(conn->cpu, conn->wq, &conn->tx_work);
}

/**
 * dstb_conn_bye() - send the queued messages, and then a last one
 * @conn:	the connection; the caller breaks or closes it afterwards
 * @msg:	the last message; no message is sent after it
 * @wire:	its header
 *
 * On return the socket has the message, unless it is full or the connection is broken.
 * dstb_conn_send() could leave it to another sender, which stops when the connection breaks.
 *
 * Context: process; sleeps for the current sender and the socket lock, never for the peer.
 */
void dstb_conn_bye(struct dstb_conn *conn, struct dstb_msg *msg, const struct dstb_wire_msg *wire)
{
	WRITE_ONCE(conn->last, msg);
	dstb_conn_queue(conn, msg, wire);
	tx_flush(conn);
}

/* ---- receiving ---- */

static bool rx_may_go(const struct dstb_conn *conn)
{
	return !conn->rx_paused && !conn->rx_held && !READ_ONCE(conn->broken);
}

static void rx_complete(struct dstb_conn *conn)
{
	conn->rx_have = 0;
	conn->ops->message(conn, &conn->rx_msg);
}

/* Handles a complete header. Returns false if receiving must pause or stop. */
static bool rx_header(struct dstb_conn *conn)
{
	const char *why;

	if (!conn->rx_paused) {
		why = dstb_wire_decode(&conn->rx_hdr, &conn->rx_msg);
		if (why) {
			dstb_conn_violation(conn, why);
			return false;
		}
	}
	WRITE_ONCE(conn->rx_paused, true);
	/* Pause before calling ops->header, so a concurrent dstb_conn_resume() is not lost. */
	smp_mb();
	if (conn->ops->header(conn, &conn->rx_msg) != DSTB_RX_OK)
		return false;
	WRITE_ONCE(conn->rx_paused, false);
	conn->rx_left = dstb_wire_payload(&conn->rx_msg);
	if (!conn->rx_left)
		rx_complete(conn);
	return true;
}

static bool rx_in_header(const struct dstb_conn *conn)
{
	return conn->rx_have < sizeof(conn->rx_hdr);
}

static bool rx_filled(struct dstb_conn *conn, size_t bytes)
{
	if (rx_in_header(conn)) {
		conn->rx_have += bytes;
		return rx_in_header(conn) || rx_header(conn);
	}
	conn->rx_left -= bytes;
	if (!conn->rx_left)
		rx_complete(conn);
	else if (!iov_iter_count(&conn->rx_iter) && conn->ops->fragment)
		conn->ops->fragment(conn);
	return !conn->rx_held;
}

static int rx_actor(read_descriptor_t *desc, struct sk_buff *skb, unsigned int off, size_t len)
{
	struct dstb_conn *conn = desc->arg.data;
	bool go = rx_may_go(conn);
	size_t done = 0;

	while (done < len && go) {
		size_t n = len - done;
		int err;

		if (rx_in_header(conn)) {
			n = min(n, sizeof(conn->rx_hdr) - conn->rx_have);
			err = skb_copy_bits(skb, off + done, (void *)&conn->rx_hdr + conn->rx_have,
					    n);
		} else {
			n = min(n, iov_iter_count(&conn->rx_iter));
			err = skb_copy_datagram_iter(skb, off + done, &conn->rx_iter, n);
		}
		if (err) {
			dstb_conn_fail(conn, "receiving failed");
			go = false;
			break;
		}
		done += n;
		go = rx_filled(conn, n);
	}
	desc->count = !go || desc->count <= done ? 0 : desc->count - done;
	return done;
}

static bool is_reset(int err)
{
	return err == -ECONNRESET || err == -EPIPE;
}

/*
 * Looks at the result of reading records. Returns true if more may be left: TLS reports a reset
 * before the records that have arrived earlier, such as a BYE. So this takes that error away.
 */
static bool rx_tls_done(struct dstb_conn *conn, int ret)
{
	struct sock *sk = conn->sock->sk;

	WRITE_ONCE(conn->tls_bytes, max(tcp_sk(sk)->bytes_sent, tcp_sk(sk)->bytes_received));
	if (ret >= 0 || ret == -EAGAIN)
		ret = sock_error(sk);
	/* A record that has no data, such as an alert or a KeyUpdate, counts as forged. */
	if (ret == -EBADMSG || ret == -EMSGSIZE || ret == -EINVAL)
		dstb_conn_fail(conn, "data was changed on its way through the network");
	else if (ret && !is_reset(ret))
		dstb_conn_fail(conn, "connection lost (%s)", dstb_strerror(ret));
	return is_reset(ret);
}

/* Receives under the socket lock. Returns true if the budget ran out, so data may be left. */
static bool rx_read_sock(struct dstb_conn *conn)
{
	read_descriptor_t desc = { .arg.data = conn, .count = RX_BUDGET };
	int ret;

	if (!rx_may_go(conn))
		return false;
	WRITE_ONCE(conn->rx_stamp, jiffies);
	ret = conn->sock->ops->read_sock(conn->sock->sk, &desc, rx_actor);
	if (conn->rx_mode == DSTB_RX_TLS && rx_tls_done(conn, ret))
		desc.count = 0;
	if (conn->ops->received)
		conn->ops->received(conn);
	return !desc.count && rx_may_go(conn);
}

static bool rx_recvmsg(struct dstb_conn *conn)
{
	size_t budget = RX_BUDGET;
	bool go = true;

	while (go && budget && rx_may_go(conn)) {
		struct msghdr msg = { .msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL };
		struct kvec vec;
		int ret;

		if (rx_in_header(conn)) {
			vec.iov_base = (void *)&conn->rx_hdr + conn->rx_have;
			vec.iov_len = sizeof(conn->rx_hdr) - conn->rx_have;
			iov_iter_kvec(&msg.msg_iter, ITER_DEST, &vec, 1, vec.iov_len);
		} else {
			msg.msg_iter = conn->rx_iter;
		}
		ret = sock_recvmsg(conn->sock, &msg, msg.msg_flags);
		if (ret == -EAGAIN)
			break;
		if (ret <= 0) {
			dstb_conn_fail(conn,
				       ret ? "connection lost (%s)" : "closed by the peer",
				       dstb_strerror(ret));
			break;
		}
		WRITE_ONCE(conn->rx_stamp, jiffies);
		if (!rx_in_header(conn))
			iov_iter_advance(&conn->rx_iter, ret);
		budget -= min_t(size_t, budget, ret);
		go = rx_filled(conn, ret);
	}
	if (conn->ops->received)
		conn->ops->received(conn);
	return !budget;
}

/*
 * Breaks the connection if the socket has ended. Call this after all data was received.
 * rx_recvmsg() does not need it, because recvmsg() reports the end after the last data.
 */
static void rx_check_end(struct dstb_conn *conn)
{
	struct sock *sk = conn->sock->sk;

	if (sk->sk_err)
		dstb_conn_fail(conn, "connection lost (%s)", dstb_strerror(-sk->sk_err));
	else if (sk->sk_shutdown & RCV_SHUTDOWN || sk->sk_state == TCP_CLOSE)
		dstb_conn_fail(conn, "closed by the peer");
}

/*
 * TLS leaves a part of a record in the socket, so TCP delays its ACK. After a pause or a loss, the
 * peer's congestion window is smaller than a record, and the rest would wait for 40 ms.
 */
static bool rx_owes_ack(const struct dstb_conn *conn, const struct sock *sk)
{
	return conn->rx_mode == DSTB_RX_TLS && inet_csk_ack_scheduled(sk) &&
	       tcp_sk(sk)->rcv_nxt - tcp_sk(sk)->rcv_wup > inet_csk(sk)->icsk_ack.rcv_mss;
}

static void rx_work_fn(struct work_struct *work)
{
	struct dstb_conn *conn = container_of(work, struct dstb_conn, rx_work);
	struct sock *sk = conn->sock->sk;
	unsigned int noio = memalloc_noio_save();
	bool more, owes_ack;
	int tx_error;

	if (conn->rx_mode != DSTB_RX_RECVMSG)
		lock_sock(sk);
	/* Read the error first. Then the code below receives all data that came before it. */
	tx_error = smp_load_acquire(&conn->tx_error); /* pairs with tx_locked() */
	if (conn->rx_paused && !READ_ONCE(conn->broken))
		rx_header(conn);
	more = conn->rx_mode != DSTB_RX_RECVMSG ? rx_read_sock(conn) : rx_recvmsg(conn);
	if (!more && tx_error)
		dstb_conn_fail(conn, "sending failed (%s)", dstb_strerror(-tx_error));
	if (conn->rx_mode != DSTB_RX_RECVMSG) {
		if (!more && !conn->rx_paused)
			rx_check_end(conn);
		owes_ack = !more && rx_may_go(conn) && rx_owes_ack(conn, sk);
		release_sock(sk);
		if (owes_ack)
			tcp_sock_set_quickack(sk, 2); /* an even value: only this once */
	}
	memalloc_noio_restore(noio);
	if (more)
		receive_later(conn);
}

/**
 * dstb_conn_resume() - retry a header for which ops->header returned DSTB_RX_PAUSE
 * @conn:	the connection
 *
 * Context: any; call it after the change that ops->header waits for.
 */
void dstb_conn_resume(struct dstb_conn *conn)
{
	smp_mb(); /* order the caller's change before this read; pairs with rx_header() */
	if (READ_ONCE(conn->rx_paused))
		receive_later(conn);
}

/* ---- the socket's callbacks ---- */

static void conn_data_ready(struct sock *sk)
{
	struct dstb_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	if (conn) {
		/*
		 * The task that owns the socket also calls this, for the backlog and without the
		 * socket's spinlock. Leave that case to rx_work.
		 */
		if (conn->rx_mode != DSTB_RX_READ_SOCK || sock_owned_by_user_nocheck(sk) ||
		    rx_read_sock(conn))
			receive_later(conn);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

static void conn_write_space(struct sock *sk)
{
	struct dstb_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	/* TLS may have the rest of a record to send. */
	if (conn && conn->rx_mode == DSTB_RX_TLS)
		conn->saved_write_space(sk);
	if (conn && sk_stream_is_writeable(sk)) {
		clear_bit(SOCK_NOSPACE, &sk->sk_socket->flags);
		dstb_conn_send_later(conn);
	}
	read_unlock_bh(&sk->sk_callback_lock);
}

static int conn_woken(struct wait_queue_entry *wait, unsigned int mode, int flags, void *key)
{
	struct dstb_conn *conn = container_of(wait, struct dstb_conn, tx_wait);

	if (READ_ONCE(conn->tx_head))
		dstb_conn_send_later(conn);
	return 0;
}

static void conn_state_change(struct sock *sk)
{
	struct dstb_conn *conn;

	read_lock_bh(&sk->sk_callback_lock);
	conn = sk->sk_user_data;
	if (conn)
		receive_later(conn);
	read_unlock_bh(&sk->sk_callback_lock);
}

/* ---- setup and teardown ---- */

/**
 * dstb_conn_init() - initialize a connection that has no socket yet
 * @conn:	the connection, zeroed
 * @ops:	the callbacks of its owner
 * @wq:		runs its work; WQ_MEM_RECLAIM, with no work that waits for this connection
 * @cpu:	the CPU for its work, or WORK_CPU_UNBOUND
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM.
 */
int dstb_conn_init(struct dstb_conn *conn, const struct dstb_conn_ops *ops,
		   struct workqueue_struct *wq, int cpu)
{
	conn->cpu = cpu; /* also after a failure, for dstb_cpu_put() */
	conn->tx_vecs = kmalloc_array(DSTB_TX_VECS, sizeof(*conn->tx_vecs), GFP_KERNEL);
	if (!conn->tx_vecs)
		return -ENOMEM;
	conn->ops = ops;
	conn->wq = wq;
	init_llist_head(&conn->txq);
	mutex_init(&conn->tx_lock);
	conn->tx_tail = &conn->tx_head;
	INIT_WORK(&conn->tx_work, tx_work_fn);
	timer_setup(&conn->tx_retry, tx_retry_fn, 0);
	INIT_WORK(&conn->rx_work, rx_work_fn);
	return 0;
}

/**
 * dstb_conn_start() - attach a connected socket, and start to receive
 * @conn:	the connection
 * @sock:	the socket; the connection owns it from now on. Another one that it has is released,
 *		and must be idle, and stopped
 *
 * Context: process, may sleep.
 */
void dstb_conn_start(struct dstb_conn *conn, struct socket *sock)
{
	struct sock *sk = sock->sk;

	guard(mutex)(&conn->tx_lock);
	if (conn->sock != sock)
		dstb_transport_release(conn->sock);
	conn->sock = sock;
	WRITE_ONCE(conn->rx_stamp, jiffies);
	WRITE_ONCE(conn->tls_bytes, 0);
	conn->rx_held = false;
	conn->may_lend = !conn->ops->never_lend && dstb_transport_may_lend(sock);
	if (sk->sk_protocol != IPPROTO_TCP || !sock->ops->read_sock)
		conn->rx_mode = DSTB_RX_RECVMSG;
	else if (dstb_has_records(sock))
		conn->rx_mode = DSTB_RX_TLS;
	else
		conn->rx_mode = DSTB_RX_READ_SOCK;
	if (sk->sk_protocol == IPPROTO_MPTCP) {
		init_waitqueue_func_entry(&conn->tx_wait, conn_woken);
		add_wait_queue(sk_sleep(sk), &conn->tx_wait);
	}
	write_lock_bh(&sk->sk_callback_lock);
	conn->saved_data_ready = sk->sk_data_ready;
	conn->saved_write_space = sk->sk_write_space;
	conn->saved_state_change = sk->sk_state_change;
	sk->sk_user_data = conn;
	sk->sk_data_ready = conn_data_ready;
	sk->sk_write_space = conn_write_space;
	sk->sk_state_change = conn_state_change;
	write_unlock_bh(&sk->sk_callback_lock);
	/* Data may have arrived before the callbacks were set. */
	receive_later(conn);
}

static void restore_callbacks(struct dstb_conn *conn)
{
	struct sock *sk = conn->sock->sk;

	if (sk->sk_user_data != conn)
		return;
	if (conn->tx_wait.func)
		remove_wait_queue(sk_sleep(sk), &conn->tx_wait);
	write_lock_bh(&sk->sk_callback_lock);
	sk->sk_user_data = NULL;
	sk->sk_data_ready = conn->saved_data_ready;
	sk->sk_write_space = conn->saved_write_space;
	sk->sk_state_change = conn->saved_state_change;
	write_unlock_bh(&sk->sk_callback_lock);
}

/**
 * dstb_conn_stop() - detach from the socket until the next dstb_conn_start(), to encrypt it
 * @conn:	the connection; nothing is being sent
 *
 * Context: process, may sleep; not from the connection's own work.
 * Return: false if a part of a message was received.
 */
bool dstb_conn_stop(struct dstb_conn *conn)
{
	restore_callbacks(conn);
	cancel_work_sync(&conn->rx_work);
	return !conn->rx_have;
}

/**
 * dstb_conn_rebind() - bind the work of a connection to another workqueue and CPU
 * @conn:	the connection, started; nothing is being sent
 * @wq:		as in dstb_conn_init()
 * @cpu:	as in dstb_conn_init()
 *
 * The work is disabled meanwhile. A running work item that is queued on another workqueue
 * could run twice at the same time.
 *
 * Context: process, may sleep; not from the connection's own work.
 */
void dstb_conn_rebind(struct dstb_conn *conn, struct workqueue_struct *wq, int cpu)
{
	disable_work_sync(&conn->rx_work);
	disable_work_sync(&conn->tx_work);
	/* The lock waits for callbacks that still use the old workqueue. */
	write_lock_bh(&conn->sock->sk->sk_callback_lock);
	conn->wq = wq;
	conn->cpu = cpu;
	write_unlock_bh(&conn->sock->sk->sk_callback_lock);
	enable_work(&conn->tx_work);
	enable_work(&conn->rx_work);
	/* The callbacks could not queue rx_work while it was disabled. */
	receive_later(conn);
}

/**
 * dstb_conn_close() - release the socket of a connection, and discard unsent data
 * @conn:	the connection; it need not have been started
 *
 * Afterwards the only callback is ops->sent, for messages that are queued later.
 *
 * Context: process, may sleep; not from the connection's own work.
 */
void dstb_conn_close(struct dstb_conn *conn)
{
	unsigned int noio;
	struct sock *sk;

	if (!conn->sock)
		return;
	/* Reclaim may wait for I/O that waits for this close, and closing a vsock allocates. */
	noio = memalloc_noio_save();
	sk = conn->sock->sk;
	set_bit(0, &conn->broken);
	restore_callbacks(conn);
	/* A shutdown pushes out queued data. Without a BYE, that data must be discarded. */
	if (READ_ONCE(conn->last))
		kernel_sock_shutdown(conn->sock, SHUT_RDWR);
	disable_work_sync(&conn->rx_work);

	mutex_lock(&conn->tx_lock);
	conn->tx_state = DSTB_TX_CLOSED;
	timer_shutdown_sync(&conn->tx_retry);
	/* Without linger, the release discards the send queue and its lent pages (R10). */
	sock_no_linger(sk);
	dstb_transport_release(conn->sock);
	conn->sock = NULL;
	tx_drop(conn);
	mutex_unlock(&conn->tx_lock);
	memalloc_noio_restore(noio);
}

/**
 * dstb_conn_drain() - hand the messages that were queued after dstb_conn_close() to ops->sent
 * @conn:	the connection, closed
 *
 * Context: process, may sleep. No message may be queued during or after the call.
 */
void dstb_conn_drain(struct dstb_conn *conn)
{
	disable_work_sync(&conn->tx_work);
	mutex_lock(&conn->tx_lock);
	tx_drop(conn);
	mutex_unlock(&conn->tx_lock);
}

/**
 * dstb_conn_exit() - free the memory that dstb_conn_init() has allocated
 * @conn:	the connection, closed and drained or never started
 */
void dstb_conn_exit(struct dstb_conn *conn)
{
	kfree(conn->tx_vecs);
	mutex_destroy(&conn->tx_lock);
}
