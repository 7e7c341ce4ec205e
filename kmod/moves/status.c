// SPDX-License-Identifier: GPL-2.0
/*
 * What the operator sees of the moves of a volume.
 */
#include "moves/moves.h"

/* Tells the operator why extents wait, or stay where they are. Process context. */
void dstb_moves_explain(struct dstb_moves *moves, const char *format, ...)
{
	va_list args;

	spin_lock_irq(&moves->lock);
	va_start(args, format);
	vscnprintf(moves->status.reason, sizeof(moves->status.reason), format, args);
	va_end(args);
	spin_unlock_irq(&moves->lock);
}

/**
 * dstb_moves_status() - describe the current or last pass
 * @moves:	the moves of the volume
 * @status:	gets the description
 *
 * Context: process.
 */
void dstb_moves_status(struct dstb_moves *moves, struct dstb_move_status *status)
{
	spin_lock_irq(&moves->lock);
	*status = moves->status;
	status->running |= dstb_moves_have(moves, DST_DISK_MOVING);
	spin_unlock_irq(&moves->lock);
}
