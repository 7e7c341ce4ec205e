// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when a chunk of bulk I/O is sent. Two limits apply, and both follow measured latencies:
 *
 * - The window of an endpoint grows until its chunks take 1.5 times their least latency. That keeps
 *   the link and the disk busy with a short queue, like FAST TCP (Wei et al., 2006).
 * - While requests go to a machine, all bulk I/O to it shares one rate, whatever the volume. The
 *   rate grows until these requests take 1.4 times their usual latency.
 *
 * Volumes share only a clock and some measurements. So an endpoint that hangs blocks no other
 * endpoint.
 */
#include <linux/hrtimer.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/jhash.h>
#include <linux/sizes.h>
#include <net/net_namespace.h>

#include "endpoint/endpoint.h"

#define ONE		256U		/* ratios are fixed-point numbers */
#define CHUNK_DELAY	(ONE * 3 / 2)	/* the goal of a window */
#define REQUEST_DELAY	(ONE * 7 / 5)	/* the goal of a rate */
#define MIN_CHUNK	SZ_32K
#define MIN_WINDOW	SZ_256K
#define MIN_WINDOWS	SZ_2M		/* of a machine together; disks like long requests */
#define MAX_WINDOW	SZ_128M
#define MIN_RATE	((u64)SZ_2M)	/* bytes a second */
#define FIRST_RATE	((u64)SZ_16M)
#define MAX_RATE	((u64)SZ_1G << 8)
#define LEAST_NS	(20ULL * NSEC_PER_USEC)	/* shorter latencies count as this */
#define QUIET_NS	(10ULL * NSEC_PER_MSEC)	/* bulk I/O delays no request after so long */
#define PAUSE_NS	(50ULL * NSEC_PER_MSEC)	/* see pause_bulk() */
#define ROUND_NS	(100ULL * NSEC_PER_MSEC)
#define STALE_NS	(2ULL * NSEC_PER_SEC)	/* after so long, bulk I/O starts slowly again */
#define BUSY_NS		(2ULL * NSEC_PER_SEC)	/* for so long after a request, the rate applies */
#define SLACK_NS	(50ULL * NSEC_PER_USEC)	/* a turn may begin so much later */
#define EPOCH_SHIFT	32			/* of nanoseconds: about 4 s */
#define LEAST_SPAN	(8 * HZ)		/* the least latency is kept for so long */

/**
 * struct dstb_machine - what the endpoints on one machine share
 * @lock:	protects the rest; irq-safe
 * @active:	windows with chunks in flight
 * @bulk_ns:	when a chunk last ended
 * @request_ns:	when a timed request last began
 * @sampled_ns: when a request last counted for @round
 * @rate:	bytes a second for bulk I/O, while the machine is busy
 * @turn_ns:	when the next chunk may be sent, at that rate
 * @pause_ns:	when the next hold is due
 * @round:	ratios of the latencies of requests to their usual ones
 * @achieved:	bytes a second of the bulk I/O before @counted_ns
 * @counted_ns:	since when @counted counts
 * @counted:	bytes of the chunks that have ended
 */
struct dstb_machine {
	spinlock_t lock; /* protects the rest */
	u32 active;
	u64 bulk_ns;
	u64 request_ns;
	u64 sampled_ns;
	u64 rate;
	u64 turn_ns;
	u64 pause_ns;
	struct dstb_mean round;
	u64 achieved;
	u64 counted_ns;
	u64 counted;
};

/* By a hash of the address, so that a reconnect needs no memory. A collision only shares a rate. */
static struct dstb_machine machines[256] = {
	[0 ... 255] = { .lock = __SPIN_LOCK_UNLOCKED(machines.lock), .rate = FIRST_RATE },
};

static bool is_recent(u64 then, u64 now, u64 ns)
{
	return then && now < then + ns;
}

static u64 least_latency(const struct dstb_throttle *throttle)
{
	return max_t(u64, READ_ONCE(throttle->least_ns), LEAST_NS);
}

static bool has_requests(const struct dstb_machine *machine, const struct dstb_throttle *throttle,
			 u64 now)
{
	return is_recent(machine->request_ns, now, 2 * ROUND_NS + 4 * least_latency(throttle));
}

/* Returns @value, changed so that the ratio @measured approaches @goal, and begins a new round. */
static u64 adjust(u64 value, u64 measured, u32 goal, struct dstb_mean *round, u64 since_ns)
{
	u32 factor = clamp_t(u64, div64_u64(goal * ONE, measured ?: 1), ONE / 4,
			     round->limited ? goal : ONE);

	*round = (struct dstb_mean) { .since_ns = since_ns };
	return value * factor / ONE;
}

