// SPDX-License-Identifier: GPL-2.0
/*
 * Prints the table of commands: as help, for the man page, and for completion in bash.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"

enum group { DAILY, OTHER, INTERNAL };

static const char *const headings[] = {
	"Daily commands", "Other commands", "Internal steps, which DST runs itself",
};

/* Each entry is an object, or an object with a verb. */
static const char *const daily[] = {
	"status", "top", "volume create", "volume delete", "volume clone", "volume show",
	"volume resize", "snapshot create", "snapshot list", "snapshot rollback", "snapshot delete",
	"pool create", "machine add", "machine list", NULL,
};

static const char *const internal[] = {
	"copy", "volume writer", "volume save", "node rejoin", "snapshot auto", "pool probe",
	"pool serve", "export probe", NULL,
};

static bool is_listed(const char *const *list, const struct command *command)
{
	char words[64];

	command_words(command, words, sizeof(words));
	while (*list && strcmp(*list, words) && strcmp(*list, command->object))
		list++;
	return *list;
}

static void print_group(const struct command *command, const char *object, enum group group)
{
	char words[64], usage[128];
	bool is_first = true;

	for (; command->object; command++) {
		if ((object && strcmp(object, command->object)) ||
		    group != (is_listed(daily, command) ? DAILY :
			      is_listed(internal, command) ? INTERNAL : OTHER))
			continue;
		if (is_first)
			printf("\n%s:\n", headings[group]);
		is_first = false;
		command_words(command, words, sizeof(words));
		snprintf(usage, sizeof(usage), "%s %s", words, command->args);
		printf("  %-26s %s\n", usage, command->summary);
	}
}

/* Prints all commands, or those of one object. */
void print_usage(const struct command *commands, const char *object)
{
	puts("Usage: dstctl COMMAND [ARGUMENT...] [--OPTION...]\n");
	puts("Controls DST, the distributed block device.");
	for (enum group group = DAILY; group <= INTERNAL; group++)
		print_group(commands, object, group);
	puts("\nEach command has the options --json and --help.");
	puts("Exit status: 0 success, 1 failure, 2 wrong usage. status: 3 degraded, 4 down.");
	puts("See also dstctl(8) and dst(7).");
}

static void print_options(const struct option_def *options)
{
	char words[128];

	for (; options->name; options++) {
		snprintf(words, sizeof(words), "--%s%s%s", options->name, options->arg ? " " : "",
			 options->arg ? options->arg : "");
		printf("  %-22s %s%s\n", words, options->help,
		       options->repeat ? " (can be repeated)" : "");
	}
}

void print_help(const struct command *command)
{
	const struct option_def *def;
	char words[64];

	command_words(command, words, sizeof(words));
	printf("Usage: dstctl %s%s%s", words, *command->args ? " " : "", command->args);
	for (def = command->options; def->name; def++)
		if (def->needed)
			printf(" --%s%s%s", def->name, def->arg ? " " : "",
			       def->arg ? def->arg : "");
	printf(" [--OPTION...]\n\n%c%s.\n\nOptions:\n", toupper(*command->summary),
	       command->summary + 1);
	print_options(command->options);
	print_options(common_options);
}

int show_help(struct context *ctx)
{
	const struct command *commands = ctx->commands, *command;

	if (!ctx->nargs) {
		print_usage(commands, NULL);
		return 0;
	}
	if (ctx->nargs == 1 && is_object(commands, ctx->args[0])) {
		print_usage(commands, ctx->args[0]);
		return 0;
	}
	command = find_command(commands, ctx->args[0], ctx->nargs > 1 ? ctx->args[1] : NULL);
	if (!command || (ctx->nargs > 1 && !command->verb))
		return usage_error(NULL, "there is no command '%s%s%s'", ctx->args[0],
				   ctx->nargs > 1 ? " " : "", ctx->nargs > 1 ? ctx->args[1] : "");
	print_help(command);
	return 0;
}

/* Prints a summary or help text as sentences, with the line breaks that mandoc wants. */
static void dump_sentence(const char *before, const char *text, const char *after)
{
	char copy[256], *word, *save = NULL;
	size_t column = 0;

	snprintf(copy, sizeof(copy), "%s%s%s.", before, text, after);
	if (!*before && copy[0] >= 'a' && copy[0] <= 'z')
		copy[0] = (char)(copy[0] - 'a' + 'A');
	for (word = strtok_r(copy, " ", &save); word; word = strtok_r(NULL, " ", &save)) {
		if (column && column + 1 + strlen(word) > 78)
			column = 0;
		printf("%s%s", column ? " " : "\n", word);
		/* mandoc wants each sentence on a line of its own. */
		column = word[strlen(word) - 1] == '.' ? 0 : column + strlen(word) + 1;
	}
	putchar('\n');
}

/* Prints arguments such as "VOL NODE..." in mdoc. */
static void dump_mdoc_args(const char *args)
{
	char copy[64], *word, *save = NULL, *bar;

	snprintf(copy, sizeof(copy), "%s", args);
	for (word = strtok_r(copy, " ", &save); word; word = strtok_r(NULL, " ", &save)) {
		size_t len = strlen(word);
		bool optional = *word == '[';
		bool many;

		if (optional) {
			word[len - 1] = '\0';
			word++;
			len -= 2;
		}
		many = len > 3 && !strcmp(word + len - 3, "...");
		if (many)
			word[len - 3] = '\0';
		bar = strchr(word, '|');
		if (bar)
			*bar = '\0';
		printf(" %sAr %s", optional ? "Op " : "", word);
		if (bar)
			printf(" | %s", bar + 1);
		if (many)
			printf(" ...");
	}
}

static void dump_mdoc(const struct command *commands)
{
	const struct command *command;
	const struct option_def *def;

	printf(".Bl -tag -width Ds\n");
	for (command = commands; command->object; command++) {
		printf(".It Cm %s", command->object);
		if (command->verb)
			printf(" %s", command->verb);
		dump_mdoc_args(command->args);
		dump_sentence("", command->summary, "");
		if (!command->options->name)
			continue;
		printf(".Bl -tag -width Ds\n");
		for (def = command->options; def->name; def++) {
			printf(".It Fl Fl %s", def->name);
			if (def->arg)
				printf(" Ar %s", def->arg);
			dump_sentence("", def->help,
				      def->repeat ? " (can be repeated)" : "");
		}
		printf(".El\n");
	}
	printf(".El\n");
}

/* Prints one line for each command, for completion: WORDS|ARGUMENTS|OPTIONS. */
static void dump_words(const struct command *commands)
{
	const struct command *command;
	const struct option_def *def;
	char words[64];

	for (command = commands; command->object; command++) {
		command_words(command, words, sizeof(words));
		printf("%s|%s|", words, command->args);
		for (def = command->options; def->name; def++)
			printf("--%s%s ", def->name, def->arg ? "=" : "");
		for (def = common_options; def->name; def++)
			printf("--%s%s", def->name, def[1].name ? " " : "");
		putchar('\n');
	}
}

/* The hidden option --dump, for the Makefile and the tests. */
int dump_table(const struct command *commands, const char *what)
{
	if (!strcmp(what, "mdoc"))
		dump_mdoc(commands);
	else if (!strcmp(what, "words"))
		dump_words(commands);
	else
		return usage_error(NULL, "--dump takes mdoc or words");
	return 0;
}
