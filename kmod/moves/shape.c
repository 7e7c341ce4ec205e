// SPDX-License-Identifier: GPL-2.0
/*
 * Makes maps that no volume uses yet: that of a new volume, and copies of another size or for other
 * nodes. All functions may sleep. The caller frees the entries with vfree(), also after an error.
 */
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "members/members.h"
#include "moves/plan.h"

static int new_map(struct dstb_map *map, const struct dstb_geometry *geo)
{
	void *entries = dstb_map_alloc(geo);

	if (!entries)
		return -ENOMEM;
	dstb_map_init(map, geo, entries);
	return 0;
}

/**
 * dstb_shape_copy() - copy a map
 * @to:		gets the copy. Extents that @from lacks have no holders
 * @geo:	its shape; wide enough
 * @from:	the map. Its holders must not change meanwhile
 * @added:	the index that a new node gets, or DSTB_NO_NODE
 * @removed:	the index of a node that loses its slots and its index, or DSTB_NO_NODE
 *
 * Return: 0 or -ENOMEM.
 */
int dstb_shape_copy(struct dstb_map *to, const struct dstb_geometry *geo,
		    const struct dstb_map *from, u32 added, u32 removed)
{
	u32 nr = min(geo->nr_extents, from->geo.nr_extents), extent, node, i;
	struct dstb_extent old, new;
	int err = new_map(to, geo);

	for (extent = 0; !err && extent < nr; extent++) {
		dstb_map_get(from, extent, &old);
		new.written = old.written;
		new.flags = old.flags;
		for (i = 0, new.nr = 0; i < old.nr; i++) {
			node = dstb_slot_node(old.slots[i]);
			if (node == removed)
				continue;
			node += (node >= added) - (node > removed);
			new.shards[new.nr] = old.shards[i];
			new.slots[new.nr++] = dstb_slot(node, dstb_slot_index(old.slots[i]));
		}
		dstb_map_set(to, extent, &new);
		cond_resched();
	}
	return err;
}

/**
 * dstb_shape_forecast() - find out what a pass would do, on a copy of a map
 * @draft:	the layout
 * @map:	the map
 * @locks:	for the heat of the extents, or NULL
 * @extents:	a bit for each extent of the pass; NULL for all
 * @forecast:	gets the result
 * @errmsg:	gets the error message
 *
 * Return: as dstb_plan_run().
 */
int dstb_shape_forecast(struct dstb_draft *draft, const struct dstb_map *map,
			const struct dstb_extent_locks *locks, const unsigned long *extents,
			struct dstb_forecast *forecast, struct dstb_errmsg *errmsg)
{
	struct dstb_map *copy __free(kfree) = kzalloc(sizeof(*copy), GFP_KERNEL);
	struct dstb_plan *plan __free(dstb_plan) = NULL;
	int err;

	if (!copy)
		return -ENOMEM;
	if (!dstb_shape_copy(copy, &map->geo, map, DSTB_NO_NODE, DSTB_NO_NODE))
		plan = dstb_plan_new(draft, copy, locks);
	err = plan ? dstb_plan_run(plan, extents, forecast, errmsg) : -ENOMEM;
	vfree(copy->entries);
	return err;
}

/* Returns how many extents the policy offers, as far as the slots could hold them. */
static u32 offered(const struct dstb_draft *draft, const struct dstb_geometry *geo)
{
	u32 slots = 0, i;

	for (i = 0; i < draft->layout.nr_nodes; i++)
		slots += draft->nodes[i].slots;
	return rounddown(min_t(u64, draft->capacity, slots / geo->copies) & U32_MAX, geo->columns);
}

/**
 * dstb_shape_size() - set the size of a volume
 * @draft:	its layout
 * @geo:	its shape, which gets the size
 * @capacity:	in sectors; 0 for the most that the policy offers, and the map has room for
 * @errmsg:	gets the error message
 *
 * Return: 0, -EINVAL, -EFBIG or -ENOSPC.
 */
int dstb_shape_size(const struct dstb_draft *draft, struct dstb_geometry *geo, u64 capacity,
		    struct dstb_errmsg *errmsg)
{
	u64 limit = min(dstb_geometry_capacity(geo, dstb_geometry_max_extents(geo)),
			DSTB_MAX_SECTORS);
	u64 room = dstb_geometry_capacity(geo, offered(draft, geo));
	u32 block = geo->block_size >> SECTOR_SHIFT;

