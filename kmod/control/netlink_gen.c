// SPDX-License-Identifier: ((GPL-2.0 WITH Linux-syscall-note) OR BSD-3-Clause)
/* Do not edit directly, auto-generated from: */
/*	docs/dev/netlink/dst.yaml */
/* YNL-GEN kernel source */
/* To regenerate run: docs/dev/netlink/regen */

#include <net/netlink.h>
#include <net/genetlink.h>

#include "lib/compat.h"
#include "netlink_gen.h"

#include "uapi/dst_netlink.h"

/* Integer value ranges */
static const struct netlink_range_validation dstb_a_node_weight_range = {
	.min	= 1ULL,
	.max	= 1000000ULL,
};

static const struct netlink_range_validation dstb_a_volume_failover_ms_range = {
	.max	= 3600000ULL,
};

static const struct netlink_range_validation dstb_a_volume_quiesce_ms_range = {
	.min	= 1000ULL,
	.max	= 60000ULL,
};

static const struct netlink_range_validation dstb_a_volume_if_silent_ms_range = {
	.min	= 10000ULL,
	.max	= 3600000ULL,
};

static const struct netlink_range_validation dstb_a_trial_node_weight_range = {
	.min	= 1ULL,
	.max	= 1000000ULL,
};

static const struct netlink_range_validation dstb_a_stats_count_ms_range = {
	.min	= 1ULL,
	.max	= 10000000ULL,
};

/* Common nested types */
const struct nla_policy dstb_addr_nl_policy[DST_A_ADDR_RESOLVE + 1] = {
	[DST_A_ADDR_TRANSPORT] = NLA_POLICY_MAX(NLA_U32, 4),
	[DST_A_ADDR_SOCKADDR] = NLA_POLICY_MAX_LEN(128),
	[DST_A_ADDR_KEY] = { .type = NLA_NUL_STRING, .len = 31, },
	[DST_A_ADDR_HOST] = { .type = NLA_NUL_STRING, .len = 64, },
	[DST_A_ADDR_RESOLVE] = { .type = NLA_FLAG, },
};

