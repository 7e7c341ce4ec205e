// SPDX-License-Identifier: GPL-2.0
/*
 * Makes sectors of a node read as zeroes, so that a thin disk stays thin. The zeroes are not
 * durable before a flush.
 */
#include "node/meta_io.h"

#define PIECE	128U	/* sectors that are written, or left alone, together */

static int run(const struct dstb_meta_io *to, enum req_op op, u64 sector, u32 nr_sectors, void *buf)
{
	struct dstb_meta_io mio = {
		.node = to->node, .bulk = to->bulk, .unmapped = to->unmapped, .op = op,
		.sector = sector, .nr_sectors = nr_sectors, .buf = buf,
	};

	dstb_meta_io_run(to->node->set, &mio, 1);
	return blk_status_to_errno(mio.status);
}

/* Returns the sectors from @at on whose pieces all have data, or all are zero. */
static u32 measure(const void *buf, u32 at, u32 nr_sectors, bool data)
{
	u32 end = at, len;

	for (; end < nr_sectors; end += len) {
		len = min(nr_sectors - end, PIECE);
		if (!!memchr_inv(buf + (end << SECTOR_SHIFT), 0, len << SECTOR_SHIFT) != data)
			break;
	}
	return end - at;
}

static int overwrite(const struct dstb_meta_io *to, u64 sector, u32 nr_sectors, void *buf)
{
	/* A read would wait for the whole backlog. */
	int err = dstb_node_trails(to->node) ? -EBUSY :
		  run(to, REQ_OP_READ, sector, nr_sectors, buf);
	u32 at, len;

	if (err == -ENOLINK)
		return err;
	/* A sector that can't be read may still take a write. */
	if (err)
		memset(buf, 1, nr_sectors << SECTOR_SHIFT);
	for (at = 0, err = 0; at < nr_sectors && !err; at += len) {
		at += measure(buf, at, nr_sectors, false);
		len = measure(buf, at, nr_sectors, true);
		memset(buf + (at << SECTOR_SHIFT), 0, len << SECTOR_SHIFT);
		if (len)
			err = run(to, REQ_OP_WRITE, sector + at, len, buf + (at << SECTOR_SHIFT));
	}
	return err;
}

/**
 * dstb_node_overwrite_with_zeroes() - read a range, and write zeroes where it has data
 * @to:		gives the node, which is ready, the first sector, @to->unmapped and @to->bulk
 * @nr_sectors:	length
 * @buf:	scratch memory, as for dstb_meta_io_one()
 * @buf_sectors: its length
 *
 * Context: process, may sleep; bounded by the node's own time limits.
 * Return: 0 or a negative errno.
 */
int dstb_node_overwrite_with_zeroes(const struct dstb_meta_io *to, u64 nr_sectors, void *buf,
				    u32 buf_sectors)
{
	u64 sector = to->sector, end = sector + nr_sectors;
	int err = 0;
	u32 len;

	for (; sector < end && !err; sector += len) {
		len = min_t(u64, end - sector, min(buf_sectors, to->node->set->max_sectors));
		err = overwrite(to, sector, len, buf);
	}
	return err;
}

/**
 * dstb_node_zero() - zero a range in the fastest way that the disk has
 * @to:		a write of at most DSTB_META_IO_SECTORS to a node that is ready. Its data is ignored
 * @buf:	scratch memory of that length, as for dstb_meta_io_one()
 *
 * Context: process, may sleep; bounded by the node's own time limits.
 * Return: 0 or a negative errno.
 */
int dstb_node_zero(const struct dstb_meta_io *to, void *buf)
{
	int err = -EOPNOTSUPP;

	if (to->nr_sectors <= dstb_node_max_erase(to->node, REQ_OP_WRITE_ZEROES))
		err = run(to, REQ_OP_WRITE_ZEROES, to->sector, to->nr_sectors, NULL);
	if (!err || err == -ENOLINK)
		return err;
	return dstb_node_overwrite_with_zeroes(to, to->nr_sectors, buf, to->nr_sectors);
}
