/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Whether a single extent has the copies that a request needs.
 */
#ifndef _DSTB_LAST_HOLDERS_H
#define _DSTB_LAST_HOLDERS_H

#include "node/node.h"

/*
 * Returns false if each extent has enough holders in sync, and none has a last holder. Any context.
 */
static inline bool dstb_nodes_some_wait(const struct dstb_node_set *set)
{
	smp_rmb(); /* the states of the nodes, then this: pairs with dstb_nodes_publish() */
	return unlikely(READ_ONCE(set->shortage.some_wait));
}

enum dstb_permit dstb_nodes_ask_access(struct dstb_node_set *set, u32 extent, bool write,
				       u32 *last_holders);
bool dstb_node_is_last_holder_of(const struct dstb_node *node, u32 extent);
bool dstb_node_may_leave_with_last_copies(const struct dstb_node *node);

/* Decides whether a request for @extent may go on, as dstb_core_access(). Any context. */
static inline enum dstb_permit dstb_nodes_access(struct dstb_node_set *set, u32 extent, bool write)
{
	return dstb_nodes_some_wait(set) ? dstb_nodes_ask_access(set, extent, write, NULL) :
					   DSTB_ACCESS_GOES;
}

#endif /* _DSTB_LAST_HOLDERS_H */
