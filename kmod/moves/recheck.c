// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out whether the cause of an error has gone: whether a full node has room, and whether the
 * ranges work in which requests have failed. Also rewrites what a silent disk could not read.
 *
 * A disk does not say if it has room, and only a write that needs room shows it. So a test reads
 * the place that has failed, and writes the same data back, while its extent is locked exclusively.
 * This runs in the resync's worker, so nothing else writes to that slot meanwhile.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "io/mend.h"
#include "moves/moves.h"
#include "node/last_holders.h"
#include "regions/erasures.h"

#define DRAIN	HZ	/* longest wait for the users of an extent lock */
#define TURN	HZ	/* after which other work comes first */
#define SHARE	20	/* a disk may need seconds for an error. Checks get this part of its time */

static int transfer(struct dstb_meta_io mio, enum req_op op)
{
	mio.op = op;
	mio.fua = op == REQ_OP_WRITE;
	dstb_meta_io_run(mio.node->set, &mio, 1);
	return blk_status_to_errno(mio.status);
}

/* Describes the I/O of a test. It changes no data, so an error says nothing about a cache. */
static struct dstb_meta_io test_io(struct dstb_moves *moves, const struct dstb_leg_addr *at,
				   u32 nr_sectors)
{
	return (struct dstb_meta_io) {
		.node = moves->members->set->nodes[at->node], .joining = true, .unmapped = true,
		.sector = at->sector, .nr_sectors = nr_sectors,
		.buf = dstb_copier_get(moves->members->sync)->from,
	};
}

static int write_same(struct dstb_meta_io mio)
{
	u32 gen = dstb_node_gen(mio.node);
	int err = transfer(mio, REQ_OP_READ);

	if (!err && gen != dstb_node_gen(mio.node))
		return -EAGAIN;
	err = err ?: transfer(mio, REQ_OP_WRITE);
	/* A backlog takes each write. A read waits until the disk has it. */
	return err ?: dstb_node_is_write_behind(mio.node) ? transfer(mio, REQ_OP_READ) : 0;
}

static void unlock_extent(struct dstb_moves *moves, u32 extent)
{
	dstb_extent_lock_set(&moves->members->wi->locks, extent, DSTB_LOCK_NONE, false);
	dstb_io_kick_held(moves->members->path);
}

/* Returns true if the extent is locked exclusively now, and has no users. */
static bool lock_extent(struct dstb_moves *moves, u32 extent)
{
	struct dstb_extent_locks *locks = &moves->members->wi->locks;

	if (!dstb_extent_trylock(locks, extent, DSTB_LOCK_MOVE))
		return false;
	if (wait_event_idle_timeout(*locks->wait, dstb_extent_lock_is_idle(locks, extent), DRAIN))
		return true;
	unlock_extent(moves, extent);
	return false;
}

/* Writes a place of @extent again. Returns 0, the error of the disk, -ENOLINK or -EAGAIN. */
static int rewrite(struct dstb_moves *moves, u32 extent, struct dstb_meta_io mio)
{
	int err;

	if (extent == DSTB_NO_EXTENT)
		return write_same(mio);
	if (!lock_extent(moves, extent))
		return -EAGAIN;
	err = write_same(mio);
	unlock_extent(moves, extent);
	return err;
}

/* ---- full nodes ---- */

/* Returns the extent that has @slot, or DSTB_NO_EXTENT. */
static u32 find_extent(struct dstb_node_set *set, u32 slot)
{
	struct dstb_extent entry;
	u32 extent, i;

	for (extent = 0; extent < set->map.geo.nr_extents; extent++) {
		dstb_map_get(&set->map, extent, &entry);
		for (i = 0; i < entry.nr; i++)
			if (entry.slots[i] == slot)
				return extent;
		cond_resched();
	}
	return DSTB_NO_EXTENT;
}

