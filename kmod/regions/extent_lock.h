/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Each extent has an extent lock. Requests, resync, scrub and repair take it shared, and count as
 * its users. A switch locks the extent exclusively: new users wait, and the old ones drain. The
 * entry of an extent changes only while it is locked and has no users. So a write never has extra
 * legs, and no request outlives its slots.
 */
#ifndef _DSTB_EXTENT_LOCK_H
#define _DSTB_EXTENT_LOCK_H

#include <linux/atomic.h>
#include <linux/bitfield.h>
#include <linux/log2.h>
#include <linux/sizes.h>
#include <linux/spinlock.h>

#include "lib/work.h"
#include "map/map.h"

#define DSTB_MAX_COPYING	64	/* extents whose writes are tracked at a time */
#define DSTB_PARTS		1024U	/* of an extent, at most; each has at least 64 KiB */

/* Why an extent is locked exclusively. */
enum dstb_lock_reason {
	DSTB_LOCK_NONE,
	DSTB_LOCK_FILL,		/* a write waits for unwritten subextents */
	DSTB_LOCK_TRIM,		/* a discard of whole subextents waits */
	DSTB_LOCK_MOVE,
	DSTB_LOCK_SWITCHED,	/* the entry has changed, and that is not committed yet */
};

/* The state of an extent lock. */
#define DSTB_LOCK_USERS		GENMASK(24, 0)
#define DSTB_LOCK_REASON	GENMASK(27, 25)	/* enum dstb_lock_reason */
#define DSTB_LOCK_COPYING	BIT(28)		/* a move copies the extent */
#define DSTB_LOCK_FAILED	BIT(29)		/* the next request that needs a switch fails */
#define DSTB_LOCK_POSTPONED	BIT(30)		/* only requests that need a switch wait */

/**
 * struct dstb_extent_lock - the lock and the counters of one extent
 * @state:	DSTB_LOCK_USERS, DSTB_LOCK_REASON and the flags after them
 * @subextents:	that requests wait for, while it is locked for DSTB_LOCK_FILL or DSTB_LOCK_TRIM
 * @epoch:	the flush epoch of the node set when a write without FUA last ended, or 0. Flushes
 *		with a later one cover that write
 * @heat:	recent reads and writes. Concurrent requests may count as one
 */
