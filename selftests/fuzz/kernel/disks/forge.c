// SPDX-License-Identifier: GPL-2.0
/*
 * Changes a field of the metadata on a disk. Then it repairs the checksums, and the fields that
 * follow from others. Like the kernel for virtual time, this needs a little-endian CPU.
 */
#include <stdlib.h>
#include <unistd.h>

#include "disks.h"

#define COPY_BYTES	(DST_DISK_SUPER_SECTORS << 9)
#define MAP_GRANULES	8	/* a larger map is not forged, and so is damaged */

struct field {
	u16 offset;
	u8 bytes;
};

#define FIELD(type, ...) \
	{ offsetof(struct type, __VA_ARGS__), sizeof(((struct type *)0)->__VA_ARGS__) }
#define S(name) FIELD(dst_disk_super, name)
#define N(name) FIELD(dst_disk_node, name)

/* seeds.py reads these names, too. */
static const struct field super_fields[] = {
	S(flags), S(sequence), S(writer), S(name[1]), S(index), S(votes_gone), S(nr_params),
	S(policy[0]), S(gen.term), S(gen.index), S(forks[0].timeline), S(forks[0].from.term),
	S(forks[0].from.index), S(forks[1].timeline), S(params[0].value), S(params[1].value),
	S(map.gen.term), S(map.gen.index), S(map.crc), S(map.side), S(promised), S(nr_before),
	S(failover_ms), S(mode), S(primary.node), S(primary.successor), S(primary.location.port),
	S(scrub.time), S(scrub.mismatched), S(later.member), S(later.timeline), S(next_number),
	S(settings[0]), S(settings[1]), S(settings[2]), S(settings[3]), S(settings[4]),
	S(settings[5]), S(settings[6]), S(parity.journal), S(parity.tail),
};

static const struct field shape_fields[] = {
	S(block_size), S(copies), S(capacity), S(data_offset), S(map.extent_shift), S(map.width),
	S(map.columns), S(map.chunk), S(map.min_copies), S(parity.data),
};

static const struct field node_fields[] = {
	N(flags),
	N(flags),
	N(flags),
	N(flags),
	N(uuid[0]),
	N(size),
	N(weight),
	N(zone),
	N(rank),
	N(outdated),
	N(gen.term),
	N(gen.index),
	N(bitmap_seq),
	N(votes),
	N(votes_before),
	N(machine),
	N(number),
	N(location.port),
	N(location.export[1]),
};

static alignas(4096) u8 copy[COPY_BYTES], block[4096], entries[MAP_GRANULES * DSTB_MAP_GRANULE];
static struct dst_disk_super *const super = (void *)copy;
static struct dstb_map map = { .entries = entries };
static int fd;

static bool get(void *to, u64 sector, u32 bytes)
{
	return pread(fd, to, bytes, sector << 9) == bytes;
}

static void put(const void *from, u64 sector, u32 bytes)
{
	(void)!pwrite(fd, from, bytes, sector << 9);
}

static u64 changed(u64 old, u64 bit, struct args a)
{
	u64 all[] = {
		a.value % 36, old ^ bit, old + 1 + a.value % 4, old - 1 - a.value % 4, bit,
		~0ULL >> a.value % 3, old << (1 + a.value % 8), 0
	};

	return all[a.how % COUNT(all)];
}

static void change(void *field, u32 bytes, struct args a)
{
	u64 old = 0, bit = 1ULL << a.value % (8 * bytes);

	memcpy(&old, field, bytes);
	old = changed(old, bit, a);
	memcpy(field, &old, bytes);
}

static void change_one(void *base, const struct field *fields, u32 nr, struct args a)
{
	change(base + fields[a.what % nr].offset, fields[a.what % nr].bytes, a);
}

/* Returns false if the module refuses the shape of the superblock. */
static bool derive_shape(void)
{
	map.geo = (struct dstb_geometry) {
		super->capacity, super->block_size, super->data_offset, 0, super->map.chunk,
		super->map.columns, super->map.extent_shift, super->map.width, super->copies,
		super->map.min_copies, super->parity.data,
	};
	if (!map.geo.columns || map.geo.shift > 63)
		return false;
	map.geo.nr_extents = dstb_geometry_extents(&map.geo, map.geo.capacity);
	if (dstb_geometry_check(&map.geo))
		return false;
	super->map.nr_extents = map.geo.nr_extents;
	super->region_shift = dstb_geometry_region_shift(&map.geo);
	return true;
}

static bool get_super(void)
{
	return get(copy, 0, 4096) && super->bytes <= COPY_BYTES &&
	       (super->bytes <= 4096 || get(copy, 0, COPY_BYTES)) &&
	       dstb_disk_is_intact(copy, COPY_BYTES) && derive_shape();
}

