// SPDX-License-Identifier: GPL-2.0
/*
 * Tells from the report of LVM whether "lvconvert --repair" has replaced the pool's metadata.
 *
 * A repair turns the group's spare into the metadata LV, under the old name and UUID. So a tag of
 * the thin pool remembers when both were made.
 */
#include <string.h>

#include "pool/pool.h"

#define TIMES_TAG	"dst.metadata="	/* with TIME-OF-METADATA+TIME-OF-SPARE */

/* Returns the tag with the times that the thin pool has, or NULL. */
const char *stored_times_tag(const struct pool *pool)
{
	return word_at(split(strstr(json_text(pool->thin, "lv_tags"), TIMES_TAG), ","), 0);
}

/* Returns true for the LV in which a repair has left the old metadata of the thin pool. */
bool is_old_metadata(const struct pool *pool, const json_t *row)
{
	const char *format = textf("%s_meta%%u", json_text(pool->config, "thin"));
	unsigned int number;

	return sscanf(json_text(row, "lv_name"), format, &number) == 1;
}

/* Sets @pool->times_tag and @pool->repaired from the @rows of its group, for pool_read(). */
void pool_find_repair(struct pool *pool, const json_t *rows)
{
	const char *name = textf("[%s_tmeta]", json_text(pool->config, "thin"));
	uintmax_t made = lvm_number(json_find(rows, "lv_name", name), "lv_time"), spare = 0;
	const char *stored = stored_times_tag(pool) ?: "";
	uintmax_t old_made, old_spare;
	bool has_old = false, alone = true;
	json_t *row;
	size_t i;

	json_array_foreach(rows, i, row) {
		if (strstr(json_text(row, "lv_name"), "_pmspare]"))
			spare = lvm_number(row, "lv_time");
		has_old |= is_old_metadata(pool, row);
		alone &= row == pool->thin || !strstr(json_text(row, "segtype"), "-pool");
	}
	pool->times_tag = textf(TIMES_TAG "%ju+%ju", made, spare);
	if (sscanf(stored, TIMES_TAG "%ju+%ju", &old_made, &old_spare) != 2)
		return;
	/* If both are from one second, only the spare shows it. All pools of a group share that. */
	pool->repaired = made != old_made ||
			 (made == old_spare && spare != old_spare && (alone || has_old));
}
