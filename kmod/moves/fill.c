// SPDX-License-Identifier: GPL-2.0
/*
 * Switches the extents that requests wait for. Before its first write, the slots of an unwritten
 * extent are zeroed. After a discard has made an extent unwritten, its slots are discarded.
 *
 * Memory reclaim may wait for this. So it runs on the meta_wq, and needs no memory.
 */
#include <linux/slab.h>

#include "moves/moves.h"

#define MAX_SECTORS	(SZ_1G >> SECTOR_SHIFT)		/* in one batch, or else one extent */
#define MAX_AHEAD	(SZ_256M >> SECTOR_SHIFT)	/* zeroed ahead of a sequential writer */

/**
 * struct erase - discards or writes of zeroes on their way, in set->mios
 * @set:	the nodes
 * @op:		REQ_OP_DISCARD or REQ_OP_WRITE_ZEROES
 * @nr:		how many have not been sent
 * @failed:	a bit for each node that can't do them, or has failed one
 * @broken:	a bit for each node that has failed to write zeroes, and stays in service
 */
struct erase {
	struct dstb_node_set *set;
	enum req_op op;
	u32 nr;
	DECLARE_BITMAP(failed, DSTB_MAX_NODES);
	DECLARE_BITMAP(broken, DSTB_MAX_NODES);
};

static void erase_run(struct erase *e)
{
	const struct dstb_meta_io *mio;

	dstb_meta_io_run(e->set, e->set->mios, e->nr);
	while (e->nr) {
		mio = &e->set->mios[--e->nr];
		if (!mio->status || __test_and_set_bit(mio->node->index, e->failed) ||
		    e->op == REQ_OP_DISCARD)
			continue;
		dstb_node_data_error(mio->node, mio->status, "writing zeroes");
		if (mio->status != BLK_STS_TRANSPORT && READ_ONCE(mio->node->ready))
			__set_bit(mio->node->index, e->broken);
	}
}

/* Neighbouring extents often have neighbouring slots. Returns true if a request has got longer. */
static bool erase_extend(struct erase *e, const struct dstb_node *node, u64 sector, u64 nr_sectors)
{
	struct dstb_meta_io *mio = e->set->mios + e->nr;

	while (mio-- > e->set->mios) {
		if (mio->node != node)
			continue;
		if (mio->sector + mio->nr_sectors != sector ||
		    mio->nr_sectors + nr_sectors > dstb_node_max_erase(node, e->op))
			return false;
		mio->nr_sectors += nr_sectors;
		return true;
	}
	return false;
}

/* Erases a slot, except for its first @skip sectors. */
static void erase_slot(struct erase *e, u32 slot, u64 skip)
{
	struct dstb_node *node = e->set->nodes[dstb_slot_node(slot)];
	u64 sector = dstb_slot_sector(&e->set->map.geo, slot) + skip;
	u64 end = sector + dstb_extent_sectors(&e->set->map.geo, 1) - skip;
	u32 longest = dstb_node_max_erase(node, e->op);

	if (!longest)
		__set_bit(node->index, e->failed);
	else if (erase_extend(e, node, sector, end - sector))
		return;
	for (; sector < end && !test_bit(node->index, e->failed); sector += longest) {
		e->set->mios[e->nr++] = (struct dstb_meta_io) {
			.node = node, .op = e->op, .unmapped = true, .sector = sector,
			.nr_sectors = min_t(u64, end - sector, longest),
		};
		if (e->nr == DSTB_MAX_NODES)
			erase_run(e);
	}
}

/* The own map of a node must not call a slot written that was discarded. */
static bool may_erase(const struct erase *e, u32 node)
{
	bool may;

	if (e->op == REQ_OP_WRITE_ZEROES)
		return dstb_node_is_awaited(e->set->nodes[node]);
	spin_lock_irq(&e->set->lock);
	may = dstb_core_may_fill(e->set->core, node);
	spin_unlock_irq(&e->set->lock);
	return may;
}

/* Erases the slots of the extents that become @unwritten, or written. */
static void erase_all(struct erase *e, const struct dstb_switch *all, u32 nr, bool unwritten)
{
	const struct dstb_switch *s;
	u32 i;

	for (s = all; s < all + nr; s++)
		for (i = 0; !s->err && !s->to.written == unwritten && i < s->to.nr; i++)
			if (may_erase(e, dstb_slot_node(s->to.slots[i])))
				erase_slot(e, s->to.slots[i], 0);
	erase_run(e);
}

