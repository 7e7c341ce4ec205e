// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the rules for the copies of a snapshot, and for retention, on random input.
 * "selftests/lint units" runs this.
 * usage: snapshot_rules [SEED]    with a seed, only that input
 */
#include "property.h"
#include "rules/retention.h"
#include "rules/snapshots.h"

#define SEEDS		20000
#define HOUR		3600
#define MAX_TIMES	400

static struct snapshot_view view;
static unsigned int fills, drops, deletions;

static bool is_usable(const struct holder_view *h)
{
	return h->holds == HOLDS_GOOD || h->holds == HOLDS_DAMAGED;
}

static void random_snapshot(void)
{
	struct holder_view *h;

	view = (struct snapshot_view){ .nr = 2 + below(6), .may_drop = below(5) };
	view.parts = below(4) ? 0 : 3;
	view.may_fail = !!view.parts;
	view.most = 1 + below(3);
	for (h = view.holders; h < view.holders + view.nr; h++) {
		*h = (struct holder_view){
			.site = below(SITE_HOME + 1), .part = below(3), .mender = NO_INDEX,
			.holds = below(3) ? below(HOLDS_GOOD + 1) : below(HOLDS_BROKEN + 1),
			.busy = !below(10), .is_old = !below(10),
		};
		view.wanted += h->site >= SITE_LATER;
	}
}

/* Counts the good copies of a part, or of all with NO_INDEX, on the machines from @site on. */
static int count_good(int part, enum site site)
{
	const struct holder_view *h;
	int count = 0;

	for (h = view.holders; h < view.holders + view.nr; h++)
		count += h->holds == HOLDS_GOOD && h->site >= site &&
			 (part == NO_INDEX || h->part == part);
	return count;
}

static bool fill(void)
{
	struct chore chore = next_fill(&view);
	struct holder_view *from, *to;

	if (chore.to == NO_INDEX)
		return false;
	from = &view.holders[chore.from];
	to = &view.holders[chore.to];
	MUST(is_usable(from) && !from->is_old);
	MUST(to->site == SITE_HOME && !is_usable(to) && !to->busy);
	to->holds = from->holds;
	to->part = from->part;
	return ++fills;
}

static bool drop(void)
{
	int index = next_drop(&view);
	struct holder_view *h;

	if (index == NO_INDEX)
		return false;
	h = &view.holders[index];
	MUST(view.may_drop && !h->busy && (h->site == SITE_FORMER || h->site == SITE_RETIRED));
	h->holds = HOLDS_NOTHING;
	MUST(count_good(view.parts ? h->part : NO_INDEX, SITE_LATER));
	MUST(view.parts || !lacking_copies(&view));
	return ++drops;
}

/* The work ends, and leaves no machine without a copy that it could get. */
static void check_copies(void)
{
	const struct holder_view *h;
	bool has_source = false;
	int steps = 0, before;

	random_snapshot();
	before = lacking_copies(&view);
	while (fill() || drop()) {
		MUST(++steps <= 2 * view.nr);
		MUST(lacking_copies(&view) <= before);
	}
	for (h = view.holders; h < view.holders + view.nr; h++)
		has_source |= is_usable(h) && !h->is_old;
	for (h = view.holders; has_source && !view.parts && h < view.holders + view.nr; h++)
		MUST(h->site != SITE_HOME || h->busy || is_usable(h));
	MUST(old_in_the_way(&view) == NO_INDEX || view.holders[old_in_the_way(&view)].is_old);
	for (h = view.holders; !view.parts && h < view.holders + view.nr; h++)
		has_source |= is_usable(h);
	for (h = view.holders; has_source && !view.parts && h < view.holders + view.nr; h++)
		MUST(h->site != SITE_HOME || h->busy || is_usable(h) ||
		     old_in_the_way(&view) != NO_INDEX);
	/* The upgrade that the status asks for must help. */
	if (old_in_the_way(&view) == NO_INDEX)
		return;
	for (steps = 0; steps < view.nr; steps++) {
		view.holders[steps].is_old = false;
		view.holders[steps].busy = false;
		if (view.holders[steps].site == SITE_LATER)
			view.holders[steps].site = SITE_HOME;
	}
	view.wanted = view.nr;
	MUST(next_fill(&view).to != NO_INDEX);
}

/* Counts the periods that have a snapshot, from the newest one up to that of @times[@last]. */
static uint64_t periods_until(enum period period, const int64_t *times, size_t last)
{
	uint64_t count = 1;

	for (; last; last--)
		count += period_of(period, times[last]) != period_of(period, times[last - 1]);
	return count;
}

/* A schedule runs with outages. Its pruning must keep the same as one pruning at the end. */
static void check_retention(void)
{
	struct retention r = { { below(30), below(9), below(3), below(3) } };
	int64_t all[MAX_TIMES], left[MAX_TIMES], now = 1800000000 + below(1 << 25);
	size_t first = MAX_TIMES, nr = 0, i, k;
	bool kept[MAX_TIMES], is_due;
	int period;

	while (current_period(&r, now) >= 0 && first) {
		now += below(20) ? below(2 * HOUR) : below(1000 * HOUR);
		if (nr && current_period(&r, now) == current_period(&r, left[0]))
			continue;
		all[--first] = now;
		for (i = nr++; i; i--)
			left[i] = left[i - 1];
		left[0] = now;
		choose_kept(&r, left, nr, kept);
		MUST(kept[0]);
		for (i = 0, k = 0; i < nr; i++)
			if (kept[i])
				left[k++] = left[i];
		deletions += k < nr;
		nr = k;
	}
	for (i = 0, k = 0; first + i < MAX_TIMES; i++) {
		for (is_due = false, period = 0; period < NR_PERIODS; period++)
			is_due |= periods_until(period, all + first, i) <= r.keep[period] &&
				  (!i || period_of(period, all[first + i]) !=
					 period_of(period, all[first + i - 1]));
		MUST(is_due == (k < nr && left[k] == all[first + i]));
		k += is_due;
	}
}

int main(int argc, char **argv)
{
	unsigned int last = argc > 1 ? (unsigned int)atoi(argv[1]) : SEEDS;

	/* 2027-01-04 is a Monday. */
	MUST(period_of(WEEKLY, 1799020800) == period_of(WEEKLY, 1799020799) + 1);
	for (seed = argc > 1 ? last : 1; seed <= last; seed++) {
		srandom(seed);
		check_copies();
		if (seed % 400 == 0)
			check_retention();
	}
	if (argc > 1)
		return 0;
	MUST(fills > SEEDS / 10 && drops > SEEDS / 20 && deletions);
	printf("snapshot rules: %u snapshots\n", SEEDS);
	return 0;
}
