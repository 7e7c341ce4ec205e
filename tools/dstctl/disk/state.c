// SPDX-License-Identifier: GPL-2.0
/*
 * What a disk, or an atomic snapshot of it, says about its own data.
 */
#include <stdlib.h>

#include "disk/disk.h"
#include "recovery/election.h"

#define LOSS_SECTORS	(DST_DISK_INVENTORY_LOST * 8U)

/* Returns "quiesced", "whole", "inconsistent" or "witness". */
const char *disk_state(const struct dstb_super *super)
{
	if (dstb_record_is_witness(&super->label.record, super->index))
		return "witness";
	if (!dstb_label_is_whole(&super->label))
		return "inconsistent";
	return dstb_label_is_quiesced(&super->label) ? "quiesced" : "whole";
}

/* Returns a word that changes with each start without a quorum. */
const char *lineage_text(const struct dstb_super *super, char buf[static LINEAGE_SIZE])
{
	snprintf(buf, LINEAGE_SIZE, "%jx", (uintmax_t)super->label.record.forks[0].lineage);
	return buf;
}

/* Returns why the disk has no data from one point in time, or NULL. */
const char *disk_why_no_instant(const struct dstb_super *super)
{
	if (dstb_record_is_witness(&super->label.record, super->index))
		return "it is a witness, and has no data";
	if (!dstb_label_is_whole(&super->label))
		return "its resync has not ended, so its data is not from one point in time";
	return NULL;
}

/* Returns why a volume can't start from this disk alone, or NULL. */
const char *disk_why_not_whole(const char *path, const struct dstb_super *super)
{
	const char *why = disk_why_no_instant(super);
	struct dstb_map map;

	if (why)
		return why;
	if (dstb_has_parity(&super->geo))
		return "the volume has parity, so a disk has only shards of it";
	if (disk_read_map(path, super, &map) < 0)
		why = "its extent map can't be read";
	else if (map.used[super->index] < map.geo.nr_extents)
		why = "it has only a part of the volume";
	free(map.entries);
	return why;
}

/* Without a node on the machine of the primary, the policy decides by distance. That is unknown. */
static u32 home_zone(const struct dstb_super *super)
{
	const struct dstb_record *record = &super->label.record;
	u32 own = dstb_record_find(record, super->primary_node), lowest = ~0U, i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		if (i == own)
			return super->nodes[i].zone;
		if (super->nodes[i].zone < lowest)
			lowest = super->nodes[i].zone;
	}
	return lowest;
}

/*
 * Returns true if the policy "sites" wants the disk to trail. Unlike DST_DISK_NODE_ASYNC, this also
 * holds in a resync, and while the volume is stopped.
 */
bool disk_is_async(const struct dstb_super *super)
{
	u32 i;

	for (i = 0; i < super->nr_params; i++)
		if (!strcmp(super->params[i].name, "sync") && super->params[i].value)
			return false;
	return !strcmp(super->policy, "sites") &&
	       !dstb_record_is_witness(&super->label.record, super->index) &&
	       super->nodes[super->index].zone != home_zone(super);
}

/* Returns false if the list is full. */
static bool add_loss(struct dstb_super *super, u64 first, u64 sectors)
{
	struct dstb_super_lost *at = super->lost, *end = at + super->nr_lost;

	if (!sectors || first % DST_DISK_LOST_SECTORS || first >= dstb_address_end(&super->geo))
		return true;
	while (at < end && at->first != first)
		at++;
	if (at < end)
		sectors |= at->sectors;
	else if (super->nr_lost++ == dstb_disk_max_lost(super->label.record.nr))
		return false;
	*at = (struct dstb_super_lost) { .first = first, .sectors = sectors };
	return true;
}

/*
 * An outdated disk stores records that no longer list a lost sector, without having its new data.
 * This adds such sectors to @super, from the inventory. Returns false if it can't.
 */
bool disk_read_own_losses(const char *path, struct dstb_super *super)
{
	u32 first = dstb_geometry_inventory_sector(&super->geo), i, k;
	u64 words[DST_DISK_BITS_WORDS];
	struct dst_disk_bits *area;
	bool ok;

	if (!super->inventory)
		return true;
	area = aligned_alloc(4096, LOSS_SECTORS * sizeof(*area));
	ok = area && disk_read(path, area, LOSS_SECTORS * sizeof(*area), first * 512L);
	for (i = 0; ok && i < LOSS_SECTORS; i++) {
		ok = dstb_disk_bits_decode(&area[i], first + i - DST_DISK_BITMAP_SECTOR, words);
		for (k = 0; ok && k < DST_DISK_BITS_WORDS; k += 2)
			ok = add_loss(super, words[k], words[k + 1]);
	}
	free(area);
	return ok;
}

/*
 * A disk in a resync has the latest map long before its data. This makes the pieces unwritten in
 * its own @map that the inventory does not list. Returns false without memory.
 */
bool disk_limit_map(const char *path, const struct dstb_super *super, struct dstb_map *map)
{
	u32 first = dstb_geometry_inventory_sector(&super->geo) + LOSS_SECTORS, extent, sector, at;
	struct dst_disk_bits *block = aligned_alloc(4096, 8 * sizeof(*block));
	u64 words[DST_DISK_BITS_WORDS];
	struct dstb_extent entry;
	bool read = false, valid = false;

	for (extent = 0; block && extent < map->geo.nr_extents; extent++) {
		sector = first + extent / (2 * DST_DISK_BITS_WORDS);
		at = extent % (2 * DST_DISK_BITS_WORDS);
		if (super->inventory && !(extent % DST_DISK_INVENTORY_EXTENTS))
			read = disk_read(path, block, 8 * sizeof(*block), sector * 512L);
		if (!at)
			valid = read && dstb_disk_bits_decode(&block[(sector - first) % 8],
							      sector - DST_DISK_BITMAP_SECTOR, words);
		dstb_map_get(map, extent, &entry);
		if (super->inventory || super->nodes[super->index].blank)
			entry.written &= valid ? (u32)(words[at / 2] >> at % 2 * 32) : 0;
		dstb_map_set(map, extent, &entry);
	}
	free(block);
	return extent == map->geo.nr_extents;
}
