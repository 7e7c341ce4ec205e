// SPDX-License-Identifier: GPL-2.0
/*
 * Parses the command line. Unknown words are refused.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "size.h"

/* Returns the value of an option, "" for a flag, or NULL if it was not given. */
const char *option(const struct context *ctx, const char *name)
{
	int i;

	for (i = 0; i < ctx->nopts; i++)
		if (!strcmp(ctx->opts[i].def->name, name))
			return ctx->opts[i].value;
	return NULL;
}

/* Returns the values of a repeated option, and sets @nr. The caller frees the array. */
const char **option_values(const struct context *ctx, const char *name, uint32_t *nr)
{
	const char **values = calloc((size_t)ctx->nopts + 1, sizeof(*values));
	int i;

	for (i = 0, *nr = 0; values && i < ctx->nopts; i++)
		if (!strcmp(ctx->opts[i].def->name, name))
			values[(*nr)++] = ctx->opts[i].value;
	return values;
}

bool parse_uuid(const char *text, uint8_t uuid[16])
{
	int digits = 0, value;

	for (; *text; text++) {
		if (*text == '-')
			continue;
		if (!isxdigit((unsigned char)*text) || digits == 32)
			return false;
		value = isdigit((unsigned char)*text) ? *text - '0' :
							tolower((unsigned char)*text) - 'a' + 10;
		if (digits % 2)
			uuid[digits / 2] |= (uint8_t)value;
		else
			uuid[digits / 2] = (uint8_t)(value << 4);
		digits++;
	}
	return digits == 32;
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
	usage_error(ctx, "--%s: '%s' is not a %s from %ju to %ju", name, text,
		    strpbrk(text, ".,") ? "whole number" : "number", (uintmax_t)min,
		    (uintmax_t)max);
	return false;
}

static bool refuse_size(const struct context *ctx, const char *name, const char *why)
{
	usage_error(ctx, "--%s: '%s' is not a size: %s", name, option(ctx, name), why);
	return false;
}

/* Like option_number(), for a size that is not 0. A fraction is rounded up to whole blocks. */
bool option_size(const struct context *ctx, const char *name, uint64_t *bytes)
{
	struct dsti_size size = { .bytes = *bytes };
	const char *text = option(ctx, name);
	const char *why = text ? dsti_size_parse_blocks(text, &size) : NULL;

	if (why)
		return refuse_size(ctx, name, why);
	*bytes = size.bytes;
	return true;
}

/* Like option_size(), but does not round to blocks. With @is_rate, the size may end with "/s". */
bool option_bytes(const struct context *ctx, const char *name, bool is_rate, uint64_t *bytes)
{
	const char *given = option(ctx, name), *why;
	struct dsti_size size;
	char *text;

	if (!given)
		return true;
	text = strdupa(given);
	if (is_rate && !strcmp(strchrnul(text, '/'), "/s"))
		*strchrnul(text, '/') = '\0';
	why = dsti_size_parse(text, &size) ?: size.bytes ? NULL : "it must be more than 0";
	if (why)
		return refuse_size(ctx, name, why);
	*bytes = size.bytes;
	return true;
}

/*
 * Cuts ",weight=N" and ",zone=N" off the end of a node. Other commas belong to its path. Prints an
 * error and returns false if an option is not valid.
 */
bool take_node_options(const struct context *ctx, char *node, uint32_t *weight, uint32_t *zone)
{
	uint64_t value, min, max;
	char *comma;

	while ((comma = strrchr(node, ','))) {
		bool is_zone = !strncmp(comma, ",zone=", strlen(",zone="));

		if (!is_zone && strncmp(comma, ",weight=", strlen(",weight=")))
			break;
		min = is_zone ? 0 : 1;
		max = is_zone ? UINT32_MAX : MAX_WEIGHT;
		if (!parse_number(strchr(comma, '=') + 1, &value) || value < min || value > max) {
			usage_error(ctx, "node '%s': the %s is not a number from %ju to %ju", node,
				    is_zone ? "zone" : "weight", (uintmax_t)min, (uintmax_t)max);
			return false;
		}
		*(is_zone ? zone : weight) = (uint32_t)value;
		*comma = '\0';
	}
	/* The options of an address follow a '?', and a path with these characters must exist. */
	if (comma && strchr(comma, '=') && !strchr(node, '?') && access(node, F_OK)) {
		usage_error(ctx, "node '%s': '%s' is not zone=N or weight=N", node, comma + 1);
		return false;
	}
	return true;
}

/* Splits KEY=VALUE. A long key is cut to one character too many, so the library refuses it. */
bool parse_param(const struct context *ctx, const char *text,
		 char name[static DST_PARAM_NAME_MAX + 2], uint64_t *value)
{
	const char *equals = strchr(text, '='), *why;
	struct dsti_size size;

	if (!equals || equals == text) {
		usage_error(ctx, "--param: '%s' is not KEY=VALUE", text);
		return false;
	}
	why = dsti_size_parse(equals + 1, &size);
	if (why) {
		usage_error(ctx, "--param: '%s' is not a number: %s", equals + 1, why);
		return false;
	}
	*value = size.bytes;
	snprintf(name, DST_PARAM_NAME_MAX + 2, "%.*s", (int)(equals - text), text);
	return true;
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

/* Reads an option as an enum dst_switch. Returns false after an error. */
bool take_switch(const struct context *ctx, const char *name, const char *on, const char *off,
		 uint8_t *value)
{
	const char *word = option(ctx, name);

	if (word && strcmp(word, on) && strcmp(word, off)) {
		usage_error(ctx, "--%s: '%s' is neither '%s' nor '%s'", name, word, on, off);
		return false;
	}
	if (word)
		*value = strcmp(word, on) ? DST_OFF : DST_ON;
	return true;
}
