// SPDX-License-Identifier: GPL-2.0
/*
 * With parity, a table says which rows each shard has missed. A holder that is not in sync has
 * current shards in all other rows. docs/dev/parity.md has the rules M1 to M6.
 *
 * A span of 64 rows has one or two entries. If more shards miss writes there, some share an entry.
 * So the table may call a current shard missed, but never the reverse.
 *
 * A blank disk lacks each span in which an entry names its shard. So it needs no rows there, and
 * costs the other shards of that entry nothing.
 */
#include "recovery/missed_rows.h"
#include "recovery/record.h"

static u32 first_entry(const struct dstb_geometry *geo, u64 address)
{
	return (u32)(address >> dstb_rows_span_shift(geo)) * dstb_rows_ways(geo) % DST_DISK_ROWS;
}

/* Returns the sectors for which a bit stands. */
static u32 bit_sectors(const struct dstb_geometry *geo)
{
	u32 sectors = (1U << dstb_rows_span_shift(geo)) / 64;

	return sectors > DST_DISK_CHUNK ? sectors : DST_DISK_CHUNK;
}

static u32 offset_in_span(const struct dstb_geometry *geo, u64 address)
{
	return address & ((1U << dstb_rows_span_shift(geo)) - 1);
}

/**
 * dstb_rows_missed() - look a row up
 * @table:	the table
 * @geo:	the shape of the volume
 * @address:	in the row
 * @run:	gets for how many sectors from @address on the result holds, at least
 *
 * Return: a bit for each shard that has missed a write to the row.
 */
u32 dstb_rows_missed(const struct dst_disk_rows *table, const struct dstb_geometry *geo,
		     u64 address, u32 *run)
{
	const struct dst_disk_rows *sector = &table[dstb_rows_sector(geo, address)];
	u32 offset = offset_in_span(geo, address), bit = offset / bit_sectors(geo);
	u32 first = first_entry(geo, address), end = 1U << dstb_rows_span_shift(geo), shards = 0, i;
	u64 rows, mismatched = 0;

	for (i = first; i < first + dstb_rows_ways(geo); i++) {
		rows = le64_to_cpu(sector->rows[i]) >> bit;
		shards |= rows & 1 ? le16_to_cpu(sector->shards[i]) : 0;
		mismatched |= rows & 1 ? ~rows : rows;
	}
	if (mismatched && (bit + __builtin_ctzll(mismatched)) * bit_sectors(geo) < end)
		end = (bit + __builtin_ctzll(mismatched)) * bit_sectors(geo);
	*run = end - offset;
	return shards;
}

/* Returns a bit for each shard that a blank disk lacks in the span of @address. */
u32 dstb_rows_missed_span(const struct dst_disk_rows *table, const struct dstb_geometry *geo,
			  u64 address)
{
	const __le16 *shards = table[dstb_rows_sector(geo, address)].shards;
	u32 first = first_entry(geo, address);

	return le16_to_cpu(shards[first] | shards[first + dstb_rows_ways(geo) - 1]);
}

/* Returns the bits of an entry for @nr_sectors from @address on, which lie in one span. */
static __le64 rows_of(const struct dstb_geometry *geo, u64 address, u32 nr_sectors)
{
	u32 first = offset_in_span(geo, address) / bit_sectors(geo);
	u32 last = offset_in_span(geo, address + nr_sectors - 1) / bit_sectors(geo);

	return cpu_to_le64(nr_sectors ? (2ULL << last) - (1ULL << first) : 0);
}

/* Uses the entry of a span that has the @shards already, else one without rows, else the last. */
static bool add_to_span(struct dst_disk_rows *sector, u32 first, u32 ways, __le64 rows,
			__le16 shards)
{
	u32 i = first + ways - 1;

	if (shards & ~sector->shards[i] &&
	    (!sector->rows[first] || !(shards & ~sector->shards[first])))
		i = first;
	if (!(rows & ~sector->rows[i]) && !(shards & ~sector->shards[i]))
		return false;
	sector->rows[i] |= rows;
	sector->shards[i] |= shards;
	return true;
}

