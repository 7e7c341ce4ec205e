// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes CLUSTER_FILE. It has two objects: "machines" (hints.c) and "notes" (notes.c).
 * It is not in the pool, so that commands work while a disk of the pool is dead. Losing the file
 * loses no data.
 *
 * The third part, "settings" (settings.c), is in SETTINGS_FILE, because DST 1.0 refuses it here.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "remote/remote.h"

#define KEEP_SECONDS	(30 * 86400)	/* of a setting that "expires" */
#define MAX_BYTES	(16 * MIB)	/* a restricted ssh key must not fill the file system */

/* Machines that can't reach each other may choose the same serial. @than may be NULL. */
bool is_later_setting(const json_t *entry, const json_t *than)
{
	char *ours, *theirs;
	bool later;

	if (!than || json_number(entry, "serial") != json_number(than, "serial"))
		return !than || json_number(entry, "serial") > json_number(than, "serial");
	if (json_equal(entry, than))
		return false;
	ours = json_dumps(entry, JSON_SORT_KEYS);
	theirs = json_dumps(than, JSON_SORT_KEYS);
	later = ours && theirs && strcmp(ours, theirs) > 0;
	free(ours);
	free(theirs);
	return later;
}

bool is_expired_setting(const json_t *entry)
{
	return json_flag(entry, "expires") &&
	       json_number(entry, "serial") + KEEP_SECONDS < (uint64_t)time(NULL);
}

/* Sets the entries that the parts of @changes have. An entry that is null is removed. */
void cluster_file_merge(json_t *file, json_t *changes)
{
	json_t *entries, *entry;
	const char *part, *id;

	json_object_foreach(file, part, entries) {
		json_object_foreach(json_object_get(changes, part), id, entry) {
			if (!strcmp(part, "settings") &&
			    !is_later_setting(entry, json_object_get(entries, id)))
				continue;
			/* The command may still use texts of the old entry. */
			kept(json_incref(json_object_get(entries, id)));
			if (json_is_object(entry))
				json_object_set_new(entries, id, json_deep_copy(entry));
			else
				json_object_del(entries, id);
		}
	}
}

/* Returns NULL, or what is wrong. A later release may add keys to an entry. */
static const char *check_entries(json_t *entries)
{
	static const struct key_type keys[] = {
		TEXT_KEY("name"), TEXT_KEY("host"), TEXT_KEY("listen"), TEXT_KEY("pool"),
		TEXT_KEY("id"), TEXT_KEY("kind"), TEXT_KEY("volume"), TEXT_KEY("uuid"),
		{ .name = "serial", .type = JSON_INTEGER, .is_long = true },
		ARRAY_KEY("pending", JSON_STRING), { 0 },
	};
	const char *id, *why = NULL;
	json_t *entry;

	json_object_foreach(entries, id, entry)
		why = why ?: check_known_keys(entry, keys);
	return why;
}

static const char *check_settings(json_t *entries)
{
	static const struct key_type keys[] = {
		{ .name = "serial", .type = JSON_INTEGER, .is_long = true }, FLAG_KEY("heal"),
		NUMBER_KEY("heal_after"), TEXT_KEY("zone"), FLAG_KEY("maintenance"),
		FLAG_KEY("evacuated"), NUMBER_KEY("hourly"), NUMBER_KEY("daily"),
		NUMBER_KEY("weekly"), NUMBER_KEY("monthly"), { 0 },
	};
	const char *id, *why = NULL;
	json_t *entry;

	json_object_foreach(entries, id, entry)
		why = why ?: check_known_keys(entry, keys);
	return why;
}

static const char *check_file(const json_t *file)
{
	static const struct key_type keys[] = {
		OBJECT_KEY("machines", JSON_OBJECT), OBJECT_KEY("notes", JSON_OBJECT),
		OBJECT_KEY("settings", JSON_OBJECT), { 0 },
	};

	return check_keys(file, keys) ?: check_entries(json_object_get(file, "machines")) ?:
	       check_entries(json_object_get(file, "notes")) ?:
	       check_settings(json_object_get(file, "settings"));
}

static void load_parts(json_t *file, const char *path, struct file_error *error)
{
	json_t *stored = read_json(path, error);
	const char *why = check_file(stored);

	if (why)
		file_fails(error, FILE_DAMAGED, "%s: %s", path, why);
	else
		json_object_update(file, stored);
	json_decref(stored);
}

/* Returns a new object with all parts. Those of a file with an error are empty. */
json_t *cluster_file_load(struct file_error *error)
{
	json_t *file = json_pack("{s:{}, s:{}, s:{}}", "machines", "notes", "settings");
	struct file_error second;

	load_parts(file, CLUSTER_FILE, error);
	load_parts(file, SETTINGS_FILE, &second);
	if (must_keep(&second) && !must_keep(error))
		*error = second;
	return file;
}

/* A damaged file counts as empty, so that commands go on. cluster_file_update() reports it. */
json_t *cluster_file_read(void)
{
	struct file_error error;

	return kept(cluster_file_load(&error));
}

/* Returns NULL, or the error. */
static const char *replace_file(const char *path, const json_t *file)
{
	if (json_dumpb(file, NULL, 0, JSON_INDENT(1)) > MAX_BYTES)
		return textf("can't write %s: %s", path, strerror(EFBIG));
	return replace_json(path, file);
}

static const char *replace_files(json_t *file, const json_t *changes)
{
	json_t *settings = kept(json_incref(json_object_get(file, "settings"))), *entry;
	const char *id;
	void *next;

	json_object_del(file, "settings");
	if (!json_object_get(changes, "settings"))
		return replace_file(CLUSTER_FILE, file);
	json_object_foreach_safe(settings, next, id, entry)
		if (is_expired_setting(entry))
			json_object_del(settings, id);
	return replace_file(SETTINGS_FILE, kept(json_pack("{s:O}", "settings", settings)));
}

/* Merges @changes of one part into its file, durably. Returns NULL, or the error. */
const char *cluster_file_update(json_t *changes)
{
	int lock = lock_file("cluster", true);
	struct file_error broken;
	const char *error;
	json_t *file;

	if (lock < 0)
		return textf("can't write " CLUSTER_FILE ": %s", strerror(errno));
	file = kept(cluster_file_load(&broken));
	cluster_file_merge(file, changes);
	if (must_keep(&broken))
		error = textf("%s. %s", broken.text, CLUSTER_FILE_ADVICE);
	else if (check_file(file))
		error = textf("the change of " CLUSTER_FILE " is not valid: %s", check_file(file));
	else
		error = replace_files(file, changes);
	close(lock);
	return error;
}
