// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the codec of the metadata on disk, kmod/format/superblock.c: wrong fields, torn writes,
 * regions and marks. Prints each failure. With an argument, writes a disk image to that file
 * instead, for tests of programs that read one.
 */
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>

#include "format/superblock.h"
#include "check.h"

#define COPY_BYTES	(DST_DISK_SUPER_SECTORS * 512)
#define AREA_BYTES	(DST_DISK_COPIES * COPY_BYTES)
#define HEAD_BYTES	1712
#define NODE_BYTES	232
#define ARRAY_SIZE(a)	(sizeof(a) / sizeof((a)[0]))

#include "damages.h"

/* These buffers for superblocks are aligned as in the module. */
static struct {
	alignas(8) u8 bytes[AREA_BYTES];
} area, image;
static struct dstb_super good, seen;

static const char *or_none(const char *why)
{
	return why ?: "nothing";
}

static void fill_map(struct dstb_super *super)
{
	struct dstb_geometry *geo = &super->geo;

	geo->capacity = 1000 * MIB;
	geo->block_size = 4096;
	geo->data_offset = DST_DISK_META_SECTORS;
	geo->nr_extents = 500;
	geo->chunk = 128;
	geo->columns = 2;
	geo->shift = 12;
	geo->width = 3;
	geo->copies = 1;
	geo->min_copies = 1;
	super->map_crc = 0x80000001;
	super->map_side = 1;
	super->mode = DST_DISK_MOVING;
	super->label.record.map_gen = (struct dstb_gen) { 7, 3 };
}

/* Fills every field of a superblock. */
static void fill(struct dstb_super *super, u32 nr_nodes, u32 nr_params, u64 sequence)
{
	u32 i;

	memset(super, 0, sizeof(*super));
	super->label.record.flags = DST_DISK_CLEAN;
	super->sequence = sequence;
	super->writer = dstb_release();
	super->format = dstb_newest_format();
	memset(super->volume, 0x55, sizeof(super->volume));
	strcpy(super->name, "a_volume-1.x");
	super->index = nr_nodes - 1;
	super->label.record.nr = nr_nodes;
	super->nr_params = nr_params;
	fill_map(super);
	strcpy(super->policy, "mirror");
	super->failover_ms = 15000;
	super->shared = true;
	super->next_number = 9;
	super->settings = (struct dstb_settings) { { 9000, 7000, 1ULL << 40, 0, 0, 1 } };
	super->primary_node = 0xa0a0a0a0a0a0a000;
	strcpy(super->primary_host, "alpha");
	super->label.promised = 8;
	super->label.bitmap_seq = DSTB_NO_BITMAP_SEQ;
	super->label.record.gen = (struct dstb_gen) { 7, 5 };
	super->label.record.forks[0] = (struct dstb_fork) { 7, { 6, 4 } };
	for (i = 0; i < nr_params; i++) {
		snprintf(super->params[i].name, sizeof(super->params[i].name), "param%u", i);
		super->params[i].value = ~0ULL - i;
	}
	for (i = 0; i < nr_nodes; i++) {
		struct dstb_entry *entry = &super->label.record.entries[i];
		struct dstb_super_node *node = &super->nodes[i];

		memset(node->uuid, 0xa0, sizeof(node->uuid));
		node->uuid[0] = i;
		node->size = 1000 * MIB + i;
		node->weight = 100 + i;
		node->zone = i;
		node->number = 255 - i;
		node->location = (struct dst_disk_location) {
			DST_DISK_TLS, DST_DISK_RESOLVE, cpu_to_le16(7700), { 0x20, i },
			"beta", "disk",
		};
		entry->id = dstb_disk_id(node->uuid);
		entry->flags = i && i == nr_nodes - 1 ? DST_DISK_NODE_WITNESS :
							DST_DISK_NODE_IN_SYNC;
		entry->bitmap_seq = i;
		if (i != 2)
			entry->gen = super->label.record.gen;
	}
	super->label.id = super->label.record.entries[super->index].id;
	memcpy(super->node, super->nodes[super->index].uuid, sizeof(super->node));
}

/* Corrects the crc after a change. */
static void fix_checksum(void *buf)
{
	struct dst_disk_super *disk = buf;

	disk->crc = 0;
	disk->crc = cpu_to_le32(~crc32c(~0U, disk, le32_to_cpu(disk->bytes)));
}

