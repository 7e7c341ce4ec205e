// SPDX-License-Identifier: GPL-2.0
/*
 * Zeroes and discards subextents of slots, on all their holders at the same time. The caller keeps
 * everybody else away from these subextents. Memory reclaim may wait for this, so it needs no
 * memory.
 */
#include "moves/subextents.h"

static void note_failure(struct dstb_erase *e, const struct dstb_meta_io *mio)
{
	/* A disk that refuses a discard is not at fault. */
	if (__test_and_set_bit(mio->node->index, e->failed) || mio->op == REQ_OP_DISCARD)
		return;
	e->errors[mio->node->index] = mio->status;
}

static void run(struct dstb_erase *e)
{
	WRITE_ONCE(e->sent, jiffies);
	dstb_meta_io_run_by(e->set, e->mios, e->nr, e->deadline);
	while (e->nr)
		if (e->mios[--e->nr].status)
			note_failure(e, &e->mios[e->nr]);
}

static void begin(struct dstb_erase *e, enum req_op op, struct dstb_deadline *deadline)
{
	e->op = op;
	e->deadline = deadline;
	e->bulk.is_urgent = NULL;
	bitmap_zero(e->failed, DSTB_MAX_NODES);
}

/*
 * Neighbouring subextents often are neighbours on the disk. Returns true if a request got longer.
 */
static bool extend(struct dstb_erase *e, const struct dstb_node *node, u64 sector, u64 nr_sectors)
{
	struct dstb_meta_io *mio = e->mios + e->nr;

	while (mio-- > e->mios) {
		if (mio->node != node)
			continue;
		if (mio->buf || mio->sector + mio->nr_sectors != sector ||
		    mio->nr_sectors + nr_sectors > dstb_node_max_erase(node, e->op))
			return false;
		mio->nr_sectors += nr_sectors;
		return true;
	}
	return false;
}

/*
 * Erases a range of a disk, or writes @data to it if that is not NULL. A missed deadline may unlock
 * the extent of @s. Then @s has an error, and must get no more requests.
 */
static void add(struct dstb_erase *e, const struct dstb_switch *s, struct dstb_node *node,
		u64 sector, u64 nr_sectors, void *data)
{
	u32 longest = data ? READ_ONCE(e->set->max_sectors) : dstb_node_max_erase(node, e->op);
	u64 at;

	if (s->err || !longest || (!data && extend(e, node, sector, nr_sectors)))
		return;
	for (at = 0; at < nr_sectors && !s->err && !test_bit(node->index, e->failed);
	     at += longest) {
		e->mios[e->nr++] = (struct dstb_meta_io) {
			.node = node, .op = data ? REQ_OP_WRITE : e->op, .unmapped = true,
			.sector = sector + at, .nr_sectors = min_t(u64, nr_sectors - at, longest),
			.buf = data ? data + (at << SECTOR_SHIFT) : NULL,
			.bulk = e->bulk.is_urgent ? &e->bulk : NULL,
		};
		if (e->nr == DSTB_MAX_ROUND)
			run(e);
	}
}

/* Notes which nodes may get the discards of a switch. On the meta_wq, before the next record. */
void dstb_erase_allow_discards(struct dstb_erase *e)
{
	u32 i;

	guard(spinlock_irq)(&e->set->lock);
	for (i = 0; i < e->set->nr_data; i++)
		__assign_bit(i, e->may_discard, dstb_core_may_discard(e->set->core, i));
}

static bool may_erase(const struct dstb_erase *e, const struct dstb_node *node, u32 extent)
{
	if (e->op == REQ_OP_WRITE_ZEROES)
		return dstb_extent_is_written_to(extent, node);
	return test_bit(node->index, e->may_discard);
}

/* With a @payload, the range is one subextent. */
static void add_holders(struct dstb_erase *e, const struct dstb_switch *s, u64 offset,
			u64 nr_sectors, const struct dstb_first_write_data *payload)
{
	const struct dstb_geometry *geo = &e->set->map.geo;
	u32 subextent = offset >> dstb_subextent_shift(geo), i;
	struct dstb_node *node;

	for (i = 0; i < s->to.nr; i++) {
		node = e->set->nodes[dstb_slot_node(s->to.slots[i])];
		if (may_erase(e, node, s->extent))
			add(e, s, node, dstb_slot_sector(geo, s->to.slots[i]) + offset, nr_sectors,
			    dstb_first_write_data_find(payload, s->extent, subextent,
						       s->to.shards[i]));
	}
}

/*
 * Returns true if no holder of @entry has enough to do in this round.
 *
 * A full pool of dm-thin notices the blocks that a discard has freed only with its next change. It
 * refuses all writes that would make one. So a full node gets one discard after the other.
 */
static bool has_room(const struct dstb_erase *e, const struct dstb_extent *entry)
{
	const struct dstb_meta_io *mio;
	u32 queued, i;

	for (i = 0; i < entry->nr; i++) {
		for (mio = e->mios, queued = 0; mio < e->mios + e->nr; mio++) {
			if (mio->node->index != dstb_slot_node(entry->slots[i]))
				continue;
			if (e->op == REQ_OP_DISCARD && dstb_node_is_full(mio->node))
				return false;
			if (e->op != REQ_OP_DISCARD &&
			    (mio->buf || dstb_node_zeroes_slowly(mio->node)))
				queued += mio->nr_sectors;
		}
		if (queued >= DSTB_MAX_QUEUED)
			return false;
	}
	return true;
}

