// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and checks POOL_FILE, which names the pool of this machine.
 */
#include <unistd.h>

#include "pool/pool.h"

/* Returns NULL, or what is wrong with the fields of POOL_FILE. The pool itself may be intact. */
const char *pool_check_config(const struct pool *pool)
{
	json_error_t error;

	if (!pool->config || !json_unpack_ex(pool->config, &error, JSON_VALIDATE_ONLY | JSON_STRICT,
					     "{s?s, s?s, s?o, s?s, s?o, s?s, s?b, s?o, s?s}",
					     "group", "thin", "disks", "listen", "allow", "key",
					     "tls", "overcommit", "id"))
		return NULL;
	return textf("%s has an unknown key, or a wrong type (%s). Correct it, or upgrade DST",
		     POOL_FILE, error.text);
}

/* Reads POOL_FILE, and the pool. Its disks may have other names now. Returns as pool_read(). */
bool pool_load(struct pool *pool)
{
	json_error_t error;

	*pool = (struct pool){ .config = kept(json_load_file(POOL_FILE, 0, &error)) };
	if (!path_exists(POOL_FILE))
		pool->error = "there is no pool. 'dstctl pool create' makes one";
	else if (!pool->config)
		pool->error = textf("can't read %s: %s", POOL_FILE, error.text);
	else if (pool_check_config(pool))
		pool->error = pool_check_config(pool);
	else if (geteuid())
		pool->error = "only root can read the pool";
	else
		pool->error = why_pool_hangs(pool);
	return !pool->error && (pool_read(pool) || (lvm_find_disks(pool) && pool_read(pool)));
}

/* Locks and loads the pool, for a command that changes it. */
int pool_open(struct pool *pool)
{
	if (pool_lock())
		return EXIT_REFUSED;
	return pool_load(pool) ? 0 : refuse("%s", pool->error);
}
