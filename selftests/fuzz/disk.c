// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes superblock.c and sums.c of kmod/format/, and kmod/map/, because the metadata may be
 * damaged or come from another machine.
 *
 * After the flags, the input is a superblock. With FUZZ_OTHER it is both copies: two bytes with the
 * length of the first copy, then the copies. Bytes that are missing from a copy are zero. With
 * FUZZ_SHAPE it is a struct shape, and with FUZZ_MAP a struct map_head and the entries of a map.
 * With FUZZ_SUMS it is a struct sums.
 */
#include "format/sums.h"
#include "fuzz.h"

#define COPY_BYTES	(DST_DISK_SUPER_SECTORS * 512)
#define AREA_BYTES	(DST_DISK_COPIES * COPY_BYTES)
#define FUZZ_SHAPE	4
#define FUZZ_MAP	8
#define FUZZ_SUMS	16
#define MOST_ENTRIES	64

struct shape {
	struct dstb_geometry geo;
	u64 sector;
};

/*
 * Node n has slots[n % 8] slots. The nodes in @set are asked whether they have @copies. The map has
 * so many shards of @parity, if it is wide enough.
 */
struct map_head {
	u8 width;
	u8 last_node;
	u8 set;
	u8 copies;
	u8 slots[8];
	u32 parity;
};

struct sums {
	struct dst_disk_sums sector;
	__le64 salt, address, shard;
};

static struct dstb_super super, other;

/* ---- the shape of a volume ---- */

/*
 * Chunks go to the extents of a stripe in turn. This is slower than the module's way, and plainer.
 */
static u64 wanted_address(const struct dstb_geometry *geo, u64 sector)
{
	u64 extent = 1ULL << geo->shift, stripe = extent * geo->columns,
	    chunk = geo->chunk ?: extent;
	u64 nr = sector % stripe / chunk;

	return sector / stripe * stripe + nr % geo->columns * extent + nr / geo->columns * chunk +
	       sector % chunk;
}

/* With parity, chunks go to the shards of data in turn, behind the journal. */
static void check_shard_address(const struct dstb_geometry *geo, u64 sector)
{
	u64 start = dstb_extent_sectors(geo, dstb_journal_extents(geo)), chunk = sector / 128;
	u64 run, address = dstb_address_of(geo, sector, &run);

	MUST(start >= dstb_journal_sectors(geo) && address + run <= dstb_address_end(geo));
	MUST(address == start + chunk / geo->data * 128 + sector % 128);
	MUST(sector + run == (chunk + 1) * 128 && dstb_column_of(geo, sector) == chunk % geo->data);
	MUST(dstb_sector_in(geo, address, chunk % geo->data) == sector);
	MUST(dstb_erasure_address(dstb_erasure(address, geo->copies - 1)) == address);
	MUST(dstb_erasure_shard(dstb_erasure(address, geo->copies - 1)) == geo->copies - 1U);
}

/* Each function undoes the other within the extents, so both are permutations. */
static void check_address(const struct dstb_geometry *geo, u64 sector)
{
	u64 end = dstb_address_end(geo), run, rest, address = dstb_address_of(geo, sector, &run);

	if (geo->data)
		return check_shard_address(geo, sector);
	MUST(address == wanted_address(geo, sector) && address < end);
	MUST(dstb_sector_of(geo, address) == sector);
	MUST(dstb_sector_of(geo, sector) < end);
	MUST(dstb_address_of(geo, dstb_sector_of(geo, sector), &rest) == sector);
	/* A run is in order, lies in one extent, and splits no block. */
	MUST(run && (address + run - 1) >> geo->shift == address >> geo->shift);
	MUST(dstb_address_of(geo, sector + run / 2, &rest) == address + run / 2);
	MUST(dstb_address_of(geo, sector + run - 1, &rest) == address + run - 1 && rest == 1);
	MUST(!((sector + run) % (geo->block_size >> 9)));
}

/* The page with the sum of an @offset in a data area of @size lies in no other data. */
static void check_sums_page(const struct dstb_geometry *geo, u64 size, u64 offset, u32 bitmap_end)
{
	u64 at = dstb_geometry_sums_sector(geo, size, offset), end = at + DST_DISK_SUMS_PAGE;

	MUST((at >= bitmap_end && end <= DST_DISK_MAP_SECTOR) ||
	     (at >= geo->data_offset + size &&
	      end + DST_DISK_TAIL_SECTORS <= dstb_geometry_disk_sectors(geo, size)));
}

