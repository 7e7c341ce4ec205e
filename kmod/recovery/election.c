// SPDX-License-Identifier: GPL-2.0
/*
 * The election. It only reads labels. The winner must then claim the volume: commit.c.
 */
#include "recovery/election.h"

static u32 count_followers(const struct dstb_label *const *labels, u32 nr, u32 i)
{
	u32 followers = 0, k;

	for (k = 0; labels[i] && k < nr; k++)
		if (labels[k] &&
		    dstb_record_relate(&labels[k]->record, &labels[i]->record) == DSTB_ANCESTOR)
			followers++;
	return followers;
}

/* Within one lineage, the latest record has the most followers. Returns @nr without any label. */
static u32 choose(const struct dstb_label *const *labels, u32 nr)
{
	u32 winner = nr, most = 0, followers, i;

	for (i = 0; i < nr; i++) {
		followers = count_followers(labels, nr, i);
		if (followers > most) {
			most = followers;
			winner = i;
		}
	}
	return winner;
}

/* Returns true if another lineage has as many followers as the record of @winner. */
static bool has_rival(const struct dstb_label *const *labels, u32 nr, u32 winner)
{
	u32 most = count_followers(labels, nr, winner), i;

	for (i = 0; i < nr; i++)
		if (count_followers(labels, nr, i) == most &&
		    dstb_record_relate(&labels[i]->record, &labels[winner]->record) ==
			    DSTB_DIVERGED)
			return true;
	return false;
}

static enum dstb_found classify_node(const struct dstb_record *record, u32 i,
				     const struct dstb_label *label)
{
	const struct dstb_entry *entry = &record->entries[i];

	if (dstb_record_relate(&label->record, record) != DSTB_ANCESTOR)
		return DSTB_FOUND_DIVERGED;
	if (dstb_record_is_witness(record, i))
		return DSTB_FOUND_VOTER;
	if (entry->flags & DST_DISK_NODE_INVALID ||
	    dstb_label_is_invalid(label, entry->gen, entry->stamp))
		return DSTB_FOUND_INVALID;
	return dstb_record_in_sync(record, i) ? DSTB_FOUND_IN_SYNC : DSTB_FOUND_VOTER;
}

static void compare_stamp(struct dstb_election *e, const struct dstb_record *record, u32 i,
			  DSTB_COUNTER stamp)
{
	if (e->found[i] < DSTB_FOUND_VOTER || !dstb_record_is_stamped(record, i))
		return;
	/* A crash leaves stamps at most one apart. A damaged bitmap may hide a rollback. */
	if (stamp == DSTB_NO_STAMP || stamp + 1 < e->stamp)
		e->found[i] = DSTB_FOUND_INVALID;
	else if (stamp < e->stamp && e->found[i] == DSTB_FOUND_IN_SYNC)
		e->found[i] = DSTB_FOUND_BEHIND;
}

static void classify_nodes(struct dstb_election *e, const struct dstb_label *const *labels, u32 nr)
{
	const struct dstb_record *record = &labels[e->winner]->record;
	bool has_stamp = false;
	u32 i, k;

	for (k = 0; k < nr; k++) {
		i = labels[k] ? dstb_record_find(record, labels[k]->id) : record->nr;
		if (i == record->nr)
			continue;
		e->found[i] = classify_node(record, i, labels[k]);
		if (labels[k]->promised > e->promised)
			e->promised = labels[k]->promised;
		if (e->found[i] != DSTB_FOUND_IN_SYNC || labels[k]->stamp == DSTB_NO_STAMP)
			continue;
		has_stamp = true;
		if (labels[k]->stamp > e->stamp)
			e->stamp = labels[k]->stamp;
	}
	for (k = 0; has_stamp && k < nr; k++) {
		i = labels[k] ? dstb_record_find(record, labels[k]->id) : record->nr;
		if (i < record->nr)
			compare_stamp(e, record, i, labels[k]->stamp);
	}
}

static enum dstb_outcome check_votes(struct dstb_election *e, const struct dstb_record *record)
{
	struct dstb_votes votes = {};
	bool diverged = false;
	u32 i;

