// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/* Generated from docs/dev/netlink/dst.yaml by docs/dev/netlink/regen. Do not edit. */
#include "netlink_gen.h"

static const struct dsti_attr_name param_names[] = {
	{ DST_A_PARAM_NAME, "name", NULL },
	{ DST_A_PARAM_VALUE, "value", NULL },
	{ 0 },
};

static const struct dsti_attr_name addr_names[] = {
	{ DST_A_ADDR_TRANSPORT, "transport", NULL },
	{ DST_A_ADDR_SOCKADDR, "sockaddr", NULL },
	{ DST_A_ADDR_KEY, "key", NULL },
	{ DST_A_ADDR_HOST, "host", NULL },
	{ DST_A_ADDR_RESOLVE, "resolve", NULL },
	{ 0 },
};

static const struct dsti_attr_name node_names[] = {
	{ DST_A_NODE_INDEX, "index", NULL },
	{ DST_A_NODE_PATH, "path", NULL },
	{ DST_A_NODE_ADDR, "addr", addr_names },
	{ DST_A_NODE_EXPORT, "export", NULL },
	{ DST_A_NODE_WEIGHT, "weight", NULL },
	{ DST_A_NODE_ZONE, "zone", NULL },
	{ DST_A_NODE_STATE, "state", NULL },
	{ DST_A_NODE_REASON, "reason", NULL },
	{ DST_A_NODE_SIZE, "size", NULL },
	{ DST_A_NODE_IN_FLIGHT, "in-flight", NULL },
	{ DST_A_NODE_ERRORS, "errors", NULL },
	{ DST_A_NODE_READS, "reads", NULL },
	{ DST_A_NODE_WRITES, "writes", NULL },
	{ DST_A_NODE_LATENCY_NS, "latency-ns", NULL },
	{ DST_A_NODE_CONNECTIONS, "connections", NULL },
	{ DST_A_NODE_VOLUME, "volume", NULL },
	{ DST_A_NODE_WITNESS, "witness", NULL },
	{ DST_A_NODE_UUID, "uuid", NULL },
	{ DST_A_NODE_IN_SYNC, "in-sync", NULL },
	{ DST_A_NODE_DIRTY, "dirty", NULL },
	{ DST_A_NODE_SYNC_TOTAL, "sync-total", NULL },
	{ DST_A_NODE_SYNC_RATE, "sync-rate", NULL },
	{ DST_A_NODE_SINCE_MS, "since-ms", NULL },
	{ DST_A_NODE_LEFT_MS, "left-ms", NULL },
	{ DST_A_NODE_DISK_SIZE, "disk-size", NULL },
	{ DST_A_NODE_REJECTION, "rejection", NULL },
	{ DST_A_NODE_NEEDED, "needed", NULL },
	{ DST_A_NODE_SILENT_MS, "silent-ms", NULL },
	{ DST_A_NODE_FAILING, "failing", NULL },
	{ DST_A_NODE_OUTAGES, "outages", NULL },
	{ DST_A_NODE_WRONG, "wrong", NULL },
	{ DST_A_NODE_DIGEST_ERRORS, "digest-errors", NULL },
	{ DST_A_NODE_EMULATES_ZEROES, "emulates-zeroes", NULL },
	{ DST_A_NODE_FLAPPING, "flapping", NULL },
	{ DST_A_NODE_SLOW, "slow", NULL },
	{ DST_A_NODE_WANTS_REPLACEMENT, "wants-replacement", NULL },
	{ DST_A_NODE_WAITS_FOR_ROOM, "waits-for-room", NULL },
	{ DST_A_NODE_USED, "used", NULL },
	{ DST_A_NODE_LEAVING, "leaving", NULL },
	{ DST_A_NODE_CONTIGUOUS, "contiguous", NULL },
	{ DST_A_NODE_HEALS, "heals", NULL },
	{ DST_A_NODE_WRITE_LATENCY_NS, "write-latency-ns", NULL },
	{ DST_A_NODE_LAG, "lag", NULL },
	{ DST_A_NODE_LAG_MS, "lag-ms", NULL },
	{ DST_A_NODE_ASYNCHRONOUS, "asynchronous", NULL },
	{ DST_A_NODE_RESYNC_POSTPONED, "resync-postponed", NULL },
	{ DST_A_NODE_HEDGED, "hedged", NULL },
	{ DST_A_NODE_HEAL_LEFT_MS, "heal-left-ms", NULL },
	{ DST_A_NODE_IRREPLACEABLE, "irreplaceable", NULL },
	{ DST_A_NODE_MAY_RESTORE_LOST, "may-restore-lost", NULL },
	{ DST_A_NODE_FULL, "full", NULL },
	{ DST_A_NODE_LAST_HOLDER, "last-holder", NULL },
	{ DST_A_NODE_ABANDONED, "abandoned", NULL },
	{ DST_A_NODE_MACHINE, "machine", NULL },
	{ DST_A_NODE_HERE, "here", NULL },
	{ DST_A_NODE_VOTES, "votes", NULL },
	{ DST_A_NODE_MACHINE_NEEDED, "machine-needed", NULL },
	{ DST_A_NODE_ZONE_NEEDED, "zone-needed", NULL },
	{ DST_A_NODE_TRUSTED, "trusted", NULL },
	{ DST_A_NODE_RELEASE, "release", NULL },
	{ DST_A_NODE_NEEDS_RESUME, "needs-resume", NULL },
	{ DST_A_NODE_PACKET_LOSS, "packet-loss", NULL },
	{ DST_A_NODE_SLOW_SECTORS, "slow-sectors", NULL },
	{ DST_A_NODE_ADVICE, "advice", NULL },
	{ DST_A_NODE_PROVISIONING, "provisioning", NULL },
	{ DST_A_NODE_OVERWRITTEN, "overwritten", NULL },
	{ DST_A_NODE_TROUBLED, "troubled", NULL },
	{ DST_A_NODE_CHECKSUM_REPAIRED, "checksum-repaired", NULL },
	{ DST_A_NODE_CHECKSUMS_LACK, "checksums-lack", NULL },
	{ DST_A_NODE_ENCRYPTION, "encryption", NULL },
	{ 0 },
};

