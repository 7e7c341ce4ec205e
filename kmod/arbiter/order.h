/* SPDX-License-Identifier: GPL-2.0 */
/*
 * When the ordered commands of a connection may start: "Order" in docs/dev/protocol.md. The target
 * keeps them in the order of their arrival, and asks only about the oldest one that waits.
 *
 * A command waits only for earlier ones, which have arrived completely. So it may keep its part of
 * the window meanwhile, and the connection goes on receiving.
 */
#ifndef _DSTB_ORDER_H
#define _DSTB_ORDER_H

#include "format/wire.h"

/* The ordered commands of a connection. The caller lets one function run at a time. */
struct dstb_order {
	u32 running;	/* have started, and not ended */
	bool barrier;	/* the last one that has started is a barrier */
	bool failed;	/* one has failed, so all that start from now on get ECANCELED */
};

/*
 * Starts a command with these flags and returns true, unless it must wait. A canceled command waits
 * like a barrier, so that the initiator gets the cause first.
 */
static inline bool dstb_order_start(struct dstb_order *order, u16 flags)
{
	bool barrier = flags & DST_WIRE_F_BARRIER;

	if (order->running && (barrier || order->barrier || order->failed))
		return false;
	order->barrier = barrier;
	order->running++;
	return true;
}

/* Ends a command. Returns true if one that waits can start now. */
static inline bool dstb_order_end(struct dstb_order *order, u32 status)
{
	if (status)
		order->failed = true;
	return !--order->running;
}

#endif /* _DSTB_ORDER_H */
