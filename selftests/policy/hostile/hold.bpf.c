// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * hold: the switch selects what node_event() does.
 * 0: uses the default
 * 1: does not wait for a lost node
 * 2: waits one more second each time a node is overdue
 * 3: waits 30 seconds for a lost node
 * 4: returns a time that is too long
 * 5: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(hold);

int DSTB_PROG(node_event, hold_event, struct dstb_layout *layout, struct dstb_node_event *event)
{
	__u32 level = hostile_switch(&k_hold);
	struct dstb_node_view view = {};

	/* Check the arguments: the node must exist and be disconnected. */
	if (dstb_member_view(layout, event->node, &view, sizeof(view)) ||
	    view.node != event->node || view.flags & DSTB_VIEW_HERE)
		return 7;
	switch (level) {
	case 1:
		event->hold_ms = 0;
		return 0;
	case 2:
		if (event->event == DSTB_EVENT_OVERDUE)
			event->hold_ms = 1000;
		return 0;
	case 3:
		if (event->event == DSTB_EVENT_LOST)
			event->hold_ms = 30000;
		return 0;
	case 4:
		event->hold_ms = DSTB_HOLD_MAX + 1;
		return 0;
	case 5:
		return 1;
	default:
		return -1;
	}
}

HOSTILE_RECOVERY(hold, .node_event = (void *)hold_event);