/*
 * Reports the errors of the holders of an extent. Returns 0; -EAGAIN if requests wait for one that
 * has no zeroes; or -EIO if that stays in service.
 */
static int result_of(struct dstb_erase *e, u32 extent, const struct dstb_extent *entry)
{
	struct dstb_node *node;
	int err = 0;
	u32 i;

	for (i = 0; i < entry->nr && err != -EIO; i++) {
		node = e->set->nodes[dstb_slot_node(entry->slots[i])];
		if (!test_bit(node->index, e->failed) || !dstb_extent_is_written_to(extent, node))
			continue;
		dstb_node_data_error(node, extent, e->errors[node->index], "writing zeroes");
		if (e->errors[node->index] != BLK_STS_TRANSPORT && dstb_node_is_ready(node))
			err = -EIO;
		else if (dstb_node_is_awaited(node))
			err = -EAGAIN;
	}
	return err;
}

/* Returns true if requests or a freeze may be waiting for the extent locks of the batch. */
static bool is_awaited(const struct dstb_bulk *bulk)
{
	struct dstb_io_path *path = container_of(bulk, struct dstb_fill, erase.bulk)->members->path;

	return READ_ONCE(path->nr_held) || percpu_ref_is_dying(&path->inflight);
}

static void nothing_fn(void *arg)
{
}

/**
 * dstb_erase_batch() - zero or discard the subextents of a batch
 * @fill:	has the batch. Extents with an error are skipped, and others may get one from zeroes
 * @op:		REQ_OP_WRITE_ZEROES or REQ_OP_DISCARD
 *
 * Context: the work of @fill.
 */
void dstb_erase_batch(struct dstb_fill *fill, enum req_op op)
{
	struct dstb_erase *e = &fill->erase;
	u32 shift = dstb_subextent_shift(&e->set->map.geo), *left = fill->left, i;
	struct dstb_switch *s;
	bool more;

	fill->deadline.at = jiffies + DSTB_LATE;
	begin(e, op, fill->background ? NULL : fill->switching.deadline);
	if (fill->background && fill->slow)
		e->bulk.is_urgent = is_awaited;
	for (i = 0; i < fill->nr; i++)
		left[i] = fill->switches[i].err ? 0 : fill->subextents[i];
	do {
		for (i = 0, s = fill->switches, more = false; i < fill->nr; i++, s++) {
			for (; left[i] && has_room(e, &s->to); left[i] &= left[i] - 1)
				add_holders(e, s, (u64)__ffs(left[i]) << shift, BIT_ULL(shift),
					    fill->payload);
			more |= !!left[i];
		}
		run(e);
		/* Let a running commit end, or each of its steps waits behind another round. */
		if (more)
			dstb_meta_call(e->set->meta_wq, nothing_fn, NULL);
	} while (more);
	for (i = 0, s = fill->switches; i < fill->nr && op != REQ_OP_DISCARD; i++, s++)
		s->err = s->err ?: result_of(e, s->extent, &s->to);
}

/* ---- the end of the volume ---- */

/*
 * Zeroes the written subextents of an extent from @address on. Their bits cover a crash in between.
 */
static int zero_rest(struct dstb_erase *e, struct dstb_write_intent *wi, u64 address)
{
	const struct dstb_map *map = &e->set->map;
	u32 extent = address >> map->geo.shift, part, len;
	u64 base = dstb_extent_sectors(&map->geo, extent);
	u64 end = dstb_extent_sectors(&map->geo, extent + 1);
	struct dstb_switch s = { .extent = extent };

	dstb_map_get(map, extent, &s.to);
	if (s.to.written && (s.to.nr > 1 || wi->sums->on)) {
		dstb_bitmap_set(wi, extent, s.to.written);
		if (!dstb_bitmap_write(wi) || dstb_bitmap_any_bad(wi))
			return -EIO;
	}
	begin(e, REQ_OP_WRITE_ZEROES, NULL);
	for (; (len = dstb_map_next_written(map, &address, end, U32_MAX)); address += len) {
		part = -address % DST_DISK_SUM_BLOCK;
		if (part)
			dstb_sums_forget(wi->sums, address, 0);
		dstb_sums_set(wi->sums, address + part, 0, len - part, NULL);
		add_holders(e, &s, address - base, len, NULL);
	}
	run(e);
	return result_of(e, extent, &s.to) || !bitmap_empty(e->failed, DSTB_MAX_NODES) ? -EIO : 0;
}

/**
 * dstb_erase_beyond_end() - zero the part of the last extents that lies beyond the size of the
 *		volume
 * @moves:	the moves of a volume that is about to grow. All its nodes are in sync
 *
 * That part has old data if the volume was larger once.
 *
 * Context: the volume's meta_wq, in a freeze.
 * Return: true if the zeroes are durable.
 */
bool dstb_erase_beyond_end(struct dstb_moves *moves)
{
	struct dstb_write_intent *wi = moves->members->wi;
	struct dstb_erase *e = &moves->workers->all[0].erase;
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 sector = geo->capacity, len;
	bool ok = true;
	u32 i;

	/* The next chunks are one in the last extent of each column. */
	for (i = 0; ok && i < geo->columns && sector < dstb_address_end(geo); i++, sector += len)
		ok = !zero_rest(e, wi, dstb_address_of(geo, sector, &len));
	if (i && !(ok && dstb_write_intent_flush(wi, NULL))) {
		dstb_write_intent_all_unclean(wi);
		ok = false;
	}
	dstb_write_intent_sweep(wi);
	if (dstb_bitmap_any_bad(wi))
		dstb_meta_now(&wi->intent_work);
	return ok;
}
