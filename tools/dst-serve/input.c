// SPDX-License-Identifier: GPL-2.0
/*
 * Receives messages. One read takes many small commands. A large payload goes straight to its
 * command, so it is not copied twice.
 */
#include <unistd.h>

#include "serve.h"

#define HEADER_BYTES	((u32)sizeof(struct dst_wire_hdr))
#define LOGIN_BYTES	512	/* of the buffer, for a peer that has no session */
#define MAX_READS	16	/* for one connection, before the others get a turn */
#define MAX_PONGS	4096	/* unsent replies. An initiator must wait for each one */

static bool is_open(const struct conn *conn)
{
	return conn->watch.fd >= 0;
}

static void pong_sent(struct message *pong)
{
	struct conn *conn = container_of(pong, struct conn, pong);

	if (--conn->pongs)
		conn_queue(conn, pong, NULL);
}

static void take_ping(struct conn *conn)
{
	struct dstb_wire_msg reply = dstb_grant_ping(&conn->session->grant, &conn->input.msg);

	conn->pong.sent = pong_sent;
	conn_queue(conn, &conn->pong, &reply);
	if (++conn->pongs > MAX_PONGS)
		conn_violation(conn, "PINGs without waiting for their replies");
}

static void take_header(struct conn *conn, const u8 *bytes)
{
	struct dstb_wire_msg *msg = &conn->input.msg;
	struct dst_wire_hdr hdr;
	const char *why;

	memcpy(&hdr, bytes, sizeof(hdr));
	why = dstb_wire_decode(&hdr, msg);
	if (!why && conn->session)
		why = dstb_wire_check_command(msg, &conn->session->grant.limits);
	if (why)
		conn_violation(conn, why);
	else if (!conn->session)
		login_begin(conn);
	else if (msg->op != DST_WIRE_PING && msg->op != DST_WIRE_BYE)
		conn->input.paused = !command_begin(conn);
	conn->input.missing = is_open(conn) && !conn->input.paused ? dstb_wire_payload(msg) : 0;
}

static void take_message(struct conn *conn)
{
	if (!conn->session) {
		login_message(conn);
	} else if (conn->input.msg.op == DST_WIRE_PING) {
		take_ping(conn);
	} else if (conn->input.msg.op == DST_WIRE_BYE) {
		dstb_grant_bye(&conn->session->grant, conn->input.msg.flags);
		conn_fail(conn, "the initiator closed the session");
	} else {
		command_submit(conn);
	}
}

/* So many bytes of the payload are in their place now. */
static void take_payload(struct conn *conn, u32 bytes)
{
	conn->input.missing -= bytes;
	if (conn->input.missing)
		conn->input.into += bytes;
	else if (is_open(conn))
		take_message(conn);
}

static void parse(struct conn *conn)
{
	struct input *in = &conn->input;
	u32 at = 0, part;

	while (is_open(conn) && in->have - at >= HEADER_BYTES) {
		take_header(conn, in->buf + at);
		if (in->paused)
			break;
		at += HEADER_BYTES;
		part = min(in->missing, in->have - at);
		if (part)
			memcpy(in->into, in->buf + at, part);
		at += part;
		take_payload(conn, part);
	}
	in->have -= at;
	memmove(in->buf, in->buf + at, in->have);
}

/* Returns how much of the buffer a read may fill. */
static u32 room_for(const struct conn *conn)
{
	/* What follows ENCRYPT must stay in the socket, for records_read(). */
	if (dstb_login_awaits_encrypt(&conn->login))
		return conn->input.missing ? 0 : HEADER_BYTES;
	return conn->input.missing ? HEADER_BYTES : conn->session ? INPUT_BYTES : LOGIN_BYTES;
}

static bool has_decrypted_input(const struct conn *conn)
{
	return conn->tls ? tls_has_input(conn->tls) :
			   conn->records && records_have_input(conn->records);
}

/* Returns true if the socket may have more. */
static bool read_once(struct conn *conn)
{
	struct input *in = &conn->input;
	u32 room = room_for(conn), payload;
	struct iovec vecs[] = {
		{ in->into, in->missing }, { in->buf + in->have, room - in->have },
	};
	struct iovec *first = vecs + !in->missing;
	struct msghdr header = { .msg_iov = vecs, .msg_iovlen = 2 };
	ssize_t got;

	if (conn->tls)
		got = tls_read(conn->tls, first->iov_base, first->iov_len);
	else if (conn->records)
		got = records_read(conn->records, conn->watch.fd, first->iov_base, first->iov_len);
	else if (in->missing)
		got = recvmsg(conn->watch.fd, &header, 0);
	else
		got = recv(conn->watch.fd, first->iov_base, first->iov_len, 0);
	if (got < 0 && errno == EBADMSG)
		conn_fail(conn, "data was changed on its way through the network");
	else if (!got || (got < 0 && errno != EAGAIN && errno != EINTR))
		conn_fail(conn, got ? "the connection broke" : "the peer closed the connection");
	if (got <= 0)
		return false;
	payload = min_t(u32, got, in->missing);
	in->have += (u32)got - payload;
	if (payload)
		take_payload(conn, payload);
	parse(conn);
	/* A HELLO must not fence anybody if its sender has gone. So a login reads to the end. */
	return is_open(conn) &&
	       (conn->tls || conn->records || !conn->session ||
		(size_t)got == vecs[0].iov_len + vecs[1].iov_len);
}

/* The socket is readable, or a paused connection may have room again. */
void conn_receive(struct conn *conn)
{
	struct session *sess = conn->session;
	u32 running = conn->running;
	bool was_paused = conn->input.paused;
	int reads = MAX_READS;

	if (was_paused) {
		parse(conn);
		if (conn->input.paused && conn->running == running)
			return;
	}
	while (is_open(conn) && !conn->input.paused && read_once(conn) &&
	       (--reads > 0 || has_decrypted_input(conn)))
		;
	if (conn->input.paused != was_paused)
		conn_watch(conn);
	if (!sess)
		return;
	conn->since = jiffies;
	if (conn->running == running)
		return;
	dstb_grant_heard(&sess->grant);
	workers_start(sess->export->workers);
}
