/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Output: text for people, and JSON for programs.
 */
#ifndef DSTCTL_SHOW_H
#define DSTCTL_SHOW_H

#include <jansson.h>

#include "cli/cli.h"

struct table;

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
json_t *number_json(uint64_t value);
json_t *strings_json(const char *const *strings, uint32_t nr);
json_t *text_json(const char *text);
json_t *uuid_json(const uint8_t uuid[16]);

/* problems.c */
#define MESSAGE_SIZE 640	/* size of a buffer for a message */
uint64_t node_synced(const struct dst_node_info *node);
const char *node_problem(const struct dst_volume_info *volume, const struct dst_node_info *node,
			 char buf[static MESSAGE_SIZE]);
const char *state_problem(const struct dst_volume_info *volume, char buf[static MESSAGE_SIZE]);
const char *vote_problem(const struct dst_volume_info *volume, char buf[static MESSAGE_SIZE]);
const char *scrub_text(const struct dst_volume_info *volume, char buf[static MESSAGE_SIZE]);

/* table.c */
struct table *table_new(const char *first, ...);
__printf(2, 3) void table_cell(struct table *table, const char *format, ...);
void table_print(struct table *table);
__printf(2, 3) void print_field(const char *key, const char *format, ...);
int print_list(const struct context *ctx, int err, json_t *array, struct table *table);
struct table *node_table(void);
int node_row(const struct dst_node_info *info, void *arg);

/* units.c */
const char *size_text(uint64_t bytes, char buf[static 32]);
const char *uuid_text(const uint8_t uuid[16], char buf[static 37]);
const char *duration_text(uint64_t ms, char buf[static 32]);
const char *rate_text(uint64_t bytes, char buf[static 32]);
unsigned int percent(uint64_t done, uint64_t total);
const char *progress_text(uint64_t done, uint64_t total, uint64_t rate, char buf[static 64]);

#endif /* DSTCTL_SHOW_H */
