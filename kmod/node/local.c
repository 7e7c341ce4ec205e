// SPDX-License-Identifier: GPL-2.0
/*
 * Local nodes: block devices of this machine. A leg is a clone of the request's bio, embedded in
 * the leg. If the disk has no command for zeroes, or fails it, it gets a write of the zero page.
 */
#include <linux/blk-cgroup.h>
#include <linux/blkdev.h>

#include "lib/compat.h"
#include "node/node.h"

#define DRAIN	(3 * HZ)

/* Legs do not inherit the block layer's own flags, or flags that make them fail early. */
#define NOT_FOR_LEGS \
	(REQ_POLLED | REQ_ALLOC_CACHE | REQ_PREFLUSH | REQ_RAHEAD | REQ_FAILFAST_MASK)

static int same_twice(const struct dstb_node *node, dev_t dev, struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = node->set;
	const struct dstb_node *other;
	int err = 0;
	u32 i;

	/* A block_device is freed after a grace period. */
	rcu_read_lock();
	for (i = 0; !err && (other = dstb_nodes_at(set, i)); i++) {
		const struct block_device *bdev = READ_ONCE(other->local.bdev);

		if (other == node || !bdev || bdev->bd_dev != dev)
			continue;
		err = dstb_error(errmsg, -EEXIST, "nodes %u and %u are the same device, %s",
				 min(other->number, node->number),
				 max(other->number, node->number), node->config.path);
	}
	rcu_read_unlock();
	return err;
}

static int open_error(const char *path, u32 number, int err, struct dstb_errmsg *errmsg)
{
	switch (err) {
	case -ENOENT:
	case -ENXIO:
	case -ENODEV:
		return dstb_error(errmsg, err, "node %u: %s does not exist", number, path);
	case -ENOTBLK:
		return dstb_error(errmsg, err, "node %u: %s is not a block device", number, path);
	case -EBUSY:
		return dstb_error(errmsg, err, "node %u: %s is busy: something else uses it",
				  number, path);
	case -EACCES:
	case -EROFS:
		return dstb_error(errmsg, err, "node %u: %s is read-only", number, path);
	default:
		return dstb_error(errmsg, err, "node %u: can't open %s (error %d)", number, path,
				  -err);
	}
}

/**
 * dstb_node_lookup_dev() - look up the path of a local disk in the mounts of the calling process
 * @cfg:	the location of a node; gets the device number if it is a local disk
 * @number:	of the node, for the error message
 * @errmsg:	gets the error message
 *
 * The worker that opens the disk later may see other mounts.
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_node_lookup_dev(struct dstb_node_config *cfg, u32 number, struct dstb_errmsg *errmsg)
{
	int err;

	if (cfg->path[0] != '/')
		return 0;
	err = lookup_bdev(cfg->path, &cfg->dev);
	return err ? open_error(cfg->path, number, err, errmsg) : 0;
}

/* Returns the device that the path of a local disk leads to now, or 0. May sleep. */
dev_t dstb_node_path_dev(const struct dstb_node *node)
{
	struct fs_struct *own;
	dev_t dev;
	int err;

	if (node->config.path[0] != '/')
		return 0;
	own = dstb_paths_begin();
	err = lookup_bdev(node->config.path, &dev);
	dstb_paths_end(own);
	return err ? 0 : dev;
}

static struct dstb_tracker *tracker_of(const struct dstb_node *node)
{
	return smp_load_acquire(&node->local.tracker); /* pairs with dstb_node_bdev_track() */
}

/* The oldest() of local disks and local exports. */
void dstb_node_bdev_oldest(const struct dstb_node *node, struct dstb_oldest *oldest)
{
	struct dstb_tracker *tracker = tracker_of(node);

	if (tracker)
		dstb_tracker_oldest(tracker, oldest);
}

/* Takes the legs back from a silent local disk, as dstb_tracker_abandon(). Process context. */
void dstb_node_bdev_abandon(struct dstb_node *node, bool outdated)
{
	struct dstb_tracker *tracker;

	guard(rcu)();
	tracker = tracker_of(node);
	if (!tracker)
		return;
	WRITE_ONCE(node->local.silent_since,
		   jiffies - msecs_to_jiffies(READ_ONCE(node->health.silent_ms)));
	dstb_tracker_abandon(tracker, outdated);
}

