// SPDX-License-Identifier: GPL-2.0
/*
 * Policies choose nodes, and this file chooses their slots. Free slots are computed from the map.
 * All functions need process context, and the holders in the map change only through the plan.
 */
#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "moves/plan.h"

#define MAX_ROUNDS	32 /* in which a forecast asks again about extents that found no room */

static u32 bit_of(const struct dstb_plan *plan, u32 slot)
{
	return plan->first[dstb_slot_node(slot)] + dstb_slot_index(slot);
}

/**
 * dstb_plan_new() - find the free slots of a map
 * @draft:	a layout for the nodes of @map. The plan changes its free_slots
 * @map:	the map
 * @locks:	for the heat of the extents that it has; or NULL
 *
 * Return: the plan, or NULL without memory.
 */
struct dstb_plan *dstb_plan_new(struct dstb_draft *draft, struct dstb_map *map,
				const struct dstb_extent_locks *locks)
{
	struct dstb_plan *plan = kzalloc(sizeof(*plan), GFP_KERNEL);
	struct dstb_extent entry;
	u32 total = 0, extent, i;

	if (!plan)
		return NULL;
	plan->draft = draft;
	plan->map = map;
	plan->locks = locks;
	draft->layout.nr_extents = map->geo.nr_extents;
	for (i = 0; i < draft->layout.nr_nodes; total += draft->nodes[i++].slots) {
		plan->first[i] = total;
		draft->nodes[i].free_slots = draft->nodes[i].slots;
	}
	plan->taken = kvcalloc(BITS_TO_LONGS(total) + 1, sizeof(long), GFP_KERNEL);
	if (!plan->taken) {
		kfree(plan);
		return NULL;
	}
	/* map->used is off by one for a moment, while a first write or a discard sets an entry. */
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &entry);
		for (i = 0; i < entry.nr; i++) {
			__set_bit(bit_of(plan, entry.slots[i]), plan->taken);
			draft->nodes[dstb_slot_node(entry.slots[i])].free_slots--;
		}
	}
	return plan;
}

void dstb_plan_free(struct dstb_plan *plan)
{
	if (plan)
		kvfree(plan->taken);
	kfree(plan);
}

/*
 * Takes a reference on the policy, for questions. Its unload waits meanwhile, so the caller must do
 * no I/O. Returns 0 or -ENOPKG.
 */
int dstb_plan_begin(struct dstb_plan *plan, struct dstb_errmsg *errmsg)
{
	return dstb_draft_use(plan->draft, &plan->use, errmsg);
}

void dstb_plan_end(struct dstb_plan *plan)
{
	dstb_policy_unuse(&plan->use);
}

/* Returns true if no extent has a slot, and no move has reserved it. */
bool dstb_plan_is_free(const struct dstb_plan *plan, u32 slot)
{
	return !test_bit(bit_of(plan, slot), plan->taken);
}

static bool wants_same(const struct dstb_extent *from, const struct dstb_place_ctx *ctx)
{
	u32 i;

	for (i = 0; i < ctx->nr_wanted; i++)
		if (dstb_extent_find(from, ctx->wanted[i]) == from->nr)
			return false;
	return ctx->nr_wanted == from->nr;
}

/**
 * dstb_plan_ask() - ask the policy for the holders of an extent
 * @plan:	the plan, after dstb_plan_begin()
 * @extent:	the number of the extent
 * @from:	its entry
 * @ctx:	gets the wanted holders
 *
 * Return: 1 if they differ from the present ones; 0 if not; -ENOSPC; or -EINVAL, see plan->why.
 */
int dstb_plan_ask(struct dstb_plan *plan, u32 extent, const struct dstb_extent *from,
		  struct dstb_place_ctx *ctx)
{
	const char *wrong;
	int verdict;
	u32 i;

	ctx->where = (struct dstb_place) { .extent = extent, .nr_holders = from->nr };
	if (plan->locks && extent < plan->locks->geo->nr_extents) {
		ctx->where.reads = READ_ONCE(plan->locks->array.all[extent].heat[0]);
		ctx->where.writes = READ_ONCE(plan->locks->array.all[extent].heat[1]);
	}
	for (i = 0; i < from->nr; i++)
		ctx->holders[i] = dstb_slot_node(from->slots[i]);
	verdict = dstb_draft_ask_place(plan->draft, plan->use.policy->ops, ctx, &wrong);
	cond_resched();
	if (verdict < 0)
		scnprintf(plan->why, sizeof(plan->why),
			  "place() of policy '%s' is wrong for extent %u: %s",
			  plan->draft->policy, extent, wrong);
	if (verdict == DSTB_PLACE_FULL)
		return -ENOSPC;
	if (verdict != DSTB_PLACE_NAMED)
		return min(verdict, 0);
	return !wants_same(from, ctx) ||
	       hweight32(dstb_extent_shards(&plan->map->geo, from, ~0U)) < from->nr;
}

