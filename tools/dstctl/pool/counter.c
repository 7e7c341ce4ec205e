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
	const json_t *rows = lvm_report(&group, "lv", "lv_full_name");
	const char *name;
	unsigned int i;
	size_t k;

	for (k = 0; k < json_array_size(rows); k++) {
		name = json_text(json_array_get(rows, k), "lv_full_name");
		if (sscanf(name, textf("%s_meta%%u", pool_name(pool)), &i) == 1)
			return NULL;
	}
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

	if (json_find(pool->lvs, "lv_active_locally", "1") || thin_counter(pool) < RESET_FROM)
		return 0;
	warn("rewriting the metadata of the pool %s, to reset its snapshot counter", name);
	backup = backup_lv(pool);
	if (lvm(pool, WORDS("lvchange", "-an", name)) ||
	    lvm(pool, WORDS("lvconvert", "--repair", name)))
		warn("warning: the snapshot counter was not reset");
	else if (!backup)
		warn("warning: old metadata is left as %s_meta*. 'lvremove' frees its room", name);
	else
		lvm(pool, WORDS("lvremove", "--yes", backup));
	return lvm(pool, WORDS("lvchange", "-ay", name));
}
