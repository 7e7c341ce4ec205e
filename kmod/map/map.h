/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The extent map: where the data of a volume is. A volume is an array of equal extents, and the
 * data area of a node is an array of slots. A node with a copy of an extent is its holder.
 *
 * An extent consists of subextents. A subextent is unwritten until all holders have got zeroes for
 * it. Until then it reads as zeroes, and nothing reads its part of the slots.
 *
 * Striping (RAID 0) only permutes the sectors of the volume. The result is called an address.
 * Everything below the block device uses addresses, so a region of the bitmap lies in one extent.
 *
 * With parity, each holder has a shard in place of a copy: one of k columns of data, P or Q. An
 * address then stands for the same sector in all slots of its extent.
 *
 * This folder is pure: it has no locks, no memory of its own and does no I/O.
 */
#ifndef _DSTB_MAP_H
#define _DSTB_MAP_H

#ifdef __KERNEL__
#include <linux/math64.h>
#include <linux/string.h>
#include <linux/types.h>
#include <asm/byteorder.h>
#else
#include "lib/user.h"
#endif

#include "uapi/dst_disk.h"

#define DSTB_ANY_NODE		(~0U)
#define DSTB_MAX_BLOCK		4096U	/* metadata is written in blocks of this size */
#define DSTB_NO_EXTENT		(~0U)
#define DSTB_SUSPECT_FLAGS	(DST_DISK_EXTENT_SUSPECT | DST_DISK_EXTENT_MAYBE_WRONG | \
				 DST_DISK_EXTENT_OVERFLOW)
#define DSTB_MAP_GRANULE	(DST_DISK_MAP_GRANULE << 9)	/* bytes */

/**
 * struct dstb_geometry - the shape of a volume. The superblocks store it
 * @capacity:	size of the volume in sectors. The last extents may be used only in part
 * @block_size:	logical block size in bytes
 * @data_offset: sector of each disk at which slot 0 begins
 * @nr_extents:	a multiple of @columns
 * @chunk:	sectors of a chunk, a power of two; may be 0 if @columns is 1
 * @columns:	so many extents form a stripe, and get its chunks in turn
 * @shift:	log2 of the sectors of an extent
 * @width:	the most holders that an extent can have; more than @copies
 * @copies:	holders that the policy wants
 * @min_copies:	writes wait while an extent has fewer copies in sync: dstb_extent_copies()
 * @data:	shards of data in an extent; 0 without parity
 */
struct dstb_geometry {
	u64 capacity;
	u32 block_size;
	u32 data_offset;
	u32 nr_extents;
	u32 chunk;
	u16 columns;
	u8 shift;
	u8 width;
	u8 copies;
	u8 min_copies;
	u8 data;
};

#define DSTB_MAX_GROUPS		65535U
#define DSTB_SCAN_STEP		256U	/* extents that a scan visits without dropping its lock */

/* The kind of an extent: what a group knows of it besides its holders. */
#define DSTB_KIND_WRITTEN	1
#define DSTB_KIND_LOST		2
#define DSTB_KINDS		4

/**
 * struct dstb_group - the extents that have the same holders
 * @nr_extents:	how many there are of each kind; may be 0
 * @nr:		length of @nodes
 * @nodes:	the holders, ascending, except that those with the same shard follow each other
 * @twins:	bit n is set if holders n and n + 1 have the same shard
 */
struct dstb_group {
	u32 nr_extents[DSTB_KINDS];
	u8 nr;
	u8 nodes[DST_DISK_MAX_WIDTH];
	u16 twins;
};

/**
 * struct dstb_groups - the groups of a map. A large map has far fewer of them than extents
 * @nr:		length of @all
 * @room:	the most that @all can take
 * @all:	the groups. A hash table of their indexes plus 1 follows, with 2 * @room of u16
 */
struct dstb_groups {
	u32 nr;
	u32 room;
	struct dstb_group all[];
};

