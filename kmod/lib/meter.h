/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Meters count requests and their latencies, for "dstctl top". They count only for a while after
 * user space has asked. Otherwise a static key skips them, and they have no memory until then.
 */
#ifndef _DSTB_METER_H
#define _DSTB_METER_H

#include <linux/jump_label.h>
#include <linux/ktime.h>

#include "lib/leg.h"
#include "uapi/dst_netlink.h"

#define DSTB_METER_OPS		(DST_IO_OP_ERASE + 1)
#define DSTB_METER_BUCKETS	28

/**
 * struct dstb_op_counts - the requests of one kind that have ended
 * @sectors:	sum of their lengths
 * @busy_ns:	sum of their latencies
 * @histogram:	their number by latency. Bucket n ends before 2^n us; the last one has no end
 */
struct dstb_op_counts {
	u64 sectors;
	u64 busy_ns;
	u64 histogram[DSTB_METER_BUCKETS];
};

/* Indexed by enum dst_io_op. */
struct dstb_counts {
	struct dstb_op_counts ops[DSTB_METER_OPS];
};

/* The meter of a volume or a node. All zero is a valid meter without memory. */
struct dstb_meter {
	struct dstb_counts __percpu *counts;
};

DECLARE_STATIC_KEY_FALSE(dstb_metering);

/* Returns the start time of a request for dstb_meter_count(), or 0 if the meters are off. */
static inline u64 dstb_meter_start(void)
{
	return static_branch_unlikely(&dstb_metering) ? ktime_get_ns() : 0;
}

void dstb_meter_count(struct dstb_meter *meter, const struct dstb_request *req, u64 started_ns);
void dstb_meter_read(struct dstb_meter *meter, struct dstb_meter *spare, struct dstb_counts *sum);
int dstb_meter_alloc(struct dstb_meter *meter);
void dstb_meter_free(struct dstb_meter *meter);
void dstb_meters_run(u32 ms);
void dstb_meters_exit(void);

#endif /* _DSTB_METER_H */
