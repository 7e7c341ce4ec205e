// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes superblocks. format/superblock.c encodes them, and recovery/ interprets them.
 *
 * dstb_super_write() and dstb_super_promise() run in the context of dstb_commit(). The other I/O
 * needs node->link.lock once the volume has started.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "members/members.h"

#define AREA_SECTORS	(DST_DISK_COPIES * DST_DISK_SUPER_SECTORS)
#define AREA_BYTES	(AREA_SECTORS << SECTOR_SHIFT)
#define BLANK_SECTORS	2048U	/* of the data area are zero on a blank disk */
#define BLOCK		4096U
#define BLOCK_SECTORS	(BLOCK >> SECTOR_SHIFT)
#define BUF_BYTES	(8 * BLOCK)	/* for the superblocks that are written at a time */

/**
 * dstb_super_read() - read the superblock of a node
 * @node:	the node, open
 * @super:	gets it, if it is valid
 * @state:	gets whether the disk has a valid superblock, a damaged one, or none
 * @why:	gets a description of the damage
 *
 * Context: process, may sleep.
 * Return: 0, or a negative errno if the disk can't be read.
 */
int dstb_super_read(struct dstb_node *node, struct dstb_super *super, enum dstb_disk_state *state,
		    const char **why)
{
	void *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	int err = area ? dstb_meta_io_one(node, REQ_OP_READ, true, 0, AREA_SECTORS, area) : -ENOMEM;

	if (!err)
		*state = dstb_disk_pick(area, super, why);
	return err;
}

/**
 * dstb_super_read_stamp() - find the highest stamp in the bitmap of a node
 * @node:	the node, open
 * @super:	its superblock. Gets the stamp, if the node has a bitmap and all of it is intact
 *
 * Context: process, may sleep.
 * Return: 0, -ENOLINK or -ENOMEM.
 */
int dstb_super_read_stamp(struct dstb_node *node, struct dstb_super *super)
{
	struct dst_disk_bits *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	u32 regions = dstb_disk_regions(super->capacity, super->region_shift);
	u32 nr = round_up(DIV_ROUND_UP(regions, DST_DISK_BITS), BLOCK_SECTORS);
	u64 words[DST_DISK_BITS_WORDS], stamp = 0;
	int err = area ? 0 : -ENOMEM;
	u32 i;

	if (super->label.record.copies == 1 || node->config.witness)
		return 0;
	for (i = 0; i < nr && !err; i++) {
		if (!(i % AREA_SECTORS))
			err = dstb_meta_io_one(node, REQ_OP_READ, true, DST_DISK_BITMAP_SECTOR + i,
					       min(nr - i, AREA_SECTORS), area);
		if (err)
			return err == -ENOLINK || err == -ENOMEM ? err : 0;
		if (!dstb_disk_bits_decode(&area[i % AREA_SECTORS], i, words))
			return 0;
		stamp = max(stamp, le64_to_cpu(area[i % AREA_SECTORS].stamp));
	}
	if (!err)
		super->label.stamp = stamp;
	return err;
}

/* A disk whose superblocks were wiped may still have its bitmap. */
static bool is_bitmap(u64 sector, const void *data)
{
	u64 first = DST_DISK_BITMAP_SECTOR, words[DST_DISK_BITS_WORDS];

	return sector >= first && sector < first + DST_DISK_BITMAP_SECTORS &&
	       dstb_disk_bits_decode(data, sector - first, words);
}

/* Returns the first sector of the last MiB. */
static u64 tail_of(const struct dstb_node *node)
{
	return round_down(node->disk.size, node->disk.lim.logical_block_size >> SECTOR_SHIFT) -
	       DST_DISK_TAIL_SECTORS;
}

static int blank_range(struct dstb_node *node, u64 first, u32 nr, u64 *sector)
{
	void *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	u32 done, len, i;
	int err;

	if (!area)
		return -ENOMEM;
	for (done = 0; done < nr; done += len) {
		len = min(nr - done, AREA_SECTORS);
		err = dstb_meta_io_one(node, REQ_OP_READ, true, first + done, len, area);
		if (err)
			return err;
		for (i = 0; i < len; i++) {
			const void *data = area + (i << SECTOR_SHIFT);

			*sector = first + done + i;
			if (memchr_inv(data, 0, SECTOR_SIZE) && !is_bitmap(*sector, data))
				return -EEXIST;
		}
	}
	return 0;
}

/**
 * dstb_super_check_blank() - check that a disk is blank (R4)
 * @node:	the node, open
 * @sector:	gets the first sector with data, for -EEXIST
 *
 * Context: process, may sleep.
 * Return: 0 if its first 2 MiB and its last MiB are zero, except for a bitmap of DST; -EEXIST if
 * not; another negative errno if the disk can't be read.
 */
int dstb_super_check_blank(struct dstb_node *node, u64 *sector)
{
	return blank_range(node, 0, DST_DISK_META_SECTORS + BLANK_SECTORS, sector) ?:
	       blank_range(node, tail_of(node), DST_DISK_TAIL_SECTORS, sector);
}

