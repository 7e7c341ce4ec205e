// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the bad block in a read that a disk did not answer. The search reads that place alone, in
 * shorter and shorter steps. Each read that fails may cost the link, so it goes on when the node is
 * back. A block is bad if it fails twice, and the disk answers for another one before each try.
 * The last try waits for the answer, because the disk may still succeed.
 *
 * Reads of a bad block then fail at once, as on a disk that reports errors in time.
 * So repairs, resyncs and moves treat it like any other bad sector.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/slab.h>

#include "lib/guard.h"
#include "node/meta_io.h"
#include "node/node.h"

#define PART		(4096U >> SECTOR_SHIFT)
#define STRIKES		2
#define SLOW		(3 * HZ)	/* an error that takes so long may cost the link */
#define PATIENT		(600 * HZ)	/* in which a copier can get a block that is only slow */
#define SETTLE_MS	1000	/* for the requests that have waited for the node */

struct bad_block {
	struct list_head list;
	struct dstb_stretch span;
	bool silent;	/* the disk has never said that it is bad */
};

static bool overlaps(const struct dstb_stretch *span, u64 sector, u64 nr_sectors)
{
	return span->nr_sectors && span->sector < sector + nr_sectors &&
	       sector < span->sector + span->nr_sectors;
}

/* Prepares a new node. dstb_unanswered_forget() frees what it gets later. */
void dstb_unanswered_init(struct dstb_node *node)
{
	spin_lock_init(&node->disk.unanswered.lock);
	INIT_LIST_HEAD(&node->disk.unanswered.bad);
}

static void add_read(struct dstb_unanswered *list, struct dstb_stretch read)
{
	WRITE_ONCE(list->searched, true);
	if (list->nr < ARRAY_SIZE(list->reads))
		list->reads[list->nr++] = read;
}

/* Notes a leg that has failed, if its disk was lost. Only reads of programs and copiers count. */
void dstb_unanswered_note(const struct dstb_leg *leg)
{
	struct dstb_unanswered *list = &leg->node->disk.unanswered;

	if (leg->req->op != REQ_OP_READ || (leg->req->internal && !leg->req->bulk) ||
	    !READ_ONCE(list->collects))
		return;
	guard(spinlock_irqsave)(&list->lock);
	list->failed = false;
	add_read(list, (struct dstb_stretch) { leg->sector, leg->req->nr_sectors });
}

/* Forgets that some sectors have failed, because they may be readable now. Any context. */
void dstb_unanswered_forget(struct dstb_node *node, u64 sector, u64 nr_sectors)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	struct bad_block *block, *next;

	guard(spinlock_irqsave)(&list->lock);
	if (overlaps(&list->suspect, sector, nr_sectors))
		list->strikes = 0;
	list_for_each_entry_safe(block, next, &list->bad, list) {
		if (!overlaps(&block->span, sector, nr_sectors))
			continue;
		list_del(&block->list);
		kfree(block);
	}
}

static bool has_bad(const struct dstb_unanswered *list, u64 sector, u32 nr_sectors)
{
	const struct bad_block *block;

	list_for_each_entry(block, &list->bad, list)
		if (overlaps(&block->span, sector, nr_sectors))
			return true;
	return false;
}

/**
 * dstb_unanswered_check() - keep a read from a place that would cost the link
 * @node:	the node
 * @sector:	on its disk
 * @nr_sectors:	the length of the read
 * @can_wait:	the read can be tried again later
 *
 * Context: any.
 * Return: BLK_STS_MEDIUM for a bad block; BLK_STS_TRANSPORT if the read must wait until that is
 * known; or BLK_STS_OK.
 */
blk_status_t dstb_unanswered_check(struct dstb_node *node, u64 sector, u32 nr_sectors,
				   bool can_wait)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	bool waits;
	u32 i;

	guard(spinlock_irqsave)(&list->lock);
	if (has_bad(list, sector, nr_sectors))
		return BLK_STS_MEDIUM;
	waits = overlaps(&list->suspect, sector, nr_sectors);
	for (i = 0; i < list->nr; i++)
		waits |= overlaps(&list->reads[i], sector, nr_sectors);
	return waits && can_wait ? BLK_STS_TRANSPORT : BLK_STS_OK;
}

/* Returns true if a block counts as bad, but its disk may still be able to read it. Any context. */
bool dstb_unanswered_is_silent(struct dstb_node *node, u64 sector)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	const struct bad_block *block;

	guard(spinlock_irqsave)(&list->lock);
	list_for_each_entry(block, &list->bad, list)
		if (overlaps(&block->span, sector, 1))
			return block->silent;
	return false;
}

/* Returns true if the volume needs a block for which the disk takes long. Any context. */
bool dstb_unanswered_is_patient(const struct dstb_node *node)
{
	unsigned long until = READ_ONCE(node->disk.unanswered.patient);

	return until && time_before(jiffies, until);
}

/* Takes a read from the list, or returns false. dstb_unanswered_suspect() must follow. */
bool dstb_unanswered_next(struct dstb_node *node, struct dstb_stretch *read)
{
	struct dstb_unanswered *list = &node->disk.unanswered;

	guard(spinlock_irq)(&list->lock);
	if (!list->nr)
		return false;
	*read = list->reads[--list->nr];
	list->suspect = *read;
	return true;
}

/* ---- the search. It runs in the resync's worker, while no copier runs ---- */

/* The logical blocks of a physical one fail together. */
static u32 block_sectors(const struct dstb_node *node)
{
	return clamp(node->disk.lim.physical_block_size >> SECTOR_SHIFT,
		     node->set->map.geo.block_size >> SECTOR_SHIFT, PART);
}

