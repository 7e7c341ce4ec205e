// SPDX-License-Identifier: GPL-2.0
/*
 * Disks in memory that behave as badly as real ones: each request takes a random time, what was
 * not flushed may be lost with the power, and requests hang or fail when they are told to. For
 * selftests/sim, where random numbers come from the seed.
 *
 * A line written to /sys/module/simdisk/parameters/command is one: DISK VERB [NUMBER [NUMBER]]
 *	add SECTORS CACHE	make /dev/simDISK; with a volatile write cache if CACHE is not 0
 *	remove			forget it
 *	off PERCENT		power off, and so many per cent of what was not flushed is lost
 *	on			power on: the same contents, another device (diskseq)
 *	grow SECTORS		becomes larger by so many
 *	delay MIN MAX		how long a request takes, in microseconds
 *	hang WHICH, fail WHICH	1: reads, 2: all others, 3: both, 4: flushes; until it is set to 0
 *	bad SECTOR COUNT	these can't be read until they are written
 *	mend SECTOR		all from this one on can be read again
 *	garble SECTOR		a byte of it changes
 *	save, restore		remember the contents; put the disk back to what was remembered
 *	blank			as a new disk
 *	clone FROM PERCENT	while it is off: becomes what disk FROM would be after "off PERCENT"
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blk-mq.h>
#include <linux/hrtimer.h>
#include <linux/module.h>
#include <linux/prandom.h>
#include <linux/random.h>
#include <linux/xarray.h>

#define NR_DISKS 16
#define UNREADABLE XA_MARK_0

enum which {
	READS = 1,
	OTHERS = 2,
	FLUSHES = 4,
};

/**
 * struct sim_disk - a disk; its contents outlive the device
 * @set:	tags of its requests
 * @disk:	the device; NULL while the power is off
 * @lock:	protects what follows
 * @sectors:	size
 * @data:	the sectors, each an allocation of 512 bytes; none: zeroes
 * @durable:	of each sector that was written and not flushed: what it was before, or ZEROES
 * @saved:	the sectors as they were remembered
 * @random:	decides how long a request takes, and what is lost
 * @cache:	has a volatile write cache
 * @off:	has no power
 * @hang:	enum which requests never end
 * @fail:	enum which requests fail
 * @min_us:	a request takes at least so long
 * @max_us:	and at most so long
 */
struct sim_disk {
	struct blk_mq_tag_set set;
	struct gendisk *disk;
	spinlock_t lock; /* what follows */
	u64 sectors;
	struct xarray data;
	struct xarray durable;
	struct xarray saved;
	struct rnd_state random;
	bool cache;
	bool off;
	u32 hang;
	u32 fail;
	u32 min_us;
	u32 max_us;
};

#define ZEROES xa_mk_value(0)

static struct sim_disk *disks[NR_DISKS];

static u32 below(struct sim_disk *d, u32 limit)
{
	return prandom_u32_state(&d->random) % limit;
}

static void free_sector(void *sector)
{
	if (!xa_is_value(sector))
		kfree(sector);
}

/* ---- contents; all with @lock held ---- */

static void forget_all(struct xarray *sectors)
{
	unsigned long i;
	void *sector;

	xa_for_each(sectors, i, sector)
		free_sector(sector);
	xa_destroy(sectors);
}

static int copy_all(struct xarray *to, struct xarray *from)
{
	unsigned long i;
	void *sector;

	forget_all(to);
	xa_for_each(from, i, sector) {
		void *copy = sector == ZEROES ? ZEROES : kmemdup(sector, SECTOR_SIZE, GFP_ATOMIC);

		if (!copy || xa_err(xa_store(to, i, copy, GFP_ATOMIC)))
			return -ENOMEM;
	}
	return 0;
}

/* What was there before is remembered until it is flushed. */
static void replace(struct sim_disk *d, u64 sector, void *with, bool durable)
{
	void *old = with ? xa_store(&d->data, sector, with, GFP_ATOMIC) :
			   xa_erase(&d->data, sector);

	if (WARN_ON_ONCE(xa_is_err(old)))
		return;
	if (with)
		xa_clear_mark(&d->data, sector, UNREADABLE);
	if (!d->cache || durable) {
		free_sector(xa_erase(&d->durable, sector));
	} else if (!xa_load(&d->durable, sector)) {
		xa_store(&d->durable, sector, old ?: ZEROES, GFP_ATOMIC);
		return;
	}
	kfree(old);
}

