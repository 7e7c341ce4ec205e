// SPDX-License-Identifier: GPL-2.0
/*
 * Remembers the sectors in which a scrub has found the copies to differ. Any version may be the
 * right one, so a resync leaves such a mismatched sector as it is on the copies that have a
 * version.
 *
 * That is safe only while these copies have missed no write to it. So mismatched sectors are in the
 * list of lost ones, at their address plus DST_DISK_MISMATCHED: a write takes them out of the
 * record before it is acknowledged. Reads of them succeed.
 *
 * With parity, whole rows are mismatched. No shard is rebuilt from them (parity/decode.c), so
 * no wrong version spreads, and a holder that is no sector holder is not overwritten either.
 */
#include "regions/regions.h"

#define SPAN	DST_DISK_LOST_SECTORS

/* Like dstb_lost_measure(), for the sectors of which a node keeps a version of its own. */
u32 dstb_mismatch_run(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address,
		      u32 nr, bool *keeps)
{
	nr = dstb_lost_measure(&wi->damage->lost, DST_DISK_MISMATCHED + address, nr, keeps);
	*keeps = *keeps && dstb_node_kept(wi, node, DST_DISK_MISMATCHED + address, nr);
	return nr;
}

/* Returns true if the list lacks mismatched sectors in the extent of an address. Any context. */
bool dstb_mismatch_has_overflow(const struct dstb_write_intent *wi, u64 address)
{
	const struct dstb_map *map = &wi->set->map;

	return dstb_map_flags(map, address >> map->geo.shift) & DST_DISK_EXTENT_OVERFLOW;
}

/* Returns true if the copies may be known to differ in @nr sectors of one extent. Any context. */
bool dstb_mismatch_has(struct dstb_write_intent *wi, u64 address, u64 nr)
{
	return dstb_mismatch_has_overflow(wi, address) ||
	       dstb_lost_has(&wi->damage->lost, DST_DISK_MISMATCHED + address, nr);
}

/* Returns true if a resync of the locked region @nr would give a node a mismatched version. */
bool dstb_mismatch_spreads(struct dstb_write_intent *wi, const struct dstb_node *node, u32 nr)
{
	u64 address = (u64)nr << wi->shift, end = address + BIT_ULL(wi->shift);
	bool mismatched;
	u32 len;

	if (dstb_has_parity(&wi->set->map.geo))
		return false;
	if (dstb_mismatch_has_overflow(wi, address))
		return true;
	for (; READ_ONCE(wi->damage->lost.nr) && address < end; address += len) {
		len = dstb_lost_measure(&wi->damage->lost, DST_DISK_MISMATCHED + address,
					min_t(u64, end - address, INT_MAX), &mismatched);
		if (mismatched && !dstb_node_kept(wi, node, DST_DISK_MISMATCHED + address, len))
			return true;
	}
	return false;
}

/**
 * dstb_mismatch_add() - note that the copies differ in a block, or the shards in a row
 * @wi:		the bitmap of the volume
 * @place:	the holders of the block
 * @legs:	a bit for each of them that has missed no write to it
 * @address:	of the block. Its region is locked
 *
 * Context: process; sleeps.
 * Return: false if the list can't take it, or all its sector holders.
 */
bool dstb_mismatch_add(struct dstb_write_intent *wi, const struct dstb_placement *place,
		       unsigned long legs, u64 address)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u32 nr = dstb_has_parity(geo) ? DST_DISK_ROW : geo->block_size >> SECTOR_SHIFT;
	u64 first = DST_DISK_MISMATCHED + round_down(address, SPAN);
	struct dstb_sector_holders sector_holders = {};
	const struct dstb_node *node;
	bool is_listed;
	u32 i;

	/* Without a bit, the holders that are away have missed no write either. */
	if (!test_bit(dstb_write_intent_region(wi, address), wi->bits))
		legs = BIT(place->nr_legs) - 1;
	dstb_lost_measure(&wi->damage->lost, DST_DISK_MISMATCHED + address, 1, &is_listed);
	for (i = 0; i < place->nr_legs; i++) {
		node = wi->set->nodes[place->legs[i].node];
		/* An entry has one list of sector holders, and this node may lack the block. */
		if (!(legs & BIT(i)) && !is_listed && dstb_node_kept(wi, node, first, SPAN))
			return false;
		if (legs & BIT(i))
			sector_holders.all[sector_holders.nr++] =
				dstb_sector_holder(dstb_node_id(node), DST_DISK_KEPT_CURRENT);
	}
	return !dstb_lost_prepare(&wi->damage->lost) &&
	       dstb_lost_add(&wi->damage->lost, first, (BIT_ULL(nr) - 1) << address % SPAN,
			     &sector_holders, wi->set->nr_nodes) &&
	       (sector_holders.nr <= DST_DISK_SECTOR_HOLDERS || dstb_has_parity(geo));
}

