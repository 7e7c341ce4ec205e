// SPDX-License-Identifier: GPL-2.0
/*
 * Remembers which regions a write-behind node may still lose: dstb_core_settled_bitmap_epoch().
 * Their bits must stay set. A region is known here by its place on the disk, as in a leg.
 */
#include "node/node.h"

static unsigned long key_of(const struct dstb_node *node, u64 sector)
{
	const struct dstb_geometry *geo = &node->set->map.geo;

	return (sector - geo->data_offset) >> dstb_geometry_region_shift(geo);
}

/* Notes a write of data, or of its sums, that enters the backlog. Returns false without memory. */
bool dstb_unsettled_add(struct dstb_node *node, u64 sector, u32 nr_sectors)
{
	unsigned long key, last = key_of(node, sector + nr_sectors - 1);
	struct xarray *regions = &node->backlog.regions;
	void *bitmap_epoch;
	int err = 0;

	xa_lock(regions);
	/* Read it under the lock, so that no older bitmap epoch replaces a newer one. */
	bitmap_epoch = xa_mk_value(data_race(node->set->core->bitmap_epoch) >>
				   DSTB_BITMAP_EPOCH_BITS & LONG_MAX);
	for (key = key_of(node, sector); key <= last && !err; key++)
		err = xa_err(__xa_store(regions, key, bitmap_epoch, GFP_ATOMIC | __GFP_NOWARN));
	xa_unlock(regions);
	return !err;
}

/* Returns true if the region with this sector of the disk is not settled. Any context. */
bool dstb_unsettled_has(struct dstb_node *node, u64 sector)
{
	return xa_load(&node->backlog.regions, key_of(node, sector));
}

/*
 * Forgets the writes from before the bitmap epoch @settled. Returns true if others are left. May
 * sleep.
 */
bool dstb_unsettled_prune(struct dstb_node *node, u64 settled)
{
	struct xarray *regions = &node->backlog.regions;
	unsigned long key;
	void *bitmap_epoch;

	settled >>= DSTB_BITMAP_EPOCH_BITS;
	xa_for_each(regions, key, bitmap_epoch) {
		/* A value has only 31 bits on some machines, and wraps around. */
		if (settled &&
		    ((settled - 1 - xa_to_value(bitmap_epoch)) & LONG_MAX) < LONG_MAX / 2)
			xa_cmpxchg(regions, key, bitmap_epoch, NULL, 0);
		cond_resched();
	}
	return !xa_empty(regions);
}
