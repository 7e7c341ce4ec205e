/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The options of the commands cluster, machine and key, for the table in commands.c.
 */
#ifndef DSTCTL_MACHINE_OPTIONS_H
#define DSTCTL_MACHINE_OPTIONS_H

#include "cli/cli.h"

extern const struct option_def machine_list_options[];
extern const struct option_def machine_sync_options[];
extern const struct option_def machine_add_options[];
extern const struct option_def machine_set_options[];
extern const struct option_def cluster_set_options[];
extern const struct option_def cluster_rebalance_options[];
extern const struct option_def key_copy_options[];
extern const struct option_def key_replace_options[];
extern const struct option_def machine_evacuate_options[];

#endif /* DSTCTL_MACHINE_OPTIONS_H */
