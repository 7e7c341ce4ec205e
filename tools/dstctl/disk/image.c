// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the sectors of a volume on one disk, without the module. This is for snapshots, which never
 * change.
 */
#include <stdlib.h>
#include <sys/param.h>

#include "disk/image.h"

/* Appends a range, or extends the last one. Exits without memory: no range may be missing. */
void ranges_add(struct ranges *ranges, uint64_t start, uint64_t end, bool zero)
{
	size_t nr = ranges->nr;

	if (nr && ranges->all[nr - 1].end == start && ranges->all[nr - 1].zero == zero) {
		ranges->all[nr - 1].end = end;
		return;
	}
	if (powerof2(nr))
		ranges->all = reallocarray(ranges->all, 2 * nr + 1, sizeof(*ranges->all));
	if (!ranges->all)
		exit(refuse("out of memory"));
	ranges->all[ranges->nr++] = (struct range){ start, end, zero };
}

static int by_start(const void *a, const void *b)
{
	const struct range *x = a, *y = b;

	return (x->start > y->start) - (x->start < y->start);
}

/* Sorts ranges, and widens them to multiples of @unit. None is marked as zero afterwards. */
void ranges_tidy(struct ranges *ranges, uint64_t unit)
{
	struct range *all = ranges->all, *last = NULL;
	size_t nr = ranges->nr, i;
	uint64_t start, end;

	if (nr)
		qsort(all, nr, sizeof(*all), by_start);
	for (ranges->nr = 0, i = 0; i < nr; i++) {
		start = all[i].start / unit * unit;
		end = round_up(all[i].end, unit);
		if (last && start <= last->end) {
			last->end = MAX(last->end, end);
		} else if (start < end) {
			last = &all[ranges->nr++];
			*last = (struct range){ start, end, false };
		}
	}
}

uint64_t ranges_sectors(const struct ranges *ranges)
{
	uint64_t sectors = 0;
	size_t i;

	for (i = 0; i < ranges->nr; i++)
		sectors += ranges->all[i].end - ranges->all[i].start;
	return sectors;
}

/* Returns NULL, or what is wrong with the disk. The caller calls image_free() in any case. */
const char *image_load(struct image *image, const char *path)
{
	enum dstb_disk_state state = disk_read_super(path, &image->super);

	image->map.entries = NULL;
	if (state == DSTB_DISK_NEWER)
		return "it needs a newer DST";
	if (state != DSTB_DISK_VALID || disk_read_map(path, &image->super, &image->map) < 0)
		return "its metadata can't be read";
	return NULL;
}

/* Like image_load(), but the disk must have all data. */
const char *image_read(struct image *image, const char *path)
{
	const struct dstb_geometry *geo = &image->super.geo;
	const char *why = image_load(image, path);

	if (why)
		return why;
	if (dstb_has_parity(geo))
		return "with parity, no disk can be read alone. Use 'dstctl volume clone'";
	if (geo->columns > 1 || image->map.used[image->super.index] < geo->nr_extents)
		return "it has stripes, or only a part of the volume. Use 'dstctl volume clone'";
	return NULL;
}

void image_free(struct image *image)
{
	free(image->map.entries);
	image->map.entries = NULL;
}

/* Returns true if @sector is in the list of lost ones. Lowers @end to where that may change. */
bool image_is_lost(const struct image *image, uint64_t sector, uint64_t *end)
{
	const struct dstb_super *super = &image->super;
	const struct dstb_super_lost *lost;

	/* Entries for mismatched sectors never match: their flag puts them beyond any volume. */
	for (lost = super->lost; lost < super->lost + super->nr_lost; lost++) {
		if (sector < lost->first) {
			*end = MIN(*end, lost->first);
		} else if (sector < lost->first + DST_DISK_LOST_SECTORS) {
			*end = sector + 1;
			return lost->sectors >> (sector - lost->first) & 1;
		}
	}
	return false;
}

/* Returns where the disk has a sector of the volume. Lowers @end to the end of that run. */
uint64_t image_locate(const struct image *image, uint64_t sector, uint64_t *end)
{
	const struct dstb_geometry *geo = &image->map.geo;
	struct dstb_extent extent;

	if (sector >= geo->capacity)
		return IMAGE_NOWHERE;
	*end = MIN(*end, MIN(geo->capacity, sector + dstb_map_alike(&image->map, sector)));
	dstb_map_get(&image->map, (u32)(sector >> geo->shift), &extent);
	if (extent.flags & DST_DISK_EXTENT_LOST || image_is_lost(image, sector, end))
		return IMAGE_NOWHERE;
	if (!dstb_map_has_data(&image->map, sector))
		return IMAGE_UNWRITTEN;
	return dstb_slot_sector(geo, extent.slots[dstb_extent_find(&extent, image->super.index)]) +
	       sector % dstb_extent_sectors(geo, 1);
}

/* Prints a table for the device mapper that shows the volume. @path is that of the disk. */
void image_print_table(const struct image *image, const char *path, FILE *out)
{
	uint64_t size = image->map.geo.capacity, start, end, next, at;

	for (start = 0; start < size; start = end) {
		end = size;
		at = image_locate(image, start, &end);
		for (; end < size; end = next) {
			next = size;
			if (image_locate(image, end, &next) !=
			    (at < IMAGE_NOWHERE ? at + end - start : at))
				break;
		}
		fprintf(out, "%ju %ju ", (uintmax_t)start, (uintmax_t)(end - start));
		if (at < IMAGE_NOWHERE)
			fprintf(out, "linear %s %ju\n", path, (uintmax_t)at);
		else
			fputs(at == IMAGE_UNWRITTEN ? "zero\n" : "error\n", out);
	}
}

/*
 * Adds what @on_disk has in @len sectors from @at on. In the volume, these begin at @start. Zeroes
 * are no change if they @were_zero.
 */
void ranges_translate(const struct ranges *on_disk, uint64_t at, uint64_t len, uint64_t start,
		      bool were_zero, struct ranges *changes)
{
	size_t i = 0, above = on_disk->nr, middle;

	while (i < above) {
		middle = (i + above) / 2;
		if (on_disk->all[middle].end <= at)
			i = middle + 1;
		else
			above = middle;
	}
	for (; i < on_disk->nr && on_disk->all[i].start < at + len; i++)
		if (!were_zero || !on_disk->all[i].zero)
			ranges_add(changes, MAX(on_disk->all[i].start, at) - at + start,
				   MIN(on_disk->all[i].end, at + len) - at + start,
				   on_disk->all[i].zero);
}

/**
 * image_compare() - find the sectors of a volume that may differ between two disks
 * @old:	one disk. If it is all zero, everything differs
 * @new:	the other one
 * @delta:	of the disks themselves
 * @changes:	gets the sectors, up to the size of @new. Lost ones always count
 */
void image_compare(const struct image *old, const struct image *new, const struct disk_delta *delta,
		   struct ranges *changes)
{
	uint64_t size = new->map.geo.capacity, start, end, at, was_at;

	for (start = 0; start < size; start = end) {
		end = size;
		at = image_locate(new, start, &end);
		was_at = image_locate(old, start, &end);
		if (at < IMAGE_NOWHERE)
			ranges_translate(at == was_at ? &delta->changed : &delta->contents, at,
					 end - start, start, was_at == IMAGE_UNWRITTEN, changes);
		else if (at == IMAGE_NOWHERE || at != was_at)
			ranges_add(changes, start, end, at == IMAGE_UNWRITTEN);
	}
}
