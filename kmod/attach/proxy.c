// SPDX-License-Identifier: GPL-2.0
/*
 * The requests and the block device of a proxy.
 *
 * A request is repeated only on a route that began after the old one had given it back. The target
 * or the primary ensures that the first attempt can't land later (R6).
 */
#include <linux/module.h>
#include <linux/slab.h>

#include "attach/proxy.h"
#include "endpoint/timing.h"
#include "lib/alignment.h"

#define POOL_MIN	64
#define REMEMBERED	(600 * HZ)	/* a proxy sends no requests of its own to test a failure */

struct proxy_io {
	struct dstb_proxy *proxy;
	unsigned long start_time;
	s64 flush;		/* its number in dstb_proxy.flushes, or 0 */
	struct dstb_arrival turn;
	struct dstb_request req;
	struct dstb_leg leg;
};

static struct dstb_proxy *proxy_of(const struct dstb_client *client)
{
	return container_of(client, struct dstb_proxy, client);
}

/* ---- requests ---- */

static bool changes_data(const struct bio *bio)
{
	return op_is_write(bio_op(bio)) && bio_sectors(bio);
}

/* A write to a guest's disk may have to wait until the thread has made this machine its writer. */
static void add_held(struct dstb_proxy *proxy, struct bio *bio)
{
	bio_list_add(&proxy->held, bio);
	WRITE_ONCE(proxy->nr_held, proxy->nr_held + 1);
	if (!changes_data(bio))
		return;
	WRITE_ONCE(proxy->held_writes, proxy->held_writes + 1);
	if (proxy->guest && proxy->held_writes == 1)
		complete(proxy->news);
}

/* Holds or fails a bio. Returns false if the proxy is open, and @at_any_time is not set. */
static bool hold(struct dstb_proxy *proxy, struct bio *bio, bool at_any_time)
{
	unsigned long flags;
	enum dstb_proxy_mode mode;

	spin_lock_irqsave(&proxy->lock, flags);
	mode = proxy->mode == DSTB_PROXY_OPEN && at_any_time ? DSTB_PROXY_HOLDS : proxy->mode;
	if (mode == DSTB_PROXY_HOLDS)
		add_held(proxy, bio);
	spin_unlock_irqrestore(&proxy->lock, flags);
	if (mode == DSTB_PROXY_FAILS)
		bio_io_error(bio);
	return mode != DSTB_PROXY_OPEN;
}

/*
 * Holds or ends a write or a flush of a machine that is not the writer. Returns false if the route
 * gets it. The caller has a reference of @proxy->inflight, so a drain waits for its decision.
 */
static noinline bool withhold(struct dstb_proxy *proxy, struct bio *bio)
{
	enum dstb_proxy_mode writes;

	/* The guest of the next writer may flush what it has written on its old machine. */
	if (!changes_data(bio)) {
		if (dstb_proxy_has_unflushed(proxy) || READ_ONCE(proxy->writes) == DSTB_PROXY_HOLDS)
			return false;
		bio_endio(bio);
		return true;
	}
	scoped_guard(spinlock_irqsave, &proxy->lock) {
		writes = proxy->writes;
		if (writes == DSTB_PROXY_HOLDS)
			add_held(proxy, bio);
	}
	if (writes == DSTB_PROXY_FAILS)
		bio_io_error(bio);
	return writes != DSTB_PROXY_OPEN;
}

static void raise_to(atomic64_t *value, s64 least)
{
	s64 old = atomic64_read(value);

	while (old < least && !atomic64_try_cmpxchg(value, &old, least))
		;
}

/* Call this before the user sees the end of a write or a flush that has succeeded. */
static void track_cache(const struct proxy_io *io)
{
	struct dstb_proxy_flushes *flushes = &io->proxy->flushes;

	raise_to(&flushes->done, io->flush);
	if (io->req.nr_sectors && !(io->req.opf & REQ_FUA))
		raise_to(&flushes->needed, atomic64_read(&flushes->begun) + 1);
}

/* A part that was split off @bio may have failed already. Its error must stay. */
static void end_bio(struct bio *bio, blk_status_t status)
{
	if (status)
		bio->bi_status = status;
	bio_endio(bio);
}

static void report_broken(struct dstb_proxy *proxy)
{
	WRITE_ONCE(proxy->broken, true);
	complete(proxy->news);
}

