// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the superblocks of all unused block devices of this machine. All devices are read at once,
 * so devices that do not answer share one timeout. One inventory serves any number of volumes.
 */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "disk/disk.h"

#define BLOCK	"/sys/class/block"

/**
 * struct node_details - the large part of what is known about a node
 * @super:	its superblock
 * @disk:	if the device is a partition: its disk
 *
 * These lie in shared memory. A boot starts two processes for each disk, and fork() would copy the
 * page tables of private memory each time.
 */
struct node_details {
	struct dstb_super super;
	char disk[PATH_MAX];
};

/**
 * struct inventory_device - a block device
 * @name:	its name in sysfs
 * @path:	its path
 * @only:	if it is opaque: the uuid of the only volume whose node it may be
 * @probe:	replies with a struct unused_node if the device is one
 * @details:	filled in before that reply
 */
struct inventory_device {
	char *name;
	char *path;
	char *only;
	struct probe probe;
	struct node_details *details;
};

/**
 * struct unused_node - a block device with a superblock
 * @details:	see struct inventory_device
 * @node:	its uuid
 * @volume:	the uuid of its volume
 * @name:	the name of its volume
 * @is_newer:	the superblock is only the head of one that needs a later release
 * @is_inside:	the device is a partition on a node. A write to this partition would bypass the
 *		volume that uses the disk
 */
struct unused_node {
	struct node_details *details;
	uint8_t node[16];
	char volume[37];
	char name[32];
	bool is_newer;
	bool is_inside;
};

