// SPDX-License-Identifier: GPL-2.0
/*
 * Reads all pools of this machine. The LVs of a volume lie in one of them, so their names lead a
 * command to the right one.
 */
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

/* ---- what an unreadable pool has had ---- */

static void add_names(json_t *names, const json_t *lvs)
{
	const json_t *lv;
	size_t i;

	json_array_foreach(lvs, i, lv) {
		json_object_set(names, json_text(lv, "volume"), json_true());
		json_object_set(names, json_text(lv, "uuid"), json_true());
		json_object_set(names, copy_name(first_name(lv), json_text(lv, "uuid")),
				json_true());
	}
}

/* Without the list, a dead pool would keep each new volume off the other pools of its machine. */
static void note_names(const struct pool *pool)
{
	json_t *names = kept(json_object());
	const char *error;
	int lock;

	add_names(names, pool->copies);
	add_names(names, pool->snapshots);
	if (json_equal(names, kept(last_names(pool->config))))
		return;
	lock = lock_file("names", true);
	error = replace_json(pool_file_name(pool->config, "names"), names);
	if (error) {
		warn("warning: %s", error);
		unlink(pool_file_name(pool->config, "names"));
	}
	close(lock);
}

static bool may_have(const struct pool *pool, const char *word)
{
	const json_t *names = kept(last_names(pool->config));

	return !names || json_object_getn(names, word, strcspn(word, "+"));
}

/* ---- finding a pool ---- */

/* Reads all pools. There is always one entry. Without a pool, its error says so. */
void pools_load(struct pools *pools)
{
	const json_t *paths = kept(pool_paths());

	pools->nr = 0;
	do {
		if (pool_load(&pools->all[pools->nr], word_at(paths, pools->nr) ?: POOL_FILE) &&
		    word_at(paths, 1))
			note_names(&pools->all[pools->nr]);
	} while (word_at(paths, ++pools->nr));
}

static bool lists(const json_t *lvs, const char *word)
{
	return json_find(lvs, "name", word) || json_find(lvs, "volume", word) ||
	       json_find(lvs, "uuid", word);
}

/* Returns the pool with a copy, a snapshot, or a volume of this name or uuid; or NULL. */
struct pool *pool_with(struct pools *pools, const char *word)
{
	struct pool *pool, *unreadable = NULL, *snapshots = NULL;

	for (pool = pools->all; pool < pools_end(pools); pool++) {
		if (!pool->error && (lists(pool->copies, word) ||
				     json_find(pool->replicas, "name", word)))
			return pool;
		if (!pool->error && (lists(pool->snapshots, word) || lists(pool->replicas, word)))
			snapshots = snapshots ?: pool;
		if (pool->error && may_have(pool, word))
			unreadable = unreadable ?: pool;
	}
	return snapshots && strchr(word, '+') ? snapshots : unreadable ?: snapshots;
}

/* Returns the first pool that can be read. If there is none, returns the first one. */
struct pool *any_pool(struct pools *pools)
{
	struct pool *pool;

	for (pool = pools->all; pool < pools_end(pools); pool++)
		if (!pool->error)
			return pool;
	return pools->all;
}

/* Returns the pool with this name GROUP/THIN-POOL, or NULL. */
struct pool *pool_named(struct pools *pools, const char *name)
{
	struct pool *pool;

	for (pool = pools->all; pool < pools_end(pools); pool++)
		if (pool->config && !strcmp(pool_name(pool), name))
			return pool;
	return NULL;
}

/* Returns pool_json() of each pool that can be read. */
json_t *pools_json(struct pools *pools)
{
	json_t *all = kept(json_array());
	struct pool *pool;

	for (pool = pools->all; pool < pools_end(pools); pool++)
		if (!pool->error)
			json_array_append(all, pool_json(pool));
	return all;
}

/* Returns the copies, or else the @snapshots, of all pools that can be read. */
json_t *lvs_of_pools(struct pools *pools, bool snapshots)
{
	json_t *all = kept(json_array());
	struct pool *pool;

	for (pool = pools->all; pool < pools_end(pools); pool++)
		if (!pool->error)
			json_array_extend(all, snapshots ? pool->snapshots : pool->copies);
	return all;
}

/* Reads the copies of all pools. */
json_t *all_copies(void)
{
	struct pools pools;

	pools_load(&pools);
	return lvs_of_pools(&pools, false);
}

/* Loads the pool that has @word, as in pool_with(), or else any pool. Returns as pool_read(). */
bool pool_find(struct pool *pool, const char *word)
{
	struct pools pools;

	pools_load(&pools);
	*pool = *(pool_with(&pools, word) ?: any_pool(&pools));
	return !pool->error;
}

/* Returns the file of the pool in which a copy is active, or NULL. This runs no LVM. */
json_t *config_with_copy(const char *copy)
{
	const json_t *paths = kept(pool_paths());
	struct pool pool;
	size_t i;

	for (i = 0; word_at(paths, i); i++) {
		pool.config = kept(load_json(word_at(paths, i)));
		if (!word_at(paths, 1) || path_exists(textf("/dev/%s", pool_lv(&pool, copy))))
			return pool.config;
	}
	return NULL;
}

/* ---- changing a pool ---- */

/* Refuses a pool that can't be used, and completes what a repair has left. The pools are locked. */
int pool_prepare(struct pool *pool)
{
	if (pool->error)
		return refuse("%s", pool->error);
	return pool->repaired && pool_note_repair(pool);
}

/* Locks the pools, and then is like pool_find(), for a command that changes something. */
int pool_open(struct pool *pool, const char *word)
{
	if (pool_lock())
		return EXIT_REFUSED;
	pool_find(pool, word);
	return pool_prepare(pool);
}

/* Locks the pools, and reads one of them again. */
int pool_reopen(struct pool *pool)
{
	if (pool_lock())
		return EXIT_REFUSED;
	pool_load(pool, pool->path);
	return pool_prepare(pool);
}