/* A flush has no sectors, and counts as a write of one. A failed discard harms no program. */
static void note_failure(struct dstb_proxy *proxy, const struct bio *bio)
{
	if (bio_op(bio) == REQ_OP_DISCARD)
		return;
	guard(spinlock_irqsave)(&proxy->lock);
	proxy->failed[bio_data_dir(bio)] = (struct dstb_proxy_failure) {
		bio->bi_iter.bi_sector, bio_sectors(bio) ?: 1, get_jiffies_64()
	};
}

/* Returns the last READ or WRITE that has failed, unless that is long ago. Process context. */
struct dstb_proxy_failure dstb_proxy_last_failure(struct dstb_proxy *proxy, int rw)
{
	guard(spinlock_irq)(&proxy->lock);
	if (get_jiffies_64() - proxy->failed[rw].time > REMEMBERED)
		return (struct dstb_proxy_failure) {};
	return proxy->failed[rw];
}

/* BLK_STS_TRANSPORT means that the route has ended. */
static void end_io(struct proxy_io *io, blk_status_t status)
{
	struct dstb_proxy *proxy = io->proxy;
	bool flush = io->req.op == REQ_OP_FLUSH;
	struct bio *bio = io->req.bio;

	if (!flush && io->start_time)
		bio_end_io_acct(bio, io->start_time);
	mempool_free(io, &proxy->pool);
	if (unlikely(status) && status != BLK_STS_TRANSPORT && status != BLK_STS_NOTSUPP)
		note_failure(proxy, bio);
	if (flush && !status && READ_ONCE(proxy->lost_writes))
		status = BLK_STS_IOERR;
	if (status == BLK_STS_TRANSPORT) {
		hold(proxy, bio, true);
		report_broken(proxy);
	} else if (flush && !status && bio_sectors(bio)) {
		bio->bi_opf &= ~REQ_PREFLUSH;
		hold(proxy, bio, true);
		queue_work(proxy->endpoints.workers->submit, &proxy->held_work);
	} else {
		end_bio(bio, status);
	}
	percpu_ref_put(&proxy->inflight);
}

static void end_leg(struct dstb_leg *leg, blk_status_t status)
{
	struct proxy_io *io = container_of(leg, struct proxy_io, leg);

	dstb_endpoint_leg_ended(leg, status);
	if (!status && io->req.op != REQ_OP_FLUSH)
		atomic64_inc(&leg->counts->done[op_is_write(io->req.op)]);
	else if (status && status != BLK_STS_TRANSPORT)
		atomic64_inc(&leg->ep->stats.errors);
	end_io(io, status);
}

static void end_clone(struct bio *clone)
{
	struct proxy_io *io = clone->bi_private;
	blk_status_t status = clone->bi_status;

	bio_uninit(clone);
	if (io->turn.start)
		dstb_arrival_end(&io->proxy->arrivals, &io->turn);
	else if (op_is_write(io->req.op) && !status)
		track_cache(io);
	if (status && READ_ONCE(dstb_client_of(io->proxy->bdev)->dead))
		status = BLK_STS_TRANSPORT;
	else if (status == BLK_STS_TRANSPORT)
		status = BLK_STS_IOERR;
	end_io(io, status);
}

/* A new primary can't know what its predecessor has flushed. So a shared volume has no cache. */
static void start_clone(struct dstb_arrival *turn)
{
	struct proxy_io *io = container_of(turn, struct proxy_io, turn);
	struct bio *clone = &io->leg.bio;

	/* This allocates nothing: the bio has no integrity data or inline encryption. */
	bio_init_clone(io->proxy->bdev, clone, io->req.bio, GFP_NOIO);
	if (bio_op(clone) == REQ_OP_WRITE && io->turn.start)
		clone->bi_opf |= REQ_FUA;
	clone->bi_private = io;
	clone->bi_end_io = end_clone;
	submit_bio_noacct(clone);
}