static const struct dsti_attr_name volume_names[] = {
	{ DST_A_VOLUME_NAME, "name", NULL },
	{ DST_A_VOLUME_UUID, "uuid", NULL },
	{ DST_A_VOLUME_POLICY, "policy", NULL },
	{ DST_A_VOLUME_PARAM, "param", param_names },
	{ DST_A_VOLUME_NODE, "node", node_names },
	{ DST_A_VOLUME_STATE, "state", NULL },
	{ DST_A_VOLUME_REASON, "reason", NULL },
	{ DST_A_VOLUME_SIZE, "size", NULL },
	{ DST_A_VOLUME_BLOCK_SIZE, "block-size", NULL },
	{ DST_A_VOLUME_COPIES, "copies", NULL },
	{ DST_A_VOLUME_POLICY_FAULTS, "policy-faults", NULL },
	{ DST_A_VOLUME_OPEN, "open", NULL },
	{ DST_A_VOLUME_HELD, "held", NULL },
	{ DST_A_VOLUME_MAJOR, "major", NULL },
	{ DST_A_VOLUME_MINOR, "minor", NULL },
	{ DST_A_VOLUME_FORCE, "force", NULL },
	{ DST_A_VOLUME_READ_ONLY, "read-only", NULL },
	{ DST_A_VOLUME_ROLE, "role", NULL },
	{ DST_A_VOLUME_CONNECTIONS, "connections", NULL },
	{ DST_A_VOLUME_IO_TIMEOUT_MS, "io-timeout-ms", NULL },
	{ DST_A_VOLUME_IN_SYNC_NODES, "in-sync-nodes", NULL },
	{ DST_A_VOLUME_NR_NODES, "nr-nodes", NULL },
	{ DST_A_VOLUME_OVERWRITE, "overwrite", NULL },
	{ DST_A_VOLUME_NO_WAIT, "no-wait", NULL },
	{ DST_A_VOLUME_GRACE_MS, "grace-ms", NULL },
	{ DST_A_VOLUME_FORCE_QUORUM, "force-quorum", NULL },
	{ DST_A_VOLUME_TAKEOVER, "takeover", NULL },
	{ DST_A_VOLUME_METADATA, "metadata", NULL },
	{ DST_A_VOLUME_GENERATION, "generation", NULL },
	{ DST_A_VOLUME_VOTES, "votes", NULL },
	{ DST_A_VOLUME_NR_VOTES, "nr-votes", NULL },
	{ DST_A_VOLUME_REGION_SIZE, "region-size", NULL },
	{ DST_A_VOLUME_DIRTY, "dirty", NULL },
	{ DST_A_VOLUME_REPAIR, "repair", NULL },
	{ DST_A_VOLUME_SCRUB_DONE, "scrub-done", NULL },
	{ DST_A_VOLUME_SCRUB_TOTAL, "scrub-total", NULL },
	{ DST_A_VOLUME_SCRUB_ERRORS, "scrub-errors", NULL },
	{ DST_A_VOLUME_REPAIRED, "repaired", NULL },
	{ DST_A_VOLUME_END, "end", NULL },
	{ DST_A_VOLUME_SCRUB_SKIPPED, "scrub-skipped", NULL },
	{ DST_A_VOLUME_LAST_SCRUB_TIME, "last-scrub-time", NULL },
	{ DST_A_VOLUME_LAST_SCRUB_REPAIRED, "last-scrub-repaired", NULL },
	{ DST_A_VOLUME_LAST_SCRUB_SKIPPED, "last-scrub-skipped", NULL },
	{ DST_A_VOLUME_MISMATCHED, "mismatched", NULL },
	{ DST_A_VOLUME_UNVERIFIED, "unverified", NULL },
	{ DST_A_VOLUME_NEW_NAME, "new-name", NULL },
	{ DST_A_VOLUME_UNREADABLE, "unreadable", NULL },
	{ DST_A_VOLUME_MIN_COPIES, "min-copies", NULL },
	{ DST_A_VOLUME_TOO_FEW_COPIES, "too-few-copies", NULL },
	{ DST_A_VOLUME_WRITES_LOST, "writes-lost", NULL },
	{ DST_A_VOLUME_SOURCE, "source", NULL },
	{ DST_A_VOLUME_WITHOUT_JOURNAL, "without-journal", NULL },
	{ DST_A_VOLUME_DATA_DIGEST, "data-digest", NULL },
	{ DST_A_VOLUME_LOST, "lost", NULL },
	{ DST_A_VOLUME_LOST_OFFSET, "lost-offset", NULL },
	{ DST_A_VOLUME_LOST_LENGTH, "lost-length", NULL },
	{ DST_A_VOLUME_SAME_DISK, "same-disk", NULL },
	{ DST_A_VOLUME_UNATTENDED, "unattended", NULL },
	{ DST_A_VOLUME_KEY, "key", NULL },
	{ DST_A_VOLUME_FAILOVER_MS, "failover-ms", NULL },
	{ DST_A_VOLUME_SHARED, "shared", NULL },
	{ DST_A_VOLUME_RAW, "raw", NULL },
	{ DST_A_VOLUME_PREFER, "prefer", NULL },
	{ DST_A_VOLUME_ATTACHED, "attached", NULL },
	{ DST_A_VOLUME_STANDBYS, "standbys", NULL },
	{ DST_A_VOLUME_HAS_PRIMARY, "has-primary", NULL },
	{ DST_A_VOLUME_PRIMARY, "primary", NULL },
	{ DST_A_VOLUME_FAILED, "failed", NULL },
	{ DST_A_VOLUME_MAX_SIZE, "max-size", NULL },
	{ DST_A_VOLUME_DRY_RUN, "dry-run", NULL },
	{ DST_A_VOLUME_SHRINK, "shrink", NULL },
	{ DST_A_VOLUME_TO_COPY, "to-copy", NULL },
	{ DST_A_VOLUME_EXTENT_SIZE, "extent-size", NULL },
	{ DST_A_VOLUME_DATA_OFFSET, "data-offset", NULL },
	{ DST_A_VOLUME_COLUMNS, "columns", NULL },
	{ DST_A_VOLUME_CHUNK, "chunk", NULL },
	{ DST_A_VOLUME_WRITTEN, "written", NULL },
	{ DST_A_VOLUME_LEAST_COPIES, "least-copies", NULL },
	{ DST_A_VOLUME_POLICY_MISSING, "policy-missing", NULL },
	{ DST_A_VOLUME_ROOM_TO_HEAL, "room-to-heal", NULL },
	{ DST_A_VOLUME_MOVING, "moving", NULL },
	{ DST_A_VOLUME_MOVE_DONE, "move-done", NULL },
	{ DST_A_VOLUME_MOVE_TOTAL, "move-total", NULL },
	{ DST_A_VOLUME_MOVE_REASON, "move-reason", NULL },
	{ DST_A_VOLUME_NO_ROOM, "no-room", NULL },
	{ DST_A_VOLUME_RESYNC_LIMIT, "resync-limit", NULL },
	{ DST_A_VOLUME_RESYNC_PAUSED, "resync-paused", NULL },
	{ DST_A_VOLUME_RESYNC_DEFERRED, "resync-deferred", NULL },
	{ DST_A_VOLUME_ACCEPT_DATA_LOSS, "accept-data-loss", NULL },
	{ DST_A_VOLUME_SUSPECT, "suspect", NULL },
	{ DST_A_VOLUME_MAYBE_WRONG, "maybe-wrong", NULL },
	{ DST_A_VOLUME_MISMATCH_OVERFLOW, "mismatch-overflow", NULL },
	{ DST_A_VOLUME_LOST_FULL, "lost-full", NULL },
	{ DST_A_VOLUME_FAILED_READS, "failed-reads", NULL },
	{ DST_A_VOLUME_FAILED_READ_OFFSET, "failed-read-offset", NULL },
	{ DST_A_VOLUME_FAILED_WRITES, "failed-writes", NULL },
	{ DST_A_VOLUME_FAILED_WRITE_OFFSET, "failed-write-offset", NULL },
	{ DST_A_VOLUME_UNAVAILABLE, "unavailable", NULL },
	{ DST_A_VOLUME_LOST_EXTENTS, "lost-extents", NULL },
	{ DST_A_VOLUME_OLD_EXTENTS, "old-extents", NULL },
	{ DST_A_VOLUME_MIXED_EXTENTS, "mixed-extents", NULL },
	{ DST_A_VOLUME_ABANDONS, "abandons", NULL },
	{ DST_A_VOLUME_DISCOVER, "discover", NULL },
	{ DST_A_VOLUME_ABSENT, "absent", NULL },
	{ DST_A_VOLUME_LOST_UNPLACED, "lost-unplaced", NULL },
	{ DST_A_VOLUME_HAS_VOTES, "has-votes", NULL },
	{ DST_A_VOLUME_SPARE_VOTES, "spare-votes", NULL },
	{ DST_A_VOLUME_ROOM_FOR_MACHINE, "room-for-machine", NULL },
	{ DST_A_VOLUME_COLOCATED, "colocated", NULL },
	{ DST_A_VOLUME_NO_FAILOVER, "no-failover", NULL },
	{ DST_A_VOLUME_HAS_STANDBY, "has-standby", NULL },
	{ DST_A_VOLUME_NO_ROUTE, "no-route", NULL },
	{ DST_A_VOLUME_SPLIT_BRAIN, "split-brain", NULL },
	{ DST_A_VOLUME_STANDBY_LACKS_POLICY, "standby-lacks-policy", NULL },
	{ DST_A_VOLUME_STANDBY_LACKS_COPIES, "standby-lacks-copies", NULL },
	{ DST_A_VOLUME_USERS_OUTDATED, "users-outdated", NULL },
	{ DST_A_VOLUME_PASS_DUE, "pass-due", NULL },
	{ DST_A_VOLUME_SUCCESSOR, "successor", NULL },
	{ DST_A_VOLUME_QUIESCE_MS, "quiesce-ms", NULL },
	{ DST_A_VOLUME_QUIESCED_NODES, "quiesced-nodes", NULL },
	{ DST_A_VOLUME_DATA_SHARDS, "data-shards", NULL },
	{ DST_A_VOLUME_JOURNAL_EXTENTS, "journal-extents", NULL },
	{ DST_A_VOLUME_WRONG, "wrong", NULL },
	{ DST_A_VOLUME_JOURNAL_TROUBLE, "journal-trouble", NULL },
	{ DST_A_VOLUME_ACCEPT, "accept", NULL },
	{ DST_A_VOLUME_IF_SILENT_MS, "if-silent-ms", NULL },
	{ DST_A_VOLUME_ADVICE, "advice", NULL },
	{ DST_A_VOLUME_CLIENT, "client", NULL },
	{ DST_A_VOLUME_NEWEST_FORMAT, "newest-format", NULL },
	{ DST_A_VOLUME_FORMAT, "format", NULL },
	{ DST_A_VOLUME_UPGRADABLE, "upgradable", NULL },
	{ DST_A_VOLUME_RELEASE, "release", NULL },
	{ DST_A_VOLUME_PRIMARY_RELEASE, "primary-release", NULL },
	{ DST_A_VOLUME_STANDBY_RELEASE, "standby-release", NULL },
	{ DST_A_VOLUME_REMOVING, "removing", NULL },
	{ DST_A_VOLUME_ZEROING, "zeroing", NULL },
	{ DST_A_VOLUME_DIRTY_LIMIT, "dirty-limit", NULL },
	{ DST_A_VOLUME_SCAN_CONTENTS, "scan-contents", NULL },
	{ DST_A_VOLUME_ROLLBACK, "rollback", NULL },
	{ DST_A_VOLUME_CHECKSUMS, "checksums", NULL },
	{ DST_A_VOLUME_CHECKSUMS_TOTAL, "checksums-total", NULL },
	{ DST_A_VOLUME_CHECKSUMS_DONE, "checksums-done", NULL },
	{ DST_A_VOLUME_CHECKSUMS_RENEWED, "checksums-renewed", NULL },
	{ DST_A_VOLUME_GUEST, "guest", NULL },
	{ DST_A_VOLUME_TICKET, "ticket", NULL },
	{ DST_A_VOLUME_WRITER, "writer", NULL },
	{ DST_A_VOLUME_WRITER_TICKET, "writer-ticket", NULL },
	{ DST_A_VOLUME_NEXT_WRITER, "next-writer", NULL },
	{ DST_A_VOLUME_NEXT_TICKET, "next-ticket", NULL },
	{ DST_A_VOLUME_NAMING, "naming", NULL },
	{ 0 },
};