/* Checks the format on disk. It must never change, so that existing disks stay readable. */
static void format(void)
{
	struct dst_disk_super *disk = (void *)image.bytes;
	u32 bytes, nr;

	CHECK(~crc32c(~0U, "123456789", 9) == 0xe3069283, "not crc32c");
	CHECK(sizeof(*disk) == HEAD_BYTES, "%zu", sizeof(*disk));
	CHECK(sizeof(struct dst_disk_node) == NODE_BYTES, "%zu", sizeof(struct dst_disk_node));
	CHECK(offsetof(struct dst_disk_super, volume) == 56, "volume");
	CHECK(offsetof(struct dst_disk_super, capacity) == 144, "capacity");
	CHECK(offsetof(struct dst_disk_super, gen) == 176, "gen");
	CHECK(offsetof(struct dst_disk_super, params) == 576, "params");
	CHECK(offsetof(struct dst_disk_super, map) == 1216, "map");
	for (nr = 1; nr <= DST_DISK_MAX_NODES; nr++)
		CHECK(dstb_disk_bytes(nr, dstb_disk_max_lost(nr)) + DST_DISK_EXTENSION_BYTES <=
		      COPY_BYTES, "no room");
	CHECK(dstb_disk_max_lost(54) == DST_DISK_MAX_LOST, "%u", dstb_disk_max_lost(54));
	CHECK(dstb_disk_max_lost(256) == 49, "%u", dstb_disk_max_lost(256));

	fill(&good, 2, 1, 7);
	bytes = dstb_disk_encode(&good, image.bytes);
	CHECK(bytes == HEAD_BYTES + 2 * NODE_BYTES, "%u bytes", bytes);
	CHECK(!memcmp(image.bytes, "DSTSUPER\17\0\0\0\200\10\0\0", 16), "head");
	CHECK(image.bytes[24] == 7, "sequence");
	bytes = disk->crc;
	fix_checksum(image.bytes);
	CHECK(disk->crc == bytes, "crc");
}

/* The module searches the list by bisection. */
static void order_of_lost(void)
{
	const char *why;
	u32 i;

	fill(&good, 2, 1, 7);
	good.nr_lost = 2;
	good.lost[0] = (struct dstb_super_lost) { .first = 64, .sectors = 0xff };
	for (i = 0; i < 3; i++) {
		good.lost[1] = (struct dstb_super_lost) { .first = 64 * i, .sectors = 0xff00 };
		why = dstb_disk_decode(area.bytes, dstb_disk_encode(&good, area.bytes), &seen);
		CHECK(!why == (i == 2), "%u: %s", i, or_none(why));
	}
}

static void round_trip(u32 nr_nodes, u32 nr_params)
{
	u32 bytes;
	const char *why;

	fill(&good, nr_nodes, nr_params, 1);
	memset(area.bytes, 0xee, sizeof(area.bytes));
	bytes = dstb_disk_encode(&good, area.bytes);
	CHECK(bytes == dstb_disk_bytes(nr_nodes, 0), "%u bytes", bytes);
	CHECK(area.bytes[bytes] == 0xee, "%u nodes: wrote more than it said", nr_nodes);
	memset(&seen, 0xdd, sizeof(seen));
	why = dstb_disk_decode(area.bytes, sizeof(area.bytes), &seen);
	CHECK(!why, "%u nodes, %u parameters: %s", nr_nodes, nr_params, or_none(why));
	CHECK(!memcmp(&good, &seen, sizeof(good)), "%u nodes, %u parameters", nr_nodes, nr_params);
	dstb_disk_encode(&seen, image.bytes);
	CHECK(!memcmp(area.bytes, image.bytes, bytes), "%u nodes", nr_nodes);
	/* The rest of a longer name must not be written to the disk. */
	strcpy(seen.name, "secret-name");
	strcpy(seen.name, "x");
	dstb_disk_encode(&seen, image.bytes);
	why = dstb_disk_decode(image.bytes, bytes, &seen);
	CHECK(!why, "%s", or_none(why));
	CHECK(!seen.name[2], "left: %s", seen.name + 2);
}

static void round_trips(void)
{
	static const u32 nodes[] = { 1, 2, 3, 16, 255, 256 };
	size_t i;

	for (i = 0; i < ARRAY_SIZE(nodes); i++) {
		round_trip(nodes[i], 0);
		round_trip(nodes[i], 1);
		round_trip(nodes[i], DST_DISK_MAX_PARAMS);
	}
}

static void inflict(const struct damage *damage)
{
	u8 *field = area.bytes + damage->offset;
	u64 value = cpu_to_le64(damage->value);

	if (damage->text) {
		memset(field, 0, damage->size);
		memcpy(field, damage->text, strlen(damage->text));
	} else if (damage->size <= sizeof(value)) {
		memcpy(field, &value, damage->size);
	} else {
		memset(field, damage->value, damage->size);
	}
}

static void damaged_fields(void)
{
	const struct dst_disk_super *disk = (void *)area.bytes;
	const char *why;
	size_t i;

	fill(&good, 3, 2, 1);
	memset(image.bytes, 0, sizeof(image.bytes));
	dstb_disk_encode(&good, image.bytes);
	for (i = 0; i < ARRAY_SIZE(damages); i++) {
		const struct damage *damage = &damages[i];

		memcpy(area.bytes, image.bytes, COPY_BYTES);
		inflict(damage);
		if (le32_to_cpu(disk->bytes) <= COPY_BYTES)
			fix_checksum(area.bytes);
		why = dstb_disk_decode(area.bytes, COPY_BYTES, &seen);
		CHECK(why ? damage->why && !strcmp(why, damage->why) : !damage->why,
		      "'%s' or %llx at byte %zu, wanted %s: %s", damage->text ?: "",
		      (unsigned long long)damage->value, damage->offset,
		      or_none(damage->why), or_none(why));
		CHECK(!why || (*why && strlen(why) < 70), "its own sentence: %s", or_none(why));
	}
	/* Here, only the crc is wrong. */
	memcpy(area.bytes, image.bytes, COPY_BYTES);
	area.bytes[offsetof(struct dst_disk_super, crc)] ^= 1;
	why = dstb_disk_decode(area.bytes, COPY_BYTES, &seen);
	CHECK(why && !strcmp(why, "bad crc"), "%s", or_none(why));
}

