// SPDX-License-Identifier: GPL-2.0
/*
 * The defaults for callbacks that a policy does not implement. They run in any context.
 */
#include "policy/policy.h"

#define LEAST_NS	(20 * NSEC_PER_USEC)	/* shorter latencies say nothing about a disk */
#define UNKNOWN_NS	NSEC_PER_MSEC		/* of a remote node, until its first sample ends */
#define REMOTE_FACTOR	2			/* for the CPU time and bandwidth of a read */

/* Presets the outputs of layout(): one copy, on all nodes that are not leaving. */
void dstb_default_layout(struct dstb_layout_args *args, struct dstb_draft *draft)
{
	u32 i;

	for (i = 0; i < args->nr_nodes; i++) {
		draft->nodes[i].value = 0;
		if (!(draft->nodes[i].flags & DSTB_VIEW_LEAVING))
			args->capacity += draft->nodes[i].slots;
	}
	args->copies = 1;
	args->min_copies = 1;
	args->heal_ms = DSTB_NEVER_HEALS;
	args->columns = draft->layout.columns;
	args->chunk = draft->layout.chunk;
}

static void want(const struct dstb_draft *draft, struct dstb_place_ctx *ctx, u32 node)
{
	u32 i;

	if (ctx->nr_wanted == draft->layout.copies || draft->nodes[node].flags & DSTB_VIEW_LEAVING)
		return;
	for (i = 0; i < ctx->nr_wanted; i++)
		if (ctx->wanted[i] == node)
			return;
	ctx->wanted[ctx->nr_wanted++] = node;
}

/* Names holders, and then nodes with room, that have none of the flags in @except. */
static void want_all(const struct dstb_draft *draft, struct dstb_place_ctx *ctx, u32 except)
{
	u32 i;

	for (i = 0; i < ctx->where.nr_holders; i++)
		if (!(draft->nodes[ctx->holders[i]].flags & except))
			want(draft, ctx, ctx->holders[i]);
	for (i = 0; i < draft->layout.nr_nodes && ctx->nr_wanted < draft->layout.copies; i++)
		if (draft->nodes[i].free_slots && !(draft->nodes[i].flags & except))
			want(draft, ctx, i);
}

/* Keeps the holders that stay, and adds the first nodes with room. Abandoned ones come last. */
int dstb_default_place(const struct dstb_draft *draft, struct dstb_place_ctx *ctx)
{
	want_all(draft, ctx, DSTB_VIEW_ABANDONED);
	want_all(draft, ctx, 0);
	return ctx->nr_wanted == draft->layout.copies ? DSTB_PLACE_NAMED : DSTB_PLACE_FULL;
}

/* Returns the leg that is expected to answer first. @nr_legs is at least 1. */
u32 dstb_default_pick_read(const struct dstb_pick_leg *legs, u32 nr_legs)
{
	u64 least = U64_MAX, cost;
	u32 best = 0, i;

	for (i = 0; i < nr_legs; i++) {
		cost = READ_ONCE(legs[i].stats->latency_ns);
		if (legs[i].flags & DSTB_VIEW_LOCAL)
			cost = max_t(u64, cost, LEAST_NS);
		else
			cost = REMOTE_FACTOR * max_t(u64, cost ?: UNKNOWN_NS, LEAST_NS);
		cost *= dstb_counts_load(legs[i].stats->counts) + 1;
		if (cost < least) {
			least = cost;
			best = i;
		}
	}
	return best;
}
