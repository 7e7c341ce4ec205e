/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rule for a blank disk. The module applies it to nodes, and dstctl to the disks of a pool.
 */
#ifndef _DSTB_BLANK_H
#define _DSTB_BLANK_H

#include "format/superblock.h"

/**
 * struct dstb_reader - a way to read a disk
 * @read:	reads sectors. Returns 0 or a negative errno
 * @disk:	the first argument of @read
 * @buf:	the last argument of @read
 * @sectors:	the size of @buf
 */
struct dstb_reader {
	int (*read)(void *disk, u64 first, u32 nr, void *into);
	void *disk;
	u8 *buf;
	u32 sectors;
};

int dstb_check_blank(const struct dstb_reader *reader, u64 size, u64 *sector);

#endif /* _DSTB_BLANK_H */