/*
 * Each single wrong bit must be detected. If the crc is corrected, and the superblock is accepted,
 * it must encode to the same bytes, with this release as its writer.
 */
static void damaged_bits(void)
{
	u32 bytes, bit, taken = 0;
	const char *why;

	fill(&good, 3, 2, 1);
	bytes = dstb_disk_encode(&good, area.bytes);
	for (bit = 0; bit < bytes * 8; bit++) {
		area.bytes[bit / 8] ^= 1 << bit % 8;
		why = dstb_disk_decode(area.bytes, bytes, &seen);
		CHECK(why, "bit %u of byte %u", bit % 8, bit / 8);
		area.bytes[bit / 8] ^= 1 << bit % 8;
	}
	for (bit = 0; bit < bytes * 8; bit += 3) {
		memcpy(image.bytes, area.bytes, bytes);
		image.bytes[bit / 8] ^= 1 << bit % 8;
		if (le32_to_cpu(((struct dst_disk_super *)image.bytes)->bytes) > bytes)
			continue;
		fix_checksum(image.bytes);
		if (dstb_disk_decode(image.bytes, bytes, &seen))
			continue;
		taken++;
		((struct dst_disk_super *)image.bytes)->writer = cpu_to_le64(dstb_release());
		fix_checksum(image.bytes);
		dstb_disk_encode(&seen, image.bytes + COPY_BYTES);
		CHECK(!memcmp(image.bytes, image.bytes + COPY_BYTES, bytes),
		      "bit %u of byte %u does not round trip", bit % 8, bit / 8);
	}
	CHECK(taken > 100, "%u taken", taken);
}

static void truncated(u32 nr_nodes)
{
	u32 bytes, len;
	const char *why;
	void *copy;

	fill(&good, nr_nodes, 2, 1);
	bytes = dstb_disk_encode(&good, area.bytes);
	for (len = 0; len < bytes; len++) {
		/* With a buffer of exactly this size, valgrind and ASan find reads past its end. */
		copy = malloc(len ?: 1);
		if (!copy)
			abort();
		memcpy(copy, area.bytes, len);
		why = dstb_disk_decode(copy, len, &seen);
		CHECK(why && !strcmp(why, len < HEAD_BYTES ? "truncated" : "length out of bounds"),
		      "%u of %u bytes: %s", len, bytes, or_none(why));
		free(copy);
	}
	CHECK(!dstb_disk_decode(area.bytes, bytes, &seen), "all of %u bytes", bytes);
}

static void put(struct dstb_super *super, void *to, u32 nr_nodes, u64 sequence)
{
	fill(super, nr_nodes, nr_nodes % DST_DISK_MAX_PARAMS, sequence);
	super->label.promised += sequence % 1000;
	dstb_disk_encode(super, to);
}

/*
 * Tests torn writes of a superblock with @after nodes and number @sequence. Its copy had @before
 * nodes before, or was blank (0). The other copy is the latest one, with @between nodes. The write
 * reaches only the first sectors, only the last sectors, or a single sector.
 */
static void torn(u64 sequence, u32 before, u32 between, u32 after)
{
	static alignas(8) u8 whole[COPY_BYTES];
	static struct dstb_super latest, next;
	u32 slot = sequence % 2, sectors, way, n, from, to;
	u8 *at = image.bytes + slot * COPY_BYTES;
	bool done;
	enum dstb_disk_state state;
	const char *why;

	memset(area.bytes, 0, sizeof(area.bytes));
	memset(whole, 0, sizeof(whole));
	if (before)
		put(&good, area.bytes + slot * COPY_BYTES, before, sequence - 2);
	put(&latest, area.bytes + !slot * COPY_BYTES, between, sequence - 1);
	put(&next, whole, after, sequence);
	sectors = (dstb_disk_bytes(after, 0) + 511) / 512;
	for (way = 0; way < 3; way++)
		for (n = 0; n <= sectors - (way == 2); n++) {
			from = way == 0 ? 0 : n;
			to = way == 1 ? sectors : n + (way == 2);
			memcpy(image.bytes, area.bytes, sizeof(image.bytes));
			memcpy(at + from * 512, whole + from * 512, (to - from) * 512);
			/* The write is complete if the missing sectors had the same content. */
			done = !memcmp(at, whole, dstb_disk_bytes(after, 0));
			CHECK(done || from > 0 || to < sectors, "not written");
			state = dstb_disk_pick(image.bytes, &seen, &why);
			CHECK(state == DSTB_DISK_VALID && !why, "copy %u, sectors %u..%u: %d, %s",
			      slot, from, to, state, or_none(why));
			CHECK(!memcmp(&seen, done ? &next : &latest, sizeof(seen)),
			      "copy %u, sectors %u..%u: sequence %llu", slot, from, to,
			      (unsigned long long)seen.sequence);
		}
}