/* The module relies on these properties of a shape that was accepted. */
static void check_shape(const struct dstb_geometry *geo, u64 sector)
{
	u32 regions = dstb_disk_regions(geo), shift = dstb_geometry_region_shift(geo);
	u64 end = dstb_geometry_capacity(geo, geo->nr_extents);
	struct dstb_geometry grown = *geo;
	u64 size = dstb_extent_sectors(geo, dstb_geometry_slots(geo, sector));
	u32 bitmap, bitmap_end, map_end;

	MUST(geo->block_size >= 512 && geo->block_size <= 4096);
	MUST(geo->min_copies && geo->min_copies <= geo->copies && geo->copies < geo->width);
	MUST(geo->width <= DST_DISK_MAX_WIDTH && !(geo->nr_extents % geo->columns));
	MUST(!geo->data || (geo->data >= 2 && geo->data <= 14 && geo->block_size <= 4096));
	MUST(!geo->data || (geo->copies - geo->data - 1U < 2 && geo->columns == 1));
	MUST(geo->min_copies <= dstb_full_copies(geo) && end >= geo->capacity);
	MUST(end - geo->capacity < dstb_extent_sectors(geo, geo->data ?: geo->columns));
	MUST(regions && shift <= geo->shift && (u64)regions << shift == dstb_address_end(geo));
	grown.nr_extents = dstb_geometry_max_extents(geo);
	MUST(grown.nr_extents >= geo->nr_extents && grown.nr_extents <= DST_DISK_MAX_EXTENTS);
	bitmap = dstb_geometry_bitmap_sector(geo);
	bitmap_end = bitmap + (dstb_disk_regions(&grown) + DST_DISK_BITS - 1) / DST_DISK_BITS;
	map_end = dstb_geometry_map_sector(0, dstb_geometry_granules(&grown));
	MUST(map_end <= geo->data_offset && bitmap_end <= geo->data_offset);
	MUST(bitmap_end <= DST_DISK_MAP_SECTOR || bitmap >= map_end);
	if (size) {
		check_sums_page(geo, size, 0, bitmap_end);
		check_sums_page(geo, size, size - 1, bitmap_end);
	}
	check_address(geo, 0);
	check_address(geo, geo->capacity - 1);
	check_address(geo, end - 1);
	check_address(geo, sector % end);
}

static void shape(const u8 *data, size_t len, u8 flags)
{
	struct shape in = {};

	memcpy(&in, data, len < sizeof(in) ? len : sizeof(in));
	if (flags & FUZZ_MEND && in.geo.capacity && in.geo.columns && in.geo.shift < 64)
		in.geo.nr_extents = dstb_geometry_extents(&in.geo, in.geo.capacity);
	if (!fuzz_refused(dstb_geometry_check(&in.geo)))
		check_shape(&in.geo, in.sector);
}

/* ---- the map ---- */

#define SUBEXTENTS	8	/* of an extent */

/*
 * An entry has a word with its subextents, one with flags and shards, its slots, and more shards.
 */
static u32 words_of(const struct dstb_map *map)
{
	return 2 + map->geo.width + (map->geo.width > 6) + (map->geo.width > 14);
}

static u32 word_of(const struct dstb_map *map, u32 n)
{
	return le32_to_cpu(((const __le32 *)map->entries)[n]);
}

/* Checks the @shards of the holders from @i on, in the entry that has word @n. */
static bool are_valid_shards(const struct dstb_map *map, u32 n, u32 i, u32 shards)
{
	for (n -= n % words_of(map); shards; shards >>= 4, i++)
		if (shards & 15 && ((shards & 15) >= map->geo.copies || i >= map->geo.width ||
				    word_of(map, n + 2 + i) == DST_DISK_NO_SLOT))
			return false;
	return true;
}

