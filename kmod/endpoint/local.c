// SPDX-License-Identifier: GPL-2.0
/*
 * Local endpoints: block devices of this machine. A leg is a clone of the request's bio, embedded
 * in the leg. If the disk has no command for zeroes, or fails it, it gets a write of the zero page.
 */
#include <linux/blkdev.h>
#include <linux/ioprio.h>

#include "arbiter/recent.h"
#include "endpoint/endpoint.h"
#include "lib/compat.h"
#include "target/export.h"

#define DRAIN	(3 * HZ)

/* Legs do not inherit the block layer's own flags, or flags that make them fail early. */
#define NOT_FOR_LEGS \
	(REQ_POLLED | REQ_ALLOC_CACHE | REQ_PREFLUSH | REQ_RAHEAD | REQ_FAILFAST_MASK | \
	 DSTB_REQ_COMPARE)

static int check_duplicate(const struct dstb_endpoint *ep, dev_t dev, struct dstb_errmsg *errmsg)
{
	const struct dstb_endpoint *other;

	guard(mutex)(&ep->group->lock);
	/* A block_device is freed after a grace period. */
	guard(rcu)();
	list_for_each_entry(other, &ep->group->all, list) {
		const struct block_device *bdev = READ_ONCE(other->local.bdev);

		if (other == ep || !bdev || bdev->bd_dev != dev)
			continue;
		return dstb_error(errmsg, -EEXIST, "nodes %u and %u are the same device, %s",
				  min(other->number, ep->number), max(other->number, ep->number),
				  ep->at.path);
	}
	return 0;
}

static int open_error(const char *path, int err, struct dstb_errmsg *errmsg)
{
	switch (err) {
	case -ENOENT:
	case -ENXIO:
	case -ENODEV:
		return dstb_error(errmsg, err, "%s does not exist", path);
	case -ENOTBLK:
		return dstb_error(errmsg, err, "%s is not a block device", path);
	case -EBUSY:
		return dstb_error(errmsg, err, "%s is busy: something else uses it", path);
	case -EACCES:
	case -EROFS:
		return dstb_error(errmsg, err, "%s is read-only", path);
	default:
		return dstb_error(errmsg, err, "can't open %s: %s", path, dstb_strerror(err));
	}
}

/**
 * dstb_location_lookup_dev() - look up the path of a local disk in the mounts of the calling
 * process
 * @at:		the location of an endpoint; gets the device number if it is a local disk
 * @errmsg:	gets the error message
 *
 * The worker that opens the disk later may see other mounts.
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_location_lookup_dev(struct dstb_location *at, struct dstb_errmsg *errmsg)
{
	int err;

	if (at->path[0] != '/')
		return 0;
	err = lookup_bdev(at->path, &at->dev);
	return err ? open_error(at->path, err, errmsg) : 0;
}

/* Returns the device that the path of a local disk leads to now, or 0. May sleep. */
dev_t dstb_endpoint_path_dev(const struct dstb_endpoint *ep)
{
	struct fs_struct *own;
	dev_t dev;
	int err;

	if (ep->at.path[0] != '/')
		return 0;
	own = dstb_paths_begin();
	err = lookup_bdev(ep->at.path, &dev);
	dstb_paths_end(own);
	return err ? 0 : dev;
}

static struct dstb_tracker *tracker_of(const struct dstb_endpoint *ep)
{
	return smp_load_acquire(&ep->local.tracker); /* pairs with dstb_bdev_track() */
}

/* The oldest() of local disks and local exports. */
void dstb_bdev_oldest(const struct dstb_endpoint *ep, struct dstb_oldest *oldest)
{
	struct dstb_tracker *tracker = tracker_of(ep);

	if (tracker)
		dstb_tracker_oldest(tracker, oldest);
}

