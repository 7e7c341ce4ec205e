// SPDX-License-Identifier: GPL-2.0
/*
 * The sizes of extents, regions and the metadata area. All of them follow from the size to which a
 * volume may grow, and never change. All functions run in any context.
 */
#include "map/map.h"

#define GIB		2097152ULL	/* sectors */
#define SMALL_LIMIT	(4 * GIB)	/* up to here, the metadata fits into one MiB */
#define LARGE_LIMIT	(4096 * GIB)
#define MAX_SECTORS	(8 * GIB << 30)	/* 8 EiB: no block device has more */
#define MIN_SHIFT	DST_DISK_MIN_REGION
#define MAX_SHIFT	34
#define GROWTH		16		/* by default, a volume can grow so many times */
#define HUGE_GROWTH	4		/* or so many, if that needs larger extents */
#define USUAL_SHIFT	17		/* 64 MiB: extents are larger only if the map is full */
#define HUGE_LIMIT	((u64)DST_DISK_MAX_EXTENTS << USUAL_SHIFT)	/* 1 PiB */
#define MAX_META	(DST_DISK_MAX_EXTENTS / DST_DISK_LARGE_EXTENTS * \
			 DST_DISK_LARGE_META_SECTORS)

static bool is_pow2(u32 n)
{
	return n && !(n & (n - 1));
}

/* Returns for how many extents the metadata area was sized. */
static u32 planned_extents(const struct dstb_geometry *geo)
{
	return (geo->data_offset / DST_DISK_LARGE_META_SECTORS ?: 1) * DST_DISK_LARGE_EXTENTS;
}

static bool has_huge_bitmap(const struct dstb_geometry *geo)
{
	return planned_extents(geo) > DST_DISK_MAX_REGIONS;
}

/**
 * dstb_address_of() - find the address of a sector of the volume
 * @geo:	the shape of the volume
 * @sector:	the sector
 * @run:	gets how many sectors follow it in order, in the same slot
 *
 * Return: the address. With parity, dstb_column_of() says which shard has the sector.
 */
u64 dstb_address_of(const struct dstb_geometry *geo, u64 sector, u64 *run)
{
	u32 low = sector % DST_DISK_CHUNK, column;

	if (!dstb_has_parity(geo))
		return dstb_copy_address(geo, sector, run);
	*run = DST_DISK_CHUNK - low;
	return dstb_extent_sectors(geo, dstb_journal_extents(geo)) +
	       div_u64_rem(sector / DST_DISK_CHUNK, geo->data, &column) * DST_DISK_CHUNK + low;
}

/* Returns the shard that has a sector of the volume; 0 without parity. */
u32 dstb_column_of(const struct dstb_geometry *geo, u64 sector)
{
	u32 column;

	div_u64_rem(sector / DST_DISK_CHUNK, dstb_holders_needed(geo), &column);
	return column;
}

/**
 * dstb_sector_in() - the reverse of dstb_address_of() and dstb_column_of(), with parity
 * @geo:	the shape of the volume
 * @address:	an address in its extents
 * @column:	a shard of data
 *
 * Return: the sector of the volume; 0 for an address in the journal.
 */
u64 dstb_sector_in(const struct dstb_geometry *geo, u64 address, u32 column)
{
	u64 start = dstb_extent_sectors(geo, dstb_journal_extents(geo));
	u32 low = address % DST_DISK_CHUNK;

	if (address < start)
		return 0;
	return (address - start - low) * geo->data + column * DST_DISK_CHUNK + low;
}

/* Returns the sectors of the volume that its first @nr_extents hold. */
u64 dstb_geometry_capacity(const struct dstb_geometry *geo, u64 nr_extents)
{
	u32 journal = dstb_journal_extents(geo);

	if (nr_extents < journal)
		return 0;
	return dstb_extent_sectors(geo, nr_extents - journal) * dstb_holders_needed(geo);
}

/**
 * dstb_sector_of() - the reverse of dstb_address_of(); with parity, for the first shard
 * @geo:	the shape of the volume
 * @address:	an address in its extents
 *
 * Return: the sector of the volume.
 */
u64 dstb_sector_of(const struct dstb_geometry *geo, u64 address)
{
	u32 extent = address >> geo->shift;
	u64 offset, low;

	if (dstb_has_parity(geo))
		return dstb_sector_in(geo, address, 0);
	if (geo->columns == 1)
		return address;
	offset = dstb_extent_sectors(geo, extent / geo->columns) + address -
		 dstb_extent_sectors(geo, extent);
	low = offset & (geo->chunk - 1);
	return (offset - low) * geo->columns + (u64)(extent % geo->columns) * geo->chunk + low;
}

