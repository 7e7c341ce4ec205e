// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * spread: keeps some copies of each extent on any number of unequal nodes, and heals itself.
 *
 * The share of a node is its size times its weight. The copies of an extent are in different zones,
 * so no zone gets more than one copy of the volume. They are also on different machines, as long as
 * those have room. The copies of a node that stays away are rebuilt on the others. Otherwise an
 * extent moves only from a node above its share to one below.
 *
 * With the parameters data and parity, an extent has shards in place of copies. They are placed
 * alike. But with two parities, a zone or a machine takes two shards if there are too few of them.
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
#define RANK	59	/* the bit of a key at which its rank begins */
#define PLENTY	0x40000000ULL	/* more slots than any volume needs */

/* Indexes of priv. */
enum {
	MACHINES,
	APART,		/* there are enough machines */
	RETIRE,
	MAY_PAIR,	/* 1 if an extent survives the loss of two shards */
	PAIRS,		/* 1 if a zone must take two shards, even of a new extent */
	BIGGEST,	/* within layout(): the largest share of a node */
	LIMIT,		/* within layout(): no share counts for more in the sums */
};

enum spare { NO_SPARE, DISK, MACHINE, MOST };
/* COLOCATED is added to a lower rank, if the machine has a copy already; again for two shards. */
enum rank {
	SETTLED,
	LAGGING,
	BELOW_SHARE,
	ABOVE_SHARE,
	HAS_ROOM,
	WANTS_REPLACEMENT,
	WANTS_REPLACEMENT_ROOM,
	COLOCATED,
	GONE = 3 * COLOCATED,
	UNFIT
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
 * @spare, that is unweighted, and the bits from REST on have what is left after the loss of that
 * disk or machine.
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
			share = dstb_min(share, args->priv[LIMIT]);
			sum += spare && sum & PLENTY ? 0 : share;
			if (spare && !(sum >> REST & PLENTY) &&
			    (spare == MACHINE ? other.machine != node.machine : j != i))
				sum += share << REST;
			dstb_layout_set_value(args, i, j < i ? sum & ~FIRST : sum);
		}
	}
}

/*
 * Returns true if the zones can hold all copies of @size; with @spare, also after the loss that
 * sum_zones() has assumed.
 */
static __always_inline bool zones_hold(struct dstb_layout_args *args, __u64 size, bool spare)
{
	__u64 room = 0, worst = 0, most = size << args->priv[PAIRS];
	__u32 i;

	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = dstb_get_node(args, i);
		__u64 zone = node.value & ~FIRST, rest = spare ? zone >> REST : zone;
		__u64 usable = dstb_min(spare ? (__u32)zone : zone, most);

		room += node.value & FIRST ? usable : 0;
		worst = dstb_max(worst, usable - dstb_min(rest, most));
	}
	return room - worst >= size * args->copies;
}

/* A node takes one shard of an extent, even if its zone takes two. So the sums depend on @size. */
static __always_inline void update_sums(struct dstb_layout_args *args, __u64 size, enum spare spare)
{
	__u64 limit = args->priv[PAIRS] ? dstb_min(size, args->priv[BIGGEST]) : ~0ULL;

	if (limit == args->priv[LIMIT])
		return;
	args->priv[LIMIT] = limit;
	sum_zones(args, spare);
}

/* Returns the largest size that the zones hold, by bisection. The last round leaves its sums. */
static __always_inline __u64 largest(struct dstb_layout_args *args, enum spare spare)
{
	__u32 bit, i;

	args->priv[LIMIT] = 0;
	args->priv[BIGGEST] = 1;
	bpf_for(i, 0, args->nr_nodes)
		args->priv[BIGGEST] = dstb_max(share_of(dstb_get_node(args, i), !spare),
					       args->priv[BIGGEST]);
	args->capacity = 0;
	bpf_for(bit, 0, 50) {
		update_sums(args, args->capacity | (1ULL << 48) >> bit, spare);
		if (zones_hold(args, args->capacity | (1ULL << 48) >> bit, spare))
			args->capacity |= (1ULL << 48) >> bit;
	}
	return args->capacity;
}

