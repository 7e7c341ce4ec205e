// SPDX-License-Identifier: GPL-2.0
/*
 * The defaults for callbacks that a policy does not implement. They run in any context.
 */
#include <linux/blkdev.h>
#include <linux/math.h>
#include <linux/minmax.h>

#include "policy/policy.h"

/*
 * Concatenates the nodes. The value of a node is the sector of the volume at which it begins. A
 * partial block at the end of a node stays unused.
 */
void dstb_default_layout(struct dstb_layout_args *args, struct dstb_layout_node *nodes)
{
	u32 block = args->block_size >> SECTOR_SHIFT;
	u64 start = 0;
	u32 i;

	for (i = 0; i < args->nr_nodes; i++) {
		nodes[i].value = start;
		start += round_down(nodes[i].size, block);
	}
	args->capacity = start;
	args->run = 0;
	args->copies = 1;
	args->min_copies = 1;
}

/*
 * Places a run in a concatenation, and shortens it to the end of its node. The values of the nodes
 * must ascend from 0.
 */
void dstb_default_place(const struct dstb_layout *layout, const struct dstb_layout_node *nodes,
			struct dstb_place *where, struct dstb_placement *out)
{
	u32 block = layout->block_size >> SECTOR_SHIFT;
	u32 low = 0, high = layout->nr_nodes;
	u64 offset, left;

	/* Find the last node that begins at or before the sector. */
	while (high - low > 1) {
		u32 mid = (low + high) / 2;

		if (nodes[mid].value <= where->sector)
			low = mid;
		else
			high = mid;
	}
	offset = where->sector - nodes[low].value;
	left = round_down(nodes[low].size, block);
	left = left > offset ? left - offset : 0;
	where->run = min_t(u64, where->run, left);
	out->legs[0].node = low;
	out->legs[0].sector = offset;
	out->nr_legs = 1;
}

/* Returns the leg whose node has the fewest legs in flight. @nr_legs is at least 1. */
u32 dstb_default_pick_read(const struct dstb_pick_leg *legs, u32 nr_legs)
{
	u32 best = 0, least = atomic_read(&legs[0].stats->in_flight);
	u32 i;

	for (i = 1; i < nr_legs && least; i++) {
		u32 n = atomic_read(&legs[i].stats->in_flight);

		if (n < least) {
			least = n;
			best = i;
		}
	}
	return best;
}