/**
 * dstb_span_init() - find the extents that a range of the volume may touch
 * @span:	gets the range
 * @geo:	the shape of the volume
 * @start:	the first sector, in the volume
 * @end:	the sector after the last one; may lie beyond the extents
 */
void dstb_span_init(struct dstb_span *span, const struct dstb_geometry *geo, u64 start, u64 end)
{
	u64 most = dstb_geometry_capacity(geo, geo->nr_extents);

	*span = (struct dstb_span) { .geo = geo, .start = start, .end = end };
	if (end > most)
		span->end = most;
	span->first = dstb_geometry_extents(geo, start + 1) - geo->columns;
	span->last = dstb_geometry_extents(geo, span->end);
}

/* Returns how many sectors of an extent come before a @sector of the volume. */
static u64 sectors_before(const struct dstb_geometry *geo, u32 extent, u64 sector)
{
	u64 stripe = dstb_geometry_capacity(geo, extent / geo->columns), offset = sector;
	u64 size = dstb_extent_sectors(geo, dstb_holders_needed(geo));
	u32 column = extent % geo->columns, at;
	int bits;

	if (geo->columns > 1) {
		bits = __builtin_ctz(geo->chunk);
		offset = div_u64_rem(sector >> bits, geo->columns, &at) << bits;
		if (column <= at)
			offset += column < at ? geo->chunk : sector & (geo->chunk - 1);
	}
	if (offset < stripe)
		return 0;
	return offset - stripe > size ? size : offset - stripe;
}

/**
 * dstb_span_subextents() - find the subextents of an extent that lie in a range of the volume
 * @span:	the range
 * @extent:	the number of the extent
 * @whole:	count only the subextents that lie wholly in it
 *
 * Return: their mask.
 */
u32 dstb_span_subextents(const struct dstb_span *span, u32 extent, bool whole)
{
	u64 from = sectors_before(span->geo, extent, span->start);
	u64 to = sectors_before(span->geo, extent, span->end);
	u32 shift = dstb_subextent_shift(span->geo), slots = dstb_holders_needed(span->geo);
	u64 round = ((u64)slots << shift) - 1;

	if (from >= to)
		return 0;
	from = (u32)((whole ? from + round : from) >> shift) / slots;
	to = (u32)((whole ? to : to + round) >> shift) / slots;
	return from < to ? (1ULL << to) - (1ULL << from) : 0;
}

/**
 * dstb_geometry_slots() - count the slots of a node
 * @geo:	the shape of the volume
 * @sectors:	the size of its data area
 *
 * Return: the slots. No node needs more than a volume can have extents.
 */
u32 dstb_geometry_slots(const struct dstb_geometry *geo, u64 sectors)
{
	/*
	 * Leave out the highest slot number. Then no slot equals DST_DISK_NO_SLOT, and the slots of
	 * all nodes can be counted in a u32.
	 */
	u32 most = planned_extents(geo) - (planned_extents(geo) >> DST_DISK_SLOT_BITS);

	sectors >>= geo->shift;
	return sectors < most ? sectors : most;
}

/**
 * dstb_geometry_extents() - count the extents that a size needs
 * @geo:	the shape of the volume
 * @capacity:	the size in sectors, not 0
 *
 * Return: the extents, in whole stripes, and those of the journal.
 */
u64 dstb_geometry_extents(const struct dstb_geometry *geo, u64 capacity)
{
	u32 slots = geo->columns * dstb_holders_needed(geo), rest;

	return (div_u64_rem((capacity - 1) >> geo->shift, slots, &rest) + 1) * geo->columns +
	       dstb_journal_extents(geo);
}

/**
 * dstb_geometry_granules() - measure the map
 * @geo:	the shape of the volume
 *
 * Return: its size, in whole DSTB_MAP_GRANULE.
 */
u32 dstb_geometry_granules(const struct dstb_geometry *geo)
{
	return (dstb_entries_bytes(geo, geo->nr_extents) + DSTB_MAP_GRANULE - 1) / DSTB_MAP_GRANULE;
}

/**
 * dstb_geometry_map_sector() - find a granule of the map on a disk
 * @side:	0 or 1
 * @granule:	its number. With the number of granules and side 0, this finds the end of both sides
 *
 * Return: its first sector.
 */
u32 dstb_geometry_map_sector(u32 side, u32 granule)
{
	return DST_DISK_MAP_SECTOR + (2 * granule + side) * DST_DISK_MAP_GRANULE;
}

/**
 * dstb_geometry_bitmap_sector() - find the bitmap on a disk
 * @geo:	the shape of the volume
 *
 * Return: its first sector.
 */
u32 dstb_geometry_bitmap_sector(const struct dstb_geometry *geo)
{
	return has_huge_bitmap(geo) ? geo->data_offset - DST_DISK_HUGE_BITMAP_SECTORS :
				      DST_DISK_BITMAP_SECTOR;
}

