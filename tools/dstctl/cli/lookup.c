// SPDX-License-Identifier: GPL-2.0
/*
 * Finds a command in the table of commands.
 */
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"

const struct option_def common_options[] = {
	{ .name = "json", .help = "print JSON" },
	{ .name = "help", .help = "print this help" },
	{ 0 },
};

/* Synonyms of verbs. A synonym works if the object has the second verb. */
static const char *const same_verbs[][2] = {
	{ "ls", "list" },	{ "rm", "remove" },	{ "del", "remove" },
	{ "delete", "remove" }, { "info", "show" },	{ "detail", "show" },
	{ "start", "assemble" },
};

static const char *same_verb(const char *verb)
{
	size_t i;

	for (i = 0; i < sizeof(same_verbs) / sizeof(*same_verbs); i++)
		if (!strcmp(same_verbs[i][0], verb))
			return same_verbs[i][1];
	return NULL;
}

void command_words(const struct command *command, char *buf, size_t size)
{
	snprintf(buf, size, "%s%s%s", command->object, command->verb ? " " : "",
		 command->verb ? command->verb : "");
}

bool is_object(const struct command *commands, const char *word)
{
	const struct command *command;

	for (command = commands; command->object; command++)
		if (command->verb && !strcmp(command->object, word))
			return true;
	return false;
}

const struct command *find_command(const struct command *commands, const char *object,
				   const char *verb)
{
	const struct command *command;

	for (command = commands; command->object; command++)
		if (!strcmp(command->object, object) &&
		    (command->verb ? verb && !strcmp(command->verb, verb) : true))
			return command;
	verb = verb ? same_verb(verb) : NULL;
	return verb ? find_command(commands, object, verb) : NULL;
}
