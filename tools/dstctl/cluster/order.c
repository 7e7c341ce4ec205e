// SPDX-License-Identifier: GPL-2.0
/*
 * Lets a person change the nodes of a volume. The command takes the first step itself, with its
 * options. From then on the change is a move like any other, which the timer completes if the
 * command is interrupted.
 */
#include "cluster/converge.h"

static const json_t *entry_of(struct pooled *vol)
{
	return move_of(all_settings(&vol->cluster), vol->uuid);
}

static int store_order(const struct move *move)
{
	struct pooled *vol = move->vol;
	json_t *changes = kept(json_object()), *entry;

	entry = edit_setting(&vol->cluster, changes, textf("move:%s", vol->uuid));
	set_phase(entry, MOVE_NONE);
	set_phase(entry, MOVE_BEGUN);
	json_object_update_new(entry,
			       json_pack("{s:s, s:s, s:s, s:s, s:b, s:b, s:b}", "cause", "order",
					 "node", json_text(move->old, "uuid"),
					 "pool", move->to->pool,
					 "address", host_of(move->to->listen),
					 "in_place", is_on(vol, move->old, move->to),
					 "witness", move->witness, "returns", move->returns));
	return store_settings(&vol->cluster, changes);
}

/* @before is an earlier entry of the volume, or NULL. */
static int restore_move(struct pooled *vol, json_t *before)
{
	json_t *changes = kept(json_object());
	json_t *entry = edit_setting(&vol->cluster, changes, textf("move:%s", vol->uuid));

	set_phase(entry, MOVE_NONE);
	json_object_del(before, "serial");
	json_object_update(entry, before);
	return store_settings(&vol->cluster, changes);
}

/* Like move_begin(). The order takes the place of an earlier move, unless it is refused. */
int order_begin(const struct move *move)
{
	struct pooled *vol = move->vol;
	json_t *before = kept(json_deep_copy(entry_of(vol)));

	if (move_check_target(move) || store_order(move))
		return EXIT_REFUSED;
	if (!move_begin(move))
		return 0;
	if (vol->volume && !node_on(vol, move->to))
		restore_move(vol, before);
	return EXIT_REFUSED;
}

/* Waits until the new node has all data, and its machine has its role. This can be repeated. */
int order_complete(const struct move *move)
{
	struct outcome outcome = { .quiet = true };
	struct pooled *vol = move->vol;
	const json_t *entry = entry_of(vol);
	bool is_stored = json_is(entry, "cause", "order") && json_is(entry, "phase", "begun") &&
			 json_is(entry, "pool", move->to->pool);

	if ((!is_stored && store_order(move)) || mark_ready(vol, move->to) ||
	    await_move(vol, &outcome))
		return EXIT_REFUSED;
	if (is_current(node_on(vol, move->to)))
		return 0;
	return refuse("volume %s has no working node on %s. See 'dstctl status' on %s", vol->name,
		      move->to->name, vol->primary->name);
}

/**
 * settle_move() - end the move of a volume, before a person changes its nodes
 * @vol:	is open, and has a primary. It is read again, so pointers to its nodes are outdated
 * @node:	that the person moves away, or NULL
 * @agrees:	the person wants it on the machine that the move has chosen
 * @moved:	is set if the move was that very one, and is complete
 *
 * A rebuild that has begun is completed first, unless the person wants another machine for it.
 * So is an earlier order, if it is about other nodes and makes progress; else it stays until the
 * caller stores another one. Any other move is dropped.
 *
 * Return: an exit status.
 */
int settle_move(struct pooled *vol, const json_t *node, bool agrees, bool *moved)
{
	const json_t *entry = entry_of(vol);
	const struct machine *to = cluster_locate(&vol->cluster, json_text(entry, "pool"));
	const json_t *new = to ? node_on(vol, to) : NULL;
	bool is_old = node && json_is(entry, "node", json_text(node, "uuid"));
	bool is_same = is_old && agrees, in_place = json_flag(entry, "in_place");
	bool is_other = !is_old && (!node || node != new);
	bool goes_on = json_is(entry, "phase", "begun") &&
		       (in_place || (json_is(entry, "cause", "lost") && is_other));
	struct outcome outcome = { .quiet = vol->ctx->json };

	*moved = false;
	if (!entry)
		return 0;
	if (json_is(entry, "cause", "order")) {
		if (!is_other || !(is_current(new) || json_is(new, "state", "syncing")))
			return 0;
		return await_move(vol, &outcome) || reopen(vol);
	}
	if (!is_same && !goes_on && store_phase(vol, MOVE_DROPPED))
		return EXIT_REFUSED;
	if (!is_same && in_place)
		return 0;
	if (await_move(vol, &outcome) || reopen(vol))
		return EXIT_REFUSED;
	*moved = is_same && outcome.moved;
	return 0;
}
