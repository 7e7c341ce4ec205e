// SPDX-License-Identifier: GPL-2.0
/*
 * Passes a command that needs the primary of a volume in pools on to that machine.
 */
#include <stdlib.h>

#include "cmd/pooled.h"

#define FORWARDED \
	"volume set,volume policy,volume rebalance,volume scrub,volume upgrade,volume clear," \
	"node set,node suspend,node resume,node resolve"

/* Returns true if a command for the volume of its first argument works on all its machines. */
bool goes_to_pools(const struct context *ctx)
{
	const json_t *volume;

	if (option(ctx, "local") || (!path_exists(POOL_FILE) && !path_exists(CLUSTER_FILE)))
		return false;
	volume = json_array_get(kept(running_status(ctx, ctx->args[0])), 0);
	return !volume || pool_node_of(volume);
}

/* Any other "volume demote" means this machine: a script may run it before a reboot. */
static bool names_successor(const struct context *ctx)
{
	return !strcmp(ctx->command->verb, "demote") && option(ctx, "to") && !option(ctx, "all") &&
	       !option(ctx, "force") && !option(ctx, "failed");
}

/* Returns true if forward_to_primary() should run the command. */
bool needs_other_machine(const struct context *ctx)
{
	const struct command *command = ctx->command;

	return command->verb && ctx->nargs && !option(ctx, "name") && !option(ctx, "heal") &&
	       !option(ctx, "class") && !option(ctx, "guest") && !getenv(STEP_VARIABLE) &&
	       (has_word(split(FORWARDED, ","), textf("%s %s", command->object, command->verb)) ||
		names_successor(ctx)) &&
	       path_exists(CLUSTER_FILE) && goes_to_pools(ctx) &&
	       !is_primary_status(json_array_get(kept(running_status(ctx, ctx->args[0])), 0));
}

/* The command may wait for hours, so the volume's lock is released first. */
int forward_to_primary(struct context *ctx)
{
	json_t *command = WORDS(ctx->command->object, ctx->command->verb);
	bool sets = !strcmp(join(command, " "), "volume set");
	static struct pooled vol;
	int status;

	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol) || cluster_lock(&vol.cluster, ""))
		return EXIT_REFUSED;
	json_array_extend(command, word_list((const char *const *)ctx->args));
	json_array_extend(command, WORDS(sets ? "--local" : NULL));
	if (names_successor(ctx))
		json_array_extend(command, WORDS("--to", host_name_of(option(ctx, "to"))));
	pass_options(ctx, command, "to");
	machine_request(vol.primary, json_pack("{s:O, s:b}", "run", command, "text", !ctx->json));
	status = cluster_wait(&vol.cluster);
	if (json_is_string(vol.primary->result))
		fputs(json_string_value(vol.primary->result), stdout);
	else if (json_is_object(vol.primary->result))
		print_json(json_incref(vol.primary->result));
	return status ||
	       (option(ctx, "failover") && !option(ctx, "dry-run") && pooled_failover(ctx));
}
