// SPDX-License-Identifier: GPL-2.0
/*
 * Gets lost sectors back from a copy that has their data and can read it now. That is the source
 * of the resync that lost them, or a copy that was away and has missed nothing in their region.
 *
 * The other copies get the data as from a write request, but without a bit in the bitmap. So all
 * copies must be in service.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "resync/resync.h"

/* A whole physical block, because a disk can't write a part of one that it can't read. */
#define PART	(4096U >> SECTOR_SHIFT)

static bool all_in_service(const struct dstb_sync *sync, const struct dstb_placement *place, u32 nr)
{
	u32 i;

	for (i = 0; i < place->nr_legs; i++) {
		const struct dstb_node *node = sync->set->nodes[place->legs[i].node];

		if (!READ_ONCE(node->ready) || !dstb_node_has_region(node, nr))
			return false;
	}
	return !test_bit(nr, sync->wi->unclean);
}

/* Reads the first copy that is not @stale and is readable. Returns its leg, or -1. */
static int read_holder(struct dstb_copier *copier, const struct dstb_placement *place, u32 stale)
{
	const struct dstb_leg_addr *leg;
	u32 i;

	for (i = 0; i < place->nr_legs; i++) {
		leg = &place->legs[i];
		if (!(stale & BIT(i)) &&
		    !READ_ONCE(copier->sync->set->nodes[leg->node]->sync.wrong) &&
		    !dstb_sync_read(copier, leg, 0, place->nr_sectors, copier->from))
			return i;
	}
	return -1;
}

/* Returns true if all copies have the data of @place now, durably. Region @nr is locked. */
static bool heal_page(struct dstb_copier *copier, const struct dstb_placement *place, u32 nr,
		      u32 stale)
{
	int from;
	u32 i;

	dstb_sync_begin(copier);
	from = all_in_service(copier->sync, place, nr) ? read_holder(copier, place, stale) : -1;
	if (from < 0 || !dstb_sync_is_valid(copier))
		return false;
	for (i = 0; i < place->nr_legs; i++)
		if (i != from && dstb_sync_write(copier, &place->legs[i], place->nr_sectors,
						 copier->from, true))
			return false;
	return dstb_sync_is_valid(copier);
}

/* Tries each page with lost sectors once. It yields to repairs, after which it is called again. */
void dstb_heal_all(struct dstb_sync *sync)
{
	struct dstb_write_intent *wi = sync->wi;
	struct dstb_region_lock lock;
	struct dstb_placement place;
	u32 stale, nr, healed = 0;
	u64 sector, done;

	for (done = 0; ; done = sector + place.nr_sectors) {
		sector = done;
		if (!dstb_lost_next(&wi->lost, &sector, &stale))
			break;
		sector = max(round_down(sector, PART), done);
		nr = dstb_write_intent_region(wi, sector);
		if (READ_ONCE(sync->stop) ||
		    !kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock) ||
		    !dstb_write_intent_lock(wi, &lock, nr, &sync->stop))
			break;
		dstb_locate(&sync->set->map, sector, round_up(sector + 1, PART) - sector, &place);
		if (heal_page(dstb_copier_get(sync), &place, nr, stale))
			healed += dstb_lost_written(&wi->lost, sector, place.nr_sectors);
		dstb_write_intent_unlock(wi, &lock);
	}
	if (!healed)
		return;
	pr_info("volume %s: lost sectors in %u pages could be read again, and were repaired\n",
		sync->set->client.name, healed);
	dstb_nodes_kick_commit(sync->set);
}
