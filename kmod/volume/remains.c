// SPDX-License-Identifier: GPL-2.0
/*
 * Tells a rescue what the stale copies of a volume really have, by their inventories. The functions
 * need the lock of the node set, unless the volume is being assembled.
 */
#include "members/inventory.h"
#include "volume/volume.h"

static u32 find_pieces(const struct dstb_remains *remains, u32 i, u32 extent)
{
	const struct dstb_survey *survey = container_of(remains, struct dstb_survey, remains);

	return dstb_inventory_pieces(survey->vol->set.nodes[i], extent);
}

static u32 count_extents(const struct dstb_remains *remains, const struct dstb_node_sync *sync)
{
	u32 nr = 0, i;

	for (i = 0; sync->inventory && i < sync->inventory->nr; i++) {
		nr += !!READ_ONCE(sync->inventory->pieces[i]);
		if (remains->pause)
			remains->pause(remains, i);
	}
	return nr;
}

/* Fills in what the superblock @super and the inventories say about the nodes of @vol. */
void dstb_survey_begin(struct dstb_survey *survey, struct dstb_volume *vol,
		       const struct dstb_super *super)
{
	const struct dstb_node_sync *sync;
	u32 i;

	survey->vol = vol;
	survey->remains.pieces = find_pieces;
	for (i = 0; i < vol->set.nr_data; i++) {
		sync = &vol->set.nodes[i]->sync;
		survey->remains.outdated[i] = READ_ONCE(super->nodes[i].outdated);
		/* What a damaged inventory does not list is lost, as on a new disk. */
		if (READ_ONCE(sync->blank) || (sync->inventory && sync->inventory->damaged))
			survey->remains.blank[i] = 1 + count_extents(&survey->remains, sync);
		else
			survey->remains.blank[i] = 0;
	}
}

/* Without room in the list, the whole extent fails until the operator has seen it. */
static void keep_lost(struct dstb_node_set *set, struct dstb_lost *lost, u32 extent,
		      const struct dstb_super_lost *theirs)
{
	u64 sectors = theirs->sectors;
	struct dstb_keepers keepers = {};
	struct dstb_extent entry;
	u32 i;

	for (i = 0; i < DST_DISK_LOST_SECTORS; i++)
		if (dstb_lost_has(lost, theirs->first + i, 1))
			sectors &= ~BIT_ULL(i);
	dstb_map_get(&set->map, extent, &entry);
	for (i = 0; i < entry.nr; i++)
		keepers.all[keepers.nr++] =
			dstb_keeper(dstb_node_id(set->nodes[dstb_slot_node(entry.slots[i])]),
				    DST_DISK_KEPT_NOTHING);
	if (dstb_lost_add(lost, theirs->first, sectors, &keepers, set->nr_nodes))
		return;
	entry.flags |= DST_DISK_EXTENT_LOST;
	dstb_map_set(&set->map, extent, &entry);
}

/* Returns true if an extent falls back on @node, which does not have the sectors at @address. */
static bool is_lost_again(const struct dstb_survey *survey, const struct dstb_node *node,
			  u64 address)
{
	const struct dstb_node_set *set = &survey->vol->set;
	u32 extent = address >> set->map.geo.shift;

	return address < dstb_address_end(&set->map.geo) &&
	       dstb_core_fallback(set->core, &survey->remains, extent) == node->index &&
	       dstb_inventory_pieces(node, extent) & BIT(dstb_piece_of(&set->map.geo, address)) &&
	       !dstb_inventory_is_current(node, address);
}

/* Adds the lost sectors of the stale copies to the volume's list, before dstb_core_rescue(). */
void dstb_survey_keep_lost(const struct dstb_survey *survey, struct dstb_lost *lost)
{
	struct dstb_node_set *set = &survey->vol->set;
	const struct dstb_inventory *inventory;
	u32 i, k;

	for (i = 0; i < set->nr_data; i++) {
		inventory = set->nodes[i]->sync.inventory;
		for (k = 0; inventory && k < inventory->nr_lost; k++)
			if (is_lost_again(survey, set->nodes[i], inventory->lost[k].first))
				keep_lost(set, lost, inventory->lost[k].first >> set->map.geo.shift,
					  &inventory->lost[k]);
	}
}
