// SPDX-License-Identifier: GPL-2.0
/*
 * What reads, writes and flushes share: starting legs, waiting for a commit, and ending.
 */
#include "io/io.h"
#include "lib/trace.h"
#include "node/account.h"

static void unlock_extent(struct dstb_io *io)
{
	struct dstb_extent_locks *locks = &io->path->wi->locks;

	/* The legs have ended by an atomic operation, which pairs with dstb_extent_begin_copy(). */
	if (io->req.op != REQ_OP_READ &&
	    unlikely(dstb_extent_lock_state(locks, io->extent) & DSTB_LOCK_COPYING))
		dstb_extent_mark_stale(locks, io->address, io->req.nr_sectors);
	dstb_extent_unlock_shared(locks, io->extent);
}

/* Frees a request whose bio has ended. Any context. */
void dstb_io_free(struct dstb_io *io)
{
	struct dstb_io_path *path = io->path;

	if (io->extent != DSTB_NO_EXTENT)
		unlock_extent(io);
	if (io->sums)
		dstb_page_put(io->sums);
	if (io->req.copied)
		dstb_write_copy_free(path, io->req.data);
	if (io->erases)
		up(&path->erasing);
	mempool_free(io, io->flush ? path->pools.flush : path->pools.io);
	percpu_ref_put(&path->inflight);
}

static __always_inline void end_bio(struct dstb_io *io, blk_status_t status)
{
	struct bio *bio = io->req.bio;

	dstb_io_meter(io);
	if (io->start_time)
		bio_end_io_acct(bio, io->start_time);
	trace_dstb_io_end(io->path->set->client.name, (__force u32)io->req.op,
			  bio->bi_iter.bi_sector, io->req.nr_sectors, blk_status_to_errno(status));
	/* Keep the error that an earlier fragment of a split bio has left through bio_chain(). */
	if (unlikely(status))
		bio->bi_status = status;
	bio_endio(bio);
}

/* Ends the bio of a request, but does not free the request. Any context. */
void dstb_io_end_bio(struct dstb_io *io, blk_status_t status)
{
	end_bio(io, status);
}

/* Ends the bio of a request, and frees the request. Any context. */
void dstb_io_finish(struct dstb_io *io, blk_status_t status)
{
	if (unlikely(status == BLK_STS_AGAIN) && dstb_io_fragment_may_wait(io->path, io->req.bio)) {
		dstb_io_again(io);
		return;
	}
	end_bio(io, status);
	dstb_io_free(io);
}

/**
 * dstb_io_resubmit() - start a bio again from its beginning, or fail it after a forced stop
 * @path:	the I/O path of the volume, which the submitter keeps open
 * @bio:	a bio that no request uses any more
 *
 * Context: any.
 */
void dstb_io_resubmit(struct dstb_io_path *path, struct bio *bio)
{
	unsigned long flags;
	bool dead;

	spin_lock_irqsave(&path->lock, flags);
	dead = path->entry == DSTB_ENTRY_ENDED || path->set->client.dead;
	if (!dead) {
		bio_list_add(&path->held, bio);
		WRITE_ONCE(path->nr_held, path->nr_held + 1);
		dstb_io_kick_held(path);
	}
	spin_unlock_irqrestore(&path->lock, flags);
	if (dead)
		bio_io_error(bio);
}

/*
 * Frees a request that has reached too few copies. Its bio starts again, and so waits for them. The
 * request itself must not wait: it would keep the resync from its region. Any context.
 */
void dstb_io_again(struct dstb_io *io)
{
	if (io->start_time)
		bio_end_io_acct(io->req.bio, io->start_time);
	dstb_io_resubmit(io->path, io->req.bio);
	dstb_io_free(io);
}

static void resume_waiter(struct dstb_range_lock_entry *waiter)
{
	struct dstb_io *io = container_of(waiter, struct dstb_io, range_lock);

	dstb_io_later(io, io->later);
}

/*
 * Locks the sectors of a request to copies; with checksums, their blocks. Returns false if it must
 * wait: @resume is then called as by dstb_io_later(). Any context.
 */
bool dstb_io_lock_range(struct dstb_io *io, void (*resume)(struct dstb_io *io))
{
	u32 unit = io->sums ? DST_DISK_SUM_BLOCK : 1;
	u64 first = round_down(io->address, unit);

	io->later = resume;
	if (!io->range_locked &&
	    !dstb_range_lock_begin(&io->path->range_lock, &io->range_lock, first,
				   round_up(io->address + io->req.nr_sectors, unit) - first))
		return false;
	io->range_locked = true;
	return true;
}

