// SPDX-License-Identifier: GPL-2.0
/*
 * What the extents of a volume with parity keep in a rescue (rescue.c).
 *
 * Each current shard stays. A row with fewer than k of them loses its missing blocks, and its
 * extent is flagged. The resync or the healing then gives these blocks markers (resync/rebuild.c).
 *
 * Without the journal, each extent with a dirty region may have torn stripes. Its shards of data
 * are still right, but it loses its parity.
 */
#include "recovery/core.h"
#include "recovery/missed_rows.h"

static u32 find_in_sync(const struct dstb_core *core, const struct dstb_extent *entry)
{
	const struct dstb_member *m;
	u32 holders = 0, k;

	for (k = 0; k < entry->nr; k++) {
		m = &core->members[dstb_slot_node(entry->slots[k])];
		holders |= (m->link && m->data == DSTB_DATA_IN_SYNC) << k;
	}
	return holders;
}

/* Each shard has the headers of the journal, so one is enough to name the torn stripes. */
static bool loses_journal(const struct dstb_core *core, const struct dstb_remains *remains)
{
	struct dstb_extent entry;
	u32 extent;

	for (extent = 0; extent < dstb_journal_extents(&core->map->geo); extent++) {
		dstb_map_get(core->map, extent, &entry);
		if (entry.written && !find_in_sync(core, &entry))
			return true;
	}
	return remains->replay == DSTB_REPLAY_FAILED;
}

/* Drops the holders whose shards DST can't vouch for, unless they get a full resync anyway. */
static void drop_holders(const struct dstb_core *core, struct dstb_extent *entry, bool torn)
{
	const struct dstb_extent from = *entry;
	u32 in_sync = find_in_sync(core, &from), taken = 0, rivals, k;
	const struct dstb_member *m;

	for (k = 0, entry->nr = 0; k < from.nr; k++) {
		m = &core->members[dstb_slot_node(from.slots[k])];
		if (m->link && m->doubt != DSTB_DOUBT_INVALID) {
			/* Only a holder in sync is sure to know what the others have missed. */
			if (!in_sync)
				continue;
			if (torn && from.shards[k] >= core->map->geo.data)
				continue;
			/* In a torn stripe, two holders of one shard may differ. */
			rivals = dstb_extent_shards(&core->map->geo, &from,
						    in_sync & 1U << k ? taken : taken | in_sync);
			if (torn && rivals & 1U << from.shards[k])
				continue;
			taken |= 1U << k;
		}
		dstb_extent_add(entry, from.slots[k], from.shards[k]);
	}
}

/* Returns the current shards of a row. @missed comes from the table; @dirty from the bitmap. */
static u32 current_shards(const struct dstb_core *core, const struct dstb_remains *remains,
			  const struct dstb_extent *entry, bool dirty, u32 missed)
{
	u32 holders = find_in_sync(core, entry), i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (core->members[i].link && core->members[i].doubt != DSTB_DOUBT_INVALID &&
		    !(dirty && (remains->blank[i] || missed & 1U << entry->shards[k])))
			holders |= 1U << k;
	}
	return dstb_extent_shards(&core->map->geo, entry, holders);
}

/* Returns the sectors of the volume that an extent can neither read nor rebuild. */
static u64 count_lost(const struct dstb_core *core, const struct dstb_remains *remains, u32 extent,
		      const struct dstb_extent *entry)
{
	const struct dstb_geometry *geo = &core->map->geo;
	u32 clean = remains->unmarked(remains, extent), piece, shards, run;
	u64 at = dstb_extent_sectors(geo, extent), lost = 0;

	for (; at < dstb_extent_sectors(geo, extent + 1); at += run) {
		piece = dstb_piece_of(geo, at);
		shards = current_shards(core, remains, entry, !(clean & 1U << piece),
					dstb_rows_missed(remains->rows, geo, at, &run));
		if (run > dstb_piece_address(geo, extent, piece + 1) - at)
			run = dstb_piece_address(geo, extent, piece + 1) - at;
		if (entry->written & 1U << piece && dstb_count_pieces(shards) < geo->data)
			lost += (u64)run * dstb_count_pieces(~shards & ((1U << geo->data) - 1));
	}
	return lost;
}

/**
 * dstb_shards_rescue() - the part of a rescue that deals with the extents
 * @core:	the core
 * @map:	core->map, which is changed; NULL for a forecast
 * @remains:	what the outdated holders have
 * @toll:	zeroed; gets the cost
 */
void dstb_shards_rescue(const struct dstb_core *core, struct dstb_map *map,
			const struct dstb_remains *remains, struct dstb_toll *toll)
{
	const struct dstb_geometry *geo = &core->map->geo;
	struct dstb_extent entry;
	u32 extent;
	u64 lost;

	toll->journal = loses_journal(core, remains);
	for (extent = dstb_journal_extents(geo); extent < geo->nr_extents; extent++) {
		dstb_map_get(core->map, extent, &entry);
		if (!entry.written)
			continue;
		drop_holders(core, &entry, toll->journal && remains->replay &&
			     entry.written & ~remains->unmarked(remains, extent));
		lost = dstb_core_copies(core, &entry, find_in_sync(core, &entry)) ? 0 :
		       count_lost(core, remains, extent, &entry);
		toll->lost += !!lost;
		toll->sectors += lost;
		entry.flags |= lost ? DST_DISK_EXTENT_LOST | DST_DISK_EXTENT_MARKERS : 0;
		if (map)
			dstb_map_set(map, extent, &entry);
	}
}
