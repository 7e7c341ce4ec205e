// SPDX-License-Identifier: GPL-2.0
/*
 * The election. It only reads labels. The winner must then claim the volume: commit.c.
 */
#include "recovery/election.h"

static u32 count_ancestors(const struct dstb_label *const *labels, u32 nr, u32 i)
{
	u32 ancestors = 0, k;

	for (k = 0; labels[i] && k < nr; k++)
		if (labels[k] &&
		    dstb_record_relate(&labels[k]->record, &labels[i]->record) == DSTB_ANCESTOR)
			ancestors++;
	return ancestors;
}

/**
 * dstb_elect_record() - find the record that an election chooses, so that its map can be read
 * @labels:	as for dstb_elect()
 * @nr:		length of @labels
 *
 * Within one timeline, the latest record has the most ancestors.
 *
 * Return: the index of a label with that record; @nr without any label.
 */
u32 dstb_elect_record(const struct dstb_label *const *labels, u32 nr)
{
	u32 winner = nr, most = 0, ancestors, i;

	for (i = 0; i < nr; i++) {
		ancestors = count_ancestors(labels, nr, i);
		if (ancestors > most) {
			most = ancestors;
			winner = i;
		}
	}
	return winner;
}

/* Returns true if another timeline has as many ancestors as the record of @winner. */
static bool has_rival(const struct dstb_label *const *labels, u32 nr, u32 winner)
{
	u32 most = count_ancestors(labels, nr, winner), i;

	for (i = 0; i < nr; i++)
		if (count_ancestors(labels, nr, i) == most &&
		    dstb_record_relate(&labels[i]->record, &labels[winner]->record) ==
			    DSTB_DIVERGED)
			return true;
	return false;
}

static enum dstb_found classify_node(const struct dstb_record *record, u32 i,
				     const struct dstb_label *label)
{
	const struct dstb_entry *entry = &record->entries[i];

	if (dstb_record_relate(&label->record, record) != DSTB_ANCESTOR ||
	    entry->flags & DST_DISK_NODE_ABANDONED)
		return DSTB_FOUND_DIVERGED;
	if (dstb_record_is_witness(record, i))
		return DSTB_FOUND_VOTER;
	if (entry->flags & DST_DISK_NODE_INVALID ||
	    dstb_label_is_invalid(label, entry->gen, entry->bitmap_seq))
		return DSTB_FOUND_INVALID;
	return dstb_record_in_sync(record, i) ? DSTB_FOUND_IN_SYNC : DSTB_FOUND_VOTER;
}

/* Without a map, any copy may have all data. */
static bool covers(const struct dstb_map *map, const bool *members, u32 nr, u32 of)
{
	return map ? dstb_map_covers(map, members, nr, of) : !!memchr(members, true, nr);
}

/* A crash leaves the copies at most one bitmap epoch apart. An older one was rolled back. */
static void compare_bitmap_seq(struct dstb_election *e, u32 i, DSTB_COUNTER bitmap_seq,
			       bool is_needed)
{
	/* A damaged bitmap may hide a rollback. So such a copy is trusted only if it is needed. */
	if (bitmap_seq == DSTB_NO_BITMAP_SEQ ? !is_needed :
					       bitmap_seq + DSTB_BITMAP_EPOCH < e->bitmap_epoch)
		e->found[i] = DSTB_FOUND_INVALID;
	else if (bitmap_seq < e->bitmap_epoch && e->found[i] == DSTB_FOUND_IN_SYNC)
		e->found[i] = DSTB_FOUND_BEHIND;
}

