// SPDX-License-Identifier: GPL-2.0
/*
 * Reads, changes and checks an extent map. All functions run in any context. The caller serializes
 * access.
 */
#include "map/map.h"

#ifdef __KERNEL__
#include <linux/crc32c.h>
#endif

/**
 * dstb_map_init() - make a map whose extents are unwritten, and have no holders yet
 * @map:	gets the map
 * @geo:	its shape
 * @entries:	its memory, of dstb_entries_bytes()
 */
void dstb_map_init(struct dstb_map *map, const struct dstb_geometry *geo, void *entries)
{
	u32 extent;

	*map = (struct dstb_map) { .geo = *geo, .entries = entries };
	map->nr_with[0] = map->geo.nr_extents;
	map->nr_distinct[0] = map->geo.nr_extents;
	memset(entries, 0, dstb_entries_bytes(&map->geo, map->geo.nr_extents));
	for (extent = 0; extent < map->geo.nr_extents; extent++)
		memset(dstb_map_entry(map, extent)->slots, 0xff, map->geo.width * sizeof(__le32));
}

/* Returns the byte that has the shards of holder @i and its neighbour. */
static u8 *shard_byte(const struct dstb_map *map, u32 extent, u32 i)
{
	struct dst_disk_extent *entry = dstb_map_entry(map, extent);

	if (i / 2 < sizeof(entry->shards))
		return &entry->shards[i / 2];
	return (u8 *)&entry->slots[map->geo.width] + i / 2 - sizeof(entry->shards);
}

static u32 get_shard(const struct dstb_map *map, u32 extent, u32 i)
{
	return *shard_byte(map, extent, i) >> i % 2 * 4 & 15;
}

/**
 * dstb_map_get() - decode an entry
 * @map:	the map
 * @extent:	the number of the entry
 * @out:	gets it
 */
void dstb_map_get(const struct dstb_map *map, u32 extent, struct dstb_extent *out)
{
	const struct dst_disk_extent *entry = dstb_map_entry(map, extent);
	u32 i;

	out->written = le32_to_cpu(entry->written);
	out->flags = entry->flags;
	for (i = 0; i < map->geo.width && le32_to_cpu(entry->slots[i]) != DST_DISK_NO_SLOT; i++)
		out->slots[i] = le32_to_cpu(entry->slots[i]);
	out->nr = i;
	memset(out->shards, 0, sizeof(out->shards));
	for (i = 0; dstb_has_parity(&map->geo) && i < out->nr; i++)
		out->shards[i] = get_shard(map, extent, i);
}

static u32 kind_of(const struct dstb_extent *entry)
{
	return (entry->written ? DSTB_KIND_WRITTEN : 0) |
	       (entry->flags & DST_DISK_EXTENT_LOST ? DSTB_KIND_LOST : 0);
}

/* The shards of a node vary by extent. So a group notes only which holders have the same shard. */
static struct dstb_group group_of(const struct dstb_geometry *geo, const struct dstb_extent *entry)
{
	struct dstb_group group = {};
	u32 taken = 0, i, k;

	for (i = 0; i < entry->nr; i++) {
		if (taken & 1U << i)
			continue;
		group.nodes[group.nr++] = dstb_slot_node(entry->slots[i]);
		for (k = i + 1; dstb_has_parity(geo) && k < entry->nr; k++) {
			if (entry->shards[k] != entry->shards[i])
				continue;
			taken |= 1U << k;
			group.twins |= 1U << (group.nr - 1);
			group.nodes[group.nr++] = dstb_slot_node(entry->slots[k]);
		}
	}
	return group;
}

