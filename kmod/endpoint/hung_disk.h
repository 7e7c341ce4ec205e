/* SPDX-License-Identifier: GPL-2.0 */
/*
 * I/O on a local disk that a mirror can leave behind, if the disk never ends it.
 */
#ifndef _DSTB_HUNG_DISK_H
#define _DSTB_HUNG_DISK_H

#include "lib/leg.h"

struct dstb_tracker;
struct dstb_workers;

typedef void dstb_tracker_end_fn(struct dstb_leg *leg, enum req_op op, blk_status_t status);

/**
 * struct dstb_tracker_ops - takes over timed-out I/O; all are called in any context
 * @requeue:	gets a leg back
 * @detach:	frees the request of a read without ending its bio
 * @resubmit:	gets that bio once the disk has ended the read. The volume may have stopped
 * @may_outlive: returns true if the volume is dead, and can stop before the bio of an application
 *		ends. Gets a leg of that bio
 */
struct dstb_tracker_ops {
	void (*requeue)(struct dstb_leg *leg);
	void (*detach)(struct dstb_leg *leg);
	void (*resubmit)(struct bio *bio);
	bool (*may_outlive)(const struct dstb_leg *leg);
};

struct dstb_tracker *dstb_tracker_open(struct block_device *bdev, struct dstb_workers *workers,
				       const struct dstb_tracker_ops *ops,
				       dstb_tracker_end_fn *end);
void dstb_tracker_close(struct dstb_tracker *tracker, void (*release)(void *arg), void *arg);
struct bio *dstb_tracker_alloc(struct dstb_tracker *tracker, const struct dstb_request *req,
			       bool own);
void dstb_tracker_submit(struct dstb_tracker *tracker, struct bio *bio, struct dstb_leg *leg);
void dstb_tracker_submit_thin(struct dstb_tracker *tracker, struct bio *bio, struct dstb_leg *leg,
			      bool absorbed);
void dstb_tracker_oldest(struct dstb_tracker *tracker, struct dstb_oldest *oldest);
void dstb_tracker_time_out(struct dstb_tracker *tracker, bool outdated);
bool dstb_disk_hangs(dev_t dev);

#endif /* _DSTB_HUNG_DISK_H */
