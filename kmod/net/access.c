// SPDX-License-Identifier: GPL-2.0
/*
 * Allow-lists. All functions work in any context. docs/user/security.md has the threat model.
 */
#ifdef __KERNEL__
#include <net/ipv6.h>
#endif

#include "net/access.h"
#include "uapi/dst_wire.h"

/**
 * dstb_peer_is_local() - check whether a peer connects without a network
 * @peer:	the peer
 *
 * Return: true for a volume of this kernel, and for a UNIX socket, which its file mode protects.
 */
bool dstb_peer_is_local(const struct dstb_peer *peer)
{
	return peer->family == AF_UNSPEC || peer->family == AF_UNIX;
}

/* Returns how the link to a peer is protected. An initiator can describe its target so, too. */
enum dst_encryption dstb_peer_encryption(const struct dstb_peer *peer)
{
	static const u8 marks[] = {
		[DST_WIRE_UNMARKED] = DST_ENCRYPTION_OLD_PEER,
		[DST_WIRE_MARK_ENCRYPT] = DST_ENCRYPTION_ON,
		[DST_WIRE_MARK_OFF] = DST_ENCRYPTION_OFF,
		[DST_WIRE_MARK_UNAVAILABLE] = DST_ENCRYPTION_UNAVAILABLE,
		[DST_WIRE_MARK_MPTCP] = DST_ENCRYPTION_MPTCP,
	};

	if (peer->family != AF_INET && peer->family != AF_INET6)
		return DST_ENCRYPTION_LOCAL;
	if (peer->tls)
		return DST_ENCRYPTION_TLS;
	return peer->name[0] ? marks[peer->mark] : DST_ENCRYPTION_NO_KEY;
}

/* Returns false if encryption was turned on or off since the CHALLENGE of a connection. */
bool dstb_access_fits_mark(const struct dstb_access *access, const struct dstb_peer *peer)
{
	return peer->mark != (access->clear ? DST_WIRE_MARK_ENCRYPT : DST_WIRE_MARK_OFF);
}

/**
 * dstb_peer_equal() - check whether two connections come from the same peer
 * @a:		the peer of one connection
 * @b:		the peer of the other connection
 *
 * Return: true if they have the same name, or no name and the same address.
 */
bool dstb_peer_equal(const struct dstb_peer *a, const struct dstb_peer *b)
{
	return !strcmp(a->name, b->name) &&
	       (a->name[0] || ipv6_addr_equal(&a->address, &b->address));
}

/**
 * dstb_peer_text() - format the address of a peer
 * @peer:	the peer
 * @buf:	gets the text; DSTB_PEER_TEXT bytes
 *
 * Return: @buf.
 */
const char *dstb_peer_text(const struct dstb_peer *peer, char *buf)
{
#ifdef __KERNEL__
	if (ipv6_addr_v4mapped(&peer->address))
		scnprintf(buf, DSTB_PEER_TEXT, "%pI4", &peer->address.s6_addr32[3]);
	else
		scnprintf(buf, DSTB_PEER_TEXT, "%pI6c", &peer->address);
#else
	if (IN6_IS_ADDR_V4MAPPED(&peer->address))
		inet_ntop(AF_INET, &peer->address.s6_addr32[3], buf, DSTB_PEER_TEXT);
	else
		inet_ntop(AF_INET6, &peer->address, buf, DSTB_PEER_TEXT);
#endif
	return buf;
}

/* Returns true if a rule has a name of this @kind: "key:" or "cert:". */
bool dstb_access_names(const struct dstb_access *access, const char *kind)
{
	u32 i;

	for (i = 0; i < access->nr_rules; i++)
		if (str_has_prefix(access->rules[i].name, kind))
			return true;
	return false;
}

/**
 * dstb_access_check() - validate an allow-list
 * @access:	the allow-list
 *
 * Return: NULL, or what is wrong with it.
 */
const char *dstb_access_check(const struct dstb_access *access)
{
	u32 named = 0;

	while (named < access->nr_rules && access->rules[named].name[0])
		named++;
	/* The machine may have keys for other exports, and tlshd may trust all public CAs. */
	if (access->tls && (!named || named < access->nr_rules))
		return "TLS needs an allow-list in which each entry has key:NAME or cert:NAME";
	if (!access->tls && dstb_access_names(access, "cert:"))
		return "a rule with a certificate needs an export with TLS";
	return NULL;
}

static bool address_matches(const struct dstb_rule *rule, const struct dstb_peer *peer)
{
	if (!rule->prefix_len)
		return true;
	return (peer->family == AF_INET || peer->family == AF_INET6) &&
	       ipv6_prefix_equal(&rule->prefix, &peer->address, rule->prefix_len);
}

static bool rule_matches(const struct dstb_rule *rule, const struct dstb_peer *peer)
{
	return address_matches(rule, peer) && (!rule->name[0] || !strcmp(rule->name, peer->name));
}

/* Returns true if a rule for this peer accepts that its addresses are translated. */
bool dstb_access_allows_nat(const struct dstb_access *access, const struct dstb_peer *peer)
{
	u32 i;

	for (i = 0; i < access->nr_rules; i++)
		if (access->rules[i].nat && rule_matches(&access->rules[i], peer))
			return true;
	return false;
}

/**
 * dstb_access_right() - look up the right of a peer
 * @access:	the allow-list of the export
 * @peer:	the peer
 *
 * Return: its right; each one includes the lower ones.
 */
enum dst_right dstb_access_right(const struct dstb_access *access, const struct dstb_peer *peer)
{
	const struct dstb_rule *rule;
	u32 right = DST_RIGHT_NONE;

	if (dstb_peer_is_local(peer))
		return DST_RIGHT_TAKEOVER;
	if (access->tls && !peer->tls)
		return DST_RIGHT_NONE;
	if (!access->nr_rules)
		return DST_RIGHT_TAKEOVER;
	for (rule = access->rules; rule < access->rules + access->nr_rules; rule++)
		if (rule_matches(rule, peer))
			right = max(right, rule->right);
	return right;
}

/**
 * dstb_access_expects() - check whether the address of a peer qualifies for a right
 * @access:	the allow-list of the export
 * @peer:	the peer; it need not have proven a name yet
 * @right:	the lowest right that counts; DST_RIGHT_NONE accepts any rule
 *
 * Return: false if the peer can't get the right under any name.
 */
bool dstb_access_expects(const struct dstb_access *access, const struct dstb_peer *peer,
			 enum dst_right right)
{
	u32 i;

	for (i = 0; i < access->nr_rules; i++)
		if (access->rules[i].right >= right && address_matches(&access->rules[i], peer))
			return true;
	return !access->nr_rules || dstb_peer_is_local(peer);
}
