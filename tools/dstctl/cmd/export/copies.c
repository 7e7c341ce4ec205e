// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out which exports of this machine are nodes, and the state of their copies. The target does
 * not know what it stores, so this reads the superblocks.
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

static enum copy_state state_of(const struct dstb_record *record, uint32_t i)
{
	if (dstb_record_is_witness(record, i))
		return COPY_WITNESS;
	if (dstb_record_in_sync(record, i))
		return COPY_IN_SYNC;
	return record->entries[i].flags & DST_DISK_NODE_SYNCING ? COPY_SYNCING : COPY_OUTDATED;
}

/* Returns true if this node has the only copy in sync of some data. Without a map: if it may. */
static bool is_last_copy(const struct disk_start *disk_start)
{
	const struct dstb_super *super = &disk_start->super;
	const struct dstb_record *record = &super->label.record;
	uint32_t missing = 1, i;

	if (state_of(record, super->index) != COPY_IN_SYNC)
		return false;
	if (disk_start->holdings.known)
		return disk_start->holdings.alone;
	for (i = 0; i < record->nr; i++)
		missing += !dstb_record_is_witness(record, i) && !dstb_record_in_sync(record, i);
	/* A pass may still have to make the copies that the policy wants. */
	return missing >= dstb_full_copies(&super->geo) || super->mode & DST_DISK_MOVING;
}

static void add_copy(json_t *export, const struct disk_start *disk_start)
{
	const struct dstb_super *super = &disk_start->super;
	const struct dstb_record *record = &super->label.record;
	char timeline[TIMELINE_SIZE];

	json_object_set_new(export, "volume", json_string(super->name));
	json_object_set_new(export, "volume_uuid", uuid_json(super->volume));
	json_object_set_new(export, "volume_clean", json_boolean(record->flags & DST_DISK_CLEAN));
	json_object_set_new(export, "node", number_json(dstb_super_number(super)));
	json_object_set_new(export, "node_uuid", uuid_json(super->node));
	json_object_set_new(export, "timeline", json_string(timeline_text(super, timeline)));
	json_object_set_new(export, "copy",
			    json_string(copy_state_name(state_of(record, super->index))));
	json_object_set_new(export, "async", json_boolean(disk_is_async(super)));
	json_object_set_new(export, "whole", json_boolean(!disk_why_inconsistent(super)));
	json_object_set_new(export, "rollback", number_json(super->settings.of[DST_SET_ROLLBACK]));
	json_object_set_new(export, "last_copy", json_boolean(is_last_copy(disk_start)));
	json_object_set_new(export, "data_shards", number_json(super->geo.data));
	json_object_set_new(export, "primary", json_string(super->primary_host));
}

static void add_newer(json_t *export, const struct dstb_super *head)
{
	struct dstb_newer_text text;

	json_object_set_new(export, "newer", json_sprintf("its disk is a node of volume %s, and %s",
							  head->name,
							  dstb_disk_newer_text(head, &text)));
}

/* @disk_start is NULL if the device has not answered. */
static void add_role(json_t *export, const struct disk_start *disk_start)
{
	const json_t *writer = json_find(json_object_get(export, "sessions"), "role", "writer");

	json_object_set_new(export, "answers", json_boolean(disk_start));
	if (disk_start && disk_start->is_newer)
		add_newer(export, &disk_start->super);
	else if (disk_start && !disk_start->is_node)
		return;
	else if (disk_start)
		add_copy(export, disk_start);
	json_object_set_new(export, "primary_connected", json_boolean(writer));
	json_object_set_new(export, "primary_peer", json_string(json_text(writer, "peer")));
}

