/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The commands for snapshots on all machines of a volume. Each int is an exit status.
 */
#ifndef DSTCTL_SNAPSHOTS_H
#define DSTCTL_SNAPSHOTS_H

#include "cmd/pooled.h"

int snapshot_create(struct context *ctx);
int snapshot_list(struct context *ctx);
int snapshot_delete(struct context *ctx);
int snapshot_rename(struct context *ctx);
int snapshot_open(struct context *ctx);
int snapshot_close(struct context *ctx);
int snapshot_diff(struct context *ctx);
int snapshot_scrub(struct context *ctx);
int snapshot_schedule(struct context *ctx);
int snapshot_send(struct context *ctx);
int snapshot_receive(struct context *ctx);
int snapshot_rollback(struct context *ctx);
int copy_rollback(struct context *ctx);
int volume_clone(struct context *ctx);

/**
 * struct snapshot_job - a snapshot to take
 * @vol:	its volume
 * @name:	the user's name for it
 * @id:		its id
 * @tag:	one more KEY=VALUE for it, or NULL
 * @seconds:	how long writes may wait, or NULL for the default
 * @to_write:	bytes that the volume gets before the snapshot is taken
 * @holders:	the names of the machines that get it
 * @pools:	the ids of their pools
 * @generation:	of its quiesce
 * @waited_ms:	how long writes have waited
 */
struct snapshot_job {
	struct pooled vol;
	const char *name;
	const char *id;
	const char *tag;
	const char *seconds;
	uint64_t to_write;
	json_t *holders;
	json_t *pools;
	const char *generation;
	uint64_t waited_ms;
};

/* snapshot_create.c */
int await_resume(struct pooled *vol);
void complete_snapshot(struct cluster *cluster, const json_t *snapshot);
int choose_holders(struct snapshot_job *t);
int plan_snapshot(struct snapshot_job *t);
int take_snapshot(struct snapshot_job *t);

/* snapshot.c */
int delete_snapshots(struct cluster *from, const char *volume, const json_t *snapshots);

/* remote_open.c */
const json_t *find_open_clone(struct cluster *cluster, const json_t *snapshot);
int delete_open_clone(const json_t *copy);
int open_remote_snapshot(const struct context *ctx, struct cluster *cluster,
			 const json_t *snapshot);

/* schedule.c */
void run_schedules(const struct context *ctx);

/* rollback_guard.c */
int check_no_rollback(struct cluster *cluster, const char *volume, const json_t *snapshot);

/* snapshots.c */
int reach_snapshots(struct cluster *cluster, const char *volume, const json_t *machines);
const json_t *snapshot_on(const struct machine *machine, const json_t *snapshot);
const json_t *ready_on(const struct machine *machine, const json_t *snapshot);
const json_t *usable_on(const struct machine *machine, const json_t *snapshot);
json_t *add_clone_source(struct cluster *cluster, const json_t *lv, json_t *nodes);
bool is_older_snapshot(const json_t *a, const json_t *b);
json_t *all_snapshots(struct cluster *cluster);
json_t *snapshots_called(struct cluster *cluster, const char *word, const char *state);
bool is_of_earlier_volume(struct cluster *cluster, const json_t *snapshot);
bool name_is_taken(struct cluster *cluster, const json_t *snapshot, const char *name);
const json_t *find_snapshot(struct cluster *cluster, const char *volume, const char *word);
bool has_parts(const json_t *snapshot);
json_t *holders_of(struct cluster *cluster, const json_t *snapshot);
json_t *absent_holders(struct cluster *cluster, const json_t *snapshot);
const char *snapshot_time(const json_t *snapshot);
json_t *snapshot_note(struct cluster *cluster, const char *kind, const json_t *snapshot);
int change_snapshot(struct cluster *cluster, json_t *note);
int remove_snapshots(struct cluster *cluster, const json_t *snapshots);
void warn_of_snapshots(const struct machine *machine, const char *volume);

#endif /* DSTCTL_SNAPSHOTS_H */
