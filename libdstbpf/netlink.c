// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Sends requests over generic netlink with libmnl, and reads the answers and errors.
 */
#include <errno.h>
#include <linux/genetlink.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "netlink_gen.h"

#define REQUEST_SIZE	(192 * 1024)	/* 256 nodes with long paths need half of it */
#define RECEIVE_SIZE	(64 * 1024)
#define DUMP_TRIES	8

/* Sets @path to the names of the attributes that hold byte @at of @request, as in "node.weight". */
static void attr_path(const struct nlmsghdr *request, uint32_t at, char *path, size_t size)
{
	const struct genlmsghdr *genl = mnl_nlmsg_get_payload(request);
	const struct dsti_attr_name *known = dsti_attr_names(genl->cmd);
	const struct nlattr *attr = mnl_nlmsg_get_payload_offset(request, sizeof(*genl));
	const char *place = (const char *)request + at, *end = mnl_nlmsg_get_payload_tail(request);
	size_t len = 0;

	*path = '\0';
	while (known && len < size && mnl_attr_ok(attr, (int)(end - (const char *)attr))) {
		const char *next = (const char *)mnl_attr_next(attr);

		if (place >= next) {
			attr = (const void *)next;
			continue;
		}
		while (known->name && known->type != mnl_attr_get_type(attr))
			known++;
		if (!known->name)
			break;
		len += (size_t)snprintf(path + len, size - len, "%s%s", len ? "." : "",
					known->name);
		known = known->nested;
		if (place == (const char *)attr)
			break;
		end = next;
		attr = mnl_attr_get_payload(attr);
	}
}

/* An ACK truncates a long text, so prefer the full one from DST_CMD_MESSAGE. */
static const char *message_of(const struct dst_handle *handle, const struct nlattr **tb)
{
	return *handle->message ? handle->message : dsti_str(tb[NLMSGERR_ATTR_MSG]);
}

/* Returns true if @nlh has the whole text for the ACK that follows. */
static bool take_message(struct dst_handle *handle, const struct nlmsghdr *nlh)
{
	const struct genlmsghdr *genl = mnl_nlmsg_get_payload(nlh);
	const struct nlattr *tb[DST_A_EVENT_MAX + 1];

	if (nlh->nlmsg_type != handle->family || genl->cmd != DST_CMD_MESSAGE)
		return false;
	dsti_parse(tb, DST_A_EVENT_MAX, nlh);
	snprintf(handle->message, sizeof(handle->message), "%s", dsti_str(tb[DST_A_EVENT_REASON]));
	handle->message_advice = dsti_u32(tb[DST_A_EVENT_ADVICE]);
	return true;
}

/* Returns true if netlink itself has refused a command or an attribute that the module lacks. */
static bool is_unknown(const struct dst_handle *handle, int err, const struct nlattr **tb)
{
	if (err == -EOPNOTSUPP)
		return !tb[NLMSGERR_ATTR_MSG];
	return err == -EINVAL && tb[NLMSGERR_ATTR_OFFS] && !tb[NLMSGERR_ATTR_POLICY] &&
	       !*handle->message;
}

int dsti_module_lacks(struct dst_handle *handle, const char *what)
{
	return dsti_error(handle, -EOPNOTSUPP,
			  "%s needs a newer module: the one that runs has version %s, and this program has %s. An upgraded module runs after the next reboot",
			  what, dst_module_version(handle), DST_VERSION);
}

/*
 * @tb has the details of the error. The kernel's generic checks of a value add its policy. Their
 * message does not name the attribute, unlike the messages of the module.
 */
static int refusal(struct dst_handle *handle, int err, const struct nlmsghdr *request,
		   const struct nlattr **tb)
{
	const char *message = message_of(handle, tb);
	char path[64] = "";

	if (tb[NLMSGERR_ATTR_OFFS])
		attr_path(request, dsti_u32(tb[NLMSGERR_ATTR_OFFS]), path, sizeof(path));
	if (request->nlmsg_type != GENL_ID_CTRL && is_unknown(handle, err, tb))
		return dsti_module_lacks(handle, *path ? path : "this command");
	if (*path && tb[NLMSGERR_ATTR_POLICY])
		return dsti_error(handle, err, "%s: the kernel refuses its value (%s)", path,
				  message);
	if (*message) {
		dsti_error(handle, err, "%s", message);
		handle->advice = *handle->message ? handle->message_advice : DST_ADVICE_NONE;
		return err;
	}
	if (err == -EPERM)
		return dsti_error(handle, err, "this needs root privileges (%s)",
				  "CAP_NET_ADMIN and CAP_SYS_ADMIN");
	return dsti_error(handle, err, "the kernel refuses: %s", dsti_error_text(err));
}

