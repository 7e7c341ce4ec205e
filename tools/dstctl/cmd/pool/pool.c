// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl pool create, pool remove
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/pooled.h"

/*
 * Under a snapshot, only a write of the whole chunk replaces a bad sector. The module takes the
 * size of a chunk from the discard granularity.
 */
static int check_chunks(const struct pool *pool)
{
	uint64_t chunk = lvm_number(pool->thin, "chunk_size");
	const char *name = pool_name(pool);

	if (chunk && MAX_CHUNK % chunk)
		return refuse("%s has chunks of %s, in which DST could not repair a bad sector. %s",
			      name, sized(chunk),
			      "Give blank disks, or a thin pool with --chunksize 64k, 128k, 256k, 512k or 1M");
	if (json_is(pool->thin, "discards", "ignore"))
		return refuse("%s ignores discards, which DST needs. %s '%s %s'", name,
			      "Deactivate its volumes and the thin pool, and run",
			      "lvchange --discards nopassdown", name);
	return 0;
}

static int take_thin_pool(const char *name, struct pool *pool)
{
	const json_t *parts = split(name, "/");
	bool repeated = *json_text(pool->config, "group");

	if (repeated && strcmp(name, pool_name(pool)))
		return refuse_with(EEXIST, "this machine has the pool %s already. %s",
				   pool_name(pool), "For another pool, give --class");
	json_object_set(pool->config, "group", json_array_get(parts, 0));
	json_object_set(pool->config, "thin", json_array_get(parts, 1));
	pool->error = textf("'%s' is neither a disk, nor a thin pool GROUP/NAME that 'lvs' lists",
			    name);
	if (json_array_size(parts) != 2 || !lvm_find_disks(pool))
		return refuse("%s", pool->error);
	if (!pool_read(pool))
		return refuse("%s", pool->error);
	/* Skip the check for an existing pool, so that its allow-list can always be changed. */
	return repeated ? 0 : check_chunks(pool);
}

static bool has_unparsable_file(const struct pool *pool)
{
	struct file_error error;

	kept(read_json(pool->path, &error));
	return must_keep(&error);
}

/* Sets @pool to the one that the command repeats, or to a new one. That has no path yet. */
static int find_or_begin(const struct context *ctx, struct pools *pools, struct pool *pool)
{
	const struct pool *own = pool_of_arguments(ctx, pools), *first = pools->all;
	const json_t *lost_class = json_object_get(first->config, "default_class");

	if (own || !first->config || (!option(ctx, "class") && !lost_class)) {
		*pool = *(own ?: first);
		if (pool->error && pool->config)
			return refuse("%s%s", pool->error, pool_check_config(pool) ? "" :
				      ". If it is lost, run 'dstctl pool remove' first");
		if (has_unparsable_file(pool))
			return refuse("%s", pool->error);
	} else if (pool_check_config(first)) {
		return refuse("%s", first->error);
	} else if (pools->nr == MAX_POOLS) {
		return refuse("a machine can have %d pools. 'dstctl pool add' enlarges one",
			      MAX_POOLS);
	} else {
		*pool = (struct pool){ 0 };
	}
	if (!pool->config) {
		pool->config = kept(json_pack("{s:s, s:[]}", "thin", "pool", "disks"));
		share_access(pool->config, first->config);
		/* This is the successor of a first pool that was removed. */
		if (*json_text(first->config, "default_class"))
			json_object_set(pool->config, "class", (json_t *)lost_class);
	}
	return 0;
}

/* A pool that is taken back may have old copies of volumes that were rebuilt in another one. */
static int check_no_twins(struct pools *pools, const struct pool *pool)
{
	const json_t *others = lvs_of_pools(pools, false), *copy, *twin;
	size_t i;

	json_array_foreach(pool->copies, i, copy) {
		twin = json_find(others, "name", json_text(copy, "name"));
		if (twin && !json_is(twin, "in_pool", pool_name(pool)))
			return refuse_with(EEXIST,
					   "%s has the copy %s, and so has %s. %s 'lvremove %s'",
					   pool_name(pool), json_text(copy, "name"),
					   json_text(twin, "in_pool"),
					   "If the former is old, DESTROY it with",
					   pool_lv(pool, json_text(copy, "name")));
	}
	return 0;
}

static int start_pool(const struct context *ctx, struct pool *pool)
{
	/* A full pool that holds writes would look like a disk that hangs. */
	if (!json_is(pool->thin, "lv_when_full", "error") &&
	    lvm(pool, WORDS("lvchange", "--errorwhenfull", "y", pool_name(pool))))
		return EXIT_REFUSED;
	mkdir(CONFIG_FOLDER, 0755);
	if (!pool->path) {
		mkdir(POOLS_FOLDER, 0755);
		pool->path = pool_file_name(pool->config, "json");
	}
	lvm_register_disks(pool);
	return pool_require_zeroing(pool) || pool_note_repair(pool) || pool_activate(pool) ||
	       update_pool_exports(ctx, pool) || pool_save(pool);
}