static void torn_writes(void)
{
	static const u32 nodes[] = { 0, 1, 3, 64, 256 };
	u32 i, k, sequence;

	for (sequence = 8; sequence < 10; sequence++)
		for (i = 0; i < 5; i++)
			for (k = 1; k < 5; k++)
				torn(sequence, nodes[i], 1 + i, nodes[k]);
}

static void picks(enum dstb_disk_state state, const char *why, u64 sequence, const char *what)
{
	enum dstb_disk_state got;
	const char *said = "nothing set";

	got = dstb_disk_pick(area.bytes, &seen, &said);
	CHECK(got == state, "%s: %d", what, got);
	CHECK(said ? why && !strcmp(said, why) : !why, "%s: %s", what, or_none(said));
	CHECK(state != DSTB_DISK_VALID || seen.sequence == sequence, "%s: %llu", what,
	      (unsigned long long)seen.sequence);
}

static struct dst_disk_super *copy(u32 n)
{
	return (void *)(area.bytes + n * COPY_BYTES);
}

/* Writes copies 0 and 1 with the sequence numbers @a and @b. */
static void two(u64 a, u64 b)
{
	put(&good, copy(0), 2, a);
	put(&good, copy(1), 2, b);
}

static void nothing_of_ours(void)
{
	u32 i;

	memset(area.bytes, 0, sizeof(area.bytes));
	picks(DSTB_DISK_BLANK, NULL, 0, "zeros");
	for (i = 0; i < AREA_BYTES; i = i * 2 + 1) {
		area.bytes[i] = 1;
		picks(DSTB_DISK_FOREIGN, NULL, 0, "a byte");
		area.bytes[i] = 0;
	}
	area.bytes[AREA_BYTES - 1] = 1;
	picks(DSTB_DISK_FOREIGN, NULL, 0, "the last byte");
	memset(area.bytes, 0xff, sizeof(area.bytes));
	picks(DSTB_DISK_FOREIGN, NULL, 0, "ones");
	memset(area.bytes, 0, sizeof(area.bytes));
	memcpy(area.bytes + 512, DST_DISK_MAGIC, 8);
	picks(DSTB_DISK_FOREIGN, NULL, 0, "the magic elsewhere");
	memset(area.bytes, 0, sizeof(area.bytes));
	memcpy(area.bytes + COPY_BYTES, DST_DISK_MAGIC, 8);
	picks(DSTB_DISK_CORRUPT, "length out of bounds", 0, "the magic in copy 1");
	memset(area.bytes, 0, sizeof(area.bytes));
	memcpy(area.bytes, DST_DISK_MAGIC, 8);
	picks(DSTB_DISK_CORRUPT, "length out of bounds", 0, "the magic in copy 0");
}

static void choices(void)
{
	two(4, 5);
	picks(DSTB_DISK_VALID, NULL, 5, "both");
	two(6, 5);
	picks(DSTB_DISK_VALID, NULL, 6, "both");
	two(6, ~0ULL);
	picks(DSTB_DISK_VALID, NULL, ~0ULL, "the last sequence number of all");
	memset(copy(1), 0, COPY_BYTES);
	picks(DSTB_DISK_VALID, NULL, 6, "copy 0 alone");
	two(6, 5);
	memset(copy(0), 0xee, COPY_BYTES);
	picks(DSTB_DISK_VALID, NULL, 5, "copy 1 alone");
	two(6, 5);
	copy(0)->capacity ^= 1;
	picks(DSTB_DISK_VALID, NULL, 5, "copy 0 corrupt");
	copy(1)->capacity ^= 1;
	picks(DSTB_DISK_CORRUPT, "bad crc", 0, "both corrupt");
	two(6, 5);
	copy(0)->copies = 0;
	fix_checksum(copy(0));
	memset(copy(1), 0, 512);
	picks(DSTB_DISK_CORRUPT, "number of copies out of bounds", 0, "copy 0 invalid");
	two(5, 7);
	picks(DSTB_DISK_VALID, NULL, 7, "copy 0 with an odd number");
	two(9, 7);
	picks(DSTB_DISK_VALID, NULL, 7, "copy 0 with an odd number, higher");
	two(9, 8);
	picks(DSTB_DISK_CORRUPT, "sequence number of the other copy", 0, "swapped");
}

