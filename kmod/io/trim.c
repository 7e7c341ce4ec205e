// SPDX-License-Identifier: GPL-2.0
/*
 * A discard of whole extents makes them unwritten. With stripes, a range of the volume covers
 * extents only in whole rows.
 *
 * The discard closes their gates and waits. moves/fill.c switches them, and passes the discard to
 * the disks. The bio then starts again, and finds nothing left to do.
 */
#include "io/io.h"

/* Returns the whole rows with which @bio begins. The last row of a volume may be a short one. */
static u32 whole_rows(const struct dstb_geometry *geo, const struct bio *bio, u64 *first)
{
	u64 row = dstb_extent_sectors(geo, geo->columns), offset, end = bio_end_sector(bio);

	*first = div64_u64_rem(bio->bi_iter.bi_sector, row, &offset);
	if (offset)
		return 0;
	return div64_u64(end == geo->capacity ? dstb_address_end(geo) : end, row) - *first;
}

/* Only a write takes sectors out of the list of lost ones. So their row gets an ordinary one. */
static bool has_lost(struct dstb_io_path *path, u32 row)
{
	const struct dstb_geometry *geo = &path->set->map.geo;

	return dstb_lost_has(&path->wi->lost, dstb_extent_sectors(geo, row * geo->columns),
			     dstb_extent_sectors(geo, geo->columns));
}

/* Returns 0 if the extent is unwritten, -EAGAIN if it is to become so, or -EIO. */
static int trim_extent(struct dstb_io_path *path, u32 extent)
{
	bool unwritten = dstb_map_is_unwritten(&path->set->map, extent);
	struct dstb_gates *gates = &path->wi->gates;

	/* Read the flag before the gate: it is committed if the gate is open afterwards. */
	smp_rmb();
	if (unwritten)
		return dstb_gate_closed(gates, extent) ? -EAGAIN : 0;
	if (dstb_gate_take_failure(gates, extent))
		return -EIO;
	dstb_gate_close(gates, extent, DSTB_GATE_TRIM);
	return -EAGAIN;
}

/**
 * dstb_trim() - make the whole extents at the start of a discard unwritten
 * @path:	the I/O path of the volume; the caller has an inflight reference
 * @bio:	the discard
 * @extent:	gets the extent for which it must wait, with -EAGAIN
 *
 * Context: process.
 * Return: the sectors at its start that are done, because they are unwritten; 0 if it begins with
 * a part of an extent; -EAGAIN; or -EIO.
 */
int dstb_trim(struct dstb_io_path *path, const struct bio *bio, u32 *extent)
{
	const struct dstb_geometry *geo = &path->set->map.geo;
	u32 rows, done = 0, row, i;
	int result = 0, err;
	u64 first;

	rows = whole_rows(geo, bio, &first);
	for (row = first; row < first + rows && result != -EIO && !has_lost(path, row); row++) {
		for (i = row * geo->columns; i < (row + 1) * geo->columns; i++) {
			err = trim_extent(path, i);
			if (err && !result)
				*extent = i;
			result = err == -EIO ? err : result ?: err;
		}
		done += !result;
	}
	if (result)
		dstb_meta_now(&path->wi->gates.work);
	if (result == -EIO || !done)
		return result;
	return min_t(u64, bio_sectors(bio), dstb_extent_sectors(geo, done * geo->columns));
}
