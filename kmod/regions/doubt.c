// SPDX-License-Identifier: GPL-2.0
/*
 * Knows which holders may have the only good version of a sector, and asks recovery/forget.c about
 * them. There are three reasons for doubt:
 *
 * - A read has failed, and resync/verify.c has not read the holders since. Only memory has that.
 * - The map has DST_DISK_EXTENT_DOUBT: a holder stays unreadable, or a scrub found a difference.
 * - A holder was away or outdated when sectors were lost, so it may still have them.
 *
 * The functions run in any context, while the map is not replaced.
 */
#include "regions/erasures.h"

static bool is_flagged(const struct dstb_write_intent *wi, u32 extent)
{
	return dstb_map_flags(&wi->set->map, extent) & DST_DISK_EXTENT_DOUBT;
}

/* Look at the map after this: a doubt that is confirmed is there before it is gone here. */
static bool is_unverified(const struct dstb_write_intent *wi, u32 extent)
{
	/* The worker sets @verifying before it clears the bit, and may set the bit again. */
	return test_bit_acquire(extent, wi->gates.array.doubted) ||
	       smp_load_acquire(&wi->verifying) == extent + 1 || /* pairs with verify_extent() */
	       test_bit_acquire(extent, wi->gates.array.doubted);
}

/* Notes that a holder of an extent could not be read. The caller kicks the worker, or is it. */
void dstb_doubt_raise(struct dstb_write_intent *wi, u32 extent)
{
	if (!is_flagged(wi, extent) && !test_and_set_bit(extent, wi->gates.array.doubted))
		WRITE_ONCE(wi->verify, true);
}

/* Verifies an extent that has got lost sectors. Their list says more exactly who must stay. */
void dstb_doubt_review(struct dstb_write_intent *wi, u32 extent)
{
	set_bit(extent, wi->gates.array.doubted);
	WRITE_ONCE(wi->verify, true);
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
		return DST_DISK_KEPT_CURRENT; /* it trails, so nobody has asked it */
	return READ_ONCE(node->sync.blank) ? DST_DISK_KEPT_NOTHING : DST_DISK_KEPT_OLD;
}

/*
 * Counts a block as lost, after each holder in service that has the region has failed. Without
 * @sure, a large part of a disk may only be away, so these holders must stay. Sleeps.
 */
bool dstb_doubt_lose(struct dstb_write_intent *wi, u64 address, bool sure)
{
	u32 region = dstb_write_intent_region(wi, address), extent = dstb_region_extent(wi, region);
	u64 block = BIT_ULL(wi->set->map.geo.block_size >> SECTOR_SHIFT) - 1;
	u32 at = address & (DST_DISK_LOST_SECTORS - 1);
	struct dstb_keepers keepers = {};
	const struct dstb_node *node;
	struct dstb_extent entry;
	enum dst_disk_kept kept;

	dstb_map_get(&wi->set->map, extent, &entry);
	for (; keepers.nr < entry.nr; keepers.nr++) {
		node = wi->set->nodes[dstb_slot_node(entry.slots[keepers.nr])];
		kept = kept_at_loss(wi->set, entry.slots[keepers.nr], region);
		if (kept == DST_DISK_KEPT_UNREADABLE && !sure)
			kept = DST_DISK_KEPT_CURRENT;
		keepers.all[keepers.nr] = dstb_keeper(dstb_node_id(node), kept);
	}
	if (dstb_lost_prepare(&wi->lost) ||
	    !dstb_lost_add(&wi->lost, address - at, block << at, &keepers, wi->set->nr_nodes))
		return false;
	dstb_doubt_review(wi, extent);
	return true;
}

/* Returns true if holder @node may have better data of an extent than the other holders. */
bool dstb_doubt_needs(struct dstb_write_intent *wi, u32 extent, u32 node)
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

/* Whether the holders of @to serve is a question for the switch. */
static bool must_stay(struct dstb_write_intent *wi, u32 extent, u32 slot,
		      const struct dstb_extent *to)
{
	struct dstb_extent entry = { .written = to->written, .flags = to->flags };

	if (dstb_extent_find(to, dstb_slot_node(slot)) < to->nr)
		return false;
	if (dstb_doubt_needs(wi, extent, dstb_slot_node(slot)))
		entry.flags |= DST_DISK_EXTENT_DOUBT;
	return dstb_forget_stake(&entry, to->nr);
}

/* Returns true if the new entry @to lacks a holder of @from that must stay. */
bool dstb_doubt_forbids(struct dstb_write_intent *wi, u32 extent, const struct dstb_extent *from,
			const struct dstb_extent *to)
{
	u32 i;

	for (i = 0; i < from->nr; i++)
		if (must_stay(wi, extent, from->slots[i], to))
			return true;
	return false;
}

/* Adds such holders to @to, as extra ones. Returns false if the map has no room for them. */
bool dstb_doubt_keep(struct dstb_write_intent *wi, u32 extent, const struct dstb_extent *from,
		     struct dstb_extent *to)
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
	return m->doubt == DSTB_DOUBT_INVALID && !m->gen.term;
}

/**
 * dstb_node_stake() - find out what the volume could lose with the disk of a node
 * @wi:		the bitmap of the volume
 * @node:	the node
 * @unverified:	also count the doubts that the worker has not looked into yet
 *
 * Context: process; takes the lock of the node set. Without @unverified, it rarely scans the map.
 * Return: the worst answer of dstb_forget_stake() for its extents.
 */
enum dstb_stake dstb_node_stake(struct dstb_write_intent *wi, const struct dstb_node *node,
				bool unverified)
{
	enum dstb_stake stake = DSTB_STAKE_NONE;
	struct dstb_node_set *set = wi->set;
	struct dstb_extent entry;
	bool covered, doubted;
	u32 extent;

	guard(spinlock_irq)(&set->lock);
	if (node->config.witness || has_got_nothing(&set->core->members[node->index]) ||
	    set->core->members[node->index].marks & DSTB_MARK_ABANDONED)
		return stake;
	if (dstb_node_kept(wi, node, 0, DST_DISK_DISPUTED) >= DST_DISK_KEPT_CURRENT)
		stake = DSTB_STAKE_DOUBT;
	covered = dstb_nodes_have_data(set, node->index, DSTB_LINK_READY, 1);
	if (covered && !unverified && !set->map.nr_doubted)
		return stake;
	for (extent = 0; extent < set->map.geo.nr_extents; dstb_nodes_pause_scan(set, extent++)) {
		doubted = unverified && is_unverified(wi, extent);
		if (covered && !doubted && !is_flagged(wi, extent))
			continue;
		dstb_map_get(&set->map, extent, &entry);
		entry.flags |= doubted ? DST_DISK_EXTENT_DOUBT : 0;
		if (dstb_extent_find(&entry, node->index) < entry.nr)
			stake = max(stake, dstb_core_stake(set->core, &entry, node->index));
		if (stake == (covered ? DSTB_STAKE_DOUBT : DSTB_STAKE_COPY))
			break;
	}
	return stake;
}
