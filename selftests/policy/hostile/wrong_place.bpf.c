// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * wrong_place: puts extent e on the nodes e + shift and the next one. The switch selects other
 * answers, for the extents from the parameter "from" on.
 * 1: no node
 * 2: one node
 * 3: three nodes
 * 4: 17 nodes
 * 5: a node twice
 * 6: a node that does not exist
 * 7: returns an error
 * 8: returns an invalid value
 * 9: keeps the holders, even of a new extent
 * 10: the last two nodes, even if they are leaving
 * 100: tick() asks for a pass. Extent 0 moves, and extent e gets the answer e
 * 101: a valid answer, which never names the present holders
 * 102: layout() and place() want three copies, and tick() asks for a pass
 */
#include "hostile.h"

enum { SHIFT, FROM };	/* indexes of priv */

HOSTILE_SWITCH(wrong_place);

int DSTB_PROG(layout, wrong_layout, struct dstb_layout_args *args)
{
	args->priv[SHIFT] = dstb_layout_param(args, "shift", 0);
	args->priv[FROM] = dstb_layout_param(args, "from", 0);
	args->capacity = dstb_fewest_slots(args);
	return dstb_set_copies(args, hostile_switch(&k_wrong_place) == 102 ? 3 : 2);
}

static __always_inline int name(struct dstb_place *where, __u32 first, __u32 count, __u32 n)
{
	__u32 i;

	bpf_for(i, 0, count)
		dstb_place_node(where, (first + i) % n);
	return DSTB_PLACE_NAMED;
}

int DSTB_PROG(place, wrong_answer, struct dstb_layout *layout, struct dstb_place *where)
{
	__u32 level = where->extent < layout->priv[FROM] ? 0 : hostile_switch(&k_wrong_place);
	__u32 n = layout->nr_nodes - layout->nr_leaving, i;
	__u32 first = where->extent + layout->priv[SHIFT] + (level == 100);

	switch (level == 100 ? where->extent : level) {
	case 1:
		return name(where, first, 0, n);
	case 2:
		return name(where, first, 1, n);
	case 3:
	case 102:
		return name(where, first, 3, n);
	case 4:
		return name(where, first, DSTB_MAX_LEGS + 1, n);
	case 5:
		return name(where, first, 2, 1);
	case 6:
		return name(where, layout->nr_nodes - 1, 2, ~0U);
	case 7:
		name(where, first, 2, n);
		return -EINVAL;
	case 8:
		name(where, first, 2, n);
		return 7;
	case 9:
		return DSTB_PLACE_KEEP;
	case 10:
		return name(where, layout->nr_nodes - 2, 2, layout->nr_nodes);
	case 101:
		bpf_for(i, 0, n)
			if (!dstb_holds(where, i))
				return name(where, i, 2, n);
		return -EINVAL;
	default:
		return name(where, first, 2, n);
	}
}

void DSTB_PROG(tick, wrong_tick, struct dstb_layout *layout, struct dstb_tick *tick)
{
	__u32 level = hostile_switch(&k_wrong_place);

	tick->pass = level == 100 || level == 102;
}

DSTB_POLICY(wrong_place,
	    .layout = (void *)wrong_layout,
	    .place = (void *)wrong_answer,
	    .tick = (void *)wrong_tick);
