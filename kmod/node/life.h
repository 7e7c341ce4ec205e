/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The states of the table in members/life.c, and the state that users see.
 *
 * This file is pure, and compiles in user space, too.
 */
#ifndef _DSTB_LIFE_H
#define _DSTB_LIFE_H

#include "node/condition.h"
#include "uapi/dst_netlink.h"

/* Why a node is out of service, and what DST does about that. */
enum dstb_life_state {
	DSTB_LIFE_CONNECTING,	/* it is new, or the operator has resumed it */
	DSTB_LIFE_DISCARDING,	/* likewise, and its data is discarded if that has diverged */
	DSTB_LIFE_AWAY,		/* it was lost, or waits to join */
	DSTB_LIFE_REJECTED,	/* it has the wrong contents, and is inspected rarely */
	DSTB_LIFE_PAUSED,	/* its export is suspended */
	DSTB_LIFE_SERVING,	/* it has joined, so there is nothing to do */
	DSTB_LIFE_FAILING,	/* its disk has failed, and it is not given up yet */
	DSTB_LIFE_FAILED,
	DSTB_LIFE_REFUSING,	/* after DSTB_ON_REFUSED, until it is given up */
	DSTB_LIFE_PAUSING,	/* its export is being suspended, and waits until it is closed */
	DSTB_LIFE_SUSPENDED,	/* by the operator */
	DSTB_LIFE_FENCED,
};

/* Returns true if an operator has suspended the node or its export. */
static inline bool dstb_life_is_suspended(enum dstb_life_state state)
{
	return state == DSTB_LIFE_PAUSED || state == DSTB_LIFE_PAUSING ||
	       state == DSTB_LIFE_SUSPENDED;
}

/* Returns the state that users see. It is only for them: DST decides nothing by it. */
static inline enum dst_node_state dstb_life_shown(enum dstb_life_state state, struct dstb_cond cond)
{
	if (dstb_life_is_suspended(state))
		return DST_NODE_STATE_SUSPENDED;
	if (state == DSTB_LIFE_FAILING || state == DSTB_LIFE_FAILED)
		return DST_NODE_STATE_FAILED;
	if (state == DSTB_LIFE_FENCED)
		return DST_NODE_STATE_REJECTED;
	if (dstb_cond_is(cond, DSTB_COND_READY) && state == DSTB_LIFE_SERVING)
		return dstb_cond_is(cond, DSTB_COND_IN_SYNC) ? DST_NODE_STATE_IN_SYNC :
		       dstb_cond_is(cond, DSTB_COND_WHOLE) ? DST_NODE_STATE_WRITE_BEHIND :
							     DST_NODE_STATE_SYNCING;
	if (dstb_cond_is(cond, DSTB_COND_READY) || dstb_cond_is_missed(cond))
		return DST_NODE_STATE_RECONNECTING;
	if (state == DSTB_LIFE_CONNECTING || state == DSTB_LIFE_DISCARDING)
		return DST_NODE_STATE_CONNECTING;
	return state == DSTB_LIFE_REJECTED ? DST_NODE_STATE_REJECTED : DST_NODE_STATE_OUTDATED;
}

#endif /* _DSTB_LIFE_H */
