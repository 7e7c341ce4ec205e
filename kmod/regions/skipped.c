// SPDX-License-Identifier: GPL-2.0
/*
 * With parity, remembers the shards that writes have skipped. A node that returns lacks whole
 * regions, but has missed only some stripes there. If a bad sector keeps the resync from rebuilding
 * another stripe, the node's own shard saves it.
 *
 * The memory is a Bloom filter with one hash. So it may call a current shard skipped, but never the
 * reverse. It knows only the writes of this primary. All functions run in any context.
 */
#include <linux/hash.h>

#include "regions/regions.h"

#define WHOLE_PIECE	DST_DISK_MAX_SHARDS	/* in place of a shard */

static u32 bit_of(u64 address, u32 shard)
{
	return hash_64(address / DST_DISK_STRIPE * (WHOLE_PIECE + 1) + shard, DSTB_SKIPPED_SHIFT);
}

/* Notes that a write to a stripe, which counts in its region, ends without a holder of @shard. */
void dstb_skipped_add(struct dstb_write_intent *wi, u64 address, u32 shard)
{
	if (address >= dstb_journal_sectors(&wi->set->map.geo))
		set_bit(bit_of(address, shard), wi->skipped);
}

/* Likewise for the zeroes of a first write to the piece at @address. Needs the lock of the set. */
void dstb_skipped_add_piece(struct dstb_write_intent *wi, u64 address)
{
	struct dstb_extent entry;
	u32 i;

	if (!wi->skipped)
		return;
	dstb_map_get(&wi->set->map, address >> wi->set->map.geo.shift, &entry);
	for (i = 0; i < entry.nr; i++)
		if (!dstb_node_in_sync(wi->set->nodes[dstb_slot_node(entry.slots[i])]))
			set_bit(bit_of(address, WHOLE_PIECE), wi->skipped);
}

/* Returns true if a holder has missed no write to its shard of a stripe, as far as DST can know. */
bool dstb_shard_is_untouched(const struct dstb_write_intent *wi, const struct dstb_node *node,
			     u64 address, u32 shard)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;

	return !READ_ONCE(node->sync.untracked) && !READ_ONCE(node->sync.blank) &&
	       address >= dstb_journal_sectors(geo) &&
	       !test_bit(bit_of(address, shard), wi->skipped) &&
	       !test_bit(bit_of(round_down(address, dstb_pieces_sectors(geo, 1)), WHOLE_PIECE),
			 wi->skipped);
}

/* Notes that a node is in sync again. With the last one, all is forgotten. Needs the set's lock. */
void dstb_skipped_node_synced(struct dstb_write_intent *wi, struct dstb_node *node)
{
	u32 i;

	WRITE_ONCE(node->sync.untracked, false);
	for (i = 0; i < wi->set->nr_data; i++)
		if (wi->set->map.used[i] && !dstb_node_in_sync(wi->set->nodes[i]))
			return;
	if (wi->skipped)
		bitmap_zero(wi->skipped, BIT(DSTB_SKIPPED_SHIFT));
}
