/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A bare set has nodes, and no volume around them: no layout, no bitmap and no commits.
 */
#ifndef _DSTB_BARE_H
#define _DSTB_BARE_H

#include "volume/volume.h"

int dstb_bare_init(struct dstb_node_set *set, const struct dstb_client *like,
		   const struct dstb_options *opts, const struct dstb_node_set_ops *ops);
void dstb_bare_exit(struct dstb_node_set *set);
int dstb_bare_init_node(struct dstb_node *node);

#endif /* _DSTB_BARE_H */
