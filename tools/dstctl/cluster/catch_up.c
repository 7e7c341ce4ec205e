// SPDX-License-Identifier: GPL-2.0
/*
 * Applies notes (remote/notes.c) to the pools that can be reached. A copy or snapshot is deleted
 * only if a note says so, never just because other machines lack it.
 */
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster/catch_up.h"

#define JOIN_TRIES	8
#define RETRY_SECONDS	3

/**
 * struct work - a note that is being applied
 * @cluster:	has the views of its volume
 * @note:	the note
 * @uuid:	of the volume
 * @primary:	of the volume, or NULL
 * @volume:	its status there, or NULL
 */
struct work {
	struct cluster *cluster;
	json_t *note;
	const char *uuid;
	struct machine *primary;
	const json_t *volume;
};

static void find_primary(struct work *w)
{
	w->primary = cluster_primary(w->cluster, w->uuid);
	w->volume = w->primary ? machine_volume(w->primary, w->uuid) : NULL;
}

static const json_t *node_of(const struct work *w, const struct machine *machine)
{
	return machine_node(machine, w->volume, machine == w->primary);
}

static bool is_due(const struct work *w, const struct machine *machine)
{
	return note_is_for(w->note, machine->pool) && !machine->away &&
	       json_object_get(machine->view, "pool");
}

/* From here on, a function that runs commands on machines returns true on success. */
static bool run(const struct work *w, struct machine *machine, json_t *command)
{
	return !machine_run(w->cluster, machine, command);
}

static bool stop_volume(const struct work *w, struct machine *machine)
{
	const json_t *volume = machine_volume(machine, w->uuid);

	return !volume || run(w, machine, WORDS("volume", "stop", json_text(volume, "name")));
}

static bool set_tag(const struct work *w, struct machine *machine, const json_t *lv,
		    const char *tag)
{
	return run(w, machine, WORDS("copy", "set", json_text(lv, "name"), "--tag", tag));
}

static bool remove_lv(const struct work *w, struct machine *machine, const json_t *lv)
{
	return run(w, machine,
		   WORDS("copy", "remove", json_text(lv, "name"), "--accept-data-loss"));
}

/* ---- snapshots ---- */

/* Ignores a snapshot newer than the note: a repeated rollback reuses the same snapshot id. */
static const json_t *snapshot_of(const json_t *note, const struct machine *machine)
{
	const json_t *snapshot = json_find(json_object_get(machine->view, "snapshots"), "name",
					   json_text(note, "snapshot"));

	return lvm_number(snapshot, "time") > lvm_number(note, "time") ? NULL : snapshot;
}

static bool delete_snapshot(struct work *w, struct machine *machine)
{
	const json_t *snapshot = snapshot_of(w->note, machine);

	return !snapshot || remove_lv(w, machine, snapshot);
}

static bool rename_snapshot(struct work *w, struct machine *machine)
{
	const json_t *snapshot = snapshot_of(w->note, machine);
	uintmax_t serial = json_number(w->note, "serial");

	if (!snapshot || lvm_number(snapshot, SNAPSHOT_SERIAL) >= serial)
		return true;
	return run(w, machine, WORDS("copy", "set", json_text(snapshot, "name"),
				     textf("--tag=snapshot=%s", json_text(w->note, "name")),
				     textf("--tag=" SNAPSHOT_SERIAL "=%ju", serial)));
}

/* ---- copies ---- */

/* Each start of a volume has a new term, and each forced start a new timeline. */
static bool has_unseen_writes(const json_t *superblock, const json_t *seen)
{
	return superblock && (json_number(superblock, "term") > json_number(seen, "term") ||
			      !json_is(superblock, "timeline", json_text(seen, "timeline")));
}

/*
 * If any copy may have writes that the delete did not see, all copies stay, and are only tagged:
 * the volume needs their votes to start.
 */
static bool delete_volume(struct work *w, struct machine *machine)
{
	const json_t *copy = machine_copy(machine, w->uuid);
	const struct machine *m;

	if (copy && !superblock_of(copy) && !json_flag(copy, "blank"))
		return false;
	for (m = w->cluster->all; m < cluster_end(w->cluster); m++)
		if (has_unseen_writes(superblock_of(machine_copy(m, w->uuid)), w->note))
			return !copy || set_tag(w, machine, copy, "deleted=elsewhere");
	if (!stop_volume(w, machine))
		return false;
	return !copy ||
	       (set_tag(w, machine, copy, "state=deleting") && remove_lv(w, machine, copy));
}

