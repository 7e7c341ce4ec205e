/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The checker visits every state of a small world around the module's recovery core. This header is
 * also included before each file of the core, to make its structures small.
 */
#ifndef _WORLD_H
#define _WORLD_H

#define DSTB_COUNTER		u8
#define DSTB_MAX_MEMBERS	4
#define DSTB_MAX_FORKS		3
#define DSTB_OWNER_BITS		3
#define DSTB_BITMAP_EPOCH_BITS	2
#define DSTB_SHARE		u8
#define DSTB_VOTE		36
#define DSTB_MAX_LEAD		255

#include "recovery/core.h"
#include "search.h"

/* The worlds with parity are a program of their own, so that the others keep their speed. */
#ifdef PARITY
#define SLOT_DATA	u16
#else
#define PARITY		0
#define SLOT_DATA	u8
#endif

#define DISKS	DSTB_MAX_MEMBERS
#define HOSTS	2
#define EXTENTS	2	/* at most. Each is one block and one region; a disk has a slot for each */
#define QUIESCES 2	/* at most */
#define NONE	0xff
#ifndef BIT
#define BIT(n)	(1U << (n))
#endif

/* The value of a block is the number of the write; 0 at the start. */
#define MARKER	5	/* with parity: the block was given up */
#define ZEROES	6
#define GARBAGE	7

#define ANY_LOSS (DSTB_RISK_NO_QUORUM | DSTB_RISK_DATA_LOSS)

enum fault {
	CUT, CRASH, STOP, TAKEOVER, POWER, ERROR, SWAP, ROLLBACK, TABLE, DEGRADED, AMEND, DEATH,
	ROT, FAILOVER, RELEASE,
	FORCE,		/* like DEGRADED, but only while no machine has the volume */
	SPOIL,		/* likewise, and the journal can't be read */
	/* These are no faults. */
	AWAY,		/* member 0 was given up before the first step. It may return */
	GONE,		/* likewise, but its disk is dead */
	FORWARD,	/* is_forwarding() */
	DISCARD,	/* a request may be a discard of an extent */
	PEEK,		/* check_degraded() */
	WRITE_BEHIND,	/* the last copy is write-behind, also after a loss, until it catches up */
	RECENT,		/* a bitmap epoch has begun just before the first step, and the snapshot */
	LATE, /* rounds of the bitmap, and records of uninvolved nodes, overlap other work */
	BRISK,		/* all disks store a record or the bitmap in one step: far fewer states */
	FAULTS
};

/* An entry of the extent map. Sets of members have a bit for each index. */
struct entry {
	u8 holders;
	u8 upper;	/* the holders that have it in slot 1 */
	u8 unwritten;
	u8 lost:4;	/* without parity */
	u8 erased:4;	/* with parity: the shards that the list of lost sectors names */
	u8 shards;	/* with parity: two bits for each holder */
};

/* An extent map. Each exists only once, and never changes. So a state just refers to it. */
struct layout {
	struct entry entries[EXTENTS];
	struct dstb_extent extents[EXTENTS];	/* the same, as the core wants them */
	u8 used;	/* the members that hold any extent */
	u16 id;
	struct dstb_map map;
	u32 encoded[EXTENTS * (2 + DISKS)];
};

struct config {
	unsigned int nodes;	/* with data */
	unsigned int extents;
	struct entry map[EXTENTS]; /* at the start */
	bool mirror;		/* the map was not given, so all nodes hold the only extent */
	unsigned int shards;	/* of data and of parity; 0 without parity */
	unsigned int min_copies;
	unsigned int witnesses;
	u8 machines[DISKS];	/* of each disk; 0: one of its own */
	unsigned int writes;	/* and discards */
	unsigned int moves;
	unsigned int quiesces;
	unsigned int faults;	/* so many in one run */
	unsigned int kinds;	/* a bit for each enum fault */
};

