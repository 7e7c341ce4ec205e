// SPDX-License-Identifier: GPL-2.0
/*
 * Gives a running volume another layout: other nodes, another size, or another policy. The commands
 * that do so share these steps, under the control_lock:
 *
 * 1. dstb_relayout_begin() pauses the worker, so that no extent moves. The command edits the draft.
 * 2. dstb_relayout_ask() calls layout(). dstb_relayout_copy() makes the new map from the old one.
 * 3. dstb_relayout_plan_pass() tries the pass that will follow, and refuses if that would fail.
 * 4. In a freeze, the new map replaces the old one, and a commit records it.
 *
 * No data has moved by then. The pass does that afterwards, while requests go on.
 */
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "members/inventory.h"
#include "volume/volume.h"

#define PAUSE_MS	10000

static int report_busy(struct netlink_ext_ack *extack, int err, const char *what)
{
	return dstb_error(extack, err, "%s while waiting for %s. Nothing was changed",
			  err == -EINTR ? "interrupted" : "timed out", what);
}

/* Makes a draft of the present layout. Call dstb_relayout_end() after an error, too. */
int dstb_relayout_begin(struct dstb_relayout *r)
{
	struct dstb_node_set *set = &r->vol->set;
	int err = dstb_resync_pause(r->vol->members.sync, PAUSE_MS);
	u32 i;

	if (err)
		return report_busy(r->extack, err, "the resync to pause");
	r->draft = dstb_draft_of(&set->binding);
	if (!r->draft) {
		dstb_resync_resume(r->vol->members.sync);
		return -ENOMEM;
	}
	r->added = DSTB_NO_NODE;
	r->removed = DSTB_NO_NODE;
	r->mode = r->vol->members.super->mode & DST_DISK_MOVING;
	r->draft->layout.nr_extents = set->map.geo.nr_extents;
	for (i = 0; i < set->nr_data; i++)
		r->draft->nodes[i] = dstb_node_layout(set->nodes[i]);
	dstb_moves_describe(set, r->draft);
	return 0;
}

/* Puts a node with data into the draft. */
void dstb_relayout_add(struct dstb_relayout *r, u32 index, const struct dstb_node *node)
{
	struct dstb_layout_node *at = &r->draft->nodes[index];

	memmove(at + 1, at, (r->draft->layout.nr_nodes++ - index) * sizeof(*at));
	*at = dstb_node_layout(node);
	/* So it will be when the pass begins. */
	at->flags = DSTB_VIEW_HERE | DSTB_VIEW_IN_SYNC | (node->config.path[0] ? DSTB_VIEW_LOCAL :
							  0);
	r->added = index;
}

/* Takes a node out of the draft. Its extents lose that holder. */
void dstb_relayout_remove(struct dstb_relayout *r, u32 index)
{
	struct dstb_layout_node *nodes = r->draft->nodes;
	u32 nr = --r->draft->layout.nr_nodes;

	memmove(nodes + index, nodes + index + 1, (nr - index) * sizeof(*nodes));
	memset(nodes + nr, 0, sizeof(*nodes));
	r->removed = index;
}

/* Calls layout(). @geo gets the shape of the volume with that layout. */
int dstb_relayout_ask(struct dstb_relayout *r, struct dstb_geometry *geo)
{
	const struct dstb_map *map = &r->vol->set.map;
	int err = dstb_draft_lay_out(r->draft, r->extack);
	u32 most;

	if (err)
		return err;
	scoped_guard(spinlock_irq, &r->vol->set.lock)
		most = dstb_map_most(map) - (r->removed != DSTB_NO_NODE &&
					     map->used[r->removed] == map->geo.nr_extents);
	*geo = map->geo;
	geo->copies = r->draft->layout.copies;
	geo->min_copies = r->draft->layout.min_copies;
	geo->width = max_t(u32, geo->copies + 1, most);
	return 0;
}

/* Makes the new map, with the holders of the old one. */
int dstb_relayout_copy(struct dstb_relayout *r, const struct dstb_geometry *geo)
{
	struct dstb_node_set *set = &r->vol->set;

	if (geo->width > DST_DISK_MAX_WIDTH || geo->nr_extents > dstb_geometry_max_extents(geo))
		return dstb_error(r->extack, -EFBIG, "the extent map has no room for %u copies",
				  geo->width - 1);
	r->map = kzalloc(sizeof(*r->map), GFP_KERNEL);
	if (!r->map)
		return -ENOMEM;
	r->effect->capacity = geo->capacity;
	r->effect->copies = geo->copies;
	return dstb_volume_check_witnesses(set, geo, r->extack) ?:
	       dstb_shape_copy(r->map, geo, &set->map, r->added, r->removed);
}

