// SPDX-License-Identifier: GPL-2.0
/*
 * What the commands for a volume in pools share. Each reads the state of all machines first, checks
 * it, and then takes the steps that are left. So it can be repeated after any interruption.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cluster/pooled.h"

#define UDEV_READ_SECONDS	3
#define GIVE_UP_MS		20000

/* Returns the copy of the volume on a machine, or NULL. */
const json_t *copy_on(const struct pooled *vol, const struct machine *machine)
{
	return machine_copy(machine, vol->uuid ?: "");
}

/* Returns the export of the copy on a machine, with what its superblock says; or NULL. */
const json_t *export_on(const struct pooled *vol, const struct machine *machine)
{
	return json_object_get(copy_on(vol, machine), "export");
}

/* Returns true if the copy on a machine is at another site than the primary. */
bool is_async_on(const struct pooled *vol, const struct machine *machine)
{
	return json_flag(export_on(vol, machine), "async");
}

/* Returns the status of the volume on its primary or on a standby, else NULL. */
const json_t *running_on(const struct pooled *vol, const struct machine *machine)
{
	return vol->uuid ? machine_volume(machine, vol->uuid) : NULL;
}

/* Returns how the primary names the copy of a machine as a node. */
const char *place_on(const struct pooled *vol, const struct machine *machine)
{
	if (machine == vol->primary)
		return textf("export:%s", vol->copy);
	return copy_address(json_object_get(machine->view, "pool"), vol->copy, vol->key);
}

/* Returns the node that the running volume has on a machine, which may be away; or NULL. */
const json_t *node_on(const struct pooled *vol, const struct machine *machine)
{
	return machine_node(machine, vol->volume, machine == vol->primary);
}

/* Returns true if the volume has yet to give up a node whose link or machine has just failed. */
static bool is_losing_a_node(struct pooled *vol)
{
	const struct machine *m;
	const json_t *node;
	size_t i;

	for_each_node(vol->volume, i, node) {
		if (json_flag(node, "witness"))
			continue;
		if (json_is(node, "state", "reconnecting"))
			return true;
		for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
			if (json_is(node, "state", "in-sync") && is_silent(m->listen) &&
			    !strncmp(json_text(node, "where"), textf("%s/", m->listen),
				     strlen(m->listen) + 1))
				return true;
	}
	return false;
}

/* A command may come before the volume has noticed a dead machine. The kernel would refuse it. */
int await_given_up(struct pooled *vol)
{
	int64_t end = now_ms() + GIVE_UP_MS;

	while (is_losing_a_node(vol) && now_ms() < end) {
		sleep(1);
		if (machine_run(&vol->cluster, vol->primary, WORDS("volume", "show", vol->name)))
			return EXIT_REFUSED;
		vol->volume = vol->primary->result;
	}
	return 0;
}

/* Refuses if a machine of --on has another volume with this name. The operator may mean that. */
int check_same_volume(struct pooled *vol, const json_t *machines)
{
	const struct machine *m;
	size_t i;

	for (i = 0; word_at(machines, i); i++) {
		m = cluster_find(&vol->cluster, word_at(machines, i));
		if (json_array_size(json_object_get(m->view, "copies")) && !copy_on(vol, m))
			return refuse_with(ENOTUNIQ, "%s has another volume %s. %s", m->name,
					   vol->name, "Run this on the one that you mean");
	}
	return 0;
}

/* DST 1.0 allowed one name for several volumes. A machine without a copy must not guess. */
static int check_only_one(struct pooled *vol, const struct machine *first, const json_t *copy)
{
	const struct machine *m;
	const json_t *other;

	for (m = first; m < cluster_end(&vol->cluster); m++) {
		other = json_array_get(json_object_get(m->view, "copies"), 0);
		if (other && !json_is(other, "uuid", json_text(copy, "uuid")))
			return refuse_with(ENOTUNIQ, "%s and %s have different volumes %s. %s",
					   first->name, m->name, vol->name,
					   "Run this on the one that you mean");
	}
	return 0;
}

/*
 * Takes the uuid from the first copy found, beginning here. Another machine may still have the copy
 * of an earlier volume with this name, if it was away during the delete.
 */