/* Reads the result from the last message of an answer: NLMSG_ERROR or NLMSG_DONE. */
static int end_of_answer(struct dst_handle *handle, const struct nlmsghdr *request,
			 const struct nlmsghdr *nlh)
{
	size_t head = nlh->nlmsg_type == NLMSG_ERROR ? sizeof(struct nlmsgerr) : sizeof(int);
	const struct nlattr *attr, *tb[NLMSGERR_ATTR_MAX + 1] = { 0 };
	int err = 0;

	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(int))
		return 0;
	memcpy(&err, mnl_nlmsg_get_payload(nlh), sizeof(err));
	if (nlh->nlmsg_flags & NLM_F_ACK_TLVS && mnl_nlmsg_get_payload_len(nlh) >= head) {
		mnl_attr_for_each(attr, nlh, head)
			if (mnl_attr_get_type(attr) <= NLMSGERR_ATTR_MAX)
				tb[mnl_attr_get_type(attr)] = attr;
	}
	if (err < 0)
		return refusal(handle, err, request, tb);
	snprintf(handle->warning, sizeof(handle->warning), "%s", message_of(handle, tb));
	return 0;
}

static int keep(struct dst_handle *handle, struct dsti_answer *answer, const struct nlmsghdr *nlh)
{
	size_t len = MNL_ALIGN(nlh->nlmsg_len);

	if (answer->len + len > answer->size) {
		size_t size = (answer->len + len) * 2;
		char *buf = realloc(answer->buf, size);

		if (!buf)
			return dsti_error(handle, -ENOMEM, "out of memory");
		answer->buf = buf;
		answer->size = size;
	}
	memset(answer->buf + answer->len, 0, len);
	memcpy(answer->buf + answer->len, nlh, nlh->nlmsg_len);
	answer->len += len;
	return 0;
}

/* Reads one datagram of an answer. Returns 1 if more datagrams follow. */
static int take(struct dst_handle *handle, const struct nlmsghdr *request,
		struct dsti_answer *answer, const char *buf, int len)
{
	const struct nlmsghdr *nlh;
	int err;

	for (nlh = (const void *)buf; mnl_nlmsg_ok(nlh, len); nlh = mnl_nlmsg_next(nlh, &len)) {
		if (nlh->nlmsg_seq != request->nlmsg_seq)
			continue;
		if (answer && nlh->nlmsg_flags & NLM_F_DUMP_INTR)
			answer->disturbed = true;
		if (nlh->nlmsg_type == NLMSG_ERROR || nlh->nlmsg_type == NLMSG_DONE)
			return end_of_answer(handle, request, nlh);
		if (nlh->nlmsg_type < NLMSG_MIN_TYPE || take_message(handle, nlh) || !answer)
			continue;
		err = keep(handle, answer, nlh);
		if (err)
			return err;
	}
	return 1;
}

/*
 * The kernel queues its answer before the send returns. So the socket does not block, and EAGAIN
 * means that a signal has interrupted the request.
 */
static int try_request(struct dst_handle *handle, struct nlmsghdr *request,
		       struct dsti_answer *answer)
{
	char *buf = malloc(RECEIVE_SIZE);
	int err = 1;

	if (!buf)
		return dsti_error(handle, -ENOMEM, "out of memory");
	request->nlmsg_seq = ++handle->seq;
	handle->message[0] = '\0';
	if (answer) {
		answer->len = 0;
		answer->disturbed = false;
	}
	if (mnl_socket_sendto(handle->nl, request, request->nlmsg_len) < 0)
		err = dsti_error(handle, -errno, "can't send over netlink: %m");
	while (err == 1) {
		ssize_t len = mnl_socket_recvfrom(handle->nl, buf, RECEIVE_SIZE);

		if (len >= 0)
			err = take(handle, request, answer, buf, (int)len);
		else if (errno == EAGAIN)
			err = dsti_error(handle, -EINTR,
					 "a signal has interrupted the command, which may be half done. Look at the status, and repeat it");
		else
			err = dsti_error(handle, -errno, "can't receive over netlink: %m");
	}
	free(buf);
	return err;
}

