// SPDX-License-Identifier: GPL-2.0
/*
 * A node has its data at the front of the disk, and its metadata at the end. That has two hazards,
 * which this file finds and explains: an enlarged disk hides its metadata, and other programs can
 * use the data directly.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "medium.h"

#define SEARCH_MS	2000	/* for each of the two searches of a superblock */

/* ---- enlarged disks ---- */

/* Returns the largest multiple of @step below @size that ends with a superblock, or 0. */
static uint64_t search(int fd, uint64_t size, uint64_t step, struct dstb_super *super)
{
	int64_t end = now_ms() + SEARCH_MS;
	uint64_t old;

	for (old = (size - MIB) / step * step; old && now_ms() < end; old -= step)
		if (read_super(fd, old, super) == DSTB_DISK_VALID &&
		    is_own_super(fd, (old - MIB) / 512, size / 512, super))
			return old;
	return 0;
}

/* Returns true if the disk is a node that was enlarged. @text, of SENTENCE bytes, says so. */
static bool look_for_old_end(const char *path, void *text)
{
	struct dstb_super *super = malloc(sizeof(*super));
	uint64_t size = 0, old = 0;
	int fd = open_medium(path, 0, &size);
	char now[32];

	if (super && fd >= 0 && size > 2 * MIB && read_super(fd, size, super) != DSTB_DISK_VALID)
		old = search(fd, size, MIB, super) ?: search(fd, size, 1024 * MIB, super);
	if (old)
		snprintf(text, SENTENCE,
			 "%.150s is node %u of volume %s, but it was enlarged to %s, which hides its metadata. Its data is intact. Make sure that nothing else uses it, run 'losetup -f --show --sizelimit %juM %.150s', and use that loop device in its place",
			 path, super->index, super->name, size_text(size, now),
			 (uintmax_t)(old / MIB), path);
	if (fd >= 0)
		close(fd);
	free(super);
	return old;
}

/* Prints an error if the disk is a node that was enlarged. Returns an exit status. */
int check_not_enlarged(const char *path)
{
	char text[SENTENCE];

	if (!is_block(path) || !look_safely(path, look_for_old_end, text, sizeof(text)))
		return 0;
	return refuse("%s", text);
}

/* Describes a disk in use that has grown since DST opened it with @size bytes. Else NULL. */
const char *enlarged_problem(const char *path, uint64_t size, char buf[static SENTENCE])
{
	char sectors[32];

	device_attribute(path, "size", sectors, sizeof(sectors));
	if (!size || strtoull(sectors, NULL, 10) * 512 / MIB <= size / MIB)
		return NULL;
	snprintf(buf, SENTENCE,
		 "%.150s was enlarged. After the next stop or reboot DST will not find its metadata. Then run 'losetup -f --show --sizelimit %juM %.150s', and use that loop device in its place",
		 path, (uintmax_t)(size / MIB), path);
	return buf;
}

/* ---- disks that are used directly ---- */

/* @holder is the device that uses the node. */
void warn_used_directly(const char *path, const char *holder, const struct dstb_super *super)
{
	warn("warning: %s is node %u of volume %s, but %s uses it directly", path, super->index,
	     super->name, holder);
	warn("what is written there is missing on the other copies");
	warn("save the files that you need from %s, and deactivate it", holder);
	warn("then overwrite %s with the volume's data: dstctl node replace --overwrite", path);
}

static bool look_for_lvm(const char *path, void *unused)
{
	uint64_t size;
	int fd = open_medium(path, 0, &size);
	bool found = fd >= 0 && has_lvm_label(fd);

	(void)unused;
	if (fd >= 0)
		close(fd);
	return found;
}

/* Warns if LVM can see its physical volume on a node that a scan has found. */
void warn_of_lvm(const struct scan *scan)
{
	const struct found *found = scan->found;
	char unused = 0;

	if (scan->nr && found->super->copies > 1 &&
	    look_safely(found->path, look_for_lvm, &unused, 1)) {
		warn("warning: volume %s contains LVM, which can activate %s directly",
		     found->super->name, found->path);
		warn("to prevent that, reject the disk with global_filter in lvm.conf");
		warn("to see if the copies differ already, run 'dstctl volume scrub %s --wait'",
		     found->super->name);
	}
}

/* ---- disks that are to be overwritten ---- */

/* Refuses a device that is not blank. Only local devices can be checked here. */
int check_blank(const char *where)
{
	char *holds;
	int status;

	if (!is_device_path(where))
		return 0;
	holds = medium_holds(where);
	if (!holds)
		return 0;
	status = check_not_enlarged(where);
	if (!status)
		status = refuse("%s holds %s%s. --overwrite destroys its data", where, holds,
				strstr(holds, " of the DST volume ") ?
					". 'dstctl volume assemble' starts that volume" :
					"");
	free(holds);
	return status;
}