/* ---- requests ---- */

static u32 class_of(const struct dstb_request *req)
{
	if (req->op == REQ_OP_FLUSH)
		return DSTB_THROTTLE_CLASSES - 1;
	return 2 * (req->op == REQ_OP_WRITE) + (req->nr_sectors > MIN_CHUNK >> SECTOR_SHIFT);
}

/* The module's own short I/O is timed, too. It shows the round trip before any request has. */
bool dstb_throttle_wants(const struct dstb_leg *leg, bool queued)
{
	const struct dstb_request *req = leg->req;

	if (queued && !req->order)
		return false;
	/* Nobody waits for a sample. */
	if (req->op == REQ_OP_READ && req->opf & REQ_BACKGROUND)
		return false;
	if (req->op != REQ_OP_READ && req->op != REQ_OP_WRITE)
		return req->op == REQ_OP_FLUSH && !req->internal;
	return !req->internal || req->nr_sectors <= PAGE_SECTORS;
}

/* The first request after a while: bulk I/O goes on a little slower, so that its queue empties. */
static void become_busy(struct dstb_machine *machine, u64 now)
{
	machine->rate = max(machine->achieved - machine->achieved / 8, FIRST_RATE);
	machine->round = (struct dstb_mean) { .since_ns = now };
}

/* Takes the leg that @timer times as the sample, unless there is one already. Any context. */
void dstb_throttle_sample_begins(const struct dstb_leg *leg, const struct dstb_latency_timer *timer)
{
	struct dstb_throttle *throttle = &leg->ep->throttle;
	struct dstb_machine *machine = READ_ONCE(throttle->machine);
	u64 now = timer->began_ns;
	unsigned long flags;

	if (!(jiffies - READ_ONCE(throttle->jiffy)))
		return;
	WRITE_ONCE(throttle->jiffy, jiffies);
	if (READ_ONCE(throttle->sample) || cmpxchg(&throttle->sample, NULL, timer))
		return;
	spin_lock_irqsave(&machine->lock, flags);
	throttle->quiet = !machine->active && !is_recent(machine->bulk_ns, now, QUIET_NS);
	if (!leg->req->internal) {
		if (!has_requests(machine, throttle, now))
			become_busy(machine, now);
		machine->request_ns = now;
	}
	spin_unlock_irqrestore(&machine->lock, flags);
}

/* A request has taken @ratio times its usual latency, beside bulk I/O. */
static void adjust_rate(const struct dstb_throttle *throttle, u64 ratio, u64 now)
{
	struct dstb_machine *machine = READ_ONCE(throttle->machine);
	struct dstb_mean *round = &machine->round;
	unsigned long flags;

	spin_lock_irqsave(&machine->lock, flags);
	machine->sampled_ns = now;
	if (throttle->sample->began_ns >= round->since_ns) {
		round->sum += min_t(u64, ratio, 8 * ONE);
		/* A new rate shows its effect only after a round trip. */
		if (++round->nr == 4 || now >= round->since_ns + ROUND_NS)
			machine->rate = clamp(adjust(machine->rate, div_u64(round->sum, round->nr),
						     REQUEST_DELAY, round,
						     now + least_latency(throttle)),
					      MIN_RATE, MAX_RATE);
	}
	spin_unlock_irqrestore(&machine->lock, flags);
}

/*
 * The route may become longer, so old latencies expire. pause_bulk() lets the queues drain for new
 * ones. Linux 6.12.0 exports only the running maximum, so that gets the complements.
 */
static void note_least(struct dstb_throttle *throttle, u32 ns)
{
	WRITE_ONCE(throttle->least_ns, throttle->least_ns ?
		   ~minmax_running_max(&throttle->least, LEAST_SPAN, jiffies, ~ns) :
		   ~minmax_reset(&throttle->least, jiffies, ~ns));
}

static void measure(struct dstb_throttle *throttle, const struct dstb_request *req, u64 ns,
		    bool too_fast)
{
	u64 now = throttle->sample->began_ns + ns, took = max(ns, LEAST_NS);
	u64 usual = READ_ONCE(throttle->usual_ns[class_of(req)]);

	if (req->op != REQ_OP_FLUSH && !too_fast)
		note_least(throttle, min_t(u64, took, U32_MAX));
	if (req->internal)
		return;
	if (throttle->quiet)
		WRITE_ONCE(throttle->usual_ns[class_of(req)],
			   usual ? usual - usual / 4 + min(took, 4 * usual) / 4 : took);
	else if (usual)
		adjust_rate(throttle, div64_u64(took * ONE, usual), now);
}

