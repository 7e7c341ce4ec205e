// SPDX-License-Identifier: GPL-2.0
/*
 * The block layer can't cancel a bio. So each leg of a mirror on a local disk has a bio that can
 * outlive it. If the disk hangs, that bio times out: its leg goes on without it. Its pages must
 * stay valid:
 *
 * - A write has its own list of pages, and takes references on them. Their owner may fill them with
 *   other data before the disk reads them. So a copy of the true data is written afterwards.
 * - The module's own reads, writes that no resync would correct, and writes from pages without a
 *   reference count use bounce pages. So do the attempts of io/hedge.c, and all reads until the
 *   partition table has been read.
 * - A read of an application keeps waiting, because the disk may still fill its pages. But it
 *   leaves the volume, and is submitted again when the disk has ended it.
 * - A dead volume can't record that the disk is outdated. So a write of an application keeps
 *   waiting too, and its pages stay as they are. Its request ends, so that the volume can stop.
 *
 * The disk stays open until it has ended all timed-out bios, and no node may use it before (R6).
 */
#include <linux/llist.h>
#include <linux/module.h>
#include <linux/net.h>
#include <linux/slab.h>

#include "endpoint/hung_disk.h"
#include "lib/device.h"
#include "lib/thin.h"
#include "lib/work.h"

/* Bios with up to POOL_VECS vectors are reused. A disk keeps up to POOL_SIZE for each CPU. */
#define POOL_VECS	32
#define POOL_SIZE	128
#define GFP_OPTIONAL	(GFP_NOWAIT | __GFP_NOMEMALLOC | __GFP_NOWARN)

/* The bios that one CPU has made for a disk. */
struct cpu_bios {
	struct llist_head idle;
	spinlock_t idle_lock;		/* serializes taking from idle */
	spinlock_t lock;		/* protects all, nr_pooled, and timeouts; irq-safe */
	struct list_head all;
	u32 nr_pooled;
} ____cacheline_aligned_in_smp;

/* The bios of one open disk. */
struct dstb_tracker {
	spinlock_t lock;		/* protects queued; irq-safe */
	struct bio_list queued;		/* for submit_work */
	struct work_struct submit_work;
	struct dstb_thin thin;
	struct dstb_workers *workers;	/* of the volume that has opened it */
	const struct dstb_tracker_ops *ops;
	dstb_tracker_end_fn *end;
	refcount_t refs;		/* one until it is closed, one for each timed-out bio */
	struct block_device *bdev;	/* open until release() */
	dev_t dev;
	struct list_head closed;	/* in closed_disks */
	struct work_struct release_work;
	void (*release)(void *arg);	/* closes the disk */
	void *arg;
	struct cpu_bios per_cpu_bios[];	/* one for each possible CPU */
};

struct tracked {
	struct list_head list;
	struct llist_node idle;
	struct cpu_bios *cpu_bios;
	struct dstb_leg *leg;	/* NULL if idle or timed out; xchg() decides who ends it */
	struct bio *retry;	/* the read of an application, once timed out */
	struct bio *held_write;	/* the write of an application that must not end before this one */
	struct tracked *redo;	/* follows a timed-out write, with a copy of its data */
	unsigned long sent;	/* jiffies */
	u32 queued;		/* for submit_work; xchg() decides whether the disk gets it */
	u32 nr_vecs;
	bool bounced;		/* the pages are bounce pages */
	bool pooled;
	struct bio bio;
	struct bio_vec vecs[];
};

static LIST_HEAD(closed_disks);
static DEFINE_MUTEX(closed_lock);

enum page_action { CHECK, GET, PUT };

/* Returns false if a page has no reference count, as those of the slab allocator. */
static bool walk_pages(const struct tracked *io, enum page_action action)
{
	const struct bio_vec *vec;
	unsigned long i;

	for (vec = io->vecs; vec < io->vecs + io->nr_vecs; vec++) {
		for (i = PFN_DOWN(vec->bv_offset); i < PFN_UP(vec->bv_offset + vec->bv_len); i++) {
			if (action == GET)
				get_page(vec->bv_page + i);
			else if (action == PUT)
				put_page(vec->bv_page + i);
			else if (!sendpage_ok(vec->bv_page + i))
				return false;
		}
	}
	return true;
}

