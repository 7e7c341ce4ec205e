// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node salvage: with too few shards, a volume can't start, and a rescue gives its extents
 * up. But each disk still has its own chunks of data. This copies them into an image of the volume.
 *
 * It only reads the disk, and works without the kernel module. The volume may run: a stop would
 * lose the writes that wait in its memory, and with them the parity of their stripes.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/image.h"

#define SECTOR	512L

/**
 * struct salvage - the copy of one disk
 * @image:	its metadata
 * @chunk:	memory for DST_DISK_CHUNK sectors
 * @disk:	its descriptor
 * @file:	that of the image
 * @copied:	bytes
 * @unreadable:	bytes that are lost, or that the disk can't read
 */
struct salvage {
	struct image image;
	void *chunk;
	int disk;
	int file;
	uint64_t copied;
	uint64_t unreadable;
};

/* Gets a bit for each sector of a chunk that has an erasure, and is not kept by this disk. */
static void find_erased(const struct dstb_super *super, u64 address, u32 shard,
			u64 erased[static DST_DISK_CHUNK / DST_DISK_LOST_SECTORS])
{
	const struct dstb_super_lost *lost;
	u32 own = (u32)super->label.id & ~DST_DISK_KEPT_MASK, i, k;

	for (i = 0; i < DST_DISK_CHUNK / DST_DISK_LOST_SECTORS; i++) {
		erased[i] = 0;
		for (lost = super->lost; lost < super->lost + super->nr_lost; lost++) {
			if (lost->first != dstb_erasure(address + i * DST_DISK_LOST_SECTORS, shard))
				continue;
			erased[i] = lost->sectors;
			for (k = 0; k < DST_DISK_KEEPERS; k++)
				if (lost->keepers[k] == (own | DST_DISK_KEPT_UNREADABLE) ||
				    lost->keepers[k] == (own | DST_DISK_KEPT_CURRENT))
					erased[i] = 0;
		}
	}
}

static bool read_sectors(const struct salvage *s, u64 sector, u32 at, u32 nr)
{
	return pread(s->disk, (char *)s->chunk + at * SECTOR, nr * SECTOR,
		     (off_t)(sector + at) * SECTOR) == nr * SECTOR;
}

