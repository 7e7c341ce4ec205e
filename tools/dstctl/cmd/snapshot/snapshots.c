// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the snapshots of a volume on all its machines. The LVs of one snapshot have the same id,
 * and the same name in their pools. Here any one of them stands for the whole snapshot.
 *
 * Snapshots are found by the name of their volume, so also those of a deleted one. Once a new
 * volume has that name, only their ids select them.
 */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "cmd/snapshot/snapshots.h"

static const json_t *snapshots_on(const struct machine *machine)
{
	return json_object_get(machine->view, "snapshots");
}

/* Returns a machine's snapshots by name. The view caches this index: there may be thousands. */
static const json_t *index_on(const struct machine *machine)
{
	json_t *index = json_object_get(machine->view, "by_name"), *lv;
	size_t i;

	if (index)
		return index;
	index = kept(json_object());
	json_array_foreach(snapshots_on(machine), i, lv)
		json_object_set(index, json_text(lv, "name"), lv);
	json_object_set((json_t *)machine->view, "by_name", index);
	return index;
}

/* Returns the LV of a snapshot on a machine, or NULL. */
const json_t *snapshot_on(const struct machine *machine, const json_t *snapshot)
{
	return json_object_get(index_on(machine), json_text(snapshot, "name"));
}

/* Like snapshot_on(), but returns NULL unless the LV is ready. */
const json_t *ready_on(const struct machine *machine, const json_t *snapshot)
{
	const json_t *lv = snapshot_on(machine, snapshot);

	return json_is(lv, "state", "ready") ? lv : NULL;
}

/* Like ready_on(), but returns NULL if even the metadata of the LV is in doubt. */
const json_t *usable_on(const struct machine *machine, const json_t *snapshot)
{
	const json_t *lv = ready_on(machine, snapshot);

	return json_is(lv, "damaged", "all") || may_have_holes(lv) ? NULL : lv;
}

/* Returns true if no machine has all of a snapshot. */
bool has_parts(const json_t *snapshot)
{
	return lvm_number(snapshot, "parts") || lvm_number(snapshot, "data_shards");
}

static size_t count_word(const json_t *words, const char *word)
{
	size_t count = 0, i;

	for (i = 0; word_at(words, i); i++)
		count += !strcmp(word_at(words, i), word);
	return count;
}

/**
 * add_clone_source() - let a machine's LV of a snapshot take part in a clone, if it can
 * @cluster:	the machines
 * @lv:		that LV
 * @nodes:	gets the number of its node. Several LVs may be from one node
 *
 * Return: the options that "copy clone" needs on that machine, or NULL if it takes no part.
 */
json_t *add_clone_source(struct cluster *cluster, const json_t *lv, json_t *nodes)
{
	size_t twin = count_word(nodes, json_text(lv, "node")), twins = twin, i;
	const struct machine *m;

	for (i = 0; word_at(nodes, i); i++)
		twins += count_word(nodes, word_at(nodes, i)) > 1;
	if (!lv || (twins && (has_parts(lv) || i >= lvm_number(lv, "copies"))))
		return NULL;
	for (m = cluster->all; twins && m < cluster_end(cluster); m++)
		if (ready_on(m, lv) && has_old_release(m))
			return NULL;
	json_array_append(nodes, json_object_get(lv, "node"));
	return WORDS(twin ? textf("--twin=%zu", twin) : NULL);
}

static json_t *all_lvs(struct cluster *cluster)
{
	json_t *lvs = kept(json_array());
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		json_array_extend(lvs, json_object_get(m->view, "snapshots"));
	return lvs;
}

/* Like open_and_catch_up(), but also reaches the machines that only snapshots name. */
int reach_snapshots(struct cluster *cluster, const char *volume, const json_t *machines)
{
	cluster->snapshots = true;
	return open_and_catch_up(cluster, volume, machines);
}

/* The time has only whole seconds. */
bool is_older_snapshot(const json_t *a, const json_t *b)
{
	if (lvm_number(a, "time") != lvm_number(b, "time"))
		return lvm_number(a, "time") < lvm_number(b, "time");
	return lvm_number(a, "generation") < lvm_number(b, "generation");
}

