// SPDX-License-Identifier: GPL-2.0
/*
 * The target's two ways to an encrypted socket. After STARTTLS it hands the socket to tlshd, and
 * takes it back. After ENCRYPT it has the keys itself.
 */
#include <linux/net.h>

#include "lib/work.h"
#include "net/records.h"
#include "target/target.h"

static bool may_begin_tls(struct dstb_tconn *tc)
{
	u32 status;

	guard(mutex)(&dstb_target_lock);
	status = dstb_login_starttls(&tc->listener->port, &tc->login, tc->ctl->text);
	if (status)
		dstb_tconn_answer(tc, status);
	else
		dstb_tconn_expect(tc, DSTB_TCONN_TLS);
	return !status;
}

static void tls_done(struct dstb_tls *tls)
{
	queue_work(dstb_wq, &container_of(tls, struct dstb_tconn, tls)->hello_work);
}

/* tlshd has the socket and waits. The initiator sends its ClientHello when it has this reply. */
static void reply_starttls(struct dstb_tconn *tc)
{
	struct dstb_wire_msg reply = { .op = DST_WIRE_STARTTLS, .flags = DST_WIRE_F_REPLY };
	struct msghdr msg = { .msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL };
	struct kvec vec = { &tc->ctl->answer, sizeof(tc->ctl->answer) };

	dstb_wire_encode(&tc->ctl->answer, &reply);
	if (kernel_sendmsg(tc->conn.sock, &msg, &vec, 1, vec.iov_len) != vec.iov_len)
		kernel_sock_shutdown(tc->conn.sock, SHUT_RDWR);
}

/* Answers STARTTLS. Runs in hello_work, which is queued again when tlshd is done. */
void dstb_target_begin_tls(struct dstb_tconn *tc)
{
	int err;

	if (!may_begin_tls(tc))
		return;
	/* Bytes that came in the clear must not count as a part of the first encrypted message. */
	if (!dstb_conn_stop(&tc->conn)) {
		dstb_conn_violation(&tc->conn, "data after STARTTLS");
		return;
	}
	/* After this check, the peer can't evade the limits on handshakes by disconnecting. */
	if (READ_ONCE(tc->conn.broken))
		return;
	tc->tls.notify = tls_done;
	err = dstb_tls_begin(&tc->tls, &tc->conn.sock, NULL);
	if (!err) {
		reply_starttls(tc);
	} else if (tc->conn.sock) {
		WRITE_ONCE(tc->login.state, DSTB_TCONN_DECIDING);
		dstb_conn_start(&tc->conn, tc->conn.sock);
		guard(mutex)(&dstb_target_lock);
		dstb_refuse(tc->ctl->text, 0, "on the target, %s", dstb_tls_error(&tc->tls, err));
		dstb_port_deny(&tc->listener->port, NULL, &tc->login.peer, tc->ctl->text);
		dstb_tconn_answer(tc, DST_WIRE_EACCES);
	} else {
		dstb_conn_fail(&tc->conn, "out of memory");
	}
}

/* Runs in hello_work when the TLS handshake is done or has timed out. */
void dstb_target_end_tls(struct dstb_tconn *tc)
{
	int err = dstb_tls_end(&tc->tls);

	guard(mutex)(&dstb_target_lock);
	if (READ_ONCE(tc->conn.broken))
		return;
	if (err) {
		dstb_port_deny(&tc->listener->port, NULL, &tc->login.peer,
			       dstb_tls_error(&tc->tls, err));
		kernel_sock_shutdown(tc->conn.sock, SHUT_RDWR);
		WRITE_ONCE(tc->login.state, DSTB_TCONN_TLS_FAILED);
		return;
	}
	tc->login.peer.tls = true;
	strscpy(tc->login.peer.name, tc->tls.name, sizeof(tc->login.peer.name));
	dstb_tconn_expect(tc, DSTB_TCONN_HELLO);
	dstb_conn_start(&tc->conn, tc->conn.sock);
}

/* Runs in hello_work after ENCRYPT. */
void dstb_target_encrypt(struct dstb_tconn *tc)
{
	struct dstb_record_keys keys;
	const char *why = dstb_login_encrypt(&tc->login, &keys);
	int err;

	if (why) {
		dstb_conn_violation(&tc->conn, why);
		return;
	}
	dstb_conn_stop(&tc->conn);
	err = dstb_records_start(tc->conn.sock, &keys);
	if (!err) {
		dstb_tconn_expect(tc, DSTB_TCONN_HELLO);
		dstb_conn_start(&tc->conn, tc->conn.sock);
		return;
	}
	dstb_refuse(tc->ctl->text, 0, "can't encrypt: %s", dstb_records_error(err));
	dstb_conn_fail(&tc->conn, "can't encrypt");
	guard(mutex)(&dstb_target_lock);
	if (err != -ENOTCONN)
		dstb_port_deny(&tc->listener->port, NULL, &tc->login.peer, tc->ctl->text);
}