static int report_too_small(const struct dstb_relayout *r, u32 missing)
{
	return dstb_error(r->extack, -ENOSPC,
			  "the new disk is too small: %llu MiB are missing. Use a larger one",
			  dstb_mib(dstb_extent_sectors(&r->map->geo, missing)));
}

/* Returns true if the new node is to be one more holder of an extent, and nothing else changes. */
static bool wants_added(const struct dstb_relayout *r, struct dstb_plan *plan, u32 extent,
			const struct dstb_extent *from, struct dstb_place_ctx *ctx)
{
	u32 i;

	if (from->nr + 1 != r->draft->layout.copies || dstb_plan_ask(plan, extent, from, ctx) <= 0)
		return false;
	for (i = 0; i < ctx->nr_wanted; i++)
		if (ctx->wanted[i] != r->added &&
		    dstb_extent_find(from, ctx->wanted[i]) == from->nr)
			return false;
	return true;
}

static bool inherits(const struct dstb_relayout *r, u32 predecessor, const struct dstb_extent *from,
		     struct dstb_place_ctx *ctx)
{
	for (ctx->nr_wanted = 0; ctx->nr_wanted < from->nr; ctx->nr_wanted++)
		ctx->wanted[ctx->nr_wanted] = dstb_slot_node(from->slots[ctx->nr_wanted]);
	if (dstb_extent_find(from, predecessor) == from->nr)
		return false;
	ctx->wanted[ctx->nr_wanted++] = r->added;
	return true;
}

/*
 * Makes the new node one more holder of the extents of @predecessor. Without one, of those for
 * which the policy wants just that. It is not in sync yet, so its full resync fills these slots.
 */
int dstb_relayout_assign(struct dstb_relayout *r, u32 predecessor)
{
	struct dstb_plan *plan __free(dstb_plan) = dstb_plan_new(r->draft, r->map, NULL);
	int err = plan ? dstb_plan_begin(plan, r->extack) : -ENOMEM;
	struct dstb_extent from, to;
	struct dstb_place_ctx ctx;
	u32 missing = 0, extent;

	if (err)
		return err;
	for (extent = 0; extent < r->map->geo.nr_extents; extent++) {
		dstb_map_get(r->map, extent, &from);
		if (predecessor == DSTB_NO_NODE ? !wants_added(r, plan, extent, &from, &ctx) :
						  !inherits(r, predecessor, &from, &ctx))
			continue;
		if (dstb_plan_reserve(plan, &from, ctx.wanted, ctx.nr_wanted, &to)) {
			missing++;
			continue;
		}
		dstb_map_set(r->map, extent, &to);
		r->effect->to_copy += dstb_pieces_sectors(&r->map->geo, to.written);
	}
	dstb_plan_end(plan);
	return missing ? report_too_small(r, missing) : 0;
}

/* Tries a pass on the new map. If it would succeed and move anything, it follows the switch. */
int dstb_relayout_plan_pass(struct dstb_relayout *r)
{
	struct dstb_forecast forecast;
	int err = dstb_shape_forecast(r->draft, r->map, &r->vol->wi.gates, NULL, &forecast,
				      r->extack);

	if (err)
		return err;
	r->effect->to_copy += forecast.to_copy;
	if (forecast.moves)
		r->mode |= DST_DISK_MOVING;
	err = dstb_forecast_check(&forecast, r->draft, &r->map->geo, r->extack);
	if (err == -ENOSPC && r->added != DSTB_NO_NODE)
		return report_too_small(r, forecast.missing);
	return err;
}

