// SPDX-License-Identifier: GPL-2.0
/*
 * Sums over the counts of all CPUs. They may be called in any context.
 */
#include <linux/cpumask.h>

#include "lib/counts.h"

static u32 in_flight_without(const struct dstb_leg_counts *all, const struct dstb_leg_counts *own)
{
	u32 sum = 0, cpu;

	for_each_possible_cpu(cpu)
		if (&all[cpu] != own)
			sum += dstb_counts_of_cpu(&all[cpu]);
	return sum;
}

/* Returns the legs in flight. */
u32 dstb_counts_in_flight(const struct dstb_leg_counts *all)
{
	return in_flight_without(all, NULL);
}

/* Returns true if a user waits for one of the legs in flight. */
bool dstb_counts_have_foreground(const struct dstb_leg_counts *all)
{
	u32 cpu;

	for_each_possible_cpu(cpu)
		if (atomic_read(&all[cpu].in_flight[false]))
			return true;
	return false;
}

/* Returns the legs that have succeeded in a @direction, READ or WRITE. */
u64 dstb_counts_done(const struct dstb_leg_counts *all, int direction)
{
	u64 sum = 0;
	u32 cpu;

	for_each_possible_cpu(cpu)
		sum += atomic64_read(&all[cpu].done[direction]);
	return sum;
}

/* Updates what one CPU knows about the others. */
void dstb_counts_refresh(const struct dstb_leg_counts *all, struct dstb_leg_counts *own)
{
	WRITE_ONCE(own->looked, jiffies);
	WRITE_ONCE(own->others, in_flight_without(all, own));
}
