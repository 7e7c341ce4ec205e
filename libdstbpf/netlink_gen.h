/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* Generated from docs/dev/netlink/dst.yaml by docs/dev/netlink/regen. Do not edit. */
#ifndef DST_NETLINK_GEN_H
#define DST_NETLINK_GEN_H

#include "internal.h"

const struct dsti_attr_name *dsti_attr_names(uint8_t cmd);
void dsti_decode_param(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_param_info *info);
void dsti_decode_volume(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_volume_info *info);
void dsti_decode_node(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_node_info *info);
void dsti_decode_leg(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_leg_info *info);
void dsti_decode_map(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_map_info *info);
void dsti_decode_export(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_export_info *info);
void dsti_decode_session(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_session_info *info);
void dsti_decode_policy(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_policy_info *info);
void dsti_decode_event(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_event_info *info);
void dsti_decode_op_stats(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_op_stats_info *info);
void dsti_decode_stats(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_stats_info *info);
void dsti_decode_trial_node(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_trial_node_info *info);
void dsti_decode_trial(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_trial_info *info);
void dsti_decode_range(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_range_info *info);

#endif /* DST_NETLINK_GEN_H */
