/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a node keeps for super_check.c, which notices that its disk was overwritten.
 */
#ifndef _DSTB_NODE_CHECK_H
#define _DSTB_NODE_CHECK_H

#include <linux/workqueue.h>

#include "lib/leg.h"
#include "uapi/dst_disk.h"

#define DSTB_OVERWRITTEN	"its superblock was overwritten while it was in use"

/* What is known of the canary since the link came up. Each check that lacks it goes a step on. */
enum dstb_canary {
	DSTB_CANARY_UNKNOWN,
	DSTB_CANARY_MISSING,
	DSTB_CANARY_WRITTEN,
	DSTB_CANARY_DROPPED,	/* the disk stores nothing, like null_blk in a benchmark */
	DSTB_CANARY_KEPT,	/* it was read */
};

/**
 * struct dstb_check_io - reads the head of a superblock, or reads or writes the canary
 * @req:	the request
 * @leg:	its leg
 * @bio:	its data
 * @vecs:	of @bio
 * @status:	the result
 */
struct dstb_check_io {
	struct dstb_request req;
	struct dstb_leg leg;
	struct bio bio;
	struct bio_vec vecs[2];
	blk_status_t status;
};

/**
 * struct dstb_super_check - compares the superblocks of a disk with those that it was given
 * @work:	begins the regular check, and judges the result of each check
 * @due:	jiffies of the next regular check. Read anywhere
 * @running:	@ios are on their way, or @work has yet to judge them. Under set->lock
 * @ended:	how many of them have ended. Under the lock of the node
 * @least:	the sequence number that a superblock must have at least
 * @canary:	enum dstb_canary
 * @buffers:	of @ios
 * @ios:	one for each superblock, and one for the canary
 */
struct dstb_super_check {
	struct work_struct work;
	unsigned long due;
	bool running;
	u8 ended;
	u64 least;
	u8 canary;
	void *buffers;
	struct dstb_check_io *ios;
};

#endif /* _DSTB_NODE_CHECK_H */