/* Tests the end of a refused write, because the disk may have had room for its start. */
static int test_place(struct dstb_moves *moves, struct dstb_node *node,
		      const struct dstb_refusal *place)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u64 last = place->sector + place->nr_sectors - 1 - geo->data_offset;
	struct dstb_extent unused = { .nr = 1, .written = 1 }, none = {};
	struct dstb_leg_addr at = { .node = node->index };
	u32 len, extent;
	int err;

	/* The volume may have shrunk. */
	if (!place->nr_sectors ||
	    last >> geo->shift >= dstb_geometry_slots(geo, node->data_sectors))
		return 0;
	len = min3(place->nr_sectors, dstb_sync_run_sectors(moves->members->sync),
		   (u32)last % DSTB_GRANULE + 1);
	at.sector = place->sector + place->nr_sectors - len;
	unused.slots[0] = dstb_slot(node->index, last >> geo->shift);
	extent = find_extent(node->set, unused.slots[0]);
	err = rewrite(moves, extent, test_io(moves, &at, len));
	if (extent == DSTB_NO_EXTENT)
		dstb_discard_later(moves, &unused, &none);
	return err;
}

/* Any disk error but ENOSPC also ends the state of being full. The next write shows that error. */
static void test_room(struct dstb_moves *moves, struct dstb_node *node)
{
	struct dstb_refusal place = dstb_room_begin_test(node);
	int err = dstb_discard_for_room(moves, node) ? test_place(moves, node, &place) : -EAGAIN;

	if (err == -ENOSPC || err == -ENOLINK || err == -EAGAIN || !dstb_room_found(node, &place))
		return;
	pr_info("volume %s: node %u has room again\n", node->set->client.name, node->number);
	dstb_nodes_kick_commit(node->set);
	dstb_write_intent_kick(moves->members->wi);
}

/* ---- reads without an answer ---- */

/* Returns true if @node has nothing at @address that the copies in sync could lack. */
static bool may_overwrite(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address,
			  u32 nr_sectors)
{
	u32 nr = dstb_write_intent_region(wi, address);

	return dstb_node_gets_writes(node, nr) && !test_bit(nr, wi->unclean) &&
	       !dstb_suspect_needs_holder(wi, dstb_region_extent(wi, nr), node->index) &&
	       !dstb_lost_has(&wi->damage->lost, address, nr_sectors);
}

/* Lets the worker use a copier by itself. */
static struct dstb_copier *copier_for(struct dstb_moves *moves, u64 address, u32 nr_sectors)
{
	struct dstb_copier *copier = dstb_copier_get(moves->members->sync);

	copier->address = address;
	copier->nr = dstb_write_intent_region(moves->members->wi, address);
	dstb_locate(&moves->members->set->map, address, nr_sectors, &copier->place);
	return copier;
}

/*
 * Overwrites a run of @node from a copy in sync, if one can be read. Its extent is locked
 * exclusively. Returns false if the volume may need to read that run of @node.
 */
static bool overwrite_run(struct dstb_moves *moves, struct dstb_node *node, u64 sector, u64 address,
			  u32 nr_sectors)
{
	struct dstb_copier *copier = copier_for(moves, address, nr_sectors);
	const struct dstb_placement *place = &copier->place;
	struct dstb_node *source;
	int err = -EIO;
	u32 i;

	dstb_sync_begin(copier);
	for (i = 0; i < place->nr_legs && err; i++) {
		source = dstb_run_node(copier, i);
		if (copier->rows && source == node)
			err = dstb_rebuild_leg(copier, i, 0, nr_sectors, copier->from);
		else if (!copier->rows && source != node && dstb_node_in_sync(source))
			err = dstb_sync_read(copier, &place->legs[i], 0, nr_sectors, copier->from);
	}
	if (err || !may_overwrite(moves->members->wi, node, address, nr_sectors) ||
	    !dstb_sync_is_valid(copier))
		return !err && !moves->pass && !READ_ONCE(moves->wanted) &&
		       !dstb_resync_is_due(moves->members->sync);
	err = dstb_meta_io_one(node, REQ_OP_WRITE, sector, nr_sectors, copier->from);
	if (err)
		dstb_node_error(node, errno_to_blk_status(err), "a write to repair a read");
	return true;
}

/*
 * Overwrites whole physical blocks, because a disk can't write a part of one that it can't read.
 * Returns as overwrite_run().
 */
