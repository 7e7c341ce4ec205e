// SPDX-License-Identifier: GPL-2.0
/*
 * Background zeroing. Each scattered first write costs a commit, and often a subextent of real
 * zeroes. So after many of them, all unwritten subextents are zeroed in long batches, in the batch
 * worker of discards.
 *
 * That needs all holders in sync, and none on which zeroes may take room. Slow zeroes wait until
 * the volume is idle. A discard ends the zeroing, and so does a stop.
 */
#include "moves/subextents.h"
#include "node/account.h"

#define BURST_GAP	(2 * HZ)	/* after a pause this long, first writes are counted anew */
#define MIN_SCATTERED	128
/* The threshold grows by one for so many sectors. mkfs.ext4 writes to one place in each 2 GiB. */
#define SECTORS_EACH	(3 * (SZ_256M >> SECTOR_SHIFT))
#define MAX_SCANS	8		/* over the extents, because some may be in use */
#define QUIET		HZ		/* without a request, until a volume counts as idle */
#define MIN_QUICK	(SZ_16M >> SECTOR_SHIFT)	/* of dstb_fill.ahead, for quick zeroes */

/* Counts first writes that continue no written subextent. For the dispatcher. */
void dstb_background_note(struct dstb_batch_workers *workers, u32 nr_scattered)
{
	struct dstb_node_set *set = workers->all[0].members->set;
	struct dstb_background *bg = &workers->background;

	if (!nr_scattered || bg->active)
		return;
	if (jiffies - bg->scattered_at > BURST_GAP)
		bg->nr_scattered = 0;
	bg->scattered_at = jiffies;
	bg->nr_scattered += nr_scattered;
	if ((bg->nr_scattered < MIN_SCATTERED + div_u64(set->map.geo.capacity, SECTORS_EACH) &&
	     !dstb_fault_eager) || !dstb_zeroes_take_no_room(set))
		return;
	bg->nr_scattered = 0;
	bg->next = 0;
	bg->scans = 1;
	WRITE_ONCE(bg->active, true);
}

/*
 * A command for zeroes may be as slow as a write. This batch worker and the first one have measured
 * their speed.
 */
static bool is_slow(const struct dstb_fill *fill)
{
	const struct dstb_node_set *set = fill->members->set;
	u32 i;

	for (i = 0; i < set->nr_data; i++)
		if (READ_ONCE(set->map.used[i]) && dstb_node_zeroes_slowly(set->nodes[i]))
			return true;
	return max(fill->ahead, READ_ONCE(dstb_batch_workers_of(fill)->all[0].ahead)) < MIN_QUICK;
}

/* Returns true if the volume is idle, and the operator's limit allows the next slow batch. */
static bool is_due(struct dstb_background *bg, const struct dstb_fill *fill)
{
	u64 limit = dstb_setting(fill->members->set, DST_SET_RESYNC_LIMIT);
	u64 requests = dstb_nodes_count_requests(fill->members->set);

	if (requests != bg->requests)
		bg->requested_at = jiffies;
	bg->requests = requests;
	return jiffies - bg->requested_at >= QUIET &&
	       (!limit ||
		jiffies - bg->batch_at >= div64_u64((bg->sectors << SECTOR_SHIFT) * HZ, limit));
}

/* Resyncs, moves and scrubs come first. */
static bool must_wait(const struct dstb_members *members)
{
	return dstb_setting(members->set, DST_SET_PAUSED) || READ_ONCE(members->set->quiesced) ||
	       dstb_resync_is_running(members->sync);
}

static bool has_ended(const struct dstb_background *bg, const struct dstb_fill *fill)
{
	struct dstb_node_set *set = fill->members->set;

	return fill->singly || !dstb_zeroes_take_no_room(set) || bg->scans > MAX_SCANS ||
	       READ_ONCE(set->map.nr_written) == set->map.geo.nr_extents;
}

/**
 * dstb_background_collect() - make the next batch of the background zeroing
 * @fill:	a batch worker without one
 *
 * Context: the dispatcher.
 * Return: true if there is one. dstb_fill_run() must follow.
 */
bool dstb_background_collect(struct dstb_fill *fill)
{
	struct dstb_background *bg = &dstb_batch_workers_of(fill)->background;
	struct dstb_write_intent *wi = fill->members->wi;
	struct dstb_node_set *set = wi->set;
	u32 unlocks = READ_ONCE(wi->locks.unlocks);
	u64 budget;

	if (bg->active && has_ended(bg, fill))
		WRITE_ONCE(bg->active, false);
	fill->singly = false;
	if (!bg->active || must_wait(fill->members))
		return false;
	if (bg->next >= set->map.geo.nr_extents) {
		if (jiffies - bg->batch_at < QUIET)
			return false;
		bg->next = 0;
		bg->scans++;
	}
	dstb_fill_begin(fill, true);
	fill->slow = is_slow(fill);
	if (fill->slow && !is_due(bg, fill))
		return false;
	/* Each subextent gets a bit. */
	budget = (u64)dstb_dirty_room(wi) << wi->shift;
	if (!budget)
		return false;
	if (!fill->slow)
		budget = min_t(u64, budget, fill->ahead);
	while (bg->next < set->map.geo.nr_extents && fill->sectors < budget &&
	       dstb_fill_add_ahead(fill, bg->next++, dstb_all_subextents(&set->map.geo)))
		cond_resched();
	bg->batch_at = jiffies;
	bg->sectors = fill->sectors;
	fill->why = fill->nr ? DSTB_LOCK_FILL : DSTB_LOCK_NONE;
	/* An extent that is in use was locked for a moment, so bios may be held. */
	if (!fill->nr && READ_ONCE(wi->locks.unlocks) != unlocks)
		dstb_io_kick_held(fill->members->path);
	return fill->nr;
}
