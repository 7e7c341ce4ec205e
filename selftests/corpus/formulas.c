// SPDX-License-Identifier: GPL-2.0
/*
 * Prints what DST's own code computes for the disks, the wire and keys, for the script
 * "interfaces". No disk stores where its bitmap is, so each release must compute the same place.
 *
 * A line has a digest of one quantity for many volumes. The labels and the inputs must never
 * change. To check more, add a label.
 */
#include <stdio.h>

#define __printf(string, first)

#include "format/proof.h"
#include "format/superblock.h"
#include "format/wire.h"
#include "recovery/missed_stripes.h"
#include "show/rollback.h"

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

static void fill_node(struct dst_disk_node *node, u32 i, u16 flags)
{
	*node = (struct dst_disk_node) {
		.uuid = { i + 1 }, .size = cpu_to_le64(1ULL << 40), .flags = cpu_to_le16(flags),
		.weight = cpu_to_le32(i ? 1000000 : 1), .zone = cpu_to_le32(~i),
		.outdated = cpu_to_le32(20 + i), .number = cpu_to_le16(255 - i),
		.votes = cpu_to_le16(30 + i), .votes_before = cpu_to_le16(40 + i),
		.machine = cpu_to_le16(256 - i), .rank = cpu_to_le16(i == 1 ? 255 : 0),
		.gen = { cpu_to_le64(1), cpu_to_le64(50 + i) }, .bitmap_seq = cpu_to_le64(60 + i),
		.location = { DST_DISK_MPTCP, DST_DISK_KEYED | DST_DISK_RESOLVE, cpu_to_le16(65535),
			      { 10, 1 }, "host", "export" },
	};
}

/* Uses what the disks of the corpus don't: rare flags and fields, and the largest values. */
static void fill_super(struct dst_disk_super *disk)
{
	*disk = (struct dst_disk_super) {
		.version = cpu_to_le32(DST_DISK_VERSION), .volume = { 9 }, .node = { 1 },
		.bytes = cpu_to_le32(dstb_disk_bytes(3, 0)), .name = "azAZ09_.-", .policy = "p",
		.nr_params = cpu_to_le32(1), .params = { { "a", cpu_to_le64(~0ULL) } },
		.nr_nodes = cpu_to_le32(3), .nr_before = cpu_to_le32(4),
		.votes_gone = cpu_to_le32(5), .next_number = cpu_to_le64(6),
		.promised = cpu_to_le64(9), .gen = { cpu_to_le64(8), cpu_to_le64(7) },
		.later = { cpu_to_le64(10), cpu_to_le64(11) },
		.forks = { { cpu_to_le64(4), { cpu_to_le64(3), cpu_to_le64(2) } } },
		.flags = cpu_to_le32(DST_DISK_CLEAN | DST_DISK_QUIESCED),
		.mode = cpu_to_le32(DST_DISK_SHARED | DST_DISK_MOVING),
		.failover_ms = cpu_to_le32(DST_DISK_MAX_FAILOVER),
		.primary = { .node = cpu_to_le64(12), .successor = cpu_to_le32(13), .host = "h" },
		.scrub = { cpu_to_le64(14), cpu_to_le64(15), cpu_to_le64(16), cpu_to_le64(17),
			   cpu_to_le64(18) },
		.settings = { [DST_SET_IO_TIMEOUT_MS] = cpu_to_le64(3600000),
			      [DST_SET_GRACE_MS] = cpu_to_le64(3600000) },
		.block_size = cpu_to_le32(4096), .copies = cpu_to_le32(2),
		.capacity = cpu_to_le64(4096), .region_shift = cpu_to_le32(11),
		.data_offset = cpu_to_le32(DST_DISK_META_SECTORS),
		.map = { .gen = { cpu_to_le64(2), cpu_to_le64(3) }, .nr_extents = cpu_to_le32(2),
			 .crc = cpu_to_le32(19), .side = cpu_to_le32(1), .width = cpu_to_le32(3),
			 .extent_shift = cpu_to_le32(11), .columns = cpu_to_le32(1),
			 .min_copies = cpu_to_le32(1) },
	};
	memcpy(disk->magic, DST_DISK_MAGIC, sizeof(disk->magic));
	fill_node(&disk->nodes[0], 0, DST_DISK_NODE_IN_SYNC | DST_DISK_NODE_LEAVING);
	fill_node(&disk->nodes[1], 1, DST_DISK_NODE_ASYNC | DST_DISK_NODE_EXCUSED |
				      DST_DISK_NODE_BLANK | DST_DISK_NODE_UNWRITABLE);
	fill_node(&disk->nodes[2], 2, DST_DISK_NODE_WITNESS);
}