	if (capacity & (block - 1))
		return dstb_error(errmsg, -EINVAL, "the size must be a multiple of %u bytes",
				  geo->block_size);
	if (capacity > limit)
		return dstb_advise(errmsg, -EFBIG, DST_ADVICE_MAX_SIZE,
				   "the volume can't grow beyond %llu MiB", dstb_mib(limit));
	if (!room && !capacity)
		return dstb_error(errmsg, -ENOSPC, "policy '%s' finds no room on these nodes",
				  draft->policy);
	if (capacity > max(room, geo->capacity))
		return dstb_error(errmsg, -ENOSPC,
				  "policy '%s' has room for %llu MiB on these nodes, so %llu MiB are missing. Give a smaller size, or provide more disk space",
				  draft->policy, dstb_mib(room), dstb_mib(capacity - room));
	geo->capacity = capacity ?: round_down(min(room, limit), block);
	geo->nr_extents = dstb_geometry_extents(geo, geo->capacity);
	return 0;
}

/* Ends a map after @nr extents. */
static void cut(struct dstb_map *map, u32 nr)
{
	const struct dstb_extent none = {};
	u32 extent;

	for (extent = nr; extent < map->geo.nr_extents; extent++)
		dstb_map_set(map, extent, &none);
	memset(dstb_map_entry(map, nr), 0, dstb_entries_bytes(&map->geo, map->geo.nr_extents - nr));
	map->nr_with[0] = 0;
	map->nr_distinct[0] = 0;
	map->geo.nr_extents = nr;
	map->geo.capacity = dstb_geometry_capacity(&map->geo, nr);
}

/* Places new extents from *@extent on. After an error, that is the one that has failed. */
static int place_new(struct dstb_plan *plan, u32 *extent)
{
	const struct dstb_extent from = {};
	struct dstb_place_ctx ctx;
	struct dstb_extent to;
	int err;

	for (; *extent < plan->map->geo.nr_extents; ++*extent) {
		err = fatal_signal_pending(current) ? -EINTR :
			dstb_plan_ask(plan, *extent, &from, &ctx);
		if (err > 0)
			err = dstb_plan_reserve(plan, &from, ctx.wanted, ctx.nr_wanted, &to);
		if (err)
			return err;
		dstb_map_set(plan->map, *extent, &to);
	}
	return 0;
}

/**
 * dstb_shape_extend() - let the policy place the new extents of a map, which are unwritten
 * @draft:	the layout
 * @map:	the map
 * @first:	its first extent without holders
 * @exact:	fail if not all of them find room. Otherwise the map ends where the room does
 * @errmsg:	gets the error message
 *
 * Return: 0; -ENOSPC; -EINVAL for a wrong answer; or the errors of dstb_plan_run().
 */
int dstb_shape_extend(struct dstb_draft *draft, struct dstb_map *map, u32 first, bool exact,
		      struct dstb_errmsg *errmsg)
{
	struct dstb_plan *plan __free(dstb_plan) = dstb_plan_new(draft, map, NULL);
	int err = plan ? dstb_plan_begin(plan, errmsg) : -ENOMEM;
	u32 end = first;

	if (err)
		return err;
	err = place_new(plan, &end);
	dstb_plan_end(plan);
	if (err == -EINVAL)
		return dstb_error(errmsg, err, "%s", plan->why);
	if (err != -ENOSPC)
		return err;
	end = rounddown(end, map->geo.columns);
	if (exact || end <= max(first, dstb_journal_extents(&map->geo)))
		return dstb_error(errmsg, err, "policy '%s' finds no room for the last %llu MiB",
				  draft->policy,
				  dstb_mib(dstb_geometry_capacity(&map->geo, map->geo.nr_extents) -
					   dstb_geometry_capacity(&map->geo, end)));
	cut(map, end);
	draft->layout.nr_extents = end;
	return 0;
}

static u64 data_sectors(const struct dstb_geometry *geo, const struct dstb_shape *shape, u32 node)
{
	return dstb_node_safe_capacity(geo, shape->sizes[node], shape->tight);
}

