/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What an endpoint counts. Policies and the operator see it.
 */
#ifndef _DSTB_STATS_H
#define _DSTB_STATS_H

#include "lib/counts.h"
#include "lib/meter.h"

/**
 * struct dstb_leg_stats - the counters of an endpoint
 * @counts:	its legs, for each CPU
 * @errors:	legs that failed
 * @latency_ns:	moving average of the read latency; 0 until a read has ended
 * @hedged:	reads that were late on it, and were also sent to another node
 * @digest_errors: connections that a wrong data digest has broken
 * @meter:	counts its legs, also those of the resync, while somebody looks
 */
struct dstb_leg_stats {
	struct dstb_leg_counts *counts;
	atomic64_t errors;
	u64 latency_ns;
	atomic64_t hedged;
	atomic64_t digest_errors;
	struct dstb_meter meter;
};

#endif /* _DSTB_STATS_H */
