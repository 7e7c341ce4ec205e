// SPDX-License-Identifier: GPL-2.0
/*
 * Disks in memory that behave as badly as real ones: each request takes a random time, what was
 * not flushed may be lost with the power, and requests hang or fail when they are told to. For
 * selftests/sim, where random numbers come from the seed. Only sectors with data take memory.
 *
 * A line written to /sys/module/simdisk/parameters/command is one: DISK VERB [NUMBER]...
 *	add SECTORS CACHE	make /dev/simDISK; with a volatile write cache if CACHE is not 0
 *	remove			forget it
 *	off PERCENT		power off, and so many per cent of what was not flushed is lost
 *	cut COUNT		the power goes during that write or flush from now; "off" follows
 *	on			power on: the same contents, another device (diskseq)
 *	grow SECTORS		becomes larger by so many
 *	delay MIN MAX		how long a request takes, in microseconds
 *	rate MB			it moves so many MB in a second; 0: no limit
 *	flush US		a flush, or a write with FUA, takes so much longer
 *	seek US			a read or write that does not continue the last one keeps the
 *				whole disk busy for so long. It needs a rate
 *	slow SECTOR COUNT MS	a write to one of these takes so much longer; COUNT 0 ends it
 *	zeroes CAN, discard CAN	0: it has no such command
 *	thin CHUNK STALE	it allocates chunks of so many sectors, and a discard frees only
 *				whole ones. A free chunk reads as zeroes. If STALE is not 0, the
 *				rest of a new chunk has old data, as in a pool that does not zero
 *	skip PERCENT		a thin disk acknowledges so many discards without doing them
 *	reserve CAN		0: a thin disk ignores REQ_NOUNMAP, as one that compresses does
 *	pool SECTORS		a thin disk has no space beyond so many; 0: no limit
 *	stale SECTOR COUNT	these have the data of an earlier user
 *	hang WHICH, fail WHICH	1: reads, 2: all others, 3: both, 4: flushes; 0 ends it. A second
 *				number spares the sectors before it
 *	bad SECTOR COUNT	these can't be read until they are written
 *	retry MS		a read of a bad sector keeps the whole disk busy for so long
 *	mend SECTOR		all from this one on can be read again
 *	garble SECTOR		a byte of it changes
 *	save, restore		remember the contents; put the disk back to them
 *	blank			as a new disk
 *	clone FROM PERCENT	while it is off: gets what disk FROM has after "off PERCENT"
 *
 * /sys/kernel/debug/simdisk/DISK/ shows a disk, also one that is off or hangs:
 *	allocated		sectors that a thin disk has taken from its pool
 *	contents		its sectors. A bad one fails with ENODATA until a request has
 *				failed on it, and then with EIO. A write is durable at once
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blk-mq.h>
#include <linux/debugfs.h>
#include <linux/hrtimer.h>
#include <linux/module.h>
#include <linux/prandom.h>
#include <linux/random.h>
#include <linux/unaligned.h>
#include <linux/xarray.h>

#define NR_DISKS 32
#define UNREADABLE XA_MARK_0
#define NOTICED XA_MARK_1 /* a request has failed on it */
#define GIB 2097152U /* sectors */
#define MODEL_BYTES (SECTOR_SIZE - sizeof(u32))

enum which {
	READS = 1,
	OTHERS = 2,
	FLUSHES = 4,
};

