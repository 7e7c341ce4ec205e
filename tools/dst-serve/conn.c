// SPDX-License-Identifier: GPL-2.0
/*
 * A connection, from its accept until it is freed.
 */
#include <linux/vm_sockets.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "serve.h"

static void conn_ready(struct watch *watch, u32 events)
{
	struct conn *conn = container_of(watch, struct conn, watch);

	if (conn->login.state == DSTB_TCONN_TLS)
		login_continue_tls(conn);
	else if (events & EPOLLOUT)
		conn_send(conn);
	if (watch->fd < 0 || conn->login.state == DSTB_TCONN_TLS || !(events & ~EPOLLOUT))
		return;
	if (conn->input.paused && events & (EPOLLERR | EPOLLHUP))
		conn_fail(conn, "the connection broke");
	else
		conn_receive(conn);
}

/* Fills in @peer. Returns its port. */
static u32 identify(const struct sockaddr_storage *from, struct dstb_peer *peer)
{
	const struct sockaddr_in *in = (const void *)from;
	const struct sockaddr_in6 *in6 = (const void *)from;
	const struct sockaddr_vm *vm = (const void *)from;

	*peer = (struct dstb_peer) { .family = from->ss_family };
	switch (from->ss_family) {
	case AF_INET:
		peer->address.s6_addr16[5] = 0xffff;
		peer->address.s6_addr32[3] = in->sin_addr.s_addr;
		return ntohs(in->sin_port);
	case AF_INET6:
		peer->address = in6->sin6_addr;
		return ntohs(in6->sin6_port);
	case AF_VSOCK:
		peer->address.s6_addr32[3] = htonl(vm->svm_cid);
		return vm->svm_port;
	default:
		return 0;
	}
}

static void describe(struct conn *conn, u32 port)
{
	const struct dstb_peer *peer = &conn->login.peer;
	char host[DSTB_PEER_TEXT];

	dstb_peer_text(peer, host);
	if (peer->family == AF_VSOCK)
		snprintf(conn->address, ADDRESS_SIZE, "%u:%u", ntohl(peer->address.s6_addr32[3]),
			 port);
	else if (peer->family != AF_UNIX)
		snprintf(conn->address, ADDRESS_SIZE, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host,
			 port);
}

static void find_ends(struct dstb_login *login, int fd, u32 port)
{
	struct sockaddr_storage address = { 0 };
	socklen_t len = sizeof(address);
	struct dstb_peer own;

	if (login->peer.family != AF_INET && login->peer.family != AF_INET6)
		return;
	getsockname(fd, (struct sockaddr *)&address, &len);
	login->ends.target_port = cpu_to_le16((u16)identify(&address, &own));
	login->ends.initiator_port = cpu_to_le16((u16)port);
	memcpy(login->ends.target, &own.address, sizeof(own.address));
	memcpy(login->ends.initiator, &login->peer.address, sizeof(own.address));
}

static void kick_session_request(struct dstb_session_request *req)
{
	loop_changed();
}

/* Makes a connection of a socket that does not block, or closes the socket. */
void conn_new(struct listener *listener, int fd, const struct sockaddr_storage *from)
{
	struct conn *conn = NULL;
	struct dstb_peer peer;
	u32 port = identify(from, &peer);
	bool unlisted;
	int on = 1;

	if (dstb_port_has_room(&listener->port, &peer, &unlisted))
		conn = malloc(sizeof(*conn));
	if (!conn) {
		listener->rejected++;
		close(fd);
		return;
	}
	/* The pages of the buffer take no memory until a session uses them. */
	memset(conn, 0, offsetof(struct conn, input.buf));
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	conn->listener = listener;
	conn->login.peer = peer;
	conn->login.unlisted = unlisted;
	conn->login.can_encrypt = true;
	conn->login.state = DSTB_TCONN_HELLO;
	conn->login.req.kick = kick_session_request;
	conn->since = jiffies;
	describe(conn, port);
	find_ends(&conn->login, fd, port);
	INIT_LIST_HEAD(&conn->unsent);
	INIT_LIST_HEAD(&conn->output);
	INIT_LIST_HEAD(&conn->ordered);
	list_add_tail(&conn->login.list, &listener->port.logins);
	list_add_tail(&conn->list, &conns);
	watch_add(&conn->watch, fd, EPOLLIN, conn_ready);
	loop_changed();
}

static void conn_free(struct conn *conn)
{
	commands_free(conn);
	if (conn->session) {
		session_drop_conn(conn);
	} else {
		conn->listener->rejected += conn->rejected;
		dstb_session_request_drop(&conn->login.req);
		list_del(&conn->login.list);
		loop_changed();
	}
	tls_free(conn->tls);
	records_free(conn->records);
	explicit_bzero(&conn->login.noise, sizeof(conn->login.noise));
	list_del(&conn->list);
	free(conn);
}

static bool has_ended(struct conn *conn)
{
	if (conn->watch.fd >= 0 || conn->running)
		return false;
	return conn->login.state != DSTB_TCONN_TLS_FAILED ||
	       loop_due(conn->since + DST_WIRE_HANDSHAKE_MS);
}

/*
 * Frees the connections that have ended, so that no session request waits for them. Then lets each
 * other connection take its next step.
 */
void conns_step(void)
{
	struct conn *conn, *next;

	list_for_each_entry_safe(conn, next, &conns, list)
		if (has_ended(conn))
			conn_free(conn);
	list_for_each_entry(conn, &conns, list) {
		if (conn->watch.fd < 0)
			continue;
		if (conn->session && conn->login.auth.secret_id &&
		    !current_secret(conn->login.auth.key, le32_to_cpu(conn->login.auth.secret_id)))
			conn_fail(conn, "its key was removed or replaced");
		else if (!conn->session)
			login_step(conn);
		else if (loop_due(conn->since + DST_WIRE_DEAD_MS))
			conn_fail(conn, "the peer stopped responding");
		else if (conn->input.paused)
			conn_receive(conn);
	}
	commands_trim();
}