/* If a newer DST wrote the latest copy, the older copy must not be used instead. */
static void needs_newer(void)
{
	u32 next = dstb_newest_format() + 1;

	two(6, 5);
	copy(0)->format = cpu_to_le64(next);
	fix_checksum(copy(0));
	picks(DSTB_DISK_NEWER, "needs a newer DST", 0, "the latest is newer");
	CHECK(!strcmp(seen.name, good.name) && !memcmp(seen.volume, good.volume, 16) &&
	      !memcmp(seen.node, good.node, 16) && seen.format == next, "its head");
	copy(0)->format = 0;
	copy(0)->flags = cpu_to_le32(1U << 20);
	copy(0)->writer = cpu_to_le64(dstb_release() + 1);
	strcpy(copy(0)->name, "\033[2J");
	fix_checksum(copy(0));
	picks(DSTB_DISK_NEWER, "needs a newer DST", 0, "a later release has set a new flag");
	CHECK(!strcmp(seen.name, "?"), "its name is not fit for a terminal");
	two(6, 5);
	copy(0)->nodes[0].reserved[0] = 1;
	copy(0)->writer = cpu_to_le64(dstb_release() + 1);
	fix_checksum(copy(0));
	picks(DSTB_DISK_NEWER, "needs a newer DST", 0, "a later release has added to a node");
	two(6, 5);
	copy(0)->version = cpu_to_le32(DST_DISK_VERSION + 1);
	fix_checksum(copy(0));
	picks(DSTB_DISK_NEWER, "needs a newer DST", 0, "the latest is of the next version");
	copy(0)->bytes = cpu_to_le32(offsetof(struct dst_disk_super, index));
	fix_checksum(copy(0));
	picks(DSTB_DISK_NEWER, "needs a newer DST", 0, "the next version has only the head");
	copy(0)->sequence ^= cpu_to_le64(8);
	picks(DSTB_DISK_VALID, NULL, 5, "the latest is newer, and torn");
	two(6, 5);
	copy(1)->format = cpu_to_le64(next);
	fix_checksum(copy(1));
	picks(DSTB_DISK_VALID, NULL, 6, "the one before is newer");
	copy(0)->capacity ^= 1;
	picks(DSTB_DISK_NEWER, "needs a newer DST", 0, "one newer, one torn");
}

/* Appends an extension to copy 0, and returns it. Each byte of its data is its type. */
static struct dst_disk_extension *extend(u16 type, u16 flags, u32 bytes)
{
	u32 at = le32_to_cpu(copy(0)->bytes);
	struct dst_disk_extension *new = (void *)(area.bytes + at);

	*new = (struct dst_disk_extension) { cpu_to_le16(type), cpu_to_le16(flags),
					     cpu_to_le32(bytes) };
	memset(new->data, type, (bytes + 7) / 8 * 8);
	copy(0)->bytes = cpu_to_le32(at + sizeof(*new) + (bytes + 7) / 8 * 8);
	fix_checksum(copy(0));
	return new;
}

static void extensions(void)
{
	struct dst_disk_extension *last;
	const char *why;

	two(6, 5);
	extend(101, DST_DISK_EXTENSION_KEEP, 3);
	extend(102, 0, 100);
	extend(103, 0xfffe, 0);
	extend(104, 0xffff, 1900);
	picks(DSTB_DISK_VALID, NULL, 6, "extensions");
	dstb_disk_encode(&seen, image.bytes);
	two(6, 5);
	extend(101, DST_DISK_EXTENSION_KEEP, 3);
	last = extend(104, 0xffff, 1900);
	CHECK(!memcmp(image.bytes, area.bytes, le32_to_cpu(copy(0)->bytes)), "kept and dropped");
	for (u32 bytes = 1905; bytes; bytes = bytes == 1905 ? ~0U - 8 : bytes + 1) {
		last->bytes = cpu_to_le32(bytes);
		fix_checksum(copy(0));
		why = dstb_disk_decode(area.bytes, COPY_BYTES, &seen);
		CHECK(why && strstr(why, "extension"), "%u bytes: %s", bytes, or_none(why));
	}
}

static bool has_sums(const struct dstb_sums_state *want)
{
	const struct dstb_sums_state *got = &seen.sums;

	return !dstb_disk_decode(area.bytes, COPY_BYTES, &seen) && got->salt == want->salt &&
	       got->summed == want->summed && got->floor.era == want->floor.era &&
	       got->floor.count == want->floor.count && got->era == want->era &&
	       got->rescued == want->rescued && got->off == want->off;
}

/* 1.0 must drop the state of the checksums, and keep that they are off. */
static void extensions_of_sums(void)
{
	const struct dstb_sums_state on = { 0x0807060504030201, 9, { 10, 11 }, 12, true, false };
	const struct dstb_sums_state off = { .off = true }, none = {};
	const u8 *end;

	two(6, 5);
	end = area.bytes + dstb_super_bytes(&good);
	CHECK(has_sums(&none), "a superblock of 1.0");
	good.sums = on;
	CHECK(area.bytes + dstb_disk_encode(&good, area.bytes) == end + 48 && has_sums(&on), "on");
	CHECK(!memcmp(end, "\1\0\0\0\50\0\0\0\1\2\3\4\5\6\7\10\11\0\0\0\0\0\0\0"
		      "\12\0\0\0\13\0\0\0\0\0\0\0\14\0\0\0\1\0\0\0\0\0\0\0", 48), "on");
	extend(DST_DISK_EXTENSION_NO_SUMS, DST_DISK_EXTENSION_KEEP, 0);
	CHECK(has_sums(&off) && !seen.extension_bytes, "the last one counts");
	CHECK(area.bytes + dstb_disk_encode(&seen, area.bytes) == end + 8 && has_sums(&off), "off");
	CHECK(!memcmp(end, "\2\0\1\0\0\0\0\0", 8), "off");

	two(6, 5);
	extend(DST_DISK_EXTENSION_SUMS, 0, sizeof(struct dst_disk_sums_state) - 1);
	CHECK(has_sums(&none), "a state that is too short");
	extend(DST_DISK_EXTENSION_SUMS, 0, sizeof(struct dst_disk_sums_state) + 8);
	CHECK(!has_sums(&none) && seen.sums.era == 0x01010101, "a longer state of a later release");
}

