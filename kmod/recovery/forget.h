/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rule for dropping a holder: it stays while it may have the only good version of a sector.
 */
#ifndef _DSTB_FORGET_H
#define _DSTB_FORGET_H

#include "map/map.h"

/* What could be lost with a holder. A higher value is worse. */
enum dstb_forget_cost {
	DSTB_COST_NONE,
	DSTB_COST_SECTORS,	/* the only good version of some sectors */
	DSTB_COST_LAST_COPY,	/* the only copy of an extent that is left */
};

enum dstb_forget_cost dstb_cost_of_forgetting(const struct dstb_extent *entry, u32 serving);

#endif /* _DSTB_FORGET_H */
