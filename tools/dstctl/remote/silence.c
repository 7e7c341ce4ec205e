// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out quickly that a machine is dead. ssh must have a long timeout, because a busy sshd is
 * slow. But the kernel of a machine that runs answers a connection to its pool at once.
 */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "remote/remote.h"

#define ANSWER_MS	1500	/* for two SYN packets */
#define REMEMBER_MS	30000

/* Has the time of the probe for each silent address. It outlasts kept_release(). */
static json_t *silent;

/* Returns true if probe_addresses() has lately got no answer from dst://HOST:PORT. */
bool is_silent(const char *uri)
{
	const json_t *when = json_object_get(silent, uri);

	return when && now_ms() - json_integer_value(when) < REMEMBER_MS;
}

/* Returns a socket that connects, or -1 if nothing can be told. */
static int begin_connection(const char *uri)
{
	const struct addrinfo wanted = { .ai_socktype = SOCK_STREAM };
	const char *port = word_at(split(strrchr(uri, ':'), ":/"), 0);
	struct addrinfo *found;
	int fd, err = 0;

	if (!port || getaddrinfo(host_of(uri), port, &wanted, &found))
		return -1;
	fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) && errno != EINPROGRESS)
		err = errno;
	freeaddrinfo(found);
	if (fd >= 0 && !err)
		return fd;
	if (fd >= 0)
		close(fd);
	return -1;
}

/* A refusal is an answer, too. */
static bool answers_until(int fd, int64_t end)
{
	struct pollfd file = { .fd = fd, .events = POLLOUT };
	socklen_t len = sizeof(int);
	int64_t left = end - now_ms();
	int err = ETIMEDOUT;

	if (poll(&file, 1, left > 0 ? (int)left : 0) > 0)
		getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len);
	close(fd);
	return !err || err == ECONNREFUSED;
}

/* Connects to all @uris at once, for is_silent(). */
void probe_addresses(const json_t *uris)
{
	int64_t end = now_ms() + ANSWER_MS;
	int files[2 * MAX_MACHINES];
	const char *uri;
	size_t i;

	silent = silent ?: json_object();
	for (i = 0; i < 2 * MAX_MACHINES && (uri = word_at(uris, i)); i++)
		files[i] = is_silent(uri) ? -1 : begin_connection(uri);
	for (i = 0; i < 2 * MAX_MACHINES && (uri = word_at(uris, i)); i++)
		if (files[i] >= 0 && !answers_until(files[i], end))
			json_object_set_new(silent, uri, json_integer(now_ms()));
}
