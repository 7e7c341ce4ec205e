// SPDX-License-Identifier: GPL-2.0
/*
 * Changes of the table of members, one at a time.
 *
 * A change takes two commits. The first needs a quorum of the old members and one of the new. After
 * it the old members can win no election, and the second commit forgets them.
 */
#include "recovery/core.h"

/**
 * dstb_core_votes_missing() - check that a change of the table could be committed
 * @core:	the core
 * @leaving:	the member to remove or replace; record.nr when adding a member
 *
 * An addition needs more than half of the votes, because it ends the rule for a pair.
 *
 * Return: how many more links must be up.
 */
u32 dstb_core_votes_missing(const struct dstb_core *core, u32 leaving)
{
	const struct dstb_record *record = &core->record;
	u32 needed = (dstb_votes_total(record).all + (leaving == record->nr) + 1) / 2, up, i;
	struct dstb_votes votes = {};

	for (i = 0; i < record->nr; i++)
		if (i != leaving && core->members[i].link)
			dstb_votes_add(&votes, record, i);
	up = votes.members;
	if (core->forced)
		return !up;
	for (i = 0; votes.all < needed && i < record->nr; i++)
		if (i != leaving && !core->members[i].link && record->entries[i].votes)
			dstb_votes_add(&votes, record, i);
	return votes.members - up + (votes.all < needed);
}

/**
 * dstb_core_needs_vote_of() - decide whether a member has too many votes to leave
 * @core:	the core
 * @leaving:	as for dstb_core_votes_missing()
 *
 * After a crash between the two commits, an election needs most of the old votes. A member that has
 * left can't give its own. So dstb_core_revote() must first take some from it.
 *
 * Return: true if it has half of the votes, and is not one of a pair.
 */
bool dstb_core_needs_vote_of(const struct dstb_core *core, u32 leaving)
{
	const struct dstb_record *record = &core->record;

	return leaving < record->nr && record->nr > 2 && !core->forced &&
	       2 * record->entries[leaving].votes >= dstb_votes_total(record).all;
}

/**
 * dstb_core_may_change() - decide whether the table may change now
 * @core:	the core
 * @leaving:	as for dstb_core_votes_missing()
 *
 * Return: true if everything before is committed, including that @leaving was given up.
 */
bool dstb_core_may_change(const struct dstb_core *core, u32 leaving)
{
	if (leaving < core->record.nr && dstb_record_rank(&core->record, leaving))
		return false;
	return core->phase == DSTB_COMMITTED && !core->record.nr_before &&
	       !dstb_core_sync_changed(core) && !dstb_core_votes_missing(core, leaving) &&
	       !dstb_core_needs_vote_of(core, leaving);
}

static void set_new(struct dstb_core *core, u32 i, DSTB_COUNTER id, bool witness)
{
	core->record.entries[i] = (struct dstb_entry) {
		.id = id,
		.flags = witness ? DST_DISK_NODE_WITNESS : 0,
	};
	core->members[i] = (struct dstb_member) { .data_risk = DSTB_DATA_RISK_INVALID };
}

static void move(struct dstb_core *core, u32 to, u32 from)
{
	struct dstb_record *record = &core->record;
	u32 nr = record->nr - from;

	dstb_record_begin_change(record);
	memmove(record->entries + to, record->entries + from, nr * sizeof(record->entries[0]));
	memmove(core->members + to, core->members + from, nr * sizeof(core->members[0]));
	record->nr = to + nr;
}

static void change_table(struct dstb_core *core, bool witness)
{
	if (witness)
		dstb_core_new_record(core);
	else
		dstb_core_new_map(core);
}

/**
 * dstb_core_add() - add a member, whose link is down. It gets its votes later
 * @core:	the core, after dstb_core_may_change()
 * @i:		its index; the members from there on move up
 * @id:		the id of its disk
 * @witness:	it has no data. Else the caller has renumbered the map, and may have given it slots
 */
void dstb_core_add(struct dstb_core *core, u32 i, DSTB_COUNTER id, bool witness)
{
	move(core, i + 1, i);
	set_new(core, i, id, witness);
	change_table(core, witness);
}

/**
 * dstb_core_remove() - remove a member
 * @core:	the core, after dstb_core_may_change()
 * @i:		the member; those after it move down. The caller has taken it out of the map
 */
void dstb_core_remove(struct dstb_core *core, u32 i)
{
	bool witness = dstb_record_is_witness(&core->record, i);

	core->record.votes_gone = core->record.entries[i].votes;
	move(core, i, i + 1);
	change_table(core, witness);
}

/**
 * dstb_core_replace() - give a member another disk, whose link is down
 * @core:	the core, after dstb_core_may_change()
 * @i:		the member
 * @id:		the id of the new disk
 */
void dstb_core_replace(struct dstb_core *core, u32 i, DSTB_COUNTER id)
{
	struct dstb_record *record = &core->record;
	struct dstb_entry old = record->entries[i];

	dstb_record_begin_change(record);
	set_new(core, i, id, dstb_record_is_witness(record, i));
	record->entries[i].votes = old.votes;
	record->entries[i].machine = old.machine;
	record->votes_gone = old.votes;
	dstb_core_new_record(core);
}

/**
 * dstb_core_resize() - commit a map of another size or width, like a new table
 * @core:	the core, in phase DSTB_COMMITTED
 */
void dstb_core_resize(struct dstb_core *core)
{
	dstb_record_begin_change(&core->record);
	dstb_core_new_map(core);
}
