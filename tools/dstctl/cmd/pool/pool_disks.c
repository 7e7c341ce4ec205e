// SPDX-License-Identifier: GPL-2.0
/*
 * Gives disks to a pool: dstctl pool add, and that part of pool create
 */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "cmd/pooled.h"

/* Like pool_read(), but returns an exit status. */
int reread_pool(struct pool *pool)
{
	return pool_read(pool) ? 0 : refuse("%s", pool->error);
}

int print_pool(const struct context *ctx, struct pool *pool)
{
	const json_t *json;

	if (reread_pool(pool))
		return EXIT_REFUSED;
	json = pool_json(pool);
	if (ctx->json)
		return print_json(json_deep_copy(json));
	printf("pool %s: %s%s, room for %s, at %s\n", pool_name(pool),
	       *json_text(json, "class") ? textf("class %s, ", json_text(json, "class")) : "",
	       sized(json_number(json, "size")), sized(json_number(json, "free")),
	       json_text(json, "listen"));
	return 0;
}

/* A partition has the queue of its disk. */
static uintmax_t sector_size(const char *path)
{
	return device_number(path, "queue/logical_block_size") ?:
	       device_number(path, "../queue/logical_block_size");
}

/* LVs inherit the largest sector size of the pool's disks, and would fail smaller requests. */
static int check_sector_size(const struct pool *pool, const char *path)
{
	const char *first = word_at(json_object_get(pool->config, "disks"), 0);

	if (!sector_size(first) || sector_size(first) == sector_size(path))
		return 0;
	return refuse("%s has sectors of %ju bytes, and %s of %ju. %s. %s", path, sector_size(path),
		      first, sector_size(first), "All disks of a pool need the same sector size",
		      "Give another disk, or format this one with that size");
}

/* Not even --overwrite takes a disk from a pool that is in use. */
static int check_not_in_other_pool(const struct pool *pool, const json_t *row, const char *path)
{
	const json_t *paths = kept(pool_paths());
	const char *file;
	size_t i;

	for (i = 0; *json_text(row, "vg_name") && (file = word_at(paths, i)); i++)
		if (strcmp(file, pool->path ?: "") &&
		    json_is(kept(load_json(file)), "group", json_text(row, "vg_name")))
			return refuse_with(EBUSY, "%s belongs to another pool, in the group %s",
					   path, json_text(row, "vg_name"));
	return 0;
}

/*
 * Adds @paths, which end with NULL, to the disks of the pool, and to @fresh if they are not in its
 * group. If the pool has no group, a disk may bring one that DST has made before.
 */
int take_disks(const struct context *ctx, char *const *paths, struct pool *pool, json_t *fresh)
{
	json_t *disks = json_object_get(pool->config, "disks");
	struct pool one = { .config = kept(json_object()) };
	char path[PATH_MAX];
	const json_t *row;

	for (; *paths; paths++) {
		if (!is_block(*paths) || !realpath(*paths, path))
			return refuse("%s is not a block device", *paths);
		if (!has_word(disks, path))
			json_array_extend(disks, WORDS(path));
		json_object_set(one.config, "disks", WORDS(path));
		row = json_array_get(lvm_report(&one, "pv", "vg_name,vg_tags"), 0);
		if (one.error)
			return refuse("%s", one.error);
		if (!*json_text(pool->config, "group") &&
		    has_word(split(json_text(row, "vg_tags"), ","), OWN_TAG))
			json_object_set(pool->config, "group", json_object_get(row, "vg_name"));
		/* A disk that was taken out while it was dead still names the group. */
		if (*json_text(row, "vg_name") &&
		    json_is(row, "vg_name", json_text(pool->config, "group")) &&
		    (!pool->thin || pool_find_disk(pool_disks(pool), path) || pool->error))
			continue;
		if (check_not_in_other_pool(pool, row, path) || check_sector_size(pool, path) ||
		    check_may_overwrite(ctx, path, IN_POOL))
			return EXIT_REFUSED;
		json_array_extend(fresh, WORDS(path));
	}
	return 0;
}

/* LVM refuses a disk with a signature, and would leave a superblock of DST in place. */
static int wipe_disks(const struct context *ctx, const json_t *fresh)
{
	const char *path;
	size_t i;

	for (i = 0; option(ctx, "overwrite") && (path = word_at(fresh, i)); i++) {
		if (!program_run(WORDS("wipefs", "--all", path)))
			return EXIT_REFUSED;
		if (!disk_zero_start(path))
			return refuse("can't wipe %s: %s", path, strerror(errno));
	}
	return 0;
}

/* Adds @fresh from take_disks() to the volume group. */
int extend_group(const struct context *ctx, const struct pool *pool, json_t *fresh)
{
	json_t *command = WORDS("vgextend", "--pvmetadatacopies", "1", "--metadatasize",
				metadata_area_for(pool), json_text(pool->config, "group"));

	json_array_extend(command, fresh);
	if (wipe_disks(ctx, fresh) || (json_array_size(fresh) && lvm(pool, command)))
		return EXIT_REFUSED;
	lvm_register_disks(pool);
	return pool_save(pool);
}