static const struct dsti_attr_name session_names[] = {
	{ DST_A_SESSION_ID, "id", NULL },
	{ DST_A_SESSION_CLIENT, "client", NULL },
	{ DST_A_SESSION_VOLUME, "volume", NULL },
	{ DST_A_SESSION_ROLE, "role", NULL },
	{ DST_A_SESSION_CONNECTIONS, "connections", NULL },
	{ DST_A_SESSION_IN_FLIGHT, "in-flight", NULL },
	{ DST_A_SESSION_PEER, "peer", NULL },
	{ DST_A_SESSION_PEER_NAME, "peer-name", NULL },
	{ DST_A_SESSION_RELEASE, "release", NULL },
	{ DST_A_SESSION_ENCRYPTION, "encryption", NULL },
	{ 0 },
};

static const struct dsti_attr_name rule_names[] = {
	{ DST_A_RULE_RIGHT, "right", NULL },
	{ DST_A_RULE_PREFIX, "prefix", NULL },
	{ DST_A_RULE_PREFIX_LEN, "prefix-len", NULL },
	{ DST_A_RULE_NAME, "name", NULL },
	{ DST_A_RULE_NAT, "nat", NULL },
	{ 0 },
};

static const struct dsti_attr_name export_names[] = {
	{ DST_A_EXPORT_NAME, "name", NULL },
	{ DST_A_EXPORT_PATH, "path", NULL },
	{ DST_A_EXPORT_LISTEN, "listen", addr_names },
	{ DST_A_EXPORT_READ_ONLY, "read-only", NULL },
	{ DST_A_EXPORT_SHARED, "shared", NULL },
	{ DST_A_EXPORT_SIZE, "size", NULL },
	{ DST_A_EXPORT_BLOCK_SIZE, "block-size", NULL },
	{ DST_A_EXPORT_SESSION, "session", session_names },
	{ DST_A_EXPORT_REJECTED, "rejected", NULL },
	{ DST_A_EXPORT_MAX_SESSIONS, "max-sessions", NULL },
	{ DST_A_EXPORT_NR_SESSIONS, "nr-sessions", NULL },
	{ DST_A_EXPORT_SUSPENDED, "suspended", NULL },
	{ DST_A_EXPORT_TLS, "tls", NULL },
	{ DST_A_EXPORT_ALLOW, "allow", rule_names },
	{ DST_A_EXPORT_DENIED, "denied", NULL },
	{ DST_A_EXPORT_LAST_DENIED, "last-denied", NULL },
	{ DST_A_EXPORT_FORCE, "force", NULL },
	{ DST_A_EXPORT_SILENCE_MS, "silence-ms", NULL },
	{ DST_A_EXPORT_RELEASED, "released", NULL },
	{ DST_A_EXPORT_PROVISIONING, "provisioning", NULL },
	{ DST_A_EXPORT_EMPTY, "empty", NULL },
	{ DST_A_EXPORT_NO_TLS, "no-tls", NULL },
	{ DST_A_EXPORT_CLEARTEXT, "cleartext", NULL },
	{ 0 },
};

static const struct dsti_attr_name policy_names[] = {
	{ DST_A_POLICY_NAME, "name", NULL },
	{ DST_A_POLICY_LINK_ID, "link-id", NULL },
	{ DST_A_POLICY_CALLBACKS, "callbacks", NULL },
	{ DST_A_POLICY_VOLUMES, "volumes", NULL },
	{ DST_A_POLICY_DESCRIPTION, "description", NULL },
	{ DST_A_POLICY_PARAMETERS, "parameters", NULL },
	{ DST_A_POLICY_REFUSAL, "refusal", NULL },
	{ 0 },
};

static const struct dsti_attr_name leg_names[] = {
	{ DST_A_LEG_NODE, "node", NULL },
	{ DST_A_LEG_SECTOR, "sector", NULL },
	{ DST_A_LEG_IN_SYNC, "in-sync", NULL },
	{ DST_A_LEG_SHARD, "shard", NULL },
	{ 0 },
};

static const struct dsti_attr_name map_names[] = {
	{ DST_A_MAP_VOLUME, "volume", NULL },
	{ DST_A_MAP_SECTOR, "sector", NULL },
	{ DST_A_MAP_NR_SECTORS, "nr-sectors", NULL },
	{ DST_A_MAP_LEG, "leg", leg_names },
	{ DST_A_MAP_EXTENT, "extent", NULL },
	{ DST_A_MAP_UNWRITTEN, "unwritten", NULL },
	{ DST_A_MAP_LOST, "lost", NULL },
	{ DST_A_MAP_SHARD, "shard", NULL },
	{ 0 },
};

static const struct dsti_attr_name op_stats_names[] = {
	{ DST_A_OP_STATS_OP, "op", NULL },
	{ DST_A_OP_STATS_REQUESTS, "requests", NULL },
	{ DST_A_OP_STATS_BYTES, "bytes", NULL },
	{ DST_A_OP_STATS_BUSY_NS, "busy-ns", NULL },
	{ DST_A_OP_STATS_HISTOGRAM, "histogram", NULL },
	{ 0 },
};

static const struct dsti_attr_name stats_names[] = {
	{ DST_A_STATS_VOLUME, "volume", NULL },
	{ DST_A_STATS_NODE, "node", NULL },
	{ DST_A_STATS_TIME_NS, "time-ns", NULL },
	{ DST_A_STATS_OP, "op", op_stats_names },
	{ DST_A_STATS_COUNT_MS, "count-ms", NULL },
	{ 0 },
};

static const struct dsti_attr_name trial_node_names[] = {
	{ DST_A_TRIAL_NODE_SIZE, "size", NULL },
	{ DST_A_TRIAL_NODE_WEIGHT, "weight", NULL },
	{ DST_A_TRIAL_NODE_ZONE, "zone", NULL },
	{ DST_A_TRIAL_NODE_ADDED, "added", NULL },
	{ DST_A_TRIAL_NODE_REMOVED, "removed", NULL },
	{ DST_A_TRIAL_NODE_USED_BEFORE, "used-before", NULL },
	{ DST_A_TRIAL_NODE_USED_AFTER, "used-after", NULL },
	{ DST_A_TRIAL_NODE_MACHINE, "machine", NULL },
	{ 0 },
};

static const struct dsti_attr_name trial_names[] = {
	{ DST_A_TRIAL_POLICY, "policy", NULL },
	{ DST_A_TRIAL_PARAM, "param", param_names },
	{ DST_A_TRIAL_NODE, "node", trial_node_names },
	{ DST_A_TRIAL_SIZE, "size", NULL },
	{ DST_A_TRIAL_EXTENT_SIZE, "extent-size", NULL },
	{ DST_A_TRIAL_COPIES, "copies", NULL },
	{ DST_A_TRIAL_COLUMNS, "columns", NULL },
	{ DST_A_TRIAL_SHARED_ZONE, "shared-zone", NULL },
	{ DST_A_TRIAL_SINGLE_ZONE, "single-zone", NULL },
	{ DST_A_TRIAL_TO_COPY, "to-copy", NULL },
	{ DST_A_TRIAL_NO_ROOM, "no-room", NULL },
	{ DST_A_TRIAL_REASON, "reason", NULL },
	{ DST_A_TRIAL_DATA_SHARDS, "data-shards", NULL },
	{ DST_A_TRIAL_SINGLE_MACHINE, "single-machine", NULL },
	{ 0 },
};

static const struct dsti_attr_name range_names[] = {
	{ DST_A_RANGE_VOLUME, "volume", NULL },
	{ DST_A_RANGE_KIND, "kind", NULL },
	{ DST_A_RANGE_SECTOR, "sector", NULL },
	{ DST_A_RANGE_NR_SECTORS, "nr-sectors", NULL },
	{ 0 },
};

static const struct dsti_attr_name key_names[] = {
	{ DST_A_KEY_NAME, "name", NULL },
	{ DST_A_KEY_SECRETS, "secrets", NULL },
	{ 0 },
};