/* Copies the chunk at a @sector of the disk. Returns false if the image can't be written. */
static bool copy_chunk(struct salvage *s, u64 sector, u64 address, u32 shard)
{
	const struct dstb_geometry *geo = &s->image.map.geo;
	u64 erased[DST_DISK_CHUNK / DST_DISK_LOST_SECTORS];
	u64 first = dstb_sector_in(geo, address, shard);
	bool whole = read_sectors(s, sector, 0, DST_DISK_CHUNK);
	ssize_t bytes;
	u32 at;

	find_erased(&s->image.super, address, shard, erased);
	for (at = 0; at < DST_DISK_CHUNK && first + at < geo->capacity; at += DST_DISK_STRIPE) {
		bytes = (ssize_t)MIN(DST_DISK_STRIPE, geo->capacity - first - at) * SECTOR;
		if (erased[at / DST_DISK_LOST_SECTORS] >> at % DST_DISK_LOST_SECTORS & 1 ||
		    !(whole || read_sectors(s, sector, at, DST_DISK_STRIPE))) {
			s->unreadable += (uint64_t)bytes;
			continue;
		}
		if (pwrite(s->file, (char *)s->chunk + at * SECTOR, (size_t)bytes,
			   (off_t)(first + at) * SECTOR) != bytes)
			return false;
		s->copied += (uint64_t)bytes;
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
	if (i == entry.nr || entry.shards[i] >= map->geo.data)
		return true;
	for (at = 0; at < dstb_extent_sectors(&map->geo, 1); at += DST_DISK_CHUNK)
		if (dstb_map_has_data(map, base + at) &&
		    !copy_chunk(s, dstb_slot_sector(&map->geo, entry.slots[i]) + at, base + at,
				entry.shards[i]))
			return false;
	return true;
}

static int open_disk(struct salvage *s, const char *path)
{
	struct dstb_super *super = &s->image.super;
	const char *why;

	if (disk_read_super(path, super) != DSTB_DISK_VALID)
		return refuse("'%s' is not a node, or its superblock can't be read", path);
	if (!dstb_has_parity(&super->geo))
		return refuse("volume %s has copies. 'dstctl volume assemble' with --rescue %s",
			      super->name, "keeps all that its disks have");
	why = disk_why_no_instant(super);
	if (!why && (disk_read_map(path, super, &s->image.map) < 0 ||
		     !disk_read_own_losses(path, super)))
		why = "its extent map can't be read";
	if (why)
		return refuse("can't salvage '%s': %s", path, why);
	s->disk = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	if (s->disk < 0)
		return refuse("can't open '%s': %s", path, strerror(errno));
	if (!dstb_record_in_sync(&super->label.record, super->index))
		warn("warning: node %u is outdated, so its data may be old",
		     dstb_super_number(super));
	return 0;
}

/* A file of another size is no image of this volume, and must not be overwritten. */
static int open_image(struct salvage *s, const char *path)
{
	off_t size = (off_t)s->image.map.geo.capacity * SECTOR;
	struct stat st;

	s->file = open(path, O_WRONLY | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600);
	if (s->file < 0 || fstat(s->file, &st))
		return refuse("can't open '%s': %s", path, strerror(errno));
	if (!S_ISREG(st.st_mode) || (st.st_size && st.st_size != size))
		return refuse("'%s' is no image of volume %s. Give the name of a new file", path,
			      s->image.super.name);
	if (ftruncate(s->file, size))
		return refuse("can't give '%s' the size of the volume: %s", path, strerror(errno));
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
static bool has_same_slots(const struct salvage *s, const char *path)
{
	struct image *now = calloc(1, sizeof(*now));
	bool same = now && disk_read_super(path, &now->super) == DSTB_DISK_VALID &&
		    disk_read_map(path, &now->super, &now->map) >= 0;
	u32 extent;

	for (extent = 0; same && extent < s->image.map.geo.nr_extents; extent++)
		same = find_slot(&s->image, extent) == UINT32_MAX ||
		       find_slot(&s->image, extent) == find_slot(now, extent);
	if (now)
		image_free(now);
	free(now);
	return same;
}

static int copy_all(const struct context *ctx, struct salvage *s)
{
	const struct dstb_geometry *geo = &s->image.map.geo;
	bool shows = isatty(STDERR_FILENO), ok = true;
	char copied[32], unreadable[32];
	u32 extent;

	for (extent = dstb_journal_extents(geo); ok && extent < geo->nr_extents; extent++) {
		if (shows && !(extent % 16))
			fprintf(stderr, "%3llu %%\r", 100ULL * extent / geo->nr_extents);
		ok = copy_extent(s, extent);
	}
	if (!ok || fsync(s->file))
		return refuse("can't write '%s': %s", ctx->args[1], strerror(errno));
	if (!has_same_slots(s, ctx->args[0]))
		return refuse("data of '%s' was moved meanwhile, so '%s' may have wrong chunks. %s",
			      ctx->args[0], ctx->args[1], "Begin again with a new file");
	if (ctx->json)
		return print_json(json_pack("{s:s, s:s, s:o, s:o}", "volume", s->image.super.name,
					    "file", ctx->args[1], "copied", number_json(s->copied),
					    "unreadable", number_json(s->unreadable)));
	printf("%s: %s of volume %s were copied, and %s could not be read\n", ctx->args[1],
	       size_text(s->copied, copied), s->image.super.name,
	       size_text(s->unreadable, unreadable));
	puts("Repeat this for each other disk. Holes in the file are missing, or unwritten");
	return 0;
}

int node_salvage(struct context *ctx)
{
	struct salvage *s = calloc(1, sizeof(*s));
	int status;

	if (!s)
		return refuse("out of memory");
	s->disk = -1;
	s->file = -1;
	s->chunk = aligned_alloc(4096, DST_DISK_CHUNK * SECTOR);
	status = !s->chunk ? refuse("out of memory") :
		 open_disk(s, ctx->args[0]) ?: open_image(s, ctx->args[1]) ?: copy_all(ctx, s);
	if (s->disk >= 0)
		close(s->disk);
	if (s->file >= 0)
		close(s->file);
	image_free(&s->image);
	free(s->chunk);
	free(s);
	return status;
}
