// SPDX-License-Identifier: GPL-2.0
/*
 * Restores lost sectors from a copy that has their data and can read it now: one that could not
 * read it before, or one that was away and has missed nothing in their region. A copy that has
 * missed writes there may have an old version. It counts only if a repair names it as its source.
 * If the sectors have a sum, any copy counts that matches it, and else only such a source.
 *
 * The other copies get the data as from a write request.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "node/last_holders.h"
#include "regions/erasures.h"
#include "resync/resync.h"

#define SHARE	60			/* failed tries get this part of the time of a disk */
#define BURST	(SHARE * NSEC_PER_SEC)	/* so they may take one second at a time */

struct restoration {
	struct dstb_copy copy;
	bool all;	/* it is for a scrub */
};

static bool is_named(struct dstb_sync *sync, const struct dstb_node *node)
{
	guard(spinlock_irq)(&sync->lock);
	return sync->scrubbing && sync->order.repair &&
	       uuid_equal(&sync->order.source, &node->disk.uuid);
}

static bool has_data(struct dstb_sync *sync, const struct dstb_node *node, u64 sector, u32 len)
{
	enum dst_disk_kept kept = dstb_node_kept(sync->wi, node, sector, len);

	if (!kept || !dstb_node_is_ready(node) || READ_ONCE(node->sync.wrong) ||
	    !dstb_node_has_region(node, dstb_write_intent_region(sync->wi, sector)))
		return false;
	return kept != DST_DISK_KEPT_OLD || is_named(sync, node);
}

/*
 * Each error may take seconds, and other work waits meanwhile. So only a scrub (@all) tries each
 * page. A disk that loses its link here is not tried again until the next scrub.
 */
static bool may_try(const struct dstb_node *node, u64 now, bool all)
{
	u64 busy = READ_ONCE(node->sync.restore_ns);

	return busy != U64_MAX && (all || busy <= now + BURST);
}

static void note_failure(struct dstb_node *node, u64 began, bool all)
{
	u64 busy = READ_ONCE(node->sync.restore_ns);

	if (READ_ONCE(node->disk.unanswered.collects))
		WRITE_ONCE(node->sync.restore_ns, U64_MAX);
	else if (!all)
		WRITE_ONCE(node->sync.restore_ns,
			   max(busy, began) + SHARE * (ktime_get_ns() - began));
}

/* Returns true if a copy can be read. */
static bool try_holder(struct dstb_copier *copier, const struct dstb_leg_addr *leg, u32 nr_sectors,
		       bool all)
{
	struct dstb_node *node = copier->sync->set->nodes[leg->node];
	u64 began = ktime_get_ns();

	if (!may_try(node, began, all))
		return false;
	if (!dstb_sync_read_raw(copier, leg, 0, nr_sectors, copier->from))
		return true;
	note_failure(node, began, all);
	return false;
}

/* Returns the first leg that matches the @sum of the run, whatever it has missed; or -1. */
static int read_matching(struct dstb_copier *copier, u32 sum, bool all)
{
	u32 i;

	for (i = 0; copier->place.nr_sectors == DSTB_PART && i < copier->place.nr_legs; i++)
		if (dstb_node_is_ready(dstb_run_node(copier, i)) &&
		    try_holder(copier, &copier->place.legs[i], DSTB_PART, all) &&
		    dstb_sum_of(copier->from) == sum)
			return i;
	return -1;
}

/* Reads the first copy that has the data and is readable. Returns its leg, or -1. */
static int read_holder(struct dstb_copier *copier, u32 sum, bool all)
{
	const struct dstb_placement *place = &copier->place;
	int leg = sum ? read_matching(copier, sum, all) : -1;
	struct dstb_node *node;
	u32 i;

	for (i = 0; leg < 0 && i < place->nr_legs; i++) {
		node = dstb_run_node(copier, i);
		if ((!sum || place->nr_sectors != DSTB_PART || is_named(copier->sync, node)) &&
		    has_data(copier->sync, node, copier->address, place->nr_sectors) &&
		    try_holder(copier, &place->legs[i], place->nr_sectors, all))
			leg = i;
	}
	return leg;
}

