/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Locations: the addresses of nodes as superblocks store them.
 */
#ifndef _DSTB_LOCATION_H
#define _DSTB_LOCATION_H

#include "net/addr.h"
#include "uapi/dst_disk.h"

struct in6_addr;
struct net;

void dstb_location_from_addr(struct dst_disk_location *at, const struct dstb_addr *addr,
			     const char *export);
void dstb_location_to_addr(const struct dst_disk_location *at, const char *key,
			   struct dstb_addr *addr);
bool dstb_location_is_at(const struct dst_disk_location *at, const struct dstb_addr *addr,
			 const char *export);
bool dstb_location_reaches(const struct dst_disk_location *at, struct net *net,
			   const struct dstb_addr *listen);
void dstb_location_of_listener(struct dst_disk_location *at, const struct dstb_addr *listen,
			       const struct in6_addr *own, const char *export);
bool dstb_addr_is_own(struct net *net, const struct dstb_addr *addr);
bool dstb_addr_same_host(const struct dstb_addr *a, const struct dstb_addr *b);
u64 dstb_machine_id(const struct net *net);

#endif /* _DSTB_LOCATION_H */
