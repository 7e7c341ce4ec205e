// SPDX-License-Identifier: GPL-2.0
/*
 * Runs functions in child processes, many at once, and collects what they write. Threads would not
 * do: a thread that reads a device without an answer keeps its process from ending.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"

#define MANY_CHILDREN	32
#define THIN_OUT_MS	2

/* The children that run, and the pipe of each at the same index. */
static struct child **children;
static struct pollfd *pipes;
static size_t nr_children;

/* Children that were killed, and have not ended yet. */
static pid_t *killed;
static size_t nr_killed;

/* Without this, a command that runs for ever would collect zombies while a disk hangs. */
static void reap_killed(void)
{
	size_t i = nr_killed;

	while (i--)
		if (waitpid(killed[i], NULL, WNOHANG))
			killed[i] = killed[--nr_killed];
}

static void kill_child(pid_t pid)
{
	pid_t *more = realloc(killed, (nr_killed + 1) * sizeof(*killed));

	kill(pid, SIGKILL);
	if (!more)
		return;
	killed = more;
	killed[nr_killed++] = pid;
}

/* Makes room for one more child. The usual limit of 1024 open files is too low for all pipes. */
static bool make_room(void)
{
	struct rlimit limit;
	void *more;

	if (!nr_children && !getrlimit(RLIMIT_NOFILE, &limit)) {
		limit.rlim_cur = limit.rlim_max;
		setrlimit(RLIMIT_NOFILE, &limit);
	}
	more = reallocarray(children, nr_children + 1, sizeof(*children));
	if (!more)
		return false;
	children = more;
	more = reallocarray(pipes, nr_children + 1, sizeof(*pipes));
	if (more)
		pipes = more;
	return more;
}

/*
 * Runs in the child. Replaces or closes all inherited files, because another process may wait for
 * the end of a pipe.
 */
static int run_child(int out, int (*fn)(void *arg), void *arg)
{
	nr_children = 0;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	dup2(out, STDIN_FILENO);
	dup2(out, STDOUT_FILENO);
	dup2(out, STDERR_FILENO);
	return close_range(STDERR_FILENO + 1, ~0U, 0) ? EXIT_FAILURE : fn(arg);
}

/* Lets some children end if there are many. Those that hang delay the next one only a little. */
void children_thin_out(void)
{
	if (nr_children >= MANY_CHILDREN)
		children_wait(THIN_OUT_MS);
}

/*
 * Calls @fn in a new process. Its result is the exit status. @child is zeroed or was used before,
 * and must not move while it runs. Returns 0 or a negative errno.
 */
int child_start(struct child *child, int (*fn)(void *arg), void *arg)
{
	int ends[2], err;
	pid_t pid;

	child_free(child);
	reap_killed();
	if (!make_room() || pipe(ends))
		return -errno;
	/* If the caller of dstctl ignores this signal, the exit status would be lost. */
	signal(SIGCHLD, SIG_DFL);
	fflush(stdout);
	pid = fork();
	if (!pid)
		_exit(run_child(ends[1], fn, arg));
	err = -errno;
	close(ends[1]);
	if (pid < 0) {
		close(ends[0]);
		return err;
	}
	fcntl(ends[0], F_SETFL, O_NONBLOCK);
	child->pid = pid;
	children[nr_children] = child;
	pipes[nr_children++] = (struct pollfd){ .fd = ends[0], .events = POLLIN };
	return 0;
}

static void remove_child(size_t index)
{
	close(pipes[index].fd);
	children[index]->pid = 0;
	children[index] = children[--nr_children];
	pipes[index] = pipes[nr_children];
}

/* Returns true at the end of the output. Without memory, a part of the output is lost. */
static bool read_output(struct child *child, int fd)
{
	char buf[1 << 15], *more;
	ssize_t len;

	while ((len = read(fd, buf, sizeof(buf))) > 0) {
		more = realloc(child->output, child->len + (size_t)len);
		if (!more)
			continue;
		memcpy(more + child->len, buf, (size_t)len);
		child->output = more;
		child->len += (size_t)len;
	}
	return !len || errno != EAGAIN;
}

/* Waits until any child writes or ends, for at most @timeout_ms. -1 means no limit. */
void children_wait(int timeout_ms)
{
	size_t i = nr_children;
	int status;

	if (!i || poll(pipes, i, timeout_ms) <= 0)
		return;
	while (i--) {
		struct child *child = children[i];

		if (!pipes[i].revents || !read_output(child, pipes[i].fd))
			continue;
		child->status = -1;
		if (waitpid(child->pid, &status, 0) > 0 && WIFEXITED(status))
			child->status = WEXITSTATUS(status);
		remove_child(i);
	}
}

/* Frees the output. If the child still runs, kills it, but does not wait for its end. */
void child_free(struct child *child)
{
	size_t i;

	for (i = 0; child->pid && i < nr_children; i++) {
		if (children[i] != child)
			continue;
		kill_child(child->pid);
		remove_child(i);
	}
	free(child->output);
	*child = (struct child){ .status = -1 };
}
