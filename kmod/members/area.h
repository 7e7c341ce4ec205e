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

/* For the own buffers of a write. Memory reclaim may wait for it, so it can do without them. */
#define GFP_STORE	(GFP_NOIO | __GFP_NORETRY | __GFP_NOMEMALLOC | __GFP_NOWARN)

#endif /* _DSTB_AREA_H */
