// SPDX-License-Identifier: GPL-2.0
/*
 * Counts the connections whose work runs on each CPU. Initiators and targets are counted apart:
 * they often connect in turns, and one side would then get only each second CPU.
 */
#include <linux/cpumask.h>
#include <linux/percpu.h>
#include <linux/smp.h>
#include <linux/spinlock.h>

#include "lib/guard.h"
#include "net/cpus.h"

static DEFINE_PER_CPU(u32 [DSTB_NR_SIDES], cpu_conns);
static DEFINE_SPINLOCK(cpus_lock);	/* protects cpu_conns */

/**
 * dstb_cpu_get() - choose the CPU with the fewest connections
 * @side:	of the connection
 * @index:	of the connection in its session
 * @nr_conns:	connections of that session
 *
 * Each connection of a session chooses among different CPUs, so that all can work in parallel.
 *
 * Context: any.
 * Return: a CPU, for dstb_cpu_put().
 */
int dstb_cpu_get(enum dstb_side side, u32 index, u32 nr_conns)
{
	u32 best = cpumask_local_spread(index, NUMA_NO_NODE), cpu;

	/* cpumask_local_spread() returns nr_cpu_ids if a CPU has just gone offline. */
	if (best >= nr_cpu_ids)
		best = raw_smp_processor_id();
	guard(spinlock_irqsave)(&cpus_lock);
	while ((index += nr_conns) < num_online_cpus()) {
		cpu = cpumask_local_spread(index, NUMA_NO_NODE);
		if (cpu < nr_cpu_ids &&
		    per_cpu(cpu_conns, cpu)[side] < per_cpu(cpu_conns, best)[side])
			best = cpu;
	}
	per_cpu(cpu_conns, best)[side]++;
	return best;
}

/* The connection that has got @cpu has ended. Any context. */
void dstb_cpu_put(enum dstb_side side, int cpu)
{
	guard(spinlock_irqsave)(&cpus_lock);
	per_cpu(cpu_conns, cpu)[side]--;
}