/* Copies between the bounce pages and the request, in the direction of its operation. */
static noinline void copy_bounced(struct tracked *io, const struct dstb_request *req)
{
	bio_init(&io->bio, NULL, io->vecs, io->nr_vecs, req->op);
	io->bio.bi_iter.bi_size = req->data->bi_iter.bi_size;
	if (req->op == REQ_OP_READ)
		bio_copy_data(req->data, &io->bio);
	else
		bio_copy_data(&io->bio, req->data);
}

static noinline struct tracked *new_io(struct cpu_bios *cpu_bios, u32 nr_vecs)
{
	struct tracked *io;

	io = kzalloc(struct_size(io, vecs, max_t(u32, nr_vecs, POOL_VECS)), GFP_OPTIONAL);
	if (!io)
		return NULL;
	io->cpu_bios = cpu_bios;
	spin_lock_irq(&cpu_bios->lock);
	list_add(&io->list, &cpu_bios->all);
	io->pooled = nr_vecs <= POOL_VECS && cpu_bios->nr_pooled < POOL_SIZE;
	cpu_bios->nr_pooled += io->pooled;
	spin_unlock_irq(&cpu_bios->lock);
	return io;
}

static __always_inline struct tracked *get_io(struct dstb_tracker *tracker, u32 nr_vecs)
{
	struct cpu_bios *cpu_bios = &tracker->per_cpu_bios[raw_smp_processor_id()];
	struct llist_node *idle = NULL;

	if (likely(nr_vecs <= POOL_VECS)) {
		spin_lock(&cpu_bios->idle_lock);
		idle = llist_del_first(&cpu_bios->idle);
		spin_unlock(&cpu_bios->idle_lock);
	}
	return likely(idle) ? llist_entry(idle, struct tracked, idle) : new_io(cpu_bios, nr_vecs);
}

static __always_inline void put_io(struct tracked *io)
{
	unsigned long flags;

	if (unlikely(io->bounced)) {
		walk_pages(io, PUT);
		io->bounced = false;
	}
	if (likely(io->pooled)) {
		llist_add(&io->idle, &io->cpu_bios->idle);
		return;
	}
	spin_lock_irqsave(&io->cpu_bios->lock, flags);
	list_del(&io->list);
	spin_unlock_irqrestore(&io->cpu_bios->lock, flags);
	kfree(io);
}

static void queue_io(struct dstb_tracker *tracker, struct tracked *io)
{
	guard(spinlock_irqsave)(&tracker->lock);
	WRITE_ONCE(io->queued, true);
	bio_list_add(&tracker->queued, &io->bio);
	queue_work(tracker->workers->io, &tracker->submit_work);
}

/* Ends a timed-out bio. Returns its leg instead, if time_out_one() has put that back. */
static noinline struct dstb_leg *end_timed_out(struct dstb_tracker *tracker, struct tracked *io)
{
	struct dstb_leg *leg;
	unsigned long flags;

	spin_lock_irqsave(&io->cpu_bios->lock, flags);
	leg = xchg(&io->leg, NULL);
	spin_unlock_irqrestore(&io->cpu_bios->lock, flags);
	if (leg)
		return leg;
	if (io->retry)
		tracker->ops->resubmit(io->retry);
	if (io->held_write)
		bio_endio(no_free_ptr(io->held_write));
	if (io->bio.bi_status && op_is_write(bio_op(&io->bio)))
		dstb_disk_note_loss(tracker->bdev);
	if (io->redo) {
		refcount_inc(&tracker->refs);
		queue_io(tracker, no_free_ptr(io->redo));
	}
	if (!io->bounced)
		walk_pages(io, PUT);
	put_io(io);
	if (refcount_dec_and_test(&tracker->refs))
		queue_work(dstb_wq, &tracker->release_work);
	return NULL;
}

