// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the order of messages at the target. kmod/format/wire.c decides about each message.
 * The target's own steps (the results of tlshd and of a claim) are a model here.
 *
 * After the flags, the input is a list of struct event. With FUZZ_OTHER the session is read-only.
 * The checks use only the history of the connection, never the state that the codec has returned.
 */
#include "fuzz.h"
#include "format/wire.h"

#define TARGET	0	/* no opcode: the target takes its next step */
#define EPOCH	5

/**
 * struct event - a message of the peer, or a step of the target
 * @op:		the opcode of a valid message, or TARGET
 * @where:	the byte to damage, counted from the decoded header on into the payload
 * @bits:	the bits to flip in that byte. For TARGET, not 0 makes the step fail or wait
 */
struct event {
	u8 op;
	u8 where;
	u8 bits;
};

struct connection {
	enum dstb_tconn_state state;
	struct dstb_wire_limits limits;
	/* the history */
	bool starttls;
	bool encrypted;
	bool hello;
	bool welcome;
};

static const struct dst_wire_hello *valid_hello(void)
{
	static struct dst_wire_hello hello;

	if (!hello.version_min)
		hello = (struct dst_wire_hello) {
			.version_min = 1, .version_max = 1, .nr_conns = cpu_to_le16(1),
			.depth = cpu_to_le16(64), .chain_len = cpu_to_le16(1),
			.max_request = cpu_to_le32(1 << 20), .window = cpu_to_le32(4 << 20),
			.instance = cpu_to_le64(9), .volume = "v", .export = "e",
		};
	return &hello;
}

static struct dstb_wire_msg make_header(u8 op, const struct event *event)
{
	struct dstb_wire_msg msg = { .op = op };

	if (op == DST_WIRE_HELLO)
		msg.length = sizeof(struct dst_wire_hello);
	else if (op == DST_WIRE_STARTTLS)
		msg.tag = DST_WIRE_TLS_PSK;
	else
		msg.epoch = EPOCH;
	if (op == DST_WIRE_READ || op == DST_WIRE_WRITE || op == DST_WIRE_DIGEST)
		msg.length = 4096;
	if (event->where < sizeof(msg))
		((u8 *)&msg)[event->where] ^= event->bits;
	return msg;
}

static void take_target_step(struct connection *c, bool good)
{
	switch (c->state) {
	case DSTB_TCONN_STARTTLS:
		MUST(c->starttls && !c->encrypted && !c->hello);
		if (good)
			c->state = DSTB_TCONN_TLS;
		break;
	case DSTB_TCONN_TLS:
		c->encrypted = good;
		c->state = good ? DSTB_TCONN_HELLO : DSTB_TCONN_TLS_FAILED;
		break;
	case DSTB_TCONN_DECIDING:
	case DSTB_TCONN_PARKED:
		MUST(c->hello && c->starttls == c->encrypted);
		c->welcome = good;
		c->state = good ? DSTB_TCONN_LIVE : DSTB_TCONN_PARKED;
		break;
	default:
		/* The target does not wait for a peer that waits for an answer. */
		MUST(c->hello == c->welcome);
	}
}

/* Returns true if docs/dev/protocol.md allows this message of the handshake now. */
static bool is_in_turn(const struct connection *c, u8 op)
{
	if (op == DST_WIRE_STARTTLS)
		return !c->hello && !c->starttls;
	return op == DST_WIRE_HELLO && !c->hello && c->starttls == c->encrypted;
}

static bool receive_handshake(struct connection *c, const struct dstb_wire_msg *msg,
			      const struct event *event)
{
	static struct dst_wire_hello hello;

	if (dstb_wire_check_step(c->state, c->starttls, msg))
		return false;
	/* Else the payload could overflow its buffer, or change a HELLO that was checked. */
	MUST(is_in_turn(c, msg->op));
	MUST(dstb_wire_payload(msg) == (msg->op == DST_WIRE_HELLO ? sizeof(hello) : 0));
	hello = *valid_hello();
	if (event->where >= sizeof(*msg))
		((u8 *)&hello)[event->where - sizeof(*msg)] ^= event->bits;
	if (dstb_wire_next_step(msg, &hello, &c->state))
		return false;
	if (msg->op == DST_WIRE_HELLO) {
		MUST(hello.role <= DST_WIRE_SHARED && hello.instance);
		c->hello = true;
	} else {
		/* The module remembers STARTTLS by its method, so 0 would allow a second one. */
		MUST(msg->tag == DST_WIRE_TLS_PSK || msg->tag == DST_WIRE_TLS_X509);
		c->starttls = true;
	}
	return true;
}

static bool receive_command(const struct connection *c, const struct dstb_wire_msg *msg)
{
	if (dstb_wire_check_command(msg, &c->limits))
		return false;
	MUST(c->welcome && msg->epoch == EPOCH);
	MUST(msg->op != DST_WIRE_HELLO && msg->op != DST_WIRE_STARTTLS);
	MUST(msg->op != DST_WIRE_WRITE || !c->limits.read_only);
	return true;
}

/* Returns false if the target closes the connection. */
static bool receive(struct connection *c, u8 op, const struct event *event)
{
	struct dstb_wire_msg msg = make_header(op, event);

	if (c->state == DSTB_TCONN_LIVE ? receive_command(c, &msg) :
					  receive_handshake(c, &msg, event))
		return true;
	/* A correct peer is never refused. */
	MUST(event->bits || !(c->welcome ? op == DST_WIRE_READ : is_in_turn(c, op)));
	return false;
}

int fuzz_one(const uint8_t *data, size_t len)
{
	struct connection c = {
		.state = DSTB_TCONN_HELLO,
		.limits = {
			.size = 1 << 20, .depth = 64, .features = DSTB_WIRE_FEATURES,
			.max_request = 1 << 20, .block_size = 512, .epoch = EPOCH,
			.read_only = len && data[0] & FUZZ_OTHER,
		},
	};
	size_t at;

	for (at = 1; at + sizeof(struct event) <= len; at += sizeof(struct event)) {
		const struct event *event = (const void *)(data + at);
		u8 op = event->op % (DST_WIRE_STARTTLS + 1);

		if (op == TARGET)
			take_target_step(&c, !event->bits);
		else if (!receive(&c, op, event))
			break;
	}
	return 0;
}

#ifdef FUZZ_SEEDS
int main(int argc, char **argv)
{
	static const struct event events[] = {
		{ .op = DST_WIRE_STARTTLS }, { .op = TARGET }, { .op = TARGET },
		{ .op = DST_WIRE_HELLO }, { .op = TARGET }, { .op = DST_WIRE_READ },
	};

	MUST(argc == 2);
	fuzz_seed(argv[1], "tls", 0, events, sizeof(events));
	fuzz_seed(argv[1], "plain", 0, events + 3, 3 * sizeof(*events));
	return 0;
}
#endif
