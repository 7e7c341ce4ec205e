// SPDX-License-Identifier: GPL-2.0
/*
 * The files of the pools. POOL_FILE names the first pool, and POOLS_FOLDER has a file for each
 * other one.
 */
#include <glob.h>
#include <string.h>

#include "pool/pool.h"

static void own_path(const json_t *config, const char *suffix, char path[static PATH_MAX])
{
	snprintf(path, PATH_MAX, POOLS_FOLDER "/%s+%s.%s", json_text(config, "group"),
		 json_text(config, "thin"), suffix);
}

/* Returns the path of a file in POOLS_FOLDER that belongs to a pool. */
const char *pool_file_name(const json_t *config, const char *suffix)
{
	char path[PATH_MAX];

	own_path(config, suffix, path);
	return textf("%s", path);
}

/* Returns a new array with the file of each pool, first POOL_FILE. This keeps no memory. */
json_t *pool_paths(void)
{
	json_t *paths = json_array(), *first;
	char former[PATH_MAX];
	glob_t found;
	size_t i;

	if (path_exists(POOL_FILE))
		json_array_append_new(paths, json_string(POOL_FILE));
	if (glob(POOLS_FOLDER "/*.json", 0, NULL, &found))
		return paths;
	/* A pool that has become the first one may still have its former file. */
	first = load_json(POOL_FILE);
	own_path(first, "json", former);
	json_decref(first);
	for (i = 0; i < found.gl_pathc && json_array_size(paths) < MAX_POOLS; i++)
		if (strcmp(found.gl_pathv[i], former))
			json_array_append_new(paths, text_json(found.gl_pathv[i]));
	globfree(&found);
	return paths;
}

/* Other machines know this one by the id of its first pool, even after that was removed. */
const char *machine_pool_id(const json_t *first)
{
	return json_text(first, *json_text(first, "first_id") ? "first_id" : "id");
}

/* Returns the name for a lock of which each pool has its own. */
const char *pool_lock_name(const struct pool *pool, const char *name)
{
	return textf("%s.%s+%s", name, json_text(pool->config, "group"),
		     json_text(pool->config, "thin"));
}

/* Returns a new object with a key for each name that the pool had when it was last read. */
json_t *last_names(const json_t *config)
{
	char path[PATH_MAX];

	own_path(config, "names", path);
	return load_json(path);
}
