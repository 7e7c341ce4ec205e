// SPDX-License-Identifier: GPL-2.0
/*
 * Switches entries of the map, after their slots have got their data. recovery/switch.c has the
 * rules. This runs on the meta_wq, so no node joins and no bit is cleared meanwhile.
 */
#include "moves/moves.h"

static struct dstb_node *holder(const struct dstb_members *members, const struct dstb_extent *entry,
				u32 i)
{
	return members->set->nodes[dstb_slot_node(entry->slots[i])];
}

/* Returns true if a switch relies on what slots have got: zeroes, or the data of a move. */
static bool has_new_data(const struct dstb_members *members, const struct dstb_switch *s)
{
	struct dstb_extent from;

	dstb_map_get(&members->set->map, s->extent, &from);
	return s->to.written & ~from.written ||
	       (s->to.written && !dstb_same_holders(&from, &s->to));
}

/* Holders that stay are flushed, too: a write to a single copy has no bit that would cover it. */
static void flush_holders(struct dstb_members *members, struct dstb_switch *all, u32 nr)
{
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES) = {};
	struct dstb_switch *s;
	u32 i;

	for (s = all; s < all + nr; s++)
		for (i = 0; !s->err && has_new_data(members, s) && i < s->to.nr; i++)
			if (dstb_extent_is_written_to(s->extent, holder(members, &s->to, i)))
				__set_bit(holder(members, &s->to, i)->index, nodes);
	if (bitmap_empty(nodes, DSTB_MAX_NODES) || dstb_write_intent_flush(members->wi, nodes))
		return;
	for (s = all; s < all + nr; s++)
		for (i = 0; !s->err && has_new_data(members, s) && i < s->to.nr; i++)
			if (!test_bit(holder(members, &s->to, i)->index, nodes) &&
			    dstb_extent_is_written_to(s->extent, holder(members, &s->to, i)))
				s->err = dstb_node_is_ready(holder(members, &s->to, i)) ? -EIO :
					-EAGAIN;
}

/* Returns the pieces whose bits must be on the disks before the switch. */
static u32 needs_bits(struct dstb_node_set *set, const struct dstb_switch *s)
{
	struct dstb_extent from;
	u32 needs;

	spin_lock_irq(&set->lock);
	dstb_map_get(&set->map, s->extent, &from);
	needs = dstb_core_switch_needs_bits(set->core, &from, &s->to);
	spin_unlock_irq(&set->lock);
	return needs;
}

/*
 * The new holders need the bits of their extents. The record will have their new stamps, which show
 * a rollback to before the flush.
 */
static void stamp(struct dstb_members *members, struct dstb_switch *all, u32 nr)
{
	struct dstb_switch *s;

	for (s = all; s < all + nr; s++) {
		if (s->err)
			continue;
		dstb_bitmap_set(members->wi, s->extent, needs_bits(members->set, s));
		dstb_bitmap_mark_extent(members->wi, s->extent, &s->to);
	}
	dstb_bitmap_write(members->wi);
	dstb_write_intent_sweep(members->wi);
	if (dstb_bitmap_any_bad(members->wi))
		dstb_meta_now(&members->wi->intent_work);
}

/* Returns true if no holder has been lost since @baseline. It may have lost its cache then. */
static bool is_unchanged(const struct dstb_members *members, const struct dstb_baseline *baseline,
			 const struct dstb_extent *entry)
{
	const struct dstb_node *node;
	u32 i;

	for (i = 0; i < entry->nr; i++) {
		node = holder(members, entry, i);
		if (dstb_node_gen(node) != baseline->gens[node->index] ||
		    (dstb_node_is_ready(node) && dstb_node_is_breaking(node)))
			return false;
	}
	return true;
}

/* A disk with last copies stays in use although it fails. It must not get more of them. */
static bool has_failing_newcomer(const struct dstb_members *members, const struct dstb_extent *from,
				 const struct dstb_switch *s)
{
	const struct dstb_extent *to = &s->to;
	const struct dstb_node *node;
	u32 i;

	for (i = 0; i < to->nr; i++) {
		node = holder(members, to, i);
		if (dstb_extent_find(from, node->index) == from->nr && dstb_node_in_sync(node) &&
		    !dstb_bitmap_is_on(node, dstb_extent_region(members->wi, s->extent)))
			return true;
	}
	return false;
}

