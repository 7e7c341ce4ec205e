// SPDX-License-Identifier: GPL-2.0
/* sim: the state and the map of the volume of a rack, by disks. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rack.h"

struct view view;

static uint8_t uuids[BAYS][16];
static struct view before_change; /* has members while a change of the votes may be unfinished */

struct reading {
	struct view view;
	unsigned int disks[UINT8_MAX + 1]; /* for the number of each node */
	struct place *place;
};

static int see_volume(const struct dst_volume_info *info, void *arg)
{
	struct view *seen = arg;

	seen->runs = true;
	seen->info = *info;
	seen->heals = info->policy && !strcmp(info->policy, "spread");
	return 0;
}

/* The name of a disk ends in its number. A node without a name was seen before. */
static unsigned int disk_of(const struct dst_node_info *info)
{
	unsigned int disk;

	if (disk_named(info) >= 0) {
		disk = (unsigned int)disk_named(info);
		memcpy(uuids[disk], info->uuid, sizeof(info->uuid));
		return disk;
	}
	for (disk = 0; disk < BAYS; disk++)
		if (!memcmp(uuids[disk], info->uuid, sizeof(info->uuid)))
			return disk;
	/*
	 * A replacement has reached a record, but never its new disk. That disk was still blank, so
	 * an assembly has taken it for another node. An unused bay stands for the missing one.
	 */
	for_each_disk(disk, view.members & faults.unfinished) {
		unsigned int bay = (unsigned int)__builtin_ctz(~(view.members | faults.dead));

		if (view.nodes[disk] != info->index || bay >= BAYS)
			continue;
		rack.bays[bay].weight = rack.bays[disk].weight;
		if (rack.bays[bay].sectors < rack.bays[disk].sectors)
			rack.bays[bay].sectors = rack.bays[disk].sectors;
		faults.dead |= BIT(bay);
		memcpy(uuids[bay], info->uuid, sizeof(info->uuid));
		return bay;
	}
	finding("node %u is no disk of this rack", info->index);
}

static int see_node(const struct dst_node_info *info, void *arg)
{
	unsigned int disk = disk_of(info), bit = BIT(disk);
	struct reading *reading = arg;
	struct view *seen = &reading->view;

	reading->disks[info->index] = disk;
	seen->nodes[disk] = info->index;
	seen->sizes[disk] = info->size;
	seen->repaired[disk] = info->checksum_repaired;
	seen->votes[disk] = info->votes;
	seen->zones[disk] = info->zone;
	seen->members |= bit;
	if (info->state == DST_NODE_STATE_IN_SYNC)
		seen->in_sync |= bit;
	if (info->state == DST_NODE_STATE_IN_SYNC || info->state == DST_NODE_STATE_SYNCING ||
	    info->state == DST_NODE_STATE_WRITE_BEHIND)
		seen->working |= bit;
	if (info->state == DST_NODE_STATE_REJECTED)
		seen->rejected |= bit;
	if (!*info->where)
		seen->nameless |= bit;
	if (info->leaving)
		seen->leaving |= bit;
	if (info->used + seen->info.extent_size <= info->size)
		seen->roomy |= bit;
	return 0;
}

static int see_extent(const struct dst_map_info *info, void *arg)
{
	struct reading *reading = arg;
	struct place *place = reading->place;
	unsigned int i, disk;

	*place = (struct place){ .begins_written = !info->unwritten, .lost = info->lost };
	for (i = 0; i < info->nr_legs; i++) {
		disk = reading->disks[info->legs[i]->node];
		place->holders |= BIT(disk);
		place->shards[disk] = (u8)(parity.data ? info->legs[i]->shard : disk);
		place->sectors[disk] = info->legs[i]->sector +
				       (reading->view.info.data_offset >> SECTOR_SHIFT);
	}
	return 0;
}

static u64 offset_in(const struct dst_volume_info *info, unsigned int extent, u64 within)
{
	u64 row = extent / info->columns * info->columns * info->extent_size;

	if (parity.data)
		return (row + within / CHUNK * CHUNK) * parity.data + within % CHUNK;
	if (info->columns == 1)
		return row + within;
	return row + (within / info->chunk * info->columns + extent % info->columns) * info->chunk +
	       within % info->chunk;
}

static void read_journal(struct reading *reading)
{
	struct place *journal = memset(reading->view.journal, 0, sizeof(view.journal));
	unsigned int e, shard, node;

	for (const char *at = journal_text(0); (at = strstr(at, "extent")); at++) {
		if (sscanf(at, "extent %u shard %u node %u", &e, &shard, &node) < 3 ||
		    e >= MOST_JOURNAL)
			fail("the journal has %.40s", at);
		journal[e].holders |= BIT(reading->disks[node]);
		journal[e].shards[reading->disks[node]] = (u8)shard;
	}
}

