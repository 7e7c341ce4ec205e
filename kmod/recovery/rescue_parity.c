// SPDX-License-Identifier: GPL-2.0
/*
 * What the extents of a volume with parity keep in a rescue (rescue.c).
 *
 * Each current shard stays. A stripe with fewer than k of them loses its missing blocks, and its
 * extent is flagged. The resync or the healing then gives these blocks markers (resync/rebuild.c).
 *
 * Without the journal, each extent with a dirty region may have torn rows. Its shards of data
 * are still right, but it loses its parity.
 */
#include "recovery/core.h"
#include "recovery/missed_stripes.h"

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

/* What a replay can get from the journal. */
enum journal_state {
	JOURNAL_WHOLE,
	JOURNAL_HEADERS,	/* only the headers, which each shard has: they name torn rows */
	JOURNAL_LOST,
};

static enum journal_state inspect_journal(const struct dstb_core *core,
					  const struct dstb_stale_copies *stale)
{
	enum journal_state state = JOURNAL_WHOLE;
	struct dstb_extent entry;
	u32 extent;

	for (extent = 0; extent < dstb_journal_extents(&core->map->geo); extent++) {
		dstb_map_get(core->map, extent, &entry);
		if (entry.written && !find_in_sync(core, &entry))
			return JOURNAL_LOST;
		if (entry.written && !dstb_core_copies(core, &entry, find_in_sync(core, &entry)))
			state = JOURNAL_HEADERS;
	}
	return stale->replay == DSTB_REPLAY_FAILED ? JOURNAL_LOST : state;
}

/* Drops the holders whose shards may be stale or torn, unless they get a full resync anyway. */
static void drop_holders(const struct dstb_core *core, struct dstb_extent *entry,
			 enum journal_state journal)
{
	const struct dstb_extent from = *entry;
	u32 in_sync = find_in_sync(core, &from), taken = 0, rivals, k;
	const struct dstb_member *m;

	for (k = 0, entry->nr = 0; k < from.nr; k++) {
		m = &core->members[dstb_slot_node(from.slots[k])];
		if (m->link && m->data_risk != DSTB_DATA_RISK_INVALID) {
			/* Only a holder in sync is sure to know what the others have missed. */
			if (!in_sync)
				continue;
			if (journal == JOURNAL_LOST && from.shards[k] >= core->map->geo.data)
				continue;
			/* In a torn row, two holders of one shard may differ. */
			rivals = dstb_extent_shards(&core->map->geo, &from,
						    in_sync & 1U << k ? taken : taken | in_sync);
			if (journal != JOURNAL_WHOLE && rivals & 1U << from.shards[k])
				continue;
			taken |= 1U << k;
		}
		dstb_extent_add(entry, from.slots[k], from.shards[k]);
	}
}

/* Returns the current shards of @run sectors from @at on. @dirty comes from the bitmap. */
static u32 current_shards(const struct dstb_core *core, const struct dstb_stale_copies *stale,
			  const struct dstb_extent *entry, bool dirty, u64 at, u32 *run)
{
	u32 in_span = dstb_stripes_missed_span(stale->stripes, &core->map->geo, at);
	u32 in_stripe = dstb_stripes_missed(stale->stripes, &core->map->geo, at, run);
	u32 holders = find_in_sync(core, entry), i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (core->members[i].link && core->members[i].data_risk != DSTB_DATA_RISK_INVALID &&
		    !(dirty && (stale->blank[i] ? in_span : in_stripe) & 1U << entry->shards[k]))
			holders |= 1U << k;
	}
	return dstb_extent_shards(&core->map->geo, entry, holders);
}

/* Returns the sectors of the volume that an extent can neither read nor rebuild. */
static u64 count_lost(const struct dstb_core *core, const struct dstb_stale_copies *stale,
		      u32 extent, const struct dstb_extent *entry)
{
	const struct dstb_geometry *geo = &core->map->geo;
	u32 clean = stale->unmarked(stale, extent), subextent, shards, run;
	u64 at = dstb_extent_sectors(geo, extent), lost = 0;

	for (; at < dstb_extent_sectors(geo, extent + 1); at += run) {
		subextent = dstb_subextent_of(geo, at);
		shards = current_shards(core, stale, entry, !(clean & 1U << subextent), at, &run);
		if (run > dstb_subextent_address(geo, extent, subextent + 1) - at)
			run = dstb_subextent_address(geo, extent, subextent + 1) - at;
		if (entry->written & 1U << subextent && dstb_count_subextents(shards) < geo->data)
			lost += (u64)run * dstb_count_subextents(~shards & ((1U << geo->data) - 1));
	}
	return lost;
}

/**
 * dstb_shards_rescue() - the part of a rescue that deals with the extents
 * @core:	the core
 * @map:	core->map, which is changed; NULL for a forecast
 * @stale:	what the outdated holders have
 * @cost:	zeroed; gets the cost
 */
void dstb_shards_rescue(const struct dstb_core *core, struct dstb_map *map,
			const struct dstb_stale_copies *stale, struct dstb_rescue_cost *cost)
{
	enum journal_state journal = inspect_journal(core, stale);
	const struct dstb_geometry *geo = &core->map->geo;
	struct dstb_extent entry;
	u32 extent;
	bool torn;
	u64 lost;

	cost->journal = journal == JOURNAL_LOST;
	for (extent = dstb_journal_extents(geo); extent < geo->nr_extents; extent++) {
		dstb_map_get(core->map, extent, &entry);
		if (!entry.written)
			continue;
		torn = stale->replay && entry.written & ~stale->unmarked(stale, extent);
		cost->torn |= torn && journal == JOURNAL_HEADERS;
		drop_holders(core, &entry, torn ? journal : JOURNAL_WHOLE);
		lost = dstb_core_copies(core, &entry, find_in_sync(core, &entry)) ? 0 :
		       count_lost(core, stale, extent, &entry);
		cost->lost += !!lost;
		cost->sectors += lost;
		entry.flags |= lost ? DST_DISK_EXTENT_LOST | DST_DISK_EXTENT_MARKERS : 0;
		if (map)
			dstb_map_set(map, extent, &entry);
	}
}
