// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * judges: the switch selects what judge() does.
 * 0: uses the default
 * 1: calls each node flapping, with a probation of 20 seconds
 * 2: calls each node slow, down to one copy
 * 3: waits for each node
 * 4: as 2, with a probation that is too long
 * 5: as 2, with too many copies
 * 6: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(judges);

int DSTB_PROG(judge, judges_judge, struct dstb_layout *layout, struct dstb_judge *judge)
{
	__u32 level = hostile_switch(&k_judges);

	if (!level)
		return -1;
	judge->probation_ms = level == 4 ? DSTB_PROBATION_MAX + 1 : 20000;
	judge->copies = level == 5 ? DSTB_MAX_LEGS + 1 : 1;
	if (level == 1)
		return DSTB_JUDGE_FLAPS;
	return level == 3 ? DSTB_JUDGE_WAIT : DSTB_JUDGE_SLOW + (level == 6);
}

HOSTILE_RECOVERY(judges, .judge = (void *)judges_judge);