static void lose_cache(struct sim_disk *d, u32 percent)
{
	unsigned long i;
	void *before;

	xa_for_each(&d->durable, i, before) {
		xa_erase(&d->durable, i);
		if (below(d, 100) >= percent)
			free_sector(before);
		else if (before == ZEROES)
			kfree(xa_erase(&d->data, i));
		else
			kfree(xa_store(&d->data, i, before, GFP_ATOMIC));
	}
}

/* ---- requests ---- */

static blk_status_t read_sectors(struct sim_disk *d, u64 sector, void *to, u32 bytes)
{
	for (; bytes; bytes -= SECTOR_SIZE, to += SECTOR_SIZE, sector++) {
		const void *from = xa_load(&d->data, sector);

		if (from && xa_get_mark(&d->data, sector, UNREADABLE))
			return BLK_STS_MEDIUM;
		if (from)
			memcpy(to, from, SECTOR_SIZE);
		else
			memset(to, 0, SECTOR_SIZE);
	}
	return BLK_STS_OK;
}

static blk_status_t write_sectors(struct sim_disk *d, u64 sector, const void *from, u32 bytes,
				  bool durable)
{
	for (; bytes; bytes -= SECTOR_SIZE, from += SECTOR_SIZE, sector++) {
		void *copy = kmemdup(from, SECTOR_SIZE, GFP_ATOMIC);

		if (!copy)
			return BLK_STS_RESOURCE;
		replace(d, sector, copy, durable);
	}
	return BLK_STS_OK;
}

/* So many sectors of it; all, unless the power goes in the middle. */
static blk_status_t transfer(struct sim_disk *d, struct request *rq, u32 sectors)
{
	bool fua = rq->cmd_flags & REQ_FUA;
	u64 sector = blk_rq_pos(rq);
	struct req_iterator iter;
	struct bio_vec bvec;
	blk_status_t err;

	rq_for_each_segment(bvec, rq, iter) {
		u32 bytes = min(bvec.bv_len, sectors << SECTOR_SHIFT);
		void *at = bvec_kmap_local(&bvec);

		err = rq_data_dir(rq) == READ ? read_sectors(d, sector, at, bytes) :
						write_sectors(d, sector, at, bytes, fua);
		kunmap_local(at);
		if (err)
			return err;
		sector += bytes >> SECTOR_SHIFT;
		sectors -= bytes >> SECTOR_SHIFT;
	}
	return BLK_STS_OK;
}

static blk_status_t carry_out(struct sim_disk *d, struct request *rq)
{
	u32 i;

	switch (req_op(rq)) {
	case REQ_OP_FLUSH:
		forget_all(&d->durable);
		return BLK_STS_OK;
	case REQ_OP_DISCARD:
	case REQ_OP_WRITE_ZEROES:
		for (i = 0; i < blk_rq_sectors(rq); i++)
			replace(d, blk_rq_pos(rq) + i, NULL, rq->cmd_flags & REQ_FUA);
		return BLK_STS_OK;
	default:
		return transfer(d, rq, blk_rq_sectors(rq));
	}
}

static enum hrtimer_restart end_request(struct hrtimer *timer)
{
	struct request *rq = blk_mq_rq_from_pdu(timer);
	struct sim_disk *d = rq->q->queuedata;
	u32 which = req_op(rq) == REQ_OP_READ ? READS : OTHERS;
	blk_status_t err = BLK_STS_IOERR;
	unsigned long flags;

	if (req_op(rq) == REQ_OP_FLUSH)
		which |= FLUSHES;
	spin_lock_irqsave(&d->lock, flags);
	if (!d->off && d->hang & which) {
		spin_unlock_irqrestore(&d->lock, flags);
		hrtimer_forward_now(timer, ms_to_ktime(500));
		return HRTIMER_RESTART;
	}
	if (!d->off && !(d->fail & which))
		err = carry_out(d, rq);
	else if (d->off && req_op(rq) == REQ_OP_WRITE)
		/* The power went while it was being written. */
		transfer(d, rq, below(d, blk_rq_sectors(rq) + 1));
	spin_unlock_irqrestore(&d->lock, flags);
	blk_mq_end_request(rq, err);
	return HRTIMER_NORESTART;
}

