/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A disk may try to read a bad sector for a minute, and so loses its link before it reports the
 * error. So each node remembers the reads that were in flight then. A place that fails a second
 * time is overwritten from another copy. If there is none, the disk gets as long as it needs.
 */
#ifndef _DSTB_UNANSWERED_H
#define _DSTB_UNANSWERED_H

#include <linux/jiffies.h>
#include <linux/spinlock.h>

struct dstb_leg;

/* A read that a disk has not answered. */
struct dstb_unanswered_read {
	u64 sector;
	u32 nr_sectors;
	bool twice;	/* the repeated read got no answer either */
};

/**
 * struct dstb_unanswered - what a disk did not read in time
 * @collects:	it has lost its link for its silence, and has not joined since. Read anywhere
 * @needed_at:	jiffies at which the volume last needed one of these places from this disk, or 0.
 *		Read anywhere
 * @lock:	protects the rest; irq-safe
 * @nr:		used elements of @reads. Further reads are forgotten
 * @reads:	those in flight when it lost its link, until moves/recheck.c has repaired them
 */
struct dstb_unanswered {
	bool collects;
	unsigned long needed_at;
	spinlock_t lock; /* protects the members below */
	u32 nr;
	struct dstb_unanswered_read reads[64];
};

void dstb_unanswered_add(struct dstb_unanswered *list, struct dstb_unanswered_read read);
void dstb_unanswered_note(struct dstb_unanswered *list, const struct dstb_leg *leg);
bool dstb_unanswered_next(struct dstb_unanswered *list, struct dstb_unanswered_read *read);

/*
 * Notes that no other copy has the data of an unanswered read. The disk then gets time to read it.
 */
static inline void dstb_unanswered_need(struct dstb_unanswered *list)
{
	WRITE_ONCE(list->needed_at, jiffies ?: 1);
}

#endif /* _DSTB_UNANSWERED_H */
