// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * mirror: each node has a copy of all data (RAID1 with up to 16 nodes).
 *
 * A write waits for all copies in sync. With fewer of them than the parameter min_copies, writes
 * wait until more copies are back. The default is 1. A slow copy trails instead of slowing the
 * writes, while as many others are in sync as the parameter trail says. The default is 2.
 *
 * Use it for data that must survive the loss of all nodes but one. The smallest node decides the
 * size of the volume.
 *
 * As an example, it shows a trail() with a parameter.
 */
#include "dst_copies.bpf.h"

enum { TRAIL };	/* indexes of priv */

int DSTB_PROG(layout, mirror_layout, struct dstb_layout_args *args)
{
	__u64 trail = dstb_layout_param(args, "trail", 2);

	if (trail >= DSTB_MAX_LEGS)
		return dstb_layout_refuse(args, "trail must be from 0 to 15");
	args->priv[TRAIL] = trail;
	return dstb_mirror_layout(args) ?: dstb_copies_layout(args);
}

int DSTB_PROG(place, mirror_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_mirror_place(layout, where);
}

int DSTB_PROG(trail, mirror_trail, struct dstb_layout *layout, struct dstb_trail *trail)
{
	if (!layout->priv[TRAIL])
		return DSTB_TRAIL_NO;
	trail->copies = layout->priv[TRAIL];
	return trail->slow ? DSTB_TRAIL_SLOW : DSTB_TRAIL_NO;
}

DSTB_POLICY(mirror,
	    .description = "each node has a copy of all data (RAID1)",
	    .parameters = DSTB_COPIES_PARAMETERS "\n"
			  "trail: a slow copy trails while so many others are in sync; 0: never (default 2)",
	    DSTB_COPIES_CALLBACKS,
	    .layout = (void *)mirror_layout,
	    .place = (void *)mirror_place,
	    .trail = (void *)mirror_trail);
