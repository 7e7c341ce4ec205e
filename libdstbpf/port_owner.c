// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Finds out who holds an address at which an export can't listen.
 */
#include <ctype.h>
#include <glob.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include "parse.h"

/* The socket that has the address. Its inode is 0 if none was found. */
struct owner {
	unsigned long inode;
	uid_t uid;
};

/* Maps an address of IPv4 to IPv6. */
static struct in6_addr as_ipv6(int family, const void *address)
{
	struct in6_addr ip = { .s6_addr = { [10] = 0xff, [11] = 0xff } };

	if (family == AF_INET)
		memcpy(&ip.s6_addr[12], address, 4);
	else
		memcpy(&ip, address, sizeof(ip));
	return ip;
}

static bool includes(const struct in6_addr *a, const struct in6_addr *b)
{
	return IN6_IS_ADDR_UNSPECIFIED(a) || IN6_ARE_ADDR_EQUAL(a, b) ||
	       (IN6_IS_ADDR_V4MAPPED(a) && IN6_IS_ADDR_V4MAPPED(b) && !a->s6_addr32[3]);
}

static void note_socket(const struct inet_diag_msg *sock, const struct sockaddr_storage *addr,
			struct owner *owner)
{
	const struct sockaddr_in6 *in6 = (const void *)addr;
	const struct sockaddr_in *in = (const void *)addr;
	struct in6_addr its = as_ipv6(sock->idiag_family, sock->id.idiag_src);
	struct in6_addr ours = addr->ss_family == AF_INET ? as_ipv6(AF_INET, &in->sin_addr) :
							    in6->sin6_addr;

	/* The port is at the same place in both families. */
	if (sock->id.idiag_sport == in->sin_port &&
	    (includes(&its, &ours) || includes(&ours, &its)) &&
	    (!owner->inode || sock->idiag_state == TCP_LISTEN))
		*owner = (struct owner){ sock->idiag_inode, sock->idiag_uid };
}

/* Unlike /proc/net/tcp, this also finds a socket that is only bound. */
static void find_tcp(uint8_t family, const struct sockaddr_storage *addr, struct owner *owner)
{
	struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 body;
	} request = {
		{ sizeof(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP, 0, 0 },
		{ .sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U },
	};
	int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	struct nlmsghdr buf[512], *at;
	ssize_t len;
	bool more;

	if (fd < 0)
		return;
	more = send(fd, &request, sizeof(request), 0) > 0;
	while (more && (len = recv(fd, buf, sizeof(buf), 0)) > 0) {
		for (at = buf; more && NLMSG_OK(at, len); at = NLMSG_NEXT(at, len)) {
			more = at->nlmsg_type == SOCK_DIAG_BY_FAMILY;
			if (more)
				note_socket(NLMSG_DATA(at), addr, owner);
		}
	}
	close(fd);
}

static void find_unix(const struct sockaddr_un *addr, struct owner *owner)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	char row[256], path[108];
	unsigned long inode;
	struct stat st;

	if (!sockets)
		return;
	/* Only state 01, unconnected: accepted connections have the path of their listener. */
	while (fgets(row, sizeof(row), sockets))
		if (sscanf(row, "%*s %*s %*s %*s %*s 01 %lu %107[^\n]", &inode, path) == 2 &&
		    !strcmp(path, addr->sun_path) && !stat(path, &st))
			*owner = (struct owner){ inode, st.st_uid };
	fclose(sockets);
}

/* Returns a process that has the socket open, or 0. Only root sees those of other users. */
static long find_process(unsigned long inode)
{
	char wanted[32], link[32];
	ssize_t len = snprintf(wanted, sizeof(wanted), "socket:[%lu]", inode);
	glob_t files;
	long pid = 0;
	size_t i;

	if (glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &files))
		return 0;
	for (i = 0; !pid && i < files.gl_pathc; i++)
		if (readlink(files.gl_pathv[i], link, sizeof(link)) == len &&
		    !memcmp(link, wanted, (size_t)len))
			pid = strtol(files.gl_pathv[i] + strlen("/proc/"), NULL, 10);
	globfree(&files);
	return pid;
}

/* Replaces unprintable characters: a process chooses its name, which ends up on terminals. */
static const char *process_name(long pid, char name[static 16])
{
	size_t len = 0, i;
	char path[40];
	FILE *file;

	snprintf(path, sizeof(path), "/proc/%ld/comm", pid);
	file = fopen(path, "re");
	if (file) {
		len = fread(name, 1, 16, file);
		fclose(file);
	}
	for (i = 0; i + 1 < len; i++)
		if (!isascii(name[i]) || !isprint(name[i]))
			name[i] = '?';
	name[i] = '\0';
	return name;
}

/* Sets @text to ". " and who holds @addr, or to "". Returns true if it names a process. */
bool dsti_name_owner(const struct sockaddr_storage *addr, char text[static DSTI_OWNER_TEXT])
{
	char buf[1024], user[33], name[16];
	struct owner owner = { 0 };
	struct passwd entry, *found;
	long pid;

	*text = '\0';
	if (addr->ss_family == AF_UNIX)
		find_unix((const void *)addr, &owner);
	if (addr->ss_family == AF_INET || addr->ss_family == AF_INET6) {
		find_tcp(AF_INET6, addr, &owner);
		find_tcp(AF_INET, addr, &owner);
	}
	if (!owner.inode)
		return false;
	if (!getpwuid_r(owner.uid, &entry, buf, sizeof(buf), &found) && found)
		snprintf(user, sizeof(user), "%s", found->pw_name);
	else
		snprintf(user, sizeof(user), "%u", owner.uid);
	pid = find_process(owner.inode);
	if (pid)
		snprintf(text, DSTI_OWNER_TEXT, ". Process %ld (%s) of user %s holds it. %s", pid,
			 process_name(pid, name), user, "End that process, or use another address");
	else
		snprintf(text, DSTI_OWNER_TEXT, ". A process of user %s%s holds it. %s", user,
			 owner.uid ? "" : " or an export of the module", "Run 'ss -anp' as root");
	return pid;
}
