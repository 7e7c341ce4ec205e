// SPDX-License-Identifier: GPL-2.0
/*
 * Listening sockets. One exists while any export names its address.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "parse.h"
#include "serve.h"

#define BACKLOG		128
#define MAX_ACCEPTS	16	/* before the connections get a turn */
#define PAUSE_MS	100	/* after a failed accept, which means a lack of files or memory */

struct list_head exports = { &exports, &exports };
static struct list_head listeners = { &listeners, &listeners };
static int first_inherited, nr_inherited;

static bool is_at(const struct dstb_addr *addr, const void *sockaddr, size_t len)
{
	return addr->len == len && !memcmp(&addr->ss, sockaddr, len);
}

static bool same_address(const struct dstb_addr *a, const struct dstb_addr *b)
{
	return a->transport == b->transport && is_at(a, &b->ss, b->len);
}

static bool names(const struct export *exp, const struct listener *listener)
{
	const struct dstb_export_config *config = &exp->spec.config;
	u32 i;

	for (i = 0; exp->goal != GOAL_DROP && i < config->nr_listen; i++)
		if (same_address(&config->listen[i], &listener->addr))
			return true;
	return false;
}

/* An export whose store can't be opened does not exist for its peers, as at the kernel's target. */
static struct dstb_arbiter *next_export(const struct dstb_port *port, struct dstb_arbiter *arb)
{
	struct list_head *at = arb ? &container_of(arb, struct export, arb)->list : &exports;
	struct export *exp;

	while ((at = at->next) != &exports) {
		exp = container_of(at, struct export, list);
		if (!*exp->store_error && names(exp, container_of(port, struct listener, port)))
			return &exp->arb;
	}
	return NULL;
}

static bool copy_secret(const struct dstb_port *port, const char *key, u32 id,
			struct dstb_secret *secret)
{
	const struct dstb_secret *found = current_secret(key, id);

	if (found && secret)
		*secret = *found;
	return found;
}

static void log_denial(struct dstb_port *port, const char *denial)
{
	if (rate_allows(&container_of(port, struct listener, port)->log, 10, 600 * HZ))
		say("denied %s", denial);
}

static void listener_ready(struct watch *watch, u32 events)
{
	struct listener *listener = container_of(watch, struct listener, watch);
	struct sockaddr_storage from;
	int accepts = MAX_ACCEPTS, fd;
	socklen_t len;

	do {
		len = sizeof(from);
		fd = accept4(watch->fd, (void *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd >= 0)
			conn_new(listener, fd, &from);
	} while (fd >= 0 && --accepts);
	if (fd >= 0 || errno == EAGAIN || errno == ECONNABORTED)
		return;
	listener->resume_at = jiffies + PAUSE_MS;
	watch_set(watch, 0);
	loop_changed();
}

/*
 * Remembers the sockets of systemd's socket activation. An export uses one if it has its address.
 */
void listeners_inherit(int first, int nr)
{
	first_inherited = first;
	nr_inherited = nr;
}

static int find_inherited(const struct dstb_addr *addr)
{
	struct sockaddr_storage own;
	socklen_t len;
	int fd;

	for (fd = first_inherited; fd < first_inherited + nr_inherited; fd++) {
		len = sizeof(own);
		if (!getsockname(fd, (void *)&own, &len) && is_at(addr, &own, len) &&
		    !fcntl(fd, F_SETFL, O_NONBLOCK))
			return fcntl(fd, F_DUPFD_CLOEXEC, 0);
	}
	return -1;
}

static const char *path_of(const struct dstb_addr *addr)
{
	return ((const struct sockaddr_un *)&addr->ss)->sun_path;
}

static ino_t socket_inode(const struct dstb_addr *addr)
{
	struct stat st;

	if (addr->transport != DST_TRANSPORT_UNIX || lstat(path_of(addr), &st))
		return 0;
	return S_ISSOCK(st.st_mode) ? st.st_ino : 0;
}

/* A process that was killed leaves the file of its UNIX socket behind. */
static void remove_if_stale(const struct dstb_addr *addr)
{
	int fd = socket_inode(addr) ? socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0) : -1;

	if (fd < 0)
		return;
	if (connect(fd, (const void *)&addr->ss, addr->len) && errno == ECONNREFUSED)
		unlink(path_of(addr));
	close(fd);
}

