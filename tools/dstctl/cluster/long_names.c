// SPDX-License-Identifier: GPL-2.0
#include <string.h>

#include "cluster/long_names.h"

#define PREFIX_OF_LONG	"long:"
#define LONG_NAME_MAX	127
#define LONG_NAME_TAG	"long_name"

/* Has the long names of the command line, by their short ones. */
static json_t *given;

/* Stored volumes have these names, so the rule must never change. */
static const char *short_name(const char *name)
{
	if (strlen(name) <= DST_VOLUME_NAME_MAX && !dstb_name_is_of_partition(name))
		return name;
	return textf("%.*s.%08x", DST_VOLUME_NAME_MAX - 9, name, crc32c(0, name, strlen(name)));
}

/* Returns VOL or VOL@SNAP with a short name, or NULL after an error. */
static const char *shorten(const struct context *ctx, const char *word)
{
	const char *name, *rest;

	if (strncmp(word, PREFIX_OF_LONG, strlen(PREFIX_OF_LONG)))
		return word;
	word += strlen(PREFIX_OF_LONG);
	rest = strchrnul(word, '@');
	name = textf("%.*s", (int)(rest - word), word);
	if (strchr("-._", *name) || !dstb_name_len(name, LONG_NAME_MAX + 1)) {
		usage_error(ctx,
			    "'%s' is not a long name. Use up to %d letters and digits, with '_', '.' or '-' inside",
			    name, LONG_NAME_MAX);
		return NULL;
	}
	given = given ?: json_object();
	if (short_name(name) != name)
		json_object_set_new(given, short_name(name), json_string(name));
	return textf("%s%s", short_name(name), rest);
}

/* Replaces each long:NAME that stands for a volume in the command line. Returns an exit status. */
int take_long_names(struct context *ctx)
{
	const json_t *kinds = split(ctx->command->args, " []");
	bool is_of_volumes = !strcmp(ctx->command->object, "volume");
	const char *kind;
	int i;

	for (i = 0; i < ctx->nargs && (kind = word_at(kinds, (size_t)i)); i++) {
		if (strncmp(kind, "VOL", 3) && (!is_of_volumes || strcmp(kind, "NEW")))
			continue;
		ctx->args[i] = (char *)shorten(ctx, ctx->args[i]);
		if (!ctx->args[i])
			return EXIT_USAGE;
	}
	for (i = 0; is_of_volumes && i < ctx->nopts; i++) {
		if (strcmp(ctx->opts[i].def->name, "name"))
			continue;
		ctx->opts[i].value = shorten(ctx, ctx->opts[i].value);
		if (!ctx->opts[i].value)
			return EXIT_USAGE;
	}
	return 0;
}

/* Returns the long name by which the command line has named a volume, or NULL. */
const char *given_long_name(const char *volume)
{
	return json_string_value(json_object_get(given, volume));
}

/* Returns the long name of the volume of a copy, or NULL. A rename may have outdated the tag. */
const char *long_name_of(const json_t *copy)
{
	const char *name = json_text(copy, LONG_NAME_TAG);

	return *name && json_is(copy, "volume", short_name(name)) ? name : NULL;
}

/* Returns KEY=VALUE for a copy. */
const char *long_name_tag(const char *name)
{
	return textf(LONG_NAME_TAG "=%s", name);
}
