/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The threads of an export. They do everything that may wait for its disk.
 */
#ifndef DST_SERVE_WORKERS_H
#define DST_SERVE_WORKERS_H

#include "loop.h"

/* Each thread group has its own queue and threads, so that it does not wait for the others. */
enum group {
	GROUP_WRITES,	/* writes that only copy to the page cache */
	GROUP_READERS,	/* peers that may only read. They take no thread of a writer */
	GROUP_OTHER,
	NR_GROUPS,
};

#define NR_THREADS	69	/* of one export, at most. Each has a number below this */

/**
 * struct job - work for a thread
 * @list:	in a queue, later in the list of finished jobs
 * @bytes:	of data that it moves
 * @quick:	does the job if that needs no wait for the disk, and returns true. Optional
 * @run:	does the job, if @quick has not
 * @done:	runs in the main thread afterwards
 */
struct job {
	struct list_head list;
	u32 bytes;
	bool (*quick)(struct job *job, u32 thread);
	void (*run)(struct job *job, u32 thread);
	void (*done)(struct job *job);
};

struct workers;

bool workers_init(void);
struct workers *workers_new(void);
void workers_add(struct workers *workers, enum group group, struct job *job);
void workers_start(struct workers *workers);
void workers_free(struct workers *workers);

#endif /* DST_SERVE_WORKERS_H */
