// SPDX-License-Identifier: GPL-2.0
/*
 * What the end of a leg says about its node: that it answers, whether its disk works, how long its
 * reads and writes take, and what its cache holds.
 */
#include <linux/wait_bit.h>

#include "node/account.h"

#define LATE_NS		(4 * NSEC_PER_MSEC)	/* a read that takes less is never late */
#define LATER		8			/* nor is one within this factor of the usual */
#define STREAM_NS	32			/* a stream takes less for each byte */

/* Times a write or flush that is about to be sent, if the stopwatch is free. Any context. */
void dstb_node_time_leg(const struct dstb_leg *leg)
{
	struct dstb_stopwatch *watch = dstb_leg_stopwatch(leg);
	const struct dstb_request *req = leg->req;

	/* Only this node gets the long writes of its resync. And a backlog takes no time. */
	if ((req->op != REQ_OP_WRITE && req->op != REQ_OP_FLUSH) ||
	    (dstb_node_trails(leg->node) ? !(req->order && req->internal) :
	     req->internal && req->op == REQ_OP_WRITE && !(req->opf & REQ_FUA)))
		return;
	WRITE_ONCE(watch->jiffy, jiffies);
	if (!req->internal && req->op == REQ_OP_WRITE)
		WRITE_ONCE(leg->node->timing.sectors, req->nr_sectors);
	if (!READ_ONCE(watch->leg) && !cmpxchg(&watch->leg, NULL, leg))
		watch->began_ns = ktime_get_ns();
}

/* A node that takes much data is busy, not slow. What waits in its queue says nothing about it. */
static bool is_behind_stream(const struct dstb_leg *leg, u64 took)
{
	struct dstb_node *node = leg->node;
	u64 bytes = (u64)leg->req->nr_sectors << SECTOR_SHIFT;

	if (took < LATE_NS)
		return false;
	/* Little's law, as if the other legs were like this one. */
	if (bytes * dstb_counts_in_flight(node->stats.counts) * STREAM_NS >= took)
		WRITE_ONCE(node->timing.streamed, jiffies);
	return jiffies - READ_ONCE(node->timing.streamed) < HZ;
}

/* Replaces what is known about the writes and the flushes of a node. Any context. */
void dstb_node_set_write_latency(struct dstb_node *node, u64 ns)
{
	WRITE_ONCE(node->timing.stopwatches[0].mean_ns, ns);
	WRITE_ONCE(node->timing.stopwatches[1].mean_ns, ns);
}

static noinline void stop_stopwatch(const struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_stopwatch *watch = dstb_leg_stopwatch(leg);
	u64 took = ktime_get_ns() - watch->began_ns, mean = watch->mean_ns;

	if (!status && !is_behind_stream(leg, took)) {
		WRITE_ONCE(watch->mean_ns, mean - (mean >> 2) + (min(took, watch->last_ns) >> 2));
		/* A slow node gets only heartbeats, so all earlier samples are old. */
		if (leg == &leg->node->heartbeat.leg && dstb_node_is_slow(leg->node))
			dstb_node_set_write_latency(leg->node, min(took, watch->last_ns));
		watch->last_ns = took;
		dstb_distance_note(leg, took, mean);
	}
	smp_store_release(&watch->leg, NULL); /* pairs with dstb_node_time_leg() */
}

/* Returns the nanoseconds that the node's writes take, or its flushes if they take longer. */
u64 dstb_node_write_latency(const struct dstb_node *node)
{
	return max(READ_ONCE(node->timing.stopwatches[0].mean_ns),
		   READ_ONCE(node->timing.stopwatches[1].mean_ns));
}

/* A single slow read does not count, or each hiccup would drive the reads away for a second. */
static noinline void sample_read(struct dstb_node *node, u64 took)
{
	u64 mean = READ_ONCE(node->stats.latency_ns), last = READ_ONCE(node->timing.reads.last_ns);

	WRITE_ONCE(node->timing.reads.last_ns, took);
	WRITE_ONCE(node->stats.latency_ns,
		   mean ? mean - (mean >> 2) + (min(took, last) >> 2) : took ?: 1);
}

