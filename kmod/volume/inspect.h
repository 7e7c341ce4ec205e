/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The nodes that an assembly was given, and the steps in which it reads them.
 */
#ifndef _DSTB_INSPECT_H
#define _DSTB_INSPECT_H

#include "volume/volume.h"

/**
 * struct dstb_candidate - a node that the command names
 * @node:	the node
 * @super:	its superblock
 * @valid:	@super holds it
 * @index:	in the elected record; record.nr if it is not a member
 * @excluded:	it has diverged, or is no longer a member
 * @why:	why it is left out, or empty; DSTB_MSG_LEN bytes that outlast the attempt
 * @err:	result of the last step
 * @message:	explains @err
 * @step:	what its thread does
 * @done:	completes when that has ended
 */
struct dstb_candidate {
	struct dstb_node *node;
	struct dstb_super *super;
	bool valid;
	u32 index;
	bool excluded;
	char *why;
	int err;
	char message[DSTB_MSG_LEN];
	int (*step)(struct dstb_candidate *c, struct netlink_ext_ack *extack);
	struct completion done;
};

void dstb_inspect_all(struct dstb_candidate *all, u32 nr);
void dstb_acquire_all(struct dstb_candidate *all, u32 nr);

#endif /* _DSTB_INSPECT_H */
