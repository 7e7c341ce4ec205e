// SPDX-License-Identifier: GPL-2.0
/*
 * Reuses the LV of an old automatic snapshot for the next one. LVM gives each new LV the highest
 * thin id plus 1, so 30 snapshots a minute would use up the ids in 388 days.
 *
 * Between its uses, the LV is the empty spare of its copy. Only its name says so, and the name
 * changes last when it is filled, and first when it is emptied.
 */
#include "pool/pool.h"

static const char *spare_name(const json_t *copy)
{
	return textf(SPARE_PREFIX "%s", json_text(copy, "name"));
}

static const char *spare_lv(const struct pool *pool, const json_t *copy)
{
	return textf("%s/%s", json_text(pool->config, "group"), spare_name(copy));
}

/* Returns what LVM reports about the spare of a copy, or NULL. */
const json_t *spare_of(const struct pool *pool, const json_t *copy)
{
	return json_find(pool->lvs, "lv_name", spare_name(copy));
}

/* Destroys an inactive snapshot, and keeps its LV as the spare. The copy must have none. */
int spare_make(const struct pool *pool, const json_t *copy, const json_t *snapshot)
{
	return lvm(pool, WORDS("lvrename", pool_lv(pool, json_text(snapshot, "name")),
			       spare_lv(pool, copy))) || thin_empty(pool, snapshot);
}

int spare_remove(const struct pool *pool, const json_t *copy)
{
	return spare_of(pool, copy) && lvm(pool, WORDS("lvremove", "--yes", spare_lv(pool, copy)));
}

/**
 * spare_fill() - turn the spare into a new snapshot of its copy
 * @pool:	the pool
 * @copy:	the copy, which has a spare of its size. The name of its volume is locked
 * @tags:	all tags of the snapshot
 *
 * Return: an exit status.
 */
int spare_fill(const struct pool *pool, const json_t *copy, json_t *tags)
{
	const json_t *spare = spare_of(pool, copy), *old = split(json_text(spare, "lv_tags"), ",");
	json_t *command = WORDS("lvchange", spare_lv(pool, copy));
	size_t i;

	json_array_extend(command, tag_options(NULL, tags));
	for (i = 0; word_at(old, i); i++)
		if (!has_word(command, word_at(old, i)))
			json_array_extend(command, WORDS("--deltag", word_at(old, i)));
	return lvm(pool, command) || thin_snapshot_into(pool, spare, copy) ||
	       lvm(pool, WORDS("lvrename", spare_lv(pool, copy),
			       pool_lv(pool, snapshot_name(tags))));
}
