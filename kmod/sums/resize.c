// SPDX-License-Identifier: GPL-2.0
/*
 * Moves the tables when the data areas get another size (C22). The caller holds the control lock.
 */
#include "sums/sums.h"

#define STEP	1024	/* pages for one write-back */

static u64 table_of(const struct dstb_node *node, u64 size)
{
	const struct dstb_geometry *geo = &node->set->map.geo;

	return dstb_extent_sectors(geo, dstb_geometry_slots(geo, size));
}

/* Returns true if the table of a node moves, and the old and the new one overlap. */
static bool tables_overlap(const struct dstb_node *node, u64 size)
{
	u64 low = min(size, node->data_sectors), high = max(size, node->data_sectors);
	u64 step = table_of(node, high) - table_of(node, low);

	return step && step < dstb_geometry_sums_sectors(&node->set->map.geo, low);
}

/* The summing pass is still to come to the data from @summed on. */
static bool rewrite(struct dstb_sums *sums, u64 summed)
{
	const struct dstb_geometry *geo = &sums->set->map.geo;
	u32 len = dstb_page_sectors(sums), nr = 0, shard, written;
	u64 address, end = min(summed, dstb_address_end(geo));
	bool ok = true;

	for (address = 0; address < end; address += len) {
		cond_resched();
		scoped_guard(spinlock_irq, &sums->set->lock)
			written = dstb_map_written(&sums->set->map, address >> geo->shift);
		if (!written)
			continue;
		for (shard = 0; shard < dstb_nr_shards(geo); shard++)
			dstb_sums_touch(sums, address, shard, len);
		if (!(++nr % STEP))
			ok &= dstb_sums_store(sums);
	}
	return dstb_sums_store(sums) && ok && sums->ops->flush(sums->set);
}

/* Gives the disks that grow a second table, while requests go on. Sleeps. */
void dstb_sums_prepare_resize(struct dstb_sums *sums, struct dstb_sums_resize *z, const u64 *sizes)
{
	struct dstb_node_set *set = sums->set;
	bool moves = false, overlap = false;
	struct dstb_node *node;
	u32 i;

	for (i = 0; sums->on && i < set->nr_data; i++) {
		node = set->nodes[i];
		if (table_of(node, sizes[i]) == table_of(node, node->data_sectors))
			continue;
		moves = true;
		overlap |= tables_overlap(node, sizes[i]);
	}
	*z = (struct dstb_sums_resize) {};
	if (!moves)
		return;
	for (i = 0; !overlap && i < set->nr_data; i++)
		if (table_of(set->nodes[i], sizes[i]) >
		    table_of(set->nodes[i], set->nodes[i]->data_sectors))
			WRITE_ONCE(set->nodes[i]->sums.other_size, sizes[i]);
	z->covered = READ_ONCE(sums->state.summed);
	scoped_guard(mutex, &sums->store_lock)
		z->floor = (struct dstb_stamp) { sums->state.era, sums->count + 1 };
	if (overlap || !rewrite(sums, z->covered))
		z->covered = 0;
}

/* Lets the next record void the old tables. In the freeze, before the nodes get the @sizes. */
void dstb_sums_switch_size(struct dstb_sums *sums, struct dstb_sums_resize *z, const u64 *sizes)
{
	struct dstb_node *node;
	u32 i;

	if (!z->floor.era)
		return;
	guard(spinlock_irq)(&sums->set->lock);
	sums->state.floor = z->floor;
	sums->state.summed = min(sums->state.summed, z->covered);
	for (i = 0; i < sums->set->nr_data; i++) {
		node = sums->set->nodes[i];
		node->sums.other_size = 0;
		if (!z->covered ||
		    table_of(node, sizes[i]) >= table_of(node, node->data_sectors))
			continue;
		/* A disk that shrinks keeps its old table for now. A crash would lose it. */
		node->sums.other_size = node->data_sectors;
		z->summed = z->summed ?: sums->state.summed;
		sums->state.summed = 0;
	}
}

/* Ends the second tables, whether a quorum has @stored the new size or not. Sleeps. */
void dstb_sums_finish_resize(struct dstb_sums *sums, const struct dstb_sums_resize *z, bool stored)
{
	u32 i;

	if (z->summed && stored && rewrite(sums, z->summed)) {
		dstb_sums_note_summed(sums, z->summed);
		dstb_nodes_kick_commit(sums->set);
	}
	for (i = 0; i < sums->set->nr_data; i++)
		WRITE_ONCE(sums->set->nodes[i]->sums.other_size, 0);
}