static __always_inline int set_redundancy(struct dstb_layout_args *args)
{
	__u64 copies = dstb_layout_param(args, "copies", DSTB_NOT_GIVEN);
	__u64 data = dstb_layout_param(args, "data", DSTB_NOT_GIVEN);
	__u64 parity = dstb_layout_param(args, "parity", DSTB_NOT_GIVEN);

	args->priv[MAY_PAIR] = parity == 2;
	if (data == DSTB_NOT_GIVEN && parity == DSTB_NOT_GIVEN)
		return dstb_set_copies(args, dstb_layout_param(args, "copies", 2));
	if (copies != DSTB_NOT_GIVEN)
		return dstb_layout_refuse(args,
					  "a volume has either copies, or data and parity. Only a new volume can choose");
	if (data == DSTB_NOT_GIVEN || parity == DSTB_NOT_GIVEN)
		return dstb_layout_refuse(args,
					  "data and parity need each other, as in data=4 and parity=2");
	return dstb_set_shards(args, data, parity);
}

/* Sets APART and PAIRS to the strictest rule with which an extent fits. May refuse. */
static __always_inline int choose_rule(struct dstb_layout_args *args)
{
	__u32 rule;

	args->priv[LIMIT] = 1;
	bpf_for(rule, 0, 4) {
		args->priv[APART] = args->priv[MACHINES] & ~rule >> 1;
		args->priv[PAIRS] = args->priv[MAY_PAIR] & rule;
		sum_zones(args, NO_SPARE);
		if (zones_hold(args, 1, false))
			return 0;
	}
	if (args->data)
		return dstb_layout_refuse(args,
					  "a zone would get more shards than there are parities. Add a node in another zone");
	return dstb_layout_refuse(args,
				  "there are fewer zones than copies. Add a node in another zone, or lower the parameter copies");
}

/* Gives each node its final value. Lowers the capacity to where the first node is full. */
static __always_inline void deal_shares(struct dstb_layout_args *args, __u64 capacity)
{
	__u64 copy = largest(args, NO_SPARE);
	__u32 i;

	args->capacity = capacity;
	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = dstb_get_node(args, i);
		__u64 whole = dstb_max((node.value & ~FIRST) >> args->priv[PAIRS], copy);
		__u64 share = share_of(node, true), fits = whole / node.weight;
		__u64 value = (dstb_min(share, args->priv[LIMIT]) << WHOLE) / whole;

		dstb_layout_set_value(args, i, value + 1);
		if (share > args->priv[LIMIT])
			fits = ((__u64)node.slots << WHOLE) / value;
		if (share)
			args->capacity = dstb_min(args->capacity, fits);
	}
}