static bool needs_old_copies(const json_t *volume)
{
	return !volume || health_of(volume) == DOWN || is_moving(volume) ||
	       json_find(json_object_get(volume, "nodes"), "state", "syncing") ||
	       json_number(volume, "unreadable") || json_number(volume, "lost_extents");
}

/* Returns the superblock of a node that is in sync, or NULL. */
static const json_t *current_superblock(const struct work *w)
{
	const json_t *found = NULL;
	const struct machine *m;

	for (m = w->cluster->all; !found && m < cluster_end(w->cluster); m++)
		if (json_is(node_of(w, m), "state", "in-sync"))
			found = superblock_of(machine_copy(m, w->uuid));
	return found;
}

/*
 * Prepares a machine for the removal of its former copy. Returns false if the copy must stay. A
 * standby is stopped unless its device is open, or acquired for a guest. The primary of a shared
 * volume still needs the export for its standbys, unless it has acquired the volume. Without
 * failover, the primary saves the volume, because no other machine starts it at boot.
 */
static bool release_copy(const struct work *w, struct machine *machine)
{
	if (machine != w->primary)
		return json_number(machine_volume(machine, w->uuid), "open") ||
		       json_number(machine_volume(machine, w->uuid), "ticket") ||
		       stop_volume(w, machine);
	if (json_number(w->volume, "failover_ms"))
		return !json_flag(w->volume, "shared") || json_number(w->volume, "ticket");
	return run(w, machine, WORDS("volume", "save", json_text(w->volume, "name")));
}

static bool remove_former_copy(struct work *w, struct machine *machine)
{
	const json_t *copy = machine_copy(machine, w->uuid), *node = node_of(w, machine);

	if (!copy)
		return true;
	if (node)
		return !json_flag(node, "leaving") && !is_moving(w->volume);
	if (w->volume && json_flag(copy, "blank") && json_is(copy, "state", "new"))
		return remove_lv(w, machine, copy);
	if (needs_old_copies(w->volume) || !current_superblock(w) ||
	    (!superblock_of(copy) && !json_flag(copy, "blank")))
		return false;
	if (has_unseen_writes(superblock_of(copy), current_superblock(w)))
		return true;
	return release_copy(w, machine) && remove_lv(w, machine, copy);
}

/* ---- the name of a volume ---- */

/* Returns the highest @tag among the copies and snapshots in the view of a machine. */
static uint64_t last_serial(const struct machine *machine, const char *tag)
{
	json_t *lvs = kept(json_array()), *lv;
	uint64_t last = 0;
	size_t i;

	json_array_extend(lvs, json_object_get(machine->view, "copies"));
	json_array_extend(lvs, json_object_get(machine->view, "snapshots"));
	json_array_foreach(lvs, i, lv)
		if (lvm_number(lv, tag) > last)
			last = lvm_number(lv, tag);
	return last;
}

static bool has_later_name(const struct work *w, const struct machine *machine)
{
	return last_serial(machine, VOLUME_SERIAL) > json_number(w->note, "serial");
}

/* The module can't rename a running volume that has failover. */
static bool must_restart(const struct work *w, const struct machine *machine)
{
	const json_t *volume = machine_volume(machine, w->uuid);

	return json_number(volume, "failover_ms") && !has_later_name(w, machine) &&
	       !json_is(volume, "name", json_text(w->note, "volume"));
}

/* Stops the standbys before a rename, or one would take over under the old name. */
static bool stop_standbys(struct work *w)
{
	struct machine *m;

	for (m = w->cluster->all; m < cluster_end(w->cluster); m++)
		if (m != w->primary && is_due(w, m) && must_restart(w, m) && !stop_volume(w, m))
			return false;
	return true;
}

