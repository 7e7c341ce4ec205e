// SPDX-License-Identifier: GPL-2.0
/*
 * A flush goes to each node in service that has acknowledged writes in a volatile cache (R7).
 */
#include "io/io.h"
#include "node/last_holders.h"

/* Only a volume that is dead gives a last copy up. Its acknowledged data is not flushed then. */
static bool flush_lost_data(const struct dstb_io *io)
{
	struct dstb_node_set *set = io->path->set;
	unsigned long flags;
	bool lost;

	if (likely(!READ_ONCE(set->client.dead)))
		return false;
	spin_lock_irqsave(&set->lock, flags);
	lost = !dstb_nodes_have_data(set, DSTB_ANY_NODE, DSTB_LINK_DOWN, 1);
	spin_unlock_irqrestore(&set->lock, flags);
	return lost;
}

static void queue_flush_data(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;
	struct bio *bio = io->req.bio;
	unsigned long flags;

	bio->bi_opf &= ~REQ_PREFLUSH;
	mempool_free(io, path->pools.flush);
	spin_lock_irqsave(&path->lock, flags);
	bio_list_add(&path->flushed, bio);
	/* Queue under the lock: after the unlock, the bio may end and the volume be freed. */
	queue_work(path->set->workers->submit, &path->flushed_work);
	spin_unlock_irqrestore(&path->lock, flags);
}

/*
 * Returns true if acknowledged writes may be gone with a cache. A device has many users, so each
 * flush reports that, unless it began after the operator had confirmed the loss. A flush that
 * was held begins anew.
 */
static bool flush_lost_cache(const struct dstb_io *io)
{
	const struct dstb_node_set *set = io->path->set;

	return unlikely(atomic_read(&set->losses) != io->losses) && !set->write_through;
}

/* Returns true if the flush has not reached a node that is in sync, so it must be repeated. */
static bool flush_skipped_node(const struct dstb_io *io)
{
	u32 i;

	for (i = 0; i < io->path->set->nr_data; i++)
		if (dstb_leg_is_due(&io->legs[i]) && dstb_node_may_cache(io->legs[i].node))
			return true;
	return false;
}

static void flush_end(struct dstb_io *io, blk_status_t status)
{
	if (!status && bio_sectors(io->req.bio)) {
		dstb_io_meter(io);
		queue_flush_data(io);
	} else {
		dstb_io_finish(io, status);
	}
}

static bool has_missed_cache(const struct dstb_leg *leg)
{
	return leg->state != LEG_DONE && dstb_endpoint_is_unflushed(leg->node->ep);
}

/* Returns true if an extent needs the cache of a node, because it has too few other copies. */
static bool needs_cache(struct dstb_io_path *path, const struct dstb_node *node, u32 extent)
{
	if (!dstb_extent_is_cached(&path->wi->locks, extent, READ_ONCE(node->disk.epoch)))
		return false;
	scoped_guard(spinlock_irq, &path->set->lock)
		if (!dstb_map_holds(&path->set->map, extent, node->index))
			return false;
	return dstb_node_is_last_holder_of(node, extent) ||
	       (dstb_nodes_access(path->set, extent, true) &&
		!dstb_node_has_mark(node, DSTB_MARK_ABANDONED));
}

/* Ends a flush, unless it must wait for writes that only the cache of a missing node has. */
static void check_caches(struct dstb_io *io)
{
	struct dstb_node_set *set = io->path->set;
	u32 extent, i;

	for (i = 0; i < set->nr_data; i++) {
		if (!has_missed_cache(&io->legs[i]))
			continue;
		for (extent = 0; extent < set->map.geo.nr_extents; extent++) {
			if (needs_cache(io->path, set->nodes[i], extent)) {
				dstb_io_hold_flush(io);
				return;
			}
		}
		cond_resched();
	}
	/* A node that has returned meanwhile may have reported a loss. */
	flush_end(io, flush_lost_cache(io) ? BLK_STS_IOERR : BLK_STS_OK);
}

/* Ends, parks or repeats a flush whose legs have all ended. Any context. */
void dstb_flush_done(struct dstb_io *io)
{
	blk_status_t status = BLK_STS_OK;

	if (flush_lost_data(io) || flush_lost_cache(io)) {
		dstb_io_finish(io, BLK_STS_IOERR);
		return;
	}
	if (unlikely(flush_skipped_node(io))) {
		dstb_io_later(io, dstb_flush_go);
		return;
	}
	if (dstb_io_park(io, &status))
		return;
	if (!status && !dstb_io_skip_nodes(io))
		dstb_io_later(io, dstb_flush_go);
	else if (!status && dstb_nodes_some_wait(io->path->set))
		dstb_io_later(io, check_caches);
	else
		flush_end(io, status);
}

/*
 * Never true for a disk that was opened without a cache: it may have one by now, and not all its
 * writes were counted. Nor for a write-behind node: its backlog needs each flush for its order.
 */
static bool has_nothing_to_flush(const struct dstb_node *node)
{
	return node->ep->disk.volatile_cache && !dstb_endpoint_is_unflushed(node->ep) &&
	       !dstb_node_is_write_behind(node);
}

/* Sends a flush to the nodes. Process context. */
void dstb_flush_go(struct dstb_io *io)
{
	struct dstb_node_set *set = io->path->set;
	u32 i;

	atomic_set(&io->left, 1);
	for (i = 0; i < set->nr_data; i++) {
		struct dstb_leg *leg = &io->legs[i];

		leg->req = &io->req;
		leg->node = set->nodes[i];
		leg->sector = 0;
		leg->state = LEG_UNUSED;
	}
	/* Start the legs only when all are filled in, because the first may end at once. */
	for (i = 0; i < set->nr_data; i++) {
		if (!dstb_node_may_cache(set->nodes[i]) ||
		    !dstb_node_is_awaited(set->nodes[i]))
			continue;
		dstb_distance_flushed(set->nodes[i]->ep);
		if (has_nothing_to_flush(set->nodes[i])) {
			io->legs[i].state = LEG_DONE;
			continue;
		}
		atomic_inc(&io->left);
		dstb_leg_start(&io->legs[i], true);
	}
	if (atomic_dec_and_test(&io->left))
		dstb_flush_done(io);
}