static void room_for_sums(void)
{
	const struct dstb_sums_state on = { .salt = 1, .era = 1 };

	two(6, 5);
	extend(101, DST_DISK_EXTENSION_KEEP, DST_DISK_EXTENSION_BYTES - 48 - 8);
	picks(DSTB_DISK_VALID, NULL, 6, "a long extension");
	CHECK(dstb_super_has_room(&seen, false), "just enough");
	seen.sums = on;
	dstb_disk_encode(&seen, area.bytes);
	CHECK(has_sums(&on) && seen.extension_bytes == DST_DISK_EXTENSION_BYTES - 48, "with both");
	two(6, 5);
	extend(101, DST_DISK_EXTENSION_KEEP, DST_DISK_EXTENSION_BYTES - 48);
	picks(DSTB_DISK_VALID, NULL, 6, "a longer extension");
	CHECK(!dstb_super_has_room(&seen, false), "too little");
}

static void writers_of_a_guest(void)
{
	const struct dstb_writers writers = { { 0x0102, "alpha", 0 }, { 3, "beta", 0 } };
	const u8 *end;

	two(6, 5);
	end = area.bytes + dstb_super_bytes(&good);
	good.failover_ms = DST_DISK_MIN_FAILOVER;
	good.settings.of[DST_SET_NO_WAIT] = 0;
	good.shared = true;
	good.guest = true;
	good.writers = writers;
	good.sums.salt = 1;
	CHECK(area.bytes + dstb_disk_encode(&good, area.bytes) == end + 168 + 48, "length");
	CHECK(!memcmp(end, "\3\0\0\0\240\0\0\0\2\1\0\0\0\0\0\0alpha", 22), "bytes");
	CHECK(!dstb_disk_decode(area.bytes, sizeof(area.bytes), &seen) && seen.guest &&
	      !memcmp(&seen.writers, &writers, sizeof(writers)) && seen.sums.salt, "decoded");
	good.shared = false;
	dstb_disk_encode(&good, area.bytes);
	CHECK(dstb_disk_decode(area.bytes, sizeof(area.bytes), &seen), "not shared");
	good.shared = true;
	good.writers.next.host[0] = ' ';
	dstb_disk_encode(&good, area.bytes);
	CHECK(dstb_disk_decode(area.bytes, sizeof(area.bytes), &seen), "no name of a host");
}

/* Checks the extents and regions of a volume that has grown to its limit. */
static void grown(u64 limit, u32 extent_shift, u32 region_shift)
{
	struct dstb_geometry geo = {
		.capacity = limit, .block_size = 512, .columns = 1, .width = 5, .copies = 4,
		.min_copies = 1,
	};
	unsigned long long sectors = limit;
	u32 bitmap, bitmap_end, map_end;

	dstb_geometry_choose(&geo, limit);
	geo.nr_extents = dstb_geometry_extents(&geo, limit);
	CHECK(!dstb_geometry_check(&geo), "%llu sectors: %s", sectors, dstb_geometry_check(&geo));
	CHECK(geo.shift == extent_shift, "%llu sectors: %u", sectors, geo.shift);
	CHECK(dstb_geometry_region_shift(&geo) == region_shift, "%llu sectors", sectors);
	CHECK(dstb_disk_regions(&geo) == geo.nr_extents << (extent_shift - region_shift),
	      "%llu sectors", sectors);
	bitmap = dstb_geometry_bitmap_sector(&geo);
	bitmap_end = bitmap + (dstb_disk_regions(&geo) + DST_DISK_BITS - 1) / DST_DISK_BITS;
	map_end = dstb_geometry_map_sector(0, dstb_geometry_granules(&geo));
	CHECK(map_end <= geo.data_offset && bitmap_end <= geo.data_offset,
	      "%llu sectors: the metadata overlaps the data", sectors);
	CHECK(bitmap_end <= DST_DISK_MAP_SECTOR || bitmap >= map_end,
	      "%llu sectors: the map overlaps the bitmap", sectors);
}

/* Extents stay at 64 MiB from 64 TiB to 1 PiB. A region is never larger than an extent. */
static void grown_to_power(u64 limit, u32 power)
{
	u32 extent_shift = power <= 37 ? power - 20 : power <= 41 ? 17 : power - 24;

	grown(limit, extent_shift, power - 22 < extent_shift ? power - 22 : extent_shift);
}

