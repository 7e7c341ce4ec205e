/* SPDX-License-Identifier: GPL-2.0 */
/* What the files of the checker's world share: views of a state. */
#ifndef _MODEL_H
#define _MODEL_H

#include "world.h"
#include "parity/parity.h"

#define ARRAY_SIZE(a)		(sizeof(a) / sizeof((a)[0]))
/* Loops over i. */
#define for_each_member(h)	for (u32 i = 0; i < (h)->core.record.nr; i++)
/* Loops over e. */
#define for_each_extent()	for (u32 e = 0; e < EXTENTS && e < config.extents; e++)

static inline bool is_write_behind(const struct host *h, u32 i)
{
	return h->core.members[i].marks & DSTB_MARK_WRITE_BEHIND && h->core.members[i].link;
}

static inline struct disk *real_disk(struct world *w, const struct host *h, u32 i)
{
	return &w->disks[h->disks[i]];
}

/* Returns what the machine reads and writes as the disk of member @i. */
static inline struct disk *disk_of(struct world *w, const struct host *h, u32 i)
{
	return is_write_behind(h, i) ? &w->backlog.ahead : real_disk(w, h, i);
}

static inline const struct layout *layout_of(const struct host *h)
{
	return (const void *)((const char *)h->core.map - offsetof(struct layout, map));
}

static inline struct entry entry_of(const struct host *h, u32 e)
{
	return layout_of(h)->entries[e];
}

static inline u8 holders(const struct host *h, u32 e)
{
	return entry_of(h, e).holders;
}

static inline u32 slot_index(struct entry entry, u32 i)
{
	return entry.upper >> i & 1;
}

static inline struct slot *slot_of(struct world *w, const struct host *h, struct entry place, u32 i)
{
	return &disk_of(w, h, i)->slots[slot_index(place, i)];
}

/* Returns what a slot has if it holds this value of extent @e. */
static inline u8 data_of(u32 e, u8 value)
{
	return e << 3 | value;
}

/* Returns what holder @i has if all of extent @e has this value. */
static inline SLOT_DATA filling(struct entry entry, u32 e, u32 i, u8 value)
{
	return PARITY ? uniform_shard(entry, e, i, value) : data_of(e, value);
}

/* The reverse of data_of(). The data of another extent is garbage. */
static inline u8 value_of(u32 e, u8 data)
{
	return data >> 3 == e ? data & 7 : GARBAGE;
}

/* Returns the value of extent @e on its holder @i. */
static inline u8 value_on(const struct world *w, const struct host *h, u32 e, u32 i)
{
	return value_of(e, w->disks[h->disks[i]].slots[slot_index(entry_of(h, e), i)].data);
}

static inline struct host *other_host(struct world *w, const struct host *h)
{
	return &w->hosts[h == w->hosts];
}

/* Returns the members with data that have at least these states, and these marks. */
static inline u8 copies(const struct host *h, enum dstb_link link, enum dstb_data_state data,
			u16 marks)
{
	u8 set = 0;

	/* No branch depends on the state: the CPU would often mispredict it. */
	for (u32 i = 0; i < DISKS; i++) {
		const struct dstb_member *m = &h->core.members[i];

		set |= ((m->link >= link) & (m->data >= data) & !(marks & ~m->marks)) << i;
	}
	/* Witnesses come last. */
	return set & (BIT(h->nodes) - 1);
}

#define ALL(h)		copies(h, DSTB_LINK_DOWN, DSTB_DATA_OUTDATED, 0)
#define LINKED_COPIES(h) copies(h, DSTB_LINK_UP, DSTB_DATA_OUTDATED, 0)
#define WRITTEN(h)	copies(h, DSTB_LINK_DOWN, DSTB_DATA_SYNCING, 0)
#define IN_SYNC(h)	copies(h, DSTB_LINK_DOWN, DSTB_DATA_IN_SYNC, 0)
#define READY(h)	copies(h, DSTB_LINK_READY, DSTB_DATA_SYNCING, 0)
#define MARKED(h, mark)	copies(h, DSTB_LINK_DOWN, DSTB_DATA_OUTDATED, DSTB_MARK_ ## mark)

#define WRITE_BEHIND_COPIES(h)	copies(h, DSTB_LINK_UP, DSTB_DATA_OUTDATED, DSTB_MARK_WRITE_BEHIND)

/* Returns the members whose disks are dead, so that I/O waits. The machine does not know that. */
static inline u8 dead_members(const struct world *w, const struct host *h)
{
	u8 set = 0;

	for (u32 i = 0; w->dead && i < h->core.record.nr; i++)
		set |= (w->dead >> h->disks[i] & !is_write_behind(h, i)) << i;
	return set;
}

