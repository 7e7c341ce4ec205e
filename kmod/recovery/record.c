// SPDX-License-Identifier: GPL-2.0
/*
 * The order of records, and the two quorums.
 *
 * A commit needs half of the votes, and an election more than half. So every election sees every
 * commit (Howard et al., "Flexible Paxos", 2016). While the members change, the old and the new
 * members must agree (Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm",
 * 2014, section 6).
 *
 * Only the survivor of a pair and a forced quorum need fewer votes. Nothing in this folder sleeps
 * or locks: the caller serializes access.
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

/**
 * dstb_label_is_quiesced() - check that a disk, or its snapshot, belongs to a quiesce (Q7)
 * @label:	what the disk says
 *
 * Return: true if it has the data that the volume had at the generation of its record.
 */
bool dstb_label_is_quiesced(const struct dstb_label *label)
{
	return dstb_record_quiesces(&label->record, dstb_record_find(&label->record, label->id));
}

static bool precedes(const struct dstb_record *theirs, const struct dstb_record *ours)
{
	struct dstb_gen last = ours->gen;
	u32 i;

	for (i = 0; i < DSTB_MAX_FORKS; i++) {
		if (ours->forks[i].timeline == theirs->forks[0].timeline)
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
	if (precedes(theirs, ours))
		return DSTB_ANCESTOR;
	return precedes(ours, theirs) ? DSTB_LEADS : DSTB_DIVERGED;
}

/**
 * dstb_record_yields_to() - decide which of two writers stops, if they see each other
 * @ours:	the record of one
 * @theirs:	that of the other, which has diverged
 *
 * A fork is a decision of the operator, so the later one counts.
 *
 * Return: true if the writer of @ours stops.
 */
bool dstb_record_yields_to(const struct dstb_record *ours, const struct dstb_record *theirs)
{
	return theirs->forks[0].timeline > ours->forks[0].timeline;
}

/**
 * dstb_label_is_invalid() - check whether a disk was rolled back to an older state (R4)
 * @label:	what the disk says
 * @gen:	the last record that it is known to have stored
 * @bitmap_seq:	the last bitmap sequence number that it is known to have stored
 *
 * Return: true if the bitmap does not tell which regions the disk lacks.
 */
bool dstb_label_is_invalid(const struct dstb_label *label, struct dstb_gen gen,
			   DSTB_COUNTER bitmap_seq)
{
	const struct dstb_record *own = &label->record;

	if (dstb_gen_before(own->gen, gen) || label->bitmap_seq < bitmap_seq)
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
	votes->members++;
	votes->all += record->entries[i].votes;
	votes->old += record->entries[i].votes_before;
	votes->current_data += !!dstb_record_rank(record, i);
}

/* Counts all members, and the one that a pending change has removed. */
struct dstb_votes dstb_votes_total(const struct dstb_record *record)
{
	struct dstb_votes total = { .old = record->votes_gone };
	u32 i;

	for (i = 0; i < record->nr; i++)
		dstb_votes_add(&total, record, i);
	return total;
}

/* From now on, each quorum also needs the members and votes that the record has at present. */
void dstb_record_begin_change(struct dstb_record *record)
{
	u32 i;

	record->nr_before = record->nr;
	for (i = 0; i < record->nr; i++)
		record->entries[i].votes_before = record->entries[i].votes;
}

/* Forgets the old members and votes, after they have committed the change. */
void dstb_record_end_change(struct dstb_record *record)
{
	u32 i;

	record->nr_before = 0;
	record->votes_gone = 0;
	for (i = 0; i < record->nr; i++)
		record->entries[i].votes_before = 0;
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
	struct dstb_votes total = dstb_votes_total(record);

	return votes->members && 2 * votes->all >= total.all && 2 * votes->old >= total.old;
}

static bool is_majority(u32 votes, u32 total, u32 nr, bool has_all_copies)
{
	return !nr || 2 * votes > total || (nr == 2 && 2 * votes == total && has_all_copies);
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
	struct dstb_votes total = dstb_votes_total(record);
	bool has_all_copies = votes->current_data == total.current_data;

	return is_majority(votes->all, total.all, record->nr, has_all_copies) &&
	       is_majority(votes->old, total.old, record->nr_before, has_all_copies);
}

/**
 * dstb_record_is_survivor() - check whether one member can assemble the volume alone
 * @record:	the record that the member has
 * @i:		the member
 *
 * Return: true for the only copy in sync of a pair, and for one with most of the votes.
 */
bool dstb_record_is_survivor(const struct dstb_record *record, u32 i)
{
	struct dstb_votes votes = {};

	dstb_votes_add(&votes, record, i);
	return dstb_votes_elect(&votes, record);
}