static bool is_valid_word(const struct dstb_map *map, u32 n, const u32 *slots, u32 nr)
{
	u32 words = words_of(map), word = word_of(map, n), node = word >> 24, k;

	if (!(n % words))
		return word < 1U << SUBEXTENTS;
	if (n % words == 1)
		return !(word & 255 &
			 ~(DST_DISK_EXTENT_LOST | DST_DISK_EXTENT_MARKERS | DSTB_SUSPECT_FLAGS)) &&
		       are_valid_shards(map, n, 0, word >> 8);
	if (n % words >= 2U + map->geo.width)
		return are_valid_shards(map, n, 6 + 8 * (n % words - 2 - map->geo.width), word);
	if (word == DST_DISK_NO_SLOT)
		return n % words > 2;
	if (node >= nr || (word & 0xffffff) >= slots[node])
		return false;
	for (k = 0; k < n; k++)
		if (k % words >= 2 && k % words < 2U + map->geo.width && word_of(map, k) == word)
			return false;
	return n % words == 2 || word_of(map, n - 1) >> 24 < node;
}

/* The counts must be those of a map that was built from the same entries. */
static void check_counts(const struct dstb_map *map)
{
	u32 bytes = dstb_entries_bytes(&map->geo, map->geo.nr_extents), used = 0, holders = 0, i;
	struct dstb_extent entry;
	struct dstb_map again;

	dstb_map_init(&again, &map->geo, fuzz_copy(map->entries, bytes));
	for (i = 0; i < map->geo.nr_extents; i++) {
		dstb_map_get(map, i, &entry);
		dstb_map_set(&again, i, &entry);
		MUST(entry.nr >= dstb_map_fewest(map) && entry.nr <= dstb_map_most(map));
		holders += entry.nr;
	}
	for (i = 0; i < DST_DISK_MAX_NODES; i++)
		used += map->used[i];
	MUST(used == holders && again.nr_written == map->nr_written);
	MUST(again.nr_subextents == map->nr_subextents && again.nr_lost == map->nr_lost);
	MUST(again.nr_suspect == map->nr_suspect);
	MUST(!memcmp(again.entries, map->entries, bytes));
	MUST(!memcmp(again.used, map->used, sizeof(map->used)));
	MUST(!memcmp(again.nr_with, map->nr_with, sizeof(map->nr_with)));
	MUST(!memcmp(again.nr_distinct, map->nr_distinct, sizeof(map->nr_distinct)));
	free(again.entries);
}

/* dstb_map_has_copies() takes a short cut, which must not change its answer. */
static void check_copies(const struct dstb_map *map, const struct map_head *head, u32 of)
{
	u32 nr = head->last_node + 1, extent, found, i;
	bool nodes[DST_DISK_MAX_NODES], wanted = true;
	int needed = map->geo.data ?: 1;
	struct dstb_extent entry;

	for (i = 0; i < nr; i++)
		nodes[i] = head->set >> i % 8 & 1;
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		for (i = 0, found = 0; i < entry.nr; i++)
			if (nodes[dstb_slot_node(entry.slots[i])])
				found |= 1U << (map->geo.data ? entry.shards[i] : i);
		if (of == DSTB_ANY_NODE || dstb_map_holds(map, extent, of))
			wanted &= !head->copies ||
				  __builtin_popcount(found) + 1 >= head->copies + needed;
	}
	MUST(dstb_map_has_copies(map, nodes, nr, of, head->copies) == wanted);
}

static void decode_map(const u8 *data, size_t len)
{
	u32 slots[DST_DISK_MAX_NODES], total = 0, nr, i;
	struct map_head head;
	struct dstb_map map;
	bool valid = true;
	u8 *scratch;

	if (len < sizeof(head))
		return;
	memcpy(&head, data, sizeof(head));
	memset(&map, 0xee, sizeof(map));
	map.geo = (struct dstb_geometry) { .width = head.width % DST_DISK_MAX_WIDTH + 1 };
	map.geo.shift = DST_DISK_MIN_SUBEXTENT + __builtin_ctz(SUBEXTENTS);
	if (head.parity % 3 && map.geo.width > head.parity % 3 + 2) {
		map.geo.copies = map.geo.width - 1;
		map.geo.data = map.geo.copies - head.parity % 3;
	}
	nr = (len - sizeof(head)) / dstb_entries_bytes(&map.geo, 1);
	if (!nr || nr > MOST_ENTRIES)
		return;
	map.geo.nr_extents = nr;
	map.entries = fuzz_copy(data + sizeof(head), dstb_entries_bytes(&map.geo, nr));
	for (nr = 0; nr <= head.last_node; total += slots[nr++])
		slots[nr] = head.slots[nr % 8];
	for (i = 0; valid && i < map.geo.nr_extents * words_of(&map); i++)
		valid = is_valid_word(&map, i, slots, nr);
	scratch = calloc((total + 7) / 8 ?: 1, 1);
	MUST(scratch && fuzz_refused(dstb_map_decode(&map, slots, nr, scratch)) == !valid);
	if (valid) {
		check_counts(&map);
		check_copies(&map, &head, DSTB_ANY_NODE);
		check_copies(&map, &head, 0);
		check_copies(&map, &head, head.last_node);
	}
	free(scratch);
	free(map.entries);
}

