// SPDX-License-Identifier: GPL-2.0
/*
 * Queue limits of a volume: those of its nodes, stacked.
 */
#include <linux/blkdev.h>

#include "lib/compat.h"
#include "volume/volume.h"

#define MAX_IO_MIN	(16U << 20) /* bytes: a run longer than this tells a file system nothing */

/* Nothing of these passes through a volume. */
#define NOT_FOR_VOLUMES	(BLK_FEAT_POLL | BLK_FEAT_DAX | BLK_FEAT_ZONED | BLK_FEAT_PCI_P2PDMA)

/**
 * dstb_limits_block_size() - logical block size of a volume
 * @vol:	the volume, its nodes are open
 *
 * Return: the largest of the nodes', in bytes.
 */
u32 dstb_limits_block_size(const struct dstb_volume *vol)
{
	u32 size = SECTOR_SIZE, i;

	if (vol->members.assembled)
		return vol->members.super->block_size;
	for (i = 0; i < vol->set.nr_data; i++)
		size = max(size, vol->set.nodes[i]->disk.lim.logical_block_size);
	return size;
}

static void stack_node(struct queue_limits *lim, struct dstb_node *node)
{
	if (node->local.bdev)
		queue_limits_stack_bdev(lim, node->local.bdev, DST_DISK_META_SECTORS,
					node->set->client.name);
	else
		blk_stack_limits(lim, &node->disk.lim, DST_DISK_META_SECTORS);
}

static int limits_check(struct dstb_node_set *set, struct queue_limits *lim, u32 block,
			struct netlink_ext_ack *extack)
{
	if (set->client.depth > DSTB_MAX_DEPTH) {
		dstb_set_error_msg(extack, "more than %u volumes would be stacked",
				   DSTB_MAX_DEPTH);
		return -ELOOP;
	}
	if (!set->max_sectors)
		return 0;
	set->max_sectors = round_down(set->max_sectors, block);
	if (!set->max_sectors) {
		dstb_set_error_msg(extack,
				   "a node does not accept requests as large as one block (%u bytes)",
				   block << SECTOR_SHIFT);
		return -EMEDIUMTYPE;
	}
	lim->max_hw_sectors = min_not_zero(lim->max_hw_sectors, set->max_sectors);
	return 0;
}

/* The least common multiple of several devices' may be anything. */
static void limits_cap(struct queue_limits *lim)
{
	if (lim->io_opt > MAX_IO_MIN)
		lim->io_opt = 0;
	if (lim->io_min > MAX_IO_MIN)
		lim->io_min = lim->physical_block_size;
}

static void set_erase_limits(struct dstb_volume *vol, struct queue_limits *lim, u32 discard,
			     u32 zeroes)
{
	u32 block = lim->logical_block_size >> SECTOR_SHIFT;

	/* The nodes' own need not be multiples of the largest block. */
	discard = round_down(discard, block);
	zeroes = round_down(zeroes, block);
	vol->path.max_discard = discard;
	vol->path.max_write_zeroes = zeroes;
	/* With a bitmap, a discard is not cut into granules: span.c */
	if (discard && vol->wi.bits)
		discard = DSTB_ZONE;
	lim->max_hw_discard_sectors = discard;
	lim->max_discard_sectors = discard;
	lim->max_write_zeroes_sectors = zeroes;
	lim->max_secure_erase_sectors = 0;
	if (discard && !lim->discard_granularity)
		lim->discard_granularity = lim->logical_block_size;
	dstb_limits_plain_zeroes(lim);
}

/**
 * dstb_limits_stack() - what a volume can do
 * @vol:	the volume; its nodes are open, its layout is known. Gets its own limits, too
 * @lim:	gets the block layer's
 * @extack:	gets the sentence
 *
 * Context: process.
 * Return: 0, or -ELOOP or -EMEDIUMTYPE for nodes that don't make a volume.
 */
int dstb_limits_stack(struct dstb_volume *vol, struct queue_limits *lim,
		      struct netlink_ext_ack *extack)
{
	u32 discard = UINT_MAX >> 9, zeroes = UINT_MAX >> 9, block, i;
	bool copies = vol->set.map.layout.copies > 1;

