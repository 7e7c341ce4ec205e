// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl node add --on, node replace --on, and node remove in pools. See cluster/order.c. The tag
 * "replaces" and a note let a repeated command know that the work was its own.
 */
#include <unistd.h>

#include "cmd/snapshot/replicate.h"
#include "show/votes.h"

#define STANDBY_MS	20000	/* a standby reads the superblocks every 10 s */

static bool take_number(const struct context *ctx, uint64_t *number)
{
	if (parse_number(ctx->args[1], number))
		return true;
	usage_error(ctx, "'%s' is not the number of a node. See 'dstctl node show %s'",
		    ctx->args[1], ctx->args[0]);
	return false;
}

static int refuse_number(const struct pooled *vol)
{
	return refuse("volume %s has no node %s. See 'dstctl node show %s' on %s", vol->name,
		      vol->ctx->args[1], vol->name, vol->primary->name);
}

/* Says what is left on the machines without a node. */
static int report_rest(struct pooled *vol, bool snapshots_stay)
{
	const struct machine *m;

	if (report_departures(vol))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (snapshots_stay && !copy_on(vol, m))
			warn_of_snapshots(m, vol->name);
	if (!node_on(vol, vol->primary) && !vol->ctx->json)
		printf("%s: %s stays the primary, and uses the copies of other machines\n",
		       vol->name, vol->primary->name);
	return 0;
}

/* ---- a witness becomes a copy, or back ---- */

/* While the machine has no node, the others must have all data, and a quorum to add the new one. */
static int check_role_change(const struct move *move, const json_t *there)
{
	const json_t *volume = move->vol->volume, *node, *absent = NULL;
	size_t working = 0, copies = 0, i;
	const char *name = move->vol->name;

	for_each_node(volume, i, node) {
		if (node == there)
			continue;
		working += is_current(node);
		copies += json_is(node, "state", "in-sync") && !json_flag(node, "witness");
		absent = is_current(node) ? absent : node;
	}
	if (move->witness && !copies)
		return refuse("no other machine than %s has a copy of volume %s in sync. %s",
			      move->to->name, name, "Add one, or wait for its resync");
	if (json_number(volume, "unreadable") || json_number(volume, "lost_extents"))
		return refuse("some data of volume %s can't be read. See 'dstctl status'", name);
	if (json_find(json_object_get(volume, "nodes"), "state", "syncing") ||
	    (is_moving(volume) && !json_flag(there, "leaving")))
		return refuse("volume %s is copying data. Repeat the command afterwards", name);
	if (!are_enough_votes(working, i))
		return refuse("volume %s needs the vote of %s while node %s is away. %s%s", name,
			      move->to->name, number_of(absent),
			      "Bring that node back, or remove it first",
			      json_number(volume, "failover_ms") ? ", with failover off" : "");
	return 0;
}

/* A pool has only one node of a volume, so the old one leaves first. */
static int change_role(const struct move *move, const json_t *there)
{
	struct pooled *vol = move->vol;
	const struct move back = { .vol = vol, .to = move->to, .witness = true };

	if (check_role_change(move, there) || move_check(move) ||
	    (copy_on(vol, move->to) && move_check_copy(move)))
		return EXIT_REFUSED;
	if (move->witness)
		warn("warning: this deletes the copy of volume %s on %s. Its snapshots stay",
		     vol->name, move->to->name);
	if (remove_node(vol, there, true))
		return EXIT_REFUSED;
	if (!order_begin(move))
		return 0;
	if (!move->witness && vol->primary && !order_begin(&back) && !order_complete(&back))
		return refuse("%s is a witness of volume %s again", move->to->name, vol->name);
	return refuse("volume %s may lack the vote of %s now. Repeat the command", vol->name,
		      move->to->name);
}

static bool can_fail_over(const json_t *volume)
{
	return json_number(volume, "failover_ms") && !*json_text(volume, "no_failover");
}

/* A standby can't count the vote of a new node until it has learned of that node. */
static void await_standby(struct pooled *vol)
{
	int64_t end = now_ms() + STANDBY_MS;
	const json_t *volume = vol->volume;

	while (!can_fail_over(volume)) {
		sleep(2);
		if (now_ms() > end ||
		    machine_run(&vol->cluster, vol->primary, WORDS("pool", "show", vol->name))) {
			warn("warning: no standby can take over. See 'dstctl status %s' on %s",
			     vol->name, vol->primary->name);
			return;
		}
		volume = json_object_get(vol->primary->result, "volume");
	}
}

/* ---- the commands ---- */

static int begin_addition(struct move *move)
{
	const json_t *there = node_on(move->vol, move->to);

	move->witness = option(move->vol->ctx, "witness");
	move->async = option(move->vol->ctx, "async");
	if (there && json_flag(there, "witness") != move->witness)
		return change_role(move, there);
	if (there && json_is(copy_on(move->vol, move->to), "replaces", "none"))
		return 0;
	return order_begin(move);
}