/* ---- the table of sums ---- */

static __le32 crc_of_sums(const struct sums *in)
{
	u32 seed = crc32c(~0U, &in->salt, 3 * sizeof(in->salt));

	return cpu_to_le32(~crc32c(seed, &in->sector, sizeof(in->sector) - sizeof(__le32)));
}

/* A sector with the right CRC encodes to the same bytes again. Any other one has no stamp. */
static void decode_sums(const u8 *data, size_t len, u8 flags)
{
	struct dstb_sums_owner owner;
	struct dstb_stamp stamp;
	struct sums in = {};
	u32 *sums, i;

	memcpy(&in, data, len < sizeof(in) ? len : sizeof(in));
	owner = (struct dstb_sums_owner) {
		le64_to_cpu(in.salt), le64_to_cpu(in.address), le64_to_cpu(in.shard)
	};
	in.shard = cpu_to_le64(owner.shard);
	if (flags & FUZZ_MEND)
		in.sector.crc = crc_of_sums(&in);
	sums = fuzz_copy(&in.sector, sizeof(in.sector));
	stamp = dstb_sums_decode(sums, &owner);
	if (in.sector.crc == crc_of_sums(&in)) {
		for (i = 0; i < DST_DISK_SUMS; i++)
			MUST(sums[i] <= DSTB_SUM_MASK);
		dstb_sums_encode((void *)sums, &owner, stamp);
		MUST(!memcmp(sums, &in.sector, sizeof(in.sector)));
	} else {
		MUST(!stamp.era && !stamp.count);
	}
	free(sums);
}

/* ---- superblocks ---- */

static void fix_checksum(void *buf, size_t len)
{
	struct dst_disk_super *disk = buf;
	u32 bytes;

	if (len < sizeof(*disk))
		return;
	memcpy(disk->magic, DST_DISK_MAGIC, sizeof(disk->magic));
	bytes = le32_to_cpu(disk->bytes);
	if (bytes < sizeof(*disk) || bytes > len)
		return;
	disk->crc = 0;
	disk->crc = cpu_to_le32(~crc32c(~0U, disk, bytes));
}

static bool is_about_sums(const struct dst_disk_extension *extension)
{
	return le16_to_cpu(extension->type) == DST_DISK_EXTENSION_NO_SUMS ||
	       (le16_to_cpu(extension->type) == DST_DISK_EXTENSION_SUMS &&
		le32_to_cpu(extension->bytes) >= sizeof(struct dst_disk_sums_state));
}

/* Writes what this release knows of the last extension about sums, and returns its length. */
static u32 put_sums(u8 *to, const u8 *from)
{
	struct dst_disk_extension head = {};
	struct dst_disk_sums_state state;

	memcpy(&head.type, from, sizeof(head.type));
	if (le16_to_cpu(head.type) == DST_DISK_EXTENSION_NO_SUMS) {
		head.flags = cpu_to_le16(DST_DISK_EXTENSION_KEEP);
	} else {
		memcpy(&state, from + sizeof(head), sizeof(state));
		if (!state.salt)
			return 0;
		state.flags &= cpu_to_le32(DST_DISK_SUMS_RESCUED);
		state.reserved = 0;
		head.bytes = cpu_to_le32(sizeof(state));
		memcpy(to + sizeof(head), &state, sizeof(state));
	}
	memcpy(to, &head, sizeof(head));
	return sizeof(head) + le32_to_cpu(head.bytes);
}