/* Adds to each export of an array what its superblock says. Reads all of them at once. */
static json_t *add_copies(json_t *exports)
{
	size_t nr = json_array_size(exports), i;
	struct probe *probes = calloc(nr + 1, sizeof(*probes));
	const json_t *export;

	for (i = 0; probes && (export = json_array_get(exports, i)); i++) {
		if (is_served(export))
			served_disk_start_read(&probes[i], export);
		else
			disk_start_read(&probes[i], json_text(export, "device"));
		/* Collect the replies so far, so that few processes and pipes exist at once. */
		children_wait(0);
		children_thin_out();
	}
	for (i = 0; probes && i < nr; i++) {
		add_role(json_array_get(exports, i), disk_start_wait(&probes[i]));
		child_free(&probes[i].child);
	}
	free(probes);
	return exports;
}

/* Returns an array of all exports, or of the export @name. Returns NULL after an error. */
json_t *exports_with_copies(const struct context *ctx, const char *name)
{
	return add_copies(all_exports(ctx, name, false));
}

/*
 * Returns the exports for "dstctl status": all, or those that are nodes of @volume. Returns NULL
 * after an error.
 */
json_t *status_exports(const struct context *ctx, const char *volume)
{
	json_t *exports = add_copies(all_exports(ctx, NULL, true));
	size_t i = json_array_size(exports);

	while (volume && i--)
		if (!json_is(json_array_get(exports, i), "volume", volume))
			json_array_remove(exports, i);
	return exports;
}

/* Appends to the status of @volumes those of which this machine has only exports. */
void add_exported_volumes(json_t *volumes, const json_t *exports)
{
	json_t *export, *volume;
	const char *uuid;
	size_t i;

	for (i = 0; (export = json_array_get(exports, i)); i++) {
		uuid = json_text(export, "volume_uuid");
		if (!*uuid)
			continue;
		volume = json_find(volumes, "uuid", uuid);
		if (!volume) {
			volume = json_pack("{s:s, s:s, s:s, s:[], s:[], s:[]}", "name",
					   json_text(export, "volume"), "uuid", uuid, "state",
					   "exported", "nodes", "problems", "exports");
			json_array_append_new(volumes, volume);
		}
		if (volume && !json_object_get(volume, "exports"))
			json_object_set_new(volume, "exports", json_array());
		json_array_append(json_object_get(volume, "exports"), export);
	}
}

static int check_removal(const json_t *export, bool force)
{
	const char *name = json_text(export, "name"), *volume = json_text(export, "volume");
	bool last = json_flag(export, "last_copy"), used = json_flag(export, "primary_connected");
	const char *what = has_parity(export) ? "indispensable shards" : "the last copy in sync";
	bool newer = json_object_get(export, "newer");
	char primary[MESSAGE_SIZE];

	if (used && (newer || !json_flag(export, "answers")) && !force)
		return refuse("the disk of export %s %s, so %s. %s", name,
			      newer ? "needs a newer dstctl" : "does not answer",
			      "it may have the last copy in sync of a volume",
			      "--force goes on anyway");
	if (used && last && !force)
		return refuse("export %s has %s of volume %s, %s %s. %s. %s",
			      name, what, volume, "which runs on", primary_text(export, primary),
			      "Stop the volume, or wait until another copy is in sync",
			      "With --force, its requests wait until the export is back");
	if (used && last)
		warn("warning: export %s has %s of volume %s. Requests on %s %s", name, what,
		     volume, primary_text(export, primary), "wait until the export is back");
	/* For a suspended export, "export suspend" has warned already. */
	else if (last && !json_flag(export, "volume_clean") && !json_flag(export, "suspended"))
		warn("warning: export %s has %s of volume %s. %s", name, what, volume,
		     "No primary is connected, but one may be waiting for it");
	return 0;
}

/* Refuses to take the last copy of a running volume away, or warns. Returns an exit status. */
int check_last_copy(const struct context *ctx, const char *name)
{
	json_t *exports = exports_with_copies(ctx, name);
	int status = 0;

	/* If the export was not found, the caller reports the error. */
	if (json_array_size(exports))
		status = check_removal(json_array_get(exports, 0), option(ctx, "force"));
	json_decref(exports);
	return status;
}