/* Counts an extent in the group of its holders. With too many groups, drops all: returns false. */
static bool count_group(struct dstb_map *map, const struct dstb_extent *entry, int by)
{
	struct dstb_groups *groups = map->groups;
	struct dstb_group group = group_of(&map->geo, entry);
	u16 *table = (u16 *)(groups->all + groups->room), *place;
	u32 size = 2 * groups->room, hash = 0, i;

	for (i = 0; i < entry->nr; i++)
		hash = (hash + group.nodes[i] + 1) * 0x9e3779b1;
	for (hash = (u64)hash * size >> 32; *(place = &table[hash % size]); hash++)
		if (groups->all[*place - 1].nr == group.nr &&
		    groups->all[*place - 1].twins == group.twins &&
		    !memcmp(groups->all[*place - 1].nodes, group.nodes, group.nr))
			break;
	if (!*place && groups->nr == groups->room) {
		map->groups = NULL;
		return false;
	}
	if (!*place) {
		groups->all[groups->nr] = group;
		*place = ++groups->nr;
	}
	groups->all[*place - 1].nr_extents[kind_of(entry)] += by;
	return true;
}

/* With more groups than extents, a scan of the entries is shorter. */
static u32 room_for_groups(const struct dstb_geometry *geo)
{
	return geo->nr_extents < DSTB_MAX_GROUPS ? geo->nr_extents + 1 : DSTB_MAX_GROUPS;
}

/* Returns the size of the memory for dstb_map_group(). */
u32 dstb_groups_bytes(const struct dstb_geometry *geo)
{
	return sizeof(struct dstb_groups) +
	       room_for_groups(geo) * (sizeof(struct dstb_group) + 2 * sizeof(u16));
}

/**
 * dstb_map_group() - keep track of the sets of holders, so that dstb_map_next_group() ends soon
 * @map:	a map without groups
 * @groups:	memory that lasts as long as its entries
 */
void dstb_map_group(struct dstb_map *map, struct dstb_groups *groups)
{
	struct dstb_extent entry;
	u32 extent;

	memset(groups, 0, dstb_groups_bytes(&map->geo));
	groups->room = room_for_groups(&map->geo);
	map->groups = groups;
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		if (!count_group(map, &entry, 1))
			break;
	}
}

static void count(struct dstb_map *map, u32 extent, const struct dstb_extent *entry, int by)
{
	u32 node, i;

	map->nr_written += entry->written == dstb_all_subextents(&map->geo) ? by : 0;
	map->nr_subextents += dstb_count_subextents(entry->written) * by;
	map->nr_lost += entry->flags & DST_DISK_EXTENT_LOST ? by : 0;
	map->nr_suspect += entry->flags & DST_DISK_EXTENT_SUSPECT ? by : 0;
	map->nr_maybe_wrong += entry->flags & DST_DISK_EXTENT_MAYBE_WRONG ? by : 0;
	map->nr_overflow += entry->flags & DST_DISK_EXTENT_OVERFLOW ? by : 0;
	map->nr_with[entry->nr] += by;
	map->nr_distinct[dstb_count_subextents(dstb_extent_shards(&map->geo, entry, ~0U))] += by;
	if (map->groups)
		count_group(map, entry, by);
	for (i = 0; i < entry->nr; i++) {
		node = dstb_slot_node(entry->slots[i]);
		map->used[node] += by;
		map->subextents[node] += dstb_count_subextents(entry->written) * by;
		map->in_place[node] += dstb_slot_index(entry->slots[i]) == extent ? by : 0;
	}
}

/**
 * dstb_map_set() - change an entry
 * @map:	the map
 * @extent:	the number of the entry
 * @to:		its new contents, which fit the width of the map
 */
void dstb_map_set(struct dstb_map *map, u32 extent, const struct dstb_extent *to)
{
	struct dst_disk_extent *entry = dstb_map_entry(map, extent);
	struct dstb_extent old;
	u32 i;

	dstb_map_get(map, extent, &old);
	count(map, extent, to, 1);
	count(map, extent, &old, -1);
	entry->written = cpu_to_le32(to->written);
	entry->flags = to->flags;
	for (i = 0; i < map->geo.width; i++)
		entry->slots[i] = cpu_to_le32(i < to->nr ? to->slots[i] : DST_DISK_NO_SLOT);
	for (i = 0; dstb_has_parity(&map->geo) && i < map->geo.width; i += 2)
		*shard_byte(map, extent, i) = (i < to->nr ? to->shards[i] : 0) |
					      (i + 1 < to->nr ? to->shards[i + 1] << 4 : 0);
}

