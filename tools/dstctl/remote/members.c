// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the machines of a volume. The primary lists its nodes. Without a primary, the latest
 * superblock does. Only a copy without a superblock needs its tag "machines", which has the names
 * from the command that made the copy.
 */
#include <errno.h>
#include <string.h>

#include "remote/remote.h"

#define ALIVE_MS	3000	/* a node that is silent for longer may be dead */

static const json_t *copies_on(const struct machine *machine)
{
	return json_object_get(machine->view, "copies");
}

/* Returns the copy of a volume in the view of a machine, or NULL. */
const json_t *machine_copy(const struct machine *machine, const char *uuid)
{
	return json_find(copies_on(machine), "uuid", uuid);
}

/* Returns the status of a volume on its primary or on a standby, else NULL. */
const json_t *machine_volume(const struct machine *machine, const char *uuid)
{
	const json_t *volume = json_object_get(machine->view, "volume");

	return json_is(volume, "uuid", uuid) && !json_is(volume, "state", "stopped") ? volume :
										       NULL;
}

/**
 * machine_node() - find the node that a running volume has in the pool of a machine
 * @machine:	which may be away
 * @volume:	the status on the primary, or NULL
 * @is_primary:	@machine is the primary
 *
 * This looks for the node's uuid first, because the primary may know it by another address. A copy
 * that is blank or lost has no uuid, so the address is the fallback.
 *
 * Return: the node, or NULL.
 */
const json_t *machine_node(const struct machine *machine, const json_t *volume, bool is_primary)
{
	const char *uuid = json_text(volume, "uuid"), *where;
	const char *id = json_text(superblock_of(machine_copy(machine, uuid)), "node");
	const json_t *node = *id ? json_find(json_object_get(volume, "nodes"), "uuid", id) : NULL;
	size_t i;

	if (node)
		return node;
	for_each_node(volume, i, node) {
		where = json_text(node, "where");
		if (is_pool_address(where, uuid) &&
		    (strstr(where, "://") ? !strcmp(host_of(where), host_of(machine->listen)) :
					    is_primary))
			return node;
	}
	return NULL;
}

/* @volume is from machine_volume(). */
bool is_primary_status(const json_t *volume)
{
	return volume && !json_is(volume, "state", "standby") &&
	       !json_is(volume, "state", "fenced");
}

/* Returns true for the status of a volume in pools on its primary. */
bool is_pooled_primary(const json_t *volume)
{
	return is_primary_status(volume) && !json_is(volume, "state", "stopped") &&
	       pool_node_of(volume) && !json_flag(volume, "raw");
}

/* Sets the result of each machine to its "machine list --local", or to NULL. */
void ask_for_statuses(struct cluster *cluster)
{
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!m->away)
			machine_ask(m, WORDS("machine", "list", "--local"));
	cluster_wait(cluster);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		m->result = !m->away && json_is_object(m->result) ? m->result : NULL;
}

/* Returns the primary of a volume. Returns NULL if there is none, or more than one. */
struct machine *cluster_primary(struct cluster *cluster, const char *uuid)
{
	struct machine *m, *primary = NULL;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!is_primary_status(machine_volume(m, uuid)))
			continue;
		if (primary)
			return NULL;
		primary = m;
	}
	return primary;
}

/* Returns the latest superblock of a volume in all views, or NULL. */
const json_t *latest_superblock(struct cluster *cluster, const char *uuid)
{
	const json_t *latest = NULL;
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (is_later(superblock_of(machine_copy(m, uuid)), latest))
			latest = superblock_of(machine_copy(m, uuid));
	return latest;
}

/**
 * struct search - the machines that the views lead to
 * @keys:	of those that belong to the volume: see hints.c
 * @guesses:	of those that may have a node for which there is no hint
 * @lacks_hint:	there is such a node
 * @writers:	the host names or addresses of those that may have a guest's disk open
 */
struct search {
	json_t *keys;
	json_t *guesses;
	bool lacks_hint;
	json_t *writers;
};

static bool is_found(struct cluster *cluster, const char *uuid, const json_t *node)
{
	const struct machine *m;

	for (m = cluster->all; *json_text(node, "uuid") && m < cluster_end(cluster); m++)
		if (json_is(superblock_of(machine_copy(m, uuid)), "node", json_text(node, "uuid")))
			return true;
	return false;
}