/* Returns the end of the room for the map and the table of missed stripes. */
static u32 tables_end(const struct dstb_geometry *geo)
{
	return has_huge_bitmap(geo) ? dstb_geometry_bitmap_sector(geo) : geo->data_offset;
}

/* Returns the entries of an extent in the table of missed stripes. */
static u32 stripe_entries(const struct dstb_geometry *geo)
{
	if (!dstb_has_parity(geo))
		return 0;
	return dstb_stripes_ways(geo) << (geo->shift - dstb_stripes_span_shift(geo));
}

/* Returns how many extents a volume can have if its map is narrow. */
static u32 most_extents(const struct dstb_geometry *geo)
{
	u32 most = geo->data_offset == DST_DISK_META_SECTORS ? SMALL_LIMIT >> MIN_SHIFT :
							       planned_extents(geo);
	struct dstb_geometry narrow = *geo;
	u32 fit;

	if (!dstb_has_parity(geo))
		return most;
	narrow.width = geo->copies + 1;
	fit = ((tables_end(geo) - DST_DISK_MAP_SECTOR) << 9) /
	      (dstb_entries_bytes(&narrow, 2) + (stripe_entries(geo) << 9) / DST_DISK_STRIPES + 1);
	return fit < most ? fit : most;
}

/**
 * dstb_geometry_stripes_sectors() - measure the table of missed stripes
 * @geo:	the shape of the volume
 * @nr_extents:	for which the table is
 *
 * Return: its sectors, in whole blocks of 4 KiB; 0 without parity.
 */
u32 dstb_geometry_stripes_sectors(const struct dstb_geometry *geo, u32 nr_extents)
{
	return (nr_extents * stripe_entries(geo) + 8 * DST_DISK_STRIPES - 1) /
	       (8 * DST_DISK_STRIPES) * 8;
}

/**
 * dstb_geometry_stripes_sector() - find the table of missed stripes on a disk
 * @geo:	the shape of the volume
 *
 * Return: its first sector. The room for the map ends there.
 */
u32 dstb_geometry_stripes_sector(const struct dstb_geometry *geo)
{
	return tables_end(geo) - dstb_geometry_stripes_sectors(geo, most_extents(geo));
}

/* Returns how many pages of the table of sums lie in the metadata area. */
static u32 early_pages(const struct dstb_geometry *geo)
{
	return geo->data_offset == DST_DISK_META_SECTORS ? DST_DISK_EARLY_SUMS : 0;
}

static u64 slots_end(const struct dstb_geometry *geo, u64 size)
{
	return dstb_extent_sectors(geo, dstb_geometry_slots(geo, size));
}

/**
 * dstb_geometry_sums_sector() - find a page of the table of sums on a disk
 * @geo:	the shape of the volume
 * @size:	the sectors of the data area of that disk
 * @offset:	in the data area, of a block whose sum the page has
 *
 * Return: its first sector.
 */
u64 dstb_geometry_sums_sector(const struct dstb_geometry *geo, u64 size, u64 offset)
{
	u64 page = offset >> dstb_sums_page_shift(geo);

	if (page < early_pages(geo))
		return DST_DISK_BITMAP_SECTOR + (page + 1) * DST_DISK_SUMS_PAGE;
	return geo->data_offset + slots_end(geo, size) +
	       (page - early_pages(geo)) * DST_DISK_SUMS_PAGE;
}

/* Returns the sectors that the table of sums needs behind the slots in a data area of @size. */
u64 dstb_geometry_sums_sectors(const struct dstb_geometry *geo, u64 size)
{
	u64 pages = slots_end(geo, size) >> dstb_sums_page_shift(geo);

	return pages > early_pages(geo) ? (pages - early_pages(geo)) * DST_DISK_SUMS_PAGE : 0;
}

/* Returns the sectors of the smallest disk for the slots in a data area of @size, with sums. */
u64 dstb_geometry_disk_sectors(const struct dstb_geometry *geo, u64 size)
{
	return geo->data_offset + slots_end(geo, size) + dstb_geometry_sums_sectors(geo, size) +
	       DST_DISK_TAIL_SECTORS;
}

/**
 * dstb_geometry_max_granules() - measure the room for the map
 * @geo:	the shape of the volume
 *
 * Return: the granules that each side has.
 */
u32 dstb_geometry_max_granules(const struct dstb_geometry *geo)
{
	return (dstb_geometry_stripes_sector(geo) - DST_DISK_MAP_SECTOR) /
	       (2 * DST_DISK_MAP_GRANULE);
}

/**
 * dstb_geometry_max_extents() - find out how far a volume can grow
 * @geo:	the shape of the volume
 *
 * Return: the most extents of its width that fit into the metadata area, in whole stripes.
 */
