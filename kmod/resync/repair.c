// SPDX-License-Identifier: GPL-2.0
/*
 * Repairs unreadable sectors with the data of another copy. Resync and scrub repair as they read. A
 * read request that fails on one copy queues a repair, and continues with the next copy.
 *
 * Usually only the unreadable blocks are replaced. repair_run() explains the exception.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/jiffies.h>

#include "resync/resync.h"

/* A whole physical block, because a disk can't write a part of one that it can't read. */
#define PART	(4096U >> SECTOR_SHIFT)
#define MAX_LOCKED	(5 * HZ)	/* after this time, a repair yields to waiting writes */
#define JUMPS	4	/* tries that find_control() makes in any case */
#define STRIDE	3209	/* a prime that is larger than the number of blocks in a run */

/* A run that can't be read from one of its copies. */
struct damage {
	struct dstb_sync *sync;
	struct dstb_copier *copier;
	const struct dstb_placement *place;
	u32 leg;	/* the damaged copy */
	u64 sector;	/* start of the run in the volume */
	u32 nr;		/* its region */
	bool repair;	/* overwrite the unreadable blocks */
	bool whole;	/* overwrite the whole run; this uses copier->to */
	u32 repaired;	/* sectors repaired so far */
};

static struct dstb_node *node_of(const struct damage *d, u32 leg)
{
	return d->sync->set->nodes[d->place->legs[leg].node];
}

static u32 block_sectors(const struct damage *d)
{
	return d->sync->set->map.geo.block_size >> SECTOR_SHIFT;
}

static int read_part(const struct damage *d, u32 leg, u32 at, u32 len, void *buf)
{
	return dstb_sync_read(d->copier, &d->place->legs[leg], at, len, buf);
}

static bool may_differ(const struct dstb_sync *sync, u64 sector)
{
	return test_bit(dstb_write_intent_region(sync->wi, sector), sync->wi->unclean);
}

static bool has_lost(const struct damage *d, u32 at, u32 len)
{
	bool is_lost;

	return dstb_lost_extent(&d->sync->wi->lost, d->sector + at, len, &is_lost) < len || is_lost;
}

/* Reads another copy. Returns -EIO if all are unreadable, or -EAGAIN if one is disconnected. */
static int read_other(const struct damage *d, u32 at, u32 len, void *buf)
{
	int err, result = -EIO;
	u32 i;

	for (i = 0; i < d->place->nr_legs; i++) {
		if (i == d->leg || !dstb_node_has_region(node_of(d, i), d->nr))
			continue;
		err = read_part(d, i, at, len, buf);
		if (!err)
			return dstb_sync_is_valid(d->copier) ? 0 : -EAGAIN;
		if (err == -EAGAIN)
			result = err;
		/* Don't skip this copy: it may have served reads, and may return soon (R3). */
		if (result == -EAGAIN && may_differ(d->sync, d->sector))
			break;
	}
	return result;
}

/* Overwrites the damaged copy and verifies it. If its disk can't do that, the node fails. */
static int write_back(struct damage *d, u32 at, u32 len, void *buf)
{
	const struct dstb_leg_addr *leg = &d->place->legs[d->leg];
	struct dstb_node *node = node_of(d, d->leg);
	void *again = len > PART ? d->copier->to : d->copier->part;
	int err;

	if (dstb_dispute_has(d->sync->wi, d->sector + at, len) &&
	    !dstb_sync_note_doubt(d->sync, dstb_region_extent(d->sync->wi, d->nr),
				  DST_DISK_EXTENT_COPIED))
		return -EAGAIN;
	err = dstb_meta_io_one(node, REQ_OP_WRITE, false, leg->sector + at, len, buf);
	if (err == -ENOLINK || err == -ENOMEM)
		return -EAGAIN;
	/* The caller has the data. The next read that fails here tries again. */
	if (err == -ENOSPC)
		return 0;
	if (!err)
		err = read_part(d, d->leg, at, len, again);
	if (err == -EAGAIN)
		return err;
	if (err || memcmp(buf, again, len << SECTOR_SHIFT)) {
		dstb_node_failed(node, DSTB_NO_EXTENT, "a read failed and could not be repaired");
		return -EAGAIN;
	}
	d->repaired += len;
	return 0;
}

/* The last extents may reach beyond the volume. Returns true if a part does so. */
static bool ends_beyond(const struct damage *d, u32 at, u32 len)
{
	const struct dstb_geometry *geo = &d->sync->set->map.geo;

	return dstb_sector_of(geo, d->sector + at + len - 1) >= geo->capacity;
}