static int choose_uuid(struct pooled *vol)
{
	const struct machine *m;
	const json_t *copy;
	size_t i;

	for (m = vol->cluster.all; !vol->uuid && m < cluster_end(&vol->cluster); m++) {
		json_array_foreach(json_object_get(m->view, "copies"), i, copy) {
			if (vol->cluster.search == SEARCH_USED && check_only_one(vol, m, copy))
				return EXIT_REFUSED;
			if (!json_is(copy, "owner", HOST_OWNER))
				return refuse("volume %s belongs to %s. Change it there", vol->name,
					      json_text(copy, "owner"));
			if (i)
				return refuse("%s has copies of two volumes %s. %s", m->name,
					      vol->name, "See 'dstctl pool show' there");
			vol->uuid = json_text(copy, "uuid");
			vol->copy = json_text(copy, "name");
			vol->key = json_text(copy, "key");
		}
	}
	return 0;
}

/* The primary's copy comes first. A copy on a machine with DST 1.0 may lack the tag. */
static void read_class(struct pooled *vol)
{
	const json_t *copy = vol->primary ? copy_on(vol, vol->primary) : NULL;
	const struct machine *m = vol->cluster.all;

	for (; !json_object_get(copy, CLASS_TAG) && m < cluster_end(&vol->cluster); m++)
		copy = copy_on(vol, m);
	if (json_object_get(copy, CLASS_TAG))
		vol->class = class_of(copy);
}

/* Locks the volume of the first argument, and reads its state. @vol is zeroed, or was open. */
int pooled_open(struct pooled *vol, const struct context *ctx, const json_t *machines)
{
	return open_and_catch_up(&vol->cluster, ctx->args[0], machines) || pooled_read(vol, ctx);
}

/* Like pooled_open(), but retries once if the volume is open: udev opens it after each change. */
int pooled_open_settled(struct pooled *vol, const struct context *ctx, const json_t *machines)
{
	int status = pooled_open(vol, ctx, machines) || check_same_volume(vol, machines);

	if (status || !json_number(vol->volume, "open"))
		return status;
	sleep(UDEV_READ_SECONDS);
	return pooled_open(vol, ctx, NULL);
}

/* Fills @vol from the views of its cluster, which must be open. */
int pooled_read(struct pooled *vol, const struct context *ctx)
{
	const json_t *volume;
	struct machine *m;

	vol->ctx = ctx;
	vol->name = ctx->args[0];
	vol->primary = NULL;
	vol->volume = NULL;
	if (choose_uuid(vol))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		volume = running_on(vol, m);
		if (!is_primary_status(volume))
			continue;
		if (vol->primary)
			return refuse("volume %s runs on %s and on %s. See 'dstctl status' on both",
				      vol->name, vol->primary->name, m->name);
		vol->primary = m;
		vol->volume = volume;
	}
	read_class(vol);
	return 0;
}

/* Finds the name and the key of the copies, if the uuid was set before pooled_open(). */
int pooled_find_copy(struct pooled *vol)
{
	const json_t *copy = NULL;
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		copy = copy ?: copy_on(vol, m);
	if (!copy)
		return refuse("no pool that answers has a copy of volume %s", vol->name);
	if (!json_is(copy, "owner", HOST_OWNER))
		return refuse("volume %s belongs to %s. Move it there", vol->name,
			      json_text(copy, "owner"));
	vol->copy = json_text(copy, "name");
	vol->key = json_text(copy, "key");
	return 0;
}

int check_exists(const struct pooled *vol)
{
	if (vol->uuid)
		return 0;
	if (*vol->cluster.all->pool && check_usable(vol->cluster.all))
		return EXIT_REFUSED;
	if (json_object_get(vol->cluster.all->view, "volume"))
		return refuse_with(ENOENT, "volume %s has no copy in the pool here. %s. %s",
				   vol->name, "If it is in other pools, run this on their machines",
				   "On whole disks, 'node add' takes an export. To delete the volume there, run 'volume stop', 'export remove', 'node wipe' and 'config save'");
	return refuse_with(ENOENT, "no pool here has a copy of volume %s. %s. %s", vol->name,
			   "Check the name, or run this on a machine that has one",
			   "For a volume on whole disks, see 'dstctl help volume'");
}

/* Returns why the pool of a machine can't be used, or NULL. */
const char *why_unusable(const struct machine *machine)
{
	const char *error = json_text(machine->view, "error");

	if (machine->away)
		return textf("can't reach %s: %s. Check 'ssh %s dstctl version'", machine->name,
			     machine->away, machine->name);
	if (!json_object_get(machine->view, "pool"))
		return textf("%s: %s", machine->name, *error ? error : "its pool can't be read");
	return NULL;
}

/* Only DST 1.0 lists no replicas. */
bool has_old_release(const struct machine *machine)
{
	return !why_unusable(machine) && !json_object_get(machine->view, "replicas");
}

