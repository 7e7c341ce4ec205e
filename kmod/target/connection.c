// SPDX-License-Identifier: GPL-2.0
/*
 * A connection at the target, from accept to close.
 *
 * hello_work answers a HELLO with WELCOME or REJECT. If other sessions must end first, it parks the
 * connection and is queued again later (arbiter/session_requests.c).
 *
 * Any context may call dstb_conn_fail(), which queues close_work. Only close_work tears a
 * connection down, in this order:
 * 1. Stop the timer and the handshake.
 * 2. Close the socket, so that no more commands arrive.
 * 3. Wait until the device has completed all commands, and discard their replies. Free the pages.
 * 4. Remove the session request from the export's queue.
 * 5. Leave the listener or the session. The other connections of the session then end too.
 * 6. Free the connection.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/net.h>
#include <linux/ratelimit.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <net/sock.h>

#include "lib/compat.h"
#include "lib/fault.h"
#include "lib/work.h"
#include "net/keys.h"
#include "net/records.h"
#include "net/transport.h"
#include "target/target.h"

static struct dstb_tconn *to_tconn(struct dstb_conn *conn)
{
	return container_of(conn, struct dstb_tconn, conn);
}

/* ---- receiving ---- */

static enum dstb_rx_verdict handshake_header(struct dstb_tconn *tc, const struct dstb_wire_msg *msg)
{
	struct dstb_conn *conn = &tc->conn;
	const char *why = dstb_login_header(&tc->login, msg, &conn->rx_hello.iov_base);

	if (why)
		return dstb_conn_violation(conn, why);
	if (msg->op == DST_WIRE_STARTTLS)
		tc->tls.method = msg->tag;
	conn->rx_hello.iov_len = dstb_wire_payload(msg);
	iov_iter_kvec(&conn->rx_iter, ITER_DEST, &conn->rx_hello, 1, conn->rx_hello.iov_len);
	return DSTB_RX_OK;
}

static void handshake_message(struct dstb_tconn *tc, const struct dstb_wire_msg *msg)
{
	const char *why = dstb_login_message(&tc->login, msg);

	tc->conn.rx_held = msg->op == DST_WIRE_ENCRYPT;
	if (why)
		dstb_conn_violation(&tc->conn, why);
	else
		queue_work(dstb_wq, &tc->hello_work);
}

static enum dstb_rx_verdict tconn_header(struct dstb_conn *conn, const struct dstb_wire_msg *msg)
{
	struct dstb_tconn *tc = to_tconn(conn);
	u8 state = smp_load_acquire(&tc->login.state); /* pairs with join() */

	if (state != DSTB_TCONN_LIVE)
		return handshake_header(tc, msg);
	if (msg->op != DST_WIRE_PING && msg->op != DST_WIRE_BYE)
		return dstb_export_io_header(tc, msg);
	if (dstb_wire_check_command(msg, &tc->session->grant.limits))
		return dstb_conn_violation(conn, "malformed PING or BYE");
	/* The peer may have the previous reply before our sendmsg() has returned. */
	if (msg->op == DST_WIRE_PING && test_and_set_bit_lock(0, &tc->pong_busy))
		return DSTB_RX_PAUSE;
	return DSTB_RX_OK;
}

static void tconn_fragment(struct dstb_conn *conn)
{
	struct dstb_tconn *tc = to_tconn(conn);

	if (READ_ONCE(tc->login.state) == DSTB_TCONN_LIVE)
		dstb_export_io_fragment(tc);
}

static void tconn_pong(struct dstb_tconn *tc, const struct dstb_wire_msg *ping)
{
	struct dstb_wire_msg msg = dstb_grant_ping(&tc->session->grant, ping);

	dstb_conn_queue(&tc->conn, &tc->pong, &msg);
	dstb_conn_send_later(&tc->conn);
}

static void tconn_message(struct dstb_conn *conn, const struct dstb_wire_msg *msg)
{
	struct dstb_tconn *tc = to_tconn(conn);

	switch (msg->op) {
	case DST_WIRE_STARTTLS:
	case DST_WIRE_AUTH:
	case DST_WIRE_ENCRYPT:
	case DST_WIRE_HELLO:
		handshake_message(tc, msg);
		return;
	case DST_WIRE_PING:
		tconn_pong(tc, msg);
		return;
	case DST_WIRE_BYE:
		dstb_grant_bye(&tc->session->grant, msg->flags);
		dstb_conn_fail(conn, "the initiator closed the session");
		return;
	default:
		dstb_export_io_message(tc, msg);
	}
}

static void tconn_received(struct dstb_conn *conn)
{
	struct dstb_tconn *tc = to_tconn(conn);

	if (READ_ONCE(tc->login.state) != DSTB_TCONN_LIVE)
		return;
	if (!llist_empty(&tc->ready))
		dstb_grant_heard(&tc->session->grant);
	dstb_export_io_received(tc);
}

/* ---- sending ---- */

