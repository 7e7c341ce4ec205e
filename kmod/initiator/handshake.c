// SPDX-License-Identifier: GPL-2.0
/*
 * The initiator's side of the handshake: connect, start TLS if it is needed, prove the key and
 * encrypt, send HELLO, and receive WELCOME or REJECT. It runs in the task that opens the node.
 *
 * DST_WIRE_HANDSHAKE_MS limits its time. With TLS, the limit applies separately before, during and
 * after the TLS handshake. A forced stop of the volume cancels the handshake.
 */
#include <linux/delay.h>
#include <linux/net.h>
#include <linux/random.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <net/sock.h>

#include "initiator/initiator.h"
#include "net/access.h"
#include "net/keys.h"
#include "net/records.h"
#include "net/tlshd.h"
#include "net/transport.h"
#include "recovery/reservation.h"

/* For how long a handshake is repeated if the target has no room for it, and the longest pause. */
#define TARGET_FULL_MS	10000
#define TARGET_FULL_PAUSE_MS 400

static atomic_t nr_handshakes = ATOMIC_INIT(0); /* in progress on this machine */

struct hello_msg {
	struct dst_wire_hdr hdr;
	struct dst_wire_hello hello;
} __packed __aligned(8);

struct auth_msg {
	struct dst_wire_hdr hdr;
	struct dst_wire_auth auth;
} __packed __aligned(8);

struct encrypt_msg {
	struct dst_wire_hdr hdr;
	u8 noise[DST_WIRE_NOISE];
} __packed __aligned(8);

/* A handshake in progress. */
struct handshake {
	const struct dstb_session_config *cfg;
	struct socket *sock;
	char target[DSTB_ADDR_TEXT];	/* its address, for error messages */
	unsigned long deadline;		/* in jiffies */
	struct dstb_errmsg *errmsg;
	const struct dstb_secret *secret; /* its id is 0 without a key */
	bool needs_tls;			/* the address or the target has asked for it */
	struct dstb_tls tls;		/* unused without TLS */
	u8 mark;			/* enum dst_wire_mark of the CHALLENGE */
	bool tls_ended;			/* tlshd has reported a result */
	bool answered;			/* the target has sent a header */
	bool target_full;		/* the target may have too many handshakes in progress */
};

static u32 wanted_features(const struct dstb_session_config *cfg)
{
	return (cfg->data_digest ? DST_WIRE_FEAT_DATA_DIGEST : 0) |
	       (cfg->metadata && cfg->role == DST_WIRE_WRITER ? DST_WIRE_FEAT_RECENT : 0);
}

static void hello_fill(struct hello_msg *m, const struct dstb_session_config *cfg, u32 conn,
		       u32 nr_conns, u64 session)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_HELLO, .length = sizeof(m->hello) };
	struct dst_wire_hello *h = &m->hello;

	h->version_min = DST_WIRE_VERSION;
	h->version_max = DST_WIRE_VERSION;
	h->role = cfg->role;
	h->conn = cpu_to_le16(conn);
	h->nr_conns = cpu_to_le16(nr_conns);
	h->depth = cpu_to_le16(cfg->depth ?: DSTB_WANTED_DEPTH);
	cfg->client->fill_stacking(cfg->client, h);
	h->max_request = cpu_to_le32(DST_WIRE_MAX_REQUEST);
	h->window = cpu_to_le32(cfg->window ?: DSTB_WANTED_WINDOW);
	h->features = cpu_to_le32(wanted_features(cfg));
	h->hello_flags = conn ? 0 : cfg->flags;
	h->term = cpu_to_le64(READ_ONCE(cfg->client->term));
	h->failover_ms = cpu_to_le32(READ_ONCE(cfg->client->silence_ms));
	h->release = cpu_to_le32(dstb_release());
	if (cfg->probe)
		h->hello_flags = DST_WIRE_HELLO_PROBE;
	/* A probe has a random instance, so a target can't mistake it for a node of the volume. */
	h->instance = cpu_to_le64(cfg->probe ? get_random_u64() | 1 : cfg->client->instance);
	h->session = cpu_to_le64(session);
	export_uuid(h->client, &cfg->client->uuid);
	strscpy(h->volume, cfg->client->name, sizeof(h->volume));
	strscpy(h->export, cfg->export, sizeof(h->export));
	dstb_wire_encode(&m->hdr, &msg);
}

