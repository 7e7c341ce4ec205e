// SPDX-License-Identifier: GPL-2.0
/*
 * Inspects and erases the metadata area of a disk. This needs life->lock once the volume has
 * started.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "format/blank.h"
#include "members/area.h"
#include "members/members.h"

/**
 * dstb_super_read_bitmap_seq() - find the highest bitmap sequence number in the bitmap of a node
 * @node:	the node, open
 * @super:	its superblock. Gets that number, if the node has a bitmap and all of it is intact
 *
 * Context: process, may sleep.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_super_read_bitmap_seq(struct dstb_node *node, struct dstb_super *super)
{
	struct dst_disk_bits *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	u32 first = dstb_geometry_bitmap_sector(&super->geo);
	u32 regions = dstb_disk_regions(&super->geo);
	u32 nr = round_up(DIV_ROUND_UP(regions, DST_DISK_BITS), BLOCK_SECTORS);
	u64 words[DST_DISK_BITS_WORDS], bitmap_seq = 0;
	int err = area ? 0 : -ENOMEM;
	u32 i;

	if (node->config.witness)
		return 0;
	for (i = 0; i < nr && !err; i++) {
		if (!(i % AREA_SECTORS))
			err = dstb_meta_io_disk(node->ep, REQ_OP_READ, first + i,
						min(nr - i, AREA_SECTORS), area);
		if (err)
			return err == -ENOLINK || err == -ENOMEM ? err : 0;
		if (!dstb_disk_bits_decode(&area[i % AREA_SECTORS], i, words))
			return 0;
		bitmap_seq = max(bitmap_seq, le64_to_cpu(area[i % AREA_SECTORS].bitmap_seq));
	}
	if (!err)
		super->label.bitmap_seq = bitmap_seq;
	return err;
}

/* Returns the first sector of the last MiB. */
static u64 tail_of(const struct dstb_endpoint *ep)
{
	return round_down(ep->disk.size, ep->disk.lim.logical_block_size >> SECTOR_SHIFT) -
	       DST_DISK_TAIL_SECTORS;
}

static int read_area(void *ep, u64 first, u32 nr, void *into)
{
	return dstb_meta_io_disk(ep, REQ_OP_READ, first, nr, into);
}

/**
 * dstb_super_check_blank() - check that a disk is blank (R4)
 * @ep:		the disk, open
 * @sector:	gets the first sector with data, for -EEXIST
 *
 * Context: process, may sleep.
 * Return: as dstb_check_blank().
 */
int dstb_super_check_blank(struct dstb_endpoint *ep, u64 *sector)
{
	void *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	const struct dstb_reader reader = { read_area, ep, area, AREA_SECTORS };

	if (!area)
		return -ENOMEM;
	return dstb_check_blank(&reader, tail_of(ep) + DST_DISK_TAIL_SECTORS, sector);
}

/**
 * dstb_super_test_write() - check that a disk can be written, without changing it
 * @ep:		the disk, open
 *
 * A link may lose only long packets, and a disk may hang only in writes. The meta_wq must not be
 * the first to find that out, because requests wait for it.
 *
 * Context: process; sleeps as long as the node's timeouts allow.
 * Return: 0 or a negative errno.
 */
int dstb_super_test_write(struct dstb_endpoint *ep)
{
	void *block __free(kfree) = kmalloc(BLOCK, GFP_NOIO);

	if (!block)
		return -ENOMEM;
	/* The block after the superblocks is unused. */
	return dstb_meta_io_disk(ep, REQ_OP_READ, AREA_SECTORS, BLOCK_SECTORS, block) ?:
	       dstb_meta_io_disk(ep, REQ_OP_WRITE, AREA_SECTORS, BLOCK_SECTORS, block);
}

static int zero_range(struct dstb_endpoint *ep, u64 first, u32 nr)
{
	void *zeros __free(kvfree) = kvzalloc(AREA_BYTES, GFP_KERNEL);
	int err = zeros ? 0 : -ENOMEM;
	u32 done;

	for (done = 0; done < nr && !err; done += AREA_SECTORS)
		err = dstb_meta_io_disk(ep, REQ_OP_WRITE, first + done,
					min(nr - done, AREA_SECTORS), zeros);
	return err;
}

/**
 * dstb_super_wipe() - zero the first and the last MiB of a disk
 * @ep:		the disk, open
 *
 * That erases the superblocks of DST, and the signatures of what was on the disk before.
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_super_wipe(struct dstb_endpoint *ep)
{
	return zero_range(ep, 0, DST_DISK_META_SECTORS) ?:
	       zero_range(ep, tail_of(ep), DST_DISK_TAIL_SECTORS);
}