static void tracked_end_io(struct bio *bio)
{
	struct tracked *io = container_of(bio, struct tracked, bio);
	struct dstb_tracker *tracker = bio->bi_private;
	blk_status_t status = bio->bi_status;
	bool full = status == BLK_STS_AGAIN && op_is_write(bio_op(bio)) && bio->bi_opf & REQ_NOWAIT;
	enum req_op op = bio_op(bio);
	struct dstb_leg *leg;

	bio_uninit(bio);
	leg = xchg(&io->leg, NULL) ?: end_timed_out(tracker, io);
	if (unlikely(!leg))
		return;
	if (unlikely(io->bounced) && leg->req->op == REQ_OP_READ && !status)
		copy_bounced(io, leg->req);
	put_io(io);
	if (unlikely(full))
		tracker->ops->requeue(leg);
	else
		tracker->end(leg, op, status);
}

/* Gives @io bounce pages, with the data of a write. Returns false, and no pages, without memory. */
static bool add_bounce_pages(struct tracked *io, const struct dstb_request *req)
{
	u32 left = req->data->bi_iter.bi_size;
	struct page *page;

	for (io->nr_vecs = 0; left; left -= io->vecs[io->nr_vecs++].bv_len) {
		page = alloc_page(GFP_OPTIONAL);
		if (!page) {
			walk_pages(io, PUT);
			return false;
		}
		bvec_set_page(&io->vecs[io->nr_vecs], page, min_t(u32, left, PAGE_SIZE), 0);
	}
	io->bounced = true;
	if (req->op == REQ_OP_WRITE)
		copy_bounced(io, req);
	return true;
}

static noinline struct bio *bounce(struct dstb_tracker *tracker, const struct dstb_request *req)
{
	struct tracked *io = get_io(tracker, PFN_UP(req->data->bi_iter.bi_size));

	if (!io)
		return NULL;
	if (add_bounce_pages(io, req))
		return &io->bio;
	put_io(io);
	return NULL;
}

/*
 * Returns a bio to initialize for dstb_tracker_submit(), or NULL if memory is short. With @own, a
 * read counts as the module's own.
 */
struct bio *dstb_tracker_alloc(struct dstb_tracker *tracker, const struct dstb_request *req,
			       bool own)
{
	const struct bio *data = req->data;
	const struct bio_vec *vecs = NULL;
	struct tracked *io;
	u32 nr = 0, bytes;

	if (unlikely(req->internal) && data && (req->op == REQ_OP_READ || req->opf & REQ_FUA))
		return bounce(tracker, req);
	if (unlikely(own || req->scratch) && req->op == REQ_OP_READ)
		return bounce(tracker, req);
	if (req->op == REQ_OP_WRITE) {
		vecs = data->bi_io_vec + data->bi_iter.bi_idx;
		bytes = mp_bvec_iter_len(data->bi_io_vec, data->bi_iter);
		for (nr = 1; bytes < data->bi_iter.bi_size; nr++)
			bytes += vecs[nr].bv_len;
	}
	io = get_io(tracker, nr);
	if (unlikely(!io))
		return NULL;
	io->nr_vecs = nr;
	while (nr--) {
		io->vecs[nr] = vecs[nr];
		if (unlikely(!sendpage_ok(vecs[nr].bv_page))) {
			put_io(io);
			return bounce(tracker, req);
		}
	}
	return &io->bio;
}

static void submit_work_fn(struct work_struct *work)
{
	struct dstb_tracker *tracker = container_of(work, struct dstb_tracker, submit_work);
	struct bio_list bios = BIO_EMPTY_LIST;
	struct blk_plug plug;
	struct bio *bio;

	spin_lock_irq(&tracker->lock);
	swap(bios, tracker->queued);
	spin_unlock_irq(&tracker->lock);
	blk_start_plug(&plug);
	while ((bio = bio_list_pop(&bios))) {
		if (unlikely(!bio->bi_bdev)) /* from add_redo(), which holds a spinlock */
			bio_set_dev(bio, tracker->bdev);
		if (likely(xchg(&container_of(bio, struct tracked, bio)->queued, false)))
			submit_bio_noacct(bio);
		else
			bio_endio(bio);
	}
	blk_finish_plug(&plug);
}

