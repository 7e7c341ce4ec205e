/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The search for the bad block in a read that a disk did not answer.
 */
#ifndef _DSTB_SEARCH_H
#define _DSTB_SEARCH_H

#include "node/node.h"

int dstb_search_repeat(struct dstb_node *node, struct dstb_stretch read, void *buf);
void dstb_search_begin(struct dstb_node *node, struct dstb_stretch read);
bool dstb_search_run(struct dstb_node *node, void *buf, const bool *stop);

#endif /* _DSTB_SEARCH_H */
