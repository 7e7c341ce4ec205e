/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The sum of a block, and the codec of a sector of the table. All functions are pure.
 */
#ifndef _DSTB_FORMAT_SUMS_H
#define _DSTB_FORMAT_SUMS_H

#include "format/superblock.h"

#define DSTB_SUM_BYTES		(DST_DISK_SUM_BLOCK << 9)	/* of a block */
#define DSTB_SUM_MASK		0x7fffffffU
#define DSTB_SUM_UNKNOWN	0U
#define DSTB_SUM_SEED		(~0U)
#define DSTB_SUM_OF_ZEROES	0x18f94189U

/* What a sector of the table belongs to. */
struct dstb_sums_owner {
	u64 salt;
	u64 address;	/* of its first block */
	u32 shard;
};

/*
 * Adds the last words of some sectors to @ends. A structure that ends with its own CRC32C, as some
 * of ext4 and of DST do, has the same CRC32C in all its versions. A lost write would go unnoticed.
 */
static inline u32 dstb_sum_ends(u32 ends, const u8 *data, u32 bytes)
{
	const u8 *end;

	for (end = data + 512; end <= data + bytes; end += 512)
		ends = ends * DST_DISK_SUM_FACTOR +
		       (end[-4] | end[-3] << 8 | end[-2] << 16 | (u32)end[-1] << 24);
	return ends;
}

/* Returns the sum of a block, from its crc32c() with DSTB_SUM_SEED, minus its dstb_sum_ends(). */
static inline u32 dstb_sum_from_crc(u32 crc)
{
	return ~crc & DSTB_SUM_MASK ?: 1;
}

u32 dstb_sum_of(const void *block);
void dstb_sums_encode(struct dst_disk_sums *disk, const struct dstb_sums_owner *owner,
		      struct dstb_stamp stamp);
struct dstb_stamp dstb_sums_decode(void *sector, const struct dstb_sums_owner *owner);

#endif /* _DSTB_FORMAT_SUMS_H */
