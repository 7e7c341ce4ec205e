// SPDX-License-Identifier: GPL-2.0
/*
 * The list of exports.
 */
#include <net/net_namespace.h>

#include "target/target.h"

/* target.h says what it protects. */
DEFINE_MUTEX(dstb_target_lock);
LIST_HEAD(dstb_exports);

/**
 * dstb_export_lookup() - find an export by name, even one that is being added or removed
 * @net:	network namespace
 * @name:	name of the export
 *
 * Context: process; dstb_target_lock held.
 * Return: the export without a reference, or NULL.
 */
struct dstb_export *dstb_export_lookup(struct net *net, const char *name)
{
	struct dstb_export *exp;

	lockdep_assert_held(&dstb_target_lock);
	list_for_each_entry(exp, &dstb_exports, list)
		if (net_eq(exp->net, net) && !strcmp(exp->arb.config.name, name))
			return exp;
	return NULL;
}

/* Finds the export that a command names. Sets the error message if it is missing or removed. */
struct dstb_export *dstb_export_require(struct net *net, const char *name,
					struct dstb_errmsg *errmsg)
{
	struct dstb_export *exp = dstb_export_lookup(net, name);

	if (exp && !exp->removed)
		return exp;
	dstb_set_error_msg(errmsg, "no export named '%s'", name);
	return NULL;
}

static bool listens_at(const struct dstb_export *exp, const struct dstb_listener *listener)
{
	u32 i;

	for (i = 0; !exp->removed && i < exp->arb.config.nr_listen; i++)
		if (exp->listeners[i] == listener)
			return true;
	return false;
}

/* Iterates over the exports that share a listener. Begins and ends with NULL. */
struct dstb_arbiter *dstb_export_next_at(const struct dstb_port *port, struct dstb_arbiter *arb)
{
	struct dstb_export *exp = arb ? container_of(arb, struct dstb_export, arb) : NULL;

	lockdep_assert_held(&dstb_target_lock);
	exp = list_prepare_entry(exp, &dstb_exports, list);
	list_for_each_entry_continue(exp, &dstb_exports, list)
		if (listens_at(exp, container_of(port, struct dstb_listener, port)))
			return &exp->arb;
	return NULL;
}
