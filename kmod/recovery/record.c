// SPDX-License-Identifier: GPL-2.0
/*
 * The order of records, and the two quorums.
 *
 * A commit needs half of the votes, and an election more than half. So every election sees every
 * commit (Howard et al., "Flexible Paxos", 2016). While the members change, the old and the new
 * members must agree (Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm",
 * 2014, section 6).
 *
 * Only the survivor of a pair and --degraded need fewer votes. Nothing in this folder sleeps or
 * locks: the caller serializes access.
 */
#include "recovery/record.h"

/**
 * dstb_record_find() - look up a member
 * @record:	the record
 * @id:		the id of a disk
 *
 * Return: the index of the member, or the number of members if the disk is none.
 */
u32 dstb_record_find(const struct dstb_record *record, DSTB_COUNTER id)
{
	u32 i = 0;

	while (i < record->nr && record->entries[i].id != id)
		i++;
	return i;
}

/**
 * dstb_label_own_flags() - get what a disk says about its own data
 * @label:	the label of the disk
 *
 * Return: DST_DISK_NODE_*.
 */
u8 dstb_label_own_flags(const struct dstb_label *label)
{
	return label->record.entries[dstb_record_find(&label->record, label->id)].flags;
}

static bool follows(const struct dstb_record *theirs, const struct dstb_record *ours)
{
	struct dstb_gen last = ours->gen;
	u32 i;

	for (i = 0; i < DSTB_MAX_FORKS; i++) {
		if (ours->forks[i].lineage == theirs->forks[0].lineage)
			return !dstb_gen_before(last, theirs->gen);
		last = ours->forks[i].from;
	}
	return false;
}

/**
 * dstb_record_relate() - compare two records of one volume
 * @theirs:	one record
 * @ours:	the other
 *
 * Return: how @theirs relates to @ours. Records that are DSTB_MAX_FORKS forks apart have diverged.
 */
enum dstb_relation dstb_record_relate(const struct dstb_record *theirs,
				      const struct dstb_record *ours)
{
	if (follows(theirs, ours))
		return DSTB_ANCESTOR;
	return follows(ours, theirs) ? DSTB_LEADS : DSTB_DIVERGED;
}

/**
 * dstb_label_is_invalid() - check whether a disk was rolled back to an older state (R4)
 * @label:	what the disk says
 * @gen:	the last record that it is known to have stored
 * @stamp:	the last stamp that it is known to have stored
 *
 * Return: true if the bitmap does not tell which regions the disk lacks.
 */
bool dstb_label_is_invalid(const struct dstb_label *label, struct dstb_gen gen, DSTB_COUNTER stamp)
{
	const struct dstb_record *own = &label->record;

	if (dstb_gen_before(own->gen, gen) || label->stamp < stamp)
		return true;
	/* Another writer marked it invalid, and may have crashed before telling other nodes. */
	return dstb_gen_before(gen, own->gen) &&
	       dstb_label_own_flags(label) & DST_DISK_NODE_INVALID;
}

/**
 * dstb_votes_add() - count the vote of a member
 * @votes:	the count
 * @record:	the record
 * @i:		the member
 */
void dstb_votes_add(struct dstb_votes *votes, const struct dstb_record *record, u32 i)
{
	votes->all++;
	votes->old += !(record->entries[i].flags & DST_DISK_NODE_NEW);
	votes->current_data += !!dstb_record_standing(record, i);
}

/**
 * dstb_votes_commit() - check for the quorum of a commit
 * @votes:	the count
 * @record:	the record
 *
 * Return: true if the votes are at least half of all.
 */
bool dstb_votes_commit(const struct dstb_votes *votes, const struct dstb_record *record)
{
	return 2 * votes->all >= record->nr && 2 * votes->old >= record->nr_before;
}

static bool is_majority(u32 votes, u32 nr, bool has_all_copies)
{
	return !nr || 2 * votes > nr || (nr == 2 && votes && has_all_copies);
}

/**
 * dstb_votes_elect() - check for the quorum of an election
 * @votes:	the count
 * @record:	the record
 *
 * Return: true if the votes are more than half of all, or that of the survivor of a pair.
 */
bool dstb_votes_elect(const struct dstb_votes *votes, const struct dstb_record *record)
{
	u32 all = 0, i;

	for (i = 0; i < record->nr; i++)
		all += !!dstb_record_standing(record, i);
	return is_majority(votes->all, record->nr, votes->current_data == all) &&
	       is_majority(votes->old, record->nr_before, votes->current_data == all);
}

/**
 * dstb_record_is_survivor() - check whether one member can assemble the volume alone
 * @record:	the record that the member has
 * @i:		the member
 *
 * Return: true for the only copy in sync of a pair.
 */
bool dstb_record_is_survivor(const struct dstb_record *record, u32 i)
{
	struct dstb_votes votes = {};

	dstb_votes_add(&votes, record, i);
	return dstb_votes_elect(&votes, record);
}
