/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The options of the commands and steps for snapshots, for the table in commands.c.
 */
#ifndef DSTCTL_SNAPSHOT_OPTIONS_H
#define DSTCTL_SNAPSHOT_OPTIONS_H

#include "cli/cli.h"

extern const struct option_def snapshot_list_options[];
extern const struct option_def snapshot_schedule_options[];
extern const struct option_def snapshot_send_options[];
extern const struct option_def snapshot_receive_options[];
extern const struct option_def copy_space_options[];
extern const struct option_def copy_expect_options[];
extern const struct option_def copy_fill_options[];
extern const struct option_def copy_adopt_options[];
extern const struct option_def copy_rollback_options[];
extern const struct option_def copy_snapshot_options[];
extern const struct option_def copy_accept_options[];

#endif /* DSTCTL_SNAPSHOT_OPTIONS_H */
