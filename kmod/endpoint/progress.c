// SPDX-License-Identifier: GPL-2.0
/*
 * Measures for how long the disk or the target of an endpoint has made no progress.
 */
#include <linux/wait_bit.h>

#include "endpoint/endpoint.h"

/**
 * dstb_endpoint_busy() - count the legs that an endpoint is working on
 * @ep:		the endpoint
 *
 * Context: any.
 * Return: the legs in flight, without those that are parked.
 */
u32 dstb_endpoint_busy(struct dstb_endpoint *ep)
{
	unsigned long flags;
	u32 nr;

	smp_mb(); /* stop new legs, then read the count: pairs with dstb_endpoint_leg_begins() */
	spin_lock_irqsave(&ep->lock, flags);
	/* Read both under the lock, because a leg leaves the two counts one after the other. */
	nr = dstb_counts_in_flight(ep->stats.counts) - ep->parked;
	spin_unlock_irqrestore(&ep->lock, flags);
	smp_mb(); /* the count, then what legs have noted: pairs with dstb_endpoint_leg_ended() */
	return nr;
}

/**
 * dstb_endpoint_wait_idle() - wait until an endpoint has ended the legs that it is working on
 * @ep:		the endpoint, not in service
 * @timeout:	in jiffies
 *
 * Context: process, sleeps.
 * Return: true if it has.
 */
bool dstb_endpoint_wait_idle(struct dstb_endpoint *ep, unsigned long timeout)
{
	return wait_var_event_timeout(ep, !dstb_endpoint_busy(ep), timeout);
}

/* Counts @nr more legs that wait at the owner, or fewer before they go on. Any context. */
void dstb_endpoint_park(struct dstb_endpoint *ep, int nr)
{
	guard(spinlock_irqsave)(&ep->lock);
	WRITE_ONCE(ep->parked, ep->parked + nr);
}

/**
 * dstb_endpoint_measure_silence() - set progress.waited_ms and progress.silent_ms
 * @ep:		the endpoint
 *
 * A disk may answer other requests, and still never end its oldest one. The age of that request
 * alone would also blame a long queue.
 *
 * Context: the watch, under RCU.
 */
void dstb_endpoint_measure_silence(struct dstb_endpoint *ep)
{
	struct dstb_progress *progress = &ep->progress;
	struct dstb_oldest oldest = {};
	unsigned long now = jiffies, since, waited;

	if (!dstb_endpoint_busy(ep))
		WRITE_ONCE(progress->answered, now);
	READ_ONCE(ep->ops)->oldest(ep, &oldest);
	if (!oldest.nr || oldest.sent != progress->oldest.sent || oldest.nr < progress->oldest.nr)
		progress->oldest_since = now;
	progress->oldest = oldest;
	since = READ_ONCE(progress->answered);
	if (oldest.nr && time_after(oldest.sent, since))
		since = oldest.sent;
	waited = max(jiffies - since, now - progress->oldest_since);
	WRITE_ONCE(progress->waited_ms, jiffies_to_msecs(waited));
	if (oldest.transferred)
		waited = min(waited, jiffies - oldest.transferred);
	WRITE_ONCE(progress->silent_ms, jiffies_to_msecs(waited));
}

/**
 * dstb_endpoint_quiet_ms() - ask when the target of an endpoint has last sent anything
 * @ep:		the endpoint
 *
 * Context: any.
 * Return: the milliseconds since then; 0 for a local disk.
 */
u32 dstb_endpoint_quiet_ms(const struct dstb_endpoint *ep)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(ep->ops);

	guard(rcu)();
	return ops->silence ? jiffies_to_msecs(ops->silence(ep)) : 0;
}

/* Returns the percentage of packets that a link has lately lost, or @unknown. Any context. */
u32 dstb_endpoint_packet_loss(const struct dstb_endpoint *ep, u32 unknown)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(ep->ops);
	struct dstb_report report = {};

	guard(rcu)();
	if (ops->report)
		ops->report(ep, false, &report);
	return report.time ? report.packet_loss : unknown;
}
