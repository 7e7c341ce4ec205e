// SPDX-License-Identifier: GPL-2.0
/*
 * Notices that another program has overwritten the start of a disk of the running pool.
 *
 * The module watches the metadata of each copy. But after a snapshot, the thin pool moves metadata
 * to new chunks, while old data stays at the start of the disk. So if LVM's label is gone, this
 * marks each copy in the place of its canary, and their primaries then treat them as overwritten.
 */
#include <fcntl.h>
#include <glob.h>
#include <stdalign.h>
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

#define DONE_FILE	"lost-label"	/* a lock file; not empty once the copies are marked */
#define LABEL		"LABELONE"	/* begins one of the first four sectors of a disk of LVM */
#define LABEL_SECTORS	4
#define IS_OVERWRITTEN \
	"another program has overwritten the pool's disk %s, so its copies are not trusted. Keep this machine up until each volume has a copy in sync elsewhere, or you have copied its data. Then reboot, and run 'dstctl pool remove' and 'dstctl pool create' with --overwrite"

/* Returns the paths of the block devices whose folders in sysfs match @pattern. */
static json_t *devices_at(const char *pattern)
{
	json_t *devices = kept(json_array());
	glob_t found = { 0 };
	size_t i;

	glob(pattern, 0, NULL, &found);
	for (i = 0; i < found.gl_pathc; i++)
		json_array_extend(devices, WORDS(textf("/dev%s", strrchr(found.gl_pathv[i], '/'))));
	globfree(&found);
	return devices;
}

/* Returns the devices that lie on @device or below it. @pattern is in its folder in sysfs. */
static json_t *relatives(const char *device, const char *pattern)
{
	return devices_at(textf("/sys/block%s/%s", strrchr(device, '/'), pattern));
}

static const char *dm_attribute(const char *device, const char *which)
{
	char text[256];

	device_attribute(device, which, text, sizeof(text));
	return textf("%s", text);
}

/* LVM doubles each hyphen in a name. */
static const char *escaped(const char *name)
{
	const char *rest = strchr(name, '-');

	return rest ? textf("%.*s--%s", (int)(rest - name), name, escaped(rest + 1)) : name;
}

/* Returns the name that the device mapper has for an LV of the pool's group, or for its start. */
static const char *dm_name(const struct pool *pool, const char *lv)
{
	return textf("%s-%s", escaped(json_text(pool->config, "group")), escaped(lv));
}

/* Returns the active device with the data of the thin pool, or NULL. */
static const char *data_device(const struct pool *pool)
{
	const char *name = dm_name(pool, textf("%s_tdata", json_text(pool->config, "thin")));
	const json_t *all = devices_at("/sys/block/dm-*");
	const char *device;
	size_t i;

	for (i = 0; (device = word_at(all, i)); i++)
		if (!strcmp(dm_attribute(device, "dm/name"), name))
			break;
	return device;
}

/* A disk that can't be read is only broken. LVM's own layers, as for RAID, have no label. */
static bool has_lost_label(const char *disk)
{
	static alignas(4096) char start[4096];
	size_t i;

	if (!strncmp(dm_attribute(disk, "dm/uuid"), "LVM-", 4) ||
	    !disk_read(disk, start, sizeof(start), 0))
		return false;
	for (i = 0; i < LABEL_SECTORS; i++)
		if (!memcmp(start + i * 512, LABEL, strlen(LABEL)))
			return false;
	return true;
}

/* The module has the device, so this passes the page cache. */
static bool mark_overwritten(const char *device)
{
	static alignas(4096) const char mark[DST_DISK_CANARY_SECTORS * 512] = DST_DISK_OVERWRITTEN;
	int fd = open(device, O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC);
	bool done = fd >= 0 &&
		    pwrite(fd, mark, sizeof(mark), DST_DISK_CANARY_SECTOR * 512L) == sizeof(mark);

	if (fd >= 0)
		close(fd);
	return done;
}

/* This happens only once, because the operator may then accept the data of a last copy. */
static void distrust_copies(const struct pool *pool, const char *data)
{
	const json_t *lvs = relatives(data, "holders/*/holders/*");
	const char *prefix = dm_name(pool, LV_PREFIX), *lv;
	int fd = lock_file(pool_lock_name(pool, DONE_FILE), true);
	bool done = true;
	size_t i;

	if (fd < 0)
		return;
	for (i = 0; !lseek(fd, 0, SEEK_END) && (lv = word_at(lvs, i)); i++)
		if (!strncmp(dm_attribute(lv, "dm/name"), prefix, strlen(prefix)))
			done &= mark_overwritten(lv);
	if (!done || ftruncate(fd, 1))
		warn("warning: can't mark each copy in the pool as overwritten");
	close(fd);
}

/**
 * fence_if_overwritten() - take the copies of an overwritten pool out of service
 * @pool:	which LVM can't find
 *
 * Return: an error if a disk below the running pool has lost its label, else NULL.
 */
const char *fence_if_overwritten(const struct pool *pool)
{
	const char *data = data_device(pool), *disk;
	const json_t *disks;
	size_t i;

	if (!data)
		return NULL;
	disks = relatives(data, "slaves/*");
	for (i = 0; (disk = word_at(disks, i)) && !has_lost_label(disk); i++)
		;
	if (!disk)
		return NULL;
	distrust_copies(pool, data);
	return textf(IS_OVERWRITTEN, disk);
}
