// SPDX-License-Identifier: GPL-2.0
/*
 * Answers dstctl. common/control.h describes the requests.
 */
#include <stdlib.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/control.h"
#include "serve.h"

#define MAX_CLIENTS	64

struct client {
	struct list_head list;
	struct watch watch;
	char line[96];
	size_t have;			/* bytes in @line */
	const char *name;		/* of the export, in @line. Set when the line is complete */
	bool begun;			/* the request is under way */
	u64 losses;			/* of the export, when it began */
	char *answer;			/* NULL until it is known */
	size_t len, sent;		/* bytes of @answer */
};

static struct list_head clients = { &clients, &clients };
static struct watch control_socket;

/* Takes @answer. Without one, the client gets nothing. */
static void finish(struct client *client, char *answer, size_t len)
{
	client->answer = answer;
	client->len = len;
	watch_set(&client->watch, EPOLLOUT);
}

static void finish_json(struct client *client, json_t *json)
{
	char *text = json_dumps(json, JSON_COMPACT);

	json_decref(json);
	finish(client, text, text ? strlen(text) : 0);
}

/* @format has one %s, for the name of the export. */
static void refuse(struct client *client, int err, const char *format)
{
	finish_json(client, json_pack("{s:o, s:i}", "error", json_sprintf(format, client->name),
				      "errno", err));
}

/* ---- the first bytes of an export. A disk that hangs gets only one such read ---- */

static void read_head(struct job *job, u32 thread)
{
	struct export *exp = container_of(job, struct export, head.job);
	struct dstb_wire_msg read = {
		.op = DST_WIRE_READ,
		.length = (u32)min(exp->store.limits.size << 9, (u64)CONTROL_HEAD_BYTES),
	};

	exp->head.bytes = store_execute(&exp->store, &read, exp->head.data, thread) ? 0 :
		read.length;
}

static void head_done(struct job *job)
{
	container_of(job, struct head, job)->busy = false;
	loop_changed();
}

static void step_head(struct client *client, struct export *exp)
{
	struct head *head = &exp->head;
	char *copy;

	if (!head->data && export_is_open(exp)) {
		head->data = store_alloc(&exp->store, CONTROL_HEAD_BYTES);
		head->job = (struct job) { .run = read_head, .done = head_done };
		head->busy = head->data;
		if (head->busy)
			workers_add(exp->workers, GROUP_OTHER, &head->job);
		workers_start(exp->workers);
	}
	if (head->busy)
		return;
	copy = head->data ? malloc(CONTROL_HEAD_BYTES) : NULL;
	if (copy)
		memcpy(copy, head->data, head->bytes);
	finish(client, copy, copy ? head->bytes : 0);
}

/* ---- changes ---- */

static void set_goal(struct client *client, struct export *exp, enum goal goal)
{
	exp->goal = goal;
	client->begun = true;
	client->losses = exp->losses;
	loop_changed();
}

static void step_suspend(struct client *client, struct export *exp)
{
	if (!client->begun && exp->goal != GOAL_SERVE)
		refuse(client, EALREADY, "export '%s' is suspended already");
	else if (!client->begun)
		set_goal(client, exp, GOAL_SUSPEND);
	else if (exp->goal == GOAL_SERVE)
		refuse(client, ECANCELED, "export '%s' was resumed meanwhile");
	else if (exp->losses != client->losses)
		refuse(client, EIO, "export '%s' is suspended, but can't be flushed");
	else if (exp->step == STEP_CLOSED || (exp->step == STEP_IDLE && !exp->store.lost))
		finish_json(client, json_object());
}

static void step_resume(struct client *client, struct export *exp)
{
	if (!client->begun && exp->goal != GOAL_SUSPEND)
		refuse(client, EALREADY, exp->goal == GOAL_SERVE ? "export '%s' is not suspended" :
								   "export '%s' is being removed");
	else if (!client->begun)
		set_goal(client, exp, GOAL_SERVE);
	else if (exp->goal != GOAL_SERVE || exp->step == STEP_SERVING || *export_error(exp))
		finish_json(client, json_object());
}

