// SPDX-License-Identifier: GPL-2.0
/*
 * Switches entries of the map, after their slots have got their data. recovery/switch.c has the
 * rules. The switch runs on the meta_wq, so no node joins and no bit is cleared meanwhile. Its
 * caller waits for the holders outside of that queue, so that other switches can pass.
 */
#include "moves/moves.h"
#include "regions/erasures.h"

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
static void flush_holders(struct dstb_switching *sw)
{
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES) = {};
	struct dstb_members *members = sw->members;
	struct dstb_switch *all = sw->all, *s;
	u32 nr = sw->nr, i;

	for (s = all; s < all + nr; s++)
		for (i = 0; !s->err && has_new_data(members, s) && i < s->to.nr; i++)
			if (dstb_extent_is_written_to(s->extent, holder(members, &s->to, i)))
				__set_bit(holder(members, &s->to, i)->index, nodes);
	if (sw->deadline)
		sw->deadline->at = jiffies + DSTB_LATE;
	if (bitmap_empty(nodes, DSTB_MAX_NODES) ||
	    dstb_write_intent_flush_by(members->wi, nodes, sw->mios, DSTB_MAX_ROUND, sw->deadline))
		return;
	for (s = all; s < all + nr; s++)
		for (i = 0; !s->err && has_new_data(members, s) && i < s->to.nr; i++)
			if (!test_bit(holder(members, &s->to, i)->index, nodes) &&
			    dstb_extent_is_written_to(s->extent, holder(members, &s->to, i)))
				s->err = dstb_node_is_ready(holder(members, &s->to, i)) ? -EIO :
					-EAGAIN;
}

/* Returns the subextents whose bits must be on the disks before the switch. */
static u32 needs_bits(const struct dstb_switching *sw, const struct dstb_switch *s)
{
	struct dstb_node_set *set = sw->members->set;
	struct dstb_extent from;

	lockdep_assert_held(&set->lock);
	dstb_map_get(&set->map, s->extent, &from);
	return dstb_core_switch_needs_bits(set->core, &from, &s->to) |
	       (!sw->has_sums &&
		dstb_sums_cover(sw->members->wi->sums,
				dstb_extent_sectors(&set->map.geo, s->extent)) ?
		s->to.written & ~from.written : 0);
}

/*
 * The new holders need the bits of their extents. The record will have their new bitmap sequence
 * numbers, which show a rollback to before the flush. Returns true if a bit is new.
 */
static bool mark_bits(struct dstb_switching *sw)
{
	struct dstb_write_intent *wi = sw->members->wi;
	struct dstb_switch *s;
	bool any = false;
	u32 subextents;

	for (s = sw->all; s < sw->all + sw->nr; s++) {
		if (s->err)
			continue;
		scoped_guard(spinlock_irq, &wi->set->lock)
			subextents = needs_bits(sw, s);
		any |= dstb_bitmap_set(wi, s->extent, subextents);
		dstb_bitmap_mark_extent(wi, s->extent, &s->to);
	}
	return any;
}

static void begin_bitmap_seq_fn(void *arg)
{
	struct dstb_switching *sw = arg;

	mark_bits(sw);
	sw->ticket = dstb_bitmap_begin_write(sw->members->wi);
}

/* A bit may have been cleared meanwhile. A node that has joined has got the whole bitmap. */
static void end_bitmap_seq(struct dstb_switching *sw)
{
	struct dstb_write_intent *wi = sw->members->wi;

	if (mark_bits(sw))
		dstb_bitmap_write(wi);
	else
		dstb_bitmap_end_write(wi);
	dstb_write_intent_sweep(wi);
	if (dstb_bitmap_any_bad(wi))
		dstb_meta_now(&wi->intent_work);
}

/* With parity, the holders that are away miss the zeroes of a first write (M1). */
static void mark_stripes(struct dstb_members *members, const struct dstb_switch *s)
{
	const struct dstb_map *map = &members->set->map;
	u32 left, i;
	u64 address;

	guard(spinlock_irq)(&members->set->lock);
	for (left = s->to.written & ~dstb_map_written(map, s->extent); left; left &= left - 1) {
		address = dstb_subextent_address(&map->geo, s->extent, __ffs(left));
		for (i = 0; i < s->to.nr; i++)
			if (!dstb_node_is_awaited(holder(members, &s->to, i)))
				dstb_stripes_mark(members->wi, address,
						  dstb_subextents_sectors(&map->geo, 1),
						  s->to.shards[i]);
	}
}

