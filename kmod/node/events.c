// SPDX-License-Identifier: GPL-2.0
/*
 * The queue of a node's events. It needs no memory, because it holds each kind only once.
 */
#include <linux/string.h>

#include "lib/work.h"
#include "node/events.h"

static void remove_at(struct dstb_events *events, const u8 *at)
{
	u32 i = at - events->order;

	memmove(events->order + i, events->order + i + 1, --events->nr - i);
}

/**
 * dstb_events_post() - tell the worker of a node about an event
 * @events:	of the node
 * @event:	what has happened
 * @reason:	text for the operator; may be empty
 *
 * Context: any.
 */
void dstb_events_post(struct dstb_events *events, enum dstb_life_event event, const char *reason)
{
	unsigned long flags;
	const u8 *at;

	spin_lock_irqsave(&events->lock, flags);
	at = memchr(events->order, event, events->nr);
	if (at)
		remove_at(events, at);
	events->order[events->nr++] = event;
	events->conds[event].word = atomic64_read(events->condition);
	/* Later errors of a disk often only follow from the first. */
	if (!at || event != DSTB_ON_FAILED)
		strscpy(events->reasons[event], reason);
	queue_work(dstb_watch_wq, &events->work);
	spin_unlock_irqrestore(&events->lock, flags);
}

/**
 * dstb_events_take() - remove the oldest event from the queue
 * @events:	of the node
 * @reason:	gets its text; DSTB_REASON_LEN bytes
 * @cond:	gets the condition of the node at the time of the event
 *
 * Context: process.
 * Return: the event, or DSTB_NR_EVENTS if there is none.
 */
enum dstb_life_event dstb_events_take(struct dstb_events *events, char *reason,
				      struct dstb_cond *cond)
{
	enum dstb_life_event event = DSTB_NR_EVENTS;

	spin_lock_irq(&events->lock);
	if (events->nr) {
		event = events->order[0];
		*cond = events->conds[event];
		strscpy(reason, events->reasons[event], DSTB_REASON_LEN);
		remove_at(events, events->order);
	}
	spin_unlock_irq(&events->lock);
	return event;
}

/**
 * dstb_events_last_trouble() - say why a node has left a volume that has not started yet
 * @events:	of the node
 * @reason:	gets the text; DSTB_REASON_LEN bytes
 *
 * Context: process.
 */
void dstb_events_last_trouble(struct dstb_events *events, char *reason)
{
	const char *failed = events->reasons[DSTB_ON_FAILED], *lost = events->reasons[DSTB_ON_LOST];

	spin_lock_irq(&events->lock);
	if (!*failed)
		failed = events->reasons[DSTB_ON_REFUSED];
	strscpy(reason, *failed ? failed : *lost ? lost : "its metadata can't be written",
		DSTB_REASON_LEN);
	spin_unlock_irq(&events->lock);
}