struct slot {
	SLOT_DATA data;	/* what a read returns, from data_of() or encode() */
	SLOT_DATA stable; /* what is left after a power loss */
	u8 acked;	/* a bit for each acknowledged write that the data includes */
};

struct disk {
	struct dstb_label label; /* id 0: it has none */
	u16 layout;	/* the id of the map that belongs to its record */
	struct slot slots[EXTENTS];
	u8 bits;	/* the write-intent bitmap */
	u8 mixed;	/* a resync has begun to write to it: a real disk is inconsistent then */
	u8 stuck;	/* it has failed to store a new map, and stays in use as the last copy */
	u8 instant;	/* the quiesce of its record, from 1 on; or 0 */
#if PARITY
	u8 tail;	/* of the journal, in its record */
	u8 blank;	/* likewise: stripes.blank */
	u8 marks[EXTENTS]; /* its table of missed stripes */
#endif
};

/* What the volume had at a quiesce. */
struct instant {
	u8 values[EXTENTS];	/* a bit for the value */
	u8 bitmap_epoch;
};

enum stage {
	IDLE,
	FILLING,	/* the slots get their data */
	PREPARED,	/* they were flushed, and a new bitmap sequence number is being written */
	SWITCHED,	/* the new map is not committed yet */
};

/* A change of one entry of the map. */
struct change {
	u8 stage;	/* enum stage */
	u8 extent;
	struct entry to;
	u8 from;	/* the holders before */
	u8 shards;	/* and their shards */
	u8 number;	/* of a discard, among the writes */
	u8 linked;	/* the old and new holders whose links have been up since it began */
	u8 filled;	/* the holders that have got the present data, or the zeroes */
	u8 remarks;	/* it writes its bit again, and keeps the queue for metadata meanwhile */
};

/* A place stands for an id of the journal and a position in it. 0 is none. */
#define NEW_PLACE	15	/* an unused one, until the end of the step */

struct row {
	u8 values[2];	/* of its columns */
	u8 place;	/* if it is a transaction */
};

enum phase { SCANNING, UNREADABLE, REPLAYING, REPLAYED, OPENING, OPEN };

struct journal {
	u8 phase;	/* enum phase */
	u8 serves;	/* reads no longer wait for the replay */
	u8 tail;	/* the place in the last committed record */
	u8 recorded;	/* in the latest record */
	u8 next;	/* for the next record */
	struct row row; /* the open transaction */
	u8 want;	/* a bit for each of its shards that goes to the row */
	u8 stalled;
};

/* The table of missed stripes, in memory. */
struct stripes {
	u8 marks[EXTENTS];	/* a bit for each shard that has missed a write */
	u8 unstored[EXTENTS];	/* a bit for each disk that lacks the last change of these */
	u8 awaited;	/* the write under way ends only when its holders have the marks */
	u8 blank;	/* a bit for each disk whose full resync has not ended */
	u8 recorded_blank; /* the same, in the record that is being written */
};