/* Lets overlapping requests go on, if the request has locked its range. Any context. */
void dstb_io_unlock_range(struct dstb_io *io)
{
	if (io->range_locked)
		dstb_range_lock_end(&io->path->range_lock, &io->range_lock, resume_waiter);
}

static void later_work_fn(struct work_struct *work)
{
	struct dstb_io *io = container_of(work, struct dstb_io, work);
	struct dstb_io_path *path = io->path;

	/* The submitter has left, so it is too late for BLK_STS_AGAIN. */
	io->req.opf &= ~REQ_NOWAIT;
	/* The request may end while this worker still uses a queue of the volume. */
	percpu_ref_get(&path->inflight);
	io->later(io);
	percpu_ref_put(&path->inflight);
}

/*
 * Calls @fn from a worker. Any context. @fn must not wait for memory or a mempool, because this
 * workqueue ends the requests that would free it.
 */
void dstb_io_later(struct dstb_io *io, void (*fn)(struct dstb_io *io))
{
	io->later = fn;
	INIT_WORK(&io->work, later_work_fn);
	queue_work(io->path->wq, &io->work);
}

/*
 * Sends a leg, which the caller has counted in io->left. With @may_wait, the leg waits for a lost
 * node. Process context; may sleep as dstb_endpoint_ops.start() does.
 */
void dstb_leg_start(struct dstb_leg *leg, bool may_wait)
{
	struct dstb_node *node = leg->node;

	leg->state = LEG_STARTED;
	leg->may_wait = may_wait;
	leg->through = unlikely(atomic_read(&node->ep->timing.distance.left) > 0) &&
		       dstb_distance_writes_through(node->ep, leg);
	if (dstb_leg_is_choice(leg))
		dstb_endpoint_read_begins(leg->node->ep, leg);
	else
		leg->started_ns = dstb_meter_start();
	dstb_node_leg_begins(leg);
	if (dstb_fault_hold(&node->set->faults, node->index))
		dstb_node_pend(leg);
	else if (likely(dstb_node_is_ready(node)))
		dstb_node_start(leg);
	else
		dstb_node_pend(leg);
}

/* Returns true if the node has valid data in the region of the request. Any context. */
bool dstb_leg_readable(const struct dstb_leg *leg)
{
	return dstb_node_has_region(leg->node, leg->req->region);
}

static const char *op_name(enum req_op op)
{
	switch (op) {
	case REQ_OP_READ:
		return "a read";
	case REQ_OP_WRITE:
		return "a write";
	case REQ_OP_FLUSH:
		return "a flush";
	default:
		return "writing zeroes";
	}
}

/* Asks for a repair of a failed read from another copy. Returns true if one follows. */
static bool may_repair(const struct dstb_leg *leg)
{
	const struct dstb_io *io = dstb_leg_io(leg);

	/* A read in parts has asked for the whole already. */
	return io->req.op == REQ_OP_READ && io->req.nr_legs > 1 &&
	       (io->whole.bi_size || io->path->repair(leg->node, io->address, io->req.nr_sectors));
}

/*
 * Returns true for a write to a part of a thin chunk. It may fail because the disk can't read the
 * rest. A resync writes whole chunks, and so repairs that: dstb_node_chunk().
 */
static bool is_partial_thin_write(const struct dstb_leg *leg)
{
	u32 chunk = dstb_node_chunk(leg->node);

	return op_is_write(leg->req->op) &&
	       dstb_endpoint_provisioning(leg->node->ep) == DST_PROVISIONING_THIN &&
	       (leg->sector | leg->req->nr_sectors) & (chunk - 1);
}

/*
 * Handles a disk error: starts a repair, or fails the node. Returns true if the node is out of
 * service now. Any context.
 */
bool dstb_leg_failed(struct dstb_leg *leg, blk_status_t status)
{
	const struct dstb_request *req = leg->req;
	u32 extent = dstb_leg_io(leg)->extent;
	char reason[128];

	/* A failed read changes nothing, so its node stays unless another copy is in service. */
	if (may_repair(leg) ||
	    (req->op == REQ_OP_READ && !dstb_node_is_spare(leg->node, DSTB_OTHERS_READY)))
		return false;
	if (status == BLK_STS_NOSPC)
		return dstb_node_filled(leg->node, extent, req->op != REQ_OP_FLUSH);
	scnprintf(reason, sizeof(reason), "%s at sector %llu failed (%s)", op_name(req->op),
		  leg->sector, dstb_strerror(blk_status_to_errno(status)));
	if (is_partial_thin_write(leg))
		return dstb_node_refused(leg->node, extent, reason);
	return dstb_node_failed(leg->node, extent, reason);
}