static size_t place_of(const json_t *sorted, const json_t *snapshot)
{
	size_t low = 0, high = json_array_size(sorted), middle;

	while (low < high) {
		middle = (low + high) / 2;
		if (is_older_snapshot(snapshot, json_array_get(sorted, middle)))
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

/* Returns all snapshots, the oldest first. Each is ready if one of its LVs is. */
json_t *all_snapshots(struct cluster *cluster)
{
	json_t *lvs = all_lvs(cluster), *by_name = kept(json_object()), *lv;
	json_t *all = kept(json_array());
	const char *name;
	size_t i;

	json_array_foreach(lvs, i, lv)
		if (!json_is(json_object_get(by_name, json_text(lv, "name")), "state", "ready"))
			json_object_set(by_name, json_text(lv, "name"), lv);
	json_object_foreach(by_name, name, lv)
		json_array_insert(all, place_of(all, lv), lv);
	return all;
}

/*
 * Returns the uuid of the volume that has the name now, or NULL. A machine that was away may still
 * have a copy of a deleted volume, so one that runs goes first.
 */
static const char *present_uuid(struct cluster *cluster)
{
	const struct machine *m;
	const char *first = NULL;
	const json_t *copy;
	size_t i;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		json_array_foreach(json_object_get(m->view, "copies"), i, copy) {
			if (cluster_primary(cluster, json_text(copy, "uuid")))
				return json_text(copy, "uuid");
			first = first ?: json_text(copy, "uuid");
		}
	}
	return first;
}

/* The tag "clone" of a copy begins with the id of its source. */
static bool is_clone_source(struct cluster *cluster, const json_t *snapshot, const char *uuid)
{
	const char *id = textf("%s:", json_text(snapshot, "id"));
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!strncmp(json_text(machine_copy(m, uuid), "clone"), id, strlen(id)))
			return true;
	return false;
}

/*
 * Returns true if another volume has got the name since the snapshot was taken. A clone that has
 * taken the place of its origin goes on from its source, so that snapshot counts as its own.
 */
bool is_of_earlier_volume(struct cluster *cluster, const json_t *snapshot)
{
	const char *uuid = present_uuid(cluster);

	return uuid && !json_is(snapshot, "uuid", uuid) &&
	       !is_clone_source(cluster, snapshot, uuid);
}

static bool has_name(struct cluster *cluster, const json_t *snapshot, const char *name)
{
	const struct machine *m;

	for (m = cluster->all; *name && m < cluster_end(cluster); m++)
		if (json_is(snapshot_on(m, snapshot), "snapshot", name))
			return true;
	return false;
}

static json_t *select_snapshots(struct cluster *cluster, const char *word, const char *state,
				bool earlier)
{
	json_t *all = all_snapshots(cluster), *found = kept(json_array()), *snapshot;
	size_t i;

	json_array_foreach(all, i, snapshot)
		if (json_is(snapshot, "state", state) &&
		    (json_is(snapshot, "id", word) ||
		     (has_name(cluster, snapshot, word) &&
		      is_of_earlier_volume(cluster, snapshot) == earlier)))
			json_array_append(found, snapshot);
	return found;
}

/*
 * Returns the snapshots in a @state that have @word as their id, or as their name on a machine. A
 * name selects none of an earlier volume.
 */
json_t *snapshots_called(struct cluster *cluster, const char *word, const char *state)
{
	return select_snapshots(cluster, word, state, false);
}

/* Returns true if a snapshot can't get @name, because another one of its volume has it. */
bool name_is_taken(struct cluster *cluster, const json_t *snapshot, const char *name)
{
	const json_t *others = select_snapshots(cluster, name, "ready",
						is_of_earlier_volume(cluster, snapshot));

	return json_array_size(others) > !!json_find(others, "id", json_text(snapshot, "id"));
}

