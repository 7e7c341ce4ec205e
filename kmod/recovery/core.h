/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The recovery core: the state of a running volume, and all rules that change it.
 *
 * It has no locks, no clock, no memory of its own and does no I/O. Its caller reports events, asks
 * what to do next, and does it. The module and selftests/checker are the two callers.
 */
#ifndef _DSTB_CORE_H
#define _DSTB_CORE_H

#include "recovery/election.h"
#include "recovery/forget.h"
#include "recovery/reservation.h"

enum dstb_link {
	DSTB_LINK_DOWN,
	DSTB_LINK_UP,		/* its label was accepted: it votes, and gets records */
	DSTB_LINK_READY,	/* it also has the bitmap, and gets requests */
};

enum dstb_data_state {
	DSTB_DATA_OUTDATED,	/* requests skip it */
	DSTB_DATA_SYNCING,	/* gets all writes; serves reads of the regions that it has */
	DSTB_DATA_IN_SYNC,	/* gets all writes, and serves all reads */
};

/* Why a member may have lost data although it has missed no write. A higher value is worse. */
enum dstb_data_risk {
	DSTB_DATA_RISK_NONE,
	DSTB_DATA_RISK_RESTARTED,	/* its export or disk has restarted */
	DSTB_DATA_RISK_BEHIND,	/* DSTB_FOUND_BEHIND */
	DSTB_DATA_RISK_CACHE_LOST,	/* it has restarted with writes in a volatile cache */
	DSTB_DATA_RISK_INVALID,	/* it is new, was rolled back, or its data was discarded */
};

enum dstb_mark {
	/* In sync in a record that could win an election. A request that misses it must wait. */
	DSTB_MARK_RECORDED = 1,
	/* In sync in every record that could win an election. */
	DSTB_MARK_COMMITTED = 2,
	/* Its disk may have a record that lets it assemble the volume alone. */
	DSTB_MARK_SURVIVOR = 4,
	/* It has promised our term. */
	DSTB_MARK_PROMISED = 8,
	/* The last write of its superblock has failed. */
	DSTB_MARK_MISSED = 16,
	/* It is in sync but out of service, and is given up as soon as there is evidence. */
	DSTB_MARK_OUTDATING = 32,
	/* A heartbeat is on its way to it, and was sent after the last member began to leave. */
	DSTB_MARK_PROVING = 64,
	/* It has stored a heartbeat that was sent with DSTB_MARK_PROVING. */
	DSTB_MARK_PROVEN = 128,
	/* Its last heartbeat has failed, or is overdue. */
	DSTB_MARK_FAILING = 256,
	/* It is outdated, but the data of the volume has not changed since. */
	DSTB_MARK_CURRENT = 512,
	/* It is not in sync, and has got a resync or a later map, or is about to. */
	DSTB_MARK_INCONSISTENT = 1024,
	/* Since its link last came up, all writes to it go to a backlog. */
	DSTB_MARK_WRITE_BEHIND = 2048,
	/* The latest record has entered its backlog. Its disk may not have the record yet. */
	DSTB_MARK_SENT = 4096,
	/* It has a rank, or has one in a record that could win an election. */
	DSTB_MARK_LAST_HOLDER = 8192,
	/* It serves as a last holder, but its resync has not begun. Other writes skip it. */
	DSTB_MARK_PARTIAL = 16384,
	/* The operator has given it up for good. Its disk counts as diverged. */
	DSTB_MARK_ABANDONED = 32768,
};

/**
 * struct dstb_member - what the writer knows about a member
 * @gen:	the last record that its disk has stored
 * @bitmap_seq:	the last bitmap sequence number that its disk has stored
 * @link:	enum dstb_link
 * @data:	enum dstb_data_state. A witness is "in sync" until it is given up
 * @data_risk:	enum dstb_data_risk
 * @rank:	not 0 for a last holder: see last_holders.c
 * @uninvolved:	it is ready, and the records that it lacks take no slot and no subextent from it,
 *		and give it no slot. So no commit waits for it, unless that needs its vote
 * @quiesced:	dstb_label_is_quiesced() may be true of its disk
 * @nonvoter:	it is about to be removed or replaced, so the other members get its votes
 * @marks:	enum dstb_mark
 */
