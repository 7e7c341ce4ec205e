/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The commands for pools, and for volumes in pools. Each int is an exit status.
 */
#ifndef DSTCTL_POOLED_H
#define DSTCTL_POOLED_H

#include "cluster/converge.h"
#include "cmd/config/config.h"
#include "pool/snapshot.h"

#define MAX_COPIES	16

int pool_create(struct context *ctx);
int pool_add(struct context *ctx);
int pool_replace(struct context *ctx);
int pool_remove(struct context *ctx);
int pool_list(struct context *ctx);
int pool_show(struct context *ctx);
int copy_create(struct context *ctx);
int copy_show_size(struct context *ctx);
int copy_grow(struct context *ctx);
int copy_shrink(struct context *ctx);
int copy_move(struct context *ctx);
int copy_rename(struct context *ctx);
int copy_start(struct context *ctx);
int copy_set(struct context *ctx);
int copy_remove(struct context *ctx);
int copy_snapshot(struct context *ctx);
int copy_accept(struct context *ctx);
int copy_open(struct context *ctx);
int copy_close(struct context *ctx);
int copy_diff(struct context *ctx);
int copy_space(struct context *ctx);
int copy_describe(struct context *ctx);
int copy_expect(struct context *ctx);
int copy_fill(struct context *ctx);
int copy_adopt(struct context *ctx);
int copy_abandon(struct context *ctx);
int pooled_create(struct context *ctx);
int pooled_resize(struct context *ctx);
void make_room_for_checksums(const struct context *ctx);
int pooled_replace(struct context *ctx);
int pooled_remove(struct context *ctx);
int pooled_rename(const struct context *ctx);
int machine_list(struct context *ctx);
int machine_sync(struct context *ctx);
int machine_rename(struct context *ctx);
int machine_forget(struct context *ctx);
int machine_add(struct context *ctx);
int machine_set(struct context *ctx);
int cluster_set(struct context *ctx);
int cluster_rebalance(struct context *ctx);
int volume_set_healing(const struct context *ctx);
int machine_evacuate(struct context *ctx);
int volume_failback(struct context *ctx);
int volume_delete(struct context *ctx);
int snapshot_auto(struct context *ctx);

/* copy.c */
int choose_key(const struct context *ctx, const struct pool *pool, const char *name, json_t *tags);
int open_for_copy(const char *word, const json_t *tags, struct pool *pool);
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

/* pool_export.c */
json_t *export_of_copy(const struct pool *pool, const char *copy, const char *key);

/* pool_access.c */
int take_pool_access(const struct context *ctx, struct pool *pool, uint8_t cleartext);
int update_pool_exports(const struct context *ctx, const struct pool *pool);
int provide_pool_keys(const struct context *ctx, const struct pool *pool);

/* pool_boot.c */
int restore_pool(const char *path, json_t *config);
int export_pool(const struct context *ctx, struct pool *pool);

/* shares.c */
int make_room_without(struct pooled *vol, const json_t *node);
void make_room_for_change(const struct context *ctx);

/* pool_choice.c */
void share_access(json_t *config, const json_t *source);
int pool_save(const struct pool *pool);
struct pool *pool_of_arguments(const struct context *ctx, struct pools *pools);
struct pool *choose_pool(const struct context *ctx, struct pools *pools);
int lock_chosen_pool(const struct context *ctx, struct pool *pool);
int forget_pool(struct pools *pools, const struct pool *pool);

/* copy_move.c */
int end_interrupted_move(const struct context *ctx, bool only_names);

/* pooled_class.c */
int volume_set_class(const struct context *ctx);

/* pool_status.c */
bool lacks_services(const json_t *copy);
json_t *pool_statuses_with_copies(const struct context *ctx, json_t *volumes, const char *name);

/* forward.c */
bool goes_to_pools(const struct context *ctx);
bool needs_other_machine(const struct context *ctx);
int forward_to_primary(struct context *ctx);

/* machine.c */
bool catch_up_at_boot(void);
int announce_address(struct pool *pool);

/* elsewhere.c */
bool knows_machines(void);
const json_t *status_elsewhere(const struct context *ctx);
int show_elsewhere(const struct context *ctx);
json_t *addresses_of(struct pooled *vol);
int find_addresses(const struct context *ctx, json_t *addresses);
const char *host_name_of(const char *name);

/* placed.c */
int give_guest_failover(struct context *ctx);
int placed_create(struct context *ctx);
const json_t *earlier_machines(struct survey *survey, const char *volume);
json_t *chosen_names(struct survey *survey, const struct placement *p);

/* pooled_create.c */
int take_param(const struct context *ctx, const char *wanted, uint64_t *found);
int take_shard_params(const struct context *ctx, uint64_t *data, uint64_t *parity);
int check_shard_counts(const struct context *ctx, uint64_t data, uint64_t parity);
uint64_t limit_for_pools(uint64_t size, uint64_t largest_pool);
int make_uuid(struct pooled *vol);
int report_created(struct pooled *vol, json_t *standbys, bool empty);

/* second_site.c */
bool has_writer(const struct context *ctx, const json_t *copy);
void assess_async_copy(const struct context *ctx, json_t *pool, const json_t *copy,
		       const struct dstb_super *super);
const char *auto_snapshot_advice(const char *volume);

#endif /* DSTCTL_POOLED_H */
