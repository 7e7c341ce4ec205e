// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out quickly that a machine is dead. ssh must have a long timeout, because a busy sshd is
 * slow. But the kernel of a machine that runs answers a connection to its pool at once.
 */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "remote/remote.h"

#define ANSWER_MS	1500	/* for two SYN packets */
#define AGAIN_MS	200	/* for one, if a command has lately waited in vain */
#define POOL_FIRST_MS	100
#define FRESH_MS	5000	/* for so long, this command does not probe a dead machine again */
#define REMEMBER_MS	30000

/* Has the time of the probe for each silent address. It outlasts kept_release(). */
static json_t *silent;

static bool was_silent_within(const char *uri, int64_t ms)
{
	const json_t *when = json_object_get(silent, uri);

	return when && now_ms() - json_integer_value(when) < ms;
}

/* Returns true if probe_machines() has lately found the machine with this pool address dead. */
bool is_silent(const char *uri)
{
	return was_silent_within(uri, REMEMBER_MS);
}

bool needs_probe(const char *uri)
{
	return *uri && !was_silent_within(uri, FRESH_MS);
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

/* Waits for one of two connections, and closes those that have ended. A refusal is an answer. */
static bool answers_until(struct pollfd files[static 2], int64_t end)
{
	socklen_t len = sizeof(int);
	int err = ETIMEDOUT, i;

	while ((files[0].fd >= 0 || files[1].fd >= 0) &&
	       poll(files, 2, (int)MAX(end - now_ms(), 0)) > 0) {
		i = !files[0].revents;
		getsockopt(files[i].fd, SOL_SOCKET, SO_ERROR, &err, &len);
		close(files[i].fd);
		files[i].fd = -1;
		if (!err || err == ECONNREFUSED)
			return true;
	}
	return false;
}

/* The time of this file tells later commands when a machine was silent for all of ANSWER_MS. */
static const char *mark_of(const char *uri)
{
	return textf(LOCK_FOLDER "/silent-%08x", crc32c(0, uri, strlen(uri)));
}

static bool has_mark(const char *uri)
{
	struct stat st;

	return !stat(mark_of(uri), &st) && llabs(time(NULL) - st.st_mtime) < REMEMBER_MS / 1000;
}

static void note_result(const char *uri, bool is_dead, bool is_new)
{
	silent = silent ?: json_object();
	if (is_dead)
		json_object_set_new(silent, uri, json_integer(now_ms()));
	else
		json_object_del(silent, uri);
	if (!is_dead || is_new)
		unlink(mark_of(uri));
	if (is_dead && is_new)
		mknod(mark_of(uri), S_IFREG | 0600, 0);
}

/**
 * probe_machines() - connect to several machines at once, for is_silent()
 * @pools:	the address of the pool of each
 * @logins:	that of its sshd. Only a silent pool leads to a connection there, because sshd
 *		penalizes those that do not log in
 */
void probe_machines(const json_t *pools, const json_t *logins)
{
	size_t nr = MIN(json_array_size(pools), MAX_MACHINES), i;
	struct pollfd files[MAX_MACHINES][2];
	int64_t begin = now_ms();
	bool is_new, dead[MAX_MACHINES];

	for (i = 0; i < nr; i++) {
		files[i][0] = (struct pollfd){ begin_connection(word_at(pools, i)), POLLOUT, 0 };
		files[i][1] = (struct pollfd){ -1, POLLOUT, 0 };
		dead[i] = files[i][0].fd >= 0;
	}
	for (i = 0; i < nr; i++) {
		dead[i] = dead[i] && !answers_until(files[i], begin + POOL_FIRST_MS);
		files[i][1].fd = dead[i] ? begin_connection(word_at(logins, i)) : -1;
		dead[i] = files[i][1].fd >= 0;
	}
	for (i = 0; i < nr; i++) {
		is_new = !has_mark(word_at(pools, i));
		dead[i] = dead[i] &&
			  !answers_until(files[i], begin + (is_new ? ANSWER_MS : AGAIN_MS));
		note_result(word_at(pools, i), dead[i], is_new);
		close(files[i][0].fd);
		close(files[i][1].fd);
	}
}
