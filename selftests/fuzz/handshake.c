// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the handshake, the session requests and the sessions of dst-serve. After a byte of START_*
 * flags, the input is a list of struct event. handshake_oracle.c has the checks.
 */
#include <unistd.h>

#include "handshake.h"

#define START_SHARED	1
#define START_READ_ONLY	2
#define START_FEW	4
#define START_KEYED	8
#define START_MARKED	16

#define MAX_DATA	8192	/* bytes of one command */
#define MAX_SENT	(2 * MAX_TEXT)	/* of one message in its records */
#define HOLD		0x80	/* in a kind: the target gets no turn before the next event */

/* The comments say what the arguments of struct event select. */
enum kind {
	EV_CONNECT,	/* a: peer */
	EV_HELLO,	/* link: peer of a new link. a: role, flag. b: identity. c, d: limits */
	EV_LATE_HELLO,	/* the same on a link that exists */
	EV_JOIN,	/* a new link for the session of a link. a: other peer. b: number */
	EV_STARTTLS,	/* a: method */
	EV_COMMAND,	/* a: opcode and flag. b: tag. c: sector. d: length */
	EV_PING,	/* a: READY */
	EV_BYE,		/* a: flags */
	EV_RAW,		/* a: so many of the next bytes of the input are sent */
	EV_DAMAGE,	/* of the next message. a, b: the byte. c: its bits. d: keep the old crc */
	EV_SPLIT,	/* a, b: only so many bytes of the next message are sent for now */
	EV_SEND_REST,
	EV_THROTTLE,	/* a: bytes that the target can send to a session; 255 means all */
	EV_CLOSE,
	EV_TIME,	/* a: a time that matters. b: a little less or more */
	EV_SUSPEND,	/* or resume */
	EV_RIGHTS,	/* a: two bits for each peer. b: TLS. c, d: switch the key, encryption */
	EV_LOSE_CACHE,
	EV_HANG,	/* from now on jobs wait for the next two events; or no longer */
	EV_RUN_JOB,	/* a: which */
	EV_REPORT_JOB,	/* a: which */
	EV_AUTH,	/* a: the key. b: its fault. EV_HELLO and EV_JOIN send a right one */
	EV_FORGE,	/* the next proof. a: zeroes, or either proof of the link */
	EV_MARK,	/* a: of each later AUTH */
	EV_ENCRYPT,	/* EV_HELLO and EV_JOIN send it if it is due */
	EV_RECORD,	/* the form of the next one. a, b: a number. c: bits. d: enum form */
	NR_KINDS,
};

enum form { PADDED, HALVES, CHANGED, OTHER_TYPE, SKIPS, REPEATS, CLEAR, NR_FORMS };

struct event {
	u8 kind;
	u8 link;	/* counted from the newest one */
	u8 a, b, c, d;
};

/* What a peer has not sent yet. */
static struct backlog {
	size_t len;
	u8 bytes[MAX_SENT];
} backlogs[MAX_LINKS];

static struct event damage, split;	/* for the next message, if the kind is not 0 */
static struct event record;		/* likewise */
static int mark;			/* for AUTH */
static const u8 *forged;		/* the proof for the next HELLO, or NULL */
static bool disk_hangs;

/* ---- sending ---- */

/* Returns NULL if there are too many. */
static struct link *link_new(u32 peer)
{
	struct link *link = links + nr_links;

	if (nr_links == MAX_LINKS)
		return NULL;
	*link = (struct link) { .peer = peer % NR_PEERS, .room = SIZE_MAX, .mark = NO_MARK };
	backlogs[nr_links++].len = 0;
	target_accept(link);
	return link;
}

static void link_close(struct link *link)
{
	if (link->fd >= 0)
		close(link->fd);
	link->fd = -1;
}

/* Sends the backlog, except for its last @keep bytes. */
static void send_backlog(struct link *link, size_t keep)
{
	struct backlog *backlog = &backlogs[link - links];
	ssize_t sent;

	if (link->fd < 0)
		return;
	/* send() is wrapped, for the target. */
	sent = sendto(link->fd, backlog->bytes, backlog->len - keep, MSG_NOSIGNAL, NULL, 0);
	if (sent <= 0)
		return;
	oracle_sent(link, backlog->bytes, sent);
	backlog->len -= sent;
	memmove(backlog->bytes, backlog->bytes + sent, backlog->len);
}