/* Returns the path of a device. Mapped devices and volumes have one that survives a reboot. */
static char *device_path(const char *name)
{
	char *path, *lasting, *separator, mapped[256];

	if (asprintf(&path, "/dev/%s", name) < 0)
		return NULL;
	while ((separator = strchr(path, '!')))
		*separator = '/';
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
static bool is_floppy_or_cd(const char *path)
{
	char number[32];

	device_attribute(path, "dev", number, sizeof(number));
	return !strncmp(number, "2:", 2) || !strncmp(number, "11:", 3);
}

static bool matches(const struct unused_node *node, const char *volume)
{
	return !strcmp(node->name, volume) || !strcmp(node->volume, volume);
}

/* Leaves the unused entries of @to untouched, so that their pages need no memory. @to is zeroed. */
static void copy_super(struct dstb_super *to, const struct dstb_super *from)
{
	memcpy(to, from, offsetof(struct dstb_super, nodes));
	memcpy(to->nodes, from->nodes, from->label.record.nr * sizeof(*to->nodes));
	to->nr_lost = from->nr_lost;
	memcpy(to->lost, from->lost, from->nr_lost * sizeof(*to->lost));
}

/*
 * Returns true if the device is an unused node. If an export uses the device, the node is
 * export:NAME instead.
 */
static bool read_node(const char *path, void *reply)
{
	static struct dstb_super super;
	enum dstb_disk_state state = disk_read_super(path, &super);
	struct unused_node *node = reply;

	if (!dstb_disk_has_head(state) || disk_is_busy(path) || disk_is_md_member(path))
		return false;
	copy_super(&node->details->super, &super);
	memcpy(node->node, super.node, sizeof(node->node));
	uuid_text(super.volume, node->volume);
	strcpy(node->name, super.name);
	node->is_newer = state == DSTB_DISK_NEWER;
	node->is_inside = disk_is_inside_node(path, node->details->disk);
	return true;
}

/* Whole pages, so that each device can unmap its own. */
static size_t details_size(void)
{
	size_t page = (size_t)getpagesize();

	return (sizeof(struct node_details) + page - 1) / page * page;
}

static void free_device(struct inventory_device *device)
{
	child_free(&device->probe.child);
	if (device->details)
		munmap(device->details, details_size());
	free(device->name);
	free(device->path);
	free(device->only);
	free(device);
}

/* Returns a new index with the uuid of the saved volume for each device that is a saved node. */
static json_t *saved_users(const struct inventory *inventory)
{
	json_t *users = json_object();
	const json_t *volume, *node;
	size_t i, k;

	json_array_foreach(json_object_get(inventory->config, "volumes"), i, volume)
		json_array_foreach(json_object_get(volume, "nodes"), k, node)
			index_device(users, json_text(node, "where"), json_text(volume, "uuid"));
	return users;
}

/* Sets @users to saved_users() when that is first needed. */
static bool may_read(const struct inventory *inventory, struct inventory_device *device,
		     json_t **users)
{
	const char *user;

	if (is_floppy_or_cd(device->path) || is_held(device->name))
		return false;
	if (!disk_is_opaque(device->path))
		return true;
	*users = *users ?: saved_users(inventory);
	user = look_up_device(*users, device->path);
	device->only = user ? strdup(user) : NULL;
	return device->only;
}

/* Returns an exit status. */
static int add_device(struct inventory *inventory, const char *name)
{
	struct inventory_device *device, **all;

	all = reallocarray(inventory->devices, inventory->nr + 1, sizeof(*all));
	if (all)
		inventory->devices = all;
	device = all ? calloc(1, sizeof(*device)) : NULL;
	if (!device)
		return refuse("out of memory");
	device->name = strdup(name);
	device->path = device_path(name);
	if (!device->name || !device->path) {
		free_device(device);
		return refuse("out of memory");
	}
	all[inventory->nr++] = device;
	return 0;
}

/* Adds the block devices that the inventory does not have yet. Returns an exit status. */
static int add_devices(struct inventory *inventory)
{
	struct dirent **entries;
	int nr = scandir(BLOCK, &entries, NULL, alphasort), i, status = 0;
	json_t *known;
	size_t k;

	if (nr < 0)
		return refuse("can't look for block devices: %s: %s", BLOCK, strerror(errno));
	known = json_object();
	for (k = 0; k < inventory->nr; k++)
		json_object_set_nocheck(known, inventory->devices[k]->name, json_true());
	for (i = 0; i < nr; i++) {
		if (!status && *entries[i]->d_name != '.' && !json_flag(known, entries[i]->d_name))
			status = add_device(inventory, entries[i]->d_name);
		free(entries[i]);
	}
	free(entries);
	json_decref(known);
	return status;
}

/* Starts to read the devices from the index @first on. Returns an exit status. */
static int start_probes(struct inventory *inventory, size_t first)
{
	struct unused_node reply = { 0 };
	struct inventory_device *device;
	json_t *users = NULL;
	char *shared;
	size_t i;

	if (first == inventory->nr)
		return 0;
	shared = mmap(NULL, (inventory->nr - first) * details_size(), PROT_READ | PROT_WRITE,
		      MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (shared == MAP_FAILED)
		return refuse("out of memory");
	for (i = first; i < inventory->nr; i++) {
		device = inventory->devices[i];
		device->details = (void *)(shared + (i - first) * details_size());
		if (!may_read(inventory, device, &users))
			continue;
		reply.details = device->details;
		probe_start(&device->probe, device->path, read_node, &reply, sizeof(reply));
		/* Collect the replies so far, so that few processes and pipes exist at once. */
		children_wait(0);
		children_thin_out();
	}
	json_decref(users);
	return 0;
}

/*
 * Reads the devices that the inventory does not have yet. Returns when they have answered, or after
 * PROMPT_MS. Slower devices are still read then: see inventory_check(). Returns an exit status.
 */
int inventory_update(struct inventory *inventory)
{
	size_t next = inventory->nr;
	int status = add_devices(inventory);
	int64_t end, left;

	status |= start_probes(inventory, next);
	end = now_ms() + PROMPT_MS;
	while (next < inventory->nr && (left = end - now_ms()) > 0) {
		if (inventory->devices[next]->probe.child.pid)
			children_wait((int)left);
		else
			next++;
	}
	return status;
}

/*
 * Gives up devices whose time is up. Returns the milliseconds until the next timeout, for
 * children_wait(). Returns -1 if the inventory is complete.
 */
int inventory_check(struct inventory *inventory)
{
	int left = -1;
	size_t i;

	/* The oldest probe comes first. */
	for (i = 0; left < 0 && i < inventory->nr; i++)
		left = probe_check(&inventory->devices[i]->probe, inventory->devices[i]->path);
	return left;
}

/* Returns true if the device did not answer. */
bool inventory_timed_out(const struct inventory *inventory, const char *path)
{
	size_t i;

	for (i = 0; i < inventory->nr; i++)
		if (inventory->devices[i]->probe.timed_out &&
		    same_device(inventory->devices[i]->path, path))
			return true;
	return false;
}

static const struct unused_node *node_at(const struct inventory *inventory, size_t i)
{
	const struct unused_node *node = probe_reply(&inventory->devices[i]->probe);
	const char *only = inventory->devices[i]->only;

	return node && (!only || matches(node, only)) ? node : NULL;
}

/* Returns true if the device at @path has answered with a superblock of the node. */
bool inventory_has_node(const struct inventory *inventory, const uint8_t node[16], const char *path)
{
	size_t i;

	for (i = 0; i < inventory->nr; i++) {
		const struct unused_node *found = node_at(inventory, i);

		if (found && !memcmp(found->node, node, 16) &&
		    same_device(inventory->devices[i]->path, path))
			return true;
	}
	return false;
}

/* Returns the next device that has answered with a superblock of the node, or NULL. */
const char *inventory_next_node(const struct inventory *inventory, const uint8_t node[16],
				size_t *next)
{
	const struct unused_node *found;

	while (*next < inventory->nr) {
		found = node_at(inventory, (*next)++);
		if (found && !found->is_inside && !memcmp(found->node, node, 16))
			return inventory->devices[*next - 1]->path;
	}
	return NULL;
}

static int add_found(struct scan *scan, const char *path, const struct unused_node *node)
{
	struct found *found;

	if (node->is_inside) {
		warn("warning: %s is left out: it is on %s, which has a DST superblock too", path,
		     node->details->disk);
		return 0;
	}
	if (node->is_newer)
		return refuse_newer(path, &node->details->super);
	found = reallocarray(scan->found, scan->nr + 1, sizeof(*found));
	if (!found)
		return refuse("out of memory");
	scan->found = found;
	found += scan->nr++;
	found->path = strdup(path);
	found->super = calloc(1, sizeof(*found->super));
	if (!found->path || !found->super)
		return refuse("out of memory");
	copy_super(found->super, &node->details->super);
	return 0;
}

/* A disk that has missed a rename has the old name, so another disk may identify its volume. */
static bool is_wanted(const struct inventory *inventory, const struct unused_node *node,
		      const char *volume)
{
	const struct unused_node *other;
	size_t i;

	if (matches(node, volume))
		return true;
	/* @volume is too long for a name, so it is a uuid. */
	if (strlen(volume) >= sizeof(node->name))
		return false;
	for (i = 0; i < inventory->nr; i++) {
		other = node_at(inventory, i);
		if (other && !strcmp(other->volume, node->volume) && matches(other, volume))
			return true;
	}
	return false;
}

/*
 * Finds the disks with a superblock of a volume. @volume is its name or uuid. scan_sort() removes
 * disks that are no longer nodes. Returns an exit status. The caller calls scan_free() in any case.
 */
int inventory_pick(const struct inventory *inventory, const char *volume, struct scan *scan)
{
	int status = 0;
	size_t i;

	memset(scan, 0, sizeof(*scan));
	for (i = 0; !status && i < inventory->nr; i++) {
		const struct unused_node *node = node_at(inventory, i);

		if (node && is_wanted(inventory, node, volume))
			status = add_found(scan, inventory->devices[i]->path, node);
	}
	return status;
}

/* Makes inventory_update() read the devices again, except for those that have not answered. */
void inventory_forget_answers(struct inventory *inventory)
{
	size_t i, nr = 0;

	for (i = 0; i < inventory->nr; i++) {
		struct inventory_device *device = inventory->devices[i];

		if (device->probe.child.pid || device->probe.timed_out)
			inventory->devices[nr++] = device;
		else
			free_device(device);
	}
	inventory->nr = nr;
}

void inventory_free(struct inventory *inventory)
{
	while (inventory->nr)
		free_device(inventory->devices[--inventory->nr]);
	free(inventory->devices);
	inventory->devices = NULL;
}
