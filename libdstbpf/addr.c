// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Parses and prints addresses, and parses sizes.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <linux/vm_sockets.h>

#include "parse.h"
#include "size.h"

static const char *const schemes[] = {
	[DST_TRANSPORT_TCP] = "dst", [DST_TRANSPORT_UNIX] = "dst+unix",
	[DST_TRANSPORT_VSOCK] = "dst+vsock", [DST_TRANSPORT_TLS] = "dst+tls",
	[DST_TRANSPORT_MPTCP] = "dst+mptcp",
};

/* Parts of an address. They point into a copy of its text. */
struct parts {
	const char *text;	/* the whole address, for errors */
	char *host;
	char *port;
	char *export_name;
	char *query;
};

static int bad_addr(struct dst_handle *handle, const struct parts *parts, const char *why)
{
	return dsti_error(handle, -EINVAL, "bad address '%s': %s", parts->text, why);
}

/* Splits HOST[:PORT][/EXPORT][?QUERY] in place. The host may be in brackets. */
static int split(struct dst_handle *handle, char *rest, struct parts *parts)
{
	char *end;

	parts->query = strchr(rest, '?');
	if (parts->query)
		*parts->query++ = '\0';
	parts->export_name = strchr(rest, '/');
	if (parts->export_name)
		*parts->export_name++ = '\0';
	parts->host = rest;
	if (*rest == '[') {
		end = strchr(rest, ']');
		if (!end)
			return bad_addr(handle, parts, "']' is missing");
		*end++ = '\0';
		parts->host++;
		if (*end && *end != ':')
			return bad_addr(handle, parts, "only ':PORT' may follow ']'");
		parts->port = *end ? end + 1 : NULL;
		return 0;
	}
	end = strchr(rest, ':');
	if (end && strchr(end + 1, ':'))
		return bad_addr(handle, parts, "an IPv6 address goes in brackets");
	if (end)
		*end++ = '\0';
	parts->port = end;
	return 0;
}

static int parse_number(const char *text, unsigned long long max, unsigned long long *value)
{
	char *end;

	if (!isdigit((unsigned char)*text))
		return -EINVAL;
	errno = 0;
	*value = strtoull(text, &end, 10);
	if (*end)
		return -EINVAL;
	return errno || *value > max ? -ERANGE : 0;
}

static int parse_port(struct dst_handle *handle, const struct parts *parts, unsigned long long max,
		      unsigned int *port)
{
	unsigned long long value = DST_DEFAULT_PORT;

	if (parts->port && (parse_number(parts->port, max, &value) || !value))
		return bad_addr(handle, parts, "the port is not a number in the valid range");
	*port = (unsigned int)value;
	return 0;
}

/*
 * Keeps the name of a host, so that it can be looked up again. It does not replace another name
 * that TLS expects in the certificate.
 */
static void keep_name(const char *host, struct dst_addr *addr)
{
	struct addrinfo hints = { .ai_flags = AI_NUMERICHOST }, *found;

	if (!getaddrinfo(host, NULL, &hints, &found)) {
		freeaddrinfo(found);
	} else if (strlen(host) < sizeof(addr->host) &&
		   (!*addr->host || !strcmp(addr->host, host))) {
		strcpy(addr->host, host);
		addr->resolve = true;
	}
}

static bool is_loopback(const struct sockaddr *address)
{
	const struct sockaddr_in6 *in6 = (const void *)address;
	const struct sockaddr_in *in = (const void *)address;

	if (address->sa_family == AF_INET6)
		return IN6_IS_ADDR_LOOPBACK(&in6->sin6_addr);
	return ntohl(in->sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

/*
 * Returns the address of @host to listen on, or NULL. Installers give the machine's own name a
 * loopback address in /etc/hosts, but who types that name wants other machines to connect.
 */
static const struct addrinfo *choose_listen(const char *host, const struct addrinfo *found)
{
	struct in_addr unused;

	if (inet_aton(host, &unused) || strchr(host, ':') || strcasestr(host, "localhost") ||
	    strcasestr(host, "loopback"))
		return found;
	while (found && is_loopback(found->ai_addr))
		found = found->ai_next;
	return found;
}

static int parse_tcp(struct dst_handle *handle, const struct parts *parts, bool listening,
		     struct dst_addr *addr)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV }, *found;
	const struct addrinfo *chosen;
	unsigned int port;
	char service[8];
	int err;

	err = parse_port(handle, parts, 65535, &port);
	if (err)
		return err;
	if (!*parts->host)
		return bad_addr(handle, parts,
			   listening ? "the host is missing (0.0.0.0 or [::] for any)" :
				       "the host is missing");
	snprintf(service, sizeof(service), "%u", port);
	err = getaddrinfo(parts->host, service, &hints, &found);
	if (err)
		return dsti_error(handle, err == EAI_NONAME ? -ENOENT : -EHOSTUNREACH,
				  "bad address '%s': host '%s': %s", parts->text, parts->host,
				  gai_strerror(err));
	chosen = listening ? choose_listen(parts->host, found) : found;
	if (chosen) {
		addr->len = chosen->ai_addrlen;
		memcpy(&addr->ss, chosen->ai_addr, chosen->ai_addrlen);
	}
	freeaddrinfo(found);
	if (!chosen)
		return bad_addr(handle, parts,
				"this name has only a loopback address here, which no other machine can reach. Give the machine's IP address, or correct /etc/hosts. For this machine alone, give 127.0.0.1");
	if (!listening)
		keep_name(parts->host, addr);
	return 0;
}

