/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Decides about a block that has failed its sum: C15 and C17 in docs/dev/checksums.md. Pure.
 */
#ifndef _DSTB_VERDICT_H
#define _DSTB_VERDICT_H

/**
 * struct dstb_evidence - what is known about one block. Each mask has a bit for each holder
 * @current_copies: those that have missed no write to it
 * @away:	those of them that can't be reached now
 * @newer:	those that may be newer than the sum
 * @matching:	those that were read, and match the sum
 * @failing:	those that were read, and don't
 */
struct dstb_evidence {
	u32 current_copies;
	u32 away;
	u32 newer;
	u32 matching;
	u32 failing;
};

enum dstb_block_verdict {
	DSTB_VERDICT_MATCH,	/* a copy is right, and the failing ones get its data */
	DSTB_VERDICT_WAIT,	/* a copy that is away may be right */
	DSTB_VERDICT_NEWER,	/* the sum is old. The first failing copy that may be newer wins */
	DSTB_VERDICT_LOST,
	DSTB_VERDICT_UNREADABLE, /* no disk has returned the block: it is a bad sector */
};

/* An old copy would match an old sum. So it counts only if the sum can't be old. */
static inline bool dstb_may_ask_old_copies(const struct dstb_evidence *e)
{
	return !(e->newer & e->current_copies);
}

/* The current copies were read until one has matched, and then the others if they may be asked. */
static inline enum dstb_block_verdict dstb_block_verdict(const struct dstb_evidence *e)
{
	if (e->matching)
		return DSTB_VERDICT_MATCH;
	if (e->away || !e->current_copies)
		return DSTB_VERDICT_WAIT;
	if (e->failing & e->newer & e->current_copies)
		return DSTB_VERDICT_NEWER;
	return e->failing & e->current_copies ? DSTB_VERDICT_LOST : DSTB_VERDICT_UNREADABLE;
}

#endif /* _DSTB_VERDICT_H */