const struct dsti_attr_name *dsti_attr_names(uint8_t cmd)
{
	switch (cmd) {
	case DST_CMD_VOLUME_CREATE:
		return volume_names;
	case DST_CMD_VOLUME_ASSEMBLE:
		return volume_names;
	case DST_CMD_VOLUME_QUIESCE:
		return volume_names;
	case DST_CMD_VOLUME_RESUME:
		return volume_names;
	case DST_CMD_VOLUME_SCRUB:
		return volume_names;
	case DST_CMD_NODE_SUSPEND:
		return volume_names;
	case DST_CMD_NODE_RESUME:
		return volume_names;
	case DST_CMD_NODE_REPLACE:
		return volume_names;
	case DST_CMD_NODE_RESOLVE:
		return volume_names;
	case DST_CMD_VOLUME_STOP:
		return volume_names;
	case DST_CMD_VOLUME_GET:
		return volume_names;
	case DST_CMD_NODE_GET:
		return volume_names;
	case DST_CMD_EXPORT_ADD:
		return export_names;
	case DST_CMD_EXPORT_REMOVE:
		return export_names;
	case DST_CMD_EXPORT_SUSPEND:
		return export_names;
	case DST_CMD_EXPORT_RESUME:
		return export_names;
	case DST_CMD_EXPORT_GET:
		return export_names;
	case DST_CMD_SESSION_GET:
		return export_names;
	case DST_CMD_POLICY_GET:
		return policy_names;
	case DST_CMD_MAP_GET:
		return map_names;
	case DST_CMD_NODE_ADD:
		return volume_names;
	case DST_CMD_NODE_REMOVE:
		return volume_names;
	case DST_CMD_VOLUME_RESIZE:
		return volume_names;
	case DST_CMD_STATS_GET:
		return stats_names;
	case DST_CMD_VOLUME_SET:
		return volume_names;
	case DST_CMD_EXPORT_SET:
		return export_names;
	case DST_CMD_VOLUME_CLEAR:
		return volume_names;
	case DST_CMD_VOLUME_ATTACH:
		return volume_names;
	case DST_CMD_VOLUME_PROMOTE:
		return volume_names;
	case DST_CMD_VOLUME_DEMOTE:
		return volume_names;
	case DST_CMD_VOLUME_REBALANCE:
		return volume_names;
	case DST_CMD_POLICY_TRY:
		return trial_names;
	case DST_CMD_NODE_SET:
		return volume_names;
	case DST_CMD_RANGE_GET:
		return range_names;
	case DST_CMD_VOLUME_UPGRADE:
		return volume_names;
	case DST_CMD_KEY_SET:
		return key_names;
	case DST_CMD_KEY_GET:
		return key_names;
	case DST_CMD_VOLUME_TICKET:
		return volume_names;
	case DST_CMD_VOLUME_WRITER:
		return volume_names;
	}
	return NULL;
}

const char *dst_volume_state__name(uint32_t value)
{
	switch (value) {
	case DST_VOLUME_STATE_ASSEMBLING:
		return "assembling";
	case DST_VOLUME_STATE_ACTIVE:
		return "active";
	case DST_VOLUME_STATE_DEGRADED:
		return "degraded";
	case DST_VOLUME_STATE_STOPPED:
		return "stopped";
	case DST_VOLUME_STATE_NO_QUORUM:
		return "no-quorum";
	case DST_VOLUME_STATE_FENCED:
		return "fenced";
	case DST_VOLUME_STATE_STANDBY:
		return "standby";
	}
	return "unknown";
}

const char *dst_node_state__name(uint32_t value)
{
	switch (value) {
	case DST_NODE_STATE_CONNECTING:
		return "connecting";
	case DST_NODE_STATE_IN_SYNC:
		return "in-sync";
	case DST_NODE_STATE_FAILED:
		return "failed";
	case DST_NODE_STATE_RECONNECTING:
		return "reconnecting";
	case DST_NODE_STATE_OUTDATED:
		return "outdated";
	case DST_NODE_STATE_SUSPENDED:
		return "suspended";
	case DST_NODE_STATE_SYNCING:
		return "syncing";
	case DST_NODE_STATE_REJECTED:
		return "rejected";
	case DST_NODE_STATE_WRITE_BEHIND:
		return "write-behind";
	}
	return "unknown";
}

const char *dst_rejection__name(uint32_t value)
{
	switch (value) {
	case DST_REJECTION_NONE:
		return "none";
	case DST_REJECTION_WRONG_DISK:
		return "wrong-disk";
	case DST_REJECTION_NOT_BLANK:
		return "not-blank";
	case DST_REJECTION_SPLIT_BRAIN:
		return "split-brain";
	case DST_REJECTION_FENCED:
		return "fenced";
	case DST_REJECTION_NEWER:
		return "newer";
	}
	return "unknown";
}

const char *dst_provisioning__name(uint32_t value)
{
	switch (value) {
	case DST_PROVISIONING_UNKNOWN:
		return "unknown";
	case DST_PROVISIONING_THICK:
		return "thick";
	case DST_PROVISIONING_THIN:
		return "thin";
	}
	return "unknown";
}

const char *dst_encryption__name(uint32_t value)
{
	switch (value) {
	case DST_ENCRYPTION_UNKNOWN:
		return "unknown";
	case DST_ENCRYPTION_LOCAL:
		return "local";
	case DST_ENCRYPTION_ON:
		return "on";
	case DST_ENCRYPTION_TLS:
		return "tls";
	case DST_ENCRYPTION_OFF:
		return "off";
	case DST_ENCRYPTION_NO_KEY:
		return "no-key";
	case DST_ENCRYPTION_OLD_PEER:
		return "old-peer";
	case DST_ENCRYPTION_UNAVAILABLE:
		return "unavailable";
	case DST_ENCRYPTION_MPTCP:
		return "mptcp";
	}
	return "unknown";
}

const char *dst_role__name(uint32_t value)
{
	switch (value) {
	case DST_ROLE_WRITER:
		return "writer";
	case DST_ROLE_READER:
		return "reader";
	case DST_ROLE_SHARED:
		return "shared";
	case DST_ROLE_FORWARD:
		return "forward";
	}
	return "unknown";
}

const char *dst_io_op__name(uint32_t value)
{
	switch (value) {
	case DST_IO_OP_READ:
		return "read";
	case DST_IO_OP_WRITE:
		return "write";
	case DST_IO_OP_FLUSH:
		return "flush";
	case DST_IO_OP_ERASE:
		return "erase";
	}
	return "unknown";
}

const char *dst_event_kind__name(uint32_t value)
{
	switch (value) {
	case DST_EVENT_KIND_VOLUME:
		return "volume";
	case DST_EVENT_KIND_NODE:
		return "node";
	case DST_EVENT_KIND_POLICY:
		return "policy";
	case DST_EVENT_KIND_EXPORT:
		return "export";
	case DST_EVENT_KIND_SESSION:
		return "session";
	}
	return "unknown";
}

const char *dst_range_kind__name(uint32_t value)
{
	switch (value) {
	case DST_RANGE_KIND_LOST:
		return "lost";
	case DST_RANGE_KIND_DIFFER:
		return "differ";
	case DST_RANGE_KIND_WAITS:
		return "waits";
	case DST_RANGE_KIND_MAYBE_WRONG:
		return "maybe-wrong";
	}
	return "unknown";
}

