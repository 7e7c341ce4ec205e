// SPDX-License-Identifier: GPL-2.0
/*
 * Reports which failures a volume survives, and has room to heal. All functions need set->lock.
 */
#include <net/genetlink.h>

#include "control/netlink.h"
#include "volume/volume.h"

/* Puts the bytes of the volume that @nr extents hold. */
int dstb_netlink_put_data(struct sk_buff *skb, int type, const struct dstb_geometry *geo, u32 nr)
{
	u64 sectors = dstb_extent_sectors(geo, nr) * dstb_holders_needed(geo);

	return dstb_netlink_put_bytes(skb, type, min(sectors, geo->capacity));
}

/* Returns how many extents a node could hold. */
static u32 room_of(const struct dstb_node *node)
{
	const struct dstb_geometry *geo = &node->set->map.geo;

	if (!dstb_node_is_awaited(node) || node->config.leaving)
		return 0;
	return min(dstb_geometry_slots(geo, node->data_sectors), geo->nr_extents);
}

/* Returns how many holders of an extent may share a machine or a zone. */
static u32 most_together(const struct dstb_geometry *geo)
{
	return dstb_has_parity(geo) ? geo->copies - geo->data : 1;
}

/* Returns the slots of node @i. With @machine, those of the machine whose first node it is. */
static u64 usable_slots(const struct dstb_node_set *set, u32 i, bool machine)
{
	u64 slots = 0;
	u32 k;

	for (k = 0; k < set->nr_data; k++) {
		if (k != i && !(machine && dstb_record_same_machine(&set->core->record, i, k)))
			continue;
		if (k < i)
			return 0;
		slots += room_of(set->nodes[k]);
	}
	return slots;
}

/* Returns the slots of the zone of node @i. Sets @first if no earlier node is in it. */
static u64 zone_slots(const struct dstb_node_set *set, u32 i, bool *first)
{
	u64 slots = 0;
	u32 k;

	*first = true;
	for (k = 0; k < set->nr_data; k++) {
		if (set->nodes[k]->config.zone != set->nodes[i]->config.zone)
			continue;
		*first &= k >= i;
		slots += room_of(set->nodes[k]);
	}
	return slots;
}

/* A zone, and with @machine a machine, each take only most_together() holders of an extent. */
static bool has_room_to_heal(const struct dstb_node_set *set, bool machine)
{
	u64 extents = set->map.geo.nr_extents, total = 0, largest = 0, own, zone;
	u64 most = extents * most_together(&set->map.geo);
	bool first;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		own = usable_slots(set, i, machine);
		if (!set->nodes[i]->config.zone) {
			total += min(own, most);
			largest = max(largest, min(own, most));
			continue;
		}
		zone = zone_slots(set, i, &first);
		total += first ? min(zone, most) : 0;
		largest = max(largest, min(zone, most) - min(zone - min(own, zone), most));
	}
	return total - largest >= extents * set->map.geo.copies;
}

/* Returns how many shards of an extent the machines could take, so that each may fail. */
static u32 count_places(const struct dstb_node_set *set, const u16 *machines)
{
	u32 places = 0, before, i, k;

	for (i = 0; i < set->nr_data; i++) {
		for (k = 0, before = 0; k < i; k++)
			before += machines[k] == machines[i] && room_of(set->nodes[k]);
		places += room_of(set->nodes[i]) && before < most_together(&set->map.geo);
	}
	return places;
}

/* Returns the extents that have too many holders on one machine, although another could help. */
static u32 count_colocated(const struct dstb_node_set *set)
{
	const struct dstb_geometry *geo = &set->map.geo;
	u16 machines[DSTB_MAX_NODES];
	u32 nr = 0, i;

	for (i = 0; i < set->nr_data; i++) {
		machines[i] = set->core->record.entries[i].machine;
		nr += !!usable_slots(set, i, true);
	}
	if (nr < 2 || nr == set->nr_data)
		return 0;
	if (!dstb_has_parity(geo))
		return dstb_map_count_colocated(&set->map, machines, min_t(u32, nr, geo->copies));
	if (count_places(set, machines) < geo->copies)
		return 0;
	return dstb_map_count_exposed(&set->map, machines);
}

int dstb_netlink_put_survival(struct sk_buff *skb, const struct dstb_node_set *set)
{
	bool has_votes = dstb_core_has_quorum_without(set->core, set->nr_nodes);

	return put_flag(skb, DST_A_VOLUME_ROOM_TO_HEAL, has_room_to_heal(set, false)) ?:
	       put_flag(skb, DST_A_VOLUME_ROOM_FOR_MACHINE, has_room_to_heal(set, true)) ?:
	       dstb_netlink_put_data(skb, DST_A_VOLUME_COLOCATED, &set->map.geo,
				     count_colocated(set)) ?:
	       put_flag(skb, DST_A_VOLUME_HAS_VOTES, has_votes) ?:
	       nla_put_u32(skb, DST_A_VOLUME_SPARE_VOTES, dstb_core_spare_votes(set->core));
}

/*
 * A node without a zone is in the zone of its machine. If no node of that machine has a zone or
 * data, a witness counts as in every zone.
 */
static bool is_in_zone(const struct dstb_node_set *set, u32 i, u32 zone)
{
	const struct dstb_node *node = set->nodes[i];
	bool unknown = node->config.witness;
	u32 k;

	if (node->config.zone || node->disk.here)
		return node->config.zone == zone;
	for (k = 0; k < set->nr_nodes; k++) {
		if (k == i || !dstb_record_same_machine(&set->core->record, i, k))
			continue;
		if (set->nodes[k]->config.zone == zone)
			return true;
		unknown &= set->nodes[k]->config.witness && !set->nodes[k]->config.zone;
	}
	return unknown;
}

/* Returns true if the volume needs the nodes of @zone; without one, those of the node's machine. */
static bool is_needed(const struct dstb_node *node, u32 zone)
{
	const struct dstb_core *core = node->set->core;
	bool lost[DSTB_MAX_NODES];
	u32 i;

	for (i = 0; i < core->record.nr; i++)
		lost[i] = zone ? is_in_zone(node->set, i, zone) :
				 dstb_record_same_machine(&core->record, node->index, i);
	return !dstb_core_keeps_quorum(core, lost) ||
	       !dstb_core_keeps_data(core, lost, DSTB_OTHERS_READY, core->map->geo.min_copies);
}

int dstb_netlink_put_domains(struct sk_buff *skb, const struct dstb_node *node)
{
	const struct dstb_entry *entry = &node->set->core->record.entries[node->index];
	u32 zone = node->config.zone;

	return nla_put_u32(skb, DST_A_NODE_MACHINE, entry->machine) ?:
	       nla_put_u32(skb, DST_A_NODE_VOTES, entry->votes) ?:
	       put_flag(skb, DST_A_NODE_HERE, node->disk.here) ?:
	       put_flag(skb, DST_A_NODE_MACHINE_NEEDED, is_needed(node, 0)) ?:
	       put_flag(skb, DST_A_NODE_ZONE_NEEDED, zone && is_needed(node, zone));
}
