/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Spreads the work of the connections of all sessions over the CPUs.
 */
#ifndef _DSTB_CPUS_H
#define _DSTB_CPUS_H

#include <linux/types.h>

enum dstb_side { DSTB_INITIATOR, DSTB_TARGET, DSTB_NR_SIDES };

int dstb_cpu_get(enum dstb_side side, u32 index, u32 nr_conns);
void dstb_cpu_put(enum dstb_side side, int cpu);

#endif /* _DSTB_CPUS_H */