/* @super must encode to the bytes that it was decoded from, less what a writer must drop. */
static void check_same(const u8 *from)
{
	u32 end = le32_to_cpu(((const struct dst_disk_super *)from)->bytes), size;
	u32 at = dstb_disk_bytes(super.label.record.nr, super.nr_lost), bytes = at;
	struct dst_disk_super *wanted = fuzz_copy(from, end);
	void *again = malloc(dstb_super_bytes(&super));
	struct dst_disk_extension next;
	const u8 *sums = NULL;

	for (; at + sizeof(next) <= end; at += size) {
		memcpy(&next, from + at, sizeof(next));
		size = sizeof(next) + (le32_to_cpu(next.bytes) + 7) / 8 * 8;
		memcpy((u8 *)wanted + bytes, from + at, size);
		if (is_about_sums(&next))
			sums = from + at;
		else if (le16_to_cpu(next.flags) & DST_DISK_EXTENSION_KEEP)
			bytes += size;
	}
	if (sums)
		bytes += put_sums((u8 *)wanted + bytes, sums);
	wanted->bytes = cpu_to_le32(bytes);
	wanted->writer = cpu_to_le64(dstb_release());
	fix_checksum(wanted, bytes);
	MUST(again);
	MUST(dstb_disk_encode(&super, again) == bytes);
	MUST(!memcmp(wanted, again, bytes));
	free(wanted);
	free(again);
}

/* The module relies on these properties, and does not check them again. */
static void check_taken(void)
{
	const struct dstb_record *record = &super.label.record;
	u32 i;

	MUST(super.label.record.nr && super.label.record.nr <= DST_DISK_MAX_NODES);
	MUST(super.index < super.label.record.nr);
	MUST(super.nr_params <= DST_DISK_MAX_PARAMS);
	check_shape(&super.geo, super.sequence);
	MUST(super.geo.copies <= record->nr && !dstb_record_is_witness(record, 0));
	MUST(super.map_side <= 1);
	MUST(record->map_gen.term && !dstb_gen_before(record->gen, record->map_gen));
	for (i = 0; super.geo.data && i < super.nr_lost; i++)
		MUST(super.lost[i].first - DST_DISK_MISMATCHED < DST_DISK_MISMATCHED ||
		     (super.lost[i].first - DST_DISK_ERASED < DST_DISK_ERASED &&
		      dstb_erasure_shard(super.lost[i].first) < super.geo.copies));
	for (i = 1; i < super.nr_lost; i++)
		MUST(super.lost[i].first > super.lost[i - 1].first);
	for (i = 0; !super.geo.data && i < super.nr_lost; i++)
		MUST(super.lost[i].first < dstb_address_end(&super.geo) ||
		     super.lost[i].first - DST_DISK_MISMATCHED < DST_DISK_MISMATCHED);
	MUST(memchr(super.name, 0, sizeof(super.name)) && super.name[0]);
	MUST(memchr(super.policy, 0, sizeof(super.policy)) && super.policy[0]);
	for (i = 0; i < super.nr_params; i++)
		MUST(memchr(super.params[i].name, 0, sizeof(super.params[i].name)));
	for (i = 0; i < super.label.record.nr; i++)
		MUST(super.nodes[i].weight);
	MUST(!memcmp(super.node, super.nodes[super.index].uuid, sizeof(super.node)));
}

static void decode(const u8 *data, size_t len, u8 flags)
{
	void *copy = fuzz_copy(data, len);

	if (flags & FUZZ_MEND)
		fix_checksum(copy, len);
	if (!fuzz_refused(dstb_disk_decode(copy, len, &super))) {
		check_same(copy);
		check_taken();
	}
	free(copy);
}

static bool all_zero(const u8 *data, size_t len)
{
	return !data[0] && !memcmp(data, data + 1, len - 1);
}

/* Returns true if copy @n is valid by itself. @sequence gets its sequence number. */
static bool valid(const u8 *area, u32 n, u64 *sequence)
{
	if (dstb_disk_decode(area + n * COPY_BYTES, COPY_BYTES, &other) || other.sequence % 2 != n)
		return false;
	*sequence = other.sequence;
	return true;
}