/* Asks for a layout with the extents of @geo, which gets its outputs. */
static int lay_out(struct dstb_draft *draft, struct dstb_geometry *geo,
		   const struct dstb_shape *shape, struct dstb_errmsg *errmsg)
{
	struct dstb_layout *layout = &draft->layout;
	int err;
	u32 i;

	layout->block_size = geo->block_size;
	layout->extent_sectors = dstb_extent_sectors(geo, 1);
	layout->columns = 1;
	layout->chunk = 0;
	for (i = 0; i < layout->nr_nodes; i++) {
		draft->nodes[i].slots = dstb_geometry_slots(geo, data_sectors(geo, shape, i));
		draft->nodes[i].free_slots = draft->nodes[i].slots;
	}
	err = dstb_draft_lay_out(draft, errmsg);
	geo->columns = layout->columns;
	geo->chunk = layout->chunk;
	geo->copies = layout->copies;
	geo->data = layout->data;
	geo->width = layout->copies + 1;
	geo->min_copies = layout->min_copies;
	return err;
}

/* The size of extents follows from that of the volume, so the policy is asked twice. */
static int choose_extents(struct dstb_draft *draft, struct dstb_geometry *geo,
			  const struct dstb_shape *shape, struct dstb_errmsg *errmsg)
{
	u64 capacity = shape->capacity, largest = 0;
	int err;
	u32 i;

	if (!capacity && !shape->limit) {
		for (i = 0; i < draft->layout.nr_nodes; i++)
			largest = max(largest, shape->sizes[i]);
		dstb_geometry_choose(geo, largest);
		if (geo->data_offset == DST_DISK_LARGE_META_SECTORS)
			geo->data_offset = DST_DISK_META_SECTORS;
		/* The policy may need larger extents than these. It is asked again in any case. */
		err = lay_out(draft, geo, shape, NULL);
		capacity = err ? largest : dstb_geometry_capacity(geo, offered(draft, geo));
	}
	dstb_geometry_choose(geo, shape->limit ?: dstb_geometry_default_limit(capacity));
	if (shape->limit > DSTB_PADDED_LIMIT && !lay_out(draft, geo, shape, NULL))
		dstb_geometry_choose(geo, dstb_geometry_pad_limit(geo, shape->limit));
	for (i = 0; i < draft->layout.nr_nodes; i++)
		if (!(data_sectors(geo, shape, i) >> geo->shift))
			return dstb_advise(errmsg, -ENOSPC, DST_ADVICE_SMALL_DISK,
					   "node %u is too small for this volume: its metadata and one extent need more than %llu MiB",
					   i,
					   dstb_mib(geo->data_offset + dstb_extent_sectors(geo, 1) +
						    DST_DISK_TAIL_SECTORS));
	return lay_out(draft, geo, shape, errmsg);
}

static int fit(struct dstb_draft *draft, struct dstb_geometry *geo, struct dstb_shape *shape,
	       bool tight, struct dstb_errmsg *errmsg)
{
	*geo = (struct dstb_geometry) { .block_size = shape->block_size };
	shape->tight = tight;
	return choose_extents(draft, geo, shape, errmsg) ?:
	       dstb_shape_size(draft, geo, shape->capacity, errmsg);
}

/**
 * dstb_shape_new() - make the map of a new volume
 * @draft:	has the policy, its parameters, the uuid, and the weights and zones of the nodes.
 *		Gets the layout
 * @map:	gets the map
 * @shape:	what the operator asks for
 * @errmsg:	gets the error message
 *
 * Return: 0 or a negative errno.
 */
int dstb_shape_new(struct dstb_draft *draft, struct dstb_map *map, struct dstb_shape *shape,
		   struct dstb_errmsg *errmsg)
{
	struct dstb_geometry geo;
	int err;
	u32 i;

	if (shape->limit && shape->limit < shape->capacity)
		return dstb_error(errmsg, -EINVAL, "the size is larger than the maximum size");
	shape->tight = shape->capacity && fit(draft, &geo, shape, false, NULL) == -ENOSPC &&
		       !fit(draft, &geo, shape, true, NULL);
	err = fit(draft, &geo, shape, shape->tight, errmsg) ?: new_map(map, &geo);
	if (err)
		return err;
	for (i = 0; i < draft->layout.nr_nodes; i++)
		shape->sizes[i] = data_sectors(&geo, shape, i);
	return dstb_shape_extend(draft, map, 0, shape->capacity, errmsg);
}
