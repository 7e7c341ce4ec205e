// SPDX-License-Identifier: GPL-2.0
/*
 * Asks the recovery core about single extents, for requests and the resync:
 * recovery/last_holders.c.
 *
 * The caller holds the extent lock shared, or keeps the map from being replaced.
 */
#include "node/last_holders.h"

/**
 * dstb_nodes_ask_access() - the slow path of dstb_nodes_access()
 * @set:	the nodes of the volume
 * @extent:	the extent
 * @write:	the request changes data
 * @last_holders: NULL, or gets a bit for each holder that is a last holder, in the order of the
 *		entry
 *
 * Context: any.
 * Return: as dstb_core_access().
 */
enum dstb_permit dstb_nodes_ask_access(struct dstb_node_set *set, u32 extent, bool write,
				       u32 *last_holders)
{
	struct dstb_extent entry;
	u32 i;

	guard(spinlock_irqsave)(&set->lock);
	dstb_map_get(&set->map, extent, &entry);
	for (i = 0; last_holders && i < entry.nr; i++)
		*last_holders |=
			dstb_core_is_last_holder(set->core, &entry, dstb_slot_node(entry.slots[i]))
			<< i;
	return dstb_core_access(set->core, &entry, write);
}

/**
 * dstb_node_is_last_holder_of() - check whether a node that is not in sync has the last copy of an
 *		extent
 * @node:	the node
 * @extent:	any extent
 *
 * Context: any.
 * Return: true if it has.
 */
bool dstb_node_is_last_holder_of(const struct dstb_node *node, u32 extent)
{
	struct dstb_node_set *set = node->set;
	struct dstb_extent entry;

	if (likely(!dstb_node_is_last_holder(node)))
		return false;
	guard(spinlock_irqsave)(&set->lock);
	dstb_map_get(&set->map, extent, &entry);
	return dstb_extent_find(&entry, node->index) < entry.nr &&
	       dstb_core_is_last_holder(set->core, &entry, node->index);
}

/* Returns true if the nodes in service could go on without a node that is in sync. Any context. */
bool dstb_node_may_leave_with_last_copies(const struct dstb_node *node)
{
	guard(spinlock_irqsave)(&node->set->lock);
	return dstb_core_has_quorum(node->set->core) &&
	       dstb_core_may_leave_with_last_copies(node->set->core, node->index,
						    DSTB_OTHERS_READY);
}