static void start(struct dstb_proxy *proxy, struct bio *bio)
{
	struct proxy_io *io;
	bool flush;

	while (!percpu_ref_tryget_live(&proxy->inflight))
		if (hold(proxy, bio, false))
			return;
	if (unlikely(READ_ONCE(proxy->writes) != DSTB_PROXY_OPEN) && op_is_write(bio_op(bio)) &&
	    withhold(proxy, bio)) {
		percpu_ref_put(&proxy->inflight);
		return;
	}
	/* A volume takes a flush together with its data. An export does not. */
	flush = bio->bi_opf & REQ_PREFLUSH && !proxy->bdev;
	io = mempool_alloc(&proxy->pool, GFP_NOIO);
	io->proxy = proxy;
	io->start_time = 0;
	io->turn.start = NULL;
	io->flush = bio->bi_opf & REQ_PREFLUSH ? atomic64_inc_return(&proxy->flushes.begun) : 0;
	if (!flush && blk_queue_io_stat(proxy->disk->queue))
		io->start_time = bio_start_io_acct(bio);
	io->req = (struct dstb_request) {
		.end = end_leg, .bio = bio, .data = bio, .nr_legs = 1, .reach = DSTB_REACH_ANY,
		.op = flush ? REQ_OP_FLUSH : bio_op(bio),
		.opf = flush ? 0 : bio->bi_opf & ~REQ_OP_MASK,
		.nr_sectors = flush ? 0 : bio_sectors(bio),
	};
	if (proxy->bdev) {
		if (!op_is_write(io->req.op) || proxy->guest ||
		    dstb_arrival_add(&proxy->arrivals, &io->turn, bio->bi_iter.bi_sector,
				     bio_sectors(bio), start_clone))
			start_clone(&io->turn);
		return;
	}
	io->leg = (struct dstb_leg) {
		.req = &io->req, .sector = bio->bi_iter.bi_sector,
		.started_ns = dstb_meter_start(),
	};
	dstb_endpoint_leg_begins(proxy->ep, &io->leg, false);
	proxy->ep->ops->start(&io->leg);
}

static void held_work_fn(struct work_struct *work)
{
	struct dstb_proxy *proxy = container_of(work, struct dstb_proxy, held_work);
	struct bio_list bios = BIO_EMPTY_LIST;
	struct bio *bio;

	spin_lock_irq(&proxy->lock);
	bio_list_merge_init(&bios, &proxy->held);
	WRITE_ONCE(proxy->nr_held, 0);
	WRITE_ONCE(proxy->held_writes, 0);
	spin_unlock_irq(&proxy->lock);
	while ((bio = bio_list_pop(&bios)))
		start(proxy, bio);
}

/* A target ends the session of a command that it can't take. */
static blk_status_t check_bio(const struct dstb_proxy *proxy, struct bio *bio)
{
	if (op_is_write(bio_op(bio)) && proxy->opts.role == DST_ROLE_READER)
		return bio_sectors(bio) ? BLK_STS_IOERR : BLK_STS_NOTSUPP;
	if (bio_op(bio) != REQ_OP_READ && bio_op(bio) != REQ_OP_WRITE &&
	    bio_op(bio) != REQ_OP_DISCARD && bio_op(bio) != REQ_OP_WRITE_ZEROES)
		return BLK_STS_NOTSUPP;
	if (!dstb_bio_is_aligned(bio) || (!bio_sectors(bio) && !(bio->bi_opf & REQ_PREFLUSH)))
		return BLK_STS_INVAL;
	return BLK_STS_OK;
}

static void proxy_submit_bio(struct bio *bio)
{
	struct dstb_proxy *proxy = proxy_of(bio->bi_bdev->bd_disk->private_data);
	blk_status_t status = check_bio(proxy, bio);

	if (status) {
		end_bio(bio, status);
		return;
	}
	bio = bio_split_to_limits(bio);
	if (bio)
		start(proxy, bio);
}

/* ---- the route ---- */

/* Sets the text that says why requests wait. Any context. */
void dstb_proxy_set_why(struct dstb_proxy *proxy, const char *why)
{
	unsigned long flags;

	spin_lock_irqsave(&proxy->lock, flags);
	strscpy(proxy->why, why);
	spin_unlock_irqrestore(&proxy->lock, flags);
}

static void node_lost(struct dstb_endpoint *ep, u32 bye, const char *reason)
{
	struct dstb_proxy *proxy = proxy_of(ep->group->client);

	if (bye == DST_WIRE_EFENCED)
		WRITE_ONCE(proxy->fenced, true);
	dstb_proxy_set_why(proxy, reason);
	report_broken(proxy);
}

static void node_suspending(struct dstb_endpoint *ep)
{
	node_lost(ep, 0, "its export is suspended");
}

static void fill_stacking(const struct dstb_client *client, struct dst_wire_hello *hello)
{
	dstb_stacking_fill_disk(client, READ_ONCE(proxy_of(client)->device.disk), hello);
}

static const struct dstb_owner_ops proxy_ops = {
	.session.suspending = node_suspending,
	.session.lost = node_lost,
	.session.requeue = dstb_leg_unreachable,
};

