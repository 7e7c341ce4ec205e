// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * lags: the switch selects what write_behind() does.
 * 0: uses the default
 * 1: puts all nodes in write-behind mode, down to one copy in sync
 * 2: likewise, but down to no copy
 * 3: likewise, with a backlog that is too large
 * 4: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(lags);

int DSTB_PROG(write_behind, lags_write_behind, struct dstb_layout *layout,
	      struct dstb_write_behind *write_behind)
{
	__u32 level = hostile_switch(&k_lags);

	if (!level)
		return -1;
	write_behind->copies = level != 2;
	if (level == 3)
		write_behind->limit = DSTB_BACKLOG_MAX + 1;
	return level == 4 ? 3 : DSTB_WRITE_BEHIND_ASYNC;
}

HOSTILE_RECOVERY(lags, .write_behind = (void *)lags_write_behind);
