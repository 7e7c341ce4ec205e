// SPDX-License-Identifier: GPL-2.0
/*
 * Tells from the report of LVM whether "lvconvert --repair" has replaced the pool's metadata.
 *
 * A repair turns the group's spare into the metadata LV, under the old name and UUID. So a tag of
 * the thin pool remembers when both were made, and where the spare begins.
 */
#include <inttypes.h>
#include <string.h>

#include "pool/pool.h"

#define TIMES_TAG	"dst.metadata="	/* with TIME-OF-METADATA+TIME-OF-SPARE+EXTENT-OF-SPARE */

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

/* Returns the extent of its disk at which an LV begins. LVM reports that as in /dev/sdb(12). */
static uintmax_t first_extent(const json_t *row)
{
	const char *place = strchr(json_text(row, "devices"), '(');

	return place ? strtoumax(place + 1, NULL, 10) : 0;
}

/* Sets @pool->times_tag and @pool->repaired from the @rows of its group, for pool_read(). */
void pool_find_repair(struct pool *pool, const json_t *rows)
{
	const char *name = textf("[%s_tmeta]", json_text(pool->config, "thin"));
	const json_t *metadata = json_find(rows, "lv_name", name), *spare = NULL;
	uintmax_t made = lvm_number(metadata, "lv_time"), old_made, old_spare, old_extent;
	const char *stored = stored_times_tag(pool) ?: "";
	bool has_old = false;
	json_t *row;
	size_t i;

	json_array_foreach(rows, i, row) {
		if (!spare && strstr(json_text(row, "lv_name"), "_pmspare]"))
			spare = row;
		has_old |= is_old_metadata(pool, row);
	}
	pool->times_tag = textf(TIMES_TAG "%ju+%ju+%ju", made,
				(uintmax_t)lvm_number(spare, "lv_time"), first_extent(spare));
	if (sscanf(stored, TIMES_TAG "%ju+%ju+%ju", &old_made, &old_spare, &old_extent) != 3)
		return;
	/*
	 * If both are from one second, the spare must be gone. But it may only have been removed,
	 * or have repaired another pool of the group.
	 */
	pool->repaired = made != old_made ||
			 (made == old_spare && lvm_number(spare, "lv_time") != old_spare &&
			  (has_old || first_extent(metadata) == old_extent));
}
