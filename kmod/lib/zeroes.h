/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Writes zeroes to a disk that has no command for that. Local nodes and the target use this.
 */
#ifndef _DSTB_ZEROES_H
#define _DSTB_ZEROES_H

#include <linux/blkdev.h>
#include <linux/sizes.h>

#include "lib/client.h"

/* The longest write of zeroes, in sectors. */
#define DSTB_MAX_ZEROES		((u32)SZ_64M >> SECTOR_SHIFT)
/* Each node takes this many. One that emulates zeroes gets no more, to stay as quick as a write. */
#define DSTB_MIN_ZEROES		((u32)SZ_1M >> SECTOR_SHIFT)

/* Returns true if zeroes cost an open disk as much as data. */
static inline bool dstb_disk_emulates_zeroes(struct block_device *bdev)
{
	const struct dstb_client *volume = dstb_client_of(bdev);

	return !bdev_write_zeroes_sectors(bdev) || (volume && READ_ONCE(volume->emulates_zeroes));
}

/* Returns true if a disk gets WRITE_ZEROES. A volume always does, or zeroes might cross a link. */
static inline bool dstb_disk_takes_zeroes(struct block_device *bdev, bool emulates)
{
	return bdev_write_zeroes_sectors(bdev) && (!emulates || dstb_client_of(bdev));
}

/* Returns true if a disk that ends WRITE_ZEROES with @status lacks that command. */
static inline bool dstb_zeroes_are_refused(blk_status_t status)
{
	/* A SCSI disk says BLK_STS_TARGET when it rejects its first WRITE SAME. */
	return status == BLK_STS_NOTSUPP || status == BLK_STS_TARGET || status == BLK_STS_INVAL;
}

void dstb_zeroes_emulate(struct bio *bio);
void dstb_zeroes_init(void);

#endif /* _DSTB_ZEROES_H */