/* The sampled leg has ended after @ns. @too_fast: DSTB_SAMPLE_TOO_FAST. Any context. */
void dstb_throttle_sample_ended(const struct dstb_leg *leg, blk_status_t status, u64 ns,
				bool too_fast)
{
	struct dstb_throttle *throttle = &leg->ep->throttle;

	if (!status)
		measure(throttle, leg->req, ns, too_fast);
	smp_store_release(&throttle->sample, NULL); /* pairs with dstb_throttle_sample_begins() */
}

/* ---- sending chunks ---- */

/* Returns the size of a window, but at least its share of MIN_WINDOWS. */
static u32 size_of(const struct dstb_window *window, u32 active)
{
	return max3(window->size, (u32)MIN_WINDOWS / max(active, 1U), (u32)MIN_WINDOW);
}

static void forget_if_stale(struct dstb_window *window, struct dstb_machine *machine, u64 now)
{
	if (!window->in_flight && !is_recent(window->used_ns, now, STALE_NS)) {
		window->size = 0;
		window->base_ns = 0;
	}
	if (!machine->active && !is_recent(machine->bulk_ns, now, STALE_NS)) {
		machine->rate = FIRST_RATE;
		machine->achieved = 0;
		machine->counted = 0;
		machine->counted_ns = now;
	}
}

/* Returns the most bytes of the waiter's next chunk, or 0 if it must wait for room. */
static u32 find_room(const struct dstb_throttle_waiter *waiter)
{
	struct dstb_throttle *throttle = &waiter->ep->throttle;
	struct dstb_machine *machine = READ_ONCE(throttle->machine);
	struct dstb_window *window = waiter->window;
	u64 now = ktime_get_ns(), share = U64_MAX;
	u32 active, size, bytes = 0;

	spin_lock_irq(&throttle->lock);
	spin_lock(&machine->lock);
	forget_if_stale(window, machine, now);
	active = max(machine->active + !window->in_flight, 1U);
	size = size_of(window, active);
	/* The rate alone would let a long queue grow, if it is just above that of the link. */
	if (is_recent(machine->request_ns, now, BUSY_NS))
		share = div_u64(mul_u64_u64_div_u64(machine->rate, least_latency(throttle),
						    NSEC_PER_SEC), active) ?: 1;
	window->limit = min_t(u64, size, share);
	if (window->in_flight >= window->limit && share < size)
		machine->round.limited = true;
	else if (window->in_flight >= window->limit)
		window->round.limited = true;
	else if (list_is_first(&waiter->list, &window->queue))
		bytes = max_t(u64, min_t(u64, size / 2, share / 4), MIN_CHUNK);
	spin_unlock(&machine->lock);
	spin_unlock_irq(&throttle->lock);
	return bytes;
}

/* Holds bulk I/O back for a twentieth of the time, so that requests show their usual latency. */
static void pause_bulk(struct dstb_machine *machine, u64 least_ns, u64 now)
{
	u64 ns = PAUSE_NS + 2 * least_ns;

	machine->turn_ns = max(machine->turn_ns, now) + ns;
	machine->pause_ns = now + 20 * ns;
	machine->round = (struct dstb_mean) { .since_ns = machine->turn_ns + least_ns };
}

/* Returns the time at which a chunk may be sent. */
static u64 book_turn(const struct dstb_throttle *throttle, u32 bytes)
{
	struct dstb_machine *machine = READ_ONCE(throttle->machine);
	u64 now = ktime_get_ns(), turn = 0, ns;

	spin_lock_irq(&machine->lock);
	if (is_recent(machine->request_ns, now, BUSY_NS)) {
		if (now >= machine->pause_ns && has_requests(machine, throttle, now))
			pause_bulk(machine, least_latency(throttle), now);
		ns = div64_u64((u64)bytes * NSEC_PER_SEC, machine->rate);
		/* A chunk that is a little late does not delay the next one. */
		turn = max(machine->turn_ns + ns, now) - ns;
		machine->turn_ns = turn + ns;
		machine->round.limited |= turn > now;
	}
	spin_unlock_irq(&machine->lock);
	return turn;
}