static bool tconn_seal(struct dstb_conn *conn, struct dstb_msg *msg)
{
	dstb_export_io_seal(msg);
	return true;
}

static u32 tconn_vecs(struct dstb_conn *conn, struct dstb_msg *msg, u32 off, struct bio_vec *vecs,
		      u32 max)
{
	struct dstb_tconn *tc = to_tconn(conn);
	void *payload;

	if (msg != &tc->answer && msg != &tc->challenge) {
		dstb_fault_wait(&dstb_target_faults, &dstb_target_faults.reply_ms);
		return dstb_export_io_vecs(msg, off, vecs, max);
	}
	payload = msg == &tc->answer ? (void *)tc->ctl->text : &tc->ctl->challenge;
	bvec_set_virt(vecs, payload + off, msg->payload - off);
	return 1;
}

static void tconn_sent(struct dstb_conn *conn, struct dstb_msg *msg)
{
	struct dstb_tconn *tc = to_tconn(conn);

	if (msg == &tc->pong) {
		clear_bit_unlock(0, &tc->pong_busy);
		dstb_conn_resume(conn);
	} else if (msg == &tc->suspending) {
		clear_bit_unlock(0, &tc->suspending_busy); /* pairs with dstb_tconn_suspending() */
	} else if (msg != &tc->bye && msg != &tc->answer && msg != &tc->challenge) {
		dstb_export_io_sent(msg);
	}
}

/* ---- timeouts and the handshake ---- */

static bool after_ms(unsigned long since, unsigned int ms)
{
	return time_after_eq(jiffies, since + msecs_to_jiffies(ms));
}

static bool secret_is_revoked(const struct dstb_tconn *tc)
{
	u32 id = le32_to_cpu(tc->login.auth.secret_id);

	return id && !dstb_key_find(tc->session->export->net, tc->login.auth.key, id, NULL);
}

static void tick_fn(struct work_struct *work)
{
	struct dstb_tconn *tc = container_of(to_delayed_work(work), struct dstb_tconn, tick);
	/* Read before state: join() sets LIVE before it answers. */
	bool answered = smp_load_acquire(&tc->answered); /* pairs with dstb_tconn_answer() */

	switch (smp_load_acquire(&tc->login.state)) { /* pairs with join() */
	case DSTB_TCONN_HELLO:
		dstb_conn_violation(&tc->conn, "handshake took too long");
		return;
	case DSTB_TCONN_TLS_FAILED:
		dstb_conn_fail(&tc->conn, "the TLS handshake failed");
		return;
	case DSTB_TCONN_TLS:
	case DSTB_TCONN_PARKED:
		/* hello_work handles the timeout, because that needs dstb_target_lock. */
		queue_work(dstb_wq, &tc->hello_work);
		break;
	case DSTB_TCONN_LIVE:
		dstb_pool_trim(&tc->pool);
		if (secret_is_revoked(tc)) {
			dstb_conn_fail(&tc->conn, "its key was removed or replaced");
			return;
		}
		if (!after_ms(READ_ONCE(tc->conn.rx_stamp), DST_WIRE_DEAD_MS + 1))
			break;
		dstb_conn_fail(&tc->conn, "the peer stopped responding");
		return;
	default:
		if (!answered || !after_ms(READ_ONCE(tc->since), DST_WIRE_HANDSHAKE_MS))
			break;
		dstb_conn_fail(&tc->conn, "answered");
		return;
	}
	queue_delayed_work(dstb_watch_wq, &tc->tick, msecs_to_jiffies(DST_WIRE_PING_MS));
}

static void answer_auth(struct dstb_tconn *tc)
{
	struct dstb_tctl *ctl = tc->ctl;
	struct dstb_wire_msg msg;
	u32 status;

	guard(mutex)(&dstb_target_lock);
	status = dstb_login_auth(&tc->listener->port, &tc->login, &ctl->challenge, ctl->text);
	if (status) {
		WRITE_ONCE(tc->login.state, DSTB_TCONN_DECIDING);
		dstb_tconn_answer(tc, status);
		return;
	}
	msg = dstb_login_challenge(&tc->login);
	dstb_tconn_expect(tc, DSTB_TCONN_HELLO);
	dstb_conn_queue(&tc->conn, &tc->challenge, &msg);
	dstb_conn_send(&tc->conn);
}

static void hello_work_fn(struct work_struct *work)
{
	/* Memory reclaim may depend on a task that waits for dstb_target_lock. */
	unsigned int noio = memalloc_noio_save();
	struct dstb_tconn *tc = container_of(work, struct dstb_tconn, hello_work);

	switch (READ_ONCE(tc->login.state)) {
	case DSTB_TCONN_HELLO:
	case DSTB_TCONN_TLS_FAILED:
		/* A spurious run: both tlshd and the timeout have queued this work. */
		break;
	case DSTB_TCONN_STARTTLS:
		dstb_target_begin_tls(tc);
		break;
	case DSTB_TCONN_TLS:
		dstb_target_end_tls(tc);
		break;
	case DSTB_TCONN_AUTH:
		answer_auth(tc);
		break;
	case DSTB_TCONN_ENCRYPT:
		dstb_target_encrypt(tc);
		break;
	default:
		dstb_tsession_hello(tc);
	}
	memalloc_noio_restore(noio);
}

