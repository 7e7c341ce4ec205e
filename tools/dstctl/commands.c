// SPDX-License-Identifier: GPL-2.0
/*
 * The table of commands.
 */
#include "cmd/snapshot/snapshots.h"
#include "cmd/volume/guest.h"
#include "cmd/volume/writer.h"
#include "commands.h"
#include "machine_options.h"
#include "role_options.h"
#include "snapshot_options.h"

static const struct option_def no_options[] = { { 0 } };

static const struct option_def policy_load_options[] = {
	{ .name = "if-needed", .help = "do nothing if a policy with this name is loaded" },
	{ .name = "replace", .help = "give that policy the new program, while its volumes run" },
	{ .name = "verbose", .help = "if the kernel refuses it, print all that the verifier says" },
	{ 0 },
};

static const struct option_def policy_test_options[] = {
	{ .name = "param", .arg = "KEY=VALUE", .repeat = true, .help = "parameter of the policy" },
	{ .name = "size", .arg = "SIZE", .help = "of the volume (default: as much as fits)" },
	{ .name = "verbose", .help = "if the kernel refuses it, print all that the verifier says" },
	{ 0 },
};

/* Help of the options that `volume create` and `volume assemble` share. */
static const char connections_help[] =
	"connections to each remote node, 1 to 64 (default: by the number of CPUs)";
static const char io_timeout_help[] =
	"close a connection if a request gets no answer in this time, 1 to 3600 (default 30)";
static const char no_wait_help[] =
	"requests fail at once if they would wait for a node or for a quorum";
static const char grace_help[] =
	"how long writes wait for a lost node, 0 to 3600 (default 5 for a mirror, else 30)";
static const char prefer_help[] = "as a standby, this machine takes over before the others";
static const char key_help[] =
	"the key for nodes that are not given (default: that of a given node or export)";
static const char same_machine_help[] =
	"allow data on a dst-serve of this machine. It can hang when memory is short";
static const char data_digest_help[] =
	"checksum the data to and from remote nodes, and send damaged data again";
static const char scan_contents_help[] =
	"the host finds partitions, labels and LVM in it. Not for the disk of a guest";

static const char param_help[] =
	"parameter of the policy: a number, with a suffix k, M, G, T or P if you like";

/* Help of the options of all commands that make DST copy data. */
static const char dry_run_help[] = "only say how much it would copy, or why it is refused";
static const char wait_help[] = "show the progress, and wait until all data is copied";

static const char overwrite_help[] = "use disks that are not blank. ALL DATA ON THEM IS LOST";
static const char fewer_help[] = "also if the data gets fewer copies. THE OTHERS ARE ERASED";
static const char forget_help[] = "also if it may have data that no other node has. THAT IS LOST";

static const char guest_help[] =
	"a guest's disk: any machine can open it, and the one that acquires it writes";

static const struct option_def volume_create_options[] = {
	{ .name = "policy", .arg = "NAME", .needed = true, .own_check = true,
	  .help = "where data is stored: mirror, spread, stripe, or another of 'policy list'" },
	{ .name = "param", .arg = "KEY=VALUE", .repeat = true, .help = param_help },
	{ .name = "on", .arg = "MACHINES",
	  .help = "in place of nodes and --policy: a mirror in their pools, such as alpha,beta" },
	{ .name = "witness-on", .arg = "MACHINES", .help = "with --on: these get a witness" },
	{ .name = "async-on", .arg = "MACHINES",
	  .help = "with --on: these get a copy that writes do not wait for, at a second site" },
	{ .name = "copies", .arg = "NUMBER", .help = "if DST chooses the machines (default 2)" },
	{ .name = "parity", .arg = "DATA+PARITY", .help = "shards in place of copies, as in 4+2" },
	{ .name = "class", .arg = "NAME", .help = "use only pools of this class, such as nvme" },
	{ .name = "here", .help = "if DST chooses the machines: this one is the first choice" },
	{ .name = "dry-run", .help = "only say which machines DST would choose, and why" },
	{ .name = "uuid", .arg = "UUID", .help = "of the volume (default: a random one)" },
	{ .name = "size", .arg = "SIZE",
	  .help = "of the volume (on whole disks by default all that fits)" },
	{ .name = "max-size", .arg = "SIZE",
	  .help = "limit of growth (default: 16 times its size, at least 4T; 4G if below 1G)" },
	{ .name = "block-size", .arg = "SIZE",
	  .help = "logical block size (default: the largest one of its disks)" },
	{ .name = "failover", .arg = "SECONDS",
	  .help = "a standby takes over when the primary is silent for so long, 10 to 3600" },
	{ .name = "shared",
	  .help = "all attached machines have the device. With --raw: share the export" },
	{ .name = "guest", .help = guest_help },
	{ .name = "prefer", .help = prefer_help },
	{ .name = "raw", .help = "show one export as it is, without a policy or metadata" },
	{ .name = "read-only", .help = "with --raw: the volume takes no writes" },
	{ .name = "overwrite", .help = overwrite_help },
	{ .name = "same-machine", .help = same_machine_help },
	{ .name = "witness", .arg = "NODE", .repeat = true,
	  .help = "a node that votes and stores no data" },
	{ .name = "connections", .arg = "NUMBER", .help = connections_help },
	{ .name = "io-timeout", .arg = "SECONDS", .help = io_timeout_help },
	{ .name = "no-wait", .help = no_wait_help },
	{ .name = "grace", .arg = "SECONDS", .help = grace_help },
	{ .name = "data-digest", .help = data_digest_help },
	{ .name = "scan-contents", .help = scan_contents_help },
	{ .name = "checksums", .arg = "on|off",
	  .help = "find and repair damaged blocks with a checksum for each (default: on)" },
	{ 0 },
};

