// SPDX-License-Identifier: GPL-2.0
/*
 * What other commands do and say about an asynchronous copy in a pool, and its automatic snapshot.
 */
#include <time.h>

#include "cmd/pooled.h"
#include "pool/snapshot.h"

#define OVERDUE_SECONDS	600

#define CLONE		"dstctl volume clone %s@%s NEW-NAME"

/* Returns true if a primary is connected to a copy in the pool. */
bool has_writer(const struct context *ctx, const json_t *copy)
{
	json_t *exports = all_exports(ctx, json_text(copy, "name"), true);
	bool found = json_find(json_object_get(json_array_get(exports, 0), "sessions"), "role",
			       "writer");

	json_decref(exports);
	return found;
}

static uint64_t age_of(const json_t *snapshot)
{
	uint64_t now = (uint64_t)time(NULL), then = lvm_number(snapshot, "time");

	return now > then ? now - then : 0;
}

static json_t *add_cut_resync(json_t *problems, const json_t *snapshot)
{
	const char *volume = json_text(snapshot, "volume");
	json_t *problem;

	problem = add_problem(problems, "resync-cut", "the copy of volume %s %s. %s %ju min ago",
			      volume,
			      "has lost its primary in a resync or a rollback, so its data is mixed",
			      "If the other site is lost for good, start the snapshot from",
			      (uintmax_t)age_of(snapshot) / 60);
	add_command(problem, CLONE, volume, json_text(snapshot, "snapshot"));
	return problem;
}

static json_t *add_primary_lost(json_t *problems, const json_t *copy)
{
	const char *volume = json_text(copy, "volume");
	json_t *problem;

	problem = add_problem(problems, "primary-lost", "the asynchronous copy of volume %s %s. %s",
			      volume, "has lost its primary, and may lack the last writes",
			      "Only if the other site is lost for good, and turned off, start it here");
	add_command(problem, "dstctl volume recover %s export:%s", volume,
		    json_text(copy, "name"));
	return problem;
}

static json_t *add_overdue(json_t *problems, const json_t *copy, const json_t *snapshot, bool whole)
{
	const char *why = "Check dst-snapshot.timer, and the log of dst-snapshot.service";

	if (!whole)
		why = "Its resync or rollback must end first";
	else if (json_flag(snapshot, "open"))
		why = "The old one is open: see 'dstctl snapshot close'";
	return add_problem(problems, "snapshot-overdue", "%s %s has no %ssnapshot %s. %s",
			   "the asynchronous copy of volume", json_text(copy, "volume"),
			   snapshot ? "recent " : "", "to start from during a resync", why);
}

/**
 * assess_async_copy() - add an asynchronous copy to "async_copies" of its pool, and its problem
 * @ctx:	the command line
 * @pool:	the status of the pool, with "snapshots"
 * @copy:	the copy
 * @super:	its superblock
 *
 * The monitor calls this in a loop, so it must not use pool/words.c, which does not free memory.
 */
void assess_async_copy(const struct context *ctx, json_t *pool, const json_t *copy,
		       const struct dstb_super *super)
{
	const json_t *snapshot = auto_snapshot_of(json_object_get(pool, "snapshots"), copy);
	bool whole = !disk_why_inconsistent(super), fed = has_writer(ctx, copy), overdue;
	json_t *problems = json_object_get(pool, "problems"), *problem = NULL;

	/* While the volume is stopped, its last snapshot has all data. */
	overdue = !snapshot || (age_of(snapshot) > OVERDUE_SECONDS &&
				(fed || !whole || !json_is(snapshot, "fed", "no")));
	json_array_append_new(json_object_get(pool, "async_copies"),
			      json_pack("{s:s, s:b, s:O*, s:o*, s:b}",
					"name", json_text(copy, "volume"), "whole", whole,
					"snapshot", json_object_get(snapshot, "snapshot"), "age",
					snapshot ? number_json(age_of(snapshot)) : NULL,
					"overdue", overdue));
	if (snapshot && !whole && !fed)
		problem = add_cut_resync(problems, snapshot);
	else if (whole && !fed && !(super->label.record.flags & DST_DISK_CLEAN))
		problem = add_primary_lost(problems, copy);
	else if (overdue)
		problem = add_overdue(problems, copy, snapshot, whole);
	if (problem && health_of(pool) == HEALTHY)
		json_object_set_new(pool, "health", json_string("degraded"));
}

/* Returns how to start the automatic snapshot of a volume, or NULL if the pool here has none. */
const char *auto_snapshot_advice(const char *volume)
{
	const json_t *snapshot;
	struct pool pool;

	if (!pool_find(&pool, volume))
		return NULL;
	snapshot = auto_snapshot_of(pool.snapshots, json_find(pool.copies, "volume", volume));
	if (!snapshot)
		return NULL;
	return textf("'" CLONE "' starts its whole snapshot from %ju min ago", volume,
		     json_text(snapshot, "snapshot"), (uintmax_t)age_of(snapshot) / 60);
}