/* What the decoder refuses would waste an input. selftests/fuzz/disk.c tries that much faster. */
static void put_super(void)
{
	static struct dstb_super decoded;

	super->index %= super->nr_nodes;
	memcpy(super->node, super->nodes[super->index].uuid, sizeof(super->node));
	if (super->promised < super->gen.term)
		super->promised = super->gen.term;
	super->bytes = dstb_disk_bytes(super->nr_nodes, super->nr_lost);
	for (u32 i = 0; i < DST_DISK_COPIES; i++) {
		dstb_disk_set_sequence(copy, (super->sequence & ~1ULL) + i);
		if (dstb_disk_decode(copy, COPY_BYTES, &decoded))
			return;
		put(copy, i * DST_DISK_SUPER_SECTORS, (super->bytes + 511) & ~511);
	}
}

static u32 granule_bytes(u32 granule)
{
	return (dstb_granule_bytes(&map.geo, granule) + 511) & ~511;
}

static bool get_map(void)
{
	for (u32 i = 0; i < dstb_geometry_granules(&map.geo); i++)
		if (i == MAP_GRANULES ||
		    !get(entries + i * DSTB_MAP_GRANULE,
			 dstb_geometry_map_sector(super->map.side & 1, i), granule_bytes(i)))
			return false;
	return true;
}

static void put_map(void)
{
	for (u32 i = 0; i < 2 * dstb_geometry_granules(&map.geo); i++)
		put(entries + i / 2 * DSTB_MAP_GRANULE, dstb_geometry_map_sector(i % 2, i / 2),
		    granule_bytes(i / 2));
	super->map.crc = dstb_map_crc(&map);
}

/* Another shape gets a map that fits it, and nodes that are large enough. */
static void forge_shape(struct args a)
{
	struct dstb_extent entry = {};
	u32 nr = 0, i, k;

	change_one(super, shape_fields, COUNT(shape_fields), a);
	if (super->map.width <= super->copies)
		super->map.width = super->copies + 1;
	if (!derive_shape() || super->copies > super->nr_nodes)
		return;
	for (; nr < super->nr_nodes && !(super->nodes[nr].flags & DST_DISK_NODE_WITNESS); nr++)
		super->nodes[nr].size = 2 * dstb_address_end(&map.geo);
	if (!nr || dstb_geometry_granules(&map.geo) > MAP_GRANULES)
		return;
	dstb_map_init(&map, &map.geo, entries);
	for (i = 0; i < map.geo.nr_extents; i++) {
		entry.written = i < 8 && a.index >> i & 1;
		for (k = 0, entry.nr = 0; k < map.geo.copies && k < nr; k++)
			dstb_extent_add(&entry, dstb_slot((i + k) % nr, i), k);
		dstb_map_set(&map, i, &entry);
	}
	put_map();
}

/* New nodes are like the last one, but have no vote. */
static void forge_members(struct args a)
{
	u32 nr = a.how % 16 ? 1 + a.value % 20 : DST_DISK_MAX_NODES;

	for (u32 i = super->nr_nodes; i < nr; i++) {
		super->nodes[i] = super->nodes[i - 1];
		super->nodes[i].uuid[0]++;
		super->nodes[i].number = i;
		super->nodes[i].votes = 0;
	}
	super->nr_nodes = nr;
	super->nr_lost = 0;
}

