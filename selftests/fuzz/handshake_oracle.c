// SPDX-License-Identifier: GPL-2.0
/*
 * The promises of docs/dev/protocol.md, from the view of the peers. This file never looks at the
 * target's state, and calls none of its rules. It sees each message at the moment when it is sent.
 */
#include <gnutls/crypto.h>

#include "handshake.h"

#define TAKES_OVER	(DST_WIRE_HELLO_TAKEOVER | DST_WIRE_HELLO_IF_SILENT | \
			 DST_WIRE_HELLO_STANDBY)

struct settings settings;
struct link links[MAX_LINKS];
u32 nr_links;
u64 elapsed_ms;

static struct {
	u64 heard_at;			/* the start of the latest lease of a writer */
	const struct link *writer;	/* the last one that was admitted */
	u64 instance;			/* in the last WELCOME */
	bool lost;			/* that instance has lost its cache */
} past;

static unsigned long nr_encrypted;	/* sessions of all inputs */

/* selftests/fuzz/run demands some. */
static void say_encrypted(void)
{
	fprintf(stderr, "fuzz: %lu sessions were encrypted\n", nr_encrypted);
}

void oracle_reset(void)
{
	memset(&past, 0, sizeof(past));
	nr_links = 0;
	elapsed_ms = 0;
}

/* ---- keys and rights ---- */

/* Each byte of a secret is the first letter of its key. */
static void hmac(const char *key, const void *text, size_t len, void *mac)
{
	u8 secret[DST_WIRE_SECRET];

	memset(secret, *key, sizeof(secret));
	MUST(!gnutls_hmac_fast(GNUTLS_MAC_SHA256, secret, sizeof(secret), text, len, mac));
}

u32 oracle_secret_id(const char *key)
{
	__le32 mac[DST_WIRE_SECRET / sizeof(u32)];

	hmac(key, "id", 2, mac);
	return le32_to_cpu(*mac) | 1;
}

static void prove(const struct link *link, char side, u8 *proof)
{
	u8 text[1 + sizeof(link->auth) + DST_WIRE_SECRET] = { side };

	memcpy(mempcpy(text + 1, &link->auth, sizeof(link->auth)), link->challenge.nonce,
	       DST_WIRE_SECRET);
	hmac(link->auth.key, text, sizeof(text), proof);
}

static int mark_of(const u8 *nonce)
{
	return memcmp(nonce + 24, "DSTmark", 7) ? NO_MARK : nonce[31];
}

static int mark_due(const struct link *link)
{
	int offer = mark_of(link->auth.nonce);

	if (offer == NO_MARK || offer == DST_WIRE_MARK_UNAVAILABLE || offer == DST_WIRE_MARK_MPTCP)
		return offer;
	return settings.clear ? DST_WIRE_MARK_OFF : DST_WIRE_MARK_ENCRYPT;
}

static void begin_records(struct link *link, struct stream *stream)
{
	static u8 records[MAX_LINKS][2][RECORD_EXTRA + MAX_TEXT];

	stream->reader.record = records[link - links][stream == &link->in];
}

/* Noise itself is the target's code, which selftests/unit/noise.c checks. */
static void take_noise(struct link *link)
{
	u8 prologue[sizeof(link->auth) + sizeof(struct dst_wire_challenge)], psk[DST_WIRE_SECRET];
	u8 ephemeral[DST_WIRE_SECRET] = { 0, link - links }, secrets[2][DST_WIRE_SECRET];
	const struct link *other;
	struct dstb_noise noise;

	for (other = links; other < links + nr_links; other++)
		MUST(other == link ||
		     memcmp(other->challenge.noise, link->challenge.noise, DST_WIRE_SECRET));
	memcpy(mempcpy(prologue, &link->auth, sizeof(link->auth)), &link->challenge,
	       sizeof(struct dst_wire_challenge));
	hmac(link->auth.key, "noise", 5, psk);
	dstb_noise_init(&noise, psk, ephemeral, prologue, sizeof(prologue));
	MUST(dstb_noise_read(&noise, link->challenge.noise, 0));
	MUST(dstb_noise_write(&noise, link->encrypt, 0));
	dstb_noise_split(&noise, secrets);
	dstb_record_key_derive(&link->in.reader.cipher.key, secrets[0]);
	dstb_record_key_derive(&link->out.reader.cipher.key, secrets[1]);
	link->sealer = link->out.reader.cipher;
	begin_records(link, &link->in);
}

