// SPDX-License-Identifier: GPL-2.0
/*
 * Derives the queue limits of a volume from those of its nodes.
 */
#include <linux/blkdev.h>
#include <linux/gcd.h>

#include "lib/compat.h"
#include "volume/volume.h"

#define MAX_DISCARD	(SZ_1G >> SECTOR_SHIFT)
#define MAX_IO_MIN	(16U << 20) /* bytes; a larger hint is useless to a file system */

/* Features that a volume does not inherit from its disks. */
#define NOT_FOR_VOLUMES	(BLK_FEAT_POLL | BLK_FEAT_DAX | BLK_FEAT_ZONED | BLK_FEAT_PCI_P2PDMA)

static void stack_node(struct queue_limits *lim, struct dstb_node *node)
{
	if (dstb_node_zeroes_slowly(node))
		WRITE_ONCE(node->set->client.emulates_zeroes, true);
	if (node->ep->local.bdev)
		queue_limits_stack_bdev(lim, node->ep->local.bdev, node->set->map.geo.data_offset,
					node->set->client.name);
	else
		blk_stack_limits(lim, &node->ep->disk.lim, node->set->map.geo.data_offset);
}

static int limits_check(struct dstb_node_set *set, struct queue_limits *lim, u32 block,
			struct dstb_errmsg *errmsg)
{
	if (set->client.depth > DSTB_MAX_DEPTH)
		return dstb_error(errmsg, -ELOOP, "more than %u volumes would be stacked",
				  DSTB_MAX_DEPTH);
	set->max_sectors = round_down(set->max_sectors, block);
	if (!set->max_sectors)
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "a node does not accept requests as large as one block (%u bytes)",
				  block << SECTOR_SHIFT);
	lim->max_hw_sectors = min_not_zero(lim->max_hw_sectors, set->max_sectors);
	return 0;
}

/* Stacking takes the least common multiple of the disks' hints, which can be huge. */
static void limits_cap(struct queue_limits *lim)
{
	if (lim->io_opt > MAX_IO_MIN)
		lim->io_opt = 0;
	if (lim->io_min > MAX_IO_MIN)
		lim->io_min = lim->physical_block_size;
}

/* A discard of whole extents only changes the map, and every node writes zeroes. */
static void set_erase_limits(struct queue_limits *lim)
{
	lim->max_hw_discard_sectors = MAX_DISCARD;
	lim->max_discard_sectors = MAX_DISCARD;
	lim->max_write_zeroes_sectors = DSTB_MIN_ZEROES;
	lim->max_secure_erase_sectors = 0;
	/*
	 * The kernel splits a discard that is not aligned to this. Whole subextents must stay
	 * whole.
	 */
	lim->discard_granularity = gcd(lim->discard_granularity ?: lim->logical_block_size, SZ_1M);
	lim->discard_alignment = 0;
	dstb_limits_no_unmap_zeroes(lim);
}

/* All writes of shards have FUA, so a flush has nothing to do. Whole stripes need no reads. */
static void set_parity_limits(struct queue_limits *lim, const struct dstb_geometry *geo)
{
	if (!dstb_has_parity(geo))
		return;
	lim->features &= ~(BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA | BLK_FEAT_STABLE_WRITES);
	lim->physical_block_size = max(lim->physical_block_size, DSTB_ROW_BYTES);
	lim->io_min = DST_DISK_CHUNK << SECTOR_SHIFT;
	lim->io_opt = geo->data * lim->io_min;
}

/*
 * Fills in @lim, and the limits that the volume itself enforces. The nodes are open, and the layout
 * is known. Returns 0, -ELOOP or -EMEDIUMTYPE.
 */
int dstb_limits_stack(struct dstb_volume *vol, struct queue_limits *lim,
		      struct dstb_errmsg *errmsg)
{
	u32 block, i;

