// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the clone of a VM from acting as its original.
 *
 * A clone has the disks and the configuration of its original, so no superblock tells the two
 * apart. It could become a second writer, or overwrite the later writes of the original. But a
 * hypervisor gives a clone a new system UUID (SMBIOS). So SAVED_UUID names the machine to which the
 * configuration belongs.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"

#define SYSTEM_UUID	"/sys/class/dmi/id/product_uuid"
#define SAVED_UUID	CONFIG_FOLDER "/system-uuid"
#define UUID_TEXT_SIZE	37

/* Returns false if the file is missing or empty. A damaged one gives a text that is no UUID. */
static bool read_uuid(const char *path, char uuid[static UUID_TEXT_SIZE])
{
	struct file_error error;
	char *text = read_text(path, &error);
	bool found = (text || error.fault == FILE_DAMAGED) &&
		     sscanf(text ?: "?", "%36s", uuid) == 1;

	free(text);
	return found;
}

/* Ignores errors, because a read-only /etc must not keep volumes from starting. */
static void save_uuid(const char *uuid)
{
	char temporary[] = SAVED_UUID ".XXXXXX";
	int fd;

	mkdir(CONFIG_FOLDER, 0755);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		return;
	if (dprintf(fd, "%s\n", uuid) < 0 || fsync(fd) || rename(temporary, SAVED_UUID))
		unlink(temporary);
	close(fd);
}

/* Returns true if the configuration belongs to a machine with another system UUID. */
bool config_is_foreign(void)
{
	char own[UUID_TEXT_SIZE], saved[UUID_TEXT_SIZE];

	return read_uuid(SAVED_UUID, saved) &&
	       (!read_uuid(SYSTEM_UUID, own) || strcasecmp(own, saved));
}

/* Returns 0, or EXIT_REFUSED after printing an error if config_is_foreign(). */
int check_system_uuid(void)
{
	if (!config_is_foreign())
		return 0;
	return refuse("%s: its system UUID is not that in " SAVED_UUID ". %s. %s",
		      "this machine may be a clone, which could destroy the data of its original",
		      "If only its hardware has changed, remove that file",
		      "For a clone or a restored VM, first read 'Cloned machines' in 'man dstctl'");
}

/* Like check_system_uuid(). A configuration that belongs to no machine now belongs to this one. */
int claim_config(void)
{
	char uuid[UUID_TEXT_SIZE];

	if (!read_uuid(SAVED_UUID, uuid) && read_uuid(SYSTEM_UUID, uuid))
		save_uuid(uuid);
	return check_system_uuid();
}