/* Prefers the slot number of the first holder, which keeps the disks of a mirror contiguous. */
static u32 take_slot(struct dstb_plan *plan, u32 node, const struct dstb_extent *from)
{
	u32 first = plan->first[node], slots = plan->draft->nodes[node].slots;
	u32 index = from->nr ? dstb_slot_index(from->slots[0]) : slots;

	if (index >= slots || test_bit(first + index, plan->taken)) {
		index = find_next_zero_bit(plan->taken, first + slots,
					   first + plan->hint[node]) - first;
		plan->hint[node] = index + 1;
	}
	__set_bit(first + index, plan->taken);
	plan->draft->nodes[node].free_slots--;
	return dstb_slot(node, index);
}

/* Returns a shard that an entry lacks, or 0. @turn lets the parity rotate among the nodes. */
static u32 missing_shard(const struct dstb_geometry *geo, const struct dstb_extent *entry, u32 turn)
{
	u32 shards = dstb_extent_shards(geo, entry, ~0U), i;

	for (i = 0; dstb_has_parity(geo) && i < geo->copies; i++)
		if (!(shards & BIT((turn + i) % geo->copies)))
			return (turn + i) % geo->copies;
	return 0;
}

/*
 * A policy does not know the shards, so it may keep two holders of one, and let another one go.
 * The holder of that shard then stays in place of the second of them.
 */
static void replace_duplicates(const struct dstb_geometry *geo, const struct dstb_extent *from,
			       struct dstb_extent *to)
{
	const struct dstb_extent wanted = *to;
	u32 k;

	for (k = 0, to->nr = 0; k < wanted.nr; k++)
		if (!(dstb_extent_shards(geo, to, ~0U) & BIT(wanted.shards[k])))
			dstb_extent_add(to, wanted.slots[k], wanted.shards[k]);
	for (k = 0; k < from->nr && to->nr < wanted.nr; k++)
		if (!(dstb_extent_shards(geo, to, ~0U) & BIT(from->shards[k])))
			dstb_extent_add(to, from->slots[k], from->shards[k]);
}

/**
 * dstb_plan_reserve() - choose slots for the new holders of an extent
 * @plan:	the plan
 * @from:	the entry of the extent
 * @nodes:	its wanted holders, all different
 * @nr:		length of @nodes
 * @to:		gets the new entry. Holders that stay keep their slots and shards
 *
 * Return: 0, or -ENOSPC if a new holder has no free slot.
 */
int dstb_plan_reserve(struct dstb_plan *plan, const struct dstb_extent *from, const u32 *nodes,
		      u32 nr, struct dstb_extent *to)
{
	const struct dstb_geometry *geo = &plan->map->geo;
	u32 slot, i, k;

	for (i = 0; i < nr; i++)
		if (dstb_extent_find(from, nodes[i]) == from->nr &&
		    plan->draft->nodes[nodes[i]].free_slots == plan->going[nodes[i]])
			return -ENOSPC;
	to->written = from->written;
	to->flags = from->flags;
	to->nr = 0;
	for (i = 0; i < nr; i++) {
		k = dstb_extent_find(from, nodes[i]);
		if (k < from->nr)
			dstb_extent_add(to, from->slots[k], from->shards[k]);
	}
	if (dstb_has_parity(geo) && nr == geo->copies)
		replace_duplicates(geo, from, to);
	for (i = 0; i < nr; i++) {
		if (dstb_extent_find(from, nodes[i]) < from->nr)
			continue;
		slot = take_slot(plan, nodes[i], from);
		dstb_extent_add(to, slot, missing_shard(geo, to, dstb_slot_index(slot)));
	}
	return 0;
}

/* Frees the slots of @gone on the nodes that @kept does not have. */
void dstb_plan_release(struct dstb_plan *plan, const struct dstb_extent *gone,
		       const struct dstb_extent *kept)
{
	u32 node, i;

	for (i = 0; i < gone->nr; i++) {
		node = dstb_slot_node(gone->slots[i]);
		if (dstb_extent_find(kept, node) < kept->nr)
			continue;
		__clear_bit(bit_of(plan, gone->slots[i]), plan->taken);
		plan->hint[node] = min(plan->hint[node], dstb_slot_index(gone->slots[i]));
		plan->draft->nodes[node].free_slots++;
	}
}

/*
 * Shows the policy the slots as free that a move will leave: @moves is 1 when it begins, and -1
 * when it ends. Otherwise a policy that balances would move a whole batch off a node that has only
 * one extent too many.
 */
