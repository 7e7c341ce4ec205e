/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The commands for pools, and for volumes in pools. Each int is an exit status.
 */
#ifndef DSTCTL_POOLED_H
#define DSTCTL_POOLED_H

#include "cmd/catch_up.h"
#include "cmd/config.h"
#include "pool/keys.h"
#include "pool/snapshot.h"

int pool_create(struct context *ctx);
int pool_add(struct context *ctx);
int pool_replace(struct context *ctx);
int pool_remove(struct context *ctx);
int pool_list(struct context *ctx);
int pool_show(struct context *ctx);
int copy_create(struct context *ctx);
int copy_grow(struct context *ctx);
int copy_shrink(struct context *ctx);
int copy_rename(struct context *ctx);
int copy_start(struct context *ctx);
int copy_set(struct context *ctx);
int copy_remove(struct context *ctx);
int copy_snapshot(struct context *ctx);
int copy_accept(struct context *ctx);
int copy_open(struct context *ctx);
int copy_close(struct context *ctx);
int copy_diff(struct context *ctx);
int pooled_create(struct context *ctx);
int pooled_resize(struct context *ctx);
int pooled_replace(struct context *ctx);
int pooled_remove(struct context *ctx);
int pooled_rename(const struct context *ctx);
int machine_list(struct context *ctx);
int machine_sync(struct context *ctx);
int machine_rename(struct context *ctx);
int machine_forget(struct context *ctx);
int volume_delete(struct context *ctx);
int snapshot_auto(struct context *ctx);

/* copy.c */
const json_t *ready_snapshot(const struct pool *pool, const char *name);

/* copy_diff.c */
void print_diff(const struct context *ctx, const json_t *new, bool full,
		const struct ranges *changes);
int diff_here(const struct context *ctx, const char *old_name, const char *new_name);

/* pool_disks.c */
int print_pool(const struct context *ctx, struct pool *pool);
int reread_pool(struct pool *pool);
int take_disks(const struct context *ctx, char *const *paths, struct pool *pool, json_t *fresh);
int extend_group(const struct context *ctx, const struct pool *pool, json_t *fresh);
int lock_disks(void);
int make_from_disks(const struct context *ctx, struct pool *pool);

/* pool_access.c */
json_t *export_of_copy(const struct pool *pool, const char *copy, const char *key);
int take_pool_access(const struct context *ctx, struct pool *pool, uint8_t cleartext);
int update_pool_exports(const struct context *ctx, const struct pool *pool);
int provide_pool_keys(const struct context *ctx, const struct pool *pool);

/* pool_boot.c */
int restore_pool(json_t *config);
int export_pool(const struct context *ctx, struct pool *pool);

/* pool_status.c */
json_t *pool_status_with_copies(const struct context *ctx, json_t *volumes, const char *name);

/* forward.c */
bool needs_other_machine(const struct context *ctx);
int forward_to_primary(struct context *ctx);

/* machine.c */
bool catch_up_at_boot(void);
int announce_address(struct pool *pool);

/**
 * struct pooled - a volume in pools, as its machines see it
 * @ctx:	the command line
 * @name:	of the volume
 * @uuid:	of the volume, or NULL if no machine has a copy
 * @copy:	the name of its copies
 * @key:	the name of their key, or NULL
 * @primary:	where it runs, or NULL
 * @volume:	its status there
 * @cluster:	its machines
 */
struct pooled {
	const struct context *ctx;
	const char *name;
	const char *uuid;
	const char *copy;
	const char *key;
	struct machine *primary;
	const json_t *volume;
	struct cluster cluster;
};

/* pooled_standbys.c */
int stand_by(struct pooled *vol, struct machine *machine);
int pooled_failover(const struct context *ctx);

/* pooled.c */
bool goes_to_pools(const struct context *ctx);
int pooled_open(struct pooled *vol, const struct context *ctx, const json_t *machines);
int pooled_open_settled(struct pooled *vol, const struct context *ctx, const json_t *machines);
int pooled_read(struct pooled *vol, const struct context *ctx);
int check_same_volume(struct pooled *vol, const json_t *machines);
int check_exists(const struct pooled *vol);
int check_runs(struct pooled *vol);
int refuse_odd_size(const struct context *ctx, uint64_t size);
const json_t *copy_on(const struct pooled *vol, const struct machine *machine);
const json_t *export_on(const struct pooled *vol, const struct machine *machine);
bool is_async_on(const struct pooled *vol, const struct machine *machine);
const json_t *running_on(const struct pooled *vol, const struct machine *machine);
const json_t *node_on(const struct pooled *vol, const struct machine *machine);
const char *place_on(const struct pooled *vol, const struct machine *machine);
const char *why_unusable(const struct machine *machine);
int check_usable(const struct machine *machine);
int share_key(struct pooled *vol, const json_t *machines);
int check_fits(const struct pooled *vol, const struct machine *machine, uint64_t disk_size);
uint64_t disk_size_of(const struct pooled *vol, uint64_t size);
json_t *create_words(const struct pooled *vol, uint64_t disk_size, bool witness,
		     const json_t *machines);
int await_tags(struct pooled *vol);
int tag_copies(struct pooled *vol, const char *tag);
int note_departure(struct pooled *vol, const struct machine *machine);
int note_update(struct pooled *vol, const struct machine *machine);
int reach_departures(struct pooled *vol, const char *name);
int check_no_other_standby(struct pooled *vol);
int make_ready(struct pooled *vol);

/* pooled_create.c */
int make_uuid(struct pooled *vol);
int report_created(struct pooled *vol, json_t *standbys, bool empty);

/* second_site.c */
bool has_writer(const struct context *ctx, const json_t *copy);
int take_first_snapshot(struct pooled *vol, struct machine *machine);
void assess_async_copy(const struct context *ctx, json_t *pool, const json_t *copy,
		       const struct dstb_super *super);
const char *auto_snapshot_advice(const char *volume);

#endif /* DSTCTL_POOLED_H */
