/* SPDX-License-Identifier: GPL-2.0 */
/*
 * For how long a node has made no progress.
 */
#ifndef _DSTB_PROGRESS_H
#define _DSTB_PROGRESS_H

#include "node/node.h"

#define DSTB_SILENT_MS	3000U	/* status names a node that is silent for so long */

void dstb_node_measure_silence(struct dstb_node *node);
u32 dstb_node_quiet_ms(const struct dstb_node *node);
u32 dstb_nodes_patience_ms(const struct dstb_node_set *set);

#endif /* _DSTB_PROGRESS_H */