/* Returns true if there are other copies, and all disks can read less than a block. */
static bool may_split_block(const struct damage *d)
{
	u32 others = 0, i;

	for (i = 0; i < d->place->nr_legs; i++) {
		if (i != d->leg && !dstb_node_has_region(node_of(d, i), d->nr))
			continue;
		if (node_of(d, i)->disk.lim.logical_block_size > SECTOR_SIZE)
			return false;
		others += i != d->leg;
	}
	return others && block_sectors(d) > 1;
}

static int read_any(const struct damage *d, u32 at, u32 len, void *buf)
{
	int err = read_part(d, d->leg, at, len, buf);

	return err == -EIO ? read_other(d, at, len, buf) : err;
}

/* Each copy may have another bad sector in one block of the volume. */
static int assemble_block(const struct damage *d, u32 at, void *buf)
{
	int err = read_any(d, at, block_sectors(d), buf);
	u32 i;

	if (err == -EIO && may_split_block(d))
		for (i = 0, err = 0; i < block_sectors(d) && !err; i++)
			err = read_any(d, at + i, 1, buf + (i << SECTOR_SHIFT));
	if (err == -EIO)
		pr_warn_ratelimited("volume %s: sector %llu can't be read from any copy\n",
				    d->sync->set->client.name,
				    dstb_sector_of(&d->sync->set->map.geo, d->sector + at));
	return err;
}

/*
 * Reads a logical block from any copy. A block that is known to be lost reads as zeroes. So does an
 * unreadable one beyond the volume, which must not count as lost: no write could bring it back.
 */
static int read_block(const struct damage *d, u32 at, void *buf)
{
	u32 len = block_sectors(d);
	int err;

	if (!has_lost(d, at, len)) {
		err = assemble_block(d, at, buf);
		/* A program may have met this block before the volume was last stopped. */
		if (err == -EIO && !ends_beyond(d, at, len) && READ_ONCE(d->sync->wi->verifying))
			dstb_failures_add(&d->sync->wi->failures[READ], d->sector + at, len);
		if (err != -EIO || !ends_beyond(d, at, len))
			return err;
	}
	memset(buf, 0, len << SECTOR_SHIFT);
	return 0;
}

static int read_blocks(const struct damage *d, u32 at, u32 len, void *buf)
{
	int err = 0;
	u32 i;

	for (i = 0; i < len && !err; i += block_sectors(d))
		err = read_block(d, at + i, buf + (i << SECTOR_SHIFT));
	return err;
}

/*
 * Gets a part that the damaged copy can't read, or is not to be asked for (@other). Each copy may
 * have another bad block in it. If it is one physical block, its logical ones fail together.
 */
static int assemble_part(const struct damage *d, u32 at, u32 len, void *buf, bool other)
{
	int err = -EIO;

	if (other || node_of(d, d->leg)->disk.lim.physical_block_size >= PART << SECTOR_SHIFT)
		err = read_other(d, at, len, buf);
	return err == -EIO ? read_blocks(d, at, len, buf) : err;
}

/*
 * Reads a run part by part, and takes unreadable blocks from another copy. Each failed read may
 * take long. So a repair stops after MAX_LOCKED, and without a repair the other copies come first
 * after the first error. Returns the errors of read_other().
 */
static int read_parts(struct damage *d, void *buf)
{
	u32 nr_sectors = d->place->nr_sectors, at, len;
	unsigned long end = jiffies + MAX_LOCKED;
	bool other = false;
	int err = 0;

	for (at = 0; at < nr_sectors && !err; at += len) {
		void *part = buf + (at << SECTOR_SHIFT);

		if (READ_ONCE(d->sync->stop) || (d->repaired && time_after(jiffies, end)))
			return -EAGAIN;
		len = min(nr_sectors - at, PART);
		/* Another copy can read a lost sector, but has no data there to repair it with. */
		if (has_lost(d, at, len)) {
			err = read_blocks(d, at, len, part);
			continue;
		}
		err = other ? -EIO : read_part(d, d->leg, at, len, part);
		if (err != -EIO)
			continue;
		err = assemble_part(d, at, len, part, other);
		if (!err && d->repair && !ends_beyond(d, at, block_sectors(d)))
			err = write_back(d, at, len, part);
		other = !d->repair;
	}
	return err;
}

