// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy size: says what a mirror would need in pools. This needs no module and no pool.
 */
#include <sys/param.h>

#include "cmd/pooled.h"
#include "show/votes.h"

#define MAX_SIZE	((1ULL << 62) - 1)

/* @max_size is 0 for the default in a large pool. */
static uint64_t lv_size(uint64_t size, uint64_t max_size, bool witness)
{
	return new_disk_size(size, max_size ?: limit_for_pools(size, UINT64_MAX), 0, witness, NULL);
}

/* Returns the size of the largest volume whose copy fits into @room, in whole MiB; or 0. */
static uint64_t largest_volume(uint64_t room, uint64_t max_size)
{
	uint64_t fits = 0, too_large = MIN(room, max_size ?: room) / MIB + 1, middle;

	while (too_large - fits > 1) {
		middle = (fits + too_large) / 2;
		if (lv_size(middle * MIB, max_size, false) <= room)
			fits = middle;
		else
			too_large = middle;
	}
	return fits * MIB;
}

int copy_show_size(struct context *ctx)
{
	uint64_t size = 0, room = 0, max_size = 0, copies = 2, copy, witness;
	int witnesses;

	if (!option(ctx, "size") == !option(ctx, "room"))
		return usage_error(ctx, "give either --size or --room");
	if (!option_size(ctx, "size", &size) || !option_bytes(ctx, "room", false, &room) ||
	    !option_size(ctx, "max-size", &max_size) ||
	    !option_number(ctx, "copies", 1, MAX_COPIES, &copies))
		return EXIT_USAGE;
	if (MAX(size, room) > MAX_SIZE)
		return usage_error(ctx, "--%s must be less than 4E", size ? "size" : "room");
	if (max_size && size > max_size)
		return usage_error(ctx, "--size is larger than --max-size");
	size = size ?: largest_volume(room, max_size);
	copy = lv_size(size, max_size, false);
	witness = lv_size(size, max_size, true);
	witnesses = witnesses_for((int)copies, (int)spare_votes(copies));
	if (ctx->json)
		return print_json(json_pack("{s:o, s:o, s:o, s:i}", "size", number_json(size),
					    "copy_bytes", number_json(copy), "witness_bytes",
					    number_json(witness), "witnesses", witnesses));
	print_field("size", "%s", sized(size));
	print_field("each copy", "%s", sized(copy));
	print_field("each witness", "%s", sized(witness));
	print_field("witnesses", "%d", witnesses);
	return 0;
}
