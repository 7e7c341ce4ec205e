// SPDX-License-Identifier: GPL-2.0
/*
 * Knows which holders may have the only good version of a sector, and asks recovery/forget.c about
 * them. There are three reasons why a holder may have it:
 *
 * - A read has failed, and resync/verify.c has not read the holders since. Only memory has that.
 * - The map has DST_DISK_EXTENT_SUSPECT: a holder stays unreadable, or a scrub found a difference.
 * - A holder was away or outdated when sectors were lost, so it may still have them.
 *
 * The functions run in any context, while the map is not replaced.
 */
#include "regions/erasures.h"

static bool is_flagged(const struct dstb_write_intent *wi, u32 extent)
{
	return dstb_map_flags(&wi->set->map, extent) & DST_DISK_EXTENT_SUSPECT;
}

/* Call this before is_flagged(): the worker sets the flag in the map before this turns false. */
static bool is_unverified(const struct dstb_write_intent *wi, u32 extent)
{
	/* The worker sets @verifying before it clears the bit, and may set the bit again. */
	return test_bit_acquire(extent, wi->locks.array.to_verify) ||
	       smp_load_acquire(&wi->damage->verifying) == extent + 1 || /* see verify_extent() */
	       test_bit_acquire(extent, wi->locks.array.to_verify);
}

/* Notes that a holder of an extent could not be read. Other callers than the worker kick it. */
void dstb_suspect_mark(struct dstb_write_intent *wi, u32 extent)
{
	if (!is_flagged(wi, extent) && !test_and_set_bit(extent, wi->locks.array.to_verify))
		WRITE_ONCE(wi->damage->verify, true);
}

/* Like dstb_suspect_mark(), for a request to a volume with copies. */
void dstb_suspect_report(struct dstb_write_intent *wi, u32 extent)
{
	dstb_suspect_mark(wi, extent);
	if (!READ_ONCE(wi->set->client.dead) && READ_ONCE(wi->set->started))
		wi->ops->unclean(wi->set);
}

/* Verifies an extent that has got lost sectors. Their list says more exactly who must stay. */
void dstb_suspect_verify_again(struct dstb_write_intent *wi, u32 extent)
{
	set_bit(extent, wi->locks.array.to_verify);
	WRITE_ONCE(wi->damage->verify, true);
}

static enum dst_disk_kept kept_at_loss(struct dstb_node_set *set, u32 slot, u32 region)
{
	struct dstb_node *node = set->nodes[dstb_slot_node(slot)];

	guard(spinlock_irq)(&set->lock);
	if (!dstb_node_is_ready(node))
		return DST_DISK_KEPT_CURRENT;
	if (dstb_node_has_region(node, region))
		return DST_DISK_KEPT_UNREADABLE;
	if (!test_bit(region, node->sync.lacks))
		return DST_DISK_KEPT_CURRENT; /* write-behind: it was not read */
	return READ_ONCE(node->sync.blank) ? DST_DISK_KEPT_NOTHING : DST_DISK_KEPT_OLD;
}

/*
 * Counts a block as lost, after each holder in service that has the region has failed. @failed
 * says what these have there. Sleeps.
 */
bool dstb_suspect_add_lost(struct dstb_write_intent *wi, u64 address, enum dst_disk_kept failed)
{
	u32 region = dstb_write_intent_region(wi, address), extent = dstb_region_extent(wi, region);
	u64 block = BIT_ULL(wi->set->map.geo.block_size >> SECTOR_SHIFT) - 1;
	u32 at = address & (DST_DISK_LOST_SECTORS - 1);
	struct dstb_sector_holders sector_holders = {};
	const struct dstb_node *node;
	struct dstb_extent entry;
	enum dst_disk_kept kept;

	dstb_map_get(&wi->set->map, extent, &entry);
	for (; sector_holders.nr < entry.nr; sector_holders.nr++) {
		node = wi->set->nodes[dstb_slot_node(entry.slots[sector_holders.nr])];
		kept = kept_at_loss(wi->set, entry.slots[sector_holders.nr], region);
		if (kept == DST_DISK_KEPT_UNREADABLE)
			kept = failed;
		sector_holders.all[sector_holders.nr] =
			dstb_sector_holder(dstb_node_id(node), kept);
	}
	if (dstb_lost_prepare(&wi->damage->lost) ||
	    !dstb_lost_add(&wi->damage->lost, address - at, block << at, &sector_holders,
			   wi->set->nr_nodes))
		return false;
	dstb_suspect_verify_again(wi, extent);
	return true;
}