/*
 * Stops new legs, and sleeps until the disk has none. The module's own I/O is abandoned after a
 * while. For the rest, only the timeouts of the disk limit the wait.
 */
void dstb_node_bdev_drain(struct dstb_node *node)
{
	WRITE_ONCE(node->local.bdev, NULL);
	while (!dstb_node_wait_idle(node, DRAIN))
		dstb_node_bdev_abandon(node, false);
	flush_work(&node->local.zero_work);
	dstb_device_unlink(node->set->device, &node->local.link);
}

static void release_file(void *file)
{
	bdev_fput(file);
}

static void local_close(struct dstb_node *node)
{
	struct file *file = node->local.file;

	if (!file)
		return;
	dstb_node_bdev_drain(node);
	node->local.file = NULL;
	dstb_tracker_close(xchg(&node->local.tracker, NULL), release_file, file);
}

/* Only a write shows whether the disk is at fault. The leg stays in flight meanwhile. */
static noinline void zero_again(struct dstb_leg *leg, blk_status_t status)
{
	struct dstb_node *node = leg->node;
	unsigned long flags;

	if (dstb_zeroes_are_refused(status))
		WRITE_ONCE(node->disk.emulates_zeroes, true);
	spin_lock_irqsave(&node->lock, flags);
	list_add_tail(&leg->wait, &node->local.unzeroed);
	queue_work(node->set->workers->io, &node->local.zero_work);
	spin_unlock_irqrestore(&node->lock, flags);
}

/* The disk has ended the bio of a leg, which had @op. */
static void end_leg(struct dstb_leg *leg, enum req_op op, blk_status_t status)
{
	if (unlikely(status) && op == REQ_OP_WRITE_ZEROES && status != BLK_STS_AGAIN) {
		zero_again(leg, status);
		return;
	}
	/* BLK_STS_TRANSPORT would mean that DST reconnects the node. Here the disk has failed. */
	dstb_leg_end(leg, status == BLK_STS_TRANSPORT ? BLK_STS_IOERR : status);
}

/* Makes it possible to abandon I/O on a disk that has just been opened. May sleep. */
void dstb_node_bdev_track(struct dstb_node *node)
{
	node->local.dev = node->local.bdev->bd_dev;
	WRITE_ONCE(node->health.answered, jiffies);
	/* Initialize the object before publishing it: pairs with tracker_of(). */
	smp_store_release(&node->local.tracker,
			  dstb_tracker_open(node->local.bdev, node->set->workers,
					    &node->set->ops->tracker, end_leg));
}

/* Copies the size and the limits of the open disk to the node. */
void dstb_node_bdev_limits(struct dstb_node *node)
{
	node->disk.size = bdev_nr_sectors(node->local.bdev);
	node->disk.lim = bdev_get_queue(node->local.bdev)->limits;
	node->disk.volatile_cache = bdev_write_cache(node->local.bdev);
	node->disk.read_only = bdev_read_only(node->local.bdev);
	WRITE_ONCE(node->disk.emulates_zeroes, dstb_disk_emulates_zeroes(node->local.bdev));
}

/**
 * dstb_node_depth() - count the levels of local volumes that a node consists of
 * @node:	the node
 *
 * Context: process. The node must not be reopened meanwhile.
 * Return: the stacking depth of its disk; 0 if that is no volume of this kernel.
 */
u32 dstb_node_depth(const struct dstb_node *node)
{
	const struct dstb_client *below = node->local.bdev ? dstb_client_of(node->local.bdev) :
		NULL;

	return below ? below->depth : 0;
}

/**
 * dstb_node_update_depth() - raise the stacking depth of a volume for a new node
 * @node:	the node, open
 *
 * Context: process. The node must not be reopened meanwhile.
 */
void dstb_node_update_depth(const struct dstb_node *node)
{
	struct dstb_node_set *set = node->set;
	u32 depth = dstb_node_depth(node) + 1;

	spin_lock_irq(&set->lock);
	if (set->client.depth < depth && !node->config.witness)
		WRITE_ONCE(set->client.depth, depth);
	spin_unlock_irq(&set->lock);
}

