// SPDX-License-Identifier: GPL-2.0
/*
 * A node of a wide volume in pools has only its share. This enlarges the nodes before a change that
 * gives each of them more data. Where a pool lacks the room, the module decides what still fits.
 */
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"

static bool has_shares(const json_t *volume)
{
	return json_is(volume, "policy", "spread") &&
	       json_number(volume, "nr_nodes") > json_number(volume, "copies");
}

/* Gives each node but @leaving so many bytes of slots. */
static int grow_shares(struct pooled *vol, uint64_t slots, const json_t *leaving)
{
	uint64_t disk = disk_size_of(vol, slots);
	const json_t *node;
	struct machine *m;
	bool any = false;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		node = node_on(vol, m);
		if (node == leaving || !is_current(node) || json_flag(node, "witness") ||
		    !copy_on(vol, m) || json_number(node, "size") >= slots ||
		    disk > json_number(copy_on(vol, m), "size") +
			   json_number(pool_on(vol, m, false), "free"))
			continue;
		any = true;
		machine_ask(m, WORDS("copy", "grow", vol->copy, "--size", number_word(disk)));
	}
	return any && (cluster_wait(&vol->cluster) ||
		       machine_run(&vol->cluster, vol->primary,
				   WORDS("volume", "resize", vol->name, "--local", "--size",
					 number_word(json_number(vol->volume, "size")))));
}

int make_room_without(struct pooled *vol, const json_t *node)
{
	if (!has_shares(vol->volume) || json_flag(node, "witness") || json_flag(node, "leaving"))
		return 0;
	return grow_shares(vol, slots_for(vol->volume, json_number(vol->volume, "size"), -1), node);
}

static bool changes_layout(const struct context *ctx)
{
	const struct command *command = ctx->command;
	const char *words = textf("%s %s", command->object, command->verb ?: "");

	return !strcmp(words, "volume policy") || !strcmp(words, "node set") ||
	       (!strcmp(words, "volume set") &&
		(option(ctx, "param") || option(ctx, "unset-param")));
}

/* Returns the bytes of slots that each node may need after the command. */
static uint64_t slots_after(const struct context *ctx, const json_t *volume)
{
	uint64_t size = json_number(volume, "size"), copies = json_number(volume, "copies");
	json_t *after = kept(json_deep_copy(volume)), *params = json_object_get(after, "params");
	uint64_t spare = json_object_get(params, "spare") ? json_number(params, "spare") : 1;

	if (strcmp(ctx->command->verb, "set") || !strcmp(ctx->command->object, "node"))
		return node_share(volume, size);
	if (take_param(ctx, "copies", &copies) || take_param(ctx, "spare", &spare))
		return 0;
	json_object_set_new(after, "copies", number_json(copies));
	json_object_set_new(params, "spare", number_json(spare || option(ctx, "unset-param")));
	return slots_for(after, size, 0);
}

/* Runs before each command. It reports nothing: the command itself says what does not fit. */
void make_room_for_change(const struct context *ctx)
{
	static struct pooled vol;
	const json_t *here;

	if (!changes_layout(ctx) || option(ctx, "dry-run") || !knows_machines() ||
	    !goes_to_pools(ctx))
		return;
	here = json_array_get(kept(running_status(ctx, ctx->args[0])), 0);
	if (here && !has_shares(here))
		return;
	mute_errors(true);
	if (!pooled_open(&vol, ctx, NULL) && has_shares(vol.volume))
		grow_shares(&vol, slots_after(ctx, vol.volume), NULL);
	cluster_close(&vol.cluster);
	mute_errors(false);
}
