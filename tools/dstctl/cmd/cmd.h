/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The commands. Each returns an exit status.
 */
#ifndef DSTCTL_CMD_H
#define DSTCTL_CMD_H

#include "show/json_gen.h"

#define MAX_CONNECTIONS	64	/* limit of an export for each session */

int policy_load(struct context *ctx);
int policy_list(struct context *ctx);
int policy_new(struct context *ctx);
int policy_test(struct context *ctx);
int policy_show(struct context *ctx);
int policy_unload(struct context *ctx);
int volume_create(struct context *ctx);
int volume_adopt(struct context *ctx);
int volume_assemble(struct context *ctx);
int volume_recover(struct context *ctx);
int volume_attach(struct context *ctx);
int volume_promote(struct context *ctx);
int volume_demote(struct context *ctx);
int resolve_on_standby(const struct context *ctx, uint32_t number, bool *done);
int volume_services(struct context *ctx);
int volume_set(struct context *ctx);
int volume_quiesce(struct context *ctx);
int volume_policy(struct context *ctx);
int volume_rebalance(struct context *ctx);
int volume_resize(struct context *ctx);
int volume_resume(struct context *ctx);
int volume_clear(struct context *ctx);
int volume_upgrade(struct context *ctx);
int volume_wait(struct context *ctx);
int volume_scrub(struct context *ctx);
int volume_list(struct context *ctx);
int volume_show(struct context *ctx);
int volume_stop(struct context *ctx);
int volume_save(struct context *ctx);
int volume_links(struct context *ctx);
int volume_map(struct context *ctx);
int node_show(struct context *ctx);
int node_suspend(struct context *ctx);
int node_resume(struct context *ctx);
int node_rejoin(struct context *ctx);
int node_replace(struct context *ctx);
int node_add(struct context *ctx);
int node_set(struct context *ctx);
int node_remove(struct context *ctx);
int node_resolve(struct context *ctx);
int node_probe(struct context *ctx);
int node_salvage(struct context *ctx);
int node_clone(struct context *ctx);
int node_wipe(struct context *ctx);
int export_add(struct context *ctx);
int export_set(struct context *ctx);
int export_probe(struct context *ctx);
int export_list(struct context *ctx);
int export_show(struct context *ctx);
int export_remove(struct context *ctx);
int export_suspend(struct context *ctx);
int export_resume(struct context *ctx);
int key_create(struct context *ctx);
int key_copy(struct context *ctx);
int key_replace(struct context *ctx);
int key_load(struct context *ctx);
int config_save(struct context *ctx);
int config_restore(struct context *ctx);
int show_status(struct context *ctx);
int show_metrics(struct context *ctx);
int run_monitor(struct context *ctx);
int show_top(struct context *ctx);
int show_tree(struct context *ctx);
int show_version(struct context *ctx);
int show_events(struct context *ctx);

/* all_exports.c */
json_t *all_exports(const struct context *ctx, const char *name, bool watch);
int find_served(const struct context *ctx, const char *name, json_t **export);
bool is_served_here(const struct context *ctx, const char *where);
int check_not_served_here(const struct context *ctx, const char *where);

/* copies.c */
json_t *exports_with_copies(const struct context *ctx, const char *name);
json_t *status_exports(const struct context *ctx, const char *volume);
void add_exported_volumes(json_t *volumes, const json_t *exports);
int check_last_copy(const struct context *ctx, const char *name);

/* key.c */
int load_keys(const struct context *ctx, json_t *loaded);
void load_allowed_keys(const struct context *ctx);
void add_keys_of_copies(struct context *ctx);
int check_tls_options(const struct context *ctx, bool in_use);

/* last_copy.c */
struct dstb_super;
int check_not_last_copy(const struct context *ctx, const char *path, struct dstb_super *super);

/* module.c */
#define MODULE_ENTRY	"module:dstblk"	/* its name among the volumes of the status */
bool module_is_loaded(void);
json_t *module_problems(void);
void print_pending_reboot(const struct context *ctx, FILE *out);

/* moves.c */
#define NO_NODE	(-1)
bool check_plan_options(const struct context *ctx);
void announce_fewer_copies(const struct context *ctx, const struct dst_plan *plan);
void print_layout(const struct context *ctx, const char *name, const struct dst_plan *plan);
int report_plan(const struct context *ctx, const char *name, const struct dst_plan *plan,
		int64_t node, json_t *result);

/* node_relocate.c */
int relocate_node(const struct context *ctx, const char *volume, uint32_t number, bool *relocated);
void relocate_hosts(const json_t *volumes);
bool is_own_disk(const struct context *ctx, const char *volume, uint32_t number, const char *path);

/* own_nodes.c */
bool is_original_node(const json_t *export, const char *volume);
int add_own_exports(const struct context *ctx, const char *volume, struct dst_volume_spec *spec,
		    size_t *found);
int check_not_exported(const struct context *ctx, const char *node);

/* policy.c */
int check_not_source(const char *what);
const char *policy_choices(const struct context *ctx, char buf[static MESSAGE_SIZE]);

/* pool_status.c */
json_t *pool_statuses(const struct context *ctx, json_t *volumes, const char *name);

/* samples.c */
json_t *sample_extents(const struct context *ctx, const json_t *volume, uint64_t most);

/* systemd.c */
bool systemd_runs(void);
json_t *services_of(const char *volume);
bool systemctl(const char *verb, json_t *units);
json_t *unit_properties(const char *unit);

/* volume_create.c */
int report_started(const struct context *ctx, const char *name);
int no_such_policy(const struct context *ctx, const char *policy);
bool volume_options(const struct context *ctx, struct dst_volume_opts *opts);
bool is_given(const struct context *ctx, const char *path);
int refuse_other_writer(const struct context *ctx);

typedef int start_fn(struct context *ctx, const char *name, const struct dst_volume_spec *spec);
int with_given_nodes(struct context *ctx, start_fn *start);

/* volume_raw.c */
int check_raw_is_no_node(const struct context *ctx, const char *name);

/* volume_shrink.c */
int check_contents_fit(const json_t *volume, uint64_t size);

/* volume_wait.c */
bool is_paused(const struct context *ctx, const char *name);
int wait_for_size(const struct context *ctx, uint64_t size);
int wait_until(const struct context *ctx, int64_t end, int (*check)(void *arg), void *arg);

/* report.c */
json_t *running_status(const struct context *ctx, const char *name);
json_t *full_status(const struct context *ctx, const char *name);
json_t *stopped_status(const char *name, const json_t *saved, const char *summary);
int await_change(struct dst_events *events, int ms);

static inline void warn_shared(const char *volume)
{
	warn("warning: %s is shared. If two machines mount ext4 or XFS on it, %s", volume,
	     "they destroy the file system");
}

#endif /* DSTCTL_CMD_H */
