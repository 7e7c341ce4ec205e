// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * spread: keeps some copies of each extent on any number of unequal nodes, and heals itself.
 *
 * The share of a node is its size times its weight. The copies of an extent are in different zones,
 * so no zone gets more than one copy of the volume. They are also on different machines, as long as
 * those have room. The copies of a node that stays away are rebuilt on the others. Otherwise an
 * extent moves only from a node above its share to one below.
 *
 * With the parameter retire, a disk that has had some errors or stalls loses its extents while it
 * still works. So the volume never lacks a copy.
 *
 * As an example, it shows a placement that is no formula: DST remembers the holders, so place()
 * only ranks the nodes. The value of a node is the part of the extents that it should hold.
 */
#include "dst_copies.bpf.h"

#define WHOLE	23	/* a value of 1 << WHOLE means all extents */
#define FIRST	0x8000000000000000ULL
#define REST	32
#define PLENTY	0x40000000ULL	/* more slots than any volume needs */

enum { MACHINES, APART, RETIRE };	/* indexes of priv. APART: there are enough machines */
enum spare { NO_SPARE, DISK, MACHINE, MOST };
/* CROWDED is added to a lower rank, if the machine has a copy already. */
enum rank {
	SETTLED, LAGGING, BELOW_SHARE, ABOVE_SHARE, HAS_ROOM, RETIRED, RETIRED_ROOM, CROWDED,
	GONE = 2 * CROWDED, UNFIT
};

static __always_inline __u64 share_of(struct dstb_layout_node node, bool weighted)
{
	return node.flags & DSTB_VIEW_LEAVING ? 0 : node.slots * (weighted ? node.weight : 1ULL);
}

/* Without a zone, a node counts as one. With APART, its machine does. */
static __always_inline bool same_zone(struct dstb_layout_args *args, struct dstb_layout_node a,
				      struct dstb_layout_node b)
{
	return a.zone == b.zone && (a.zone || (args->priv[APART] && a.machine == b.machine));
}

/*
 * Sets the value of each node to the share of its zone, with FIRST for one node of the zone. With a
 * @spare, that is unweighted, and the bits from REST on have what is left after such a loss.
 */
static __always_inline void sum_zones(struct dstb_layout_args *args, enum spare spare)
{
	__u32 i, j;

	bpf_for(i, 0, args->nr_nodes) {
		dstb_layout_set_value(args, i, FIRST);
		bpf_for(j, 0, args->nr_nodes) {
			struct dstb_layout_node node = dstb_get_node(args, i);
			struct dstb_layout_node other = dstb_get_node(args, j);
			__u64 share = share_of(other, !spare), sum = node.value;

			if (j != i && !same_zone(args, node, other))
				continue;
			sum += spare && sum & PLENTY ? 0 : share;
			if (spare && !(sum >> REST & PLENTY) &&
			    (spare == MACHINE ? other.machine != node.machine : j != i))
				sum += share << REST;
			dstb_layout_set_value(args, i, j < i ? sum & ~FIRST : sum);
		}
	}
}

/* Returns true if the zones can hold all copies of @size; with @spare, also after any such loss. */
static __always_inline bool zones_hold(struct dstb_layout_args *args, __u64 size, bool spare)
{
	__u64 room = 0, worst = 0;
	__u32 i;

	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = dstb_get_node(args, i);
		__u64 zone = node.value & ~FIRST, rest = spare ? zone >> REST : zone;
		__u64 usable = dstb_min(spare ? (__u32)zone : zone, size);

		room += node.value & FIRST ? usable : 0;
		worst = dstb_max(worst, usable - dstb_min(rest, size));
	}
	return room - worst >= size * args->copies;
}

/* Returns the largest size that the zones hold, by bisection. */
static __always_inline __u64 largest(struct dstb_layout_args *args, enum spare spare)
{
	__u32 bit;

	sum_zones(args, spare);
	args->capacity = 0;
	bpf_for(bit, 0, 49)
		if (zones_hold(args, args->capacity | (1ULL << 48) >> bit, spare))
			args->capacity |= (1ULL << 48) >> bit;
	return args->capacity;
}

int DSTB_PROG(layout, spread_layout, struct dstb_layout_args *args)
{
	int err = dstb_set_copies(args, dstb_layout_param(args, "copies", 2));
	__u64 spare = dstb_layout_param(args, "spare", MOST), capacity = 0, copy;
	__u64 heal = dstb_min(dstb_layout_param(args, "heal", 600), ~0U);
	__u32 i;

	if (err)
		return err;
	if (args->nr_nodes - args->nr_leaving > args->copies)
		args->heal_ms = dstb_min(heal * 1000, DSTB_NEVER_HEALS);
	args->priv[MACHINES] = dstb_layout_param(args, "machines", 1) && args->copies > 1 &&
			       dstb_has_machines(args);
	args->priv[RETIRE] = dstb_layout_param(args, "retire", 0);
	args->priv[APART] = args->priv[MACHINES];
	if (args->priv[APART] && !largest(args, NO_SPARE))
		args->priv[APART] = false;
	if (spare > DISK && args->priv[APART])
		capacity = largest(args, MACHINE);
	if (!capacity && spare && spare != MACHINE)
		capacity = largest(args, DISK);
	if (!capacity && spare && spare < MOST && !args->nr_extents)
		return dstb_layout_refuse(args,
					  "spare needs more nodes or zones, and spare=2 more machines. Add one, or give spare=0");
	/* Healing can't use each free slot: it may be on a node that has the extent already. */
	capacity = dstb_max(capacity * 7 / 8, dstb_min(capacity, dstb_fewest_slots(args))) ?: ~0U;
	copy = largest(args, NO_SPARE);
	if (!copy)
		return dstb_layout_refuse(args,
					  "there are fewer zones than copies. Add a node in another zone, or lower the parameter copies");
	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = dstb_get_node(args, i);
		__u64 whole = dstb_max(node.value & ~FIRST, copy), share = share_of(node, true);

		dstb_layout_set_value(args, i, (share << WHOLE) / whole + 1);
		if (share)
			capacity = dstb_min(capacity, whole / node.weight);
	}
	args->capacity = capacity;
	return dstb_copies_layout(args);
}

