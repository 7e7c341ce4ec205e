/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The counts of the legs of a node, in an array with a cache line for each possible CPU. A leg
 * counts at the CPU that has started it, wherever it ends. So no count is ever negative, and a sum
 * misses no leg that is in flight all the while.
 *
 * This is no percpu memory: the holder of that allocator's mutex may wait for a volume.
 */
#ifndef _DSTB_COUNTS_H
#define _DSTB_COUNTS_H

#include <linux/atomic.h>
#include <linux/cache.h>
#include <linux/jiffies.h>
#include <linux/smp.h>

/**
 * struct dstb_leg_counts - the legs that one CPU has sent to a node
 * @in_flight:	those under way, by dstb_request_is_background()
 * @others:	the legs in flight of the other CPUs, when this one has last looked
 * @looked:	the jiffy of that
 * @done:	those that have succeeded: [READ] reads, [WRITE] all others
 */
struct dstb_leg_counts {
	atomic_t in_flight[2];
	u32 others;
	unsigned long looked;
	atomic64_t done[2];
} ____cacheline_aligned_in_smp;

/* counts.c */
u32 dstb_counts_in_flight(const struct dstb_leg_counts *all);
bool dstb_counts_have_foreground(const struct dstb_leg_counts *all);
u64 dstb_counts_done(const struct dstb_leg_counts *all, int direction);
void dstb_counts_refresh(const struct dstb_leg_counts *all, struct dstb_leg_counts *own);

static inline u32 dstb_counts_of_cpu(const struct dstb_leg_counts *counts)
{
	return atomic_read(&counts->in_flight[false]) + atomic_read(&counts->in_flight[true]);
}

static inline struct dstb_leg_counts *dstb_counts_own(struct dstb_leg_counts *all)
{
	return all + raw_smp_processor_id();
}

/*
 * Returns the legs in flight, for the choice of a copy. Those of other CPUs are as old as a jiffy.
 * The CPUs look one after the other, so they do not all turn to the same node. Any context.
 */
static inline u32 dstb_counts_load(struct dstb_leg_counts *all)
{
	struct dstb_leg_counts *own = dstb_counts_own(all);

	if (unlikely(jiffies - READ_ONCE(own->looked)))
		dstb_counts_refresh(all, own);
	return dstb_counts_of_cpu(own) + READ_ONCE(own->others);
}

#endif /* _DSTB_COUNTS_H */