static bool is_due(const struct dstb_leg *leg, struct dstb_cond cond)
{
	return leg->state == LEG_UNUSED && dstb_cond_holds_writes(cond) &&
	       !READ_ONCE(leg->node->set->client.dead);
}

/* Returns true if a write or flush must still be sent to a node, or wait for it. Any context. */
bool dstb_leg_is_due(const struct dstb_leg *leg)
{
	return is_due(leg, dstb_node_cond(leg->node));
}

/*
 * Reports the nodes without which a write or flush is about to be acknowledged. Returns false if
 * one of them has just returned in sync. Any context.
 */
bool dstb_io_skip_nodes(struct dstb_io *io)
{
	u32 nr = io->flush ? io->path->set->nr_data : io->req.nr_legs, i;

	for (i = 0; i < nr; i++) {
		struct dstb_node *node = io->legs[i].node;

		if (likely(io->legs[i].state == LEG_DONE) ||
		    (io->flush && !dstb_endpoint_is_unflushed(node->ep)))
			continue;
		if (!dstb_node_skip(node))
			return false;
	}
	return true;
}

/*
 * Returns true if a write or flush has missed a node that the record calls in sync. It must not be
 * acknowledged then (R1, R7). All its legs have ended. Any context.
 */
static bool missed_a_copy(const struct dstb_io *io)
{
	u32 nr = io->flush ? io->path->set->nr_data : io->req.nr_legs, i;

	for (i = 0; i < nr; i++) {
		const struct dstb_leg *leg = &io->legs[i];
		struct dstb_cond cond = dstb_node_cond(leg->node);

		if (io->flush && leg->state == LEG_UNUSED && !dstb_node_may_cache(leg->node))
			continue;
		/* The node has just returned. dstb_io_skip_nodes() notices that. */
		if (is_due(leg, cond))
			continue;
		/* A node that is not in sync any more may have lost its cache. */
		if (READ_ONCE(leg->state) == LEG_DONE && dstb_cond_is(cond, DSTB_COND_IN_SYNC))
			continue;
		/* A node in sync serves reads, even if that is not recorded yet. */
		if (dstb_cond_is_any(cond, DSTB_MARK_RECORDED | DSTB_COND_IN_SYNC))
			return true;
	}
	return false;
}

/*
 * Returns true if a commit can record the nodes that missed the request. That is impossible for the
 * last copy, which stays in sync after a failure.
 */
static bool recordable(const struct dstb_io *io)
{
	u32 nr = io->flush ? io->path->set->nr_data : io->req.nr_legs, i;

	for (i = 0; i < nr; i++) {
		const struct dstb_leg *leg = &io->legs[i];
		struct dstb_cond cond = dstb_node_cond(leg->node);

		if (io->flush && leg->state == LEG_UNUSED && !dstb_node_may_cache(leg->node))
			continue;
		if (READ_ONCE(leg->state) != LEG_DONE && dstb_cond_is(cond, DSTB_COND_IN_SYNC) &&
		    !is_due(leg, cond))
			return false;
	}
	return true;
}

/* Returns true if the request can be acknowledged only after a commit. Any context. */
static bool needs_commit(const struct dstb_io *io)
{
	return missed_a_copy(io) ||
	       (!io->flush &&
		dstb_lost_written(&io->path->wi->damage->lost, io->address, io->req.nr_sectors));
}

/*
 * Parks a request until a commit records the nodes that missed it, or that its sectors are no
 * longer lost. All its legs have ended. Any context. Returns true if it is parked;
 * dstb_io_release_parked() then goes on with it. Sets @status to an error if no such commit can
 * come.
 */
bool dstb_io_park(struct dstb_io *io, blk_status_t *status)
{
	struct dstb_io_path *path = io->path;
	unsigned long flags;
	bool wait;

	if (likely(!needs_commit(io)))
		return false;
	spin_lock_irqsave(&path->lock, flags);
	/* Check again: a commit is published before dstb_io_release_parked() takes the lock. */
	wait = needs_commit(io);
	if (wait && (!recordable(io) || path->set->client.dead || path->park_fails)) {
		*status = BLK_STS_IOERR;
		wait = false;
	}
	if (wait)
		list_add_tail(&io->range_lock.wait, &path->parked);
	/*
	 * Without a quorum, the commit is retried at its own pace. Kick under the lock: after the
	 * unlock, the request may end and the volume be freed.
	 */
	if (wait && READ_ONCE(path->quorum))
		dstb_nodes_kick_commit(path->set);
	spin_unlock_irqrestore(&path->lock, flags);
	return wait;
}