static void sleep_until(u64 turn_ns, const struct dstb_throttle_waiter *waiter)
{
	const struct dstb_bulk *bulk = waiter->bulk;
	ktime_t turn = ns_to_ktime(turn_ns);

	if (ktime_get_ns() < turn_ns)
		___wait_event(waiter->ep->group->bulk_wait,
			      ktime_get_ns() >= turn_ns || bulk->is_urgent(bulk), TASK_IDLE, 0, 0,
			      schedule_hrtimeout_range(&turn, SLACK_NS, HRTIMER_MODE_ABS));
}

static void count_chunk(struct dstb_throttle *throttle, struct dstb_chunk *chunk)
{
	struct dstb_window *window = chunk->window;

	chunk->began_ns = ktime_get_ns();
	spin_lock_irq(&throttle->lock);
	if (!window->in_flight) {
		window->machine = READ_ONCE(throttle->machine);
		spin_lock(&window->machine->lock);
		window->machine->active++;
		spin_unlock(&window->machine->lock);
	}
	window->in_flight += chunk->nr_sectors << SECTOR_SHIFT;
	window->used_ns = chunk->began_ns;
	spin_unlock_irq(&throttle->lock);
}

/**
 * dstb_throttle_queue() - queue a bulk I/O behind the others of its endpoint
 * @waiter:	has its endpoint and its owner; needs dstb_throttle_dequeue() after its last chunk
 * @kind:	of the I/O
 * @nr_sectors:	its length
 *
 * Context: process.
 */
void dstb_throttle_queue(struct dstb_throttle_waiter *waiter, enum dstb_bulk_kind kind,
			 u32 nr_sectors)
{
	struct dstb_throttle *throttle = &waiter->ep->throttle;

	/* A repair goes page by page. */
	if (nr_sectors <= PAGE_SECTORS)
		return;
	waiter->window = &throttle->windows[kind];
	spin_lock_irq(&throttle->lock);
	list_add_tail(&waiter->list, &waiter->window->queue);
	spin_unlock_irq(&throttle->lock);
}

/**
 * dstb_throttle_next_chunk() - wait until the next chunk of a bulk I/O may be sent
 * @waiter:	the queued I/O
 * @least:	the fewest sectors that a chunk may have
 * @most:	the sectors that are left
 *
 * Context: process; sleeps until earlier chunks of this endpoint have ended.
 * Return: the chunk. It needs dstb_throttle_chunk_ended().
 */
struct dstb_chunk dstb_throttle_next_chunk(struct dstb_throttle_waiter *waiter, u32 least, u32 most)
{
	struct dstb_chunk chunk = { .window = waiter->window, .nr_sectors = most };
	struct dstb_throttle *throttle = &waiter->ep->throttle;
	const struct dstb_bulk *bulk = waiter->bulk;
	u32 bytes = 0;

	if (!chunk.window)
		return chunk;
	wait_event_idle(waiter->ep->group->bulk_wait,
			bulk->is_urgent(bulk) || !READ_ONCE(waiter->ep->in_service) ||
			(bytes = find_room(waiter)));
	if (bytes) {
		chunk.nr_sectors = min(max_t(u32, rounddown_pow_of_two(bytes) >> SECTOR_SHIFT,
					     least), most);
		sleep_until(book_turn(throttle, chunk.nr_sectors << SECTOR_SHIFT), waiter);
	}
	count_chunk(throttle, &chunk);
	return chunk;
}

/* Lets the next bulk I/O of the endpoint send its chunks. Process context. */
void dstb_throttle_dequeue(struct dstb_throttle_waiter *waiter)
{
	struct dstb_throttle *throttle = &waiter->ep->throttle;

	if (!waiter->window)
		return;
	spin_lock_irq(&throttle->lock);
	list_del(&waiter->list);
	spin_unlock_irq(&throttle->lock);
	wake_up(&waiter->ep->group->bulk_wait);
}

/* ---- the end of a chunk ---- */

static void end_round(struct dstb_window *window, u32 active, u64 now)
{
	u64 mean = max(div_u64(window->round.sum, window->round.nr), LEAST_NS), ratio;

	window->base_ns = min_not_zero(window->base_ns, mean);
	ratio = div64_u64(mean * ONE, window->base_ns);
	/* The route may change. All windows are halved at once, so no queue hides the new base. */
	if (window->epoch != now >> EPOCH_SHIFT) {
		window->epoch = now >> EPOCH_SHIFT;
		window->base_ns = 0;
		ratio = 2 * CHUNK_DELAY;
	}
	window->size = min_t(u64, adjust(size_of(window, active), ratio, CHUNK_DELAY,
					 &window->round, now), MAX_WINDOW);
	window->round_bytes = 0;
}

