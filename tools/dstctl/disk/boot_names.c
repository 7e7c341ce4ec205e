// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out whether a boot could check, mount or format a disk before DST has it. fsck would find a
 * spare superblock of the old file system, and its repair would destroy the volume.
 */
#include <blkid/blkid.h>
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>

#include "disk/disk.h"

/* A unit need not be enabled: an automount, or any unit that needs its path, starts it, too. */
#define UNITS	"/{etc,usr/local/lib,usr/lib}/systemd/system/*.{mount,swap}{,.d/*.conf}"

/* This reads no other disk, and needs no udev. */
static bool has_partition_tag(const char *path, const char *tag, const char *wanted)
{
	blkid_probe probe = blkid_new_probe_from_filename(path);
	const char *value;
	bool has;

	if (!probe)
		return false;
	blkid_probe_enable_superblocks(probe, 0);
	blkid_probe_enable_partitions(probe, 1);
	blkid_probe_set_partitions_flags(probe, BLKID_PARTS_ENTRY_DETAILS);
	has = !blkid_do_safeprobe(probe) && !blkid_probe_lookup_value(probe, tag, &value, NULL) &&
	      !strcasecmp(value, wanted);
	blkid_free_probe(probe);
	return has;
}

/*
 * Returns true if @name will still lead to the disk after DST has taken it. The UUID and the label
 * of its present contents will not.
 */
static bool is_lasting_name(const char *name, const char *path)
{
	char *tag, *value, link[PATH_MAX];
	bool lasts;

	if (*name == '/')
		return fnmatch("/dev/disk/by-@(uuid|label)/*", name, FNM_EXTMATCH) &&
		       same_device(name, path);
	if (blkid_parse_tag_string(name, &tag, &value))
		return false;
	snprintf(link, sizeof(link), "/dev/disk/by-id/%s", value);
	lasts = (!strcmp(tag, "ID") && same_device(link, path)) ||
		(!strcmp(tag, "PARTUUID") && has_partition_tag(path, "PART_ENTRY_UUID", value)) ||
		(!strcmp(tag, "PARTLABEL") && has_partition_tag(path, "PART_ENTRY_NAME", value));
	free(tag);
	free(value);
	return lasts;
}

static int check_name(const char *file, const char *name, const char *path)
{
	if (!is_lasting_name(name, path))
		return 0;
	return refuse_with(EBUSY, "%s has an entry for %s, so a boot could write to %s %s. %s",
			   file, name, path, "and destroy the data of DST",
			   "If it is the right disk, change or remove that entry first");
}

/* The tables of the device mapper have the syntax of fstab, with the disk in the second field. */
static int check_table(const char *file, bool second, const char *path)
{
	FILE *table = setmntent(file, "re");
	const struct mntent *entry;
	int status = 0;

	if (!table)
		return 0;
	/* Skip bind mounts: stat() of their source could wait for a volume that hangs. */
	while (!status && (entry = getmntent(table)))
		if (!hasmntopt(entry, "bind") && !hasmntopt(entry, "rbind"))
			status = check_name(file, second ? entry->mnt_dir : entry->mnt_fsname,
					    path);
	endmntent(table);
	return status;
}

static int check_unit(const char *file, const char *path)
{
	char line[1024], name[1024], own[PATH_MAX];
	int status = 0;
	FILE *unit;

	/* A file in /etc replaces or masks that of a package. */
	snprintf(own, sizeof(own), "/etc%s", strstr(file, "/systemd/") ?: "");
	file = path_exists(own) ? own : file;
	unit = fopen(file, "re");
	if (!unit)
		return 0;
	while (!status && fgets(line, sizeof(line), unit))
		if (sscanf(line, " What = %1023s", name) == 1)
			status = check_name(file, name, path);
	fclose(unit);
	return status;
}

/* Refuses a disk that fstab, crypttab or a unit would still find. Returns an exit status. */
int check_not_used_at_boot(const char *path)
{
	int status = check_table("/etc/fstab", false, path) ?:
		     check_table("/etc/crypttab", true, path) ?:
		     check_table("/etc/integritytab", true, path);
	glob_t units;
	size_t i;

	if (status || glob(UNITS, GLOB_BRACE, NULL, &units))
		return status;
	for (i = 0; !status && i < units.gl_pathc; i++)
		status = check_unit(units.gl_pathv[i], path);
	globfree(&units);
	return status;
}
