// SPDX-License-Identifier: GPL-2.0
/*
 * The checks that a peer must pass before it can request a session: TLS, the key and the
 * allow-list.
 *
 * Until then a peer costs one connection, for a limited time. A peer is "unlisted" if no export at
 * the port allows its address. Unlisted peers have their own small limit, so they can't lock other
 * peers out. They never get a TLS handshake.
 *
 * A function that returns a status for a REJECT puts its message into @text (DST_WIRE_TEXT bytes).
 */
#ifdef __KERNEL__
#include <net/ipv6.h>
#endif

#include "arbiter/arbiter.h"

/* Logins of one port: in all, from one address, from unlisted peers. */
#define MAX_WAITING		256
#define MAX_WAITING_FROM_ONE	64
#define MAX_UNLISTED		16
/* TLS handshakes of one port, each of which is costly: in all, and from one address. */
#define MAX_TLS			32
#define MAX_TLS_FROM_ONE	8

#define TAKES_OVER	(DST_WIRE_HELLO_TAKEOVER | DST_WIRE_HELLO_IF_SILENT | \
			 DST_WIRE_HELLO_STANDBY)

static const char not_listed[] = "the address is not in the allow-list of the export";
static const char out_of_turn[] = "message out of turn in the handshake";

static bool offers_tls(const struct dstb_access *access)
{
	return access->tls || dstb_access_names(access, "key:");
}

/* Returns true if an export at the port may give @right to the address. @tls: only with TLS. */
static bool is_expected(const struct dstb_port *port, const struct dstb_peer *peer,
			enum dst_right right, bool tls)
{
	struct dstb_arbiter *arb = NULL;

	while ((arb = port->next(port, arb)))
		if ((!tls || offers_tls(&arb->config.access)) &&
		    dstb_access_expects(&arb->config.access, peer, right))
			return true;
	return false;
}

/* Half of each limit of a port is reserved for addresses that may write. */
static u32 limit_for(const struct dstb_port *port, const struct dstb_peer *peer, u32 limit)
{
	return is_expected(port, peer, DST_RIGHT_WRITE, false) ? limit : limit / 2;
}

/* Logs a denial, and records it in the export @only. NULL means all exports at the port. */
void dstb_port_deny(struct dstb_port *port, struct dstb_arbiter *only,
		    const struct dstb_peer *peer, const char *why)
{
	char text[DSTB_WHY_LEN], address[DSTB_PEER_TEXT];
	struct dstb_arbiter *arb = NULL;

	scnprintf(text, sizeof(text), "%s: %s", dstb_peer_text(peer, address), why);
	while ((arb = port->next(port, arb))) {
		if (only && arb != only)
			continue;
		arb->denied++;
		strscpy(arb->last_denied, text, sizeof(arb->last_denied));
	}
	port->log(port, text);
}

/* Each user of this machine can connect from all of 127.0.0.0/8. */
static bool is_same_source(const struct dstb_peer *a, const struct dstb_peer *b)
{
	static const struct in6_addr loopback = { .s6_addr = { [10] = 0xff, 0xff, 127 } };

	return ipv6_prefix_equal(&a->address, &b->address,
				 ipv6_prefix_equal(&a->address, &loopback, 104) ? 104 : 128);
}

/* Returns false if a new connection exceeds a limit and must be closed at once. Sets @unlisted. */
bool dstb_port_has_room(struct dstb_port *port, const struct dstb_peer *peer, bool *unlisted)
{
	u32 all = 0, same = 0, nr_unlisted = 0;
	const struct dstb_login *login;

	*unlisted = port->next(port, NULL) && !is_expected(port, peer, DST_RIGHT_NONE, false);
	list_for_each_entry(login, &port->logins, list) {
		all++;
		same += is_same_source(&login->peer, peer);
		nr_unlisted += login->unlisted;
	}
	if (*unlisted && nr_unlisted >= MAX_UNLISTED) {
		dstb_port_deny(port, NULL, peer, not_listed);
		return false;
	}
	return all < limit_for(port, peer, MAX_WAITING) &&
	       (same < MAX_WAITING_FROM_ONE || dstb_peer_is_local(peer));
}