/* The target proves only a key that opens the export on this connection, and with a new nonce. */
static void take_challenge(struct link *link)
{
	const struct dst_wire_auth *auth = &link->auth;
	const struct link *other;
	u8 proof[DST_WIRE_SECRET];

	MUST(link->has_auth && !link->challenged && !link->answered);
	MUST(settings.rights[link->peer] && !settings.tls && !strcmp(auth->export, EXPORT));
	MUST(!strcmp(auth->key, KEY) || (!settings.keyed && !strcmp(auth->key, OTHER_KEY)));
	MUST(le32_to_cpu(auth->secret_id) == oracle_secret_id(auth->key));
	MUST(!auth->tls && !memcmp(&auth->ends, &link->ends, sizeof(link->ends)));
	for (other = links; other < links + nr_links; other++)
		MUST(memcmp(other->challenge.nonce, link->in.challenge.nonce, DST_WIRE_SECRET));
	link->challenged = true;
	link->challenge = link->in.challenge;
	prove(link, 'T', proof);
	MUST(!memcmp(proof, link->challenge.proof, sizeof(proof)));
	prove(link, 'I', link->proof);
	link->mark = mark_of(link->challenge.nonce);
	MUST(link->mark == mark_due(link));
	MUST(link->in.msg.length == (link->mark == DST_WIRE_MARK_ENCRYPT ? 112 : 64));
	if (link->mark == DST_WIRE_MARK_ENCRYPT)
		take_noise(link);
}

/* Takes the message that follows the mark ENCRYPT. */
static void take_encrypt(struct link *link)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_ENCRYPT, .length = DST_WIRE_NOISE };
	struct dst_wire_hdr right;

	dstb_wire_encode(&right, &msg);
	link->forged = memcmp(&link->out.hdr, &right, sizeof(right)) ||
		       memcmp(link->out.encrypt, link->encrypt, DST_WIRE_NOISE);
	link->out.opaque = link->forged;
	if (!link->forged)
		begin_records(link, &link->out);
}

/* The peers never complete a TLS handshake. */
static u32 right_of(const struct link *link)
{
	bool proven = link->challenged && !memcmp(link->hello.proof, link->proof, DST_WIRE_SECRET);

	if ((link->has_auth && !proven) || (settings.keyed && strcmp(link->auth.key, KEY)))
		return DST_RIGHT_NONE;
	return settings.tls ? DST_RIGHT_NONE : settings.rights[link->peer];
}

static bool writes(const struct link *link)
{
	return link->hello.role != DST_WIRE_READER;
}

/* The mark of a session is that of its connection 0. */
static bool is_allowed(const struct link *link)
{
	int mark = (link->session ?: link)->mark;

	return right_of(link) >= (writes(link) ? DST_RIGHT_WRITE : DST_RIGHT_READ) &&
	       mark != (settings.clear ? DST_WIRE_MARK_ENCRYPT : DST_WIRE_MARK_OFF);
}

static bool same_volume(const struct link *a, const struct link *b)
{
	return !memcmp(a->hello.client, b->hello.client, sizeof(a->hello.client));
}

static bool same_initiator(const struct link *a, const struct link *b)
{
	return same_volume(a, b) && a->hello.instance == b->hello.instance;
}

/* A key is one peer, at each address. */
static bool same_peer(const struct link *a, const struct link *b)
{
	return !strcmp(a->auth.key, b->auth.key) && (a->has_auth || a->peer == b->peer);
}

/* An identity is no secret. Another peer may use it only if it could take over anyway. */
static bool may_act_for(const struct link *link, const struct link *session)
{
	return same_initiator(link, session) &&
	       (same_peer(link, session) || right_of(link) == DST_RIGHT_TAKEOVER);
}

/* Returns true if neither end has closed the connection. */
static bool is_open(const struct link *link)
{
	char byte;
	ssize_t got = link->fd < 0 ? 0 : recv(link->fd, &byte, 1, MSG_PEEK);

	return got > 0 || (got < 0 && errno == EAGAIN);
}

