// SPDX-License-Identifier: GPL-2.0
/*
 * Converts between addresses and locations. Only an address that means the same on other machines
 * has a location. A location never has the name of a key: each machine chooses its own.
 */
#include <linux/in.h>
#include <linux/siphash.h>
#include <uapi/linux/vm_sockets.h>
#include <net/addrconf.h>
#include <net/ipv6.h>
#include <net/route.h>

#include "lib/name.h"
#include "net/location.h"
#include "uapi/dst_netlink.h"

static const u8 transports[] = {
	[DST_DISK_TCP] = DST_TRANSPORT_TCP,
	[DST_DISK_TLS] = DST_TRANSPORT_TLS,
	[DST_DISK_MPTCP] = DST_TRANSPORT_MPTCP,
};

/* Returns the port, or 0 if @addr is no IP address. */
static u16 split(const struct dstb_addr *addr, struct in6_addr *ip)
{
	const struct sockaddr_in *in = (const void *)&addr->ss;
	const struct sockaddr_in6 *in6 = (const void *)&addr->ss;

	if (in->sin_family == AF_INET) {
		ipv6_addr_set_v4mapped(in->sin_addr.s_addr, ip);
		return ntohs(in->sin_port);
	}
	*ip = in6->sin6_addr;
	return in6->sin6_family == AF_INET6 ? ntohs(in6->sin6_port) : 0;
}

static struct in6_addr ip_of(const struct dst_disk_location *at)
{
	struct in6_addr ip;

	memcpy(&ip, at->address, sizeof(ip));
	return ip;
}

static bool is_wildcard(const struct in6_addr *ip)
{
	return ipv6_addr_any(ip) || (ipv6_addr_v4mapped(ip) && !ip->s6_addr32[3]);
}

static bool is_global(const struct in6_addr *ip)
{
	return !is_wildcard(ip) && !ipv6_addr_loopback(ip) && !ipv6_addr_v4mapped_loopback(ip) &&
	       !(ipv6_addr_type(ip) & IPV6_ADDR_LINKLOCAL);
}

static bool is_own(struct net *net, const struct in6_addr *ip)
{
	if (ipv6_addr_v4mapped(ip))
		return inet_addr_type(net, ip->s6_addr32[3]) == RTN_LOCAL;
	return IS_REACHABLE(CONFIG_IPV6) && ipv6_chk_addr(net, ip, NULL, 0);
}

static void fill(struct dst_disk_location *at, u32 transport, const struct in6_addr *ip, u16 port,
		 const char *export)
{
	u32 i;

	memset(at, 0, sizeof(*at));
	if (!port || !is_global(ip))
		return;
	for (i = DST_DISK_TCP; i < ARRAY_SIZE(transports); i++)
		if (transports[i] == transport)
			at->transport = i;
	at->port = cpu_to_le16(port);
	memcpy(at->address, ip, sizeof(at->address));
	strscpy_pad(at->export, export);
}

/**
 * dstb_location_from_addr() - make the location of a remote node
 * @at:		gets it; all zero if other machines can't use the address
 * @addr:	a valid address
 * @export:	the name of the export there
 *
 * Context: any.
 */
void dstb_location_from_addr(struct dst_disk_location *at, const struct dstb_addr *addr,
			     const char *export)
{
	struct in6_addr ip;
	u16 port = split(addr, &ip);

	fill(at, addr->transport, &ip, port, export);
	if (at->transport && addr->key[0])
		at->flags = DST_DISK_KEYED;
	if (!at->transport || !dstb_name_len(addr->host, sizeof(addr->host)) ||
	    addr->host[0] == '.')
		return;
	strscpy_pad(at->host, addr->host);
	at->flags |= addr->resolve ? DST_DISK_RESOLVE : 0;
}

/**
 * dstb_location_to_addr() - make the address of a location
 * @at:		a valid location, not all zero
 * @key:	the name of the key of the volume, or empty
 * @addr:	gets the address
 *
 * Context: any.
 */
void dstb_location_to_addr(const struct dst_disk_location *at, const char *key,
			   struct dstb_addr *addr)
{
	struct sockaddr_in *in = (void *)&addr->ss;
	struct sockaddr_in6 *in6 = (void *)&addr->ss;
	__be16 port = htons(le16_to_cpu(at->port));
	struct in6_addr ip = ip_of(at);