static const char *why_incompatible(const struct dstb_proxy *proxy)
{
	const struct dstb_endpoint_disk *disk = &proxy->ep->disk;
	const struct request_queue *queue = proxy->disk->queue;

	if (disk->size < get_capacity(proxy->disk))
		return "is smaller than before";
	if (disk->lim.logical_block_size > queue_logical_block_size(queue))
		return "has larger blocks than before";
	if (disk->max_sectors < queue_max_hw_sectors(queue))
		return "has a smaller maximum request size than before";
	return NULL;
}

/**
 * dstb_proxy_connect() - open a session, for dstb_proxy_open()
 * @proxy:	the proxy, without a route
 * @to:		an export of another machine
 * @resume:	go on even if the export has restarted, and can't know its last writer
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps, seconds at most.
 * Return: 0 or a negative errno; -EOWNERDEAD if that needs @resume.
 */
int dstb_proxy_connect(struct dstb_proxy *proxy, const struct dstb_location *to, bool resume,
		       struct dstb_errmsg *errmsg)
{
	/* The requests that wait are older than the writes of any other machine. */
	bool again = proxy->disk && dstb_role_writes(proxy->opts.role);
	struct dstb_endpoint *ep = proxy->ep;
	const struct dstb_needs any = {};
	const char *why;
	int err;

	dstb_endpoint_relocate(ep, to);
	WRITE_ONCE(proxy->broken, false);
	err = dstb_endpoint_reopen(ep, again ? DSTB_OPEN_IF_LAST : DSTB_OPEN_IF_FREE, &any, errmsg);
	if (err == -EOWNERDEAD && resume) {
		errmsg->text[0] = 0;
		err = dstb_endpoint_reopen(ep, DSTB_OPEN_IF_FREE, &any, errmsg);
	}
	WRITE_ONCE(proxy->needs_resume, err == -EOWNERDEAD);
	if (err == -EREMCHG)
		WRITE_ONCE(proxy->fenced, true);
	if (err)
		return err;
	why = proxy->disk ? why_incompatible(proxy) : NULL;
	if (!why && ep->disk.read_only && proxy->opts.role != DST_ROLE_READER)
		why = "is read-only";
	if (!why)
		return 0;
	dstb_endpoint_close(ep);
	return dstb_error(errmsg, -EMEDIUMTYPE, "export '%s' %s", to->export, why);
}

/**
 * dstb_proxy_open() - send the requests to a route
 * @proxy:	the proxy; shut. Requests may be left only if the route is the same as before
 * @bdev:	a volume of this machine, until the proxy has drained; NULL: the connected export
 *
 * Context: process, may sleep.
 */
void dstb_proxy_open(struct dstb_proxy *proxy, struct block_device *bdev)
{
	proxy->bdev = bdev;
	if (bdev)
		WRITE_ONCE(proxy->broken, false);
	percpu_ref_resurrect(&proxy->inflight);
	/* The last put may not have completed @drained yet. That must not end the next wait. */
	synchronize_rcu_expedited();
	spin_lock_irq(&proxy->lock);
	WRITE_ONCE(proxy->mode, DSTB_PROXY_OPEN);
	proxy->why[0] = 0;
	spin_unlock_irq(&proxy->lock);
	queue_work(proxy->endpoints.workers->submit, &proxy->held_work);
}

/**
 * dstb_proxy_shut() - send no more requests to the route
 * @proxy:	the proxy
 * @mode:	what happens to them, and to those that come back
 *
 * Context: process.
 */
void dstb_proxy_shut(struct dstb_proxy *proxy, enum dstb_proxy_mode mode)
{
	bool was_open = dstb_proxy_is_open(proxy);

	spin_lock_irq(&proxy->lock);
	WRITE_ONCE(proxy->mode, mode);
	spin_unlock_irq(&proxy->lock);
	if (was_open) {
		reinit_completion(&proxy->drained);
		percpu_ref_kill(&proxy->inflight);
	}
	if (mode == DSTB_PROXY_FAILS)
		queue_work(proxy->endpoints.workers->submit, &proxy->held_work);
}

/* Decides about the next writes to a guest's disk, and about those that wait. Process context. */
void dstb_proxy_set_writes(struct dstb_proxy *proxy, enum dstb_proxy_mode writes)
{
	if (proxy->writes == writes)
		return;
	scoped_guard(spinlock_irq, &proxy->lock)
		WRITE_ONCE(proxy->writes, writes);
	if (writes != DSTB_PROXY_HOLDS)
		queue_work(proxy->endpoints.workers->submit, &proxy->held_work);
}

