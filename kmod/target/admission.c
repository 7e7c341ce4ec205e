// SPDX-License-Identifier: GPL-2.0
/*
 * The checks that a peer must pass before it can claim an export: TLS and the allow-list.
 *
 * Until then a peer costs one struct dstb_tconn and a socket, for a limited time. A peer is
 * "unlisted" if no export at the listener allows its address. Unlisted peers have their own small
 * limit, so they can't lock other peers out. They never reach tlshd.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/net.h>
#include <net/ipv6.h>

#include "lib/work.h"
#include "target/target.h"

/* Connections of one listener without a session: in all, from one address, from unlisted peers. */
#define MAX_WAITING		256
#define MAX_WAITING_FROM_ONE	64
#define MAX_UNLISTED		16
/* TLS handshakes of one listener, each a process of tlshd: in all, and from one address. */
#define MAX_TLS			32
#define MAX_TLS_FROM_ONE	8

#define TAKES_OVER	(DST_WIRE_HELLO_TAKEOVER | DST_WIRE_HELLO_IF_SILENT | \
			 DST_WIRE_HELLO_STANDBY)

/* Returns true if an export at the listener allows the address. @tls: only exports with TLS. */
static bool is_expected(const struct dstb_listener *listener, const struct dstb_peer *peer,
			bool tls)
{
	struct dstb_export *exp = NULL;

	while ((exp = dstb_export_next_at(listener, exp)))
		if ((!tls || exp->config.access.tls) &&
		    dstb_access_expects(&exp->config.access, peer, DST_RIGHT_NONE))
			return true;
	return false;
}

/* Half of each limit of a listener is reserved for addresses that may write. */
static u32 limit_for(const struct dstb_listener *listener, const struct dstb_peer *peer, u32 limit)
{
	struct dstb_export *exp = NULL;

	while ((exp = dstb_export_next_at(listener, exp)))
		if (dstb_access_expects(&exp->config.access, peer, DST_RIGHT_WRITE))
			return limit;
	return limit / 2;
}

/* Logs a denial, and records it in the export @only. NULL means all exports at the listener. */
static void record_denial(struct dstb_listener *listener, struct dstb_export *only,
			  const struct dstb_peer *peer, const char *why)
{
	struct dstb_export *exp = NULL;
	char text[DSTB_REASON_LEN];

	lockdep_assert_held(&dstb_target_lock);
	if (ipv6_addr_v4mapped(&peer->address))
		scnprintf(text, sizeof(text), "%pI4: %s", &peer->address.s6_addr32[3], why);
	else
		scnprintf(text, sizeof(text), "%pI6c: %s", &peer->address, why);
	while ((exp = dstb_export_next_at(listener, exp))) {
		if (only && exp != only)
			continue;
		exp->denials.nr++;
		strscpy(exp->denials.last, text, sizeof(exp->denials.last));
	}
	if (__ratelimit(&listener->log))
		pr_warn("denied %s\n", text);
}

/* Sends a REJECT, and records a denial with the same text. */
__printf(3, 4)
static void deny(struct dstb_tconn *tc, struct dstb_export *exp, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vscnprintf(tc->ctl->text, sizeof(tc->ctl->text), format, args);
	va_end(args);
	record_denial(tc->listener, exp, &tc->peer, tc->ctl->text);
	dstb_tconn_answer(tc, DST_WIRE_EACCES);
}

static const char not_listed[] = "the address is not in the allow-list of the export (--allow)";

/*
 * Returns false if a new connection exceeds a limit and must be closed at once. Also sets
 * @unlisted. The caller holds dstb_target_lock.
 */
bool dstb_target_has_room(struct dstb_listener *listener, const struct dstb_peer *peer,
			  bool *unlisted)
{
	u32 same = 0, nr_unlisted = 0;
	const struct dstb_tconn *tc;

	*unlisted = dstb_export_next_at(listener, NULL) && !is_expected(listener, peer, false);
	list_for_each_entry(tc, &listener->tconns, list) {
		same += ipv6_addr_equal(&tc->peer.address, &peer->address);
		nr_unlisted += tc->unlisted;
	}
	if (*unlisted && nr_unlisted >= MAX_UNLISTED) {
		record_denial(listener, NULL, peer, not_listed);
		return false;
	}
	return list_count_nodes(&listener->tconns) < limit_for(listener, peer, MAX_WAITING) &&
	       (same < MAX_WAITING_FROM_ONE || dstb_peer_is_local(peer));
}