const struct nla_policy dstb_node_nl_policy[DST_A_NODE_ENCRYPTION + 1] = {
	[DST_A_NODE_INDEX] = { .type = NLA_U32, },
	[DST_A_NODE_PATH] = { .type = NLA_NUL_STRING, .len = 255, },
	[DST_A_NODE_ADDR] = NLA_POLICY_NESTED(dstb_addr_nl_policy),
	[DST_A_NODE_EXPORT] = { .type = NLA_NUL_STRING, .len = 63, },
	[DST_A_NODE_WEIGHT] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_node_weight_range),
	[DST_A_NODE_ZONE] = { .type = NLA_U32, },
	[DST_A_NODE_STATE] = NLA_POLICY_MAX(NLA_U32, 8),
	[DST_A_NODE_REASON] = { .type = NLA_NUL_STRING, },
	[DST_A_NODE_SIZE] = { .type = NLA_U64, },
	[DST_A_NODE_IN_FLIGHT] = { .type = NLA_U32, },
	[DST_A_NODE_ERRORS] = { .type = NLA_U64, },
	[DST_A_NODE_READS] = { .type = NLA_U64, },
	[DST_A_NODE_WRITES] = { .type = NLA_U64, },
	[DST_A_NODE_LATENCY_NS] = { .type = NLA_U64, },
	[DST_A_NODE_CONNECTIONS] = { .type = NLA_U32, },
	[DST_A_NODE_VOLUME] = { .type = NLA_NUL_STRING, },
	[DST_A_NODE_WITNESS] = { .type = NLA_FLAG, },
	[DST_A_NODE_UUID] = NLA_POLICY_EXACT_LEN(16),
	[DST_A_NODE_IN_SYNC] = { .type = NLA_FLAG, },
	[DST_A_NODE_DIRTY] = { .type = NLA_U64, },
	[DST_A_NODE_SYNC_TOTAL] = { .type = NLA_U64, },
	[DST_A_NODE_SYNC_RATE] = { .type = NLA_U64, },
	[DST_A_NODE_SINCE_MS] = { .type = NLA_U64, },
	[DST_A_NODE_LEFT_MS] = { .type = NLA_U64, },
	[DST_A_NODE_DISK_SIZE] = { .type = NLA_U64, },
	[DST_A_NODE_REJECTION] = NLA_POLICY_MAX(NLA_U32, 5),
	[DST_A_NODE_NEEDED] = { .type = NLA_FLAG, },
	[DST_A_NODE_SILENT_MS] = { .type = NLA_U32, },
	[DST_A_NODE_FAILING] = { .type = NLA_FLAG, },
	[DST_A_NODE_OUTAGES] = { .type = NLA_U32, },
	[DST_A_NODE_WRONG] = { .type = NLA_U64, },
	[DST_A_NODE_DIGEST_ERRORS] = { .type = NLA_U64, },
	[DST_A_NODE_EMULATES_ZEROES] = { .type = NLA_FLAG, },
	[DST_A_NODE_FLAPPING] = { .type = NLA_FLAG, },
	[DST_A_NODE_SLOW] = { .type = NLA_FLAG, },
	[DST_A_NODE_WANTS_REPLACEMENT] = { .type = NLA_FLAG, },
	[DST_A_NODE_WAITS_FOR_ROOM] = { .type = NLA_FLAG, },
	[DST_A_NODE_USED] = { .type = NLA_U64, },
	[DST_A_NODE_LEAVING] = { .type = NLA_FLAG, },
	[DST_A_NODE_CONTIGUOUS] = { .type = NLA_FLAG, },
	[DST_A_NODE_HEALS] = { .type = NLA_FLAG, },
	[DST_A_NODE_WRITE_LATENCY_NS] = { .type = NLA_U64, },
	[DST_A_NODE_LAG] = { .type = NLA_U64, },
	[DST_A_NODE_LAG_MS] = { .type = NLA_U32, },
	[DST_A_NODE_ASYNCHRONOUS] = { .type = NLA_FLAG, },
	[DST_A_NODE_RESYNC_POSTPONED] = { .type = NLA_FLAG, },
	[DST_A_NODE_HEDGED] = { .type = NLA_U64, },
	[DST_A_NODE_HEAL_LEFT_MS] = { .type = NLA_U64, },
	[DST_A_NODE_IRREPLACEABLE] = { .type = NLA_FLAG, },
	[DST_A_NODE_MAY_RESTORE_LOST] = { .type = NLA_FLAG, },
	[DST_A_NODE_FULL] = { .type = NLA_FLAG, },
	[DST_A_NODE_LAST_HOLDER] = { .type = NLA_FLAG, },
	[DST_A_NODE_ABANDONED] = { .type = NLA_FLAG, },
	[DST_A_NODE_MACHINE] = { .type = NLA_U32, },
	[DST_A_NODE_HERE] = { .type = NLA_FLAG, },
	[DST_A_NODE_VOTES] = { .type = NLA_U32, },
	[DST_A_NODE_MACHINE_NEEDED] = { .type = NLA_FLAG, },
	[DST_A_NODE_ZONE_NEEDED] = { .type = NLA_FLAG, },
	[DST_A_NODE_TRUSTED] = { .type = NLA_FLAG, },
	[DST_A_NODE_RELEASE] = { .type = NLA_NUL_STRING, },
	[DST_A_NODE_NEEDS_RESUME] = { .type = NLA_FLAG, },
	[DST_A_NODE_PACKET_LOSS] = { .type = NLA_U32, },
	[DST_A_NODE_SLOW_SECTORS] = { .type = NLA_FLAG, },
	[DST_A_NODE_ADVICE] = NLA_POLICY_MAX(NLA_U32, 57),
	[DST_A_NODE_PROVISIONING] = NLA_POLICY_MAX(NLA_U32, 2),
	[DST_A_NODE_OVERWRITTEN] = { .type = NLA_FLAG, },
	[DST_A_NODE_TROUBLED] = { .type = NLA_FLAG, },
	[DST_A_NODE_CHECKSUM_REPAIRED] = { .type = NLA_U64, },
	[DST_A_NODE_CHECKSUMS_LACK] = { .type = NLA_U64, },
	[DST_A_NODE_ENCRYPTION] = NLA_POLICY_MAX(NLA_U32, 8),
};

