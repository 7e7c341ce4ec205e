// SPDX-License-Identifier: GPL-2.0
/*
 * superdump: prints the metadata at the front of a disk as JSON: both copies of the superblock, and
 * which of them is in use. With --bitmap, prints the marked regions instead, and with --map the
 * extent map. Reads without the page cache, to see what the module has just written.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "format/superblock.h"

#define AREA_BYTES	(DST_DISK_MAP_SECTOR * 512)
#define COPY_BYTES	(DST_DISK_SUPER_SECTORS * 512)
#define ALIGNMENT	4096 /* enough for O_DIRECT anywhere */

static const char usage[] =
	"usage: superdump DEVICE            both copies, as JSON\n"
	"       superdump --copy N DEVICE   copy 0 or 1, as JSON\n"
	"       superdump --bitmap DEVICE   marked regions, a range FIRST-LAST a line\n"
	"       superdump --map DEVICE      the extent map, and which sides have it, as JSON\n"
	"DEVICE may be a file. Status 0 whatever the medium holds, 1 when marks are damaged,\n"
	"2 when it can't be read.\n";

static __noreturn void fail(const char *path, const char *what, int err)
{
	fprintf(stderr, "superdump: %s: %s%s%s\n", path, what, err ? ": " : "",
		err ? strerror(err) : "");
	exit(2);
}

static int open_direct(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);

	if (fd < 0 && errno == EINVAL)
		fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		fail(path, "open", errno);
	return fd;
}

static void *allocate(size_t bytes)
{
	void *memory;

	if (posix_memalign(&memory, ALIGNMENT, bytes))
		fail("buffer", "memory", ENOMEM);
	return memory;
}

/* Reads the metadata area up to the map. */
static u8 *read_area(const char *path)
{
	u8 *area = allocate(AREA_BYTES);
	int fd = open_direct(path);
	size_t done = 0;
	ssize_t got;

	for (; done < AREA_BYTES; done += got) {
		got = pread(fd, area + done, AREA_BYTES - done, done);
		if (got <= 0)
			fail(path, "read", got ? errno : EIO);
	}
	close(fd);
	return area;
}

static json_t *hex(const u8 *bytes, size_t len, bool dashes)
{
	char text[40], *p = text;
	size_t i;

	for (i = 0; i < len; i++)
		p += sprintf(p, "%s%02x",
			     dashes && (i == 4 || i == 6 || i == 8 || i == 10) ? "-" : "",
			     bytes[i]);
	return json_string(text);
}

static json_t *uuid(const u8 *bytes)
{
	return hex(bytes, 16, true);
}

/* Returns a string, because a JSON number can't hold all 64 bits. */
static json_t *hex_number(u64 value)
{
	char text[20];

	snprintf(text, sizeof(text), "%016llx", (unsigned long long)value);
	return json_string(text);
}

static json_t *number(u64 value)
{
	return value > INT64_MAX ? hex_number(value) : json_integer((json_int_t)value);
}

static json_t *gen_json(struct dstb_gen gen)
{
	if (!gen.term)
		return json_null();
	return json_pack("{s:o, s:o}", "term", hex_number(gen.term), "index", number(gen.index));
}

static json_t *location_json(const struct dst_disk_location *at)
{
	static const char *const transports[] = { NULL, "tcp", "tls", "mptcp" };
	char address[INET6_ADDRSTRLEN];
	struct in6_addr ip;

	if (!at->transport)
		return json_null();
	memcpy(&ip, at->address, sizeof(ip));
	if (IN6_IS_ADDR_V4MAPPED(&ip))
		inet_ntop(AF_INET, &ip.s6_addr[12], address, sizeof(address));
	else
		inet_ntop(AF_INET6, &ip, address, sizeof(address));
	return json_pack("{s:s, s:s, s:i, s:s, s:b, s:s}", "transport", transports[at->transport],
			 "address", address, "port", le16_to_cpu(at->port), "host", at->host,
			 "resolve", !!(at->flags & DST_DISK_RESOLVE), "export", at->export);
}

static json_t *node_json(const struct dstb_super_node *node, const struct dstb_entry *entry)
{
	return json_pack("{s:o, s:o, s:o, s:o, s:o, s:b, s:b, s:b, s:b, s:b, s:b, s:i, s:o, s:o}",
			 "uuid", uuid(node->uuid), "location", location_json(&node->location),
			 "size", number(node->size), "weight", number(node->weight), "zone",
			 number(node->zone), "in_sync", !!(entry->flags & DST_DISK_NODE_IN_SYNC),
			 "witness", !!(entry->flags & DST_DISK_NODE_WITNESS),
			 "invalid", !!(entry->flags & DST_DISK_NODE_INVALID),
			 "inconsistent", !!(entry->flags & DST_DISK_NODE_INCONSISTENT),
			 "leaving", node->leaving,
			 "abandoned", !!(entry->flags & DST_DISK_NODE_ABANDONED),
			 "rank", entry->rank, "gen", gen_json(entry->gen),
			 "bitmap_seq", number(entry->bitmap_seq));
}

