// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* forged: does not load: place() passes a pointer of the wrong type to a kfunc. */
#include "hostile.h"

int DSTB_PROG(place, forged_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_place_node((void *)layout, 0);
}

DSTB_POLICY(forged, .place = (void *)forged_place);
