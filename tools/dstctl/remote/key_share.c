// SPDX-License-Identifier: GPL-2.0
/*
 * Hands keys to other machines, and replaces their secrets. key_agent.c is the other end.
 */
#include <errno.h>
#include <string.h>

#include "remote/remote.h"

#define LOCK_NAME	"dst-keys"

static struct machine *next_reached(struct cluster *cluster, struct machine *m)
{
	while (m < cluster_end(cluster) && m->away)
		m++;
	return m < cluster_end(cluster) ? m : NULL;
}

/* Lets "m" be each machine of "cluster" that is not away. */
#define for_each_reached() for (m = cluster->all; (m = next_reached(cluster, m)); m++)

/* @what is "set", "read", "users" or NULL. */
static void ask(struct machine *machine, const char *name, const char *what, json_t *value)
{
	json_t *request = json_pack("{s:s}", "key", name);

	if (what)
		json_object_set(request, what, value);
	machine_request(machine, request);
}

/* Returns the checksum of the secret that a machine proves, or NULL if it lacks the key. */
static const char *checksum_on(const struct machine *machine)
{
	return word_at(json_object_get(machine->result, "checksums"), 0);
}

static bool accepts(const struct machine *target, const struct machine *initiator)
{
	return has_word(json_object_get(target->result, "checksums"), checksum_on(initiator));
}

/**
 * key_give() - make sure that a machine has the key of another one
 * @cluster:	has both
 * @name:	of the key
 * @from:	should have it
 * @to:		gets it. Another secret there is never overwritten, because volumes may use it
 *
 * Return: an exit status.
 */
int key_give(struct cluster *cluster, const char *name, struct machine *from, struct machine *to)
{
	ask(from, name, NULL, NULL);
	if (to != from)
		ask(to, name, NULL, NULL);
	if (cluster_wait(cluster))
		return EXIT_REFUSED;
	if (!checksum_on(from))
		return refuse_with(ENOKEY, "%s lacks the key %s. Run '%s %s --on %s'", from->name,
				   name, "dstctl key replace", name, from->name);
	if (checksum_on(to) && accepts(to, from) && accepts(from, to))
		return 0;
	if (checksum_on(to))
		return refuse_with(EKEYREJECTED,
				   "the key %s differs between %s and %s. '%s %s --on %s,%s' %s",
				   name, from->name, to->name, "dstctl key replace", name,
				   from->name, to->name, "gives both a new secret");
	ask(from, name, "read", json_true());
	if (cluster_wait(cluster))
		return EXIT_REFUSED;
	ask(to, name, "set", json_object_get(from->result, "secrets"));
	return cluster_wait(cluster);
}