/* Takes the legs back from a silent local disk, as dstb_tracker_time_out(). Process context. */
static void time_out(struct dstb_endpoint *ep, bool outdated)
{
	struct dstb_tracker *tracker;

	guard(rcu)();
	tracker = tracker_of(ep);
	if (!tracker)
		return;
	WRITE_ONCE(ep->local.silent_since,
		   jiffies - msecs_to_jiffies(READ_ONCE(ep->progress.silent_ms)));
	dstb_tracker_time_out(tracker, outdated);
}

/* The abort() of local disks and local exports. */
void dstb_bdev_abort(struct dstb_endpoint *ep, const char *why, bool outdated)
{
	if (ep->group->ops->hung)
		ep->group->ops->hung(ep, why);
	time_out(ep, outdated);
}

/*
 * Stops new legs, and sleeps until the disk has none. The module's own I/O times out after a while.
 * For the rest, only the timeouts of the disk limit the wait.
 */
void dstb_bdev_drain(struct dstb_endpoint *ep)
{
	WRITE_ONCE(ep->local.bdev, NULL);
	while (!dstb_endpoint_wait_idle(ep, DRAIN))
		time_out(ep, false);
	flush_work(&ep->local.zero_work);
	dstb_device_unlink(ep->group->device, &ep->local.link);
}

static void release_file(void *file)
{
	bdev_fput(file);
}

static void local_close(struct dstb_endpoint *ep)
{
	struct file *file = ep->local.file;

	if (!file)
		return;
	dstb_bdev_drain(ep);
	ep->local.file = NULL;
	dstb_tracker_close(xchg(&ep->local.tracker, NULL), release_file, file);
}

/*
 * Repeats a failed WRITE_ZEROES as a write: only that shows whether the disk is faulty. The leg
 * stays in flight meanwhile.
 */
static noinline void retry_as_write(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_endpoint *ep = leg->ep;
	unsigned long flags;

	if (dstb_zeroes_are_refused(status))
		WRITE_ONCE(ep->disk.emulates_zeroes, true);
	spin_lock_irqsave(&ep->lock, flags);
	list_add_tail(&leg->wait, &ep->local.unzeroed);
	queue_work(ep->group->workers->io, &ep->local.zero_work);
	spin_unlock_irqrestore(&ep->lock, flags);
}

/* After a failed write or flush, the disk may have lost other writes, too. */
static noinline void note_failure(const struct dstb_leg *leg, enum req_op op, blk_status_t status)
{
	struct dstb_recent *recent = READ_ONCE(leg->ep->local.recent);

	if (recent && op == REQ_OP_WRITE && status != BLK_STS_AGAIN)
		dstb_recent_note_all(recent);
}

/* The disk has ended the bio of a leg, which had @op. */
static void end_leg(struct dstb_leg *leg, enum req_op op, blk_status_t status)
{
	if (unlikely(status) && op == REQ_OP_WRITE_ZEROES && status != BLK_STS_AGAIN) {
		retry_as_write(leg, status);
		return;
	}
	if (unlikely(status))
		note_failure(leg, op, status);
	/* BLK_STS_TRANSPORT would mean that DST reconnects the disk. Here the disk has failed. */
	dstb_leg_end(leg, status == BLK_STS_TRANSPORT ? BLK_STS_IOERR : status);
}

/* Makes it possible to time out I/O on a disk that has just been opened. May sleep. */
void dstb_bdev_track(struct dstb_endpoint *ep)
{
	ep->local.dev = ep->local.bdev->bd_dev;
	WRITE_ONCE(ep->progress.answered, jiffies);
	/* Initialize the object before publishing it: pairs with tracker_of(). */
	smp_store_release(&ep->local.tracker,
			  dstb_tracker_open(ep->local.bdev, ep->group->workers,
					    &ep->group->ops->tracker, end_leg));
}