const char *dst_advice__name(uint32_t value)
{
	switch (value) {
	case DST_ADVICE_NONE:
		return "none";
	case DST_ADVICE_BARS_USER:
		return "bars-user";
	case DST_ADVICE_CATCH_UP:
		return "catch-up";
	case DST_ADVICE_COMPARING:
		return "comparing";
	case DST_ADVICE_DEMOTE_THERE:
		return "demote-there";
	case DST_ADVICE_DEMOTED:
		return "demoted";
	case DST_ADVICE_DISK_BUSY:
		return "disk-busy";
	case DST_ADVICE_DISK_READ_ONLY:
		return "disk-read-only";
	case DST_ADVICE_EXPORT_NODE:
		return "export-node";
	case DST_ADVICE_FEW_VOTES:
		return "few-votes";
	case DST_ADVICE_FEWER_COPIES:
		return "fewer-copies";
	case DST_ADVICE_FORCE_DEMOTE:
		return "force-demote";
	case DST_ADVICE_FORCED_NODE:
		return "forced-node";
	case DST_ADVICE_IS_FORWARD_EXPORT:
		return "is-forward-export";
	case DST_ADVICE_KILLED:
		return "killed";
	case DST_ADVICE_LAG:
		return "lag";
	case DST_ADVICE_LAST_COPY:
		return "last-copy";
	case DST_ADVICE_MAX_SIZE:
		return "max-size";
	case DST_ADVICE_NAME_IN_USE:
		return "name-in-use";
	case DST_ADVICE_NAME_WRONG:
		return "name-wrong";
	case DST_ADVICE_NEWER:
		return "newer";
	case DST_ADVICE_NO_DIGESTS:
		return "no-digests";
	case DST_ADVICE_NO_FAILOVER:
		return "no-failover";
	case DST_ADVICE_NO_FAILOVER_THERE:
		return "no-failover-there";
	case DST_ADVICE_NO_KEY:
		return "no-key";
	case DST_ADVICE_NO_MAJORITY:
		return "no-majority";
	case DST_ADVICE_NO_PARAMETER:
		return "no-parameter";
	case DST_ADVICE_NO_POLICY:
		return "no-policy";
	case DST_ADVICE_NO_QUORUM:
		return "no-quorum";
	case DST_ADVICE_NO_SUCCESSOR:
		return "no-successor";
	case DST_ADVICE_NO_SUCH_STANDBY:
		return "no-such-standby";
	case DST_ADVICE_NOT_BLANK:
		return "not-blank";
	case DST_ADVICE_NOT_GIVEN:
		return "not-given";
	case DST_ADVICE_NOT_RUNNING:
		return "not-running";
	case DST_ADVICE_OLD_COPY:
		return "old-copy";
	case DST_ADVICE_OLD_SHARDS:
		return "old-shards";
	case DST_ADVICE_ONLY_COPY:
		return "only-copy";
	case DST_ADVICE_ONLY_VERSION:
		return "only-version";
	case DST_ADVICE_OPEN_TO_ALL:
		return "open-to-all";
	case DST_ADVICE_OTHER_KEY:
		return "other-key";
	case DST_ADVICE_OTHER_NAMESPACE:
		return "other-namespace";
	case DST_ADVICE_OTHER_VOLUME:
		return "other-volume";
	case DST_ADVICE_PRIMARY_FORWARD_EXPORT:
		return "primary-forward-export";
	case DST_ADVICE_RAW_READ_ONLY:
		return "raw-read-only";
	case DST_ADVICE_SALVAGE:
		return "salvage";
	case DST_ADVICE_SHRINK:
		return "shrink";
	case DST_ADVICE_SLOW_CONNECT:
		return "slow-connect";
	case DST_ADVICE_SLOW_COPY:
		return "slow-copy";
	case DST_ADVICE_SMALL_DISK:
		return "small-disk";
	case DST_ADVICE_SPLIT_BRAIN:
		return "split-brain";
	case DST_ADVICE_SPLIT_NODE:
		return "split-node";
	case DST_ADVICE_STANDBY_FORWARD_EXPORT:
		return "standby-forward-export";
	case DST_ADVICE_STATUS:
		return "status";
	case DST_ADVICE_STILL_LEAVING:
		return "still-leaving";
	case DST_ADVICE_WHY_REJECTED:
		return "why-rejected";
	case DST_ADVICE_UNNAMED_KEY:
		return "unnamed-key";
	case DST_ADVICE_FIREWALL:
		return "firewall";
	case DST_ADVICE_UPGRADE:
		return "upgrade";
	}
	return "unknown";
}

void dsti_decode_param(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_param_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_param_info){ .sz = sizeof(*info) };
	info->name = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_PARAM_NAME:
			info->name = dsti_str(attr);
			break;
		case DST_A_PARAM_VALUE:
			info->value = dsti_u64(attr);
			break;
		}
	}
}

static const struct dst_param_info *decode_nested_param(struct dsti_pool *pool, const struct nlattr *nest)
{
	struct dst_param_info *info = dsti_pool_alloc(pool, sizeof(*info));

	if (info)
		dsti_decode_param(pool, dsti_nest_attrs(nest), info);
	return info;
}

