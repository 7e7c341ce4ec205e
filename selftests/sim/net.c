// SPDX-License-Identifier: GPL-2.0
/*
 * sim: a veth pair between each two machines, with netem at both ends. A machine has one address,
 * whatever link leads to it.
 */
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "sim.h"

#define IFINDEX(to) (10 + (int)(to))

struct link links[MACHINES][MACHINES];

static struct mnl_socket *sockets[MACHINES];

const char *address(unsigned int machine)
{
	static char text[MACHINES][16];

	snprintf(text[machine], sizeof(text[machine]), "10.0.0.%u", machine + 1);
	return text[machine];
}

static void make_links(void)
{
	FILE *ip = popen("ip -batch -", "w");
	unsigned int i, j;

	for (i = 0; ip && i < MACHINES; i++)
		fprintf(ip, "netns add m%u\n", i);
	for (i = 0; ip && i < MACHINES; i++)
		for (j = 0; j < i; j++)
			fprintf(ip,
				"link add to-%u index %d netns m%u type veth peer name to-%u index %d netns m%u\n",
				j, IFINDEX(j), i, i, IFINDEX(i), j);
	if (!ip || pclose(ip))
		fail("can't make the links");
	for (i = 0; i < MACHINES; i++) {
		char command[64];

		snprintf(command, sizeof(command), "ip -n m%u -batch -", i);
		ip = popen(command, "w");
		if (!ip)
			fail("can't start ip");
		fprintf(ip, "link set lo up\naddress add %s/32 dev lo\n", address(i));
		for (j = 0; j < MACHINES; j++)
			if (j != i)
				fprintf(ip, "link set to-%u up\nroute add %s dev to-%u src %s\n", j,
					address(j), j, address(i));
		if (pclose(ip))
			fail("can't set up the links of machine %u", i);
	}
}

void net_init(void)
{
	unsigned int i, j;

	make_links();
	for (i = 0; i < MACHINES; i++) {
		machine_enter(i);
		sockets[i] = mnl_socket_open(NETLINK_ROUTE);
		if (!sockets[i] || mnl_socket_bind(sockets[i], 0, MNL_SOCKET_AUTOPID))
			fail("no netlink: %s", strerror(errno));
		for (j = 0; j < MACHINES; j++)
			if (j != i)
				link_update(i, j);
	}
}

/* One qdisc for all that a link can have, so that nothing queued is lost by a change. */
void link_update(unsigned int from, unsigned int to)
{
	const struct link *link = &links[from][to];
	bool dead = link->cut || link->down || !machines[from].on || !machines[to].on;
	struct tc_netem_qopt qopt = {
		.limit = 1000,
		.loss = dead ? UINT32_MAX : (uint32_t)(link->loss * (uint64_t)UINT32_MAX / 100),
	};
	int64_t delay = (int64_t)(link->delay_ms + link->distance_ms) * 1000000;
	int64_t jitter = (int64_t)link->delay_ms * 500000;
	char buf[MNL_SOCKET_BUFFER_SIZE];
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buf);
	struct nlattr *nest;
	struct tcmsg *tc;
	ssize_t len;

	nlh->nlmsg_type = RTM_NEWQDISC;
	nlh->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE;
	tc = mnl_nlmsg_put_extra_header(nlh, sizeof(*tc));
	tc->tcm_family = AF_UNSPEC;
	tc->tcm_ifindex = IFINDEX(to);
	tc->tcm_parent = TC_H_ROOT;
	tc->tcm_handle = 1 << 16;
	mnl_attr_put_strz(nlh, TCA_KIND, "netem");
	nest = mnl_attr_nest_start(nlh, TCA_OPTIONS);
	memcpy(mnl_nlmsg_get_payload_tail(nlh), &qopt, sizeof(qopt));
	nlh->nlmsg_len += (uint32_t)NLMSG_ALIGN(sizeof(qopt));
	mnl_attr_put(nlh, TCA_NETEM_LATENCY64, sizeof(delay), &delay);
	mnl_attr_put(nlh, TCA_NETEM_JITTER64, sizeof(jitter), &jitter);
	mnl_attr_nest_end(nlh, nest);
	if (mnl_socket_sendto(sockets[from], nlh, nlh->nlmsg_len) < 0)
		fail("netem: %s", strerror(errno));
	len = mnl_socket_recvfrom(sockets[from], buf, sizeof(buf));
	if (len < 0 || mnl_cb_run(buf, (size_t)len, 0, 0, NULL, NULL) < 0)
		fail("netem from %u to %u: %s", from, to, strerror(errno));
}

bool link_is_good(unsigned int from, unsigned int to)
{
	const struct link *link = &links[from][to];

	return !link->cut && !link->loss && !link->delay_ms && !link->flaps;
}

void net_watch(void)
{
	unsigned int ms = (unsigned int)(now() * 1000), i;

	for (i = 0; i < MACHINES * MACHINES; i++) {
		struct link *link = &links[i / MACHINES][i % MACHINES];
		bool down = link->flaps && ms % (link->up_ms + link->down_ms) >= link->up_ms;

		if (down == link->down)
			continue;
		link->down = down;
		link_update(i / MACHINES, i % MACHINES);
	}
}