/* Puts @len bytes into records, as EV_RECORD has asked. Returns the size of the @result. */
static size_t seal(struct cipher *cipher, u8 *result, const u8 *text, size_t len)
{
	enum form form = record.kind ? record.d % NR_FORMS : NR_FORMS;
	size_t number = record.a | record.b << 8, size = 0, first = 0;

	record.kind = 0;
	if (form == CLEAR)
		return (u8 *)mempcpy(result, text, len) - result;
	if (form == HALVES) {
		first = number % len;
		size = record_seal(cipher, result, text, first, APPLICATION_DATA, 0);
	}
	cipher->number += (form == SKIPS) - (form == REPEATS);
	size += record_seal(cipher, result + size, text + first, len - first,
			    form == OTHER_TYPE ? record.c : APPLICATION_DATA,
			    form == PADDED ? number % (MAX_TEXT + 1) : 0);
	if (form == CHANGED)
		result[number % size] ^= record.c;
	return size;
}

static void send_bytes(struct link *link, const void *bytes, size_t len)
{
	struct backlog *backlog = &backlogs[link - links];
	static u8 sealed[MAX_SENT];

	if (len && link->seals) {
		len = seal(&link->sealer, sealed, bytes, len);
		bytes = sealed;
	}
	if (!len || backlog->len + len > sizeof(backlog->bytes))
		return;
	memcpy(backlog->bytes + backlog->len, bytes, len);
	backlog->len += len;
	send_backlog(link, split.kind ? len - (split.a | split.b << 8) % len : 0);
	split.kind = 0;
}

static void send_message(struct link *link, struct dstb_wire_msg *msg, const void *payload)
{
	static struct {
		struct dst_wire_hdr hdr;
		u8 payload[MAX_DATA];
	} message;
	size_t len = sizeof(message.hdr) + dstb_wire_payload(msg);

	if (link->session)
		msg->epoch = le64_to_cpu(link->welcome.epoch);
	dstb_wire_encode(&message.hdr, msg);
	if (payload)
		memcpy(message.payload, payload, dstb_wire_payload(msg));
	if (damage.kind)
		((u8 *)&message)[(damage.a | damage.b << 8) % len] ^= damage.c;
	if (damage.kind && !(damage.d & 1))
		dstb_wire_set_payload_crc(&message.hdr, le32_to_cpu(message.hdr.payload_crc));
	damage.kind = 0;
	send_bytes(link, &message, len);
}

static void send_hello(struct link *link, struct dst_wire_hello *hello)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_HELLO, .length = sizeof(*hello) };

	if (!link)
		return;
	memcpy(hello->proof, forged ?: link->proof, sizeof(hello->proof));
	forged = NULL;
	send_message(link, &msg, hello);
}

/* ---- messages ---- */

/* The nonce is always the same, as in a replay. */
static void send_auth(struct link *link, const char *key, u8 fault)
{
	struct dst_wire_auth auth = { .export = EXPORT, .ends = link->ends };
	struct dstb_wire_msg msg = { .op = DST_WIRE_AUTH, .length = sizeof(auth) };

	if (mark != NO_MARK)
		dstb_nonce_mark(auth.nonce, mark);
	strscpy(auth.key, key, sizeof(auth.key));
	auth.secret_id = cpu_to_le32(oracle_secret_id(fault == 1 ? "wrong" : key));
	auth.ends.initiator_port = cpu_to_le16(fault == 2);
	auth.tls = cpu_to_le32(fault == 3);
	send_message(link, &msg, &auth);
}

static void send_encrypt(struct link *link)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_ENCRYPT, .length = DST_WIRE_NOISE };

	send_message(link, &msg, link->encrypt);
	link->seals = link->mark == DST_WIRE_MARK_ENCRYPT;
}

/* Returns a new link on which HELLO is due, or NULL. */
static struct link *dial(u32 peer)
{
	struct link *link = link_new(peer);

	if (link && settings.keyed) {
		send_auth(link, KEY, 0);
		target_turn();
		if (link->mark == DST_WIRE_MARK_ENCRYPT)
			send_encrypt(link);
	}
	return link;
}

static void forge(const struct link *from, u8 which)
{
	static const u8 zeroes[DST_WIRE_SECRET];
	const u8 *proofs[] = { zeroes, from->challenge.proof, from->proof };

	forged = proofs[which % 3];
}

