/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a node knows about the free space of its disk.
 */
#ifndef _DSTB_SPACE_H
#define _DSTB_SPACE_H

#include <linux/spinlock.h>

#define DSTB_NO_SPACE		"no space is left on its disk"

/**
 * struct dstb_refusal - the last write for which a disk has had no space
 * @sector:	its start on the disk
 * @nr_sectors:	its length; 0 if no such write has gone to a slot
 * @serial:	counts the refused writes
 */
struct dstb_refusal {
	u64 sector;
	u32 nr_sectors;
	u32 serial;
};

/**
 * struct dstb_room - whether the disk of a node is full: room.c
 * @lock:	protects the rest; irq-safe, nests inside all other locks
 * @full:	it has refused a write, and no test has found room since. Read anywhere
 * @has_left:	it has left the service for that, so its resync waits for room. Read anywhere
 * @subextents:	its written subextents when it left, or last got discards. Under set->lock
 * @place:	for the test
 * @due:	jiffies of the next test. Read anywhere
 * @pause:	jiffies from a refusal to the next test
 * @found:	jiffies at which room was last found
 */
struct dstb_room {
	spinlock_t lock; /* protects the rest */
	bool full;
	bool has_left;
	u32 subextents;
	struct dstb_refusal place;
	unsigned long due;
	unsigned long pause;
	unsigned long found;
};

#endif /* _DSTB_SPACE_H */
