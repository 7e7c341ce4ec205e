// SPDX-License-Identifier: GPL-2.0
#include "machine_options.h"

static const char meet_help[] = "add these machines, which share no volume with the others yet";

const struct option_def machine_list_options[] = {
	{ .name = "on", .arg = "MACHINES", .help = meet_help },
	{ .name = "full", .help = "list each volume and each problem, also if there are many" },
	{ .name = "copies", .arg = "NUMBER", .help = "show the room for volumes with so many" },
	{ .name = "class", .arg = "NAME", .help = "show the room for volumes of this class" },
	{ .name = "local", .help = "print only this machine's part, as JSON" },
	{ 0 },
};

const struct option_def machine_sync_options[] = {
	{ .name = "on", .arg = "MACHINES", .help = meet_help },
	{ .name = "if-pending", .help = "as the timer does: only if work is pending; then heal" },
	{ 0 },
};

static const char zone_help[] = "machines that fail together have the same one; or 'none'";

const struct option_def machine_add_options[] = {
	{ .name = "zone", .arg = "NAME", .help = zone_help },
	{ 0 },
};

const struct option_def machine_set_options[] = {
	{ .name = "zone", .arg = "NAME", .help = zone_help },
	{ .name = "maintenance", .arg = "on|off",
	  .help = "its nodes are not rebuilt elsewhere, and it gets no new ones" },
	{ 0 },
};

const struct option_def cluster_set_options[] = {
	{ .name = "heal", .arg = "on|off", .help = "rebuild lost nodes elsewhere (default on)" },
	{ .name = "heal-after", .arg = "SECONDS",
	  .help = "how long a lost node may stay away, at least 60 (default 600)" },
	{ 0 },
};

const struct option_def cluster_rebalance_options[] = {
	{ .name = "dry-run", .help = "only say what would move, and where" },
	{ 0 },
};

const struct option_def key_copy_options[] = {
	{ .name = "to", .arg = "MACHINES", .needed = true, .help = "such as beta,gamma" },
	{ 0 },
};

const struct option_def key_replace_options[] = {
	{ .name = "on", .arg = "MACHINES", .help = "those that use it without a copy in a pool" },
	{ .name = "force", .help = "lock out the machines that are away, or are not given" },
	{ 0 },
};

const struct option_def machine_evacuate_options[] = {
	{ .name = "to", .arg = "MACHINES", .help = "use only these (default: any with room)" },
	{ .name = "dry-run", .help = "only say what would move, and where" },
	{ 0 },
};
