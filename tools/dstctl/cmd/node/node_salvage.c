// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node salvage: copies what some disks still have into an image of their volume. That may be
 * more than "volume recover" keeps: the chunks of data among too few shards, or the data of a new
 * disk whose first resync has not ended. That disk has no record of which parts it has received.
 *
 * It only reads the disks, and works without the kernel module. The volume may run: a stop would
 * lose the writes that wait in its memory, and with them the parity of their rows.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/image.h"
#include "pool/words.h"
#include "recovery/election.h"

#define SECTOR	512L

/**
 * struct salvage - the copy of one disk
 * @path:	its name
 * @image:	its metadata
 * @range:	what is copied
 * @current:	it is in sync
 * @old_blocks:	with parity: it has old versions of lost blocks
 * @recency:	without parity: orders the disks that are not in sync; higher is newer
 * @chunk:	memory for DST_DISK_CHUNK sectors
 * @disk:	its descriptor
 * @file:	the descriptor of the output file
 * @copied:	bytes
 * @unreadable:	bytes that are lost, or that the disk can't read
 */
struct salvage {
	const char *path;
	struct image image;
	const struct range *range;
	bool current;
	bool old_blocks;
	uint64_t recency;
	void *chunk;
	int disk;
	int file;
	uint64_t copied;
	uint64_t unreadable;
};

/* Returns how many sectors from @first up to @end are in @range. */
static u64 overlap(const struct range *range, u64 first, u64 end)
{
	return sub_sat(MIN(end, range->end), MAX(first, range->start));
}

static u64 volume_sector(const struct dstb_geometry *geo, u64 address, u32 shard)
{
	return dstb_has_parity(geo) ? dstb_sector_in(geo, address, shard) :
				      dstb_sector_of(geo, address);
}

/* Returns false if none of @nr sectors at an @address in one slot can be in the range. */
static bool meets_range(const struct salvage *s, u64 address, u64 nr, u32 shard)
{
	const struct dstb_geometry *geo = &s->image.map.geo;

	return overlap(s->range, volume_sector(geo, address, shard),
		       volume_sector(geo, address + nr - 1, shard) + 1);
}

/* Gets a bit for each sector of a chunk that is lost or erased, and is not kept by this disk. */
static void find_erased(struct salvage *s, u64 address, u32 shard,
			u64 erased[static DST_DISK_CHUNK / DST_DISK_LOST_SECTORS])
{
	const struct dstb_super *super = &s->image.super;
	const struct dstb_super_lost *lost;
	u32 own = (u32)super->label.id & ~DST_DISK_KEPT_MASK, i, k;
	u64 first;
	bool old;

	for (i = 0; i < DST_DISK_CHUNK / DST_DISK_LOST_SECTORS; i++) {
		first = address + i * DST_DISK_LOST_SECTORS;
		erased[i] = 0;
		for (lost = super->lost; lost < super->lost + super->nr_lost; lost++) {
			if (lost->first !=
			    (dstb_has_parity(&super->geo) ? dstb_erasure(first, shard) : first))
				continue;
			erased[i] = lost->sectors;
			for (k = 0; k < DST_DISK_SECTOR_HOLDERS; k++) {
				old = dstb_has_parity(&super->geo) &&
				      lost->sector_holders[k] == (own | DST_DISK_KEPT_OLD);
				if (old ||
				    lost->sector_holders[k] == (own | DST_DISK_KEPT_UNREADABLE) ||
				    lost->sector_holders[k] == (own | DST_DISK_KEPT_CURRENT))
					erased[i] = 0;
				s->old_blocks |= old;
			}
		}
	}
}

static bool read_sectors(const struct salvage *s, u64 sector, u32 at, u32 nr)
{
	return pread(s->disk, (char *)s->chunk + at * SECTOR, nr * SECTOR,
		     (off_t)(sector + at) * SECTOR) == nr * SECTOR;
}

/* Leaves out the markers of lost sectors. Another disk may have given their data. */
static bool write_sectors(struct salvage *s, const char *data, u64 to, u64 nr)
{
	const struct dstb_map *map = &s->image.map;
	u64 run, address = dstb_address_of(&map->geo, to, &run), end = to + nr;
	u8 flags = dstb_map_flags(map, (u32)(address >> map->geo.shift));
	size_t bytes = (flags & DST_DISK_EXTENT_MARKERS ? 1 : nr) * SECTOR;

	for (; to < end; to += bytes / SECTOR, data += bytes) {
		if (flags & DST_DISK_EXTENT_MARKERS && dstb_is_lost_marker(data, to))
			s->unreadable += bytes;
		else if (pwrite(s->file, data, bytes, (off_t)to * SECTOR) == (ssize_t)bytes)
			s->copied += bytes;
		else
			return false;
	}
	return true;
}

