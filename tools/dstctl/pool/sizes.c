// SPDX-License-Identifier: GPL-2.0
/*
 * Computes how large the LV of a node has to be.
 */
#include <sys/param.h>

#include "pool/pool.h"

#define USUAL_WEIGHT	100

/* Returns the bytes of a disk for @size bytes of a volume and their checksums; 0 for a witness. */
uint64_t disk_size_for(uint64_t size, uint64_t data_offset, uint64_t extent_size)
{
	uint64_t unit = extent_size ?: MIB, spare;
	const struct dstb_geometry geo = {
		.data_offset = (u32)(data_offset >> 9), .shift = (u8)__builtin_ctzll(unit >> 9),
	};

	size = round_up(size, unit);
	spare = round_up(dstb_geometry_sums_sectors(&geo, size >> 9) << 9, MIB);
	size += data_offset + (DST_DISK_TAIL_SECTORS << 9);
	/* A large volume leaves a thousandth of a disk unused: see dstb_node_safe_capacity(). */
	if (geo.data_offset != DST_DISK_META_SECTORS)
		spare = MAX(spare, (size / 999 / MIB + 1) * MIB);
	return size + spare;
}

/*
 * Returns the bytes that each of some equal nodes needs, of the @whole that a holder of all extents
 * would need. This inverts spread_layout() in bpf/spread.bpf.c: with room to heal, one node fewer
 * must hold all in 7/8 of its slots. The margin is for the rounding there.
 */
static uint64_t share_of(uint64_t whole, uint64_t extent_size, const struct spreading *s)
{
	uint64_t extents = howmany(whole, extent_size), share;

	if (!s || !s->holders || s->nodes <= s->holders)
		return whole;
	share = s->spare ? howmany(extents * s->holders * 8, (s->nodes - 1) * 7) :
			   howmany(extents * s->holders, s->nodes);
	return MIN(whole, (share + share / 64 + 2) * extent_size);
}

/* Like disk_size_for(), for a new volume with @data shards or 0. @max_size and @s may be 0. */
uint64_t new_disk_size(uint64_t size, uint64_t max_size, uint8_t data, bool witness,
		       const struct spreading *s)
{
	struct dstb_geometry geo = { .columns = 1, .data = data };

	dstb_geometry_choose(&geo, dstb_geometry_pad_limit(&geo, max_size >> 9) ?:
				   dstb_geometry_default_limit(size >> 9));
	size = dstb_extent_sectors(&geo, dstb_geometry_extents(&geo, size >> 9)) << 9;
	return disk_size_for(witness ? 0 : share_of(size, 512ULL << geo.shift, s),
			     (uint64_t)geo.data_offset << 9, 512ULL << geo.shift);
}

/* Returns the bytes of slots that each node needs, if a volume has this @size and @more nodes. */
uint64_t slots_for(const json_t *volume, uint64_t size, int more)
{
	const json_t *spare = json_object_get(json_object_get(volume, "params"), "spare"), *node;
	struct spreading s = { .spare = !spare || json_integer_value(spare) };
	size_t i;

	s.holders = json_is(volume, "policy", "spread") ? json_number(volume, "copies") : 0;
	for_each_node(volume, i, node) {
		s.nodes += !json_flag(node, "witness") && !json_flag(node, "leaving");
		/* Zones and weights make the shares unequal. */
		if (!json_flag(node, "witness") &&
		    (json_number(node, "zone") || json_number(node, "weight") != USUAL_WEIGHT))
			s.holders = 0;
	}
	s.nodes += (uint64_t)more;
	return share_of(node_share(volume, size), json_number(volume, "extent_size") ?: MIB, &s);
}
