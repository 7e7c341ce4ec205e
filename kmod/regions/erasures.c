// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps erasures in the list of lost sectors. Each is for a whole row. All functions need
 * process context.
 */
#include "regions/erasures.h"

static bool is_listed(struct dstb_write_intent *wi, u64 address, u32 shard)
{
	bool listed = false;

	if (READ_ONCE(wi->damage->lost.nr))
		dstb_lost_measure(&wi->damage->lost, dstb_erasure(address, shard), 1, &listed);
	return listed;
}

/* Returns a bit for each shard that has an erasure at @address. */
u32 dstb_erased_shards(struct dstb_write_intent *wi, u64 address)
{
	u32 shards = 0, i;

	if (!dstb_erasures_near(wi, address, 1))
		return 0;
	for (i = 0; i < wi->set->map.geo.copies; i++)
		shards |= is_listed(wi, address, i) << i;
	return shards;
}

/* Returns true if what a holder of @shard has at @address is of no use. */
bool dstb_erased_on(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address,
		    u32 shard)
{
	enum dst_disk_kept kept;

	if (!is_listed(wi, address, shard))
		return false;
	kept = dstb_lost_kept(&wi->damage->lost, dstb_erasure(address, shard), 1,
			      dstb_node_id(node));
	return kept != DST_DISK_KEPT_UNREADABLE && kept != DST_DISK_KEPT_CURRENT;
}

/* Returns true if the list says that the shards of a row differ. */
bool dstb_row_is_mismatched(struct dstb_write_intent *wi, u64 address)
{
	bool listed = false;

	if (READ_ONCE(wi->damage->lost.nr))
		dstb_lost_measure(&wi->damage->lost, DST_DISK_MISMATCHED + address, 1, &listed);
	return listed;
}

/* Returns true if a row is mismatched, and a node has missed no write to it. */
bool dstb_row_is_kept(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address)
{
	bool keeps = false;

	if (READ_ONCE(wi->damage->lost.nr))
		dstb_mismatch_run(wi, node, address, 1, &keeps);
	return keeps;
}

/* No write and no resync changes an erased shard. So its sector holders stay what they are. */
static enum dst_disk_kept find_kept(struct dstb_write_intent *wi, const struct dstb_node *node,
				    u64 address, u32 shard)
{
	if (is_listed(wi, address, shard))
		return dstb_node_kept(wi, node, dstb_erasure(address, shard), 1);
	if (dstb_node_has_region(node, dstb_write_intent_region(wi, address)) ||
	    dstb_node_has_stripe(wi, node, address, shard))
		return dstb_node_is_ready(node) ? DST_DISK_KEPT_UNREADABLE : DST_DISK_KEPT_CURRENT;
	/* DST never reads an old block, but "node salvage" copies it. */
	return READ_ONCE(node->sync.blank) || shard >= wi->set->map.geo.data ?
	       DST_DISK_KEPT_NOTHING : DST_DISK_KEPT_OLD;
}

static bool add_one(struct dstb_write_intent *wi, u64 address, u32 shard, bool keep)
{
	u64 erasure = dstb_erasure(address, shard);
	u32 low = address % DST_DISK_LOST_SECTORS, i;
	struct dstb_sector_holders sector_holders = {};
	const struct dstb_node *node;
	struct dstb_extent entry;

	dstb_map_get(&wi->set->map, address >> wi->set->map.geo.shift, &entry);
	for (i = 0; keep && i < entry.nr; i++) {
		node = wi->set->nodes[dstb_slot_node(entry.slots[i])];
		if (entry.shards[i] == shard)
			sector_holders.all[sector_holders.nr++] =
				dstb_sector_holder(dstb_node_id(node),
						   find_kept(wi, node, address, shard));
	}
	if (dstb_lost_prepare(&wi->damage->lost) ||
	    !dstb_lost_add(&wi->damage->lost, erasure - low, (BIT_ULL(DST_DISK_ROW) - 1) << low,
			   &sector_holders, wi->set->nr_nodes))
		return false;
	/* The rows of an entry share its sector holders. So keep only those that fit all rows. */
	for (i = 0; i < sector_holders.nr; i++)
		sector_holders.all[i] =
			dstb_sector_holder(sector_holders.all[i], DST_DISK_KEPT_NOTHING);
	dstb_lost_set_holders(&wi->damage->lost, erasure, &sector_holders);
	return true;
}

