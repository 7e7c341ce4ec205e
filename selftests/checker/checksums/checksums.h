/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The world of docs/dev/checksums.md: one region of a mirror, with one sector of the table.
 *
 * A version of a block is a small number, and is its own sum. The model trusts the record and the
 * order of bit and data, which ../world.h covers. So a commit and a bit take no time.
 */
#ifndef _CHECKSUMS_H
#define _CHECKSUMS_H

#include "lib/user.h"
#include "search.h"

#define BIT(n)		(1U << (n))
#define HOLDERS		3
#define BLOCKS		2	/* the second one is a neighbour, with one write and no faults */
#define ALL_BLOCKS	(BIT(config.blocks) - 1)
#define UNKNOWN		0	/* a sum. Versions count from 1 */
#define GARBAGE		5	/* plus the holder */
#define NEW_STAMP	31	/* above all others, until world_settle() counts them anew */

/* These loop over b, and over h. */
#define for_each_block()	for (u32 b = 0; b < config.blocks; b++)
#define for_each_disk(set) \
	for (u32 h, left = (set); left && (h = __builtin_ctz(left), true); left &= left - 1)

struct sector {
	u8 sums[BLOCKS];
	u8 stamp;	/* 0: it fails its CRC */
	u8 is_old;	/* its disk has lost a later write. Only the oracle knows that */
};

struct contents {
	u8 data[BLOCKS];
	struct sector tables[2];	/* a resize changes the place */
};

struct disk {
	struct contents cached, durable;
	u8 recent[2];	/* the blocks that its export has noted since the last order, and before */
};

/* Sets of holders have a bit for each. Holders that are neither in sync nor syncing are away. */
struct record {
	u8 in_sync;
	u8 lost;	/* a bit for each block */
	u8 place;	/* of the tables */
	u8 floor;
	u8 rescued;
	u8 clean;
	u8 blank;	/* the holders that need a full resync */
};

enum load { EMPTY, LOADED, CONFIRMED };

struct page {
	u8 sums[BLOCKS];
	u8 set;		/* the blocks whose sums are not from a table */
	u8 busy;
	u8 load;	/* enum load */
	u8 changed;
};

enum writer { NOBODY, PROGRAM, MEND };

struct write {
	u8 writer;	/* enum writer. It has the range lock */
	u8 block;
	u8 value;
	u8 buffer;	/* what the program's memory has now */
	u8 base;	/* for a part of a block: the version that it has read */
	u8 legs;	/* the holders that still get it */
	u8 gets_sum;	/* a resync makes all holders of a block without a sum equal */
};

struct store {
	struct sector sector;	/* has a stamp while the write-back runs */
	u8 legs;
	u8 has_failed;
	u8 to_both;		/* places */
};

/* What a crash takes away. */
struct memory {
	struct page page;
	struct write write;
	struct store store;
	u8 is_running;
	u8 syncing;
	u8 lacking;	/* of these, the holders that the resync has not reached */
	u8 missed;	/* the holders that are away, and need a resync of the region */
	u8 current;	/* those that have missed no acknowledged write */
	u8 unclean;
	u8 stale;	/* then it is unclean, too */
	u8 was_stale;	/* at some time since the last write-back began */
	u8 newer[HOLDERS];	/* the blocks that may be newer than their sums */
	u8 resync;	/* 0, or 1 + the block that it reads next */
	u8 telling;	/* the exports to which the order to forget is on its way */
	u8 new_floor;	/* of the disks that grow */
};

/* What has happened so far. Each is also a word of the command line. */
enum kind {
	WORK,
	ROT, LOST_WRITE, TABLE_ROT, LOST_TABLE,
	CRASH, STOP, FAIL, LEAVE, POWER, RESTART, DROP, RESCUE, OLD_RELEASE, GROW, SHRINK,
	PARTIAL, SCRIBBLE,
	KINDS
};

/* Sets of versions and of blocks have a bit for each. */
struct oracle {
	u8 now[BLOCKS];		/* the versions that a read may return */
	u8 after_crash[BLOCKS];
	u8 split;		/* the blocks whose copies may differ without a fault */
	u8 exposed;		/* W1 */
	u8 anywhere;		/* W2: the recent writes prove nothing */
	u8 tableless;		/* W4 */
	u8 refused;
	u8 has_new_table;
	u8 faults;		/* a bit for each enum kind */
};

struct world {
	struct disk disks[HOLDERS];
	struct record record;
	struct memory memory;
	struct oracle oracle;
	u8 bits;	/* the holders whose bitmap marks the region */
	u8 writes;
	u8 faults;
	u8 events;
};

extern struct config {
	u32 holders, blocks, writes, faults, events;
	u32 kinds;	/* a bit for each enum kind */
	u32 places;	/* of the tables */
} config;

/* The step is tried with each argument below @arguments. It returns false if it can't be taken. */
struct rule {
	bool (*step)(struct world *w, struct memory *m, u32 which);
	u32 arguments;
	enum kind kind;
	const char *what;
};

static inline u32 all_holders(void)
{
	return BIT(config.holders) - 1;
}

static inline u32 connected(const struct world *w)
{
	return w->record.in_sync | w->memory.syncing;
}

static inline bool is_marked(const struct world *w)
{
	return w->bits & connected(w);
}

static inline u32 first_copy(const struct world *w)
{
	return __builtin_ctz(w->record.in_sync);
}

static inline u8 data_of(const struct world *w, u32 h, u32 b)
{
	return w->disks[h].cached.data[b];
}

static inline bool is_stored(const struct memory *m)
{
	return !m->page.changed && !m->store.sector.stamp;
}

/* primary.c */
extern const struct rule primary_rules[];
struct sector read_table(const struct world *w, const struct contents *contents);
void confirm(struct world *w, struct page *page);
void flush(struct world *w, u32 holders);

/* oracle.c */
void judge_read(struct world *w, u32 b, u8 value);
void judge_choice(struct world *w, u32 b, u8 value);
void judge_refusal(struct world *w, u32 b);
void note_write(struct world *w, u32 b, u8 value);
void note_acknowledgement(struct world *w, u32 b, u8 value);
void note_flush(struct world *w);
void note_lost_sums(struct world *w);
void note_lost_writes(struct world *w);
void note_lost_choice(struct world *w);
void note_old_copy(struct world *w, u32 h);
void settle_oracle(struct world *w);

#endif /* _CHECKSUMS_H */
