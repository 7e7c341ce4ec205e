// SPDX-License-Identifier: GPL-2.0
/*
 * Locks and unlocks extents, and tracks the writes to extents that are being copied. The functions
 * run in any context, unless they say otherwise. The caller keeps the map from being replaced, and
 * resubmits the held bios after it has unlocked an extent.
 */
#include <linux/jiffies.h>
#include <linux/slab.h>

#include "regions/extent_lock.h"

#define FAILURE_LASTS	(2 * HZ)
#define MANY		256	/* busy extent locks */

/*
 * Starts locks->work for a request. That looks at all busy extent locks, and thousands of requests
 * may ask at once. So while many are busy, it starts once in a tick.
 */
void dstb_extent_locks_kick(struct dstb_extent_locks *locks)
{
	unsigned long now = jiffies;

	if (READ_ONCE(locks->nr_busy) > MANY && xchg(&locks->kicked_at, now) == now)
		dstb_meta_soon(&locks->work);
	else
		dstb_meta_now(&locks->work);
}

/* The slow path of dstb_extent_unlock_shared(). */
void dstb_extent_lock_drained(struct dstb_extent_locks *locks, u32 state)
{
	if (state & DSTB_LOCK_USERS)
		return;
	if (FIELD_GET(DSTB_LOCK_REASON, state) == DSTB_LOCK_MOVE)
		wake_up_all(locks->wait);
	else
		dstb_extent_locks_kick(locks);
}

/* Replaces some bits of the state of an extent lock. Needs locks->lock. */
static void change(struct dstb_extent_locks *locks, u32 extent, u32 clear, u32 set)
{
	atomic_t *state = &locks->array.all[extent].state;
	int old = atomic_read(state);

	while (!atomic_try_cmpxchg(state, &old, (old & ~clear) | set))
		;
	if (clear & DSTB_LOCK_REASON)
		locks->array.all[extent].subextents = 0;
	if (old & DSTB_LOCK_REASON && !dstb_extent_lock_reason(locks, extent))
		WRITE_ONCE(locks->unlocks, locks->unlocks + 1);
	if (set & DSTB_LOCK_REASON && wq_has_sleeper(locks->locking))
		wake_up(locks->locking);
	if (!dstb_extent_lock_is_busy(locks, extent)) {
		if (test_and_clear_bit(extent, locks->array.busy))
			WRITE_ONCE(locks->nr_busy, locks->nr_busy - 1);
	} else if (!test_and_set_bit(extent, locks->array.busy)) {
		locks->first_busy = locks->nr_busy ? min(locks->first_busy, extent) : extent;
		locks->end_busy = max(locks->nr_busy ? locks->end_busy : 0, extent + 1);
		WRITE_ONCE(locks->nr_busy, locks->nr_busy + 1);
	}
}

/* Locks an extent exclusively, but waits for no user. Returns false if it is locked already. */
bool dstb_extent_trylock(struct dstb_extent_locks *locks, u32 extent, enum dstb_lock_reason why)
{
	guard(spinlock_irqsave)(&locks->lock);
	if (dstb_extent_lock_reason(locks, extent))
		return false;
	change(locks, extent, 0, FIELD_PREP(DSTB_LOCK_REASON, why));
	return true;
}

/* Unlocks an extent that the caller has locked (DSTB_LOCK_NONE), or changes the reason. */
void dstb_extent_lock_set(struct dstb_extent_locks *locks, u32 extent, enum dstb_lock_reason why,
			  bool failed)
{
	if (failed)
		WRITE_ONCE(locks->failed_at, jiffies);
	scoped_guard(spinlock_irqsave, &locks->lock)
		change(locks, extent, DSTB_LOCK_REASON | DSTB_LOCK_FAILED | DSTB_LOCK_POSTPONED,
		       FIELD_PREP(DSTB_LOCK_REASON, why) | (failed ? DSTB_LOCK_FAILED : 0));
	if (failed)
		atomic_set_release(&locks->failed, 1);
	if (!why)
		wake_up_all(locks->wait);
}

