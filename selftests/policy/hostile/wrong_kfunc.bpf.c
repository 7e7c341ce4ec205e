// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* wrong_kfunc: does not load: layout() calls a kfunc that only place() may call. */
#include "hostile.h"

int DSTB_PROG(layout, wrong_kfunc_layout, struct dstb_layout_args *args)
{
	return dstb_place_node((void *)args, 0);
}

DSTB_POLICY(wrong_kfunc, .layout = (void *)wrong_kfunc_layout);
