// SPDX-License-Identifier: GPL-2.0
/*
 * The I/O of a copier, and the questions that all kinds of copies share. The limits of
 * dstb_meta_io_one() apply to lengths and buffers.
 */
#include "regions/erasures.h"
#include "resync/resync.h"

#define MIN_UNIT	128U	/* sectors that count as zeroes only together */
#define LOST_AFTER	60	/* seconds until sectors that no copy can read count as lost */

/* Returns true if @node is syncing and still needs region @nr. */
bool dstb_sync_lacks(const struct dstb_node *node, u32 nr)
{
	struct dstb_cond cond = dstb_node_cond_acquire(node);

	return dstb_cond_is(cond, DSTB_COND_SYNCING) && !dstb_cond_has_region(cond, node, nr);
}

/* Returns true if a node lacks the data of a resync or a move, and is to get it. */
bool dstb_copy_fills(const struct dstb_copy *copy, const struct dstb_node *node)
{
	struct dstb_cond cond = dstb_node_cond_acquire(node);

	if (copy->to)
		return dstb_extent_find(copy->to, node->index) < copy->to->nr &&
		       !dstb_map_holds(&node->set->map,
				       dstb_region_extent(copy->sync->wi, copy->nr), node->index);
	return dstb_cond_is(cond, DSTB_COND_SYNCING) && dstb_cond_keeps_up(cond) &&
	       test_bit(copy->nr, node->sync.lacks);
}

/*
 * Reads a copy, @at sectors into @leg, and verifies nothing. Returns -EIO for an error of the disk,
 * or -EAGAIN if the node can't be reached now.
 */
int dstb_sync_read_raw(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 at,
		       u32 nr_sectors, void *buf)
{
	struct dstb_meta_io mio = {
		.node = copier->sync->set->nodes[leg->node],
		.bulk = &copier->bulk,
		.op = REQ_OP_READ,
		.sector = leg->sector + at,
		.nr_sectors = nr_sectors,
		.buf = buf,
	};
	int err;

	dstb_meta_io_run(mio.node->set, &mio, 1);
	err = blk_status_to_errno(mio.status);
	if (!err)
		return 0;
	return err == -ENOLINK || err == -ENOMEM || !dstb_node_is_ready(mio.node) ? -EAGAIN : -EIO;
}

static bool is_zero(const void *buf, u32 at, u32 nr_sectors, u32 unit)
{
	return !memchr_inv(buf + (at << SECTOR_SHIFT), 0,
			   min(nr_sectors - at, unit) << SECTOR_SHIFT);
}

/*
 * @mio says how. Without FUA, zeroes go as WRITE_ZEROES, which sends no data, and may take no
 * space.
 */
static int write_sparse(struct dstb_copier *copier, struct dstb_meta_io *mio,
			const struct dstb_leg_addr *leg, u32 nr_sectors, void *buf)
{
	u32 unit, at, end;
	bool zero;

	mio->node = copier->sync->set->nodes[leg->node];
	mio->bulk = &copier->bulk;
	unit = max(dstb_node_chunk(mio->node), MIN_UNIT);
	for (at = 0; at < nr_sectors && !mio->status; at = end) {
		zero = !mio->fua && is_zero(buf, at, nr_sectors, unit);
		for (end = at + unit; end < nr_sectors; end += unit)
			if (!mio->fua && is_zero(buf, end, nr_sectors, unit) != zero)
				break;
		mio->sector = leg->sector + at;
		mio->nr_sectors = min(end, nr_sectors) - at;
		mio->op = zero ? REQ_OP_WRITE_ZEROES : REQ_OP_WRITE;
		mio->buf = zero ? NULL : buf + (at << SECTOR_SHIFT);
		dstb_meta_io_run(copier->sync->set, mio, 1);
	}
	if (mio->status && !mio->unmapped)
		dstb_node_data_error(mio->node, DSTB_NO_EXTENT, mio->status, "writing for resync");
	return blk_status_to_errno(mio->status);
}

static bool has_current_holder(const struct dstb_copier *copier, u32 shard)
{
	u32 i;

	for (i = 0; i < copier->place.nr_legs; i++)
		if (copier->place.legs[i].shard == shard &&
		    dstb_node_has_region(dstb_run_node(copier, i), copier->nr))
			return true;
	return false;
}

/*
 * With parity, notes that a part of a run is written from @data, which is verified or rebuilt. A
 * move beside writes may have old data, so it keeps the sums that a holder has.
 */
