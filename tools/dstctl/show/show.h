/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Output: text for people, and JSON for programs.
 */
#ifndef DSTCTL_SHOW_H
#define DSTCTL_SHOW_H

#include <jansson.h>

#include "cli/cli.h"

#define MESSAGE_SIZE	768	/* of a buffer for a message */
#define DEFAULT_WEIGHT	100	/* of a node */

enum health { HEALTHY, DEGRADED, DOWN };

struct table;

/* Where text goes. All zero: a pipe or a file. */
struct terminal {
	int columns;
	int lines;
	bool colour;
};

/* brief_text.c */
void print_brief_status(FILE *out, const json_t *volumes, const json_t *exports,
			const struct terminal *terminal);

/* links.c */
const char *link_state_name(uint32_t state);
void print_links(FILE *out, const json_t *links, bool incoming, int columns);
const char *encryption_setting(const json_t *export);

/* checksums.c */
const char *checksums_text(const json_t *volume, char buf[static MESSAGE_SIZE]);
void add_checksum_problems(json_t *volume);

/* copy_text.c */
enum copy_state { COPY_IN_SYNC, COPY_SYNCING, COPY_OUTDATED, COPY_WITNESS };

const char *copy_state_name(uint32_t state);
const char *primary_text(const json_t *export, char buf[static MESSAGE_SIZE]);
const char *export_state(const json_t *export);
void copy_cells(struct table *table, const json_t *export);
void print_copy_fields(const json_t *export);
void print_export_status(FILE *out, const json_t *export, int columns);

/* health.c */
/* A node that has answered nothing for so long does not work. */
#define SILENT_MS	10000
#define PACKET_LOSS	10	/* percent. A link that loses so many packets has a problem */

bool node_works(const json_t *node);
enum health health_of(const json_t *volume);
uint64_t data_nodes(const json_t *volume);
bool can_compare(const json_t *volume);
bool can_scrub(const json_t *volume);
int64_t working_copies(const json_t *volume);
uint64_t missing_copies(const json_t *volume);
const char *kind_of(const json_t *volume);
void assess_volume(json_t *volume);

/* json.c */
json_t *policy_json(const struct dst_policy_info *info);
json_t *volume_json(const struct dst_volume_info *info);
int append_node_json(const struct dst_node_info *info, void *arg);
int append_session_json(const struct dst_session_info *info, void *arg);

/* json_value.c */
int print_json(json_t *json);
const char *json_text(const json_t *json, const char *key);
uint64_t json_number(const json_t *json, const char *key);
bool json_flag(const json_t *json, const char *key);
bool json_is(const json_t *json, const char *key, const char *value);
json_t *json_node(const json_t *volume, uint64_t number);
json_t *json_find(const json_t *array, const char *key, const char *value);
json_t *number_json(uint64_t value);
json_t *strings_json(const char *const *strings, uint32_t nr);
json_t *text_json(const char *text);
json_t *lines_json(const char *text);
json_t *uuid_json(const uint8_t uuid[16]);

/* moves.c */
uint64_t count_extents(const json_t *volume);
const json_t *leaving_node(const json_t *volume);
bool is_moving(const json_t *volume);
const char *copying_text(const json_t *volume, char buf[static MESSAGE_SIZE]);
const char *why_no_progress(const json_t *volume, const json_t *node);
const char *room_text(const json_t *volume);
void add_move_problems(json_t *volume);

/* parity.c */
bool has_parity(const json_t *volume);
uint64_t holders_needed(const json_t *volume);
uint64_t full_copies(const json_t *volume);
uint64_t most_together(const json_t *volume);
uint64_t extent_data(const json_t *volume);
uint64_t node_share(const json_t *volume, uint64_t size);
const char *holders_word(const json_t *volume);
const char *redundancy_text(const json_t *volume, char buf[static 64]);
const char *space_text(const json_t *volume, char buf[static 64]);
const char *shard_name(const json_t *volume, uint32_t shard, char buf[static 32]);

/* snapshot_health.c */
void add_snapshot_problems(json_t *entry, const json_t *found);
void add_schedule_problem(json_t *volume, const json_t *job);
void add_damaged_snapshots(json_t *pool);

/* pool_health.c */
void assess_pool(json_t *pool);
void advise_for_pools(json_t *volume);

