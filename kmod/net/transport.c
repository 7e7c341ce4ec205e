// SPDX-License-Identifier: GPL-2.0
/*
 * Transports: a table with one row for each kind of address. Any stream family can be added.
 */
#include <linux/dcache.h>
#include <linux/delay.h>
#include <linux/file.h>
#include <linux/fs.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/mount.h>
#include <linux/namei.h>
#include <linux/net.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/tcp.h>
#include <linux/un.h>
#include <linux/vm_sockets.h>
#include <net/af_unix.h>
#include <net/ipv6.h>
#include <net/sock.h>
#include <net/tcp.h>

#include "lib/compat.h"
#include "lib/message.h"
#include "lib/name.h"
#include "lib/client.h"
#include "net/access.h"
#include "net/records.h"
#include "net/transport.h"
#include "uapi/dst_netlink.h"
#include "uapi/dst_wire.h"

#define LISTEN_BACKLOG	128
#define LOGIN_WINDOW	SZ_64K	/* of a peer that has no session yet */
#define POLL_MS		200
#define FROZEN_POLLS	20

/*
 * A kind of address. listen() prepares a socket for bind(), and unbind() removes the file that
 * bind() has created. Both are optional.
 *
 * Some families take a reference on the network namespace, even on a dying one. If connecting does
 * this, holds_net pins the namespace first. If the kernel does it for incoming connections,
 * init_net allows listeners only in the initial namespace.
 */
struct transport {
	const char *scheme;		/* of its URIs; text() prints the part after "://" */
	int protocol;			/* for socket() */
	bool holds_net;
	bool init_net;
	/* Returns NULL, or the reason why the address is invalid. */
	const char *(*check)(const struct dstb_addr *addr);
	void (*text)(const struct dstb_addr *addr, char *buf, size_t size);
	int (*listen)(struct socket *sock, const struct dstb_addr *addr);
	void (*unbind)(struct socket *sock);
};

/* ---- TCP over IPv4 and IPv6 ---- */

static const char *tcp_check(const struct dstb_addr *addr)
{
	const struct sockaddr_in *in = (const void *)&addr->ss;
	const struct sockaddr_in6 *in6 = (const void *)&addr->ss;

	if (in->sin_family == AF_INET && addr->len == sizeof(*in))
		return in->sin_port ? NULL : "port 0";
	if (in6->sin6_family == AF_INET6 && addr->len == sizeof(*in6))
		return in6->sin6_port ? NULL : "port 0";
	return "not an IPv4 or IPv6 address";
}

static void tcp_text(const struct dstb_addr *addr, char *buf, size_t size)
{
	scnprintf(buf, size, "%pISpc", &addr->ss);
}

static int tcp_listen(struct socket *sock, const struct dstb_addr *addr)
{
	sock_set_reuseaddr(sock->sk);
	return 0;
}

/* ---- TLS over TCP: the initiator asks for it on a connection to a TCP listener ---- */

static const char *tls_check(const struct dstb_addr *addr)
{
	if (!addr->host[0])
		return "TLS needs the name of the host";
	return tcp_check(addr);
}

/* ---- Multipath TCP ---- */

/* Only MPTCP's own setsockopt passes an option on to the subflows. */
static int mptcp_enable(struct socket *sock, int level, int option)
{
	int on = 1;

	return sock->ops->setsockopt(sock, level, option, KERNEL_SOCKPTR(&on), sizeof(on));
}

static int mptcp_listen(struct socket *sock, const struct dstb_addr *addr)
{
	return mptcp_enable(sock, SOL_SOCKET, SO_REUSEADDR);
}

/* ---- UNIX domain ---- */

static const char *unix_check(const struct dstb_addr *addr)
{
	const struct sockaddr_un *un = (const void *)&addr->ss;
	size_t head = offsetof(struct sockaddr_un, sun_path);

	if (un->sun_family != AF_UNIX || addr->len <= head + 1 || addr->len > sizeof(*un))
		return "not a UNIX domain address";
	if (un->sun_path[0] != '/' || strnlen(un->sun_path, addr->len - head) == addr->len - head)
		return "the socket's path must be absolute";
	return NULL;
}

static void unix_text(const struct dstb_addr *addr, char *buf, size_t size)
{
	const struct sockaddr_un *un = (const void *)&addr->ss;
	int path = addr->len > offsetof(struct sockaddr_un, sun_path) ? sizeof(un->sun_path) : 0;

	scnprintf(buf, size, "/?socket=%.*s", path, un->sun_path);
}

