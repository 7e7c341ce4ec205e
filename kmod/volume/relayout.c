// SPDX-License-Identifier: GPL-2.0
/*
 * The part of a change (change.c) that is another layout: other nodes, another size, or another
 * policy. After the command has edited the draft, these are the steps:
 *
 * 1. dstb_relayout_ask() calls layout(). dstb_relayout_copy() makes the new map from the old one.
 * 2. dstb_relayout_plan_pass() tries the pass that will follow, and refuses if that would fail.
 * 3. In a freeze, the new map replaces the old one.
 *
 * No data has moved by then. The pass does that afterwards, while requests go on.
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "volume/volume.h"

/* Fills in a new draft with the present layout. */
void dstb_relayout_begin(struct dstb_change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	u32 i;

	c->added = DSTB_NO_NODE;
	c->removed = DSTB_NO_NODE;
	c->moving = c->vol->members.super->mode & DST_DISK_MOVING;
	c->draft->layout.nr_extents = set->map.geo.nr_extents;
	for (i = 0; i < set->nr_data; i++)
		c->draft->nodes[i] = dstb_node_layout(set->nodes[i]);
	dstb_moves_describe(set, c->draft);
}

/* Puts the node that joins into the draft. */
void dstb_relayout_add(struct dstb_change *c)
{
	const struct dstb_node *node = c->joins;
	u32 index = node->index;
	struct dstb_layout_node *at = &c->draft->nodes[index];

	memmove(at + 1, at, (c->draft->layout.nr_nodes++ - index) * sizeof(*at));
	*at = dstb_node_layout(node);
	/* The node will be connected and in sync when the pass begins. */
	at->flags = DSTB_VIEW_HERE | DSTB_VIEW_IN_SYNC | (node->ep->at.path[0] ? DSTB_VIEW_LOCAL :
							  0);
	c->added = index;
}

/* Takes a node out of the draft. Its extents lose that holder. */
void dstb_relayout_remove(struct dstb_change *c, u32 index)
{
	struct dstb_layout_node *nodes = c->draft->nodes;
	u32 nr = --c->draft->layout.nr_nodes;

	memmove(nodes + index, nodes + index + 1, (nr - index) * sizeof(*nodes));
	memset(nodes + nr, 0, sizeof(*nodes));
	c->removed = index;
}

/* Calls layout(). @geo gets the shape of the volume with that layout. */
int dstb_relayout_ask(struct dstb_change *c, struct dstb_geometry *geo)
{
	const struct dstb_map *map = &c->vol->set.map;
	int err = dstb_draft_lay_out(c->draft, c->errmsg);
	u32 most;

	if (err)
		return err;
	scoped_guard(spinlock_irq, &c->vol->set.lock)
		most = dstb_map_most(map) - (c->removed != DSTB_NO_NODE &&
					     map->used[c->removed] == map->geo.nr_extents);
	*geo = map->geo;
	geo->copies = c->draft->layout.copies;
	geo->min_copies = c->draft->layout.min_copies;
	geo->width = max_t(u32, geo->copies + 1, most);
	return 0;
}

/* Makes the new map, with the holders of the old one. */
int dstb_relayout_copy(struct dstb_change *c, const struct dstb_geometry *geo)
{
	struct dstb_node_set *set = &c->vol->set;

	if (geo->width > DST_DISK_MAX_WIDTH || geo->nr_extents > dstb_geometry_max_extents(geo))
		return dstb_error(c->errmsg, -EFBIG, "the extent map has no room for %u copies",
				  geo->width - 1);
	c->map = kzalloc(sizeof(*c->map), GFP_KERNEL);
	if (!c->map)
		return -ENOMEM;
	c->effect->capacity = geo->capacity;
	c->effect->copies = geo->copies;
	return dstb_volume_check_witnesses(set, geo, c->errmsg) ?:
	       dstb_shape_copy(c->map, geo, &set->map, c->added, c->removed);
}

static int report_too_small(const struct dstb_change *c, u32 missing)
{
	return dstb_error(c->errmsg, -ENOSPC,
			  "the new disk is too small: %llu MiB are missing. Use a larger one",
			  dstb_mib(dstb_extent_sectors(&c->map->geo, missing)));
}

/* Returns true if the new node is to be one more holder of an extent, and nothing else changes. */
static bool wants_added(const struct dstb_change *c, struct dstb_plan *plan, u32 extent,
			const struct dstb_extent *from, struct dstb_place_ctx *ctx)
{
	u32 i;

	if (from->nr + 1 != c->draft->layout.copies || dstb_plan_ask(plan, extent, from, ctx) <= 0)
		return false;
	for (i = 0; i < ctx->nr_wanted; i++)
		if (ctx->wanted[i] != c->added &&
		    dstb_extent_find(from, ctx->wanted[i]) == from->nr)
			return false;
	return true;
}

