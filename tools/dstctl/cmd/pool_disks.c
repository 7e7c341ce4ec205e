// SPDX-License-Identifier: GPL-2.0
/*
 * Gives disks to a pool: dstctl pool add, and that part of pool create
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "cmd/pooled.h"

int print_pool(const struct context *ctx, struct pool *pool)
{
	const json_t *json;

	if (!pool_read(pool))
		return refuse("%s", pool->error);
	json = pool_json(pool);
	if (ctx->json)
		return print_json(json_deep_copy(json));
	printf("pool %s: %s, room for %s, at %s\n", pool_name(pool),
	       sized(json_number(json, "size")), sized(json_number(json, "free")),
	       json_text(json, "listen"));
	return 0;
}

/*
 * Adds the disks of the command line to those of the pool, and to @fresh if they are not in its
 * group. If the pool has no group, a disk may bring one that DST has made before.
 */
static int take_disks(const struct context *ctx, struct pool *pool, json_t *fresh)
{
	json_t *disks = json_object_get(pool->config, "disks");
	struct pool one = { .config = kept(json_object()) };
	char path[PATH_MAX];
	const json_t *row;
	int i;

	for (i = 0; i < ctx->nargs; i++) {
		if (!is_block(ctx->args[i]) || !realpath(ctx->args[i], path))
			return refuse("%s is not a block device", ctx->args[i]);
		if (!has_word(disks, path))
			json_array_extend(disks, WORDS(path));
		json_object_set(one.config, "disks", WORDS(path));
		row = json_array_get(lvm_report(&one, "pv", "vg_name,vg_tags"), 0);
		if (one.error)
			return refuse("%s", one.error);
		if (!*json_text(pool->config, "group") &&
		    has_word(split(json_text(row, "vg_tags"), ","), OWN_TAG))
			json_object_set(pool->config, "group", json_object_get(row, "vg_name"));
		if (*json_text(row, "vg_name") &&
		    json_is(row, "vg_name", json_text(pool->config, "group")))
			continue;
		if (check_may_overwrite(ctx, path, IN_POOL))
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

/* The name of the machine keeps the groups apart if disks move to another one. */
int make_from_disks(const struct context *ctx, struct pool *pool)
{
	json_t *fresh = kept(json_array()), *command;
	struct utsname host;

	if (take_disks(ctx, pool, fresh))
		return EXIT_REFUSED;
	if (*json_text(pool->config, "group") && json_array_size(fresh))
		return refuse_with(EEXIST, "the pool %s exists. 'dstctl pool add %s' enlarges it",
				   pool_name(pool), join(fresh, " "));
	if (json_array_size(fresh)) {
		uname(&host);
		json_object_set_new(pool->config, "group",
				    json_sprintf("dst_%.24s", host.nodename));
		command = WORDS("vgcreate", "--addtag", OWN_TAG, "--setautoactivation", "n",
				"--metadatasize", metadata_area_for(pool),
				json_text(pool->config, "group"));
		json_array_extend(command, fresh);
		if (wipe_disks(ctx, fresh) || lvm(pool, command))
			return EXIT_REFUSED;
	}
	if (pool_read(pool))
		return 0;
	return pool->thin ? refuse("%s", pool->error) : make_thin_pool(pool);
}

/* Returns the bytes that are free on the disks of the command line. */
static uint64_t free_on_disks(const struct context *ctx, struct pool *pool)
{
	const json_t *rows = lvm_report(pool, "pv", "pv_name,pv_free"), *row;
	uint64_t bytes = 0;
	size_t k;
	int i;

	json_array_foreach(rows, k, row)
		for (i = 0; i < ctx->nargs; i++)
			if (same_device(json_text(row, "pv_name"), ctx->args[i]))
				bytes += lvm_number(row, "pv_free");
	return bytes;
}

/* Takes space only from these disks, because the group may have other users. */
static int extend(const struct context *ctx, const struct pool *pool, const char *how,
		  const char *much)
{
	json_t *command = WORDS("lvextend", how, much, pool_name(pool));

	json_array_extend(command, word_list((const char *const *)ctx->args));
	return lvm(pool, command);
}

int pool_add(struct context *ctx)
{
	json_t *fresh = kept(json_array()), *command;
	uint64_t room, metadata;
	struct pool pool;

	if (pool_open(&pool) || take_disks(ctx, &pool, fresh) || wipe_disks(ctx, fresh))
		return EXIT_REFUSED;
	command = WORDS("vgextend", "--metadatasize", metadata_area_for(&pool),
			json_text(pool.config, "group"));
	json_array_extend(command, fresh);
	if ((json_array_size(fresh) && lvm(&pool, command)) || write_json(pool.config, POOL_FILE))
		return EXIT_REFUSED;
	room = free_on_disks(ctx, &pool);
	if (pool.error)
		return refuse("%s", pool.error);
	metadata = grown_metadata(&pool, room);
	if (room && metadata > lvm_number(pool.thin, "lv_metadata_size") &&
	    extend(ctx, &pool, "--poolmetadatasize", textf("%jub", (uintmax_t)metadata)))
		return EXIT_REFUSED;
	if (room && extend(ctx, &pool, "-l", "+100%PVS"))
		return EXIT_REFUSED;
	return print_pool(ctx, &pool);
}
