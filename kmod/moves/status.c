// SPDX-License-Identifier: GPL-2.0
/*
 * What the operator sees of the moves of a volume, and what the policy sees of its nodes.
 */
#include "moves/subextents.h"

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
	status->running |= dstb_pass_is_ordered(moves->members);
	status->zeroing = moves->workers &&
			  READ_ONCE(moves->workers->background.active);
	spin_unlock_irq(&moves->lock);
}

/**
 * dstb_moves_describe() - tell a draft the present state of the nodes
 * @set:	the nodes of the volume, whose table does not change meanwhile
 * @draft:	a draft with these nodes. Gets their flags, and the times of their absence
 *
 * Context: process.
 */
void dstb_moves_describe(struct dstb_node_set *set, struct dstb_draft *draft)
{
	const struct dstb_node *node;
	u32 i;

	spin_lock_irq(&set->lock);
	for (i = 0; i < set->nr_data; i++) {
		node = set->nodes[i];
		draft->nodes[i].flags = dstb_recovery_flags(node);
		draft->nodes[i].machine = set->core->record.entries[i].machine ?:
					  node->disk.machine;
		draft->nodes[i].absent_ms = dstb_cond_is_present(dstb_node_cond(node)) ? 0 :
			clamp_t(u64, dstb_node_absent_ms(node), 1, U32_MAX);
	}
	spin_unlock_irq(&set->lock);
}
