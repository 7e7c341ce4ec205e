// SPDX-License-Identifier: GPL-2.0
/*
 * Listening sockets, shared by the exports that name the same address.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/net.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <net/sock.h>

#include "lib/work.h"
#include "net/keys.h"
#include "net/transport.h"
#include "target/target.h"

/* Peers without a session cause at most so many lines of the log in ten minutes. */
#define LOG_LINES	10
/* Delay after a failed accept, which usually means a lack of memory. */
#define ACCEPT_AGAIN	(HZ / 10)

static LIST_HEAD(listeners); /* under dstb_target_lock; one without users is being closed */
static DECLARE_WAIT_QUEUE_HEAD(listener_closed);
static atomic_t nr_closed; /* listeners closed so far */
static DEFINE_MUTEX(open_lock); /* keeps two exports from binding the same address at once */

static void listener_data_ready(struct sock *sk)
{
	struct dstb_listener *listener;

	read_lock_bh(&sk->sk_callback_lock);
	listener = sk->sk_user_data;
	/* A child socket inherits this callback until it is accepted. */
	if (listener && sk->sk_state == TCP_LISTEN)
		mod_delayed_work(dstb_wq, &listener->accept_work, 0);
	read_unlock_bh(&sk->sk_callback_lock);
}

/* An accepted socket must not keep the callback and the user data of the listener. */
static void reset_callbacks(struct dstb_listener *listener, struct sock *sk)
{
	write_lock_bh(&sk->sk_callback_lock);
	if (sk->sk_data_ready == listener_data_ready)
		sk->sk_data_ready = listener->saved_data_ready;
	sk->sk_user_data = NULL;
	write_unlock_bh(&sk->sk_callback_lock);
}

static void accept_work_fn(struct work_struct *work)
{
	struct dstb_listener *listener =
		container_of(to_delayed_work(work), struct dstb_listener, accept_work);
	unsigned int noio = memalloc_noio_save(); /* see hello_work_fn() */
	struct socket *sock;
	bool go = true;
	int err = 0;

	while (go) {
		err = dstb_transport_accept(listener->sock, &sock);
		if (err)
			break;
		reset_callbacks(listener, sock->sk);
		dstb_transport_tune(sock);
		mutex_lock(&dstb_target_lock);
		go = listener->users;
		if (!go || dstb_tconn_create(listener, sock)) {
			atomic64_inc(&listener->rejected);
			sock_release(sock);
		}
		mutex_unlock(&dstb_target_lock);
	}
	/* -EINVAL means that the socket no longer listens. */
	if (err && err != -EAGAIN && err != -EINVAL)
		queue_delayed_work(dstb_wq, &listener->accept_work, ACCEPT_AGAIN);
	memalloc_noio_restore(noio);
}

static int listener_open(struct dstb_listener *listener, struct dstb_errmsg *errmsg)
{
	char text[DSTB_ADDR_TEXT];
	struct sock *sk;
	int err;

	err = dstb_transport_listen(listener->net, &listener->addr, &listener->sock);
	if (err)
		return dstb_error(errmsg, err, "can't listen on %s: %s",
				  dstb_addr_text(&listener->addr, text, sizeof(text)),
				  err == -EADDRINUSE	? "the address is in use" :
				  err == -EADDRNOTAVAIL ? "not an address of this machine" :
				  err == -EAGAIN	? "its file system is frozen" :
				  err == -EOPNOTSUPP	? "only in the initial network namespace" :
							  dstb_strerror(err));
	sk = listener->sock->sk;
	write_lock_bh(&sk->sk_callback_lock);
	listener->saved_data_ready = sk->sk_data_ready;
	sk->sk_user_data = listener;
	sk->sk_data_ready = listener_data_ready;
	write_unlock_bh(&sk->sk_callback_lock);
	queue_delayed_work(dstb_wq, &listener->accept_work, 0);
	return 0;
}

/* Returns the listener with one more user, or NULL. Sets @closing if it is being closed. */
static struct dstb_listener *find(struct net *net, const struct dstb_addr *addr, bool *closing)
{
	struct dstb_listener *listener;