void dsti_decode_volume(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_volume_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_volume_info){ .sz = sizeof(*info) };
	info->name = "";
	info->policy = "";
	info->reason = "";
	info->key = "";
	info->primary = "";
	info->move_reason = "";
	info->no_failover = "";
	info->journal_trouble = "";
	info->newest_format = "";
	info->format = "";
	info->release = "";
	info->primary_release = "";
	info->standby_release = "";
	info->writer = "";
	info->next_writer = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_VOLUME_NAME:
			info->name = dsti_str(attr);
			break;
		case DST_A_VOLUME_UUID:
			dsti_uuid(attr, info->uuid);
			break;
		case DST_A_VOLUME_POLICY:
			info->policy = dsti_str(attr);
			break;
		case DST_A_VOLUME_PARAM:
			DSTI_APPEND(pool, info->params, info->nr_params, decode_nested_param(pool, attr));
			break;
		case DST_A_VOLUME_STATE:
			info->state = dsti_u32(attr);
			break;
		case DST_A_VOLUME_REASON:
			info->reason = dsti_str(attr);
			break;
		case DST_A_VOLUME_SIZE:
			info->size = dsti_u64(attr);
			break;
		case DST_A_VOLUME_BLOCK_SIZE:
			info->block_size = dsti_u32(attr);
			break;
		case DST_A_VOLUME_COPIES:
			info->copies = dsti_u32(attr);
			break;
		case DST_A_VOLUME_POLICY_FAULTS:
			info->policy_faults = dsti_u64(attr);
			break;
		case DST_A_VOLUME_OPEN:
			info->open = dsti_u32(attr);
			break;
		case DST_A_VOLUME_HELD:
			info->held = dsti_u32(attr);
			break;
		case DST_A_VOLUME_MAJOR:
			info->major = dsti_u32(attr);
			break;
		case DST_A_VOLUME_MINOR:
			info->minor = dsti_u32(attr);
			break;
		case DST_A_VOLUME_READ_ONLY:
			info->read_only = true;
			break;
		case DST_A_VOLUME_ROLE:
			info->role = dsti_u32(attr);
			break;
		case DST_A_VOLUME_CONNECTIONS:
			info->connections = dsti_u32(attr);
			break;
		case DST_A_VOLUME_IO_TIMEOUT_MS:
			info->io_timeout_ms = dsti_u32(attr);
			break;
		case DST_A_VOLUME_IN_SYNC_NODES:
			info->in_sync_nodes = dsti_u32(attr);
			break;
		case DST_A_VOLUME_NR_NODES:
			info->nr_nodes = dsti_u32(attr);
			break;
		case DST_A_VOLUME_NO_WAIT:
			info->no_wait = dsti_u8(attr);
			break;
		case DST_A_VOLUME_GRACE_MS:
			info->grace_ms = dsti_u32(attr);
			break;
		case DST_A_VOLUME_METADATA:
			info->metadata = true;
			break;
		case DST_A_VOLUME_GENERATION:
			info->generation = dsti_u64(attr);
			break;
		case DST_A_VOLUME_VOTES:
			info->votes = dsti_u32(attr);
			break;
		case DST_A_VOLUME_NR_VOTES:
			info->nr_votes = dsti_u32(attr);
			break;
		case DST_A_VOLUME_REGION_SIZE:
			info->region_size = dsti_u64(attr);
			break;
		case DST_A_VOLUME_DIRTY:
			info->dirty = dsti_u64(attr);
			break;
		case DST_A_VOLUME_SCRUB_DONE:
			info->scrub_done = dsti_u64(attr);
			break;
		case DST_A_VOLUME_SCRUB_TOTAL:
			info->scrub_total = dsti_u64(attr);
			break;
		case DST_A_VOLUME_SCRUB_ERRORS:
			info->scrub_errors = dsti_u64(attr);
			break;
		case DST_A_VOLUME_REPAIRED:
			info->repaired = dsti_u64(attr);
			break;
		case DST_A_VOLUME_SCRUB_SKIPPED:
			info->scrub_skipped = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LAST_SCRUB_TIME:
			info->last_scrub_time = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LAST_SCRUB_REPAIRED:
			info->last_scrub_repaired = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LAST_SCRUB_SKIPPED:
			info->last_scrub_skipped = dsti_u64(attr);
			break;
		case DST_A_VOLUME_MISMATCHED:
			info->mismatched = dsti_u64(attr);
			break;
		case DST_A_VOLUME_UNVERIFIED:
			info->unverified = dsti_u64(attr);
			break;
		case DST_A_VOLUME_UNREADABLE:
			info->unreadable = dsti_u64(attr);
			break;
		case DST_A_VOLUME_MIN_COPIES:
			info->min_copies = dsti_u32(attr);
			break;
		case DST_A_VOLUME_TOO_FEW_COPIES:
			info->too_few_copies = true;
			break;
		case DST_A_VOLUME_WRITES_LOST:
			info->writes_lost = true;
			break;
		case DST_A_VOLUME_LOST:
			info->lost = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LOST_OFFSET:
			info->lost_offset = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LOST_LENGTH:
			info->lost_length = dsti_u64(attr);
			break;
		case DST_A_VOLUME_DATA_DIGEST:
			info->data_digest = dsti_u8(attr);
			break;
		case DST_A_VOLUME_FAILOVER_MS:
			info->failover_ms = dsti_u32(attr);
			break;
		case DST_A_VOLUME_SHARED:
			info->shared = true;
			break;
		case DST_A_VOLUME_RAW:
			info->raw = true;
			break;
		case DST_A_VOLUME_PREFER:
			info->prefer = true;
			break;
		case DST_A_VOLUME_KEY:
			info->key = dsti_str(attr);
			break;
		case DST_A_VOLUME_ATTACHED:
			info->attached = true;
			break;
		case DST_A_VOLUME_STANDBYS:
			info->standbys = dsti_u32(attr);
			break;
		case DST_A_VOLUME_HAS_PRIMARY:
			info->has_primary = true;
			break;
		case DST_A_VOLUME_PRIMARY:
			info->primary = dsti_str(attr);
			break;
		case DST_A_VOLUME_MAX_SIZE:
			info->max_size = dsti_u64(attr);
			break;
		case DST_A_VOLUME_EXTENT_SIZE:
			info->extent_size = dsti_u64(attr);
			break;
		case DST_A_VOLUME_DATA_OFFSET:
			info->data_offset = dsti_u64(attr);
			break;
		case DST_A_VOLUME_COLUMNS:
			info->columns = dsti_u32(attr);
			break;
		case DST_A_VOLUME_CHUNK:
			info->chunk = dsti_u32(attr);
			break;
		case DST_A_VOLUME_WRITTEN:
			info->written = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LEAST_COPIES:
			info->least_copies = dsti_u32(attr);
			break;
		case DST_A_VOLUME_POLICY_MISSING:
			info->policy_missing = true;
			break;
		case DST_A_VOLUME_ROOM_TO_HEAL:
			info->room_to_heal = true;
			break;
		case DST_A_VOLUME_MOVING:
			info->moving = true;
			break;
		case DST_A_VOLUME_MOVE_DONE:
			info->move_done = dsti_u64(attr);
			break;
		case DST_A_VOLUME_MOVE_TOTAL:
			info->move_total = dsti_u64(attr);
			break;
		case DST_A_VOLUME_MOVE_REASON:
			info->move_reason = dsti_str(attr);
			break;
		case DST_A_VOLUME_NO_ROOM:
			info->no_room = dsti_u64(attr);
			break;
		case DST_A_VOLUME_RESYNC_LIMIT:
			info->resync_limit = dsti_u64(attr);
			break;
		case DST_A_VOLUME_RESYNC_PAUSED:
			info->resync_paused = dsti_u8(attr);
			break;
		case DST_A_VOLUME_RESYNC_DEFERRED:
			info->resync_deferred = true;
			break;
		case DST_A_VOLUME_SUSPECT:
			info->suspect = dsti_u64(attr);
			break;
		case DST_A_VOLUME_MAYBE_WRONG:
			info->maybe_wrong = dsti_u64(attr);
			break;
		case DST_A_VOLUME_MISMATCH_OVERFLOW:
			info->mismatch_overflow = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LOST_FULL:
			info->lost_full = true;
			break;
		case DST_A_VOLUME_FAILED_READS:
			info->failed_reads = dsti_u64(attr);
			break;
		case DST_A_VOLUME_FAILED_READ_OFFSET:
			info->failed_read_offset = dsti_u64(attr);
			break;
		case DST_A_VOLUME_FAILED_WRITES:
			info->failed_writes = dsti_u64(attr);
			break;
		case DST_A_VOLUME_FAILED_WRITE_OFFSET:
			info->failed_write_offset = dsti_u64(attr);
			break;
		case DST_A_VOLUME_UNAVAILABLE:
			info->unavailable = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LOST_EXTENTS:
			info->lost_extents = dsti_u64(attr);
			break;
		case DST_A_VOLUME_LOST_UNPLACED:
			info->lost_unplaced = dsti_u64(attr);
			break;
		case DST_A_VOLUME_HAS_VOTES:
			info->has_votes = true;
			break;
		case DST_A_VOLUME_SPARE_VOTES:
			info->spare_votes = dsti_u32(attr);
			break;
		case DST_A_VOLUME_ROOM_FOR_MACHINE:
			info->room_for_machine = true;
			break;
		case DST_A_VOLUME_COLOCATED:
			info->colocated = dsti_u64(attr);
			break;
		case DST_A_VOLUME_NO_FAILOVER:
			info->no_failover = dsti_str(attr);
			break;
		case DST_A_VOLUME_NO_ROUTE:
			info->no_route = true;
			break;
		case DST_A_VOLUME_SPLIT_BRAIN:
			info->split_brain = true;
			break;
		case DST_A_VOLUME_STANDBY_LACKS_POLICY:
			info->standby_lacks_policy = true;
			break;
		case DST_A_VOLUME_HAS_STANDBY:
			info->has_standby = true;
			break;
		case DST_A_VOLUME_STANDBY_LACKS_COPIES:
			info->standby_lacks_copies = true;
			break;
		case DST_A_VOLUME_USERS_OUTDATED:
			info->users_outdated = true;
			break;
		case DST_A_VOLUME_PASS_DUE:
			info->pass_due = true;
			break;
		case DST_A_VOLUME_QUIESCE_MS:
			info->quiesce_ms = dsti_u32(attr);
			break;
		case DST_A_VOLUME_DATA_SHARDS:
			info->data_shards = dsti_u32(attr);
			break;
		case DST_A_VOLUME_JOURNAL_EXTENTS:
			info->journal_extents = dsti_u32(attr);
			break;
		case DST_A_VOLUME_JOURNAL_TROUBLE:
			info->journal_trouble = dsti_str(attr);
			break;
		case DST_A_VOLUME_CLIENT:
			info->client = true;
			break;
		case DST_A_VOLUME_NEWEST_FORMAT:
			info->newest_format = dsti_str(attr);
			break;
		case DST_A_VOLUME_FORMAT:
			info->format = dsti_str(attr);
			break;
		case DST_A_VOLUME_UPGRADABLE:
			info->upgradable = true;
			break;
		case DST_A_VOLUME_RELEASE:
			info->release = dsti_str(attr);
			break;
		case DST_A_VOLUME_PRIMARY_RELEASE:
			info->primary_release = dsti_str(attr);
			break;
		case DST_A_VOLUME_STANDBY_RELEASE:
			info->standby_release = dsti_str(attr);
			break;
		case DST_A_VOLUME_REMOVING:
			info->removing = true;
			break;
		case DST_A_VOLUME_ADVICE:
			info->advice = dsti_u32(attr);
			break;
		case DST_A_VOLUME_ZEROING:
			info->zeroing = true;
			break;
		case DST_A_VOLUME_DIRTY_LIMIT:
			info->dirty_limit = dsti_u64(attr);
			break;
		case DST_A_VOLUME_SCAN_CONTENTS:
			info->scan_contents = dsti_u8(attr);
			break;
		case DST_A_VOLUME_ROLLBACK:
			info->rollback = dsti_u64(attr);
			break;
		case DST_A_VOLUME_CHECKSUMS:
			info->checksums = dsti_u8(attr);
			break;
		case DST_A_VOLUME_CHECKSUMS_TOTAL:
			info->checksums_total = dsti_u64(attr);
			break;
		case DST_A_VOLUME_CHECKSUMS_DONE:
			info->checksums_done = dsti_u64(attr);
			break;
		case DST_A_VOLUME_CHECKSUMS_RENEWED:
			info->checksums_renewed = dsti_u64(attr);
			break;
		case DST_A_VOLUME_GUEST:
			info->guest = true;
			break;
		case DST_A_VOLUME_TICKET:
			info->ticket = dsti_u64(attr);
			break;
		case DST_A_VOLUME_WRITER:
			info->writer = dsti_str(attr);
			break;
		case DST_A_VOLUME_WRITER_TICKET:
			info->writer_ticket = dsti_u64(attr);
			break;
		case DST_A_VOLUME_NEXT_WRITER:
			info->next_writer = dsti_str(attr);
			break;
		case DST_A_VOLUME_NEXT_TICKET:
			info->next_ticket = dsti_u64(attr);
			break;
		}
	}
}