u32 dstb_geometry_max_extents(const struct dstb_geometry *geo)
{
	u32 fit = dstb_geometry_max_granules(geo) * DSTB_MAP_GRANULE / dstb_entries_bytes(geo, 1);

	if (fit > most_extents(geo))
		fit = most_extents(geo);
	return fit - fit % geo->columns;
}

/**
 * dstb_geometry_region_shift() - choose the size of regions
 * @geo:	the shape of the volume
 *
 * Return: log2 of the sectors of the smallest region with which the largest volume fits the bitmap.
 */
u32 dstb_geometry_region_shift(const struct dstb_geometry *geo)
{
	u32 shift = geo->shift;

	if (!has_huge_bitmap(geo))
		shift -= __builtin_ctz(DST_DISK_MAX_REGIONS / planned_extents(geo));
	return shift > MIN_SHIFT ? shift : MIN_SHIFT;
}

/**
 * dstb_geometry_default_limit() - choose how far a new volume can grow
 * @capacity:	its size in sectors
 *
 * Return: the limit in sectors.
 */
u64 dstb_geometry_default_limit(u64 capacity)
{
	if (capacity < GIB)
		return SMALL_LIMIT;
	if (capacity > MAX_SECTORS / HUGE_GROWTH)
		return MAX_SECTORS;
	if (capacity * GROWTH > HUGE_LIMIT)
		return capacity * HUGE_GROWTH > HUGE_LIMIT ? capacity * HUGE_GROWTH : HUGE_LIMIT;
	return capacity * GROWTH > LARGE_LIMIT ? capacity * GROWTH : LARGE_LIMIT;
}

/**
 * dstb_geometry_choose() - set the size of extents and the start of the data area
 * @geo:	the shape of a new volume
 * @limit:	the size in sectors to which it must be able to grow
 */
void dstb_geometry_choose(struct dstb_geometry *geo, u64 limit)
{
	geo->data_offset = limit <= SMALL_LIMIT ? DST_DISK_META_SECTORS :
						  DST_DISK_LARGE_META_SECTORS;
	geo->shift = MIN_SHIFT;
	while (geo->shift < MAX_SHIFT && dstb_extent_sectors(geo, planned_extents(geo)) < limit) {
		if (geo->shift == USUAL_SHIFT && geo->data_offset < MAX_META)
			geo->data_offset *= 2;
		else
			geo->shift++;
	}
}

static const char *check_stripes(const struct dstb_geometry *geo)
{
	if (dstb_has_parity(geo) &&
	    (geo->data < 2 || geo->data > DST_DISK_MAX_DATA || geo->copies <= geo->data ||
	     geo->copies > geo->data + DST_DISK_MAX_PARITY || geo->columns != 1 || geo->chunk ||
	     geo->min_copies > dstb_full_copies(geo)))
		return "number of shards out of bounds";
	if (!geo->columns || geo->columns > DST_DISK_MAX_NODES)
		return "number of columns out of bounds";
	if (!geo->chunk && geo->columns == 1)
		return NULL;
	if (!is_pow2(geo->chunk) || geo->chunk < geo->block_size >> 9 ||
	    geo->chunk > dstb_extent_sectors(geo, 1))
		return "a chunk must be a power of two, from a block to an extent";
	return NULL;
}

/**
 * dstb_geometry_check() - check a shape that comes from a disk or a policy
 * @geo:	the shape
 *
 * Return: NULL if the other functions can use it, or a short description of the error.
 */
const char *dstb_geometry_check(const struct dstb_geometry *geo)
{
	const char *why;

	if (!is_pow2(geo->block_size) || geo->block_size < 512 || geo->block_size > DSTB_MAX_BLOCK)
		return "block size out of bounds";
	if (!geo->capacity || geo->capacity >= MAX_SECTORS)
		return "capacity out of bounds";
	if (geo->capacity & ((geo->block_size >> 9) - 1))
		return "capacity is not a multiple of the block size";
	if (geo->shift < MIN_SHIFT || geo->shift > MAX_SHIFT)
		return "extent size out of bounds";
	if (geo->data_offset != DST_DISK_META_SECTORS &&
	    (!is_pow2(geo->data_offset) || geo->data_offset < DST_DISK_LARGE_META_SECTORS ||
	     geo->data_offset > MAX_META))
		return "start of the data area out of bounds";
	if (!geo->min_copies || geo->min_copies > geo->copies || geo->copies >= geo->width ||
	    geo->width > DST_DISK_MAX_WIDTH)
		return "number of copies out of bounds";
	why = check_stripes(geo);
	if (why)
		return why;
	if (geo->nr_extents != dstb_geometry_extents(geo, geo->capacity))
		return "number of extents does not fit the capacity";
	return geo->nr_extents > dstb_geometry_max_extents(geo) ? "too many extents" : NULL;
}
