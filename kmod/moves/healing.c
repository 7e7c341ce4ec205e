// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out whether the policy heals, for the operator. Only place() knows that, so it is asked
 * what it would answer if a node had been away for longer, or if each node had room.
 *
 * Its questions run in the resync's worker. Their answers move nothing.
 */
#include <linux/slab.h>

#include "moves/moves.h"

/* Gives each full node of a draft one free slot, and a bit in @full. Returns true if any. */
static bool pretend_room(struct dstb_draft *draft, unsigned long *full)
{
	u32 i;

	bitmap_zero(full, DSTB_MAX_NODES);
	for (i = 0; i < draft->layout.nr_nodes; i++) {
		if (draft->nodes[i].free_slots || !draft->nodes[i].slots)
			continue;
		draft->nodes[i].free_slots = 1;
		__set_bit(i, full);
	}
	return !bitmap_empty(full, DSTB_MAX_NODES);
}

/* Returns true if the policy wants holders for an extent, and @node is none of them. */
static bool replaces(struct dstb_plan *plan, u32 extent, u32 node)
{
	struct dstb_place_ctx ctx;
	struct dstb_extent from;
	u32 i;

	dstb_map_get(plan->map, extent, &from);
	if (dstb_plan_ask(plan, extent, &from, &ctx) <= 0)
		return false;
	for (i = 0; i < ctx.nr_wanted; i++)
		if (ctx.wanted[i] == node)
			return false;
	return true;
}

/**
 * dstb_healing_lacks_room() - find out why the policy leaves an extent where it is
 * @set:	the nodes of the volume
 * @plan:	a plan of its map, after dstb_plan_begin()
 * @extent:	the number of the extent
 * @from:	its entry
 *
 * Return: true if the policy keeps a lost holder only because other nodes are full.
 */
bool dstb_healing_lacks_room(const struct dstb_node_set *set, struct dstb_plan *plan, u32 extent,
			     const struct dstb_extent *from)
{
	DECLARE_BITMAP(full, DSTB_MAX_NODES);
	bool lacks = false;
	u32 node, i, k;

	for (i = 0; i < from->nr && !lacks; i++) {
		node = dstb_slot_node(from->slots[i]);
		if (dstb_node_keeps_up(set->nodes[node]))
			continue;
		lacks = pretend_room(plan->draft, full) && replaces(plan, extent, node);
		for_each_set_bit(k, full, DSTB_MAX_NODES)
			plan->draft->nodes[k].free_slots = 0;
	}
	return lacks;
}

/* Returns the shortest absence after which the first extent of a node gets another holder. */
static u32 find_delay(struct dstb_plan *plan, u32 node)
{
	u32 *absent_ms = &plan->draft->nodes[node].absent_ms, real = *absent_ms;
	u32 extent = 0, low = 1, high = DSTB_NEVER_HEALS;

	while (extent < plan->map->geo.nr_extents && !dstb_map_holds(plan->map, extent, node))
		extent++;
	while (extent < plan->map->geo.nr_extents && low < high) {
		*absent_ms = low + (high - low) / 2;
		if (replaces(plan, extent, node))
			high = *absent_ms;
		else
			low = *absent_ms + 1;
	}
	*absent_ms = real;
	return high;
}

static bool needs_delay(const struct dstb_node *node, bool again)
{
	return !dstb_node_keeps_up(node) && (again || !READ_ONCE(node->health.heal_ms));
}

/* Sets health.heal_ms of the lost nodes: when they are new, and again before each pass. */
void dstb_healing_predict(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	bool again = READ_ONCE(moves->wanted), due = false, asks;
	struct dstb_draft *draft __free(kvfree) = NULL;
	struct dstb_plan *plan __free(dstb_plan) = NULL;
	DECLARE_BITMAP(full, DSTB_MAX_NODES);
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		due |= needs_delay(set->nodes[i], again);
	if (due)
		draft = dstb_draft_of(&set->binding);
	if (draft)
		plan = dstb_plan_new(draft, &set->map, &moves->members->wi->gates);
	if (!plan)
		return;
	dstb_moves_describe(set, draft);
	pretend_room(draft, full);
	asks = !dstb_binding_lost(&set->binding) && !dstb_plan_begin(plan, NULL);
	for (i = 0; i < set->nr_data; i++)
		if (needs_delay(set->nodes[i], again))
			WRITE_ONCE(set->nodes[i]->health.heal_ms,
				   asks ? find_delay(plan, i) : DSTB_NEVER_HEALS);
	if (asks)
		dstb_plan_end(plan);
}

/* Computes the room that a pass would lack. Extents with too few copies ask for no pass. */
void dstb_healing_count_room(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	struct dstb_draft *draft __free(kvfree) = dstb_draft_of(&set->binding);
	struct dstb_forecast forecast;

	if (!draft || dstb_binding_lost(&set->binding) ||
	    draft->layout.copies != set->map.geo.copies)
		return;
	dstb_moves_describe(set, draft);
	if (dstb_shape_forecast(draft, &set->map, &moves->members->wi->gates, NULL, &forecast,
				NULL))
		return;
	scoped_guard(spinlock_irq, &moves->lock)
		moves->status.no_room = dstb_extent_sectors(&set->map.geo, forecast.no_room);
}

/*
 * Takes from the record for how long each node has been outdated, so that neither a restart nor a
 * failover sets its clock back. That of an asynchronous copy has not run. Process context.
 */
void dstb_healing_set_clocks(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	time64_t now = ktime_get_real_seconds();
	const struct dstb_super_node *entry;
	struct dstb_node_health *health;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++) {
		entry = &members->super->nodes[i];
		health = &set->nodes[i]->health;
		if (!entry->outdated || entry->outdated > now || entry->async)
			continue;
		health->behind_ms = (now - entry->outdated) * MSEC_PER_SEC;
		health->absent_since = jiffies;
	}
}