static bool rename_volume(struct work *w, struct machine *machine)
{
	bool restarts = machine == w->primary && must_restart(w, machine);
	const json_t *copy = machine_copy(machine, w->uuid);
	const char *name = json_text(w->note, "volume");
	uintmax_t serial = json_number(w->note, "serial");

	if (has_later_name(w, machine))
		return true;
	/* A ready copy without an export: the machine is booting, and may use the old name. */
	if (json_is(copy, "state", "ready") && !json_object_get(copy, "export"))
		return false;
	if ((restarts && !stop_volume(w, machine)) ||
	    !run(w, machine, WORDS("copy", "rename", "--uuid", w->uuid,
				   textf("--serial=%ju", serial), name)))
		return false;
	if (json_flag(superblock_of(copy), "failover") &&
	    !run(w, machine, WORDS("copy", "start", json_text(copy, "name"))))
		return false;
	return !restarts || run(w, machine, WORDS("volume", "promote", name));
}

/* ---- addresses and sizes ---- */

static const char *address_of(const struct machine *machine, const json_t *copy)
{
	return copy_address(json_object_get(machine->view, "pool"), json_text(copy, "name"),
			    json_text(copy, "key"));
}

/*
 * Returns true if the superblock has an old address of the pool. A remote primary that is connected
 * may use another address on purpose, for example through NAT.
 */
static bool has_moved(const struct work *w, const struct machine *machine)
{
	const json_t *copy = machine_copy(machine, w->uuid);

	return has_other_address(copy, machine->listen) &&
	       (machine == w->primary ||
		!json_flag(json_object_get(copy, "export"), "primary_connected"));
}

/* Starts the volume where a boot would, but with the addresses that the pools have now. */
static bool start_with_addresses(struct work *w)
{
	const json_t *latest = latest_superblock(w->cluster, w->uuid), *copy;
	json_t *command = NULL, *others = kept(json_array());
	struct machine *m, *starter = NULL;

	for (m = w->cluster->all; m < cluster_end(w->cluster); m++) {
		copy = machine_copy(m, w->uuid);
		if (!json_find(json_object_get(latest, "nodes"), "uuid",
			       json_text(superblock_of(copy), "node")) ||
		    !json_object_get(copy, "export") || !json_is(copy, "state", "ready"))
			continue;
		if (starter || !json_flag(superblock_of(copy), "runs_here") ||
		    json_number(superblock_of(copy), "term") < json_number(latest, "term")) {
			json_array_extend(others, WORDS(address_of(m, copy)));
			continue;
		}
		starter = m;
		command = WORDS("volume", "assemble", json_text(copy, "volume"),
				textf("export:%s", json_text(copy, "name")));
	}
	return starter && !json_array_extend(command, others) && run(w, starter, command);
}

/* Without --overwrite, the module accepts the node's own disk, and copies only what it missed. */
static void relocate(struct work *w, const struct machine *machine)
{
	const char *address = address_of(machine, machine_copy(machine, w->uuid));
	const json_t *node = node_of(w, machine);

	if (node && machine != w->primary && has_moved(w, machine) &&
	    !json_number(node, "connections") && !json_is(node, "where", address))
		run(w, w->primary, WORDS("node", "replace", json_text(w->volume, "name"),
					 textf("%ju", (uintmax_t)json_number(node, "index")),
					 address));
}

static bool look_again(struct work *w, int tries)
{
	sleep(tries ? RETRY_SECONDS : 1);
	if (cluster_look(w->cluster, w->uuid))
		return false;
	find_primary(w);
	return true;
}

static bool update_address(struct work *w, struct machine *machine)
{
	const struct machine *m;
	int i;

	if (has_moved(w, machine) && !w->primary && !start_with_addresses(w))
		return false;
	for (i = 0; has_moved(w, machine) && i < JOIN_TRIES; i++) {
		for (m = w->cluster->all; m < cluster_end(w->cluster); m++)
			relocate(w, m);
		if (!look_again(w, i))
			return false;
	}
	return !has_moved(w, machine);
}

/* A copy learns of failover only when the primary has connected to it. */
static bool update_standby(struct work *w, struct machine *machine)
{
	const json_t *copy;
	int i;

	if (!json_number(w->volume, "failover_ms") || machine_volume(machine, w->uuid))
		return true;
	for (i = 0; i < JOIN_TRIES; i++) {
		copy = machine_copy(machine, w->uuid);
		if (json_flag(superblock_of(copy), "failover"))
			return run(w, machine, WORDS("copy", "start", json_text(copy, "name")));
		if (!look_again(w, i))
			break;
	}
	return false;
}

/*
 * Returns the size that the copy should have. A copy that is too small has no vote, so without a
 * primary this takes the size from the superblocks.
 */