static blk_status_t queue_rq(struct blk_mq_hw_ctx *hctx, const struct blk_mq_queue_data *bd)
{
	struct sim_disk *d = hctx->queue->queuedata;
	struct hrtimer *timer = blk_mq_rq_to_pdu(bd->rq);
	unsigned long flags;
	u32 us;

	blk_mq_start_request(bd->rq);
	spin_lock_irqsave(&d->lock, flags);
	us = d->min_us + below(d, d->max_us - d->min_us + 1);
	spin_unlock_irqrestore(&d->lock, flags);
	hrtimer_setup(timer, end_request, CLOCK_MONOTONIC, HRTIMER_MODE_REL);
	hrtimer_start(timer, us_to_ktime(us), HRTIMER_MODE_REL);
	return BLK_STS_OK;
}

static enum blk_eh_timer_return timed_out(struct request *rq)
{
	return BLK_EH_RESET_TIMER;
}

static const struct blk_mq_ops mq_ops = {
	.queue_rq = queue_rq,
	.timeout = timed_out,
};

static const struct block_device_operations disk_ops = {
	.owner = THIS_MODULE,
};

/* ---- commands ---- */

static int power_on(struct sim_disk *d, u32 nr)
{
	struct queue_limits limits = {
		.logical_block_size = SECTOR_SIZE,
		.max_hw_sectors = 2048,
		.max_hw_discard_sectors = 8192,
		.max_write_zeroes_sectors = 8192,
		.features = d->cache ? BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA : 0,
	};
	struct gendisk *disk;
	int err;

	if (d->disk)
		return -EBUSY;
	disk = blk_mq_alloc_disk(&d->set, &limits, d);
	if (IS_ERR(disk))
		return PTR_ERR(disk);
	disk->fops = &disk_ops;
	disk->private_data = d;
	/* Nobody is to read it before it is there: reads may hang. */
	disk->flags |= GENHD_FL_NO_PART;
	snprintf(disk->disk_name, DISK_NAME_LEN, "sim%u", nr);
	set_capacity(disk, d->sectors);
	d->off = false;
	err = add_disk(disk);
	if (err)
		put_disk(disk);
	else
		d->disk = disk;
	return err;
}

static void power_off(struct sim_disk *d, u32 percent)
{
	spin_lock_irq(&d->lock);
	d->off = true;
	spin_unlock_irq(&d->lock);
	if (d->disk) {
		/* Waits for requests, whose contents are in the cache, too. */
		del_gendisk(d->disk);
		put_disk(d->disk);
		d->disk = NULL;
	}
	spin_lock_irq(&d->lock);
	lose_cache(d, percent);
	spin_unlock_irq(&d->lock);
}

static int add(u32 nr, u64 sectors, bool cache)
{
	struct sim_disk *d = kzalloc(sizeof(*d), GFP_KERNEL);
	int err;

	if (!d)
		return -ENOMEM;
	spin_lock_init(&d->lock);
	xa_init_flags(&d->data, XA_FLAGS_LOCK_IRQ);
	xa_init_flags(&d->durable, XA_FLAGS_LOCK_IRQ);
	xa_init_flags(&d->saved, XA_FLAGS_LOCK_IRQ);
	prandom_seed_state(&d->random, get_random_u64());
	d->sectors = sectors;
	d->cache = cache;
	d->min_us = 1000;
	d->max_us = 20000;
	d->set.ops = &mq_ops;
	d->set.nr_hw_queues = 1;
	d->set.queue_depth = 64;
	d->set.numa_node = NUMA_NO_NODE;
	d->set.cmd_size = sizeof(struct hrtimer);
	err = blk_mq_alloc_tag_set(&d->set);
	if (err) {
		kfree(d);
		return err;
	}
	disks[nr] = d;
	return power_on(d, nr);
}

static void remove(u32 nr)
{
	struct sim_disk *d = disks[nr];

	disks[nr] = NULL;
	power_off(d, 0);
	blk_mq_free_tag_set(&d->set);
	forget_all(&d->data);
	forget_all(&d->durable);
	forget_all(&d->saved);
	kfree(d);
}

