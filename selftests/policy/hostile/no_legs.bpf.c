// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* no_legs: if the switch is set, place() returns no copies. */
#include "hostile.h"

HOSTILE_PLACE(no_legs)
{
	return 0;
}