/* Returns true if a holder of some @shards seems to have a row, but its own table may deny that. */
static bool has_unknown_holder(struct dstb_write_intent *wi, u64 address, unsigned long shards)
{
	const struct dstb_node *node;
	struct dstb_extent entry;
	u32 i;

	dstb_map_get(&wi->set->map, address >> wi->set->map.geo.shift, &entry);
	for (i = 0; i < entry.nr; i++) {
		node = wi->set->nodes[dstb_slot_node(entry.slots[i])];
		if (shards & BIT(entry.shards[i]) && dstb_stripes_await_table(node) &&
		    dstb_node_has_stripe(wi, node, address, entry.shards[i]))
			return true;
	}
	return false;
}

/**
 * dstb_erasures_add() - note that some shards of a row can't be read or rebuilt
 * @wi:		the bitmap of the volume
 * @address:	of the row. No write reaches it now
 * @shards:	a bit for each of them. Their holders become sector holders
 *
 * The list must be committed before a holder that lacks the row counts as having it.
 *
 * Return: false if the list has no room, or a blank disk must join first (M6).
 */
bool dstb_erasures_add(struct dstb_write_intent *wi, u64 address, unsigned long shards)
{
	u32 shard;

	if (has_unknown_holder(wi, address, shards & ~dstb_erased_shards(wi, address)))
		return false;
	for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
		if ((!is_listed(wi, address, shard) && dstb_lost_is_full(wi)) ||
		    !add_one(wi, address, shard, true))
			return false;
	return true;
}

/*
 * Like dstb_erasures_add(), for parity that no longer fits the data. These erasures have no sector
 * holders, and may use the reserved quarter of the list.
 */
bool dstb_erase_parity(struct dstb_write_intent *wi, u64 address, unsigned long shards)
{
	u32 shard;

	for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
		if (!add_one(wi, address, shard, false))
			return false;
	return true;
}

/* Notes that each holder of some @shards has a row durably, or lacks its region. */
void dstb_erasures_end(struct dstb_write_intent *wi, u64 address, unsigned long shards)
{
	u32 shard;

	shards &= dstb_erased_shards(wi, address);
	for_each_set_bit(shard, &shards, DST_DISK_MAX_SHARDS)
		dstb_lost_drop(&wi->damage->lost, dstb_erasure(address, shard), DST_DISK_ROW);
	if (shards)
		dstb_nodes_kick_commit(wi->set);
}

/**
 * dstb_erasures_next() - visit the blocks of the volume that have an erasure, in no order
 * @wi:		the bitmap of the volume
 * @cursor:	0 to begin
 * @sector:	gets the first of DST_DISK_ROW sectors of the volume
 *
 * Return: false at the end.
 */
bool dstb_erasures_next(struct dstb_write_intent *wi, u64 *cursor, u64 *sector)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u32 shard;

	while (READ_ONCE(wi->damage->lost.nr) && dstb_lost_next(&wi->damage->lost, cursor)) {
		shard = dstb_erasure_shard(*cursor);
		*sector = dstb_sector_in(geo, dstb_erasure_address(*cursor), shard);
		*cursor += DST_DISK_ROW;
		if (shard < geo->data && *sector < geo->capacity)
			return true;
	}
	return false;
}

/* A block can't be written while the resync has yet to bring its region to its holder. */
static bool can_be_written(struct dstb_write_intent *wi, u64 erasure)
{
	u64 address = dstb_erasure_address(erasure);
	struct dstb_node_set *set = wi->set;
	struct dstb_extent entry = {};
	u32 i;

	guard(spinlock_irq)(&set->lock);
	if (address < dstb_address_end(&set->map.geo))
		dstb_map_get(&set->map, address >> set->map.geo.shift, &entry);
	for (i = 0; i < entry.nr; i++)
		if (entry.shards[i] == dstb_erasure_shard(erasure) &&
		    dstb_node_has_region(set->nodes[dstb_slot_node(entry.slots[i])],
					 dstb_write_intent_region(wi, address)))
			return true;
	return false;
}

/* Like dstb_lost_summarize(), in sectors of the volume. Blocks that can be written come first. */
struct dstb_lost_summary dstb_erasures_summarize(struct dstb_write_intent *wi)
{
	struct dstb_lost_summary summaries[2] = {}, *summary;
	u64 cursor = 0, sector;
	u32 len;

	for (; dstb_erasures_next(wi, &cursor, &sector); summary->total += len) {
		len = min_t(u64, DST_DISK_ROW, wi->set->map.geo.capacity - sector);
		summary = &summaries[!can_be_written(wi, cursor - DST_DISK_ROW)];
		if (!summary->total || sector < summary->first) {
			summary->first = sector;
			summary->length = 0;
		}
		if (sector == summary->first + summary->length)
			summary->length += len;
	}
	summary = &summaries[!summaries[0].total];
	summary->total = summaries[0].total + summaries[1].total;
	return *summary;
}
