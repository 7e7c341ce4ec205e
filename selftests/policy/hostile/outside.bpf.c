// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* outside: if the switch is set, place() returns a copy that ends outside its node. */
#include "hostile.h"

HOSTILE_PLACE(outside)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);

	return nodes ? dstb_place_leg(where, 0, nodes[0].size) : -EINVAL;
}
