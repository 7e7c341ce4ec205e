// SPDX-License-Identifier: GPL-2.0
/*
 * The connection between a command and its agents: one JSON value in each line. Other lines are
 * skipped, such as the empty keepalive lines, and what a login shell prints.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "remote/remote.h"

#define READ_SIZE	65536

/* Sends @json, or a keepalive if it is NULL. The next read notices a broken connection. */
void lines_send(int fd, const json_t *json)
{
	char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;

	signal(SIGPIPE, SIG_IGN);
	/* JSON that is not UTF-8 can't be sent. Send {} then, which the other end refuses. */
	dprintf(fd, "\n%s\n", text ?: json ? "{}" : "");
	free(text);
}

/* Reads what has come. Returns false at the end of the connection. */
bool lines_read(struct lines *lines)
{
	char *more = realloc(lines->buf, lines->len + READ_SIZE);
	ssize_t len;

	if (!more)
		return false;
	lines->buf = more;
	len = read(lines->fd, more + lines->len, READ_SIZE);
	lines->len += len > 0 ? (size_t)len : 0;
	lines->heard_ms = now_ms();
	return len > 0;
}

/* Returns the next value, or NULL if none is complete. */
json_t *lines_take(struct lines *lines)
{
	json_t *json = NULL;
	char *end;

	while (!json && lines->len && (end = memchr(lines->buf, '\n', lines->len))) {
		json = json_loadb(lines->buf, (size_t)(end - lines->buf), 0, NULL);
		lines->len -= (size_t)(end + 1 - lines->buf);
		memmove(lines->buf, end + 1, lines->len);
	}
	return kept(json);
}
