/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What the files about membership (member.c, leave.c, admission.c, commit.c, replace.c) share.
 */
#ifndef _DSTB_MEMBER_INT_H
#define _DSTB_MEMBER_INT_H

#include "recovery/core.h"

struct dstb_node;
struct dstb_node_config;
struct dstb_super;
struct dstb_volume;
struct netlink_ext_ack;
struct work_struct;

/* leave.c */
void dstb_member_publish(struct dstb_volume *vol);
bool dstb_member_is_listed(const struct dstb_node *node);
bool dstb_member_not_ready(struct dstb_node *node);
void dstb_member_fence(struct dstb_volume *vol, const char *reason);

/* member.c */
void dstb_member_refuse(struct dstb_node *node, const char *reason);

/* admission.c */
void dstb_admit(struct dstb_node *node);
void dstb_admit_added(struct dstb_node *node);
void dstb_admit_new_disk(struct dstb_node *node);
enum dstb_doubt dstb_admit_instance(struct dstb_node *node);
bool dstb_admit_is_breaking(const struct dstb_node *node);

/* join.c */
void dstb_join_failed(struct dstb_node *node, int err);
bool dstb_join(struct dstb_node *node);

/* watch.c */
void dstb_watch_init(struct dstb_volume *vol);
void dstb_lease_renew(struct dstb_volume *vol);
void dstb_lease_wait(void);

/* replace.c */
int dstb_member_check_medium(struct dstb_node *node, bool overwrite,
			     struct netlink_ext_ack *extack);
int dstb_member_check_place(struct dstb_volume *vol, const struct dstb_node *node,
			    const struct dstb_node_config *to, struct netlink_ext_ack *extack);

/* commit.c */
int dstb_commit_check_votes(struct dstb_volume *vol, const struct dstb_node *leaving,
			    struct netlink_ext_ack *extack);
int dstb_commit_before_change(struct dstb_volume *vol, const struct dstb_node *leaving,
			      struct netlink_ext_ack *extack);
bool dstb_commit(struct dstb_volume *vol);
void dstb_commit_work_fn(void *arg);
void dstb_commit_clean(struct dstb_volume *vol);

#endif /* _DSTB_MEMBER_INT_H */
