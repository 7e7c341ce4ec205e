/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Recovery as a policy wants it: what the callbacks of recovery are asked, and what becomes of the
 * answers. All of it is away from the way of requests.
 */
#ifndef _DSTB_CALLBACKS_H
#define _DSTB_CALLBACKS_H

#include <linux/stddef.h>
#include <linux/types.h>

#include "policy/recovery.h"
#include "uapi/dst_policy.h"

struct dstb_node;
struct dstb_volume;
struct netlink_ext_ack;

/* callbacks.c: makes the questions, goes by the answers */
void dstb_recovery_view(struct dstb_node *node, struct dstb_node_view *view);
void dstb_recovery_policy_back(struct dstb_volume *vol);
bool dstb_recovery_quorum(struct dstb_volume *vol, u32 votes);
u32 dstb_recovery_resync_next(struct dstb_volume *vol, u32 next, u32 busy, u32 *pause_ms);
bool dstb_recovery_hold(struct dstb_node *node, enum dstb_node_event_kind event, u32 *ms);
int dstb_recovery_read_error(struct dstb_node *node, u64 sector, u32 nr_sectors);
void dstb_recovery_dropped(struct dstb_node *node);
bool dstb_recovery_arbitrate(struct dstb_node *node, u64 theirs);
void dstb_recovery_init(struct dstb_volume *vol);
void dstb_recovery_start(struct dstb_volume *vol);
void dstb_recovery_stop(struct dstb_volume *vol);
void dstb_recovery_no_quorum(const struct dstb_volume *vol, u32 votes,
			     struct netlink_ext_ack *extack);

#endif /* _DSTB_CALLBACKS_H */
