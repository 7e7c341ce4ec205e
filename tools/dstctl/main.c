// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl: controls DST, the distributed block device.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"
#include "commands.h"
#include "common/io_class.h"
#include "disk/disk.h"

/* Accepts the path of a volume's device instead of its name. */
static void take_device_path(struct context *ctx)
{
	static char name[64];
	bool volume = !strncmp(ctx->command->args, "VOL", 3) ||
		      !strncmp(ctx->command->args, "[VOL", 4);

	if (!volume || !ctx->nargs || !strchr(ctx->args[0], '/'))
		return;
	device_attribute(ctx->args[0], "dst/name", name, sizeof(name));
	if (!strncmp(ctx->args[0], LINK_FOLDER, strlen(LINK_FOLDER)))
		ctx->args[0] += strlen(LINK_FOLDER);
	else if (*name)
		ctx->args[0] = name;
}

static int run(struct context *ctx, int argc, char **argv)
{
	int status = parse_args(ctx, argc, argv);

	if (!status && option(ctx, "help")) {
		print_help(ctx->command);
		return 0;
	}
	if (status)
		return status;
	if (take_long_names(ctx))
		return EXIT_USAGE;
	take_device_path(ctx);
	ctx->dst = dst_handle__new();
	if (!ctx->dst)
		return refuse("out of memory");
	add_keys_of_copies(ctx);
	make_room_for_change(ctx);
	status = needs_other_machine(ctx) ? forward_to_primary(ctx) : ctx->command->run(ctx);
	dst_handle__free(ctx->dst);
	return status;
}

/* Returns the command, or NULL after an error message. */
static const struct command *choose(const char *object, const char *verb)
{
	const struct command *command = find_command(all_commands, object, verb), *guess;
	bool known = is_object(all_commands, object);
	char words[64];

	if (command)
		return command;
	if (known && !verb) {
		fprintf(stderr, "dstctl: '%s' needs a subcommand\n", object);
		print_usage(all_commands, object);
		return NULL;
	}
	guess = guess_command(all_commands, object, verb);
	fprintf(stderr, "dstctl: there is no command '%s%s%s'", object,
		known ? " " : "", known ? verb : "");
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

/* Many tools take --json before the command. Moves it behind the words of the command. */
static void move_json_option(int argc, char **argv)
{
	int words = argc > 3 && is_object(all_commands, argv[2]) ? 2 : 1;
	char *json = argv[1];

	if (argc < 3 || strcmp(json, "--json"))
		return;
	memmove(argv + 1, argv + 2, (size_t)words * sizeof(*argv));
	argv[1 + words] = json;
}

int main(int argc, char **argv)
{
	struct context ctx = { .commands = all_commands };
	int words, status;

	use_default_io_class();
	if (argc < 2) {
		print_usage(all_commands, NULL);
		return EXIT_USAGE;
	}
	move_json_option(argc, argv);
	if (!strcmp(argv[1], "--dump") && argc == 3)
		return dump_table(all_commands, argv[2]);
	if ((is_help(argv[1]) || is_version(argv[1])) && argc > 2)
		return usage_error(NULL, "unexpected argument '%s'", argv[2]);
	if (is_help(argv[1])) {
		print_usage(all_commands, NULL);
		return 0;
	}
	if (is_version(argv[1])) {
		printf("dstctl %s\n", dst_version());
		return 0;
	}
	if (argc == 3 && is_object(all_commands, argv[1]) && is_help(argv[2])) {
		print_usage(all_commands, argv[1]);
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
