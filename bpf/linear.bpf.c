// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * linear: fills the nodes one after the other. Each extent is stored on one node.
 *
 * Use it for a volume that is larger than a node. The nodes may have any sizes. There is no
 * redundancy: if a node is lost, its part of the volume is lost. Sequential I/O uses one node at a
 * time. An extent moves only if its node is removed, or given up.
 *
 * It works like the built-in default. As an example, it shows a place() that keeps holders. It
 * needs no layout(), because the default is one copy on all nodes.
 */
#include "dst_policy.bpf.h"

static __always_inline int find_room(const struct dstb_layout_node *nodes, __u32 nr_nodes)
{
	__u32 i;

	bpf_for(i, 0, nr_nodes) {
		const struct dstb_layout_node *node = dstb_node(nodes, i);

		if (node->free_slots && !(node->flags & (DSTB_VIEW_LEAVING | DSTB_VIEW_ABANDONED)))
			return i;
	}
	return -1;
}

int DSTB_PROG(place, linear_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	int node;

	if (!nodes)
		return -EINVAL;
	node = dstb_best_holder(nodes, where);
	if (node < 0)
		node = find_room(nodes, layout->nr_nodes);
	if (node < 0)
		return DSTB_PLACE_FULL;
	dstb_place_node(where, node);
	return DSTB_PLACE_NAMED;
}

DSTB_POLICY(linear,
	    .description = "the nodes one after the other; no redundancy",
	    .place = (void *)linear_place);
