// SPDX-License-Identifier: GPL-2.0
/*
 * Looks up the name of a host again. The kernel runs key.dns_resolver of keyutils for that, in the
 * initial namespaces. That program may take long, and can't be interrupted. So nobody waits for a
 * lookup: its owner polls it, and may drop it at any time.
 */
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/inet.h>
#include <linux/refcount.h>
#include <linux/slab.h>

#include "lib/compat.h"
#include "lib/work.h"
#include "net/lookup.h"

/**
 * struct dstb_lookup - one lookup
 * @work:	asks the resolver
 * @refs:	one for @work, one for the owner
 * @old:	the address so far, with the name
 * @new:	the address to try instead; its length is 0 if there is none
 * @done:	@new is final
 */
struct dstb_lookup {
	struct work_struct work;
	refcount_t refs;
	struct dstb_addr old;
	struct dstb_addr new;
	bool done;
};

/* Replaces the IP address of @addr. Returns false if @text is none. */
static bool set_ip(struct dstb_addr *addr, const char *text)
{
	struct sockaddr_in6 *in6 = (void *)&addr->ss;
	struct sockaddr_in *in = (void *)&addr->ss;
	/* The port is at the same place in both families. */
	__be16 port = in->sin_port;
	bool v6 = strchr(text, ':');

	memset(&addr->ss, 0, sizeof(addr->ss));
	in->sin_family = v6 ? AF_INET6 : AF_INET;
	in->sin_port = port;
	addr->len = v6 ? sizeof(*in6) : sizeof(*in);
	return v6 ? in6_pton(text, -1, in6->sin6_addr.s6_addr, -1, NULL) :
		    in4_pton(text, -1, (u8 *)&in->sin_addr, -1, NULL);
}

/* Chooses nothing if the old address is in @list. Otherwise prefers the first of its family. */
static void choose(struct dstb_lookup *lookup, char *list)
{
	sa_family_t family = lookup->old.ss.ss_family;
	struct dstb_addr addr = lookup->old;
	const char *text;

	while ((text = strsep(&list, ","))) {
		if (!set_ip(&addr, text))
			continue;
		if (dstb_addr_equal(&addr, &lookup->old)) {
			lookup->new.len = 0;
			return;
		}
		if (!lookup->new.len ||
		    (lookup->new.ss.ss_family != family && addr.ss.ss_family == family))
			lookup->new = addr;
	}
}

static void lookup_fn(struct work_struct *work)
{
	struct dstb_lookup *lookup = container_of(work, struct dstb_lookup, work);
	char *list = NULL;

	if (refcount_read(&lookup->refs) > 1)
		list = dstb_dns_query(lookup->old.host);
	choose(lookup, list);
	kfree(list);
	smp_store_release(&lookup->done, true); /* pairs with dstb_lookup_is_done() */
	dstb_lookup_put(lookup);
}

/**
 * dstb_lookup_start() - begin to look up the host of an address
 * @addr:	a valid address
 *
 * Context: process, may sleep. Does not wait for the resolver.
 * Return: the lookup, for dstb_lookup_put(). NULL if @addr has no name, or without a resolver or
 * memory.
 */
struct dstb_lookup *dstb_lookup_start(const struct dstb_addr *addr)
{
	struct dstb_lookup *lookup;

	if (!IS_ENABLED(CONFIG_DNS_RESOLVER) || !addr->resolve ||
	    (addr->ss.ss_family != AF_INET && addr->ss.ss_family != AF_INET6))
		return NULL;
	lookup = kzalloc(sizeof(*lookup), GFP_NOIO);
	if (!lookup)
		return NULL;
	lookup->old = *addr;
	refcount_set(&lookup->refs, 2);
	INIT_WORK(&lookup->work, lookup_fn);
	queue_work(dstb_lookup_wq, &lookup->work);
	return lookup;
}

bool dstb_lookup_is_done(const struct dstb_lookup *lookup)
{
	return smp_load_acquire(&lookup->done); /* pairs with lookup_fn() */
}

/**
 * dstb_lookup_apply() - get the new address of a host
 * @lookup:	a lookup that is done
 * @addr:	is changed only if it is still the address that was looked up
 *
 * Context: any.
 * Return: true if @addr has changed.
 */
bool dstb_lookup_apply(const struct dstb_lookup *lookup, struct dstb_addr *addr)
{
	if (!lookup->new.len || !addr->resolve || strcmp(addr->host, lookup->old.host) ||
	    !dstb_addr_equal(addr, &lookup->old))
		return false;
	addr->ss = lookup->new.ss;
	addr->len = lookup->new.len;
	return true;
}

/* Drops a lookup, which may still run, or be NULL. Any context. */
void dstb_lookup_put(struct dstb_lookup *lookup)
{
	if (lookup && refcount_dec_and_test(&lookup->refs))
		kfree(lookup);
}
