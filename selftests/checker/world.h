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
#define DSTB_MAX_LEAD		255

#include "recovery/core.h"

#define DISKS	DSTB_MAX_MEMBERS
#define HOSTS	2
#define NONE	0xff
#ifndef BIT
#define BIT(n)	(1U << (n))
#endif

/* The volume has one block. Its value is the number of the write; 0 at the start. */
#define GARBAGE	7

enum fault {
	CUT, CRASH, STOP, TAKEOVER, POWER, ERROR, SWAP, ROLLBACK, TABLE, DEGRADED, AMEND, DEATH,
	ROT, FAILOVER, RELEASE,
	FORWARD, /* no fault: is_forwarding() */
	FAULTS
};

struct config {
	unsigned int copies;
	unsigned int witnesses;
	unsigned int writes;
	unsigned int faults;	/* so many in one run */
	unsigned int kinds;	/* a bit for each enum fault */
};

struct disk {
	struct dstb_label label; /* id 0: it has none */
	u8 bit;		/* of the write-intent bitmap */
	u8 value;	/* what a read returns */
	u8 stable;	/* what is left after a power loss */
	u8 acked;	/* a bit for each acknowledged write that the value includes */
	u8 mixed;	/* a resync has begun to write to it: a real disk is inconsistent then */
};

enum intent { CLEAR, SETTING, SET };

/* Sets of members have a bit for each index. */
struct host {
	struct dstb_core core;	/* term 0: the volume does not run here */
	u8 disks[DISKS];	/* of each member */
	u8 terms[DISKS];	/* of the session with each disk */
	u8 beating;	/* a bit for each disk that has stored a heartbeat, and not answered yet */
	u8 restarted;	/* a bit for each disk that has lost power since its link was up */
	u8 unflushed;	/* a bit for each disk that has answered a write since its last flush */
	u8 started;	/* its assembly has ended */
	u8 round;	/* members whose superblock is being written */
	u8 fresh;	/* the member that has just got a new id */
	u8 leaving;	/* the member that the operator is removing or replacing */
	u8 intent;	/* enum intent */
	u8 unclean;	/* the copies may differ */
	u8 lacks;	/* syncing members that need the block */
	u8 has;		/* a bit for each disk that has forgotten the block: regions/missed.c */
	u8 write;	/* the write under way, or 0 */
	u8 todo;	/* members that are yet to get its bit or, after that, its data */
	u8 done;	/* members that have its data */
	u8 failed;	/* it will fail */
	u8 orphan;	/* the standby has given up the session of this write */
	u8 lease;	/* it may serve reads */
	u8 renewed;	/* a bit for each disk on which that lease may rest */
	u8 conditional;	/* it is a standby that claims the volume */
	u8 acked;	/* a bit for each write that its data includes */
};

struct world {
	struct host hosts[HOSTS];
	struct disk disks[DISKS];
	u8 places[16];	/* the disk of each id */
	u8 dead;	/* a bit for each disk that will never answer again */
	u8 released;	/* a bit for each disk whose last writer has released it */
	u8 pending;	/* the forwarded write that has no reply yet, or 0 */
	u8 readable;	/* a bit for each value that a read may return */
	u8 flushed;	/* likewise, after caches were lost */
	u8 writes;
	u8 assemblies;
	u8 ids;
	u8 faults;
	u8 excuses;	/* enum excuse */
};

/* What has happened, and weakens a promise. */
enum excuse {
	FORKED = 1,	/* --degraded: reads may be old, and there may be a split brain */
	DESTROYED = 2,	/* a disk has lost its contents: the volume may need the operator */
	ROLLED_BACK = 4,
	CACHE_LOST = 8,
	LAST_DIED = 16,	/* a disk has died while no other copy had the data for sure */
	FRAGILE = 32,	/* likewise, but the writer remembers a copy that has missed nothing */
	ROTTEN = 64,	/* a bitmap is damaged, which can hide a rollback */
};

extern struct config config;

/* main.c. A step has led from the current state to @next. */
void reach(struct world *next, const char *what, unsigned int host, unsigned int which);
/* The current state, or a step from it, breaks a promise. */
void broken(const char *promise);

/* world.c */
void world_init(struct world *w);
void world_settle(struct world *w);
void world_steps(const struct world *w);

#endif /* _WORLD_H */
