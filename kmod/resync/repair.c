// SPDX-License-Identifier: GPL-2.0
/*
 * Repair: what can't be read from one copy is taken from another, and written where it can't be
 * read. That is how resync and scrub read, and it is done after a request's read has failed on one
 * copy, and gone on to the next.
 *
 * Only what can't be read is replaced, a page at a time; where copies may differ, all of a request
 * that was read from another copy.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/jiffies.h>

#include "resync/resync.h"

#define PART	((u32)PAGE_SECTORS)
#define MAX_LOCKED	(5 * HZ)	/* then those who wait for the region have their turn */

/**
 * struct damage - a run that can't be read from one of its copies
 * @sync:	the worker
 * @place:	where the run is
 * @leg:	which copy
 * @sector:	its first sector, in the volume
 * @nr:		the region that it is in
 * @repair:	what can't be read is to be written there
 * @whole:	as if none of it could be read; sync->to is not in use
 * @repaired:	sectors that were
 */
struct damage {
	struct dstb_sync *sync;
	const struct dstb_placement *place;
	u32 leg;
	u64 sector;
	u32 nr;
	bool repair;
	bool whole;
	u32 repaired;
};

static struct dstb_node *node_of(const struct damage *d, u32 leg)
{
	return d->sync->set->nodes[d->place->legs[leg].node];
}

static int read_part(const struct damage *d, u32 leg, u32 at, u32 len, void *buf)
{
	return dstb_sync_read(d->sync->set, &d->place->legs[leg], at, len, buf);
}

static bool may_differ(const struct dstb_sync *sync, u64 sector)
{
	return test_bit(dstb_write_intent_region(sync->wi, sector), sync->wi->unclean);
}

/* Returns 0; -EIO when no other copy can be read there; -EAGAIN when one that has it is lost. */
static int read_other(const struct damage *d, u32 at, u32 len, void *buf)
{
	int err, result = -EIO;
	u32 i;

	for (i = 0; i < d->place->nr_legs; i++) {
		if (i == d->leg || !dstb_node_has(node_of(d, i), d->nr))
			continue;
		err = read_part(d, i, at, len, buf);
		if (!err)
			return dstb_sync_is_valid(d->sync) ? 0 : -EAGAIN;
		if (err == -EAGAIN)
			result = err;
		/* It is back in a moment, and has been read from (R3). */
		if (result == -EAGAIN && may_differ(d->sync, d->sector))
			break;
	}
	if (result == -EIO)
		pr_warn_ratelimited("volume %s: sector %llu can't be read from any copy\n",
				    d->sync->set->client.name, d->sector + at);
	return result;
}

/* Returns 0; or -EAGAIN, and the node has failed if it is there, and can't. */
static int write_back(struct damage *d, u32 at, u32 len, void *buf)
{
	const struct dstb_leg_addr *leg = &d->place->legs[d->leg];
	struct dstb_node *node = node_of(d, d->leg);
	void *again = len > PART ? d->sync->to : d->sync->part;
	int err;

	err = dstb_meta_io_one(node, REQ_OP_WRITE, false, leg->sector + at, len, buf);
	if (err == -ENOLINK || err == -ENOMEM)
		return -EAGAIN;
	if (!err)
		err = read_part(d, d->leg, at, len, again);
	if (err == -EAGAIN)
		return err;
	if (err || memcmp(buf, again, len << SECTOR_SHIFT)) {
		dstb_node_failed(node, "a read failed and could not be repaired");
		return -EAGAIN;
	}
	d->repaired += len;
	return 0;
}

/*
 * Reads it, part by part. A disk may take its time for each that it can't read: so what is left
 * when others have waited for long is for the next time, and what is not repaired is tried once
 * only. Returns 0, -EIO or -EAGAIN, as read_other().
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
		err = other ? -EIO : read_part(d, d->leg, at, len, part);
		if (err != -EIO)
			continue;
		err = read_other(d, at, len, part);
		if (!err && d->repair)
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
	int err = d->whole ? replace_all(d, buf) : read_parts(d, buf);

	if (!d->repaired)
		return err;
	spin_lock_irq(&sync->lock);
	sync->status.repaired++;
	spin_unlock_irq(&sync->lock);
	pr_info_ratelimited("volume %s: node %u: %u sectors at sector %llu were repaired from another copy\n",
			    sync->set->client.name, d->place->legs[d->leg].node, d->repaired,
			    d->sector);
	return err;
}

/* Where copies may differ nobody is asked: they must not be read in turns (R3). */
static bool should_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			  u32 nr_sectors)
{
	struct dstb_io_error question = {
		.error = DSTB_ERROR_READ, .sector = sector, .nr_sectors = nr_sectors,
	};
	int verdict;

	if (may_differ(sync, sector) || !READ_ONCE(node->ready))
		return true;
	verdict = dstb_node_ask_io_error(node, &question);
	if (verdict == DSTB_IO_DROP && dstb_node_may_give_up(node, DSTB_GIVE_UP_ABSENT))
		dstb_node_failed(node, "a read failed");
	return verdict < 0;
}

