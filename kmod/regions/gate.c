// SPDX-License-Identifier: GPL-2.0
/*
 * Closes and opens the gates of extents, and tracks the writes to extents that are being copied.
 * The functions run in any context, unless they say otherwise. The caller keeps the map from being
 * replaced, and resubmits the held bios after it has opened a gate.
 */
#include <linux/jiffies.h>
#include <linux/slab.h>

#include "regions/gate.h"

#define FAILURE_LASTS	(2 * HZ)
#define MANY		256	/* busy gates */

/*
 * Starts gates->work for a request. That looks at all busy gates, and thousands of requests may ask
 * in a row. So while many are busy, it starts once in a tick.
 */
void dstb_gates_kick(struct dstb_gates *gates)
{
	unsigned long now = jiffies;

	if (READ_ONCE(gates->nr_busy) > MANY && xchg(&gates->kicked_at, now) == now)
		dstb_meta_soon(&gates->work);
	else
		dstb_meta_now(&gates->work);
}

/* The slow path of dstb_gate_leave(). */
void dstb_gate_drained(struct dstb_gates *gates, u32 state)
{
	if (state & DSTB_GATE_USERS)
		return;
	if (FIELD_GET(DSTB_GATE_CLOSED, state) == DSTB_GATE_MOVE)
		wake_up_all(gates->wait);
	else
		dstb_gates_kick(gates);
}

/* Replaces some bits of the state of a gate. Needs gates->lock. */
static void change(struct dstb_gates *gates, u32 extent, u32 clear, u32 set)
{
	atomic_t *state = &gates->array.all[extent].state;
	int old = atomic_read(state);

	while (!atomic_try_cmpxchg(state, &old, (old & ~clear) | set))
		;
	if (clear & DSTB_GATE_CLOSED)
		gates->array.all[extent].subextents = 0;
	if (old & DSTB_GATE_CLOSED && !dstb_gate_closed(gates, extent))
		WRITE_ONCE(gates->opened, gates->opened + 1);
	if (set & DSTB_GATE_CLOSED && wq_has_sleeper(gates->closing))
		wake_up(gates->closing);
	if (!dstb_gate_is_busy(gates, extent)) {
		if (test_and_clear_bit(extent, gates->array.busy))
			WRITE_ONCE(gates->nr_busy, gates->nr_busy - 1);
	} else if (!test_and_set_bit(extent, gates->array.busy)) {
		gates->first_busy = gates->nr_busy ? min(gates->first_busy, extent) : extent;
		gates->end_busy = max(gates->nr_busy ? gates->end_busy : 0, extent + 1);
		WRITE_ONCE(gates->nr_busy, gates->nr_busy + 1);
	}
}

/* Closes an open gate. Returns false if it is closed already. */
bool dstb_gate_close(struct dstb_gates *gates, u32 extent, enum dstb_closed why)
{
	guard(spinlock_irqsave)(&gates->lock);
	if (dstb_gate_closed(gates, extent))
		return false;
	change(gates, extent, 0, FIELD_PREP(DSTB_GATE_CLOSED, why));
	return true;
}

/* Opens a gate that the caller has closed, or gives it another reason. */
void dstb_gate_set(struct dstb_gates *gates, u32 extent, enum dstb_closed why, bool failed)
{
	if (failed)
		WRITE_ONCE(gates->failed_at, jiffies);
	scoped_guard(spinlock_irqsave, &gates->lock)
		change(gates, extent, DSTB_GATE_CLOSED | DSTB_GATE_FAILED | DSTB_GATE_POSTPONED,
		       FIELD_PREP(DSTB_GATE_CLOSED, why) | (failed ? DSTB_GATE_FAILED : 0));
	if (failed)
		atomic_set_release(&gates->failed, 1);
	if (!why)
		wake_up_all(gates->wait);
}

/*
 * Asks for a switch of @subextents, unless the gate is busy with something else. The request waits
 * in any case, and asks again. dstb_gates_kick() must follow.
 *
 * The subextents are forgotten when the gate opens. So no write can come between a discard and its
 * switch, even if the discard has failed meanwhile.
 */
void dstb_gate_want(struct dstb_gates *gates, u32 extent, enum dstb_closed why, u32 subextents)
{
	guard(spinlock_irqsave)(&gates->lock);
	if (!dstb_gate_is_busy(gates, extent) &&
	    !(dstb_gate_state(gates, extent) & DSTB_GATE_FAILED))
		change(gates, extent, 0, FIELD_PREP(DSTB_GATE_CLOSED, why));
	if (dstb_gate_closed(gates, extent) == why)
		gates->array.all[extent].subextents |= subextents;
}

/* Opens a gate whose switch is not possible now. No request closes it until dstb_gate_resume(). */
void dstb_gate_postpone(struct dstb_gates *gates, u32 extent)
{
	scoped_guard(spinlock_irqsave, &gates->lock)
		change(gates, extent, DSTB_GATE_CLOSED, DSTB_GATE_POSTPONED);
	wake_up_all(gates->wait);
}

void dstb_gate_resume(struct dstb_gates *gates, u32 extent)
{
	guard(spinlock_irqsave)(&gates->lock);
	change(gates, extent, DSTB_GATE_POSTPONED, 0);
}

/*
 * Returns true once after a switch of the extent has failed. Other requests try it again. So does
 * one that comes much later: the request that asked may have failed in another of its extents.
 */
bool dstb_gate_take_failure(struct dstb_gates *gates, u32 extent)
{
	return dstb_gate_state(gates, extent) & DSTB_GATE_FAILED &&
	       atomic_fetch_andnot(DSTB_GATE_FAILED, &gates->array.all[extent].state) &
		       DSTB_GATE_FAILED &&
	       jiffies - READ_ONCE(gates->failed_at) < FAILURE_LASTS;
}

