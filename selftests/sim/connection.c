// SPDX-License-Identifier: GPL-2.0
/* sim: single TCP connections that break, while the others of their session still work. */
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>

#include "sim.h"

#define PORT 7700

/* The connections from this machine to exports. */
struct connections {
	unsigned int nr;
	struct inet_diag_sockid ids[64];
};

static int add_connection(const struct nlmsghdr *nlh, void *arg)
{
	const struct inet_diag_msg *msg = mnl_nlmsg_get_payload(nlh);
	struct connections *list = arg;

	if (ntohs(msg->id.idiag_dport) == PORT && list->nr < ARRAY_SIZE(list->ids))
		list->ids[list->nr++] = msg->id;
	return MNL_CB_OK;
}

/* Destroys the connection @id, as ss -K does. Without @id, fills @list. */
static void ask(struct mnl_socket *diag, const struct inet_diag_sockid *id,
		struct connections *list)
{
	char buf[MNL_SOCKET_BUFFER_SIZE];
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buf);
	struct inet_diag_req_v2 *request = mnl_nlmsg_put_extra_header(nlh, sizeof(*request));
	ssize_t len;

	nlh->nlmsg_type = id ? SOCK_DESTROY : SOCK_DIAG_BY_FAMILY;
	nlh->nlmsg_flags = NLM_F_REQUEST | (id ? NLM_F_ACK : NLM_F_DUMP);
	request->sdiag_family = AF_INET;
	request->sdiag_protocol = IPPROTO_TCP;
	request->idiag_states = 1 << TCP_ESTABLISHED;
	if (id)
		request->id = *id;
	else
		list->nr = 0;
	if (mnl_socket_sendto(diag, nlh, nlh->nlmsg_len) < 0)
		fail("sock_diag: %s", strerror(errno));
	do {
		len = mnl_socket_recvfrom(diag, buf, sizeof(buf));
	} while (len > 0 && mnl_cb_run(buf, (size_t)len, 0, 0, add_connection, list) > 0);
}

static bool has(const struct connections *list, const struct inet_diag_sockid *id)
{
	unsigned int i;

	for (i = 0; i < list->nr; i++)
		if (!memcmp(&list->ids[i], id, sizeof(*id)))
			return true;
	return false;
}

/* Waits some seconds for connections that are not in @known, and returns them. Updates @known. */
static struct connections new_connections(struct mnl_socket *diag, struct connections *known)
{
	struct connections before = *known, found = { 0 };
	double limit = now() + 5;
	unsigned int i;

	while (!found.nr && now() < limit) {
		sleep_until(now() + 0.01);
		ask(diag, NULL, known);
		for (i = 0; i < known->nr; i++)
			if (!has(&before, &known->ids[i]))
				found.ids[found.nr++] = known->ids[i];
	}
	return found;
}

/* Drops the resets that this machine sends, so the other end does not notice a break. */
static void drop_resets(unsigned int id)
{
	if (shell("nft 'table ip t%u { chain out { type filter hook output priority 0; %s; }; }'",
		  id, "tcp dport 7700 tcp flags rst drop"))
		fail("can't drop resets");
}

int connections_break(struct dst_handle *dst, unsigned int seed, unsigned int times)
{
	struct mnl_socket *diag = mnl_socket_open(NETLINK_SOCK_DIAG);
	u64 random = random_start(seed, 0);
	bool silent = random_next(&random) % 2;
	struct connections known = { 0 }, found;

	(void)dst;
	if (!diag)
		fail("sock_diag: %s", strerror(errno));
	if (silent)
		drop_resets(seed);
	while (times--) {
		found = new_connections(diag, &known);
		if (!found.nr)
			break;
		/* In some 50 ms a new connection becomes a node that is in use. */
		sleep_until(now() + (1U << random_next(&random) % 8) / 2000.0);
		ask(diag, &found.ids[random_next(&random) % found.nr], &known);
	}
	return silent ? shell("nft delete table ip t%u", seed) : 0;
}
