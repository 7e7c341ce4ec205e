/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The record: which nodes a volume has, and which of them are in sync. Every node stores it in its
 * superblock. This header also says how records are ordered, and how their votes are counted.
 */
#ifndef _DSTB_RECORD_H
#define _DSTB_RECORD_H

#include "map/map.h"

/* The checker stores millions of states, so it defines smaller sizes. */
#ifndef DSTB_COUNTER
#define DSTB_COUNTER		u64
#define DSTB_MAX_MEMBERS	DST_DISK_MAX_NODES
#define DSTB_MAX_FORKS		DST_DISK_FORKS
#define DSTB_OWNER_BITS		32
#define DSTB_BITMAP_EPOCH_BITS	DST_DISK_BITMAP_EPOCH_BITS
#define DSTB_SHARE		u16
#define DSTB_VOTE		DST_DISK_VOTE
#define DSTB_MAX_LEAD		(1ULL << (16 + DSTB_OWNER_BITS)) /* 2^16 claims */
#endif

/* The term of a clone that has never run, so that nobody has its lease. Each claim is higher. */
#define DSTB_NO_WRITER		1
/* The bitmap_seq of a disk that has no bitmap, or whose bitmap can't be read completely. */
#define DSTB_NO_BITMAP_SEQ	((DSTB_COUNTER)~0ULL)
/* So many bitmap sequence numbers are one bitmap epoch: see bitmap_seq.c. */
#define DSTB_BITMAP_EPOCH	((DSTB_COUNTER)1 << DSTB_BITMAP_EPOCH_BITS)

/**
 * struct dstb_gen - a generation: the place of a record in the order of all records
 * @term:	the claim of the writer that made the record. The low DSTB_OWNER_BITS identify that
 *		writer, so two writers never have the same term
 * @index:	one more than that of the record before
 */
struct dstb_gen {
	DSTB_COUNTER term;
	DSTB_COUNTER index;
};

/**
 * struct dstb_entry - a member in a record
 * @id:		identifies its disk; never reused
 * @gen:	the last record that the disk is known to have stored
 * @bitmap_seq:	the last write of the bitmap that the disk is known to have stored
 * @flags:	DST_DISK_NODE_*
 * @rank:	not 0 for a last holder: see last_holders.c
 * @votes:	in parts of DSTB_VOTE: see votes.c
 * @votes_before: the same before a change that is not committed yet; else 0
 * @machine:	the same for all members on one machine; 0 if that is not known
 */
struct dstb_entry {
	DSTB_COUNTER id;
	struct dstb_gen gen;
	DSTB_COUNTER bitmap_seq;
	u8 flags;
	u8 rank;
	DSTB_SHARE votes;
	DSTB_SHARE votes_before;
	DSTB_SHARE machine;
};

/**
 * struct dstb_fork - an assembly without a quorum, which starts a new timeline of records
 * @timeline:	the first term of the new timeline; 0: this element is unused
 * @from:	the last record of the timeline before
 */
struct dstb_fork {
	DSTB_COUNTER timeline;
	struct dstb_gen from;
};

/**
 * struct dstb_record - the members of a volume at one generation
 * @gen:	the generation
 * @map_gen:	the record in which the extent map has last changed. The map is part of the record
 * @nr:		number of members
 * @nr_before:	their number before a change that is not committed yet; else 0
 * @votes_gone:	of the disk that this change has removed; else 0
 * @flags:	DST_DISK_CLEAN, DST_DISK_QUIESCED
 * @forks:	the latest first
 * @entries:	the members with data, then the witnesses
 */
struct dstb_record {
	struct dstb_gen gen;
	struct dstb_gen map_gen;
	u16 nr;
	u16 nr_before;
	DSTB_SHARE votes_gone;
	u8 flags;
	struct dstb_fork forks[DSTB_MAX_FORKS];
	struct dstb_entry entries[DSTB_MAX_MEMBERS];
};

/**
 * struct dstb_seen_fork - a timeline that was found on another disk
 * @member:	the id of a member that has it; 0 if its writer has stored this itself
 * @timeline:	its first term; 0 for none
 */
struct dstb_seen_fork {
	DSTB_COUNTER member;
	DSTB_COUNTER timeline;
};

/**
 * struct dstb_label - what one disk says about itself
 * @id:		its id in @record
 * @promised:	it accepts no record of a lower term
 * @bitmap_seq:	the highest bitmap sequence number in its bitmap, or DSTB_NO_BITMAP_SEQ
 * @later:	a later timeline than its own. Storing a record clears this: see timeline.c
 * @record:	the last record that it stored
 */
