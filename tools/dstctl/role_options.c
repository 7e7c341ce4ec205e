// SPDX-License-Identifier: GPL-2.0
/*
 * The options of the commands that change the role of a machine, for the table in commands.c.
 */
#include "role_options.h"

const struct option_def volume_acquire_options[] = {
	{ .name = "next",
	  .help = "for a migration: the present writer goes on until the first write here" },
	{ .name = "again", .help = "succeed if this machine is the writer, and has it open" },
	{ .name = "read", .help = "only give this machine a device to read. The writer stays" },
	{ .name = "force", .help = "also if it is in use elsewhere. THOSE WRITES FAIL THEN" },
	{ 0 },
};

const struct option_def volume_writer_options[] = {
	{ .name = "as", .arg = "writer|next|nobody", .needed = true,
	  .help = "what the machine is to be" },
	{ .name = "ticket", .arg = "NUMBER", .needed = true, .help = "of that machine" },
	{ .name = "host", .arg = "NAME", .help = "its name, for the status" },
	{ 0 },
};

const struct option_def volume_services_options[] = {
	{ .name = "remove", .help = "the volume has no services any more. They keep running" },
	{ 0 },
};

const struct option_def volume_demote_options[] = {
	{ .name = "force",
	  .help = "also without a standby, and while it is in use: requests fail" },
	{ .name = "failed",
	  .help = "a service has failed here. Take over again only after a pause" },
	{ .name = "to", .arg = "MACHINE",
	  .help = "the host name or address of the standby that takes over" },
	{ .name = "all", .help = "each volume of which this machine is the primary" },
	{ 0 },
};

const struct option_def volume_stop_options[] = {
	{ .name = "force", .help = "stop it although it is in use. Requests under way fail" },
	{ 0 },
};