const struct nla_policy dstb_param_nl_policy[DST_A_PARAM_VALUE + 1] = {
	[DST_A_PARAM_NAME] = { .type = NLA_NUL_STRING, .len = 31, },
	[DST_A_PARAM_VALUE] = { .type = NLA_U64, },
};

const struct nla_policy dstb_rule_nl_policy[DST_A_RULE_NAT + 1] = {
	[DST_A_RULE_RIGHT] = NLA_POLICY_MAX(NLA_U32, 3),
	[DST_A_RULE_PREFIX] = NLA_POLICY_EXACT_LEN(16),
	[DST_A_RULE_PREFIX_LEN] = NLA_POLICY_MAX(NLA_U32, 128),
	[DST_A_RULE_NAME] = { .type = NLA_NUL_STRING, .len = 71, },
	[DST_A_RULE_NAT] = { .type = NLA_FLAG, },
};

const struct nla_policy dstb_trial_node_nl_policy[DST_A_TRIAL_NODE_MACHINE + 1] = {
	[DST_A_TRIAL_NODE_SIZE] = { .type = NLA_U64, },
	[DST_A_TRIAL_NODE_WEIGHT] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_trial_node_weight_range),
	[DST_A_TRIAL_NODE_ZONE] = { .type = NLA_U32, },
	[DST_A_TRIAL_NODE_ADDED] = { .type = NLA_FLAG, },
	[DST_A_TRIAL_NODE_REMOVED] = { .type = NLA_FLAG, },
	[DST_A_TRIAL_NODE_USED_BEFORE] = { .type = NLA_U64, },
	[DST_A_TRIAL_NODE_USED_AFTER] = { .type = NLA_U64, },
	[DST_A_TRIAL_NODE_MACHINE] = NLA_POLICY_MAX(NLA_U32, 256),
};

/* DST_CMD_VOLUME_CREATE - do */
static const struct nla_policy dstb_volume_create_nl_policy[DST_A_VOLUME_GUEST + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_UUID] = NLA_POLICY_EXACT_LEN(16),
	[DST_A_VOLUME_POLICY] = { .type = NLA_NUL_STRING, .len = 15, },
	[DST_A_VOLUME_PARAM] = NLA_POLICY_NESTED(dstb_param_nl_policy),
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_READ_ONLY] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_ROLE] = NLA_POLICY_MAX(NLA_U32, 3),
	[DST_A_VOLUME_CONNECTIONS] = NLA_POLICY_RANGE(NLA_U32, 1, 64),
	[DST_A_VOLUME_IO_TIMEOUT_MS] = { .type = NLA_U32, },
	[DST_A_VOLUME_OVERWRITE] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_NO_WAIT] = { .type = NLA_U8, },
	[DST_A_VOLUME_GRACE_MS] = { .type = NLA_U32, },
	[DST_A_VOLUME_DATA_DIGEST] = { .type = NLA_U8, },
	[DST_A_VOLUME_FAILOVER_MS] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_volume_failover_ms_range),
	[DST_A_VOLUME_SHARED] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_RAW] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_PREFER] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_KEY] = { .type = NLA_NUL_STRING, .len = 31, },
	[DST_A_VOLUME_SIZE] = { .type = NLA_U64, },
	[DST_A_VOLUME_BLOCK_SIZE] = { .type = NLA_U32, },
	[DST_A_VOLUME_MAX_SIZE] = { .type = NLA_U64, },
	[DST_A_VOLUME_RESYNC_LIMIT] = { .type = NLA_U64, },
	[DST_A_VOLUME_SCAN_CONTENTS] = { .type = NLA_U8, },
	[DST_A_VOLUME_CHECKSUMS] = NLA_POLICY_MAX(NLA_U8, 1),
	[DST_A_VOLUME_GUEST] = { .type = NLA_FLAG, },
};

