/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The table of missed stripes: an array of struct dst_disk_stripes, in memory as on the disks.
 */
#ifndef _DSTB_MISSED_STRIPES_H
#define _DSTB_MISSED_STRIPES_H

#include "map/map.h"

struct dstb_record;

/**
 * struct dstb_stripes_progress - how far a resync has got
 * @has_region:	returns true if a member gets all writes, and has the region of an address durably
 */
struct dstb_stripes_progress {
	bool (*has_region)(const struct dstb_stripes_progress *progress, u32 member, u64 address);
};

/* Returns the sector of the table that has an address. */
static inline u32 dstb_stripes_sector(const struct dstb_geometry *geo, u64 address)
{
	return (u32)(address >> dstb_stripes_span_shift(geo)) * dstb_stripes_ways(geo) /
	       DST_DISK_STRIPES;
}

/* Returns the address at which the span of an entry of the table begins. */
static inline u64 dstb_stripes_address(const struct dstb_geometry *geo, u32 sector, u32 entry)
{
	return (u64)((sector * DST_DISK_STRIPES + entry) / dstb_stripes_ways(geo))
	       << dstb_stripes_span_shift(geo);
}

u32 dstb_stripes_missed(const struct dst_disk_stripes *table, const struct dstb_geometry *geo,
			u64 address, u32 *run);
u32 dstb_stripes_missed_span(const struct dst_disk_stripes *table, const struct dstb_geometry *geo,
			     u64 address);
bool dstb_stripes_add(struct dst_disk_stripes *table, const struct dstb_geometry *geo, u64 address,
		      u32 nr_sectors, u32 shard);
void dstb_stripes_merge(struct dst_disk_stripes *to, const struct dstb_geometry *geo,
			const struct dst_disk_stripes *from);
void dstb_stripes_keep_own(struct dst_disk_stripes *stripes, u32 sector, const struct dstb_map *map,
			   u32 member);
bool dstb_stripes_prune(struct dst_disk_stripes *stripes, u32 sector, const struct dstb_map *map,
			const struct dstb_record *record,
			const struct dstb_stripes_progress *progress);

#endif /* _DSTB_MISSED_STRIPES_H */
