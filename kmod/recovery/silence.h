/* SPDX-License-Identifier: GPL-2.0 */
/*
 * For how long the writers of an export have been silent. All times are in the caller's ticks, and
 * may wrap around.
 */
#ifndef _DSTB_SILENCE_H
#define _DSTB_SILENCE_H

#include "recovery/record.h"

#define DSTB_RELEASED	(~0UL)	/* the silence of an export that no writer counts on */

/**
 * struct dstb_silence - when a target has last heard the writers of an export
 * @heard:	the last writer. The caller sets this before it answers a PING of that writer
 * @present:	the last writer is on this machine, and has its session
 * @released:	the last writer has said that no lease rests on the export
 */
struct dstb_silence {
	unsigned long heard;
	bool present;
	bool released;
};

void dstb_silence_begin(struct dstb_silence *silence, unsigned long now, bool local);
void dstb_silence_end(struct dstb_silence *silence, unsigned long now, bool released);
unsigned long dstb_silence_of(const struct dstb_silence *silence, unsigned long now);

#endif /* _DSTB_SILENCE_H */
