// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl: controls DST, the distributed block device.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dstctl.h"

static int run(struct context *ctx, int argc, char **argv)
{
	int status = parse_args(ctx, argc, argv);

	if (!status && option(ctx, "help")) {
		print_help(ctx->command);
		return 0;
	}
	if (status)
		return status;
	ctx->dst = dst_handle__new();
	if (!ctx->dst)
		return refuse("out of memory");
	status = ctx->command->run(ctx);
	dst_handle__free(ctx->dst);
	return status;
}

/* Returns the command, or NULL after an error message. */
static const struct command *choose(const char *object, const char *verb)
{
	const struct command *command = find_command(object, verb), *guess;
	char words[64];

	if (command)
		return command;
	if (is_object(object) && !verb) {
		fprintf(stderr, "dstctl: '%s' needs a subcommand\n", object);
		print_usage(object);
		return NULL;
	}
	guess = guess_command(object, verb);
	fprintf(stderr, "dstctl: there is no command '%s%s%s'", object,
		is_object(object) ? " " : "", is_object(object) ? verb : "");
	if (guess) {
		command_words(guess, words, sizeof(words));
		fprintf(stderr, ". Did you mean 'dstctl %s'?\nTry 'dstctl %s --help'.\n", words,
			words);
	} else {
		fputs("\nTry 'dstctl help'.\n", stderr);
	}
	return NULL;
}

static bool is_help(const char *word)
{
	return !strcmp(word, "--help") || !strcmp(word, "-h");
}

static bool is_version(const char *word)
{
	return !strcmp(word, "--version") || !strcmp(word, "-V");
}

int main(int argc, char **argv)
{
	struct context ctx = { 0 };
	int words, status;

	if (argc < 2) {
		print_usage(NULL);
		return EXIT_USAGE;
	}
	if (!strcmp(argv[1], "--dump") && argc == 3)
		return dump_table(argv[2]);
	if ((is_help(argv[1]) || is_version(argv[1])) && argc > 2)
		return usage_error(NULL, "unexpected argument '%s'", argv[2]);
	if (is_help(argv[1])) {
		print_usage(NULL);
		return 0;
	}
	if (is_version(argv[1])) {
		printf("dstctl %s\n", dst_version());
		return 0;
	}
	if (argc == 3 && is_object(argv[1]) && is_help(argv[2])) {
		print_usage(argv[1]);
		return 0;
	}
	ctx.command = choose(argv[1], argv[2]);
	if (!ctx.command)
		return EXIT_USAGE;
	words = ctx.command->verb ? 3 : 2;
	status = run(&ctx, argc - words, argv + words);
	free(ctx.args);
	free(ctx.opts);
	if (fflush(stdout) || ferror(stdout)) {
		fputs("dstctl: can't write the output\n", stderr);
		status = status ? status : EXIT_REFUSED;
	}
	return status;
}
