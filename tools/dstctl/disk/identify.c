// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out what is on a block device: a superblock of DST, or what libblkid knows.
 */
#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/advice.h"
#include "common/text.h"
#include "disk/disk.h"

#define DEVICE_KEY_SIZE	24
#define SUPER_BYTES	(DST_DISK_COPIES * DST_DISK_SUPER_SECTORS * 512UL)

bool path_exists(const char *path)
{
	return !access(path, F_OK);
}

bool is_block(const char *path)
{
	struct stat st;

	return !stat(path, &st) && S_ISBLK(st.st_mode);
}

bool same_device(const char *a, const char *b)
{
	struct stat x, y;

	return !stat(a, &x) && !stat(b, &y) && S_ISBLK(x.st_mode) && S_ISBLK(y.st_mode) &&
	       x.st_rdev == y.st_rdev;
}

/* Returns a text that all paths of a block device share, or "" if @path is no block device. */
static const char *device_key(const char *path, char key[static DEVICE_KEY_SIZE])
{
	struct stat st;

	if (stat(path, &st) || !S_ISBLK(st.st_mode))
		return "";
	snprintf(key, DEVICE_KEY_SIZE, "%u:%u", major(st.st_rdev), minor(st.st_rdev));
	return key;
}

/* Gives the block device at @path a value in the JSON object @index, unless it has one. */
void index_device(json_t *index, const char *path, const char *value)
{
	char buf[DEVICE_KEY_SIZE];
	const char *key = device_key(path, buf);

	if (*key && !json_object_get(index, key))
		json_object_set_new(index, key, json_string_nocheck(value));
}

/* Returns the value that index_device() has given to any path of the device, or NULL. */
const char *look_up_device(const json_t *index, const char *path)
{
	char key[DEVICE_KEY_SIZE];

	return json_string_value(json_object_get(index, device_key(path, key)));
}

/* Reads the first line of a block device's file in sysfs. @buf is empty if there is none. */
void device_attribute(const char *device, const char *which, char *buf, size_t size)
{
	char path[PATH_MAX];
	struct stat st;
	FILE *file;

	*buf = '\0';
	if (stat(device, &st) || !S_ISBLK(st.st_mode))
		return;
	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(st.st_rdev),
		 minor(st.st_rdev), which);
	file = fopen(path, "re");
	if (!file)
		return;
	if (!fgets(buf, (int)size, file))
		*buf = '\0';
	fclose(file);
	buf[strcspn(buf, "\n")] = '\0';
}

/* Returns a number from a block device's folder in sysfs, or 0. */
uint64_t device_number(const char *path, const char *attribute)
{
	char text[32];

	device_attribute(path, attribute, text, sizeof(text));
	return strtoull(text, NULL, 10);
}

/* Reads @size bytes. Returns false if it can't. */
static bool read_at(int fd, void *into, size_t size, off_t at)
{
	char *buf = into;
	ssize_t len;

	while (size) {
		len = pread(fd, buf, size, at);
		if (len <= 0)
			return false;
		buf += len;
		at += len;
		size -= (size_t)len;
	}
	return true;
}

/*
 * Opens a block device without the page cache, if possible: the kernel writes superblocks below the
 * cache, so cached data may be old. @flags is O_EXCL or 0. Returns -1 after an error.
 */
static int open_disk(const char *path, int flags, uint64_t *size)
{
	struct stat st;
	int fd;

	flags |= O_RDONLY | O_CLOEXEC | O_NONBLOCK;
	fd = open(path, flags | O_DIRECT);
	if (fd < 0 && errno == EINVAL)
		fd = open(path, flags);
	if (fd < 0)
		return -1;
	if (!fstat(fd, &st)) {
		*size = (uint64_t)st.st_size;
		/* A file may be a node of dst-serve. */
		if (S_ISREG(st.st_mode) || (S_ISBLK(st.st_mode) && !ioctl(fd, BLKGETSIZE64, size)))
			return fd;
	}
	close(fd);
	return -1;
}

/* Returns DSTB_DISK_FOREIGN if the device can't be read. */
static enum dstb_disk_state read_super(int fd, uint64_t size, struct dstb_super *super)
{
	enum dstb_disk_state state = DSTB_DISK_FOREIGN;
	const char *why;
	void *area;

	if (size < SUPER_BYTES || posix_memalign(&area, 4096, SUPER_BYTES))
		return state;
	if (read_at(fd, area, SUPER_BYTES, 0))
		state = dstb_disk_pick(area, super, &why);
	free(area);
	return state;
}

/*
 * Returns true for an internal device of LVM, such as a thin pool. Its uuid has a suffix. A thin
 * pool begins with the first chunk that was written, which may be the superblock of any of its LVs.
 */
