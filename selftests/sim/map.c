// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the extent map, as the volume's home (home.c) reports it. That map may not be committed, and
 * a writer that crashes may have changed it since. So the simulator also keeps, for each extent,
 * what all possible maps agree on.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "sim.h"

struct map map;

static unsigned int copies_of(int shards)
{
	int needed = (int)parity.data ?: 1;

	return shards < needed ? 0 : (unsigned int)(shards - needed + 1);
}

unsigned int extent_copies(const struct extent *extent, unsigned int disks)
{
	unsigned int shards = 0;

	for (disks &= extent->holders; disks; disks &= disks - 1)
		shards |= BIT(extent->shards[__builtin_ctz(disks)]);
	return copies_of((int)count(shards));
}

void extent_read(const struct extent *extent, unsigned int disk, void *buf)
{
	const char *device = stack_device(disk);
	int fd = device_open(device, O_RDONLY);

	device_read(fd, device, buf, DATA_START + extent->sectors[disk], SLOT >> SECTOR_SHIFT);
	close(fd);
}

static void lower(struct extent *extent, unsigned int disks, unsigned int copies)
{
	if (copies < extent->fewest[disks])
		extent->fewest[disks] = (u8)copies;
}

/* Its present holders are possible. With @only, no others are. */
static void allow_holders(struct extent *extent, bool only)
{
	unsigned int disks;

	if (only)
		memset(extent->fewest, MAX_DISKS, sizeof(extent->fewest));
	extent->may_hold = (only ? 0 : extent->may_hold) | extent->holders;
	for (disks = 0; disks < BIT(SHARED); disks++)
		lower(extent, disks, extent_copies(extent, disks));
}

/* Returns false if the last status has no node with that number. */
static bool add_holder(struct extent *extent, unsigned int number, u64 sector, unsigned int shard)
{
	unsigned int node, disk;

	for (node = 0; node < volume.nr_disks; node++) {
		if (volume.status.numbers[node] != number)
			continue;
		disk = volume.disks[node];
		extent->holders |= BIT(disk);
		extent->sectors[disk] = sector;
		extent->shards[disk] = (u8)(parity.data ? shard : disk);
		return true;
	}
	return false;
}

static int see_extent(const struct dst_map_info *info, void *arg)
{
	struct extent *extent = arg;
	unsigned int i;

	extent->unwritten = info->unwritten;
	for (i = 0; i < info->nr_legs; i++)
		if (!add_holder(extent, info->legs[i]->node, info->legs[i]->sector,
				info->legs[i]->shard))
			return 1;
	return 0;
}

const char *journal_text(unsigned int m)
{
	static char text[4096];
	static int fd;
	ssize_t len;

	machine_enter(m);
	fd = fd ?: open("/sys/kernel/debug/dst/journals", O_RDONLY | O_CLOEXEC);
	len = pread(fd, text, sizeof(text) - 1, 0);
	if (len < 0)
		fail("the journals can't be read");
	text[len] = 0;
	return text;
}

/* No sector of the volume leads to these extents. Returns false if the volume has changed. */
static bool read_journal(struct extent *extents)
{
	const char *text = journal_text((unsigned int)volume.home), *at;
	unsigned int e, shard, node, slot;

	for (at = text; (at = strstr(at, "extent")); at++)
		if (sscanf(at, "extent %u shard %u node %u slot %u",
			   &e, &shard, &node, &slot) < 4 ||
		    !add_holder(&extents[e], node, slot * (SLOT >> SECTOR_SHIFT), shard))
			return false;
	return *text;
}

/* Returns the number of extents, or 0 if the volume has changed meanwhile. */
static unsigned int read_extents(const struct dst_volume_info *info, struct extent *extents)
{
	u64 row = volume_row(info), at;
	unsigned int nr = (unsigned int)((info->size + row - 1) / row) * info->columns, e;

	map.journal = info->journal_extents;
	nr += map.journal;
	if (nr > MAX_EXTENTS)
		fail("the volume has %u extents", nr);
	memset(extents, 0, nr * sizeof(*extents));
	if (map.journal && !read_journal(extents))
		return 0;
	for (e = map.journal; e < nr; e++) {
		at = (e - map.journal) / info->columns * row + e % info->columns * info->chunk;
		if (dst_volume__map(machines[volume.home].dst, VOLUME, at >> SECTOR_SHIFT,
				    see_extent, &extents[e]))
			return 0;
	}
	return volume_status((unsigned int)volume.home).info.generation == info->generation ?
	       nr : 0;
}

/* Returns true if the extent has changed. */
static bool update(struct extent *extent, struct extent *seen, bool is_new)
{
	bool same = !is_new && extent->unwritten == seen->unwritten &&
		    extent->holders == seen->holders &&
		    !memcmp(extent->sectors, seen->sectors, sizeof(seen->sectors));

	memcpy(extent, seen, offsetof(struct extent, may_hold));
	allow_holders(extent, is_new);
	return !same;
}

/*
 * The generation changes only with the commit, which can wait for long. Meanwhile DST uses the new
 * map to decide which nodes it can give up.
 */
static bool may_differ(const struct status *old, const struct status *new)
{
	return !old->there || old->info.generation != new->info.generation || volume.unplaced ||
	       old->recorded != new->recorded || old->needed != new->needed ||
	       old->last_holders != new->last_holders ||
	       memcmp(old->states, new->states, sizeof(old->states));
}

void map_watch(void)
{
	static struct extent seen[MAX_EXTENTS];
	unsigned int nr, moved = 0, e;
	static struct status last;
	static int home;
	bool changed;

	last.there &= volume.status.there && volume.home == home && !map.stale;
	if (!volume.status.there || !may_differ(&last, &volume.status))
		return;
	nr = read_extents(&volume.status.info, seen);
	map.stale = !nr;
	if (!nr)
		return;
	last = volume.status;
	home = volume.home;
	changed = nr != map.nr;
	for (e = 0; e < nr; e++) {
		moved += e < map.nr && seen[e].holders != map.extents[e].holders;
		changed |= update(&map.extents[e], &seen[e], e >= map.nr);
	}
	if (moved)
		say("    %u of %u extents have other holders", moved, nr);
	map.nr = nr;
	map.changes += changed;
	if (changed)
		volume.changed = now();
}

void map_settle(void)
{
	unsigned int e;

	for (e = 0; e < map.nr; e++)
		allow_holders(&map.extents[e], true);
}

unsigned int map_may_hold(unsigned int e)
{
	return map.extents[e].may_hold;
}

void map_guess(unsigned int disks, unsigned int copies)
{
	int holders = (int)(copies ?: parity.data ?: 1);
	unsigned int among, set;
	struct extent *extent;

	for (extent = map.extents; extent < map.extents + map.nr; extent++) {
		among = (disks | extent->may_hold) % BIT(SHARED);
		if (count(among) < copies)
			continue;
		extent->may_hold = among;
		for (set = 0; set < BIT(SHARED); set++)
			lower(extent, set, copies_of(holders - (int)count(among & ~set)));
	}
}

bool map_extent_has(unsigned int e, unsigned int disks, unsigned int copies)
{
	return map.extents[e].fewest[disks % BIT(SHARED)] >= copies;
}

bool map_has(unsigned int disks, unsigned int copies)
{
	unsigned int e;

	for (e = 0; e < map.nr; e++)
		if (!map_extent_has(e, disks, copies))
			return false;
	return true;
}

unsigned int map_whole(void)
{
	unsigned int whole = 0, disk;

	for (disk = 0; disk < SHARED; disk++)
		if (map_has(BIT(disk), 1))
			whole |= BIT(disk);
	return whole;
}