static void regions(void)
{
	struct dstb_geometry geo;
	u32 power;

	grown(1, 11, 11);
	grown(MIB << 12, 11, 11);		/* 4 GiB */
	grown((MIB << 12) + 1, 11, 11);
	grown(MIB << 20, 11, 11);		/* 1 TiB */
	grown((MIB << 20) + 1, 12, 11);
	for (power = 33; power < 54; power++) {
		grown_to_power((1ULL << power) - 1, power);
		grown_to_power(1ULL << power, power);
		grown_to_power((1ULL << power) + 1, power + 1);
	}
	grown_to_power((1ULL << 54) - 1, 54);	/* 8 EiB less a sector */
	for (power = 21; power <= 39; power++) {	/* 1 GiB to 256 TiB */
		dstb_geometry_choose(&geo, dstb_geometry_default_limit(1ULL << power));
		CHECK(geo.shift <= 17 && dstb_subextent_shift(&geo) <= 12, "2^%u sectors", power);
	}
}

/* Compares dstb_span_subextents() with the addresses of single chunks. */
static void spans(u16 columns, u8 shift)
{
	struct dstb_geometry geo = {
		.nr_extents = 3 * columns, .chunk = 256, .columns = columns, .shift = shift,
	};
	u64 total = dstb_address_end(&geo), start, end, at, run, address;
	static u32 inside[3 * 5][32];
	u32 touched, whole, i, e, p;
	struct dstb_span span;

	for (i = 0; i < 40; i++) {
		start = i * 0x9e3779b1ULL % total & ~(i % 2 ? 7ULL : 2047);
		end = start + 8 + (i * i * 0x85ebca6bULL % (total - start) & ~7ULL);
		memset(inside, 0, sizeof(inside));
		for (at = start; at < end; at += run) {
			address = dstb_address_of(&geo, at, &run);
			run = 256 - at % 256 < end - at ? 256 - at % 256 : end - at;
			inside[address >> shift][dstb_subextent_of(&geo, address)] += run;
		}
		dstb_span_init(&span, &geo, start, end);
		for (e = 0; e < geo.nr_extents; e++) {
			for (p = 0, touched = 0, whole = 0; p < 32; p++) {
				touched |= (u32)!!inside[e][p] << p;
				whole |= (u32)(inside[e][p] == dstb_subextents_sectors(&geo, 1))
					 << p;
			}
			CHECK(dstb_span_subextents(&span, e, false) == touched &&
			      dstb_span_subextents(&span, e, true) == whole &&
			      (!touched || (e >= span.first && e < span.last)),
			      "%u columns, range %u, extent %u", columns, i, e);
		}
	}
}

/* Returns a checksum of all that dstb_map_next_group() tells, whatever its order. */
static u64 sum_groups(const struct dstb_map *map, u32 *steps)
{
	struct dstb_extent entry;
	u32 cursor = 0, nr, k;
	u64 sum = 0, key;

	for (*steps = 0; (nr = dstb_map_next_group(map, &cursor, &entry)); ++*steps) {
		key = 4 + 2 * !entry.written + !(entry.flags & DST_DISK_EXTENT_LOST);
		for (k = 0; k < entry.nr; k++)
			key = key * 8 + dstb_slot_node(entry.slots[k]);
		sum += nr * key * key * key;
	}
	return sum;
}

/* The checksum of a large map follows from the shares, and its groups give the same answers. */
static void short_cuts(void)
{
	struct dstb_geometry geo = { .nr_extents = 3000, .width = 3, .shift = 17 };
	static u32 entries[3000 * 5];
	struct dstb_groups *groups = malloc(dstb_groups_bytes(&geo));
	struct dstb_map map, plain;
	u32 crc, extent, i, k;
	bool nodes[7];

	dstb_map_init(&map, &geo, entries);
	dstb_map_group(&map, groups);
	for (i = 0, crc = dstb_map_crc(&map); i < 3100; i++) {
		struct dstb_extent entry = {
			.written = i, .nr = 2, .slots = { dstb_slot(i % 3, i) },
		};

		entry.slots[1] = dstb_slot(i < 3000 ? 3 + i % 3 : 6, i);
		entry.written *= !!(i % 5);
		entry.flags = i % 11 ? 0 : DST_DISK_EXTENT_LOST;
		extent = i * 7 % 3000;
		for (k = 0; k < 8 && i % 100 == 99; k++) {
			if (k == 0)
				crc = dstb_map_crc(&map);
			if (k == 4)
				dstb_map_set(&map, extent, &entry);
			crc ^= dstb_map_crc_share(&map, k % 4);
		}
		CHECK(i % 100 != 99 || crc == dstb_map_crc(&map), "crc after change %u", i);
		dstb_map_set(&map, extent, &entry);
	}
	plain = map;
	plain.groups = NULL;
	CHECK(sum_groups(&map, &i) == sum_groups(&plain, &k), "the kinds of the groups");
	CHECK(i <= 6 * DSTB_KINDS && k == 3000, "%u groups of %u extents", i, k);
	for (i = 0; i < 128 * 8; i++) {
		for (k = 0; k < 7; k++)
			nodes[k] = i >> k & 1;
		k = i / 128 < 7 ? i / 128 : DSTB_ANY_NODE;
		CHECK(map.groups && dstb_map_covers(&map, nodes, 7, k) ==
		      dstb_map_covers(&plain, nodes, 7, k), "groups, case %u", i);
	}
	free(groups);
}

