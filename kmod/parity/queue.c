// SPDX-License-Identifier: GPL-2.0
/*
 * The way of a request to a coder, and its end. It takes these in order: the gate of its extent;
 * for a write, its region; a coder; the lock of its stripes. So a coder waits for no other request,
 * and a resync that has locked a region finds only whole stripes.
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

/* Returns how many stripes a request touches. @address gets that of the first one. */
u32 dstb_request_stripes(const struct dstb_io *io, u64 *address)
{
	const struct bio *bio = io->req.bio;
	u64 run, last = dstb_address_of(&io->path->set->map.geo, bio_end_sector(bio) - 1, &run);
	u32 unit = bio_sectors(bio) > DST_DISK_CHUNK ? DST_DISK_CHUNK : DST_DISK_STRIPE;

	*address = round_down(io->address, unit);
	return (round_up(last + 1, unit) - *address) / DST_DISK_STRIPE;
}

/* Returns a number that changes when a request that has to wait may be able to go on. */
u32 dstb_coders_news(const struct dstb_parity *parity)
{
	const struct dstb_io_path *path = parity->path;

	return READ_ONCE(path->wi->gates.opened) + atomic_read(&path->set->joins) +
	       READ_ONCE(parity->journal.phase) + (dstb_journal_is_stalled(parity) << 16);
}

/* Only one coder starts at a time, so that it gets all requests that come meanwhile. */
static void start_coder(struct dstb_parity *parity, struct dstb_coder_queue *queue)
{
	struct dstb_coder *coder = list_first_entry_or_null(&queue->idle, struct dstb_coder, list);

	lockdep_assert_held(&parity->lock);
	if (!coder || queue->starting || list_empty(&queue->requests))
		return;
	queue->starting = true;
	list_del_init(&coder->list);
	queue_work(parity->wq, &coder->work);
}

static void enqueue(struct dstb_io *io)
{
	struct dstb_parity *parity = io->path->parity;
	int rw = op_is_write(io->req.op), err;
	u32 news = dstb_coders_news(parity);
	unsigned long flags;

	/* Under the lock: pairs with dstb_coders_refuse_writes(). */
	spin_lock_irqsave(&parity->lock, flags);
	err = dstb_journal_refusal(parity, rw);
	if (!err) {
		list_add_tail(&io->range_lock.wait, &parity->queues[rw].requests);
		start_coder(parity, &parity->queues[rw]);
	}
	spin_unlock_irqrestore(&parity->lock, flags);
	if (err)
		dstb_coders_end(io, err, news);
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
	u32 news = dstb_coders_news(io->path->parity);
	int err = io->intent.region ? 0 : write_refusal(io);

	/* A rescue takes each bit for a write. So one that can't begin sets none. */
	if (err) {
		dstb_coders_end(io, err, news);
		return;
	}
	switch (dstb_write_intent_begin(io->path->wi, &io->intent, io->address, false)) {
	case DSTB_INTENT_GO:
		enqueue(io);
		break;
	case DSTB_INTENT_WAITS:
		break; /* dstb_coders_resume() goes on */
	default:
		dstb_coders_end(io, blk_status_to_errno(dstb_nodes_write_error(io->path->set)), 0);
	}
}

/* The resume() of the bitmap of a volume with parity. */
void dstb_coders_resume(struct dstb_intent *intent)
{
	if (intent->sleeper)
		complete(intent->sleeper);
	else
		dstb_io_later(container_of(intent, struct dstb_io, intent), enter_region);
}

/* Gives a request to the coders. It has passed its gate. */
void dstb_coders_request(struct dstb_io *io)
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

static void unlock_stripes(struct dstb_io *io)
{
	if (io->range_locked)
		dstb_range_lock_end(&io->path->range_lock, &io->range_lock, resume_waiter);
	io->range_locked = false;
}