/**
 * dstb_repair_read() - read a run from a copy; what can't be read there comes from another
 * @sync:	the worker; dstb_sync_begin() was called, the region is locked
 * @place:	where the run is, DSTB_META_IO_SECTORS at most
 * @leg:	which copy
 * @sector:	its first sector, in the volume
 * @nr:		the region that it is in
 * @buf:	where to, as for dstb_meta_io_one()
 *
 * It is repaired there, unless the policy wants it otherwise. A node that can't be repaired has
 * failed, if there is another one.
 * Context: process, may sleep.
 * Return: 0; -EIO when no copy that is there can be read; -EAGAIN when it is to be tried again.
 */
int dstb_repair_read(struct dstb_sync *sync, const struct dstb_placement *place, u32 leg,
		     u64 sector, u32 nr, void *buf)
{
	struct damage damage = {
		.sync = sync, .place = place, .leg = leg, .sector = sector, .nr = nr,
	};
	struct dstb_node *node = node_of(&damage, leg);
	int err = read_part(&damage, leg, 0, place->nr_sectors, buf);

	if (err != -EIO)
		return err;
	atomic64_inc(&node->stats.errors);
	damage.repair = should_repair(sync, node, sector, place->nr_sectors);
	return READ_ONCE(node->ready) ? read_damaged(&damage, buf) : -EAGAIN;
}

/* ---- reads of requests ---- */

/*
 * Where copies may differ, all of the request has been read from another one, and must be what is
 * read from here, too (R3); unless this one may alone have what was acknowledged.
 */
static int repair_run(struct dstb_sync *sync, const struct dstb_placement *place,
		      const struct dstb_node *node, u64 sector, u32 nr)
{
	struct damage damage = {
		.sync = sync, .place = place, .sector = sector, .nr = nr, .repair = true,
		.whole = may_differ(sync, sector) && !READ_ONCE(sync->set->core->one_source),
	};
	int err;

	while (node_of(&damage, damage.leg) != node)
		if (++damage.leg == place->nr_legs)
			return 0;
	/* Once more when nodes have come or gone meanwhile. */
	do {
		dstb_sync_begin(sync);
		err = read_damaged(&damage, sync->from);
	} while (err == -EAGAIN && !dstb_sync_is_valid(sync) && !READ_ONCE(sync->stop));
	return err;
}

static void repair_one(struct dstb_sync *sync, const struct dstb_repair *repair)
{
	u32 nr = dstb_write_intent_region(sync->wi, repair->sector);
	/* Whole blocks of the medium: to write a part of one it would have to be read. */
	u64 sector = round_down(repair->sector, PART);
	u64 end = min_t(u64, round_up(repair->sector + repair->nr_sectors, PART),
			sync->set->map.layout.capacity);
	/* A target may have granted less than a MiB. */
	u32 longest = min_not_zero(sync->set->max_sectors, DSTB_META_IO_SECTORS);
	struct dstb_placement place;
	int err = 0;

	if (!should_repair(sync, repair->node, repair->sector, repair->nr_sectors))
		return;
	if (!dstb_write_intent_lock(sync->wi, nr, &sync->stop)) {
		/* Later: dstb_resync_go_on(). */
		dstb_resync_repair(sync, repair->node, repair->sector, repair->nr_sectors);
		return;
	}
	/* What nobody has just now: whoever reads there next asks again. */
	for (; sector < end && !err; sector += place.nr_sectors)
		err = dstb_place(&sync->set->map, sector, min_t(u64, end - sector, longest),
				 &place) ?: repair_run(sync, &place, repair->node, sector, nr);
	dstb_write_intent_unlock(sync->wi, nr);
}

/**
 * dstb_repair_all() - repair what dstb_resync_repair() was asked for
 * @sync:	the worker
 *
 * Context: process, may sleep.
 */
void dstb_repair_all(struct dstb_sync *sync)
{
	struct dstb_repair repair;

	while (!READ_ONCE(sync->stop) &&
	       kfifo_out_spinlocked(&sync->repairs, &repair, 1, &sync->lock))
		repair_one(sync, &repair);
}

/**
 * dstb_resync_repair() - a read failed on a node: have it repaired from another copy
 * @sync:	the resync of the volume
 * @node:	the node
 * @sector:	first sector, in the volume
 * @nr_sectors:	how many, in one region
 *
 * Context: any.
 * Return: false when that can't be done: then the node has failed.
 */
bool dstb_resync_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector, u32 nr_sectors)
{
	struct dstb_repair repair = { .node = node, .sector = sector, .nr_sectors = nr_sectors };

	if (!sync || !kfifo_in_spinlocked(&sync->repairs, &repair, 1, &sync->lock))
		return false;
	dstb_resync_kick(sync);
	return true;
}

/**
 * dstb_resync_forget() - nothing is repaired any more on a node that has gone
 * @sync:	the resync of the volume, its resync is stopped
 * @gone:	the node; there are no requests
 *
 * Context: process.
 */
void dstb_resync_forget(struct dstb_sync *sync, const struct dstb_node *gone)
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
