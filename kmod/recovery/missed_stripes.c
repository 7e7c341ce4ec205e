// SPDX-License-Identifier: GPL-2.0
/*
 * With parity, a table says which stripes each shard has missed. A holder that is not in sync has
 * current shards in all other stripes. docs/dev/parity.md has the rules M1 to M6.
 *
 * A span of 64 stripes has one or two entries. If more shards miss writes there, some share an
 * entry. So the table may call a current shard missed, but never the reverse.
 *
 * A blank disk lacks each span in which an entry names its shard. So it sets no bits for stripes
 * there, which would also count against the other shards of that entry.
 */
#include "recovery/missed_stripes.h"
#include "recovery/record.h"

static u32 first_entry(const struct dstb_geometry *geo, u64 address)
{
	return (u32)(address >> dstb_stripes_span_shift(geo)) * dstb_stripes_ways(geo) %
	       DST_DISK_STRIPES;
}

/* Returns the sectors for which a bit stands. */
static u32 bit_sectors(const struct dstb_geometry *geo)
{
	u32 sectors = (1U << dstb_stripes_span_shift(geo)) / 64;

	return sectors > DST_DISK_CHUNK ? sectors : DST_DISK_CHUNK;
}

static u32 offset_in_span(const struct dstb_geometry *geo, u64 address)
{
	return address & ((1U << dstb_stripes_span_shift(geo)) - 1);
}

/**
 * dstb_stripes_missed() - look a stripe up
 * @table:	the table
 * @geo:	the shape of the volume
 * @address:	in the stripe
 * @run:	gets for how many sectors from @address on the result holds, at least
 *
 * Return: a bit for each shard that has missed a write to the stripe.
 */
u32 dstb_stripes_missed(const struct dst_disk_stripes *table, const struct dstb_geometry *geo,
			u64 address, u32 *run)
{
	const struct dst_disk_stripes *sector = &table[dstb_stripes_sector(geo, address)];
	u32 offset = offset_in_span(geo, address), bit = offset / bit_sectors(geo);
	u32 first = first_entry(geo, address), end = 1U << dstb_stripes_span_shift(geo), shards = 0,
	    i;
	u64 stripes, changes = 0;

	for (i = first; i < first + dstb_stripes_ways(geo); i++) {
		stripes = le64_to_cpu(sector->stripes[i]) >> bit;
		shards |= stripes & 1 ? le16_to_cpu(sector->shards[i]) : 0;
		changes |= stripes & 1 ? ~stripes : stripes;
	}
	if (changes && (bit + __builtin_ctzll(changes)) * bit_sectors(geo) < end)
		end = (bit + __builtin_ctzll(changes)) * bit_sectors(geo);
	*run = end - offset;
	return shards;
}

/* Returns a bit for each shard that a blank disk lacks in the span of @address. */
u32 dstb_stripes_missed_span(const struct dst_disk_stripes *table, const struct dstb_geometry *geo,
			     u64 address)
{
	const __le16 *shards = table[dstb_stripes_sector(geo, address)].shards;
	u32 first = first_entry(geo, address);

	return le16_to_cpu(shards[first] | shards[first + dstb_stripes_ways(geo) - 1]);
}

/* Returns the bits of an entry for @nr_sectors from @address on, which lie in one span. */
static __le64 stripes_of(const struct dstb_geometry *geo, u64 address, u32 nr_sectors)
{
	u32 first = offset_in_span(geo, address) / bit_sectors(geo);
	u32 last = offset_in_span(geo, address + nr_sectors - 1) / bit_sectors(geo);

	return cpu_to_le64(nr_sectors ? (2ULL << last) - (1ULL << first) : 0);
}

/* Uses the span's entry that has the @shards already, else one without stripes, else the last. */
static bool add_to_span(struct dst_disk_stripes *sector, u32 first, u32 ways, __le64 stripes,
			__le16 shards)
{
	u32 i = first + ways - 1;

	if (shards & ~sector->shards[i] &&
	    (!sector->stripes[first] || !(shards & ~sector->shards[first])))
		i = first;
	if (!(stripes & ~sector->stripes[i]) && !(shards & ~sector->shards[i]))
		return false;
	sector->stripes[i] |= stripes;
	sector->shards[i] |= shards;
	return true;
}

/**
 * dstb_stripes_add() - note that a shard has missed a write
 * @table:	the table
 * @geo:	the shape of the volume
 * @address:	of the write
 * @nr_sectors:	its length; it lies in one subextent. 0 marks the span for a blank disk
 * @shard:	the number of the shard
 *
 * Return: true if the table has changed.
 */
