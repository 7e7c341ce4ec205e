// SPDX-License-Identifier: GPL-2.0
/*
 * Asks the processes of dst-serve about their exports: see common/control.h. Any user can start
 * one. So all are asked at once, each user has limits, and no path in an answer is ever opened.
 */
#include <errno.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/control.h"
#include "common/text.h"
#include "disk/disk.h"
#include "lib/name.h"

#define MAX_ANSWER	(4 << 20)
#define MAX_SERVERS	512
#define USER_SHARE	32	/* processes, and exports, of a user who is not trusted */
#define RETRY_MS	10

/**
 * struct call - a request to one process
 * @socket:	the name of its socket
 * @fd:		the connection; -1 before it is made, and after the answer
 * @uid:	the user of the process, when connected
 * @ended:	no more will come
 * @answer:	what has come so far
 * @len:	bytes of @answer
 */
struct call {
	char socket[64];
	int fd;
	uid_t uid;
	bool ended;
	char *answer;
	size_t len;
};

static void end_call(struct call *call)
{
	if (call->fd >= 0)
		close(call->fd);
	call->fd = -1;
	call->ended = true;
}

/* Connects and sends @line. If the queue of the socket is full, the call stays as it was. */
static void start_call(struct call *call, const char *line)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	size_t len = offsetof(struct sockaddr_un, sun_path) + 1 + strlen(call->socket);
	socklen_t size = sizeof(struct ucred);
	struct ucred peer;
	bool full;

	strcpy(addr.sun_path + 1, call->socket);
	call->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (call->fd >= 0 && !connect(call->fd, (void *)&addr, (socklen_t)len) &&
	    !getsockopt(call->fd, SOL_SOCKET, SO_PEERCRED, &peer, &size)) {
		call->uid = peer.uid;
		send(call->fd, line, strlen(line), MSG_NOSIGNAL);
		return;
	}
	full = errno == EAGAIN;
	end_call(call);
	call->ended = !full;
}

static void read_more(struct call *call)
{
	char buf[1 << 15], *more = NULL;
	ssize_t len = read(call->fd, buf, sizeof(buf));

	if (len > 0 && call->len < MAX_ANSWER)
		more = realloc(call->answer, call->len + (size_t)len);
	if (!more) {
		end_call(call);
		return;
	}
	memcpy(more + call->len, buf, (size_t)len);
	call->answer = more;
	call->len += (size_t)len;
}

/* Waits for all answers, or until @end_ms; 0 means no limit. Returns false if one is missing. */
static bool finish_calls(struct call *calls, size_t nr, const char *line, int64_t end_ms)
{
	struct pollfd fds[MAX_SERVERS];
	size_t open, i;

	do {
		for (i = 0, open = 0; i < nr; i++) {
			if (!calls[i].ended && calls[i].fd < 0)
				start_call(&calls[i], line);
			fds[i] = (struct pollfd){ .fd = calls[i].fd, .events = POLLIN };
			open += !calls[i].ended;
		}
		if (open && poll(fds, nr, RETRY_MS) > 0)
			for (i = 0; i < nr; i++)
				if (fds[i].revents)
					read_more(&calls[i]);
	} while (open && (!end_ms || now_ms() < end_ms));
	for (i = 0; i < nr; i++)
		end_call(&calls[i]);
	return !open;
}

/* Returns the answer of one process, which the caller frees; or NULL. */
static char *ask(const char *socket_name, const char *verb, const char *export, size_t *len)
{
	struct call call = { .fd = -1 };
	char line[96];

	snprintf(call.socket, sizeof(call.socket), "%s", socket_name);
	snprintf(line, sizeof(line), "%s %s\n", verb, export);
	finish_calls(&call, 1, line, 0);
	*len = call.len;
	return call.answer;
}

/* Any user can send these texts, and they end up on terminals and in the metrics. */
static json_t *parse_answer(char *answer, size_t len)
{
	json_t *json = answer ? json_loadb(answer, len, 0, NULL) : NULL;

	free(answer);
	return clean_json(json, "");
}

/* Root, the caller, and the user of dst-serve.service. */
static bool is_trusted(uid_t uid)
{
	const struct passwd *service;

	if (!uid || uid == geteuid())
		return true;
	service = getpwnam("dst-serve");
	return service && service->pw_uid == uid;
}

/* Returns true if the user of call @last is not trusted, and has USER_SHARE earlier calls. */
static bool exceeds_share(const struct call *calls, size_t last)
{
	size_t count = 0, i;

	for (i = 0; i < last; i++)
		count += calls[i].uid == calls[last].uid;
	return count >= USER_SHARE && !is_trusted(calls[last].uid);
}

