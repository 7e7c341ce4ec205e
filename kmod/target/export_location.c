// SPDX-License-Identifier: GPL-2.0
/*
 * Where other machines reach the exports of this one.
 */
#include "net/location.h"
#include "target/target.h"

/* Returns the name of the first key that a primary could use, or NULL. */
static const char *key_of(const struct dstb_export *exp)
{
	const struct dstb_access *access = &exp->arb.config.access;
	const struct dstb_rule *rule;

	for (rule = access->rules; rule < access->rules + access->nr_rules; rule++)
		if (rule->right >= DST_RIGHT_WRITE && str_has_prefix(rule->name, "key:"))
			return rule->name + strlen("key:");
	return NULL;
}

/* Copies key_of() an export to @key, if there is one; DST_WIRE_KEY_NAME bytes. May sleep. */
void dstb_export_key(struct net *net, const char *name, char *key)
{
	const struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, name);
	if (exp && key_of(exp))
		strscpy(key, key_of(exp), DST_WIRE_KEY_NAME);
}

static bool is_reached(const struct dstb_export *exp, const struct dst_disk_location *at)
{
	u32 i;

	for (i = 0; !strcmp(at->export, exp->arb.config.name) && i < exp->arb.config.nr_listen; i++)
		if (dstb_location_reaches(at, exp->net, &exp->arb.config.listen[i]))
			return true;
	return false;
}

/**
 * dstb_export_is_at() - check whether a location is an export of this machine
 * @net:	network namespace
 * @at:		the location
 *
 * Context: process, may sleep.
 * Return: true if it is.
 */
bool dstb_export_is_at(struct net *net, const struct dst_disk_location *at)
{
	const struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, at->export);
	return exp && exp->added && is_reached(exp, at);
}

/**
 * dstb_export_locate() - update the location of an export of this machine
 * @net:	network namespace
 * @name:	name of the export
 * @own:	an address of this machine, in place of a wildcard; all zero if none is known
 * @at:		its location so far. That stays if it still leads there: it may have a host name
 *
 * Context: process, may sleep.
 */
void dstb_export_locate(struct net *net, const char *name, const struct in6_addr *own,
			struct dst_disk_location *at)
{
	const struct dstb_export *exp;
	u32 i;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, name);
	if (!exp || !exp->added)
		return;
	if (!is_reached(exp, at))
		memset(at, 0, sizeof(*at));
	for (i = 0; !at->transport && i < exp->arb.config.nr_listen; i++)
		dstb_location_of_listener(at, &exp->arb.config.listen[i], own, name);
	if (!at->transport)
		return;
	at->flags = (at->flags & ~DST_DISK_KEYED) | (key_of(exp) ? DST_DISK_KEYED : 0);
	/* An initiator with a key learns from the export whether it needs TLS. */
	if (at->transport != DST_DISK_MPTCP)
		at->transport = dstb_access_names(&exp->arb.config.access, "cert:") ? DST_DISK_TLS :
										      DST_DISK_TCP;
}

/* Returns true if this machine has an export with this name, and without a disk. May sleep. */
bool dstb_export_is_diskless(struct net *net, const char *name)
{
	const struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, name);
	return exp && !exp->removed && !exp->bdev;
}
