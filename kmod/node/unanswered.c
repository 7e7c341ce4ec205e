// SPDX-License-Identifier: GPL-2.0
/*
 * The list of the places that a disk did not read in time. node/search.c looks into them.
 */
#include <linux/jiffies.h>
#include <linux/slab.h>

#include "lib/guard.h"
#include "lib/leg.h"
#include "node/unanswered.h"

/* Prepares a new list. dstb_unanswered_forget() frees what it gets later. */
void dstb_unanswered_init(struct dstb_unanswered *list)
{
	spin_lock_init(&list->lock);
	INIT_LIST_HEAD(&list->bad);
}

/* Adds a read to the list, if that has room. Needs its lock. */
void dstb_unanswered_add(struct dstb_unanswered *list, struct dstb_stretch read)
{
	WRITE_ONCE(list->searched, true);
	if (list->nr < ARRAY_SIZE(list->reads))
		list->reads[list->nr++] = read;
}

/* Notes a leg that has failed, if its disk was lost. Only reads of programs and copiers count. */
void dstb_unanswered_note(struct dstb_unanswered *list, const struct dstb_leg *leg)
{
	if (leg->req->op != REQ_OP_READ || (leg->req->internal && !leg->req->bulk) ||
	    !READ_ONCE(list->collects))
		return;
	guard(spinlock_irqsave)(&list->lock);
	list->failed = false;
	dstb_unanswered_add(list, (struct dstb_stretch) { leg->sector, leg->req->nr_sectors });
}

/* Forgets that some sectors have failed, because they may be readable now. Any context. */
void dstb_unanswered_forget(struct dstb_unanswered *list, u64 sector, u64 nr_sectors)
{
	struct dstb_bad_block *block, *next;

	guard(spinlock_irqsave)(&list->lock);
	if (dstb_stretch_overlaps(&list->suspect, sector, nr_sectors))
		list->strikes = 0;
	list_for_each_entry_safe(block, next, &list->bad, list) {
		if (!dstb_stretch_overlaps(&block->span, sector, nr_sectors))
			continue;
		list_del(&block->list);
		kfree(block);
	}
}

static bool has_bad(const struct dstb_unanswered *list, u64 sector, u32 nr_sectors)
{
	const struct dstb_bad_block *block;

	list_for_each_entry(block, &list->bad, list)
		if (dstb_stretch_overlaps(&block->span, sector, nr_sectors))
			return true;
	return false;
}

/**
 * dstb_unanswered_check() - keep a read from a place that would cost the link
 * @list:	of the disk
 * @sector:	on its disk
 * @nr_sectors:	the length of the read
 * @can_wait:	the read can be tried again later
 *
 * Context: any.
 * Return: BLK_STS_MEDIUM for a bad block; BLK_STS_TRANSPORT if the read must wait until that is
 * known; or BLK_STS_OK.
 */
blk_status_t dstb_unanswered_check(struct dstb_unanswered *list, u64 sector, u32 nr_sectors,
				   bool can_wait)
{
	bool waits;
	u32 i;

	guard(spinlock_irqsave)(&list->lock);
	if (has_bad(list, sector, nr_sectors))
		return BLK_STS_MEDIUM;
	waits = dstb_stretch_overlaps(&list->suspect, sector, nr_sectors);
	for (i = 0; i < list->nr; i++)
		waits |= dstb_stretch_overlaps(&list->reads[i], sector, nr_sectors);
	return waits && can_wait ? BLK_STS_TRANSPORT : BLK_STS_OK;
}

/* Returns true if a block counts as bad, but its disk may still be able to read it. Any context. */
bool dstb_unanswered_is_silent(struct dstb_unanswered *list, u64 sector)
{
	const struct dstb_bad_block *block;

	guard(spinlock_irqsave)(&list->lock);
	list_for_each_entry(block, &list->bad, list)
		if (dstb_stretch_overlaps(&block->span, sector, 1))
			return block->silent;
	return false;
}

/* Returns true if the volume needs a block for which the disk takes long. Any context. */
bool dstb_unanswered_is_patient(const struct dstb_unanswered *list)
{
	unsigned long until = READ_ONCE(list->patient);

	return until && time_before(jiffies, until);
}

/* Takes a read from the list, or returns false. dstb_search_begin() must follow. */
bool dstb_unanswered_next(struct dstb_unanswered *list, struct dstb_stretch *read)
{
	guard(spinlock_irq)(&list->lock);
	if (!list->nr)
		return false;
	*read = list->reads[--list->nr];
	list->suspect = *read;
	return true;
}