/**
 * struct dstb_map - an extent map
 * @geo:	its shape
 * @entries:	one struct dst_disk_extent for each extent, as on the disks
 * @groups:	NULL, or see dstb_map_group()
 * @nr_written:	extents whose subextents are all written
 * @nr_subextents: written subextents
 * @nr_lost:	extents with DST_DISK_EXTENT_LOST
 * @nr_suspect:	extents with DST_DISK_EXTENT_SUSPECT
 * @nr_maybe_wrong: extents with DST_DISK_EXTENT_MAYBE_WRONG
 * @nr_overflow: extents with DST_DISK_EXTENT_OVERFLOW
 * @nr_with:	for each number of holders, how many extents have so many
 * @nr_distinct: likewise, if holders with the same shard count as one
 * @used:	for each node, how many extents it holds
 * @subextents:	for each node, the written subextents of these
 * @in_place:	for each node, how many extents have the number of their slot
 */
struct dstb_map {
	struct dstb_geometry geo;
	void *entries;
	struct dstb_groups *groups;
	u32 nr_written;
	u32 nr_subextents;
	u32 nr_lost;
	u32 nr_suspect;
	u32 nr_maybe_wrong;
	u32 nr_overflow;
	u32 nr_with[DST_DISK_MAX_WIDTH + 1];
	u32 nr_distinct[DST_DISK_MAX_WIDTH + 1];
	u32 used[DST_DISK_MAX_NODES];
	u32 subextents[DST_DISK_MAX_NODES];
	u32 in_place[DST_DISK_MAX_NODES];
};

/**
 * struct dstb_extent - an entry of the map, decoded
 * @written:	a bit for each written subextent
 * @flags:	DST_DISK_EXTENT_*
 * @shards:	for each holder, its shard; without parity, they mean nothing
 * @nr:		its holders
 * @slots:	one for each holder, from dstb_slot(); ascending
 */
struct dstb_extent {
	u32 written;
	u8 flags;
	u8 shards[DST_DISK_MAX_WIDTH];
	u32 nr;
	u32 slots[DST_DISK_MAX_WIDTH];
};

/**
 * struct dstb_span - a range of sectors of the volume, as its extents see it
 * @geo:	the shape of the volume
 * @start:	its first sector
 * @end:	the sector after it
 * @first:	the first extent of the stripes that it touches
 * @last:	the extent after these stripes
 */
struct dstb_span {
	const struct dstb_geometry *geo;
	u64 start;
	u64 end;
	u32 first;
	u32 last;
};

static inline bool dstb_has_parity(const struct dstb_geometry *geo)
{
	return geo->data;
}

/* Returns how many holders it takes to have the data of an extent. */
static inline u32 dstb_holders_needed(const struct dstb_geometry *geo)
{
	return geo->data ?: 1;
}

/* Returns how many different shards an extent has; 1 without parity. */
static inline u32 dstb_nr_shards(const struct dstb_geometry *geo)
{
	return dstb_has_parity(geo) ? geo->copies : 1;
}

/* Returns for how many copies so many holders with different shards count. */
static inline u32 dstb_copies_of(const struct dstb_geometry *geo, u32 holders)
{
	return holders < dstb_holders_needed(geo) ? 0 : holders - dstb_holders_needed(geo) + 1;
}

/* Returns the copies of an extent that has all holders that the policy wants. */
static inline u32 dstb_full_copies(const struct dstb_geometry *geo)
{
	return dstb_copies_of(geo, geo->copies);
}

/* Returns the sectors of the ring of a journal: about 64 MiB of data, or less in a small volume. */
static inline u32 dstb_journal_sectors(const struct dstb_geometry *geo)
{
	u32 mib = geo->data <= 2 ? 32 : geo->data <= 4 ? 16 : geo->data <= 8 ? 8 : 4;

	return (geo->data_offset == DST_DISK_META_SECTORS ? 4 : mib) << 11;
}

/* Returns how many of the first extents are the journal; 0 without parity. */
static inline u32 dstb_journal_extents(const struct dstb_geometry *geo)
{
	return dstb_has_parity(geo) ? ((dstb_journal_sectors(geo) - 1ULL) >> geo->shift) + 1 : 0;
}

/*
 * Returns log2 of the sectors of a span in the table of missed stripes. A span has 64 stripes,
 * except that an extent always has 1 to 16 spans.
 */
static inline u32 dstb_stripes_span_shift(const struct dstb_geometry *geo)
{
	return geo->shift < 13 ? geo->shift : geo->shift > 17 ? geo->shift - 4 : 13;
}

