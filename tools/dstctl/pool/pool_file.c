// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and checks POOL_FILE, which names the pool of this machine.
 */
#include <unistd.h>

#include "pool/pool.h"

#define FILE_IS_EMPTY \
	"%s. Repeat 'dstctl pool create' with all disks and options of the pool. That keeps its data"
#define FILE_IS_DAMAGED \
	"%s. Correct the file. Or move it away, and repeat 'dstctl pool create' with all disks and options of the pool. That keeps its data"

/* Returns NULL, or what is wrong with the fields of POOL_FILE. The pool itself may be intact. */
const char *pool_check_config(const struct pool *pool)
{
	static const struct key_type keys[] = {
		TEXT_KEY("id"), NEEDED_TEXT_KEY("group"), NEEDED_TEXT_KEY("thin"),
		ARRAY_KEY("disks", JSON_STRING), NEEDED_TEXT_KEY("listen"),
		ARRAY_KEY("allow", JSON_STRING), NEEDED_TEXT_KEY("key"), FLAG_KEY("tls"),
		NUMBER_KEY("overcommit"), FLAG_KEY("cleartext"), { 0 },
	};
	uint64_t overcommit = json_number(pool->config, "overcommit");
	const char *why = pool->config ? check_keys(pool->config, keys) : NULL;

	if (why)
		return textf("correct the file %s: %s", POOL_FILE, why);
	if (json_object_get(pool->config, "overcommit") && (!overcommit || overcommit > 1000))
		return "correct the file " POOL_FILE ": \"overcommit\" is not from 1 to 1000";
	return NULL;
}

/* Reads POOL_FILE, and the pool. Its disks may have other names now. Returns as pool_read(). */
bool pool_load(struct pool *pool)
{
	struct file_error error;

	*pool = (struct pool){ .config = kept(read_json(POOL_FILE, &error)) };
	if (error.fault == FILE_MISSING)
		pool->error = "there is no pool. 'dstctl pool create' makes one";
	else if (error.fault == FILE_EMPTY)
		pool->error = textf(FILE_IS_EMPTY, error.text);
	else if (error.fault == FILE_DAMAGED)
		pool->error = textf(FILE_IS_DAMAGED, error.text);
	else if (error.fault)
		pool->error = textf("%s", error.text);
	else if (pool_check_config(pool))
		pool->error = pool_check_config(pool);
	else if (geteuid())
		pool->error = "only root can read the pool";
	else
		pool->error = why_pool_hangs(pool);
	if (pool->error)
		return false;
	if (pool_read(pool) || (lvm_find_disks(pool) && pool_read(pool)))
		return true;
	pool->error = fence_if_overwritten(pool) ?: pool->error;
	return false;
}

/* Locks and loads the pool, for a command that changes it. */
int pool_open(struct pool *pool)
{
	if (pool_lock())
		return EXIT_REFUSED;
	if (!pool_load(pool))
		return refuse("%s", pool->error);
	return pool->repaired && pool_note_repair(pool);
}
