// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * assesses: the switch selects what assess() does.
 * 0: uses the default
 * 1: calls each node flapping, with a hold-down time of 20 seconds
 * 2: calls each node slow, down to one copy
 * 3: waits for each node
 * 4: as 2, with a hold-down time that is too long
 * 5: as 2, with too many copies
 * 6: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(assesses);

int DSTB_PROG(assess, assesses_assess, struct dstb_layout *layout, struct dstb_assess *assess)
{
	__u32 level = hostile_switch(&k_assesses);

	if (!level)
		return -1;
	assess->hold_down_ms = level == 4 ? DSTB_HOLD_DOWN_MAX + 1 : 20000;
	assess->copies = level == 5 ? DSTB_MAX_LEGS + 1 : 1;
	if (level == 1)
		return DSTB_ASSESS_FLAPS;
	return level == 3 ? DSTB_ASSESS_WAIT : DSTB_ASSESS_SLOW + (level == 6);
}

HOSTILE_RECOVERY(assesses, .assess = (void *)assesses_assess);