/* DST_CMD_VOLUME_ASSEMBLE - do */
static const struct nla_policy dstb_volume_assemble_nl_policy[DST_A_VOLUME_SCAN_CONTENTS + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_UUID] = NLA_POLICY_EXACT_LEN(16),
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_CONNECTIONS] = NLA_POLICY_RANGE(NLA_U32, 1, 64),
	[DST_A_VOLUME_IO_TIMEOUT_MS] = { .type = NLA_U32, },
	[DST_A_VOLUME_NO_WAIT] = { .type = NLA_U8, },
	[DST_A_VOLUME_GRACE_MS] = { .type = NLA_U32, },
	[DST_A_VOLUME_TAKEOVER] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DATA_DIGEST] = { .type = NLA_U8, },
	[DST_A_VOLUME_RESYNC_LIMIT] = { .type = NLA_U64, },
	[DST_A_VOLUME_SCAN_CONTENTS] = { .type = NLA_U8, },
	[DST_A_VOLUME_FORCE_QUORUM] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_ACCEPT_DATA_LOSS] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_WITHOUT_JOURNAL] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DISCOVER] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_UNATTENDED] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_KEY] = { .type = NLA_NUL_STRING, .len = 31, },
	[DST_A_VOLUME_PREFER] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_IF_SILENT_MS] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_volume_if_silent_ms_range),
};

/* DST_CMD_VOLUME_QUIESCE - do */
static const struct nla_policy dstb_volume_quiesce_nl_policy[DST_A_VOLUME_QUIESCE_MS + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_QUIESCE_MS] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_volume_quiesce_ms_range),
};

/* DST_CMD_VOLUME_RESUME - do */
static const struct nla_policy dstb_volume_resume_nl_policy[DST_A_VOLUME_GENERATION + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_GENERATION] = { .type = NLA_U64, },
};

/* DST_CMD_VOLUME_SCRUB - do */
static const struct nla_policy dstb_volume_scrub_nl_policy[DST_A_VOLUME_ACCEPT + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_REPAIR] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_END] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_SOURCE] = NLA_POLICY_MAX(NLA_U32, 255),
	[DST_A_VOLUME_WRONG] = NLA_POLICY_MAX(NLA_U32, 255),
	[DST_A_VOLUME_ACCEPT] = { .type = NLA_FLAG, },
};

/* DST_CMD_NODE_SUSPEND - do */
static const struct nla_policy dstb_node_suspend_nl_policy[DST_A_VOLUME_NODE + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
};

/* DST_CMD_NODE_RESUME - do */
static const struct nla_policy dstb_node_resume_nl_policy[DST_A_VOLUME_NODE + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
};

/* DST_CMD_NODE_REPLACE - do */
static const struct nla_policy dstb_node_replace_nl_policy[DST_A_VOLUME_ACCEPT_DATA_LOSS + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_OVERWRITE] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_SAME_DISK] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_ACCEPT_DATA_LOSS] = { .type = NLA_FLAG, },
};

/* DST_CMD_NODE_RESOLVE - do */
static const struct nla_policy dstb_node_resolve_nl_policy[DST_A_VOLUME_NODE + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
};

/* DST_CMD_VOLUME_STOP - do */
static const struct nla_policy dstb_volume_stop_nl_policy[DST_A_VOLUME_FORCE + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_FORCE] = { .type = NLA_FLAG, },
};

/* DST_CMD_VOLUME_GET - do */
static const struct nla_policy dstb_volume_get_nl_policy[DST_A_VOLUME_NAME + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
};

/* DST_CMD_NODE_GET - dump */
static const struct nla_policy dstb_node_get_nl_policy[DST_A_VOLUME_NAME + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
};

/* DST_CMD_EXPORT_ADD - do */
static const struct nla_policy dstb_export_add_nl_policy[DST_A_EXPORT_CLEARTEXT + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
	[DST_A_EXPORT_PATH] = { .type = NLA_NUL_STRING, .len = 255, },
	[DST_A_EXPORT_LISTEN] = NLA_POLICY_NESTED(dstb_addr_nl_policy),
	[DST_A_EXPORT_READ_ONLY] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_SHARED] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_MAX_SESSIONS] = NLA_POLICY_RANGE(NLA_U32, 1, 1024),
	[DST_A_EXPORT_TLS] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_ALLOW] = NLA_POLICY_NESTED(dstb_rule_nl_policy),
	[DST_A_EXPORT_PROVISIONING] = NLA_POLICY_MAX(NLA_U32, 2),
	[DST_A_EXPORT_EMPTY] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_CLEARTEXT] = NLA_POLICY_MAX(NLA_U8, 1),
};

