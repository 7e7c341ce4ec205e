// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the pieces of a region against a list of its sectors, for each size of regions: a resync
 * gets each written sector, and little more. "selftests/lint units" runs this.
 */
#include <string.h>

#include "property.h"
#include "regions/pieces.h"

#define MIN_SHIFT	11
#define MAX_SHIFT	17
#define BASE		(0x12345ULL << 24)	/* the address of the region */

static bool written[1 << MAX_SHIFT];

/* Walks over the region in steps of any length, as the resync does. Returns what that copies. */
static u32 resync(u32 shift, u64 pieces)
{
	u32 size = 1U << shift, copied = 0, most, len;
	bool skip;

	pieces = dstb_pieces_to_copy(shift, pieces);
	for (u32 at = 0; at < size; at += len) {
		most = below(4) ? size - at : 1 + below(size - at);
		len = dstb_pieces_measure(shift, pieces, BASE + at, most, &skip);
		MUST(len && len <= most);
		MUST(!skip || !memchr(written + at, true, len));
		copied += skip ? 0 : len;
	}
	MUST(copied <= dstb_pieces_sectors(shift, pieces));
	return copied;
}

static u64 write_at(u32 shift, u32 at, u32 len)
{
	memset(written + at, true, len);
	return dstb_pieces_of(shift, BASE + at, len);
}

static void test_any_writes(u32 shift)
{
	u32 size = 1U << shift, at;
	u64 pieces = 0;

	for (int left = 1 + below(1 << below(6)); left; left--) {
		at = below(size);
		pieces |= write_at(shift, at, 1 + below(1 + (size - at - 1) % (1 << below(shift))));
	}
	resync(shift, pieces);
}

/* An aligned write costs what it has, or one piece. */
static void test_one_write(u32 shift)
{
	u32 piece = shift > 15 ? 1 << (shift - 12) : 8, len = 1 << below(shift + 1);
	u64 pieces = write_at(shift, below((1 << shift) / len) * len, len);

	MUST(resync(shift, pieces) == (len > piece ? len : piece));
}

int main(void)
{
	for (seed = 1; seed <= 20000; seed++) {
		u32 shift = MIN_SHIFT + seed % (MAX_SHIFT - MIN_SHIFT + 1);

		srandom(seed);
		memset(written, 0, 1 << shift);
		MUST(resync(shift, 0) == 1U << shift);
		if (seed % 2)
			test_any_writes(shift);
		else
			test_one_write(shift);
	}
	return 0;
}