static bool is_inner_device(const char *path)
{
	char uuid[160];

	device_attribute(path, "dm/uuid", uuid, sizeof(uuid));
	return !strncmp(uuid, "LVM-", 4) && strchr(uuid + 4, '-');
}

/* Returns true for a snapshot in a pool. It has the superblock of a node, but is none. */
bool disk_is_snapshot(const char *path)
{
	char name[160];

	device_attribute(path, "dm/name", name, sizeof(name));
	return strstr(name, SNAPSHOT_PREFIX);
}

static bool lies_on_opaque(const char *path)
{
	char text[PATH_MAX], number[32];
	bool opaque = false;
	glob_t below;
	size_t i;

	device_attribute(path, "dev", number, sizeof(number));
	snprintf(text, sizeof(text), "/sys/dev/block/%s/slaves/*", number);
	if (glob(text, 0, NULL, &below))
		return false;
	for (i = 0; i < below.gl_pathc && !opaque; i++) {
		snprintf(text, sizeof(text), "/dev%s", strrchr(below.gl_pathv[i], '/'));
		opaque = disk_is_opaque(text);
	}
	globfree(&below);
	return opaque;
}

/*
 * Returns true if a superblock on the device does not make it a node. That holds for a snapshot in
 * a pool, for a volume without --scan-contents, and for all that lies on these.
 */
bool disk_is_opaque(const char *path)
{
	char text[16];

	device_attribute(path, "partition", text, sizeof(text));
	device_attribute(path, *text ? "../dst/scan_contents" : "dst/scan_contents", text,
			 sizeof(text));
	if (*text)
		return *text == '0';
	return disk_is_snapshot(path) || lies_on_opaque(path);
}

/* Returns the state of the superblock on a block device. */
enum dstb_disk_state disk_read_super(const char *path, struct dstb_super *super)
{
	enum dstb_disk_state state = DSTB_DISK_FOREIGN;
	uint64_t size;
	int fd = is_inner_device(path) ? -1 : open_disk(path, 0, &size);

	if (fd < 0)
		return state;
	state = read_super(fd, size, super);
	close(fd);
	return state;
}

/* Reads without the page cache, so all arguments must be multiples of 4096. */
bool disk_read(const char *path, void *into, size_t bytes, off_t at)
{
	uint64_t size;
	int fd = open_disk(path, 0, &size);
	bool done = fd >= 0 && read_at(fd, into, bytes, at);

	if (fd >= 0)
		close(fd);
	return done;
}

/* Returns true if the place of the superblocks can be read. */
bool disk_is_readable(const char *path)
{
	void *area = aligned_alloc(4096, SUPER_BYTES);
	bool readable = area && disk_read(path, area, SUPER_BYTES, 0);

	free(area);
	return readable;
}

/* Gets the path of the disk that has this partition, or "" if it is not a partition. */
static void disk_of(const char *path, char disk[static PATH_MAX])
{
	char link[64], folder[PATH_MAX], *separator;
	struct stat st;

	*disk = '\0';
	if (stat(path, &st))
		return;
	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(st.st_rdev), minor(st.st_rdev));
	if (!realpath(link, folder) || strlen(folder) + sizeof("/partition") > sizeof(folder))
		return;
	strcat(folder, "/partition");
	if (!path_exists(folder))
		return;
	/* .../sdb/sdb1/partition */
	snprintf(disk, PATH_MAX, "/dev/%s", basename(dirname(dirname(folder))));
	while ((separator = strchr(disk, '!')))
		*separator = '/';
}

/*
 * Returns true if the path is a partition on a node. The kernel remembers the partitions of a disk
 * that was overwritten, and they show the data of the volume. @disk gets the path of the disk.
 */
bool disk_is_inside_node(const char *path, char disk[static PATH_MAX])
{
	enum dstb_disk_state state = DSTB_DISK_FOREIGN;
	struct dstb_super *super = NULL;

	disk_of(path, disk);
	if (*disk)
		super = malloc(sizeof(*super));
	if (super)
		state = disk_read_super(disk, super);
	free(super);
	return dstb_disk_has_magic(state);
}

/* Returns true if the device is in use, for example by a file system, an export or a volume. */
bool disk_is_busy(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_EXCL);

	if (fd >= 0)
		close(fd);
	return fd < 0 && errno == EBUSY;
}