static void session_request_kick(struct dstb_session_request *req)
{
	queue_work(dstb_wq, &container_of(req, struct dstb_tconn, login.req)
				     ->hello_work);
}

/* ---- setup and teardown ---- */

static void tconn_free(struct dstb_tconn *tc)
{
	dstb_conn_exit(&tc->conn);
	free_page((unsigned long)tc->ctl);
	kfree_sensitive(tc);
}

static void count_rejected(struct dstb_tconn *tc)
{
	if (!tc->conn.violated && !tc->rejecting)
		return;
	atomic64_inc(tc->session ? &tc->session->export->rejected : &tc->listener->rejected);
	if (tc->conn.violated && (tc->session || __ratelimit(&tc->listener->log)))
		pr_warn_ratelimited("export %s: connection closed: %s\n",
				    tc->session ? tc->session->export->arb.config.name : "?",
				    tc->conn.reason);
}

static void close_work_fn(struct work_struct *work)
{
	struct dstb_tconn *tc = container_of(work, struct dstb_tconn, close_work);

	disable_delayed_work_sync(&tc->tick);
	disable_work_sync(&tc->hello_work);
	dstb_tls_end(&tc->tls);
	dstb_conn_close(&tc->conn);
	smp_store_release(&tc->socket_closed, true); /* pairs with is_closed() */
	dstb_export_io_stop(tc);
	dstb_conn_drain(&tc->conn);
	dstb_export_io_exit(tc);

	guard(mutex)(&dstb_target_lock);
	dstb_session_request_drop(&tc->login.req);
	count_rejected(tc);
	list_del(tc->session ? &tc->list : &tc->login.list);
	if (tc->session)
		dstb_tsession_leave(tc);
	else
		wake_up_all(&tc->listener->gone);
	tconn_free(tc);
}

static void tconn_broken(struct dstb_conn *conn)
{
	struct dstb_tconn *tc = to_tconn(conn);

	/* Only a connection with a session may have to wait for a device. Pairs with join(). */
	if (smp_load_acquire(&tc->login.state) == DSTB_TCONN_LIVE)
		queue_work(tc->session->export->close_wq, &tc->close_work);
	else
		queue_work(dstb_wq, &tc->close_work);
}

static const struct dstb_conn_ops tconn_ops = {
	.header = tconn_header,
	.fragment = tconn_fragment,
	.message = tconn_message,
	.received = tconn_received,
	.seal = tconn_seal,
	.vecs = tconn_vecs,
	.sent = tconn_sent,
	.broken = tconn_broken,
};

/* Makes a connection, which owns @sock on success. Returns -EUSERS if a limit is reached. */
int dstb_tconn_create(struct dstb_listener *listener, struct socket *sock)
{
	struct dstb_tconn *tc;
	struct dstb_peer peer;
	bool unlisted;

	lockdep_assert_held(&dstb_target_lock);
	dstb_transport_get_peer(sock, &peer);
	if (!dstb_port_has_room(&listener->port, &peer, &unlisted))
		return -EUSERS;
	tc = kzalloc(sizeof(*tc), GFP_KERNEL);
	if (!tc)
		return -ENOMEM;
	tc->ctl = (void *)get_zeroed_page(GFP_KERNEL);
	/* The connection uses the module's workqueue until its export is known. */
	if (!tc->ctl || dstb_conn_init(&tc->conn, &tconn_ops, dstb_wq, WORK_CPU_UNBOUND)) {
		free_page((unsigned long)tc->ctl);
		kfree(tc);
		return -ENOMEM;
	}
	tc->challenge.hdr = &tc->ctl->challenge_hdr;
	tc->answer.hdr = &tc->ctl->answer;
	tc->pong.hdr = &tc->ctl->pong;
	tc->bye.hdr = &tc->ctl->bye;
	tc->suspending.hdr = &tc->ctl->suspending;
	tc->login.peer = peer;
	dstb_transport_get_ends(sock, true, &tc->login.ends);
	tc->login.unlisted = unlisted;
	tc->login.can_encrypt = dstb_records_are_available() && sk_is_inet(sock->sk);
	INIT_WORK(&tc->hello_work, hello_work_fn);
	INIT_DELAYED_WORK(&tc->tick, tick_fn);
	INIT_WORK(&tc->close_work, close_work_fn);
	tc->listener = listener;
	tc->login.req.kick = session_request_kick;
	list_add_tail(&tc->login.list, &listener->port.logins);
	dstb_tconn_expect(tc, DSTB_TCONN_HELLO);
	dstb_conn_start(&tc->conn, sock);
	return 0;
}
