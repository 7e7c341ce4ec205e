// SPDX-License-Identifier: GPL-2.0
/*
 * The summing pass gives sums to data that has none: that of a volume from 1.0, or of a disk that
 * has lacked room for its table. It is a scrub of the runs with unknown sums (C20).
 *
 * It stores its progress now and then, so it goes on after a restart or a failover.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/slab.h>

#include "resync/resync.h"

#define CHECKPOINT	(10 * HZ)

static bool lacks_sums(struct dstb_sums *sums, u64 address, u32 shard, u32 nr_sectors)
{
	struct dstb_sums_page *page __free(dstb_page) = dstb_page_get(sums, address, shard);
	u64 end = address + nr_sectors;

	while (address < end && dstb_page_sum(page, address))
		address += DST_DISK_SUM_BLOCK;
	return address < end;
}

static int sum_run(struct dstb_copier *copier)
{
	struct dstb_sums *sums = copier->sync->wi->sums;
	bool lacks = false;
	u32 shard;

	dstb_run_audit(copier);
	for (shard = 0; shard < dstb_nr_shards(&sums->set->map.geo); shard++)
		lacks |= lacks_sums(sums, copier->address, shard, copier->place.nr_sectors);
	if (!lacks)
		return 0;
	return copier->rows ? dstb_check_rows(copier) : dstb_scrub_run(copier, NULL);
}

/* What differs or can't be read is reported like the findings of a scrub, and gets no sums. */
static void end_region(struct dstb_copy *copy)
{
	struct dstb_scrub_copy *region = container_of(copy, struct dstb_scrub_copy, copy);
	struct dstb_summing *summing = &copy->sync->summing;

	if (copy->err || (region->missed && !region->unreadable && !region->mismatched &&
			  !dstb_has_parity(&copy->sync->set->map.geo)))
		summing->failed = min(summing->failed, copy->nr);
	kfree(region);
}

static int begin_region(struct dstb_copy *copy)
{
	return dstb_resync_awaits(copy->sync, copy->nr) ? -EAGAIN : 0;
}

static const struct dstb_copy_kind summing_kind = {
	.pace = DSTB_COPY_LIMITED,
	.run = sum_run,
	.begin = begin_region,
	.end = end_region,
};

/* A disk without room for its table sets the pass back, so that it follows when there is room. */
static bool all_can_take_part(struct dstb_sync *sync)
{
	struct dstb_node_set *set = sync->set;
	const struct dstb_node *node;
	bool all = true;
	u32 i;

	for (i = 0; i < set->nr_data; i++) {
		node = set->nodes[i];
		if (!READ_ONCE(set->map.used[i]))
			continue;
		all &= dstb_node_is_ready(node) && dstb_node_is_whole(node);
		if (!dstb_node_is_ready(node) || !dstb_node_lacks_for_sums(node))
			continue;
		if (READ_ONCE(sync->wi->sums->state.summed)) {
			dstb_sums_note_summed(sync->wi->sums, 0);
			dstb_nodes_kick_commit(set);
		}
		return false;
	}
	return all;
}

static enum dstb_urgency summing_urgency(struct dstb_sync *sync)
{
	struct dstb_sums *sums = sync->wi->sums;

	return sums->on && all_can_take_part(sync) && !dstb_setting(sync->set, DST_SET_PAUSED) &&
	       READ_ONCE(sums->state.summed) != DST_DISK_ALL_SUMMED ? DSTB_URGENCY_SCRUB :
								      DSTB_URGENCY_NONE;
}

static bool are_durable(struct dstb_sync *sync)
{
	bool ok = dstb_sums_store(sync->wi->sums);
	u32 i;

	for (i = 0; i < sync->set->nr_data; i++)
		if (dstb_node_is_ready(sync->set->nodes[i]))
			ok &= dstb_write_intent_flush_node(sync->wi, sync->set->nodes[i]);
	return ok;
}

/* Lets a record have the progress. Returns false if the pass must go back. */
static bool checkpoint(struct dstb_sync *sync)
{
	struct dstb_summing *summing = &sync->summing;
	struct dstb_write_intent *wi = sync->wi;
	u32 reached;

	dstb_copies_finish(sync);
	summing->runs = false;
	reached = min(summing->next, summing->failed);
	if (!are_durable(sync) || !all_can_take_part(sync))
		return false;
	if (reached >= wi->nr_regions)
		pr_info("volume %s: all data has checksums\n", sync->set->client.name);
	dstb_sums_note_summed(wi->sums, reached < wi->nr_regions ? (u64)reached << wi->shift :
								   DST_DISK_ALL_SUMMED);
	dstb_nodes_kick_commit(sync->set);
	return reached == summing->next;
}

static void begin(struct dstb_sync *sync)
{
	struct dstb_write_intent *wi = sync->wi;
	u32 first = dstb_extent_region(wi, dstb_journal_extents(&wi->set->map.geo));

	sync->summing = (struct dstb_summing) {
		.runs = true, .failed = U32_MAX, .due = jiffies + CHECKPOINT,
		.next = clamp_t(u64, READ_ONCE(wi->sums->state.summed) >> wi->shift, first,
				wi->nr_regions),
	};
	WRITE_ONCE(sync->audits, sync->audits + 1);
}

static enum dstb_step summing_step(struct dstb_sync *sync)
{
	struct dstb_summing *summing = &sync->summing;
	struct dstb_scrub_copy *region;

	if (!summing->runs)
		begin(sync);
	if (summing->next >= sync->wi->nr_regions || summing->failed != U32_MAX ||
	    time_after(jiffies, summing->due))
		return checkpoint(sync) ? DSTB_STEP_MORE : DSTB_STEP_LATER;
	region = kzalloc(sizeof(*region), GFP_KERNEL | __GFP_NOWARN);
	if (!region)
		return DSTB_STEP_LATER;
	region->copy = (struct dstb_copy) {
		.sync = sync, .kind = &summing_kind, .nr = summing->next++,
	};
	dstb_copy_start(&region->copy);
	return DSTB_STEP_MORE;
}

const struct dstb_job dstb_summing_job = { .urgency = summing_urgency, .step = summing_step };
