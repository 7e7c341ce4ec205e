// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* capacity_0: layout() returns a capacity of 0. */
#include "hostile.h"

HOSTILE_LAYOUT(capacity_0)
{
	args->capacity = 0;
	return 0;
}
