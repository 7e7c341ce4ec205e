// SPDX-License-Identifier: GPL-2.0
/*
 * Prints errors and warnings, as text or as JSON.
 */
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "common/advice.h"
#include "common/text.h"

static bool json_errors, muted;
static char last[1024];

void print_errors_as_json(void)
{
	json_errors = true;
}

/* For an attempt whose failure is not the error of the command. */
void mute_errors(bool mute)
{
	muted = mute;
}

/* Returns the last error that was printed, for a status that must tell it later. */
const char *last_error(void)
{
	return last;
}

/* @code stays the same in later versions. The text may change. */
void print_error(const char *code, const char *text)
{
	json_t *json = json_pack("{s:o, s:s}", "error", clean_string(text, ""), "code", code);
	char *line = json_errors ? json_dumps(json, JSON_COMPACT) : NULL;

	if (strcmp(code, "warning"))
		snprintf(last, sizeof(last), "%s", text);
	fflush(stdout);
	/* One write for each line, because several processes may share the file. */
	if (line && !muted)
		fprintf(stderr, "%s\n", line);
	else if (!muted)
		fprintf(stderr, "dstctl: %s\n",
			json_string_value(json_object_get(json, "error")) ?: "out of memory");
	free(line);
	json_decref(json);
}

static void vprint_error(const char *code, const char *format, va_list args)
{
	char *text;

	if (vasprintf(&text, format, args) < 0)
		return;
	print_error(code, text);
	free(text);
}

int usage_error(const struct context *ctx, const char *format, ...)
{
	char words[64], text[512];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	clean_text(text, "");
	if (json_errors) {
		print_error("usage", text);
		return EXIT_USAGE;
	}
	fflush(stdout);
	if (!ctx || !ctx->command) {
		fprintf(stderr, "dstctl: %s\nTry 'dstctl help'.\n", text);
		return EXIT_USAGE;
	}
	command_words(ctx->command, words, sizeof(words));
	fprintf(stderr, "dstctl: %s: %s\nTry 'dstctl %s --help'.\n", words, text, words);
	return EXIT_USAGE;
}

int refuse(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vprint_error("refused", format, args);
	va_end(args);
	return EXIT_REFUSED;
}

/* Like refuse(), with the name of the positive errno @err as the code. */
int refuse_with(int err, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vprint_error(strerrorname_np(err) ?: "refused", format, args);
	va_end(args);
	return EXIT_REFUSED;
}

/* Prints a warning. The command goes on. */
void warn(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vprint_error("warning", format, args);
	va_end(args);
}

/* Returns the library's error message and the next step, until the next call. */
const char *error_text(const struct context *ctx)
{
	const char *object = ctx->command ? ctx->command->object : "";
	bool names_volume = ctx->nargs && strcmp(object, "export") && strcmp(object, "policy") &&
			    strcmp(object, "config");
	static char text[2048];

	snprintf(text, sizeof(text), "%s%s", dst_handle__error(ctx->dst),
		 advice_for(dst_handle__advice(ctx->dst), names_volume ? ctx->args[0] : "VOLUME"));
	return text;
}

/* Prints the library's error message. Returns an exit status. */
int refused(const struct context *ctx)
{
	const char *error = error_text(ctx);
	const char *code = strerrorname_np(dst_handle__errno(ctx->dst));

	print_error(code ? code : "refused", *error ? error : "out of memory");
	return EXIT_REFUSED;
}