static int by_address(const void *a, const void *b)
{
	const struct dst_disk_lost *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

/* Adds one entry, two for the same place, or as many as fit. */
static void forge_lost(struct args a)
{
	struct dst_disk_lost *all = (void *)&super->nodes[super->nr_nodes], *lost;
	u64 places[] = { 0, dstb_extent_sectors(&map.geo, dstb_journal_extents(&map.geo)),
			 dstb_address_end(&map.geo) - DST_DISK_LOST_SECTORS, 1ULL << 56 };
	u32 nr = a.what >= 240 ? DST_DISK_MAX_LOST : a.what >= 208 ? 2 : 1;

	for (u32 i = 0; i < nr && super->nr_lost < dstb_disk_max_lost(super->nr_nodes); i++) {
		lost = &all[super->nr_lost++];
		*lost = (struct dst_disk_lost) {
			places[a.what % 4] + (nr > 2) * i * DST_DISK_LOST_SECTORS, 0xff << i % 2 * 8
		};
		if (a.what & 4)
			lost->first += DST_DISK_MISMATCHED;
		else if (dstb_has_parity(&map.geo))
			lost->first = dstb_erasure(lost->first, a.what / 8 % map.geo.copies);
		change(&lost->sectors, sizeof(lost->sectors), a);
		for (u32 k = 0; k < NR_DISKS; k++)
			lost->sector_holders[k] = (dstb_disk_id(super->nodes[k].uuid) & ~3U) |
						  (a.index >> 2 * k & 3);
	}
	qsort(all, super->nr_lost, sizeof(*all), by_address);
}

static void forge_map(struct args a)
{
	u32 extent = a.index % map.geo.nr_extents, node = a.value % super->nr_nodes;
	struct dstb_extent entry;

	if (!get_map())
		return;
	dstb_map_get(&map, extent, &entry);
	switch (a.what % 6) {
	case 0:
		entry.written = a.value & dstb_all_subextents(&map.geo);
		break;
	case 1:
		entry.flags = a.value % 32;
		break;
	case 2:
		entry.shards[a.how % map.geo.width] = a.value % map.geo.copies;
		break;
	case 3:
		change(&entry.slots[a.what / 6 % map.geo.width], sizeof(*entry.slots), a);
		break;
	case 4:
		entry.nr = entry.nr ? 1 + a.value % entry.nr : 0;
		break;
	default:
		if (entry.nr < map.geo.width)
			dstb_extent_add(&entry, dstb_slot(node, a.how % 16),
					a.how / 16 % map.geo.copies);
	}
	dstb_map_set(&map, extent, &entry);
	put_map();
}

static void forge_bitmap(struct args a)
{
	u32 sector = dstb_geometry_bitmap_sector(&map.geo);
	struct dst_disk_bits *bits = (void *)block;

	if (!get(bits, sector, sizeof(*bits)))
		return;
	change(a.what % 2 ? &bits->bitmap_seq : &bits->words[a.index % 4 ? 0 : a.index / 5], 8, a);
	bits->crc = ~crc32c(~0U, bits, offsetof(struct dst_disk_bits, crc)) + (a.what >= 240);
	put(bits, sector, sizeof(*bits));
}

static void forge_stripes(struct args a)
{
	u32 sector = dstb_geometry_stripes_sector(&map.geo) + (a.index >= 240) * 7;
	struct dst_disk_stripes *stripes = (void *)block;

	if (!get(stripes, sector, sizeof(*stripes)))
		return;
	for (u32 i = a.index % 8; i < DST_DISK_STRIPES; i += 1 + a.index / 8 % 4) {
		change(&stripes->stripes[i], sizeof(*stripes->stripes), a);
		stripes->shards[i] = a.what * 0x101;
	}
	stripes->crc = crc32c(0, stripes, offsetof(struct dst_disk_stripes, crc)) + (a.what >= 240);
	put(stripes, sector, sizeof(*stripes));
}

/* Returns where the disk has a position of the journal, or 0. */
static u64 journal_sector(u64 position)
{
	u64 address = position * DST_DISK_ROW % dstb_journal_sectors(&map.geo);
	struct dstb_extent entry;
	u32 i;

	dstb_map_get(&map, address >> map.geo.shift, &entry);
	i = dstb_extent_find(&entry, super->index);
	return i == entry.nr ? 0 : dstb_slot_sector(&map.geo, entry.slots[i]) +
				   address % dstb_extent_sectors(&map.geo, 1);
}

/* Changes the last transaction, or with some indexes an earlier one. Returns its sector, or 0. */
static u64 forge_journal(struct args a)
{
	struct dst_disk_transaction *both[] = { (void *)block,
						(void *)block + DST_DISK_HEADER_AGAIN }, *t = NULL;
	u64 position = super->parity.tail, sector = 0, next;

	if (!dstb_has_parity(&map.geo) || !get_map())
		return 0;
	for (u32 n = 0; n <= a.index / 16; n++, position += t->nr + 1, sector = next) {
		next = journal_sector(position);
		if (!next || !get(block, next, sizeof(block)))
			break;
		t = both[both[1]->journal == super->parity.journal];
		if (t->journal != super->parity.journal)
			break;
	}
	if (!sector || !get(block, sector, sizeof(block)))
		return 0;
	for (u32 i = 0; i < COUNT(both); i++) {
		t = both[i];
		if (t->journal != super->parity.journal)
			continue;
		if (a.what % 8 < 3)
			change(&t->addresses[a.index % 2], sizeof(*t->addresses), a);
		else if (a.what % 8 < 6)
			change(&t->shards[a.index % 2], sizeof(*t->shards), a);
		else
			change(a.what % 2 ? &t->finished : &t->nr, sizeof(t->nr), a);
		t->crc = ~crc32c(~0U, &t->data_hash, sizeof(*t) - sizeof(t->crc));
	}
	put(block, sector, sizeof(block));
	return sector;
}

/* Carries out a verb up to JOURNAL. Returns a sector that is to become unreadable, or 0. */
u64 forge(int disk, enum verb verb, struct args a)
{
	static void (*const others[])(struct args) = {
		[SHAPE] = forge_shape, [MEMBERS] = forge_members, [LOST] = forge_lost,
		[MAP] = forge_map, [BITMAP] = forge_bitmap, [STRIPES] = forge_stripes,
	};
	u64 header;

	fd = disk;
	if (!get_super())
		return 0;
	if (verb == JOURNAL) {
		header = forge_journal(a);
		return header && a.what >= 192 ? header + DST_DISK_ROW : 0;
	}
	if (verb == SUPER)
		change_one(super, super_fields, COUNT(super_fields), a);
	else if (verb == NODE)
		change_one(&super->nodes[a.index % super->nr_nodes], node_fields,
			   COUNT(node_fields), a);
	else
		others[verb](a);
	put_super();
	return 0;
}
