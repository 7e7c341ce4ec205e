// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* layout_error: layout() fails without a message. */
#include "hostile.h"

HOSTILE_LAYOUT(layout_error)
{
	return -EINVAL;
}
