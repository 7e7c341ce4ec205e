// SPDX-License-Identifier: GPL-2.0
/*
 * Finds a machine with ssh. Each machine keeps a hint for each pool that it has met: the "name" for
 * ssh, the "host" name, and the address to "listen" on. A hint may be out of date. So only the
 * hello of the agent says which machine ssh has reached.
 *
 * A key stands for a machine. It is a name, the address of a pool or a node, or the id of a pool.
 */
#include <string.h>
#include <strings.h>

#include "remote/remote.h"

static json_t *hints_of(const struct machine *machine)
{
	return json_object_get(machine->file, "machines");
}

static const char *address_in(const json_t *hint)
{
	return host_of(json_text(hint, "listen"));
}

static bool is_pool_id(const char *key)
{
	return !strncmp(key, POOL_ID_PREFIX, strlen(POOL_ID_PREFIX));
}

/* Returns the hints of all reached machines for a key, first those of this machine. */
json_t *hints_for(struct cluster *cluster, const char *key)
{
	const char *host = host_of(key), *id;
	json_t *found = kept(json_array()), *hint;
	const struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		json_object_foreach(hints_of(m), id, hint)
			if (!strcmp(id, key) || !strcasecmp(json_text(hint, "name"), host) ||
			    !strcasecmp(json_text(hint, "host"), host) ||
			    (!is_pool_id(key) && !strcmp(address_in(hint), host)))
				json_array_append(found, hint);
	return found;
}

/* Returns the ids of all pools for which a reached machine has a hint. */
json_t *known_pools(struct cluster *cluster)
{
	json_t *pools = kept(json_array()), *hint;
	const struct machine *m;
	const char *id;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		json_object_foreach(hints_of(m), id, hint)
			if (!has_word(pools, id))
				json_array_extend(pools, WORDS(id));
	return pools;
}

static struct machine *find_address(struct cluster *cluster, const char *address)
{
	struct machine *m;

	for (m = cluster->all; *address && m < cluster_end(cluster); m++)
		if (!strcmp(host_of(m->listen), address))
			return m;
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (has_word(json_object_get(m->hello, "addresses"), address))
			return m;
	return NULL;
}

/* A machine stays the same if its pool is lost, or made anew. */
static struct machine *find_hinted(struct cluster *cluster, const json_t *hint)
{
	struct machine *m = cluster_find(cluster, json_text(hint, "pool"));

	if (m)
		return m;
	m = find_address(cluster, address_in(hint));
	return m && json_is(m->hello, "host", json_text(hint, "host")) ? m : NULL;
}

/* Returns the machine of a key if the cluster has it already, else NULL. */
struct machine *cluster_locate(struct cluster *cluster, const char *key)
{
	struct machine *m = find_address(cluster, host_of(key)) ?:
			    cluster_find(cluster, host_of(key));
	const json_t *hints = m ? NULL : hints_for(cluster, key), *hint;
	size_t i;

	json_array_foreach(hints, i, hint)
		m = m ?: find_hinted(cluster, hint);
	return m;
}

/* Returns true if a pool was forgotten, or if its machine has another pool now. */
bool pool_is_gone(struct cluster *cluster, const char *pool)
{
	const struct machine *m = cluster_locate(cluster, pool);

	if (!m)
		return !json_array_size(hints_for(cluster, pool));
	return !m->away && *m->pool && strcmp(m->pool, pool);
}

/* Adds the names that may lead to a key: the most likely one, or @all. */
static void add_candidates(struct cluster *cluster, const char *key, bool all, json_t *names)
{
	const json_t *hints = hints_for(cluster, key), *hint;
	size_t i;

	if (!json_array_size(hints) && !is_pool_id(key))
		json_array_extend(names, WORDS(host_of(key)));
	json_array_foreach(hints, i, hint) {
		json_array_extend(names, WORDS(json_text(hint, "name")));
		if (!all)
			return;
		json_array_extend(names, WORDS(json_text(hint, "host")));
		/* Skip an address that was tried: a dead machine would time out twice. */
		if (!is_silent(json_text(hint, "listen")) &&
		    !resolves_to(json_text(hint, "name"), address_in(hint)))
			json_array_extend(names, WORDS(address_in(hint)));
	}
}

/* Adds the machines of @keys that answer. Each may have better hints for the others. */
int cluster_try(struct cluster *cluster, const json_t *keys)
{
	size_t round, known = 0, i;
	const char *key;
	json_t *names;

	for (round = 0; round < 2 || known < cluster->nr; round++) {
		known = cluster->nr;
		names = kept(json_array());
		for (i = 0; (key = word_at(keys, i)); i++)
			if (!cluster_locate(cluster, key))
				add_candidates(cluster, key, round, names);
		if (cluster_connect(cluster, names))
			return EXIT_REFUSED;
	}
	return 0;
}

