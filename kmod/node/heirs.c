// SPDX-License-Identifier: GPL-2.0
/*
 * Asks the recovery core about single extents, for requests and the resync: recovery/heirs.c.
 *
 * The caller has passed the gate of the extent, or keeps the map from being replaced.
 */
#include "node/heirs.h"

/**
 * dstb_nodes_ask_access() - the slow path of dstb_nodes_access()
 * @set:	the nodes of the volume
 * @extent:	the extent
 * @write:	the request changes data
 * @heirs:	NULL, or gets a bit for each holder that is an heir, in the order of the entry
 *
 * Context: any.
 * Return: as dstb_core_access().
 */
enum dstb_permit dstb_nodes_ask_access(struct dstb_node_set *set, u32 extent, bool write,
				       u32 *heirs)
{
	struct dstb_extent entry;
	u32 i;

	guard(spinlock_irqsave)(&set->lock);
	dstb_map_get(&set->map, extent, &entry);
	for (i = 0; heirs && i < entry.nr; i++)
		*heirs |= dstb_core_is_heir(set->core, &entry, dstb_slot_node(entry.slots[i])) << i;
	return dstb_core_access(set->core, &entry, write);
}

/**
 * dstb_node_is_heir_of() - check whether a node that is not in sync has the last copy of an extent
 * @node:	the node
 * @extent:	any extent
 *
 * Context: any.
 * Return: true if it has.
 */
bool dstb_node_is_heir_of(const struct dstb_node *node, u32 extent)
{
	struct dstb_node_set *set = node->set;
	struct dstb_extent entry;

	if (likely(!dstb_node_is_heir(node)))
		return false;
	guard(spinlock_irqsave)(&set->lock);
	dstb_map_get(&set->map, extent, &entry);
	return dstb_extent_find(&entry, node->index) < entry.nr &&
	       dstb_core_is_heir(set->core, &entry, node->index);
}

/* Returns true if the nodes in service could go on without a node that is in sync. Any context. */
bool dstb_node_may_bequeath(const struct dstb_node *node)
{
	guard(spinlock_irqsave)(&node->set->lock);
	return dstb_core_has_quorum(node->set->core) &&
	       dstb_core_may_bequeath(node->set->core, node->index, DSTB_OTHERS_READY);
}
