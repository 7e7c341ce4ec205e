// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* wrong_view: does not load: pick_read() calls dstb_member_view(), which is too slow for I/O. */
#include "hostile.h"

int DSTB_PROG(pick_read, wrong_view_pick, struct dstb_layout *layout, struct dstb_pick *pick)
{
	struct dstb_node_view view = {};

	return dstb_member_view(layout, 0, &view, sizeof(view));
}

DSTB_POLICY(wrong_view, .pick_read = (void *)wrong_view_pick);