	*closing = false;
	guard(mutex)(&dstb_target_lock);
	list_for_each_entry(listener, &listeners, list) {
		if (!net_eq(listener->net, net) || !dstb_addr_equal(&listener->addr, addr))
			continue;
		*closing = !listener->users;
		if (*closing)
			return NULL;
		listener->users++;
		return listener;
	}
	return NULL;
}

static bool find_secret(const struct dstb_port *port, const char *key, u32 id,
			struct dstb_secret *secret)
{
	return dstb_key_find(container_of(port, struct dstb_listener, port)->net, key, id, secret);
}

static void log_denial(struct dstb_port *port, const char *denial)
{
	if (__ratelimit(&container_of(port, struct dstb_listener, port)->log))
		pr_warn("denied %s\n", denial);
}

static struct dstb_listener *make(struct net *net, const struct dstb_addr *addr,
				  struct dstb_errmsg *errmsg)
{
	struct dstb_listener *listener = kzalloc(sizeof(*listener), GFP_KERNEL);
	int err;

	if (!listener)
		return ERR_PTR(-ENOMEM);
	listener->net = net;
	listener->addr = *addr;
	listener->users = 1;
	INIT_DELAYED_WORK(&listener->accept_work, accept_work_fn);
	INIT_LIST_HEAD(&listener->port.logins);
	listener->port.transport = addr->transport;
	listener->port.next = dstb_export_next_at;
	listener->port.log = log_denial;
	listener->port.find_secret = find_secret;
	init_waitqueue_head(&listener->gone);
	ratelimit_state_init(&listener->log, 600 * HZ, LOG_LINES);
	err = listener_open(listener, errmsg);
	if (err) {
		kfree(listener);
		return ERR_PTR(err);
	}
	guard(mutex)(&dstb_target_lock);
	list_add(&listener->list, &listeners);
	return listener;
}

/*
 * Finds or opens the listener of a valid address, and adds a user. Returns an ERR_PTR on error.
 * Call it without dstb_target_lock: binding a UNIX socket waits for its file system.
 */
struct dstb_listener *dstb_listener_get(struct net *net, const struct dstb_addr *addr,
					struct dstb_errmsg *errmsg)
{
	struct dstb_listener *listener;
	bool closing;

	do {
		int seen = atomic_read(&nr_closed); /* before find(), to miss no wakeup */

		if (mutex_lock_killable(&open_lock))
			return ERR_PTR(-EINTR);
		listener = find(net, addr, &closing);
		if (!listener && !closing)
			listener = make(net, addr, errmsg);
		mutex_unlock(&open_lock);
		if (closing &&
		    wait_event_killable(listener_closed, atomic_read(&nr_closed) != seen))
			return ERR_PTR(-EINTR);
	} while (closing);
	return listener;
}

/* The last user closes the socket, and drops dstb_target_lock meanwhile. */
void dstb_listener_put(struct dstb_listener *listener)
{
	struct sock *sk = listener->sock->sk;
	struct dstb_tconn *tc;

	lockdep_assert_held(&dstb_target_lock);
	if (--listener->users)
		return;
	write_lock_bh(&sk->sk_callback_lock);
	sk->sk_user_data = NULL;
	sk->sk_data_ready = listener->saved_data_ready;
	write_unlock_bh(&sk->sk_callback_lock);
	list_for_each_entry(tc, &listener->port.logins, login.list)
		dstb_conn_fail(&tc->conn, "the export was removed");
	mutex_unlock(&dstb_target_lock);

	cancel_delayed_work_sync(&listener->accept_work);
	wait_event(listener->gone, list_empty(&listener->port.logins));
	dstb_transport_unlisten(&listener->addr, listener->sock);
	/* The last connection may still use the listener until it releases the lock. */
	mutex_lock(&dstb_target_lock);
	list_del(&listener->list);
	kfree(listener);
	atomic_inc(&nr_closed);
	wake_up_all(&listener_closed);
}