static bool overwrite(struct dstb_moves *moves, struct dstb_node *node,
		      struct dstb_unanswered_read read)
{
	const struct dstb_geometry *geo = &node->set->map.geo;
	u64 index = (read.sector - geo->data_offset) >> geo->shift, offset, address, end;
	u32 extent, len, runs = 0, settled = 0;

	if (index >= dstb_geometry_slots(geo, node->data_sectors))
		return true;
	extent = find_extent(node->set, dstb_slot(node->index, index));
	if (extent == DSTB_NO_EXTENT)
		return true;
	offset = dstb_slot_sector(geo, dstb_slot(node->index, index)) -
		 dstb_extent_sectors(geo, extent);
	if (dstb_lost_has(&moves->members->wi->damage->lost, read.sector - offset, read.nr_sectors))
		return true;
	if (!lock_extent(moves, extent))
		return false;
	address = round_down(read.sector - offset, SZ_4K >> SECTOR_SHIFT);
	end = min(round_up(read.sector - offset + read.nr_sectors, SZ_4K >> SECTOR_SHIFT),
		  dstb_extent_sectors(geo, extent + 1));
	for (; (len = dstb_sync_next_run(moves->members->sync, &address, end)); address += len) {
		settled += overwrite_run(moves, node, address + offset, address, len);
		runs++;
	}
	unlock_extent(moves, extent);
	return runs && settled == runs;
}

static bool reads_again(struct dstb_moves *moves, struct dstb_node *node,
			struct dstb_unanswered_read read)
{
	struct dstb_leg_addr at = { .node = node->index, .sector = read.sector };
	u32 left, len;

	for (left = read.nr_sectors; left; left -= len, at.sector += len) {
		len = min_t(u32, left, DSTB_META_IO_SECTORS);
		if (transfer(test_io(moves, &at, len), REQ_OP_READ))
			return false;
	}
	return true;
}

/* A disk that has only hung may have the one good version. So a place must fail twice. */
static void repair_unanswered(struct dstb_moves *moves, struct dstb_node *node)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	struct dstb_unanswered_read read;

	while (dstb_node_is_ready(node) && !READ_ONCE(moves->members->sync->stop) &&
	       dstb_unanswered_next(list, &read)) {
		if (read.twice) {
			if (!overwrite(moves, node, read))
				dstb_unanswered_need(list);
		} else if (!reads_again(moves, node, read)) {
			read.twice = true;
			dstb_unanswered_add(list, read);
		}
	}
}

/* ---- failed requests ---- */

/* Returns true if a read of some sectors in one granule would not fail at the disks. */
static bool can_read(struct dstb_moves *moves, u64 address, u32 shard, u32 nr_sectors)
{
	struct dstb_write_intent *wi = moves->members->wi;
	u32 nr = dstb_write_intent_region(wi, address), i;
	struct dstb_copier *copier;

	if (!dstb_map_has_data(&wi->set->map, address))
		return true;
	/* Only a whole block can be verified. */
	if (wi->sums->on && dstb_splits_block(address, nr_sectors) &&
	    !dstb_block_is_exempt(wi, round_down(address, DSTB_PART))) {
		nr_sectors = round_up(address + nr_sectors, DSTB_PART) -
			round_down(address, DSTB_PART);
		address = round_down(address, DSTB_PART);
	}
	copier = copier_for(moves, address, nr_sectors);
	if (dstb_has_parity(&wi->set->map.geo)) {
		dstb_run_rows(copier, 0, nr_sectors, BIT(shard));
		return !dstb_run_read_rows(copier);
	}
	for (i = 0; i < copier->place.nr_legs; i++)
		if (dstb_node_has_region(dstb_run_node(copier, i), nr) &&
		    !dstb_sync_read(copier, &copier->place.legs[i], 0, nr_sectors, copier->from))
			return true;
	return false;
}

