/* SPDX-License-Identifier: GPL-2.0 */
/*
 * /sys/kernel/debug/dst shows internal state to developers. Its format may change at any time.
 */
#ifndef _DSTB_DEBUGFS_H
#define _DSTB_DEBUGFS_H

void dstb_debugfs_init(void);
void dstb_debugfs_exit(void);

#endif /* _DSTB_DEBUGFS_H */
