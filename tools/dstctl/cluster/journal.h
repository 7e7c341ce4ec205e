/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What healing remembers on this machine until a reboot, and the events of moves. The monitor uses
 * this in a loop, so it keeps no memory.
 */
#ifndef DSTCTL_JOURNAL_H
#define DSTCTL_JOURNAL_H

#include "show/show.h"

/*
 * An object. "nodes" has "lost_ms" and "relapsed" for the uuid of each node that is not in sync.
 * "volumes" has what the status says, for each uuid. "refusals" has the time of each failed move,
 * by VOLUME-UUID/POOL, and of each try to make room for checksums. "time" is that of the last run.
 */
json_t *memory_load(void);
void memory_store(const json_t *memory);
void note_refusal(json_t *memory, const char *uuid, const char *pool);
bool was_refused(const json_t *memory, const char *uuid, const char *pool);
void add_healing(json_t *volumes);

/*
 * For snapshots, "volumes" has the result of assess_history() for each uuid, with "deleted",
 * "why" the last attempt has failed, and "since" when a copy is missing. The next audit is "due_at"
 * a time, or with another "fingerprint".
 */
json_t *upkeep_load(void);
void upkeep_store(const json_t *memory);
/* For each uuid, the last job of its schedule. */
json_t *schedules_load(void);
void schedules_store(const json_t *memory);
void add_upkeep(json_t *volumes);
void add_upkeep_of_deleted(json_t *pool);

void log_move(const json_t *volume, const json_t *node, const char *state, const char *reason);
json_t *read_moves(long *position);

#endif /* DSTCTL_JOURNAL_H */
