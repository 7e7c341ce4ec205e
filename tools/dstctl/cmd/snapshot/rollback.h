/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parts of "dstctl snapshot rollback". Each int is an exit status.
 */
#ifndef DSTCTL_ROLLBACK_H
#define DSTCTL_ROLLBACK_H

#include "cmd/snapshot/snapshots.h"
#include "disk/update.h"
#include "show/rollback.h"

#define CHUNK_SECTORS	(UPDATE_CHUNK >> 9)

/**
 * struct rollback - a rollback to make
 * @vol:	its volume
 * @snapshot:	its source
 * @mark:	the setting "rollback" that the volume has now; see show/rollback.h
 * @ranges:	whole chunks in which the volume may differ from @snapshot
 * @needs:	bytes of @ranges that may allocate new space in a pool; 0 if unknown
 * @cloned:	a temporary clone may exist
 * @changed:	bytes that differed from @snapshot
 */
struct rollback {
	struct pooled *vol;
	const json_t *snapshot;
	uint64_t mark;
	struct ranges ranges;
	uint64_t needs;
	bool cloned;
	uint64_t changed;
};

static inline const char *rollback_clone_name(const char *uuid)
{
	return textf(ROLLBACK_CLONE "%.8s", uuid);
}

static inline int run_on_primary(const struct rollback *r, json_t *command)
{
	return machine_run(&r->vol->cluster, r->vol->primary, command);
}

static inline json_t *mark_words(const struct rollback *r, uint64_t mark)
{
	return WORDS("copy", "rollback", r->vol->name, textf("--mark=%ju", (uintmax_t)mark));
}

/* snapshot_rollback.c */
int set_rollback_mark(struct rollback *r, uint64_t mark);
int remove_rollback_mark(struct rollback *r);
int check_rollback_unused(struct rollback *r);
int check_rollback_writable(const struct rollback *r);

/* copy_rollback.c */
int store_mark(const struct context *ctx, uint64_t mark);

/* rollback_clone.c */
int start_rollback_clone(struct rollback *r);
int remove_rollback_clone(struct rollback *r);

/* rollback_data.c */
void find_rollback_ranges(struct rollback *r);
int write_rollback(struct rollback *r);

#endif /* DSTCTL_ROLLBACK_H */
