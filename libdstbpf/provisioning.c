// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Finds out how a block device is provisioned. Its queue limits do not tell: a thin volume has
 * those of a SATA disk. If unsure, the answer is DST_PROVISIONING_UNKNOWN. An operator who knows
 * better sets the udev property DST_PROVISIONING.
 */
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include <linux/dm-ioctl.h>

#include "internal.h"

#define TEXT_LEN	256
#define MAX_DEPTH	8	/* of stacked devices */

/* Parts of the path in sysfs, the vendor or the model of a disk that another program provides. */
static const char *const virtual_disks[] = {
	"/nbd", "/rbd", "/nullb", "/ublk", "/ubd", "/virtio", "/vbd-", "/session", "/rport-",
	"/nvme-fabrics", "QEMU", "VBOX", "VMware", "Virtual", "Amazon Elastic", "nvme_card-pd",
	"scsi_debug", NULL,
};

/* Targets of the device mapper that have a fixed place for each sector. */
static const char *const fixed_targets[] = { "linear", "striped", "crypt", "raid", "delay", NULL };

/* The table of a device of the device mapper. */
struct table {
	struct dm_ioctl head;
	char data[65536];
};

/* Reads the first line of FOLDER/NAME, where NAME is a pattern. Returns "" if no file matches. */
static const char *read_line(const char *folder, const char *name, char text[TEXT_LEN])
{
	char pattern[PATH_MAX];
	FILE *file = NULL;
	glob_t found;

	snprintf(pattern, sizeof(pattern), "%s/%s", folder, name);
	if (!glob(pattern, 0, NULL, &found))
		file = fopen(found.gl_pathv[0], "re");
	globfree(&found);
	if (!file || !fgets(text, TEXT_LEN, file))
		*text = 0;
	if (file)
		fclose(file);
	text[strcspn(text, "\n")] = 0;
	return text;
}

/* Returns the device number in a text "MAJOR:MINOR", or 0. */
static dev_t parse_dev(const char *text)
{
	char *end;
	unsigned long major = strtoul(text, &end, 10);

	return *end == ':' ? makedev(major, strtoul(end + 1, NULL, 10)) : 0;
}

/* Returns the number of a block device, or 0. */
static dev_t dev_of(const char *path)
{
	struct stat st;

	return !stat(path, &st) && S_ISBLK(st.st_mode) ? st.st_rdev : 0;
}

/* Returns what a rule of udev says about a device, or -1. */
static int given_for(dev_t dev)
{
	static const char key[] = "E:DST_PROVISIONING=";
	char text[TEXT_LEN];
	int given = -1;
	FILE *file;

	snprintf(text, sizeof(text), "/run/udev/data/b%u:%u", major(dev), minor(dev));
	file = fopen(text, "re");
	if (!file)
		return -1;
	while (given < 0 && fgets(text, sizeof(text), file))
		if (!strncmp(text, key, strlen(key)))
			given = !strcmp(text + strlen(key), "thick\n") ? DST_PROVISIONING_THICK :
				!strcmp(text + strlen(key), "thin\n") ? DST_PROVISIONING_THIN :
									DST_PROVISIONING_UNKNOWN;
	fclose(file);
	return given;
}

/* ---- the device mapper ---- */

/* Wipes the table first: that of a dm-crypt device may contain the key. */
static void free_table(struct table *table)
{
	if (table)
		explicit_bzero(table, sizeof(*table));
	free(table);
}

/* Asks sysfs, because opening the control device would load the module of the device mapper. */
static bool is_mapped(dev_t dev)
{
	char folder[TEXT_LEN], name[TEXT_LEN];

	snprintf(folder, sizeof(folder), "/sys/dev/block/%u:%u", major(dev), minor(dev));
	return *read_line(folder, "dm/name", name);
}

/* Returns the table of a device, or without DM_STATUS_TABLE_FLAG its status; or NULL. */
static struct table *ask_mapper(dev_t dev, uint32_t flags)
{
	int control = is_mapped(dev) ? open("/dev/mapper/control", O_RDWR | O_CLOEXEC) : -1;
	struct table *table = control < 0 ? NULL : calloc(1, sizeof(*table));
	bool ok = false;

	if (table) {
		table->head = (struct dm_ioctl){
			.version = { DM_VERSION_MAJOR }, .data_size = sizeof(*table), .dev = dev,
			.data_start = sizeof(table->head),
			.flags = flags | DM_SECURE_DATA_FLAG,
		};
		ok = !ioctl(control, DM_TABLE_STATUS, table) && table->head.target_count &&
		     !(table->head.flags & DM_BUFFER_FULL_FLAG);
	}
	if (control >= 0)
		close(control);
	if (ok)
		return table;
	free_table(table);
	return NULL;
}

/* This does no I/O, so a disk that hangs is no danger. */
static struct table *read_table(dev_t dev)
{
	return ask_mapper(dev, DM_STATUS_TABLE_FLAG);
}

/* Returns the target that follows @previous, or the first one. Its parameters follow it. */
static const struct dm_target_spec *next_target(const struct table *table,
						const struct dm_target_spec *previous)
{
	return (const void *)((const char *)table + table->head.data_start +
			      (previous ? previous->next : 0));
}

