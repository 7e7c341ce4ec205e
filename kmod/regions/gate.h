/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Each extent has a gate: a count of its users, and a reason to hold new ones. Requests, resync,
 * scrub and repair all pass it. The entry of an extent changes only while its gate is closed and
 * has no users. So a write never has extra legs, and no request outlives its slots.
 */
#ifndef _DSTB_GATE_H
#define _DSTB_GATE_H

#include <linux/atomic.h>
#include <linux/bitfield.h>
#include <linux/log2.h>
#include <linux/sizes.h>
#include <linux/spinlock.h>

#include "lib/work.h"
#include "map/map.h"

#define DSTB_MAX_COPYING	64	/* extents whose writes are tracked at a time */
#define DSTB_PARTS		1024U	/* of an extent, at most; each has at least 64 KiB */

/* Why a gate is closed. */
enum dstb_closed {
	DSTB_GATE_OPEN,
	DSTB_GATE_FILL,		/* a write waits for unwritten subextents */
	DSTB_GATE_TRIM,		/* a discard of whole subextents waits */
	DSTB_GATE_MOVE,
	DSTB_GATE_SWITCHED,	/* the entry has changed, and that is not committed yet */
};

/* The state of a gate. */
#define DSTB_GATE_USERS		GENMASK(24, 0)
#define DSTB_GATE_CLOSED	GENMASK(27, 25)	/* enum dstb_closed */
#define DSTB_GATE_COPYING	BIT(28)		/* a move copies the extent */
#define DSTB_GATE_FAILED	BIT(29)		/* the next request that needs a switch fails */
#define DSTB_GATE_POSTPONED	BIT(30)		/* only requests that need a switch wait */

/**
 * struct dstb_gate - the gate of an extent
 * @state:	DSTB_GATE_*
 * @subextents:	that requests wait for, while it is closed for DSTB_GATE_FILL or DSTB_GATE_TRIM
 * @epoch:	the epoch of its set when a write without FUA last ended, or 0. Flushes with a
 *		later one cover that write
 * @heat:	recent reads and writes. Concurrent requests may count as one
 */
struct dstb_gate {
	atomic_t state;
	u32 subextents;
	u32 epoch;
	u16 heat[2];
};

/**
 * struct dstb_copying - an extent that a move copies while requests go on
 * @extent:	its number; U32_MAX if this element is unused
 * @stale:	its parts that must be copied, or copied again
 */
struct dstb_copying {
	u32 extent;
	DECLARE_BITMAP(stale, DSTB_PARTS);
};

/**
 * struct dstb_gate_array - the memory that depends on the number of extents
 * @all:	one gate for each extent
 * @busy:	a bit for each gate that is closed, or whose switch is postponed
 * @to_verify:	a bit for each extent whose holders are to be verified: suspect.c
 */
struct dstb_gate_array {
	struct dstb_gate *all;
	unsigned long *busy;
	unsigned long *to_verify;
};

/**
 * struct dstb_gates - the gates of a volume
 * @array:	is replaced together with the map
 * @geo:	the shape of the volume
 * @wait:	woken when a gate opens, or a closed one loses its last user
 * @closing:	woken when a gate closes
 * @work:	switches the extents that requests wait for; see moves/lanes.c
 * @kicked_at:	jiffies at which a request has last started it, while many gates were busy
 * @lock:	is held to close or open a gate, and protects its subextents; irq-safe
 * @nr_busy:	bits in array.busy. Under @lock
 * @first_busy:	none of them is lower. Likewise
 * @end_busy:	all of them are lower. Likewise
 * @opened:	counts the gates that were opened. Likewise; read anywhere
 * @failed:	a gate may have DSTB_GATE_FAILED
 * @failed_at:	jiffies at which one has last got it
 * @copying:	the extents that are being copied
 */
struct dstb_gates {
	struct dstb_gate_array array;
	const struct dstb_geometry *geo;
	wait_queue_head_t *wait;
	wait_queue_head_t *closing;
	struct dstb_meta_work work;
	unsigned long kicked_at;
	spinlock_t lock; /* protects the reasons and subextents of the gates, and which are busy */
	u32 nr_busy;
	u32 first_busy;
	u32 end_busy;
	u32 opened;
	atomic_t failed;
	unsigned long failed_at;
	struct dstb_copying copying[DSTB_MAX_COPYING];
};