static void add_lists(json_t *json, const struct dstb_super *super)
{
	json_t *forks = json_array(), *params = json_object(), *nodes = json_array();
	const struct dstb_record *record = &super->label.record;
	u32 i;

	for (i = 0; i < DST_DISK_FORKS && record->forks[i].timeline; i++)
		json_array_append_new(forks, gen_json(record->forks[i].from));
	for (i = 0; i < super->nr_params; i++)
		json_object_set_new(params, super->params[i].name, number(super->params[i].value));
	for (i = 0; i < super->label.record.nr; i++)
		json_array_append_new(nodes, node_json(&super->nodes[i], &record->entries[i]));
	json_object_set_new(json, "forks", forks);
	json_object_set_new(json, "params", params);
	json_object_set_new(json, "nodes", nodes);
}

static void add_geometry(json_t *json, const struct dstb_geometry *geo)
{
	json_object_set_new(json, "block_size", number(geo->block_size));
	json_object_set_new(json, "copies", number(geo->copies));
	json_object_set_new(json, "data", number(geo->data));
	json_object_set_new(json, "journal_extents", number(dstb_journal_extents(geo)));
	json_object_set_new(json, "min_copies", number(geo->min_copies));
	json_object_set_new(json, "capacity", number(geo->capacity));
	json_object_set_new(json, "data_offset", number(geo->data_offset));
	json_object_set_new(json, "region_shift", number(dstb_geometry_region_shift(geo)));
	json_object_set_new(json, "regions", number(dstb_disk_regions(geo)));
	json_object_set_new(json, "extent_shift", number(geo->shift));
	json_object_set_new(json, "extents", number(geo->nr_extents));
	json_object_set_new(json, "width", number(geo->width));
	json_object_set_new(json, "columns", number(geo->columns));
	json_object_set_new(json, "chunk", number(geo->chunk));
}

static void add_modes(json_t *json, const struct dstb_super *super)
{
	u32 mode = super->mode;

	json_object_set_new(json, "shared", json_boolean(super->shared));
	json_object_set_new(json, "moving", json_boolean(mode & DST_DISK_MOVING));
	json_object_set_new(json, "paused", json_boolean(super->settings.of[DST_SET_PAUSED]));
}

/* Without a salt, the volume has no checksums. */
static json_t *sums_json(const struct dstb_sums_state *sums)
{
	return json_pack("{s:b, s:o, s:b, s:o, s:o, s:{s:o, s:o}, s:b}", "off", sums->off,
			 "salt", sums->salt ? hex_number(sums->salt) : json_null(),
			 "all_summed", sums->summed == DST_DISK_ALL_SUMMED,
			 "summed", sums->summed == DST_DISK_ALL_SUMMED ? json_null() :
									 number(sums->summed),
			 "era", number(sums->era), "floor", "era", number(sums->floor.era),
			 "count", number(sums->floor.count), "rescued", sums->rescued);
}

static json_t *super_json(const struct dstb_super *super)
{
	u32 flags = super->label.record.flags;
	json_t *json;

	json = json_pack("{s:o, s:b, s:o, s:o, s:o, s:o, s:o}", "sequence",
			 number(super->sequence), "clean", !!(flags & DST_DISK_CLEAN),
			 "writer", hex_number(super->writer), "format", number(super->format),
			 "extension_bytes", number(super->extension_bytes),
			 "volume", uuid(super->volume),
			 "node", uuid(super->node));
	json_object_set_new(json, "quiesced", json_boolean(flags & DST_DISK_QUIESCED));
	json_object_set_new(json, "name", json_string(super->name));
	json_object_set_new(json, "index", number(super->index));
	add_geometry(json, &super->geo);
	json_object_set_new(json, "journal", hex_number(super->journal.id));
	json_object_set_new(json, "tail", number(super->journal.position));
	json_object_set_new(json, "map_gen", gen_json(super->label.record.map_gen));
	json_object_set_new(json, "map_crc", number(super->map_crc));
	json_object_set_new(json, "map_side", number(super->map_side));
	json_object_set_new(json, "policy", json_string(super->policy));
	json_object_set_new(json, "gen", gen_json(super->label.record.gen));
	json_object_set_new(json, "promised", hex_number(super->label.promised));
	json_object_set_new(json, "primary_host", json_string(super->primary_host));
	json_object_set_new(json, "primary_node", hex_number(super->primary_node));
	json_object_set_new(json, "failover_ms", number(super->failover_ms));
	json_object_set_new(json, "sums", sums_json(&super->sums));
	add_modes(json, super);
	add_lists(json, super);
	return json;
}

