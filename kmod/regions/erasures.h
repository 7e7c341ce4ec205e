/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The lost sectors of a volume with parity. An erasure says that a shard of one stripe is invalid
 * on its holders, except on the keepers. It counts like a sector that can't be read. So the data is
 * back as soon as k other shards can be read.
 */
#ifndef _DSTB_ERASURES_H
#define _DSTB_ERASURES_H

#include "regions/regions.h"

/* Returns how much of the list of lost sectors stands for all shards of @nr addresses. */
static inline u64 dstb_erasures_span(u64 nr)
{
	return round_up(nr, DST_DISK_LOST_SECTORS) * DST_DISK_MAX_SHARDS;
}

/* Returns false if no shard has an erasure in @nr addresses. Any context. */
static inline bool dstb_erasures_near(struct dstb_write_intent *wi, u64 address, u32 nr)
{
	u32 low = address % DST_DISK_LOST_SECTORS;

	return dstb_lost_has(&wi->lost, dstb_erasure(address - low, 0),
			     dstb_erasures_span(low + nr));
}

/* Like dstb_lost_extent(), for the addresses of one shard, or of a copy. */
static inline u32 dstb_lost_run(struct dstb_write_intent *wi, u64 address, u32 shard, u32 nr,
				bool *is_lost)
{
	if (!dstb_has_parity(&wi->set->map.geo) || !dstb_erasures_near(wi, address, nr))
		return dstb_lost_extent(&wi->lost, address, nr, is_lost);
	nr = min_t(u32, nr, DST_DISK_LOST_SECTORS - address % DST_DISK_LOST_SECTORS);
	return dstb_lost_extent(&wi->lost, dstb_erasure(address, shard), nr, is_lost);
}

/* Lets the next record leave out the erasures of whole pieces. Any context. */
static inline void dstb_erasures_drop(struct dstb_write_intent *wi, u64 address, u64 nr)
{
	dstb_lost_drop(&wi->lost, dstb_erasure(address, 0), dstb_erasures_span(nr));
}

u32 dstb_erased_shards(struct dstb_write_intent *wi, u64 address);
bool dstb_erased_on(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address,
		    u32 shard);
bool dstb_erasures_add(struct dstb_write_intent *wi, u64 address, unsigned long shards,
		       u32 keepers);
void dstb_erasures_end(struct dstb_write_intent *wi, u64 address, unsigned long shards);
bool dstb_erasures_next(struct dstb_write_intent *wi, u64 *cursor, u64 *sector);
struct dstb_lost_summary dstb_erasures_summarize(struct dstb_write_intent *wi);

#endif /* _DSTB_ERASURES_H */
