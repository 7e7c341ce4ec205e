/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Counts and times the legs of a node, from their start to their end.
 */
#ifndef _DSTB_ACCOUNT_H
#define _DSTB_ACCOUNT_H

#include "node/node.h"

void dstb_node_time_leg(const struct dstb_leg *leg);
u64 dstb_node_write_latency(const struct dstb_node *node);
void dstb_node_set_write_latency(struct dstb_node *node, u64 ns);
bool dstb_node_read_ended(const struct dstb_leg *leg);
void dstb_node_probed(const struct dstb_leg *leg);
void dstb_node_leg_ended(const struct dstb_leg *leg, blk_status_t status);

static inline struct dstb_stopwatch *dstb_leg_stopwatch(const struct dstb_leg *leg)
{
	return &leg->node->timing.stopwatches[leg->req->op == REQ_OP_FLUSH];
}

/* Times a read that is about to be sent, and that could have used another copy. */
static inline void dstb_node_read_begins(struct dstb_leg *leg)
{
	leg->started_ns = ktime_get_ns();
	leg->sampled = dstb_node_unread_for(leg->node);
	if (unlikely(leg->sampled))
		WRITE_ONCE(leg->node->timing.reads.jiffy, jiffies);
}

/* Counts a leg that is about to be sent. */
static inline void dstb_node_leg_begins(struct dstb_leg *leg)
{
	if (leg->req->op != REQ_OP_READ &&
	    unlikely(jiffies - READ_ONCE(dstb_leg_stopwatch(leg)->jiffy)))
		dstb_node_time_leg(leg);
	if (unlikely(jiffies - READ_ONCE(leg->node->throttle.jiffy)))
		dstb_throttle_time_leg(leg);
	if (leg->req->op == REQ_OP_FLUSH) {
		leg->epoch = atomic_inc_return(&leg->node->set->epoch);
		leg->cached = dstb_node_cover_cache(leg->node);
		leg->unflushed = dstb_node_is_unflushed(leg->node);
	}
	leg->counts = dstb_counts_own(leg->node->stats.counts);
	atomic_inc(&leg->counts->in_flight);
	smp_mb__after_atomic(); /* count, then check the node: pairs with dstb_node_busy() */
}

#endif /* _DSTB_ACCOUNT_H */
