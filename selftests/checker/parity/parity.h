/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The worlds with parity have two shards of data. Extent 0 is the journal, and has room for one
 * transaction. Extent 1 is one row. The other files call this folder only if PARITY is 1.
 */
#ifndef _CHECKER_PARITY_H
#define _CHECKER_PARITY_H

#define JOURNAL		0
#define ROW		1
#define COLUMNS		2
#define DATA_SHARDS	(BIT(COLUMNS) - 1)
#define ALL_SHARDS	0xf
#define PARITY_SHARDS	(ALL_SHARDS & ~DATA_SHARDS)

/* Loops over c. */
#define for_each_column()	for (u32 c = 0; c < COLUMNS; c++)

static inline u32 shard_of(struct entry entry, u32 i)
{
	return entry.shards >> 2 * i & 3;
}

/* Returns a bit for each shard that the members in @set hold. */
static inline u8 shards_in(struct entry entry, u8 set)
{
	u8 shards = 0;

	for (u32 i = 0; i < DISKS; i++)
		shards |= ((set & entry.holders) >> i & 1) << shard_of(entry, i);
	return shards;
}

/* Returns the holders that have one of these @shards. */
static inline u8 holders_of(struct entry entry, u8 shards)
{
	u8 set = 0;

	for (u32 i = 0; i < DISKS; i++)
		set |= (shards >> shard_of(entry, i) & 1) << i;
	return set & entry.holders;
}

/* Returns true if the members in @set are enough to read an extent. This does not ask the core. */
static inline bool are_enough(struct entry entry, u8 set)
{
	return PARITY ? __builtin_popcount(shards_in(entry, set)) >= COLUMNS : entry.holders & set;
}

/* The slots of one extent, as some record names them. */
struct view {
	struct entry entry;
	u8 extent;
	u8 sources;
	SLOT_DATA data[DISKS];
};

/* shards.c */
SLOT_DATA encode(u32 e, u32 shard, struct row row);
SLOT_DATA uniform_shard(struct entry entry, u32 e, u32 i, u8 value);
struct view view_of(const struct world *w, const struct host *h, u32 e);
bool is_pair(const struct view *view, u8 set);
u8 first_pair(const struct view *view);
struct row decode(const struct view *view, u8 set);
void store_with_fua(struct world *w, struct host *h, u32 e, u32 i, struct row row);
bool deal_shards(struct entry from, struct entry *to);
void renumber_places(struct world *w, bool elects);

/* stripes.c */
struct dst_disk_stripes unpack_marks(const struct host *h, const u8 *marks);
u8 blank_members(const struct host *h);
u8 stripe_holders(const struct host *h, u32 e);
void mark_stripe(struct world *w, struct host *h, u32 e, u8 set);
u8 lacking_marks(const struct host *h, u32 e);
bool store_table(struct world *w, struct host *h, u8 set);
bool store_marks(struct world *w, struct host *h, u32 i);
bool store_stripes_for_switch(struct world *w, struct host *h, u32 e, struct entry to);
void join_stripes(struct world *w, struct host *h, u32 i, enum dstb_join how);
void merge_marks(struct world *w, struct host *h, u32 i, struct dst_disk_stripes *table);
void clear_blank(struct host *h, u32 i);
void note_blank(struct host *h);
void load_stripes(struct world *w, struct host *h, const struct disk *winner);
bool has_marks(const struct host *h);
bool prune_stripes(struct world *w, struct host *h, u32 unused);
void forget_stripes(struct world *w, bool elects);

/* rebuild.c */
enum progress { WAITS, ADVANCED, DONE };

bool awaits_source(const struct world *w, const struct host *h, u32 e);
bool set_erasures(struct world *w, struct host *h, u8 shards);
bool rebuild_erased(struct world *w, struct host *h, u32 unused);
enum progress rebuild(struct world *w, struct host *h, u32 e, struct entry place, u8 to);
bool resync_stripe(struct world *w, struct host *h, u32 e, u8 to);

/* transactions.c */
bool is_replaying(const struct host *h);
bool is_stalled(const struct host *h);
bool is_journal_idle(const struct host *h);
bool keeps_bit(const struct host *h, u32 e);
void open_journal(struct host *h, const struct disk *winner);
bool close_journal(struct host *h);
void note_tail(struct host *h);
void store_description(struct disk *disk, const struct host *h);
bool commit_tail(struct world *w, struct host *h, u32 unused);
bool begin_transaction(struct world *w, struct host *h, u32 c);
bool store_shard(struct world *w, struct host *h, u32 i);
bool end_legs(struct world *w, struct host *h, u32 unused);
bool yield(struct world *w, struct host *h, u32 unused);
bool refuse_shard(struct world *w, struct host *h, u32 i);
bool retry(struct world *w, struct host *h, u32 unused);
bool replay(struct world *w, struct host *h, u32 set);
void settle_journal(struct world *w, struct host *h);

/* salvage.c */
void spoil_journal(struct host *h);
void give_up_shards(struct world *w, struct host *h);

/* oracle.c */
void allow_value(struct world *w, u8 value);
u8 unmissed_holders(const struct world *w, const struct host *h, u32 e);
void read_row(struct world *w, struct host *h);
void check_row(const struct world *w, const struct host *h);
void check_recoveries(const struct world *w);
void check_elections(const struct world *w);

#endif /* _CHECKER_PARITY_H */