static int spoil(struct sim_disk *d, u64 sector)
{
	if (!xa_load(&d->data, sector)) {
		void *zeroes = kzalloc(SECTOR_SIZE, GFP_ATOMIC);

		if (!zeroes || xa_err(xa_store(&d->data, sector, zeroes, GFP_ATOMIC)))
			return -ENOMEM;
	}
	xa_set_mark(&d->data, sector, UNREADABLE);
	return 0;
}

static void mend(struct sim_disk *d, u64 first)
{
	unsigned long i;
	void *sector;

	xa_for_each_marked(&d->data, i, sector, UNREADABLE)
		if (i >= first)
			xa_clear_mark(&d->data, i, UNREADABLE);
}

/* What must not be interrupted by requests. */
static int set(struct sim_disk *d, const char *verb, u64 a, u64 b)
{
	int err;
	u64 i;

	if (!strcmp(verb, "delay")) {
		d->min_us = a;
		d->max_us = max(a, b);
	} else if (!strcmp(verb, "grow")) {
		d->sectors += a;
	} else if (!strcmp(verb, "hang")) {
		d->hang = a;
	} else if (!strcmp(verb, "fail")) {
		d->fail = a;
	} else if (!strcmp(verb, "bad")) {
		for (i = a, err = 0; i < a + b && !err; i++)
			err = spoil(d, i);
		return err;
	} else if (!strcmp(verb, "mend")) {
		mend(d, a);
	} else if (!strcmp(verb, "garble")) {
		u8 *sector = xa_load(&d->data, a);

		if (sector)
			sector[below(d, SECTOR_SIZE)]++;
	} else if (!strcmp(verb, "save")) {
		return copy_all(&d->saved, &d->data);
	} else if (!strcmp(verb, "restore")) {
		forget_all(&d->durable);
		return copy_all(&d->data, &d->saved);
	} else if (!strcmp(verb, "blank")) {
		forget_all(&d->durable);
		forget_all(&d->data);
	} else {
		return -EINVAL;
	}
	return 0;
}

/* @to is off, so no request uses its contents. */
static int clone(struct sim_disk *to, struct sim_disk *from, u32 percent)
{
	int err;

	spin_lock_irq(&from->lock);
	to->sectors = from->sectors;
	err = copy_all(&to->data, &from->data) ?: copy_all(&to->durable, &from->durable);
	spin_unlock_irq(&from->lock);
	lose_cache(to, percent);
	return err;
}

static int command_set(const char *text, const struct kernel_param *param)
{
	struct sim_disk *d;
	char verb[16] = "";
	u64 a = 0, b = 0;
	int err;
	u32 nr;

	if (sscanf(text, "%u %15s %llu %llu", &nr, verb, &a, &b) < 2 || nr >= NR_DISKS)
		return -EINVAL;
	d = disks[nr];
	if (!strcmp(verb, "add"))
		return d ? -EEXIST : add(nr, a, b);
	if (!d)
		return -ENODEV;
	if (!strcmp(verb, "remove")) {
		remove(nr);
		return 0;
	}
	if (!strcmp(verb, "on"))
		return power_on(d, nr);
	if (!strcmp(verb, "off")) {
		power_off(d, a);
		return 0;
	}
	if (!strcmp(verb, "clone"))
		return !d->disk && a < NR_DISKS && disks[a] ? clone(d, disks[a], b) : -EINVAL;
	spin_lock_irq(&d->lock);
	err = set(d, verb, a, b);
	spin_unlock_irq(&d->lock);
	if (!strcmp(verb, "grow") && d->disk)
		set_capacity(d->disk, d->sectors);
	return err;
}

static const struct kernel_param_ops command_ops = { .set = command_set };
module_param_cb(command, &command_ops, NULL, 0200);
MODULE_PARM_DESC(command, "DISK VERB [NUMBER [NUMBER]]: see the head of simdisk.c");

static int __init simdisk_init(void)
{
	return 0;
}

static void __exit simdisk_exit(void)
{
	u32 nr;

	for (nr = 0; nr < NR_DISKS; nr++)
		if (disks[nr])
			remove(nr);
}

module_init(simdisk_init);
module_exit(simdisk_exit);
MODULE_DESCRIPTION("disks that fail when they are told to");
MODULE_LICENSE("GPL");
