// SPDX-License-Identifier: GPL-2.0
/*
 * Targets keep the time for a failover. A writer's lease rests on half of the nodes, each of which
 * has heard it lately. So if more than half have heard no writer for longer than a lease, no lease
 * is left, and a standby need not wait for one.
 *
 * A writer can release an export if it knows that no lease rests on it. A primary that stops knows
 * that of the nodes that vote for it: it has outlasted all earlier leases. A standby whose claim
 * has failed knows it, too, because the export was silent when it got its session.
 */
#include "recovery/silence.h"

/**
 * dstb_silence_begin() - report that a writer gets a session, or that the export starts
 * @silence:	the state
 * @now:	the time. An export that starts may have heard a writer just before, in its last run
 * @local:	the writer is on this machine, so it sends no PINGs
 */
void dstb_silence_begin(struct dstb_silence *silence, unsigned long now, bool local)
{
	silence->heard = now;
	silence->present = local;
	silence->released = false;
}

/**
 * dstb_silence_end() - report that the session of a writer has ended, with all its commands
 * @silence:	the state
 * @now:	the time
 * @released:	the writer has said that no lease rests on this export
 */
void dstb_silence_end(struct dstb_silence *silence, unsigned long now, bool released)
{
	if (silence->present)
		silence->heard = now;
	silence->present = false;
	silence->released = released;
}

/**
 * dstb_silence_of() - ask for how long no writer has been heard
 * @silence:	the state
 * @now:	the time
 *
 * Return: that time, or DSTB_RELEASED.
 */
unsigned long dstb_silence_of(const struct dstb_silence *silence, unsigned long now)
{
	if (silence->present)
		return 0;
	return silence->released ? DSTB_RELEASED : now - silence->heard;
}
