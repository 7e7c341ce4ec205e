/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Creates and closes the sockets of all transports.
 */
#ifndef _DSTB_TRANSPORT_H
#define _DSTB_TRANSPORT_H

#include <linux/types.h>

#include "net/addr.h"

struct dstb_client;
struct dstb_peer;
struct in6_addr;
struct net;
struct socket;

int dstb_transport_connect(struct net *net, const struct dstb_addr *addr, unsigned int timeout_ms,
			   const struct dstb_client *client, struct socket **sockp);
int dstb_transport_listen(struct net *net, const struct dstb_addr *addr, struct socket **sockp);
int dstb_transport_accept(struct socket *listener, struct socket **sockp);
void dstb_transport_unlisten(const struct dstb_addr *addr, struct socket *sock);
void dstb_transport_size(struct socket *sock, u32 window);
bool dstb_transport_may_lend(const struct socket *sock);
void dstb_transport_tune(struct socket *sock);
void dstb_transport_get_peer(struct socket *sock, struct dstb_peer *peer);
void dstb_transport_get_own(const struct socket *sock, struct in6_addr *own);
void dstb_transport_get_ends(struct socket *sock, bool accepted, struct dst_wire_ends *ends);
void dstb_transport_release(struct socket *sock);
void dstb_transport_peer_text(struct socket *sock, char *buf, size_t size);

#endif /* _DSTB_TRANSPORT_H */
