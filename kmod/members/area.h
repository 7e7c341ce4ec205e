/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Sizes in the metadata area, for area.c and super.c.
 */
#ifndef _DSTB_AREA_H
#define _DSTB_AREA_H

/* Both superblocks. The block after them is unused. */
#define AREA_SECTORS	(DST_DISK_COPIES * DST_DISK_SUPER_SECTORS)
#define AREA_BYTES	(AREA_SECTORS << SECTOR_SHIFT)
#define BLOCK		4096U
#define BLOCK_SECTORS	(BLOCK >> SECTOR_SHIFT)

/*
 * For the private buffers of a metadata write. Memory reclaim may wait for that write, so the
 * allocation may fail. The write then uses shared buffers.
 */
#define GFP_STORE	(GFP_NOIO | __GFP_NORETRY | __GFP_NOMEMALLOC | __GFP_NOWARN)

#endif /* _DSTB_AREA_H */
