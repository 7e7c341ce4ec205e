// SPDX-License-Identifier: GPL-2.0
/*
 * The metadata of an adopted disk: a mirror with one copy, which was stopped cleanly.
 */
#include <stdlib.h>
#include <sys/random.h>

#include "disk/adopt.h"

#define DEFAULT_WEIGHT	100

static u32 front_extents(const struct dstb_geometry *geo)
{
	u32 nr = geo->data_offset >> geo->shift;

	return nr < geo->nr_extents ? nr : geo->nr_extents;
}

/* The extents behind the front already lie in the first slots. */
static u32 slot_of(const struct dstb_geometry *geo, u32 extent)
{
	return dstb_slot(0, (extent + geo->nr_extents - front_extents(geo)) % geo->nr_extents);
}

/* Returns how many bytes move. */
uint64_t front_bytes(const struct dstb_geometry *geo)
{
	return dstb_extent_sectors(geo, front_extents(geo)) << 9;
}

/* Returns the byte of the disk to which they move. */
uint64_t front_copy_offset(const struct dstb_geometry *geo)
{
	return dstb_slot_sector(geo, slot_of(geo, 0)) << 9;
}

static void encode_bitmap(const struct dstb_geometry *geo, struct dst_disk_bits *area)
{
	u32 regions = dstb_disk_regions(geo), i;
	const u64 none[DST_DISK_BITS_WORDS] = { 0 };

	for (i = 0; i * DST_DISK_BITS < regions || i % (MAX_BLOCK >> 9); i++)
		dstb_disk_bits_encode(&area[dstb_geometry_bitmap_sector(geo) + i], i, 0, none);
}

/* Writes both sides. Returns the checksum. */
static u32 encode_map(const struct dstb_geometry *geo, u8 *entries, u8 *area)
{
	struct dstb_extent entry = { .nr = 1 };
	struct dstb_span data;
	struct dstb_map map;
	u32 side, i;

	dstb_map_init(&map, geo, entries);
	dstb_span_init(&data, geo, 0, geo->capacity);
	for (i = 0; i < geo->nr_extents; i++) {
		entry.written = dstb_span_subextents(&data, i, false);
		entry.slots[0] = slot_of(geo, i);
		dstb_map_set(&map, i, &entry);
	}
	for (side = 0; side < 2; side++)
		for (i = 0; i < dstb_geometry_granules(geo); i++)
			memcpy(area + dstb_geometry_map_sector(side, i) * 512UL,
			       entries + (size_t)i * DSTB_MAP_GRANULE, dstb_granule_bytes(geo, i));
	return dstb_map_crc(&map);
}

static bool new_uuid(u8 uuid[16])
{
	if (getrandom(uuid, 16, 0) != 16)
		return false;
	uuid[6] = (uuid[6] & 0x0f) | 0x40;
	uuid[8] = (uuid[8] & 0x3f) | 0x80;
	return true;
}

static void describe(struct dstb_super *super, const struct dstb_geometry *geo, const char *name)
{
	const struct dstb_gen first = { .term = 1ULL << DSTB_OWNER_BITS, .index = 1 };
	struct dstb_record *record = &super->label.record;

	super->sequence = DST_DISK_COPIES; /* for copy 0. The assembly writes the other one */
	super->geo = *geo;
	snprintf(super->name, sizeof(super->name), "%s", name);
	strcpy(super->policy, "mirror");
	super->settings = DSTB_DEFAULT_SETTINGS;
	super->next_number = 1;
	memcpy(super->nodes[0].uuid, super->node, sizeof(super->node));
	super->nodes[0].size = dstb_address_end(geo);
	super->nodes[0].weight = DEFAULT_WEIGHT;
	super->label.promised = first.term;
	record->gen = first;
	record->map_gen = first;
	record->flags = DST_DISK_CLEAN;
	record->nr = 1;
	record->entries[0].gen = first;
	record->entries[0].flags = DST_DISK_NODE_IN_SYNC;
	record->entries[0].votes = DST_DISK_VOTE;
}

/* Fills @area, which has zeroes for the whole metadata area. Returns an exit status. */
int encode_first_metadata(const struct dstb_geometry *geo, const char *name, void *area)
{
	u8 *entries = malloc(dstb_entries_bytes(geo, geo->nr_extents));
	struct dstb_super *super = calloc(1, sizeof(*super));
	const char *why;

	if (entries && super && new_uuid(super->volume) && new_uuid(super->node)) {
		describe(super, geo, name);
		encode_bitmap(geo, area);
		super->map_crc = encode_map(geo, entries, area);
		why = dstb_disk_decode(area, dstb_disk_encode(super, area), super);
	} else {
		why = strerror(errno);
	}
	free(entries);
	free(super);
	return why ? refuse("can't make the metadata of volume %s: %s", name, why) : 0;
}