int DSTB_PROG(layout, spread_layout, struct dstb_layout_args *args)
{
	__u64 spare = dstb_layout_param(args, "spare", MOST), capacity = 0;
	__u64 heal = dstb_min(dstb_layout_param(args, "heal", 600), ~0U);
	int err = set_redundancy(args);

	if (err)
		return err;
	if (args->nr_nodes - args->nr_leaving > args->copies)
		args->heal_ms = dstb_min(heal * 1000, DSTB_NEVER_HEALS);
	args->priv[MACHINES] = dstb_layout_param(args, "machines", 1) && args->copies > 1 &&
			       dstb_has_machines(args);
	args->priv[RETIRE] = dstb_layout_param(args, "retire", 0);
	err = choose_rule(args);
	if (err)
		return err;
	if (spare > DISK && args->priv[APART])
		capacity = largest(args, MACHINE);
	if (!capacity && spare && spare != MACHINE)
		capacity = largest(args, DISK);
	if (!capacity && spare && spare < MOST && !args->nr_extents)
		return dstb_layout_refuse(args,
					  "spare needs more nodes or zones, and spare=2 more machines. Add one, or give spare=0");
	/* Healing can't use each free slot: it may be on a node that has the extent already. */
	capacity = dstb_max(capacity * 7 / 8, dstb_min(capacity, dstb_fewest_slots(args))) ?: ~0U;
	deal_shares(args, capacity);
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
	if (node->flags & DSTB_VIEW_WANTS_REPLACEMENT && !node->absent_ms)
		return holds ? WANTS_REPLACEMENT :
		       node->free_slots ? WANTS_REPLACEMENT_ROOM : UNFIT;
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

/* What follows from the holders that place() has named so far. */
struct chosen {
	__u8 taken[DSTB_MAX_NODES / 8];	/* nodes that can't be the next one */
	__u8 near[DSTB_MAX_NODES / 8];	/* nodes in the zone of a holder */
	__u8 once[DSTB_MAX_NODES / 8];	/* machines with a holder */
	__u8 twice[DSTB_MAX_NODES / 8];	/* with MAY_PAIR: machines with two */
};

static __always_inline __u64 colocation(struct dstb_layout *layout, const struct chosen *chosen,
					__u32 i, __u32 machine)
{
	__u64 shares = dstb_set_has(chosen->near, i);

	shares |= dstb_set_has(chosen->once, machine);
	return ((shares & ~layout->priv[PAIRS]) + dstb_set_has(chosen->twice, machine)) * COLOCATED;
}

static __always_inline void choose(struct dstb_layout *layout, struct dstb_place *where,
				   const struct dstb_layout_node *nodes, struct chosen *chosen,
				   __u32 node)
{
	__u32 zone = dstb_node(nodes, node)->zone, machine = dstb_node(nodes, node)->machine, i;
	__u64 pairs = layout->priv[PAIRS] | (where->nr_holders ? layout->priv[MAY_PAIR] : 0);

	dstb_place_node(where, node);
	dstb_set_add(chosen->taken, node);
	if (layout->priv[MAY_PAIR] && dstb_set_has(chosen->once, machine))
		dstb_set_add(chosen->twice, machine);
	if (layout->priv[MACHINES])
		dstb_set_add(chosen->once, machine);
	/* A smaller volume is better than a new extent that one machine takes down. */
	if (!zone && (where->nr_holders || !layout->priv[APART]))
		return;
	bpf_for(i, 0, layout->nr_nodes) {
		if (dstb_node(nodes, i)->zone != zone ||
		    (!zone && dstb_node(nodes, i)->machine != machine))
			continue;
		if (!pairs || dstb_set_has(chosen->near, i))
			dstb_set_add(chosen->taken, i);
		dstb_set_add(chosen->near, i);
	}
}

int DSTB_PROG(place, spread_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u8 holds[DSTB_MAX_NODES / 8] = {};
	struct chosen chosen = {};
	bool healthy = true, same = where->nr_holders == layout->copies;
	__u32 i, k;

	if (!nodes)
		return -EINVAL;
	bpf_for(k, 0, where->nr_holders) {
		i = dstb_place_holder(where, k);
		dstb_set_add(holds, i);
		if (!(dstb_node(nodes, i)->flags & DSTB_VIEW_IN_SYNC) ||
		    dstb_node(nodes, i)->flags & (DSTB_VIEW_LEAVING | DSTB_VIEW_WANTS_REPLACEMENT))
			healthy = false;
	}
	bpf_for(k, 0, layout->copies) {
		__u64 best = (__u64)UNFIT << RANK;

		/* The lowest key wins. It has the rank, the load, and the index. */
		bpf_for(i, 0, layout->nr_nodes) {
			const struct dstb_layout_node *node = dstb_node(nodes, i);
			__u64 rank = rank_of(layout, where, node, dstb_set_has(holds, i), healthy);
			__u64 load = load_of(node, i, where->extent);

			if (rank < COLOCATED)
				rank += colocation(layout, &chosen, i, node->machine);
			if (!dstb_set_has(chosen.taken, i))
				best = dstb_min(best, rank << RANK | load << 8 | i);
		}
		/* A holder that is gone stays, if that lets the extent replace another one. */
		same &= dstb_set_has(holds, best & 255);
		if (best >> RANK == UNFIT || (best >> RANK == GONE && same))
			return DSTB_PLACE_FULL;
		choose(layout, where, nodes, &chosen, best & 255);
	}
	return DSTB_PLACE_NAMED;
}

int DSTB_PROG(assess, spread_assess, struct dstb_layout *layout, struct dstb_assess *assess)
{
	__u64 limit = layout->priv[RETIRE];

	assess->wants_replacement =
		limit && (assess->wants_replacement || assess->errors + assess->penalties >= limit);
	return dstb_copies_assess(layout, assess);
}

DSTB_POLICY(spread,
	    .description = "copies or parity across machines, on any number of nodes; heals itself",
	    .parameters = "copies: of each extent (default 2)\n"
			  "data: in place of copies, shards of data: 2 to 14\n"
			  "parity: and shards of parity: 1 or 2\n"
			  "heal: seconds until a lost node is replaced (default 600)\n"
			  "spare: room for that: 0 none, 1 a disk, 2 a machine\n"
			  "retire: errors and stalls until a disk is emptied (default 0: never)\n"
			  "machines: 0 lets copies share one (default 1)\n"
			  DSTB_COPIES_PARAMETERS,
	    DSTB_COPIES_CALLBACKS,
	    .layout = (void *)spread_layout,
	    .place = (void *)spread_place,
	    .assess = (void *)spread_assess);
