/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Works on many volumes at once, each in a process with connections of its own. A step often waits
 * for a busy link, and must not hold up the other volumes meanwhile.
 *
 * A job is a JSON object. What its worker writes into it comes back, with "failed".
 */
#ifndef DSTCTL_CREW_H
#define DSTCTL_CREW_H

#include "remote/remote.h"

#define MAX_WORKERS	32

/**
 * struct crew - the workers of a command, which has no open cluster
 * @work:	does a job, and returns an exit status
 * @arg:	for @work
 * @nr:		number of @workers
 * @workers:	each has a file that tells its end, and one with its result
 */
struct crew {
	int (*work)(void *arg, json_t *job);
	void *arg;
	size_t nr;
	struct worker {
		json_t *job;
		pid_t pid;
		int ended;
		int result;
	} workers[MAX_WORKERS];
};

void crew_start(struct crew *crew, json_t *job);
json_t *crew_wait(struct crew *crew, int ms);
void crew_run(struct crew *crew, const json_t *jobs);

#endif /* DSTCTL_CREW_H */