/* @source is a superblock or a status. A forced start erases the addresses of absent nodes. */
static void add_nodes(struct cluster *cluster, const char *uuid, const json_t *source,
		      struct search *search)
{
	const json_t *node;
	const char *where;
	size_t i;

	for_each_node(source, i, node) {
		where = json_text(node, "where");
		if (is_found(cluster, uuid, node))
			continue;
		search->lacks_hint |= !*where;
		if (!strstr(where, "://") || !is_pool_address(where, uuid) ||
		    cluster_locate(cluster, where))
			continue;
		search->lacks_hint |= !json_array_size(hints_for(cluster, where));
		json_array_extend(search->keys, WORDS(where));
	}
}

static void add_copy(struct cluster *cluster, const json_t *copy, struct search *search)
{
	const json_t *export = json_object_get(copy, "export");
	const char *uuid = json_text(copy, "uuid");
	const json_t *latest = latest_superblock(cluster, uuid);
	bool runs = cluster_primary(cluster, uuid);
	bool needs_tag = json_is(copy, "state", "new") || (!runs && !latest);

	json_array_extend(needs_tag ? search->keys : search->guesses,
			  split(json_text(copy, "machines"), "+"));
	if (runs)
		return;
	add_nodes(cluster, uuid, latest, search);
	/* A machine without a copy can be the primary, too. */
	if (!json_array_size(search->keys) && json_flag(export, "primary_connected") &&
	    *json_text(export, "primary") &&
	    !cluster_locate(cluster, json_text(export, "primary_peer")))
		json_array_append(search->keys, json_object_get(export, "primary"));
}

/* The writers of a guest's disk need no copy. One that does not answer is left out. */
static void add_writers(const json_t *volume, struct search *search)
{
	if (*json_text(volume, "writer"))
		json_array_extend(search->writers, WORDS(json_text(volume, "writer")));
	if (*json_text(volume, "next_writer"))
		json_array_extend(search->writers, WORDS(json_text(volume, "next_writer")));
}

/* So may a machine that only reads it. Like each standby, that one reads all copies. */
static void add_readers(const json_t *copy, struct search *search)
{
	const json_t *export = json_object_get(copy, "export"), *session;
	size_t i;

	json_array_foreach(json_object_get(export, "sessions"), i, session)
		if (json_is(session, "role", "reader") &&
		    is_ip_address(host_of(json_text(session, "peer"))))
			json_array_append(search->writers, json_object_get(session, "peer"));
}

/* Returns true if the machine knows anything of the volume. */
static bool add_view(struct cluster *cluster, const struct machine *machine, struct search *search)
{
	const json_t *volume = json_object_get(machine->view, "volume"), *lv;
	const json_t *snapshots = json_object_get(machine->view, "snapshots");
	const char *uuid = json_text(volume, "uuid"), *last = "";
	size_t i;

	if (is_primary_status(machine_volume(machine, uuid)) ||
	    (!cluster_primary(cluster, uuid) && !superblock_of(machine_copy(machine, uuid))))
		add_nodes(cluster, uuid, volume, search);
	if (is_primary_status(volume))
		add_writers(volume, search);
	if (json_flag(volume, "guest"))
		add_readers(machine_copy(machine, uuid), search);
	json_array_foreach(copies_on(machine), i, lv)
		if (json_is(lv, "owner", HOST_OWNER))
			add_copy(cluster, lv, search);
	json_array_foreach(snapshots, i, lv) {
		if (cluster->snapshots && !json_is(lv, "pools", last))
			json_array_extend(search->keys, split(json_text(lv, "pools"), "+"));
		last = json_text(lv, "pools");
	}
	return volume || json_array_size(copies_on(machine));
}

/*
 * Adds the machines that the views name. A new view may be more recent, so a machine is added as
 * away only if no other one was reached.
 */
int cluster_add_members(struct cluster *cluster)
{
	struct search search = {
		.keys = kept(json_array()), .guesses = known_pools(cluster),
		.writers = kept(json_array()),
	};
	const struct machine *here = cluster->all, *m;
	size_t known = cluster->nr;
	bool any = false;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		any |= add_view(cluster, m, &search);
	if (!any && cluster->search)
		cluster->search = SEARCH_USED;
	if (!any && (cluster->search || (*here->pool && *json_text(here->view, "error"))))
		search.lacks_hint = true;
	return (search.lacks_hint && cluster_try(cluster, search.guesses)) ||
	       cluster_try(cluster, search.keys) || cluster_try(cluster, search.writers) ||
	       (known == cluster->nr && cluster_require(cluster, search.keys));
}