	for (i = 0; i < record->nr; i++) {
		diverged |= e->found[i] == DSTB_FOUND_DIVERGED;
		if (e->found[i] >= DSTB_FOUND_INVALID)
			dstb_votes_add(&votes, record, i);
	}
	e->votes = votes.all;
	if (diverged && 2 * votes.all <= record->nr)
		return DSTB_SPLIT_BRAIN;
	return dstb_votes_elect(&votes, record) ? DSTB_ELECTED : DSTB_NO_QUORUM;
}

static enum dstb_outcome check_data(struct dstb_election *e, const struct dstb_record *record)
{
	u32 missing = 0, i = record->nr;

	while (i--) {
		if (dstb_record_is_witness(record, i) || e->found[i] >= DSTB_FOUND_BEHIND)
			continue;
		missing++;
		if (dstb_record_in_sync(record, i))
			e->culprit = i;
	}
	return missing < record->copies ? DSTB_ELECTED : DSTB_NO_COPY;
}

/* A volume with one copy needs all its disks. They may be from different times. */
static enum dstb_outcome rescue_all(struct dstb_election *e, const struct dstb_record *record)
{
	u32 i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		if (e->found[i] < DSTB_FOUND_INVALID) {
			e->culprit = i;
			return DSTB_NO_COPY;
		}
		e->found[i] = DSTB_FOUND_IN_SYNC;
	}
	e->forced = true;
	return DSTB_ELECTED;
}

/**
 * dstb_label_is_whole() - check that a disk holds the data of one point in time
 * @label:	what the disk says
 *
 * Return: true if it is in sync or outdated; false if it is inconsistent, or has not got its data.
 */
bool dstb_label_is_whole(const struct dstb_label *label)
{
	return !(dstb_label_own_flags(label) &
		 (DST_DISK_NODE_WITNESS | DST_DISK_NODE_INVALID | DST_DISK_NODE_INCONSISTENT));
}

/* With several disks, nothing says which one is best. So the operator must give only one. */
static enum dstb_outcome rescue(struct dstb_election *e, const struct dstb_label *const *labels,
				u32 nr)
{
	const struct dstb_label *label = labels[e->winner];
	const struct dstb_record *record = &label->record;
	u32 self = dstb_record_find(record, label->id), i;

	for (i = 0; i < nr; i++)
		if (labels[i] && i != e->winner)
			return DSTB_NO_COPY;
	/* It must be a copy of all data. */
	if (self >= record->copies ||
	    (record->copies < record->nr && !dstb_record_is_witness(record, record->copies)))
		return DSTB_NO_COPY;
	e->found[self] = DSTB_FOUND_IN_SYNC;
	e->stamp = label->stamp == DSTB_NO_STAMP ? 0 : label->stamp;
	e->forced = true;
	e->rescued = true;
	return DSTB_ELECTED;
}

/**
 * dstb_elect() - decide whether a volume can be assembled from some disks
 * @election:	gets the details
 * @labels:	what the disks say, in any order; NULL for a disk without one. No id occurs twice
 * @nr:		length of @labels
 * @risk:	what the operator accepts
 *
 * Return: DSTB_ELECTED, or why not.
 */
enum dstb_outcome dstb_elect(struct dstb_election *election, const struct dstb_label *const *labels,
			     u32 nr, enum dstb_risk risk)
{
	enum dstb_outcome votes;

	memset(election, 0, sizeof(*election));
	election->winner = choose(labels, nr);
	if (election->winner == nr)
		return DSTB_NO_LABEL;
	classify_nodes(election, labels, nr);
	if (has_rival(labels, nr, election->winner))
		return DSTB_SPLIT_BRAIN;
	votes = check_votes(election, &labels[election->winner]->record);
	if (votes == DSTB_SPLIT_BRAIN || (votes && !risk))
		return votes;
	election->forced = votes;
	if (!check_data(election, &labels[election->winner]->record))
		return DSTB_ELECTED;
	if (risk == DSTB_RISK_RESCUE && labels[election->winner]->record.copies == 1)
		return rescue_all(election, &labels[election->winner]->record);
	if (risk == DSTB_RISK_RESCUE || (risk && dstb_label_is_whole(labels[election->winner])))
		return rescue(election, labels, nr);
	return DSTB_NO_COPY;
}