static json_t *copy_json(const u8 *area, u32 n)
{
	static struct dstb_super super;
	const char *why = dstb_disk_decode(area + n * COPY_BYTES, COPY_BYTES, &super);
	json_t *json;

	json = json_pack("{s:i, s:b, s:s?, s:o}", "copy", (int)n, "valid", !why, "why", why,
			 "super", why ? json_null() : super_json(&super));
	/* This copy is valid by itself, but dstb_disk_pick() refuses it at this position. */
	if (!why && super.sequence % DST_DISK_COPIES != n) {
		json_object_set_new(json, "valid", json_false());
		json_object_set_new(json, "why", json_string("sequence number of the other copy"));
	}
	return json;
}

static json_t *all_json(const u8 *area)
{
	static const char *const states[] = {
		[DSTB_DISK_VALID] = "valid",
		[DSTB_DISK_BLANK] = "blank",
		[DSTB_DISK_CORRUPT] = "corrupt",
		[DSTB_DISK_FOREIGN] = "foreign",
		[DSTB_DISK_NEWER] = "newer",
	};
	static struct dstb_super super;
	json_t *copies = json_array();
	enum dstb_disk_state state;
	const char *why;
	u32 n;

	for (n = 0; n < DST_DISK_COPIES; n++)
		json_array_append_new(copies, copy_json(area, n));
	state = dstb_disk_pick(area, &super, &why);
	return json_pack("{s:s, s:s?, s:o, s:o, s:o}", "state",
			 states[state], "why", why, "counts",
			 state == DSTB_DISK_VALID ? number(super.sequence % DST_DISK_COPIES) :
						    json_null(),
			 "super",
			 state == DSTB_DISK_VALID ? super_json(&super) : json_null(),
			 "copies", copies);
}

/* Reads one side into @map, and checks it like an assembly. Returns NULL, or what is wrong. */
static const char *read_side(int fd, const struct dstb_super *super, u32 side, struct dstb_map *map)
{
	const struct dstb_record *record = &super->label.record;
	u32 slots[DST_DISK_MAX_NODES], all = 0, nr, i;
	const char *why;
	u8 *scratch;

	for (i = 0; i < dstb_geometry_granules(&map->geo); i++)
		if (pread(fd, (u8 *)map->entries + i * DSTB_MAP_GRANULE, DSTB_MAP_GRANULE,
			  dstb_geometry_map_sector(side, i) * 512L) != DSTB_MAP_GRANULE)
			return "unreadable";
	if (dstb_map_crc(map) != super->map_crc)
		return "bad crc";
	for (nr = 0; nr < record->nr && !dstb_record_is_witness(record, nr); all += slots[nr++])
		slots[nr] = dstb_geometry_slots(&map->geo, super->nodes[nr].size);
	scratch = memset(allocate(all / 8 + 1), 0, all / 8 + 1);
	why = dstb_map_decode(map, slots, nr, scratch);
	free(scratch);
	return why;
}

static json_t *extents_json(const struct dstb_map *map)
{
	json_t *extents = json_array(), *nodes, *slots, *shards;
	struct dstb_extent entry;
	u32 extent, i;

	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		nodes = json_array();
		slots = json_array();
		shards = dstb_has_parity(&map->geo) ? json_array() : NULL;
		for (i = 0; i < entry.nr; i++) {
			json_array_append_new(nodes, number(dstb_slot_node(entry.slots[i])));
			json_array_append_new(slots, number(dstb_slot_index(entry.slots[i])));
			json_array_append_new(shards, number(entry.shards[i]));
		}
		json_array_append_new(extents, json_pack("{s:b, s:o, s:b, s:b, s:o, s:o, s:o*}",
							 "unwritten", !entry.written,
							 "subextents", number(entry.written),
							 "lost", entry.flags & DST_DISK_EXTENT_LOST,
							 "suspect",
							 entry.flags & DST_DISK_EXTENT_SUSPECT,
							 "nodes", nodes, "slots", slots,
							 "shards", shards));
	}
	return extents;
}

