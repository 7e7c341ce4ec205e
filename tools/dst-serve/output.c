// SPDX-License-Identifier: GPL-2.0
/*
 * Sends messages, and closes the socket of a connection that has failed.
 */
#include <linux/sockios.h>
#include <sys/ioctl.h>

#include "serve.h"

#define MAX_VECS	128
#define MAX_LEFT	4096	/* bytes that the kernel may still send after a close */
#define MAX_SENDS	64	/* for one connection, before the others get a turn */

struct list_head conns = { &conns, &conns };
static struct list_head unsent = { &unsent, &unsent };

static void forget_unsent(struct conn *conn)
{
	list_del(&conn->unsent);
	INIT_LIST_HEAD(&conn->unsent);
}

/*
 * The kernel keeps what a closed socket has not sent. A peer that never reads could pile that up.
 */
static void close_socket(struct conn *conn)
{
	static const struct linger reset = { .l_onoff = 1 };
	int left;

	if (conn->watch.fd >= 0 && !ioctl(conn->watch.fd, SIOCOUTQ, &left) && left > MAX_LEFT)
		setsockopt(conn->watch.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	watch_close(&conn->watch);
	conn->closed = true;
	forget_unsent(conn);
}

/* Closes a connection, and the others of its session. It is freed when its commands have ended. */
void conn_fail(struct conn *conn, const char *why)
{
	struct conn *other;

	loop_changed();
	close_socket(conn);
	if (!conn->session)
		return;
	dstb_grant_break(&conn->session->grant, why);
	list_for_each_entry(other, &conn->session->conns, sibling)
		close_socket(other);
}

/* Closes a connection whose peer has broken the protocol. */
void conn_violation(struct conn *conn, const char *why)
{
	if (!conn->session && rate_allows(&conn->listener->log, 10, 600 * HZ))
		say("connection from %s closed: %s", conn->address, why);
	conn->rejected = true;
	conn_fail(conn, why);
}

/* Queues a message whose payload is set. conns_send() sends it, with all others of this batch. */
void conn_queue(struct conn *conn, struct message *message, const struct dstb_wire_msg *msg)
{
	if (conn->watch.fd < 0 || message->queued)
		return;
	if (msg) {
		dstb_wire_encode(&message->hdr, msg);
		message->bytes = dstb_wire_payload(msg);
	}
	message->queued = true;
	list_add_tail(&message->list, &conn->output);
	if (list_empty(&conn->unsent) && !(conn->watch.events & EPOLLOUT))
		list_add_tail(&conn->unsent, &unsent);
}

static int add_vec(struct iovec *vec, void *base, u32 len, u32 *skip)
{
	u32 skipped = min(*skip, len);

	*skip -= skipped;
	if (skipped == len)
		return 0;
	*vec = (struct iovec) { (char *)base + skipped, len - skipped };
	return 1;
}

static ssize_t send_some(struct conn *conn)
{
	struct iovec vecs[MAX_VECS];
	struct msghdr header = { .msg_iov = vecs };
	u32 skip = conn->output_done;
	struct message *message;
	int nr = 0;

	list_for_each_entry(message, &conn->output, list) {
		if (nr + 2 > MAX_VECS)
			break;
		nr += add_vec(vecs + nr, &message->hdr, sizeof(message->hdr), &skip);
		nr += add_vec(vecs + nr, message->payload, message->bytes, &skip);
	}
	if (conn->tls)
		return tls_write(conn->tls, vecs, nr);
	if (conn->records)
		return records_write(conn->records, conn->watch.fd, vecs, nr);
	header.msg_iovlen = (size_t)nr;
	return sendmsg(conn->watch.fd, &header, MSG_NOSIGNAL);
}

static void note_sent(struct conn *conn, u32 bytes)
{
	struct message *message;

	conn->output_done += bytes;
	while (!list_empty(&conn->output)) {
		message = list_first_entry(&conn->output, struct message, list);
		if (conn->output_done < sizeof(message->hdr) + message->bytes)
			return;
		conn->output_done -= (u32)sizeof(message->hdr) + message->bytes;
		list_del(&message->list);
		message->queued = false;
		if (message->sent)
			message->sent(message);
	}
}

/* Waits for input unless the connection is paused, and for room if it has something to send. */
void conn_watch(struct conn *conn)
{
	watch_set(&conn->watch,
		  (conn->input.paused ? 0 : EPOLLIN) | (list_empty(&conn->output) ? 0 : EPOLLOUT));
}

/* Sends what the socket takes now. */
void conn_send(struct conn *conn)
{
	int sends = MAX_SENDS;
	ssize_t sent = 0;

	while (conn->watch.fd >= 0 && !list_empty(&conn->output) && sends-- &&
	       (sent = send_some(conn)) > 0)
		note_sent(conn, (u32)sent);
	forget_unsent(conn);
	if (sent < 0 && errno != EAGAIN && errno != EINTR)
		conn_fail(conn, "the connection broke");
	else if (conn->login.state != DSTB_TCONN_TLS)
		conn_watch(conn);
}

void conns_send(void)
{
	while (!list_empty(&unsent))
		conn_send(list_first_entry(&unsent, struct conn, unsent));
}