/* Returns the entries of a span: one for each parity, if that takes at most 1.3 MiB for a TiB. */
static inline u32 dstb_stripes_ways(const struct dstb_geometry *geo)
{
	return geo->data >= 4 ? geo->copies - geo->data : 1;
}

#define DSTB_PADDED_LIMIT	(16ULL << 31)	/* sectors: 16 TiB */

/* Returns a limit for dstb_geometry_choose() that leaves room for the table of missed stripes. */
static inline u64 dstb_geometry_pad_limit(const struct dstb_geometry *geo, u64 limit)
{
	return dstb_has_parity(geo) && limit > DSTB_PADDED_LIMIT ? 2 * limit : limit;
}

/* Returns true if the @data of a @sector of the volume begins with a struct dst_disk_marker. */
static inline bool dstb_is_lost_marker(const void *data, u64 sector)
{
	const struct dst_disk_marker marker = { DST_DISK_MARKER, cpu_to_le64(sector) };

	return !memcmp(data, &marker, sizeof(marker));
}

/* Returns where the list of lost sectors has an address of a shard: see DST_DISK_ERASED. */
static inline u64 dstb_erasure(u64 address, u32 shard)
{
	u32 low = address % DST_DISK_LOST_SECTORS;

	return DST_DISK_ERASED + (address - low) * DST_DISK_MAX_SHARDS +
	       shard * DST_DISK_LOST_SECTORS + low;
}

static inline u32 dstb_erasure_shard(u64 erasure)
{
	return erasure / DST_DISK_LOST_SECTORS % DST_DISK_MAX_SHARDS;
}

static inline u64 dstb_erasure_address(u64 erasure)
{
	u64 span = (erasure - DST_DISK_ERASED) / DST_DISK_LOST_SECTORS / DST_DISK_MAX_SHARDS;

	return span * DST_DISK_LOST_SECTORS + erasure % DST_DISK_LOST_SECTORS;
}

static inline u32 dstb_slot(u32 node, u32 index)
{
	return node << DST_DISK_SLOT_BITS | index;
}

static inline u32 dstb_slot_node(u32 slot)
{
	return slot >> DST_DISK_SLOT_BITS;
}

static inline u32 dstb_slot_index(u32 slot)
{
	return slot & ((1U << DST_DISK_SLOT_BITS) - 1);
}

static inline bool dstb_same_holders(const struct dstb_extent *a, const struct dstb_extent *b)
{
	return a->nr == b->nr && !memcmp(a->slots, b->slots, a->nr * sizeof(*a->slots));
}

/* Returns the sector of its disk at which a slot begins. */
static inline u64 dstb_slot_sector(const struct dstb_geometry *geo, u32 slot)
{
	return geo->data_offset + ((u64)dstb_slot_index(slot) << geo->shift);
}

/* Returns the sectors of @nr extents. */
static inline u64 dstb_extent_sectors(const struct dstb_geometry *geo, u64 nr)
{
	return nr << geo->shift;
}

/* Returns the address after the last extent. */
static inline u64 dstb_address_end(const struct dstb_geometry *geo)
{
	return dstb_extent_sectors(geo, geo->nr_extents);
}

/* Returns log2 of the sectors of a subextent. */
static inline u32 dstb_subextent_shift(const struct dstb_geometry *geo)
{
	if (geo->shift > DST_DISK_MIN_SUBEXTENT + DST_DISK_SUBEXTENT_BITS)
		return geo->shift - DST_DISK_SUBEXTENT_BITS;
	return geo->shift < DST_DISK_MIN_SUBEXTENT ? geo->shift : DST_DISK_MIN_SUBEXTENT;
}

/* Returns a mask with all subextents of an extent. */
static inline u32 dstb_all_subextents(const struct dstb_geometry *geo)
{
	return (1ULL << (1U << (geo->shift - dstb_subextent_shift(geo)))) - 1;
}

/* Returns the subextent of its extent in which an address lies. */
static inline u32 dstb_subextent_of(const struct dstb_geometry *geo, u64 address)
{
	return (address & (dstb_extent_sectors(geo, 1) - 1)) >> dstb_subextent_shift(geo);
}

