/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Looks up the names of hosts in the background.
 */
#ifndef _DSTB_LOOKUP_H
#define _DSTB_LOOKUP_H

#include "net/addr.h"

struct dstb_lookup;

struct dstb_lookup *dstb_lookup_start(const struct dstb_addr *addr);
bool dstb_lookup_is_done(const struct dstb_lookup *lookup);
bool dstb_lookup_apply(const struct dstb_lookup *lookup, struct dstb_addr *addr);
void dstb_lookup_put(struct dstb_lookup *lookup);

#endif /* _DSTB_LOOKUP_H */