struct dstb_extent_lock {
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
 * struct dstb_extent_lock_array - the memory that depends on the number of extents
 * @all:	one extent lock for each extent
 * @busy:	a bit for each extent that is locked, or whose switch is postponed
 * @to_verify:	a bit for each extent whose holders are to be verified: suspect.c
 */
struct dstb_extent_lock_array {
	struct dstb_extent_lock *all;
	unsigned long *busy;
	unsigned long *to_verify;
};

/**
 * struct dstb_extent_locks - the extent locks of a volume
 * @array:	is replaced together with the map
 * @geo:	the shape of the volume
 * @wait:	woken when an extent is unlocked, or a locked one loses its last user
 * @locking:	woken when an extent is locked
 * @work:	switches the extents that requests wait for; see moves/batch_workers.c
 * @kicked_at:	jiffies at which a request has last started it, while many extent locks were busy
 * @lock:	is held to lock or unlock an extent, and protects its subextents; irq-safe
 * @nr_busy:	bits in array.busy. Under @lock
 * @first_busy:	no busy extent is lower. Under @lock
 * @end_busy:	all busy extents are lower. Under @lock
 * @unlocks:	counts how often an extent was unlocked. Under @lock; read anywhere
 * @failed:	an extent lock may have DSTB_LOCK_FAILED
 * @failed_at:	jiffies at which one has last got it
 * @copying:	the extents that are being copied
 */
struct dstb_extent_locks {
	struct dstb_extent_lock_array array;
	const struct dstb_geometry *geo;
	wait_queue_head_t *wait;
	wait_queue_head_t *locking;
	struct dstb_meta_work work;
	unsigned long kicked_at;
	/* protects the reasons and subextents of the extent locks, and which are busy */
	spinlock_t lock;
	u32 nr_busy;
	u32 first_busy;
	u32 end_busy;
	u32 unlocks;
	atomic_t failed;
	unsigned long failed_at;
	struct dstb_copying copying[DSTB_MAX_COPYING];
};

void dstb_extent_locks_kick(struct dstb_extent_locks *locks);
void dstb_extent_lock_drained(struct dstb_extent_locks *locks, u32 state);
bool dstb_extent_trylock(struct dstb_extent_locks *locks, u32 extent, enum dstb_lock_reason why);
void dstb_extent_lock_set(struct dstb_extent_locks *locks, u32 extent, enum dstb_lock_reason why,
			  bool failed);
void dstb_extent_lock_want(struct dstb_extent_locks *locks, u32 extent, enum dstb_lock_reason why,
			   u32 subextents);
void dstb_extent_lock_postpone(struct dstb_extent_locks *locks, u32 extent);
void dstb_extent_lock_resume(struct dstb_extent_locks *locks, u32 extent);
bool dstb_extent_lock_take_failure(struct dstb_extent_locks *locks, u32 extent);
void dstb_extent_locks_forget_failures(struct dstb_extent_locks *locks);
bool dstb_extent_locks_next(struct dstb_extent_locks *locks, u32 *extent);
bool dstb_extent_locks_committed(struct dstb_extent_locks *locks);
void dstb_extent_begin_copy(struct dstb_extent_locks *locks, struct dstb_copying *copying,
			    u32 extent);
void dstb_extent_end_copy(struct dstb_extent_locks *locks, struct dstb_copying *copying);
void dstb_extent_mark_stale(struct dstb_extent_locks *locks, u64 address, u64 nr_sectors);
void dstb_extent_locks_decay_heat(struct dstb_extent_locks *locks);
int dstb_extent_lock_array_alloc(struct dstb_extent_lock_array *array, u32 nr_extents);
void dstb_extent_lock_array_free(struct dstb_extent_lock_array *array);
void dstb_extent_locks_copy(struct dstb_extent_locks *locks, struct dstb_extent_lock_array *array,
			    u32 nr_kept);
int dstb_extent_locks_init(struct dstb_extent_locks *locks, const struct dstb_geometry *geo,
			   wait_queue_head_t *wait, wait_queue_head_t *locking);

/* Returns log2 of the sectors of a part: the unit in which a move tracks writes. */
static inline u32 dstb_part_shift(const struct dstb_geometry *geo)
{
	return max_t(int, geo->shift - ilog2(DSTB_PARTS), ilog2(SZ_64K >> 9));
}

static inline u32 dstb_extent_lock_state(const struct dstb_extent_locks *locks, u32 extent)
{
	return atomic_read_acquire(&locks->array.all[extent].state);
}

static inline enum dstb_lock_reason dstb_extent_lock_reason(const struct dstb_extent_locks *locks,
							    u32 extent)
{
	return FIELD_GET(DSTB_LOCK_REASON, dstb_extent_lock_state(locks, extent));
}

/* Returns true if a request that needs a switch of the extent will be started again later. */
static inline bool dstb_extent_lock_is_busy(const struct dstb_extent_locks *locks, u32 extent)
{
	return dstb_extent_lock_state(locks, extent) & (DSTB_LOCK_REASON | DSTB_LOCK_POSTPONED);
}

static inline bool dstb_extent_locks_any_busy(const struct dstb_extent_locks *locks)
{
	return READ_ONCE(locks->nr_busy);
}

/* Returns the subextents that requests wait for. More may follow while the extent is locked. */
static inline u32 dstb_extent_lock_wanted(struct dstb_extent_locks *locks, u32 extent)
{
	guard(spinlock_irqsave)(&locks->lock);
	return locks->array.all[extent].subextents;
}

/* Returns true if an extent has no users. While it is locked, it gets no new ones. */
static inline bool dstb_extent_lock_is_idle(const struct dstb_extent_locks *locks, u32 extent)
{
	return !(dstb_extent_lock_state(locks, extent) & DSTB_LOCK_USERS);
}

/* Releases a shared extent lock. Any context. */
static inline void dstb_extent_unlock_shared(struct dstb_extent_locks *locks, u32 extent)
{
	u32 state = atomic_dec_return(&locks->array.all[extent].state);

	if (unlikely(state & DSTB_LOCK_REASON))
		dstb_extent_lock_drained(locks, state);
}

/* Takes an extent lock shared. Returns false if the extent is locked exclusively. Any context. */
static inline bool dstb_extent_trylock_shared(struct dstb_extent_locks *locks, u32 extent)
{
	atomic_t *state = &locks->array.all[extent].state;
	int old = atomic_read(state);

	do {
		if (unlikely(old & DSTB_LOCK_REASON))
			return false;
	} while (!atomic_try_cmpxchg(state, &old, old + 1));
	return true;
}

/* Takes an extent lock shared, while the caller keeps the extent locked exclusively. */
static inline void dstb_extent_add_user(struct dstb_extent_locks *locks, u32 extent)
{
	atomic_inc(&locks->array.all[extent].state);
}

/* Notes a write that the caches of the holders may have. Any context. */
static inline void dstb_extent_note_cached(struct dstb_extent_locks *locks, u32 extent, u32 epoch)
{
	u32 *last = &locks->array.all[extent].epoch, old = READ_ONCE(*last);

	/* 0 means never, and a later epoch is always safe. */
	epoch = epoch ?: 1;
	while (unlikely(!old || (s32)(epoch - old) > 0) && !try_cmpxchg(last, &old, epoch))
		;
}

/* Returns true if the flush with this @epoch may not cover all writes to an extent. */
static inline bool dstb_extent_is_cached(const struct dstb_extent_locks *locks, u32 extent,
					 u32 epoch)
{
	u32 last = READ_ONCE(locks->array.all[extent].epoch);

	return last && (s32)(epoch - last) <= 0;
}

/* Counts a request for the policy. Any context. */
static inline void dstb_extent_count_access(struct dstb_extent_locks *locks, u32 extent, bool write)
{
	u16 *heat = &locks->array.all[extent].heat[write], old = READ_ONCE(*heat);

	if (old < U16_MAX)
		WRITE_ONCE(*heat, old + 1);
}

#endif /* _DSTB_EXTENT_LOCK_H */
