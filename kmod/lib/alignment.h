/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Checks a bio against the alignment that its device demands. The block layer leaves that to a
 * driver that takes bios, and from 6.18 on also for the memory of O_DIRECT. A disk would fail the
 * leg, and the volume would blame the disk.
 */
#ifndef _DSTB_ALIGNMENT_H
#define _DSTB_ALIGNMENT_H

#include <linux/blkdev.h>

/* Returns true if each disk can take the place, the length and the memory of @bio. Any context. */
static inline bool dstb_bio_is_aligned(const struct bio *bio)
{
	const struct queue_limits *lim = &bdev_get_queue(bio->bi_bdev)->limits;
	u32 block = lim->logical_block_size - 1, bits = 0, end = 0;
	struct bvec_iter iter = bio->bi_iter;
	struct bio_vec vec;

	if (((u32)iter.bi_sector << SECTOR_SHIFT | iter.bi_size) & block)
		return false;
	if (bio_no_advance_iter(bio))
		return true;
	while (iter.bi_size) {
		vec = mp_bvec_iter_bvec(bio->bi_io_vec, iter);
		/* NVMe splits a request at each gap in memory, but can't split a block. */
		if (unlikely(iter.bi_size & block) &&
		    (end | vec.bv_offset) & lim->virt_boundary_mask)
			return false;
		bits |= vec.bv_offset | vec.bv_len;
		end = vec.bv_offset + vec.bv_len;
		bvec_iter_advance_single(bio->bi_io_vec, &iter, vec.bv_len);
	}
	return !(bits & (lim->dma_alignment | (SECTOR_SIZE - 1)));
}

#endif /* _DSTB_ALIGNMENT_H */
