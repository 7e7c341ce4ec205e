/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What the disk of a node that is not whole really has.
 */
#ifndef _DSTB_INVENTORY_H
#define _DSTB_INVENTORY_H

#include "members/members.h"

/**
 * struct dstb_inventory - the data of the volume that a disk has, in any version
 * @stored:	its disk has this inventory, or an earlier one with less data
 * @failure:	of the last try to store it for the first time
 * @damaged:	the disk could not say for all extents what it has. These count as empty
 * @next:	the extent from which the next search for progress begins
 * @nr_lost:	length of @lost
 * @lost:	sectors in @pieces that it does not have. The keepers are unused
 * @nr:		length of @pieces
 * @pieces:	for each extent, a bit for each piece
 *
 * The meta_wq changes it. It takes the lock of the node set to change @lost, or to replace it all.
 */
struct dstb_inventory {
	bool stored;
	blk_status_t failure;
	bool damaged;
	u32 next;
	u32 nr_lost;
	struct dstb_super_lost lost[DST_DISK_MAX_LOST];
	u32 nr;
	u32 pieces[];
};

int dstb_inventory_read(struct dstb_node *node, const struct dstb_super *theirs,
			struct dstb_inventory **result);
void dstb_inventory_mend(struct dstb_node *node, const struct dstb_super *theirs);
void dstb_inventory_set(struct dstb_node *node, struct dstb_inventory *inventory);
u32 dstb_inventory_pieces(const struct dstb_node *node, u32 extent);
bool dstb_inventory_never_got(const struct dstb_node *node, u32 extent, u32 pieces);
bool dstb_inventory_is_current(const struct dstb_node *node, u64 address);
void dstb_inventory_reserve_new(const struct dstb_meta_io *mios, u32 nr);
int dstb_inventory_reserve(struct dstb_node *node, u32 nr);
blk_status_t dstb_inventory_failure(const struct dstb_node *node);
void dstb_inventory_keep(struct dstb_members *members);
void dstb_inventory_work_fn(void *arg);

#endif /* _DSTB_INVENTORY_H */
