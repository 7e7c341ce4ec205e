// SPDX-License-Identifier: GPL-2.0
/*
 * Suggests a command for unknown words. It corrects typing errors, and knows the commands of mdadm,
 * drbdadm, nvme-cli, LVM and ZFS.
 */
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"

/* Words that users type, without arguments, and the command to suggest. */
static const char *const guesses[][2] = {
	{ "ls", "volume list" },
	{ "list", "volume list" },
	{ "show", "volume show" },
	{ "info", "volume show" },
	{ "detail", "volume show" },
	{ "--detail", "volume show" },
	{ "--examine", "node probe" },
	{ "examine", "node probe" },
	{ "create", "volume create" },
	{ "--create", "volume create" },
	{ "new", "volume create" },
	{ "mirror", "volume create" },
	{ "connect", "volume create" },
	{ "assemble", "volume assemble" },
	{ "--assemble", "volume assemble" },
	{ "activate", "volume assemble" },
	{ "start", "volume assemble" },
	{ "import", "volume assemble" },
	{ "up", "volume assemble" },
	{ "primary", "volume assemble" },
	{ "promote", "volume assemble" },
	{ "failover", "volume assemble" },
	{ "takeover", "volume assemble" },
	{ "stop", "volume stop" },
	{ "--stop", "volume stop" },
	{ "deactivate", "volume stop" },
	{ "down", "volume stop" },
	{ "secondary", "volume stop" },
	{ "disconnect", "volume stop" },
	{ "rm", "volume stop" },
	{ "remove", "node remove" },
	{ "destroy", "volume stop" },
	{ "volume remove", "volume stop" },
	{ "volume rm", "volume stop" },
	{ "volume destroy", "volume delete" },
	{ "pool list", "pool show" },
	{ "copy list", "pool show" },
	{ "rename", "volume set" },
	{ "volume rename", "volume set" },
	{ "export allow", "export set" },
	{ "volume status", "status" },
	{ "volume add", "node add" },
	{ "volume grow", "volume resize" },
	{ "volume extend", "volume resize" },
	{ "volume shrink", "volume resize" },
	{ "volume reshape", "volume policy" },
	{ "volume balance", "volume rebalance" },
	{ "balance", "volume rebalance" },
	{ "rebalance", "volume rebalance" },
	{ "pvmove", "node remove" },
	{ "volume suspend", "volume quiesce" },
	{ "volume freeze", "volume quiesce" },
	{ "volume verify", "volume scrub" },
	{ "volume check", "volume scrub" },
	{ "verify", "volume scrub" },
	{ "check", "volume scrub" },
	{ "scrub", "volume scrub" },
	{ "add", "node add" },
	{ "attach", "node add" },
	{ "detach", "node suspend" },
	{ "--add", "node add" },
	{ "--fail", "node suspend" },
	{ "fail", "node suspend" },
	{ "offline", "node suspend" },
	{ "online", "node resume" },
	{ "--re-add", "node resume" },
	{ "replace", "node replace" },
	{ "--replace", "node replace" },
	{ "invalidate", "node resolve" },
	{ "labelclear", "node wipe" },
	{ "wipefs", "node wipe" },
	{ "--zero-superblock", "node wipe" },
	{ "wipe", "node wipe" },
	{ "node list", "node show" },
	{ "node ls", "node show" },
	{ "node fail", "node suspend" },
	{ "node offline", "node suspend" },
	{ "node online", "node resume" },
	{ "export create", "export add" },
	{ "load", "policy load" },
	{ "policy add", "policy load" },
	{ "policy register", "policy load" },
	{ "policy remove", "policy unload" },
	{ "policy rm", "policy unload" },
	{ "--monitor", "monitor" },
	{ "watch", "status" },
	{ "iostat", "top" },
	{ "adjust", "config restore" },
	{ "save", "config save" },
	{ "restore", "config restore" },
};

/* Levenshtein distance: the number of letters to change, add or remove. */
static unsigned int distance(const char *a, const char *b)
{
	unsigned int row[32], above, diagonal, i, j, n = (unsigned int)strlen(b);

	if (n >= 32)
		return 32;
	for (j = 0; j <= n; j++)
		row[j] = j;
	for (i = 1; a[i - 1]; i++) {
		diagonal = row[0];
		row[0] = i;
		for (j = 1; j <= n; j++) {
			unsigned int best = diagonal + (a[i - 1] != b[j - 1]);

			above = row[j];
			if (above + 1 < best)
				best = above + 1;
			if (row[j - 1] + 1 < best)
				best = row[j - 1] + 1;
			row[j] = best;
			diagonal = above;
		}
	}
	return row[n];
}

static const struct command *command_named(const struct command *commands, const char *words)
{
	const struct command *command;
	char buf[64];

	for (command = commands; command->object; command++) {
		command_words(command, buf, sizeof(buf));
		if (!strcmp(buf, words))
			return command;
	}
	return NULL;
}

/* Returns the command with the most similar name, or NULL if more than two letters differ. */
static const struct command *misspelt(const struct command *commands, const char *words)
{
	const struct command *command, *best = NULL;
	unsigned int nearest = 3, d;
	char buf[64];

	for (command = commands; command->object; command++) {
		command_words(command, buf, sizeof(buf));
		d = distance(words, buf);
		if (d < nearest && d * 2 <= strlen(buf)) {
			nearest = d;
			best = command;
		}
	}
	return best;
}

const struct command *guess_command(const struct command *commands, const char *first,
				    const char *second)
{
	const struct command *command = NULL;
	char words[2][64];
	int n;
	size_t i;

	snprintf(words[0], sizeof(words[0]), "%s %s", first, second ? second : "");
	snprintf(words[1], sizeof(words[1]), "%s", first);
	for (n = 0; n < 2; n++)
		for (i = 0; i < sizeof(guesses) / sizeof(*guesses); i++)
			if (!strcmp(guesses[i][0], words[n]))
				return command_named(commands, guesses[i][1]);
	for (n = 0; n < 2 && !command; n++)
		command = misspelt(commands, words[n]);
	return command;
}

const char *guess_option(const struct option_def *list, const char *name)
{
	const char *best = NULL;
	unsigned int nearest = 4, d;

	for (; list->name; list++) {
		d = distance(name, list->name);
		if (d < nearest && d * 2 <= strlen(list->name)) {
			nearest = d;
			best = list->name;
		}
	}
	return best;
}
