// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * hedge: a mirror that also sends a read to another copy, if it has no answer after a fixed time.
 *
 * Use it if no read may wait for a disk that stalls. By default DST hedges only after it has seen a
 * late read, so that first one waits. The price is a copy of the data of each read. Choose a time
 * that few reads exceed, because each hedge is more load.
 *
 * As an example, it shows a pick_read() that leaves the choice to DST, and only sets the hedge.
 */
#include "dst_policy.bpf.h"

enum { HEDGE_US };	/* indexes of priv */

int DSTB_PROG(layout, hedge_layout, struct dstb_layout_args *args)
{
	__u64 after = dstb_layout_param(args, "after", 1000);

	if (after > DSTB_HEDGE_MAX)
		return dstb_layout_refuse(args, "after must be from 0 to 1000000 microseconds");
	args->priv[HEDGE_US] = after ?: DSTB_HEDGE_NEVER;
	return dstb_mirror_layout(args);
}

int DSTB_PROG(place, hedge_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_mirror_place(layout, where);
}

int DSTB_PROG(pick_read, hedge_pick_read, struct dstb_layout *layout, struct dstb_pick *pick)
{
	pick->hedge_us = layout->priv[HEDGE_US];
	return -1;
}

DSTB_POLICY(hedge,
	    .description = "a mirror that sends a late read to another copy, too",
	    .parameters = "after: microseconds until a read is late; 0: never (default 1000)\n"
			  "min_copies: writes wait while fewer copies are in sync (default 1)",
	    .layout = (void *)hedge_layout,
	    .place = (void *)hedge_place,
	    .pick_read = (void *)hedge_pick_read);
