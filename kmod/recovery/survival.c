// SPDX-License-Identifier: GPL-2.0
/*
 * Which failures a running volume survives. The status shows this as a promise, so it is computed
 * from the same votes and the same map that decide after the failure.
 */
#include "recovery/core.h"

static bool can_vote(const struct dstb_core *core, u32 i)
{
	return core->members[i].link &&
	       !(core->members[i].marks & (DSTB_MARK_MISSED | DSTB_MARK_FAILING));
}

/**
 * dstb_core_keeps_data() - check that the data does not depend on some members
 * @core:	the core
 * @lost:	for each member, whether it fails
 * @others:	which other members count
 * @copies:	that each extent needs
 *
 * Return: true if each extent has them on the other members that are in sync.
 */
bool dstb_core_keeps_data(const struct dstb_core *core, const bool *lost, enum dstb_others others,
			  u32 copies)
{
	bool stays[DSTB_MAX_MEMBERS];
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		stays[i] = !lost[i] && dstb_core_counts(core, i, others) &&
			   core->members[i].marks & DSTB_MARK_COMMITTED;
	return dstb_map_has_copies(core->map, stays, core->record.nr, DSTB_ANY_NODE, copies);
}

/**
 * dstb_core_keeps_quorum() - check that the writer does not depend on the votes of some members
 * @core:	the core
 * @lost:	for each member, whether it fails
 *
 * Return: true if the others could commit a record.
 */
bool dstb_core_keeps_quorum(const struct dstb_core *core, const bool *lost)
{
	bool stays[DSTB_MAX_MEMBERS];
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		stays[i] = !lost[i] && can_vote(core, i);
	return dstb_core_has_lease(core, stays);
}

/**
 * dstb_core_spare_votes() - count the disks that may fail, as far as the quorum is concerned
 * @core:	the core
 *
 * Return: their number, whichever they are.
 */
u32 dstb_core_spare_votes(const struct dstb_core *core)
{
	const struct dstb_entry *entries = core->record.entries;
	u32 nr = core->record.nr, spare, worst, i;
	bool lost[DSTB_MAX_MEMBERS] = {};

	for (spare = 0; spare < nr; spare++) {
		for (i = 0, worst = nr; i < nr; i++) {
			if (core->members[i].marks & DSTB_MARK_SURVIVOR)
				return 0;
			if (!lost[i] && can_vote(core, i) &&
			    (worst == nr || entries[i].votes > entries[worst].votes))
				worst = i;
		}
		if (worst == nr)
			break;
		lost[worst] = true;
		if (!dstb_core_keeps_quorum(core, lost))
			break;
	}
	return spare;
}
