// SPDX-License-Identifier: GPL-2.0
/*
 * Lets the primary read a snapshot that it does not have, or that has parity. The machines with the
 * snapshot clone it, and the primary assembles these copies. They stay in the state "new", so no
 * boot starts the clone.
 */
#include "cmd/rollback.h"

static bool is_source(const struct rollback *r, const struct machine *machine,
		      const struct machine *but)
{
	return machine != but && !why_unusable(machine) && ready_on(machine, r->snapshot);
}

/* Starts the clone from all machines with the snapshot, @but one, which may be NULL. */
int start_rollback_clone(struct rollback *r, const struct machine *but)
{
	json_t *nodes = kept(json_array()), *assemble;
	struct cluster *cluster = &r->vol->cluster;
	static struct pooled clone;
	struct machine *m;

	clone.name = rollback_clone_name(r->vol->uuid);
	clone.primary = r->vol->primary;
	clone.key = r->vol->key;
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!is_source(r, m, but))
			continue;
		json_array_append(nodes, json_object_get(ready_on(m, r->snapshot), "node"));
		if (!copy_on(r->vol, m) && key_give(cluster, clone.key, clone.primary, m))
			return EXIT_REFUSED;
	}
	if (!json_array_size(nodes) || make_uuid(&clone))
		return EXIT_REFUSED;
	r->cloned = true;
	assemble = WORDS("volume", "assemble", clone.name, "--no-wait");
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!is_source(r, m, but))
			continue;
		machine_ask(m, WORDS("copy", "clone", json_text(r->snapshot, "name"), clone.name,
				     "--uuid", clone.uuid, "--nodes", join(nodes, ","),
				     textf("--tag=key=%s", clone.key),
				     textf("--tag=rollback=%s", r->vol->name)));
		json_array_extend(assemble, WORDS(place_on(&clone, m)));
	}
	return cluster_wait(cluster) || run_on_primary(r, assemble);
}

/* Removes the clone, also that of an interrupted command, from the machines that answer. */
int remove_rollback_clone(struct rollback *r)
{
	const char *name = rollback_clone_name(r->vol->uuid);
	struct cluster *cluster = &r->vol->cluster;
	const json_t *copies[MAX_MACHINES] = { 0 }, *copy, *volume;
	struct machine *m;
	int status = 0;
	size_t i, k;

	for (i = 0, m = cluster->all; r->cloned && i < cluster->nr; i++, m++) {
		if (m->away || machine_run(cluster, m, WORDS("pool", "show", name)))
			continue;
		copies[i] = json_object_get(m->result, "copies");
		volume = json_object_get(m->result, "volume");
		if (volume && !json_is(volume, "state", "stopped"))
			status |= machine_run(cluster, m, WORDS("volume", "stop", name));
	}
	for (i = 0, m = cluster->all; i < cluster->nr; i++, m++)
		json_array_foreach(copies[i], k, copy)
			if (*json_text(copy, "rollback"))
				machine_run(cluster, m,
					    WORDS("copy", "remove", json_text(copy, "name"),
						  "--accept-data-loss"));
	r->cloned = false;
	return status;
}
