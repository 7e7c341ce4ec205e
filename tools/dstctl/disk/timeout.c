// SPDX-License-Identifier: GPL-2.0
/*
 * Reads devices that may not reply, such as a volume without a quorum, or a suspended volume. A
 * process that reads such a device can't be killed. So a child process reads it, and dstctl goes on
 * without the child after a timeout.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include "disk/disk.h"

/*
 * A disk that sleeps needs up to half of this time. Each device without an answer halves the time
 * for the next ones.
 */
#define PROBE_TIMEOUT_MS	20000
#define PROBE_MIN_MS	1000

/*
 * Runs in the child. Closes all inherited files, because another process may wait for the end of a
 * pipe.
 */
static int write_reply(int out, const char *path, probe_fn probe, void *reply, size_t size)
{
	const char *at = reply;
	size_t left;
	ssize_t len;

	if (close_range(0, (unsigned int)out - 1, 0) || close_range((unsigned int)out + 1, ~0U, 0))
		return EXIT_FAILURE;
	left = probe(path, reply) ? size : 0;
	for (; left; left -= (size_t)len, at += len) {
		len = write(out, at, left);
		if (len <= 0)
			break;
	}
	return left ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* Reads the answer of the child. Returns its length, or -ETIME after a timeout. */
static ssize_t read_reply(int in, char *reply, size_t size, int timeout_ms)
{
	struct pollfd wait = { .fd = in, .events = POLLIN };
	int64_t end = now_ms() + timeout_ms, left;
	size_t have = 0;
	ssize_t len;

	while (have < size) {
		left = end - now_ms();
		if (left <= 0)
			return -ETIME;
		if (poll(&wait, 1, (int)left) <= 0)
			continue;
		len = read(in, reply + have, size - have);
		if (len <= 0)
			break;
		have += (size_t)len;
	}
	return (ssize_t)have;
}

/*
 * Calls @probe for a block device in a child process. @probe fills in @reply, and returns true
 * if there is one. Returns the result of @probe. If the device does not answer in time, prints a
 * warning and returns false.
 */
bool probe_with_timeout(const char *path, probe_fn probe, void *reply, size_t size)
{
	static int timeout_ms = PROBE_TIMEOUT_MS;
	ssize_t have = 0;
	pid_t child = -1;
	int ends[2];

	if (!pipe(ends)) {
		child = fork();
		if (!child)
			_exit(write_reply(ends[1], path, probe, reply, size));
		close(ends[1]);
		if (child > 0)
			have = read_reply(ends[0], reply, size, timeout_ms);
		close(ends[0]);
	}
	if (child < 0)
		warn("warning: can't read %s: %s: it is left out", path, strerror(errno));
	if (have == -ETIME) {
		warn("warning: %s did not answer in %d seconds: it is left out", path,
		     timeout_ms / 1000);
		timeout_ms = timeout_ms / 2 > PROBE_MIN_MS ? timeout_ms / 2 : PROBE_MIN_MS;
		kill(child, SIGKILL);
	} else if (child > 0) {
		waitpid(child, NULL, 0);
	}
	return have == (ssize_t)size;
}

/*
 * Returns true if the device is an unused node. If an export uses the device, the node is
 * export:NAME instead.
 */
static bool is_node(const char *path, void *super)
{
	return disk_read_super(path, super) == DSTB_DISK_VALID && !disk_is_busy(path) &&
	       !disk_is_md_member(path);
}

/*
 * Returns the superblock of an unused block device, or NULL. The caller frees it. Prints a warning
 * if the device does not answer.
 */
struct dstb_super *probe_unused_node(const char *path)
{
	struct dstb_super *super = malloc(sizeof(*super));

	if (super && probe_with_timeout(path, is_node, super, sizeof(*super)))
		return super;
	free(super);
	return NULL;
}