void dsti_decode_node(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_node_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_node_info){ .sz = sizeof(*info) };
	info->where = "";
	info->reason = "";
	info->volume = "";
	info->release = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_NODE_INDEX:
			info->index = dsti_u32(attr);
			break;
		case DST_A_NODE_WEIGHT:
			info->weight = dsti_u32(attr);
			break;
		case DST_A_NODE_ZONE:
			info->zone = dsti_u32(attr);
			break;
		case DST_A_NODE_STATE:
			info->state = dsti_u32(attr);
			break;
		case DST_A_NODE_REASON:
			info->reason = dsti_str(attr);
			break;
		case DST_A_NODE_SIZE:
			info->size = dsti_u64(attr);
			break;
		case DST_A_NODE_IN_FLIGHT:
			info->in_flight = dsti_u32(attr);
			break;
		case DST_A_NODE_ERRORS:
			info->errors = dsti_u64(attr);
			break;
		case DST_A_NODE_READS:
			info->reads = dsti_u64(attr);
			break;
		case DST_A_NODE_WRITES:
			info->writes = dsti_u64(attr);
			break;
		case DST_A_NODE_LATENCY_NS:
			info->latency_ns = dsti_u64(attr);
			break;
		case DST_A_NODE_CONNECTIONS:
			info->connections = dsti_u32(attr);
			break;
		case DST_A_NODE_VOLUME:
			info->volume = dsti_str(attr);
			break;
		case DST_A_NODE_WITNESS:
			info->witness = true;
			break;
		case DST_A_NODE_UUID:
			info->has_uuid = true;
			dsti_uuid(attr, info->uuid);
			break;
		case DST_A_NODE_IN_SYNC:
			info->in_sync = true;
			break;
		case DST_A_NODE_DIRTY:
			info->dirty = dsti_u64(attr);
			break;
		case DST_A_NODE_SYNC_TOTAL:
			info->sync_total = dsti_u64(attr);
			break;
		case DST_A_NODE_SYNC_RATE:
			info->sync_rate = dsti_u64(attr);
			break;
		case DST_A_NODE_SINCE_MS:
			info->since_ms = dsti_u64(attr);
			break;
		case DST_A_NODE_LEFT_MS:
			info->left_ms = dsti_u64(attr);
			break;
		case DST_A_NODE_DISK_SIZE:
			info->disk_size = dsti_u64(attr);
			break;
		case DST_A_NODE_REJECTION:
			info->rejection = dsti_u32(attr);
			break;
		case DST_A_NODE_NEEDED:
			info->needed = true;
			break;
		case DST_A_NODE_SILENT_MS:
			info->silent_ms = dsti_u32(attr);
			break;
		case DST_A_NODE_FAILING:
			info->failing = true;
			break;
		case DST_A_NODE_OUTAGES:
			info->outages = dsti_u32(attr);
			break;
		case DST_A_NODE_WRONG:
			info->wrong = dsti_u64(attr);
			break;
		case DST_A_NODE_DIGEST_ERRORS:
			info->digest_errors = dsti_u64(attr);
			break;
		case DST_A_NODE_EMULATES_ZEROES:
			info->emulates_zeroes = true;
			break;
		case DST_A_NODE_FLAPPING:
			info->flapping = true;
			break;
		case DST_A_NODE_SLOW:
			info->slow = true;
			break;
		case DST_A_NODE_WANTS_REPLACEMENT:
			info->wants_replacement = true;
			break;
		case DST_A_NODE_WAITS_FOR_ROOM:
			info->waits_for_room = true;
			break;
		case DST_A_NODE_USED:
			info->used = dsti_u64(attr);
			break;
		case DST_A_NODE_LEAVING:
			info->leaving = true;
			break;
		case DST_A_NODE_CONTIGUOUS:
			info->contiguous = true;
			break;
		case DST_A_NODE_HEALS:
			info->heals = true;
			break;
		case DST_A_NODE_WRITE_LATENCY_NS:
			info->write_latency_ns = dsti_u64(attr);
			break;
		case DST_A_NODE_LAG:
			info->lag = dsti_u64(attr);
			break;
		case DST_A_NODE_LAG_MS:
			info->lag_ms = dsti_u32(attr);
			break;
		case DST_A_NODE_ASYNCHRONOUS:
			info->asynchronous = true;
			break;
		case DST_A_NODE_RESYNC_POSTPONED:
			info->resync_postponed = true;
			break;
		case DST_A_NODE_HEDGED:
			info->hedged = dsti_u64(attr);
			break;
		case DST_A_NODE_HEAL_LEFT_MS:
			info->heal_left_ms = dsti_u64(attr);
			break;
		case DST_A_NODE_IRREPLACEABLE:
			info->irreplaceable = true;
			break;
		case DST_A_NODE_MAY_RESTORE_LOST:
			info->may_restore_lost = true;
			break;
		case DST_A_NODE_FULL:
			info->full = true;
			break;
		case DST_A_NODE_LAST_HOLDER:
			info->last_holder = true;
			break;
		case DST_A_NODE_ABANDONED:
			info->abandoned = true;
			break;
		case DST_A_NODE_MACHINE:
			info->machine = dsti_u32(attr);
			break;
		case DST_A_NODE_HERE:
			info->here = true;
			break;
		case DST_A_NODE_VOTES:
			info->votes = dsti_u32(attr);
			break;
		case DST_A_NODE_MACHINE_NEEDED:
			info->machine_needed = true;
			break;
		case DST_A_NODE_ZONE_NEEDED:
			info->zone_needed = true;
			break;
		case DST_A_NODE_RELEASE:
			info->release = dsti_str(attr);
			break;
		case DST_A_NODE_NEEDS_RESUME:
			info->needs_resume = true;
			break;
		case DST_A_NODE_PACKET_LOSS:
			info->packet_loss = dsti_u32(attr);
			break;
		case DST_A_NODE_SLOW_SECTORS:
			info->slow_sectors = true;
			break;
		case DST_A_NODE_ADVICE:
			info->advice = dsti_u32(attr);
			break;
		case DST_A_NODE_PROVISIONING:
			info->provisioning = dsti_u32(attr);
			break;
		case DST_A_NODE_OVERWRITTEN:
			info->overwritten = true;
			break;
		case DST_A_NODE_TROUBLED:
			info->troubled = true;
			break;
		case DST_A_NODE_CHECKSUM_REPAIRED:
			info->checksum_repaired = dsti_u64(attr);
			break;
		case DST_A_NODE_CHECKSUMS_LACK:
			info->checksums_lack = dsti_u64(attr);
			break;
		case DST_A_NODE_ENCRYPTION:
			info->encryption = dsti_u32(attr);
			break;
		}
	}
}

void dsti_decode_leg(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_leg_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_leg_info){ .sz = sizeof(*info) };
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_LEG_NODE:
			info->node = dsti_u32(attr);
			break;
		case DST_A_LEG_SECTOR:
			info->sector = dsti_u64(attr);
			break;
		case DST_A_LEG_IN_SYNC:
			info->in_sync = true;
			break;
		case DST_A_LEG_SHARD:
			info->shard = dsti_u32(attr);
			break;
		}
	}
}

static const struct dst_leg_info *decode_nested_leg(struct dsti_pool *pool, const struct nlattr *nest)
{
	struct dst_leg_info *info = dsti_pool_alloc(pool, sizeof(*info));

	if (info)
		dsti_decode_leg(pool, dsti_nest_attrs(nest), info);
	return info;
}

void dsti_decode_map(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_map_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_map_info){ .sz = sizeof(*info) };
	info->volume = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_MAP_VOLUME:
			info->volume = dsti_str(attr);
			break;
		case DST_A_MAP_SECTOR:
			info->sector = dsti_u64(attr);
			break;
		case DST_A_MAP_NR_SECTORS:
			info->nr_sectors = dsti_u32(attr);
			break;
		case DST_A_MAP_LEG:
			DSTI_APPEND(pool, info->legs, info->nr_legs, decode_nested_leg(pool, attr));
			break;
		case DST_A_MAP_EXTENT:
			info->extent = dsti_u32(attr);
			break;
		case DST_A_MAP_UNWRITTEN:
			info->unwritten = true;
			break;
		case DST_A_MAP_LOST:
			info->lost = true;
			break;
		case DST_A_MAP_SHARD:
			info->shard = dsti_u32(attr);
			break;
		}
	}
}

void dsti_decode_export(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_export_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_export_info){ .sz = sizeof(*info) };
	info->name = "";
	info->device = "";
	info->last_denied = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_EXPORT_NAME:
			info->name = dsti_str(attr);
			break;
		case DST_A_EXPORT_PATH:
			info->device = dsti_str(attr);
			break;
		case DST_A_EXPORT_LISTEN:
			DSTI_APPEND(pool, info->listen, info->nr_listen, dsti_addr_text(pool, attr));
			break;
		case DST_A_EXPORT_READ_ONLY:
			info->read_only = true;
			break;
		case DST_A_EXPORT_SHARED:
			info->shared = true;
			break;
		case DST_A_EXPORT_SIZE:
			info->size = dsti_u64(attr);
			break;
		case DST_A_EXPORT_BLOCK_SIZE:
			info->block_size = dsti_u32(attr);
			break;
		case DST_A_EXPORT_REJECTED:
			info->rejected = dsti_u64(attr);
			break;
		case DST_A_EXPORT_MAX_SESSIONS:
			info->max_sessions = dsti_u32(attr);
			break;
		case DST_A_EXPORT_NR_SESSIONS:
			info->nr_sessions = dsti_u32(attr);
			break;
		case DST_A_EXPORT_SUSPENDED:
			info->suspended = true;
			break;
		case DST_A_EXPORT_TLS:
			info->tls = true;
			break;
		case DST_A_EXPORT_ALLOW:
			DSTI_APPEND(pool, info->allow, info->nr_allow, dsti_rule_text(pool, attr));
			break;
		case DST_A_EXPORT_DENIED:
			info->denied = dsti_u64(attr);
			break;
		case DST_A_EXPORT_LAST_DENIED:
			info->last_denied = dsti_str(attr);
			break;
		case DST_A_EXPORT_SILENCE_MS:
			info->silence_ms = dsti_u32(attr);
			break;
		case DST_A_EXPORT_RELEASED:
			info->released = true;
			break;
		case DST_A_EXPORT_PROVISIONING:
			info->provisioning = dsti_u32(attr);
			break;
		case DST_A_EXPORT_CLEARTEXT:
			info->cleartext = dsti_u8(attr);
			break;
		}
	}
}