/**
 * dstb_map_alike() - measure a run of subextents that are all written, or all unwritten
 * @map:	the map
 * @address:	where it begins
 *
 * Return: its sectors from @address on. It ends with the extent at the latest.
 */
u64 dstb_map_alike(const struct dstb_map *map, u64 address)
{
	u32 extent = address >> map->geo.shift, subextent = dstb_subextent_of(&map->geo, address);
	u64 written = dstb_map_written(map, extent), all = dstb_all_subextents(&map->geo);
	u64 others = (written >> subextent & 1 ? ~written : written) | ~all;

	do
		subextent++;
	while (!(others >> subextent & 1));
	return dstb_subextent_address(&map->geo, extent, subextent) - address;
}

/**
 * dstb_map_next_written() - find the next sectors that have data
 * @map:	the map
 * @address:	where to begin. Gets the first of these sectors
 * @end:	the address at which to stop
 * @most:	the most sectors to return
 *
 * Return: how many follow each other in one extent; 0 if there are none.
 */
u32 dstb_map_next_written(const struct dstb_map *map, u64 *address, u64 end, u32 most)
{
	u64 len;

	for (; *address < end; *address += len) {
		len = dstb_map_alike(map, *address);
		if (len > end - *address)
			len = end - *address;
		if (dstb_map_has_data(map, *address))
			return len < most ? len : most;
	}
	return 0;
}

/**
 * dstb_extent_find() - look for a holder
 * @extent:	a decoded entry
 * @node:	the index of a node
 *
 * Return: the position of the node's slot, or extent->nr if it has none.
 */
u32 dstb_extent_find(const struct dstb_extent *extent, u32 node)
{
	u32 i = 0;

	while (i < extent->nr && dstb_slot_node(extent->slots[i]) != node)
		i++;
	return i;
}

/**
 * dstb_extent_add() - add a holder, and keep the order
 * @extent:	a decoded entry with room for it
 * @slot:	its slot, on a node that is no holder yet
 * @shard:	its shard; 0 without parity
 */
void dstb_extent_add(struct dstb_extent *extent, u32 slot, u32 shard)
{
	u32 i;

	for (i = extent->nr++; i && extent->slots[i - 1] > slot; i--) {
		extent->slots[i] = extent->slots[i - 1];
		extent->shards[i] = extent->shards[i - 1];
	}
	extent->slots[i] = slot;
	extent->shards[i] = shard;
}

/* Returns a bit for each holder of an extent whose element of @nodes is true. */
u32 dstb_extent_among(const struct dstb_extent *extent, const bool *nodes)
{
	u32 holders = 0, i;

	for (i = 0; i < extent->nr; i++)
		holders |= (u32)nodes[dstb_slot_node(extent->slots[i])] << i;
	return holders;
}

/* Returns a bit for each shard that some @holders have. Each copy counts as another shard. */
u32 dstb_extent_shards(const struct dstb_geometry *geo, const struct dstb_extent *extent,
		       u32 holders)
{
	u32 shards = 0, i;

	if (!dstb_has_parity(geo))
		return holders & ((1U << extent->nr) - 1);
	for (i = 0; i < extent->nr; i++)
		shards |= (holders >> i & 1) << extent->shards[i];
	return shards;
}

/**
 * dstb_extent_copies() - count the copies that some holders have of an extent
 * @geo:	the shape of the volume
 * @extent:	a decoded entry
 * @holders:	a bit for each of its holders that counts
 *
 * With k shards of data, n different shards are as safe as n - k + 1 copies. All rules count so.
 *
 * Return: the copies; 0 if these holders do not have the data.
 */
u32 dstb_extent_copies(const struct dstb_geometry *geo, const struct dstb_extent *extent,
		       u32 holders)
{
	return dstb_copies_of(geo, dstb_count_subextents(dstb_extent_shards(geo, extent, holders)));
}