/* Checks a reopened disk against the size and limits that the volume already has. */
static int check_bdev(const struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = node->set;
	const char *why = NULL;

	if (node->disk.size < dstb_node_min_size(node))
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "%s is too small: %llu bytes, at least %llu are needed",
				  node->config.path, (u64)node->disk.size << 9,
				  dstb_node_min_size(node) << 9);
	if (dstb_node_depth(node) >= DSTB_MAX_DEPTH)
		why = "is a volume that is stacked too deeply";
	else if (!node->config.witness && set->started &&
		 node->disk.lim.logical_block_size > set->map.geo.block_size)
		why = "has larger blocks than the volume";
	if (!why)
		return 0;
	return dstb_error(errmsg, -EMEDIUMTYPE, "%s %s", node->config.path, why);
}

/* A disk that an earlier node has left with abandoned I/O is faulty, not in use. */
static int check_hangs(const struct dstb_node *node, dev_t dev, struct dstb_errmsg *errmsg)
{
	if (!dstb_disk_hangs(dev))
		return 0;
	return dstb_error(errmsg, -ETIMEDOUT,
			  "node %u: %s is busy: it has not ended earlier requests", node->number,
			  node->config.path);
}

static int open_path(struct dstb_node *node, blk_mode_t mode, struct file **file,
		     struct dstb_errmsg *errmsg)
{
	struct fs_struct *own = dstb_paths_begin();
	dev_t dev;
	int err = 0;

	/* If the lookup fails, the open reports the error. */
	if (!lookup_bdev(node->config.path, &dev))
		err = same_twice(node, dev, errmsg) ?: check_hangs(node, dev, errmsg);
	if (!err)
		*file = bdev_file_open_by_path(node->config.path, mode, node, NULL);
	dstb_paths_end(own);
	return err;
}

static int local_open(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	blk_mode_t mode = BLK_OPEN_READ | BLK_OPEN_WRITE;
	struct file *file;
	int err = 0;

	/* The node is the exclusive holder, so other nodes of the volume are kept out too. */
	if (node->local.dev) {
		err = same_twice(node, node->local.dev, errmsg) ?:
		      check_hangs(node, node->local.dev, errmsg);
		if (err)
			return err;
		file = bdev_file_open_by_dev(node->local.dev, mode, node, NULL);
	} else {
		err = open_path(node, mode, &file, errmsg);
		if (err)
			return err;
	}
	if (IS_ERR(file))
		return open_error(node->config.path, node->number, PTR_ERR(file), errmsg);
	node->local.file = file;
	node->local.bdev = file_bdev(file);
	dstb_node_bdev_track(node);
	/* The disk may still be claimed by a freed node that had the address of this one. */
	if (dstb_disk_hangs(node->local.dev)) {
		local_close(node);
		return open_error(node->config.path, node->number, -EBUSY, errmsg);
	}
	if (bdev_is_zoned(node->local.bdev)) {
		dstb_set_error_msg(errmsg, "node %u: %s is a zoned device, which can't be a node",
				   node->number, node->config.path);
		local_close(node);
		return -EOPNOTSUPP;
	}
	dstb_node_bdev_limits(node);
	/* No volume is stacked on one that has not started, so there can be no cycle. */
	if (READ_ONCE(node->set->started))
		err = dstb_stacking_check(node->set, node->local.bdev, errmsg);
	if (err)
		local_close(node);
	else
		dstb_device_link(node->set->device, &node->local.link, node->local.bdev);
	return err;
}

/* The reopen() of local disks and local exports. After an error, the node is closed. */
int dstb_node_bdev_reopen(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	int err;

	node->ops->close(node);
	if (node->local.silent_since && dstb_disk_hangs(node->local.dev))
		return dstb_error(errmsg, -ETIMEDOUT,
				  "no answer for %u s: %s has not ended earlier requests",
				  jiffies_to_msecs(jiffies - node->local.silent_since) / 1000,
				  node->config.path);
	err = node->ops->open(node, errmsg);
	if (err)
		return err;
	err = check_bdev(node, errmsg);
	if (err)
		node->ops->close(node);
	else if (READ_ONCE(node->set->started))
		dstb_node_update_depth(node);
	return err;
}

static void local_end_io(struct bio *bio)
{
	bio_uninit(bio);
	end_leg(bio->bi_private, bio_op(bio), bio->bi_status);
}