static bool is_silent_for(const struct link *session_request)
{
	const struct link *last = past.writer;

	return (last && last->released && last->may_release &&
		last->hello.role == DST_WIRE_WRITER) ||
	       elapsed_ms - past.heard_at >= le32_to_cpu(session_request->hello.failover_ms);
}

/* ---- WELCOME ---- */

/* A peer that has lost its right to write does not wait for its old writes when it only reads. */
static bool must_end_first(const struct link *old, const struct link *link)
{
	if (writes(old) && writes(link) &&
	    (old->hello.role != DST_WIRE_SHARED || link->hello.role != DST_WIRE_SHARED))
		return true;
	return same_initiator(old, link) && old->peer == link->peer && same_peer(old, link) &&
	       (!writes(old) || right_of(link) >= DST_RIGHT_WRITE);
}

static void open_session(struct link *link)
{
	struct link *old;

	for (old = links; old < links + nr_links; old++) {
		if (!old->session || !must_end_first(old->session, link))
			continue;
		MUST(!is_open(old));
		old->session->succeeded = true;
	}
	if (link->hello.hello_flags & DST_WIRE_HELLO_IF_SILENT)
		MUST(is_silent_for(link));
	if (link->mark == DST_WIRE_MARK_ENCRYPT && !nr_encrypted++)
		atexit(say_encrypted);
	link->session = link;
	link->may_release = right_of(link) == DST_RIGHT_TAKEOVER;
	if (writes(link)) {
		past.writer = link;
		past.heard_at = elapsed_ms;
	}
}

static void join_session(struct link *link)
{
	struct link *other, *session = NULL;

	for (other = links; other < links + nr_links; other++) {
		if (!other->session || other->welcome.session != link->hello.session)
			continue;
		MUST(other->hello.conn != link->hello.conn);
		session = other->session;
	}
	MUST(session && !session->succeeded && may_act_for(link, session));
	MUST(link->hello.role == session->hello.role && link->mark == session->mark);
	MUST(le16_to_cpu(link->hello.conn) < le16_to_cpu(session->welcome.nr_conns));
	MUST(!memcmp(&link->welcome, &session->welcome, sizeof(link->welcome)));
	link->session = session;
}

static void take_welcome(struct link *link)
{
	const struct dst_wire_hello *hello = &link->hello;

	link->welcome = link->in.welcome;
	MUST(!dstb_wire_check_welcome(&link->in.msg, &link->welcome));
	MUST(link->has_hello && !strcmp(hello->export, EXPORT) && !settings.suspended);
	MUST(is_allowed(link));
	MUST(!(hello->hello_flags & TAKES_OVER) || right_of(link) == DST_RIGHT_TAKEOVER);
	MUST(!writes(link) || !settings.read_only);
	MUST(hello->role != DST_WIRE_SHARED || settings.shared);
	MUST(hello->role != DST_WIRE_FORWARD);
	MUST(!past.lost || link->welcome.instance != past.instance);
	past.instance = link->welcome.instance;
	past.lost = false;
	if (hello->conn)
		join_session(link);
	else if (!(hello->hello_flags & DST_WIRE_HELLO_PROBE))
		open_session(link);
}

/* ---- the messages of a session ---- */

static bool may_fence(const struct link *session_request, const struct link *session)
{
	if (right_of(session_request) != DST_RIGHT_TAKEOVER || !writes(session))
		return false;
	switch (session_request->hello.hello_flags) {
	case DST_WIRE_HELLO_TAKEOVER:
		return true;
	case DST_WIRE_HELLO_IF_OLDER:
		return same_volume(session_request, session) &&
		       le64_to_cpu(session_request->hello.term) > le64_to_cpu(session->hello.term);
	case DST_WIRE_HELLO_IF_SILENT:
		return same_volume(session_request, session) && is_silent_for(session_request);
	default:
		return false;
	}
}

/* A standby needs the right to take over. */
static bool is_barred(const struct link *session)
{
	bool standby = session->hello.hello_flags & DST_WIRE_HELLO_STANDBY;
	const struct link *link;

	for (link = links; link < links + nr_links; link++)
		if (link->session == session &&
		    (!is_allowed(link) || (standby && right_of(link) != DST_RIGHT_TAKEOVER)))
			return true;
	return false;
}

