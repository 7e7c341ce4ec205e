// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * night: a mirror whose nodes are resynced only in a window of each day.
 *
 * Use it if a link is needed, or expensive, during the day. The price: a node that has missed a
 * write is no copy until the next window. So keep enough other copies.
 *
 * As an example, it shows a resync_next() that says "not now".
 */
#include "dst_policy.bpf.h"

enum { FROM, HOURS };	/* indexes of priv */

int DSTB_PROG(layout, night_layout, struct dstb_layout_args *args)
{
	__u64 from = dstb_layout_param(args, "from", 22),
	      hours = dstb_layout_param(args, "hours", 8);

	if (from > 23)
		return dstb_layout_refuse(args, "from must be an hour from 0 to 23");
	if (!hours || hours > 24)
		return dstb_layout_refuse(args, "hours must be from 1 to 24");
	args->priv[FROM] = from;
	args->priv[HOURS] = hours;
	return dstb_mirror_layout(args);
}

int DSTB_PROG(place, night_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_mirror_place(layout, where);
}

int DSTB_PROG(resync_next, night_resync_next, struct dstb_layout *layout,
	      struct dstb_resync_next *next)
{
	__u64 since = (next->time / 3600 + 24 - layout->priv[FROM]) % 24;

	return since < layout->priv[HOURS] ? -1 : DSTB_RESYNC_LATER;
}

DSTB_POLICY(night,
	    .description = "a mirror that resyncs only in a window of each day",
	    .parameters = "from: the hour at which the window opens, in UTC (default 22)\n"
			  "hours: its length (default 8)\n"
			  "min_copies: writes wait while fewer copies are in sync (default 1)",
	    .layout = (void *)night_layout,
	    .place = (void *)night_place,
	    .resync_next = (void *)night_resync_next);