int check_usable(const struct machine *machine)
{
	const char *why = why_unusable(machine);

	return why ? refuse_with(machine->away ? EHOSTUNREACH : ENODEV, "%s", why) : 0;
}

/* Refuses a volume without a primary that answers. */
int check_runs(struct pooled *vol)
{
	const struct machine *m;

	if (vol->primary || !vol->uuid)
		return check_exists(vol);
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (m->away)
			return check_usable(m);
	return refuse("volume %s has no primary. 'dstctl volume assemble %s' starts it", vol->name,
		      vol->name);
}

/* Gives a new volume the key of its first pool, and hands that to all its @machines. */
int share_key(struct pooled *vol, const json_t *machines)
{
	struct cluster *cluster = &vol->cluster;
	struct machine *first = cluster_find(cluster, word_at(machines, 0));
	size_t i;

	vol->key = vol->key ?: json_text(json_object_get(first->view, "pool"), "key");
	for (i = 0; word_at(machines, i); i++)
		if (key_give(cluster, vol->key, first, cluster_find(cluster, word_at(machines, i))))
			return EXIT_REFUSED;
	return 0;
}

int refuse_old_for_guest(const struct machine *machine)
{
	return refuse("%s has DST 1.0, which knows no guests' disks. Upgrade it first",
		      machine->name);
}

/* Returns true for a guest's disk, also for a new one. A temporary clone needs no standby. */
static bool is_for_guest(const struct pooled *vol)
{
	return (json_flag(vol->volume, "guest") || option(vol->ctx, "guest")) &&
	       !option(vol->ctx, "only-read");
}

/* Refuses a machine that can't have a copy of @disk_size bytes. */
int check_fits(const struct pooled *vol, const struct machine *machine, uint64_t disk_size)
{
	const json_t *volume = json_object_get(machine->view, "volume");
	const json_t *copy = copy_on(vol, machine);

	if (check_usable(machine))
		return EXIT_REFUSED;
	if (is_for_guest(vol) && has_old_release(machine))
		return refuse_old_for_guest(machine);
	if (json_array_size(json_object_get(machine->view, "copies")) > !!copy ||
	    (volume && !json_is(volume, "uuid", vol->uuid)))
		return refuse_with(EEXIST, "%s has another volume %s", machine->name, vol->name);
	if (json_is(copy, "state", "deleting"))
		return refuse("%s", half_deleted_text(copy));
	return check_copy_room(json_object_get(machine->view, "pool"), machine->name, copy,
			       disk_size, false);
}

/* Returns the pool that has the volume on a machine, or else the one that would get it; or NULL. */
const json_t *pool_on(const struct pooled *vol, const struct machine *machine, bool witness)
{
	const json_t *choices = json_object_get(machine->view, "pools");

	return choices ? best_pool(choices, vol->class ?: "", witness) :
			 json_object_get(machine->view, "pool");
}

/* Like check_fits(), for a node that may be new there. Its pool must have the right class. */
int check_new_copy(const struct pooled *vol, const struct machine *machine, uint64_t disk_size,
		   bool witness, bool async)
{
	const json_t *pool = pool_on(vol, machine, witness), *copy = copy_on(vol, machine);
	bool has_snapshots = json_array_size(json_object_get(machine->view, "snapshots"));
	const char *class = vol->class ?: "";

	if (check_fits(vol, machine, 0))
		return EXIT_REFUSED;
	if (pool && (witness || copy || is_of_class(pool, class) || (has_snapshots && !*class)))
		return check_copy_room(pool, machine->name, copy, disk_size, async);
	if (has_snapshots)
		return refuse("%s has snapshots of a volume %s in a pool that lacks %s. %s",
			      machine->name, vol->name, class_text(class),
			      "Delete them, or choose another machine");
	return refuse_with(ENODEV, "%s has no working pool of %s. See 'dstctl pool list' there",
			   machine->name, class_text(class));
}

/* Returns the bytes of a disk for @size bytes of slots of the running volume. */
uint64_t disk_size_of(const struct pooled *vol, uint64_t size)
{
	return disk_size_for(size, json_number(vol->volume, "data_offset"),
			     json_number(vol->volume, "extent_size"));
}

/* Returns the option that gives a new copy the long name of its volume, or NULL. */
const char *long_name_option(const struct pooled *vol)
{
	const char *name = given_long_name(vol->name);
	size_t i;

	for (i = 0; !name && i < vol->cluster.nr; i++)
		name = long_name_of(copy_on(vol, &vol->cluster.all[i]));
	return name ? textf("--tag=%s", long_name_tag(name)) : NULL;
}

