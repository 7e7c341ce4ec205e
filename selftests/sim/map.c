// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the extent map, as the home reports it. That map may not be committed, and a writer that
 * crashes may have changed it since. So each extent also has all sets of holders that are possible.
 */
#include <string.h>

#include "sim.h"

#define SETS BIT(SHARED) /* of the disks that the volume may use */

struct map map;

static int see_extent(const struct dst_map_info *info, void *arg)
{
	struct extent *extent = arg;
	unsigned int i, node, disk;

	extent->unwritten = info->unwritten;
	for (i = 0; i < info->nr_legs; i++) {
		for (node = 0; node < volume.nr_disks; node++)
			if (volume.status.numbers[node] == info->legs[i]->node)
				break;
		if (node == volume.nr_disks)
			return 1;
		disk = volume.disks[node];
		extent->holders |= BIT(disk);
		extent->sectors[disk] = info->legs[i]->sector;
	}
	return 0;
}

/* Returns the number of extents, or 0 if the volume has changed meanwhile. */
static unsigned int read_extents(const struct dst_volume_info *info, struct extent *extents)
{
	u64 row = info->columns * info->extent_size, at;
	unsigned int nr = (unsigned int)((info->size + row - 1) / row) * info->columns, e;

	if (nr > MAX_EXTENTS)
		fail("the volume has %u extents", nr);
	memset(extents, 0, nr * sizeof(*extents));
	for (e = 0; e < nr; e++) {
		at = e / info->columns * row + e % info->columns * info->chunk;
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

	seen->possible = (is_new ? 0 : extent->possible) | 1ULL << seen->holders;
	*extent = *seen;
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
	       old->heirs != new->heirs ||
	       memcmp(old->states, new->states, sizeof(old->states));
}

void map_watch(void)
{
	static struct extent seen[MAX_EXTENTS];
	unsigned int nr, moved = 0, e;
	static struct status last;
	static int home;
	bool changed;

	last.there &= volume.status.there && volume.home == home;
	if (!volume.status.there || !may_differ(&last, &volume.status))
		return;
	nr = read_extents(&volume.status.info, seen);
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
		map.extents[e].possible = 1ULL << map.extents[e].holders;
}

unsigned int map_may_hold(unsigned int e)
{
	u64 possible = map.extents[e].possible;
	unsigned int disks = 0;

	for (; possible; possible &= possible - 1)
		disks |= (unsigned int)__builtin_ctzll(possible);
	return disks;
}

void map_guess(unsigned int disks, unsigned int copies)
{
	unsigned int among, holders, e;

	for (e = 0; e < map.nr; e++) {
		among = (disks | map_may_hold(e)) & (SETS - 1);
		for (holders = among; holders; holders = (holders - 1) & among)
			if (!copies || count(holders) == copies)
				map.extents[e].possible |= 1ULL << holders;
	}
}

bool map_extent_has(unsigned int e, unsigned int disks, unsigned int copies)
{
	u64 possible = map.extents[e].possible;

	for (; possible; possible &= possible - 1)
		if (count((unsigned int)__builtin_ctzll(possible) & disks) < copies)
			return false;
	return true;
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
