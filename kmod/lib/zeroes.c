// SPDX-License-Identifier: GPL-2.0
/*
 * All emulated writes of zeroes share one list of pages, as clones of a bio do. So they need no
 * memory.
 */
#include "lib/zeroes.h"

static struct bio_vec zero_vecs[(DSTB_MAX_ZEROES << SECTOR_SHIFT) / PAGE_SIZE];

/**
 * dstb_zeroes_emulate() - turn a WRITE_ZEROES into a write of the zero page
 * @bio:	of at most DSTB_MAX_ZEROES, not submitted yet. It owns no vectors
 *
 * Context: any.
 */
void dstb_zeroes_emulate(struct bio *bio)
{
	bio->bi_opf = REQ_OP_WRITE | (bio->bi_opf & ~(REQ_OP_MASK | REQ_NOUNMAP));
	bio->bi_io_vec = zero_vecs;
	bio->bi_iter = (struct bvec_iter) {
		.bi_sector = bio->bi_iter.bi_sector, .bi_size = bio->bi_iter.bi_size,
	};
	bio_set_flag(bio, BIO_CLONED);
}

/**
 * dstb_zeroes_init() - fill the list of pages
 *
 * Context: the start of the module.
 */
void __init dstb_zeroes_init(void)
{
	u32 i;

	for (i = 0; i < ARRAY_SIZE(zero_vecs); i++)
		bvec_set_page(&zero_vecs[i], ZERO_PAGE(0), PAGE_SIZE, 0);
}