static int parse_query(struct dst_handle *handle, const struct parts *parts, bool listening,
		       struct dst_addr *addr)
{
	const char *query = parts->query;

	if (listening)
		return bad_addr(handle, parts, "an address to listen on has no '?' parameters");
	if (!strncmp(query, "key=", 4)) {
		snprintf(addr->key, sizeof(addr->key), "%s", query + 4);
		return dsti_check_name(handle, "key", query + 4, DST_KEY_NAME_MAX);
	}
	if (addr->transport != DST_TRANSPORT_TLS)
		return bad_addr(handle, parts, "only 'key=NAME' may follow '?'");
	if (strncmp(query, "name=", 5) || !query[5] || strchr(query, '&'))
		return bad_addr(handle, parts, "only 'key=NAME' or 'name=NAME' may follow '?'");
	return 0;
}

static int parse_tls(struct dst_handle *handle, const struct parts *parts, bool listening,
		     struct dst_addr *addr)
{
	const char *host = parts->query && !*addr->key ? parts->query + 5 : parts->host;

	if (listening)
		return bad_addr(handle, parts, "listen on 'dst://', and give the export --tls");
	if (snprintf(addr->host, sizeof(addr->host), "%s", host) >= (int)sizeof(addr->host))
		return bad_addr(handle, parts, "the name of the host is longer than 64 characters");
	return parse_tcp(handle, parts, listening, addr);
}

static int parse_vsock(struct dst_handle *handle, const struct parts *parts, bool listening,
		       struct dst_addr *addr)
{
	struct sockaddr_vm vm = { .svm_family = AF_VSOCK };
	unsigned long long cid = VMADDR_CID_ANY;
	int err;

	if (strcmp(parts->host, "any") && strcmp(parts->host, "-1")) {
		if (parse_number(parts->host, UINT_MAX, &cid))
			return bad_addr(handle, parts, "the CID is not a number");
	} else if (!listening) {
		return bad_addr(handle, parts, "'any' is valid only in an address to listen on");
	}
	err = parse_port(handle, parts, UINT_MAX - 1, &vm.svm_port);
	if (err)
		return err;
	vm.svm_cid = (unsigned int)cid;
	addr->len = sizeof(vm);
	memcpy(&addr->ss, &vm, sizeof(vm));
	return 0;
}

static int parse_unix(struct dst_handle *handle, const struct parts *parts, struct dst_addr *addr)
{
	struct sockaddr_un un = { .sun_family = AF_UNIX };
	const char *path;

	if (*parts->host || parts->port)
		return bad_addr(handle, parts,
				"a UNIX address has no host: dst+unix:///EXPORT?socket=PATH");
	if (!parts->query || strncmp(parts->query, "socket=", 7))
		return bad_addr(handle, parts, "'?socket=PATH' is missing");
	path = parts->query + 7;
	if (*path != '/')
		return bad_addr(handle, parts, "the socket's path must start with '/'");
	if (strchr(path, '&'))
		return bad_addr(handle, parts,
				"'socket' is the only parameter that may follow '?'");
	if (strlen(path) >= sizeof(un.sun_path))
		return bad_addr(handle, parts, "the socket's path is longer than 107 characters");
	strcpy(un.sun_path, path);
	addr->len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path) + 1);
	memcpy(&addr->ss, &un, sizeof(un));
	return 0;
}

static int check_export(struct dst_handle *handle, const struct parts *parts, bool listening,
			struct dst_addr *addr)
{
	const char *name = parts->export_name ? parts->export_name : "";
	int err;

