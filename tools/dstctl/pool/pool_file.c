// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and checks the file that names a pool.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "pool/pool.h"

#define FILE_IS_EMPTY \
	"%s. Repeat 'dstctl pool create' with all disks and options of the pool. That keeps its data"
#define FILE_IS_DAMAGED \
	"%s. Correct the file. Or move it away, and repeat 'dstctl pool create' with all disks and options of the pool. That keeps its data"

/* Returns NULL, or what is wrong with the fields of the file. The pool itself may be intact. */
const char *pool_check_config(const struct pool *pool)
{
	static const struct key_type keys[] = {
		TEXT_KEY("id"), NEEDED_TEXT_KEY("group"), NEEDED_TEXT_KEY("thin"),
		ARRAY_KEY("disks", JSON_STRING), NEEDED_TEXT_KEY("listen"),
		ARRAY_KEY("allow", JSON_STRING), NEEDED_TEXT_KEY("key"), FLAG_KEY("tls"),
		NUMBER_KEY("overcommit"), FLAG_KEY("cleartext"), TEXT_KEY("class"),
		TEXT_KEY("first_id"), TEXT_KEY("default_class"), { 0 },
	};
	uint64_t overcommit = json_number(pool->config, "overcommit");
	const char *why = pool->config ? check_keys(pool->config, keys) : NULL;

	if (why)
		return textf("correct the file %s: %s", pool->path, why);
	if (json_object_get(pool->config, "overcommit") && (!overcommit || overcommit > 1000))
		return textf("correct the file %s: \"overcommit\" is not from 1 to 1000",
			     pool->path);
	return NULL;
}

/* Reads a file, and its pool. The disks may have other names now. Returns as pool_read(). */
bool pool_load(struct pool *pool, const char *path)
{
	struct file_error error;

	*pool = (struct pool){ .path = path, .config = kept(read_json(path, &error)) };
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

/* Replaces a file durably. The caller has a lock for it. Returns NULL, or the error. */
const char *replace_json(const char *path, const json_t *json)
{
	const char *new = textf("%s.new", path);
	FILE *out = fopen(new, "we");
	int err;

	err = !out || json_dumpf(json, out, JSON_INDENT(1)) || fflush(out) || fsync(fileno(out));
	if ((out && fclose(out)) || err || rename(new, path) ||
	    sync_folder(textf("%.*s", (int)(strrchr(path, '/') - path), path)))
		return textf("can't write %s: %s", path, strerror(errno));
	return NULL;
}