/* Sends or receives exactly @len bytes. Fails at the deadline, or when the volume is dead. */
static int transfer(const struct handshake *hs, void *buf, size_t len, bool send)
{
	struct socket *sock = hs->sock;
	size_t done = 0;

	while (done < len) {
		struct kvec vec = { .iov_base = buf + done, .iov_len = len - done };
		struct msghdr msg = { .msg_flags = MSG_NOSIGNAL };
		int ret = send ? kernel_sendmsg(sock, &msg, &vec, 1, len - done) :
				 kernel_recvmsg(sock, &msg, &vec, 1, len - done, msg.msg_flags);

		if (!ret)
			return -ECONNRESET;
		if (ret < 0 && ret != -EAGAIN)
			return ret;
		done += max(ret, 0);
		if (done < len && dstb_client_is_ending(hs->cfg->client))
			return -ECANCELED;
		if (done < len && time_after(jiffies, hs->deadline))
			return -ETIMEDOUT;
	}
	return 0;
}

static int receive_reject(const struct handshake *hs, const struct dstb_wire_msg *msg)
{
	struct dstb_errmsg *errmsg = hs->errmsg;
	char text[DST_WIRE_TEXT + 1] = "";
	u32 i;

	if (msg->length > DST_WIRE_TEXT || transfer(hs, text, msg->length, false))
		return dstb_error(errmsg, -EPROTO,
				  "%s does not follow the DST protocol: malformed REJECT",
				  hs->target);
	/* The text comes from the peer, so replace unprintable characters. */
	for (i = 0; text[i]; i++)
		if (!isascii(text[i]) || !isprint(text[i]))
			text[i] = '?';
	return dstb_advise(errmsg, dstb_wire_errno(msg->status),
			   msg->status == DST_WIRE_EROFS ? DST_ADVICE_RAW_READ_ONLY :
							   DST_ADVICE_NONE,
			   "%s: %s", hs->target, text);
}

static int tls_failed(const struct handshake *hs, int err)
{
	enum dst_advice advice = err == -ENOKEY ? DST_ADVICE_NO_KEY : DST_ADVICE_NONE;

	if (err == -EKEYREJECTED && hs->tls.method == DST_WIRE_TLS_PSK)
		advice = DST_ADVICE_OTHER_KEY;
	return dstb_advise(hs->errmsg, -EACCES, advice, "%s: %s%s", hs->target,
			   err == -ESRCH || err == -ENOKEY ? "on this machine, " : "",
			   dstb_tls_error(&hs->tls, err));
}

static int io_failed(const struct handshake *hs, int err)
{
	/* In TLS 1.3 the client is done before the server has checked its certificate. */
	if (hs->sock->file && hs->tls.method == DST_WIRE_TLS_X509 &&
	    (err == -EIO || err == -EPIPE || err == -ECONNRESET || err == -EBADMSG))
		return tls_failed(hs, -EKEYREJECTED);
	if (err == -EBADMSG)
		return dstb_error(hs->errmsg, -ECONNRESET,
				  "%s: data was changed on its way through the network",
				  hs->target);
	if (err == -ETIMEDOUT)
		return dstb_error(hs->errmsg, err, "%s: connected, but no answer for %u s",
				  hs->target, DST_WIRE_HANDSHAKE_MS / 1000);
	return dstb_error(hs->errmsg, err, "%s: connection lost in the handshake: %s",
			  hs->target, dstb_strerror(err));
}

static int protocol_error(const struct handshake *hs, const char *why)
{
	return dstb_error(hs->errmsg, -EPROTO, "%s does not follow the DST protocol: %s",
			  hs->target, why);
}

/* A target without room closes a new connection at once, maybe before connect() has returned. */
static bool is_reset(int err)
{
	return err == -ECONNRESET || err == -EPIPE;
}

/* Sends a message, and receives the header of the answer. A REJECT is an error. */
static int exchange(struct handshake *hs, void *request, size_t len,
		    struct dstb_wire_msg *answer)
{
	struct dst_wire_hdr hdr;
	const char *why;
	int err;

	err = transfer(hs, request, len, true) ?: transfer(hs, &hdr, sizeof(hdr), false);
	hs->target_full = !hs->answered && is_reset(err);
	if (err)
		return io_failed(hs, err);
	hs->answered = true;
	why = dstb_wire_decode(&hdr, answer);
	if (why)
		return protocol_error(hs, why);
	return answer->op == DST_WIRE_REJECT ? receive_reject(hs, answer) : 0;
}

static int check_features(const struct handshake *hs, u32 granted)
{
	if (granted & ~wanted_features(hs->cfg))
		return protocol_error(hs, "grants a feature that was not requested");
	if (hs->cfg->data_digest && !(granted & DST_WIRE_FEAT_DATA_DIGEST))
		return dstb_advise(hs->errmsg, -EPROTONOSUPPORT, DST_ADVICE_NO_DIGESTS,
				   "%s has no data digests", hs->target);
	return 0;
}