static uint64_t due_size(const struct work *w, const struct machine *machine)
{
	const char *id = json_text(superblock_of(machine_copy(machine, w->uuid)), "node");
	uint64_t extent = json_number(w->volume, "extent_size"), size = 0;
	const struct machine *m;
	const json_t *nodes;

	if (extent)
		return disk_size_for(json_number(node_of(w, machine), "size") / extent * extent,
				     json_number(w->volume, "data_offset"), extent);
	for (m = w->cluster->all; m < cluster_end(w->cluster); m++) {
		nodes = json_object_get(superblock_of(machine_copy(m, w->uuid)), "nodes");
		size = MAX(size, json_number(json_find(nodes, "uuid", id), "copy_size"));
	}
	return size;
}

/* A copy must grow before it can join, and can shrink only afterwards. */
static bool fit_size(struct work *w, struct machine *machine, bool grow)
{
	const json_t *copy = machine_copy(machine, w->uuid);
	uintmax_t size = due_size(w, machine), now = json_number(copy, "size");

	if (!json_is(copy, "role", "data") || (grow ? now >= size : now <= size))
		return true;
	return run(w, machine, WORDS("copy", grow ? "grow" : "shrink", json_text(copy, "name"),
				     textf("--size=%ju", size)));
}

static bool update_copy(struct work *w, struct machine *machine)
{
	const json_t *copy = machine_copy(machine, w->uuid);

	if (!copy)
		return true;
	if (json_flag(copy, "blank"))
		return fit_size(w, machine, true);
	if (!superblock_of(copy))
		return false;
	if (w->volume && !node_of(w, machine))
		return true;
	return fit_size(w, machine, true) && update_address(w, machine) && w->volume &&
	       update_standby(w, machine) && fit_size(w, machine, false);
}

/* ---- all kinds ---- */

static const struct kind {
	const char *name;
	bool (*apply)(struct work *w, struct machine *machine);
	const char *text;
} kinds[] = {
	{ NOTE_DELETE_SNAPSHOT, delete_snapshot, "delete a snapshot" },
	{ NOTE_RENAME_SNAPSHOT, rename_snapshot, "rename a snapshot" },
	{ NOTE_DELETE_VOLUME, delete_volume, "delete its copy" },
	{ NOTE_RENAME_VOLUME, rename_volume, "take the new name" },
	{ NOTE_DEPARTURE, remove_former_copy, "delete its former copy" },
	{ NOTE_UPDATE, update_copy, "update its copy" },
	{ NULL, NULL, "apply a change by a newer DST to its copy" },
};

static const struct kind *kind_in(const json_t *note)
{
	const struct kind *kind = kinds;

	while (kind->name && !json_is(note, "kind", kind->name))
		kind++;
	return kind;
}

/* Returns what a machine has to do for a note. "of volume NAME" may follow. */
const char *note_text(const json_t *note)
{
	return kind_in(note)->text;
}

/* Returns false if the machine could be reached, and is still pending. */
static bool apply_on(struct work *w, struct machine *machine)
{
	if (!is_due(w, machine))
		return true;
	if (!kind_in(w->note)->apply || !kind_in(w->note)->apply(w, machine))
		return false;
	note_drop_pool(w->note, machine->pool);
	return true;
}

/**
 * note_apply() - do the work of a note on each pool that can be used, first on the primary
 * @cluster:	has locked the volume, and has current views of it. They are out of date afterwards
 * @note:	loses the pools that are done, and is stored
 *
 * Return: false if one of these pools is still pending. A failed step has printed its error.
 */
bool note_apply(struct cluster *cluster, json_t *note)
{
	struct work w = { .cluster = cluster, .note = note, .uuid = json_text(note, "uuid") };
	struct machine *first, *m;
	bool done;

	find_primary(&w);
	if (json_is(note, "kind", NOTE_RENAME_VOLUME) && !stop_standbys(&w))
		return false;
	first = w.primary;
	done = !first || apply_on(&w, first);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		done &= m == first || apply_on(&w, m);
	note_store(cluster, note);
	return done;
}

/* Returns true if a machine that answers is pending in a note. */
bool note_has_work(struct cluster *cluster, const json_t *note)
{
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!m->away && note_is_for(note, m->pool))
			return true;
	return false;
}

