/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The life of a node: where it stands between service, reconnects, suspension and failure.
 */
#ifndef _DSTB_LIFE_H
#define _DSTB_LIFE_H

#include "node/node.h"

enum dstb_life_state {
	DSTB_LIFE_CONNECTING,	/* it is new, or the operator has resumed it */
	DSTB_LIFE_DISCARDING,	/* likewise, and its data is discarded if that has diverged */
	DSTB_LIFE_AWAY,		/* it was lost, or waits to join */
	DSTB_LIFE_REJECTED,	/* it has the wrong contents, and is inspected rarely */
	DSTB_LIFE_PAUSED,	/* its export is suspended */
	DSTB_LIFE_SYNCING,
	DSTB_LIFE_IN_SYNC,
	DSTB_LIFE_FAILING,	/* its disk has failed, and it is not given up yet */
	DSTB_LIFE_FAILED,
	DSTB_LIFE_LEAVING,	/* its export is being suspended, and waits until it is closed */
	DSTB_LIFE_SUSPENDED,	/* by the operator */
	DSTB_LIFE_FENCED,
	DSTB_LIFE_DROPPED,
};

/**
 * struct dstb_life - the life of a node. Only its worker changes this, except as noted
 * @node:	the node
 * @state:	enum dstb_life_state. Read anywhere
 * @awaited:	requests wait for it: it has joined, and was not given up since
 * @cause:	the text of the event that has led to it
 * @outlook:	what follows from that for the requests; or empty
 * @rejection:	enum dst_rejection; set by the admission before it posts DSTB_ON_REJECTED
 * @grace:	posts DSTB_ON_GRACE_OVER
 * @grace_end:	jiffies until which requests wait for it. Read anywhere
 * @grace_time:	length of that wait in jiffies; 0 if the next loss begins a new one
 * @joined:	jiffies at which it last joined
 * @retry:	posts DSTB_ON_RETRY
 * @retry_due:	jiffies at which the first attempt after its last loss was due
 * @tries:	attempts to connect since then, and sessions that broke at once
 * @lock:	held by whoever opens, inspects or closes the node, once the volume has started
 * @connect_work: opens and admits it
 * @close_work:	closes it
 */
struct dstb_life {
	struct dstb_node *node;
	u8 state;
	bool awaited;
	char cause[DSTB_REASON_LEN];
	char outlook[64];
	u8 rejection;
	struct timer_list grace;
	unsigned long grace_end;
	unsigned long grace_time;
	unsigned long joined;
	struct timer_list retry;
	unsigned long retry_due;
	u32 tries;
	struct mutex lock; /* serializes opening, inspecting and closing */
	struct work_struct connect_work;
	struct work_struct close_work;
};

static inline enum dstb_life_state dstb_life_state(const struct dstb_node *node)
{
	return READ_ONCE(node->life->state);
}

/* Returns true if DST tries to bring the node into service. */
static inline bool dstb_life_is_returning(const struct dstb_node *node)
{
	return dstb_life_state(node) <= DSTB_LIFE_PAUSED && !READ_ONCE(node->set->client.dead);
}

/* life.c */
int dstb_life_init(struct dstb_node *node);
void dstb_life_start(struct dstb_node *node);
void dstb_life_stop(struct dstb_node *node);
void dstb_life_command(struct dstb_node *node, enum dstb_life_event event, const char *reason);
void dstb_life_suspend(struct dstb_node *node);

/* link.c */
void dstb_link_connect_fn(struct work_struct *work);
void dstb_link_close_fn(struct work_struct *work);

#endif /* _DSTB_LIFE_H */