	if (listening && !*name)
		return 0;
	if (listening)
		return bad_addr(handle, parts,
				"an address to listen on can't have an export name or a prefix length. Leave out the slash and what follows");
	if (!*name)
		return bad_addr(handle, parts, "the export is missing: '/EXPORT'");
	err = dsti_check_name(handle, "export", name, DST_EXPORT_NAME_MAX);
	if (!err)
		strcpy(addr->export_name, name);
	return err;
}

/*
 * Appends the interface of a link-local address. Uses its name, because the number may belong to
 * another interface after the next boot. Uses the number if the name has a character that would end
 * the host in an address.
 */
static void add_scope(const struct sockaddr_in6 *in6, char *host, size_t size)
{
	size_t len = strlen(host);
	char name[IF_NAMESIZE];

	if (IN6_IS_ADDR_LINKLOCAL(&in6->sin6_addr) && if_indextoname(in6->sin6_scope_id, name) &&
	    !strpbrk(name, "]?"))
		snprintf(host + len, size - len, "%%%s", name);
	else if (in6->sin6_scope_id)
		snprintf(host + len, size - len, "%%%u", in6->sin6_scope_id);
}

/* Appends "?key=" or "?name=" to addr->text, if needed. @host is the host in that text. */
static void add_query(struct dst_addr *addr, const char *host)
{
	size_t len = strlen(addr->text);
	char query[80] = "";

	if (addr->key[0])
		snprintf(query, sizeof(query), "?key=%s", addr->key);
	else if (addr->transport == DST_TRANSPORT_TLS && strcmp(addr->host, host))
		snprintf(query, sizeof(query), "?name=%s", addr->host);
	snprintf(addr->text + len, sizeof(addr->text) - len, "%s", query);
}

/* Sets addr->text from the other members. */
void dsti_make_text(struct dst_addr *addr)
{
	const char *slash = addr->export_name[0] ? "/" : "", *scheme = schemes[addr->transport];
	const struct sockaddr_in *in = (const void *)&addr->ss;
	const struct sockaddr_in6 *in6 = (const void *)&addr->ss;
	const struct sockaddr_vm *vm = (const void *)&addr->ss;
	const struct sockaddr_un *un = (const void *)&addr->ss;
	char host[sizeof(addr->host)] = "";

	switch (addr->resolve ? AF_UNSPEC : addr->ss.ss_family) {
	case AF_UNSPEC:
		strcpy(host, addr->host);
		/* The port is at the same place in both families. */
		snprintf(addr->text, sizeof(addr->text), "%s://%s:%u%s%s", scheme, host,
			 ntohs(in->sin_port), slash, addr->export_name);
		break;
	case AF_INET:
		inet_ntop(AF_INET, &in->sin_addr, host, sizeof(host));
		snprintf(addr->text, sizeof(addr->text), "%s://%s:%u%s%s", scheme, host,
			 ntohs(in->sin_port), slash, addr->export_name);
		break;
	case AF_INET6:
		inet_ntop(AF_INET6, &in6->sin6_addr, host, INET6_ADDRSTRLEN);
		add_scope(in6, host, sizeof(host));
		snprintf(addr->text, sizeof(addr->text), "%s://[%s]:%u%s%s", scheme, host,
			 ntohs(in6->sin6_port), slash, addr->export_name);
		break;
	case AF_VSOCK:
		snprintf(host, sizeof(host), vm->svm_cid == VMADDR_CID_ANY ? "any" : "%u",
			 vm->svm_cid);
		snprintf(addr->text, sizeof(addr->text), "dst+vsock://%s:%u%s%s", host,
			 vm->svm_port, slash, addr->export_name);
		break;
	default:
		snprintf(addr->text, sizeof(addr->text), "dst+unix:///%s?socket=%.107s",
			 addr->export_name, un->sun_path);
	}
	add_query(addr, host);
}

static int parse(struct dst_handle *handle, char *copy, struct parts *parts, bool listening,
		 struct dst_addr *addr)
{
	char *rest = strstr(copy, "://");
	size_t i = 0;
	int err;

