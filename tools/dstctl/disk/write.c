// SPDX-License-Identifier: GPL-2.0
/*
 * Writes metadata to a disk that nothing uses. A function that returns false has set errno.
 */
#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "disk/disk.h"

#define COPY_BYTES	(DST_DISK_SUPER_SECTORS * 512L)

/* Opens a disk for writing, and keeps all other users out. Returns -1, with EBUSY if it has one. */
int disk_open_unused(const char *path)
{
	int err, fd = open(path, O_RDWR | O_CLOEXEC | O_EXCL);

	/* Drop a device's page cache, which the module bypasses. Lock a file as dst-serve does. */
	if (fd < 0 || !(is_block(path) ? ioctl(fd, BLKFLSBUF) : flock(fd, LOCK_EX | LOCK_NB)))
		return fd;
	err = errno == EWOULDBLOCK ? EBUSY : errno;
	close(fd);
	errno = err;
	return -1;
}

/* Zeroes the first MiB of an unused block device, and with it the superblocks. */
bool disk_zero_start(const char *path)
{
	uint64_t range[2] = { 0, DST_DISK_META_SECTORS << 9 };
	int fd = disk_open_unused(path);
	bool done = fd >= 0 && !ioctl(fd, BLKZEROOUT, range) && !fsync(fd);

	if (fd >= 0)
		close(fd);
	return done;
}

static bool write_at(int fd, const void *from, size_t bytes, off_t at)
{
	/* A short write sets no error. */
	errno = ENOSPC;
	return pwrite(fd, from, bytes, at) == (ssize_t)bytes;
}

/* Writes one side of the map durably. */
bool disk_write_map(int fd, const struct dstb_map *map, u32 side)
{
	u32 i;

	for (i = 0; i < dstb_geometry_granules(&map->geo); i++)
		if (!write_at(fd, (const u8 *)map->entries + (size_t)i * DSTB_MAP_GRANULE,
			      dstb_granule_bytes(&map->geo, i),
			      dstb_geometry_map_sector(side, i) * 512L))
			return false;
	return !fsync(fd);
}

/* Writes both superblocks durably, the older one first. So one of them is always valid. */
bool disk_write_supers(int fd, struct dstb_super *super)
{
	void *buf = calloc(1, COPY_BYTES);
	bool ok = buf;
	int i;

	for (i = 0; ok && i < DST_DISK_COPIES; i++) {
		super->sequence++;
		dstb_disk_encode(super, buf);
		ok = write_at(fd, buf, COPY_BYTES,
			      (off_t)(super->sequence % DST_DISK_COPIES) * COPY_BYTES) &&
		     !fsync(fd);
	}
	free(buf);
	return ok;
}

int sync_folder(const char *folder)
{
	FILE *file = fopen(folder, "re");
	int err = file ? fsync(fileno(file)) : -1;

	if (file)
		fclose(file);
	return err;
}