/**
 * dstb_login_header() - check that a message is in turn: STARTTLS, AUTH, ENCRYPT, HELLO
 * @login:	without a session
 * @msg:	its header, decoded
 * @payload:	gets the place for its dstb_wire_payload() bytes
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_login_header(struct dstb_login *login, const struct dstb_wire_msg *msg,
			      void **payload)
{
	*payload = msg->op == DST_WIRE_AUTH ? (void *)&login->auth : &login->hello;
	/* The worker of the previous step has set the state last. */
	if (smp_load_acquire(&login->state) != DSTB_TCONN_HELLO)
		return out_of_turn;
	if (dstb_login_awaits_encrypt(login)) {
		*payload = login->encrypt;
		return dstb_wire_check_encrypt(msg);
	}
	if (login->auth.secret_id && msg->op != DST_WIRE_HELLO)
		return out_of_turn;
	if (msg->op == DST_WIRE_STARTTLS)
		return login->peer.tls ? "second STARTTLS" : NULL;
	if (msg->op == DST_WIRE_AUTH)
		return msg->length == sizeof(login->auth) ? NULL : "malformed AUTH";
	if (msg->op != DST_WIRE_HELLO)
		return "no HELLO";
	return msg->length == sizeof(login->hello) ? NULL : "malformed HELLO";
}

/* Checks a whole message, like dstb_login_header(). A valid one sets the login's next state. */
const char *dstb_login_message(struct dstb_login *login, const struct dstb_wire_msg *msg)
{
	u8 next = DSTB_TCONN_ENCRYPT;
	const char *why = NULL;

	if (msg->op == DST_WIRE_STARTTLS) {
		why = dstb_wire_check_starttls(msg);
		next = DSTB_TCONN_STARTTLS;
	} else if (msg->op == DST_WIRE_AUTH) {
		why = dstb_wire_check_auth(msg, &login->auth);
		next = DSTB_TCONN_AUTH;
	} else if (msg->op == DST_WIRE_HELLO) {
		why = dstb_wire_check_hello(msg, &login->hello);
		next = DSTB_TCONN_DECIDING;
	}
	if (!why)
		WRITE_ONCE(login->state, next);
	return why;
}

static bool tls_has_room(const struct dstb_port *port, const struct dstb_peer *peer)
{
	const struct dstb_login *other;
	u32 all = 0, same = 0;

	list_for_each_entry(other, &port->logins, list) {
		u8 state = READ_ONCE(other->state);

		if (state != DSTB_TCONN_TLS && state != DSTB_TCONN_TLS_FAILED)
			continue;
		all++;
		same += ipv6_addr_equal(&other->peer.address, &peer->address);
	}
	return all < limit_for(port, peer, MAX_TLS) && same < MAX_TLS_FROM_ONE;
}

/* Decides a STARTTLS. Returns DST_WIRE_OK if the handshake may begin. */
u32 dstb_login_starttls(struct dstb_port *port, const struct dstb_login *login, char *text)
{
	u32 status = DST_WIRE_OK;

	if (login->unlisted)
		status = dstb_refuse(text, DST_WIRE_EACCES, "%s", not_listed);
	else if (port->transport != DST_TRANSPORT_TCP ||
		 !is_expected(port, &login->peer, DST_RIGHT_NONE, true))
		status = dstb_refuse(text, DST_WIRE_EACCES,
				     "the target offers no export with TLS to this address");
	else if (!tls_has_room(port, &login->peer))
		status = dstb_refuse(text, DST_WIRE_ELIMIT,
				     "the target has too many TLS handshakes under way: try again");
	if (status)
		dstb_port_deny(port, NULL, &login->peer, text);
	return status;
}