/* DST_CMD_EXPORT_REMOVE - do */
static const struct nla_policy dstb_export_remove_nl_policy[DST_A_EXPORT_NAME + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
};

/* DST_CMD_EXPORT_SUSPEND - do */
static const struct nla_policy dstb_export_suspend_nl_policy[DST_A_EXPORT_NAME + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
};

/* DST_CMD_EXPORT_RESUME - do */
static const struct nla_policy dstb_export_resume_nl_policy[DST_A_EXPORT_NAME + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
};

/* DST_CMD_EXPORT_GET - do */
static const struct nla_policy dstb_export_get_nl_policy[DST_A_EXPORT_NAME + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
};

/* DST_CMD_SESSION_GET - dump */
static const struct nla_policy dstb_session_get_nl_policy[DST_A_EXPORT_NAME + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
};

/* DST_CMD_MAP_GET - do */
static const struct nla_policy dstb_map_get_nl_policy[DST_A_MAP_LOST + 1] = {
	[DST_A_MAP_VOLUME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_MAP_SECTOR] = { .type = NLA_U64, },
	[DST_A_MAP_NR_SECTORS] = { .type = NLA_U32, },
	[DST_A_MAP_EXTENT] = { .type = NLA_U32, },
	[DST_A_MAP_LOST] = { .type = NLA_FLAG, },
};

/* DST_CMD_NODE_ADD - do */
static const struct nla_policy dstb_node_add_nl_policy[DST_A_VOLUME_DRY_RUN + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_OVERWRITE] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
};

/* DST_CMD_NODE_REMOVE - do */
static const struct nla_policy dstb_node_remove_nl_policy[DST_A_VOLUME_ACCEPT_DATA_LOSS + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_ACCEPT_DATA_LOSS] = { .type = NLA_FLAG, },
};

/* DST_CMD_VOLUME_RESIZE - do */
static const struct nla_policy dstb_volume_resize_nl_policy[DST_A_VOLUME_SHRINK + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_SIZE] = { .type = NLA_U64, },
	[DST_A_VOLUME_SHRINK] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_FORCE] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
};

/* DST_CMD_STATS_GET - dump */
static const struct nla_policy dstb_stats_get_nl_policy[DST_A_STATS_COUNT_MS + 1] = {
	[DST_A_STATS_VOLUME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_STATS_COUNT_MS] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_stats_count_ms_range),
};

/* DST_CMD_VOLUME_SET - do */
static const struct nla_policy dstb_volume_set_nl_policy[DST_A_VOLUME_GUEST + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NEW_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_PARAM] = NLA_POLICY_NESTED(dstb_param_nl_policy),
	[DST_A_VOLUME_IO_TIMEOUT_MS] = { .type = NLA_U32, },
	[DST_A_VOLUME_GRACE_MS] = { .type = NLA_U32, },
	[DST_A_VOLUME_FAILOVER_MS] = NLA_POLICY_FULL_RANGE(NLA_U32, &dstb_a_volume_failover_ms_range),
	[DST_A_VOLUME_POLICY] = { .type = NLA_NUL_STRING, .len = 15, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_RESYNC_LIMIT] = { .type = NLA_U64, },
	[DST_A_VOLUME_RESYNC_PAUSED] = { .type = NLA_U8, },
	[DST_A_VOLUME_NO_WAIT] = { .type = NLA_U8, },
	[DST_A_VOLUME_DATA_DIGEST] = { .type = NLA_U8, },
	[DST_A_VOLUME_ACCEPT_DATA_LOSS] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DIRTY_LIMIT] = { .type = NLA_U64, },
	[DST_A_VOLUME_SCAN_CONTENTS] = { .type = NLA_U8, },
	[DST_A_VOLUME_ROLLBACK] = { .type = NLA_U64, },
	[DST_A_VOLUME_CHECKSUMS] = NLA_POLICY_MAX(NLA_U8, 1),
	[DST_A_VOLUME_GUEST] = { .type = NLA_FLAG, },
};

