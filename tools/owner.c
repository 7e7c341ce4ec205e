// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out whether a superblock belongs to the block device on which it was found, or to something
 * on that device.
 *
 * The last MiB of a disk is often also the last MiB of its last partition, of an array, or of a
 * logical volume. If that is the node, the disk itself is not, because its data begins elsewhere.
 *
 * A partition table, an array or LVM inside a volume is also visible on the nodes of the volume. It
 * ends before the superblock, so the superblock belongs to the disk.
 */
#include <dirent.h>
#include <endian.h>
#include <limits.h>
#include <linux/raid/md_p.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "medium.h"

#define SECTOR		512U
#define FRONT_BYTES	8192U	/* how much to read from the start of a device */
#define LVM_SECTORS	4U	/* one of the first sectors has the label */

/* Reads a number from sysfs. */
static bool number_of(const char *folder, const char *name, const char *which, uint64_t *value)
{
	char path[PATH_MAX];
	uintmax_t number;
	FILE *file;
	bool is_one;

	snprintf(path, sizeof(path), "%s/%s/%s", folder, name, which);
	file = fopen(path, "re");
	if (!file)
		return false;
	is_one = fscanf(file, "%ju", &number) == 1;
	fclose(file);
	*value = number;
	return is_one;
}

/*
 * Returns true if a partition of the disk contains the sector. A partition inside a volume ends
 * before the superblock.
 */
static bool in_partition(int fd, uint64_t sector)
{
	uint64_t start, size;
	struct dirent *entry;
	bool found = false;
	char folder[64];
	struct stat st;
	DIR *dir;

	if (fstat(fd, &st))
		return false;
	snprintf(folder, sizeof(folder), "/sys/dev/block/%u:%u", major(st.st_rdev),
		 minor(st.st_rdev));
	dir = opendir(folder);
	while (dir && !found && (entry = readdir(dir)))
		found = entry->d_name[0] != '.' &&
			number_of(folder, entry->d_name, "start", &start) &&
			number_of(folder, entry->d_name, "size", &size) && sector >= start &&
			sector - start < size;
	if (dir)
		closedir(dir);
	return found;
}

/*
 * Returns true if an md array on the disk contains the sector. This checks the formats 1.1 and 1.2,
 * which have their superblock at the front. is_raid_half() checks the others. An array that ends
 * after the disk is inside a volume that is larger than the disk.
 */
static bool in_array(const char *front, uint64_t sector, uint64_t end)
{
	static const unsigned int places[] = { 0, 4096 };
	size_t i;

	for (i = 0; i < sizeof(places) / sizeof(*places); i++) {
		const struct mdp_superblock_1 *md = (const void *)(front + places[i]);
		uint64_t start = le64toh(md->data_offset), size = le64toh(md->size);

		if (le32toh(md->magic) != MD_SB_MAGIC ||
		    le64toh(md->super_offset) != places[i] / SECTOR)
			continue;
		/* An array without redundancy uses its whole data area. */
		if (!size)
			size = le64toh(md->data_size);
		if (sector >= start && sector - start < size && size <= end - start)
			return true;
	}
	return false;
}

/**
 * struct lvm_label - the label of a physical volume of LVM2 (see its lib/format_text/layout.h)
 * @id:		"LABELONE"
 * @sector:	sector of the label
 * @crc:	checksum of the rest of the sector
 * @offset:	offset of the next header from here, in bytes. That header has a uuid of 32 bytes,
 *		then the size of the device in bytes
 * @type:	"LVM2 001"
 */
struct lvm_label {
	char id[8];
	uint64_t sector;
	uint32_t crc;
	uint32_t offset;
	char type[8];
};

/* Returns the size of the physical volume in sectors, or 0 if there is no label of LVM. */
static uint64_t lvm_size(const char *front)
{
	struct lvm_label label;
	uint64_t bytes;
	uint32_t i, at;

	for (i = 0; i < LVM_SECTORS; i++) {
		memcpy(&label, front + i * SECTOR, sizeof(label));
		at = le32toh(label.offset) + 32;
		if (memcmp(label.id, "LABELONE", 8) || memcmp(label.type, "LVM2 001", 8) ||
		    at < 32 || at + sizeof(bytes) > SECTOR)
			continue;
		memcpy(&bytes, front + i * SECTOR + at, sizeof(bytes));
		return le64toh(bytes) / SECTOR;
	}
	return 0;
}

bool has_lvm_label(int fd)
{
	void *front;
	bool found;

	if (posix_memalign(&front, 4096, FRONT_BYTES))
		return false;
	found = read_at(fd, front, FRONT_BYTES, 0) && lvm_size(front);
	free(front);
	return found;
}

/*
 * Returns true if the physical volume is on the disk itself, not inside the DST volume. Inside, it
 * normally has the size of the volume, and it is never larger than the data area of a node. If
 * @super is known, the size is not compared with that of the disk: after a disk has grown, the
 * label may have the old size.
 */
static bool in_lvm(const char *front, uint64_t sector, uint64_t end, const struct dstb_super *super)
{
	uint64_t size = lvm_size(front);

	if (size && super)
		return size != super->capacity && size > super->nodes[super->index].size;
	return size > sector && size <= end;
}

/*
 * Returns true if the superblock at @sector belongs to this device, which has @end sectors. @super
 * is the superblock, or NULL if it is damaged. If the data area of the node ends at @sector, the
 * superblock belongs to this device. Then anything at the front of the device is inside the volume,
 * or is older than it.
 */
bool is_own_super(int fd, uint64_t sector, uint64_t end, const struct dstb_super *super)
{
	bool own = true;
	void *front;

	if (in_partition(fd, sector))
		return false;
	if ((super && super->nodes[super->index].size == sector) ||
	    posix_memalign(&front, 4096, FRONT_BYTES))
		return true;
	if (read_at(fd, front, FRONT_BYTES, 0))
		own = !in_array(front, sector, end) && !in_lvm(front, sector, end, super);
	free(front);
	return own;
}
