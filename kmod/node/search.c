// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the bad block in a read that a disk did not answer. The search reads that place alone, in
 * shorter and shorter steps. Each read that fails may cost the link, so it goes on when the node is
 * back. A block is bad if it fails twice, and the disk answers for another one before each try.
 * The last try waits for the answer, because the disk may still succeed.
 *
 * Reads of a bad block then fail at once, as on a disk that reports errors in time.
 * So repairs, resyncs and moves treat it like any other bad sector.
 *
 * All of this runs in the resync's worker, while no copier runs.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/slab.h>

#include "lib/guard.h"
#include "node/meta_io.h"
#include "node/node.h"
#include "node/search.h"

#define PART		(4096U >> SECTOR_SHIFT)
#define STRIKES		2
#define SLOW		(3 * HZ)	/* an error that takes so long may cost the link */
#define PATIENT		(600 * HZ)	/* in which a copier can get a block that is only slow */
#define SETTLE_MS	1000	/* for the requests that have waited for the node */

/* The logical blocks of a physical one fail together. Shards are only read in whole stripes. */
static u32 block_sectors(const struct dstb_node *node)
{
	if (dstb_has_parity(&node->set->map.geo))
		return PART;
	return clamp(node->ep->disk.lim.physical_block_size >> SECTOR_SHIFT,
		     node->set->map.geo.block_size >> SECTOR_SHIFT, PART);
}

/* Begins to search in the read that was taken last. An empty one needs no search. */
void dstb_search_begin(struct dstb_node *node, struct dstb_stretch read)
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
static int try_read(struct dstb_node *node, struct dstb_stretch span, void *buf)
{
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_READ, .unmapped = true, .sector = span.sector,
		.nr_sectors = span.nr_sectors, .buf = buf,
	};
	unsigned long began = jiffies;

	if (!dstb_node_is_ready(node))
		return -EAGAIN;
	dstb_meta_io_run(node->set, &mio, 1);
	if (mio.status == BLK_STS_TRANSPORT)
		return READ_ONCE(node->disk.unanswered.collects) ? -ETIME : -EAGAIN;
	return mio.status && jiffies - began >= SLOW ? -EIO : 0;
}

/**
 * dstb_search_repeat() - read a place once more, because the whole disk may have hung
 * @node:	the node
 * @read:	the one that was taken last
 * @buf:	for DSTB_META_IO_SECTORS
 *
 * Context: the resync's worker; sleeps.
 * Return: 0 if the disk has answered in time; -EIO if the place has failed twice; or -EAGAIN if
 * the link is lost. The read is in the list again then.
 */
int dstb_search_repeat(struct dstb_node *node, struct dstb_stretch read, void *buf)
{
	struct dstb_unanswered *list = &node->disk.unanswered;
	int err = -EIO;

	if (!dstb_stretch_overlaps(&list->repeated, read.sector, read.nr_sectors) &&
	    read.nr_sectors <= DSTB_META_IO_SECTORS)
		err = try_read(node, read, buf);
	guard(spinlock_irq)(&list->lock);
	list->repeated = err == -ETIME ? read : (struct dstb_stretch) {};
	if (!err || err == -EIO)
		return err;
	dstb_unanswered_add(list, read);
	return -EAGAIN;
}

/* The disk works again after a step has failed. So the bad block is in that step. */
static void narrow(struct dstb_node *node)
{
	struct dstb_bad_block *block __free(kfree) = kmalloc(sizeof(*block), GFP_KERNEL);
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
		node->set->client.name, node->number, step.sector);
	block->span = step;
	block->silent = list->silent;
	list_add(&no_free_ptr(block)->list, &list->bad);
}

/* Reads the next step. Returns as try_read(). */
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
	err = try_read(node, step, buf);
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
 * dstb_search_run() - go on with the search for a bad block
 * @node:	the node
 * @buf:	for DSTB_META_IO_SECTORS
 * @stop:	asks it to return
 *
 * Context: the resync's worker; sleeps.
 * Return: true if the search has ended, or there is none.
 */
bool dstb_search_run(struct dstb_node *node, void *buf, const bool *stop)
{
	const struct dstb_stretch control = { DST_DISK_UNUSED_SECTOR, PART };
	struct dstb_unanswered *list = &node->disk.unanswered;
	int err;

	while (list->suspect.nr_sectors && dstb_node_is_ready(node) && !READ_ONCE(*stop)) {
		if (READ_ONCE(list->failed))
			msleep(SETTLE_MS);
		err = try_read(node, control, buf);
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
