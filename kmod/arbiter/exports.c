// SPDX-License-Identifier: GPL-2.0
/*
 * The rules for the settings of an export, and for changes while it has sessions.
 */
#ifdef __KERNEL__
#include <linux/in.h>
#include <net/ipv6.h>
#endif

#include "arbiter/arbiter.h"

/* Sets up a zeroed arbiter. When the disk is open, the target sets the limits and the silence. */
void dstb_arbiter_init(struct dstb_arbiter *arb, const struct dstb_arbiter_ops *ops,
		       const struct dstb_export_config *config)
{
	arb->ops = ops;
	arb->config = *config;
	arb->config.max_sessions = config->max_sessions ?: DSTB_DEFAULT_SESSIONS;
	INIT_LIST_HEAD(&arb->grants);
	INIT_LIST_HEAD(&arb->session_requests);
}

/* Follows a device that has @sectors now. Open sessions only grow, and a lost device has 0. */
void dstb_arbiter_grow(struct dstb_arbiter *arb, u64 sectors)
{
	u64 size = sectors & ~(u64)((arb->limits.block_size >> 9) - 1);
	struct dstb_grant *grant;

	if (!size || size == arb->limits.size)
		return;
	arb->limits.size = size;
	list_for_each_entry(grant, &arb->grants, list)
		if (grant->held.role != DST_WIRE_FORWARD && size > grant->limits.size)
			WRITE_ONCE(grant->limits.size, size);
}

/* Calls dstb_grant_end() for each session. */
void dstb_arbiter_end_all(struct dstb_arbiter *arb, u32 status, const char *why)
{
	struct dstb_grant *grant;

	list_for_each_entry(grant, &arb->grants, list)
		dstb_grant_end(grant, status, why);
}

/* The connections of a session may come from several peers. Each of them needs the right. */
static bool is_allowed(const struct dstb_grant *grant, const struct dstb_access *access)
{
	u32 needed = grant->held.role == DST_WIRE_READER ? DST_RIGHT_READ : DST_RIGHT_WRITE, i;

	/* A standby promises to take over. */
	if (grant->held.flags & DST_WIRE_HELLO_STANDBY)
		needed = DST_RIGHT_TAKEOVER;
	for (i = 1; i < grant->nr_conns; i++)
		if (grant->joined >> i & 1 && dstb_access_right(access, &grant->peers[i]) < needed)
			return false;
	return dstb_access_right(access, &grant->peer) >= needed;
}

/* Returns a live session that dstb_arbiter_set_access() would end, or NULL. */
struct dstb_grant *dstb_arbiter_find_denied(const struct dstb_arbiter *arb,
					    const struct dstb_access *access)
{
	struct dstb_grant *grant;

	list_for_each_entry(grant, &arb->grants, list)
		if (!grant->dead && !is_allowed(grant, access))
			return grant;
	return NULL;
}

/*
 * Replaces the allow-list, and ends the sessions that the new one does not allow. No session is
 * converted, so those end, too, for which encryption is turned on or off.
 */
void dstb_arbiter_set_access(struct dstb_arbiter *arb, const struct dstb_access *access)
{
	struct dstb_grant *grant;

	arb->config.access = *access;
	list_for_each_entry(grant, &arb->grants, list) {
		if (!is_allowed(grant, access))
			dstb_grant_end(grant, DST_WIRE_ESESSION, "the allow-list has changed");
		else if (!dstb_access_fits_mark(access, &grant->peer))
			dstb_grant_end(grant, DST_WIRE_ESESSION, "encryption was turned on or off");
		else
			grant->right = dstb_access_right(access, &grant->peer);
	}
	/* A session request that waits is checked against the allow-list again. */
	dstb_session_request_kick_all(arb);
}

/* Returns true if only this machine can connect: to a loopback address, or a UNIX socket. */
static bool is_local(const struct dstb_addr *addr)
{
	const struct sockaddr_in *in = (const void *)&addr->ss;
	const struct sockaddr_in6 *in6 = (const void *)&addr->ss;

	if (addr->ss.ss_family == AF_INET)
		return ipv4_is_loopback(in->sin_addr.s_addr);
	if (addr->ss.ss_family == AF_INET6)
		return ipv6_addr_loopback(&in6->sin6_addr);
	return addr->ss.ss_family == AF_UNIX;
}

/* Returns why an export must not listen on @addr, or NULL. Sets @open if anyone could use it. */
const char *dstb_check_listen(const struct dstb_addr *addr, const struct dstb_access *access,
			      bool *open)
{
	*open = false;
	if (addr->transport == DST_TRANSPORT_TLS ||
	    (access->tls && addr->transport != DST_TRANSPORT_TCP))
		return "an export with TLS needs a plain TCP address to listen on";
	*open = !access->nr_rules && !is_local(addr);
	return *open ? "anyone who can connect could read and write the disk" : NULL;
}
