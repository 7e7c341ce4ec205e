/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Declarations that the files of dstctl share. One table of commands (commands.c) drives dispatch,
 * usage, completion and the man page.
 */
#ifndef DSTCTL_H
#define DSTCTL_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "dst/dst.h"

#define EXIT_REFUSED	1
#define EXIT_USAGE	2

#define MAX_CONNECTIONS	8	/* limit of an export for each session */

/**
 * struct option_def - an option of a command
 * @name:	without dashes; NULL ends a list
 * @arg:	name of its value, or NULL for a flag
 * @help:	short description
 * @repeat:	may be given more than once
 * @needed:	must be given
 */
struct option_def {
	const char *name;
	const char *arg;
	const char *help;
	bool repeat;
	bool needed;
};

struct context;

/**
 * struct command - a command
 * @object:	first word
 * @verb:	second word, or NULL
 * @args:	names of the arguments: "VOL NODE...", "[VOL]", or ""
 * @min:	minimum number of arguments
 * @max:	maximum number of arguments; -1: no limit
 * @summary:	what the command does, in one line
 * @options:	its options, besides --json and --help
 * @run:	runs the command; returns the exit status
 */
struct command {
	const char *object;
	const char *verb;
	const char *args;
	int min;
	int max;
	const char *summary;
	const struct option_def *options;
	int (*run)(struct context *ctx);
};

/**
 * struct context - the command line
 * @dst:	handle of the library
 * @command:	the command
 * @json:	print JSON
 * @nargs:	number of arguments
 * @args:	the arguments
 * @nopts:	number of options
 * @opts:	the options, in order
 */
struct context {
	struct dst_handle *dst;
	const struct command *command;
	bool json;
	int nargs;
	char **args;
	int nopts;
	struct given {
		const struct option_def *def;
		const char *value;
	} *opts;
};

/* commands.c */
extern const struct command commands[];
extern const struct option_def common_options[];

/* args.c */
const char *option(const struct context *ctx, const char *name);
bool option_number(const struct context *ctx, const char *name, uint64_t min, uint64_t max,
		   uint64_t *value);
bool parse_number(const char *text, uint64_t *value);
const struct command *find_command(const char *object, const char *verb);
bool is_object(const char *word);
int parse_args(struct context *ctx, int argc, char **argv);
__printf(2, 3) int usage_error(const struct context *ctx, const char *format, ...);
__printf(1, 2) int refuse(const char *format, ...);
__printf(1, 2) void warn(const char *format, ...);
int refused(const struct context *ctx);

/* guess.c */
/* Returns a verb with the same meaning, or NULL. */
const char *same_verb(const char *verb);
/* Returns the command to suggest for unknown words, or NULL. */
const struct command *guess_command(const char *first, const char *second);
/* Returns the option to suggest for an unknown name, or NULL. */
const char *guess_option(const struct option_def *list, const char *name);

/* help.c */
void command_words(const struct command *command, char *buf, size_t size);
void print_usage(const char *object);
void print_help(const struct command *command);
int dump_table(const char *what);

/* output.c */
struct table;
const char *size_text(uint64_t bytes, char buf[static 32]);
const char *uuid_text(const uint8_t uuid[16], char buf[static 37]);
struct table *table_new(const char *first, ...);
__printf(2, 3) void table_cell(struct table *table, const char *format, ...);
void table_print(struct table *table);
__printf(2, 3) void line(const char *key, const char *format, ...);
int print_json(json_t *json);
int print_list(const struct context *ctx, int err, json_t *array, struct table *table);
const char *json_text(const json_t *json, const char *key);
json_t *strings_json(const char *const *strings, uint32_t nr);
json_t *policy_json(const struct dst_policy_info *info);
json_t *volume_json(const struct dst_volume_info *info);
json_t *node_json(const struct dst_node_info *info);
json_t *export_json(const struct dst_export_info *info);
json_t *session_json(const struct dst_session_info *info);
json_t *event_json(const struct dst_event_info *info);
int append_node_json(const struct dst_node_info *info, void *arg);
int append_session_json(const struct dst_session_info *info, void *arg);

/* sentence.c */
#define SENTENCE 640	/* size of a buffer for a message */
const char *duration_text(uint64_t ms, char buf[static 32]);
const char *rate_text(uint64_t bytes, char buf[static 32]);
unsigned int percent(uint64_t done, uint64_t total);
uint64_t node_synced(const struct dst_node_info *node);
const char *progress_text(uint64_t done, uint64_t total, uint64_t rate, char buf[static 64]);
const char *node_problem(const struct dst_volume_info *volume, const struct dst_node_info *node,
			 char buf[static SENTENCE]);
const char *state_problem(const struct dst_volume_info *volume, char buf[static SENTENCE]);
const char *vote_problem(const struct dst_volume_info *volume, char buf[static SENTENCE]);
const char *scrub_text(const struct dst_volume_info *volume, char buf[static SENTENCE]);

/* functions that the files of commands share */
json_t *status_json(const struct context *ctx, const char *name);
int load_keys(json_t *loaded);
int64_t now_ms(void);
struct table *node_table(void);
int node_row(const struct dst_node_info *info, void *arg);

/* links.c */
#define LINK_FOLDER "/dev/dst/"
bool udev_runs(void);
char *volume_link(const char *device);
int update_links(void);
int wait_for_link(const char *name);

/* the commands, one file for each object */
int policy_load(struct context *ctx);
int policy_list(struct context *ctx);
int policy_show(struct context *ctx);
int policy_unload(struct context *ctx);
int volume_create(struct context *ctx);
int volume_assemble(struct context *ctx);
int volume_suspend(struct context *ctx);
int volume_resize(struct context *ctx);
int volume_resume(struct context *ctx);
int volume_wait(struct context *ctx);
int volume_scrub(struct context *ctx);
int volume_list(struct context *ctx);
int volume_show(struct context *ctx);
int volume_stop(struct context *ctx);
int volume_links(struct context *ctx);
int volume_map(struct context *ctx);
int node_show(struct context *ctx);
int node_suspend(struct context *ctx);
int node_resume(struct context *ctx);
int node_replace(struct context *ctx);
int node_add(struct context *ctx);
int node_remove(struct context *ctx);
int node_resolve(struct context *ctx);
int node_probe(struct context *ctx);
int node_wipe(struct context *ctx);
int export_add(struct context *ctx);
int export_list(struct context *ctx);
int export_show(struct context *ctx);
int export_remove(struct context *ctx);
int export_suspend(struct context *ctx);
int export_resume(struct context *ctx);
int key_create(struct context *ctx);
int key_load(struct context *ctx);
int save(struct context *ctx);
int restore(struct context *ctx);
int status(struct context *ctx);
int tree(struct context *ctx);
int events(struct context *ctx);
int help(struct context *ctx);

#endif /* DSTCTL_H */