/* Returns true if the target has a reason to end a session with this status. */
static bool is_explained(const struct link *session, u32 status)
{
	const struct link *session_request;

	if (status == DST_WIRE_ESUSPENDED)
		return settings.suspended;
	if (status == DST_WIRE_ESESSION && (session->lost || is_barred(session)))
		return true;
	for (session_request = links; session_request < links + nr_links; session_request++) {
		if (!session_request->has_hello || session_request->answered ||
		    session_request->hello.conn ||
		    session_request->hello.hello_flags & DST_WIRE_HELLO_PROBE ||
		    !is_allowed(session_request))
			continue;
		if ((status == DST_WIRE_EFENCED && may_fence(session_request, session)) ||
		    (status == DST_WIRE_ESESSION && may_act_for(session_request, session)))
			return true;
	}
	return false;
}

/* A lease begins when its PING was sent. */
static void take_pong(struct link *link)
{
	MUST(link->pongs < link->pings);
	if (writes(link) && link->pongs < MAX_PINGS)
		past.heard_at = max(past.heard_at, link->ping_times[link->pongs]);
	link->pongs++;
}

static void take_reply(struct link *link, const struct dstb_wire_msg *msg)
{
	MUST(msg->flags == DST_WIRE_F_REPLY && msg->tag < DSTB_TARGET_DEPTH);
	MUST(link->commands[msg->tag]);
	link->commands[msg->tag]--;
	/* A reader's FLUSH does nothing. */
	if (link->doomed[msg->tag] && (msg->op != DST_WIRE_FLUSH || writes(link)))
		MUST(msg->status);
}

static void take_received(struct link *link)
{
	const struct dstb_wire_msg *msg = &link->in.msg;
	const struct link *session = link->session;

	if (msg->op == DST_WIRE_CHALLENGE) {
		take_challenge(link);
		return;
	}
	if (!session) {
		MUST(!link->answered);
		link->answered = true;
		link->in.opaque = msg->op == DST_WIRE_STARTTLS;
		if (msg->op == DST_WIRE_WELCOME)
			take_welcome(link);
		else if (msg->op == DST_WIRE_REJECT)
			MUST(msg->status && msg->length <= DST_WIRE_TEXT);
		else
			MUST(msg->op == DST_WIRE_STARTTLS && link->peer < NR_PEERS - 1);
		return;
	}
	MUST(!session->succeeded && msg->epoch == le64_to_cpu(session->welcome.epoch));
	if (msg->op == DST_WIRE_BYE)
		MUST(is_explained(session, msg->status));
	else if (msg->op == DST_WIRE_PING)
		take_pong(link);
	else if (msg->op != DST_WIRE_SUSPENDING)
		take_reply(link, msg);
}

/* Only what is on the wire counts, because the input can damage any message. */
static void take_sent(struct link *link)
{
	const struct dstb_wire_msg *msg = &link->out.msg;

	if (link->mark == DST_WIRE_MARK_ENCRYPT && !link->out.reader.record) {
		take_encrypt(link);
	} else if (msg->op == DST_WIRE_AUTH) {
		if (link->has_auth || link->has_hello)
			return;
		link->auth = link->out.auth;
		link->has_auth = true;
	} else if (msg->op == DST_WIRE_HELLO) {
		if (!link->has_hello)
			link->hello = link->out.hello;
		link->has_hello = true;
	} else if (msg->op == DST_WIRE_PING) {
		if (link->pings < MAX_PINGS)
			link->ping_times[link->pings] = elapsed_ms;
		link->pings++;
	} else if (msg->op == DST_WIRE_BYE) {
		if (link->session && msg->flags & DST_WIRE_F_RELEASE)
			link->session->released = true;
	} else if (msg->tag < DSTB_TARGET_DEPTH && !link->commands[msg->tag]++) {
		link->doomed[msg->tag] = link->session && link->session->lost;
	}
}

/* ---- streams ---- */

