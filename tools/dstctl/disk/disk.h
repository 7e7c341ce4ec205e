/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds out what is on block devices.
 */
#ifndef DSTCTL_DISK_H
#define DSTCTL_DISK_H

#include <limits.h>

#include "format/superblock.h"
#include "show/show.h"

#define CONFIG_FOLDER	"/etc/dst"
#define CONFIG_FILE	CONFIG_FOLDER "/config.json"

#define BY_ID		"/dev/disk/by-id"

/* A device that works, and does not sleep, answers in this time. */
#define PROMPT_MS	2000

/* The names of snapshots in pools begin so. No volume can have this in its name. */
#define SNAPSHOT_PREFIX	"dst+"

/* identify.c */
bool path_exists(const char *path);
bool is_block(const char *path);
bool same_device(const char *a, const char *b);
void index_device(json_t *index, const char *path, const char *value);
const char *look_up_device(const json_t *index, const char *path);
void device_attribute(const char *device, const char *which, char *buf, size_t size);
uint64_t device_number(const char *path, const char *attribute);
bool disk_is_busy(const char *path);
bool disk_read(const char *path, void *into, size_t bytes, off_t at);
bool disk_is_readable(const char *path);
bool disk_is_snapshot(const char *path);
bool disk_is_opaque(const char *path);
bool disk_is_md_member(const char *path);
bool disk_is_inside_node(const char *path, char disk[static PATH_MAX]);
enum dstb_disk_state disk_read_super(const char *path, struct dstb_super *super);
int refuse_newer(const char *path, const struct dstb_super *head);
int check_not_newer(const char *path);
char *disk_describe(const char *path, bool *is_node);
bool is_device_path(const char *where);
int check_not_half_adopted(const char *path);

/* boot_names.c */
int check_not_used_at_boot(const char *path);

/* stable_paths.c */
json_t *stable_paths(void);
char *stable_path(const json_t *paths, const char *where);

/* overwrite.c */
enum disk_use { AS_NODE, IN_POOL };
int check_may_overwrite(const struct context *ctx, const char *where, enum disk_use use);

/**
 * struct holdings - what the extent map of a disk says about that disk
 * @known:	the map could be read
 * @contiguous:	the disk has the whole volume in order
 * @alone:	it has an extent that no other node in sync has
 */
struct holdings {
	bool known;
	bool contiguous;
	bool alone;
};

/* extents.c */
int disk_read_map(const char *path, const struct dstb_super *super, struct dstb_map *map);
struct holdings disk_read_holdings(const char *path, const struct dstb_super *super);

/* state.c */
#define TIMELINE_SIZE	17
const char *disk_state(const struct dstb_super *super);
const char *timeline_text(const struct dstb_super *super, char buf[static TIMELINE_SIZE]);
const char *disk_why_inconsistent(const struct dstb_super *super);
const char *disk_why_not_whole(const char *path, const struct dstb_super *super);
bool disk_is_async(const struct dstb_super *super);

/* write.c */
int sync_folder(const char *folder);
int disk_open_unused(const char *path);
bool disk_zero_start(const char *path);
bool disk_write_map(int fd, const struct dstb_map *map, u32 side);
bool disk_write_supers(int fd, struct dstb_super *super);

/**
 * struct clone_request - the new volume that snapshots are to become
 * @name:	its name
 * @uuid:	its uuid, or NULL for a random one
 * @nodes:	the numbers of the nodes whose snapshots it has, as in "0,2"; NULL: only this one
 * @twin:	if @nodes names the node of this disk several times, which of them it is, from 0
 * @force:	the caller knows that the disk is a snapshot
 * @shared_ms:	the volume is shared, and has this failover time; or 0
 * @guest:	with @shared_ms: it is a guest's disk
 */
struct clone_request {
	const char *name;
	const char *uuid;
	const char *nodes;
	u32 twin;
	bool force;
	u32 shared_ms;
	bool guest;
};

/* clone.c */
int disk_clone(const char *path, const struct clone_request *request);

/**
 * struct found - a block device with a superblock of the wanted volume
 * @path:	path of the device
 * @super:	its superblock
 */
struct found {
	char *path;
	struct dstb_super *super;
};

/**
 * struct scan - the devices that a scan found
 * @nr:		number of devices
 * @found:	the devices; scan_sort() sorts them by the index of the node
 */
struct scan {
	size_t nr;
	struct found *found;
};

/* links.c */
#define LINK_FOLDER "/dev/dst/"
bool udev_runs(void);
char *volume_link(const char *device);
int update_links(void);
int add_links(uint32_t major, uint32_t minor);
void wait_for_udev(const char *name);
int check_link(const char *name);
int wait_for_link(const char *name);
const char *volume_device(const json_t *volume);

/**
 * struct probe - a read of a block device, with a timeout
 * @child:	reads the device
 * @size:	size of its reply
 * @end_ms:	when the timeout ends
 * @timed_out:	the device did not answer
 */
struct probe {
	struct child child;
	size_t size;
	int64_t end_ms;
	bool timed_out;
};

/* timeout.c */
typedef bool (*probe_fn)(const char *path, void *reply);
void probe_start(struct probe *probe, const char *path, probe_fn fn, void *reply, size_t size);
int probe_check(struct probe *probe, const char *path);
const void *probe_reply(const struct probe *probe);
bool probe_with_timeout(const char *path, probe_fn fn, void *reply, size_t size);
int check_answers(const char *path);

/**
 * struct disk_start - the start of a block device
 * @readable:	it can be read
 * @is_node:	@super is valid
 * @is_newer:	it has the head of a disk that needs a later release
 * @holdings:	from its map, unless that is large, or on a dst-serve
 * @super:	its superblock
 */
struct disk_start {
	bool readable;
	bool is_node;
	bool is_newer;
	struct holdings holdings;
	struct dstb_super super;
};

/* disk_start.c */
void disk_start_set_state(struct disk_start *disk_start, enum dstb_disk_state state);
void disk_start_read(struct probe *probe, const char *path);
const struct disk_start *disk_start_wait(struct probe *probe);

/* served.c */
bool served_any(void);
json_t *served_exports(const char *name);
bool is_served(const json_t *export);
int served_change(const json_t *export, const char *verb);
void served_disk_start_read(struct probe *probe, const json_t *export);

/**
 * struct inventory - the block devices of this machine, which are all read at once
 * @nr:		number of devices
 * @devices:	the devices
 * @config:	a saved configuration, or NULL. Only the opaque devices that it names are read
 */
struct inventory {
	size_t nr;
	struct inventory_device **devices;
	const json_t *config;
};

/* inventory.c */
int inventory_update(struct inventory *inventory);
int inventory_check(struct inventory *inventory);
bool inventory_timed_out(const struct inventory *inventory, const char *path);
bool inventory_has_node(const struct inventory *inventory, const uint8_t node[16],
			const char *path);
const char *inventory_next_node(const struct inventory *inventory, const uint8_t node[16],
				size_t *next);
int inventory_pick(const struct inventory *inventory, const char *volume, struct scan *scan);
void inventory_forget_answers(struct inventory *inventory);
void inventory_free(struct inventory *inventory);

/* scan.c */
int scan_all(const char *volume, struct scan *scan);
int scan_sort(const char *volume, struct scan *scan);
int scan_for(const char *volume, struct scan *scan);
const struct dstb_super *newest_super(const struct scan *scan);
bool has_node(const struct dstb_super *super, const uint8_t node[16]);
void scan_free(struct scan *scan);

#endif /* DSTCTL_DISK_H */