/* As can_read(), for a write. */
static bool can_write(struct dstb_moves *moves, u64 address, u32 nr_sectors)
{
	struct dstb_write_intent *wi = moves->members->wi;
	u32 nr = dstb_write_intent_region(wi, address), i;
	struct dstb_placement place;

	if (dstb_bitmap_is_bad(wi, nr))
		return false;
	dstb_locate(&wi->set->map, address, nr_sectors, &place);
	for (i = 0; i < place.nr_legs; i++)
		if ((dstb_node_in_sync(wi->set->nodes[place.legs[i].node]) ||
		     dstb_node_is_last_holder_of(wi->set->nodes[place.legs[i].node],
						 dstb_region_extent(wi, nr))) &&
		    rewrite(moves, dstb_region_extent(wi, nr),
			    test_io(moves, &place.legs[i], nr_sectors)))
			return false;
	return true;
}

/*
 * Advances range->first over the blocks that work, until the time @end. Returns false if it has
 * stopped at one that does not. Lost sectors count as working: the status shows them anyway.
 */
static bool check_range(struct dstb_moves *moves, int rw, struct dstb_failure *range,
			unsigned long end)
{
	struct dstb_sync *sync = moves->members->sync;
	const struct dstb_geometry *geo = &sync->set->map.geo;
	u32 block = geo->block_size >> SECTOR_SHIFT, step = block, shard, len;
	u64 sector, address, run;
	bool is_lost;

	while (range->first < range->end && time_before(jiffies, end) && !READ_ONCE(sync->stop)) {
		sector = dstb_failure_sector(geo, range->first);
		/* The volume may have shrunk. */
		if (sector >= geo->capacity) {
			range->first = range->end;
			break;
		}
		address = dstb_address_of(geo, sector, &run);
		shard = dstb_column_of(geo, sector);
		len = min_t(u64, min(range->end - range->first, run),
			    min(step, DSTB_GRANULE - (u32)address % DSTB_GRANULE));
		len = dstb_lost_run(sync->wi, address, shard, len, &is_lost);
		if (is_lost || (rw == READ ? can_read(moves, address, shard, len) :
					     can_write(moves, address, len))) {
			range->first += len;
			step = min(2 * step, dstb_sync_run_sectors(sync));
		} else if (len > block) {
			step = block;
		} else {
			return false;
		}
	}
	return true;
}

/* One range that still fails keeps the alert up. So the others wait for the next turn. */
static void check_failures(struct dstb_moves *moves, int rw)
{
	struct dstb_failures *failures = &moves->members->wi->damage->failures[rw];
	unsigned long began = jiffies;
	struct dstb_failure range;
	bool works = true;
	u64 first;

	while (works && dstb_failures_next(failures, &range)) {
		if (time_after_eq(jiffies, began + TURN) || READ_ONCE(moves->members->sync->stop))
			return;
		first = range.first;
		works = check_range(moves, rw, &range, began + TURN);
		dstb_failures_checked(failures, first, range.first);
	}
	/* Verify the suspect extents again: that clears them, or finds the next bad sector. */
	if (works && rw == READ)
		WRITE_ONCE(moves->members->wi->damage->reverify, true);
	WRITE_ONCE(failures->due, jiffies + max(DSTB_RECHECK, SHARE * (jiffies - began)));
}

/* Without a quorum, another machine may have the volume. */
static enum dstb_urgency recheck_urgency(struct dstb_sync *sync)
{
	return READ_ONCE(sync->set->client.dead) || READ_ONCE(sync->set->paused) ?
	       DSTB_URGENCY_NONE : DSTB_URGENCY_RECHECK;
}

/* Does the tests that are due. */
static enum dstb_step recheck_step(struct dstb_sync *sync)
{
	struct dstb_moves *moves = dstb_moves_of(sync);
	struct dstb_node_set *set = moves->members->set;
	u32 i;

	for (i = 0; i < set->nr_nodes && !READ_ONCE(moves->members->sync->stop); i++)
		if (dstb_room_is_due(set->nodes[i]))
			test_room(moves, set->nodes[i]);
	for (i = 0; i < set->nr_data; i++)
		repair_unanswered(moves, set->nodes[i]);
	for (i = READ; i <= WRITE; i++)
		if (dstb_failures_are_due(&moves->members->wi->damage->failures[i]))
			check_failures(moves, i);
	return DSTB_STEP_DONE;
}

const struct dstb_job dstb_recheck_job = { .urgency = recheck_urgency, .step = recheck_step };
