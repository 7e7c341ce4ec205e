/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The settings of an export, at both targets.
 */
#ifndef _DSTB_EXPORT_CONFIG_H
#define _DSTB_EXPORT_CONFIG_H

#include "net/access.h"
#include "net/addr.h"

#define DSTB_MAX_LISTEN		8
#define DSTB_DEFAULT_SESSIONS	64

/**
 * struct dstb_export_config - the settings of an export
 * @name:	1 to 63 characters
 * @path:	the block device; at dst-serve also a file
 * @read_only:	refuse writers
 * @shared:	allow several writers at a time
 * @empty:	the block device is thin, and has no chunk yet
 * @max_sessions: limit for each role; 0 for the default
 * @provisioning: enum dst_provisioning of the block device
 * @nr_listen:	1..DSTB_MAX_LISTEN
 * @listen:	addresses; several exports may share one
 * @access:	the allow-list and the TLS setting
 */
struct dstb_export_config {
	char name[DSTB_EXPORT_NAME_LEN];
	char path[DSTB_PATH_LEN];
	bool read_only;
	bool shared;
	bool empty;
	u32 max_sessions;
	u32 provisioning;
	u32 nr_listen;
	struct dstb_addr listen[DSTB_MAX_LISTEN];
	struct dstb_access access;
};

#endif /* _DSTB_EXPORT_CONFIG_H */