/* Reads each machine's view of a volume, by its name or uuid. Then cluster_add_members(). */
int cluster_look(struct cluster *cluster, const char *volume)
{
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!m->away)
			machine_ask(m, WORDS("pool", "show", volume));
	if (cluster_wait(cluster))
		return EXIT_REFUSED;
	for (m = cluster->all; m < cluster_end(cluster); m++)
		m->view = m->away ? NULL : m->result;
	return cluster_add_members(cluster);
}

int check_volume_name(const char *volume)
{
	if (dstb_name_is_of_partition(volume))
		return refuse("volume name '%s' ends like that of a partition. Choose another one",
			      volume);
	if (strpbrk(volume, "@,"))
		return refuse("'%s' is not a name for a volume. Give one volume%s", volume,
			      strchr(volume, '@') ? ", and a snapshot as a word of its own" : "");
	if (strchr("-._", *volume) || !dstb_name_len(volume, DST_VOLUME_NAME_MAX + 1))
		return refuse("'%s' is not a name for a volume. Use up to %d %s", volume,
			      DST_VOLUME_NAME_MAX,
			      "letters and digits, with '_', '.' or '-' inside");
	return 0;
}

/*
 * Returns true if a machine that ssh can't reach still runs. This machine may not be on the network
 * of the pools, so it also counts if a primary on another machine is connected to its node.
 */
static bool is_alive(struct cluster *cluster, const struct machine *machine)
{
	const json_t *volume, *node;
	const struct machine *m;

	for (m = cluster->all + 1; m < cluster_end(cluster); m++) {
		volume = json_object_get(m->view, "volume");
		node = is_primary_status(volume) ? machine_node(machine, volume, false) : NULL;
		if (json_number(node, "connections") && json_number(node, "silent_ms") < ALIVE_MS)
			return true;
	}
	return !is_silent(machine->listen) && accepts_connections(machine->listen);
}

/* The kernel of a machine whose only disk has died still answers, but its sshd does not. */
static bool is_healed_away(struct cluster *cluster, const struct machine *machine)
{
	const json_t *volume = json_object_get(cluster->all->view, "volume");

	return cluster->absent == ABSENT_UNUSED && is_primary_status(volume) &&
	       !has_word(WORDS("in-sync", "syncing", "write-behind"),
			 json_text(machine_node(machine, volume, false), "state"));
}

/* Refuses if a machine runs, but ssh can't reach it: it could use what the command changes. */
static int check_absent_are_down(struct cluster *cluster)
{
	const struct machine *m;

	for (m = cluster->all; cluster->absent != ABSENT_ANY && m < cluster_end(cluster); m++)
		if (m->away && !is_healed_away(cluster, m) && is_alive(cluster, m))
			return refuse_with(EHOSTUNREACH,
					   "%s is running, but ssh can't reach it: %s. Run this on a machine with ssh to all others. If its name has changed, run 'dstctl machine rename %s NEW-NAME'",
					   m->name, m->away, m->name);
	return 0;
}

/**
 * cluster_open() - reach all machines of a volume, lock its name, and read their views
 * @cluster:	zeroed, or opened before. Its agents end with dstctl
 * @volume:	the name
 * @names:	machines to reach in any case, or NULL
 *
 * Return: an exit status. A machine that is down is no error, and has no view.
 */
int cluster_open(struct cluster *cluster, const char *volume, const json_t *names)
{
	size_t known;

	cluster->search = cluster->search ?: SEARCH_ALLOWED;
	if (check_volume_name(volume) || cluster_reach(cluster, names))
		return EXIT_REFUSED;
	do {
		known = cluster->nr;
		if (cluster_lock(cluster, "") || cluster_lock(cluster, volume) ||
		    cluster_look(cluster, volume))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	if (check_absent_are_down(cluster))
		return EXIT_REFUSED;
	share_hints(cluster, NULL);
	share_settings(cluster);
	return 0;
}
