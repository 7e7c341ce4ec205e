// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps as many large commands in flight as the link needs, and no more. The others wait here,
 * where small commands and PINGs pass them. In a socket or a router, nothing could pass them.
 *
 * A link holds rate * round trip bytes. An I/O class measures its rate in rounds, and then allows
 * that much and a surplus. So the limit grows in each round until the link or the disk is full. A
 * PING tells which of them is full, because it waits for the link but not for the disk. A queue on
 * the link only delays others, so the surplus is small then. A disk may profit from a longer queue.
 */
#include <linux/ktime.h>
#include <linux/math64.h>

#include "format/wire.h"
#include "initiator/pace.h"

#define LINK_SURPLUS	(2 * DST_WIRE_MAX_REQUEST)
#define DISK_SURPLUS	(4 * DST_WIRE_MAX_REQUEST)
#define LINK_IS_FULL	(DST_WIRE_MAX_REQUEST / 4)	/* bytes for which a PING has waited */
#define MIN_ROUND_NS	(10 * NSEC_PER_MSEC)
#define STALE_NS	(10ULL * NSEC_PER_SEC)	/* an idle I/O class forgets an older limit */
/* A longer round trip is taken for the queue of other traffic, which must not be made longer. */
#define MAX_RTT_NS	(300 * NSEC_PER_MSEC)

/*
 * Returns the bytes that a leg takes of the window. Discards and write-zeroes carry no data, but
 * can be slow. They count as the largest request, so that a slow disk gets only a few at a time.
 */
u32 dstb_pace_window(const struct dstb_pace *pace, const struct dstb_leg *leg)
{
	if (leg->req->op == REQ_OP_DISCARD || leg->req->op == REQ_OP_WRITE_ZEROES)
		return pace->erase_bytes;
	return dstb_wire_window(dstb_leg_bytes(leg));
}

static void start_class(const struct dstb_pace *pace, struct dstb_io_class *io_class)
{
	io_class->limit = min(DISK_SURPLUS, pace->max_limit);
	io_class->ended = 0;
	io_class->began_ns = ktime_get_ns();
}

static bool admit_one(struct dstb_pace *pace, struct dstb_io_class *io_class,
		      struct list_head *admitted)
{
	struct dstb_leg *leg = list_first_entry_or_null(&io_class->waiting, struct dstb_leg, wait);
	u32 used;

	if (!leg)
		return false;
	/* The link may have become slower since the last round. */
	if (!io_class->used && io_class->limit > DISK_SURPLUS &&
	    ktime_get_ns() > io_class->began_ns + STALE_NS)
		start_class(pace, io_class);
	used = io_class->used + dstb_pace_window(pace, leg);
	if (io_class->used && used > io_class->limit)
		return false;
	io_class->used = used;
	WRITE_ONCE(pace->nr, pace->nr + 1);
	list_move_tail(&leg->wait, admitted);
	return true;
}

/* Appends the legs that may start now to @admitted. The I/O classes take turns. */
void dstb_pace_admit(struct dstb_pace *pace, struct list_head *admitted)
{
	u32 refused = 0;

	while (refused < DSTB_CLASSES && pace->nr < pace->max_nr) {
		refused = admit_one(pace, &pace->classes[pace->turn], admitted) ? 0 :
										     refused + 1;
		pace->turn = (pace->turn + 1) % DSTB_CLASSES;
	}
}

/* Returns the limit after a round that took @took_ns. */
static u64 next_limit(const struct dstb_io_class *io_class, u64 took_ns, u64 rtt_ns, u64 ping_ns)
{
	u64 on_link = mul_u64_u64_div_u64(io_class->ended, min_t(u64, rtt_ns, MAX_RTT_NS), took_ns);
	u64 queued = mul_u64_u64_div_u64(io_class->ended, ping_ns - min(rtt_ns, ping_ns), took_ns);

	if (queued > LINK_IS_FULL)
		return on_link + on_link / 4 + LINK_SURPLUS;
	return 2 * on_link + DISK_SURPLUS;
}

/**
 * dstb_pace_end() - account for an admitted leg that has ended
 * @pace:	the I/O classes
 * @leg:	the leg
 * @rtt_ns:	the round trip of the link without a queue
 * @ping_ns:	the round trip of the last PING
 *
 * Context: any.
 * Return: true if a new round has begun, which needs a new PING.
 */
bool dstb_pace_end(struct dstb_pace *pace, const struct dstb_leg *leg, u64 rtt_ns, u64 ping_ns)
{
	struct dstb_io_class *io_class = &pace->classes[dstb_io_class_of(leg->req)];
	u64 took;

	WRITE_ONCE(pace->nr, pace->nr - 1);
	io_class->used -= dstb_pace_window(pace, leg);
	io_class->ended += dstb_leg_bytes(leg) ?: pace->erase_bytes;
	if (io_class->ended < io_class->limit)
		return false;
	took = ktime_get_ns() - io_class->began_ns;
	if (took < max_t(u64, rtt_ns, MIN_ROUND_NS))
		return false;
	io_class->limit = min_t(u64, next_limit(io_class, took, rtt_ns, ping_ns), pace->max_limit);
	io_class->ended = 0;
	io_class->began_ns += took;
	return true;
}

/* Appends all legs that are not admitted to @legs. */
void dstb_pace_take_all(struct dstb_pace *pace, struct list_head *legs)
{
	u32 i;

	for (i = 0; i < DSTB_CLASSES; i++)
		list_splice_tail_init(&pace->classes[i].waiting, legs);
}

/* Prepares zeroed I/O classes, for a connection with these limits. */
void dstb_pace_init(struct dstb_pace *pace, u32 depth, u32 window, u32 max_request)
{
	u32 i;

	pace->max_nr = depth - depth / 8;
	pace->max_limit = window - window / 32;
	pace->erase_bytes = max_request;
	for (i = 0; i < DSTB_CLASSES; i++) {
		INIT_LIST_HEAD(&pace->classes[i].waiting);
		start_class(pace, &pace->classes[i]);
	}
}
