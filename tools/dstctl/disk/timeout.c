// SPDX-License-Identifier: GPL-2.0
/*
 * Reads devices that may not reply, such as a volume without a quorum, or without its nodes. A
 * process that reads such a device can't be killed. So a child process reads it, and dstctl goes on
 * without the child after a timeout.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "disk/disk.h"

/* A disk that sleeps needs up to half of this time. */
#define PROBE_TIMEOUT_MS	20000

struct call {
	const char *path;
	probe_fn fn;
	void *reply;
	size_t size;
};

/* Runs in the child. */
static int write_reply(void *arg)
{
	const struct call *call = arg;

	if (!call->fn(call->path, call->reply))
		return EXIT_FAILURE;
	return fwrite(call->reply, call->size, 1, stdout) != 1 || fflush(stdout);
}

/*
 * Calls @fn for a block device in a child process. @fn fills in its copy of @reply, and returns
 * true if there is a reply. @probe is zeroed. The caller frees its child with child_free().
 */
void probe_start(struct probe *probe, const char *path, probe_fn fn, void *reply, size_t size)
{
	struct call call = { path, fn, reply, size };
	int err = child_start(&probe->child, write_reply, &call);

	if (err)
		warn("warning: can't read %s: %s: it is left out", path, strerror(-err));
	probe->size = size;
	probe->end_ms = now_ms() + PROBE_TIMEOUT_MS;
}

/*
 * Returns how many milliseconds the device has left to answer, or -1 if the probe has ended. When
 * the time is up, this ends the probe and prints a warning.
 */
int probe_check(struct probe *probe, const char *path)
{
	int64_t left = probe->end_ms - now_ms();

	if (probe->child.pid && left <= 0)
		children_wait(0);
	if (!probe->child.pid)
		return -1;
	if (left > 0)
		return (int)left;
	warn("warning: %s did not answer in %d seconds: it is left out", path,
	     PROBE_TIMEOUT_MS / 1000);
	child_free(&probe->child);
	probe->timed_out = true;
	return -1;
}

/* Returns the reply, or NULL if there is none, or none yet. */
const void *probe_reply(const struct probe *probe)
{
	const struct child *child = &probe->child;

	return !child->pid && !child->status && child->len == probe->size ? child->output : NULL;
}

/* Like probe_start(), but waits. Returns true if it has filled in @reply. */
bool probe_with_timeout(const char *path, probe_fn fn, void *reply, size_t size)
{
	struct probe probe = { 0 };
	bool replied;
	int left;

	probe_start(&probe, path, fn, reply, size);
	while ((left = probe_check(&probe, path)) >= 0)
		children_wait(left);
	replied = probe_reply(&probe);
	if (replied)
		memcpy(reply, probe_reply(&probe), size);
	child_free(&probe.child);
	return replied;
}

static bool try_read(const char *path, void *readable)
{
	*(bool *)readable = disk_is_readable(path);
	return true;
}

/* Refuses a block device that hangs, before dstctl reads it itself. An error is an answer. */
int check_answers(const char *path)
{
	struct probe probe = { 0 };
	bool readable, hangs;
	int64_t left;

	if (!is_block(path))
		return 0;
	probe_start(&probe, path, try_read, &readable, sizeof(readable));
	while (probe.child.pid && (left = probe.end_ms - now_ms()) > 0)
		children_wait((int)left);
	hangs = probe.child.pid;
	child_free(&probe.child);
	if (!hangs)
		return 0;
	return refuse_with(ETIMEDOUT,
			   "%s did not answer in %d seconds, so nothing was changed. See the kernel's log",
			   path, PROBE_TIMEOUT_MS / 1000);
}