/* Returns true if the route of a shut proxy has no request left within @timeout jiffies. */
bool dstb_proxy_drain(struct dstb_proxy *proxy, unsigned long timeout)
{
	return wait_for_completion_timeout(&proxy->drained, timeout);
}

/**
 * dstb_proxy_disconnect() - end the session of a shut proxy, and take its requests back
 * @proxy:	the proxy
 * @bye_flags:	DST_WIRE_F_*; the target gets them only if no request is under way
 *
 * Context: process, may sleep.
 */
void dstb_proxy_disconnect(struct dstb_proxy *proxy, u16 bye_flags)
{
	WRITE_ONCE(proxy->client.bye_flags, bye_flags);
	dstb_endpoint_close(proxy->ep);
	WRITE_ONCE(proxy->client.bye_flags, 0);
	dstb_proxy_drain(proxy, MAX_SCHEDULE_TIMEOUT);
}

/* Takes the settings of the volume. A session keeps its digests. May sleep. */
void dstb_proxy_configure(struct dstb_proxy *proxy, const struct dstb_settings *settings)
{
	u32 i;

	for (i = 0; i < DST_NR_SETTINGS; i++)
		WRITE_ONCE(proxy->settings.of[i], settings->of[i]);
	if (!dstb_client_set_use(&proxy->client, settings->of[DST_SET_SCAN_CONTENTS],
				 settings->of[DST_SET_ROLLBACK]))
		return;
	dstb_device_changed(&proxy->device);
	if (proxy->disk)
		queue_work(system_long_wq, &proxy->scan_work);
}

/* Enlarges the block device, if it exists and is smaller. Its route has that size. */
void dstb_proxy_grow(struct dstb_proxy *proxy, u64 sectors)
{
	if (!proxy->disk)
		return;
	sectors = round_down(sectors, queue_logical_block_size(proxy->disk->queue) >> SECTOR_SHIFT);
	if (sectors > get_capacity(proxy->disk))
		set_capacity_and_notify(proxy->disk, sectors);
}

/* ---- the block device ---- */

static void proxy_release(struct kref *kref)
{
	struct dstb_proxy *proxy = container_of(kref, struct dstb_proxy, kref);

	percpu_ref_exit(&proxy->inflight);
	dstb_device_exit(&proxy->device);
	kfree(proxy);
	module_put(THIS_MODULE);
}

static int proxy_open(struct gendisk *disk, blk_mode_t mode)
{
	struct dstb_proxy *proxy = proxy_of(disk->private_data);

	return dstb_device_open(&proxy->device, &proxy->client);
}

static void proxy_close(struct gendisk *disk)
{
	dstb_device_release(&proxy_of(disk->private_data)->device);
}

static void proxy_free_disk(struct gendisk *disk)
{
	kref_put(&proxy_of(disk->private_data)->kref, proxy_release);
}

static const struct block_device_operations proxy_fops = {
	.owner = THIS_MODULE,
	.submit_bio = proxy_submit_bio,
	.open = proxy_open,
	.release = proxy_close,
	.free_disk = proxy_free_disk,
};

static bool proxy_is_blocked(const struct dstb_client *client)
{
	return READ_ONCE(proxy_of(client)->mode) == DSTB_PROXY_HOLDS;
}

static void scan_work_fn(struct work_struct *work)
{
	struct dstb_proxy *proxy = container_of(work, struct dstb_proxy, scan_work);

	dstb_device_scan(proxy->disk);
	WRITE_ONCE(proxy->device.scanned, true);
	complete(proxy->news);
}

/**
 * dstb_proxy_add() - add the block device. Its partitions follow in @proxy->scan_work
 * @proxy:	the proxy, open
 * @lim:	the limits of all its routes
 * @sectors:	its size
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep. Does not wait for the route.
 * Return: 0 or a negative errno.
 */
int dstb_proxy_add(struct dstb_proxy *proxy, struct queue_limits *lim, u64 sectors,
		   struct dstb_errmsg *errmsg)
{
	struct gendisk *disk;
	int err;

