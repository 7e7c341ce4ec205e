// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* shards: each node is a holder, and layout() returns its parameters without any check. */
#include "hostile.h"

HOSTILE_LAYOUT(shards)
{
	args->data = dstb_layout_param(args, "data", 0);
	args->min_copies = dstb_layout_param(args, "min_copies", 1);
	args->columns = dstb_layout_param(args, "columns", 1);
	args->chunk = dstb_layout_param(args, "chunk", 0);
	return 0;
}