/* Begins to search in the read that was taken last. An empty one needs no search. */
void dstb_unanswered_suspect(struct dstb_node *node, struct dstb_stretch read)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	u64 first = round_down(read.sector, block_sectors(node));
	u64 end = round_up(read.sector + read.nr_sectors, block_sectors(node));

	guard(spinlock_irq)(&list->lock);
	list->suspect = (struct dstb_stretch) { first, end - first };
	list->step = min_not_zero(node->set->max_sectors, DSTB_META_IO_SECTORS);
	list->failed = false;
	list->strikes = 0;
}

static struct dstb_stretch next_step(const struct dstb_unanswered *list)
{
	struct dstb_stretch step = list->suspect;
	u32 most = list->step > PART ? list->step : list->step - (step.sector & (list->step - 1));

	step.nr_sectors = min(step.nr_sectors, most);
	return step;
}

/* Returns 0 for data or a quick error, -EIO for a slow one, -ETIME for silence, or -EAGAIN. */
static int probe(struct dstb_node *node, struct dstb_stretch span, void *buf)
{
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_READ, .unmapped = true, .sector = span.sector,
		.nr_sectors = span.nr_sectors, .buf = buf,
	};
	unsigned long began = jiffies;

	if (!READ_ONCE(node->ready))
		return -EAGAIN;
	dstb_meta_io_run(node->set, &mio, 1);
	if (mio.status == BLK_STS_TRANSPORT)
		return READ_ONCE(node->disk.unanswered.collects) ? -ETIME : -EAGAIN;
	return mio.status && jiffies - began >= SLOW ? -EIO : 0;
}

/**
 * dstb_unanswered_repeat() - read a place once more, because the whole disk may have hung
 * @node:	the node
 * @read:	the one that was taken last
 * @buf:	for DSTB_META_IO_SECTORS
 *
 * Context: the resync's worker; sleeps.
 * Return: 0 if the disk has answered in time; -EIO if the place has failed twice; or -EAGAIN if
 * the link is lost. The read is in the list again then.
 */
int dstb_unanswered_repeat(struct dstb_node *node, struct dstb_stretch read, void *buf)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	int err = -EIO;

	if (!overlaps(&list->repeated, read.sector, read.nr_sectors) &&
	    read.nr_sectors <= DSTB_META_IO_SECTORS)
		err = probe(node, read, buf);
	guard(spinlock_irq)(&list->lock);
	list->repeated = err == -ETIME ? read : (struct dstb_stretch) {};
	if (!err || err == -EIO)
		return err;
	add_read(list, read);
	return -EAGAIN;
}

/* The disk works again after a step has failed. So the bad block is in that step. */
static void narrow(struct dstb_node *node)
{
	struct bad_block *block __free(kfree) = kmalloc(sizeof(*block), GFP_KERNEL);
	struct dstb_unanswered *list = &node->disk.unanswered;
	struct dstb_stretch step = next_step(list);

	guard(spinlock_irq)(&list->lock);
	if (!list->failed || !block)
		return;
	list->failed = false;
	list->suspect = step;
	if (step.nr_sectors > block_sectors(node)) {
		list->step = step.nr_sectors > PART ? PART : block_sectors(node);
		return;
	}
	if (++list->strikes < STRIKES)
		return;
	list->suspect.nr_sectors = 0;
	pr_warn("volume %s: node %u: its disk does not read sector %llu in time\n",
		node->set->client.name, node->index, step.sector);
	block->span = step;
	block->silent = list->silent;
	list_add(&no_free_ptr(block)->list, &list->bad);
}

/* Reads the next step. Returns as probe(). */
static int take_step(struct dstb_node *node, void *buf)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	struct dstb_stretch step = next_step(list);
	bool last = list->strikes == STRIKES - 1;
	unsigned long began = jiffies;
	int err;

	/* Before the read: another one that ends with the link takes this back. */
	scoped_guard(spinlock_irq, &list->lock)
		list->failed = true;
	if (last)
		WRITE_ONCE(list->patient, (began + PATIENT) | 1);
	err = probe(node, step, buf);
	if (last && (err || jiffies - began < SLOW))
		WRITE_ONCE(list->patient, 0);
	guard(spinlock_irq)(&list->lock);
	list->failed &= err == -EIO || err == -ETIME;
	list->silent = err == -ETIME;
	if (err)
		return err;
	list->suspect.sector += step.nr_sectors;
	list->suspect.nr_sectors -= step.nr_sectors;
	list->strikes = 0;
	return 0;
}

/**
 * dstb_unanswered_search() - go on with the search for a bad block
 * @node:	the node
 * @buf:	for DSTB_META_IO_SECTORS
 * @stop:	asks it to return
 *
 * Context: the resync's worker; sleeps.
 * Return: true if the search has ended, or there is none.
 */
bool dstb_unanswered_search(struct dstb_node *node, void *buf, const bool *stop)
{
	const struct dstb_stretch control = { DST_DISK_UNUSED_SECTOR, PART };
	struct dstb_unanswered *list = &node->disk.unanswered;
	int err;

	while (list->suspect.nr_sectors && READ_ONCE(node->ready) && !READ_ONCE(*stop)) {
		if (READ_ONCE(list->failed))
			msleep(SETTLE_MS);
		err = probe(node, control, buf);
		if (err) {
			/* The whole disk has trouble. A copier shows if the place has, too. */
			guard(spinlock_irq)(&list->lock);
			list->suspect.nr_sectors = 0;
			break;
		}
		narrow(node);
		while (!err && list->suspect.nr_sectors && !READ_ONCE(*stop))
			err = take_step(node, buf);
		if (err && !READ_ONCE(list->failed))
			break;
	}
	return !list->suspect.nr_sectors;
}