/*
 * Checks a HELLO against the allow-list, and stores the peer's right in the claim. @exp is NULL if
 * the named export does not exist. Returns false after it has sent a REJECT. The caller holds
 * dstb_target_lock.
 */
bool dstb_target_allows(struct dstb_tconn *tc, struct dstb_export *exp)
{
	const char *name = tc->peer.name[0] ? tc->peer.name : "the address";
	struct dstb_claim *claim = &tc->claim;

	/* An unlisted peer must not learn which exports exist. */
	if (tc->unlisted ||
	    (exp && !dstb_access_expects(&exp->config.access, &tc->peer, DST_RIGHT_NONE))) {
		deny(tc, exp, "%s", not_listed);
		return false;
	}
	if (!exp)
		return true;
	claim->right = dstb_access_right(&exp->config.access, &tc->peer);
	if (!claim->right && !tc->peer.name[0])
		deny(tc, exp, "the export requires TLS: connect with dst+tls://");
	else if (!claim->right)
		deny(tc, exp, "%s is not in the allow-list of the export (--allow)", name);
	else if (claim->wanted.role != DST_WIRE_READER && claim->right < DST_RIGHT_WRITE)
		deny(tc, exp, "the allow-list of the export lets %s read, but not write", name);
	else if (claim->wanted.flags & TAKES_OVER && claim->right < DST_RIGHT_TAKEOVER)
		deny(tc, exp, "the allow-list of the export lets %s write, but not take over",
		     name);
	/* Such a peer still gets an export that is free. */
	if (claim->right < DST_RIGHT_TAKEOVER)
		claim->wanted.flags = 0;
	return !tc->answered;
}

/* ---- TLS ---- */

static bool tls_has_room(const struct dstb_tconn *tc)
{
	const struct dstb_tconn *other;
	u32 all = 0, same = 0;

	list_for_each_entry(other, &tc->listener->tconns, list) {
		u8 state = READ_ONCE(other->state);

		if (state != DSTB_TCONN_TLS && state != DSTB_TCONN_TLS_FAILED)
			continue;
		all++;
		same += ipv6_addr_equal(&other->peer.address, &tc->peer.address);
	}
	return all < limit_for(tc->listener, &tc->peer, MAX_TLS) && same < MAX_TLS_FROM_ONE;
}

/* Unlike deny(), this tells the peer that another attempt may succeed. */
static void defer_tls(struct dstb_tconn *tc)
{
	strscpy(tc->ctl->text, "the target has too many TLS handshakes under way: try again");
	record_denial(tc->listener, NULL, &tc->peer, tc->ctl->text);
	dstb_tconn_answer(tc, DST_WIRE_ELIMIT);
}

static bool may_begin_tls(struct dstb_tconn *tc)
{
	guard(mutex)(&dstb_target_lock);
	if (tc->unlisted)
		deny(tc, NULL, "%s", not_listed);
	else if (tc->listener->addr.transport != DST_TRANSPORT_TCP ||
		 !is_expected(tc->listener, &tc->peer, true))
		deny(tc, NULL, "the target offers no export with TLS to this address (--tls)");
	else if (!tls_has_room(tc))
		defer_tls(tc);
	else
		dstb_tconn_expect(tc, DSTB_TCONN_TLS);
	return !tc->answered;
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
		WRITE_ONCE(tc->state, DSTB_TCONN_DECIDING);
		dstb_conn_start(&tc->conn, tc->conn.sock);
		guard(mutex)(&dstb_target_lock);
		deny(tc, NULL, "on the target, %s", dstb_tls_error(&tc->tls, err));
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
		record_denial(tc->listener, NULL, &tc->peer, dstb_tls_error(&tc->tls, err));
		kernel_sock_shutdown(tc->conn.sock, SHUT_RDWR);
		WRITE_ONCE(tc->state, DSTB_TCONN_TLS_FAILED);
		return;
	}
	strscpy(tc->peer.name, tc->tls.name, sizeof(tc->peer.name));
	dstb_tconn_expect(tc, DSTB_TCONN_HELLO);
	dstb_conn_start(&tc->conn, tc->conn.sock);
}
