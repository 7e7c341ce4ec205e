// SPDX-License-Identifier: GPL-2.0
/*
 * The arithmetic of pieces.h.
 */
#include "regions/pieces.h"

#define MIN_SHIFT	3U	/* a piece has at least 4 KiB */
#define NUMBER_BITS	12U	/* and a region at most so many bits in the number of a piece */
#define ROW		16U	/* pieces that differ only in their first digit */
#define WHOLE_ROWS	0xffff00000000ffffULL

static u32 piece_shift(u32 region_shift)
{
	return region_shift > MIN_SHIFT + NUMBER_BITS ? region_shift - NUMBER_BITS : MIN_SHIFT;
}

static u32 piece_at(u32 region_shift, u64 address)
{
	return (address & ((1ULL << region_shift) - 1)) >> piece_shift(region_shift);
}

static u64 bits_of(u32 piece)
{
	u32 low = piece % ROW, middle = piece / ROW % ROW, high = piece / ROW / ROW;

	return 1ULL << low | 1ULL << (16 + middle) | 1ULL << (32 + high) |
	       1ULL << (48 + (low ^ middle ^ high));
}

static bool has(u64 pieces, u32 piece)
{
	return !(bits_of(piece) & ~pieces);
}

/* Returns the bits for a write of one sector or more, which lies in one region. */
u64 dstb_pieces_of(u32 region_shift, u64 address, u32 nr_sectors)
{
	u32 piece = piece_at(region_shift, address);
	u32 end = piece_at(region_shift, address + nr_sectors - 1) + 1;
	u64 pieces = 0;
	bool row;

	for (; piece < end; piece += row ? ROW : 1) {
		row = !(piece % ROW) && end - piece >= ROW;
		pieces |= bits_of(piece) | (row ? WHOLE_ROWS : 0);
	}
	return pieces;
}

static u64 count_values(u64 pieces, u32 digit)
{
	u32 bits = pieces >> ROW * digit & 0xffff, nr;

	if (bits == 0xffff)
		return ROW;
	for (nr = 0; bits; bits &= bits - 1)
		nr++;
	return nr;
}

/* Returns how many sectors @pieces can have at most. */
u64 dstb_pieces_sectors(u32 region_shift, u64 pieces)
{
	u64 nr = count_values(pieces, 0) * count_values(pieces, 1) * count_values(pieces, 2);

	nr <<= piece_shift(region_shift);
	return nr >> region_shift ? 1ULL << region_shift : nr;
}

/*
 * Returns the pieces that a resync copies. If none is known, that is all of them. Many single
 * pieces would take longer than their rows.
 */
u64 dstb_pieces_to_copy(u32 region_shift, u64 pieces)
{
	if (!pieces)
		return DSTB_ALL_PIECES;
	if (dstb_pieces_sectors(region_shift, pieces) > (1ULL << region_shift) / 4)
		return pieces | WHOLE_ROWS;
	return pieces;
}

/* Returns how many of some sectors in one region are alike. Sets @skip if @pieces lacks them. */
u32 dstb_pieces_measure(u32 region_shift, u64 pieces, u64 address, u32 nr_sectors, bool *skip)
{
	u32 shift = piece_shift(region_shift), first = piece_at(region_shift, address);
	u32 last = piece_at(region_shift, address + nr_sectors - 1), piece = first + 1;

	*skip = !has(pieces, first);
	if (pieces == DSTB_ALL_PIECES)
		return nr_sectors;
	while (piece <= last && has(pieces, piece) != *skip)
		piece++;
	if (piece > last)
		return nr_sectors;
	return (((address >> shift) + piece - first) << shift) - address;
}