/* Copies the size and the limits of the open disk to the endpoint. */
void dstb_bdev_limits(struct dstb_endpoint *ep, enum dst_provisioning provisioning)
{
	WRITE_ONCE(ep->disk.provisioning, provisioning);
	ep->disk.size = bdev_nr_sectors(ep->local.bdev);
	ep->disk.lim = bdev_get_queue(ep->local.bdev)->limits;
	ep->disk.volatile_cache = bdev_write_cache(ep->local.bdev);
	ep->disk.read_only = bdev_read_only(ep->local.bdev);
	WRITE_ONCE(ep->disk.emulates_zeroes, dstb_disk_emulates_zeroes(ep->local.bdev));
}

/**
 * dstb_endpoint_depth() - count the levels of local volumes that an endpoint consists of
 * @ep:		the endpoint
 *
 * Context: process. The endpoint must not be reopened meanwhile.
 * Return: the stacking depth of its disk; 0 if that is no volume of this kernel.
 */
u32 dstb_endpoint_depth(const struct dstb_endpoint *ep)
{
	const struct dstb_client *below = ep->local.bdev ? dstb_client_of(ep->local.bdev) :
		NULL;

	return below ? below->depth : 0;
}

/* Checks a reopened disk against the size and limits that the volume already has. */
static int check_bdev(const struct dstb_endpoint *ep, const struct dstb_needs *needs,
		      struct dstb_errmsg *errmsg)
{
	const char *why = NULL;

	if (ep->disk.size < needs->size)
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "%s is too small: %llu bytes, at least %llu are needed",
				  ep->at.path, (u64)ep->disk.size << 9,
				  needs->size << 9);
	if (dstb_endpoint_depth(ep) >= DSTB_MAX_DEPTH)
		why = "is a volume that is stacked too deeply";
	else if (needs->block_size && ep->disk.lim.logical_block_size > needs->block_size)
		why = "has larger blocks than the volume";
	if (!why)
		return 0;
	return dstb_error(errmsg, -EMEDIUMTYPE, "%s %s", ep->at.path, why);
}

/* A disk that an earlier endpoint has left with timed-out I/O is faulty, not in use. */
static int check_hangs(const struct dstb_endpoint *ep, dev_t dev, struct dstb_errmsg *errmsg)
{
	if (!dstb_disk_hangs(dev))
		return 0;
	return dstb_error(errmsg, -ETIMEDOUT,
			  "%s is busy: it has not ended earlier requests", ep->at.path);
}

static int open_path(struct dstb_endpoint *ep, blk_mode_t mode, struct file **file,
		     struct dstb_errmsg *errmsg)
{
	struct fs_struct *own = dstb_paths_begin();
	dev_t dev;
	int err = 0;

	/* If the lookup fails, the open reports the error. */
	if (!lookup_bdev(ep->at.path, &dev))
		err = check_duplicate(ep, dev, errmsg) ?: check_hangs(ep, dev, errmsg);
	if (!err)
		*file = bdev_file_open_by_path(ep->at.path, mode, ep->local.holder, NULL);
	dstb_paths_end(own);
	return err;
}

static int local_open(struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	blk_mode_t mode = BLK_OPEN_READ | BLK_OPEN_WRITE;
	struct file *file;
	int err = 0;

	/* Each endpoint has its own holder, which also keeps other endpoints of the volume out. */
	if (ep->local.dev) {
		err = check_duplicate(ep, ep->local.dev, errmsg) ?:
		      check_hangs(ep, ep->local.dev, errmsg);
		if (err)
			return err;
		file = bdev_file_open_by_dev(ep->local.dev, mode, ep->local.holder, NULL);
	} else {
		err = open_path(ep, mode, &file, errmsg);
		if (err)
			return err;
	}
	if (IS_ERR(file))
		return open_error(ep->at.path, PTR_ERR(file), errmsg);
	ep->local.file = file;
	ep->local.bdev = file_bdev(file);
	dstb_bdev_track(ep);
	if (bdev_is_zoned(ep->local.bdev)) {
		dstb_set_error_msg(errmsg, "%s is a zoned device, which can't be a node",
				   ep->at.path);
		local_close(ep);
		return -EOPNOTSUPP;
	}
	dstb_bdev_limits(ep, ep->at.provisioning);
	err = dstb_stacking_check(ep->group, ep->local.bdev, errmsg);
	if (err)
		local_close(ep);
	else
		dstb_device_link(ep->group->device, &ep->local.link, ep->local.bdev);
	return err;
}