static void classify_nodes(struct dstb_election *e, const struct dstb_label *const *labels, u32 nr,
			   const struct dstb_map *map)
{
	const struct dstb_record *record = &labels[e->winner]->record;
	bool has_bitmap_seq[DSTB_MAX_MEMBERS] = {};
	u32 i, k;

	for (k = 0; k < nr; k++) {
		i = labels[k] ? dstb_record_find(record, labels[k]->id) : record->nr;
		if (i == record->nr)
			continue;
		e->found[i] = classify_node(record, i, labels[k]);
		if (labels[k]->promised > e->promised)
			e->promised = labels[k]->promised;
		if (e->found[i] != DSTB_FOUND_IN_SYNC ||
		    labels[k]->bitmap_seq == DSTB_NO_BITMAP_SEQ)
			continue;
		has_bitmap_seq[i] = true;
		if (labels[k]->bitmap_seq > e->bitmap_epoch)
			e->bitmap_epoch = dstb_bitmap_epoch_of(labels[k]->bitmap_seq);
	}
	for (k = 0; k < nr; k++) {
		i = labels[k] ? dstb_record_find(record, labels[k]->id) : record->nr;
		if (i == record->nr || e->found[i] < DSTB_FOUND_VOTER ||
		    !dstb_record_has_bitmap_seq(record, i))
			continue;
		compare_bitmap_seq(e, i, labels[k]->bitmap_seq,
				   !memchr(has_bitmap_seq, true, record->nr) ||
				   !covers(map, has_bitmap_seq, record->nr, i));
	}
}

/*
 * The nodes that a rescue has left may be no majority. If all those with data are there, no other
 * writer of this timeline has any data to write to.
 */
static bool is_unanimous(const struct dstb_election *e, const struct dstb_record *record)
{
	bool rescued = false;
	u32 i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++)
		if (record->entries[i].flags & DST_DISK_NODE_ABANDONED)
			rescued = true;
		else if (e->found[i] < DSTB_FOUND_INVALID)
			return false;
	return rescued && !record->nr_before;
}

static enum dstb_outcome check_votes(struct dstb_election *e, const struct dstb_record *record)
{
	struct dstb_votes votes = {};
	bool diverged = false;
	u32 i;

	for (i = 0; i < record->nr; i++) {
		diverged |= e->found[i] == DSTB_FOUND_DIVERGED &&
			    !(record->entries[i].flags & DST_DISK_NODE_ABANDONED);
		if (e->found[i] >= DSTB_FOUND_INVALID)
			dstb_votes_add(&votes, record, i);
	}
	e->votes = votes.members;
	if (diverged && 2 * votes.members <= record->nr)
		return DSTB_SPLIT_BRAIN;
	return dstb_votes_elect(&votes, record) ? DSTB_ELECTED : DSTB_NO_QUORUM;
}

/* Returns true if a current copy of an extent is there, or none is needed. Sets failed_member. */
static bool has_copy(struct dstb_election *e, const struct dstb_record *record,
		     const struct dstb_geometry *geo, const struct dstb_extent *entry)
{
	u32 top = 0, all = 0, there = 0, i, k;

	for (k = 0; k < entry->nr; k++)
		if (dstb_record_rank(record, dstb_slot_node(entry->slots[k])) > top)
			top = dstb_record_rank(record, dstb_slot_node(entry->slots[k]));
	for (k = entry->nr; top && k--;) {
		i = dstb_slot_node(entry->slots[k]);
		if (dstb_record_rank(record, i) != top)
			continue;
		all |= 1U << k;
		if (e->found[i] >= DSTB_FOUND_VOTER)
			there |= 1U << k;
		else
			e->failed_member = i;
	}
	if (dstb_extent_copies(geo, entry, all))
		return dstb_extent_copies(geo, entry, there);
	/* A rescue has left it fewer than k shards in sync. */
	return !entry->written || (dstb_has_parity(geo) && there == all);
}

static enum dstb_outcome check_data(struct dstb_election *e, const struct dstb_record *record,
				    const struct dstb_map *map)
{
	bool there[DSTB_MAX_MEMBERS] = {};
	struct dstb_extent entry;
	u32 extent, i;

	for (i = record->nr; i--;) {
		there[i] = e->found[i] >= DSTB_FOUND_BEHIND ||
			   (!map && record->entries[i].rank && e->found[i] == DSTB_FOUND_VOTER);
		if (!there[i] && dstb_record_rank(record, i))
			e->failed_member = i;
	}
	if (covers(map, there, record->nr, DSTB_ANY_NODE))
		return DSTB_ELECTED;
	for (extent = 0; map && extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		if (!has_copy(e, record, &map->geo, &entry))
			return DSTB_NO_COPY;
	}
	return map ? DSTB_ELECTED : DSTB_NO_COPY;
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

/* Returns true if a member that is there holds any extent. Without a map: if it may. */
static bool holds_any(const struct dstb_election *e, const struct dstb_record *record,
		      const struct dstb_map *map)
{
	u32 i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++)
		if (e->found[i] >= DSTB_FOUND_INVALID && (!map || map->used[i]))
			return true;
	return false;
}

