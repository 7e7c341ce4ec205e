// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* wrong_pick: pick_read() returns a copy that does not exist, or too long a time for a hedge. */
#include "hostile.h"

int DSTB_PROG(layout, wrong_pick_layout, struct dstb_layout_args *args)
{
	hostile_mirror_layout(args);
	return 0;
}

int DSTB_PROG(place, wrong_pick_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return hostile_mirror_place(layout, where);
}

int DSTB_PROG(pick_read, wrong_pick_read, struct dstb_layout *layout, struct dstb_pick *pick)
{
	if (pick->sector)
		return pick->nr_legs;
	pick->hedge_us = DSTB_HEDGE_MAX + 1;
	return 0;
}

DSTB_POLICY(wrong_pick,
	    .layout = (void *)wrong_pick_layout,
	    .place = (void *)wrong_pick_place,
	    .pick_read = (void *)wrong_pick_read);
