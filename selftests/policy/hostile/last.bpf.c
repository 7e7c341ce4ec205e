// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * last: a mirror that reads from the last copy that DST offers. If that copy is syncing, each read
 * tests that DST does not offer stale data.
 */
#include "hostile.h"

int DSTB_PROG(pick_read, last_pick_read, struct dstb_layout *layout, struct dstb_pick *pick)
{
	return pick->nr_legs - 1;
}

HOSTILE_RECOVERY(last, .pick_read = (void *)last_pick_read);
