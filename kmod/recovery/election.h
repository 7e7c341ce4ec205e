/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The election: which record a volume is assembled from, and whether enough nodes are there.
 */
#ifndef _DSTB_ELECTION_H
#define _DSTB_ELECTION_H

#include "recovery/record.h"

/* What the election has found for a node. From DSTB_FOUND_INVALID on, it has a vote. */
enum dstb_found {
	DSTB_FOUND_NOTHING,
	DSTB_FOUND_DIVERGED,
	DSTB_FOUND_INVALID,	/* needs a full resync */
	DSTB_FOUND_VOTER,	/* an outdated copy, or a witness */
	/* in sync, but one bitmap epoch behind the latest copy */
	DSTB_FOUND_BEHIND,
	DSTB_FOUND_IN_SYNC,
};

enum dstb_outcome {
	DSTB_ELECTED,
	DSTB_NO_LABEL,
	DSTB_NO_QUORUM,
	DSTB_SPLIT_BRAIN,
	DSTB_NO_COPY,	/* no copy of some data is there; member @failed_member had one */
};

/* What the operator accepts, as flags. */
enum dstb_risk {
	DSTB_RISK_NONE = 0,
	DSTB_RISK_NO_QUORUM = 1,	/* the missing nodes may have gone on without these */
	DSTB_RISK_DATA_LOSS = 2,	/* if only they have some data, they are abandoned */
	DSTB_RISK_NO_JOURNAL = 4,	/* they are given up anyway, and so is the journal */
};

/**
 * struct dstb_election - the result of an election
 * @winner:	the label whose record counts
 * @votes:	how many members follow that record
 * @failed_member: see enum dstb_outcome
 * @promised:	the highest term that a member has promised
 * @bitmap_epoch: the latest bitmap epoch of a copy in sync
 * @unanimous:	the nodes that a rescue has left are all there, but are no quorum
 * @forced:	the election has succeeded only because of @unanimous, or of a forced quorum
 * @needs_rescue: dstb_core_rescue() must follow dstb_core_assemble()
 * @alone:	the only label is that of a disk that lacks current data. Implies @forced and
 *		@needs_rescue
 * @found:	enum dstb_found of each member
 */
struct dstb_election {
	u32 winner;
	u32 votes;
	u32 failed_member;
	DSTB_COUNTER promised;
	DSTB_COUNTER bitmap_epoch;
	bool unanimous;
	bool forced;
	bool needs_rescue;
	bool alone;
	u8 found[DSTB_MAX_MEMBERS];
};

u32 dstb_elect_record(const struct dstb_label *const *labels, u32 nr);
bool dstb_label_is_whole(const struct dstb_label *label);
enum dstb_outcome dstb_elect(struct dstb_election *election, const struct dstb_label *const *labels,
			     u32 nr, enum dstb_risk risk, const struct dstb_map *map);

/* timeline.c */
u32 dstb_find_foreign(const struct dstb_record *record, const struct dstb_label *const *labels,
		      u32 nr);
struct dstb_seen_fork dstb_find_later_fork(const struct dstb_record *record,
					   const struct dstb_label *const *labels, u32 nr);
bool dstb_label_lacks_fork(const struct dstb_label *label, struct dstb_seen_fork fork);
void dstb_label_store_fork(struct dstb_label *label, struct dstb_seen_fork fork);
enum dstb_outcome dstb_elect_standby(struct dstb_election *election, struct dstb_seen_fork *seen,
				     const struct dstb_label *const *readable,
				     const struct dstb_label *const *silent, u32 nr);

#endif /* _DSTB_ELECTION_H */