/* Returns the flags for an extent whose new holder, which @entry has, gets a mismatched version. */
u8 dstb_mismatch_new_copy_flags(const struct dstb_extent *entry)
{
	return DST_DISK_EXTENT_MAYBE_WRONG |
	       (entry->nr > DST_DISK_SECTOR_HOLDERS ? DST_DISK_EXTENT_OVERFLOW : 0);
}

/* Returns true if a holder has region @nr, and no lost cache or backlog can take it away. */
static bool has_version(struct dstb_write_intent *wi, struct dstb_node *node, u32 nr)
{
	if (!dstb_node_takes_resync(node))
		return dstb_node_serves_all(node);
	if (!dstb_node_has_got(wi, node, nr))
		return false;
	return dstb_node_has_mark(node, DSTB_MARK_WRITE_BEHIND) ||
	       (node->sync.missed && !test_bit(nr, node->sync.missed));
}

/* Returns true if a resync is still to give one of the holders its version. */
static bool find_holders(struct dstb_write_intent *wi, u64 address,
			 struct dstb_sector_holders *holders)
{
	u32 nr = dstb_write_intent_region(wi, address);
	struct dstb_node_set *set = wi->set;
	struct dstb_extent entry = {};
	enum dst_disk_kept kept;
	struct dstb_node *node;
	bool more = false;

	guard(spinlock_irq)(&set->lock);
	if (address < dstb_address_end(&set->map.geo))
		dstb_map_get(&set->map, address >> set->map.geo.shift, &entry);
	for (holders->nr = 0; holders->nr < entry.nr; holders->nr++) {
		node = set->nodes[dstb_slot_node(entry.slots[holders->nr])];
		kept = has_version(wi, node, nr) ? DST_DISK_KEPT_CURRENT : DST_DISK_KEPT_NOTHING;
		holders->all[holders->nr] = dstb_sector_holder(dstb_node_id(node), kept);
		more |= !kept && dstb_node_takes_resync(node);
	}
	return more;
}

/**
 * dstb_mismatch_update_sector_holders() - list the holders that have got mismatched sectors
 * @wi:		the bitmap of the volume
 *
 * A holder becomes a sector holder when a move or a resync has given it a version, and has flushed
 * that. Its source may be removed later, and then it has the only copy of that version.
 *
 * Context: that of dstb_commit(), before each record.
 * Return: true if more sector holders may follow, without any other reason for a record.
 */
bool dstb_mismatch_update_sector_holders(struct dstb_write_intent *wi)
{
	struct dstb_sector_holders holders;
	u64 at = DST_DISK_MISMATCHED;
	bool more = false;

	while (READ_ONCE(wi->damage->lost.nr) && dstb_lost_next(&wi->damage->lost, &at)) {
		more |= find_holders(wi, at - DST_DISK_MISMATCHED, &holders);
		dstb_lost_set_holders(&wi->damage->lost, at, &holders);
		at = round_down(at, SPAN) + SPAN;
	}
	return more;
}

/* Takes @nr sectors out of the list of mismatched ones, with the next record. Any context. */
void dstb_mismatch_end(struct dstb_write_intent *wi, u64 address, u64 nr)
{
	dstb_lost_drop(&wi->damage->lost, DST_DISK_MISMATCHED + address, nr);
}

/* A node whose disk was rolled back, or has diverged, may have any old version. Process context. */
void dstb_mismatch_exclude(struct dstb_write_intent *wi, const struct dstb_node *node)
{
	dstb_lost_pass(&wi->damage->lost, DST_DISK_MISMATCHED, DST_DISK_MISMATCHED,
		       dstb_node_id(node), true);
}