/* Returns true if holder @node may have better data of an extent than the other holders. */
bool dstb_suspect_needs_holder(struct dstb_write_intent *wi, u32 extent, u32 node)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 first = dstb_extent_sectors(geo, extent), nr = dstb_extent_sectors(geo, 1);

	if (dstb_has_parity(geo)) {
		first = dstb_erasure(first, 0);
		nr = dstb_erasures_span(nr);
	}
	return is_unverified(wi, extent) || is_flagged(wi, extent) ||
	       dstb_node_kept(wi, wi->set->nodes[node], first, nr) >= DST_DISK_KEPT_CURRENT;
}

/* Returns true if @to lacks a holder that must stay. The switch checks that the others serve. */
static bool must_stay(struct dstb_write_intent *wi, u32 extent, u32 slot,
		      const struct dstb_extent *to)
{
	struct dstb_extent entry = { .written = to->written, .flags = to->flags };

	if (dstb_extent_find(to, dstb_slot_node(slot)) < to->nr)
		return false;
	if (dstb_suspect_needs_holder(wi, extent, dstb_slot_node(slot)))
		entry.flags |= DST_DISK_EXTENT_SUSPECT;
	return dstb_cost_of_forgetting(&entry, to->nr);
}

/* Returns true if the new entry @to lacks a holder of @from that must stay. */
bool dstb_suspect_forbids_switch(struct dstb_write_intent *wi, u32 extent,
				 const struct dstb_extent *from, const struct dstb_extent *to)
{
	u32 i;

	for (i = 0; i < from->nr; i++)
		if (must_stay(wi, extent, from->slots[i], to))
			return true;
	return false;
}

/* Adds the holders that must stay to @to, as extra ones. Returns false if the map has no room. */
bool dstb_suspect_keep_holders(struct dstb_write_intent *wi, u32 extent,
			       const struct dstb_extent *from, struct dstb_extent *to)
{
	u32 i;

	for (i = 0; i < from->nr; i++) {
		if (!must_stay(wi, extent, from->slots[i], to))
			continue;
		if (to->nr == wi->set->map.geo.width)
			return false;
		dstb_extent_add(to, from->slots[i], from->shards[i]);
	}
	return true;
}

/* A new disk gets data only after it has stored a record, and has joined. */
static bool has_got_nothing(const struct dstb_member *m)
{
	return m->data_risk == DSTB_DATA_RISK_INVALID && !m->gen.term;
}

/**
 * dstb_node_forget_cost() - find out what the volume could lose with the disk of a node
 * @wi:		the bitmap of the volume
 * @node:	the node
 * @unverified:	also count the suspect extents that the worker has not verified yet
 *
 * Context: process; takes the lock of the node set. Without @unverified, it rarely scans the map.
 * Return: the worst answer of dstb_cost_of_forgetting() for its extents.
 */
enum dstb_forget_cost dstb_node_forget_cost(struct dstb_write_intent *wi,
					    const struct dstb_node *node, bool unverified)
{
	enum dstb_forget_cost cost = DSTB_COST_NONE;
	struct dstb_node_set *set = wi->set;
	struct dstb_extent entry;
	bool covered, to_verify;
	u32 extent;

	guard(spinlock_irq)(&set->lock);
	if (node->config.witness || has_got_nothing(&set->core->members[node->index]) ||
	    set->core->members[node->index].marks & DSTB_MARK_ABANDONED)
		return cost;
	if (dstb_node_kept(wi, node, 0, DST_DISK_MISMATCHED) >= DST_DISK_KEPT_CURRENT)
		cost = DSTB_COST_SECTORS;
	covered = dstb_nodes_have_data(set, node->index, DSTB_LINK_READY, 1);
	if (covered && !unverified && !set->map.nr_suspect)
		return cost;
	for (extent = 0; extent < set->map.geo.nr_extents; dstb_nodes_pause_scan(set, extent++)) {
		to_verify = unverified && is_unverified(wi, extent);
		if (covered && !to_verify && !is_flagged(wi, extent))
			continue;
		dstb_map_get(&set->map, extent, &entry);
		entry.flags |= to_verify ? DST_DISK_EXTENT_SUSPECT : 0;
		if (dstb_extent_find(&entry, node->index) < entry.nr)
			cost = max(cost, dstb_core_forget_cost(set->core, &entry, node->index));
		if (cost == (covered ? DSTB_COST_SECTORS : DSTB_COST_LAST_COPY))
			break;
	}
	return cost;
}
