/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What can happen to a node. Any context posts events, and members/life.c handles them in order.
 */
#ifndef _DSTB_EVENTS_H
#define _DSTB_EVENTS_H

#include <linux/atomic.h>
#include <linux/spinlock.h>
#include <linux/workqueue.h>

#include "lib/message.h"
#include "node/condition.h"

enum dstb_life_event {
	/* From the recovery core. These and the next four are posted under its lock. */
	DSTB_ON_JOINED,		/* it gets requests now */
	DSTB_ON_WAITS,		/* it is admitted, but can't join yet */
	DSTB_ON_GIVEN_UP,	/* it is outdated now */
	DSTB_ON_NEEDED,		/* it was to be given up, but the volume can't go on without it */
	/* From its disk or its target. */
	DSTB_ON_LOST,		/* its session broke, or its disk is silent */
	DSTB_ON_ASIDE,		/* DST has taken its link down, and it connects again at once */
	DSTB_ON_FAILED,		/* its disk has reported an error */
	DSTB_ON_REFUSED,	/* its disk has refused a write, but may take it later */
	DSTB_ON_PAUSE,		/* its export is suspended */
	DSTB_ON_NOTE,		/* it still serves, with another condition or remark */
	/* From the works that open and close it. */
	DSTB_ON_UNREACHABLE,
	DSTB_ON_BUSY,		/* it can't be admitted just now */
	DSTB_ON_REJECTED,	/* it has the wrong contents */
	DSTB_ON_CLOSED,		/* after DSTB_ON_PAUSE */
	/* From its timers. */
	DSTB_ON_GRACE_OVER,
	DSTB_ON_RETRY,
	/* From the operator. */
	DSTB_ON_SUSPEND,
	DSTB_ON_RESUME,
	DSTB_ON_RESOLVE,	/* resume it, and discard its data if that has diverged */
	DSTB_ON_RESTORE,	/* it had failed before a command that was refused */
	/* For good. */
	DSTB_ON_FENCED,		/* another machine has taken the volume over */
	DSTB_NR_EVENTS,
};

/**
 * struct dstb_events - the events of one node that wait for its worker
 * @condition:	of the node
 * @lock:	protects the rest; irq-safe, nests inside all locks of the volume
 * @nr:		length of @order
 * @order:	enum dstb_life_event, oldest first. An event that is posted again moves to the end
 * @reasons:	for each kind of event, its text for the operator
 * @conds:	for each kind, the node's condition at that time, so a late worker skips no state
 * @work:	handles them. It is disabled until the node is a member of a running volume
 */
struct dstb_events {
	const atomic64_t *condition;
	spinlock_t lock; /* protects nr, order, reasons, conds */
	u32 nr;
	u8 order[DSTB_NR_EVENTS];
	char reasons[DSTB_NR_EVENTS][DSTB_REASON_LEN];
	struct dstb_cond conds[DSTB_NR_EVENTS];
	struct work_struct work;
};

void dstb_events_post(struct dstb_events *events, enum dstb_life_event event, const char *reason);
enum dstb_life_event dstb_events_take(struct dstb_events *events, char *reason,
				      struct dstb_cond *cond);
void dstb_events_last_trouble(struct dstb_events *events, char *reason);

#endif /* _DSTB_EVENTS_H */