static void note_shard(struct dstb_copier *copier, u32 shard, u32 at, u32 nr_sectors,
		       const void *data)
{
	struct dstb_sums *sums = copier->sync->wi->sums;
	u64 address = copier->address + at;

	if (!copier->rows)
		return;
	if (copier->copy->to && has_current_holder(copier, shard))
		dstb_sums_touch(sums, address, shard, nr_sectors);
	else
		dstb_sums_set(sums, address, shard, nr_sectors, data);
}

/**
 * dstb_run_write() - write the run of a copier to one slot
 * @copier:	the copier
 * @to:		where the run begins on a node
 * @buf:	the data
 * @how:	what is spared. A holder may be the only one that can still read a lost sector, or
 *		that has the right version of a mismatched one
 *
 * Context: the copier; sleeps.
 * Return: 0, or the error of the node. The node knows of it, unless the slot is free.
 */
int dstb_run_write(struct dstb_copier *copier, struct dstb_leg_addr to, void *buf,
		   enum dstb_run_write how)
{
	struct dstb_meta_io mio = {
		.fua = how == DSTB_WRITE_REPAIR || how == DSTB_WRITE_RESTORE,
		.unmapped = how == DSTB_WRITE_FILL,
	};
	struct dstb_write_intent *wi = copier->sync->wi;
	u32 nr_sectors = copier->place.nr_sectors, at, len;
	u64 sector = copier->address;
	int err = 0;
	bool keeps;

	if (how == DSTB_WRITE_RESTORE || how == DSTB_WRITE_FILL) {
		note_shard(copier, to.shard, 0, nr_sectors, buf);
		return write_sparse(copier, &mio, &to, nr_sectors, buf);
	}
	for (at = 0; at < nr_sectors && !err; at += len, to.sector += len) {
		len = dstb_lost_run(wi, sector + at, to.shard, nr_sectors - at, &keeps);
		if (!keeps && how == DSTB_WRITE_RESYNC)
			len = dstb_mismatch_run(wi, wi->set->nodes[to.node], sector + at, len,
						&keeps);
		if (keeps)
			continue;
		note_shard(copier, to.shard, at, len, buf + (at << SECTOR_SHIFT));
		err = write_sparse(copier, &mio, &to, len, buf + (at << SECTOR_SHIFT));
	}
	return err;
}

/* Saves the counters that dstb_baseline_holds() checks. */
void dstb_baseline_take(const struct dstb_sync *sync, struct dstb_baseline *baseline)
{
	u32 i;

	spin_lock_irq(&sync->set->lock);
	for (i = 0; i < sync->set->nr_data; i++)
		baseline->gens[i] = dstb_node_gen(sync->set->nodes[i]);
	baseline->all_unclean_gen = sync->wi->all_unclean_gen;
	spin_unlock_irq(&sync->set->lock);
}

/*
 * Returns false if a node may have lost its cache since @baseline. Data that was read or
 * written since then can't be trusted, whether that node is resynced or stays in sync.
 */
bool dstb_baseline_holds(const struct dstb_sync *sync, const struct dstb_baseline *baseline)
{
	u32 i;

	for (i = 0; i < sync->set->nr_data; i++)
		if (dstb_node_gen(sync->set->nodes[i]) != baseline->gens[i])
			return false;
	return READ_ONCE(sync->wi->all_unclean_gen) == baseline->all_unclean_gen;
}

/* Takes the baseline of a copier, before it reads. */
void dstb_sync_begin(struct dstb_copier *copier)
{
	dstb_baseline_take(copier->sync, &copier->baseline);
}

/* Returns false if what the copier has read or written since its baseline can't be trusted. */
bool dstb_sync_is_valid(const struct dstb_copier *copier)
{
	return dstb_baseline_holds(copier->sync, &copier->baseline);
}

/* Returns true if a resync of region @nr could overwrite mismatched sectors that the list lacks. */
bool dstb_sync_would_erase(const struct dstb_sync *sync, u32 nr)
{
	u32 extent = dstb_region_extent(sync->wi, nr), versions = 0, i;
	const struct dstb_node *node;
	struct dstb_extent entry;

	if (!(dstb_map_flags(&sync->set->map, extent) & DST_DISK_EXTENT_OVERFLOW))
		return false;
	dstb_map_get(&sync->set->map, extent, &entry);
	for (i = 0; i < entry.nr; i++) {
		node = sync->set->nodes[dstb_slot_node(entry.slots[i])];
		if (READ_ONCE(node->sync.blank) || !dstb_node_gets_writes(node, nr))
			continue;
		if (dstb_sync_lacks(node, nr))
			return true;
		versions++;
	}
	return versions > 1 && test_bit(nr, sync->wi->unclean);
}

