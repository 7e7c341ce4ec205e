// SPDX-License-Identifier: GPL-2.0
/*
 * Resets the kernel's counter of snapshots at boot: see thin_counter(). "lvconvert --repair" lets
 * the script reset-counter write new metadata to LVM's spare, and then swaps both in one step.
 */
#include "pool/pool.h"

#define RESET_FROM	(THIN_LIMIT / 8)

/* Returns the name that LVM will give to the old metadata; NULL if an LV POOL_metaN exists. */
static const char *backup_lv(const struct pool *pool)
{
	struct pool group = { .config = pool->config };
	const json_t *rows = lvm_report(&group, "lv", "vg_name,lv_name"), *row;
	size_t i;

	json_array_foreach(rows, i, row)
		if (json_is(row, "vg_name", json_text(pool->config, "group")) &&
		    is_old_metadata(pool, row))
			return NULL;
	return rows ? textf("%s_meta0", pool_name(pool)) : NULL;
}

/**
 * reset_counter() - reset the counter if it is high, and no LV of the pool is active
 * @pool:	the pool, which is locked and active
 *
 * Return: an exit status. If only the reset fails, the pool is unchanged, and that is no error.
 */
int reset_counter(const struct pool *pool)
{
	const char *name = pool_name(pool), *backup;
	struct pool after = { .config = pool->config };

	if (json_find(pool->lvs, "lv_active_locally", "1") || thin_counter(pool) < RESET_FROM)
		return 0;
	warn("rewriting the metadata of the pool %s, to reset its snapshot counter", name);
	backup = backup_lv(pool);
	if (pool_expect_repair(pool) || lvm(pool, WORDS("lvchange", "-an", name)) ||
	    lvm(pool, WORDS("lvconvert", "--repair", name)))
		warn("warning: the snapshot counter was not reset");
	else if (!backup)
		warn("warning: old metadata is left as %s_meta*. 'lvremove' frees its room", name);
	else
		lvm(pool, WORDS("lvremove", "--yes", backup));
	if (pool_read(&after))
		pool_note_repair(&after);
	return pool_activate(pool);
}
