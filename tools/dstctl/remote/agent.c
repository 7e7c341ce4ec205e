// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl pool serve: the agent of one command on one machine. It first says who it is. A request is
 * {"lock": "VOLUME..."}, where "" unlocks; {"run": [WORD...]} with a step (steps.c); or {"store":
 * CHANGES} for CLUSTER_FILE. Each reply has "status", "output" and "errors". key_agent.c has the
 * requests for keys.
 *
 * If the command is killed, the agent completes the step that runs, and only then unlocks the name.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "common/text.h"
#include "remote/remote.h"

/* The agent of a command whose machine has died keeps its lock for SILENCE_MS. */
#define LOCK_MS		(2 * SILENCE_MS)
#define RETRY_MS	200
#define MAX_LOCKS	2	/* a clone and its origin */

static void reply(int status, json_t *output, const char *errors)
{
	lines_send(STDOUT_FILENO,
		   kept(json_pack("{s:i, s:o?, s:o?}", "status", status, "output",
				  output, "errors", clean_string(errors, "\n"))));
}

/* For the module, each network namespace is a machine. */
static const char *machine_id(void)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	struct stat net = { 0 };
	char boot[37] = "";

	if (file && !fgets(boot, sizeof(boot), file))
		*boot = '\0';
	if (file)
		fclose(file);
	stat("/proc/self/ns/net", &net);
	return textf("%s/%ju", boot, (uintmax_t)net.st_ino);
}

/* A machine without CONFIG_FOLDER only gives commands, and keeps no hints and notes. */
static json_t *own_file(void)
{
	return path_exists(CONFIG_FOLDER) ? cluster_file_read() : NULL;
}

static void send_hello(void)
{
	const json_t *config = kept(load_json(POOL_FILE));
	struct utsname host;

	uname(&host);
	lines_send(STDOUT_FILENO,
		   kept(json_pack("{s:s, s:i, s:s, s:o*, s:s, s:s, s:O, s:O*}", "id", machine_id(),
				  "protocol", POOL_PROTOCOL, "release", dst_version(),
				  "host", json_string(host.nodename),
				  "pool", machine_pool_id(config),
				  "listen", json_text(config, "listen"),
				  "addresses", own_addresses(), "file", own_file())));
}

static void store(json_t *changes)
{
	const char *error = cluster_file_update(changes);

	reply(error ? EXIT_REFUSED : 0, NULL, error ?: "");
}

/* Returns the file of the lock, or -1 after a reply. */
static int lock_name(const char *volume)
{
	int64_t end = now_ms() + LOCK_MS;
	int fd;

	while ((fd = lock_file(textf("volume-%s", volume), false)) < 0) {
		if (errno != EWOULDBLOCK || now_ms() > end) {
			reply(EXIT_REFUSED, NULL,
			      textf("can't lock volume %s: %s", volume,
				    errno != EWOULDBLOCK ? strerror(errno) :
				    "another command or the timer works on it. Try again later"));
			return -1;
		}
		lines_send(STDOUT_FILENO, NULL);
		usleep(RETRY_MS * 1000);
	}
	return fd;
}

static void lock_names(const json_t *volumes)
{
	static int held[MAX_LOCKS];
	static size_t nr;

	while (nr)
		close(held[--nr]);
	for (; nr < MAX_LOCKS && nr < json_array_size(volumes); nr++) {
		held[nr] = lock_name(word_at(volumes, nr));
		if (held[nr] < 0)
			return;
	}
	/* Send the file again: the command that had the lock may have changed the notes. */
	lines_send(STDOUT_FILENO,
		   kept(json_pack("{s:i, s:O*}", "status", 0, "file", nr ? own_file() : NULL)));
}

/* With @text, the output is that for people, as one string. */
static void run(const struct context *ctx, json_t *command, bool text)
{
	json_t *all = WORDS("/proc/self/exe", text ? NULL : "--json");
	const char *why = why_no_step(ctx, command);
	struct program program;

	if (why) {
		reply(EXIT_REFUSED, NULL, textf("'dstctl pool serve' refuses this step: %s", why));
		return;
	}
	json_array_extend(all, command);
	program_start(&program, all, -1);
	while (!program_wait(&program, KEEPALIVE_MS))
		lines_send(STDOUT_FILENO, NULL);
	reply(program.status,
	      text ? clean_string(program.output, "\n") : json_loads(program.output, 0, NULL),
	      program.errors);
}

static void serve_key(const struct context *ctx, const json_t *request)
{
	json_t *output = kept(json_object());
	const char *error = key_serve(ctx, request, output);

	if (error)
		reply(EXIT_REFUSED, NULL, error);
	else
		reply(0, json_incref(output), "");
}

int pool_serve(struct context *ctx)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
	struct lines lines = { .fd = STDIN_FILENO };
	size_t count = kept_count();
	const char *asked = getenv("SSH_ORIGINAL_COMMAND");
	const json_t *request;

	/* The input of another command, such as a stream, must never be taken for requests. */
	if (asked && !strstr(asked, "dstctl pool serve"))
		return refuse_with(EPERM, "this ssh key allows only 'dstctl pool serve'. %s",
				   "Use another key for other commands");
	if (check_system_uuid())
		return EXIT_REFUSED;
	setenv(STEP_VARIABLE, "1", 1);
	send_hello();
	while (poll(&input, 1, SILENCE_MS) > 0 && lines_read(&lines)) {
		while ((request = lines_take(&lines))) {
			if (json_object_get(request, "lock"))
				lock_names(split(json_text(request, "lock"), " "));
			else if (json_object_get(request, "run"))
				run(ctx, json_object_get(request, "run"),
				    json_flag(request, "text"));
			else if (json_object_get(request, "store"))
				store(json_object_get(request, "store"));
			else if (json_object_get(request, "key"))
				serve_key(ctx, request);
			else
				reply(EXIT_USAGE, NULL, "the request is unknown, or not in UTF-8");
			kept_release(count);
		}
	}
	free(lines.buf);
	return 0;
}
