// SPDX-License-Identifier: GPL-2.0
/*
 * The list of the ranges in which requests have failed.
 */
#include <linux/minmax.h>
#include <linux/string.h>

#include "damage/failures.h"
#include "lib/guard.h"

/* Notes a failed request. A full list drops it: the status shows errors anyway. Any context. */
void dstb_failures_add(struct dstb_failures *failures, u64 address, u32 nr_sectors)
{
	struct dstb_failure *range = failures->ranges;
	u64 end = address + nr_sectors;

	guard(spinlock_irqsave)(&failures->lock);
	for (; range < failures->ranges + failures->nr; range++) {
		if (address > range->end || end < range->first)
			continue;
		*range = (struct dstb_failure) { min(address, range->first), max(end, range->end) };
		return;
	}
	if (failures->nr == DSTB_MAX_FAILURES)
		return;
	if (!failures->nr)
		WRITE_ONCE(failures->due, jiffies + DSTB_RECHECK);
	*range = (struct dstb_failure) { address, end };
	WRITE_ONCE(failures->nr, failures->nr + 1);
}

/* Gets the range that is to be checked next. Returns false if there is none. Process context. */
bool dstb_failures_next(struct dstb_failures *failures, struct dstb_failure *range)
{
	guard(spinlock_irq)(&failures->lock);
	*range = failures->ranges[0];
	return failures->nr;
}

/* The first range works from @first to @reached. Its rest goes to the end. Process context. */
void dstb_failures_checked(struct dstb_failures *failures, u64 first, u64 reached)
{
	struct dstb_failure range;
	u32 nr;

	guard(spinlock_irq)(&failures->lock);
	range = failures->ranges[0];
	/* A new failure may have made it begin earlier. */
	if (range.first == first)
		range.first = reached;
	nr = failures->nr - 1;
	memmove(failures->ranges, failures->ranges + 1, nr * sizeof(range));
	if (range.first < range.end)
		failures->ranges[nr++] = range;
	WRITE_ONCE(failures->nr, nr);
}

/* Returns the sectors of all ranges. @first gets the lowest address, or 0. Process context. */
u64 dstb_failures_count(struct dstb_failures *failures, u64 *first)
{
	u64 total = 0;
	u32 i;

	guard(spinlock_irq)(&failures->lock);
	*first = failures->nr ? U64_MAX : 0;
	for (i = 0; i < failures->nr; i++) {
		*first = min(*first, failures->ranges[i].first);
		total += failures->ranges[i].end - failures->ranges[i].first;
	}
	return total;
}