/* node_problems.c */
bool is_key_advice(uint32_t advice);
bool advise_key(json_t *problem, const char *where, uint32_t advice);
void add_node_problem(json_t *problems, const struct dst_volume_info *volume,
		      const struct dst_node_info *node);
bool is_pool_address(const char *where, const char *uuid);

/* problems.c */
__printf(3, 4) json_t *add_problem(json_t *problems, const char *code, const char *format, ...);
void add_advice(json_t *problem, const char *advice);
__printf(2, 3) void add_command(json_t *problem, const char *format, ...);
const char *wait_or_fail(const struct dst_volume_info *volume);
void advise_no_quorum(json_t *volume);
void advise_rescue(json_t *volume);
void advise_last_copies(json_t *volume);
void add_forwarded_failures(json_t *problems, const struct dst_volume_info *volume);
void add_volume_problems(json_t *problems, const struct dst_volume_info *volume);

/* roles.c */
const char *role_text(const json_t *volume, char buf[static MESSAGE_SIZE]);
const char *writers_text(const json_t *volume, char buf[static MESSAGE_SIZE]);
const char *services_text(const json_t *volume, char buf[static MESSAGE_SIZE]);
void add_primary_problems(json_t *volume);
void add_standby_problems(json_t *volume);

/* status_text.c */
const char *last_scrub_text(const json_t *volume, char buf[static MESSAGE_SIZE]);
void print_health(FILE *out, const json_t *volume, const struct terminal *terminal);
void print_problem(FILE *out, const json_t *problem, int columns);
void print_bars(FILE *out, const json_t *volume);
void print_status(FILE *out, const json_t *volume, const struct terminal *terminal);

/* placement.c */
void add_placement_problem(json_t *volume);
bool explain_colocated(const json_t *volume, char buf[static MESSAGE_SIZE]);
bool explain_spare(const json_t *volume, char buf[static MESSAGE_SIZE]);
void print_machine_advice(const json_t *volume, bool has_full_size);

/* survival.c */
#define for_each_node(volume, i, node) \
	json_array_foreach(json_object_get(volume, "nodes"), i, node)

bool is_first_of(const json_t *volume, const json_t *node, const char *domain);
const char *host_text(const char *address, char buf[static MESSAGE_SIZE]);
uint64_t count_machines(const json_t *volume, bool witnesses);
void add_survival(json_t *volume, int64_t disks, bool sure);
json_t *survival_text(const json_t *volume, const char *more);

/* table.c */
struct table *table_new(const char *first, ...);
__printf(2, 3) void table_cell(struct table *table, const char *format, ...);
void table_print(struct table *table);
__printf(2, 3) void print_field(const char *key, const char *format, ...);
int print_list(const struct context *ctx, int err, json_t *array, struct table *table);
struct table *node_table(void);
int node_row(const struct dst_node_info *info, void *arg);

/* terminal.c */
struct terminal standard_terminal(void);
void print_wrapped(FILE *out, const char *text, int columns);
void draw_screen(const struct terminal *terminal, const char *text);

/* top_text.c */
void print_top_table(FILE *out, const json_t *rows, int columns);
void print_top_lines(FILE *out, const json_t *rows, const char *time, bool head);
void print_top_histograms(FILE *out, const json_t *rows, bool nodes);

/* trial_text.c */
void print_trial(const json_t *report);

/* units.c */
uint64_t sub_sat(uint64_t total, uint64_t left);
uint64_t round_up(uint64_t number, uint64_t unit);
const char *shell_quote(const char *word);
const char *size_text(uint64_t bytes, char buf[static 32]);
uint64_t size_as_meant(const char *typed, uint64_t size, uint64_t current);
const char *uuid_text(const uint8_t uuid[16], char buf[static 37]);
const char *duration_text(uint64_t ms, char buf[static 32]);
const char *rate_text(uint64_t bytes, char buf[static 32]);
unsigned int percent(uint64_t done, uint64_t total);
const char *progress_text(uint64_t done, uint64_t total, uint64_t rate, char buf[static 64]);
const char *bar_text(uint64_t done, uint64_t total, uint64_t rate, char buf[static 96]);

#endif /* DSTCTL_SHOW_H */
