// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* wrong_write: does not load: place() writes to a read-only argument. */
#include "hostile.h"

int DSTB_PROG(place, wrong_write_place, struct dstb_layout *layout, struct dstb_place *where)
{
	where->extent = 0;
	return dstb_place_node(where, 0);
}

DSTB_POLICY(wrong_write, .place = (void *)wrong_write_place);