/* DST_CMD_EXPORT_SET - do */
static const struct nla_policy dstb_export_set_nl_policy[DST_A_EXPORT_CLEARTEXT + 1] = {
	[DST_A_EXPORT_NAME] = { .type = NLA_NUL_STRING, .len = 63, },
	[DST_A_EXPORT_ALLOW] = NLA_POLICY_NESTED(dstb_rule_nl_policy),
	[DST_A_EXPORT_FORCE] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_TLS] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_NO_TLS] = { .type = NLA_FLAG, },
	[DST_A_EXPORT_CLEARTEXT] = NLA_POLICY_MAX(NLA_U8, 1),
};

/* DST_CMD_VOLUME_CLEAR - do */
static const struct nla_policy dstb_volume_clear_nl_policy[DST_A_VOLUME_NAME + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
};

/* DST_CMD_VOLUME_ATTACH - do */
static const struct nla_policy dstb_volume_attach_nl_policy[DST_A_VOLUME_CLIENT + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_UUID] = NLA_POLICY_EXACT_LEN(16),
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_CONNECTIONS] = NLA_POLICY_RANGE(NLA_U32, 1, 64),
	[DST_A_VOLUME_UNATTENDED] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_KEY] = { .type = NLA_NUL_STRING, .len = 31, },
	[DST_A_VOLUME_PREFER] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_CLIENT] = { .type = NLA_FLAG, },
};

/* DST_CMD_VOLUME_PROMOTE - do */
static const struct nla_policy dstb_volume_promote_nl_policy[DST_A_VOLUME_NAME + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
};

/* DST_CMD_VOLUME_DEMOTE - do */
static const struct nla_policy dstb_volume_demote_nl_policy[DST_A_VOLUME_SUCCESSOR + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_FORCE] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_FAILED] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_SUCCESSOR] = { .type = NLA_NUL_STRING, .len = 64, },
};

/* DST_CMD_VOLUME_REBALANCE - do */
static const struct nla_policy dstb_volume_rebalance_nl_policy[DST_A_VOLUME_DRY_RUN + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_END] = { .type = NLA_FLAG, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
};

/* DST_CMD_POLICY_TRY - do */
static const struct nla_policy dstb_policy_try_nl_policy[DST_A_TRIAL_SIZE + 1] = {
	[DST_A_TRIAL_POLICY] = { .type = NLA_NUL_STRING, .len = 15, },
	[DST_A_TRIAL_PARAM] = NLA_POLICY_NESTED(dstb_param_nl_policy),
	[DST_A_TRIAL_NODE] = NLA_POLICY_NESTED(dstb_trial_node_nl_policy),
	[DST_A_TRIAL_SIZE] = { .type = NLA_U64, },
};

/* DST_CMD_NODE_SET - do */
static const struct nla_policy dstb_node_set_nl_policy[DST_A_VOLUME_DRY_RUN + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NODE] = NLA_POLICY_NESTED(dstb_node_nl_policy),
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
};

/* DST_CMD_RANGE_GET - dump */
static const struct nla_policy dstb_range_get_nl_policy[DST_A_RANGE_VOLUME + 1] = {
	[DST_A_RANGE_VOLUME] = { .type = NLA_NUL_STRING, .len = 27, },
};

/* DST_CMD_VOLUME_UPGRADE - do */
static const struct nla_policy dstb_volume_upgrade_nl_policy[DST_A_VOLUME_DRY_RUN + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_DRY_RUN] = { .type = NLA_FLAG, },
};

/* DST_CMD_KEY_SET - do */
static const struct nla_policy dstb_key_set_nl_policy[DST_A_KEY_SECRETS + 1] = {
	[DST_A_KEY_NAME] = { .type = NLA_NUL_STRING, .len = 31, },
	[DST_A_KEY_SECRETS] = NLA_POLICY_MAX_LEN(256),
};

