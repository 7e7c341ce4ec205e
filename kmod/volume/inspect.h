/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The nodes that an assembly was given, and the steps in which it reads them.
 */
#ifndef _DSTB_INSPECT_H
#define _DSTB_INSPECT_H

#include "volume/volume.h"

struct dstb_candidate;

typedef int dstb_step_fn(struct dstb_candidate *c, struct dstb_errmsg *errmsg);

/**
 * struct dstb_candidate - a disk that the command names
 * @ep:		the disk; NULL once an election has shown that it is no member
 * @node:	its node, once an election has shown that it is one
 * @super:	its superblock
 * @valid:	@super is valid. If @err is -ENOEXEC, @super has the head of a newer format
 * @index:	in the elected record; record.nr if it is not a member
 * @excluded:	it has diverged, or is no longer a member
 * @why:	why it is left out, or empty; DSTB_MSG_LEN bytes that outlast the attempt
 * @err:	result of the last step
 * @message:	explains @err
 * @advice:	goes with @message
 * @step:	what its thread does
 */
struct dstb_candidate {
	struct dstb_endpoint *ep;
	struct dstb_node *node;
	struct dstb_super *super;
	bool valid;
	u32 index;
	bool excluded;
	char *why;
	int err;
	char message[DSTB_MSG_LEN];
	enum dst_advice advice;
	dstb_step_fn *step;
};

int dstb_refuse_newer(const char *disk, const struct dstb_super *head, struct dstb_errmsg *errmsg);
int dstb_step_inspect(struct dstb_candidate *c, struct dstb_errmsg *errmsg);
void dstb_inspect_all(struct dstb_candidate *all, u32 nr);
int dstb_step_own(struct dstb_candidate *c, struct dstb_errmsg *errmsg);
void dstb_acquire_all(struct dstb_candidate *all, u32 nr);
int dstb_step_all(struct dstb_node_set *set, dstb_step_fn *step, bool opens,
		  struct dstb_errmsg *errmsg);

#endif /* _DSTB_INSPECT_H */