/* Copies the chunk at a @sector of the disk. Returns false if the image can't be written. */
static bool copy_chunk(struct salvage *s, u64 sector, u64 address, u32 shard)
{
	const struct dstb_geometry *geo = &s->image.map.geo;
	u64 erased[DST_DISK_CHUNK / DST_DISK_LOST_SECTORS];
	bool whole = read_sectors(s, sector, 0, DST_DISK_CHUNK);
	u32 step = MIN(DST_DISK_ROW, geo->chunk ?: DST_DISK_ROW), at;
	u64 to, nr, skip;

	find_erased(s, address, shard, erased);
	for (at = 0; at < DST_DISK_CHUNK; at += step) {
		to = volume_sector(geo, address + at, shard);
		nr = overlap(s->range, to, MIN(to + step, geo->capacity));
		skip = sub_sat(s->range->start, to);
		if (!nr)
			continue;
		if (erased[at / DST_DISK_LOST_SECTORS] >> at % DST_DISK_LOST_SECTORS &
		    ((1U << step) - 1) ||
		    !(whole || read_sectors(s, sector, at, step)))
			s->unreadable += nr * SECTOR;
		else if (!write_sectors(s, (char *)s->chunk + (at + skip) * SECTOR, to + skip, nr))
			return false;
	}
	return true;
}

static bool copy_extent(struct salvage *s, u32 extent)
{
	const struct dstb_map *map = &s->image.map;
	u64 base = dstb_extent_sectors(&map->geo, extent), at;
	struct dstb_extent entry;
	u32 i;

	dstb_map_get(map, extent, &entry);
	i = dstb_extent_find(&entry, s->image.super.index);
	if (i == entry.nr || (dstb_has_parity(&map->geo) && entry.shards[i] >= map->geo.data) ||
	    !meets_range(s, base, dstb_extent_sectors(&map->geo, 1), entry.shards[i]))
		return true;
	for (at = 0; at < dstb_extent_sectors(&map->geo, 1); at += DST_DISK_CHUNK)
		if (dstb_map_has_data(map, base + at) &&
		    meets_range(s, base + at, DST_DISK_CHUNK, entry.shards[i]) &&
		    !copy_chunk(s, dstb_slot_sector(&map->geo, entry.slots[i]) + at, base + at,
				entry.shards[i]))
			return false;
	return true;
}

static int open_disk(struct salvage *s, const char *path)
{
	struct dstb_super *super = &s->image.super;

	s->path = path;
	if (disk_read_super(path, super) != DSTB_DISK_VALID)
		return check_not_newer(path) ?:
		       refuse("'%s' is not a node, or its superblock can't be read. %s", path,
			      "Name a device of this machine, or leave a dead disk out");
	if (dstb_record_is_witness(&super->label.record, super->index))
		return refuse("'%s' is a witness, and has no data. Leave it out", path);
	if (disk_read_map(path, super, &s->image.map) < 0)
		return refuse("the extent map of '%s' can't be read. Leave it out", path);
	s->disk = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	return s->disk < 0 ? refuse("can't open '%s': %s", path, strerror(errno)) : 0;
}

/* A disk in sync may miss the last record in a crash. One that lacks more was rolled back. */
static bool is_rolled_back(struct dstb_gen own, struct dstb_gen latest)
{
	return own.term != latest.term || own.index + 1 < latest.index;
}

/*
 * Ranks a disk that is not in sync. Last holders come first, because they left last. Then come
 * whole disks, then those in a resync, which have garbage where it has not arrived, then new ones.
 */
static uint64_t find_recency(const struct dstb_super *own, const struct dstb_super *latest, u32 i)
{
	uint64_t kind = own->nodes[own->index].blank ? 0 : 1 + dstb_label_is_whole(&own->label);

	return (uint64_t)latest->label.record.entries[i].rank << 34 | kind << 32 |
	       latest->nodes[i].outdated;
}

/* A disk that has dropped out calls itself in sync. Only the @latest superblock knows better. */
static void assess_disk(struct salvage *s, const struct dstb_super *latest)
{
	const struct dstb_record *record = &latest->label.record;
	const struct dstb_label *label = &s->image.super.label;
	bool parity = dstb_has_parity(&latest->geo);
	u32 i = dstb_record_find(record, label->id);

	s->current = i < record->nr && dstb_record_in_sync(record, i) &&
		     dstb_label_is_whole(label) && !is_rolled_back(label->record.gen, record->gen);
	if (!parity && i < record->nr)
		s->recency = find_recency(&s->image.super, latest, i);
	if (!s->current)
		warn("warning: '%s' is not in sync, so its chunks may be %s. %s", s->path,
		     dstb_label_is_whole(label) ? "old" : "old, or garbage",
		     "Those of a better disk replace them");
}

