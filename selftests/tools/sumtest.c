// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the format of the checksums: kmod/format/sums.c, and the place of the table in
 * kmod/map/geometry.c. Prints each failure. An argument is the seed of the random cases.
 */
#include <stdio.h>
#include <stdlib.h>

#include "format/sums.h"
#include "check.h"

#define MIB		2048ULL		/* sectors */
#define GIB		(1024 * MIB)
#define CASES		2000

union sector {
	struct dst_disk_sums disk;
	u32 sums[DST_DISK_SUMS];
	u8 bytes[512];
};

struct sample {
	union sector plain, coded;
	struct dstb_sums_owner owner;
	struct dstb_stamp stamp;
};

static u64 random_word(void)
{
	return (u64)(u32)mrand48() << 32 | (u32)mrand48();
}

/* Small numbers are as likely as large ones. */
static u64 random_size(u32 most_bits)
{
	return random_word() >> (63 - lrand48() % most_bits);
}

static void encode(struct sample *s)
{
	s->coded = s->plain;
	dstb_sums_encode(&s->coded.disk, &s->owner, s->stamp);
}

static struct sample random_sample(void)
{
	struct sample s;

	s.owner = (struct dstb_sums_owner) { random_word() | 1, random_size(54), lrand48() % 16 };
	s.stamp = (struct dstb_stamp) { random_size(32) ?: 1, random_size(64) };
	for (u32 i = 0; i < DST_DISK_SUMS; i++)
		s.plain.sums[i] = lrand48() % 4 ? lrand48() : lrand48() % 2 * DSTB_SUM_MASK;
	encode(&s);
	return s;
}

static bool is_valid(union sector sector, const struct dstb_sums_owner *owner)
{
	struct dstb_stamp stamp = dstb_sums_decode(&sector, owner);

	return stamp.era || stamp.count;
}

/* The numbers are from another implementation of CRC32C. They must never change. */
static void known_sums(void)
{
	u8 block[DSTB_SUM_BYTES] = {};

	CHECK(dstb_sum_of(block) == DSTB_SUM_OF_ZEROES, "%#x", dstb_sum_of(block));
	for (u32 i = 0; i < sizeof(block); i++)
		block[i] = i % 251;
	CHECK(dstb_sum_of(block) == 0x556581c4, "%#x", dstb_sum_of(block));
	CHECK(dstb_sum_from_crc(~0U) == 1 && dstb_sum_from_crc(DSTB_SUM_MASK) == 1,
	      "no block has the unknown sum");
}

static void known_sector(void)
{
	struct sample s = {
		.owner = { 0x0123456789abcdef, 0x100000400, 3 }, .stamp = { 7, 0x200000009 },
	};

	for (u32 i = 0; i < DST_DISK_SUMS; i++)
		s.plain.sums[i] = (i + 1) * 0x9e3779b1U & DSTB_SUM_MASK;
	encode(&s);
	CHECK(sizeof(s.coded.disk) == 512, "the size of a sector");
	CHECK(!memcmp(s.coded.bytes, "\xb1\x79\x37\x9e\x62\xf3\x6e\x3c", 8), "the first sums");
	CHECK(!memcmp(s.coded.bytes + 496, "\7\0\0\0\11\0\0\0\2\0\0\0\x71\xb5\x4a\x7c", 16),
	      "the stamp and the CRC");
}

static void round_trip(void)
{
	struct sample s = random_sample();
	struct dstb_stamp stamp = dstb_sums_decode(&s.coded, &s.owner);

	CHECK(stamp.era == s.stamp.era && stamp.count == s.stamp.count, "the stamp");
	CHECK(!memcmp(&s.coded, &s.plain, sizeof(s.plain)), "the sums");
}

/* A sector is of no use for another volume, address or shard, nor is a blank one. */
static void other_owners(void)
{
	struct sample s = random_sample();
	struct dstb_sums_owner others[] = { s.owner, s.owner, s.owner };
	union sector blank;

	others[0].salt ^= 1ULL << lrand48() % 64;
	others[1].address ^= 1ULL << lrand48() % 64;
	others[2].shard ^= 1U << lrand48() % 32;
	for (u32 i = 0; i < 3; i++)
		CHECK(!is_valid(s.coded, &others[i]), "field %u", i);
	memset(&blank, lrand48() % 2 ? 0xff : 0, sizeof(blank));
	CHECK(!is_valid(blank, &s.owner), "bytes of %#x", blank.bytes[0]);
}

static void flipped_bits(void)
{
	struct sample s = random_sample();
	u8 block[DSTB_SUM_BYTES];
	u32 sum, bit;

	for (bit = 0; bit < 8 * sizeof(s.coded); bit++) {
		s.coded.bytes[bit / 8] ^= 1 << bit % 8;
		CHECK(!is_valid(s.coded, &s.owner), "bit %u of a sector", bit);
		s.coded.bytes[bit / 8] ^= 1 << bit % 8;
	}
	for (u32 i = 0; i < sizeof(block); i++)
		block[i] = lrand48();
	/* A sum lacks one bit of the CRC, so the CRC alone does not promise this. */
	for (sum = dstb_sum_of(block), bit = 0; bit < 8 * sizeof(block); bit++) {
		block[bit / 8] ^= 1 << bit % 8;
		CHECK(dstb_sum_of(block) != sum, "bit %u of a block", bit);
		block[bit / 8] ^= 1 << bit % 8;
	}
}

