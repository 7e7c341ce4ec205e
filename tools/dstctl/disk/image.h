/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The contents of a volume, as one disk with all extents has them. All positions are in sectors.
 */
#ifndef DSTCTL_IMAGE_H
#define DSTCTL_IMAGE_H

#include "disk/disk.h"

/* In place of a sector of the disk. */
#define IMAGE_UNWRITTEN	UINT64_MAX
#define IMAGE_NOWHERE	(UINT64_MAX - 1)	/* lost, or beyond the end */

/**
 * struct image - the metadata of one such disk. It is too large for the stack
 * @super:	its superblock
 * @map:	its extent map
 */
struct image {
	struct dstb_super super;
	struct dstb_map map;
};

/**
 * struct range - consecutive sectors
 * @start:	the first one
 * @end:	the one after the last
 * @zero:	they are known to read as zeroes
 */
struct range {
	uint64_t start;
	uint64_t end;
	bool zero;
};

/**
 * struct ranges - ascending ranges that do not overlap
 * @nr:		their number
 * @all:	the ranges; the owner frees them
 */
struct ranges {
	size_t nr;
	struct range *all;
};

/**
 * struct disk_delta - what a thin pool knows about the sectors of two disks
 * @changed:	those in which the disks may differ
 * @contents:	all of the new disk. Its unallocated chunks are zero
 */
struct disk_delta {
	struct ranges changed;
	struct ranges contents;
};

void ranges_add(struct ranges *ranges, uint64_t start, uint64_t end, bool zero);
void ranges_tidy(struct ranges *ranges, uint64_t unit);
uint64_t ranges_sectors(const struct ranges *ranges);
void ranges_translate(const struct ranges *on_disk, uint64_t at, uint64_t len, uint64_t start,
		      bool were_zero, struct ranges *changes);
const char *image_load(struct image *image, const char *path);
bool image_is_lost(const struct image *image, uint64_t sector, uint64_t *end);
const char *image_read(struct image *image, const char *path);
uint64_t image_locate(const struct image *image, uint64_t sector, uint64_t *end);
void image_free(struct image *image);
void image_print_table(const struct image *image, const char *path, FILE *out);
void image_compare(const struct image *old, const struct image *new, const struct disk_delta *delta,
		   struct ranges *changes);

#endif /* DSTCTL_IMAGE_H */