/* Allocates what the new map needs. */
static int prepare(struct dstb_relayout *r)
{
	dstb_map_prepare(r->map);
	return dstb_gate_array_alloc(&r->gates, r->map->geo.nr_extents) ?:
	       dstb_io_pools_create(&r->pools, r->map->geo.width, r->draft->layout.nr_nodes);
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
 * A node that begins to leave stays until the copies are as many as now. So it does not wait for
 * nodes that are missing already. Without a successor, it waits for the resyncs under way.
 */
static void excuse_missing(struct dstb_relayout *r)
{
	struct dstb_node_set *set = &r->vol->set;
	bool begins = false, leaves = false;
	struct dstb_node *node;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		leaves |= set->nodes[i]->config.leaving;
		begins |= r->draft->nodes[i].flags & DSTB_VIEW_LEAVING;
	}
	for (i = 0; i < set->nr_data && !(begins && leaves); i++) {
		node = set->nodes[i];
		r->vol->members.super->nodes[i].excused = begins && i != r->added &&
			!dstb_node_is_whole(node) &&
			(!node->up || r->added != DSTB_NO_NODE || dstb_watch_is_flapping(node));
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

/*
 * Replaces the map, after dstb_binding_switch() and the change of the table. The caller makes a
 * record, and calls dstb_relayout_applied(). On the meta_wq, with nodes_lock and set->lock.
 */
void dstb_relayout_apply(struct dstb_relayout *r)
{
	struct dstb_volume *vol = r->vol;
	struct dstb_node_set *set = &vol->set;
	u32 kept = min(set->map.geo.nr_extents, r->map->geo.nr_extents), i;

	copy_flags(r->map, &set->map, kept);
	exchange_maps(&set->map, r->map);
	dstb_gates_swap(&vol->wi.gates, &r->gates, kept);
	swap(vol->path.pools, r->pools);
	set->nr_data = r->draft->layout.nr_nodes;
	excuse_missing(r);
	for (i = 0; i < set->nr_data; i++)
		apply_node(set->nodes[i], &vol->members.super->nodes[i], &r->draft->nodes[i]);
}

/* Puts the new layout into the superblock, and starts the pass. On the meta_wq. */
void dstb_relayout_applied(struct dstb_relayout *r)
{
	struct dstb_volume *vol = r->vol;
	struct dstb_super *super = vol->members.super;

	dstb_super_fill_params(super, r->draft);
	WRITE_ONCE(super->mode, (super->mode & ~DST_DISK_MOVING) | r->mode);
	dstb_map_io_replaced(&vol->members, r->map);
	dstb_recovery_policy_changed(&vol->members);
	dstb_moves_restart(&vol->moves, r->effect->to_copy);
}

/*
 * Switches to a layout with the same nodes. On the meta_wq, in a freeze, after
 * dstb_commit_may_amend(). Returns 0, or an error if nothing has changed. The caller commits.
 */
int dstb_relayout_switch(struct dstb_relayout *r)
{
	struct dstb_node_set *set = &r->vol->set;
	int err;

	guard(mutex)(&set->nodes_lock);
	err = dstb_binding_switch(&set->binding, r->draft, r->extack);
	if (err)
		return err;
	/* As with a new table of nodes, requests wait until a quorum has this record. */
	scoped_guard(spinlock_irq, &set->lock) {
		dstb_relayout_apply(r);
		dstb_core_resize(set->core);
	}
	dstb_relayout_applied(r);
	return 0;
}

static int reserve_on(struct dstb_node *node, const struct dstb_geometry *geo)
{
	if (!READ_ONCE(node->ready))
		return 0;
	return dstb_map_io_reserve(node, geo) ?: dstb_inventory_reserve(node, geo->nr_extents);
}

struct call {
	struct dstb_relayout *r;
	int (*fn)(struct dstb_relayout *r);
	int err;
};

/* The commit meets each other error again. A node that the volume can do without leaves then. */
static int reserve_map(struct dstb_relayout *r)
{
	struct dstb_node_set *set = &r->vol->set;
	u32 i;

	for (i = 0; r->map && i < set->nr_nodes; i++)
		if (reserve_on(set->nodes[i], &r->map->geo) == -ENOSPC &&
		    !dstb_node_is_spare(set->nodes[i], DSTB_OTHERS_READY))
			return dstb_error(r->extack, -ENOSPC,
					  "node %u has no space left for a larger map. Free some in its pool or its file system",
					  set->nodes[i]->number);
	return 0;
}

static void call_fn(void *arg)
{
	struct call *call = arg;

	call->err = reserve_map(call->r) ?: call->fn(call->r);
}

/* Returns the result of @fn, which runs on the meta_wq while no request and no resync does. */
int dstb_relayout_frozen(struct dstb_relayout *r, int (*fn)(struct dstb_relayout *r))
{
	struct call call = { r, fn };
	const char *what;
	int err = r->map ? prepare(r) : 0;

	if (err)
		return err;
	err = dstb_volume_freeze(r->vol, &what);
	if (err)
		return report_busy(r->extack, err, what);
	dstb_meta_call(r->vol->set.meta_wq, call_fn, &call);
	dstb_volume_thaw(r->vol);
	return call.err;
}

/* Frees the old map, or the new one if it was not used, and lets the worker go on. */
void dstb_relayout_end(struct dstb_relayout *r)
{
	if (r->draft)
		dstb_resync_resume(r->vol->members.sync);
	if (r->map)
		vfree(r->map->entries);
	kfree(r->map);
	kvfree(r->draft);
	dstb_gate_array_free(&r->gates);
	dstb_io_pools_free(&r->pools);
	*r = (struct dstb_relayout) { .vol = r->vol, .effect = r->effect, .extack = r->extack };
}