struct dstb_member {
	struct dstb_gen gen;
	DSTB_COUNTER bitmap_seq;
	u8 link;
	u8 data;
	u8 data_risk;
	u8 rank;
	bool uninvolved:1;
	bool quiesced:1;
	bool nonvoter:1;
	u16 marks;
};

enum dstb_phase {
	DSTB_CLAIMING,		/* collects promises for its term */
	DSTB_CLAIMED,		/* has them; no record of the term is committed yet */
	DSTB_COMMITTING,	/* runs; the latest record is not committed yet */
	DSTB_COMMITTED,		/* runs */
};

/**
 * struct dstb_core - the state of a volume's writer
 * @term:	its term
 * @committed:	the term of its last commit; before that, @term. Its sessions carry this term
 * @bitmap_epoch: the epoch that writes of the bitmap carry now
 * @phase:	enum dstb_phase
 * @wanted:	flags that the latest record should have
 * @forced:	one vote is a quorum, by force, until a real quorum has stored a record
 * @old_lease:	an earlier writer may still serve reads
 * @home:	the machine of the writer, as the record numbers it; 0 if that has no member
 * @record:	the latest record
 * @map:	its extent map. The caller owns it, and changes it as switch.c and table.c say
 * @members:	in the order of the record
 */
struct dstb_core {
	DSTB_COUNTER term;
	DSTB_COUNTER committed;
	DSTB_COUNTER bitmap_epoch;
	u8 phase;
	u8 wanted;
	bool forced;
	bool old_lease;
	DSTB_SHARE home;
	struct dstb_record record;
	const struct dstb_map *map;
	struct dstb_member members[DSTB_MAX_MEMBERS];
};

/* Returns the copies of an extent that the holders in a mask have. */
static inline u32 dstb_core_copies(const struct dstb_core *core, const struct dstb_extent *entry,
				   u32 holders)
{
	return dstb_extent_copies(&core->map->geo, entry, holders);
}

/* Returns true if member @i is outdated and whole. */
static inline bool dstb_core_is_old_copy(const struct dstb_core *core, u32 i)
{
	const struct dstb_member *m = &core->members[i];

	return m->data == DSTB_DATA_OUTDATED && m->data_risk != DSTB_DATA_RISK_INVALID &&
	       !(m->marks & DSTB_MARK_INCONSISTENT) && !dstb_record_is_witness(&core->record, i);
}

/* ---- commit.c ---- */

enum dstb_write {
	DSTB_WRITE_NOTHING,
	DSTB_WRITE_PROMISE,	/* its own record again, with our term as its promise */
	DSTB_WRITE_RECORD,	/* our record, with our term as its promise */
};

/* Returns the lowest term of the writer @owner in a later claim than @above. */
static inline DSTB_COUNTER dstb_term_above(DSTB_COUNTER above, DSTB_COUNTER owner)
{
	const DSTB_COUNTER mask = ((DSTB_COUNTER)1 << DSTB_OWNER_BITS) - 1;

	return (above | mask) + 1 + (owner & mask);
}

void dstb_core_claim(struct dstb_core *core, DSTB_COUNTER above);
void dstb_core_fork(struct dstb_core *core);
bool dstb_core_has_quorum(const struct dstb_core *core);
bool dstb_core_has_quorum_without(const struct dstb_core *core, u32 i);
bool dstb_core_has_lease(const struct dstb_core *core, const bool *renewed);
bool dstb_core_sync_changed(const struct dstb_core *core);
void dstb_core_new_record(struct dstb_core *core);
bool dstb_core_propose(struct dstb_core *core);
bool dstb_core_may_amend(const struct dstb_core *core);
enum dstb_write dstb_core_begin_write(struct dstb_core *core, u32 i);
void dstb_core_end_write(struct dstb_core *core, u32 i, enum dstb_write what, struct dstb_gen gen,
			 bool ok);
bool dstb_core_is_stored(const struct dstb_core *core);
void dstb_core_count(struct dstb_core *core);

/* A full lease has passed in phase DSTB_CLAIMED. */
static inline void dstb_core_lease_expired(struct dstb_core *core)
{
	core->old_lease = false;
}

/* ---- last_holders.c ---- */

enum dstb_permit {
	DSTB_ACCESS_GOES,
	DSTB_ACCESS_SOON,	/* after the next commit */
	DSTB_ACCESS_WAITS,	/* for copies */
};