static void zero_slots(struct dstb_members *members, struct dstb_switch *all, u32 nr)
{
	struct erase e = { .set = members->set, .op = REQ_OP_WRITE_ZEROES };
	struct dstb_switch *s;
	u32 node, i;

	erase_all(&e, all, nr, false);
	for (s = all; s < all + nr; s++) {
		for (i = 0; !s->err && s->to.written && i < s->to.nr; i++) {
			node = dstb_slot_node(s->to.slots[i]);
			if (test_bit(node, e.failed) && dstb_node_is_awaited(e.set->nodes[node]))
				s->err = test_bit(node, e.broken) ? -EIO : -EAGAIN;
			if (s->err == -EIO && !dstb_node_is_full(e.set->nodes[node]))
				dstb_failures_add(&members->wi->failures[WRITE],
						  dstb_extent_sectors(&e.set->map.geo, s->extent),
						  dstb_extent_sectors(&e.set->map.geo, 1));
		}
	}
}

/* Returns 0 if the holders are there; -EAGAIN; or -EIO if requests do not wait for them. */
static int check_holders(struct dstb_node_set *set, const struct dstb_extent *entry)
{
	const struct dstb_node *node;
	u32 i;
	int err;

	for (i = 0; i < entry->nr; i++) {
		node = set->nodes[dstb_slot_node(entry->slots[i])];
		if (READ_ONCE(node->pending.fail_fast) && !READ_ONCE(node->ready) &&
		    dstb_node_in_sync(node))
			return -EIO;
	}
	spin_lock_irq(&set->lock);
	err = dstb_core_may_switch_extent(set->core, entry, entry) ? 0 : -EAGAIN;
	spin_unlock_irq(&set->lock);
	return err;
}

static bool is_full(const struct dstb_geometry *geo, u32 nr)
{
	return nr == DSTB_MAX_FILLS || dstb_extent_sectors(geo, nr) >= MAX_SECTORS;
}

/* Fills in @s for an extent whose gate a request has closed. Returns false if it is not due. */
static bool prepare(struct dstb_members *members, u32 extent, struct dstb_switch *s)
{
	struct dstb_gates *gates = &members->wi->gates;
	const struct dstb_geometry *geo = gates->geo;
	bool trim = dstb_gate_closed(gates, extent) == DSTB_GATE_TRIM;
	int err;

	if (!dstb_gate_is_idle(gates, extent))
		return false;
	*s = (struct dstb_switch) { .extent = extent };
	dstb_map_get(&members->set->map, extent, &s->to);
	err = check_holders(members->set, &s->to);
	/* The extent may have changed since the request has looked at it. */
	if (err == -EIO || !s->to.written == trim ||
	    (trim && dstb_lost_has(&members->wi->lost, dstb_extent_sectors(geo, extent),
				   dstb_extent_sectors(geo, 1)))) {
		dstb_gate_set(gates, extent, DSTB_GATE_OPEN, err == -EIO);
		dstb_io_kick_held(members->path);
		return false;
	}
	s->to.written = trim ? 0 : dstb_all_pieces(geo);
	return !err;
}

static bool zeroes_quickly(const struct dstb_node_set *set, const struct dstb_extent *entry)
{
	u32 i;

	for (i = 0; i < entry->nr; i++)
		if (dstb_node_emulates_zeroes(set->nodes[dstb_slot_node(entry->slots[i])]))
			return false;
	return true;
}

/*
 * A writer that has filled the extents before @extent will probably go on. So half as many of the
 * next ones join the batch, and the rest of the row. Returns the new length of the batch.
 */
static u32 look_ahead(struct dstb_moves *moves, u32 extent, u32 nr)
{
	struct dstb_node_set *set = moves->members->set;
	struct dstb_gates *gates = &moves->members->wi->gates;
	const struct dstb_geometry *geo = gates->geo;
	u32 run = 0, end;

	while (run < min(extent, 2 * MAX_AHEAD >> min_t(u32, geo->shift, 31)) &&
	       !dstb_map_is_unwritten(&set->map, extent - run - 1))
		run++;
	end = min(extent + 1 + run / 2, geo->nr_extents);
	for (extent++; extent < (run ? roundup(end, geo->columns) : end) && !is_full(geo, nr);
	     extent++) {
		struct dstb_switch *s = &moves->fills[nr];

		dstb_map_get(&set->map, extent, &s->to);
		if (s->to.written || !zeroes_quickly(set, &s->to) ||
		    check_holders(set, &s->to) ||
		    !dstb_gate_close(gates, extent, DSTB_GATE_FILL))
			continue;
		if (prepare(moves->members, extent, s))
			nr++;
		else
			dstb_gate_set(gates, extent, DSTB_GATE_OPEN, false);
	}
	return nr;
}

