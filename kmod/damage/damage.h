/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What is known to be wrong with the data of a volume. This layer only keeps the lists. regions/
 * relates them to what the holders have missed, and resync/ repairs.
 */
#ifndef _DSTB_DAMAGE_H
#define _DSTB_DAMAGE_H

#include <linux/blk_types.h>
#include <linux/slab.h>

#include "damage/failures.h"
#include "damage/lost.h"

/**
 * struct dstb_damage - the damage of a volume
 * @lost:	sectors that no copy has, or in which the copies differ
 * @failures:	where requests have failed, for READ and WRITE: dstb_failure_at()
 * @verify:	an extent has become suspect
 * @reverify:	the extents that the map calls suspect are to be verified again
 * @verifying:	1 + the suspect extent that is being verified, or 0
 */
struct dstb_damage {
	struct dstb_lost lost;
	struct dstb_failures failures[2];
	bool verify;
	bool reverify;
	u32 verifying;
};

/* Fills a zeroed @damage from a superblock. Returns 0 or -ENOMEM. May sleep. */
static inline int dstb_damage_init(struct dstb_damage *damage, const struct dstb_super *super)
{
	spin_lock_init(&damage->failures[READ].lock);
	spin_lock_init(&damage->failures[WRITE].lock);
	return dstb_lost_init(&damage->lost, super);
}

/* Also after a failed dstb_damage_init(), or without any. */
static inline void dstb_damage_exit(struct dstb_damage *damage)
{
	kvfree(damage->lost.entries);
}

/* Returns what the failures have for an address of a shard. With parity, that is a sector. */
static inline u64 dstb_failure_at(const struct dstb_geometry *geo, u64 address, u32 shard)
{
	return dstb_has_parity(geo) ? dstb_sector_in(geo, address, shard) : address;
}

/* Returns the sector of the volume for a place in the failures. */
static inline u64 dstb_failure_sector(const struct dstb_geometry *geo, u64 failure)
{
	return dstb_has_parity(geo) ? failure : dstb_sector_of(geo, failure);
}

#endif /* _DSTB_DAMAGE_H */
