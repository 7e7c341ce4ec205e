// SPDX-License-Identifier: GPL-2.0
/*
 * Stores the pre-shared keys. They are in no keyring, because a container with uid 0 can read
 * those. No interface returns a secret. All functions need process context, and may sleep.
 */
#include <linux/mutex.h>
#include <linux/slab.h>
#include <net/net_namespace.h>

#include "net/keys.h"

struct stored_key {
	struct list_head list;
	struct net *net;
	struct dstb_key key;
};

static DEFINE_MUTEX(keys_lock); /* reconnects take it, so nothing allocates under it */
static LIST_HEAD(keys);

static struct stored_key *lookup(struct net *net, const char *name)
{
	struct stored_key *stored;

	list_for_each_entry(stored, &keys, list)
		if (net_eq(stored->net, net) && !strcmp(stored->key.name, name))
			return stored;
	return NULL;
}

/**
 * dstb_key_set() - add, replace or remove a key
 * @net:	network namespace
 * @name:	a valid name
 * @secrets:	@nr times DST_WIRE_SECRET bytes
 * @nr:		at most DSTB_MAX_SECRETS; 0 removes the key
 *
 * Return: 0 or -ENOMEM.
 */
int dstb_key_set(struct net *net, const char *name, const u8 *secrets, u32 nr)
{
	struct stored_key *new = nr ? kzalloc(sizeof(*new), GFP_KERNEL) : NULL, *old;

	if (nr && !new)
		return -ENOMEM;
	guard(mutex)(&keys_lock);
	old = lookup(net, name);
	if (old)
		list_del(&old->list);
	kfree_sensitive(old);
	if (!new)
		return 0;
	new->net = net;
	strscpy(new->key.name, name);
	for (; new->key.nr < nr; secrets += DST_WIRE_SECRET)
		dstb_secret_init(&new->key.secrets[new->key.nr++], secrets);
	list_add_tail(&new->list, &keys);
	return 0;
}

/**
 * dstb_key_find() - look a secret up
 * @net:	network namespace
 * @name:	of its key
 * @id:		as for dstb_key_secret()
 * @secret:	gets a copy, which the caller erases; or NULL
 *
 * Return: true if it exists.
 */
bool dstb_key_find(struct net *net, const char *name, u32 id, struct dstb_secret *secret)
{
	const struct dstb_secret *found;
	const struct stored_key *stored;

	guard(mutex)(&keys_lock);
	stored = lookup(net, name);
	found = stored ? dstb_key_secret(&stored->key, id) : NULL;
	if (found && secret)
		*secret = *found;
	return found;
}

/* Gets the @name of key number @index; DST_WIRE_KEY_NAME bytes. Returns false after the last. */
bool dstb_key_name(struct net *net, unsigned long index, char *name)
{
	const struct stored_key *stored;

	guard(mutex)(&keys_lock);
	list_for_each_entry(stored, &keys, list)
		if (net_eq(stored->net, net) && !index--)
			return strscpy(name, stored->key.name, DST_WIRE_KEY_NAME) > 0;
	return false;
}

/* Erases the keys of a namespace that ends. */
void dstb_keys_net_exit(struct net *net)
{
	char name[DST_WIRE_KEY_NAME];

	while (dstb_key_name(net, 0, name))
		dstb_key_set(net, name, NULL, 0);
}
