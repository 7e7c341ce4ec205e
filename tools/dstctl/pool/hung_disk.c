// SPDX-License-Identifier: GPL-2.0
/*
 * Notices a disk of the pool that completes no requests, from the kernel's counters. LVM would wait
 * for that disk for ever, and a fixed timeout would be too short for a large pool.
 */
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

#define HUNG_MS		15000
#define MAX_PAUSE_MS	500
#define STAT_FIELDS	4	/* for each direction: see the kernel's block/stat.rst */
#define STAT_DISCARDS	11	/* while they are under way, they count as writes */

enum direction { READS, WRITES };

static const char *field_of(const char *disk, const char *file, size_t i)
{
	char text[256];

	device_attribute(disk, file, text, sizeof(text));
	return word_at(split(text, " "), i) ?: "0";
}

/* Returns a text that changes with each completed request, or "" if none is under way. */
static const char *progress_of(const char *disk, enum direction direction)
{
	if (!strcmp(field_of(disk, "inflight", direction), "0"))
		return "";
	return textf("%s %d %s %s", disk, direction,
		     field_of(disk, "stat", STAT_FIELDS * direction),
		     direction == WRITES ? field_of(disk, "stat", STAT_DISCARDS) : "");
}

/*
 * Only the first command that finds a hung disk waits for HUNG_MS. It stores the disk's counters in
 * the file @record_fd, so that later commands see at once that they have not changed.
 */
static bool is_hung(const char *disk, enum direction direction, int record_fd)
{
	const char *first = progress_of(disk, direction);
	int64_t end = now_ms() + HUNG_MS;
	char known[PATH_MAX] = "";
	unsigned int pause_ms = 1;

	if (!*first)
		return false;
	if (pread(record_fd, known, sizeof(known) - 1, 0) > 0 && !strcmp(known, first))
		return true;
	for (; now_ms() < end; pause_ms *= pause_ms < MAX_PAUSE_MS ? 2 : 1) {
		usleep(pause_ms * 1000);
		if (strcmp(first, progress_of(disk, direction)))
			return false;
	}
	return pwrite(record_fd, first, strlen(first) + 1, 0);
}

/* Returns an error if a disk of the pool hangs, else NULL. Waits for up to HUNG_MS a disk. */
const char *why_pool_hangs(const struct pool *pool)
{
	const json_t *disks = json_object_get(pool->config, "disks");
	int record_fd = lock_file(pool_lock_name(pool, "hung-disk"), true);
	const char *disk;
	size_t i;

	if (record_fd < 0)
		return NULL;
	for (i = 0; (disk = word_at(disks, i)); i++)
		if (is_hung(disk, WRITES, record_fd) || is_hung(disk, READS, record_fd))
			break;
	close(record_fd);
	return disk ? textf("the pool's disk %s hangs. See the kernel's log", disk) : NULL;
}