/* Returns the ready snapshot with this name or id, or NULL after an error. */
const json_t *find_snapshot(struct cluster *cluster, const char *volume, const char *word)
{
	const json_t *found = snapshots_called(cluster, word, "ready");
	const json_t *earlier = json_array_get(select_snapshots(cluster, word, "ready", true), 0);
	const char *list = textf("'dstctl snapshot list %s'", volume);
	const struct machine *m = cluster->all + 1;

	if (json_array_size(found) == 1)
		return json_array_get(found, 0);
	while (m < cluster_end(cluster) && !why_unusable(m))
		m++;
	if (json_array_size(found))
		refuse_with(ENOTUNIQ, "several snapshots are called %s@%s. Give an ID from %s",
			    volume, word, list);
	else if (json_array_size(snapshots_called(cluster, word, "new")))
		refuse_with(ESTALE, "snapshot %s@%s was never completed. Delete it", volume, word);
	else if (m < cluster_end(cluster))
		refuse_with(ENOENT, "found no snapshot %s@%s, but %s", volume, word,
			    why_unusable(m));
	else if (earlier)
		refuse_with(ENOENT,
			    "there is no snapshot %s@%s. An earlier volume with this name had one: its ID is %s. See %s",
			    volume, word, json_text(earlier, "id"), list);
	else if (cluster->nr > 1 || !check_usable(cluster->all))
		refuse_with(ENOENT, "there is no snapshot %s@%s. See %s", volume, word, list);
	return NULL;
}

static bool is_absent_holder(const struct machine *machine, const json_t *snapshot)
{
	return why_unusable(machine) &&
	       has_word(split(json_text(snapshot, "pools"), "+"), machine->pool);
}

/* Returns the names of the machines that have a snapshot in its state. */
json_t *holders_of(struct cluster *cluster, const json_t *snapshot)
{
	json_t *machines = kept(json_array());
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (json_is(snapshot_on(m, snapshot), "state", json_text(snapshot, "state")))
			json_array_extend(machines, WORDS(m->name));
	return machines;
}

/* Returns the machines that may have a snapshot, and can't be asked. */
json_t *absent_holders(struct cluster *cluster, const json_t *snapshot)
{
	json_t *absent = kept(json_array());
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (is_absent_holder(m, snapshot))
			json_array_extend(absent, WORDS(m->name));
	return absent;
}

/* Returns a new note of a @kind for all machines that may have a snapshot. */
json_t *snapshot_note(struct cluster *cluster, const char *kind, const json_t *snapshot)
{
	json_t *note = note_new(cluster, kind, json_text(snapshot, "volume"),
				json_text(snapshot, "uuid"));
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (lvm_number(snapshot_on(m, snapshot), "time") > lvm_number(note, "time"))
			json_object_set(note, "time",
					json_object_get(snapshot_on(m, snapshot), "time"));
	json_object_set(note, "snapshot", json_object_get(snapshot, "name"));
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (snapshot_on(m, snapshot) || is_absent_holder(m, snapshot))
			note_add_pool(note, m->pool);
	return note;
}

/* Stores and applies a note from snapshot_note(). Fails if no machine could do the work. */
int change_snapshot(struct cluster *cluster, json_t *note)
{
	size_t holders = json_array_size(json_object_get(note, "pending"));

	if (note_store(cluster, note))
		return EXIT_REFUSED;
	note_apply(cluster, note);
	warn_of_pending(cluster, note);
	return json_array_size(json_object_get(note, "pending")) < holders ? 0 : EXIT_REFUSED;
}

/* Returns when a snapshot was taken, in local time. */
const char *snapshot_time(const json_t *snapshot)
{
	time_t when = (time_t)lvm_number(snapshot, "time");
	char text[32];
	struct tm tm;

	if (!localtime_r(&when, &tm) || !strftime(text, sizeof(text), "%F %T", &tm))
		return "?";
	return textf("%s", text);
}

int remove_snapshots(struct cluster *cluster, const json_t *snapshots)
{
	const json_t *one;
	size_t i;

	json_array_foreach(snapshots, i, one)
		if (change_snapshot(cluster, snapshot_note(cluster, NOTE_DELETE_SNAPSHOT, one)))
			return EXIT_REFUSED;
	return 0;
}

/* For a machine whose copy was removed. Its snapshots keep the data, and their room. */
void warn_of_snapshots(const struct machine *machine, const char *volume)
{
	const json_t *copy = json_find(json_object_get(machine->view, "copies"), "volume", volume);
	const json_t *snapshots = snapshots_on(machine);

	if (json_array_size(snapshots) > !!auto_snapshot_of(snapshots, copy))
		warn("warning: %s keeps its snapshots. See 'dstctl snapshot list %s --on %s'",
		     machine->name, volume, machine->name);
}
