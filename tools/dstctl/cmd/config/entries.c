// SPDX-License-Identifier: GPL-2.0
/*
 * Matches two lists of policies, exports or volumes, without a search through one list for each
 * entry of the other.
 */
#include "cmd/config/config.h"

static void add_key(json_t *index, const char *key, json_t *entry)
{
	if (*json_text(entry, key) && !find_entry(index, key, entry))
		json_object_set(json_object_get(index, key), json_text(entry, key), entry);
}

/* Of several entries with one name or uuid, the first one counts. */
void index_entry(json_t *index, json_t *entry)
{
	add_key(index, "name", entry);
	add_key(index, "uuid", entry);
}

/* Returns a new index of the objects in @array, by their "name" and by their "uuid". */
json_t *index_entries(const json_t *array)
{
	json_t *index = json_pack("{s:{}, s:{}}", "name", "uuid"), *entry;
	size_t i;

	json_array_foreach(array, i, entry)
		index_entry(index, entry);
	return index;
}

/* Returns the entry that has the same @key as @other, or NULL. @key is "name" or "uuid". */
const json_t *find_entry(const json_t *index, const char *key, const json_t *other)
{
	return json_object_get(json_object_get(index, key), json_text(other, key));
}

/* Also matches by uuid, because a volume may have been renamed. */
bool has_entry(const json_t *index, const json_t *other)
{
	return find_entry(index, "name", other) || find_entry(index, "uuid", other);
}
