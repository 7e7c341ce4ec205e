// SPDX-License-Identifier: GPL-2.0
/*
 * The journal and its replay have no request that takes extent locks and sets bits for them. A row
 * access does that. It never waits for an extent lock, because a move may be waiting for the locks
 * that its caller holds.
 */
#include "parity/rows.h"

/* A second intent would wait for a resync that waits for the first. So each region counts once. */
static bool enter(struct dstb_row_access *access, struct dstb_write_intent *wi, u32 region)
{
	u32 i;

	for (i = 0; i < access->nr; i++)
		if (access->regions[i] == region)
			return true;
	if (!dstb_extent_trylock_shared(&wi->locks, dstb_region_extent(wi, region)))
		return false;
	access->intents[access->nr] = (struct dstb_intent) {};
	access->regions[access->nr++] = region;
	return true;
}

/**
 * dstb_row_access_begin() - take the extent locks of rows, shared
 * @access:	has no regions
 * @s:		the rows. Those in no written subextent want nothing afterwards
 *
 * Return: 0, or -EAGAIN if an extent is locked. Call dstb_row_access_end() in both cases.
 */
int dstb_row_access_begin(struct dstb_row_access *access, struct dstb_rows *s)
{
	struct dstb_write_intent *wi = s->path->wi;

	dstb_for_each_row(s) {
		if (row->address >= dstb_address_end(s->word.geo))
			row->want = 0;
		else if (!enter(access, wi, dstb_write_intent_region(wi, row->address)))
			return -EAGAIN;
		else if (!dstb_map_has_data(&wi->set->map, row->address))
			row->want = 0;
	}
	return 0;
}

/* Sets the bits of the regions, and calls dstb_rows_write(). Returns as that does. */
int dstb_row_access_write(struct dstb_row_access *access, struct dstb_rows *s)
{
	struct dstb_write_intent *wi = s->path->wi;
	enum dstb_write_intent_verdict verdict;
	DECLARE_COMPLETION_ONSTACK(resumed);
	u32 i = 0;

	while (i < access->nr) {
		access->intents[i].sleeper = &resumed;
		verdict = dstb_write_intent_begin(wi, &access->intents[i],
						  (u64)access->regions[i] << wi->shift, false);
		if (verdict == DSTB_INTENT_GO)
			i++;
		else if (verdict == DSTB_INTENT_WAITS)
			wait_for_completion_state(&resumed, TASK_IDLE);
		else
			return blk_status_to_errno(dstb_nodes_write_error(wi->set));
	}
	return dstb_rows_write(s);
}

/* Leaves the regions, and releases their extent locks. */
void dstb_row_access_end(struct dstb_row_access *access, struct dstb_rows *s)
{
	struct dstb_write_intent *wi = s->path->wi;

	while (access->nr) {
		if (access->intents[--access->nr].region)
			dstb_write_intent_end(wi, &access->intents[access->nr]);
		dstb_extent_unlock_shared(&wi->locks,
					  dstb_region_extent(wi, access->regions[access->nr]));
	}
}
