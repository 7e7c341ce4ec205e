/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Counts and times the legs of an endpoint, from their start to their end.
 */
#ifndef _DSTB_TIMING_H
#define _DSTB_TIMING_H

#include <linux/wait_bit.h>

#include "endpoint/endpoint.h"

void dstb_latency_timer_start(const struct dstb_leg *leg, bool queued);
void dstb_endpoint_set_write_latency(struct dstb_endpoint *ep, u64 ns);
void dstb_latency_timer_stop(const struct dstb_leg *leg, blk_status_t status);
u64 dstb_endpoint_write_latency(const struct dstb_endpoint *ep);
u64 dstb_endpoint_take_delay(struct dstb_endpoint *ep, bool waits);
bool dstb_endpoint_read_ended(const struct dstb_leg *leg);
void dstb_endpoint_sampled(const struct dstb_leg *leg);

static inline bool dstb_leg_is_timed(const struct dstb_leg *leg)
{
	return (__force u32)leg->req->op < ARRAY_SIZE(leg->ep->timing.latency_timers);
}

static inline struct dstb_latency_timer *dstb_leg_latency_timer(const struct dstb_leg *leg)
{
	return &leg->ep->timing.latency_timers[(__force u32)leg->req->op];
}

/* Times a read that is about to be sent, and that could have used another copy. */
static inline void dstb_endpoint_read_begins(struct dstb_endpoint *ep, struct dstb_leg *leg)
{
	leg->started_ns = ktime_get_ns();
	leg->sampled = dstb_endpoint_unread_for(ep);
	if (unlikely(leg->sampled))
		WRITE_ONCE(ep->timing.reads.jiffy, jiffies);
}

/* Counts a leg that is about to be sent. With @queued, a backlog lies before the endpoint. */
static __always_inline void dstb_endpoint_leg_begins(struct dstb_endpoint *ep, struct dstb_leg *leg,
						     bool queued)
{
	leg->ep = ep;
	if (dstb_leg_is_timed(leg) &&
	    unlikely(jiffies - READ_ONCE(dstb_leg_latency_timer(leg)->jiffy)))
		dstb_latency_timer_start(leg, queued);
	if (leg->req->op == REQ_OP_FLUSH) {
		leg->cached = dstb_endpoint_cover_cache(ep);
		leg->unflushed = dstb_endpoint_is_unflushed(ep);
	}
	leg->counts = dstb_counts_own(ep->stats.counts);
	atomic_inc(&leg->counts->in_flight[dstb_request_is_background(leg->req)]);
	smp_mb__after_atomic(); /* count, then check the owner: pairs with dstb_endpoint_busy() */
}

/* Returns true if a result says nothing about the disk. A healthy one may refuse a request. */
static inline bool dstb_status_is_neutral(blk_status_t status)
{
	return status == BLK_STS_TRANSPORT || status == BLK_STS_AGAIN || status == BLK_STS_INVAL ||
	       status == BLK_STS_NOTSUPP;
}

/* If flushes end out of order, the disk looks less flushed than it is. That is safe. */
static inline void dstb_endpoint_note_write(const struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_endpoint *ep = leg->ep;
	/* The cache of a local disk can be switched on at any time. */
	struct block_device *bdev = READ_ONCE(ep->local.bdev);

	if (leg->req->op != REQ_OP_FLUSH) {
		if (!status && !dstb_leg_has_fua(leg) && !leg->req->unmapped &&
		    (ep->disk.volatile_cache || (bdev && bdev_write_cache(bdev))))
			dstb_endpoint_note_cached(ep);
	} else if (!status) {
		WRITE_ONCE(ep->disk.flushed, leg->cached);
	} else if (leg->unflushed && !dstb_status_is_neutral(status)) {
		/* Another flush may have succeeded, only because this one dropped the cache. */
		dstb_endpoint_note_cached(ep);
	}
}

/* Accounts for a leg that has ended. It counts as in flight until then. Any context. */
static __always_inline void dstb_endpoint_leg_ended(const struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_endpoint *ep = leg->ep;

	if (static_branch_unlikely(&dstb_metering) && !status)
		dstb_meter_count(&ep->stats.meter, leg->req, leg->started_ns);
	if (dstb_leg_is_timed(leg) && unlikely(READ_ONCE(dstb_leg_latency_timer(leg)->leg) == leg))
		dstb_latency_timer_stop(leg, status);
	if (leg->req->op != REQ_OP_READ)
		dstb_endpoint_note_write(leg, status);
	/* All CPUs share this, so write it only once in a jiffy. */
	if (unlikely(jiffies - READ_ONCE(ep->progress.answered)) && status != BLK_STS_TRANSPORT)
		WRITE_ONCE(ep->progress.answered, jiffies);
	smp_mb__before_atomic(); /* note the write, then count: pairs with dstb_endpoint_busy() */
	atomic_dec(&leg->counts->in_flight[dstb_request_is_background(leg->req)]);
	smp_mb__after_atomic(); /* count, then check the owner: pairs with dstb_endpoint_busy() */
	if (unlikely(!READ_ONCE(ep->in_service)))
		wake_up_var(ep);
}

#endif /* _DSTB_TIMING_H */
