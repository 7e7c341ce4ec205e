// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes CLUSTER_FILE. It has two objects: "machines" (hints.c) and "notes" (notes.c).
 * It is not in the pool, so that commands work while a disk of the pool is dead. Losing the file
 * loses no data.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "pool/cluster.h"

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

/* A file that is missing or damaged counts as empty. */
json_t *cluster_file_read(void)
{
	json_t *file = kept(json_pack("{s:{}, s:{}}", "machines", "notes"));

	cluster_file_merge(file, kept(json_load_file(CLUSTER_FILE, 0, NULL)));
	return file;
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
	json_t *file = cluster_file_read();
	const char *error = NULL;

	cluster_file_merge(file, changes);
	if (lock < 0 || !replace_file(file))
		error = textf("can't write " CLUSTER_FILE ": %s", strerror(errno));
	if (lock >= 0)
		close(lock);
	return error;
}
