// SPDX-License-Identifier: GPL-2.0
/*
 * The handshake of a connection: STARTTLS, AUTH, ENCRYPT, HELLO and their answers.
 */
#include <stdlib.h>

#include "serve.h"

static void enter(struct conn *conn, enum dstb_tconn_state state)
{
	conn->login.state = state;
	conn->since = jiffies;
	loop_changed();
}

/* Checks the header that has just arrived, and says where its payload belongs. */
void login_begin(struct conn *conn)
{
	void *payload;
	const char *why = dstb_login_header(&conn->login, &conn->input.msg, &payload);

	if (why)
		conn_violation(conn, why);
	conn->input.into = payload;
}

/* The next bytes are records, so this can't wait for login_step(). */
static void begin_records(struct conn *conn)
{
	struct dstb_record_keys keys;
	const char *why = dstb_login_encrypt(&conn->login, &keys);

	conn->records = why ? NULL : records_new(&keys);
	if (why)
		conn_violation(conn, why);
	else if (!conn->records)
		conn_fail(conn, "the target is out of memory");
	else
		enter(conn, DSTB_TCONN_HELLO);
}

/* Takes a whole message. login_step() answers it, when all events of this batch are known. */
void login_message(struct conn *conn)
{
	const char *why = dstb_login_message(&conn->login, &conn->input.msg);

	if (why)
		conn_violation(conn, why);
	else if (conn->login.state == DSTB_TCONN_ENCRYPT)
		begin_records(conn);
	else
		enter(conn, conn->login.state);
}

/* Queues WELCOME, or a REJECT with conn->text. Without a session, the peer then disconnects. */
static void answer(struct conn *conn, u32 status)
{
	struct dstb_wire_msg msg = {
		.op = status ? DST_WIRE_REJECT : DST_WIRE_WELCOME,
		.status = status,
		.length = (u32)(status ? strlen(conn->text) : sizeof(conn->welcome)),
	};

	enter(conn, conn->session ? DSTB_TCONN_LIVE : DSTB_TCONN_DECIDING);
	conn->answered = true;
	conn->rejected = status && status != DST_WIRE_ETLS;
	conn->answer.payload = conn->text;
	conn_queue(conn, &conn->answer, &msg);
}

/* ---- TLS ---- */

/* The failed login keeps its place among the handshakes for a while, which limits retries. */
static void fail_tls(struct conn *conn, const char *why)
{
	dstb_port_deny(&conn->listener->port, NULL, &conn->login.peer, why);
	conn->login.state = DSTB_TCONN_TLS_FAILED;
	conn_fail(conn, why);
	if (!conn->running)
		tls_end_handshake(conn->tls, -1);
}

static void begin_tls(struct conn *conn)
{
	struct dstb_wire_msg reply = { .op = DST_WIRE_STARTTLS, .flags = DST_WIRE_F_REPLY };
	u32 status = dstb_login_starttls(&conn->listener->port, &conn->login, conn->text);
	struct dst_wire_hdr hdr;
	const char *why;

	if (status) {
		answer(conn, status);
		return;
	}
	/* Bytes that came in the clear must not count as a part of the first encrypted message. */
	if (conn->input.have) {
		conn_violation(conn, "data after STARTTLS");
		return;
	}
	conn->tls = tls_new(conn->watch.fd, conn->input.msg.tag, &why);
	if (!conn->tls) {
		dstb_port_deny(&conn->listener->port, NULL, &conn->login.peer, why);
		answer(conn, dstb_refuse(conn->text, DST_WIRE_EACCES, "%s", why));
		return;
	}
	enter(conn, DSTB_TCONN_TLS);
	/* These are the first bytes on the socket, so they fit. */
	dstb_wire_encode(&hdr, &reply);
	if (send(conn->watch.fd, &hdr, sizeof(hdr), MSG_NOSIGNAL) != sizeof(hdr))
		fail_tls(conn, "the connection broke before the TLS handshake");
}

static void run_handshake(struct job *job, u32 thread)
{
	struct conn *conn = container_of(job, struct conn, handshake.job);
	struct handshake *step = &conn->handshake;

	step->events = tls_handshake(conn->tls, step->name, sizeof(step->name), &step->why);
}