/* The reopen() of local disks and local exports. After an error, the endpoint is closed. */
int dstb_bdev_reopen(struct dstb_endpoint *ep, const struct dstb_needs *needs,
		     struct dstb_errmsg *errmsg)
{
	int err;

	ep->ops->close(ep);
	if (ep->local.silent_since && dstb_disk_hangs(ep->local.dev))
		return dstb_error(errmsg, -ETIMEDOUT,
				  "no answer for %u s: %s has not ended earlier requests",
				  jiffies_to_msecs(jiffies - ep->local.silent_since) / 1000,
				  ep->at.path);
	err = ep->ops->open(ep, errmsg);
	if (err)
		return err;
	err = check_bdev(ep, needs, errmsg);
	if (err)
		ep->ops->close(ep);
	return err;
}

static void local_end_io(struct bio *bio)
{
	bio_uninit(bio);
	end_leg(bio->bi_private, bio_op(bio), bio->bi_status);
}

/* Prepares a bio that may need more than a submission. Returns true if it has taken it over. */
static noinline bool handle_special(struct dstb_leg *leg, struct bio *bio, bool failed)
{
	struct dstb_endpoint *ep = leg->ep;
	bool absorbed = ep->local.holes && dstb_holes_absorb(ep->local.holes, bio);

	if (dstb_endpoint_provisioning(ep) == DST_PROVISIONING_THIN && bio != &leg->bio &&
	    dstb_thin_takes(bio->bi_opf | (leg->req->opf & DSTB_REQ_COMPARE))) {
		dstb_tracker_submit_thin(ep->local.tracker, bio, leg, absorbed);
		return true;
	}
	if (bio_op(bio) == REQ_OP_WRITE_ZEROES &&
	    (failed || !dstb_disk_takes_zeroes(bio->bi_bdev, dstb_endpoint_emulates_zeroes(ep))))
		dstb_zeroes_emulate(bio);
	return false;
}

/*
 * All legs have the default priority and the root cgroup, as the bios of a target do. A leg that
 * waits for its submitter's class or limit would make a healthy disk look silent, and delay the
 * requests of other programs: mq-deadline holds a lower class for 10 s.
 */
static __always_inline void direct_to(struct bio *bio, struct block_device *bdev)
{
	bio->bi_bdev = bdev;
	bio->bi_ioprio = IOPRIO_DEFAULT;
	bio_associate_blkg_from_css(bio, NULL);
}

/* Executes DSTB_OP_RECENT or DSTB_OP_FORGET. A volume that was fenced must not forget. */
static noinline blk_status_t handle_recent(const struct dstb_leg *leg)
{
	/* pairs with attach() in export.c */
	struct dstb_local_session *attached = smp_load_acquire(&leg->ep->local.attached);

	if (!attached)
		return BLK_STS_NOTSUPP;
	if (READ_ONCE(leg->ep->local.ended))
		return BLK_STS_TRANSPORT;
	return dstb_export_recent(attached, leg->req->data) ? BLK_STS_OK : BLK_STS_NOTSUPP;
}