/* Each version of a structure that ends with its own CRC32C has the same CRC32C. */
static u32 sum_of_structures(u32 bytes)
{
	u8 block[DSTB_SUM_BYTES];
	__le32 crc;

	for (u32 i = 0; i < sizeof(block); i++)
		block[i] = lrand48();
	for (u8 *at = block; at < block + sizeof(block); at += bytes) {
		crc = cpu_to_le32(~crc32c(~0U, at, bytes - sizeof(crc)));
		memcpy(at + bytes - sizeof(crc), &crc, sizeof(crc));
	}
	return dstb_sum_of(block);
}

static void blocks_with_crcs(void)
{
	for (u32 bytes = 128; bytes <= DSTB_SUM_BYTES; bytes *= 2)
		CHECK(sum_of_structures(bytes) != sum_of_structures(bytes), "%u bytes", bytes);
}

/* ---- the place of the table ---- */

static struct dstb_geometry shape(u64 capacity, u64 limit)
{
	struct dstb_geometry geo = {
		.capacity = capacity, .block_size = 512, .columns = 1, .width = 3, .copies = 2,
		.min_copies = 1,
	};

	dstb_geometry_choose(&geo, limit);
	geo.nr_extents = dstb_geometry_extents(&geo, capacity);
	return geo;
}

/* Returns the first sector after the bitmap of the largest volume with this shape. */
static u64 bitmap_end(struct dstb_geometry geo)
{
	geo.nr_extents = dstb_geometry_max_extents(&geo);
	return dstb_geometry_bitmap_sector(&geo) +
	       (dstb_disk_regions(&geo) + DST_DISK_BITS - 1) / DST_DISK_BITS;
}

static void check_page(const struct dstb_geometry *geo, u64 size, u64 offset)
{
	u64 span = 1ULL << dstb_sums_page_shift(geo), first = offset - offset % span;
	u64 slots = dstb_extent_sectors(geo, dstb_geometry_slots(geo, size));
	u64 at = dstb_geometry_sums_sector(geo, size, offset), end = at + DST_DISK_SUMS_PAGE;
	u64 tail = dstb_geometry_disk_sectors(geo, size) - DST_DISK_TAIL_SECTORS;
	unsigned long long sectors = size;

	CHECK(span <= DST_DISK_SUMS_PAGE * DST_DISK_SUMS * DST_DISK_SUM_BLOCK &&
	      span <= dstb_extent_sectors(geo, 1), "shift %u", geo->shift);
	CHECK(!(at % DST_DISK_SUMS_PAGE), "%llu sectors: a page is not aligned", sectors);
	CHECK((at >= bitmap_end(*geo) && end <= DST_DISK_MAP_SECTOR) ||
	      (at >= geo->data_offset + slots && end <= tail),
	      "%llu sectors: a page lies in other data", sectors);
	CHECK(dstb_geometry_sums_sector(geo, size, first) == at, "%llu sectors", sectors);
	CHECK(!first || dstb_geometry_sums_sector(geo, size, first - 1) + DST_DISK_SUMS_PAGE <= at,
	      "%llu sectors: two pages overlap", sectors);
	CHECK(first + span < slots || end == tail || at < geo->data_offset,
	      "%llu sectors: room is wasted", sectors);
}

static void place_of_table(void)
{
	struct dstb_geometry geo = shape(1, random_size(53) + 1);
	u64 size, slots, early;

	/* A policy may choose the size of extents. */
	if (lrand48() % 2)
		geo.shift = DST_DISK_MIN_REGION + lrand48() % 24;
	size = dstb_extent_sectors(&geo, 1) + random_size(geo.shift + 25);
	slots = dstb_extent_sectors(&geo, dstb_geometry_slots(&geo, size));
	early = (u64)DST_DISK_EARLY_SUMS << dstb_sums_page_shift(&geo);
	check_page(&geo, size, 0);
	check_page(&geo, size, (early - 1) % slots);
	check_page(&geo, size, early % slots);
	check_page(&geo, size, random_word() % slots);
	check_page(&geo, size, slots - 1);
}

/* 1.0 has left a thousandth of a disk unused, if the volume could grow beyond 4 GiB. */
static void check_room(u64 disk)
{
	struct dstb_geometry geo = shape(disk, dstb_geometry_default_limit(disk));
	u64 size = (disk - disk / 1000) / MIB * MIB - geo.data_offset - DST_DISK_TAIL_SECTORS;

	CHECK(dstb_geometry_disk_sectors(&geo, size) <= disk, "a disk of %llu sectors",
	      (unsigned long long)disk);
}

static void room_in_old_layouts(void)
{
	struct dstb_geometry small = shape(MIB, dstb_geometry_default_limit(MIB));

	CHECK(!dstb_geometry_sums_sectors(&small, DST_DISK_EARLY_SUMS * MIB), "a small volume");
	for (u32 i = 0; i < CASES; i++)
		check_room(GIB + 100 * MIB + random_size(44));
}

int main(int argc, char **argv)
{
	srand48(argc > 1 ? atol(argv[1]) : 1);
	known_sums();
	known_sector();
	flipped_bits();
	blocks_with_crcs();
	for (u32 i = 0; i < CASES; i++) {
		round_trip();
		other_owners();
		place_of_table();
	}
	room_in_old_layouts();
	if (!failed)
		printf("sumtest: sums, sectors and the place of the table passed\n");
	return !!failed;
}
