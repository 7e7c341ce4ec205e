/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The ranges in which a program has got an error from the disks. The status shows them until
 * moves/recheck.c finds that they work again. They change no request, and only memory has them.
 */
#ifndef _DSTB_FAILURES_H
#define _DSTB_FAILURES_H

#include <linux/jiffies.h>
#include <linux/spinlock.h>

#define DSTB_MAX_FAILURES	64
#define DSTB_RECHECK		(10UL * HZ)	/* the shortest pause between two checks */

/* The addresses from @first to @end - 1. */
struct dstb_failure {
	u64 first;
	u64 end;
};

/**
 * struct dstb_failures - the failed reads of a volume, or its failed writes
 * @lock:	protects the rest; irq-safe, nests inside all other locks
 * @nr:		length of @ranges. Read anywhere
 * @due:	jiffies of the next check. Read anywhere
 * @ranges:	in the order in which they are checked
 */
struct dstb_failures {
	spinlock_t lock; /* protects nr, ranges */
	u32 nr;
	unsigned long due;
	struct dstb_failure ranges[DSTB_MAX_FAILURES];
};

void dstb_failures_add(struct dstb_failures *failures, u64 address, u32 nr_sectors);
bool dstb_failures_next(struct dstb_failures *failures, struct dstb_failure *range);
void dstb_failures_checked(struct dstb_failures *failures, u64 first, u64 reached);
u64 dstb_failures_count(struct dstb_failures *failures, u64 *first);

static inline bool dstb_failures_are_due(const struct dstb_failures *failures)
{
	return READ_ONCE(failures->nr) && time_after_eq(jiffies, READ_ONCE(failures->due));
}

#endif /* _DSTB_FAILURES_H */
