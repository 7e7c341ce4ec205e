// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * odd_run: if the switch is set, place() returns a run that is not a multiple of the block size.
 * Needs blocks larger than 512 bytes.
 */
#include "hostile.h"

HOSTILE_PLACE(odd_run)
{
	where->run = 1;
	return hostile_mirror_place(layout, where);
}
