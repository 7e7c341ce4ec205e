// SPDX-License-Identifier: GPL-2.0
/*
 * Lets the primary read a snapshot as a volume, which verifies and repairs it. The machines with
 * the snapshot clone it, and the primary assembles these copies. They stay in the state "new", so
 * no boot starts the clone.
 */
#include "cmd/snapshot/rollback.h"

enum sources { PRIMARY = 1, OTHERS = 2 };

static bool is_source(const struct rollback *r, const struct machine *machine, unsigned int sources)
{
	return sources & (machine == r->vol->primary ? PRIMARY : OTHERS) &&
	       !why_unusable(machine) && usable_on(machine, r->snapshot);
}

static bool has_source(const struct rollback *r, unsigned int sources)
{
	const struct machine *m;

	for (m = r->vol->cluster.all; m < cluster_end(&r->vol->cluster); m++)
		if (is_source(r, m, sources))
			return true;
	return false;
}

static int start_from(struct rollback *r, unsigned int sources)
{
	json_t *nodes = kept(json_array()), *options[MAX_MACHINES] = { 0 }, *assemble, *words;
	struct cluster *cluster = &r->vol->cluster;
	static struct pooled clone;
	struct machine *m;

	clone.name = rollback_clone_name(r->vol->uuid);
	clone.primary = r->vol->primary;
	clone.key = r->vol->key;
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (is_source(r, m, sources))
			options[m - cluster->all] = add_clone_source(cluster,
								     ready_on(m, r->snapshot),
								     nodes);
		if (options[m - cluster->all] && !copy_on(r->vol, m) &&
		    key_give(cluster, clone.key, clone.primary, m))
			return EXIT_REFUSED;
	}
	if (!json_array_size(nodes))
		return refuse("no machine that answers can read the snapshot. See 'dstctl status'");
	if (make_uuid(&clone))
		return EXIT_REFUSED;
	r->cloned = true;
	assemble = WORDS("volume", "assemble", clone.name, "--no-wait");
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!options[m - cluster->all])
			continue;
		words = WORDS("copy", "clone", json_text(r->snapshot, "name"), clone.name, "--uuid",
			      clone.uuid, "--nodes", join(nodes, ","),
			      textf("--tag=key=%s", clone.key),
			      textf("--tag=rollback=%s", r->vol->name));
		json_array_extend(words, options[m - cluster->all]);
		machine_ask(m, words);
		json_array_extend(assemble, WORDS(place_on(&clone, m)));
	}
	return cluster_wait(cluster) || run_on_primary(r, assemble);
}

static int retry_from(struct rollback *r, unsigned int sources)
{
	warn("warning: trying again with the snapshot of %s",
	     sources == PRIMARY ? r->vol->primary->name : "the other machines");
	return remove_rollback_clone(r) || start_from(r, sources);
}

/* Starts the clone from all machines with the snapshot. One that fails must not prevent it. */
int start_rollback_clone(struct rollback *r)
{
	if (!start_from(r, PRIMARY | OTHERS))
		return 0;
	if (!has_source(r, PRIMARY) || !has_source(r, OTHERS) || has_parts(r->snapshot))
		return EXIT_REFUSED;
	return retry_from(r, PRIMARY) && (r->vol->primary->away || retry_from(r, OTHERS));
}

/* Removes the clone, also that of an interrupted command, from the machines that answer. */
int remove_rollback_clone(struct rollback *r)
{
	const char *name = rollback_clone_name(r->vol->uuid);
	struct cluster *cluster = &r->vol->cluster;
	json_t *copies[MAX_MACHINES] = { 0 };
	const json_t *copy, *volume;
	struct machine *m;
	int status = 0;
	size_t i, k;

	for (i = 0, m = cluster->all; r->cloned && i < cluster->nr; i++, m++) {
		if (m->away || machine_run(cluster, m, WORDS("pool", "show", name)))
			continue;
		/* A copy that could not be cloned still has the name of a snapshot. */
		copies[i] = kept(json_copy(json_object_get(m->result, "copies")));
		json_array_extend(copies[i], json_object_get(m->result, "snapshots"));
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
