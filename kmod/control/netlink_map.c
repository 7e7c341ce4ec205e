// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the extent map of a volume over netlink, and looks sectors up in it.
 */
#include <net/genetlink.h>

#include "control/netlink.h"
#include "volume/volume.h"

static u32 count_serving(const struct dstb_core *core, const struct dstb_extent *entry)
{
	u32 holders = 0, k;

	for (k = 0; k < entry->nr; k++)
		holders |= dstb_core_serves(core, entry, dstb_slot_node(entry->slots[k])) << k;
	return dstb_extent_copies(&core->map->geo, entry, holders);
}

/* A last holder serves only extents that have no holder in sync. Lost extents need no copy. */
static u32 count_least_copies(const struct dstb_node_set *set)
{
	u32 copies = dstb_copies_of(&set->map.geo, dstb_map_fewest(&set->map)), cursor = 0;
	struct dstb_extent entry;

	while (copies && !dstb_nodes_have_data(set, DSTB_ANY_NODE, DSTB_LINK_READY, copies))
		copies--;
	if (copies && !set->map.nr_lost)
		return copies;
	copies = dstb_copies_of(&set->map.geo, dstb_map_most(&set->map));
	while (copies && dstb_map_next_group(&set->map, &cursor, &entry))
		if (!(entry.flags & DST_DISK_EXTENT_LOST))
			copies = min(copies, count_serving(set->core, &entry));
	return copies;
}

/* Returns how many lost extents could take no write if they were cleared now. */
static u32 count_unplaced(const struct dstb_node_set *set)
{
	struct dstb_extent entry;
	u32 nr = 0, cursor = 0, alike;

	while (set->map.nr_lost && (alike = dstb_map_next_group(&set->map, &cursor, &entry)))
		if (entry.flags & DST_DISK_EXTENT_LOST &&
		    dstb_core_access(set->core, &entry, true) == DSTB_ACCESS_WAITS)
			nr += alike;
	return nr;
}

/* Returns the sectors of the volume that are in written subextents. */
static u64 count_written(const struct dstb_map *map)
{
	const struct dstb_geometry *geo = &map->geo;
	u64 subextents = map->nr_subextents;
	u32 extent;

	for (extent = 0; extent < dstb_journal_extents(geo); extent++)
		subextents -= dstb_count_subextents(dstb_map_written(map, extent));
	return min(subextents * dstb_holders_needed(geo) << dstb_subextent_shift(geo),
		   geo->capacity);
}

static int put_extents(struct sk_buff *skb, struct dstb_node_set *set)
{
	const struct dstb_geometry *geo = &set->map.geo;
	int err;

	spin_lock_irq(&set->lock);
	err = dstb_netlink_put_bytes(skb, DST_A_VOLUME_SIZE, geo->capacity) ?:
	      nla_put_u32(skb, DST_A_VOLUME_BLOCK_SIZE, geo->block_size) ?:
	      nla_put_u32(skb, DST_A_VOLUME_COPIES, geo->copies) ?:
	      nla_put_u32(skb, DST_A_VOLUME_DATA_SHARDS, geo->data) ?:
	      nla_put_u32(skb, DST_A_VOLUME_JOURNAL_EXTENTS, dstb_journal_extents(geo)) ?:
	      nla_put_u32(skb, DST_A_VOLUME_MIN_COPIES, geo->min_copies) ?:
	      dstb_netlink_put_bytes(skb, DST_A_VOLUME_MAX_SIZE,
				     dstb_geometry_capacity(geo, dstb_geometry_max_extents(geo))) ?:
	      dstb_netlink_put_bytes(skb, DST_A_VOLUME_EXTENT_SIZE, dstb_extent_sectors(geo, 1)) ?:
	      dstb_netlink_put_bytes(skb, DST_A_VOLUME_DATA_OFFSET, geo->data_offset) ?:
	      nla_put_u32(skb, DST_A_VOLUME_COLUMNS, geo->columns) ?:
	      nla_put_u32(skb, DST_A_VOLUME_CHUNK, geo->chunk << SECTOR_SHIFT) ?:
	      dstb_netlink_put_bytes(skb, DST_A_VOLUME_WRITTEN, count_written(&set->map)) ?:
	      dstb_netlink_put_data(skb, DST_A_VOLUME_SUSPECT, geo, set->map.nr_suspect) ?:
	      dstb_netlink_put_data(skb, DST_A_VOLUME_MAYBE_WRONG, geo, set->map.nr_maybe_wrong) ?:
	      dstb_netlink_put_data(skb, DST_A_VOLUME_MISMATCH_OVERFLOW, geo,
				    set->map.nr_overflow) ?:
	      dstb_netlink_put_data(skb, DST_A_VOLUME_UNAVAILABLE, geo,
				    dstb_core_count_unavailable(set->core)) ?:
	      dstb_netlink_put_data(skb, DST_A_VOLUME_LOST_EXTENTS, geo, set->map.nr_lost) ?:
	      dstb_netlink_put_data(skb, DST_A_VOLUME_LOST_UNPLACED, geo, count_unplaced(set)) ?:
	      nla_put_u32(skb, DST_A_VOLUME_LEAST_COPIES, count_least_copies(set)) ?:
	      dstb_netlink_put_survival(skb, set);
	spin_unlock_irq(&set->lock);
	return err;
}

