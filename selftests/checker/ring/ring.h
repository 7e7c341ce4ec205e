/* SPDX-License-Identifier: GPL-2.0 */
/* The state of the world of ring.c. The names are those of kmod/parity/parity.h. */
#ifndef _RING_H
#define _RING_H

#include "lib/user.h"
#include "search.h"

#define LINES	4	/* of the ring. Each takes one transaction */
#define WORKERS	3
#define ROWS	2
#define TORN	7	/* other values of a row are the numbers of writes; 0 at the start */

struct tail {
	u8 id;
	u8 position;
};

struct transaction {
	struct tail at;
	u8 finished;	/* the position before which all were finished when this one began */
	u8 row;
	u8 value;
};

struct line {
	struct transaction transaction;
	u8 whole;	/* all holders have it. Else a read finds it, its header or nothing */
};

enum stage { IDLE, STORING, STORED, PLACING, STALLED };

struct worker {
	struct transaction transaction;
	u8 stage;	/* enum stage */
	u8 barrier;
};

enum phase { SCANNING, SCANNED, REPLAYING, REPLAYED, OPEN };

/* What a crash takes away. */
struct memory {
	struct worker workers[WORKERS]; /* the oldest first */
	u8 phase;	/* enum phase */
	u8 head;
	u8 start;	/* where the replay will begin */
	u8 barrier;
	u8 discarded;	/* the head at the last discard */
};

struct world {
	struct memory memory;
	struct tail tail;	/* the committed one */
	struct line lines[LINES];
	u8 rows[ROWS];
	u8 readable[ROWS];	/* a bit for each value that a read may return */
	u8 unwritten;	/* a bit for each row whose subextent is */
	u8 writes;
	u8 faults;
};

#endif /* _RING_H */
