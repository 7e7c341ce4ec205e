// SPDX-License-Identifier: GPL-2.0
/*
 * Prints what the module's own code computes for the disks and for keys, for the script
 * "interfaces". No disk stores where its bitmap is, so each release must compute the same place.
 *
 * A line has a digest of one quantity for many volumes. The labels and the inputs must never
 * change. To check more, add a label.
 */
#include <stdio.h>

#include "format/proof.h"
#include "format/superblock.h"
#include "recovery/missed_stripes.h"

#define COUNT(array)	(sizeof(array) / sizeof(*(array)))
#define NR_SUMS		1024	/* far more than there are labels */

static struct {
	const char *label;
	u64 digest;
} sums[NR_SUMS];

/* The compiler gives equal labels the same address. */
static void add(const char *label, u64 value)
{
	u32 i = (uintptr_t)label % NR_SUMS;

	while (sums[i].label && sums[i].label != label)
		i = (i + 1) % NR_SUMS;
	sums[i].label = label;
	sums[i].digest = (sums[i].digest + value + 1) * 0x9e3779b97f4a7c15ULL;
	sums[i].digest ^= sums[i].digest >> 32;
}

static void add_bytes(const char *label, const void *bytes, size_t len)
{
	while (len--)
		add(label, ((const u8 *)bytes)[len]);
}

static void print_sums(const char *group)
{
	u32 i;

	for (i = 0; i < NR_SUMS; i++)
		if (sums[i].label)
			printf("%s: %s: digest %016llx\n", group, sums[i].label,
			       (unsigned long long)sums[i].digest);
	memset(sums, 0, sizeof(sums));
}

static void add_metadata(const struct dstb_geometry *geo)
{
	add("place of the bitmap", dstb_geometry_bitmap_sector(geo));
	add("size of a region", dstb_geometry_region_shift(geo));
	add("number of regions", dstb_disk_regions(geo));
	add("size of the map", dstb_geometry_granules(geo));
	add("size of the map", dstb_entries_bytes(geo, geo->nr_extents));
	add("size of the map", dstb_granule_bytes(geo, dstb_geometry_granules(geo) - 1));
	add("place of the map", dstb_geometry_map_sector(0, dstb_geometry_granules(geo)));
	add("place of the map", dstb_geometry_map_sector(1, dstb_geometry_granules(geo) - 1));
	add("room for the map", dstb_geometry_max_granules(geo));
	add("most extents", dstb_geometry_max_extents(geo));
	add("size of a subextent", dstb_subextent_shift(geo));
	add("size of a subextent", dstb_all_subextents(geo));
	add("capacity", dstb_geometry_capacity(geo, geo->nr_extents));
	add("slots of a disk", dstb_geometry_slots(geo, geo->capacity));
	add("slots of a disk", dstb_geometry_slots(geo, ~0ULL));
	add("place of a slot", dstb_slot_sector(geo, dstb_slot(255, geo->nr_extents - 1)));
	add("size of the journal", dstb_journal_extents(geo));
	add("place of the missed stripes", dstb_geometry_stripes_sector(geo));
	add("size of the missed stripes", dstb_geometry_stripes_sectors(geo, geo->nr_extents));
	if (!dstb_has_parity(geo))
		return;
	add("size of the journal", dstb_journal_sectors(geo));
	add("spans of the missed stripes", dstb_stripes_span_shift(geo));
	add("spans of the missed stripes", dstb_stripes_ways(geo));
}

static void add_sector(const struct dstb_geometry *geo, u64 sector)
{
	u64 run, address = dstb_address_of(geo, sector, &run);
	u32 shard = dstb_column_of(geo, sector);

	add("address of a sector", address);
	add("address of a sector", run);
	add("shard of a sector", shard);
	add("sector of an address", dstb_sector_of(geo, address));
	add("subextent of an address", dstb_subextent_of(geo, address));
	add("address of a subextent",
	    dstb_subextent_address(geo, address >> geo->shift, dstb_subextent_of(geo, address)));
	if (!dstb_has_parity(geo))
		return;
	add("sector of an address", dstb_sector_in(geo, address, shard));
	add("entry of a lost shard", dstb_erasure(address, shard));
	add("entry of a missed stripe", dstb_stripes_sector(geo, address));
	add("entry of a missed stripe",
	    dstb_stripes_address(geo, dstb_stripes_sector(geo, address), 7));
}

/* Tries sizes from one block to more than the metadata has room for. */
static void add_sizes(struct dstb_geometry geo)
{
	u64 extents;
	u32 i;

	geo.block_size = 512;
	geo.min_copies = 1;
	for (geo.capacity = 1; geo.capacity < 1ULL << 54; geo.capacity = geo.capacity * 7 + 1) {
		extents = dstb_geometry_extents(&geo, geo.capacity);
		geo.nr_extents = extents;
		if (extents > ~0U || dstb_geometry_check(&geo))
			break;
		add("number of extents", extents);
		add_metadata(&geo);
		for (i = 0; i <= 3; i++)
			add_sector(&geo, (geo.capacity - 1) / 3 * i);
	}
	add("largest valid size", geo.capacity);
}

