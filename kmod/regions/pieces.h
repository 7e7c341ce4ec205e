/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Remembers in 64 bits which pieces of a region were written. This is pure code.
 *
 * The number of a piece has three hex digits, and their XOR is a fourth. Each digit has 16 of the
 * bits, and a write sets one for each digit. A piece counts as written if its four bits are set. So
 * the answer is exact for one write, and may have too many pieces after several, but never too few.
 */
#ifndef _DSTB_PIECES_H
#define _DSTB_PIECES_H

#ifdef __KERNEL__
#include <linux/types.h>
#else
#include "lib/user.h"
#endif

#define DSTB_ALL_PIECES	(~0ULL)

u64 dstb_pieces_of(u32 region_shift, u64 address, u32 nr_sectors);
u64 dstb_pieces_to_copy(u32 region_shift, u64 pieces);
u64 dstb_pieces_sectors(u32 region_shift, u64 pieces);
u32 dstb_pieces_measure(u32 region_shift, u64 pieces, u64 address, u32 nr_sectors, bool *skip);

#endif /* _DSTB_PIECES_H */
