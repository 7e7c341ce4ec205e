// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * mirror: each node has a copy of all data (RAID1 with up to 16 nodes).
 *
 * A write waits for all copies in sync. With fewer of them than the parameter min_copies, writes
 * wait until more copies are back. The default is 1.
 *
 * Use it for data that must survive the loss of all nodes but one. The smallest node decides the
 * size of the volume.
 *
 * As an example, it shows how to use dst_copies.bpf.h.
 */
#include "dst_copies.bpf.h"

int DSTB_PROG(layout, mirror_layout, struct dstb_layout_args *args)
{
	return dstb_mirror_layout(args) ?: dstb_copies_layout(args);
}

int DSTB_PROG(place, mirror_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_mirror_place(layout, where);
}

int DSTB_PROG(assess, mirror_assess, struct dstb_layout *layout, struct dstb_assess *assess)
{
	return dstb_copies_assess(layout, assess);
}

DSTB_POLICY(mirror,
	    .description = "each node has a copy of all data (RAID1)",
	    .parameters = DSTB_COPIES_PARAMETERS,
	    DSTB_COPIES_CALLBACKS,
	    .layout = (void *)mirror_layout,
	    .place = (void *)mirror_place,
	    .assess = (void *)mirror_assess);
