/* SPDX-License-Identifier: GPL-2.0 */
/* Generated from docs/dev/netlink/dst.yaml by docs/dev/netlink/regen. Do not edit. */
#ifndef DSTCTL_JSON_GEN_H
#define DSTCTL_JSON_GEN_H

#include "show/show.h"

json_t *param_fields(const struct dst_param_info *info);
json_t *volume_fields(const struct dst_volume_info *info);
json_t *node_fields(const struct dst_node_info *info);
json_t *leg_fields(const struct dst_leg_info *info);
json_t *map_fields(const struct dst_map_info *info);
json_t *export_fields(const struct dst_export_info *info);
json_t *session_fields(const struct dst_session_info *info);
json_t *policy_fields(const struct dst_policy_info *info);
json_t *event_fields(const struct dst_event_info *info);
json_t *op_stats_fields(const struct dst_op_stats_info *info);
json_t *stats_fields(const struct dst_stats_info *info);
json_t *trial_node_fields(const struct dst_trial_node_info *info);
json_t *trial_fields(const struct dst_trial_info *info);
json_t *range_fields(const struct dst_range_info *info);

#endif /* DSTCTL_JSON_GEN_H */
