// SPDX-License-Identifier: GPL-2.0
#include "snapshot_options.h"

static const char tag_help[] = "a tag of the snapshot; volume, uuid and id are needed";
static const char wait_help[] = "find the used space, however long that takes";

const struct option_def snapshot_list_options[] = {
	{ .name = "on", .arg = "MACHINES", .help = "also look on these machines" },
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

const struct option_def snapshot_schedule_options[] = {
	{ .name = "hourly", .arg = "N", .help = "keep the last snapshot of each of so many hours" },
	{ .name = "daily", .arg = "N", .help = "of so many days" },
	{ .name = "weekly", .arg = "N", .help = "of so many weeks" },
	{ .name = "monthly", .arg = "N", .help = "of so many months" },
	{ .name = "off", .help = "end the schedule. Its snapshots stay" },
	{ 0 },
};

const struct option_def snapshot_send_options[] = {
	{ .name = "resume", .arg = "TOKEN", .help = "go on where 'snapshot receive' has stopped" },
	{ 0 },
};

const struct option_def snapshot_receive_options[] = {
	{ .name = "block-size", .arg = "BYTES",
	  .help = "of a new volume, for disks with larger sectors (default: that of the source)" },
	{ .name = "token", .help = "only print the token of an interrupted stream" },
	{ .name = "abort", .help = "give an interrupted stream up, and free its room" },
	{ .name = "copies", .arg = "N", .help = "for a new volume, as in 'volume create'" },
	{ .name = "parity", .arg = "DATA+PARITY", .help = "likewise" },
	{ .name = "class", .arg = "NAME", .help = "likewise" },
	{ 0 },
};

const struct option_def copy_space_options[] = {
	{ .name = "wait", .help = wait_help },
	{ 0 },
};

const struct option_def copy_expect_options[] = {
	{ .name = "size", .arg = "SIZE", .needed = true,
	  .help = "of the snapshot's logical volume" },
	{ .name = "base", .arg = "NAME", .help = "a snapshot or a copy here to begin with" },
	{ .name = "tag", .arg = "KEY=VALUE", .repeat = true, .help = tag_help },
	{ 0 },
};

const struct option_def copy_fill_options[] = {
	{ .name = "room", .arg = "BYTES", .needed = true, .help = "as 'copy expect' prints it" },
	{ .name = "chunk-size", .arg = "BYTES", .help = "as 'copy expect' prints it" },
	{ .name = "damaged", .arg = "RANGES", .help = "as 'copy expect' prints it" },
	{ .name = "base", .arg = "SNAPSHOT", .help = "the one that the replica has begun with" },
	{ .name = "from", .arg = "POSITION", .help = "where the last call has ended" },
	{ .name = "for", .arg = "SECONDS", .help = "end after about this time (default 10)" },
	{ 0 },
};

const struct option_def copy_adopt_options[] = {
	{ .name = "tag", .arg = "KEY=VALUE", .repeat = true, .help = tag_help },
	{ 0 },
};

const struct option_def copy_rollback_options[] = {
	{ .name = "mark", .arg = "NUMBER", .needed = true,
	  .help = "the state of the rollback, as the volume stores it; 0 ends it" },
	{ .name = "from", .arg = "SOURCE",
	  .help = "write the ranges from this snapshot in the pool, or from 'clone'" },
	{ 0 },
};

const struct option_def copy_snapshot_options[] = {
	{ .name = "id", .arg = "ID",
	  .help = "8 digits from 0 to f, the same on all machines (default: random ones)" },
	{ .name = "copy-tag", .arg = "KEY=VALUE", .repeat = true,
	  .help = "a tag of the copy. Saves reading the pool; only 'copy accept' checks the room" },
	{ .name = "tag", .arg = "KEY=VALUE", .repeat = true, .help = "a tag of the snapshot" },
	{ 0 },
};

const struct option_def copy_accept_options[] = {
	{ .name = "whole", .help = "also without a quiesce, if it can be started alone" },
	{ 0 },
};