static int exchange_hello(struct handshake *hs, struct hello_msg *hello,
			  struct dst_wire_welcome *welcome)
{
	struct dstb_wire_msg msg;
	const char *why;
	int err;

	err = exchange(hs, hello, sizeof(*hello), &msg);
	if (err)
		return err;
	if (msg.op != DST_WIRE_WELCOME || msg.length != sizeof(*welcome))
		return protocol_error(hs, "no WELCOME");
	err = transfer(hs, welcome, sizeof(*welcome), false);
	if (err)
		return io_failed(hs, err);
	why = dstb_wire_check_welcome(&msg, welcome);
	return why ? protocol_error(hs, why) : check_features(hs, le32_to_cpu(welcome->features));
}

static void note_tls_end(struct dstb_tls *tls)
{
	struct handshake *hs = container_of(tls, struct handshake, tls);

	WRITE_ONCE(hs->tls_ended, true);
	dstb_wake_var((void *)hs->cfg->client);
}

static int run_tls(struct handshake *hs)
{
	const struct dstb_client *client = hs->cfg->client;
	int err;

	hs->tls_ended = false;
	hs->tls.notify = note_tls_end;
	err = dstb_tls_begin(&hs->tls, &hs->sock, hs->cfg->addr);
	if (!err)
		dstb_wait_var((void *)client,
			      READ_ONCE(hs->tls_ended) || dstb_client_is_ending(client),
			      TASK_KILLABLE, (long)msecs_to_jiffies(DST_WIRE_HANDSHAKE_MS));
	err = err ?: dstb_tls_end(&hs->tls);
	hs->deadline = jiffies + msecs_to_jiffies(DST_WIRE_HANDSHAKE_MS);
	return err ? tls_failed(hs, err) : 0;
}

static int start_tls(struct handshake *hs)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_STARTTLS };
	struct dst_wire_hdr hdr;

	hs->tls.method = hs->cfg->addr->key[0] ? DST_WIRE_TLS_PSK : DST_WIRE_TLS_X509;
	hs->tls.secret_id = hs->secret->id;
	msg.tag = hs->tls.method;
	dstb_wire_encode(&hdr, &msg);
	/* This answer is not authenticated. So its status must not suspend anything. */
	if (exchange(hs, &hdr, sizeof(hdr), &msg)) {
		hs->target_full |= msg.op == DST_WIRE_REJECT && msg.status == DST_WIRE_ELIMIT;
		return -EACCES;
	}
	if (msg.op != DST_WIRE_STARTTLS || msg.flags != DST_WIRE_F_REPLY)
		return protocol_error(hs, "no reply to STARTTLS");
	return run_tls(hs);
}

/* A REJECT of AUTH is not authenticated. So its status must not suspend or fence anything. */
static int auth_refused(struct handshake *hs, u32 status)
{
	hs->needs_tls |= status == DST_WIRE_ETLS && hs->cfg->addr->transport == DST_TRANSPORT_TCP;
	dstb_set_advice(hs->errmsg,
			status == DST_WIRE_EKEY ? DST_ADVICE_OTHER_KEY : DST_ADVICE_NONE);
	return status == DST_WIRE_ENOENT ? -ENOENT : -EACCES;
}

/* Only the address decides, never what TCP has negotiated. An ETLS does not change the offer. */
static u32 offer_of(const struct dstb_addr *addr)
{
	if (addr->transport == DST_TRANSPORT_MPTCP)
		return DST_WIRE_MARK_MPTCP;
	if (addr->transport != DST_TRANSPORT_TCP)
		return DST_WIRE_UNMARKED;
	return dstb_records_are_available() ? DST_WIRE_MARK_ENCRYPT : DST_WIRE_MARK_UNAVAILABLE;
}

/* Answers the first message of Noise. HELLO follows at once, so this costs no round trip. */
static noinline_for_stack int exchange_keys(struct handshake *hs, const struct dst_wire_auth *auth,
					    struct dst_wire_long_challenge *challenge)
{
	struct dstb_wire_msg msg = { .op = DST_WIRE_ENCRYPT, .length = DST_WIRE_NOISE };
	struct dstb_record_keys keys;
	struct dstb_noise noise;
	struct encrypt_msg m;
	int err;

