// SPDX-License-Identifier: GPL-2.0
/*
 * What the operator is told about healing: when it begins, and how much room it lacks.
 */
#include <linux/slab.h>

#include "moves/moves.h"

/* Computes the room that a pass would lack. After a cancel, missing copies ask for no pass. */
void dstb_healing_count_room(struct dstb_moves *moves)
{
	struct dstb_node_set *set = moves->members->set;
	struct dstb_draft *draft __free(kvfree) = dstb_draft_of(&set->binding);
	struct dstb_forecast forecast;

	if (!draft || dstb_binding_lost(&set->binding) ||
	    draft->layout.copies != set->map.geo.copies)
		return;
	dstb_moves_describe(set, draft);
	if (dstb_shape_forecast(draft, &set->map, &moves->members->wi->locks, NULL, &forecast,
				NULL))
		return;
	scoped_guard(spinlock_irq, &moves->lock)
		moves->status.no_room = dstb_extent_sectors(&set->map.geo, forecast.no_room);
}

/*
 * Takes from the record for how long each node has been outdated, so that neither a restart nor a
 * failover sets its clock back. An asynchronous copy was not absent, so it is skipped. Process
 * context.
 */
void dstb_healing_set_clocks(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	time64_t now = ktime_get_real_seconds();
	const struct dstb_super_node *entry;
	struct dstb_node_health *health;
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_data; i++) {
		entry = &members->super->nodes[i];
		health = &set->nodes[i]->health;
		if (!entry->outdated || entry->outdated > now || entry->async)
			continue;
		health->behind_ms = (now - entry->outdated) * MSEC_PER_SEC;
		health->absent_since = jiffies;
	}
}