/**
 * struct sim_disk - a disk; its contents outlive the device
 * @set:	tags of its requests
 * @disk:	the device; NULL while the power is off
 * @folder:	in debugfs
 * @lock:	protects what follows
 * @sectors:	size
 * @data:	the sectors, each an allocation of 512 bytes, ZEROES, STALE or from by_model();
 *		none: zeroes. A chunk that is allocated has all its sectors here
 * @model:	the number of the last model that it has made, or 0
 * @durable:	of each sector that was written and not flushed: what it was before, or ZEROES
 * @saved:	the sectors as they were remembered
 * @random:	decides how long a request takes, and what is lost
 * @cache:	has a volatile write cache
 * @off:	has no power
 * @cut:	counts writes and flushes down until the power goes; 0: never
 * @hang:	enum which requests never end
 * @fail:	enum which requests fail
 * @spared:	requests that begin before this sector neither hang nor fail
 * @min_us:	a request takes at least so long
 * @max_us:	and at most so long
 * @rate:	bytes in a microsecond, or 0
 * @busy_until:	when it has moved the data of all requests so far
 * @flush_us:	that a flush or a write with FUA takes longer
 * @seek_us:	that it needs to get to another place
 * @head:	the sector after the last read or write
 * @retry_ms:	for which it tries to read a bad sector
 * @retry_until: when it gives that up
 * @slow:	the place that is slow: its first sector, its length and the delay
 * @no_zeroes:	has no command that writes zeroes
 * @no_discard:	has no command that discards
 * @no_reserve:	ignores REQ_NOUNMAP
 * @chunk:	sectors that it allocates at a time; 0 if it is not thin
 * @skip:	the percentage of discards that free no chunk
 * @fresh:	what a new chunk holds: ZEROES or STALE
 * @allocated:	sectors in its chunks
 * @pool:	the limit of @allocated, or 0
 */
struct sim_disk {
	struct blk_mq_tag_set set;
	struct gendisk *disk;
	struct dentry *folder;
	spinlock_t lock; /* what follows */
	u64 sectors;
	struct xarray data;
	u32 model;
	struct xarray durable;
	struct xarray saved;
	struct rnd_state random;
	bool cache;
	bool off;
	u32 cut;
	u32 hang;
	u32 fail;
	u64 spared;
	u32 min_us;
	u32 max_us;
	u32 rate;
	ktime_t busy_until;
	u32 flush_us;
	u32 seek_us;
	u64 head;
	u32 retry_ms;
	ktime_t retry_until;
	struct {
		u64 first;
		u64 count;
		u32 ms;
	} slow;
	bool no_zeroes;
	bool no_discard;
	bool no_reserve;
	u32 chunk;
	u32 skip;
	void *fresh;
	u64 allocated;
	u64 pool;
};

#define ZEROES xa_mk_value(0)
#define STALE xa_mk_value(1)

static struct sim_disk *disks[NR_DISKS];
static struct dentry *debug_folder;
/* Sectors that others equal in their first MODEL_BYTES. They stay until the module is unloaded. */
static DEFINE_XARRAY_FLAGS(models, XA_FLAGS_ALLOC1 | XA_FLAGS_LOCK_IRQ);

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
		void *copy = xa_is_value(sector) ? sector :
						   kmemdup(sector, SECTOR_SIZE, GFP_ATOMIC);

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
	if (old && with && xa_marked(&d->data, UNREADABLE))
		xa_clear_mark(&d->data, sector, UNREADABLE);
	if (!d->cache || durable) {
		free_sector(xa_erase(&d->durable, sector));
	} else if (!xa_load(&d->durable, sector)) {
		xa_store(&d->durable, sector, old ?: ZEROES, GFP_ATOMIC);
		return;
	}
	free_sector(old);
}

static void lose_cache(struct sim_disk *d, u32 percent)
{
	unsigned long i;
	void *before;

	xa_for_each(&d->durable, i, before) {
		xa_erase(&d->durable, i);
		if (below(d, 100) >= percent)
			free_sector(before);
		else
			free_sector(xa_store(&d->data, i, before, GFP_ATOMIC));
	}
}

/*
 * The checksums of terabytes of zeroes would fill the memory. Their sectors differ only in the last
 * word. Returns such a sector as that word and the number of a model, or else NULL.
 */