/* There are few volumes, instances and terms, so that they meet. */
static void say_hello(struct link *link, const struct event *e)
{
	static const u8 session_requests[][2] = {
		{ DST_WIRE_WRITER },
		{ DST_WIRE_WRITER, DST_WIRE_HELLO_TAKEOVER },
		{ DST_WIRE_WRITER, DST_WIRE_HELLO_IF_SILENT },
		{ DST_WIRE_WRITER, DST_WIRE_HELLO_IF_OLDER },
		{ DST_WIRE_WRITER, DST_WIRE_HELLO_PROBE },
		{ DST_WIRE_READER },
		{ DST_WIRE_READER, DST_WIRE_HELLO_STANDBY },
		{ DST_WIRE_SHARED },
		{ DST_WIRE_FORWARD },
	};
	const u8 *session_request =
		session_requests[e->a % (sizeof(session_requests) / sizeof(*session_requests))];
	struct dst_wire_hello hello = {
		.version_min = DST_WIRE_VERSION,
		.version_max = DST_WIRE_VERSION,
		.role = session_request[0],
		.hello_flags = session_request[1],
		.nr_conns = cpu_to_le16(e->c & 1 ? 8 : 2),
		.depth = cpu_to_le16(e->c & 2 ? 2 : 200),
		.chain_len = cpu_to_le16(1),
		.max_request = cpu_to_le32(MAX_DATA),
		.window = cpu_to_le32(e->c & 4 ? MAX_DATA : DST_WIRE_MAX_WINDOW),
		.features = cpu_to_le32(e->c >> 3 & 3),
		.instance = cpu_to_le64(1 + (e->b & 7)),
		.client = { e->b >> 3 & 1 },
		.volume = "v",
		.export = EXPORT,
		.term = cpu_to_le64(e->d & 3),
		.failover_ms = cpu_to_le32(e->d & 4 ? 10000 : DST_WIRE_LEASE_MS),
	};

	send_hello(link, &hello);
}

static void join(const struct link *first, const struct event *e)
{
	struct dst_wire_hello hello = first->hello;

	hello.hello_flags = 0;
	hello.conn = cpu_to_le16(1 + e->b % 4);
	hello.session = first->welcome.session;
	send_hello(dial(first->peer + e->a), &hello);
}

static void send_command(struct link *link, const struct event *e)
{
	static const u8 commands[][2] = {
		{ DST_WIRE_WRITE }, { DST_WIRE_WRITE, DST_WIRE_F_FUA }, { DST_WIRE_FLUSH },
		{ DST_WIRE_READ }, { DST_WIRE_READ }, { DST_WIRE_DISCARD },
		{ DST_WIRE_WRITE_ZEROES }, { DST_WIRE_WRITE_ZEROES, DST_WIRE_F_NOUNMAP },
	};
	static const u8 data[MAX_DATA] = { 1 };
	struct dstb_wire_msg msg = {
		.op = commands[e->a % 8][0], .flags = commands[e->a % 8][1], .tag = e->b % 8,
	};

	/* The second READ is for recent writes, in a session that has them. */
	if (e->a % 8 == 4 && le32_to_cpu(link->welcome.features) & DST_WIRE_FEAT_RECENT) {
		msg.op = e->a & 8 ? DST_WIRE_FORGET : DST_WIRE_READ;
		msg.flags = e->a & 8 ? 0 : DST_WIRE_F_RECENT;
	}
	if (msg.op != DST_WIRE_FLUSH && msg.op != DST_WIRE_FORGET) {
		msg.sector = e->c * 8;
		msg.length = 512 << e->d % 5;
	}
	if (msg.op == DST_WIRE_WRITE &&
	    le32_to_cpu(link->welcome.features) & DST_WIRE_FEAT_DATA_DIGEST)
		msg.payload_crc = dstb_wire_crc(0, data, msg.length);
	send_message(link, &msg, data);
}

static void send_header(struct link *link, u8 op, u16 flags, u32 tag)
{
	struct dstb_wire_msg msg = { .op = op, .flags = flags, .tag = tag };

	send_message(link, &msg, NULL);
}

/* ---- events ---- */

