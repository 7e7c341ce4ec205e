// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out where two disks may differ. Two nodes of a volume mostly have an extent in the same
 * slot, so what has not changed on one of them is right on the other one, too.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "disk/slots.h"

static const struct dstb_geometry *geo_of(const struct slots *slots)
{
	return &slots->image.map.geo;
}

static void index_slots(struct slots *slots)
{
	const struct dstb_super *super = &slots->image.super;
	struct dstb_extent extent;
	uint32_t i, k;

	slots->nr = dstb_geometry_slots(geo_of(slots), super->nodes[super->index].size);
	slots->extents = reallocarray(NULL, slots->nr + 1, sizeof(*slots->extents));
	if (!slots->extents)
		exit(refuse("out of memory"));
	for (i = 0; i < slots->nr; i++)
		slots->extents[i] = DSTB_NO_EXTENT;
	for (i = 0; i < geo_of(slots)->nr_extents; i++) {
		dstb_map_get(&slots->image.map, i, &extent);
		for (k = 0; k < extent.nr; k++)
			if (dstb_slot_node(extent.slots[k]) == super->index)
				slots->extents[dstb_slot_index(extent.slots[k])] = i;
	}
}

/* Returns NULL, or what is wrong. The caller calls slots_close() in any case. */
const char *slots_open(struct slots *slots, const char *path, int flags)
{
	const char *why;

	slots->extents = NULL;
	slots->image.map.entries = NULL;
	slots->fd = open(path, flags | O_DIRECT | O_CLOEXEC);
	if (slots->fd < 0 || ioctl(slots->fd, BLKGETSIZE64, &slots->sectors))
		return strerror(errno);
	slots->sectors >>= 9;
	why = image_load(&slots->image, path);
	if (!why)
		index_slots(slots);
	return why;
}

void slots_close(struct slots *slots)
{
	close(slots->fd);
	slots->fd = -1;
	image_free(&slots->image);
	free(slots->extents);
	slots->extents = NULL;
}

/* Returns the address of the written data at a position, or NO_ADDRESS. Sets @shard with parity. */
uint64_t slots_address(const struct slots *slots, uint64_t position, uint32_t *shard)
{
	const struct dstb_geometry *geo = geo_of(slots);
	uint64_t offset = position - geo->data_offset, slot = offset >> geo->shift, address;
	struct dstb_extent extent;

	*shard = 0;
	if (position < geo->data_offset || slot >= slots->nr ||
	    slots->extents[slot] == DSTB_NO_EXTENT)
		return NO_ADDRESS;
	address = dstb_extent_sectors(geo, slots->extents[slot]) +
		  offset % dstb_extent_sectors(geo, 1);
	if (slots->extents[slot] >= dstb_journal_extents(geo) &&
	    !dstb_map_has_data(&slots->image.map, address))
		return NO_ADDRESS;
	if (dstb_has_parity(geo)) {
		dstb_map_get(&slots->image.map, slots->extents[slot], &extent);
		*shard = extent.shards[dstb_extent_find(&extent, slots->image.super.index)];
	}
	return address;
}

static uint64_t end_of_slots(const struct slots *slots)
{
	return geo_of(slots)->data_offset + dstb_extent_sectors(geo_of(slots), slots->nr);
}

static uint64_t subextent_sectors(const struct slots *slots)
{
	return 1ULL << dstb_subextent_shift(geo_of(slots));
}

static bool has_same(const struct slots *slots, uint64_t position, uint64_t address, uint32_t shard)
{
	uint32_t own;

	return slots_address(slots, position, &own) == address && own == shard;
}

/* Nodes in sync may still differ in what is lost, or was found to differ. */
static bool has_pair(const struct comparison *c)
{
	return c->old && c->peer &&
	       (c->old == c->peer ||
		(!c->old->image.super.nr_lost && !c->old->image.map.nr_lost &&
		 !c->old->image.map.nr_suspect));
}

/* Adds the positions at which @c->new has data that @c->peer may lack. */
void find_other_data(const struct comparison *c, struct ranges *positions)
{
	uint64_t len = subextent_sectors(c->new), at, address;
	uint32_t shard;

	for (at = geo_of(c->new)->data_offset; at < end_of_slots(c->new); at += len) {
		address = slots_address(c->new, at, &shard);
		if (address == NO_ADDRESS)
			continue;
		if (!has_pair(c) || !has_same(c->old, at, address, shard) ||
		    !has_same(c->peer, at, address, shard)) {
			ranges_add(positions, at, at + len, false);
			continue;
		}
		ranges_translate(c->changed, at, len, at, false, positions);
		ranges_translate(c->doubts, address, len, at, false, positions);
	}
}

/* Returns true if @c->peer was made from @c->old, or the reverse. Both then have one metadata. */
static bool has_twins(const struct comparison *c)
{
	const struct dstb_super *old = &c->old->image.super, *peer = &c->peer->image.super;

	return !c->doubts->nr && !memcmp(old->node, peer->node, sizeof(old->node)) &&
	       old->sequence == peer->sequence && c->old->sectors == c->new->sectors &&
	       c->old->nr == c->new->nr;
}

/*
 * Adds the positions before and behind the slots at which @c->peer may differ from @c->new. Even
 * unused pages of the table count: one with a later stamp would win in a clone.
 */
void find_other_metadata(const struct comparison *c, struct ranges *positions)
{
	uint64_t start = geo_of(c->new)->data_offset, end = end_of_slots(c->new);

	if (has_pair(c) && has_twins(c)) {
		ranges_translate(c->changed, 0, start, 0, false, positions);
		ranges_translate(c->changed, end, c->new->sectors - end, end, false, positions);
	} else {
		ranges_add(positions, 0, start, false);
		ranges_add(positions, end, c->new->sectors, false);
	}
}

/* Adds the positions in the slots at which @c->peer may have data, and @c->new has none. */
void find_dead_data(const struct comparison *c, struct ranges *positions)
{
	uint64_t len = subextent_sectors(c->new), at;
	uint32_t shard;

	for (at = geo_of(c->new)->data_offset; at < end_of_slots(c->new); at += len)
		if (slots_address(c->new, at, &shard) == NO_ADDRESS &&
		    (!has_pair(c) || slots_address(c->peer, at, &shard) != NO_ADDRESS))
			ranges_add(positions, at, at + len, false);
}
