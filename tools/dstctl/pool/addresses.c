// SPDX-License-Identifier: GPL-2.0
/*
 * The IP addresses of machines, as text.
 */
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

#define CONNECT_SECONDS	2

/* Returns the host of an address such as dst://192.0.2.1:7700/disk. Any other text stays. */
const char *host_of(const char *uri)
{
	char buf[MESSAGE_SIZE];
	const char *host = host_text(uri, buf);

	host += strncmp(host, "::ffff:", 7) ? 0 : 7;
	return textf("%.*s", (int)strcspn(host, "%"), host);
}

static void add_address(json_t *addresses, const struct sockaddr *address)
{
	const struct sockaddr_in6 *in6 = (const void *)address;
	const struct sockaddr_in *in = (const void *)address;
	char text[INET6_ADDRSTRLEN];

	if (in && inet_ntop(in->sin_family, in->sin_family == AF_INET ?
			    (const void *)&in->sin_addr : &in6->sin6_addr, text, sizeof(text)))
		json_array_extend(addresses, WORDS(text));
}

/* Returns the addresses of all interfaces of this machine. */
json_t *own_addresses(void)
{
	json_t *addresses = kept(json_array());
	struct ifaddrs *all = NULL, *one;

	for (one = getifaddrs(&all) ? NULL : all; one; one = one->ifa_next)
		add_address(addresses, one->ifa_addr);
	freeifaddrs(all);
	return addresses;
}

bool is_ip_address(const char *text)
{
	struct in6_addr unused;

	return inet_pton(AF_INET, text, &unused) == 1 || inet_pton(AF_INET6, text, &unused) == 1;
}

/* Returns true if a host name has this address. It may wait for a name server. */
bool resolves_to(const char *name, const char *address)
{
	json_t *addresses = kept(json_array());
	struct addrinfo *all, *one;

	if (getaddrinfo(name, NULL, NULL, &all))
		return false;
	for (one = all; one; one = one->ai_next)
		add_address(addresses, one->ai_addr);
	freeaddrinfo(all);
	return has_word(addresses, address);
}

/* Returns true if something listens at dst://HOST:PORT. Waits for up to CONNECT_SECONDS. */
bool accepts_connections(const char *uri)
{
	const struct addrinfo wanted = { .ai_socktype = SOCK_STREAM };
	const struct timeval limit = { .tv_sec = CONNECT_SECONDS };
	const char *port = word_at(split(strrchr(uri, ':'), ":/"), 0);
	struct addrinfo *found;
	bool accepts = false;
	int fd;

	if (!port || getaddrinfo(host_of(uri), port, &wanted, &found))
		return false;
	fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0) {
		accepts = !setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) &&
			  !connect(fd, found->ai_addr, found->ai_addrlen);
		close(fd);
	}
	freeaddrinfo(found);
	return accepts;
}
