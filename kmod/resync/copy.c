// SPDX-License-Identifier: GPL-2.0
/*
 * What resync, scrub and repair share: I/O on one copy of a locked region.
 */
#include "resync/resync.h"

/**
 * dstb_sync_lacks() - is a node to get a region that it has not got yet?
 * @node:	the node
 * @nr:		the region
 *
 * Context: any.
 */
bool dstb_sync_lacks(const struct dstb_node *node, u32 nr)
{
	return READ_ONCE(node->data_state) == DSTB_DATA_SYNCING && !dstb_node_has(node, nr);
}

/**
 * dstb_sync_read() - read from a copy
 * @set:	the nodes of the volume
 * @leg:	where it begins
 * @at:		so many sectors after that
 * @nr_sectors:	how many, at most DSTB_META_IO_SECTORS
 * @buf:	where to, as for dstb_meta_io_one()
 *
 * Context: process, may sleep; the region is locked.
 * Return: 0; -EIO when it can't be read there; -EAGAIN when there is no way to its node just now.
 */
int dstb_sync_read(struct dstb_node_set *set, const struct dstb_leg_addr *leg, u32 at,
		   u32 nr_sectors, void *buf)
{
	struct dstb_node *node = set->nodes[leg->node];
	int err = dstb_meta_io_one(node, REQ_OP_READ, false, leg->sector + at, nr_sectors, buf);

	if (!err)
		return 0;
	return err == -ENOLINK || err == -ENOMEM || !READ_ONCE(node->ready) ? -EAGAIN : -EIO;
}

/**
 * dstb_sync_write() - write to a copy that lacks it, or has something else
 * @set:	the nodes of the volume
 * @leg:	where
 * @nr_sectors:	how many, at most DSTB_META_IO_SECTORS
 * @buf:	what, as for dstb_meta_io_one()
 * @fua:	durable: no bit says that it may be gone with a cache
 *
 * A node that can't write has failed, or was lost.
 * Context: process, may sleep; the region is locked.
 * Return: 0 or a negative errno.
 */
int dstb_sync_write(struct dstb_node_set *set, const struct dstb_leg_addr *leg, u32 nr_sectors,
		    void *buf, bool fua)
{
	struct dstb_node *node = set->nodes[leg->node];
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_WRITE, .fua = fua, .sector = leg->sector,
		.nr_sectors = nr_sectors, .buf = buf,
	};

	dstb_meta_io_run(set, &mio, 1);
	if (mio.status)
		dstb_node_error(node, mio.status, "writing for resync");
	return blk_status_to_errno(mio.status);
}

/**
 * dstb_sync_begin() - a region is about to be looked at: dstb_sync_is_valid()
 * @sync:	the worker
 *
 * Context: process.
 */
void dstb_sync_begin(struct dstb_sync *sync)
{
	u32 i;

	bitmap_zero(sync->write_failed, DSTB_MAX_NODES);
	memset(sync->same, 0, sizeof(sync->same));
	spin_lock_irq(&sync->set->lock);
	for (i = 0; i < sync->set->nr_data; i++)
		sync->gens[i] = sync->set->nodes[i]->sync.gen;
	sync->doubts = sync->wi->doubts;
	spin_unlock_irq(&sync->set->lock);
}

/**
 * dstb_sync_is_valid() - is every node the one that the region was copied from, or to?
 * @sync:	the worker; dstb_sync_begin() was called
 *
 * Else what was in its cache may be gone, whether it is synced anew or believed all the same:
 * cache_lost().
 * Context: process.
 */
bool dstb_sync_is_valid(const struct dstb_sync *sync)
{
	u32 i;

	for (i = 0; i < sync->set->nr_data; i++)
		if (READ_ONCE(sync->set->nodes[i]->sync.gen) != sync->gens[i])
			return false;
	return READ_ONCE(sync->wi->doubts) == sync->doubts;
}

/**
 * dstb_resync_kick() - there may be something to do
 * @sync:	the resync of the volume
 *
 * Context: any.
 */
void dstb_resync_kick(struct dstb_sync *sync)
{
	if (sync)
		mod_delayed_work(sync->wq, &sync->work, 0);
}