/* Tells LVM the new size of each disk of the command line that has grown. */
static int resize_disks(const struct context *ctx, struct pool *pool)
{
	const json_t *disks = pool_disks(pool), *disk;
	uint64_t extent = lvm_number(pool->thin, "vg_extent_size"), end;
	int i;

	for (i = 0; i < ctx->nargs; i++) {
		disk = pool_find_disk(disks, ctx->args[i]);
		end = lvm_number(disk, "pe_start") + lvm_number(disk, "pv_size");
		if (lvm_number(disk, "dev_size") >= end + extent &&
		    lvm(pool, WORDS("pvresize", ctx->args[i])))
			return EXIT_REFUSED;
	}
	return pool->error ? refuse("%s", pool->error) : reread_pool(pool);
}

static uint64_t free_on_disks(const struct context *ctx, struct pool *pool)
{
	const json_t *disks = pool_disks(pool);
	uint64_t bytes = 0;
	int i;

	for (i = 0; i < ctx->nargs; i++)
		bytes += lvm_number(pool_find_disk(disks, ctx->args[i]), "pv_free");
	return bytes;
}

/* If the volume group has other users, the thin pool takes all of these disks now, and no more. */
static int use_disks(const struct context *ctx, struct pool *pool)
{
	json_t *paths = word_list((const char *const *)ctx->args);
	bool own = pool_owns_group(pool);
	uint64_t size;

	if (resize_disks(ctx, pool))
		return EXIT_REFUSED;
	if ((!own || lvm_number(pool->thin, "metadata_percent") >= 50) &&
	    (pool_extend(pool, 0, grown_metadata(pool, free_on_disks(ctx, pool)), paths) ||
	     reread_pool(pool)))
		return EXIT_REFUSED;
	if (own)
		return provide_room(pool, pool_json(pool), 0);
	size = lvm_number(pool->thin, "lv_size") + free_on_disks(ctx, pool);
	return pool->error ? refuse("%s", pool->error) : pool_extend(pool, size, 0, paths);
}

/* LVM takes fewer characters than a host name may have, such as the kernel's default "(none)". */
static const char *host_group_name(void)
{
	struct utsname host;
	char *c;

	uname(&host);
	for (c = host.nodename; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr(".-+", *c))
			*c = '_';
	return textf("dst_%.24s", host.nodename);
}

/* A pool that was removed while its disk was dead may have left its devices. */
static bool is_taken(const char *group)
{
	const json_t *paths = kept(pool_paths());
	size_t i;

	for (i = 0; word_at(paths, i); i++)
		if (json_is(kept(load_json(word_at(paths, i))), "group", group))
			return true;
	return path_exists(textf("/dev/mapper/%s-pool_tdata", join(split(group, "-"), "--")));
}

/* Each pool after the first one also has its class in the name, and a number if need be. */
static json_t *new_group_name(const struct pool *pool)
{
	const char *class = json_text(pool->config, "class"), *base, *name;
	int number = 1;

	if (pool->path)
		return json_string(host_group_name());
	base = textf("%s%s%s", host_group_name(), *class ? "_" : "", class);
	name = base;
	while (is_taken(name))
		name = textf("%s_%d", base, ++number);
	return json_string(name);
}

/* The group's name has the host name, to avoid a clash if disks move to another machine. */
int make_from_disks(const struct context *ctx, struct pool *pool)
{
	json_t *fresh = kept(json_array()), *command;

	if (take_disks(ctx, ctx->args, pool, fresh))
		return EXIT_REFUSED;
	if (*json_text(pool->config, "group") && json_array_size(fresh))
		return refuse_with(EEXIST,
				   "the pool %s exists. 'dstctl pool add %s' enlarges it. %s",
				   pool_name(pool), join(fresh, " "),
				   "For another pool, give only blank disks, and --class");
	if (json_array_size(fresh)) {
		json_object_set_new(pool->config, "group", new_group_name(pool));
		command = WORDS("vgcreate", "--addtag", OWN_TAG, "--setautoactivation", "n",
				"--physicalextentsize", "4m", "--pvmetadatacopies", "1",
				"--metadatasize", metadata_area_for(pool),
				json_text(pool->config, "group"));
		json_array_extend(command, fresh);
		if (wipe_disks(ctx, fresh) || lvm(pool, command))
			return EXIT_REFUSED;
	}
	if (pool_read(pool))
		return use_disks(ctx, pool);
	return pool->thin ? refuse("%s", pool->error) : make_thin_pool(pool);
}

/* Only one command at a time decides which disk leaves. The lock lasts until dstctl ends. */
int lock_disks(void)
{
	if (lock_file("disks", false) >= 0)
		return 0;
	if (errno != EWOULDBLOCK)
		return refuse("can't lock the pool: %s", strerror(errno));
	return refuse_with(EBUSY, "another command is taking a disk out. Wait for it, or end it");
}

/* A disk that was about to leave stays if it is added again. */
static int keep_disks(const struct context *ctx, struct pool *pool)
{
	int i;

	for (i = 0; i < ctx->nargs; i++)
		if (same_device(ctx->args[i], json_text(pool->leaving, "pv_name")))
			return lock_disks() || pool_set_leaving(pool, NULL);
	return 0;
}

int pool_add(struct context *ctx)
{
	json_t *fresh = kept(json_array());
	struct pool pool;

	return lock_chosen_pool(ctx, &pool) || pool_prepare(&pool) ||
	       take_disks(ctx, ctx->args, &pool, fresh) ||
	       extend_group(ctx, &pool, fresh) || keep_disks(ctx, &pool) ||
	       use_disks(ctx, &pool) || print_pool(ctx, &pool);
}
