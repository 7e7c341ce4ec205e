// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the disk of a node under another device name or address. The kernel checks the superblock
 * again, so nothing here can give it a blank or foreign disk.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/major.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "disk/disk.h"
#include "pool/words.h"

#define LOOKUP_PAUSE_MS		10000
#define LOOKUP_TIMEOUT_MS	60000

/* A node of a running volume. The search is by @uuid if that is set, else by @number. */
struct member {
	bool found;
	bool has_uuid;
	uint8_t uuid[16];
	uint32_t number;
	uint32_t state;
	char volume[DST_VOLUME_NAME_MAX + 1];
	char where[PATH_MAX];
};

static int match_member(const struct dst_node_info *info, void *arg)
{
	struct member *member = arg;

	if (member->found || !info->has_uuid)
		return 0;
	if (member->has_uuid ? !!memcmp(info->uuid, member->uuid, 16) :
			       info->index != member->number)
		return 0;
	member->found = true;
	memcpy(member->uuid, info->uuid, 16);
	member->number = info->index;
	member->state = info->state;
	snprintf(member->volume, sizeof(member->volume), "%s", info->volume);
	snprintf(member->where, sizeof(member->where), "%s", info->where);
	return 0;
}

static int move_to(const struct context *ctx, const struct member *member, const char *where)
{
	DST_OPTS(dst_node_replace_opts, opts, .same_disk = true);

	return dst_node__replace(ctx->dst, member->volume, member->number, where, &opts);
}

/*
 * Returns true if the node's path leads to no disk, or to another one. While its disk only fails or
 * hangs, a second disk with its superblock is a backup, or a rescue that is under way.
 */
static bool has_left(const struct member *member)
{
	const struct disk_start *disk_start;
	struct probe probe = { 0 };
	char size[32];
	bool left;

	device_attribute(member->where, "size", size, sizeof(size));
	if (!*size || !strcmp(size, "0"))
		return true;
	disk_start_read(&probe, member->where);
	disk_start = disk_start_wait(&probe);
	left = disk_start && disk_start->readable &&
	       (!(disk_start->is_node || disk_start->is_newer) ||
		memcmp(disk_start->super.node, member->uuid, 16));
	child_free(&probe.child);
	return left;
}

/* Returns the name in /dev/disk/by-id under which the node was started or saved, or NULL. */
static const char *name_by_id(const struct member *member)
{
	const json_t *config = kept(load_json(CONFIG_FILE)), *volume;
	const char *where = member->where;
	char uuid[37];
	size_t i;

	json_array_foreach(json_object_get(config, "volumes"), i, volume)
		if (strncmp(where, BY_ID, strlen(BY_ID)))
			where = json_text(json_find(json_object_get(volume, "nodes"), "uuid",
						    uuid_text(member->uuid, uuid)), "where");
	return strncmp(where, BY_ID, strlen(BY_ID)) ? NULL : where;
}

/* A loop device, an NBD device or an LV gets another name only from a person. */
static bool is_made_by_hand(const char *path)
{
	char text[160];

	device_attribute(path, "dm/uuid", text, sizeof(text));
	if (!strncmp(text, "LVM-", 4))
		return true;
	device_attribute(path, "partition", text, sizeof(text));
	device_attribute(path, *text ? "../dev" : "dev", text, sizeof(text));
	return atoi(text) == LOOP_MAJOR || atoi(text) == NBD_MAJOR;
}

/*
 * Refuses a device with the superblock of a node if it is not the disk that has left. It is an
 * image then, which may be a backup, and a resync would overwrite it. Returns an exit status.
 */
static int check_not_image(const struct member *member, const char *path)
{
	const char *by_id = name_by_id(member);

	if (by_id ? same_device(by_id, path) :
		    same_device(member->where, path) || !is_made_by_hand(path))
		return 0;
	return refuse_with(EEXIST,
			   "%s is not the disk that node %u of volume %s had (%s), so it may be an image. 'dstctl node replace %s %u %s' uses it, and a resync then OVERWRITES it",
			   path, member->number, member->volume, by_id ?: member->where,
			   member->volume, member->number, path);
}

static int relocate_device(const struct context *ctx, const struct member *member, bool *relocated)
{
	struct inventory inventory = { 0 };
	const char *path, *second;
	size_t next = 0;
	int status = inventory_update(&inventory);

	path = inventory_next_node(&inventory, member->uuid, &next);
	second = inventory_next_node(&inventory, member->uuid, &next);
	if (!status && second)
		status = refuse("%s and %s are copies of node %u. %s", path, second, member->number,
				"Name the right one with 'dstctl node replace'");
	else if (!status && path)
		status = check_not_image(member, path) ?:
			 move_to(ctx, member, path) ? refused(ctx) : 0;
	*relocated = path && !status;
	inventory_free(&inventory);
	return status;
}

static bool has_host_name(const char *where)
{
	const char *host = strstr(where, "://");
	struct in_addr unused;
	char name[128];

	if (!host || !strncmp(where, "dst+vsock:", 10) || strchr("/[", host[3]))
		return false;
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(host + 3, ":/"), host + 3);
	return inet_pton(AF_INET, name, &unused) != 1;
}