/* Sends a request. Repeats a dump if objects were added or removed during it. */
static int send_request(struct dst_handle *handle, struct nlmsghdr *request,
			struct dsti_answer *answer)
{
	int tries = 0, err;

	do {
		err = try_request(handle, request, answer);
	} while (!err && answer && answer->disturbed && ++tries < DUMP_TRIES);
	return err;
}

/*
 * Called after -ENOENT. If the module was loaded again, its netlink family has a new number. Then
 * this repeats the request with the new number.
 */
static int call_on_new_socket(struct dst_handle *handle, struct nlmsghdr *request,
			      struct dsti_answer *answer)
{
	uint32_t advice = handle->advice;
	char error[sizeof(handle->error)];
	int err;

	strcpy(error, handle->error);
	err = dsti_find_family(handle);
	if (err)
		return err;
	if (handle->family == request->nlmsg_type) {
		dsti_error(handle, -ENOENT, "%s", error);
		handle->advice = advice;
		return -ENOENT;
	}
	request->nlmsg_type = handle->family;
	return send_request(handle, request, answer);
}

/* Sends a request and waits for the whole answer. Frees the request. */
int dsti_call(struct dst_handle *handle, struct nlmsghdr *request, struct dsti_answer *answer)
{
	int err = send_request(handle, request, answer);

	if (err == -ENOENT && request->nlmsg_type != GENL_ID_CTRL)
		err = call_on_new_socket(handle, request, answer);
	free(request);
	if (!err)
		handle->error[0] = '\0';
	return err;
}

static struct nlmsghdr *new_message(uint16_t type, uint8_t cmd, uint8_t version, uint16_t flags)
{
	struct genlmsghdr *genl;
	struct nlmsghdr *nlh = calloc(1, REQUEST_SIZE);

	if (!nlh)
		return NULL;
	mnl_nlmsg_put_header(nlh);
	nlh->nlmsg_type = type;
	nlh->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags;
	genl = mnl_nlmsg_put_extra_header(nlh, sizeof(*genl));
	genl->cmd = cmd;
	genl->version = version;
	return nlh;
}

static void parse_family(struct dst_handle *handle, const struct nlmsghdr *nlh)
{
	const struct nlattr *tb[CTRL_ATTR_MAX + 1], *group, *gt[CTRL_ATTR_MCAST_GRP_MAX + 1];

	dsti_parse(tb, CTRL_ATTR_MAX, nlh);
	if (tb[CTRL_ATTR_FAMILY_ID] && !mnl_attr_validate(tb[CTRL_ATTR_FAMILY_ID], MNL_TYPE_U16))
		handle->family = mnl_attr_get_u16(tb[CTRL_ATTR_FAMILY_ID]);
	if (!tb[CTRL_ATTR_MCAST_GROUPS])
		return;
	mnl_attr_for_each_nested(group, tb[CTRL_ATTR_MCAST_GROUPS]) {
		dsti_parse_nest(gt, CTRL_ATTR_MCAST_GRP_MAX, group);
		if (!strcmp(dsti_str(gt[CTRL_ATTR_MCAST_GRP_NAME]), DST_MCGRP_EVENTS))
			handle->group = dsti_u32(gt[CTRL_ATTR_MCAST_GRP_ID]);
	}
}

int dsti_find_family(struct dst_handle *handle)
{
	struct dsti_answer answer = { 0 };
	struct nlmsghdr *request = new_message(GENL_ID_CTRL, CTRL_CMD_GETFAMILY, 1, 0);
	int err;

	if (!request)
		return dsti_error(handle, -ENOMEM, "out of memory");
	mnl_attr_put_strz(request, CTRL_ATTR_FAMILY_NAME, DST_FAMILY_NAME);
	err = dsti_call(handle, request, &answer);
	if (!err && answer.len)
		parse_family(handle, (void *)answer.buf);
	free(answer.buf);
	if (err == -ENOENT || (!err && !handle->family))
		return dsti_error(handle, -ENODEV,
				  "the kernel module dstblk is not loaded (modprobe dstblk)");
	return err;
}

