/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules about slow and flapping nodes.
 */
#ifndef _DSTB_JUDGE_H
#define _DSTB_JUDGE_H

#include <linux/types.h>

#include "uapi/dst_policy.h"

#define DSTB_HANGS_MS	500	/* a single request makes a node slow after so long */

/**
 * struct dstb_conduct - the history of a node. All zeroes is a clean one
 * @machine:	identifies the boot of its machine at the last look
 * @strikes:	how often it has lately stalled writes, or has become slow
 * @steady_ms:	for how long it has shown no trouble
 * @probation_ms: what @steady_ms must reach after its last strike
 * @slow_ms:	for how long it has been slow without a break
 * @slowed_ms:	for how long its resyncs have slowed the writes since it was last given up for that
 * @respite_ms:	the least probation that its slow resyncs had earned it then
 * @stalls:	it had DSTB_JUDGE_STALLS at the last look
 */
struct dstb_conduct {
	u64 machine;
	u32 strikes;
	u32 steady_ms;
	u32 probation_ms;
	u32 slow_ms;
	u32 slowed_ms;
	u32 respite_ms;
	bool stalls;
};

bool dstb_judge_hangs(const struct dstb_judge *figures);
bool dstb_judge_is_slow(const struct dstb_judge *figures);
bool dstb_judge_stays_slow(const struct dstb_conduct *conduct);
void dstb_judge_note_machine(struct dstb_conduct *conduct, u64 machine);
void dstb_judge_propose(struct dstb_conduct *conduct, struct dstb_judge *figures, u32 elapsed_ms);
enum dstb_judge_verdict dstb_judge_settle(struct dstb_conduct *conduct, struct dstb_judge *figures,
					  enum dstb_judge_verdict verdict, bool needed);
void dstb_judge_distrust(struct dstb_conduct *conduct);
bool dstb_judge_asynchronous(struct dstb_conduct *conduct, bool away, bool faulty, bool passes,
			     u32 elapsed_ms);

#endif /* _DSTB_JUDGE_H */
