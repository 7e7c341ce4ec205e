/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Each node writes its bitmap in rounds of its own. Only the files of this folder ask for them.
 */
#ifndef _DSTB_ROUNDS_H
#define _DSTB_ROUNDS_H

#include "node/meta_io.h"
#include "regions/regions.h"

#define BLOCK_BYTES	4096U	/* the smallest write, except around bad sectors */
#define BLOCK_SECTORS	(BLOCK_BYTES >> SECTOR_SHIFT)
#define BLOCK_BITS	(BLOCK_SECTORS * DST_DISK_BITS)
#define BATCH		16U	/* blocks in one I/O */
#define SECTOR_LONGS	(DST_DISK_BITS / BITS_PER_LONG)
#define MAX_BLOCKS	(DST_DISK_HUGE_BITMAP_SECTORS / BLOCK_SECTORS)
#define MAX_SECTORS	(MAX_BLOCKS * BLOCK_SECTORS)
#define MAX_RUNS	64U	/* writes that a node has at a time */
#define IDLE		(5 * HZ)	/* time without a write before a region is cleaned */

enum dstb_round_flags {
	DSTB_ROUND_AWAITED = 1,	/* requests wait for it */
	DSTB_ROUND_CLEANS = 2,	/* wi->clean_work waits for it */
	DSTB_ROUND_FLUSH = 4,	/* it begins with a flush */
	DSTB_ROUND_SINGLY = 8,	/* it writes each logical block alone, to find the bad ones */
	DSTB_ROUND_JOIN = 16,	/* the node need not be ready, and the caller handles its errors */
	DSTB_ROUND_TO_ALL = 32,	/* its requests wait for all nodes, as in a mirror */
	DSTB_ROUND_HEATS = 64,	/* wi->hot.work waits for it */
};

/**
 * struct dstb_round_request - what the next round of some nodes is to do
 * @nodes:	a bit for each of them; NULL for all. Those that are not ready are left out
 * @sectors:	NULL, or a bit for each sector of the bitmap that it writes
 * @first:	the first of some more sectors
 * @nr:		their number
 * @flags:	enum dstb_round_flags
 * @gain_ns:	not 0 if writes are to follow it: dstb_follow_gain()
 */
struct dstb_round_request {
	const unsigned long *nodes;
	const unsigned long *sectors;
	u32 first;
	u32 nr;
	u8 flags;
	u64 gain_ns;
};

/**
 * struct dstb_round - all round requests that one round serves
 * @ticket:	of the last one
 * @gain_ns:	the highest one
 * @flags:	enum dstb_round_flags
 * @sectors:	a bit for each sector to be written
 */
struct dstb_round {
	u64 ticket;
	u64 gain_ns;
	u8 flags;
	DECLARE_BITMAP(sectors, MAX_SECTORS);
};

/**
 * struct dstb_rounds - the writes of the bitmap to one node. Under set->lock, except as noted
 * @wi:		the bitmap of the volume
 * @node:	the node
 * @work:	runs one round, on set->store_wq
 * @next:	the next round
 * @now:	the round that is under way. Only @work uses it
 * @sent:	ticket of the last round that ordered requests could follow
 * @done:	ticket of the last round that has ended
 * @flushed:	ticket of the last round whose flush has succeeded
 * @flushed_at:	the bitmap sequence number of the node at that time
 * @regions:	those that wait for one of its rounds
 * @failure:	the first error since the last round request with DSTB_ROUND_JOIN
 * @unstored:	sectors whose last write has failed
 * @refused:	those of them for which the disk has reported an error
 * @mios:	the writes of @now
 * @buf_sectors: length of @buf
 * @buf:	their data
 */
struct dstb_rounds {
	struct dstb_write_intent *wi;
	struct dstb_node *node;
	struct dstb_meta_work work;
	struct dstb_round next;
	struct dstb_round now;
	u64 sent;
	u64 done;
	u64 flushed;
	u64 flushed_at;
	struct list_head regions;
	blk_status_t failure;
	DECLARE_BITMAP(unstored, MAX_SECTORS);
	DECLARE_BITMAP(refused, MAX_SECTORS);
	struct dstb_meta_io mios[MAX_RUNS];
	u32 buf_sectors;
	struct dst_disk_bits buf[] __aligned(BLOCK_BYTES);
};

static inline u32 nr_blocks(const struct dstb_write_intent *wi)
{
	return DIV_ROUND_UP(wi->nr_regions, BLOCK_BITS);
}

/* Returns BATCH, or less if the bitmap can't grow to so many blocks. */
static inline u32 batch_blocks(const struct dstb_write_intent *wi)
{
	u32 regions = dstb_extent_region(wi, dstb_geometry_max_extents(&wi->set->map.geo));

	return min(regions / BLOCK_BITS + 1, BATCH);
}

/* Returns the sectors in a logical block: the size of an I/O around a bad sector. */
static inline u32 unit_of(const struct dstb_node_set *set)
{
	return clamp(set->map.geo.block_size >> SECTOR_SHIFT, 1U, BLOCK_SECTORS);
}

/* Returns true if a node is ready, and its last write of @sector has succeeded. */
static inline bool dstb_rounds_stored(const struct dstb_node *node, u32 sector)
{
	return dstb_node_is_ready(node) && !test_bit(sector, node->disk.rounds->unstored);
}

/* bitmap.c */
struct dstb_round_request dstb_bitmap_request(const struct dstb_write_intent *wi, u32 nr);
bool dstb_bitmap_has_reached(const struct dstb_node_set *set, const unsigned long *nodes,
			     u32 sector);
u64 dstb_bitmap_send(struct dstb_write_intent *wi, u8 flags);

/* rounds.c */
bool dstb_rounds_next_bitmap_epoch(struct dstb_write_intent *wi);
u64 dstb_rounds_ask(struct dstb_write_intent *wi, const struct dstb_round_request *request);
bool dstb_rounds_have_ended(struct dstb_node_set *set, const unsigned long *nodes, u64 ticket);
void dstb_rounds_run(struct dstb_write_intent *wi, const struct dstb_round_request *request);
int dstb_rounds_prepare(struct dstb_write_intent *wi, struct dstb_node *node);

#endif /* _DSTB_ROUNDS_H */