void dstb_plan_expect(struct dstb_plan *plan, const struct dstb_extent *from,
		      const struct dstb_extent *to, int moves)
{
	u32 node, i;

	for (i = 0; i < from->nr; i++) {
		node = dstb_slot_node(from->slots[i]);
		if (dstb_extent_find(to, node) < to->nr)
			continue;
		plan->going[node] += moves;
		plan->draft->nodes[node].free_slots += moves;
	}
}

/* Returns how many holders of @to are none of @from. */
u32 dstb_count_new(const struct dstb_extent *from, const struct dstb_extent *to)
{
	u32 nr = 0, i;

	for (i = 0; i < to->nr; i++)
		nr += dstb_extent_find(from, dstb_slot_node(to->slots[i])) == from->nr;
	return nr;
}

/* Gives an extent of the plan's map the holders that the policy wants. Returns -ENOSPC or 0. */
static int move_at_once(struct dstb_plan *plan, u32 extent, struct dstb_forecast *forecast)
{
	struct dstb_place_ctx ctx;
	struct dstb_extent from, to;
	int err;

	dstb_map_get(plan->map, extent, &from);
	err = dstb_plan_ask(plan, extent, &from, &ctx);
	forecast->wrong += err == -EINVAL;
	if (err <= 0)
		return err == -ENOSPC ? err : 0;
	err = dstb_plan_reserve(plan, &from, ctx.wanted, ctx.nr_wanted, &to);
	if (err)
		return err;
	dstb_map_set(plan->map, extent, &to);
	dstb_plan_release(plan, &from, &to);
	forecast->moves++;
	forecast->to_copy += dstb_subextents_sectors(&plan->map->geo, from.written) *
			     dstb_count_new(&from, &to);
	return 0;
}

static u32 count_missing(const struct dstb_plan *plan)
{
	u32 missing = 0, extent, good, i;
	struct dstb_extent entry;

	for (extent = 0; extent < plan->map->geo.nr_extents; extent++) {
		dstb_map_get(plan->map, extent, &entry);
		for (i = 0, good = 0; i < entry.nr; i++)
			good += !(plan->draft->nodes[dstb_slot_node(entry.slots[i])].flags &
				  DSTB_VIEW_LEAVING);
		missing += plan->draft->layout.copies - min(good, plan->draft->layout.copies);
	}
	return missing;
}

/**
 * dstb_plan_run() - do a pass without any data: change the plan's map as the policy wants
 * @plan:	the plan, whose map no volume uses
 * @extents:	a bit for each extent to ask about; NULL for all
 * @forecast:	gets what has happened
 * @errmsg:	gets the error message
 *
 * Return: 0, -ENOPKG, -EINTR or -ENOMEM.
 */
int dstb_plan_run(struct dstb_plan *plan, const unsigned long *extents,
		  struct dstb_forecast *forecast, struct dstb_errmsg *errmsg)
{
	unsigned long *todo __free(kvfree) = NULL;
	u32 nr = plan->map->geo.nr_extents, rounds = 0, before, extent;
	int err;

	todo = kvcalloc(BITS_TO_LONGS(nr), sizeof(long), GFP_KERNEL);
	err = todo ? dstb_plan_begin(plan, errmsg) : -ENOMEM;
	if (err)
		return err;
	memset(forecast, 0, sizeof(*forecast));
	if (extents)
		bitmap_copy(todo, extents, nr);
	else
		bitmap_fill(todo, nr);
	do {
		before = forecast->moves;
		for_each_set_bit(extent, todo, nr)
			if (!fatal_signal_pending(current) && !move_at_once(plan, extent, forecast))
				__clear_bit(extent, todo);
	} while (forecast->moves != before && ++rounds < MAX_ROUNDS);
	dstb_plan_end(plan);
	forecast->no_room = bitmap_weight(todo, nr);
	forecast->missing = count_missing(plan);
	strscpy(forecast->why, plan->why);
	return fatal_signal_pending(current) ? -EINTR : 0;
}

/* Refuses a layout whose pass would fail: -EINVAL for a wrong answer, or -ENOSPC. */
int dstb_forecast_check(const struct dstb_forecast *forecast, const struct dstb_draft *draft,
			const struct dstb_geometry *geo, struct dstb_errmsg *errmsg)
{
	if (forecast->wrong)
		return dstb_error(errmsg, -EINVAL, "%s", forecast->why);
	if (forecast->missing && !forecast->no_room)
		return dstb_error(errmsg, -EINVAL,
				  "policy '%s' would leave extents with too few copies, or on a leaving node",
				  draft->policy);
	if (forecast->missing)
		return dstb_error(errmsg, -ENOSPC,
				  "the nodes that policy '%s' wants lack room for %llu MiB. Add a node first, or replace one with a larger disk",
				  draft->policy,
				  dstb_mib(dstb_extent_sectors(geo, forecast->missing)));
	return 0;
}
