// SPDX-License-Identifier: GPL-2.0
/*
 * A note is work that some pools still have to do, such as a deletion that they have missed. Each
 * machine that a command reaches keeps the note, until no pool is "pending" any more. A note has
 * an "id", a "kind", the name and the "uuid" of its "volume", and a "serial" that orders all notes.
 *
 * A machine that was away can bring a finished note back. So each note must be idempotent.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "remote/remote.h"

static json_t *pending_in(const json_t *note)
{
	return json_object_get(note, "pending");
}

/* Returns true if the pool with this id is pending. */
bool note_is_for(const json_t *note, const char *pool)
{
	return has_word(pending_in(note), pool);
}

void note_add_pool(json_t *note, const char *pool)
{
	if (*pool && !note_is_for(note, pool))
		json_array_extend(pending_in(note), WORDS(pool));
}

void note_drop_pool(json_t *note, const char *pool)
{
	size_t i = json_array_size(pending_in(note));

	while (i--)
		if (!strcmp(word_at(pending_in(note), i) ?: pool, pool))
			json_array_remove(pending_in(note), i);
}

static void insert_by_serial(json_t *notes, json_t *note)
{
	size_t i = json_array_size(notes);

	while (i && json_number(json_array_get(notes, i - 1), "serial") >
		    json_number(note, "serial"))
		i--;
	json_array_insert(notes, i, note);
}

/* A pool is done if any machine knows that. */
static void merge(struct cluster *cluster, json_t *note, const json_t *other)
{
	const json_t *pools = kept(json_copy(pending_in(note)));
	const char *pool;
	size_t i;

	for (i = 0; (pool = word_at(pools, i)); i++)
		if (!note_is_for(other, pool) || pool_is_gone(cluster, pool))
			note_drop_pool(note, pool);
}

/* Returns copies of the notes of all reached machines, the oldest first. */
json_t *cluster_notes(struct cluster *cluster)
{
	json_t *notes = kept(json_array()), *by_id = kept(json_object()), *note;
	const struct machine *m;
	const char *id;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		json_object_foreach(json_object_get(m->file, "notes"), id, note) {
			if (!json_object_get(by_id, id)) {
				json_object_set_new(by_id, id, json_deep_copy(note));
				insert_by_serial(notes, json_object_get(by_id, id));
			}
			merge(cluster, json_object_get(by_id, id), note);
		}
	}
	return notes;
}

/* Returns a note for no pool yet. Its serial is the time in seconds, or follows the last note. */
json_t *note_new(struct cluster *cluster, const char *kind, const char *volume, const char *uuid)
{
	const json_t *notes = cluster_notes(cluster);
	uint64_t last = json_number(json_array_get(notes, json_array_size(notes) - 1), "serial");
	uint64_t now = (uint64_t)time(NULL);

	return kept(json_pack("{s:s, s:s, s:s, s:s, s:o, s:[]}",
			      "id", textf("%08x%08x", arc4random(), arc4random()), "kind", kind,
			      "volume", volume, "uuid", uuid,
			      "serial", number_json(now > last ? now : last + 1), "pending"));
}

/* Stores a note on each reached machine, or removes it if it is done. One machine is enough. */
int note_store(struct cluster *cluster, json_t *note)
{
	json_t *changes = kept(json_pack("{s:O?}", json_text(note, "id"),
					 json_array_size(pending_in(note)) ? note : NULL));
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		machine_store(m, "notes", changes);
	return cluster_wait_for_any(cluster);
}
