// SPDX-License-Identifier: GPL-2.0
/* The extent maps of the checker's world, built with the module's functions. */
#include "model.h"

#define ENTRY_BITS	(2 * DISKS + 1)
#define MOST_ENTRIES	(2 * 3 * 3 * 3 * 3) /* unwritten or not; each member has no slot, 0 or 1 */

static struct layout layouts[1 + MOST_ENTRIES * MOST_ENTRIES];
static u16 ids[BIT(EXTENTS * ENTRY_BITS)], last_id;

struct dstb_extent extent_of(struct entry entry)
{
	struct dstb_extent extent = { .written = !entry.unwritten };

	for (u32 i = 0; i < DISKS; i++)
		if (entry.holders & BIT(i))
			dstb_extent_add(&extent, dstb_slot(i, slot_index(entry, i)));
	return extent;
}

static u16 make_layout(const struct entry *entries)
{
	/* If the policy wants only one copy, the core allows the most moves. */
	struct dstb_geometry geo = { .nr_extents = config.extents, .width = DISKS, .copies = 1 };
	struct layout *layout = &layouts[++last_id];

	layout->id = last_id;
	dstb_map_init(&layout->map, &geo, layout->encoded);
	for_each_extent() {
		struct dstb_extent extent = extent_of(entries[e]);

		if (!extent.nr)
			broken("an extent has no holder");
		dstb_map_set(&layout->map, e, &extent);
		layout->entries[e] = entries[e];
		layout->used |= entries[e].holders;
	}
	return last_id;
}

const struct layout *layout_with(const struct entry *entries)
{
	u32 key = 0;

	for_each_extent()
		key = key << ENTRY_BITS | entries[e].unwritten << 2 * DISKS |
		      entries[e].upper << DISKS | entries[e].holders;
	if (!ids[key])
		ids[key] = make_layout(entries);
	return &layouts[ids[key]];
}

const struct layout *layout_trimmed(const struct layout *layout,
				    const struct dstb_election *election)
{
	struct entry entries[EXTENTS] = {};
	struct layout copy = *layout;
	struct dstb_extent extent;

	copy.map.entries = copy.encoded;
	dstb_elect_trim(election, &copy.map);
	for_each_extent() {
		dstb_map_get(&copy.map, e, &extent);
		entries[e].unwritten = !extent.written;
		for (const u32 *slot = extent.slots; slot < extent.slots + extent.nr; slot++) {
			entries[e].holders |= BIT(dstb_slot_node(*slot));
			entries[e].upper |= dstb_slot_index(*slot) << dstb_slot_node(*slot);
		}
	}
	return layout_with(entries);
}

const struct layout *layout_by_id(u16 id)
{
	return &layouts[id];
}
