/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The lost sectors of a volume with parity. An erasure says that a shard of one row is invalid
 * on its holders, except on the sector holders. It counts like a sector that can't be read. So the
 * data is back as soon as k other shards can be read.
 */
#ifndef _DSTB_ERASURES_H
#define _DSTB_ERASURES_H

#include "regions/regions.h"

/* Returns how much of the list of lost sectors stands for all shards of @nr addresses. */
static inline u64 dstb_erasures_span(u64 nr)
{
	return round_up(nr, DST_DISK_LOST_SECTORS) * DST_DISK_MAX_SHARDS;
}

/*
 * Returns true if the list takes no more lost sectors. With parity, the write that ends one erasure
 * may need two others. So a quarter is reserved for these. Any context.
 */
static inline bool dstb_lost_is_full(const struct dstb_write_intent *wi)
{
	u32 most = dstb_disk_max_lost(READ_ONCE(wi->set->nr_nodes));

	return READ_ONCE(wi->damage->lost.nr) >=
	       most - (dstb_has_parity(&wi->set->map.geo) ? most / 4 : 0);
}

/* Returns false if no shard has an erasure in @nr addresses. Any context. */
static inline bool dstb_erasures_near(struct dstb_write_intent *wi, u64 address, u32 nr)
{
	u32 low = address % DST_DISK_LOST_SECTORS;

	return dstb_lost_has(&wi->damage->lost, dstb_erasure(address - low, 0),
			     dstb_erasures_span(low + nr));
}

/* Like dstb_lost_measure(), for the addresses of one shard, or of a copy. */
static inline u32 dstb_lost_run(struct dstb_write_intent *wi, u64 address, u32 shard, u32 nr,
				bool *is_lost)
{
	if (!dstb_has_parity(&wi->set->map.geo) || !dstb_erasures_near(wi, address, nr))
		return dstb_lost_measure(&wi->damage->lost, address, nr, is_lost);
	nr = min_t(u32, nr, DST_DISK_LOST_SECTORS - address % DST_DISK_LOST_SECTORS);
	return dstb_lost_measure(&wi->damage->lost, dstb_erasure(address, shard), nr, is_lost);
}

/* Lets the next record leave out the erasures of whole subextents. Any context. */
static inline void dstb_erasures_drop(struct dstb_write_intent *wi, u64 address, u64 nr)
{
	dstb_lost_drop(&wi->damage->lost, dstb_erasure(address, 0), dstb_erasures_span(nr));
}

/* Like dstb_erasures_drop(), for all rows from @address on. */
static inline void dstb_erasures_drop_from(struct dstb_write_intent *wi, u64 address)
{
	u64 first = dstb_erasure(address, 0);

	dstb_lost_drop(&wi->damage->lost, first, DST_DISK_MISMATCHED - first);
}

/* A node whose disk was rolled back, or has diverged, is no sector holder. Process context. */
static inline void dstb_erasures_exclude(struct dstb_write_intent *wi, const struct dstb_node *node)
{
	dstb_lost_pass(&wi->damage->lost, DST_DISK_ERASED, DST_DISK_ERASED, dstb_node_id(node),
		       true);
}

bool dstb_row_is_mismatched(struct dstb_write_intent *wi, u64 address);
bool dstb_row_is_kept(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address);
u32 dstb_erased_shards(struct dstb_write_intent *wi, u64 address);
bool dstb_erased_on(struct dstb_write_intent *wi, const struct dstb_node *node, u64 address,
		    u32 shard);
bool dstb_erasures_add(struct dstb_write_intent *wi, u64 address, unsigned long shards);
bool dstb_erase_parity(struct dstb_write_intent *wi, u64 address, unsigned long shards);
void dstb_erasures_end(struct dstb_write_intent *wi, u64 address, unsigned long shards);
bool dstb_erasures_next(struct dstb_write_intent *wi, u64 *cursor, u64 *sector);
struct dstb_lost_summary dstb_erasures_summarize(struct dstb_write_intent *wi);

#endif /* _DSTB_ERASURES_H */
