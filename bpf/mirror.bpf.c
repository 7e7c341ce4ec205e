// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * mirror: each node has a copy of all data (RAID1 with up to 16 nodes).
 *
 * Parameter acks: how many copies must be durable before a write is acknowledged. Default: all
 * copies that are in sync. DST writes the other copies too, but does not wait for them. If fewer
 * copies than acks are in sync, writes fail, because acks is a promise.
 *
 * Use it for data that must survive the loss of all nodes but one. The smallest node decides the
 * size of the volume. A write takes as long as the slowest node that must acknowledge it. Reads use
 * a local node if there is one. Otherwise they use the node that is expected to answer first,
 * according to its latency and its requests in flight.
 *
 * As an example, it shows a place() with several legs, a pick_read() that compares nodes, and
 * acks().
 */
#include "dst_policy.bpf.h"

#define PRIV_ACKS	0

int DSTB_PROG(layout, mirror_layout, struct dstb_layout_args *args)
{
	__u64 acks = dstb_layout_param(args, "acks", 0), smallest = ~0ULL;
	__u32 block = args->block_size >> DSTB_SECTOR_SHIFT;
	__u32 i;

	if (args->nr_nodes > DSTB_MAX_LEGS)
		return dstb_layout_refuse(args, "a mirror has at most 16 nodes");
	if (acks > args->nr_nodes)
		return dstb_layout_refuse(args, "acks is more than the number of nodes");

	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = {};

		dstb_layout_node(args, i, &node, sizeof(node));
		if (node.size < smallest)
			smallest = node.size;
	}
	args->capacity = smallest & ~(__u64)(block - 1);
	args->run = 0;
	args->copies = args->nr_nodes;
	args->priv[PRIV_ACKS] = acks;
	return 0;
}

int DSTB_PROG(place, mirror_place, struct dstb_layout *layout, struct dstb_place *where)
{
	__u32 i;

	for (i = 0; i < DSTB_MAX_LEGS && i < layout->nr_nodes; i++)
		dstb_place_leg(where, i, where->sector);
	return 0;
}

int DSTB_PROG(pick_read, mirror_pick_read, struct dstb_layout *layout, struct dstb_pick *pick)
{
	bool best_local = false;
	__u64 least = ~0ULL;
	__u32 i;
	int best = -1;

	for (i = 0; i < DSTB_MAX_LEGS && i < pick->nr_legs; i++) {
		struct dstb_node_view view = {};
		__u64 cost;
		bool local;

		if (dstb_pick_view(pick, i, &view, sizeof(view)))
			break;
		local = view.flags & DSTB_VIEW_LOCAL;
		/* A node that was never read has no latency yet. It costs 0, so it is tried. */
		cost = view.latency_ns * (view.in_flight + 1);
		if (local == best_local ? cost >= least : best_local)
			continue;
		best_local = local;
		least = cost;
		best = i;
	}
	return best;
}

int DSTB_PROG(acks, mirror_acks, struct dstb_layout *layout, struct dstb_acks *acks)
{
	return layout->priv[PRIV_ACKS];
}

DSTB_POLICY(mirror,
	    .description = "each node has a copy of all data (RAID1)",
	    .parameters = "acks: copies that a write waits for (default: all in sync)",
	    .layout = (void *)mirror_layout,
	    .place = (void *)mirror_place,
	    .pick_read = (void *)mirror_pick_read,
	    .acks = (void *)mirror_acks);
