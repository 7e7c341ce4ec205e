// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether a disk is blank. This file is also compiled for dstctl.
 */
#include <linux/errno.h>

#include "format/blank.h"

#define BLANK_SECTORS	2048U	/* of the data area are zero on a blank disk */

static bool is_bitmap(u64 sector, const void *data)
{
	u64 first = DST_DISK_BITMAP_SECTOR, words[DST_DISK_BITS_WORDS];

	return sector >= first && sector < first + DST_DISK_BITMAP_SECTORS &&
	       dstb_disk_bits_decode(data, sector - first, words);
}

static bool is_map(u64 sector)
{
	return sector >= DST_DISK_MAP_SECTOR && sector < DST_DISK_META_SECTORS;
}

static bool has_data(const void *sector)
{
	const u64 *words = sector;
	u32 i;

	for (i = 0; i < 512 / sizeof(*words); i++)
		if (words[i])
			return true;
	return false;
}

static int blank_range(const struct dstb_reader *reader, u64 first, u32 nr, u64 *sector)
{
	bool has_bitmap = false;
	u32 done, len, i;
	int err;

	for (done = 0; done < nr; done += len) {
		len = nr - done < reader->sectors ? nr - done : reader->sectors;
		err = reader->read(reader->disk, first + done, len, reader->buf);
		if (err)
			return err;
		for (i = 0; i < len; i++) {
			const void *data = reader->buf + (i << 9);

			*sector = first + done + i;
			if (is_bitmap(*sector, data))
				has_bitmap = true;
			else if (has_data(data) && !(has_bitmap && is_map(*sector)))
				return -EEXIST;
		}
	}
	return 0;
}

/**
 * dstb_check_blank() - check that a disk is blank (R4)
 * @reader:	reads the disk
 * @size:	of its whole blocks, in sectors
 * @sector:	gets the first sector with data, for -EEXIST
 *
 * A disk whose superblocks were wiped may still have its bitmap, and the map that follows it.
 *
 * Context: that of @reader.
 * Return: 0 if its first and last MiB are otherwise zero, and so is each MiB in which a volume's
 * data could begin; -EEXIST if not; another negative errno if the disk can't be read.
 */
int dstb_check_blank(const struct dstb_reader *reader, u64 size, u64 *sector)
{
	int err = blank_range(reader, 0, DST_DISK_META_SECTORS + BLANK_SECTORS, sector);
	u64 start = DST_DISK_LARGE_META_SECTORS, tail = size - DST_DISK_TAIL_SECTORS;
	u32 extents = DST_DISK_LARGE_EXTENTS;

	/* Skip metadata areas above a 16th of the disk: it is unlikely to have had one so large. */
	for (; extents <= DST_DISK_MAX_EXTENTS && 16 * start <= size; extents *= 2) {
		err = err ?: blank_range(reader, start, BLANK_SECTORS, sector);
		start *= 2;
	}
	return err ?: blank_range(reader, tail, DST_DISK_TAIL_SECTORS, sector);
}
