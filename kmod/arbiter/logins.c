// SPDX-License-Identifier: GPL-2.0
/*
 * The checks that a peer must pass before it can claim an export: TLS and the allow-list.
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

/* Returns true if an export at the port may give @right to the address. @tls: only with TLS. */
static bool is_expected(const struct dstb_port *port, const struct dstb_peer *peer,
			enum dst_right right, bool tls)
{
	struct dstb_arbiter *arb = NULL;

	while ((arb = port->next(port, arb)))
		if ((!tls || arb->config.access.tls) &&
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

/* Returns false if a new connection exceeds a limit and must be closed at once. Sets @unlisted. */
bool dstb_port_has_room(struct dstb_port *port, const struct dstb_peer *peer, bool *unlisted)
{
	u32 all = 0, same = 0, nr_unlisted = 0;
	const struct dstb_login *login;

	*unlisted = port->next(port, NULL) && !is_expected(port, peer, DST_RIGHT_NONE, false);
	list_for_each_entry(login, &port->logins, list) {
		all++;
		same += ipv6_addr_equal(&login->peer.address, &peer->address);
		nr_unlisted += login->unlisted;
	}
	if (*unlisted && nr_unlisted >= MAX_UNLISTED) {
		dstb_port_deny(port, NULL, peer, not_listed);
		return false;
	}
	return all < limit_for(port, peer, MAX_WAITING) &&
	       (same < MAX_WAITING_FROM_ONE || dstb_peer_is_local(peer));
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

/* Checks a HELLO against the allow-list, and stores the peer's right in the claim. */
static u32 check_right(struct dstb_login *login, const struct dstb_arbiter *arb, char *text)
{
	const char *name = login->peer.name[0] ? login->peer.name : "the address";
	struct dstb_claim *claim = &login->claim;

	/* An unlisted peer must not learn which exports exist. */
	if (login->unlisted ||
	    (arb && !dstb_access_expects(&arb->config.access, &login->peer, DST_RIGHT_NONE)))
		return dstb_refuse(text, DST_WIRE_EACCES, "%s", not_listed);
	if (!arb)
		return DST_WIRE_OK;
	claim->right = dstb_access_right(&arb->config.access, &login->peer);
	if (!claim->right && !login->peer.name[0])
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "the export requires TLS: connect with dst+tls://");
	if (!claim->right)
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "%s is not in the allow-list of the export", name);
	if (claim->wanted.role != DST_WIRE_READER && claim->right < DST_RIGHT_WRITE)
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "the allow-list of the export lets %s read, but not write",
				   name);
	if (claim->wanted.flags & TAKES_OVER && claim->right < DST_RIGHT_TAKEOVER)
		return dstb_refuse(text, DST_WIRE_EACCES,
				   "the allow-list of the export lets %s write, but not take over",
				   name);
	/* Such a peer still gets an export that is free. */
	if (claim->right < DST_RIGHT_TAKEOVER)
		claim->wanted.flags = 0;
	return DST_WIRE_OK;
}

static void fill_claim(struct dstb_login *login)
{
	const struct dst_wire_hello *h = &login->hello;
	struct dstb_claim *claim = &login->claim;

	memcpy(claim->ident.client, h->client, sizeof(h->client));
	claim->ident.instance = le64_to_cpu(h->instance);
	claim->peer = login->peer;
	claim->volume = h->volume;
	claim->release = le32_to_cpu(h->release);
	claim->wanted.role = h->role;
	claim->wanted.flags = h->hello_flags;
	claim->wanted.term = le64_to_cpu(h->term);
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
		if (!dstb_claim_is_from(&login->claim, &grant->ident, &grant->peer, grant->right) ||
		    index >= grant->nr_conns || grant->joined >> index & 1 ||
		    login->hello.role != grant->held.role)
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
 * After DSTB_CLAIM_WAIT, call this again when the claim is kicked, and at least every few seconds.
 * Otherwise call dstb_claim_drop(), after dstb_login_join() if the connection gets a session.
 *
 * Return: DST_WIRE_OK, DSTB_CLAIM_WAIT, or the status of a REJECT.
 */
u32 dstb_login_decide(struct dstb_port *port, struct dstb_login *login, struct dstb_arbiter **arb,
		      struct dstb_grant **grant, char *text)
{
	const struct dst_wire_hello *h = &login->hello;

	*arb = NULL;
	*grant = NULL;
	if (h->version_min > DST_WIRE_VERSION || h->version_max < DST_WIRE_VERSION)
		return dstb_refuse(text, DST_WIRE_EVERSION,
				   "no common protocol version: the target has version %u",
				   DST_WIRE_VERSION);
	fill_claim(login);
	while ((*arb = port->next(port, *arb)) && strcmp((*arb)->config.name, h->export))
		;
	if (check_right(login, *arb, text)) {
		dstb_port_deny(port, *arb, &login->peer, text);
		return DST_WIRE_EACCES;
	}
	if (!*arb)
		return dstb_refuse(text, DST_WIRE_ENOENT, "no export named '%s' here", h->export);
	if (h->hello_flags & DST_WIRE_HELLO_PROBE)
		return dstb_claim_probe(&login->claim, *arb, h, text);
	if (h->conn)
		return find_grant(login, *arb, grant, text);
	return dstb_claim_decide(&login->claim, *arb, h, text);
}

/* Moves a connection from its port to a session that is open. */
void dstb_login_join(struct dstb_login *login, struct dstb_grant *grant)
{
	u32 index = le16_to_cpu(login->hello.conn);

	list_del(&login->list);
	grant->joined |= 1ULL << index;
	grant->peers[index] = login->peer;
}