static int replace_all(struct damage *d, void *buf)
{
	return read_other(d, 0, d->place->nr_sectors, buf) ?:
	       write_back(d, 0, d->place->nr_sectors, buf);
}

static int read_damaged(struct damage *d, void *buf)
{
	struct dstb_sync *sync = d->sync;
	int err = d->whole ? replace_all(d, buf) : -EIO;

	/* If no other copy has the whole run either, none has served it. */
	if (err == -EIO)
		err = read_parts(d, buf);
	if (!d->repaired)
		return err;
	spin_lock_irq(&sync->lock);
	sync->status.repaired++;
	spin_unlock_irq(&sync->lock);
	pr_info_ratelimited("volume %s: node %u: %u sectors at sector %llu were repaired from another copy\n",
			    sync->set->client.name,
			    sync->set->nodes[d->place->legs[d->leg].node]->number, d->repaired,
			    dstb_sector_of(&sync->set->map.geo, d->sector));
	return err;
}

/* Asks the policy, except in an unclean region: reads must not alternate between copies (R3). */
static bool should_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			  u32 nr_sectors)
{
	struct dstb_io_error question = {
		.error = DSTB_ERROR_READ, .nr_sectors = nr_sectors,
		.sector = dstb_sector_of(&sync->set->map.geo, sector),
	};
	int verdict;

	if (may_differ(sync, sector) || !READ_ONCE(node->ready))
		return true;
	verdict = dstb_node_ask_io_error(node, &question);
	if (verdict == DSTB_IO_DROP && dstb_node_is_spare(node, DSTB_OTHERS_READY))
		dstb_node_failed(node, DSTB_NO_EXTENT, "a read failed");
	return verdict < 0;
}

/* A disk may need long to fail at a lost sector. So these are left out, and read as zeroes. */
static int read_around_lost(const struct damage *d, void *buf)
{
	u32 nr_sectors = d->place->nr_sectors, at, len;
	bool is_lost;
	int err = 0;

	for (at = 0; at < nr_sectors && !err; at += len, buf += len << SECTOR_SHIFT) {
		len = dstb_lost_extent(&d->sync->wi->lost, d->sector + at, nr_sectors - at,
				       &is_lost);
		if (is_lost)
			memset(buf, 0, len << SECTOR_SHIFT);
		else
			err = read_part(d, d->leg, at, len, buf);
	}
	return err;
}

/*
 * Reads a run from copy @leg. The run begins at @sector of the volume, in the locked region @nr.
 * Unreadable blocks come from another copy, and are repaired unless the policy objects. Call
 * dstb_sync_begin() first. Returns -EIO if no copy is readable, or -EAGAIN to try again later.
 */
int dstb_repair_read(struct dstb_copier *copier, const struct dstb_placement *place, u32 leg,
		     u64 sector, u32 nr, void *buf)
{
	struct dstb_sync *sync = copier->sync;
	struct damage damage = {
		.sync = sync,
		.copier = copier,
		.place = place,
		.leg = leg,
		.sector = sector,
		.nr = nr,
	};
	struct dstb_node *node = node_of(&damage, leg);
	int err = read_around_lost(&damage, buf);

	if (err != -EIO)
		return err;
	atomic_inc(&sync->searches);
	atomic64_inc(&node->stats.errors);
	damage.repair = should_repair(sync, node, sector, place->nr_sectors);
	err = READ_ONCE(node->ready) ? read_damaged(&damage, buf) : -EAGAIN;
	/* Not if the data was found: a move that passes lost sectors would cancel itself. */
	if (err == -EIO)
		dstb_doubt_raise(sync->wi, dstb_region_extent(sync->wi, nr));
	atomic_dec_return_release(&sync->searches); /* pairs with dstb_member_verify() */
	return err;
}

/* ---- sectors that no copy can read ---- */

/* The search for the bad blocks of a run. */
struct search {
	struct damage d;
	unsigned long end;	/* jiffies after which it yields to waiting writes */
	struct dstb_leg_addr control;	/* a block that the source can read */
	bool nearby;		/* it is in the run */
	DECLARE_BITMAP(lost, DSTB_META_IO_SECTORS);
};

static int read_control(const struct search *s)
{
	return dstb_sync_read(s->d.copier, &s->control, 0, block_sectors(&s->d), s->d.copier->part);
}

static bool must_yield(const struct search *s)
{
	return time_after(jiffies, s->end) || READ_ONCE(s->d.sync->stop);
}

