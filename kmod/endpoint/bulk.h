/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Bulk I/O is that of resyncs, moves and scrubs. throttle.c sends it in chunks.
 */
#ifndef _DSTB_BULK_H
#define _DSTB_BULK_H

#include <linux/wait.h>
#include <linux/win_minmax.h>

#include "lib/leg.h"

struct dstb_machine;
struct dstb_latency_timer;

/**
 * struct dstb_bulk - the owner of bulk I/O
 * @is_urgent:	returns true if somebody waits for the owner. Its I/O is sent at once then. Whoever
 *		makes it true must wake dstb_endpoints.bulk_wait
 */
struct dstb_bulk {
	bool (*is_urgent)(const struct dstb_bulk *bulk);
};

/* These load a link in different ways, so each has its own window. */
enum dstb_bulk_kind {
	DSTB_BULK_READ,
	DSTB_BULK_WRITE,
	DSTB_BULK_ZEROES,
	DSTB_BULK_KINDS,
};

/**
 * struct dstb_mean - the measurements of a round, after which a window or a rate is adjusted
 * @since_ns:	only I/O that has started since then counts
 * @sum:	of the measurements
 * @nr:		their number
 * @limited:	a chunk had to wait, so more could be used
 */
struct dstb_mean {
	u64 since_ns;
	u64 sum;
	u32 nr;
	bool limited;
};

/**
 * struct dstb_window - one kind of bulk I/O of an endpoint
 * @queue:	the I/Os that have chunks left to send, oldest first
 * @machine:	counts this window as active while @in_flight is not 0
 * @in_flight:	bytes
 * @size:	the bytes that keep the link and the disk busy
 * @limit:	@size, or less for the sake of requests
 * @epoch:	the period of about 4 s in which @base_ns was measured
 * @base_ns:	the least mean latency of a round; 0: not known
 * @used_ns:	when a chunk last began or ended
 * @round:	latencies of the chunks
 * @round_bytes: their size
 */
struct dstb_window {
	struct list_head queue;
	struct dstb_machine *machine;
	u32 in_flight;
	u32 size;
	u32 limit;
	u32 epoch;
	u64 base_ns;
	u64 used_ns;
	struct dstb_mean round;
	u64 round_bytes;
};

/* Requests are compared only within a class: flushes, and short and long reads and writes. */
#define DSTB_THROTTLE_CLASSES	5

/**
 * struct dstb_throttle - the bulk I/O of an endpoint, and the requests that it may delay
 * @sample:	the latency timer whose result the throttle waits for, or NULL. That timer owns the
 *		next five members
 * @jiffy:	in which the last sample began. There is at most one in a jiffy
 * @quiet:	the machine had no bulk I/O then
 * @least:	the least latency of recent reads and writes: a round trip, and the disk
 * @least_ns:	its value; 0: not known
 * @usual_ns:	for each class, the mean latency without bulk I/O; 0: not known
 * @machine:	that has the disk
 * @lock:	protects @windows; irq-safe. The lock of a machine nests inside it
 * @windows:	by enum dstb_bulk_kind
 */
struct dstb_throttle {
	const struct dstb_latency_timer *sample;
	unsigned long jiffy;
	bool quiet;
	struct minmax least;
	u32 least_ns;
	u64 usual_ns[DSTB_THROTTLE_CLASSES];
	struct dstb_machine *machine;
	spinlock_t lock; /* protects windows */
	struct dstb_window windows[DSTB_BULK_KINDS];
};

/**
 * struct dstb_throttle_waiter - a bulk I/O whose chunks are being sent
 * @list:	in the queue of @window
 * @ep:		its endpoint
 * @window:	NULL if it is not paced
 * @bulk:	its owner
 */
struct dstb_throttle_waiter {
	struct list_head list;
	struct dstb_endpoint *ep;
	struct dstb_window *window;
	const struct dstb_bulk *bulk;
};

/**
 * struct dstb_chunk - a part of a bulk I/O
 * @window:	that counts it, or NULL
 * @began_ns:	when it was sent
 * @nr_sectors:	its length
 */
struct dstb_chunk {
	struct dstb_window *window;
	u64 began_ns;
	u32 nr_sectors;
};

#endif /* _DSTB_BULK_H */