static bool is_frozen(const struct path *path)
{
	return READ_ONCE(path->mnt->mnt_sb->s_writers.frozen) != SB_UNFROZEN;
}

/*
 * On a frozen file system, bind() waits and can't be killed. So wait here for a short time, which
 * is enough for a snapshot, and then fail.
 */
static int unix_listen(struct socket *sock, const struct dstb_addr *addr)
{
	const struct sockaddr_un *un = (const void *)&addr->ss;
	char *folder = kstrdup(un->sun_path, GFP_KERNEL);
	struct path path;
	int err, i;

	if (!folder)
		return -ENOMEM;
	/* unix_check() has verified that the path begins with a slash. */
	*max(strrchr(folder, '/'), folder + 1) = '\0';
	err = kern_path(folder, LOOKUP_FOLLOW | LOOKUP_DIRECTORY, &path);
	kfree(folder);
	if (err)
		return err;
	for (i = 0; is_frozen(&path) && i < FROZEN_POLLS && !fatal_signal_pending(current); i++)
		msleep_interruptible(100);
	if (is_frozen(&path))
		err = -EAGAIN;
	path_put(&path);
	return err;
}

/*
 * Removes the socket's file, which would outlive the socket. It uses the socket's own dentry, so it
 * finds a renamed file, and never removes another file with the same name.
 */
static void unix_unbind(struct socket *sock)
{
	const struct path *path = &unix_sk(sock->sk)->path;
	struct dentry *folder, *dentry;

	if (!path->dentry)
		return;
	/* Leave the file behind instead of waiting for a thaw. */
	if (is_frozen(path) || mnt_want_write(path->mnt))
		return;
	folder = dget_parent(path->dentry);
	dentry = dstb_start_removing(folder, path->dentry);
	if (!IS_ERR(dentry)) {
		vfs_unlink(mnt_idmap(path->mnt), d_inode(folder), dentry, NULL);
		dstb_end_removing(folder, dentry);
	}
	dput(folder);
	mnt_drop_write(path->mnt);
}

/* ---- virtual machines ---- */

static const char *vsock_check(const struct dstb_addr *addr)
{
	const struct sockaddr_vm *vm = (const void *)&addr->ss;

	return vm->svm_family == AF_VSOCK && addr->len == sizeof(*vm) ? NULL :
									"not a vsock address";
}

static void vsock_text(const struct dstb_addr *addr, char *buf, size_t size)
{
	const struct sockaddr_vm *vm = (const void *)&addr->ss;

	if (vm->svm_cid == VMADDR_CID_ANY)
		scnprintf(buf, size, "any:%u", vm->svm_port);
	else
		scnprintf(buf, size, "%u:%u", vm->svm_cid, vm->svm_port);
}

static const struct transport transports[] = {
	[DST_TRANSPORT_TCP] = {
		.scheme = "dst", .protocol = IPPROTO_TCP,
		.check = tcp_check, .text = tcp_text, .listen = tcp_listen,
	},
	[DST_TRANSPORT_UNIX] = {
		.scheme = "dst+unix", .holds_net = true,
		.check = unix_check, .text = unix_text, .listen = unix_listen,
		.unbind = unix_unbind,
	},
	[DST_TRANSPORT_VSOCK] = {
		.scheme = "dst+vsock", .init_net = true,
		.check = vsock_check, .text = vsock_text,
	},
	[DST_TRANSPORT_TLS] = {
		.scheme = "dst+tls", .protocol = IPPROTO_TCP,
		.check = tls_check, .text = tcp_text,
	},
	[DST_TRANSPORT_MPTCP] = {
		.scheme = "dst+mptcp", .protocol = IPPROTO_MPTCP, .holds_net = true,
		.check = tcp_check, .text = tcp_text, .listen = mptcp_listen,
	},
};

/* ---- all transports ---- */

/**
 * dstb_addr_check() - validate an address
 * @addr:	the address
 * @errmsg:	gets the error message
 *
 * Context: any.
 * Return: 0, or -EINVAL, or -EAFNOSUPPORT.
 */
