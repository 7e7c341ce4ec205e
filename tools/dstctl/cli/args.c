// SPDX-License-Identifier: GPL-2.0
/*
 * Parses the command line. Unknown words are refused.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"

/* Returns the value of an option, "" for a flag, or NULL if it was not given. */
const char *option(const struct context *ctx, const char *name)
{
	int i;

	for (i = 0; i < ctx->nopts; i++)
		if (!strcmp(ctx->opts[i].def->name, name))
			return ctx->opts[i].value;
	return NULL;
}

bool parse_number(const char *text, uint64_t *value)
{
	char *end;

	if (!isdigit((unsigned char)*text))
		return false;
	errno = 0;
	*value = strtoull(text, &end, 10);
	return !errno && !*end;
}

/*
 * Gets the number of an option. @value stays unchanged if the option was not given. Prints an error
 * and returns false if the number is not valid.
 */
bool option_number(const struct context *ctx, const char *name, uint64_t min, uint64_t max,
		   uint64_t *value)
{
	const char *text = option(ctx, name);

	if (!text)
		return true;
	if (parse_number(text, value) && *value >= min && *value <= max)
		return true;
	usage_error(ctx, "--%s: '%s' is not a number from %ju to %ju", name, text, (uintmax_t)min,
		    (uintmax_t)max);
	return false;
}

static int no_option(const struct context *ctx, const char *word)
{
	const char *guess = guess_option(ctx->command->options, word + strspn(word, "-"));

	if (!guess)
		return usage_error(ctx, "there is no option '%s'", word);
	return usage_error(ctx, "there is no option '%s'. Did you mean '--%s'?", word, guess);
}

static const struct option_def *find_option(const struct option_def *list, const char *name,
					    size_t len)
{
	for (; list->name; list++)
		if (strlen(list->name) == len && !strncmp(list->name, name, len))
			return list;
	return NULL;
}

/* Parses one option. @next is the next word, or NULL. Returns the number of words used, or -1. */
static int take_option(struct context *ctx, const char *given, const char *next)
{
	/* -h is the only short option of a command. */
	const char *word = strcmp(given, "-h") ? given : "--help";
	const char *name = word + 2, *value = strchr(name, '=');
	size_t len = value ? (size_t)(value - name) : strlen(name);
	const struct option_def *def = find_option(ctx->command->options, name, len);
	int used = 1;

	if (!def)
		def = find_option(common_options, name, len);
	if (strncmp(word, "--", 2) || !def) {
		no_option(ctx, word);
		return -1;
	}
	if (!def->repeat && option(ctx, def->name)) {
		usage_error(ctx, "option --%s is given twice", def->name);
		return -1;
	}
	if (value && !def->arg) {
		usage_error(ctx, "option --%s takes no value", def->name);
		return -1;
	}
	if (value) {
		value++;
	} else if (def->arg) {
		value = next;
		used = 2;
	} else {
		value = "";
	}
	if (!value || (def->arg && !*value)) {
		usage_error(ctx, "option --%s takes a value: %s", def->name, def->arg);
		return -1;
	}
	ctx->opts[ctx->nopts].def = def;
	ctx->opts[ctx->nopts++].value = value;
	return used;
}

static int missing_argument(const struct context *ctx)
{
	char copy[64], *word, *save = NULL;
	int i;

	snprintf(copy, sizeof(copy), "%s", ctx->command->args);
	word = strtok_r(copy, " .", &save);
	for (i = 0; i < ctx->nargs; i++)
		word = strtok_r(NULL, " .", &save);
	return usage_error(ctx, "missing argument %s", word);
}

/* Parses the words after the command. Returns 0 or an exit status. */
int parse_args(struct context *ctx, int argc, char **argv)
{
	const struct option_def *def;
	bool words_only = false;
	int i = 0, used;

	for (used = 0; used < argc; used++)
		if (!strcmp(argv[used], "--json"))
			print_errors_as_json();

	ctx->args = calloc((size_t)argc + 1, sizeof(*ctx->args));
	ctx->opts = calloc((size_t)argc + 1, sizeof(*ctx->opts));
	if (!ctx->args || !ctx->opts)
		return refuse("out of memory");
	while (i < argc) {
		if (words_only || argv[i][0] != '-' || !argv[i][1]) {
			ctx->args[ctx->nargs++] = argv[i++];
		} else if (!strcmp(argv[i], "--")) {
			words_only = true;
			i++;
		} else {
			used = take_option(ctx, argv[i], i + 1 < argc ? argv[i + 1] : NULL);
			if (used < 0)
				return EXIT_USAGE;
			i += used;
		}
	}
	if (option(ctx, "help"))
		return 0;
	if (ctx->nargs < ctx->command->min)
		return missing_argument(ctx);
	if (ctx->command->max >= 0 && ctx->nargs > ctx->command->max)
		return usage_error(ctx, "unexpected argument '%s'", ctx->args[ctx->command->max]);
	for (def = ctx->command->options; def->name; def++)
		if (def->needed && !def->own_check && !option(ctx, def->name))
			return usage_error(ctx, "missing option --%s%s%s: %s", def->name,
					   def->arg ? " " : "", def->arg ? def->arg : "",
					   def->help);
	ctx->json = option(ctx, "json");
	return 0;
}