/* Tests a sector of the bitmap. It must be refused with any wrong bit, or at another position. */
static void marks(void)
{
	u64 words[DST_DISK_BITS_WORDS], seen[DST_DISK_BITS_WORDS];
	struct dst_disk_bits made, got;
	u32 i;

	CHECK(sizeof(made) == 512, "%zu bytes", sizeof(made));
	CHECK((u64)DST_DISK_BITMAP_SECTORS * DST_DISK_BITS >= DST_DISK_MAX_REGIONS, "too few");
	for (i = 0; i < DST_DISK_BITS_WORDS; i++)
		words[i] = 0x0102030405060708ULL * (i + 1);
	dstb_disk_bits_encode(&made, 1047, 9, words);
	CHECK(((u8 *)&made)[0] == 8 && ((u8 *)&made)[7] == 1, "not little-endian");
	CHECK(dstb_disk_bits_decode(&made, 1047, seen), "refused");
	CHECK(!memcmp(words, seen, sizeof(words)), "other bits");
	CHECK(!dstb_disk_bits_decode(&made, 1046, seen), "taken for another");
	for (i = 0; i < sizeof(made) * 8; i++) {
		got = made;
		((u8 *)&got)[i / 8] ^= 1 << i % 8;
		CHECK(!dstb_disk_bits_decode(&got, 1047, seen), "bit %u is wrong", i);
	}
	memset(&got, 0, sizeof(got));
	CHECK(!dstb_disk_bits_decode(&got, 0, seen), "zeros");
}

static void mark(u64 (*bitmap)[DST_DISK_BITS_WORDS], u32 nr)
{
	u32 in = nr % DST_DISK_BITS;

	bitmap[nr / DST_DISK_BITS][in / 64] |= 1ULL << in % 64;
}

/* Puts a map on side 1. Extent n is in slot 499 - n of node 0, and only extent 0 is unwritten. */
static void put_map(u8 *meta)
{
	struct dstb_extent entry = { .nr = 1 };
	struct dstb_map map;
	u32 i;

	dstb_map_init(&map, &good.geo, meta + dstb_geometry_map_sector(1, 0) * 512);
	for (i = 0; i < map.geo.nr_extents; i++) {
		entry.written = i ? dstb_all_subextents(&map.geo) : 0;
		entry.slots[0] = dstb_slot(0, map.geo.nr_extents - 1 - i);
		dstb_map_set(&map, i, &entry);
	}
	for (i = 0; i < DST_DISK_COPIES; i++) {
		copy(i)->map.crc = cpu_to_le32(dstb_map_crc(&map));
		fix_checksum(copy(i));
	}
}

/* Writes copies 8 and 9 and a map, and marks regions 0, 1, 2, 15 and the last one. */
static int write_medium(const char *path)
{
	static const u32 marked[] = { 0, 1, 2, 15, DST_DISK_MAX_REGIONS - 1 };
	static u64 words[DST_DISK_BITMAP_SECTORS][DST_DISK_BITS_WORDS];
	static struct {
		alignas(8) u8 bytes[MIB * 512];
	} meta;
	struct dst_disk_bits *bitmap;
	FILE *file = fopen(path, "w");
	bool bad;
	u32 i;

	if (!file)
		return 1;
	two(8, 9);
	good.sums = (struct dstb_sums_state) { 0xabcdef, 4096, { 2, 3 }, 4, true, false };
	dstb_disk_encode(&good, copy(1));
	put_map(meta.bytes);
	memcpy(meta.bytes, area.bytes, sizeof(area.bytes));
	bitmap = (void *)(meta.bytes + DST_DISK_BITMAP_SECTOR * 512);
	for (i = 0; i < sizeof(marked) / sizeof(*marked); i++)
		mark(words, marked[i]);
	for (i = 0; i < DST_DISK_BITMAP_SECTORS; i++)
		dstb_disk_bits_encode(&bitmap[i], i, 9, words[i]);
	bad = fwrite(&meta, sizeof(meta), 1, file) != 1;
	return fclose(file) || bad;
}

int main(int argc, char **argv)
{
	if (argc > 1)
		return write_medium(argv[1]);
	format();
	round_trips();
	order_of_lost();
	damaged_fields();
	damaged_bits();
	truncated(1);
	truncated(16);
	torn_writes();
	nothing_of_ours();
	choices();
	needs_newer();
	extensions();
	extensions_of_sums();
	room_for_sums();
	writers_of_a_guest();
	regions();
	short_cuts();
	spans(1, 11);
	spans(1, 17);
	spans(3, 13);
	spans(5, 17);
	marks();
	if (!failed)
		printf("disktest: superblocks, torn writes, regions and marks passed\n");
	return !!failed;
}