/* Describes the shape of a volume, and its moves. Sleeps. */
int dstb_netlink_put_map(struct sk_buff *skb, struct dstb_volume *vol)
{
	const struct dstb_sync *sync = vol->members.sync;
	bool missing = dstb_binding_lost(&vol->set.binding);
	struct dstb_move_status status;

	dstb_moves_status(&vol->moves, &status);
	scoped_guard(mutex, &dstb_policy_lock)
		if (missing)
			strscpy(status.reason, vol->set.binding.refusal);
	return put_extents(skb, &vol->set) ?: put_flag(skb, DST_A_VOLUME_POLICY_MISSING, missing) ?:
	       put_flag(skb, DST_A_VOLUME_MOVING, status.running) ?:
	       put_flag(skb, DST_A_VOLUME_ZEROING, status.zeroing) ?:
	       put_flag(skb, DST_A_VOLUME_REMOVING, dstb_volume_is_removing(vol)) ?:
	       put_flag(skb, DST_A_VOLUME_PASS_DUE, READ_ONCE(vol->moves.left_out)) ?:
	       put_flag(skb, DST_A_VOLUME_RESYNC_DEFERRED, sync && dstb_resync_is_deferred(sync)) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_MOVE_DONE, status.done) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_MOVE_TOTAL, status.total) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_NO_ROOM, status.no_room) ?:
	       nla_put_string(skb, DST_A_VOLUME_MOVE_REASON, status.reason);
}

static int put_healing(struct sk_buff *skb, const struct dstb_node *node)
{
	u64 absent_ms = dstb_node_absent_ms(node);
	u32 heal_ms = dstb_node_heal_ms(node);

	if (dstb_node_is_awaited(node) || !node->set->map.used[node->index] ||
	    heal_ms == DSTB_NEVER_HEALS)
		return 0;
	return nla_put_flag(skb, DST_A_NODE_HEALS) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_HEAL_LEFT_MS,
				 heal_ms - min_t(u64, absent_ms, heal_ms), 0);
}

/* Describes the slots of a node. Any context. */
int dstb_netlink_put_slots(struct sk_buff *skb, struct dstb_node *node)
{
	const struct dstb_map *map = &node->set->map;
	unsigned long flags;
	int err;

	spin_lock_irqsave(&node->set->lock, flags);
	err = dstb_netlink_put_bytes(skb, DST_A_NODE_SIZE, node->data_sectors) ?:
	      dstb_netlink_put_bytes(skb, DST_A_NODE_USED,
				     dstb_extent_sectors(&map->geo, map->used[node->index])) ?:
	      put_flag(skb, DST_A_NODE_LEAVING, node->config.leaving) ?:
	      put_flag(skb, DST_A_NODE_CONTIGUOUS, dstb_map_is_contiguous(map, node->index)) ?:
	      put_healing(skb, node) ?: dstb_netlink_put_domains(skb, node);
	spin_unlock_irqrestore(&node->set->lock, flags);
	return err;
}

/* Parses and checks the range to look up. Without a length, it is as long as possible. */
static int map_range(struct genl_info *info, const struct dstb_volume *vol, u64 *sector, u32 *nr)
{
	struct nlattr **attrs = info->attrs;
	u64 capacity = vol->set.map.geo.capacity;
	u32 block = vol->set.map.geo.block_size >> SECTOR_SHIFT;

	if (GENL_REQ_ATTR_CHECK(info, DST_A_MAP_SECTOR))
		return dstb_error(msg_of(info), -EINVAL, "the sector is missing");
	*sector = nla_get_u64(attrs[DST_A_MAP_SECTOR]);
	*nr = dstb_netlink_u32(attrs[DST_A_MAP_NR_SECTORS], round_down(U32_MAX, block));
	if (*sector >= capacity)
		return dstb_attr_error(msg_of(info), attrs[DST_A_MAP_SECTOR], -ERANGE,
				       "sector %llu is past the end, the volume has %llu", *sector,
				       capacity);
	if (!*nr || *nr % block || *sector & (block - 1))
		return dstb_error(msg_of(info), -EINVAL,
				  "sector and length must be multiples of %u, and length can't be 0",
				  block);
	*nr = min_t(u64, *nr, capacity - *sector);
	return 0;
}