/*
 * Returns true if the volume has no address for a node, and now uses its copy on a machine again.
 * Without --overwrite, the module accepts only the node's own disk. The tag is for a repetition. A
 * copy from before a forced start may have writes of its own, so it stays out.
 */
static bool give_address(struct pooled *vol, const json_t *node, struct machine *machine)
{
	const char *timeline = json_text(superblock_of(copy_on(vol, vol->primary)), "timeline");

	return node && !*json_text(node, "where") && node == node_on(vol, machine) &&
	       json_is(superblock_of(copy_on(vol, machine)), "timeline", timeline) &&
	       !machine_run(&vol->cluster, machine,
			    WORDS("copy", "set", vol->copy,
				  textf("--tag=replaces=%s", number_of(node)))) &&
	       !machine_run(&vol->cluster, vol->primary,
			    WORDS("node", "replace", vol->name, number_of(node),
				  place_on(vol, machine)));
}

static int begin_replacement(struct move *move, uint64_t number)
{
	struct pooled *vol = move->vol;
	const json_t *node = json_node(vol->volume, number), *copy = copy_on(vol, move->to);

	move->old = node;
	if (give_address(vol, node, move->to))
		return 0;
	if (node_on(vol, move->to) && json_is(copy, "replaces", vol->ctx->args[1]) &&
	    !(node == node_on(vol, move->to) && json_flag(copy, "blank") &&
	      json_is(copy, "state", "new")))
		return 0;
	if (!node)
		return refuse_number(vol);
	*move = replacement_of(vol, node, move->to);
	return order_begin(move);
}

/* A command that is sure to fail must not cost the volume a rebuild that runs. */
static int make_way(struct move *move, uint64_t number, bool *moved)
{
	struct pooled *vol = move->vol;
	const json_t *entry = move_of(all_settings(&vol->cluster), vol->uuid);
	const json_t *node = vol->ctx->args[1] ? json_node(vol->volume, number) : NULL;
	uint64_t size = json_flag(node, "witness") ? 0 : json_number(node, "size");

	*moved = false;
	if (!entry || (json_is(entry, "cause", "order") && json_is(entry, "pool", move->to->pool) &&
		       json_is(copy_on(vol, move->to), "replaces", vol->ctx->args[1] ?: "none")))
		return 0;
	if (vol->ctx->args[1] && !node)
		return refuse_number(vol);
	return check_new_copy(vol, move->to, size, !size, false) ||
	       settle_move(vol, node, json_is(entry, "pool", move->to->pool), moved);
}

/* Without a second argument, the new node replaces none. */
int pooled_replace(struct context *ctx)
{
	static struct pooled vol;
	struct move move = { .vol = &vol };
	uint64_t number = 0;
	bool had_failover, moved;
	const char *name;

	if (ctx->nargs > 2 || option(ctx, "overwrite") || option(ctx, "dry-run"))
		return usage_error(ctx, "--on takes no NODE, --overwrite or --dry-run");
	if (ctx->args[1] && !take_number(ctx, &number))
		return EXIT_USAGE;
	if (reach_departures(&vol, ctx->args[0]) ||
	    pooled_open(&vol, ctx, WORDS(option(ctx, "on"))) || check_runs(&vol))
		return EXIT_REFUSED;
	move.to = cluster_find(&vol.cluster, option(ctx, "on"));
	had_failover = can_fail_over(vol.volume);
	if (make_way(&move, number, &moved))
		return EXIT_REFUSED;
	if (!moved && ((ctx->args[1] ? begin_replacement(&move, number) : begin_addition(&move)) ||
		       order_complete(&move)))
		return EXIT_REFUSED;
	if (ctx->args[1] && report_rest(&vol, false))
		return EXIT_REFUSED;
	if (had_failover && move.witness)
		await_standby(&vol);
	number = json_number(node_on(&vol, move.to), "index");
	name = move.to->name;
	let_snapshots_follow(&vol);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o}", "volume", vol.name, "added",
					    number_json(number)));
	printf("%s: done. Node %ju is on %s\n", vol.name, (uintmax_t)number, name);
	return 0;
}

int pooled_remove(struct context *ctx)
{
	static struct pooled vol;
	const json_t *node;
	uint64_t number;
	bool repeated;

	if (!take_number(ctx, &number))
		return EXIT_USAGE;
	if (reach_departures(&vol, ctx->args[0]))
		return EXIT_REFUSED;
	repeated = json_array_size(pending_pools(&vol.cluster, NOTE_DEPARTURE, ctx->args[0]));
	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol))
		return EXIT_REFUSED;
	node = json_node(vol.volume, number);
	if (!node && !repeated)
		return refuse_number(&vol);
	if (node && make_room_without(&vol, node))
		return EXIT_REFUSED;
	if ((node && remove_node(&vol, node, option(ctx, "force"))) || report_rest(&vol, true))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o}", "volume", vol.name, "removed",
					    number_json(number)));
	printf("%s: node %ju is removed\n", vol.name, (uintmax_t)number);
	return 0;
}
