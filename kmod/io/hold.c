// SPDX-License-Identifier: GPL-2.0
/*
 * A bio that can't start now is held, or fails if it may not wait. It has no request meanwhile.
 * submit.c starts the held bios again.
 */
#include "io/io.h"
#include "node/last_holders.h"

/* Ends a bio that has no request. Drops its inflight reference. Any context. */
void dstb_bio_fail(struct dstb_io_path *path, struct bio *bio, blk_status_t status)
{
	if (status == BLK_STS_AGAIN && dstb_io_fragment_may_wait(path, bio)) {
		dstb_io_resubmit(path, bio);
	} else {
		bio->bi_status = status;
		bio_endio(bio);
	}
	percpu_ref_put(&path->inflight);
}

/* Returns true if a bio fails instead of waiting. Needs path->lock. */
static bool must_not_wait(const struct dstb_io_path *path, enum dstb_permit access)
{
	/* Nothing could end the wait while the volume is being created. */
	if (path->set->client.dead || !path->added || path->park_fails)
		return true;
	return access == DSTB_ACCESS_WAITS && dstb_setting(path->set, DST_SET_NO_WAIT);
}

/* Holds a bio, or fails it if it may not wait. Returns true in the first case. */
static bool try_hold(struct dstb_io_path *path, struct bio *bio, enum dstb_permit access)
{
	if (bio->bi_opf & REQ_NOWAIT) {
		dstb_bio_fail(path, bio, BLK_STS_AGAIN);
		return false;
	}
	scoped_guard(spinlock_irqsave, &path->lock) {
		if (!must_not_wait(path, access)) {
			bio_list_add(&path->held, bio);
			WRITE_ONCE(path->nr_held, path->nr_held + 1);
			return true;
		}
	}
	dstb_bio_fail(path, bio, BLK_STS_IOERR);
	return false;
}

/*
 * Holds a bio until the lease is back, the pause ends, or @extent is unlocked. With @copies, until
 * that extent has enough copies. Fails the bio if it may not wait. Drops its inflight reference.
 */
void dstb_io_hold(struct dstb_io_path *path, struct bio *bio, u32 extent, bool copies)
{
	enum req_op op = bio_op(bio);
	bool write = op != REQ_OP_READ, waits;

	if (!try_hold(path, bio,
		      copies ? dstb_nodes_access(path->set, extent, write) : DSTB_ACCESS_GOES))
		return;
	/* The reason to wait may have ended before the bio was in the list. */
	if (copies)
		waits = dstb_nodes_access(path->set, extent, write);
	else
		waits = extent != DSTB_NO_EXTENT &&
			dstb_extent_lock_is_busy(&path->wi->locks, extent);
	if (!waits && !dstb_io_must_hold(path, op))
		dstb_io_kick_held(path);
	percpu_ref_put(&path->inflight);
}

/**
 * dstb_io_hold_flush() - free a flush that must wait for a node, and hold its bio
 * @io:		the flush. Each commit and the watch start it again
 *
 * Context: any.
 */
void dstb_io_hold_flush(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;
	struct bio *bio = io->req.bio;

	mempool_free(io, path->pools.flush);
	if (try_hold(path, bio, DSTB_ACCESS_WAITS))
		percpu_ref_put(&path->inflight);
}

/* As dstb_io_hold_flush(), for a request that waits for shards. */
void dstb_io_hold_request(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;
	struct bio *bio = io->req.bio;

	if (io->start_time)
		bio_end_io_acct(bio, io->start_time);
	percpu_ref_get(&path->inflight);
	dstb_io_free(io);
	if (try_hold(path, bio, DSTB_ACCESS_GOES))
		percpu_ref_put(&path->inflight);
}