/* A later disk overwrites the chunks of an earlier one. So the most trusted one comes last. */
static int compare_trust(const void *x, const void *y)
{
	const struct salvage *a = x, *b = y;
	const struct dstb_label *p = &a->image.super.label, *q = &b->image.super.label;

	return a->current - b->current ?: (a->recency > b->recency) - (a->recency < b->recency) ?:
	       dstb_label_is_whole(p) - dstb_label_is_whole(q) ?:
	       dstb_gen_before(q->record.gen, p->record.gen) -
	       dstb_gen_before(p->record.gen, q->record.gen);
}

/* @size gets the bytes of the volume. */
static int open_disks(struct salvage *all, int nr, char *const *paths, off_t *size)
{
	const struct dstb_super *latest = &all->image.super, *super;
	int status, i;

	for (i = 0; i < nr; i++) {
		super = &all[i].image.super;
		status = open_disk(&all[i], paths[i]);
		if (status)
			return status;
		if (memcmp(super->volume, all->image.super.volume, sizeof(super->volume)))
			return refuse("'%s' and '%s' belong to different volumes", paths[0],
				      paths[i]);
		if (dstb_gen_before(latest->label.record.gen, super->label.record.gen))
			latest = super;
	}
	*size = (off_t)latest->geo.capacity * SECTOR;
	for (i = 0; i < nr; i++)
		assess_disk(&all[i], latest);
	qsort(all, (size_t)nr, sizeof(*all), compare_trust);
	return 0;
}

/* Returns the slot of the disk in an extent, or UINT32_MAX. */
static u32 find_slot(const struct image *image, u32 extent)
{
	struct dstb_extent entry = { 0 };
	u32 i;

	if (extent < image->map.geo.nr_extents)
		dstb_map_get(&image->map, extent, &entry);
	i = dstb_extent_find(&entry, image->super.index);
	return i < entry.nr ? dstb_slot_index(entry.slots[i]) : UINT32_MAX;
}

/* A volume that runs may move an extent away, and give its slot to another one. */
static bool has_same_slots(const struct salvage *s)
{
	struct image *now = calloc(1, sizeof(*now));
	bool same = now && disk_read_super(s->path, &now->super) == DSTB_DISK_VALID &&
		    disk_read_map(s->path, &now->super, &now->map) >= 0;
	u32 extent;

	for (extent = 0; same && extent < s->image.map.geo.nr_extents; extent++)
		same = find_slot(&s->image, extent) == UINT32_MAX ||
		       find_slot(&s->image, extent) == find_slot(now, extent);
	if (now)
		image_free(now);
	free(now);
	return same;
}

static int copy_disk(struct salvage *s, const char *file)
{
	const struct dstb_geometry *geo = &s->image.map.geo;
	bool shows = isatty(STDERR_FILENO);
	u32 extent;

	for (extent = dstb_journal_extents(geo); extent < geo->nr_extents; extent++) {
		if (shows && !(extent % 16))
			fprintf(stderr, "%s: %3llu %%\r", s->path,
				100ULL * extent / geo->nr_extents);
		if (!copy_extent(s, extent))
			return refuse("can't write '%s': %s", file, strerror(errno));
	}
	if (s->old_blocks)
		warn("warning: '%s' has missed writes near lost blocks. %s", s->path,
		     "Its version of them was copied, and may be old, or garbage");
	if (!has_same_slots(s))
		return refuse("data of '%s' was moved meanwhile, so '%s' may have wrong chunks. %s",
			      s->path, file, "Begin again with a new file");
	return 0;
}

/* Returns true if the disk has that shard of the chunk at an @address, by its own map. */
static bool has_chunk(const struct image *image, u64 address, u32 shard)
{
	const struct dstb_map *map = &image->map;
	struct dstb_extent entry;
	u32 i;

	if (address >> map->geo.shift >= map->geo.nr_extents || !dstb_map_has_data(map, address))
		return false;
	dstb_map_get(map, (u32)(address >> map->geo.shift), &entry);
	i = dstb_extent_find(&entry, image->super.index);
	return i < entry.nr && (!dstb_has_parity(&map->geo) || entry.shards[i] == shard);
}

static bool is_missing(const struct salvage *all, int nr, u64 address, u32 shard)
{
	bool written = false;

	while (nr--) {
		if (has_chunk(&all[nr].image, address, shard))
			return false;
		written |= address >> all[nr].image.map.geo.shift <
			   all[nr].image.map.geo.nr_extents &&
			   dstb_map_has_data(&all[nr].image.map, address);
	}
	return written;
}