static const struct option_def volume_adopt_options[] = {
	{ .name = "size", .arg = "SIZE",
	  .help = "of the data (default: that of its ext4 or XFS). WHAT LIES BEHIND IS LOST" },
	{ .name = "max-size", .arg = "SIZE", .help = "limit of growth, as for 'volume create'" },
	{ .name = "overwrite", .help = "also if the disk is not blank behind --size" },
	{ .name = "scan-contents", .help = scan_contents_help },
	{ .name = "force", .help = "go on after an interruption, even if the disk has changed" },
	{ .name = "dry-run", .help = "only say which size it would have, or why it is refused" },
	{ 0 },
};

static const struct option_def volume_assemble_options[] = {
	{ .name = "scan", .help = "search the disks of this machine for nodes of the volume" },
	{ .name = "dry-run", .help = "with --if-silent: only check" },
	{ .name = "key", .arg = "NAME", .help = key_help },
	{ .name = "takeover", .help = "end the access of the machine that has the volume now" },
	{ .name = "if-silent", .arg = "SECONDS",
	  .help = "take it only if most nodes have heard no writer for so long, 10 to 3600" },
	{ .name = "connections", .arg = "NUMBER", .help = connections_help },
	{ .name = "io-timeout", .arg = "SECONDS", .help = io_timeout_help },
	{ .name = "no-wait", .help = no_wait_help },
	{ .name = "grace", .arg = "SECONDS", .help = grace_help },
	{ .name = "data-digest", .help = data_digest_help },
	{ 0 },
};

static const struct option_def volume_recover_options[] = {
	{ .name = "accept-data-loss", .help = "do it. WHAT ONLY THE ABSENT NODES HAVE IS LOST" },
	{ .name = "force-quorum", .help = "also without a quorum. THE OLD PRIMARY MUST BE OFF" },
	{ .name = "without-journal",
	  .help = "with parity: also give up a journal that can't be read" },
	{ .name = "takeover", .help = "end the sessions that the old primary still has" },
	{ .name = "key", .arg = "NAME", .help = key_help },
	{ .name = "connections", .arg = "NUMBER", .help = connections_help },
	{ .name = "io-timeout", .arg = "SECONDS", .help = io_timeout_help },
	{ .name = "no-wait", .help = no_wait_help },
	{ .name = "grace", .arg = "SECONDS", .help = grace_help },
	{ 0 },
};

static const struct option_def volume_attach_options[] = {
	{ .name = "client", .help = "only use a shared volume, and never take over" },
	{ .name = "prefer", .help = prefer_help },
	{ .name = "key", .arg = "NAME", .help = key_help },
	{ .name = "connections", .arg = "NUMBER", .help = connections_help },
	{ 0 },
};

static const struct option_def volume_failback_options[] = {
	{ .name = "accept-data-loss", .help = "WRITES THAT ONLY THE OLD COPIES HAVE ARE LOST" },
	{ .name = "replaces", .arg = "VOL", .help = "the old volume, if it has another name" },
	{ .name = "on", .arg = "MACHINES", .help = "those that get copies (default: as before)" },
	{ .name = "witness-on", .arg = "MACHINES", .help = "with --on: those that get witnesses" },
	{ .name = "failover", .arg = "SECONDS", .help = "the failover time (default: as before)" },
	{ 0 },
};

