/* SPDX-License-Identifier: GPL-2.0 */
#ifndef DSTCTL_COMMANDS_H
#define DSTCTL_COMMANDS_H

#include "cli/cli.h"

/* All commands. An entry without an object ends the table. */
extern const struct command all_commands[];

#endif /* DSTCTL_COMMANDS_H */
