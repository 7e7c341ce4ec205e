// SPDX-License-Identifier: GPL-2.0
/* The extent maps of the checker's world, built with the module's functions. */
#include "model.h"

#define ENTRY_BITS	(2 * DISKS + 2)
#define MOST_ENTRIES	(3 * 81) /* written, unwritten or lost; each member has no slot, 0 or 1 */

static struct layout layouts[1 + MOST_ENTRIES * MOST_ENTRIES];
static u16 ids[BIT(EXTENTS * ENTRY_BITS)], last_id;

struct dstb_extent extent_of(struct entry entry)
{
	struct dstb_extent extent = {
		.written = entry.unwritten ? 0 : PARITY ? ~0U : 1,
		.flags = entry.lost ? DST_DISK_EXTENT_LOST : 0,
	};

	for (u32 i = 0; i < DISKS; i++)
		if (entry.holders & BIT(i))
			dstb_extent_add(&extent, dstb_slot(i, slot_index(entry, i)),
					shard_of(entry, i));
	return extent;
}

static u16 make_layout(const struct entry *entries)
{
	/* If the policy wants only one copy, the core allows the most moves. */
	struct dstb_geometry geo = { .nr_extents = config.extents, .width = DISKS, .copies = 1 };
	struct layout *layout = &layouts[++last_id];

	geo.min_copies = config.min_copies;
	if (PARITY) {
		geo.data = COLUMNS;
		geo.copies = config.shards;
		geo.shift = __builtin_ctz(dstb_journal_sectors(&geo));
	}
	layout->id = last_id;
	dstb_map_init(&layout->map, &geo, layout->encoded);
	for_each_extent() {
		struct dstb_extent extent = extent_of(entries[e]);

		if (!extent.nr)
			broken("an extent has no holder");
		dstb_map_set(&layout->map, e, &extent);
		layout->entries[e] = entries[e];
		layout->extents[e] = extent;
		layout->used |= entries[e].holders;
	}
	return last_id;
}

const struct layout *layout_with(const struct entry *entries)
{
	u32 key = 0;

	for_each_extent()
		key = key << ENTRY_BITS | (entries[e].unwritten + entries[e].lost) << 2 * DISKS |
		      entries[e].upper << DISKS | entries[e].holders;
	/* Maps that differ only in their shards or erasures have the same key. */
	while (PARITY && ids[key] &&
	       memcmp(layouts[ids[key]].entries, entries, EXTENTS * sizeof(*entries)))
		key = (key + 1) % ARRAY_SIZE(ids);
	if (!ids[key])
		ids[key] = make_layout(entries);
	return &layouts[ids[key]];
}

/* Gives the absent members of a core up. */
void layout_rescue(struct dstb_core *core, const struct layout *layout,
		   const struct dstb_stale_copies *stale)
{
	struct entry entries[EXTENTS] = {};
	struct layout copy = *layout;
	struct dstb_extent extent;

	copy.map.entries = copy.encoded;
	core->map = &copy.map;
	dstb_core_rescue(core, &copy.map, stale);
	for_each_extent() {
		dstb_map_get(&copy.map, e, &extent);
		entries[e].unwritten = !extent.written;
		entries[e].lost = dstb_map_has_lost_subextents(&copy.map, e);
		entries[e].erased = layout->entries[e].erased;
		for (u32 k = 0; k < extent.nr; k++) {
			u32 i = dstb_slot_node(extent.slots[k]);

			entries[e].holders |= BIT(i);
			entries[e].upper |= dstb_slot_index(extent.slots[k]) << i;
			entries[e].shards |= extent.shards[k] << 2 * i;
		}
	}
	core->map = &layout_with(entries)->map;
}

const struct layout *layout_by_id(u16 id)
{
	return &layouts[id];
}