/**
 * dstb_map_holds() - check whether a node has a copy of an extent
 * @map:	the map
 * @extent:	the number of the extent
 * @node:	the index of the node
 *
 * Return: true if it is a holder.
 */
bool dstb_map_holds(const struct dstb_map *map, u32 extent, u32 node)
{
	struct dstb_extent entry;

	dstb_map_get(map, extent, &entry);
	return dstb_extent_find(&entry, node) < entry.nr;
}

/**
 * dstb_map_fewest() - find the extent with the fewest holders
 * @map:	the map
 *
 * Return: their number. Those with the same shard count as one.
 */
u32 dstb_map_fewest(const struct dstb_map *map)
{
	u32 nr = 0;

	while (nr < map->geo.width && !map->nr_distinct[nr])
		nr++;
	return nr;
}

/**
 * dstb_map_most() - find the extent with the most holders
 * @map:	the map
 *
 * Return: their number.
 */
u32 dstb_map_most(const struct dstb_map *map)
{
	u32 nr = map->geo.width;

	while (nr && !map->nr_with[nr])
		nr--;
	return nr;
}

/**
 * dstb_map_next_group() - visit all extents, many at a time if the map has groups
 * @map:	the map; it must not change between the calls
 * @cursor:	0 to begin
 * @out:	gets what some extents have in common. Only this counts: the nodes of the slots,
 *		which have the same shard, whether any subextent is written, and
 *		DST_DISK_EXTENT_LOST
 *
 * Return: the number of these extents; 0 at the end.
 */
u32 dstb_map_next_group(const struct dstb_map *map, u32 *cursor, struct dstb_extent *out)
{
	const struct dstb_group *group;
	u32 kind, shard, i;

	if (!map->groups) {
		if (*cursor == map->geo.nr_extents)
			return 0;
		dstb_map_get(map, (*cursor)++, out);
		return 1;
	}
	do {
		if (*cursor == map->groups->nr * DSTB_KINDS)
			return 0;
		group = &map->groups->all[*cursor / DSTB_KINDS];
		kind = (*cursor)++ % DSTB_KINDS;
	} while (!group->nr_extents[kind]);
	out->written = kind & DSTB_KIND_WRITTEN;
	out->flags = kind & DSTB_KIND_LOST ? DST_DISK_EXTENT_LOST : 0;
	out->nr = 0;
	for (i = 0, shard = 0; i < group->nr; shard += !(group->twins >> i++ & 1))
		dstb_extent_add(out, dstb_slot(group->nodes[i], 0), shard);
	return group->nr_extents[kind];
}

/**
 * dstb_map_has_copies() - check that some nodes have enough copies of some extents
 * @map:	the map
 * @nodes:	for each node, whether it counts
 * @nr:		length of @nodes; it includes all holders
 * @of:		the node whose extents to check; DSTB_ANY_NODE for all extents
 * @copies:	how many each of them needs among @nodes, as dstb_extent_copies() counts
 *
 * This scans the groups, or else the map, only if so many holders are missing that the answer could
 * be no.
 *
 * Return: true if each has enough.
 */
bool dstb_map_has_copies(const struct dstb_map *map, const bool *nodes, u32 nr, u32 of, u32 copies)
{
	u32 missing = 0, cursor, i;
	struct dstb_extent entry;

	for (i = 0; i < nr; i++)
		missing += !nodes[i] && map->used[i];
	if (missing + copies <= dstb_copies_of(&map->geo, dstb_map_fewest(map)) ||
	    (of != DSTB_ANY_NODE && !map->used[of]))
		return true;
	for (cursor = 0; dstb_map_next_group(map, &cursor, &entry);) {
		if (dstb_extent_copies(&map->geo, &entry,
				       dstb_extent_among(&entry, nodes)) < copies &&
		    (of == DSTB_ANY_NODE || dstb_extent_find(&entry, of) < entry.nr))
			return false;
	}
	return true;
}

/**
 * dstb_map_count_colocated() - count the extents whose holders are in too few failure domains
 * @map:	the map
 * @domains:	a number for each node
 * @wanted:	different numbers among the holders of an extent, if it has so many holders
 *
 * Return: the extents.
 */