/* Returns the bytes of the chunk at an @address that are in the range. */
static uint64_t bytes_in_range(const struct salvage *s, u64 address, u32 shard)
{
	const struct dstb_geometry *geo = &s->image.map.geo;
	u32 step = MIN(DST_DISK_CHUNK, geo->chunk ?: DST_DISK_CHUNK), at;
	u64 nr = 0, first;

	for (at = 0; at < DST_DISK_CHUNK; at += step) {
		first = volume_sector(geo, address + at, shard);
		nr += overlap(s->range, first, first + step);
	}
	return nr * SECTOR;
}

/* Returns the bytes that were written, as far as any of the disks knows, and that none has. */
static uint64_t count_missing(const struct salvage *all, int nr)
{
	const struct dstb_geometry *geo = &all[nr - 1].image.map.geo;
	u64 at = dstb_extent_sectors(geo, dstb_journal_extents(geo));
	u32 shards = dstb_has_parity(geo) ? geo->data : 1, shard;
	uint64_t missing = 0, bytes;

	for (; at < dstb_extent_sectors(geo, geo->nr_extents); at += DST_DISK_CHUNK)
		for (shard = 0; shard < shards; shard++) {
			bytes = bytes_in_range(&all[nr - 1], at, shard);
			missing += bytes && is_missing(all, nr, at, shard) ? bytes : 0;
		}
	return missing;
}

static int report(const struct context *ctx, const struct salvage *all, int nr, const char *file)
{
	uint64_t copied = 0, unreadable = 0, missing = count_missing(all, nr);
	char text[2][32];

	while (nr--) {
		copied += all[nr].copied;
		unreadable += all[nr].unreadable;
	}
	if (ctx->json)
		return print_json(json_pack("{s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "volume",
					    all->image.super.name, "file", file, "copied",
					    number_json(copied), "unreadable",
					    number_json(unreadable), "missing",
					    number_json(missing), "sector",
					    number_json(all->range->start), "nr_sectors",
					    number_json(all->range->end - all->range->start)));
	printf("%s: %s of volume %s were copied, and %s could not be read\n", file,
	       size_text(copied, text[0]), all->image.super.name, size_text(unreadable, text[1]));
	printf("At least %s of written data are on none of these disks. They are holes\n",
	       size_text(missing, text[0]));
	if (dstb_has_parity(&all->image.map.geo))
		puts("Nothing was rebuilt from parity. Take only blocks that fail in the volume");
	return 0;
}

static int copy_disks(struct salvage *all, int nr, const char *path, off_t size)
{
	int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600), status = 0, i;

	if (file < 0)
		return refuse("can't make '%s': %s. The last argument must name a new file", path,
			      strerror(errno));
	for (i = 0; i < nr && !status; i++) {
		all[i].file = file;
		status = copy_disk(&all[i], path);
	}
	if (!status && (ftruncate(file, size) || fsync(file)))
		status = refuse("can't write '%s': %s", path, strerror(errno));
	close(file);
	return status;
}

/* Gives @range the end of a volume of @size bytes if it has none, or checks it. */
static int fit_range(struct range *range, const char *volume, off_t size)
{
	u64 end = (u64)size / SECTOR;

	range->end = range->end ?: end;
	if (range->end <= end)
		return 0;
	return refuse("--range: the last sector of volume %s is %ju. A sector has 512 bytes",
		      volume, (uintmax_t)end - 1);
}

static int salvage_range(const struct context *ctx, struct range *range)
{
	void *chunk = aligned_alloc(4096, DST_DISK_CHUNK * SECTOR);
	int nr = ctx->nargs - 1, status, i;
	struct salvage *all = calloc((size_t)nr, sizeof(*all));
	off_t size = 0;

	for (i = 0; all && i < nr; i++) {
		all[i].disk = -1;
		all[i].chunk = chunk;
		all[i].range = range;
	}
	status = !all || !chunk ? refuse("out of memory") :
		 open_disks(all, nr, ctx->args, &size) ?:
		 fit_range(range, all->image.super.name, size) ?:
		 copy_disks(all, nr, ctx->args[nr], size) ?: report(ctx, all, nr, ctx->args[nr]);
	for (i = 0; all && i < nr; i++) {
		if (all[i].disk >= 0)
			close(all[i].disk);
		image_free(&all[i].image);
	}
	free(chunk);
	free(all);
	return status;
}

static bool parse_range(const char *text, struct range *range)
{
	const char *dash = strchr(text, '-');
	uint64_t first, last;

	if (!dash || !parse_number(textf("%.*s", (int)(dash - text), text), &first) ||
	    !parse_number(dash + 1, &last))
		return false;
	*range = (struct range) { .start = first, .end = last + 1 };
	return range->start < range->end;
}

int node_salvage(struct context *ctx)
{
	const char *text = option(ctx, "range");
	struct range range = { 0 };

	if (text && !parse_range(text, &range))
		return usage_error(ctx, "--range: '%s' is not a first and a last sector, %s", text,
				   "such as 2048-4095");
	return salvage_range(ctx, &range);
}
