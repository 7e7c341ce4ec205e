// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* wrong_sleep: does not load: place() is in a sleepable section. */
#include "hostile.h"

#undef _DSTB_SEC_place
#define _DSTB_SEC_place "struct_ops.s/place"

int DSTB_PROG(place, wrong_sleep_place, struct dstb_layout *layout, struct dstb_place *where)
{
	return dstb_place_node(where, 0);
}

DSTB_POLICY(wrong_sleep, .place = (void *)wrong_sleep_place);
