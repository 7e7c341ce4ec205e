// SPDX-License-Identifier: GPL-2.0
/*
 * A sector of the table is as large as its sums in 32 bits each. So both directions work in place.
 */
#include "format/sums.h"

#ifdef __KERNEL__
#include <linux/crc32c.h>
#include <asm/byteorder.h>
#endif

#define SUM_BITS	31

/* Returns the sum of DSTB_SUM_BYTES. */
u32 dstb_sum_of(const void *block)
{
	return dstb_sum_from_crc(crc32c(DSTB_SUM_SEED, block, DSTB_SUM_BYTES) -
				 dstb_sum_ends(0, block, DSTB_SUM_BYTES));
}

static __le32 crc_of(const struct dst_disk_sums *disk, const struct dstb_sums_owner *owner)
{
	const __le64 seed[] = {
		cpu_to_le64(owner->salt), cpu_to_le64(owner->address), cpu_to_le64(owner->shard),
	};

	return cpu_to_le32(~crc32c(crc32c(~0U, seed, sizeof(seed)), disk,
				   offsetof(struct dst_disk_sums, crc)));
}

/* Encodes a sector. @disk has its DST_DISK_SUMS sums as an array of u32. */
void dstb_sums_encode(struct dst_disk_sums *disk, const struct dstb_sums_owner *owner,
		      struct dstb_stamp stamp)
{
	u32 *word = (void *)disk, i, bit, last;

	for (i = DST_DISK_SUM_WORDS; i < DST_DISK_SUMS; i++) {
		last = ((u32 *)(void *)disk)[i];
		for (bit = 0; bit < SUM_BITS; bit++, word++, last >>= 1)
			*(__le32 *)word = cpu_to_le32(*word | last << SUM_BITS);
	}
	disk->stamp = dstb_stamp_encode(stamp);
	disk->crc = crc_of(disk, owner);
}

/* Turns a @sector into an array of its sums, and returns its stamp. Without one, it is invalid. */
struct dstb_stamp dstb_sums_decode(void *sector, const struct dstb_sums_owner *owner)
{
	const struct dst_disk_sums *disk = sector;
	struct dstb_stamp stamp = dstb_stamp_decode(disk->stamp);
	u32 *word = sector, i, bit, last;

	if (disk->crc != crc_of(disk, owner))
		return (struct dstb_stamp) {};
	for (i = DST_DISK_SUM_WORDS; i < DST_DISK_SUMS; i++) {
		for (bit = 0, last = 0; bit < SUM_BITS; bit++, word++) {
			last |= le32_to_cpu(*(__le32 *)word) >> SUM_BITS << bit;
			*word = le32_to_cpu(*(__le32 *)word) & DSTB_SUM_MASK;
		}
		((u32 *)sector)[i] = last;
	}
	return stamp;
}
