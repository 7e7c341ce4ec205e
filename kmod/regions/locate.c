// SPDX-License-Identifier: GPL-2.0
/*
 * Looks regions up in the extent map. The caller holds the extent lock, or keeps the map from
 * changing in another way. Any context.
 */
#include "regions/regions.h"

/* Finds the copies of @nr_sectors from @address on, which lie in one extent. */
void dstb_locate(const struct dstb_map *map, u64 address, u32 nr_sectors,
		 struct dstb_placement *out)
{
	u32 extent = address >> map->geo.shift, i;
	u64 offset = address - dstb_extent_sectors(&map->geo, extent);
	struct dstb_extent entry;

	dstb_map_get(map, extent, &entry);
	out->nr_sectors = nr_sectors;
	out->nr_legs = entry.nr;
	for (i = 0; i < entry.nr; i++) {
		out->legs[i].node = dstb_slot_node(entry.slots[i]);
		out->legs[i].shard = entry.shards[i];
		out->legs[i].sector = dstb_slot_sector(&map->geo, entry.slots[i]) + offset;
	}
}

/*
 * Finds the next sectors of one extent whose copies could differ, as dstb_map_next_written() does.
 * The slots of unwritten subextents may have anything.
 */
u32 dstb_next_to_compare(const struct dstb_map *map, u64 *address, u64 end, u32 most)
{
	struct dstb_extent entry;

	if (*address >= end)
		return 0;
	dstb_map_get(map, *address >> map->geo.shift, &entry);
	return entry.nr > 1 ? dstb_map_next_written(map, address, end, most) : 0;
}

/* Sets the bits of the holders of region @nr in @nodes. It has none after the volume has shrunk. */
void dstb_region_holders(const struct dstb_write_intent *wi, u32 nr, unsigned long *nodes)
{
	struct dstb_extent entry;
	u32 i;

	if (dstb_region_extent(wi, nr) >= wi->set->map.geo.nr_extents)
		return;
	dstb_map_get(&wi->set->map, dstb_region_extent(wi, nr), &entry);
	for (i = 0; i < entry.nr; i++)
		__set_bit(dstb_slot_node(entry.slots[i]), nodes);
}

/* Returns true if a resync of @node would have to copy region @nr. */
bool dstb_region_is_on(const struct dstb_write_intent *wi, u32 nr, const struct dstb_node *node)
{
	u64 address = (u64)nr << wi->shift;

	return dstb_map_next_written(&wi->set->map, &address, address + BIT_ULL(wi->shift), 1) &&
	       dstb_map_holds(&wi->set->map, dstb_region_extent(wi, nr), node->index);
}
