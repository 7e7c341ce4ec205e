/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Writes to a thin disk that should take little room. Local nodes and the target use this.
 */
#ifndef _DSTB_THIN_H
#define _DSTB_THIN_H

#include <linux/blkdev.h>
#include <linux/log2.h>
#include <linux/sizes.h>
#include <linux/workqueue.h>

/* In a WRITE to a thin disk: the disk probably has most of this data already. */
#define DSTB_REQ_COMPARE	REQ_DRV

/**
 * struct dstb_thin - the bios that wait for dstb_thin_submit() to finish them
 * @wq:		runs @work, which waits for the disk
 * @work:	takes all @bios
 * @lock:	protects @bios
 * @bios:	all for one disk
 */
struct dstb_thin {
	struct workqueue_struct *wq;
	struct work_struct work;
	spinlock_t lock; /* protects bios */
	struct bio_list bios;
};

/**
 * struct dstb_holes - the unwritten ranges of a new thin disk, where zeroes need no I/O
 * @shift:	log2 of the sectors of a unit
 * @nr:		length of @bits; 0 after a program has written to the disk
 * @written:	the disk's count of written sectors, when DST last had no writer for it
 * @bits:	one for each unit that has had no write
 */
struct dstb_holes {
	u32 shift;
	u32 nr;
	unsigned long written;
	unsigned long bits[];
};

/* Returns the sectors that a disk allocates at a time; 0 unless these divide a MiB. */
static inline u32 dstb_thin_chunk(const struct queue_limits *lim)
{
	u32 bytes = lim->discard_granularity;

	return is_power_of_2(bytes) && bytes <= SZ_1M ? bytes >> SECTOR_SHIFT : 0;
}

/* Returns true if a request for a disk with DST_PROVISIONING_THIN is one for this file. */
static inline bool dstb_thin_takes(blk_opf_t opf)
{
	if ((opf & REQ_OP_MASK) == REQ_OP_WRITE_ZEROES)
		return !(opf & (REQ_NOUNMAP | REQ_FUA));
	return (opf & (REQ_OP_MASK | DSTB_REQ_COMPARE | REQ_FUA)) ==
	       (REQ_OP_WRITE | DSTB_REQ_COMPARE);
}

struct dstb_holes *dstb_holes_new(struct block_device *bdev);
void dstb_holes_pause(struct dstb_holes *holes, struct block_device *bdev);
void dstb_holes_resume(struct dstb_holes *holes, struct block_device *bdev);
bool dstb_holes_absorb(struct dstb_holes *holes, const struct bio *bio);
void dstb_thin_submit(struct dstb_thin *thin, struct bio *bio);
void dstb_thin_init(struct dstb_thin *thin, struct workqueue_struct *wq);

#endif /* _DSTB_THIN_H */