	if (rest)
		*rest = '\0';
	while (i < ARRAY_SIZE(schemes) && strcmp(copy, schemes[i]))
		i++;
	if (!rest || i == ARRAY_SIZE(schemes))
		return bad_addr(handle, parts,
				"it does not begin with dst://, dst+tls://, dst+mptcp://, dst+unix:// or dst+vsock://");
	addr->transport = (enum dst_transport)i;
	err = split(handle, rest + 3, parts);
	if (!err)
		err = check_export(handle, parts, listening, addr);
	if (!err && parts->query && addr->transport != DST_TRANSPORT_UNIX)
		err = parse_query(handle, parts, listening, addr);
	if (err)
		return err;
	if (addr->transport == DST_TRANSPORT_TLS)
		return parse_tls(handle, parts, listening, addr);
	if (addr->transport == DST_TRANSPORT_UNIX)
		return parse_unix(handle, parts, addr);
	if (addr->transport == DST_TRANSPORT_VSOCK)
		return parse_vsock(handle, parts, listening, addr);
	return parse_tcp(handle, parts, listening, addr);
}

int dst_addr__parse(struct dst_handle *handle, const char *text, unsigned int flags,
		    struct dst_addr **addrp)
{
	struct dst_addr *addr = calloc(1, sizeof(*addr));
	struct parts parts = { .text = text };
	char *copy = strdup(text);
	int err;

	if (flags & ~(unsigned int)DST_ADDR_LISTEN)
		err = dsti_error(handle, -EINVAL,
				 "unknown address flags");
	else if (!addr || !copy)
		err = dsti_error(handle, -ENOMEM, "out of memory");
	else
		err = parse(handle, copy, &parts, flags & DST_ADDR_LISTEN, addr);
	free(copy);
	if (err || !addr) {
		free(addr);
		return err;
	}
	dsti_make_text(addr);
	*addrp = addr;
	return 0;
}

/* Parses an address to listen on: a URI, or only a host. */
int dsti_parse_listen(struct dst_handle *handle, const char *text, struct dst_addr **addr)
{
	struct in6_addr unused;
	char uri[128];

	if (strstr(text, "://"))
		return dst_addr__parse(handle, text, DST_ADDR_LISTEN, addr);
	snprintf(uri, sizeof(uri),
		 inet_pton(AF_INET6, text, &unused) == 1 ? "dst://[%s]" : "dst://%s", text);
	return dst_addr__parse(handle, uri, DST_ADDR_LISTEN, addr);
}

int dst_addr__from_sockaddr(struct dst_handle *handle, const struct sockaddr *sa, size_t len,
			    const char *export_name, struct dst_addr **addrp)
{
	static const struct {
		sa_family_t family;
		enum dst_transport transport;
		size_t min;
	} known[] = {
		{ AF_INET, DST_TRANSPORT_TCP, sizeof(struct sockaddr_in) },
		{ AF_INET6, DST_TRANSPORT_TCP, sizeof(struct sockaddr_in6) },
		{ AF_UNIX, DST_TRANSPORT_UNIX, offsetof(struct sockaddr_un, sun_path) + 1 },
		{ AF_VSOCK, DST_TRANSPORT_VSOCK, sizeof(struct sockaddr_vm) },
	};
	struct dst_addr *addr;
	size_t i;

	if (export_name && *export_name &&
	    dsti_check_name(handle, "export", export_name, DST_EXPORT_NAME_MAX))
		return -EINVAL;
	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (len >= sizeof(sa->sa_family) && sa->sa_family == known[i].family)
			break;
	if (i == ARRAY_SIZE(known) || len < known[i].min || len > sizeof(addr->ss))
		return dsti_error(handle, -EAFNOSUPPORT,
				  "unknown address family");
	addr = calloc(1, sizeof(*addr));
	if (!addr)
		return dsti_error(handle, -ENOMEM, "out of memory");
	addr->transport = known[i].transport;
	addr->len = (socklen_t)len;
	memcpy(&addr->ss, sa, len);
	if (export_name)
		strcpy(addr->export_name, export_name);
	dsti_make_text(addr);
	*addrp = addr;
	return 0;
}

void dst_addr__free(struct dst_addr *addr)
{
	free(addr);
}

enum dst_transport dst_addr__transport(const struct dst_addr *addr)
{
	return addr->transport;
}

const char *dst_addr__export(const struct dst_addr *addr)
{
	return addr->export_name;
}

const struct sockaddr *dst_addr__sockaddr(const struct dst_addr *addr, size_t *len)
{
	*len = addr->len;
	return (const struct sockaddr *)&addr->ss;
}

const char *dst_addr__text(const struct dst_addr *addr)
{
	return addr->text;
}

int dst_size__parse(const char *text, uint64_t *bytes)
{
	struct dsti_size size;

	if (dsti_size_parse(text, &size))
		return size.too_large ? -ERANGE : -EINVAL;
	*bytes = size.bytes;
	return 0;
}
