// SPDX-License-Identifier: GPL-2.0
/*
 * Gets lost sectors back from a copy that has their data and can read it now: one that could not
 * read it before, or one that was away and has missed nothing in their region. A copy that has
 * missed writes there may have an old version. It counts only if a repair names it as its source.
 *
 * The other copies get the data as from a write request.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "node/heirs.h"
#include "resync/resync.h"

/* A whole physical block, because a disk can't write a part of one that it can't read. */
#define PART	(4096U >> SECTOR_SHIFT)
#define SHARE	60			/* failed tries get this part of the time of a disk */
#define BURST	(SHARE * NSEC_PER_SEC)	/* so they may take a second in a row */

static bool is_named(struct dstb_sync *sync, const struct dstb_node *node)
{
	guard(spinlock_irq)(&sync->lock);
	return sync->scrub && sync->repair && uuid_equal(&sync->source, &node->disk.uuid);
}

static bool has_data(struct dstb_sync *sync, const struct dstb_node *node, u64 sector, u32 len)
{
	enum dst_disk_kept kept = dstb_node_kept(sync->wi, node, sector, len);

	if (!kept || !READ_ONCE(node->ready) || READ_ONCE(node->sync.wrong) ||
	    !dstb_node_has_region(node, dstb_write_intent_region(sync->wi, sector)))
		return false;
	return kept != DST_DISK_KEPT_OLD || is_named(sync, node);
}

/*
 * Returns true if a copy can be read. Each error may take seconds, and other work waits meanwhile.
 * So only a scrub (@all) tries each page. A disk that loses its link here waits for the next one.
 */
static bool try_holder(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
		       bool all)
{
	struct dstb_node *node = copier->sync->set->nodes[leg->node];
	u64 began = ktime_get_ns(), busy = READ_ONCE(node->sync.heal_ns);

	if (busy == U64_MAX || (!all && busy > began + BURST))
		return false;
	if (!dstb_sync_read(copier, leg, 0, nr_sectors, copier->from))
		return true;
	if (READ_ONCE(node->disk.unanswered.collects))
		WRITE_ONCE(node->sync.heal_ns, U64_MAX);
	else if (!all)
		WRITE_ONCE(node->sync.heal_ns, max(busy, began) + SHARE * (ktime_get_ns() - began));
	return false;
}

/* Reads the first copy that has the data and is readable. Returns its leg, or -1. */
static int read_holder(struct dstb_copier *copier, const struct dstb_placement *place, u64 sector,
		       bool all)
{
	const struct dstb_leg_addr *leg;
	u32 i;

	for (i = 0; i < place->nr_legs; i++) {
		leg = &place->legs[i];
		if (has_data(copier->sync, copier->sync->set->nodes[leg->node], sector,
			     place->nr_sectors) &&
		    try_holder(copier, leg, place->nr_sectors, all))
			return i;
	}
	return -1;
}

/* Gets a bit for each leg that gets writes. Returns false if a write would wait for one of them. */
static bool find_targets(const struct dstb_sync *sync, const struct dstb_placement *place, u32 nr,
			 u32 *legs)
{
	bool needs_bit = false;
	u32 i;

	if (dstb_nodes_access(sync->set, dstb_region_extent(sync->wi, nr), false))
		return false;
	for (i = 0, *legs = 0; i < place->nr_legs; i++) {
		const struct dstb_node *node = sync->set->nodes[place->legs[i].node];

		if (dstb_node_gets_writes(node, nr)) {
			if (!READ_ONCE(node->ready))
				return false;
			*legs |= BIT(i);
		}
		needs_bit |= !dstb_node_in_sync(node);
	}
	return !needs_bit || sync->ops->commit_bit(sync->set, nr);
}

/* Returns true if all copies in service have the data of @place now. Region @nr is locked. */
static bool heal_page(struct dstb_copier *copier, const struct dstb_placement *place, u64 sector,
		      u32 nr, bool all)
{
	struct dstb_sync *sync = copier->sync;
	u32 legs, i;
	int from;

	dstb_sync_begin(copier);
	from = test_bit(nr, sync->wi->unclean) ? -1 : read_holder(copier, place, sector, all);
	if (from < 0 || !find_targets(sync, place, nr, &legs) || !dstb_sync_is_valid(copier))
		return false;
	if (dstb_dispute_has(sync->wi, sector, place->nr_sectors) &&
	    !dstb_sync_note_doubt(sync, dstb_region_extent(sync->wi, nr), DST_DISK_EXTENT_COPIED))
		return false;
	for (i = 0; i < place->nr_legs; i++)
		if (i != from && legs & BIT(i) &&
		    dstb_sync_write(copier, &place->legs[i], place->nr_sectors, copier->from, true))
			return false;
	return dstb_sync_is_valid(copier);
}

/* Finds what to copy for a lost @sector: its page from @done on, unless copies differ in that. */
static void locate_page(struct dstb_write_intent *wi, u64 *sector, u64 done,
			struct dstb_placement *place)
{
	u64 first = max(round_down(*sector, PART), done);
	u32 len = round_up(*sector + 1, PART) - first;

	if (dstb_dispute_has(wi, first, len))
		len = wi->set->map.geo.block_size >> SECTOR_SHIFT;
	else
		*sector = first;
	dstb_locate(&wi->set->map, *sector, len, place);
}

/* Tries each page with lost sectors once. It yields to repairs. */
static void heal_range(struct dstb_sync *sync, u64 first, u64 end, bool all)
{
	struct dstb_write_intent *wi = sync->wi;
	struct dstb_region_lock lock;
	struct dstb_placement place;
	u32 nr, healed = 0;
	u64 sector, done;

	for (done = first; ; done = sector + place.nr_sectors) {
		sector = done;
		if (!dstb_lost_next(&wi->lost, &sector) || sector >= end)
			break;
		nr = dstb_write_intent_region(wi, sector);
		if (READ_ONCE(sync->stop) ||
		    !kfifo_is_empty_spinlocked(&sync->repairs, &sync->lock) ||
		    !dstb_write_intent_lock(wi, &lock, nr, &sync->stop))
			break;
		locate_page(wi, &sector, done, &place);
		if (heal_page(dstb_copier_get(sync), &place, sector, nr, all))
			healed += dstb_lost_written(&wi->lost, sector, place.nr_sectors);
		dstb_write_intent_unlock(wi, &lock);
	}
	if (!healed)
		return;
	pr_info("volume %s: lost sectors in %u pages could be read again, and were repaired\n",
		sync->set->client.name, healed);
	dstb_nodes_kick_commit(sync->set);
}

/* Tries the lost sectors, as far as that does not keep a disk busy. For the worker. */
void dstb_heal_all(struct dstb_sync *sync)
{
	heal_range(sync, 0, U64_MAX, false);
}

/* Tries all lost sectors of region @nr, which is not locked. For a scrub. */
void dstb_heal_region(struct dstb_sync *sync, u32 nr)
{
	heal_range(sync, (u64)nr << sync->wi->shift, (nr + 1ULL) << sync->wi->shift, true);
}