	blk_set_stacking_limits(lim);
	lim->logical_block_size = vol->set.map.geo.block_size;
	/* Stacking calls the volume misaligned if the physical blocks of its disks are smaller. */
	lim->physical_block_size = lim->logical_block_size;
	lim->io_min = lim->logical_block_size;
	lim->features |= BLK_FEAT_NOWAIT | BLK_FEAT_IO_STAT;
	block = vol->path.parity ? DST_DISK_ROW : lim->logical_block_size >> SECTOR_SHIFT;
	vol->set.max_sectors = DSTB_GRANULE;
	vol->set.client.depth = 1;
	for (i = 0; i < vol->set.nr_data; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		/* A missing or wrong disk is checked against these limits when it connects. */
		if (!node->ep->disk.size ||
		    node->ep->disk.lim.logical_block_size > lim->logical_block_size)
			continue;
		vol->set.client.depth =
			max(vol->set.client.depth, dstb_endpoint_depth(node->ep) + 1);
		stack_node(lim, node);
		vol->set.max_sectors =
			min_not_zero(vol->set.max_sectors, node->ep->disk.max_sectors);
	}
	lim->features &= ~NOT_FOR_VOLUMES;
	/*
	 * Always announce a write cache, or the block layer would drop flushes and FUA. A disk's
	 * cache may be switched on later, or a node with a cache may join.
	 */
	lim->features |= BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA;
	/*
	 * Copies must stay equal, so pages must not change during a write. A volume may get its
	 * second copy at any time, and file systems look at this flag only when they are mounted.
	 */
	lim->features |= BLK_FEAT_STABLE_WRITES;
	set_erase_limits(lim);
	limits_cap(lim);
	set_parity_limits(lim, &vol->set.map.geo);
	/* A write to a part of a block waits for a read (C8). So file systems should avoid that. */
	if (vol->sums.on) {
		lim->physical_block_size = max(lim->physical_block_size, DSTB_SUM_BYTES);
		lim->io_min = max(lim->io_min, DSTB_SUM_BYTES);
	}
	if (vol->set.map.geo.chunk && vol->set.map.geo.chunk <= MAX_IO_MIN >> 9)
		lim->io_min = max_t(u32, lim->io_min, vol->set.map.geo.chunk << 9);
	return limits_check(&vol->set, lim, block, errmsg);
}

/* Checks that an open node that is to be added accepts all requests of the volume. */
int dstb_limits_check_node(const struct dstb_volume *vol, const struct dstb_node *node,
			   struct dstb_errmsg *errmsg)
{
	const char *why = NULL;

	if (node->ep->disk.lim.logical_block_size > vol->set.map.geo.block_size)
		why = "has larger blocks than the volume";
	else if (dstb_endpoint_depth(node->ep) >= DSTB_MAX_DEPTH)
		why = "is a volume that is stacked too deeply";
	if (!why)
		return 0;
	return dstb_error(errmsg, -EMEDIUMTYPE, "the new disk %s", why);
}

/*
 * Shortens the legs of the volume for a node that is about to be added. The volume splits bios by
 * itself, so its queue limits stay. The freeze of the addition ends all longer legs.
 */
void dstb_limits_shorten(struct dstb_volume *vol, const struct dstb_node *node)
{
	WRITE_ONCE(vol->set.max_sectors,
		   min_not_zero(vol->set.max_sectors, node->ep->disk.max_sectors));
}

/* Sets the queue limits of a frozen volume. May sleep. */
int dstb_limits_set(struct dstb_volume *vol, const struct queue_limits *lim)
{
	struct request_queue *queue = vol->path.disk->queue;
	struct queue_limits new = *lim, now = queue_limits_start_update(queue);

	/* Keep values that were set in sysfs meanwhile. */
	new.max_user_sectors = now.max_user_sectors;
	new.max_user_discard_sectors = now.max_user_discard_sectors;
	return queue_limits_commit_update_frozen(queue, &new);
}

/*
 * Stacks the alignment and I/O hints of a new node onto a frozen volume. They stay if the node is
 * removed. @old gets the previous limits, for dstb_limits_set().
 */
int dstb_limits_add(struct dstb_volume *vol, struct dstb_node *node, struct queue_limits *old)
{
	struct queue_limits lim;

	*old = queue_limits_start_update(vol->path.disk->queue);
	queue_limits_cancel_update(vol->path.disk->queue);
	lim = *old;
	stack_node(&lim, node);
	lim.features &= ~NOT_FOR_VOLUMES;
	set_erase_limits(&lim);
	limits_cap(&lim);
	set_parity_limits(&lim, &vol->set.map.geo);
	return dstb_limits_set(vol, &lim);
}
