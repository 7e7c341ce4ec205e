// SPDX-License-Identifier: GPL-2.0
/*
 * Each step is a request. Its verb is the command, and its data are the attributes. The verb 0
 * writes to all volumes instead.
 */
#include <fcntl.h>
#include <glob.h>
#include <libmnl/libmnl.h>
#include <linux/genetlink.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dst_netlink.h"
#include "fuzzer.h"

/* The options. */
#define DUMP	0x01
#define PATIENT	0x0e	/* with all of these bits, the request may compute to its end */
#define WAIT	0xf0	/* with all of these bits, the volume gets time to act */

static alignas(8) char buf[1 << 17];
static unsigned int obeyed[256];
static struct mnl_socket *sock;
static uint16_t family;

static struct nlmsghdr *request(uint16_t type, uint8_t cmd, uint16_t flags)
{
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buf);
	struct genlmsghdr *genl = mnl_nlmsg_put_extra_header(nlh, sizeof(*genl));

	nlh->nlmsg_type = type;
	nlh->nlmsg_flags = NLM_F_REQUEST | flags;
	*genl = (struct genlmsghdr) { .cmd = cmd, .version = 1 };
	return nlh;
}

static bool send_request(const struct nlmsghdr *nlh)
{
	return mnl_socket_sendto(sock, nlh, nlh->nlmsg_len) > 0;
}

/*
 * A trial of a petabyte would take the time of a thousand inputs. cover.c kills such a child, and
 * this returns false.
 */
static bool send_from_child(const struct nlmsghdr *nlh)
{
	pid_t child = vfork();
	int status = 0;

	if (!child)
		_exit(!send_request(nlh));
	MUST(child > 0 && waitpid(child, &status, 0) == child);
	MUST(!status || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
	return !status;
}

/* Returns true if the request has succeeded. Each sender that is not killed must get an answer. */
static bool talk(const struct nlmsghdr *nlh, bool patient, mnl_cb_t reply)
{
	int result = MNL_CB_OK;
	ssize_t len;

	if (patient)
		MUST(send_request(nlh));
	else if (!send_from_child(nlh))
		result = MNL_CB_ERROR;
	while (result > 0) {
		len = recv(mnl_socket_get_fd(sock), buf, sizeof(buf), MSG_DONTWAIT);
		MUST(len > 0);
		result = mnl_cb_run(buf, (size_t)len, 0, 0, reply, NULL);
	}
	while (recv(mnl_socket_get_fd(sock), buf, sizeof(buf), MSG_DONTWAIT) > 0)
		;
	return !result;
}

static int take_family(const struct nlmsghdr *nlh, void *arg)
{
	struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, sizeof(struct genlmsghdr))
		if (mnl_attr_get_type(attr) == CTRL_ATTR_FAMILY_ID)
			family = mnl_attr_get_u16(attr);
	return MNL_CB_OK;
}

static void begin(void)
{
	struct nlmsghdr *nlh;

	if (sock)
		return;
	sock = mnl_socket_open2(NETLINK_GENERIC, SOCK_CLOEXEC);
	MUST(sock && !mnl_socket_bind(sock, 0, MNL_SOCKET_AUTOPID));
	nlh = request(GENL_ID_CTRL, CTRL_CMD_GETFAMILY, NLM_F_ACK);
	mnl_attr_put_strz(nlh, CTRL_ATTR_FAMILY_NAME, DST_FAMILY_NAME);
	MUST(talk(nlh, true, take_family));
}

/* This may wait until the volume is stopped. */
static void *write_all(void *arg)
{
	static alignas(4096) char block[4096] = "data";
	glob_t devices;
	int fd;

	if (glob("/dev/dst[0-9]*", 0, NULL, &devices))
		return NULL;
	for (size_t i = 0; i < devices.gl_pathc; i++) {
		fd = open(devices.gl_pathv[i], O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
		for (off_t at = 0; at < 8 << 20; at += 1 << 20)
			(void)!pwrite(fd, block, sizeof(block), at);
		close(fd);
	}
	globfree(&devices);
	return NULL;
}

static void take_step(const struct step *step)
{
	struct nlmsghdr *nlh = request(family, step->verb,
				       step->options & DUMP ? NLM_F_DUMP : NLM_F_ACK);
	pthread_t writer;

	memcpy(mnl_nlmsg_put_extra_header(nlh, step->len), step->data, step->len);
	if (!step->verb)
		MUST(!pthread_create(&writer, NULL, write_all, NULL) && !pthread_detach(writer));
	else if (talk(nlh, (step->options & PATIENT) == PATIENT, NULL) && !obeyed[step->verb]++)
		fprintf(stderr, "obeyed: %u\n", step->verb);
	usleep((step->options & WAIT) == WAIT ? 6000000 : 1000);
}

const struct subject netlink = { "netlink", 60, begin, take_step };