static const struct option_def volume_set_options[] = {
	{ .name = "failover",
	  .arg = "SECONDS",
	  .help = "a standby takes over after this silence, 10 to 3600, or 0 for never" },
	{ .name = "heal", .arg = "on|off",
	  .help = "in pools: DST may move its nodes, to heal or to rebalance (default on)" },
	{ .name = "class", .arg = "NAME",
	  .help = "move its copies to pools of this class, or with 'none' to the default pools" },
	{ .name = "guest", .help = "make it a guest's disk, for good. It must not be in use" },
	{ .name = "local", .help = "with --failover: attach no standbys to a volume in pools" },
	{ .name = "name",
	  .arg = "NAME",
	  .help = "the new name. Change /dev/dst/VOL in /etc/fstab yourself" },
	{ .name = "io-timeout",
	  .arg = "SECONDS",
	  .help = "how long a request may get no answer, 1 to 3600 or 'default'" },
	{ .name = "grace",
	  .arg = "SECONDS",
	  .help = "how long writes wait for a lost node, 0 to 3600 or 'default'" },
	{ .name = "no-wait", .arg = "on|off", .help = no_wait_help },
	{ .name = "data-digest", .arg = "on|off", .help = data_digest_help },
	{ .name = "scan-contents", .arg = "on|off", .help = scan_contents_help },
	{ .name = "checksums", .arg = "on|off",
	  .help = "find and repair damaged blocks. Turning it off discards all checksums" },
	{ .name = "resync-limit",
	  .arg = "SIZE",
	  .help = "bytes a second for resyncs, moves and scrubs (at least 64k), or 'none'" },
	{ .name = "dirty-limit",
	  .arg = "SIZE",
	  .help = "the most that a crash leaves to compare, or 'default'. Less slows writes" },
	{ .name = "resync",
	  .arg = "pause|resume",
	  .help = "pause resyncs, moves and scrubs, or let them go on. Nothing heals meanwhile" },
	{ .name = "param",
	  .arg = "KEY=VALUE",
	  .repeat = true,
	  .help = "parameter of the policy. Data moves if the policy then wants that" },
	{ .name = "unset-param",
	  .arg = "KEY",
	  .repeat = true,
	  .help = "use the default of this parameter again" },
	{ .name = "accept-data-loss", .help = fewer_help },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

static const struct option_def volume_policy_options[] = {
	{ .name = "param", .arg = "KEY=VALUE", .repeat = true, .help = param_help },
	{ .name = "accept-data-loss", .help = fewer_help },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

static const struct option_def volume_rebalance_options[] = {
	{ .name = "cancel", .help = "leave all data where it is now, and remove no leaving node" },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

static const struct option_def volume_resize_options[] = {
	{ .name = "size", .arg = "SIZE",
	  .help = "the new size (on whole disks by default all that fits)" },
	{ .name = "local", .help = "do not resize its copies in pools" },
	{ .name = "fit-disks",
	  .help = "each disk needs room for just --size, even one that is away now" },
	{ .name = "shrink", .help = "allow a smaller --size, if the contents fit into it" },
	{ .name = "accept-data-loss",
	  .help = "with --shrink: also if they may not fit. ALL DATA BEYOND --size IS LOST" },
	{ .name = "dry-run", .help = "only say which size it would have, or why it is refused" },
	{ 0 },
};

static const struct option_def volume_upgrade_options[] = {
	{ .name = "dry-run", .help = "only say which format it would have, or why it is refused" },
	{ 0 },
};

static const struct option_def volume_quiesce_options[] = {
	{ .name = "for", .arg = "SECONDS", .help = "it ends by itself then (1 to 60, default 10)" },
	{ 0 },
};

static const struct option_def volume_resume_options[] = {
	{ .name = "generation", .arg = "NUMBER", .help = "end only the quiesce that printed this" },
	{ 0 },
};

static const struct option_def volume_wait_options[] = {
	{ .name = "until",
	  .arg = "STATE",
	  .needed = true,
	  .help = "up (serves requests), active (all nodes there), in-sync, primary or standby" },
	{ .name = "size", .arg = "SIZE",
	  .help = "then wait up to a minute until its device here has grown to this size" },
	{ .name = "timeout", .arg = "SECONDS", .help = "give up after this time, with status 1" },
	{ 0 },
};

static const struct option_def volume_scrub_options[] = {
	{ .name = "repair",
	  .help = "without checksums: overwrite sectors that differ from the majority" },
	{ .name = "source",
	  .arg = "NUMBER",
	  .help = "with --repair: accept this copy, also for lost sectors. Not for parity" },
	{ .name = "wrong",
	  .arg = "NUMBER",
	  .help = "with --repair and parity: this node is wrong. Needed with one parity" },
	{ .name = "accept-data-loss",
	  .help = "confirms --repair. Alone: end the warning that data may be wrong" },
	{ .name = "wait", .help = "wait until it has ended; status 1 if data differs or is lost" },
	{ .name = "all", .help = "in place of VOL: each volume with checksums or several copies" },
	{ .name = "stop", .help = "end the scrub that runs" },
	{ 0 },
};

static const struct option_def node_replace_options[] = {
	{ .name = "on", .arg = "MACHINE",
	  .help = "in place of NODE: move the copy to its pool, and wait for that" },
	{ .name = "accept-data-loss", .help = forget_help },
	{ .name = "overwrite", .help = "use a disk that is not blank. ALL DATA ON IT IS LOST" },
	{ .name = "same-machine", .help = same_machine_help },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

static const struct option_def node_add_options[] = {
	{ .name = "on", .arg = "MACHINE",
	  .help = "in place of NODE: make a copy in its pool, and wait for that" },
	{ .name = "async", .help = "with --on: writes do not wait for it; it is at a second site" },
	{ .name = "overwrite", .help = "use a disk that is not blank. ALL DATA ON IT IS LOST" },
	{ .name = "same-machine", .help = same_machine_help },
	{ .name = "witness", .help = "the node only votes. With --on, A COPY THERE IS DELETED" },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

static const struct option_def node_set_options[] = {
	{ .name = "zone", .arg = "NUMBER",
	  .help = "nodes that fail together have the same zone; 0 means none" },
	{ .name = "weight", .arg = "NUMBER",
	  .help = "1 to 1000000; a new node has 100. The policy decides what it means" },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

static const struct option_def node_remove_options[] = {
	{ .name = "local", .help = "do not delete its copy in a pool" },
	{ .name = "force", .help = "even if no standby can take over without its vote" },
	{ .name = "accept-data-loss", .help = forget_help },
	{ .name = "dry-run", .help = dry_run_help },
	{ .name = "wait", .help = "show the progress, and wait until the node is removed" },
	{ 0 },
};

static const struct option_def node_probe_options[] = {
	{ .name = "offset", .help = "print where its whole copy begins, in bytes, for losetup" },
	{ .name = "whole", .help = "fail unless it has all data from one point in time" },
	{ 0 },
};

static const struct option_def node_salvage_options[] = {
	{ .name = "range", .arg = "SECTORS",
	  .help = "only these sectors of the volume, of 512 bytes each, such as 2048-4095" },
	{ 0 },
};

static const struct option_def node_clone_options[] = {
	{ .name = "name", .arg = "NAME", .needed = true, .help = "the name of the new volume" },
	{ .name = "nodes", .arg = "NUMBERS",
	  .help = "all nodes whose snapshots it gets, as in 0,1 (default: only this one)" },
	{ .name = "uuid", .arg = "UUID", .help = "its uuid; the same for all these snapshots" },
	{ .name = "force", .help = "accept a snapshot that was taken without 'volume quiesce'" },
	{ 0 },
};

static const struct option_def node_wipe_options[] = {
	{ .name = "accept-data-loss",
	  .help = "also if it may be the last copy of some data. THAT DATA IS LOST" },
	{ 0 },
};

static const struct option_def node_resolve_options[] = {
	{ .name = "accept-data-loss", .needed = true,
	  .help = "DATA THAT ONLY THIS NODE HAS IS LOST" },
	{ 0 },
};

static const struct option_def clear_options[] = {
	{ .name = "accept-data-loss", .needed = true, .help = "WHAT IS LOST READS AS ZEROES THEN" },
	{ .name = "sectors", .help = "write zeroes to the lost sectors instead" },
	{ .name = "force", .help = "also if lost extents have no node. Writes to them then wait" },
	{ 0 },
};

static const struct option_def status_options[] = {
	{ .name = "watch", .help = "update it until interrupted" },
	{ .name = "full", .help = "show the nodes and exports of healthy volumes, too" },
	{ 0 },
};

static const struct option_def top_options[] = {
	{ .name = "interval", .arg = "SECONDS", .help = "time between updates (default 1)" },
	{ .name = "count", .arg = "NUMBER", .help = "end after this number of updates" },
	{ .name = "histogram",
	  .help = "also show how the latencies are spread; with VOL, by node" },
	{ 0 },
};

static const struct option_def metrics_options[] = {
	{ .name = "output", .arg = "FILE", .help = "replace this file, for the node exporter" },
	{ 0 },
};

static const struct option_def monitor_options[] = {
	{ .name = "run", .arg = "COMMAND",
	  .help = "shell command for each alert. It reads the status of the volume" },
	{ .name = "delay", .arg = "SECONDS",
	  .help = "wait for a problem that may end by itself, 0 to 86400 (default 60)" },
	{ .name = "repeat", .arg = "SECONDS",
	  .help = "tell an alert again after this time, at least 10 (default 86400, a day)" },
	{ .name = "test", .help = "send one alert as a test, and end" },
	{ 0 },
};

static const struct option_def export_suspend_options[] = {
	{ .name = "force", .help = "also if it has the last copy in sync. The volume then waits" },
	{ 0 },
};

static const struct option_def export_remove_options[] = {
	{ .name = "force", .help = "also if other machines use it. They lose the disk" },
	{ 0 },
};

static const struct option_def export_add_options[] = {
	{ .name = "listen", .arg = "URI", .repeat = true, .needed = true,
	  .help = "IP address, dst://HOST[:PORT], dst+mptcp://HOST, or others: see man dstctl" },
	{ .name = "tls", .help = "peers must use TLS, with a pre-shared key or a certificate" },
	{ .name = "encryption", .arg = "on|off", .help = "of connections with a key (default on)" },
	{ .name = "allow", .arg = "WHO", .repeat = true,
	  .help = "key:NAME, ADDRESS[/LENGTH], cert:NAME or any. =read or =write limits it" },
	{ .name = "read-only", .help = "other machines can't write" },
	{ .name = "shared",
	  .help = "several machines may write at the same time. Nothing coordinates them" },
	{ .name = "max-sessions", .arg = "NUMBER",
	  .help = "how many readers or shared writers can connect, 1 to 1024 (default 64)" },
	{ 0 },
};

static const struct option_def export_list_options[] = {
	{ .name = "module", .help = "only those of the kernel module, without dst-serve" },
	{ 0 },
};

static const struct option_def export_set_options[] = {
	{ .name = "allow", .arg = "WHO", .repeat = true,
	  .help = "as for 'export add'. These entries replace all old ones" },
	{ .name = "encryption", .arg = "on|off",
	  .help = "of connections with a key. Their peers connect again by themselves" },
	{ .name = "tls", .help = "require TLS. Peers with a key connect again by themselves" },
	{ .name = "no-tls", .help = "no longer require TLS" },
	{ .name = "force", .help = "also if a machine that uses the export loses its access" },
	{ 0 },
};

static const struct option_def events_options[] = {
	{ .name = "count", .arg = "NUMBER", .help = "end after this number of events" },
	{ .name = "timeout", .arg = "SECONDS",
	  .help = "end after this time; status 1 if there were fewer events than --count" },
	{ 0 },
};

static const struct option_def volume_delete_options[] = {
	{ .name = "on", .arg = "MACHINES", .help = "where to look, if this machine has no copy" },
	{ .name = "force", .help = "also if it may run on a machine that can't be reached" },
	{ .name = "snapshots", .help = "also delete its snapshots. THEIR DATA IS LOST" },
	{ 0 },
};

static const struct option_def volume_clone_options[] = {
	{ .name = "on", .arg = "MACHINES",
	  .help = "these get a copy; the first has the snapshot (default: DST chooses)" },
	{ .name = "witness-on", .arg = "MACHINES", .help = "these get a witness" },
	{ .name = "failover", .arg = "SECONDS",
	  .help = "a standby takes over when the primary is silent for so long, 10 to 3600" },
	{ .name = "shared", .help = "with --failover: each machine with a copy has the device" },
	{ .name = "guest", .help = guest_help },
	{ .name = "only-read",
	  .help = "only for 'snapshot send' and 'open': reserve no room for a temporary clone" },
	{ 0 },
};

static const char look_help[] = "search these machines too, if this one does not know them";

static const struct option_def snapshot_options[] = {
	{ .name = "on", .arg = "MACHINES", .help = look_help },
	{ 0 },
};

static const struct option_def snapshot_rollback_options[] = {
	{ .name = "no-snapshot", .help = "do not keep the present state. THAT STATE IS LOST" },
	{ .name = "force", .help = "confirm that no absent machine has the volume open" },
	{ .name = "abort", .help = "in place of SNAP: give an unfinished rollback up" },
	{ .name = "accept-data-loss",
	  .help = "take an earlier volume's snapshot. With --abort: keep A MIX OF OLD AND NEW" },
	{ .name = "on", .arg = "MACHINES", .help = look_help },
	{ 0 },
};

static const struct option_def snapshot_create_options[] = {
	{ .name = "for", .arg = "SECONDS",
	  .help = "fail if writes would have to wait for longer, 1 to 60 (default 10)" },
	{ .name = "on", .arg = "MACHINES", .help = look_help },
	{ 0 },
};

static const struct option_def pool_create_options[] = {
	{ .name = "listen", .arg = "URI", .needed = true, .own_check = true,
	  .help = "the address at which other machines reach all pools of this one" },
	{ .name = "class", .arg = "NAME",
	  .help = "such as nvme or hdd. With blank disks, this makes one more pool" },
	{ .name = "allow", .arg = "WHO", .repeat = true,
	  .help = "accept keys only from this ADDRESS[/LENGTH] (default: any)" },
	{ .name = "key", .arg = "NAME",
	  .help = "for the volumes that begin on this machine (default: a new key)" },
	{ .name = "encryption", .arg = "on|off",
	  .help = "of the connections to this pool (default on)" },
	{ .name = "tls", .help = "they must use standard TLS. Each machine needs tlshd" },
	{ .name = "no-tls", .help = "no longer require TLS" },
	{ .name = "overcommit", .arg = "NUMBER",
	  .help = "promise so many times its size (default 1). A full pool fails writes" },
	{ .name = "overwrite", .help = overwrite_help },
	{ 0 },
};

static const char pool_help[] = "if there are several: its name, its group, or its class";

static const struct option_def pool_remove_options[] = {
	{ .name = "pool", .arg = "NAME", .help = pool_help },
	{ 0 },
};

static const struct option_def pool_add_options[] = {
	{ .name = "pool", .arg = "NAME", .help = pool_help },
	{ .name = "overwrite", .help = overwrite_help },
	{ 0 },
};

static const char copy_size_help[] = "of the logical volume, with DST's metadata";
static const char copy_max_help[] = "of its volume. Then --size is that of the volume, too";
static const char tag_help[] = "a tag, such as state=ready, owner=NAME or prefer=yes";

static const struct option_def copy_create_options[] = {
	{ .name = "uuid", .arg = "UUID", .needed = true, .help = "of the volume" },
	{ .name = "size", .arg = "SIZE", .needed = true, .help = copy_size_help },
	{ .name = "max-size", .arg = "SIZE", .help = copy_max_help },
	{ .name = "witness", .help = "it is for a witness" },
	{ .name = "tag", .arg = "KEY=VALUE", .repeat = true, .help = tag_help },
	{ 0 },
};

static const struct option_def copy_size_options[] = {
	{ .name = "size", .arg = "SIZE", .help = "of the volume" },
	{ .name = "room", .arg = "SIZE",
	  .help = "in place of --size: take the largest volume whose copy fits into this" },
	{ .name = "max-size", .arg = "SIZE", .help = "as for 'volume create'" },
	{ .name = "copies", .arg = "NUMBER", .help = "1 to 16 (default 2)" },
	{ 0 },
};

static const struct option_def copy_grow_options[] = {
	{ .name = "size", .arg = "SIZE", .needed = true, .help = copy_size_help },
	{ .name = "max-size", .arg = "SIZE", .help = copy_max_help },
	{ 0 },
};

static const struct option_def copy_move_options[] = {
	{ .name = "class", .arg = "NAME", .needed = true, .help = "of the other pool, or 'none'" },
	{ .name = "dry-run", .help = "only check whether it can move" },
	{ 0 },
};

static const struct option_def copy_shrink_options[] = {
	{ .name = "size", .arg = "SIZE", .needed = true, .help = copy_size_help },
	{ 0 },
};

static const struct option_def copy_rename_options[] = {
	{ .name = "uuid", .arg = "UUID", .needed = true, .help = "of the volume" },
	{ .name = "serial", .arg = "NUMBER", .help = "orders the renames of the volume" },
	{ .name = "dry-run", .help = "only check that nothing here depends on the old name" },
	{ 0 },
};

static const struct option_def copy_set_options[] = {
	{ .name = "tag", .arg = "KEY=VALUE", .repeat = true, .needed = true, .help = tag_help },
	{ 0 },
};

static const struct option_def copy_remove_options[] = {
	{ .name = "accept-data-loss", .needed = true,
	  .help = "DATA THAT ONLY THIS COPY HAS IS LOST" },
	{ 0 },
};

static const struct option_def copy_clone_options[] = {
	{ .name = "uuid", .arg = "UUID", .needed = true, .help = "of the new volume" },
	{ .name = "nodes", .arg = "NUMBERS",
	  .help = "the tag 'node' of each cloned snapshot, such as 0,1 (default: this one)" },
	{ .name = "shared", .arg = "SECONDS",
	  .help = "the new volume is shared, with this failover time; the same for all copies" },
	{ .name = "guest", .help = "with --shared: the new volume is a guest's disk" },
	{ .name = "tag", .arg = "KEY=VALUE", .repeat = true, .help = tag_help },
	{ .name = "twin", .arg = "N",
	  .help = "if --nodes names this one's node several times: which one it is, from 0" },
	{ 0 },
};

static const struct option_def pool_serve_options[] = {
	{ .name = "all-keys", .help = "also hand over keys that do not belong to pools" },
	{ 0 },
};

const struct command all_commands[] = {
	{ "status", NULL, "[VOL]", 0, 1, "show the health of all volumes, and their problems",
	  status_options, show_status },
	{ "top", NULL, "[VOL]", 0, 1, "show rates, latencies and queues of volumes and nodes",
	  top_options, show_top },
	{ "tree", NULL, "", 0, 0, "show volumes with their nodes, and exports", no_options,
	  show_tree },
	{ "events", NULL, "", 0, 0, "print changes of state when they happen", events_options,
	  show_events },
	{ "monitor", NULL, "", 0, 0, "run a command when a volume needs a person", monitor_options,
	  run_monitor },
	{ "metrics", NULL, "", 0, 0, "print the state in the format of Prometheus", metrics_options,
	  show_metrics },
	{ "map", NULL, "VOL [SECTOR]", 1, 2,
	  "draw where the data is, and list lost extents. Or find one sector", no_options,
	  volume_map },
	{ "volume", "create", "VOL [NODE...]", 1, -1,
	  "create a volume in pools; or on nodes: disks or exports, such as /dev/sdb,zone=1",
	  volume_create_options, volume_create },
	{ "volume", "adopt", "VOL DEV", 2, 2,
	  "make a disk with data a volume, in place. It needs some room behind the data",
	  volume_adopt_options, volume_adopt },
	{ "volume", "assemble", "VOL [NODE...]", 1, -1,
	  "start a volume that was stopped. One node is enough, or none if it is here",
	  volume_assemble_options, volume_assemble },
	{ "volume", "recover", "VOL [NODE...]", 1, -1,
	  "say what it costs to start a volume without its absent nodes; or do it",
	  volume_recover_options, volume_recover },
	{ "volume", "failback", "VOL", 1, 1,
	  "at the second site: bring a volume in pools back to its first site",
	  volume_failback_options, volume_failback },
	{ "volume", "attach", "VOL [NODE...]", 1, -1,
	  "make this machine a standby, which takes over when the primary fails",
	  volume_attach_options, volume_attach },
	{ "volume", "promote", "VOL", 1, 1, "make this standby the primary", no_options,
	  volume_promote },
	{ "volume", "demote", "[VOL]", 0, 1, "let a standby take over from this primary",
	  volume_demote_options, volume_demote },
	{ "volume", "acquire", "VOL", 1, 1, "let only this machine write to a guest's disk",
	  volume_acquire_options, volume_acquire },
	{ "volume", "release", "VOL", 1, 1, "end the writes of this machine to a guest's disk",
	  no_options, volume_release },
	{ "volume", "writer", "VOL", 1, 1, "on the primary: a step of 'acquire' and 'release'",
	  volume_writer_options, volume_writer },
	{ "volume", "path", "VOL", 1, 1, "print the path that the device of a volume has",
	  no_options, volume_path },
	{ "volume", "services", "VOL [UNIT...]", 1, -1,
	  "set or show the systemd units that run on the primary", volume_services_options,
	  volume_services },
	{ "volume", "stop", "VOL", 1, 1,
	  "stop a volume, or stop being its standby. Its data stays on the nodes",
	  volume_stop_options, volume_stop },
	{ "volume", "delete", "VOL", 1, 1,
	  "remove a volume from the pools of all its machines. ALL ITS DATA IS LOST",
	  volume_delete_options, volume_delete },
	{ "volume", "clone", "VOL@SNAP NEW", 2, 2,
	  "start a new volume with the data of a snapshot", volume_clone_options, volume_clone },
	{ "volume", "list", "", 0, 0, "list all volumes", no_options, volume_list },
	{ "volume", "show", "VOL", 1, 1, "show a volume and its nodes", no_options, volume_show },
	{ "volume", "set", "VOL", 1, 1,
	  "change the name, the settings or the parameters of a volume", volume_set_options,
	  volume_set },
	{ "volume", "wait", "VOL", 1, 1, "wait until a volume has a state", volume_wait_options,
	  volume_wait },
	{ "volume", "resize", "VOL", 1, 1,
	  "enlarge a volume after it has got more or larger disks, or shrink it",
	  volume_resize_options, volume_resize },
	{ "volume", "policy", "VOL POLICY", 2, 2,
	  "give a volume another policy, and move its data accordingly", volume_policy_options,
	  volume_policy },
	{ "volume", "rebalance", "VOL", 1, 1,
	  "move data to where the policy wants it; or cancel that",
	  volume_rebalance_options, volume_rebalance },
	{ "volume", "scrub", "[VOL]", 0, 1, "check and repair all copies in the background",
	  volume_scrub_options, volume_scrub },
	{ "volume", "quiesce", "VOL", 1, 1,
	  "hold writes briefly, so that snapshots of the nodes show one point in time",
	  volume_quiesce_options, volume_quiesce },
	{ "volume", "resume", "VOL", 1, 1, "end a quiesce. This fails if it has ended before",
	  volume_resume_options, volume_resume },
	{ "volume", "clear", "VOL", 1, 1,
	  "confirm a loss: flushes succeed again, and lost data reads as zeroes", clear_options,
	  volume_clear },
	{ "volume", "upgrade", "VOL", 1, 1,
	  "give a volume the newest format. OLDER VERSIONS CAN'T USE IT ANY MORE",
	  volume_upgrade_options, volume_upgrade },
	{ "volume", "save", "VOL [NODE]", 1, 2,
	  "like 'config save', for one volume. NODE is one that it is about to get", no_options,
	  volume_save },
	{ "volume", "links", "", 0, 0, "update the links in /dev/dst on a machine without udev",
	  no_options, volume_links },
	{ "node", "show", "VOL", 1, 1, "show the nodes of a volume", no_options, node_show },
	{ "node", "suspend", "VOL NUMBER", 2, 2, "stop using a node for a while", no_options,
	  node_suspend },
	{ "node", "resume", "VOL NUMBER", 2, 2,
	  "use a node again that was suspended or has failed, and copy what it missed", no_options,
	  node_resume },
	{ "node", "rejoin", "DEV", 1, 1,
	  "give a disk that has returned back to its running volume. udev does this", no_options,
	  node_rejoin },
	{ "node", "replace", "VOL NUMBER [NODE]", 2, 3,
	  "use another disk in place of a node, and copy its data there", node_replace_options,
	  node_replace },
	{ "node", "add", "VOL [NODE]", 1, 2,
	  "add a disk or a witness to a volume, such as /dev/sdb,zone=1,weight=50",
	  node_add_options, node_add },
	{ "node", "set", "VOL NUMBER", 2, 2,
	  "change the zone or weight of a node, and move data accordingly", node_set_options,
	  node_set },
	{ "node", "remove", "VOL NUMBER", 2, 2,
	  "remove a node. If needed, its data moves to the others first", node_remove_options,
	  node_remove },
	{ "node", "resolve", "VOL NUMBER", 2, 2,
	  "after a split brain, overwrite a node. Writes that only it has are lost",
	  node_resolve_options, node_resolve },
	{ "node", "probe", "DEV", 1, 1, "show to which volume a disk belongs", node_probe_options,
	  node_probe },
	{ "node", "salvage", "DEV... FILE", 2, -1,
	  "copy what the disks of a volume have into an image of that volume",
	  node_salvage_options, node_salvage },
	{ "node", "clone", "DEV", 1, 1, "make the snapshot of a disk a node of a new volume",
	  node_clone_options, node_clone },
	{ "node", "wipe", "DEV", 1, 1, "remove the metadata of DST from an unused disk",
	  node_wipe_options, node_wipe },
	{ "snapshot", "create", "VOL NEW", 2, 2,
	  "take a snapshot of a volume in pools, or of VOL,VOL... at one point in time",
	  snapshot_create_options, snapshot_create },
	{ "snapshot", "list", "[VOL]", 0, 1,
	  "list the snapshots of all volumes, or of one that may be deleted", snapshot_list_options,
	  snapshot_list },
	{ "snapshot", "schedule", "VOL", 1, 1,
	  "take snapshots regularly, and delete the old ones; or show that schedule",
	  snapshot_schedule_options, snapshot_schedule },
	{ "snapshot", "send", "VOL SNAP [SNAP]", 2, 3,
	  "write a snapshot to standard output, or what differs from an old to a new one",
	  snapshot_send_options, snapshot_send },
	{ "snapshot", "receive", "VOL [NEW]", 1, 2,
	  "make or update a volume from such a stream on standard input. NEW renames its snapshot",
	  snapshot_receive_options, snapshot_receive },
	{ "snapshot", "open", "VOL SNAP", 2, 2,
	  "give a snapshot a read-only device on this machine, and print its path",
	  snapshot_options, snapshot_open },
	{ "snapshot", "close", "VOL SNAP", 2, 2, "remove the device of a snapshot",
	  snapshot_options, snapshot_close },
	{ "snapshot", "scrub", "[VOL]", 0, 1,
	  "verify the snapshots on this machine. DST then repairs the damaged ones", no_options,
	  snapshot_scrub },
	{ "snapshot", "auto", "[VOL]", 0, 1,
	  "renew the snapshot of each asynchronous copy in the pool. A timer runs this", no_options,
	  snapshot_auto },
	{ "snapshot", "diff", "VOL SNAP [SNAP]", 2, 3,
	  "list the ranges that differ from an old to a new snapshot, or all ranges of one",
	  snapshot_options, snapshot_diff },
	{ "snapshot", "rollback", "VOL [SNAP]", 1, 2,
	  "give a volume the data of a snapshot, and keep its present state as another one",
	  snapshot_rollback_options, snapshot_rollback },
	{ "snapshot", "rename", "VOL SNAP NEW", 3, 3, "give a snapshot another name",
	  snapshot_options, snapshot_rename },
	{ "snapshot", "delete", "VOL SNAP", 2, 2,
	  "remove a snapshot from all machines. DATA THAT ONLY IT HAS IS LOST", snapshot_options,
	  snapshot_delete },
	{ "pool", "create", "DEV...", 1, -1,
	  "make a pool of blank disks, take an earlier pool back, or use LVM's GROUP/THIN-POOL",
	  pool_create_options, pool_create },
	{ "pool", "add", "DEV...", 1, -1, "give the pool more disks, or use a disk that has grown",
	  pool_add_options, pool_add },
	{ "pool", "replace", "DEV NEW-DEV", 2, 2,
	  "move the data of a disk to a new one, and take the old disk out of the pool",
	  pool_add_options, pool_replace },
	{ "pool", "list", "", 0, 0, "show the health and the fill of each pool in one line",
	  no_options, pool_list },
	{ "pool", "show", "[VOL]", 0, 1, "show how full the pool is, and its copies", no_options,
	  pool_show },
	{ "pool", "remove", "[DEV]", 0, 1,
	  "take a disk out of the pool. Without one, stop using a pool that is empty or lost",
	  pool_remove_options, pool_remove },
	{ "pool", "probe", "COPY ADDRESS...", 2, -1,
	  "test that this machine can connect to a copy in other pools", no_options, pool_probe },
	{ "pool", "serve", "", 0, 0, "run steps for a command on another machine. ssh starts this",
	  pool_serve_options, pool_serve },
	{ "cluster", "set", "", 0, 0, "change how all machines heal their volumes",
	  cluster_set_options, cluster_set },
	{ "cluster", "rebalance", "", 0, 0,
	  "move copies and primaries until all machines have a like share",
	  cluster_rebalance_options, cluster_rebalance },
	{ "machine", "add", "MACHINE...", 1, -1,
	  "let the cluster use the pools of more machines", machine_add_options, machine_add },
	{ "machine", "set", "MACHINE...", 1, -1,
	  "give machines a zone, or begin or end their maintenance", machine_set_options,
	  machine_set },
	{ "machine", "list", "", 0, 0, "show all machines with their pools, volumes and problems",
	  machine_list_options, machine_list },
	{ "machine", "sync", "", 0, 0,
	  "let machines that were away catch up. Each boot and a timer run this",
	  machine_sync_options, machine_sync },
	{ "machine", "rename", "MACHINE NEW", 2, 2,
	  "tell all machines under which name ssh reaches one of them", no_options,
	  machine_rename },
	{ "machine", "evacuate", "MACHINE", 1, 1,
	  "move all volumes off a machine, also off a dead one",
	  machine_evacuate_options, machine_evacuate },
	{ "machine", "forget", "MACHINE", 1, 1,
	  "stop looking for a machine that is gone for good. This deletes no data", no_options,
	  machine_forget },
	{ "copy", "create", "VOL", 1, 1, "make an empty copy in the pool, and export it",
	  copy_create_options, copy_create },
	{ "copy", "size", "", 0, 0, "show the room and the witnesses that a mirror would need",
	  copy_size_options, copy_show_size },
	{ "copy", "grow", "COPY", 1, 1, "enlarge a copy in the pool", copy_grow_options,
	  copy_grow },
	{ "copy", "shrink", "COPY", 1, 1, "give the unused end of a copy back to the pool",
	  copy_shrink_options, copy_shrink },
	{ "copy", "move", "COPY", 1, 1, "take a copy to another pool of this machine",
	  copy_move_options, copy_move },
	{ "copy", "rename", "NEW", 1, 1, "give a volume another name in this pool only",
	  copy_rename_options, copy_rename },
	{ "copy", "start", "COPY", 1, 1, "start or attach the volume of a copy, if a boot would",
	  no_options, copy_start },
	{ "copy", "set", "COPY", 1, 1, "change the tags of a copy or a snapshot", copy_set_options,
	  copy_set },
	{ "copy", "remove", "COPY", 1, 1, "remove an unused copy or snapshot from the pool",
	  copy_remove_options, copy_remove },
	{ "copy", "snapshot", "COPY NAME", 2, 2, "take a snapshot of one copy in the pool",
	  copy_snapshot_options, copy_snapshot },
	{ "copy", "space", "", 0, 0, "print the bytes that only each snapshot here has",
	  copy_space_options, copy_space },
	{ "copy", "describe", "SNAPSHOT", 1, 1, "print the size and the tags for a replica",
	  no_options, copy_describe },
	{ "copy", "expect", "SNAPSHOT", 1, 1,
	  "make and export a replica for another machine's snapshot", copy_expect_options,
	  copy_expect },
	{ "copy", "fill", "SNAPSHOT ADDRESS", 2, 2,
	  "write the next part of a snapshot to its replica", copy_fill_options, copy_fill },
	{ "copy", "adopt", "SNAPSHOT", 1, 1, "make a complete replica a snapshot",
	  copy_adopt_options, copy_adopt },
	{ "copy", "abandon", "SNAPSHOT", 1, 1, "remove an incomplete replica", no_options,
	  copy_abandon },
	{ "copy", "accept", "SNAPSHOT", 1, 1, "make a snapshot ready if it was taken in a quiesce",
	  copy_accept_options, copy_accept },
	{ "copy", "open", "SNAPSHOT", 1, 1, "give a snapshot in the pool a read-only device",
	  no_options, copy_open },
	{ "copy", "close", "SNAPSHOT", 1, 1, "remove the device of a snapshot in the pool",
	  no_options, copy_close },
	{ "copy", "diff", "SNAPSHOT [SNAPSHOT]", 1, 2,
	  "list the ranges that differ between an old and a new snapshot in the pool", no_options,
	  copy_diff },
	{ "copy", "rollback", "VOL [RANGES...]", 1, -1,
	  "a step on the primary, only for 'snapshot rollback'", copy_rollback_options,
	  copy_rollback },
	{ "copy", "clone", "SNAPSHOT VOL", 2, 2,
	  "make a copy of a new volume from a snapshot in the pool, and export it",
	  copy_clone_options, copy_create },
	{ "export", "add", "NAME DEV", 2, 2, "offer a block device to other machines",
	  export_add_options, export_add },
	{ "export", "set", "NAME", 1, 1, "change who may use an export", export_set_options,
	  export_set },
	{ "export", "remove", "NAME", 1, 1, "remove an export", export_remove_options,
	  export_remove },
	{ "export", "list", "", 0, 0, "list all exports", export_list_options, export_list },
	{ "export", "show", "NAME", 1, 1, "show an export, and who is connected", no_options,
	  export_show },
	{ "export", "probe", "DEV...", 1, -1,
	  "show which running or saved export writes to a disk. udev does this", no_options,
	  export_probe },
	{ "export", "suspend", "NAME", 1, 1,
	  "ask other machines to stop using an export for a while, and wait until they have",
	  export_suspend_options, export_suspend },
	{ "export", "resume", "NAME", 1, 1, "offer an export again after a suspend", no_options,
	  export_resume },
	{ "key", "create", "NAME", 1, 1, "create a pre-shared key in /etc/dst/keys",
	  no_options, key_create },
	{ "key", "copy", "NAME", 1, 1, "give a key to other machines, with ssh", key_copy_options,
	  key_copy },
	{ "key", "replace", "NAME", 1, 1, "give a key a new secret on all its machines, with ssh",
	  key_replace_options, key_replace },
	{ "key", "load", "[NAME]", 0, 1,
	  "load a key of /etc/dst/keys. Without a name, load all, and revoke those that are gone",
	  no_options, key_load },
	{ "policy", "load", "FILE|NAME", 1, 1, "load a policy: an object file, or one of DST's",
	  policy_load_options, policy_load },
	{ "policy", "unload", "NAME", 1, 1, "unload a policy as soon as no volume uses it",
	  no_options, policy_unload },
	{ "policy", "list", "", 0, 0, "list the policies that are loaded, or can be loaded",
	  no_options, policy_list },
	{ "policy", "show", "NAME", 1, 1, "show a policy", no_options, policy_show },
	{ "policy", "new", "NAME", 1, 1,
	  "create the folder NAME, with the source of a policy and a Makefile", no_options,
	  policy_new },
	{ "policy", "test", "FILE|NAME NODESPEC...", 2, -1,
	  "try a policy on nodes that need not exist, such as 4x1T,zone=1", policy_test_options,
	  policy_test },
	{ "config", "save", "[FILE]", 0, 1,
	  "save policies, exports and volumes to /etc/dst/config.json, for the next boot",
	  no_options, config_save },
	{ "config", "restore", "[FILE]", 0, 1, "start everything that was saved, and the pool",
	  no_options, config_restore },
	{ "version", NULL, "", 0, 0, "show the versions of dstctl and of the module", no_options,
	  show_version },
	{ "help", NULL, "[COMMAND...]", 0, 2, "list all commands, or explain one", no_options,
	  show_help },
	{ 0 },
};