/* Adds the extents that are closed for @why to the batch. Sets @left if there are any. */
static u32 collect(struct dstb_moves *moves, enum dstb_closed why, bool *left)
{
	struct dstb_gates *gates = &moves->members->wi->gates;
	u32 nr = 0, extent;

	for (extent = 0; (extent = dstb_gates_next(gates,
						   extent)) < gates->geo->nr_extents; extent++) {
		if (dstb_gate_closed(gates, extent) != why)
			continue;
		*left = true;
		if (is_full(gates->geo, nr))
			break;
		nr += prepare(moves->members, extent, &moves->fills[nr]);
	}
	return nr;
}

/* Switches a batch. Returns true if that has done anything for a request. */
static bool run_batch(struct dstb_moves *moves, u32 nr, u32 nr_wanted)
{
	struct erase e = { .set = moves->members->set, .op = REQ_OP_DISCARD };
	struct dstb_members *members = moves->members;
	struct dstb_switch *all = moves->fills;
	bool progress = false;
	u32 i;

	zero_slots(members, all, nr);
	/*
	 * Only work on the meta_wq uses the slots of an unwritten extent, so its gate may be open.
	 */
	if (dstb_switch_all(members, &moves->baseline, all, nr))
		erase_all(&e, all, nr, true);
	for (i = 0; i < nr; i++) {
		progress |= all[i].err != -EAGAIN;
		if (all[i].err == -EIO || (all[i].err && i >= nr_wanted))
			dstb_gate_set(&members->wi->gates, all[i].extent, DSTB_GATE_OPEN,
				      i < nr_wanted);
	}
	dstb_io_kick_held(members->path);
	return progress;
}

/* The work of the gates, on the meta_wq. Writes and discards take turns. */
void dstb_fill_work_fn(void *arg)
{
	struct dstb_moves *moves = arg;
	struct dstb_members *members = moves->members;
	bool left = false, progress = false;
	u32 wanted, nr, i;
	int why;

	if (dstb_backlogs_delay_switches(members->set)) {
		dstb_meta_later(&members->wi->gates.work, HZ / 50);
		return;
	}
	for (why = DSTB_GATE_FILL; why <= DSTB_GATE_TRIM; why++) {
		dstb_baseline_take(members->sync, &moves->baseline);
		wanted = collect(moves, why, &left);
		if (!wanted || READ_ONCE(members->set->paused) ||
		    READ_ONCE(members->set->client.dead))
			continue;
		for (i = 0, nr = wanted; why == DSTB_GATE_FILL && i < wanted; i++)
			nr = look_ahead(moves, moves->fills[i].extent, nr);
		progress |= run_batch(moves, nr, wanted);
	}
	if (progress)
		dstb_meta_now(&members->wi->gates.work);
	else if (left && !READ_ONCE(members->set->client.dead))
		dstb_meta_later(&members->wi->gates.work, HZ / 4);
}

/* ---- the end of the volume ---- */

/* Zeroes all copies of an extent from @address on. Its bits cover a crash in between. */
static int zero_rest(struct dstb_members *members, u64 address)
{
	struct erase e = { .set = members->set, .op = REQ_OP_WRITE_ZEROES };
	const struct dstb_map *map = &members->set->map;
	u32 extent = address >> map->geo.shift, i;
	u64 skip = address - dstb_extent_sectors(&map->geo, extent);
	struct dstb_extent entry;

	dstb_map_get(map, extent, &entry);
	if (!entry.written)
		return 0;
	if (entry.nr > 1) {
		dstb_bitmap_set(members->wi, extent);
		if (!dstb_bitmap_write(members->wi, true) || dstb_bitmap_any_bad(members->wi))
			return -EIO;
	}
	for (i = 0; i < entry.nr; i++)
		erase_slot(&e, entry.slots[i], skip);
	erase_run(&e);
	return bitmap_empty(e.failed, DSTB_MAX_NODES) ? 0 : -EIO;
}

/**
 * dstb_fill_beyond_end() - zero the part of the last row that lies beyond the size of the volume
 * @members:	the membership of a volume that is about to grow. All its nodes are in sync
 *
 * That part has old data if the volume was larger once.
 *
 * Context: the volume's meta_wq, in a freeze.
 * Return: true if the zeroes are durable.
 */
bool dstb_fill_beyond_end(struct dstb_members *members)
{
	const struct dstb_geometry *geo = &members->set->map.geo;
	u64 sector = geo->capacity, run;
	bool ok = true;
	u32 i;

	/* The next chunks are one in each extent of the row. */
	for (i = 0; ok && i < geo->columns && sector < dstb_address_end(geo); i++, sector += run)
		ok = !zero_rest(members, dstb_address_of(geo, sector, &run));
	if (i && !(ok && dstb_write_intent_flush(members->wi, NULL))) {
		dstb_write_intent_all_unclean(members->wi);
		ok = false;
	}
	dstb_write_intent_sweep(members->wi);
	if (dstb_bitmap_any_bad(members->wi))
		dstb_meta_now(&members->wi->intent_work);
	return ok;
}