static u32 find_export(const struct dstb_port *port, const struct dstb_login *login,
		       const char *name, struct dstb_arbiter **arb, char *text)
{
	*arb = NULL;
	while ((*arb = port->next(port, *arb)) && strcmp((*arb)->config.name, name))
		;
	/* An unlisted peer must not learn which exports exist. */
	if (login->unlisted ||
	    (*arb && !dstb_access_expects(&(*arb)->config.access, &login->peer, DST_RIGHT_NONE)))
		return dstb_refuse(text, DST_WIRE_EACCES, "%s", not_listed);
	return *arb ? DST_WIRE_OK :
		      dstb_refuse(text, DST_WIRE_ENOENT, "no export named '%s' here", name);
}

/* Gets the secret that AUTH names. A refusal names both machines. */
static u32 find_secret(const struct dstb_port *port, const struct dstb_login *login,
		       struct dstb_secret *secret, char *text)
{
	char initiator[DSTB_PEER_TEXT], target[DSTB_PEER_TEXT];
	const char *key = login->auth.key;
	struct dstb_peer own = {};

	if (port->find_secret(port, key, le32_to_cpu(login->auth.secret_id), secret))
		return DST_WIRE_OK;
	memcpy(&own.address, login->ends.target, sizeof(own.address));
	return dstb_refuse(text, DST_WIRE_EKEY, "the key %s of %s %s %s", key,
			   dstb_peer_text(&login->peer, initiator),
			   port->find_secret(port, key, 0, NULL) ? "differs from that of" :
								   "is not loaded on",
			   dstb_peer_text(&own, target));
}

/* A proof is given only for a connection on which the key would open the export. */
static u32 check_auth(const struct dstb_login *login, const struct dstb_access *access, char *text)
{
	struct dstb_peer peer = login->peer;

	peer.tls = true;
	scnprintf(peer.name, sizeof(peer.name), "key:%s", login->auth.key);
	if (!dstb_access_right(access, &peer))
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "%s is not in the allow-list of the export", peer.name);
	/* An attacker who listens on the port of another target could relay both proofs. */
	if (le32_to_cpu(login->auth.tls) != login->peer.tls ||
	    (memcmp(&login->auth.ends, &login->ends, sizeof(login->ends)) &&
	     !dstb_access_allows_nat(access, &peer)))
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "the connection is relayed. Only if your own NAT or proxy does that, append ',nat' to its entry in the allow-list");
	/* Whoever has read the pre-shared key of TLS in a keyring could have forged an ETLS. */
	if (login->peer.tls && !access->tls && dstb_nonce_get_mark(login->auth.nonce))
		return dstb_refuse(text, DST_WIRE_EACCES, "the export has not asked for TLS");
	return DST_WIRE_OK;
}

/* Only the settings decide, and both proofs cover the result. */
static u32 choose_mark(const struct dstb_login *login, const struct dstb_access *access)
{
	u32 offer = dstb_nonce_get_mark(login->auth.nonce);

	if (login->peer.tls)
		return DST_WIRE_UNMARKED;
	if (offer != DST_WIRE_MARK_ENCRYPT && offer != DST_WIRE_MARK_OFF)
		return offer;
	if (!login->can_encrypt)
		return DST_WIRE_MARK_UNAVAILABLE;
	return access->clear ? DST_WIRE_MARK_OFF : DST_WIRE_MARK_ENCRYPT;
}

static void make_challenge(struct dstb_login *login, const struct dstb_secret *secret,
			   struct dst_wire_long_challenge *challenge)
{
	get_random_bytes(challenge->nonce, sizeof(challenge->nonce));
	if (login->peer.mark)
		dstb_nonce_mark(challenge->nonce, login->peer.mark);
	dstb_proofs_compute(secret, &login->auth, challenge->nonce, &login->proofs);
	memcpy(challenge->proof, login->proofs.target, DST_WIRE_SECRET);
	if (login->peer.mark != DST_WIRE_MARK_ENCRYPT)
		return;
	dstb_exchange_begin(&login->noise, secret, &login->auth, challenge);
	dstb_noise_write(&login->noise, challenge->noise, 0);
}

