// SPDX-License-Identifier: GPL-2.0
/*
 * Runs programs that must outlive dstctl, unlike those of cli/child.c. If LVM is killed halfway, it
 * can leave a device suspended. So each program has its own session, and writes to files, not to
 * pipes.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pool/pool.h"

/* Returns 0 or a negative errno. */
static int spawn(struct program *program, const json_t *command, int input, int output)
{
	const char **argv = calloc(json_array_size(command) + 1, sizeof(*argv));
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attr;
	size_t i;
	int err;

	if (!argv)
		return -ENOMEM;
	for (i = 0; i < json_array_size(command); i++)
		argv[i] = word_at(command, i);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSID);
	posix_spawn_file_actions_init(&files);
	if (input < 0)
		posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	else
		posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&files, output < 0 ? program->files[0] : output,
					 STDOUT_FILENO);
	posix_spawn_file_actions_adddup2(&files, program->files[1], STDERR_FILENO);
	posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
	err = posix_spawnp(&program->pid, argv[0] ?: "", &files, &attr, (char **)argv, environ);
	posix_spawn_file_actions_destroy(&files);
	free(argv);
	return -err;
}

static const char *take_file(int fd)
{
	off_t size = lseek(fd, 0, SEEK_END);
	char *buf = size > 0 ? calloc((size_t)size + 1, 1) : NULL;
	const char *text = buf && pread(fd, buf, (size_t)size, 0) > 0 ? textf("%s", buf) : "";

	free(buf);
	close(fd);
	return text;
}

static void finish(struct program *program, int status)
{
	if (program->pid)
		close(program->ended);
	program->pid = 0;
	program->status = status;
	program->output = take_file(program->files[0]);
	program->errors = take_file(program->files[1]);
}

/* Starts @command. The files @input and @output may be -1. If that fails, it counts as ended. */
void program_start_with(struct program *program, const json_t *command, int input, int output)
{
	int err;

	signal(SIGCHLD, SIG_DFL);
	*program = (struct program){ 0 };
	program->files[0] = memfd_create("output", MFD_CLOEXEC);
	program->files[1] = memfd_create("errors", MFD_CLOEXEC);
	err = program->files[1] < 0 ? -errno : spawn(program, command, input, output);
	if (!err) {
		program->ended = (int)syscall(SYS_pidfd_open, program->pid, 0);
		return;
	}
	program->pid = 0;
	finish(program, EXIT_FAILURE);
	program->errors = textf("can't run %s: %s", word_at(command, 0), strerror(-err));
}

/* Like program_start_with(), with @socket as both input and output. */
void program_start(struct program *program, const json_t *command, int socket)
{
	program_start_with(program, command, socket, socket);
}

/* Returns true if the program ends within @ms. -1 means no limit. */
bool program_wait(struct program *program, int ms)
{
	struct pollfd ended = { .fd = program->ended, .events = POLLIN };
	int status = -1;

	if (!program->pid)
		return true;
	if (ms >= 0 && ended.fd >= 0 && poll(&ended, 1, ms) <= 0)
		return false;
	waitpid(program->pid, &status, 0);
	finish(program, WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE);
	return true;
}

/* Waits for up to @ms, and then gives the program up. One that reads a hung disk can't end. */
void program_end(struct program *program, int ms)
{
	if (program_wait(program, ms))
		return;
	kill(-program->pid, SIGKILL);
	finish(program, EXIT_FAILURE);
	program->errors = "it does not answer";
}

/* Returns the errors of a program that has ended, in one line without a full stop. */
const char *program_error(const struct program *program)
{
	const json_t *words = split(textf("%.1000s", program->errors), " \t\r\n");
	const char *text = json_string_value(kept(text_json(join(words, " ")))) ?: "";
	int len = (int)strlen(text);

	if (!len)
		return textf("it has ended without a message, with the exit status %d",
			     program->status);
	return textf("%.*s", len - (text[len - 1] == '.'), text);
}

/* Runs a program to its end. Returns its output, or NULL after an error message. */
const char *program_run(const json_t *command)
{
	struct program program;

	program_start(&program, command, -1);
	program_wait(&program, -1);
	if (!program.status)
		return program.output;
	refuse("%s has failed: %s", word_at(command, 0), program_error(&program));
	return NULL;
}
