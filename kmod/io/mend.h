/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Blocks of a volume with copies that have failed their sums, or are to be verified.
 */
#ifndef _DSTB_MEND_H
#define _DSTB_MEND_H

#include "regions/regions.h"

#define DSTB_MEND_BLOCKS	32U

/**
 * struct dstb_mend - up to DSTB_MEND_BLOCKS blocks in one granule. No write can reach them
 * @wi:		the bitmap of the volume. The caller holds the extent lock
 * @page:	has their sums; pinned
 * @address:	of the first block
 * @first:	the holder to try first, which should have them; or NULL
 * @buf:	has room for all blocks up to the last one that is wanted
 * @wanted:	a bit for each block to get
 * @verified:	gets those that are in @buf now, and match their sums. The other wanted ones have
 *		no sum, or have lost sectors, and @buf is unchanged there; except for @unreadable
 * @unreadable:	gets those that no disk has returned
 * @repaired:	gets the number of blocks that were overwritten on disks
 * @still_wrong: gets true if a disk has not taken its repair
 * @interrupted: gets true if @first may stay wrong for a broken link, or for lack of memory
 */
struct dstb_mend {
	struct dstb_write_intent *wi;
	struct dstb_sums_page *page;
	u64 address;
	const struct dstb_node *first;
	void *buf;
	u32 wanted;
	u32 verified;
	u32 unreadable;
	u32 repaired;
	bool still_wrong;
	bool interrupted;
};

/* What a block of a shard is worth (C21). */
enum dstb_shard_worth {
	DSTB_SHARD_RIGHT,
	DSTB_SHARD_UNSUMMED,
	DSTB_SHARD_NEWER,	/* it fails a sum that may be old */
	DSTB_SHARD_WRONG,
	DSTB_SHARD_UNDECIDED,	/* a holder that is away may have a later sum */
};

bool dstb_block_is_exempt(struct dstb_write_intent *wi, u64 address);
void dstb_block_lose(struct dstb_write_intent *wi, u64 address);
int dstb_mend(struct dstb_mend *mend);
enum dstb_shard_worth dstb_shard_verify(const struct dstb_write_intent *wi,
					struct dstb_sums_page *page, u64 address,
					const struct dstb_node *node, u64 sector, const void *data);

#endif /* _DSTB_MEND_H */