	blk_set_stacking_limits(lim);
	lim->logical_block_size = dstb_limits_block_size(vol);
	lim->features |= BLK_FEAT_NOWAIT | BLK_FEAT_IO_STAT;
	block = lim->logical_block_size >> SECTOR_SHIFT;
	vol->set.max_sectors = copies ? DSTB_GRANULE : 0;
	vol->set.client.depth = 1;
	for (i = 0; i < vol->set.nr_data; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		/* One that is not there yet must suit those that are, when it comes. */
		if (!node->disk.size)
			continue;
		vol->set.client.depth = max(vol->set.client.depth, dstb_node_depth(node) + 1);
		stack_node(lim, node);
		discard = min_t(u32, discard, node->disk.lim.max_discard_sectors ?
				node->disk.lim.max_hw_discard_sectors : 0);
		zeroes = min_t(u32, zeroes, node->disk.lim.max_write_zeroes_sectors);
		vol->set.max_sectors = min_not_zero(vol->set.max_sectors, node->disk.max_sectors);
	}
	lim->features &= ~NOT_FOR_VOLUMES;
	/*
	 * Every FUA and flush that comes goes to the nodes: those with a volatile cache know what
	 * to do. Which have one may change: a device's is switched on, a node comes that was not
	 * there. The block layer would drop the flushes of a volume that has none.
	 */
	lim->features |= BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA;
	if (copies) {
		/*
		 * Legs must not differ: nobody changes a page on its way, and what is discarded
		 * reads as zeroes. Who refuses these is written pages of zeroes, in one request.
		 */
		lim->features |= BLK_FEAT_STABLE_WRITES;
		zeroes = min_t(u32, zeroes, vol->set.max_sectors);
		/* Zeroes for real on a disk that can't discard are not what was asked for. */
		discard = discard ? zeroes : 0;
	}
	set_erase_limits(vol, lim, discard, zeroes);
	limits_cap(lim);
	if (vol->set.map.layout.run && vol->set.map.layout.run <= MAX_IO_MIN >> 9)
		lim->io_min = max_t(u32, lim->io_min, vol->set.map.layout.run << 9);
	return limits_check(&vol->set, lim, block, extack);
}

/**
 * dstb_limits_check_node() - can a node do what a volume with copies does?
 * @vol:	the volume
 * @node:	the node, open, not one of its yet
 * @extack:	gets the sentence
 *
 * Context: process.
 * Return: 0 or -EMEDIUMTYPE.
 */
int dstb_limits_check_node(const struct dstb_volume *vol, const struct dstb_node *node,
			   struct netlink_ext_ack *extack)
{
	const char *why = NULL;

	if (node->disk.lim.logical_block_size > vol->set.map.layout.block_size)
		why = "has larger blocks than the volume";
	else if (node->disk.max_sectors && node->disk.max_sectors < vol->set.max_sectors)
		why = "has a smaller maximum request size than the volume";
	else if (node->disk.lim.max_write_zeroes_sectors < vol->path.max_write_zeroes)
		why = "can't write zeroes or discard as the volume does";
	else if (dstb_node_depth(node) >= DSTB_MAX_DEPTH)
		why = "is a volume that is stacked too deeply";
	if (!why)
		return 0;
	dstb_set_error_msg(extack, "the new disk %s", why);
	return -EMEDIUMTYPE;
}

/**
 * dstb_limits_set() - give a volume's queue other limits
 * @vol:	the volume; its requests are frozen
 * @lim:	the limits
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_limits_set(struct dstb_volume *vol, const struct queue_limits *lim)
{
	struct request_queue *queue = vol->path.disk->queue;
	struct queue_limits new = *lim, now = queue_limits_start_update(queue);

	/* Written to in sysfs meanwhile. */
	new.max_user_sectors = now.max_user_sectors;
	new.max_user_discard_sectors = now.max_user_discard_sectors;
	return queue_limits_commit_update_frozen(queue, &new);
}

/**
 * dstb_limits_add() - a volume's queue has one node more below it
 * @vol:	the volume; its requests are frozen
 * @node:	the node, dstb_limits_check_node()
 * @old:	gets the limits before, for dstb_limits_set()
 *
 * How long requests are does not change. What is stacked are the others' needs: alignment of
 * memory, and what is good to know of a device. When a node goes, they stay.
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_limits_add(struct dstb_volume *vol, struct dstb_node *node, struct queue_limits *old)
{
	struct queue_limits lim;

	*old = queue_limits_start_update(vol->path.disk->queue);
	queue_limits_cancel_update(vol->path.disk->queue);
	lim = *old;
	stack_node(&lim, node);
	lim.features &= ~NOT_FOR_VOLUMES;
	lim.max_hw_discard_sectors = old->max_hw_discard_sectors;
	lim.max_discard_sectors = old->max_discard_sectors;
	lim.max_write_zeroes_sectors = old->max_write_zeroes_sectors;
	lim.max_secure_erase_sectors = 0;
	dstb_limits_plain_zeroes(&lim);
	limits_cap(&lim);
	return dstb_limits_set(vol, &lim);
}
