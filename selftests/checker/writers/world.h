/* SPDX-License-Identifier: GPL-2.0 */
/* The state of the world of model.c. Tickets count from 1, in the order of their commands. */
#ifndef _WRITERS_WORLD_H
#define _WRITERS_WORLD_H

#include "lib/user.h"
#include "search.h"

#define MACHINES	3
#define NOBODY		MACHINES
#define RECORDS		3	/* the committed one, and those that the primary has made since */

struct record {
	u8 now;
	u8 next;
	u8 starts;	/* the ticket of the latest start that it includes */
};

struct machine {
	u8 ticket;
	u8 writing;	/* a write is on its way to the disks */
	u8 unflushed;
	u8 has_lost;	/* a write that it has acknowledged is gone */
};

struct world {
	struct machine machines[MACHINES];
	struct record records[RECORDS];
	u8 latest;	/* index in @records */
	u8 primary;
	u8 tickets;
	u8 faults;
	/* Only for the promises, each a bit for a ticket: */
	u8 shut_out;	/* its writes must not land */
	u8 may_fail;	/* somebody has tried to end its role */
};

#endif /* _WRITERS_WORLD_H */
