// SPDX-License-Identifier: GPL-2.0
/*
 * The writes of an adoption. A flush follows each step, and the first sector alone says how far it
 * has come. So a power cut may lose or tear any write.
 *
 * 1. Copy the front behind the data, and zero the last MiB. The data is as before.
 * 2. Write the mark to the first block, and then to each block with a signature, one at a time.
 *    After a crash, the data may still be mounted and changed, so the copy may be old. Then only
 *    the blocks with the mark are restored, and the adoption begins again.
 * 3. Commit the mark. Nothing recognizes the data any more, so the copy counts from now on.
 * 4. Write the metadata, except for its first block.
 * 5. Write that block, which replaces the mark.
 */
#include <fcntl.h>
#include <linux/fs.h>
#include <stdalign.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/param.h>
#include <unistd.h>

#include "disk/adopt.h"

#define TAIL_BYTES	(DST_DISK_TAIL_SECTORS * 512ULL)

static alignas(MAX_BLOCK) u8 buffer[MIB], other[MIB];

static int failed(const struct adoption *a, const char *verb, int err)
{
	return refuse_with(err, "can't %s %s: %s. When that is repaired, repeat the command", verb,
			   a->path, strerror(err));
}

static int get(const struct adoption *a, void *to, size_t bytes, uint64_t offset)
{
	ssize_t done = pread(a->fd, to, bytes, (off_t)offset);

	return done == (ssize_t)bytes ? 0 : failed(a, "read", done < 0 ? errno : EIO);
}

static int put(const struct adoption *a, const void *from, size_t bytes, uint64_t offset)
{
	ssize_t done = pwrite(a->fd, from, bytes, (off_t)offset);

	return done == (ssize_t)bytes ? 0 : failed(a, "write", done < 0 ? errno : EIO);
}

static int flush(const struct adoption *a)
{
	return fdatasync(a->fd) ? failed(a, "flush", errno) : 0;
}

static int put_durably(const struct adoption *a, const void *from, size_t bytes, uint64_t offset)
{
	return put(a, from, bytes, offset) ?: flush(a);
}

static __le32 crc_of_mark(const struct dst_disk_adoption *mark)
{
	return cpu_to_le32(~crc32c(~0U, mark, offsetof(struct dst_disk_adoption, crc)));
}

/* Chooses the shape of a volume of @size bytes that can grow to @limit, or by default. */
int adoption_shape(struct adoption *a, uint64_t size, uint64_t limit)
{
	struct dstb_geometry *geo = &a->geo;
	const char *why;

	*geo = (struct dstb_geometry) {
		.capacity = size >> 9, .block_size = a->block, .columns = 1, .width = 2,
		.copies = 1, .min_copies = 1,
	};
	limit = limit >> 9 ?: dstb_geometry_default_limit(geo->capacity);
	dstb_geometry_choose(geo, limit);
	geo->nr_extents = (u32)dstb_geometry_extents(geo, geo->capacity);
	a->mark.capacity = cpu_to_le64(geo->capacity);
	a->mark.limit = cpu_to_le64(limit);
	why = dstb_geometry_check(geo);
	if (dstb_extent_sectors(geo, 1) > geo->data_offset)
		why = "its extents would be too large. Give a smaller --max-size";
	return why ? refuse("can't adopt %s: %s", a->path, why) : 0;
}

static int read_mark(struct adoption *a)
{
	if (get(a, buffer, a->block, 0))
		return EXIT_REFUSED;
	if (!dstb_disk_is_adopting(buffer))
		return 0;
	memcpy(&a->mark, buffer, sizeof(a->mark));
	if (a->mark.crc != crc_of_mark(&a->mark) ||
	    le32_to_cpu(a->mark.version) != DST_DISK_VERSION)
		return refuse("another version of DST has begun to adopt %s, %s", a->path,
			      "or its first sector is damaged. Repeat the command with that version");
	return adoption_shape(a, le64_to_cpu(a->mark.capacity) << 9,
			      le64_to_cpu(a->mark.limit) << 9);
}

/* If an adoption was interrupted, @a gets its mark and its shape. The caller closes a->fd. */
int adoption_open(struct adoption *a, const char *path)
{
	char zoned[16];

	*a = (struct adoption) { .path = path, .fd = disk_open_unused(path) };
	if (a->fd < 0 && errno == EBUSY)
		return refuse_with(EBUSY, "%s is busy. Unmount it, and stop what uses it", path);
	if (a->fd < 0 || ioctl(a->fd, BLKGETSIZE64, &a->bytes) ||
	    ioctl(a->fd, BLKSSZGET, &a->block) || fcntl(a->fd, F_SETFL, O_DIRECT))
		return failed(a, "open", errno);
	a->bytes -= a->bytes % a->block;
	device_attribute(path, "queue/zoned", zoned, sizeof(zoned));
	if (a->block > MAX_BLOCK || (*zoned && strcmp(zoned, "none")))
		return refuse("%s can't be a node: it is zoned, or has blocks above 4k", path);
	/* A command that was killed may have left its last step in the cache of the disk. */
	return flush(a) ?: read_mark(a);
}