/* Gives the other pools the access of @pool, and exports the copies of all. */
static int export_all(const struct context *ctx, struct pool *pool)
{
	struct pools pools;
	struct pool *other;

	if (!word_at(kept(pool_paths()), 1))
		return export_pool(ctx, pool);
	pools_load(&pools);
	for (other = pools.all; other < pools_end(&pools); other++) {
		if (!other->config)
			continue;
		share_access(other->config, pool->config);
		if ((!other->error && update_pool_exports(ctx, other)) || pool_save(other) ||
		    (!other->error && export_pool(ctx, other)))
			return EXIT_REFUSED;
	}
	pool->copies = lvs_of_pools(&pools, false);
	return 0;
}

/* The checks of the access concern the copies of all pools. */
static int take_settings(const struct context *ctx, struct pools *pools, struct pool *pool)
{
	struct pool whole = { .config = pool->config, .copies = lvs_of_pools(pools, false) };
	uint8_t cleartext = DST_KEEP;
	uint64_t overcommit = 1;
	const char *class;

	if (!option_number(ctx, "overcommit", 1, 1000, &overcommit) ||
	    !take_switch(ctx, "encryption", "off", "on", &cleartext) || !option_class(ctx, &class))
		return EXIT_USAGE;
	if (!option(ctx, "listen") && !*json_text(pool->config, "listen"))
		return usage_error(ctx, "missing option --listen URI");
	if (option(ctx, "overcommit"))
		json_object_set_new(pool->config, "overcommit", number_json(overcommit));
	if (class && *class)
		json_object_set_new(pool->config, "class", json_string(class));
	else if (class)
		json_object_del(pool->config, "class");
	if (class && !*class)
		json_object_del(pool->config, "default_class");
	return claim_config() || take_pool_access(ctx, &whole, cleartext);
}

/* If the command is repeated, it completes the pool, and applies the new settings. */
int pool_create(struct context *ctx)
{
	bool exists = ctx->nargs == 1 && *ctx->args[0] != '/' && !is_block(ctx->args[0]);
	struct pools pools;
	struct pool pool;
	int status;

	if (!option(ctx, "listen") && !path_exists(POOL_FILE))
		return usage_error(ctx, "missing option --listen URI");
	if (pool_lock())
		return EXIT_REFUSED;
	pools_load(&pools);
	status = find_or_begin(ctx, &pools, &pool) ?: take_settings(ctx, &pools, &pool);
	if (status)
		return status;
	if (exists ? take_thin_pool(ctx->args[0], &pool) : make_from_disks(ctx, &pool))
		return EXIT_REFUSED;
	if (!pool.thin && !pool_read(&pool))
		return refuse("%s", pool.error);
	if (check_no_twins(&pools, &pool) || start_pool(ctx, &pool))
		return EXIT_REFUSED;
	if (systemd_runs() && systemctl("enable", WORDS("dst.service")))
		systemctl("start", WORDS("dst-leave.service"));
	if (export_all(ctx, &pool))
		return EXIT_REFUSED;
	pool_unlock();
	return provide_pool_keys(ctx, &pool) || announce_address(&pool) || print_pool(ctx, &pool);
}

/* Without a disk argument, this only removes the file. No data is lost, even on absent disks. */
int pool_remove(struct context *ctx)
{
	const struct pool *pool;
	const json_t *disks;
	struct pools pools;

	if (ctx->nargs)
		return pool_replace(ctx);
	if (pool_lock())
		return EXIT_REFUSED;
	pools_load(&pools);
	pool = choose_pool(ctx, &pools);
	if (!pool)
		return EXIT_REFUSED;
	if (!pool->error && json_array_size(pool->copies))
		return refuse_with(EBUSY, "the pool still has copies. See 'dstctl pool show'");
	if (!pool->config || pool_check_config(pool))
		return refuse("%s", pool->error);
	if (!pool->error && json_array_size(pool->snapshots))
		return refuse_with(EBUSY, "the pool still has snapshots. %s. %s",
				   "See 'dstctl pool show'",
				   "'dstctl copy remove SNAPSHOT --accept-data-loss' DESTROYS one here only");
	if (forget_pool(&pools, pool))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s}", "removed", pool_name(pool)));
	printf("DST no longer uses %s. Its disks are unchanged\n", pool_name(pool));
	/* The host may hide these disks from LVM, or see another group with this name. */
	disks = json_object_get(pool->config, "disks");
	if (!pool->error && pool_owns_group(pool))
		printf("To free them: vgremove --devices %s %s && pvremove --devices %s %s\n",
		       join(disks, ","), json_text(pool->config, "group"), join(disks, ","),
		       join(disks, " "));
	return 0;
}
