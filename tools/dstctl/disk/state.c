// SPDX-License-Identifier: GPL-2.0
/*
 * What a disk, or an atomic snapshot of it, says about its own data.
 */
#include <stdalign.h>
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

/**
 * struct reader - reads the sectors of an inventory in their order
 * @block:	the one that has the next sector
 * @path:	the disk
 * @geo:	of its volume
 * @readable:	@block could be read
 */
struct reader {
	alignas(4096) struct dst_disk_bits block[8];
	const char *path;
	const struct dstb_geometry *geo;
	bool readable;
};

/* Decodes sector @nr of the inventory. Returns it, or NULL if it is damaged. */
static const struct dst_disk_bits *read_sector(struct reader *reader, u32 nr, u64 *words)
{
	u32 sector = dstb_geometry_inventory_sector(reader->geo) + nr;

	if (!(nr % 8))
		reader->readable = disk_read(reader->path, reader->block, sizeof(reader->block),
					     sector * 512L);
	if (!reader->readable ||
	    !dstb_disk_bits_decode(&reader->block[nr % 8], sector - DST_DISK_BITMAP_SECTOR, words))
		return NULL;
	return &reader->block[nr % 8];
}

/*
 * An outdated disk stores records that no longer list a lost sector, without having its new data.
 * This adds such sectors to @super, from the inventory. Returns false if it can't.
 */
bool disk_read_own_losses(const char *path, struct dstb_super *super)
{
	struct reader reader = { .path = path, .geo = &super->geo };
	u64 words[DST_DISK_BITS_WORDS];
	u32 i, k;

	for (i = 0; super->inventory && i < LOSS_SECTORS; i++) {
		if (!read_sector(&reader, i, words))
			return false;
		for (k = 0; k < DST_DISK_BITS_WORDS; k += 2)
			if (!add_loss(super, words[k], words[k + 1]))
				return false;
		if (!words[DST_DISK_BITS_WORDS - 1])
			break;
	}
	return true;
}

/*
 * A disk in a resync has the latest map long before its data. This makes the pieces unwritten in
 * its own @map that the inventory does not list. Without @has_losses, those of extents with lost
 * sectors go, too. Returns false if the inventory is damaged, or once was.
 */
bool disk_limit_map(const char *path, const struct dstb_super *super, bool has_losses,
		    struct dstb_map *map)
{
	struct reader reader = { .path = path, .geo = &super->geo };
	u64 words[DST_DISK_BITS_WORDS] = { 0 }, unknown = 0;
	u32 per_sector = 2 * DST_DISK_BITS_WORDS, extent, at;
	const struct dst_disk_bits *sector;
	struct dstb_extent entry;
	bool intact = true;

	if (!super->inventory && !super->nodes[super->index].blank)
		return true;
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		at = extent % per_sector;
		if (!at && super->inventory) {
			sector = read_sector(&reader, LOSS_SECTORS + extent / per_sector, words);
			unknown = sector ? dstb_inventory_unknown(sector, has_losses) : ~0ULL;
			intact &= !unknown;
		}
		dstb_map_get(map, extent, &entry);
		entry.written &= unknown >> at / 2 & 1 ? 0 : (u32)(words[at / 2] >> at % 2 * 32);
		dstb_map_set(map, extent, &entry);
	}
	return intact;
}