static void *by_model(struct sim_disk *d, const void *from, u32 bytes)
{
	void *model = xa_load(&models, d->model);

	if (!model || memcmp(model, from, MODEL_BYTES)) {
		if (bytes == SECTOR_SIZE || memcmp(from, from + SECTOR_SIZE, MODEL_BYTES) ||
		    !memcmp(from, from + SECTOR_SIZE, SECTOR_SIZE))
			return NULL;
		model = kmemdup(from, MODEL_BYTES, GFP_ATOMIC);
		if (!model || xa_alloc(&models, &d->model, model, xa_limit_31b, GFP_ATOMIC)) {
			kfree(model);
			return NULL;
		}
	}
	return xa_mk_value((u64)d->model << 32 | get_unaligned_le32(from + MODEL_BYTES));
}

static void show_by_model(u64 value, void *to)
{
	memcpy(to, xa_load(&models, value >> 32), MODEL_BYTES);
	put_unaligned_le32(value, to + MODEL_BYTES);
}

static void show_sector(const void *sector, void *to)
{
	static const char text[] = "earlier user's\r\n";
	u32 at;

	if (sector == STALE)
		for (at = 0; at < SECTOR_SIZE; at += sizeof(text) - 1)
			memcpy(to + at, text, sizeof(text) - 1);
	else if (!sector || sector == ZEROES)
		memset(to, 0, SECTOR_SIZE);
	else if (xa_is_value(sector))
		show_by_model(xa_to_value(sector), to);
	else
		memcpy(to, sector, SECTOR_SIZE);
}

/* Makes the sectors read as zeroes, and take no memory. */
static void erase(struct sim_disk *d, u64 first, u64 count, bool durable)
{
	unsigned long i;
	void *sector;

	xa_for_each_range(&d->data, i, sector, first, first + count - 1)
		replace(d, i, NULL, durable);
	if (durable)
		xa_for_each_range(&d->durable, i, sector, first, first + count - 1)
			free_sector(xa_erase(&d->durable, i));
}

/* ---- the chunks of a thin disk; all with @lock held ---- */

static void fill_chunk(struct sim_disk *d, u64 first, void *with)
{
	u64 i;

	for (i = first; i < first + d->chunk; i++)
		WARN_ON_ONCE(xa_insert(&d->data, i, with, GFP_ATOMIC) == -ENOMEM);
	d->allocated += d->chunk;
}

static void count_chunks(struct sim_disk *d)
{
	unsigned long i;

	d->allocated = 0;
	for (i = 0; d->chunk && xa_find(&d->data, &i, ULONG_MAX, XA_PRESENT); i += d->chunk) {
		i = round_down(i, d->chunk);
		fill_chunk(d, i, ZEROES);
	}
}

static blk_status_t allocate(struct sim_disk *d, u64 first, u64 count)
{
	u64 i;

	if (!d->chunk)
		return BLK_STS_OK;
	for (i = round_down(first, d->chunk); i < first + count; i += d->chunk) {
		if (xa_load(&d->data, i))
			continue;
		if (d->pool && d->allocated + d->chunk > d->pool)
			return BLK_STS_NOSPC;
		fill_chunk(d, i, d->fresh);
	}
	return BLK_STS_OK;
}

static void free_chunks(struct sim_disk *d, u64 first, u64 count)
{
	unsigned long i = round_up(first, d->chunk), end = round_down(first + count, d->chunk);

	for (; i < end && xa_find(&d->data, &i, end - 1, XA_PRESENT); i += d->chunk) {
		erase(d, i, d->chunk, true);
		d->allocated -= d->chunk;
	}
}

/* ---- requests ---- */

static blk_status_t read_sectors(struct sim_disk *d, u64 sector, void *to, u32 bytes)
{
	bool has_bad = xa_marked(&d->data, UNREADABLE);

	for (; bytes; bytes -= SECTOR_SIZE, to += SECTOR_SIZE, sector++) {
		if (has_bad && xa_get_mark(&d->data, sector, UNREADABLE)) {
			xa_set_mark(&d->data, sector, NOTICED);
			return BLK_STS_MEDIUM;
		}
		show_sector(xa_load(&d->data, sector), to);
	}
	return BLK_STS_OK;
}