/* Returns true if the byte completes a message. */
static bool stream_add(struct stream *stream, u8 byte)
{
	u64 at = stream->have++;

	if (at < sizeof(stream->hdr))
		((u8 *)&stream->hdr)[at] = byte;
	else if (at - sizeof(stream->hdr) < sizeof(stream->hello))
		((u8 *)&stream->hello)[at - sizeof(stream->hdr)] = byte;
	if (stream->have == sizeof(stream->hdr))
		stream->opaque = dstb_wire_decode(&stream->hdr, &stream->msg);
	return !stream->opaque &&
	       stream->have == sizeof(stream->hdr) + dstb_wire_payload(&stream->msg);
}

/* Returns how many of the next @len bytes are data that no check needs. Keeps the last one. */
static size_t stream_skip(struct stream *stream, size_t len)
{
	u64 end = sizeof(stream->hdr) + dstb_wire_payload(&stream->msg);

	if (stream->have < sizeof(stream->hdr) + sizeof(stream->hello))
		return 0;
	len = min(len, end - stream->have) - 1;
	stream->have += len;
	return len;
}

/* Returns how many bytes it has used. It stops where records begin. */
static size_t parse_messages(struct link *link, struct stream *stream, const u8 *bytes, size_t len)
{
	const u8 *record = stream->reader.record;
	size_t at;

	for (at = 0; at < len && !stream->opaque && stream->reader.record == record; at++) {
		at += stream_skip(stream, len - at);
		if (!stream_add(stream, bytes[at]))
			continue;
		stream->have = 0;
		if (stream == &link->in)
			take_received(link);
		else
			take_sent(link);
	}
	return at;
}

/* Nothing counts from an invalid record on. So the target has no excuse for using it. */
static void parse(struct link *link, struct stream *stream, const u8 *bytes, size_t len)
{
	const u8 *end = bytes + len;
	ssize_t text;

	if (!stream->reader.record)
		bytes += parse_messages(link, stream, bytes, len);
	while (bytes < end && !stream->opaque) {
		MUST(link->out.reader.record); /* the target is silent until the right ENCRYPT */
		text = record_take(&stream->reader, &bytes, end);
		if (text >= 0) {
			parse_messages(link, stream, stream->reader.record + RECORD_HEAD, text);
			continue;
		}
		MUST(stream == &link->out);
		link->forged = true;
		stream->opaque = true;
	}
}

/* The socket has taken these bytes of the peer. */
void oracle_sent(struct link *link, const u8 *bytes, size_t len)
{
	parse(link, &link->out, bytes, len);
}

/* Reads and checks all that the target has sent. */
void oracle_receive(struct link *link)
{
	static u8 bytes[1 << 16];
	ssize_t got;

	do {
		got = link->fd < 0 ? 0 : recv(link->fd, bytes, sizeof(bytes), 0);
		parse(link, &link->in, bytes, max(got, 0));
	} while (got == sizeof(bytes));
	MUST(!link->in.opaque || (link->answered && link->in.msg.op == DST_WIRE_STARTTLS));
}

/* ---- the disk and the operator ---- */

/* The disk executes a command. Only the export's own flush has no epoch. */
void oracle_executes(const struct dstb_wire_msg *msg)
{
	const struct link *link, *session = NULL;

	if (!msg->epoch && msg->op == DST_WIRE_FLUSH)
		return;
	for (link = links; link < links + nr_links; link++)
		if (link->session && le64_to_cpu(link->welcome.epoch) == msg->epoch)
			session = link->session;
	MUST(session);
	MUST(!session->succeeded);
	MUST(!session->lost);
	MUST(writes(session) || msg->op == DST_WIRE_READ);
}

/* The disk has reported that its cache is lost. */
void oracle_loss(void)
{
	struct link *link;

	past.lost = true;
	for (link = links; link < links + nr_links; link++)
		link->lost = link->session;
}

/* The target has taken a new allow-list. */
void oracle_new_rights(void)
{
	struct link *link;

	for (link = links; link < links + nr_links; link++) {
		link->may_release |= right_of(link) == DST_RIGHT_TAKEOVER;
		if (link->session && !is_allowed(link))
			MUST(!is_open(link));
	}
}

/* The target has finished and reported all its jobs. */
void oracle_idle(void)
{
	const struct link *link;

	for (link = links; link < links + nr_links; link++) {
		MUST(!link->lost || !is_open(link));
		/* A target that can't send may stop reading. */
		MUST(!link->forged || link->throttled || !is_open(link));
	}
}