bool dstb_core_is_current(const struct dstb_core *core, const struct dstb_extent *entry, u32 i);
bool dstb_core_is_last_holder(const struct dstb_core *core, const struct dstb_extent *entry, u32 i);
bool dstb_core_serves(const struct dstb_core *core, const struct dstb_extent *entry, u32 i);
enum dstb_permit dstb_core_access(const struct dstb_core *core, const struct dstb_extent *entry,
				  bool write);
u32 dstb_core_count_unavailable(const struct dstb_core *core);
void dstb_core_free_rank(struct dstb_core *core, u32 rank);
void dstb_core_settle_ranks(struct dstb_core *core);
void dstb_core_rank_last_copies(struct dstb_core *core, const bool *leave);
bool dstb_core_promote(struct dstb_core *core, u32 i);

/* ---- outdating.c ---- */

/*
 * Which other copies in sync count if the volume is to do without a member. Each level is stricter.
 */
enum dstb_others {
	DSTB_OTHERS_ANY,
	DSTB_OTHERS_EXPECTED,	/* those not outdating, and not failing heartbeats or records */
	DSTB_OTHERS_READY,	/* of these, the ones in service */
	DSTB_OTHERS_PROVEN,	/* of these, the ones that have stored a new heartbeat */
};

bool dstb_core_counts(const struct dstb_core *core, u32 k, enum dstb_others others);
bool dstb_core_is_redundant(const struct dstb_core *core, u32 i, enum dstb_others others);
bool dstb_core_has_other_copies(const struct dstb_core *core, u32 i, u32 copies,
				enum dstb_others others);
bool dstb_core_is_spare(const struct dstb_core *core, u32 i, enum dstb_others others);
bool dstb_core_may_leave_with_last_copies(const struct dstb_core *core, u32 i,
					  enum dstb_others others);
bool dstb_core_may_lose(const struct dstb_core *core, u32 i, enum dstb_others others);
void dstb_core_link_down(struct dstb_core *core, u32 i);
void dstb_core_give_up(struct dstb_core *core, u32 i);
bool dstb_core_fail(struct dstb_core *core, u32 i, const struct dstb_extent *entry);
void dstb_core_drop(struct dstb_core *core, u32 i);
bool dstb_core_is_needed(const struct dstb_core *core, u32 i);
bool dstb_core_needs_evidence(const struct dstb_core *core);
void dstb_core_end_heartbeat(struct dstb_core *core, u32 i, bool ok);
bool dstb_core_skip(struct dstb_core *core, u32 i);

/* A durable write is about to be sent to member @i, which is ready. */
static inline void dstb_core_begin_heartbeat(struct dstb_core *core, u32 i)
{
	core->members[i].marks |= DSTB_MARK_PROVING;
}

/* The heartbeat is overdue. It still counts if it ends well. */
static inline void dstb_core_late_heartbeat(struct dstb_core *core, u32 i)
{
	core->members[i].marks |= DSTB_MARK_FAILING;
}

/* Member @i, which is not ready, may have lost data. */
static inline void dstb_core_note_data_risk(struct dstb_core *core, u32 i,
					    enum dstb_data_risk data_risk)
{
	if (data_risk > core->members[i].data_risk)
		core->members[i].data_risk = data_risk;
}

/* ---- membership.c ---- */

enum dstb_verdict {
	DSTB_VERDICT_VALID,	/* it lacks at most what the bitmaps say */
	DSTB_VERDICT_INVALID,	/* it needs a full resync */
	DSTB_VERDICT_DIVERGED,	/* it may have acknowledged writes that this volume lacks */
	DSTB_VERDICT_DAMAGED,	/* its promise is impossible */
	DSTB_VERDICT_FENCED,	/* another writer has taken the volume over */
};

enum dstb_join {
	DSTB_JOIN_NOTHING,
	DSTB_JOIN_AGAIN,	/* there is news: ask again after the commit */
	DSTB_JOIN_KEEP,		/* write the bitmap to it, then call dstb_core_ready() */
	DSTB_JOIN_PARTIAL,	/* as KEEP, but first add its bitmap to ours. No resync follows */
	DSTB_JOIN_RESYNC,	/* as PARTIAL, with a resync. A last holder may be ready */
	DSTB_JOIN_FULL_RESYNC,	/* as RESYNC, but first set all bits */
};

