// SPDX-License-Identifier: GPL-2.0
/*
 * Tells a rescue what the stale copies of a volume really have, by their inventories. The functions
 * need the lock of the node set, unless the volume is being assembled.
 *
 * A shard is of use only where it is current. So with parity, the bitmap says what a holder has.
 */
#include <linux/vmalloc.h>

#include "members/inventory.h"
#include "volume/volume.h"

static u32 find_pieces(const struct dstb_remains *remains, u32 i, u32 extent)
{
	const struct dstb_survey *survey = container_of(remains, struct dstb_survey, remains);

	return dstb_inventory_pieces(survey->vol->set.nodes[i], extent);
}

static bool has_missed(const struct dstb_survey *survey, u32 i, u32 region)
{
	const struct dstb_node *node = i == DSTB_ANY_NODE ? NULL : survey->vol->set.nodes[i];

	if (!test_bit(region, survey->bits ?: survey->vol->wi.bits))
		return false;
	if (!node || !node->sync.missed)
		return true;
	return test_bit(region, node->sync.missed) &&
	       !(dstb_node_is_ready(node) && dstb_node_has_region(node, region));
}

static u32 find_current(const struct dstb_remains *remains, u32 i, u32 extent)
{
	const struct dstb_survey *survey = container_of(remains, struct dstb_survey, remains);
	const struct dstb_geometry *geo = &survey->vol->set.map.geo;
	u32 shift = dstb_geometry_region_shift(geo), pieces = 0, piece;

	for (piece = 0; piece < fls(dstb_all_pieces(geo)); piece++)
		if (!has_missed(survey, i, dstb_piece_address(geo, extent, piece) >> shift))
			pieces |= BIT(piece);
	return pieces;
}

/* Adds the bitmap of a disk to @bits. A block that it can't read counts as marked. */
static int read_bits(struct dstb_node *node, unsigned long *bits, struct dst_disk_bits *block)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u32 nr = dstb_disk_regions(geo), first, sector, i;
	u64 words[DST_DISK_BITS_WORDS];
	int err = 0;

	for (sector = 0, first = 0; first < nr; sector++, first += DST_DISK_BITS) {
		if (!(sector % DSTB_PART))
			err = dstb_meta_io_disk(node->ep, REQ_OP_READ,
						dstb_geometry_bitmap_sector(geo) + sector,
						DSTB_PART, block);
		if (err == -ENOLINK || err == -ENOMEM)
			return err;
		if (err || !dstb_disk_bits_decode(&block[sector % DSTB_PART], sector, words))
			memset(words, 0xff, sizeof(words));
		for (i = 0; i < min(nr - first, DST_DISK_BITS); i++)
			if (words[i / 64] & BIT_ULL(i % 64))
				__set_bit(first + i, bits);
	}
	return 0;
}

/**
 * dstb_survey_read_bits() - read the bitmaps of a volume with parity that is being assembled
 * @survey:	gets them, until dstb_survey_end()
 * @vol:	the volume. Nothing happens if it has copies
 * @core:	after dstb_core_assemble()
 *
 * Context: process; sleeps.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_survey_read_bits(struct dstb_survey *survey, struct dstb_volume *vol,
			  const struct dstb_core *core)
{
	void *block __free(kfree) = NULL;
	int err;
	u32 i;

	if (!dstb_has_parity(&vol->set.map.geo))
		return 0;
	block = kmalloc(PAGE_SIZE, GFP_KERNEL);
	survey->bits = dstb_bitmap_alloc(dstb_disk_regions(&vol->set.map.geo));
	err = block && survey->bits ? 0 : -ENOMEM;
	for (i = 0; i < vol->set.nr_data && !err; i++)
		if (core->members[i].link && core->members[i].doubt != DSTB_DOUBT_INVALID)
			err = read_bits(vol->set.nodes[i], survey->bits, block);
	if (err)
		dstb_survey_end(survey);
	return err;
}

/* The reverse of dstb_survey_read_bits(). May sleep. */
void dstb_survey_end(struct dstb_survey *survey)
{
	vfree(survey->bits);
	survey->bits = NULL;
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
	if (dstb_has_parity(&vol->set.map.geo)) {
		survey->remains.pieces = find_current;
		if (vol->path.parity)
			survey->remains.replay = dstb_replay_need(vol->path.parity);
		else if (super->journal.id == DST_DISK_JOURNAL_LOST)
			survey->remains.replay = DSTB_REPLAY_FAILED;
		else
			survey->remains.replay = super->journal.id ? DSTB_REPLAY_DUE : 0;
		return;
	}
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