struct host {
	struct dstb_core core;	/* term 0: the volume does not run here */
	u8 nodes;	/* members with data */
	u8 disks[DISKS];	/* of each member */
	u8 terms[DISKS];	/* of the session with each disk */
	u8 beating;	/* a bit for each disk that has stored a heartbeat, and not answered yet */
	u8 restarted;	/* a bit for each disk that has lost power since its link was up */
	u8 unflushed;	/* a bit for each disk that has answered a write since its last flush */
	u8 cached;	/* a bit for each extent that was written since the last flush */
	u8 given_up;	/* a bit for each extent whose data the operator has given up elsewhere */
	u8 started;	/* its assembly has ended */
	u8 joined;	/* a bit for the write-behind disk, if it has been in service here */
	u8 round;	/* members whose superblock is being written */
	u8 late;	/* the member that has stored a record, and has not answered yet */
	struct dstb_gen late_gen; /* of that record */
	u8 fresh;	/* the member that has just got a new id */
	u8 leaving;	/* the member that the operator is removing or replacing */
	u8 bits;	/* a bit for each extent: the write-intent bitmap */
	u8 setting;	/* those that are not on the disks yet */
	u8 marking;	/* members whose bitmap is being written */
	u8 unclean;	/* a bit for each extent whose copies may differ */
	u8 lacks[EXTENTS]; /* syncing members that need it */
	u8 has[EXTENTS]; /* a bit for each disk that has forgotten it: regions/missed.c */
	u8 write;	/* the write under way, or 0 */
	u8 extent;	/* of that write */
	u8 todo;	/* members that are yet to get its data */
	u8 done;	/* members that have its data */
	u8 failed;	/* it will fail */
	u8 orphan;	/* the standby has given up the session of this write */
	u8 lease;	/* it may serve reads */
	u8 renewed;	/* a bit for each disk on which that lease may rest */
	u8 conditional;	/* it is a standby that claims the volume */
	u8 acked;	/* a bit for each write that its data includes */
	u8 instant;	/* as in struct disk */
	struct change move;
	struct change moved; /* the move before, until its commit */
	struct change flip; /* a first write, or a discard */
#if PARITY
	struct journal journal;
	struct stripes stripes;
#endif
};

/* The one member that may be in write-behind mode: backlog.c. */
struct backlog {
	struct disk ahead;	/* what its disk will be when it has stored the whole backlog */
	struct dstb_barrier_ack barrier_ack; /* one that its disk has answered; term 0: none */
	u8 unsettled[EXTENTS];	/* for each slot: 1 + the bitmap epoch at its last write, or 0 */
	u8 wanted;	/* a bit for the disk that the policy wants in write-behind mode */
};

struct world {
	struct host hosts[HOSTS];
	struct disk disks[DISKS];
	struct backlog backlog;
	u8 places[16];	/* the disk of each id */
	u8 dead;	/* a bit for each disk that will never answer again */
	u8 released;	/* a bit for each disk whose last writer has released it */
	u8 pending;	/* the forwarded write that has no reply yet, or 0 */
	u8 readable[EXTENTS];	/* a bit for each value that a read may return */
	u8 flushed[EXTENTS];	/* likewise, after caches were lost */
	u8 moments[GARBAGE];	/* for each value of extent 0, those that extent 1 had meanwhile */
	u8 discards[EXTENTS];	/* the number of the last one, among the writes */
	struct instant instants[QUIESCES];
	u8 quiesces;
	u8 snapshots;	/* some record belongs to a quiesce */
	u8 writes;
	u8 moves;
	u8 assemblies;
	u8 ids;
	u8 faults;
	u8 excuses;	/* enum excuse */
#if PARITY
	u8 missed[EXTENTS];	/* the shards that a write has skipped, while any table says so */
	u8 lost_columns;	/* those that a rescue had a reason to give up */
#endif
};

/* What has happened, and weakens a promise. */
enum excuse {
	FORKED = 1,	/* a forced start: reads may be old, and there may be a split brain */
	DESTROYED = 2,	/* a disk has lost its contents: the volume may need the operator */
	ROLLED_BACK = 4,
	CACHE_LOST = 8,
	LAST_DIED = 16,	/* a disk has died while no other copy had the data for sure */
	FRAGILE = 32,	/* likewise, but the writer remembers a copy that has missed nothing */
	ROTTEN = 64,	/* a bitmap is damaged, which can hide a rollback */
	SET_BACK = 128,	/* a node that the volume needs was rolled back: reads may be old */
};

extern struct config config;

/* layout.c */
const struct layout *layout_with(const struct entry *entries);
void layout_rescue(struct dstb_core *core, const struct layout *layout,
		   const struct dstb_stale_copies *stale);
const struct layout *layout_by_id(u16 id);
struct dstb_extent extent_of(struct entry entry);

#endif /* _WORLD_H */
