/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules for the copies of a snapshot: they lie where those of its volume do. These are pure
 * functions, as in rules.h. selftests/unit/snapshot_rules.c tests them.
 */
#ifndef DSTCTL_RULES_SNAPSHOTS_H
#define DSTCTL_RULES_SNAPSHOTS_H

#include "rules/rules.h"

/* What a machine is to the snapshots of one volume. */
enum site {
	SITE_APART,	/* what it has stays as it is: it is away, or a second site */
	SITE_FORMER,	/* it has no copy of the volume */
	SITE_RETIRED,	/* likewise, and it was evacuated */
	SITE_LATER,	/* it should have the snapshots, but can't take them now */
	SITE_HOME,	/* it should have them */
};

enum holding { HOLDS_NOTHING, HOLDS_GOOD, HOLDS_DAMAGED, HOLDS_BROKEN };

/**
 * struct holder_view - one snapshot on one machine
 * @site:	of the machine
 * @holds:	a broken one has no metadata that can be read
 * @part:	the number of the node that it is from
 * @busy:	it is open, or being cloned
 * @is_old:	the machine has DST 1.0, which can't send it
 * @mender:	if it is damaged, a machine that has some of its bad blocks right; or NO_INDEX
 */
struct holder_view {
	enum site site;
	enum holding holds;
	int part;
	bool busy;
	bool is_old;
	int mender;
};

/**
 * struct snapshot_view - one snapshot on all machines
 * @wanted:	how many copies its volume has; for a deleted one, @most
 * @most:	the most copies that it has had
 * @parts:	the nodes of its volume, if each has only a part of it; else 0
 * @may_fail:	how many of the parts it can lose
 * @may_drop:	DST may remove copies that it no longer needs
 * @nr:		number of @holders
 * @holders:	for each machine
 */
struct snapshot_view {
	int wanted;
	int most;
	int parts;
	int may_fail;
	bool may_drop;
	int nr;
	struct holder_view holders[MAX_MACHINES];
};

/**
 * struct chore - a copy of a snapshot to make
 * @from:	the machine that has it
 * @to:		the one that gets it, or NO_INDEX if there is nothing to do
 */
struct chore {
	int from;
	int to;
};

struct chore next_fill(const struct snapshot_view *s);
int old_in_the_way(const struct snapshot_view *s);
int next_drop(const struct snapshot_view *s);
int lacking_copies(const struct snapshot_view *s);
int survived_failures(const struct snapshot_view *s);

#endif /* DSTCTL_RULES_SNAPSHOTS_H */
