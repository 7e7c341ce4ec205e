// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the pool that a command for pools means, and keeps the files of the pools alike.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/pooled.h"

/* These keys of a pool's file belong to the machine. Each file has the same values. */
static const char *const shared_keys[] = { "listen", "allow", "key", "tls", "cleartext", NULL };

void share_access(json_t *config, const json_t *source)
{
	const char *const *key;

	for (key = shared_keys; *key; key++)
		if (json_object_set(config, *key, json_object_get(source, *key)))
			json_object_del(config, *key);
}

int pool_save(const struct pool *pool)
{
	return write_json(pool->config, pool->path);
}

/* Returns the pool that has one of the disks or thin pools in the arguments, or NULL. */
struct pool *pool_of_arguments(const struct context *ctx, struct pools *pools)
{
	const json_t *disks;
	struct pool *pool;
	size_t i;
	int k;

	for (pool = pools->all; pool < pools_end(pools); pool++) {
		disks = json_object_get(pool->config, "disks");
		for (k = 0; pool->config && k < ctx->nargs; k++) {
			for (i = 0; word_at(disks, i); i++)
				if (same_device(word_at(disks, i), ctx->args[k]) ||
				    !strcmp(word_at(disks, i), ctx->args[k]))
					return pool;
			if (!strcmp(pool_name(pool), ctx->args[k]))
				return pool;
		}
	}
	return NULL;
}

static bool is_called(const struct pool *pool, const char *word)
{
	return pool->config &&
	       (!strcmp(pool_name(pool), word) || json_is(pool->config, "group", word) ||
		json_is(pool->config, "class", word));
}

/* Returns the pool that the option --pool or a disk in the arguments names. NULL after an error. */
struct pool *choose_pool(const struct context *ctx, struct pools *pools)
{
	struct pool *owner = pool_of_arguments(ctx, pools), *pool, *found = NULL;
	const char *word = option(ctx, "pool");
	json_t *names = kept(json_array());
	size_t count = 0;

	if (!word && (owner || pools->nr == 1))
		return owner ?: pools->all;
	for (pool = pools->all; pool < pools_end(pools); pool++) {
		json_array_extend(names, WORDS(pool->config ? pool_name(pool) : pool->path));
		if (word && is_called(pool, word) && !count++)
			found = pool;
	}
	if (count == 1 && (!owner || owner == found))
		return found;
	if (count == 1)
		refuse_with(EBUSY, "a disk belongs to the pool %s", pool_name(owner));
	else
		refuse_with(word && !count ? ENOENT : ENOTUNIQ, "give --pool with one of: %s",
			    join(names, ", "));
	return NULL;
}

/* Locks the pools, and loads the one of choose_pool(). That may have an error. */
int lock_chosen_pool(const struct context *ctx, struct pool *pool)
{
	const struct pool *chosen;
	struct pools pools;

	if (pool_lock())
		return EXIT_REFUSED;
	pools_load(&pools);
	chosen = choose_pool(ctx, &pools);
	if (!chosen)
		return EXIT_REFUSED;
	*pool = *chosen;
	return 0;
}

static struct pool *next_first(struct pools *pools)
{
	const char *class = default_class(pools->all->config);
	struct pool *pool, *next = NULL;

	for (pool = pools->all; pool < pools_end(pools); pool++)
		if (pool != pools->all && pool->config &&
		    (!next || (json_is(pool->config, "class", class) &&
			       !json_is(next->config, "class", class))))
			next = pool;
	return next;
}

/* Removes the files of a pool. If it was the first one, another one gets POOL_FILE. */
int forget_pool(struct pools *pools, const struct pool *pool)
{
	struct pool *next = strcmp(pool->path, POOL_FILE) ? NULL : next_first(pools);
	const char *path = next ? next->path : pool->path;

	unlink(pool_file_name(pool->config, "names"));
	if (pool == pools->all)
		unlink(pool_file_name(pool->config, "json"));
	if (next) {
		json_object_set_new(next->config, "first_id",
				    json_string(machine_pool_id(pool->config)));
		if (!json_is(next->config, "class", default_class(pool->config)))
			json_object_set_new(next->config, "default_class",
					    json_string(default_class(pool->config)));
		if (write_json(next->config, POOL_FILE))
			return EXIT_REFUSED;
	}
	if (unlink(path) || sync_folder(strcmp(path, POOL_FILE) ? POOLS_FOLDER : CONFIG_FOLDER))
		return refuse("can't remove %s: %s", path, strerror(errno));
	return 0;
}