/* Returns the address at which a subextent begins. */
static inline u64 dstb_subextent_address(const struct dstb_geometry *geo, u32 extent, u32 subextent)
{
	return dstb_extent_sectors(geo, extent) + ((u64)subextent << dstb_subextent_shift(geo));
}

/* Returns how many subextents a mask has. */
static inline u32 dstb_count_subextents(u32 subextents)
{
	u32 nr;

	for (nr = 0; subextents; subextents &= subextents - 1)
		nr++;
	return nr;
}

/* Returns the sectors of the subextents in a mask. */
static inline u64 dstb_subextents_sectors(const struct dstb_geometry *geo, u32 subextents)
{
	return (u64)dstb_count_subextents(subextents) << dstb_subextent_shift(geo);
}

/* Returns the words of an entry that follow its slots: see struct dst_disk_extent. */
static inline u32 dstb_shard_words(const struct dstb_geometry *geo)
{
	return (geo->width + 1) / 8;
}

/* Returns the bytes of the first @nr entries. */
static inline u32 dstb_entries_bytes(const struct dstb_geometry *geo, u32 nr)
{
	return nr * (sizeof(struct dst_disk_extent) +
		     (geo->width + dstb_shard_words(geo)) * sizeof(__le32));
}

/* Returns the bytes of the entries in a granule. The last one may have less than the others. */
static inline u32 dstb_granule_bytes(const struct dstb_geometry *geo, u32 granule)
{
	u32 left = dstb_entries_bytes(geo, geo->nr_extents) - granule * DSTB_MAP_GRANULE;

	return left < DSTB_MAP_GRANULE ? left : DSTB_MAP_GRANULE;
}

static inline struct dst_disk_extent *dstb_map_entry(const struct dstb_map *map, u32 extent)
{
	return (void *)((u8 *)map->entries + dstb_entries_bytes(&map->geo, extent));
}

/* Returns the mask of the written subextents of an extent. */
static inline u32 dstb_map_written(const struct dstb_map *map, u32 extent)
{
	return le32_to_cpu(dstb_map_entry(map, extent)->written);
}

/* Returns the DST_DISK_EXTENT_* of an extent. */
static inline u8 dstb_map_flags(const struct dstb_map *map, u32 extent)
{
	return dstb_map_entry(map, extent)->flags;
}

/* Returns true if the unwritten subextents of an extent may have had data. */
static inline bool dstb_map_has_lost_subextents(const struct dstb_map *map, u32 extent)
{
	return dstb_map_flags(map, extent) & DST_DISK_EXTENT_LOST && !dstb_has_parity(&map->geo);
}

/* Returns true if no subextent of an extent is written. */
static inline bool dstb_map_is_unwritten(const struct dstb_map *map, u32 extent)
{
	return !dstb_map_written(map, extent);
}

/* Returns true if the subextent with this address is written. */
static inline bool dstb_map_has_data(const struct dstb_map *map, u64 address)
{
	return dstb_map_written(map, address >> map->geo.shift) >>
	       dstb_subextent_of(&map->geo, address) & 1;
}

/* Returns log2 of the sectors whose sums are in one page of the table: 4 MiB, or a smaller slot. */
static inline u32 dstb_sums_page_shift(const struct dstb_geometry *geo)
{
	return geo->shift < 13 ? geo->shift : 13;
}

/* dstb_address_of() for a volume without parity. */
static inline u64 dstb_copy_address(const struct dstb_geometry *geo, u64 sector, u64 *run)
{
	u64 mask = dstb_extent_sectors(geo, 1) - 1, offset;
	u32 low = sector & (geo->chunk - 1), column;
	int bits;

	if (geo->columns == 1) {
		*run = mask + 1 - (sector & mask);
		return sector;
	}
	bits = __builtin_ctz(geo->chunk);
	offset = div_u64_rem(sector >> bits, geo->columns, &column) << bits | low;
	*run = mask + 1 - (offset & mask);
	if (*run > geo->chunk - low)
		*run = geo->chunk - low;
	return ((offset >> geo->shift) * geo->columns + column) << geo->shift | (offset & mask);
}

