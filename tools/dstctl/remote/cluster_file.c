// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes CLUSTER_FILE. It has two objects: "machines" (hints.c) and "notes" (notes.c).
 * It is not in the pool, so that commands work while a disk of the pool is dead. Losing the file
 * loses no data.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "remote/remote.h"

#define NEW_FILE	CLUSTER_FILE ".new"
#define MAX_BYTES	(16 * MIB)	/* a restricted ssh key must not fill the file system */

/* Sets the entries that the parts of @changes have. An entry that is null is removed. */
void cluster_file_merge(json_t *file, json_t *changes)
{
	json_t *entries, *entry;
	const char *part, *id;

	json_object_foreach(file, part, entries) {
		json_object_foreach(json_object_get(changes, part), id, entry) {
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

static const char *check_file(const json_t *file)
{
	static const struct key_type keys[] = {
		OBJECT_KEY("machines", JSON_OBJECT), OBJECT_KEY("notes", JSON_OBJECT), { 0 },
	};

	return check_keys(file, keys) ?: check_entries(json_object_get(file, "machines")) ?:
	       check_entries(json_object_get(file, "notes"));
}

/* Returns a new object with both parts. They are empty after an error. */
json_t *cluster_file_load(struct file_error *error)
{
	json_t *file = json_pack("{s:{}, s:{}}", "machines", "notes");
	json_t *stored = read_json(CLUSTER_FILE, error);
	const char *why = check_file(stored);

	if (why)
		file_fails(error, FILE_DAMAGED, CLUSTER_FILE ": %s", why);
	else
		json_object_update(file, stored);
	json_decref(stored);
	return file;
}

/* A damaged file counts as empty, so that commands go on. cluster_file_update() reports it. */
json_t *cluster_file_read(void)
{
	struct file_error error;

	return kept(cluster_file_load(&error));
}

static bool replace_file(const json_t *file)
{
	FILE *out;
	int err;

	errno = EFBIG;
	out = json_dumpb(file, NULL, 0, JSON_INDENT(1)) > MAX_BYTES ? NULL : fopen(NEW_FILE, "we");
	if (!out)
		return false;
	err = json_dumpf(file, out, JSON_INDENT(1)) || fflush(out) || fsync(fileno(out));
	return !fclose(out) && !err && !rename(NEW_FILE, CLUSTER_FILE) &&
	       !sync_folder(CONFIG_FOLDER);
}

/* Merges @changes into the file, durably. Returns NULL, or the error. */
const char *cluster_file_update(json_t *changes)
{
	int lock = lock_file("cluster", true);
	struct file_error broken;
	json_t *file = kept(cluster_file_load(&broken));
	const char *error = NULL;

	cluster_file_merge(file, changes);
	if (must_keep(&broken))
		error = textf("%s. %s", broken.text, CLUSTER_FILE_ADVICE);
	else if (check_file(file))
		error = textf("the change of " CLUSTER_FILE " is not valid: %s", check_file(file));
	else if (lock < 0 || !replace_file(file))
		error = textf("can't write " CLUSTER_FILE ": %s", strerror(errno));
	if (lock >= 0)
		close(lock);
	return error;
}
