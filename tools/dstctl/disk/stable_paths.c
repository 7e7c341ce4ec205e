// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the paths of block devices that stay the same after a reboot.
 */
#include <ctype.h>
#include <dirent.h>
#include <stdlib.h>
#include <string.h>

#include "disk/disk.h"

static int is_name(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

/*
 * Returns true if the name identifies the disk itself. A name "lvm-pv-..." identifies the physical
 * volume on it. Mapped devices and arrays have a name with their uuid. It is only used in the
 * second round (@last), because a multipath device may also have the name of its disk.
 */
static bool identifies_disk(const char *name, bool last)
{
	bool mapped = !strncmp(name, "dm-", 3) || !strncmp(name, "md-", 3);

	return mapped ? last && !strncmp(name + 3, "uuid-", 5) : !last && strncmp(name, "lvm-", 4);
}

/* Reads the names that udev has given to all disks. Returns a new object, for stable_path(). */
json_t *stable_paths(void)
{
	struct dirent **entries = NULL;
	int nr = scandir(BY_ID, &entries, is_name, alphasort), i;
	json_t *paths = json_object();
	char path[PATH_MAX];

	for (i = 0; i < 2 * nr; i++) {
		snprintf(path, sizeof(path), BY_ID "/%s", entries[i % nr]->d_name);
		if (identifies_disk(entries[i % nr]->d_name, i >= nr))
			index_device(paths, path, path);
	}
	for (i = 0; i < nr; i++)
		free(entries[i]);
	free(entries);
	return paths;
}

/*
 * Returns a path of the device that stays the same after a reboot. Returns a copy of @where if udev
 * has no such path. The caller frees it. Returns NULL if there is no memory.
 */
char *stable_path(const json_t *paths, const char *where)
{
	char *link = NULL;

	/* Keep addresses, and paths in subfolders of /dev: the administrator chose these. */
	if (strncmp(where, "/dev/", 5) || strchr(where + 5, '/'))
		return strdup(where);
	/* The number in /dev/dst0 depends on the order in which volumes start. */
	if (!strncmp(where, "/dev/dst", 8) && isdigit((unsigned char)where[8]))
		link = volume_link(where);
	return link ?: strdup(look_up_device(paths, where) ?: where);
}
