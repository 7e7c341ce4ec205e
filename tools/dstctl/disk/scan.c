// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the nodes of a volume among the unused block devices of this machine.
 */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "disk/disk.h"

#define BLOCK	"/sys/class/block"

/* Returns the path of a device. Mapped devices and volumes have one that survives a reboot. */
static char *device_path(const char *name)
{
	char *path, *lasting, *bang, mapped[256];

	if (asprintf(&path, "/dev/%s", name) < 0)
		return NULL;
	while ((bang = strchr(path, '!')))
		*bang = '/';
	device_attribute(path, "dm/name", mapped, sizeof(mapped));
	if (!*mapped || asprintf(&lasting, "/dev/mapper/%s", mapped) < 0)
		lasting = volume_link(path);
	if (lasting && same_device(lasting, path)) {
		free(path);
		return lasting;
	}
	free(lasting);
	return path;
}

/* Returns true if another device, such as a multipath device or an array, is built on this one. */
static bool is_held(const char *name)
{
	char folder[PATH_MAX];
	struct dirent *entry;
	bool held = false;
	DIR *dir;

	snprintf(folder, sizeof(folder), BLOCK "/%s/holders", name);
	dir = opendir(folder);
	while (dir && !held && (entry = readdir(dir)))
		held = entry->d_name[0] != '.';
	if (dir)
		closedir(dir);
	return held;
}

/* It takes seconds to read floppy disks and CDs. */
static bool is_slow(const char *path)
{
	char number[32];

	device_attribute(path, "dev", number, sizeof(number));
	return !strncmp(number, "2:", 2) || !strncmp(number, "11:", 3);
}

static bool matches(const struct dstb_super *super, const char *volume)
{
	char uuid[37];

	return !strcmp(super->name, volume) || !strcmp(uuid_text(super->volume, uuid), volume);
}

static bool in_node(const char *path, void *disk)
{
	return disk_is_inside_node(path, disk);
}

/*
 * Returns true if the device is a partition on a node. A write to this partition would bypass the
 * volume that uses the disk.
 */
static bool is_inside(const char *path)
{
	char disk[PATH_MAX];

	if (!probe_with_timeout(path, in_node, disk, sizeof(disk)))
		return false;
	warn("warning: %s is left out: it is on %s, which has a DST superblock too", path, disk);
	return true;
}

static int scan_device(const char *name, struct scan *scan)
{
	struct dstb_super *super = NULL;
	struct found *found;
	char *path = device_path(name);

	if (path && !is_slow(path) && !is_held(name))
		super = probe_unused_node(path);
	if (!super) {
		free(super);
		free(path);
		return 0;
	}
	found = realloc(scan->found, (scan->nr + 1) * sizeof(*found));
	if (!found) {
		free(super);
		free(path);
		return refuse("out of memory");
	}
	scan->found = found;
	found[scan->nr].path = path;
	found[scan->nr++].super = super;
	return 0;
}

/* A disk that has missed a rename has the old name, so another disk may identify its volume. */
static bool is_wanted(const struct scan *scan, const struct dstb_super *super, const char *volume)
{
	size_t i;

	for (i = 0; i < scan->nr; i++)
		if (matches(scan->found[i].super, volume) &&
		    !memcmp(scan->found[i].super->volume, super->volume, sizeof(super->volume)))
			return true;
	return false;
}

/* Removes the disks of other volumes, and partitions on a node. */
static void keep_volume(struct scan *scan, const char *volume)
{
	struct found *found = scan->found;
	size_t i = scan->nr;

	while (i--) {
		if (is_wanted(scan, found[i].super, volume) && !is_inside(found[i].path))
			continue;
		free(found[i].path);
		free(found[i].super);
		memmove(found + i, found + i + 1, (--scan->nr - i) * sizeof(*found));
	}
}

static int by_index(const void *a, const void *b)
{
	const struct found *x = a, *y = b;

	return (x->super->index > y->super->index) - (x->super->index < y->super->index);
}

/* Returns the newest superblock. Its list of nodes is up to date. */
const struct dstb_super *newest_super(const struct scan *scan)
{
	const struct dstb_super *best = scan->found[0].super;
	size_t i;

	for (i = 1; i < scan->nr; i++)
		if (dstb_gen_before(best->label.record.gen, scan->found[i].super->label.record.gen))
			best = scan->found[i].super;
	return best;
}

/* Returns true if the superblock lists the node. */
bool has_node(const struct dstb_super *super, const uint8_t node[16])
{
	uint32_t i;

	for (i = 0; i < super->label.record.nr; i++)
		if (!memcmp(super->nodes[i].uuid, node, 16))
			return true;
	return false;
}

/* Removes disks that were replaced: the newest superblock does not list them. */
static void drop_foreign_nodes(struct scan *scan)
{
	const struct dstb_super *best = newest_super(scan);
	size_t i, nr = 0;

	for (i = 0; i < scan->nr; i++) {
		if (scan->found[i].super == best || has_node(best, scan->found[i].super->node)) {
			scan->found[nr++] = scan->found[i];
		} else {
			free(scan->found[i].path);
			free(scan->found[i].super);
		}
	}
	scan->nr = nr;
}

static int check_pair(const char *volume, const struct found *a, const struct found *b)
{
	char uuid[37], other[37];

	if (memcmp(a->super->volume, b->super->volume, 16))
		return refuse("two volumes have the name %s, %s and %s: give the uuid", volume,
			      uuid_text(a->super->volume, uuid),
			      uuid_text(b->super->volume, other));
	if (!memcmp(a->super->node, b->super->node, 16))
		return refuse("%s and %s are copies of one node: name the disks instead of --scan",
			      a->path, b->path);
	return 0;
}

static int check_scan(const char *volume, const struct scan *scan)
{
	int status = 0;
	size_t i, j;

	for (i = 1; i < scan->nr; i++)
		for (j = 0; j < i && !status; j++)
			status = check_pair(volume, &scan->found[j], &scan->found[i]);
	return status;
}

/*
 * Finds the disks with a superblock of a volume. @volume is its name or uuid. scan_sort() removes
 * disks that are no longer nodes. Returns an exit status. The caller calls scan_free() in any case.
 */
int scan_all(const char *volume, struct scan *scan)
{
	struct dirent *entry;
	int status = 0;
	DIR *dir;

	memset(scan, 0, sizeof(*scan));
	dir = opendir(BLOCK);
	if (!dir)
		return refuse("can't look for block devices: %s: %s", BLOCK, strerror(errno));
	while (!status && (entry = readdir(dir)))
		if (entry->d_name[0] != '.')
			status = scan_device(entry->d_name, scan);
	closedir(dir);
	keep_volume(scan, volume);
	return status;
}

/*
 * Sorts the nodes by index, and removes disks that are no longer nodes. Prints an error if the name
 * belongs to two volumes, or if two disks are copies of one node.
 */
int scan_sort(const char *volume, struct scan *scan)
{
	int status;

	if (!scan->nr)
		return 0;
	qsort(scan->found, scan->nr, sizeof(*scan->found), by_index);
	status = check_scan(volume, scan);
	if (!status)
		drop_foreign_nodes(scan);
	return status;
}

int scan_for(const char *volume, struct scan *scan)
{
	int status = scan_all(volume, scan);

	return status ? status : scan_sort(volume, scan);
}

void scan_free(struct scan *scan)
{
	size_t i;

	for (i = 0; i < scan->nr; i++) {
		free(scan->found[i].path);
		free(scan->found[i].super);
	}
	free(scan->found);
	memset(scan, 0, sizeof(*scan));
}
