// SPDX-License-Identifier: GPL-2.0
/*
 * Reads the run of a copier. What one copy can't read comes from another one, and is repaired. What
 * no copy can read for a minute counts as lost. Lost sectors read as zeroes.
 *
 * Usually only the unreadable blocks are replaced. dstb_run_repair() explains the exception. A thin
 * disk gets the rest of their chunk again, too: see dstb_node_chunk().
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/jiffies.h>

#include "lib/wait.h"
#include "regions/erasures.h"
#include "resync/resync.h"

#define MAX_LOCKED	(5 * HZ)	/* after this time, a repair yields to waiting writes */
#define JUMPS	4	/* tries that find_readable() makes in any case */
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

static struct damage damage_of(struct dstb_copier *copier, u32 leg)
{
	return (struct damage) {
		.sync = copier->sync, .copier = copier, .place = &copier->place, .leg = leg,
		.sector = copier->address, .nr = copier->nr,
	};
}

static struct dstb_node *node_of(const struct damage *d, u32 leg)
{
	return dstb_run_node(d->copier, leg);
}

static u32 block_sectors(const struct damage *d)
{
	return d->copier->rows ? DST_DISK_ROW :
				 d->sync->set->map.geo.block_size >> SECTOR_SHIFT;
}

static int read_part(const struct damage *d, u32 leg, u32 at, u32 len, void *buf)
{
	return dstb_sync_read(d->copier, &d->place->legs[leg], at, len, buf);
}

/* What a repair has written is compared with its source, and may have no sum yet. */
static int read_again(const struct damage *d, u32 at, u32 len, void *buf)
{
	return dstb_sync_read_raw(d->copier, &d->place->legs[d->leg], at, len, buf);
}

static bool may_differ(const struct dstb_sync *sync, u64 sector)
{
	return test_bit(dstb_write_intent_region(sync->wi, sector), sync->wi->unclean);
}

static bool has_lost(const struct damage *d, u32 at, u32 len)
{
	bool is_lost;

	return dstb_lost_run(d->sync->wi, d->sector + at, d->place->legs[d->leg].shard, len,
			     &is_lost) < len || is_lost;
}

/* The last extents may reach beyond the volume. Returns true if a part does so. */
static bool ends_beyond(const struct damage *d, u32 at, u32 len)
{
	const struct dstb_geometry *geo = &d->sync->set->map.geo;

	return dstb_sector_of(geo, d->sector + at + len - 1) >= geo->capacity;
}