/* DST_CMD_VOLUME_TICKET - do */
static const struct nla_policy dstb_volume_ticket_nl_policy[DST_A_VOLUME_TICKET + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_TICKET] = { .type = NLA_U64, },
};

/* DST_CMD_VOLUME_WRITER - do */
static const struct nla_policy dstb_volume_writer_nl_policy[DST_A_VOLUME_NAMING + 1] = {
	[DST_A_VOLUME_NAME] = { .type = NLA_NUL_STRING, .len = 27, },
	[DST_A_VOLUME_NAMING] = NLA_POLICY_MAX(NLA_U32, 2),
	[DST_A_VOLUME_TICKET] = { .type = NLA_U64, },
	[DST_A_VOLUME_WRITER] = { .type = NLA_NUL_STRING, .len = 64, },
};

/* Ops table for dst */
static const struct genl_split_ops dstb_nl_ops[] = {
	{
		.cmd		= DST_CMD_VOLUME_CREATE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_create_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_create_nl_policy,
		.maxattr	= DST_A_VOLUME_GUEST,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_ASSEMBLE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_assemble_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_assemble_nl_policy,
		.maxattr	= DST_A_VOLUME_SCAN_CONTENTS,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_QUIESCE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_quiesce_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_quiesce_nl_policy,
		.maxattr	= DST_A_VOLUME_QUIESCE_MS,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_RESUME,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_resume_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_resume_nl_policy,
		.maxattr	= DST_A_VOLUME_GENERATION,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_SCRUB,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_scrub_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_scrub_nl_policy,
		.maxattr	= DST_A_VOLUME_ACCEPT,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_SUSPEND,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_suspend_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_suspend_nl_policy,
		.maxattr	= DST_A_VOLUME_NODE,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_RESUME,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_resume_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_resume_nl_policy,
		.maxattr	= DST_A_VOLUME_NODE,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_REPLACE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_replace_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_replace_nl_policy,
		.maxattr	= DST_A_VOLUME_ACCEPT_DATA_LOSS,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_RESOLVE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_resolve_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_resolve_nl_policy,
		.maxattr	= DST_A_VOLUME_NODE,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_STOP,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_stop_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_stop_nl_policy,
		.maxattr	= DST_A_VOLUME_FORCE,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_GET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_get_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_get_nl_policy,
		.maxattr	= DST_A_VOLUME_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd	= DST_CMD_VOLUME_GET,
		.start	= dstb_nl_dump_admin,
		.dumpit	= dstb_nl_volume_get_dumpit,
		.flags	= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_NODE_GET,
		.start		= dstb_nl_dump_admin,
		.dumpit		= dstb_nl_node_get_dumpit,
		.policy		= dstb_node_get_nl_policy,
		.maxattr	= DST_A_VOLUME_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_EXPORT_ADD,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_export_add_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_export_add_nl_policy,
		.maxattr	= DST_A_EXPORT_CLEARTEXT,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_EXPORT_REMOVE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_export_remove_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_export_remove_nl_policy,
		.maxattr	= DST_A_EXPORT_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_EXPORT_SUSPEND,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_export_suspend_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_export_suspend_nl_policy,
		.maxattr	= DST_A_EXPORT_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_EXPORT_RESUME,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_export_resume_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_export_resume_nl_policy,
		.maxattr	= DST_A_EXPORT_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_EXPORT_GET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_export_get_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_export_get_nl_policy,
		.maxattr	= DST_A_EXPORT_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd	= DST_CMD_EXPORT_GET,
		.start	= dstb_nl_dump_admin,
		.dumpit	= dstb_nl_export_get_dumpit,
		.flags	= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_SESSION_GET,
		.start		= dstb_nl_dump_admin,
		.dumpit		= dstb_nl_session_get_dumpit,
		.policy		= dstb_session_get_nl_policy,
		.maxattr	= DST_A_EXPORT_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd	= DST_CMD_POLICY_GET,
		.start	= dstb_nl_dump_admin,
		.dumpit	= dstb_nl_policy_get_dumpit,
		.flags	= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_MAP_GET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_map_get_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_map_get_nl_policy,
		.maxattr	= DST_A_MAP_LOST,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_ADD,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_add_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_add_nl_policy,
		.maxattr	= DST_A_VOLUME_DRY_RUN,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_REMOVE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_remove_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_remove_nl_policy,
		.maxattr	= DST_A_VOLUME_ACCEPT_DATA_LOSS,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_RESIZE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_resize_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_resize_nl_policy,
		.maxattr	= DST_A_VOLUME_SHRINK,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_STATS_GET,
		.start		= dstb_nl_dump_admin,
		.dumpit		= dstb_nl_stats_get_dumpit,
		.policy		= dstb_stats_get_nl_policy,
		.maxattr	= DST_A_STATS_COUNT_MS,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_VOLUME_SET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_set_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_set_nl_policy,
		.maxattr	= DST_A_VOLUME_GUEST,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_EXPORT_SET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_export_set_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_export_set_nl_policy,
		.maxattr	= DST_A_EXPORT_CLEARTEXT,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_CLEAR,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_clear_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_clear_nl_policy,
		.maxattr	= DST_A_VOLUME_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_ATTACH,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_attach_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_attach_nl_policy,
		.maxattr	= DST_A_VOLUME_CLIENT,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_PROMOTE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_promote_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_promote_nl_policy,
		.maxattr	= DST_A_VOLUME_NAME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_DEMOTE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_demote_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_demote_nl_policy,
		.maxattr	= DST_A_VOLUME_SUCCESSOR,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_REBALANCE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_rebalance_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_rebalance_nl_policy,
		.maxattr	= DST_A_VOLUME_DRY_RUN,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_POLICY_TRY,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_policy_try_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_policy_try_nl_policy,
		.maxattr	= DST_A_TRIAL_SIZE,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_NODE_SET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_node_set_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_node_set_nl_policy,
		.maxattr	= DST_A_VOLUME_DRY_RUN,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_RANGE_GET,
		.start		= dstb_nl_dump_admin,
		.dumpit		= dstb_nl_range_get_dumpit,
		.policy		= dstb_range_get_nl_policy,
		.maxattr	= DST_A_RANGE_VOLUME,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_VOLUME_UPGRADE,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_upgrade_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_upgrade_nl_policy,
		.maxattr	= DST_A_VOLUME_DRY_RUN,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_KEY_SET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_key_set_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_key_set_nl_policy,
		.maxattr	= DST_A_KEY_SECRETS,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd	= DST_CMD_KEY_GET,
		.start	= dstb_nl_dump_admin,
		.dumpit	= dstb_nl_key_get_dumpit,
		.flags	= GENL_ADMIN_PERM | GENL_CMD_CAP_DUMP,
	},
	{
		.cmd		= DST_CMD_VOLUME_TICKET,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_ticket_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_ticket_nl_policy,
		.maxattr	= DST_A_VOLUME_TICKET,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
	{
		.cmd		= DST_CMD_VOLUME_WRITER,
		.pre_doit	= dstb_nl_do_admin,
		.doit		= dstb_nl_volume_writer_doit,
		.post_doit	= dstb_nl_do_end,
		.policy		= dstb_volume_writer_nl_policy,
		.maxattr	= DST_A_VOLUME_NAMING,
		.flags		= GENL_ADMIN_PERM | GENL_CMD_CAP_DO,
	},
};

static const struct genl_multicast_group dstb_nl_mcgrps[] = {
	[DST_NLGRP_EVENTS] = { "events", .flags = GENL_MCAST_CAP_SYS_ADMIN, },
};

struct genl_family dstb_nl_family __ro_after_init = {
	.name		= DST_FAMILY_NAME,
	.version	= DST_FAMILY_VERSION,
	.netnsok	= true,
	.parallel_ops	= true,
	.module		= THIS_MODULE,
	.split_ops	= dstb_nl_ops,
	.n_split_ops	= ARRAY_SIZE(dstb_nl_ops),
	.mcgrps		= dstb_nl_mcgrps,
	.n_mcgrps	= ARRAY_SIZE(dstb_nl_mcgrps),
};
