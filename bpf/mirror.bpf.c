// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * mirror: each node has a copy of all data (RAID1 with up to 16 nodes).
 *
 * A write waits for all copies in sync. With fewer of them than the parameter min_copies, writes
 * wait until more copies are back. The default is 1.
 *
 * Use it for data that must survive the loss of all nodes but one. The smallest node decides the
 * size of the volume. A write takes as long as the slowest node. Reads use a local node if there is
 * one. Otherwise they use the node that is expected to answer first, according to its latency and
 * its requests in flight.
 *
 * As an example, it shows a place() with several legs, and a pick_read() that compares nodes.
 */
#include "dst_policy.bpf.h"

int DSTB_PROG(layout, mirror_layout, struct dstb_layout_args *args)
{
	__u64 min_copies = dstb_layout_param(args, "min_copies", 1), smallest = ~0ULL;
	__u32 block = args->block_size >> DSTB_SECTOR_SHIFT;
	__u32 i;

	if (args->nr_nodes > DSTB_MAX_LEGS)
		return dstb_layout_refuse(args, "a mirror has at most 16 nodes");
	if (!min_copies || min_copies > args->nr_nodes)
		return dstb_layout_refuse(args,
					  "min_copies must be from 1 to the number of copies");

	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = {};

		dstb_layout_node(args, i, &node, sizeof(node));
		if (node.size < smallest)
			smallest = node.size;
	}
	args->capacity = smallest & ~(__u64)(block - 1);
	args->run = 0;
	args->copies = args->nr_nodes;
	args->min_copies = min_copies;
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

DSTB_POLICY(mirror,
	    .description = "each node has a copy of all data (RAID1)",
	    .parameters = "min_copies: writes wait while fewer copies are in sync (default 1)",
	    .layout = (void *)mirror_layout,
	    .place = (void *)mirror_place,
	    .pick_read = (void *)mirror_pick_read);
