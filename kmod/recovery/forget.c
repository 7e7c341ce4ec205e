// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether holders of an extent may be forgotten. Whatever takes a holder out of the map, or
 * gives its slots to another disk, asks here. Only the operator can overrule the answer.
 */
#include "recovery/forget.h"

/**
 * dstb_cost_of_forgetting() - find out what could be lost if an extent forgets some holders
 * @entry:	the extent, with DST_DISK_EXTENT_SUSPECT if one of them may have better data
 * @serving:	the copies on those holders that stay, are in sync, and are in service
 *
 * A holder in sync that is away does not count. It may never return, and then an outdated copy is
 * the best one.
 *
 * Return: DSTB_COST_NONE if they may be forgotten.
 */
enum dstb_forget_cost dstb_cost_of_forgetting(const struct dstb_extent *entry, u32 serving)
{
	if (!entry->written)
		return DSTB_COST_NONE;
	if (!serving)
		return DSTB_COST_LAST_COPY;
	return entry->flags & DST_DISK_EXTENT_SUSPECT ? DSTB_COST_SECTORS : DSTB_COST_NONE;
}
