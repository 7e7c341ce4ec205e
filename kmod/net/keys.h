/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The pre-shared keys of each network namespace.
 */
#ifndef _DSTB_KEYS_H
#define _DSTB_KEYS_H

#include "format/proof.h"

struct net;

int dstb_key_set(struct net *net, const char *name, const u8 *secrets, u32 nr);
bool dstb_key_find(struct net *net, const char *name, u32 id, struct dstb_secret *secret);
bool dstb_key_name(struct net *net, unsigned long index, char *name);
void dstb_keys_net_exit(struct net *net);

#endif /* _DSTB_KEYS_H */