/* Opens the socket and looks up the family, if this was not done yet. */
int dsti_connect(struct dst_handle *handle)
{
	struct mnl_socket *nl;
	int err, on = 1;

	if (handle->nl)
		return 0;
	nl = mnl_socket_open2(NETLINK_GENERIC, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (!nl)
		return dsti_error(handle, -errno, "can't open a netlink socket: %m");
	if (mnl_socket_bind(nl, 0, MNL_SOCKET_AUTOPID) < 0) {
		err = dsti_error(handle, -errno, "can't bind a netlink socket: %m");
		mnl_socket_close(nl);
		return err;
	}
	mnl_socket_setsockopt(nl, NETLINK_EXT_ACK, &on, sizeof(on));
	mnl_socket_setsockopt(nl, NETLINK_CAP_ACK, &on, sizeof(on));
	mnl_socket_setsockopt(nl, NETLINK_GET_STRICT_CHK, &on, sizeof(on));
	handle->nl = nl;
	err = dsti_find_family(handle);
	if (err) {
		mnl_socket_close(nl);
		handle->nl = NULL;
	}
	return err;
}

/* Returns a new request, or NULL. @size gets the size of its buffer. */
struct nlmsghdr *dsti_request(struct dst_handle *handle, uint8_t cmd, uint16_t flags, size_t *size)
{
	struct nlmsghdr *nlh;

	if (dsti_connect(handle))
		return NULL;
	nlh = new_message(handle->family, cmd, DST_FAMILY_VERSION, flags);
	if (!nlh)
		dsti_error(handle, -ENOMEM, "out of memory");
	if (size)
		*size = REQUEST_SIZE;
	return nlh;
}

/* Sends a request with a name, and a flag if @flag is not 0. The answer has no data. */
int dsti_simple(struct dst_handle *handle, uint8_t cmd, uint16_t attr, const char *name,
		uint16_t flag)
{
	int err = dsti_connect(handle);
	struct nlmsghdr *nlh;

	if (err)
		return err;
	nlh = dsti_request(handle, cmd, 0, NULL);
	if (!nlh)
		return -ENOMEM;
	mnl_attr_put_strz(nlh, attr, name);
	if (flag)
		mnl_attr_put(nlh, flag, 0, NULL);
	return dsti_call(handle, nlh, NULL);
}

/**
 * dsti_call_each() - send a request, and call a function for each message of the answer
 * @handle:	the handle
 * @request:	the request, which this frees
 * @visit:	decodes the message into the pool, and calls the program's callback
 * @arg:	for @visit
 *
 * The whole answer is read first, so the callback may use the handle.
 *
 * Return: 0, what @visit returned, or a negative errno.
 */
int dsti_call_each(struct dst_handle *handle, struct nlmsghdr *request, dsti_visit_fn visit,
		   void *arg)
{
	struct dsti_answer answer = { 0 };
	int err = dsti_call(handle, request, &answer), len = (int)answer.len;
	const struct nlmsghdr *nlh = (void *)answer.buf;

	for (; !err && mnl_nlmsg_ok(nlh, len); nlh = mnl_nlmsg_next(nlh, &len)) {
		struct dsti_pool pool = { .handle = handle };

		err = visit(&pool, nlh, arg);
		dsti_pool_free(&pool);
	}
	free(answer.buf);
	return err;
}

/* Like dsti_call_each(), for a request about all objects (@dump) or one. @name may be NULL. */
int dsti_get(struct dst_handle *handle, uint8_t cmd, bool dump, uint16_t attr, const char *name,
	     dsti_visit_fn visit, void *arg)
{
	struct nlmsghdr *nlh = dsti_request(handle, cmd, dump ? NLM_F_DUMP : 0, NULL);

	if (!nlh)
		return -handle->err;
	if (name)
		mnl_attr_put_strz(nlh, attr, name);
	return dsti_call_each(handle, nlh, visit, arg);
}