/*
 * Asks for a switch of @subextents, unless the extent lock is busy with something else. The request
 * waits in any case, and asks again. dstb_extent_locks_kick() must follow.
 *
 * The subextents are forgotten when the extent is unlocked. So no write can come between a discard
 * and its switch, even if the discard has failed meanwhile.
 */
void dstb_extent_lock_want(struct dstb_extent_locks *locks, u32 extent, enum dstb_lock_reason why,
			   u32 subextents)
{
	guard(spinlock_irqsave)(&locks->lock);
	if (!dstb_extent_lock_is_busy(locks, extent) &&
	    !(dstb_extent_lock_state(locks, extent) & DSTB_LOCK_FAILED))
		change(locks, extent, 0, FIELD_PREP(DSTB_LOCK_REASON, why));
	if (dstb_extent_lock_reason(locks, extent) == why)
		locks->array.all[extent].subextents |= subextents;
}

/*
 * Unlocks an extent whose switch is not possible now. No request locks it again until
 * dstb_extent_lock_resume().
 */
void dstb_extent_lock_postpone(struct dstb_extent_locks *locks, u32 extent)
{
	scoped_guard(spinlock_irqsave, &locks->lock)
		change(locks, extent, DSTB_LOCK_REASON, DSTB_LOCK_POSTPONED);
	wake_up_all(locks->wait);
}

void dstb_extent_lock_resume(struct dstb_extent_locks *locks, u32 extent)
{
	guard(spinlock_irqsave)(&locks->lock);
	change(locks, extent, DSTB_LOCK_POSTPONED, 0);
}

/*
 * Returns true once after a switch of the extent has failed. Other requests try the switch again. A
 * failure also expires after FAILURE_LASTS, because the request that asked may have failed in
 * another of its extents.
 */
bool dstb_extent_lock_take_failure(struct dstb_extent_locks *locks, u32 extent)
{
	return dstb_extent_lock_state(locks, extent) & DSTB_LOCK_FAILED &&
	       atomic_fetch_andnot(DSTB_LOCK_FAILED, &locks->array.all[extent].state) &
		       DSTB_LOCK_FAILED &&
	       jiffies - READ_ONCE(locks->failed_at) < FAILURE_LASTS;
}

/*
 * Drops the failures that no request has taken, because they may be over. A discard takes only one,
 * however many of its extents have failed. On the meta_wq.
 */
void dstb_extent_locks_forget_failures(struct dstb_extent_locks *locks)
{
	u32 extent;

	if (!atomic_xchg(&locks->failed, 0))
		return;
	for (extent = 0; extent < locks->geo->nr_extents; extent++)
		dstb_extent_lock_take_failure(locks, extent);
}

/* Finds the next busy extent lock from *@extent on. Returns false if there is none. */
bool dstb_extent_locks_next(struct dstb_extent_locks *locks, u32 *extent)
{
	u32 end;

	scoped_guard(spinlock_irqsave, &locks->lock) {
		*extent = max(*extent, locks->first_busy);
		end = locks->nr_busy ? min(locks->end_busy, locks->geo->nr_extents) : 0;
	}
	*extent = find_next_bit(locks->array.busy, end, *extent);
	return *extent < end;
}

/* Unlocks the extents that have waited for a commit. Returns true if any did. On the meta_wq. */
bool dstb_extent_locks_committed(struct dstb_extent_locks *locks)
{
	bool any = false;
	u32 extent;

	for (extent = 0; dstb_extent_locks_next(locks, &extent); extent++) {
		if (dstb_extent_lock_reason(locks, extent) != DSTB_LOCK_SWITCHED)
			continue;
		dstb_extent_lock_set(locks, extent, DSTB_LOCK_NONE, false);
		any = true;
	}
	return any;
}

