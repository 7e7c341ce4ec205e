// SPDX-License-Identifier: GPL-2.0
/* How wirepeer opens a session as an initiator. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "wirepeer.h"

struct grant grant;
static struct packet in;

void hello_fill(struct hello_packet *p)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_HELLO, .length = sizeof(p->hello) };
	struct dst_wire_hello *h = &p->hello;
	uint32_t i;

	memset(p, 0, sizeof(*p));
	h->version_min = DST_WIRE_VERSION;
	h->version_max = DST_WIRE_VERSION;
	h->role = (uint8_t)opt.role;
	h->conn = cpu_to_le16(opt.conn);
	h->nr_conns = cpu_to_le16(opt.conns);
	h->depth = cpu_to_le16(128);
	h->max_request = cpu_to_le32(DST_WIRE_MAX_REQUEST);
	h->window = cpu_to_le32(strcmp(opt.mode, "late-flood") ? 4 << 20 : DST_WIRE_MAX_WINDOW);
	h->hello_flags = (opt.takeover ? DST_WIRE_HELLO_TAKEOVER : 0) |
			 (opt.if_older ? DST_WIRE_HELLO_IF_OLDER : 0) |
			 (opt.probe ? DST_WIRE_HELLO_PROBE : 0);
	h->term = cpu_to_le64(opt.term);
	h->features = cpu_to_le32(opt.features);
	h->instance = cpu_to_le64(opt.instance);
	h->session = cpu_to_le64(opt.session);
	memcpy(h->client, opt.client, sizeof(h->client));
	memcpy(h->chain[0], opt.client, sizeof(h->client));
	for (i = 0; i < opt.chain_len && i + 1 < DST_WIRE_MAX_CHAIN; i++)
		memcpy(h->chain[i + 1], opt.chain[i], 16);
	h->chain_len = cpu_to_le16(i + 1);
	snprintf(h->volume, sizeof(h->volume), "%s", opt.volume);
	snprintf(h->export, sizeof(h->export), "%s", opt.export);
	dstb_wire_encode(&p->hdr, &msg);
}

static int take_welcome(const struct dstb_wire_msg *msg)
{
	struct dst_wire_welcome w;
	const char *why;

	memcpy(&w, in.payload, sizeof(w));
	why = dstb_wire_check_welcome(msg, &w);
	if (why) {
		say("bad welcome: %s", why);
		return PEER_OTHER;
	}
	grant.epoch = le64_to_cpu(w.epoch);
	grant.session = le64_to_cpu(w.session);
	grant.instance = le64_to_cpu(w.instance);
	grant.size = le64_to_cpu(w.size);
	grant.depth = le16_to_cpu(w.depth);
	grant.features = le32_to_cpu(w.features);
	grant.block = le32_to_cpu(w.block_size);
	grant.window = le32_to_cpu(w.window);
	grant.max_request = le32_to_cpu(w.max_request);
	grant.max_discard = le32_to_cpu(w.max_discard);
	grant.max_zeroes = le32_to_cpu(w.max_write_zeroes);
	grant.conns = le16_to_cpu(w.nr_conns);
	return PEER_DONE;
}

void say_welcome(void)
{
	say("instance=%llu", (unsigned long long)grant.instance);
	say("features=%u", grant.features);
	say("welcome session=%llu conns=%u depth=%u window=%u max_request=%u size=%llu block=%u",
	    (unsigned long long)grant.session, grant.conns, grant.depth, grant.window,
	    grant.max_request, (unsigned long long)grant.size, grant.block);
}

/* Reads the answer to HELLO. Returns PEER_DONE if it is WELCOME. */
int read_answer(int fd)
{
	struct dstb_wire_msg msg;

	switch (peer_recv_msg(fd, &msg, &in, opt.seconds * 1000)) {
	case GOT_CLOSED:
		say("closed");
		return PEER_OTHER;
	case GOT_SILENCE:
		say("silent");
		return PEER_OTHER;
	case GOT_GARBAGE:
		return PEER_OTHER;
	case GOT_ALL:
		break;
	}
	if (msg.op == DST_WIRE_REJECT) {
		say("reject status=%u %.*s", msg.status, (int)msg.length, (char *)in.payload);
		return PEER_REJECTED;
	}
	return take_welcome(&msg);
}

int open_session(int *fd)
{
	struct hello_packet p;

	hello_fill(&p);
	*fd = peer_connect();
	if (!peer_send(*fd, &p, sizeof(p))) {
		say("closed");
		return PEER_OTHER;
	}
	say("hello");
	return read_answer(*fd);
}