	dstb_exchange_begin(&noise, hs->secret, auth, challenge);
	if (!dstb_noise_read(&noise, challenge->noise, 0) ||
	    !dstb_noise_write(&noise, m.noise, 0)) {
		memzero_explicit(&noise, sizeof(noise));
		return io_failed(hs, -EBADMSG);
	}
	dstb_wire_encode(&m.hdr, &msg);
	err = transfer(hs, &m, sizeof(m), true);
	dstb_exchange_end(&noise, false, &keys);
	if (err) {
		memzero_explicit(&keys, sizeof(keys));
		return io_failed(hs, err);
	}
	err = dstb_records_start(hs->sock, &keys);
	if (err == -ENOTCONN)
		return io_failed(hs, -ECONNRESET);
	return err ? dstb_error(hs->errmsg, -EACCES, "%s: this machine can't encrypt: %s",
				hs->target, dstb_records_error(err)) : 0;
}

/* Lets the target prove the key, and only then puts the initiator's proof into the HELLO. */
static noinline_for_stack int authenticate(struct handshake *hs, struct dst_wire_hello *hello)
{
	struct auth_msg m = {
		.auth.secret_id = cpu_to_le32(hs->secret->id),
		.auth.tls = cpu_to_le32(hs->needs_tls),
	};
	struct dstb_wire_msg msg = { .op = DST_WIRE_AUTH, .length = sizeof(m.auth) };
	u32 offer = offer_of(hs->cfg->addr);
	struct dst_wire_long_challenge challenge;
	struct dstb_proofs proofs;
	const char *why;
	int err;

	get_random_bytes(m.auth.nonce, sizeof(m.auth.nonce));
	if (offer)
		dstb_nonce_mark(m.auth.nonce, offer);
	strscpy(m.auth.key, hs->cfg->addr->key);
	strscpy(m.auth.export, hello->export);
	dstb_transport_get_ends(hs->sock, false, &m.auth.ends);
	dstb_wire_encode(&m.hdr, &msg);
	err = exchange(hs, &m, sizeof(m), &msg);
	if (err)
		return msg.op == DST_WIRE_REJECT ? auth_refused(hs, msg.status) : err;
	why = dstb_wire_check_challenge(&msg);
	if (why)
		return protocol_error(hs, why);
	err = transfer(hs, &challenge, msg.length, false);
	if (err)
		return io_failed(hs, err);
	dstb_proofs_compute(hs->secret, &m.auth, challenge.nonce, &proofs);
	if (!dstb_proof_equal(challenge.proof, proofs.target))
		return dstb_error(hs->errmsg, -EACCES,
				  "%s: its proof of key %s is wrong. See which program listens there",
				  hs->target, m.auth.key);
	memcpy(hello->proof, proofs.initiator, sizeof(hello->proof));
	hs->mark = dstb_nonce_get_mark(challenge.nonce);
	if (hs->mark != DST_WIRE_MARK_ENCRYPT)
		return msg.length == sizeof(struct dst_wire_challenge) ? 0 :
		       io_failed(hs, -EBADMSG);
	if (offer != DST_WIRE_MARK_ENCRYPT || hs->needs_tls)
		return protocol_error(hs, "encrypts, although that was not offered");
	return msg.length == sizeof(challenge) ? exchange_keys(hs, &m.auth, &challenge) :
						 io_failed(hs, -EBADMSG);
}

static const char *connect_error(int err)
{
	switch (err) {
	case -ECONNREFUSED:
		return "connection refused: no export listens on this address";
	case -ECONNRESET:
	case -EPIPE:
		return "the target has closed the connection";
	case -ETIMEDOUT:
		return "no answer";
	case -ENETUNREACH:
	case -EHOSTUNREACH:
	case -EADDRNOTAVAIL:
	case -ENODEV:
		return "can't be reached from here";
	case -ECANCELED:
		return "its volume is fenced, or being stopped";
	case -ENOENT:
		return "no such socket";
	case -EPROTONOSUPPORT:
	case -ENOPROTOOPT:
		return "MPTCP is not in this kernel, or turned off (sysctl net.mptcp.enabled)";
	case -EAFNOSUPPORT:
		return "this kernel does not support the address family";
	default:
		return "can't connect";
	}
}

