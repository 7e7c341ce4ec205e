// SPDX-License-Identifier: GPL-2.0
/*
 * Asks the processes of dst-serve about their exports: see common/control.h. Any user can start
 * one. So an answer is limited in time and size, and no path in it is ever opened.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/control.h"
#include "disk/disk.h"
#include "lib/name.h"

#define MAX_ANSWER	(16 << 20)
#define ALL_MS		(5 * PROMPT_MS)	/* for the lists of all processes */

static int connect_to(const char *name)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	size_t len = offsetof(struct sockaddr_un, sun_path) + 1;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	len += (size_t)snprintf(addr.sun_path + 1, sizeof(addr.sun_path) - 1, "%.64s", name);
	if (fd < 0 || !connect(fd, (void *)&addr, (socklen_t)len))
		return fd;
	close(fd);
	return -1;
}

/* Returns false if the answer is not complete at @end_ms. 0 means no limit. */
static bool read_answer(int fd, FILE *out, int64_t end_ms)
{
	struct pollfd pfd = { .fd = fd, .events = POLLIN };
	char buf[1 << 15];
	ssize_t len = 1;

	while (len > 0 && ftell(out) < MAX_ANSWER) {
		int64_t left = end_ms - now_ms();

		if ((end_ms && left <= 0) || poll(&pfd, 1, end_ms ? (int)left : -1) <= 0)
			return false;
		len = read(fd, buf, sizeof(buf));
		fwrite(buf, 1, len > 0 ? (size_t)len : 0, out);
	}
	return true;
}

/* Returns the answer, which the caller frees; NULL if there is none in time. */
static char *ask(const char *socket_name, const char *verb, const char *export, int64_t end_ms,
		 size_t *len)
{
	int fd = connect_to(socket_name);
	char *answer = NULL, line[96];
	FILE *out = fd < 0 ? NULL : open_memstream(&answer, len);
	bool whole = false;

	snprintf(line, sizeof(line), "%s %s\n", verb, export);
	if (out) {
		send(fd, line, strlen(line), MSG_NOSIGNAL);
		whole = read_answer(fd, out, end_ms);
		fclose(out);
	}
	if (fd >= 0)
		close(fd);
	if (whole)
		return answer;
	free(answer);
	return NULL;
}

/* The texts reach terminals and the metrics. */
static void replace_control_characters(json_t *json)
{
	char *text = json_is_string(json) ? strdup(json_string_value(json)) : NULL, *at;
	void *member;
	size_t i;

	for (at = text; at && *at; at++)
		if (*at < ' ' && *at >= 0)
			*at = '?';
	if (text)
		json_string_set(json, text);
	free(text);
	for (i = 0; i < json_array_size(json); i++)
		replace_control_characters(json_array_get(json, i));
	for (member = json_object_iter(json); member; member = json_object_iter_next(json, member))
		replace_control_characters(json_object_iter_value(member));
}

static json_t *parse_answer(char *answer, size_t len)
{
	json_t *json = answer ? json_loadb(answer, len, 0, NULL) : NULL;

	free(answer);
	replace_control_characters(json);
	return json;
}

static void add_exports(json_t *all, const char *socket_name, const char *only, int64_t end_ms)
{
	int64_t soon = now_ms() + PROMPT_MS;
	size_t len = 0, i;
	char *answer = ask(socket_name, "list", "", soon < end_ms ? soon : end_ms, &len);
	json_t *list, *export;

	if (!answer && now_ms() >= soon)
		warn("warning: a dst-serve does not answer: its exports are left out");
	list = parse_answer(answer, len);
	for (i = 0; (export = json_array_get(list, i)); i++) {
		if (!dstb_name_len(json_text(export, "name"), DST_EXPORT_NAME_MAX + 1) ||
		    (only && !json_is(export, "name", only)))
			continue;
		json_object_set_new(export, "target", json_string("dst-serve"));
		json_object_set_new(export, "socket", text_json(socket_name));
		json_object_set_new(export, "failed", json_boolean(*json_text(export, "error")));
		json_array_append(all, export);
	}
	json_decref(list);
}

/* Returns an array of the exports of all dst-serve, with their sessions. @name may select some. */
json_t *served_exports(const char *name)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	int64_t end_ms = now_ms() + ALL_MS;
	json_t *all = json_array();
	char row[256], path[64];

	/* The flags 00010000 mark a socket that listens. */
	while (sockets && fgets(row, sizeof(row), sockets))
		if (sscanf(row, "%*s %*s %*s 00010000 %*s %*s %*s @%63s", path) == 1 &&
		    !strncmp(path, CONTROL_PREFIX, strlen(CONTROL_PREFIX)))
			add_exports(all, path, name, end_ms);
	if (sockets)
		fclose(sockets);
	return all;
}

bool is_served(const json_t *export)
{
	return json_is(export, "target", "dst-serve");
}

/*
 * Lets dst-serve suspend, resume or remove an export, and waits for that. Returns an exit status.
 */
int served_change(const json_t *export, const char *verb)
{
	const char *name = json_text(export, "name");
	size_t len = 0;
	char *answer = ask(json_text(export, "socket"), verb, name, 0, &len);
	json_t *result = parse_answer(answer, len);
	int err = (int)json_number(result, "errno"), status = 0;

	if (!result)
		status = refuse("the dst-serve of export %s has ended meanwhile", name);
	else if (err)
		status = refuse_with(strerrorname_np(err) ? err : EIO, "%s",
				     json_text(result, "error"));
	json_decref(result);
	return status;
}

/* @where is the name of the socket, a blank, and the name of the export. */
static bool read_head(const char *where, void *reply)
{
	char socket_name[64] = "", name[DST_EXPORT_NAME_MAX + 1] = "", *head;
	struct glance *glance = reply;
	const char *why;
	size_t len = 0;

	if (sscanf(where, "%63s %63s", socket_name, name) != 2)
		return false;
	head = ask(socket_name, "head", name, 0, &len);
	glance->readable = head && len;
	glance->is_node = head && len == CONTROL_HEAD_BYTES &&
			  dstb_disk_pick(head, &glance->super, &why) == DSTB_DISK_VALID;
	free(head);
	return true;
}

/* Like glance_start(), for an export from served_exports(). */
void served_glance_start(struct probe *probe, const json_t *export)
{
	static struct glance reply;
	char where[128];

	snprintf(where, sizeof(where), "%s %s", json_text(export, "socket"),
		 json_text(export, "name"));
	probe_start(probe, where, read_head, &reply, sizeof(reply));
	probe->end_ms = now_ms() + PROMPT_MS;
}
