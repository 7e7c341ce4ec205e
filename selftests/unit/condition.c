// SPDX-License-Identifier: GPL-2.0
/*
 * Visits each condition of a node in each state of its life, and each step from one condition to
 * the next. "selftests/lint units" runs this.
 */
#include <stdio.h>
#include <stdlib.h>

#include "node/life.h"

#define MUST(claim)	must(claim, #claim)
#define NR_CASES	(3 * 3 * 16)

/* What a condition is made of. */
struct facts {
	struct dstb_member m;
	bool needed;
	bool fails_fast;
	bool whole;
};

#define NAMES(given_up, missed) { DST_NODE_STATE_ ## given_up, DST_NODE_STATE_ ## missed }

/* What a node that does not serve is called, if requests skip it, and if they wait for it. */
static const u8 names[DSTB_LIFE_FENCED + 1][2] = {
	[DSTB_LIFE_CONNECTING]	= NAMES(CONNECTING, RECONNECTING),
	[DSTB_LIFE_DISCARDING]	= NAMES(CONNECTING, RECONNECTING),
	[DSTB_LIFE_AWAY]	= NAMES(OUTDATED, RECONNECTING),
	[DSTB_LIFE_REJECTED]	= NAMES(REJECTED, RECONNECTING),
	[DSTB_LIFE_PAUSED]	= NAMES(SUSPENDED, SUSPENDED),
	[DSTB_LIFE_SERVING]	= NAMES(OUTDATED, RECONNECTING),
	[DSTB_LIFE_FAILING]	= NAMES(FAILED, FAILED),
	[DSTB_LIFE_FAILED]	= NAMES(FAILED, FAILED),
	[DSTB_LIFE_REFUSING]	= NAMES(OUTDATED, RECONNECTING),
	[DSTB_LIFE_PAUSING]	= NAMES(SUSPENDED, SUSPENDED),
	[DSTB_LIFE_SUSPENDED]	= NAMES(SUSPENDED, SUSPENDED),
	[DSTB_LIFE_FENCED]	= NAMES(REJECTED, REJECTED),
};

static struct dstb_cond cond;	/* the one under test */

static void must(bool holds, const char *claim)
{
	if (holds)
		return;
	printf("condition %#llx: not true: %s\n", (unsigned long long)cond.word, claim);
	exit(1);
}

static bool is_ready(const struct facts *f)
{
	return f->m.link == DSTB_LINK_READY;
}

static bool in_sync(const struct facts *f)
{
	return f->m.data == DSTB_DATA_IN_SYNC;
}

static struct facts facts_of(u32 nr, u16 marks)
{
	struct facts f = {
		.m = { .link = nr / 16 % 3, .data = nr / 16 / 3, .rank = nr & 8, .marks = marks },
		.needed = nr & 4,
	};

	f.fails_fast = nr & 2 && in_sync(&f) && !is_ready(&f);
	f.whole = nr & 1 && f.m.link && marks & DSTB_MARK_WRITE_BEHIND;
	return f;
}

/* It asks for the bits also where they can't hold. Its gen is about to wrap. */
static struct dstb_cond cond_of(u32 nr, const struct facts *f)
{
	struct dstb_cond first = { (u64)(UINT32_MAX - 1) << 32 };

	return dstb_cond_with(dstb_cond_next(first, &f->m, f->needed),
			      (nr & 2 ? DSTB_COND_FAILS_FAST : 0) | (nr & 1 ? DSTB_COND_WHOLE : 0));
}

static void check_questions(const struct facts *f)
{
	bool partial = f->m.marks & DSTB_MARK_PARTIAL, awaited = f->m.data != DSTB_DATA_OUTDATED;

	MUST((u16)cond.word == (f->m.marks | (in_sync(f) ? DSTB_MARK_CURRENT : 0)));
	MUST(dstb_cond_is(cond, DSTB_COND_NEEDED) == f->needed);
	MUST(dstb_cond_is(cond, DSTB_COND_FAILS_FAST) == f->fails_fast);
	MUST(dstb_cond_is(cond, DSTB_COND_WHOLE) == f->whole);
	MUST(dstb_cond_is_given_up(cond) == (!awaited && !f->m.rank));
	MUST(dstb_cond_keeps_up(cond) == (awaited && !partial));
	MUST(dstb_cond_is_present(cond) == (is_ready(f) && !partial));
	MUST(dstb_cond_waits_to_join(cond) == (f->m.link == DSTB_LINK_UP));
	MUST(dstb_cond_keeps_legs(cond) == (awaited && !f->fails_fast));
	MUST(dstb_cond_holds_writes(cond) == (in_sync(f) && !f->fails_fast));
}

static void check_shown(const struct facts *f, enum dstb_life_state state)
{
	bool waits = is_ready(f) || in_sync(f) || f->m.rank || (f->m.data && !f->m.link);
	enum dst_node_state shown = dstb_life_shown(state, cond);

	if (state != DSTB_LIFE_SERVING || !is_ready(f))
		MUST(shown == names[state][waits]);
	else if (in_sync(f))
		MUST(shown == DST_NODE_STATE_IN_SYNC);
	else
		MUST(shown == (f->whole ? DST_NODE_STATE_WRITE_BEHIND : DST_NODE_STATE_SYNCING));
}

/* A read must not outlast the service of its node (R2), and must not be repeated without cause. */
static void check_step(u32 from, u16 old_marks, u32 to, u16 marks)
{
	struct facts was = facts_of(from, old_marks), is = facts_of(to | 3, marks);
	struct dstb_cond old = cond_of(from, &was);
	bool stale = (!is_ready(&is) && (is_ready(&was) || was.m.data != is.m.data)) ||
		     old_marks & ~marks & DSTB_MARK_PARTIAL;

	cond = dstb_cond_next(old, &is.m, is.needed);
	is.fails_fast &= was.fails_fast;
	is.whole &= was.whole;
	check_questions(&is);
	MUST(dstb_cond_gen(cond) == dstb_cond_gen(old) + stale);
}

int main(void)
{
	static const u16 some[] = { 0, DSTB_MARK_PARTIAL, DSTB_MARK_WRITE_BEHIND, UINT16_MAX };
	u32 nr, marks, state, to, i;

	for (nr = 0; nr < NR_CASES; nr++) {
		for (marks = 0; marks <= UINT16_MAX; marks++) {
			struct facts f = facts_of(nr, marks);

			cond = cond_of(nr, &f);
			check_questions(&f);
			for (state = 0; state <= DSTB_LIFE_FENCED; state++)
				check_shown(&f, state);
		}
		for (to = 0; to < NR_CASES; to++)
			for (i = 0; i < 16; i++)
				check_step(nr, some[i / 4], to, some[i % 4]);
	}
	return 0;
}