static void print_superblock(void)
{
	static u64 buf[DST_DISK_SUPER_SECTORS << 6];
	struct dst_disk_super *disk = (void *)buf;
	static struct dstb_super super;
	u32 bytes;

	fill_super(disk);
	dstb_disk_set_sequence(disk, 70);
	printf("disks: a rare superblock: %s\n",
	       dstb_disk_decode(disk, sizeof(buf), &super) ?: "valid");
	bytes = dstb_disk_encode(&super, disk);
	disk->writer = 0;
	dstb_disk_set_sequence(disk, le64_to_cpu(disk->sequence));
	add_bytes("that superblock, written again", disk, bytes);
	add("number of a release", DSTB_RELEASE(1, 2));
	add("mark of a rollback", ROLLBACK_WRITES);
	add("mark of a rollback", (u64)ROLLBACK_MAX_SERIAL << ROLLBACK_SERIAL_SHIFT);
	add("snapshot before a rollback", rollback_before_id(0x12345ULL << 33));
	print_sums("disks");
}

/* A line for each flag, so that a later release may accept more. */
static void print_flags(u8 op)
{
	static const struct dstb_wire_limits limits = {
		.size = 4096, .depth = 1, .max_request = 4096, .max_discard = 4096,
		.max_write_zeroes = 4096, .block_size = 512,
	};
	struct dstb_wire_msg msg = { .op = op };
	struct dst_wire_hdr hdr;
	u32 bit;

	for (bit = 0; bit < 16; bit++) {
		for (msg.length = 0; msg.length <= 512; msg.length += 512) {
			msg.flags = 1 << bit;
			if (msg.flags == DST_WIRE_F_BARRIER)
				msg.flags |= DST_WIRE_F_ORDERED;
			dstb_wire_encode(&hdr, &msg);
			if (!dstb_wire_decode(&hdr, &msg) &&
			    !dstb_wire_check_command(&msg, &limits))
				printf("wire: command %u takes the flags %#x\n", op, msg.flags);
		}
	}
}

static void print_wire(void)
{
	const struct dstb_wire_msg msg = {
		.op = 1, .flags = 2, .tag = 3, .status = 4, .sector = 5, .length = 6,
		.payload_crc = 7, .epoch = 8,
	};
	struct dst_wire_hdr hdr;
	u32 n;

	dstb_wire_encode(&hdr, &msg);
	add_bytes("header", &hdr, sizeof(hdr));
	add("digest of data", dstb_wire_crc(dstb_wire_crc(0, "01234", 5), "56789", 5));
	for (n = 0; n <= 16384; n += 512)
		add("share of the window", dstb_wire_window(n));
	print_sums("wire");
	for (n = 0; n < 256; n++)
		if (dstb_wire_errno(n) != -ECONNREFUSED)
			printf("wire: status %u is errno %d\n", n, -dstb_wire_errno(n));
	for (n = 0; n < 32; n++) {
		print_flags(n);
		if (DSTB_WIRE_FEATURES & 1U << n)
			printf("wire: has the feature %#x\n", 1U << n);
	}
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
	print_superblock();
	print_wire();
	print_keys();
	return 0;
}