/* The counterpart of dstb_node_read_begins(), for a good read. Returns true if it was late. */
bool dstb_node_read_ended(const struct dstb_leg *leg)
{
	u64 took = ktime_get_ns() - leg->started_ns, usual;
	bool late = false;

	if (unlikely(took > LATE_NS)) {
		usual = READ_ONCE(leg->node->stats.latency_ns);
		late = usual && took >
		       max_t(u64, LATE_NS, LATER * usual) * dstb_read_weight(leg->req);
	}
	if (unlikely(leg->sampled))
		sample_read(leg->node, took);
	return late;
}

/* A probe replaces the latency of its node, because all earlier samples are old. Any context. */
void dstb_node_probed(const struct dstb_leg *leg)
{
	u64 took = ktime_get_ns() - leg->started_ns ?: 1;

	WRITE_ONCE(leg->node->timing.reads.last_ns, took);
	WRITE_ONCE(leg->node->stats.latency_ns, took);
}

/* If flushes end out of order, the node looks less flushed than it is. That is safe. */
static void note_write(const struct dstb_leg *leg)
{
	struct dstb_node *node = leg->node;
	/* The cache of a local disk can be switched on at any time. */
	struct block_device *bdev = READ_ONCE(node->local.bdev);

	if (unlikely(READ_ONCE(node->disk.unanswered.searched)) && leg->req->op != REQ_OP_FLUSH)
		dstb_unanswered_forget(&node->disk.unanswered, leg->sector, leg->req->nr_sectors);
	if (leg->req->op == REQ_OP_FLUSH) {
		WRITE_ONCE(node->disk.flushed, leg->cached);
		/* A node that is out of service may have dropped its cache before. */
		if (dstb_node_is_ready(node))
			WRITE_ONCE(node->disk.epoch, leg->epoch);
	} else if (!dstb_leg_has_fua(leg) && !leg->req->unmapped &&
		   (node->disk.volatile_cache || (bdev && bdev_write_cache(bdev)))) {
		dstb_node_note_cached(node);
	}
}

/* The last copy stays in sync although its disk fails, so its state does not tell the operator. */
static void note_result(const struct dstb_leg *leg, blk_status_t status)
{
	enum req_op op = leg->req->op;

	if (status == BLK_STS_NOSPC)
		dstb_room_refused(leg);
	/* A healthy disk may refuse a request, and may lack other operations. */
	if (status == BLK_STS_TRANSPORT || status == BLK_STS_AGAIN || status == BLK_STS_INVAL ||
	    status == BLK_STS_NOTSUPP || op == REQ_OP_DISCARD)
		return;
	/* Another flush may have succeeded meanwhile, only because this one dropped the cache. */
	if (status && op == REQ_OP_FLUSH && leg->unflushed)
		dstb_node_note_cached(leg->node);
	/* A full disk works. So does one that fails only where it has no data. */
	if (status != BLK_STS_NOSPC && !(status && leg->req->unmapped))
		assign_bit(op == REQ_OP_READ ? READ : WRITE, &leg->node->disk.failing, status);
}

/**
 * dstb_node_leg_ended() - account for a leg that has ended
 * @leg:	the leg; it counts as in flight until this returns
 * @status:	its result
 *
 * The end() of each request calls this first.
 * Context: any.
 */
void dstb_node_leg_ended(const struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_node *node = leg->node;

	if (static_branch_unlikely(&dstb_metering) && !status)
		dstb_meter_count(&node->stats.meter, leg->req, leg->started_ns);
	if (unlikely(READ_ONCE(node->throttle.leg) == leg))
		dstb_throttle_leg_ended(leg, status);
	if (leg->req->op != REQ_OP_READ) {
		if (unlikely(READ_ONCE(dstb_leg_stopwatch(leg)->leg) == leg))
			stop_stopwatch(leg, status);
		if (!status)
			note_write(leg);
	}
	if (unlikely(status || READ_ONCE(node->disk.failing))) {
		note_result(leg, status);
		if (status)
			dstb_unanswered_note(&node->disk.unanswered, leg);
	}
	/* All CPUs share this, so write it only once in a jiffy. */
	if (unlikely(jiffies - READ_ONCE(node->health.answered)) && status != BLK_STS_TRANSPORT)
		WRITE_ONCE(node->health.answered, jiffies);
	smp_mb__before_atomic(); /* note the write, then count: pairs with dstb_node_busy() */
	atomic_dec(&leg->counts->in_flight);
	smp_mb__after_atomic(); /* count, then check the node: pairs with dstb_node_busy() */
	if (unlikely(!dstb_node_is_ready(node)))
		wake_up_var(node);
}
