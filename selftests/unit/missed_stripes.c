// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the table of missed stripes with each number of shards and each size of extents: it forgets
 * no mark, and fits into the metadata area. "selftests/lint units" runs this.
 */
#include <err.h>
#include <stdlib.h>

#include "recovery/missed_stripes.h"
#include "recovery/record.h"

#define MUST(claim)	must(claim, #claim)
#define EXTENTS		60	/* so that each table has several sectors */
#define SECTORS		40	/* of the largest table for these */
#define WRITES		300
#define TIB		2147483648ULL	/* sectors */

struct write {
	u64 address;
	u32 nr_sectors;
	u32 shard;
};

static struct dstb_geometry geo;

static void must(bool ok, const char *claim)
{
	if (!ok)
		errx(1, "%u+%u, shift %u, data at %u: not true: %s", geo.data,
		     geo.copies - geo.data, geo.shift, geo.data_offset, claim);
}

/* Half of the writes go to the last extent, so that many shards meet in a span. */
static struct write random_write(void)
{
	u32 rows = dstb_subextents_sectors(&geo, 1) / DST_DISK_ROW,
	    first = random() % rows;
	u32 subextent = random() % dstb_count_subextents(dstb_all_subextents(&geo));
	u32 extent = random() % 2 ? EXTENTS - 1 : random() % EXTENTS;
	u32 nr = random() % 4 ? 1 : 1 + random() % (rows - first);

	return (struct write) {
		dstb_subextent_address(&geo, extent, subextent) + first * DST_DISK_ROW,
		nr * DST_DISK_ROW, random() % geo.copies,
	};
}

static bool add(struct dst_disk_stripes *table, const struct write *write)
{
	return dstb_stripes_add(table, &geo, write->address, write->nr_sectors, write->shard);
}

/* Returns the sectors from @at to @end that one of @shards has missed. Checks each run. */
static u64 count_missed(const struct dst_disk_stripes *table, u64 at, u64 end, u32 shards)
{
	u32 missed, run, unused;
	u64 count = 0;

	for (; at < end; at += run) {
		missed = dstb_stripes_missed(table, &geo, at, &run);
		MUST(run && missed == dstb_stripes_missed(table, &geo, at + run - 1, &unused));
		MUST(missed == dstb_stripes_missed(table, &geo, at + random() % run, &unused));
		if (missed & shards)
			count += run < end - at ? run : end - at;
	}
	return count;
}

static bool is_marked(const struct dst_disk_stripes *table, const struct write *write)
{
	return count_missed(table, write->address, write->address + write->nr_sectors,
			    1U << write->shard) == write->nr_sectors;
}

/* One row marks one stripe of one shard; in extents above 64 MiB, a 1024th of the extent. */
static void test_precision(void)
{
	u64 end = dstb_extent_sectors(&geo, EXTENTS), part = dstb_extent_sectors(&geo, 1) / 1024;
	struct dst_disk_stripes table[SECTORS] = {};
	struct write write = random_write();

	write.nr_sectors = DST_DISK_ROW;
	MUST(add(table, &write) && !add(table, &write));
	MUST(count_missed(table, 0, end, ~0U) == (part > DST_DISK_CHUNK ? part : DST_DISK_CHUNK));
	MUST(!count_missed(table, 0, end, ~(1U << write.shard)));
}

/* Node i has shard i + extent. So the last node has the same shards as node 0. */
static void fill_map(struct dstb_map *map)
{
	static u32 entries[EXTENTS * 2 * DST_DISK_MAX_WIDTH];

	dstb_map_init(map, &geo, entries);
	for (u32 extent = 0; extent < EXTENTS; extent++) {
		struct dstb_extent entry = {};

		for (u32 i = 0; i < geo.width; i++)
			dstb_extent_add(&entry, dstb_slot(i, extent), (i + extent) % geo.copies);
		dstb_map_set(map, extent, &entry);
	}
}