static void check_pick(const u8 *area)
{
	const char *why = "nothing set";
	enum dstb_disk_state state = dstb_disk_pick(area, &super, &why);
	u64 sequences[2] = {};
	bool valids[2] = { valid(area, 0, &sequences[0]), valid(area, 1, &sequences[1]) };
	u32 n;

	MUST((state == DSTB_DISK_CORRUPT || state == DSTB_DISK_NEWER) == fuzz_refused(why));
	switch (state) {
	case DSTB_DISK_VALID:
		n = super.sequence % 2;
		MUST(valids[n] && (!valids[!n] || sequences[!n] < super.sequence));
		check_same(area + n * COPY_BYTES);
		check_taken();
		break;
	case DSTB_DISK_BLANK:
		MUST(all_zero(area, AREA_BYTES));
		break;
	case DSTB_DISK_CORRUPT:
		MUST(!valids[0] && !valids[1] && !strstr(why, "newer DST"));
		break;
	case DSTB_DISK_NEWER:
		MUST(!(valids[0] && valids[1]) && memchr(super.name, 0, sizeof(super.name)));
		break;
	case DSTB_DISK_FOREIGN:
		MUST(!valids[0] && !valids[1] && !all_zero(area, AREA_BYTES));
		break;
	}
}

static void pick(const u8 *data, size_t len, u8 flags)
{
	u8 *area = calloc(1, AREA_BYTES);
	size_t first;
	u32 n;

	MUST(area);
	if (len >= 2) {
		first = data[0] | data[1] << 8;
		data += 2;
		len -= 2;
		first = first < len ? first : len;
		memcpy(area, data, first);
		len = len - first < COPY_BYTES ? len - first : COPY_BYTES;
		memcpy(area + COPY_BYTES, data + first, len);
	}
	if (flags & FUZZ_MEND)
		for (n = 0; n < DST_DISK_COPIES; n++)
			if (!all_zero(area + n * COPY_BYTES, 8))
				fix_checksum(area + n * COPY_BYTES, COPY_BYTES);
	check_pick(area);
	free(area);
}

int fuzz_one(const uint8_t *data, size_t len)
{
	if (!len)
		return 0;
	if (data[0] & FUZZ_SUMS)
		decode_sums(data + 1, len - 1, data[0]);
	else if (data[0] & FUZZ_MAP)
		decode_map(data + 1, len - 1);
	else if (data[0] & FUZZ_SHAPE)
		shape(data + 1, len - 1, data[0]);
	else if (data[0] & FUZZ_OTHER)
		pick(data + 1, len - 1, data[0]);
	else
		decode(data + 1, len - 1, data[0]);
	return 0;
}

#ifdef FUZZ_SEEDS
/* The seeds with 6 or 15 nodes have parity. */
static bool has_shards(u32 nr_nodes)
{
	return nr_nodes == 6 || nr_nodes == 15;
}

static struct dstb_geometry make_shape(u32 nr_nodes)
{
	struct dstb_geometry geo = {
		.capacity = 1ULL << (11 + 2 * nr_nodes), .block_size = 512 << nr_nodes % 4,
		.chunk = nr_nodes > 1 ? 128 : 0, .columns = nr_nodes, .width = nr_nodes % 4 + 2,
		.copies = 1, .min_copies = 1,
	};

	if (has_shards(nr_nodes))
		geo = (struct dstb_geometry) {
			.capacity = geo.capacity, .block_size = 512, .columns = 1, .min_copies = 1,
			.width = nr_nodes + 1, .copies = nr_nodes, .data = (nr_nodes - 1) & ~1,
		};
	dstb_geometry_choose(&geo, dstb_geometry_default_limit(geo.capacity));
	geo.nr_extents = dstb_geometry_extents(&geo, geo.capacity);
	return geo;
}

/* Extent n is in slot n of node n, and of the last node. */
static u32 make_map(void *buf, u8 nr_nodes)
{
	struct dstb_geometry geo = { .nr_extents = nr_nodes, .width = 2 + nr_nodes % 2 };
	struct map_head *head = buf;
	struct dstb_map map;
	u32 i;

	if (has_shards(nr_nodes)) {
		geo.width = nr_nodes + 1;
		geo.data = nr_nodes - 2;
	}
	*head = (struct map_head) { geo.width - 1, nr_nodes - 1, 1, 1, {}, geo.data ? 2 : 0 };
	memset(head->slots, nr_nodes, sizeof(head->slots));
	dstb_map_init(&map, &geo, head + 1);
	for (i = 0; i < nr_nodes; i++) {
		struct dstb_extent entry = { i % 2, i % 4, { i }, 1, { dstb_slot(i, i) } };

		if (i != head->last_node)
			dstb_extent_add(&entry, dstb_slot(head->last_node, i), 0);
		dstb_map_set(&map, i, &entry);
	}
	return sizeof(*head) + dstb_entries_bytes(&geo, nr_nodes);
}