/* If a holder is not @healthy, the extent gets only the moves that it needs. */
static __always_inline enum rank rank_of(struct dstb_layout *layout, struct dstb_place *where,
					 const struct dstb_layout_node *node, bool holds,
					 bool healthy)
{
	__u64 used = node->slots - node->free_slots;
	__u64 share = node->value * layout->nr_extents >> WHOLE;

	if (node->flags & DSTB_VIEW_LEAVING)
		return UNFIT;
	if (node->flags & DSTB_VIEW_RETIRED && !node->absent_ms)
		return holds ? RETIRED : node->free_slots ? RETIRED_ROOM : UNFIT;
	if (holds && node->flags & DSTB_VIEW_IN_SYNC)
		return healthy && used > share ? ABOVE_SHARE : SETTLED;
	if (holds)
		return node->absent_ms > layout->heal_ms ? GONE : LAGGING;
	if (!node->free_slots || (node->absent_ms && where->nr_holders))
		return UNFIT;
	return used < share && where->nr_holders ? BELOW_SHARE : HAS_ROOM;
}

/* Returns how full a node is for its share. Noise of up to an extent varies its partners. */
static __always_inline __u64 load_of(const struct dstb_layout_node *node, __u32 i, __u32 extent)
{
	__u64 noise = dstb_hash((__u64)extent * DSTB_MAX_NODES + i) >> 56;

	return (((__u64)(node->slots - node->free_slots) << 8 | noise) << WHOLE) / node->value;
}

int DSTB_PROG(place, spread_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u8 holds[DSTB_MAX_NODES / 8] = {}, taken[DSTB_MAX_NODES / 8] = {};
	__u8 crowded[DSTB_MAX_NODES / 8] = {};
	bool healthy = true, same = where->nr_holders == layout->copies;
	__u32 i, k;

	if (!nodes)
		return -EINVAL;
	bpf_for(k, 0, where->nr_holders) {
		i = dstb_place_holder(where, k);
		dstb_set_add(holds, i);
		if (!(dstb_node(nodes, i)->flags & DSTB_VIEW_IN_SYNC) ||
		    dstb_node(nodes, i)->flags & (DSTB_VIEW_LEAVING | DSTB_VIEW_RETIRED))
			healthy = false;
	}
	bpf_for(k, 0, layout->copies) {
		__u64 best = (__u64)UNFIT << 60;
		__u32 zone, machine;

		/* The lowest key wins. It has the rank, the load, and the index. */
		bpf_for(i, 0, layout->nr_nodes) {
			const struct dstb_layout_node *node = dstb_node(nodes, i);
			__u64 rank = rank_of(layout, where, node, dstb_set_has(holds, i), healthy);
			__u64 load = load_of(node, i, where->extent);

			if (rank < CROWDED && dstb_set_has(crowded, node->machine & 255))
				rank += CROWDED;
			if (!dstb_set_has(taken, i))
				best = dstb_min(best, rank << 60 | load << 8 | i);
		}
		/* A holder that is gone stays, if that lets the extent replace another one. */
		same &= dstb_set_has(holds, best & 255);
		if (best >> 60 == UNFIT || (best >> 60 == GONE && same))
			return DSTB_PLACE_FULL;
		dstb_place_node(where, best & 255);
		dstb_set_add(taken, best & 255);
		zone = dstb_node(nodes, best & 255)->zone;
		machine = dstb_node(nodes, best & 255)->machine;
		if (layout->priv[MACHINES])
			dstb_set_add(crowded, machine & 255);
		/* A smaller volume is better than a new extent that one machine takes down. */
		bpf_for(i, 0, layout->nr_nodes) {
			if (!zone && (where->nr_holders || !layout->priv[APART]))
				break;
			if (dstb_node(nodes, i)->zone == zone &&
			    (zone || dstb_node(nodes, i)->machine == machine))
				dstb_set_add(taken, i);
		}
	}
	return DSTB_PLACE_NAMED;
}

int DSTB_PROG(judge, spread_judge, struct dstb_layout *layout, struct dstb_judge *judge)
{
	__u64 limit = layout->priv[RETIRE];

	judge->retired = limit && (judge->retired || judge->errors + judge->strikes >= limit);
	return dstb_copies_judge(layout, judge);
}

DSTB_POLICY(spread,
	    .description = "copies on different machines, on any number of nodes; heals itself",
	    .parameters = "copies: of each extent (default 2)\n"
			  "heal: seconds until a lost node is replaced (default 600)\n"
			  "spare: room for that: 0 none, 1 a disk, 2 a machine\n"
			  "retire: errors and stalls until a disk is emptied (default 0: never)\n"
			  "machines: 0 lets copies share one (default 1)\n"
			  DSTB_COPIES_PARAMETERS,
	    DSTB_COPIES_CALLBACKS,
	    .layout = (void *)spread_layout,
	    .place = (void *)spread_place,
	    .judge = (void *)spread_judge);