static void happen_on_link(struct link *link, enum kind kind, const struct event *e)
{
	switch (kind) {
	case EV_LATE_HELLO:
		say_hello(link, e);
		break;
	case EV_JOIN:
		join(link, e);
		break;
	case EV_AUTH:
		send_auth(link, e->a & 1 ? OTHER_KEY : KEY, e->b);
		break;
	case EV_ENCRYPT:
		send_encrypt(link);
		break;
	case EV_FORGE:
		forge(link, e->a);
		break;
	case EV_STARTTLS:
		send_header(link, DST_WIRE_STARTTLS, 0, 1 + e->a % 2);
		break;
	case EV_COMMAND:
		send_command(link, e);
		break;
	case EV_PING:
		send_header(link, DST_WIRE_PING, e->a & 1 ? DST_WIRE_F_READY : 0, 0);
		break;
	case EV_BYE:
		send_header(link, DST_WIRE_BYE, e->a % 4 * DST_WIRE_F_RELEASE, 0);
		break;
	case EV_SEND_REST:
		send_backlog(link, 0);
		break;
	case EV_THROTTLE:
		/* A new socket always has room for the answer to a HELLO. */
		if (link->session)
			link->room = e->a == 255 ? SIZE_MAX : e->a;
		link->throttled |= link->room != SIZE_MAX;
		break;
	default:
		link_close(link);
	}
}

static void pass_time(const struct event *e)
{
	static const u32 times[] = {
		2, DSTB_IDLE_MS, DST_WIRE_PING_MS, DST_WIRE_HANDSHAKE_MS, DST_WIRE_LEASE_MS,
		DST_WIRE_DEAD_MS, DSTB_LEAVE_MS, DSTB_SESSION_REQUEST_MS,
	};

	target_pass_time(times[e->a % 8] + (e->b + 1) % 3 - 1);
}

/* With @changes 0, two peers may take over, one may write, and one may read. */
static void set_rights(u8 changes)
{
	static const u8 usual[] = {
		DST_RIGHT_TAKEOVER, DST_RIGHT_TAKEOVER, DST_RIGHT_WRITE, DST_RIGHT_READ,
	};
	u32 peer;

	for (peer = 0; peer < sizeof(usual); peer++)
		settings.rights[peer] = usual[peer] ^ (changes >> 2 * peer & 3);
}

/* @link may be NULL. */
static void happen(struct link *link, enum kind kind, const struct event *e)
{
	switch (kind) {
	case EV_CONNECT:
		link_new(e->a);
		break;
	case EV_HELLO:
		say_hello(dial(e->link), e);
		break;
	case EV_DAMAGE:
		damage = *e;
		break;
	case EV_SPLIT:
		split = *e;
		break;
	case EV_RECORD:
		record = *e;
		break;
	case EV_MARK:
		mark = e->a % 7 - 1;
		break;
	case EV_TIME:
		pass_time(e);
		break;
	case EV_SUSPEND:
		settings.suspended = !settings.suspended;
		target_apply_suspension();
		break;
	case EV_RIGHTS:
		set_rights(e->a);
		settings.tls = e->b % 8 == 1;
		settings.keyed ^= e->c % 8 == 1;
		settings.clear ^= e->d % 8 == 1;
		target_apply_rights();
		break;
	case EV_LOSE_CACHE:
		target_break_cache();
		break;
	case EV_HANG:
		disk_hangs = !disk_hangs;
		break;
	case EV_RUN_JOB:
		target_run_job(e->a);
		break;
	case EV_REPORT_JOB:
		target_report_job(e->a);
		break;
	default:
		if (link)
			happen_on_link(link, kind, e);
	}
}

static void start(u8 flags)
{
	settings = (struct settings) {
		.shared = flags & START_SHARED,
		.read_only = flags & START_READ_ONLY,
		.few_sessions = flags & START_FEW,
		.keyed = flags & START_KEYED,
	};
	set_rights(0);
	damage.kind = 0;
	split.kind = 0;
	record.kind = 0;
	mark = flags & START_MARKED ? DST_WIRE_MARK_ENCRYPT : NO_MARK;
	forged = NULL;
	disk_hangs = false;
	oracle_reset();
	target_start();
}

int fuzz_one(const u8 *data, size_t len)
{
	struct link *link;
	struct event e;
	enum kind kind;
	size_t at, raw;

	start(len ? data[0] : 0);
	for (at = 1; at + sizeof(e) <= len; at += sizeof(e) + raw) {
		memcpy(&e, data + at, sizeof(e));
		kind = (e.kind & ~HOLD) % NR_KINDS;
		link = nr_links ? links + nr_links - 1 - e.link % nr_links : NULL;
		raw = kind == EV_RAW ? min(e.a, len - at - sizeof(e)) : 0;
		if (kind != EV_RAW)
			happen(link, kind, &e);
		else if (link)
			send_bytes(link, data + at + sizeof(e), raw);
		if (e.kind & HOLD)
			continue;
		target_turn();
		if (!disk_hangs)
			target_finish_jobs();
	}
	/* Jobs that are still queued may break a promise, too. */
	target_finish_jobs();
	for (link = links; link < links + nr_links; link++)
		link_close(link);
	target_stop();
	return 0;
}

