// SPDX-License-Identifier: GPL-2.0
/*
 * The way of a request to a parity worker, and its end. It takes these in order: its extent lock;
 * for a write, its region; a parity worker; the lock of its rows. So a parity worker waits for no
 * other request, and a resync that has locked a region finds only whole rows.
 *
 * The functions run in any context, unless they say otherwise.
 */
#include <linux/delay.h>

#include "parity/parity.h"

#define MAX_ADMITTED	512	/* writes. The bitmap must keep slots for the journal */
#define MAX_RANGES	32	/* in a batch */
#define MIN_RANGES	8	/* a batch of writes may always have so many */
#define GATHER_US	20

static struct dstb_io *first_of(struct list_head *requests)
{
	return list_first_entry_or_null(requests, struct dstb_io, range_lock.wait);
}

/* Returns how many rows a request touches. @address gets that of the first one. */
u32 dstb_request_rows(const struct dstb_io *io, u64 *address)
{
	const struct bio *bio = io->req.bio;
	u64 run, last = dstb_address_of(&io->path->set->map.geo, bio_end_sector(bio) - 1, &run);
	u32 unit = bio_sectors(bio) > DST_DISK_CHUNK ? DST_DISK_CHUNK : DST_DISK_ROW;

	*address = round_down(io->address, unit);
	return (round_up(last + 1, unit) - *address) / DST_DISK_ROW;
}

/* Returns a number that changes when a request that has to wait may be able to go on. */
u32 dstb_parity_event_count(const struct dstb_parity *parity)
{
	const struct dstb_io_path *path = parity->path;

	return READ_ONCE(path->wi->locks.unlocks) + atomic_read(&path->set->joins) +
	       READ_ONCE(parity->journal.phase) + (dstb_journal_is_stalled(parity) << 16);
}

/* Only one parity worker starts at a time, so that it gets all requests that come meanwhile. */
static void start_worker(struct dstb_parity *parity, struct dstb_parity_worker_queue *queue)
{
	struct dstb_parity_worker *worker =
		list_first_entry_or_null(&queue->idle, struct dstb_parity_worker, list);

	lockdep_assert_held(&parity->lock);
	if (!worker || queue->starting || list_empty(&queue->requests))
		return;
	queue->starting = true;
	list_del_init(&worker->list);
	queue_work(parity->wq, &worker->work);
}

static void enqueue(struct dstb_io *io)
{
	struct dstb_parity *parity = io->path->parity;
	int rw = op_is_write(io->req.op), err;
	u32 events = dstb_parity_event_count(parity);
	unsigned long flags;

	/* Under the lock: pairs with dstb_parity_workers_refuse_writes(). */
	spin_lock_irqsave(&parity->lock, flags);
	err = dstb_journal_refusal(parity, rw);
	if (!err) {
		list_add_tail(&io->range_lock.wait, &parity->queues[rw].requests);
		start_worker(parity, &parity->queues[rw]);
	}
	spin_unlock_irqrestore(&parity->lock, flags);
	if (err)
		dstb_parity_workers_end(io, err, events);
}

/* Returns as dstb_journal_refusal(). It also knows if the extent of a write has too few shards. */
static int write_refusal(const struct dstb_io *io)
{
	struct dstb_holders h;
	int err = -EAGAIN;
	u32 there = 0, i;

	dstb_holders_find(&h, io->path->wi, io->address);
	for (i = 0; i < h.entry.nr; i++) {
		if (dstb_cond_is(h.conds[i], DSTB_COND_FAILS_FAST))
			err = -ENOLINK;
		else if (!dstb_cond_is(h.conds[i], DSTB_COND_NEEDED))
			there |= dstb_cond_has_region(h.conds[i], h.nodes[i], h.region) << i;
	}
	if (!dstb_extent_copies(&io->path->set->map.geo, &h.entry, there))
		return err;
	return dstb_journal_refusal(io->path->parity, WRITE);
}

static void enter_region(struct dstb_io *io)
{
	u32 events = dstb_parity_event_count(io->path->parity);
	int err = io->intent.region ? 0 : write_refusal(io);

	/* To a rescue, each bit means a write. So a write that can't begin sets no bit. */
	if (err) {
		dstb_parity_workers_end(io, err, events);
		return;
	}
	switch (dstb_write_intent_begin(io->path->wi, &io->intent, io->address, false)) {
	case DSTB_INTENT_GO:
		enqueue(io);
		break;
	case DSTB_INTENT_WAITS:
		break; /* dstb_parity_workers_resume() goes on */
	default:
		dstb_parity_workers_end(io,
					blk_status_to_errno(dstb_nodes_write_error(io->path->set)),
					0);
	}
}

/* The resume() of the bitmap of a volume with parity. */
void dstb_parity_workers_resume(struct dstb_intent *intent)
{
	if (intent->sleeper)
		complete(intent->sleeper);
	else
		dstb_io_later(container_of(intent, struct dstb_io, intent), enter_region);
}

/* Gives a request to the parity workers. It holds its extent lock. */
void dstb_parity_workers_request(struct dstb_io *io)
{
	struct dstb_parity *parity = io->path->parity;

	atomic_inc(&io->path->nr_queued);
	/* Its submitter does not wait from here on. */
	io->req.bio->bi_opf &= ~REQ_NOWAIT;
	if (!op_is_write(io->req.op)) {
		enqueue(io);
		return;
	}
	io->intent = (struct dstb_intent) {};
	scoped_guard(spinlock_irqsave, &parity->lock) {
		if (parity->admitted == MAX_ADMITTED) {
			list_add_tail(&io->range_lock.wait, &parity->waiting);
			return;
		}
		parity->admitted++;
	}
	enter_region(io);
}

