// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * stripe: distributes chunks over the nodes in turn (RAID0), with copies if wanted (RAID10).
 *
 * Use it for throughput: many requests, or a large one, use all nodes at the same time. Each node
 * stores as much as the smallest one. The copies of an extent are in different zones, so a zone may
 * have at most one in "copies" of the nodes. If no machine has more, they are also on different
 * machines. The chunks and columns of a volume never change.
 *
 * As an example, it shows a placement that is a formula, with a table that layout() computes. The
 * nodes stand in a ring, and the value of node p names the node at position p. Copy k of extent e
 * is at position e * STEP + k * GAP. If nodes share a zone or a machine, they are neighbours in the
 * ring, and GAP leads out of it. Otherwise the copies are neighbours.
 */
#include "dst_copies.bpf.h"

enum { STEP, GAP };	/* indexes of priv */

#define BY_ZONE		(~0ULL << 32)
#define BY_MACHINE	(~0ULL >> 32)

static __always_inline __u64 key_of(struct dstb_layout_node node, __u64 by)
{
	return ((__u64)node.zone << 32 | node.machine) & by;
}

/* Puts node @i into the ring, which is sorted @by a key. Returns how many nodes have its key. */
static __always_inline __u32 join_ring(struct dstb_layout_args *args, __u32 i, __u64 by)
{
	__u64 key = key_of(dstb_get_node(args, i), by);
	/* Count down. The verifier would follow each round of a loop that counts from 0. */
	__u32 position = args->nr_nodes - args->nr_leaving, same = position, j;

	bpf_for(j, 0, args->nr_nodes) {
		struct dstb_layout_node other = dstb_get_node(args, j);
		__u64 its = key_of(other, by);

		if (other.flags & DSTB_VIEW_LEAVING)
			continue;
		position -= its > key || (its == key && j >= i);
		same -= its != key;
	}
	dstb_layout_set_value(args, position, i);
	return key ? same : 1;
}

/* Returns the most nodes that have one key. */
static __always_inline __u32 make_ring(struct dstb_layout_args *args, __u64 by)
{
	__u32 largest = 1, i;

	bpf_for(i, 0, args->nr_nodes) {
		__u32 size;

		if (dstb_get_node(args, i).flags & DSTB_VIEW_LEAVING)
			continue;
		size = join_ring(args, i, by);
		if (size > largest)
			largest = size;
	}
	return largest;
}

static __always_inline int set_chunks(struct dstb_layout_args *args, __u32 columns)
{
	__u64 now = (__u64)args->chunk << DSTB_SECTOR_SHIFT;
	__u64 bytes = dstb_layout_param(args, "stripe", now ?: 64 << 10);

	if (bytes < 4096 || bytes & (bytes - 1))
		return dstb_layout_refuse(args, "stripe is not a power of two of at least 4096");
	if (bytes < args->block_size)
		return dstb_layout_refuse(args, "stripe is less than the volume's block size");
	if (bytes >> DSTB_SECTOR_SHIFT > args->extent_sectors)
		return dstb_layout_refuse(args, "stripe is larger than an extent");
	if (now && bytes != now)
		return dstb_layout_refuse(args, "the stripe of a volume can't be changed");
	if (!args->nr_extents && columns > 1) {
		args->columns = columns;
		args->chunk = bytes >> DSTB_SECTOR_SHIFT;
	}
	return 0;
}

int DSTB_PROG(layout, stripe_layout, struct dstb_layout_args *args)
{
	int err = dstb_set_copies(args, dstb_layout_param(args, "copies", 1));
	__u32 n = args->nr_nodes - args->nr_leaving, copies = args->copies, largest;
	__u64 slots;

	if (err)
		return err;
	largest = copies > 1 ? make_ring(args, BY_ZONE) : 1;
	if (largest > n / copies)
		return dstb_layout_refuse(args,
					  "a zone has too many nodes to keep copies apart. Add nodes in other zones");
	if (dstb_layout_param(args, "machines", 1) && copies > 1 && dstb_has_machines(args))
		largest = dstb_max(largest, make_ring(args, largest > 1 ? ~0ULL : BY_MACHINE));
	if (largest == 1)
		make_ring(args, 0);
	args->priv[STEP] = largest > 1 ? 1 : copies;
	args->priv[GAP] = largest > 1 ? n / copies : 1;
	slots = dstb_fewest_slots(args);
	args->capacity = largest > 1 && n % copies ? slots / copies * n : slots * n / copies;
	return set_chunks(args, n / copies) ?: dstb_copies_layout(args);
}

int DSTB_PROG(place, stripe_place, struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u32 n = layout->nr_nodes - layout->nr_leaving, k;

	if (!nodes)
		return -EINVAL;
	bpf_for(k, 0, layout->copies) {
		__u64 position = where->extent * layout->priv[STEP] + k * layout->priv[GAP];
		__u32 node = dstb_node(nodes, position % n)->value;

		if (!dstb_fits(nodes, where, node))
			return DSTB_PLACE_FULL;
		dstb_place_node(where, node);
	}
	return DSTB_PLACE_NAMED;
}

int DSTB_PROG(assess, stripe_assess, struct dstb_layout *layout, struct dstb_assess *assess)
{
	return dstb_copies_assess(layout, assess);
}

DSTB_POLICY(stripe,
	    .description = "chunks go to the nodes in turn (RAID0, or RAID10 with copies)",
	    .parameters = "stripe: bytes of a chunk, a power of two (default 64k)\n"
			  "copies: copies of each chunk, in different zones (default 1)\n"
			  "machines: 0 lets copies share one (default 1)\n"
			  DSTB_COPIES_PARAMETERS,
	    DSTB_COPIES_CALLBACKS,
	    .layout = (void *)stripe_layout,
	    .place = (void *)stripe_place,
	    .assess = (void *)stripe_assess);