	memset(addr, 0, sizeof(*addr));
	addr->transport = transports[at->transport];
	if (ipv6_addr_v4mapped(&ip)) {
		in->sin_family = AF_INET;
		in->sin_port = port;
		in->sin_addr.s_addr = ip.s6_addr32[3];
		addr->len = sizeof(*in);
	} else {
		in6->sin6_family = AF_INET6;
		in6->sin6_port = port;
		in6->sin6_addr = ip;
		addr->len = sizeof(*in6);
	}
	strscpy(addr->host, at->host);
	addr->resolve = at->flags & DST_DISK_RESOLVE;
	if (at->flags & DST_DISK_KEYED)
		strscpy(addr->key,
			*key || addr->transport == DST_TRANSPORT_TLS ? key : DSTB_KEY_NOT_GIVEN);
	if (addr->transport == DST_TRANSPORT_TLS && !addr->host[0])
		scnprintf(addr->host, sizeof(addr->host), "%pISc", &addr->ss);
}

/**
 * dstb_location_is_at() - compare a location with the address of a remote node
 * @at:		the location
 * @addr:	a valid address
 * @export:	the name of the export there
 *
 * Context: any.
 * Return: true if both lead to the same export, with whichever transport.
 */
bool dstb_location_is_at(const struct dst_disk_location *at, const struct dstb_addr *addr,
			 const char *export)
{
	struct in6_addr ip;

	return at->transport && split(addr, &ip) == le16_to_cpu(at->port) &&
	       !memcmp(&ip, at->address, sizeof(ip)) && !strcmp(at->export, export);
}

/**
 * dstb_location_reaches() - check whether a location leads to a listener of this machine
 * @at:		the location; the name of its export does not matter
 * @net:	the network namespace of the listener
 * @listen:	its address, which may be a wildcard
 *
 * Context: any.
 * Return: true if it does.
 */
bool dstb_location_reaches(const struct dst_disk_location *at, struct net *net,
			   const struct dstb_addr *listen)
{
	struct in6_addr bound, ip = ip_of(at);

	if (!at->transport || split(listen, &bound) != le16_to_cpu(at->port))
		return false;
	return is_wildcard(&bound) ? is_own(net, &ip) : ipv6_addr_equal(&bound, &ip);
}

/**
 * dstb_location_of_listener() - make the location of an export of this machine
 * @at:		gets it; all zero if other machines can't use the address
 * @listen:	an address on which the export listens
 * @own:	an address of this machine, in place of a wildcard; all zero if none is known
 * @export:	the name of the export
 *
 * Context: any.
 */
void dstb_location_of_listener(struct dst_disk_location *at, const struct dstb_addr *listen,
			       const struct in6_addr *own, const char *export)
{
	struct in6_addr ip;
	u16 port = split(listen, &ip);

	if (ipv6_addr_any(&ip) || (is_wildcard(&ip) && ipv6_addr_v4mapped(own)))
		ip = *own;
	fill(at, listen->transport, &ip, port, export);
}

static u32 cid_of(const struct dstb_addr *addr)
{
	return ((const struct sockaddr_vm *)&addr->ss)->svm_cid;
}

/* Returns true if an address leads to the machine with the namespace @net. Any context. */
bool dstb_addr_is_own(struct net *net, const struct dstb_addr *addr)
{
	struct in6_addr ip;

	if (split(addr, &ip))
		return is_wildcard(&ip) || is_own(net, &ip);
	return addr->ss.ss_family == AF_UNIX ||
	       (addr->ss.ss_family == AF_VSOCK && cid_of(addr) == VMADDR_CID_LOCAL);
}

/* Returns true if two addresses differ at most in their ports and transports. Any context. */
bool dstb_addr_same_host(const struct dstb_addr *a, const struct dstb_addr *b)
{
	struct in6_addr x, y;

	if (a->ss.ss_family == AF_VSOCK && b->ss.ss_family == AF_VSOCK)
		return cid_of(a) == cid_of(b);
	return split(a, &x) && split(b, &y) && ipv6_addr_equal(&x, &y);
}

/* Returns the machine id that the exports of a namespace report; not 0. Any context. */
u64 dstb_machine_id(const struct net *net)
{
	static siphash_aligned_key_t key;

	net_get_random_once(&key, sizeof(key));
	return siphash_1u64(net->net_cookie, &key) ?: 1;
}