/* Reaches and locks @names, and all machines that share a volume with this key with one of them. */
static int find_users(struct cluster *cluster, const char *name, const json_t *names)
{
	struct machine *m;
	size_t known;

	cluster->all_keys = true;
	if (cluster_reach(cluster, names))
		return EXIT_REFUSED;
	do {
		known = cluster->nr;
		if (cluster_lock(cluster, "") || cluster_lock(cluster, LOCK_NAME))
			return EXIT_REFUSED;
		for_each_reached()
			ask(m, name, "users", json_true());
		if (cluster_wait(cluster))
			return EXIT_REFUSED;
		for_each_reached()
			m->view = m->result;
		if (cluster_add_members(cluster))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	return 0;
}

static int set_everywhere(struct cluster *cluster, const char *name, json_t *secrets)
{
	struct machine *m;

	for_each_reached()
		ask(m, name, "set", secrets);
	return cluster_wait(cluster);
}

static int restore_from(struct cluster *cluster, const char *name)
{
	struct dstb_secret secret = random_secret();
	struct machine *m;

	for_each_reached()
		if (checksum_on(m))
			return key_give(cluster, name, m, cluster->all);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (m->away)
			return refuse_with(EHOSTUNREACH,
					   "the pool is ready, but the key %s is missing, and ssh does not reach %s: %s. %s %s'",
					   name, m->name, m->away,
					   "On a machine that reaches all others, run 'dstctl key replace",
					   name);
	return set_everywhere(cluster, name, WORDS(secret_text(&secret)));
}

/* Gets a lost key from another machine of its volumes. If all have lost it, all get a new one. */
int key_restore(const char *name)
{
	struct cluster cluster = { 0 };
	int status = find_users(&cluster, name, NULL) || restore_from(&cluster, name);

	return cluster_lock(&cluster, "") || status;
}

/* Returns one of the "peers", or of the "connected" ones, that no agent runs on; or NULL. */
static const char *find_unreached(struct cluster *cluster, const char *kind)
{
	json_t *addresses = kept(json_array()), *peers = kept(json_array());
	struct machine *m;
	const char *peer;
	size_t i;

	for_each_reached() {
		json_array_extend(addresses, json_object_get(m->hello, "addresses"));
		json_array_extend(peers, json_object_get(m->result, kind));
	}
	for (i = 0; (peer = word_at(peers, i)); i++) {
		m = cluster_find(cluster, peer);
		if (!has_word(addresses, peer) && (!m || m->away))
			break;
	}
	return peer;
}

/* Refuses if a machine that uses the key would not get the new secret. */
static int check_complete(struct cluster *cluster, const char *name, bool force)
{
	const char *unreached = find_unreached(cluster, "peers");
	json_t *away = kept(json_array());
	struct machine *m;
	bool is_minority;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		json_array_extend(away, WORDS(m->away ? textf("%s (%s)", m->name, m->away) : NULL));
	/*
	 * Most machines are out of reach, but one still uses the key. A new secret would lock out
	 * the machines that get it, so --force does not help.
	 */
	is_minority = 2 * json_array_size(away) > cluster->nr &&
		      find_unreached(cluster, "connected");
	if (json_array_size(away) && (!force || is_minority))
		return refuse_with(EHOSTUNREACH, "can't reach %s. %s%s", join(away, ", "),
				   "Nothing was changed. Run this on a machine that reaches all with ssh",
				   is_minority ? "" : ". --force locks out those that are lost");
	if (unreached && !force)
		return refuse_with(EBUSY, "%s uses the key %s, too. %s", unreached, name,
				   "Add that machine to --on, and all others that use the key. --force locks them out");
	return 0;
}

static bool is_known(struct cluster *cluster, const char *name)
{
	struct machine *m;

	for_each_reached()
		if (checksum_on(m) || json_array_size(json_object_get(m->result, "copies")) ||
		    json_array_size(json_object_get(m->result, "peers")))
			return true;
	return json_is(kept(load_json(POOL_FILE)), "key", name);
}

/**
 * key_rotate() - give a key a new secret on all its machines, whatever they have now
 * @cluster:	zeroed; gets the machines
 * @name:	of the key
 * @names:	machines beside those that the pools name
 * @force:	go on although some machine does not get the secret
 *
 * First all machines accept the new secret, then all prove it, and then they drop the old ones. So
 * two machines that could connect still can after an interruption at any point.
 *
 * Return: an exit status.
 */
int key_rotate(struct cluster *cluster, const char *name, const json_t *names, bool force)
{
	struct dstb_secret secret = random_secret();
	json_t *new_first = WORDS(secret_text(&secret)), *own_first;
	struct machine *m;

	if (find_users(cluster, name, names) || check_complete(cluster, name, force))
		return EXIT_REFUSED;
	if (!is_known(cluster, name))
		return refuse_with(ENOKEY, "there is no key %s. 'dstctl key load' lists them",
				   name);
	for_each_reached()
		json_array_extend(new_first, WORDS(checksum_on(m)));
	for_each_reached() {
		own_first = WORDS(checksum_on(m));
		json_array_extend(own_first, new_first);
		ask(m, name, "set", own_first);
	}
	return cluster_wait(cluster) || set_everywhere(cluster, name, new_first) ||
	       set_everywhere(cluster, name, WORDS(secret_text(&secret)));
}
