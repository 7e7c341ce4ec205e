// SPDX-License-Identifier: GPL-2.0
/*
 * Lets a mirror of local disks start at boot with half of them, but never with the older half.
 *
 * Half of the disks can't start without the other half, unless that is forced. So a disk whose last
 * record is a clean stop is current, unless a forced start has left it out. A file in
 * CURRENT_FOLDER lists the disks that this machine knows were not left out. Each forced start
 * removes the file first.
 *
 * After a crash, a disk can't tell whether the volume had gone on without it.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/config/config.h"
#include "show/votes.h"

static const char *note_path(const char *volume, char path[static PATH_MAX])
{
	snprintf(path, PATH_MAX, CURRENT_FOLDER "/%s.json", strchr(volume, '/') ? "" : volume);
	return path;
}

/* Adds the nodes that are in sync to a copy of a note. Returns NULL unless all are local. */
static json_t *current_nodes(const json_t *volume, json_t *before)
{
	json_t *uuids = json_is_object(before) ? json_copy(before) : json_object();
	bool local = json_number(volume, "copies") > 1;
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(volume, "nodes"), i, node) {
		local &= !*json_text(node, "where") || is_device_path(json_text(node, "where"));
		if (json_flag(node, "in_sync"))
			json_object_set_new(uuids, json_text(node, "uuid"), json_true());
	}
	if (local)
		return uuids;
	json_decref(uuids);
	return NULL;
}

/*
 * Writes the note of a running volume, or of all. Errors are ignored: without the note, a start
 * with half of the disks just needs the operator.
 */
void note_current_disks(const struct context *ctx, const char *name)
{
	json_t *volumes = running_status(ctx, name), *uuids, *before;
	struct file_error error;
	const json_t *volume;
	char path[PATH_MAX];
	size_t i;

	json_array_foreach(volumes, i, volume) {
		before = read_json(note_path(json_text(volume, "name"), path), &error);
		uuids = current_nodes(volume, before);
		if (uuids && !must_keep(&error) && !json_equal(uuids, before)) {
			mkdir(CONFIG_FOLDER, 0755);
			mkdir(CURRENT_FOLDER, 0755);
			json_dump_file(uuids, path, JSON_INDENT(2));
		}
		json_decref(before);
		json_decref(uuids);
	}
	json_decref(volumes);
}

/* Adds the disks that have got in sync since the note was written, before the volume stops. */
void refresh_current_disks(const struct context *ctx, const char *name)
{
	char path[PATH_MAX];

	if (path_exists(note_path(name, path)))
		note_current_disks(ctx, name);
}

/* Removes the note durably, before a forced start. Returns an exit status. */
int forget_current_disks(const char *volume)
{
	char path[PATH_MAX];

	if (!path_exists(note_path(volume, path)) ||
	    (!unlink(path) && !sync_folder(CURRENT_FOLDER)))
		return 0;
	return refuse("can't remove %s: %s. %s", path, strerror(errno),
		      "With it, an old disk could start the volume at boot. Make it writable");
}

static bool is_current(const struct dstb_super *super, const json_t *note)
{
	const struct dstb_record *record = &super->label.record;
	char uuid[37];
	u32 i;

	for (i = 0; i < record->nr; i++)
		if (super->nodes[i].location.transport || record->entries[i].votes != DST_DISK_VOTE)
			return false;
	uuid_text(super->nodes[super->index].uuid, uuid);
	if (!json_object_get(note, uuid) || !dstb_record_in_sync(record, super->index))
		return false;
	return record->flags & DST_DISK_CLEAN && !record->nr_before &&
	       super->label.promised == record->gen.term;
}

/*
 * Returns true if the disks of a scan are at least half of their volume, and have all its writes.
 * Some may take no writes, so the module checks that half of them are left.
 */
bool are_current_half(const char *volume, const struct scan *scan)
{
	char path[PATH_MAX];
	json_t *note = load_json(note_path(volume, path));
	bool current = scan->nr && are_enough_votes(scan->nr, newest_super(scan)->label.record.nr);
	size_t i;

	for (i = 0; current && i < scan->nr; i++)
		current = is_current(scan->found[i].super, note) &&
			  !strcmp(scan->found[i].super->name, volume);
	json_decref(note);
	return current;
}
