/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Asks a policy about failures, and checks its answers.
 */
#ifndef _DSTB_RECOVERY_H
#define _DSTB_RECOVERY_H

#include "policy/interface.h"

/* True if the policy of @binding implements @callback, a member of struct dstb_policy_ops. */
#define dstb_policy_has(binding, callback)	\
	dstb_has_callback(binding, offsetof(struct dstb_policy_ops, callback))

void dstb_recovery_fault(struct dstb_binding *binding, const char *callback, s64 answer,
			 const char *wrong);
bool dstb_has_callback(struct dstb_binding *binding, size_t offset);
int dstb_ask_resync_next(struct dstb_binding *binding, struct dstb_resync_next *next);
enum dstb_assess_verdict dstb_ask_assess(struct dstb_binding *binding,
					 struct dstb_assess *question);
int dstb_ask_io_error(struct dstb_binding *binding, struct dstb_io_error *error);
bool dstb_ask_arbitrate(struct dstb_binding *binding, struct dstb_arbitrate *question);
enum dstb_write_behind_verdict dstb_ask_write_behind(struct dstb_binding *binding,
						     struct dstb_write_behind *question);
bool dstb_call_tick(struct dstb_binding *binding, struct dstb_tick *tick);

#endif /* _DSTB_RECOVERY_H */
