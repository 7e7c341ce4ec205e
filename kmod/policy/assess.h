/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules about slow and flapping nodes.
 */
#ifndef _DSTB_ASSESS_H
#define _DSTB_ASSESS_H

#include <linux/types.h>

#include "uapi/dst_policy.h"

#define DSTB_ASSESS_COPIES 2	/* that must stay in sync without a slow node, by default */
#define DSTB_HANGS_MS	500	/* a single request makes a node slow after so long */

/**
 * struct dstb_fault_history - the history of a node. All zeroes is a clean one
 * @machine:	identifies the boot of its machine at the last look
 * @penalties:	how often it has lately stalled writes, or has become slow
 * @steady_ms:	for how long it has shown no trouble
 * @hold_down_ms: what @steady_ms must reach after its last penalty
 * @slow_ms:	for how long it has been slow without a break
 * @slowed_ms:	for how long its resyncs have slowed the writes since it was last given up for that
 * @min_hold_down_ms: the least hold-down time, from its slow resyncs before it was last given up
 * @stalls:	it had DSTB_ASSESS_STALLS at the last look
 */
struct dstb_fault_history {
	u64 machine;
	u32 penalties;
	u32 steady_ms;
	u32 hold_down_ms;
	u32 slow_ms;
	u32 slowed_ms;
	u32 min_hold_down_ms;
	bool stalls;
};

bool dstb_assess_hangs(const struct dstb_assess *figures);
bool dstb_assess_is_slow(const struct dstb_assess *figures);
bool dstb_assess_stays_slow(const struct dstb_fault_history *history);
void dstb_assess_note_machine(struct dstb_fault_history *history, u64 machine);
void dstb_assess_propose(struct dstb_fault_history *history, struct dstb_assess *figures,
			 u32 elapsed_ms);
enum dstb_assess_verdict dstb_assess_settle(struct dstb_fault_history *history,
					    struct dstb_assess *figures,
					    enum dstb_assess_verdict verdict, bool needed);
void dstb_assess_mark_flapping(struct dstb_fault_history *history);
bool dstb_assess_asynchronous(struct dstb_fault_history *history, bool away, bool faulty,
			      bool passes, u32 elapsed_ms);

#endif /* _DSTB_ASSESS_H */
