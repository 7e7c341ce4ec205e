// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * tier: keeps the extents that are used most on the fast nodes, which are those with the highest
 * weight. Each extent is stored on one node. For redundancy, use mirrors as nodes.
 *
 * An extent moves to a fast node when its heat reaches the parameter "hot". It moves back when its
 * heat is below a quarter of that, and less than a quarter of the fast slots is free. The gap
 * between the two limits keeps extents from moving back and forth. The free quarter lets extents
 * trade places, so it does not count for the size of the volume. A hot extent never displaces
 * another.
 *
 * As an example, it shows heat, and a tick() that asks for passes.
 */
#include "dst_policy.bpf.h"

enum { FAST_WEIGHT, RESERVE, HOT };	/* indexes of priv */

int DSTB_PROG(layout, tier_layout, struct dstb_layout_args *args)
{
	__u64 hot = dstb_layout_param(args, "hot", 256);
	__u32 i;

	if (hot < 4 || hot > 65535)
		return dstb_layout_refuse(args, "hot must be from 4 to 65535");
	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = dstb_get_node(args, i);

		if (node.flags & DSTB_VIEW_LEAVING || node.weight < args->priv[FAST_WEIGHT])
			continue;
		if (node.weight > args->priv[FAST_WEIGHT])
			args->priv[RESERVE] = 0;
		args->priv[FAST_WEIGHT] = node.weight;
		args->priv[RESERVE] += node.slots;
	}
	if (!args->nr_extents && args->priv[RESERVE] == args->capacity)
		return dstb_layout_refuse(args,
					  "all nodes have the same weight: give the fast nodes a higher weight, as in /dev/sdb,weight=200");
	args->priv[RESERVE] = (args->priv[RESERVE] + 3) / 4;
	args->priv[HOT] = hot;
	args->capacity -= args->priv[RESERVE];
	return 0;
}

/* Returns the emptiest node of a tier, or -1 if all are full. Adds their free slots to *@room. */
static __always_inline int find_room(struct dstb_layout *layout,
				     const struct dstb_layout_node *nodes, bool fast, __u64 *room)
{
	__u64 best = 0;
	__u32 i;

	bpf_for(i, 0, layout->nr_nodes) {
		const struct dstb_layout_node *node = dstb_node(nodes, i);
		bool is_fast = node->weight == layout->priv[FAST_WEIGHT];

		if (node->flags & DSTB_VIEW_LEAVING || node->absent_ms || is_fast != fast)
			continue;
		*room += node->free_slots;
		best = dstb_max(best, (__u64)node->free_slots << 8 | i);
	}
	return best >> 8 ? (int)(best & 255) : -1;
}

int DSTB_PROG(place, tier_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u64 heat = where->reads + where->writes, fast_room = 0, slow_room = 0;
	int node, fast, slow;

	if (!nodes)
		return -EINVAL;
	fast = find_room(layout, nodes, true, &fast_room);
	slow = find_room(layout, nodes, false, &slow_room);
	node = dstb_best_holder(nodes, where);
	if (node < 0)
		node = slow < 0 ? fast : slow;
	if (node < 0)
		return DSTB_PLACE_FULL;
	if (dstb_node(nodes, node)->weight != layout->priv[FAST_WEIGHT]) {
		if (fast >= 0 && heat >= layout->priv[HOT])
			node = fast;
	} else if (slow >= 0 && heat < layout->priv[HOT] / 4 && fast_room < layout->priv[RESERVE]) {
		node = slow;
	}
	dstb_place_node(where, node);
	return DSTB_PLACE_NAMED;
}

void DSTB_PROG(tick, tier_tick, struct dstb_layout *layout, struct dstb_tick *tick)
{
	tick->pass = 1;	/* DST begins one each minute */
}

DSTB_POLICY(tier,
	    .description = "hot extents on the nodes with the highest weight; no redundancy",
	    .parameters = "hot: requests in a minute that make an extent hot (default 256)",
	    .layout = (void *)tier_layout,
	    .place = (void *)tier_place,
	    .tick = (void *)tier_tick);