/**
 * dstb_login_auth() - decide an AUTH, and prove the key
 * @port:	where it has arrived
 * @login:	with the validated AUTH
 * @challenge:	gets the answer
 * @text:	gets the message of a refusal
 *
 * Return: DST_WIRE_OK, or the status of a REJECT.
 */
u32 dstb_login_auth(struct dstb_port *port, struct dstb_login *login,
		    struct dst_wire_long_challenge *challenge, char *text)
{
	struct dstb_secret secret;
	struct dstb_arbiter *arb;
	u32 status;

	status = find_export(port, login, login->auth.export, &arb, text) ?:
		 check_auth(login, &arb->config.access, text) ?:
		 find_secret(port, login, &secret, text);
	if (status && status != DST_WIRE_ENOENT)
		dstb_port_deny(port, arb, &login->peer, text);
	if (status)
		return status;
	/* Send no proof without TLS, so that an attacker can't downgrade the connection. */
	if (arb->config.access.tls && !login->peer.tls) {
		status = dstb_refuse(text, DST_WIRE_ETLS, "the export requires TLS");
	} else {
		login->peer.mark = (u8)choose_mark(login, &arb->config.access);
		make_challenge(login, &secret, challenge);
	}
	memzero_explicit(&secret, sizeof(secret));
	return status;
}

/* Returns the header for the CHALLENGE of dstb_login_auth(). */
struct dstb_wire_msg dstb_login_challenge(const struct dstb_login *login)
{
	return (struct dstb_wire_msg) {
		.op = DST_WIRE_CHALLENGE,
		.length = sizeof(struct dst_wire_challenge) +
			  (login->peer.mark == DST_WIRE_MARK_ENCRYPT ? DST_WIRE_NOISE : 0),
	};
}

/* Gets the @keys from an ENCRYPT. Returns NULL, or a description of the protocol error. */
const char *dstb_login_encrypt(struct dstb_login *login, struct dstb_record_keys *keys)
{
	if (!dstb_noise_read(&login->noise, login->encrypt, 0))
		return "ENCRYPT was changed on its way, or its sender lacks the key";
	dstb_exchange_end(&login->noise, true, keys);
	return NULL;
}

/* Gives the peer the name of its key. The secret may have been revoked while the HELLO waited. */
static u32 check_proof(const struct dstb_port *port, struct dstb_login *login, char *text)
{
	if (!login->auth.secret_id)
		return DST_WIRE_OK;
	if (strcmp(login->auth.export, login->hello.export) ||
	    !dstb_proof_equal(login->hello.proof, login->proofs.initiator) ||
	    find_secret(port, login, NULL, text))
		return dstb_refuse(text, DST_WIRE_EACCES, "the peer has not proven the key %s",
				   login->auth.key);
	scnprintf(login->peer.name, sizeof(login->peer.name), "key:%s", login->auth.key);
	return DST_WIRE_OK;
}

/* Checks a HELLO against the allow-list, and stores the peer and its right in the request. */
static u32 check_right(struct dstb_login *login, const struct dstb_access *access, char *text)
{
	const char *name = login->peer.name[0] ? login->peer.name : "the address";
	struct dstb_session_request *req = &login->req;

	req->peer = login->peer;
	req->right = dstb_access_right(access, &login->peer);
	if (!req->right && !login->peer.name[0])
		return dstb_refuse(text, DST_WIRE_EACCES, "the export requires %s",
				   dstb_access_names(access, "key:") ?
				   "a key: append ?key=NAME to the address" :
				   "TLS: connect with dst+tls://");
	if (!req->right)
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "%s is not in the allow-list of the export", name);
	if (req->wanted.role != DST_WIRE_READER &&
	    req->right < DST_RIGHT_WRITE)
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "the allow-list of the export lets %s read, but not write",
				   name);
	if (req->wanted.flags & TAKES_OVER &&
	    req->right < DST_RIGHT_TAKEOVER)
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "the allow-list of the export lets %s write, but not take over",
				   name);
	/* A peer that may not take over still gets an export that is free. */
	if (req->right < DST_RIGHT_TAKEOVER)
		req->wanted.flags = 0;
	return DST_WIRE_OK;
}