static void handshake_done(struct job *job)
{
	struct conn *conn = container_of(job, struct conn, handshake.job);
	const struct handshake *step = &conn->handshake;

	conn->running--;
	loop_changed();
	watch_set(&conn->watch, step->events ?: EPOLLIN);
	if (step->why && !conn->closed)
		fail_tls(conn, step->why);
	if (conn->closed || !step->events)
		tls_end_handshake(conn->tls, conn->watch.fd);
	if (conn->closed || step->events)
		return;
	conn->login.peer.tls = true;
	strscpy(conn->login.peer.name, step->name, sizeof(conn->login.peer.name));
	enter(conn, DSTB_TCONN_HELLO);
}

/*
 * The socket is ready. A thread runs the TLS handshake, because a peer that is not authenticated
 * yet can make it expensive.
 */
void login_continue_tls(struct conn *conn)
{
	static struct workers *threads;

	if (conn->running)
		return;
	threads = threads ?: workers_new();
	if (!threads) {
		fail_tls(conn, "the target is out of memory");
		return;
	}
	/* epoll reports an error in any case. This flag makes it do so only once. */
	watch_set(&conn->watch, EPOLLONESHOT);
	conn->handshake.job = (struct job) { .run = run_handshake, .done = handshake_done };
	conn->running++;
	workers_add(threads, GROUP_READERS, &conn->handshake.job);
	workers_start(threads);
}

/* ---- AUTH and HELLO ---- */

static void answer_auth(struct conn *conn)
{
	struct dst_wire_long_challenge *challenge = &conn->challenge_payload;
	u32 status = dstb_login_auth(&conn->listener->port, &conn->login, challenge, conn->text);
	struct dstb_wire_msg msg = dstb_login_challenge(&conn->login);

	if (status) {
		answer(conn, status);
		return;
	}
	enter(conn, DSTB_TCONN_HELLO);
	conn->challenge.payload = challenge;
	conn_queue(conn, &conn->challenge, &msg);
}

/* @grant is the session to join, or NULL. Returns the status of the answer. */
static u32 admit(struct conn *conn, struct export *exp, struct dstb_grant *grant)
{
	bool probe = conn->login.hello.hello_flags & DST_WIRE_HELLO_PROBE;
	struct session *sess = grant ? container_of(grant, struct session, grant) :
				       session_new(conn, exp);

	if (sess)
		conn->commands = calloc(probe ? 1 : sess->grant.limits.depth,
					sizeof(*conn->commands));
	if (!sess || !conn->commands) {
		if (!grant)
			free(sess);
		return dstb_refuse(conn->text, DST_WIRE_ENOMEM, "the target is out of memory");
	}
	session_welcome(sess, &conn->welcome);
	if (probe)
		free(sess);
	else
		session_join(sess, conn);
	return DST_WIRE_OK;
}

static void decide(struct conn *conn)
{
	struct dstb_arbiter *arb;
	struct dstb_grant *grant;
	u32 status;

	status = dstb_login_decide(&conn->listener->port, &conn->login, &arb, &grant, conn->text);
	if (status == DSTB_SESSION_REQUEST_WAIT) {
		conn->login.state = DSTB_TCONN_PARKED;
		if (loop_due(conn->login.req.since + DSTB_SESSION_REQUEST_MS))
			loop_changed();
		return;
	}
	answer(conn, status ?: admit(conn, container_of(arb, struct export, arb), grant));
	dstb_session_request_drop(&conn->login.req);
}

/* Takes the next step of an open connection without a session. */
void login_step(struct conn *conn)
{
	u8 state = conn->login.state;

	if (!conn->answered && state == DSTB_TCONN_STARTTLS)
		begin_tls(conn);
	else if (state == DSTB_TCONN_AUTH)
		answer_auth(conn);
	else if (!conn->answered && (state == DSTB_TCONN_DECIDING || state == DSTB_TCONN_PARKED))
		decide(conn);
	else if (!loop_due(conn->since + DST_WIRE_HANDSHAKE_MS))
		return;
	else if (state == DSTB_TCONN_TLS)
		fail_tls(conn, "the TLS handshake timed out");
	else if (state == DSTB_TCONN_HELLO)
		conn_violation(conn, "handshake took too long");
	else
		conn_fail(conn, "answered");
}