/* A member of @set that is not ready, or dead, would never answer. */
static inline bool can_reach(const struct world *w, const struct host *h, u8 set)
{
	return !(set & ~(READY(h) & ~dead_members(w, h)));
}

static inline u8 first_of(u8 set)
{
	return set & -set;
}

static inline bool are_several(u8 set)
{
	return set & (set - 1);
}

/* Returns the holders of extent @e that are its last holders. */
static inline u8 last_holders(const struct host *h, u32 e)
{
	u8 set = 0;

	for (u32 i = 0; i < h->nodes; i++)
		if (h->core.members[i].rank && holders(h, e) & BIT(i))
			set |= dstb_core_is_last_holder(&h->core, &layout_of(h)->extents[e], i)
			       << i;
	return set;
}

static inline bool may_access(const struct host *h, u32 e, bool write)
{
	return dstb_core_access(&h->core, &layout_of(h)->extents[e], write) == DSTB_ACCESS_GOES;
}

/* Returns the holders that get the writes to extent @e. */
static inline u8 receivers(const struct host *h, u32 e)
{
	return holders(h, e) & WRITTEN(h) & ~(h->lacks[e] & MARKED(h, PARTIAL));
}

/* Returns the members that may serve a read, a resync or a move. */
static inline u8 sources(const struct host *h, u32 e)
{
	u8 have = holders(h, e) & WRITTEN(h) & ~h->lacks[e] & ~WRITE_BEHIND_COPIES(h);

	return (h->unclean & BIT(e) ? first_of(have) : have) & READY(h);
}

static inline u8 lacking(const struct host *h)
{
	return h->lacks[0] | h->lacks[1];
}

static inline bool is_writing(const struct host *h, u32 e)
{
	return h->write && (h->extent == e || (PARITY && e == ROW));
}

static inline bool is_discarding(const struct host *h, u32 e)
{
	return h->flip.stage && h->flip.extent == e && h->flip.to.unwritten;
}

/* Returns true if requests and the resync wait because extent @e is locked. */
static inline bool is_extent_locked(const struct host *h, u32 e)
{
	return (h->flip.stage && h->flip.extent == e) ||
	       (h->moved.stage && h->moved.extent == e) ||
	       (h->move.stage == PREPARED && h->move.extent == e);
}

static inline bool is_changing(const struct host *h)
{
	return h->move.stage || h->moved.stage || h->flip.stage;
}

/* Returns true if the ordered queue for metadata is at work. */
static inline bool is_busy(const struct host *h)
{
	return h->round || h->move.remarks || h->flip.remarks ||
	       (!(config.kinds & BIT(LATE)) &&
		(h->marking || h->move.stage == PREPARED || h->flip.stage == PREPARED));
}

/* Returns true if a later step or check can tell what the disks have stored. */
static inline bool may_elect(const struct world *w)
{
	return w->faults < config.faults || config.kinds & BIT(PEEK) || w->snapshots;
}

/* Only a fault could show in which order the disks store metadata. */
static inline bool stores_at_once(const struct world *w)
{
	return !may_elect(w) || config.kinds & BIT(BRISK);
}

/* The data changes without the members in @set. They can't stand in for a dead disk any more. */
static inline void note_skipped(struct world *w, const struct host *h, u8 set)
{
	if (w->excuses & FRAGILE && set & MARKED(h, CURRENT))
		w->excuses |= LAST_DIED;
}

static inline struct disk blank_disk(void)
{
	return (struct disk) { .slots = { { GARBAGE, GARBAGE }, { GARBAGE, GARBAGE } } };
}

static inline bool holds_writes(const struct host *h)
{
	return config.quiesces && dstb_core_holds_writes(&h->core);
}

static inline bool is_stopping(const struct host *h)
{
	return h->core.wanted & DST_DISK_CLEAN;
}

static inline u32 member_with_session(const struct host *h, u32 disk)
{
	for_each_member(h)
		if (h->disks[i] == disk && h->core.members[i].link)
			return i;
	return NONE;
}

static inline void end_sessions(struct world *w, u32 disk)
{
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		if (member_with_session(h, disk) != NONE)
			dstb_core_link_down(&h->core, member_with_session(h, disk));
}

static inline bool crash(struct world *w, struct host *h, u32 unused)
{
	memset(h, 0, sizeof(*h));
	return true;
}

/* All writes come from a standby of a shared volume, which repeats each until it has a reply. */
static inline bool is_forwarding(void)
{
	return config.kinds & BIT(FORWARD);
}