static bool replaces_holder(const struct dstb_change *c, const struct dstb_extent *from,
			    struct dstb_place_ctx *ctx)
{
	for (ctx->nr_wanted = 0; ctx->nr_wanted < from->nr; ctx->nr_wanted++)
		ctx->wanted[ctx->nr_wanted] = dstb_slot_node(from->slots[ctx->nr_wanted]);
	if (dstb_extent_find(from, c->predecessor->index) == from->nr)
		return false;
	ctx->wanted[ctx->nr_wanted++] = c->added;
	return true;
}

/*
 * Makes the new node one more holder of the extents of its predecessor. Without a predecessor, it
 * gets the extents for which the policy wants only this additional holder. It is not in sync yet,
 * so its full resync fills these slots.
 */
int dstb_relayout_assign(struct dstb_change *c)
{
	struct dstb_plan *plan __free(dstb_plan) = dstb_plan_new(c->draft, c->map, NULL);
	int err = plan ? dstb_plan_begin(plan, c->errmsg) : -ENOMEM;
	struct dstb_extent from, to;
	struct dstb_place_ctx ctx;
	u32 missing = 0, extent;

	if (err)
		return err;
	for (extent = 0; extent < c->map->geo.nr_extents; extent++) {
		dstb_map_get(c->map, extent, &from);
		if (c->predecessor ? !replaces_holder(c, &from, &ctx) :
				     !wants_added(c, plan, extent, &from, &ctx))
			continue;
		if (dstb_plan_reserve(plan, &from, ctx.wanted, ctx.nr_wanted, &to)) {
			missing++;
			continue;
		}
		if (c->predecessor)
			to.shards[dstb_extent_find(&to, c->added)] =
				from.shards[dstb_extent_find(&from, c->predecessor->index)];
		dstb_map_set(c->map, extent, &to);
		c->effect->to_copy += dstb_subextents_sectors(&c->map->geo, to.written);
	}
	dstb_plan_end(plan);
	return missing ? report_too_small(c, missing) : 0;
}

/* Tries a pass on the new map. It follows the switch if it has moves, or copies are missing. */
int dstb_relayout_plan_pass(struct dstb_change *c)
{
	struct dstb_forecast forecast;
	int err = dstb_shape_forecast(c->draft, c->map, &c->vol->wi.locks, NULL, &forecast,
				      c->errmsg);

	if (err)
		return err;
	c->effect->to_copy += forecast.to_copy;
	if (forecast.moves || dstb_map_fewest(c->map) < c->map->geo.copies)
		c->moving = true;
	err = dstb_forecast_check(&forecast, c->draft, &c->map->geo, c->errmsg);
	if (err == -ENOSPC && c->added != DSTB_NO_NODE)
		return report_too_small(c, forecast.missing);
	return err;
}

/* Runs all steps before the switch, for a command that does not adjust the geometry. */
int dstb_relayout_plan(struct dstb_change *c)
{
	struct dstb_geometry geo;

	return dstb_relayout_ask(c, &geo) ?: dstb_relayout_copy(c, &geo) ?:
	       dstb_relayout_plan_pass(c);
}

/* Allocates what the new map needs. */
int dstb_relayout_alloc(struct dstb_change *c)
{
	dstb_map_prepare(c->map);
	return dstb_extent_lock_array_alloc(&c->locks, c->map->geo.nr_extents) ?:
	       dstb_io_pools_create(&c->pools, c->map->geo.width, c->draft->layout.nr_nodes);
}

/* First writes and discards have gone on since the map was copied. */
static void copy_flags(struct dstb_map *to, const struct dstb_map *from, u32 nr)
{
	struct dstb_extent entry;
	u32 extent;

	for (extent = 0; extent < nr; extent++) {
		if (dstb_map_written(to, extent) == dstb_map_written(from, extent) &&
		    dstb_map_flags(to, extent) == dstb_map_flags(from, extent))
			continue;
		dstb_map_get(to, extent, &entry);
		entry.written = dstb_map_written(from, extent);
		entry.flags = dstb_map_flags(from, extent);
		dstb_map_set(to, extent, &entry);
	}
}

static void exchange_maps(struct dstb_map *a, struct dstb_map *b)
{
	u32 *x = (u32 *)a, *y = (u32 *)b, i;

	/* A whole map is too large for the stack. */
	for (i = 0; i < sizeof(*a) / sizeof(*x); i++)
		swap(x[i], y[i]);
}