	lim->features = (lim->features & ~BLK_FEAT_NOWAIT) | BLK_FEAT_IO_STAT;
	disk = blk_alloc_disk(lim, NUMA_NO_NODE);
	if (IS_ERR(disk))
		return dstb_error(errmsg, PTR_ERR(disk), "can't create the block device: %s",
				  dstb_strerror(PTR_ERR(disk)));
	disk->fops = &proxy_fops;
	disk->private_data = &proxy->client;
	set_capacity(disk, sectors);
	set_disk_ro(disk, proxy->opts.role == DST_ROLE_READER);
	/* Dropped by proxy_free_disk(), which runs only if the disk was added. */
	kref_get(&proxy->kref);
	WRITE_ONCE(proxy->disk, disk);
	err = dstb_device_add(&proxy->device, disk);
	if (!err) {
		queue_work(system_long_wq, &proxy->scan_work);
		return 0;
	}
	WRITE_ONCE(proxy->disk, NULL);
	put_disk(disk);
	dstb_device_exit(&proxy->device);
	dstb_device_init(&proxy->device);
	kref_put(&proxy->kref, proxy_release);
	return dstb_error(errmsg, err, "can't add the block device: %s", dstb_strerror(err));
}

static void inflight_release(struct percpu_ref *ref)
{
	complete_all(&container_of(ref, struct dstb_proxy, inflight)->drained);
}

/**
 * dstb_proxy_destroy() - fail the requests of a proxy, and remove it
 * @proxy:	the proxy, or NULL. It has drained, or its route is an export
 *
 * Context: process, may sleep.
 */
void dstb_proxy_destroy(struct dstb_proxy *proxy)
{
	if (!proxy)
		return;
	if (proxy->ep) {
		dstb_proxy_shut(proxy, DSTB_PROXY_FAILS);
		dstb_proxy_disconnect(proxy, 0);
		flush_work(&proxy->held_work);
		flush_work(&proxy->arrivals.work);
	}
	if (proxy->disk) {
		if (READ_ONCE(proxy->device.openers))
			blk_mark_disk_dead(proxy->disk);
		flush_work(&proxy->scan_work);
		dstb_device_del(&proxy->device);
		put_disk(proxy->disk);
	}
	dstb_endpoint_free(proxy->ep);
	mempool_exit(&proxy->pool);
	dstb_endpoints_exit(&proxy->endpoints);
	kref_put(&proxy->kref, proxy_release);
}

/**
 * dstb_proxy_create() - make a proxy without a route and without a block device
 * @like:	has the name, the uuid, the namespace and the failover time
 * @opts:	how it uses an export
 * @news:	is completed when the route breaks
 *
 * Context: process, may sleep. The caller holds a reference on the module.
 * Return: the proxy, or NULL without memory.
 */
struct dstb_proxy *dstb_proxy_create(const struct dstb_client *like,
				     const struct dstb_options *opts, struct completion *news)
{
	static const struct dstb_location nowhere = {};
	struct dstb_proxy *proxy = kzalloc(sizeof(*proxy), GFP_KERNEL);

	if (!proxy)
		return NULL;
	__module_get(THIS_MODULE);
	kref_init(&proxy->kref);
	proxy->news = news;
	proxy->writes = DSTB_PROXY_OPEN;
	proxy->opts = *opts;
	proxy->opts.use = DSTB_USE_RAW;
	proxy->endpoints = (struct dstb_endpoints) {
		.ops = &proxy_ops, .client = &proxy->client, .opts = &proxy->opts,
		.settings = &proxy->settings, .device = &proxy->device,
	};
	dstb_client_init_like(&proxy->client, like);
	proxy->client.fill_stacking = fill_stacking;
	proxy->client.is_blocked = proxy_is_blocked;
	dstb_device_init(&proxy->device);
	init_completion(&proxy->drained);
	complete_all(&proxy->drained);
	spin_lock_init(&proxy->lock);
	INIT_WORK(&proxy->held_work, held_work_fn);
	INIT_WORK(&proxy->scan_work, scan_work_fn);
	if (!dstb_endpoints_init(&proxy->endpoints) &&
	    !mempool_init_kmalloc_pool(&proxy->pool, POOL_MIN, sizeof(struct proxy_io)) &&
	    !percpu_ref_init(&proxy->inflight, inflight_release, PERCPU_REF_INIT_DEAD, GFP_KERNEL))
		proxy->ep = dstb_endpoint_alloc(&proxy->endpoints, &nowhere, 0);
	if (!proxy->ep) {
		dstb_proxy_destroy(proxy);
		return NULL;
	}
	proxy->ep->in_service = true;
	dstb_arrivals_init(&proxy->arrivals, proxy->endpoints.workers->submit);
	return proxy;
}