void dstb_gates_kick(struct dstb_gates *gates);
void dstb_gate_drained(struct dstb_gates *gates, u32 state);
bool dstb_gate_close(struct dstb_gates *gates, u32 extent, enum dstb_closed why);
void dstb_gate_set(struct dstb_gates *gates, u32 extent, enum dstb_closed why, bool failed);
void dstb_gate_want(struct dstb_gates *gates, u32 extent, enum dstb_closed why, u32 subextents);
void dstb_gate_postpone(struct dstb_gates *gates, u32 extent);
void dstb_gate_resume(struct dstb_gates *gates, u32 extent);
bool dstb_gate_take_failure(struct dstb_gates *gates, u32 extent);
void dstb_gates_forget_failures(struct dstb_gates *gates);
bool dstb_gates_next(struct dstb_gates *gates, u32 *extent);
bool dstb_gates_committed(struct dstb_gates *gates);
void dstb_gate_begin_copy(struct dstb_gates *gates, struct dstb_copying *copying, u32 extent);
void dstb_gate_end_copy(struct dstb_gates *gates, struct dstb_copying *copying);
void dstb_gate_mark_stale(struct dstb_gates *gates, u64 address, u64 nr_sectors);
void dstb_gates_cool(struct dstb_gates *gates);
int dstb_gate_array_alloc(struct dstb_gate_array *array, u32 nr_extents);
void dstb_gate_array_free(struct dstb_gate_array *array);
void dstb_gates_copy(struct dstb_gates *gates, struct dstb_gate_array *array, u32 nr_kept);
int dstb_gates_init(struct dstb_gates *gates, const struct dstb_geometry *geo,
		    wait_queue_head_t *wait, wait_queue_head_t *closing);

/* Returns log2 of the sectors of a part: the unit in which a move tracks writes. */
static inline u32 dstb_part_shift(const struct dstb_geometry *geo)
{
	return max_t(int, geo->shift - ilog2(DSTB_PARTS), ilog2(SZ_64K >> 9));
}

static inline u32 dstb_gate_state(const struct dstb_gates *gates, u32 extent)
{
	return atomic_read_acquire(&gates->array.all[extent].state);
}

static inline enum dstb_closed dstb_gate_closed(const struct dstb_gates *gates, u32 extent)
{
	return FIELD_GET(DSTB_GATE_CLOSED, dstb_gate_state(gates, extent));
}

/* Returns true if a request that needs a switch of the extent will be started again later. */
static inline bool dstb_gate_is_busy(const struct dstb_gates *gates, u32 extent)
{
	return dstb_gate_state(gates, extent) & (DSTB_GATE_CLOSED | DSTB_GATE_POSTPONED);
}

static inline bool dstb_gates_any_busy(const struct dstb_gates *gates)
{
	return READ_ONCE(gates->nr_busy);
}

/* Returns the subextents that requests wait for. More may follow while the gate stays closed. */
static inline u32 dstb_gate_wanted(struct dstb_gates *gates, u32 extent)
{
	guard(spinlock_irqsave)(&gates->lock);
	return gates->array.all[extent].subextents;
}

/* Returns true if an extent has no users. If its gate is closed, it gets no new ones. */
static inline bool dstb_gate_is_idle(const struct dstb_gates *gates, u32 extent)
{
	return !(dstb_gate_state(gates, extent) & DSTB_GATE_USERS);
}

/* Stops using an extent. Any context. */
static inline void dstb_gate_leave(struct dstb_gates *gates, u32 extent)
{
	u32 state = atomic_dec_return(&gates->array.all[extent].state);

	if (unlikely(state & DSTB_GATE_CLOSED))
		dstb_gate_drained(gates, state);
}

/* Begins to use an extent. Returns false if its gate is closed. Any context. */
static inline bool dstb_gate_enter(struct dstb_gates *gates, u32 extent)
{
	atomic_t *state = &gates->array.all[extent].state;
	int old = atomic_read(state);

	do {
		if (unlikely(old & DSTB_GATE_CLOSED))
			return false;
	} while (!atomic_try_cmpxchg(state, &old, old + 1));
	return true;
}

/* Begins to use an extent whose gate the caller keeps closed. */
static inline void dstb_gate_stay(struct dstb_gates *gates, u32 extent)
{
	atomic_inc(&gates->array.all[extent].state);
}

/* Notes a write that the caches of the holders may have. Any context. */
static inline void dstb_gate_cached(struct dstb_gates *gates, u32 extent, u32 epoch)
{
	u32 *last = &gates->array.all[extent].epoch, old = READ_ONCE(*last);

	/* 0 means never, and a later epoch is always safe. */
	epoch = epoch ?: 1;
	while (unlikely(!old || (s32)(epoch - old) > 0) && !try_cmpxchg(last, &old, epoch))
		;
}

/* Returns true if the flush with this @epoch may not cover all writes to an extent. */
static inline bool dstb_gate_is_cached(const struct dstb_gates *gates, u32 extent, u32 epoch)
{
	u32 last = READ_ONCE(gates->array.all[extent].epoch);

	return last && (s32)(epoch - last) <= 0;
}

/* Counts a request for the policy. Any context. */
static inline void dstb_gate_warm(struct dstb_gates *gates, u32 extent, bool write)
{
	u16 *heat = &gates->array.all[extent].heat[write], old = READ_ONCE(*heat);

	if (old < U16_MAX)
		WRITE_ONCE(*heat, old + 1);
}

#endif /* _DSTB_GATE_H */
