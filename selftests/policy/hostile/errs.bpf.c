// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * errs: the switch selects what io_error() does.
 * 0: uses the default
 * 1: keeps the node after a read error
 * 2: drops the node
 * 3: retries a failed node after a second
 * 4: retries with a delay that is too short
 * 5: returns an action that is invalid for the kind of error
 * 6: returns an invalid value
 */
#include "hostile.h"

HOSTILE_SWITCH(errs);

int DSTB_PROG(io_error, errs_error, struct dstb_layout *layout, struct dstb_io_error *error)
{
	bool read = error->error == DSTB_ERROR_READ;
	struct dstb_node_view view = {};

	/* Check the arguments: the node must exist and have errors. */
	if (dstb_member_view(layout, error->node, &view, sizeof(view)) || !view.errors ||
	    read != !!error->nr_sectors)
		return 7;
	switch (hostile_switch(&k_errs)) {
	case 1:
		return read ? DSTB_IO_KEEP : -1;
	case 2:
		return DSTB_IO_DROP;
	case 3:
		error->retry_ms = DSTB_RETRY_MIN;
		return read ? -1 : DSTB_IO_RETRY;
	case 4:
		error->retry_ms = DSTB_RETRY_MIN - 1;
		return read ? -1 : DSTB_IO_RETRY;
	case 5:
		return read ? DSTB_IO_RETRY : DSTB_IO_KEEP;
	case 6:
		return 3;
	default:
		return -1;
	}
}

HOSTILE_RECOVERY(errs, .io_error = (void *)errs_error);
