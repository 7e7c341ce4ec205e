// SPDX-License-Identifier: GPL-2.0
/*
 * How long the legs of an endpoint take. One sample serves its latency, its distance and the
 * throttle of its bulk I/O.
 */
#include "endpoint/timing.h"

#define LATE_NS		(4 * NSEC_PER_MSEC)	/* a read that takes less is never late */
#define LATER		8			/* nor is one within this factor of the usual */
#define STREAM_NS	32			/* a stream takes less for each byte */
#define WRITING		(10 * HZ)		/* data is being written, if it was so recently */

/*
 * Returns true if a leg is comparable with those of other disks. The long writes of a resync are
 * not, because only this disk gets them. Neither are writes that end at once in a backlog.
 */
static bool shows_write_latency(const struct dstb_request *req, bool queued)
{
	if (req->op == REQ_OP_READ)
		return false;
	if (queued)
		return req->order && req->internal;
	return !req->internal || req->op == REQ_OP_FLUSH || req->opf & REQ_FUA;
}

/* Times a leg for dstb_endpoint_leg_begins(), if its latency timer is free. Any context. */
void dstb_latency_timer_start(const struct dstb_leg *leg, bool queued)
{
	struct dstb_latency_timer *timer = dstb_leg_latency_timer(leg);
	const struct dstb_request *req = leg->req;
	bool counts = shows_write_latency(req, queued);
	bool throttles = dstb_throttle_wants(leg, queued);

	if (!counts && !throttles)
		return;
	/* Data often follows the write of its bitmap bit in the same jiffy. Time it too. */
	if (queued || !req->internal || !(req->opf & REQ_FUA))
		WRITE_ONCE(timer->jiffy, jiffies);
	if (counts && !req->internal && req->op == REQ_OP_WRITE) {
		WRITE_ONCE(leg->ep->timing.sectors, req->nr_sectors);
		WRITE_ONCE(leg->ep->timing.written, jiffies);
	}
	if (READ_ONCE(timer->leg) || cmpxchg(&timer->leg, NULL, leg))
		return;
	WRITE_ONCE(timer->began_ns, ktime_get_ns());
	timer->counts = counts;
	if (throttles)
		dstb_throttle_sample_begins(leg, timer);
}

static bool takes_stream(const struct dstb_endpoint *ep)
{
	return jiffies - READ_ONCE(ep->timing.streamed) < HZ;
}

/* A disk that takes much data is busy, not slow. What waits in its queue says nothing about it. */
static bool is_behind_stream(const struct dstb_leg *leg, u64 took)
{
	struct dstb_endpoint *ep = leg->ep;
	u64 bytes = (u64)leg->req->nr_sectors << SECTOR_SHIFT;

	if (took < LATE_NS)
		return false;
	/* Little's law, as if the other legs were like this one. */
	if (bytes * dstb_counts_in_flight(ep->stats.counts) * STREAM_NS >= took)
		WRITE_ONCE(ep->timing.streamed, jiffies);
	return takes_stream(ep);
}

/* Replaces what is known about the writes and the flushes of an endpoint. Any context. */
void dstb_endpoint_set_write_latency(struct dstb_endpoint *ep, u64 ns)
{
	WRITE_ONCE(ep->timing.latency_timers[DSTB_TIMES_WRITE].mean_ns, ns);
	WRITE_ONCE(ep->timing.latency_timers[DSTB_TIMES_FLUSH].mean_ns, ns);
}

/*
 * Returns the shorter of @took and the sample before it, so that a single slow leg does not count.
 * A disk may be fast only for metadata. So while data is being written, a fast internal leg does
 * not count as the sample before.
 */
static u64 without_outlier(const struct dstb_leg *leg, u64 took)
{
	struct dstb_latency_timer *timer = dstb_leg_latency_timer(leg);
	u64 before = timer->last_ns;

	if (!leg->req->internal || took > before ||
	    jiffies - READ_ONCE(leg->ep->timing.written) > WRITING)
		timer->last_ns = took;
	return min(took, before);
}