void dstb_core_create(struct dstb_core *core, DSTB_COUNTER owner);
void dstb_core_assemble(struct dstb_core *core, const struct dstb_election *election,
			const struct dstb_label *const *labels, u32 nr, DSTB_COUNTER owner);
enum dstb_verdict dstb_core_inspect(const struct dstb_core *core, u32 i,
				    const struct dstb_label *label);
bool dstb_core_link_up(struct dstb_core *core, u32 i, const struct dstb_label *label,
		       enum dstb_data_risk data_risk);
bool dstb_core_has_source(const struct dstb_core *core, u32 i);
u32 dstb_core_awaited(const struct dstb_core *core, u32 i);
enum dstb_join dstb_core_join(struct dstb_core *core, u32 i, bool resync, bool *loss);
bool dstb_core_ready(struct dstb_core *core, u32 i);
bool dstb_core_synced(struct dstb_core *core, u32 i);
bool dstb_core_may_equalize(const struct dstb_core *core);
bool dstb_core_stop(struct dstb_core *core);

/* ---- quiesce.c ---- */

u32 dstb_core_find_unready(const struct dstb_core *core);
bool dstb_core_quiesce(struct dstb_core *core);
bool dstb_core_holds_writes(const struct dstb_core *core);
bool dstb_core_must_drop_flag(const struct dstb_core *core, u32 i);

/* Returns true from dstb_core_quiesce() until dstb_core_resume(), or until any other record. */
static inline bool dstb_core_is_quiesced(const struct dstb_core *core)
{
	return core->wanted & DST_DISK_QUIESCED;
}

/* Asks for the record that ends a quiesce. Returns false if it has ended before. */
static inline bool dstb_core_resume(struct dstb_core *core)
{
	bool was = dstb_core_is_quiesced(core);

	core->wanted &= ~DST_DISK_QUIESCED;
	return was;
}

/* ---- rescue.c ---- */

/**
 * struct dstb_rescue_cost - what it costs to give the absent members up
 * @old:	extents that have data, and only a stale copy
 * @mixed:	those of them whose copy is not from one point in time
 * @lost:	extents that have data, and no copy
 * @sectors:	with parity: the sectors of the volume that the extents of @lost lose
 * @torn:	with parity: the replay may have to give the last transactions up
 * @journal:	with parity: the journal can't be replayed any more
 */
struct dstb_rescue_cost {
	u32 old;
	u32 mixed;
	u32 lost;
	u64 sectors;
	bool torn;
	bool journal;
};

/* Whether the journal must be replayed to make all rows whole. */
enum dstb_replay {
	DSTB_REPLAY_NONE,	/* no row is torn */
	DSTB_REPLAY_DUE,
	DSTB_REPLAY_FAILED,	/* the journal can't be read */
};

/**
 * struct dstb_stale_copy - what the disk of a member says about itself
 * @map:	its own extent map, which may be older. NULL if that is damaged, or the disk is new
 * @index:	its index in @map
 * @outdated:	the time since which it is outdated; 0 if it was in sync
 */
struct dstb_stale_copy {
	const struct dstb_map *map;
	u32 index;
	u32 outdated;
};

/**
 * struct dstb_stale_copies - what the caller knows about the members that are there
 * @copies:	without parity: one for each member
 * @unmarked:	with parity: returns the subextents of @extent that have no bit in the bitmap
 * @stripes:	with parity: the table of missed stripes
 * @blank:	with parity: for each member, DST_DISK_NODE_BLANK
 * @replay:	with parity: enum dstb_replay
 */
struct dstb_stale_copies {
	struct dstb_stale_copy copies[DSTB_MAX_MEMBERS];
	u32 (*unmarked)(const struct dstb_stale_copies *stale, u32 extent);
	const struct dst_disk_stripes *stripes;
	bool blank[DSTB_MAX_MEMBERS];
	u8 replay;
};

void dstb_core_forecast_rescue(const struct dstb_core *core, const struct dstb_stale_copies *stale,
			       struct dstb_rescue_cost *cost);
void dstb_core_rescue(struct dstb_core *core, struct dstb_map *map,
		      const struct dstb_stale_copies *stale);

/* ---- rescue_parity.c ---- */