static void resume_waiter(struct dstb_range_lock_entry *waiter)
{
	enqueue(container_of(waiter, struct dstb_io, range_lock));
}

static void unlock_rows(struct dstb_io *io)
{
	if (io->range_locked)
		dstb_range_lock_end(&io->path->range_lock, &io->range_lock, resume_waiter);
	io->range_locked = false;
}

/* Puts a request of a batch back into the queue. */
void dstb_parity_workers_again(struct dstb_io *io)
{
	unlock_rows(io);
	enqueue(io);
}

static void leave_region(struct dstb_io *io)
{
	struct dstb_parity *parity = io->path->parity;
	struct dstb_io *next;

	if (io->intent.region)
		dstb_write_intent_end(io->path->wi, &io->intent);
	guard(spinlock_irqsave)(&parity->lock);
	next = first_of(&parity->waiting);
	if (!next) {
		parity->admitted--;
		return;
	}
	list_del(&next->range_lock.wait);
	dstb_io_later(next, enter_region);
}

/**
 * dstb_parity_workers_end() - end a request that was given to the parity workers
 * @io:		the request, in no list
 * @err:	0; -EAGAIN to hold its bio, which then keeps nothing; or an error
 * @events:	for -EAGAIN: dstb_parity_event_count() before the reason was found
 */
void dstb_parity_workers_end(struct dstb_io *io, int err, u32 events)
{
	struct dstb_io_path *path = io->path;

	atomic_dec(&path->nr_queued);
	unlock_rows(io);
	if (op_is_write(io->req.op))
		leave_region(io);
	/* A move knows of the rows already. dstb_io_free() would mark other addresses. */
	dstb_extent_unlock_shared(&path->wi->locks, io->extent);
	io->extent = DSTB_NO_EXTENT;
	if (err != -EAGAIN) {
		dstb_io_finish(io, errno_to_blk_status(err == -ENOLINK ? -EIO : err));
		return;
	}
	percpu_ref_get(&path->inflight);
	dstb_io_hold_request(io);
	if (events != dstb_parity_event_count(path->parity))
		dstb_io_kick_held(path);
	percpu_ref_put(&path->inflight);
}

/* Ends the queued writes after a transaction has stalled: there may be no worker left for them. */
void dstb_parity_workers_refuse_writes(struct dstb_parity *parity)
{
	struct dstb_io *io, *next;
	LIST_HEAD(requests);

	scoped_guard(spinlock_irqsave, &parity->lock)
		list_splice_init(&parity->queues[WRITE].requests, &requests);
	list_for_each_entry_safe(io, next, &requests, range_lock.wait)
		enqueue(io);
}

/**
 * dstb_parity_workers_take() - make a batch
 * @worker:	has just started. Gets the rows of the batch, locked
 * @batch:	gets the requests; perhaps none. Those for the same rows share them
 *
 * Writes come in bursts. If each parity worker took the first write that it sees, the rest would
 * wait for a whole transaction. So a parity worker lets the burst arrive, and then takes about a
 * quarter of it.
 *
 * Context: process, may sleep.
 */
void dstb_parity_workers_take(struct dstb_parity_worker *worker, struct list_head *batch)
{
	struct dstb_parity *parity = worker->parity;
	struct dstb_parity_worker_queue *queue = &parity->queues[worker->rw];
	struct dstb_rows *s = &worker->data;
	u32 ranges = MAX_RANGES, nr;
	struct dstb_io *io;
	u64 address;

	s->nr = 0;
	/* A stale count only changes the size of one batch. */
	if (worker->rw == WRITE && data_race(parity->admitted) > 1)
		usleep_range(GATHER_US, GATHER_US + 1);
	guard(spinlock_irqsave)(&parity->lock);
	if (worker->rw == WRITE)
		ranges = clamp_t(u32, parity->admitted / 4, MIN_RANGES, MAX_RANGES);
	while ((io = first_of(&queue->requests))) {
		nr = dstb_request_rows(io, &address);
		if (dstb_rows_find(s, address, nr)) {
			list_move_tail(&io->range_lock.wait, batch);
			continue;
		}
		if (s->nr + nr > dstb_rows_room(s->word.geo) || !ranges--)
			break;
		list_del(&io->range_lock.wait);
		if (!dstb_range_lock_begin(&parity->path->range_lock, &io->range_lock, address,
					   nr * DST_DISK_ROW))
			continue; /* resume_waiter() goes on */
		io->range_locked = true;
		list_add_tail(&io->range_lock.wait, batch);
		dstb_rows_add(s, address, nr, 0);
	}
	queue->starting = false;
	start_worker(parity, queue);
}

/* Returns a parity worker of writes for the replay, or NULL if all have stalled. */
struct dstb_parity_worker *dstb_parity_worker_get(struct dstb_parity *parity)
{
	struct dstb_parity_worker *worker;

	guard(spinlock_irqsave)(&parity->lock);
	worker = list_first_entry_or_null(&parity->queues[WRITE].idle, struct dstb_parity_worker,
					  list);
	if (worker)
		list_del_init(&worker->list);
	return worker;
}

/* Lets a parity worker take the next batch. */
void dstb_parity_worker_put(struct dstb_parity_worker *worker)
{
	struct dstb_parity *parity = worker->parity;

	guard(spinlock_irqsave)(&parity->lock);
	list_add(&worker->list, &parity->queues[worker->rw].idle);
	start_worker(parity, &parity->queues[worker->rw]);
}
