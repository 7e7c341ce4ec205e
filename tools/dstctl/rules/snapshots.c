// SPDX-License-Identifier: GPL-2.0
/*
 * A machine with a copy of a volume gets each of its snapshots. A machine without one loses its
 * copy of a snapshot only when all those have a good one. A part of a snapshot can move in the
 * same way, but one that is lost is not rebuilt.
 */
#include "rules/snapshots.h"

static bool is_usable(const struct holder_view *h)
{
	return h->holds == HOLDS_GOOD || h->holds == HOLDS_DAMAGED;
}

static bool is_home(const struct holder_view *h)
{
	return h->site >= SITE_LATER;
}

static bool has_moved_out(const struct holder_view *h)
{
	return h->site == SITE_FORMER || h->site == SITE_RETIRED;
}

/* Returns the homes that have @part, which is NO_INDEX for any. With @good, only undamaged. */
static int count_at_home(const struct snapshot_view *s, int part, bool good)
{
	const struct holder_view *h;
	int count = 0;

	for (h = s->holders; h < s->holders + s->nr; h++)
		count += is_home(h) && (good ? h->holds == HOLDS_GOOD : is_usable(h)) &&
			 (part == NO_INDEX || h->part == part);
	return count;
}

/* A home has a copy of the volume, too. So it knows what that shares with the snapshot. */
static int rank_source(const struct holder_view *h)
{
	return 2 * (h->holds == HOLDS_GOOD) + (h->site == SITE_HOME);
}

/* Of a snapshot with parts, only one that no home has can move. */
static bool has_to_give(const struct snapshot_view *s, const struct holder_view *h)
{
	return is_usable(h) &&
	       (!s->parts || (has_moved_out(h) && !count_at_home(s, h->part, false)));
}

static int choose_source(const struct snapshot_view *s)
{
	const struct holder_view *best = NULL, *h;

	for (h = s->holders; h < s->holders + s->nr; h++)
		if (has_to_give(s, h) && !h->is_old &&
		    (!best || rank_source(h) > rank_source(best)))
			best = h;
	return best ? (int)(best - s->holders) : NO_INDEX;
}

/* Returns the next copy to make. A missing one goes before the repair of a damaged one. */
struct chore next_fill(const struct snapshot_view *s)
{
	bool lacks = s->parts || count_at_home(s, NO_INDEX, false) < s->wanted;
	int from = choose_source(s), i;
	const struct holder_view *h;

	for (i = 0, h = s->holders; lacks && from != NO_INDEX && i < s->nr; i++, h++)
		if (h->site == SITE_HOME && !is_usable(h) && !h->busy)
			return (struct chore){ from, i };
	for (i = 0, h = s->holders; i < s->nr; i++, h++)
		if (h->site == SITE_HOME && h->holds == HOLDS_DAMAGED && !h->busy &&
		    h->mender != NO_INDEX)
			return (struct chore){ h->mender, i };
	return (struct chore){ NO_INDEX, NO_INDEX };
}

/* Returns a machine whose DST 1.0 keeps a home from getting the snapshot, or NO_INDEX. */
int old_in_the_way(const struct snapshot_view *s)
{
	int source = NO_INDEX, target = NO_INDEX, i;
	const struct holder_view *h;

	for (i = 0, h = s->holders; i < s->nr; i++, h++) {
		if (has_to_give(s, h))
			source = i;
		if (is_home(h) && !is_usable(h) && (target == NO_INDEX || h->is_old))
			target = i;
	}
	if (source == NO_INDEX || target == NO_INDEX)
		return NO_INDEX;
	if (s->holders[target].is_old)
		return target;
	return choose_source(s) == NO_INDEX ? source : NO_INDEX;
}

/* Returns a machine whose copy the snapshot no longer needs, or NO_INDEX. */
int next_drop(const struct snapshot_view *s)
{
	const struct holder_view *h;
	int others = 0, part;

	for (h = s->holders; h < s->holders + s->nr; h++)
		others += h->holds == HOLDS_GOOD;
	for (h = s->holders; h < s->holders + s->nr; h++) {
		part = s->parts ? h->part : NO_INDEX;
		if (!s->may_drop || !h->holds || h->busy || !has_moved_out(h) ||
		    count_at_home(s, part, true) < (s->parts || s->wanted < 1 ? 1 : s->wanted))
			continue;
		if (s->parts || h->site == SITE_RETIRED ||
		    (h->holds == HOLDS_GOOD ? others - 1 : others) >= s->most)
			return (int)(h - s->holders);
	}
	return NO_INDEX;
}

/* Counts the usable copies, or the different parts. */
static int count_usable(const struct snapshot_view *s)
{
	const struct holder_view *h, *other;
	int count = 0;

	for (h = s->holders; h < s->holders + s->nr; h++) {
		for (other = s->holders; s->parts && other < h; other++)
			if (is_usable(other) && other->part == h->part)
				break;
		count += is_usable(h) && (!s->parts || other == h);
	}
	return count;
}

/* Returns how many copies or parts a snapshot lacks on the machines that answer. */
int lacking_copies(const struct snapshot_view *s)
{
	int missing = (s->parts ?: s->wanted) - count_usable(s);

	return missing > 0 ? missing : 0;
}

/* Returns how many more of its machines may fail. A negative number means that it is not whole. */
int survived_failures(const struct snapshot_view *s)
{
	return s->parts ? s->may_fail - lacking_copies(s) : count_usable(s) - 1;
}
