// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * random: place() names valid holders at random, and tick() asks for a pass each minute. So data
 * moves all the time, if the nodes have free slots. Parameters: copies (2, or 1 on a single node),
 * or data and parity; min_copies. The capacity is what fits with any luck. With write_behind=1,
 * nodes also enter write-behind mode or count as slow at random. With slow=0, none counts as slow.
 */
#include "hostile.h"

#define TURN_NS 13000000000ULL /* for so long a node keeps its assessment */

int DSTB_PROG(layout, random_layout, struct dstb_layout_args *args)
{
	__u32 n = args->nr_nodes - args->nr_leaving, copies, full;
	__u64 data = dstb_layout_param(args, "data", 0);
	int err = data ? dstb_set_shards(args, data, dstb_layout_param(args, "parity", 1)) :
			 dstb_set_copies(args, dstb_layout_param(args, "copies", n > 1 ? 2 : 1));

	if (err)
		return err;
	args->priv[0] = dstb_layout_param(args, "write_behind", 0);
	args->priv[1] = dstb_layout_param(args, "slow", 2);
	/* An extent finds no room only if so many nodes are full. */
	copies = args->copies;
	full = n - copies + 1;
	args->capacity = dstb_fewest_slots(args) * (full > copies ? full : copies) / copies;
	return 0;
}

/* A node that is not in sync can't get a new copy. */
static __always_inline bool is_candidate(const struct dstb_layout_node *nodes,
					 struct dstb_place *where, __u32 i)
{
	return dstb_fits(nodes, where, i) &&
	       (!where->nr_holders || dstb_node(nodes, i)->flags & DSTB_VIEW_IN_SYNC ||
		dstb_holds(where, i));
}

int DSTB_PROG(place, random_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u32 wanted = layout->copies, left = layout->nr_nodes, i;

	if (!nodes)
		return -EINVAL;
	bpf_for(i, 0, layout->nr_nodes)
		left -= !is_candidate(nodes, where, i);
	if (left < wanted)
		return DSTB_PLACE_FULL;
	bpf_for(i, 0, layout->nr_nodes) {
		if (!is_candidate(nodes, where, i))
			continue;
		if (bpf_get_prandom_u32() % left < wanted) {
			dstb_place_node(where, i);
			wanted--;
		}
		left--;
	}
	return DSTB_PLACE_NAMED;
}

void DSTB_PROG(tick, random_tick, struct dstb_layout *layout, struct dstb_tick *tick)
{
	tick->pass = 1;	/* DST begins one each minute */
}

/* The assessments of the nodes change at different times. */
static __always_inline __u64 throw_dice(__u32 node)
{
	__u64 turn = (bpf_ktime_get_ns() + node * TURN_NS / 3) / TURN_NS;

	return dstb_hash(turn * DSTB_MAX_LEGS + node);
}

int DSTB_PROG(write_behind, random_write_behind, struct dstb_layout *layout,
	      struct dstb_write_behind *write_behind)
{
	__u64 dice = throw_dice(write_behind->node);

	write_behind->copies = dice % 4 ? 1 : 2;
	write_behind->limit = DSTB_BACKLOG_MIN;
	write_behind->resync = dice / 32 % 3 == 0;
	return layout->priv[0] && dice / 4 % 8 < 2 ? DSTB_WRITE_BEHIND_ASYNC : DSTB_WRITE_BEHIND_NO;
}

int DSTB_PROG(assess, random_assess, struct dstb_layout *layout, struct dstb_assess *assess)
{
	__u64 dice = throw_dice(assess->node);

	assess->copies = layout->priv[1];
	if (!layout->priv[0] || !layout->priv[1])
		return -1;
	assess->copies = dice / 4 % 8 == 3 ? 0 : dice % 4 ? 1 : 2;
	return dice / 4 % 8 == 2 ? DSTB_ASSESS_SLOW : -1;
}

DSTB_POLICY(random,
	    .layout = (void *)random_layout,
	    .place = (void *)random_place,
	    .tick = (void *)random_tick,
	    .assess = (void *)random_assess,
	    .write_behind = (void *)random_write_behind);