#ifdef FUZZ_SEEDS
#define E(what, ...)	{ .kind = EV_##what, __VA_ARGS__ }

int main(int argc, char **argv)
{
	static const struct event takeover[] = {
		E(HELLO), E(JOIN), E(COMMAND), E(PING), E(HELLO, .link = 1, .a = 1, .b = 1),
		E(COMMAND, .a = 2), E(BYE),
	}, failover[] = {
		E(HELLO), E(HELLO, .link = 1, .a = 6, .b = 1), E(PING, .a = 1), E(TIME, .a = 4),
		E(HELLO, .link = 1, .a = 2, .b = 1), E(COMMAND), E(BYE, .a = 1),
	}, trouble[] = {
		E(HELLO, .a = 7), E(HANG), E(COMMAND), E(RUN_JOB), E(REPORT_JOB), E(HANG),
		E(LOSE_CACHE), E(COMMAND, .a = 2), E(TIME, .a = 2), E(HELLO), E(SUSPEND),
	}, denied[] = {
		E(HELLO), E(JOIN, .a = 1), E(RIGHTS, .a = DST_RIGHT_TAKEOVER << 2), E(COMMAND),
	}, tls[] = {
		E(RIGHTS, .b = 1), E(CONNECT), E(STARTTLS), E(LATE_HELLO),
	}, intruders[] = {
		E(HELLO), E(FORGE, .a = 2), E(HELLO), E(CONNECT), E(LATE_HELLO), E(CONNECT),
		E(AUTH), E(FORGE, .a = 1), E(LATE_HELLO), E(CONNECT), E(AUTH, .a = 1),
	}, records[] = {
		E(CONNECT), E(AUTH), E(ENCRYPT), E(RECORD, .a = 9, .d = HALVES), E(LATE_HELLO),
		E(RECORD, .a = 200), E(COMMAND), E(RECORD, .a = 9, .c = 1, .d = CHANGED), E(PING),
	}, switched[] = {
		E(HELLO), E(RIGHTS, .d = 1), E(HELLO), E(RIGHTS, .d = 1), E(MARK, .a = 4), E(HELLO),
	};
	const u8 encrypts = START_KEYED | START_MARKED;

	MUST(argc == 2);
	fuzz_seed(argv[1], "takeover", 0, takeover, sizeof(takeover));
	fuzz_seed(argv[1], "failover", 0, failover, sizeof(failover));
	fuzz_seed(argv[1], "trouble", START_SHARED, trouble, sizeof(trouble));
	fuzz_seed(argv[1], "denied", 0, denied, sizeof(denied));
	fuzz_seed(argv[1], "keyed", START_KEYED, takeover, sizeof(takeover));
	fuzz_seed(argv[1], "intruders", START_KEYED, intruders, sizeof(intruders));
	fuzz_seed(argv[1], "keyed", encrypts, takeover, sizeof(takeover));
	fuzz_seed(argv[1], "intruders", encrypts, intruders, sizeof(intruders));
	fuzz_seed(argv[1], "records", encrypts, records, sizeof(records));
	fuzz_seed(argv[1], "switched", encrypts, switched, sizeof(switched));
	fuzz_seed(argv[1], "tls", 0, tls, sizeof(tls));
	return 0;
}
#else
/* libFuzzer's own mutation. selftests/fuzz/run renames this function, and the next one. */
size_t fuzz_mutate_bytes(u8 *data, size_t len, size_t room);

/* An inserted byte would garble all later events. So this mostly adds or removes whole events. */
size_t fuzz_mutate(u8 *data, size_t len, size_t room, unsigned int seed)
{
	size_t size = sizeof(struct event), nr = len ? (len - 1) / size : 0, i;
	u32 choice = rand_r(&seed) % 8;
	u8 *at = data + 1 + rand_r(&seed) % (nr + 1) * size;

	if (choice < 2 || !nr)
		return fuzz_mutate_bytes(data, len, room);
	if (choice == 2 || len + size > room) {
		at = min(at, data + len - size);
		memmove(at, at + size, data + len - at - size);
		return len - size;
	}
	memmove(at + size, at, data + len - at);
	/* Small arguments are the usual ones. */
	for (i = 1; i < size; i++)
		at[i] = rand_r(&seed) % (rand_r(&seed) % 2 ? 3 : 256);
	*at = rand_r(&seed) % NR_KINDS | (rand_r(&seed) % 8 ? 0 : HOLD);
	return len + size;
}
#endif
