/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Adoption makes a disk with data the only node of a new volume. The metadata takes the place of
 * the first extents, the "front". These move behind the data, and the extent map records that.
 */
#ifndef DSTCTL_ADOPT_H
#define DSTCTL_ADOPT_H

#include "disk/disk.h"

#define MIB		1048576ULL
#define MAX_BLOCK	4096
#define MAX_SIGNATURES	1024	/* ZFS has hundreds */

/**
 * struct contents - what libblkid finds on a disk
 * @type:	of the first signature; "" if there is none
 * @member:	the type of a signature of md, DRBD or the like; or ""
 * @endless:	the type of a signature that tells no size; or ""
 * @partitions:	where the last partition ends, in bytes; or 0
 * @least:	the data has at least so many bytes; 0 if nothing tells
 * @exact:	it has no more than @least
 * @unclean:	a journal may hold a larger size
 * @nr:		length of @offsets
 * @offsets:	of the signatures, in bytes
 */
struct contents {
	char type[32];
	char member[32];
	char endless[32];
	uint64_t partitions;
	uint64_t least;
	bool exact;
	bool unclean;
	size_t nr;
	uint64_t offsets[MAX_SIGNATURES];
};

/**
 * struct adoption - a disk that is being adopted
 * @path:	of the disk
 * @fd:		has it open exclusively, without the page cache
 * @bytes:	its size
 * @block:	its logical block, which a power cut does not tear
 * @geo:	the shape of the volume
 * @mark:	what its first sector has, or is to get
 */
struct adoption {
	const char *path;
	int fd;
	uint64_t bytes;
	uint32_t block;
	struct dstb_geometry geo;
	struct dst_disk_adoption mark;
};

/* contents.c */
int contents_read(const char *path, uint64_t bytes, struct contents *found);

/* first_metadata.c */
uint64_t front_bytes(const struct dstb_geometry *geo);
uint64_t front_copy_offset(const struct dstb_geometry *geo);
int encode_first_metadata(const struct dstb_geometry *geo, const char *name, void *area);

/* adoption.c. Each int is an exit status. */
int adoption_open(struct adoption *a, const char *path);
int adoption_shape(struct adoption *a, uint64_t size, uint64_t limit);
uint64_t adoption_needs(const struct adoption *a);
int adoption_find_data(const struct adoption *a, uint64_t *offset);
int adoption_begin(struct adoption *a, const struct contents *found);
int adoption_check_copy(const struct adoption *a);
int adoption_undo(const struct adoption *a);
int adoption_finish(const struct adoption *a, const char *name);

#endif /* DSTCTL_ADOPT_H */