/* With @failed, the disk has failed the leg as a WRITE_ZEROES. */
static __always_inline void submit_leg(struct dstb_leg *leg, bool failed)
{
	struct dstb_request *req = leg->req;
	struct block_device *bdev = READ_ONCE(leg->ep->local.bdev);
	struct dstb_recent *recent = READ_ONCE(leg->ep->local.recent);
	struct bio *bio = &leg->bio;

	/* The endpoint is being reopened. */
	if (unlikely(!bdev)) {
		dstb_leg_give_back(leg);
		return;
	}
	if (unlikely(dstb_leg_is_for_export(leg))) {
		dstb_leg_end(leg, handle_recent(leg));
		return;
	}
	if (recent && op_is_write(req->op))
		dstb_recent_note(recent, leg->sector, req->nr_sectors);
	/*
	 * Only a request with other copies can end without this disk. Without memory, the leg
	 * waits. Zeroes for a thin disk need the tracker, too.
	 */
	if ((req->nr_legs != 1 || req->internal || req->op == REQ_OP_WRITE_ZEROES) &&
	    leg->ep->local.tracker)
		bio = dstb_tracker_alloc(leg->ep->local.tracker, req,
					 !READ_ONCE(leg->ep->group->device->scanned)) ?: bio;
	if (req->op == REQ_OP_FLUSH) {
		bio_init(bio, NULL, NULL, 0, REQ_OP_WRITE | REQ_PREFLUSH | REQ_SYNC | REQ_IDLE);
		direct_to(bio, bdev);
	} else {
		/* This allocates nothing: the bio has no integrity data or inline encryption. */
		bio_init_clone(NULL, bio, req->data, GFP_NOIO);
		direct_to(bio, bdev);
		bio->bi_opf = req->op | (req->opf & ~NOT_FOR_LEGS);
		/* The leg has waited for a distant endpoint, and this disk has replaced that. */
		if (unlikely(leg->through))
			bio->bi_opf |= REQ_FUA;
		/* An endpoint that joined later may lack the REQ_NOWAIT that the volume offers. */
		if (unlikely(bio->bi_opf & REQ_NOWAIT && !bdev_nowait(bdev)))
			bio->bi_opf &= ~REQ_NOWAIT;
		bio->bi_iter.bi_sector = leg->sector;
		if (unlikely(req->op == REQ_OP_WRITE_ZEROES ||
			     dstb_endpoint_provisioning(leg->ep) == DST_PROVISIONING_THIN) &&
		    handle_special(leg, bio, failed))
			return;
	}
	if (bio != &leg->bio) {
		dstb_tracker_submit(leg->ep->local.tracker, bio, leg);
		return;
	}
	bio->bi_private = leg;
	bio->bi_end_io = local_end_io;
	submit_bio_noacct(bio);
}

/* The start() of local disks and local exports. May sleep as submit_bio() does. */
void dstb_bdev_start(struct dstb_leg *leg)
{
	submit_leg(leg, false);
}

static void zero_work_fn(struct work_struct *work)
{
	struct dstb_endpoint *ep = container_of(work, struct dstb_endpoint, local.zero_work);
	struct dstb_leg *leg, *next;
	LIST_HEAD(legs);

	spin_lock_irq(&ep->lock);
	list_splice_init(&ep->local.unzeroed, &legs);
	spin_unlock_irq(&ep->lock);
	list_for_each_entry_safe(leg, next, &legs, wait) {
		/* The submitter has left, so it is too late for BLK_STS_AGAIN. */
		leg->req->opf &= ~REQ_NOWAIT;
		submit_leg(leg, true);
	}
}

/* Prepares ep->local of a new endpoint, of any kind. */
void dstb_bdev_init(struct dstb_endpoint *ep)
{
	INIT_LIST_HEAD(&ep->local.unzeroed);
	INIT_WORK(&ep->local.zero_work, zero_work_fn);
}

/* A disk that was unplugged returns with a new diskseq, and may have lost its cache. */
static u64 local_instance(const struct dstb_endpoint *ep)
{
	struct block_device *bdev = ep->local.bdev;

	return bdev ? dstb_disk_instance(bdev, bdev->bd_disk->diskseq) : 0;
}

const struct dstb_endpoint_ops dstb_endpoint_local_ops = {
	.open = local_open,
	.reopen = dstb_bdev_reopen,
	.start = dstb_bdev_start,
	.abort = dstb_bdev_abort,
	.oldest = dstb_bdev_oldest,
	.close = local_close,
	.instance = local_instance,
};