int dstb_addr_check(const struct dstb_addr *addr, struct dstb_errmsg *errmsg)
{
	const char *why;

	if (addr->transport >= ARRAY_SIZE(transports))
		return dstb_error(errmsg, -EAFNOSUPPORT, "address of an unknown transport (%u)",
				  addr->transport);
	why = transports[addr->transport].check(addr);
	if (addr->key[0] && !dstb_name_len(addr->key, sizeof(addr->key)))
		why = "the name of a key consists of [A-Za-z0-9_.-]";
	if (why)
		return dstb_error(errmsg, -EINVAL, "bad address: %s", why);
	return 0;
}

/**
 * dstb_addr_equal() - compare two addresses
 * @a:		a valid address
 * @b:		another valid address
 *
 * Return: true if the transports and the socket addresses are equal.
 */
bool dstb_addr_equal(const struct dstb_addr *a, const struct dstb_addr *b)
{
	return a->transport == b->transport && a->len == b->len && !memcmp(&a->ss, &b->ss, a->len);
}

/**
 * dstb_addr_text() - format an address as a URI
 * @addr:	a valid address
 * @buf:	gets the URI
 * @size:	of @buf; DSTB_ADDR_TEXT is enough
 *
 * Context: any.
 * Return: @buf.
 */
const char *dstb_addr_text(const struct dstb_addr *addr, char *buf, size_t size)
{
	int len = scnprintf(buf, size, "%s://", transports[addr->transport].scheme);

	transports[addr->transport].text(addr, buf + len, size - len);
	return buf;
}

/**
 * dstb_transport_tune() - prepare a socket for the data path
 * @sock:	the socket
 *
 * The socket's allocations must not start block I/O, or use the page fragment of the submitting
 * task. It must not linger either: a closed kernel socket sends no more, so its data would stay for
 * ever. To deliver a last message, wait until the peer has it.
 *
 * Context: process.
 */
void dstb_transport_tune(struct socket *sock)
{
	sock->sk->sk_allocation = GFP_NOIO;
	sock->sk->sk_use_task_frag = false;
	sock_no_linger(sock->sk);
	/* A small request must not wait for the reply to the previous one. */
	if (sock->sk->sk_protocol == IPPROTO_TCP)
		tcp_sock_set_nodelay(sock->sk);
	else if (sock->sk->sk_protocol == IPPROTO_MPTCP)
		mptcp_enable(sock, SOL_TCP, TCP_NODELAY);
}

/**
 * dstb_transport_size() - give a TCP socket buffers for a window
 * @sock:	the socket; others than TCP stay as they are
 * @window:	bytes of data in flight
 *
 * The defaults of tcp_rmem and tcp_wmem are too small for a long link. A buffer is only a limit, so
 * it takes no memory while the socket is idle. The first call must come before connect() or
 * listen(), because TCP chooses its window scale then.
 *
 * Context: process, may sleep.
 */
void dstb_transport_size(struct socket *sock, u32 window)
{
	struct sock *sk = sock->sk;

	if (sk->sk_protocol != IPPROTO_TCP)
		return;
	lock_sock(sk);
	/* As with setsockopt(), the second half is for the overhead of the packets. */
	sk->sk_userlocks |= SOCK_SNDBUF_LOCK | SOCK_RCVBUF_LOCK;
	WRITE_ONCE(sk->sk_sndbuf, 2 * window);
	WRITE_ONCE(sk->sk_rcvbuf, 2 * window);
	if (sk->sk_state == TCP_ESTABLISHED)
		WRITE_ONCE(tcp_sk(sk)->window_clamp, tcp_full_space(sk));
	release_sock(sk);
}

/*
 * Returns true if pages may be lent to the socket. A UNIX socket queues the lent pages themselves
 * at the peer, and a close does not take them back (R10). So it gets copies. TCP within one machine
 * has the same problem, which docs/dev/decisions.md accepts.
 */
bool dstb_transport_may_lend(const struct socket *sock)
{
	/* TLS reads the pages while it encrypts, so it gains nothing from keeping them. */
	return sock->sk->sk_family != AF_UNIX && sock->sk->sk_protocol != IPPROTO_MPTCP &&
	       !dstb_has_records(sock);
}

/**
 * dstb_transport_release() - close a connected socket
 * @sock:	the socket, or NULL
 *
 * A socket that was given to tlshd has a file, which tlshd may still hold. The shutdown ends its
 * handshake.
 *
 * Context: process, may sleep.
 */