bool dstb_stripes_add(struct dst_disk_stripes *table, const struct dstb_geometry *geo, u64 address,
		      u32 nr_sectors, u32 shard)
{
	return add_to_span(&table[dstb_stripes_sector(geo, address)], first_entry(geo, address),
			   dstb_stripes_ways(geo), stripes_of(geo, address, nr_sectors),
			   cpu_to_le16(1U << shard));
}

/**
 * dstb_stripes_merge() - add what a disk knows to a sector of the table
 * @to:		the sector in memory
 * @geo:	the shape of the volume
 * @from:	the same sector from the disk
 */
void dstb_stripes_merge(struct dst_disk_stripes *to, const struct dstb_geometry *geo,
			const struct dst_disk_stripes *from)
{
	u32 ways = dstb_stripes_ways(geo), i;

	for (i = 0; i < DST_DISK_STRIPES; i++)
		if (from->shards[i])
			add_to_span(to, i - i % ways, ways, from->stripes[i], from->shards[i]);
}

/**
 * dstb_stripes_keep_own() - reduce the table of a blank disk to the spans that it lacks (M6)
 * @stripes:	a sector of that table
 * @sector:	its number
 * @map:	the map
 * @member:	the index of the disk
 *
 * The disk may have left long ago. Its marks of other shards would undo the progress of their
 * resyncs, and the nodes in sync have those that still hold (M2).
 */
void dstb_stripes_keep_own(struct dst_disk_stripes *stripes, u32 sector, const struct dstb_map *map,
			   u32 member)
{
	u32 leg, i;

	for (i = 0; i < DST_DISK_STRIPES; i++) {
		u64 extent = dstb_stripes_address(&map->geo, sector, i) >> map->geo.shift;
		struct dstb_extent entry = {};

		if (extent < map->geo.nr_extents)
			dstb_map_get(map, extent, &entry);
		leg = dstb_extent_find(&entry, member);
		stripes->shards[i] &= cpu_to_le16(leg < entry.nr ? 1U << entry.shards[leg] : 0);
		stripes->stripes[i] = 0;
	}
}

/* Returns the shards that have a holder which may lack stripes of the region at @address. */
static u32 outdated_shards(const struct dstb_map *map, const struct dstb_record *record,
			   const struct dstb_stripes_progress *progress, u64 address)
{
	struct dstb_extent entry;
	u32 shards = 0, i, k;

	if (address >> map->geo.shift >= map->geo.nr_extents)
		return 0;
	dstb_map_get(map, address >> map->geo.shift, &entry);
	for (k = 0; k < entry.nr; k++) {
		i = dstb_slot_node(entry.slots[k]);
		/* Progress counts only if an election would notice a rollback of the member. */
		if (!dstb_record_in_sync(record, i) &&
		    !(progress && dstb_record_has_bitmap_seq(record, i) &&
		      progress->has_region(progress, i, address)))
			shards |= 1U << entry.shards[k];
	}
	return shards;
}

/**
 * dstb_stripes_prune() - forget what a shard has missed when all its holders have got that (M5)
 * @stripes:	a sector of the table
 * @sector:	its number
 * @map:	the map of @record
 * @record:	a committed record, or the elected one
 * @progress:	of the members that are not in sync there, or NULL
 *
 * Return: true if @stripes has changed.
 */
bool dstb_stripes_prune(struct dst_disk_stripes *stripes, u32 sector, const struct dstb_map *map,
			const struct dstb_record *record,
			const struct dstb_stripes_progress *progress)
{
	u32 shift = progress ? dstb_geometry_region_shift(&map->geo) : map->geo.shift, i;
	u32 span = 1U << dstb_stripes_span_shift(&map->geo),
	    step = span >> shift ? 1U << shift : span;
	u64 start, at, last = ~0ULL;
	__le16 outdated = 0;
	bool changed = false;

	for (i = 0; i < DST_DISK_STRIPES; i++) {
		__le16 kept_shards = 0;
		__le64 kept_stripes = 0;

		start = dstb_stripes_address(&map->geo, sector, i);
		for (at = start; stripes->shards[i] && at < start + span; at += step) {
			if (at >> shift != last)
				outdated = cpu_to_le16(outdated_shards(map, record, progress, at));
			last = at >> shift;
			kept_shards |= outdated;
			if (stripes->shards[i] & outdated)
				kept_stripes |= stripes_of(&map->geo, at, step);
		}
		changed |= stripes->shards[i] & ~kept_shards || stripes->stripes[i] & ~kept_stripes;
		stripes->shards[i] &= kept_shards;
		stripes->stripes[i] &= kept_stripes;
	}
	return changed;
}