/* Gives a page that the operator accepts its sum. The next record must not come before that. */
static bool accept(struct dstb_copier *copier, u32 sum)
{
	struct dstb_sums *sums = copier->sync->wi->sums;

	if (sum && copier->place.nr_sectors != DSTB_PART)
		dstb_sums_forget(sums, copier->address, 0);
	else if (sum && sum != dstb_sum_of(copier->from))
		dstb_sums_set(sums, copier->address, 0, DSTB_PART, copier->from);
	else if (!sum || dstb_sums_are_stored(sums, copier->address, DSTB_PART))
		return true;
	return dstb_sums_store(sums);
}

/* Gets a bit for each leg that gets writes. Returns false if a write would wait for one of them. */
static bool find_targets(const struct dstb_sync *sync, const struct dstb_placement *place, u32 nr,
			 u32 *legs)
{
	bool needs_bit = false;
	u32 i;

	if (dstb_nodes_access(sync->set, dstb_region_extent(sync->wi, nr), false))
		return false;
	for (i = 0, *legs = 0; i < place->nr_legs; i++) {
		const struct dstb_node *node = sync->set->nodes[place->legs[i].node];

		if (dstb_node_gets_writes(node, nr)) {
			if (!dstb_node_is_ready(node))
				return false;
			*legs |= BIT(i);
		}
		needs_bit |= !dstb_node_in_sync(node);
	}
	return !needs_bit || sync->ops->commit_bit(sync->set, nr);
}

/* Gives a page to all copies in service. Then its sectors are no longer lost. */
static int restore_run(struct dstb_copier *copier)
{
	bool all = container_of(copier->copy, struct restoration, copy)->all;
	const struct dstb_placement *place = &copier->place;
	struct dstb_sync *sync = copier->sync;
	u32 nr = copier->nr, legs, sum, i;
	u64 sector = copier->address;
	int from;

	dstb_sync_begin(copier);
	if (test_bit(nr, sync->wi->unclean) || dstb_run_sum(copier, sector, &sum))
		return -EAGAIN;
	from = read_holder(copier, sum, all);
	if (from < 0 || !find_targets(sync, place, nr, &legs) || !dstb_sync_is_valid(copier))
		return -EAGAIN;
	if (dstb_mismatch_has(sync->wi, sector, place->nr_sectors) &&
	    !dstb_sync_note_suspect(sync, dstb_region_extent(sync->wi, nr),
				    DST_DISK_EXTENT_MAYBE_WRONG))
		return -EAGAIN;
	for (i = 0; i < place->nr_legs; i++)
		if (i != from && legs & BIT(i) &&
		    dstb_run_write(copier, place->legs[i], copier->from, DSTB_WRITE_RESTORE))
			return -EAGAIN;
	if (!accept(copier, sum) || !dstb_sync_is_valid(copier))
		return -EAGAIN;
	sync->restored += dstb_lost_written(&sync->wi->damage->lost, sector, place->nr_sectors);
	return 0;
}

static const struct dstb_copy_kind restore_kind = { .pace = DSTB_COPY_AT_ONCE, .run = restore_run };

static int restore_row(struct dstb_copier *copier)
{
	bool all = container_of(copier->copy, struct restoration, copy)->all;
	const struct dstb_row *row = copier->rows->all;
	u64 began = ktime_get_ns();
	u32 i;

	/* A stalled transaction may still need its erasures. */
	if (dstb_journal_refusal(copier->sync->path->parity, WRITE))
		return -EAGAIN;
	for (i = 0; i < copier->place.nr_legs; i++)
		if (!may_try(dstb_run_node(copier, i), began, all))
			return -EAGAIN;
	copier->sync->restored += dstb_rebuild_erased(copier);
	for (i = 0; i < copier->place.nr_legs; i++)
		if ((row->bad | row->away) & BIT(i))
			note_failure(dstb_run_node(copier, i), began, all);
	return 0;
}