/* A cache may have this block although its disk is dead. So it counts only if it can be written. */
static bool may_use_test_block(const struct search *s)
{
	struct dstb_meta_io mio = {
		.node = node_of(&s->d, s->d.leg), .op = REQ_OP_WRITE, .fua = true, .unmapped = true,
		.sector = DST_DISK_UNUSED_SECTOR, .nr_sectors = PART, .buf = s->d.copier->part,
	};

	memset(mio.buf, 0, PART << SECTOR_SHIFT);
	dstb_meta_io_run(mio.node->set, &mio, 1);
	return !mio.status;
}

/*
 * Finds a block that the source can read: in the run; or else in its metadata, because all of the
 * run may be bad. Bad blocks are often neighbours, so it jumps around in the run.
 */
static int find_control(struct search *s)
{
	u32 len = block_sectors(&s->d), blocks = s->d.place->nr_sectors / len, i;
	const struct dstb_leg_addr *run = &s->d.place->legs[s->d.leg];
	int spare, err = -EIO;

	s->control = (struct dstb_leg_addr) { .node = run->node, .sector = DST_DISK_UNUSED_SECTOR };
	spare = may_use_test_block(s) ? read_control(s) : -EIO;
	for (i = 0; i < blocks && err == -EIO && !(i >= JUMPS && (!spare || must_yield(s))); i++) {
		s->control.sector = run->sector + i * STRIDE % blocks * len;
		if (!has_lost(&s->d, s->control.sector - run->sector, len))
			err = read_control(s);
	}
	s->nearby = !err;
	if (err != -EIO)
		return err;
	s->control.sector = DST_DISK_UNUSED_SECTOR;
	return spare;
}

/*
 * Counts a block as lost if it fails twice, and the source reads the control block after each try.
 * Returns an error if that shows nothing about the block, or if the list is full.
 */
static int try_block(struct search *s, u32 at)
{
	int tries, err;

	for (tries = 0; tries < 2; tries++) {
		err = read_block(&s->d, at, s->d.copier->part);
		if (err != -EIO)
			return err;
		err = read_control(s);
		if (err)
			return err;
	}
	if (!dstb_sync_is_valid(s->d.copier) ||
	    !dstb_doubt_lose(s->d.sync->wi, s->d.sector + at, s->nearby))
		return -EAGAIN;
	bitmap_set(s->lost, at, block_sectors(&s->d));
	return 0;
}

/* Yields only after it has found a bad block, so that each search gets further than the last. */
static void find_bad_blocks(struct search *s)
{
	const struct damage *d = &s->d;
	u32 nr_sectors = d->place->nr_sectors, at, len, i;
	int err = 0;

	for (at = 0; at < nr_sectors && !err && !READ_ONCE(d->sync->stop); at += len) {
		len = min(nr_sectors - at, PART);
		if (!has_lost(d, at, len) && !read_part(d, d->leg, at, len, d->copier->part))
			continue;
		/* On a long link, the good parts alone would leave time for only one bad block. */
		if (bitmap_empty(s->lost, nr_sectors))
			s->end = jiffies + MAX_LOCKED;
		for (i = at; i < at + len && !err; i += block_sectors(d)) {
			err = try_block(s, i);
			if (test_bit(i, s->lost) && must_yield(s))
				return;
		}
	}
}

/**
 * dstb_repair_salvage() - count the blocks of a run that no copy can read as lost
 * @copier:	the copier
 * @place:	the run, for which dstb_repair_read() has returned -EIO
 * @leg:	the source
 * @sector:	start of the run in the volume
 * @nr:		its region, locked
 *
 * A disk that can't read any other block either may have failed as a whole, and may return. So
 * nothing counts as lost then. After MAX_LOCKED, the remaining blocks are left to the next call.
 *
 * Context: the copier, sleeps.
 * Return: true if it has added any.
 */
bool dstb_repair_salvage(struct dstb_copier *copier, const struct dstb_placement *place, u32 leg,
			 u64 sector, u32 nr)
{
	struct dstb_sync *sync = copier->sync;
	struct search s = {
		.d = {
			.sync = sync, .copier = copier, .place = place, .leg = leg,
			.sector = sector, .nr = nr,
		},
		.end = jiffies + MAX_LOCKED,
	};
	u32 first, end;

	if (!find_control(&s))
		find_bad_blocks(&s);
	for_each_set_bitrange(first, end, s.lost, place->nr_sectors)
		pr_err("volume %s: sectors %llu to %llu are lost: reads of them fail until they are written\n",
		       sync->set->client.name, dstb_sector_of(&sync->set->map.geo, sector + first),
		       dstb_sector_of(&sync->set->map.geo, sector + end - 1));
	return !bitmap_empty(s.lost, place->nr_sectors);
}