/* Begins to track the writes to an extent in an unused element. All its parts are stale. */
void dstb_extent_begin_copy(struct dstb_extent_locks *locks, struct dstb_copying *copying,
			    u32 extent)
{
	bitmap_fill(copying->stale, DSTB_PARTS);
	WRITE_ONCE(copying->extent, extent);
	/* A write that does not see this flag has ended before the copy begins. */
	atomic_fetch_or(DSTB_LOCK_COPYING, &locks->array.all[extent].state);
}

void dstb_extent_end_copy(struct dstb_extent_locks *locks, struct dstb_copying *copying)
{
	atomic_andnot(DSTB_LOCK_COPYING, &locks->array.all[copying->extent].state);
	WRITE_ONCE(copying->extent, U32_MAX);
}

/* Notes that sectors of one extent have changed. The caller still uses it, or keeps it locked. */
void dstb_extent_mark_stale(struct dstb_extent_locks *locks, u64 address, u64 nr_sectors)
{
	u32 extent = address >> locks->geo->shift, shift = dstb_part_shift(locks->geo), i;
	u64 offset = address - dstb_extent_sectors(locks->geo, extent);
	struct dstb_copying *copying = locks->copying;

	smp_mb(); /* change the entry, then mark: pairs with copy_stale() */
	for (; copying < locks->copying + DSTB_MAX_COPYING; copying++) {
		if (READ_ONCE(copying->extent) != extent)
			continue;
		for (i = offset >> shift; i <= (offset + nr_sectors - 1) >> shift; i++)
			set_bit(i, copying->stale);
	}
}

/* Halves the heat of all extents. Process context. */
void dstb_extent_locks_decay_heat(struct dstb_extent_locks *locks)
{
	struct dstb_extent_lock *lock = locks->array.all;
	int i;

	for (; lock < locks->array.all + locks->geo->nr_extents; lock++)
		for (i = 0; i < ARRAY_SIZE(lock->heat); i++)
			if (READ_ONCE(lock->heat[i]))
				WRITE_ONCE(lock->heat[i], READ_ONCE(lock->heat[i]) / 2);
}

/*
 * Allocates the locks, unlocked. May sleep. Call dstb_extent_lock_array_free() after -ENOMEM, too.
 */
int dstb_extent_lock_array_alloc(struct dstb_extent_lock_array *array, u32 nr_extents)
{
	array->all = kvcalloc(nr_extents, sizeof(*array->all), GFP_KERNEL);
	array->busy = kvcalloc(BITS_TO_LONGS(nr_extents), sizeof(long), GFP_KERNEL);
	array->to_verify = kvcalloc(BITS_TO_LONGS(nr_extents), sizeof(long), GFP_KERNEL);
	return array->all && array->busy && array->to_verify ? 0 : -ENOMEM;
}

void dstb_extent_lock_array_free(struct dstb_extent_lock_array *array)
{
	kvfree(array->all);
	kvfree(array->busy);
	kvfree(array->to_verify);
}

/* Copies the first @nr_kept locks, which have no users, to the @array that will replace them. */
void dstb_extent_locks_copy(struct dstb_extent_locks *locks, struct dstb_extent_lock_array *array,
			    u32 nr_kept)
{
	memcpy(array->all, locks->array.all, nr_kept * sizeof(*array->all));
	bitmap_copy_clear_tail(array->busy, locks->array.busy, nr_kept);
	WRITE_ONCE(locks->nr_busy, bitmap_weight(array->busy, nr_kept));
	bitmap_copy_clear_tail(array->to_verify, locks->array.to_verify, nr_kept);
}

/* Sets up zeroed extent locks, except for their work. May sleep. */
int dstb_extent_locks_init(struct dstb_extent_locks *locks, const struct dstb_geometry *geo,
			   wait_queue_head_t *wait, wait_queue_head_t *locking)
{
	u32 i;

	locks->geo = geo;
	locks->wait = wait;
	locks->locking = locking;
	spin_lock_init(&locks->lock);
	for (i = 0; i < DSTB_MAX_COPYING; i++)
		locks->copying[i].extent = U32_MAX;
	return dstb_extent_lock_array_alloc(&locks->array, geo->nr_extents);
}