void dstb_shards_rescue(const struct dstb_core *core, struct dstb_map *map,
			const struct dstb_stale_copies *stale, struct dstb_rescue_cost *cost);

/* ---- bitmap_seq.c ---- */

bool dstb_core_next_bitmap_epoch(struct dstb_core *core);
DSTB_COUNTER dstb_core_next_bitmap_seq(const struct dstb_core *core, u32 i);
void dstb_core_bitmap_seq_stored(struct dstb_core *core, u32 i, DSTB_COUNTER bitmap_seq);
bool dstb_core_epoch_expired(const struct dstb_core *core, DSTB_COUNTER bitmap_epoch);
bool dstb_core_may_clear_bits(const struct dstb_core *core, const struct dstb_extent *entry);

/* ---- survival.c ---- */

bool dstb_core_keeps_data(const struct dstb_core *core, const bool *lost, enum dstb_others others,
			  u32 copies);
bool dstb_core_keeps_quorum(const struct dstb_core *core, const bool *lost);
u32 dstb_core_spare_votes(const struct dstb_core *core);

/* ---- switch.c ---- */

bool dstb_core_may_fill(const struct dstb_core *core, u32 i);
bool dstb_core_may_discard(const struct dstb_core *core, u32 i);
bool dstb_core_may_switch(const struct dstb_core *core);
enum dstb_forget_cost dstb_core_forget_cost(const struct dstb_core *core,
					    const struct dstb_extent *entry, u32 i);
bool dstb_core_may_switch_extent(const struct dstb_core *core, const struct dstb_extent *from,
				 const struct dstb_extent *to);
u32 dstb_core_switch_needs_bits(const struct dstb_core *core, const struct dstb_extent *from,
				const struct dstb_extent *to);
void dstb_core_switch_extent(struct dstb_core *core, const struct dstb_extent *from,
			     const struct dstb_extent *to, bool *holders);
void dstb_core_new_map(struct dstb_core *core);
void dstb_core_new_switch(struct dstb_core *core, const bool *holders);
bool dstb_core_is_storing(const struct dstb_core *core, u32 i, struct dstb_gen gen);

/* ---- write_behind.c ---- */

/**
 * struct dstb_barrier_ack - what the disk of a write-behind member has, once a flush has ended
 * @gen:	its record
 * @bitmap_seq:	its bitmap sequence number
 * @whole:	that record does not call it inconsistent
 */
struct dstb_barrier_ack {
	struct dstb_gen gen;
	DSTB_COUNTER bitmap_seq;
	bool whole;
};

bool dstb_core_may_write_behind(const struct dstb_core *core, u32 i, u32 copies);
bool dstb_core_set_write_behind(struct dstb_core *core, u32 i);
struct dstb_barrier_ack dstb_core_barrier_ack(const struct dstb_core *core, u32 i,
					      DSTB_COUNTER bitmap_seq);
void dstb_core_confirm(struct dstb_core *core, u32 i, const struct dstb_barrier_ack *barrier_ack);
DSTB_COUNTER dstb_core_settled_bitmap_epoch(const struct dstb_core *core, u32 i);
void dstb_core_caught_up(struct dstb_core *core, u32 i);

/* ---- table.c ---- */

u32 dstb_core_votes_missing(const struct dstb_core *core, u32 leaving);
bool dstb_core_needs_vote_of(const struct dstb_core *core, u32 leaving);
bool dstb_core_may_change(const struct dstb_core *core, u32 leaving);
void dstb_core_add(struct dstb_core *core, u32 i, DSTB_COUNTER id, bool witness);
void dstb_core_remove(struct dstb_core *core, u32 i);
void dstb_core_replace(struct dstb_core *core, u32 i, DSTB_COUNTER id);
void dstb_core_resize(struct dstb_core *core);

/* ---- votes.c ---- */

void dstb_core_assign_votes(const struct dstb_core *core, DSTB_SHARE *votes);
bool dstb_core_keeps_old_map(const struct dstb_core *core, u32 i);
bool dstb_core_has_prompt_quorum(const struct dstb_core *core, u32 without);
void dstb_core_make_nonvoter(struct dstb_core *core, u32 i);
bool dstb_core_revote(struct dstb_core *core);

#endif /* _DSTB_CORE_H */
