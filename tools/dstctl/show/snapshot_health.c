// SPDX-License-Identifier: GPL-2.0
/*
 * Says what is wrong with snapshots.
 */
#include <string.h>

#include "show/show.h"

#define MOST_NAMES	3
#define TIMER		"The timer, which has no ssh agent,"

/* Returns a text such as "v@a, v@b, v@c and 7 more". */
static const char *names_text(const json_t *names, const char *volume,
			      char buf[static MESSAGE_SIZE])
{
	size_t nr = json_array_size(names), len, i;

	for (*buf = '\0', i = 0; i < nr && i <= MOST_NAMES; i++) {
		len = strlen(buf);
		if (i == MOST_NAMES)
			snprintf(buf + len, MESSAGE_SIZE - len, " and %zu more", nr - i);
		else
			snprintf(buf + len, MESSAGE_SIZE - len, "%s%s%s%s", i ? ", " : "", volume,
				 *volume ? "@" : "", json_string_value(json_array_get(names, i)));
	}
	return buf;
}

static void degrade(json_t *entry, const char *key, size_t snapshots)
{
	json_object_set_new(entry, key, number_json(json_number(entry, key) + snapshots));
	if (!snapshots || health_of(entry) != HEALTHY)
		return;
	json_object_set_new(entry, "health", json_string("degraded"));
	json_object_set_new(entry, "summary", json_string("its snapshots have a problem"));
}

/* Gives the entry of a volume or a pool the problems in a result of assess_history(). */
void add_snapshot_problems(json_t *entry, const json_t *found)
{
	const json_t *lacking = json_object_get(found, "lacking");
	const json_t *parts = json_object_get(found, "parts");
	const json_t *differ = json_object_get(found, "differ");
	json_int_t survive = json_integer_value(json_object_get(found, "survive"));
	const char *volume = json_text(found, "name"), *why = json_text(found, "why");
	const char *unlisted = json_text(found, "unlisted"), *upgrade = json_text(found, "upgrade");
	json_t *problems = json_object_get(entry, "problems");
	char names[MESSAGE_SIZE];

	if (json_array_size(lacking) && *unlisted)
		add_problem(problems, "snapshot-lacks-copy", "snapshots may lack a copy: %s. %s %s",
			    names_text(lacking, volume, names), TIMER, unlisted);
	else if (json_array_size(lacking))
		add_problem(problems, "snapshot-lacks-copy", "snapshots lack a copy: %s. %s%s%s",
			    names_text(lacking, volume, names),
			    *upgrade ? upgrade : "DST makes it when a machine can take it",
			    *why ? ". The last attempt has failed: " : "", why);
	if (json_array_size(parts) && *unlisted)
		add_problem(problems, "snapshot-lacks-part", "snapshots may lack a part: %s. %s %s",
			    names_text(parts, volume, names), TIMER, unlisted);
	else if (json_array_size(parts) && survive >= 0)
		add_problem(problems, "snapshot-lacks-part",
			    "snapshots lack a part, and survive the failure of %jd more machine%s: %s. DST does not rebuild a lost part. Clone those that you need, and delete them",
			    (intmax_t)survive, survive == 1 ? "" : "s",
			    names_text(parts, volume, names));
	else if (json_array_size(parts))
		add_problem(problems, "snapshot-lacks-part",
			    "snapshots lack too many parts to be read: %s. Bring their machines back, or delete them",
			    names_text(parts, volume, names));
	if (json_array_size(differ))
		add_problem(problems, "snapshot-copies-differ",
			    "the copies of snapshots without checksums differ: %s. Open one on each machine, and check its data. 'dstctl copy remove' DESTROYS the wrong copy, and DST then rebuilds it",
			    names_text(differ, volume, names));
	degrade(entry, "snapshots_at_risk",
		json_array_size(lacking) + json_array_size(parts) + json_array_size(differ));
}

/* @job is the last one of the volume's schedule, or NULL. */
void add_schedule_problem(json_t *volume, const json_t *job)
{
	if (json_flag(job, "failed"))
		add_problem(json_object_get(volume, "problems"), "snapshot-schedule-failed",
			    "its scheduled snapshot has failed: %s. DST tries again each minute",
			    json_text(job, "error"));
	degrade(volume, "schedule_failed", json_flag(job, "failed"));
}

/* Gives a pool from pool_watch() a problem for its damaged snapshots. */
void add_damaged_snapshots(json_t *pool)
{
	json_t *names = json_array(), *lv;
	char text[MESSAGE_SIZE];
	size_t i;

	json_array_foreach(json_object_get(pool, "snapshots"), i, lv)
		if (*json_text(lv, "damaged") && !json_is(lv, "damaged", "no"))
			json_array_append_new(names, json_sprintf("%s@%s", json_text(lv, "volume"),
								  json_text(lv, "snapshot")));
	if (json_array_size(names))
		add_problem(json_object_get(pool, "problems"), "snapshot-damaged",
			    "snapshots are damaged here: %s. DST repairs them if another machine has those blocks. If this stays, clone those that you need, and delete them. A clone fails only for blocks that no machine has",
			    names_text(names, "", text));
	degrade(pool, "snapshots_at_risk", json_array_size(names));
	json_decref(names);
}