static int add_absent(struct cluster *cluster, const char *key)
{
	const json_t *hint = json_array_get(hints_for(cluster, key), 0);
	bool failed = *json_text(cluster->failures, key);
	const char *name = hint && !failed ? json_text(hint, "name") : host_of(key);
	const char *error = json_text(cluster->failures, name);
	struct machine *m;

	if (!hint && is_pool_id(key))
		return 0;
	m = cluster_add(cluster, cluster_find(cluster, name) ? address_in(hint) : name);
	if (!m)
		return EXIT_REFUSED;
	m->away = *error ? error : textf("the name %s leads to another machine", name);
	m->pool = json_text(hint, "pool");
	/* A new machine may have taken the address of a dead one. */
	if (!find_address(cluster, address_in(hint)))
		m->listen = hint || !strstr(key, "://") ? json_text(hint, "listen") : key;
	cluster_alias(cluster, m->name, m);
	cluster_alias(cluster, m->pool, m);
	cluster_alias(cluster, host_of(key), m);
	return 0;
}

static int add_all_absent(struct cluster *cluster, const json_t *keys)
{
	const char *key;
	int status = 0;
	size_t i;

	for (i = 0; !status && (key = word_at(keys, i)); i++)
		if (!cluster_locate(cluster, key))
			status = add_absent(cluster, key);
	return status;
}

/* Like cluster_try(), but also adds the other machines, as away. */
int cluster_require(struct cluster *cluster, const json_t *keys)
{
	return cluster_try(cluster, keys) || add_all_absent(cluster, keys);
}

/* Adds this machine, and those that a person has named. cluster_find() then knows each name. */
int cluster_reach(struct cluster *cluster, const json_t *names)
{
	const char *name;
	size_t i;

	for (i = 0; (name = word_at(names, i)); i++)
		if (!is_ssh_name(name))
			return refuse("'%s' is not a host name that all machines can use for ssh",
				      name);
	/* A restricted ssh key can write hints. So they must not decide who gets a secret. */
	if (cluster_connect(cluster, names) ||
	    (!cluster->all_keys && cluster_try(cluster, names)) || add_all_absent(cluster, names))
		return EXIT_REFUSED;
	for (i = 0; (name = word_at(names, i)); i++)
		cluster_alias(cluster, name, cluster_locate(cluster, name));
	return 0;
}

/* Adds all machines that this one knows, those that they know, and so on. */
int cluster_reach_all(struct cluster *cluster)
{
	size_t known;

	do {
		known = cluster->nr;
		if (cluster_try(cluster, known_pools(cluster)))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	return cluster_require(cluster, known_pools(cluster));
}

/* A name that has worked stays, so that it does not depend on how a command was typed. */
static bool is_better_name(struct cluster *cluster, const char *name, const char *old)
{
	return !is_ip_address(name) && (is_ip_address(old) || *json_text(cluster->failures, old));
}

/* Returns the hint that @receiver should have for a machine. Its own name for ssh stays. */
static json_t *current_hint(struct cluster *cluster, const struct machine *receiver,
			    const struct machine *machine, bool renamed)
{
	json_t *own = json_object_get(hints_of(receiver), machine->pool);
	json_t *old = own ?: json_array_get(hints_for(cluster, machine->pool), 0);
	const char *name = old ? json_text(old, "name") : machine->name;

	if (!machine->hello)
		return old;
	if (machine->ssh && (renamed || !own || (receiver == cluster->all &&
						 is_better_name(cluster, machine->ssh, name))))
		name = machine->ssh;
	return kept(json_pack("{s:s, s:s, s:s, s:s}", "pool", machine->pool, "name", name, "host",
			      json_text(machine->hello, "host"), "listen", machine->listen));
}

/**
 * share_hints() - tell each reached machine where the others are
 * @cluster:	the machines
 * @renamed:	all take the name under which ssh has reached this machine; or NULL
 *
 * A failure is printed, and stops no command.
 */
void share_hints(struct cluster *cluster, const struct machine *renamed)
{
	struct machine *receiver, *m;
	json_t *changes, *hint;
	const char *id;

	for (receiver = cluster->all; receiver < cluster_end(cluster); receiver++) {
		changes = kept(json_object());
		for (m = cluster->all; m < cluster_end(cluster); m++)
			if (*m->pool)
				json_object_set(changes, m->pool,
						current_hint(cluster, receiver, m, m == renamed));
		json_object_foreach(hints_of(receiver), id, hint)
			if (pool_is_gone(cluster, id))
				json_object_set(changes, id, json_null());
		machine_store(receiver, "machines", changes);
	}
	cluster_wait(cluster);
}