/* The leg that is being timed has ended. Any context. */
void dstb_latency_timer_stop(const struct dstb_leg *leg, blk_status_t status)
{
	u32 rating = leg->node && leg->req->internal ? leg->ep->group->ops->rate(leg) : 0;
	struct dstb_latency_timer *timer = dstb_leg_latency_timer(leg);
	u64 took = ktime_get_ns() - timer->began_ns, mean = timer->mean_ns;

	if (READ_ONCE(leg->ep->throttle.sample) == timer)
		dstb_throttle_sample_ended(leg, status, took, rating & DSTB_SAMPLE_TOO_FAST);
	if (timer->counts && !status && !is_behind_stream(leg, took)) {
		u64 sample = without_outlier(leg, took);

		WRITE_ONCE(timer->mean_ns, mean - (mean >> 2) + (sample >> 2));
		if ((!leg->req->internal || rating & DSTB_SAMPLE_USER_WAITED) &&
		    sample > READ_ONCE(timer->user_wait_ns))
			WRITE_ONCE(timer->user_wait_ns, sample);
		if (rating & DSTB_SAMPLE_ALONE)
			dstb_endpoint_set_write_latency(leg->ep, sample);
		dstb_distance_note(leg, took, mean);
	}
	WRITE_ONCE(timer->began_ns, 0);
	smp_store_release(&timer->leg, NULL); /* pairs with dstb_latency_timer_start() */
}

/* Returns the nanoseconds that the endpoint's writes take, or its flushes if they take longer. */
u64 dstb_endpoint_write_latency(const struct dstb_endpoint *ep)
{
	return max(READ_ONCE(ep->timing.latency_timers[DSTB_TIMES_WRITE].mean_ns),
		   READ_ONCE(ep->timing.latency_timers[DSTB_TIMES_FLUSH].mean_ns));
}

static u64 take_delay(struct dstb_latency_timer *timer, bool running)
{
	u64 user_wait = READ_ONCE(timer->user_wait_ns), began = READ_ONCE(timer->began_ns);

	if (running && began)
		user_wait = max_t(s64, user_wait, ktime_get_ns() - began);
	WRITE_ONCE(timer->user_wait_ns, 0);
	return min(user_wait, READ_ONCE(timer->mean_ns));
}

/**
 * dstb_endpoint_take_delay() - get the delay that a disk has caused writes since the last call
 * @ep:		the endpoint
 * @waits:	a request waits for it now. So the legs that are still being timed count, too
 *
 * The latency also has heartbeats and commits from a time when nobody wrote, and when a scrub may
 * have filled the link. So it counts only as far as new samples confirm it.
 *
 * Context: any; one caller at a time.
 * Return: nanoseconds, at most dstb_endpoint_write_latency().
 */
u64 dstb_endpoint_take_delay(struct dstb_endpoint *ep, bool waits)
{
	bool running = waits && !takes_stream(ep);
	u64 writes = take_delay(&ep->timing.latency_timers[DSTB_TIMES_WRITE], running);

	return max(writes, take_delay(&ep->timing.latency_timers[DSTB_TIMES_FLUSH], running));
}

/* A single slow read does not count, or each hiccup would drive the reads away for a second. */
static noinline void sample_read(struct dstb_endpoint *ep, u64 took)
{
	u64 mean = READ_ONCE(ep->stats.latency_ns), last = READ_ONCE(ep->timing.reads.last_ns);

	WRITE_ONCE(ep->timing.reads.last_ns, took);
	WRITE_ONCE(ep->stats.latency_ns,
		   mean ? mean - (mean >> 2) + (min(took, last) >> 2) : took ?: 1);
}

/* The counterpart of dstb_endpoint_read_begins(), for a good read. Returns true if it was late. */
bool dstb_endpoint_read_ended(const struct dstb_leg *leg)
{
	u64 took = ktime_get_ns() - leg->started_ns, usual;
	bool late = false;

	if (unlikely(took > LATE_NS)) {
		usual = READ_ONCE(leg->ep->stats.latency_ns);
		late = usual && took >
		       max_t(u64, LATE_NS, LATER * usual) * dstb_read_weight(leg->req);
	}
	if (unlikely(leg->sampled))
		sample_read(leg->ep, took);
	return late;
}

/* A sample replaces the latency of its disk, because all earlier samples are old. Any context. */
void dstb_endpoint_sampled(const struct dstb_leg *leg)
{
	u64 took = ktime_get_ns() - leg->started_ns ?: 1;

	WRITE_ONCE(leg->ep->timing.reads.last_ns, took);
	WRITE_ONCE(leg->ep->stats.latency_ns, took);
}