/* Returns the command that makes and exports a copy. */
json_t *create_words(const struct pooled *vol, uint64_t disk_size, bool witness,
		     const json_t *machines)
{
	json_t *words = WORDS("copy", "create", vol->name, "--uuid", vol->uuid, "--size",
			      textf("%ju", (uintmax_t)disk_size), textf("--tag=key=%s", vol->key),
			      textf("--tag=first_name=%.*s",
				    (int)(strrchr(vol->copy, '-') - vol->copy), vol->copy),
			      "--tag", textf("machines=%s", join(machines, "+")),
			      witness ? "--witness" : NULL);

	if (vol->class && *vol->class)
		json_array_extend(words, WORDS(textf("--tag=" CLASS_TAG "=%s", vol->class)));
	json_array_extend(words, WORDS(long_name_option(vol)));
	return words;
}

/* Waits for changes of tags. A pool that fails one, as on a dying disk, then counts as absent. */
int await_tags(struct pooled *vol)
{
	bool asked[MAX_MACHINES];
	struct machine *m;
	int status = 0;
	size_t i;

	for (i = 0; i < vol->cluster.nr; i++)
		asked[i] = vol->cluster.all[i].asked;
	if (!cluster_wait(&vol->cluster))
		return 0;
	for (i = 0, m = vol->cluster.all; i < vol->cluster.nr; i++, m++) {
		if (!asked[i] || (m->reply && !json_number(m->reply, "status")))
			continue;
		if (!m->reply)
			status = EXIT_REFUSED;
		m->view = kept(json_pack("{s:s, s:O*}", "error", "its pool takes no changes",
					 "volume", json_object_get(m->view, "volume")));
		if (!status)
			warn("warning: going on without the pool of %s", m->name);
	}
	return status;
}

static void ask_tag(struct pooled *vol, bool primary, const char *tag)
{
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (copy_on(vol, m) && (primary ? m == vol->primary : m != vol->primary))
			machine_ask(m, WORDS("copy", "set", vol->copy, "--tag", tag));
}

/* Gives the copies the tag KEY=VALUE, first that of the primary. See await_tags(). */
int tag_copies(struct pooled *vol, const char *tag)
{
	ask_tag(vol, true, tag);
	if (await_tags(vol))
		return EXIT_REFUSED;
	ask_tag(vol, false, tag);
	return await_tags(vol);
}

/* Marks the primary's copy as ready last, because the status there checks only that copy. */
int make_ready(struct pooled *vol)
{
	ask_tag(vol, false, "state=ready");
	if (cluster_wait(&vol->cluster))
		return EXIT_REFUSED;
	ask_tag(vol, true, "state=ready");
	return cluster_wait(&vol->cluster);
}

/* Notes that the copy on a machine is to be removed as soon as it is not a node. */
int note_departure(struct pooled *vol, const struct machine *machine)
{
	return note_once(&vol->cluster, NOTE_DEPARTURE, vol->name, vol->uuid, machine);
}

/* Notes that the copy on a machine needs the size of the volume. */
int note_update(struct pooled *vol, const struct machine *machine)
{
	return note_once(&vol->cluster, NOTE_UPDATE, vol->name, vol->uuid, machine);
}

/* Call before pooled_open(). Adds the machines with former copies, which no superblock names. */
int reach_departures(struct pooled *vol, const char *name)
{
	return cluster_reach(&vol->cluster, NULL) ||
	       cluster_try(&vol->cluster, pending_pools(&vol->cluster, NOTE_DEPARTURE, name));
}

/* Refuses if a standby outside the cluster is attached. A standby reads each export. */
int check_no_other_standby(struct pooled *vol)
{
	const struct machine *m;
	const json_t *session;
	const char *peer;
	size_t i;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		json_array_foreach(json_object_get(export_on(vol, m), "sessions"), i, session) {
			peer = json_text(session, "peer");
			if (json_is(session, "role", "reader") && is_ip_address(host_of(peer)) &&
			    !cluster_locate(&vol->cluster, peer))
				return refuse_with(EBUSY, "volume %s is attached to %s, %s",
						   vol->name, host_of(peer),
						   "a machine without a copy. Stop it there first");
		}
	}
	return 0;
}

/* Refuses the --size of a volume in pools that is no multiple of 4k. Returns an exit status. */
int refuse_odd_size(const struct context *ctx, uint64_t size)
{
	return usage_error(ctx,
			   "--size %s is %ju bytes, but a volume in pools needs a multiple of 4k. Give a suffix, as in 100G",
			   option(ctx, "size"), (uintmax_t)size);
}