/*
 * Only submit_work may wait for the full queue of a disk that hangs. Another worker would stall the
 * volume, and the submitter of a write would hold back its legs for other disks. So a write needs
 * REQ_NOWAIT, and starts again in a worker if it would have to wait. The writeback throttle ignores
 * that flag, and md takes it for a disk error. So throttled writes, and writes to any disk without
 * blk-mq, always go to submit_work. Hedged reads go there too, because their reader must not wait
 * for this disk.
 */
static bool may_submit_here(struct bio *bio, bool scratch)
{
	const blk_opf_t unthrottled = REQ_SYNC | REQ_IDLE;
	struct gendisk *disk = bio->bi_bdev->bd_disk;

	/* A volume has no such queue. */
	if (disk->fops->owner == THIS_MODULE)
		return true;
	if (!current->bio_list || !op_is_write(bio_op(bio)))
		return current->bio_list && !scratch;
	if ((bio->bi_opf & unthrottled) != unthrottled || !queue_is_mq(disk->queue))
		return false;
	bio->bi_opf |= REQ_NOWAIT;
	return true;
}

static __always_inline void track(struct dstb_tracker *tracker, struct bio *bio,
				  struct dstb_leg *leg)
{
	struct tracked *io = container_of(bio, struct tracked, bio);

	if (io->nr_vecs) {
		bio->bi_io_vec = io->vecs;
		bio->bi_iter.bi_idx = 0;
	}
	if (unlikely(io->bounced))
		bio->bi_iter = (struct bvec_iter) {
			.bi_sector = bio->bi_iter.bi_sector, .bi_size = bio->bi_iter.bi_size,
		};
	bio->bi_private = tracker;
	bio->bi_end_io = tracked_end_io;
	WRITE_ONCE(io->sent, jiffies);
	smp_store_release(&io->leg, leg); /* after the vectors: pairs with time_out_one() */
}

/* Sends @bio to the disk. @leg ends with it, unless it times out. May sleep as submit_bio(). */
void dstb_tracker_submit(struct dstb_tracker *tracker, struct bio *bio, struct dstb_leg *leg)
{
	track(tracker, bio, leg);
	if (likely(may_submit_here(bio, leg->req->scratch)))
		submit_bio_noacct(bio);
	else
		queue_io(tracker, container_of(bio, struct tracked, bio));
}

/* Like dstb_tracker_submit(), for a thin disk. A bio that is @absorbed by holes ends at once. */
void dstb_tracker_submit_thin(struct dstb_tracker *tracker, struct bio *bio, struct dstb_leg *leg,
			      bool absorbed)
{
	track(tracker, bio, leg);
	if (absorbed)
		bio_endio(bio);
	else
		dstb_thin_submit(&tracker->thin, bio);
}

/* Adds the bios that are in flight, and not timed out, to @oldest. Process context. */
void dstb_tracker_oldest(struct dstb_tracker *tracker, struct dstb_oldest *oldest)
{
	const struct tracked *io;
	struct cpu_bios *cpu_bios;

	for (cpu_bios = tracker->per_cpu_bios; cpu_bios < tracker->per_cpu_bios + nr_cpu_ids;
	     cpu_bios++) {
		spin_lock_irq(&cpu_bios->lock);
		list_for_each_entry(io, &cpu_bios->all, list) {
			if (smp_load_acquire(&io->leg)) /* pairs with dstb_tracker_submit() */
				dstb_oldest_add(oldest, READ_ONCE(io->sent));
		}
		spin_unlock_irq(&cpu_bios->lock);
	}
}

/*
 * Returns true if a leg can time out only when its disk is outdated. The pages of a write could
 * change once it has ended. A read would lose its error, and could go to this disk forever. Some
 * internal I/O is exempt: a backlog has pages of its own, and no map names the slots that a
 * cancelled move or first write has written.
 */
