// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * lags: the switch selects what trail() does.
 * 0: uses the default
 * 1: lets all nodes trail, down to one copy
 * 2: likewise, but down to no copy
 * 3: likewise, with a backlog that is too large
 * 4: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(lags);

int DSTB_PROG(trail, lags_trail, struct dstb_layout *layout, struct dstb_trail *trail)
{
	__u32 level = hostile_switch(&k_lags);

	if (!level)
		return -1;
	trail->copies = level != 2;
	if (level == 3)
		trail->limit = DSTB_BACKLOG_MAX + 1;
	return level == 4 ? 3 : DSTB_TRAIL_ASYNC;
}

HOSTILE_RECOVERY(lags, .trail = (void *)lags_trail);