/* geometry.c */
u64 dstb_address_of(const struct dstb_geometry *geo, u64 sector, u64 *run);
u32 dstb_column_of(const struct dstb_geometry *geo, u64 sector);
u64 dstb_sector_in(const struct dstb_geometry *geo, u64 address, u32 column);
u64 dstb_geometry_capacity(const struct dstb_geometry *geo, u64 nr_extents);
u64 dstb_sector_of(const struct dstb_geometry *geo, u64 address);
void dstb_span_init(struct dstb_span *span, const struct dstb_geometry *geo, u64 start, u64 end);
u32 dstb_span_subextents(const struct dstb_span *span, u32 extent, bool whole);
u32 dstb_geometry_slots(const struct dstb_geometry *geo, u64 sectors);
u64 dstb_geometry_extents(const struct dstb_geometry *geo, u64 capacity);
u32 dstb_geometry_granules(const struct dstb_geometry *geo);
u32 dstb_geometry_map_sector(u32 side, u32 granule);
u32 dstb_geometry_bitmap_sector(const struct dstb_geometry *geo);
u32 dstb_geometry_stripes_sectors(const struct dstb_geometry *geo, u32 nr_extents);
u32 dstb_geometry_stripes_sector(const struct dstb_geometry *geo);
u64 dstb_geometry_sums_sector(const struct dstb_geometry *geo, u64 size, u64 offset);
u64 dstb_geometry_sums_sectors(const struct dstb_geometry *geo, u64 size);
u64 dstb_geometry_disk_sectors(const struct dstb_geometry *geo, u64 size);
u32 dstb_geometry_max_granules(const struct dstb_geometry *geo);
u32 dstb_geometry_max_extents(const struct dstb_geometry *geo);
u32 dstb_geometry_region_shift(const struct dstb_geometry *geo);
u64 dstb_geometry_default_limit(u64 capacity);
void dstb_geometry_choose(struct dstb_geometry *geo, u64 limit);
const char *dstb_geometry_check(const struct dstb_geometry *geo);

/* map.c */
void dstb_map_init(struct dstb_map *map, const struct dstb_geometry *geo, void *entries);
void dstb_map_get(const struct dstb_map *map, u32 extent, struct dstb_extent *out);
u32 dstb_groups_bytes(const struct dstb_geometry *geo);
void dstb_map_group(struct dstb_map *map, struct dstb_groups *groups);
void dstb_map_set(struct dstb_map *map, u32 extent, const struct dstb_extent *to);
u64 dstb_map_alike(const struct dstb_map *map, u64 address);
u32 dstb_map_next_written(const struct dstb_map *map, u64 *address, u64 end, u32 most);
u32 dstb_extent_find(const struct dstb_extent *extent, u32 node);
void dstb_extent_add(struct dstb_extent *extent, u32 slot, u32 shard);
u32 dstb_extent_shards(const struct dstb_geometry *geo, const struct dstb_extent *extent,
		       u32 holders);
u32 dstb_extent_copies(const struct dstb_geometry *geo, const struct dstb_extent *extent,
		       u32 holders);
u32 dstb_extent_among(const struct dstb_extent *extent, const bool *nodes);
bool dstb_map_holds(const struct dstb_map *map, u32 extent, u32 node);
u32 dstb_map_fewest(const struct dstb_map *map);
u32 dstb_map_most(const struct dstb_map *map);
u32 dstb_map_next_group(const struct dstb_map *map, u32 *cursor, struct dstb_extent *out);
bool dstb_map_has_copies(const struct dstb_map *map, const bool *nodes, u32 nr, u32 of, u32 copies);
u32 dstb_map_count_colocated(const struct dstb_map *map, const u16 *domains, u32 wanted);
u32 dstb_map_count_exposed(const struct dstb_map *map, const u16 *domains);
bool dstb_map_covers(const struct dstb_map *map, const bool *nodes, u32 nr, u32 of);
bool dstb_map_is_contiguous(const struct dstb_map *map, u32 node);
u32 dstb_map_crc(const struct dstb_map *map);
u32 dstb_map_crc_share(const struct dstb_map *map, u32 granule);
const char *dstb_map_decode(struct dstb_map *map, const u32 *slots, u32 nr, u8 *scratch);

#endif /* _DSTB_MAP_H */