/* Like note_apply(), but reads the views itself. The machines may know different names. */
int note_resume(struct cluster *cluster, json_t *note)
{
	size_t known;

	do {
		known = cluster->nr;
		if (cluster_look(cluster, json_text(note, "uuid")))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	note_apply(cluster, note);
	return 0;
}

static bool concerns(struct cluster *cluster, const json_t *note, const char *volume)
{
	const char *uuid = json_text(note, "uuid");
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (machine_copy(m, uuid) ||
		    json_find(json_object_get(m->view, "snapshots"), "uuid", uuid))
			return true;
	return json_is(note, "volume", volume) || json_is(note, "former_name", volume);
}

/* Drops a deleted snapshot from the views. Its LV may still exist: in use, or in a stuck pool. */
static void hide_deleted(struct cluster *cluster, const json_t *note)
{
	const json_t *deleted, *snapshot;
	const struct machine *m;
	json_t *snapshots;
	size_t i;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		snapshots = json_object_get(m->view, "snapshots");
		deleted = snapshot_of(note, m);
		json_array_foreach(snapshots, i, snapshot)
			if (snapshot == deleted)
				json_array_remove(snapshots, i);
	}
}

/* Like cluster_open(), but the machines first catch up on what they have missed of the volume. */
int open_and_catch_up(struct cluster *cluster, const char *volume, const json_t *names)
{
	json_t *due = kept(json_array()), *notes, *note;
	size_t i;

	if (cluster_open(cluster, volume, names))
		return EXIT_REFUSED;
	notes = cluster_notes(cluster);
	json_array_foreach(notes, i, note)
		if (note_has_work(cluster, note) && concerns(cluster, note, volume))
			json_array_append(due, note);
	json_array_foreach(due, i, note)
		if (note_resume(cluster, note))
			return EXIT_REFUSED;
	if (json_array_size(due) && cluster_open(cluster, volume, NULL))
		return EXIT_REFUSED;
	json_array_foreach(due, i, note)
		if (json_is(note, "kind", NOTE_DELETE_SNAPSHOT))
			hide_deleted(cluster, note);
	return 0;
}

/* Returns the names of the machines that are pending in a note. */
json_t *pending_machines(struct cluster *cluster, const json_t *note)
{
	json_t *names = kept(json_array());
	const struct machine *m;
	const json_t *hint;
	const char *pool;
	size_t i;

	for (i = 0; (pool = word_at(json_object_get(note, "pending"), i)); i++) {
		m = cluster_find(cluster, pool);
		hint = json_array_get(hints_for(cluster, pool), 0);
		json_array_extend(names, WORDS(m ? m->name : json_text(hint, "name")));
	}
	return names;
}

/* Tells the operator which machines are pending in a note, if any. */
void warn_of_pending(struct cluster *cluster, const json_t *note)
{
	const json_t *names = pending_machines(cluster, note);
	size_t i;

	for (i = 0; word_at(names, i); i++)
		warn("warning: %s will %s of volume %s as soon as it can", word_at(names, i),
		     note_text(note), json_text(note, "volume"));
}

/* Raises the serial of a rename note above each @tag in the views, in case clocks are wrong. */
void note_supersede(struct cluster *cluster, json_t *note, const char *tag)
{
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (last_serial(m, tag) >= json_number(note, "serial"))
			json_object_set_new(note, "serial", number_json(last_serial(m, tag) + 1));
}

/* Returns the pools that are pending in the notes of a @kind for a volume, by name or uuid. */
json_t *pending_pools(struct cluster *cluster, const char *kind, const char *volume)
{
	json_t *pools = kept(json_array()), *notes = cluster_notes(cluster), *note;
	size_t i;

	json_array_foreach(notes, i, note)
		if (json_is(note, "kind", kind) &&
		    (json_is(note, "uuid", volume) || json_is(note, "volume", volume)))
			json_array_extend(pools, json_object_get(note, "pending"));
	return pools;
}

/* Stores a note of a @kind that needs no details for one machine, unless there is one. */
int note_once(struct cluster *cluster, const char *kind, const char *volume, const char *uuid,
	      const struct machine *machine)
{
	json_t *note = note_new(cluster, kind, volume, uuid);

	if (!has_word(pending_pools(cluster, kind, uuid), machine->pool))
		note_add_pool(note, machine->pool);
	return note_store(cluster, note);
}