u32 dstb_map_count_colocated(const struct dstb_map *map, const u16 *domains, u32 wanted)
{
	u32 colocated = 0, found, cursor, nr, i, j;
	struct dstb_extent entry;

	for (cursor = 0; (nr = dstb_map_next_group(map, &cursor, &entry));) {
		for (i = 0, found = 0; i < entry.nr; i++) {
			for (j = 0; domains[dstb_slot_node(entry.slots[j])] !=
				    domains[dstb_slot_node(entry.slots[i])];)
				j++;
			found += j == i;
		}
		if (found < wanted && found < entry.nr)
			colocated += nr;
	}
	return colocated;
}

/* Returns a bit for each holder of an extent that is in @domain. */
static u32 holders_in(const struct dstb_extent *entry, const u16 *domains, u32 domain)
{
	u32 holders = 0, i;

	for (i = 0; domain && i < entry->nr; i++)
		holders |= (u32)(domains[dstb_slot_node(entry->slots[i])] == domain) << i;
	return holders;
}

/**
 * dstb_map_count_exposed() - count the extents that the loss of one failure domain can destroy
 * @map:	the map
 * @domains:	for each node, a number for its machine or zone; 0 for none
 *
 * Return: their number. Extents that lack holders do not count.
 */
u32 dstb_map_count_exposed(const struct dstb_map *map, const u16 *domains)
{
	u32 exposed = 0, cursor, lost, nr, i;
	struct dstb_extent entry;

	for (cursor = 0; (nr = dstb_map_next_group(map, &cursor, &entry));) {
		for (i = 0; i < entry.nr; i++) {
			lost = holders_in(&entry, domains, domains[dstb_slot_node(entry.slots[i])]);
			if (!dstb_extent_copies(&map->geo, &entry, ~lost))
				break;
		}
		if (i < entry.nr && entry.nr >= map->geo.copies)
			exposed += nr;
	}
	return exposed;
}

/* Returns true if each extent that node @of holds has a copy among @nodes. */
bool dstb_map_covers(const struct dstb_map *map, const bool *nodes, u32 nr, u32 of)
{
	return dstb_map_has_copies(map, nodes, nr, of, 1);
}

/**
 * dstb_map_is_contiguous() - check whether a disk can be read without DST
 * @map:	the map
 * @node:	the index of its node
 *
 * Return: true if it has each extent n in slot n, and the volume has no stripes or parity.
 */
bool dstb_map_is_contiguous(const struct dstb_map *map, u32 node)
{
	return map->geo.columns == 1 && !dstb_has_parity(&map->geo) &&
	       map->in_place[node] == map->geo.nr_extents;
}

/**
 * dstb_map_crc() - compute the checksum that the superblocks have of a map
 * @map:	the map
 *
 * Return: the crc32c of its entries.
 */
u32 dstb_map_crc(const struct dstb_map *map)
{
	return ~crc32c(~0U, map->entries, dstb_entries_bytes(&map->geo, map->geo.nr_extents));
}

/* Multiplies two polynomials modulo that of crc32c. Bit 31 stands for 1, and bit 0 for x^31. */
static u32 multiply(u32 a, u32 b)
{
	u32 product = 0;

	for (; a; a <<= 1, b = b >> 1 ^ (b & 1) * 0x82f63b78)
		product ^= (a >> 31) * b;
	return product;
}

/**
 * dstb_map_crc_share() - compute what a granule adds to the checksum
 * @map:	the map
 * @granule:	its number
 *
 * A crc is linear. So a change of the granule changes dstb_map_crc() by the exclusive or of its
 * shares before and after, and the rest of the map need not be read.
 *
 * Return: the share.
 */
