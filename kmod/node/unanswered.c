// SPDX-License-Identifier: GPL-2.0
/*
 * The list of the places that a disk did not read in time.
 */
#include "lib/guard.h"
#include "lib/leg.h"
#include "node/unanswered.h"

/* Adds a read to the list, if that has room. Any context. */
void dstb_unanswered_add(struct dstb_unanswered *list, struct dstb_unanswered_read read)
{
	guard(spinlock_irqsave)(&list->lock);
	if (list->nr == ARRAY_SIZE(list->reads))
		return;
	list->reads[list->nr] = read;
	WRITE_ONCE(list->nr, list->nr + 1);
}

/* Notes a failed leg, if its disk was lost. Only reads of users and bulk reads count. */
void dstb_unanswered_note(struct dstb_unanswered *list, const struct dstb_leg *leg)
{
	if (leg->req->op != REQ_OP_READ || (leg->req->internal && !leg->req->bulk) ||
	    !READ_ONCE(list->collects))
		return;
	dstb_unanswered_add(list,
			    (struct dstb_unanswered_read){ leg->sector, leg->req->nr_sectors });
}

/* Takes a read from the list, or returns false. */
bool dstb_unanswered_next(struct dstb_unanswered *list, struct dstb_unanswered_read *read)
{
	guard(spinlock_irq)(&list->lock);
	if (!list->nr)
		return false;
	WRITE_ONCE(list->nr, list->nr - 1);
	*read = list->reads[list->nr];
	return true;
}
