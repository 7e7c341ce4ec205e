// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume set --name, for a volume in pools: checks all machines, and writes a note. Applying
 * the note does the work, so an interrupted rename completes by itself.
 */
#include <errno.h>
#include <string.h>

#include "cmd/volume/guest.h"

static int check_machine(struct pooled *vol, struct machine *machine, const char *name)
{
	const json_t *volume = running_on(vol, machine), *copy = copy_on(vol, machine);

	if (copy && !json_is(copy, "state", "ready"))
		return refuse("the copy on %s is not ready. See 'dstctl status' there",
			      machine->name);
	if (json_number(volume, "failover_ms") && json_number(volume, "open"))
		return refuse_with(EBUSY, "volume %s is in use on %s. %s", vol->name, machine->name,
				   "With failover a rename restarts it, so unmount it first");
	if (volume && !json_flag(superblock_of(copy), "runs_here"))
		return refuse_with(EBUSY, "volume %s runs on %s, which has no working copy. %s",
				   vol->name, machine->name, "Stop it there first, or move it");
	if (why_unusable(machine))
		return 0;
	return machine_run(&vol->cluster, machine,
			   WORDS("copy", "rename", "--uuid", vol->uuid, "--dry-run", name));
}

/* Snapshots stay where a copy has left, and no superblock names that machine. */
static int reach_former_machines(struct pooled *vol)
{
	size_t known = vol->cluster.nr;

	return cluster_try(&vol->cluster, known_pools(&vol->cluster)) ||
	       (known < vol->cluster.nr && (pooled_open(vol, vol->ctx, NULL) || check_runs(vol)));
}

/* Machines that are away do not count, so that a second site can work alone. */
static int check_name_is_free(struct pooled *vol, const char *name)
{
	const json_t *other, *copy;
	struct machine *m;
	size_t i;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (!m->away)
			machine_ask(m, WORDS("pool", "show", name));
	if (cluster_wait(&vol->cluster))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		other = NULL;
		json_array_foreach(json_object_get(m->away ? NULL : m->result, "copies"), i, copy)
			other = json_is(copy, "uuid", vol->uuid) ? other : copy;
		if (other && !copy_on(vol, m))
			return refuse_with(EEXIST, "%s has another volume %s. Choose another name",
					   m->name, name);
	}
	return 0;
}

static bool may_know_name(const struct pooled *vol, const struct machine *machine)
{
	return why_unusable(machine) || copy_on(vol, machine) || running_on(vol, machine) ||
	       json_find(json_object_get(machine->view, "snapshots"), "uuid", vol->uuid);
}

static int tag_long_name(struct pooled *vol, const char *name)
{
	const json_t *copy;
	struct machine *m;

	if (!given_long_name(name) || option(vol->ctx, "dry-run"))
		return 0;
	if (cluster_look(&vol->cluster, name))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		copy = json_find(json_object_get(m->view, "copies"), "former_name", vol->name);
		if (copy)
			machine_ask(m, WORDS("copy", "set", json_text(copy, "name"), "--tag",
					     long_name_tag(given_long_name(name))));
	}
	return cluster_wait(&vol->cluster);
}

static int report(const struct context *ctx, const char *name)
{
	if (ctx->json)
		return print_json(json_pack("{s:s}", "changed", name));
	printf("%s %s %s\n", ctx->args[0], option(ctx, "dry-run") ? "can become" : "is now", name);
	return 0;
}

/* Returns true if the same command has run before. */
static bool was_renamed(struct pooled *vol, const char *name)
{
	const struct machine *m;

	if (vol->uuid || cluster_look(&vol->cluster, name))
		return false;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (json_find(json_object_get(m->view, "copies"), "former_name", vol->name))
			return true;
	cluster_look(&vol->cluster, vol->name);
	return false;
}

int pooled_rename(const struct context *ctx)
{
	static struct pooled vol = { .cluster.snapshots = true };
	const char *name = option(ctx, "name");
	struct cluster *cluster = &vol.cluster;
	struct machine *m;
	json_t *note;

	if (json_array_size(pass_options(ctx, kept(json_array()), "name dry-run")))
		return usage_error(ctx, "in pools, give --name without other settings");
	cluster->also = name;
	if (check_volume_name(name) || pooled_open_settled(&vol, ctx, NULL))
		return EXIT_REFUSED;
	if (was_renamed(&vol, name))
		return tag_long_name(&vol, name) || report(ctx, name);
	if (check_runs(&vol) || (!option(ctx, "dry-run") && detach_idle_hosts(&vol)) ||
	    check_no_other_standby(&vol) || reach_former_machines(&vol) ||
	    check_name_is_free(&vol, name))
		return EXIT_REFUSED;
	note = note_new(cluster, NOTE_RENAME_VOLUME, name, vol.uuid);
	json_object_set_new(note, "former_name", json_string(vol.name));
	note_supersede(cluster, note, VOLUME_SERIAL);
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!may_know_name(&vol, m))
			continue;
		if (check_machine(&vol, m, name))
			return EXIT_REFUSED;
		note_add_pool(note, m->pool);
	}
	if (option(ctx, "dry-run"))
		return report(ctx, name);
	if (note_store(cluster, note))
		return EXIT_REFUSED;
	if (!note_apply(cluster, note))
		return refuse("the rename of volume %s is not complete. Repeat the command",
			      vol.name);
	warn_of_pending(cluster, note);
	return tag_long_name(&vol, name) || report(ctx, name);
}
