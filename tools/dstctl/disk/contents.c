// SPDX-License-Identifier: GPL-2.0
/*
 * Finds all signatures of a disk, and what they say about the end of its data.
 */
#include <blkid/blkid.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "disk/adopt.h"

/* Fields that libblkid does not tell, in bytes from the magic of their format. */
#define EXT_INCOMPAT		40
#define EXT_NEEDS_RECOVERY	4	/* a bit of that */
#define GPT_OTHER_HEADER	32
#define LVM_DEVICE_SIZE		40
#define XFS_BLOCKS		8
#define XFS_GROUP_BLOCKS	84	/* the number of groups follows */

static const char *text_of(blkid_probe probe, const char *name)
{
	const char *text;

	return blkid_probe_lookup_value(probe, name, &text, NULL) ? "" : text;
}

static uint64_t value_of(blkid_probe probe, const char *name)
{
	return strtoull(text_of(probe, name), NULL, 10);
}

/* After an error all bits are set, which makes the data look larger. */
static uint64_t field_at(blkid_probe probe, uint64_t offset)
{
	uint64_t field;

	if (pread(blkid_probe_get_fd(probe), &field, sizeof(field), (off_t)offset) != sizeof(field))
		return UINT64_MAX;
	return field;
}

static void extend_to(struct contents *found, uint64_t end)
{
	if (end > found->least)
		found->least = end;
}

/* xfs_growfs writes the superblock of the second group at once, but only logs the first one. */
static bool xfs_has_grown(blkid_probe probe)
{
	uint64_t groups = be64toh(field_at(probe, XFS_GROUP_BLOCKS));
	uint64_t second = (groups >> 32) * value_of(probe, "FSBLOCKSIZE");

	return (uint32_t)groups > 1 && be64toh(field_at(probe, second + XFS_BLOCKS)) >
				       be64toh(field_at(probe, XFS_BLOCKS));
}

/* Other formats than ext4 and XFS may have data behind the size that they tell. */
static void note_size(blkid_probe probe, const char *type, uint64_t magic, struct contents *found)
{
	bool ext = !strcmp(type, "ext2") || !strcmp(type, "ext3") || !strcmp(type, "ext4");
	bool xfs = !strcmp(type, "xfs");
	/* FSSIZE would leave out the log of XFS. */
	uint64_t size = value_of(probe, "FSLASTBLOCK") * value_of(probe, "FSBLOCKSIZE");

	if (!strcmp(type, "LVM2_member"))
		size = le64toh(field_at(probe, magic + LVM_DEVICE_SIZE));
	if (!size && *text_of(probe, "TYPE"))
		snprintf(found->endless, sizeof(found->endless), "%s", type);
	extend_to(found, size);
	if (!strcmp(type, "gpt"))
		extend_to(found, (le64toh(field_at(probe, magic + GPT_OTHER_HEADER)) + 1) *
				 blkid_probe_get_sectorsize(probe));
	if (ext && le64toh(field_at(probe, magic + EXT_INCOMPAT)) & EXT_NEEDS_RECOVERY)
		found->unclean = true;
	if (xfs && xfs_has_grown(probe))
		found->unclean = true;
	found->exact = (ext || xfs) && found->least && found->nr == 1;
}

static void note_signature(blkid_probe probe, struct contents *found)
{
	bool table = !*text_of(probe, "TYPE");
	const char *type = text_of(probe, table ? "PTTYPE" : "TYPE");
	uint64_t magic = value_of(probe, table ? "PTMAGIC_OFFSET" : "SBMAGIC_OFFSET");

	if (!found->nr)
		snprintf(found->type, sizeof(found->type), "%s", type);
	if (strstr(type, "_raid_member") || !strcmp(type, "drbd"))
		snprintf(found->member, sizeof(found->member), "%s", type);
	found->offsets[found->nr++] = magic;
	note_size(probe, type, magic, found);
}

static void note_partitions(blkid_probe probe, struct contents *found)
{
	blkid_partlist list = blkid_probe_get_partitions(probe);
	blkid_partition part;
	int i;

	for (i = 0; list && (part = blkid_partlist_get_partition(list, i)); i++)
		extend_to(found, (uint64_t)(blkid_partition_get_start(part) +
					    blkid_partition_get_size(part)) << 9);
	found->partitions = found->least;
}

/* Looks at a disk as if it ended after @bytes, unless that is 0. Returns an exit status. */
int contents_read(const char *path, uint64_t bytes, struct contents *found)
{
	FILE *file = fopen(path, "re");
	blkid_probe probe = blkid_new_probe();
	int result = -1;

	memset(found, 0, sizeof(*found));
	/* XFS and device-mapper write below the page cache. */
	if (file)
		posix_fadvise(fileno(file), 0, 0, POSIX_FADV_DONTNEED);
	if (file && probe && !blkid_probe_set_device(probe, fileno(file), 0, (blkid_loff_t)bytes)) {
		blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_MAGIC |
							 BLKID_SUBLKS_FSINFO);
		blkid_probe_enable_partitions(probe, 1);
		blkid_probe_set_partitions_flags(probe, BLKID_PARTS_MAGIC);
		note_partitions(probe, found);
		blkid_reset_probe(probe);
		while (found->nr < MAX_SIGNATURES && !(result = blkid_do_probe(probe))) {
			note_signature(probe, found);
			/* This wipes only in memory, to find a second header of the format. */
			blkid_do_wipe(probe, true);
		}
	}
	blkid_free_probe(probe);
	if (file)
		fclose(file);
	return result == 1 ? 0 : refuse("can't find out what %s holds. See the kernel's log", path);
}
