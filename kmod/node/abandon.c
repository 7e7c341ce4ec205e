// SPDX-License-Identifier: GPL-2.0
/*
 * The block layer can't cancel a bio. So a write that may be abandoned has a bio and a list of
 * pages of its own, and takes references on these pages when it is abandoned. The disk stays open
 * until it has ended all such writes, and no node may use it before (R6).
 *
 * A read can't be abandoned: the disk could fill its pages after they were reused.
 */
#include <linux/blkdev.h>
#include <linux/module.h>
#include <linux/net.h>
#include <linux/slab.h>

#include "lib/work.h"
#include "node/abandon.h"

/* Writes with up to so many bio_vecs are reused, and so many of them are kept for a disk. */
#define SPARE_VECS	32
#define MAX_SPARE	64

/**
 * struct dstb_disk_writes - the writes to one open disk
 * @lock:	protects @active, and the owner of each write; irq-safe
 * @active:	writes that were not abandoned
 * @spare:	writes for reuse. Under @lock
 * @nr_spare:	how many
 * @queued:	bios for @submit_work. Under @lock
 * @submit_work: submits them
 * @requeue:	gives back the leg of an abandoned write
 * @refs:	one until the disk is closed, and one for each abandoned write
 * @dev:	the disk
 * @closed:	in the list of disks that were closed with abandoned writes
 * @work:	calls @release after the last of them
 * @release:	closes the disk
 * @arg:	for @release
 */
struct dstb_disk_writes {
	spinlock_t lock; /* protects active */
	struct list_head active;
	struct list_head spare;
	u32 nr_spare;
	struct bio_list queued;
	struct work_struct submit_work;
	void (*requeue)(struct dstb_leg *leg);
	refcount_t refs;
	dev_t dev;
	struct list_head closed;
	struct work_struct work;
	void (*release)(void *arg);
	void *arg;
};

struct disk_write {
	struct list_head list;
	struct dstb_leg *owner;	/* NULL once it is abandoned */
	void *copy;
	u32 nr_vecs;	/* that belong to the owner */
	bool changes;
	struct bio bio;
	struct bio_vec vecs[];
};

static LIST_HEAD(closed_disks);
static DEFINE_MUTEX(closed_lock);

enum page_action { CHECK, GET, PUT };