/* Returns the size that the disk must have. */
uint64_t adoption_needs(const struct adoption *a)
{
	return front_copy_offset(&a->geo) + front_bytes(&a->geo) + TAIL_BYTES;
}

/* Gets the first byte that is not zero behind the data, or 0. */
int adoption_find_data(const struct adoption *a, uint64_t *offset)
{
	uint64_t copy = front_copy_offset(&a->geo), at, len, i;

	for (at = a->geo.capacity << 9; at < a->bytes; at += len) {
		len = MIN(MIB - at % MIB, a->bytes - at);
		/* An attempt that was interrupted has left a part of its copy. */
		memset(other, 0, MIB);
		if (get(a, buffer, len, at) ||
		    (at >= copy && at < adoption_needs(a) && get(a, other, len, at - copy)))
			return EXIT_REFUSED;
		for (i = 0; i < len; i++) {
			*offset = at + i;
			if (buffer[i] && buffer[i] != other[i])
				return 0;
		}
	}
	*offset = 0;
	return 0;
}

static int copy_front(struct adoption *a)
{
	uint64_t at;
	u32 crc = ~0U;

	for (at = 0; at < front_bytes(&a->geo); at += MIB) {
		if (get(a, buffer, MIB, at) || put(a, buffer, MIB, front_copy_offset(&a->geo) + at))
			return EXIT_REFUSED;
		crc = crc32c(crc, buffer, MIB);
	}
	a->mark.copy_crc = cpu_to_le32(~crc);
	memset(buffer, 0, TAIL_BYTES);
	return put_durably(a, buffer, TAIL_BYTES, a->bytes - TAIL_BYTES);
}

/* Checks the copy of the front against the mark. */
int adoption_check_copy(const struct adoption *a)
{
	uint64_t copy = front_copy_offset(&a->geo), at;
	u32 crc = ~0U;

	for (at = 0; at < front_bytes(&a->geo); at += MIB) {
		if (get(a, buffer, MIB, copy + at))
			return EXIT_REFUSED;
		crc = crc32c(crc, buffer, MIB);
	}
	if (~crc == le32_to_cpu(a->mark.copy_crc))
		return 0;
	return refuse("the copy of the first %ju MiB of %s, at %ju MiB, has changed. %s%s",
		      (uintmax_t)(at / MIB), a->path, (uintmax_t)(copy / MIB),
		      "The disk is faulty, or another program has written to it",
		      a->mark.crc ? ". --force goes on, with DAMAGED DATA in that part" : "");
}

static int put_mark(struct adoption *a, uint64_t offset)
{
	a->mark.crc = crc_of_mark(&a->mark);
	memset(buffer, 0, a->block);
	memcpy(buffer, &a->mark, sizeof(a->mark));
	return put_durably(a, buffer, a->block, offset - offset % a->block);
}

/* Takes steps 1 to 3. All signatures in @found lie in the front. */
int adoption_begin(struct adoption *a, const struct contents *found)
{
	size_t i;

	memcpy(a->mark.magic, DST_DISK_ADOPTING, sizeof(a->mark.magic));
	a->mark.version = cpu_to_le32(DST_DISK_VERSION);
	if (getrandom(&a->mark.id, sizeof(a->mark.id), 0) < 0)
		return failed(a, "draw an id for", errno);
	if (copy_front(a) || adoption_check_copy(a) || put_mark(a, 0))
		return EXIT_REFUSED;
	for (i = 0; i < found->nr; i++)
		if (found->offsets[i] >= a->block && put_mark(a, found->offsets[i]))
			return EXIT_REFUSED;
	/* The old partitions would bypass the volume. Not each disk can have partitions. */
	ioctl(a->fd, BLKRRPART);
	a->mark.committed = cpu_to_le32(1);
	return put_mark(a, 0);
}

/* Undoes step 2. The first block comes last. */
int adoption_undo(const struct adoption *a)
{
	uint64_t at = front_bytes(&a->geo);

	while (at) {
		if (!(at % MIB) && get(a, buffer, MIB, at - MIB))
			return EXIT_REFUSED;
		at -= a->block;
		if (!memcmp(buffer + at % MIB, &a->mark, sizeof(a->mark)) &&
		    (get(a, other, a->block, front_copy_offset(&a->geo) + at) ||
		     put_durably(a, other, a->block, at)))
			return EXIT_REFUSED;
	}
	return 0;
}

/* Takes steps 4 and 5. No old byte stays in the metadata area: it may be a key slot of LUKS. */
int adoption_finish(const struct adoption *a, const char *name)
{
	size_t bytes = (size_t)a->geo.data_offset << 9;
	u8 *area = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	int status;

	if (area == MAP_FAILED)
		return failed(a, "adopt", errno);
	status = encode_first_metadata(&a->geo, name, area) ?:
		 put_durably(a, area + a->block, bytes - a->block, a->block) ?:
		 put_durably(a, area, a->block, 0);
	munmap(area, bytes);
	return status;
}