/* Returns true if a rescue has left an extent too few shards in sync, and a holder is missing. */
static bool rescue_is_stuck(const struct dstb_election *e, const struct dstb_record *record,
			    const struct dstb_map *map)
{
	bool in_sync[DSTB_MAX_MEMBERS] = {};
	u32 i;

	for (i = 0; i < record->nr; i++)
		in_sync[i] = e->found[i] >= DSTB_FOUND_BEHIND;
	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++)
		if (e->found[i] < DSTB_FOUND_INVALID &&
		    !(record->entries[i].flags & DST_DISK_NODE_ABANDONED) &&
		    !dstb_map_covers(map, in_sync, record->nr, i))
			return true;
	return false;
}

/* The operator accepts data loss: elect with the copies that are there. A rescue must follow. */
static enum dstb_outcome elect_for_rescue(struct dstb_election *e,
					  const struct dstb_label *const *labels, u32 nr,
					  const struct dstb_map *map)
{
	const struct dstb_label *label = labels[e->winner];
	u32 given = 0, i;

	for (i = 0; i < nr; i++)
		given += !!labels[i];
	if (!holds_any(e, &label->record, map) || (map && given < map->geo.data))
		return DSTB_NO_COPY;
	e->needs_rescue = true;
	e->alone = given == 1;
	e->forced |= e->alone;
	if (e->alone && label->bitmap_seq != DSTB_NO_BITMAP_SEQ)
		e->bitmap_epoch = dstb_bitmap_epoch_of(label->bitmap_seq);
	return DSTB_ELECTED;
}

/**
 * dstb_elect() - decide whether a volume can be assembled from some disks
 * @election:	gets the details
 * @labels:	what the disks say, in any order; NULL for a disk without one. No id occurs twice
 * @nr:		length of @labels
 * @risk:	what the operator accepts
 * @map:	of the record from dstb_elect_record(). NULL gives a forecast, which may find data
 *		that is not there
 *
 * Return: DSTB_ELECTED, or why not.
 */
enum dstb_outcome dstb_elect(struct dstb_election *election, const struct dstb_label *const *labels,
			     u32 nr, enum dstb_risk risk, const struct dstb_map *map)
{
	const struct dstb_record *record;
	enum dstb_outcome votes;

	memset(election, 0, sizeof(*election));
	election->winner = dstb_elect_record(labels, nr);
	if (election->winner == nr)
		return DSTB_NO_LABEL;
	record = &labels[election->winner]->record;
	classify_nodes(election, labels, nr, map);
	if (has_rival(labels, nr, election->winner))
		return DSTB_SPLIT_BRAIN;
	votes = check_votes(election, record);
	election->unanimous = votes == DSTB_NO_QUORUM && is_unanimous(election, record);
	if (votes == DSTB_SPLIT_BRAIN ||
	    (votes && !(risk & DSTB_RISK_NO_QUORUM) && !election->unanimous))
		return votes;
	election->forced = votes;
	if (check_data(election, record, map))
		return risk & DSTB_RISK_DATA_LOSS ? elect_for_rescue(election, labels, nr, map) :
						    DSTB_NO_COPY;
	if (!map || !dstb_has_parity(&map->geo))
		return DSTB_ELECTED;
	if (risk & DSTB_RISK_DATA_LOSS && rescue_is_stuck(election, record, map))
		return elect_for_rescue(election, labels, nr, map);
	election->needs_rescue = risk & DSTB_RISK_NO_JOURNAL;
	return DSTB_ELECTED;
}