/*
 * Drops the failures that no request has taken, because they may be over. A discard takes only one,
 * however many of its extents have failed. On the meta_wq.
 */
void dstb_gates_forget_failures(struct dstb_gates *gates)
{
	u32 extent;

	if (!atomic_xchg(&gates->failed, 0))
		return;
	for (extent = 0; extent < gates->geo->nr_extents; extent++)
		dstb_gate_take_failure(gates, extent);
}

/* Finds the next busy gate from *@extent on. Returns false if there is none. */
bool dstb_gates_next(struct dstb_gates *gates, u32 *extent)
{
	u32 end;

	scoped_guard(spinlock_irqsave, &gates->lock) {
		*extent = max(*extent, gates->first_busy);
		end = gates->nr_busy ? min(gates->end_busy, gates->geo->nr_extents) : 0;
	}
	*extent = find_next_bit(gates->array.busy, end, *extent);
	return *extent < end;
}

/* Opens the gates that have waited for a commit. Returns true if there were any. On the meta_wq. */
bool dstb_gates_committed(struct dstb_gates *gates)
{
	bool any = false;
	u32 extent;

	for (extent = 0; dstb_gates_next(gates, &extent); extent++) {
		if (dstb_gate_closed(gates, extent) != DSTB_GATE_SWITCHED)
			continue;
		dstb_gate_set(gates, extent, DSTB_GATE_OPEN, false);
		any = true;
	}
	return any;
}

/* Begins to track the writes to an extent in an unused element. All its parts are stale. */
void dstb_gate_begin_copy(struct dstb_gates *gates, struct dstb_copying *copying, u32 extent)
{
	bitmap_fill(copying->stale, DSTB_PARTS);
	WRITE_ONCE(copying->extent, extent);
	/* A write that does not see this flag has ended before the copy begins. */
	atomic_fetch_or(DSTB_GATE_COPYING, &gates->array.all[extent].state);
}

void dstb_gate_end_copy(struct dstb_gates *gates, struct dstb_copying *copying)
{
	atomic_andnot(DSTB_GATE_COPYING, &gates->array.all[copying->extent].state);
	WRITE_ONCE(copying->extent, U32_MAX);
}

/* Notes that sectors of one extent have changed. The caller still uses it, or keeps it closed. */
void dstb_gate_mark_stale(struct dstb_gates *gates, u64 address, u64 nr_sectors)
{
	u32 extent = address >> gates->geo->shift, shift = dstb_part_shift(gates->geo), i;
	u64 offset = address - dstb_extent_sectors(gates->geo, extent);
	struct dstb_copying *copying = gates->copying;

	smp_mb(); /* change the entry, then mark: pairs with copy_stale() */
	for (; copying < gates->copying + DSTB_MAX_COPYING; copying++) {
		if (READ_ONCE(copying->extent) != extent)
			continue;
		for (i = offset >> shift; i <= (offset + nr_sectors - 1) >> shift; i++)
			set_bit(i, copying->stale);
	}
}

/* Halves the heat of all extents. Process context. */
void dstb_gates_cool(struct dstb_gates *gates)
{
	struct dstb_gate *gate = gates->array.all;
	int i;

	for (; gate < gates->array.all + gates->geo->nr_extents; gate++)
		for (i = 0; i < ARRAY_SIZE(gate->heat); i++)
			if (READ_ONCE(gate->heat[i]))
				WRITE_ONCE(gate->heat[i], READ_ONCE(gate->heat[i]) / 2);
}

/* Allocates open gates. May sleep. Call dstb_gate_array_free() after -ENOMEM, too. */
int dstb_gate_array_alloc(struct dstb_gate_array *array, u32 nr_extents)
{
	array->all = kvcalloc(nr_extents, sizeof(*array->all), GFP_KERNEL);
	array->busy = kvcalloc(BITS_TO_LONGS(nr_extents), sizeof(long), GFP_KERNEL);
	array->to_verify = kvcalloc(BITS_TO_LONGS(nr_extents), sizeof(long), GFP_KERNEL);
	return array->all && array->busy && array->to_verify ? 0 : -ENOMEM;
}

void dstb_gate_array_free(struct dstb_gate_array *array)
{
	kvfree(array->all);
	kvfree(array->busy);
	kvfree(array->to_verify);
}

/* Gives @array the state of the first @nr_kept gates, before it replaces them. Without users. */
void dstb_gates_copy(struct dstb_gates *gates, struct dstb_gate_array *array, u32 nr_kept)
{
	memcpy(array->all, gates->array.all, nr_kept * sizeof(*array->all));
	bitmap_copy_clear_tail(array->busy, gates->array.busy, nr_kept);
	WRITE_ONCE(gates->nr_busy, bitmap_weight(array->busy, nr_kept));
	bitmap_copy_clear_tail(array->to_verify, gates->array.to_verify, nr_kept);
}

/* Sets up zeroed gates, except for their work. May sleep. */
int dstb_gates_init(struct dstb_gates *gates, const struct dstb_geometry *geo,
		    wait_queue_head_t *wait, wait_queue_head_t *closing)
{
	u32 i;

	gates->geo = geo;
	gates->wait = wait;
	gates->closing = closing;
	spin_lock_init(&gates->lock);
	for (i = 0; i < DSTB_MAX_COPYING; i++)
		gates->copying[i].extent = U32_MAX;
	return dstb_gate_array_alloc(&gates->array, geo->nr_extents);
}