/* Reads another copy. Returns -EIO if all are unreadable, or -EAGAIN if one is disconnected. */
static int read_other(const struct damage *d, u32 at, u32 len, void *buf)
{
	int err, result = -EIO;
	u32 i;

	if (d->copier->rows)
		return dstb_rebuild_leg(d->copier, d->leg, at, len, buf);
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

/*
 * Returns -EIO unless the damaged copy has @buf now. The block layer may merge a read with that of
 * a bad sector beside it, and then fails both. So a read that fails is tried a second time.
 */
static int read_back(const struct damage *d, u32 at, u32 len, const void *buf)
{
	void *again = d->whole ? d->copier->to : d->copier->part;
	u32 step = d->whole ? len : min(len, DSTB_PART), i;
	int err = 0;

	for (i = 0; i < len && !err; i += step) {
		err = read_again(d, at + i, step, again);
		if (err == -EIO)
			err = read_again(d, at + i, step, again);
		if (!err && memcmp(buf + (i << SECTOR_SHIFT), again, step << SECTOR_SHIFT))
			err = -EIO;
	}
	return err;
}

/* Overwrites the damaged copy and verifies it. If its disk can't do that, the node fails. */
static int write_back(struct damage *d, u32 at, u32 len, void *buf)
{
	const struct dstb_leg_addr *leg = &d->place->legs[d->leg];
	bool wrong_shard = d->copier->rows && d->copier->met_damage;
	struct dstb_node *node = node_of(d, d->leg);
	int err;

	if (!d->copier->rows && dstb_mismatch_has(d->sync->wi, d->sector + at, len) &&
	    !dstb_sync_note_suspect(d->sync, dstb_region_extent(d->sync->wi, d->nr),
				    DST_DISK_EXTENT_MAYBE_WRONG))
		return -EAGAIN;
	if (d->copier->rows)
		dstb_sums_set(d->sync->wi->sums, d->sector + at, leg->shard, len, buf);
	err = dstb_meta_io_one(node, REQ_OP_WRITE, leg->sector + at, len, buf);
	if (err == -ENOLINK || err == -ENOMEM)
		return -EAGAIN;
	/* The caller has the data. The next read that fails here tries again. */
	if (err == -ENOSPC || (err && dstb_run_splits_chunk(d->copier, d->leg))) {
		d->copier->still_wrong |= wrong_shard;
		if (wrong_shard)
			dstb_suspect_report(d->sync->wi, dstb_region_extent(d->sync->wi, d->nr));
		return 0;
	}
	if (!err)
		err = read_back(d, at, len, buf);
	if (err == -EAGAIN)
		return err;
	if (err) {
		dstb_node_failed(node, DSTB_NO_EXTENT, "a read failed and could not be repaired");
		return -EAGAIN;
	}
	d->repaired += len;
	if (wrong_shard) {
		d->copier->met_damage = false;
		d->copier->mended += len;
		atomic64_add(len, &node->sums.repaired);
	}
	return 0;
}

/* Returns true if there are other copies, and all disks can read less than a block. */
static bool may_split_block(const struct damage *d)
{
	u32 others = 0, i;

	for (i = 0; i < d->place->nr_legs; i++) {
		if (i != d->leg && !dstb_node_has_region(node_of(d, i), d->nr))
			continue;
		if (node_of(d, i)->ep->disk.lim.logical_block_size > SECTOR_SIZE)
			return false;
		others += i != d->leg;
	}
	return others && block_sectors(d) > 1 && !d->copier->rows;
}

static int read_any(const struct damage *d, u32 at, u32 len, void *buf)
{
	int err = read_part(d, d->leg, at, len, buf);

	return err == -EIO ? read_other(d, at, len, buf) : err;
}

/*
 * Each copy may have another bad sector in one block of the volume. The damaged copy keeps the
 * sectors that it can read, because they may be the only right ones.
 */
static int assemble_block(const struct damage *d, u32 at, void *buf)
{
	u32 step = may_split_block(d) ? 1 : block_sectors(d), i;
	int err = 0;

	for (i = 0; i < block_sectors(d) && !err; i += step)
		err = read_any(d, at + i, step, buf + (i << SECTOR_SHIFT));
	return err;
}

/* Names a block that no holder can give. Parity is no data of the volume. */
static void report_unreadable(const struct damage *d, u32 at)
{
	const struct dstb_geometry *geo = &d->sync->set->map.geo;
	u32 shard = d->place->legs[d->leg].shard;
	u64 failure = dstb_failure_at(geo, d->sector + at, shard);

	if (shard >= dstb_holders_needed(geo))
		return;
	pr_warn_ratelimited("volume %s: sector %llu can't be read from any copy\n",
			    d->sync->set->client.name, dstb_failure_sector(geo, failure));
	/* The list of failed reads is only in memory. A verification refills it after a restart. */
	if (!ends_beyond(d, at, block_sectors(d)) && READ_ONCE(d->sync->wi->damage->verifying))
		dstb_failures_add(&d->sync->wi->damage->failures[READ], failure, block_sectors(d));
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
		if (err == -EIO)
			report_unreadable(d, at);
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

	if (other || d->copier->rows || d->sync->wi->sums->on ||
	    node_of(d, d->leg)->ep->disk.lim.physical_block_size >= DSTB_PART << SECTOR_SHIFT)
		err = read_other(d, at, len, buf);
	if (err != -EIO)
		return err;
	err = read_blocks(d, at, len, buf);
	return err || len < DSTB_PART ? err : dstb_run_check_assembled(d->copier, at, buf);
}

/* Returns the sectors that a repair of the part @at writes together: its chunk, if it can. */
static u32 repair_unit(const struct damage *d, u32 at)
{
	u32 chunk = dstb_node_chunk(node_of(d, d->leg)), first = round_down(at, chunk);

	if (chunk <= DSTB_PART || d->sector & (chunk - 1) || first + chunk > d->place->nr_sectors ||
	    has_lost(d, first, chunk))
		return DSTB_PART;
	return chunk;
}

/*
 * Reads a part of a run. Each failed read may take long. So without a repair, the other copies come
 * first after the first error (@other). Returns 1 if the part is to be repaired.
 */
static int get_part(const struct damage *d, u32 at, u32 len, void *buf, bool *other)
{
	int err;

	/* Another copy can read a lost sector, but has no data there to repair it with. */
	if (has_lost(d, at, len))
		return read_blocks(d, at, len, buf);
	err = *other ? -EIO : read_part(d, d->leg, at, len, buf);
	if (err != -EIO)
		return err;
	err = assemble_part(d, at, len, buf, *other);
	*other = !d->repair;
	/* Its sum has just shown that it is lost. */
	if (has_lost(d, at, len))
		return read_blocks(d, at, len, buf);
	return err ?: d->repair && !ends_beyond(d, at, block_sectors(d));
}

/*
 * Reads a run part by part, and takes unreadable blocks from another copy. A repair stops after
 * MAX_LOCKED. Returns the errors of read_other().
 */
static int read_parts(struct damage *d, void *buf)
{
	u32 nr_sectors = d->place->nr_sectors, at, len, first, unit = 0;
	unsigned long end = jiffies + MAX_LOCKED;
	bool other = false;
	int err = 0;

	for (at = 0; at < nr_sectors && err >= 0; at += len) {
		if (READ_ONCE(d->sync->stop) || (d->repaired && time_after(jiffies, end)))
			return -EAGAIN;
		len = min(nr_sectors - at, DSTB_PART);
		err = get_part(d, at, len, buf + (at << SECTOR_SHIFT), &other);
		if (err > 0)
			unit = repair_unit(d, at);
		if (err < 0 || !unit || (at + DSTB_PART) % unit)
			continue;
		first = round_down(at, unit);
		err = write_back(d, first, at + len - first, buf + (first << SECTOR_SHIFT));
		unit = 0;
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
			    sync->set->client.name, node_of(d, d->leg)->number, d->repaired,
			    dstb_sector_of(&sync->set->map.geo, d->sector));
	return err;
}

/* Asks the policy, except in an unclean region: reads must not alternate between copies (R3). */
bool dstb_sync_should_repair(struct dstb_sync *sync, struct dstb_node *node, u64 sector,
			     u32 nr_sectors)
{
	struct dstb_io_error question = {
		.error = DSTB_ERROR_READ, .nr_sectors = nr_sectors,
		.sector = dstb_sector_of(&sync->set->map.geo, sector),
	};
	int verdict;

	if (may_differ(sync, sector) || !dstb_node_is_ready(node))
		return true;
	verdict = dstb_node_ask_io_error(node, &question);
	if (verdict == DSTB_IO_DROP && dstb_node_is_spare(node, DSTB_OTHERS_READY))
		dstb_node_failed(node, DSTB_NO_EXTENT, "a read failed");
	return verdict < 0;
}

/*
 * Reads the run from copy @leg alone, as dstb_sync_read() does. A disk may need long to fail at a
 * lost sector, and the copies differ there. So lost sectors are not read, and count as zeroes.
 */
int dstb_run_read_only(struct dstb_copier *copier, u32 leg, void *buf)
{
	u32 nr_sectors = copier->place.nr_sectors, at, len;
	bool is_lost;
	int err = 0;

	for (at = 0; at < nr_sectors && !err; at += len, buf += len << SECTOR_SHIFT) {
		len = dstb_lost_run(copier->sync->wi, copier->address + at,
				    copier->place.legs[leg].shard, nr_sectors - at, &is_lost);
		if (is_lost)
			memset(buf, 0, len << SECTOR_SHIFT);
		else
			err = dstb_sync_read(copier, &copier->place.legs[leg], at, len, buf);
		/* Its sums may just have shown that some of it is lost. */
		if (err == -EIO && !copier->rows &&
		    (dstb_lost_run(copier->sync->wi, copier->address + at, 0, len,
				   &is_lost) < len || is_lost)) {
			err = 0;
			len = 0;
		}
	}
	return err;
}

/*
 * Reads the run from copy @leg, while no write can reach it. Unreadable blocks come from another
 * copy, and are repaired unless the policy objects. Call dstb_sync_begin() first. Returns -EIO if
 * no copy is readable, or -EAGAIN to try again later.
 */
int dstb_run_read_leg(struct dstb_copier *copier, u32 leg, void *buf)
{
	struct dstb_node *node = dstb_run_node(copier, leg);
	struct damage damage = damage_of(copier, leg);
	int err = dstb_run_read_only(copier, leg, buf);
	struct dstb_sync *sync = copier->sync;

	if (err != -EIO)
		return err;
	atomic_inc(&sync->searches);
	atomic64_inc(&node->ep->stats.errors);
	damage.repair = dstb_sync_should_repair(sync, node, damage.sector,
						copier->place.nr_sectors);
	err = dstb_node_is_ready(node) ? read_damaged(&damage, buf) : -EAGAIN;
	/* Mark only if no copy has the data. Else a move past lost sectors would cancel itself. */
	if (err == -EIO)
		dstb_suspect_mark(sync->wi, dstb_region_extent(sync->wi, copier->nr));
	atomic_dec_return_release(&sync->searches); /* pairs with dstb_member_verify() */
	dstb_wake_var(&sync->searches);
	return err;
}

/*
 * Repairs copy @leg of a run that another copy has served to a request. In an @unclean region,
 * later reads of this copy must return the same data (R3), so the whole run is replaced, unless it
 * has mismatched sectors. The region is locked, and the run has no lost sectors.
 */
int dstb_run_repair(struct dstb_copier *copier, u32 leg, bool unclean)
{
	struct damage damage = damage_of(copier, leg);
	struct dstb_sync *sync = copier->sync;
	int err;

	damage.repair = true;
	damage.whole = unclean &&
		       !dstb_mismatch_has(sync->wi, damage.sector, copier->place.nr_sectors);
	/* Repeat if a node was lost or has returned meanwhile. */
	do {
		dstb_sync_begin(copier);
		err = read_damaged(&damage, copier->from);
	} while (err == -EAGAIN && !dstb_sync_is_valid(copier) && !READ_ONCE(sync->stop));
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
	return dstb_sync_read_raw(s->d.copier, &s->control, 0, block_sectors(&s->d),
				  s->d.copier->part);
}

static bool time_is_up(const struct search *s)
{
	return time_after(jiffies, s->end) || READ_ONCE(s->d.sync->stop);
}

/*
 * Finds a block that the source can read: in the run; or else in its metadata, because all of the
 * run may be bad. Bad blocks are often neighbours, so it jumps around in the run.
 */
static int find_readable(struct search *s)
{
	u32 len = block_sectors(&s->d), blocks = s->d.place->nr_sectors / len, i;
	const struct dstb_leg_addr *run = &s->d.place->legs[s->d.leg];
	int spare, err = -EIO;

	s->control = (struct dstb_leg_addr) { .node = run->node, .sector = DST_DISK_UNUSED_SECTOR };
	spare = dstb_run_test_write(s->d.copier, s->d.leg) ? read_control(s) : -EIO;
	for (i = 0; i < blocks && err == -EIO && !(i >= JUMPS && (!spare || time_is_up(s))); i++) {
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
	/* Without a readable block nearby, a large part of a disk may only be away. */
	if (!dstb_sync_is_valid(s->d.copier) ||
	    !dstb_suspect_add_lost(s->d.sync->wi, s->d.sector + at,
				   s->nearby ? DST_DISK_KEPT_UNREADABLE : DST_DISK_KEPT_CURRENT))
		return -EAGAIN;
	/* An old sum must not keep a holder from restoring it. */
	if (test_bit(s->d.nr, s->d.sync->wi->stale))
		dstb_sums_forget(s->d.sync->wi->sums, s->d.sector + at, 0);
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
		len = min(nr_sectors - at, DSTB_PART);
		if (!has_lost(d, at, len) && !read_part(d, d->leg, at, len, d->copier->part))
			continue;
		/* On a long link, the good parts alone would leave time for only one bad block. */
		if (bitmap_empty(s->lost, nr_sectors))
			s->end = jiffies + MAX_LOCKED;
		for (i = at; i < at + len && !err; i += block_sectors(d)) {
			err = try_block(s, i);
			if (test_bit(i, s->lost) && time_is_up(s))
				return;
		}
	}
}

/*
 * Counts the blocks of the run that no copy can read as lost. A disk that can't read any other
 * block either may have failed as a whole, and may return. So nothing counts as lost then. After
 * MAX_LOCKED, the remaining blocks are left to the next call. Returns true if it has added any,
 * and has time left.
 */
static bool list_lost_blocks(struct dstb_copier *copier, u32 leg)
{
	struct search s = { .d = damage_of(copier, leg), .end = jiffies + MAX_LOCKED };
	const struct dstb_node_set *set = copier->sync->set;
	u32 first, end;

	if (!find_readable(&s))
		find_bad_blocks(&s);
	for_each_set_bitrange(first, end, s.lost, copier->place.nr_sectors)
		pr_err("volume %s: sectors %llu to %llu are lost: reads of them fail until they are written\n",
		       set->client.name, dstb_sector_of(&set->map.geo, copier->address + first),
		       dstb_sector_of(&set->map.geo, copier->address + end - 1));
	return !bitmap_empty(s.lost, copier->place.nr_sectors) && !time_is_up(&s);
}

/* ---- the source ---- */

/*
 * Returns the first leg whose node has the region and is ready, or -1. With @first, a node that is
 * not ready is not skipped: it may have served reads of differing data, and may return soon (R3).
 * Without it, a node that a scrub has blamed comes last, and a local disk spares the network,
 * unless the extent is suspect.
 */
static int find_source(const struct dstb_copier *copier, bool first)
{
	const struct dstb_sync *sync = copier->sync;
	bool suspect = dstb_map_flags(&sync->set->map, dstb_region_extent(sync->wi, copier->nr)) &
		       DSTB_SUSPECT_FLAGS;
	int remote = -1, blamed = -1;
	u32 i;

	for (i = 0; i < copier->place.nr_legs; i++) {
		struct dstb_node *node = dstb_run_node(copier, i);

		if (!dstb_node_has_region(node, copier->nr))
			continue;
		if (!dstb_node_is_ready(node) && first)
			break;
		if (!dstb_node_is_ready(node))
			continue;
		if (!first && READ_ONCE(node->sync.wrong))
			blamed = i;
		else if (first || suspect || !dstb_endpoint_is_remote(node->ep))
			return i;
		else if (remote < 0)
			remote = i;
	}
	return remote < 0 ? blamed : remote;
}

static int read_or_lose(struct dstb_copier *copier, u32 leg)
{
	int err = dstb_run_read_leg(copier, leg, copier->from);

	if (err == -EIO && dstb_copy_has_failed_for_long(copier->copy) &&
	    list_lost_blocks(copier, leg))
		err = dstb_run_read_leg(copier, leg, copier->from);
	return err;
}

static bool run_has_lost(const struct dstb_copier *copier)
{
	return dstb_lost_has(&copier->sync->wi->damage->lost, copier->address,
			     copier->place.nr_sectors);
}

/* A repair must not race with writes, and a write changes which sectors are lost. */
static int read_beside_writes(struct dstb_copier *copier, u32 leg)
{
	int err = run_has_lost(copier) ? -EIO :
		  dstb_sync_read(copier, &copier->place.legs[leg], 0, copier->place.nr_sectors,
				 copier->from);

	if (err != -EIO)
		return err;
	guard(mutex)(&copier->sync->damage_lock);
	return copier->copy->kind->exclusive(copier, leg, read_or_lose);
}

/* The nodes that get the run get no data for its lost sectors. So commit the list first. */
static bool pass_lost(struct dstb_copier *copier)
{
	const struct dstb_copy *copy = copier->copy;
	struct dstb_sync *sync = copier->sync;
	const struct dstb_node *node;
	u32 i;

	for (i = 0; i < sync->set->nr_data; i++) {
		node = sync->set->nodes[i];
		if (dstb_copy_fills(copy, node) && (copy->to || dstb_node_is_ready(node)))
			dstb_lost_pass(&sync->wi->damage->lost, copier->address,
				       copier->place.nr_sectors, dstb_node_id(node), copy->to);
	}
	return sync->ops->commit_lost(sync->set);
}

/**
 * dstb_run_read() - read a run from the best copy, for the nodes that lack it
 * @copier:	gets the data: dstb_run_data(). With a locked region, it has its baseline
 * @first:	the copies may differ, so only the first one will do
 *
 * Context: the copier; sleeps.
 * Return: the leg of the source, or with parity the number of legs; -EIO if no copy can read some
 * sectors; or -EAGAIN.
 */
int dstb_run_read(struct dstb_copier *copier, bool first)
{
	int leg = find_source(copier, first), err;

	if (copier->rows)
		return dstb_rebuild_run(copier) ?: copier->place.nr_legs;
	if (leg < 0)
		return -EAGAIN;
	err = copier->locked ? read_or_lose(copier, leg) : read_beside_writes(copier, leg);
	if (run_has_lost(copier) && !pass_lost(copier))
		err = err ?: -EAGAIN;
	return err ?: leg;
}
