// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out what a disk holds, from the extent map that it stores.
 */
#include <stdlib.h>

#include "disk/disk.h"

/* Takes the entries of one side out of @area, which has both. Returns false if they are damaged. */
static bool take_side(struct dstb_map *map, const struct dstb_super *super, const u8 *area,
		      u32 side)
{
	const struct dstb_record *record = &super->label.record;
	u32 slots[DST_DISK_MAX_NODES], nr, i;
	size_t all = 0;
	u8 *scratch;
	bool valid;

	for (i = 0; i < dstb_geometry_granules(&map->geo); i++)
		memcpy((u8 *)map->entries + (size_t)i * DSTB_MAP_GRANULE,
		       area + (dstb_geometry_map_sector(side, i) - DST_DISK_MAP_SECTOR) * 512UL,
		       DSTB_MAP_GRANULE);
	if (dstb_map_crc(map) != super->map_crc)
		return false;
	for (nr = 0; nr < record->nr && !dstb_record_is_witness(record, nr); nr++) {
		slots[nr] = dstb_geometry_slots(&map->geo, super->nodes[nr].size);
		all += slots[nr];
	}
	scratch = calloc(all / 8 + 1, 1);
	valid = scratch && !dstb_map_decode(map, slots, nr, scratch);
	free(scratch);
	return valid;
}

static void fill_holdings(const struct dstb_map *map, const struct dstb_super *super,
			  struct holdings *holdings)
{
	const struct dstb_record *record = &super->label.record;
	bool others[DST_DISK_MAX_NODES];
	u32 i;

	for (i = 0; i < record->nr; i++)
		others[i] = i != super->index && dstb_record_in_sync(record, i);
	holdings->known = true;
	holdings->contiguous = dstb_map_is_contiguous(map, super->index);
	holdings->alone = !dstb_map_covers(map, others, record->nr, super->index);
}

/*
 * Reads the map of the disk that has @super. Returns the side that has it, or -1. In both cases the
 * caller frees @map->entries.
 */
int disk_read_map(const char *path, const struct dstb_super *super, struct dstb_map *map)
{
	size_t bytes = (size_t)dstb_geometry_granules(&super->geo) * DSTB_MAP_GRANULE;
	u8 *area = aligned_alloc(4096, 2 * bytes);
	int side = -1;

	*map = (struct dstb_map) { .geo = super->geo, .entries = malloc(bytes) };
	if (map->entries && area && disk_read(path, area, 2 * bytes, DST_DISK_MAP_SECTOR * 512L)) {
		if (take_side(map, super, area, super->map_side))
			side = (int)super->map_side;
		else if (take_side(map, super, area, !super->map_side))
			side = !super->map_side;
	}
	free(area);
	return side;
}

struct holdings disk_read_holdings(const char *path, const struct dstb_super *super)
{
	struct holdings holdings = { 0 };
	struct dstb_map map;

	if (disk_read_map(path, super, &map) >= 0)
		fill_holdings(&map, super, &holdings);
	free(map.entries);
	return holdings;
}
