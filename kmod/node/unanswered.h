/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A disk may try to read a bad sector for a minute, and so loses its link before it reports the
 * error. Another read would end the same way. So each node remembers these places.
 */
#ifndef _DSTB_UNANSWERED_H
#define _DSTB_UNANSWERED_H

#include <linux/blk_types.h>
#include <linux/list.h>
#include <linux/spinlock.h>

struct dstb_leg;

/* Some sectors of a disk. */
struct dstb_stretch {
	u64 sector;
	u32 nr_sectors;
};

/**
 * struct dstb_unanswered - what a disk did not read in time
 * @collects:	it has lost its link for its silence, and has not joined since. Read anywhere
 * @searched:	@reads has ever been used. Read anywhere
 * @patient:	jiffies until which its disk may be silent for long; or 0. Read anywhere
 * @lock:	protects the rest; irq-safe
 * @nr:		used elements of @reads. Further reads are forgotten
 * @reads:	that it had when it lost its link, until moves/recheck.c has looked into them
 * @repeated:	the last of them that was read once more, and has cost the link again
 * @suspect:	the one of them in which a bad block is being searched, or what is left of it
 * @step:	sectors that the search reads at a time
 * @failed:	its last read has failed, and no other read that the disk had can be the cause
 * @silent:	it has got no answer at all
 * @strikes:	how often the first block of @suspect has failed so
 * @bad:	the blocks that the search has found, until they are written
 */
struct dstb_unanswered {
	bool collects;
	bool searched;
	unsigned long patient;
	spinlock_t lock; /* protects the members below */
	u32 nr;
	struct dstb_stretch reads[64];
	struct dstb_stretch repeated;
	struct dstb_stretch suspect;
	u32 step;
	bool failed;
	bool silent;
	u32 strikes;
	struct list_head bad;
};

struct dstb_bad_block {
	struct list_head list;
	struct dstb_stretch span;
	bool silent;	/* the disk has never said that it is bad */
};

static inline bool dstb_stretch_overlaps(const struct dstb_stretch *span, u64 sector, u64 nr)
{
	return span->nr_sectors && span->sector < sector + nr &&
	       sector < span->sector + span->nr_sectors;
}

void dstb_unanswered_init(struct dstb_unanswered *list);
void dstb_unanswered_add(struct dstb_unanswered *list, struct dstb_stretch read);
void dstb_unanswered_note(struct dstb_unanswered *list, const struct dstb_leg *leg);
void dstb_unanswered_forget(struct dstb_unanswered *list, u64 sector, u64 nr_sectors);
blk_status_t dstb_unanswered_check(struct dstb_unanswered *list, u64 sector, u32 nr_sectors,
				   bool can_wait);
bool dstb_unanswered_is_silent(struct dstb_unanswered *list, u64 sector);
bool dstb_unanswered_is_patient(const struct dstb_unanswered *list);
bool dstb_unanswered_next(struct dstb_unanswered *list, struct dstb_stretch *read);

#endif /* _DSTB_UNANSWERED_H */
