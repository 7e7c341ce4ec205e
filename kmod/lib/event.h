/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Events report each change of state to user space. Any context can send them.
 */
#ifndef _DSTB_EVENT_H
#define _DSTB_EVENT_H

#include <linux/types.h>

#include "lib/client.h"

struct genl_family;
struct net;

void dstb_event_volume(const struct dstb_client *client, const char *old, const char *new,
		       const char *reason);
void dstb_event_node(const struct dstb_client *client, u32 node, const char *old, const char *new,
		     const char *reason);
void dstb_event_policy(const char *name, const char *old, const char *new, const char *reason);
void dstb_event_export(struct net *net, const char *name, const char *old, const char *new,
		       const char *reason);
void dstb_event_session(struct net *net, const char *export, const char *old, const char *new,
			const char *reason);
int dstb_event_init(const struct genl_family *to_family, u32 to_group);
void dstb_event_exit(void);

#endif /* _DSTB_EVENT_H */
