// SPDX-License-Identifier: GPL-2.0
/*
 * A freeze lets all running requests end, and holds new bios. No request is left then, not even one
 * that waits for the bitmap or for another request. So the pools and the layout can change.
 *
 * A freeze kills the inflight reference, as a stop does. A submitter that finds it dead reads the
 * reason from path->entry.
 */
#include <linux/blkdev.h>
#include <linux/completion.h>
#include <linux/rcupdate.h>

#include "io/io.h"

/**
 * dstb_io_frozen() - hold or fail a bio that got no inflight reference
 * @path:	the I/O path of the volume
 * @bio:	the new bio
 *
 * Context: process.
 * Return: true if the bio is held or ended; false if the caller must try again.
 */
bool dstb_io_frozen(struct dstb_io_path *path, struct bio *bio)
{
	bool frozen, dead, wait;

	spin_lock_irq(&path->lock);
	frozen = path->entry == DSTB_ENTRY_FROZEN;
	dead = path->entry == DSTB_ENTRY_ENDED || path->set->client.dead;
	wait = frozen && !dead &&
	       (!(bio->bi_opf & REQ_NOWAIT) || dstb_io_fragment_may_wait(path, bio));
	if (wait) {
		bio_list_add(&path->held, bio);
		WRITE_ONCE(path->nr_held, path->nr_held + 1);
	}
	spin_unlock_irq(&path->lock);
	if (dead)
		bio_io_error(bio);
	else if (frozen && !wait)
		bio_wouldblock_error(bio);
	return dead || frozen;
}

/**
 * dstb_io_freeze() - wait for all requests to end, and hold new bios
 * @path:	the I/O path of the volume
 * @ms:		the longest wait, in milliseconds
 *
 * Context: process, may sleep. The caller holds the volume's control_lock and a users reference.
 * Return: 0, and no request runs until dstb_io_thaw(); or -ETIMEDOUT or -EINTR, and requests go on.
 */
int dstb_io_freeze(struct dstb_io_path *path, u32 ms)
{
	long left;

	spin_lock_irq(&path->lock);
	path->entry = DSTB_ENTRY_FROZEN;
	spin_unlock_irq(&path->lock);
	dstb_wake_var(path->set); /* for dstb_rows_must_yield() */
	reinit_completion(&path->drained);
	percpu_ref_kill(&path->inflight);
	left = wait_for_completion_interruptible_timeout(&path->drained, msecs_to_jiffies(ms));
	if (left > 0)
		return 0;
	dstb_io_thaw(path);
	return left ? -EINTR : -ETIMEDOUT;
}

/**
 * dstb_io_thaw() - end a freeze, and submit the held bios
 * @path:	the I/O path of the volume, frozen
 *
 * Context: process, may sleep.
 */
void dstb_io_thaw(struct dstb_io_path *path)
{
	percpu_ref_resurrect(&path->inflight);
	/* The last put may not have completed @drained yet. That must not end the next freeze. */
	synchronize_rcu();
	spin_lock_irq(&path->lock);
	path->entry = DSTB_ENTRY_OPEN;
	spin_unlock_irq(&path->lock);
	dstb_io_kick_held(path);
}