/* Puts a request of a batch back into the queue. */
void dstb_coders_again(struct dstb_io *io)
{
	unlock_stripes(io);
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
 * dstb_coders_end() - end a request that was given to the coders
 * @io:		the request, in no list
 * @err:	0; -EAGAIN to hold its bio, which then keeps nothing; or an error
 * @news:	for -EAGAIN: dstb_coders_news() before the reason was found
 */
void dstb_coders_end(struct dstb_io *io, int err, u32 news)
{
	struct dstb_io_path *path = io->path;

	atomic_dec(&path->nr_queued);
	unlock_stripes(io);
	if (op_is_write(io->req.op))
		leave_region(io);
	/* A move knows of the stripes already. dstb_io_free() would mark other addresses. */
	dstb_gate_leave(&path->wi->gates, io->extent);
	io->extent = DSTB_NO_EXTENT;
	if (err != -EAGAIN) {
		dstb_io_finish(io, errno_to_blk_status(err == -ENOLINK ? -EIO : err));
		return;
	}
	percpu_ref_get(&path->inflight);
	dstb_io_hold_request(io);
	if (news != dstb_coders_news(path->parity))
		dstb_io_kick_held(path);
	percpu_ref_put(&path->inflight);
}

/* Ends the writes in the queue after a transaction has stalled. No coder may be left for them. */
void dstb_coders_refuse_writes(struct dstb_parity *parity)
{
	struct dstb_io *io, *next;
	LIST_HEAD(requests);

	scoped_guard(spinlock_irqsave, &parity->lock)
		list_splice_init(&parity->queues[WRITE].requests, &requests);
	list_for_each_entry_safe(io, next, &requests, range_lock.wait)
		enqueue(io);
}

/**
 * dstb_coders_take() - make a batch
 * @coder:	has just started. Gets the stripes of the batch, locked
 * @batch:	gets the requests; perhaps none. Those for the same stripes share them
 *
 * Writes come in bursts. If each coder took the first write that it sees, the rest would wait for
 * a whole transaction. So a coder lets the burst arrive, and then takes about a quarter of it.
 *
 * Context: process, may sleep.
 */
void dstb_coders_take(struct dstb_coder *coder, struct list_head *batch)
{
	struct dstb_parity *parity = coder->parity;
	struct dstb_coder_queue *queue = &parity->queues[coder->rw];
	struct dstb_stripes *s = &coder->data;
	u32 ranges = MAX_RANGES, nr;
	struct dstb_io *io;
	u64 address;

	s->nr = 0;
	/* A stale count only changes the size of one batch. */
	if (coder->rw == WRITE && data_race(parity->admitted) > 1)
		usleep_range(GATHER_US, GATHER_US + 1);
	guard(spinlock_irqsave)(&parity->lock);
	if (coder->rw == WRITE)
		ranges = clamp_t(u32, parity->admitted / 4, MIN_RANGES, MAX_RANGES);
	while ((io = first_of(&queue->requests))) {
		nr = dstb_request_stripes(io, &address);
		if (dstb_stripes_find(s, address, nr)) {
			list_move_tail(&io->range_lock.wait, batch);
			continue;
		}
		if (s->nr + nr > dstb_stripes_room(s->word.geo) || !ranges--)
			break;
		list_del(&io->range_lock.wait);
		if (!dstb_range_lock_begin(&parity->path->range_lock, &io->range_lock, address,
					   nr * DST_DISK_STRIPE))
			continue; /* resume_waiter() goes on */
		io->range_locked = true;
		list_add_tail(&io->range_lock.wait, batch);
		dstb_stripes_add(s, address, nr, 0);
	}
	queue->starting = false;
	start_coder(parity, queue);
}

/* Returns a coder of writes for the replay, or NULL if all have stalled. */
struct dstb_coder *dstb_coder_get(struct dstb_parity *parity)
{
	struct dstb_coder *coder;

	guard(spinlock_irqsave)(&parity->lock);
	coder = list_first_entry_or_null(&parity->queues[WRITE].idle, struct dstb_coder, list);
	if (coder)
		list_del_init(&coder->list);
	return coder;
}

/* Lets a coder take the next batch. */
void dstb_coder_put(struct dstb_coder *coder)
{
	struct dstb_parity *parity = coder->parity;

	guard(spinlock_irqsave)(&parity->lock);
	list_add(&coder->list, &parity->queues[coder->rw].idle);
	start_coder(parity, &parity->queues[coder->rw]);
}