/* The nodes get in sync one after the other. */
static void test_pruning(struct dst_disk_stripes *table, const struct write *writes)
{
	static const struct dst_disk_stripes empty[SECTORS];
	struct dstb_record record = { .nr = geo.width };
	static struct dstb_map map;

	fill_map(&map);
	for (u32 node = 0; node < geo.width; node++) {
		record.entries[node].flags = DST_DISK_NODE_IN_SYNC;
		for (u32 i = 0; i < SECTORS; i++) {
			struct dst_disk_stripes before = table[i];
			bool changed = dstb_stripes_prune(&table[i], i, &map, &record, NULL);

			MUST(changed == !!memcmp(&before, &table[i], sizeof(before)));
		}
		for (const struct write *write = writes; write < writes + WRITES; write++) {
			u32 turn = (write->address >> geo.shift) % geo.copies;
			u32 holder = (write->shard + geo.copies - turn) % geo.copies ?: geo.copies;

			MUST(is_marked(table, write) == (holder > node));
		}
	}
	MUST(!memcmp(table, empty, sizeof(empty)));
}

static void test_marks(void)
{
	struct dst_disk_stripes tables[2][SECTORS] = {};
	struct write writes[WRITES];

	MUST(dstb_geometry_stripes_sectors(&geo, EXTENTS) <= SECTORS);
	for (u32 i = 0; i < WRITES; i++) {
		struct dst_disk_stripes *table = tables[i % 2], *sector, before;
		bool changed;

		writes[i] = random_write();
		sector = &table[dstb_stripes_sector(&geo, writes[i].address)];
		before = *sector;
		changed = add(table, &writes[i]);
		MUST(changed == !!memcmp(&before, sector, sizeof(before)));
	}
	for (u32 i = 0; i < WRITES; i++)
		MUST(is_marked(tables[i % 2], &writes[i]));
	for (u32 i = 0; i < SECTORS; i++)
		dstb_stripes_merge(&tables[0][i], &geo, &tables[1][i]);
	test_pruning(tables[0], writes);
}

/* The table of the largest volume lies between the map and the bitmap or the data. */
static void test_room(void)
{
	u32 most = dstb_geometry_max_extents(&geo), bitmap = dstb_geometry_bitmap_sector(&geo);
	u32 first = dstb_geometry_stripes_sector(&geo),
	    nr = dstb_geometry_stripes_sectors(&geo, most);
	double tibs = (double)dstb_geometry_capacity(&geo, most) / TIB;

	MUST(most > dstb_journal_extents(&geo) && !(first % 8));
	MUST(dstb_geometry_map_sector(0, dstb_geometry_max_granules(&geo)) <= first);
	MUST(first + nr <= (bitmap > first ? bitmap : geo.data_offset));
	MUST(dstb_stripes_sector(&geo, dstb_extent_sectors(&geo, most) - 1) < nr);
	/* Up to a limit of 2 TiB, an extent has fewer than 64 stripes, but takes a whole span. */
	MUST(nr / 2048.0 <= 1.3 * tibs * (geo.shift < 13 ? 1 << (13 - geo.shift) : 1) + 1 / 256.0);
}

int main(void)
{
	for (u32 n = 0; n < (DST_DISK_MAX_DATA - 1) * DST_DISK_MAX_PARITY; n++) {
		geo = (struct dstb_geometry) { .nr_extents = EXTENTS, .columns = 1 };
		geo.data = 2 + n / DST_DISK_MAX_PARITY;
		geo.copies = geo.data + 1 + n % DST_DISK_MAX_PARITY;
		geo.width = geo.copies + 1;
		for (u64 limit = TIB / 256; limit <= TIB << 23; limit *= 2) {
			dstb_geometry_choose(&geo, dstb_geometry_pad_limit(&geo, limit));
			test_room();
			test_precision();
			test_marks();
		}
	}
	return 0;
}
