// SPDX-License-Identifier: GPL-2.0
/*
 * An endpoint is distant if the round trip to it takes longer than its disk needs for a flush.
 * Then it pays to give the disk more work, and save a round trip.
 *
 * While a volume gets a flush after every few writes, a distant endpoint gets these writes with
 * FUA. So the flush has nothing to send there. Each flush allows as many FUA writes as the disk can
 * do in one round trip, or LEAST_FLUSHES. Further writes go to the cache. FUA is then used again
 * only after FREQUENT flushes have come in time.
 */
#include "endpoint/endpoint.h"

#define DISTANT_NS	(100 * NSEC_PER_USEC)	/* a shorter round trip is not worth it */
#define FAR_NS		NSEC_PER_MSEC
#define LEAST_FLUSHES	8U			/* FUA writes that a flush allows */
#define MOST_FLUSHES	256U
#define FREQUENT	3			/* flushes in a row that came in time */

/* Notes how long a leg has taken, and the @mean of earlier ones. Any context. */
void dstb_distance_note(const struct dstb_leg *leg, u64 took_ns, u64 mean_ns)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(leg->ep->ops);
	struct dstb_distance *distance = &leg->ep->timing.distance;

	if (!ops->round_trip)
		return;
	/* Only a PING can tell whether the link or the disk has become slower. */
	if (took_ns >= FAR_NS && took_ns > 4 * mean_ns)
		ops->round_trip(leg->ep, true);
	if (leg->req->op != REQ_OP_FLUSH && !dstb_leg_has_fua(leg))
		return;
	WRITE_ONCE(distance->durable_ns, min(took_ns, READ_ONCE(distance->last_ns)));
	WRITE_ONCE(distance->last_ns, took_ns);
}

/* Returns how many FUA writes a flush allows; 0 if the endpoint is not distant. */
u32 dstb_endpoint_distance(const struct dstb_endpoint *ep)
{
	const struct dstb_endpoint_ops *ops = READ_ONCE(ep->ops);
	u64 trip = ops->round_trip ? ops->round_trip(ep, false) : 0;
	u64 durable = READ_ONCE(ep->timing.distance.durable_ns), nr;

	if (trip < DISTANT_NS)
		return 0;
	nr = durable > trip ? div64_u64(trip, durable - trip) : MOST_FLUSHES;
	return nr ? clamp_t(u64, nr, LEAST_FLUSHES, MOST_FLUSHES) : 0;
}

/* Notes that the volume has got a flush. A race only costs time. Any context. */
void dstb_distance_flushed(struct dstb_endpoint *ep)
{
	struct dstb_distance *distance = &ep->timing.distance;
	u32 allowed = dstb_endpoint_distance(ep), in_time = READ_ONCE(distance->in_time);

	if (!allowed && atomic_read(&distance->left) <= 0)
		return;
	in_time = atomic_xchg(&distance->left, allowed) > 0 ? min(in_time + 1, FREQUENT) : 0;
	WRITE_ONCE(distance->in_time, in_time);
}

/* Counts a write of the volume while distance.left is positive. Returns true if it gets FUA. */
bool dstb_distance_writes_through(struct dstb_endpoint *ep, const struct dstb_leg *leg)
{
	struct dstb_distance *distance = &ep->timing.distance;

	return leg->req->op == REQ_OP_WRITE && !(leg->req->opf & REQ_FUA) &&
	       atomic_dec_return(&distance->left) >= 0 && READ_ONCE(distance->in_time) == FREQUENT;
}
