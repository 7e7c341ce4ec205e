/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Accounts for the legs of a node, from their start to their end.
 */
#ifndef _DSTB_ACCOUNT_H
#define _DSTB_ACCOUNT_H

#include "endpoint/timing.h"
#include "node/node.h"

u32 dstb_node_rate_sample(const struct dstb_leg *leg);
void dstb_node_leg_ended(const struct dstb_leg *leg, blk_status_t status);
u64 dstb_nodes_count_requests(const struct dstb_node_set *set);
bool dstb_nodes_all_serve(const struct dstb_node_set *set);

/* Counts a leg that is about to be sent. */
static inline void dstb_node_leg_begins(struct dstb_leg *leg)
{
	if (leg->req->op == REQ_OP_FLUSH)
		leg->epoch = atomic_inc_return(&leg->node->set->epoch);
	dstb_endpoint_leg_begins(leg->node->ep, leg, dstb_node_is_write_behind(leg->node));
}

#endif /* _DSTB_ACCOUNT_H */