static int put_legs(struct sk_buff *skb, struct dstb_node_set *set, u64 sector, u32 nr)
{
	const struct dstb_geometry *geo = &set->map.geo;
	u64 run, address = dstb_address_of(geo, sector, &run);
	bool lost = dstb_map_flags(&set->map, address >> geo->shift) & DST_DISK_EXTENT_LOST;
	struct dstb_extent entry;
	u32 i;

	run = min(run, dstb_map_alike(&set->map, address));
	dstb_map_get(&set->map, address >> geo->shift, &entry);
	if (nla_put_string(skb, DST_A_MAP_VOLUME, set->client.name) ||
	    nla_put_u64_64bit(skb, DST_A_MAP_SECTOR, sector, 0) ||
	    nla_put_u32(skb, DST_A_MAP_NR_SECTORS, min_t(u64, nr, run)) ||
	    nla_put_u32(skb, DST_A_MAP_SHARD, dstb_column_of(geo, sector)) ||
	    nla_put_u32(skb, DST_A_MAP_EXTENT, address >> geo->shift) ||
	    put_flag(skb, DST_A_MAP_LOST, lost) ||
	    put_flag(skb, DST_A_MAP_UNWRITTEN, !lost && !dstb_map_has_data(&set->map, address)))
		return -EMSGSIZE;
	for (i = 0; i < entry.nr; i++) {
		const struct dstb_node *node = set->nodes[dstb_slot_node(entry.slots[i])];
		u64 at = dstb_extent_sectors(geo, dstb_slot_index(entry.slots[i])) +
			 (address & (dstb_extent_sectors(geo, 1) - 1));
		struct nlattr *nest = nla_nest_start(skb, DST_A_MAP_LEG);

		if (!nest || nla_put_u32(skb, DST_A_LEG_NODE, node->number) ||
		    nla_put_u32(skb, DST_A_LEG_SHARD, entry.shards[i]) ||
		    nla_put_u64_64bit(skb, DST_A_LEG_SECTOR, at, 0) ||
		    put_flag(skb, DST_A_LEG_IN_SYNC, dstb_node_in_sync(node)))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return 0;
}

/* Finds the start of the first lost extent from the one in the request on. */
static int find_lost(struct genl_info *info, const struct dstb_map *map, u64 *sector, u32 *nr)
{
	u32 extent = dstb_netlink_u32(info->attrs[DST_A_MAP_EXTENT], 0);
	const struct dstb_geometry *geo = &map->geo;

	extent = max(extent, dstb_journal_extents(geo));
	for (; map->nr_lost && extent < geo->nr_extents; extent++) {
		if (!(dstb_map_flags(map, extent) & DST_DISK_EXTENT_LOST))
			continue;
		*sector = dstb_sector_of(geo, dstb_extent_sectors(geo, extent));
		*nr = min(dstb_extent_sectors(geo, 1), geo->capacity - *sector);
		if (*sector < geo->capacity)
			return 0;
	}
	return dstb_error(msg_of(info), -ENODATA, "no further extent is lost");
}

static int put_run(struct sk_buff *skb, struct genl_info *info, struct dstb_volume *vol)
{
	u64 sector;
	u32 nr;
	int err;

	spin_lock_irq(&vol->set.lock);
	err = info->attrs[DST_A_MAP_LOST] ? find_lost(info, &vol->set.map, &sector, &nr) :
					    map_range(info, vol, &sector, &nr);
	err = err ?: put_legs(skb, &vol->set, sector, nr);
	spin_unlock_irq(&vol->set.lock);
	return err;
}

int dstb_nl_map_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_volume *vol = dstb_netlink_get_volume(info, info->attrs[DST_A_MAP_VOLUME]);
	struct sk_buff *reply;
	int err;

	if (IS_ERR(vol))
		return PTR_ERR(vol);
	reply = dstb_netlink_reply_new(info);
	err = reply ? put_run(reply, info, vol) : -ENOMEM;
	dstb_netlink_put_volume(vol);
	return dstb_netlink_reply_end(reply, info, err);
}
