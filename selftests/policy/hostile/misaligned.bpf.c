// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * misaligned: if the switch is set, place() returns a copy that is not aligned to blocks. Needs
 * blocks larger than 512 bytes.
 */
#include "hostile.h"

HOSTILE_PLACE(misaligned)
{
	return dstb_place_leg(where, 0, where->sector + 1);
}
