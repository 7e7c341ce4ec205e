// SPDX-License-Identifier: GPL-2.0
/*
 * With parity, the worker scrubs some regions by itself:
 *
 * - A read has met shards that differ, or one that fails its sum.
 * - A row is mismatched, and a node is in sync again. Its shard may show which one is wrong.
 * - The region was being written in a crash, or when a node left. A disk may have lost its last
 *   writes unnoticed. Its shards would then fit no others, and a rebuild would return garbage.
 *
 * Only memory has these regions. What a stop forgets is left to the next scrub.
 */
#include "resync/resync.h"

/* Asks for a check of the region that has @address. The caller keeps the size from changing. */
void dstb_check_later(struct dstb_sync *sync, u64 address)
{
	if (!test_and_set_bit(dstb_write_intent_region(sync->wi, address), sync->wi->unchecked))
		dstb_resync_kick(sync);
}

/* Asks for a check of all mismatched rows, if the volume has parity. For the worker. */
void dstb_check_mismatched(struct dstb_sync *sync)
{
	u64 at = DST_DISK_MISMATCHED;

	for (; sync->path->parity && READ_ONCE(sync->wi->damage->lost.nr) &&
	     dstb_lost_next(&sync->wi->damage->lost, &at); at += DST_DISK_ROW)
		if (at - DST_DISK_MISMATCHED < dstb_address_end(&sync->set->map.geo))
			dstb_check_later(sync, at - DST_DISK_MISMATCHED);
}

/* Ends the warning about differences, if a check has repaired the last one. */
static void review_differences(struct dstb_sync *sync)
{
	const struct dstb_map *map = &sync->set->map;

	if (!dstb_sync_knows_differences(sync) || !sync->ops->commit_lost(sync->set))
		return;
	scoped_guard(spinlock_irq, &sync->lock) {
		if (READ_ONCE(map->nr_maybe_wrong) || READ_ONCE(map->nr_overflow) ||
		    dstb_lost_has(&sync->wi->damage->lost, DST_DISK_MISMATCHED,
				  DST_DISK_MISMATCHED))
			return;
		sync->status.last.mismatched = 0;
		sync->status.corrected = sync->status.errors;
	}
	WRITE_ONCE(sync->wi->damage->reverify, true);
	dstb_nodes_kick_commit(sync->set);
	dstb_resync_kick(sync);
}

static void end_region(struct dstb_copy *copy)
{
	struct dstb_sync *sync = copy->sync;

	if (copy->err) {
		set_bit(copy->nr, sync->wi->unchecked);
		sync->check_failed = true;
	}
	kfree(container_of(copy, struct dstb_scrub_copy, copy));
}

/* The holders get all sums of a stale region again, also those that were right in the cache. */
static int check_run(struct dstb_copier *copier)
{
	struct dstb_write_intent *wi = copier->sync->wi;
	u32 shard;

	for (shard = 0; test_bit(copier->nr, wi->stale) && shard < wi->set->map.geo.copies; shard++)
		dstb_sums_touch(wi->sums, copier->address, shard, copier->place.nr_sectors);
	return dstb_check_rows(copier);
}

static void complete_region(struct dstb_copy *copy)
{
	struct dstb_write_intent *wi = copy->sync->wi;

	guard(spinlock_irq)(&wi->set->lock);
	if (!test_bit(copy->nr, wi->unchecked))
		clear_bit_unlock(copy->nr, wi->stale);
}

static const struct dstb_copy_kind check_kind = {
	.pace = DSTB_COPY_LIMITED,
	.needs_two = true,
	.run = check_run,
	.complete = complete_region,
	.end = end_region,
};

/* A region stays due until it has a spare shard to compare the others with. */
static u32 next_region(const struct dstb_sync *sync)
{
	const struct dstb_write_intent *wi = sync->wi;
	u32 nr = max(sync->next_check,
		     dstb_extent_region(wi, dstb_journal_extents(&wi->set->map.geo)));

	for_each_set_bit_from(nr, wi->unchecked, wi->nr_regions) {
		if (dstb_resync_count_copies(sync, nr) > 1)
			break;
		cond_resched();
	}
	return nr;
}

static enum dstb_urgency check_urgency(struct dstb_sync *sync)
{
	return sync->path->parity && !dstb_setting(sync->set, DST_SET_PAUSED) ? DSTB_URGENCY_CHECK :
										DSTB_URGENCY_NONE;
}

static enum dstb_step check_step(struct dstb_sync *sync)
{
	struct dstb_scrub_copy *region;
	u32 nr = next_region(sync);
	bool again;

	if (nr < sync->wi->nr_regions && dstb_journal_refusal(sync->path->parity, WRITE))
		return DSTB_STEP_LATER;
	if (nr >= sync->wi->nr_regions) {
		dstb_copies_finish(sync);
		if (sync->next_check)
			review_differences(sync);
		sync->next_check = 0;
		again = sync->check_failed;
		sync->check_failed = false;
		if (again)
			return DSTB_STEP_LATER;
		return next_region(sync) < sync->wi->nr_regions ? DSTB_STEP_MORE : DSTB_STEP_DONE;
	}
	region = kzalloc(sizeof(*region), GFP_KERNEL | __GFP_NOWARN);
	if (!region)
		return DSTB_STEP_LATER;
	region->copy = (struct dstb_copy) { .sync = sync, .kind = &check_kind, .nr = nr };
	sync->next_check = nr + 1;
	clear_bit(nr, sync->wi->unchecked);
	dstb_copy_start(&region->copy);
	return DSTB_STEP_MORE;
}

const struct dstb_job dstb_check_job = { .urgency = check_urgency, .step = check_step };