u32 dstb_map_crc_share(const struct dstb_map *map, u32 granule)
{
	u32 bytes = dstb_granule_bytes(&map->geo, granule), start = granule * DSTB_MAP_GRANULE;
	u32 after = dstb_entries_bytes(&map->geo, map->geo.nr_extents) - start - bytes;
	u32 share = crc32c(0, (const u8 *)map->entries + start, bytes), power = 1U << 23;

	/* Each byte that follows multiplies it by x^8. */
	for (; after; after >>= 1, power = multiply(power, power))
		if (after & 1)
			share = multiply(share, power);
	return share;
}

static bool has_invalid_shard(const struct dstb_map *map, u32 extent)
{
	const struct dst_disk_extent *entry = dstb_map_entry(map, extent);
	u32 nr = 2 * (sizeof(entry->shards) + dstb_shard_words(&map->geo) * sizeof(__le32)), i;
	bool used;

	for (i = 0; i < nr; i++) {
		used = dstb_has_parity(&map->geo) && i < map->geo.width &&
		       le32_to_cpu(entry->slots[i]) != DST_DISK_NO_SLOT;
		if (get_shard(map, extent, i) >= (used ? map->geo.copies : 1U))
			return true;
	}
	return false;
}

static const char *check_entry(const struct dstb_map *map, u32 extent, const u32 *slots, u32 nr)
{
	const struct dst_disk_extent *entry = dstb_map_entry(map, extent);
	u32 next = 0, slot, i;

	if (entry->flags & ~(DST_DISK_EXTENT_LOST | DST_DISK_EXTENT_MARKERS | DSTB_SUSPECT_FLAGS))
		return "unknown flag of an extent";
	if (le32_to_cpu(entry->written) & ~dstb_all_subextents(&map->geo))
		return "a subextent is outside its extent";
	if (has_invalid_shard(map, extent))
		return "a holder has a shard that the volume lacks";
	for (i = 0; i < map->geo.width; i++) {
		slot = le32_to_cpu(entry->slots[i]);
		if (i && slot == DST_DISK_NO_SLOT) {
			next = nr;
			continue;
		}
		if (dstb_slot_node(slot) < next || dstb_slot_node(slot) >= nr)
			return "invalid holders of an extent";
		if (dstb_slot_index(slot) >= slots[dstb_slot_node(slot)])
			return "a slot is outside its node";
		next = dstb_slot_node(slot) + 1;
	}
	return NULL;
}

/**
 * dstb_map_decode() - check the entries that were read from a disk, and count them
 * @map:	has a valid shape, and the entries. Gets the rest
 * @slots:	for each node with data, the result of dstb_geometry_slots()
 * @nr:		length of @slots
 * @scratch:	zeroes: one bit for each slot of all these nodes
 *
 * Return: NULL, or a short description of the error.
 */
const char *dstb_map_decode(struct dstb_map *map, const u32 *slots, u32 nr, u8 *scratch)
{
	u32 *first = map->used, extent, bit, i;
	struct dstb_extent entry;
	const char *why;

	/* Until the entries are counted, @used has the first bit of each node. */
	for (i = 0, bit = 0; i < nr; bit += slots[i++])
		first[i] = bit;
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		why = check_entry(map, extent, slots, nr);
		if (why)
			return why;
		dstb_map_get(map, extent, &entry);
		for (i = 0; i < entry.nr; i++) {
			bit = first[dstb_slot_node(entry.slots[i])] +
			      dstb_slot_index(entry.slots[i]);
			if (scratch[bit / 8] & 1 << bit % 8)
				return "a slot is used twice";
			scratch[bit / 8] |= 1 << bit % 8;
		}
	}
	map->groups = NULL;
	map->nr_written = 0;
	map->nr_subextents = 0;
	map->nr_lost = 0;
	map->nr_suspect = 0;
	map->nr_maybe_wrong = 0;
	map->nr_overflow = 0;
	memset(map->nr_with, 0, sizeof(map->nr_with));
	memset(map->nr_distinct, 0, sizeof(map->nr_distinct));
	memset(map->used, 0, sizeof(map->used));
	memset(map->subextents, 0, sizeof(map->subextents));
	memset(map->in_place, 0, sizeof(map->in_place));
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		count(map, extent, &entry, 1);
	}
	return NULL;
}