/* The library looks the name up. */
static bool relocate_host(const struct context *ctx, const struct member *member)
{
	int err = move_to(ctx, member, member->where);

	if (err && err != -EALREADY)
		warn("warning: node %u keeps its old address: %s", member->number,
		     error_text(ctx));
	return !err;
}

/* Resumes a node if its disk has a new location, and sets @relocated. Returns an exit status. */
int relocate_node(const struct context *ctx, const char *volume, uint32_t number, bool *relocated)
{
	struct member member = { .number = number };

	*relocated = false;
	if (dst_node__for_each(ctx->dst, volume, match_member, &member) || !member.found)
		return 0;
	if (has_host_name(member.where))
		*relocated = relocate_host(ctx, &member);
	else if (is_device_path(member.where) && has_left(&member))
		return relocate_device(ctx, &member, relocated);
	return 0;
}

/* Excludes suspended and failed nodes: a relocation resumes a node, and only the operator may. */
static bool needs_lookup(const json_t *node)
{
	return has_host_name(json_text(node, "where")) &&
	       (json_is(node, "state", "connecting") || json_is(node, "state", "reconnecting") ||
		json_is(node, "state", "outdated") || json_is(node, "state", "rejected"));
}

/* Runs in a child. The kernel refuses an address that has not changed. */
static int look_up(void *node)
{
	DST_OPTS(dst_node_replace_opts, opts, .same_disk = true);
	struct dst_handle *dst = dst_handle__new();

	return !dst || dst_node__replace(dst, json_text(node, "volume"),
					 (uint32_t)json_number(node, "index"),
					 json_text(node, "where"), &opts);
}

static json_t *nodes_to_look_up(const json_t *volumes)
{
	json_t *sought = json_array(), *volume, *node;
	size_t i, j;

	for (i = 0; (volume = json_array_get(volumes, i)); i++)
		for (j = 0; (node = json_array_get(json_object_get(volume, "nodes"), j)); j++)
			if (!json_is(volume, "state", "standby") && needs_lookup(node))
				json_array_append(sought, node);
	return sought;
}

/* Looks up the hosts of the nodes that are away, unless that was just done. Waits for nothing. */
void relocate_hosts(const json_t *volumes)
{
	static struct child *children;
	static int64_t began;
	static size_t nr;
	json_t *nodes;
	size_t i;

	children_wait(0);
	for (i = 0; i < nr; i++)
		if (now_ms() - began < (children[i].pid ? LOOKUP_TIMEOUT_MS : LOOKUP_PAUSE_MS))
			return;
	while (nr)
		child_free(&children[--nr]);
	free(children);
	nodes = nodes_to_look_up(volumes);
	children = calloc(json_array_size(nodes), sizeof(*children));
	for (; children && nr < json_array_size(nodes); nr++)
		child_start(&children[nr], look_up, json_array_get(nodes, nr));
	json_decref(nodes);
	began = now_ms();
}

/* Finds the node of a running volume whose superblock is on a local device. */
static bool find_member(const struct context *ctx, const char *volume, const char *path,
			struct member *member)
{
	struct dstb_super *super = malloc(sizeof(*super));

	member->has_uuid = super && !disk_is_snapshot(path) &&
			   disk_read_super(path, super) == DSTB_DISK_VALID;
	if (member->has_uuid) {
		memcpy(member->uuid, super->node, 16);
		dst_node__for_each(ctx->dst, volume, match_member, member);
	}
	free(super);
	return member->found;
}

/* Returns true if the local device at @path has the superblock of that node. */
bool is_own_disk(const struct context *ctx, const char *volume, uint32_t number, const char *path)
{
	struct member member = { 0 };

	return is_device_path(path) && find_member(ctx, volume, path, &member) &&
	       member.number == number;
}

static int has_path(const struct dst_node_info *info, void *path)
{
	return same_device(info->where, path);
}

/* An opaque device (see disk_is_opaque()) is read only if a node already has its path. */
static bool may_rejoin(const struct context *ctx, const char *path)
{
	if (!module_is_loaded())
		return false;
	return !disk_is_opaque(path) ||
	       dst_node__for_each(ctx->dst, NULL, has_path, (void *)path) > 0;
}

/* udev runs this, so it leaves alone a node that was suspended, or left out of an assembly. */
int node_rejoin(struct context *ctx)
{
	const char *path = ctx->args[0], *where = NULL;
	struct member member = { 0 };
	int err = -EALREADY;

	if (!is_block(path))
		return refuse("'%s' is not a block device", path);
	if (may_rejoin(ctx, path) && find_member(ctx, NULL, path, &member) && *member.where &&
	    is_device_path(member.where) && member.state != DST_NODE_STATE_SUSPENDED) {
		/* Keep the node's own path, which may be a stable one in /dev/disk/by-id. */
		if (same_device(member.where, path))
			where = member.where;
		else if (!disk_is_opaque(path) && has_left(&member))
			where = path;
	}
	if (where && !(where == member.where && disk_is_busy(path)) &&
	    check_not_image(&member, path))
		return EXIT_REFUSED;
	if (where)
		err = move_to(ctx, &member, where);
	if (err && err != -EALREADY)
		return refused(ctx);
	if (ctx->json)
		return print_json(json_pack("{s:b}", "rejoined", !err));
	if (!err)
		printf("%s rejoins volume %s as node %u\n", path, member.volume, member.number);
	return 0;
}
