// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* place_error: place() returns -EINVAL if the switch is 1, or the value of a higher switch. */
#include "hostile.h"

HOSTILE_PLACE(place_error)
{
	hostile_mirror_place(layout, where);
	return level == 1 ? -EINVAL : level;
}
