// SPDX-License-Identifier: GPL-2.0
/*
 * The journal and its replay have no request that passes extent locks and sets bits for them. A
 * visit does that. It never waits at an extent lock, because a move may be waiting for the extent
 * locks of its caller.
 */
#include "parity/rows.h"

/* A second intent would wait for a resync that waits for the first. So each region counts once. */
static bool enter(struct dstb_visit *visit, struct dstb_write_intent *wi, u32 region)
{
	u32 i;

	for (i = 0; i < visit->nr; i++)
		if (visit->regions[i] == region)
			return true;
	if (!dstb_extent_trylock_shared(&wi->locks, dstb_region_extent(wi, region)))
		return false;
	visit->intents[visit->nr] = (struct dstb_intent) {};
	visit->regions[visit->nr++] = region;
	return true;
}

/**
 * dstb_visit_begin() - pass the extent locks of rows
 * @visit:	has no regions
 * @s:		the rows. Those in no written subextent want nothing afterwards
 *
 * Return: 0, or -EAGAIN if an extent lock is closed. Call dstb_visit_end() in both cases.
 */
int dstb_visit_begin(struct dstb_visit *visit, struct dstb_rows *s)
{
	struct dstb_write_intent *wi = s->path->wi;

	dstb_for_each_row(s) {
		if (row->address >= dstb_address_end(s->word.geo))
			row->want = 0;
		else if (!enter(visit, wi, dstb_write_intent_region(wi, row->address)))
			return -EAGAIN;
		else if (!dstb_map_has_data(&wi->set->map, row->address))
			row->want = 0;
	}
	return 0;
}

/* Sets the bits of the regions, and calls dstb_rows_write(). Returns as that does. */
int dstb_visit_write(struct dstb_visit *visit, struct dstb_rows *s)
{
	struct dstb_write_intent *wi = s->path->wi;
	enum dstb_write_intent_verdict verdict;
	DECLARE_COMPLETION_ONSTACK(resumed);
	u32 i = 0;

	while (i < visit->nr) {
		visit->intents[i].sleeper = &resumed;
		verdict = dstb_write_intent_begin(wi, &visit->intents[i],
						  (u64)visit->regions[i] << wi->shift, false);
		if (verdict == DSTB_INTENT_GO)
			i++;
		else if (verdict == DSTB_INTENT_WAITS)
			wait_for_completion_state(&resumed, TASK_IDLE);
		else
			return blk_status_to_errno(dstb_nodes_write_error(wi->set));
	}
	return dstb_rows_write(s);
}

/* Leaves the regions and their extent locks. */
void dstb_visit_end(struct dstb_visit *visit, struct dstb_rows *s)
{
	struct dstb_write_intent *wi = s->path->wi;

	while (visit->nr) {
		if (visit->intents[--visit->nr].region)
			dstb_write_intent_end(wi, &visit->intents[visit->nr]);
		dstb_extent_unlock_shared(&wi->locks,
					  dstb_region_extent(wi, visit->regions[visit->nr]));
	}
}