static inline bool is_heartbeat_urgent(const struct host *h, u32 i)
{
	return dstb_core_needs_evidence(&h->core) &&
	       dstb_core_counts(&h->core, i, DSTB_OTHERS_READY) &&
	       !dstb_core_counts(&h->core, i, DSTB_OTHERS_PROVEN);
}

/* assembly.c */
enum dstb_outcome elect(const struct world *w, u32 set, enum dstb_risk risk,
			struct dstb_election *election);
void find_disks(struct world *w, struct host *h);
bool restart(struct world *w, struct host *h, u32 set);
bool force(struct world *w, struct host *h, u32 set);
bool rescue(struct world *w, struct host *h, u32 set);
bool rescue_without_journal(struct world *w, struct host *h, u32 set);
bool is_whole_copy(const struct world *w, u32 set);
bool clear_lost(struct world *w, struct host *h, u32 e);
bool store_fork(struct world *w, struct host *h, u32 d);
bool fail_over(struct world *w, struct host *h, u32 set);
bool release(struct world *w, struct host *h, u32 unused);

/* backlog.c */
void open_backlog(struct world *w, struct host *h, u32 i);
bool is_settled(const struct world *w, const struct host *h, u32 e);
bool store_backlog(struct world *w, struct host *h, u32 i);
bool ask_barrier_ack(struct world *w, struct host *h, u32 i);
bool get_barrier_ack(struct world *w, struct host *h, u32 i);
bool settle_writes(struct world *w, struct host *h, u32 i);
bool catch_up(struct world *w, struct host *h, u32 i);
void settle_backlog(struct world *w);

/* commits.c */
enum dstb_write store_label(struct world *w, struct host *h, u32 i);
u8 storing(const struct world *w, const struct host *h);
bool write_label(struct world *w, struct host *h, u32 i);
bool pass_by(struct world *w, struct host *h, u32 i);
bool answer_late(struct world *w, struct host *h, u32 i);
bool get_late_answer(struct world *w, struct host *h, u32 i);
bool begin_round(struct world *w, struct host *h, u32 unused);
bool amend(struct world *w, struct host *h, u32 unused);
bool wait_for_lease(struct world *w, struct host *h, u32 unused);
bool make_nonvoter(struct world *w, struct host *h, u32 i);
bool make_voter(struct world *w, struct host *h, u32 i);

/* requests.c */
void flush(struct world *w, struct host *h, u8 set);
void store_data(struct world *w, struct host *h, struct entry entry, u32 i, SLOT_DATA data);
void store_bits(struct world *w, struct host *h, u8 set);
void begin_marking(struct host *h, u8 bits, u8 set);
void begin_request(struct world *w, u32 e, u8 value);
void add_overlapping(struct world *w, struct host *h, u32 e);
bool mark_member(struct world *w, struct host *h, u32 i);
bool begin_write(struct world *w, struct host *h, u32 e);
bool write_leg(struct world *w, struct host *h, u32 i);
bool end_write(struct world *w, struct host *h, u32 unused);
bool flush_volume(struct world *w, struct host *h, u32 unused);
void read_block(struct world *w, struct host *h, u32 e);
bool clear_bit(struct world *w, struct host *h, u32 e);
bool forget(struct world *w, struct host *h, u32 e);
bool resync(struct world *w, struct host *h, u32 e);
bool end_resync(struct world *w, struct host *h, u32 i);
void settle_requests(struct host *h);

/* changes.c */
u8 first_value(const struct world *w, const struct host *h, u32 e);
bool begin_move(struct world *w, struct host *h, u32 which);
bool copy_extent(struct world *w, struct host *h, u32 unused);
bool prepare_move(struct world *w, struct host *h, u32 unused);
bool cancel_move(struct world *w, struct host *h, u32 unused);
bool zero_extent(struct world *w, struct host *h, u32 e);
bool prepare_first_write(struct world *w, struct host *h, u32 unused);
bool begin_discard(struct world *w, struct host *h, u32 e);
bool switch_map(struct world *w, struct host *h, u32 unused);
void cancel_changes(struct host *h);
void settle_changes(struct world *w, struct host *h);

/* snapshots.c */
bool quiesce(struct world *w, struct host *h, u32 unused);
bool resume(struct world *w, struct host *h, u32 unused);
void check_snapshots(const struct world *w);
void forget_old_quiesces(struct world *w);

/* promises.c. Each calls broken() if the state breaks a promise. */
void check_reads(const struct world *w, const struct host *h);
void check_degraded(const struct world *w);
void check_end(const struct world *w);
void check_way_out(const struct world *w);

/* reduce.c */
bool is_last_writer(struct world *w, struct host *h);
void reduce(struct world *w);

#endif /* _MODEL_H */
