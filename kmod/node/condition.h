/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The condition of a node is one word: what the recovery core says about it, for those who do not
 * hold the core's lock. A reader loads it once, so the answers to its questions fit together.
 *
 * This file is pure, and compiles in user space, too.
 */
#ifndef _DSTB_CONDITION_H
#define _DSTB_CONDITION_H

#include "recovery/core.h"

/* The bits below these are enum dstb_mark. Here a node in sync has DSTB_MARK_CURRENT, too. */
enum dstb_cond_bit {
	DSTB_COND_UP = 1 << 16,		/* it votes, and metadata may be written to it */
	DSTB_COND_READY = 1 << 17,	/* it is up, and legs may start */
	DSTB_COND_SYNCING = 1 << 18,	/* DSTB_DATA_SYNCING */
	DSTB_COND_IN_SYNC = 1 << 19,	/* DSTB_DATA_IN_SYNC */
	DSTB_COND_LAST_HOLDER = 1 << 20,	/* it has a rank */
	DSTB_COND_NEEDED = 1 << 21,	/* dstb_core_is_needed() */
	/* The core does not know these two: see dstb_cond_with(). */
	DSTB_COND_FAILS_FAST = 1 << 22,	/* it is in sync and not ready, and no leg waits for it */
	DSTB_COND_WHOLE = 1 << 23,	/* write-behind, and a barrier ack shows a whole copy */
};

/**
 * struct dstb_cond - the condition of a node at one moment
 * @word:	the marks and bits, and in the upper half dstb_cond_gen()
 */
struct dstb_cond {
	u64 word;
};

/* Returns true if the node has all of these marks and bits. */
static inline bool dstb_cond_is(struct dstb_cond cond, u32 bits)
{
	return (cond.word & bits) == bits;
}

/* Returns true if it has at least one of them. */
static inline bool dstb_cond_is_any(struct dstb_cond cond, u32 bits)
{
	return cond.word & bits;
}

/* Returns a number that increases when the node stops being ready, or may have lost data. */
static inline u32 dstb_cond_gen(struct dstb_cond cond)
{
	return cond.word >> 32;
}

/* Returns true if requests go to the node, or wait for it. */
static inline bool dstb_cond_is_awaited(struct dstb_cond cond)
{
	return dstb_cond_is_any(cond, DSTB_COND_SYNCING | DSTB_COND_IN_SYNC);
}

/*
 * Returns true if no request waits for the node. Some still wait for a last holder that is
 * outdated.
 */
static inline bool dstb_cond_is_given_up(struct dstb_cond cond)
{
	return !dstb_cond_is_awaited(cond) && !dstb_cond_is(cond, DSTB_COND_LAST_HOLDER);
}

/* Returns true if requests wait for the node to return. One that begins its resync is back. */
static inline bool dstb_cond_is_missed(struct dstb_cond cond)
{
	if (dstb_cond_is(cond, DSTB_COND_READY))
		return false;
	return dstb_cond_is_any(cond, DSTB_COND_IN_SYNC | DSTB_COND_LAST_HOLDER) ||
	       (dstb_cond_is(cond, DSTB_COND_SYNCING) && !dstb_cond_is(cond, DSTB_COND_UP));
}

/* Returns true if the node gets the writes to all its extents, or they wait for it. */
static inline bool dstb_cond_keeps_up(struct dstb_cond cond)
{
	return dstb_cond_is_awaited(cond) && !dstb_cond_is(cond, DSTB_MARK_PARTIAL);
}

/* Returns true if the node gets the writes to all its extents now. */
static inline bool dstb_cond_is_present(struct dstb_cond cond)
{
	return dstb_cond_is(cond, DSTB_COND_READY) && !dstb_cond_is(cond, DSTB_MARK_PARTIAL);
}

/* Returns true if the node has a link, but gets no requests yet. */
static inline bool dstb_cond_waits_to_join(struct dstb_cond cond)
{
	return dstb_cond_is(cond, DSTB_COND_UP) && !dstb_cond_is(cond, DSTB_COND_READY);
}

/* Returns true if legs wait for the node while it is not ready. */
static inline bool dstb_cond_keeps_legs(struct dstb_cond cond)
{
	return dstb_cond_is_awaited(cond) && !dstb_cond_is(cond, DSTB_COND_FAILS_FAST);
}

/* Returns true if a write does not end before it has reached the node. */
static inline bool dstb_cond_holds_writes(struct dstb_cond cond)
{
	return dstb_cond_is(cond, DSTB_COND_IN_SYNC) && !dstb_cond_is(cond, DSTB_COND_FAILS_FAST);
}

/*
 * Returns the condition with the next dstb_cond_gen(), which invalidates the reads and copies that
 * are in flight.
 */
static inline struct dstb_cond dstb_cond_next_gen(struct dstb_cond cond)
{
	return (struct dstb_cond) { cond.word + (1ULL << 32) };
}

/* Adds DSTB_COND_FAILS_FAST and DSTB_COND_WHOLE from @bits, if the condition allows them. */
static inline struct dstb_cond dstb_cond_with(struct dstb_cond cond, u32 bits)
{
	/* A write fails if it skips a node in sync. One that skips a joining node would succeed. */
	if (dstb_cond_is(cond, DSTB_COND_IN_SYNC) && !dstb_cond_is(cond, DSTB_COND_READY))
		cond.word |= bits & DSTB_COND_FAILS_FAST;
	if (dstb_cond_is(cond, DSTB_COND_UP | DSTB_MARK_WRITE_BEHIND))
		cond.word |= bits & DSTB_COND_WHOLE;
	return cond;
}

/* Returns the condition that follows @old, if the core says @m and @needed about the node. */
static inline struct dstb_cond dstb_cond_next(struct dstb_cond old, const struct dstb_member *m,
					      bool needed)
{
	const u32 service = DSTB_COND_READY | DSTB_COND_SYNCING | DSTB_COND_IN_SYNC;
	u32 bits = m->marks | (m->link ? DSTB_COND_UP : 0) |
		   (m->link == DSTB_LINK_READY ? DSTB_COND_READY : 0) |
		   (m->data == DSTB_DATA_SYNCING ? DSTB_COND_SYNCING : 0) |
		   (m->data == DSTB_DATA_IN_SYNC ? DSTB_COND_IN_SYNC | DSTB_MARK_CURRENT : 0) |
		   (m->rank ? DSTB_COND_LAST_HOLDER : 0) | (needed ? DSTB_COND_NEEDED : 0);
	struct dstb_cond cond = { (u64)dstb_cond_gen(old) << 32 | bits };

	/* Also when a node stops being partial: copies and switches under way have left it out. */
	if (((old.word ^ bits) & service && !(bits & DSTB_COND_READY)) ||
	    old.word & ~bits & DSTB_MARK_PARTIAL)
		cond = dstb_cond_next_gen(cond);
	return dstb_cond_with(cond, old.word);
}

#endif /* _DSTB_CONDITION_H */
