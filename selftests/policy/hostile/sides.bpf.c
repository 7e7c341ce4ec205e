// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * sides: the switch selects what arbitrate() does.
 * 0: uses the default
 * 1: lets the running volume win
 * 2: lets neither side win
 * 3: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(sides);

int DSTB_PROG(arbitrate, sides_arbitrate, struct dstb_layout *layout,
	      struct dstb_arbitrate *arbitrate)
{
	struct dstb_node_view view = {};

	/* Check the arguments: the node must exist and be unused, and the volume has a quorum. */
	if (dstb_member_view(layout, arbitrate->node, &view, sizeof(view)) ||
	    view.flags & (DSTB_VIEW_HERE | DSTB_VIEW_IN_SYNC) || !arbitrate->ours ||
	    !arbitrate->theirs || arbitrate->votes * 2 < arbitrate->nr_nodes)
		return 7;
	switch (hostile_switch(&k_sides)) {
	case 1:
		return 1;
	case 2:
		return 0;
	case 3:
		return 2;
	default:
		return -1;
	}
}

HOSTILE_RECOVERY(sides, .arbitrate = (void *)sides_arbitrate);