/* Returns false if a page has no reference count, as those of the slab allocator. */
static bool visit_pages(const struct disk_write *write, enum page_action action)
{
	const struct bio_vec *vec;
	unsigned long i;

	for (vec = write->vecs; vec < write->vecs + write->nr_vecs; vec++) {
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

static void write_end_io(struct bio *bio)
{
	struct disk_write *write = container_of(bio, struct disk_write, bio);
	struct dstb_disk_writes *writes = bio->bi_private;
	blk_status_t status = bio->bi_status;
	unsigned long flags;
	struct dstb_leg *owner;

	bio_uninit(bio);
	if (unlikely(write->copy))
		kfree(write->copy);
	spin_lock_irqsave(&writes->lock, flags);
	owner = write->owner;
	if (likely(owner && write->nr_vecs <= SPARE_VECS && writes->nr_spare < MAX_SPARE)) {
		list_move(&write->list, &writes->spare);
		writes->nr_spare++;
		write = NULL;
	} else if (owner) {
		list_del(&write->list);
	}
	spin_unlock_irqrestore(&writes->lock, flags);
	if (unlikely(write)) {
		if (!owner)
			visit_pages(write, PUT);
		kfree(write);
	}
	if (likely(owner))
		dstb_leg_end(owner, status == BLK_STS_TRANSPORT ? BLK_STS_IOERR : status);
	else if (refcount_dec_and_test(&writes->refs))
		queue_work(dstb_wq, &writes->work);
}

static struct disk_write *take_spare(struct dstb_disk_writes *writes)
{
	struct disk_write *write;

	spin_lock_irq(&writes->lock);
	write = list_first_entry_or_null(&writes->spare, struct disk_write, list);
	if (write) {
		list_del(&write->list);
		writes->nr_spare--;
	}
	spin_unlock_irq(&writes->lock);
	return write;
}

/**
 * dstb_disk_write_alloc() - make a write that can be abandoned
 * @writes:	of its disk
 * @data:	the bio that it will be a clone of; NULL for a flush
 * @kind:	what happens to that data. With DSTB_PAGES_COPY, @data must not have been split
 *
 * Context: process; does not sleep.
 * Return: a bio to initialize, for dstb_disk_write_submit(); NULL if memory is short.
 */
struct bio *dstb_disk_write_alloc(struct dstb_disk_writes *writes, struct bio *data,
				  enum dstb_write_data kind)
{
	const gfp_t gfp = GFP_NOWAIT | __GFP_NOWARN;
	struct disk_write *write;
	struct bvec_iter iter;
	struct bio_vec vec;
	u32 nr = 0;

	if (data && bio_has_data(data))
		bio_for_each_bvec(vec, data, iter)
			nr++;
	write = nr <= SPARE_VECS ? take_spare(writes) : NULL;
	if (!write)
		write = kmalloc(struct_size(write, vecs, max_t(u32, nr, SPARE_VECS)), gfp);
	if (!write)
		return NULL;
	write->copy = NULL;
	write->nr_vecs = kind == DSTB_PAGES_COPY ? 0 : nr;
	write->changes = nr && kind == DSTB_PAGES_CHANGES;
	for (nr = 0; nr < write->nr_vecs; nr++)
		write->vecs[nr] = data->bi_io_vec[data->bi_iter.bi_idx + nr];
	if (kind != DSTB_PAGES_COPY)
		return &write->bio;
	/* kmalloc() aligns such a size to at least a sector. */
	write->copy = kmalloc(data->bi_iter.bi_size, gfp);
	if (!write->copy) {
		kfree(write);
		return NULL;
	}
	bvec_set_virt(write->vecs, write->copy, data->bi_iter.bi_size);
	bio_for_each_segment(vec, data, iter)
		memcpy_from_bvec(write->copy + data->bi_iter.bi_size - iter.bi_size, &vec);
	return &write->bio;
}

static void submit_work_fn(struct work_struct *work)
{
	struct dstb_disk_writes *writes = container_of(work, struct dstb_disk_writes, submit_work);
	struct bio_list bios = BIO_EMPTY_LIST;
	struct blk_plug plug;
	struct bio *bio;

	spin_lock_irq(&writes->lock);
	swap(bios, writes->queued);
	spin_unlock_irq(&writes->lock);
	blk_start_plug(&plug);
	while ((bio = bio_list_pop(&bios)))
		submit_bio_noacct(bio);
	blk_finish_plug(&plug);
}

/**
 * dstb_disk_write_submit() - send a write to its disk
 * @writes:	of that disk
 * @bio:	from dstb_disk_write_alloc(), initialized
 * @owner:	ends with it, unless the write is abandoned
 *
 * Context: process; may sleep as submit_bio() does.
 */
void dstb_disk_write_submit(struct dstb_disk_writes *writes, struct bio *bio,
			    struct dstb_leg *owner)
{
	struct disk_write *write = container_of(bio, struct disk_write, bio);
	/*
	 * Outside of submit_bio() this is a worker of the volume, which must not wait for the full
	 * queue of a disk that hangs. A volume has no such queue, and may itself need dstb_wq.
	 */
	bool defer = !current->bio_list && bio->bi_bdev->bd_disk->fops->owner != THIS_MODULE;

	bio->bi_io_vec = write->nr_vecs || write->copy ? write->vecs : NULL;
	bio->bi_iter.bi_idx = 0;
	bio->bi_private = writes;
	bio->bi_end_io = write_end_io;
	write->owner = owner;
	spin_lock_irq(&writes->lock);
	list_add_tail(&write->list, &writes->active);
	if (defer) {
		bio_list_add(&writes->queued, bio);
		queue_work(dstb_wq, &writes->submit_work);
	}
	spin_unlock_irq(&writes->lock);
	if (!defer)
		submit_bio_noacct(bio);
}

static struct dstb_leg *abandon_one(struct dstb_disk_writes *writes, bool may_change)
{
	struct disk_write *write;
	struct dstb_leg *owner = NULL;

	spin_lock_irq(&writes->lock);
	list_for_each_entry(write, &writes->active, list) {
		if ((write->changes && !may_change) || !visit_pages(write, CHECK))
			continue;
		visit_pages(write, GET);
		refcount_inc(&writes->refs);
		list_del(&write->list);
		swap(owner, write->owner);
		break;
	}
	spin_unlock_irq(&writes->lock);
	return owner;
}

/**
 * dstb_disk_writes_abandon() - end the writes that a disk has not answered
 * @writes:	of that disk
 * @may_change:	the disk may store other data than was written, because it will be resynced
 *
 * Context: process, under RCU.
 */
void dstb_disk_writes_abandon(struct dstb_disk_writes *writes, bool may_change)
{
	struct dstb_leg *owner;

	while ((owner = abandon_one(writes, may_change)))
		writes->requeue(owner);
}

/**
 * dstb_disk_hangs() - check whether a disk was closed, and still has abandoned writes
 * @dev:	the disk
 *
 * Context: process, may sleep.
 * Return: true if so.
 */
bool dstb_disk_hangs(dev_t dev)
{
	const struct dstb_disk_writes *writes;

	guard(mutex)(&closed_lock);
	list_for_each_entry(writes, &closed_disks, closed)
		if (writes->dev == dev)
			return true;
	return false;
}

static void release_work_fn(struct work_struct *work)
{
	struct dstb_disk_writes *writes = container_of(work, struct dstb_disk_writes, work);

	cancel_work_sync(&writes->submit_work);
	while (writes->nr_spare)
		kfree(take_spare(writes));
	writes->release(writes->arg);
	mutex_lock(&closed_lock);
	list_del(&writes->closed);
	mutex_unlock(&closed_lock);
	kfree_rcu_mightsleep(writes);
	module_put(THIS_MODULE);
}

/**
 * dstb_disk_writes_open() - begin to track the writes to a disk
 * @dev:	the disk
 * @requeue:	gives back the leg of an abandoned write
 *
 * Context: process, may sleep.
 * Return: the tracking, or NULL.
 */
struct dstb_disk_writes *dstb_disk_writes_open(dev_t dev, void (*requeue)(struct dstb_leg *leg))
{
	struct dstb_disk_writes *writes = kzalloc(sizeof(*writes), GFP_KERNEL);

	if (!writes)
		return NULL;
	__module_get(THIS_MODULE);
	spin_lock_init(&writes->lock);
	INIT_LIST_HEAD(&writes->active);
	INIT_LIST_HEAD(&writes->spare);
	INIT_WORK(&writes->work, release_work_fn);
	INIT_WORK(&writes->submit_work, submit_work_fn);
	refcount_set(&writes->refs, 1);
	writes->dev = dev;
	writes->requeue = requeue;
	return writes;
}

/**
 * dstb_disk_writes_close() - close a disk now, or when it has ended its abandoned writes
 * @writes:	of that disk, or NULL. All other writes have ended
 * @release:	closes it
 * @arg:	for @release
 *
 * Context: process, may sleep.
 */
void dstb_disk_writes_close(struct dstb_disk_writes *writes, void (*release)(void *arg), void *arg)
{
	if (!writes) {
		release(arg);
		return;
	}
	writes->release = release;
	writes->arg = arg;
	mutex_lock(&closed_lock);
	list_add(&writes->closed, &closed_disks);
	mutex_unlock(&closed_lock);
	if (refcount_dec_and_test(&writes->refs))
		release_work_fn(&writes->work);
}