static blk_status_t write_sectors(struct sim_disk *d, u64 sector, const void *from, u32 bytes,
				  bool durable)
{
	blk_status_t err = bytes ? allocate(d, sector, bytes >> SECTOR_SHIFT) : BLK_STS_OK;

	for (; bytes && !err; bytes -= SECTOR_SIZE, from += SECTOR_SIZE, sector++) {
		void *copy = memchr_inv(from, 0, SECTOR_SIZE) ? by_model(d, from, bytes) : ZEROES;

		copy = copy ?: kmemdup(from, SECTOR_SIZE, GFP_ATOMIC);
		if (!copy)
			return BLK_STS_RESOURCE;
		replace(d, sector, copy, durable);
	}
	return err;
}

/* Zeroes must stay zeroes. So they need a chunk, unless new chunks have zeroes. */
static blk_status_t zero_chunks(struct sim_disk *d, struct request *rq)
{
	u64 first = blk_rq_pos(rq), count = blk_rq_sectors(rq);
	blk_status_t err = BLK_STS_OK;
	unsigned long i;
	void *sector;

	if (d->fresh == STALE || (rq->cmd_flags & REQ_NOUNMAP && !d->no_reserve))
		err = allocate(d, first, count);
	else
		free_chunks(d, first, count);
	if (!err)
		xa_for_each_range(&d->data, i, sector, first, first + count - 1)
			replace(d, i, ZEROES, rq->cmd_flags & REQ_FUA);
	return err;
}

/* Returns true if a range has never had anything but zeroes, so more of them need no memory. */
static bool is_blank(struct sim_disk *d, u64 first, u32 count)
{
	unsigned long i = first;

	return count && !xa_find(&d->data, &i, first + count - 1, XA_PRESENT) &&
	       !xa_find(&d->durable, &i, first + count - 1, XA_PRESENT);
}

