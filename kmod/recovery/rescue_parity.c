// SPDX-License-Identifier: GPL-2.0
/*
 * What the extents of a volume with parity keep in a rescue (rescue.c).
 *
 * An old shard fits no other one, so no data falls back to an old version. But an outdated holder
 * has current shards wherever it has missed nothing. If an extent needs it, it counts as in sync
 * afterwards. The pieces that it has missed are lost then. Other extents drop it instead.
 *
 * Without the journal, each stripe with a bit may be torn. Its shards of data are still right.
 */
#include "recovery/core.h"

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

/* Returns the pieces in which holder @k, which is not in sync, has current shards. */
static u32 current_pieces(const struct dstb_core *core, const struct dstb_remains *remains,
			  u32 extent, const struct dstb_extent *entry, u32 k)
{
	u32 i = dstb_slot_node(entry->slots[k]);

	/* Only a holder in sync is sure to have all bits of the extent. */
	if (!core->members[i].link || core->members[i].doubt == DSTB_DOUBT_INVALID ||
	    !find_in_sync(core, entry))
		return 0;
	return remains->unmarked(remains, extent);
}

/* Returns the written pieces of an extent that have enough shards. @holders gets who has them. */
static u32 gather(const struct dstb_core *core, const struct dstb_remains *remains, u32 extent,
		  const struct dstb_extent *entry, u32 *holders)
{
	u32 kept = entry->written, shards, most, best, its, k;

	*holders = find_in_sync(core, entry);
	while (kept && !dstb_core_copies(core, entry, *holders)) {
		shards = dstb_extent_shards(&core->map->geo, entry, *holders);
		for (k = 0, most = 0, best = 0; k < entry->nr; k++) {
			its = kept & current_pieces(core, remains, extent, entry, k);
			if (shards & 1U << entry->shards[k] ||
			    dstb_count_pieces(its) <= dstb_count_pieces(most))
				continue;
			most = its;
			best = 1U << k;
		}
		kept = most;
		*holders |= best;
	}
	return kept;
}

static bool loses_journal(const struct dstb_core *core, const struct dstb_remains *remains)
{
	struct dstb_extent entry;
	u32 extent, holders;

	for (extent = 0; extent < dstb_journal_extents(&core->map->geo); extent++) {
		dstb_map_get(core->map, extent, &entry);
		if (gather(core, remains, extent, &entry, &holders) != entry.written)
			return true;
	}
	return remains->replay == DSTB_REPLAY_FAILED;
}

/**
 * struct fate - what becomes of an extent
 * @entry:	as it is now
 * @kept:	the pieces that stay written
 * @holders:	a bit for each holder that has them
 * @torn:	the parity of some of them may be wrong
 * @lost:	data of the volume is lost
 */
struct fate {
	struct dstb_extent entry;
	u32 kept;
	u32 holders;
	bool torn;
	bool lost;
};

static void find_fate(const struct dstb_core *core, const struct dstb_remains *remains,
		      bool no_journal, u32 extent, struct fate *f)
{
	const struct dstb_geometry *geo = &core->map->geo;
	bool is_data = extent >= dstb_journal_extents(geo);
	u32 torn = 0;

	dstb_map_get(core->map, extent, &f->entry);
	f->kept = gather(core, remains, extent, &f->entry, &f->holders);
	if (is_data && no_journal && remains->replay)
		torn = ~remains->unmarked(remains, extent);
	if (~dstb_extent_shards(geo, &f->entry, f->holders) & ((1U << geo->data) - 1))
		f->kept &= ~torn;
	f->torn = f->kept & torn;
	f->lost = is_data && f->kept != f->entry.written;
}

/* The part of dstb_core_forecast_rescue() that counts. */
void dstb_shards_forecast_rescue(const struct dstb_core *core, const struct dstb_remains *remains,
				 struct dstb_toll *toll)
{
	struct fate f;
	u32 extent;

	toll->journal = loses_journal(core, remains);
	for (extent = 0; extent < core->map->geo.nr_extents; extent++) {
		find_fate(core, remains, toll->journal, extent, &f);
		toll->lost += f.lost;
		toll->pieces += f.lost ? dstb_count_pieces(f.entry.written & ~f.kept) : 0;
	}
}

/* Healing makes up for the holders that go. The absent ones stay, and need a full resync. */
static bool may_stay(const struct dstb_core *core, const struct dstb_remains *remains,
		     const bool *takes, u32 extent, const struct fate *f, u32 k)
{
	const struct dstb_geometry *geo = &core->map->geo;
	u32 earlier = dstb_extent_shards(geo, &f->entry, f->holders & ((1U << k) - 1));

	if (f->torn && f->entry.shards[k] >= geo->data)
		return false;
	/* In a torn stripe, two holders of one shard may differ. */
	if (f->torn && earlier & 1U << f->entry.shards[k])
		return false;
	return !takes[dstb_slot_node(f->entry.slots[k])] ||
	       !(f->kept & ~current_pieces(core, remains, extent, &f->entry, k));
}

/**
 * dstb_shards_rescue() - the part of dstb_core_rescue() that changes the map
 * @core:	the core
 * @map:	core->map
 * @remains:	what the outdated holders have
 * @takes:	all false. Gets true for the members that must count as in sync from now on
 */
void dstb_shards_rescue(const struct dstb_core *core, struct dstb_map *map,
			const struct dstb_remains *remains, bool *takes)
{
	bool no_journal = loses_journal(core, remains);
	struct dstb_extent to;
	struct fate f;
	u32 extent, k;

	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		find_fate(core, remains, no_journal, extent, &f);
		for (k = 0; f.kept && k < f.entry.nr; k++)
			if (f.holders & ~find_in_sync(core, &f.entry) & 1U << k)
				takes[dstb_slot_node(f.entry.slots[k])] = true;
	}
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		find_fate(core, remains, no_journal, extent, &f);
		to.written = f.kept;
		to.flags = f.kept ? f.entry.flags : f.entry.flags & DST_DISK_EXTENT_LOST;
		to.flags |= f.lost ? DST_DISK_EXTENT_LOST : 0;
		for (k = 0, to.nr = 0; k < f.entry.nr; k++)
			if (may_stay(core, remains, takes, extent, &f, k))
				dstb_extent_add(&to, f.entry.slots[k], f.entry.shards[k]);
		dstb_map_set(map, extent, &to);
	}
}
