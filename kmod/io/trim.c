// SPDX-License-Identifier: GPL-2.0
/*
 * A discard makes the subextents unwritten that it covers. It locks their extents exclusively, and
 * waits. moves/fill.c switches them, and passes the discard to the disks. The bio then starts
 * again, and finds only its edges left to do.
 */
#include <linux/blkdev.h>

#include "io/io.h"
#include "node/last_holders.h"

/* ---- split discards ---- */

/*
 * The kernel splits a long discard into bios without regard to subextents, and submits them under
 * one plug. So a bio that ends within a subextent is kept from ending until the next one has come.
 * One more discard then covers the subextent that the two share, and both bios end after it.
 */
struct last_discard {
	struct blk_plug_cb cb;
	struct bio *bio;	/* NULL if there is none */
	u64 start;		/* of its last subextents, one in each column */
	u64 end;
};

struct split_discard {
	struct bio bio;
	struct bio *parents[2];
};

static void split_discard_end(struct bio *bio)
{
	struct split_discard *split = container_of(bio, struct split_discard, bio);

	bio_uninit(bio);
	bio_endio(split->parents[0]);
	bio_endio(split->parents[1]);
	kfree(split);
}

static void unplug(struct blk_plug_cb *cb, bool from_schedule)
{
	struct last_discard *last = container_of(cb, struct last_discard, cb);

	if (last->bio)
		bio_endio(last->bio);
	kfree(last);
}

/* Discards the @unit sectors that @before and @bio share. If that fails, they only stay written. */
static void join_split_discard(struct dstb_io_path *path, struct bio *before, struct bio *bio,
			       u64 start, u64 unit)
{
	struct split_discard *split = kzalloc(sizeof(*split), GFP_NOWAIT | __GFP_NOWARN);

	if (!split)
		return;
	bio_init(&split->bio, path->disk->part0, NULL, 0, REQ_OP_DISCARD);
	split->bio.bi_iter.bi_sector = start;
	split->bio.bi_iter.bi_size = min(unit, bio_end_sector(bio) - start) << SECTOR_SHIFT;
	split->bio.bi_end_io = split_discard_end;
	split->parents[0] = before;
	split->parents[1] = bio;
	bio_inc_remaining(before);
	bio_inc_remaining(bio);
	dstb_io_resubmit(path, &split->bio);
}

static void track_split_discards(struct dstb_io_path *path, struct bio *bio)
{
	const struct dstb_geometry *geo = &path->set->map.geo;
	u64 unit = dstb_subextents_sectors(geo, 1) * geo->columns * dstb_holders_needed(geo), rest;
	struct blk_plug_cb *cb = blk_check_plugged(unplug, path, sizeof(struct last_discard));
	struct last_discard *last = container_of(cb, struct last_discard, cb);
	struct bio *before;

	if (!cb || last->bio == bio || unit > UINT_MAX >> SECTOR_SHIFT)
		return;
	before = last->bio;
	last->bio = NULL;
	if (before && last->end == bio->bi_iter.bi_sector)
		join_split_discard(path, before, bio, last->start, unit);
	div64_u64_rem(bio_end_sector(bio), unit, &rest);
	if (rest && bio_sectors(bio) > unit) {
		bio_inc_remaining(bio);
		last->bio = bio;
		last->end = bio_end_sector(bio);
		last->start = last->end - rest;
	}
	if (before)
		bio_endio(before);
}

/* ---- subextents ---- */

/*
 * Returns those of @subextents that have no lost sectors. Only a write takes sectors out of the
 * list of lost ones, so the other subextents get an ordinary write of zeroes.
 */
u32 dstb_trim_without_lost(struct dstb_io_path *path, u32 extent, u32 subextents)
{
	const struct dstb_geometry *geo = &path->set->map.geo;
	u32 left;

	for (left = READ_ONCE(path->wi->damage->lost.nr) ? subextents : 0; left; left &= left - 1)
		if (dstb_lost_has(&path->wi->damage->lost,
				  dstb_subextent_address(geo, extent, __ffs(left)),
				  dstb_subextents_sectors(geo, 1)))
			subextents &= ~BIT(__ffs(left));
	return subextents;
}

/*
 * Returns 0 if no subextent of an extent is left to switch, or an error of dstb_trim(). Lowers
 * @done to the first sector of the volume that may not be unwritten yet.
 */
static int trim_extent(struct dstb_io_path *path, const struct dstb_span *span, u32 extent,
		       u64 *done)
{
	u32 left = dstb_span_subextents(span, extent, false), whole;
	u32 written = dstb_map_written(&path->set->map, extent);
	struct dstb_extent_locks *locks = &path->wi->locks;
	bool switched;

	if (!left)
		return 0;
	/* Read the mask, then the lock: the mask is committed unless that is DSTB_LOCK_SWITCHED. */
	smp_rmb();
	switched = dstb_extent_lock_reason(locks, extent) == DSTB_LOCK_SWITCHED;
	if (!switched)
		left &= written;
	if (!left)
		return 0;
	*done = min(*done, dstb_sector_of(span->geo,
					  dstb_subextent_address(span->geo, extent, __ffs(left))));
	whole = dstb_trim_without_lost(path, extent,
				       dstb_span_subextents(span, extent, true) & left);
	if (!whole)
		return 0;
	if (switched)
		return -EAGAIN;
	if (dstb_nodes_access(path->set, extent, true))
		return -EBUSY;
	if (dstb_extent_lock_take_failure(locks, extent))
		return -EIO;
	dstb_extent_lock_want(locks, extent, DSTB_LOCK_TRIM, whole);
	return -EAGAIN;
}

/**
 * dstb_trim() - make the whole subextents of a discard unwritten
 * @path:	the I/O path of the volume; the caller has an inflight reference
 * @bio:	the discard
 * @extent:	gets the extent for which it must wait
 *
 * Context: process.
 * Return: the sectors at its start that are done, because they are unwritten; 0 if it begins with
 * a part of a written subextent, and has no whole one; -EAGAIN to wait for the extent lock of
 * @extent, or -EBUSY for its copies; or -EIO.
 */
int dstb_trim(struct dstb_io_path *path, struct bio *bio, u32 *extent)
{
	const struct dstb_geometry *geo = &path->set->map.geo;
	u64 start = bio->bi_iter.bi_sector, done = bio_end_sector(bio);
	struct dstb_span span;
	int result = 0, err;
	u32 i;

	track_split_discards(path, bio);
	/* The last subextents may reach beyond the volume. */
	dstb_span_init(&span, geo, start, done == geo->capacity ? U64_MAX : done);
	for (i = span.first; i < span.last && result != -EIO; i++) {
		err = trim_extent(path, &span, i, &done);
		if (err && !result)
			*extent = i;
		result = err == -EIO ? err : result ?: err;
	}
	/* If the switch is postponed, a kick would only start this bio again. */
	if (result && result != -EBUSY &&
	    !(dstb_extent_lock_state(&path->wi->locks, *extent) & DSTB_LOCK_POSTPONED))
		dstb_extent_locks_kick(&path->wi->locks);
	else if (result)
		dstb_meta_later(&path->wi->locks.work, HZ / 4);
	return result != -EIO && done > start ? done - start : result;
}