static bool needs_outdated(const struct tracked *io, const struct dstb_request *req)
{
	if (io->bounced || (req->internal && (req->order || req->unmapped)))
		return false;
	return req->op == REQ_OP_READ || (io->nr_vecs && (req->data == req->bio || req->copied));
}

/* Prepares the bio that repeats a timed-out write. It has no leg. Returns false without memory. */
static bool add_redo(struct dstb_tracker *tracker, struct tracked *io, const struct dstb_leg *leg)
{
	u32 nr_vecs = PFN_UP(leg->req->data->bi_iter.bi_size);
	struct tracked *redo __free(kfree) = kzalloc(struct_size(io, vecs, nr_vecs), GFP_OPTIONAL);

	if (!redo || !add_bounce_pages(redo, leg->req))
		return false;
	INIT_LIST_HEAD(&redo->list);
	redo->cpu_bios = io->cpu_bios;
	redo->bio.bi_opf |= REQ_SYNC | REQ_FUA;
	redo->bio.bi_iter.bi_sector = leg->sector;
	redo->bio.bi_private = tracker;
	redo->bio.bi_end_io = tracked_end_io;
	io->redo = no_free_ptr(redo);
	return true;
}

/* Prepares a bio to outlive its leg. Returns 0, -EBUSY if the leg must stay, or -ENOMEM. */
static int release_leg(struct dstb_tracker *tracker, struct tracked *io, const struct dstb_leg *leg,
		       bool outdated)
{
	bool lent = needs_outdated(io, leg->req);
	bool waits = lent && !outdated;

	if ((waits && (leg->req->internal || !tracker->ops->may_outlive(leg))) ||
	    !walk_pages(io, CHECK))
		return -EBUSY;
	if (waits && leg->req->op == REQ_OP_WRITE) {
		io->held_write = leg->req->bio;
		bio_inc_remaining(io->held_write);
	}
	/* A write that the disk has not got yet is dropped, and needs no copy. */
	if (lent && outdated && leg->req->op == REQ_OP_WRITE && !xchg(&io->queued, false) &&
	    !add_redo(tracker, io, leg))
		return -ENOMEM;
	if (!io->bounced)
		walk_pages(io, GET);
	refcount_inc(&tracker->refs);
	return 0;
}

/* Takes the leg from a bio, and adds it to @legs. Needs io->cpu_bios->lock. Returns an errno. */
static int time_out_one(struct dstb_tracker *tracker, struct tracked *io, bool outdated,
			struct list_head *legs)
{
	struct dstb_leg *leg = xchg(&io->leg, NULL);
	int err;

	if (!leg)
		return -ENOENT;
	err = release_leg(tracker, io, leg, outdated);
	if (err) {
		WRITE_ONCE(io->leg, leg);
		return err;
	}
	io->retry = leg->req->op == REQ_OP_READ && !io->bounced ? leg->req->bio : NULL;
	if (io->retry)
		tracker->ops->detach(leg);
	else
		list_add_tail(&leg->wait, legs);
	return 0;
}

/* Interrupts are off, so this copies only one write. Returns true if it must be called again. */
static bool time_out_some(struct dstb_tracker *tracker, struct cpu_bios *cpu_bios, bool outdated,
			  struct list_head *legs)
{
	struct tracked *io;
	int err;

	guard(spinlock_irq)(&cpu_bios->lock);
	list_for_each_entry(io, &cpu_bios->all, list) {
		err = time_out_one(tracker, io, outdated, legs);
		if (err == -ENOMEM)
			outdated = false;
		if (!err && io->redo) {
			list_rotate_to_front(&io->list, &cpu_bios->all);
			return true;
		}
	}
	return false;
}

/**
 * dstb_tracker_time_out() - take back the legs that a disk has not answered
 * @tracker:	of that disk
 * @outdated:	the disk will be resynced, so it may miss writes, or have other data for a moment
 *
 * If memory is short, some legs stay until a later call.
 *
 * Context: process, under RCU.
 */