static void count_bytes(struct dstb_machine *machine, u32 bytes, u64 least_ns, u64 now)
{
	u64 round_ns = ROUND_NS + 2 * least_ns;

	machine->counted += bytes;
	if (now < machine->counted_ns + round_ns)
		return;
	machine->achieved = mul_u64_u64_div_u64(machine->counted, NSEC_PER_SEC,
						now - machine->counted_ns);
	machine->counted = 0;
	machine->counted_ns = now;
	/* Requests are too rare to be measured. The rate then grows until the link is full. */
	if (!is_recent(machine->sampled_ns, now, 2 * round_ns))
		machine->rate = max(machine->rate, machine->achieved + machine->achieved / 2);
}

/**
 * dstb_throttle_chunk_ended() - account for a chunk
 * @ep:		its endpoint
 * @chunk:	from dstb_throttle_next_chunk()
 * @ok:		it has succeeded
 *
 * Context: any.
 */
void dstb_throttle_chunk_ended(struct dstb_endpoint *ep, const struct dstb_chunk *chunk, bool ok)
{
	u32 bytes = chunk->nr_sectors << SECTOR_SHIFT, active;
	struct dstb_window *window = chunk->window;
	struct dstb_throttle *throttle = &ep->throttle;
	unsigned long flags;
	u64 now;

	if (!window)
		return;
	spin_lock_irqsave(&throttle->lock, flags);
	now = ktime_get_ns();
	window->in_flight -= bytes;
	window->used_ns = now;
	spin_lock(&window->machine->lock);
	active = window->machine->active;
	window->machine->active -= !window->in_flight;
	window->machine->bulk_ns = now;
	count_bytes(window->machine, ok ? bytes : 0, least_latency(throttle), now);
	spin_unlock(&window->machine->lock);
	if (ok && chunk->began_ns >= window->round.since_ns) {
		window->round.sum += now - chunk->began_ns;
		window->round_bytes += bytes;
		if (++window->round.nr > 1 && window->round_bytes >= window->limit / 2)
			end_round(window, active, now);
	}
	spin_unlock_irqrestore(&throttle->lock, flags);
	wake_up(&ep->group->bulk_wait);
}

/* ---- endpoints ---- */

/* Returns the sectors of bulk I/O that the endpoint could have under way now. Process context. */
u64 dstb_throttle_sectors(struct dstb_endpoint *ep)
{
	struct dstb_window *window = ep->throttle.windows;
	u64 now = ktime_get_ns(), bytes = 0;

	spin_lock_irq(&ep->throttle.lock);
	for (; window < ep->throttle.windows + DSTB_BULK_KINDS; window++)
		if (is_recent(window->used_ns, now, STALE_NS))
			bytes += window->limit;
	spin_unlock_irq(&ep->throttle.lock);
	return bytes >> SECTOR_SHIFT;
}

/*
 * Finds the machine of an endpoint, and forgets its latencies: it may have another disk or route
 * now. All local disks count as one machine, because they may be parts of one device.
 */
void dstb_throttle_locate(struct dstb_endpoint *ep)
{
	const struct sockaddr_storage *ss = &ep->at.addr.ss;
	const struct sockaddr_in6 *in6 = (const void *)ss;
	const struct sockaddr_in *in = (const void *)ss;
	u32 hash = ep->group->client->net->ns.inum;

	if (!ep->at.path[0])
		hash = ss->ss_family == AF_INET ?
			       jhash(&in->sin_addr, sizeof(in->sin_addr), hash) :
			       jhash(&in6->sin6_addr, sizeof(in6->sin6_addr), hash);
	WRITE_ONCE(ep->throttle.machine, &machines[hash % ARRAY_SIZE(machines)]);
	WRITE_ONCE(ep->throttle.least_ns, 0);
	memset(ep->throttle.usual_ns, 0, sizeof(ep->throttle.usual_ns));
}

/* Prepares the throttle of a new endpoint, which has its configuration. */
void dstb_throttle_init(struct dstb_endpoint *ep)
{
	u32 i;

	spin_lock_init(&ep->throttle.lock);
	for (i = 0; i < DSTB_BULK_KINDS; i++)
		INIT_LIST_HEAD(&ep->throttle.windows[i].queue);
	dstb_throttle_locate(ep);
}