/* Returns the parameters of a table that has one target of this type; else NULL. */
static const char *parameters_of(const struct table *table, const char *type)
{
	if (!table || table->head.target_count != 1 ||
	    strcmp(next_target(table, NULL)->target_type, type))
		return NULL;
	return (const char *)(next_target(table, NULL) + 1);
}

/* Returns the parameters of a dm-thin volume, or NULL if a third word names an external origin. */
static const char *thin_parameters(const struct table *table)
{
	const char *text = parameters_of(table, "thin");

	return text && strchr(text, ' ') == strrchr(text, ' ') ? text : NULL;
}

/* Returns true for a volume of a thin pool that fills its new chunks with zeroes. */
static bool is_thin(dev_t dev)
{
	struct table *volume = read_table(dev), *pool = NULL;
	const char *parameters = thin_parameters(volume);
	bool thin;

	if (parameters)
		pool = read_table(parse_dev(parameters));
	parameters = parameters_of(pool, "thin-pool");
	thin = parameters && !strstr(parameters, "skip_block_zeroing");
	free_table(pool);
	free_table(volume);
	return thin;
}

static bool has_fixed_targets(dev_t dev)
{
	const struct dm_target_spec *target = NULL;
	struct table *table = read_table(dev);
	const char *const *type;
	bool fixed = table;
	uint32_t i;

	for (i = 0; fixed && i < table->head.target_count; i++) {
		target = next_target(table, target);
		for (type = fixed_targets; *type && strcmp(*type, target->target_type); type++)
			;
		fixed = *type;
	}
	free_table(table);
	return fixed;
}

/* ---- disks that have all their space ---- */

static bool is_real_disk(const char *folder)
{
	char vendor[TEXT_LEN], model[TEXT_LEN], text[TEXT_LEN];
	const char *const *part;

	read_line(folder, "device/vendor", vendor);
	read_line(folder, "device/model", model);
	for (part = virtual_disks; *part; part++)
		if (strstr(folder, *part) || strstr(vendor, *part) || strstr(model, *part))
			return false;
	/* A disk of null_blk may have any name. */
	snprintf(text, sizeof(text), "/sys/kernel/config/nullb%s", strrchr(folder, '/'));
	if (!access(text, F_OK))
		return false;
	/* A disk that discards only large units allocates them, too. */
	if (strtoul(read_line(folder, "queue/discard_granularity", text), NULL, 10) > 4096)
		return false;
	/* Among the drivers for real disks, only that of NVMe may lack a queue of requests. */
	return *read_line(folder, "mq/0/nr_tags", text) ||
	       !strcmp(read_line(folder, "device/nvme*/transport", text), "pcie");
}

static bool is_thick(dev_t dev, unsigned int depth);

static bool has_thick_slaves(const char *folder, unsigned int depth)
{
	char pattern[PATH_MAX], text[TEXT_LEN];
	glob_t slaves;
	bool thick;
	size_t i;

	snprintf(pattern, sizeof(pattern), "%s/slaves/*", folder);
	thick = !glob(pattern, 0, NULL, &slaves);
	for (i = 0; thick && i < slaves.gl_pathc; i++)
		thick = is_thick(parse_dev(read_line(slaves.gl_pathv[i], "dev", text)), depth + 1);
	globfree(&slaves);
	return thick;
}

static bool is_thick(dev_t dev, unsigned int depth)
{
	char text[TEXT_LEN], *folder;
	bool thick;

	snprintf(text, sizeof(text), "/sys/dev/block/%u:%u", major(dev), minor(dev));
	folder = dev && depth < MAX_DEPTH ? realpath(text, NULL) : NULL;
	if (!folder)
		return false;
	if (given_for(dev) >= 0)
		thick = given_for(dev) == DST_PROVISIONING_THICK;
	else if (*read_line(folder, "partition", text))
		thick = is_thick(parse_dev(read_line(folder, "../dev", text)), depth + 1);
	else if (*read_line(folder, "loop/backing_file", text))
		thick = is_thick(dev_of(text), depth + 1);
	else if (is_mapped(dev))
		thick = has_fixed_targets(dev) && has_thick_slaves(folder, depth);
	else if (*read_line(folder, "md/level", text))
		thick = has_thick_slaves(folder, depth);
	else
		thick = is_real_disk(folder);
	free(folder);
	return thick;
}

/* Returns the enum dst_provisioning of the block device at @path, without opening the device. */
uint32_t dsti_provisioning(const char *path)
{
	dev_t dev = *path == '/' ? dev_of(path) : 0;

	if (given_for(dev) >= 0)
		return (uint32_t)given_for(dev);
	if (is_thick(dev, 0))
		return DST_PROVISIONING_THICK;
	return is_thin(dev) ? DST_PROVISIONING_THIN : DST_PROVISIONING_UNKNOWN;
}

/* Returns true for a volume of dm-thin that has no chunk, and no external origin. */
bool dsti_is_empty(const char *path)
{
	struct table *table = *path == '/' ? read_table(dev_of(path)) : NULL, *status = NULL;
	const char *text;
	bool empty;

	if (thin_parameters(table))
		status = ask_mapper(dev_of(path), DM_NOFLUSH_FLAG);
	text = parameters_of(status, "thin");
	empty = text && !strncmp(text, "0 ", 2);
	free_table(status);
	free_table(table);
	return empty;
}
