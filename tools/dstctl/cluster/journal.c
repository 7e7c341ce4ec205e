// SPDX-License-Identifier: GPL-2.0
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cluster/journal.h"
#include "pool/words.h"

#define MEMORY_FILE	LOCK_FOLDER "/healing.json"
#define UPKEEP_FILE	LOCK_FOLDER "/snapshots.json"
#define SCHEDULES_FILE	LOCK_FOLDER "/schedules.json"
#define EVENTS_FILE	LOCK_FOLDER "/moves.log"
#define MAX_EVENTS	(4 << 20)	/* bytes */

/* Returns a new object with all parts. */
json_t *memory_load(void)
{
	json_t *memory = json_pack("{s:{}, s:{}, s:{}}", "nodes", "volumes", "refusals");

	json_object_update_new(memory, load_json(MEMORY_FILE));
	return memory;
}

/* The caller has the lock for that file. */
static void store(const json_t *memory, const char *path)
{
	const char *new = textf("%s.new", path);

	if (!json_dump_file(memory, new, JSON_COMPACT))
		rename(new, path);
}

/* Without the file, a node waits for its delay once more. */
void memory_store(const json_t *memory)
{
	store(memory, MEMORY_FILE);
}

/* The next survey then gives that volume no node in that pool. */
void note_refusal(json_t *memory, const char *uuid, const char *pool)
{
	json_object_set_new(json_object_get(memory, "refusals"), textf("%s/%s", uuid, pool),
			    json_integer(now_ms()));
}

bool was_refused(const json_t *memory, const char *uuid, const char *pool)
{
	return json_object_get(json_object_get(memory, "refusals"), textf("%s/%s", uuid, pool));
}

/* Gives "healing" and "healing_waits" to each primary of the status that is not healthy. */
void add_healing(json_t *volumes)
{
	json_t *memory = memory_load(), *volume;
	size_t i;

	json_array_foreach(volumes, i, volume)
		if (health_of(volume) != HEALTHY && !json_is(volume, "state", "standby"))
			json_object_update(volume,
					   json_object_get(json_object_get(memory, "volumes"),
							   json_text(volume, "uuid")));
	json_decref(memory);
}

json_t *upkeep_load(void)
{
	return load_json(UPKEEP_FILE) ?: json_object();
}

void upkeep_store(const json_t *memory)
{
	store(memory, UPKEEP_FILE);
}

json_t *schedules_load(void)
{
	return load_json(SCHEDULES_FILE) ?: json_object();
}

void schedules_store(const json_t *memory)
{
	store(memory, SCHEDULES_FILE);
}

/* Gives each primary of the status the problems of its snapshots. */
void add_upkeep(json_t *volumes)
{
	json_t *memory = upkeep_load(), *all = json_object_get(memory, "volumes");
	json_t *schedules = schedules_load(), *volume;
	size_t i;

	json_array_foreach(volumes, i, volume) {
		if (json_is(volume, "state", "standby") || json_flag(volume, "raw"))
			continue;
		add_snapshot_problems(volume, json_object_get(all, json_text(volume, "uuid")));
		add_schedule_problem(volume, json_object_get(schedules, json_text(volume, "uuid")));
	}
	json_decref(schedules);
	json_decref(memory);
}

/* Gives a pool from pool_watch() the problems of its snapshots of deleted volumes. */
void add_upkeep_of_deleted(json_t *pool)
{
	json_t *memory = upkeep_load(), *found;
	const char *uuid;

	json_object_foreach(json_object_get(memory, "volumes"), uuid, found)
		if (json_flag(found, "deleted") &&
		    json_find(json_object_get(pool, "snapshots"), "uuid", uuid))
			add_snapshot_problems(pool, found);
	json_decref(memory);
}

/* Records an event, with the keys of those of the module. @node may be NULL. */
void log_move(const json_t *volume, const json_t *node, const char *state, const char *reason)
{
	struct timespec now;
	struct stat st;
	json_t *event;
	FILE *file;

	clock_gettime(CLOCK_REALTIME, &now);
	event = json_pack("{s:s, s:s, s:O?, s:s, s:s, s:o, s:o, s:s, s:s}", "kind", "move", "name",
			  json_text(volume, "name"), "node", json_object_get(node, "index"),
			  "old", "", "new", state, "reason", text_json(reason), "time_ns",
			  number_json((uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec),
			  "uuid", json_text(volume, "uuid"), "advice", "none");
	file = fopen(EVENTS_FILE, !stat(EVENTS_FILE, &st) && st.st_size > MAX_EVENTS ? "we" : "ae");
	if (file) {
		json_dumpf(event, file, JSON_COMPACT);
		fputc('\n', file);
		fclose(file);
	}
	json_decref(event);
}

/* Returns a new array of the events after @position, and advances that. -1 skips the old ones. */
json_t *read_moves(long *position)
{
	FILE *file = fopen(EVENTS_FILE, "re");
	json_t *events = json_array();
	long end = file && !fseek(file, 0, SEEK_END) ? ftell(file) : 0;
	char *line = NULL;
	size_t size = 0;
	ssize_t len;

	*position = *position < 0 ? end : *position > end ? 0 : *position;
	if (!file)
		return events;
	fseek(file, *position, SEEK_SET);
	while ((len = getline(&line, &size, file)) > 0 && line[len - 1] == '\n') {
		json_array_append_new(events, json_loads(line, 0, NULL));
		*position += len;
	}
	free(line);
	fclose(file);
	return events;
}
