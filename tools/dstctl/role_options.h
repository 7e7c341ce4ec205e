/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The options of the commands that change the role of a machine, for the table in commands.c.
 */
#ifndef DSTCTL_ROLE_OPTIONS_H
#define DSTCTL_ROLE_OPTIONS_H

#include "cli/cli.h"

extern const struct option_def volume_acquire_options[];
extern const struct option_def volume_writer_options[];
extern const struct option_def volume_services_options[];
extern const struct option_def volume_demote_options[];
extern const struct option_def volume_stop_options[];

#endif /* DSTCTL_ROLE_OPTIONS_H */