void dstb_transport_release(struct socket *sock)
{
	if (sock && sock->file) {
		kernel_sock_shutdown(sock, SHUT_RDWR);
		__fput_sync(sock->file);
	} else if (sock) {
		sock_release(sock);
	}
}

static int create_socket(struct net *net, const struct dstb_addr *addr, struct socket **sockp)
{
	int err = sock_create_kern(net, addr->ss.ss_family, SOCK_STREAM,
				   transports[addr->transport].protocol, sockp);

	if (err)
		return err;
	dstb_transport_tune(*sockp);
	dstb_transport_size(*sockp, DST_WIRE_MAX_WINDOW);
	return 0;
}

/**
 * dstb_transport_connect() - connect to an address
 * @net:	the network namespace
 * @addr:	a valid address
 * @timeout_ms:	the longest time to wait
 * @client:	who connects. It may give up meanwhile
 * @sockp:	gets the socket. Its blocking calls return -EAGAIN after POLL_MS, so that the caller
 *		can also ask @client
 *
 * Context: process; sleeps, can be interrupted by signals.
 * Return: 0, -ETIMEDOUT without an answer, -ECANCELED if it gave up, or another negative errno.
 */
int dstb_transport_connect(struct net *net, const struct dstb_addr *addr, unsigned int timeout_ms,
			   const struct dstb_client *client, struct socket **sockp)
{
	unsigned long end = jiffies + msecs_to_jiffies(timeout_ms);
	bool holds = transports[addr->transport].holds_net;
	struct sockaddr_storage ss = addr->ss;
	struct fs_struct *own;
	int err;

	if (holds && !maybe_get_net(net))
		return -ECANCELED;
	err = create_socket(net, addr, sockp);
	if (err)
		goto put;
	(*sockp)->sk->sk_sndtimeo = msecs_to_jiffies(POLL_MS);
	(*sockp)->sk->sk_rcvtimeo = msecs_to_jiffies(POLL_MS);
	do {
		own = dstb_paths_begin(); /* the address of a UNIX socket is a path */
		err = kernel_connect(*sockp, dstb_sockaddr(&ss), addr->len, 0);
		dstb_paths_end(own);
		/* The next call continues the same attempt. */
		if (err != -EINPROGRESS && err != -EALREADY && err != -EAGAIN)
			break;
		err = dstb_client_is_ending(client) ? -ECANCELED : -ETIMEDOUT;
	} while (err != -ECANCELED && time_before(jiffies, end));
	if (err)
		sock_release(*sockp);
put:
	if (holds)
		put_net(net);
	return err;
}

/**
 * dstb_transport_listen() - listen on an address
 * @net:	the network namespace
 * @addr:	a valid address
 * @sockp:	gets the socket
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno. -EOPNOTSUPP if the transport can't listen in this namespace,
 * -EAGAIN if the file system of a UNIX socket is frozen.
 */
int dstb_transport_listen(struct net *net, const struct dstb_addr *addr, struct socket **sockp)
{
	struct sockaddr_storage ss = addr->ss;
	int err;

	if (transports[addr->transport].init_net && !net_eq(net, &init_net))
		return -EOPNOTSUPP;
	err = create_socket(net, addr, sockp);
	if (err)
		return err;
	if (transports[addr->transport].listen)
		err = transports[addr->transport].listen(*sockp, addr);
	if (!err)
		err = kernel_bind(*sockp, dstb_sockaddr(&ss), addr->len);
	if (err) {
		sock_release(*sockp);
		return err;
	}
	err = kernel_listen(*sockp, LISTEN_BACKLOG);
	if (err)
		dstb_transport_unlisten(addr, *sockp);
	return err;
}

/**
 * dstb_transport_accept() - take a new connection from a listening socket, without waiting
 * @listener:	the listening socket
 * @sockp:	gets the new socket
 *
 * This sets the operations first, as accept(2) does. MPTCP replaces them if the peer speaks plain
 * TCP. kernel_accept() would put those of MPTCP back, which crash on a TCP socket.
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno; -EAGAIN if there is no new connection.
 */
int dstb_transport_accept(struct socket *listener, struct socket **sockp)
{
	struct proto_accept_arg arg = { .flags = O_NONBLOCK, .kern = true };
	const struct sock *sk = listener->sk;
	int err = sock_create_lite(sk->sk_family, sk->sk_type, sk->sk_protocol, sockp);

	if (err)
		return err;
	(*sockp)->ops = listener->ops;
	__module_get(listener->ops->owner);
	err = listener->ops->accept(listener, *sockp, &arg);
	if (err)
		sock_release(*sockp);
	else
		dstb_transport_size(*sockp, LOGIN_WINDOW);
	return err;
}

