// SPDX-License-Identifier: GPL-2.0
/*
 * No request for a moment: those under way end, new ones wait. Not even one that waits for a bit of
 * the bitmap, or for another request, is left then: what requests are made from, and where they
 * go, can be changed.
 *
 * The volume's inflight is killed as when it is stopped, and brought back. Who submits then finds
 * it dead, and looks under the volume's lock for why.
 */
#include <linux/blkdev.h>
#include <linux/completion.h>
#include <linux/rcupdate.h>

#include "io/io.h"

/**
 * dstb_io_frozen() - a request could not get a reference of inflight
 * @path:	the I/O path of the volume
 * @bio:	what of
 *
 * Context: process.
 * Return: true: it waits, or has been ended; false: it is to be tried again.
 */
bool dstb_io_frozen(struct dstb_io_path *path, struct bio *bio)
{
	bool frozen, dead, wait;

	spin_lock_irq(&path->lock);
	frozen = path->entry == DSTB_ENTRY_FROZEN;
	dead = path->entry == DSTB_ENTRY_ENDED || path->set->client.dead;
	wait = frozen && !dead && !(bio->bi_opf & REQ_NOWAIT);
	if (wait) {
		bio_list_add(&path->held, bio);
		path->nr_held++;
	}
	spin_unlock_irq(&path->lock);
	if (dead)
		bio_io_error(bio);
	else if (frozen && !wait)
		bio_wouldblock_error(bio);
	return dead || frozen;
}

/**
 * dstb_io_freeze() - let every request end, and have new ones wait
 * @path:	the I/O path of the volume; what calls this holds its users, and its control_lock
 * @ms:		how long to wait for them
 *
 * Context: process, may sleep.
 * Return: 0, and there is none until dstb_io_thaw(); or -ETIMEDOUT or -EINTR, and they go on.
 */
int dstb_io_freeze(struct dstb_io_path *path, u32 ms)
{
	long left;

	spin_lock_irq(&path->lock);
	path->entry = DSTB_ENTRY_FROZEN;
	spin_unlock_irq(&path->lock);
	reinit_completion(&path->drained);
	percpu_ref_kill(&path->inflight);
	left = wait_for_completion_interruptible_timeout(&path->drained, msecs_to_jiffies(ms));
	if (left > 0)
		return 0;
	dstb_io_thaw(path);
	return left ? -EINTR : -ETIMEDOUT;
}

/**
 * dstb_io_thaw() - requests go on
 * @path:	the I/O path of the volume, frozen
 *
 * Context: process, may sleep.
 */
void dstb_io_thaw(struct dstb_io_path *path)
{
	percpu_ref_resurrect(&path->inflight);
	/* The last put may have seen zero, and not yet said so: not to be of the next time. */
	synchronize_rcu();
	spin_lock_irq(&path->lock);
	path->entry = DSTB_ENTRY_OPEN;
	spin_unlock_irq(&path->lock);
	queue_work(path->set->workers->submit, &path->held_work);
}