/**
 * dstb_rows_add() - note that a shard has missed a write
 * @table:	the table
 * @geo:	the shape of the volume
 * @address:	of the write
 * @nr_sectors:	its length; it lies in one subextent. 0 marks the span for a blank disk
 * @shard:	the number of the shard
 *
 * Return: true if the table has changed.
 */
bool dstb_rows_add(struct dst_disk_rows *table, const struct dstb_geometry *geo, u64 address,
		   u32 nr_sectors, u32 shard)
{
	return add_to_span(&table[dstb_rows_sector(geo, address)], first_entry(geo, address),
			   dstb_rows_ways(geo), rows_of(geo, address, nr_sectors),
			   cpu_to_le16(1U << shard));
}

/**
 * dstb_rows_merge() - add what a disk knows to a sector of the table
 * @to:		the sector in memory
 * @geo:	the shape of the volume
 * @from:	the same sector from the disk
 */
void dstb_rows_merge(struct dst_disk_rows *to, const struct dstb_geometry *geo,
		     const struct dst_disk_rows *from)
{
	u32 ways = dstb_rows_ways(geo), i;

	for (i = 0; i < DST_DISK_ROWS; i++)
		if (from->shards[i])
			add_to_span(to, i - i % ways, ways, from->rows[i], from->shards[i]);
}

/* Returns the shards that have a holder which may lack rows of the region at @address. */
static u32 outdated_shards(const struct dstb_map *map, const struct dstb_record *record,
			   const struct dstb_rows_progress *progress, u64 address)
{
	struct dstb_extent entry;
	u32 shards = 0, i, k;

	if (address >> map->geo.shift >= map->geo.nr_extents)
		return 0;
	dstb_map_get(map, address >> map->geo.shift, &entry);
	for (k = 0; k < entry.nr; k++) {
		i = dstb_slot_node(entry.slots[k]);
		/*
		 * An election compares the bitmap sequence number of a member only if the record
		 * says so.
		 */
		if (!dstb_record_in_sync(record, i) &&
		    !(progress && dstb_record_has_bitmap_seq(record, i) &&
		      progress->has_region(progress, i, address)))
			shards |= 1U << entry.shards[k];
	}
	return shards;
}

/**
 * dstb_rows_prune() - forget what a shard has missed when all its holders have got that (M5)
 * @rows:	a sector of the table
 * @sector:	its number
 * @map:	the map of @record
 * @record:	a committed record, or the elected one
 * @progress:	of the members that are not in sync there, or NULL
 *
 * Return: true if @rows has changed.
 */
bool dstb_rows_prune(struct dst_disk_rows *rows, u32 sector, const struct dstb_map *map,
		     const struct dstb_record *record, const struct dstb_rows_progress *progress)
{
	u32 shift = progress ? dstb_geometry_region_shift(&map->geo) : map->geo.shift, i;
	u32 span = 1U << dstb_rows_span_shift(&map->geo), step = span >> shift ? 1U << shift : span;
	u64 start, at, last = ~0ULL;
	__le16 outdated = 0;
	bool changed = false;

	for (i = 0; i < DST_DISK_ROWS; i++) {
		__le16 kept_shards = 0;
		__le64 kept_rows = 0;

		start = dstb_rows_address(&map->geo, sector, i);
		for (at = start; rows->shards[i] && at < start + span; at += step) {
			if (at >> shift != last)
				outdated = cpu_to_le16(outdated_shards(map, record, progress, at));
			last = at >> shift;
			kept_shards |= outdated;
			if (rows->shards[i] & outdated)
				kept_rows |= rows_of(&map->geo, at, step);
		}
		changed |= rows->shards[i] & ~kept_shards || rows->rows[i] & ~kept_rows;
		rows->shards[i] &= kept_shards;
		rows->rows[i] &= kept_rows;
	}
	return changed;
}