/* The other holders need these marks, and a new holder needs all marks of its extent (M2). */
static void store_stripes(struct dstb_switching *sw)
{
	const struct dstb_node *node;
	struct dstb_switch *s;
	bool any = false;
	u64 version;
	u32 i;

	for (s = sw->all; s < sw->all + sw->nr; s++) {
		if (!s->err)
			mark_stripes(sw->members, s);
		any |= !s->err;
	}
	/* While a disk fails all writes, each try to store the table can encode all of it. */
	if (!any)
		return;
	version = dstb_stripes_store(sw->members->wi);
	for (s = sw->all; s < sw->all + sw->nr; s++) {
		for (i = 0; !s->err && has_new_data(sw->members, s) && i < s->to.nr; i++) {
			node = holder(sw->members, &s->to, i);
			if (!dstb_node_is_awaited(node) || node->sync.stripes_version >= version)
				continue;
			s->err = dstb_node_is_ready(node) &&
				 node->sync.stripes_status != BLK_STS_TRANSPORT ? -EIO : -EAGAIN;
		}
	}
}

/* Finds the old and new holders. */
static void find_holders(const struct dstb_switching *sw, unsigned long *nodes)
{
	struct dstb_write_intent *wi = sw->members->wi;
	const struct dstb_switch *s;
	u32 i;

	for (s = sw->all; s < sw->all + sw->nr; s++) {
		if (s->err)
			continue;
		dstb_region_holders(wi, dstb_extent_region(wi, s->extent), nodes);
		for (i = 0; i < s->to.nr; i++)
			__set_bit(dstb_slot_node(s->to.slots[i]), nodes);
	}
}

/* Drops the @nodes that have stored their bitmap sequence number. Returns true if none is left. */
static bool have_bitmap_seq(const struct dstb_switching *sw, unsigned long *nodes)
{
	struct dstb_node_set *set = sw->members->set;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for_each_set_bit(i, nodes, set->nr_data)
		if (!dstb_rounds_pending(set->nodes[i], sw->ticket))
			__clear_bit(i, nodes);
	return bitmap_empty(nodes, DSTB_MAX_NODES);
}

/* As have_bitmap_seq(), for the record. */
static bool have_record(const struct dstb_switching *sw, unsigned long *nodes)
{
	struct dstb_node_set *set = sw->members->set;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for_each_set_bit(i, nodes, set->nr_data)
		if (set->client.dead || !dstb_core_is_storing(set->core, i, sw->gen))
			__clear_bit(i, nodes);
	return bitmap_empty(nodes, DSTB_MAX_NODES);
}

/**
 * dstb_switch_prepare() - flush the holders, and give them a new bitmap sequence number
 * @sw:		the switches. dstb_switch_all() must follow
 *
 * Context: process, may sleep; not on the meta_wq. The table of nodes does not change.
 */
void dstb_switch_prepare(struct dstb_switching *sw)
{
	wait_queue_head_t *wait = &sw->members->wi->tickets.wait;
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES) = {};

	flush_holders(sw);
	dstb_meta_call(sw->members->set->meta_wq, begin_bitmap_seq_fn, sw);
	find_holders(sw, nodes);
	if (sw->deadline && !wait_event_idle_timeout(*wait, have_bitmap_seq(sw, nodes), DSTB_LATE))
		sw->deadline->missed(sw->deadline, nodes);
	wait_event_idle(*wait, have_bitmap_seq(sw, nodes));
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
		    (dstb_node_is_ready(node) && dstb_endpoint_is_breaking(node->ep)))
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

static int check(const struct dstb_switching *sw, const struct dstb_switch *s,
		 const struct dstb_extent *from)
{
	const struct dstb_baseline *baseline = sw->baseline;
	struct dstb_members *members = sw->members;
	struct dstb_write_intent *wi = members->wi;
	bool new_data = has_new_data(members, s);
	u32 left;

	if (!dstb_core_may_switch_extent(members->set->core, from, &s->to) ||
	    dstb_suspect_forbids_switch(wi, s->extent, from, &s->to))
		return -EAGAIN;
	if (!new_data && !is_unchanged(members, baseline, &s->to))
		return -EAGAIN;
	/*
	 * Without new data, only the write of the bitmap has tested the holders. If that has
	 * failed, do not switch: a record that no holder can store would hold all I/O.
	 */
	if (!new_data)
		return dstb_bitmap_is_bad(wi, dstb_extent_region(wi, s->extent)) ? -EIO : 0;
	if (READ_ONCE(wi->flush_failed) || wi->all_unclean_gen != baseline->all_unclean_gen ||
	    !is_unchanged(members, baseline, from) || !is_unchanged(members, baseline, &s->to))
		return -EAGAIN;
	/* The first copy serves the reads of an unclean region, so it must stay the first (R3). */
	if (!dstb_same_holders(from, &s->to) && dstb_extent_is_unclean(wi, s->extent))
		return -EAGAIN;
	if (has_failing_newcomer(members, from, s))
		return -EIO;
	for (left = needs_bits(sw, s); left; left &= left - 1)
		if (dstb_bitmap_is_bad(wi, dstb_subextent_region(wi, s->extent, __ffs(left))))
			return -EIO;
	return 0;
}