/* "side" is the side that the superblock names. "extents" is null if neither side is valid. */
static json_t *map_json(const char *path, const u8 *area)
{
	json_t *sides = json_array(), *extents = NULL;
	static struct dstb_super super;
	struct dstb_map map;
	int fd = open_direct(path);
	const char *why;
	u32 side;

	if (dstb_disk_pick(area, &super, &why) != DSTB_DISK_VALID)
		fail(path, "no valid superblock describes a map", 0);
	map.geo = super.geo;
	map.entries = allocate(dstb_geometry_granules(&map.geo) * DSTB_MAP_GRANULE);
	for (side = 0; side < 2; side++) {
		why = read_side(fd, &super, side, &map);
		json_array_append_new(sides, json_pack("{s:b, s:s?, s:i}", "valid", !why, "why",
						       why, "sector",
						       dstb_geometry_map_sector(side, 0)));
		if (!why && !extents)
			extents = extents_json(&map);
	}
	free(map.entries);
	close(fd);
	return json_pack("{s:i, s:o, s:o?}", "side", super.map_side, "sides", sides,
			 "extents", extents);
}

static bool bit_set(const struct dst_disk_bits *bitmap, u32 n)
{
	u32 in = n % DST_DISK_BITS;

	return n < DST_DISK_MAX_REGIONS &&
	       le64_to_cpu(bitmap[n / DST_DISK_BITS].words[in / 64]) >> in % 64 & 1;
}

/* Returns true if no volume has used this sector of the bitmap: it is all zeros then. */
static bool never_used(const struct dst_disk_bits *sector)
{
	static const struct dst_disk_bits zeros;

	return !memcmp(sector, &zeros, sizeof(zeros));
}

static bool print_bitmap(const char *path, u8 *area)
{
	struct dst_disk_bits *bitmap = (void *)(area + DST_DISK_BITMAP_SECTOR * 512);
	u64 words[DST_DISK_BITS_WORDS];
	bool damaged = false;
	u32 n, first = 0;

	for (n = 0; n < DST_DISK_BITMAP_SECTORS; n++) {
		if (never_used(&bitmap[n]) || dstb_disk_bits_decode(&bitmap[n], n, words))
			continue;
		fprintf(stderr, "superdump: %s: sector %u of the bitmap is damaged\n", path, n);
		memset(&bitmap[n], 0, sizeof(bitmap[n]));
		damaged = true;
	}
	for (n = 0; n < DST_DISK_MAX_REGIONS; n++) {
		if (!bit_set(bitmap, n))
			continue;
		if (!n || !bit_set(bitmap, n - 1))
			first = n;
		if (!bit_set(bitmap, n + 1))
			printf("%u-%u\n", first, n);
	}
	return !damaged;
}

static void print(json_t *json)
{
	if (!json)
		fail("JSON", "memory", ENOMEM);
	json_dumpf(json, stdout, JSON_INDENT(2));
	putchar('\n');
	json_decref(json);
}

/* The other functions expect the bitmap at its usual place. */
static void check_bitmap_place(const char *path, const u8 *area)
{
	static struct dstb_super super;
	const char *why;

	if (dstb_disk_pick(area, &super, &why) == DSTB_DISK_VALID &&
	    dstb_geometry_bitmap_sector(&super.geo) != DST_DISK_BITMAP_SECTOR)
		fail(path, "the bitmap of a volume that can grow beyond 256 TiB is not supported",
		     0);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "copy", required_argument, NULL, 'c' },
		{ "bitmap", no_argument, NULL, 'b' },
		{ "map", no_argument, NULL, 'm' },
		{ "help", no_argument, NULL, 'h' },
		{},
	};
	bool bitmap = false, map = false;
	int o, copy = -1;
	bool ok = true;
	u8 *area;

	while ((o = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if (o == 'b') {
			bitmap = true;
		} else if (o == 'm') {
			map = true;
		} else if (o == 'c' && (!strcmp(optarg, "0") || !strcmp(optarg, "1"))) {
			copy = *optarg - '0';
		} else {
			fputs(usage, o == 'h' ? stdout : stderr);
			return o == 'h' ? 0 : 2;
		}
	}
	if (argc - optind != 1 || (bitmap && map) || (copy >= 0 && (bitmap || map))) {
		fputs(usage, stderr);
		return 2;
	}
	area = read_area(argv[optind]);
	if (bitmap)
		check_bitmap_place(argv[optind], area);
	if (bitmap)
		ok = print_bitmap(argv[optind], area);
	else if (map)
		print(map_json(argv[optind], area));
	else
		print(copy >= 0 ? copy_json(area, copy) : all_json(area));
	free(area);
	return fflush(stdout) ? 2 : !ok;
}