/* ---- failed read requests ---- */

/*
 * Another copy has served the whole request. In an unclean region, later reads of this copy must
 * return the same data (R3), so the whole run is replaced, unless it has disputed sectors.
 */
static int repair_run(struct dstb_copier *copier, const struct dstb_placement *place,
		      const struct dstb_node *node, u64 sector, u32 nr)
{
	struct dstb_sync *sync = copier->sync;
	struct damage damage = {
		.sync = sync,
		.copier = copier,
		.place = place,
		.sector = sector,
		.nr = nr,
		.repair = true,
		.whole = may_differ(sync, sector) &&
			 !dstb_dispute_has(sync->wi, sector, place->nr_sectors),
	};
	int err;

	while (node_of(&damage, damage.leg) != node)
		if (++damage.leg == place->nr_legs)
			return 0;
	/* Repeat if a node was lost or has returned meanwhile. */
	do {
		dstb_sync_begin(copier);
		err = read_damaged(&damage, copier->from);
	} while (err == -EAGAIN && !dstb_sync_is_valid(copier) && !READ_ONCE(sync->stop));
	return err;
}

static void repair_one(struct dstb_sync *sync, const struct dstb_repair *repair)
{
	u32 nr = dstb_write_intent_region(sync->wi, repair->sector);
	u64 sector = round_down(repair->sector, PART);
	u64 end = round_up(repair->sector + repair->nr_sectors, PART);
	struct dstb_region_lock lock;
	struct dstb_placement place;
	bool is_lost;
	int err = 0;
	u32 len;

	/* The volume may have shrunk since the read. */
	if (nr >= sync->wi->nr_regions ||
	    !should_repair(sync, repair->node, repair->sector, repair->nr_sectors))
		return;
	if (!dstb_write_intent_lock(sync->wi, &lock, nr, &sync->stop)) {
		/* The worker is stopping, or the extent is changing. Keep the repair for later. */
		dstb_resync_queue_repair(sync, repair->node, repair->sector, repair->nr_sectors);
		return;
	}
	/* An error drops the repair. The next read that fails there queues a new one. */
	for (; !err && (len = dstb_sync_next_run(sync, &sector, end)); sector += len) {
		len = dstb_lost_extent(&sync->wi->lost, sector, len, &is_lost);
		if (is_lost)
			continue;
		dstb_locate(&sync->set->map, sector, len, &place);
		err = repair_run(dstb_copier_get(sync), &place, repair->node, sector, nr);
	}
	dstb_write_intent_unlock(sync->wi, &lock);
}

void dstb_repair_all(struct dstb_sync *sync)
{
	struct dstb_repair repair;

	while (!READ_ONCE(sync->stop) &&
	       kfifo_out_spinlocked(&sync->repairs, &repair, 1, &sync->lock))
		repair_one(sync, &repair);
}

/**
 * dstb_resync_queue_repair() - queue the repair of sectors that a node could not read
 * @sync:	the worker, or NULL
 * @node:	the node
 * @sector:	the address of the first sector
 * @nr_sectors:	the length; all sectors lie in one region
 *
 * Context: any.
 * Return: false if there is no worker or its queue is full. The caller must handle the error then.
 */
bool dstb_resync_queue_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			      u32 nr_sectors)
{
	struct dstb_repair repair = { .node = node, .sector = sector, .nr_sectors = nr_sectors };

	if (!sync || !kfifo_in_spinlocked(&sync->repairs, &repair, 1, &sync->lock))
		return false;
	dstb_resync_kick(sync);
	return true;
}

/**
 * dstb_resync_drop_repairs() - drop the queued repairs of a removed node
 * @sync:	the paused worker, or NULL
 * @gone:	the node; no request is running
 *
 * Context: process.
 */
void dstb_resync_drop_repairs(struct dstb_sync *sync, const struct dstb_node *gone)
{
	struct dstb_repair repair;
	u32 left;

	if (!sync)
		return;
	spin_lock_irq(&sync->lock);
	for (left = kfifo_len(&sync->repairs); left; left--)
		if (kfifo_get(&sync->repairs, &repair) && repair.node != gone)
			kfifo_put(&sync->repairs, repair);
	spin_unlock_irq(&sync->lock);
}