static char *describe_super(int fd, uint64_t size, bool *is_node)
{
	struct dstb_super *super = malloc(sizeof(*super));
	char *text = NULL, uuid[37];
	int len = 0;

	if (!super)
		return NULL;
	switch (read_super(fd, size, super)) {
	case DSTB_DISK_VALID:
		*is_node = true;
		len = asprintf(&text, "node %u of the DST volume %s (%s)", dstb_super_number(super),
			       super->name, uuid_text(super->volume, uuid));
		break;
	case DSTB_DISK_NEWER:
		len = asprintf(&text, "a node of the DST volume %s", super->name);
		break;
	case DSTB_DISK_CORRUPT:
		len = asprintf(&text, "a damaged DST superblock");
		break;
	default:
		break;
	}
	free(super);
	return len < 0 ? NULL : text;
}

static const char *value(blkid_probe probe, const char *name)
{
	const char *text;

	return blkid_probe_lookup_value(probe, name, &text, NULL) ? NULL : text;
}

static char *describe_signature(blkid_probe probe)
{
	const char *type = value(probe, "TYPE"), *table = value(probe, "PTTYPE"),
		   *label = value(probe, "LABEL");
	char *text = NULL;
	int len;

	if (type && label)
		len = asprintf(&text, "%s (label '%s')", type, label);
	else if (type)
		len = asprintf(&text, "%s", type);
	else
		len = asprintf(&text, "a partition table (%s)", table ? table : "unknown");
	return len < 0 ? NULL : clean_text(text, "");
}

/* Returns what libblkid finds on a block device, or NULL. The caller frees it. */
static char *describe_with_blkid(const char *path)
{
	blkid_probe probe = blkid_new_probe_from_filename(path);
	char *text = NULL;
	int found;

	if (!probe)
		return NULL;
	blkid_probe_enable_superblocks(probe, 1);
	blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL);
	blkid_probe_enable_partitions(probe, 1);
	found = blkid_do_safeprobe(probe);
	if (!found)
		text = describe_signature(probe);
	else if (found == -2)
		text = strdup("several signatures (wipefs lists them)");
	blkid_free_probe(probe);
	return text;
}

/*
 * Returns true if the disk is part of an array that has its own superblock at the end. Then the
 * first MiB of the array, with a superblock of DST, may also be that of each of its disks.
 */
bool disk_is_md_member(const char *path)
{
	blkid_probe probe = blkid_new_probe_from_filename(path);
	const char *type;
	bool half = false;

	if (!probe)
		return false;
	blkid_probe_enable_superblocks(probe, 1);
	blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE);
	if (!blkid_do_safeprobe(probe)) {
		type = value(probe, "TYPE");
		/* The signature of Promise can lie so far from the end that it is in the data. */
		half = type && strstr(type, "_raid_member") && !strstr(type, "promise");
	}
	blkid_free_probe(probe);
	return half;
}

/*
 * Describes what is on an unused block device. The caller frees the text. Returns NULL if nothing
 * known is there. The kernel checks later whether the device is blank, or busy. @is_node says
 * if it has a valid superblock of DST.
 */
char *disk_describe(const char *path, bool *is_node)
{
	char *text;
	uint64_t size;
	int fd = open_disk(path, O_EXCL, &size);

	*is_node = false;
	if (fd < 0)
		return NULL;
	text = describe_super(fd, size, is_node);
	close(fd);
	return text ? text : describe_with_blkid(path);
}

/* Returns true if the node is given as a path, not as an address or export:NAME. */
bool is_device_path(const char *where)
{
	return !strstr(where, "://") && strncmp(where, "export:", 7);
}

/*
 * Refuses a disk whose adoption was interrupted. It looks like a damaged node, but has all its
 * data. Returns an exit status.
 */
int check_not_half_adopted(const char *path)
{
	void *block = aligned_alloc(4096, 4096);
	bool half = block && disk_read(path, block, 4096, 0) && dstb_disk_is_adopting(block);

	free(block);
	if (!half)
		return 0;
	return refuse("the adoption of %s was interrupted. %s. %s", path,
		      "Repeat 'dstctl volume adopt' to get its data",
		      "'dstctl node wipe --accept-data-loss' DESTROYS that");
}

/* Reports a disk that is DSTB_DISK_NEWER. Returns an exit status. */
int refuse_newer(const char *path, const struct dstb_super *head)
{
	struct dstb_newer_text text;

	return refuse_with(ENOEXEC, "%s is a node of volume '%s', and %s%s", path, head->name,
			   dstb_disk_newer_text(head, &text), advice_for(DST_ADVICE_NEWER, ""));
}

/* Refuses a disk of a later release. Call this before any other advice about the disk. */
int check_not_newer(const char *path)
{
	static struct dstb_super head;

	return disk_read_super(path, &head) == DSTB_DISK_NEWER ? refuse_newer(path, &head) : 0;
}