/*
 * When a node begins to leave, marks the nodes that it need not wait for. It stays only until the
 * data has as many copies as now, so it does not wait for nodes that are missing already. Without a
 * successor, it waits for the resyncs under way.
 */
static void excuse_missing(struct dstb_change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	bool begins = false, leaves = false;
	struct dstb_node *node;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		leaves |= set->nodes[i]->config.leaving;
		begins |= c->draft->nodes[i].flags & DSTB_VIEW_LEAVING;
	}
	for (i = 0; i < set->nr_data && !(begins && leaves); i++) {
		node = set->nodes[i];
		c->vol->members.super->nodes[i].excused = begins && i != c->added &&
			!dstb_node_is_whole(node) &&
			(!dstb_node_is_up(node) || c->added != DSTB_NO_NODE ||
			 READ_ONCE(node->health.assessment.verdict));
	}
}

static void apply_node(struct dstb_node *node, struct dstb_super_node *entry,
		       const struct dstb_layout_node *drafted)
{
	entry->leaving = drafted->flags & DSTB_VIEW_LEAVING;
	entry->weight = drafted->weight;
	entry->zone = drafted->zone;
	WRITE_ONCE(node->config.leaving, entry->leaving);
	WRITE_ONCE(node->config.weight, entry->weight);
	WRITE_ONCE(node->config.zone, entry->zone);
}

/* Brings the new map and extent locks up to date. On the meta_wq in the freeze, with nodes_lock. */
void dstb_relayout_catch_up(struct dstb_change *c)
{
	const struct dstb_map *old = &c->vol->set.map;
	u32 kept = min(old->geo.nr_extents, c->map->geo.nr_extents);

	copy_flags(c->map, old, kept);
	dstb_extent_locks_copy(&c->vol->wi.locks, &c->locks, kept);
}

/*
 * Replaces the map, after dstb_binding_switch() and the change of the table. The caller makes a
 * record, and calls dstb_relayout_applied(). On the meta_wq, with nodes_lock and set->lock.
 */
void dstb_relayout_apply(struct dstb_change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_node_set *set = &vol->set;
	u32 i;

	exchange_maps(&set->map, c->map);
	swap(vol->wi.locks.array, c->locks);
	swap(vol->path.pools, c->pools);
	set->nr_data = c->draft->layout.nr_nodes;
	excuse_missing(c);
	for (i = 0; i < set->nr_data; i++)
		apply_node(set->nodes[i], &vol->members.super->nodes[i], &c->draft->nodes[i]);
}

/* Puts the draft into the superblock, and starts the pass. On the meta_wq. */
void dstb_relayout_applied(struct dstb_change *c)
{
	struct dstb_volume *vol = c->vol;
	struct dstb_super *super = vol->members.super;

	if (c->map && strcmp(super->policy, c->draft->policy))
		dstb_assessment_new_policy(&vol->set);
	WRITE_ONCE(super->mode,
		   (super->mode & ~DST_DISK_MOVING) | (c->moving ? DST_DISK_MOVING : 0));
	if (c->map) {
		dstb_super_fill_params(super, c->draft);
		dstb_map_io_replaced(&vol->members, c->map);
		dstb_recovery_policy_changed(&vol->members);
	}
	dstb_moves_restart(&vol->moves, c->effect->to_copy);
}

static int reserve_on(struct dstb_node *node, const struct dstb_geometry *geo)
{
	return dstb_node_is_ready(node) ? dstb_map_io_reserve(node, geo) : 0;
}

/*
 * Reserves room for the new map on each disk. Fails only if a disk that the volume needs is full.
 * The commit meets any other error again, and handles it.
 */
int dstb_relayout_reserve(struct dstb_change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	u32 i;

	for (i = 0; c->map && i < set->nr_nodes; i++)
		if (reserve_on(set->nodes[i], &c->map->geo) == -ENOSPC &&
		    !dstb_node_is_spare(set->nodes[i], DSTB_OTHERS_READY))
			return dstb_error(c->errmsg, -ENOSPC,
					  "node %u has no space left for a larger map. Free some in its pool or its file system",
					  set->nodes[i]->number);
	return 0;
}

/* Frees the old map, or the new one if it was not used, and lets the worker go on. */
void dstb_relayout_end(struct dstb_change *c)
{
	if (c->draft)
		dstb_resync_resume(c->vol->members.sync);
	if (c->map)
		vfree(c->map->entries);
	kfree(c->map);
	kvfree(c->draft);
	dstb_extent_lock_array_free(&c->locks);
	dstb_io_pools_free(&c->pools);
	c->draft = NULL;
	c->map = NULL;
	memset(&c->locks, 0, sizeof(c->locks));
	memset(&c->pools, 0, sizeof(c->pools));
}