/* Returns false if the volume has changed meanwhile. */
static bool read_map(struct reading *reading)
{
	struct view *seen = &reading->view;
	struct reading again = { 0 };
	unsigned int e;

	for (e = 0; e < seen->nr_extents; e++) {
		reading->place = &seen->places[e];
		if (dst_volume__map(machines[0].dst, VOLUME,
				    offset_in(&seen->info, e, 0) >> SECTOR_SHIFT, see_extent,
				    reading))
			return false;
	}
	if (parity.data)
		read_journal(reading);
	dst_volume__for_each(machines[0].dst, VOLUME, see_volume, &again.view);
	dst_node__for_each(machines[0].dst, VOLUME, see_node, &again);
	return again.view.info.generation == seen->info.generation &&
	       !memcmp(again.disks, reading->disks, sizeof(again.disks));
}

static void watch_zeroing(void)
{
	unsigned int thin = 0, disk, e;

	for (e = 0; e < view.nr_extents; e++)
		for_each_disk(disk, view.places[e].holders & view.in_sync & faults.sure)
			thin |= model_may_fill(rack.bays[disk].model) ? BIT(disk) : 0;
	if (view.info.zeroing && thin && !view.info.moving)
		finding("the background zeroing fills the thin disks %#x", thin);
}

/* A change of the votes takes two commits. It stays unfinished if the quorum is lost meanwhile. */
static void watch_votes(const struct view *seen)
{
	static u64 changed_at;

	if (memcmp(seen->votes, view.votes, sizeof(view.votes))) {
		before_change = view;
		changed_at = seen->info.generation;
	} else if (seen->info.state != DST_VOLUME_STATE_NO_QUORUM &&
		   seen->info.generation > changed_at + 1) {
		before_change.members = 0;
	}
}

/* A volume that is stopped keeps its members and its map. */
void view_update(bool anew)
{
	static struct reading reading;
	struct view *seen = &reading.view;

	do {
		memset(&reading, 0, sizeof(reading));
		dst_volume__for_each(machines[0].dst, VOLUME, see_volume, seen);
		if (seen->runs)
			dst_node__for_each(machines[0].dst, VOLUME, see_node, &reading);
		if (!seen->members) {
			view.runs = false;
			return;
		}
		if (seen->info.extent_size != rack.extent_size)
			fail("the extents have %llu bytes", (u64)seen->info.extent_size);
		seen->nr_extents = (unsigned int)(seen->info.size / extent_bytes());
		if (seen->nr_extents > MOST_EXTENTS)
			fail("the volume has %u extents", seen->nr_extents);
		memcpy(seen->places, view.places, sizeof(view.places));
		memcpy(seen->journal, view.journal, sizeof(view.journal));
		anew |= !view.runs || seen->info.generation != view.info.generation ||
			seen->members != view.members || seen->nr_extents != view.nr_extents;
	} while (anew && !read_map(&reading));
	if (seen->in_sync != view.in_sync || seen->members != view.members)
		say("    disks %#x of %#x are in sync", seen->in_sync, seen->members);
	watch_votes(seen);
	view = *seen;
	watch_zeroing();
}

u64 view_offset(unsigned int extent, u64 within)
{
	return offset_in(&view.info, extent, within);
}

unsigned int view_extent_at(u64 offset)
{
	const struct dst_volume_info *info = &view.info;
	u64 row = offset / (info->extent_size * info->columns * (parity.data ?: 1));

	if (parity.data || info->columns == 1)
		return (unsigned int)row;
	return (unsigned int)(row * info->columns + offset / info->chunk % info->columns);
}

static int see_unwritten(const struct dst_map_info *info, void *arg)
{
	*(bool *)arg = info->unwritten;
	return 0;
}

bool view_is_unwritten(u64 offset)
{
	bool unwritten = false;

	dst_volume__map(machines[0].dst, VOLUME, offset >> SECTOR_SHIFT, see_unwritten, &unwritten);
	return unwritten;
}

unsigned int place_shards(const struct place *place, unsigned int disks)
{
	unsigned int shards = 0, disk;

	for_each_disk(disk, disks & place->holders)
		shards |= BIT(place->shards[disk]);
	return shards;
}

bool view_has_copies(unsigned int disks, unsigned int copies)
{
	unsigned int needed = (parity.data ?: 1) + copies - 1, e;

	for (e = 0; e < view.info.journal_extents; e++)
		if (count(place_shards(&view.journal[e], disks)) < needed)
			return false;
	for (e = 0; e < view.nr_extents; e++)
		if (count(place_shards(&view.places[e], disks)) < needed)
			return false;
	return true;
}

static int lead_in(const struct view *seen, unsigned int disks)
{
	unsigned int disk;
	int lead = 0;

	for_each_disk(disk, seen->members)
		lead += (disks & BIT(disk) ? 1 : -1) * (int)seen->votes[disk];
	return lead;
}

/*
 * An unfinished change also needs a quorum of the old members, and a removed one does not vote.
 * That excuses a stop only if more disks have failed than the redundancy covers (rule 1).
 */
int view_lead(unsigned int disks)
{
	int old_lead = lead_in(&before_change, disks & view.members);
	unsigned int redundancy = view.info.copies - (parity.data ?: 1);

	if (view.info.state == DST_VOLUME_STATE_NO_QUORUM && old_lead < 0 &&
	    count(view.members & ~disks) > redundancy)
		return old_lead;
	return lead_in(&view, disks);
}