void dsti_decode_session(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_session_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_session_info){ .sz = sizeof(*info) };
	info->export_name = "";
	info->volume = "";
	info->peer = "";
	info->peer_name = "";
	info->release = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_SESSION_ID:
			info->id = dsti_u64(attr);
			break;
		case DST_A_SESSION_CLIENT:
			dsti_uuid(attr, info->client);
			break;
		case DST_A_SESSION_VOLUME:
			info->volume = dsti_str(attr);
			break;
		case DST_A_SESSION_ROLE:
			info->role = dsti_u32(attr);
			break;
		case DST_A_SESSION_CONNECTIONS:
			info->connections = dsti_u32(attr);
			break;
		case DST_A_SESSION_IN_FLIGHT:
			info->in_flight = dsti_u32(attr);
			break;
		case DST_A_SESSION_PEER:
			info->peer = dsti_str(attr);
			break;
		case DST_A_SESSION_PEER_NAME:
			info->peer_name = dsti_str(attr);
			break;
		case DST_A_SESSION_RELEASE:
			info->release = dsti_str(attr);
			break;
		case DST_A_SESSION_ENCRYPTION:
			info->encryption = dsti_u32(attr);
			break;
		}
	}
}

void dsti_decode_policy(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_policy_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_policy_info){ .sz = sizeof(*info) };
	info->pin = "";
	info->name = "";
	info->description = "";
	info->parameters = "";
	info->refusal = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_POLICY_NAME:
			info->name = dsti_str(attr);
			break;
		case DST_A_POLICY_LINK_ID:
			info->link_id = dsti_u32(attr);
			break;
		case DST_A_POLICY_CALLBACKS:
			info->callbacks = dsti_u32(attr);
			break;
		case DST_A_POLICY_VOLUMES:
			info->volumes = dsti_u32(attr);
			break;
		case DST_A_POLICY_DESCRIPTION:
			info->description = dsti_str(attr);
			break;
		case DST_A_POLICY_PARAMETERS:
			info->parameters = dsti_str(attr);
			break;
		case DST_A_POLICY_REFUSAL:
			info->refusal = dsti_str(attr);
			break;
		}
	}
}

void dsti_decode_event(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_event_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_event_info){ .sz = sizeof(*info) };
	info->name = "";
	info->old_state = "";
	info->new_state = "";
	info->reason = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_EVENT_KIND:
			info->kind = dsti_u32(attr);
			break;
		case DST_A_EVENT_NAME:
			info->name = dsti_str(attr);
			break;
		case DST_A_EVENT_NODE:
			info->has_node = true;
			info->node = dsti_u32(attr);
			break;
		case DST_A_EVENT_OLD:
			info->old_state = dsti_str(attr);
			break;
		case DST_A_EVENT_NEW:
			info->new_state = dsti_str(attr);
			break;
		case DST_A_EVENT_REASON:
			info->reason = dsti_str(attr);
			break;
		case DST_A_EVENT_TIME_NS:
			info->time_ns = dsti_u64(attr);
			break;
		case DST_A_EVENT_UUID:
			info->has_uuid = true;
			dsti_uuid(attr, info->uuid);
			break;
		case DST_A_EVENT_ADVICE:
			info->advice = dsti_u32(attr);
			break;
		}
	}
}

void dsti_decode_op_stats(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_op_stats_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_op_stats_info){ .sz = sizeof(*info) };
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_OP_STATS_OP:
			info->op = dsti_u32(attr);
			break;
		case DST_A_OP_STATS_REQUESTS:
			info->requests = dsti_u64(attr);
			break;
		case DST_A_OP_STATS_BYTES:
			info->bytes = dsti_u64(attr);
			break;
		case DST_A_OP_STATS_BUSY_NS:
			info->busy_ns = dsti_u64(attr);
			break;
		case DST_A_OP_STATS_HISTOGRAM:
			DSTI_APPEND(pool, info->histogram, info->nr_histogram, dsti_u64(attr));
			break;
		}
	}
}

static const struct dst_op_stats_info *decode_nested_op_stats(struct dsti_pool *pool, const struct nlattr *nest)
{
	struct dst_op_stats_info *info = dsti_pool_alloc(pool, sizeof(*info));

	if (info)
		dsti_decode_op_stats(pool, dsti_nest_attrs(nest), info);
	return info;
}

void dsti_decode_stats(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_stats_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_stats_info){ .sz = sizeof(*info) };
	info->volume = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_STATS_VOLUME:
			info->volume = dsti_str(attr);
			break;
		case DST_A_STATS_NODE:
			info->has_node = true;
			info->node = dsti_u32(attr);
			break;
		case DST_A_STATS_TIME_NS:
			info->time_ns = dsti_u64(attr);
			break;
		case DST_A_STATS_OP:
			DSTI_APPEND(pool, info->ops, info->nr_ops, decode_nested_op_stats(pool, attr));
			break;
		}
	}
}

void dsti_decode_trial_node(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_trial_node_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_trial_node_info){ .sz = sizeof(*info) };
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_TRIAL_NODE_SIZE:
			info->size = dsti_u64(attr);
			break;
		case DST_A_TRIAL_NODE_WEIGHT:
			info->weight = dsti_u32(attr);
			break;
		case DST_A_TRIAL_NODE_ZONE:
			info->zone = dsti_u32(attr);
			break;
		case DST_A_TRIAL_NODE_ADDED:
			info->added = true;
			break;
		case DST_A_TRIAL_NODE_REMOVED:
			info->removed = true;
			break;
		case DST_A_TRIAL_NODE_USED_BEFORE:
			info->used_before = dsti_u64(attr);
			break;
		case DST_A_TRIAL_NODE_USED_AFTER:
			info->used_after = dsti_u64(attr);
			break;
		case DST_A_TRIAL_NODE_MACHINE:
			info->machine = dsti_u32(attr);
			break;
		}
	}
}

static const struct dst_trial_node_info *decode_nested_trial_node(struct dsti_pool *pool, const struct nlattr *nest)
{
	struct dst_trial_node_info *info = dsti_pool_alloc(pool, sizeof(*info));

	if (info)
		dsti_decode_trial_node(pool, dsti_nest_attrs(nest), info);
	return info;
}

void dsti_decode_trial(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_trial_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_trial_info){ .sz = sizeof(*info) };
	info->reason = "";
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_TRIAL_NODE:
			DSTI_APPEND(pool, info->nodes, info->nr_nodes, decode_nested_trial_node(pool, attr));
			break;
		case DST_A_TRIAL_SIZE:
			info->size = dsti_u64(attr);
			break;
		case DST_A_TRIAL_EXTENT_SIZE:
			info->extent_size = dsti_u64(attr);
			break;
		case DST_A_TRIAL_COPIES:
			info->copies = dsti_u32(attr);
			break;
		case DST_A_TRIAL_COLUMNS:
			info->columns = dsti_u32(attr);
			break;
		case DST_A_TRIAL_SHARED_ZONE:
			info->shared_zone = dsti_u64(attr);
			break;
		case DST_A_TRIAL_SINGLE_ZONE:
			info->single_zone = dsti_u64(attr);
			break;
		case DST_A_TRIAL_TO_COPY:
			info->to_copy = dsti_u64(attr);
			break;
		case DST_A_TRIAL_NO_ROOM:
			info->no_room = dsti_u64(attr);
			break;
		case DST_A_TRIAL_REASON:
			info->reason = dsti_str(attr);
			break;
		case DST_A_TRIAL_DATA_SHARDS:
			info->data_shards = dsti_u32(attr);
			break;
		case DST_A_TRIAL_SINGLE_MACHINE:
			info->single_machine = dsti_u64(attr);
			break;
		}
	}
}

void dsti_decode_range(struct dsti_pool *pool, struct dsti_attrs attrs, struct dst_range_info *info)
{
	const struct nlattr *attr;

	(void)pool;
	*info = (struct dst_range_info){ .sz = sizeof(*info) };
	mnl_attr_for_each_payload(attrs.first, attrs.len) {
		switch (mnl_attr_get_type(attr)) {
		case DST_A_RANGE_KIND:
			info->kind = dsti_u32(attr);
			break;
		case DST_A_RANGE_SECTOR:
			info->sector = dsti_u64(attr);
			break;
		case DST_A_RANGE_NR_SECTORS:
			info->nr_sectors = dsti_u64(attr);
			break;
		}
	}
}