static int check(struct dstb_members *members, const struct dstb_baseline *baseline,
		 const struct dstb_switch *s, const struct dstb_extent *from)
{
	struct dstb_write_intent *wi = members->wi;
	bool new_data = has_new_data(members, s);
	u32 left;

	if (!dstb_core_may_switch_extent(members->set->core, from, &s->to) ||
	    dstb_doubt_forbids(wi, s->extent, from, &s->to))
		return -EAGAIN;
	if (!new_data && !is_unchanged(members, baseline, &s->to))
		return -EAGAIN;
	/* Only the stamp has tested the holders. A record that none stores would hold all I/O. */
	if (!new_data)
		return dstb_bitmap_is_bad(wi, dstb_extent_region(wi, s->extent)) ? -EIO : 0;
	if (READ_ONCE(wi->doubt) || wi->doubts != baseline->doubts ||
	    !is_unchanged(members, baseline, from) || !is_unchanged(members, baseline, &s->to))
		return -EAGAIN;
	/* The first copy serves the reads of an unclean region, so it must stay the first (R3). */
	if (!dstb_same_holders(from, &s->to) && dstb_extent_is_unclean(wi, s->extent))
		return -EAGAIN;
	if (has_failing_newcomer(members, from, s))
		return -EIO;
	left = dstb_core_switch_needs_bits(members->set->core, from, &s->to);
	for (; left; left &= left - 1)
		if (dstb_bitmap_is_bad(wi, dstb_piece_region(wi, s->extent, __ffs(left))))
			return -EIO;
	return 0;
}

/* A piece that is discarded or zeroed has new contents on all holders. */
static void end_disputes(struct dstb_write_intent *wi, u32 extent, u32 pieces)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;

	for (; pieces; pieces &= pieces - 1)
		dstb_dispute_end(wi, dstb_piece_address(geo, extent, __ffs(pieces)),
				 dstb_pieces_sectors(geo, 1));
}

static void switch_one(struct dstb_members *members, const struct dstb_switch *s,
		       const struct dstb_extent *from, bool *holders)
{
	struct dstb_node_set *set = members->set;
	struct dstb_gates *gates = &members->wi->gates;
	u32 left = s->to.written & ~from->written;

	dstb_gate_set(gates, s->extent, DSTB_GATE_SWITCHED, false);
	dstb_core_switch_extent(set->core, from, &s->to, holders);
	end_disputes(members->wi, s->extent, s->to.written ^ from->written);
	dstb_map_io_touch(members, s->extent);
	dstb_map_set(&set->map, s->extent, &s->to);
	/* A move may have passed the new pieces. Mask first: pairs with copy_stale(). */
	smp_mb();
	for (; left && dstb_gate_state(gates, s->extent) & DSTB_GATE_COPYING; left &= left - 1)
		dstb_gate_mark_stale(gates, dstb_piece_address(gates->geo, s->extent, __ffs(left)),
				     dstb_pieces_sectors(gates->geo, 1));
}

/* Changes the entries that may change, and makes their record. Returns true if there are any. */
static bool switch_locked(struct dstb_members *members, const struct dstb_baseline *baseline,
			  struct dstb_switch *all, u32 nr)
{
	struct dstb_node_set *set = members->set;
	bool holders[DSTB_MAX_MEMBERS] = {};
	struct dstb_extent from;
	struct dstb_switch *s;
	bool may, any = false;

	spin_lock_irq(&set->lock);
	may = !set->client.dead && dstb_core_may_switch(set->core);
	for (s = all; s < all + nr; s++) {
		dstb_map_get(&set->map, s->extent, &from);
		s->err = s->err ?: may ? check(members, baseline, s, &from) : -EAGAIN;
		if (!s->err)
			switch_one(members, s, &from, holders);
		any |= !s->err;
	}
	if (any) {
		dstb_core_new_switch(set->core, holders);
		dstb_nodes_publish(set);
	}
	spin_unlock_irq(&set->lock);
	return any;
}

/**
 * dstb_switch_all() - change entries of the map, in one record
 * @members:	the membership of the volume
 * @baseline:	from before the slots were written
 * @all:	the changes. Those with an error are skipped. The others get their result
 * @nr:		length of @all
 *
 * The gates of the switched extents open with the commit, which may come later. The caller opens
 * the others.
 *
 * Context: the volume's meta_wq.
 * Return: true if extents were switched, and that is committed.
 */
bool dstb_switch_all(struct dstb_members *members, const struct dstb_baseline *baseline,
		     struct dstb_switch *all, u32 nr)
{
	dstb_commit(members);
	flush_holders(members, all, nr);
	stamp(members, all, nr);
	if (!switch_locked(members, baseline, all, nr))
		return false;
	dstb_map_io_changed(members, false);
	return dstb_commit(members);
}
