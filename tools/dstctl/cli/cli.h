/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The command line. One table of commands (commands.c) drives dispatch, usage, completion and the
 * man page.
 */
#ifndef DSTCTL_CLI_H
#define DSTCTL_CLI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

#include "common/text_file.h"
#include "dst/dst.h"

#define CONFIG_FOLDER	"/etc/dst"
#define CONFIG_FILE	CONFIG_FOLDER "/config.json"
#define LOCK_FOLDER	"/run/dst-pool"

#define EXIT_REFUSED	1
#define EXIT_USAGE	2
#define EXIT_DEGRADED	3	/* only "dstctl status" has these two */
#define EXIT_DOWN	4

/**
 * struct option_def - an option of a command
 * @name:	without dashes; NULL ends a list
 * @arg:	name of its value, or NULL for a flag
 * @help:	short description
 * @repeat:	may be given more than once
 * @needed:	must be given
 * @own_check:	if a needed option is missing, the command itself reports that
 */
struct option_def {
	const char *name;
	const char *arg;
	const char *help;
	bool repeat;
	bool needed;
	bool own_check;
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
 * @commands:	the table of all commands
 * @command:	the command
 * @json:	print JSON
 * @nargs:	number of arguments
 * @args:	the arguments
 * @nopts:	number of options
 * @opts:	the options, in order
 */
struct context {
	struct dst_handle *dst;
	const struct command *commands;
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

/* args.c */
const char *option(const struct context *ctx, const char *name);
bool option_number(const struct context *ctx, const char *name, uint64_t min, uint64_t max,
		   uint64_t *value);
bool take_switch(const struct context *ctx, const char *name, const char *on, const char *off,
		 uint8_t *value);
bool option_size(const struct context *ctx, const char *name, uint64_t *bytes);
bool option_bytes(const struct context *ctx, const char *name, bool is_rate, uint64_t *bytes);
#define MAX_WEIGHT	1000000
bool take_node_options(const struct context *ctx, char *node, uint32_t *weight, uint32_t *zone);
bool parse_param(const struct context *ctx, const char *text,
		 char name[static DST_PARAM_NAME_MAX + 2], uint64_t *value);
const char **option_values(const struct context *ctx, const char *name, uint32_t *nr);
bool parse_uuid(const char *text, uint8_t uuid[16]);
bool parse_number(const char *text, uint64_t *value);
int parse_args(struct context *ctx, int argc, char **argv);

/**
 * struct child - a function that runs in a child process
 * @pid:	the process; 0 when it has ended
 * @status:	its exit status when it has ended; -1 if it has none
 * @output:	what it wrote to stdout and stderr
 * @len:	length of @output
 */
struct child {
	pid_t pid;
	int status;
	char *output;
	size_t len;
};

/* child.c */
void children_thin_out(void);
int child_start(struct child *child, int (*fn)(void *arg), void *arg);
void children_wait(int timeout_ms);
void child_free(struct child *child);

/* clock.c */
int64_t now_ms(void);

/* error.c */
void print_errors_as_json(void);
void mute_errors(bool mute);
const char *last_error(void);
void print_error(const char *code, const char *text);
__printf(2, 3) int usage_error(const struct context *ctx, const char *format, ...);
__printf(1, 2) int refuse(const char *format, ...);
__printf(2, 3) int refuse_with(int err, const char *format, ...);
__printf(1, 2) void warn(const char *format, ...);
const char *error_text(const struct context *ctx);
int refused(const struct context *ctx);

/* help.c */
void print_usage(const struct command *commands, const char *object);
void print_help(const struct command *command);
int dump_table(const struct command *commands, const char *what);
int show_help(struct context *ctx);

/* keyboard.c */
int keyboard_wait(int ms);
void keyboard_release(void);

/* lock.c */
int lock_path(const char *path, bool wait);
int lock_file(const char *name, bool wait);

/* lookup.c */
extern const struct option_def common_options[];
void command_words(const struct command *command, char *buf, size_t size);
const struct command *find_command(const struct command *commands, const char *object,
				   const char *verb);
bool is_object(const struct command *commands, const char *word);

/* suggest.c */
/* Returns the command to suggest for unknown words, or NULL. */
const struct command *guess_command(const struct command *commands, const char *first,
				    const char *second);
/* Returns the option to suggest for an unknown name, or NULL. */
const char *guess_option(const struct option_def *list, const char *name);

/* system_uuid.c */
bool config_is_foreign(void);
int check_system_uuid(void);
int claim_config(void);

#endif /* DSTCTL_CLI_H */
