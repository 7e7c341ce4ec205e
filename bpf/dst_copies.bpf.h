/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/*
 * The parameters and callbacks that all of DST's policies with copies share. To get them, include
 * this file, call dstb_copies_layout() in layout(), and put DSTB_COPIES_PARAMETERS and
 * DSTB_COPIES_CALLBACKS into DSTB_POLICY(). Its assess() calls dstb_copies_assess().
 * mirror.bpf.c does no more than that.
 */
#ifndef _DST_COPIES_BPF_H
#define _DST_COPIES_BPF_H

#include "dst_policy.bpf.h"

/* Indexes of priv. The lower half is left to the policy. */
enum {
	DSTB_PRIV_HEDGE_US = DSTB_LAYOUT_PRIV / 2,
	DSTB_PRIV_SLOW,
	DSTB_PRIV_FROM,
	DSTB_PRIV_HOURS,
	DSTB_PRIV_RETRY_MS,
	DSTB_PRIV_DISCARD,
};

#define DSTB_NOT_GIVEN	(~0ULL)

#define DSTB_COPIES_PARAMETERS								\
	"min_copies: writes wait while fewer copies are in sync (default 1)\n"		\
	"slow: other copies in sync that let a slow one go; 0: never (default 2)\n"	\
	"hedge: microseconds until each read also goes to another copy; 0: never\n"	\
	"resync_from: resyncs run only from this hour on, in UTC\n"			\
	"resync_hours: and for so many hours (default 8)\n"				\
	"retry: seconds until a failed disk is tried again (default 0: never)\n"	\
	"discard_diverged: 1 OVERWRITES a node after a split brain (default 0)"

#define DSTB_COPIES_CALLBACKS								\
	.pick_read = (void *)dstb_hedge,						\
	.resync_next = (void *)dstb_window,						\
	.io_error = (void *)dstb_retry,							\
	.arbitrate = (void *)dstb_discard

/* For layout(): reads the parameters of this file. May refuse. */
static __always_inline int dstb_copies_layout(struct dstb_layout_args *args)
{
	__u64 hedge = dstb_layout_param(args, "hedge", DSTB_NOT_GIVEN);
	__u64 from = dstb_layout_param(args, "resync_from", DSTB_NOT_GIVEN);
	__u64 hours = dstb_layout_param(args, "resync_hours", from == DSTB_NOT_GIVEN ? 24 : 8);
	__u64 retry = dstb_layout_param(args, "retry", 0);
	__u64 slow = dstb_layout_param(args, "slow", 2);
	__u64 discard = dstb_layout_param(args, "discard_diverged", 0);

	if (slow >= DSTB_MAX_LEGS)
		return dstb_layout_refuse(args, "slow must be from 0 to 15");
	if (hedge > DSTB_HEDGE_MAX && hedge != DSTB_NOT_GIVEN)
		return dstb_layout_refuse(args, "hedge must be from 0 to 1000000 microseconds");
	if (!hours || hours > 24)
		return dstb_layout_refuse(args, "resync_hours must be from 1 to 24");
	if (from == DSTB_NOT_GIVEN && hours < 24)
		return dstb_layout_refuse(args, "resync_hours needs resync_from");
	if (from > 23 && from != DSTB_NOT_GIVEN)
		return dstb_layout_refuse(args, "resync_from must be an hour from 0 to 23");
	if (retry > DSTB_RETRY_MAX / 1000)
		return dstb_layout_refuse(args, "retry must be from 0 to 3600 seconds");
	if (discard > 1)
		return dstb_layout_refuse(args, "discard_diverged must be 0 or 1");
	args->priv[DSTB_PRIV_HEDGE_US] = hedge == DSTB_NOT_GIVEN ? DSTB_HEDGE_DEFAULT :
								   hedge ?: DSTB_HEDGE_NEVER;
	args->priv[DSTB_PRIV_SLOW] = slow;
	args->priv[DSTB_PRIV_FROM] = from;
	args->priv[DSTB_PRIV_HOURS] = hours;
	args->priv[DSTB_PRIV_RETRY_MS] = retry * 1000;
	args->priv[DSTB_PRIV_DISCARD] = discard;
	return 0;
}

/* For assess(): returns the verdict that DST proposes, on the terms of the parameter slow. */
static __always_inline int dstb_copies_assess(struct dstb_layout *layout,
					      struct dstb_assess *assess)
{
	assess->copies = layout->priv[DSTB_PRIV_SLOW];
	return assess->proposed;
}

/* Leaves the choice of the copy to DST, and only sets the hedge. */
int DSTB_PROG(pick_read, dstb_hedge, struct dstb_layout *layout, struct dstb_pick *pick)
{
	pick->hedge_us = layout->priv[DSTB_PRIV_HEDGE_US];
	return -1;
}

int DSTB_PROG(resync_next, dstb_window, struct dstb_layout *layout, struct dstb_resync_next *next)
{
	__u64 since = (next->time / 3600 + 24 - layout->priv[DSTB_PRIV_FROM]) % 24;

	return since < layout->priv[DSTB_PRIV_HOURS] ? -1 : DSTB_RESYNC_LATER;
}

int DSTB_PROG(io_error, dstb_retry, struct dstb_layout *layout, struct dstb_io_error *error)
{
	if (error->error != DSTB_ERROR_DROPPED || !layout->priv[DSTB_PRIV_RETRY_MS])
		return -1;
	error->retry_ms = layout->priv[DSTB_PRIV_RETRY_MS];
	return DSTB_IO_RETRY;
}

int DSTB_PROG(arbitrate, dstb_discard, struct dstb_layout *layout, struct dstb_arbitrate *arbitrate)
{
	return layout->priv[DSTB_PRIV_DISCARD] == 1;
}

#endif /* _DST_COPIES_BPF_H */
