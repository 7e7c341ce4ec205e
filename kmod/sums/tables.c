// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the holders of a page, and its place on their disks. Process context.
 */
#include "sums/tables.h"

/* Returns the sectors of a page that the table of a holder in service can vouch for. */
u8 dstb_table_current_sectors(const struct dstb_sums_page *page, const struct dstb_node *node)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u32 shift = dstb_geometry_region_shift(geo), len = dstb_page_sectors(page->sums), at;
	u8 sectors = 0;

	/* A shard counts in the stripes that it has not missed, and the others get new sums. */
	for (at = 0; at < len; at += DSTB_GRANULE)
		if (dstb_has_parity(geo) ||
		    dstb_node_has_region(node, (page->address + at) >> shift))
			sectors |= dstb_page_mask(page, page->address + at, DSTB_GRANULE);
	return sectors;
}

/* Returns where a node has the page for a sector of a data area of @size; 0 if it has no room. */
u64 dstb_table_sector(const struct dstb_node *node, u64 size, u64 data_sector)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u64 offset = data_sector - geo->data_offset;

	if (offset >> geo->shift >= dstb_geometry_slots(geo, size) ||
	    READ_ONCE(node->ep->disk.size) < dstb_geometry_disk_sectors(geo, size))
		return 0;
	return dstb_geometry_sums_sector(geo, size, offset);
}

/* Returns where a holder has the first block of a page. */
u64 dstb_table_data_sector(const struct dstb_sums_page *page, const struct dstb_table *table)
{
	const struct dstb_geometry *geo = &table->node->set->map.geo;

	return dstb_slot_sector(geo, table->slot) +
	       (page->address & (dstb_extent_sectors(geo, 1) - 1));
}

static bool has_node(const struct dstb_tables *tables, const struct dstb_node *node)
{
	u32 i;

	for (i = 0; i < tables->nr; i++)
		if (tables->all[i].node == node)
			return true;
	return false;
}

static bool gets_writes(const struct dstb_sums_page *page, const struct dstb_node *node)
{
	u32 shift = dstb_geometry_region_shift(&node->set->map.geo), at;

	for (at = 0; at < dstb_page_sectors(page->sums); at += DSTB_GRANULE)
		if (dstb_node_gets_writes(node, (page->address + at) >> shift))
			return true;
	return false;
}

static void add_holders(struct dstb_tables *tables, const struct dstb_extent *entry, bool are_new,
			bool stores)
{
	const struct dstb_sums_page *page = tables->page;
	struct dstb_node_set *set = page->sums->set;
	bool has_parity = dstb_has_parity(&set->map.geo);
	struct dstb_node *node;
	u32 i;

	for (i = 0; i < entry->nr && tables->nr < ARRAY_SIZE(tables->all); i++) {
		node = set->nodes[dstb_slot_node(entry->slots[i])];
		if ((has_parity && entry->shards[i] != page->shard) || has_node(tables, node))
			continue;
		if (!gets_writes(page, node)) {
			if (stores)
				WRITE_ONCE(node->sums.was_skipped, true);
			continue;
		}
		/* If no holder has a shard, the move that rebuilds it has the only table. */
		tables->all[tables->nr] = (struct dstb_table) {
			.node = node, .slot = entry->slots[i], .gen = dstb_node_gen(node),
			.current_sectors = !are_new || (has_parity && !tables->nr) ?
					   dstb_table_current_sectors(page, node) : 0,
			.is_new = are_new,
		};
		tables->nr++;
	}
}

/* Finds the holders that get the writes to a page. With @stores, the others will miss it. */
void dstb_tables_find(struct dstb_tables *tables, struct dstb_sums_page *page, bool stores)
{
	struct dstb_node_set *set = page->sums->set;
	u32 extent = page->address >> set->map.geo.shift;
	const struct dstb_sums_move *move;
	struct dstb_extent entry;

	tables->page = page;
	tables->reads = true;
	tables->err = 0;
	tables->nr = 0;
	guard(spinlock_irq)(&set->lock);
	/* The volume may have shrunk. */
	if (extent >= set->map.geo.nr_extents)
		return;
	dstb_map_get(&set->map, extent, &entry);
	add_holders(tables, &entry, false, stores);
	list_for_each_entry(move, &page->sums->moves, list)
		if (move->extent == extent)
			add_holders(tables, move->to, true, stores);
}

/*
 * Describes the I/O for one of the DSTB_PLACES(). It has no node if there is no such place. A cache
 * that loses the page loses no data: its holder then returns with stale regions.
 */
struct dstb_meta_io dstb_tables_io(const struct dstb_tables *tables, u32 place, enum req_op op,
				   void *buf)
{
	struct dstb_meta_io mio = {
		.op = op, .unmapped = true, .nr_sectors = DST_DISK_SUMS_PAGE, .buf = buf,
	};
	const struct dstb_table *table = &tables->all[place / 2];

	if (place >= DSTB_PLACES(tables))
		return mio;
	mio.sector = dstb_table_sector(table->node,
				       place % 2 ? READ_ONCE(table->node->sums.other_size) :
						   table->node->data_sectors,
				       dstb_table_data_sector(tables->page, table));
	mio.node = mio.sector ? table->node : NULL;
	return mio;
}

struct dstb_sums_owner dstb_page_owner(const struct dstb_sums_page *page, u32 sector)
{
	return (struct dstb_sums_owner) {
		page->sums->state.salt, page->address + sector * DSTB_SECTOR_SPAN, page->shard,
	};
}
