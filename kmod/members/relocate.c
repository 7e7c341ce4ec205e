// SPDX-License-Identifier: GPL-2.0
/*
 * Relocates a node whose disk has another device name or address. That happens only if its own
 * superblock is there, because the admission would overwrite a blank disk.
 */
#include <linux/slab.h>

#include "members/members.h"

/* Calls dstb_endpoint_relocate(). Status queries read the location under node->lock. */
void dstb_relocate(struct dstb_node *node, const struct dstb_location *to)
{
	spin_lock_irq(&node->lock);
	dstb_endpoint_relocate(node->ep, to);
	spin_unlock_irq(&node->lock);
}

static bool has_own_disk(struct dstb_node *node)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	struct dstb_errmsg ignored = {};
	enum dstb_disk_state state;
	const char *why;

	return theirs && !dstb_node_reopen(node, DSTB_OPEN_INSPECT, &ignored) &&
	       !dstb_super_read(node->ep, theirs, &state, &why) && state == DSTB_DISK_VALID &&
	       !memcmp(theirs->node, &node->disk.uuid, UUID_SIZE);
}

/**
 * dstb_relocate_if_own() - give a node another location, if its own disk is there
 * @node:	the node, whose link is down. It is closed afterwards
 * @to:		the location; not the export of another node
 *
 * Context: process, with life->lock; sleeps.
 * Return: true if the node was relocated.
 */
bool dstb_relocate_if_own(struct dstb_node *node, const struct dstb_location *to)
{
	struct dstb_location *old __free(kfree) = kmemdup(&node->ep->at, sizeof(*old), GFP_NOIO);
	bool own;

	dstb_endpoint_close(node->ep);
	if (!old)
		return false;
	old->dev = node->ep->local.dev;
	dstb_relocate(node, to);
	own = has_own_disk(node);
	dstb_endpoint_close(node->ep);
	if (!own)
		dstb_relocate(node, old);
	return own;
}