static u32 make(void *buf, u32 nr_nodes, u64 sequence)
{
	u32 i;

	memset(&super, 0, sizeof(super));
	super.sequence = sequence;
	memset(super.volume, 7, sizeof(super.volume));
	strcpy(super.name, "vol");
	strcpy(super.policy, "mirror");
	super.label.record.nr = nr_nodes;
	super.nr_params = nr_nodes % 3;
	super.geo = make_shape(nr_nodes);
	super.map_side = nr_nodes % 2;
	super.label.promised = 2;
	super.label.record.gen = (struct dstb_gen) { 1, nr_nodes };
	super.label.record.map_gen = (struct dstb_gen) { 1, 1 };
	for (i = 0; i < super.nr_params; i++)
		super.params[i].name[0] = 'a' + i;
	for (i = 0; i < nr_nodes; i++) {
		memset(super.nodes[i].uuid, i + 1, sizeof(super.nodes[i].uuid));
		super.nodes[i].uuid[0] = 1;
		super.nodes[i].size = super.geo.capacity;
		super.nodes[i].weight = 100;
		super.nodes[i].number = i;
		super.label.record.entries[i].flags = i % 2 ? 0 : DST_DISK_NODE_IN_SYNC;
		super.nodes[i].leaving = i == 2;
		super.nodes[i].async = i == 1;
		super.nodes[i].excused = i == 1;
		super.nodes[i].blank = i == 1;
		super.label.record.entries[i].gen = super.label.record.gen;
	}
	memcpy(super.node, super.nodes[0].uuid, sizeof(super.node));
	/* One extension of 5 bytes that is to be kept. */
	memcpy(super.extensions, "\145\0\1\0\5\0\0\0later", 13);
	super.extension_bytes = nr_nodes % 2 * 16;
	super.sums = (struct dstb_sums_state) { .salt = nr_nodes % 3, .era = 1 };
	super.sums.off = nr_nodes == 3;
	i = dstb_disk_encode(&super, buf);
	MUST(!dstb_disk_decode(buf, i, &other));
	return i;
}

int main(int argc, char **argv)
{
	static const u8 counts[] = { 1, 2, 3, 5, 6, 15, 16 };
	static u64 aligned[2 * AREA_BYTES / sizeof(u64)];
	u8 *buf = (u8 *)aligned;
	char name[32];
	u32 i, first;

	MUST(argc == 2);
	fuzz_seed(argv[1], "sums", FUZZ_SUMS | FUZZ_MEND, buf, sizeof(struct sums));
	for (i = 0; i < sizeof(counts); i++) {
		snprintf(name, sizeof(name), "super%u", counts[i]);
		fuzz_seed(argv[1], name, 0, buf, make(buf, counts[i], 1));
		fuzz_seed(argv[1], name, FUZZ_MEND, buf, make(buf, counts[i], 1));
		snprintf(name, sizeof(name), "area%u", counts[i]);
		first = make(buf + 2, counts[i], 8);
		buf[0] = first;
		buf[1] = first >> 8;
		first += make(buf + 2 + first, counts[i], 7 + counts[i] % 2 * 2);
		fuzz_seed(argv[1], name, FUZZ_OTHER, buf, 2 + first);
		fuzz_seed(argv[1], name, FUZZ_OTHER | FUZZ_MEND, buf, 2 + first);
		snprintf(name, sizeof(name), "map%u", counts[i]);
		fuzz_seed(argv[1], name, FUZZ_MAP, buf, make_map(buf, counts[i]));
		fuzz_seed(argv[1], name, FUZZ_SHAPE | FUZZ_MEND,
			  &(struct shape) { make_shape(counts[i]), 12345 }, sizeof(struct shape));
	}
	return 0;
}
#endif
