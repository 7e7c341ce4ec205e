// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * skeleton: a policy for DST. It keeps the holders of an extent, and takes missing ones from the
 * nodes in turn. See /usr/include/dst/dst_policy.h for all callbacks and types.
 */
#include <dst/dst_policy.bpf.h>

/* Called when the nodes or the parameters change. Sets the copies, and how many extents fit. */
int DSTB_PROG(layout, skeleton_layout, struct dstb_layout_args *args)
{
	__u64 copies = dstb_layout_param(args, "copies", 2);
	int err = dstb_set_copies(args, copies);

	if (err)
		return err;
	args->capacity = dstb_fewest_slots(args) * (args->nr_nodes - args->nr_leaving) / copies;
	return 0;
}

/* Called for each new extent, and for each extent in a pass. Names layout->copies nodes. */
int DSTB_PROG(place, skeleton_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u32 n = layout->nr_nodes, missing = layout->copies, i;

	if (!nodes)
		return -EINVAL;
	/* The first round takes the holders, and the second one other nodes. */
	bpf_for(i, 0, 2 * n) {
		__u32 node = (where->extent * layout->copies + i) % n;
		bool first_round = i < n;

		if (dstb_holds(where, node) != first_round || !dstb_fits(nodes, where, node))
			continue;
		dstb_place_node(where, node);
		if (!--missing)
			return DSTB_PLACE_NAMED;
	}
	return DSTB_PLACE_FULL;
}

DSTB_POLICY(skeleton,
	    .description = "copies on the nodes in turn",
	    .parameters = "copies: copies of each extent (default 2)\n"
			  "min_copies: writes wait while fewer copies are in sync (default 1)",
	    .layout = (void *)skeleton_layout,
	    .place = (void *)skeleton_place);