/* Connects, and runs the handshake. After an error no socket is left. */
static int attempt(struct handshake *hs, struct hello_msg *hello, struct dst_wire_welcome *welcome)
{
	const struct dstb_session_config *cfg = hs->cfg;
	int err;

	*hs = (struct handshake){
		.cfg = cfg, .errmsg = hs->errmsg, .secret = hs->secret, .needs_tls = hs->needs_tls,
		.deadline = jiffies + msecs_to_jiffies(DST_WIRE_HANDSHAKE_MS),
	};
	dstb_addr_text(cfg->addr, hs->target, sizeof(hs->target));
	err = dstb_transport_connect(cfg->client->net, cfg->addr,
				     cfg->hurry ? DSTB_HURRY_MS : DST_WIRE_HANDSHAKE_MS,
				     cfg->client, &hs->sock);
	if (err) {
		hs->target_full = is_reset(err);
		dstb_set_error_msg(hs->errmsg, "%s: %s", hs->target, connect_error(err));
		if (err == -ETIMEDOUT || err == -EHOSTUNREACH || err == -ENETUNREACH)
			dstb_set_advice(hs->errmsg, DST_ADVICE_FIREWALL);
		return cfg->hurry && err == -ETIMEDOUT ? -ETIME : err;
	}
	if (hs->needs_tls)
		err = start_tls(hs);
	if (!err && hs->secret->id)
		err = authenticate(hs, &hello->hello);
	if (!err)
		err = exchange_hello(hs, hello, welcome);
	if (err)
		dstb_transport_release(hs->sock);
	return err;
}

/*
 * A target limits the handshakes of one peer, and many volumes that start at once exceed the limit.
 * An assembly would then leave out a healthy node. So try again, but only if other handshakes of
 * this machine can be the cause.
 */
static int attempt_until_room(struct handshake *hs, struct hello_msg *hello,
			      struct dst_wire_welcome *welcome)
{
	unsigned long end = jiffies + msecs_to_jiffies(TARGET_FULL_MS);
	bool others;
	int err;

	atomic_inc(&nr_handshakes);
	for (;;) {
		others = atomic_read(&nr_handshakes) > 1;
		err = attempt(hs, hello, welcome);
		others |= atomic_read(&nr_handshakes) > 1;
		if (!hs->target_full || !others || time_after(jiffies, end))
			break;
		msleep(get_random_u32_inclusive(20, TARGET_FULL_PAUSE_MS));
		if (dstb_client_is_ending(hs->cfg->client) || fatal_signal_pending(current))
			break;
		if (hs->errmsg)
			hs->errmsg->text[0] = 0;
	}
	atomic_dec(&nr_handshakes);
	return err;
}

static int report_no_key(struct handshake *hs, const char *key)
{
	dstb_addr_text(hs->cfg->addr, hs->target, sizeof(hs->target));
	if (!strcmp(key, DSTB_KEY_NOT_GIVEN))
		return dstb_advise(hs->errmsg, -EACCES, DST_ADVICE_UNNAMED_KEY,
				   "%s needs a key, and none was named", hs->target);
	return dstb_advise(hs->errmsg, -EACCES, DST_ADVICE_NO_KEY,
			   "%s: the key %s is not loaded on this machine", hs->target, key);
}

static enum dst_encryption encryption_of(const struct handshake *hs)
{
	struct dstb_peer target = {
		.family = hs->cfg->addr->ss.ss_family, .tls = hs->needs_tls, .mark = hs->mark,
	};

	strscpy(target.name, hs->cfg->addr->key);
	return dstb_peer_encryption(&target);
}

/**
 * dstb_handshake() - open one connection of a session
 * @cfg:	the volume that connects, and the export
 * @conn:	number of the connection
 * @nr_conns:	connections wanted
 * @session:	number of the session; 0 for the first connection
 * @welcome:	gets the target's WELCOME, validated
 * @encryption:	gets the enum dst_encryption of the connection
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps for some seconds at most.
 * Return: the connected socket, or an ERR_PTR.
 */
struct socket *dstb_handshake(const struct dstb_session_config *cfg, u32 conn, u32 nr_conns,
			      u64 session, struct dst_wire_welcome *welcome, u8 *encryption,
			      struct dstb_errmsg *errmsg)
{
	struct hello_msg *hello __free(kfree) = kzalloc(sizeof(*hello), GFP_KERNEL);
	bool tls = cfg->addr->transport == DST_TRANSPORT_TLS;
	struct dstb_secret secret = {};
	struct handshake hs = { .cfg = cfg, .errmsg = errmsg, .secret = &secret, .needs_tls = tls };
	const char *key = cfg->addr->key;
	int err;

	if (!hello)
		return ERR_PTR(-ENOMEM);
	if (*key && !dstb_key_find(cfg->client->net, key, 0, &secret))
		return ERR_PTR(report_no_key(&hs, key));
	hello_fill(hello, cfg, conn, nr_conns, session);
	err = attempt_until_room(&hs, hello, welcome);
	if (err && hs.needs_tls && !tls) {
		if (errmsg)
			errmsg->text[0] = 0;
		err = attempt_until_room(&hs, hello, welcome);
	}
	memzero_explicit(&secret, sizeof(secret));
	*encryption = encryption_of(&hs);
	return err ? ERR_PTR(err) : hs.sock;
}