static void step_request(struct client *client)
{
	struct export *exp = export_find(client->name);
	bool removes = !strcmp(client->line, "remove");

	if (!strcmp(client->line, "list"))
		finish_json(client, exports_json());
	else if (removes && client->begun && exp && exp->goal == GOAL_DROP)
		return;
	else if (removes && client->begun)
		finish_json(client, json_object());
	else if (!exp || exp->goal == GOAL_DROP)
		refuse(client, ENOENT,
		       client->begun ? "export '%s' was removed meanwhile" :
		       "no export named '%s'");
	else if (removes)
		set_goal(client, exp, GOAL_DROP);
	else if (!strcmp(client->line, "head"))
		step_head(client, exp);
	else if (!strcmp(client->line, "suspend"))
		step_suspend(client, exp);
	else if (!strcmp(client->line, "resume"))
		step_resume(client, exp);
	else
		refuse(client, EINVAL, "dst-serve does not know this request about export '%s'");
}

/* ---- the sockets ---- */

/* Returns false if the client has gone. */
static bool receive(struct client *client)
{
	size_t room = sizeof(client->line) - 1 - client->have;
	ssize_t got = recv(client->watch.fd, client->line + client->have, room, 0);
	char *end;

	if (got <= 0 || client->name)
		return false;
	client->have += (size_t)got;
	end = strchr(client->line, '\n');
	if (!end)
		return true;
	*end = '\0';
	end = strchrnul(client->line, ' ');
	client->name = end + !!*end;
	*end = '\0';
	return true;
}

/* Returns false when all is sent, or the client has gone. */
static bool send_answer(struct client *client)
{
	ssize_t sent;

	if (client->sent == client->len)
		return false;
	sent = send(client->watch.fd, client->answer + client->sent, client->len - client->sent,
		    MSG_NOSIGNAL);
	client->sent += (size_t)max_t(ssize_t, sent, 0);
	return sent >= 0 ? client->sent < client->len : errno == EAGAIN;
}

static void client_ready(struct watch *watch, u32 events)
{
	struct client *client = container_of(watch, struct client, watch);

	if (!(watch->events & EPOLLOUT ? send_answer(client) : receive(client)))
		watch_close(watch);
	loop_changed();
}

static bool is_trusted(int fd)
{
	socklen_t len = sizeof(struct ucred);
	struct ucred peer;

	return !getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) &&
	       (!peer.uid || peer.uid == geteuid());
}

/* The socket is edge-triggered, so that a lack of files does not make the loop spin. */
static void control_socket_ready(struct watch *watch, u32 events)
{
	struct client *client;
	int fd;

	while ((fd = accept4(watch->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0) {
		client = is_trusted(fd) && list_count_nodes(&clients) < MAX_CLIENTS ?
			 calloc(1, sizeof(*client)) : NULL;
		if (!client) {
			/* Any user can connect without end. Let the other events have a turn. */
			close(fd);
			watch_set(watch, EPOLLET);
			watch_set(watch, EPOLLIN | EPOLLET);
			return;
		}
		list_add_tail(&client->list, &clients);
		watch_add(&client->watch, fd, EPOLLIN, client_ready);
	}
}

bool control_init(char *error)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	size_t len = offsetof(struct sockaddr_un, sun_path) + 1;

	len += (size_t)snprintf(addr.sun_path + 1, sizeof(addr.sun_path) - 1,
				CONTROL_PREFIX "%016jx",
				(uintmax_t)get_random_u64());
	if (!watch_add(&control_socket, fd, EPOLLIN | EPOLLET, control_socket_ready) ||
	    bind(control_socket.fd, (void *)&addr, (socklen_t)len) ||
	    listen(control_socket.fd, MAX_CLIENTS))
		return fail(error, "can't make the socket for dstctl: %s", strerror(errno));
	return true;
}

void control_step(void)
{
	struct client *client, *next;
	struct export *exp;

	list_for_each_entry_safe(client, next, &clients, list) {
		if (client->watch.fd >= 0 && client->name && client->watch.events == EPOLLIN)
			step_request(client);
		/* The process may end after this pass. */
		if (client->watch.fd >= 0 && client->watch.events == EPOLLOUT &&
		    !send_answer(client))
			watch_close(&client->watch);
		if (client->watch.fd >= 0)
			continue;
		list_del(&client->list);
		free(client->answer);
		free(client);
	}
	list_for_each_entry(exp, &exports, list) {
		if (exp->head.busy)
			continue;
		free(exp->head.data);
		exp->head.data = NULL;
	}
}
