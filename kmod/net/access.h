/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Allow-lists: which peer may do what with an export. dst-serve compiles this, too.
 */
#ifndef _DSTB_ACCESS_H
#define _DSTB_ACCESS_H

#ifdef __KERNEL__
#include <linux/in6.h>
#include <linux/socket.h>
#else
#include "lib/user_kernel.h"
#endif

#include "uapi/dst_netlink.h"

#define DSTB_MAX_RULES		16
#define DSTB_PEER_NAME_LEN	72
#define DSTB_PEER_TEXT		48

/**
 * struct dstb_peer - the identity of an initiator; no part of it comes from its HELLO
 * @family:	of the socket; AF_UNSPEC for a volume of this kernel that needs none
 * @tls:	its connection has had a handshake of TLS
 * @mark:	enum dst_wire_mark of its CHALLENGE
 * @address:	its IP address, with IPv4 mapped to IPv6; its CID for vsock; else zeroes
 * @name:	what it has proven: "key:NAME", "cert:NAME", or nothing
 */
struct dstb_peer {
	sa_family_t family;
	bool tls;
	u8 mark;
	struct in6_addr address;
	char name[DSTB_PEER_NAME_LEN];
};

/**
 * struct dstb_rule - an entry of an allow-list
 * @right:	enum dst_right
 * @prefix_len:	bits of @prefix that the peer's address must match; 0 for any peer
 * @prefix:	as the address in struct dstb_peer
 * @name:	the name that the peer must have; empty for any peer
 * @nat:	the proof of a key may name other addresses than the target sees
 */
struct dstb_rule {
	u32 right;
	u32 prefix_len;
	struct in6_addr prefix;
	char name[DSTB_PEER_NAME_LEN];
	bool nat;
};

/**
 * struct dstb_access - the allow-list of an export
 * @tls:	peers must use TLS. Each rule has a name then
 * @clear:	the operator has turned encryption off. @tls goes before that
 * @nr_rules:	0 allows everything to all peers that can connect
 * @rules:	a peer has the highest right of the rules that match it
 */
struct dstb_access {
	bool tls;
	bool clear;
	u32 nr_rules;
	struct dstb_rule rules[DSTB_MAX_RULES];
};

enum dst_right dstb_access_right(const struct dstb_access *access, const struct dstb_peer *peer);
bool dstb_access_expects(const struct dstb_access *access, const struct dstb_peer *peer,
			 enum dst_right right);
bool dstb_access_allows_nat(const struct dstb_access *access, const struct dstb_peer *peer);
bool dstb_access_names(const struct dstb_access *access, const char *kind);
const char *dstb_access_check(const struct dstb_access *access);
const char *dstb_peer_text(const struct dstb_peer *peer, char *buf);
enum dst_encryption dstb_peer_encryption(const struct dstb_peer *peer);
bool dstb_access_fits_mark(const struct dstb_access *access, const struct dstb_peer *peer);
bool dstb_peer_is_local(const struct dstb_peer *peer);
bool dstb_peer_equal(const struct dstb_peer *a, const struct dstb_peer *b);

#endif /* _DSTB_ACCESS_H */
