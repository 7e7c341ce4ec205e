/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The configuration file that "config save" writes and "config restore" reads. It is a JSON object
 * with "version", "policies", "exports" and "volumes".
 */
#ifndef DSTCTL_CONFIG_H
#define DSTCTL_CONFIG_H

#include <fcntl.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

#define CONFIG_FOLDER	"/etc/dst"
#define CONFIG_FILE	CONFIG_FOLDER "/config.json"
#define CONFIG_VERSION	1

/* config_save.c */
int write_config(const json_t *all, const char *path);

#endif /* DSTCTL_CONFIG_H */