void dstb_tracker_time_out(struct dstb_tracker *tracker, bool outdated)
{
	struct dstb_leg *leg, *next;
	struct cpu_bios *cpu_bios;
	LIST_HEAD(legs);

	for (cpu_bios = tracker->per_cpu_bios; cpu_bios < tracker->per_cpu_bios + nr_cpu_ids;
	     cpu_bios++)
		while (time_out_some(tracker, cpu_bios, outdated, &legs))
			;
	list_for_each_entry_safe(leg, next, &legs, wait)
		tracker->ops->requeue(leg);
}

/* Returns true if a disk was closed, and still has timed-out bios. May sleep. */
bool dstb_disk_hangs(dev_t dev)
{
	const struct dstb_tracker *tracker;

	guard(mutex)(&closed_lock);
	list_for_each_entry(tracker, &closed_disks, closed)
		if (tracker->dev == dev)
			return true;
	return false;
}

static void release_work_fn(struct work_struct *work)
{
	struct dstb_tracker *tracker = container_of(work, struct dstb_tracker, release_work);
	struct tracked *io, *next;
	struct cpu_bios *cpu_bios;
	LIST_HEAD(all);

	cancel_work_sync(&tracker->submit_work);
	cancel_work_sync(&tracker->thin.work);
	dstb_workers_put(tracker->workers);
	for (cpu_bios = tracker->per_cpu_bios; cpu_bios < tracker->per_cpu_bios + nr_cpu_ids;
	     cpu_bios++) {
		spin_lock_irq(&cpu_bios->lock);
		list_splice_init(&cpu_bios->all, &all);
		spin_unlock_irq(&cpu_bios->lock);
	}
	list_for_each_entry_safe(io, next, &all, list)
		kfree(io);
	tracker->release(tracker->arg);
	mutex_lock(&closed_lock);
	list_del(&tracker->closed);
	mutex_unlock(&closed_lock);
	kfree_rcu_mightsleep(tracker);
	module_put(THIS_MODULE);
}

/* Starts to track a disk. @end gets the legs that it ends. May sleep; NULL without memory. */
struct dstb_tracker *dstb_tracker_open(struct block_device *bdev, struct dstb_workers *workers,
				       const struct dstb_tracker_ops *ops, dstb_tracker_end_fn *end)
{
	struct dstb_tracker *tracker;
	struct cpu_bios *cpu_bios;

	tracker = kzalloc(struct_size(tracker, per_cpu_bios, nr_cpu_ids), GFP_KERNEL);
	if (!tracker)
		return NULL;
	__module_get(THIS_MODULE);
	for (cpu_bios = tracker->per_cpu_bios; cpu_bios < tracker->per_cpu_bios + nr_cpu_ids;
	     cpu_bios++) {
		spin_lock_init(&cpu_bios->idle_lock);
		spin_lock_init(&cpu_bios->lock);
		INIT_LIST_HEAD(&cpu_bios->all);
	}
	spin_lock_init(&tracker->lock);
	INIT_WORK(&tracker->release_work, release_work_fn);
	INIT_WORK(&tracker->submit_work, submit_work_fn);
	dstb_thin_init(&tracker->thin, workers->io);
	refcount_set(&tracker->refs, 1);
	refcount_inc(&workers->refs);
	tracker->workers = workers;
	tracker->bdev = bdev;
	tracker->dev = bdev->bd_dev;
	tracker->ops = ops;
	tracker->end = end;
	return tracker;
}

/*
 * Closes a disk without legs by calling @release: now, or when it has ended its timed-out bios.
 * @tracker may be NULL. May sleep.
 */
void dstb_tracker_close(struct dstb_tracker *tracker, void (*release)(void *arg), void *arg)
{
	if (!tracker) {
		release(arg);
		return;
	}
	tracker->release = release;
	tracker->arg = arg;
	mutex_lock(&closed_lock);
	list_add(&tracker->closed, &closed_disks);
	mutex_unlock(&closed_lock);
	if (refcount_dec_and_test(&tracker->refs))
		release_work_fn(&tracker->release_work);
}
