// SPDX-License-Identifier: GPL-2.0
/*
 * The settings that all machines share: see SETTINGS_FILE. Each entry has an id and a "serial". The
 * highest serial wins, so a change needs no majority, and reaches an absent machine later.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "remote/remote.h"

/* The moves of a command whose machines all have DST 1.0. They outlast kept_release(). */
static json_t *unstored;

static json_t *settings_of(const struct machine *machine)
{
	return json_object_get(machine->file, "settings");
}

/* Returns the latest entry with this id on any reached machine, or NULL. */
const json_t *setting(struct cluster *cluster, const char *id)
{
	const json_t *latest = json_object_get(unstored, id), *entry;
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		entry = json_object_get(settings_of(m), id);
		if (entry && is_later_setting(entry, latest))
			latest = entry;
	}
	return latest;
}

/* Returns an object with the latest version of each entry. */
json_t *all_settings(struct cluster *cluster)
{
	json_t *all = kept(json_copy(unstored) ?: json_object()), *entry;
	const struct machine *m;
	const char *id;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		json_object_foreach(settings_of(m), id, entry)
			if (is_later_setting(entry, json_object_get(all, id)))
				json_object_set(all, id, entry);
	return all;
}

static void send_settings(struct cluster *cluster, json_t *entries)
{
	json_t *changes, *entry;
	struct machine *m;
	const char *id;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		changes = kept(json_object());
		json_object_foreach(entries, id, entry)
			if (is_later_setting(entry, json_object_get(settings_of(m), id)) &&
			    !is_expired_setting(entry))
				json_object_set(changes, id, entry);
		/* A machine with DST 1.0 keeps no settings. */
		if (settings_of(m))
			machine_store(m, "settings", changes);
	}
}

/* Gives each reached machine what it has missed. A failure is printed, and stops no command. */
void share_settings(struct cluster *cluster)
{
	send_settings(cluster, all_settings(cluster));
	cluster_wait(cluster);
}

/* Returns a copy of an entry, or an empty one, to be changed and given to store_settings(). */
json_t *edit_setting(struct cluster *cluster, json_t *changes, const char *id)
{
	const json_t *old = setting(cluster, id);
	uint64_t last = json_number(old, "serial"), now = (uint64_t)time(NULL);
	json_t *entry = old ? json_deep_copy(old) : json_object();

	json_object_set_new(entry, "serial", number_json(now > last ? now : last + 1));
	json_object_set_new(changes, id, entry);
	return entry;
}

/* Stores entries on each reached machine. One machine is enough. */
int store_settings(struct cluster *cluster, json_t *changes)
{
	const struct machine *m;
	bool is_kept = false;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		is_kept |= !m->away && settings_of(m);
	if (!is_kept && strncmp(json_object_iter_key(json_object_iter(changes)) ?: "", "move:", 5))
		return refuse("no machine that answers can keep settings. Upgrade DST on them");
	if (!is_kept) {
		kept(json_copy(unstored));
		unstored = unstored ?: json_object();
		return json_object_update(unstored, changes);
	}
	send_settings(cluster, changes);
	return cluster_wait_for_any(cluster);
}

/* Returns the id of the entry of a machine. It has the host name, which outlasts a new pool. */
const char *machine_setting_id(struct cluster *cluster, const struct machine *machine)
{
	const json_t *hint = json_array_get(hints_for(cluster, machine->pool), 0);

	return textf("machine:%s", json_text(machine->hello ?: hint, "host"));
}