static void add_layouts(struct dstb_geometry geo)
{
	static const u8 copies[] = { 1, 2, 3, 6, 7, 16 };
	static const u16 columns[] = { 2, 3, 256 };
	u32 i, n;

	for (i = 0; i < COUNT(copies); i++) {
		geo.copies = copies[i];
		geo.columns = 1;
		geo.chunk = 0;
		geo.width = 17;
		add_sizes(geo);
		geo.width = geo.copies + 1;
		add_sizes(geo);
		for (n = 0; n < COUNT(columns); n++) {
			geo.columns = columns[n];
			geo.chunk = 8 << 4 * ((i + n) % 3);
			add_sizes(geo);
		}
	}
	geo.columns = 1;
	geo.chunk = 0;
	for (geo.data = 2; geo.data <= 14; geo.data++) {
		for (geo.copies = geo.data + 1; geo.copies <= geo.data + 2; geo.copies++) {
			geo.width = geo.copies + 1;
			add_sizes(geo);
		}
	}
}

static void print_geometries(void)
{
	static const u32 mib[] = { 1, 64, 128, 256, 512, 1024 };
	struct dstb_geometry geo = { 0 };
	char group[64];
	u32 i;

	for (i = 0; i < COUNT(mib); i++) {
		geo.data_offset = mib[i] << 11;
		for (geo.shift = 11; geo.shift <= 34; geo.shift++)
			add_layouts(geo);
		snprintf(group, sizeof(group), "volumes with %u MiB of metadata", mib[i]);
		print_sums(group);
	}
}

/* Two machines with pools must choose alike, and so must an adoption that is continued. */
static void add_choice(u64 sectors)
{
	struct dstb_geometry geo = { .data = 2 };

	add("default limit", dstb_geometry_default_limit(sectors));
	add("limit with parity", dstb_geometry_pad_limit(&geo, sectors));
	dstb_geometry_choose(&geo, sectors);
	add("size of an extent", geo.shift);
	add("start of the data", geo.data_offset);
}

static void print_choices(void)
{
	u64 size;

	for (size = 2; size < 1ULL << 54; size *= 2) {
		add_choice(size - 1);
		add_choice(size);
		add_choice(size + 1);
		add_choice(size + size / 2);
	}
	print_sums("new volumes");
}

static void add_map(u32 data)
{
	struct dstb_geometry geo = {
		.nr_extents = 2, .columns = 1, .shift = 13, .data = data, .copies = data + 2,
		.width = data + 3,
	};
	struct dstb_extent extent = { .written = 5, .flags = 1, .nr = geo.copies };
	static struct dstb_map map;
	static u32 entries[64];
	u32 i;

	for (i = 0; i < extent.nr; i++) {
		extent.slots[i] = dstb_slot(3 * i, 1000 + i);
		extent.shards[i] = extent.nr - 1 - i;
	}
	dstb_map_init(&map, &geo, entries);
	dstb_map_set(&map, 1, &extent);
	add_bytes("entries of the map", entries, dstb_entries_bytes(&geo, 2));
	add("checksum of the map", dstb_map_crc(&map));
}

static void print_encodings(void)
{
	const u64 words[DST_DISK_BITS_WORDS] = { 1, 2, 3ULL << 40 };
	struct dst_disk_bits bits;
	u32 n;

	add_map(0);
	for (n = 2; n <= 14; n++)
		add_map(n);
	dstb_disk_bits_encode(&bits, 9, 0x123456789, words);
	add_bytes("sector of the bitmap", &bits, sizeof(bits));
	for (n = 1; n <= 256; n++)
		add("room for lost sectors", dstb_disk_max_lost(n));
	add("id of a node", dstb_disk_id((const u8 *)"0123456789abcdef"));
	print_sums("disks");
}

static void print_keys(void)
{
	u8 bytes[DST_WIRE_SECRET], nonce[DST_WIRE_SECRET], psk[DST_WIRE_SECRET];
	char identity[DSTB_TLS_IDENTITY_LEN];
	struct dst_wire_auth auth;
	struct dstb_proofs proofs;
	struct dstb_secret secret;
	u32 n, i;

	for (n = 0; n < 16; n++) {
		for (i = 0; i < sizeof(auth); i++)
			((u8 *)&auth)[i] = i + n;
		for (i = 0; i < DST_WIRE_SECRET; i++) {
			bytes[i] = 3 * i + n;
			nonce[i] = 5 * i + n;
		}
		dstb_secret_init(&secret, bytes);
		dstb_secret_derive_psk(&secret, psk);
		dstb_proofs_compute(&secret, &auth, nonce, &proofs);
		add("id of a secret", secret.id);
		add_bytes("pre-shared key for TLS", psk, sizeof(psk));
		add_bytes("proof of the target", proofs.target, sizeof(proofs.target));
		add_bytes("proof of the initiator", proofs.initiator, sizeof(proofs.initiator));
	}
	print_sums("keys");
	snprintf(identity, sizeof(identity), DSTB_TLS_IDENTITY, "name", 0xabcdef);
	printf("keys: identity in TLS: %s\n", identity);
}

int main(void)
{
	print_geometries();
	print_choices();
	print_encodings();
	print_keys();
	return 0;
}