/*
 * Marks an extent as suspect in the map, and adds @flags from DSTB_SUSPECT_FLAGS. Returns false if
 * that can't be committed now. Sleeps. The caller holds the extent lock, shared or exclusively.
 */
bool dstb_sync_note_suspect(struct dstb_sync *sync, u32 extent, u8 flags)
{
	u8 before;

	guard(mutex)(&sync->suspect_lock);
	before = dstb_map_flags(&sync->set->map, extent) & DSTB_SUSPECT_FLAGS;
	flags |= before | DST_DISK_EXTENT_SUSPECT;
	return flags == before || sync->ops->commit_suspect(sync->set, extent, flags);
}

/* Tells the operator that @nr_sectors differ, with the next record. Process context. */
void dstb_sync_note_differences(struct dstb_sync *sync, u64 nr_sectors)
{
	guard(spinlock_irq)(&sync->lock);
	sync->status.last.mismatched = max(sync->status.last.mismatched, nr_sectors);
}

/* Returns true if a scrub has found differences, and has left them. */
bool dstb_sync_knows_differences(struct dstb_sync *sync)
{
	guard(spinlock_irq)(&sync->lock);
	return sync->status.last.mismatched || sync->status.errors > sync->status.corrected;
}

/*
 * Returns true if a bisection has left less than a chunk of the thin disk of @leg. Under a
 * snapshot, a write to it may fail for a bad sector elsewhere in the chunk, though the disk works.
 */
bool dstb_run_splits_chunk(const struct dstb_copier *copier, u32 leg)
{
	const struct dstb_node *node = dstb_run_node(copier, leg);

	return dstb_endpoint_provisioning(node->ep) == DST_PROVISIONING_THIN &&
	       copier->copy->bisected && copier->copy->bisected < dstb_node_chunk(node);
}

/* A cache may have the test block of a dead disk. So a read counts only if this write succeeds. */
bool dstb_run_test_write(struct dstb_copier *copier, u32 leg)
{
	struct dstb_meta_io mio = {
		.node = dstb_run_node(copier, leg), .op = REQ_OP_WRITE, .fua = true,
		.unmapped = true,
		.sector = DST_DISK_UNUSED_SECTOR, .nr_sectors = DSTB_PART, .buf = copier->part,
	};

	memset(mio.buf, 0, DSTB_PART << SECTOR_SHIFT);
	dstb_meta_io_run(mio.node->set, &mio, 1);
	return !mio.status;
}

/*
 * A disk may fail for a moment. So the first failure of a region or an extent only starts its
 * clock. Without memory, a later one does.
 */
bool dstb_copy_has_failed_for_long(const struct dstb_copy *copy)
{
	unsigned long now = ktime_get_seconds();
	void *since = xa_cmpxchg(&copy->sync->unreadable, copy->nr, NULL, xa_mk_value(now),
				 GFP_NOWAIT | __GFP_NOWARN);

	return xa_is_value(since) && now - xa_to_value(since) > LOST_AFTER;
}

/* Stops the clock of dstb_copy_has_failed_for_long(), because all runs of a copy have succeeded. */
void dstb_copy_was_readable(const struct dstb_copy *copy)
{
	xa_erase(&copy->sync->unreadable, copy->nr);
}

/**
 * dstb_resync_kick() - let all jobs of the worker look for work
 * @sync:	the worker, or NULL
 *
 * Context: any.
 */
void dstb_resync_kick(struct dstb_sync *sync)
{
	if (!sync)
		return;
	atomic_set_release(&sync->kicked, 1); /* pairs with begin_round() */
	mod_delayed_work(sync->wq, &sync->work, 0);
}

/* Returns how many copies region @nr has. Reads of an unclean one depend on the first alone. */
u32 dstb_resync_count_copies(const struct dstb_sync *sync, u32 nr)
{
	struct dstb_extent entry;
	u32 holders = 0, i;

	if (test_bit(nr, sync->wi->unclean))
		return 1;
	dstb_map_get(&sync->set->map, dstb_region_extent(sync->wi, nr), &entry);
	for (i = 0; i < entry.nr; i++)
		if (dstb_node_has_region(sync->set->nodes[dstb_slot_node(entry.slots[i])], nr))
			holders |= BIT(i);
	return dstb_extent_copies(&sync->set->map.geo, &entry, holders);
}