/* Reads the next socket of a dst-serve from /proc/net/unix. The flags say that it listens. */
static bool next_socket(FILE *sockets, char name[static 64])
{
	char row[256];

	while (sockets && fgets(row, sizeof(row), sockets))
		if (sscanf(row, "%*s %*s %*s 00010000 %*s %*s %*s @%63s", name) == 1 &&
		    !strncmp(name, CONTROL_PREFIX, strlen(CONTROL_PREFIX)))
			return true;
	return false;
}

/* Returns true if any dst-serve runs. This asks none. */
bool served_any(void)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	char name[64];
	bool found = next_socket(sockets, name);

	if (sockets)
		fclose(sockets);
	return found;
}

/* Begins a call to each process. Returns their number. */
static size_t call_all(struct call *calls, bool *complete)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	size_t nr = 0;

	while (nr < MAX_SERVERS) {
		/* The user is unknown until connect() succeeds. All such calls share one limit. */
		calls[nr] = (struct call){ .uid = (uid_t)-1 };
		if (!next_socket(sockets, calls[nr].socket))
			break;
		start_call(&calls[nr], "list\n");
		if (!exceeds_share(calls, nr)) {
			nr++;
			continue;
		}
		end_call(&calls[nr]);
		*complete = false;
	}
	if (sockets)
		fclose(sockets);
	return nr;
}

static size_t count_exports(const json_t *all, uid_t uid)
{
	size_t count = 0, i;

	for (i = 0; i < json_array_size(all); i++)
		count += json_number(json_array_get(all, i), "uid") == uid;
	return count;
}

/* Takes the answer of a call. Those of trusted users get to the front. */
static void add_exports(json_t *all, struct call *call, const char *only, bool *complete)
{
	json_t *list = parse_answer(call->answer, call->len), *export;
	bool trusted = json_array_size(list) && is_trusted(call->uid);
	size_t front = 0, i;

	for (i = 0; (export = json_array_get(list, i)); i++) {
		if (!dstb_name_len(json_text(export, "name"), DST_EXPORT_NAME_MAX + 1) ||
		    (only && !json_is(export, "name", only)))
			continue;
		if (!trusted && count_exports(all, call->uid) == USER_SHARE) {
			*complete = false;
			break;
		}
		json_object_set_new(export, "target", json_string("dst-serve"));
		json_object_set_new(export, "socket", text_json(call->socket));
		json_object_set_new(export, "uid", number_json(call->uid));
		json_object_set_new(export, "trusted", json_boolean(trusted));
		json_object_set_new(export, "failed", json_boolean(*json_text(export, "error")));
		json_array_insert(all, trusted ? front++ : json_array_size(all), export);
	}
	json_decref(list);
}

/* Returns an array of the exports of all dst-serve, with their sessions. @name may select some. */
json_t *served_exports(const char *name)
{
	static struct call calls[MAX_SERVERS];
	json_t *all = json_array();
	bool complete = true;
	size_t nr = call_all(calls, &complete), i;

	if (!finish_calls(calls, nr, "list\n", now_ms() + PROMPT_MS))
		warn("warning: a dst-serve does not answer: its exports are left out");
	for (i = 0; i < nr; i++)
		add_exports(all, &calls[i], name, &complete);
	if (!complete)
		warn("warning: a user has more than %d exports of dst-serve: the rest is left out",
		     USER_SHARE);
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
	char *answer = ask(json_text(export, "socket"), verb, name, &len);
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
	struct disk_start *disk_start = reply;
	const char *why;
	size_t len = 0;

	if (sscanf(where, "%63s %63s", socket_name, name) != 2)
		return false;
	head = ask(socket_name, "head", name, &len);
	disk_start->readable = head && len;
	if (head && len == CONTROL_HEAD_BYTES)
		disk_start_set_state(disk_start, dstb_disk_pick(head, &disk_start->super, &why));
	free(head);
	return true;
}

/* Like disk_start_read(), for an export from served_exports(). */
void served_disk_start_read(struct probe *probe, const json_t *export)
{
	static struct disk_start reply;
	char where[128];

	snprintf(where, sizeof(where), "%s %s", json_text(export, "socket"),
		 json_text(export, "name"));
	probe_start(probe, where, read_head, &reply, sizeof(reply));
	probe->end_ms = now_ms() + PROMPT_MS;
}