/**
 * dstb_transport_unlisten() - close a listening socket, and remove its file if it has one
 * @addr:	the address on which it listens
 * @sock:	the socket
 *
 * Context: process; may sleep, also for a file system.
 */
void dstb_transport_unlisten(const struct dstb_addr *addr, struct socket *sock)
{
	if (transports[addr->transport].unbind)
		transports[addr->transport].unbind(sock);
	sock_release(sock);
}

/* Gets this machine's IP address of a connection. IPv4 is mapped to IPv6. Others give zeroes. */
void dstb_transport_get_own(const struct socket *sock, struct in6_addr *own)
{
	*own = (struct in6_addr) {};
	if (sock->sk->sk_family == AF_INET)
		ipv6_addr_set_v4mapped(sock->sk->sk_rcv_saddr, own);
#if IS_ENABLED(CONFIG_IPV6)
	if (sock->sk->sk_family == AF_INET6)
		*own = sock->sk->sk_v6_rcv_saddr;
#endif
}

/**
 * dstb_transport_get_peer() - get the address of a socket's peer
 * @sock:	a connected socket
 * @peer:	gets its family and address, and no name
 *
 * Context: process.
 */
void dstb_transport_get_peer(struct socket *sock, struct dstb_peer *peer)
{
	struct in6_addr *from = &peer->address;
	const struct sock *sk = sock->sk;
	struct sockaddr_storage ss;

	*peer = (struct dstb_peer) { .family = sk->sk_family };
	switch (sk->sk_family) {
	case AF_INET:
		ipv6_addr_set_v4mapped(sk->sk_daddr, from);
		break;
#if IS_ENABLED(CONFIG_IPV6)
	case AF_INET6:
		*from = sk->sk_v6_daddr;
		break;
#endif
	case AF_VSOCK:
		if (kernel_getpeername(sock, (struct sockaddr *)&ss) >= 0)
			from->s6_addr32[3] = htonl(((struct sockaddr_vm *)&ss)->svm_cid);
		break;
	}
}

/* Gets the addresses of a connected socket, which is the target's if @accepted. */
void dstb_transport_get_ends(struct socket *sock, bool accepted, struct dst_wire_ends *ends)
{
	const struct sock *sk = sock->sk;
	struct dstb_peer peer;
	struct in6_addr own;

	*ends = (struct dst_wire_ends) {};
	if (sk->sk_family != AF_INET && sk->sk_family != AF_INET6)
		return;
	dstb_transport_get_own(sock, &own);
	dstb_transport_get_peer(sock, &peer);
	memcpy(ends->initiator, accepted ? &peer.address : &own, sizeof(own));
	memcpy(ends->target, accepted ? &own : &peer.address, sizeof(own));
	ends->initiator_port = cpu_to_le16(accepted ? ntohs(sk->sk_dport) : sk->sk_num);
	ends->target_port = cpu_to_le16(accepted ? sk->sk_num : ntohs(sk->sk_dport));
}

/**
 * dstb_transport_peer_text() - format the address of a socket's peer as a URI
 * @sock:	a connected socket
 * @buf:	gets the URI
 * @size:	of @buf
 *
 * Context: process.
 */
void dstb_transport_peer_text(struct socket *sock, char *buf, size_t size)
{
	struct dstb_addr addr = {};
	int len;

	switch (sock->sk->sk_family) {
	case AF_UNIX:
		strscpy(buf, "dst+unix://", size);
		return;
	case AF_VSOCK:
		addr.transport = DST_TRANSPORT_VSOCK;
		break;
	default:
		addr.transport = sock->file ? DST_TRANSPORT_TLS : DST_TRANSPORT_TCP;
		if (sock->sk->sk_protocol == IPPROTO_MPTCP)
			addr.transport = DST_TRANSPORT_MPTCP;
	}
	len = kernel_getpeername(sock, (struct sockaddr *)&addr.ss);
	if (len < 0) {
		strscpy(buf, "unknown", size);
		return;
	}
	addr.len = len;
	dstb_addr_text(&addr, buf, size);
}
