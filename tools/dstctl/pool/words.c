// SPDX-License-Identifier: GPL-2.0
/*
 * Texts and lists of words, for command lines. A command needs few of them and ends soon, so they
 * are rarely freed. Commands that run for ever, such as "monitor", must not make them.
 */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "pool/words.h"

static json_t *all_kept;

/* Takes the reference to @json, which may be NULL, and returns it. */
json_t *kept(json_t *json)
{
	if (!all_kept)
		all_kept = json_array();
	return json_array_append_new(all_kept, json) ? NULL : json;
}

size_t kept_count(void)
{
	return json_array_size(all_kept);
}

/* For a loop that runs for hours: frees all that was made since kept_count() returned @count. */
void kept_release(size_t count)
{
	while (kept_count() > count)
		json_array_remove(all_kept, kept_count() - 1);
}

/* A command line with a missing word could do harm. So dstctl ends if there is no memory. */
const char *textf(const char *format, ...)
{
	const char *result = NULL;
	va_list args;
	char *text;

	va_start(args, format);
	if (vasprintf(&text, format, args) >= 0) {
		result = json_string_value(kept(json_string_nocheck(text)));
		free(text);
	}
	va_end(args);
	if (!result)
		exit(refuse("out of memory"));
	return result;
}

/* Returns a size as text for people. */
const char *sized(uint64_t bytes)
{
	char text[32];

	return textf("%s", size_text(bytes, text));
}

/* Returns an array of the words in @list, up to the first NULL. */
json_t *word_list(const char *const *list)
{
	json_t *array = kept(json_array());

	for (; *list; list++)
		if (json_array_append_new(array, json_string_nocheck(*list)))
			exit(refuse("out of memory"));
	return array;
}

/* Returns the parts of @text that are not empty. @text may be NULL. */
json_t *split(const char *text, const char *separators)
{
	json_t *array = kept(json_array());
	size_t len;

	while (text && *text) {
		len = strcspn(text, separators);
		if (len)
			json_array_append_new(array, json_stringn_nocheck(text, len));
		text += len ?: 1;
	}
	return array;
}

/* Returns NULL after the last word. */
const char *word_at(const json_t *array, size_t i)
{
	return json_string_value(json_array_get(array, i));
}

const char *join(const json_t *array, const char *separator)
{
	const char *text = "", *word;
	size_t i;

	for (i = 0; (word = word_at(array, i)); i++)
		text = textf("%s%s%s", text, i ? separator : "", word);
	return text;
}

bool has_word(const json_t *array, const char *word)
{
	const char *other;
	size_t i;

	for (i = 0; (other = word_at(array, i)) && strcmp(other, word); i++)
		;
	return other;
}

/* Returns the values of an option that can be repeated. */
json_t *option_words(const struct context *ctx, const char *name)
{
	json_t *array = kept(json_array());
	int i;

	for (i = 0; i < ctx->nopts; i++)
		if (!strcmp(ctx->opts[i].def->name, name))
			json_array_extend(array, WORDS(ctx->opts[i].value));
	return array;
}

/* Appends the given options to @command, except --json and those in the list @but. */
json_t *pass_options(const struct context *ctx, json_t *command, const char *but)
{
	const json_t *others = split(textf("json %s", but), " ");
	const struct given *opt;

	for (opt = ctx->opts; opt < ctx->opts + ctx->nopts; opt++)
		if (!has_word(others, opt->def->name))
			json_array_extend(command, WORDS(textf("--%s", opt->def->name),
							 opt->def->arg ? opt->value : NULL));
	return command;
}

/* Makes @new like @ctx, but with the arguments and options @words. Returns an exit status. */
int parse_words(struct context *new, const struct context *ctx, const json_t *words)
{
	char **argv = calloc(json_array_size(words) + 1, sizeof(*argv));
	int status, i;

	if (!argv)
		return refuse("out of memory");
	for (i = 0; word_at(words, (size_t)i); i++)
		argv[i] = (char *)word_at(words, (size_t)i);
	*new = (struct context){
		.dst = ctx->dst, .commands = ctx->commands, .command = ctx->command,
	};
	status = parse_args(new, i, argv);
	new->json = ctx->json;
	free(argv);
	return status;
}

const char *number_word(uint64_t number)
{
	return textf("%ju", (uintmax_t)number);
}