/* With @failed, the disk has failed the leg as a WRITE_ZEROES. */
static __always_inline void submit_leg(struct dstb_leg *leg, bool failed)
{
	struct dstb_request *req = leg->req;
	struct block_device *bdev = READ_ONCE(leg->node->local.bdev);
	struct bio *bio = &leg->bio;

	/* The node is being reopened. */
	if (unlikely(!bdev)) {
		dstb_node_pend(leg);
		return;
	}
	/*
	 * Only a request with other copies can end without this disk. Without memory, the leg
	 * waits.
	 */
	if ((req->nr_legs != 1 || req->internal) && leg->node->local.tracker)
		bio = dstb_tracker_alloc(leg->node->local.tracker, req,
					 !READ_ONCE(leg->node->set->device->scanned)) ?: bio;
	if (req->op == REQ_OP_FLUSH) {
		bio_init(bio, bdev, NULL, 0, REQ_OP_WRITE | REQ_PREFLUSH | REQ_SYNC | REQ_IDLE);
	} else {
		/* This allocates nothing: the bio has no integrity data or inline encryption. */
		bio_init_clone(NULL, bio, req->data, GFP_NOIO);
		/* With @bdev, the clone would look up the cgroup twice. */
		bio->bi_bdev = bdev;
		if (likely(req->data->bi_bdev))
			bio_associate_blkg_from_css(bio, bio_blkcg_css(req->data));
		else
			bio_associate_blkg(bio);
		bio->bi_opf = req->op | (req->opf & ~NOT_FOR_LEGS);
		/* The leg has waited for a distant node, and this disk has replaced that. */
		if (unlikely(leg->through))
			bio->bi_opf |= REQ_FUA;
		/* A node that joined later may lack the REQ_NOWAIT that the volume offers. */
		if (unlikely(bio->bi_opf & REQ_NOWAIT && !bdev_nowait(bdev)))
			bio->bi_opf &= ~REQ_NOWAIT;
		bio->bi_iter.bi_sector = leg->sector;
		if (unlikely(req->op == REQ_OP_WRITE_ZEROES) &&
		    (failed || !dstb_disk_takes_zeroes(bdev, dstb_node_emulates_zeroes(leg->node))))
			dstb_zeroes_emulate(bio);
	}
	if (bio != &leg->bio) {
		dstb_tracker_submit(leg->node->local.tracker, bio, leg);
		return;
	}
	bio->bi_private = leg;
	bio->bi_end_io = local_end_io;
	submit_bio_noacct(bio);
}

/* The start() of local disks and local exports. May sleep as submit_bio() does. */
void dstb_node_bdev_start(struct dstb_leg *leg)
{
	submit_leg(leg, false);
}

static void zero_work_fn(struct work_struct *work)
{
	struct dstb_node *node = container_of(work, struct dstb_node, local.zero_work);
	struct dstb_leg *leg, *next;
	LIST_HEAD(legs);

	spin_lock_irq(&node->lock);
	list_splice_init(&node->local.unzeroed, &legs);
	spin_unlock_irq(&node->lock);
	list_for_each_entry_safe(leg, next, &legs, wait) {
		/* The submitter has left, so it is too late for BLK_STS_AGAIN. */
		leg->req->opf &= ~REQ_NOWAIT;
		submit_leg(leg, true);
	}
}

/* Prepares node->local of a new node, of any kind. */
void dstb_node_bdev_init(struct dstb_node *node)
{
	INIT_LIST_HEAD(&node->local.unzeroed);
	INIT_WORK(&node->local.zero_work, zero_work_fn);
}

/* A disk that was unplugged returns with a new diskseq, and may have lost its cache. */
static u64 local_instance(const struct dstb_node *node)
{
	struct block_device *bdev = node->local.bdev;

	return bdev ? dstb_disk_instance(bdev, bdev->bd_disk->diskseq) : 0;
}

const struct dstb_node_ops dstb_node_local_ops = {
	.open = local_open,
	.reopen = dstb_node_bdev_reopen,
	.start = dstb_node_bdev_start,
	.oldest = dstb_node_bdev_oldest,
	.close = local_close,
	.instance = local_instance,
};