/* Returns the socket, or -1 with errno. */
static int bind_socket(struct listener *listener)
{
	const struct dstb_addr *addr = &listener->addr;
	int fd = find_inherited(addr), on = 1, err;

	if (fd >= 0)
		return fd;
	remove_if_stale(addr);
	fd = socket(addr->ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC,
		    addr->transport == DST_TRANSPORT_MPTCP ? IPPROTO_MPTCP : 0);
	if (fd < 0)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (!bind(fd, (const void *)&addr->ss, addr->len) && !listen(fd, BACKLOG)) {
		listener->inode = socket_inode(addr);
		return fd;
	}
	err = errno;
	close(fd);
	errno = err;
	return -1;
}

struct listener *listener_find(const struct dstb_addr *addr)
{
	struct listener *listener;

	list_for_each_entry(listener, &listeners, list)
		if (listener->watch.fd >= 0 && same_address(&listener->addr, addr))
			return listener;
	return NULL;
}

static void refuse_held(const struct dstb_addr *addr, const char *text, char *error)
{
	char owner[DSTI_OWNER_TEXT];

	dsti_name_owner(&addr->ss, owner);
	fail(error, "can't listen on %s: it is in use%s. %s", text, owner,
	     "With --config, one dst-serve serves several exports at one address");
}

/* Listens on @addr, whose URI is @text, unless that is so already. */
bool listener_open(const struct dstb_addr *addr, const char *text, char *error)
{
	struct listener *listener;

	if (listener_find(addr))
		return true;
	listener = calloc(1, sizeof(*listener));
	if (!listener)
		return fail(error, "out of memory");
	listener->addr = *addr;
	listener->port.transport = addr->transport;
	listener->port.next = next_export;
	listener->port.log = log_denial;
	listener->port.find_secret = copy_secret;
	INIT_LIST_HEAD(&listener->port.logins);
	if (watch_add(&listener->watch, bind_socket(listener), EPOLLIN, listener_ready)) {
		list_add_tail(&listener->list, &listeners);
		return true;
	}
	if (errno == EADDRINUSE)
		refuse_held(addr, text, error);
	else
		fail(error, "can't listen on %s: %s", text,
		     errno == EADDRNOTAVAIL ? "not an address of this machine" : strerror(errno));
	free(listener);
	return false;
}

static bool is_needed(const struct listener *listener)
{
	const struct export *exp;

	list_for_each_entry(exp, &exports, list)
		if (names(exp, listener))
			return true;
	return false;
}

static void listener_close(struct listener *listener)
{
	struct conn *conn;

	/* Another program may have put its own file there. */
	if (listener->inode && socket_inode(&listener->addr) == listener->inode)
		unlink(path_of(&listener->addr));
	watch_close(&listener->watch);
	list_for_each_entry(conn, &listener->port.logins, login.list) {
		/* A HELLO that waits gets its refusal. */
		if (conn->watch.fd >= 0 && conn->login.state == DSTB_TCONN_PARKED)
			login_step(conn);
		conn_send(conn);
		conn_fail(conn, "the export was removed");
	}
}

/* Closes the listeners that no export needs, and frees them after their last login. */
void listeners_step(void)
{
	struct listener *listener, *next;

	list_for_each_entry_safe(listener, next, &listeners, list) {
		if (listener->watch.fd >= 0 && !is_needed(listener))
			listener_close(listener);
		if (!listener->watch.events && loop_due(listener->resume_at))
			watch_set(&listener->watch, EPOLLIN);
		if (listener->watch.fd < 0 && list_empty(&listener->port.logins)) {
			list_del(&listener->list);
			free(listener);
		}
	}
}