/* Prepares a write of @super over the older of the node's two superblocks. */
static void prepare(struct dstb_node *node, struct dstb_super *super, struct dstb_meta_io *mio,
		    void *buf)
{
	u32 bytes = round_up(dstb_disk_bytes(super->label.record.nr), BLOCK);
	struct dstb_node_set *set = node->set;

	super->label.promised = set->core->term;
	super->sequence = ++node->disk.super_seq;
	memset(buf, 0, bytes);
	dstb_disk_encode(super, buf);
	*mio = (struct dstb_meta_io) {
		.node = node, .op = REQ_OP_WRITE, .fua = true, .joining = true,
		.sector = (node->disk.super_seq & 1) * DST_DISK_SUPER_SECTORS,
		.nr_sectors = dstb_fault_tear(&set->faults, bytes >> SECTOR_SHIFT),
		.buf = buf,
	};
}

/*
 * A failed write may have torn its superblock. So the next write goes there again, which keeps the
 * good one intact. If that fails too, those sectors are bad, and the next write uses the other one.
 */
static void finish(const struct dstb_meta_io *mio)
{
	struct dstb_node *node = mio->node;

	node->disk.super_failed = mio->status && !node->disk.super_failed;
	node->disk.super_seq -= node->disk.super_failed;
}

/* Writes the latest record to the nodes in @mios, which are up. Each entry gets its status. */
void dstb_super_write(struct dstb_members *members, struct dstb_meta_io *mios, u32 nr)
{
	u32 bytes = round_up(dstb_disk_bytes(members->set->nr_nodes), BLOCK), batch, i;
	struct dstb_super *super = members->super;

	super->label.record = members->set->core->record;
	for (; nr; mios += batch, nr -= batch) {
		batch = min(nr, BUF_BYTES / bytes);
		for (i = 0; i < batch; i++) {
			super->index = mios[i].node->index;
			memcpy(super->node, super->nodes[super->index].uuid, sizeof(super->node));
			prepare(mios[i].node, super, &mios[i], members->super_bufs + i * bytes);
		}
		dstb_meta_io_run(members->set, mios, batch);
		for (i = 0; i < batch; i++)
			finish(&mios[i]);
	}
}

/* Stores the volume's term on a node that is up, and keeps the node's own record. */
blk_status_t dstb_super_promise(struct dstb_node *node)
{
	struct dstb_super *theirs __free(kvfree) = kvmalloc(sizeof(*theirs), GFP_KERNEL);
	void *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	struct dstb_meta_io mio = {
		.node = node, .op = REQ_OP_READ, .joining = true, .nr_sectors = AREA_SECTORS,
		.buf = area,
	};
	const char *why;

	if (!theirs || !area)
		return BLK_STS_TRANSPORT; /* not the fault of the disk */
	dstb_meta_io_run(node->set, &mio, 1);
	if (mio.status || dstb_disk_pick(area, theirs, &why) != DSTB_DISK_VALID)
		return mio.status ?: BLK_STS_IOERR;
	prepare(node, theirs, &mio, area);
	dstb_meta_io_run(node->set, &mio, 1);
	finish(&mio);
	return mio.status;
}

/**
 * dstb_super_test_write() - check that a disk can be written, without changing it
 * @node:	the node, open
 *
 * A link may lose only long packets, and a disk may hang only in writes. The meta_wq must not be
 * the first to find that out, because requests wait for it.
 *
 * Context: process; sleeps as long as the node's timeouts allow.
 * Return: 0 or a negative errno.
 */
int dstb_super_test_write(struct dstb_node *node)
{
	void *block __free(kfree) = kmalloc(BLOCK, GFP_NOIO);

	if (!block)
		return -ENOMEM;
	/* The block after the superblocks is unused. */
	return dstb_meta_io_one(node, REQ_OP_READ, true, AREA_SECTORS, BLOCK_SECTORS, block) ?:
	       dstb_meta_io_one(node, REQ_OP_WRITE, true, AREA_SECTORS, BLOCK_SECTORS, block);
}

static int zero_range(struct dstb_node *node, u64 first, u32 nr)
{
	void *zeros __free(kvfree) = kvzalloc(AREA_BYTES, GFP_KERNEL);
	int err = zeros ? 0 : -ENOMEM;
	u32 done;

	for (done = 0; done < nr && !err; done += AREA_SECTORS)
		err = dstb_meta_io_one(node, REQ_OP_WRITE, true, first + done,
				       min(nr - done, AREA_SECTORS), zeros);
	return err;
}

/**
 * dstb_super_wipe() - zero the first and the last MiB of a disk
 * @node:	the node, open
 *
 * That erases the superblocks of DST, and the signatures of what was on the disk before.
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_super_wipe(struct dstb_node *node)
{
	return zero_range(node, 0, DST_DISK_META_SECTORS) ?:
	       zero_range(node, tail_of(node), DST_DISK_TAIL_SECTORS);
}

/* Call dstb_super_exit() also after a failure. */
int dstb_super_init(struct dstb_members *members)
{
	members->super_bufs = kvmalloc(BUF_BYTES, GFP_KERNEL);
	members->super = kvzalloc(sizeof(*members->super), GFP_KERNEL);
	members->set->mios = kvcalloc(DST_DISK_MAX_NODES, sizeof(*members->set->mios), GFP_KERNEL);
	return members->super_bufs && members->super && members->set->mios ? 0 : -ENOMEM;
}

void dstb_super_exit(struct dstb_members *members)
{
	kvfree(members->super_bufs);
	kvfree(members->super);
	kvfree(members->set->mios);
}
