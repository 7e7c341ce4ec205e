// SPDX-License-Identifier: GPL-2.0
/*
 * Reads a superblock for commands that must answer soon, and that may be repeated all the time.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "disk/disk.h"

#define LOCK_FILE	"/run/dstctl.lock"
#define SMALL_MAP	(128 << 10)	/* bytes; no more of a map is read for each status */

/*
 * A process that reads a hung device can't be killed, but one that waits for a lock can. So each
 * device has one byte in a lock file, and no more than one process hangs on it.
 */
static void wait_for_turn(const char *path)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1 };
	int fd = open(LOCK_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	struct stat st;

	if (fd < 0 || stat(path, &st))
		return;
	lock.l_start = (off_t)st.st_rdev;
	fcntl(fd, F_SETLKW, &lock);
}

/* Notes the result of dstb_disk_pick(). */
void disk_start_set_state(struct disk_start *disk_start, enum dstb_disk_state state)
{
	disk_start->is_node = state == DSTB_DISK_VALID;
	disk_start->is_newer = state == DSTB_DISK_NEWER;
}

static bool has_small_map(const struct dstb_super *super)
{
	return (uint64_t)dstb_geometry_granules(&super->geo) * DSTB_MAP_GRANULE <= SMALL_MAP;
}

static bool read_super(const char *path, void *reply)
{
	struct disk_start *disk_start = reply;

	wait_for_turn(path);
	disk_start_set_state(disk_start, disk_read_super(path, &disk_start->super));
	disk_start->readable = disk_start->is_node || disk_is_readable(path);
	if (disk_start->is_node && has_small_map(&disk_start->super) &&
	    !dstb_record_is_witness(&disk_start->super.label.record, disk_start->super.index))
		disk_start->holdings = disk_read_holdings(path, &disk_start->super);
	return true;
}

/* Begins to read a device. @probe is zeroed. The caller frees its child with child_free(). */
void disk_start_read(struct probe *probe, const char *path)
{
	static struct disk_start reply;
	char blocked[8];

	/* The device may be a volume whose requests wait. A read would keep it from stopping. */
	device_attribute(path, "dst/blocked", blocked, sizeof(blocked));
	if (*blocked && strcmp(blocked, "0"))
		return;
	probe_start(probe, path, read_super, &reply, sizeof(reply));
	probe->end_ms = now_ms() + PROMPT_MS;
}

/* Waits for the result of disk_start_read(). Returns NULL if it takes more than PROMPT_MS. */
const struct disk_start *disk_start_wait(struct probe *probe)
{
	int64_t left;

	while (probe->child.pid && (left = probe->end_ms - now_ms()) > 0)
		children_wait((int)left);
	children_wait(0);
	return probe_reply(probe);
}