static const struct dstb_copy_kind row_kind = {
	.pace = DSTB_COPY_AT_ONCE, .run = restore_row,
};

/* Like dstb_restore_lost_next(), for erasures. @next is a place in their list. */
static bool restore_next_row(struct dstb_sync *sync, u64 *next, u64 end, bool all)
{
	struct restoration r = { .copy = { .sync = sync, .kind = &row_kind }, .all = all };
	u64 erasure = *next, address;

	if (!dstb_lost_next(&sync->wi->damage->lost, &erasure) ||
	    dstb_erasure_address(erasure) >= end)
		return false;
	dstb_copies_finish(sync);
	address = round_down(dstb_erasure_address(erasure), DST_DISK_ROW);
	*next = round_up(erasure + 1, DST_DISK_ROW);
	r.copy.nr = dstb_write_intent_region(sync->wi, address);
	/* A shrink or a rescue may have taken the row away. */
	if (address < dstb_address_end(&sync->set->map.geo) &&
	    dstb_map_has_data(&sync->set->map, address))
		dstb_copy_locked(&r.copy, address, address + DST_DISK_ROW);
	else
		dstb_erasures_end(sync->wi, address, ~0U);
	return true;
}

/* Reports the pages that have come back, and lets the list of lost sectors be committed. */
void dstb_restore_lost_report(struct dstb_sync *sync)
{
	if (!sync->restored)
		return;
	pr_info("volume %s: lost sectors in %u pages were restored from a copy\n",
		sync->set->client.name, sync->restored);
	sync->restored = 0;
	dstb_nodes_kick_commit(sync->set);
}

/**
 * dstb_restore_lost_next() - try the next page with lost sectors
 * @sync:	the worker
 * @next:	the search starts at this address. Gets the end of the page
 * @end:	the search ends here
 * @all:	try it although that keeps a disk busy
 *
 * Context: the worker; sleeps. Call dstb_restore_lost_report() at the end of the turn.
 * Return: false if no such page is left.
 */
bool dstb_restore_lost_next(struct dstb_sync *sync, u64 *next, u64 end, bool all)
{
	struct restoration r = { .copy = { .sync = sync, .kind = &restore_kind }, .all = all };
	struct dstb_write_intent *wi = sync->wi;
	u64 sector = *next, first;

	if (dstb_has_parity(&sync->set->map.geo))
		return restore_next_row(sync, next, end, all);
	if (sector >= end || !dstb_lost_next(&wi->damage->lost, &sector) || sector >= end) {
		dstb_restore_lost_report(sync);
		return false;
	}
	dstb_copies_finish(sync);
	first = max(round_down(sector, DSTB_PART), *next);
	*next = round_up(sector + 1, DSTB_PART);
	/* If the copies differ in the rest of the page, each keeps its version. */
	if (dstb_mismatch_has(wi, first, *next - first)) {
		first = sector;
		*next = sector + (wi->set->map.geo.block_size >> SECTOR_SHIFT);
	}
	r.copy.nr = dstb_write_intent_region(wi, sector);
	if (!dstb_copy_locked(&r.copy, first, *next))
		*next = end;
	return true;
}

/* While the resync still finds sectors that no copy can read, their disks have not recovered. */
static enum dstb_urgency restore_urgency(struct dstb_sync *sync)
{
	return READ_ONCE(sync->wi->damage->lost.nr) && !sync->status.stuck ? DSTB_URGENCY_RESTORE :
								     DSTB_URGENCY_NONE;
}

static enum dstb_step restore_step(struct dstb_sync *sync)
{
	return dstb_restore_lost_next(sync, &sync->next_lost, U64_MAX, false) ? DSTB_STEP_MORE :
										DSTB_STEP_DONE;
}

const struct dstb_job dstb_restore_lost_job = {
	.urgency = restore_urgency, .step = restore_step, .end_turn = dstb_restore_lost_report,
};
