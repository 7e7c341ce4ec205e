/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The arithmetic of one row. P and Q are those of the kernel's RAID6 (Anvin, "The mathematics of
 * RAID-6", 2004).
 */
#ifndef _DSTB_CODE_H
#define _DSTB_CODE_H

#include <linux/bits.h>

#include "map/map.h"

#define DSTB_ROW_BYTES		(DST_DISK_ROW << 9)	/* of each shard */
#define DSTB_CODE_SCRATCH	(3 * DSTB_ROW_BYTES)

/**
 * struct dstb_codeword - the same bytes of all shards
 * @geo:	the shape of the volume
 * @first:	those of shard 0; aligned to a sector
 * @shard_stride: bytes from there to those of the next shard
 * @bytes:	their length: whole sectors, at most DSTB_ROW_BYTES
 * @scratch:	DSTB_CODE_SCRATCH bytes, aligned likewise
 */
struct dstb_codeword {
	const struct dstb_geometry *geo;
	void *first;
	u32 shard_stride;
	u32 bytes;
	void *scratch;
};

static inline u32 dstb_all_shards(const struct dstb_geometry *geo)
{
	return BIT(geo->copies) - 1;
}

static inline u32 dstb_data_shards(const struct dstb_geometry *geo)
{
	return BIT(geo->data) - 1;
}

static inline u32 dstb_parity_shards(const struct dstb_geometry *geo)
{
	return dstb_all_shards(geo) & ~dstb_data_shards(geo);
}

void dstb_code_complete(const struct dstb_codeword *word, u32 valid);
u32 dstb_code_correct(const struct dstb_codeword *word, u32 read, u32 blamed, u8 *wrong);

#endif /* _DSTB_CODE_H */
