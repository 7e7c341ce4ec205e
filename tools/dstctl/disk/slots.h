/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The data in the slots of one disk, whatever share of its volume that is. This is for snapshots,
 * which never change. A position is a sector of the disk, and an address one of map/map.h.
 */
#ifndef DSTCTL_SLOTS_H
#define DSTCTL_SLOTS_H

#include "disk/image.h"

#define NO_ADDRESS	UINT64_MAX

/**
 * struct slots - a disk that is open. It is too large for the stack
 * @fd:		with O_DIRECT
 * @sectors:	its size
 * @image:	its metadata
 * @nr:		its slots
 * @extents:	for each slot, its extent or DSTB_NO_EXTENT
 */
struct slots {
	int fd;
	uint64_t sectors;
	struct image image;
	uint32_t nr;
	uint32_t *extents;
};

/**
 * struct comparison - what is known about a disk that is to become like another one, or be checked
 * @new:	that other one
 * @old:	an earlier or later state of @new in its thin pool, or NULL
 * @peer:	the disk to change, which has the same state of the volume as @old. It may be @old
 * @changed:	the positions at which @old and @new may differ
 * @doubts:	the addresses at which @peer may be wrong
 */
struct comparison {
	const struct slots *new;
	const struct slots *old;
	const struct slots *peer;
	const struct ranges *changed;
	const struct ranges *doubts;
};

/* slots.c */
const char *slots_open(struct slots *slots, const char *path, int flags);
void slots_close(struct slots *slots);
uint64_t slots_address(const struct slots *slots, uint64_t position, uint32_t *shard);
void find_other_data(const struct comparison *c, struct ranges *positions);
void find_other_metadata(const struct comparison *c, struct ranges *positions);
void find_dead_data(const struct comparison *c, struct ranges *positions);

/* verify.c */
bool has_sums(const struct slots *slots);
void verify_blocks(const struct slots *slots, uint64_t position, const char *data, size_t len,
		   bool *bad);
uint64_t digest_blocks(const struct slots *slots, uint64_t position, const char *data, size_t len);

#endif /* DSTCTL_SLOTS_H */