/* A subextent that is discarded or zeroed has new contents on all holders in service. */
static void forget_subextents(struct dstb_write_intent *wi, u32 extent, u32 subextents)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 address;

	for (; subextents; subextents &= subextents - 1) {
		address = dstb_subextent_address(geo, extent, __ffs(subextents));
		dstb_mismatch_end(wi, address, dstb_subextents_sectors(geo, 1));
		dstb_erasures_drop(wi, address, dstb_subextents_sectors(geo, 1));
	}
}

static void switch_one(struct dstb_members *members, const struct dstb_switch *s,
		       const struct dstb_extent *from, bool *holders)
{
	struct dstb_node_set *set = members->set;
	struct dstb_extent_locks *locks = &members->wi->locks;
	u32 left = s->to.written & ~from->written, i;

	for (i = 0; i < s->to.nr; i++)
		if (dstb_extent_find(from, dstb_slot_node(s->to.slots[i])) == from->nr)
			dstb_stale_hand_on(members->wi, s->extent, holder(members, &s->to, i));
	if (!left)
		dstb_extent_lock_set(locks, s->extent, DSTB_LOCK_SWITCHED, false);
	dstb_core_switch_extent(set->core, from, &s->to, holders);
	forget_subextents(members->wi, s->extent, s->to.written ^ from->written);
	dstb_map_io_touch(members, s->extent);
	dstb_map_set(&set->map, s->extent, &s->to);
	/* A move may have skipped the new subextents. Mask first: pairs with copy_stale(). */
	smp_mb();
	for (; left && dstb_extent_lock_state(locks, s->extent) & DSTB_LOCK_COPYING;
	     left &= left - 1)
		dstb_extent_mark_stale(locks,
				       dstb_subextent_address(locks->geo, s->extent, __ffs(left)),
				       dstb_subextents_sectors(locks->geo, 1));
}

/* Changes the entries that may change, and makes their record. Returns true if there are any. */
static bool switch_locked(struct dstb_switching *sw)
{
	struct dstb_members *members = sw->members;
	struct dstb_node_set *set = members->set;
	bool holders[DSTB_MAX_MEMBERS] = {};
	struct dstb_extent from;
	struct dstb_switch *s;
	bool may, any = false;

	spin_lock_irq(&set->lock);
	may = !set->client.dead && dstb_core_may_switch(set->core);
	for (s = sw->all; s < sw->all + sw->nr; s++) {
		dstb_map_get(&set->map, s->extent, &from);
		s->err = s->err ?: may ? check(sw, s, &from) : -EAGAIN;
		if (!s->err)
			switch_one(members, s, &from, holders);
		any |= !s->err;
	}
	if (any) {
		dstb_core_new_switch(set->core, holders);
		sw->gen = set->core->record.gen;
		dstb_nodes_publish(set);
	}
	spin_unlock_irq(&set->lock);
	return any;
}

/**
 * dstb_switch_all() - change entries of the map, in one record
 * @sw:		the switches, after dstb_switch_prepare()
 *
 * The commit, which may come later, unlocks the extents of moves and discards. The caller unlocks
 * those that are not switched, and those of first writes.
 *
 * Context: the volume's meta_wq.
 * Return: true if extents were switched, and that is committed.
 */
bool dstb_switch_all(struct dstb_switching *sw)
{
	dstb_commit(sw->members);
	end_bitmap_seq(sw);
	if (sw->members->path->parity)
		store_stripes(sw);
	if (!switch_locked(sw))
		return false;
	dstb_map_io_changed(sw->members, false);
	return dstb_commit(sw->members);
}

/**
 * dstb_switch_wait_for_holders() - wait until the extents of first writes may be unlocked
 * @sw:		their switches, which are committed. It has a deadline
 *
 * Context: process, may sleep; not on the meta_wq.
 */
void dstb_switch_wait_for_holders(struct dstb_switching *sw)
{
	DECLARE_BITMAP(nodes, DSTB_MAX_NODES) = {};

	find_holders(sw, nodes);
	/* The worker of a node wakes this. The loss of a link does not. */
	while (!wait_var_event_timeout(sw->members, have_record(sw, nodes), DSTB_LATE))
		sw->deadline->missed(sw->deadline, nodes);
}