static void fill_session_request(struct dstb_login *login)
{
	const struct dst_wire_hello *h = &login->hello;
	struct dstb_session_request *req = &login->req;

	memcpy(req->ident.client, h->client, sizeof(h->client));
	req->ident.instance = le64_to_cpu(h->instance);
	req->volume = h->volume;
	req->release = le32_to_cpu(h->release);
	req->wanted.role = h->role;
	req->wanted.flags = h->hello_flags;
	req->wanted.term = le64_to_cpu(h->term);
}

/* Finds the session for a connection other than the first. */
static u32 find_grant(const struct dstb_login *login, const struct dstb_arbiter *arb,
		      struct dstb_grant **found, char *text)
{
	u32 index = le16_to_cpu(login->hello.conn);
	struct dstb_grant *grant;

	if (arb->suspended && login->hello.role != DST_WIRE_FORWARD)
		return dstb_refuse(text, DST_WIRE_ESUSPENDED,
				   "export '%s' is suspended: try again later", arb->config.name);
	list_for_each_entry(grant, &arb->grants, list) {
		if (grant->id != le64_to_cpu(login->hello.session) || grant->dead)
			continue;
		if (!dstb_session_request_is_from(&login->req, &grant->ident,
						  &grant->peer, grant->right) ||
		    index >= grant->nr_conns || grant->joined >> index & 1 ||
		    login->hello.role != grant->held.role || login->peer.mark != grant->peer.mark)
			break;
		*found = grant;
		return DST_WIRE_OK;
	}
	return dstb_refuse(text, DST_WIRE_ESESSION, "no such session at export '%s'",
			   arb->config.name);
}

/**
 * dstb_login_decide() - decide a HELLO, and end the sessions that it replaces or fences
 * @port:	where it has arrived
 * @login:	with the validated HELLO. It is still connected: a peer that has gone fences nobody
 * @arb:	gets the export
 * @grant:	gets the session that the connection may join. NULL means a new one, or a PROBE
 * @text:	gets the message of a refusal
 *
 * After DSTB_SESSION_REQUEST_WAIT, call this again when the session request is kicked, and at least
 * every few seconds. Otherwise call dstb_session_request_drop(), after dstb_login_join() if the
 * connection gets a session.
 *
 * Return: DST_WIRE_OK, DSTB_SESSION_REQUEST_WAIT, or the status of a REJECT.
 */
u32 dstb_login_decide(struct dstb_port *port, struct dstb_login *login, struct dstb_arbiter **arb,
		      struct dstb_grant **grant, char *text)
{
	const struct dst_wire_hello *h = &login->hello;
	u32 status;

	*arb = NULL;
	*grant = NULL;
	if (h->version_min > DST_WIRE_VERSION || h->version_max < DST_WIRE_VERSION)
		return dstb_refuse(text, DST_WIRE_EVERSION,
				   "no common protocol version: the target has version %u",
				   DST_WIRE_VERSION);
	fill_session_request(login);
	status = find_export(port, login, h->export, arb, text) ?: check_proof(port, login, text) ?:
		 check_right(login, &(*arb)->config.access, text);
	if (status == DST_WIRE_EACCES)
		dstb_port_deny(port, *arb, &login->peer, text);
	if (status)
		return status;
	if (!dstb_access_fits_mark(&(*arb)->config.access, &login->peer))
		return dstb_refuse(text, DST_WIRE_ESESSION,
				   "encryption was just turned on or off: try again");
	if (h->hello_flags & DST_WIRE_HELLO_PROBE)
		return dstb_session_request_probe(&login->req, *arb, h, text);
	if (h->conn)
		return find_grant(login, *arb, grant, text);
	return dstb_session_request_decide(&login->req, *arb, h, text);
}

/* Moves a connection from its port to a session that is open. */
void dstb_login_join(struct dstb_login *login, struct dstb_grant *grant)
{
	u32 index = le16_to_cpu(login->hello.conn);

	list_del(&login->list);
	grant->joined |= 1ULL << index;
	grant->peers[index] = login->peer;
}