struct dstb_label {
	DSTB_COUNTER id;
	DSTB_COUNTER promised;
	DSTB_COUNTER bitmap_seq;
	struct dstb_seen_fork later;
	struct dstb_record record;
};

/**
 * struct dstb_votes - a count of members; start with zeroes
 * @members:	how many
 * @all:	their votes
 * @old:	their votes before the change that is not committed yet
 * @current_data: how many of them the record calls in sync, or last holders
 */
struct dstb_votes {
	u32 members;
	u32 all;
	u32 old;
	u32 current_data;
};

enum dstb_relation {
	DSTB_ANCESTOR,	/* the same record, or an earlier one */
	DSTB_LEADS,	/* a later one */
	DSTB_DIVERGED,	/* both have gone on after a fork */
};

static inline bool dstb_gen_before(struct dstb_gen a, struct dstb_gen b)
{
	return a.term != b.term ? a.term < b.term : a.index < b.index;
}

/* Returns the epoch of a bitmap sequence number. An epoch is known by its first number. */
static inline DSTB_COUNTER dstb_bitmap_epoch_of(DSTB_COUNTER bitmap_seq)
{
	return bitmap_seq & -DSTB_BITMAP_EPOCH;
}

/* Returns true if @term is too high to come from real claims. Outbidding it would waste terms. */
static inline bool dstb_term_is_far_ahead(DSTB_COUNTER term, DSTB_COUNTER from)
{
	return term > from && term - from > DSTB_MAX_LEAD;
}

static inline struct dstb_seen_fork dstb_label_fork(const struct dstb_label *label)
{
	return (struct dstb_seen_fork) { label->id, label->record.forks[0].timeline };
}

/* Returns true if the writer of a later timeline than that of @record has had the disk. */
static inline bool dstb_label_has_successor(const struct dstb_label *label,
					    const struct dstb_record *record)
{
	return !label->later.member && label->later.timeline > record->forks[0].timeline &&
	       label->later.timeline <= label->promised;
}

static inline bool dstb_record_in_sync(const struct dstb_record *record, u32 i)
{
	return record->entries[i].flags & DST_DISK_NODE_IN_SYNC;
}

/* Returns true if the member gets no write while its disk has this record. */
static inline bool dstb_record_quiesces(const struct dstb_record *record, u32 i)
{
	return record->flags & DST_DISK_QUIESCED && dstb_record_in_sync(record, i);
}

/* Above all ranks. */
#define DSTB_RANK_IN_SYNC	0x100U

/* Among the holders of an extent, those with the highest result have its current data. 0: none. */
static inline u32 dstb_record_rank(const struct dstb_record *record, u32 i)
{
	return dstb_record_in_sync(record, i) ? DSTB_RANK_IN_SYNC : record->entries[i].rank;
}

/* Returns true if the member must store a sequence number in each bitmap epoch. */
static inline bool dstb_record_has_bitmap_seq(const struct dstb_record *record, u32 i)
{
	return record->entries[i].flags & (DST_DISK_NODE_IN_SYNC | DST_DISK_NODE_SYNCING);
}

static inline bool dstb_record_is_witness(const struct dstb_record *record, u32 i)
{
	return record->entries[i].flags & DST_DISK_NODE_WITNESS;
}

static inline bool dstb_record_same_machine(const struct dstb_record *record, u32 i, u32 k)
{
	return i == k || (record->entries[i].machine &&
			  record->entries[i].machine == record->entries[k].machine);
}

void dstb_record_begin_change(struct dstb_record *record);
void dstb_record_end_change(struct dstb_record *record);
bool dstb_record_yields_to(const struct dstb_record *ours, const struct dstb_record *theirs);
struct dstb_votes dstb_votes_total(const struct dstb_record *record);
u8 dstb_label_own_flags(const struct dstb_label *label);
bool dstb_label_is_quiesced(const struct dstb_label *label);
u32 dstb_record_find(const struct dstb_record *record, DSTB_COUNTER id);
enum dstb_relation dstb_record_relate(const struct dstb_record *theirs,
				      const struct dstb_record *ours);
bool dstb_label_is_invalid(const struct dstb_label *label, struct dstb_gen gen,
			   DSTB_COUNTER bitmap_seq);
void dstb_votes_add(struct dstb_votes *votes, const struct dstb_record *record, u32 i);
bool dstb_votes_commit(const struct dstb_votes *votes, const struct dstb_record *record);
bool dstb_votes_elect(const struct dstb_votes *votes, const struct dstb_record *record);
bool dstb_record_is_survivor(const struct dstb_record *record, u32 i);

#endif /* _DSTB_RECORD_H */
