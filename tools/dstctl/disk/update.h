/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Makes ranges of a block device equal to those of another one.
 */
#ifndef DSTCTL_UPDATE_H
#define DSTCTL_UPDATE_H

#include "disk/image.h"

#define UPDATE_CHUNK	65536U	/* bytes that are compared and written as one */

/**
 * struct update - the work, and its result. All sizes are in bytes
 * @source:	a device that is open with O_DIRECT. Beyond its end, it counts as zeroes
 * @target:	a device that is open with O_DIRECT, for reading and writing
 * @ranges:	each begins at a multiple of UPDATE_CHUNK. What lies beyond @target is left out
 * @block:	@target can free an aligned block of this size; a multiple of UPDATE_CHUNK
 * @threads:	how many blocks may be under way, or 0 for the default
 * @dry_run:	only compare. @target may be open for reading
 * @blind:	the ranges are known to differ, so @target is not read
 * @screen:	NULL, or may change what was read. It gets no data for what can't be read
 * @arg:	for @screen
 * @changed:	gets how much differed
 * @unreadable:	gets how much of @source can't be read. @target keeps its data there
 * @bad_offset:	gets where that begins
 */
struct update {
	int source;
	int target;
	struct ranges ranges;
	size_t block;
	size_t threads;
	bool dry_run;
	bool blind;
	void (*screen)(void *arg, uint64_t at, char *data, size_t len);
	void *arg;
	uint64_t changed;
	uint64_t unreadable;
	uint64_t bad_offset;
};

int disk_update(struct update *update);

#endif /* DSTCTL_UPDATE_H */