/* So many sectors of it; all, unless the power goes in the middle. */
static blk_status_t transfer(struct sim_disk *d, struct request *rq, u32 sectors)
{
	bool fua = rq->cmd_flags & REQ_FUA;
	u64 sector = blk_rq_pos(rq);
	struct req_iterator iter;
	bool blank = !d->chunk && is_blank(d, sector, sectors);
	blk_status_t err = BLK_STS_OK;
	struct bio_vec bvec;

	rq_for_each_segment(bvec, rq, iter) {
		u32 bytes = min(bvec.bv_len, sectors << SECTOR_SHIFT);
		void *at = bvec_kmap_local(&bvec);

		if (rq_data_dir(rq) == READ && blank)
			memset(at, 0, bytes);
		else if (rq_data_dir(rq) == READ)
			err = read_sectors(d, sector, at, bytes);
		else if (!blank || (bvec.bv_page != ZERO_PAGE(0) && memchr_inv(at, 0, bytes)))
			err = write_sectors(d, sector, at, bytes, fua);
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
	switch (req_op(rq)) {
	case REQ_OP_FLUSH:
		forget_all(&d->durable);
		return BLK_STS_OK;
	case REQ_OP_DISCARD:
	case REQ_OP_WRITE_ZEROES:
		if (!d->chunk)
			erase(d, blk_rq_pos(rq), blk_rq_sectors(rq), rq->cmd_flags & REQ_FUA);
		else if (req_op(rq) == REQ_OP_WRITE_ZEROES)
			return zero_chunks(d, rq);
		else if (!d->skip || below(d, 100) >= d->skip)
			free_chunks(d, blk_rq_pos(rq), blk_rq_sectors(rq));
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
	if (blk_rq_pos(rq) < d->spared)
		which = 0;
	if (!d->off && d->hang & which) {
		spin_unlock_irqrestore(&d->lock, flags);
		hrtimer_forward_now(timer, ms_to_ktime(500));
		return HRTIMER_RESTART;
	}
	if (which & OTHERS && d->cut && !--d->cut)
		d->off = true;
	if (!d->off && !(d->fail & which))
		err = carry_out(d, rq);
	else if (d->off && req_op(rq) == REQ_OP_WRITE)
		/* The power went while it was being written. */
		transfer(d, rq, below(d, blk_rq_sectors(rq) + 1));
	spin_unlock_irqrestore(&d->lock, flags);
	blk_mq_end_request(rq, err);
	return HRTIMER_NORESTART;
}

/* Returns the microseconds that the request takes. */
static u64 draw_time(struct sim_disk *d, struct request *rq)
{
	u64 us = d->min_us + below(d, d->max_us - d->min_us + 1), first = blk_rq_pos(rq);
	unsigned long bad = first;
	ktime_t now = ktime_get();

	if (d->retry_ms && req_op(rq) == REQ_OP_READ &&
	    xa_find(&d->data, &bad, first + blk_rq_sectors(rq) - 1, UNREADABLE))
		d->retry_until = ktime_add_ms(max(d->retry_until, now), d->retry_ms);
	if (d->retry_until > now)
		us += ktime_us_delta(d->retry_until, now);
	if (req_op(rq) == REQ_OP_FLUSH || rq->cmd_flags & REQ_FUA)
		us += d->flush_us;
	if (d->rate && (req_op(rq) == REQ_OP_READ || req_op(rq) == REQ_OP_WRITE)) {
		d->busy_until = ktime_add_us(max(d->busy_until, now), blk_rq_bytes(rq) / d->rate +
					     (first == d->head ? 0 : d->seek_us));
		d->head = first + blk_rq_sectors(rq);
		us += ktime_us_delta(d->busy_until, now);
	}
	if ((req_op(rq) == REQ_OP_WRITE || req_op(rq) == REQ_OP_WRITE_ZEROES) && d->slow.count &&
	    first < d->slow.first + d->slow.count && first + blk_rq_sectors(rq) > d->slow.first)
		us += d->slow.ms * 1000ULL;
	return us;
}

static blk_status_t queue_rq(struct blk_mq_hw_ctx *hctx, const struct blk_mq_queue_data *bd)
{
	struct sim_disk *d = hctx->queue->queuedata;
	struct hrtimer *timer = blk_mq_rq_to_pdu(bd->rq);
	unsigned long flags;
	u64 us;

	blk_mq_start_request(bd->rq);
	spin_lock_irqsave(&d->lock, flags);
	us = draw_time(d, bd->rq);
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

/* ---- debugfs ---- */

static ssize_t contents_read(struct file *file, char __user *to, size_t bytes, loff_t *at)
{
	struct sim_disk *d = file->private_data;
	u8 buf[SECTOR_SIZE];
	size_t done;
	int err = 0;

	if ((bytes | *at) % SECTOR_SIZE)
		return -EINVAL;
	for (done = 0; done < bytes && *at >> SECTOR_SHIFT < d->sectors; done += SECTOR_SIZE) {
		u64 sector = *at >> SECTOR_SHIFT;

		spin_lock_irq(&d->lock);
		if (xa_get_mark(&d->data, sector, UNREADABLE))
			err = xa_get_mark(&d->data, sector, NOTICED) ? -EIO : -ENODATA;
		show_sector(xa_load(&d->data, sector), buf);
		spin_unlock_irq(&d->lock);
		if (err)
			return err;
		if (copy_to_user(to + done, buf, SECTOR_SIZE))
			return -EFAULT;
		*at += SECTOR_SIZE;
	}
	return done;
}

static ssize_t contents_write(struct file *file, const char __user *from, size_t bytes, loff_t *at)
{
	struct sim_disk *d = file->private_data;
	blk_status_t err;
	void *buf;

	if ((bytes | *at) % SECTOR_SIZE || (*at + bytes) >> SECTOR_SHIFT > d->sectors)
		return -EINVAL;
	buf = memdup_user(from, bytes);
	if (IS_ERR(buf))
		return PTR_ERR(buf);
	spin_lock_irq(&d->lock);
	err = write_sectors(d, *at >> SECTOR_SHIFT, buf, bytes, true);
	spin_unlock_irq(&d->lock);
	kfree(buf);
	if (err)
		return blk_status_to_errno(err);
	*at += bytes;
	return bytes;
}

static const struct file_operations contents_ops = {
	.owner = THIS_MODULE,
	.open = simple_open,
	.read = contents_read,
	.write = contents_write,
	.llseek = default_llseek,
};

static void add_folder(struct sim_disk *d, u32 nr)
{
	char name[12];

	snprintf(name, sizeof(name), "%u", nr);
	d->folder = debugfs_create_dir(name, debug_folder);
	debugfs_create_u64("allocated", 0400, d->folder, &d->allocated);
	debugfs_create_file("contents", 0600, d->folder, d, &contents_ops);
}

/* ---- commands ---- */

/* A large disk takes longer commands, or a discard of all of it would need millions. */
static void set_erase_limits(const struct sim_disk *d, struct queue_limits *limits)
{
	u32 longest = d->sectors > GIB ? GIB : 8192;

	limits->max_hw_discard_sectors = d->no_discard ? 0 : longest;
	limits->discard_granularity = d->chunk << SECTOR_SHIFT;
	limits->max_write_zeroes_sectors = d->no_zeroes ? 0 : longest;
}

static int update_limits(struct sim_disk *d)
{
	struct queue_limits limits = queue_limits_start_update(d->disk->queue);

	set_erase_limits(d, &limits);
	return queue_limits_commit_update(d->disk->queue, &limits);
}

static int power_on(struct sim_disk *d, u32 nr)
{
	struct queue_limits limits = {
		.logical_block_size = SECTOR_SIZE,
		.max_hw_sectors = 2048,
		.features = d->cache ? BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA : 0,
	};
	struct gendisk *disk;
	int err;

	if (d->disk)
		return -EBUSY;
	set_erase_limits(d, &limits);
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
	d->cut = 0;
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
	add_folder(d, nr);
	return power_on(d, nr);
}

static void remove(u32 nr)
{
	struct sim_disk *d = disks[nr];

	disks[nr] = NULL;
	debugfs_remove(d->folder);
	power_off(d, 0);
	blk_mq_free_tag_set(&d->set);
	forget_all(&d->data);
	forget_all(&d->durable);
	forget_all(&d->saved);
	kfree(d);
}

static int spoil(struct sim_disk *d, u64 sector)
{
	/* A thin disk has no medium there. */
	if (d->chunk && !xa_load(&d->data, sector))
		return 0;
	if (xa_insert(&d->data, sector, ZEROES, GFP_ATOMIC) == -ENOMEM)
		return -ENOMEM;
	xa_set_mark(&d->data, sector, UNREADABLE);
	xa_clear_mark(&d->data, sector, NOTICED);
	return 0;
}

static int garble(struct sim_disk *d, u64 sector)
{
	void *old = xa_load(&d->data, sector);
	u8 *new;

	if (!old && d->chunk)
		return 0;
	new = kmalloc(SECTOR_SIZE, GFP_ATOMIC);
	if (!new)
		return -ENOMEM;
	show_sector(old, new);
	new[below(d, SECTOR_SIZE)]++;
	free_sector(xa_store(&d->data, sector, new, GFP_ATOMIC));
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

static int change_contents(struct sim_disk *d, const char *verb, u64 a, u64 b)
{
	int err = 0;
	u64 i;

	if (!strcmp(verb, "bad")) {
		for (i = a; i < a + b && !err; i++)
			err = spoil(d, i);
	} else if (!strcmp(verb, "mend")) {
		mend(d, a);
	} else if (!strcmp(verb, "garble")) {
		err = garble(d, a);
	} else if (!strcmp(verb, "stale")) {
		err = blk_status_to_errno(allocate(d, a, b));
		for (i = a; i < a + b && !err; i++)
			replace(d, i, STALE, true);
	} else if (!strcmp(verb, "save")) {
		err = copy_all(&d->saved, &d->data);
	} else if (!strcmp(verb, "restore")) {
		forget_all(&d->durable);
		err = copy_all(&d->data, &d->saved);
		count_chunks(d);
	} else if (!strcmp(verb, "blank")) {
		forget_all(&d->durable);
		forget_all(&d->data);
		count_chunks(d);
	} else {
		err = -EINVAL;
	}
	return err;
}

/* What must not be interrupted by requests. */
static int set(struct sim_disk *d, const char *verb, u64 a, u64 b, u64 c)
{
	if (!strcmp(verb, "delay")) {
		d->min_us = a;
		d->max_us = max(a, b);
	} else if (!strcmp(verb, "rate")) {
		d->rate = a;
	} else if (!strcmp(verb, "flush")) {
		d->flush_us = a;
	} else if (!strcmp(verb, "seek")) {
		d->seek_us = a;
	} else if (!strcmp(verb, "skip")) {
		d->skip = a;
	} else if (!strcmp(verb, "retry")) {
		d->retry_ms = a;
	} else if (!strcmp(verb, "slow")) {
		d->slow.first = a;
		d->slow.count = b;
		d->slow.ms = c;
	} else if (!strcmp(verb, "grow")) {
		d->sectors += a;
	} else if (!strcmp(verb, "cut")) {
		d->cut = a;
	} else if (!strcmp(verb, "hang")) {
		d->hang = a;
		d->spared = b;
	} else if (!strcmp(verb, "fail")) {
		d->fail = a;
		d->spared = b;
	} else if (!strcmp(verb, "zeroes")) {
		d->no_zeroes = !a;
	} else if (!strcmp(verb, "discard")) {
		d->no_discard = !a;
	} else if (!strcmp(verb, "reserve")) {
		d->no_reserve = !a;
	} else if (!strcmp(verb, "pool")) {
		d->pool = a;
	} else if (!strcmp(verb, "thin")) {
		if (a && !is_power_of_2(a))
			return -EINVAL;
		d->chunk = a;
		d->fresh = b ? STALE : ZEROES;
		count_chunks(d);
	} else {
		return change_contents(d, verb, a, b);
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
	lose_cache(to, percent);
	count_chunks(to);
	spin_unlock_irq(&from->lock);
	return err;
}

static int command_set(const char *text, const struct kernel_param *param)
{
	struct sim_disk *d;
	char verb[16] = "";
	u64 a = 0, b = 0, c = 0;
	int err;
	u32 nr;

	if (sscanf(text, "%u %15s %llu %llu %llu", &nr, verb, &a, &b, &c) < 2 || nr >= NR_DISKS)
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
	err = set(d, verb, a, b, c);
	spin_unlock_irq(&d->lock);
	if (!strcmp(verb, "grow") && d->disk)
		set_capacity(d->disk, d->sectors);
	if ((!strcmp(verb, "zeroes") || !strcmp(verb, "discard") || !strcmp(verb, "thin")) &&
	    d->disk)
		err = update_limits(d);
	return err;
}

static const struct kernel_param_ops command_ops = { .set = command_set };
module_param_cb(command, &command_ops, NULL, 0200);
MODULE_PARM_DESC(command, "DISK VERB [NUMBER]...: see the head of simdisk.c");

static int __init simdisk_init(void)
{
	debug_folder = debugfs_create_dir(KBUILD_MODNAME, NULL);
	return 0;
}

static void __exit simdisk_exit(void)
{
	u32 nr;

	for (nr = 0; nr < NR_DISKS; nr++)
		if (disks[nr])
			remove(nr);
	debugfs_remove(debug_folder);
	forget_all(&models);
}

module_init(simdisk_init);
module_exit(simdisk_exit);
MODULE_DESCRIPTION("disks that fail when they are told to");
MODULE_LICENSE("GPL");
